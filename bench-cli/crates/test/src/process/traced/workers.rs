//! The threads that execute programs. Only the thread that has started a program can trace it.

use std::collections::HashMap;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel, sync_channel};
use std::thread::JoinHandle;

use simtime::{Error, Schedule};

use super::timed_program::{Start, TimedProgram};
use crate::parallel::cores;

/// All threads of a run.
#[derive(Debug, Default)]
pub struct Workers {
    threads: Vec<(Sender<WorkerTask>, JoinHandle<()>)>,
    /// How many programs have been started.
    started: usize,
    /// Decides the core of the first thread. The others have the cores after it.
    first_turn: Option<usize>,
}

/// What a thread does with its programs.
type WorkerTask = Box<dyn FnOnce(&mut WorkerPrograms) + Send>;

/// The programs of a thread, by their numbers.
type WorkerPrograms = HashMap<usize, TimedProgram>;

/// The thread that executes a program. Dropping this kills the program, and waits for its end.
#[derive(Debug)]
pub(super) struct Worker {
    jobs: Sender<WorkerTask>,
    program: usize,
}

impl Workers {
    /// Starts a program on the next thread: each has as many as the others.
    pub(super) fn start(&mut self, command: Command, start: Start) -> Result<Worker, Error> {
        let program = self.started;
        self.started += 1;
        let threads = if start.machine.schedule() == Schedule::Lockstep { 1 } else { cores().get() };
        if self.threads.len() < threads {
            let (jobs, received) = channel::<WorkerTask>();
            let turn = *self.first_turn.get_or_insert_with(next_turn) + self.threads.len();
            let execute = move || {
                stay_on(turn);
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
            // What it panicked with has been printed.
            let _ = thread.join();
        }
    }
}

impl Worker {
    /// Lets the program do something. Returns where the result will be.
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

/// Gives a thread something to do. Returns where the result will be.
fn send<T: Send + 'static>(
    jobs: &Sender<WorkerTask>,
    job: impl FnOnce(&mut WorkerPrograms) -> T + Send + 'static,
) -> Receiver<T> {
    let (sender, result) = sync_channel(1);
    // If nobody waits for the result, the run has ended.
    let _ = jobs.send(Box::new(move |programs| drop(sender.send(job(programs)))));
    result
}

/// Another number for each run of each process, so that parallel runs begin with different cores.
fn next_turn() -> usize {
    static RUNS: AtomicUsize = AtomicUsize::new(0);
    std::process::id() as usize + RUNS.fetch_add(1, Ordering::Relaxed)
}

/// Keeps this thread, and the programs that it will start, on one of the cores that it may use. They take
/// turns, which is quicker there by a fifth. They run on any of these cores if this fails.
#[cfg(target_os = "linux")]
fn stay_on(turn: usize) {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    let Ok(allowed) = sched_getaffinity(None) else { return };
    let allowed: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|&core| allowed.is_set(core)).collect();
    let mut one = CpuSet::new();
    one.set(allowed[turn % allowed.len()]);
    let _ = sched_setaffinity(None, &one);
}

#[cfg(not(target_os = "linux"))]
fn stay_on(_turn: usize) {}
