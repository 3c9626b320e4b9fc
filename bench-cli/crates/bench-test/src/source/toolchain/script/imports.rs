//! Which modules a script imports, judged by their names.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::source::tree::{parent, read, stem};

/// Returns the words of the lines with which `file` imports something.
pub(super) fn words(file: &Path) -> BTreeSet<String> {
    let text = read(file);
    let lines =
        text.lines().filter(|line| ["import", "require", "from "].iter().any(|word| line.contains(word)));
    let words =
        lines.flat_map(|line| line.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter)));
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Returns those of `modules` that `file` imports. Of modules with the same name, the nearest counts.
pub(super) fn direct(file: &Path, modules: &[PathBuf]) -> Vec<PathBuf> {
    let has_name = |module: &Path, word: &str| match module.file_stem().and_then(|name| name.to_str()) {
        Some("__init__" | "index") => stem(parent(module)) == word,
        name => name == Some(word),
    };
    let nearness =
        |module: &&PathBuf| module.components().zip(file.components()).take_while(|(a, b)| a == b).count();
    let nearest = |word: String| {
        modules.iter().filter(|module| *module != file && has_name(module, &word)).max_by_key(nearness)
    };
    words(file).into_iter().filter_map(nearest).cloned().collect()
}

/// Returns `script`, and all that `imported` leads to from there, breadth first.
pub(super) fn closure(script: &Path, mut imported: impl FnMut(&Path) -> Vec<PathBuf>) -> Vec<PathBuf> {
    let (mut code, mut next) = (vec![script.to_owned()], 0);
    while let Some(file) = code.get(next).cloned() {
        for module in imported(&file) {
            if !code.contains(&module) {
                code.push(module);
            }
        }
        next += 1;
    }
    code
}
