//! The fitted lines on a terminal: equations for one series, and a table with a row each for several.

use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::runs::NodeVariant;
use bench_analysis::{Fit, Series};
use bench_data::record::Metric;
use bench_data::spec::names::distinct;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::wrap::wrapped;

use super::columns;
use crate::plot::selection::ShownSeries;
use crate::plot::{MetricSelection, Selection};
use crate::sentences::slope_remark::SlopeRemark;
use crate::sentences::{equation, fitted_lines};
use crate::tables::fits::{HOPS, hops_cell};

const R_SQUARED: &str = "R²";

/// Formats the lines of `selection`, and below them what a reader must know about these. Empty if there is nothing to say.
pub fn render(selection: &Selection<'_>, width: usize) -> String {
    if !selection.metrics().has_latency() {
        let lines = missing_lines(selection);
        return lines.iter().map(|line| wrapped(line, width)).collect();
    }

    let mut text = match &selection.shown[..] {
        _ if !selection.has_lines() => String::new(),
        [only] => {
            let cause = only
                .curve
                .cause()
                .map(|cause| wrapped(&format!("why: {cause}"), width));
            equations(&only.curve, selection.metrics(), width) + &cause.unwrap_or_default()
        }
        _ => table(selection, width),
    };

    let mut sentences = Vec::new();
    if let [range] = &ranges(selection)[..]
        && selection
            .shown
            .iter()
            .any(|shown| has_unfitted_rows(&shown.curve))
    {
        sentences.push(format!("The lines are {range}."));
    }
    sentences.extend(missing_lines(selection));
    sentences.extend(fitted_lines::explanations(selection));
    text.extend(sentences.iter().map(|sentence| wrapped(sentence, width)));
    text
}

/// Lists the distinct ranges on which the series are fitted.
fn ranges(selection: &Selection<'_>) -> Vec<String> {
    distinct((selection.shown.iter()).filter_map(|shown| equation::range_of_lines(&shown.curve)))
}

/// Formats `remark` after a blank line, which sets it apart from the equations. Its command is not wrapped.
pub fn slope_remark(remark: &SlopeRemark, width: usize) -> String {
    let mut text = "\n".to_owned();
    if remark.text().chars().count() <= width {
        text += &wrapped(&remark.text(), width);
    } else {
        let sentences = std::iter::once(&remark.finding).chain(&remark.advice);
        text.extend(sentences.map(|sentence| wrapped(sentence, width)));
    }
    if let Some(command) = &remark.command {
        text += &format!("  {command}\n");
    }
    text
}

/// Formats the equations of one series, aligned at their equals signs.
fn equations(curve: &Curve<'_>, metrics: MetricSelection, width: usize) -> String {
    let series = curve.series();
    let lines = equation::labelled_lines(curve, &metrics.latencies(curve));
    let terms: Vec<String> = lines
        .iter()
        .map(|(_, fit)| equation::right_side(series, fit))
        .collect();
    let label_width = lines
        .iter()
        .map(|(label, _)| label.len())
        .max()
        .unwrap_or(0);
    let term_width = terms
        .iter()
        .map(|term| term.chars().count())
        .max()
        .unwrap_or(0);

    let mut text = String::new();
    for ((label, fit), term) in lines.iter().zip(&terms) {
        let quality = equation::quality(fit);
        let line = if Rounded::shows_margins(fit) {
            format!("{label:label_width$} = {term:term_width$}     {quality}")
        } else {
            format!("{label:label_width$} = {term} ({quality})")
        };
        text += &wrapped(&line, width);
    }
    text
}

/// Builds a table with the slopes and intercepts of each series. A steady state has a row of its own, below the median.
pub(crate) fn sheet(selection: &Selection<'_>) -> Sheet {
    let metrics = selection.metrics_of_slopes();
    let mut latencies = Metric::LATENCIES.to_vec();
    latencies.retain(|latency| {
        selection
            .shown
            .iter()
            .any(|shown| metrics.latencies(&shown.curve).contains(latency))
    });
    let has_steady_rows = latencies.starts_with(&[Metric::P50, Metric::SteadyP50]);
    if has_steady_rows {
        latencies.remove(1);
    }
    // Slopes of different ranges can differ although the nodes do not.
    let has_ranges = ranges(selection).len() > 1;

    let mut sheet = Sheet::new(&[]);
    sheet.header = selection.further.titles();
    sheet.header.extend(has_steady_rows.then(String::new));
    sheet
        .header
        .extend(has_ranges.then(|| "fitted on".to_owned()));
    let has_hops = (selection.shown.iter()).any(|shown| shown.curve.hops().is_some());
    sheet.header.extend(has_hops.then(|| HOPS.to_owned()));
    sheet.attached = &["intercept", R_SQUARED];
    for latency in &latencies {
        sheet.header.extend([
            format!("{} slope", latency.label()),
            "intercept".to_owned(),
            R_SQUARED.to_owned(),
        ]);
    }

    for shown @ ShownSeries { curve, series, .. } in &selection.shown {
        let keys = |line: &str| {
            let mut keys = key_cells(selection, shown);
            keys.extend(has_steady_rows.then(|| line.to_owned()));
            let range = curve
                .lines()
                .next()
                .map(|(_, fit)| equation::range_with_unit(series, fit));
            keys.extend(has_ranges.then(|| range.unwrap_or_else(|| "–".to_owned())));
            keys
        };

        let mut row = keys("");
        row.extend(has_hops.then(|| hops_cell(curve)));
        row.extend(
            latencies
                .iter()
                .flat_map(|&latency| cells(curve.line(latency))),
        );
        sheet.rows.push(row);

        if has_steady_rows && metrics.latencies(curve).contains(&Metric::SteadyP50) {
            let mut row = keys("steady state");
            row.extend(has_hops.then(String::new));
            row.extend(cells(curve.steady_fit()));
            row.resize(sheet.header.len(), String::new());
            sheet.rows.push(row);
        }
    }
    sheet
}

