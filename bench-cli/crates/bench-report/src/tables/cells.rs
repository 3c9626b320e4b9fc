//! Formats the figures in the cells of tables.

use std::ops::RangeInclusive;

use bench_analysis::Series;
use bench_data::spec::Parameter;
use bench_data::stats::median::Spread;

pub(crate) fn median(spread: Option<Spread>, decimals: usize) -> String {
    spread.map_or_else(
        || "–".to_owned(),
        |spread| format!("{:.decimals$}", spread.median),
    )
}

/// Formats a median as `176 (171–180)`. The range is omitted if it rounds to the median.
pub fn spread(spread: Option<Spread>, decimals: usize) -> String {
    match spread {
        None => "–".to_owned(),
        Some(Spread { median, min, max }) => {
            let median = format!("{median:.decimals$}");
            let range = range(&(min..=max), decimals);
            if range == median {
                median
            } else {
                format!("{median} ({range})")
            }
        }
    }
}

/// Formats a range as `1–2`, or as one number if both ends round to the same value.
pub(crate) fn range(range: &RangeInclusive<f64>, decimals: usize) -> String {
    let (start, end) = (
        format!("{:.decimals$}", range.start()),
        format!("{:.decimals$}", range.end()),
    );
    if start == end {
        start
    } else {
        format!("{start}–{end}")
    }
}

/// Returns the title of the column with the x values.
pub fn axis_title(series: &[Series<'_>]) -> String {
    match series.first() {
        Some(series) if series.axis != Parameter::BatchTimeout => series.axis_title(),
        _ => "timeout".to_owned(),
    }
}

/// Formats a range of a parameter's values, without rounding.
pub(crate) fn between(first: f64, last: f64) -> String {
    if first == last {
        first.to_string()
    } else {
        format!("{first}–{last}")
    }
}
