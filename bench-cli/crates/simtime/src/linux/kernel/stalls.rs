//! Holds a thread at a breakpoint while time passes and the other threads run.
//!
//! A breakpoint at which no stall begins leaves no trace in the simulation: it takes no time, does not count as a
//! stop, and is no occasion to switch threads.

use std::cell::RefCell;
use std::rc::Rc;

use nix::libc;
use nix::unistd::Pid;

use super::Kernel;
use super::polling::PollCount;
use super::thread::State;
use crate::platform::arch::{BREAKPOINT_CODE, Registers};
use crate::platform::breakpoints::Breakpoints;
use crate::platform::sys;
use crate::platform::tracee::{self, TraceError};
use crate::stall::{Place, Site, StallEvent};

/// What a SIGTRAP turned out to be.
pub(super) enum Trap {
    /// The program's own signal.
    Foreign,
    /// A breakpoint. The thread runs on.
    Passed,
    Stalled,
}

impl Kernel {
    /// Finds the sites of a process that has called `execve`, and sets the breakpoints for coverage.
    pub(super) fn load_breakpoints(&mut self, pid: Pid) -> Result<(), TraceError> {
        if self.options.has_stalls || self.options.coverage.is_some() {
            let breakpoints = Breakpoints::from_executable(
                pid,
                self.options.coverage.as_ref(),
                self.options.machine.dependencies(),
            )?;
            self.process(pid).breakpoints = breakpoints.map(|new| Rc::new(RefCell::new(new)));
        }
        Ok(())
    }

    fn breakpoints(&mut self, tid: Pid) -> Option<Rc<RefCell<Breakpoints>>> {
        let pid = self.thread(tid).pid;
        self.process(pid).breakpoints.clone()
    }

    /// Arms the stalls that are due, before a thread runs.
    pub(super) fn arm_stalls(&mut self, tid: Pid) -> Result<(), TraceError> {
        let Some(breakpoints) = self.breakpoints(tid) else {
            return Ok(());
        };
        let mut breakpoints = breakpoints.borrow_mut();
        breakpoints.find_library(tid, self.options.coverage.as_ref())?;
        let stalled_at = self.thread(tid).stalled_at.take();
        if stalled_at.is_some() {
            // Threads that spun while they waited for this one are not pollers.
            self.threads
                .iter_mut()
                .for_each(|thread| thread.polls = PollCount::default());
        }
        // A line has several breakpoints, so it stays disarmed for the resumed thread until that waits again. An
        // unlock function is disarmed for one instruction only: its next call may be for another lock.
        let is_symbol =
            |site: &usize| matches!(breakpoints.table.sites[*site].location.0, Place::Symbol(_));
        let exempt = stalled_at.filter(|site| !is_symbol(site));
        let state = Some((self.stalls.advance_to(self.clock.now()), exempt));
        if std::mem::replace(&mut breakpoints.armed_for, state) != state {
            let sites = self
                .stalls
                .armed()
                .filter_map(|location| breakpoints.table.find(location));
            let sites = sites.filter(|site| Some(*site) != exempt).collect();
            breakpoints.arm(tid, sites)?;
        }
        stalled_at.map_or(Ok(()), |site| step_over(&mut breakpoints, tid, site))
    }

    /// Handles a SIGTRAP of the running thread.
    pub(super) fn on_trap(&mut self, tid: Pid) -> Result<Trap, TraceError> {
        let Some(shared) = self.breakpoints(tid) else {
            return Ok(Trap::Foreign);
        };
        let mut breakpoints = shared.borrow_mut();
        let registers = Registers::get(tid)?.before_breakpoint();
        let is_breakpoint = sys::siginfo(tid).is_ok_and(|info| info.code == BREAKPOINT_CODE);
        if !is_breakpoint {
            return Ok(Trap::Foreign);
        }
        let Some(site) = breakpoints.site_at(registers.instruction_pointer()) else {
            return Ok(Trap::Foreign);
        };
        self.undo_fault(tid, libc::SIGTRAP, registers)?;
        breakpoints.on_hit(tid, site, self.options.coverage.as_ref())?;
        let is_map_write = breakpoints.table.sites[site].location.is_map_write();
        if !breakpoints.is_armed(site) || is_map_write && !breakpoints.enter_map_write(tid, site)? {
            return Ok(Trap::Passed);
        }
        let (at, table) = (self.clock.now(), &breakpoints.table);
        let Some((index, duration)) = self
            .stalls
            .take(at, |location| table.find(location) == Some(site))
        else {
            if self.stalls.armed().next().is_none() {
                breakpoints.arm(tid, Default::default())?;
            }
            return step_over(&mut breakpoints, tid, site).map(|()| Trap::Passed);
        };
        let Site {
            location,
            source,
            function,
        } = table.sites[site].clone();
        // Python drops its interpreter lock only after the stall, and must not win it back at once.
        self.thread(tid).is_lagging = matches!(location.0, Place::Symbol(_));
        self.stall_events.push(StallEvent {
            location,
            source,
            function,
            at,
            duration,
            index,
        });
        self.charge(tid);
        self.thread(tid).stalled_at = Some(site);
        self.enqueue(tid, State::Stalled, at + duration);
        Ok(Trap::Stalled)
    }

    pub(super) fn has_stalled_thread(&self) -> bool {
        self.threads
            .iter()
            .any(|thread| thread.stalled_at.is_some())
    }
}

/// Moves a thread past its breakpoint if that stays armed, which only happens at an unlock function.
fn step_over(breakpoints: &mut Breakpoints, tid: Pid, site: usize) -> Result<(), TraceError> {
    if !breakpoints.is_armed(site) {
        return Ok(());
    }
    breakpoints.without(tid, site, || tracee::step_until(tid, || Ok(Some(()))))?
}
