//! Work on several cores.

use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, mpsc};

/// How many cores this process may use. Many clusters let a Slurm task use its whole node, which has other
/// tasks.
pub fn cores() -> NonZeroUsize {
    let cores = std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    let task = std::env::var("SLURM_CPUS_ON_NODE").ok().and_then(|text| text.parse().ok());
    task.map_or(cores, |task| cores.min(task))
}

/// Works on several items at a time, and hands the results on in the order of the items. So the seed decides
/// what a search finds, whichever run ends first. Ends early if `take` returns false.
pub fn in_parallel<I: Send, R: Send>(
    jobs: usize,
    items: impl Iterator<Item = I> + Send,
    work: impl Fn(I) -> R + Sync,
    take: impl FnMut(R) -> bool,
) {
    let (sender, results) = mpsc::channel();
    // Each item reserves the place of its result. Without a receiver, no further item begins.
    let items = items.map_while(move |item| {
        let (place, result) = mpsc::channel();
        sender.send(result).ok().map(|()| (item, place))
    });
    // The sender ends with the last thread that has it.
    let (items, work) = (Arc::new(Mutex::new(items.fuse())), &work);
    std::thread::scope(|scope| {
        for items in std::iter::repeat_n(items, jobs) {
            scope.spawn(move || {
                let next = || items.lock().ok()?.next();
                while let Some((item, place)) = next() {
                    let _ = place.send(work(item));
                }
            });
        }
        results.into_iter().map_while(|result| result.recv().ok()).all(take);
    });
}
