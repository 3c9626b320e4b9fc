//! Go builds in the user's folder, with an overlay of the snapshot's files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{anyhow, ensure};
use bench_evidence::listing;

use super::{Build, Toolchain, output};
use crate::cache::within;
use crate::copy::Times;
use crate::linux::Needs;
use crate::project::Project;
use crate::snapshot::Snapshot;
use crate::tree::{parent, read, stem};
use crate::{BuildProfile, shown};

#[derive(Debug)]
pub(crate) struct Go {
    /// The package, or its files.
    arguments: Vec<String>,
    /// The files as `go build` asks for them, which may be through links, and their canonical paths.
    listed: BTreeMap<PathBuf, PathBuf>,
    /// Whether the user's settings have flags for the linker, which any of ours would replace.
    has_linker_flags: bool,
}

/// Prints the files of the packages that are neither in the standard library nor downloaded.
const OWN_FILES: &str = "{{if not .Standard}}{{if or (not .Module) .Module.Main (and .Module.Replace (not .Module.Replace.Version))}}\
    {{range .GoFiles}}{{$.Dir}}/{{.}}\n{{end}}{{range .CgoFiles}}{{$.Dir}}/{{.}}\n{{end}}\
{{range .CFiles}}{{$.Dir}}/{{.}}\n{{end}}{{range .HFiles}}{{$.Dir}}/{{.}}\n{{end}}{{range .SFiles}}{{$.Dir}}/{{.}}\n{{end}}\
{{range .EmbedFiles}}{{$.Dir}}/{{.}}\n{{end}}{{with .Module}}{{.GoMod}}\n{{end}}{{end}}{{end}}";

fn is_code(file: &Path) -> bool {
    let name = file.to_string_lossy();
    name.ends_with(".go") && !name.ends_with("_test.go")
}

fn has_main(file: &Path) -> bool {
    is_code(file)
        && read(file)
            .lines()
            .any(|line| line.starts_with("func main("))
}

/// Lists the files in `folder` that Go compiles on this machine. Without modules, Go needs no download to tell.
fn compiled(folder: &Path) -> Vec<PathBuf> {
    let mut list = Command::new("go");
    list.args([
        "list",
        "-e",
        "-f",
        "{{range .GoFiles}}{{.}}\n{{end}}{{range .CgoFiles}}{{.}}\n{{end}}",
    ]);
    match output(list.current_dir(folder).env("GO111MODULE", "off"), None) {
        Ok(names) => names.lines().map(|name| folder.join(name)).collect(),
        Err(_) => listing::paths(folder)
            .into_iter()
            .filter(|file| is_code(file))
            .collect(),
    }
}

impl Go {
    /// Describes the package in `folder`. If several of its files have a `main`, that of `file` counts.
    pub(crate) fn open(folder: &Path, file: Option<&Path>) -> anyhow::Result<Project> {
        let mut files = compiled(folder);
        let ignored = file.filter(|file| !files.iter().any(|other| other == file));
        files.extend(ignored.map(Path::to_owned));
        let is_rival = |other: &PathBuf| {
            file.is_some_and(|file| other != file && has_main(file)) && has_main(other)
        };
        let has_rivals = ignored.is_some() || files.iter().any(is_rival);
        files.retain(|other| !is_rival(other));
        let is_package = !has_rivals
            && folder
                .ancestors()
                .any(|above| above.join("go.mod").exists());
        let name = |file: &PathBuf| {
            file.file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        };
        let arguments: Vec<String> = if is_package {
            vec![".".to_owned()]
        } else {
            files.iter().map(name).collect()
        };
        let scratch = tempfile::tempdir()?;
        let listed = output(
            go(folder, scratch.path())?
                .args(["list", "-buildvcs=false", "-deps", "-f", OWN_FILES])
                .args(&arguments),
            None,
        )?;
        let listed: BTreeMap<PathBuf, PathBuf> = listed
            .lines()
            .filter_map(|line| Some((line.into(), Path::new(line).canonicalize().ok()?)))
            .collect();
        let (inputs, mut snapshot) = (
            listed.values().cloned().collect::<BTreeSet<_>>(),
            Snapshot::default(),
        );
        inputs.iter().try_for_each(|file| snapshot.add(file))?;
        // The program knows the paths of the user's files, and not those of the overlay.
        let named = inputs.iter().flat_map(|file| snapshot.named_by(file));
        snapshot.live = named
            .filter(|path| path.is_file() && !inputs.contains(path))
            .collect();
        let has_linker_flags =
            output(go(folder, scratch.path())?.args(["env", "GOFLAGS"]), None)?.contains("ldflags");
        Ok(Project {
            folder: folder.to_owned(),
            name: match file {
                Some(file) if has_rivals => stem(file),
                _ => stem(folder),
            },
            toolchain: Box::new(Go {
                arguments,
                listed,
                has_linker_flags,
            }),
            code: inputs.into_iter().filter(|file| is_code(file)).collect(),
            snapshot,
        })
    }
}

