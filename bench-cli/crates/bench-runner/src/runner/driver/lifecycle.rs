//! Starts, signals and kills node processes, and notices when they crash.

use std::path::PathBuf;

use bench_evidence::error::RunError;
use bench_evidence::store::termination;
use bench_harness::address::NodeId;
use bench_harness::run::{ProcessAction, SetupError};
use bench_harness::schedule::PlanOption;
use node::Time;
use rustix::process::Signal;

use super::Driver;
use crate::failure::simulation_error;
use crate::process::traced::Start;
use crate::process::{Host, NodeProcess};
use crate::runner::clock::Clock;

impl Driver<'_> {
    /// Starts a node's process, which begins to run at `at` in simulated time.
    pub(super) fn start(&mut self, node: NodeId, at: Time) -> Result<NodeProcess, RunError> {
        // A restarted node must not repeat its random numbers.
        let start =
            if self.restarts[node.index()] > 0 && self.control.has(PlanOption::StableRestarts) {
                (at.as_nanos() / 1_000_000) << 20 | node.index() as u64
            } else {
                self.starts
            };
        let seed = self
            .spec
            .seed
            .wrapping_mul(0x9E37_79B9_7F4A_7C15)
            .wrapping_add(start);
        self.starts += 1;
        let log = self.log_path(node);
        let host = match self.clock {
            Clock::Real(_) => Host::Real,
            Clock::Simulated(_) => {
                let (noise, counts_outputs) =
                    (self.spec.settings.noise, self.crash_point(node).is_some());
                let count = self.spec.names.len();
                let competitors = if self.starts > count as u64 { 1 } else { count };
                let start = Start {
                    node,
                    machine: self.testbed.machine.clone(),
                    competitors,
                    at,
                    seed,
                    variation: self.control.variation,
                    noise,
                    counts_outputs,
                    has_stalls: self
                        .control
                        .plan
                        .as_ref()
                        .is_some_and(|plan| !plan.stalls.is_empty()),
                    wants_quick_jit: self.control.plan.is_none()
                        || self.control.has(PlanOption::QuickJit),
                    stall_log: self.stall_log.clone(),
                    coverage: self.control.coverage.clone(),
                };
                Host::Simulated {
                    workers: self.nodes.workers(),
                    start,
                }
            }
        };
        NodeProcess::start(
            self.names.of(node),
            &self.spec.node,
            &self.bin,
            &self.testbed.directory,
            log,
            host,
        )
    }

    pub(super) fn launch(&mut self, node: NodeId) -> Result<(), RunError> {
        if !self.nodes.has_started(node) {
            let process = self.start(node, self.now())?;
            self.nodes.add(node, process);
        }
        self.run.handle_started(self.now(), node);
        Ok(())
    }

    /// Returns the path of the node's stderr log.
    fn log_path(&self, node: NodeId) -> PathBuf {
        self.node_logs.join(format!("{}.log", self.names.of(node)))
    }

    /// Kills, starts, pauses and resumes node processes as the nemesis requests.
    pub(super) fn apply_process_actions(&mut self) -> Result<(), RunError> {
        let now = self.now();
        let mut killed = Vec::new();
        while let Some((node, action)) = self.run.poll_process_action() {
            match action {
                ProcessAction::Kill => {
                    self.drain_stderr(std::iter::once(node));
                    killed.push(node);
                }
                ProcessAction::Start => {
                    self.nodes.kill(std::mem::take(&mut killed).into_iter());
                    self.apply_power_loss(node)?;
                    self.restarts[node.index()] += 1;
                    self.launch(node)?;
                    self.arm_restarted(node)?;
                }
                ProcessAction::Pause => self.signal(now, node, Signal::STOP)?,
                ProcessAction::Resume => self.signal(now, node, Signal::CONT)?,
            }
        }
        // Kill the nodes in one batch, so that they die together. Only a restart forces a pending kill to
        // happen earlier.
        self.nodes.kill(killed.into_iter());
        Ok(())
    }

    fn signal(&mut self, now: Time, node: NodeId, signal: Signal) -> Result<(), RunError> {
        let sent = self.nodes.process(node).signal(now, signal);
        sent.map_err(|error| simulation_error(self.names.of(node), error))
    }

    /// Kills all nodes, and cancels any work that they were doing ahead of the simulated clock.
    pub(super) fn kill_all(&mut self) {
        self.testbed.machine.cancel();
        self.nodes.kill(self.names.nodes());
    }

    /// Fails if one of `nodes` has exited, unless it was killed at its crash point.
    pub(super) fn check_alive(
        &mut self,
        nodes: impl IntoIterator<Item = NodeId>,
    ) -> Result<(), RunError> {
        if self.testbed.machine.is_go_stdin_noticed() {
            // The attempt will be discarded, so do not finish it.
            return Err(RunError::NotSimulated(
                "a node uses the flags of its stdin".to_owned(),
            ));
        }
        for node in nodes {
            if self.crash_point(node).is_some() && self.nodes.process(node).is_killed() {
                self.handle_crash_point(node)?;
            } else if let Some(end) = self.nodes.process(node).end() {
                // The node's last lines may still be in the pipes.
                self.read_stdout(node)?;
                self.read_stderr(node)?;
                if let Some(status) = self.nodes.process(node).status() {
                    termination::note(&self.node_logs.with_file_name(""), status);
                }
                return Err(RunError::Node {
                    node: self.names.of(node).to_owned(),
                    what: format!("crashed with {end}"),
                    tail: Box::new(self.nodes.output_tail(node)),
                    log: self.log_path(node),
                });
            }
        }
        Ok(())
    }

    /// Attaches the last output of the failing node to a set-up error.
    pub(super) fn set_up_error(&self, error: SetupError) -> RunError {
        let (SetupError::Silent { node, .. }
        | SetupError::Unread { node, .. }
        | SetupError::Refused { node, .. }) = &error;
        let node = self
            .names
            .nodes()
            .find(|&candidate| self.names.of(candidate) == node);
        let mut tail = node
            .map(|node| self.nodes.output_tail(node))
            .unwrap_or_default();
        if let SetupError::Silent { .. } = error {
            tail.breach = self
                .breaches()
                .into_iter()
                .find(|(of, _)| Some(*of) == node)
                .map(|(_, it)| Box::new(it));
        }
        RunError::SetUp {
            error,
            tail: Box::new(tail),
        }
    }
}
