//! Programs that several tests share. Each test is a process, so a file lock makes them take turns.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the program of a Go file, and builds it unless a test has done so.
///
/// The program is never written again, since `go build` would replace it under the tests that are running it.
pub fn go_program(source: &Path) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    let version = Command::new("go").arg("version").output().unwrap().stdout;
    (source, fs::read(source).unwrap(), version).hash(&mut hasher);
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("go-{:016x}", hasher.finish()));
    fs::create_dir_all(&folder).unwrap();
    let lock = File::create(folder.join("lock")).unwrap();
    lock.lock().unwrap();
    let program = folder.join(source.file_stem().unwrap());
    if !program.exists() {
        let draft = folder.join("draft");
        assert!(Command::new("go").args(["build", "-o"]).arg(&draft).arg(source).status().unwrap().success());
        fs::rename(draft, &program).unwrap();
    }
    program
}
