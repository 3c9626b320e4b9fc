//! Determines which runs a folder still lacks. Nothing here writes a file.

use std::collections::HashSet;

use anyhow::{Context as _, bail};
use bench_analysis::grid_plan::{GridCommand, GridPlan, PlanChange};
use bench_data::record::RunRecord;
use bench_data::record::csv_file::{self, Rows};
use bench_data::spec::{MAX_RUNS, RunSpec, SweepSpec, compatibility};

use super::open_folder::ensure_usable_folder;
use super::same_node::{CheckedNode, check_node, ensure_same_source};
use super::siblings::recorded_by_siblings;
use super::{CSV_FILE, CannotResume, Existing, Options, Runs};
use crate::store::Snapshot;
use crate::store::integrity::Flaw;
use crate::store::resume::{self, Remaining};

/// The runs of a sweep that remain to be executed.
pub(super) struct PendingRuns {
    /// The spec, extended to cover the runs already in the folder.
    pub(crate) spec: SweepSpec,
    /// The part of `spec` that all commands have asked for. `None` stands for the whole grid.
    pub(crate) plan: Option<GridPlan>,
    pub(crate) remaining: Remaining,
    /// How many runs were asked for.
    pub(crate) planned: usize,
    pub(super) node: CheckedNode,
}

/// The spec of a command, joined with the one that its folder has stored.
struct ExtendedSpec {
    spec: SweepSpec,
    plan: Option<GridPlan>,
    /// The runs that the command asks for, including those that are done.
    wanted_runs: Vec<RunSpec>,
}

/// Returns the runs that resuming the sweep would execute after this `change` to its plan, without writing anything. Returns
/// `None` if there is no sweep to resume, in which case all runs are pending.
///
/// # Errors
/// If the folder holds an incompatible sweep ([`CannotResume`]), or files that no sweep wrote.
pub fn pending_runs(
    stored: &Snapshot,
    spec: &SweepSpec,
    change: Option<&PlanChange>,
    options: &Options,
) -> anyhow::Result<Option<Vec<RunSpec>>> {
    ensure_usable_folder(options)?;
    let path = options.directory.join(CSV_FILE);
    if options.existing == Existing::Replace || !path.exists() && stored.spec()?.is_none() {
        return Ok(None);
    }
    let rows = if path.exists() {
        csv_file::read_to_extend(&path)?
    } else {
        Rows::default()
    };
    let pending = PendingRuns::new(stored, spec, &Runs::All, change, &rows.records, options)?;
    Ok(Some(pending.remaining.runs))
}

impl PendingRuns {
    /// Determines which of `runs` are still pending, given the existing `records`. Without a `change` of the plan, the
    /// command asks for the whole grid of `spec`.
    pub(super) fn new(
        stored: &Snapshot,
        spec: &SweepSpec,
        runs: &Runs,
        change: Option<&PlanChange>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<PendingRuns> {
        PendingRuns::compare_with_folder(stored, spec, runs, change, records, options)
            .with_context(|| CannotResume(options.directory.join(CSV_FILE)))
    }

    fn compare_with_folder(
        stored: &Snapshot,
        spec: &SweepSpec,
        runs: &Runs,
        change: Option<&PlanChange>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<PendingRuns> {
        let stored_spec = spec_to_resume(stored, options)?;
        ensure_same_source(stored, spec, records, options)?;

        let ExtendedSpec {
            spec,
            plan,
            mut wanted_runs,
        } = extend_spec(
            spec,
            stored_spec.map(|spec| (stored, spec)),
            runs,
            change,
            records,
            options,
        )?;

        // Extending a sweep reassigns runs to shards, so another shard may already have executed some.
        let retries_failed = options.existing == Existing::RetryFailed;
        let of_siblings = recorded_by_siblings(&spec, options);
        let done_by_siblings = resume::ended_runs(&of_siblings, retries_failed);
        wanted_runs.retain(|run| !done_by_siblings.contains_key(&run.identity()));

        let node = check_node(stored, &spec, records, options)?;

        let planned = wanted_runs.len();
        let done = resume::remaining(wanted_runs.clone(), records, retries_failed).done;
        if let Runs::Among(wave) = runs {
            let slots: HashSet<_> = wave.iter().map(RunSpec::slot).collect();
            wanted_runs.retain(|run| slots.contains(&run.slot()));
        }

        Ok(PendingRuns {
            spec,
            plan,
            planned,
            remaining: Remaining {
                done,
                ..resume::remaining(wanted_runs, records, retries_failed)
            },
            node,
        })
    }
}

/// Returns the spec of the `stored` sweep. Returns `None` if there is none, or `--force` replaces it.
fn spec_to_resume<'s>(
    stored: &'s Snapshot,
    options: &Options,
) -> anyhow::Result<Option<&'s SweepSpec>> {
    let spec = stored.spec()?;
    if options.existing == Existing::Replace {
        return Ok(None);
    }

    if let Some(flaw) = Flaw::find_cut_short(stored) {
        bail!("{flaw}\nGive another --out");
    }
    if let Some(flaw) = Flaw::find_replaced(stored) {
        bail!("{flaw}, so its runs may be those of other code\nGive another --out");
    }
    Ok(spec)
}

/// Joins the command's `spec` with the `stored` one. Fails if they cannot describe one sweep.
fn extend_spec(
    spec: &SweepSpec,
    stored: Option<(&Snapshot, &SweepSpec)>,
    runs: &Runs,
    change: Option<&PlanChange>,
    records: &[RunRecord],
    options: &Options,
) -> anyhow::Result<ExtendedSpec> {
    let mut spec = match stored {
        Some((_, stored)) => resume::extended(stored, spec)?,
        None => {
            resume::ensure_records_match(records, spec)?;
            spec.clone()
        }
    };
    let mut wanted_runs = match (runs, change) {
        (Runs::Chosen(runs), _) => runs.clone(),
        (_, Some(change)) => change.wanted.clone(),
        (_, None) => spec.runs_of(options.shard)?,
    };

    // Add the stored spec's values to the grid, but only for an unsharded sweep. Changing a shard's
    // grid would change which runs belong to that shard.
    let mut plan = None;
    if let Some((folder, stored)) = stored
        && options.shard.is_none()
    {
        plan = match (runs, change) {
            (Runs::Chosen(_), _) => None,
            (_, Some(change)) => Some(change.plan.clone()),
            (_, None) => plan_with(folder, stored, &spec, records)?,
        };
        spec = compatibility::covering(stored, spec);
        if let Some(plan) = &plan {
            spec.grid.clone_from(&plan.whole().grid);
        }
        for run in &mut wanted_runs {
            run.label = spec.label_of(run.strategy);
        }
    }

    Ok(ExtendedSpec {
        spec,
        plan,
        wanted_runs,
    })
}

/// Adds the whole grid of `spec` to the plan of the `stored` sweep, unless that is a space in which `tune` has searched.
fn plan_with(
    folder: &Snapshot,
    stored: &SweepSpec,
    spec: &SweepSpec,
    records: &[RunRecord],
) -> anyhow::Result<Option<GridPlan>> {
    if stored.run_count() > MAX_RUNS {
        return Ok(None);
    }
    let plan = folder.working_material().plan(stored)?;
    Ok(Some(
        plan.after(&GridCommand::whole(spec.clone()), records)?.plan,
    ))
}
