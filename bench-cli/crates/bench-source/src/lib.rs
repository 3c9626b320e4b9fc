//! Implements `--source`: builds a user's node for each value of its constants, and computes the edits for a patch.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! ```text
//! folder ─► project ─► snapshot ─► constants ─► --vary or the experiment ─► edits ─► copy ─► toolchain ─► program
//!                          └─► the list of the node's files
//! ```
//!
//! The rule: **a build in the copy equals a build in the user's folder after the patch.**

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod blobs;
mod borrowed;
mod builds;
mod cache;
mod commit;
mod constant;
mod copy;
mod experiment;
mod git;
mod git_log;
pub mod go_stamp;
mod kinds;
pub mod linux;
mod loaded;
mod local_files;
mod node_files;
mod node_folder;
mod other_files;
mod project;
mod purpose;
mod references;
mod repository;
mod rest;
mod snapshot;
mod source_files;
mod source_toml;
mod suggestion;
mod tokens;
mod toolchain;
mod tree;
mod trust;
mod units;
mod vary;
mod venv;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, Once, OnceLock};

use anyhow::Context as _;
use bench_evidence::errln;
use bench_evidence::listing::relative;
use bench_evidence::options::source_flags::{Anchor, Recipe};
use bench_evidence::options::template::BATCH_TIMEOUT;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value::ParameterValue;
use bench_runner::signals;

pub use self::cache::{checksum, clean_up};
pub use self::commit::{Commit, TrackedFiles};
use self::constant::Constant;
pub use self::experiment::{
    CorrectTrial, Effort, Found, RepeatedCrash, StoppedTrial, TimeoutRole, TimerVariable,
    TrialSettings,
};
pub use self::git_log::GitLog;
pub use self::loaded::{Loaded, loaded_files, named_files};
pub use self::local_files::LocalNames;
pub use self::node_files::{FileChange, NodeFiles};
pub use self::node_folder::NodeFolder;
use self::other_files::Survey;
use self::project::{Choice, Project};
pub use self::purpose::WantedNode;
pub use self::repository::Repository;
pub use self::source_toml::SourceToml;
pub use self::suggestion::NeedsBuild;
use self::tokens::Language;
pub use self::tree::has_ignore_file_of_sweep;
pub use self::trust::Trust;
use self::vary::Varied;
pub use self::vary::Vary;

/// The values of a configuration's parameters, by name.
pub type ParameterValues = [(String, ParameterValue)];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BuildProfile {
    /// For measuring.
    Release,
    /// For finding bugs: with debug information and overflow checks.
    Debug,
}

/// A node's source code, and the constants in it that are varied.
#[derive(Debug)]
pub struct Source {
    project: Project,
    profile: BuildProfile,
    files: Vec<File>,
    constants: Vec<Constant>,
    varied: Vec<Varied>,
    /// The path of the program, if `--source` named a folder with several.
    chosen: Option<PathBuf>,
    command: Option<String>,
    /// The folder of the builds, in the cache.
    folder: PathBuf,
    builds: Mutex<builds::Builds>,
    /// The file that describes the sweep, which is no part of the node.
    description: Option<PathBuf>,
    /// Made on first use, since only sweeps need it.
    survey: OnceLock<Survey>,
    correct_trial: OnceLock<CorrectTrial>,
    stopped_trial: OnceLock<StoppedTrial>,
    warning_of_unread_folders: Once,
    is_quiet: bool,
}

/// A file of the source, before and after its constants are edited.
#[derive(Debug)]
pub struct EditedFile<'a> {
    pub path: &'a Path,
    pub old: &'a [u8],
    pub new: Vec<u8>,
}

#[derive(Debug)]
struct File {
    path: PathBuf,
    language: Language,
    bytes: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Edit {
    file: usize,
    span: Range<usize>,
    text: String,
}

impl File {
    fn new(path: PathBuf, bytes: Vec<u8>) -> Option<File> {
        Some(File {
            language: Language::of(&path, &bytes)?,
            path,
            bytes,
        })
    }

    fn searchable(&self) -> String {
        tokens::searchable(&self.bytes)
    }

