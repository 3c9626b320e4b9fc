//! The client threads, as a workload sees them when it chooses the next operation.

use std::fmt;

use node::Time;

/// The client threads of a run, by index.
pub(crate) trait Threads: fmt::Debug {
    fn count(&self) -> usize;
    fn process(&self, thread: usize) -> u32;
    /// Whether the thread has no pending operation.
    fn is_free(&self, thread: usize) -> bool;
}

/// The threads when an operation is due. At least one is free.
#[derive(Debug)]
pub struct Turn<'a> {
    /// The time.
    pub now: Time,
    pub(crate) threads: &'a dyn Threads,
    /// The thread whose turn it is.
    pub(crate) next: usize,
}

impl Turn<'_> {
    /// The next free thread.
    pub fn first(&self) -> usize {
        self.first_among(|_| true).expect("an operation is due only when a thread is free")
    }

    /// The process that a thread is.
    pub fn process(&self, thread: usize) -> u32 {
        self.threads.process(thread)
    }

    /// The next free thread among some.
    pub fn first_among(&self, is_meant: impl Fn(usize) -> bool) -> Option<usize> {
        let from_here = self.next..self.threads.count();
        let mut in_turn = from_here.chain(0..self.next.min(self.threads.count()));
        in_turn.find(|&thread| self.threads.is_free(thread) && is_meant(thread))
    }
}
