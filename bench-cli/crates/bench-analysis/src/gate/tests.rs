use std::path::PathBuf;
use std::time::Duration;

use bench_data::examples::example;
use bench_data::record::{RunRecord, Status};
use bench_data::spec::{Limits, SweepSpec};
use bench_evidence::challenge::RunLimits;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::{ClockKind, EngineKind};
use node::StrategyKind;
use proptest::prelude::*;

use super::*;
use crate::compare::CompareOptions;
use crate::{SweepRuns, View, conclude};

mod purposes;

const TIMEOUTS: [u64; 3] = [100, 200, 300];

#[derive(Clone)]
struct StoredSweep {
    folder: PathBuf,
    records: Vec<RunRecord>,
    spec: Option<SweepSpec>,
    is_torn: bool,
}

fn gated<'a>(name: &str, sweep: &'a StoredSweep, runs: &'a SweepRuns) -> GatedSweep<'a> {
    let Some(spec) = &sweep.spec else {
        return GatedSweep::from_bare_csv(name, runs, sweep.is_torn);
    };
    let planned = Planned {
        spec,
        folder: sweep.folder.clone(),
        start: None,
        build: Default::default(),
        start_date: None,
        maelstrom: None,
        shard: None,
        is_search: false,
        plan: None,
    };
    GatedSweep::new(name, runs, planned)
}

/// Returns a finished sweep in `folder`. `factor` of a timeout and a repetition scales that run's latencies.
fn sweep(folder: &str, repetitions: u32, factor: impl Fn(u64, u32) -> f64) -> StoredSweep {
    let timeouts = TIMEOUTS.map(Duration::from_millis);
    let mut spec = SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts);
    spec.grid.repetitions = repetitions;
    spec.seed = folder.bytes().map(u64::from).sum();
    let record = |run: bench_data::spec::RunSpec| {
        let (timeout, repetition) = (run.batch_timeout_ms().unwrap(), run.repetition);
        RunRecord {
            run,
            ..example(timeout, repetition)
        }
        .with(|record| {
            let stable = record.stable_mut();
            for latency in [&mut stable.p50, &mut stable.p95, &mut stable.max] {
                let ms = latency.unwrap().as_millis() as f64 * factor(timeout, repetition)
                    + f64::from(repetition);
                *latency = Some(Duration::from_millis(ms as u64));
            }
        })
    };
    let records = spec.runs().unwrap().into_iter().map(record).collect();
    StoredSweep {
        folder: folder.into(),
        records,
        spec: Some(spec),
        is_torn: false,
    }
}

fn steady(folder: &str) -> StoredSweep {
    sweep(folder, 3, |_, _| 1.0)
}

fn without_plan(sweep: StoredSweep) -> StoredSweep {
    StoredSweep {
        spec: None,
        ..sweep
    }
}

fn ended(mut sweep: StoredSweep, timeout: u64, repetitions: &[u32], status: Status) -> StoredSweep {
    for record in &mut sweep.records {
        if record.batch_timeout_ms() == Some(timeout)
            && repetitions.contains(&record.run.repetition)
        {
            record.measured.status = status;
        }
    }
    sweep
}

fn compared_with(
    before: &StoredSweep,
    after: &StoredSweep,
    limits: &[Limits],
    required: Required,
) -> Gate {
    let runs = [before, after].map(|sweep| SweepRuns::from_rows(&sweep.records));
    let before = gated("old", before, &runs[0]);
    let after = gated("new", after, &runs[1]);
    regression(
        &before,
        &[after],
        (&CompareOptions::default(), limits),
        required,
    )
    .remove(0)
}

fn compared(before: &StoredSweep, after: &StoredSweep) -> Gate {
    compared_with(before, after, &[], Required::All)
}

fn held_to(sweep: &StoredSweep, condition: &str) -> Gate {
    let limits = [Limits::from(RunLimits {
        max: Some(Duration::from_millis(350)),
        ..RunLimits::default()
    })];
    let runs = SweepRuns::from_rows(&sweep.records);
    conditions(
        &gated("new", sweep, &runs),
        &[condition.parse().unwrap()],
        &conclude(&runs, View::new(&limits)),
    )
}

fn on_a_par(before: &StoredSweep, after: &StoredSweep) -> Gate {
    let runs = [before, after].map(|sweep| SweepRuns::from_rows(&sweep.records));
    parity(
        &gated("old", before, &runs[0]),
        &gated("new", after, &runs[1]),
        Required::All,
    )
}

