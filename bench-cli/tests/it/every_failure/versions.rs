//! Stops at each step of moving a sweep aside, and of bringing an unfinished one back.

use std::path::Path;

use bench_sweep::campaign::sweep::{Existing, versions};

use super::cluster::{Cluster, Mishap, Node};
use super::commands::{Command, Project};
use crate::common::{folder_in_memory, records};

/// Makes at most `count` of the renames that a sweep begins with. Returns how many there were to make.
fn rename(project: &Project, folder: &Path, count: usize) -> usize {
    let renames = versions::renames(&project.spec, &project.options(folder)).unwrap();
    renames.iter().take(count).for_each(|rename| rename.execute().unwrap());
    renames.len()
}

/// Returns the number of runs that the sweep has made.
fn sweep(project: &Project, folder: &Path, mishap: Mishap) -> usize {
    rename(project, folder, usize::MAX);
    let cluster = Cluster::new(Node { follows_topology: false, waste: 1.0 }, mishap);
    project.run(Command::Sweep, folder, Existing::Resume, &cluster);
    cluster.history.borrow().runs.len()
}

#[test]
fn a_kill_between_any_two_renames_loses_no_sweep() {
    for renames_before_kill in 0..=2 {
        let results = folder_in_memory();
        let folder = results.path().join("mine");
        let mut project = Project::new(true);
        let before_edit = sweep(&project, &folder, Mishap::Stops(14));

        project.edit("EDITED = True\n");
        assert_eq!(rename(&project, &folder, renames_before_kill), 1);
        let whole = sweep(&project, &folder, Mishap::None);
        let edited_rows = records(&folder);

        project.edit("");
        assert_eq!(rename(&project, &folder, renames_before_kill), 2);
        assert_eq!(before_edit + sweep(&project, &folder, Mishap::None), whole);
        let [earlier] = versions::earlier(&folder).try_into().unwrap();
        assert_eq!(records(&earlier), edited_rows);
    }
}
