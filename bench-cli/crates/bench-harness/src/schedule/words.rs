//! The tokens of the text format: keywords, names, numbers and durations.

use std::str::FromStr;
use std::time::Duration;

use crate::json;

/// The longest time or duration in a file: one year.
const MAX_DURATION: Duration = Duration::from_secs(365 * 24 * 3600);

/// The time units, each with the number of decimal places that gives nanosecond precision in that unit.
const UNITS: [(&str, usize); 5] = [("ns", 0), ("us", 3), ("µs", 3), ("ms", 6), ("s", 9)];

/// Keywords that may appear in the same position as a name. A name that equals one of them must be quoted.
const RESERVED: [&str; 4] = ["it", "peer", "any", "for"];

/// Formats a name as one word, in quotes if necessary.
pub(super) fn word(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_graphic() && !matches!(c, '"' | '#');
    let is_reserved = RESERVED
        .iter()
        .any(|keyword| keyword.eq_ignore_ascii_case(name));
    if name.is_empty() || is_reserved || !name.chars().all(is_plain) {
        json::quoted(name)
    } else {
        name.to_owned()
    }
}

/// Formats a duration exactly, in seconds or milliseconds.
pub(super) fn duration(duration: Duration) -> String {
    let (unit, places) = if duration.as_secs() > 0 {
        ("s", 9)
    } else {
        ("ms", 6)
    };
    let (nanos, scale) = (duration.as_nanos(), 10_u128.pow(places as u32));
    let number = format!("{}.{:0places$}", nanos / scale, nanos % scale);
    format!(
        "{}{unit}",
        number.trim_end_matches('0').trim_end_matches('.')
    )
}

/// Parses a duration such as `1.5ms`, without the rounding of floating-point numbers.
pub(super) fn parse_duration(text: &str) -> Option<Duration> {
    let text = text.to_ascii_lowercase();
    let (number, places) = UNITS
        .iter()
        .find_map(|(unit, places)| Some((text.strip_suffix(unit)?, *places)))?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty()
        || fraction.len() > places
        || !whole.starts_with(|c: char| c.is_ascii_digit())
    {
        return None;
    }
    let nanos = format!("{whole}{fraction:0<places$}").parse().ok()?;
    Some(Duration::from_nanos(nanos)).filter(|duration| *duration <= MAX_DURATION)
}

/// Returns the byte offset of the first character outside quotes that satisfies `predicate`.
fn find_unquoted(text: &str, predicate: impl Fn(char) -> bool) -> Option<usize> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    text.find(|c| {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' if is_quoted => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            _ => return !is_quoted && predicate(c),
        }
        false
    })
}

/// The unread part of a line. Errors are messages for the user, without the line number.
#[derive(Clone, Copy, Debug)]
pub(super) struct Words<'a>(&'a str);

impl<'a> Words<'a> {
    /// Starts reading a line, without its comment.
    pub(super) fn new(line: &'a str) -> Words<'a> {
        Words(line[..find_unquoted(line, |c| c == '#').unwrap_or(line.len())].trim())
    }

    /// Returns the next word as written, or an empty string at the end of the line.
    pub(super) fn peek(self) -> &'a str {
        &self.0[..find_unquoted(self.0, char::is_whitespace).unwrap_or(self.0.len())]
    }

    /// Consumes the next word, and returns it as written.
    pub(super) fn take(&mut self) -> &'a str {
        let word = self.peek();
        self.0 = self.0[word.len()..].trim_start();
        word
    }

    /// Consumes the rest of the line.
    pub(super) fn take_rest(&mut self) -> &'a str {
        std::mem::take(&mut self.0)
    }

    /// Consumes the next word if it is `keyword`.
    pub(super) fn accept(&mut self, keyword: &str) -> bool {
        let is_next = self.peek().eq_ignore_ascii_case(keyword);
        if is_next {
            self.take();
        }
        is_next
    }

    pub(super) fn require(&mut self, keyword: &str) -> Result<(), String> {
        if self.accept(keyword) {
            Ok(())
        } else {
            Err(self.expected(&format!("`{keyword}`")))
        }
    }

    /// Builds the error message for an unexpected or missing word. `what` describes the expected word.
    pub(super) fn expected(self, what: &str) -> String {
        match self.peek() {
            "" => format!("the line ends early; add {what}"),
            word => format!("unexpected {word:?}; write {what}"),
        }
    }

    /// Consumes the next word if `parse` accepts it. `what` describes a valid word.
    pub(super) fn parse<T>(
        &mut self,
        what: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<T, String> {
        let value = parse(self.peek()).ok_or_else(|| self.expected(what))?;
        self.take();
        Ok(value)
    }

    pub(super) fn name(&mut self, what: &str) -> Result<String, String> {
        self.parse(what, unquote)
    }

    pub(super) fn number<T: FromStr>(&mut self, what: &str) -> Result<T, String> {
        self.parse(what, |word| word.parse().ok())
    }

    pub(super) fn duration(&mut self) -> Result<Duration, String> {
        self.parse(
            "a duration such as 800ms or 1.5s, up to a year",
            parse_duration,
        )
    }
}

/// Parses a name that [`word`] has formatted, removing the quotes if there are any.
pub(super) fn unquote(word: &str) -> Option<String> {
    if word.starts_with('"') {
        serde_json::from_str(word).ok()
    } else if let Some(inner) = word.strip_circumfix(['“', '„', '‘'], ['”', '“', '’']) {
        // A word processor has replaced the quotes.
        Some(inner.to_owned())
    } else {
        (!word.is_empty()).then(|| word.to_owned())
    }
}
