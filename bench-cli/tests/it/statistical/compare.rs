//! Error rates of `compare` and of recommendations, on simulated sweeps. A comparison must find a slowdown
//! and raise few false alarms, and prediction bounds must hold for further runs.

use std::path::Path;
use std::time::Duration;

use bench_analysis::compare::{CompareOptions, Difference, compare};
use bench_analysis::{Advice, Series};
use bench_data::record::RunRecord;
use bench_data::spec::Limits;
use bench_evidence::challenge::RunLimits;

use crate::common::{self, bench, stderr};

/// The batch timeouts and the network latency of the baseline, in ms.
const TIMEOUTS: [u64; 4] = [100, 200, 400, 800];
const LATENCY: u64 = 100;
/// Repetitions per sweep, and the number of sweeps.
const REPETITIONS: u32 = 3;
const SWEEPS: u32 = 8;

/// Runs [`SWEEPS`] sweeps as one long sweep, with batch timeouts and latency scaled to `percent`.
fn measure(folder: &Path, name: &str, seed: u32, percent: u64) -> Vec<RunRecord> {
    let stretched = |ms: u64| format!("{}ms", ms * percent / 100);
    let timeouts = TIMEOUTS.map(stretched).join(",");
    let (latency, repetitions) = (stretched(LATENCY), REPETITIONS * SWEEPS);
    let args = format!(
        "sweep --engine simulated --strategy hub,direct --batch-timeout {timeouts} --latency {latency} \
         --node-count 10 --time-limit 10s --runs {repetitions} --seed {seed} --out {name} -q"
    );
    let output = bench(folder, &args);
    assert!(output.status.success(), "{}", stderr(&output));
    common::records(&folder.join(name))
}

/// Relabels a record that was scaled to 110 % with the baseline's settings, so its node appears 10 % slower.
fn as_asked(mut record: RunRecord) -> RunRecord {
    let batch_timeout_ms = record.batch_timeout_ms().unwrap() * 100 / 110;
    assert!(TIMEOUTS.contains(&batch_timeout_ms));
    record.run.batch_timeout = Some(Duration::from_millis(batch_timeout_ms));
    record.run.settings.latency.mean = Duration::from_millis(LATENCY);
    record
}

/// Selects the rows of sweep `number` from the long sweep.
fn sweep(rows: &[RunRecord], number: u32) -> Vec<RunRecord> {
    let own = |row: &&RunRecord| (row.run.repetition - 1) / REPETITIONS == number;
    rows.iter().filter(own).cloned().collect()
}

fn regressions(before: &[RunRecord], after: &[RunRecord]) -> Vec<Difference> {
    let differences = compare(
        &CompareOptions::default(),
        &Series::group(before),
        &[Series::group(after)],
    )
    .remove(0);
    assert!(differences.len() > 30, "{differences:?}");
    differences
        .into_iter()
        .filter(Difference::is_regression)
        .collect()
}

/// Asserts that where one sweep predicts that a limit is met, at least 95 % of the other sweeps' runs meet
/// it.
fn advice_holds(rows: &[RunRecord]) {
    // At a batch timeout of 400 ms, the maximum is about 500 ms, so some runs miss this limit.
    let limit = Limits::from(RunLimits {
        max: Some(Duration::from_millis(502)),
        ..RunLimits::default()
    });
    let (mut promised, mut kept) = (0, 0);
    for number in 0..SWEEPS {
        let own = sweep(rows, number);
        for one in Advice::on(&Series::group(&own), &limit).meeting() {
            let like_it = |row: &&RunRecord| {
                (row.series(), row.batch_timeout_ms().unwrap())
                    == (one.series.clone(), one.timeout_ms())
            };
            let others = rows
                .iter()
                .filter(like_it)
                .filter(|row| (row.run.repetition - 1) / REPETITIONS != number);
            let outcomes: Vec<bool> = others.map(|row| limit.are_met_by(row)).collect();
            promised += outcomes.len();
            kept += outcomes.iter().filter(|&&met| met).count();
        }
    }
    println!("{kept} of {promised}");
    assert!(
        promised > 300 && kept as f64 >= 0.95 * promised as f64,
        "{kept} of {promised}"
    );
}

fn write(folder: &Path, name: &str, rows: &[RunRecord]) {
    common::write_csv(&folder.join(name), rows);
}

#[test]
#[ignore = "slow: make statistical"]
fn a_slowdown_of_a_tenth_is_found_false_alarms_are_rare_and_predictions_hold() {
    let place = tempfile::tempdir().unwrap();
    let honest = measure(place.path(), "honest", 1, 100);
    let slow: Vec<RunRecord> = measure(place.path(), "slow", 100_001, 110)
        .into_iter()
        .map(as_asked)
        .collect();

    for number in 0..SWEEPS {
        let found = regressions(&sweep(&honest, number), &sweep(&slow, number));
        assert!(
            !found.is_empty(),
            "the slowdown between the sweeps {number} was not found"
        );
    }
    let pairs = (0..SWEEPS).map(|number| (number, (number + 1) % SWEEPS));
    let alarms: Vec<Vec<Difference>> = pairs
        .map(|(one, other)| regressions(&sweep(&honest, one), &sweep(&honest, other)))
        .filter(|found| !found.is_empty())
        .collect();
    // The significance level allows one false alarm in a hundred comparisons.
    assert!(alarms.len() <= 1, "{alarms:?}");

    advice_holds(&honest);

    write(place.path(), "before.csv", &sweep(&honest, 0));
    write(place.path(), "same.csv", &sweep(&honest, 1));
    write(place.path(), "slow.csv", &sweep(&slow, 0));
    let status = |args: &str| bench(place.path(), args).status.code();
    assert_eq!(
        status("compare before.csv same.csv --fail-on-regression"),
        Some(0)
    );
    assert_eq!(
        status("compare before.csv slow.csv --fail-on-regression"),
        Some(3)
    );
    assert_eq!(status("compare before.csv slow.csv"), Some(0));
    assert_eq!(
        status("plot before.csv same.csv slow.csv --fail-on-regression"),
        Some(3)
    );
    assert!(place.path().join("comparison.svg").is_file());
}