/// Asserts that the answer, its sentences and its commands contain `expected`.
#[track_caller]
fn assert_says(gate: &Gate, expected: &str) {
    let said = match gate {
        Gate::Pass(covered) => format!("pass: {}", covered.sentences().join("; ")),
        Gate::Fail(reasons) => format!("fail: {}", reasons.join("; ")),
        Gate::Undecided(GateDoubt { missing, commands }) => {
            let commands: Vec<String> = commands
                .iter()
                .map(|command| command.line.render(Reader::Anyone))
                .collect();
            format!("undecided: {missing} $ {}", commands.join(" $ "))
        }
    };
    let parts: Vec<&str> = expected.split('…').collect();
    assert!(
        said.starts_with(parts[0]) && parts.iter().all(|part| said.contains(part)),
        "{said}"
    );
}

#[test]
fn no_data_is_no_pass() {
    assert_says(&Checks::default().close(Vec::new()), "undecided");
    let empty = StoredSweep {
        records: Vec::new(),
        ..steady("new")
    };
    for empty in [empty.clone(), without_plan(empty)] {
        for gate in [
            compared(&empty, &empty),
            compared(&steady("old"), &empty),
            compared(&empty, &steady("old")),
            on_a_par(&empty, &empty),
            held_to(&empty, "msgs_per_op > 2"),
            held_to(&empty, "unmet"),
        ] {
            assert_says(&gate, "undecided");
        }
    }
}

#[test]
fn a_pass_names_what_is_worse_but_not_gated() {
    let options = CompareOptions {
        figures: vec![bench_data::record::Metric::MsgsPerOp],
        ..CompareOptions::default()
    };
    let sweeps = [steady("old"), sweep("new", 3, |_, _| 1.5)];
    let runs = sweeps
        .each_ref()
        .map(|sweep| SweepRuns::from_rows(&sweep.records));
    let [before, after] = [0, 1].map(|index| gated("one", &sweeps[index], &runs[index]));
    let gate = regression(&before, &[after], (&options, &[]), Required::All).remove(0);
    assert_says(
        &gate,
        "pass: msgs/op is no worse…Worse, but not gated, since the baseline has no limit on it: median, max",
    );
}

#[test]
fn a_pass_says_what_it_could_have_seen() {
    assert_says(
        &compared(&steady("old"), &steady("new")),
        "pass: messages and latency are no worse (3 configurations). Changes below 3 % can go unnoticed.",
    );
    let noisy = |folder| {
        sweep(folder, 3, |_, repetition| {
            0.9 + 0.05 * f64::from(repetition)
        })
    };
    assert_says(
        &compared(&noisy("old"), &noisy("new")),
        "pass: …below 15 % can",
    );
    assert_says(
        &compared(&steady("old"), &sweep("new", 3, |_, _| 0.5)),
        "pass",
    );
    assert_says(
        &compared(&steady("old"), &sweep("new", 3, |_, _| 1.05)),
        "fail: hub is worse: +…% median latency",
    );
}

#[test]
fn missing_runs_leave_every_gate_undecided() {
    let mut cut = steady("new");
    cut.records.truncate(8);
    let failed_runner = ended(steady("new"), 200, &[2], Status::RunnerFailed);
    for short in [cut, failed_runner] {
        let expected =
            "undecided: new is unfinished: 8 of 9 runs are done $ bench-cli sweep --out new";
        assert_says(&compared(&steady("old"), &short), expected);
        assert_says(
            &compared(&short, &steady("old")),
            "undecided: old is unfinished",
        );
        assert_says(&on_a_par(&steady("old"), &short), expected);
        assert_says(&held_to(&short, "msgs_per_op > 2"), expected);
        let short = without_plan(short);
        for gate in [
            compared(&steady("old"), &short),
            on_a_par(&steady("old"), &short),
            held_to(&short, "unmet"),
        ] {
            assert_says(&gate, "undecided: …$ bench-cli sweep --engine simulated");
        }
    }
    let torn = StoredSweep {
        is_torn: true,
        ..without_plan(steady("new"))
    };
    assert_says(
        &held_to(&torn, "unmet"),
        "undecided: the last row of new is cut off",
    );
}

