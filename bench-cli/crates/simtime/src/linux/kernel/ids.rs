//! Virtual process and thread IDs, which are the same in every run.
//!
//! They lie above the kernel's `PID_MAX_LIMIT`, so they never equal a real ID. A real ID that a program learns
//! in another way, for example from `/proc/self/stat`, therefore keeps working. The IDs that the kernel itself
//! writes to memory, for `clone` and for futexes with an owner, stay real.

use std::collections::HashMap;

use nix::unistd::Pid;

/// The lowest virtual ID. It stands for the tracer, which is the parent of the first process.
const TRACER: i32 = 1 << 22;
/// The number of virtual IDs. They are kept small, since programs multiply them to make unique numbers.
const COUNT: u64 = (1 << 22) - 1;
/// The distance between the first virtual process IDs of programs with consecutive seeds. It is prime, so
/// that these IDs differ in their low bits.
const STRIDE: u64 = 1_031;

pub struct Ids {
    next: u64,
    virtual_ids: HashMap<i32, i32>,
    real_ids: HashMap<i32, i32>,
}

impl Ids {
    pub fn new(seed: u64) -> Ids {
        let tracer = std::process::id() as i32;
        Ids {
            next: seed % COUNT * STRIDE,
            virtual_ids: [(tracer, TRACER)].into(),
            real_ids: [(TRACER, tracer)].into(),
        }
    }

    pub fn allocate(&mut self, real: Pid) -> i32 {
        let id = TRACER + 1 + (self.next % COUNT) as i32;
        self.next += 1;
        self.release(real);
        self.virtual_ids.insert(real.as_raw(), id);
        self.real_ids.insert(id, real.as_raw());
        id
    }

    /// Forgets a thread's virtual ID. Not called when a process exits, since `wait4` reports its ID later.
    pub fn release(&mut self, real: Pid) {
        if let Some(id) = self.virtual_ids.remove(&real.as_raw()) {
            self.real_ids.remove(&id);
        }
    }

    /// Returns the virtual ID for a real process or thread ID. IDs outside this program are returned
    /// unchanged.
    pub fn to_virtual(&self, real: i32) -> i32 {
        self.virtual_ids.get(&real).copied().unwrap_or(real)
    }

    /// Returns the real ID for a virtual one, or `None` if it is unknown. A negative ID, which names a
    /// process group, stays negative.
    pub fn to_real(&self, id: i32) -> Option<i32> {
        self.real_ids
            .get(&id.wrapping_abs())
            .map(|real| real * id.signum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_follow_from_the_seed_and_translate_both_ways() {
        let (mut ids, mut again) = (Ids::new(7), Ids::new(7));
        let id = ids.allocate(Pid::from_raw(1));
        assert_eq!(again.allocate(Pid::from_raw(2)), id);
        assert_eq!(
            (ids.to_virtual(1), ids.to_real(id), ids.to_real(-id)),
            (id, Some(1), Some(-1))
        );
        assert_eq!(
            (ids.to_virtual(0), ids.to_real(1), ids.to_real(i32::MIN)),
            (0, None, None)
        );
    }

    #[test]
    fn consecutive_seeds_differ_in_the_low_bits() {
        let first = |seed| Ids::new(seed).allocate(Pid::from_raw(1)) % 1024;
        let distinct: std::collections::HashSet<i32> = (0..1024).map(first).collect();
        assert_eq!(distinct.len(), 1024);
    }
}
