//! The user's own `--build` runs in a copy of the whole current folder, since it may read or write anything there.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, ensure};
use bench_evidence::listing;
use bench_evidence::options::usage::UsageError;
use bench_runner::program::is_executable;

use super::{Build, Toolchain, cargo, output};
use crate::cache::within;
use crate::copy::Times;
use crate::kinds::is_script;
use crate::linux::Needs;
use crate::project::Project;
use crate::snapshot::Snapshot;
use crate::suggestion::TsConfig;
use crate::tokens::Language;
use crate::tree::{self, parent, stem};
use crate::{references, relative, shown};

/// Code in such a folder, beside the program, is the output of a compiler.
const OUTPUT_FOLDERS: [&str; 3] = ["dist", "build", "out"];

#[derive(Debug)]
pub(crate) struct UserCommand {
    /// The folder in which the command runs.
    root: PathBuf,
    /// The folder of `--source`.
    folder: PathBuf,
    command: Option<String>,
    bin: PathBuf,
}

impl UserCommand {
    /// Returns where `--build` runs: in the current folder if that contains the `source`, and otherwise in `source`.
    pub(crate) fn working_directory(source: &Path) -> std::io::Result<PathBuf> {
        let here = std::env::current_dir()?.canonicalize()?;
        Ok(if source.starts_with(&here) {
            here
        } else {
            source.to_owned()
        })
    }

    pub(crate) fn open(path: &Path, command: Option<&str>, bin: &Path) -> anyhow::Result<Project> {
        let folder = if path.is_file() { parent(path) } else { path }.to_owned();
        let root = UserCommand::working_directory(&folder)?;
        let bin = resolve_against(&root, bin);
        ensure!(
            bin.starts_with(&root) && !bin.components().any(|part| part.as_os_str() == ".."),
            UsageError::new(format!(
                "with --source, the build runs in a copy of {}, so --bin must be inside that folder",
                root.display()
            ))
        );
        ensure!(
            !tree::is_shared(path),
            UsageError::new(format!(
                "--build would need a copy of all of {}; name the main file in --source, or move the node into a folder",
                path.display()
            ))
        );
        let mut snapshot = Snapshot::default();
        snapshot.roots.insert(root.clone());
        [&root, &folder]
            .into_iter()
            .find(|whole| !tree::is_shared(whole))
            .map_or(Ok(()), |whole| snapshot.add_content(whole))?;
        snapshot.add(path)?;
        for named in references::in_command(command.unwrap_or_default(), &root) {
            if !snapshot
                .left_out
                .iter()
                .any(|output| parent(&named).starts_with(output))
            {
                snapshot.add(&named)?;
            }
        }
        let own = snapshot.files().map(|(file, _)| file.clone()).collect();
        snapshot.add_manifests(&root)?;
        snapshot.add_named(own)?;
        snapshot.add_active_environment();
        // An old program must not pass for one that the command has failed to write. A script may be the user's wrapper.
        match command {
            Some(_) if !is_script(&bin) => drop(
                snapshot
                    .entries
                    .remove(&bin.canonicalize().unwrap_or_default()),
            ),
            _ => snapshot.add(&bin)?,
        }
        let this = UserCommand {
            root: root.clone(),
            folder: folder.clone(),
            command: command.map(str::to_owned),
            bin: bin.clone(),
        };
        let is_vendored = |file: &Path| {
            file.strip_prefix(&folder)
                .is_ok_and(|below| below.iter().any(|name| name == "vendor"))
        };
        let is_code = |file: &&PathBuf| {
            let is_in_reach = file
                .strip_prefix(&folder)
                .map_or(!file.starts_with(&root), |below| {
                    !below.ancestors().any(tree::is_hidden)
                });
            is_in_reach
                && Language::from_path(file).is_some()
                && !this.is_output(file)
                && !is_vendored(file)
        };
        let code = snapshot
            .files()
            .map(|(file, _)| file)
            .filter(is_code)
            .cloned()
            .collect();
        let name = stem(&bin);
        Ok(Project {
            name,
            folder,
            code,
            snapshot,
            toolchain: Box::new(this),
        })
    }

    /// Says how the copy differs from the user's folder, after a build has failed in it.
    fn differences(&self, snapshot: &Snapshot) -> String {
        let names: Vec<String> = snapshot
            .left_out
            .iter()
            .take(5)
            .map(|path| shown(path).display().to_string())
            .collect();
        let without = if names.is_empty() {
            String::new()
        } else {
            format!(", without the content of {}", names.join(", "))
        };
        let has_cmake = snapshot
            .left_out
            .iter()
            .any(|folder| folder.join("CMakeCache.txt").exists());
        let remedy = match has_cmake {
            true => "Let --build configure too, as in 'cmake -B build && cmake --build build'",
            false => "If it needs more, run this in a folder that contains all of it",
        };
        format!(
            "--build ran in a copy of {}{without}. {remedy}.",
            self.root.display()
        )
    }
}

