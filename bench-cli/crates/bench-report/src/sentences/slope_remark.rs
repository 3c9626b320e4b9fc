//! The one remark on the equations of all series. It is about the first [`SlopeDoubt`] that any median has, or else about
//! the most important [`LineDoubt`].

use bench_analysis::bend::{Bend, median_within, straight_range};
use bench_analysis::conclusions::Curve;
use bench_analysis::cut_off::CutOff;
use bench_analysis::short_grid::{ShortGrid, timeouts_to_add};
use bench_analysis::slope_doubt::SlopeDoubt;
use bench_analysis::{Conclusions, Series};
use bench_data::record::Quantile;
use bench_data::spec::names::distinct;
use bench_data::spec::{FitRange, Parameter};
use bench_evidence::options::command_line::Reader;

use self::line_doubt::LineDoubt;
use super::next_steps::{self, Described};
use super::{equation, short_list};
use crate::plot::Selection;

mod line_doubt;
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

/// What the remark needs to know about the sweeps of a [`Selection`]. Each sweep is named by its index.
pub trait SweepFolders {
    /// Returns whether the user has chosen the range on which a sweep is fitted.
    fn has_chosen_range(&self, sweep: usize) -> bool;

    /// Returns the command that adds `timeouts_ms` to a sweep, if one can.
    fn extending(&self, sweep: usize, timeouts_ms: &[u64]) -> Option<String>;

    /// Returns the command that fits all sweeps on `range`, if there is one.
    fn fitting(&self, range: FitRange) -> Option<String>;
}

/// A single sweep, whose commands are for a reader in the node's folder.
impl SweepFolders for Conclusions<'_> {
    fn has_chosen_range(&self, _: usize) -> bool {
        self.fit_range().is_some()
    }

    fn extending(&self, _: usize, timeouts_ms: &[u64]) -> Option<String> {
        let command = next_steps::longer_timeouts(self, Described::in_report(self)?, timeouts_ms)?;
        Some(command.render(Reader::Anyone))
    }

    fn fitting(&self, range: FitRange) -> Option<String> {
        let command = next_steps::fitting_range(self, Described::in_report(self)?, range)?;
        Some(command.render(Reader::Anyone))
    }
}

/// The line of a shown series' median.
struct MedianLine<'s> {
    selection: &'s Selection<'s>,
    /// The series of `curve`, under its shown name.
    series: &'s Series<'s>,
    curve: &'s Curve<'s>,
    sweep: usize,
    doubt: Option<SlopeDoubt>,
}

impl SlopeRemark {
    /// Returns `None` if all shown slopes can be quoted.
    pub fn new(selection: &Selection<'_>, sweeps: &dyn SweepFolders) -> Option<SlopeRemark> {
        let lines = median_lines(selection);
        let Some(doubt) = lines.iter().filter_map(|line| line.doubt).min() else {
            return SlopeRemark::on_any_line(selection);
        };
        let concerned: Vec<&MedianLine<'_>> = (lines.iter())
            .filter(|line| line.doubt == Some(doubt))
            .collect();

        match doubt {
            SlopeDoubt::ShortGrid => SlopeRemark::on_short_grids(&concerned, &lines, sweeps),
            SlopeDoubt::ShortRuns => Some(SlopeRemark::on_short_runs(&concerned)),
            SlopeDoubt::Bend => Some(SlopeRemark::on_bends(&concerned, &lines, sweeps)),
        }
    }

    /// Returns the remark on a whole sweep, for a reader in the node's folder.
    pub(crate) fn in_report(conclusions: &Conclusions<'_>) -> Option<SlopeRemark> {
        SlopeRemark::new(&Selection::whole(conclusions), conclusions)
    }

    /// Joins the finding and the advice.
    pub(crate) fn text(&self) -> String {
        match &self.advice {
            Some(advice) => format!("{} {advice}", self.finding),
            None => self.finding.clone(),
        }
    }

