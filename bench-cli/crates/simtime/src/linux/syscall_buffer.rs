//! Shared memory from which a process answers its most frequent system calls itself, without the kernel and the
//! tracer. The idea is that of rr's syscall buffer.
//!
//! The tracer puts the next inputs there, each with its time. Hooked functions then take the place of the pipes:
//! `epoll_pwait` moves the clock to the next input or timeout, `read` copies it, and `write` appends to a log. A *turn* lasts
//! from one wait to the next. The code is in `arch/x86_64.s`, and must agree with the layout here.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::clock::MONOTONIC_OFFSET;
use super::sys::SharedWords;
use crate::{Input, Lookahead, Stream};

/// The size of the buffer: control words, inputs, and then the log.
pub const SIZE: usize = 192 << 10;
/// The longest input that can be buffered, and the most that one turn adds to the log. Both are less than a pipe
/// holds, so that no buffered call would have blocked.
const TURN_BUDGET: usize = 32 << 10;
/// No further input is added once the inputs reach this offset.
const MAX_INPUTS: usize = 32 << 10;

/// Times are capped, so that the hooks can add them.
const MAX_TIME: u64 = 1 << 61;

/// The control words. Positions are byte offsets in the buffer.
const ACTIVE: usize = 0;
const EPOLL_FD: usize = 1;
const EVENT_DATA: usize = 2;
/// The position of the next input: its time, its length and its bytes. The time `u64::MAX` ends the list.
const NEXT: usize = 3;
const UNREAD_AT: usize = 4;
const UNREAD: usize = 5;
const LOG_END: usize = 6;
const BUDGET: usize = 7;
/// A turn may begin while the log ends no later than this.
const LOG_LIMIT: usize = 8;
/// A turn may begin before this time.
const TIME_LIMIT: usize = 9;
/// The delays of the next timers, as a stack: their number, and the delays from the last to the first.
const DELAYS_LEFT: usize = 10;
const MAX_DELAYS: usize = 8;
const CONTROL_WORDS: usize = DELAYS_LEFT + 1 + MAX_DELAYS;

/// A record of the log begins with the descriptor of a write, or with one of these for a wait.
const WOKEN_BY_INPUT: u64 = 3;
const WOKEN_BY_TIMEOUT: u64 = 4;
const WAIT_RECORD_SIZE: usize = 24;

/// How an event loop waits for standard input.
#[derive(Clone, Copy, Debug)]
pub struct Registration {
    pub epoll_fd: u64,
    /// The `data` of the `struct epoll_event`.
    pub data: u64,
}

/// An entry of the log.
pub enum Record<'a> {
    Write(Stream, &'a [u8]),
    Wait {
        from: u64,
        until: u64,
        has_input: bool,
    },
}

pub struct SyscallBuffer {
    shared: SharedWords<{ SIZE / 8 }>,
    /// The number of timer delays at the beginning.
    delays: usize,
    /// The index of the log's first word.
    log: usize,
    /// Reused for each copy out of the buffer.
    scratch: Vec<u64>,
}

impl SyscallBuffer {
    pub fn new(shared: SharedWords<{ SIZE / 8 }>) -> SyscallBuffer {
        SyscallBuffer {
            shared,
            delays: 0,
            log: 0,
            scratch: Vec::new(),
        }
    }

    fn get(&self, index: usize) -> usize {
        self.shared.words()[index].load(Relaxed) as usize
    }

    fn set(&self, index: usize, value: u64) {
        self.shared.words()[index].store(value, Relaxed);
    }

    /// Returns whether an input is short enough to be buffered.
    pub fn accepts(input: &Input<'_>) -> bool {
        (1..=TURN_BUDGET).contains(&input.bytes.len())
    }

