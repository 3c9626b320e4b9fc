//! Checks that the runs in a folder were made by the node that is about to add more.

use std::path::Path;

use anyhow::bail;
use bench_data::record::RunRecord;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Node, SweepSpec};

use super::siblings::{ensure_siblings_match, siblings};
use super::{Existing, Options, Script};
use crate::campaign::slurm::submitted_code;
use crate::store::Snapshot;
use crate::store::code::{Code, TodaysCode};
use crate::store::folder::optional_checksum;
use crate::store::maelstrom_file::has_runs_of_other_script;
use crate::store::origin::Origin;
use crate::store::sameness::{Occasion, Sameness};

/// What follows from the check of a folder's node.
#[derive(Debug, Default)]
pub(super) struct CheckedNode {
    /// The content of `origin.toml`, if that file needs writing.
    pub(super) origin: Option<Origin>,
    /// Whether the node has changed, which it may if all rows are about to be repeated.
    pub(super) is_rebuilt: bool,
}

/// Fails if the user's node has changed since it made `records`, or if they are those of another shard.
pub(super) fn check_node(
    folder: &Snapshot,
    spec: &SweepSpec,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<CheckedNode> {
    let stored = folder.claimed_origin()?;
    let is_empty = !has_measured(folder, records);
    let is_whole = options.shard.is_none() && stored.as_ref().is_none_or(|stored| stored.is_whole);
    if !is_whole && !is_empty {
        ensure_same_shard(stored.as_ref(), options.shard)?;
    }
    if !is_empty && options.has_other_script_than(folder, spec) {
        Sameness::OtherScript.ensure_same(Occasion::Resuming)?;
    }

    let build = options
        .shard
        .and_then(|_| optional_checksum(&options.programs.bench_cli));
    let origin = Origin {
        key: None,
        build: build.map(|checksum| format!("{checksum:08x}")),
        shard: options.shard,
        is_whole,
        files: None,
    };

    // A sweep of the bundled node resumes after an upgrade. Each row records the node's revision.
    if spec.node == Node::Bundled {
        return Ok(CheckedNode {
            origin: (!is_whole).then_some(origin),
            is_rebuilt: false,
        });
    }

    let today = options.todays_code(spec)?;
    if options.shard.is_some() && options.existing != Existing::Replace {
        submitted_code::ensure_unchanged(&options.directory, &today)?;
        ensure_siblings_match(options, &today)?;
    }
    if is_empty {
        return Ok(CheckedNode {
            origin: Some(Origin {
                key: Some(key_for_new_runs(folder, &today, options)),
                ..origin
            }),
            is_rebuilt: false,
        });
    }

    if let Some(stored) = options.other_date_in(folder) {
        bail!(
            "the runs in {} have --start-date {stored}; keep that date, or give another --out",
            options.directory.display()
        );
    }
    let code = Code::read(folder);
    let sameness = code.compare_with_today(&today);
    let retries_failed = options.existing == Existing::RetryFailed;
    if folder.has_runs_of_answer() || records.iter().any(|record| record.is_final(retries_failed)) {
        sameness.ensure_same(Occasion::Resuming)?;
    }
    Ok(CheckedNode {
        origin: code.key().is_none().then(|| Origin {
            key: Some(key_for_new_runs(folder, &today, options)),
            ..origin
        }),
        is_rebuilt: sameness.is_other(),
    })
}

impl Options {
    /// Returns whether `folder` has runs of another script for Maelstrom than the one that would make those of `spec`.
    pub(crate) fn has_other_script_than(&self, folder: &Snapshot, spec: &SweepSpec) -> bool {
        let retries_failed = self.existing == Existing::RetryFailed;
        Script::identify(spec, &self.programs)
            .is_some_and(|script| has_runs_of_other_script(folder, &script, retries_failed))
    }
}

/// Fails if the folder's `records` have measured another source. An edit of a source can change the spec too, so this is
/// called before the specs are compared.
pub(super) fn ensure_same_source(
    folder: &Snapshot,
    spec: &SweepSpec,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<()> {
    if options.kept_node.source().is_none() || !has_measured(folder, records) {
        return Ok(());
    }
    let sameness = Code::read(folder).compare_with_today(&options.todays_code(spec)?);
    sameness.ensure_not_other(Occasion::Resuming)
}

fn ensure_same_shard(stored: Option<&Origin>, shard: Option<Shard>) -> anyhow::Result<()> {
    match stored {
        None => bail!("the folder holds a sweep that is not a shard; give another --out"),
        Some(stored) if stored.shard != shard => {
            bail!(
                "the folder holds {}, not {}; give another --out",
                describe_shard(stored.shard),
                describe_shard(shard)
            )
        }
        Some(_) => Ok(()),
    }
}

fn describe_shard(shard: Option<Shard>) -> String {
    match shard {
        Some(shard) => format!("shard {shard}"),
        None => "a whole sweep".to_owned(),
    }
}

/// Returns the key of the sweep around the folder, or of another of its shards, if that has measured the node of `today`.
/// Otherwise returns a new one.
fn key_for_new_runs(folder: &Snapshot, today: &TodaysCode<'_>, options: &Options) -> String {
    let enclosing = folder.enclosing().map(Code::read);
    let others: Vec<Code> = siblings(options).map(|shard| Code::read(&shard)).collect();
    let mut related = enclosing.iter().chain(&others);
    if let Some(key) = related
        .find(|code| code.compare_with_today(today) == Sameness::Same)
        .and_then(Code::key)
    {
        return key.to_owned();
    }

    // `confirm` may measure another node with the same committed files. It must not share the list of its sweep.
    let mut list = options.kept_node.list().unwrap_or_default().committed;
    if let Some(key) = enclosing.as_ref().and_then(Code::key) {
        list.insert(Path::new(".."), key);
    }
    list.digest()
}

/// Returns whether the folder has any run, either among the `rows` of its grid or in its subfolder `answer`.
pub(super) fn has_measured(folder: &Snapshot, rows: &[RunRecord]) -> bool {
    !rows.is_empty() || folder.has_runs_of_answer()
}
