//! Determines which runs a folder still lacks. Nothing here writes a file.

use std::collections::HashSet;

use anyhow::{Context as _, bail};

use super::open_folder::ensure_usable_folder;
use super::same_node::{check_node, origin_of_source};
use super::siblings::recorded_by_siblings;
use super::{CSV_FILE, CannotResume, Existing, Options};
use crate::record::RunRecord;
use crate::record::csv_file::{self, Rows};
use crate::spec::{RunSpec, SweepSpec, compatibility};
use crate::store::integrity::Flaw;
use crate::store::origin::Origin;
use crate::store::resume::{self, Remaining};
use crate::store::{extension, folder};

/// The runs of a sweep that remain to be executed.
pub(super) struct PendingRuns {
    /// The spec, extended to cover the runs already in the folder.
    pub spec: SweepSpec,
    /// The part of `spec` that was asked for, unless all of it was.
    pub extension: Option<SweepSpec>,
    pub remaining: Remaining,
    /// How many runs were asked for.
    pub planned: usize,
    /// The content of `origin.toml`, if that file needs writing.
    pub origin: Option<Origin>,
}

/// The spec of a command, joined with the one that its folder has stored.
struct ExtendedSpec {
    spec: SweepSpec,
    extension: Option<SweepSpec>,
    /// The runs that the command asks for, including those that are done.
    wanted_runs: Vec<RunSpec>,
}

/// Returns the runs that resuming the sweep would execute, without writing anything. Returns `None` if there
/// is no sweep to resume, in which case all runs are pending.
///
/// # Errors
/// If the folder holds an incompatible sweep ([`CannotResume`]), or files that no sweep wrote.
pub fn pending_runs(spec: &SweepSpec, options: &Options) -> anyhow::Result<Option<Vec<RunSpec>>> {
    ensure_usable_folder(options)?;
    let path = options.directory.join(CSV_FILE);
    if options.existing == Existing::Replace
        || !path.exists() && folder::spec_in(&options.directory)?.is_none()
    {
        return Ok(None);
    }
    let rows = if path.exists() {
        csv_file::read_to_extend(&path)?
    } else {
        Rows::default()
    };
    PendingRuns::new(spec, None, &rows.records, options).map(|pending| Some(pending.remaining.runs))
}

impl PendingRuns {
    /// Determines which runs are still pending, given the existing `records`. The planned runs are `chosen`
    /// if it is given, and otherwise all runs of the spec.
    pub(super) fn new(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<PendingRuns> {
        PendingRuns::compare_with_folder(spec, chosen, records, options)
            .with_context(|| CannotResume(options.directory.join(CSV_FILE)))
    }

    /// Keeps only the `wanted` runs, and adds those of them that are beyond the command's spec.
    pub(super) fn choose(
        &mut self,
        wanted: &[RunSpec],
        records: &[RunRecord],
        retries_failed: bool,
    ) {
        let mut slots: HashSet<_> = wanted.iter().map(RunSpec::slot).collect();
        let mut runs = std::mem::take(&mut self.remaining.runs);
        runs.retain(|run| slots.remove(&run.slot()));
        let of_spec = runs.len();

        runs.extend(
            wanted
                .iter()
                .filter(|run| slots.remove(&run.slot()))
                .cloned(),
        );
        let Remaining { runs, tried, .. } = resume::remaining(runs, records, retries_failed);
        self.planned += runs.len() - of_spec;
        (self.remaining.runs, self.remaining.tried) = (runs, tried);
    }

    fn compare_with_folder(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<PendingRuns> {
        let stored_spec = spec_to_resume(options)?;
        // An edit of the source can change the spec too, so it is reported before any difference of the specs.
        let source = options.kept_node.source();
        let source_origin = source
            .map(|source| origin_of_source(source, options, records))
            .transpose()?;

        let ExtendedSpec {
            spec,
            extension,
            mut wanted_runs,
        } = extend_spec(spec, stored_spec, chosen, records, options)?;

        // Extending a sweep reassigns runs to shards, so another shard may already have executed some.
        let retries_failed = options.existing == Existing::RetryFailed;
        let of_siblings = recorded_by_siblings(&spec, options);
        let done_by_siblings = resume::ended_runs(&of_siblings, retries_failed);
        wanted_runs.retain(|run| !done_by_siblings.contains_key(&run.identity()));

        let origin = check_node(&spec, source_origin, records, options)?;

        Ok(PendingRuns {
            spec,
            extension,
            planned: wanted_runs.len(),
            remaining: resume::remaining(wanted_runs, records, retries_failed),
            origin,
        })
    }
}

/// Reads the spec of the sweep in the output folder. Returns `None` if there is none, or `--force` replaces it.
fn spec_to_resume(options: &Options) -> anyhow::Result<Option<SweepSpec>> {
    let stored = folder::spec_in(&options.directory)?;
    if options.existing == Existing::Replace {
        return Ok(None);
    }

    if let Some(flaw) = Flaw::find_replaced(&options.directory) {
        bail!("{flaw}, so its runs may be those of other code\nGive another --out or --name");
    }
    Ok(stored)
}

/// Joins the command's `spec` with the `stored` one. Fails if they cannot describe one sweep.
fn extend_spec(
    spec: &SweepSpec,
    stored: Option<SweepSpec>,
    chosen: Option<Vec<RunSpec>>,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<ExtendedSpec> {
    let mut spec = match &stored {
        Some(stored) => resume::extended(stored, spec)?,
        None => {
            resume::ensure_records_match(records, spec)?;
            spec.clone()
        }
    };
    let wants_whole_grid = chosen.is_none();
    let mut wanted_runs = match chosen {
        Some(runs) => runs,
        None => spec.runs_of(options.shard)?,
    };

    // Add the stored spec's values to the grid, but only for an unsharded sweep. Changing a shard's
    // grid would change which runs belong to that shard.
    let mut extension = None;
    if let Some(stored) = stored
        && options.shard.is_none()
    {
        let wanted = spec.clone();
        spec = compatibility::covering(&stored, spec);
        if wants_whole_grid {
            extension = extension::after(&options.directory, (wanted, &spec), records)?;
        }
        for run in &mut wanted_runs {
            run.label = spec.label_of(run.strategy);
        }
    }

    Ok(ExtendedSpec {
        spec,
        extension,
        wanted_runs,
    })
}
