//! Reconstructs the `cargo build` command of an executable, from its place in `target` and Cargo's records.

use std::fs;
use std::path::{Path, PathBuf};

use bench_runner::listing;
use bench_runner::options::shell;
use serde_json::Value;

use super::relative;

/// How to build a Rust program again for Linux.
pub(super) struct CargoBuild {
    /// The folder of the workspace.
    pub(crate) root: PathBuf,
    pub(crate) arguments: String,
    /// The program that the build writes.
    pub(crate) bin: PathBuf,
}

impl CargoBuild {
    /// Recognises `ROOT/target/PROFILE/NAME` and `ROOT/target/PROFILE/examples/NAME`. Paths in `arguments` and
    /// `bin` are valid in the folder `here`.
    pub(super) fn new(path: &Path, here: &Path) -> Option<CargoBuild> {
        let target = path.ancestors().find(|folder| folder.ends_with("target"))?;
        let root = target
            .parent()
            .filter(|root| root.join("Cargo.toml").exists())?;
        let built = path.strip_prefix(target).ok()?;
        let (profile, kind, name) = match built.to_str()?.split('/').collect::<Vec<_>>()[..] {
            [profile, name] => (profile, "bin", name),
            [profile, "examples", name] => (profile, "example", name),
            _ => return None,
        };
        let fingerprint = Fingerprint::find(&target.join(profile), kind, name, path);
        // A folder of its own keeps the build for the host.
        let linux = relative(&target.join("linux"), here);
        let arguments = format!(
            "--manifest-path {} --target-dir {} {} --profile {} --{kind} {}",
            shell::path(&relative(&root.join("Cargo.toml"), here)),
            shell::path(&linux),
            fingerprint.map_or_else(
                || "--workspace".to_owned(),
                |found| shell::join(&found.flags())
            ),
            shell::quote(if profile == "debug" { "dev" } else { profile }),
            shell::quote(name)
        );
        Some(CargoBuild {
            root: root.to_owned(),
            arguments,
            bin: linux.join(built),
        })
    }
}

/// Cargo's record of one build of a program, `build/PACKAGE/HASH/fingerprint/KIND-NAME.json`. The format is not
/// stable, so a missing file or field only means that the default applies.
struct Fingerprint {
    package: String,
    record: Value,
}

impl Fingerprint {
    fn find(profile: &Path, kind: &str, name: &str, program: &Path) -> Option<Fingerprint> {
        let content = fs::read(program).ok()?;
        let (record, output) = (format!("{kind}-{name}.json"), name.replace('-', "_"));
        // Each set of features has a hash of its own. The program is a copy of one of these builds.
        let read = |package: &str, record: PathBuf, build: PathBuf| {
            let record = serde_json::from_slice(&fs::read(record).ok()?).ok()?;
            let package = package.to_owned();
            (fs::read(build).ok()? == content).then_some(Fingerprint { package, record })
        };

        let packages = listing::paths(&profile.join("build"));
        let mut units = packages.iter().flat_map(|package| listing::paths(package));
        let found = units.find_map(|unit| {
            let package = unit.parent()?.file_name()?.to_str()?;
            read(
                package,
                unit.join("fingerprint").join(&record),
                unit.join("out").join(&output),
            )
        });

        // A project may pin a Cargo before 1.100, which has `.fingerprint/PACKAGE-HASH`.
        let builds = profile.join(if kind == "bin" { "deps" } else { "examples" });
        found.or_else(|| {
            listing::paths(&profile.join(".fingerprint"))
                .iter()
                .find_map(|folder| {
                    let (package, hash) = folder.file_name()?.to_str()?.rsplit_once('-')?;
                    read(
                        package,
                        folder.join(&record),
                        builds.join(format!("{output}-{hash}")),
                    )
                })
        })
    }

    fn flags(&self) -> Vec<String> {
        // These lists are JSON within a string.
        let list = |key: &str| -> Vec<String> {
            self.record[key]
                .as_str()
                .and_then(|text| serde_json::from_str(text).ok())
                .unwrap_or_default()
        };
        let (default, features): (Vec<_>, Vec<_>) = list("features")
            .into_iter()
            .partition(|name| name == "default");
        let mut flags = Vec::new();
        if default.is_empty()
            && list("declared_features")
                .iter()
                .any(|name| name == "default")
        {
            flags.push("--no-default-features".to_owned());
        }
        if !features.is_empty() {
            flags.extend(["--features".to_owned(), features.join(",")]);
        }
        // With `--workspace`, the features would apply to the other packages too.
        let packages = if flags.is_empty() {
            vec!["--workspace"]
        } else {
            vec!["-p", &self.package]
        };
        flags.extend(packages.into_iter().map(str::to_owned));
        let rustflags = self.portable_rustflags();
        if !rustflags.is_empty() {
            flags.extend([
                "--config".to_owned(),
                format!("build.rustflags={}", Value::from(rustflags)),
            ]);
        }
        flags
    }

    /// Returns the `--cfg` and `-C` options of `RUSTFLAGS`, without those for the host's linker or processor.
    fn portable_rustflags(&self) -> Vec<String> {
        let mut words = self.record["rustflags"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        let mut options = Vec::new();
        while let Some(word) = words.next() {
            options.push(match word {
                "--cfg" => format!("--cfg={}", words.next().unwrap_or_default()),
                "-C" => format!("-C{}", words.next().unwrap_or_default()),
                _ => word.to_owned(),
            });
        }
        options.retain(|option| {
            let is_for_host = option.starts_with("-Clink") || option.starts_with("-Ctarget");
            (option.starts_with("--cfg=") || option.starts_with("-C")) && !is_for_host
        });
        options
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_features_and_flags_are_those_of_the_build_that_the_program_is_a_copy_of() {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("Cargo.toml", "");
        let rustflags = [
            "--cfg",
            "loom",
            "-C",
            "link-arg=-ld_classic",
            "-Cpanic=abort",
            "-L",
            "/opt",
        ];
        let builds = [
            ("1", r#"["default"]"#, &[][..], "--workspace"),
            (
                "2",
                r#"["a", "b"]"#,
                &[],
                "--no-default-features --features a,b -p my-app",
            ),
            (
                "3",
                r#"["default"]"#,
                &rustflags,
                r#"--workspace --config build.rustflags=["--cfg=loom","-Cpanic=abort"]"#,
            ),
        ];
        for (hash, features, rustflags, _) in builds {
            let declared = r#"["a", "b", "default"]"#;
            let record = json!({"features": features, "declared_features": declared, "rustflags": rustflags});
            let [fingerprint, build] = if hash == "2" {
                [
                    format!(".fingerprint/my-app-{hash}"),
                    format!("deps/my_node-{hash}"),
                ]
            } else {
                [
                    format!("build/my-app/{hash}/fingerprint"),
                    format!("build/my-app/{hash}/out/my_node"),
                ]
            };
            write(
                &format!("target/debug/{fingerprint}/bin-my-node.json"),
                &record.to_string(),
            );
            write(&format!("target/debug/{build}"), hash);
        }
        for (hash, _, _, flags) in builds {
            write("target/debug/my-node", hash);
            let build =
                CargoBuild::new(&root.path().join("target/debug/my-node"), root.path()).unwrap();
            let words = shlex::split(&build.arguments).unwrap();
            assert_eq!(
                words[4..].join(" "),
                format!("{flags} --profile dev --bin my-node")
            );
        }
    }
}
