//! State that the programs of one simulation share.

use std::collections::{HashMap, HashSet};
use std::fs::{File, Metadata};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use crate::disk::{Disk, FileId, LostChange, Unreachable};
use crate::paths::{Intent, PathTable, PathUse};
use crate::shortcut::{self, Shortcut};
use crate::trace_folder::TraceFolder;

/// Whether the programs of a machine may run ahead of each other in simulated time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Schedule {
    /// In parallel, each at its own simulated time. This is only exact while no program writes a file that
    /// another one uses.
    #[default]
    Parallel,
    /// One at a time, in the order of simulated time.
    Lockstep,
}

/// The machine on which several programs run. Clones refer to the same machine.
#[derive(Clone, Default)]
pub struct Machine(Arc<Shared>);

#[derive(Default)]
struct Shared {
    schedule: Schedule,
    is_interrupted: Option<Box<dyn Fn() -> bool + Send + Sync>>,
    is_cancelled: AtomicBool,
    needs_lockstep: AtomicBool,
    has_go_program: AtomicBool,
    is_go_stdin_noticed: AtomicBool,
    /// The bits of the shortcuts that [`Machine::disable`] has switched off.
    disabled: AtomicU8,
    traces: TraceFolder,
    /// The real time at which the first program started, in nanoseconds since the epoch.
    boot_time: OnceLock<i128>,
    tables: Mutex<Tables>,
    disk: OnceLock<Mutex<Disk>>,
    /// See [`Machine::include`].
    dependencies: OnceLock<Vec<String>>,
    /// See [`Machine::set_start_date`].
    start_date: OnceLock<u64>,
    /// See [`Machine::add_relay`].
    relay: OnceLock<Relay>,
}

struct Relay {
    executable: PathBuf,
    child: PathBuf,
}

#[derive(Default)]
struct Tables {
    files: HashMap<FileId, FileState>,
    paths: PathTable,
    /// Maps the virtual ID of each live process to the index of its program.
    owners: HashMap<i32, usize>,
    programs: HashSet<usize>,
    first_poller: Option<usize>,
}

/// How a program uses a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    /// The program writes or locks the file.
    Write,
}

#[derive(Default)]
struct FileState {
    first_user: Option<usize>,
    is_shared: bool,
    is_written: bool,
    /// Whether a traced call has modified the file, or mapped it for writing.
    is_modified: bool,
    has_been_locked: bool,
    claimant: Option<usize>,
    /// The simulated time of the last modification.
    modified: Option<u64>,
    /// The real modification time that `stat` last reported. If it changes, an untraced call modified the
    /// file.
    real_timestamp: Option<i128>,
}

