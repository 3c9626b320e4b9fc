//! The remark on lines that are far from some of their runs, and on a range in which they fit.

use std::ops::RangeInclusive;

use bench_sweep::analysis::caveat::{self, Bend, Caveat};
use bench_sweep::analysis::{Fit, trend};
use bench_sweep::record::Quantile;
use bench_sweep::spec::names::distinct;

use super::short_list;
use crate::formats::terminal::fits::NamedCurve;
use crate::plot::Metrics;

/// The configuration from which a line is furthest.
struct Miss<'a> {
    name: &'a str,
    bend: Bend<'a>,
    at: String,
    line_ms: f64,
    runs_ms: f64,
}

/// Returns one remark for all of `curves`, since `--fit-range` applies to all of them. The range may be either end of
/// the grid, so no cause is named.
pub(crate) fn remark(curves: &[NamedCurve<'_>], metrics: Metrics) -> Option<String> {
    let misses: Vec<Miss<'_>> = curves
        .iter()
        .filter_map(|named| Miss::find(named, metrics))
        .collect();
    let bends: Vec<Bend<'_>> = misses.iter().map(|miss| miss.bend).collect();
    let straight = caveat::straight_part(&bends);

    match &misses[..] {
        [] => None,
        [only] if curves.len() == 1 => Some(only.describe(straight)),
        [only] => Some(format!("{}: {}", only.name, only.describe(straight))),
        _ => Some(describe_several(&misses, straight)),
    }
}

impl<'a> Miss<'a> {
    /// The lines of a series usually bend together, so only the first is named.
    fn find(NamedCurve { name, curve }: &'a NamedCurve<'a>, metrics: Metrics) -> Option<Miss<'a>> {
        let series = curve.series();
        let quantiles = metrics.quantiles(series);
        curve
            .lines()
            .filter(|(quantile, fit)| quantiles.contains(quantile) && !trend::is_absent(fit))
            .find_map(|(quantile, fit)| match Caveat::of(series, quantile, fit)? {
                Caveat::Off {
                    at,
                    line_ms,
                    runs_ms,
                    ..
                } => Some(Miss {
                    name,
                    bend: Bend {
                        series,
                        quantile,
                        fit,
                    },
                    at,
                    line_ms,
                    runs_ms,
                }),
                _ => None,
            })
    }

    fn distance_ms(&self) -> f64 {
        (self.runs_ms - self.line_ms).abs()
    }

    fn distance(&self) -> String {
        if self.runs_ms > 0.0 {
            format!("{:.0} %", 100.0 * self.distance_ms() / self.runs_ms)
        } else {
            format!("{:.0} ms", self.distance_ms())
        }
    }

    fn describe(&self, straight: Option<RangeInclusive<f64>>) -> String {
        let at = &self.at;
        let label = self.bend.quantile.label();
        match straight.and_then(|range| self.bend.fit_within(&range)) {
            Some(fit) if self.runs_ms > 0.0 => {
                let line = match self.bend.quantile {
                    Quantile::P50 => "The line".to_owned(),
                    _ => format!("The line of the {label}"),
                };
                let slope = format!("the {label}'s slope is {}", slope_without_margin(&fit));
                format!(
                    "{line} is {} off at {at}. {}",
                    self.distance(),
                    self.within(fit.range(), &slope)
                )
            }
            _ => {
                let side = if self.runs_ms < self.line_ms {
                    "below"
                } else {
                    "above"
                };
                format!(
                    "At {at}, the measured {label} is {:.0} ms {side} its line.",
                    self.distance_ms()
                )
            }
        }
    }

    /// Builds the sentence that `clause` holds within `range`, and ends it with the flag.
    fn within(&self, range: &RangeInclusive<f64>, clause: &str) -> String {
        let (from, to) = range.clone().into_inner();
        let end = format!("{to} {}", self.bend.series.axis_unit());
        format!(
            "From {from} to {}, {clause} (--fit-range {from}..{to}).",
            end.trim_end()
        )
    }
}

