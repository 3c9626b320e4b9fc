//! Reserves the folder of a sweep that has no name.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// A folder that no other process has been given. If it is still empty when this value is dropped, as after a dry
/// run or an error, it is removed.
#[derive(Debug)]
pub(super) struct NewFolder {
    path: PathBuf,
    /// The folders that were created, the innermost first.
    created: Vec<PathBuf>,
}

impl NewFolder {
    /// Creates `parent/name`, or else the first free one of `name-2`, `name-3` and so on. Creating the folder is
    /// what makes the choice atomic. If that fails, the sweep reports the error when it first writes.
    pub(super) fn new(parent: &Path, name: &str) -> NewFolder {
        let mut created = Vec::new();
        let mut number = 1_u32;
        loop {
            let path = parent.join(if number == 1 {
                name.to_owned()
            } else {
                format!("{name}-{number}")
            });
            if fs::create_dir(parent).is_ok() {
                created.push(parent.to_owned());
            }
            match fs::create_dir(&path) {
                Ok(()) => created.insert(0, path.clone()),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    number += 1;
                    continue;
                }
                Err(error) => log::debug!("{} is not created: {error}", path.display()),
            }
            return NewFolder { path, created };
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for NewFolder {
    fn drop(&mut self) {
        let _ = self.created.iter().try_for_each(fs::remove_dir);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_is_taken_gets_a_number_and_only_empty_folders_are_removed() {
        let place = tempfile::tempdir().unwrap();
        let results = place.path().join("results");
        drop(NewFolder::new(&results, "sweep"));
        assert!(!results.exists());
        let folders = [(); 3].map(|()| NewFolder::new(&results, "sweep"));
        let paths = ["sweep", "sweep-2", "sweep-3"].map(|name| results.join(name));
        assert_eq!(
            folders.each_ref().map(NewFolder::path),
            paths.each_ref().map(PathBuf::as_path)
        );
        fs::write(paths[1].join("sweep.csv"), "").unwrap();
        drop(folders);
        assert_eq!(paths.map(|path| path.exists()), [false, true, false]);
    }
}
