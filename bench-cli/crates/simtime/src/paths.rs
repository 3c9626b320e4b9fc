//! The paths that programs use, from which a caller can tell that one simulation met the files of another.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::path::PathBuf;

/// How the programs of a machine have used a path.
#[derive(Clone, Debug)]
pub struct PathUse {
    /// The file that was there before the simulation, if there was one and it has not been truncated unseen.
    pub before: Option<Metadata>,
    /// The lowest index among the programs that have read that file, or seen that it exists.
    pub finder: Option<usize>,
    /// Whether a program has tried to create or write the file.
    pub is_written: bool,
    /// Whether a program has tried to read the file, or asked whether it exists.
    pub is_read: bool,
    /// Like `is_read`, but an attempt to create a new file does not count. `mktemp` tries names until one is free.
    pub is_input: bool,
    /// Whether a program has created, modified, renamed or removed the file. Opening it for reading and writing does not count.
    pub is_changed: bool,
}

/// What a system call does with a path.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Intent {
    /// The result depends on whether the file exists, or on its content.
    pub(crate) looks: bool,
    pub(crate) writes: bool,
    pub(crate) truncates: bool,
    /// The call changes the file, or can only serve to change it.
    pub(crate) changes: bool,
    /// The call creates the file, and fails if it exists.
    pub(crate) claims: bool,
}

impl Intent {
    pub(crate) const LOOK: Intent = Intent {
        looks: true,
        writes: false,
        truncates: false,
        changes: false,
        claims: false,
    };

    /// Renames or removes the file, or renames another over it.
    pub(crate) const MOVE: Intent = Intent {
        looks: false,
        writes: true,
        truncates: false,
        changes: true,
        claims: false,
    };
}

#[derive(Default)]
pub(crate) struct PathTable(pub(crate) BTreeMap<PathBuf, PathUse>);

impl PathTable {
    /// Records a call. `old` is the file at `path`, if it has not changed since the simulation began.
    pub(crate) fn record(
        &mut self,
        path: PathBuf,
        old: Option<&Metadata>,
        program: usize,
        intent: Intent,
    ) {
        let unused = || PathUse {
            before: old.cloned(),
            finder: None,
            is_written: false,
            is_read: false,
            is_input: false,
            is_changed: false,
        };
        let used = self.0.entry(path).or_insert_with(unused);
        used.is_written |= intent.writes;
        used.is_read |= intent.looks;
        used.is_input |= intent.looks && !intent.claims;
        used.is_changed |= intent.changes;
        if intent.truncates && used.finder.is_none() {
            used.before = None;
        }
        if intent.looks && used.before.is_some() {
            used.finder = Some(used.finder.map_or(program, |first| first.min(program)));
        }
    }
}
