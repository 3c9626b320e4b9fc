//! The value of `--fit-range`.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use bench_evidence::options::durations::{DefaultUnit, milliseconds, parse_duration};
use serde::Deserialize;

/// The inclusive range on the horizontal axis within which lines are fitted. Durations are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub struct FitRange {
    from: f64,
    to: f64,
}

impl FitRange {
    pub const ALL: FitRange = FitRange {
        from: f64::NEG_INFINITY,
        to: f64::INFINITY,
    };

    pub fn contains(self, x: f64) -> bool {
        (self.from..=self.to).contains(&x)
    }

    pub fn starting_at(self, from: f64) -> FitRange {
        FitRange { from, ..self }
    }

    /// Describes the range at the start of a sentence, as in `From 300 ms on`. `unit` may be empty.
    pub fn in_words(self, unit: &str) -> String {
        let with_unit = |x: f64| format!("{x} {unit}").trim_end().to_owned();
        if self.to.is_finite() {
            format!("From {} to {}", self.from, with_unit(self.to))
        } else {
            format!("From {} on", with_unit(self.from))
        }
    }
}

impl FromStr for FitRange {
    type Err = String;

    fn from_str(text: &str) -> Result<FitRange, String> {
        let ends = text.split_once("..").and_then(|(from, to)| {
            Some((
                parse_bound(from, FitRange::ALL.from)?,
                parse_bound(to.trim_start_matches('='), FitRange::ALL.to)?,
            ))
        });
        match ends {
            Some((from, to)) if from < to => Ok(FitRange { from, to }),
            _ => Err("write FROM..TO with the smaller end first, such as 300..800; one end may be left out"
                .to_owned()),
        }
    }
}

impl TryFrom<String> for FitRange {
    type Error = String;

    fn try_from(text: String) -> Result<FitRange, String> {
        text.parse()
    }
}

/// Parses one end of a range: a number or a duration. Returns `default` if the end is left out.
fn parse_bound(text: &str, default: f64) -> Option<f64> {
    let text = text.trim();
    if text.is_empty() {
        return Some(default);
    }
    if let Ok(number) = text.parse::<f64>() {
        return Some(number);
    }
    parse_duration(text, DefaultUnit::Milliseconds)
        .ok()
        .map(milliseconds)
}

impl fmt::Display for FitRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.from.is_finite() {
            write!(f, "{}", self.from)?;
        }
        write!(f, "..")?;
        if self.to.is_finite() {
            write!(f, "{}", self.to)?;
        }
        Ok(())
    }
}

impl From<FitRange> for RangeInclusive<f64> {
    fn from(range: FitRange) -> RangeInclusive<f64> {
        range.from..=range.to
    }
}
