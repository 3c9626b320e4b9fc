//! Which files of a node count on this machine only, so that nothing committed names them or depends on their content.
//!
//! These are the files outside the project, and those that git ignores, such as `.env`: a digest would give away a short
//! password. Built code is the exception, since a clone would otherwise miss a rebuild.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use super::node_files::BUILD_COMMAND;
use super::tokens::Language;
use super::tree::parent;
use super::{NodeFiles, NodeFolder, git, kinds};

const JAVASCRIPT_EXTENSIONS: &str = "js mjs cjs";
const SETTINGS_EXTENSIONS: &str =
    "env json toml yaml yml ini cfg conf properties xml csv txt key pem pth local";
/// Like git, this looks for a zero byte in the beginning of a file to tell that it is no text.
const BYTES_TO_EXAMINE: u64 = 8_000;

impl NodeFolder<'_> {
    /// Returns those of `names` that are local. `files` says which of them the node writes.
    pub fn local_names<'n>(
        &self,
        names: impl Iterator<Item = &'n Path>,
        files: &NodeFiles,
    ) -> BTreeSet<PathBuf> {
        let mut local = BTreeSet::new();
        // git refuses to look into a submodule, so each repository is asked by itself.
        let mut by_repository: BTreeMap<PathBuf, BTreeMap<PathBuf, &Path>> = BTreeMap::new();
        for name in names.filter(|name| *name != BUILD_COMMAND) {
            let path = self.path_of(name);
            if name.is_absolute() {
                local.insert(name.to_owned());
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
            for path in git::ignored(&top, names.keys().map(PathBuf::as_path)) {
                let Some(&name) = names.get(&path) else {
                    continue;
                };
                let is_written = files.contains(name) && files.digest_of(name).is_none();
                if is_written || !is_built_code(&path) {
                    local.insert(name.to_owned());
                }
            }
        }
        local
    }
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
        assert_eq!(found, expected.map(PathBuf::from).collect());
    }
}
