//! Lets each run of a command fail in turn, stops the command after each, and hides each file of its folder.
//!
//! SQLite tests its error paths in this way. The runs are counted and the files listed, so a new kind of either is
//! covered without an edit. To see the faults of a failing test, read its message: it has a line for each.

mod bugs;
mod checkpoints;
mod cluster;
pub mod commands;
mod readers;
mod trouble;
mod versions;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use bench_analysis::gate::Gate;
use bench_analysis::runs::NodeVariant;
use bench_sweep::campaign::merge;
use bench_sweep::campaign::sweep::Existing;
use tempfile::TempDir;

use self::checkpoints::Checkpoints;
use self::cluster::{Cluster, Configuration, LOSS, Mishap, Node};
use self::commands::{Command, Project};
use self::readers::{Folder, Gates, Reading};
use crate::common::folder_in_memory;

/// A command on a node, and its result if nothing goes wrong.
struct Case {
    project: Project,
    command: Command,
    node: Node,
    baseline: Folder,
    /// Empty for the commands other than `sweep`.
    checkpoints: Checkpoints,
    /// The same design with more messages, which must win a ranking if this one cannot.
    rival: Folder,
    /// Whether each gate fails the baseline, for its figures. It then has no need of other reasons.
    fails_anyway: [bool; 3],
    run_count: usize,
    _folders: [TempDir; 2],
    /// The folders of runs for whose failure each file has been hidden.
    hidden_for: BTreeSet<PathBuf>,
    /// Whether the current mishap is [`Mishap::LosesAgain`].
    loses_again: bool,
    faults: Vec<String>,
}

impl Case {
    fn new(command: Command, has_timer: bool, follows_topology: bool) -> Case {
        Case::of_project(Project::new(has_timer), command, follows_topology)
    }

    fn of_project(project: Project, command: Command, follows_topology: bool) -> Case {
        let node = Node {
            follows_topology,
            waste: 1.0,
        };
        let cluster = Cluster::new(node, Mishap::None);
        let baseline = execute(&project, command, node, &cluster);
        let wasteful = Node { waste: 3.0, ..node };
        let rival = execute(
            &project,
            Command::Sweep,
            wasteful,
            &Cluster::new(wasteful, Mishap::None),
        );
        let run_count = cluster.history.borrow().runs.len();
        let finished = Folder::read(baseline.path()).unwrap();
        let checkpoints = if command == Command::Sweep {
            Checkpoints::record(&project, node)
        } else {
            Checkpoints::default()
        };
        let case = Case {
            checkpoints,
            fails_anyway: finished
                .gates(&finished)
                .map(|(_, gate)| matches!(gate, Gate::Fail(_))),
            baseline: finished,
            rival: Folder::read(rival.path()).unwrap(),
            _folders: [baseline, rival],
            hidden_for: BTreeSet::new(),
            loses_again: false,
            faults: Vec::new(),
            project,
            command,
            node,
            run_count,
        };
        // Otherwise a changed sentence would make all checks pass.
        let terminal = case.baseline.terminal();
        assert_eq!(
            terminal.recommended().len(),
            1 + usize::from(follows_topology),
            "{}",
            terminal.text
        );
        assert!(
            terminal.passed().len() > terminal.recommended().len(),
            "{}",
            terminal.text
        );
        assert!(!terminal.text.contains("unfinished"), "{}", terminal.text);
        case
    }

    fn execute(&self, mishap: Mishap) -> (TempDir, Cluster) {
        let cluster = Cluster::new(self.node, mishap);
        let folder = folder_in_memory();
        if let Some(index) = mishap.index() {
            self.checkpoints.restore(index, folder.path(), &cluster);
        }
        execute_in(
            folder.path(),
            &self.project,
            self.command,
            self.node,
            &cluster,
        );
        (folder, cluster)
    }

    fn expect(&mut self, holds: bool, situation: &str, fault: &str) {
        if !holds {
            self.faults.push(format!("{situation}: {fault}"));
        }
    }

