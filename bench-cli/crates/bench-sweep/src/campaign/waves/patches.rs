//! Keeps a patch for each configuration, so that `plot` needs no source.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_analysis::runs::{NodeVariant, patch_file};
use bench_data::record::RunRecord;
use bench_evidence::listing::relative;
use bench_source::{EditedFile, Source};

use crate::store::folder::read_optional;

/// How a patch stands to the source as it is now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatchState {
    Applies,
    Applied,
    /// The source has neither the lines that the patch removes, nor those that it adds.
    Stale,
}

impl PatchState {
    pub fn read(patch: &Path, source: &Path) -> PatchState {
        let patch = read_optional(patch).unwrap_or_default();
        let patch = String::from_utf8_lossy(&patch);

        if has_lines(source, &patch, '-') {
            PatchState::Applies
        } else if has_lines(source, &patch, '+') {
            PatchState::Applied
        } else {
            PatchState::Stale
        }
    }
}

/// Returns whether the files in `source` have all lines that `patch` marks with `sign`. An unreadable file counts as having them.
fn has_lines(source: &Path, patch: &str, sign: char) -> bool {
    let mut file = None;
    for line in patch.lines().filter(|line| !line.starts_with("+++ b/")) {
        if let Some(path) = line.strip_prefix("--- a/") {
            file = read_optional(&source.join(path));
        } else if let Some((marked, file)) = line.strip_prefix(sign).zip(file.as_ref())
            && !String::from_utf8_lossy(file)
                .lines()
                .any(|line| line == marked)
        {
            return false;
        }
    }
    true
}

/// Writes the patch of each configuration in `records`.
pub(super) fn write_patches<'a>(
    directory: &Path,
    source: &Source,
    records: impl Iterator<Item = &'a RunRecord>,
) -> anyhow::Result<()> {
    let files: BTreeMap<_, _> = records
        .map(|record| (patch_file(directory, &record.run), &record.run))
        .collect();
    let base = source.patch_base()?;
    for (file, run) in files {
        let patch = unified_diff(&source.changed_files(&run.values())?, &base)?;
        let written = fs::create_dir_all(directory.join(NodeVariant::PATCHES_FOLDER))
            .and_then(|()| fs::write(&file, patch));
        written.with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(())
}

/// Formats a patch for `git apply` in the folder `base`.
fn unified_diff(files: &[EditedFile<'_>], base: &Path) -> std::io::Result<Vec<u8>> {
    let mut patch = Vec::new();
    for EditedFile { path, old, new } in files {
        patch.extend(header(&relative(path, base), &path_in_repository(base)).bytes());
        let diff = similar::TextDiff::from_lines(*old, &new[..]);
        // Only a single hunk is written as it is. A whole diff would replace what is not UTF-8.
        for hunk in diff.unified_diff().iter_hunks() {
            hunk.to_writer(&mut patch)?;
        }
    }
    Ok(patch)
}

/// Returns the path of `folder` from the top of its repository, which is empty if it has none.
fn path_in_repository(folder: &Path) -> PathBuf {
    let top = folder.ancestors().find(|above| above.join(".git").exists());
    top.and_then(|top| folder.strip_prefix(top).ok())
        .map(Path::to_owned)
        .unwrap_or_default()
}

/// Names `file`, which is relative to the folder `prefix` of a repository.
///
/// After a `diff --git` line, git takes a path from the top of the repository, but `patch -p1` from the current
/// folder. So a subfolder gets that line only where git would otherwise take a part of the path for the subfolder.
fn header(file: &Path, prefix: &Path) -> String {
    let lines = |path: &Path| format!("--- a/{0}\n+++ b/{0}\n", path.display());
    let is_misread = ["", "a", "b"]
        .iter()
        .any(|side| Path::new(side).join(file).starts_with(prefix));
    if !is_misread {
        return lines(file);
    }
    let path = prefix.join(file);
    format!("diff --git a/{0} b/{0}\n{1}", path.display(), lines(&path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_leaves_git_nothing_to_guess() {
        let first_line = |file: &str, prefix: &str| {
            header(file.as_ref(), prefix.as_ref())
                .lines()
                .next()
                .map(str::to_owned)
        };
        assert_eq!(
            first_line("main.py", "").unwrap(),
            "diff --git a/main.py b/main.py"
        );
        assert_eq!(
            first_line("app/main.py", "app").unwrap(),
            "diff --git a/app/app/main.py b/app/app/main.py"
        );
        assert_eq!(
            first_line("main.py", "b").unwrap(),
            "diff --git a/b/main.py b/b/main.py"
        );
        assert_eq!(first_line("main.py", "app").unwrap(), "--- a/main.py");
    }

    #[test]
    fn a_patch_keeps_the_bytes_of_latin_1() {
        let file = EditedFile {
            path: Path::new("/none/node.py"),
            old: b"# caf\xe9\nMS = 1\n",
            new: b"# caf\xe9\nMS = 2\n".to_vec(),
        };
        let patch = unified_diff(&[file], Path::new("/none")).unwrap();
        assert!(patch.ends_with(b"@@ -1,2 +1,2 @@\n # caf\xe9\n-MS = 1\n+MS = 2\n"));
    }
}
