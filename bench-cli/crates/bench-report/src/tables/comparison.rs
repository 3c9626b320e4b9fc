//! The differences between sweeps as a table.

use std::fmt::Write as _;
use std::ops::Range;

use bench_analysis::compare::{CompareOptions, Conclusion, Difference, NewFailure};

use crate::sentences::differences::{is_negligible, sample_sizes, verdict};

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
    pub(crate) fn regressions(&self) -> usize {
        self.worse() + self.failures.len()
    }

    pub(crate) fn worse(&self) -> usize {
        self.primary()
            .filter(|difference| difference.is_regression())
            .count()
    }

    pub(crate) fn primary(&self) -> impl Iterator<Item = &Difference> {
        self.differences
            .iter()
            .filter(|difference| difference.is_primary())
    }

    pub(crate) fn shown(&self, shown: Shown) -> impl Iterator<Item = &Difference> {
        let is_shown = move |one: &&Difference| {
            let is_important =
                one.x.is_none() && CompareOptions::default().figures.contains(&one.figure);
            shown == Shown::All
                || one.is_primary()
                || is_important
                || one.is_significant() && !self.is_implied(one)
        };
        self.differences.iter().filter(is_shown)
    }

    /// Returns whether `one` is at a single x, and the difference over all x has the same conclusion.
    fn is_implied(&self, one: &Difference) -> bool {
        let mut pooled = self
            .differences
            .iter()
            .filter(|other| other.x.is_none() && other.series == one.series);
        one.x.is_some()
            && pooled.any(|other| other.figure == one.figure && other.conclusion == one.conclusion)
    }

    pub(crate) fn title(&self) -> String {
        format!("{} → {}", self.first, self.other)
    }
}

impl Comparison<'_> {
    /// Returns the legend of the table, which says how many differences are hidden.
    pub(crate) fn legend(&self, shown: Shown) -> String {
        let mut text = "Means; in brackets, the confidence interval of the difference.".to_owned();
        let hidden = self.differences.len() - self.shown(shown).count();
        if hidden > 0 {
            let _ = write!(text, " --all shows {hidden} more.");
        }
        text
    }

    pub(crate) fn columns(&self) -> [&str; COLUMNS] {
        [
            "series",
            self.axis,
            "",
            self.first,
            self.other,
            "difference",
            "p",
            "verdict",
        ]
    }
}

pub(crate) const COLUMNS: usize = 8;

/// The index of the column `difference`.
pub(crate) const CHANGE: usize = 5;

/// The end of an interval above which its digits say nothing.
const MAX_SHOWN_CHANGE: f64 = 1e4;

/// The indices of the numeric columns, which are aligned right.
pub(crate) const NUMBERS: Range<usize> = 3..7;

pub(crate) fn cells(difference: &Difference) -> [String; COLUMNS] {
    let shown = |mean: f64| difference.figure.show(mean);
    let interval = difference.interval();
    let decimals = usize::from(interval.is_none_or(|(low, high)| high - low < 0.2));
    let percent = |change: f64| match change {
        ..MAX_SHOWN_CHANGE => format!("{:+.decimals$}", change * 100.0),
        _ => "∞".to_owned(),
    };
    let interval = interval
        .map(|(low, high)| format!(" ({} to {})", percent(low), percent(high)))
        .unwrap_or_default();
    let role = if difference.is_primary() {
        ""
    } else {
        " (not gated)"
    };
    [
        difference.series.clone(),
        difference
            .x
            .map_or_else(|| "all".to_owned(), |x| x.to_string()),
        difference.figure.label().to_owned(),
        difference
            .means
            .map(|(first, _)| shown(first))
            .unwrap_or_default(),
        difference
            .means
            .map(|(_, second)| shown(second))
            .unwrap_or_default(),
        format!("{:+.decimals$} %{interval}", difference.relative * 100.0),
        difference.p.map_or_else(|| "–".to_owned(), format_p_value),
        match difference.conclusion {
            Conclusion::NotSignificant if is_negligible(difference) => {
                format!("within the threshold{role}")
            }
            Conclusion::NotSignificant if difference.is_primary() => {
                format!(
                    "{} ({})",
                    verdict(difference),
                    sample_sizes(difference.runs)
                )
            }
            _ => format!("{}{role}", verdict(difference)),
        },
    ]
}

fn format_p_value(p: f64) -> String {
    if p < 0.001 {
        "< 0.001".to_owned()
    } else {
        format!("{p:.3}")
    }
}

#[cfg(test)]
mod tests;
