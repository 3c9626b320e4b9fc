//! A parallel map that keeps the order of its results.

use std::cell::Cell;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, mpsc};

/// Returns the number of cores that this process may use. Honours Slurm's allocation, because many clusters
/// let a task see the whole machine although other tasks share it.
pub fn cores() -> NonZeroUsize {
    let cores = std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    let task = std::env::var("SLURM_CPUS_ON_NODE")
        .ok()
        .and_then(|text| text.parse().ok());
    task.map_or(cores, |task| cores.min(task))
}

thread_local!(static IS_WORKER: Cell<bool> = const { Cell::new(false) });

/// Returns whether this thread works for [`in_parallel`]. If so, the other cores are in use, or are not to be used.
pub fn is_worker_thread() -> bool {
    IS_WORKER.get()
}

/// Applies `work` to `items` on `jobs` threads, and passes the results to `take` in the order of the items,
/// so that the outcome does not depend on timing. Stops early if `take` returns false.
pub fn in_parallel<I: Send, R: Send>(
    jobs: usize,
    items: impl Iterator<Item = I> + Send,
    work: impl Fn(I) -> R + Sync,
    take: impl FnMut(R) -> bool,
) {
    if jobs == 1 {
        // A second thread would start on the next item before `take` has said whether that is needed.
        let was_worker = IS_WORKER.replace(true);
        items.map(work).all(take);
        return IS_WORKER.set(was_worker);
    }
    let jobs = items
        .size_hint()
        .1
        .map_or(jobs, |count| count.clamp(1, jobs));
    let (sender, results) = mpsc::channel();
    // Each item gets a channel for its result, and the channels are queued in the order of the items. Once
    // `results` is dropped, no further item is started.
    let items = items.map_while(move |item| {
        let (slot, result) = mpsc::channel();
        sender.send(result).ok().map(|()| (item, slot))
    });
    // `items` owns the sender, so `results` ends when the last thread exits.
    let (items, work) = (Arc::new(Mutex::new(items.fuse())), &work);
    std::thread::scope(|scope| {
        for items in std::iter::repeat_n(items, jobs) {
            scope.spawn(move || {
                IS_WORKER.set(true);
                let next = || items.lock().ok()?.next();
                while let Some((item, slot)) = next() {
                    let _ = slot.send(work(item));
                }
            });
        }
        results
            .into_iter()
            .map_while(|result| result.recv().ok())
            .all(take);
    });
}
