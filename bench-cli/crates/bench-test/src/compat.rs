//! Names kept for compatibility with earlier releases. Do not add new ones.

/// The module [`suite`](crate::suite) under its earlier name.
pub mod plan {
    pub use crate::suite::{TestSuite as TestPlan, *};
}

/// Starting a node's program as Maelstrom starts it, and explaining why it does not start.
pub mod program {
    pub use bench_runner::program::*;

    #[doc(hidden)]
    pub use crate::source::rebuild;
}
