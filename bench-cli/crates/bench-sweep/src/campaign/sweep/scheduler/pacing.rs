//! Decides when the next run may start, and adjusts the number of concurrent runs so that they do not disturb each
//! other's measurements.
//!
//! - Runs start in *launch groups*: sets of runs whose clusters are launched at about the same time. Launching a
//!   cluster while other nodes are busy would start its nodes further apart, and so offset their timers ([`Start`]).
//! - A run whose CPU cost is unknown, such as the first, is a group of its own. The size of any other group is
//!   limited by the CPU usage of its runs, by the time that they take to launch, and by the free memory.
//! - A group may start while the previous group waits for its final reads ([`Overlap`]).
//! - If a run had late messages, failed or issued too few operations while other runs were active, it is repeated
//!   with fewer concurrent runs, unless the same problem also occurs in a run that executes alone. Too few operations
//!   are judged only after such a run.

use std::num::NonZeroUsize;
use std::time::Duration;

use bench_data::record::attempts::RetryReason;
use bench_data::spec::RunSpec;
use bench_evidence::parallel::cores;
use bench_harness::settings::Settings;

use super::group_size::{Limit, NextGroup};
use super::jobs::Jobs;
use super::known_cost::KnownCost;
use super::memory::Memory;
use super::operations::{Operations, OperationsAlone};
use super::overlap::Overlap;
use super::usage::Usage;
use crate::engine::Phase;
use crate::engine::child::footprint::Footprint;

/// The fraction of the cores that runs may use on average. Nodes work in bursts, and respond late if all
/// cores are busy.
const MAX_CPU_SHARE: f64 = 0.75;

/// The average number of cores that Maelstrom's analysis of one run uses during the operations of the next run: 6 CPU
/// seconds in 20 s. The analysis has a low priority and yields to the nodes' bursts of work, so Maelstrom runs need
/// no further CPU reserve.
const ANALYSIS_CORES: f64 = 0.3;

/// The delay between successive batches of JVMs in a launch group, as a fraction of the time that one run takes to
/// launch. Launch times vary by less than this fraction.
const STAGGER: f64 = 0.15;
const MAX_LAUNCH: Duration = Duration::from_secs(30);

/// How the runs of a sweep start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// Each run starts as soon as a slot is free, without waiting for a group.
    Rolling,
    /// Runs start in groups. The clusters of a group are launched a few at a time, and each is
    /// [held](bench_runner::runner::hold) before its first operation until all are ready.
    InTurn,
    /// Runs start in groups, and the runs of a group start in parallel. Maelstrom cannot be paused before its first
    /// operation, so a [small delay](Pacing::delay) staggers the launches of the clusters instead.
    Together,
}

/// A run in progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Active {
    pub(crate) group: usize,
    pub(crate) phase: Phase,
    /// Whether the next launch group may start although this run is still active.
    pub(crate) is_quiet: bool,
}

/// A problem in a run that concurrent runs may have caused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    /// Messages were delivered late. The value is the 99th percentile of the lateness.
    Late(Duration),
    FewOperations(Operations),
    SlowStart,
    /// The run failed, perhaps because its nodes shared a file or a port with the nodes of a concurrent run.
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

/// How many runs execute concurrently and how they start, with the measurements that these choices are based on. The
/// sweeps of one search hand this state from one to the next.
#[derive(Clone, Debug)]
pub(crate) struct Pacing {
    pub(crate) jobs: Jobs,
    pub(crate) start: Start,
    pub(crate) overlap: Overlap,
    /// Whether a run that fails in parallel with other runs is retried alone. This is the case if the scheduler chose
    /// the concurrency, and not the user with `--jobs`: the scheduler's choice must not make a correct node fail.
    pub(crate) retries_failures_alone: bool,
    /// `None` if the size of a group is fixed.
    usage: Option<Usage>,
    /// The highest lateness of a late run that had the machine to itself.
    lateness_alone: Duration,
    pub(super) operations_alone: OperationsAlone,
    /// `None` if the memory does not limit the runs.
    memory: Option<Memory>,
    /// The time from the start of a run to its first operation, measured while no other run was active.
    launch: Duration,
    pub(super) cores: usize,
}

