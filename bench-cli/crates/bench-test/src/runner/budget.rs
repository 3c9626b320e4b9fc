//! Lets a sweep cut a run short once it has sent too many messages to pass, and learn how far an interrupted run got.

use std::path::Path;
use std::time::Duration;

use bench_harness::history::{History, OpType, Process};

use super::RunControl;
use crate::judge::{Cause, Class, Finding};
use crate::process::orphans;

/// If a run's directory has this file, clients stop once the nodes have sent the number of messages in it.
pub const FILE: &str = "max-messages";

/// A run that a signal has ended writes one line on its messages and operations to this file, beside [`FILE`].
pub const INTERRUPTED_FILE: &str = "interrupted.txt";

/// The moment at which a run used up its budget.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cut {
    /// The time since the first operation.
    pub(super) after: Duration,
    pub(super) messages: u64,
}

impl Cut {
    pub(super) fn finding(self, time_limit: Duration) -> Finding {
        let sentence = format!(
            "it was cut short after {:.1} of {} s, since its {} messages already miss the limit for a whole run",
            self.after.as_secs_f64(),
            time_limit.as_secs_f64(),
            self.messages
        );
        // Unlike other shortfalls, this one is the node's doing, so the sweep shows it as a warning.
        Finding { class: Class::Warning, ..Finding::new(Cause::FewOperations, sentence) }
    }
}

/// Returns the number of messages between nodes that a sweep allows the run in `directory`.
pub(super) fn max_messages(directory: &Path, control: &RunControl) -> Option<u64> {
    // The trials of a source's constants are disposable runs within the sweep's own process.
    if !orphans::is_marked() && !control.is_disposable {
        return None;
    }
    std::fs::read_to_string(directory.join(FILE)).ok()?.trim().parse().ok()
}

/// Tells the sweep, if there is one, how far the interrupted run in `directory` got.
pub(super) fn report_interruption(directory: &Path, messages: u64, history: &History) {
    if !orphans::is_marked() {
        return;
    }
    let events = history.events().iter();
    let operations = events.filter(|op| op.kind == OpType::Invoke && op.process != Process::Nemesis).count();
    let line = format!("its nodes had sent {messages} messages for {operations} operations\n");
    // A failure to write must not hide the signal.
    let _ = std::fs::write(directory.join(INTERRUPTED_FILE), line);
}
