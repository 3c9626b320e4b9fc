//! Methods of earlier releases, which nothing in this workspace uses.

use crate::Source;

impl Source {
    #[deprecated(note = "the search for the batch timeout prints no figures")]
    pub fn has_shown_figures(&self) -> bool {
        false
    }
}
