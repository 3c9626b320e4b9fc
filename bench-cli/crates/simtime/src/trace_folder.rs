//! Where the traces of system calls go: a numbered folder for each machine, with a file for each program.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};

/// The environment variable that names the folder for traces.
pub(crate) const VARIABLE: &str = "SIMTIME_TRACE";

/// The folder that [`VARIABLE`] names, if it is set, or why that folder cannot be used.
pub(crate) static ROOT: LazyLock<Result<Option<PathBuf>, String>> = LazyLock::new(|| {
    let Some(root) = std::env::var_os(VARIABLE)
        .filter(|root| !root.is_empty())
        .map(PathBuf::from)
    else {
        return Ok(None);
    };
    // Each run of a sweep has another working directory.
    if root.is_relative() {
        let root = root.display();
        return Err(format!(
            "{VARIABLE} must be an absolute path; use {VARIABLE}=\"$PWD/{root}\""
        ));
    }
    match fs::create_dir_all(&root) {
        Ok(()) => Ok(Some(root)),
        Err(error) => Err(format!(
            "cannot create {}, which {VARIABLE} names: {error}",
            root.display()
        )),
    }
});

/// The folder of one machine. It is created when it is first needed.
#[derive(Default)]
pub(crate) struct TraceFolder(Mutex<Option<PathBuf>>);

impl TraceFolder {
    /// Opens a program's trace for appending, since a restarted program continues it. Returns `None` if tracing is off.
    pub(crate) fn open(&self, program: usize) -> io::Result<Option<File>> {
        let Ok(Some(root)) = &*ROOT else {
            return Ok(None);
        };
        let explain = |error: io::Error| {
            io::Error::other(format!("cannot write to {}: {error}", root.display()))
        };
        let mut folder = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = match &mut *folder {
            Some(folder) => folder,
            none => none.insert(create_numbered(root).map_err(explain)?),
        };
        let file = File::options()
            .create(true)
            .append(true)
            .open(folder.join(format!("n{program}.trace")));
        file.map(Some).map_err(explain)
    }
}

/// Creates the first folder `run-N` that does not exist. Other processes may do the same concurrently.
fn create_numbered(root: &Path) -> io::Result<PathBuf> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    loop {
        let folder = root.join(format!("run-{}", NEXT.fetch_add(1, Ordering::Relaxed)));
        match fs::create_dir(&folder) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result.map(|()| folder),
        }
    }
}