pub(crate) fn container() -> Needs {
    // With the host's modules, the build needs no network. The volume keeps the compiled standard library.
    let volumes = [
        "\"$(go env GOMODCACHE):/go/pkg/mod\"",
        "bench-cli-go:/root/.cache",
    ]
    .map(str::to_owned)
    .into();
    Needs {
        compiler: Some("docker.io/library/golang:1-bookworm"),
        volumes,
        ..Needs::default()
    }
}

/// Returns the `go` command for `folder`. A workspace's file is copied to `scratch`, since Go writes its sums beside it.
fn go(folder: &Path, scratch: &Path) -> anyhow::Result<Command> {
    let mut go = Command::new("go");
    go.current_dir(folder).env("PWD", folder);
    if std::env::var_os("GOGC").is_none() {
        // Go's tools end too soon to profit from collecting garbage. This saves a tenth of each build.
        go.env("GOGC", "400");
    }
    let root = folder
        .ancestors()
        .find(|above| above.join("go.work").exists());
    if let Some(root) =
        root.filter(|root| std::env::var_os("GOWORK").is_none() && !root.join("vendor").exists())
    {
        fs::write(
            scratch.join("go.work"),
            with_absolute_folders(&read(&root.join("go.work")), root),
        )?;
        fs::write(scratch.join("go.work.sum"), read(&root.join("go.work.sum")))?;
        go.env("GOWORK", scratch.join("go.work"));
    }
    Ok(go)
}

/// Rewrites the go.work of `root` for another place. Its folders are the arguments of `use`, and those right sides of
/// `=>` that begin with a dot.
fn with_absolute_folders(text: &str, root: &Path) -> String {
    let absolute = |folder: &str| {
        let path = root.join(folder.trim().trim_matches(['"', '`']));
        format!("{:?}", path.canonicalize().unwrap_or(path))
    };
    let mut is_in_use = false;
    let lines = text.lines().map(|line| {
        let line = line.split_once("//").map_or(line, |(code, _)| code).trim();
        let used = line
            .strip_prefix("use")
            .filter(|rest| rest.starts_with([' ', '\t', '(']));
        match (used.map(str::trim), line.split_once("=>")) {
            (Some("("), _) => is_in_use = true,
            (Some(folder), _) if !folder.starts_with('(') => {
                return format!("use {}\n", absolute(folder));
            }
            (_, Some((module, folder)))
                if folder
                    .trim_start_matches([' ', '\t', '"', '`'])
                    .starts_with('.') =>
            {
                return format!("{module}=> {}\n", absolute(folder));
            }
            _ if line == ")" => is_in_use = false,
            _ if is_in_use && !line.is_empty() => return absolute(line) + "\n",
            _ => {}
        }
        format!("{line}\n")
    });
    lines.collect()
}

