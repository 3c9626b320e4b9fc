//! Makes a stored sweep smaller if the command asks for less, and says so.

use std::path::Path;

use anyhow::ensure;
use bench_harness::plural::count;
use bench_runner::errln;
use bench_runner::options::usage::UsageError;
use bench_sweep::campaign::sweep::{self, Existing, Options};
use bench_sweep::spec::{SweepSpec, command};
use bench_sweep::store::folder;
use bench_sweep::store::shrink::{
    Cancellation, DroppedTimeouts, is_selection, left_out_timeouts, note_list,
};
use bench_sweep::store::versions::History;

use super::{SweepArgs, versions};
use crate::cli::output::{artifacts, invocation};

/// Finds the timeouts of `--drop-timeout` in the sweep in `directory`.
pub(super) fn find_dropped(
    args: &SweepArgs,
    directory: &Path,
) -> anyhow::Result<Option<DroppedTimeouts>> {
    let Some(selection) = &args.drop_timeout else {
        return Ok(None);
    };

    // The command can be repeated, as after Ctrl-C.
    if folder::spec_in(directory)?.is_some_and(|stored| !selection.overlaps(&stored)) {
        let history = History::read(directory, args.place.given(), None);
        if let Some(version) = history
            .earlier
            .iter()
            .chain(&history.archives)
            .rfind(|version| selection.overlaps(&version.spec))
        {
            errln!(
                "note: that timeout was dropped before; its runs are in {}",
                version.folder.display()
            );
            return Ok(None);
        }
    }
    DroppedTimeouts::find(directory, selection).map(Some)
}

/// Removes the `dropped` timeouts from the `spec` of the command, which may have got them from `--spec`.
pub(super) fn leave_out(
    dropped: &DroppedTimeouts,
    args: &SweepArgs,
    spec: &mut SweepSpec,
) -> anyhow::Result<()> {
    let listed = spec.clone();
    dropped.remove_from_spec(spec);
    ensure!(
        !args.description.has_timeouts() || *spec == listed,
        UsageError::new(format!(
            "--batch-timeout lists a timeout that --drop-timeout removes; leave {} out of the list",
            dropped.list()
        ))
    );
    Ok(())
}

/// Drops the `dropped` timeouts, and cancels the planned runs that the command no longer asks for.
pub(super) fn execute(
    args: &SweepArgs,
    dropped: Option<&DroppedTimeouts>,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<()> {
    let directory = &options.directory;
    let has_typed_runs = args.description.repetitions.is_some();
    let has_typed_timeouts = args.description.has_timeouts();
    let may_shrink = dropped.is_some() || has_typed_runs || has_typed_timeouts;
    if !may_shrink || folder::spec_in(directory)?.is_none() {
        return Ok(());
    }
    // A command that is about to be refused changes nothing.
    if sweep::validate_without_engine(spec, options).is_err()
        || sweep::pending_runs(spec, options).is_err()
    {
        return Ok(());
    }

    if let Some(dropped) = dropped {
        drop_timeouts(args, dropped, spec, directory)?;
    }
    let selects_timeouts = has_typed_timeouts && is_selection(directory, spec)?;
    if let Some(cancellation) =
        Cancellation::find(directory, spec, has_typed_runs, selects_timeouts)?
    {
        cancel(args, cancellation, directory)?;
    }
    if has_typed_timeouts && !args.dry_run {
        note_list(directory, spec)?;
    }
    Ok(())
}

fn cancel(args: &SweepArgs, cancellation: Cancellation, directory: &Path) -> anyhow::Result<()> {
    let runs = count(cancellation.runs, "planned run");
    if args.dry_run {
        errln!("{runs} would be cancelled");
        return Ok(());
    }

    let restoring = command::asking_for(&cancellation.earlier_plan, directory);
    cancellation.execute(directory)?;
    errln!(
        "Cancelled {runs} that this command no longer asks for. The finished runs stay. To make the others after all:\n  {}",
        invocation::as_typed(&restoring, None)
    );
    Ok(())
}

fn drop_timeouts(
    args: &SweepArgs,
    dropped: &DroppedTimeouts,
    spec: &SweepSpec,
    directory: &Path,
) -> anyhow::Result<()> {
    let history = History::read(directory, args.place.given(), None);
    let what = format!("{} ms ({})", dropped.list(), count(dropped.rows, "run"));
    if args.dry_run {
        errln!(
            "{what} would be dropped, and {} would keep the sweep as it is",
            history.next_folder().display()
        );
    } else {
        let copy = dropped.execute(&history, spec.grid.repetitions, artifacts::is_own)?;
        errln!(
            "Dropped {what}. The sweep as it was before is now {}",
            copy.display()
        );
        versions::rewrite_reports(&copy, directory);
    }

    if dropped.failures > 0 {
        errln!(
            "warning: {} at {} ms had failed, which the results no longer show",
            count(dropped.failures, "run"),
            dropped.list()
        );
    }
    Ok(())
}

/// Prints the command that drops the measured timeouts which the user's list leaves out.
pub(super) fn offer_to_drop(
    args: &SweepArgs,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<()> {
    let directory = &options.directory;
    let is_wanted = args.description.has_timeouts()
        && args.drop_timeout.is_none()
        && !args.runs.verbosity.quiet
        && options.existing != Existing::Replace
        && options.shard.is_none();
    if !is_wanted || !is_selection(directory, spec)? {
        return Ok(());
    }

    // A command that would be refused is no offer.
    let left_out = left_out_timeouts(directory, spec)?;
    if !left_out.is_empty()
        && let Ok(dropped) = DroppedTimeouts::find(directory, &left_out.into())
    {
        let list = dropped.list();
        let resume = command::resume(Some(spec), directory);
        errln!(
            "\nYour list leaves out {list} ms, but the runs there stay in the table and the fit. To drop them:\n  {}",
            invocation::as_typed(&format!("{resume} --drop-timeout {list}"), None)
        );
    }
    Ok(())
}
