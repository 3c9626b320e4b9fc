//! Formats and parses single fields of `sweep.csv`.

use std::borrow::Cow;
use std::str::FromStr;
use std::time::Duration;

use bench_evidence::options::engine::{ClockKind, EngineKind};
use jiff::Timestamp;
use serde::Serialize;

use super::Status;
use super::localized::{flag, time};

/// One field of a record.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Cell {
    /// The run has no value in this column.
    Empty,
    Count(u64),
    Number(f64),
    Flag(bool),
    Text(String),
    /// The words of a command line. Scripts pass them on, so a leading dash is not escaped.
    Arguments(String),
}

impl Cell {
    /// Formats the cell for the CSV, without quoting.
    pub fn text(&self) -> String {
        match self {
            Cell::Empty => String::new(),
            Cell::Count(count) => count.to_string(),
            // Always print a fraction, so that CSV readers infer a float column.
            Cell::Number(number) => format!("{number:?}"),
            Cell::Flag(flag) => flag.to_string(),
            // Remove control characters, so that each record is exactly one line. This makes it possible to
            // detect a partly written record.
            Cell::Text(text) | Cell::Arguments(text) => text
                .split(char::is_control)
                .filter(|part| !part.is_empty())
                .collect::<Vec<_>>()
                .join(" "),
        }
    }

    /// Like [`Cell::text`], but puts an apostrophe before a text that a spreadsheet would take for a formula.
    pub fn field(&self) -> String {
        let text = self.text();
        let is_escaped = if matches!(self, Cell::Arguments(_)) {
            begins_with_sign(&text)
        } else {
            is_formula(&text)
        };
        if is_escaped { format!("'{text}") } else { text }
    }

    pub(super) fn count<T: TryInto<u64>>(count: Option<T>) -> Cell {
        count
            .and_then(|count| count.try_into().ok())
            .map_or(Cell::Empty, Cell::Count)
    }
}

/// Apostrophes are skipped, so that a text that has its own gets one more, and reads back unchanged.
fn is_formula(text: &str) -> bool {
    let bare = text.trim_start_matches('\'');
    begins_with_sign(bare)
        || bare.starts_with('-') && !bare.parse::<f64>().is_ok_and(f64::is_finite)
}

fn begins_with_sign(text: &str) -> bool {
    text.trim_start_matches('\'').starts_with(['=', '+', '@'])
}

/// Undoes [`Cell::field`] for [`Cell::Arguments`], whose own quotes may precede a dash.
pub(super) fn unescaped_arguments(field: &str) -> &str {
    if begins_with_sign(field) {
        unescaped(field)
    } else {
        field
    }
}

/// Undoes [`Cell::field`].
pub(super) fn unescaped(field: &str) -> &str {
    field
        .strip_prefix('\'')
        .filter(|text| is_formula(text))
        .unwrap_or(field)
}

impl From<&str> for Cell {
    fn from(text: &str) -> Cell {
        Cell::Text(text.to_owned())
    }
}

/// Normalises a number that another program may have reformatted: `27.0` and `2.7e1` become `27`.
///
/// # Errors
/// If `text` is not a finite number.
pub(super) fn number(text: &str) -> Result<Cow<'_, str>, String> {
    /// 2^53, below which `f64` represents every integer exactly.
    const MAX_EXACT_INTEGER: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(text.into());
    }
    match text.parse::<f64>() {
        Ok(number) if !number.is_finite() => Err(format!("{text:?} is not a finite number")),
        Ok(number) if number.fract() == 0.0 && number.abs() < MAX_EXACT_INTEGER => {
            Ok(format!("{}", number + 0.0).into())
        }
        Err(_) if text.contains(',') && text.replace(',', "").parse::<f64>().is_ok() => Err(
            format!("{text:?} may have a decimal comma; write a point, or no comma"),
        ),
        Err(_) => Err(format!("{text:?} is not a number")),
        Ok(_) => Ok(text.into()),
    }
}

/// Converts a duration to seconds, rounded to one decimal as in the column `duration_s`.
pub fn seconds(duration: Duration) -> f64 {
    (duration.as_secs_f64() * 10.0).round() / 10.0
}

/// Formats a timestamp as RFC 3339 in UTC, without fractional seconds.
pub fn to_the_second(time: Timestamp) -> String {
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// A type that converts directly to and from a CSV field.
pub(super) trait Field: Sized {
    fn cell(&self) -> Cell;
    fn read(text: &str) -> Result<Self, String>;
}

macro_rules! fields {
    ($($type:ty: $cell:expr, $read:expr;)+) => {$(
        impl Field for $type {
            fn cell(&self) -> Cell {
                let cell: fn(&$type) -> Cell = $cell;
                cell(self)
            }

            fn read(text: &str) -> Result<$type, String> {
                $read(text)
            }
        }
    )+};
}

fields! {
    u32: |count| Cell::Count((*count).into()), parse;
    u64: |count| Cell::Count(*count), parse;
    usize: |count| Cell::Count(*count as u64), parse;
    f64: |number| Cell::Number(*number), parse;
    bool: |flag| Cell::Flag(*flag), |text| flag(text).ok_or_else(|| format!("{text:?} is not true or false"));
    String: |text| Cell::Text(text.clone()), parse;
    Timestamp: |at| Cell::Text(to_the_second(*at)), time;
    EngineKind: |engine| engine.name().into(), parse;
    ClockKind: |clock| clock.name().into(), parse;
    Status: |status| status.name().into(), parse;
}

impl<T: Field> Field for Option<T> {
    fn cell(&self) -> Cell {
        self.as_ref().map_or(Cell::Empty, T::cell)
    }

    fn read(text: &str) -> Result<Option<T>, String> {
        if text.is_empty() {
            Ok(None)
        } else {
            T::read(text).map(Some)
        }
    }
}

pub(super) fn parse<T: FromStr<Err: ToString>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|error: T::Err| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formula_is_written_as_text_and_reads_back() {
        for (text, field) in [
            ("=1+1", "'=1+1"),
            ("+x", "'+x"),
            ("@a", "'@a"),
            ("'=a'", "''=a'"),
            ("'a b'", "'a b'"),
            ("a=b", "a=b"),
        ] {
            assert_eq!(
                (Cell::from(text).field().as_str(), unescaped(field)),
                (field, text)
            );
        }
    }
}
