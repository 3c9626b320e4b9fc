//! The files that state the result of a sweep: `answer.json` and the patches. Nothing else writes them.

use std::fs;
use std::path::Path;
use std::sync::Once;

use bench_analysis::conclusions::ChallengeResult;
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::spec::Limits;
use bench_evidence::errln;
use bench_report::formats::data;
use bench_sweep::store::folder::replace_file;
use bench_sweep::store::{Snapshot, read_today};

use super::artifacts::{self, ANSWER};
use super::files::Outputs;
use crate::cli::flags::limits::LimitArgs;

/// Makes the files agree with `conclusions`. That removes the patch of a value which no longer passes.
pub(crate) fn update(conclusions: &Conclusions<'_>, outputs: &Outputs) -> anyhow::Result<()> {
    if conclusions.has_foreign_limits() {
        let runs = conclusions.runs();
        let limits = own_limits(runs);
        let view = View::new(&limits).with_today(conclusions.today());
        return update(&conclude(runs, view), outputs);
    }

    let mut answers = conclusions.answers();
    if conclusions.runs().notes().patch_base.is_some() {
        update_patches(&mut answers, &outputs.stored)?;
    }

    let file = outputs.file(ANSWER);
    if file.symlink_metadata().is_ok() && !artifacts::is_own_answer(&file) {
        static WARNING: Once = Once::new();
        WARNING.call_once(|| errln!("warning: bench-cli did not write {}, and leaves it alone; move it to get the result as JSON", file.display()));
        return Ok(());
    }
    replace_file(&file, &data::answer::json(&answers)?)
}

/// Returns whether the sweep has a result of its own, for other than these `limits`. A look must leave that as it is.
pub(crate) fn are_foreign(limits: &[Limits], runs: &SweepRuns) -> bool {
    let own_limits = own_limits(runs);
    let was_asked = runs
        .spec()
        .is_some_and(|spec| !spec.limits.is_empty() || spec.has_source());
    was_asked && !own_limits.is_empty() && Limits::flags(limits) != Limits::flags(&own_limits)
}

fn own_limits(runs: &SweepRuns) -> Vec<Limits> {
    LimitArgs::default().for_runs(runs.grid(), runs.spec())
}

/// Removes the `answer.json` in `folder` if the node has changed since. A script must not take it for the result of a
/// sweep that could not begin.
pub(crate) fn withdraw_if_outdated(folder: &Path) {
    let file = folder.join(ANSWER);
    if artifacts::is_own_answer(&file)
        && let Ok(stored) = Snapshot::read(folder).inspect_err(|error| {
            log::debug!("the sweep in {} is not read: {error:#}", folder.display())
        })
        && stored
            .runs()
            .is_ok_and(|runs| !read_today(&runs, &stored).changed_files.is_empty())
        && let Err(error) = fs::remove_file(&file)
    {
        errln!(
            "warning: cannot remove the outdated {}: {error}",
            file.display()
        );
    }
}

/// Writes the patches of `answers`. An answer whose patch the folder lacks then names none.
fn update_patches(
    answers: &mut [ChallengeResult<'_, '_>],
    stored: &Snapshot,
) -> anyhow::Result<()> {
    let (folder, sweep) = (stored.path(), stored.folder());
    let mut files = Vec::new();
    for answer in answers {
        match answer
            .outcome
            .passed()
            .and_then(|best| sweep.patch(best.run()))
        {
            Some(patch) => files.extend(
                answer
                    .patches
                    .iter()
                    .map(|name| (name.clone(), patch.clone())),
            ),
            None => answer.patches.clear(),
        }
    }

    for (name, patch) in &files {
        // The user may be applying an unchanged patch at this moment.
        if !fs::read(folder.join(name)).is_ok_and(|written| written == *patch) {
            artifacts::write(folder, [(name.as_str(), patch)])?;
        }
        artifacts::note_written(folder, [name.clone()])?;
    }
    let current: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    artifacts::remove_patches(folder, &current)
}
