//! `version.toml`: which series a sweep is a version of, and which code it has measured.

use std::path::Path;

use bench_source::Commit;
use serde::{Deserialize, Serialize};

use super::history::is_numbered;
use crate::store::Snapshot;
use crate::store::folder::{self, read_toml, replace_file};
use crate::store::origin::Origin;

pub(crate) const VERSION_FILE: &str = "version.toml";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Version {
    /// The name of the folder that has the latest version. `None` for a sweep without `--name` and `--out`.
    pub series: Option<String>,
    /// Present if bench-cli has moved the sweep aside, to `SERIES.vNUMBER`.
    pub number: Option<u64>,
    /// When the sweep became the latest version, in microseconds since 1970. A `version.toml` may lack it.
    pub latest_since_us: Option<i64>,
    /// The digest of the node, as in `origin.toml`.
    pub digest: Option<String>,
    /// The value of `--challenge`, or the last of several.
    pub challenge: Option<String>,
    /// The value of `--label`, if a command on this very code had one.
    pub label: Option<String>,
    /// Whether this is the copy that `--drop-timeout` has left; see [`Version::is_archive_in`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub archive: bool,
    pub git: Option<Commit>,
}

impl Version {
    /// Returns `None` for a folder without `version.toml`. So does a damaged file, since no measurement depends on it.
    pub fn read(folder: &Path) -> Option<Version> {
        let version: Version = read_toml(&folder.join(VERSION_FILE)).ok()??;
        let is_complete = version.latest_since_us.is_some()
            || version.archive
            || version.series.is_some() && version.number.is_some();
        is_complete.then_some(version)
    }

    /// Returns whether `folder` is an archive, which commands pass over unless the user names it. Under another name
    /// than `NAME.vN`, an archive is an ordinary sweep again.
    pub fn is_archive_in(folder: &Path) -> bool {
        Version::read(folder).is_some_and(|version| {
            version.archive && is_numbered(&folder.to_string_lossy(), version.number)
        })
    }

    /// Returns whether `folder` has a `version.toml` that bench-cli wrote, even if it was cut off or merged since.
    pub fn is_stored_in(folder: &Path) -> bool {
        let Ok(text) = bench_evidence::text::read(&folder.join(VERSION_FILE)) else {
            return false;
        };

        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let beginning = format!("series = {name:?}\nlatest_since_us");
        let is_cut_off =
            folder::is_described(folder) && beginning.starts_with(&text.replace('\r', ""));
        is_cut_off || text.contains("latest_since_us") || Version::read(folder).is_some()
    }

    /// Writes nothing if the user has a file of that name. The sweep can do without.
    pub(crate) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        if folder.join(VERSION_FILE).exists() && !Version::is_stored_in(folder) {
            return Ok(());
        }

        let digest = Origin::read(folder)
            .ok()
            .flatten()
            .and_then(|origin| origin.key);
        let version = Version {
            digest,
            ..self.clone()
        };
        if Version::read(folder).as_ref() == Some(&version) {
            return Ok(());
        }
        replace_file(&folder.join(VERSION_FILE), &toml::to_string(&version)?)
    }

    /// Stores this as the latest version, in `folder`. What the folder knows of the same code stays, unless this knows
    /// better.
    pub fn store_as_latest(&self, folder: &Path) -> anyhow::Result<()> {
        let digest = Origin::read(folder)
            .ok()
            .flatten()
            .and_then(|origin| origin.key);
        let stored = Version::read(folder)
            .filter(|stored| match (&stored.digest, &digest) {
                // Where the key has several parts, this file may have only the first.
                (Some(stored), Some(key)) => key.starts_with(stored),
                (stored, key) => stored == key,
            })
            .unwrap_or_default();
        let is_latest_already = stored.number.is_none();
        // A later commit of the same code is looked up when it is needed, so that it changes no file.
        let git = if stored.latest_since_us.is_some() {
            stored.git
        } else {
            stored.git.or(self.git.clone())
        };
        let latest_since_us = if is_latest_already {
            stored.latest_since_us
        } else {
            None
        };
        let latest = Version {
            series: self.series.clone(),
            number: None,
            latest_since_us: latest_since_us.or(Some(jiff::Timestamp::now().as_microsecond())),
            digest,
            challenge: self.challenge.clone().or(stored.challenge),
            label: self.label.clone().or(stored.label),
            archive: false,
            git,
        };
        latest.write(folder)
    }

    /// Returns the challenge of the `stored` sweep. If its version names none, only the limits tell.
    pub fn challenge_in(stored: &Snapshot) -> Option<String> {
        let of_version = Version::read(stored.path()).and_then(|version| version.challenge);
        of_version.or_else(|| Some(stored.intact_spec()?.limits.last()?.challenge?.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(subject: &str, modified: bool) -> Version {
        let git = Commit {
            commit: subject.to_owned(),
            subject: subject.to_owned(),
            modified,
        };
        Version {
            git: Some(git),
            ..Version::default()
        }
    }

    #[test]
    fn a_damaged_file_is_replaced_but_not_one_of_the_user() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(VERSION_FILE);
        for (text, is_kept) in [
            ("version = 1", true),
            ("label = 'a'", true),
            ("1.4.2", true),
            ("latest_since_us = 1\r\n<<<<<<< HEAD", false),
        ] {
            std::fs::write(&file, text).unwrap();
            at("Start", false).store_as_latest(folder.path()).unwrap();
            assert_eq!(std::fs::read_to_string(&file).unwrap() == text, is_kept);
        }
    }

    #[test]
    fn a_later_commit_of_the_same_code_does_not_change_the_file() {
        let folder = tempfile::tempdir().unwrap();
        for now in [
            at("Start", true),
            at("Batch", false),
            at("Revert the tree", false),
        ] {
            now.store_as_latest(folder.path()).unwrap();
            assert_eq!(
                Version::read(folder.path()).unwrap().git,
                at("Start", true).git
            );
        }
    }
}