#[test]
fn a_failure_stands_in_an_unfinished_sweep_unless_more_runs_could_lift_it() {
    let mut slow = sweep("new", 3, |_, _| 3.0);
    slow.records.truncate(8);
    assert_says(&compared(&steady("old"), &slow), "fail");
    assert_says(
        &held_to(&slow, "stable_max_ms > 600"),
        "fail: stable_max_ms > 600 is true",
    );
    assert_says(&held_to(&slow, "unmet"), "undecided");
    assert_says(
        &held_to(&sweep("new", 3, |_, _| 3.0), "unmet"),
        "fail: the limits are not met",
    );
}

#[test]
fn a_part_of_the_baseline_passes_only_on_request() {
    let mut part = steady("new");
    part.records
        .retain(|record| record.batch_timeout_ms() != Some(300));
    part.spec
        .as_mut()
        .unwrap()
        .grid
        .give("batch_timeout", "100,200")
        .unwrap();
    let expected =
        "undecided: new lacks hub at 300 ms of old…--out new --batch-timeout 100,200,300 --runs 3";
    assert_says(&compared(&steady("old"), &part), expected);
    assert_says(&on_a_par(&steady("old"), &part), expected);
    assert_says(
        &compared_with(&steady("old"), &part, &[], Required::Subset),
        "pass: …2 configurations",
    );
    assert_says(&compared(&part, &steady("old")), "pass");

    let mut both = without_plan(steady("old"));
    let trees = steady("old")
        .records
        .into_iter()
        .map(|one| one.with(|run| run.run.strategy = Some(StrategyKind::Tree)));
    both.records.extend(trees);
    assert_says(
        &compared(&both, &steady("new")),
        "undecided: new lacks tree at 100 ms…--strategy hub,tree",
    );
}

#[test]
fn missing_values_are_named() {
    let mut blank = steady("new");
    blank.records[4].metrics_mut().stable = None;
    assert_says(
        &compared(&steady("old"), &blank),
        "undecided: passed runs of new lack median and max: hub at 200 ms",
    );
    assert_says(
        &compared(&blank, &steady("new")),
        "undecided: passed runs of old lack median and max",
    );
    assert_says(
        &on_a_par(&steady("old"), &blank),
        "undecided: passed runs of new lack median and p95 and max",
    );
    assert_says(
        &held_to(&blank, "stable_max_ms > 900"),
        "undecided: stable_max_ms is empty in 1 correct run",
    );
    blank
        .records
        .iter_mut()
        .for_each(|record| record.metrics_mut().stable = None);
    assert_says(
        &held_to(&blank, "unmet"),
        "undecided: max is missing for hub at 100 ms",
    );
}

#[test]
fn too_few_runs_ask_for_more() {
    let single = |folder, factor| sweep(folder, 1, move |_, _| factor);
    let more = "undecided: single runs…--out new --runs 3 $ …--out old";
    assert_says(&compared(&single("old", 1.0), &single("new", 6.0)), more);
    assert_says(
        &compared(&steady("old"), &single("new", 1.0)),
        "undecided: single runs",
    );
    assert_says(
        &on_a_par(&steady("old"), &single("new", 1.0)),
        "undecided: single runs",
    );
    assert_says(&held_to(&single("new", 1.0), "unmet"), "pass");
}

/// Scatters by a factor of 9, as with partitions.
fn wild(folder: &str, runs: u32, factor: f64) -> StoredSweep {
    sweep(folder, runs, |_, repetition| {
        factor * f64::from(1 + repetition % 3).powi(2)
    })
}

#[test]
fn the_commands_for_noisy_runs_decide_in_one_step() {
    let gate = compared(&wild("old", 3, 1.0), &wild("new", 3, 1.0));
    assert_says(
        &gate,
        "undecided: the runs of hub are so noisy that +100 % median…--out new…--out old",
    );
    let Gate::Undecided(GateDoubt { commands, .. }) = gate else {
        unreachable!()
    };
    let runs = |command: &Command| {
        command
            .line
            .values_of("--runs")
            .last()
            .unwrap()
            .parse()
            .unwrap()
    };
    for (factor, answer) in [(1.0, "pass"), (1.5, "fail"), (2.0, "fail")] {
        assert_says(
            &compared(
                &wild("old", runs(&commands[1]), 1.0),
                &wild("new", runs(&commands[0]), factor),
            ),
            answer,
        );
    }
}

