//! A parallel map that keeps the order of its results.

use std::cell::Cell;
use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError, mpsc};

/// Returns the number of cores that this process may use. Honours Slurm's allocation, because many clusters
/// let a task see the whole machine although other tasks share it.
pub fn cores() -> NonZeroUsize {
    let cores = std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    let task = std::env::var("SLURM_CPUS_ON_NODE").ok().and_then(|text| text.parse().ok());
    task.map_or(cores, |task| cores.min(task))
}

thread_local!(static IS_WORKER: Cell<bool> = const { Cell::new(false) });

/// Returns whether this thread works for [`in_parallel`]. If so, the other cores are in use, or are not to be used.
pub(crate) fn is_worker_thread() -> bool {
    IS_WORKER.get()
}

/// Applies `work` to `items` on `jobs` threads, and passes the results to `take` in the order of the items,
/// so that the outcome does not depend on timing. Stops early if `take` returns false.
pub fn in_parallel<I: Send, R: Send>(
    jobs: usize,
    items: impl Iterator<Item = I> + Send,
    work: impl Fn(I) -> R + Sync,
    mut take: impl FnMut(R) -> bool,
) {
    if jobs == 1 {
        // A second thread would start on the next item before `take` has said whether that is needed.
        let was_worker = IS_WORKER.replace(true);
        items.map(work).all(take);
        return IS_WORKER.set(was_worker);
    }
    let results: Mutex<HashMap<usize, R>> = Mutex::default();
    let finish = &|index, item| {
        let result = work(item);
        results.lock().unwrap_or_else(PoisonError::into_inner).insert(index, result);
    };
    let mut tasks = items.enumerate().map(|(index, item)| Box::new(move || finish(index, item)) as Task<'_>);
    run_in_order(jobs, &mut tasks, &mut |index| {
        let result = results.lock().unwrap_or_else(PoisonError::into_inner).remove(&index);
        take(result.expect("the task is done"))
    });
}

type Task<'a> = Box<dyn FnOnce() + Send + 'a>;

/// Runs `tasks` on `jobs` threads, and calls `on_done` with the index of each in turn, until it returns false.
///
/// This is not generic, since threads and channels take long to compile for each type.
fn run_in_order<'a>(
    jobs: usize,
    tasks: &mut (dyn Iterator<Item = Task<'a>> + Send),
    on_done: &mut dyn FnMut(usize) -> bool,
) {
    let (sender, endings) = mpsc::channel();
    // Each task gets a channel for its end, and the channels are queued in the order of the tasks. Once
    // `endings` is dropped, no further task is started.
    let tasks = tasks.enumerate().map_while(move |(index, task)| {
        let (done, ending) = mpsc::channel();
        sender.send(ending).ok().map(|()| (index, task, done))
    });
    // `tasks` owns the sender, so `endings` ends when the last thread exits.
    let tasks = Arc::new(Mutex::new(tasks.fuse()));
    std::thread::scope(|scope| {
        for tasks in std::iter::repeat_n(tasks, jobs) {
            scope.spawn(move || {
                IS_WORKER.set(true);
                let next = || tasks.lock().ok()?.next();
                while let Some((index, task, done)) = next() {
                    task();
                    let _ = done.send(index);
                }
            });
        }
        endings.into_iter().map_while(|ending| ending.recv().ok()).all(on_done);
    });
}
