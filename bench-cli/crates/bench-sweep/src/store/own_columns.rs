//! Keeps the columns that the user has added to `all-runs.csv` when that file is written again.

use std::collections::HashMap;
use std::fs;
use std::hash::Hash;
use std::path::Path;

use anyhow::Context as _;
use bench_data::record::RunRecord;
use bench_data::record::all_runs::{self, ALL_RUNS_FILE, AttemptRow};
use bench_evidence::errln;
use bench_evidence::listing::free_folder_beside;

use super::folder::replace_file;
use super::record::fingerprint;

/// Writes `entries`, each with the user's fields for its run. `rows` are those of `sweep.csv`.
pub(super) fn write_with_notes(
    root: &Path,
    entries: &mut [AttemptRow],
    rows: &[RunRecord],
) -> anyhow::Result<()> {
    match all_runs::read(root) {
        Ok(None) => {}
        // A file that is up to date keeps the order and the separators that a spreadsheet has given it.
        Ok(Some(stored)) if have_same_attempts(&stored, entries) => return Ok(()),
        Ok(Some(mut stored)) => {
            move_notes(&mut stored, entries);
            if stored
                .iter()
                .flat_map(|entry| &entry.notes)
                .any(|(_, field)| !field.is_empty())
            {
                back_up(root)?;
            }
        }
        Err(_) => back_up(root)?,
    }
    replace_file(&root.join(ALL_RUNS_FILE), &all_runs::to_csv(entries, rows))
}

/// Returns a key for an attempt. The key stays the same if a spreadsheet saves the file, or if the run is repeated.
fn key(entry: &AttemptRow) -> impl Ord + Hash + use<> {
    let run = &entry.record.run;
    (
        fingerprint(&entry.record),
        run.batch_timeout,
        run.repetition,
        entry.record.measured.attempts,
    )
}

fn have_same_attempts(stored: &[AttemptRow], entries: &[AttemptRow]) -> bool {
    let [before, after] = [stored, entries].map(|entries| {
        let mut attempts: Vec<_> = entries
            .iter()
            .map(|entry| {
                (
                    key(entry),
                    entry.retried.is_some(),
                    &entry.stored_in,
                    &entry.purpose,
                    entry.record.series(),
                )
            })
            .collect();
        attempts.sort();
        attempts
    });
    before == after
}

fn move_notes(stored: &mut [AttemptRow], entries: &mut [AttemptRow]) {
    let mut annotated: HashMap<_, &mut AttemptRow> = stored
        .iter_mut()
        .filter(|entry| !entry.notes.is_empty())
        .map(|entry| ((key(entry), entry.record.run.configuration()), entry))
        .collect();
    for entry in entries {
        if let Some(same) = annotated.remove(&(key(entry), entry.record.run.configuration())) {
            entry.notes = std::mem::take(&mut same.notes);
        }
    }
}

/// Copies the file if it has columns of the user's, and says where to.
pub(super) fn back_up(root: &Path) -> anyhow::Result<()> {
    if !all_runs::has_notes(root) {
        return Ok(());
    }

    let file = root.join(ALL_RUNS_FILE);
    let mut copy = file.with_extension("csv.bak");
    if copy.exists() {
        if fs::read(&copy)? == fs::read(&file)? {
            return Ok(());
        }
        copy = free_folder_beside(&copy);
    }
    super::copy::copy_file(&file, &copy)
        .with_context(|| format!("cannot write {}", copy.display()))?;
    errln!(
        "warning: rows of {} are replaced; {} keeps the columns that you have added",
        file.display(),
        copy.display()
    );
    Ok(())
}