impl Pacing {
    /// Creates the pacing for runs that do not disturb each other, and so need no launch groups.
    pub(crate) fn new(jobs: Jobs) -> Pacing {
        let usage = jobs
            .now
            .is_none()
            .then(|| Usage::new(MAX_CPU_SHARE * cores().get() as f64));
        Pacing {
            jobs,
            start: Start::Rolling,
            overlap: Overlap::Never,
            retries_failures_alone: false,
            usage,
            lateness_alone: Duration::ZERO,
            operations_alone: OperationsAlone::default(),
            memory: None,
            launch: Duration::ZERO,
            cores: cores().get(),
        }
    }

    /// Creates the pacing for Maelstrom runs when `--jobs` is not given.
    pub(crate) fn for_maelstrom(cores: NonZeroUsize, memory: Memory) -> Pacing {
        let most = cores.min(memory.max_runs());
        let now = (most == NonZeroUsize::MIN).then_some(most);
        Pacing {
            start: Start::Together,
            overlap: if memory.max_runs().get() > 1 {
                Overlap::AtOnce
            } else {
                Overlap::Never
            },
            retries_failures_alone: true,
            usage: Some(Usage::new(cores.get() as f64)),
            memory: Some(memory),
            cores: cores.get(),
            ..Pacing::new(Jobs { most, now })
        }
    }

    /// Returns what runs with `settings` have cost. Returns `None` if the next sweep should measure that again, because a run
    /// was late although it was alone, or because runs cannot be made in parallel.
    pub(crate) fn known_cost(&self, settings: &Settings) -> Option<KnownCost> {
        if !self.lateness_alone.is_zero() {
            return None;
        }
        Some(KnownCost {
            launch: self.launch,
            memory_bytes: self.memory?.run_bytes(),
            timeouts: self.usage.as_ref()?.at_timeouts(settings)?,
        })
    }

    /// Takes over what an earlier sweep has measured with the settings of `run`.
    pub(crate) fn recall(&mut self, run: &RunSpec, known: &KnownCost) {
        for cost in &known.timeouts {
            let measured = RunSpec {
                batch_timeout: cost.timeout,
                ..run.clone()
            };
            self.count_usage(&measured, cost.cores);
        }
        if let Some(memory) = &mut self.memory {
            memory.count_run(known.memory_bytes);
        }
        self.launch = self.launch.max(known.launch).min(MAX_LAUNCH);
    }

    /// Sets the size of the first group of `runs`, as far as their cost is known.
    pub(crate) fn size_first_group(&mut self, runs: &[RunSpec]) {
        self.fill_group(&Vec::from_iter(runs), 0);
    }

    /// Estimates how many runs with the same cost as `runs` fit into one group, assuming that no other group is using
    /// memory.
    fn estimate_group_size(&self, runs: &[&RunSpec]) -> usize {
        let most = self.jobs.most.get().min(self.free_memory_slots(0));
        let runs = runs.iter().copied().cycle().take(most);
        self.usage
            .as_ref()
            .map_or(most, |usage| usage.pack(runs).len().max(1))
    }

    /// Returns how many clusters may be launched at the same time. A launch takes two cores.
    fn concurrent_launches(&self) -> usize {
        self.cores.div_ceil(2)
    }

    /// Returns how many more runs fit into memory while `active` runs are executing.
    fn free_memory_slots(&self, active: usize) -> usize {
        self.memory.map_or(usize::MAX, |memory| {
            memory.max_runs().get().saturating_sub(active)
        })
    }

    pub(super) fn size(&self) -> NonZeroUsize {
        self.jobs.now.unwrap_or(NonZeroUsize::MIN)
    }

