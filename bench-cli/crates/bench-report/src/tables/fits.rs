//! The table of the fitted lines.

use bench_analysis::{Conclusions, Fit, Series};
use bench_data::record::Quantile;
use bench_runner::output::sheet::Sheet;

use super::cells::range;
use crate::sentences::equation;

/// Builds the table of linear fits, one row per series and quantile. A warning explains each missing fit.
pub(crate) fn fit_table(conclusions: &Conclusions<'_>) -> Sheet {
    let header = [
        "series",
        "",
        "slope",
        "theory",
        "intercept (ms)",
        "theory",
        "R²",
        "robust slope",
        "robust intercept",
        "fitted on",
        "linear",
        "runs",
    ];
    let mut sheet = Sheet::new(&header);
    if let Some(series) = conclusions
        .series()
        .first()
        .filter(|series| !series.axis_unit().is_empty())
    {
        sheet.header[9] = format!("fitted on ({})", series.axis_unit());
    }
    for curve in conclusions.curves() {
        for (label, fit) in equation::labelled_lines(curve, &Quantile::ALL) {
            let names = [curve.series().name.clone(), label.to_owned()];
            sheet
                .rows
                .push(names.into_iter().chain(fit_cells(fit)).collect());
        }
    }
    if sheet.rows.iter().all(|row| row[3].is_empty()) {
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
