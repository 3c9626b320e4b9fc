//! Which plots take `--x-range` and `--y-range`.

use bench_analysis::Series;
use bench_data::record::Metric;
use bench_evidence::options::usage::UsageError;

use super::page::Page;
use super::{BYTES, FRONTIER, LATENCY_FIT, MESSAGES, SLOPES, TRADE_OFF, side_by_side};

/// The plots whose horizontal axis is the parameter of the sweep.
const AGAINST_PARAMETER: [&str; 4] = [LATENCY_FIT, TRADE_OFF, MESSAGES, BYTES];

/// Returns whether the ranges are meant for this plot, in a command that names none. They are then about the sweep's
/// parameter, and about the latencies unless `--y` has chosen the messages.
pub(super) fn are_about(plot: &str, page: Page) -> bool {
    if page.y_range.is_given() {
        let is_chosen = page.metrics.chosen().is_some();
        plot == LATENCY_FIT || is_chosen && [TRADE_OFF, MESSAGES].contains(&plot)
    } else {
        !page.x_range.is_given() || AGAINST_PARAMETER.contains(&plot)
    }
}

/// Fails if `plot` has no axis for a range of `page`, or if no run lies within the ranges.
pub(super) fn ensure_suitable(
    plot: &str,
    page: Page,
    series: &[Series<'_>],
) -> Result<(), UsageError> {
    let flag = match (page.x_range.is_given(), page.y_range.is_given()) {
        (false, false) => return Ok(()),
        (true, false) => "--x-range",
        (false, true) => "--y-range",
        (true, true) => "--x-range and --y-range",
    };
    let refuse = |reason: String| Err(UsageError::new(reason));

    let metrics = match plot {
        FRONTIER => return Ok(()),
        SLOPES if page.y_range.is_given() => {
            return refuse("--y-range needs metrics with one unit, but a slope and an intercept have two; leave it out".to_owned());
        }
        SLOPES => return Ok(()),
        _ if !AGAINST_PARAMETER.contains(&plot) => {
            return refuse(format!(
                "the plot {plot} does not take {flag}; choose latency-fit, trade-off or frontier"
            ));
        }
        _ if side_by_side::applies(series) => {
            return refuse(format!(
                "these runs stand side by side, and have no line to clip; leave out {flag}"
            ));
        }
        _ => metrics_of(plot, page),
    };

    if page.y_range.is_given()
        && metrics
            .iter()
            .any(|metric| metric.unit() != metrics[0].unit())
    {
        return refuse(
            "--y-range needs metrics with one unit, but this figure has latencies and messages; choose one kind, as with \
             --y median,max or --y msgs"
                .to_owned(),
        );
    }
    let mut points = metrics
        .iter()
        .flat_map(|&metric| series.iter().flat_map(move |series| series.values(metric)));
    if !points.any(|(x, y)| page.x_range.contains(x) && page.y_range.contains(y)) {
        return refuse(format!(
            "no correct run lies within {flag}; choose a wider range"
        ));
    }
    Ok(())
}

/// Returns the metrics that a plot against the sweep's parameter may show.
fn metrics_of(plot: &str, page: Page) -> Vec<Metric> {
    let mut metrics = match plot {
        MESSAGES => return vec![Metric::MsgsPerOp],
        BYTES => return vec![Metric::BytesPerOp],
        LATENCY_FIT => Metric::LATENCIES.to_vec(),
        _ => [&Metric::LATENCIES[..], &[Metric::MsgsPerOp]].concat(),
    };
    metrics.retain(|metric| page.metrics.allows(*metric));
    metrics
}
