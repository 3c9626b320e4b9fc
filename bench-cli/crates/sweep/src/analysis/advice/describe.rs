//! An assessed configuration in words.

use super::{Assessed, Predicted};
use crate::analysis::metric::Metric;

/// A configuration and what one more run of it should measure.
pub fn describe(assessed: &Assessed) -> String {
    format!("{}: {}", assessed.configuration(), expected(assessed))
}

/// What one more run of a configuration should measure. Two runs say so little of their scatter that a margin
/// may be many times as wide; a wide one is left out.
pub fn expected(assessed: &Assessed) -> String {
    const WIDE: f64 = 0.2;
    let figures = || Metric::LIMITED.into_iter();
    let is_wide = |figure| {
        let predicted = assessed.figure(figure);
        predicted.is_some_and(|one| one.margin.is_some_and(|margin| margin > WIDE * one.mean))
    };
    let is_known = !figures().any(is_wide);
    let figures = figures().filter_map(|figure| {
        let Predicted { mean, margin } = assessed.figure(figure)?;
        let margin = margin.filter(|_| is_known);
        let shown = match (figure, margin) {
            (Metric::MsgsPerOp, Some(margin)) => format!("{mean:.2} ± {margin:.2} msgs/op"),
            (Metric::MsgsPerOp, None) => format!("{mean:.2} msgs/op"),
            (_, Some(margin)) => format!("{} {mean:.0} ± {margin:.0} ms", figure.label()),
            (_, None) => format!("{} {mean:.0} ms", figure.label()),
        };
        Some(shown)
    });
    let figures: Vec<String> = figures.collect();
    let runs = match assessed.runs {
        1 => "1 run".to_owned(),
        runs if is_known => format!("means of {runs} runs, ± for one more"),
        runs => format!("means of {runs} runs; one more may differ by over 20 %"),
    };
    format!("{} ({runs})", figures.join(", "))
}
