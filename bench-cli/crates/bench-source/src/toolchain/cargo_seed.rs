//! Gives our first build of a Cargo project the dependencies that the user has already compiled.
//!
//! Cargo's fingerprints decide what it uses of them. The project's own crates are always built again, since
//! everything here is backdated.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// The folders of a profile that hold compiled dependencies, in any version of Cargo.
const FOLDERS: [&str; 3] = [".fingerprint", "build", "deps"];
/// A larger build is mostly that of other members of its workspace, or of earlier compilers.
const MAX_BYTES: u64 = 2 << 30;
/// Makes the user's build older than our copy of the sources, even if an earlier command has made that copy. The user
/// may have built another branch since.
const BACKDATING: Duration = Duration::from_hours(10 * 365 * 24);

/// Creates the profile's folder `ours` from the user's, unless it exists.
///
/// # Errors
/// If the user's folder is missing, in use or too large. `ours` is then not created.
pub(super) fn copy_dependencies(users: &Path, ours: &Path) -> io::Result<()> {
    if ours.exists() {
        return Ok(());
    }
    // A build that is under way would leave fingerprints that do not belong to their files.
    let lock = File::open(users.join(".cargo-lock"))?;
    lock.try_lock()?;

    let target = ours.parent().unwrap_or(ours);
    fs::create_dir_all(target)?;
    let draft = tempfile::tempdir_in(target)?;
    let mut room = MAX_BYTES;
    for name in FOLDERS.into_iter().filter(|name| users.join(name).is_dir()) {
        copy_folder(&users.join(name), &draft.path().join(name), &mut room)?;
    }
    fs::rename(draft.path(), ours)
}

/// Copies files, and backdates all by the same amount, since Cargo compares their times. Takes their size from `room`.
fn copy_folder(from: &Path, to: &Path, room: &mut u64) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (metadata, copy) = (entry.metadata()?, to.join(entry.file_name()));
        if metadata.is_dir() {
            copy_folder(&entry.path(), &copy, room)?;
            continue;
        }

        // A link may lead back into the user's files, and a file from the future would seem newer than an edited source.
        let modified = metadata.modified()?;
        if !metadata.is_file() || modified > SystemTime::now() {
            return Err(io::Error::other(format!(
                "{} is no plain file from the past",
                entry.path().display()
            )));
        }
        *room = room
            .checked_sub(metadata.len())
            .ok_or(io::ErrorKind::FileTooLarge)?;
        fs::copy(entry.path(), &copy)?;
        File::open(&copy)?.set_modified(modified - BACKDATING)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    /// Returns a folder with a release build, whose only file is `deps/a.rlib`, and the path of our copy.
    fn built(modified: SystemTime) -> (tempfile::TempDir, PathBuf) {
        let users = tempfile::tempdir().unwrap();
        fs::create_dir(users.path().join("deps")).unwrap();
        File::create(users.path().join(".cargo-lock")).unwrap();
        File::create(users.path().join("deps/a.rlib"))
            .unwrap()
            .set_modified(modified)
            .unwrap();
        let ours = users.path().join("cache/release");
        (users, ours)
    }

    #[test]
    fn dependencies_are_backdated_and_copied_once() {
        let modified = SystemTime::UNIX_EPOCH + Duration::from_hours(400_000);
        let (users, ours) = built(modified);
        copy_dependencies(users.path(), &ours).unwrap();
        assert_eq!(
            ours.join("deps/a.rlib")
                .metadata()
                .unwrap()
                .modified()
                .unwrap(),
            modified - BACKDATING
        );

        fs::write(users.path().join("deps/b.rlib"), "").unwrap();
        copy_dependencies(users.path(), &ours).unwrap();
        assert!(!ours.join("deps/b.rlib").exists());
    }

    #[test]
    fn a_build_that_is_under_way_or_from_the_future_is_not_copied() {
        let (users, ours) = built(SystemTime::now() + Duration::from_hours(1));
        assert!(copy_dependencies(users.path(), &ours).is_err() && !ours.exists());

        let (users, ours) = built(SystemTime::UNIX_EPOCH);
        let cargo = File::open(users.path().join(".cargo-lock")).unwrap();
        cargo.lock().unwrap();
        assert!(copy_dependencies(users.path(), &ours).is_err() && !ours.exists());
    }
}
