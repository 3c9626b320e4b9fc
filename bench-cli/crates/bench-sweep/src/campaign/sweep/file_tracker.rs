//! Learns which files the user's node consists of, and notices an edit while a command runs.
//!
//! A short run in simulated time shows the files, and each simulated run of the sweep adds its own. Only where that is
//! not enough are the node's scripts read.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bench_runner::runner::used_files::UsedFiles;
use bench_source::{NodeFiles, NodeFolder, named_files};

/// Stands for the digest of a file whose content during a run is unknown. It equals no digest.
const EDITED_DURING_RUN: &str = "edited during a run";

/// The files of a node, as one command knows them.
#[derive(Debug, Default)]
pub(super) struct FileTracker {
    pub(super) files: NodeFiles,
    /// The metadata of each watched file when its digest last matched.
    stamps: BTreeMap<PathBuf, Option<Stamp>>,
    /// The files that the node has written although they were there, so that a change is taken for its own.
    rewritten: BTreeSet<PathBuf>,
    /// Present if the whole project counts: the files that are listed only for that reason.
    guessed: Option<BTreeSet<PathBuf>>,
    /// The scripts whose named files are listed.
    scripts: BTreeSet<PathBuf>,
    /// How often a watched file was found to be written again, even if with the same content.
    pub(super) touches: u64,
}

/// The device, inode, length, mtime and ctime of a file. Changes whenever the file is modified or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stamp([i64; 7]);

impl Stamp {
    fn read(path: &Path) -> Option<Stamp> {
        let file = path.metadata().ok()?;
        let [device, inode, length] =
            [file.dev(), file.ino(), file.len()].map(|number| number as i64);
        Some(Stamp([
            device,
            inode,
            length,
            file.mtime(),
            file.mtime_nsec(),
            file.ctime(),
            file.ctime_nsec(),
        ]))
    }
}

impl FileTracker {
    /// Lists the file `name` with the content that it has now, unless it has a digest already.
    pub(super) fn add(&mut self, folder: &NodeFolder<'_>, name: &Path) {
        if let Some(guessed) = &mut self.guessed {
            guessed.remove(name);
        }
        self.files.mark_as_used(name);
        self.list(folder, name);
    }

    fn list(&mut self, folder: &NodeFolder<'_>, name: &Path) {
        if self.files.digest_of(name).is_some() {
            return;
        }
        let stamp = Stamp::read(&folder.path_of(name));
        if let Some(digest) = folder.digest(name) {
            self.files.insert(name, &digest);
            self.stamps.insert(name.to_owned(), stamp);
        }
    }

    fn mark_as_written(&mut self, name: &Path) {
        self.files.mark_as_written(name);
        self.stamps.remove(name);
    }

    /// Lists the files that a simulated run has used. Returns the names of those that it has only read.
    pub(super) fn add_used(
        &mut self,
        folder: &NodeFolder<'_>,
        used: &UsedFiles,
    ) -> BTreeSet<PathBuf> {
        let found = names_in(folder, &used.found);
        let written = names_in(folder, &used.written);

        for name in &written {
            let is_listed = self.files.contains(name);
            if is_listed || found.contains(name) {
                self.rewritten.insert(name.clone());
            }
            // A file of settings counts even if the node saves it again, as long as its content stays.
            if !is_listed && found.contains(name) {
                self.add(folder, name);
            } else if !is_listed {
                self.mark_as_written(name);
            }
        }

        let read = &found - &written;
        for name in &read {
            if !self.rewritten.contains(name) {
                self.add(folder, name);
            }
        }
        read
    }

    /// Like [`FileTracker::add_used`], for a run of the sweep that `began` some time ago.
    pub(super) fn add_used_since(
        &mut self,
        folder: &NodeFolder<'_>,
        used: &UsedFiles,
        began: SystemTime,
    ) {
        let known = self.files.clone();
        for name in self.add_used(folder, used) {
            let modified = folder
                .path_of(&name)
                .metadata()
                .and_then(|file| file.modified());
            let is_recent = modified.is_ok_and(|time| (began..=SystemTime::now()).contains(&time));
            if is_recent && !known.contains(&name) {
                self.files.insert(&name, EDITED_DURING_RUN);
            }
        }
    }

    /// Lists the files that reading the node's scripts has found. Returns their names.
    pub(super) fn add_loaded(
        &mut self,
        folder: &NodeFolder<'_>,
        loaded: &bench_source::Loaded,
    ) -> BTreeSet<PathBuf> {
        let mut names: BTreeSet<PathBuf> = loaded
            .files
            .iter()
            .filter_map(|file| folder.name_of(file))
            .collect();
        names.iter().for_each(|name| self.add(folder, name));
        if !loaded.is_complete {
            names.extend(self.add_whole_project(folder));
        }
        names
    }

