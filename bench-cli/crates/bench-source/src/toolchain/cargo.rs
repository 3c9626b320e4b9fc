//! Cargo builds a copy of the workspace. Each workspace has its own copy and target folder, which outlive a command.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, anyhow};
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;
use serde::Deserialize;

use super::cargo_seed::copy_dependencies;
use super::{Build, Toolchain, output};
use crate::copy::Times;
use crate::linux::Needs;
use crate::project::Project;
use crate::snapshot::Snapshot;
use crate::tree::{self, parent, read};
use crate::{BuildProfile, Trust, cache, references, shown};

const WITHOUT_GIT: &str = "Cargo ran in a copy of the source, which has no .git. If build.rs needs that, let it go on \
    without, or let the node read BATCH_TIMEOUT_MS and give --bin instead of --source.";

#[derive(Debug)]
pub(crate) struct Cargo {
    workspace: PathBuf,
    /// The workspaces of the binary and of its path dependencies.
    roots: BTreeSet<PathBuf>,
    manifest: PathBuf,
    /// `bin` or `example`.
    kind: String,
    /// Where the user's own builds keep their dependencies.
    build_directory: PathBuf,
    /// The modules by the paths that declare them, which may lead through links.
    modules: Vec<PathBuf>,
}

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
    workspace_root: PathBuf,
    target_directory: PathBuf,
    /// An older Cargo has only the target directory.
    build_directory: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Package {
    manifest_path: PathBuf,
    targets: Vec<Target>,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
    src_path: PathBuf,
}

#[derive(Deserialize)]
struct Dependency {
    path: Option<PathBuf>,
}

impl Metadata {
    /// Reads the workspace around `path`. Without dependencies, Cargo writes no lock file.
    fn read(path: &Path, trust: Trust) -> anyhow::Result<Metadata> {
        let folder = path
            .ancestors()
            .find(|above| above.join("Cargo.toml").exists());
        let folder = folder.with_context(|| {
            UsageError::new(format!(
                "{} has no Cargo.toml; add --build COMMAND and --bin FILE",
                shown(path).display()
            ))
        })?;
        let mut cargo = Command::new("cargo");
        cargo.args(["metadata", "--no-deps", "--format-version", "1"]);
        if trust == Trust::Trusted {
            cargo.current_dir(folder);
        } else {
            // The working directory selects the toolchain and Cargo's configuration.
            cargo
                .current_dir("/")
                .arg("--manifest-path")
                .arg(folder.join("Cargo.toml"));
        }
        let text = output(&mut cargo, None)?;
        serde_json::from_str(&text).context("cannot read the output of cargo metadata")
    }
}

impl Target {
    fn is(&self, kinds: &[&str]) -> bool {
        self.kind.iter().any(|kind| kinds.contains(&kind.as_str()))
    }
}

/// Returns the variables with which any Cargo that runs in `folder` writes only into `copy`. The user's settings may
/// name folders that all copies would share.
pub(super) fn folders_within(copy: &Path, folder: &Path) -> Vec<(&'static str, PathBuf)> {
    // The user's build command is about to run in the project.
    let asked = folder
        .join("Cargo.toml")
        .exists()
        .then(|| Metadata::read(folder, Trust::Trusted).ok())
        .flatten();
    let target = asked
        .map(|metadata| metadata.target_directory)
        .or(std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from));
    let shared = target.filter(|target| target.is_absolute() && !target.starts_with(copy));
    let mut variables = vec![("CARGO_BUILD_BUILD_DIR", copy.with_file_name("cargo"))];
    variables.extend(shared.map(|target| ("CARGO_TARGET_DIR", cache::within(copy, &target))));
    variables
}

/// Lists the main files of the binaries in `folder`, which has `files`.
pub(crate) fn binaries(folder: &Path, files: &[PathBuf], trust: Trust) -> Vec<PathBuf> {
    let has_main = |file: &&PathBuf| {
        file.extension().is_some_and(|extension| extension == "rs")
            && !file.ends_with("build.rs")
            && read(file).contains("fn main(")
    };
    let mut mains: Vec<PathBuf> = files.iter().filter(has_main).cloned().collect();
    if let Some(metadata) = (!mains.is_empty())
        .then(|| Metadata::read(folder, trust).ok())
        .flatten()
    {
        let targets = || {
            metadata
                .packages
                .iter()
                .flat_map(|package| &package.targets)
                .filter(|target| target.src_path.starts_with(folder))
        };
        let kind = if targets().any(|target| target.is(&["bin"])) {
            "bin"
        } else {
            "example"
        };
        mains = targets()
            .filter(|target| target.is(&[kind]))
            .map(|target| target.src_path.clone())
            .collect();
    }
    mains
}

