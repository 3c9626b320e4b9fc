//! The threads that execute simulated programs. With ptrace, only the thread that started a program can trace
//! it.
//!
//! The driver's own thread is always one of these threads. Beside other runs, it is the only one. It
//! executes the queued actions of its programs when it needs their results, or when it would otherwise be
//! waiting for another thread.

use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::process::Command;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::JoinHandle;

use bench_evidence::parallel;
use rustc_hash::FxBuildHasher;
use simtime::{Schedule, SimulationError};

use super::affinity::{self, Core, Pinned};
use super::timed_program::{Activity, Start, TimedProgram};
use crate::process::orphans;

/// The relative number of programs assigned to the driver's thread and to each other thread. The driver's
/// thread gets fewer, because it also runs the harness.
const DRIVER_SHARE: usize = 2;
const THREAD_SHARE: usize = 3;

type Reply = Result<Activity, SimulationError>;
type Action = Box<dyn FnOnce(&mut TimedProgram) -> Result<(), SimulationError> + Send>;

enum Job {
    Start(Box<(Command, Start)>, Sender<Reply>),
    Act(Action),
    Kill,
}

/// The programs that one thread executes, and the queue of jobs for those programs.
#[derive(Default)]
struct Executor {
    programs: HashMap<usize, (TimedProgram, Sender<Reply>), FxBuildHasher>,
    queue: VecDeque<(usize, Job)>,
}

impl Executor {
    /// Executes the oldest job for the program with ID `preferred`, or else the oldest job for any program.
    /// Returns false if the queue is empty.
    fn step(&mut self, preferred: usize) -> bool {
        let index = self
            .queue
            .iter()
            .position(|(id, _)| *id == preferred)
            .unwrap_or(0);
        let Some((id, job)) = self.queue.remove(index) else {
            return false;
        };
        // Errors from sending a reply are ignored, since they occur only after the run has ended.
        match job {
            Job::Start(arguments, replies) => match TimedProgram::start(arguments.0, arguments.1) {
                Ok(mut program) => {
                    let _ = replies.send(Ok(program.take_activity()));
                    self.programs.insert(id, (program, replies));
                }
                Err(error) => drop(replies.send(Err(error))),
            },
            Job::Act(action) => {
                if let Some((program, replies)) = self.programs.get_mut(&id) {
                    let _ = replies.send(action(program).map(|()| program.take_activity()));
                }
            }
            // The program is dropped before its reply channel, so a closed channel means that it has exited.
            Job::Kill => drop(self.programs.remove(&id)),
        }
        true
    }
}

/// The driver's connection to another thread.
#[derive(Clone)]
struct Remote {
    jobs: Sender<(usize, Job)>,
    /// The ID of the program whose reply the driver is waiting for. The thread executes its jobs first.
    awaited: Arc<AtomicUsize>,
}

/// The threads that execute the simulated programs of one run.
#[derive(Default)]
pub(crate) struct Workers {
    local: Rc<RefCell<Executor>>,
    remotes: Vec<(Remote, JoinHandle<()>)>,
    /// The cores for threads that have not been spawned yet.
    spare_cores: Vec<Core>,
    /// Pins the driver's thread to one core. It is `None` until the first program starts.
    pinned: Option<Pinned>,
    /// Whether the sweep that started this run has no other run to execute meanwhile.
    is_alone: bool,
    /// How many programs have been started.
    started: usize,
}

impl Workers {
    /// Lets the run of a sweep use all cores. Call this before the first program starts.
    pub(crate) fn use_all_cores(&mut self) {
        self.is_alone = true;
    }

    /// Starts a program on one of the threads.
    pub(super) fn start(
        &mut self,
        command: Command,
        start: Start,
    ) -> Result<Worker, SimulationError> {
        if self.pinned.is_none() {
            let has_siblings =
                orphans::is_marked() && !self.is_alone || parallel::is_worker_thread();
            let is_serial = has_siblings || start.machine.schedule() == Schedule::Lockstep;
            let max_threads = if is_serial {
                1
            } else {
                parallel::cores().get().min(start.competitors)
            };
            self.spare_cores = affinity::lease(max_threads);
            self.pinned = Some(Pinned::new(self.spare_cores.pop()));
        }
        let id = self.started;
        self.started += 1;
        let remote = self.assign(id)?;
        let (sender, replies) = channel();
        let mut worker = Worker {
            id,
            local: Rc::clone(&self.local),
            remote,
            replies,
            pending: 1,
        };
        worker.submit(Job::Start(Box::new((command, start)), sender));
        worker.next_reply().transpose().map(|_| worker)
    }

