//! The one rule for runs that can disturb each other: when the next may start, and what a finished one teaches.
//!
//! - Runs start in *launch groups*, since a launch beside busy nodes shifts timers ([`Start`]).
//! - A run of unknown cost, such as the first, is alone. Any other group is as large as the processor time of its own
//!   runs allows, and the time that they take to launch, and the memory.
//! - It may start while the group before waits for its final reads ([`Overlap`]).
//! - A run that was late, failed or lost operations beside others is repeated in a smaller group, unless that happens
//!   alone too.

use std::num::NonZeroUsize;
use std::time::Duration;

use bench_runner::parallel::cores;

use super::group_size::{Limit, NextGroup};
use super::jobs::Jobs;
use super::memory::Memory;
use super::operations::{Operations, OperationsAlone};
use super::overlap::Overlap;
use super::usage::Usage;
use crate::engine::Phase;
use crate::engine::child::footprint::Footprint;
use crate::record::attempts::RetryReason;
use crate::spec::RunSpec;

/// The fraction of the cores that runs may use on average. Nodes work in bursts, and respond late if all
/// cores are busy.
const MAX_CPU_SHARE: f64 = 0.75;

/// The cores that the analysis of a run of Maelstrom takes during the operations of the next: 6 processor seconds in 20 s.
/// It has a low priority and yields to bursts, so a group of Maelstrom needs no further reserve.
const ANALYSIS_CORES: f64 = 0.3;

/// How far apart the JVMs of a group are spawned, as a share of the time that one takes to start. Start times differ
/// by less than this share.
const STAGGER: f64 = 0.15;
const MAX_LAUNCH: Duration = Duration::from_secs(30);

/// How the runs of a sweep start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// Each as soon as another has ended.
    Rolling,
    /// In groups whose clusters are launched in turn, and [held](bench_runner::runner::hold) until all are ready.
    InTurn,
    /// In groups whose runs start side by side. Maelstrom cannot be held, so a [small delay](Pacing::delay) keeps the
    /// launches of their nodes apart.
    Together,
}

/// A run in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Active {
    pub group: usize,
    pub phase: Phase,
    /// Whether the next group may be launched beside it.
    pub is_quiet: bool,
}

/// What went wrong in a run, if other runs can cause that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    /// 1 % of its messages were this late.
    Late(Duration),
    FewOperations(Operations),
    SlowStart,
    /// The nodes of two runs may have shared a file or a port.
    Failed,
}

impl Disturbance {
    pub(super) fn retry_reason(self) -> RetryReason {
        match self {
            Disturbance::Late(_) | Disturbance::FewOperations(_) => RetryReason::Late,
            Disturbance::SlowStart => RetryReason::SlowStart,
            Disturbance::Failed => RetryReason::FailedBesideOthers,
        }
    }
}

/// The pace of a sweep. The sweeps of one search pass it on.
#[derive(Clone, Debug)]
pub(crate) struct Pacing {
    pub jobs: Jobs,
    pub start: Start,
    pub overlap: Overlap,
    /// Whether running beside others is our choice, and not that of `--jobs`, and so must not fail it.
    pub excuses_failures: bool,
    /// `None` if the size of a group is fixed.
    usage: Option<Usage>,
    /// The highest lateness of a late run that had the machine to itself.
    lateness_alone: Duration,
    pub(super) operations_alone: OperationsAlone,
    /// `None` if the memory does not limit the runs.
    memory: Option<Memory>,
    /// How long a run alone has taken to begin its operations.
    launch: Duration,
    pub(super) cores: usize,
}

impl Pacing {
    /// Creates the pace of runs that do not disturb each other.
    pub fn new(jobs: Jobs) -> Pacing {
        let usage = jobs
            .now
            .is_none()
            .then(|| Usage::new(MAX_CPU_SHARE * cores().get() as f64));
        Pacing {
            jobs,
            start: Start::Rolling,
            overlap: Overlap::Never,
            excuses_failures: false,
            usage,
            lateness_alone: Duration::ZERO,
            operations_alone: OperationsAlone::default(),
            memory: None,
            launch: Duration::ZERO,
            cores: cores().get(),
        }
    }

