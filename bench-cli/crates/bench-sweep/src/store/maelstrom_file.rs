//! The file `maelstrom.toml`, which says where a folder's Maelstrom is, and which script has made its runs.
//!
//! git ignores the file, since a script belongs to one machine, and its digest could give away a password.

use std::path::{Path, PathBuf};

use bench_data::spec::backend::Backend;
use serde::{Deserialize, Serialize};

use super::folder::{MAELSTROM_FILE, read_toml, replace_file};
use super::{Snapshot, typed_here};
use crate::engine::locate::Places;

/// Stands for the digest of Maelstrom's own launcher, which gives the nodes nothing, wherever it is installed.
pub(crate) const NO_SCRIPT: &str = "none";

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MaelstromFile {
    /// The value of `--maelstrom`.
    path: Option<PathBuf>,
    /// The digest of the user's script, or [`NO_SCRIPT`].
    script: Option<String>,
}

/// The Maelstrom that a sweep's folder names.
pub struct StoredMaelstrom {
    pub path: PathBuf,
    /// Whether the user has typed that path on this machine. Otherwise it must not be started.
    pub is_typed_here: bool,
}

/// Returns the Maelstrom that `--maelstrom` named for the sweep in `folder`, if it is on this machine.
///
/// # Errors
/// If the file is damaged.
pub fn maelstrom_in(folder: &Path) -> anyhow::Result<Option<StoredMaelstrom>> {
    let path = read(folder)?.path.filter(|path| path.exists());
    Ok(path.map(|path| StoredMaelstrom {
        is_typed_here: typed_here::has_note(folder, &maelstrom_flag(&path)),
        path,
    }))
}

/// Returns the script that has made the runs in `folder`. It is unknown in a clone, for example.
pub(crate) fn script_in(folder: &Path) -> Option<String> {
    read(folder).ok()?.script
}

/// Returns whether `folder` has runs of Maelstrom that a command would keep, and that another than today's `script` has
/// made. Runs without a result are repeated anyway, so a script that has never worked may be repaired.
pub(crate) fn has_runs_of_other_script(
    folder: &Snapshot,
    script: &str,
    retries_failed: bool,
) -> bool {
    if script_in(folder.path()).is_none_or(|noted| noted == script) {
        return false;
    }

    let runs = folder.runs().unwrap_or_default();
    let attempts = runs.attempts();
    attempts.iter().any(|attempt| {
        attempt.record.run.backend() == Backend::Maelstrom
            && attempt.record.is_final(retries_failed)
    })
}

/// Stores today's `script`, and the value of `--maelstrom` if that was `given`.
pub(crate) fn write(folder: &Path, given: Option<&Path>, script: String) -> anyhow::Result<()> {
    let stored = match read(folder) {
        // The flag is the remedy for a damaged file.
        Err(_) if given.is_some() => MaelstromFile::default(),
        stored => stored?,
    };

    let mut file = stored.clone();
    file.script = Some(script);
    if let Some(given) = given {
        let path = Places::of_process(None).locate(given);
        typed_here::note(folder, &maelstrom_flag(&path));
        file.path = Some(path);
    }

    if file == stored {
        return Ok(());
    }
    replace_file(&folder.join(MAELSTROM_FILE), &toml::to_string(&file)?)
}

fn read(folder: &Path) -> anyhow::Result<MaelstromFile> {
    match read_toml(&folder.join(MAELSTROM_FILE)) {
        Ok(file) => Ok(file.unwrap_or_default()),
        Err(error) => anyhow::bail!("{error:#}\nRestore that file, or give --maelstrom again"),
    }
}

fn maelstrom_flag(path: &Path) -> [String; 2] {
    ["--maelstrom".to_owned(), path.display().to_string()]
}
