//! Lets a sweep set how many messages and cores a run may use, and learn how far the run got.

use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::error::RunError;
use crate::optional_file;

/// If a run's directory has this file, the run ends once the nodes have sent the number of messages in it.
pub const FILE: &str = "max-messages";

/// If a run's directory has this file, the sweep has no other run to execute, and leaves all cores to this one.
pub const ALL_CORES_FILE: &str = "all-cores";

/// A run that a signal has ended writes one line on its messages and operations to this file, beside [`FILE`].
pub const INTERRUPTED_FILE: &str = "interrupted.txt";

/// Has the [`MessageCount`] of a run with a budget, or of a storm in a sweep. It lies beside [`FILE`].
const MESSAGE_COUNT_FILE: &str = "tally.json";

/// So many messages take a few seconds to simulate. Ending a run sooner would save nothing.
pub const MIN_MESSAGES: u64 = 50_000;

/// The messages between nodes in a run that is short, or has ended early.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageCount {
    pub ending: RunEnd,
    pub messages: u64,
    pub messages_before_recovery: u64,
    /// The time since the first operation.
    pub elapsed_ms: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunEnd {
    #[default]
    Complete,
    /// The nodes have used up their budget. Without one, the run would have gone on.
    OverBudget,
    /// The messages were multiplying, which ends any run.
    Storm,
}

impl MessageCount {
    /// Brings the counts up to date, and fails once they reach `budget`.
    pub fn update(
        &mut self,
        messages: u64,
        elapsed: Duration,
        is_recovering: bool,
        budget: Option<u64>,
    ) -> Result<(), RunError> {
        self.messages = messages;
        self.elapsed_ms = elapsed.as_millis() as u64;
        if !is_recovering {
            self.messages_before_recovery = messages;
        }
        if budget.is_none_or(|budget| messages < budget) {
            return Ok(());
        }
        self.ending = RunEnd::OverBudget;
        let what = format!(
            "stopped after {messages} messages in {:.1} s",
            elapsed.as_secs_f64()
        );
        Err(RunError::Limit { what })
    }

    pub fn has_ended_early(self) -> bool {
        self.ending != RunEnd::Complete
    }

    /// Reads the message count of the run that was started in `directory`, if it has left one.
    pub fn read(directory: &Path) -> Option<MessageCount> {
        let path = directory.join(MESSAGE_COUNT_FILE);
        let bytes = optional_file::read(&path, std::fs::read)?;
        optional_file::parsed(&path, serde_json::from_slice(&bytes))
    }

    pub fn write(self, directory: &Path) -> std::io::Result<()> {
        std::fs::write(
            directory.join(MESSAGE_COUNT_FILE),
            serde_json::to_vec(&self)?,
        )
    }
}
