//! Lists folders without the files that file managers leave in them.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

use crate::optional_file;

/// Returns whether Finder, Explorer or Dolphin writes a file of this name unasked. They also hide it, so the user
/// can neither have meant it nor easily remove it.
pub fn is_file_manager_metadata(name: &OsStr) -> bool {
    const NAMES: [&str; 6] = [
        ".DS_Store",
        ".localized",
        "Icon\r",
        "Thumbs.db",
        "desktop.ini",
        ".directory",
    ];
    // macOS keeps the extended attributes of NAME in ._NAME, in archives and on foreign file systems.
    name.as_encoded_bytes().starts_with(b"._")
        || NAMES.iter().any(|own| name.eq_ignore_ascii_case(own))
}

/// Lists the entries of a folder, in no particular order. Empty if the folder is missing or unreadable.
pub fn paths(folder: &Path) -> Vec<PathBuf> {
    let Some(entries) = optional_file::read(folder, fs::read_dir) else {
        return Vec::new();
    };
    entries
        .flatten()
        .filter(|entry| !is_file_manager_metadata(&entry.file_name()))
        .map(|entry| entry.path())
        .collect()
}

/// Returns the size of the file at `path`, or of all files below it. Follows no link below it, and skips what it cannot read.
pub fn size_of(path: &Path) -> u64 {
    let entries = WalkDir::new(path).into_iter().flatten();
    entries
        .filter(|entry| !entry.file_type().is_dir())
        .filter_map(|entry| Some(entry.metadata().ok()?.len()))
        .sum()
}

/// Returns the first of `NAME-2`, `NAME-3` and so on that does not exist beside `folder`.
pub fn free_folder_beside(folder: &Path) -> PathBuf {
    let name = folder
        .file_name()
        .map_or("sweep".into(), |name| name.to_string_lossy());
    let mut folders = (2_u32..).map(|number| folder.with_file_name(format!("{name}-{number}")));
    folders
        .find(|folder| !folder.exists())
        .expect("some number is free")
}

/// Returns the path from `base` to `path`, both of which are absolute.
pub fn relative(path: &Path, base: &Path) -> PathBuf {
    match pathdiff::diff_paths(path, base) {
        Some(relative) if relative.as_os_str().is_empty() => PathBuf::from("."),
        relative => relative.unwrap_or_else(|| path.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_files_of_file_managers_are_left_out() {
        let folder = tempfile::tempdir().unwrap();
        for name in [
            ".DS_Store",
            "._n0.log",
            "Thumbs.db",
            "Desktop.ini",
            ".notes",
        ] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        assert_eq!(paths(folder.path()), [folder.path().join(".notes")]);
    }
}