impl Cargo {
    /// Describes the binary whose main file is `file`, or else the only binary of its package.
    pub(crate) fn open(file: &Path, trust: Trust) -> anyhow::Result<Project> {
        let Metadata {
            mut packages,
            workspace_root,
            target_directory,
            build_directory,
        } = Metadata::read(file, trust)?;
        let folder_of = |package: &Package| {
            package
                .manifest_path
                .with_file_name("")
                .components()
                .collect::<PathBuf>()
        };
        let own = packages
            .iter()
            .filter(|package| file.starts_with(folder_of(package)))
            .max_by_key(|package| folder_of(package));
        let no_binary = || {
            UsageError::new(format!(
                "{} is not the main file of a binary; name that file, or its folder",
                shown(file).display()
            ))
        };
        let own = own.with_context(no_binary)?;
        let binaries: Vec<&Target> = own
            .targets
            .iter()
            .filter(|target| target.is(&["bin"]))
            .collect();
        let target = own
            .targets
            .iter()
            .find(|target| target.src_path == file && target.is(&["bin", "example"]));
        let only_binary = match binaries[..] {
            [only] => Some(only),
            _ => None,
        };
        let target = target.or(only_binary).with_context(no_binary)?;
        let (name, main, folder) = (target.name.clone(), target.src_path.clone(), folder_of(own));
        let (manifest, kind) = (own.manifest_path.clone(), target.kind[0].clone());

        let (mut roots, mut used, mut code) = (
            BTreeSet::from([workspace_root.clone()]),
            vec![folder.clone()],
            vec![main],
        );
        let mut next = 0;
        while let Some(path) = used.get(next).cloned() {
            if !packages.iter().any(|package| folder_of(package) == path) {
                let other = Metadata::read(&path, trust)?;
                roots.insert(other.workspace_root);
                packages.extend(other.packages);
            }
            for package in packages.iter().filter(|package| folder_of(package) == path) {
                code.extend(
                    package
                        .targets
                        .iter()
                        .filter(|target| target.is(&["lib", "rlib"]))
                        .map(|target| target.src_path.clone()),
                );
                let new = package
                    .dependencies
                    .iter()
                    .filter_map(|dependency| dependency.path.clone())
                    .filter(|path| !used.contains(path));
                used.extend(new.collect::<BTreeSet<_>>());
            }
            next += 1;
        }
        let crate_roots = code.len();
        let mut next = 0;
        while let Some(file) = code.get(next).cloned() {
            let new = modules(&file, next < crate_roots)
                .into_iter()
                .filter(|module| !code.contains(module));
            code.extend(new.collect::<Vec<_>>());
            next += 1;
        }
        let toolchain = Cargo {
            workspace: workspace_root,
            build_directory: build_directory.unwrap_or(target_directory),
            roots,
            manifest,
            kind,
            modules: code,
        };
        let code: Vec<PathBuf> = toolchain
            .modules
            .iter()
            .filter_map(|file| file.canonicalize().ok())
            .collect();
        Ok(Project {
            folder,
            name,
            snapshot: toolchain.snapshot(&packages, &code)?,
            code,
            toolchain: Box::new(toolchain),
        })
    }

    /// Takes all Rust files and manifests of the workspaces, since Cargo loads every member.
    fn snapshot(&self, packages: &[Package], code: &[PathBuf]) -> anyhow::Result<Snapshot> {
        let mut snapshot = Snapshot::default();
        snapshot.roots.extend(
            self.roots.iter().cloned().chain(
                packages
                    .iter()
                    .map(|package| parent(&package.manifest_path).to_owned()),
            ),
        );
        let targets = || packages.iter().flat_map(|package| &package.targets);
        let mut files: BTreeSet<PathBuf> = targets()
            .map(|target| target.src_path.clone())
            .chain(self.modules.clone())
            .collect();
        for root in &snapshot.roots {
            let below = tree::walk(&root.join("src"))?.into_iter();
            files.extend(
                below.filter(|file| file.extension().is_some_and(|extension| extension == "rs")),
            );
            files.extend(["Cargo.toml", "Cargo.lock"].map(|name| root.join(name)));
            // Such as the paths of `[patch]`, and the dependencies of other members.
            files.extend(
                references::in_command(&read(&root.join("Cargo.toml")), root)
                    .into_iter()
                    .filter(|path| !snapshot.roots.iter().any(|own| path.starts_with(own))),
            );
        }
        files.iter().try_for_each(|file| snapshot.add(file))?;
        let scripts = targets()
            .filter(|target| target.is(&["custom-build"]))
            .map(|target| target.src_path.clone());
        snapshot.add_named(code.iter().cloned().chain(scripts).collect())?;
        snapshot.add_rest(parent(&self.manifest));
        Ok(snapshot)
    }
}

