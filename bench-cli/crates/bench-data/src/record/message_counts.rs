//! `tallies.csv`: the messages of short runs and of storms, and what they say about a whole run.

use bench_evidence::measure::budget::MessageCount;
use bench_harness::settings::Settings;

use super::side_table::SideRow;
use super::{RunRecord, Status, cell};
use crate::spec::Limits;

/// The name of the file in the folder of a sweep.
pub const TALLIES_FILE: &str = "tallies.csv";

const COLUMNS: [&str; 4] = [
    "ending",
    "messages",
    "messages_before_recovery",
    "elapsed_ms",
];

impl SideRow for MessageCount {
    const FILE: &'static str = TALLIES_FILE;
    const MARK: &'static str = COLUMNS[0];

    fn of(record: &RunRecord) -> Option<&MessageCount> {
        record.measured.details.message_count.as_ref()
    }

    fn columns() -> Vec<String> {
        COLUMNS.map(str::to_owned).into()
    }

    fn fields(&self) -> Vec<String> {
        let ending = serde_json::json!(self.ending)
            .as_str()
            .unwrap_or_default()
            .to_owned();
        let counts = [
            self.messages,
            self.messages_before_recovery,
            self.elapsed_ms,
        ];
        [ending]
            .into_iter()
            .chain(counts.map(|count| count.to_string()))
            .collect()
    }

    fn parse(fields: &[&str]) -> Result<MessageCount, String> {
        Ok(MessageCount {
            ending: serde_json::from_value(fields[0].trim().to_lowercase().into())
                .map_err(|error| format!("column ending: {error}"))?,
            messages: whole_number(fields, 1)?,
            messages_before_recovery: whole_number(fields, 2)?,
            elapsed_ms: whole_number(fields, 3)?,
        })
    }
}

fn whole_number(fields: &[&str], index: usize) -> Result<u64, String> {
    let number = cell::number(fields[index])
        .ok()
        .and_then(|number| number.parse().ok());
    number.ok_or_else(|| {
        format!(
            "column {}: {:?} is not a whole number",
            COLUMNS[index], fields[index]
        )
    })
}

/// Returns a number of operations that no run with these settings exceeds, with its final reads.
pub fn max_operations(settings: &Settings) -> f64 {
    operations_at(settings, 5.0) + settings.client_count() as f64
}

/// Returns a number of operations that every run with these settings reaches, unless its clients are held up.
pub(crate) fn min_operations(settings: &Settings) -> f64 {
    operations_at(settings, -5.0)
}

/// Returns the number of operations that lies this many standard `deviations` from the mean.
fn operations_at(settings: &Settings, deviations: f64) -> f64 {
    let planned = settings.rate * settings.time_limit.as_secs_f64();
    planned + deviations * deviation_of_operations(planned)
}

/// Returns the standard deviation of the number of operations in a run that has `planned` ones on average.
pub fn deviation_of_operations(planned: f64) -> f64 {
    // Intervals are uniform from 0 to twice their mean, so their count has a variance of a third of its mean.
    (planned / 3.0).sqrt()
}

impl RunRecord {
    /// Returns the message count of a run that was ended because of its messages.
    pub fn storm(&self) -> Option<MessageCount> {
        MessageCount::of(self).copied().filter(|message_count| {
            message_count.has_ended_early() && self.measured.status == Status::RunnerFailed
        })
    }

    /// Returns the one figure that a storm proves: the fewest msgs/op that a whole run could have had.
    pub fn min_msgs_per_op(&self) -> Option<f64> {
        Some(self.storm()?.messages as f64 / max_operations(self.settings()))
    }

    /// Returns whether the run was stopped with more messages than `limits` allow a whole one.
    pub fn is_storm_beyond(&self, limits: &Limits) -> bool {
        self.min_msgs_per_op()
            .zip(limits.msgs_per_op())
            .is_some_and(|(at_least, limit)| at_least >= limit)
    }

    /// Returns the factor from the msgs/op of this short run to those of a run with `stretch` times its operations.
    ///
    /// The recovery and the final reads do not grow with the operations.
    pub fn cost_factor_of_longer_run(&self, stretch: f64) -> Option<f64> {
        let message_count = MessageCount::of(self)?;
        let growing_messages =
            message_count.messages_before_recovery as f64 / message_count.messages.max(1) as f64;
        let final_reads = self.settings().client_count() as f64;
        let growing_operations =
            (1.0 - final_reads / self.metrics()?.operations?.max(1) as f64).max(0.0);
        Some(
            (1.0 + growing_messages * (stretch - 1.0))
                / (1.0 + growing_operations * (stretch - 1.0)),
        )
    }
}
