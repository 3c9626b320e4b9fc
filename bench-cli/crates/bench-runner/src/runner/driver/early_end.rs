//! Ends a [short run](crate::runner::short_run) as soon as it has shown what it is for.

use std::time::Duration;

use bench_evidence::error::RunError;
use bench_evidence::measure::budget::MIN_MESSAGES;
use bench_evidence::measure::message_storm::most_per_operation;
use bench_harness::address::NodeId;
use bench_harness::history::OpType;
use bench_harness::run::RunPhase;
use node::Time;

use super::Driver;

/// A build that takes longer is given up.
const MAX_BUILD: Duration = Duration::from_mins(10);
/// A wrapper that does nothing for this long is not building. Maelstrom gives a node as long for `init`.
const MAX_IDLE: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The point at which a short run ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EarlyEnd {
    /// Only the first node is launched, and has answered `init`.
    FirstInit,
    /// The same, with as much time as a wrapper needs to build its node.
    FirstInitAfterBuild,
    /// All nodes have answered `init`.
    AllInits,
    /// The clients have invoked this many `operations`, and this much `time` has passed since the set-up. The final
    /// operations are never made.
    After { operations: u64, time: Duration },
    /// The operations have completed, and the recovery begins.
    Recovery,
}

/// How far the operations of a run have got.
#[derive(Default)]
struct Progress {
    began: Option<Time>,
    events: usize,
    operations: u64,
}

impl Driver<'_> {
    /// Runs the event loop up to `end`. Returns how long the set-up took, as far as it got.
    pub(super) fn run_to(&mut self, end: EarlyEnd) -> Result<Duration, RunError> {
        let start = self.now();
        match end {
            EarlyEnd::FirstInit => {
                self.launches = vec![(Duration::ZERO, NodeId(0))];
                self.run_until(Driver::has_first_answer)?;
            }
            EarlyEnd::FirstInitAfterBuild => {
                self.launches = vec![(Duration::ZERO, NodeId(0))];
                self.await_build()?;
            }
            EarlyEnd::AllInits => {
                self.run_until(|driver| !matches!(driver.run.phase(), RunPhase::Init(_)))?;
            }
            EarlyEnd::After { operations, time } => {
                let mut progress = Progress::default();
                return self.run_until(|driver| driver.is_past(operations, time, &mut progress));
            }
            EarlyEnd::Recovery => {
                return self
                    .run_until(|driver| matches!(driver.run.phase(), RunPhase::Recovery(_)));
            }
        }
        Ok(self.now().saturating_since(start))
    }

    fn has_first_answer(&self) -> bool {
        *self.run.phase() != RunPhase::Init(self.spec.names.len())
    }

    fn is_past(&self, operations: u64, time: Duration, progress: &mut Progress) -> bool {
        let events = self.run.history().events();
        let new_events = events[progress.events..].iter();
        progress.operations += new_events.filter(|op| op.kind == OpType::Invoke).count() as u64;
        progress.events = events.len();
        if self.is_storm_without_latency(progress.operations) {
            return true;
        }

        let has_operations = match self.run.phase() {
            RunPhase::Init(_) | RunPhase::SetUp(_) => return false,
            RunPhase::Main => progress.operations >= operations,
            RunPhase::Draining | RunPhase::Recovery(_) => true,
            RunPhase::Final { .. } | RunPhase::Done | RunPhase::Failed(_) => return true,
        };
        let began = *progress.began.get_or_insert(self.now());
        has_operations && self.now().saturating_since(began) >= time
    }

    /// Without latency, nodes that answer each other for ever need millions of messages for a simulated second.
    fn is_storm_without_latency(&self, operations: u64) -> bool {
        let explained = most_per_operation(self.spec.names.len()) as u64 * operations;
        self.spec.settings.latency.mean.is_zero()
            && self.run.message_counts().servers.sent > MIN_MESSAGES + explained
    }

    /// Waits for the first node's answer to `init` for as long as the node may still be being built.
    fn await_build(&mut self) -> Result<(), RunError> {
        self.run.set_init_timeout(MAX_BUILD);
        let (mut work_so_far, mut last_work) = (0, self.now());
        loop {
            let check = self.now() + CHECK_INTERVAL;
            self.run_until(|driver| driver.has_first_answer() || driver.now() >= check)?;
            if self.has_first_answer() {
                return Ok(());
            }

            let work = self.nodes.process(NodeId(0)).work_before_input();
            if let Some(work) = work
                && work != work_so_far
            {
                (work_so_far, last_work) = (work, self.now());
            }
            // A node that sends messages has been built, and may wait for peers that were not launched.
            let is_running = self.run.message_counts().servers.sent > 0;
            if is_running || self.now().saturating_since(last_work) >= MAX_IDLE {
                let kind = match work {
                    Some(_) if !is_running => std::io::ErrorKind::WouldBlock,
                    _ => std::io::ErrorKind::TimedOut,
                };
                return Err(std::io::Error::from(kind).into());
            }
        }
    }
}
