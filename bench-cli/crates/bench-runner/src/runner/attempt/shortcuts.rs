//! Decides whether the simulation's shortcuts made a node crash.
//!
//! One run without them cannot decide that. They change the order of threads, so a real race may vanish too. But a
//! race depends on the seed, and a node that notices a shortcut crashes with every seed.

use std::time::Duration;

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::judge::{Cause, Findings};
use bench_harness::history::History;

use super::Testbed;
use crate::runner::RunControl;
use crate::runner::short_run::ShortRun;

/// The number of seeds that must agree. A race that crashes half of all runs does so with a chance of 1 in 256.
const SEEDS: u64 = 4;

/// How long the trial runs go on after the time of the crash.
const MARGIN: Duration = Duration::from_secs(5);

/// How far a run got.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    CrashedInSetUp,
    Crashed,
    Survived,
}

impl Testbed {
    /// Discards this attempt if `findings` have a crash or a failed set-up that the shortcuts caused. They then stay
    /// off for this node. Only a node's first crash is examined.
    ///
    /// # Errors
    /// If a trial run is interrupted, or its files cannot be written.
    pub(in crate::runner) fn examine_crash(
        &self,
        spec: &TestConfig,
        control: &RunControl,
        history: &History,
        findings: &Findings,
    ) -> Result<(), RunError> {
        let crash = findings
            .iter()
            .find(|finding| matches!(finding.cause, Cause::Crash | Cause::SetUp));
        let is_in_doubt = self.machine.has_changed_runtime()
            && !self.is_discarded()
            && !findings.has(&Cause::DataRace);
        let crash = match crash {
            Some(crash) if is_in_doubt => crash,
            _ => return Ok(()),
        };
        if self.record.shortcut_crash.get().is_none() {
            let elapsed =
                Duration::from_nanos(history.events().last().map_or(0, |event| event.time));
            let mut spec = spec.clone();
            spec.settings.time_limit = spec.settings.time_limit.min(2 * elapsed + MARGIN);
            let headline = are_to_blame(spec, control)?.then(|| crash.sentence.clone());
            // A concurrent run may have set it first.
            let _ = self.record.shortcut_crash.set(headline);
        }
        self.has_shortcut_crash
            .set(matches!(self.record.shortcut_crash.get(), Some(Some(_))));
        Ok(())
    }
}

/// Returns whether each of several calm runs crashes with the shortcuts, and gets further without them.
fn are_to_blame(mut spec: TestConfig, control: &RunControl) -> Result<bool, RunError> {
    for _ in 0..SEEDS {
        let with = run_calmly(&spec, control, true)?;
        if with == Progress::Survived || run_calmly(&spec, control, false)? <= with {
            return Ok(false);
        }
        spec.seed = spec.seed.wrapping_add(1);
    }
    Ok(true)
}

/// Executes a run silently, without its faults, stalls and plan.
fn run_calmly(
    spec: &TestConfig,
    control: &RunControl,
    uses_shortcuts: bool,
) -> Result<Progress, RunError> {
    let calm = ShortRun::from_run(spec, control).without_faults();
    let outcome = calm.with_shortcuts(uses_shortcuts).start()?;
    match outcome.error {
        None | Some(RunError::Limit { .. } | RunError::NotSimulated(_)) => Ok(Progress::Survived),
        Some(RunError::Node { .. } | RunError::SetUp { .. })
            if outcome.history.events().is_empty() =>
        {
            Ok(Progress::CrashedInSetUp)
        }
        Some(RunError::Node { .. } | RunError::SetUp { .. }) => Ok(Progress::Crashed),
        Some(error @ (RunError::Interrupted(_) | RunError::Io(_) | RunError::Launch { .. })) => {
            Err(error)
        }
    }
}
