//! Finds the source files of a Go executable.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bench_runner::listing;
use memchr::{memmem, memrchr};

use super::FILE_LIST;
use super::source::Source;

/// Files of package `main` in one folder.
pub(super) struct Files {
    pub(crate) folder: PathBuf,
    sources: BTreeMap<String, Source>,
}

impl Files {
    /// Finds the files that have code in `executable`. If `-trimpath` has removed their folder, takes the
    /// first of `guesses` that has them all.
    pub(super) fn linked(executable: &[u8], guesses: &[&Path]) -> Option<Files> {
        // The line table, which stripping keeps, has NUL-terminated paths.
        let paths = memmem::find_iter(executable, b".go\0").filter_map(|end| {
            let start = memrchr(0, &executable[..end])? + 1;
            str::from_utf8(&executable[start..end + ".go".len()])
                .ok()
                .map(Path::new)
        });
        let (absolute, mut trimmed): (Vec<_>, Vec<_>) = paths.partition(|path| path.is_absolute());
        if let Some(folder) = absolute
            .iter()
            .find(|path| read(path).is_some())
            .and_then(|path| path.parent())
        {
            let sources = absolute.iter().filter(|path| path.parent() == Some(folder));
            let sources = sources.filter_map(|path| read(path)).collect();
            return Some(Files {
                folder: folder.to_owned(),
                sources,
            });
        }
        trimmed.retain(|path| {
            [".", FILE_LIST]
                .iter()
                .any(|folder| path.parent() == Some(Path::new(folder)))
        });
        guesses.iter().find_map(|folder| {
            let sources = trimmed
                .iter()
                .map(|path| read(&folder.join(path.file_name()?)));
            let sources: BTreeMap<_, _> = sources.collect::<Option<_>>()?;
            (!sources.is_empty()).then(|| Files {
                folder: folder.to_path_buf(),
                sources,
            })
        })
    }

    /// Adds the files that left no code in the executable, such as those with only types or constants. Go does
    /// not record them, so this takes all that fit, or only those in use if the folder has several programs.
    ///
    /// Returns the pairs of an added file and another that could have been built in its place.
    pub(super) fn add_unlinked(&mut self) -> Vec<(String, String)> {
        let is_source = |name: &str| {
            name.ends_with(".go") && !name.ends_with("_test.go") && !name.starts_with(['.', '_'])
        };
        let paths = listing::paths(&self.folder).into_iter();
        let paths = paths.filter(|path| {
            path.file_name()
                .and_then(|name| name.to_str())
                .is_some_and(is_source)
        });
        let mut others: BTreeMap<_, _> = paths.filter_map(|path| read(&path)).collect();
        others.retain(|name, _| !self.sources.contains_key(name));
        let is_only_program = !others.values().any(Source::has_main);
        // The linker would have kept an `init`, so such a file was not built.
        others.retain(|_, other| {
            !other.has_init()
                && !self
                    .sources
                    .values()
                    .any(|linked| linked.conflicts_with(other))
        });

        let mut alternatives = Vec::new();
        loop {
            let used = others
                .iter()
                .find(|(_, other)| other.is_used_by(self.sources.values()));
            let next = used.or_else(|| others.first_key_value().filter(|_| is_only_program));
            let next = next.map(|(name, _)| name.clone());
            let Some((name, source)) = next.and_then(|name| others.remove_entry(&name)) else {
                return alternatives;
            };
            let conflicting = others.extract_if(.., |_, other| other.conflicts_with(&source));
            alternatives.extend(conflicting.map(|(other, _)| (name.clone(), other)));
            self.sources.insert(name, source);
        }
    }

    pub(super) fn names(&self) -> Vec<String> {
        // Go would take a name that begins with a dash for a flag.
        let argument = |name: &String| {
            if name.starts_with('-') {
                format!("./{name}")
            } else {
                name.clone()
            }
        };
        self.sources.keys().map(argument).collect()
    }
}

/// Returns the name and content of a file, if it belongs to package `main`.
fn read(path: &Path) -> Option<(String, Source)> {
    Some((
        path.file_name()?.to_str()?.to_owned(),
        Source::parse(&fs::read_to_string(path).ok()?)?,
    ))
}
