//! Writes a snapshot, with its edits, into the cache.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use anyhow::Context as _;
use bench_evidence::listing;

use super::borrowed::Borrower;
use super::cache::within;
use super::references::is_build_file;
use super::snapshot::{Entry, Snapshot};
use super::tokens::Language;
use super::tree::{self, parent};

/// The new content of each edited file.
pub(crate) type Edited<'a> = BTreeMap<&'a Path, Vec<u8>>;

/// Which modification times the files of a copy get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Times {
    /// The user's, since the copy has the user's build products too. An edited file is the newest, as after the patch.
    Kept,
    /// That of their last change in the copy, which has build products of its own.
    OfCopy,
}

impl Snapshot {
    /// Makes each entry appear below `copy`. Files that are right already are not touched.
    pub(crate) fn write(
        &self,
        copy: &Path,
        edited: &Edited<'_>,
        times: Times,
    ) -> anyhow::Result<()> {
        let all = self.entries.values().filter_map(|entry| {
            if let Entry::File { modified, .. } = entry {
                Some(*modified)
            } else {
                None
            }
        });
        let newest = all
            .map(|time| time + Duration::from_millis(1))
            .fold(SystemTime::now(), SystemTime::max);
        let mut borrower = Borrower::new(self, copy);
        for (path, entry) in &self.entries {
            let own = within(copy, path);
            let mut write = || -> io::Result<()> {
                fs::create_dir_all(parent(&own))?;
                match entry {
                    Entry::Folder => fs::create_dir_all(&own),
                    Entry::Borrowed => borrower.borrow(path),
                    Entry::Link(target) => {
                        if target.is_dir() && !self.is_borrowed(target) {
                            fs::create_dir_all(within(copy, target))?;
                        }
                        link(&within(copy, target), &own)
                    }
                    Entry::File {
                        bytes,
                        modified,
                        permissions,
                    } => {
                        let (bytes, modified) = edited
                            .get(&**path)
                            .map_or((bytes, *modified), |new| (new, newest));
                        let bytes = self.relocated_file(path, bytes, copy);
                        if !own.is_symlink() && fs::read(&own).is_ok_and(|old| old == *bytes) {
                            return Ok(());
                        }
                        if let Err(error) = fs::remove_file(&own)
                            && error.kind() != io::ErrorKind::NotFound
                        {
                            log::debug!("{} is not removed: {error}", own.display());
                        }
                        fs::write(&own, bytes)?;
                        if times == Times::Kept {
                            fs::File::open(&own)?.set_modified(modified)?;
                        }
                        fs::set_permissions(&own, permissions.clone())
                    }
                }
            };
            write()
                .with_context(|| format!("cannot copy {} to {}", path.display(), copy.display()))?;
        }
        Ok(())
    }

    /// Removes from a `copy` of an earlier snapshot what this one lacks below `folder`, and all links, since a write
    /// must never follow one.
    pub(crate) fn prune(
        &self,
        copy: &Path,
        folder: &Path,
        keeps: &dyn Fn(&Path) -> bool,
    ) -> io::Result<()> {
        for own in listing::paths(&within(copy, folder)) {
            let path = folder.join(own.file_name().unwrap_or_default());
            if own.is_dir() && !own.is_symlink() {
                self.prune(copy, &path, keeps)?;
                let _ = fs::remove_dir(own);
            } else if own.is_symlink()
                || !self
                    .entries
                    .get(&path)
                    .map_or(keeps(&path), |entry| matches!(entry, Entry::File { .. }))
            {
                fs::remove_file(own)?;
            }
        }
        Ok(())
    }

    fn relocated_file<'a>(&self, path: &Path, bytes: &'a [u8], copy: &Path) -> Cow<'a, [u8]> {
        // A C compiler lists the headers of an object in a `.d` file.
        let is_read = is_build_file(path)
            || Language::of(path, bytes).is_some()
            || path.extension().is_some_and(|end| end == "d");
        match str::from_utf8(bytes) {
            Ok(text) if is_read => self.relocated(text, copy).into_bytes().into(),
            _ => bytes.into(),
        }
    }

    /// Makes the absolute paths of the node's own folders in `text` lead into `copy`.
    pub(crate) fn relocated(&self, text: &str, copy: &Path) -> String {
        relocated_among(text, self.movable_roots(), copy)
    }

    /// Iterates over the roots whose paths can be recognised in a text.
    pub(crate) fn movable_roots(&self) -> impl Iterator<Item = &Path> {
        // A root such as `/src` may be the end of a relative path.
        self.roots
            .iter()
            .map(PathBuf::as_path)
            .filter(|root| !tree::is_shared(root) && root.iter().count() > 2)
    }
}

/// Makes the absolute paths of `folders` in `text` lead into `copy`.
pub(crate) fn relocated_among<'a>(
    text: &str,
    folders: impl Iterator<Item = &'a Path>,
    copy: &Path,
) -> String {
    let is_in_name = |letter: char| letter.is_alphanumeric() || "._-".contains(letter);
    let found = folders
        .filter_map(Path::to_str)
        .flat_map(|root| text.match_indices(root))
        .filter(|(at, root)| {
            let before = text[..*at].trim_end_matches("-I").trim_end_matches("-L");
            !before.ends_with(is_in_name) && !text[at + root.len()..].starts_with(is_in_name)
        });
    let mut relocated = text.to_owned();
    for at in found.collect::<BTreeMap<_, _>>().into_keys().rev() {
        relocated.insert_str(at, &copy.to_string_lossy());
    }
    relocated
}

pub(crate) fn link(target: &Path, link: &Path) -> io::Result<()> {
    symlink(target, link).or_else(|error| {
        if error.kind() == io::ErrorKind::AlreadyExists {
            Ok(())
        } else {
            Err(error)
        }
    })
}
