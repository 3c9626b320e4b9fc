//! The differences between sweeps as text, JSON and Markdown.

mod sentences;
mod tables;
#[cfg(test)]
mod tests;

use anyhow::Context as _;
use bench_sweep::analysis::compare::{CompareOptions, Difference, NewFailure};
use serde_json::json;

pub(crate) use self::sentences::conclusion_in_words;
use self::sentences::verdict;
pub use self::tables::{markdown, text};

/// The differences between a baseline sweep and one other sweep.
#[derive(Clone, Copy, Debug)]
pub struct Comparison<'a> {
    /// The name of the baseline sweep.
    pub first: &'a str,
    /// The name of the sweep that is compared with the baseline.
    pub other: &'a str,
    /// The options of the comparison, such as the primary metrics and the threshold.
    pub question: &'a CompareOptions,
    /// Both primary and exploratory differences.
    pub differences: &'a [Difference],
    /// The configurations that fail only in the other sweep.
    pub failures: &'a [NewFailure],
    /// The title of the column with the x values.
    pub axis: &'a str,
}

/// Which differences the tables show. JSON always has all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shown {
    /// Primary differences, the default metrics pooled over all x values, and significant differences that a pooled
    /// one does not already show.
    Relevant,
    /// Every difference.
    All,
}

impl Comparison<'_> {
    /// Counts the primary differences that are significantly worse, plus the configurations that newly fail.
    pub fn regressions(&self) -> usize {
        self.worse() + self.failures.len()
    }

    fn worse(&self) -> usize {
        self.primary().filter(|difference| difference.is_regression()).count()
    }

    fn primary(&self) -> impl Iterator<Item = &Difference> {
        self.differences.iter().filter(|difference| difference.is_primary())
    }

    fn shown(&self, shown: Shown) -> impl Iterator<Item = &Difference> {
        let is_shown = move |one: &&Difference| {
            let is_important = one.x.is_none() && CompareOptions::default().figures.contains(&one.figure);
            shown == Shown::All
                || one.is_primary()
                || is_important
                || one.is_significant() && !self.is_implied(one)
        };
        self.differences.iter().filter(is_shown)
    }

    /// Returns whether `one` is at a single x, and the difference over all x has the same conclusion.
    fn is_implied(&self, one: &Difference) -> bool {
        let mut pooled =
            self.differences.iter().filter(|other| other.x.is_none() && other.series == one.series);
        one.x.is_some()
            && pooled.any(|other| other.figure == one.figure && other.conclusion == one.conclusion)
    }

    fn title(&self) -> String {
        format!("{} → {}", self.first, self.other)
    }
}

/// Formats the comparisons as a JSON array. Latencies are in milliseconds; `change`, `margin` and `interval` are
/// fractions of the baseline. In a difference pooled over all x values, `x` is `null`, and `first` and `other`
/// are geometric means.
pub fn json(comparisons: &[Comparison<'_>]) -> anyhow::Result<String> {
    let text = serde_json::to_string_pretty(&comparisons.iter().map(json_value).collect::<Vec<_>>());
    Ok(text.context("the differences cannot be written as JSON")? + "\n")
}

pub(crate) fn json_value(comparison: &Comparison<'_>) -> serde_json::Value {
    let difference = |difference: &Difference| {
        json!({
            "series": difference.series,
            "x": difference.x,
            "figure": difference.figure.label(),
            "role": difference.role.name(),
            "runs": difference.runs,
            "first": difference.means.map(|(first, _)| first),
            "other": difference.means.map(|(_, other)| other),
            "change": difference.relative,
            "margin": difference.margin,
            "interval": difference.interval(),
            "p": difference.p,
            "verdict": verdict(difference),
        })
    };
    json!({
        "first": comparison.first,
        "other": comparison.other,
        "regressions": comparison.regressions(),
        "failures": comparison.failures,
        "differences": comparison.differences.iter().map(difference).collect::<Vec<_>>(),
    })
}
