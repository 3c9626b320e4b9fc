//! The versions of a sweep: one for each edit of its node.
//!
//! The latest is in the folder that the user names, such as `results/mine`. Earlier ones lie beside it, as `mine.v1`,
//! `mine.v2` and so on. They only ever move by a rename, so a kill at any moment loses none.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_test::options::usage::SOURCE_VARIABLE;
use bench_test::source::Source;

use super::origin::Origin;
use super::prepared::has_runs;
use super::{CSV_FILE, Options, differences, folder, kept_node};
use crate::analysis::SweepRuns;
use crate::record::csv_file;
use crate::spec::description::SourceTable;
use crate::spec::file::SPEC_FILE;
use crate::spec::{Node, SweepSpec};

/// One step of giving a folder to the node as it is now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    pub from: PathBuf,
    pub to: PathBuf,
}

impl Rename {
    pub fn execute(&self) -> anyhow::Result<()> {
        let Rename { from, to } = self;
        fs::rename(from, to).with_context(|| {
            format!("cannot move {} to {}; give another --out or --name", from.display(), to.display())
        })
    }
}

fn version(directory: &Path, number: u64) -> PathBuf {
    let mut name = directory.file_name().unwrap_or_default().to_owned();
    name.push(format!(".v{number}"));
    directory.with_file_name(name)
}

fn siblings(directory: &Path) -> Vec<PathBuf> {
    let entries = folder::files_in(&Path::new(".").join(directory.with_file_name("")));
    entries.iter().filter_map(|entry| Some(directory.with_file_name(entry.file_name()?))).collect()
}

/// Lists the numbers whose names are taken, by a sweep or by anything else, in ascending order.
fn numbers(directory: &Path) -> Vec<u64> {
    let mut numbers = Vec::new();
    for sibling in siblings(directory) {
        let number = sibling.extension().and_then(|end| end.to_str()?.strip_prefix('v')?.parse::<u32>().ok());
        numbers.extend(number.map(u64::from).filter(|number| version(directory, *number) == sibling));
    }
    numbers.sort_unstable();
    numbers
}

/// Lists the earlier versions of the sweep in `directory`, oldest first.
pub fn earlier(directory: &Path) -> Vec<PathBuf> {
    let versions = numbers(directory).into_iter().map(|number| version(directory, number));
    versions.filter(|version| version.join(SPEC_FILE).exists()).collect()
}

pub fn has_rows(directory: &Path) -> bool {
    directory.join(CSV_FILE).metadata().is_ok_and(|csv| csv.len() > 0)
}

/// Finds the sweep to compare with: the latest version that has rows, or without a name the latest beside `directory`. It
/// has the node, the settings and the engine of `spec`.
pub fn predecessor(directory: &Path, spec: &SweepSpec, is_named: bool) -> Option<PathBuf> {
    let mut sweeps = if is_named { earlier(directory) } else { siblings(directory) };
    if !is_named {
        sweeps
            .sort_by_cached_key(|sweep| sweep.join(CSV_FILE).metadata().and_then(|csv| csv.modified()).ok());
    }
    sweeps.into_iter().rfind(|sweep| sweep != directory && has_rows(sweep) && asks_the_same(sweep, spec))
}

/// Lists the sweeps that a command on `directory` could resume: its own, and then the unfinished versions, latest first.
fn resumable(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let unfinished = earlier(directory).into_iter().rev().filter(|version| is_unfinished(version));
    std::iter::once(directory.to_owned()).chain(unfinished)
}

fn is_unfinished(directory: &Path) -> bool {
    SweepRuns::read_so_far(directory).is_ok_and(|runs| runs.gaps.search.is_some() || runs.gaps.grid.is_some())
}

/// Returns what a resumable sweep has found out about this very `source`. Returns `None` for new code.
pub fn findings_on(source: &mut Source, directory: &Path) -> Option<SourceTable> {
    resumable(directory).find_map(|sweep| {
        let table = folder::build_in(&sweep).source?;
        source.select(&[], &table.vary).ok()?;
        // Two committed files do not say what was measured.
        Origin::read(&sweep).ok().flatten().is_none_or(|origin| origin.is_of(source, &sweep)).then_some(table)
    })
}

/// Lists the renames after which the folder of `options` holds no runs of other code. If more than the node has changed,
/// there are none, and the sweep refuses to resume.
pub fn renames(spec: &SweepSpec, options: &Options) -> anyhow::Result<Vec<Rename>> {
    let directory = &options.directory;
    let mut renames = Vec::new();
    if directory.exists() {
        if !can_move(directory, spec) || has_measured(directory, spec, options)? != Some(false) {
            return Ok(renames);
        }
        let next = numbers(directory).last().map_or(1, |last| last + 1);
        renames.push(Rename { from: directory.clone(), to: version(directory, next) });
    }
    for unfinished in resumable(directory).skip(1) {
        if can_move(&unfinished, spec) && has_measured(&unfinished, spec, options)? == Some(true) {
            renames.push(Rename { from: unfinished, to: directory.clone() });
            break;
        }
    }
    Ok(renames)
}

/// Returns whether `directory` is only a sweep of `spec`, and nobody is using it.
fn can_move(directory: &Path, spec: &SweepSpec) -> bool {
    let (Node::Program(node), Ok(whole)) = (&spec.node, directory.canonicalize()) else { return false };
    let holds_work = [node, Path::new(".")]
        .iter()
        .any(|path| path.canonicalize().is_ok_and(|path| path.starts_with(&whole)));
    !holds_work
        && asks_the_same(directory, spec)
        && has_runs(directory, &folder::records_in(directory).unwrap_or_default())
        && !csv_file::is_being_written(&directory.join(CSV_FILE))
}

/// Returns whether the sweep in `directory` has measured the node as it is now. That is unknown of shards and old folders.
fn has_measured(directory: &Path, spec: &SweepSpec, options: &Options) -> anyhow::Result<Option<bool>> {
    let Some(origin) = Origin::read(directory)?.filter(|origin| origin.is_whole) else { return Ok(None) };
    if let Some(source) = options.kept_node.source() {
        return Ok(Some(origin.is_of(source, directory)));
    }
    let node = options.node_command(&spec.first_run()?)?;
    Ok(origin.has_same_node(&Origin::of_node(&node.bin, kept_node::script(&node).as_deref())?))
}

/// Returns whether the sweep in `directory` differs from `spec` at most in its seed, and in what an edit changes.
fn asks_the_same(directory: &Path, spec: &SweepSpec) -> bool {
    let Ok(Some(stored)) = folder::spec_in(directory) else { return false };
    let is_same_kind = stored.has_source() == spec.has_source();
    let [stored, wanted] = [stored, spec.clone()].map(|mut spec| {
        spec.env.retain(|variable| variable.name() != SOURCE_VARIABLE);
        SweepSpec { seed: 0, ..spec }
    });
    is_same_kind && differences(&stored, &wanted, true).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_in_numeric_order_and_other_files_only_take_a_number() {
        let results = tempfile::tempdir().unwrap();
        for name in ["a.b.v10", "a.b.v2", "a.v3", "a.b.v04", "a.b.vx"] {
            fs::create_dir(results.path().join(name)).unwrap();
            fs::write(results.path().join(name).join(SPEC_FILE), "").unwrap();
        }
        fs::write(results.path().join("a.b.v11"), "").unwrap();
        let directory = results.path().join("a.b/");
        assert_eq!(earlier(&directory), ["a.b.v2", "a.b.v10"].map(|name| results.path().join(name)));
        assert_eq!(numbers(&directory), [2, 10, 11]);
    }
}