    fn let_each_run_fail(&mut self) {
        for index in 0..self.run_count {
            let cluster = self.let_run_fail(Mishap::LosesOnce(index));
            // Otherwise both mishaps are the same.
            if cluster.has_tried_again() {
                self.let_run_fail(Mishap::LosesAgain(index));
            }
        }
    }

    fn let_run_fail(&mut self, mishap: Mishap) -> Cluster {
        self.loses_again = matches!(mishap, Mishap::LosesAgain(_));
        let (folder, cluster) = self.execute(mishap);
        let path = folder.path();
        let run = cluster.history.borrow().failed.clone().unwrap();
        let place = run.directory.strip_prefix(path).unwrap();
        // Maelstrom has the last word, so a simulated failure only chooses where it starts.
        if place.starts_with(NodeVariant::SIMULATED_FOLDER) {
            let terminal = Folder::read(path).unwrap().terminal();
            let is_pooled = terminal.text.contains(NodeVariant::SIMULATED_FOLDER)
                || terminal.text.contains("unfinished");
            self.expect(
                !is_pooled,
                &format!("{mishap:?}"),
                "a simulated run counts as Maelstrom's",
            );
            return cluster;
        }
        let failed = Configuration::of(&run.run);
        let situation = format!("{mishap:?} in {}", place.display());
        // The files depend on the subfolder of the failed run, and not on its values.
        let hides_files = self.hidden_for.insert(place.parent().unwrap().to_owned());
        self.ask_readers(path, failed, &situation, hides_files);
        if let Mishap::LosesOnce(_) = mishap {
            self.ask_other_commands(path, failed, &situation);
            if self.command == Command::Sweep {
                self.project
                    .run(self.command, path, Existing::RetryFailed, &self.healthy());
                self.ask_readers(
                    path,
                    failed,
                    &format!("{situation}, and --retry-failed"),
                    hides_files,
                );
            }
        }
        cluster
    }

    /// Returns whether the source fails with partitions as it is written. Otherwise only a patch does.
    fn is_design_unfit(&self, failed: Configuration) -> bool {
        failed.has_partitions && !failed.has_batcher && self.loses_again
    }

    fn healthy(&self) -> Cluster {
        Cluster::new(self.node, Mishap::None)
    }

    fn check_reading(&mut self, reading: &Reading, failed: Configuration, situation: &str) {
        let Reading { reader, text } = reading;
        self.expect(
            !reading.passed().contains(&failed),
            situation,
            &format!("{reader} passes what failed"),
        );
        // A last screen leaves the path of the log to `-v`.
        let has_logs = ["-v", "summary.md", "report.html"].contains(reader);
        self.expect(
            if has_logs {
                names_failure(text)
            } else {
                text.contains(LOSS)
            },
            situation,
            &format!("{reader} lacks the failure or its log"),
        );
    }

    fn ask_readers(
        &mut self,
        path: &Path,
        failed: Configuration,
        situation: &str,
        hides_files: bool,
    ) {
        let folder = Folder::read(path).unwrap();
        let (terminal, gates) = folder.terminal_and_gates(&self.baseline);
        self.check_reading(&terminal, failed, situation);
        for report in folder.reports() {
            self.check_reading(&report, failed, situation);
            let agrees = report.recommended() == terminal.recommended();
            self.expect(
                agrees,
                situation,
                &format!("{} has another answer than the terminal", report.reader),
            );
        }
        let (comparison, winner) = folder.beside(&self.rival);
        self.expect(
            names_failure(&comparison.text),
            situation,
            "plot a b lacks the failure or its log",
        );
        let is_design_unfit = self.is_design_unfit(failed);
        let unpartitioned = Configuration {
            has_partitions: false,
            ..failed
        };
        self.expect(
            !terminal.starred().contains(&unpartitioned),
            situation,
            "the table stars what failed",
        );
        self.expect(
            winner.is_none_or(|winner| winner != unpartitioned && !is_design_unfit),
            situation,
            "it is ranked first",
        );
        self.expect(
            !folder.to_confirm().contains(&failed),
            situation,
            "confirm chooses what failed",
        );
        self.check_gates(&folder, &gates, failed, situation);
        self.ask_gates_with_two_files(path, &gates, situation);
        if hides_files {
            self.hide_each_file(path, &terminal.passed(), &gates, situation);
        }
    }

