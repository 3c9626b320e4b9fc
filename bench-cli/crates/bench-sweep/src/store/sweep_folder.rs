//! Reads the parts of a sweep, from its record or else from its working material.

use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::Context as _;
use bench_analysis::runs::{Check, patch_file};
use bench_data::recent;
use bench_data::record::RunRecord;
use bench_data::record::all_runs;
use bench_data::record::attempts::{self, Replaced};
use bench_data::spec::description::Description;
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_runner::options::engine::EngineKind;
use serde::de::DeserializeOwned;

use super::attempts_table::{AttemptsTable, InSpecFile};
use super::folder::{self, CONFIRM_FOLDER, CSV_FILE, EXTENSION_FILE, RUNS_FOLDER, files_in};
use super::integrity::has_foreign_parts;
use super::manifest::{self, Manifest};
use super::record::Record;
use super::versions::{Lock, Relocation};
use super::{Index, document, session};

/// The folder of a sweep, or one of its parts. An absent file reads as empty, and a damaged one is an error.
#[derive(Clone, Debug)]
pub struct SweepFolder {
    pub(super) root: PathBuf,
    /// Relative to `root`.
    pub(super) part: PathBuf,
    source: Source,
}

/// Where the parts are read.
#[derive(Clone, Debug)]
enum Source {
    Record(Rc<Record>),
    /// There is no record, and the parts on the disk are from other code. They read as those of this empty record.
    ForeignParts(Rc<Record>),
    WorkingMaterial,
    /// As [`Source::WorkingMaterial`], because the record has this damage.
    DamagedRecord(String),
}

impl SweepFolder {
    /// Opens `directory` for reading. It need not exist.
    pub fn open(directory: &Path) -> SweepFolder {
        let root = if directory == Path::new("") {
            Path::new(".")
        } else {
            directory
        };
        let source = match Index::read(root) {
            Some(index) if !session::is_open(root, &index) => match Record::read(root, index) {
                Ok(Some(record)) => Source::Record(Rc::new(record)),
                Ok(None) if has_foreign_parts(root) => Source::ForeignParts(Rc::default()),
                Ok(None) => Source::WorkingMaterial,
                Err(error) => Source::DamagedRecord(format!("{error:#}")),
            },
            _ => Source::WorkingMaterial,
        };
        SweepFolder {
            source,
            ..SweepFolder::on_disk(root)
        }
    }

    /// Opens the working material in `directory`, whatever its record says.
    pub(crate) fn on_disk(directory: &Path) -> SweepFolder {
        SweepFolder {
            root: directory.to_owned(),
            part: PathBuf::new(),
            source: Source::WorkingMaterial,
        }
    }

    /// Locks `directory` for a command that measures, and tidies up after a killed command and after git.
    ///
    /// # Errors
    /// If another command has the lock, or a file cannot be moved.
    pub fn lock(directory: &Path) -> anyhow::Result<Lock> {
        let lock = Lock::take(directory)?;
        all_runs::ensure_notes_are_text(directory)?;
        Relocation::complete(directory)?;
        folder::remove_temporary_files(directory);
        session::set_aside_orphans(directory)?;
        session::set_aside_other_sweep(&SweepFolder::open(directory))?;
        Ok(lock)
    }

    pub(crate) fn part(&self, subfolder: impl AsRef<Path>) -> SweepFolder {
        SweepFolder {
            part: self.part.join(subfolder).components().collect(),
            ..self.clone()
        }
    }

    pub(crate) fn path(&self) -> PathBuf {
        if self.is_root() {
            self.root.clone()
        } else {
            self.root.join(&self.part)
        }
    }

    /// Returns the folder of the whole sweep.
    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    pub(crate) fn canonical_path(&self) -> std::io::Result<PathBuf> {
        Ok(self
            .root
            .canonicalize()?
            .join(&self.part)
            .components()
            .collect())
    }

    /// Returns the path of this part from the sweep's folder.
    pub(crate) fn subfolder(&self) -> &Path {
        &self.part
    }

    pub(super) fn is_root(&self) -> bool {
        self.part == Path::new("")
    }

