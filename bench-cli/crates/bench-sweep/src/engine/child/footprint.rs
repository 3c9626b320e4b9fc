//! Measures what a run of Maelstrom takes of the machine while its clients send operations.
//!
//! The processor time of a whole run would not do: two thirds of it go into the JVM's start and its analysis, which no
//! figure depends on, and it is known only after the next runs should have started.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessesToUpdate, System, UpdateKind};

use super::fixed_resource;
use crate::engine::Phase;

/// The memory of Maelstrom's JVM at its peak, which comes in the analysis of a run with the settings of challenge 3e.
pub(crate) const JVM_BYTES: u64 = 850 << 20;

/// The share of the time limit after which the measurement ends. Some workloads kill their nodes right after the limit.
const MEASURED_SHARE: f64 = 0.9;

#[derive(Clone, Debug)]
pub(crate) struct Footprint {
    /// The average number of cores that the JVM and the nodes keep busy.
    pub(crate) cores: f64,
    pub(crate) memory_bytes: u64,
    /// Something that a node holds, and that the same node of another run would want too, such as `port 8080`.
    pub(crate) fixed_resource: Option<String>,
}

pub(super) struct Meter {
    time_limit: Duration,
    run_folder: PathBuf,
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
    pub(crate) fn new(time_limit: Duration, run_folder: &Path) -> Meter {
        Meter {
            time_limit,
            // The kernel names an open file by its canonical path.
            run_folder: run_folder
                .canonicalize()
                .unwrap_or_else(|_| run_folder.to_owned()),
            state: State::Waiting,
        }
    }

    /// Follows the run whose first process is `leader`. Returns its footprint once, by the end of its operations.
    pub(crate) fn poll(&mut self, leader: u32, phase: Phase) -> Option<Footprint> {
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
                ProcessTree::read(leader).footprint(
                    cpu_before,
                    since.elapsed().min(self.time_limit),
                    &self.run_folder,
                )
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
        let mut system = System::new().expect("sysinfo supports Linux and macOS");
        let details = ProcessRefreshKind::nothing()
            .without_tasks()
            .with_cmd(UpdateKind::OnlyIfNotSet)
            .with_cpu()
            .with_memory();
        system.refresh_processes_specifics(ProcessesToUpdate::All, true, details);
        ProcessTree {
            system,
            root: Pid::from_u32(root),
        }
    }

    /// Lists `root` and its descendants, parents before their children.
    fn members(&self, root: Pid) -> Vec<&Process> {
        let mut members = Vec::from_iter(self.system.process(root));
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
            self.members(self.root)
                .iter()
                .map(|process| process.accumulated_cpu_time())
                .sum(),
        )
    }

    /// Lists the JVMs below `parent` that have no other JVM between it and them.
    fn jvms_below(&self, parent: Pid) -> Vec<&Process> {
        let processes = self.system.processes().values();
        processes
            .filter(|process| process.parent() == Some(parent))
            .flat_map(|child| {
                if is_jvm(child) {
                    vec![child]
                } else {
                    self.jvms_below(child.pid())
                }
            })
            .collect()
    }

    /// Finds the process that starts the nodes. The user's script may have started others above it and beside it.
    fn maelstrom(&self) -> Option<&Process> {
        let root = self.system.process(self.root)?;
        let size = |process: &Process| self.members(process.pid()).len();
        let outermost = if is_jvm(root) {
            Some(root)
        } else {
            let jvms = self.jvms_below(self.root).into_iter();
            jvms.max_by_key(|jvm| (has_test_arguments(jvm), size(jvm)))
        };
        let Some(mut jvm) = outermost else {
            // A stand-in has no JVM, and that of a container may descend from a daemon.
            let mut members = self.members(self.root).into_iter();
            return members
                .rfind(|process| has_test_arguments(process))
                .or(Some(root));
        };

        // A launcher such as Leiningen starts one further JVM, and may pass the arguments in a file. Nodes in Java are
        // several JVMs, or one without children.
        while let [inner] = self.jvms_below(jvm.pid())[..]
            && (has_test_arguments(inner) || size(inner) > 1)
        {
            jvm = inner;
        }
        Some(jvm)
    }

    fn footprint(
        &self,
        cpu_before: Duration,
        period: Duration,
        run_folder: &Path,
    ) -> Option<Footprint> {
        let maelstrom = self.maelstrom()?;
        let nodes = &self.members(maelstrom.pid())[1..];

        let members = self.members(self.root);
        let bytes_now: u64 = members.iter().map(|process| process.memory()).sum();
        Some(Footprint {
            cores: self.cpu().checked_sub(cpu_before)?.div_duration_f64(period),
            memory_bytes: bytes_now + JVM_BYTES.saturating_sub(maelstrom.memory()),
            fixed_resource: nodes
                .iter()
                .find_map(|node| fixed_resource::held_by(node.pid().as_u32(), run_folder)),
        })
    }
}

fn is_jvm(process: &Process) -> bool {
    process.name() == "java"
}

fn has_test_arguments(process: &Process) -> bool {
    process.cmd().iter().any(|argument| argument == "--bin")
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::process::{Command, Stdio};

    use bench_runner::system::IS_LINUX;

    use super::*;

    /// Runs `script` beside a shell named `java`, and returns whether a node holds a fixed resource. `hold FILE` keeps a
    /// file open, and `idle` only waits. The script must start one of each.
    fn finds_collision(script: &str) -> bool {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        fs::create_dir(root.join("run")).unwrap();
        symlink("/bin/sh", root.join("java")).unwrap();
        fs::write(root.join("hold"), "exec 3>$1; : >held; read line <&9").unwrap();
        fs::write(root.join("idle"), ": >idles; read line <&9").unwrap();
        let mut shell = Command::new("sh")
            .args(["-c", &format!("exec 9<&0; {script}; wait")])
            .current_dir(&root)
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        while !root.join("held").exists() || !root.join("idles").exists() {
            std::thread::sleep(Duration::from_millis(5));
        }

        let tree = ProcessTree::read(shell.id());
        let footprint = tree.footprint(Duration::ZERO, Duration::from_secs(1), &root.join("run"));
        shell.wait().unwrap();
        footprint.unwrap().fixed_resource.is_some()
    }

    #[test]
    fn only_descendants_of_maelstroms_jvm_are_nodes() {
        if !IS_LINUX {
            return;
        }
        for (script, collides) in [
            ("./java -c 'sh idle; :' | sh hold out", false),
            ("./java -c 'sh idle; :' | (sh hold out; :)", false),
            ("sh -c 'sh idle; :' --bin | sh hold out", false),
            ("./java -c './java hold out --bin & sh idle; wait'", false),
            (
                r#"./java -c './java -c "sh idle & . ./hold" java out; :'"#,
                false,
            ),
            ("./java -c 'sh hold run/state; :' | sh idle", false),
            ("./java -c 'sh hold state; :' | sh idle", true),
            ("./java -c './java hold state; :' | sh idle", true),
            ("./java -c './java hold state & ./java idle; wait'", true),
            (
                r#"./java -c './java -c "sh hold state & sh idle; wait"; :'"#,
                true,
            ),
        ] {
            assert_eq!(finds_collision(script), collides, "{script}");
        }
    }
}
