//! Turns the errors of the system and of the tracer into a [`RunError`].

use std::io;
use std::path::Path;

use bench_evidence::error::{RunError, is_exhausted};
use simtime::SimulationError;

use crate::program::Unrunnable;

/// Describes why `bin` could not be started, with the remedy if one is known.
pub(crate) fn launch_error(bin: &Path, error: io::Error) -> RunError {
    RunError::Launch {
        bin: bin.to_owned(),
        advice: advice(bin, &error),
        error,
    }
}

/// Returns advice on a launch error, preceded by a newline, or an empty string if there is none.
fn advice(bin: &Path, error: &io::Error) -> String {
    if is_exhausted(error) {
        return "\nEach node takes four open files: give fewer nodes, or allow more files (ulimit -Hn)."
            .to_owned();
    }
    Unrunnable::explain(bin, Some(error))
        .map(|problem| {
            format!(
                "\n{} {problem}.\n  To fix it: {}",
                bin.display(),
                problem.remedy
            )
        })
        .unwrap_or_default()
}

/// Converts a `simtime` error that occurred in the node `name`.
pub(crate) fn simulation_error(name: &str, error: SimulationError) -> RunError {
    match error {
        SimulationError::Start(error) => RunError::Io(error),
        // If the system lacks simulated time, no node is to blame.
        SimulationError::NotSimulated(reason) if simtime::check().is_err() => {
            RunError::NotSimulated(reason)
        }
        SimulationError::NotSimulated(reason) => RunError::NotSimulated(format!(
            "node {name} cannot run in simulated time: {reason}"
        )),
    }
}