    /// Lists the files that `scripts` name, unless they are listed for another reason.
    pub(super) fn add_named(&mut self, folder: &NodeFolder<'_>, scripts: &[PathBuf]) {
        for name in named_by(folder, scripts) {
            if !self.files.contains(&name) {
                self.list(folder, &name);
                self.files.mark_as_named(&name);
            }
        }
        self.scripts.extend(scripts.iter().cloned());
        self.files.has_named_files |= !scripts.is_empty();
    }

    /// Lists every file of the project, since it is unknown which of them the node uses. Returns their names.
    fn add_whole_project(&mut self, folder: &NodeFolder<'_>) -> BTreeSet<PathBuf> {
        let names = project_names(folder);
        for name in &names {
            if !self.files.contains(name) {
                self.list(folder, name);
                self.guessed.get_or_insert_default().insert(name.clone());
            }
        }
        self.guessed.get_or_insert_default();
        names
    }

    /// Adds the files that an earlier command has `stored` for the same node.
    pub(super) fn add_stored(&mut self, folder: &NodeFolder<'_>, stored: &NodeFiles) {
        self.files.has_named_files |= stored.has_named_files;
        for name in stored.names() {
            let is_listed = self.files.contains(name);
            if stored.digest_of(name).is_none() {
                if !is_listed || self.may_be_written(name) {
                    self.mark_as_written(name);
                }
                continue;
            }

            if !is_listed {
                self.list(folder, name);
            }
            if !stored.is_only_named(name) {
                self.files.mark_as_used(name);
            } else if !is_listed {
                self.files.mark_as_named(name);
            }
        }
    }

    fn is_guessed(&self, name: &Path) -> bool {
        self.guessed
            .as_ref()
            .is_some_and(|guessed| guessed.contains(name))
    }

    fn may_be_written(&self, name: &Path) -> bool {
        self.rewritten.contains(name)
            || self.files.is_only_named(name)
            || self.is_guessed(name) && !NodeFolder::is_source_code(name)
    }

    /// Returns the files that the user has changed since they were listed.
    pub(super) fn edited(&mut self, folder: &NodeFolder<'_>) -> Vec<PathBuf> {
        let mut edited = Vec::new();
        for (name, before) in self.stamps.clone() {
            let now = Stamp::read(&folder.path_of(&name));
            if now == before {
                continue;
            }

            let may_be_written = self.may_be_written(&name);
            let is_watched = !may_be_written && !self.is_guessed(&name);
            self.touches += u64::from(is_watched);
            if folder.digest(&name).as_deref() == self.files.digest_of(&name) {
                self.stamps.insert(name, now);
            } else if may_be_written {
                self.mark_as_written(&name);
            } else if is_watched {
                edited.push(name);
            }
        }
        edited
    }

    /// Takes the files that have appeared during a run for the node's own, if they would count without having been observed.
    pub(super) fn add_created_files(&mut self, folder: &NodeFolder<'_>) {
        let mut names = named_by(folder, &self.scripts);
        if self.guessed.is_some() {
            names.extend(project_names(folder));
        }

        for name in names {
            if !self.files.contains(&name) && !NodeFolder::is_source_code(&name) {
                self.mark_as_written(&name);
            }
        }
    }

    /// Stops watching the file `name`, of which the runs use a copy.
    pub(super) fn stop_watching(&mut self, name: &Path) {
        self.stamps.remove(name);
    }

    /// Returns whether the node is known to use another file of its project than `program`.
    pub(super) fn uses_more_than(&self, program: &Path) -> bool {
        let mut names = self.files.inputs().map(|(name, _)| name);
        names.any(|name| name.is_relative() && name != program && !self.is_guessed(name))
    }
}

fn names_in(folder: &NodeFolder<'_>, paths: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    paths
        .iter()
        .filter_map(|path| folder.name_of(path))
        .collect()
}

/// Returns the names of the files that `scripts` name.
pub(super) fn named_by<'a>(
    folder: &NodeFolder<'_>,
    scripts: impl IntoIterator<Item = &'a PathBuf>,
) -> BTreeSet<PathBuf> {
    let files = scripts.into_iter().flat_map(|script| named_files(script));
    files.filter_map(|file| folder.name_of(&file)).collect()
}

