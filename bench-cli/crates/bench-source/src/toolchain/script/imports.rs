//! Which modules a script imports, judged by their names.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

use crate::tree::{parent, read, stem};

/// Returns the words of the statements with which `file` imports something.
pub(super) fn words(file: &Path) -> BTreeSet<String> {
    let mut words = BTreeSet::new();
    let mut is_open = false;
    for line in read(file).lines() {
        if is_open || begins_import(line) {
            is_open = line.trim_end().ends_with(['(', ',', '\\']);
            let pieces =
                line.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter));
            words.extend(pieces.filter(|word| !word.is_empty()).map(str::to_owned));
        }
    }
    words
}

/// A log message may have the word `from`, too, but neither at the start of its line nor before a path.
fn begins_import(line: &str) -> bool {
    line.trim_start().starts_with("from ")
        || ["import", "require", "from '", "from \""]
            .iter()
            .any(|word| line.contains(word))
}

/// Modules, by the name that imports them.
#[derive(Default)]
pub(super) struct Modules(HashMap<String, BTreeSet<PathBuf>>);

impl Modules {
    pub(crate) fn new(files: impl IntoIterator<Item = PathBuf>) -> Modules {
        let mut modules = Modules::default();
        modules.extend(files);
        modules
    }

    pub(crate) fn extend(&mut self, files: impl IntoIterator<Item = PathBuf>) {
        for file in files {
            let is_package = ["__init__", "index"].contains(&&*stem(&file));
            self.0
                .entry(stem(if is_package { parent(&file) } else { &file }))
                .or_default()
                .insert(file);
        }
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.values().flatten()
    }

    /// Returns the modules that `file` imports. Of those with the same name, the nearest counts.
    pub(crate) fn imported_by(&self, file: &Path) -> Vec<PathBuf> {
        let nearness = |module: &&PathBuf| {
            module
                .components()
                .zip(file.components())
                .take_while(|(a, b)| a == b)
                .count()
        };
        let nearest = |word: String| {
            self.0
                .get(&word)?
                .iter()
                .filter(|module| *module != file)
                .max_by_key(nearness)
        };
        words(file)
            .into_iter()
            .filter_map(nearest)
            .cloned()
            .collect()
    }
}

/// Returns `script`, and all that `imported` leads to from there, breadth first.
pub(super) fn closure(
    script: &Path,
    mut imported: impl FnMut(&Path) -> Vec<PathBuf>,
) -> Vec<PathBuf> {
    let mut code = vec![script.to_owned()];
    let mut seen = HashSet::from([script.to_owned()]);
    let mut next = 0;
    while let Some(file) = code.get(next).cloned() {
        code.extend(
            imported(&file)
                .into_iter()
                .filter(|module| seen.insert(module.clone())),
        );
        next += 1;
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_message_imports_nothing() {
        for line in [
            "from a.b \\",
            "} from './node.js';",
            "export * from \"./a.js\"",
            "x = require('a')",
        ] {
            assert!(begins_import(line), "{line}");
        }
        assert!(!begins_import("debug(`got a broadcast from ${src}`);"));
    }
}
