//! Names kept for compatibility with earlier releases. Do not use them in this workspace or add new ones.

pub use bench_runner::{
    as_text, challenge, config, errln, error, explain, judge, options, out, outln, output,
    output_tail, page, parallel, process, runner, signals, spacing, stack_trace, store, system,
    text, wire,
};
#[doc(hidden)]
pub use bench_runner::{causes, listing, routes};
#[doc(hidden)]
pub use bench_source as source;

/// The module [`suite`](crate::suite) under its earlier name.
#[doc(hidden)]
pub mod plan {
    pub use crate::suite::{TestSuite as TestPlan, *};
}

/// Starting a node's program as Maelstrom starts it, and explaining why it does not start.
pub mod program {
    pub use bench_runner::program::*;

    #[doc(hidden)]
    pub use bench_source::rebuild;
}

/// The names that [`search`](crate::search) keeps.
pub(crate) mod of_search {
    pub use bench_runner::shrink;
}
