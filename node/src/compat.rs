//! Methods of earlier releases. Nothing in this workspace may use them, and nothing new belongs here.

use crate::Node;

impl Node {
    #[doc(hidden)]
    #[deprecated(note = "use `!unlogged().is_empty()`")]
    pub fn awaits_log(&self) -> bool {
        !self.unlogged().is_empty()
    }
}
