//! The sentences that all formats share.
//!
//! | module | what it says |
//! |---|---|
//! | [`answer`] | the value to use, and its evidence |
//! | `no_answer` | why no value is recommended |
//! | `rejections` | why other values than the answer are not recommended |
//! | `cause` | the habit of the node that its messages prove |
//! | [`forecast`] | what a node without a timeout needs, and what a batcher or a tree would give |
//! | [`findings`] | the answer again, with the verdict on each configuration |
//! | [`next_steps`] | the commands that would tell more |
//! | [`failures`] | every attempt that failed, and why |
//! | `fitted_lines`, `equation` | the fitted lines, and what explains them |
//! | `differences`, [`standings`], [`slopes`], [`bytes`] | how two sweeps differ |

pub mod answer;
pub mod bytes;
mod cause;
pub mod change;
pub(crate) mod differences;
pub(crate) mod equation;
pub mod failures;
pub mod findings;
pub(crate) mod fitted_lines;
pub mod forecast;
pub mod next_steps;
mod no_answer;
pub mod rejections;
pub mod slopes;
pub mod standings;
mod storm;
pub mod unfinished;
pub(crate) mod version;

use bench_sweep::analysis::Warning;

/// Formats a warning as a full sentence, for HTML and Markdown.
pub fn warning(warning: &Warning) -> String {
    format!("Warning: {warning}.")
}
