//! The deadline of a run under Maelstrom, which counts from the launch of the first node.
//!
//! How long the JVM loads before that depends on the machine alone. Loading has a limit of its own.

use std::time::Duration;

use rustix::process::getpgid;
use sysinfo::{ProcessRefreshKind, ProcessesToUpdate, System};

use crate::supervise::process::to_pid;

/// By how much the limit on loading exceeds the run's deadline.
const LOADING_ALLOWANCE: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The program has launched no node, and may not be a JVM at all.
    Spawned,
    /// A JVM has been loading for longer than the run may take.
    Loading,
    Launched,
}

/// Counts ticks instead of reading a clock, so that a suspension, as by Ctrl-Z, takes the place of only one tick.
pub(super) struct Deadline {
    of_run: Duration,
    stage: Stage,
    /// The time since the launch of the first node, or before that, since the spawn.
    elapsed: Duration,
}

impl Deadline {
    pub(crate) fn new(of_run: Duration) -> Deadline {
        Deadline {
            of_run,
            stage: Stage::Spawned,
            elapsed: Duration::ZERO,
        }
    }

    /// Returns whether the deadline has expired, and counts the `tick` until the next call.
    pub(crate) fn poll(
        &mut self,
        tick: Duration,
        has_launched: bool,
        is_jvm: impl FnOnce() -> bool,
    ) -> bool {
        if has_launched && self.stage != Stage::Launched {
            self.stage = Stage::Launched;
            self.elapsed = Duration::ZERO;
        }
        if self.stage == Stage::Spawned && self.elapsed >= self.of_run && is_jvm() {
            self.stage = Stage::Loading;
        }

        let has_expired = self.elapsed >= self.limit();
        self.elapsed += tick;
        has_expired
    }

    /// Returns the limit of the present stage.
    pub(crate) fn limit(&self) -> Duration {
        match self.stage {
            Stage::Loading => self.of_run.saturating_add(LOADING_ALLOWANCE),
            Stage::Spawned | Stage::Launched => self.of_run,
        }
    }

    pub(crate) fn has_launched(&self) -> bool {
        self.stage == Stage::Launched
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.stage == Stage::Loading
    }
}

/// Returns whether a JVM runs in the process group of `leader`, which may be the user's own script.
pub(super) fn has_jvm_in_group(leader: u32) -> bool {
    let mut system = System::new().expect("sysinfo supports Linux and macOS");
    system.refresh_processes_specifics(ProcessesToUpdate::All, true, ProcessRefreshKind::nothing());

    system
        .processes_by_exact_name("java".as_ref())
        .filter_map(|java| getpgid(Some(to_pid(java.pid().as_u32())?)).ok())
        .any(|group| Some(group) == to_pid(leader))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second in which a run of at most 10 s is killed, and whether it was loading.
    fn killed_at(launch_second: u64, is_jvm: bool) -> (u64, bool) {
        let mut deadline = Deadline::new(Duration::from_secs(10));
        let second = (0..1000)
            .find(|&second| {
                deadline.poll(Duration::from_secs(1), second >= launch_second, || is_jvm)
            })
            .unwrap();
        (second, deadline.is_loading())
    }

    #[test]
    fn the_deadline_counts_from_the_launch_of_the_first_node() {
        assert_eq!(killed_at(0, true), (10, false));
        assert_eq!(killed_at(8, true), (18, false));
        assert_eq!(killed_at(8, false), (18, false));
        assert_eq!(killed_at(45, true), (55, false));
    }

    #[test]
    fn only_a_jvm_may_load_for_longer_and_not_forever() {
        assert_eq!(killed_at(u64::MAX, true), (70, true));
        assert_eq!(killed_at(u64::MAX, false), (10, false));
    }
}