    fn from_finding(finding: String) -> SlopeRemark {
        SlopeRemark {
            finding,
            advice: None,
            command: None,
        }
    }

    fn on_any_line(selection: &Selection<'_>) -> Option<SlopeRemark> {
        let metrics = selection.metrics_of_slopes();
        let mut doubts = Vec::new();
        for shown in &selection.shown {
            let latencies = metrics.latencies(&shown.curve);
            doubts.extend(LineDoubt::find(&shown.curve, &latencies).map(|doubt| (shown, doubt)));
        }
        let kind = doubts.iter().map(|(_, doubt)| doubt.kind).min()?;
        doubts.retain(|(_, doubt)| doubt.kind == kind);

        let series: Vec<&Series<'_>> = doubts.iter().map(|(shown, _)| &shown.series).collect();
        let of_curves: Vec<_> = doubts
            .iter()
            .map(|(shown, doubt)| (&shown.curve, doubt))
            .collect();
        let finding = line_doubt::describe(&of_curves, &selection.for_series(&series));
        Some(SlopeRemark::from_finding(finding))
    }

    fn on_short_grids(
        short: &[&MedianLine<'_>],
        all: &[MedianLine<'_>],
        sweeps: &dyn SweepFolders,
    ) -> Option<SlopeRemark> {
        // What the slowest network lacks, the others lack too.
        let grids = short.iter().filter_map(|line| ShortGrid::find(line.curve));
        let grid = grids.max_by(|a, b| a.first_ms.total_cmp(&b.first_ms))?;
        let concerned = for_series(short);
        let lack = if grid.lacks_only_last {
            format!("No timeout is at {} ms or above", grid.last_ms)
        } else {
            format!("Too few timeouts are at {} ms or above", grid.first_ms)
        };
        let finding = format!("{lack}{concerned}, so the slope may be far off.");

        let (advice, command) = advise_longer_timeouts(grid, short, all, sweeps);
        Some(SlopeRemark {
            finding,
            advice: Some(advice),
            command,
        })
    }

    fn on_short_runs(short: &[&MedianLine<'_>]) -> SlopeRemark {
        let time_limits = (short.iter())
            .filter_map(|line| Some(CutOff::without_remedy(line.curve)?.advised_time_limit));
        let seconds = time_limits.max().unwrap_or_default().as_secs();
        SlopeRemark {
            advice: Some(format!(
                "For the slope to quote, make longer runs, as with --time-limit {seconds}."
            )),
            ..SlopeRemark::from_finding(describe_short_runs(short))
        }
    }

    fn on_bends(
        bent: &[&MedianLine<'_>],
        all: &[MedianLine<'_>],
        sweeps: &dyn SweepFolders,
    ) -> SlopeRemark {
        let curves: Vec<&Curve<'_>> = all.iter().map(|line| line.curve).collect();
        let Some(range) = straight_range(&curves) else {
            return SlopeRemark::from_finding(describe_bends(bent));
        };

        let first = bent[0];
        let within_range = match median_within(first.curve, range) {
            Some(fit) if all.len() == 1 => format!("its slope is {}", equation::slope(&fit)),
            _ => "it is straight".to_owned(),
        };
        let finding = format!(
            "The median bends{}. {}, {within_range}.",
            for_series(bent),
            range.in_words(first.curve.series().axis_unit())
        );

        let command = sweeps.fitting(range);
        let advice = match command {
            Some(_) => "To fit that range:".to_owned(),
            None => format!("To fit that range, add --fit-range {range} to bench-cli plot."),
        };
        SlopeRemark {
            advice: Some(advice),
            command,
            ..SlopeRemark::from_finding(finding)
        }
    }
}

fn median_lines<'s>(selection: &'s Selection<'s>) -> Vec<MedianLine<'s>> {
    if !selection.metrics().has_median() {
        return Vec::new();
    }

    let mut lines = Vec::new();
    for shown in &selection.shown {
        if shown.curve.fit(Quantile::P50).is_ok() {
            lines.push(MedianLine {
                selection,
                series: &shown.series,
                curve: &shown.curve,
                sweep: shown.sweep,
                doubt: SlopeDoubt::find(&shown.curve),
            });
        }
    }
    lines
}

/// Returns the advice, and the command for the last sweep that has one.
fn advise_longer_timeouts(
    ShortGrid {
        first_ms, last_ms, ..
    }: ShortGrid,
    short: &[&MedianLine<'_>],
    all: &[MedianLine<'_>],
    sweeps: &dyn SweepFolders,
) -> (String, Option<String>) {
    let mut advice = format!(
        "The slope to quote needs a fit through three timeouts from {first_ms} to at least {last_ms} ms."
    );

    for sweep in distinct(short.iter().rev().map(|line| line.sweep)) {
        let curves: Vec<&Curve<'_>> = (all.iter())
            .filter(|line| line.sweep == sweep)
            .map(|line| line.curve)
            .collect();
        let timeouts_ms = timeouts_to_add(&curves);
        // With a range of the user's, more timeouts would leave the short ones in the fit.
        if timeouts_ms.is_empty() || sweeps.has_chosen_range(sweep) {
            continue;
        }
        if let Some(command) = sweeps.extending(sweep, &timeouts_ms) {
            return ("Add these:".to_owned(), Some(command));
        }

        let timeouts = short_list(timeouts_ms.iter().map(u64::to_string).collect());
        advice = format!("For the slope to quote, measure {timeouts} ms too.");
    }
    (advice, None)
}

fn describe_short_runs(short: &[&MedianLine<'_>]) -> String {
    let places = distinct(short.iter().filter_map(|line| describe_rows(line)));
    let place = match &places[..] {
        [shared] => shared,
        _ => "for their latencies",
    };

    let mut fits = (short.iter()).filter_map(|line| line.curve.fit(Quantile::P50).ok());
    let fault = if fits.all(|fit| fit.line.slope >= 0.0) {
        "low"
    } else {
        "flat"
    };
    format!(
        "The runs{} are too short {place}, so the median's slope is probably too {fault}.",
        for_series(short)
    )
}

/// Names the rows that are cut off, as in `at timeouts from 900 ms on`.
fn describe_rows(line: &MedianLine<'_>) -> Option<String> {
    let CutOff {
        rows, reaches_end, ..
    } = CutOff::without_remedy(line.curve)?;
    let axis = &line.curve.series().axis;
    let listed = short_list(rows.clone());

    Some(match (axis, &rows[..]) {
        (Parameter::BatchTimeout, [only]) => format!("at a timeout of {only}"),
        (Parameter::BatchTimeout, [first, ..]) if reaches_end => {
            format!("at timeouts from {first} on")
        }
        (Parameter::BatchTimeout, _) => format!("at timeouts of {listed}"),
        _ => format!("where {} is {listed}", axis.words()),
    })
}

/// Says what shows a bend, as in `At 250 ms, the measured median is 41 ms below its line.`
fn describe_bends(bent: &[&MedianLine<'_>]) -> String {
    match (bent, Bend::find(bent[0].curve)) {
        (
            [_],
            Some(Bend {
                at,
                line_ms,
                runs_ms,
            }),
        ) => {
            let side = if runs_ms < line_ms { "below" } else { "above" };
            let distance_ms = (runs_ms - line_ms).abs();
            format!(
                "At {at}, the measured median{} is {distance_ms:.0} ms {side} its line.",
                for_series(bent)
            )
        }
        _ => format!(
            "The median bends{}, and no range of the grid is straight.",
            for_series(bent)
        ),
    }
}

fn for_series(lines: &[&MedianLine<'_>]) -> String {
    let series: Vec<&Series<'_>> = lines.iter().map(|line| line.series).collect();
    lines[0].selection.for_series(&series)
}
