//! The label of a set of limits in the files that programs read.

use crate::spec::Limits;

/// Returns the title of `limits` as JSON has it: `3d at 5 nodes`, where the screen says `3d with 5 nodes`.
pub fn stored_label(limits: &Limits) -> String {
    limits.title().replacen(" with ", " at ", 1)
}
