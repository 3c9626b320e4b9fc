//! Formats an assessed configuration for the user.

use bench_data::record::Metric;

use super::{Assessed, Predicted};

/// Formats the name of a configuration, followed by its [`expected`] metrics.
pub fn describe(assessed: &Assessed) -> String {
    format!("{}: {}", assessed.configuration(), expected(assessed))
}

/// Formats the mean and prediction interval of each metric. Omits the intervals if one exceeds 20 % of its
/// mean: with only two runs, an interval can be many times the mean.
pub(crate) fn expected(assessed: &Assessed) -> String {
    let metrics = || Metric::LIMITED.into_iter();
    let show_margins = !metrics().any(|metric| has_wide_interval(assessed, metric));
    let metrics = metrics().filter_map(|metric| {
        let Predicted { mean, margin } = assessed.predicted(metric)?;
        let margin = if show_margins { margin } else { None };
        let shown = match (metric, margin) {
            (Metric::MsgsPerOp, Some(margin)) => format!("{mean:.2} ± {margin:.2} msgs/op"),
            (Metric::MsgsPerOp, None) => format!("{mean:.2} msgs/op"),
            (_, Some(margin)) => format!("{} {mean:.0} ± {margin:.0} ms", metric.label()),
            (_, None) => format!("{} {mean:.0} ms", metric.label()),
        };
        Some(shown)
    });
    let metrics: Vec<String> = metrics.collect();
    let runs = match assessed.runs {
        1 => "1 run".to_owned(),
        runs if show_margins => format!("mean of {runs} runs ± prediction interval"),
        runs => format!("mean of {runs} runs; another run may differ by over 20 %"),
    };
    format!("{} ({runs})", metrics.join(", "))
}

fn has_wide_interval(assessed: &Assessed, metric: Metric) -> bool {
    const MAX_RELATIVE_MARGIN: f64 = 0.2;
    let Some(Predicted { mean, margin }) = assessed.predicted(metric) else {
        return false;
    };
    margin.is_some_and(|margin| margin > MAX_RELATIVE_MARGIN * mean)
}
