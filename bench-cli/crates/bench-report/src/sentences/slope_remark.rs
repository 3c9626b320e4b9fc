//! The one remark on whether the median's slope can be quoted. It asks three questions, in this order: whether the grid
//! is too short, whether the runs are too short, and whether the line bends.

use std::time::Duration;

use bench_analysis::bend::{Bend, is_straight_within, median_within, range_to_quote};
use bench_analysis::conclusions::Curve;
use bench_analysis::cut_off::{self, CutOff};
use bench_analysis::short_grid::{LongerTimeouts, ShortGrid};
use bench_analysis::{Conclusions, Series};
use bench_data::record::{Metric, Quantile};
use bench_data::spec::names::distinct;
use bench_data::spec::{FitRange, Parameter};
use bench_runner::options::engine::EngineKind;

use super::next_steps::{self, Described};
use super::{MAX_LISTED, equation, short_list};
use crate::formats::terminal::fits::named_curves;
use crate::plot::Selection;

#[cfg(test)]
mod tests;

/// One remark for all shown series.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlopeRemark {
    /// What is wrong with the slope.
    pub finding: String,
    /// What to do about it, if anything helps. Ends with a colon if there is a `command`.
    pub advice: Option<String>,
    pub command: Option<String>,
}

/// The runs that would settle a slope.
#[derive(Clone, Copy, Debug)]
pub struct LongerRuns<'s> {
    /// The series that needs them most.
    pub(crate) series: &'s Series<'s>,
    pub(crate) time_limit: Duration,
    /// The range to fit them on.
    pub(crate) range: FitRange,
}

/// What the remark needs to know about the sweeps of a [`Selection`]. Each sweep is named by its index.
pub trait SweepFolders {
    /// Returns whether two sweeps have measured the same code, with the same arguments and variables.
    fn have_same_node(&self, first: usize, second: usize) -> bool;

    /// Returns the command that adds the `longer` timeouts to a sweep, if one can.
    fn extending(&self, sweep: usize, longer: &LongerTimeouts) -> Option<String>;

    /// Returns the command that repeats a sweep, if one can.
    fn repeating(&self, sweep: usize, runs: LongerRuns<'_>) -> Option<String>;

    /// Returns the command that fits all sweeps on `range`, if there is one.
    fn fitting(&self, range: FitRange) -> Option<String>;
}

/// A single sweep, whose commands are for a reader in the node's folder.
impl SweepFolders for Conclusions<'_> {
    fn have_same_node(&self, _: usize, _: usize) -> bool {
        true
    }

    fn extending(&self, _: usize, longer: &LongerTimeouts) -> Option<String> {
        next_steps::longer_timeouts(self, Described::in_report(self)?, longer)
    }

    fn repeating(&self, _: usize, runs: LongerRuns<'_>) -> Option<String> {
        next_steps::longer_runs(self, Described::in_report(self)?, runs)
    }

    fn fitting(&self, range: FitRange) -> Option<String> {
        next_steps::fitting_range(self, Described::in_report(self)?, range)
    }
}

/// The line of a shown series' median.
struct MedianLine<'s> {
    /// `None` if no other series is shown.
    name: Option<String>,
    curve: &'s Curve<'s>,
    sweep: usize,
    short_grid: Option<ShortGrid>,
    cut_off: Option<CutOff>,
}

impl MedianLine<'_> {
    fn advised_time_limit(&self) -> Duration {
        (self.cut_off.as_ref()).map_or(Duration::ZERO, |cut_off| cut_off.advised_time_limit)
    }
}

impl SlopeRemark {
    /// Returns `None` if the slopes of all shown medians can be quoted. Their lines cover the range `fitted`.
    pub fn new(
        selection: &Selection<'_>,
        fitted: FitRange,
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        let lines = median_lines(selection);
        let lines: Vec<&MedianLine<'_>> = lines.iter().collect();
        SlopeRemark::on_short_grids(&lines, fitted, sweeps)
            .or_else(|| SlopeRemark::on_short_runs(&lines, fitted, sweeps))
            .or_else(|| SlopeRemark::on_bends(&lines, fitted, sweeps))
    }

