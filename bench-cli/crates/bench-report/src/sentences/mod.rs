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
//! | [`slope_remark`] | the one remark on the equations, and the command that mends them |
//! | `differences`, [`standings`], [`slopes`], [`bytes`] | how two sweeps differ |

pub mod answer;
pub mod bytes;

pub mod change;
pub(crate) mod differences;
pub(crate) mod equation;
pub mod failures;
pub mod findings;
pub(crate) mod fitted_lines;
pub mod heading;

pub mod next_steps;

pub mod slope_remark;
pub mod slopes;
pub mod standings;

pub mod unfinished;
pub(crate) mod version;

use bench_analysis::Warning;

/// Formats a warning as a full sentence, for HTML and Markdown.
pub(crate) fn warning(warning: &Warning) -> String {
    format!("Warning: {warning}.")
}

/// The most items that a list in a remark names.
const MAX_LISTED: usize = 4;

/// Joins the first of `items` into a list, and counts the others.
fn short_list(mut items: Vec<String>) -> String {
    if items.len() > MAX_LISTED {
        let others = items.split_off(MAX_LISTED);
        items.push(format!("{} more", others.len()));
    }
    bench_harness::plural::enumeration(&items)
}