#[test]
fn simulated_runs_of_equal_seeds_are_compared_in_pairs() {
    // The seed follows from the folder's name.
    assert_says(
        &compared(&wild("a", 3, 1.0), &wild("a", 3, 1.0)),
        "pass: …below 3 %",
    );
    assert_says(&compared(&wild("a", 3, 1.0), &wild("a", 7, 1.0)), "pass");
    assert_says(&compared(&wild("a", 3, 1.0), &wild("a", 3, 1.1)), "fail");
    let mut real = wild("a", 3, 1.0);
    real.records
        .iter_mut()
        .for_each(|run| run.measured.clock = Some(ClockKind::Real));
    assert_says(&compared(&real, &real), "undecided");
}

#[test]
fn lateness_puts_in_doubt_only_a_regression_that_it_can_explain() {
    let late = |factor| {
        let mut late = sweep("new", 3, move |_, _| factor);
        for run in &mut late.records {
            (run.measured.late, run.measured.timer_p99) =
                (Some(true), Some(Duration::from_millis(10)));
        }
        late
    };
    assert_says(&compared(&steady("old"), &late(1.0)), "pass");
    assert_says(
        &compared(&steady("old"), &late(1.05)),
        "undecided: hub is worse…late runs…-2",
    );
    assert_says(&compared(&steady("old"), &late(1.3)), "fail");
    assert_says(
        &compared(
            &steady("old"),
            &ended(late(1.0), 200, &[1], Status::LostValues),
        ),
        "fail",
    );
}

#[test]
fn latencies_at_the_resolution_of_the_clock_pass() {
    let instant = |folder| {
        let mut sweep = sweep(folder, 2, |_, _| 0.0);
        sweep
            .records
            .retain(|record| record.batch_timeout_ms() == Some(100));
        sweep
            .records
            .iter_mut()
            .for_each(|record| record.stable_mut().p50 = Some(Duration::ZERO));
        sweep
            .records
            .iter_mut()
            .for_each(|record| record.stable_mut().max = Some(Duration::from_millis(80)));
        sweep.records.extend(sweep.records.clone());
        without_plan(sweep)
    };
    assert_says(&compared(&instant("old"), &instant("new")), "pass");
}

#[test]
fn failed_runs_are_compared_too() {
    let crashed = |folder, repetitions| ended(steady(folder), 300, repetitions, Status::Crashed);
    for gate in [compared, on_a_par] {
        assert_says(
            &gate(&steady("old"), &crashed("new", &[1])),
            "fail: hub at 300 ms failed in 1 of 3 runs",
        );
        assert_says(
            &gate(&crashed("old", &[1]), &crashed("new", &[1, 2, 3])),
            "fail: …and in 1 of 3 runs before",
        );
        assert_says(
            &gate(&crashed("old", &[1]), &crashed("new", &[1, 2])),
            "undecided: …may be chance",
        );
        assert_says(&gate(&crashed("old", &[1]), &crashed("new", &[2])), "pass");
        assert_says(&gate(&crashed("old", &[1, 2, 3]), &steady("new")), "pass");
    }
    let often =
        |folder, failed: &[u32]| ended(sweep(folder, 12, |_, _| 1.0), 300, failed, Status::Invalid);
    assert_says(
        &compared(
            &often("old", &[1]),
            &often("new", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]),
        ),
        "fail",
    );
    assert_says(
        &held_to(&crashed("new", &[1, 2, 3]), "msgs_per_op > 2"),
        "fail: 3 of 9 runs failed",
    );
}

#[test]
fn improvements_do_not_hide_a_configuration() {
    let traded = |worse: f64| {
        sweep(
            "new",
            3,
            move |timeout, _| if timeout == 300 { worse } else { 0.4 },
        )
    };
    assert_says(
        &compared(&steady("old"), &traded(2.0)),
        "fail: hub at 300 ms is worse",
    );
    assert_says(&compared(&steady("old"), &traded(1.3)), "pass");
    let gate = compared_with(
        &steady("old"),
        &traded(1.3),
        Limits::challenges(),
        Required::All,
    );
    assert_says(&gate, "fail: hub at 300 ms no longer meets 3d");
}

