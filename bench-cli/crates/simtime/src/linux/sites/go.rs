//! The user's own lines in a Go executable.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;

use super::{Elf, Function, Row};
use crate::platform::runtimes::inline_tree::InlineTrees;
use crate::platform::runtimes::pclntab::Pclntab;

/// Ends the walk through a corrupt tree of inlined calls.
const MAX_INLINE_DEPTH: usize = 32;

/// Returns the functions and the rows, or `None` if the executable is not written in Go.
pub(super) fn read(elf: &Elf, included: &[String]) -> Option<(Vec<Function>, Vec<Row>)> {
    let table = Pclntab::new(elf)?;
    let trees = InlineTrees::new(elf, &table);
    let file_of = |name: &str| {
        let function = table
            .functions()
            .find(|function| function.name == name.as_bytes())?;
        table
            .files(&function)
            .first()
            .map(|(_, file)| String::from_utf8_lossy(file))
    };
    let (runtime, main) = (
        file_of("runtime.main")?,
        file_of("main.main").unwrap_or_default(),
    );
    let goroot = runtime.strip_suffix("runtime/proc.go")?;
    let mut paths: HashMap<&[u8], Option<Rc<Path>>> = HashMap::new();
    let (mut functions, mut rows) = (Vec::new(), Vec::<Row>::new());
    for function in table.functions() {
        let files = table
            .files(&function)
            .into_iter()
            .filter_map(|(range, file)| {
                let path = paths.entry(file).or_insert_with(|| {
                    let path = String::from_utf8_lossy(file);
                    is_own(&path, goroot, &main, included)
                        .then(|| Path::new(path.trim_start_matches("./")).into())
                });
                Some((range, path.clone()?))
            });
        let files: Vec<_> = files.collect();
        functions.push(Function {
            name: String::from_utf8_lossy(function.name).into(),
            range: function.range.clone(),
        });
        if files.is_empty() {
            continue;
        }
        let (lines, calls) = (table.lines(&function), table.inlined_calls(&function));
        let call_site = |address| {
            trees
                .as_ref()?
                .call_site(&table, &function, *value_at(&calls, address)?)
        };
        let starts = lines.iter().chain(&calls).map(|(range, _)| range.start);
        let starts: BTreeSet<u64> = starts
            .chain(files.iter().map(|(range, _)| range.start))
            .collect();
        let mut previous = None;
        for address in starts {
            // Inlined library code counts as the line that calls it. `mutex.Lock()` may have no other instruction
            // on its fast path.
            let mut callers = std::iter::successors(Some(address), |inner| call_site(*inner))
                .take(MAX_INLINE_DEPTH);
            let position =
                callers.find_map(|at| Some((value_at(&files, at)?, *value_at(&lines, at)?)));
            if std::mem::replace(&mut previous, position) == position {
                continue;
            }
            if let Some(last) = rows.last_mut() {
                last.end = last.end.min(address);
            }
            if let Some((path, line @ 1..)) = position {
                rows.push(Row {
                    address,
                    end: function.range.end,
                    path: Rc::clone(path),
                    line: line as u32,
                });
            }
        }
    }
    Some((functions, rows))
}

fn value_at<T>(stretches: &[(Range<u64>, T)], address: u64) -> Option<&T> {
    let (range, value) =
        stretches.get(stretches.partition_point(|(range, _)| range.end <= address))?;
    range.contains(&address).then_some(value)
}

/// `goroot` is the prefix of the standard library's paths, and `main` the file of `main.main`.
fn is_own(path: &str, goroot: &str, main: &str, included: &[String]) -> bool {
    let is_standard = if goroot.is_empty() {
        // With -trimpath, paths start with the import path. Those of the standard library have no domain.
        let root = path.split('/').next().unwrap_or_default();
        root == "cmd" || !root.contains('.') && main.split('/').next() != Some(root)
    } else {
        path.starts_with(goroot)
    };
    let is_dependency = ["@v", "/vendor/", "/usr/share/gocode/", "_cgo_"]
        .iter()
        .any(|part| path.contains(part));
    path.ends_with(".go")
        && !is_standard
        && (!is_dependency || super::dependencies::is_included(path, included))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standard_library_and_modules_are_not_own_code() {
        for (path, goroot, expected) in [
            ("/home/a/node/raft/log.go", "/usr/lib/go/src/", true),
            ("/usr/lib/go/src/sync/mutex.go", "/usr/lib/go/src/", false),
            (
                "/home/a/go/pkg/mod/github.com/b/c@v1.0.0/c.go",
                "/usr/lib/go/src/",
                false,
            ),
            (
                "/home/a/node/vendor/github.com/b/c/c.go",
                "/usr/lib/go/src/",
                false,
            ),
            ("<autogenerated>", "/usr/lib/go/src/", false),
            ("node/raft/log.go", "", true),
            ("./main.go", "", true),
            ("sync/mutex.go", "", false),
            ("github.com/b/c@v1.0.0/c.go", "", false),
        ] {
            assert_eq!(
                is_own(path, goroot, "node/main.go", &[]),
                expected,
                "{path}"
            );
        }
    }
}
