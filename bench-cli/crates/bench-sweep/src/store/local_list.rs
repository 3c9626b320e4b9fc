//! Keeps the list of a node's local files where git does not take it.
//!
//! The list lies in a folder with a `.gitignore` of its own, which outranks whatever the user has in the folders above.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_evidence::text;

use super::folder::{IGNORE_FILE, replace_file};
use super::remove_entry;

pub(super) const FOLDER: &str = ".node-files";
const FILE: &str = "list.toml";

/// Returns the file with the list of `sweep`. An earlier format has a plain file in the place of the folder.
pub(super) fn path(sweep: &Path) -> PathBuf {
    let folder = sweep.join(FOLDER);
    if folder.is_file() {
        folder
    } else {
        folder.join(FILE)
    }
}

pub(super) fn write(sweep: &Path, list: &str) -> anyhow::Result<()> {
    let folder = sweep.join(FOLDER);
    if folder.is_dir() {
        return fill(&folder, list);
    }

    // A plain file stays until its replacement is complete.
    let staging = folder.with_added_extension("new");
    remove_entry(&staging)?;
    fs::create_dir(&staging).with_context(|| format!("cannot write {}", staging.display()))?;
    fill(&staging, list)?;

    remove_entry(&folder)?;
    fs::rename(staging, &folder).with_context(|| format!("cannot write {}", folder.display()))
}

/// Hides the list of `sweep`, if it is a plain file, or its folder has lost the `.gitignore`.
pub(super) fn hide(sweep: &Path) -> anyhow::Result<()> {
    let file = path(sweep);
    if file.exists() && !sweep.join(FOLDER).join(IGNORE_FILE).exists() {
        write(sweep, &text::read_lossy(&file)?)?;
    }
    Ok(())
}

fn fill(folder: &Path, list: &str) -> anyhow::Result<()> {
    replace_file(&folder.join(IGNORE_FILE), "*\n")?;
    replace_file(&folder.join(FILE), list)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::store::renew_ignore_file;

    #[test]
    fn git_takes_neither_a_new_list_nor_an_earlier_one_whatever_the_user_ignores() {
        const USERS_PATTERNS: &str = "!*\n!.node-files/**\n";
        for is_earlier_format in [false, true] {
            let place = tempfile::tempdir().unwrap();
            let sweep = place.path();
            fs::write(sweep.join(IGNORE_FILE), USERS_PATTERNS).unwrap();

            if is_earlier_format {
                fs::write(sweep.join(FOLDER), "secret").unwrap();
                assert_eq!(fs::read_to_string(path(sweep)).unwrap(), "secret");
                renew_ignore_file(sweep);
            } else {
                write(sweep, "secret").unwrap();
            }
            assert_eq!(fs::read_to_string(path(sweep)).unwrap(), "secret");
            let patterns = fs::read_to_string(sweep.join(IGNORE_FILE)).unwrap();
            assert_eq!(patterns, USERS_PATTERNS);

            let added = Command::new("sh")
                .args(["-ec", "git init -q; git add -A; git ls-files"])
                .current_dir(sweep)
                .output()
                .unwrap();
            if added.status.success() {
                assert_eq!(added.stdout, b".gitignore\n");
            }
        }
    }
}
