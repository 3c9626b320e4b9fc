//! Finds the program that `--source` means.

use std::path::{Path, PathBuf};

use anyhow::bail;
use bench_evidence::options::usage::UsageError;

use super::snapshot::Snapshot;
use super::suggestion::TsConfig;
use super::tokens::Language;
use super::toolchain::{Cargo, Go, Script, Toolchain, UserCommand};
use super::tree::parent;
use super::{NeedsBuild, Recipe, Repository, Trust, WantedNode};

#[derive(Debug)]
pub(crate) struct Project {
    /// The folder of `--source`. All paths here are canonical.
    pub(crate) folder: PathBuf,
    /// The program's name.
    pub(crate) name: String,
    pub(crate) toolchain: Box<dyn Toolchain>,
    /// The source files in which constants are looked for.
    pub(crate) code: Vec<PathBuf>,
    pub(crate) snapshot: Snapshot,
}

/// The program that was found in a folder.
pub(crate) struct Choice {
    /// The value of `--source` that names it.
    pub(crate) path: PathBuf,
    pub(crate) has_rivals: bool,
}

impl Project {
    /// Opens the program of `recipe`. Also returns which that is, if `recipe` names only a folder above it.
    pub(crate) fn open(
        Recipe { path, command, bin }: Recipe<'_>,
        purpose: WantedNode<'_>,
        trust: Trust,
    ) -> anyhow::Result<(Project, Option<Choice>)> {
        let unknown = |error| {
            UsageError::new(format!(
                "--source {}: {error}; name the node's folder or main file",
                path.display()
            ))
        };
        let mut found = path.canonicalize().map_err(unknown)?;
        match (command, bin) {
            (_, Some(bin)) => return Ok((UserCommand::open(&found, command, bin)?, None)),
            (Some(_), None) => {
                bail!(UsageError::new(
                    "with --source, --build needs --bin, the program that it writes"
                ))
            }
            _ if found.ends_with("Cargo.toml") || found.ends_with("go.mod") => {
                found = parent(&found).to_owned()
            }
            _ if found.is_file() => {
                if let Some(project) =
                    TsConfig::above(&found).filter(|project| project.must_compile(&found))
                {
                    return Err(NeedsBuild::for_typescript(&project, &found)?.into_error());
                }
                return Ok((Project::from_main(&found, trust)?, None));
            }
            _ => {}
        }

        let repository = Repository::scan(path, &found, trust)?;
        let chosen = repository.choose(purpose);
        let mut best = Vec::from_iter(&chosen);
        // The user has asked for a node here, whose messages may be in a library that was not read.
        if best.is_empty() {
            best = repository.best_named(&repository.programs, purpose);
        }
        match best[..] {
            [] => Err(NeedsBuild::new(&found, purpose)?.into_error()),
            [only] => Ok((Project::from_main(only, trust)?, repository.choice(only))),
            ref several => bail!(repository.ambiguity(several)),
        }
    }

    /// Opens a main file, or the folder of a Go package.
    pub(crate) fn from_main(main: &Path, trust: Trust) -> anyhow::Result<Project> {
        match Language::from_path(main) {
            _ if main.is_dir() => Go::open(main, None),
            Some(Language::Go) => Go::open(parent(main), Some(main)),
            Some(Language::Rust) => Cargo::open(main, trust),
            _ => Script::open(&main.canonicalize()?, trust),
        }
    }
}
