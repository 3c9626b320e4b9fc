//! Names versions as their author knows them: by a label, or by the subject of the commit that introduced their code.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bench_analysis::SweepRuns;
use bench_analysis::compare::versions::NamedVersion;
use bench_data::spec::Node;
use bench_source::{GitLog, NodeFiles};

use super::Version;
use crate::store::Snapshot;

/// The names that a version could have, the best first.
struct Choices {
    label: Option<String>,
    in_git: Option<String>,
    folder: String,
}

/// Reads the versions in `folders`. Leaves out those that cannot be read.
pub fn read_named(folders: &[Arc<Snapshot>]) -> Vec<NamedVersion> {
    read_named_with_paths(folders)
        .into_iter()
        .map(|(_, version)| version)
        .collect()
}

/// Like [`read_named`], and says which of `folders` each version is in.
pub fn read_named_with_paths(folders: &[Arc<Snapshot>]) -> Vec<(PathBuf, NamedVersion)> {
    let sweeps: Vec<(&Snapshot, SweepRuns)> = folders
        .iter()
        .filter_map(|folder| Some((&**folder, folder.runs().ok()?)))
        .collect();
    let mut subjects = look_up_subjects(&sweeps);

    let mut choices = Vec::new();
    for (sweep, runs) in &sweeps {
        let folder = sweep.path();
        let stored = Version::read(folder).unwrap_or_default();
        let in_git = match (subjects.remove(folder), stored.git) {
            (Some(Some(subject)), _) => Some(subject),
            // The repository is elsewhere, or has lost the commit.
            (_, Some(head)) if !head.modified && !head.subject.is_empty() => Some(head.subject),
            (None, None) => None,
            _ => Some(uncommitted(runs)),
        };
        let folder = folder
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        choices.push(Choices {
            label: stored.label,
            in_git,
            folder,
        });
    }

    let named = names(&choices).into_iter().zip(choices).zip(sweeps);
    named
        .map(|((name, Choices { folder, .. }), (sweep, runs))| {
            (sweep.path().to_owned(), NamedVersion { name, folder, runs })
        })
        .collect()
}

/// Returns an entry for each sweep whose source is in a repository. It is `None` if no commit has the code.
fn look_up_subjects<'a>(
    sweeps: &[(&'a Snapshot, SweepRuns)],
) -> BTreeMap<&'a Path, Option<String>> {
    let mut by_source: BTreeMap<PathBuf, Vec<(&Snapshot, NodeFiles)>> = BTreeMap::new();
    for (folder, runs) in sweeps {
        if let Some((source, files)) = locate_source(folder, runs) {
            by_source.entry(source).or_default().push((folder, files));
        }
    }

    let mut subjects = BTreeMap::new();
    for (source, versions) in by_source {
        let lists = Vec::from_iter(versions.iter().map(|(_, files)| files));
        let Some(mut log) = GitLog::read(&source, &lists) else {
            continue;
        };
        for (folder, files) in &versions {
            let varied = folder.build().source.clone().unwrap_or_default().vary;
            subjects.insert(folder.path(), log.subject_of(files, &varied));
        }
    }
    subjects
}

fn locate_source(stored: &Snapshot, runs: &SweepRuns) -> Option<(PathBuf, NodeFiles)> {
    let folder = stored.path();
    let Node::Program(program) = &runs.spec()?.node else {
        return None;
    };
    let files = stored.node_files()?.committed.clone();
    // Its files may have been renamed since.
    let is_here = Version::read(folder).is_some_and(|version| version.git.is_some());
    stored.build().source.as_ref()?;
    Some((
        crate::store::todays_code::locate_source(folder, program, &files, is_here)?,
        files,
    ))
}

fn uncommitted(runs: &SweepRuns) -> String {
    let attempts = runs.or_simulated().attempts();
    match attempts
        .iter()
        .filter_map(|attempt| attempt.record.measured.started_at)
        .min()
    {
        Some(time) => format!(
            "uncommitted, {:.16} UTC",
            time.to_string().replace('T', " ")
        ),
        None => "uncommitted".to_owned(),
    }
}

/// Gives each version a name of its own. The folder tells apart those that nothing else does.
fn names(versions: &[Choices]) -> Vec<String> {
    let labels = Vec::from_iter(versions.iter().map(|version| version.label.as_deref()));
    let mut preferred = Vec::new();
    for version in versions {
        // A repeated command gives all versions one label.
        let label = version
            .label
            .as_deref()
            .filter(|label| is_unique(label, &labels));
        preferred.push(label.or(version.in_git.as_deref()));
    }

    let named = versions.iter().zip(&preferred);
    named
        .map(|(version, name)| match *name {
            Some(name) if is_unique(name, &preferred) => name.to_owned(),
            Some(name) => format!("{name} ({})", version.folder),
            None => version.folder.clone(),
        })
        .collect()
}

fn is_unique(name: &str, names: &[Option<&str>]) -> bool {
    names.iter().filter(|other| **other == Some(name)).count() == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_has_its_own_label_or_its_subject_or_its_folder() {
        let cases = [
            (None, None, "v0"),
            (Some("star"), Some("Use a star"), "star"),
            (Some("mine"), Some("Batch"), "Batch"),
            (Some("mine"), None, "v3"),
            (None, Some("wip"), "wip (v4)"),
            (None, Some("wip"), "wip (v5)"),
        ];
        let mut versions = Vec::new();
        for (number, (label, subject, _)) in cases.into_iter().enumerate() {
            versions.push(Choices {
                label: label.map(str::to_owned),
                in_git: subject.map(str::to_owned),
                folder: format!("v{number}"),
            });
        }
        assert_eq!(names(&versions), cases.map(|(.., name)| name));
    }
}
