//! Runs a child in its own process group, and terminates the whole group.
//!
//! Killing only the child would orphan the nodes that it started. A separate group also shields the child
//! from the terminal's Ctrl-C, so the supervisor decides when it stops.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use bench_evidence::options::shell;
use bench_runner::process::capabilities;
use bench_runner::process::group::ProcessGroup;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::{TimeVal, TimeValLike as _};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, waitid};
use tokio::process::{Child, Command};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::stop::{Stop, StopSignal};

/// How long a group may take to end after SIGTERM: a JVM's shutdown hooks take a second or two.
const GRACE: Duration = Duration::from_secs(5);
/// How often to check whether a group has ended after SIGTERM.
const POLL: Duration = Duration::from_millis(20);
/// How often [`supervise`] calls `on_tick`.
pub(crate) const TICK: Duration = Duration::from_millis(200);

/// How a supervised process ended.
#[derive(Debug)]
pub(crate) enum Exit {
    /// The process exited without the supervisor's intervention.
    Ended(ExitStatus),
    /// The process was killed at its deadline.
    TimedOut,
    /// The process was killed because a stop was requested.
    Interrupted,
}

/// Runs `command` until it exits, `deadline` elapses or `stop` is signalled, and then kills what remains of
/// its process group. Calls `on_tick` every 200 ms.
///
/// # Errors
/// If the process cannot be started.
pub(crate) async fn supervise(
    command: Command,
    deadline: Duration,
    stop: StopSignal,
    mut on_tick: impl FnMut() + Send,
) -> io::Result<Exit> {
    supervise_until(command, deadline, stop, TICK, |_| {
        on_tick();
        false
    })
    .await
}

/// Like [`supervise`], but the process also times out once `is_hung` returns true, which is called once per `tick`.
pub(crate) async fn supervise_until(
    mut command: Command,
    deadline: Duration,
    mut stop: StopSignal,
    tick: Duration,
    mut is_hung: impl FnMut(u32) -> bool + Send,
) -> io::Result<Exit> {
    // A node that runs as root could otherwise set the machine's clock.
    capabilities::drop_sys_time()?;
    log_command(command.as_std());
    let mut child = command.process_group(0).kill_on_drop(true).spawn()?;
    let leader = child.id().expect("nobody has waited for it");
    // Dropping `group` kills the group on every exit path, including a panic.
    let group = ProcessGroup::led_by(leader);

    let mut ticks = interval(tick);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let deadline = sleep_while_awake(deadline);
    tokio::pin!(deadline);

    loop {
        tokio::select! {
            // The branches are tried in order, so that a child that has finished keeps its result.
            biased;
            status = child.wait() => return Ok(Exit::Ended(status?)),
            () = stop.at_least(Stop::Soon) => {
                terminate(&group, &mut child, &mut stop).await;
                return Ok(Exit::Interrupted);
            }
            () = &mut deadline => break,
            _ = ticks.tick() => if is_hung(leader) { break },
        }
    }

    // After a suspension, timers fire before the runtime has noticed that the child is gone.
    if let Some(status) = child.try_wait()? {
        return Ok(Exit::Ended(status));
    }

    log::info!("{group} has reached its deadline");
    terminate(&group, &mut child, &mut stop).await;
    Ok(Exit::TimedOut)
}

/// Logs the command line of a child that is about to start.
pub(crate) fn log_command(command: &std::process::Command) {
    if !log::log_enabled!(log::Level::Debug) {
        return;
    }

    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<String> = words
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let folder = command.get_current_dir().unwrap_or(".".as_ref());
    log::debug!("starting in {}: {}", folder.display(), shell::join(&words));
}

/// Sleeps for `duration`, not counting the time in which this process is suspended, as by Ctrl-Z. However long a suspension
/// lasts, it takes the place of only one tick.
async fn sleep_while_awake(duration: Duration) {
    let mut left = duration;
    while !left.is_zero() {
        let step = left.min(TICK);
        sleep(step).await;
        left -= step;
    }
}

/// Gives the group of `leader` a tenth of the usual share of a busy core. With less, it would starve.
pub(crate) fn deprioritise(leader: u32) {
    const NICENESS: i32 = 10;

    if let Some(group) = to_pid(leader)
        && let Err(error) = rustix::process::setpriority_pgrp(Some(group), NICENESS)
    {
        log::debug!("process group {leader} keeps its priority: {error}");
    }
}

/// Returns whether the kernel has stopped the group of `leader`, a child, for using the terminal from the background.
///
/// A session of its own would make that fail at once, but would also hide the password that sudo keeps for the terminal.
pub(crate) fn waits_for_terminal(leader: u32) -> bool {
    let options = WaitIdOptions::STOPPED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    let status = to_pid(leader).and_then(|pid| waitid(WaitId::Pid(pid), options).ok()?);
    let signal = status.and_then(|status| Signal::from_named_raw(status.stopping_signal()?));
    matches!(signal, Some(Signal::TTIN | Signal::TTOU))
}

pub(crate) fn to_pid(id: u32) -> Option<Pid> {
    Pid::from_raw(i32::try_from(id).ok()?)
}

/// Returns the CPU time (user and system) of all reaped descendants of this process.
pub(crate) fn children_cpu() -> Duration {
    let Ok(usage) = getrusage(UsageWho::RUSAGE_CHILDREN) else {
        return Duration::ZERO;
    };
    let part = |time: TimeVal| Duration::from_micros(time.num_microseconds().unsigned_abs());
    part(usage.user_time()) + part(usage.system_time())
}

/// Sends SIGTERM to a group, then SIGKILL after [`GRACE`] or on [`Stop::Now`].
async fn terminate(group: &ProcessGroup, leader: &mut Child, stop: &mut StopSignal) {
    if stop.current() < Stop::Now && group.signal(Signal::TERM).is_ok() {
        // A stopped process does not act on the signal until it continues.
        let _ = group.signal(Signal::CONT);
        tokio::select! {
            () = stop.at_least(Stop::Now) => {}
            _ = timeout(GRACE, wait_until_empty(group, leader)) => {}
        }
    }

    // Both fail only if nothing is left to end.
    let _ = group.signal(Signal::KILL);
    let _ = leader.wait().await;
}

/// Waits until the group has no processes left.
async fn wait_until_empty(group: &ProcessGroup, leader: &mut Child) {
    // Reap the leader first, or it would stay in the group as a zombie.
    let _ = leader.wait().await;
    while group.exists() {
        sleep(POLL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_suspension_does_not_count_towards_a_deadline() {
        let deadline = tokio::spawn(sleep_while_awake(Duration::from_secs(10)));
        sleep(Duration::from_secs(1)).await;
        tokio::time::advance(Duration::from_secs(3600)).await;

        sleep(Duration::from_secs(8)).await;
        assert!(!deadline.is_finished());
        sleep(Duration::from_secs(2)).await;
        assert!(deadline.is_finished());
    }
}
