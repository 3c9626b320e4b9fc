//! Decides when more runs of a sweep would tell nothing new.
//!
//! A sweep stops only on evidence about all its configurations: each of them has failed in the same way, or a
//! parameter changes none of them.

mod control_runs;
mod ignored;
mod mismatch;
mod script;

use std::fmt;
use std::mem::discriminant;

use bench_analysis::SweepRuns;
use bench_analysis::runs::IgnoredFinding;
use bench_data::record::RunRecord;
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::judge::{Cause, Class};
use bench_harness::plural::count;

pub use self::ignored::IgnoredParameter;
use self::ignored::Suspect;
pub(super) use self::ignored::has_gained_effect;
pub(crate) use self::mismatch::Mismatch;
pub(crate) use self::script::Script;
pub(super) use self::script::is_passed_on_now;
use super::{Event, Existing, Observer, Options};
use crate::store::{Snapshot, attempts_table};

/// The number of runs that must fail alike.
const MIN_FAILED_RUNS: usize = 3;

/// The reason to stop a sweep early: more runs would tell nothing new.
#[derive(Debug)]
pub enum EarlyStop {
    /// The node ignores a swept parameter, or does not get it.
    Ignored(IgnoredParameter),
    /// Every configuration has failed, each by the same kind of cause.
    FailedAlike { runs: usize, reason: String },
}

impl EarlyStop {
    /// Returns whether the user's script for Maelstrom has lost a parameter, so that no further run can tell anything.
    pub fn blames_script(&self) -> bool {
        matches!(self, EarlyStop::Ignored(ignored) if ignored.is_lost_in_script())
    }

    /// Stops a search whose runs behind a user's script have a [`Mismatch`] with the simulated ones.
    pub(crate) fn at_mismatch(sweep: &SweepRuns, options: &Options) -> Option<EarlyStop> {
        let spec = sweep.spec()?;
        let script = Script::find(spec, &options.programs)?;
        let lost = IgnoredParameter::from_mismatch(spec, &script, Mismatch::in_sweep(sweep)?);
        Some(EarlyStop::Ignored(lost))
    }

    /// Withholds the result of a finished search if no value of the varied constant has changed anything.
    pub(crate) fn after_search(
        spec: &SweepSpec,
        sweep: &SweepRuns,
        options: &Options,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<EarlyStop>> {
        // A constant that the trials have chosen has shown its effect there.
        let is_untried =
            (options.kept_node.source()).is_some_and(|source| source.correct_trial().is_none());
        if !options.preflight || !is_untried || spec.grid.users().next().is_some() {
            return Ok(None);
        }

        let attempts = sweep.attempts();
        let records: Vec<&RunRecord> = attempts.iter().map(|attempt| attempt.record).collect();
        let ignored = ignored::timeout_ignored_in_search(spec, options, &records, observer)?;
        Ok(ignored.map(EarlyStop::Ignored))
    }
}

impl fmt::Display for EarlyStop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EarlyStop::Ignored(ignored) => {
                ignored.explain(f)?;
                write!(
                    f,
                    "  Keep the --name when you correct it; these runs become an earlier version."
                )
            }
            EarlyStop::FailedAlike { runs, reason } => {
                write!(
                    f,
                    "the first {} all failed alike: {reason}",
                    count(*runs, "run")
                )
            }
        }
    }
}

/// Examines a sweep's records after each run.
pub(super) struct StoppingRule<'a> {
    spec: &'a SweepSpec,
    options: &'a Options,
    /// The swept parameters that the node is not yet known to read.
    suspects: Vec<Suspect>,
    /// The user's script for Maelstrom, which may lose those parameters.
    script: Option<Script>,
    /// The causes of the runs so far, as long as all have failed alike.
    failures: Option<Vec<Cause>>,
}

