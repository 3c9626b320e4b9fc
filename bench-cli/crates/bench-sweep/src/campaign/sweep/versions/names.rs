//! Names versions as their author knows them: by a label, or by a commit's subject.

use std::path::PathBuf;

use super::Version;
use crate::analysis::SweepRuns;
use crate::analysis::compare::versions::NamedVersion;

/// Reads the versions in `folders`. Leaves out those that cannot be read.
pub fn read_named(folders: &[PathBuf]) -> Vec<NamedVersion> {
    let mut all_runs = Vec::new();
    let mut stored = Vec::new();
    for folder in folders {
        let Ok(runs) = SweepRuns::read_so_far(folder) else {
            continue;
        };
        let name = folder
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        all_runs.push(runs);
        stored.push((name, Version::read(folder).unwrap_or_default()));
    }
    let named = names(&stored).into_iter().zip(stored).zip(all_runs);
    named
        .map(|((name, (folder, _)), runs)| NamedVersion { name, folder, runs })
        .collect()
}

/// Takes each version with the name of its folder, which tells apart those that nothing else does.
fn names(versions: &[(String, Version)]) -> Vec<String> {
    let labels: Vec<Option<String>> = versions
        .iter()
        .map(|(_, version)| version.label.clone())
        .collect();
    let mut preferred = Vec::new();
    for (_, version) in versions {
        // A repeated command gives all versions one label.
        let own_label = version
            .label
            .clone()
            .filter(|_| is_unique(&version.label, &labels));
        preferred.push(own_label.or_else(|| commit_name(version)));
    }
    let name = |((folder, _), name): (&(String, Version), &Option<String>)| match name {
        Some(text) if is_unique(name, &preferred) => text.clone(),
        Some(text) => format!("{text} ({folder})"),
        None => folder.clone(),
    };
    versions.iter().zip(&preferred).map(name).collect()
}

fn commit_name(version: &Version) -> Option<String> {
    let commit = version
        .git
        .as_ref()
        .filter(|commit| !commit.subject.is_empty())?;
    Some(if commit.modified {
        format!("edited after “{}”", commit.subject)
    } else {
        commit.subject.clone()
    })
}

fn is_unique(name: &Option<String>, all: &[Option<String>]) -> bool {
    all.iter().filter(|other| *other == name).count() == 1
}

#[cfg(test)]
mod tests {
    use bench_source::Commit;

    use super::*;

    #[test]
    fn a_version_has_its_own_label_or_its_subject_or_its_folder() {
        let cases = [
            (None, None, "v0"),
            (Some("star"), Some(("Use a star", false)), "star"),
            (Some("mine"), Some(("Batch", false)), "Batch"),
            (Some("mine"), None, "v3"),
            (None, Some(("Batch", true)), "edited after “Batch”"),
            (None, Some(("wip", false)), "wip (v5)"),
            (None, Some(("wip", false)), "wip (v6)"),
        ];
        let mut versions = Vec::new();
        for (number, (label, git, _)) in cases.into_iter().enumerate() {
            let git = git.map(|(subject, modified)| Commit {
                subject: subject.to_owned(),
                modified,
                ..Commit::default()
            });
            let version = Version {
                label: label.map(str::to_owned),
                git,
                ..Version::default()
            };
            versions.push((format!("v{number}"), version));
        }
        assert_eq!(names(&versions), cases.map(|(.., name)| name));
    }
}
