//! How processes and threads are created, call `execve`, and end.

use std::cell::RefCell;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::rc::Rc;

use chacha20::rand_core::Rng as _;
use nix::libc;
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Kernel;
use super::stops::Next;
use super::thread::{FutexKey, Resume, State, Thread, Wait};
use super::timers::Notification;
use super::waking::WakeHook;
use crate::platform::breakpoints::Breakpoints;
use crate::platform::clock::NEVER;
use crate::platform::descriptor::DescriptorTable;
use crate::platform::memory::{Memory, Ptr};
use crate::platform::procfs::{self, Activity};
use crate::platform::runtimes::GoRuntime;
use crate::platform::syscall::table::Profile;
use crate::platform::syscall::types::Sigaction;
use crate::platform::tracee::{self, TraceError, WaitEvent};
use crate::platform::{image, sys};

/// A process of the program.
pub struct TracedProcess {
    pub pid: Pid,
    pub parent: Option<Pid>,
    /// The address of the tracer's machine code in this process; see [`Tracee::code`](tracee::Tracee::code).
    pub code: u64,
    pub descriptors: DescriptorTable,
    /// Whether signals may be pending for which no thread has been chosen.
    pub has_new_signals: bool,
    /// The thread chosen to receive a pending signal. It must run before the process's other threads.
    pub signal_target: Option<Pid>,
    /// The program's SIGSEGV action. Saved because a trapped `rdtsc` raises SIGSEGV, which can reset it.
    pub segv_action: Option<Sigaction>,
    /// The disposition of SIGTRAP, which a breakpoint can reset.
    pub trap_action: Option<Sigaction>,
    pub cpu_time: u64,
    pub children_cpu_time: u64,
    pub next_timer_id: i32,
    pub go: Option<GoRuntime>,
    pub wake_hook: WakeHook,
    /// Shared with the parent after `vfork`, as the memory is.
    pub breakpoints: Option<Rc<RefCell<Breakpoints>>>,
}

impl TracedProcess {
    /// Returns the saved disposition of SIGSEGV or SIGTRAP.
    pub fn fault_action(&mut self, signal: i32) -> &mut Option<Sigaction> {
        if signal == libc::SIGTRAP {
            &mut self.trap_action
        } else {
            &mut self.segv_action
        }
    }

    pub fn new(pid: Pid) -> TracedProcess {
        TracedProcess {
            pid,
            parent: None,
            code: 0,
            descriptors: DescriptorTable::default(),
            has_new_signals: false,
            signal_target: None,
            segv_action: None,
            trap_action: None,
            cpu_time: 0,
            children_cpu_time: 0,
            next_timer_id: 0,
            go: None,
            wake_hook: WakeHook::default(),
            breakpoints: None,
        }
    }
}

impl Kernel {
    pub(super) fn add_process(&mut self, process: TracedProcess) -> i32 {
        let id = self.ids.allocate(process.pid);
        self.options.machine.set_owner(id, Some(self.options.index));
        self.processes.push(process);
        id
    }

    pub(super) fn add_thread(&mut self, thread: Thread) {
        let tid = thread.tid;
        self.threads.push(thread);
        self.wake(tid, Resume::Continue);
    }

    pub(super) fn on_clone(&mut self, tid: Pid, is_vfork: bool) -> Result<Next, TraceError> {
        let child = Pid::from_raw(ptrace::getevent(tid)? as i32);
        // The child starts with SIGSTOP, which its first resumption discards.
        tracee::expect_stop(child)?;
        let Thread { pid, affinity, .. } = *self.thread(tid);
        if std::fs::exists(format!("/proc/{pid}/task/{child}")).unwrap_or_default() {
            self.ids.allocate(child);
            self.add_thread(Thread {
                affinity,
                ..Thread::new(child, pid)
            });
            self.process(pid)
                .go
                .iter_mut()
                .for_each(|go| go.on_new_thread(child));
            return Ok(Next::Resume(0));
        }
        let TracedProcess {
            code,
            segv_action,
            trap_action,
            ..
        } = *self.process(pid);
        let descriptors = self.process(pid).descriptors.clone();
        let breakpoints = self.process(pid).breakpoints.as_ref().map(|parent| {
            if is_vfork {
                Rc::clone(parent)
            } else {
                Rc::new(RefCell::clone(parent))
            }
        });
        let id = self.add_process(TracedProcess {
            breakpoints,
            parent: Some(pid),
            code,
            segv_action,
            trap_action,
            descriptors,
            ..TracedProcess::new(child)
        });
        self.add_thread(Thread {
            affinity,
            ..Thread::new(child, child)
        });
        if is_vfork {
            self.enqueue(tid, State::Vforked(child), NEVER);
            return Ok(Next::Schedule);
        }
        self.prepare_resume(tid, Resume::FinishClone(id))
    }