    /// Begins the buffering. `due` is for the first turn, and must be one that the buffer accepts. Further turns
    /// follow as far as `ahead` allows and its inputs fit.
    pub fn activate<'a>(
        &mut self,
        registration: Registration,
        due: Option<Input<'a>>,
        ahead: Lookahead<'_, impl Iterator<Item = Input<'a>>>,
    ) {
        let mut limit = ahead.until.min(MAX_TIME) + 1;
        let mut end = due.map_or(CONTROL_WORDS, |input| self.put(CONTROL_WORDS, input));
        for input in ahead.inputs {
            if input.at >= limit || 8 * end > MAX_INPUTS || !SyscallBuffer::accepts(&input) {
                limit = limit.min(input.at);
                break;
            }
            end = self.put(end, input);
        }
        self.delays = ahead.timer_delays.len().min(MAX_DELAYS);
        for (index, delay) in
            (DELAYS_LEFT + 1..).zip(ahead.timer_delays[..self.delays].iter().rev())
        {
            self.set(index, MAX_TIME.min(*delay));
        }
        self.set(DELAYS_LEFT, self.delays as u64);
        self.set(TIME_LIMIT, limit + MONOTONIC_OFFSET);
        self.set(end, u64::MAX);
        self.log = end + 1;
        self.set(EPOLL_FD, registration.epoll_fd);
        self.set(EVENT_DATA, registration.data);
        self.set(NEXT, 8 * CONTROL_WORDS as u64);
        self.set(UNREAD, 0);
        self.set(LOG_END, 8 * self.log as u64);
        self.set(BUDGET, TURN_BUDGET as u64);
        self.set(LOG_LIMIT, (SIZE - WAIT_RECORD_SIZE - TURN_BUDGET) as u64);
        self.set(ACTIVE, 1);
    }

    /// Stores an input at word `index`, and returns the index after it.
    fn put(&self, index: usize, Input { at, bytes }: Input<'_>) -> usize {
        self.set(index, at.saturating_add(MONOTONIC_OFFSET));
        self.set(index + 1, bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        let mut last = [0; 8];
        last[..rest.len()].copy_from_slice(rest);
        for (index, word) in (index + 2..).zip(words.iter().chain([&last])) {
            self.set(index, u64::from_ne_bytes(*word));
        }
        index + 2 + bytes.len().div_ceil(8)
    }

    /// Lets the running thread finish its turn, but begin no other.
    pub fn end_after_turn(&self) {
        self.set(LOG_LIMIT, 0);
    }

    /// Returns how many of the timer delays have been used.
    pub fn expired_timers(&self) -> usize {
        self.delays.saturating_sub(self.get(DELAYS_LEFT))
    }

    /// Ends the buffering, and passes on the log. Returns what the thread has not read of its last input.
    ///
    /// The program can write to the buffer, so its positions are checked.
    pub fn deactivate(&mut self, mut on_record: impl FnMut(Record<'_>)) -> Vec<u8> {
        self.set(ACTIVE, 0);
        let (unread_at, unread, log_end) =
            (self.get(UNREAD_AT), self.get(UNREAD), self.get(LOG_END));
        let words = self.shared.words();
        let load = |word: &AtomicU64| word.load(Relaxed);
        self.scratch.clear();
        self.scratch.extend(
            words
                .get(self.log..log_end / 8)
                .unwrap_or_default()
                .iter()
                .map(load),
        );
        let mut log = &self.scratch[..];
        loop {
            log = match *log {
                [
                    kind @ (WOKEN_BY_INPUT | WOKEN_BY_TIMEOUT),
                    from,
                    until,
                    ref rest @ ..,
                ] => {
                    let [from, until] =
                        [from, until].map(|time| time.saturating_sub(MONOTONIC_OFFSET));
                    on_record(Record::Wait {
                        from,
                        until,
                        has_input: kind == WOKEN_BY_INPUT,
                    });
                    rest
                }
                [fd @ (1 | 2), length, ref rest @ ..] if length <= size_of_val(rest) as u64 => {
                    let stream = if fd == 1 {
                        Stream::Stdout
                    } else {
                        Stream::Stderr
                    };
                    on_record(Record::Write(
                        stream,
                        &bytemuck::cast_slice(rest)[..length as usize],
                    ));
                    &rest[length.div_ceil(8) as usize..]
                }
                _ => break,
            };
        }
        let bytes = words
            .iter()
            .skip(unread_at / 8)
            .flat_map(|word| load(word).to_ne_bytes());
        if unread == 0 {
            Vec::new()
        } else {
            bytes.skip(unread_at % 8).take(unread).collect()
        }
    }
}
