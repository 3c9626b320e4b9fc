//! Shared memory that tells the running thread which others wait for a futex, so that it can wake them without a
//! ptrace-stop. The code is `wake` in `arch/x86_64.s`, and must agree with the layout here.

use std::sync::atomic::Ordering::Relaxed;

use crate::platform::sys::SharedWords;

pub const MAX_WAITERS: usize = 32;

/// The indices of the words.
const WAITER_COUNT: usize = 0;
const WAKE_CALLS: usize = 1;
const WOKEN_COUNT: usize = 2;
/// The address of each waiter's futex, in the order of their arrival.
const WAITERS: usize = 3;
/// The indices of the waiters that the thread has woken, in that order.
const WOKEN: usize = WAITERS + MAX_WAITERS;
const WORDS: usize = WOKEN + MAX_WAITERS;

pub struct WaiterTable(pub SharedWords<WORDS>);

impl WaiterTable {
    /// Lists the addresses of up to [`MAX_WAITERS`] futexes, one for each waiter.
    pub fn publish(&self, addresses: impl ExactSizeIterator<Item = u64>) {
        let words = self.0.words();
        words[WAITER_COUNT].store(addresses.len() as u64, Relaxed);
        for (word, address) in words[WAITERS..WOKEN].iter().zip(addresses) {
            word.store(address, Relaxed);
        }
    }

    /// Empties the table. Returns the number of calls that it has answered, and the indices of the waiters that they woke.
    ///
    /// The program can write to the table, so the counts are capped.
    pub fn take_wakes(&self) -> (usize, impl Iterator<Item = usize>) {
        let words = self.0.words();
        let [_, calls, woken] = [WAITER_COUNT, WAKE_CALLS, WOKEN_COUNT]
            .map(|index| (words[index].swap(0, Relaxed) as usize).min(MAX_WAITERS));
        let indices = words[WOKEN..][..woken]
            .iter()
            .map(|word| word.load(Relaxed) as usize);
        (calls, indices)
    }
}
