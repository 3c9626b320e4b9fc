//! Methods kept for compatibility with earlier releases. Do not use them in this workspace or add new ones.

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
