//! The reason why a run was aborted, as stored in the run's directory.

use bench_harness::edn::Value;

use crate::error::RunError;

/// Why a run has no results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbortReason {
    /// The reason on one line.
    pub reason: String,
    /// Whether a node timed out during set-up.
    pub is_slow_start: bool,
}

impl From<&RunError> for AbortReason {
    fn from(error: &RunError) -> AbortReason {
        AbortReason {
            reason: on_one_line(&error.brief()),
            is_slow_start: error.is_slow_start(),
        }
    }
}

impl AbortReason {
    /// Converts the reason to the content of [`METRICS_FILE`](crate::store::METRICS_FILE).
    pub fn to_edn(&self) -> Value {
        let fields = [
            ("reason", Value::Str(self.reason.clone())),
            ("slow-start", Value::Bool(self.is_slow_start)),
        ];
        Value::record([("broke", Value::record(fields))])
    }

    /// Reads what [`AbortReason::to_edn`] wrote. Returns `None` for the metrics of a completed run.
    pub fn read(metrics: &Value) -> Option<AbortReason> {
        let Value::Str(reason) = metrics.at(&[":broke", ":reason"])? else {
            return None;
        };
        let is_slow_start = metrics.at(&[":broke", ":slow-start"]) == Some(&Value::Bool(true));
        Some(AbortReason {
            reason: reason.clone(),
            is_slow_start,
        })
    }
}

/// Collapses whitespace and truncates to 300 characters, so that `text` fits a table cell. An ellipsis marks the cut.
pub fn on_one_line(text: &str) -> String {
    const MAX_CHARS: usize = 300;
    /// A longer word, such as a message in JSON, is cut instead of being dropped.
    const MAX_WORD_BYTES: usize = 30;

    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if line.chars().count() <= MAX_CHARS {
        return line;
    }

    let start: String = line.chars().take(MAX_CHARS - 1).collect();
    match start.rsplit_once(' ') {
        Some((words, last_word)) if last_word.len() <= MAX_WORD_BYTES => format!("{words} …"),
        _ => format!("{start}…"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_reason_ends_with_a_whole_word_and_an_ellipsis() {
        let shortened = on_one_line(&"timeout\n".repeat(50));
        assert_eq!(shortened, "timeout ".repeat(37) + "…");
        assert_eq!(on_one_line(&shortened), shortened);
    }

    #[test]
    fn a_long_message_keeps_its_start() {
        let reason = format!("n1 sent {}", "é".repeat(400));
        assert_eq!(
            on_one_line(&reason),
            format!("n1 sent {}…", "é".repeat(291))
        );
    }
}
