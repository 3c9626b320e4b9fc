//! `--drop-timeout`: takes measured timeouts out of a grid, and keeps the earlier state as an archive.

use std::collections::HashSet;
use std::hash::Hash;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{bail, ensure};
use bench_analysis::Proof;
use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::conclusions::default_limits_at;
use bench_analysis::grid_plan::GridPlan;
use bench_analysis::proof::Blame;
use bench_analysis::proof::{CleanRuns, LateValues};
use bench_analysis::runs::{Attempt, Purpose};
use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use bench_data::record::attempts::{self, ATTEMPTS_FILE};
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::spec::command::parameter_flag;
use bench_data::spec::defaults::StoredDefaults;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{FitRange, Parameter, SweepSpec};
use bench_evidence::options::list::Choice;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;

use super::{has_shards, has_timeout, retain_timeouts, store_smaller_plan, timeouts};
use crate::store::folder::{self, CSV_FILE, RUNS_FOLDER};
use crate::store::versions::relocation::ensure_movable;
use crate::store::versions::{IsReport, VersionHistory};
use crate::store::{Session, Snapshot, attempts_table, removal, row_digests};

/// The value of `--drop-timeout`. Unlike in `--batch-timeout`, a range without a step stands for every timeout in it.
#[derive(Clone, Debug, Default)]
pub struct TimeoutSelection {
    values: Vec<Choice>,
    ranges: Vec<FitRange>,
}

impl FromStr for TimeoutSelection {
    type Err = String;

    fn from_str(text: &str) -> Result<TimeoutSelection, String> {
        let mut selection = TimeoutSelection::default();
        for item in text.split(',') {
            if item.contains("..") && !item.contains(':') {
                selection.ranges.push(item.parse()?);
            } else {
                let values = Parameter::BatchTimeout.read(item);
                selection
                    .values
                    .extend(values.map_err(|error| error.to_string())?);
            }
        }
        Ok(selection)
    }
}

impl From<Vec<Choice>> for TimeoutSelection {
    fn from(values: Vec<Choice>) -> TimeoutSelection {
        TimeoutSelection {
            values,
            ranges: Vec::new(),
        }
    }
}

impl TimeoutSelection {
    /// Selects the timeouts of both.
    #[must_use]
    pub fn and(mut self, other: TimeoutSelection) -> TimeoutSelection {
        self.values.extend(other.values);
        self.ranges.extend(other.ranges);
        self
    }

    fn contains(&self, timeout: &Choice) -> bool {
        let ms = timeout.value.size().unwrap_or_default();
        self.values.contains(timeout) || self.ranges.iter().any(|range| range.contains(ms))
    }

    /// Returns whether `spec` has any of the selected timeouts.
    pub fn overlaps(&self, spec: &SweepSpec) -> bool {
        timeouts(spec).iter().any(|timeout| self.contains(timeout))
    }
}

/// Timeouts that may be taken out of a stored sweep.
#[derive(Debug)]
pub struct DroppedTimeouts {
    timeouts: Vec<Choice>,
    /// The stored spec without those timeouts.
    remaining: SweepSpec,
    /// How many rows of `sweep.csv` go.
    pub rows: usize,
    /// How many runs at those timeouts have failed.
    pub failures: usize,
}

impl DroppedTimeouts {
    /// Finds the selected timeouts in the sweep in `folder`. This changes nothing.
    ///
    /// # Errors
    /// If the sweep has none of them, or they may not be dropped.
    pub fn find(
        folder: &Snapshot,
        selection: &TimeoutSelection,
    ) -> anyhow::Result<DroppedTimeouts> {
        let name = folder.path().display();
        let Some(stored) = folder.spec()? else {
            bail!(UsageError::new(format!(
                "--drop-timeout needs a stored sweep, and {name} has no sweep.toml; name the sweep with --name or --out"
            )));
        };

        let mut dropped = timeouts(stored).to_vec();
        dropped.retain(|timeout| selection.contains(timeout));
        let mut remaining = stored.clone();
        retain_timeouts(&mut remaining, |timeout| !selection.contains(timeout));
        let all = list(timeouts(stored));
        ensure!(
            !dropped.is_empty(),
            UsageError::new(format!(
                "--drop-timeout names no timeout of {name}, which has {all}"
            ))
        );
        ensure!(
            !timeouts(&remaining).is_empty(),
            UsageError::new(format!(
                "--drop-timeout would leave {name} without a timeout; add the right ones first, or start over with --force"
            ))
        );

        let sweep = folder.runs()?;
        let mut found = DroppedTimeouts {
            timeouts: dropped,
            remaining,
            rows: 0,
            failures: 0,
        };
        found.rows = sweep
            .grid()
            .iter()
            .filter(|row| found.includes(row))
            .count();
        found.failures = Proof::new(&sweep)
            .failures()
            .iter()
            .filter(|failure| {
                failure.attempt.purpose != Purpose::Control && failure.blame != Blame::Machine
            })
            .filter(|failure| found.includes(failure.attempt.record))
            .count();

        if let Some(obstacle) = found.obstacle(folder, stored, &sweep)? {
            bail!("cannot drop {} ms from {name}: {obstacle}", found.list());
        }
        Ok(found)
    }

