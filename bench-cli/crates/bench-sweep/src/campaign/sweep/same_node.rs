//! Checks that the runs in a folder were made with the build of the node that is about to add more.

use std::path::{Path, PathBuf};

use anyhow::bail;
use bench_data::record::RunRecord;
use bench_data::spec::names::first_names;
use bench_data::spec::{Node, SweepSpec};
use bench_source::{Source, loaded_files};

use super::siblings::{ensure_siblings_match, siblings};
use super::{Existing, Options, kept_node};
use crate::campaign::slurm::submitted_code;
use crate::store::code::Code;
use crate::store::folder::has_runs_of_answer;
use crate::store::origin::{Origin, launch_text, stored_provenance};
use crate::store::resume;

/// Fails if the user's node has changed since it made `records`. A node that is built from a source has been checked
/// already, by [`origin_of_source`], whose result is `source_origin`.
///
/// Returns the content of `origin.toml`, which identifies the node's build, if that file needs writing.
pub(super) fn check_node(
    spec: &SweepSpec,
    source_origin: Option<Origin>,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<Option<Origin>> {
    let directory = &options.directory;
    let retries_failed = options.existing == Existing::RetryFailed;
    let has_source = source_origin.is_some();

    let node = options.node_command(&spec.first_run()?)?;
    // If the node was rebuilt during a `tune` search, use the saved copy of the original build.
    let program = options.kept_node.current(&node.bin, None)?.program;
    let script = kept_node::script(&node);
    let of_users_node = match spec.node {
        _ if has_source => source_origin,
        Node::Program(_) => Some(Origin::of_node(&program, script.as_deref(), spec)?),
        Node::Bundled => None,
    };

    if options.shard.is_some() && options.existing != Existing::Replace {
        submitted_code::ensure_unchanged(spec, options)?;
    }

    let stored = Origin::claimed(directory)?;
    match (&of_users_node, &stored) {
        _ if has_source => {}
        (Some(current), Some(stored)) if stored.has_same_code(current) == Some(true) => {}
        (Some(_), _) => {
            let knows_loaded = stored
                .as_ref()
                .is_some_and(|stored| stored.loaded.is_some());
            let file = script.as_deref().unwrap_or(&program);
            let loaded = if knows_loaded {
                loaded_files(file, &launch_text(spec))
            } else {
                Vec::new()
            };
            for file in std::iter::once(file).chain(loaded.iter().map(PathBuf::as_path)) {
                resume::ensure_not_rebuilt(file, records, retries_failed)?;
            }
        }
        // An upgrade should not cost the user a sweep. Each row tells the revision of the bundled node.
        (None, _) => {}
    }

    let runs_one_program = spec.backend().spawns_process() && !has_source;
    let program = runs_one_program.then_some(program.as_path());
    let is_empty = !has_measured(directory, records);
    origin_to_write(options, program, of_users_node, stored, is_empty)
}

impl Options {
    /// Identifies the user's node as it is now.
    pub(crate) fn todays_code(&self, spec: &SweepSpec) -> anyhow::Result<Code<'_>> {
        if let Some(source) = self.kept_node.source() {
            return Ok(Code::Source(source));
        }
        let node = self.node_command(&spec.first_run()?)?;
        let script = kept_node::script(&node);
        Ok(Code::Program(Origin::of_node(
            &node.bin,
            script.as_deref(),
            spec,
        )?))
    }
}

/// Returns whether the folder has any run, either among the `rows` of its grid or in its subfolder `answer`.
pub(super) fn has_measured(directory: &Path, rows: &[RunRecord]) -> bool {
    !rows.is_empty() || has_runs_of_answer(directory)
}

/// Returns the origin for new runs of `source`. If the folder or another shard has measured that source already, the
/// origin has the stored digest, so that all runs have the same one.
///
/// # Errors
/// If the folder's `records` have measured another source.
pub(super) fn origin_of_source(
    source: &Source,
    options: &Options,
    records: &[RunRecord],
) -> anyhow::Result<Origin> {
    let directory = &options.directory;
    let current = source.provenance();
    if let Ok(Some(claimed)) = Origin::claimed(directory)
        && has_measured(directory, records)
    {
        if !claimed.is_of(source, directory) {
            let names = match stored_provenance(directory) {
                Some(stored) => format!(" ({})", first_names(&stored.differences(&current), 3)),
                None => String::new(),
            };
            bail!(
                "the node's source has changed since its first run{names}; runs of two builds are not one sweep\nUndo \
                 the change to resume, or give another --out or --name"
            );
        }
        return Ok(Origin::of_digest(claimed.node.unwrap_or(claimed.build)));
    }

    let sibling = siblings(options).find_map(|other| {
        Origin::read(&other)
            .ok()?
            .filter(|origin| origin.is_of(source, &other))
    });
    Ok(Origin::of_digest(
        sibling
            .and_then(|other| other.node)
            .unwrap_or_else(|| current.digest()),
    ))
}

/// Returns the origin to write to `origin.toml`, or `None` to leave the file alone. The file is written for
/// shards, merged sweeps and new sweeps of a user's node. `stored` is the folder's current origin.
///
/// # Errors
/// If the folder has runs, and they belong to another shard or another build of the user's node.
fn origin_to_write(
    options: &Options,
    program: Option<&Path>,
    of_users_node: Option<Origin>,
    stored: Option<Origin>,
    is_empty: bool,
) -> anyhow::Result<Option<Origin>> {
    if options.shard.is_none() && stored.as_ref().is_none_or(|stored| stored.is_whole) {
        return Ok(of_users_node.filter(|_| is_empty));
    }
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
