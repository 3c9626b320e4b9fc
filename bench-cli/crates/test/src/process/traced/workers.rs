//! The threads that execute simulated programs. With ptrace, only the thread that started a program can trace
//! it.

use std::collections::HashMap;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel, sync_channel};
use std::thread::JoinHandle;

use simtime::{Error, Schedule};

use super::timed_program::{Start, TimedProgram};
use crate::parallel::cores;

/// The pool of threads that execute the simulated programs of one run.
#[derive(Debug, Default)]
pub struct Workers {
    threads: Vec<(Sender<WorkerTask>, JoinHandle<()>)>,
    /// How many programs have been started.
    started: usize,
    /// The first thread's index into the allowed cores, modulo their number. Later threads take the next
    /// cores.
    first_core: Option<usize>,
}

/// A job that a worker thread runs on its programs.
type WorkerTask = Box<dyn FnOnce(&mut WorkerPrograms) + Send>;

/// The programs of one worker thread, keyed by the order in which they were started.
type WorkerPrograms = HashMap<usize, TimedProgram>;

/// A handle to a program on its worker thread. Dropping the handle kills the program, and waits for its exit.
#[derive(Debug)]
pub(super) struct Worker {
    jobs: Sender<WorkerTask>,
    program: usize,
}

impl Workers {
    /// Starts a program, assigning threads round-robin. Uses one thread per core, or a single one in
    /// lockstep.
    pub(super) fn start(&mut self, command: Command, start: Start) -> Result<Worker, Error> {
        let program = self.started;
        self.started += 1;
        let threads = if start.machine.schedule() == Schedule::Lockstep { 1 } else { cores().get() };
        if self.threads.len() < threads {
            let (jobs, received) = channel::<WorkerTask>();
            let core_index = *self.first_core.get_or_insert_with(next_core_offset) + self.threads.len();
            let execute = move || {
                pin_to_core(core_index);
                let mut programs = WorkerPrograms::new();
                received.into_iter().for_each(|job| job(&mut programs));
            };
            let thread = std::thread::Builder::new().name("nodes".to_owned()).spawn(execute);
            self.threads.push((jobs, thread.map_err(Error::Start)?));
        }
        let jobs = &self.threads[program % self.threads.len()].0;
        let started = send(jobs, move |programs| {
            TimedProgram::start(command, start).map(|started| drop(programs.insert(program, started)))
        });
        started.recv().expect("a thread that has just been started")?;
        Ok(Worker { jobs: jobs.clone(), program })
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        for (jobs, thread) in self.threads.drain(..) {
            drop(jobs);
            // If the thread panicked, its message has already been printed.
            let _ = thread.join();
        }
    }
}

impl Worker {
    /// Queues `action` on the program's thread, and returns a receiver for the result.
    pub(super) fn act<T: Send + 'static>(
        &self,
        action: impl FnOnce(&mut TimedProgram) -> T + Send + 'static,
    ) -> Receiver<T> {
        let program = self.program;
        send(&self.jobs, move |programs| {
            action(programs.get_mut(&program).expect("a program that has been started"))
        })
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let program = self.program;
        // An error means that the thread has ended, and the program with it.
        let _ = send(&self.jobs, move |programs| drop(programs.remove(&program))).recv();
    }
}

/// Queues `job` on a worker thread, and returns a receiver for the result.
fn send<T: Send + 'static>(
    jobs: &Sender<WorkerTask>,
    job: impl FnOnce(&mut WorkerPrograms) -> T + Send + 'static,
) -> Receiver<T> {
    let (sender, result) = sync_channel(1);
    // If nobody waits for the result, the run has ended.
    let _ = jobs.send(Box::new(move |programs| drop(sender.send(job(programs)))));
    result
}

/// Returns a number that differs between runs and between processes, so that parallel runs start on different
/// cores.
fn next_core_offset() -> usize {
    static RUNS: AtomicUsize = AtomicUsize::new(0);
    std::process::id() as usize + RUNS.fetch_add(1, Ordering::Relaxed)
}

/// Pins this thread, and the programs that it will start, to one of its allowed cores. Tracer and tracee take
/// turns, which is a fifth faster on a single core. On failure, the affinity stays unchanged.
#[cfg(target_os = "linux")]
fn pin_to_core(core_index: usize) {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    let Ok(allowed) = sched_getaffinity(None) else { return };
    let allowed: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|&core| allowed.is_set(core)).collect();
    let mut one = CpuSet::new();
    one.set(allowed[core_index % allowed.len()]);
    let _ = sched_setaffinity(None, &one);
}

#[cfg(not(target_os = "linux"))]
fn pin_to_core(_core_index: usize) {}