impl Machine {
    /// Creates a machine. Its programs stop within milliseconds once `is_interrupted` returns true.
    pub fn new(
        schedule: Schedule,
        is_interrupted: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Machine {
        Machine(Arc::new(Shared {
            schedule,
            is_interrupted: Some(Box::new(is_interrupted)),
            ..Shared::default()
        }))
    }

    /// Returns how the caller runs this machine's programs, as passed to [`Machine::new`].
    pub fn schedule(&self) -> Schedule {
        self.0.schedule
    }

    /// Makes all current and future calls of [`Program::run`](crate::Program::run) fail.
    pub fn cancel(&self) {
        self.0.is_cancelled.store(true, Ordering::Relaxed);
    }

    /// Returns whether a program failed because it shares a file with another. The simulation can be repeated
    /// with [`Schedule::Lockstep`].
    pub fn needs_lockstep(&self) -> bool {
        self.0.needs_lockstep.load(Ordering::Relaxed)
    }

    /// Returns the lowest index among the programs that have busy-waited for so long that their clocks
    /// advanced in large steps, which makes their timers less precise.
    pub fn first_poller(&self) -> Option<usize> {
        self.tables().first_poller
    }

    /// Switches shortcuts off, in addition to those in `SIMTIME_DISABLE`. Call this before any program starts.
    pub fn disable(&self, shortcuts: impl IntoIterator<Item = Shortcut>) {
        for shortcut in shortcuts {
            self.0.disabled.fetch_or(shortcut.bit(), Ordering::Relaxed);
        }
    }

    /// Returns whether a shortcut is switched on.
    pub fn allows(&self, shortcut: Shortcut) -> bool {
        let by_variable = shortcut::DISABLED.as_ref().copied().unwrap_or_default();
        (self.0.disabled.load(Ordering::Relaxed) | by_variable) & shortcut.bit() == 0
    }

    /// Returns whether a program has run with a shortcut that changes what its runtime does.
    pub fn has_changed_runtime(&self) -> bool {
        let shortcuts = [Shortcut::GoStdin, Shortcut::GoSysmon, Shortcut::GoStack];
        self.0.has_go_program.load(Ordering::Relaxed)
            && shortcuts.into_iter().any(|one| self.allows(one))
    }

    /// Returns whether a program has used its standard input in a way that [`Shortcut::GoStdin`] changes. The
    /// simulation goes on, but is only exact if it is repeated without that shortcut.
    pub fn is_go_stdin_noticed(&self) -> bool {
        self.0.is_go_stdin_noticed.load(Ordering::Relaxed)
    }

    /// Returns the absolute paths that programs have written or found, in sorted order.
    pub fn used_paths(&self) -> Vec<(PathBuf, PathUse)> {
        use std::os::unix::fs::MetadataExt as _;

        let tables = self.tables();
        let is_modified = |file: &Metadata| {
            let state = tables.files.get(&(file.dev(), file.ino()));
            state.is_some_and(|state| state.is_modified)
        };

        let mut paths = Vec::from_iter(tables.paths.0.clone());
        for (_, used) in paths.iter_mut().filter(|(_, used)| used.is_written) {
            used.is_changed |= used.before.as_ref().is_none_or(is_modified);
        }
        paths
    }

    /// Adds a comment line to a program's trace, if `SIMTIME_TRACE` is set.
    pub fn annotate_trace(&self, program: usize, comment: impl std::fmt::Display) {
        // A trace that cannot be written is reported when the program starts.
        if let Ok(Some(mut file)) = self.open_trace(program) {
            let _ = writeln!(file, "# {comment}");
        }
    }

    /// Keeps track of what programs have not synced below `directory`. Call this before any program starts.
    pub fn track_disk(&self, directory: &Path) -> io::Result<()> {
        let root = directory.canonicalize()?;
        self.0.disk.get_or_init(|| Mutex::new(Disk::new(root)));
        Ok(())
    }

    /// Sets whether a program that has used up its outputs runs on, until it has made a write that can tear.
    pub fn await_tear(&self, program: usize, is_awaited: bool) {
        self.disk()
            .into_iter()
            .for_each(|mut disk| disk.await_tear(program, is_awaited));
    }

    /// Takes from the tracked files of a killed program some of what it had not synced, as `seed` decides.
    pub fn lose_power(&self, program: usize, seed: u64) -> io::Result<Vec<LostChange>> {
        self.disk()
            .map_or_else(|| Ok(Vec::new()), |mut disk| disk.lose_power(program, seed))
    }

    /// Returns the unsynced files that a power loss left as they were, and that a program read afterwards. Paths below
    /// the tracked directory are relative to it.
    pub fn unreached_state(&self) -> Vec<(Unreachable, PathBuf)> {
        self.disk()
            .map(|disk| disk.unreached_state())
            .unwrap_or_default()
    }

    /// Adds sites in the dependencies whose source paths contain one of `names`. Call this before any program starts.
    pub fn include(&self, names: Vec<String>) {
        self.0.dependencies.get_or_init(|| names);
    }

    /// Sets the Unix time at simulated time 0, instead of 1 January 2026. Call this before any program starts.
    pub fn set_start_date(&self, unix_seconds: u64) {
        self.0.start_date.get_or_init(|| unix_seconds);
    }

    /// Says that `executable` starts `child`, and passes its standard input on without ever blocking in a read. The
    /// shortcuts for the child's runtime then apply as if it were started directly.
    pub fn add_relay(&self, executable: &Path, child: &Path) {
        self.0.relay.get_or_init(|| Relay {
            executable: executable.to_owned(),
            child: child.to_owned(),
        });
    }

    /// Returns the executable that does the work of a program that is started as `executable`.
    pub(crate) fn behind_relay<'a>(&'a self, executable: &'a Path) -> &'a Path {
        match self.0.relay.get() {
            Some(relay) if relay.executable == executable => &relay.child,
            _ => executable,
        }
    }

    /// Returns `CLOCK_REALTIME` at simulated time 0, in nanoseconds.
    pub(crate) fn start_date(&self) -> u64 {
        const JANUARY_2026: u64 = 1_767_225_600;
        self.0.start_date.get().unwrap_or(&JANUARY_2026) * 1_000_000_000
    }

    pub(crate) fn dependencies(&self) -> &[String] {
        self.0.dependencies.get().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn disk(&self) -> Option<MutexGuard<'_, Disk>> {
        self.0
            .disk
            .get()
            .map(|disk| disk.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn open_trace(&self, program: usize) -> io::Result<Option<File>> {
        self.0.traces.open(program)
    }

    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.0.tables.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.0.is_cancelled.load(Ordering::Relaxed)
            || self.0.is_interrupted.as_ref().is_some_and(|is| is())
    }

    pub(crate) fn add_program(&self, program: usize, real_time: i128) {
        self.0.boot_time.get_or_init(|| real_time);
        self.tables().programs.insert(program);
    }

    pub(crate) fn add_go_program(&self) {
        self.0.has_go_program.store(true, Ordering::Relaxed);
    }

    pub(crate) fn notice_go_stdin(&self) {
        self.0
            .is_go_stdin_noticed
            .fetch_or(self.allows(Shortcut::GoStdin), Ordering::Relaxed);
    }

    pub(crate) fn use_path(
        &self,
        path: PathBuf,
        old: Option<&Metadata>,
        program: usize,
        intent: Intent,
    ) {
        self.tables().paths.record(path, old, program, intent);
    }

    pub(crate) fn program_count(&self) -> usize {
        self.tables().programs.len()
    }

    pub(crate) fn add_poller(&self, program: usize) {
        let mut tables = self.tables();
        tables.first_poller = Some(
            tables
                .first_poller
                .map_or(program, |first| first.min(program)),
        );
    }

    pub(crate) fn set_owner(&self, pid: i32, program: Option<usize>) {
        match program {
            Some(program) => self.tables().owners.insert(pid, program),
            None => self.tables().owners.remove(&pid),
        };
    }

    pub(crate) fn has_process(&self, pid: i32) -> bool {
        self.tables().owners.contains_key(&pid)
    }

    /// Records the use of a file. Returns false if the result would depend on the order of parallel programs.
    pub(crate) fn use_file(&self, file: FileId, program: usize, access: Access) -> bool {
        let mut tables = self.tables();
        let state = tables.files.entry(file).or_default();
        state.is_shared |= *state.first_user.get_or_insert(program) != program;
        state.is_written |= access == Access::Write;
        let is_race = state.is_shared && state.is_written && self.0.schedule == Schedule::Parallel;
        self.0.needs_lockstep.fetch_or(is_race, Ordering::Relaxed);
        !is_race
    }

    /// Returns whether a program may empty a file from before the simulation, in order to save it again. If another program
    /// turned out to use it too, the simulation would end before the file is written, and its content would be lost.
    pub(crate) fn may_truncate(&self, file: FileId) -> bool {
        let tables = self.tables();
        let is_read = tables
            .files
            .get(&file)
            .is_some_and(|state| state.first_user.is_some());
        let is_at_risk =
            is_read && tables.programs.len() > 1 && self.0.schedule == Schedule::Parallel;
        self.0
            .needs_lockstep
            .fetch_or(is_at_risk, Ordering::Relaxed);
        !is_at_risk
    }

    /// Records an attempt to lock a file. Returns whether the file has ever been locked on this machine.
    pub(crate) fn lock_file(&self, file: FileId, is_locked: bool) -> bool {
        let mut tables = self.tables();
        let state = tables.files.entry(file).or_default();
        state.has_been_locked |= is_locked;
        state.has_been_locked
    }

    /// Records that a file was created, and discards the state of any deleted file with the same inode
    /// number.
    pub(crate) fn create_file(&self, file: FileId) {
        self.tables().files.remove(&file);
    }

    /// Reserves a named pipe or a futex's shared memory for one program, since threads of different programs
    /// cannot wait for each other. Returns false if another program has reserved it.
    pub(crate) fn claim_file(&self, file: FileId, program: usize) -> bool {
        *self
            .tables()
            .files
            .entry(file)
            .or_default()
            .claimant
            .get_or_insert(program)
            == program
    }

    pub(crate) fn modify_file(&self, file: FileId, now: u64) {
        let mut tables = self.tables();
        let state = tables.files.entry(file).or_default();
        (state.modified, state.real_timestamp) = (Some(now), None);
        state.is_modified = true;
    }

    /// Records that a file can be modified through memory, without a further call.
    pub(crate) fn map_for_writing(&self, file: FileId) {
        self.tables().files.entry(file).or_default().is_modified = true;
    }

    /// Returns whether a real timestamp falls within this simulation.
    pub(crate) fn is_since_boot(&self, real_timestamp: i128, real_time: i128) -> bool {
        self.0
            .boot_time
            .get()
            .is_some_and(|boot| (*boot..=real_time).contains(&real_timestamp))
    }

    /// Returns the simulated time of a file's last modification. An untraced modification is dated `now`.
    pub(crate) fn modification_time(&self, file: FileId, real_timestamp: i128, now: u64) -> u64 {
        let mut tables = self.tables();
        let state = tables.files.entry(file).or_default();
        if state
            .real_timestamp
            .replace(real_timestamp)
            .is_some_and(|seen| seen != real_timestamp)
        {
            state.modified = None;
        }
        *state.modified.get_or_insert(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_needs_lockstep_if_it_is_written_and_shared_in_any_order() {
        use Access::{Read, Write};
        for (uses, is_race) in [
            ([(0, Read), (1, Read)], false),
            ([(0, Write), (0, Read)], false),
            ([(0, Write), (1, Read)], true),
            ([(0, Read), (1, Write)], true),
        ] {
            for schedule in [Schedule::Parallel, Schedule::Lockstep] {
                let machine = Machine::new(schedule, || false);
                let is_exact = uses
                    .iter()
                    .all(|&(program, access)| machine.use_file((1, 1), program, access));
                assert_eq!(
                    is_exact,
                    !is_race || schedule == Schedule::Lockstep,
                    "{uses:?}"
                );
                assert_eq!(machine.needs_lockstep(), !is_exact);
            }
        }
    }

    #[test]
    fn a_file_keeps_its_modification_time_until_it_changes() {
        let machine = Machine::default();
        machine.modify_file((1, 1), 5);
        assert_eq!(machine.modification_time((1, 1), 700, 8), 5);
        assert_eq!(machine.modification_time((1, 1), 700, 9), 5);
        assert_eq!(machine.modification_time((1, 1), 701, 10), 10);
    }
}
