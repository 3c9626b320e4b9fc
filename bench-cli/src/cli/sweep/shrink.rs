//! Carries out `--drop-timeout`, and offers it if a list leaves out measured timeouts.

use anyhow::ensure;
use bench_data::spec::{SweepSpec, command};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::usage::UsageError;
use bench_harness::plural::count;
use bench_sweep::campaign::sweep::{Existing, Options};
use bench_sweep::store::Snapshot;
use bench_sweep::store::shrink::{
    DroppedTimeouts, TimeoutSelection, is_selection, left_out_timeouts,
};
use bench_sweep::store::versions::VersionHistory;

use super::{SweepArgs, versions};
use crate::cli::output::artifacts;

/// Finds the timeouts of `--drop-timeout` in the `stored` sweep.
pub(super) fn find_dropped(
    args: &SweepArgs,
    stored: &Snapshot,
) -> anyhow::Result<Option<DroppedTimeouts>> {
    let Some(selection) = &args
        .drop_timeout
        .iter()
        .cloned()
        .reduce(TimeoutSelection::and)
    else {
        return Ok(None);
    };

    // The command can be repeated, as after Ctrl-C.
    if stored.spec()?.is_some_and(|spec| !selection.overlaps(spec)) {
        let history = VersionHistory::read(stored, args.place.given(), None);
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
    DroppedTimeouts::find(stored, selection).map(Some)
}

/// Like [`find_dropped`], after the `stored` sweep has moved aside. A version that has come back in its place may
/// have the timeouts too.
pub(super) fn find_dropped_in_restored(
    args: &SweepArgs,
    stored: &Snapshot,
) -> anyhow::Result<Option<DroppedTimeouts>> {
    if args.dry_run || stored.spec()?.is_none() {
        return Ok(None);
    }
    find_dropped(args, stored)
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

/// Takes the `dropped` timeouts out of the `stored` sweep, and says so.
pub(super) fn drop_timeouts(
    args: &SweepArgs,
    dropped: &DroppedTimeouts,
    mut stored: Snapshot,
) -> anyhow::Result<Snapshot> {
    let history = VersionHistory::read(&stored, args.place.given(), None);
    let what = format!("{} ms ({})", dropped.list(), count(dropped.rows, "run"));
    if args.dry_run {
        errln!(
            "{what} would be dropped, and {} would keep the sweep as it is",
            history.next_folder().display()
        );
    } else {
        let copy;
        (stored, copy) = dropped.execute(stored, &history, artifacts::is_own)?;
        errln!(
            "Dropped {what}. The sweep as it was before is now {}",
            copy.display()
        );
        versions::rewrite_reports(&copy, stored.path());
    }

    if dropped.failures > 0 {
        errln!(
            "warning: {} at {} ms had failed, which the results no longer show",
            count(dropped.failures, "run"),
            dropped.list()
        );
    }
    Ok(stored)
}

/// Prints the command that drops the measured timeouts which the user's list leaves out.
pub(super) fn offer_to_drop(
    stored: &Snapshot,
    args: &SweepArgs,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<()> {
    let directory = &options.directory;
    let is_wanted = args.description.has_timeouts()
        && args.drop_timeout.is_empty()
        && !args.runs.verbosity.quiet
        && options.existing != Existing::Replace
        && options.shard.is_none();
    if !is_wanted || !is_selection(stored, spec)? {
        return Ok(());
    }

    // A command that would be refused is no offer.
    let left_out = left_out_timeouts(stored, spec)?;
    if !left_out.is_empty()
        && let Ok(dropped) = DroppedTimeouts::find(stored, &left_out.into())
    {
        let list = dropped.list();
        let resume = command::resume(Some(spec), directory);
        errln!(
            "\nYour list leaves out {list} ms, but the runs there stay in the table and the fit. To drop them:\n  {}",
            resume.with("--drop-timeout", &list).render(Reader::User)
        );
    }
    Ok(())
}
