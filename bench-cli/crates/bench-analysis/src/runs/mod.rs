//! Every attempt of a sweep, each with its purpose and its variant. This is the only input of
//! [`conclude`](super::conclude).

mod attempt;
mod folders;
mod notes;
mod partition_kind;
mod partitions;
mod planning;

use std::path::{Path, PathBuf};

use bench_data::record::attempts::{Replaced, RetryReason};
use bench_data::record::{RunRecord, Validity};
use bench_data::spec::test_command::ReplayFlags;
use bench_data::spec::{FitRange, Limits, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::command_line::CommandLine;
use bench_harness::settings::Topology;

pub use self::attempt::{Attempt, Length, NodeVariant, Purpose, StoredAttempt};
pub use self::folders::patch_file;
pub use self::notes::{IgnoredFinding, MissingData, Notes, PatchBase, RunCount};
pub use self::partition_kind::PartitionKind;
pub use self::planning::{
    PlanningOptions, Revision, Searcher, SkipReason, is_tried_with_partitions,
};
use crate::Series;
use crate::series::routes_show_idle_timer;

/// The fresh runs of one check.
#[derive(Clone, Debug)]
pub struct Check {
    pub(crate) owner: Searcher,
    /// Relative to the folder of its variant.
    pub folder: PathBuf,
    /// The runs that it has planned, all of one configuration.
    pub spec: SweepSpec,
    pub(crate) limits: Limits,
    pub runs: Vec<RunRecord>,
}

impl Check {
    pub fn new(owner: Searcher, folder: PathBuf, spec: SweepSpec, runs: Vec<RunRecord>) -> Check {
        Check {
            owner,
            folder,
            limits: spec.limits.first().cloned().unwrap_or_default(),
            spec,
            runs: runs.into_iter().map(RunRecord::with_new_id).collect(),
        }
    }

    pub fn folder_name(number: usize) -> String {
        format!("check-{number}")
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.runs.len() >= self.spec.run_count()
    }

    pub(crate) fn planned(&self) -> anyhow::Result<RunSpec> {
        self.spec.first_run()
    }

    pub(crate) fn timeout_ms(&self) -> u64 {
        self.planned()
            .ok()
            .and_then(|run| run.batch_timeout_ms())
            .unwrap_or(0)
    }
}

/// The fresh runs that have confirmed the winner of a search.
#[derive(Clone, Debug)]
pub struct Confirmation {
    /// The [`Check::folder`] of those runs.
    pub check: PathBuf,
    pub limits: Limits,
    /// The flags that tell this search from the others of one `tune`.
    pub scenario: String,
    pub runs: Vec<RunRecord>,
}

/// All attempts of a sweep, and what is stored about them. It judges nothing; [`Proof`](crate::proof::Proof) does.
///
/// Each record that is added gets an ID of its own.
#[derive(Clone, Debug, Default)]
pub struct SweepRuns {
    variant: NodeVariant,
    grid: Vec<RunRecord>,
    /// The attempts that are neither rows of `sweep.csv` nor of a check.
    others: Vec<StoredAttempt>,
    checks: Vec<Check>,
    confirmations: Vec<Confirmation>,
    forecasts: Vec<SweepRuns>,
    simulated: Option<Box<SweepRuns>>,
    notes: Notes,
    missing_data: MissingData,
}

impl SweepRuns {
    /// Creates the sweep of `variant` that has these `rows`, and nothing else yet.
    pub fn new(variant: NodeVariant, rows: &[RunRecord]) -> SweepRuns {
        SweepRuns {
            variant,
            ..SweepRuns::from_rows(rows)
        }
    }

    pub fn variant(&self) -> NodeVariant {
        self.variant
    }

    pub fn spec(&self) -> Option<&SweepSpec> {
        self.notes.spec.as_ref()
    }

    pub fn notes(&self) -> &Notes {
        &self.notes
    }

    pub fn notes_mut(&mut self) -> &mut Notes {
        &mut self.notes
    }

    pub fn missing_data(&self) -> &MissingData {
        &self.missing_data
    }

    pub fn missing_data_mut(&mut self) -> &mut MissingData {
        &mut self.missing_data
    }

    pub fn checks(&self) -> &[Check] {
        &self.checks
    }

    pub fn add_check(&mut self, check: Check) {
        self.checks.push(check);
    }

    pub(crate) fn remove_check(&mut self, folder: &Path) {
        self.checks.retain(|check| check.folder != folder);
    }

    /// Adds a model's `record` to the check in `folder`, which begins if it is new.
    #[cfg(any(test, feature = "test-support"))]
    pub(crate) fn add_to_check(
        &mut self,
        owner: Searcher,
        folder: &Path,
        spec: &SweepSpec,
        record: RunRecord,
    ) {
        match self.checks.iter_mut().find(|check| check.folder == folder) {
            Some(check) => {
                check.spec = spec.clone();
                check.runs.push(record.with_new_id());
            }
            None => self.add_check(Check::new(owner, folder.into(), spec.clone(), vec![record])),
        }
    }

    #[cfg(any(test, feature = "test-support"))]
    pub(crate) fn forecast_mut(&mut self, index: usize) -> &mut SweepRuns {
        &mut self.forecasts[index]
    }

    /// Returns the confirmations, oldest first.
    pub fn confirmations(&self) -> &[Confirmation] {
        &self.confirmations
    }

    pub fn add_confirmation(&mut self, confirmation: Confirmation) {
        self.confirmations.push(confirmation);
    }

    /// Returns the sweeps of other variants. Each is judged like this one.
    pub fn forecasts(&self) -> &[SweepRuns] {
        &self.forecasts
    }

    pub fn add_forecast(&mut self, forecast: SweepRuns) {
        self.forecasts.push(forecast);
    }

    /// Returns the sweep in simulated time from whose answer one under Maelstrom starts. Its runs are no attempts of this one.
    pub fn simulated(&self) -> Option<&SweepRuns> {
        self.simulated.as_deref()
    }

    pub fn set_simulated(&mut self, simulated: Option<SweepRuns>) {
        self.simulated = simulated.map(Box::new);
    }

    /// Returns whether the sweep was free to choose any timeout.
    pub fn has_searched(&self) -> bool {
        let is_free = self
            .notes
            .planning
            .map_or(!self.checks.is_empty(), |planning| {
                planning.may_choose_timeouts && self.can_search()
            });
        is_free || self.notes.tuned.is_some()
    }

    /// Returns whether the sweep may recommend a timeout that is not in its grid.
    pub(crate) fn can_search(&self) -> bool {
        self.notes.patch_base.is_some()
            || self.spec().is_some_and(|spec| spec.has_batcher)
            || self
                .notes
                .planning
                .is_some_and(|planning| planning.wants_search)
    }

    /// Returns whether the runs that follow the grid have all been made.
    pub fn has_finished_search(&self) -> bool {
        self.missing_data.unfinished_search.is_none()
    }

    /// Notes that an earlier release has ended the search. What it has confirmed stands, and only a search without a
    /// result goes on if the sweep is repeated.
    pub fn keep_search_ended(&mut self) {
        self.notes.has_earlier_search = true;
        let confirmed = self.confirmations.iter().map(|old| old.limits.clone());
        self.notes.searched.extend(confirmed);
        self.forecasts.iter_mut().for_each(Self::keep_search_ended);
    }

    /// Returns the ignored parameter if that has stopped the sweep.
    pub fn stopping_parameter(&self) -> Option<Parameter> {
        self.notes
            .ignored
            .as_ref()?
            .parameter_in(self.notes.spec.as_ref()?)
    }

    /// Returns whether the ignored parameter never reached the node, because the user's
    /// script for Maelstrom has lost it.
    pub fn has_script_lost_parameter(&self) -> bool {
        self.notes
            .ignored
            .as_ref()
            .is_some_and(|finding| finding.is_lost_in_script)
    }

    /// Returns the stored range, unless `series` have another horizontal axis than the sweep's own.
    pub(crate) fn fit_range_for(&self, series: &[Series<'_>]) -> Option<FitRange> {
        let range = self.notes.fit_range?;
        self.has_axis_of(series).then_some(range)
    }

    /// Returns whether `series` have the sweep's own horizontal axis, on which it stores a range.
    pub fn has_axis_of(&self, series: &[Series<'_>]) -> bool {
        let runs: Vec<&RunSpec> = self.rows().iter().map(|record| &record.run).collect();
        let own_axis = match self.notes.spec.as_ref().and_then(|spec| spec.axis.as_ref()) {
            Some(axis) if !axis.has_words(&runs) => axis.clone(),
            _ => Parameter::default_axis(runs),
        };
        series.iter().all(|series| series.axis == own_axis)
    }

    /// Wraps rows that are all there is, such as those of a typed table.
    pub fn from_rows(rows: &[RunRecord]) -> SweepRuns {
        SweepRuns {
            grid: rows.iter().cloned().map(RunRecord::with_new_id).collect(),
            ..SweepRuns::default()
        }
    }

    #[cfg(any(test, feature = "test-support"))]
    pub(crate) fn add_row(&mut self, row: RunRecord) {
        self.grid.push(row.with_new_id());
    }

    pub(crate) fn set_rows(&mut self, rows: impl Iterator<Item = RunRecord>) {
        self.grid = rows.map(RunRecord::with_new_id).collect();
    }

    /// Adds the last attempts of runs that followed the grid.
    pub fn add(&mut self, purpose: Purpose, records: impl IntoIterator<Item = RunRecord>) {
        let variant = self.variant;
        self.others
            .extend(records.into_iter().map(|record| StoredAttempt {
                record: record.with_new_id(),
                purpose,
                variant,
                retried: None,
                length: None,
            }));
    }

    pub fn add_replaced(&mut self, purpose: Purpose, Replaced { record, reason }: Replaced) {
        self.others.push(StoredAttempt {
            record: record.with_new_id(),
            purpose,
            variant: self.variant,
            retried: Some(reason),
            length: None,
        });
    }

    /// Adds an attempt to the sweep of its variant, or else to this one.
    pub fn add_attempt(&mut self, attempt: StoredAttempt) {
        match self
            .forecasts
            .iter_mut()
            .find(|forecast| forecast.of_variant(attempt.variant).is_some())
        {
            Some(forecast) => forecast.add_attempt(attempt),
            None => self.others.push(StoredAttempt {
                record: attempt.record.with_new_id(),
                ..attempt
            }),
        }
    }

    /// Finds this sweep, or the forecast that has `variant`.
    pub fn of_variant(&self, variant: NodeVariant) -> Option<&SweepRuns> {
        if self.variant == variant {
            return Some(self);
        }
        self.forecasts
            .iter()
            .find_map(|forecast| forecast.of_variant(variant))
    }

    pub(crate) fn has_confirmed(&self, variant: NodeVariant, check: &Check) -> bool {
        let mut confirmations = self
            .of_variant(variant)
            .into_iter()
            .flat_map(|runs| &runs.confirmations);
        confirmations.any(|confirmation| confirmation.check == check.folder)
    }

    /// Returns whether the listed values were skipped at the user's request.
    pub fn is_only_answer(&self) -> bool {
        self.missing_data.skip_reason == Some(SkipReason::OnRequest)
    }

    /// Returns this sweep, or its part in simulated time as long as Maelstrom has measured no row.
    pub fn or_simulated(&self) -> &SweepRuns {
        match self.simulated.as_deref() {
            Some(simulated) if self.grid.is_empty() => simulated,
            _ => self,
        }
    }

    /// Changes the confirmations of one variant.
    pub fn revise(&mut self, revision: &Revision) {
        if self.variant != revision.variant {
            return self
                .forecasts
                .iter_mut()
                .for_each(|forecast| forecast.revise(revision));
        }
        let Revision {
            confirmed,
            withdrawn,
            limits,
            ..
        } = revision;
        self.confirmations
            .retain(|old| !confirmed.contains(&old.check) && !withdrawn.contains(&old.check));
        for folder in confirmed {
            let checks = self.checks.iter().filter(|check| check.folder == *folder);
            self.confirmations.extend(checks.map(|check| Confirmation {
                check: folder.clone(),
                limits: limits.clone(),
                scenario: String::new(),
                runs: check.runs.clone(),
            }));
        }
    }

    /// Makes the paths of all logs relative to the sweep that has this one in its `subfolder`.
    pub fn prefix_logs(&mut self, subfolder: &Path) {
        let others = self.others.iter_mut().map(|attempt| &mut attempt.record);
        let fresh = self.checks.iter_mut().flat_map(|check| &mut check.runs);
        for record in self.grid.iter_mut().chain(others).chain(fresh) {
            record.prefix_log(subfolder);
        }
        self.forecasts
            .iter_mut()
            .for_each(|forecast| forecast.prefix_logs(subfolder));
    }

    /// Sets [`Notes::timer`], which the forecasts share.
    pub fn set_timer(&mut self, timer: Option<String>) {
        for forecast in &mut self.forecasts {
            forecast.notes.timer.clone_from(&timer);
        }
        self.notes.timer = timer;
    }

    /// Tells from the routes of the runs whether values wait for the varied timer. Returns `None` if there are none.
    pub fn measure_batching(&self) -> Option<bool> {
        let mut runs: Vec<&RunRecord> = self.grid.iter().chain(self.further()).collect();
        runs.retain(|record| {
            record.run.batch_timeout.is_some() && record.undisturbed_routes().is_some()
        });
        (!runs.is_empty()).then(|| !routes_show_idle_timer(&runs))
    }

    /// Sets [`Notes::batches`]. Plots see only records, so each gets the fact too.
    pub fn set_batching(&mut self, batches: Option<bool>) {
        self.notes.batches = if self.missing_data.skip_reason == Some(SkipReason::NoBatchTimeout) {
            Some(false)
        } else {
            batches
        };
        let Some(batches) = self.notes.batches else {
            return;
        };
        let others = self
            .others
            .iter_mut()
            .filter(|attempt| attempt.variant == self.variant)
            .map(|attempt| &mut attempt.record);
        let fresh = self.checks.iter_mut().flat_map(|check| &mut check.runs);
        for record in self.grid.iter_mut().chain(others).chain(fresh) {
            record.measured.batches = Some(batches);
        }
    }

    /// Returns the rows of `sweep.csv`, in the order in which their runs ended.
    pub fn grid(&self) -> &[RunRecord] {
        &self.grid
    }

    /// Returns the runs that tables and lines show: the grid, or the last check of a forecast that has no grid yet.
    pub(crate) fn rows(&self) -> &[RunRecord] {
        if !self.grid.is_empty() || self.variant == NodeVariant::ORIGINAL {
            return &self.grid;
        }

        self.checks
            .iter()
            .rfind(|check| !check.runs.is_empty())
            .map_or(&self.grid, |check| &check.runs)
    }

    /// Adds a short run of `variant`, whose configuration has the `full` length.
    pub fn add_probe(
        &mut self,
        mut record: RunRecord,
        variant: NodeVariant,
        full: Length,
        retried: Option<RetryReason>,
    ) {
        // Some stored probes have a shortened recovery, so such values may only have been on their way.
        if record.has_lost_values() && record.settings().recovery < full.recovery {
            return;
        }
        let length = Some(Length::of(record.settings()));
        record.run.settings.time_limit = full.operations;
        record.run.settings.recovery = full.recovery;
        self.others.push(StoredAttempt {
            record: record.with_new_id(),
            purpose: Purpose::Probe,
            variant,
            retried,
            length,
        });
    }

    /// Lists the attempts of all purposes and variants.
    pub fn attempts(&self) -> Vec<Attempt<'_>> {
        let grid = self
            .grid
            .iter()
            .map(|record| self.last_attempt(record, Purpose::Grid));
        let of_forecasts = self.forecasts.iter().flat_map(SweepRuns::attempts);
        grid.chain(self.attempts_beside_grid())
            .chain(of_forecasts)
            .collect()
    }

    fn attempts_beside_grid(&self) -> impl Iterator<Item = Attempt<'_>> {
        let fresh = self.checks.iter().flat_map(|check| &check.runs);
        let fresh = fresh.map(|record| self.last_attempt(record, Purpose::Check));
        self.others.iter().map(StoredAttempt::borrowed).chain(fresh)
    }

    fn last_attempt<'a>(&self, record: &'a RunRecord, purpose: Purpose) -> Attempt<'a> {
        Attempt {
            record,
            purpose,
            variant: self.variant,
            retried: None,
            length: None,
        }
    }

    /// Iterates over the last attempts of this variant that are no rows.
    fn last_beside_grid(&self) -> impl Iterator<Item = Attempt<'_>> {
        self.attempts_beside_grid()
            .filter(|attempt| attempt.retried.is_none() && attempt.variant == self.variant)
    }

    /// Lists the last attempt of each run, whatever its purpose.
    pub fn ended(&self) -> Vec<Attempt<'_>> {
        let mut attempts = self.counted().attempts();
        attempts
            .retain(|attempt| attempt.retried.is_none() && attempt.purpose != Purpose::Inherited);
        attempts
    }

    /// Counts the [ended](SweepRuns::ended) runs, without those of a part in simulated time.
    pub(crate) fn ended_on_own_engine(&self) -> usize {
        if self.attempts().is_empty() {
            0
        } else {
            self.ended().len()
        }
    }

    /// Returns this sweep, or its part in simulated time until Maelstrom has ended a run. Engines are counted apart.
    pub(crate) fn counted(&self) -> &SweepRuns {
        match self.simulated.as_deref() {
            Some(simulated) if self.attempts().is_empty() => simulated,
            _ => self,
        }
    }

    /// Returns the runs that followed the grid with its settings.
    pub fn further(&self) -> Vec<&RunRecord> {
        let check_as_rows = if self.grid.is_empty() {
            self.rows()
        } else {
            &[]
        };
        self.last_beside_grid()
            .filter(|attempt| {
                !matches!(
                    attempt.purpose,
                    Purpose::Probe | Purpose::Control | Purpose::Partitions | Purpose::Inherited
                )
            })
            .map(|attempt| attempt.record)
            .filter(|record| !check_as_rows.iter().any(|row| row.is(record)))
            .collect()
    }

    /// Returns the limits that the sweep was made for, which by default are those of the challenges.
    pub fn own_limits(&self) -> &[Limits] {
        match &self.notes.spec {
            Some(spec) if !spec.limits.is_empty() => &spec.limits,
            _ => Limits::challenges(),
        }
    }

    /// Returns whether `attempt` is a correct run of `confirm` that has missed a limit which the sweep's own runs met.
    pub fn is_refuted_by(&self, attempt: Attempt<'_>) -> bool {
        if attempt.purpose != Purpose::Confirm
            || attempt.retried.is_some()
            || !attempt.record.is_ok()
        {
            return false;
        }
        let mut earlier: Vec<&RunRecord> = self.grid.iter().chain(self.further()).collect();
        earlier.retain(|record| record.run.configuration() == attempt.record.run.configuration());
        self.own_limits().iter().any(|limits| {
            limits.are_exceeded_by(attempt.record)
                && earlier.iter().any(|record| limits.are_met_by(record))
        })
    }

    pub fn controls(&self) -> impl Iterator<Item = &RunRecord> {
        self.last_beside_grid()
            .filter(|attempt| attempt.purpose == Purpose::Control)
            .map(|attempt| attempt.record)
    }

    /// Returns the runs in which `confirm` has repeated the configuration of `run` on another engine.
    pub(crate) fn repeated_elsewhere(&self, run: &RunSpec) -> Vec<&RunRecord> {
        self.last_beside_grid()
            .filter(|attempt| attempt.purpose == Purpose::Confirm)
            .map(|attempt| attempt.record)
            .filter(|record| {
                record.run.engine != run.engine && record.run.configuration() == run.configuration()
            })
            .collect()
    }

    /// Returns the first run of the node itself that was ended because of its messages.
    pub fn storm(&self) -> Option<&RunRecord> {
        let mut attempts = self.attempts();
        attempts.retain(|attempt| {
            attempt.variant == NodeVariant::ORIGINAL && attempt.record.storm().is_some()
        });
        Some(attempts.first()?.record)
    }

    /// Returns the `test` command that repeats the run of `record`, and fails if that has failed.
    pub fn test_command(&self, record: &RunRecord) -> Option<CommandLine> {
        let passes_maelstrom = record
            .metrics()
            .is_some_and(|metrics| metrics.validity == Validity::Valid);
        let plan = if self.has_long_partition(record) {
            Some(self.plan_of(record)?)
        } else {
            None
        };
        let is_strict = passes_maelstrom
            && (record.has_failed() || record.causes().fatal().is_some())
            && plan.is_none();

        // The record of a short run has the settings of a full one.
        let mut run = record.run.clone();
        let attempt = self
            .attempts_beside_grid()
            .find(|attempt| attempt.record.is(record));
        if let Some(short) = attempt.and_then(|attempt| attempt.length) {
            run.settings.time_limit = short.operations;
        }

        let spec = SweepSpec::like(self.notes.spec.as_ref(), &[&run])?;
        // A plan has its own choice.
        let variable = if plan.is_some() {
            None
        } else {
            record.former_jit()
        };
        SweepSpec {
            engine: record.run.engine,
            ..spec
        }
        .repeating_test_command(
            &Limits::default(),
            ReplayFlags {
                seed: record.run.seed,
                start_date: self
                    .notes
                    .dates
                    .map(|dates| dates.of_run(record.measured.started_at)),
                is_strict,
                plan,
                variable,
            },
        )
    }

    /// Returns whether `run` has the values that the node's source has.
    pub fn has_source_values(&self, run: &RunSpec) -> bool {
        !self.notes.source_values.is_empty() && run.has_values(&self.notes.source_values)
    }

    /// Returns whether `failed` stays the node's failure without further control runs.
    pub(crate) fn is_settled_failure(&self, failed: &RunRecord) -> bool {
        self.notes.settled_failures.contains(&failed.id())
    }

    /// Returns whether `run` measures the code as it is written: with its own values, and without a batcher.
    pub(crate) fn is_as_written(&self, run: &RunSpec) -> bool {
        self.has_source_values(run) && !run.has_batcher()
    }

    /// Returns whether the user has asked for the topology `tree4`. Otherwise, runs on that topology are a forecast.
    pub fn lists_tree(&self) -> bool {
        let outline = self
            .notes
            .spec
            .as_ref()
            .and_then(|spec| spec.outline().ok());
        let rows = self.grid.iter().map(|row| &row.run);
        rows.chain(outline.iter().flatten())
            .any(|run| run.settings.topology == Topology::Tree4)
    }

    /// Returns the runs of the source as it is written, without those that a search chose to add.
    pub fn as_written(&self) -> Vec<&RunRecord> {
        let beside = self
            .last_beside_grid()
            .filter(|attempt| attempt.purpose == Purpose::AsWritten);
        let records = self.grid.iter().chain(beside.map(|attempt| attempt.record));
        records
            .filter(|record| self.has_source_values(&record.run))
            .collect()
    }

    /// Returns whether the sweep was to measure the source as it is written, but has no result of that.
    pub(crate) fn lacks_as_written(&self) -> bool {
        let is_planned = self.notes.patch_base.is_some() && !self.notes.source_values.is_empty();
        is_planned && !self.as_written().iter().any(|record| record.is_result())
    }
}