    /// Returns the index of the launch group in which another run may start now, or `None` if the run must wait.
    /// `latest` is the index of the most recent group, and `runs` are the runs that this group has started.
    pub(super) fn admit(
        &self,
        active: &[Active],
        latest: usize,
        runs: &[&RunSpec],
    ) -> Option<usize> {
        let started = runs.len();
        let is_over = |run: &Active| matches!(run.phase, Phase::Recovery | Phase::Checking);
        let in_latest = || active.iter().filter(|run| run.group == latest);
        if self.start == Start::Rolling {
            return (active.len() < self.size().get())
                .then_some(latest + usize::from(started >= self.size().get()));
        }

        if (1..self.size().get()).contains(&started)
            && in_latest().count() == started
            && !in_latest().any(is_over)
        {
            let launching = in_latest()
                .filter(|run| run.phase == Phase::Starting)
                .count();
            let may_join = match self.start {
                // A JVM that comes later would load its classes during the operations of the others.
                Start::Together => launching == started && self.free_memory_slots(active.len()) > 0,
                _ => launching < self.concurrent_launches(),
            };
            return may_join.then_some(latest);
        }

        // The size of the next group depends on the CPU cost of a run. With the embedded runner, that cost is known
        // only after the run has ended.
        let knows_cost = self.start == Start::Together
            || self
                .usage
                .as_ref()
                .is_none_or(|usage| runs.iter().all(|run| usage.has_measured(run)));
        // Start early only if a full group fits into memory. Waiting for a full group saves more time than starting a
        // smaller group early.
        let has_room = self.free_memory_slots(active.len()) >= self.estimate_group_size(runs);
        let may_overlap = self.overlap != Overlap::Never && knows_cost && has_room;
        // Only the latest group may still be active when the next one starts, which bounds the memory usage.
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

    /// Records that `run` kept `used` cores busy on average.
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

    /// Records that one cluster takes the time `launch` to start, and limits the group size so that the first cluster
    /// of a group waits at most `patience` for the rest. Returns whether the limit on concurrent runs was lowered.
    pub(super) fn count_launch(&mut self, launch: Duration, patience: Duration) -> bool {
        // A launch takes longer than `MAX_LAUNCH` only if the sweep was suspended, for example by Ctrl-Z.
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

    /// Chooses the runs of the next launch group from the queued runs in `next`, and sets the group size. `next` must
    /// not be empty.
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

        let most = self.jobs.most.get().min(self.free_memory_slots(active));
        let mut candidates: Vec<usize> = (0..next.len()).collect();
        if self.start == Start::Together {
            // The cheapest runs join the first, since expensive runs that only just fit are often late.
            let cost = |position: usize| usage.cores_of(next[position]).unwrap_or(f64::INFINITY);
            candidates[1..].sort_by(|&a, &b| cost(a).total_cmp(&cost(b)));
        }
        let packed = usage.pack(candidates.iter().map(|&position| next[position]));
        let mut positions =
            Vec::from_iter(packed.into_iter().take(most).map(|index| candidates[index]));
        positions.sort_unstable();

        let mut size = positions.len();
        let limit = if size == next.len() {
            // The last runs of a sweep may not fill a group. Store the size of a full group, since the time estimates
            // for the next sweep use it.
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

    pub(super) fn count_undisturbed_group(&mut self) {
        if let Some(usage) = &mut self.usage {
            usage.count_undisturbed_group();
        }
    }

    /// Records the lateness of a run that was late although no other run was active.
    pub(super) fn count_lateness_alone(&mut self, p99: Duration) {
        self.lateness_alone = self.lateness_alone.max(p99);
    }

    /// Returns whether other runs may be the cause of a disturbance.
    pub(super) fn blames_other_runs(&self, disturbance: Disturbance) -> bool {
        match disturbance {
            Disturbance::Late(p99) => p99 > 2 * self.lateness_alone,
            // A user who gives `--jobs` has chosen the concurrency, so the run causes a warning and is not repeated.
            Disturbance::FewOperations(operations) => {
                self.start == Start::Together && self.operations_alone.exceed(operations)
            }
            Disturbance::SlowStart => true,
            Disturbance::Failed => self.retries_failures_alone,
        }
    }

    /// Reduces concurrency after `group` was disturbed: makes later groups smaller or, if they cannot shrink further,
    /// stops consecutive groups from overlapping. Returns `false` if runs already execute strictly one at a time.
    pub(super) fn reduce_concurrency(&mut self, group: &[&RunSpec]) -> bool {
        let size = match self.start {
            // Shrink by a third. On a large machine, a sweep has too few groups to reach the right size in steps of
            // one run.
            Start::Together => group.len() * 2 / 3,
            Start::Rolling | Start::InTurn => group.len().min(self.size().get()).saturating_sub(1),
        };
        let Some(fewer) = NonZeroUsize::new(size) else {
            return std::mem::replace(&mut self.overlap, Overlap::Never) != Overlap::Never;
        };
        match &mut self.usage {
            Some(usage) => usage.lower_budget(group, size),
            None => self.jobs.most = self.jobs.most.min(fewer),
        }
        self.jobs.now = Some(fewer.min(self.size()));
        true
    }

    /// Returns whether the measured cost of the runs still sets the size of a group.
    pub(super) fn is_adaptive(&self) -> bool {
        self.usage.is_some()
    }

    pub(super) fn disable_concurrency(&mut self) {
        self.overlap = Overlap::Never;
        self.usage = None;
        self.jobs = Jobs::fixed(NonZeroUsize::MIN);
    }
}
