//! Prepares a sweep's folder before a command adds runs, and saves the runs to `all-runs.csv` afterwards.
//!
//! The *record* of a sweep is `sweep.toml`, `sweep.csv` and `all-runs.csv`. Runs beyond the grid are made in
//! subfolders, the *parts*. The parts are the *working material*, and can be restored from the record.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_analysis::runs::NodeVariant;
use bench_data::record::all_runs::{self, ALL_RUNS_FILE};
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::{self, SideTables};
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{LATENCIES_FILE, RunRecord};
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::errln;
use bench_evidence::listing::free_folder_beside;

use super::document::Table;
use super::folder::{self, CONFIRM_FOLDER, CSV_FILE, IGNORE_FILE, files_in, replace_file};
use super::index::DESCRIPTIONS;
use super::integrity::{Flaw, has_files_of_other_sweep};
use super::record::{self, Record, fingerprint};
use super::removal::try_remove_file;
use super::sweep_folder::parts_on_disk;
use super::{
    Index, LEFTOVERS_FOLDER, SESSION_FILE, Snapshot, SweepFolder, is_hidden_from_git, manifest,
    renew_ignore_file, replaced,
};

/// The period in which a command adds runs to a sweep. During a session, the parts can hold runs that the record does
/// not have yet. A session that is not saved, for example because the command was killed, stays open until a later
/// session is saved, so that no finished run is lost.
#[derive(Debug)]
#[must_use]
pub struct Session {
    root: PathBuf,
}

impl Session {
    /// Begins a session, and restores the parts of the `stored` sweep so that they match its record. The caller must hold
    /// the folder's lock.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn begin(stored: Snapshot) -> anyhow::Result<(Session, Snapshot)> {
        let (root, folder) = (stored.path().to_owned(), stored.folder());
        restore_side_tables(&folder)?;
        if let Some(record) = folder.record() {
            renew_ignore_file(&root);
            restore_parts(&stored, record)
                .with_context(|| format!("cannot prepare {}", root.display()))?;
            replace_file(&root.join(SESSION_FILE), &token(&stored, &record.index))?;
        }
        Ok((Session { root }, stored.with_other_files_changed()))
    }

    /// Keeps a copy of `all-runs.csv` if the user has added columns, before its runs are replaced.
    pub(crate) fn back_up_own_columns(&self) -> anyhow::Result<()> {
        super::own_columns::back_up(&self.root)
    }

    /// Writes the record of the `stored` sweep, unless the folder is damaged or holds no sweep.
    ///
    /// # Errors
    /// If a file cannot be written. The session then stays open.
    pub fn save(self, stored: Snapshot) -> anyhow::Result<Snapshot> {
        let root = &self.root;
        let is_users_file = stored.file().index().is_none() && all_runs::is_foreign(root);
        if !stored.file().exists() || is_users_file || Flaw::find_replaced(&stored).is_some() {
            return Ok(stored);
        }

        let sweep = stored.working_material().runs()?;
        let missing_data = &sweep.missing_data();
        if !missing_data.unreadable.is_empty()
            || !missing_data.deleted_files.is_empty()
            || missing_data.may_lack_answer
        {
            return Ok(stored);
        }
        if stored.folder().damage().is_some() {
            self.back_up_own_columns()?;
            Leftovers::new(root).take(&root.join(ALL_RUNS_FILE))?;
        }

        let stored = record::write(stored, &sweep)?;
        // A new sweep has no session file.
        try_remove_file(&root.join(SESSION_FILE));
        Ok(stored)
    }
}

fn token(stored: &Snapshot, index: &Index) -> String {
    format!(
        "{} {}\n",
        index.checksum,
        stored.digest_in_spec().unwrap_or_default()
    )
}

/// Returns whether a session began from the record with this `index` and was never saved, and all parts that the
/// index lists still exist on disk.
pub(super) fn is_open(sweep: &Snapshot, index: &Index) -> bool {
    let root = sweep.path();
    fs::read_to_string(root.join(SESSION_FILE)).is_ok_and(|stored| stored == token(sweep, index))
        && index
            .parts()
            .all(|part| root.join(part).join(CSV_FILE).exists())
}

