//! The one check that a run can be executed. Flags, plan files, sweeps and the search all ask here, so that a command
//! which one of them prints is never refused by another.

use bench_harness::settings::{InvalidSetting, Settings};

use super::{CrashPoint, TestConfig};
use crate::options::engine::ClockKind;
use crate::options::size_limits::{ensure_size_can_run, ensure_within_limits};

/// Fails if these settings do not go together, under any clock.
pub fn ensure_valid_settings(settings: &Settings) -> Result<(), InvalidSetting> {
    ensure_valid_for(settings, None)
}

fn ensure_valid_for(
    settings: &Settings,
    max_operations: Option<u64>,
) -> Result<(), InvalidSetting> {
    ensure_within_limits(settings)?;
    ensure_size_can_run(settings, max_operations)?;
    settings.workload.validate(settings)
}

impl TestConfig {
    pub fn ensure_valid(&self) -> Result<(), InvalidSetting> {
        ensure_valid_for(&self.settings, self.max_operations)?;
        if self.clock == ClockKind::Real && self.settings.nemesis.faults.has_power_loss() {
            return Err(InvalidSetting(
                "--nemesis power needs simulated time; remove --real-time".to_owned(),
            ));
        }
        match &self.output_kill {
            Some(CrashPoint { node, .. }) if !self.names.contains(node) => {
                Err(InvalidSetting(format!(
                    "--kill-after-output: there is no node {node:?}; nodes: {}",
                    self.names.join(", ")
                )))
            }
            _ => Ok(()),
        }
    }
}
