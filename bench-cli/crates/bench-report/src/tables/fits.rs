//! The table of the fitted lines.

use bench_analysis::conclusions::Curve;
use bench_analysis::{Conclusions, Fit, Series};
use bench_data::record::Metric;
use bench_evidence::output::sheet::Sheet;

use super::cells::range;
use crate::further::FurtherParameters;
use crate::plot::metrics::with_steady_state;
use crate::sentences::equation;

/// The title of the column with the hops of a typical value.
pub(crate) const HOPS: &str = Metric::Hops.label();

pub(crate) fn hops_cell(curve: &Curve<'_>) -> String {
    curve
        .hops()
        .map_or_else(|| "–".to_owned(), |hops| hops.to_string())
}

/// Builds the table of linear fits, one row per series and quantile. A warning explains each missing fit.
pub(crate) fn fit_table(conclusions: &Conclusions<'_>) -> Sheet {
    let further = FurtherParameters::of_sweep(conclusions.series());
    let range_title = match conclusions.series().first().map_or("", Series::axis_unit) {
        "" => "fitted on".to_owned(),
        unit => format!("fitted on ({unit})"),
    };
    let mut sheet = Sheet::new(&[
        "",
        HOPS,
        "slope",
        "theory",
        "intercept (ms)",
        "theory",
        "R²",
        "robust slope",
        "robust intercept",
        &range_title,
        "linear",
        "runs",
    ]);
    sheet.header.splice(..0, further.titles());

    sheet.attached = &["theory", "intercept (ms)", "robust intercept"];
    let mut has_model = false;
    for curve in conclusions.curves() {
        for (label, fit) in equation::labelled_lines(curve, &with_steady_state(curve, &Metric::ALL))
        {
            let mut row = further.cells(curve.series());
            row.extend([label.to_owned(), hops_cell(curve)]);
            row.extend(fit_cells(fit));
            sheet.rows.push(row);
            has_model |= fit.model.is_some();
        }
    }
    if conclusions
        .curves()
        .iter()
        .all(|curve| curve.hops().is_none())
    {
        sheet.remove(HOPS);
    }
    if !has_model {
        // Two columns are titled "theory": one for the slope, and one for the intercept.
        sheet.remove("theory");
        sheet.remove("theory");
    }
    sheet
}

fn fit_cells(fit: &Fit) -> [String; 10] {
    let Fit {
        line,
        robust,
        model,
        ..
    } = fit;
    let model = model.as_ref();
    [
        equation::slope(fit),
        model.map_or_else(String::new, |model| range(&model.slope, 2)),
        equation::intercept(fit),
        model.map_or_else(String::new, |model| range(&model.intercept_ms, 0)),
        format!("{:.4}", line.r_squared),
        format!("{:.3}", robust.slope),
        format!("{:.0}", robust.intercept),
        equation::range(fit),
        fit.is_linear()
            .map_or("–", |is_linear| if is_linear { "yes" } else { "no" })
            .to_owned(),
        line.count.to_string(),
    ]
}

/// Returns the legend of the table of fits.
pub(crate) fn fits_legend(series: &[Series<'_>]) -> String {
    let axis = series
        .first()
        .map_or_else(String::new, |series| series.axis.words());
    let latency = Series::latency_name(series);
    format!(
        "{latency} = slope · {axis} + intercept (least squares, 95 % intervals; robust: Theil–Sen)"
    )
}
