//! Stops a sweep whose first runs all fail alike.

use std::mem::discriminant;

use bench_harness::plural::count;
use bench_test::judge::{Cause, Class};

use super::{Event, Observer, Options};
use crate::record::RunRecord;
use crate::spec::{Node, SweepSpec};

/// The number of runs that must fail by the same error of the node.
const MIN_RUNS: usize = 3;

/// The error with which [`StopIfAlike`] ends a sweep.
#[derive(Debug, thiserror::Error)]
#[error("the first {} all failed alike: {reason}", count(*.runs, "run"))]
pub struct FailedAlike {
    runs: usize,
    reason: String,
}

/// Forwards events to another observer, and fails with [`FailedAlike`] once more runs would tell nothing new.
pub struct StopIfAlike<'a, O> {
    observer: &'a mut O,
    /// False once a run has passed, or has failed in another way.
    is_watching: bool,
    repetitions: usize,
    planned: usize,
    failed: usize,
    /// The configurations that have failed their first run.
    configurations: usize,
    cause: Option<Cause>,
}

impl<'a, O: Observer> StopIfAlike<'a, O> {
    /// Watches a new sweep of a user's node, unless it is a shard or its preflight checks are skipped.
    pub fn new(spec: &SweepSpec, options: &Options, observer: &'a mut O) -> StopIfAlike<'a, O> {
        let is_watching = options.preflight && options.shard.is_none() && spec.node != Node::Bundled;
        let repetitions = spec.grid.repetitions as usize;
        StopIfAlike {
            observer,
            is_watching,
            repetitions,
            planned: 0,
            failed: 0,
            configurations: 0,
            cause: None,
        }
    }
}

impl<O: Observer> Observer for StopIfAlike<'_, O> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        if let Event::Planned(plan) = &event {
            self.is_watching &= plan.done == 0;
            self.planned = plan.runs;
        }
        self.observer.on(event)
    }

    fn judged(&mut self, record: &RunRecord, cause: Option<&Cause>) -> anyhow::Result<()> {
        let cause = cause.filter(|cause| cause.class() != Class::NotTheNode);
        let first = self.cause.as_ref().or(cause);
        // Anomalies of one class are alike, whichever nodes they hit.
        self.is_watching &= cause.is_some() && first.map(discriminant) == cause.map(discriminant);
        self.cause = first.cloned();
        self.failed += 1;
        self.configurations += usize::from(record.run.repetition == 1);
        // Other failures, such as lost values, may depend on the parameters, so each configuration gets a run.
        let is_certain =
            cause.is_some_and(Cause::is_root) || self.configurations * self.repetitions >= self.planned;
        if self.is_watching && is_certain && (MIN_RUNS..self.planned).contains(&self.failed) {
            return Err(FailedAlike { runs: self.failed, reason: record.measured.reason.clone() }.into());
        }
        Ok(())
    }
}
