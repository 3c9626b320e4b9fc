//! The date on which simulated clocks start.

use std::fmt;
use std::str::FromStr;

use jiff::civil::{Date, date};
use serde::Deserialize;

/// The day at whose beginning, in UTC, the simulated wall clocks of a run start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct StartDate(Date);

impl Default for StartDate {
    /// Returns a future date, since authors often count the time in their IDs from the day of writing. It precedes the
    /// overflow of 32 bits of seconds in 2038, and of 41 bits of milliseconds in 2039.
    fn default() -> StartDate {
        StartDate(date(2035, 1, 1))
    }
}

impl StartDate {
    /// The date of a plan or a `sweep.toml` that names none.
    pub const UNDATED: StartDate = StartDate(date(2026, 1, 1));

    /// Returns the flag of `test` that selects this date.
    pub fn flag(self) -> [String; 2] {
        ["--start-date".to_owned(), self.to_string()]
    }

    /// Like [`StartDate::flag`], but empty for the default.
    pub fn differing_flag(self) -> Vec<String> {
        if self == StartDate::default() {
            Vec::new()
        } else {
            self.flag().into()
        }
    }

    pub(crate) fn unix_seconds(self) -> u64 {
        self.0
            .duration_since(date(1970, 1, 1))
            .as_secs()
            .unsigned_abs()
    }
}

impl FromStr for StartDate {
    type Err = String;

    fn from_str(text: &str) -> Result<StartDate, String> {
        // In this range, a clock that a fault moves by as much as its reading still fits 63 bits of nanoseconds.
        let day = Date::strptime("%F", text)
            .ok()
            .filter(|day| (1971..=2099).contains(&day.year()));
        day.map(StartDate)
            .ok_or_else(|| format!("{text:?} is not a date from 1971 to 2099, such as 2035-01-01"))
    }
}

impl TryFrom<String> for StartDate {
    type Error = String;

    fn try_from(text: String) -> Result<StartDate, String> {
        text.parse()
    }
}

impl fmt::Display for StartDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_fits_narrow_timestamps_and_the_old_date_stays() {
        let seconds = StartDate::default().unix_seconds();
        assert!(seconds < 1 << 31 && seconds * 1_000 < 1 << 41);
        assert_eq!(StartDate::UNDATED.unix_seconds(), 1_767_225_600);
    }

    #[test]
    fn only_a_whole_day_in_range_is_a_date() {
        assert_eq!("2026-01-01".parse(), Ok(StartDate::UNDATED));
        for text in [
            "",
            "2026",
            "2026-02-30",
            "1970-01-01",
            "2100-01-01",
            "2026-01-01T05:00",
        ] {
            assert!(text.parse::<StartDate>().is_err(), "{text}");
        }
    }
}
