use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use bench_data::record::{RunOutcome, Status};
use bench_data::spec::SweepSpec;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::parallel::cores;
use node::StrategyKind;
use tokio::sync::watch;

use super::group_size::Limit;
use super::*;
use crate::engine::RunRequest;

/// A fake engine. A run's batch timeout sets its duration, and certain values trigger failures.
#[derive(Default)]
struct Mock {
    running: Mutex<(usize, usize)>,
    deadlines: Mutex<Vec<Duration>>,
    tries: AtomicU32,
    /// When the operations of each run began.
    beginnings: Mutex<Vec<tokio::time::Instant>>,
}

impl Execute for Mock {
    fn kind(&self) -> EngineKind {
        EngineKind::Embedded
    }

    fn default_deadline(&self, run: &RunSpec) -> Duration {
        run.settings.time_limit + Duration::from_millis(7)
    }

    async fn run(
        &self,
        request: RunRequest,
        progress: Progress,
        mut stop: StopSignal,
    ) -> Result<EngineResult, RunInterrupted> {
        {
            let mut running = self.running.lock().unwrap();
            running.0 += 1;
            running.1 = running.1.max(running.0);
        }
        let ms = request.run.batch_timeout_ms().unwrap();
        if ms == 42 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        progress.enter(Phase::Operations);
        while request.directory.join(hold::FILE).exists() && ms == 42 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        self.beginnings
            .lock()
            .unwrap()
            .push(tokio::time::Instant::now());
        self.deadlines.lock().unwrap().push(request.deadline);
        assert_ne!(ms, 13, "the test's panic");
        if ms % 10 == 7 {
            // The directory of a run that is tried again is empty.
            let tries = self.tries.fetch_add(1, Ordering::Relaxed) + 1;
            self.running.lock().unwrap().0 -= 1;
            fs::write(request.directory.join("left"), "").unwrap();
            assert_eq!(fs::read_dir(&request.directory).unwrap().count(), 1);
            return Ok(match (ms, tries) {
                (17, 2) => RunOutcome::failed(Status::Invalid, "the node's fault"),
                _ => RunOutcome::failed(Status::Crashed, "the harness's fault").transient(),
            }
            .into());
        }
        if ms % 10 == 9 {
            // Simulate a machine that is late with more than two runs at a time.
            tokio::time::sleep(Duration::from_millis(ms)).await;
            let mut running = self.running.lock().unwrap();
            let late = Duration::from_millis(if running.0 > 2 || ms == 89 { 50 } else { 0 });
            running.0 -= 1;
            let metrics = bench_data::examples::example(ms, 1)
                .measured
                .figures
                .unwrap();
            let outcome = match ms {
                69 if running.0 > 0 => {
                    RunOutcome::failed(Status::LostValues, "another cluster has emptied the file")
                }
                79 => RunOutcome::failed(Status::LostValues, "in time or not"),
                _ => RunOutcome::of(metrics, Duration::MAX, || None),
            };
            return Ok(EngineResult {
                timer_p99: Some(late),
                ..outcome.into()
            });
        }
        if ms % 10 == 5 {
            tokio::time::sleep(Duration::from_millis(1)).await;
            progress.enter(Phase::Recovery);
        }
        let ended = tokio::select! {
            () = stop.at_least(Stop::Soon) => Err(RunInterrupted),
            () = tokio::time::sleep(Duration::from_millis(ms)) => {
                Ok(RunOutcome::failed(Status::Invalid, format!("seed {:?}", request.run.seed)).into())
            }
        };
        self.running.lock().unwrap().0 -= 1;
        ended
    }
}

#[derive(Default)]
struct Log {
    lines: Vec<String>,
    attempts: Vec<u32>,
    late: usize,
    overlap: Option<Overlap>,
    has_groups: bool,
    excuses_failures: bool,
    fail_at: Option<usize>,
    /// The index of the run during which the node is rebuilt.
    mixed: Option<usize>,
    stop_at: Option<(usize, watch::Sender<Stop>)>,
}