/// Ways to lose or damage a row.
fn spoil(records: &mut Vec<RunRecord>, (index, how): (prop::sample::Index, u8)) {
    if records.is_empty() {
        return;
    }
    let index = index.index(records.len());
    let measured = &mut records[index].measured;
    match (how, &mut measured.figures) {
        (0, _) => measured.status = Status::Crashed,
        (1, _) => measured.status = Status::RunnerFailed,
        (2, Some(metrics)) => metrics.stable = None,
        (3, Some(metrics)) => metrics.msgs_per_op = None,
        (4, _) => measured.figures = None,
        _ => drop(records.remove(index)),
    }
}

proptest! {
    #![proptest_config(test_helpers::props::config(150))]

    #[test]
    fn slow_deleting_or_spoiling_rows_never_turns_a_failure_into_a_pass(
        factors in prop::collection::vec(prop::sample::select(&[0.5, 1.0, 1.0, 1.0, 1.2, 3.0][..]), 3),
        crashes in prop::collection::vec(prop::bool::weighted(0.25), 2),
        has_plan in any::<bool>(),
        damage in prop::collection::vec((any::<prop::sample::Index>(), 0_u8..9), 1..12),
    ) {
        let crashed = |sweep, crashes: bool| ended(sweep, 200, if crashes { &[2] } else { &[] }, Status::Crashed);
        let before = crashed(steady("old"), crashes[0]);
        let mut after = crashed(sweep("new", 3, |timeout, _| factors[timeout as usize / 100 - 1]), crashes[1]);
        after.spec = after.spec.filter(|_| has_plan);
        let gates = |after: &StoredSweep| {
            let mut gates = vec![compared_with(&before, after, Limits::challenges(), Required::All)];
            // Only a plan, or a baseline, can tell that all rows of a configuration or a repetition are gone.
            if has_plan {
                gates.push(on_a_par(&before, after));
                gates.extend(["stable_max_ms > 550", "every:stable_p50_ms > 400", "unmet"].map(|one| held_to(after, one)));
            }
            gates
        };
        let whole = gates(&after);
        damage.into_iter().for_each(|one| spoil(&mut after.records, one));
        for (whole, damaged) in whole.iter().zip(gates(&after)) {
            prop_assert!(!matches!((whole, &damaged), (Gate::Fail(_), Gate::Pass(_))), "{whole:?} became {damaged:?}");
        }
    }
}

/// Returns a sweep whose 200 and 300 ms are on a slower network, where they miss the limit of [`held_to`].
fn two_networks() -> StoredSweep {
    let mut sweep = without_plan(steady("new"));
    for record in sweep
        .records
        .iter_mut()
        .filter(|record| record.batch_timeout_ms() != Some(100))
    {
        record.run.settings.latency.mean = Duration::from_millis(300);
    }
    sweep
}

#[test]
fn unmet_names_the_settings_that_unmet_anywhere_fails_on() {
    assert_says(
        &held_to(&two_networks(), "unmet"),
        "pass: a configuration meets the limits in every run (3 runs), but none meets max < 350 ms with ",
    );
    assert_says(
        &held_to(&two_networks(), "unmet-anywhere"),
        "fail: the limits are not met:\n  no configuration meets max < 350 ms with ",
    );
    std::assert_matches!(held_to(&steady("new"), "unmet-anywhere"), Gate::Pass(_));
}

#[test]
fn a_missing_limited_metric_leaves_unmet_undecided() {
    let mut sweep = steady("new");
    sweep
        .records
        .iter_mut()
        .for_each(|record| record.stable_mut().max = None);
    for condition in ["unmet", "unmet-anywhere"] {
        std::assert_matches!(
            held_to(&sweep, condition),
            Gate::Undecided(_),
            "{condition}"
        );
    }
    assert_says(
        &held_to(&sweep, "max > 600"),
        "fail: max > 600 cannot be checked: no run has a value of max",
    );
}

#[test]
fn a_heading_means_what_the_table_shows_in_every_workload() {
    let mut echo = without_plan(steady("new"));
    for record in &mut echo.records {
        record.run.settings.workload = bench_harness::settings::WorkloadKind::Echo;
        record.metrics_mut().stable = None;
    }
    std::assert_matches!(held_to(&echo, "max > 500"), Gate::Pass(_));
    assert_says(
        &held_to(&echo, "Max > 3"),
        "fail: max > 3 is true:…max is 4 ms in hub at 100 ms (median of 3 runs)",
    );
}