/// Moves the files of another sweep to the leftovers folder, and keeps the record. Such files remain if git has
/// checked out this record into a folder in which another sweep was run.
pub(super) fn set_aside_other_sweep(stored: Snapshot) -> anyhow::Result<Snapshot> {
    if !stored.folder().is_self_contained() || !has_files_of_other_sweep(&stored) {
        return Ok(stored);
    }

    let leftovers = Leftovers::new(stored.path());
    if stored.origin().is_err() {
        errln!(
            "warning: {} is damaged, so the sweep resumes from {SPEC_FILE}, {CSV_FILE} and {ALL_RUNS_FILE} alone; its \
             other files move to {}",
            stored.path().join(folder::ORIGIN_FILE).display(),
            leftovers.folder.display()
        );
    }
    for file in files_in(stored.path()) {
        let stays = [SPEC_FILE, CSV_FILE, ALL_RUNS_FILE, IGNORE_FILE]
            .iter()
            .any(|name| file.ends_with(name));
        if folder::is_named_like_ours(&file) && !stays {
            leftovers.take(&file)?;
        }
    }
    Ok(stored.with_other_files_changed())
}

/// Moves the parts and the run directories to the leftovers folder if git has removed the sweep's record, for example
/// on a change of branch, and has left only the files that it ignores.
pub(super) fn set_aside_orphans(root: &Path) -> anyhow::Result<()> {
    let has_sweep = [SPEC_FILE, CSV_FILE, folder::ORIGIN_FILE]
        .iter()
        .any(|name| root.join(name).exists());
    if has_sweep || !is_hidden_from_git(root) {
        return Ok(());
    }

    let leftovers = Leftovers::new(root);
    leftovers.take_answer()?;
    for part in parts_on_disk(root).iter().rev() {
        leftovers.take_part(&root.join(part))?;
    }
    leftovers.take(&root.join(folder::RUNS_FOLDER))
}

/// Recreates the side tables, such as `attempts.csv` and `latencies.csv`, from the record. They are missing if only
/// the record was copied or committed.
fn restore_side_tables(folder: &SweepFolder<'_>) -> anyhow::Result<()> {
    let root = folder.root();
    if folder.has_record() {
        replaced::store(root, folder.replaced()?)?;
    }
    if root.join(ALL_RUNS_FILE).exists()
        && let Ok(rows) = folder.rows()
        && !rows.is_empty()
        && (!root.join(LATENCIES_FILE).exists() || side_tables_lack_runs(root, &rows))
    {
        let parameters = ParameterColumns::of(rows.iter().map(|row| &row.run));
        SideTables::open(root, parameters, false)?.rewrite(&rows)?;
    }
    Ok(())
}

/// Returns whether a run in `rows` has latencies that the side tables lack. Returns `false` if the tables are
/// damaged, since the sweep then repairs them and prints a warning.
fn side_tables_lack_runs(root: &Path, rows: &[RunRecord]) -> bool {
    let (stored, unread) = details::read_for(root, rows);
    let mut with_latencies = rows
        .iter()
        .filter(|row| row.stable_distribution().is_some());
    unread == 0 && with_latencies.any(|row| !stored.contains_key(&row.run.identity()))
}

fn restore_parts(stored: &Snapshot, record: &Record) -> anyhow::Result<()> {
    let (root, folder, working) = (stored.path(), stored.folder(), stored.working_material());
    let leftovers = Leftovers::new(root);
    if !folder.part(manifest::FOLDER).exists() {
        leftovers.take_answer()?;
    }
    // Handle the most deeply nested parts first, so that their parent folders are empty and can be removed.
    for part in working.parts().iter().rev() {
        let recorded = folder.part(&part.part);
        // `confirm` may have measured another build, which is no part of the record.
        let is_apart = part.part == Path::new(CONFIRM_FOLDER) && !recorded.exists();
        if !is_apart && !is_copy(part, &recorded) {
            leftovers.take_part(&part.path())?;
        }
    }
    for patch in files_in(&root.join(NodeVariant::PATCHES_FOLDER)) {
        if fs::read(&patch).is_ok_and(|text| !record.index.has_patch(&patch, &text)) {
            leftovers.take(&patch)?;
        }
    }
    if folder.manifest()?.is_none() {
        leftovers.take(&root.join(manifest::FILE))?;
    }

    for path in record.index.paths() {
        let file = root.join(path);
        let table = record.index.table(path, &record.spec).unwrap_or_default();
        if folder::read_toml(&file).ok().flatten().as_ref() != Some(&table) {
            fs::create_dir_all(file.with_file_name(""))?;
            replace_file(&file, &toml::to_string(&table)?)?;
        }
    }
    folder
        .parts()
        .iter()
        .filter(|part| !part.path().join(CSV_FILE).exists())
        .try_for_each(write_tables)
}