    fn obstacle(
        &self,
        folder: &Snapshot,
        stored: &SweepSpec,
        sweep: &SweepRuns,
    ) -> anyhow::Result<Option<String>> {
        const INSTEAD: &str = "To leave it out of the fitted lines, use --fit-range";
        if let Some(challenge) = self.failed_challenge(stored, sweep) {
            return Ok(Some(format!(
                "a run there has failed {challenge}, and dropping it would hide that. Fix the node, or give another --name"
            )));
        }

        if self.hides_rare_delay(stored, sweep) {
            return Ok(Some(format!(
                "a value came far too late there by chance, and dropping that run would let a shorter timeout pass by luck. {INSTEAD}"
            )));
        }

        let has_search = sweep.notes().tuned.is_some()
            || sweep.simulated().is_some()
            || sweep
                .attempts()
                .into_iter()
                .any(|attempt| self.is_part_of_search(attempt));
        let reason = if has_shards(folder)? {
            "the sweep is divided into shards"
        } else if has_search {
            "a search has built on its runs"
        } else if stored.sampled().is_some() {
            "other timeouts would give another sample"
        } else {
            return Ok(None);
        };
        Ok(Some(format!("{reason}. {INSTEAD}")))
    }

    fn is_part_of_search(&self, attempt: Attempt<'_>) -> bool {
        match attempt.purpose {
            _ if attempt.variant.tree4 => true,
            Purpose::Grid | Purpose::AsWritten | Purpose::Partitions | Purpose::Control => false,
            Purpose::Confirm | Purpose::Inherited => self.includes(attempt.record),
            Purpose::Probe | Purpose::Search | Purpose::Check => true,
        }
    }

    /// Names a challenge that the user has asked for, and that the node fails because of a run at one of the timeouts.
    fn failed_challenge(&self, stored: &SweepSpec, sweep: &SweepRuns) -> Option<String> {
        let is_bug_shown_here = Proof::new(sweep)
            .failures()
            .iter()
            .any(|failure| failure.blame == Blame::Node && self.includes(failure.attempt.record));

        let conclusions = conclude(sweep, View::new(&stored.limits));
        for result in conclusions.answers() {
            if let ChallengeOutcome::Incorrect { failure, .. } = &result.outcome
                && (is_bug_shown_here || self.includes(failure))
            {
                return Some(result.limits.title());
            }
        }
        None
    }

    /// Returns whether a timeout that stays still lacks the clean runs which a run at one of the dropped ones asks for.
    fn hides_rare_delay(&self, stored: &SweepSpec, sweep: &SweepRuns) -> bool {
        let defaults = default_limits_at(sweep.grid().iter().map(RunRecord::settings));
        let limits = if stored.limits.is_empty() {
            defaults
        } else {
            &stored.limits
        };
        limits.iter().any(|limits| {
            let delays = LateValues::new(Proof::new(sweep), sweep.variant(), limits);
            let mut kept = sweep.grid().iter().filter(|row| !self.includes(row));
            delays.rarely_late().any(|run| self.includes(run))
                && kept.any(|row| delays.clean_runs(&row.run) == CleanRuns::TooFew)
        })
    }

    fn includes(&self, row: &RunRecord) -> bool {
        self.timeouts
            .iter()
            .any(|timeout| has_timeout(row, timeout))
    }

    /// Formats the timeouts as a flag takes them.
    pub fn list(&self) -> String {
        list(&self.timeouts)
    }

    /// Keeps the stored sweep from supplying the timeouts to the command that drops them.
    pub fn remove_from_defaults(&self, defaults: &mut StoredDefaults) {
        let remaining = ValueList(list(timeouts(&self.remaining)));
        let parameters = &mut defaults.description.file.parameters;
        parameters.insert(BATCH_TIMEOUT.to_owned(), remaining);
    }

    pub fn remove_from_spec(&self, spec: &mut SweepSpec) {
        retain_timeouts(spec, |timeout| !self.timeouts.contains(timeout));
    }

    /// Copies the sweep to an archive, and then removes the timeouts from it. Returns the folder of the copy too.
    /// The caller holds the folder's lock.
    ///
    /// # Errors
    /// If a file cannot be written. The same command can then be repeated.
    pub fn execute(
        &self,
        stored: Snapshot,
        history: &VersionHistory,
        is_report: IsReport,
    ) -> anyhow::Result<(Snapshot, PathBuf)> {
        ensure_movable(&history.latest, is_report)?;
        let copy = ensure_archived(history, is_report)?;

        let (session, stored) = Session::begin(stored.read_again()?)?;
        session.back_up_own_columns()?;
        let plan = self.remaining_plan(&stored)?;
        let stored = self.remove_runs(stored)?;
        // A session that has lost a part does not outlast a kill, so the record must be saved before the plan changes.
        let stored = session.save(stored)?;

        // `sweep.toml` comes last, so that a command that was killed before this point still finds the timeouts.
        Ok((store_smaller_plan(stored, &plan)?, copy))
    }

