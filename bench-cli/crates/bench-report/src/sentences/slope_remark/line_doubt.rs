//! What may be wrong with the line of any latency: it has no trend, its slope is uncertain, or it bends.

use bench_analysis::caveat::Caveat;
use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::trend;
use bench_data::record::Metric;
use bench_harness::plural::{are, enumeration};

/// In the order of their importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    NoTrend,
    Uncertain,
    NotLinear,
}

/// The most important doubt about the lines of one series.
#[derive(Clone, Debug)]
pub(super) struct LineDoubt {
    pub(super) kind: Kind,
    /// The lines that have a doubt of this kind.
    latencies: Vec<Metric>,
    /// The details on the first of them, if there are any.
    caveat: Option<Caveat>,
}

impl LineDoubt {
    /// Returns `None` if the lines of all `latencies` hold, and are known well.
    pub(super) fn find(curve: &Curve<'_>, latencies: &[Metric]) -> Option<LineDoubt> {
        let mut doubts = Vec::new();
        for &latency in latencies {
            // Beside the median, the steady state has no remark of its own.
            let is_beside_median = latency == Metric::SteadyP50 && latencies.contains(&Metric::P50);
            if is_beside_median {
                continue;
            }
            let Some((quantile, fit)) = latency.quantile().zip(curve.line(latency)) else {
                continue;
            };
            let (kind, caveat) = match Caveat::of(curve.series(), quantile, fit) {
                _ if trend::is_absent(fit) => (Kind::NoTrend, None),
                // The end of the run bends the lines that the steady state replaces.
                Some(Caveat::Off { .. })
                    if curve.shown_steady_fit().is_some() || latency == Metric::SteadyP50 =>
                {
                    continue;
                }
                bend @ Some(Caveat::Off { .. }) => (Kind::NotLinear, bend),
                Some(caveat) => (Kind::Uncertain, Some(caveat)),
                None if !Rounded::shows_margins(fit) && trend::may_have_no_slope(fit) => {
                    (Kind::Uncertain, Some(Caveat::FewRuns { trend_ms: None }))
                }
                None => continue,
            };
            doubts.push((kind, latency, caveat));
        }

        let (kind, _, caveat) = doubts.iter().min_by_key(|(kind, ..)| *kind)?.clone();
        doubts.retain(|(other, ..)| *other == kind);
        Some(LineDoubt {
            kind,
            latencies: doubts.iter().map(|(_, latency, _)| *latency).collect(),
            caveat,
        })
    }
}

/// Words `doubts` of one kind. `for_series` is empty, or names their series after a space.
pub(super) fn describe(doubts: &[(&Curve<'_>, &LineDoubt)], for_series: &str) -> String {
    let (curve, first) = doubts[0];
    let mut latencies = Metric::LATENCIES.to_vec();
    latencies.retain(|latency| {
        doubts
            .iter()
            .any(|(_, doubt)| doubt.latencies.contains(latency))
    });
    let labels: Vec<String> = latencies
        .iter()
        .map(|latency| format!("the {}", latency.label()))
        .collect();
    let lines = enumeration(&labels);

    let is_only_line = doubts.len() == 1 && labels.len() == 1;
    let caveat = if is_only_line {
        first.caveat.as_ref()
    } else {
        None
    };
    let remedy = Caveat::remedy(curve.series());
    match (first.kind, caveat) {
        (Kind::NoTrend, _) => format!(
            "This grid shows no trend in {}{for_series}.",
            labels.join(" or ")
        ),
        (Kind::NotLinear, Some(bend)) => {
            format!("The {}{for_series} is {bend}.", latencies[0].label())
        }
        (Kind::NotLinear, None) => {
            let subject = lines.replacen("the", "The", 1);
            format!("{subject}{for_series} {} not linear.", are(labels.len()))
        }
        (Kind::Uncertain, Some(trend @ Caveat::FewRuns { trend_ms: Some(_) })) => {
            format!("The {}{for_series} {trend}{remedy}.", latencies[0].label())
        }
        (Kind::Uncertain, Some(caveat)) => {
            format!("The slope of {lines}{for_series} is {caveat}{remedy}.")
        }
        (Kind::Uncertain, None) if labels.len() == 1 => {
            format!("The slope of {lines}{for_series} is uncertain{remedy}.")
        }
        (Kind::Uncertain, None) => {
            format!("The slopes of {lines}{for_series} are uncertain{remedy}.")
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_analysis::{Conclusions, Series};
    use bench_data::examples::with_max;
    use bench_data::spec::FitRange;

    use super::*;

    /// Returns the remark on the max of `runs` runs at each timeout, which has about the given latency.
    fn remark(points: &[(u64, u64)], runs: u32) -> String {
        let mut records = Vec::new();
        for &(timeout, latency) in points {
            records.extend((1..=runs).map(|run| with_max(timeout, run, latency + u64::from(run))));
        }
        let conclusions = Conclusions::from_series(Series::group(&records), FitRange::ALL, &[]);
        let curve = &conclusions.curves()[0];
        describe(
            &[(curve, &LineDoubt::find(curve, &[Metric::Max]).unwrap())],
            "",
        )
    }

    #[test]
    fn a_grid_without_a_trend_says_so() {
        let no_trend = "This grid shows no trend in the max.";
        assert_eq!(remark(&[(50, 400), (100, 500), (200, 390)], 2), no_trend);
        assert_eq!(remark(&[(300, 400), (400, 500), (500, 400)], 2), no_trend);

        let too_few = remark(&[(50, 400), (100, 500), (200, 390)], 1);
        assert!(too_few.ends_with("measure more runs."), "{too_few:?}");
    }
}
