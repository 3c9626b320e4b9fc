//! How often each printed 95 % interval and test holds, over 300 default sweeps.

use bench_analysis::advice::assess;
use bench_analysis::{Advice, Series};
use bench_data::record::{Metric, Quantile, RunRecord};
use bench_data::spec::Limits;
use bench_evidence::challenge::RunLimits;

const MIN_COVERAGE: f64 = 0.92;

/// Prints the share of cases in which a statement holds, and returns whether that is enough.
fn holds(what: &str, cases: impl Iterator<Item = bool>) -> bool {
    let cases: Vec<bool> = cases.collect();
    let share = cases.iter().filter(|holds| **holds).count() as f64 / cases.len() as f64;
    println!("{what}: {:.1} % of {}", 100.0 * share, cases.len());
    share >= MIN_COVERAGE
}

/// Prints how often predictions and recommendations hold, and returns whether that is enough.
pub fn check(strategy: &str, sweeps: &[Vec<RunRecord>]) -> bool {
    let all = sweeps.concat();
    let sweeps: Vec<Vec<Series<'_>>> = sweeps.iter().map(|sweep| Series::group(sweep)).collect();
    // Each sweep is judged by the runs of the next one.
    let pairs = || sweeps.iter().zip(sweeps.iter().cycle().skip(1));
    let (all, mut results) = (Series::group(&all), Vec::new());

    for metric in Metric::LIMITED {
        // Fewer limits than three give the narrowest intervals.
        let predictions = pairs().flat_map(|(own, next)| {
            assess(&own[0], &Limits::default())
                .into_iter()
                .flat_map(move |one| {
                    let predicted = one.predicted(metric).unwrap();
                    let further = next[0].at(one.x).map(move |run| metric.of(run).unwrap());
                    further.map(move |value| {
                        (value - predicted.mean).abs() <= predicted.margin.unwrap()
                    })
                })
        });
        results.push(holds(
            &format!("{strategy}, prediction of {}", metric.label()),
            predictions,
        ));
    }

    // A limit that a tenth of the runs at some timeout miss is where a pass is most often wrong.
    let close_limits = all[0].by_x().into_iter().map(|point| {
        let mut maxima: Vec<_> = all[0]
            .at(point.x)
            .filter_map(|run| run.latency(Quantile::Max))
            .collect();
        maxima.sort_unstable();
        Limits::from(RunLimits {
            max: Some(maxima[maxima.len() * 9 / 10]),
            ..RunLimits::default()
        })
    });
    let passes = close_limits
        .chain(Limits::challenges().clone())
        .flat_map(|limits| {
            pairs().filter_map(move |(own, next)| {
                let x = Advice::on(own, &limits).best(Metric::MsgsPerOp)?.x;
                Some(next[0].at(x).map({
                    let value = limits.clone();
                    move |run| value.are_met_by(run)
                }))
            })
        });
    results.push(holds(
        &format!("{strategy}, recommended pass"),
        passes.flatten(),
    ));

    results.iter().all(|holds| *holds)
}
