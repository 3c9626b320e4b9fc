//! Lets a thread handle inputs through the [system call buffer](crate::platform::syscall_buffer).
//!
//! Buffering begins when an idle program wakes in its event loop, and ends at the next ptrace-stop. Nothing else
//! happens in between, so the program sees and does exactly what it would with untraced reads and writes. A Go
//! program that a script has started has traced reads otherwise, which let its other threads run.
//!
//! A wake-up that the hooks can handle could also begin the buffering. So the result does not depend on how far the
//! caller looks ahead.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use rustix::event::{Timespec, epoll};

use super::Kernel;
use super::scheduler::output_time;
use super::thread::{Resume, State, Thread, Wait};
use crate::platform::clock::NEVER;
use crate::platform::runtimes::go_hooks;
use crate::platform::syscall::format;
use crate::platform::syscall_buffer::{Record, SyscallBuffer};
use crate::{Input, Lookahead, LookaheadProgress, Shortcut, SimulationError};

/// The state of the buffering during one call of [`Kernel::run_ahead`].
#[derive(Default)]
pub struct Buffering {
    /// The epoll instance of the thread that uses the buffer, as long as it does.
    epoll: Option<Rc<OwnedFd>>,
    /// The virtual ID of that thread.
    thread: i32,
    /// That instance and the [`Kernel::epoch`], if the thread has used no real descriptor up to its stop.
    untouched: Option<(Rc<OwnedFd>, u64)>,
    /// The inputs and timers of the turns after the first.
    inputs: usize,
    timers: usize,
}

impl Kernel {
    pub fn run_ahead<'a>(
        &mut self,
        now: u64,
        Lookahead {
            inputs,
            until,
            timer_delays,
        }: Lookahead<'_, impl Iterator<Item = Input<'a>>>,
    ) -> Result<LookaheadProgress, SimulationError> {
        let mut inputs = inputs.peekable();
        let due = inputs.next_if(|input| input.at <= now);
        if self
            .begin_buffering(
                now,
                due,
                Lookahead {
                    inputs,
                    until,
                    timer_delays,
                },
            )
            .is_none()
            && let Some(input) = due
        {
            self.write_input(input.bytes);
        }
        let result = self.run(now);
        self.end_buffering();
        let Buffering { inputs, timers, .. } = std::mem::take(&mut self.buffering);
        let inputs = inputs + usize::from(due.is_some());
        result.map(|()| LookaheadProgress {
            now: self.now,
            inputs,
            timers,
            outputs: self.stdio.take_output(),
        })
    }

    /// Activates the buffer if `due` or a timeout wakes the event loop, and nothing else wakes.
    fn begin_buffering<'a>(
        &mut self,
        now: u64,
        due: Option<Input<'a>>,
        ahead: Lookahead<'_, impl Iterator<Item = Input<'a>>>,
    ) -> Option<()> {
        let poller = self.lone_poller()?;
        let (tid, registers) = (poller.tid, poller.call.as_ref()?.registers);
        let epoll = Rc::clone(&poller.watches().first()?.file);
        let others = self
            .sleepers()
            .filter(|thread| thread.tid != tid)
            .map(|thread| thread.deadline);
        let first_other = others
            .chain(self.first_timer().map(|index| self.timers[index].due()))
            .min();
        let wakes = due
            .as_ref()
            .map_or(poller.deadline <= now, SyscallBuffer::accepts);
        if !wakes || first_other.is_some_and(|deadline| deadline <= now) {
            return None;
        }
        let (hook, registration) = go_hooks::find(self, tid, registers)?;
        if !self.stdio.is_stdin_empty() {
            return None;
        }
        if self.syscall_buffer.is_none() {
            self.syscall_buffer = Some(self.clock.map_syscall_buffer().ok()?);
        }
        if due.is_some() {
            hook.take_input(self.tracee(tid), registers).set(tid).ok()?;
            self.trace_replaced_call(tid, "--- gets input from the buffer");
            self.on_progress();
            self.wake(tid, Resume::Continue);
        }
        // Stalls are armed when a thread is scheduled, which later turns would skip.
        let last = if self.options.has_stalls {
            0
        } else {
            first_other.unwrap_or(NEVER) - 1
        };
        self.syscall_buffer.as_mut()?.activate(
            registration,
            due,
            Lookahead {
                until: ahead.until.min(last),
                ..ahead
            },
        );
        self.buffering.thread = self.ids.to_virtual(tid.as_raw());
        (self.buffering.epoll, self.busy) = (Some(epoll), Default::default());
        Some(())
    }

    /// Returns the only thread that waits for descriptors, if the program is idle and only input or a deadline can
    /// wake it.
    fn lone_poller(&self) -> Option<&Thread> {
        let is_asleep = |thread: &Thread| {
            matches!(&thread.state, State::Blocked(wait) if !matches!(wait, Wait::Activity))
                && !thread.is_signalled
        };
        let is_idle = self.polled_at == Some((self.epoch, self.sequence))
            && self.options.machine.allows(Shortcut::Buffer)
            && self.is_isolated()
            && !self.options.counts_outputs
            && self.refusal.is_none()
            && !self.has_new_signals()
            && self.threads.iter().all(is_asleep);
        let mut pollers = self
            .threads
            .iter()
            .filter(|thread| !thread.watches().is_empty());
        let poller = pollers.next()?;
        (is_idle && pollers.next().is_none()).then_some(poller)
    }

    /// Makes a thread that has been running for long stop at the end of its turn, so that its turns together do not
    /// count as one computation.
    pub(super) fn shorten_buffering(&self) {
        self.syscall_buffer
            .iter()
            .for_each(SyscallBuffer::end_after_turn);
    }

    /// Catches up with what the stopped thread has done through the buffer, and returns to the pipes.
    pub(super) fn end_buffering(&mut self) {
        let (Some(epoll), Some(buffer)) = (self.buffering.epoll.take(), &mut self.syscall_buffer)
        else {
            return;
        };
        let unread = buffer.deactivate(|record| match record {
            Record::Write(stream, bytes) => {
                if let Some(trace) = &mut self.trace {
                    let (fd, text) = (stream as usize + 1, format::bytes(bytes, bytes.len()));
                    trace.write(
                        self.now,
                        self.buffering.thread,
                        format_args!("--- buffered write({fd}, {text})"),
                    );
                }
                self.stdio.capture(stream, bytes);
            }
            Record::Wait {
                from,
                until,
                has_input,
            } => {
                self.stdio.end_turn(output_time(self.now, from));
                self.charged_until += until.saturating_sub(from);
                (self.now, self.decisions) = (until.max(self.now), 0);
                self.buffering.inputs += usize::from(has_input);
            }
        });
        self.buffering.timers = buffer.expired_timers();
        if unread.is_empty() {
            self.buffering.untouched = Some((epoll, self.epoch));
        } else {
            self.stdio.write(&unread);
            // The thread has already had the event for this input.
            let _ = epoll::wait(
                &epoll,
                &mut [std::mem::MaybeUninit::uninit()],
                Some(&Timespec::default()),
            );
        }
    }

    /// Returns whether the thread that used the buffer has gone straight back to waiting, so that a poll would find
    /// nothing ready.
    pub(super) fn has_only_buffered(&self) -> bool {
        let Some((epoll, epoch)) = &self.buffering.untouched else {
            return false;
        };
        let mut watches = self.threads.iter().flat_map(Thread::watches);
        *epoch == self.epoch
            && watches
                .next()
                .is_some_and(|watch| Rc::ptr_eq(&watch.file, epoll))
            && watches.next().is_none()
    }
}
