//! Starts git so that a repository's own configuration cannot run a program. An archive may bring any `.git`.

use std::path::Path;
use std::process::{Command, Stdio};

/// The settings that name a program, or that make git start one, with values that do not.
const SAFE_SETTINGS: [(&str, &str); 3] = [
    ("core.fsmonitor", "false"),
    ("core.hooksPath", "/dev/null"),
    ("log.showSignature", "false"),
];

/// Lists the names of the settings of all scopes.
const LIST_KEYS: [&str; 4] = ["config", "--list", "--name-only", "-z"];

/// Returns a command that reads the history in `folder`. To look at its files too, use [`compare_files`].
pub(crate) fn command(folder: &Path) -> Command {
    with_settings(folder, Vec::new())
}

fn with_settings(folder: &Path, more: Vec<(String, &str)>) -> Command {
    let mut git = Command::new("git");
    git.current_dir(folder).stdin(Stdio::null());
    // `status` would otherwise write the index.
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
    git
}

/// Returns what git prints for `arguments`, or `None` if it fails.
pub(crate) fn git(folder: &Path, arguments: &[&str]) -> Option<String> {
    output(command(folder).args(arguments))
}

/// Like [`git`], for the `subcommand` `status` or `diff`, which would pass changed files through filters.
pub(crate) fn compare_files(folder: &Path, subcommand: &str, arguments: &[&str]) -> Option<String> {
    let mut git = with_settings(folder, without_filters(&git(folder, &LIST_KEYS)?));
    // A submodule has a configuration of its own.
    output(
        git.args([subcommand, "--ignore-submodules=dirty"])
            .args(arguments),
    )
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
    let output = git.output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).into_owned())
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
        fs::write(folder.join("file"), "one").unwrap();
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
        plain("config|core.fsmonitor|touch marker; false").unwrap();
        plain("config|filter.a=b.clean|touch marker; cat").unwrap();
        fs::write(folder.join("file"), "two").unwrap();

        assert!(
            TrackedFiles::in_folder(folder)
                .unwrap()
                .changed
                .contains("file")
        );
        assert_eq!(
            compare_files(folder, "status", &["--porcelain"]).unwrap(),
            " M file\n"
        );
        assert!(!folder.join("marker").exists());

        plain("status").unwrap();
        assert!(folder.join("marker").exists());
    }

    #[test]
    fn a_filter_of_any_scope_is_switched_off() {
        let place = tempfile::tempdir().unwrap();
        let global = place.path().join("config");
        fs::write(&global, "[filter \"lfs\"]\nclean = touch marker").unwrap();
        let mut list = command(place.path());
        let Some(keys) = output(list.env("GIT_CONFIG_GLOBAL", global).args(LIST_KEYS)) else {
            return;
        };
        assert!(without_filters(&keys).contains(&("filter.lfs.clean".to_owned(), "")));
    }
}
