//! The `.gitignore` that hides a sweep's working material, and what `plot` redraws, from git.

use std::path::Path;

use bench_runner::text;
use bench_source::SWEEP_IGNORE_HEADING;

use super::folder::{IGNORE_FILE, replace_file};

const WORKING_MATERIAL: &str = "/runs/\n/answer/\n/check-[0-9]*/\n/confirm/\n/.measuring\n";

/// The file hides itself too, so that it stays with what it hides when git switches to another branch.
const DERIVED: &str =
    "/.gitignore\n/.written\n/report.html\n/summary.md\n/summary.csv\n/fits.csv\n/*.svg\n/*.png\n";

/// What earlier releases wrote.
const ONLY_RUNS: &str = "/runs/";

fn content() -> String {
    format!("{SWEEP_IGNORE_HEADING}\n{WORKING_MATERIAL}{DERIVED}")
}

/// Returns whether a sweep has written `file`, and the user has not changed it.
pub(crate) fn is_own_ignore_file(file: &Path) -> bool {
    text::read(file).is_ok_and(|text| {
        [content().as_str(), WORKING_MATERIAL, ONLY_RUNS]
            .iter()
            .any(|known| known.lines().eq(text.trim().lines()))
    })
}

/// Writes the file into the folder of a sweep, unless the user has one there.
pub fn hide_from_git(folder: &Path) {
    let file = folder.join(IGNORE_FILE);
    if file.exists() && !is_own_ignore_file(&file) {
        return;
    }

    // After `--out .`, the folder has the user's own pictures too.
    let is_shared =
        folder.join(".git").exists() || folder.canonicalize().ok() == std::env::current_dir().ok();
    if is_shared && file.exists() {
        return;
    }
    let wanted = if is_shared {
        WORKING_MATERIAL.to_owned()
    } else {
        content()
    };

    // The sweep does not need it, so a full disk is no error here.
    let _ = replace_file(&file, &wanted);
}

/// Returns whether `folder` is that of a sweep, even if git has taken away all that it tracks.
pub fn is_hidden_from_git(folder: &Path) -> bool {
    text::read(&folder.join(IGNORE_FILE)).is_ok_and(|text| text.starts_with(SWEEP_IGNORE_HEADING))
}
