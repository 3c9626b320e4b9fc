//! The pace of Maelstrom on machines of any size. A model replays the phases of a recorded run under a simulated clock.

use std::num::NonZeroUsize;
use std::sync::Mutex;

use bench_data::record::RunOutcome;
use bench_evidence::options::engine::EngineKind;

use super::*;
use crate::engine::RunRequest;
use crate::engine::child::footprint::JVM_BYTES;

/// The seconds and the processor seconds of Maelstrom 0.2.4 with the bundled `tree` at 10 ms, with the settings of 3e.
const RECORDED: [(Phase, f64, f64); 4] = [
    (Phase::Starting, 10.4, 11.0),
    (Phase::Operations, 20.1, 11.1),
    (Phase::Recovery, 12.7, 2.0),
    (Phase::Checking, 3.5, 5.7),
];
const STEP: Duration = Duration::from_millis(100);

struct Machine {
    cores: usize,
    free_gigabytes: u64,
    /// The cores that each node needs beyond the recorded ones.
    cores_per_node: f64,
    /// The operations of an undisturbed run.
    operations: u64,
    /// With more runs in their operations, each loses `lost_percent` of them.
    max_undisturbed: usize,
    lost_percent: u64,
    fixed_resource: Option<String>,
    load: Mutex<Load>,
}

#[derive(Default)]
struct Load {
    cores: f64,
    /// The number of runs in each phase.
    runs: [usize; 4],
    most_runs: usize,
    most_measuring: usize,
}

impl Machine {
    fn new(cores: usize) -> Machine {
        Machine {
            cores,
            free_gigabytes: 4 * cores as u64,
            cores_per_node: 0.0,
            operations: 2000,
            max_undisturbed: usize::MAX,
            lost_percent: 7,
            fixed_resource: None,
            load: Mutex::default(),
        }
    }

    /// Takes `cores` for `seconds`, or for longer if the phase computes and must share them. Returns the most runs that
    /// were in their operations meanwhile.
    async fn pass(&self, phase: Phase, mut seconds: f64, cores: f64) -> usize {
        {
            let mut load = self.load.lock().unwrap();
            load.cores += cores;
            load.runs[phase as usize] += 1;
            load.most_runs = load.most_runs.max(load.runs.iter().sum());
        }

        let mut measuring = 0;
        while seconds > 0.0 {
            tokio::time::sleep(STEP).await;
            let load = self.load.lock().unwrap();
            let speed = match phase {
                Phase::Starting | Phase::Checking => (self.cores as f64 / load.cores).min(1.0),
                Phase::Operations | Phase::Recovery => 1.0,
            };
            seconds -= speed * STEP.as_secs_f64();
            measuring = measuring.max(load.runs[Phase::Operations as usize]);
        }

        let mut load = self.load.lock().unwrap();
        load.cores -= cores;
        load.runs[phase as usize] -= 1;
        load.most_measuring = load.most_measuring.max(measuring);
        measuring
    }
}

impl Execute for Machine {
    fn kind(&self) -> EngineKind {
        EngineKind::Maelstrom
    }

    fn default_deadline(&self, _: &RunSpec) -> Duration {
        Duration::MAX
    }

    async fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        _: StopSignal,
    ) -> Result<EngineResult, RunInterrupted> {
        let mut metrics = bench_data::examples::example(10, 1)
            .measured
            .figures
            .unwrap();
        metrics.operations = Some(self.operations);
        for (phase, seconds, cpu) in RECORDED {
            progress.enter(phase);
            if phase != Phase::Operations {
                self.pass(phase, seconds, cpu / seconds).await;
                continue;
            }

            let nodes = request.run.settings.node_count as f64;
            let cores = cpu / seconds + nodes * self.cores_per_node;
            if self.pass(phase, seconds, cores).await > self.max_undisturbed {
                metrics.operations = Some(self.operations * (100 - self.lost_percent) / 100);
            }
            progress.set_footprint(Footprint {
                cores,
                memory_bytes: JVM_BYTES,
                fixed_resource: self.fixed_resource.clone(),
            });
        }
        Ok(RunOutcome::of(metrics, Duration::MAX, || None).into())
    }
}

#[derive(Debug, Default)]
struct Swept {
    seconds: u64,
    attempts: usize,
    warnings: usize,
    /// Those of each run's last attempt.
    operations: HashMap<usize, u64>,
    most_runs: usize,
    most_measuring: usize,
    known_cost: Option<KnownCost>,
}