    pub(super) fn record(&self) -> Option<&Record> {
        match &self.source {
            Source::Record(record) | Source::ForeignParts(record) => Some(record),
            Source::WorkingMaterial | Source::DamagedRecord(_) => None,
        }
    }

    /// Returns whether the parts are read from the record.
    pub fn has_record(&self) -> bool {
        matches!(self.source, Source::Record(_))
    }

    /// Returns whether runs outside the grid are read from the subfolders on the disk.
    pub(crate) fn reads_working_material(&self) -> bool {
        self.record().is_none()
    }

    /// Returns whether the runs of `file`, which `sweep.toml` lists, can be read.
    pub(crate) fn has_file(&self, file: &Path) -> bool {
        match self.source {
            Source::Record(_) => true,
            Source::ForeignParts(_) => false,
            Source::WorkingMaterial | Source::DamagedRecord(_) => self.path().join(file).exists(),
        }
    }

    /// Returns whether the three files of the record belong together, so that nothing else in the folder matters.
    pub(crate) fn is_self_contained(&self) -> bool {
        self.record()
            .is_some_and(|record| record.has_all_rows(&self.root))
    }

    /// Says why the record cannot be used, if it is there.
    pub(crate) fn damage(&self) -> Option<&str> {
        match &self.source {
            Source::DamagedRecord(problem) => Some(problem),
            Source::Record(_) | Source::ForeignParts(_) | Source::WorkingMaterial => None,
        }
    }

    pub(crate) fn exists(&self) -> bool {
        match self.record() {
            Some(record) => record
                .index
                .paths()
                .any(|file| file.starts_with(&self.part)),
            None => self.path().exists(),
        }
    }

    /// Lists all parts of the sweep, in the order of their paths.
    pub(crate) fn parts(&self) -> Vec<SweepFolder> {
        let mut subfolders: Vec<PathBuf> = match self.record() {
            Some(record) => record.index.parts().map(Path::to_owned).collect(),
            None => self.subfolders_on_disk(),
        };
        subfolders.sort();
        subfolders
            .iter()
            .map(|subfolder| self.part(subfolder))
            .collect()
    }

    /// Lists the parts that the planner has made.
    pub(crate) fn parts_of_answer(&self) -> Vec<SweepFolder> {
        let mut parts = self.parts();
        parts.retain(|part| part.part.starts_with(manifest::FOLDER));
        parts
    }

    fn subfolders_on_disk(&self) -> Vec<PathBuf> {
        let mut found = folder::check_folders(&self.root);
        found.push(self.root.join(CONFIRM_FOLDER));
        let mut pending = files_in(&self.root.join(manifest::FOLDER));
        while let Some(entry) = pending.pop() {
            if entry.is_dir() && !entry.is_symlink() && !entry.ends_with(RUNS_FOLDER) {
                pending.extend(files_in(&entry));
                found.push(entry);
            }
        }

        found.retain(|part| {
            [SPEC_FILE, CSV_FILE, RUNS_FOLDER, manifest::FILE]
                .iter()
                .any(|name| part.join(name).exists())
        });
        found
            .iter()
            .filter_map(|part| Some(part.strip_prefix(&self.root).ok()?.to_owned()))
            .collect()
    }

    /// Lists the names of the checks in this folder, oldest first.
    pub(crate) fn checks(&self) -> Vec<String> {
        let names = (1..).map(Check::folder_name);
        match self.record() {
            Some(_) => names.take_while(|name| self.part(name).exists()).collect(),
            None => names
                .take(folder::check_folders(&self.path()).len())
                .collect(),
        }
    }

    pub(crate) fn has_rows(&self) -> bool {
        match self.record() {
            Some(record) if !self.is_root() => record.entries_of(&self.part).next().is_some(),
            _ => folder::has_rows(&self.path()),
        }
    }

    /// Reads the last attempt of each run.
    pub(crate) fn rows(&self) -> anyhow::Result<Vec<RunRecord>> {
        match self.record() {
            Some(record) if !self.is_root() => {
                let last = record
                    .entries_of(&self.part)
                    .filter(|entry| entry.retried.is_none());
                Ok(last.map(|entry| entry.record.clone()).collect())
            }
            _ => folder::records_in(&self.path()),
        }
    }

