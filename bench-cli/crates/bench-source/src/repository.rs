//! Lists the programs in a folder, and assigns them to challenges.

use std::path::{Path, PathBuf};

use bench_evidence::listing;
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;

use crate::project::{Choice, Project};
use crate::purpose::Naming;
use crate::suggestion::TsConfig;
use crate::toolchain::{Go, Script, Toolchain as _, cargo};
use crate::tree::{self, parent};
use crate::{Trust, WantedNode, relative, shown};

/// The folder of `--source`, with the programs that bench-cli can build by itself.
#[derive(Debug)]
pub struct Repository {
    /// The folder as the user has typed it.
    typed: PathBuf,
    folder: PathBuf,
    pub(crate) programs: Vec<PathBuf>,
    trust: Trust,
}

impl Repository {
    /// Returns `None` unless `path` is a folder with programs. [`Source::open`](crate::Source::open) says why.
    pub fn open(path: &Path, trust: Trust) -> Option<Repository> {
        let folder = path.canonicalize().ok().filter(|folder| folder.is_dir())?;
        Repository::scan(path, &folder, trust)
            .ok()
            .filter(|repository| !repository.programs.is_empty())
    }

    /// `typed` names the canonical `folder`, or a manifest in it.
    pub(crate) fn scan(typed: &Path, folder: &Path, trust: Trust) -> anyhow::Result<Repository> {
        Ok(Repository {
            typed: if typed.is_dir() { typed } else { parent(typed) }.to_owned(),
            folder: folder.to_owned(),
            programs: programs(folder, trust)?,
            trust,
        })
    }

    /// Lists the programs that fit `purpose` best, as values of `--source`. There may be none.
    pub fn programs_for(&self, purpose: WantedNode<'_>) -> Vec<PathBuf> {
        self.choose(purpose)
            .iter()
            .map(|program| self.as_typed(program))
            .collect()
    }

    /// Selects, among the programs that may serve `purpose`, those whose names fit best. Every command chooses so.
    pub(crate) fn choose(&self, purpose: WantedNode<'_>) -> Vec<PathBuf> {
        let mut measured = self.programs.clone();
        // A program in Go is a folder.
        measured.retain(|program| {
            purpose
                .measured
                .iter()
                .any(|file| file == program || parent(file) == program)
        });
        if measured.len() == 1 {
            return measured;
        }

        let mut fitting = self.programs.clone();
        fitting.retain(|program| self.may_serve(program, purpose));
        self.best_named(&fitting, purpose)
            .into_iter()
            .cloned()
            .collect()
    }

    fn may_serve(&self, program: &Path, purpose: WantedNode<'_>) -> bool {
        let is_only_program = self.programs.len() == 1;
        match purpose.naming(program, &self.folder) {
            Naming::ThisWorkload => true,
            Naming::Neutral => {
                is_only_program || may_mention(program, purpose.keyword(), self.trust)
            }
            Naming::OtherWorkload => {
                is_only_program && may_mention(program, purpose.keyword(), self.trust)
            }
        }
    }

    /// Selects the `programs` whose names fit best. The folder's own program wins if no other has a better name.
    pub(crate) fn best_named<'p>(
        &self,
        programs: &'p [PathBuf],
        purpose: WantedNode<'_>,
    ) -> Vec<&'p PathBuf> {
        let mut best = purpose.narrowed(programs, &self.folder);
        let binaries = self.folder.join("src/bin");
        let has_other_binary = best.iter().any(|program| program.starts_with(&binaries));
        if !has_other_binary && best.iter().any(|program| self.is_top_level(program)) {
            best.retain(|program| self.is_top_level(program));
        }
        best
    }

    fn is_top_level(&self, program: &Path) -> bool {
        program == self.folder || program == self.folder.join("src/main.rs")
    }

    /// Returns `None` if the folder itself names `program`.
    pub(crate) fn choice(&self, program: &Path) -> Option<Choice> {
        if self.is_top_level(program) && !self.folder.join("src/bin").exists() {
            return None;
        }
        Some(Choice {
            path: self.as_typed(program),
            has_rivals: self.programs.len() > 1,
        })
    }

    fn as_typed(&self, program: &Path) -> PathBuf {
        if program == self.folder {
            return self.typed.clone();
        }
        let path = self.typed.join(relative(program, &self.folder));
        path.strip_prefix(".").unwrap_or(&path).to_owned()
    }

    /// Asks the user to choose among the `best` programs.
    pub(crate) fn ambiguity(&self, best: &[&PathBuf]) -> UsageError {
        let mut text = format!(
            "{} has several programs; choose one:",
            shown(&self.folder).display()
        );
        for program in best {
            text += &format!("\n  --source {}", self.shortest_name(program));
        }

        // A name is only a hint: the latest node may be `cmd/node`, beside an archive of `broadcast` folders.
        let others: Vec<String> = self
            .programs
            .iter()
            .filter(|program| !best.contains(program))
            .map(|program| self.shortest_name(program))
            .collect();
        if !others.is_empty() {
            text += &format!("\nOthers, whose names fit less: {}", others.join(", "));
        }
        UsageError::new(text)
    }

    /// Names the only binary of a Cargo package by the package's folder.
    fn shortest_name(&self, program: &Path) -> String {
        let package = parent(parent(program));
        let is_only_binary = program.ends_with("src/main.rs")
            && package != self.folder
            && !package.join("src/bin").exists();
        shell::path(&shown(if is_only_binary { package } else { program }))
    }
}

/// Returns false only if the program's code can be read, and lacks `keyword` in any letter case.
fn may_mention(program: &Path, keyword: &str, trust: Trust) -> bool {
    let Ok(project) = Project::from_main(program, trust) else {
        return true;
    };
    project
        .code
        .iter()
        .any(|file| tree::read(file).to_lowercase().contains(keyword))
}

fn programs(folder: &Path, trust: Trust) -> anyhow::Result<Vec<PathBuf>> {
    if tree::is_shared(folder) {
        let at_top_level = programs_among(&listing::paths(folder), folder, trust);
        if !at_top_level.is_empty() {
            return Ok(at_top_level);
        }
    }

    let (foreign, own): (Vec<_>, Vec<_>) = tree::walk(folder)?
        .into_iter()
        .partition(|file| tree::is_foreign(parent(file), folder));
    let own_programs = programs_among(&own, folder, trust);
    if own_programs.is_empty() {
        return Ok(programs_among(&foreign, folder, trust));
    }
    Ok(own_programs)
}

fn programs_among(files: &[PathBuf], folder: &Path, trust: Trust) -> Vec<PathBuf> {
    let mut programs = [
        Go::programs(folder, files),
        cargo::binaries(folder, files, trust),
        Script::programs(folder, files),
    ]
    .concat();
    programs.retain(|program| {
        TsConfig::above(program)
            .is_none_or(|project| !project.generates(program) && !project.must_compile(program))
    });
    programs
}