    /// Records that a thread has called `execve`, which gives it the ID of the process's main thread.
    pub(super) fn become_leader(&mut self, tid: Pid) {
        let pid = self.thread(tid).pid;
        self.threads.retain(|thread| thread.tid != pid);
        self.ids.release(tid);
        self.thread(tid).tid = pid;
    }

    pub(super) fn on_exec(&mut self, pid: Pid) -> Result<Next, TraceError> {
        self.threads
            .retain(|thread| thread.pid != pid || thread.tid == pid);
        self.timers.retain(|timer| {
            timer.pid != pid || !matches!(timer.notification, Notification::Posix(_))
        });
        self.refusal
            .take_if(|refusal| self.threads.iter().all(|thread| thread.tid != refusal.tid));
        tracee::step_syscall(pid)?;
        self.load_image(pid, None)?;
        self.release_vfork_parent(pid);
        Ok(Next::Schedule)
    }

    /// Sets up the simulation in a process that is stopped right after `execve`, and schedules its start.
    pub(super) fn load_image(
        &mut self,
        pid: Pid,
        profile: Option<Profile>,
    ) -> Result<(), TraceError> {
        let mut random = [0; 16];
        self.random.fill_bytes(&mut random);
        let code = image::prepare(pid, &self.clock, random, profile)?.code;
        let go = GoRuntime::attach(pid, &self.options.machine);
        let process = self.process(pid);
        process.descriptors.on_exec(pid);
        (process.code, process.segv_action, process.go) = (code, None, go);
        (process.trap_action, process.wake_hook) = (None, WakeHook::default());
        self.trace_image(pid);
        self.load_breakpoints(pid)?;

        let executable = std::fs::read_link(format!("/proc/{pid}/exe")).ok();
        if let Some(path) = executable.clone() {
            // The kernel has opened this file, so no traced call names it.
            self.options.machine.use_path(
                path,
                None,
                self.options.index,
                crate::paths::Intent::LOOK,
            );
        }
        let startup = self.options.startup_time.as_ref().and_then(|startup_time| {
            Some(startup_time(&executable?, self.stdio.has_written_stdout).as_nanos() as u64)
        });
        match startup {
            Some(startup @ 1..) => self.enqueue(pid, State::Starting, self.clock.now() + startup),
            _ => self.wake(pid, Resume::Continue),
        }
        Ok(())
    }

    fn release_vfork_parent(&mut self, child: Pid) {
        let parent = self
            .threads
            .iter()
            .find(|thread| matches!(thread.state, State::Vforked(pid) if pid == child));
        if let Some(tid) = parent.map(|thread| thread.tid) {
            self.wake(
                tid,
                Resume::FinishClone(self.ids.to_virtual(child.as_raw())),
            );
        }
    }

    fn siblings(&self, pid: Pid) -> Vec<Pid> {
        self.threads
            .iter()
            .filter(|thread| thread.pid == pid && thread.tid != pid)
            .map(|thread| thread.tid)
            .collect()
    }

    fn remove_thread(&mut self, tid: Pid) {
        self.threads.retain(|thread| thread.tid != tid);
        self.ids.release(tid);
    }

    /// Reaps the threads of `pid` that `execve` or a fatal signal has killed. Neither the `execve` nor the
    /// process's exit completes until the tracer has reaped them.
    pub(super) fn collect_killed_siblings(&mut self, pid: Pid, running: Pid) {
        for tid in self.siblings(pid) {
            if tid != running && matches!(tracee::try_wait(tid), Some(WaitEvent::Exited(_))) {
                self.refusal
                    .iter_mut()
                    .filter(|refusal| refusal.tid == tid)
                    .for_each(|refusal| refusal.tid = running);
                self.remove_thread(tid);
            }
        }
    }

    /// Handles the exit of a process's main thread. Returns whether other threads keep the process alive.
    pub(super) fn on_leader_exit(&mut self, pid: Pid) -> bool {
        let lives_on = self
            .siblings(pid)
            .into_iter()
            .any(|tid| procfs::activity(tid) == Activity::Stopped);
        if lives_on {
            self.enqueue(pid, State::Zombie, NEVER);
            self.wake_changed_futexes();
        }
        lives_on
    }

    pub(super) fn on_thread_exit(&mut self, tid: Pid, status: i32) {
        let pid = self.thread(tid).pid;
        if tid == pid {
            return self.on_process_exit(pid, status);
        }
        self.remove_thread(tid);
        let is_last =
            self.siblings(pid).is_empty() && matches!(self.thread(pid).state, State::Zombie);
        if libc::WIFSIGNALED(status) || is_last {
            return self.reap(pid);
        }
        self.wake_changed_futexes();
    }

