//! Tells runs apart whose settings and figures may be equal, such as two rows of a typed table.

use std::sync::atomic::{AtomicU64, Ordering};

/// Identifies a run within this process. A copy of its record has the same ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RunId(u64);

/// Holds the ID of a record. The default is a new one.
#[derive(Clone, Copy)]
pub struct IdSlot(pub(super) RunId);

impl Default for IdSlot {
    fn default() -> IdSlot {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        IdSlot(RunId(NEXT.fetch_add(1, Ordering::Relaxed)))
    }
}

/// An ID is not stored, so a record equals itself after it has been written and read.
impl PartialEq for IdSlot {
    fn eq(&self, _: &IdSlot) -> bool {
        true
    }
}

impl std::fmt::Debug for IdSlot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("..")
    }
}
