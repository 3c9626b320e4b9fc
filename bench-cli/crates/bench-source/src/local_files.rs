//! Which files of a node count on this machine only, so that nothing committed names them or depends on their content.
//!
//! These are the files outside the project, and those that git ignores, such as `.env`: a digest would give away a short
//! password. Built code is the exception, since a clone would otherwise miss a rebuild. If git gives no answer, every file
//! but source code is taken to be ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Once;

use bench_evidence::errln;

use super::node_files::BUILD_COMMAND;
use super::tokens::Language;
use super::tree::parent;
use super::{NodeFiles, NodeFolder, git, kinds};

const JAVASCRIPT_EXTENSIONS: &str = "js mjs cjs";
const SETTINGS_EXTENSIONS: &str =
    "env json toml yaml yml ini cfg conf properties xml csv txt key pem pth local";
/// Like git, this looks for a zero byte in the beginning of a file to tell that it is no text.
const BYTES_TO_EXAMINE: u64 = 8_000;

/// The local files among those of a node.
#[derive(Debug, Default)]
pub struct LocalNames {
    certain: BTreeSet<PathBuf>,
    /// The files that are local only because git has given no answer.
    assumed: BTreeSet<PathBuf>,
}

impl LocalNames {
    /// Returns whether `name` must stay out of what is committed.
    pub fn contains(&self, name: &Path) -> bool {
        self.certain.contains(name) || self.assumed.contains(name)
    }

    /// Returns whether `name` is known to be local. Only then may a clone overlook a change of the file.
    pub fn is_certain(&self, name: &Path) -> bool {
        self.certain.contains(name)
    }
}

impl NodeFolder<'_> {
    /// Returns those of `names` that are local. `files` says which of them the node writes.
    pub fn local_names<'n>(
        &self,
        names: impl Iterator<Item = &'n Path>,
        files: &NodeFiles,
    ) -> LocalNames {
        let mut local = LocalNames::default();
        // git refuses to look into a submodule, so each repository is asked by itself.
        let mut by_repository: BTreeMap<PathBuf, BTreeMap<PathBuf, &Path>> = BTreeMap::new();
        for name in names.filter(|name| *name != BUILD_COMMAND) {
            let path = self.path_of(name);
            if name.is_absolute() {
                local.certain.insert(name.to_owned());
            } else if let Some(top) = parent(&path)
                .ancestors()
                .find(|above| above.join(".git").exists())
            {
                by_repository
                    .entry(top.to_owned())
                    .or_default()
                    .insert(path, name);
            }
        }

        for (top, names) in by_repository {
            let answer = git::ignored(&top, names.keys().map(PathBuf::as_path));
            if let Err(reason) = &answer {
                warn_of_missing_answer(reason);
            }

            for (path, name) in names {
                let group = match &answer {
                    Ok(ignored) if ignored.contains(&path) => &mut local.certain,
                    Err(_) if !NodeFolder::is_source_code(name) => &mut local.assumed,
                    _ => continue,
                };
                let is_written = files.contains(name) && files.digest_of(name).is_none();
                if is_written || !is_built_code(&path) {
                    group.insert(name.to_owned());
                }
            }
        }
        local
    }
}

fn warn_of_missing_answer(reason: &anyhow::Error) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        errln!(
            "warning: git does not say which files it ignores ({reason:#}), so all of the node's files but its code \
             are treated as ignored: their names and digests stay on this machine"
        );
    });
}

/// Returns whether `file` is an executable, JavaScript, or no text.
fn is_built_code(file: &Path) -> bool {
    if kinds::has_extension(file, JAVASCRIPT_EXTENSIONS) {
        return true;
    }
    let mut beginning = Vec::new();
    match File::open(file).and_then(|file| file.take(BYTES_TO_EXAMINE).read_to_end(&mut beginning))
    {
        // Some file systems mark every file as executable.
        Ok(_) => beginning.starts_with(b"#!") || beginning.contains(&0),
        // A clone lacks the file. In doubt it counts, so that a gate does not pass for a node that is not built.
        Err(_) => !is_named_as_text(file),
    }
}

fn is_named_as_text(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with('.')
        || kinds::has_extension(file, SETTINGS_EXTENSIONS)
        || Language::from_path(file).is_some()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn an_ignored_file_is_local_unless_it_is_built_code() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        let git = |arguments: &[&str]| {
            Command::new("git")
                .args(arguments)
                .current_dir(folder)
                .output()
        };
        if git(&["init"]).is_err() {
            return;
        }
        let shared = [
            ("node.py", ""),
            ("forced.key", ""),
            ("app.js", ""),
            ("app.jar", "PK\0"),
            ("run", "#!/bin/sh"),
        ];
        let local = [
            (".env", "A=1"),
            (":deploy *.key", ""),
            ("state.db", "SQLite\0"),
        ];
        fs::write(folder.join(".gitignore"), "*\n!node.py\n").unwrap();
        let mut files = NodeFiles::default();
        for (name, text) in shared.iter().chain(&local) {
            fs::write(folder.join(name), text).unwrap();
            files.insert(Path::new(name), "1");
        }
        git(&["add", "--force", "forced.key"]).unwrap();
        files.mark_as_written(Path::new("state.db"));
        for absent in ["/outside", "absent.json", "target/absent"] {
            files.insert(Path::new(absent), "1");
        }

        let found = NodeFolder::new(folder, &[]).local_names(files.names(), &files);
        let expected = local
            .map(|(name, _)| name)
            .into_iter()
            .chain(["/outside", "absent.json"]);
        assert_eq!(found.certain, expected.map(PathBuf::from).collect());
        assert!(found.assumed.is_empty());

        let none_ignored = [Path::new("forced.key")].into_iter();
        let found = NodeFolder::new(folder, &[]).local_names(none_ignored, &files);
        assert!(!found.contains(Path::new("forced.key")));
    }

    #[test]
    fn only_code_is_shared_if_git_gives_no_answer() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        fs::write(folder.join(".git"), "gitdir: missing").unwrap();
        let mut files = NodeFiles::default();
        for (name, text) in [
            ("node.py", ""),
            ("run", "#!/bin/sh"),
            (".env", "A=1"),
            ("settings", "A=1"),
        ] {
            fs::write(folder.join(name), text).unwrap();
            files.insert(Path::new(name), "1");
        }

        let found = NodeFolder::new(folder, &[]).local_names(files.names(), &files);
        assert_eq!(
            found.assumed,
            [".env", "settings"].map(PathBuf::from).into()
        );
        assert!(found.certain.is_empty());
    }
}