impl<'a> StoppingRule<'a> {
    /// Creates the rule for a sweep of a user's node. It never stops a shard, or a sweep without preflight checks.
    pub(crate) fn new(spec: &'a SweepSpec, options: &'a Options) -> StoppingRule<'a> {
        let applies = options.preflight && options.shard.is_none() && spec.node != Node::Bundled;
        let suspects = if applies {
            Suspect::all(spec)
        } else {
            Vec::new()
        };
        StoppingRule {
            spec,
            options,
            suspects,
            script: applies
                .then(|| Script::find(spec, &options.programs))
                .flatten(),
            failures: applies.then(Vec::new),
        }
    }

    /// Returns why the sweep should make no further run, if an earlier command has found that the node ignores a
    /// parameter. More runs must not decide that anew: sooner or later, two of them differ by chance.
    pub(crate) fn resume(
        &mut self,
        finding: Option<&IgnoredFinding>,
        records: &[RunRecord],
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<EarlyStop>> {
        let Some(finding) = finding else {
            return Ok(None);
        };

        for suspect in &mut self.suspects {
            if let Some(ignored) =
                suspect.recall(finding, self.spec, self.options, records, observer)?
            {
                return Ok(Some(EarlyStop::Ignored(ignored)));
            }
        }
        Ok(None)
    }

    /// Returns why the sweep should stop, if it should. `records` include those from before it was resumed. The
    /// last is that of the run that has just ended, and `cause` is why that run failed.
    pub(crate) fn check(
        &mut self,
        records: &[RunRecord],
        cause: Option<&Cause>,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<EarlyStop>> {
        match self.failed_alike(records, cause) {
            None => Ok(self.ignored(records, observer)?.map(EarlyStop::Ignored)),
            alike => Ok(alike),
        }
    }

    fn failed_alike(&mut self, records: &[RunRecord], cause: Option<&Cause>) -> Option<EarlyStop> {
        let mut failures = self.failures.take()?;
        let cause = cause.filter(|cause| cause.class() != Class::NotTheNode)?;
        failures.push(cause.clone());
        // Compare only the kind of cause, not the nodes that it names. A resumed sweep has more records than
        // `failures`, and so never stops here.
        if discriminant(&failures[0]) != discriminant(cause) || failures.len() != records.len() {
            return None;
        }
        self.failures = Some(failures);
        // Even a crash may depend on a parameter, as a division by a fanout of 0 does.
        let configurations = records
            .iter()
            .filter(|record| record.run.repetition == 1)
            .count();
        let (runs, planned) = (records.len(), self.spec.run_count());
        let covers_all = configurations * self.spec.grid.repetitions as usize >= planned;
        let reason = records.last()?.measured.reason.clone();
        (covers_all && (MIN_FAILED_RUNS..planned).contains(&runs))
            .then_some(EarlyStop::FailedAlike { runs, reason })
    }

    fn ignored(
        &mut self,
        records: &[RunRecord],
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<IgnoredParameter>> {
        for suspect in &mut self.suspects {
            if let Some(ignored) = suspect.examine(self.spec, self.options, records, observer)? {
                return Ok(Some(ignored));
            }
            if let Some(script) = &self.script
                && let Some(lost) = suspect.examine_script(script, self.spec, self.options, records)
            {
                return Ok(Some(lost));
            }
        }
        Ok(None)
    }
}

/// Forwards events to another observer, and fails with [`IgnoredParameter`] once runs show that the node ignores a
/// parameter. It can span several sweeps, such as the rounds of a search.
pub struct EarlyStopWatch<'a, O> {
    rule: StoppingRule<'a>,
    observer: &'a mut O,
    records: Vec<RunRecord>,
}

impl<'a, O: Observer> EarlyStopWatch<'a, O> {
    /// Watches a sweep of a user's node, unless it is a shard or its preflight checks are skipped.
    pub fn new(
        spec: &'a SweepSpec,
        options: &'a Options,
        observer: &'a mut O,
    ) -> EarlyStopWatch<'a, O> {
        EarlyStopWatch {
            rule: StoppingRule::new(spec, options),
            observer,
            records: Vec::new(),
        }
    }

    /// Fails if the folder has rows whose parameter a script has lost, since a search would build on them.
    pub fn ensure_rows_are_usable(&mut self, stored: &Snapshot) -> anyhow::Result<()> {
        let options = self.rule.options;
        let finding = attempts_table::ignored_in(stored);
        let is_lost = finding.is_some_and(|finding| finding.is_lost_in_script);
        if !is_lost || options.existing == Existing::Replace {
            return Ok(());
        }

        match self.rule.resume(finding, stored.rows()?, self.observer)? {
            Some(EarlyStop::Ignored(lost)) => Err(lost.into()),
            _ => Ok(()),
        }
    }

    /// Stores the finding that a script has lost a parameter, so that the rows cannot pass.
    pub fn store_loss(&self, error: &anyhow::Error) -> anyhow::Result<()> {
        let StoppingRule { spec, options, .. } = self.rule;
        let ignored = error.downcast_ref::<IgnoredParameter>();
        let finding = ignored.map(|ignored| ignored.finding(spec));
        let Some(finding) = finding.filter(|finding| finding.is_lost_in_script) else {
            return Ok(());
        };

        let stored = Snapshot::read(&options.directory)?;
        let saved = super::in_session(stored, options, |stored| {
            let mut runs = stored.runs()?;
            runs.notes_mut().ignored = Some(finding);
            Ok(((), attempts_table::write(stored, &runs)?))
        });
        saved.map(drop)
    }
}

impl<O: Observer> Observer for EarlyStopWatch<'_, O> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        let Event::Completed(_, record) = event else {
            return self.observer.on(event);
        };
        self.observer.on(event)?;
        self.records.push(record.clone());
        self.rule
            .ignored(&self.records, self.observer)?
            .map_or(Ok(()), |ignored| Err(ignored.into()))
    }
}

#[cfg(test)]
mod tests;
