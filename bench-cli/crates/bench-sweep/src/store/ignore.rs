//! The `.gitignore` that hides a sweep's working material, and its files about this machine, from git.

use std::path::Path;

use bench_evidence::text;
use bench_source::TrackedFiles;

use super::folder::{IGNORE_FILE, replace_file};
use super::local_list;
use super::upgrade::ignore::{EARLIER_IGNORE_FILES, MEASURED_HERE};

const HEADING: &str = "# The working material of a sweep of bench-cli.";

/// `git add answer` would fail if the folder itself were ignored.
const PATTERNS: &str = "/runs/\n/answer/*\n/check-[0-9]*/*\n/confirm/*\n/node-copy/\n/maelstrom.toml\n/.node-files\n/.measuring\n/.written\n";

/// The file hides itself too, so that it stays with what it hides when git switches to another branch.
fn content() -> String {
    format!("{HEADING}\n{PATTERNS}/{IGNORE_FILE}\n")
}

/// Returns whether a sweep has written `file`, and the user has not changed it.
pub(crate) fn is_own_ignore_file(file: &Path) -> bool {
    text::read_lossy(file).is_ok_and(|text| {
        let text = text.replace(MEASURED_HERE.trim_end(), "");
        [content().as_str(), PATTERNS]
            .iter()
            .chain(&EARLIER_IGNORE_FILES)
            .any(|known| known.lines().eq(text.trim().lines()))
    })
}

/// Writes the file into the folder of a sweep, unless the user has one there.
pub(crate) fn hide_from_git(folder: &Path) {
    let file = folder.join(IGNORE_FILE);
    if file.exists() && !is_own_ignore_file(&file) {
        return;
    }

    // After `--out .`, the user may want to add to the file, and to commit it.
    let is_shared =
        folder.join(".git").exists() || folder.canonicalize().ok() == std::env::current_dir().ok();
    let wanted = if is_shared && !is_hidden_from_git(folder) {
        PATTERNS.to_owned()
    } else {
        content()
    };

    // The sweep does not need it, so a full disk is no error here.
    if let Err(error) = replace_file(&file, &wanted) {
        log::debug!("{error:#}");
    }
}

/// Brings the file up to date for a command that may measure nothing, and so must leave a committed one alone.
pub fn renew_ignore_file(folder: &Path) {
    // The folder may be somebody else's, and a command that only reads must work there too.
    if let Err(error) = local_list::hide(folder) {
        log::debug!("the list in {} is not hidden: {error:#}", folder.display());
    }

    if !TrackedFiles::in_folder(folder).is_some_and(|files| files.unchanged.contains(IGNORE_FILE)) {
        hide_from_git(folder);
    }
}

/// Returns whether `folder` is that of a sweep, even if git has taken away all that it tracks.
pub fn is_hidden_from_git(folder: &Path) -> bool {
    bench_source::has_ignore_file_of_sweep(folder)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_file_of_an_earlier_release_is_replaced_unless_it_was_edited() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(IGNORE_FILE);
        for earlier in EARLIER_IGNORE_FILES {
            let edited = format!("{earlier}/notes.txt\n");
            for (before, after) in [
                (earlier.replace('\n', "\r\n"), content()),
                (edited.clone(), edited),
            ] {
                fs::write(&file, before).unwrap();
                renew_ignore_file(folder.path());
                assert_eq!(fs::read_to_string(&file).unwrap(), after);
            }
        }
    }
}
