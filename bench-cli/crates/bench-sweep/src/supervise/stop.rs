//! Cancellation of running tests.

use std::time::Duration;

use tokio::sync::watch;

/// How long Slurm may take between its signals to two processes of one job.
const SIGNAL_GAP: Duration = Duration::from_secs(3);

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
    pub fn never() -> StopSignal {
        StopSignal(watch::channel(Stop::No).1)
    }

    /// Returns the most recent request.
    pub fn current(&self) -> Stop {
        *self.0.borrow()
    }

    /// Waits until `level` or a more urgent stop is requested. Cancel-safe.
    pub async fn at_least(&mut self, level: Stop) {
        if self.0.wait_for(|current| *current >= level).await.is_err() {
            // The sender is gone, so no request can come.
            std::future::pending::<()>().await;
        }
    }
}

/// Returns whether a crash is the work of Slurm. To end a job, it signals each of its processes in turn, so a node may
/// die before the sweep is asked to stop.
pub(crate) async fn is_job_being_cancelled(mut stop: StopSignal) -> bool {
    let is_in_job = std::env::var_os("SLURM_JOB_ID").is_some();
    is_in_job && tokio::time::timeout(SIGNAL_GAP, stop.at_least(Stop::Soon)).await.is_ok()
}
