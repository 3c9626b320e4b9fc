//! Enters a command in the plan of a stored sweep, and says which runs that cancels.

use std::collections::HashSet;
use std::path::PathBuf;

use bench_analysis::grid_plan::{GridCommand, GridPlan, PlanChange};
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::{Grid, MAX_RUNS, Parameter, RunSpec, SweepSpec, command};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::list::Choice;
use bench_harness::plural::count;
use bench_sweep::campaign::sweep::{self, Existing, Options};
use bench_sweep::store::shrink::{
    DroppedTimeouts, is_selection, may_cancel, note_list, store_smaller_plan,
};
use bench_sweep::store::{Snapshot, extended, read_defaults};

use super::{SweepArgs, shrink};

/// A list of only new timeouts, which adds to those of the stored sweep.
pub(super) struct Addition {
    directory: PathBuf,
    /// The timeouts of the stored sweep that are not in the typed list.
    stored: Vec<Choice>,
    /// Whether the sweep has the listed timeouts already, since the command is repeated.
    is_repeated: bool,
}

impl Addition {
    /// Examines the sweep in `folder`. Call this before that becomes an earlier version.
    pub(super) fn find(
        args: &SweepArgs,
        spec: &SweepSpec,
        folder: &Snapshot,
    ) -> anyhow::Result<Option<Addition>> {
        let typed = spec.grid.values(&Parameter::BatchTimeout);
        let has_list =
            args.description.has_timeouts() && !typed.is_empty() && !args.description.has_spec();
        if !has_list || args.existing() == Existing::Replace || args.shard.is_some() {
            return Ok(None);
        }
        let (Some(sweep), Some(defaults)) = (folder.spec()?, read_defaults(folder)?) else {
            return Ok(None);
        };
        if is_selection(folder, spec)? {
            return Ok(None);
        }

        let mut stored = sweep.grid.values(&Parameter::BatchTimeout).to_vec();
        let is_repeated = typed.iter().any(|timeout| stored.contains(timeout));
        stored.retain(|timeout| !typed.contains(timeout) && !defaults.is_from_source(timeout));
        Ok((!stored.is_empty()).then(|| Addition {
            directory: folder.path().to_owned(),
            stored,
            is_repeated,
        }))
    }

    /// Gives a new version the stored timeouts too, and says so. Returns `spec` as it was, if it has gained them.
    pub(super) fn apply(
        self,
        spec: &mut SweepSpec,
        options: &Options,
        is_announced: bool,
    ) -> Option<SweepSpec> {
        let is_new_version =
            options.existing == Existing::Replace || !options.directory.join(SPEC_FILE).exists();
        let typed = spec.grid.values(&Parameter::BatchTimeout);
        if is_announced && (is_new_version || !self.is_repeated) {
            errln!(
                "From {}: the timeouts {}, to which this command adds {}",
                self.directory.display(),
                comma_separated(&self.stored),
                comma_separated(typed)
            );
        }
        if !is_new_version {
            return None;
        }

        let (as_typed, all) = (spec.clone(), [typed, &self.stored].concat());
        spec.grid.set(Parameter::BatchTimeout, all);
        Some(as_typed)
    }
}

fn comma_separated(timeouts: &[Choice]) -> String {
    Vec::from_iter(timeouts.iter().map(|timeout| timeout.text.as_str())).join(",")
}

