//! Checks that the runs in a folder were made by the node that is about to add more.

use std::path::Path;

use anyhow::{anyhow, bail};
use bench_data::record::RunRecord;
use bench_data::spec::names::first_names;
use bench_data::spec::{Node, SweepSpec};
use bench_source::Source;

use super::siblings::{ensure_siblings_match, siblings};
use super::{Existing, Options};
use crate::campaign::slurm::submitted_code;
use crate::store::code::{Code, Entry, Sameness, TodaysCode};
use crate::store::folder::has_runs_of_answer;
use crate::store::node_files::enclosing_sweep;
use crate::store::origin::{Origin, digest_in_spec};
use crate::store::resume;

/// Fails if the user's node has changed since it made `records`. A node that is built from a source has been checked
/// already, by [`ensure_same_source`].
///
/// Returns the content of `origin.toml`, which identifies the node's build, if that file needs writing.
pub(super) fn check_node(
    spec: &SweepSpec,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<Option<Origin>> {
    let directory = &options.directory;
    let node = options.node_command(&spec.first_run()?)?;
    // If the node was rebuilt during a `tune` search, use the saved copy of the original build.
    let program = options.kept_node.current(&node.bin, None)?.program;

    if options.shard.is_some() && options.existing != Existing::Replace {
        submitted_code::ensure_unchanged(spec, options)?;
    }

    let stored = Origin::claimed(directory)?;
    let is_empty = !has_measured(directory, records);
    let is_whole = options.shard.is_none() && stored.as_ref().is_none_or(|stored| stored.is_whole);
    // Skip the bundled node, so that a sweep resumes after an upgrade. Each row records the node's revision.
    let mut of_users_node = None;
    if spec.node != Node::Bundled {
        let today = options.todays_code(spec)?;
        ensure_same_program(&today, records, options)?;
        if is_empty || !is_whole {
            of_users_node = Some(origin_for_new_runs(&today, is_empty, options)?);
        }
    }
    if is_whole {
        return Ok(of_users_node);
    }

    let runs_one_program = spec.backend().spawns_process() && options.kept_node.source().is_none();
    let program = runs_one_program.then_some(program.as_path());
    let now = Origin::of(
        &options.programs.bench_cli,
        program,
        of_users_node,
        options.shard,
    )?;
    if options.existing != Existing::Replace {
        ensure_siblings_match(options, &now)?;
    }
    match stored {
        Some(stored) if !is_empty => stored.ensure_compatible(&now)?,
        None if !is_empty => {
            bail!("the folder holds a sweep that is not a shard; give another --out")
        }
        _ => {}
    }
    Ok(Some(now))
}

/// Fails if the program of `--bin` is another than the one that has made those `records` that stay.
fn ensure_same_program(
    today: &TodaysCode<'_>,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<()> {
    let Entry::Program(program) = &today.entry else {
        return Ok(());
    };
    let retries_failed = options.existing == Existing::RetryFailed;
    if !records.iter().any(|record| record.is_final(retries_failed)) {
        return Ok(());
    }

    let changes = Code::read(&options.directory).changes(today);
    if changes.as_ref().is_some_and(Vec::is_empty) {
        return Ok(());
    }

    // This error also says when the program was built. In a folder without digests, only that time tells.
    resume::ensure_not_rebuilt(program.file(), records, retries_failed)?;
    if let Some(changes) = changes {
        return Err(changed_since_first_run("the node", &changes));
    }
    Ok(())
}

/// Fails if the folder's `records` have measured another source than `source`.
pub(super) fn ensure_same_source(
    source: &Source,
    options: &Options,
    records: &[RunRecord],
) -> anyhow::Result<()> {
    let today = options.kept_node.todays_code(Entry::Source(source));
    if has_measured(&options.directory, records)
        && let Some(changes) = Code::read(&options.directory).changes(&today)
        && !changes.is_empty()
    {
        return Err(changed_since_first_run("the node's source", &changes));
    }
    Ok(())
}

fn changed_since_first_run(subject: &str, changes: &[String]) -> anyhow::Error {
    anyhow!(
        "{subject} has changed since its first run ({}); runs of two builds are not one sweep\nUndo the change to \
         resume, or give another --out or --name",
        first_names(changes, 3)
    )
}

/// Returns the origin for new runs of the node of `today`. If the sweep, or another of its shards, has measured that
/// node already, the origin has the stored digests, so that all runs have the same ones.
fn origin_for_new_runs(
    today: &TodaysCode<'_>,
    is_empty: bool,
    options: &Options,
) -> anyhow::Result<Origin> {
    let directory = &options.directory;
    let related = if is_empty {
        enclosing_sweep(directory)
    } else {
        Some(directory.as_path())
    };
    let mut folders = related
        .map(Path::to_owned)
        .into_iter()
        .chain(siblings(options));
    let measured =
        folders.find(|folder| Code::read(folder).compare_with_today(today) == Sameness::Same);

    if let Some(stored) = measured.and_then(|folder| Origin::claimed(&folder).ok()?) {
        return Ok(Origin {
            files: options.kept_node.files(),
            ..stored.of_node_alone()
        });
    }

    // `confirm` may measure a node whose edited file is in no digest. It must not share the list of its sweep.
    let mut origin = options.kept_node.origin(&today.entry)?;
    if origin.files.is_some()
        && enclosing_sweep(directory).and_then(digest_in_spec) == origin.node_digest()
    {
        origin.used = Some(origin.used.unwrap_or_default() + "-edited");
    }
    Ok(origin)
}

/// Returns whether the folder has any run, either among the `rows` of its grid or in its subfolder `answer`.
pub(super) fn has_measured(directory: &Path, rows: &[RunRecord]) -> bool {
    !rows.is_empty() || has_runs_of_answer(directory)
}
