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
    let duration = humantime::parse_duration(&format!("{text}{unit}")).ok();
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
        _ => format!("{}s", duration.as_secs_f64()),
    }
}

/// Converts to milliseconds. Unlike `as_secs_f64() * 1000.0`, this is exact for whole milliseconds.
pub fn milliseconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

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
