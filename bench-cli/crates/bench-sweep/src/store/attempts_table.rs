//! The table `[attempts]` of `sweep.toml`, which keeps a failure known when the other files of a folder are gone.
//!
//! Some users commit only `sweep.toml` and `sweep.csv`, and the second has only the last attempts of the grid. So this table
//! repeats every other failure. It also brings the failures of one folder into another that takes its rows.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_analysis::Proof;
use bench_analysis::SweepRuns;
use bench_analysis::grid_plan::GridPlan;
use bench_analysis::plan::SkipReason;
use bench_analysis::proof::Blame;
use bench_analysis::runs::is_tried_with_partitions;
use bench_analysis::runs::{
    Attempt, IgnoredFinding, NodeVariant, Purpose, Searcher, StoredAttempt,
};
use bench_data::record::attempts::{self, ATTEMPTS_FILE, RetryReason};
use bench_data::spec::file::SPEC_FILE;
use bench_runner::text;
use serde::{Deserialize, Serialize};

use super::folder::{CSV_FILE, read_toml, relocate_log, replace_file};
use super::stored_plan::StoredPlan;
use super::{Index, SweepFolder, manifest};
use crate::store::{add_unless_known, read_runs_so_far};

const TABLE: &str = "attempts";
const HEADING: &str = "# What sweep.csv does not show. Gates need it, and --spec ignores it.\n";

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AttemptsTable {
    pub(crate) unfinished: Option<Searcher>,
    #[serde(rename = "abridged")]
    pub(crate) skip_reason: Option<SkipReason>,
    pub(crate) ignored: Option<IgnoredFinding>,
    /// See [`SweepRuns::batches`] and [`SweepRuns::timer`].
    pub(crate) batches: Option<bool>,
    pub(crate) timer: Option<String>,
    /// See [`SweepRuns::former_timeouts_ms`].
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) former_timeouts_ms: BTreeSet<u64>,
    /// The last typed list of timeouts, if all of them were new.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) added_timeouts: Vec<String>,
    /// The number of attempts that rows of `sweep.csv` have replaced. Those that failed are in `failed`.
    pub(crate) replaced: usize,
    /// The other files that have attempts, or say what they mean.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) files: Vec<PathBuf>,
    /// One attempt for each configuration and way of failing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    failed: Vec<Entry>,
    /// The runs that tell whether a failure was the fault of the node or of the tried value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    controls: Vec<Entry>,
    /// The correct runs of `confirm` that have missed a limit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missed: Vec<Entry>,
    pub(crate) plan: Option<StoredPlan>,
    pub(crate) record: Option<Index>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Entry {
    purpose: Purpose,
    #[serde(flatten)]
    variant: NodeVariant,
    retry_reason: Option<String>,
    /// The fields of its row, by the names of their columns.
    row: BTreeMap<String, String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct InSpecFile<T> {
    pub(crate) attempts: Option<T>,
}

impl Entry {
    fn new(attempt: Attempt<'_>) -> Entry {
        Entry {
            purpose: attempt.purpose,
            variant: attempt.variant,
            retry_reason: attempt.retried.map(|reason| reason.to_string()),
            row: attempts::to_fields(attempt.record),
        }
    }

    fn attempt(&self) -> anyhow::Result<StoredAttempt> {
        let retried = self
            .retry_reason
            .as_deref()
            .map(str::parse::<RetryReason>)
            .transpose();
        Ok(StoredAttempt {
            record: attempts::from_fields(&self.row)?,
            purpose: self.purpose,
            variant: self.variant,
            retried: retried.map_err(anyhow::Error::msg)?,
            length: None,
        })
    }
}

impl AttemptsTable {
    /// Reads the table of the sweep in `folder`. Returns `None` if its `sweep.toml` has no `[attempts]`.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<AttemptsTable>> {
        Ok(read_toml(&folder.join(SPEC_FILE))?
            .and_then(|file: InSpecFile<AttemptsTable>| file.attempts))
    }

    /// Returns `table` with `plan` in place of its own. `None` stands for the whole grid.
    pub(crate) fn with_plan(
        table: Option<AttemptsTable>,
        plan: Option<&GridPlan>,
    ) -> anyhow::Result<Option<AttemptsTable>> {
        let plan = plan.map(StoredPlan::new).transpose()?.flatten();
        let is_needed = table.is_some() || plan.is_some();
        Ok(is_needed.then(|| AttemptsTable {
            plan,
            ..table.unwrap_or_default()
        }))
    }

    pub(crate) fn attempts(&self) -> anyhow::Result<Vec<StoredAttempt>> {
        let failed: anyhow::Result<_> = self
            .failed
            .iter()
            .chain(&self.controls)
            .chain(&self.missed)
            .map(Entry::attempt)
            .collect();
        failed.with_context(|| format!("cannot read [[attempts.failed]] of {SPEC_FILE}"))
    }

    /// Formats the table, to be appended to the rest of `sweep.toml`.
    pub(crate) fn to_toml(&self) -> anyhow::Result<String> {
        Ok(format!(
            "\n{HEADING}{}",
            toml::to_string(&InSpecFile {
                attempts: Some(self)
            })?
        ))
    }

    /// Describes `runs`, which are in `folder`.
    fn new(folder: &Path, runs: &SweepRuns) -> anyhow::Result<AttemptsTable> {
        let failures = Proof::new(runs).failures();
        let rows = failures
            .iter()
            .filter(|failure| failure.attempt.is_row() && failure.blame != Blame::Machine);
        let failed_in_grid: HashSet<_> = rows
            .map(|failure| failure.attempt.record.run.configuration())
            .collect();
        let mut seen = HashSet::new();
        let mut failed = Vec::new();
        for failure in failures
            .iter()
            .filter(|failure| failure.blame != Blame::Machine)
        {
            let Attempt {
                record,
                purpose,
                retried,
                ..
            } = failure.attempt;
            let configuration = record.run.configuration();
            if !failed_in_grid.contains(&configuration)
                && seen.insert((configuration, purpose, retried.is_some()))
            {
                failed.push(Entry::new(failure.attempt));
            }
        }

        let stored = AttemptsTable::read(folder)?.unwrap_or_default();
        Ok(AttemptsTable {
            added_timeouts: stored.added_timeouts,
            unfinished: runs.missing_data().unfinished_search,
            skip_reason: runs.missing_data().skip_reason,
            ignored: runs.notes().ignored.clone(),
            batches: runs.notes().batches,
            timer: runs.notes().timer.clone(),
            former_timeouts_ms: runs.notes().former_timeouts_ms.clone(),
            replaced: attempts::replaced_count(runs.grid())
                .saturating_sub(runs.missing_data().unknown_attempts),
            files: list_files(folder),
            plan: stored.plan,
            record: stored.record,
            failed,
            missed: runs
                .attempts()
                .into_iter()
                .filter(|attempt| runs.is_refuted_by(*attempt))
                .map(Entry::new)
                .collect(),
            controls: runs
                .control_evidence()
                .into_iter()
                .map(Entry::new)
                .collect(),
        })
    }
}

