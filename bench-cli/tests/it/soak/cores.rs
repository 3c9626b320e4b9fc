//! How `soak` assigns parallel runs to cores.

#![cfg(simulated)]

use std::collections::BTreeSet;
use std::fs;

use rustix::thread::CpuSet;

use crate::common::tool::{Tool, has};
use crate::common::{called, program, seeded, stderr, stdout};

/// `taskset` and Slurm restrict a process to some cores.
#[test]
fn slow_parallel_runs_are_pinned_to_different_allowed_cores() {
    if !has(Tool::NetworkNamespace) {
        return;
    }
    let allowed = rustix::thread::sched_getaffinity(None).expect("cores");
    let allowed: Vec<usize> = (0..CpuSet::MAX_CPU)
        .filter(|&core| allowed.is_set(core))
        .collect();
    let folder = tempfile::tempdir().expect("a folder");
    let (bin, seen) = (folder.path().join("node"), folder.path().join("cores"));
    let script = format!(
        "grep Cpus_allowed_list /proc/self/status >> '{}'",
        seen.display()
    );
    program(
        &bin,
        &format!("#!/bin/sh\n{script}\nexec '{}' node\n", called()),
    );
    // Allow the highest cores, so that code that counts from core 0 fails.
    for count in 1..=allowed.len().min(2) {
        let given: BTreeSet<String> = allowed
            .iter()
            .rev()
            .take(count)
            .map(usize::to_string)
            .collect();
        // Leases are abstract sockets, so a network namespace hides those of the other tests.
        let mut command = seeded("unshare");
        command.args(["-rn", "taskset"]);
        command
            .args([
                "-c",
                &Vec::from_iter(given.clone()).join(","),
                &called(),
                "soak",
                "--bin",
            ])
            .arg(&bin);
        command.args(
            "-w broadcast --node-count 1 --time-limit 1 --nemesis none --runs 8 --jobs 2"
                .split(' '),
        );
        let output = command
            .current_dir(&folder)
            .output()
            .expect("a finished search");
        assert!(
            output.status.success(),
            "{}{}",
            stdout(&output),
            stderr(&output)
        );
        let used = fs::read_to_string(&seen).expect("cores");
        // A wrapper starts once before the runs, on any core.
        let used = used
            .lines()
            .skip(1)
            .filter_map(|line| Some(line.rsplit_once('\t')?.1.to_owned()));
        assert_eq!(used.collect::<BTreeSet<_>>(), given);
        fs::remove_file(&seen).expect("a file");
    }
}
