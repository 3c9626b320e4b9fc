//! What a command knows of a sweep's folder.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

use bench_data::record::{RunRecord, all_runs};
use bench_data::spec::SweepSpec;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::{Build, Description};
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::options::engine::EngineKind;

use super::attempts_table::AttemptsTable;
use super::folder::{self, write_atomically};
use super::node_files::{self, StoredList};
use super::origin::Origin;
use super::stored_sweep::read_rows;
use super::sweep_file::{SweepFile, get_or_read};
use super::sweep_folder::Source;
use super::versions::{Lock, Relocation};
use super::{SweepFolder, session};

/// The files of a sweep's folder. `sweep.toml` is read at once, and each table when it is first needed.
///
/// A command reads one snapshot, and passes it along. Whatever writes the folder consumes it and returns a new one. So it
/// cannot be cloned, and those who only read [share](Snapshot::share) it.
#[derive(Debug)]
pub struct Snapshot {
    path: PathBuf,
    file: Arc<SweepFile>,
    others: Arc<OtherFiles>,
}

#[derive(Debug, Default)]
struct OtherFiles {
    origin: OnceLock<Option<Origin>>,
    rows: OnceLock<Vec<RunRecord>>,
    source: OnceLock<Source>,
    node_files: OnceLock<Option<StoredList>>,
    enclosing: OnceLock<Option<Arc<Snapshot>>>,
    /// The `sweep.toml` of each subfolder that has been read.
    files_of_parts: Mutex<BTreeMap<PathBuf, Arc<SweepFile>>>,
}

impl Snapshot {
    /// Reads the folder at `path`, which need not exist.
    ///
    /// # Errors
    /// If it has the format of a later release. Any damage is an error only for whoever needs the damaged part.
    pub fn read(path: &Path) -> anyhow::Result<Snapshot> {
        let file = SweepFile::read(&path.join(SPEC_FILE))?;
        Ok(Snapshot::new(path, file))
    }

    /// Stands for the folder of a table that belongs to no sweep.
    pub fn without_sweep(path: &Path) -> Snapshot {
        Snapshot::new(path, SweepFile::default())
    }

    fn new(path: &Path, file: impl Into<Arc<SweepFile>>) -> Snapshot {
        let is_empty = path == Path::new("");
        Snapshot {
            path: if is_empty { ".".into() } else { path.into() },
            file: file.into(),
            others: Arc::default(),
        }
    }

    /// Locks the folder at `path` for a command that measures, tidies up after a killed command and after git, and reads it.
    ///
    /// # Errors
    /// If another command has the lock, or a file cannot be moved.
    pub fn lock(path: &Path) -> anyhow::Result<(Lock, Snapshot)> {
        // The folder of a later release must stay untouched.
        Snapshot::read(path)?;

        let lock = Lock::take(path)?;
        all_runs::ensure_notes_are_text(path)?;
        Relocation::complete(path)?;
        folder::remove_temporary_files(path);
        session::set_aside_orphans(path)?;
        let stored = session::set_aside_other_sweep(Snapshot::read(path)?)?;
        Ok((lock, stored))
    }

    /// Reads the folder after runs, or a move of files, have changed it.
    ///
    /// # Errors
    /// As [`Snapshot::read`].
    pub fn read_again(self) -> anyhow::Result<Snapshot> {
        Snapshot::read(&self.path)
    }

    /// Like [`Snapshot::read_again`], for a writer that has left `sweep.toml` alone.
    pub(crate) fn with_other_files_changed(self) -> Snapshot {
        Snapshot {
            others: Arc::default(),
            ..self
        }
    }

    /// Replaces `sweep.toml`, unless it has this `text` already.
    pub(super) fn write_sweep_file(self, text: String) -> anyhow::Result<Snapshot> {
        if self.file.exists() && self.file.text().is_ok_and(|stored| stored == text) {
            return Ok(self.with_other_files_changed());
        }
        let file = self.path.join(SPEC_FILE);
        write_atomically(&file, &text)?;
        Ok(Snapshot::new(&self.path, SweepFile::new(&file, text)?))
    }

    /// Returns a handle through which the folder can be read, but not written.
    pub fn share(&self) -> Arc<Snapshot> {
        self.share_as(&self.path)
    }

    /// Like [`Snapshot::share`], under another `path` to the same folder.
    pub(super) fn share_as(&self, path: &Path) -> Arc<Snapshot> {
        Arc::new(Snapshot {
            path: path.to_owned(),
            file: Arc::clone(&self.file),
            others: Arc::clone(&self.others),
        })
    }

    /// Reads the subfolder of this sweep at `path`, which is a small sweep itself.
    pub(crate) fn read_part(&self, path: &Path) -> anyhow::Result<Snapshot> {
        let part = Snapshot::new(path, self.file_of_part(path)?);
        if node_files::enclosing_sweep(path) == Some(&self.path) {
            part.others.enclosing.get_or_init(|| Some(self.share()));
        }
        Ok(part)
    }

    fn file_of_part(&self, path: &Path) -> anyhow::Result<Arc<SweepFile>> {
        let mut files = (self.others.files_of_parts.lock()).unwrap_or_else(PoisonError::into_inner);
        let file = match files.entry(path.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => place.insert(SweepFile::read(&path.join(SPEC_FILE))?.into()),
        };
        Ok(Arc::clone(file))
    }

