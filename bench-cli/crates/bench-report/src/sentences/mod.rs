//! The sentences that all formats share.
//!
//! | module | what it says |
//! |---|---|
//! | [`heading`] | the node and the engine of a sweep |
//! | [`answer`] | the name and the figures of a configuration |
//! | [`findings`] | the verdict on each configuration |
//! | [`next_steps`] | the commands that would tell more |
//! | [`failures`] | every attempt that failed, and why |
//! | `fitted_lines`, `equation` | the fitted lines, and what explains them |
//! | `differences`, [`standings`], [`slopes`], [`bytes`] | how two sweeps differ |

pub mod answer;
pub mod bytes;

pub mod change;
pub(crate) mod differences;
pub(crate) mod equation;
pub mod failures;
pub mod findings;
pub(crate) mod fit_remarks;
pub(crate) mod fitted_lines;
pub mod heading;

pub mod next_steps;

pub mod slopes;
pub mod standings;

pub mod unfinished;
pub(crate) mod version;

use bench_sweep::analysis::Warning;

/// Formats a warning as a full sentence, for HTML and Markdown.
pub fn warning(warning: &Warning) -> String {
    format!("Warning: {warning}.")
}
