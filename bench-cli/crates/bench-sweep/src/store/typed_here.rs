//! Notes what the user has typed on this machine, so that a shared folder cannot choose a command.
//!
//! Anyone may have written a sweep's files, so no file in its folder can vouch for it. As with direnv, the notes lie in the
//! user's cache: an empty file for each value, named after the digest of that value and of the sweep's path.

use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use bench_data::spec::SweepSpec;
use bench_data::spec::defaults::StoredDefaults;
use bench_data::spec::description::{Build, Description};
use bench_data::spec::file::SpecFile;
use bench_data::spec::shard::SHARDS_FOLDER;
use bench_evidence::copies;
use sha2::{Digest as _, Sha256};

/// Notes the program of `spec`, and how it is built and started. The sweep runs even if the notes cannot be written.
pub(crate) fn note_node(sweep: &Path, spec: &SweepSpec, build: &Build) {
    for flag in launch_flags(spec, build) {
        note(sweep, &flag);
    }
}

/// Returns all flags that decide which code `spec` runs, unless each of them has been typed for `sweep`.
pub fn flags_to_type(sweep: &Path, spec: &SweepSpec, build: &Build) -> Option<Vec<String>> {
    let flags = launch_flags(spec, build);
    (!flags.iter().all(|flag| has_note(sweep, flag))).then(|| flags.concat())
}

fn launch_flags(spec: &SweepSpec, build: &Build) -> Vec<Vec<String>> {
    let description = Description {
        file: SpecFile::from(spec),
        build: build.clone(),
        ..Description::default()
    };
    StoredDefaults {
        description,
        ..StoredDefaults::default()
    }
    .launch_flags()
}

/// Notes that `flag`, with its value, has been typed for `sweep`.
pub(crate) fn note(sweep: &Path, flag: &[String]) {
    let Some(folder) = writable_folder() else {
        return;
    };
    for part in parts(flag) {
        if let Err(error) = fs::write(folder.join(digest(sweep, &part)), "") {
            log::warn!("cannot write to {}: {error}", folder.display());
        }
    }
}

pub(crate) fn has_note(sweep: &Path, flag: &[String]) -> bool {
    folder_of_notes().is_some_and(|folder| {
        parts(flag)
            .iter()
            .all(|part| folder.join(digest(sweep, part)).exists())
    })
}

/// Splits a `--param` into one flag for each value, since a later command may run only some of them.
fn parts(flag: &[String]) -> Vec<Vec<String>> {
    if let [name, assignment] = flag
        && name == "--param"
        && let Some((parameter, list)) = assignment.split_once('=')
    {
        let of_value = |value: &str| vec![name.clone(), format!("{parameter}={value}")];
        return list.split(',').map(of_value).collect();
    }
    vec![flag.to_vec()]
}

/// Returns what a refusal must add if no note can be written, since the user would meet it again and again.
pub fn advice_on_cache() -> &'static str {
    match writable_folder().map(tempfile::tempfile_in) {
        Some(Ok(_)) => "",
        _ => {
            "\nbench-cli cannot write to its cache, where it notes what you type. To keep these notes, set XDG_CACHE_HOME to a folder of your own."
        }
    }
}

fn folder_of_notes() -> Option<PathBuf> {
    Some(copies::location()?.join(copies::NOTES_FOLDER))
}

fn writable_folder() -> Option<PathBuf> {
    let folder = folder_of_notes()?;
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&folder)
        .inspect_err(|error| log::debug!("{} is not created: {error}", folder.display()))
        .ok()?;
    Some(folder)
}

/// Whoever writes a `sweep.toml` must not be able to find another value with a noted digest, so this is a cryptographic one.
fn digest(sweep: &Path, flag: &[String]) -> String {
    let mut digest = Sha256::new();
    let path = whole_sweep(sweep);
    for part in std::iter::once(path.as_os_str().as_encoded_bytes())
        .chain(flag.iter().map(String::as_bytes))
    {
        digest.update((part.len() as u64).to_le_bytes());
        digest.update(part);
    }
    digest
        .finalize()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

/// Returns the path that a sweep shares with its shards and its earlier versions.
fn whole_sweep(folder: &Path) -> PathBuf {
    let mut path = Path::new(".")
        .join(folder)
        .canonicalize()
        .unwrap_or_else(|_| folder.to_owned());
    if path
        .parent()
        .is_some_and(|parent| parent.ends_with(SHARDS_FOLDER))
    {
        path.pop();
        path.pop();
    }

    let version = path
        .extension()
        .and_then(|extension| extension.to_str()?.strip_prefix('v'));
    if version.is_some_and(|number| number.parse::<u32>().is_ok()) {
        path.set_extension("");
    }
    path
}