    /// Creates the pace of Maelstrom without `--jobs`.
    pub fn for_maelstrom(cores: NonZeroUsize, memory: Memory) -> Pacing {
        let most = cores.min(memory.max_runs());
        let now = (most == NonZeroUsize::MIN).then_some(most);
        Pacing {
            start: Start::Together,
            overlap: if memory.max_runs().get() > 1 {
                Overlap::AtOnce
            } else {
                Overlap::Never
            },
            excuses_failures: true,
            usage: Some(Usage::new(cores.get() as f64)),
            memory: Some(memory),
            cores: cores.get(),
            ..Pacing::new(Jobs { most, now })
        }
    }

    /// Returns the size of a group of such `runs`, if no other group takes memory.
    fn group_like(&self, runs: &[&RunSpec]) -> usize {
        let most = self.jobs.most.get().min(self.room_beside(0));
        let runs = runs.iter().copied().cycle().take(most);
        self.usage
            .as_ref()
            .map_or(most, |usage| usage.pack(runs).len().max(1))
    }

    /// Returns how many clusters may be launched at the same time. A launch takes two cores.
    fn concurrent_launches(&self) -> usize {
        self.cores.div_ceil(2)
    }

    /// Returns how many runs the memory has room for, beside `active` ones.
    fn room_beside(&self, active: usize) -> usize {
        self.memory.map_or(usize::MAX, |memory| {
            memory.max_runs().get().saturating_sub(active)
        })
    }

    pub(super) fn size(&self) -> NonZeroUsize {
        self.jobs.now.unwrap_or(NonZeroUsize::MIN)
    }

    /// Returns the group in which a run may start now. The `latest` group has started these `runs`.
    pub(super) fn admit(
        &self,
        active: &[Active],
        latest: usize,
        runs: &[&RunSpec],
    ) -> Option<usize> {
        let started = runs.len();
        let is_over = |run: &Active| matches!(run.phase, Phase::Recovery | Phase::Checking);
        let own = || active.iter().filter(|run| run.group == latest);
        if self.start == Start::Rolling {
            return (active.len() < self.size().get())
                .then_some(latest + usize::from(started >= self.size().get()));
        }

        if (1..self.size().get()).contains(&started)
            && own().count() == started
            && !own().any(is_over)
        {
            let launching = own().filter(|run| run.phase == Phase::Starting).count();
            let may_join = match self.start {
                // A JVM that comes later would load its classes during the operations of the others.
                Start::Together => launching == started && self.room_beside(active.len()) > 0,
                _ => launching < self.concurrent_launches(),
            };
            return may_join.then_some(latest);
        }

        // The size of the next group depends on the cost of a run, which our own runner tells only once it has ended.
        let knows_cost = self.start == Start::Together
            || self
                .usage
                .as_ref()
                .is_none_or(|usage| runs.iter().all(|run| usage.has_measured(run)));
        // A whole group gains more than a part of one that starts early.
        let has_room = self.room_beside(active.len()) >= self.group_like(runs);
        let may_overlap = self.overlap != Overlap::Never && knows_cost && has_room;
        // Only one group may linger, which bounds the memory.
        let may_linger = |run: &Active| may_overlap && run.group == latest && run.is_quiet;
        active.iter().all(may_linger).then_some(latest + 1)
    }

    /// Returns how long the run at this `position` of its group waits before it is spawned. If too many are launched at
    /// once, nodes start so far apart that their timers add latency.
    pub(super) fn delay(&self, position: usize) -> Duration {
        match self.start {
            Start::Together => self
                .launch
                .mul_f64(STAGGER * (position / self.concurrent_launches()) as f64),
            Start::Rolling | Start::InTurn => Duration::ZERO,
        }
    }

    /// Counts a run that has `used` this many cores.
    pub(super) fn count_usage(&mut self, run: &RunSpec, used: f64) {
        if let Some(usage) = &mut self.usage {
            usage.count(run, used);
        }
    }

    pub(super) fn count_footprint(&mut self, run: &RunSpec, footprint: &Footprint) {
        self.count_usage(run, footprint.cores + ANALYSIS_CORES);
        if let Some(memory) = &mut self.memory {
            memory.count_run(footprint.memory_bytes);
        }
    }

