//! How a run broke, as its folder says it.

use bench_harness::edn::Value;

use crate::runner::RunError;

/// Why a run has no results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbortReason {
    /// The reason on one line.
    pub reason: String,
    /// Whether a node did not answer in the time that it had before the test.
    pub is_slow_start: bool,
}

impl From<&RunError> for AbortReason {
    fn from(error: &RunError) -> AbortReason {
        AbortReason { reason: on_one_line(&error.brief()), is_slow_start: error.is_slow_start() }
    }
}

impl AbortReason {
    /// Its form in [`METRICS_FILE`](crate::runner::METRICS_FILE).
    pub fn to_edn(&self) -> Value {
        let fields =
            [("reason", Value::Str(self.reason.clone())), ("slow-start", Value::Bool(self.is_slow_start))];
        Value::record([("broke", Value::record(fields))])
    }

    /// What such a file says, unless the run has results.
    pub fn read(metrics: &Value) -> Option<AbortReason> {
        let Value::Str(reason) = metrics.at(&[":broke", ":reason"])? else { return None };
        let is_slow_start = metrics.at(&[":broke", ":slow-start"]) == Some(&Value::Bool(true));
        Some(AbortReason { reason: reason.clone(), is_slow_start })
    }
}

/// A text as a field of a table.
pub fn on_one_line(text: &str) -> String {
    /// The longest reason in characters.
    const LONGEST: usize = 300;
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(LONGEST).collect()
}
