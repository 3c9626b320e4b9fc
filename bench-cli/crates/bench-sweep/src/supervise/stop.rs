//! Cancellation of running tests.

use std::time::Duration;

use tokio::sync::watch;

/// How long a supervisor may take from its signal to a node until that to the sweep, apart from the other nodes.
const SIGNAL_GAP: Duration = Duration::from_secs(3);
const SIGNAL_GAP_PER_NODE: Duration = Duration::from_millis(100);

/// How urgently runs must stop, in increasing order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stop {
    /// Do not stop.
    #[default]
    No,
    /// Terminate running processes, allowing a few seconds for cleanup.
    Soon,
    /// Kill running processes.
    Now,
}

/// The receiving end of stop requests.
#[derive(Clone, Debug)]
pub struct StopSignal(watch::Receiver<Stop>);

impl StopSignal {
    pub fn new(receiver: watch::Receiver<Stop>) -> StopSignal {
        StopSignal(receiver)
    }

    /// Returns a signal that never fires.
    pub(crate) fn never() -> StopSignal {
        StopSignal(watch::channel(Stop::No).1)
    }

    /// Returns the most recent request.
    pub fn current(&self) -> Stop {
        *self.0.borrow()
    }

    /// Waits until `level` or a more urgent stop is requested. Cancel-safe.
    pub(crate) async fn at_least(&mut self, level: Stop) {
        if self.0.wait_for(|current| *current >= level).await.is_err() {
            // The sender is gone, so no request can come.
            std::future::pending::<()>().await;
        }
    }
}

/// Returns whether a crash among `nodes` is the work of a supervisor. To end a job, that signals each of its processes
/// in turn, so a node may die before the sweep is asked to stop.
///
/// Only a node that `was_terminated` is worth the wait, but in a Slurm job any node may have caught its signal.
pub(crate) async fn is_job_being_cancelled(
    mut stop: StopSignal,
    nodes: usize,
    was_terminated: bool,
) -> bool {
    let is_suspect = was_terminated || std::env::var_os("SLURM_JOB_ID").is_some();
    let gap = if is_suspect {
        SIGNAL_GAP + SIGNAL_GAP_PER_NODE * nodes as u32
    } else {
        Duration::ZERO
    };
    tokio::time::timeout(gap, stop.at_least(Stop::Soon))
        .await
        .is_ok()
}
