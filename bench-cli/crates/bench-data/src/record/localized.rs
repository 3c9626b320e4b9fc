//! Parses timestamps and booleans in the localised forms that spreadsheets write.

use std::borrow::Cow;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// True and false in English, German, French, Spanish, Italian, Portuguese, Dutch, Polish, Czech and Russian.
const FLAGS: [[&str; 2]; 10] = [
    ["true", "false"],
    ["wahr", "falsch"],
    ["vrai", "faux"],
    ["verdadero", "falso"],
    ["vero", "falso"],
    ["verdadeiro", "falso"],
    ["waar", "onwaar"],
    ["prawda", "fałsz"],
    ["pravda", "nepravda"],
    ["истина", "ложь"],
];

/// Parses a boolean in any language of [`FLAGS`], ignoring case.
pub(super) fn flag(text: &str) -> Option<bool> {
    let text = text.to_lowercase();
    FLAGS
        .iter()
        .find_map(|words| Some(words.iter().position(|word| *word == text)? == 0))
}

/// Parses an RFC 3339 timestamp. One without a zone, as pandas writes it, is taken as UTC.
pub(super) fn time(text: &str) -> Result<Timestamp, String> {
    let without_zone = || {
        TimeZone::UTC
            .to_timestamp(text.parse::<DateTime>().ok()?)
            .ok()
    };
    let time = text.parse().ok().or_else(without_zone);
    time.ok_or_else(|| format!("{text:?} is not a time such as 2026-11-28T09:30:00Z"))
}

/// Rewrites a spreadsheet's timestamp in a form that [`time`] parses. If the order of day and month is
/// ambiguous, calls `is_day_first` to learn which order the file uses.
///
/// # Errors
/// If the date is ambiguous and `is_day_first` returns `None`.
pub(super) fn normalize_time(
    text: &str,
    is_day_first: impl Fn() -> Option<bool>,
) -> Result<Cow<'_, str>, String> {
    if text.is_empty() || time(text).is_ok() {
        return Ok(text.into());
    }
    let time = match parse_both_orders(text) {
        [Some(day_first), Some(month_first)] if day_first != month_first => match is_day_first() {
            Some(true) => day_first,
            Some(false) => month_first,
            None => {
                let [one, other] =
                    [day_first, month_first].map(|time| time.strftime("%-d %B").to_string());
                return Err(format!(
                    "{text:?} may be {one} or {other}; save the column in the format yyyy-mm-dd hh:mm"
                ));
            }
        },
        [Some(time), _] | [_, Some(time)] => time,
        [None, None] => return Ok(text.into()),
    };
    Ok(time.to_string().into())
}

/// Returns whether the day precedes the month in `text`. Returns `None` if both orders give a valid date, or
/// if neither does.
pub(super) fn is_day_first(text: &str) -> Option<bool> {
    let [day_first, month_first] = parse_both_orders(text);
    (day_first.is_some() != month_first.is_some()).then_some(day_first.is_some())
}

/// Parses a timestamp such as `27.11.2026 1:34` or `11/27/26 1:34 PM` both ways: `[day first, month first]`.
fn parse_both_orders(text: &str) -> [Option<DateTime>; 2] {
    let text = text.to_lowercase();
    let is_other = |c: char| c.is_alphabetic() && !"apm".contains(c);
    let numbers: Vec<i16> = text
        .split(|c: char| !c.is_ascii_digit())
        .filter_map(|part| part.parse().ok())
        .collect();
    let (first, second, third, hour, minute, seconds) = match *numbers.as_slice() {
        _ if text.contains(is_other) => return [None; 2],
        [first, second, third, hour, minute] => (first, second, third, hour, minute, 0),
        [first, second, third, hour, minute, seconds] => {
            (first, second, third, hour, minute, seconds)
        }
        _ => return [None; 2],
    };
    let hour = match text.find(['a', 'p']) {
        Some(half) => hour % 12 + if text[half..].starts_with('p') { 12 } else { 0 },
        None => hour,
    };
    let at = |year: i16, month: i16, day: i16| {
        let year = if year < 100 { year + 2000 } else { year };
        let [month, day, hour, minute, seconds] =
            [month, day, hour, minute, seconds].map(|part| i8::try_from(part).unwrap_or(-1));
        DateTime::new(year, month, day, hour, minute, seconds, 0).ok()
    };
    match text
        .trim_start_matches(|c: char| c.is_ascii_digit())
        .chars()
        .next()
    {
        _ if first > 31 => [at(first, second, third); 2],
        // Dates separated by dots always put the day first.
        Some('.') => [at(third, second, first), None],
        _ => [at(third, second, first), at(third, first, second)],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_the_order_of_their_file() {
        let read = |text: &str, is_day_first| time(&normalize_time(text, || is_day_first)?);
        let at = |text: &str| Ok(text.parse::<Timestamp>().unwrap());
        for (text, expected) in [
            ("2026-11-27T01:34:44Z", "2026-11-27T01:34:44Z"),
            ("2026-11-27 01:34:44+02:00", "2026-11-26T23:34:44Z"),
            ("2026/11/27 1:34", "2026-11-27T01:34:00Z"),
            ("27.11.2026 01:34", "2026-11-27T01:34:00Z"),
            ("1.2.26 3:04:05", "2026-02-01T03:04:05Z"),
            ("11/27/2026 1:34", "2026-11-27T01:34:00Z"),
            ("27/11/2026 1:34", "2026-11-27T01:34:00Z"),
            ("11/27/26 12:34 AM", "2026-11-27T00:34:00Z"),
            ("11/27/26 1:34:44 PM", "2026-11-27T13:34:44Z"),
            ("27/11/2026 1:34 p. m.", "2026-11-27T13:34:00Z"),
            ("11/11/2026 1:34", "2026-11-11T01:34:00Z"),
        ] {
            assert_eq!(read(text, None), at(expected), "{text}");
        }
        assert_eq!(
            read("1/2/2026 3:04", Some(true)),
            at("2026-02-01T03:04:00Z")
        );
        assert_eq!(
            read("1/2/2026 3:04", Some(false)),
            at("2026-01-02T03:04:00Z")
        );
        for other in [
            "1/2/2026 3:04",
            "13/13/2026 3:04",
            "27.11.2026",
            "27.11.2026 25:00",
            "run 1 2 26 3 4",
        ] {
            assert!(read(other, None).is_err(), "{other}");
        }
    }
}
