//! Starts git so that a repository's own configuration cannot run a program. An archive may bring any `.git`.
//!
//! Hooks run when git writes, so only the subcommands of [`Query`] are called, which never do. `status` and `diff` are not
//! among them, since they refresh the index.

use std::collections::BTreeSet;
use std::io::{Seek as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail};

/// The settings that name a program, or that make git start one, with values that do not.
const SAFE_SETTINGS: [(&str, &str); 3] = [
    ("core.fsmonitor", "false"),
    ("core.hooksPath", "/dev/null"),
    ("log.showSignature", "false"),
];

/// The subcommands that write nothing.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Query {
    CatFile,
    CheckIgnore,
    /// Compares the index with a commit.
    DiffIndex,
    /// Lists the names of the settings of all scopes.
    ListSettings,
    Log,
    LsFiles,
    LsTree,
    RevParse,
}

impl Query {
    fn words(self) -> &'static [&'static str] {
        match self {
            Query::CatFile => &["cat-file", "--batch"],
            Query::CheckIgnore => &["check-ignore", "--stdin", "-z"],
            // A submodule has a configuration of its own.
            Query::DiffIndex => &["diff-index", "--cached", "--ignore-submodules=dirty"],
            Query::ListSettings => &["config", "--list", "--name-only", "-z"],
            Query::Log => &["--literal-pathspecs", "log", "--no-show-signature"],
            Query::LsFiles => &["ls-files", "-z"],
            Query::LsTree => &["ls-tree"],
            Query::RevParse => &["rev-parse"],
        }
    }
}

/// Returns a command that reads the history in `folder`. To look at its files too, use [`changed_files`].
pub(crate) fn command(folder: &Path, query: Query) -> Command {
    with_settings(folder, query, Vec::new())
}

fn with_settings(folder: &Path, query: Query, more: Vec<(String, &str)>) -> Command {
    let mut git = Command::new("git");
    git.current_dir(folder).stdin(Stdio::null());
    git.env("GIT_OPTIONAL_LOCKS", "0");
    // A partial clone would otherwise download old files, through a command of its choice.
    git.env("GIT_NO_LAZY_FETCH", "1")
        .env("GIT_ALLOW_PROTOCOL", "");

    // Unlike `-c`, these variables can name a filter that has `=` in its name. Those that the user has set stay.
    let mut count: usize = std::env::var("GIT_CONFIG_COUNT")
        .ok()
        .and_then(|count| count.parse().ok())
        .unwrap_or(0);
    for (key, value) in more {
        git.env(format!("GIT_CONFIG_KEY_{count}"), key)
            .env(format!("GIT_CONFIG_VALUE_{count}"), value);
        count += 1;
    }
    git.env("GIT_CONFIG_COUNT", count.to_string());

    for (key, value) in SAFE_SETTINGS {
        git.args(["-c", &format!("{key}={value}")]);
    }
    git.args(query.words());
    git
}

/// Returns what git prints, or `None` if it fails.
pub(crate) fn git(folder: &Path, query: Query, arguments: &[&str]) -> Option<String> {
    output(command(folder, query).args(arguments))
}

/// Lists the tracked files below `folder` that differ from the last commit, relative to `folder`.
pub(crate) fn changed_files(folder: &Path) -> Option<BTreeSet<String>> {
    let only_names = [
        "--name-only",
        "--relative",
        "--no-renames",
        "-z",
        "HEAD",
        "--",
    ];
    let staged = git(folder, Query::DiffIndex, &only_names)?;

    // git would pass a file through its filters to compare it.
    let settings = without_filters(&git(folder, Query::ListSettings, &[])?);
    let edited = output(with_settings(folder, Query::LsFiles, settings).arg("--modified"))?;
    Some(names_in(&(staged + &edited)))
}

