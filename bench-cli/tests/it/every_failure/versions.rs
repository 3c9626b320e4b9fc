//! Stops at each step of moving a sweep aside, and of bringing an earlier one back.

use std::path::Path;

use bench_sweep::campaign::sweep::Existing;
use bench_sweep::campaign::sweep::version_switch::{VersionSwitch, WantedRuns};
use bench_sweep::store::Snapshot;
use bench_sweep::store::versions::{Relocation, VersionHistory};

use super::cluster::{Cluster, Mishap, Node};
use super::commands::{Command, Project};
use crate::common::{folder_in_memory, records};

/// Makes the moves that a sweep begins with, but is killed after so many `files`. Returns whether it was.
fn make_way(project: &Project, folder: &Path, mut files: usize) -> bool {
    Relocation::complete(folder).unwrap();
    let history = VersionHistory::read(&Snapshot::read(folder).unwrap(), true, None);
    let wanted = WantedRuns {
        spec: &project.spec,
        options: &project.options(folder),
        challenge: None,
        has_seed: false,
    };
    for relocation in VersionSwitch::new(&history, wanted)
        .unwrap()
        .relocations(|_| false)
    {
        relocation.begin(folder, files).unwrap();
        let Some(left) = files.checked_sub(relocation.entry_count() + 1) else {
            return true;
        };
        Relocation::complete(folder).unwrap();
        files = left;
    }
    false
}

/// Returns the number of runs that the sweep has made.
fn sweep(project: &Project, folder: &Path, mishap: Mishap) -> usize {
    make_way(project, folder, usize::MAX);
    let cluster = Cluster::new(
        Node {
            follows_topology: false,
            waste: 1.0,
        },
        mishap,
    );
    project.run(Command::Sweep, folder, Existing::Resume, &cluster);
    cluster.history.borrow().runs.len()
}

#[test]
fn slow_a_kill_between_any_two_renames_loses_no_sweep() {
    let mut project = Project::new(true);
    for files_before_kill in 0.. {
        let results = folder_in_memory();
        let folder = results.path().join("mine");
        let before_edit = sweep(&project, &folder, Mishap::Stops(14));

        project.edit("EDITED = True\n");
        make_way(&project, &folder, files_before_kill);
        let whole = sweep(&project, &folder, Mishap::None);
        let edited_rows = records(&folder);

        project.edit("");
        let was_killed = make_way(&project, &folder, files_before_kill);
        assert_eq!(before_edit + sweep(&project, &folder, Mishap::None), whole);
        let [_, earlier] = VersionHistory::read(&Snapshot::read(&folder).unwrap(), true, None)
            .earlier
            .try_into()
            .unwrap();
        assert_eq!(records(&earlier.folder), edited_rows);
        if !was_killed {
            return assert!(files_before_kill > 10);
        }
    }
}
