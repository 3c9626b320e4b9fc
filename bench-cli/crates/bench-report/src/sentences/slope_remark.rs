//! The one remark on whether the median's slope can be quoted. It cannot if the runs are too short, or if the line bends.

use std::time::Duration;

use bench_runner::options::engine::EngineKind;
use bench_sweep::analysis::bend::{Bend, median_within, straight_range};
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::cut_off::{self, CutOff};
use bench_sweep::analysis::{Conclusions, FitRange, MetricDef};
use bench_sweep::record::Quantile;
use bench_sweep::spec::Parameter;
use bench_sweep::spec::names::distinct;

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
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LongerRuns {
    pub time_limit: Duration,
    /// The range to fit them on.
    pub range: FitRange,
}

/// What the remark needs to know about the sweeps of a [`Selection`]. Each sweep is named by its index.
pub trait SweepFolders {
    /// Returns whether two sweeps have measured the same code, with the same arguments and variables.
    fn have_same_node(&self, first: usize, second: usize) -> bool;

    /// Returns the command that repeats a sweep, if one can.
    fn repeating(&self, sweep: usize, runs: LongerRuns) -> Option<String>;

    /// Returns the command that fits all sweeps on `range`, if there is one.
    fn fitting(&self, range: FitRange) -> Option<String>;
}

/// A single sweep, whose commands are for a reader in the node's folder.
impl SweepFolders for Conclusions<'_> {
    fn have_same_node(&self, _: usize, _: usize) -> bool {
        true
    }

    fn repeating(&self, _: usize, runs: LongerRuns) -> Option<String> {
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
    cut_off: Option<CutOff>,
}

impl SlopeRemark {
    /// Returns `None` if the slopes of all shown medians can be quoted. Their lines cover the range `fitted`.
    pub fn new(
        selection: &Selection<'_>,
        fitted: FitRange,
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        let lines = median_lines(selection);
        let (short, long): (Vec<_>, Vec<_>) = lines.iter().partition(|line| line.cut_off.is_some());
        if short.is_empty() {
            return SlopeRemark::on_bends(&long, fitted, sweeps);
        }

        let finding = describe_short_runs(&short);
        let mut unsettled = short;
        unsettled.retain(|line| !is_settled(line, &long, sweeps));
        if !unsettled.is_empty() {
            let (advice, command) = advise_longer_runs(&unsettled, &lines, fitted, sweeps);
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

    /// Returns the remark on a whole sweep, for a reader in the node's folder.
    pub(crate) fn in_report(conclusions: &Conclusions<'_>) -> Option<SlopeRemark> {
        let selection = Selection::whole(conclusions);
        SlopeRemark::new(&selection, conclusions.fit_range(), conclusions)
    }

    /// Joins the finding and the advice.
    pub fn text(&self) -> String {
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
        let Some(range) = straight_range(&curves, fitted) else {
            return Some(SlopeRemark::without_advice(describe_misses(&bends)));
        };

        let series = first.curve.series();
        let is_alone = first.name.is_none();
        let within_range = match median_within(first.curve, range) {
            Some(fit) if is_alone => format!("its slope is {}", equation::slope(&fit)),
            _ => "it is straight".to_owned(),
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
    if !selection.metrics().allows(MetricDef::MEDIAN) {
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

/// Returns the advice, and the command for the last sweep that has one. Once that sweep is settled, the remark turns
/// to the one before.
fn advise_longer_runs(
    unsettled: &[&MedianLine<'_>],
    all: &[MedianLine<'_>],
    fitted: FitRange,
    sweeps: &dyn SweepFolders,
) -> (String, Option<String>) {
    for sweep in distinct(unsettled.iter().rev().map(|line| line.sweep)) {
        let mut short = unsettled.to_vec();
        short.retain(|line| line.sweep == sweep);
        let curves: Vec<&Curve<'_>> = (all.iter())
            .filter(|line| line.sweep == sweep)
            .map(|line| line.curve)
            .collect();
        let runs = LongerRuns {
            time_limit: advised_time_limit(&short),
            range: straight_range(&curves, fitted).unwrap_or(fitted),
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

    let seconds = advised_time_limit(unsettled).as_secs();
    let advice = format!("For the slope to quote, repeat the runs with --time-limit {seconds}.");
    (advice, None)
}

fn advised_time_limit(short: &[&MedianLine<'_>]) -> Duration {
    let cut_offs = short.iter().filter_map(|line| line.cut_off.as_ref());
    let time_limits = cut_offs.map(|cut_off| cut_off.advised_time_limit);
    time_limits.max().unwrap_or_default()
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

/// Says where each line is furthest from its runs, as in `At 250 ms, the measured median is 41 ms below its line.`
fn describe_misses(bends: &[(&MedianLine<'_>, Bend)]) -> String {
    let mut sentences = Vec::new();
    for (line, bend) in bends.iter().take(MAX_LISTED) {
        let side = if bend.runs_ms < bend.line_ms {
            "below"
        } else {
            "above"
        };
        sentences.push(format!(
            "At {}, the measured median{} is {:.0} ms {side} its line.",
            bend.at,
            for_series([*line]),
            (bend.runs_ms - bend.line_ms).abs()
        ));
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