fn key_cells(selection: &Selection<'_>, shown: &ShownSeries<'_>) -> Vec<String> {
    let mut cells = selection.further.cells(&shown.series);
    // A series that is named after its folder must not pass for a measurement of the node itself.
    let suffix = NodeVariant::BATCHER.suffix();
    if shown.series.is_forecast() && !cells[0].contains(suffix) {
        cells[0] += suffix;
    }
    cells
}

fn cells(fit: Option<&Fit>) -> [String; 3] {
    let Some(fit) = fit else {
        return ["–"; 3].map(str::to_owned);
    };
    [
        equation::slope(fit),
        equation::intercept(fit),
        equation::quality(fit).replace("R² = ", ""),
    ]
}

fn table(selection: &Selection<'_>, width: usize) -> String {
    let mut sheet = sheet(selection);
    // The margins and the remark also say how well a line fits.
    if !columns::fits(&sheet, width) && all_fits(selection).all(Rounded::shows_margins) {
        Metric::LATENCIES
            .iter()
            .for_each(|_| sheet.remove(R_SQUARED));
    }
    if !columns::fits(&sheet, width) && columns::has_one_series(&sheet) {
        sheet.remove(crate::further::SERIES);
    }
    format!(
        "{}\n{}",
        sheet.text(0, width),
        wrapped(&caption(selection), width)
    )
}

fn all_fits<'s>(selection: &'s Selection<'_>) -> impl Iterator<Item = &'s Fit> {
    (selection.shown.iter()).flat_map(|shown| shown.curve.lines().map(|(_, fit)| fit))
}

/// Says how to read the [`sheet`].
pub(crate) fn caption(selection: &Selection<'_>) -> String {
    let fitted = (selection.shown.iter()).filter(|shown| shown.curve.lines().next().is_some());
    let axes = distinct(fitted.map(|shown| equation::axis(&shown.series)));
    let margins = if all_fits(selection).any(Rounded::shows_margins) {
        ", with 95 % margins"
    } else {
        ""
    };
    format!(
        "Latency in ms = slope · {} + intercept{margins}.",
        axes.join(" or ")
    )
}

/// Says what stands in place of each missing line, once for all series that share the reason.
fn missing_lines(selection: &Selection<'_>) -> Vec<String> {
    let metrics = selection.metrics_of_slopes();
    let of_series: Vec<Vec<String>> = (selection.shown.iter())
        .map(|shown| in_place_of_lines(&shown.curve, metrics, selection.has_lines()))
        .collect();

    let mut sentences = Vec::new();
    for text in distinct(of_series.iter().flatten()) {
        let concerned: Vec<&Series<'_>> = (selection.shown.iter().zip(&of_series))
            .filter(|(_, texts)| texts.contains(text))
            .map(|(shown, _)| &shown.series)
            .collect();
        sentences.push(match selection.describe(&concerned) {
            Some(series) => format!("{series}: {text}"),
            None => text.clone(),
        });
    }
    sentences
}

/// Says why a line of `curve` is missing. Unless the screen `has_lines`, a warning says that.
fn in_place_of_lines(curve: &Curve<'_>, metrics: MetricSelection, has_lines: bool) -> Vec<String> {
    let series = curve.series();
    let latencies = metrics.latencies(curve);
    if latencies.is_empty() {
        let costs = metrics.costs().into_iter();
        return costs
            .filter_map(|cost| equation::of_cost(curve, cost))
            .collect();
    }

    let missing = latencies
        .into_iter()
        .filter(|&latency| curve.line(latency).is_none());
    missing
        .filter_map(|latency| {
            if has_lines {
                equation::no_line(curve, latency)
            } else {
                equation::constant(series, latency)
            }
        })
        .collect()
}

fn has_unfitted_rows(curve: &Curve<'_>) -> bool {
    curve.lines().any(|(_, fit)| {
        curve
            .table_rows()
            .any(|row| !fit.range().contains(&row.point.x))
    })
}