/// Reads the finding that the node of the sweep in `folder` ignores a parameter. Other readers report a damaged table.
pub(crate) fn ignored_in(folder: &Path) -> Option<IgnoredFinding> {
    AttemptsTable::read(folder).ok()??.ignored
}

/// Brings the table of the sweep in `folder` up to date with `runs`.
pub(crate) fn write(folder: &Path, runs: &SweepRuns) -> anyhow::Result<()> {
    let Some(spec) = runs.spec() else {
        return Ok(());
    };
    let attempts_table = AttemptsTable::new(folder, runs)?;
    // An empty table says that nothing has failed, which an older folder cannot.
    let is_needed = attempts_table != AttemptsTable::default()
        || is_tried_with_partitions(spec) && !runs.missing_data().may_lack_answer;
    replace(folder, is_needed.then_some(&attempts_table))
}

/// Stores the index of the sweep's record.
pub(crate) fn set_record(folder: &Path, record: Option<Index>) -> anyhow::Result<()> {
    match AttemptsTable::read(folder)? {
        None if record.is_none() => Ok(()),
        stored => replace(
            folder,
            Some(&AttemptsTable {
                record,
                ..stored.unwrap_or_default()
            }),
        ),
    }
}

pub(super) fn set_added_timeouts(folder: &Path, timeouts: Vec<String>) -> anyhow::Result<()> {
    let mut table = AttemptsTable::read(folder)?.unwrap_or_default();
    if table.added_timeouts == timeouts {
        return Ok(());
    }
    table.added_timeouts = timeouts;
    replace(folder, Some(&table))
}

/// Removes the attempts for which `is_forgotten` holds from the table, after their files have been removed.
pub(super) fn forget(
    folder: &Path,
    is_forgotten: impl Fn(&StoredAttempt) -> bool,
) -> anyhow::Result<()> {
    let Some(mut table) = AttemptsTable::read(folder)? else {
        return Ok(());
    };
    for entries in [&mut table.failed, &mut table.controls, &mut table.missed] {
        entries.retain(|entry| !entry.attempt().is_ok_and(|attempt| is_forgotten(&attempt)));
    }
    table.files.retain(|file| folder.join(file).exists());
    replace(folder, Some(&table))
}

/// Reads the sweep in `folder`, lets `change` amend it, and writes its table.
pub(crate) fn update(folder: &Path, change: impl FnOnce(&mut SweepRuns)) -> anyhow::Result<()> {
    let mut runs = read_runs_so_far(folder)?;
    change(&mut runs);
    write(folder, &runs)
}

