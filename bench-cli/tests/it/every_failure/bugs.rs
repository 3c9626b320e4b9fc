//! A crash, a hang or a wrong read in any one run fails the node, however lucky all other runs are.

use bench_analysis::conclusions::Grade;
use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{View, conclude};
use bench_sweep::store::Snapshot;

use super::cluster::{Bug, Cluster, Mishap, Node};
use super::commands::{LIMITS, Project};
use crate::common::folder_in_memory;

/// Returns the result and the exit status of `sweep --answer-only`, and the number of its runs.
fn sweep(project: &Project, mishap: Mishap) -> ((Grade, u8), usize) {
    let folder = folder_in_memory();
    let cluster = Cluster::new(
        Node {
            follows_topology: false,
            waste: 1.0,
        },
        mishap,
    );
    project.find_answer(folder.path(), &cluster).unwrap();

    let runs = Snapshot::read(folder.path())
        .and_then(|stored| stored.runs())
        .unwrap();
    let conclusions = conclude(&runs, View::new(&*LIMITS));
    let status = exit_status(
        Task::Measure {
            gate: None,
            lacks_runs: false,
        },
        &conclusions,
    );
    let run_count = cluster.history.borrow().runs.len();
    (
        (conclusions.answers()[0].outcome.grade(), status),
        run_count,
    )
}

fn let_each_run_break(project: &Project) {
    let (healthy, run_count) = sweep(project, Mishap::None);
    assert_eq!(healthy, (Grade::Passed, 0));

    for bug in [Bug::Crash, Bug::Hang, Bug::WrongRead] {
        for index in 0..run_count {
            let (broken, _) = sweep(project, Mishap::Breaks(index, bug));
            assert_eq!(broken, (Grade::Failed, 1), "{bug:?} in run {index}");
        }
    }
}

#[test]
fn slow_no_other_timeout_clears_the_node() {
    let_each_run_break(&Project::new(true));
}

#[test]
fn slow_no_second_constant_clears_the_node() {
    let_each_run_break(&Project::with_second_constant());
}

#[test]
fn slow_no_run_of_maelstrom_clears_the_node() {
    let_each_run_break(&Project::new(true).under_maelstrom());
}
