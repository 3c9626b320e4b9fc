//! Stored rows that have figures, although the clients of their run were stopped early.

use bench_runner::runner::budget::{Ending, MessageCount};

use super::{RunRecord, Status};

impl RunRecord {
    /// Leaves only the count of messages to a row whose clients were stopped early. Such a row is marked by a
    /// warning: `it was cut short after 5.6 of 10 s, since its 7500 messages already miss the limit`.
    pub(crate) fn void_if_cut_short(&mut self) {
        let warning = self.warning().unwrap_or_default().to_lowercase();
        let Some((_, rest)) = warning.split_once("it was cut short after ") else {
            return;
        };
        let seconds: f64 = rest
            .split(' ')
            .next()
            .and_then(|seconds| seconds.parse().ok())
            .unwrap_or_default();
        let messages = self
            .metrics()
            .and_then(|metrics| Some(metrics.msgs_per_op? * metrics.operations? as f64));
        let message_count = messages.map(|messages| MessageCount {
            ending: Ending::OverBudget,
            messages: messages.round() as u64,
            messages_before_recovery: 0,
            elapsed_ms: (1e3 * seconds) as u64,
        });
        self.measured.details.message_count = message_count;
        self.measured.status = Status::RunnerFailed;
        "an earlier release cut it short; resuming repeats it"
            .clone_into(&mut self.measured.reason);
    }

    /// Returns whether this is such a row. Any other run that was stopped has no metrics.
    pub fn was_cut_short(&self) -> bool {
        self.storm().is_some() && self.metrics().is_some()
    }
}