    /// Handles a thread that was killed while the tracer worked with it.
    pub(super) fn on_killed(&mut self, pid: Pid, tid: Pid, status: Option<i32>) {
        match status {
            Some(status) if tid == pid => self.on_process_exit(pid, status),
            _ => self.kill_process(pid),
        }
    }

    /// Wakes the threads whose futex word has changed. When a thread exits, the real kernel clears its
    /// `set_tid_address` word and marks its robust futexes, but cannot wake waiters that the tracer holds.
    fn wake_changed_futexes(&mut self) {
        let has_changed = |thread: &&Thread| {
            thread.futex().is_some_and(|futex| {
                !matches!(futex.key, FutexKey::Private(..))
                    && Memory(thread.tid).read(Ptr::<u32>::new(futex.address)) != Ok(futex.value)
            })
        };
        let woken: Vec<Pid> = self
            .threads
            .iter()
            .filter(has_changed)
            .map(|thread| thread.tid)
            .collect();
        woken
            .into_iter()
            .for_each(|tid| self.wake(tid, Resume::Return(0)));
    }

    /// Waits for all threads of a process that is exiting.
    pub fn reap(&mut self, pid: Pid) {
        // `waitpid` reports the main thread's exit only after all others, so reap those first.
        for tid in self.siblings(pid) {
            wait_for_exit(tid, || {});
            self.remove_thread(tid);
        }
        // Also reap threads that were killed before the tracer learned of them. They would keep `waitpid`
        // from reporting the main thread.
        let status = wait_for_exit(pid, || {
            let tasks = std::fs::read_dir(format!("/proc/{pid}/task"))
                .into_iter()
                .flatten()
                .flatten();
            let tids = tasks
                .filter_map(|task| task.file_name().to_str()?.parse().ok())
                .map(Pid::from_raw);
            tids.filter(|tid| *tid != pid)
                .for_each(|tid| _ = tracee::try_wait(tid));
        });
        self.on_process_exit(pid, status);
    }

    fn on_process_exit(&mut self, pid: Pid, status: i32) {
        let Some(index) = self.processes.iter().position(|process| process.pid == pid) else {
            return;
        };
        let process = self.processes.remove(index);
        self.trace_event(
            pid,
            format_args!("--- ends with {}", ExitStatus::from_raw(status)),
        );
        self.threads.retain(|thread| thread.pid != pid);
        self.timers.retain(|timer| {
            timer.pid != pid || matches!(timer.notification, Notification::File { .. })
        });
        self.options
            .machine
            .set_owner(self.ids.to_virtual(pid.as_raw()), None);
        if pid == self.root {
            self.status = Some(ExitStatus::from_raw(status));
        } else if status == 0 {
            self.refusal.take_if(|refusal| refusal.tid == pid);
        }
        if let Some(parent) = process.parent.and_then(|parent| self.find_process(parent)) {
            parent.children_cpu_time += process.cpu_time + process.children_cpu_time;
        }
        self.release_vfork_parent(pid);
        self.wake_changed_futexes();
        self.on_child_change(process.parent, pid);
    }

    /// Notifies related processes that `pid` has exited, stopped or continued. That may have raised SIGCHLD
    /// or the signal of `PR_SET_PDEATHSIG`. An orphan may have been adopted by any process.
    pub fn on_child_change(&mut self, parent: Option<Pid>, pid: Pid) {
        self.epoch += 1;
        let is_orphan = parent
            .and_then(|parent| self.find_process(parent))
            .is_none();
        for process in &mut self.processes {
            process.has_new_signals |=
                is_orphan || Some(process.pid) == parent || process.parent == Some(pid);
        }
        self.unblock_all(|thread| matches!(thread.state, State::Blocked(Wait::Child)));
    }

    pub fn kill_process(&mut self, pid: Pid) {
        let _ = kill(pid, Signal::SIGKILL);
        self.reap(pid);
    }

    /// Kills all processes, which get no chance to react.
    pub fn kill(&mut self) {
        self.refusal = None;
        while let Some(pid) = self.processes.first().map(|process| process.pid) {
            self.kill_process(pid);
        }
    }
}

/// Returns the wait status of a dying thread. Calls `on_tick` at each tick of the watchdog.
fn wait_for_exit(tid: Pid, on_tick: impl Fn()) -> i32 {
    loop {
        match tracee::wait(tid) {
            Some(WaitEvent::Exited(status)) => return status,
            Some(WaitEvent::Vanished) => return libc::SIGKILL,
            Some(_) => drop(sys::resume(tid, 0)),
            None => on_tick(),
        }
    }
}
