//! Keeps new folders out of the way of a Cargo workspace. Cargo takes each folder that a pattern in `members` matches for a
//! package, and builds nothing while one of them has no manifest.

use std::fs;
use std::path::Path;

use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;
use glob::{MatchOptions, Pattern};

const MANIFEST: &str = "Cargo.toml";

struct Workspace {
    members: Vec<String>,
    exclude: Vec<String>,
}

impl Workspace {
    fn read(root: &Path) -> Option<Workspace> {
        let manifest: toml::Table = fs::read_to_string(root.join(MANIFEST)).ok()?.parse().ok()?;
        let list = |key: &str| manifest.get("workspace")?.get(key)?.clone().try_into().ok();
        Some(Workspace {
            members: list("members")?,
            exclude: list("exclude").unwrap_or_default(),
        })
    }

    /// `folder` is relative to the root of the workspace.
    fn takes_for_member(&self, folder: &Path) -> bool {
        let options = MatchOptions {
            require_literal_separator: true,
            ..MatchOptions::new()
        };
        let is_matched = self.members.iter().any(|member| {
            let pattern = Pattern::new(member.trim_start_matches("./").trim_end_matches('/'));
            pattern.is_ok_and(|pattern| pattern.matches_path_with(folder, options))
        });
        let is_excluded = self
            .exclude
            .iter()
            .any(|excluded| folder.starts_with(excluded.trim_start_matches("./")));
        is_matched && !is_excluded
    }
}

/// Refuses to create `folder` if Cargo would take it, or a folder that it needs, for a package.
pub(crate) fn ensure_no_member(folder: &Path) -> Result<(), UsageError> {
    let folder = std::path::absolute(folder).unwrap_or_default();
    for new in folder.ancestors().take_while(|part| !part.exists()) {
        for root in new.ancestors().skip(1) {
            let relative = new.strip_prefix(root).unwrap_or(new);
            if Workspace::read(root).is_some_and(|workspace| workspace.takes_for_member(relative)) {
                return Err(UsageError::new(format!(
                    "the new folder {} would break `cargo build`, since a pattern in `members` of {} matches it; add {relative:?} \
                     to `exclude` there, or run this command in one of the packages",
                    shell::path(new),
                    shell::path(&root.join(MANIFEST)),
                )));
            }
        }
    }
    Ok(())
}

/// Returns the folder of the Cargo package that has the file or folder `source`.
pub(crate) fn package_of(source: &Path) -> Option<&Path> {
    source
        .ancestors()
        .find(|folder| folder.join(MANIFEST).is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_folder_that_cargo_would_load_is_refused() {
        for (workspace, folder, is_refused) in [
            (r#"members = ["*"]"#, "results/a", true),
            (r#"members = ["./r*/"]"#, "results", true),
            (r#"members = ["node/*"]"#, "node/results/a", true),
            (r#"members = ["*"]"#, "node/results/a", false),
            (r#"members = ["node"]"#, "results/a", false),
            (r#"members = ["crates/*"]"#, "results/a", false),
            (
                "members = ['*']\nexclude = ['./results']",
                "results/a",
                false,
            ),
            ("", "results/a", false),
        ] {
            let root = tempfile::tempdir().unwrap();
            fs::create_dir(root.path().join("node")).unwrap();
            fs::write(
                root.path().join(MANIFEST),
                format!("[workspace]\n{workspace}"),
            )
            .unwrap();

            let result = ensure_no_member(&root.path().join(folder));
            assert_eq!(result.is_err(), is_refused, "{workspace}: {folder}");
        }
    }
}