impl Toolchain for Go {
    /// Lists the folders that have one `main`, and the files of those that have several.
    fn programs(_: &Path, files: &[PathBuf]) -> Vec<PathBuf> {
        let mut folders: BTreeMap<&Path, Vec<PathBuf>> = BTreeMap::new();
        for file in files.iter().filter(|file| has_main(file)) {
            folders.entry(parent(file)).or_default().push(file.clone());
        }
        let mut programs = Vec::new();
        for (folder, mains) in &folders {
            let mains: Vec<PathBuf> = compiled(folder)
                .into_iter()
                .filter(|file| mains.contains(file))
                .collect();
            programs.extend(if mains.len() == 1 {
                vec![folder.to_path_buf()]
            } else {
                mains
            });
        }
        // Some authors exclude every `main` from the package, and build each by its name.
        if programs.is_empty() {
            folders.into_values().flatten().collect()
        } else {
            programs
        }
    }

    fn activity(&self) -> Option<String> {
        Some("go build".to_owned())
    }

    fn works_in_place(&self) -> bool {
        true
    }

    fn needs(&self) -> Needs {
        container()
    }

    fn is_exact(&self) -> bool {
        true
    }

    fn build(&self, build: &Build<'_>) -> anyhow::Result<Option<u32>> {
        let (scratch, folder) = (tempfile::tempdir()?, &build.project.folder);
        build
            .project
            .snapshot
            .write(scratch.path(), &build.edited, Times::Kept)?;
        let packages: BTreeSet<&Path> = self
            .listed
            .keys()
            .filter(|file| is_code(file))
            .map(|file| parent(file))
            .collect();
        // An empty replacement hides a file, such as one that was added after the command began.
        let others = packages
            .into_iter()
            .flat_map(listing::paths)
            .filter(|file| is_code(file));
        let mut replaced: BTreeMap<PathBuf, PathBuf> =
            others.map(|file| (file, PathBuf::new())).collect();
        for (file, canonical) in &self.listed {
            if file.ends_with("go.mod") {
                let is_unchanged =
                    build.project.snapshot.bytes(canonical) == fs::read(file).ok().as_deref();
                ensure!(
                    is_unchanged,
                    "{} has changed since this command began; run it again",
                    shown(file).display()
                );
            } else {
                replaced.insert(file.clone(), within(scratch.path(), canonical));
            }
        }
        let overlay = scratch.path().join("overlay.json");
        fs::write(
            &overlay,
            serde_json::json!({ "Replace": replaced }).to_string(),
        )?;
        let mut go = go(folder, scratch.path())?;
        go.args(["build", "-buildvcs=false", "-overlay"])
            .arg(overlay)
            .arg("-o")
            .arg(build.program);
        // Linking without debug information takes half the time.
        go.args(
            (build.profile == BuildProfile::Release && !self.has_linker_flags)
                .then_some("-ldflags=-w"),
        );
        let built = output(go.args(&self.arguments), Some(scratch.path()));
        // Go names files relative to the package, or to the overlay.
        let own = |line: &str| match line.split_once(".go:").and_then(|(file, rest)| {
            Some((
                build.project.code.iter().find(|own| {
                    file.ends_with(own.with_extension("").to_str().unwrap_or(file))
                        || folder.join(file) == own.with_extension("")
                })?,
                rest,
            ))
        }) {
            Some((file, rest)) => format!("{}:{rest}", shown(file).display()),
            None => line.to_owned(),
        };
        built.map_err(|error| {
            anyhow!(
                error
                    .to_string()
                    .lines()
                    .map(own)
                    .collect::<Vec<_>>()
                    .join("\n")
            )
        })?;
        build.checksum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_folders_of_a_workspace_become_absolute() {
        let text = "go 1.21\nuse go // the node\nuse (\n\t\"./a b\"\n)\nreplace common => ./common\nreplace x => y v1.0.0\n";
        assert_eq!(
            with_absolute_folders(text, Path::new("/none")),
            "go 1.21\nuse \"/none/go\"\nuse (\n\"/none/./a b\"\n)\nreplace common => \"/none/./common\"\nreplace x => y v1.0.0\n"
        );
    }
}
