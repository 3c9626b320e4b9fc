use std::time::Duration;

use bench_data::examples::{example, with_max};
use bench_data::record::RunRecord;
use bench_data::spec::Names;
use bench_data::stats::distribution::t_quantile;
use bench_evidence::challenge::RunLimits;
use bench_evidence::options::engine::EngineKind;
use chacha20::ChaCha8Rng;
use node::StrategyKind;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

/// Returns a change of 10 % whose test has the uncorrected p-value `p`.
fn tested(p: f64) -> Tested {
    let difference = Difference {
        series: String::new(),
        x: None,
        figure: Metric::Max,
        role: Role::Primary,
        runs: (3, 3),
        means: None,
        relative: 0.1,
        margin: None,
        p: None,
        conclusion: Conclusion::SingleRuns,
    };
    let change = 0.1_f64.ln_1p();
    let error = change / t_quantile(1.0 - p / 2.0, 4.0);
    let test = TTest {
        change,
        error,
        degrees_of_freedom: 4.0,
        error_of_one_run: error * 3_f64.sqrt(),
        degrees_per_run: 2.0,
        level: SIGNIFICANCE,
        resolution: 1.0,
    };
    Tested {
        difference,
        place: String::new(),
        test: Some(test),
        inflation: 1.0,
    }
}

/// R: `t.test(after, before, var.equal = TRUE)`. A small change has nearly the same test as its logarithm.
#[test]
fn the_test_of_one_timeout_is_students() {
    let before = Group {
        x: 1.0,
        ys: vec![812.0, 830.0, 799.0, 805.0, 820.0],
    };
    let after = Group {
        x: 1.0,
        ys: vec![893.0, 911.0, 902.0, 880.0, 915.0],
    };
    let test = TTest::new(&[Pair { before, after }], Metric::Max).unwrap();
    assert_eq!(test.degrees_of_freedom, 8.0);
    assert!(
        (test.change / test.error / (87.0 / 69.94_f64.sqrt()) - 1.0).abs() < 0.005,
        "{test:?}"
    );
}

/// Python: `stdev(a / mean(after) - b / mean(before) for a, b in zip(after, before)) / sqrt(4)`
#[test]
fn the_test_of_twins_is_the_paired_one() {
    let before = Group {
        x: 1.0,
        ys: vec![660.0, 3994.0, 5381.0, 1200.0],
    };
    let after = Group {
        x: 1.0,
        ys: vec![700.0, 4300.0, 6000.0, 1290.0],
    };
    let test = TTest::paired(&[Pair { before, after }], Metric::Max).unwrap();
    assert_eq!(test.degrees_of_freedom, 3.0);
    assert!((test.error - 0.012846).abs() < 1e-6, "{test:?}");
}

/// R: `p.adjust(c(0.01, 0.02, 0.03, 0.04, 0.005), "holm")`
#[test]
fn holm_matches_r() {
    let mut differences = [0.01, 0.02, 0.03, 0.04, 0.005].map(tested);
    holm_correct(differences.iter_mut());
    let expected = [0.04, 0.06, 0.06, 0.06, 0.025];
    for (Tested { difference, .. }, expected) in differences.iter().zip(expected) {
        assert!(
            (difference.p.unwrap() - expected).abs() < 1e-9,
            "{difference:?}"
        );
    }
}

#[test]
fn an_interval_excludes_zero_exactly_if_its_test_is_significant() {
    let mut differences = [0.0001, 0.0024, 0.004, 0.0045, 0.009].map(tested);
    holm_correct(differences.iter_mut());
    let verdicts = differences.map(|Tested { difference, .. }| {
        (
            difference.p.unwrap() < SIGNIFICANCE,
            difference.interval().unwrap().0 > 0.0,
        )
    });
    assert_eq!(
        verdicts,
        [true, true, false, false, false].map(|is_significant| (is_significant, is_significant))
    );
}

#[test]
fn no_interval_reaches_below_nothing() {
    let runs = |maxima: [u64; 2]| {
        [1, 2].map(|repetition| with_max(100, repetition, maxima[repetition as usize - 1]))
    };
    for after in [[1, 9], [300, 2000], [0, 0]] {
        for one in differences(&runs([100, 400]), &runs(after)) {
            let (low, high) = one.interval().unwrap();
            assert!(
                -1.0 <= low && low <= one.relative && one.relative <= high,
                "{one:?}"
            );
            assert!(
                one.relative - one.margin.unwrap() >= -1.0 - 1e-12,
                "{one:?}"
            );
        }
    }
}

