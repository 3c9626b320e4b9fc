//! What a search has learned about a node from its earlier runs, without knowing its protocol.

use std::path::Path;
use std::time::Duration;

use bench_harness::history::{OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::settings::Fault;
use simtime::Coverage;
use simtime::Location;

use super::candidate::{Candidate, Strategy};
use super::message_types::MessageTypes;
use crate::program;
use crate::runner::TestResult;

/// The assumed cost of a process start and of a stall, in messages.
const START_COST: u64 = 100;
const STALL_COST: u64 = 5;

/// What one run showed.
#[derive(Clone, Debug)]
pub(super) struct Observation {
    strategy: Strategy,
    /// Whether the run repeats an earlier one with probes, and so adds to the cost of that.
    is_follow_up: bool,
    messages: MessageTypes,
    /// When the first operation succeeded, in a run without a plan or faults.
    first_success: Option<Duration>,
    /// An estimate of the run's processor time, in messages. Measured time would differ from search to search.
    cost: u64,
}

impl Observation {
    pub(super) fn new(candidate: &Candidate, result: &TestResult) -> Observation {
        let TestResult { history, journal, .. } = result;
        let faults = timeline::periods(history);
        let success = history
            .events()
            .iter()
            .find(|event| event.kind == OpType::Ok && event.process != Process::Nemesis);
        let starts =
            history.nodes().len() + faults.iter().filter(|period| period.fault == Fault::Kill).count();
        let stalls = candidate.plan.as_ref().map_or(0, |plan| plan.stalls.len());
        let is_calm = candidate.plan.is_none() && faults.is_empty();
        Observation {
            strategy: candidate.strategy(),
            is_follow_up: candidate.is_follow_up,
            messages: MessageTypes::from_journal(journal),
            first_success: success.filter(|_| is_calm).map(|event| Duration::from_nanos(event.time)),
            cost: (journal.messages().len() + journal.others().len()) as u64
                + START_COST * starts as u64
                + STALL_COST * stalls as u64,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Knowledge {
    /// The source locations that earlier runs have reached, and at which a thread can be stalled.
    pub(super) sites: Vec<String>,
    /// The same inside writes to Go maps. A stall there costs ten times as much, since the thread is stepped to it.
    pub(super) map_writes: Vec<String>,
    /// The shortest stall that lets another thread run, in nanoseconds.
    pub(super) min_stall: u64,
    pub(super) messages: MessageTypes,
    /// Whether the node is a script. Its interpreter or virtual machine makes restarts expensive.
    pub(super) is_script: bool,
    /// Sorted.
    first_successes: Vec<Duration>,
    /// The number of drawn runs and their total cost, for each [`Strategy`].
    costs: [(u64, u64); Strategy::ALL.len()],
}

impl Knowledge {
    pub(super) fn new(node: &Path) -> Knowledge {
        let is_script = program::head(node).is_some_and(|head| head.starts_with(b"#!"));
        Knowledge { is_script, ..Knowledge::default() }
    }

    pub(super) fn has_sites(&self) -> bool {
        !self.sites.is_empty()
    }

    pub(super) fn update_sites(&mut self, coverage: &Coverage) {
        let reached = coverage.sites().into_iter().filter(|(_, is_reached)| *is_reached);
        let (map_writes, lines): (Vec<_>, Vec<_>) =
            reached.map(|(site, _)| site.location).partition(Location::is_map_write);
        [self.sites, self.map_writes] =
            [lines, map_writes].map(|locations| locations.iter().map(ToString::to_string).collect());
        self.min_stall = coverage.min_stall();
    }

    pub(super) fn add(&mut self, observation: &Observation) {
        self.messages.add(&observation.messages);
        if let Some(time) = observation.first_success {
            self.first_successes.insert(self.first_successes.partition_point(|other| *other < time), time);
        }
        let (runs, cost) = &mut self.costs[observation.strategy as usize];
        (*runs, *cost) = (*runs + u64::from(!observation.is_follow_up), *cost + observation.cost);
    }

    /// Returns the median time that a new cluster takes to complete an operation.
    pub(super) fn time_to_first_success(&self) -> Option<Duration> {
        self.first_successes.get(self.first_successes.len() / 2).copied()
    }

    pub(super) fn mean_cost(&self, strategy: Strategy) -> Option<u64> {
        let (runs, cost) = self.costs[strategy as usize];
        cost.checked_div(runs)
    }
}
