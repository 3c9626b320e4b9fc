//! The faults that only the tracer can inject: crash points, stalls and clock jumps.

use bench_evidence::error::RunError;
use bench_harness::address::NodeId;
use bench_harness::run::RunPhase;
use bench_harness::schedule::{PlanOption, PlannedStall};
use simtime::Stall;

use super::Driver;
use crate::failure::simulation_error;
use crate::process::traced::SimulatedProcess;
use crate::runner::control::Injections;

impl Driver<'_> {
    /// Returns the node's crash point: the number of outputs after which its current process will be killed.
    pub(super) fn crash_point(&self, node: NodeId) -> Option<u64> {
        let by_flag = self
            .spec
            .output_kill
            .as_ref()
            .filter(|kill| kill.node == self.names.of(node));
        by_flag
            .map(|kill| kill.outputs)
            .or_else(|| self.run.crash_point(node, self.restarts[node.index()]))
    }

    /// Arms all crash points and stalls. Call this before the first operation is delivered.
    pub(super) fn arm_all(&mut self) -> Result<(), RunError> {
        self.names
            .nodes()
            .try_for_each(|node| self.arm(node, self.crash_point(node)))
    }

    /// Sets the crash point, stalls and wall clock offset of a restarted process. Only a plan can specify
    /// a crash point after a restart; the command-line flag applies to the first process.
    pub(super) fn arm_restarted(&mut self, node: NodeId) -> Result<(), RunError> {
        let is_main = matches!(self.run.phase(), RunPhase::Main);
        let crash_point = if is_main {
            self.run.crash_point(node, self.restarts[node.index()])
        } else {
            None
        };
        self.arm(node, crash_point)?;
        self.set_wall_clock(node)
    }

    fn arm(&mut self, node: NodeId, crash_point: Option<u64>) -> Result<(), RunError> {
        let is_mid_write = self
            .run
            .crashes_mid_write(node, self.restarts[node.index()]);
        self.testbed
            .machine
            .await_tear(node.index(), crash_point.is_some() && is_mid_write);
        if crash_point.is_some() {
            self.with_simulated(node, |process| process.kill_after(crash_point))?;
        }
        self.arm_stalls(node, Some(self.origin()))
    }

    /// Arms the stalls whose times count from `origin`, or without one those that may begin during the set-up.
    pub(super) fn arm_stalls(&mut self, node: NodeId, origin: Option<u64>) -> Result<(), RunError> {
        let Some(plan) = self.control.plan.clone() else {
            return Ok(());
        };
        let is_restart = self.restarts[node.index()] > 0;
        let is_early = |stall: &PlannedStall| {
            stall.from.is_zero() && self.control.has(PlanOption::EarlyStalls)
        };
        let is_due =
            |stall: &PlannedStall| stall.node == node && is_early(stall) == origin.is_none();
        let mut stalls = Vec::new();
        for (index, planned) in plan
            .stalls
            .iter()
            .enumerate()
            .filter(|(_, stall)| is_due(stall))
        {
            let from = origin.unwrap_or_default() + planned.from.as_nanos() as u64;
            // After a restart, skip stalls whose start time has passed: they were meant for the previous
            // process.
            if let (Ok(location), false) = (
                planned.location.parse(),
                is_restart && from < self.now().as_nanos(),
            ) {
                stalls.push((
                    index,
                    Stall {
                        location,
                        from,
                        duration: planned.duration.as_nanos() as u64,
                    },
                ));
            }
        }
        if stalls.is_empty() {
            Ok(())
        } else {
            self.with_simulated(node, |process| process.add_stalls(stalls))
        }
    }

    /// Cancels the crash points, so that the final reads find all nodes alive.
    pub(super) fn disarm_crash_points(&mut self) -> Result<(), RunError> {
        for node in self.names.nodes() {
            if self.crash_point(node).is_some() {
                self.with_simulated(node, |process| process.kill_after(None))?;
            }
        }
        Ok(())
    }

    /// Cleans up after a node that reached its crash point. The harness restarts it as after any other kill.
    pub(super) fn handle_crash_point(&mut self, node: NodeId) -> Result<(), RunError> {
        self.read_stderr(node)?;
        self.run.handle_killed(self.now(), node);
        self.nodes.kill(std::iter::once(node));
        Ok(())
    }

    pub(super) fn apply_clock_changes(&mut self) -> Result<(), RunError> {
        while let Some((node, offset_ms)) = self.run.poll_clock_change() {
            self.wall_clock_offsets[node.index()] = Some(offset_ms);
            self.set_wall_clock(node)?;
        }
        Ok(())
    }

    pub(super) fn set_wall_clock(&mut self, node: NodeId) -> Result<(), RunError> {
        let (Some(offset_ms), now) = (self.wall_clock_offsets[node.index()], self.now()) else {
            return Ok(());
        };
        self.with_simulated(node, |process| {
            process.set_wall_clock_offset(now, offset_ms.saturating_mul(1_000_000))
        })
    }

    /// Applies `action` to the node's process, unless it is dead or runs in real time.
    fn with_simulated(
        &mut self,
        node: NodeId,
        action: impl FnOnce(&mut SimulatedProcess) -> Result<(), simtime::SimulationError>,
    ) -> Result<(), RunError> {
        let Some(process) = self.nodes.simulated(node) else {
            return Ok(());
        };
        action(process).map_err(|error| simulation_error(self.names.of(node), error))
    }

    /// Returns the simulated time at which the history's clock started, in nanoseconds.
    pub(super) fn origin(&self) -> u64 {
        self.now().as_nanos() - self.run.relative(self.now())
    }

    pub(super) fn injections(&self) -> Injections {
        let mut stalls = self.stall_log.take();
        stalls
            .iter_mut()
            .for_each(|(_, stall)| stall.at = stall.at.saturating_sub(self.origin()));
        stalls.sort_by_key(|(_, stall)| (stall.at, stall.index));
        Injections {
            faults: self.run.fired_faults().to_vec(),
            stalls,
        }
    }
}
