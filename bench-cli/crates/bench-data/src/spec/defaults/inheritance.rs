//! What a command has taken from the stored sweep, and what it has dropped.

use std::path::Path;

use bench_evidence::options::shell;

use super::table::{Kind, Reason};

/// The stored values that differ from the defaults, and that the user has not typed.
#[derive(Clone, Debug, Default)]
pub struct Inheritance {
    taken: Vec<Flag>,
    dropped: Vec<(Flag, Reason)>,
}

#[derive(Clone, Debug)]
struct Flag {
    kind: Kind,
    words: Vec<String>,
}

impl Inheritance {
    /// Records that the flag with these `words` was taken.
    pub fn take(&mut self, kind: Kind, words: Vec<String>) {
        self.taken.push(Flag { kind, words });
    }

    pub(super) fn drop_flag(&mut self, kind: Kind, words: Vec<String>, reason: Reason) {
        self.dropped.push((Flag { kind, words }, reason));
    }

    /// Leaves out a flag whose default depends on the machine or on the node, once that default is known.
    pub fn omit_default(&mut self, flag: &str, default: &str) {
        self.taken.retain(|taken| taken.words != [flag, default]);
    }

    /// Moves the taken value of `flag` into an inheritance of its own.
    pub fn split_off(&mut self, flag: &str) -> Inheritance {
        let is_named = |taken: &mut Flag| taken.words[0] == flag;
        Inheritance {
            taken: self.taken.extract_if(.., is_named).collect(),
            dropped: Vec::new(),
        }
    }

    /// Returns whether the stored value of `flag` was taken.
    pub fn has_taken(&self, flag: &str) -> bool {
        self.taken.iter().any(|taken| taken.words[0] == flag)
    }

    /// Returns whether the stored value of `flag` was dropped.
    pub fn has_dropped(&self, flag: &str) -> bool {
        self.dropped
            .iter()
            .any(|(dropped, _)| dropped.words[0] == flag)
    }

    /// Returns the taken flags, as the words of a command line.
    pub fn taken_words(&self) -> Vec<String> {
        self.taken
            .iter()
            .flat_map(|flag| flag.words.clone())
            .collect()
    }

    /// Returns the part about the flags of these `kinds`.
    pub fn of_kinds(&self, kinds: &[Kind]) -> Inheritance {
        let mut part = self.clone();
        part.taken.retain(|flag| kinds.contains(&flag.kind));
        part.dropped.retain(|(flag, _)| kinds.contains(&flag.kind));
        part
    }

    /// Formats a line with the flags that were taken from `folder`, and one for each reason to drop others.
    pub fn lines(&self, folder: &Path) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.taken.is_empty() {
            let flags = shell::join(&self.taken_words());
            lines.push(format!("From {}: {flags}", folder.display()));
        }

        let mut by_reason: Vec<(&Reason, Vec<String>)> = Vec::new();
        for (flag, reason) in &self.dropped {
            match by_reason.iter_mut().find(|(known, _)| *known == reason) {
                Some((_, words)) => words.extend_from_slice(&flag.words),
                None => by_reason.push((reason, flag.words.clone())),
            }
        }
        for (reason, words) in by_reason {
            lines.push(format!(
                "Not kept: {}, because {reason}",
                shell::join(&words)
            ));
        }
        lines
    }
}