    fn edited(&self, edits: &[&Edit]) -> Vec<u8> {
        let mut edits = edits.to_vec();
        edits.sort_by_key(|edit| edit.span.start);
        edits.dedup_by_key(|edit| edit.span.start);

        let mut bytes = self.bytes.clone();
        for edit in edits.into_iter().rev() {
            bytes.splice(edit.span.clone(), edit.text.bytes());
        }
        bytes
    }
}

impl Source {
    /// Reads the source. No constant is varied yet.
    pub fn open(
        recipe: Recipe<'_>,
        purpose: WantedNode<'_>,
        profile: BuildProfile,
        trust: Trust,
        is_quiet: bool,
    ) -> anyhow::Result<Source> {
        signals::clean_up_before_exit(cache::clean_up_for_exit)?;
        let folder = signals::interruptible(cache::claim)?;
        let (project, choice) = signals::interruptible(|| Project::open(recipe, purpose, trust))?;

        if !is_quiet && let Some(Choice { path, has_rivals }) = &choice {
            let why = if *has_rivals {
                " (chosen by its name; --source names another)"
            } else {
                ""
            };
            errln!("node: {}{why}", path.display());
        } else if !is_quiet && matches!(profile, BuildProfile::Release) {
            errln!("node: {}, from {}", project.name, recipe.path.display());
        }
        let chosen = choice
            .filter(|choice| choice.has_rivals)
            .map(|choice| choice.path);

        let mut files: Vec<File> = Vec::new();
        for path in &project.code {
            let bytes = project
                .snapshot
                .bytes(path)
                .with_context(|| format!("cannot read {}", path.display()))?;
            if let Some(file) = File::new(path.clone(), bytes.to_vec()) {
                files.push(file);
            }
        }

        Ok(Source {
            folder,
            constants: constant::scan(&files),
            command: recipe.command.map(str::to_owned),
            varied: Vec::new(),
            builds: Mutex::default(),
            description: None,
            survey: OnceLock::new(),
            correct_trial: OnceLock::new(),
            stopped_trial: OnceLock::new(),
            warning_of_unread_folders: Once::new(),
            project,
            profile,
            files,
            chosen,
            is_quiet,
        })
    }

    /// Returns the value of `--source` that names this program alone, if the given one has several.
    pub fn chosen(&self) -> Option<&Path> {
        self.chosen.as_deref()
    }

    /// Returns whether an interpreter runs the source as it is.
    pub fn is_script(&self) -> bool {
        self.project.toolchain.is_script()
    }

    /// Iterates over the files in which constants are looked for.
    pub fn code_files(&self) -> impl Iterator<Item = &Path> {
        self.project.code.iter().map(PathBuf::as_path)
    }

    /// Lists the files that the strings in the code name, and that the node may therefore open.
    pub fn files_named_in_code(&self) -> Vec<PathBuf> {
        let snapshot = &self.project.snapshot;
        self.code_files()
            .flat_map(|file| snapshot.named_by(file))
            .collect()
    }

    /// Returns the program's name.
    pub fn name(&self) -> &str {
        &self.project.name
    }

    /// Varies the constants of `--vary`, and for all other parameters those that a sweep has `stored`.
    pub fn select(&mut self, typed: &[Vary], stored: &[Anchor]) -> anyhow::Result<()> {
        let stored = stored
            .iter()
            .filter(|anchor| typed.iter().all(|vary| vary.parameter != anchor.parameter));
        let varied = typed
            .iter()
            .map(|vary| self.find(vary))
            .chain(stored.map(|anchor| self.relocate(anchor)));
        self.varied = varied
            .collect::<anyhow::Result<_>>()
            .map_err(|error| UsageError::caused_by(&error))?;
        Ok(())
    }

    /// Returns whether the source has a constant for `parameter`: one of its `stored` anchors, or a namesake.
    pub fn has_constant(&self, parameter: &str, stored: &[Anchor]) -> bool {
        let mut anchors = stored.iter().filter(|anchor| anchor.parameter == parameter);
        anchors.any(|anchor| self.has_anchor(anchor)) || self.namesakes(parameter).len() == 1
    }