    /// Returns the remark on a whole sweep, for a reader in the node's folder.
    pub(crate) fn in_report(conclusions: &Conclusions<'_>) -> Option<SlopeRemark> {
        let selection = Selection::whole(conclusions);
        SlopeRemark::new(&selection, conclusions.fit_range(), conclusions)
    }

    /// Joins the finding and the advice.
    pub(crate) fn text(&self) -> String {
        match &self.advice {
            Some(advice) => format!("{} {advice}", self.finding),
            None => self.finding.clone(),
        }
    }

    fn without_advice(finding: String) -> SlopeRemark {
        SlopeRemark {
            finding,
            advice: None,
            command: None,
        }
    }

    fn on_short_grids(
        lines: &[&MedianLine<'_>],
        fitted: FitRange,
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        let mut short = lines.to_vec();
        short.retain(|line| line.short_grid.is_some());
        let finding = describe_short_grids(&short, lines.len())?;

        let (advice, command) = advise_longer_timeouts(&short, lines, fitted, sweeps);
        Some(SlopeRemark {
            finding,
            advice: Some(advice),
            command,
        })
    }

    fn on_short_runs(
        lines: &[&MedianLine<'_>],
        fitted: FitRange,
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        let (short, long): (Vec<_>, Vec<_>) = lines.iter().partition(|line| line.cut_off.is_some());
        if short.is_empty() {
            return None;
        }

        let finding = describe_short_runs(&short);
        let mut unsettled = short;
        unsettled.retain(|line| !is_settled(line, &long, sweeps));
        if !unsettled.is_empty() {
            let (advice, command) = advise_longer_runs(&unsettled, lines, fitted, sweeps);
            return Some(SlopeRemark {
                finding,
                advice: Some(advice),
                command,
            });
        }

        let finding = format!("{finding} Quote the slope of the longer runs instead.");
        Some(match SlopeRemark::on_bends(&long, fitted, sweeps) {
            Some(on_bends) => SlopeRemark {
                finding: format!("{finding} {}", on_bends.finding),
                ..on_bends
            },
            None => SlopeRemark::without_advice(finding),
        })
    }

    fn on_bends(
        lines: &[&MedianLine<'_>],
        fitted: FitRange,
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        let bends: Vec<(&MedianLine<'_>, Bend)> = (lines.iter())
            .filter_map(|&line| Some((line, Bend::find(line.curve)?)))
            .collect();
        let (first, _) = bends.first()?;

        let curves: Vec<&Curve<'_>> = lines.iter().map(|line| line.curve).collect();
        let Some(range) = range_to_quote(&curves, fitted) else {
            return Some(SlopeRemark::without_advice(describe_bends(&bends)));
        };

        let series = first.curve.series();
        let is_alone = first.name.is_none();
        let within_range = match median_within(first.curve, range) {
            Some(fit) if is_alone => format!("its slope is {}", equation::slope(&fit)),
            _ if curves.iter().all(|curve| is_straight_within(curve, range)) => {
                "it is straight".to_owned()
            }
            _ => "it bends less".to_owned(),
        };
        let finding = format!(
            "The median bends{}. {}, {within_range}.",
            for_series(bends.iter().map(|(line, _)| *line)),
            range.in_words(series.axis_unit())
        );

        let command = sweeps.fitting(range);
        let advice = match command {
            Some(_) => "To fit that range:".to_owned(),
            None => format!("To fit that range, add --fit-range {range} to bench-cli plot."),
        };
        Some(SlopeRemark {
            finding,
            advice: Some(advice),
            command,
        })
    }
}

fn median_lines<'s>(selection: &'s Selection<'_>) -> Vec<MedianLine<'s>> {
    if !selection.metrics().allows(Metric::P50) {
        return Vec::new();
    }

    let has_several = selection.shown.len() > 1;
    let mut lines = Vec::new();
    for (shown, named) in selection.shown.iter().zip(named_curves(selection)) {
        if shown.curve.fit(Quantile::P50).is_ok() {
            lines.push(MedianLine {
                name: has_several.then_some(named.name),
                curve: &shown.curve,
                sweep: shown.sweep,
                short_grid: ShortGrid::find(&shown.curve),
                cut_off: shown.curve.cut_off(),
            });
        }
    }
    lines
}

/// Returns whether one of the `long` lines has the slope that `short` lacks.
fn is_settled(short: &MedianLine<'_>, long: &[&MedianLine<'_>], sweeps: &dyn SweepFolders) -> bool {
    long.iter().any(|long| {
        let is_same_node = if short.sweep == long.sweep {
            // An import can hold several nodes.
            short.curve.series().records[0].series() == long.curve.series().records[0].series()
        } else {
            sweeps.have_same_node(short.sweep, long.sweep)
        };
        is_same_node && cut_off::is_settled_by(short.curve, long.curve)
    })
}

fn curves_of_sweep<'s>(sweep: usize, lines: &[&MedianLine<'s>]) -> Vec<&'s Curve<'s>> {
    let of_sweep = lines.iter().filter(|line| line.sweep == sweep);
    of_sweep.map(|line| line.curve).collect()
}

/// Returns the advice, and the command for the last sweep that has one.
fn advise_longer_timeouts(
    short: &[&MedianLine<'_>],
    all: &[&MedianLine<'_>],
    fitted: FitRange,
    sweeps: &dyn SweepFolders,
) -> (String, Option<String>) {
    if fitted != FitRange::ALL {
        let advice = "For the slope to quote, fit only longer timeouts, and at least three.";
        return (advice.to_owned(), None);
    }

    let mut advice = "The slope to quote needs correct runs at three longer timeouts.".to_owned();
    for sweep in distinct(short.iter().rev().map(|line| line.sweep)) {
        let Some(longer) = LongerTimeouts::choose(&curves_of_sweep(sweep, all)) else {
            continue;
        };
        if let Some(command) = sweeps.extending(sweep, &longer) {
            let advice = "For the slope to quote, add longer timeouts:";
            return (advice.to_owned(), Some(command));
        }

        let timeouts = short_list(longer.missing_ms.iter().map(u64::to_string).collect());
        advice = format!("For the slope to quote, measure {timeouts} ms too.");
    }
    (advice, None)
}

/// Returns the advice, and the command for the last sweep that has one. Once that sweep is settled, the remark turns
/// to the one before.
fn advise_longer_runs(
    unsettled: &[&MedianLine<'_>],
    all: &[&MedianLine<'_>],
    fitted: FitRange,
    sweeps: &dyn SweepFolders,
) -> (String, Option<String>) {
    for sweep in distinct(unsettled.iter().rev().map(|line| line.sweep)) {
        let of_sweep = unsettled.iter().filter(|line| line.sweep == sweep);
        let Some(slowest) = of_sweep.max_by_key(|line| line.advised_time_limit()) else {
            continue;
        };
        let curves = curves_of_sweep(sweep, all);
        let runs = LongerRuns {
            series: slowest.curve.series(),
            time_limit: slowest.advised_time_limit(),
            range: range_to_quote(&curves, fitted).unwrap_or(fitted),
        };

        if let Some(command) = sweeps.repeating(sweep, runs) {
            let advice = if curves[0].series().records[0].run.engine == EngineKind::Maelstrom {
                "For the slope to quote, make longer runs (add --engine simulated for speed):"
            } else {
                "For the slope to quote, make longer runs:"
            };
            return (advice.to_owned(), Some(command));
        }
    }

    let time_limits = unsettled.iter().map(|line| line.advised_time_limit());
    let seconds = time_limits.max().unwrap_or_default().as_secs();
    let advice = format!("For the slope to quote, repeat the runs with --time-limit {seconds}.");
    (advice, None)
}

/// Describes the `short` ones among that many lines. Returns `None` if there are none.
fn describe_short_grids(short: &[&MedianLine<'_>], lines: usize) -> Option<String> {
    let mut grids: Vec<ShortGrid> = short.iter().filter_map(|line| line.short_grid).collect();
    grids.dedup();
    let subject = match grids[..] {
        [] => return None,
        [
            ShortGrid {
                long_timeouts: 0, ..
            },
        ] => "No fitted timeout is",
        [
            ShortGrid {
                long_timeouts: 1, ..
            },
        ] => "Only one fitted timeout is",
        [_] => "Only two fitted timeouts are",
        _ => "Too few fitted timeouts are",
    };
    let round_trips = distinct(grids.iter().map(|grid| grid.round_trip_ms.to_string()));
    let concerned = if short.len() < lines {
        for_series(short.iter().copied())
    } else {
        String::new()
    };

    Some(format!(
        "{subject} above one round trip of the network ({} ms){concerned}, so the median's slope may be far off.",
        short_list(round_trips)
    ))
}

fn describe_short_runs(short: &[&MedianLine<'_>]) -> String {
    let mut places = distinct(short.iter().filter_map(|line| describe_rows(line)));
    for place in &mut places {
        let concerned =
            (short.iter().copied()).filter(|line| describe_rows(line).as_ref() == Some(place));
        if let Some(names) = series_names(concerned) {
            *place = format!("{place} for {names}");
        }
    }

    let mut fits = (short.iter()).filter_map(|line| line.curve.fit(Quantile::P50).ok());
    let fault = if fits.all(|fit| fit.line.slope >= 0.0) {
        "low"
    } else {
        "flat"
    };
    format!(
        "The runs are too short {}, so the median's slope is probably too {fault}.",
        short_list(places)
    )
}

/// Names the rows that are cut off, as in `at timeouts from 900 ms on`.
fn describe_rows(line: &MedianLine<'_>) -> Option<String> {
    let CutOff {
        rows, reaches_end, ..
    } = line.cut_off.as_ref()?;
    let axis = &line.curve.series().axis;
    let listed = short_list(rows.clone());

    Some(match (axis, &rows[..]) {
        (Parameter::BatchTimeout, [only]) => format!("at a timeout of {only}"),
        (Parameter::BatchTimeout, [first, ..]) if *reaches_end => {
            format!("at timeouts from {first} on")
        }
        (Parameter::BatchTimeout, _) => format!("at timeouts of {listed}"),
        _ => format!("where {} is {listed}", axis.words()),
    })
}

/// Says what shows each bend, as in `At 250 ms, the measured median is 41 ms below its line.`
fn describe_bends(bends: &[(&MedianLine<'_>, Bend)]) -> String {
    let mut sentences = Vec::new();
    for (line, bend) in bends.iter().take(MAX_LISTED) {
        let series = for_series([*line]);
        sentences.push(match bend {
            Bend::Miss {
                at,
                line_ms,
                runs_ms,
            } => {
                let side = if runs_ms < line_ms { "below" } else { "above" };
                let distance_ms = (runs_ms - line_ms).abs();
                format!(
                    "At {at}, the measured median{series} is {distance_ms:.0} ms {side} its line."
                )
            }
            Bend::Tilt {
                slope_above_round_trip,
            } => format!(
                "Above one round trip, the median's slope{series} is {slope_above_round_trip:.2}."
            ),
        });
    }
    if bends.len() > MAX_LISTED {
        sentences.push(format!("{} lines bend in all.", bends.len()));
    }
    sentences.join(" ")
}

/// Returns ` for NAMES`, or nothing if only one series is shown.
fn for_series<'l>(lines: impl IntoIterator<Item = &'l MedianLine<'l>>) -> String {
    series_names(lines).map_or_else(String::new, |names| format!(" for {names}"))
}

/// Lists the names. If they have commas, semicolons separate them.
fn series_names<'l>(lines: impl IntoIterator<Item = &'l MedianLine<'l>>) -> Option<String> {
    let names = lines.into_iter().map(|line| line.name.clone());
    let names = names.collect::<Option<Vec<String>>>()?;
    if !names.iter().any(|name| name.contains(',')) {
        return Some(short_list(names));
    }

    Some(match names.split_at_checked(MAX_LISTED) {
        Some((first, others @ [_, ..])) => {
            format!("{} and {} more", first.join("; "), others.len())
        }
        _ => names.join("; "),
    })
}