impl Events for Log {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        match event {
            Event::Started(index, _) => self.lines.push(format!("start {index}")),
            Event::Entered(_, phase) => {
                std::assert_matches!(phase, Phase::Operations | Phase::Recovery)
            }
            Event::Abandoned(index) => self.lines.push(format!("abandon {index}")),
            Event::Paced(jobs, why) => {
                assert!(
                    !matches!(why, Pace::Cost(0.1..)),
                    "a mock starts no process"
                );
                self.lines.push(format!("{jobs} at a time"));
            }
            Event::Noted(text) | Event::Warned(text) => self.lines.push(text.to_owned()),
            other => panic!("the scheduler reports {other:?}"),
        }
        Ok(())
    }

    fn node(&mut self, _: usize, job: &Job) -> anyhow::Result<NodeCommand> {
        Ok(job.node.clone())
    }

    fn is_of_one_build(&mut self, index: usize, _: &Job, _: bool) -> bool {
        std::mem::take(&mut self.mixed) != Some(index)
    }

    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()> {
        let outcome = &completed.finished.outcome;
        self.lines.push(format!("end {index} {}", outcome.status()));
        self.attempts.push(completed.attempts);
        self.late += usize::from(completed.is_late);
        if outcome.reason().starts_with("seed") {
            assert_eq!(outcome.reason(), format!("seed {:?}", job.run.seed));
        }
        if let Some((at, sender)) = &self.stop_at
            && *at == index
        {
            sender.send(Stop::Soon).unwrap();
        }
        anyhow::ensure!(self.fail_at != Some(index), "the disk is full");
        Ok(())
    }
}

/// Creates a run with the default settings and a batch timeout of `ms`.
pub(super) fn run_at(ms: u64) -> RunSpec {
    let timeouts = [Duration::from_millis(ms)];
    SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &timeouts)
        .runs()
        .unwrap()
        .remove(0)
}

/// Creates a job for each timeout, with its directory in `folder`.
pub(super) fn jobs(timeouts: &[u64], folder: &Path) -> Vec<Job> {
    let job = |(index, run): (usize, RunSpec)| Job {
        max_messages: None,
        has_long_partition: false,
        node: NodeCommand {
            bin: "/bin/node".into(),
            ..NodeCommand::default()
        },
        name: index.to_string(),
        directory: folder.join(index.to_string()),
        run,
    };
    timeouts
        .iter()
        .copied()
        .map(run_at)
        .enumerate()
        .map(job)
        .collect()
}

struct Bench {
    mock: Arc<Mock>,
    log: Log,
    result: anyhow::Result<Pacing>,
}

async fn bench(timeouts: &[u64], at_once: usize, log: Log) -> Bench {
    let jobs = Jobs::fixed(NonZeroUsize::new(at_once).unwrap());
    bench_with(timeouts, jobs, log).await
}

async fn bench_with(timeouts: &[u64], at_once: Jobs, mut log: Log) -> Bench {
    let folder = tempfile::tempdir().unwrap();
    let mut pacing = Pacing::new(at_once);
    pacing.overlap = log.overlap.unwrap_or(Overlap::Never);
    if log.overlap.is_some() || log.has_groups {
        pacing.start = Start::InTurn;
    }
    pacing.retries_failures_alone = log.excuses_failures;
    let schedule = Schedule {
        pacing,
        start_cost: Duration::ZERO,
        deadline: None,
        latest_start: None,
    };
    let (sender, receiver) = watch::channel(Stop::No);
    if let Some((_, stop)) = &mut log.stop_at {
        *stop = sender;
    }
    let mock = Arc::new(Mock::default());
    let result = execute(
        &mock,
        &jobs(timeouts, folder.path()),
        &schedule,
        StopSignal::new(receiver),
        &mut log,
    )
    .await;
    Bench { mock, log, result }
}

#[tokio::test(start_paused = true)]
async fn one_run_may_start_during_the_recovery_of_another() {
    for (overlap, most) in [(None, 1), (Some(Overlap::AtOnce), 2)] {
        let bench = bench(
            &[15, 25, 35, 45],
            1,
            Log {
                overlap,
                ..Log::default()
            },
        )
        .await;
        bench.result.unwrap();
        assert_eq!(bench.mock.running.lock().unwrap().1, most);
    }
}

#[tokio::test(start_paused = true)]
async fn a_group_of_known_cost_is_overlapped_once_its_nodes_are_quiet() {
    let two = Jobs {
        most: NonZeroUsize::new(2).unwrap(),
        now: None,
    };
    let begin = tokio::time::Instant::now();
    // Each run has 1 ms of operations, and then recovers for ten seconds.
    let timeouts = [10_005, 10_005, 10_005, 10_015, 10_005, 10_005];
    let bench = bench_with(
        &timeouts,
        two,
        Log {
            overlap: Some(Overlap::WhenQuiet),
            ..Log::default()
        },
    )
    .await;
    let beginnings = bench.mock.beginnings.lock().unwrap();
    let tenths: Vec<u128> = beginnings
        .iter()
        .map(|at| (*at - begin).as_millis() / 100)
        .collect();
    assert_eq!(tenths, [0, 100, 100, 125, 125, 225]);
}

