//! Power loss: before a node restarts, its files lose some of what it had not synced.

use std::path::PathBuf;

use bench_harness::address::NodeId;
use bench_harness::plural::count;

use super::Driver;
use crate::config::DATA_VARIABLE;
use crate::error::{RunError, with_path};
use crate::judge::{Cause, Finding};
use crate::runner::clock::Clock;

/// How many of the changes that one power loss has taken are named.
const MAX_NAMED: usize = 3;

/// What the power losses of a run have done.
#[derive(Debug, Default)]
pub(in crate::runner) struct PowerLog {
    /// A paragraph for each power loss that took something.
    pub(in crate::runner) losses: Vec<String>,
    /// Why a power loss was only a kill, for one file or for all.
    pub(in crate::runner) limit: Option<Finding>,
}

impl Driver<'_> {
    /// Has the tracer follow writes and syncs, if the run has power losses. Call this before any node starts.
    pub(super) fn track_disk(&self) -> Result<(), RunError> {
        if !self.spec.settings.nemesis.faults.has_power_loss() && !self.control.cuts_power() {
            return Ok(());
        }
        let given =
            self.spec.node.env.iter().rfind(|(name, _)| name == DATA_VARIABLE).map(|(_, path)| path.into());
        let Some(folder) = given.or_else(|| std::env::var_os(DATA_VARIABLE)).map(PathBuf::from) else {
            return Ok(());
        };
        let tracked =
            std::fs::create_dir_all(&folder).and_then(|()| self.testbed.machine.track_disk(&folder));
        Ok(tracked.map_err(|error| with_path("use", &folder, &error))?)
    }

    /// Applies a power loss to the files of a node that is about to restart, if it has had one.
    pub(super) fn apply_power_loss(&mut self, node: NodeId) -> Result<(), RunError> {
        let Some(at) = self.run.take_power_loss(node) else { return Ok(()) };
        // Not the time, so that a plan loses the same writes after other entries are deleted.
        let seed = self.spec.seed.rotate_left(32)
            ^ (u64::from(node.0) << 20 | u64::from(self.restarts[node.index()]));
        let loss = self.testbed.machine.lose_power(node.index(), seed)?;
        let name = self.names.of(node);
        let limit = match (&self.clock, loss.unmodelled.first()) {
            (Clock::Real(_), _) => {
                Some("power losses were only kills, since they need simulated time".to_owned())
            }
            (_, Some(file)) => Some(format!(
                "a power loss left {file} as it was, since {name} changes it by other means than writes, such as mmap"
            )),
            (_, None) => None,
        };
        self.power.limit =
            self.power.limit.take().or(limit.map(|text| Finding::new(Cause::UnmodelledPowerLoss, text)));
        if !loss.lost.is_empty() {
            let seconds = |nanos: u64| nanos.saturating_sub(self.origin()) as f64 / 1e9;
            let mut text = format!(
                "{name} lost power at {:.3} s. Of what it had not synced, that",
                seconds(at.as_nanos())
            );
            for (at, what) in loss.lost.iter().take(MAX_NAMED) {
                text += &format!("\n  {what}, made at {:.3} s", seconds(*at));
            }
            if loss.lost.len() > MAX_NAMED {
                text += &format!("\n  and took {}", count(loss.lost.len() - MAX_NAMED, "later change"));
            }
            self.power.losses.push(text);
        }
        Ok(())
    }
}