fn describe_several(misses: &[Miss<'_>], straight: Option<RangeInclusive<f64>>) -> String {
    let labels = distinct(misses.iter().map(|miss| miss.bend.quantile.label()));
    let name = |miss: &Miss<'_>| match labels[..] {
        [_] => miss.name.to_owned(),
        _ => format!("the {} of {}", miss.bend.quantile.label(), miss.name),
    };
    let subject = match labels[..] {
        [label] => format!("The lines of the {label}"),
        _ => "The lines".to_owned(),
    };

    let distances = misses
        .iter()
        .map(|miss| format!("{} at {} for {}", miss.distance(), miss.at, name(miss)));
    let finding = format!("{subject} are off by {}.", short_list(distances.collect()));
    let Some(range) = straight else {
        return finding;
    };

    let slopes = misses.iter().filter_map(|miss| {
        let fit = miss.bend.fit_within(&range)?;
        Some(format!("{} for {}", slope_without_margin(&fit), name(miss)))
    });
    let clause = format!("their slopes are {}", short_list(slopes.collect()));
    format!("{finding} {}", misses[0].within(&range, &clause))
}

/// Formats a slope with two decimals, or with two digits if it is small.
fn slope_without_margin(fit: &Fit) -> String {
    let slope = fit.line.slope;
    let decimals = (1.0 - slope.abs().log10().floor()).clamp(2.0, 6.0) as usize;
    format!("{slope:.decimals$}")
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{SweepRuns, View, conclude};
    use bench_sweep::examples::with_latencies;
    use bench_sweep::record::RunRecord;
    use node::StrategyKind;

    use super::*;
    use crate::formats::terminal::fits::named_curves;
    use crate::plot::Selection;

    const BENDS_EARLY: [(u64, u64); 5] = [
        (10, 900),
        (100, 900),
        (500, 2000),
        (1000, 4000),
        (2000, 8000),
    ];

    /// Returns three runs of `seconds` at each timeout, which have about the given median.
    fn runs(strategy: StrategyKind, points: &[(u64, u64)], seconds: u64) -> Vec<RunRecord> {
        let mut records = Vec::new();
        for &(timeout, median) in points {
            for noise in 0..3 {
                let run = with_latencies(timeout, median * 5 / 4 + noise, seconds);
                records.push(run.with(|record| record.run.strategy = Some(strategy)));
            }
        }
        records
    }

    fn said(records: &[RunRecord]) -> Option<String> {
        let runs = SweepRuns::from_rows(records);
        let conclusions = conclude(&runs, View::new(&[]));
        remark(
            &named_curves(&Selection::whole(&conclusions)),
            Metrics::default(),
        )
    }

    #[test]
    fn the_range_in_which_a_line_holds_may_be_either_end_of_the_grid() {
        let of_hub = |points| said(&runs(StrategyKind::Hub, points, 200));
        let remark = of_hub(&BENDS_EARLY).unwrap();
        assert!(
            remark.ends_with(
                "From 500 to 2000 ms, the median's slope is 4.00 (--fit-range 500..2000)."
            ),
            "{remark}"
        );

        let remark = of_hub(&[(100, 400), (200, 500), (300, 600), (400, 3000)]).unwrap();
        assert!(
            remark.ends_with(
                "From 100 to 300 ms, the median's slope is 1.00 (--fit-range 100..300)."
            ),
            "{remark}"
        );
        assert_eq!(of_hub(&[(100, 400), (200, 500), (300, 600)]), None);
    }

    #[test]
    fn no_advised_range_has_only_rows_that_are_cut_off() {
        let levels_out = [(200, 900), (1000, 3600), (1500, 4200), (2000, 4800)];
        let in_runs_of = |seconds| said(&runs(StrategyKind::Tree, &levels_out, seconds)).unwrap();
        assert!(in_runs_of(200).contains("--fit-range 1000..2000"));
        assert!(
            !in_runs_of(10).contains("--fit-range 1000"),
            "{}",
            in_runs_of(10)
        );
    }

    #[test]
    fn several_bends_get_one_remark_with_a_range_that_suits_all() {
        let bends_earlier = [
            (10, 600),
            (100, 100),
            (500, 500),
            (1000, 1000),
            (2000, 2000),
        ];
        let records = [
            runs(StrategyKind::Tree, &BENDS_EARLY, 200),
            runs(StrategyKind::Hub, &bends_earlier, 200),
        ];
        let remark = said(&records.concat()).unwrap();
        assert!(
            remark.starts_with("The lines of the median are off by ")
                && remark.ends_with("From 500 to 2000 ms, their slopes are 4.00 for tree and 1.00 for hub (--fit-range 500..2000)."),
            "{remark}"
        );
    }
}