    /// Returns the plan of the `stored` sweep without the timeouts.
    ///
    /// # Errors
    /// If the sweep cannot be read.
    pub fn remaining_plan(&self, stored: &Snapshot) -> anyhow::Result<GridPlan> {
        let mut rows = stored.rows()?.to_vec();
        rows.retain(|row| !self.includes(row));
        let mut plan = stored.folder().plan(&self.remaining)?;
        // Unplanned timeouts stay in the grid. The command inherits them, and would otherwise seem to ask for them.
        plan.narrow_repetitions(&rows);
        Ok(plan)
    }

    /// Removes all runs at the timeouts. If a dropped run has failed, this
    /// first removes the control runs, and the sweep repeats those that other failures need.
    fn remove_runs(&self, stored: Snapshot) -> anyhow::Result<Snapshot> {
        let removes_controls = self.failures > 0;
        for part in stored.working_material().parts_of_answer() {
            let is_emptied = match Purpose::of_folder(part.subfolder()) {
                Purpose::Control => removes_controls,
                _ => self.remove_rows(&*part.on_disk()?)?.is_empty(),
            };
            if is_emptied {
                removal::remove_entry(&part.path())?;
            }
        }

        self.remove_rows(&stored)?;
        attempts_table::forget(stored, |attempt| match attempt.purpose {
            Purpose::Control => removes_controls,
            _ => self.includes(&attempt.record),
        })
    }

    /// Removes the runs at the timeouts from the `stored` tables, and their logs. Returns the remaining rows.
    fn remove_rows(&self, stored: &Snapshot) -> anyhow::Result<Vec<RunRecord>> {
        let folder = stored.path();
        let (dropped, kept): (Vec<_>, Vec<_>) = attempts::read(folder)?
            .into_iter()
            .partition(|attempt| self.includes(&attempt.record));
        for attempt in &dropped {
            remove_logs(folder, &attempt.record);
        }
        match (dropped.as_slice(), kept.as_slice()) {
            ([], _) => {}
            (_, []) => removal::remove_entry(&folder.join(ATTEMPTS_FILE))?,
            _ => folder::replace_file(&folder.join(ATTEMPTS_FILE), &attempts::to_csv(&kept))?,
        }

        let (dropped, kept): (Vec<RunRecord>, Vec<RunRecord>) = stored
            .rows()?
            .iter()
            .cloned()
            .partition(|row| self.includes(row));
        if dropped.is_empty() {
            return Ok(kept);
        }
        for row in &dropped {
            remove_logs(folder, row);
        }
        let parameters = ParameterColumns::of(dropped.iter().chain(&kept).map(|row| &row.run));
        SideTables::open(folder, parameters.clone(), false)?.rewrite(&kept)?;
        let (mut csv, _) = CsvFile::open(&folder.join(CSV_FILE), parameters, false, true)?;
        csv.rewrite(&kept)?;
        Ok(kept)
    }
}

/// Returns an archive with the spec and all runs of the latest sweep. A drop that was killed has left one already.
fn ensure_archived(history: &VersionHistory, is_report: IsReport) -> anyhow::Result<PathBuf> {
    let latest = &history.latest;
    if let Some(archive) = history.archives.last()
        && history.stored.spec()? == Some(&archive.spec)
        && let Ok(archived) = run_keys(&archive.stored)
        && run_keys(&history.stored)?.is_subset(&archived)
    {
        return Ok(archive.folder.clone());
    }

    let archive = history.next_folder();
    history.copy_as_archive(is_report).execute(latest)?;
    Ok(archive)
}

/// Identifies the runs in `folder` by their figures, their seeds and their start times.
fn run_keys(folder: &Snapshot) -> anyhow::Result<HashSet<impl Eq + Hash + use<>>> {
    let sweep = folder.runs()?;
    let rows = sweep.attempts().into_iter().map(|attempt| attempt.record);
    Ok(rows
        .map(|row| {
            (
                row_digests::fingerprint(row),
                row.run.seed,
                row.measured.started_at,
            )
        })
        .collect())
}

/// Removes the directory of a run, which the archive has too.
fn remove_logs(folder: &Path, row: &RunRecord) {
    // The table may have been edited, so only a directory directly below `runs` counts.
    if let Some(run) = Path::new(&row.measured.log).parent()
        && run.parent() == Some(Path::new(RUNS_FOLDER))
        && run.file_name().is_some()
        && folder.join(run).is_dir()
    {
        removal::remove_logs(&folder.join(run));
    }
}

fn list(timeouts: &[Choice]) -> String {
    let texts: Vec<&str> = timeouts
        .iter()
        .map(|timeout| timeout.text.as_str())
        .collect();
    let [_, list] = parameter_flag(&Parameter::BatchTimeout, &texts.join(","));
    list
}
