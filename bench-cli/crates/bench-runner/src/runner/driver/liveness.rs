//! Drives the harness's liveness check, after the run is over.

use std::time::Duration;

use bench_evidence::error::RunError;
use bench_evidence::wire::protocol_error::ProtocolError;
use bench_harness::run::Unanswered;
use bench_harness::schedule::FaultAction;
use node::Time;

use super::Driver;
use crate::runner::clock::Clock;

/// How long nodes may always take to answer anything. Clients wait for 5 s.
const MIN_PATIENCE: Duration = Duration::from_secs(60);
/// The same in a run that is neither kept nor strict, as while a failure is shrunk.
const SHORT_PATIENCE: Duration = Duration::from_secs(6);
/// In simulated time, waiting for nodes that sleep is free, so the wait goes on up to this long.
const MAX_PATIENCE: Duration = Duration::from_secs(1_000);
/// The number of events that may be spent on waiting beyond [`MIN_PATIENCE`].
const MAX_EXTRA_EVENTS: usize = 2_000;

/// The outcome of the liveness check.
#[derive(Debug)]
pub(in crate::runner) enum Liveness {
    /// Holds the requests that get no answer although all faults are over.
    Checked(Vec<Unanswered>),
    /// A node crashed, flooded or wrote a stray line during the check. Holds a sentence, and its details.
    Broken(String, String),
    /// Some node's output is no longer read, or the check was not worth its wait.
    Unchecked,
}

impl Driver<'_> {
    pub(super) fn check_liveness(&mut self) -> Result<Liveness, RunError> {
        if self.control.early_end.is_some() {
            return Ok(Liveness::Unchecked);
        }
        if self.run.unanswered().next().is_none() {
            return Ok(Liveness::Checked(Vec::new()));
        }
        // In real time the wait is long, so only a command that fails on the answer pays for it.
        let is_worthwhile = matches!(self.clock, Clock::Simulated(_)) || self.control.is_strict;
        if !is_worthwhile || !self.log.refused().is_empty() {
            return Ok(Liveness::Unchecked);
        }
        self.log
            .quiet_line("The run is over; clients repeat the requests that got no answer")?;
        self.log.mute();
        let outcome = self.await_answers();
        Ok(match (outcome, self.log.unmute()) {
            (Err(error @ RunError::Interrupted(_)), _) => return Err(error),
            (Err(error @ (RunError::Node { .. } | RunError::Limit { .. })), _) => {
                Liveness::Broken(error.headline(), error.to_string())
            }
            (_, Some((node, line)))
                if !matches!(line, ProtocolError::Late(..) | ProtocolError::Resumed(..)) =>
            {
                Liveness::Broken(format!("{node} {}", line.what()), line.advice().to_string())
            }
            (Err(_), _) | (_, Some(_)) => Liveness::Unchecked,
            (Ok(()), None) => Liveness::Checked(self.run.unanswered().cloned().collect()),
        })
    }

    fn await_answers(&mut self) -> Result<(), RunError> {
        self.disarm_crash_points()?;
        self.heal_clocks()?;
        self.run.begin_liveness_check(self.now());
        // A stall that has begun, or is still to come, only delays an answer.
        let stalls = self
            .control
            .plan
            .iter()
            .flat_map(|plan| &plan.stalls)
            .map(|stall| stall.duration);
        let is_impatient = self.control.is_disposable && !self.control.is_strict;
        let patience = stalls.fold(
            if is_impatient {
                SHORT_PATIENCE
            } else {
                MIN_PATIENCE
            },
            Duration::saturating_add,
        );
        let is_free = matches!(self.clock, Clock::Simulated(_)) && !is_impatient;
        let mut extra_events = if is_free { MAX_EXTRA_EVENTS } else { 0 };
        while self.run.unanswered().next().is_some() {
            let now = self.now();
            let silence = self.run.silence(now);
            if silence >= patience {
                if extra_events == 0 || silence >= MAX_PATIENCE {
                    break;
                }
                extra_events -= 1;
            }
            self.run.handle_timeout(now);
            self.apply_process_actions()?;
            self.deliver(now)?;
            self.wait(Time::NEVER)?;
        }
        Ok(())
    }

    /// Moves all wall clocks to the furthest that any has been ahead. A correct node may wait for its clock to
    /// catch up after a jump back.
    fn heal_clocks(&mut self) -> Result<(), RunError> {
        let offsets = self
            .control
            .plan
            .iter()
            .flat_map(|plan| &plan.faults)
            .filter_map(|fault| match fault.action {
                FaultAction::Clock { offset_ms, .. } => Some(offset_ms.max(0)),
                _ => None,
            });
        let Some(offset_ms) = offsets.max() else {
            return Ok(());
        };
        self.wall_clock_offsets.fill(Some(offset_ms));
        self.names
            .nodes()
            .try_for_each(|node| self.set_wall_clock(node))
    }
}
