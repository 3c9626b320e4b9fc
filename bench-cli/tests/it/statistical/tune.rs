//! How close `tune` gets to the best configuration of a full grid, and with how many runs. Means of a few
//! runs vary by more than 3 %, so both configurations are measured again with fresh runs.

use std::time::Duration;

use bench_analysis::{Advice, Series};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Grid, Limits, SweepSpec};
use bench_evidence::challenge::RunLimits;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::EngineKind;
use bench_sweep::campaign::sweep::Options;
use bench_sweep::campaign::tune::{Budget, TuneSpec};
use bench_sweep::campaign::{sweep, tune};
use bench_sweep::store::Snapshot;
use node::StrategyKind;

/// The number of fresh runs that evaluate a configuration.
const FRESH: u32 = 20;

/// Builds a simulated sweep of every strategy over `timeouts` and `topologies`.
fn grid(timeouts: impl Iterator<Item = u64>, topologies: &[&str]) -> SweepSpec {
    let timeouts: Vec<Duration> = timeouts.map(Duration::from_millis).collect();
    let mut grid = SweepSpec::bundled(EngineKind::Simulated, &StrategyKind::ALL, &timeouts);
    grid.grid.give("topology", &topologies.join(",")).unwrap();
    grid
}

fn measure(mut spec: SweepSpec, repetitions: u32, seed: u64) -> Vec<RunRecord> {
    let place = tempfile::tempdir().unwrap();
    (spec.grid.repetitions, spec.seed) = (repetitions, seed);
    sweep::run(&spec, &Options::new(place.path()).unwrap(), &mut ())
        .unwrap()
        .records
}

/// Sweeps the whole grid, and returns the configuration that meets the limits with the fewest messages.
fn best_of(grid: &SweepSpec, limits: &Limits) -> SweepSpec {
    let records = measure(grid.clone(), 6, 1);
    let series = Series::group(&records);
    let advice = Advice::on(&series, limits);
    let best = advice.best(Metric::MsgsPerOp).unwrap();
    let own = series.iter().find(|one| one.name == best.series).unwrap();
    own.at(best.x).next().unwrap().run.as_sweep().unwrap()
}

/// Evaluates a configuration. Returns its mean messages per operation, and how many runs missed the limits.
fn messages_of(setting: SweepSpec, limits: &Limits) -> (f64, usize) {
    let fresh = measure(setting, FRESH, 77_777);
    let messages = fresh.iter().filter_map(RunRecord::msgs_per_op).sum::<f64>();
    (
        messages / f64::from(FRESH),
        fresh
            .iter()
            .filter(|record| !limits.are_met_by(record))
            .count(),
    )
}

/// Tunes with a budget of `runs`. Returns the recommended configuration and the number of runs used.
fn tuned(grid: &SweepSpec, limits: &Limits, runs: usize, seed: u64) -> (SweepSpec, usize) {
    let place = tempfile::tempdir().unwrap();
    let mut sweep = SweepSpec {
        seed,
        ..grid.clone()
    };
    sweep.grid.repetitions = tune::check_runs(EngineKind::Simulated);
    let budget = Some(Budget::Runs(runs));
    let spec = TuneSpec {
        sweep,
        limits: limits.clone(),
        minimize: Metric::MsgsPerOp,
        budget,
    };
    let options = Options::new(place.path()).unwrap();
    let stored = Snapshot::read(&options.directory).unwrap();
    let (mut searches, _) = tune::run_each(stored, &spec, None, &options, &mut ()).unwrap();
    let (_, found) = searches.found.remove(0);
    (
        found.recommended.unwrap().sweep,
        found.searched.records.len() + found.checks,
    )
}

fn within_three_percent(grid: &SweepSpec, limits: &Limits) {
    let best = best_of(grid, limits);
    let (messages, over) = messages_of(best.clone(), limits);
    println!(
        "the grid's best: {messages:.3} msgs/op, {over} of {FRESH} runs over a limit: {:?}",
        best.command(None).render(Reader::Anyone)
    );
    let all = SweepSpec {
        grid: Grid {
            repetitions: 5,
            ..grid.grid.clone()
        },
        ..grid.clone()
    };
    let all = all.runs().unwrap().len();
    for seed in 0..20 {
        let (setting, runs) = tuned(grid, limits, all / 4, 1000 * seed);
        let command = setting.command(None).render(Reader::Anyone);
        let (tuned, over) = messages_of(setting, limits);
        let more = (tuned / messages - 1.0) * 100.0;
        println!(
            "seed {seed}: {tuned:.3} msgs/op ({more:+.1} %), {over} of {FRESH} runs over a limit; {runs} of {all} runs: {command}"
        );
        assert!(
            runs <= all / 4 && tuned <= 1.03 * messages && over <= 2,
            "seed {seed}"
        );
    }
}

/// Uses a small cluster, so that 20 searches take seconds.
#[test]
#[ignore = "slow: make statistical"]
fn a_quarter_of_the_runs_finds_the_best_setting() {
    let mut grid = grid((50..=400).step_by(50), &["line", "tree2", "total"]);
    for (name, value) in [
        ("node_count", "5"),
        ("rate", "50"),
        ("time_limit", "3s"),
        ("latency", "20ms"),
    ] {
        grid.grid.give(name, value).unwrap();
    }
    let limits = Limits::from(RunLimits {
        max: Some(Duration::from_millis(300)),
        ..RunLimits::default()
    });
    within_three_percent(&grid, &limits);
}

/// Uses the 25 nodes of challenge 3d, and takes minutes.
#[test]
#[ignore = "slow: make statistical"]
fn a_quarter_of_the_runs_finds_the_best_setting_of_the_challenge() {
    let grid = grid((50..=1600).step_by(50), &["grid", "line", "tree2", "tree4"]);
    within_three_percent(&grid, &"3d".parse().unwrap());
}
