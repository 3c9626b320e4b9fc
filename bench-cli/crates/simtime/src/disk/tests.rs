//! The model with real files, driven as the handlers of system calls drive it.

use std::collections::BTreeSet;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, process};

use super::{Disk, Unreachable, image};

struct Folder(Disk);

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0.root);
    }
}

impl Folder {
    fn new() -> Folder {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let name = format!(
            "simtime-disk-{}-{}",
            process::id(),
            COUNT.fetch_add(1, Ordering::Relaxed)
        );
        // The folder for temporary files may be in memory, and this one is on a real disk.
        let root = PathBuf::from("/var/tmp").join(name);
        fs::create_dir(&root).expect("a folder");
        Folder(Disk::new(root.canonicalize().expect("a path")))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.root.join(name)
    }

    /// Overwrites the start of a file, whose creation is durable.
    fn write(&mut self, program: usize, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        let real = fs::File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)
            .expect("a file");
        let file = self.0.watch(program, &path).expect("a regular file");
        real.write_all_at(text.as_bytes(), 0).expect("a write");
        self.0.write(
            program,
            (file, &path),
            (Some(text.len() as u64), text.len()),
            0,
        );
        path
    }

    fn rename(&mut self, from: &str, to: &str) {
        let (from, to) = (self.path(from), self.path(to));
        let replaced = self.0.before_replacing(0, &to);
        fs::rename(&from, &to).expect("a rename");
        self.0.rename(0, [from, to], replaced, 0);
    }
}

/// Returns each text that a power loss of program 0 leaves in `name`, with its mode and why it was not reached.
fn outcomes(name: &str, prepare: impl Fn(&mut Folder)) -> Vec<(String, u32, Option<Unreachable>)> {
    let outcome = |seed| {
        let mut folder = Folder::new();
        prepare(&mut folder);
        folder.0.lose_power(0, seed).expect("a power loss");
        let path = folder.path(name);
        folder.0.read(|| path.clone(), false);
        let text = match path.read_link() {
            Ok(target) => format!("-> {}", target.display()),
            Err(_) => image::open(&path, false)
                .and_then(std::io::read_to_string)
                .expect("a file"),
        };
        let mode = path
            .symlink_metadata()
            .expect("an entry")
            .permissions()
            .mode()
            & 0o600;
        (
            text,
            mode,
            folder.0.unreached_state().pop().map(|(reason, _)| reason),
        )
    };
    Vec::from_iter((0..24).map(outcome).collect::<BTreeSet<_>>())
}

fn plain(text: &str) -> (String, u32, Option<Unreachable>) {
    (text.to_owned(), 0o600, None)
}

#[test]
fn a_replaced_symbolic_link_comes_back_as_a_link() {
    let seen = outcomes("current", |folder| {
        for (target, name) in [("old", "current"), ("new", "next")] {
            std::os::unix::fs::symlink(target, folder.path(name)).expect("a link");
        }
        folder.rename("next", "current");
    });
    assert_eq!(seen, [plain("-> new"), plain("-> old")]);
}

#[test]
fn read_only_files_lose_their_writes_and_keep_their_modes() {
    let seen = outcomes("state", |folder| {
        let paths = [
            folder.write(0, "state", "old"),
            folder.write(0, "new", "new"),
        ];
        folder.0.sync(0, &paths[0]);
        for path in paths {
            fs::set_permissions(path, fs::Permissions::from_mode(0o444)).expect("a mode");
        }
        folder.rename("new", "state");
    });
    assert_eq!(
        seen,
        ["", "new", "old"].map(|text| (text.to_owned(), 0o400, None))
    );
}

#[test]
fn a_sync_of_all_files_covers_only_its_program() {
    let after_sync_by = |program| {
        outcomes("log", |folder| {
            folder.write(0, "log", "a");
            folder.0.sync_device(program, None);
        })
    };
    assert_eq!(after_sync_by(0), [plain("a")]);
    assert_eq!(after_sync_by(1), [plain(""), plain("a")]);
}

#[test]
fn a_file_that_the_model_does_not_know_stays_and_is_named() {
    let seen = outcomes("log", |folder| {
        fs::write(folder.write(0, "log", "a"), "b").expect("a write")
    });
    assert_eq!(seen, [("b".to_owned(), 0o600, Some(Unreachable::Unknown))]);
}

#[test]
fn unsynced_writes_that_another_program_has_built_on_stay_and_are_named() {
    let seen = outcomes("log", |folder| {
        folder.write(0, "log", "aa");
        folder.write(1, "log", "b");
    });
    assert_eq!(seen, [("ba".to_owned(), 0o600, Some(Unreachable::Shared))]);
}
