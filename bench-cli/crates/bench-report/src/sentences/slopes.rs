//! The slopes of two sweeps, side by side.

use bench_analysis::caveat::Caveat;
use bench_analysis::compare::{name, pairs};
use bench_analysis::conclusions::Curve;
use bench_analysis::{Conclusions, caveat};
use bench_data::record::Metric;

use super::equation;
use crate::tables::cells::axis_title;

/// Returns a heading, and a line such as `hub, median: 0.50 ± 0.02 → 1.01 ± 0.03` for the median and the maximum of
/// each pair of series, and for the steady state if either shows it. `None` if no series has a fitted line.
pub fn section(
    [(first, before), (other, after)]: [(&str, &Conclusions<'_>); 2],
) -> Option<(String, Vec<String>)> {
    let mut lines = Vec::new();
    for (one, counterpart) in pairs(before.series(), after.series())
        .into_iter()
        .filter(|(one, other)| one.axis == other.axis)
    {
        let both = [(before, one), (after, counterpart)].map(|(all, own)| {
            all.curves()
                .iter()
                .find(|curve| curve.series().name == own.name)
        });
        let ranges = both.map(|curve| equation::range_of_lines(curve?));
        let has_bend = both
            .iter()
            .flatten()
            .flat_map(|curve| curve.lines())
            .any(|(_, fit)| fit.is_linear() == Some(false));
        // Slopes of different ranges can differ although the nodes do not.
        let shows_ranges =
            has_bend || matches!(&ranges, [Some(before), Some(after)] if before != after);
        let mut latencies = vec![Metric::P50, Metric::Max];
        if both
            .iter()
            .flatten()
            .any(|curve| curve.shown_steady_fit().is_some())
        {
            latencies.insert(1, Metric::SteadyP50);
        }
        for latency in latencies {
            let slopes = [0, 1].map(|side| {
                let range = if shows_ranges {
                    ranges[side].as_deref()
                } else {
                    None
                };
                slope(both[side]?, latency, range)
            });
            if slopes.iter().any(Option::is_some) {
                let [from, to] = slopes.map(|slope| slope.unwrap_or_else(|| "no line".to_owned()));
                lines.push(format!(
                    "{}, {}: {from} → {to}",
                    name(one, counterpart),
                    latency.label()
                ));
            }
        }
    }
    let heading = format!(
        "Slope of latency against {}, {first} → {other}",
        axis_title(before.series())
    );
    (!lines.is_empty()).then_some((heading, lines))
}

fn slope(curve: &Curve<'_>, latency: Metric, range: Option<&str>) -> Option<String> {
    let quantile = latency.quantile()?;
    let Some(fit) = curve.line(latency) else {
        return caveat::constant(curve.series(), quantile)
            .map(|ms| format!("0 ({ms} ms in every run)"));
    };
    let bend = match Caveat::of(curve.series(), quantile, fit) {
        Some(Caveat::Off {
            range: Some(range), ..
        }) => format!("; not linear {range}"),
        Some(Caveat::Off { range: None, .. }) => "; not linear".to_owned(),
        _ => String::new(),
    };
    let range = range
        .map(|range| format!(" ({range}{bend})"))
        .unwrap_or_default();
    Some(format!("{}{range}", equation::slope(fit)))
}

#[cfg(test)]
mod tests {
    use bench_analysis::{SweepRuns, View, conclude};
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn each_sweep_has_its_slope_or_no_line() {
        let records = [100, 200, 400, 800].map(|timeout| example(timeout, 1));
        let runs = [&records[..], &records[..1]].map(SweepRuns::from_rows);
        let [all, one] = runs.each_ref().map(|runs| conclude(runs, View::new(&[])));
        let (heading, lines) = section([("a", &all), ("b", &one)]).unwrap();
        assert_eq!(heading, "Slope of latency against timeout, a → b");
        assert_eq!(lines[0], "hub, median: 0.500 → no line");
        assert_eq!(section([("a", &one), ("b", &one)]), None);
    }
}
