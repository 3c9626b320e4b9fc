//! How to build the executable of `--bin` again for Linux, on systems without simulated time.

mod cargo;
mod go;

use std::path::{Path, PathBuf};

use self::cargo::CargoBuild;
use self::go::GoBuild;
use crate::linux::Needs;
use crate::toolchain;

/// Returns whether Go has written the commit into the executable `file`, which therefore changes with each commit.
pub fn has_go_stamp(file: &Path) -> bool {
    bench_runner::program::is_native(file)
        && std::fs::read(file).is_ok_and(|executable| go::has_stamp(&executable))
}

/// How to build an executable again, for Linux.
#[derive(Debug, PartialEq)]
pub struct Rebuild {
    pub command: String,
    /// The program that it writes.
    pub bin: PathBuf,
    /// What the executable does not record and the user must check, in the imperative.
    pub checks: Vec<String>,
    /// Without a compiler in these, the command runs on the host.
    pub needs: Needs,
}

impl Rebuild {
    /// Inspects the `executable` at `path`. `output` is a free name for the new one. The command is for the folder `here`.
    pub fn new(executable: &[u8], path: &Path, output: &Path, here: &Path) -> Option<Rebuild> {
        Rebuild::with_go(executable, path, output, here).or_else(|| Rebuild::with_cargo(path, here))
    }

    fn with_go(executable: &[u8], path: &Path, output: &Path, here: &Path) -> Option<Rebuild> {
        let GoBuild {
            command,
            cgo_root,
            checks,
        } = GoBuild::new(executable, path, output, here)?;
        let needs = cgo_root
            .map(|root| Needs {
                folders: [root].into(),
                ..toolchain::go::container()
            })
            .unwrap_or_default();
        Some(Rebuild {
            command,
            bin: relative(output, here),
            checks,
            needs,
        })
    }

    fn with_cargo(path: &Path, here: &Path) -> Option<Rebuild> {
        let CargoBuild {
            root,
            arguments,
            bin,
        } = CargoBuild::new(path, here)?;
        Some(Rebuild {
            command: format!("cargo build {arguments}"),
            bin,
            checks: Vec::new(),
            needs: toolchain::cargo::container(&root, toolchain::cargo::cargo_home()),
        })
    }
}

/// Returns `path` as the user would type it in the folder `here`.
pub fn relative(path: &Path, here: &Path) -> PathBuf {
    path.strip_prefix(here).map_or_else(
        |_| path.to_owned(),
        |rest| Path::new(".").join(rest).components().collect(),
    )
}
