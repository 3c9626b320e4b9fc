//! Steps that move or delete a sweep's files, when they are killed or the file system refuses them.

use std::fs;
use std::process::{Command, Output};

use crate::common::tool::{Tool, has};
use crate::common::{Place, fake, fixtures, program, records, stderr, tools};

const GRID: &str =
    "--node-count 2 --batch-timeout 100,200,400 --runs 1 --node-env T={batch_timeout_ms}";
const DROP: &str = "--drop-timeout 400";

/// A finished sweep in `results/grid`, with logs.
struct Grid(Place);

impl Grid {
    fn new() -> Option<Grid> {
        if !has(Tool::CCompiler) {
            return None;
        }
        let grid = Grid(Place::new());
        let built = Command::new("cc")
            .args(["-shared", "-fPIC", "-o"])
            .args([grid.0.path("faults.so"), fixtures().join("file-faults.c")])
            .arg("-ldl")
            .output()
            .unwrap();
        assert!(built.status.success(), "{}", stderr(&built));

        program(&grid.0.path("node"), "#!/bin/sh\n");
        grid.succeeds(GRID, &[]);
        Some(grid)
    }

    fn edit(&self) {
        program(&self.0.path("node"), "#!/bin/sh\n# edited\n");
    }

    fn sweep(&self, flags: &str, faults: &[(&str, &str)]) -> Output {
        let words = format!("sweep --name grid --bin ./node --jobs 1 --skip-preflight {flags}");
        let mut command = self.0.bench(&Vec::from_iter(words.split_whitespace()));
        command.arg("--maelstrom").arg(fake()).env("PATH", tools());
        command.env("LD_PRELOAD", self.0.path("faults.so"));
        command.envs(faults.iter().copied()).output().unwrap()
    }

    fn succeeds(&self, flags: &str, faults: &[(&str, &str)]) -> String {
        let output = self.sweep(flags, faults);
        assert!(output.status.success(), "{flags}: {}", stderr(&output));
        stderr(&output)
    }

    /// Returns the number of rows in each folder of `results`, in the order of their names.
    fn rows(&self) -> Vec<usize> {
        let entries = fs::read_dir(self.0.path("results")).unwrap();
        let mut folders = Vec::from_iter(entries.map(|entry| entry.unwrap().path()));
        folders.sort();
        folders.iter().map(|folder| records(folder).len()).collect()
    }

    fn copy(&self, from: &str, to: &str) {
        let _ = fs::remove_dir_all(self.0.path(to));
        let paths = [from, to].map(|name| self.0.path(name));
        assert!(
            Command::new("cp")
                .arg("-a")
                .args(paths)
                .status()
                .unwrap()
                .success()
        );
    }

    /// Kills the command at each of its steps in turn, and expects these `rows` once it has been repeated.
    fn kill_and_repeat(&self, flags: &str, rows: &[usize]) {
        self.copy("results", "before");
        for step in 1.. {
            self.copy("before", "results");
            let killed = self.sweep(flags, &[("KILL_AT", &step.to_string())]);
            self.succeeds(flags, &[]);
            assert_eq!(self.rows(), rows, "step {step}");
            assert!(!self.0.path("results/grid/runs/.leftovers").exists());
            if killed.status.success() {
                return assert!(step > 10);
            }
        }
    }
}

#[test]
fn slow_a_killed_drop_is_finished_with_one_archive() {
    let Some(grid) = Grid::new() else { return };
    grid.kill_and_repeat(DROP, &[2, 3]);
}

#[test]
fn slow_a_killed_new_version_is_finished() {
    let Some(grid) = Grid::new() else { return };
    grid.edit();
    grid.kill_and_repeat("", &[3, 3]);
}

#[test]
fn a_drop_needs_no_chmod() {
    let Some(grid) = Grid::new() else { return };
    grid.succeeds(DROP, &[("NO_CHMOD", "1")]);
    assert_eq!(grid.rows(), [2, 3]);
}

#[test]
fn slow_a_failed_copy_or_move_is_taken_back() {
    let Some(grid) = Grid::new() else { return };
    let fault = [("NO_RENAME", "grid.v1/sweep.toml")];
    assert!(!grid.sweep(DROP, &fault).status.success());
    grid.succeeds("", &fault);
    assert_eq!(grid.rows(), [3]);

    grid.edit();
    assert!(!grid.sweep("", &fault).status.success());
    assert_eq!(grid.rows(), [3]);
    grid.succeeds("", &[]);
    assert_eq!(grid.rows(), [3, 3]);
}

#[test]
fn slow_logs_that_cannot_be_deleted_are_moved_aside_with_one_warning() {
    let Some(grid) = Grid::new() else { return };
    let force = format!("{GRID} --force");
    for (flags, rows) in [
        (DROP, 2),
        (&force, 3),
        ("--runs 2 --keep failed", 6),
        (&force, 3),
    ] {
        let screen = grid.succeeds(flags, &[("NO_UNLINK", "results.edn")]);
        assert_eq!(
            screen.matches("warning: cannot delete").count(),
            1,
            "{screen}"
        );
        assert_eq!(grid.rows(), [rows, 3]);
    }
}

#[test]
fn force_keeps_the_rows_if_it_cannot_free_the_folder_of_the_runs() {
    let Some(grid) = Grid::new() else { return };
    let faults = [("NO_UNLINK", "results.edn"), ("NO_RENAME", ".leftovers")];
    let output = grid.sweep(&format!("{GRID} --force"), &faults);
    assert!(!output.status.success());
    assert_eq!(grid.rows(), [3]);
}