/// Adds the failures of `earlier`, the sweep in `from`, to the sweep in `folder`.
pub(crate) fn inherit(folder: &Path, earlier: &SweepRuns, from: &Path) -> anyhow::Result<()> {
    update(folder, |runs| {
        let failures = Proof::new(earlier)
            .failures()
            .into_iter()
            .filter(|failure| failure.blame != Blame::Machine);
        for attempt in failures
            .map(|failure| failure.attempt)
            .chain(earlier.control_evidence())
        {
            let mut attempt = attempt.stored();
            relocate_log(&mut attempt.record, from, folder);
            if !matches!(attempt.purpose, Purpose::Partitions | Purpose::Control) {
                attempt.purpose = Purpose::Inherited;
                attempt.length = None;
            }
            add_unless_known(runs, attempt);
        }
    })
}

/// Replaces or removes the table, and keeps the rest of `sweep.toml` as it is.
fn replace(folder: &Path, attempts_table: Option<&AttemptsTable>) -> anyhow::Result<()> {
    if AttemptsTable::read(folder)?.as_ref() == attempts_table {
        return Ok(());
    }
    let path = folder.join(SPEC_FILE);
    let old = text::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
    let table = attempts_table
        .map(AttemptsTable::to_toml)
        .transpose()?
        .unwrap_or_default();
    replace_file(&path, &(without_tables(&old, &[TABLE]) + &table))
}

/// Replaces the table `name` of the `sweep.toml` in `folder` by `table`, which then stands before that of the attempts.
pub(super) fn replace_table_before(folder: &Path, name: &str, table: &str) -> anyhow::Result<()> {
    let path = folder.join(SPEC_FILE);
    let old = text::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
    let attempts = AttemptsTable::read(folder)?;
    let attempts = attempts.as_ref().map(AttemptsTable::to_toml).transpose()?;
    replace_file(
        &path,
        &(without_tables(&old, &[name, TABLE]) + table + &attempts.unwrap_or_default()),
    )
}

/// Removes the tables with these `names` from the text of a `sweep.toml`, wherever the user has moved them.
fn without_tables(spec_file: &str, names: &[&str]) -> String {
    let mut kept = String::new();
    let mut is_inside = false;
    for line in spec_file.lines() {
        if let Some(name) = line.strip_prefix('[') {
            is_inside = names
                .iter()
                .any(|own| name.trim_start_matches('[').starts_with(own));
        }
        if !is_inside && line != HEADING.trim_end() {
            kept.extend([line, "\n"]);
        }
    }
    format!("{}\n", kept.trim_end())
}

/// Lists the files from which the attempts of the sweep in `folder` are read if it lacks `all-runs.csv`.
fn list_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = vec![PathBuf::from(ATTEMPTS_FILE), PathBuf::from(manifest::FILE)];
    for part in SweepFolder::on_disk(folder).parts() {
        if !part.subfolder().starts_with(NodeVariant::SIMULATED_FOLDER) {
            files.extend(
                [ATTEMPTS_FILE, manifest::FILE, CSV_FILE, SPEC_FILE]
                    .map(|name| part.subfolder().join(name)),
            );
        }
    }
    files.retain(|file| folder.join(file).exists());
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use bench_data::examples::failed;
    use bench_data::record::Status;
    use bench_data::record::attempts::is_same_attempt;

    use super::*;

    #[test]
    fn a_failure_reads_back_whatever_its_reason_says_and_leaves_the_other_tables_alone() {
        let record = failed(100, 1, Status::Crashed).with(|record| {
            record.measured.reason = "n1 said \"no\", twice: [attempts] \\ é".to_owned()
        });
        let attempt = Attempt {
            record: &record,
            purpose: Purpose::Check,
            variant: NodeVariant::BATCHER,
            retried: Some(RetryReason::Requested),
            length: None,
        };
        let attempts_table = AttemptsTable {
            failed: vec![Entry::new(attempt)],
            ..AttemptsTable::default()
        };
        let text = format!(
            "seed = 1\n{}\n[build]\ncommand = 'make'\n",
            attempts_table.to_toml().unwrap()
        );
        let read: InSpecFile<AttemptsTable> = toml::from_str(&text).unwrap();
        let read = read.attempts.unwrap().attempts().unwrap().remove(0);
        assert!(
            is_same_attempt(&read.record, &record)
                && read.record.measured.reason == record.measured.reason
        );
        assert_eq!(
            (read.purpose, read.variant, read.retried),
            (attempt.purpose, attempt.variant, attempt.retried)
        );
        assert_eq!(
            without_tables(&text, &[TABLE]),
            "seed = 1\n\n[build]\ncommand = 'make'\n"
        );
    }
}
