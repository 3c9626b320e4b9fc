//! The one rule for runs that can disturb each other: when the next may start, and what a finished one teaches.
//!
//! - Runs start in *waves*. Their clusters are launched in turn, and begin their operations together, since a launch
//!   beside busy nodes shifts timers ([`bench_test::runner::hold`]).
//! - A wave is as large as the processor time of the runs so far allows.
//! - A run that was late or failed beside others is repeated with less company, unless that happens alone too.

use std::num::NonZeroUsize;
use std::time::Duration;

use super::jobs::{Jobs, affordable};
use crate::engine::Phase;
use crate::record::attempts::RetryReason;

/// A run in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Active {
    pub wave: usize,
    pub phase: Phase,
    /// After faults, the nodes have work to do until the run ends.
    pub has_faults: bool,
}

/// What went wrong in a run, if other runs can cause that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    /// 1 % of its messages were this late.
    Late(Duration),
    SlowStart,
    /// The nodes of two runs may have shared a file or a port.
    Failed,
}

impl Symptom {
    pub(super) fn retry_reason(self) -> RetryReason {
        match self {
            Symptom::Late(_) => RetryReason::Late,
            Symptom::SlowStart => RetryReason::SlowStart,
            Symptom::Failed => RetryReason::FailedBesideOthers,
        }
    }
}

/// The pace of a sweep. The sweeps of one search pass it on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pacing {
    pub jobs: Jobs,
    /// If not, a run starts as soon as another has ended.
    pub has_waves: bool,
    /// Whether a wave starts while the one before waits for its final reads.
    pub overlaps: bool,
    /// Whether the company of a run is our choice, and not that of `--jobs`, and so must not fail it.
    pub excuses_failures: bool,
    /// The cores that the finished runs have used in all, and their number, if that decides the size of a wave.
    usage: Option<(f64, u32)>,
    /// The highest lateness of a late run that had the machine to itself.
    lateness_alone: Duration,
}

impl Pacing {
    /// Creates the pace of runs that do not disturb each other.
    pub fn new(jobs: Jobs) -> Pacing {
        let usage = jobs.now.is_none().then_some((0.0, 0));
        Pacing {
            jobs,
            has_waves: false,
            overlaps: false,
            excuses_failures: false,
            usage,
            lateness_alone: Duration::ZERO,
        }
    }

    pub(super) fn size(&self) -> NonZeroUsize {
        self.jobs.now.unwrap_or(NonZeroUsize::MIN)
    }

    /// Returns the wave in which a run may start now. The `latest` wave has started `started` runs.
    pub(super) fn admit(
        &self,
        active: &[Active],
        (latest, started): (usize, usize),
        cores: usize,
    ) -> Option<usize> {
        let is_over = |run: &Active| matches!(run.phase, Phase::Recovery | Phase::Checking);
        let own = || active.iter().filter(|run| run.wave == latest);
        if !self.has_waves {
            return (active.len() < self.size().get())
                .then_some(latest + usize::from(started >= self.size().get()));
        }
        if (1..self.size().get()).contains(&started) && own().count() == started && !own().any(is_over) {
            return (own().filter(|run| run.phase == Phase::Starting).count() < cores.div_ceil(2))
                .then_some(latest);
        }
        // Only one wave may linger, which bounds the memory.
        let may_linger = |run: &Active| {
            self.overlaps && self.jobs.now.is_some() && run.wave == latest && is_over(run) && !run.has_faults
        };
        active.iter().all(may_linger).then_some(latest + 1)
    }

    /// Counts a run that has `used` this many cores.
    pub(super) fn count_usage(&mut self, used: f64) {
        self.usage = self.usage.map(|(sum, runs)| (sum + used, runs + 1));
    }

    /// Sizes the next wave by the mean usage of all runs. Returns that mean if the size changes.
    pub(super) fn resize(&mut self, cores: usize) -> Option<f64> {
        let mean = self.usage.filter(|(_, runs)| *runs > 0).map(|(sum, runs)| sum / f64::from(runs))?;
        let size = affordable(mean, cores as f64, self.jobs.most);
        (self.jobs.now.replace(size) != Some(size)).then_some(mean)
    }

    /// Notes a symptom of a run that had no company.
    pub(super) fn observe_alone(&mut self, symptom: Symptom) {
        match symptom {
            Symptom::Late(p99) => self.lateness_alone = self.lateness_alone.max(p99),
            Symptom::SlowStart | Symptom::Failed => self.excuses_failures = false,
        }
    }

    /// Returns whether a run's company may be the cause of its symptom.
    pub(super) fn suspects_company(&self, symptom: Symptom) -> bool {
        match symptom {
            Symptom::Late(p99) => p99 > 2 * self.lateness_alone,
            Symptom::SlowStart => true,
            Symptom::Failed => self.excuses_failures,
        }
    }

    /// Gives up the overlap, or else halves the waves. Returns false if runs are strictly apart already.
    pub(super) fn slow_down(&mut self) -> bool {
        if std::mem::take(&mut self.overlaps) {
            return true;
        }
        NonZeroUsize::new(self.size().get() / 2).map(|half| self.jobs = Jobs::fixed(half)).is_some()
    }

    /// Returns how long a run of the duration `each` holds up the next wave.
    pub fn interval(&self, each: Duration, recovery: Duration) -> Duration {
        if self.overlaps { each.saturating_sub(recovery) } else { each }
    }
}
