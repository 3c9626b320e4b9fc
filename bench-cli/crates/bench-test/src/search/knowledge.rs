//! What a search has learned about a node from its earlier runs, without knowing its protocol.

use std::path::Path;
use std::time::Duration;

use bench_harness::history::{Op, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::settings::Fault;
use bench_runner::program;
use bench_runner::runner::TestResult;
use simtime::{Coverage, Location, Site};

use super::candidate::Candidate;
use super::message_types::MessageTypes;
use super::strategy::Spending;

/// The assumed cost of a process start and of a stall, in messages.
const START_COST: u64 = 100;
const STALL_COST: u64 = 5;

const MIN_ELECTION_TIME: Duration = Duration::from_millis(100);

/// What one run showed.
#[derive(Clone, Debug)]
pub(super) struct Observation {
    messages: MessageTypes,
    /// The time from the first request to the first success, in a run with a quick network and without a plan or faults.
    first_success: Option<Duration>,
    /// Whether some node completed no operation in such a run.
    has_refuser: bool,
    /// An estimate of the run's processor time, in messages. Measured time would differ from search to search.
    cost: u64,
}

impl Observation {
    pub(super) fn new(candidate: &Candidate, result: &TestResult) -> Observation {
        let TestResult {
            history, journal, ..
        } = result;
        let faults = timeline::periods(history);
        // Most early operations of `lin-kv` find no key.
        let is_success = |event: &&Op| {
            event.kind == OpType::Ok && event.process != Process::Nemesis
                || event
                    .failure
                    .as_ref()
                    .is_some_and(|it| it.is_error("key-does-not-exist"))
        };
        let first_request = history.events().first().map_or(0, |event| event.time);
        let success = history.events().iter().find(is_success);
        let has_succeeded = |node: &String| {
            history
                .events()
                .iter()
                .filter(is_success)
                .any(|event| history.node_of(event.process) == *node)
        };
        let starts = history.nodes().len()
            + faults
                .iter()
                .filter(|period| period.fault == Fault::Kill)
                .count();
        let stalls = candidate.plan.as_ref().map_or(0, |plan| plan.stalls.len());
        let is_quick = candidate.trial.settings.latency.mean <= MIN_ELECTION_TIME / 10;
        let is_calm = candidate.plan.is_none() && faults.is_empty() && is_quick;
        Observation {
            messages: MessageTypes::from_journal(journal),
            first_success: match success {
                Some(event) if is_calm => Some(Duration::from_nanos(event.time - first_request)),
                _ => None,
            },
            has_refuser: candidate.is_full_test
                && is_calm
                && !history.nodes().iter().all(has_succeeded),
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
    /// Those of `sites` that read or write a Go map.
    pub(super) map_users: Vec<String>,
    /// Those of both kinds that a node reaches without any operation: in its set-up, and in its timers.
    pub(super) idle_sites: Vec<String>,
    /// The first line of `main`.
    pub(super) entry: Option<String>,
    /// The shortest stall that lets another thread run, in nanoseconds.
    pub(super) min_stall: u64,
    pub(super) messages: MessageTypes,
    /// Whether the node is a script. Its interpreter or virtual machine makes restarts expensive.
    pub(super) is_script: bool,
    /// Whether some node refuses all requests, as a follower does that does not forward them.
    pub(super) has_refuser: bool,
    /// Sorted.
    first_successes: Vec<Duration>,
    pub(super) spending: Spending,
}

impl Knowledge {
    pub(super) fn new(node: &Path) -> Knowledge {
        let is_script = program::head(node).is_some_and(|head| head.starts_with(b"#!"));
        Knowledge {
            is_script,
            ..Knowledge::default()
        }
    }

    pub(super) fn has_sites(&self) -> bool {
        !self.sites.is_empty()
    }

    pub(super) fn update_sites(&mut self, coverage: &Coverage) {
        let reached = coverage
            .sites()
            .into_iter()
            .filter(|(_, is_reached)| *is_reached);
        let is_main = |site: &Site| site.function.rsplit(['.', ':']).next() == Some("main");
        self.entry = reached
            .clone()
            .find(|(site, _)| is_main(site))
            .map(|(site, _)| site.location.to_string());
        let (map_writes, lines): (Vec<_>, Vec<_>) = reached
            .map(|(site, _)| site.location)
            .partition(Location::is_map_write);
        let map_users = lines
            .iter()
            .filter(|line| coverage.uses_map(line))
            .cloned()
            .collect();
        [self.sites, self.map_writes, self.map_users] = [lines, map_writes, map_users]
            .map(|locations| locations.iter().map(ToString::to_string).collect());
        self.min_stall = coverage.min_stall();
    }

    /// Learns from a run. One that has ended early shows nothing.
    pub(super) fn add(&mut self, candidate: &Candidate, observation: Option<&Observation>) {
        let cost = observation.map_or(self.spending.expected_cost(candidate.strategy), |it| {
            it.cost
        });
        self.spending
            .add(candidate.strategy, u64::from(!candidate.is_follow_up), cost);
        let Some(observation) = observation else {
            return;
        };
        self.has_refuser |= observation.has_refuser;
        self.messages.add(&observation.messages);
        if let Some(time) = observation.first_success {
            self.first_successes.insert(
                self.first_successes.partition_point(|other| *other < time),
                time,
            );
        }
    }

    /// Returns whether a new cluster is known to complete operations at once.
    pub(super) fn is_prompt(&self) -> bool {
        !self.first_successes.is_empty() && self.election_time().is_none()
    }

    /// Returns the median time that a new cluster takes to complete an operation, if that is long enough for an election.
    pub(super) fn election_time(&self) -> Option<Duration> {
        self.first_successes
            .get(self.first_successes.len() / 2)
            .copied()
            .filter(|time| *time >= MIN_ELECTION_TIME)
    }
}
