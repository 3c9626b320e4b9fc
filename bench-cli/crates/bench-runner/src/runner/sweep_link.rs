//! What a run reads from the sweep that has started it, and what it reports back. Both use files in the run's directory.

use std::path::Path;

use bench_evidence::measure::budget::{FILE, INTERRUPTED_FILE};
use bench_evidence::optional_file;
use bench_harness::history::{History, OpType, Process};

use super::RunControl;
use crate::process::orphans;

/// Returns the number of messages between nodes that a sweep allows the run in `directory`.
pub(super) fn max_messages(directory: &Path, control: &RunControl) -> Option<u64> {
    // The trials of a source's constants are disposable runs within the sweep's own process.
    if !orphans::is_marked() && !control.is_disposable {
        return None;
    }
    let path = directory.join(FILE);
    let text = optional_file::read(&path, std::fs::read_to_string)?;
    optional_file::parsed(&path, text.trim().parse::<u64>())
}

/// Tells the sweep, if there is one, how far the interrupted run in `directory` got.
pub(super) fn report_interruption(directory: &Path, messages: u64, history: &History) {
    if !orphans::is_marked() {
        return;
    }
    let events = history.events().iter();
    let operations = events
        .filter(|op| op.kind == OpType::Invoke && op.process != Process::Nemesis)
        .count();
    let line = format!("its nodes had sent {messages} messages for {operations} operations\n");
    let path = directory.join(INTERRUPTED_FILE);
    // A failure to write must not hide the signal.
    if let Err(error) = std::fs::write(&path, line) {
        log::debug!("{} is not written: {error}", path.display());
    }
}
