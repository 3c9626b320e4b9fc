//! Durations as people write them, such as `50ms`, `1.5s` or `1h 30min`.

use std::time::Duration;

use jiff::SpanRelativeTo;
use jiff::fmt::friendly::{SpanParser, SpanPrinter};

/// Reads a duration with its unit. A day has 24 hours.
pub fn parse(text: &str) -> Option<Duration> {
    // jiff would take the list `1,5s` for 1.5 s, and `10:20:30` for a duration.
    if text.contains([',', ':']) {
        return None;
    }
    let span = SpanParser::new().parse_span(text.trim()).ok()?;
    let signed = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    signed.try_into().ok()
}

/// Formats a duration, such as `1m 5s`.
pub fn format(duration: Duration) -> String {
    SpanPrinter::new().unsigned_duration_to_string(&duration)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_units_are_read() {
        for (text, ms) in [
            ("0s", 0),
            ("50ms", 50),
            ("50 ms", 50),
            ("0.5s", 500),
            ("1.5s", 1500),
            ("90sec", 90_000),
            ("1m30s", 90_000),
            ("2min", 120_000),
            ("1h 30min", 5_400_000),
            ("1.5h", 5_400_000),
            ("2d", 172_800_000),
        ] {
            assert_eq!(parse(text), Some(Duration::from_millis(ms)), "{text}");
        }
    }

    #[test]
    fn lists_signs_and_words_are_no_durations() {
        for text in [
            "", "5", "ms", "1,5s", "10:20:30", "-5s", "5s ago", "1mo", "PT5S",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn what_is_printed_is_read_back() {
        assert_eq!(format(Duration::from_secs(65)), "1m 5s");
        for duration in [0, 500, 10_000, 100_000_000].map(Duration::from_millis) {
            assert_eq!(parse(&format(duration)), Some(duration));
        }
    }
}