    /// Keeps groups so small that the first cluster waits no longer than `patience` for the others, each of which takes
    /// `launch`. Returns whether that lowers the limit.
    pub(super) fn count_launch(&mut self, launch: Duration, patience: Duration) -> bool {
        // A longer launch is that of a suspended sweep.
        self.launch = launch.min(MAX_LAUNCH);
        let turns = 1.0 + patience.div_duration_f64(launch).floor();
        let most = NonZeroUsize::new((turns * self.concurrent_launches() as f64) as usize)
            .unwrap_or(NonZeroUsize::MIN);
        let is_lower =
            self.start != Start::Together && self.usage.is_some() && most < self.jobs.most;
        if is_lower {
            self.jobs.most = most;
        }
        is_lower
    }

    pub(super) fn cores_of(&self, run: &RunSpec) -> Option<f64> {
        self.usage.as_ref()?.cores_of(run)
    }

    /// Chooses the runs of the next group among the `next` ones, of which there is at least one, and sets its size.
    pub(super) fn fill_group(&mut self, next: &[&RunSpec], active: usize) -> NextGroup {
        let Some(usage) = &self.usage else {
            return NextGroup {
                positions: (0..next.len().min(self.size().get())).collect(),
                limit: Limit::Fixed,
            };
        };
        if usage.cores_of(next[0]).is_none() {
            if self.size().get() > 1 {
                self.jobs.now = None;
            }
            return NextGroup {
                positions: vec![0],
                limit: Limit::UnknownCost,
            };
        }

        let most = self.jobs.most.get().min(self.room_beside(active));
        let mut positions = usage.pack(next.iter().copied());
        positions.truncate(most);

        let mut size = positions.len();
        let limit = if size == next.len() {
            // The last runs of a sweep leave room, which the estimates for the next sweep need to know.
            size = usage.pack(next.iter().copied().cycle().take(most)).len();
            Limit::NoMoreRuns
        } else if size == self.jobs.most.get() {
            Limit::Launches
        } else if size == most {
            Limit::Memory
        } else {
            let chosen = positions.iter().map(|&position| next[position]);
            Limit::Cores {
                needed: chosen.filter_map(|run| usage.cores_of(run)).sum(),
                budget: usage.budget(),
            }
        };
        self.jobs.now = NonZeroUsize::new(size);
        NextGroup { positions, limit }
    }

    pub(super) fn count_punctual_group(&mut self) {
        if let Some(usage) = &mut self.usage {
            usage.count_punctual_group();
        }
    }

    /// Notes that a run was late without other runs.
    pub(super) fn count_lateness_alone(&mut self, p99: Duration) {
        self.lateness_alone = self.lateness_alone.max(p99);
    }

    /// Returns whether other runs may be the cause of a disturbance.
    pub(super) fn blames_other_runs(&self, disturbance: Disturbance) -> bool {
        match disturbance {
            Disturbance::Late(p99) => p99 > 2 * self.lateness_alone,
            // Whoever gives `--jobs` has chosen the pace, and only gets a warning.
            Disturbance::FewOperations(operations) => {
                self.start == Start::Together && self.operations_alone.exceed(operations)
            }
            Disturbance::SlowStart => true,
            Disturbance::Failed => self.excuses_failures,
        }
    }

    /// Makes groups smaller after a disturbed `group`, or ends their overlap if they have only one run. Returns false if runs are strictly
    /// apart already.
    pub(super) fn step_back(&mut self, group: &[&RunSpec]) -> bool {
        let size = match self.start {
            // On a large machine, a sweep has too few groups to find its pace one run at a time.
            Start::Together => group.len() * 2 / 3,
            Start::Rolling | Start::InTurn => group.len().min(self.size().get()).saturating_sub(1),
        };
        let Some(fewer) = NonZeroUsize::new(size) else {
            return std::mem::replace(&mut self.overlap, Overlap::Never) != Overlap::Never;
        };
        match &mut self.usage {
            Some(usage) => usage.step_back(group, size),
            None => self.jobs.most = self.jobs.most.min(fewer),
        }
        self.jobs.now = Some(fewer.min(self.size()));
        true
    }

    /// Returns whether the measured cost of the runs still sets the size of a group.
    pub(super) fn is_adaptive(&self) -> bool {
        self.usage.is_some()
    }

    pub(super) fn keep_apart(&mut self) {
        self.overlap = Overlap::Never;
        self.usage = None;
        self.jobs = Jobs::fixed(NonZeroUsize::MIN);
    }
}