/// Returns three runs at each of six timeouts, with latencies multiplied by `scale` and about 2 % noise.
fn sweep(scale: f64, seed: u64) -> Vec<RunRecord> {
    let mut draws = ChaCha8Rng::seed_from_u64(seed);
    // The sum of three uniform draws is near enough to normal.
    let mut noise =
        || 1.0 + 0.02 * 2.0 * ((0..3).map(|_| draws.random::<f64>()).sum::<f64>() - 1.5);
    let mut records = Vec::new();
    for timeout in [50, 100, 200, 400, 600, 800] {
        for repetition in 1..=3 {
            let mut record = example(timeout, repetition);
            let stable = record.stable_mut();
            for latency in [&mut stable.p50, &mut stable.p95, &mut stable.max] {
                let ms = latency.unwrap().as_millis() as f64 * scale * noise();
                *latency = Some(Duration::from_millis(ms.round() as u64));
            }
            let metrics = record.metrics_mut();
            metrics.msgs_per_op = metrics.msgs_per_op.map(|msgs| msgs * noise());
            records.push(record);
        }
    }
    records
}

fn differences(before: &[RunRecord], after: &[RunRecord]) -> Vec<Difference> {
    compare(
        &CompareOptions::default(),
        &Series::group(before),
        &[Series::group(after)],
    )
    .remove(0)
}

fn regressions(before: &[RunRecord], after: &[RunRecord]) -> Vec<Difference> {
    differences(before, after)
        .into_iter()
        .filter(Difference::is_regression)
        .collect()
}

#[test]
fn identical_sweeps_rarely_differ() {
    let alarmed =
        |seed: &u64| !regressions(&sweep(1.0, 2 * seed), &sweep(1.0, 2 * seed + 1)).is_empty();
    let alarms = (0..300).filter(alarmed).count();
    assert!(alarms <= 6, "{alarms} of 300");
}

#[test]
fn a_slowdown_of_a_tenth_is_found_in_every_latency() {
    for seed in 0..200 {
        let found = regressions(&sweep(1.0, 2 * seed), &sweep(1.1, 2 * seed + 1));
        for metric in [Metric::P50, Metric::P95, Metric::Max] {
            let overall = |one: &&Difference| (one.x, one.figure) == (None, metric);
            let change = found
                .iter()
                .find(overall)
                .map(|one| (one.relative, one.margin));
            let Some((relative, Some(margin))) = change else {
                panic!("seed {seed}: {found:?}")
            };
            // A 95 % interval sometimes misses the true value, so allow twice the margin.
            assert!(
                (relative - 0.1).abs() < 2.0 * margin,
                "seed {seed}: {relative} ± {margin}"
            );
        }
    }
}

/// A 42 % slowdown must not be dismissed as noise because of the correction for exploratory tests.
#[test]
fn exploratory_tests_do_not_weaken_primary_ones() {
    let (before, after) = (sweep(1.0, 1), sweep(1.42, 2));
    let found = differences(&before, &after);
    let primary: Vec<&Difference> = found.iter().filter(|one| one.is_primary()).collect();
    let asked: Vec<(Option<f64>, Metric)> = primary.iter().map(|one| (one.x, one.figure)).collect();
    let all = [Metric::MsgsPerOp, Metric::P50, Metric::Max].map(|metric| (None, metric));
    assert_eq!((asked, found.len()), (all.to_vec(), 4 * 7));
    let latency = &primary[1];
    assert_eq!(
        (latency.conclusion, latency.runs),
        (Conclusion::Worse, (18, 18))
    );
    // Corrected for three tests, not for 28.
    let median = CompareOptions {
        figures: vec![Metric::P50],
        ..CompareOptions::default()
    };
    let alone = compare(&median, &Series::group(&before), &[Series::group(&after)]).remove(0);
    let alone = alone.iter().find(|one| one.is_primary()).unwrap();
    assert!(latency.p.unwrap() <= 3.0 * alone.p.unwrap());
}

#[test]
fn options_select_metrics_and_threshold() {
    let limits = [Limits::from(RunLimits {
        max: Some(Duration::from_secs(1)),
        ..RunLimits::default()
    })];
    assert_eq!(
        CompareOptions::of_limits(&limits, 0.05).figures,
        [Metric::Max]
    );
    assert_eq!(
        CompareOptions::of_limits(&[], NEGLIGIBLE),
        CompareOptions::default()
    );
    let (before, after) = (sweep(1.0, 1), sweep(1.1, 2));
    let with = |threshold| {
        let options = CompareOptions {
            threshold,
            ..CompareOptions::default()
        };
        let found = compare(&options, &Series::group(&before), &[Series::group(&after)]).remove(0);
        found.iter().filter(|one| one.is_regression()).count()
    };
    assert!(with(NEGLIGIBLE) > 0);
    assert_eq!(with(0.25), 0);
}

