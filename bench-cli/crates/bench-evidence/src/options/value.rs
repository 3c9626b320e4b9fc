//! The value of a parameter: a number, a duration or a word.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::durations::milliseconds;

/// A finite `f64` that implements `Eq`, `Ord` and `Hash`, so that it can be part of a run's identity.
#[derive(Clone, Copy, Debug)]
pub struct Number(f64);

impl Number {
    /// Wraps `value`, or returns `None` if it is infinite or NaN.
    pub fn new(value: f64) -> Option<Number> {
        // Adding zero turns -0 into 0, which is the same value and should have the same hash.
        value.is_finite().then_some(Number(value + 0.0))
    }

    pub fn get(self) -> f64 {
        self.0
    }
}

impl PartialEq for Number {
    fn eq(&self, other: &Number) -> bool {
        self.0.to_bits() == other.0.to_bits()
    }
}

impl Eq for Number {}

impl Hash for Number {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.to_bits().hash(state);
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Number) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Number) -> std::cmp::Ordering {
        self.0.total_cmp(&other.0)
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// One value of a parameter. Ordered as on a plot's axis: numbers and durations by size, words lexically.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ParameterValue {
    /// A number without a unit.
    Number(Number),
    Duration(Duration),
    /// Any text that is neither a number nor a duration.
    Word(String),
}

/// Formats the value for a command line.
impl fmt::Display for ParameterValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParameterValue::Number(number) => number.fmt(f),
            ParameterValue::Duration(duration) => write!(f, "{}ms", duration.as_millis()),
            ParameterValue::Word(word) => f.write_str(word),
        }
    }
}

impl ParameterValue {
    pub fn count(count: usize) -> ParameterValue {
        ParameterValue::Number(Number(count as f64))
    }

    /// Creates a numeric value. Infinity and NaN, which never occur in settings, become zero.
    pub fn number(number: f64) -> ParameterValue {
        ParameterValue::Number(Number::new(number).unwrap_or(Number(0.0)))
    }

    /// Parses `text` as a finite number, or else keeps it as a word. `inf` and `nan` are words.
    pub fn typed(text: &str) -> ParameterValue {
        let digits = text.trim_start_matches(['-', '+', '.']);
        if !digits.starts_with(|c: char| c.is_ascii_digit()) {
            return ParameterValue::word(text);
        }

        text.parse()
            .ok()
            .and_then(Number::new)
            .map_or_else(|| ParameterValue::word(text), ParameterValue::Number)
    }

    pub fn word(word: impl ToString) -> ParameterValue {
        ParameterValue::Word(word.to_string())
    }

    /// Returns the number if it is a non-negative integer below 10^15.
    pub fn as_count(&self) -> Option<usize> {
        let number = self.as_number()?;
        (number >= 0.0 && number.fract() == 0.0 && number < 1e15).then_some(number as usize)
    }

    pub fn as_number(&self) -> Option<f64> {
        if let ParameterValue::Number(number) = self {
            Some(number.get())
        } else {
            None
        }
    }

    /// Returns the number, or a duration in milliseconds; `None` for a word.
    pub fn size(&self) -> Option<f64> {
        self.as_number()
            .or_else(|| self.as_duration().map(milliseconds))
    }

    pub fn as_duration(&self) -> Option<Duration> {
        if let ParameterValue::Duration(duration) = self {
            Some(*duration)
        } else {
            None
        }
    }

    pub fn as_word(&self) -> Option<&str> {
        if let ParameterValue::Word(word) = self {
            Some(word)
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_an_identity() {
        assert_eq!(Number::new(-0.0), Number::new(0.0));
        assert_eq!(
            (Number::new(f64::NAN), Number::new(f64::INFINITY)),
            (None, None)
        );
    }

    #[test]
    fn values_have_the_type_of_their_text() {
        assert_eq!(
            (
                ParameterValue::count(5).as_count(),
                ParameterValue::number(0.5).as_count()
            ),
            (Some(5), None)
        );
        assert_eq!(
            (ParameterValue::typed("1e2"), ParameterValue::typed("x")),
            (ParameterValue::number(100.0), ParameterValue::word("x"))
        );
        assert_eq!(ParameterValue::word("grid").as_number(), None);
        assert!(
            ParameterValue::Duration(Duration::from_millis(50))
                < ParameterValue::Duration(Duration::from_secs(1))
        );
    }
}
