//! Reads the parts of a sweep, from its record or else from its working material.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use bench_analysis::runs::{Check, patch_file};
use bench_data::record::RunRecord;
use bench_data::record::attempts::{self, Replaced};
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::{RunSpec, SweepSpec};
use serde::de::DeserializeOwned;

use super::folder::{self, CONFIRM_FOLDER, CSV_FILE, RUNS_FOLDER, files_in};
use super::integrity::has_foreign_parts;
use super::manifest::{self, Manifest};
use super::record::Record;
use super::sweep_file::SweepFile;
use super::{Snapshot, document, session, upgrade};

/// The folder of a sweep, or one of its parts. An absent file reads as empty, and a damaged one is an error.
#[derive(Clone, Debug)]
pub struct SweepFolder<'s> {
    sweep: &'s Snapshot,
    /// Relative to the folder of `sweep`.
    pub(super) part: PathBuf,
    source: &'s Source,
}

/// Where the parts are read.
#[derive(Debug)]
pub(super) enum Source {
    Record(Record),
    /// There is no record, and the parts on the disk are from other code. They read as those of this empty record.
    ForeignParts(Record),
    WorkingMaterial,
    /// As [`Source::WorkingMaterial`], because the record has this damage.
    DamagedRecord(String),
}

impl Source {
    pub(super) fn read(sweep: &Snapshot) -> Source {
        match sweep.file().index() {
            Some(index) if !session::is_open(sweep, index) => match Record::read(sweep, index) {
                Ok(Some(record)) => Source::Record(record),
                Ok(None) if has_foreign_parts(sweep) => Source::ForeignParts(Record::default()),
                Ok(None) => Source::WorkingMaterial,
                Err(error) => Source::DamagedRecord(format!("{error:#}")),
            },
            _ => Source::WorkingMaterial,
        }
    }
}

impl<'s> SweepFolder<'s> {
    pub(super) fn new(sweep: &'s Snapshot, source: &'s Source) -> SweepFolder<'s> {
        SweepFolder {
            sweep,
            part: PathBuf::new(),
            source,
        }
    }

    pub(crate) fn part(&self, subfolder: impl AsRef<Path>) -> SweepFolder<'s> {
        SweepFolder {
            part: self.part.join(subfolder).components().collect(),
            ..self.clone()
        }
    }

    pub(crate) fn path(&self) -> PathBuf {
        if self.is_root() {
            self.root().to_owned()
        } else {
            self.root().join(&self.part)
        }
    }

    /// Returns the folder of the whole sweep.
    pub(crate) fn root(&self) -> &'s Path {
        self.sweep.path()
    }

    pub(crate) fn canonical_path(&self) -> std::io::Result<PathBuf> {
        Ok(self
            .root()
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

    pub(super) fn record(&self) -> Option<&'s Record> {
        match self.source {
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
            .is_some_and(|record| record.has_all_rows(self.sweep))
    }

    /// Says why the record cannot be used, if it is there.
    pub(crate) fn damage(&self) -> Option<&'s str> {
        match self.source {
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
    pub(crate) fn parts(&self) -> Vec<SweepFolder<'s>> {
        let mut subfolders: Vec<PathBuf> = match self.record() {
            Some(record) => record.index.parts().map(Path::to_owned).collect(),
            None => parts_on_disk(self.root()),
        };
        subfolders.sort();
        subfolders
            .iter()
            .map(|subfolder| self.part(subfolder))
            .collect()
    }

    /// Lists the parts that the planner has made.
    pub(crate) fn parts_of_answer(&self) -> Vec<SweepFolder<'s>> {
        let mut parts = self.parts();
        parts.retain(|part| part.part.starts_with(manifest::FOLDER));
        parts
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
            _ => Ok(self.on_disk()?.rows()?.to_vec()),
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
            _ => {
                let mut replaced = attempts::read(&self.path())?;
                if !replaced.is_empty() {
                    let records = replaced.iter_mut().map(|attempt| &mut attempt.record);
                    upgrade::rows(self.file()?.format(), records);
                }
                Ok(replaced)
            }
        }
    }

    /// Returns the files of this part that are on the disk.
    pub(crate) fn on_disk(&self) -> anyhow::Result<Arc<Snapshot>> {
        if self.is_root() {
            return Ok(self.sweep.share());
        }
        self.sweep.read_part(&self.path()).map(Arc::new)
    }

    pub(crate) fn spec(&self) -> anyhow::Result<Option<SweepSpec>> {
        Ok(self.file()?.spec()?.cloned())
    }

    /// Returns the `sweep.toml` of this part.
    pub(super) fn file(&self) -> anyhow::Result<Arc<SweepFile>> {
        if self.is_root() || self.reads_working_material() {
            return Ok(Arc::clone(self.on_disk()?.file()));
        }
        self.file_named(SPEC_FILE).map(Arc::new)
    }

    pub(super) fn file_named(&self, name: &str) -> anyhow::Result<SweepFile> {
        let path = self.path().join(name);
        let Some(record) = self.record() else {
            return SweepFile::read(&path);
        };
        match record.index.table(&self.part.join(name), &record.spec) {
            Some(table) => SweepFile::new(&path, toml::to_string(&table)?),
            None => Ok(SweepFile::default()),
        }
    }

    pub(crate) fn manifest(&self) -> anyhow::Result<Option<Manifest>> {
        self.toml(manifest::FILE)
    }

    /// Reads a file of this part. The `sweep.toml` of the whole sweep is in its [`Snapshot`].
    pub(super) fn toml<T: DeserializeOwned>(&self, name: &str) -> anyhow::Result<Option<T>> {
        let file = self.part.join(name);
        match self.record() {
            Some(record) => {
                let parsed = record
                    .index
                    .table(&file, &record.spec)
                    .map(document::parse)
                    .transpose();
                parsed.with_context(|| {
                    format!(
                        "cannot read {file:?} in {}",
                        self.root().join(SPEC_FILE).display()
                    )
                })
            }
            None if self.root().join(&file).exists() => folder::read_toml(&self.root().join(file)),
            None => Ok(None),
        }
    }

    /// Returns the patch for the values of `run`, unless the folder has none that is from this sweep.
    pub fn patch(&self, run: &RunSpec) -> Option<Vec<u8>> {
        let stored = patch_file(self.root(), run);
        let Some(record) = self.record() else {
            return folder::read_optional(&stored);
        };

        // A clone has `best.patch`, but no working material.
        let mut files = files_in(self.root());
        files.retain(|file| {
            file.extension()
                .is_some_and(|extension| extension == "patch")
        });
        files.push(stored.clone());
        files
            .iter()
            .filter_map(|file| folder::read_optional(file))
            .find(|patch| record.index.has_patch(&stored, patch))
    }
}

/// Lists the subfolders of `root` that hold working material.
pub(super) fn parts_on_disk(root: &Path) -> Vec<PathBuf> {
    let mut found = folder::check_folders(root);
    found.push(root.join(CONFIRM_FOLDER));
    let mut pending = files_in(&root.join(manifest::FOLDER));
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
    found.sort();
    found
        .iter()
        .filter_map(|part| Some(part.strip_prefix(root).ok()?.to_owned()))
        .collect()
}