/// Shares the downloads of `cargo_home` with a container that builds the workspace `root`.
pub(crate) fn container(root: &Path, cargo_home: Option<PathBuf>) -> Needs {
    let volume = |name| {
        let cache =
            Some(cargo_home.as_ref()?.join(name)).filter(|cache: &PathBuf| cache.is_dir())?;
        Some(shell::quote(&format!("{}:/usr/local/cargo/{name}", cache.display())).into_owned())
    };
    let mut volumes: Vec<String> = ["registry", "git"].into_iter().filter_map(volume).collect();
    if ["rust-toolchain", "rust-toolchain.toml"]
        .iter()
        .any(|name| root.join(name).exists())
    {
        volumes.push("bench-cli-rustup:/usr/local/rustup".to_owned());
    }
    Needs {
        compiler: Some("docker.io/library/rust:1-bookworm"),
        folders: [root.to_owned()].into(),
        volumes,
        program: None,
    }
}

pub(crate) fn cargo_home() -> Option<PathBuf> {
    std::env::var_os("CARGO_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(std::env::home_dir()?.join(".cargo")))
}

/// Returns the files of the modules that `file` declares.
fn modules(file: &Path, is_crate_root: bool) -> Vec<PathBuf> {
    let folder = if is_crate_root || file.ends_with("mod.rs") {
        file.with_file_name("")
    } else {
        file.with_extension("")
    };
    let module = |line: &str| {
        if let Some(path) = line.trim().strip_prefix("#[path") {
            return file
                .with_file_name(path.split('"').nth(1)?)
                .canonicalize()
                .ok();
        }
        let name = line
            .split_once("mod ")
            .filter(|(before, _)| !before.contains("//"))?
            .1
            .split_once(';')?
            .0
            .trim();
        [
            folder.join(format!("{name}.rs")),
            folder.join(name).join("mod.rs"),
        ]
        .into_iter()
        .find(|path| path.is_file() && name != "tests")
    };
    read(file).lines().filter_map(module).collect()
}

impl Toolchain for Cargo {
    fn activity(&self) -> Option<String> {
        Some("cargo build (the first time, with all dependencies)".to_owned())
    }

    fn needs(&self) -> Needs {
        container(&self.workspace, cargo_home())
    }

    fn build(&self, build: &Build<'_>) -> anyhow::Result<Option<u32>> {
        let (
            Project {
                folder,
                name,
                snapshot,
                ..
            },
            Cargo {
                manifest,
                kind,
                workspace,
                ..
            },
        ) = (build.project, self);
        let own = build.cache.join(cache::digest([
            b"cargo",
            workspace.as_os_str().as_encoded_bytes(),
        ]));
        let (_lock, copy, target) = (
            cache::lock(&own)?,
            own.join(bench_evidence::copies::COPY),
            own.join("target"),
        );
        snapshot.prune(&copy, Path::new("/"), &|file| file.ends_with("Cargo.lock"))?;
        snapshot.write(&copy, &build.edited, Times::OfCopy)?;
        let profile = if build.profile == BuildProfile::Release {
            "release"
        } else {
            "dev"
        };
        if build.profile == BuildProfile::Release
            && let Err(error) =
                copy_dependencies(&self.build_directory.join(profile), &target.join(profile))
        {
            log::debug!("the build does not start from the user's dependencies: {error}");
        }

        // The user's folder selects the toolchain and Cargo's configuration.
        let mut cargo = Command::new("cargo");
        cargo
            .current_dir(folder)
            .env("CARGO_PROFILE_RELEASE_INCREMENTAL", "true")
            .env("CARGO_BUILD_BUILD_DIR", &target);
        cargo.args([
            "build",
            "--quiet",
            "--message-format",
            "json-render-diagnostics",
            "--profile",
            profile,
            &format!("--{kind}"),
            name,
        ]);
        cargo
            .arg("--manifest-path")
            .arg(cache::within(&copy, manifest))
            .arg("--target-dir")
            .arg(&target);
        let messages = output(&mut cargo, Some(&copy)).map_err(|error| {
            let has_script = snapshot.files().any(|(file, _)| file.ends_with("build.rs"));
            if has_script {
                anyhow!("{error:#}\n{WITHOUT_GIT}")
            } else {
                error
            }
        })?;
        let executable = |line: &str| {
            Some(
                serde_json::from_str::<serde_json::Value>(line).ok()?["executable"]
                    .as_str()?
                    .to_owned(),
            )
        };
        fs::copy(
            messages
                .lines()
                .rev()
                .find_map(executable)
                .context("cargo names no executable")?,
            build.program,
        )?;
        build.checksum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_needs_no_download_twice() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("registry")).unwrap();
        fs::write(folder.path().join("rust-toolchain.toml"), "").unwrap();
        let volumes = container(folder.path(), Some(folder.path().to_owned()))
            .volumes
            .join(" ");
        assert!(
            volumes.ends_with(
                "/registry:/usr/local/cargo/registry bench-cli-rustup:/usr/local/rustup"
            ),
            "{volumes}"
        );
    }
}
