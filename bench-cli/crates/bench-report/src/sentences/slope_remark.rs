//! The one remark on whether the median's slope can be quoted. It is about the first [`SlopeDoubt`] that any line has.

use bench_analysis::Conclusions;
use bench_analysis::bend::{Bend, median_within, straight_range};
use bench_analysis::conclusions::Curve;
use bench_analysis::cut_off::CutOff;
use bench_analysis::round_trips::{ShortGrid, timeouts_to_add};
use bench_analysis::slope_doubt::SlopeDoubt;
use bench_data::record::{Metric, Quantile};
use bench_data::spec::names::distinct;
use bench_data::spec::{FitRange, Parameter};
use bench_runner::options::command_line::Reader;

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
    /// `None` if no other series is shown.
    name: Option<String>,
    curve: &'s Curve<'s>,
    sweep: usize,
    doubt: Option<SlopeDoubt>,
}

impl SlopeRemark {
    /// Returns `None` if the slopes of all shown medians can be quoted.
    pub fn new(selection: &Selection<'_>, sweeps: &dyn SweepFolders) -> Option<SlopeRemark> {
        let lines = median_lines(selection);
        let doubt = lines.iter().filter_map(|line| line.doubt).min()?;
        let concerned: Vec<&MedianLine<'_>> = (lines.iter())
            .filter(|line| line.doubt == Some(doubt))
            .collect();

        Some(match doubt {
            SlopeDoubt::ShortGrid => SlopeRemark::on_short_grids(&concerned, &lines, sweeps),
            SlopeDoubt::ShortRuns => SlopeRemark::on_short_runs(&concerned),
            SlopeDoubt::Bend => SlopeRemark::on_bends(&concerned, &lines, sweeps),
        })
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

    fn on_short_grids(
        short: &[&MedianLine<'_>],
        all: &[MedianLine<'_>],
        sweeps: &dyn SweepFolders,
    ) -> SlopeRemark {
        let concerned = if short.len() < all.len() {
            for_series(short.iter().copied())
        } else {
            String::new()
        };
        let (advice, command) = advise_longer_timeouts(short, all, sweeps);
        SlopeRemark {
            finding: format!(
                "The timeouts are too short for this network{concerned}, so the median's slope may be far off."
            ),
            advice: Some(advice),
            command,
        }
    }

    fn on_short_runs(short: &[&MedianLine<'_>]) -> SlopeRemark {
        let time_limits =
            (short.iter()).filter_map(|line| Some(line.curve.cut_off()?.advised_time_limit));
        let seconds = time_limits.max().unwrap_or_default().as_secs();
        SlopeRemark {
            finding: describe_short_runs(short),
            advice: Some(format!(
                "For the slope to quote, make longer runs, as with --time-limit {seconds}."
            )),
            command: None,
        }
    }

    fn on_bends(
        bent: &[&MedianLine<'_>],
        all: &[MedianLine<'_>],
        sweeps: &dyn SweepFolders,
    ) -> SlopeRemark {
        let curves: Vec<&Curve<'_>> = all.iter().map(|line| line.curve).collect();
        let Some(range) = straight_range(&curves) else {
            return SlopeRemark {
                finding: describe_bends(bent),
                advice: None,
                command: None,
            };
        };

        let first = bent[0];
        let within_range = match median_within(first.curve, range) {
            Some(fit) if all.len() == 1 => format!("its slope is {}", equation::slope(&fit)),
            _ => "it is straight".to_owned(),
        };
        let finding = format!(
            "The median bends{}. {}, {within_range}.",
            for_series(bent.iter().copied()),
            range.in_words(first.curve.series().axis_unit())
        );

        let command = sweeps.fitting(range);
        let advice = match command {
            Some(_) => "To fit that range:".to_owned(),
            None => format!("To fit that range, add --fit-range {range} to bench-cli plot."),
        };
        SlopeRemark {
            finding,
            advice: Some(advice),
            command,
        }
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
                doubt: SlopeDoubt::find(&shown.curve),
            });
        }
    }
    lines
}

/// Returns the advice, and the command for the last sweep that has one.
fn advise_longer_timeouts(
    short: &[&MedianLine<'_>],
    all: &[MedianLine<'_>],
    sweeps: &dyn SweepFolders,
) -> (String, Option<String>) {
    let needed = match ShortGrid::find(short[short.len() - 1].curve) {
        Some(ShortGrid { first_ms, last_ms }) => {
            format!("three timeouts from {first_ms} to at least {last_ms} ms")
        }
        None => "longer timeouts".to_owned(),
    };
    let mut advice = format!("The slope to quote needs a fit through {needed}.");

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
            return (
                "For the slope to quote, add longer timeouts:".to_owned(),
                Some(command),
            );
        }

        let timeouts = short_list(timeouts_ms.iter().map(u64::to_string).collect());
        advice = format!("For the slope to quote, measure {timeouts} ms too.");
    }
    (advice, None)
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
    } = line.curve.cut_off()?;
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

/// Says what shows each bend, as in `At 250 ms, the measured median is 41 ms below its line.`
fn describe_bends(bent: &[&MedianLine<'_>]) -> String {
    let mut sentences = Vec::new();
    for &line in bent.iter().take(MAX_LISTED) {
        let Some(Bend {
            at,
            line_ms,
            runs_ms,
        }) = Bend::find(line.curve)
        else {
            continue;
        };
        let series = for_series([line]);
        let side = if runs_ms < line_ms { "below" } else { "above" };
        let distance_ms = (runs_ms - line_ms).abs();
        sentences.push(format!(
            "At {at}, the measured median{series} is {distance_ms:.0} ms {side} its line."
        ));
    }
    if bent.len() > MAX_LISTED {
        sentences.push(format!("{} lines bend in all.", bent.len()));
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