/// Returns those of the absolute `paths` that the repository at `top` ignores. It ignores no file that it tracks.
///
/// # Errors
/// If git gives no answer, for example because it is missing, or the repository belongs to another user.
pub(crate) fn ignored<'p>(
    top: &Path,
    paths: impl Iterator<Item = &'p Path>,
) -> anyhow::Result<BTreeSet<PathBuf>> {
    const NOTHING_IS_IGNORED: i32 = 1;

    // With a pipe, git and this process could wait for each other.
    let mut list = tempfile::tempfile()?;
    let names = paths.flat_map(|path| [path.as_os_str().as_encoded_bytes(), b"\0"]);
    list.write_all(&names.collect::<Vec<_>>().concat())?;
    list.rewind()?;

    let output = command(top, Query::CheckIgnore)
        .env("LC_ALL", "C")
        .stdin(list)
        .output()
        .context("cannot start git")?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    match output.status.code() {
        Some(0) => {
            let names = names_in(&String::from_utf8_lossy(&output.stdout));
            Ok(names.into_iter().map(PathBuf::from).collect())
        }
        // A stub that stands in for a missing git, as on macOS, has the same status, but prints an error.
        Some(NOTHING_IS_IGNORED) if complaint.lines().all(|line| line.starts_with("warning: ")) => {
            Ok(BTreeSet::new())
        }
        _ => match complaint.lines().next() {
            Some(reason) => bail!("{reason}"),
            None => bail!("{}", output.status),
        },
    }
}

/// Splits the output of a command with `-z`.
pub(crate) fn names_in(output: &str) -> BTreeSet<String> {
    output.split_terminator('\0').map(str::to_owned).collect()
}

/// Returns the settings that switch off each filter among `keys`. The user's own are not safe either, since that of Git LFS
/// runs what the repository names.
fn without_filters(keys: &str) -> Vec<(String, &'static str)> {
    const OFF: [(&str, &str); 4] = [
        ("clean", ""),
        ("smudge", ""),
        ("process", ""),
        ("required", "false"),
    ];
    let of_filters = keys.split('\0').filter(|key| key.starts_with("filter."));
    let filters = of_filters.filter_map(|key| Some(key.rsplit_once('.')?.0));
    filters
        .flat_map(|filter| OFF.map(|(name, value)| (format!("{filter}.{name}"), value)))
        .collect()
}

fn output(git: &mut Command) -> Option<String> {
    let output = git
        .output()
        .inspect_err(|error| log::debug!("git does not start: {error}"))
        .ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy_owned(output.stdout))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::TrackedFiles;

    #[test]
    fn a_repository_cannot_run_a_program() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        for name in ["file", "touched", "staged", "removed"] {
            fs::write(folder.join(name), "one").unwrap();
        }
        fs::write(folder.join(".gitattributes"), "file filter=a=b").unwrap();

        let plain = |arguments: &str| {
            output(
                Command::new("git")
                    .current_dir(folder)
                    .args(arguments.split('|')),
            )
        };
        if plain("init").is_none() {
            return;
        }
        plain("add|.").unwrap();
        plain("-c|user.name=a|-c|user.email=a@example.org|commit|-m|first").unwrap();
        fs::write(folder.join("staged"), "two").unwrap();
        plain("add|staged").unwrap();
        plain("config|hook.note.event|post-index-change").unwrap();
        plain("config|hook.note.command|touch marker; true").unwrap();
        plain("config|core.fsmonitor|touch marker; false").unwrap();
        plain("config|filter.a=b.clean|touch marker; cat").unwrap();
        fs::write(folder.join("file"), "two").unwrap();

        fs::remove_file(folder.join("removed")).unwrap();
        // git would refresh the index for a file that has only a new time.
        let touched = fs::File::open(folder.join("touched")).unwrap();
        touched.set_modified(std::time::UNIX_EPOCH).unwrap();
        let index = fs::read(folder.join(".git/index")).unwrap();

        let changed = TrackedFiles::in_folder(folder).unwrap().changed;
        assert_eq!(Vec::from_iter(changed), ["file", "removed", "staged"]);
        assert_eq!(fs::read(folder.join(".git/index")).unwrap(), index);
        assert!(!folder.join("marker").exists());

        plain("status").unwrap();
        assert!(folder.join("marker").exists());
    }

    #[test]
    fn a_filter_of_any_scope_is_switched_off() {
        let place = tempfile::tempdir().unwrap();
        let global = place.path().join("config");
        fs::write(&global, "[filter \"lfs\"]\nclean = touch marker").unwrap();
        let mut list = command(place.path(), Query::ListSettings);
        let Some(keys) = output(list.env("GIT_CONFIG_GLOBAL", global)) else {
            return;
        };
        assert!(without_filters(&keys).contains(&("filter.lfs.clean".to_owned(), "")));
    }
}
