//! Error rates of gates, intervals and `tune` over hundreds of runs. Only `make statistical` runs these tests.

mod compare;
mod gate;
mod intervals;
mod slopes;
mod tune;
mod twins;

use std::path::PathBuf;
use std::process::Command;

use bench_data::record::RunRecord;

use crate::common::tool::{Tool, has};
use crate::common::{self, bench, example_node, fixture_node, stderr};

const SWEEPS: usize = 300;
const REPETITIONS: usize = 3;
/// The default batch timeouts.
const TIMEOUTS: [u64; 6] = [50, 100, 150, 300, 500, 800];
/// Names a folder in which the runs are kept and resumed, to try other statistics without waiting for them.
const KEPT_RUNS: &str = "STATISTICAL_RUNS";

/// Returns the runs of a sweep with `count` repetitions.
fn runs(name: &str, flags: &str, count: usize) -> Vec<RunRecord> {
    let temporary = tempfile::tempdir().unwrap();
    let place =
        std::env::var_os(KEPT_RUNS).map_or_else(|| temporary.path().to_owned(), PathBuf::from);
    for (program, source) in [
        ("./own", example_node("broadcast.go")),
        ("./ticker", fixture_node("workloads/ticker.go")),
    ] {
        if flags.contains(program) && !place.join(program).exists() {
            let mut build = Command::new("go");
            build
                .args(["build", "-o", program])
                .arg(source)
                .current_dir(&place);
            assert!(build.status().unwrap().success());
        }
    }
    let output = bench(
        &place,
        &format!("sweep --engine simulated {flags} --runs {count} --seed 1 --out {name} -q"),
    );
    assert!(output.status.success(), "{}", stderr(&output));
    common::records(&place.join(name))
}

/// Returns [`SWEEPS`] sweeps whose runs all have different seeds. They are executed as one long sweep.
fn measure(name: &str, flags: &str) -> Vec<Vec<RunRecord>> {
    let mut sweeps = vec![Vec::new(); SWEEPS];
    for run in runs(name, flags, SWEEPS * REPETITIONS) {
        sweeps[(run.run.repetition as usize - 1) / REPETITIONS].push(run);
    }
    sweeps
}

/// Returns, for each way to choose `count` of the timeouts, the sweeps with only those.
fn choices(
    sweeps: &[Vec<RunRecord>],
    count: u32,
) -> impl Iterator<Item = (Vec<u64>, Vec<Vec<RunRecord>>)> {
    (0_u32..1 << TIMEOUTS.len())
        .filter(move |set| set.count_ones() == count)
        .map(|set| {
            let chosen: Vec<u64> = (0..)
                .zip(TIMEOUTS)
                .filter(|(bit, _)| set >> bit & 1 == 1)
                .map(|(_, ms)| ms)
                .collect();
            let is_chosen = |run: &&RunRecord| chosen.contains(&run.batch_timeout_ms().unwrap());
            let parts = sweeps
                .iter()
                .map(|sweep| sweep.iter().filter(is_chosen).cloned().collect())
                .collect();
            (chosen, parts)
        })
}

/// Prints the mean of a figure over its cases, and the highest or else the lowest. Returns the mean.
fn summarize(what: &str, cases: &[(String, f64)], is_high_bad: bool) -> f64 {
    let mean = cases.iter().map(|(_, value)| value).sum::<f64>() / cases.len() as f64;
    let badness = |value: f64| if is_high_bad { value } else { -value };
    let (case, worst) = cases
        .iter()
        .max_by(|a, b| badness(a.1).total_cmp(&badness(b.1)))
        .unwrap();
    println!("{what}: {mean:.2}; worst {worst:.2}, for {case}");
    mean
}

#[test]
#[ignore = "slow: make statistical"]
fn gates_and_intervals_of_hub_and_tree_hold() {
    let holds = ["hub", "tree"].map(|name| {
        let sweeps = measure(name, &format!("--strategy {name}"));
        gate::check(name, &sweeps) & intervals::check(name, &sweeps)
    });
    assert_eq!(holds, [true; 2]);
}

/// The runs are tiny, and so several times as noisy as those of a challenge.
#[test]
#[ignore = "slow: make statistical"]
fn gates_of_a_node_in_go_hold() {
    if has(Tool::Go) {
        let sweeps = measure(
            "go",
            "--bin ./own --node-count 3 --time-limit 4s --recovery 2s --rate 50 --keep none",
        );
        assert!(gate::check("go", &sweeps));
    }
}
