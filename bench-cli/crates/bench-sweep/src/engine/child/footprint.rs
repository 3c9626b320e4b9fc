//! Measures what a run of Maelstrom takes of the machine while its clients send operations.
//!
//! The processor time of a whole run would not do: two thirds of it go into the JVM's start and its analysis, which no
//! figure depends on, and it is known only after the next runs should have started.

use std::time::{Duration, Instant};

use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessesToUpdate, System};

use super::fixed_resource;
use crate::engine::Phase;

/// The memory of Maelstrom's JVM at its peak, which comes in the analysis of a run with the settings of challenge 3e.
pub(crate) const JVM_BYTES: u64 = 850 << 20;

/// The share of the time limit after which the measurement ends. Some workloads kill their nodes right after the limit.
const MEASURED_SHARE: f64 = 0.9;

#[derive(Clone, Debug)]
pub(crate) struct Footprint {
    /// The average number of cores that the JVM and the nodes keep busy.
    pub cores: f64,
    pub memory_bytes: u64,
    /// Something that a node holds, and that the same node of another run would want too, such as `port 8080`.
    pub fixed_resource: Option<String>,
}

pub(super) struct Meter {
    time_limit: Duration,
    state: State,
}

enum State {
    Waiting,
    Measuring {
        since: Instant,
        cpu_before: Duration,
    },
    Done,
}

impl Meter {
    pub fn new(time_limit: Duration) -> Meter {
        Meter {
            time_limit,
            state: State::Waiting,
        }
    }

    /// Follows the run whose first process is `leader`. Returns its footprint once, by the end of its operations.
    pub fn poll(&mut self, leader: u32, phase: Phase) -> Option<Footprint> {
        match self.state {
            State::Waiting if phase == Phase::Operations => {
                let cpu_before = ProcessTree::read(leader).cpu();
                self.state = State::Measuring {
                    since: Instant::now(),
                    cpu_before,
                };
                None
            }
            State::Measuring { since, cpu_before }
                if phase != Phase::Operations
                    || since.elapsed() >= self.time_limit.mul_f64(MEASURED_SHARE) =>
            {
                self.state = State::Done;
                // More time has passed only if the sweep was suspended.
                ProcessTree::read(leader)
                    .footprint(cpu_before, since.elapsed().min(self.time_limit))
            }
            _ => None,
        }
    }
}

/// A process and its descendants, at one moment.
struct ProcessTree {
    system: System,
    root: Pid,
}

impl ProcessTree {
    fn read(root: u32) -> ProcessTree {
        let mut system = System::new();
        let details = ProcessRefreshKind::nothing()
            .without_tasks()
            .with_cpu()
            .with_memory();
        system.refresh_processes_specifics(ProcessesToUpdate::All, true, details);
        ProcessTree {
            system,
            root: Pid::from_u32(root),
        }
    }

    /// Lists the processes, parents before their children.
    fn members(&self) -> Vec<&Process> {
        let mut members = Vec::from_iter(self.system.process(self.root));
        let mut next = 0;
        while let Some(parent) = members.get(next).map(|process| process.pid()) {
            members.extend(
                self.system
                    .processes()
                    .values()
                    .filter(|process| process.parent() == Some(parent)),
            );
            next += 1;
        }
        members
    }

    fn cpu(&self) -> Duration {
        Duration::from_millis(
            self.members()
                .iter()
                .map(|process| process.accumulated_cpu_time())
                .sum(),
        )
    }

    fn footprint(&self, cpu_before: Duration, period: Duration) -> Option<Footprint> {
        let members = self.members();
        // The user's own script may stand between this process and the JVM.
        let jvm_index = members
            .iter()
            .position(|process| process.name() == "java")
            .unwrap_or(0);
        let (jvm, nodes) = members[jvm_index..].split_first()?;

        let node_bytes: u64 = nodes.iter().map(|node| node.memory()).sum();
        Some(Footprint {
            cores: self.cpu().checked_sub(cpu_before)?.div_duration_f64(period),
            memory_bytes: jvm.memory().max(JVM_BYTES) + node_bytes,
            fixed_resource: nodes
                .iter()
                .find_map(|node| fixed_resource::held_by(node.pid().as_u32())),
        })
    }
}
