//! Coverage of the 95 % intervals of fitted lines, and the error rates of the test for bends.
//!
//! Sweeps are drawn with replacement from a pool of runs, whose own line is the truth.

use std::time::Duration;

use bench_analysis::{Fit, Line, Series};
use bench_data::record::{Quantile, RunRecord};
use bench_data::stats::groups::Groups;
use bench_data::stats::median::Spread;
use bench_evidence::options::durations::milliseconds;
use chacha20::ChaCha8Rng;
use rand::SeedableRng as _;
use rand::seq::IndexedRandom as _;

use super::{REPETITIONS, TIMEOUTS, runs};
use crate::common::tool::{Tool, has};

const POOL_RUNS: usize = 45;
const SWEEPS: usize = 1000;
/// The number of runs per timeout from which intervals must hold. Those of the default three are only printed.
const ASSERTED_RUNS: usize = 10;

const ERROR_RATE: f64 = 0.05;
/// Partitions skew the noise, which the t test does not allow for. `results/statistics.md` states this rate.
const FALSE_BENDS_WITH_FAULTS: f64 = 0.12;

/// Returns the most errors, in percent, that a true `rate` gives in [`SWEEPS`] trials. Three standard errors allow for
/// the number of cases.
fn max_percent(rate: f64) -> f64 {
    100.0 * (rate + 3.0 * (rate * (1.0 - rate) / SWEEPS as f64).sqrt())
}

/// Fits sweeps of `timeouts` that are drawn from `pool`. A sweep whose runs are all equal has no line.
fn fits(pool: &Series<'_>, quantile: Quantile, timeouts: &[u64], repetitions: usize) -> Vec<Fit> {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let pools: Vec<Vec<&RunRecord>> = timeouts
        .iter()
        .map(|&ms| pool.at(ms as f64).filter(|run| run.is_ok()).collect())
        .collect();
    let mut sweep = pool.clone();
    let fit = |_| {
        let draws = pools
            .iter()
            .flat_map(|runs| std::iter::repeat_n(runs, repetitions));
        sweep.records = draws.map(|runs| *runs.choose(&mut rng).unwrap()).collect();
        Fit::of(&sweep, quantile).ok()
    };
    (0..SWEEPS).filter_map(fit).collect()
}

fn percent(fits: &[Fit], is_counted: impl Fn(&Fit) -> bool) -> f64 {
    100.0 * fits.iter().filter(|fit| is_counted(fit)).count() as f64 / fits.len() as f64
}

fn slope_coverage(fits: &[Fit], truth: f64) -> f64 {
    percent(fits, |fit| {
        (fit.line.slope - truth).abs() <= fit.line.slope_margin()
    })
}

/// Returns the median margin, relative to 1.96 standard deviations of the slopes.
fn width(fits: &[Fit], truth: f64) -> f64 {
    let variance = fits
        .iter()
        .map(|fit| (fit.line.slope - truth).powi(2))
        .sum::<f64>()
        / fits.len() as f64;
    Spread::of(fits.iter().map(|fit| fit.line.slope_margin()))
        .unwrap()
        .median
        / (1.96 * variance.sqrt())
}

/// Returns the runs with the same noise, but with their means moved onto `line`. Their latency becomes `max`.
fn straightened(
    pool: &Series<'_>,
    quantile: Quantile,
    means: &[(f64, f64)],
    line: &Line,
) -> Vec<RunRecord> {
    let runs = means
        .iter()
        .flat_map(|&(x, mean)| pool.at(x).map(move |run| (run, line.at(x) - mean)));
    runs.filter_map(|(run, shift)| {
        let ms = (milliseconds(run.latency(quantile)?) + shift).max(0.0);
        Some(
            run.clone()
                .with(|run| run.stable_mut().max = Some(Duration::from_secs_f64(ms / 1e3))),
        )
    })
    .collect()
}

/// Prints the figures of sweeps with `repetitions` runs per timeout, and returns whether they are within their limits.
fn check(case: &str, pool: &Series<'_>, quantile: Quantile, repetitions: usize) -> bool {
    let groups = Groups::of(&pool.points(quantile));
    let means: Vec<(f64, f64)> = groups
        .as_slice()
        .iter()
        .map(|group| (group.x, group.mean()))
        .collect();
    let truth = Line::fit(&means).unwrap();
    let is_bent = |fit: &Fit| fit.is_linear() == Some(false);

    let all = fits(pool, quantile, &TIMEOUTS, repetitions);
    let (slopes, width) = (slope_coverage(&all, truth.slope), width(&all, truth.slope));
    let intercepts = percent(&all, |fit| {
        (fit.line.intercept - truth.intercept).abs() <= fit.line.intercept_margin()
    });
    let bend = means
        .iter()
        .map(|&(x, mean)| 100.0 * (truth.at(x) / mean - 1.0).abs())
        .fold(0.0, f64::max);
    let found = percent(&all, is_bent);

    let straight = straightened(pool, quantile, &means, &truth);
    let straight = fits(
        &Series::group(&straight)[0],
        Quantile::Max,
        &TIMEOUTS,
        repetitions,
    );
    let (if_straight, false_bends) = (
        slope_coverage(&straight, truth.slope),
        percent(&straight, is_bent),
    );

    let (first, last) = (means[0], means[means.len() - 1]);
    let ends = fits(
        pool,
        quantile,
        &[first.0 as u64, last.0 as u64],
        repetitions,
    );
    let of_ends = slope_coverage(&ends, (last.1 - first.1) / (last.0 - first.0));

    println!(
        "{case}, {repetitions} runs: slopes {slopes:.1} % (width {width:.1}), intercepts {intercepts:.1} %, slopes of two timeouts \
         {of_ends:.1} %; a bend of {bend:.0} % is found in {found:.1} %; if straight: slopes {if_straight:.1} %, \
         false bends {false_bends:.1} %"
    );
    let misses = 100.0 - slopes.min(intercepts);
    let has_faults = !pool.records[0].settings().nemesis.faults.is_empty();
    false_bends
        <= max_percent(if has_faults {
            FALSE_BENDS_WITH_FAULTS
        } else {
            ERROR_RATE
        })
        && (repetitions < ASSERTED_RUNS || misses <= max_percent(ERROR_RATE))
}

#[test]
#[ignore = "slow: make statistical"]
fn the_line_of_each_node_and_latency_holds() {
    let mut pools = vec![
        ("default", "--strategy hub,tree"),
        ("five", "--strategy hub,tree --node-count 5"),
        ("lat300", "--strategy hub,tree --latency 300"),
        ("partition", "--strategy hub,tree --nemesis partition"),
    ];
    if has(Tool::Go) {
        pools.push((
            "go",
            "--bin ./own --node-count 3 --time-limit 4s --recovery 2s --rate 50",
        ));
        pools.push((
            "ticker",
            "--bin ./ticker --node-count 4 --topology line --time-limit 6s --recovery 5s --rate 30",
        ));
    }
    let mut failed = Vec::new();
    for (name, flags) in pools {
        let records = runs(
            &format!("pool-{name}"),
            &format!("{flags} --keep none"),
            POOL_RUNS,
        );
        for pool in Series::group(&records) {
            let cases = Quantile::ALL.map(|quantile| {
                (
                    format!("{name}, {}, {}", pool.name, quantile.label()),
                    quantile,
                )
            });
            for (case, quantile) in cases {
                let holds =
                    [REPETITIONS, ASSERTED_RUNS].map(|runs| check(&case, &pool, quantile, runs));
                failed.extend((holds != [true; 2]).then_some(case));
            }
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
}
