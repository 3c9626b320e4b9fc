//! Attempts at a run. A simulated run starts again if it turns out that an optimisation may have changed it.
//!
//! Each attempt gets a new [`Testbed`]. [`shortcuts`] decides whether a crash is the simulation's fault, as [`date`] does, and
//! [`leftovers`] finds the files of earlier attempts that a new working directory does not hide. Before the first
//! attempt, [`wrapper`] lets a script build its node.

mod date;
mod leftovers;
mod shortcuts;
mod wrapper;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

use bench_evidence::config::TestConfig;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::store::Store;
use bench_evidence::store::log::Log;
use simtime::{Machine, Schedule, Shortcut};

use crate::program::directory::WorkingDirectory;

pub(super) use self::date::blame as blame_date;
pub use self::wrapper::FirstStart;
pub(super) use self::wrapper::{has_ended_in, start_once as start_wrapper_once};

/// The folder in a run's directory with the files that the nodes left in their working directory.
const FILES_FOLDER: &str = "node-files";

/// What earlier runs of this process have shown about a node.
#[derive(Default)]
struct NodeRecord {
    /// The headline of a crash that the shortcuts cause, or `None` if the first crash was the node's own.
    shortcut_crash: OnceLock<Option<String>>,
    /// The paths that the node has both read and written outside the folders of its runs.
    written: Mutex<BTreeSet<PathBuf>>,
    first_starts: wrapper::FirstStarts,
    /// The date with which the node starts, or `None` if its first crash at a start had another cause.
    working_date: OnceLock<Option<StartDate>>,
}

impl NodeRecord {
    fn of(node: &NodeCommand) -> Arc<NodeRecord> {
        /// The program, its modification time, and its arguments.
        type Key = (PathBuf, Option<SystemTime>, Vec<String>);
        static RECORDS: Mutex<BTreeMap<Key, Arc<NodeRecord>>> = Mutex::new(BTreeMap::new());
        let modified = node.bin.metadata().and_then(|file| file.modified()).ok();
        let key = (node.bin.clone(), modified, node.args.clone());
        Arc::clone(
            RECORDS
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .entry(key)
                .or_default(),
        )
    }
}

/// The optimisations that an attempt does without.
#[derive(Clone, Debug, Default, PartialEq)]
struct Precautions {
    is_lockstep: bool,
    is_stdin_blocking: bool,
    has_no_shortcuts: bool,
}

/// Where the nodes of one attempt run.
pub(super) struct Testbed {
    pub(super) machine: Machine,
    pub(super) directory: WorkingDirectory,
    precautions: Precautions,
    record: Arc<NodeRecord>,
    /// Whether the shortcuts have made a node of this attempt crash.
    has_shortcut_crash: Cell<bool>,
}

/// Calls `attempt` with a new testbed, until an attempt need not be [discarded](Testbed::is_discarded).
pub(super) fn until_exact<T>(spec: &TestConfig, attempt: impl FnMut(&Testbed) -> T) -> T {
    with_shortcuts(spec, None, attempt)
}

/// Like [`until_exact`]. Unless the caller decides, the nodes get the shortcuts as long as those have caused no crash.
pub(super) fn with_shortcuts<T>(
    spec: &TestConfig,
    has_no_shortcuts: Option<bool>,
    mut attempt: impl FnMut(&Testbed) -> T,
) -> T {
    let has_crashed = matches!(
        NodeRecord::of(&spec.node).shortcut_crash.get(),
        Some(Some(_))
    );
    let mut precautions = Precautions {
        has_no_shortcuts: has_no_shortcuts.unwrap_or(has_crashed),
        ..Precautions::default()
    };
    loop {
        let testbed = Testbed::new(spec, precautions);
        let outcome = attempt(&testbed);
        testbed.remember_written_paths(spec);
        if !testbed.is_discarded() {
            return outcome;
        }
        precautions = testbed.needed_precautions();
    }
}

impl Testbed {
    fn new(spec: &TestConfig, precautions: Precautions) -> Testbed {
        let schedule = if precautions.is_lockstep {
            Schedule::Lockstep
        } else {
            Schedule::Parallel
        };
        let machine = Machine::new(schedule, crate::signals::has_arrived);
        machine.set_start_date(spec.start_date().unix_seconds());
        machine.disable(precautions.is_stdin_blocking.then_some(Shortcut::GoStdin));
        if precautions.has_no_shortcuts {
            machine.disable(Shortcut::all());
        }
        Testbed {
            machine,
            directory: WorkingDirectory::new(&spec.node, spec.seed),
            precautions,
            record: NodeRecord::of(&spec.node),
            has_shortcut_crash: Cell::new(false),
        }
    }

    fn needed_precautions(&self) -> Precautions {
        Precautions {
            is_lockstep: self.precautions.is_lockstep || self.machine.needs_lockstep(),
            is_stdin_blocking: self.precautions.is_stdin_blocking
                || self.machine.is_go_stdin_noticed(),
            has_no_shortcuts: self.precautions.has_no_shortcuts || self.has_shortcut_crash.get(),
        }
    }

    /// Returns whether this attempt does not count, and another will follow.
    pub(super) fn is_discarded(&self) -> bool {
        self.needed_precautions() != self.precautions
    }

    /// Says in the log what this attempt does without, and why.
    pub(super) fn log_precautions(&self, spec: &TestConfig, log: &mut Log) -> io::Result<()> {
        if self.precautions.is_lockstep {
            log.quiet_line(
                "The run started again with one node running at a time, since nodes share a file",
            )?;
        }
        if self.precautions.is_stdin_blocking {
            log.quiet_line(
                "The run started again without the shortcut go-stdin, since a node uses the flags of its stdin",
            )?;
        }
        if let Some(Some(crash)) = self.record.shortcut_crash.get()
            && self.precautions.has_no_shortcuts
            && spec.clock == ClockKind::Simulated
        {
            log.line(&format!(
                "Nodes run without shortcuts, as with SIMTIME_DISABLE=all, since this happens only with them: {crash}"
            ))?;
        }
        Ok(())
    }

    /// Moves the files in the nodes' working directory to the run's directory. A failure does not affect the run.
    pub(super) fn keep_files(&self, store: &Store, log: &mut Log) -> io::Result<()> {
        let target = store.file(FILES_FOLDER);
        match self.directory.keep(&target) {
            Ok(false) => Ok(()),
            Ok(true) => log.line(&format!(
                "The files that the nodes wrote are in {}",
                target.display()
            )),
            Err(error) => log.line(&format!(
                "Not all files of the nodes are in {}: {error}",
                target.display()
            )),
        }
    }
}
