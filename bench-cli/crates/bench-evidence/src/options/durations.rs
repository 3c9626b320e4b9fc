//! Parses and formats durations such as `50ms`, `1.5s` or `2min`. A bare number has the flag's default unit.

use std::time::Duration;

use anyhow::{Context as _, ensure};

/// The unit of a number that is written without one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultUnit {
    Milliseconds,
    Seconds,
}

/// Parses a duration, which must be a whole number of milliseconds.
///
/// # Errors
/// If `text` is not a duration or has a fraction of a millisecond.
pub fn parse_duration(text: &str, default: DefaultUnit) -> anyhow::Result<Duration> {
    let text = text.trim();
    ensure!(
        !text.is_empty(),
        "a duration is missing; write a list such as 25,50,100..=400:50"
    );
    let has_unit = text.contains(|c: char| !c.is_ascii_digit() && c != '.');
    let unit = match default {
        _ if has_unit => "",
        DefaultUnit::Milliseconds => "ms",
        DefaultUnit::Seconds => "s",
    };
    // Reject durations whose nanoseconds overflow `u64`; no run is that long.
    let with_unit = format!("{text}{unit}");
    let duration = node::durations::parse(&with_unit).or_else(|| with_rounding_error(&with_unit));
    let duration = duration.filter(|duration| u64::try_from(duration.as_nanos()).is_ok());
    let duration = duration.with_context(|| {
        format!("{text:?} is not a duration; write a number with a unit, such as 50ms or 1.5s")
    })?;
    ensure!(
        duration.subsec_nanos().is_multiple_of(1_000_000),
        "{text:?} is not a whole number of milliseconds"
    );
    Ok(duration)
}

/// Formats a duration for a command line: `500ms`, `1.5s`.
pub fn typed(duration: Duration) -> String {
    match duration.as_millis() {
        ms @ 1..1000 => format!("{ms}ms"),
        _ => format!("{}s", seconds(duration)),
    }
}

/// Converts to milliseconds. Unlike `as_secs_f64() * 1000.0`, this is exact for whole milliseconds.
pub fn milliseconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / 1e6
}

/// Converts to seconds for printing. `as_secs_f64` adds two floats, and so makes 1.1400000000000001 of 1.14.
pub fn seconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / 1e9
}

/// Reads seconds that a stored file has with such a rounding error.
fn with_rounding_error(text: &str) -> Option<Duration> {
    let number = text.strip_suffix('s').filter(|number| number.len() > 15)?;
    let ms = 1e3 * number.parse::<f64>().ok()?;
    (ms >= 1.0 && (ms - ms.round()).abs() < 1e-6).then(|| Duration::from_millis(ms.round() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_are_written_as_they_were_given_and_read_despite_a_rounding_error() {
        assert_eq!(typed(Duration::from_millis(1140)), "1.14s");
        for duration in (1000..60_000).map(Duration::from_millis) {
            assert!(typed(duration).len() <= "59.999s".len(), "{duration:?}");
            let stored = duration.as_secs_f64().to_string();
            assert_eq!(
                parse_duration(&stored, DefaultUnit::Seconds).unwrap(),
                duration
            );
        }
        assert!(parse_duration("1.1400500000000001s", DefaultUnit::Seconds).is_err());
    }

    #[test]
    fn whole_milliseconds_stay_whole() {
        assert!((0..5000).all(|ms| milliseconds(Duration::from_millis(ms)) == ms as f64));
        assert_eq!(milliseconds(Duration::from_micros(1500)), 1.5);
    }

    #[test]
    fn durations_are_shown_as_people_type_them() {
        for (text, shown) in [
            ("0.5", "500ms"),
            ("100ms", "100ms"),
            ("0", "0s"),
            ("1500ms", "1.5s"),
            ("20", "20s"),
        ] {
            assert_eq!(
                typed(parse_duration(text, DefaultUnit::Seconds).unwrap()),
                shown
            );
        }
    }

    #[test]
    fn seconds_are_exact() {
        let duration = |text| {
            parse_duration(text, DefaultUnit::Seconds)
                .unwrap()
                .as_millis()
        };
        assert_eq!(
            (
                duration("20"),
                duration("0.3"),
                duration("1.001s"),
                duration("100ms")
            ),
            (20_000, 300, 1001, 100)
        );
    }
}