    fn check_gates(
        &mut self,
        folder: &Folder,
        gates: &Gates,
        failed: Configuration,
        situation: &str,
    ) {
        for (index, (name, gate)) in gates.iter().enumerate() {
            let is_new_loss = *name == "--fail-on-regression" && self.is_design_unfit(failed);
            // A loss that its control run repeats is the node's, at whichever timeout.
            let is_bug = self.loses_again
                && !failed.has_partitions
                && !failed.has_batcher
                && !failed.is_on_tree;
            let may_pass = !folder.lists(failed) && !is_new_loss && !is_bug;
            self.expect(
                may_pass || !matches!(gate, Gate::Pass(_)),
                situation,
                &format!("{name} passes"),
            );
            let is_named = self.fails_anyway[index] || names_failure(&format!("{gate:?}"));
            self.expect(
                is_named,
                situation,
                &format!("{name} lacks the failure or its log"),
            );
        }
    }

    /// Checks the two files that users commit.
    fn ask_gates_with_two_files(&mut self, path: &Path, of_whole_folder: &Gates, situation: &str) {
        let clone = folder_in_memory();
        for name in ["sweep.toml", "sweep.csv"] {
            fs::copy(path.join(name), clone.path().join(name)).unwrap();
        }
        let gates = Folder::read(clone.path()).unwrap().gates(&self.baseline);
        for ((name, gate), (_, of_whole)) in gates.iter().zip(of_whole_folder) {
            let agrees = rank(gate) <= rank(of_whole)
                && names_failure(&format!("{gate:?}")) == names_failure(&format!("{of_whole:?}"));
            self.expect(
                agrees,
                situation,
                &format!("{name} forgets the failure with two files: {gate:?}, not {of_whole:?}"),
            );
        }
    }

    /// Asks the commands that make a new folder of this one.
    fn ask_other_commands(&mut self, path: &Path, failed: Configuration, situation: &str) {
        let merged = folder_in_memory();
        merge::merge(merged.path(), &[path.to_owned()], false, |warning| {
            panic!("{warning}")
        })
        .unwrap();
        let reading = Reading {
            reader: "merge",
            ..Folder::read(merged.path()).unwrap().terminal()
        };
        self.check_reading(&reading, failed, situation);
        if self.project.has_timer {
            let tuned = folder_in_memory();
            self.project.tune_from(
                &Folder::read(path).unwrap().stored,
                tuned.path(),
                &self.healthy(),
            );
            let reading = Reading {
                reader: "tune --spec",
                ..Folder::read(tuned.path()).unwrap().terminal()
            };
            self.check_reading(&reading, failed, situation);
        }
    }

    fn stop_after_each_run(&mut self) {
        for index in 0..self.run_count - 1 {
            let (path, cluster) = self.execute(Mishap::Stops(index));
            let situation = format!("Stops({index})");
            for Reading { reader, text } in self.readings(path.path()) {
                self.expect(
                    text.contains("unfinished"),
                    &situation,
                    &format!("{reader} does not say unfinished"),
                );
            }
            self.project
                .run(self.command, path.path(), Existing::Resume, &cluster);
            let is_same =
                Folder::read(path.path()).unwrap().terminal().text == self.baseline.terminal().text;
            self.expect(is_same, &situation, "resuming gives another answer");
            self.expect(
                cluster.history.borrow().runs.len() == self.run_count,
                &situation,
                "resuming makes other runs",
            );
        }
    }

