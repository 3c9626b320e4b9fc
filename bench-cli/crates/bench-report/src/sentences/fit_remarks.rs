//! What a reader must know beside the equations of a series: where a line holds, and whether there is a trend at all.

use bench_sweep::analysis::caveat::Caveat;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::rounding::Rounded;
use bench_sweep::analysis::trend::{self, ShortGrid};
use bench_sweep::analysis::{Fit, Series};
use bench_sweep::record::Quantile;

/// Returns the sentences about the lines of `quantiles`.
pub(crate) fn all(curve: &Curve<'_>, quantiles: &[Quantile]) -> Vec<String> {
    let series = curve.series();
    let mut without_trend = Vec::new();
    let mut doubts = Vec::new();
    let mut departure = None;

    for (quantile, fit) in curve
        .lines()
        .filter(|(quantile, _)| quantiles.contains(quantile))
    {
        let label = quantile.label();
        match Caveat::of(series, quantile, fit) {
            _ if trend::is_absent(fit) => without_trend.push(label),
            // The lines usually bend together, so only the first departure is named.
            Some(Caveat::Off {
                at,
                line_ms,
                runs_ms,
                ..
            }) if departure.is_none() => {
                let miss = Miss {
                    at,
                    line_ms,
                    runs_ms,
                };
                departure = Some(miss.describe(series, quantile, fit));
            }
            Some(Caveat::Off { .. }) => {}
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
        let mut sentence = format!(
            "This grid shows no trend in the {}.",
            without_trend.join(" or the ")
        );
        if let Some(grid) = ShortGrid::find(series) {
            sentence = format!("{sentence} {}", describe_short_grid(&grid));
        }
        remarks.push(sentence);
    }
    remarks.extend(doubts);
    remarks.extend(departure);
    remarks
}

fn uncertain_slope(label: &str, doubt: &Caveat, series: &Series<'_>) -> String {
    format!("The slope of the {label} is {}.", doubt.with_advice(series))
}

fn describe_short_grid(grid: &ShortGrid) -> String {
    let subject = match grid.long_timeouts {
        0 => "None of its timeouts is",
        1 => "Only one of its timeouts is",
        _ => "Only two of its timeouts are",
    };
    format!(
        "{subject} above one round trip of the network ({} ms).",
        grid.round_trip_ms
    )
}

/// The configuration from which a line is furthest.
struct Miss {
    at: String,
    line_ms: f64,
    runs_ms: f64,
}

impl Miss {
    /// Names a range in which a line fits well, if there is one. That may be either end of the grid, so no cause is named.
    fn describe(&self, series: &Series<'_>, quantile: Quantile, fit: &Fit) -> String {
        let Miss {
            at,
            line_ms,
            runs_ms,
        } = self;
        let label = quantile.label();
        let distance = (runs_ms - line_ms).abs();

        match trend::straight_fit(series, quantile, fit) {
            Some(straight) if *runs_ms > 0.0 => {
                let line = match quantile {
                    Quantile::P50 => "The line".to_owned(),
                    _ => format!("The line of the {label}"),
                };
                let (from, to) = straight.range().clone().into_inner();
                let end = format!("{to} {}", series.axis_unit());
                format!(
                    "{line} is {:.0} % off at {at}. From {from} to {}, the {label}'s slope is {} (--fit-range {from}..{to}).",
                    100.0 * distance / runs_ms,
                    end.trim_end(),
                    slope_without_margin(&straight)
                )
            }
            _ => {
                let side = if runs_ms < line_ms { "below" } else { "above" };
                format!("At {at}, the measured {label} is {distance:.0} ms {side} its line.")
            }
        }
    }
}

/// Formats a slope with two decimals, or with two digits if it is small.
fn slope_without_margin(fit: &Fit) -> String {
    let slope = fit.line.slope;
    let decimals = (1.0 - slope.abs().log10().floor()).clamp(2.0, 6.0) as usize;
    format!("{slope:.decimals$}")
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::Conclusions;
    use bench_sweep::analysis::FitRange;
    use bench_sweep::examples::with_max;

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
    fn the_range_in_which_a_line_holds_may_be_either_end_of_the_grid() {
        let bends_early = [
            (10, 900),
            (100, 900),
            (500, 2000),
            (1000, 4000),
            (2000, 8000),
        ];
        let [remark] = &remarks(&bends_early, 3)[..] else {
            panic!()
        };
        assert!(
            remark
                .ends_with("From 500 to 2000 ms, the max's slope is 4.00 (--fit-range 500..2000)."),
            "{remark}"
        );

        let bends_late = [(100, 400), (200, 500), (300, 600), (400, 3000)];
        let [remark] = &remarks(&bends_late, 3)[..] else {
            panic!()
        };
        assert!(
            remark.ends_with("From 100 to 300 ms, the max's slope is 1.00 (--fit-range 100..300)."),
            "{remark}"
        );
        assert_eq!(remarks(&[(100, 400), (200, 500), (300, 600)], 3), [""; 0]);
    }

    #[test]
    fn a_grid_without_a_trend_says_so_and_counts_its_long_timeouts() {
        let no_trend = "This grid shows no trend in the max.";
        assert_eq!(
            remarks(&[(50, 400), (100, 500), (200, 390)], 2),
            [format!(
                "{no_trend} None of its timeouts is above one round trip of the network (200 ms)."
            )]
        );
        assert_eq!(
            remarks(&[(300, 400), (400, 500), (500, 400)], 2),
            [no_trend]
        );

        let too_few = remarks(&[(50, 400), (100, 500), (200, 390)], 1);
        assert!(too_few[0].ends_with("measure more runs."), "{too_few:?}");
    }
}