#[test]
fn the_overlap_is_given_up_last() {
    let steps = |overlap| {
        let mut pacing = Pacing::new(Jobs::fixed(NonZeroUsize::new(2).unwrap()));
        pacing.overlap = overlap;
        [(); 3].map(|()| {
            (
                pacing.reduce_concurrency(&[&run_at(10); 2]),
                pacing.size().get(),
                pacing.overlap,
            )
        })
    };
    let (apart, no_further) = ((true, 1, Overlap::Never), (false, 1, Overlap::Never));
    assert_eq!(
        steps(Overlap::WhenQuiet),
        [(true, 1, Overlap::WhenQuiet), apart, no_further]
    );
    assert_eq!(
        steps(Overlap::AtOnce),
        [(true, 1, Overlap::AtOnce), apart, no_further]
    );
}

#[tokio::test(start_paused = true)]
async fn a_result_is_handed_on_before_the_next_run_starts() {
    let bench = bench(&[10, 20, 30], 1, Log::default()).await;
    bench.result.unwrap();
    assert_eq!(
        bench.log.lines,
        [
            "start 0",
            "end 0 invalid",
            "start 1",
            "end 1 invalid",
            "start 2",
            "end 2 invalid"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn as_many_run_at_a_time_as_asked_for() {
    let bench = bench(&[10, 20, 30, 40, 50], 2, Log::default()).await;
    assert_eq!(bench.mock.running.lock().unwrap().1, 2);
    assert_eq!(
        bench.log.lines[..4],
        ["start 0", "start 1", "end 0 invalid", "start 2"]
    );
}

#[tokio::test(start_paused = true)]
async fn the_first_run_of_unknown_nodes_is_alone_and_says_how_many_follow() {
    let two = Jobs {
        most: NonZeroUsize::new(2).unwrap(),
        now: None,
    };
    let bench = bench_with(&[10, 20, 30], two, Log::default()).await;
    assert_eq!(
        bench.log.lines[..5],
        [
            "start 0",
            "end 0 invalid",
            "2 at a time",
            "start 1",
            "start 2"
        ],
        "{:?}",
        bench.log.lines
    );
}

#[tokio::test(start_paused = true)]
async fn a_group_starts_only_when_the_one_before_has_ended() {
    let log = bench(
        &[10, 20, 30],
        2,
        Log {
            has_groups: true,
            ..Log::default()
        },
    )
    .await
    .log;
    assert_eq!(
        log.lines[..5],
        [
            "start 0",
            "start 1",
            "end 0 invalid",
            "end 1 invalid",
            "start 2"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn the_runs_of_a_group_begin_together_although_they_are_launched_in_turn() {
    let (begin, runs) = (tokio::time::Instant::now(), cores().get() + 1);
    let bench = bench(
        &vec![42; runs],
        runs,
        Log {
            has_groups: true,
            ..Log::default()
        },
    )
    .await;
    let beginnings = bench.mock.beginnings.lock().unwrap();
    assert!(
        beginnings[0] - begin >= Duration::from_millis(20),
        "a launch takes 10 ms"
    );
    assert!(beginnings[runs - 1] - beginnings[0] <= Duration::from_millis(2));
}

#[tokio::test(start_paused = true)]
async fn a_run_that_fails_beside_others_is_tried_alone() {
    let ours = || Log {
        has_groups: true,
        excuses_failures: true,
        ..Log::default()
    };
    let shared_file = bench(&[69; 4], 2, ours()).await.log;
    assert_eq!(shared_file.attempts, [1, 1, 2, 1, 1]);
    assert_eq!(
        shared_file
            .lines
            .iter()
            .filter(|line| line.ends_with(" ok"))
            .count(),
        4
    );
    // One repetition shows that the node is at fault.
    let broken = bench(&[79; 6], 2, ours()).await;
    assert_eq!(
        (broken.log.attempts, broken.result.unwrap().size().get()),
        (vec![1, 1, 2, 1, 1, 1, 1], 2)
    );
}

#[tokio::test(start_paused = true)]
async fn late_runs_are_saved_and_then_repeated_at_a_lower_pace_unless_they_are_late_alone_too() {
    let (eight, groups) = (Jobs::fixed(NonZeroUsize::new(8).unwrap()), || Log {
        has_groups: true,
        ..Log::default()
    });
    let log = bench(&[99; 8], 4, groups()).await.log;
    assert_eq!(
        (log.late, &log.attempts[..]),
        (3, &[1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2][..]),
        "{:?}",
        log.lines
    );
    assert_eq!(
        log.lines
            .iter()
            .filter(|line| line.ends_with(" at a time"))
            .collect::<Vec<_>>(),
        ["3 at a time", "2 at a time"]
    );
    let always_late = bench(&[89; 8], 2, groups()).await.log;
    assert_eq!((always_late.late, always_late.attempts), (8, vec![1; 8]));
    // A late run is not retried if it ran alone.
    let alone = bench(&[89], 1, Log::default()).await.log;
    assert_eq!((alone.late, alone.attempts), (1, vec![1]));
    // Nor is one that lost values.
    let failed = bench_with(&[79; 8], eight, Log::default()).await.log;
    assert!(
        failed.late > 0 && failed.attempts == [1; 8],
        "{:?}",
        failed.lines
    );
}

#[test]
fn the_first_run_and_the_last_group_take_time() {
    let eight = Jobs::fixed(NonZeroUsize::new(8).unwrap());
    let groups = |jobs: Jobs, runs| jobs.duration(runs, Duration::from_secs(1)).as_secs();
    assert_eq!(
        [0, 1, 8, 9, 18].map(|runs| groups(eight, runs)),
        [0, 1, 1, 2, 3]
    );
    let unknown = Jobs { now: None, ..eight };
    assert_eq!(
        [0, 1, 8, 9, 18].map(|runs| groups(unknown, runs)),
        [0, 1, 2, 2, 4]
    );
}

#[tokio::test(start_paused = true)]
async fn the_engine_says_when_a_run_is_given_up_unless_the_user_does() {
    let bench = bench(&[10], 1, Log::default()).await;
    let of_engine =
        bench_harness::settings::Settings::default().time_limit + Duration::from_millis(7);
    assert_eq!(*bench.mock.deadlines.lock().unwrap(), [of_engine]);
    let jobs_of_one = Jobs::fixed(NonZeroUsize::MIN);
    let schedule = Schedule {
        pacing: Pacing::new(jobs_of_one),
        start_cost: Duration::ZERO,
        deadline: Some(Duration::from_secs(1)),
        latest_start: None,
    };
    let folder = tempfile::tempdir().unwrap();
    let job = &jobs(&[10], folder.path())[0];
    let request = prepare(job, job.node.clone(), &schedule, &Mock::default()).unwrap();
    assert_eq!(request.deadline, Duration::from_secs(1));
}

#[tokio::test(start_paused = true)]
async fn a_panic_costs_one_run() {
    let bench = bench(&[10, 13, 20], 1, Log::default()).await;
    bench.result.unwrap();
    assert_eq!(bench.log.lines[2..4], ["start 1", "end 1 crashed"]);
    assert_eq!(bench.log.lines[5], "end 2 invalid");
}

#[tokio::test(start_paused = true)]
async fn failures_of_the_harness_are_retried_and_those_of_the_node_are_not() {
    let until_the_node_fails = bench(&[17, 20], 1, Log::default()).await.log;
    assert_eq!(
        until_the_node_fails.lines[..5],
        [
            "start 0",
            "abandon 0",
            "start 1",
            "end 1 invalid",
            "start 0"
        ]
    );
    assert_eq!(until_the_node_fails.attempts, [1, 2]);
    let for_ever = bench(&[27], 1, Log::default()).await.log;
    assert_eq!(
        (for_ever.lines.last().unwrap().as_str(), for_ever.attempts),
        ("end 0 runner-failed", vec![MAX_ATTEMPTS])
    );
}

#[tokio::test(start_paused = true)]
async fn no_run_starts_after_the_latest_start() {
    let folder = tempfile::tempdir().unwrap();
    let latest_start = Some(Instant::now() - Duration::from_millis(1));
    let jobs_of_one = Jobs::fixed(NonZeroUsize::MIN);
    let schedule = Schedule {
        pacing: Pacing::new(jobs_of_one),
        start_cost: Duration::ZERO,
        deadline: None,
        latest_start,
    };
    let mut log = Log::default();
    let mock = Arc::new(Mock::default());
    let ended = execute(
        &mock,
        &jobs(&[10], folder.path()),
        &schedule,
        StopSignal::never(),
        &mut log,
    )
    .await;
    assert!(ended.is_ok() && log.lines.is_empty(), "{:?}", log.lines);
}

#[tokio::test(start_paused = true)]
async fn a_run_with_nodes_of_two_builds_is_repeated() {
    let log = bench(
        &[10, 20],
        1,
        Log {
            mixed: Some(0),
            ..Log::default()
        },
    )
    .await
    .log;
    let again = [
        "start 0",
        "abandon 0",
        "start 1",
        "end 1 invalid",
        "start 0",
        "end 0 invalid",
    ];
    assert_eq!(
        (log.lines, log.attempts),
        (again.map(str::to_owned).into(), vec![1, 2])
    );
}

#[tokio::test(start_paused = true)]
async fn a_stop_ends_running_runs_and_starts_none() {
    let (sender, _) = watch::channel(Stop::No);
    let log = Log {
        stop_at: Some((0, sender)),
        ..Log::default()
    };
    let bench = bench(&[10, 1000, 2000], 2, log).await;
    bench.result.unwrap();
    assert_eq!(
        bench.log.lines,
        ["start 0", "start 1", "end 0 invalid", "abandon 1"]
    );
}

#[tokio::test(start_paused = true)]
async fn a_result_that_cannot_be_kept_ends_the_sweep() {
    let bench = bench(
        &[10, 20, 30],
        1,
        Log {
            fail_at: Some(1),
            ..Log::default()
        },
    )
    .await;
    assert_eq!(bench.result.unwrap_err().to_string(), "the disk is full");
    assert_eq!(bench.log.lines.last().unwrap(), "end 1 invalid");
}

#[test]
fn a_group_names_what_limits_its_size() {
    let run = run_at(10);
    let group = |cores_of_run: Option<f64>, free_gigabytes: u64, waiting: usize| {
        let cores = NonZeroUsize::new(4).unwrap();
        let mut pacing = Pacing::for_maelstrom(cores, Memory::new(free_gigabytes << 30));
        if let Some(used) = cores_of_run {
            pacing.count_usage(&run, used);
        }
        let active = 1;
        let group = pacing.fill_group(&vec![&run; waiting], active);
        (group.positions.len(), group.limit)
    };

    assert_eq!(group(None, 16, 9), (1, Limit::UnknownCost));
    assert_eq!(group(Some(0.5), 16, 3), (3, Limit::NoMoreRuns));
    assert_eq!(group(Some(0.5), 4, 9), (3, Limit::Memory));
    // The last run waits for a group of its own, like any other.
    assert_eq!(group(Some(0.5), 16, 5), (4, Limit::Launches));

    let cores = Limit::Cores {
        needed: 3.0,
        budget: 4.0,
    };
    assert_eq!(group(Some(1.5), 16, 9), (2, cores));
}

#[test]
fn a_slow_launch_limits_a_group_unless_its_size_is_given() {
    let eight = Jobs::fixed(NonZeroUsize::new(8).unwrap());
    let most = |jobs: Jobs, launch_ms: u64| {
        let mut pacing = Pacing::new(jobs);
        pacing.cores = 2;
        pacing.count_launch(Duration::from_millis(launch_ms), Duration::from_secs(1));
        pacing.jobs.most.get()
    };
    assert_eq!(
        [100, 400, 3000].map(|ms| most(Jobs { now: None, ..eight }, ms)),
        [8, 3, 1]
    );
    assert_eq!(most(eight, 3000), 8);
}

#[test]
fn the_cheapest_run_joins_an_expensive_one_under_maelstrom() {
    let mut pacing = Pacing::for_maelstrom(NonZeroUsize::new(2).unwrap(), Memory::new(32 << 30));
    let runs = [10, 20, 2000, 500].map(run_at);
    for (run, cores) in runs.iter().zip([1.0, 0.9, 0.5, 0.6]) {
        pacing.count_usage(run, cores);
    }
    pacing.size_first_group(&runs);
    assert_eq!(pacing.jobs.now, NonZeroUsize::new(2));
    assert_eq!(pacing.fill_group(&runs.each_ref(), 0).positions, [0, 2]);
}
