//! Processes in a group of their own, which is ended as a whole.
//!
//! To kill only the process itself would leave the nodes that it started. A group of its own also keeps the
//! terminal's Ctrl-C from the process, so that the supervisor decides.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use bench_test::process::capabilities;
use bench_test::process::group::ProcessGroup;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::{TimeVal, TimeValLike as _};
use rustix::process::Signal;
use tokio::process::{Child, Command};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::stop::{Stop, StopSignal};

/// How long a group may take to end after SIGTERM: a JVM's shutdown hooks take a second or two.
const GRACE: Duration = Duration::from_secs(5);
/// How often to check whether a group has ended after SIGTERM.
const POLL: Duration = Duration::from_millis(20);
/// How often [`supervise`] calls `on_tick`.
const TICK: Duration = Duration::from_millis(200);

/// How a supervised process ended.
#[derive(Debug)]
pub enum Exit {
    /// It ended by itself.
    Ended(ExitStatus),
    /// It was killed at its deadline.
    TimedOut,
    /// It was killed on request.
    Interrupted,
}

/// Runs `command` until it ends, `deadline` is over or `stop` asks for it. Calls `on_tick` every 200 ms. No
/// process of its group is left afterwards.
///
/// # Errors
/// If the process cannot be started.
pub async fn supervise(
    mut command: Command,
    deadline: Duration,
    mut stop: StopSignal,
    mut on_tick: impl FnMut() + Send,
) -> io::Result<Exit> {
    capabilities::drop_sys_time()?;
    let mut child = command.process_group(0).kill_on_drop(true).spawn()?;
    // Its drop ends the group on every way out, even a panic.
    let group = ProcessGroup::led_by(child.id().expect("nobody has waited for it"));
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let deadline = sleep(deadline);
    tokio::pin!(deadline);
    loop {
        tokio::select! {
            biased;
            status = child.wait() => return Ok(Exit::Ended(status?)),
            () = stop.at_least(Stop::Soon) => {
                end(&group, &mut child, &mut stop).await;
                return Ok(Exit::Interrupted);
            }
            () = &mut deadline => {
                log::info!("{group} has reached its deadline");
                end(&group, &mut child, &mut stop).await;
                return Ok(Exit::TimedOut);
            }
            _ = ticks.tick() => on_tick(),
        }
    }
}

/// The processor time of all processes that this one has started and waited for, and of theirs.
pub fn children_cpu() -> Duration {
    let Ok(usage) = getrusage(UsageWho::RUSAGE_CHILDREN) else { return Duration::ZERO };
    let part = |time: TimeVal| Duration::from_micros(time.num_microseconds().unsigned_abs());
    part(usage.user_time()) + part(usage.system_time())
}

/// Ends a group by SIGTERM and, after [`GRACE`] or at [`Stop::Now`], by SIGKILL.
async fn end(group: &ProcessGroup, leader: &mut Child, stop: &mut StopSignal) {
    if stop.current() < Stop::Now && group.signal(Signal::TERM).is_ok() {
        tokio::select! {
            () = stop.at_least(Stop::Now) => {}
            _ = timeout(GRACE, gone(group, leader)) => {}
        }
    }
    let _ = group.signal(Signal::KILL);
    let _ = leader.wait().await;
}

/// Returns when no process of the group is left.
async fn gone(group: &ProcessGroup, leader: &mut Child) {
    // Without a wait, the leader would stay in the group as a zombie.
    let _ = leader.wait().await;
    while group.exists() {
        sleep(POLL).await;
    }
}