    /// Reads the attempts that later ones have replaced.
    pub(crate) fn replaced(&self) -> anyhow::Result<Vec<Replaced>> {
        match self.record() {
            Some(record) if !self.is_root() || self.is_self_contained() => Ok(record
                .entries_of(&self.part)
                .filter_map(|entry| {
                    Some(Replaced {
                        record: entry.record.clone(),
                        reason: entry.retried?,
                    })
                })
                .collect()),
            _ => attempts::read(&self.path()),
        }
    }

    pub(crate) fn spec(&self) -> anyhow::Result<Option<SweepSpec>> {
        self.spec_in(SPEC_FILE)
    }

    /// Reads the last request from `extension.toml`.
    pub(crate) fn extension(&self) -> anyhow::Result<Option<SweepSpec>> {
        self.spec_in(EXTENSION_FILE)
    }

    fn spec_in(&self, name: &str) -> anyhow::Result<Option<SweepSpec>> {
        if self.record_with(name).is_none() {
            return folder::read_spec(&self.path().join(name));
        }
        // A stored spec is complete, so the default engine and seed are never used.
        self.description(name)?
            .map(|stored| stored.file.resolve(EngineKind::Embedded, 0))
            .transpose()
    }

    /// Returns all that `sweep.toml` stores, which is nothing if that file is missing.
    pub(super) fn whole_description(&self) -> anyhow::Result<Description> {
        let description = match self.record_with(SPEC_FILE) {
            Some(_) => self.description(SPEC_FILE).with_context(|| {
                format!(
                    "cannot read {:?} in {}",
                    self.part,
                    self.root.join(SPEC_FILE).display()
                )
            })?,
            None => folder::description_in(&self.path())?,
        };
        Ok(description.unwrap_or_default())
    }

    fn description(&self, name: &str) -> anyhow::Result<Option<Description>> {
        let table = self
            .record()
            .and_then(|record| record.index.table(&self.part.join(name), &record.spec));
        let text = table.as_ref().map(toml::to_string).transpose()?;
        Ok(text
            .map(|text| recent::parsed(&text, Description::from_toml))
            .transpose()?)
    }

    pub(crate) fn manifest(&self) -> anyhow::Result<Option<Manifest>> {
        self.toml(manifest::FILE)
    }

    pub(crate) fn attempts_table(&self) -> anyhow::Result<Option<AttemptsTable>> {
        Ok(self
            .toml(SPEC_FILE)?
            .and_then(|file: InSpecFile<AttemptsTable>| file.attempts))
    }

    /// Returns the record, unless the file `name` is read from the disk.
    fn record_with(&self, name: &str) -> Option<&Record> {
        if self.is_root() && name == SPEC_FILE {
            None
        } else {
            self.record()
        }
    }

    pub(super) fn toml<T: DeserializeOwned>(&self, name: &str) -> anyhow::Result<Option<T>> {
        let file = self.part.join(name);
        match self.record_with(name) {
            Some(record) => {
                let parsed = record
                    .index
                    .table(&file, &record.spec)
                    .map(document::parse)
                    .transpose();
                parsed.with_context(|| {
                    format!(
                        "cannot read {file:?} in {}",
                        self.root.join(SPEC_FILE).display()
                    )
                })
            }
            None if self.root.join(&file).exists() => folder::read_toml(&self.root.join(file)),
            None => Ok(None),
        }
    }

    /// Returns the patch for the values of `run`, unless the folder has none that is from this sweep.
    pub fn patch(&self, run: &RunSpec) -> Option<Vec<u8>> {
        let stored = patch_file(&self.root, run);
        let Some(record) = self.record() else {
            return fs::read(stored).ok();
        };

        // A clone has `best.patch`, but no working material.
        let mut files = files_in(&self.root);
        files.retain(|file| {
            file.extension()
                .is_some_and(|extension| extension == "patch")
        });
        files.push(stored.clone());
        files
            .iter()
            .filter_map(|file| fs::read(file).ok())
            .find(|patch| record.index.has_patch(&stored, patch))
    }
}
