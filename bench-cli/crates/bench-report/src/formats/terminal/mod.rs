//! Text for a terminal.

pub mod block;
mod columns;
pub mod comparison;
pub mod failures;
pub mod fits;
pub mod full;
pub mod lines;
pub mod parity;
pub mod short;

/// The maximum line width in columns, even on a wider terminal.
pub const WIDEST: usize = 100;