    /// Returns whether any program runs on another thread than the driver's.
    pub(crate) fn are_several(&self) -> bool {
        !self.remotes.is_empty()
    }

    /// Chooses the thread that will execute program `id`. Returns `None` for the driver's own thread.
    fn assign(&mut self, id: usize) -> Result<Option<Remote>, SimulationError> {
        let others = self.remotes.len() + self.spare_cores.len();
        // A sweep's lone runs are mostly short ones, in which starting the programs costs far more than the harness.
        let driver_share = if self.is_alone {
            THREAD_SHARE
        } else {
            DRIVER_SHARE
        };
        // Assign programs round-robin. The driver's thread may have a smaller share, and is then skipped in the last
        // rounds of each cycle.
        let slot = id % (driver_share + THREAD_SHARE * others);
        let index = match slot.checked_sub(driver_share * (others + 1)) {
            Some(rest) => rest % others,
            None if slot.is_multiple_of(others + 1) => return Ok(None),
            None => slot % (others + 1) - 1,
        };
        if index == self.remotes.len() {
            self.remotes
                .push(spawn(self.spare_cores.pop()).map_err(SimulationError::Start)?);
        }
        Ok(Some(self.remotes[index].0.clone()))
    }
}

fn spawn(core: Option<Core>) -> std::io::Result<(Remote, JoinHandle<()>)> {
    let (jobs, received) = channel();
    let remote = Remote {
        jobs,
        awaited: Arc::default(),
    };
    let awaited = Arc::clone(&remote.awaited);
    let execute = move || {
        let _pinned = Pinned::new(core);
        let mut executor = Executor::default();
        while let Ok(job) = received.recv() {
            executor.queue.push_back(job);
            loop {
                executor.queue.extend(received.try_iter());
                if !executor.step(awaited.load(Ordering::Relaxed)) {
                    break;
                }
            }
        }
    };
    Ok((
        remote,
        std::thread::Builder::new()
            .name("nodes".to_owned())
            .spawn(execute)?,
    ))
}

impl Drop for Workers {
    fn drop(&mut self) {
        for (remote, thread) in self.remotes.drain(..) {
            drop(remote);
            // If the thread panicked, its message has already been printed.
            let _ = thread.join();
        }
    }
}

/// A handle to a program on its thread. Dropping the handle kills the program, and waits for its exit.
pub(super) struct Worker {
    id: usize,
    local: Rc<RefCell<Executor>>,
    remote: Option<Remote>,
    replies: Receiver<Reply>,
    /// The number of queued actions whose replies have not been received yet.
    pending: usize,
}

impl Worker {
    /// Queues `action`. [`Worker::next_reply`] returns its result.
    pub(super) fn act(
        &mut self,
        action: impl FnOnce(&mut TimedProgram) -> Result<(), SimulationError> + Send + 'static,
    ) {
        self.pending += 1;
        self.submit(Job::Act(Box::new(action)));
    }

    pub(super) fn is_idle(&self) -> bool {
        self.pending == 0
    }

    /// Waits for the result of the oldest action. Returns `None` if all results have been taken.
    pub(super) fn next_reply(&mut self) -> Option<Reply> {
        self.pending = self.pending.checked_sub(1)?;
        let ended = || {
            Err(SimulationError::NotSimulated(
                "the thread that executes it has ended".to_owned(),
            ))
        };
        Some(self.receive().unwrap_or_else(ended))
    }

    fn submit(&self, job: Job) {
        match &self.remote {
            // Ignore send errors: if the thread has ended, the caller will find the reply channel closed.
            Some(remote) => drop(remote.jobs.send((self.id, job))),
            None => self.local.borrow_mut().queue.push_back((self.id, job)),
        }
    }

    /// Returns the next reply, or `None` once the program is gone. While waiting, executes the jobs queued on
    /// the driver's own thread.
    fn receive(&self) -> Option<Reply> {
        loop {
            match self.replies.try_recv() {
                Ok(reply) => return Some(reply),
                Err(TryRecvError::Disconnected) => return None,
                Err(TryRecvError::Empty) => {}
            }
            if let Some(remote) = &self.remote {
                remote.awaited.store(self.id, Ordering::Relaxed);
            }
            if !self.local.borrow_mut().step(self.id) {
                return self.replies.recv().ok();
            }
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.submit(Job::Kill);
        while self.receive().is_some() {}
    }
}
