//! The files that state the result of a sweep: `answer.json` and the patches. Nothing else writes them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Once;

use bench_report::formats::data;
use bench_runner::errln;
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::conclusions::Answer;
use bench_sweep::campaign::answer::patch_file;
use bench_sweep::campaign::sweep::folder::replace_file;

use super::artifacts::{self, ANSWER};
use super::files::Outputs;

/// Makes the files agree with `conclusions`. That removes the patch of a value which no longer passes.
pub(crate) fn update(conclusions: &Conclusions<'_>, outputs: &Outputs) -> anyhow::Result<()> {
    let answers = conclusions.answers();
    if conclusions.runs().patch_base.is_some() {
        update_patches(&answers, &outputs.folder)?;
    }

    let file = outputs.file(ANSWER);
    if file.symlink_metadata().is_ok() && !artifacts::is_own_answer(&file) {
        static WARNING: Once = Once::new();
        WARNING.call_once(|| errln!("warning: bench-cli did not write {}, and leaves it alone; move it to get the result as JSON", file.display()));
        return Ok(());
    }
    replace_file(&file, &data::answer::json(&answers)?)
}

/// Pairs the name of each patch with the stored patch of its configuration.
pub(super) fn patches<'a>(answers: &'a [Answer<'_, '_>], folder: &Path) -> Vec<(&'a str, PathBuf)> {
    let mut patches = Vec::new();
    for answer in answers {
        if let Some(best) = answer.outcome.passed() {
            let stored = patch_file(folder, best.run());
            patches.extend(
                answer
                    .patches
                    .iter()
                    .map(|name| (name.as_str(), stored.clone())),
            );
        }
    }
    patches
}

fn update_patches(answers: &[Answer<'_, '_>], folder: &Path) -> anyhow::Result<()> {
    let mut current = Vec::new();
    for (name, stored) in patches(answers, folder) {
        let patch = match fs::read(&stored) {
            Ok(patch) => patch,
            Err(error) => {
                errln!(
                    "warning: cannot read {}: {error}; resume the sweep to get {name}",
                    stored.display()
                );
                continue;
            }
        };

        // The user may be applying an unchanged patch at this moment.
        if !fs::read(folder.join(name)).is_ok_and(|written| written == patch) {
            artifacts::write(folder, [(name, patch)])?;
        }
        artifacts::note_written(folder, [name.to_owned()])?;
        current.push(name);
    }
    artifacts::remove_patches(folder, &current)
}
