//! Lets a thread wake others through the [table of waiters](crate::platform::waiter_table).
//!
//! A thread that hands work to another makes two calls: it wakes that thread, and then waits itself. The first only
//! changes the run queue, which nobody reads before the next ptrace-stop. So the tracer catches up with it at that stop.

use nix::unistd::Pid;

use super::Kernel;
use super::thread::{FutexKey, Resume};
use crate::Shortcut;
use crate::platform::arch::{Hook, Registers};
use crate::platform::waiter_table::{MAX_WAITERS, WaiterTable};

#[derive(Default)]
pub struct Waking {
    table: Option<WaiterTable>,
    /// The waiters in the table: the place of each in its queue, its ID and the address of its futex.
    published: Vec<(u64, Pid, u64)>,
}

/// Whether a process wakes its threads through the table.
pub enum WakeHook {
    /// None of the functions with these `syscall` instructions can be hooked.
    Missing(Vec<u64>),
    Installed,
}

impl Default for WakeHook {
    fn default() -> WakeHook {
        WakeHook::Missing(Vec::new())
    }
}

impl Kernel {
    /// Hooks the function in which a thread is waking a futex, if it can.
    pub fn hook_wakes(&mut self, tid: Pid, registers: Registers) {
        // A trace must show each call, and a stall may be set on any instruction.
        if !self.options.machine.allows(Shortcut::Wake)
            || self.trace.is_some()
            || self.options.has_stalls
        {
            return;
        }

        let (tracee, pid) = (self.tracee(tid), self.thread(tid).pid);
        let hook = &mut self.process(pid).wake_hook;
        let site = registers.instruction_pointer();
        if let WakeHook::Missing(tried) = hook
            && !tried.contains(&site)
        {
            tried.push(site);
            if Hook::install_for_wakes(tracee, registers).is_some() {
                *hook = WakeHook::Installed;
                self.waking.table = self
                    .waking
                    .table
                    .take()
                    .or_else(|| self.clock.map_waiter_table().ok());
            }
        }
    }

    /// Fills the table for a thread of `pid` that is about to run. It stays empty if a stop would do more than wake.
    pub(super) fn publish_waiters(&mut self, pid: Pid) {
        if !matches!(self.process(pid).wake_hook, WakeHook::Installed)
            || self.busy.would_be_long_after(MAX_WAITERS as u32)
            || self.has_new_signals()
        {
            return;
        }
        let Waking {
            table: Some(table),
            published,
        } = &mut self.waking
        else {
            return;
        };

        published.extend(
            self.threads
                .iter()
                .filter_map(|thread| match thread.futex()?.key {
                    FutexKey::Private(owner, address) if owner == pid => {
                        Some((thread.sequence, thread.tid, address))
                    }
                    _ => None,
                }),
        );
        if published.len() > MAX_WAITERS {
            published.clear();
        }
        published.sort_unstable();
        table.publish(published.iter().map(|(.., address)| *address));
    }

    /// Does what the stops would have done that the thread `tid` has saved since [`Kernel::publish_waiters`].
    pub(super) fn catch_up_with_wakes(&mut self, tid: Pid) {
        if self.waking.published.is_empty() {
            return;
        }
        let mut waking = std::mem::take(&mut self.waking);
        if let Some(table) = &waking.table {
            let (calls, woken) = table.take_wakes();
            for (_, waiter, _) in woken.filter_map(|index| waking.published.get(index)) {
                // Its process may have been killed meanwhile.
                if self
                    .find_thread(*waiter)
                    .is_some_and(|thread| thread.futex().is_some())
                {
                    self.wake(*waiter, Resume::Return(0));
                }
            }
            for _ in 0..calls {
                self.count_stop();
            }
            if calls > 0 && self.find_thread(tid).is_some() {
                self.thread(tid).restart = None;
            }
        }
        waking.published.clear();
        self.waking = waking;
    }
}