/// Returns whether the `working` part on disk has the same TOML files and the same runs as the `recorded` part.
fn is_copy(working: &SweepFolder<'_>, recorded: &SweepFolder<'_>) -> bool {
    let [on_disk, in_record] = [working, recorded].map(|part| {
        let descriptions = DESCRIPTIONS.map(|name| part.toml::<Table>(name).ok());
        let rows: Vec<_> = part
            .rows()
            .ok()?
            .into_iter()
            .map(|row| (fingerprint(&row), row.measured.load, row.measured.details))
            .collect();
        Some((descriptions, rows, part.replaced().ok()?.len()))
    });
    recorded.exists()
        && on_disk == in_record
        && (working.on_disk()).is_ok_and(|part| !has_files_of_other_sweep(&part))
}

fn write_tables(part: &SweepFolder<'_>) -> anyhow::Result<()> {
    let directory = part.path();
    let rows = part.rows()?;
    if rows.is_empty() {
        return replace_file(&directory.join(CSV_FILE), "");
    }

    let parameters = ParameterColumns::of(rows.iter().map(|row| &row.run));
    replaced::store(&directory, part.replaced()?)?;
    SideTables::open(&directory, parameters.clone(), false)?.rewrite(&rows)?;
    let (mut csv, _) = CsvFile::open(&directory.join(CSV_FILE), parameters, false, false)?;
    csv.rewrite(&rows)
}

/// A new folder for files that do not belong to the record. It is created with its first file.
struct Leftovers<'a> {
    root: &'a Path,
    folder: PathBuf,
}

impl Leftovers<'_> {
    fn new(root: &Path) -> Leftovers<'_> {
        Leftovers {
            root,
            folder: free_folder_beside(&root.join(LEFTOVERS_FOLDER).join("sweep")),
        }
    }

    /// Moves the whole folder `answer` to the leftovers folder, if a sweep created it.
    fn take_answer(&self) -> anyhow::Result<()> {
        if manifest::is_claimed(self.root) {
            self.take(&self.root.join(manifest::FOLDER))?;
        }
        Ok(())
    }

    /// Moves the files that a sweep wrote in the folder `part` to the leftovers folder. Nested parts are not moved.
    fn take_part(&self, part: &Path) -> anyhow::Result<()> {
        let mut files = files_in(part);
        files.retain(|file| folder::is_named_like_ours(file));
        files.extend([
            part.join(manifest::FILE),
            part.join(NodeVariant::PATCHES_FOLDER),
        ]);
        files.iter().try_for_each(|file| self.take(file))?;

        // Remove the folders that are now empty. Removal fails harmlessly if a folder still holds another part or
        // files of the user.
        let _ = fs::remove_dir(part.join(manifest::FOLDER));
        let _ = part
            .ancestors()
            .take_while(|folder| *folder != self.root)
            .try_for_each(fs::remove_dir);
        Ok(())
    }

    fn take(&self, file: &Path) -> anyhow::Result<()> {
        if !file.exists() {
            return Ok(());
        }
        let target = self.folder.join(file.strip_prefix(self.root)?);
        fs::create_dir_all(target.with_file_name(""))
            .and_then(|()| fs::write(self.folder.with_file_name(IGNORE_FILE), "*\n"))
            .and_then(|()| fs::rename(file, &target))
            .with_context(|| format!("cannot move {} to {}", file.display(), target.display()))
    }
}
