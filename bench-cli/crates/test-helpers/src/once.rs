//! Builds a program once for all tests. Each test is a process, so a file lock makes them take turns.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::{Path, PathBuf};

/// Returns the path of the program `name`. Calls `build` with an output path if none is in the folder `cache` for these `inputs`.
///
/// The program is never written again, since that would replace it under the tests that are running it.
pub fn built_once(
    cache: &str,
    name: &str,
    inputs: impl Hash,
    build: impl FnOnce(&Path),
) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    inputs.hash(&mut hasher);
    let folder = Path::new(cache).join(format!("{name}-{:016x}", hasher.finish()));
    fs::create_dir_all(&folder).expect("a folder");
    let lock = File::create(folder.join("lock")).expect("a lock file");
    lock.lock().expect("a lock");
    let program = folder.join(name);
    if !program.exists() {
        let draft = folder.join("draft");
        build(&draft);
        fs::rename(draft, &program).expect("a program");
    }
    program
}