fn project_names(folder: &NodeFolder<'_>) -> BTreeSet<PathBuf> {
    let files = folder.whole_project();
    files
        .iter()
        .filter_map(|file| folder.name_of(file))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    struct Project {
        place: tempfile::TempDir,
        tracker: FileTracker,
    }

    impl Project {
        fn with_files(names: &[&str]) -> Project {
            let project = Project {
                place: tempfile::tempdir().unwrap(),
                tracker: FileTracker::default(),
            };
            names.iter().for_each(|name| project.write(name, "first"));
            project
        }

        fn folder(&self) -> NodeFolder<'static> {
            NodeFolder::new(self.place.path(), &[])
        }

        fn write(&self, name: &str, text: &str) {
            fs::write(self.place.path().join(name), text).unwrap();
        }

        fn used(&self, found: &[&str], written: &[&str]) -> UsedFiles {
            let paths = |names: &[&str]| {
                names
                    .iter()
                    .map(|name| self.place.path().join(name))
                    .collect()
            };
            UsedFiles {
                found: paths(found),
                written: paths(written),
            }
        }

        fn run(&mut self, found: &[&str], written: &[&str]) {
            self.tracker
                .add_used(&self.folder(), &self.used(found, written));
        }

        fn edited(&mut self) -> Vec<PathBuf> {
            self.tracker.edited(&self.folder())
        }

        fn inputs(&self) -> Vec<&str> {
            self.tracker
                .files
                .inputs()
                .map(|(name, _)| name.to_str().unwrap())
                .collect()
        }
    }

    #[test]
    fn a_file_that_the_node_saves_again_counts_until_its_content_changes() {
        let mut project = Project::with_files(&["settings", "state"]);
        project.run(&["settings", "state"], &["settings", "state"]);
        project.write("settings", "first");
        project.write("state", "the second");

        assert!(project.edited().is_empty());
        assert_eq!(project.inputs(), ["settings"]);
    }

    #[test]
    fn a_file_that_the_node_creates_once_counts_from_the_run_that_only_reads_it() {
        let mut project = Project::with_files(&["defaults"]);
        project.run(&[], &["defaults"]);
        assert!(project.inputs().is_empty());

        project.run(&["defaults"], &[]);
        project.write("defaults", "the second");
        assert_eq!(project.edited(), [Path::new("defaults")]);
    }

    #[test]
    fn a_file_that_is_edited_during_the_first_run_that_uses_it_matches_nothing() {
        let mut project = Project::with_files(&["lazy.py"]);
        let (folder, used) = (project.folder(), project.used(&["lazy.py"], &[]));
        project
            .tracker
            .add_used_since(&folder, &used, SystemTime::UNIX_EPOCH);
        let files = &project.tracker.files;
        assert_eq!(
            files
                .changes(&files.hashed_again(&folder, &NodeFiles::default()))
                .len(),
            1
        );
    }

    #[test]
    fn a_named_file_that_changes_or_appears_during_a_run_is_the_nodes_own() {
        let mut project =
            Project::with_files(&["a.json", "read.json", "state.json", "unnamed.json"]);
        project.write(
            "node.py",
            "f('a.json')\nf('read.json')\nf('state.json')\nf('new.json')",
        );
        let folder = project.folder();
        let scripts = [folder.path_of(Path::new("node.py"))];
        project.tracker.add_named(&folder, &scripts);
        project.run(&["read.json"], &[]);

        // A later command must know which files were only named.
        let stored = std::mem::take(&mut project.tracker).files;
        project.tracker.add_stored(&folder, &stored);
        project.tracker.add_named(&folder, &scripts);
        assert_eq!(project.tracker.files, stored);

        for name in ["read.json", "state.json", "new.json"] {
            project.write(name, "the second");
        }
        project.tracker.add_created_files(&folder);
        assert_eq!(project.edited(), [Path::new("read.json")]);
        assert_eq!(project.inputs(), ["a.json", "read.json"]);
        assert!(project.tracker.files.contains(Path::new("new.json")));
    }

    #[test]
    fn in_a_whole_project_no_change_ends_the_sweep_and_only_code_stays_listed() {
        let mut project = Project::with_files(&["main.go", "state", "settings"]);
        let folder = project.folder();
        project.tracker.add_whole_project(&folder);
        for name in ["main.go", "state", "new-state"] {
            project.write(name, "the second");
        }

        assert!(project.edited().is_empty());
        project.tracker.add_created_files(&folder);
        assert_eq!(project.inputs(), ["main.go", "settings"]);
        assert!(project.tracker.files.contains(Path::new("new-state")));
    }
}
