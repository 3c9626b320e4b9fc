//! The dates on which the simulated clocks of a sweep's runs have started.

use bench_evidence::options::start_date::StartDate;
use jiff::Timestamp;

/// What `sweep.toml` says about the dates of its runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockDates {
    /// The date of the latest runs.
    pub current: StartDate,
    /// The runs that were made before this time had [`StartDate::FORMER_DEFAULT`].
    pub changed_at: Option<Timestamp>,
}

impl Default for ClockDates {
    fn default() -> ClockDates {
        ClockDates::new(StartDate::DEFAULT)
    }
}

impl ClockDates {
    pub fn new(current: StartDate) -> ClockDates {
        ClockDates {
            current,
            changed_at: None,
        }
    }

    /// Returns the date of the run that was made at `started_at`.
    pub fn of_run(self, started_at: Option<Timestamp>) -> StartDate {
        match started_at.zip(self.changed_at) {
            Some((started_at, changed_at)) if started_at < changed_at => StartDate::FORMER_DEFAULT,
            _ => self.current,
        }
    }

    /// Returns the lines for `sweep.toml`.
    pub fn to_toml(self) -> String {
        let mut lines = String::new();
        if self.current != StartDate::DEFAULT {
            lines += &format!("start_date = \"{}\"\n", self.current);
        }
        if let Some(time) = self.changed_at {
            lines += &format!("start_date_changed_at = \"{time}\"\n");
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::description::Description;

    fn read(text: &str) -> ClockDates {
        Description::from_toml(text).unwrap().file.dates.unwrap()
    }

    #[test]
    fn rows_before_a_change_keep_the_former_default() {
        let time = |text: &str| format!("2027-01-09T{text}Z").parse::<Timestamp>().ok();
        let dates = read("start_date_changed_at = \"2027-01-09T12:00:00Z\"");

        assert_eq!(dates.of_run(time("11:59:59")), StartDate::FORMER_DEFAULT);
        assert_eq!(dates.of_run(time("12:00:00")), StartDate::DEFAULT);
        assert_eq!(read(&dates.to_toml()), dates);
    }

    #[test]
    fn any_other_date_stays() {
        for text in ["", "start_date = \"2031-05-06\"\n"] {
            assert_eq!(read(text).to_toml(), text);
        }
    }
}
