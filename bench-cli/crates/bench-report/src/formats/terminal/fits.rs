//! The fitted lines on a terminal: equations for one series, and a table with a row each for several.

use bench_analysis::Fit;
use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::runs::NodeVariant;
use bench_data::record::Quantile;
use bench_data::spec::names::distinct;
use bench_runner::output::sheet::Sheet;
use bench_runner::output::wrap::wrapped;

use super::columns;
use crate::plot::{Metrics, Selection};
use crate::sentences::slope_remark::SlopeRemark;
use crate::sentences::{equation, fit_remarks};

const R_SQUARED: &str = "R²";

/// A series, with the name that tells it from the others on the screen.
pub(crate) struct NamedCurve<'a> {
    pub(crate) name: String,
    pub(crate) curve: &'a Curve<'a>,
}

/// Names each series of `selection`, without the name of a node that all of them share.
pub(crate) fn named_curves<'a>(selection: &'a Selection<'_>) -> Vec<NamedCurve<'a>> {
    let nodes = distinct((selection.shown.iter()).map(|shown| shown.series.records[0].series()));
    let prefix = match &nodes[..] {
        [node] => format!("{node}, "),
        _ => String::new(),
    };

    let mut named = Vec::new();
    for shown in &selection.shown {
        let name = &shown.series.name;
        let mut short_name = name.strip_prefix(&prefix).unwrap_or(name).to_owned();
        // A series that is named after its folder must not pass for a measurement of the node itself.
        if shown.series.records[0].run.has_batcher()
            && !name.contains(NodeVariant::BATCHER.suffix())
        {
            short_name += NodeVariant::BATCHER.suffix();
        }
        named.push(NamedCurve {
            name: short_name,
            curve: &shown.curve,
        });
    }
    named
}

/// Formats the fitted lines of all series of `selection`.
pub fn of_selection(selection: &Selection<'_>, width: usize) -> String {
    render(&named_curves(selection), selection.metrics(), width)
}

/// Formats the lines of `curves`, and below them what a reader must know about these. Empty if there is nothing to say.
pub(super) fn render(curves: &[NamedCurve<'_>], metrics: Metrics, width: usize) -> String {
    if !metrics.has_latency() {
        return String::new();
    }

    let has_lines = curves
        .iter()
        .any(|named| named.curve.lines().next().is_some());
    let mut text = match curves {
        _ if !has_lines => String::new(),
        [only] => equations(only.curve, metrics, width),
        _ => table(curves, metrics, width),
    };

    // Slopes of different ranges can differ although the nodes do not.
    let ranges = distinct(
        curves
            .iter()
            .filter_map(|named| equation::range_of_lines(named.curve)),
    );
    let mut of_each = Vec::new();
    for NamedCurve { curve, .. } in curves {
        let mut of_curve = Vec::new();
        if ranges.len() > 1 || has_unfitted_rows(curve) {
            of_curve.extend(
                equation::range_of_lines(curve).map(|range| format!("The lines are {range}.")),
            );
        }
        of_curve.extend(remarks(curve, metrics, has_lines));
        of_each.push(of_curve);
    }

    for remark in distinct(of_each.iter().flatten()) {
        let concerned = curves
            .iter()
            .zip(&of_each)
            .filter(|(_, remarks)| remarks.contains(remark));
        let names: Vec<&str> = concerned.map(|(named, _)| named.name.as_str()).collect();
        if names.len() == curves.len() {
            text += &wrapped(remark, width);
        } else {
            text += &wrapped(&format!("{}: {remark}", names.join("; ")), width);
        }
    }
    text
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
fn equations(curve: &Curve<'_>, metrics: Metrics, width: usize) -> String {
    let series = curve.series();
    let quantiles = metrics.quantiles(series);
    let lines = equation::labelled_lines(curve, &quantiles);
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

/// Builds a table with the slopes and intercepts of each series.
pub(crate) fn sheet(curves: &[NamedCurve<'_>], metrics: Metrics) -> Sheet {
    let mut quantiles = Quantile::ALL.to_vec();
    quantiles.retain(|quantile| {
        curves
            .iter()
            .any(|named| metrics.quantiles(named.curve.series()).contains(quantile))
    });

    let mut sheet = Sheet::new(&["fit"]);
    for quantile in &quantiles {
        sheet.header.extend([
            format!("{} slope", quantile.label()),
            "intercept".to_owned(),
            R_SQUARED.to_owned(),
        ]);
    }
    for NamedCurve { name, curve } in curves {
        let mut row = vec![name.clone()];
        for &quantile in &quantiles {
            row.extend(
                curve
                    .fit(quantile)
                    .map_or_else(|_| ["–"; 3].map(str::to_owned), cells),
            );
        }
        sheet.rows.push(row);

        // The median comes first, if it is shown.
        if let Some(steady) = curve.shown_steady_fit()
            && quantiles.contains(&Quantile::P50)
        {
            let mut row = vec![format!("{name}, steady state")];
            row.extend(cells(steady));
            row.resize(sheet.header.len(), String::new());
            sheet.rows.push(row);
        }
    }
    sheet
}

fn cells(fit: &Fit) -> [String; 3] {
    [
        equation::slope(fit),
        equation::intercept(fit),
        equation::quality(fit).replace("R² = ", ""),
    ]
}

fn table(curves: &[NamedCurve<'_>], metrics: Metrics, width: usize) -> String {
    let mut sheet = sheet(curves, metrics);
    // The margins and the remarks also say how well a line fits.
    if !columns::fits(&sheet, width) && has_only_margins(curves) {
        Quantile::ALL.iter().for_each(|_| sheet.remove(R_SQUARED));
    }
    format!(
        "{}\n{}",
        sheet.text(0, width),
        wrapped(&caption(curves), width)
    )
}

fn has_only_margins(curves: &[NamedCurve<'_>]) -> bool {
    let mut lines = curves.iter().flat_map(|named| named.curve.lines());
    lines.all(|(_, fit)| Rounded::shows_margins(fit))
}

/// Says how to read the [`sheet`].
pub(crate) fn caption(curves: &[NamedCurve<'_>]) -> String {
    let axes = distinct(
        curves
            .iter()
            .filter(|named| named.curve.lines().next().is_some())
            .map(|named| equation::axis(named.curve.series())),
    );
    let mut lines = curves.iter().flat_map(|named| named.curve.lines());
    let margins = if lines.any(|(_, fit)| Rounded::shows_margins(fit)) {
        ", with 95 % margins"
    } else {
        ""
    };
    format!(
        "Latency in ms = slope · {} + intercept{margins}.",
        axes.join(" or ")
    )
}

/// Says how well the lines of `curve` are known, and why one is missing. Unless the screen `has_lines`, a warning says that.
fn remarks(curve: &Curve<'_>, metrics: Metrics, has_lines: bool) -> Vec<String> {
    let series = curve.series();
    let quantiles = metrics.quantiles(series);
    if quantiles.is_empty() {
        return Vec::from_iter(equation::of_messages(series));
    }

    let mut remarks = Vec::new();
    for &quantile in &quantiles {
        match curve.fit(quantile) {
            Ok(_) => {}
            Err(_) if has_lines => remarks.extend(equation::no_line(curve, quantile)),
            Err(_) => remarks.extend(equation::constant(series, quantile)),
        }
    }
    remarks.extend(fit_remarks::all(curve, &quantiles));
    remarks
}

fn has_unfitted_rows(curve: &Curve<'_>) -> bool {
    curve.lines().any(|(_, fit)| {
        curve
            .table_rows()
            .any(|row| !fit.range().contains(&row.point.x))
    })
}
