//! The date on which simulated clocks start.
//!
//! The user's files keep their real times. To a clock in the future they all seem old, and any tool that cleans by age,
//! as Cargo and Go do, deletes them. So the default lies in the past.

use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

use bench_harness::settings::WorkloadKind;
use jiff::Timestamp;
use jiff::civil::{Date, date};
use jiff::tz::Offset;
use serde::Deserialize;

/// The day at whose beginning, in UTC, the simulated wall clocks of a run start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct StartDate(Date);

impl StartDate {
    /// A fixed day, so that a seed repeats its run. It is also the date of a plan or a `sweep.toml` that names none.
    pub const DEFAULT: StartDate = StartDate(date(2026, 1, 1));

    /// A `sweep.toml` with this date has it by a former default, and not by the user's choice.
    pub const FORMER_DEFAULT: StartDate = StartDate(date(2035, 1, 1));

    /// Returns the date of a run for which none is given.
    pub fn default_for(workload: WorkloadKind) -> StartDate {
        if StartDate::follows_calendar(workload) {
            StartDate::tomorrow()
        } else {
            StartDate::DEFAULT
        }
    }

    /// Returns whether the default moves from day to day. Authors often count the time in their IDs from the moment of
    /// writing, which a clock in the past would make negative.
    pub fn follows_calendar(workload: WorkloadKind) -> bool {
        workload == WorkloadKind::UniqueIds
    }

    pub fn today() -> StartDate {
        StartDate(Offset::UTC.to_datetime(Timestamp::now()).date())
    }

    pub fn tomorrow() -> StartDate {
        // All runs of a command get one date, even if midnight passes.
        static NEXT_MIDNIGHT: LazyLock<StartDate> =
            LazyLock::new(|| StartDate::midnight_after(Timestamp::now()));
        *NEXT_MIDNIGHT
    }

    fn midnight_after(time: Timestamp) -> StartDate {
        let today = Offset::UTC.to_datetime(time).date();
        StartDate(today.tomorrow().unwrap_or(today))
    }

    /// Returns the flag that selects this date.
    pub fn flag(self) -> [String; 2] {
        ["--start-date".to_owned(), self.to_string()]
    }

    /// Like [`StartDate::flag`], but empty if a run of `workload` has this date on any day.
    pub fn flag_if_needed(self, workload: WorkloadKind) -> Vec<String> {
        if self == StartDate::DEFAULT && !StartDate::follows_calendar(workload) {
            Vec::new()
        } else {
            self.flag().into()
        }
    }

    pub fn unix_seconds(self) -> u64 {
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
            .ok_or_else(|| format!("{text:?} is not a date from 1971 to 2099, such as 2026-01-01"))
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
    fn only_unique_ids_start_after_now_and_at_most_by_a_day() {
        let now = Timestamp::now().as_second().unsigned_abs();
        for workload in WorkloadKind::ALL.iter().copied() {
            let start = StartDate::default_for(workload).unix_seconds();
            if workload == WorkloadKind::UniqueIds {
                assert!((now..=now + 86_460).contains(&start));
            } else {
                assert_eq!(start, 1_767_225_600);
            }
        }
    }

    #[test]
    fn the_next_midnight_is_never_now() {
        for (time, midnight) in [
            ("2026-12-31T23:59:59Z", "2027-01-01"),
            ("2027-01-01T00:00:00Z", "2027-01-02"),
        ] {
            let date = StartDate::midnight_after(time.parse().unwrap());
            assert_eq!(date.to_string(), midnight);
        }
    }

    #[test]
    fn only_a_whole_day_in_range_is_a_date() {
        assert_eq!("2026-01-01".parse(), Ok(StartDate::DEFAULT));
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
