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
use serde::{Deserialize, Serialize};

use super::folder::{CSV_FILE, relocate_log};
use super::stored_plan::StoredPlan;
use super::sweep_folder::parts_on_disk;
use super::{Index, Snapshot, add_unless_known, manifest};

const TABLE: &str = "attempts";
const HEADING: &str = "# What sweep.csv does not show. Gates need it, and --spec ignores it.\n";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AttemptsTable {
    pub(crate) unfinished: Option<Searcher>,
    #[serde(rename = "abridged")]
    pub(crate) skip_reason: Option<SkipReason>,
    pub(crate) ignored: Option<IgnoredFinding>,
    /// See [`bench_analysis::runs::Notes::batches`] and [`bench_analysis::runs::Notes::timer`].
    pub(crate) batches: Option<bool>,
    pub(crate) timer: Option<String>,
    /// See [`bench_analysis::runs::Notes::former_timeouts_ms`].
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

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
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

    /// Describes `runs`, which are those of the `sweep`.
    fn new(sweep: &Snapshot, runs: &SweepRuns) -> anyhow::Result<AttemptsTable> {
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

        let stored = sweep.attempts_table()?.cloned().unwrap_or_default();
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
            files: list_files(sweep.path()),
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

/// Returns the finding that the node of the `stored` sweep ignores a parameter. Other readers report a damaged table.
pub(crate) fn ignored_in(stored: &Snapshot) -> Option<&IgnoredFinding> {
    stored.attempts_table().ok()??.ignored.as_ref()
}

/// Brings the table of the `stored` sweep up to date with `runs`.
pub(crate) fn write(stored: Snapshot, runs: &SweepRuns) -> anyhow::Result<Snapshot> {
    let Some(spec) = runs.spec() else {
        return Ok(stored.with_other_files_changed());
    };
    let attempts_table = AttemptsTable::new(&stored, runs)?;
    // An empty table says that nothing has failed, which a missing one cannot.
    let is_needed = attempts_table != AttemptsTable::default()
        || is_tried_with_partitions(spec) && !runs.missing_data().may_lack_answer;
    replace(stored, is_needed.then_some(&attempts_table))
}

/// Stores the index of the sweep's record.
pub(crate) fn set_record(stored: Snapshot, record: Option<Index>) -> anyhow::Result<Snapshot> {
    let table = match stored.attempts_table()? {
        None if record.is_none() => None,
        table => Some(AttemptsTable {
            record,
            ..table.cloned().unwrap_or_default()
        }),
    };
    replace(stored, table.as_ref())
}

pub(super) fn set_added_timeouts(
    stored: Snapshot,
    timeouts: Vec<String>,
) -> anyhow::Result<Snapshot> {
    let mut table = stored.attempts_table()?.cloned().unwrap_or_default();
    if table.added_timeouts == timeouts {
        return Ok(stored);
    }
    table.added_timeouts = timeouts;
    replace(stored, Some(&table))
}

/// Removes the attempts for which `is_forgotten` holds from the table, after their files have been removed.
pub(super) fn forget(
    stored: Snapshot,
    is_forgotten: impl Fn(&StoredAttempt) -> bool,
) -> anyhow::Result<Snapshot> {
    let mut table = stored.attempts_table()?.cloned();
    if let Some(table) = &mut table {
        for entries in [&mut table.failed, &mut table.controls, &mut table.missed] {
            entries.retain(|entry| !entry.attempt().is_ok_and(|attempt| is_forgotten(&attempt)));
        }
        table.files.retain(|file| stored.path().join(file).exists());
    }
    replace(stored, table.as_ref())
}

/// Adds the failures of `earlier`, the sweep in `from`, to the `stored` sweep.
pub(crate) fn inherit(
    stored: Snapshot,
    earlier: &SweepRuns,
    from: &Path,
) -> anyhow::Result<Snapshot> {
    let mut runs = stored.runs()?;
    let failures = Proof::new(earlier)
        .failures()
        .into_iter()
        .filter(|failure| failure.blame != Blame::Machine);
    for attempt in failures
        .map(|failure| failure.attempt)
        .chain(earlier.control_evidence())
    {
        let mut attempt = attempt.stored();
        relocate_log(&mut attempt.record, from, stored.path());
        if !matches!(attempt.purpose, Purpose::Partitions | Purpose::Control) {
            attempt.purpose = Purpose::Inherited;
            attempt.length = None;
        }
        add_unless_known(&mut runs, attempt);
    }
    write(stored, &runs)
}

/// Replaces or removes the table, and keeps the rest of `sweep.toml` as it is.
fn replace(stored: Snapshot, attempts_table: Option<&AttemptsTable>) -> anyhow::Result<Snapshot> {
    if stored.attempts_table()? == attempts_table {
        return Ok(stored.with_other_files_changed());
    }
    let table = attempts_table.map(AttemptsTable::to_toml).transpose()?;
    let text = without_tables(text_of(&stored)?, &[TABLE]) + &table.unwrap_or_default();
    stored.write_sweep_file(text)
}

/// Replaces the table `name` of `sweep.toml` by `table`, which then stands before that of the attempts.
pub(super) fn replace_table_before(
    stored: Snapshot,
    name: &str,
    table: &str,
) -> anyhow::Result<Snapshot> {
    let attempts = stored.attempts_table()?.map(AttemptsTable::to_toml);
    let attempts = attempts.transpose()?.unwrap_or_default();
    let text = without_tables(text_of(&stored)?, &[name, TABLE]) + table + &attempts;
    stored.write_sweep_file(text)
}

/// Returns the text of `sweep.toml`, which a table alone must not replace.
fn text_of(stored: &Snapshot) -> anyhow::Result<&str> {
    let path = stored.path().join(SPEC_FILE);
    anyhow::ensure!(stored.file().exists(), "cannot read {}", path.display());
    stored.file().text()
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
    for part in parts_on_disk(folder) {
        if !part.starts_with(NodeVariant::SIMULATED_FOLDER) {
            files.extend(
                [ATTEMPTS_FILE, manifest::FILE, CSV_FILE, SPEC_FILE].map(|name| part.join(name)),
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
