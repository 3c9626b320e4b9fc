//! The one rule for runs that can disturb each other: when the next may start, and what a finished one teaches.
//!
//! - Runs start in *waves*. Their clusters are launched in turn, and begin their operations together, since a launch
//!   beside busy nodes shifts timers ([`bench_runner::runner::hold`]).
//! - A wave is as large as the processor time of its own runs allows, and the time that they take to launch.
//! - It may start while the wave before waits for its final reads ([`Overlap`]).
//! - A run that was late or failed beside others is repeated in a smaller wave, unless that happens alone too.

use std::num::NonZeroUsize;
use std::time::Duration;

use bench_runner::parallel::cores;

use super::jobs::Jobs;
use super::overlap::Overlap;
use super::usage::{Timeout, Usage};
use crate::engine::Phase;
use crate::record::attempts::RetryReason;

/// A run in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Active {
    pub wave: usize,
    pub phase: Phase,
    /// Whether the next wave may be launched beside it.
    pub is_quiet: bool,
}

/// What went wrong in a run, if other runs can cause that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    /// 1 % of its messages were this late.
    Late(Duration),
    SlowStart,
    /// The nodes of two runs may have shared a file or a port.
    Failed,
}

impl Disturbance {
    pub(super) fn retry_reason(self) -> RetryReason {
        match self {
            Disturbance::Late(_) => RetryReason::Late,
            Disturbance::SlowStart => RetryReason::SlowStart,
            Disturbance::Failed => RetryReason::FailedBesideOthers,
        }
    }
}

/// The pace of a sweep. The sweeps of one search pass it on.
#[derive(Clone, Debug)]
pub(crate) struct Pacing {
    pub jobs: Jobs,
    /// If not, a run starts as soon as another has ended.
    pub has_waves: bool,
    pub overlap: Overlap,
    /// Whether running beside others is our choice, and not that of `--jobs`, and so must not fail it.
    pub excuses_failures: bool,
    /// `None` if the size of a wave is fixed.
    usage: Option<Usage>,
    /// The highest lateness of a late run that had the machine to itself.
    lateness_alone: Duration,
}

impl Pacing {
    /// Creates the pace of runs that do not disturb each other.
    pub fn new(jobs: Jobs) -> Pacing {
        let usage = jobs.now.is_none().then(|| Usage::new(cores().get()));
        Pacing {
            jobs,
            has_waves: false,
            overlap: Overlap::Never,
            excuses_failures: false,
            usage,
            lateness_alone: Duration::ZERO,
        }
    }

    pub(super) fn size(&self) -> NonZeroUsize {
        self.jobs.now.unwrap_or(NonZeroUsize::MIN)
    }

    /// Returns the wave in which a run may start now. The `latest` wave has started runs with these `timeouts`.
    pub(super) fn admit(
        &self,
        active: &[Active],
        (latest, timeouts): (usize, &[Timeout]),
        cores: usize,
    ) -> Option<usize> {
        let started = timeouts.len();
        let is_over = |run: &Active| matches!(run.phase, Phase::Recovery | Phase::Checking);
        let own = || active.iter().filter(|run| run.wave == latest);
        if !self.has_waves {
            return (active.len() < self.size().get())
                .then_some(latest + usize::from(started >= self.size().get()));
        }
        if (1..self.size().get()).contains(&started)
            && own().count() == started
            && !own().any(is_over)
        {
            return (own().filter(|run| run.phase == Phase::Starting).count() < cores.div_ceil(2))
                .then_some(latest);
        }
        // The cost of a run is known only once it has ended, and the size of the next wave depends on it.
        let is_measured =
            |usage: &Usage| timeouts.iter().all(|timeout| usage.has_measured(*timeout));
        let may_overlap =
            self.overlap != Overlap::Never && self.usage.as_ref().is_none_or(is_measured);
        // Only one wave may linger, which bounds the memory.
        let may_linger = |run: &Active| may_overlap && run.wave == latest && run.is_quiet;
        active.iter().all(may_linger).then_some(latest + 1)
    }

    /// Counts a run that has `used` this many cores.
    pub(super) fn count_usage(&mut self, timeout: Timeout, used: f64) {
        if let Some(usage) = &mut self.usage {
            usage.count(timeout, used);
        }
    }

    /// Keeps waves so small that the first cluster waits no longer than `patience` for the others, each of which takes
    /// `launch`. Returns whether that lowers the limit.
    pub(super) fn count_launch(
        &mut self,
        launch: Duration,
        patience: Duration,
        cores: usize,
    ) -> bool {
        let turns = 1.0 + patience.div_duration_f64(launch).floor();
        let most = NonZeroUsize::new((turns * cores.div_ceil(2) as f64) as usize)
            .unwrap_or(NonZeroUsize::MIN);
        let is_lower = self.usage.is_some() && most < self.jobs.most;
        if is_lower {
            self.jobs.most = most;
        }
        is_lower
    }

    /// Chooses the runs of the next wave among the `next` ones, and makes that its size. Returns their positions, and the
    /// cores of the first. Returns `None` if the size does not depend on the runs.
    pub(super) fn fill_wave(&mut self, next: &[Timeout]) -> Option<(Vec<usize>, f64)> {
        let usage = self.usage.as_ref()?;
        let cores = usage.cores_of(*next.first()?)?;
        let mut chosen = usage.pack(next.iter().copied());
        chosen.truncate(self.jobs.most.get());
        let size = if chosen.len() < next.len() {
            chosen.len()
        } else {
            // The last runs of a sweep leave room, which the estimates for the next sweep need to know.
            usage
                .pack(next.iter().copied().cycle().take(self.jobs.most.get()))
                .len()
        };
        self.jobs.now = NonZeroUsize::new(size);
        Some((chosen, cores))
    }

    pub(super) fn count_punctual_wave(&mut self) {
        if let Some(usage) = &mut self.usage {
            usage.count_punctual_wave();
        }
    }

    /// Notes a disturbance of a run that was alone.
    pub(super) fn observe_alone(&mut self, disturbance: Disturbance) {
        match disturbance {
            Disturbance::Late(p99) => self.lateness_alone = self.lateness_alone.max(p99),
            Disturbance::SlowStart | Disturbance::Failed => self.excuses_failures = false,
        }
    }

    /// Returns whether other runs may be the cause of a disturbance.
    pub(super) fn blames_other_runs(&self, disturbance: Disturbance) -> bool {
        match disturbance {
            Disturbance::Late(p99) => p99 > 2 * self.lateness_alone,
            Disturbance::SlowStart => true,
            Disturbance::Failed => self.excuses_failures,
        }
    }

    /// Gives up one thing after a `wave` that was too much: one run, or the overlap. Returns false if runs are strictly
    /// apart already.
    pub(super) fn step_back(&mut self, wave: &[Timeout]) -> bool {
        let fewer = NonZeroUsize::new(wave.len().min(self.size().get()).saturating_sub(1));
        // Maelstrom's overlap is busy, and so the first suspect. A quiet one is the last.
        let Some(fewer) = fewer.filter(|_| self.overlap != Overlap::AtOnce) else {
            return std::mem::replace(&mut self.overlap, Overlap::Never) != Overlap::Never;
        };
        match &mut self.usage {
            Some(usage) => usage.step_back(wave),
            None => self.jobs.most = fewer,
        }
        self.jobs.now = Some(fewer);
        true
    }

    pub(super) fn keep_apart(&mut self) {
        self.overlap = Overlap::Never;
        self.usage = None;
        self.jobs = Jobs::fixed(NonZeroUsize::MIN);
    }
}
