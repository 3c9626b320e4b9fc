//! Lets a test answer the runs of its thread's sweeps, so that they start no process.

use std::cell::RefCell;

use super::{EngineResult, RunRequest};

type StandIn = Box<dyn FnMut(&RunRequest) -> EngineResult>;

thread_local! {
    static STAND_IN: RefCell<Option<StandIn>> = const { RefCell::new(None) };
}

/// Gives `stand_in` every run that `command` executes.
pub fn with<T>(
    stand_in: impl FnMut(&RunRequest) -> EngineResult + 'static,
    command: impl FnOnce() -> T,
) -> T {
    let outer = STAND_IN.replace(Some(Box::new(stand_in)));
    let result = command();
    STAND_IN.set(outer);
    result
}

pub(super) fn run(request: &RunRequest) -> Option<EngineResult> {
    STAND_IN.with_borrow_mut(|stand_in| Some(stand_in.as_mut()?(request)))
}
