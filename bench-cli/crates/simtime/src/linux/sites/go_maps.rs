//! Stalls inside a write to a Go map.
//!
//! The runtime detects concurrent use of a map only while a write is under way, which it marks in the map's header. In
//! every version of Go, that mark is the first store of the write. So a thread is stepped from the user's call until the
//! header changes, which depends neither on the header's layout nor on the processor.

use std::ops::Range;

use nix::unistd::Pid;

use crate::platform::arch::Registers;
use crate::platform::memory::{Memory, Ptr};
use crate::platform::tracee::{self, TraceError};

/// The words of the header that hold the mark: `hmap.flags` before Go 1.24, and `Map.writing` since.
type Header = [u64; 5];
/// Enough to hash a key of some kilobytes.
const MAX_STEPS: usize = 2_000;

#[derive(Default)]
pub struct MapCode {
    /// The entry points of the functions that assign and delete.
    writers: Vec<u64>,
    /// Those of the functions that look up and iterate.
    readers: Vec<u64>,
    /// The functions that a write may execute before it sets its mark. None of them makes a system call.
    prologue: Vec<Range<u64>>,
}

impl MapCode {
    pub(super) fn add_function(&mut self, name: &str, range: &Range<u64>) {
        if ["runtime.mapassign", "runtime.mapdelete"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
        {
            self.writers.push(range.start);
        }
        if ["runtime.mapaccess", "runtime.mapiter", "runtime.mapIter"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
        {
            self.readers.push(range.start);
        }
        let is_hash = ["runtime.", "type", "aeshash"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
            && name.contains("hash");
        if is_hash || name.starts_with("runtime.map") || name.starts_with("internal/runtime/maps.")
        {
            self.prologue.push(range.clone());
        }
    }

    pub(super) fn is_writer(&self, address: u64) -> bool {
        self.writers.contains(&address)
    }

    pub(super) fn is_reader(&self, address: u64) -> bool {
        self.readers.contains(&address)
    }

    /// Steps a thread from a call of a writer until the write is marked. Returns false if the call goes elsewhere first,
    /// for example to grow the stack. `bias` is the distance by which the code was relocated.
    pub fn enter_write(&self, tid: Pid, bias: u64) -> Result<bool, TraceError> {
        let map = Ptr::<Header>::new(Registers::get(tid)?.second_go_argument());
        let before = Memory(tid).read(map).ok();
        let mut steps = 0;
        tracee::step_until(tid, || {
            steps += 1;
            let address = Registers::get(tid)?
                .instruction_pointer()
                .wrapping_sub(bias);
            let is_in_prologue = self
                .prologue
                .iter()
                .any(|function| function.contains(&address));
            if before.is_none() || !is_in_prologue || steps > MAX_STEPS {
                return Ok(Some(false));
            }
            Ok((Memory(tid).read(map).ok() != before).then_some(true))
        })
    }
}