impl Events for Swept {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.warnings += usize::from(matches!(event, Event::Warned(_)));
        Ok(())
    }

    fn node(&mut self, _: usize, job: &Job) -> anyhow::Result<NodeCommand> {
        Ok(job.node.clone())
    }

    fn is_of_one_build(&mut self, _: usize, _: &Job, _: bool) -> bool {
        true
    }

    fn completed(&mut self, index: usize, _: &Job, completed: &Completed) -> anyhow::Result<()> {
        self.attempts += 1;
        self.operations.insert(
            index,
            completed
                .finished
                .outcome
                .metrics()
                .unwrap()
                .operations
                .unwrap(),
        );
        Ok(())
    }
}

async fn sweep(machine: Machine, runs: usize) -> Swept {
    let cores = NonZeroUsize::new(machine.cores).unwrap();
    let pacing = Pacing::for_maelstrom(cores, Memory::new(machine.free_gigabytes << 30));
    sweep_at(pacing, machine, runs).await
}

async fn sweep_at(pacing: Pacing, machine: Machine, runs: usize) -> Swept {
    let folder = tempfile::tempdir().unwrap();
    sweep_jobs(
        pacing,
        machine,
        &tests::jobs(&vec![10; runs], folder.path()),
    )
    .await
}

async fn sweep_jobs(pacing: Pacing, machine: Machine, jobs: &[Job]) -> Swept {
    let schedule = Schedule {
        pacing,
        start_cost: Duration::ZERO,
        deadline: None,
        latest_start: None,
    };
    let machine = Arc::new(machine);

    let mut swept = Swept::default();
    let begin = tokio::time::Instant::now();
    let pacing = execute(&machine, jobs, &schedule, StopSignal::never(), &mut swept)
        .await
        .unwrap();

    let load = machine.load.lock().unwrap();
    Swept {
        seconds: begin.elapsed().as_secs(),
        most_runs: load.most_runs,
        most_measuring: load.most_measuring,
        known_cost: pacing.known_cost(&jobs[0].run.settings),
        ..swept
    }
}

/// Makes a sweep on `machine` that recalls the cost of a `first` one.
async fn sweep_after(first: &Swept, machine: Machine, runs: usize) -> Swept {
    let folder = tempfile::tempdir().unwrap();
    let jobs = tests::jobs(&vec![10; runs], folder.path());
    let cores = NonZeroUsize::new(machine.cores).unwrap();
    let mut pacing = Pacing::for_maelstrom(cores, Memory::new(machine.free_gigabytes << 30));
    pacing.recall(&jobs[0].run, first.known_cost.as_ref().unwrap());
    pacing.size_first_group(&Vec::from_iter(jobs.iter().map(|job| job.run.clone())));
    sweep_jobs(pacing, machine, &jobs).await
}

#[tokio::test(start_paused = true)]
async fn a_known_cost_saves_the_run_that_is_alone() {
    let first = sweep(Machine::new(8), 8).await;
    let second = sweep_after(&first, Machine::new(8), 8).await;
    assert_eq!([first.most_measuring, second.most_measuring], [7, 8]);
    assert!(second.seconds < first.seconds, "{second:?}");
}

