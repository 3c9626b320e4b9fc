//! Methods of earlier releases. Nothing in this workspace may use them, and nothing new belongs here.

use bench_harness::run::SetupError;

use crate::runner::RunError;

impl RunError {
    #[doc(hidden)]
    #[deprecated(note = "use `is_slow_start`, which also counts a node that wrote something")]
    pub fn is_silence(&self) -> bool {
        let RunError::SetUp { error: SetupError::Silent { .. }, tail } = self else { return false };
        tail.stdout.is_empty() && tail.unfinished.is_empty()
    }
}
