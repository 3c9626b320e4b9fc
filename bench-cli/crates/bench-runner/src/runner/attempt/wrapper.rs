//! Starts a wrapper in real time before its first simulated run.
//!
//! A wrapper may build its node, as `cargo run` does. Under a simulated clock, the results of that build would seem older
//! than their sources, so that each node would build again, and replace the program while another starts it.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bench_evidence::config::{DATA_VARIABLE, TestConfig};
use bench_evidence::error::RunError;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;

use super::NodeRecord;
use crate::process::orphans;
use crate::program::{is_native, on_path};
use crate::runner::RunControl;
use crate::runner::short_run::{EarlyEnd, ShortRun, ShortRunInterrupted};

/// How the first start of a wrapper has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstStart {
    Answered,
    /// The wrapper has neither worked nor read its input, as if it waited for a lock.
    Blocked,
    /// The runs themselves explain the failure.
    Failed,
}

/// The first starts of one program with its arguments, by their variables, which may choose what is built.
#[derive(Default)]
pub(super) struct FirstStarts(Mutex<BTreeMap<Vec<(String, String)>, FirstStart>>);

impl FirstStarts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<(String, String)>, FirstStart>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Starts the first node of a simulated `run` in real time, if it may be a wrapper that this command has not started yet.
pub(in crate::runner) fn start_once(
    run: &TestConfig,
    control: &RunControl,
) -> Result<(), ShortRunInterrupted> {
    // A sweep has done this before it starts its runs.
    if run.clock == ClockKind::Real || orphans::is_marked() || !may_be_wrapper(&run.node) {
        return Ok(());
    }
    let mut variables = run.node.env.clone();
    variables.retain(|(name, _)| name != DATA_VARIABLE);

    let record = NodeRecord::of(&run.node);
    // Concurrent runs wait here until the node is built.
    let mut starts = record.first_starts.lock();
    if starts.contains_key(&variables) {
        return Ok(());
    }
    let start = ShortRun::from_run(run, control)
        .without_faults()
        .in_real_time();
    let ending = match start.until(EarlyEnd::FirstInitAfterBuild).start()?.error {
        None => FirstStart::Answered,
        Some(RunError::Io(error)) if error.kind() == ErrorKind::WouldBlock => FirstStart::Blocked,
        Some(_) => FirstStart::Failed,
    };
    starts.insert(variables, ending);
    Ok(())
}

/// Returns whether a first start of `node`, with any variables, has had this `ending`.
pub(in crate::runner) fn has_ended_in(node: &NodeCommand, ending: FirstStart) -> bool {
    let record = NodeRecord::of(node);
    record
        .first_starts
        .lock()
        .values()
        .any(|known| *known == ending)
}

/// Returns whether the program is a script or an installed tool, such as `sh` or `cargo`. `--source` builds by itself.
fn may_be_wrapper(node: &NodeCommand) -> bool {
    node.source.is_none() && (!is_native(&node.bin) || is_on_path(&node.bin))
}

fn is_on_path(program: &Path) -> bool {
    let installed = program.file_name().and_then(|name| on_path(name.to_str()?));
    installed.as_deref() == Some(program)
}
