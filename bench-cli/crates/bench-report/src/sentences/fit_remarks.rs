//! What a reader must know beside the equations of a series: whether there is a trend, and how well its slope is known.

use bench_analysis::caveat::Caveat;
use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::slope_doubt::SlopeDoubt;
use bench_analysis::{Series, trend};
use bench_data::record::Quantile;
use bench_harness::plural::count;

/// Returns the sentences about the lines of `quantiles`.
pub(crate) fn all(curve: &Curve<'_>, quantiles: &[Quantile]) -> Vec<String> {
    let series = curve.series();
    let mut without_trend = Vec::new();
    let mut doubts = Vec::new();

    for (quantile, fit) in curve
        .lines()
        .filter(|(quantile, _)| quantiles.contains(quantile))
    {
        let label = quantile.label();
        match Caveat::of(series, quantile, fit) {
            _ if trend::is_absent(fit) => without_trend.push(label),
            // The lines of a series usually bend together, and the median has a remark of its own.
            Some(Caveat::Off { .. })
                if SlopeDoubt::find(curve).is_some() || curve.shown_steady_fit().is_some() => {}
            Some(bend @ Caveat::Off { .. }) => doubts.push(format!("The {label} is {bend}.")),
            Some(trend @ Caveat::FewRuns { trend_ms: Some(_) }) => {
                doubts.push(format!("The {label} {}.", trend.with_advice(series)));
            }
            Some(doubt) => doubts.push(uncertain_slope(label, &doubt, series)),
            None if !Rounded::shows_margins(fit) && trend::may_have_no_slope(fit) => {
                doubts.push(uncertain_slope(
                    label,
                    &Caveat::FewRuns { trend_ms: None },
                    series,
                ));
            }
            None => {}
        }
    }

    let mut remarks = Vec::new();
    if !without_trend.is_empty() {
        remarks.push(format!(
            "This grid shows no trend in the {}.",
            without_trend.join(" or the ")
        ));
    }
    remarks.extend(doubts);

    if quantiles.contains(&Quantile::P50) && curve.shown_steady_fit().is_some() {
        remarks.push("The steady state leaves out the last values, whose latency the end of the run cuts off.".to_owned());
    }
    match curve.spoiled_runs().count() {
        0 => {}
        spoiled => remarks.push(format!(
            "The lines leave out {} that a busy machine has spoiled.",
            count(spoiled, "run")
        )),
    }
    remarks
}

fn uncertain_slope(label: &str, doubt: &Caveat, series: &Series<'_>) -> String {
    format!("The slope of the {label} is {}.", doubt.with_advice(series))
}

#[cfg(test)]
mod tests {
    use bench_analysis::Conclusions;
    use bench_data::examples::with_max;
    use bench_data::spec::FitRange;

    use super::*;

    /// Returns the remarks on the max of `runs` runs at each timeout, which has about the given latency.
    fn remarks(points: &[(u64, u64)], runs: u32) -> Vec<String> {
        let mut records = Vec::new();
        for &(timeout, latency) in points {
            records.extend((1..=runs).map(|run| with_max(timeout, run, latency + u64::from(run))));
        }
        let conclusions = Conclusions::from_series(Series::group(&records), FitRange::ALL, &[]);
        all(&conclusions.curves()[0], &[Quantile::Max])
    }

    #[test]
    fn a_grid_without_a_trend_says_so() {
        let no_trend = "This grid shows no trend in the max.";
        assert_eq!(remarks(&[(50, 400), (100, 500), (200, 390)], 2), [no_trend]);
        assert_eq!(
            remarks(&[(300, 400), (400, 500), (500, 400)], 2),
            [no_trend]
        );

        let too_few = remarks(&[(50, 400), (100, 500), (200, 390)], 1);
        assert!(too_few[0].ends_with("measure more runs."), "{too_few:?}");
    }
}
