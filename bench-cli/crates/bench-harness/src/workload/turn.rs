//! The client threads, as a workload sees them when it chooses the next operation.

use std::fmt;

use node::Time;

/// The client threads of a run, by index.
pub(crate) trait Threads: fmt::Debug {
    fn count(&self) -> usize;
    fn process(&self, thread: usize) -> u32;
    /// Returns whether the thread has no pending operation.
    fn is_free(&self, thread: usize) -> bool;
}

/// The state of the client threads when an operation is due. At least one thread is free.
#[derive(Debug)]
pub(crate) struct Turn<'a> {
    /// The current time.
    pub(crate) now: Time,
    pub(crate) threads: &'a dyn Threads,
    /// The thread whose turn it is.
    pub(crate) next: usize,
}

impl Turn<'_> {
    /// Returns the next free thread in round-robin order.
    pub(crate) fn first(&self) -> usize {
        self.first_among(|_| true)
            .expect("an operation is due only when a thread is free")
    }

    /// Returns the thread's current process number, which changes after each crash.
    pub(crate) fn process(&self, thread: usize) -> u32 {
        self.threads.process(thread)
    }

    /// Returns the next free thread in round-robin order that satisfies `predicate`.
    pub(crate) fn first_among(&self, predicate: impl Fn(usize) -> bool) -> Option<usize> {
        let from_here = self.next..self.threads.count();
        let mut in_turn = from_here.chain(0..self.next.min(self.threads.count()));
        in_turn.find(|&thread| self.threads.is_free(thread) && predicate(thread))
    }
}