impl Toolchain for UserCommand {
    fn build(&self, build: &Build<'_>) -> anyhow::Result<Option<u32>> {
        let (copy, snapshot) = (build.copy(), &build.project.snapshot);
        let (root, built) = (within(&copy, &self.root), within(&copy, &self.bin));
        snapshot.write(&copy, &build.edited, Times::Kept)?;
        if let Some(command) = &self.command {
            let script = format!(
                "{}{{ {}\n}} >&2",
                snapshot.activation(&copy),
                snapshot.relocated(command, &copy)
            );
            let mut shell = bench_runner::program::build_shell(&script);
            shell.current_dir(&root).env("PWD", &root);
            let outcome = output(shell.envs(cargo::folders_within(&copy, &root)), Some(&copy));
            outcome.map_err(|error| anyhow!("{error:#}\n{}", self.differences(snapshot)))?;
        }
        ensure!(
            built.is_file(),
            "--bin {} does not exist after the build{}",
            shown(&self.bin).display(),
            similar_files(&built, &root)
        );

        if Language::from_path(&built) == Some(Language::JavaScript)
            && !(is_script(&built) && is_executable(&built))
        {
            return build
                .write_launcher("", &["node".to_owned(), built.display().to_string()])
                .map(|()| None);
        }

        // The program may load files next to itself, as a script or the launcher of .NET does.
        if is_script(&built) {
            return build
                .write_launcher("", &[built.display().to_string()])
                .map(|()| None);
        }
        if built
            .extension()
            .is_some_and(|extension| extension == "jar")
        {
            let command = ["java", "-jar", &built.to_string_lossy()].map(str::to_owned);
            return build.write_launcher("", &command).map(|()| None);
        }

        symlink(&built, build.program)?;
        let mut checksum = crc32fast::Hasher::new();
        let code: BTreeSet<PathBuf> = build
            .project
            .code
            .iter()
            .map(|file| within(&copy, file))
            .collect();
        let is_product = |file: &PathBuf| !code.contains(file) && !references::is_build_file(file);
        for product in tree::walk(&root)
            .unwrap_or_default()
            .into_iter()
            .filter(is_product)
            .chain([built])
        {
            checksum.update(&fs::read(product).unwrap_or_default());
        }
        Ok(Some(checksum.finalize()))
    }

    fn is_output(&self, file: &Path) -> bool {
        let is_output_folder =
            |folder: &Path| OUTPUT_FOLDERS.iter().any(|name| folder.ends_with(name));
        let mut folders = self
            .bin
            .ancestors()
            .take_while(|above| !self.folder.starts_with(above));
        self.command.is_some()
            && (file == self.bin
                || TsConfig::above(file).is_some_and(|project| project.generates(file))
                || folders.any(|above| file.starts_with(above) && is_output_folder(above)))
    }

    fn activity(&self) -> Option<String> {
        self.command.clone()
    }

    fn needs(&self) -> Needs {
        Needs {
            program: Some("the tools that build and run the node".to_owned()),
            ..Needs::default()
        }
    }
}

/// Names the files beside the `missing` program that have its extension, as the end of an error.
fn similar_files(missing: &Path, root: &Path) -> String {
    let mut files = listing::paths(parent(missing));
    files.retain(|file| file.extension().is_some() && file.extension() == missing.extension());
    let names: Vec<String> = files
        .iter()
        .map(|file| relative(file, root).display().to_string())
        .collect();
    if names.is_empty() {
        String::new()
    } else {
        format!("; that folder has {}", names.join(", "))
    }
}

/// Makes `path` absolute. If it reaches the canonical `root` through a symbolic link, such as `/tmp` on macOS, the result
/// starts with `root`. The file need not exist yet.
fn resolve_against(root: &Path, path: &Path) -> PathBuf {
    let absolute: PathBuf = root.join(path).components().collect();
    let alias = absolute
        .ancestors()
        .filter(|folder| folder.canonicalize().is_ok_and(|real| real == root))
        .last();
    match alias.and_then(|alias| absolute.strip_prefix(alias).ok()) {
        Some(below) => root.join(below),
        None => absolute,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_may_be_named_through_a_link_to_its_project() {
        let folder = tempfile::tempdir().unwrap();
        let outside = folder.path().canonicalize().unwrap();
        let root = outside.join("project");
        fs::create_dir(&root).unwrap();
        symlink(&root, outside.join("link")).unwrap();

        assert_eq!(
            resolve_against(&root, &outside.join("link/bin/node")),
            root.join("bin/node")
        );
        assert_eq!(
            resolve_against(&root, Path::new("./bin/node")),
            root.join("bin/node")
        );
        assert_eq!(
            resolve_against(&root, &outside.join("node")),
            outside.join("node")
        );
    }
}