    /// Returns whether the constant that a sweep has stored can still be found.
    pub fn has_anchor(&self, anchor: &Anchor) -> bool {
        self.relocate(anchor).is_ok()
    }

    /// Returns whether a constant is varied for `parameter`.
    pub fn varies(&self, parameter: &str) -> bool {
        self.varied
            .iter()
            .any(|varied| varied.parameter == parameter)
    }

    /// Prints which constants are varied, and then the notes.
    pub fn announce(&self, found: &Found) {
        if self.is_quiet {
            return;
        }

        let timeout_label = if found.delays_values {
            "batch timeout"
        } else {
            "varied constant"
        };
        for varied in &self.varied {
            let vary = Vary::to_string(&self.vary(varied));
            let place = vary
                .strip_prefix(&format!("{}=", varied.parameter))
                .unwrap_or(&vary);
            errln!(
                "{}: {place}  {}",
                varied.parameter.replace(BATCH_TIMEOUT, timeout_label),
                self.code(&varied.constant, None)
            );
        }

        for note in &found.notes {
            errln!("{note}");
        }
    }

    /// Returns the flags that name the varied constants.
    pub fn varied(&self) -> Vec<Vary> {
        self.varied.iter().map(|varied| self.vary(varied)).collect()
    }

    /// Returns the batch timeout that the source has, in milliseconds, if a constant is varied for it.
    pub fn own_timeout_ms(&self) -> Option<f64> {
        self.varied
            .iter()
            .find(|varied| varied.parameter == BATCH_TIMEOUT)?
            .constant
            .ms()
    }

    /// Returns the edits for a configuration. A constant whose parameter has no value stays as it is.
    fn edits(&self, values: &ParameterValues) -> anyhow::Result<Vec<Edit>> {
        let mut edits = Vec::new();
        for varied in &self.varied {
            let Some((_, value)) = values.iter().find(|(name, _)| *name == varied.parameter) else {
                continue;
            };
            if varied.constant.get(value).as_ref() == Some(value) {
                continue;
            }

            let replacements = varied.constant.set(value).map_err(|error| {
                UsageError::new(format!(
                    "cannot vary {} (`{}`): {error}",
                    self.vary(varied),
                    self.code(&varied.constant, None)
                ))
            })?;
            edits.extend(replacements);
        }
        Ok(edits)
    }

    fn contents(&self, edits: &[Edit]) -> impl Iterator<Item = (&File, Vec<u8>)> {
        self.files.iter().enumerate().map(move |(index, file)| {
            let file_edits: Vec<&Edit> = edits.iter().filter(|edit| edit.file == index).collect();
            (file, file.edited(&file_edits))
        })
    }

    /// Returns the folder in which patches apply: the current one, if it contains all of the source.
    pub fn patch_base(&self) -> anyhow::Result<PathBuf> {
        let here = std::env::current_dir()?.canonicalize()?;
        Ok(std::iter::once(&*here)
            .chain(self.project.folder.ancestors())
            .find(|folder| self.are_varied_files_in(folder))
            .unwrap_or(&here)
            .to_owned())
    }

    fn are_varied_files_in(&self, folder: &Path) -> bool {
        self.varied
            .iter()
            .all(|varied| self.files[varied.constant.file].path.starts_with(folder))
    }

    /// Returns each file that changes if the source gets `values`.
    pub fn changed_files(&self, values: &ParameterValues) -> anyhow::Result<Vec<EditedFile<'_>>> {
        let edits = self.edits(values)?;
        let changed = self
            .contents(&edits)
            .filter(|(file, new)| file.bytes != *new);
        Ok(changed
            .map(|(file, new)| EditedFile {
                path: &file.path,
                old: &file.bytes,
                new,
            })
            .collect())
    }
}

/// Returns a canonical path as the user would type it.
pub fn shown(path: &Path) -> PathBuf {
    let here = std::env::current_dir().and_then(|here| here.canonicalize());
    match here {
        Ok(here) if path.starts_with(&here) => relative(path, &here),
        _ => path.to_owned(),
    }
}