    fn readings(&self, path: &Path) -> Vec<Reading> {
        let folder = match Folder::read(path) {
            Ok(folder) => folder,
            Err(text) => {
                return vec![Reading {
                    reader: "the error",
                    text,
                }];
            }
        };
        let mut readings = vec![folder.terminal(), folder.beside(&self.rival).0];
        readings.extend(folder.reports());
        // A failure stands whatever is missing.
        for (reader, gate) in folder
            .gates(&self.baseline)
            .into_iter()
            .filter(|(_, gate)| rank(gate) > 0)
        {
            readings.push(Reading {
                reader,
                text: format!("{gate:?}"),
            });
        }
        readings
    }

    /// `passed` and `gates` are the answers with all files.
    fn hide_each_file(
        &mut self,
        path: &Path,
        passed: &BTreeSet<Configuration>,
        gates: &Gates,
        situation: &str,
    ) {
        for file in files_in(path) {
            let contents = fs::read(&file).unwrap();
            fs::remove_file(&file).unwrap();
            let name = file.strip_prefix(path).unwrap().display().to_string();
            let situation = format!("{situation}, without {name}");
            if let Ok(folder) = Folder::read(path) {
                let (terminal, gates_without) = folder.terminal_and_gates(&self.baseline);
                let is_no_better =
                    terminal.passed().is_subset(passed) && terminal.text.contains(LOSS);
                self.expect(
                    is_no_better || terminal.text.contains(&name),
                    &situation,
                    "the terminal is content",
                );
                for ((reader, gate), (_, before)) in gates_without.iter().zip(gates) {
                    let is_told = format!("{gate:?}").contains(&name);
                    self.expect(
                        rank(gate) <= rank(before) || is_told,
                        &situation,
                        &format!("{reader} is content: {gate:?}, not {before:?}"),
                    );
                }
            }
            fs::write(&file, contents).unwrap();
        }
    }

    fn check_all(mut self) {
        self.let_each_run_fail();
        self.stop_after_each_run();
        assert!(
            self.faults.is_empty(),
            "{} faults:\n{}",
            self.faults.len(),
            self.faults.join("\n")
        );
    }
}

fn execute(project: &Project, command: Command, node: Node, cluster: &Cluster) -> TempDir {
    let folder = folder_in_memory();
    execute_in(folder.path(), project, command, node, cluster);
    folder
}

/// The sweep that `confirm` needs has no mishap.
fn execute_in(folder: &Path, project: &Project, command: Command, node: Node, cluster: &Cluster) {
    if command == Command::Confirm {
        project.run(
            Command::Sweep,
            folder,
            Existing::Resume,
            &Cluster::new(node, Mishap::None),
        );
    }
    project.run(command, folder, Existing::Resume, cluster);
}

fn names_failure(text: &str) -> bool {
    text.contains(LOSS) && text.contains("runs/")
}

/// Orders the answers of a gate, worst first.
fn rank(gate: &Gate) -> u8 {
    match gate {
        Gate::Fail(_) => 0,
        Gate::Undecided(_) => 1,
        Gate::Pass(_) => 2,
    }
}

/// Lists the files below `folder`, except for the logs of runs and the patches, which no verdict reads.
fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            files.push(path);
        } else if !path.ends_with("runs") && !path.ends_with("patches") {
            files.extend(files_in(&path));
        }
    }
    files
}

#[test]
fn slow_sweep_of_a_timer_with_tree4() {
    Case::new(Command::Sweep, true, true).check_all();
}

#[test]
fn slow_sweep_with_both_forecasts() {
    Case::new(Command::Sweep, false, true).check_all();
}

#[test]
fn slow_sweep_under_maelstrom() {
    Case::of_project(Project::new(true).under_maelstrom(), Command::Sweep, false).check_all();
}

#[test]
fn slow_tune() {
    Case::new(Command::Tune, true, false).check_all();
}

#[test]
fn slow_confirm() {
    Case::new(Command::Confirm, true, false).check_all();
}