/// Drops the `dropped` timeouts, cancels what the command no longer asks for, and returns the new plan. That is `None`
/// if no stored plan is resumed.
pub(super) fn update(
    mut folder: Snapshot,
    args: &SweepArgs,
    dropped: Option<&DroppedTimeouts>,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<(Option<PlanChange>, Snapshot)> {
    let Some(stored) = resumed_spec(&folder, spec, options)? else {
        return Ok((None, folder));
    };

    let plan = match dropped {
        Some(dropped) => {
            let remaining = dropped.remaining_plan(&folder)?;
            folder = shrink::drop_timeouts(args, dropped, folder)?;
            remaining
        }
        // The user has declined the default grid with `--answer-only`, and a list of timeouts does not ask for it either.
        None if args.description.has_timeouts() && folder.runs()?.is_only_answer() => {
            folder.folder().plan(&stored)?.limited_to(folder.rows()?)
        }
        None => folder.folder().plan(&stored)?,
    };
    let command = grid_command(args, extended(&stored, spec)?, &folder)?;
    let change = plan.after(&command, folder.rows()?)?;

    if args.description.has_timeouts() && !args.dry_run {
        folder = note_list(folder, spec)?;
    }
    if !change.cancelled.is_empty() {
        folder = cancel(args, &plan, &change, folder)?;
    }
    Ok((Some(change), folder))
}

/// Returns whether the plan in `folder` gives the typed lists fewer runs than the stored `--runs`.
pub(super) fn withholds_runs(args: &SweepArgs, folder: &Snapshot) -> anyhow::Result<bool> {
    let typed = args
        .description
        .flags(&args.settings, &args.limits, &args.build)?
        .file;
    if typed.parameters.is_empty() || typed.sample.is_some() {
        return Ok(false);
    }

    let Some(stored) = folder.spec()? else {
        return Ok(false);
    };
    let plan = folder.folder().partial_plan(stored)?;
    Ok(plan.is_some_and(|plan| plan.withholds_default_runs(&typed.parameters)))
}

/// Returns the sweep whose plan the command changes. Shards share a fixed plan, and `tune` may have left a huge grid.
fn resumed_spec(
    folder: &Snapshot,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<Option<SweepSpec>> {
    if options.shard.is_some() || options.existing == Existing::Replace {
        return Ok(None);
    }
    let stored = folder.spec()?.cloned();

    // A command that is about to be refused changes nothing.
    Ok(stored.filter(|stored| {
        stored.run_count() <= MAX_RUNS
            && sweep::validate_without_engine(spec, options).is_ok()
            && sweep::pending_runs(folder, spec, None, options).is_ok()
    }))
}

fn grid_command(
    args: &SweepArgs,
    spec: SweepSpec,
    folder: &Snapshot,
) -> anyhow::Result<GridCommand> {
    let description = &args.description;
    let flags = description
        .flags(&args.settings, &args.limits, &args.build)?
        .file;
    // A sweep's own `sweep.toml` only names its node.
    let is_own_spec = description
        .spec_folder()
        .is_some_and(|named| named.canonicalize().ok() == folder.path().canonicalize().ok());
    let brings_grid =
        args.answer_only || flags.sample.is_some() || description.has_spec() && !is_own_spec;

    let has_typed_runs = description.repetitions.is_some();
    let selects_timeouts = description.has_timeouts() && is_selection(folder, &spec)?;
    Ok(GridCommand {
        listed: (!brings_grid).then(|| flags.parameters.into_keys().collect()),
        has_typed_runs,
        selects_timeouts,
        may_cancel: (has_typed_runs || selects_timeouts) && may_cancel(folder)?,
        spec,
    })
}

fn cancel(
    args: &SweepArgs,
    earlier: &GridPlan,
    change: &PlanChange,
    folder: Snapshot,
) -> anyhow::Result<Snapshot> {
    let (directory, rows) = (folder.path(), folder.rows()?);
    let runs = count(change.cancelled.len(), "planned run");
    if args.dry_run {
        errln!("{runs} would be cancelled");
        return Ok(folder);
    }

    let whole = change.plan.whole();
    let mut commands = Vec::new();
    // An earlier request would cancel the runs that are still missing, so the sweep must be finished first.
    if !change.plan.pending(rows)?.is_empty() {
        commands.push(command::resume(Some(whole), directory));
    }
    for request in restoring_requests(earlier, change)? {
        commands.push(command::asking_for(&request, whole, directory));
    }
    let commands: String = commands
        .iter()
        .map(|command| format!("\n  {}", command.render(Reader::User)))
        .collect();

    let folder = store_smaller_plan(folder, &change.plan)?;
    errln!(
        "Cancelled {runs} that this command no longer asks for. The finished runs stay. To make the others after all:{commands}"
    );
    Ok(folder)
}

/// Returns the requests of the `earlier` plan that have lost runs.
fn restoring_requests(earlier: &GridPlan, change: &PlanChange) -> anyhow::Result<Vec<Grid>> {
    let whole = earlier.whole();
    let is_sampled = earlier.is_sampled() || change.plan.is_sampled();
    // One sample can be drawn again, which takes fewer commands than a list of its parts.
    if is_sampled && earlier.is_whole_grid() {
        return Ok(vec![restoring_grid(whole.clone(), is_sampled)]);
    }

    let cancelled: HashSet<RunSpec> = change.cancelled.iter().map(RunSpec::identity).collect();
    let mut requests = Vec::new();
    for grid in earlier.requests()? {
        let request = SweepSpec {
            grid,
            ..whole.clone()
        };
        if request
            .runs()?
            .iter()
            .any(|run| cancelled.contains(&run.identity()))
        {
            requests.push(restoring_grid(request, is_sampled));
        }
    }
    Ok(requests)
}

/// Returns the grid of `request`. A sample that takes every configuration of a request replaces the stored one.
fn restoring_grid(request: SweepSpec, is_sampled: bool) -> Grid {
    let configurations = request.run_count() / request.grid.repetitions as usize;
    let sample = if is_sampled {
        u32::try_from(configurations).ok()
    } else {
        None
    };
    Grid {
        sample,
        ..request.grid
    }
}