    /// Returns the sweep of which this is a subfolder, such as `answer/probes` or `check-1`.
    pub(crate) fn enclosing(&self) -> Option<&Snapshot> {
        let enclosing = self.others.enclosing.get_or_init(|| {
            let sweep = Snapshot::read(node_files::enclosing_sweep(&self.path)?);
            sweep.ok().map(Arc::new)
        });
        enclosing.as_deref()
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn file(&self) -> &Arc<SweepFile> {
        &self.file
    }

    /// Returns the number of the format. A folder without one is [converted](super::upgrade) as it is read.
    pub(crate) fn format(&self) -> Option<u32> {
        self.file.format()
    }

    /// Returns `None` if there is no `sweep.toml`.
    ///
    /// # Errors
    /// If that file is damaged.
    pub fn spec(&self) -> anyhow::Result<Option<&SweepSpec>> {
        self.file.spec()
    }

    /// Like [`Snapshot::spec`], for those who leave it to others to report a damaged file.
    pub fn intact_spec(&self) -> Option<&SweepSpec> {
        self.spec().ok()?
    }

    /// Like [`Snapshot::spec`], with all else that says how to make the runs.
    pub(crate) fn description(&self) -> anyhow::Result<Option<&Description>> {
        self.file.description()
    }

    /// Like [`Snapshot::description`], but empty if `sweep.toml` is missing or damaged.
    pub fn intact_description(&self) -> &Description {
        static EMPTY: LazyLock<Description> = LazyLock::new(Description::default);
        self.description().ok().flatten().unwrap_or(&EMPTY)
    }

    /// Returns how the node was built, as far as that is stored.
    pub fn build(&self) -> &Build {
        &self.intact_description().build
    }

    pub(crate) fn dates(&self) -> Option<ClockDates> {
        self.intact_description().file.dates
    }

    pub(crate) fn attempts_table(&self) -> anyhow::Result<Option<&AttemptsTable>> {
        self.file.attempts_table()
    }

    /// Returns the [`Origin::node_digest`] that `sweep.toml` repeats.
    pub(crate) fn digest_in_spec(&self) -> Option<&str> {
        self.file.node_digest()
    }

    /// Returns the content of `origin.toml`.
    pub(crate) fn origin(&self) -> anyhow::Result<Option<&Origin>> {
        Ok(get_or_read(&self.others.origin, || Origin::read(&self.path))?.as_ref())
    }

    /// Like [`Snapshot::origin`], but falls back on `sweep.toml`, which users commit without `origin.toml`.
    pub(crate) fn claimed_origin(&self) -> anyhow::Result<Option<Origin>> {
        let from_spec = self.digest_in_spec().map(|digest| Origin {
            key: Some(digest.to_owned()),
            is_whole: true,
            ..Origin::default()
        });
        Ok(self.origin()?.cloned().or(from_spec))
    }

    /// Returns the [`Origin::node_digest`] that the folder claims.
    pub(crate) fn node_digest(&self) -> anyhow::Result<Option<String>> {
        Ok(self
            .claimed_origin()?
            .and_then(|origin| origin.node_digest()))
    }

    /// Returns the list of the node's files, unless the folder has none, or one of another node than it claims.
    pub(crate) fn node_files(&self) -> Option<&StoredList> {
        let list = (self.others.node_files).get_or_init(|| node_files::read(self));
        list.as_ref()
    }

    /// Returns the rows of `sweep.csv`. A sweep that was stopped before its first run ended has none.
    ///
    /// # Errors
    /// If that file or `sweep.toml` is damaged.
    pub fn rows(&self) -> anyhow::Result<&[RunRecord]> {
        let rows = get_or_read(&self.others.rows, || {
            if !self.has_rows() {
                return Ok(Vec::new());
            }
            let mut rows = read_rows(self)?.records;
            folder::add_details(&mut rows, self);
            Ok(rows)
        });
        Ok(rows.inspect_err(|error| log::debug!("{error:#}"))?)
    }

    pub fn has_rows(&self) -> bool {
        folder::has_rows(&self.path)
    }

    /// Returns whether anything has been measured. The runs for the answer may precede the first row.
    pub(crate) fn has_runs(&self) -> bool {
        self.has_rows() || self.has_runs_of_answer()
    }

    pub(crate) fn has_runs_of_answer(&self) -> bool {
        let parts = self.folder().parts_of_answer();
        parts.iter().any(SweepFolder::has_rows)
    }

    /// Returns the engine of the rows, if there are any.
    pub fn engine(&self) -> Option<EngineKind> {
        Some(self.rows().ok()?.first()?.run.engine)
    }

    /// Returns the sweep with its parts, which are read from its record if that is up to date.
    pub fn folder(&self) -> SweepFolder<'_> {
        let source = self.others.source.get_or_init(|| Source::read(self));
        SweepFolder::new(self, source)
    }

    /// Like [`Snapshot::folder`], but reads the parts on the disk, whatever the record says.
    pub(crate) fn working_material(&self) -> SweepFolder<'_> {
        SweepFolder::new(self, &Source::WorkingMaterial)
    }
}