#[test]
fn one_timeout_answers_by_itself() {
    let found = differences(
        &[example(50, 1), example(50, 2)],
        &[example(50, 1), example(50, 2)],
    );
    assert_eq!(found.iter().filter(|one| one.is_primary()).count(), 3);
}

#[test]
fn an_improvement_is_no_regression() {
    assert!(regressions(&sweep(1.0, 1), &sweep(0.8, 2)).is_empty());
}

#[test]
fn single_runs_are_compared_without_a_verdict() {
    let (before, after) = (
        [example(100, 1)],
        [example(100, 1).with(|record| record.metrics_mut().msgs_per_op = Some(3.0))],
    );
    let differences = differences(&before, &after);
    assert_eq!((differences[0].relative, differences[0].p), (1.0, None));
    assert!(!differences[0].is_significant());
}

#[test]
fn every_sweep_is_compared_with_the_first_and_all_count_for_the_correction() {
    let [first, same, slow] = [sweep(1.0, 1), sweep(1.0, 2), sweep(1.2, 3)];
    let groups = |records| Series::group(records);
    let both = compare(
        &CompareOptions::default(),
        &groups(&first),
        &[groups(&same), groups(&slow)],
    );
    assert!(!both[0].iter().any(Difference::is_significant));
    assert!(both[1].iter().any(Difference::is_regression));
    let alone = differences(&first, &slow);
    let least = |all: &[Difference]| all.iter().filter_map(|one| one.p).fold(1.0, f64::min);
    assert!(
        least(&both[1]) > 1.9 * least(&alone),
        "{} {}",
        least(&both[1]),
        least(&alone)
    );
}

fn paired(before: &[RunRecord], after: &[RunRecord]) -> Vec<String> {
    let names = Names::among_sweeps(before.iter().chain(after).map(|record| &record.run));
    let [before, after] = [before, after].map(|records| Series::group_named(&names, records));
    pairs(&before, &after)
        .iter()
        .map(|(one, other)| name(one, other))
        .collect()
}

#[test]
fn a_series_is_compared_with_its_like() {
    let with = |strategy, node_count| {
        example(50, 1).with(|record| {
            record.run.strategy = Some(strategy);
            record.run.settings.node_count = node_count;
        })
    };
    let [hub, tree, direct] = [StrategyKind::Hub, StrategyKind::Tree, StrategyKind::Direct];
    let grid = [with(hub, 5), with(tree, 5), with(hub, 25), with(tree, 25)];
    assert_eq!(
        paired(&grid, &[with(tree, 25), with(hub, 25)]),
        ["tree, 25 nodes", "hub, 25 nodes"]
    );
    assert_eq!(
        paired(&[with(hub, 5)], &[with(direct, 5)]),
        ["hub → direct"]
    );
    assert_eq!(
        paired(&[with(hub, 5)], &[with(hub, 25)]),
        ["hub, 5 nodes → 25 nodes"]
    );
    assert!(paired(&[with(hub, 5)], &[with(direct, 25)]).is_empty());
    assert!(paired(&[with(hub, 5)], &[with(direct, 5), with(tree, 5)]).is_empty());
    let simulated = with(hub, 5).with(|record| record.run.engine = EngineKind::Simulated);
    assert_eq!(paired(&[with(hub, 5)], &[simulated]), ["hub"]);
}

#[test]
fn equal_repetitions_still_scatter_by_their_rounding() {
    let records = |max| [1, 2].map(|repetition| with_max(100, repetition, max));
    let (before, after) = (records(40), records(41));
    let found = differences(&before, &after);
    let max = found.iter().find(|one| one.figure == Metric::Max).unwrap();
    assert!(max.p.unwrap() > 0.05, "{max:?}");
}

#[test]
fn a_rise_from_zero_is_a_regression() {
    let runs = |timeout, max| [1, 2, 3].map(|repetition| with_max(timeout, repetition, max));
    let is_worse = |before: &[RunRecord], after: &[RunRecord]| {
        differences(before, after)
            .iter()
            .any(|one| one.is_primary() && one.is_regression())
    };
    assert!(is_worse(&runs(0, 0), &runs(0, 400)));
    assert!(!is_worse(&runs(0, 0), &runs(0, 0)));
    let sweep = |max| [runs(0, max), runs(100, 100)].concat();
    assert!(is_worse(&sweep(0), &sweep(400)));
    assert!(!is_worse(&sweep(0), &sweep(0)) && !is_worse(&sweep(400), &sweep(0)));
}