#[tokio::test(start_paused = true)]
async fn a_disturbed_first_group_is_repeated() {
    let first = sweep(Machine::new(8), 1).await;
    let busy = Machine {
        max_undisturbed: 6,
        ..Machine::new(8)
    };
    let second = sweep_after(&first, busy, 8).await;
    assert!(second.attempts > 8);
    assert!(
        second.operations.values().all(|&made| made == 2000),
        "{second:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn on_a_slower_day_one_run_is_alone_and_nothing_is_repeated() {
    // If no run is left to be made alone, one is repeated for that.
    for (cores, runs, attempts) in [(2, 8, 8), (8, 30, 30), (2, 4, 5), (8, 8, 9)] {
        let slower = || Machine {
            operations: 1750,
            ..Machine::new(cores)
        };
        let fast_day = sweep(Machine::new(cores), 1).await;
        let remembering = sweep_after(&fast_day, slower(), runs).await;
        let fresh = sweep(slower(), runs).await;

        assert_eq!([remembering.attempts, remembering.warnings], [attempts, 0]);
        assert!(
            attempts > runs || remembering.seconds <= fresh.seconds + 5,
            "{remembering:?} {fresh:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_cost_of_a_busy_day_hides_no_lost_operations() {
    for (cores, max_undisturbed, runs) in [(2, 1, 2), (2, 1, 8), (8, 6, 8), (8, 6, 30)] {
        let busy = Machine {
            operations: 1700,
            ..Machine::new(cores)
        };
        let idle = Machine {
            max_undisturbed,
            lost_percent: 15,
            ..Machine::new(cores)
        };
        let busy_day = sweep(busy, 1).await;
        let swept = sweep_after(&busy_day, idle, runs).await;

        assert!(swept.attempts > runs);
        assert!(
            swept.operations.values().all(|&made| made == 2000),
            "{cores} cores: {swept:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_share_of_operations_in_an_older_entry_is_ignored() {
    let known = sweep(Machine::new(2), 1).await.known_cost.unwrap();
    let entry = toml::to_string(&known).unwrap();
    let older = format!("share_of_operations = 0.85\n{entry}");
    assert_eq!(toml::from_str(&older), Ok(known));
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_fixed_port_leaves_no_known_cost() {
    let fixed_resource = Some("port 8080".to_owned());
    let swept = sweep(
        Machine {
            fixed_resource,
            ..Machine::new(8)
        },
        2,
    )
    .await;
    assert_eq!(swept.known_cost, None);
}

/// With `--nocapture`, this prints how long the sweeps take in the model, whose runs are never late:
///
/// | runs | 2 cores | 8 cores | 32 cores |
/// |--:|--:|--:|--:|
/// | 8 | 186 s | 79 s | 77 s |
/// | 18 | 377 s | 147 s | 79 s |
/// | 60 | 1179 s | 338 s | 113 s |
#[tokio::test(start_paused = true)]
async fn slow_groups_grow_with_the_cores() {
    for (cores, largest_groups) in [
        (1, [1, 1, 1]),
        (2, [2, 2, 2]),
        (8, [7, 8, 8]),
        (32, [7, 17, 32]),
    ] {
        for (runs, group) in [8, 18, 60].into_iter().zip(largest_groups) {
            let swept = sweep(Machine::new(cores), runs).await;
            println!(
                "{runs} runs on {cores} cores: {} simulated seconds",
                swept.seconds
            );
            assert_eq!(swept.most_measuring, group);
            assert_eq!(swept.attempts, runs);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_memory_limits_the_runs_of_both_overlapping_groups() {
    for (free_gigabytes, runs) in [(0, 1), (2, 2), (8, 8)] {
        let swept = sweep(
            Machine {
                free_gigabytes,
                ..Machine::new(32)
            },
            30,
        )
        .await;
        assert_eq!(swept.most_runs, runs);
        assert_eq!(swept.most_measuring, runs);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_needs_a_core_measures_alone_and_still_overlaps() {
    let swept = sweep(
        Machine {
            cores_per_node: 1.0 / 25.0,
            ..Machine::new(2)
        },
        6,
    )
    .await;
    assert_eq!(
        [swept.most_measuring, swept.most_runs, swept.attempts],
        [1, 2, 6]
    );
}

#[tokio::test(start_paused = true)]
async fn small_runs_do_not_size_the_groups_of_large_ones() {
    let folder = tempfile::tempdir().unwrap();
    let mut jobs = tests::jobs(&[10; 12], folder.path());
    for job in &mut jobs[..3] {
        job.run.settings.node_count = 5;
    }
    // Four runs with 5 nodes would fit, but only one with 25, even beside a small one.
    let machine = Machine {
        cores_per_node: 0.22,
        ..Machine::new(8)
    };
    let pacing = Pacing::for_maelstrom(NonZeroUsize::new(8).unwrap(), Memory::new(32 << 30));

    let swept = sweep_jobs(pacing, machine, &jobs).await;
    assert_eq!([swept.most_measuring, swept.attempts], [2, 12]);
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_fixed_port_never_meets_another_run() {
    let fixed_resource = Some("port 8080".to_owned());
    assert_eq!(
        sweep(
            Machine {
                fixed_resource,
                ..Machine::new(8)
            },
            4
        )
        .await
        .most_runs,
        1
    );
}

#[tokio::test(start_paused = true)]
async fn runs_that_lose_operations_are_repeated_with_fewer() {
    for (cores, max_undisturbed) in [(2, 1), (8, 6), (32, 12)] {
        let swept = sweep(
            Machine {
                max_undisturbed,
                ..Machine::new(cores)
            },
            18,
        )
        .await;
        assert!(swept.attempts > 18);
        assert!(
            swept.operations.values().all(|&made| made == 2000),
            "{cores}: {swept:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_makes_few_operations_alone_repeats_nothing() {
    let swept = sweep(
        Machine {
            operations: 1660,
            ..Machine::new(8)
        },
        18,
    )
    .await;
    assert_eq!(
        [swept.attempts, swept.warnings, swept.most_measuring],
        [18, 0, 8]
    );
}

#[tokio::test(start_paused = true)]
async fn given_jobs_are_kept_and_lost_operations_get_a_warning() {
    let four = Pacing::new(Jobs::fixed(NonZeroUsize::new(4).unwrap()));
    let swept = sweep_at(
        four,
        Machine {
            max_undisturbed: 2,
            ..Machine::new(2)
        },
        8,
    )
    .await;
    assert_eq!([swept.attempts, swept.warnings, swept.most_runs], [8, 8, 4]);
}
