//! Takes the steps in a real folder, and checks the laws after each command.

use std::collections::BTreeSet;
use std::fs;

use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::has_rows;

use super::ledger::{Command, Ledger, Run, list, value_of, values};
use super::steps::{Change, Step};
use crate::common::{Place, called, program, records, stderr, stdout};

/// Counts its runs, and interrupts the sweep during run number `STOP_AT`.
const MAELSTROM: &str = r#"#!/bin/sh
[ "$2" = --help ] && exit 0
echo >>"$COUNT"
[ "$(wc -l <"$COUNT")" -eq "$STOP_AT" ] && kill -INT $PPID && exec sleep 60
mkdir -p store/latest
T=$BATCH_TIMEOUT_MS
echo "{:net {:servers {:msgs-per-op 3.5}} :workload {:stable-latencies {0.5 $((T / 2)), 1 $T}} :valid? true}" >store/latest/results.edn
"#;

const FOLDER: &str = "results/grid";
/// Gets a copy of the files that users commit.
const CLONE: &str = "clone/grid";
const FIRST_TIMEOUTS: [u64; 3] = [100, 200, 300];
const FIRST_RUNS: u32 = 2;
/// Passes unless planned runs are missing.
const GATE: &str = "--fail-if 'msgs_per_op>100'";
const UNDECIDED: i32 = 4;
const INTERRUPTED: i32 = 130;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Node {
    Bundled,
    Program,
}

/// What a command has done.
#[derive(Clone, Default)]
struct Outcome {
    command: String,
    status: i32,
    screen: String,
    runs: usize,
}

impl Outcome {
    fn is_accepted(&self) -> bool {
        [0, UNDECIDED].contains(&self.status)
    }

    /// Returns the `--sample` that the command has typed or kept.
    fn sample(&self) -> Option<u32> {
        let kept = self
            .screen
            .lines()
            .filter(|line| line.starts_with("From results"));
        let words = kept
            .chain([self.command.as_str()])
            .flat_map(str::split_whitespace);
        value_of(&Vec::from_iter(words.map(str::to_owned)), "--sample")
            .map(|size| size.parse().unwrap())
    }

    /// Lists the arguments of each advised sweep, with the text before it.
    fn advice(&self) -> Vec<(String, String)> {
        let prefix = format!("{} sweep ", called());
        let mut advice = Vec::new();
        let mut sentence = String::new();
        for line in self.screen.lines() {
            match line.split_once(&prefix) {
                Some((_, command)) => {
                    advice.push((std::mem::take(&mut sentence), command.to_owned()))
                }
                None => sentence = line.to_owned(),
            }
        }
        advice
    }
}

pub struct Folder {
    place: Place,
    node: Node,
    seed: u32,
    last: Outcome,
    ledger: Ledger,
    /// The runs that the last command has cancelled.
    cancelled: BTreeSet<Run>,
    /// Counts the new timeouts, latencies and edits, so that each differs from all before it.
    new_values: u64,
}

impl Folder {
    pub fn new(node: Node, seed: u32) -> Folder {
        let place = Place::new();
        program(&place.path("maelstrom"), MAELSTROM);
        program(&place.path("node"), "#!/bin/sh\nexec true\n");
        Folder {
            place,
            node,
            seed,
            last: Outcome::default(),
            ledger: Ledger::default(),
            cancelled: BTreeSet::new(),
            new_values: 0,
        }
    }

    pub fn take(&mut self, step: Step) {
        match step {
            Step::Sweep {
                change,
                has_gate,
                stop_at,
            } => self.sweep(change, has_gate, stop_at),
            Step::Repeat if self.last.status == INTERRUPTED => self.resume(),
            Step::Repeat => {}
            Step::Paste(index) => self.paste(index),
            Step::DeleteFolder => {
                if self.place.path(FOLDER).exists() {
                    fs::remove_dir_all(self.place.path(FOLDER)).unwrap();
                }
                self.last = Outcome::default();
            }
        }
    }

    fn sweep(&mut self, change: Change, has_gate: bool, stop_at: Option<usize>) {
        let stored = self.stored();
        let flags = match &stored {
            Some(stored) => self.flags_of(change, stored),
            None => self.flags_of_first_sweep(change),
        };
        let gate = if has_gate { GATE } else { "" };
        let is_new_version = change == Change::Edit && self.node == Node::Program;

        let command = format!("{} {flags} {gate}", self.names());
        let outcome = self.run_and_enter(&command, stop_at, is_new_version);
        if !outcome.is_accepted() && outcome.status != INTERRUPTED {
            let may_be_refused = matches!(change, Change::Drop(_) | Change::OtherLatency);
            assert!(
                may_be_refused && outcome.runs == 0,
                "the command was refused"
            );
        }

        match &stored {
            Some(stored) => self.assert_stored_values_are_named(stored, &outcome),
            None => self.assert_only_listed_timeouts(),
        }
        self.check_after(outcome);
    }

    /// Runs a command on the sweep's folder, enters it in the ledger, and compares the rows with the ledger.
    fn run_and_enter(
        &mut self,
        flags: &str,
        stop_at: Option<usize>,
        is_new_version: bool,
    ) -> Outcome {
        let stored = self.stored().filter(|_| !is_new_version);
        let mut kept = stored
            .as_ref()
            .map_or_else(BTreeSet::new, |_| self.runs_in(FOLDER));
        let words = shlex::split(flags).unwrap();
        let outcome = self.run(flags, stop_at);

        let planned_before = self.ledger.runs.clone();
        let mut asked = BTreeSet::new();
        if outcome.is_accepted() || outcome.status == INTERRUPTED {
            asked = match &stored {
                Some(stored) => self.ledger.enter(&Command {
                    words: &words,
                    stored,
                    sample: outcome.sample(),
                    remains_sample: self.stored().unwrap().grid.sample.is_some(),
                    rows_before: &kept,
                }),
                None => {
                    self.ledger = Ledger::new(&self.stored().unwrap());
                    self.ledger.runs.clone()
                }
            };
            if let Some(dropped) = value_of(&words, "--drop-timeout") {
                kept.retain(|run| !run.has_timeout_among(&dropped));
            }
        }
        self.cancelled = &planned_before - &self.ledger.runs;

        let rows = self.runs_in(FOLDER);
        assert!(
            rows.is_superset(&kept),
            "rows are lost: {:?}",
            &kept - &rows
        );
        assert!(
            rows.is_subset(&self.ledger.runs),
            "law 2: nobody has asked for {:?}",
            &rows - &self.ledger.runs
        );
        if outcome.is_accepted() {
            assert_eq!(
                &rows - &kept,
                &asked - &kept,
                "the command makes its own runs"
            );
        }
        outcome
    }

    /// Checks that the gate and a bare command know exactly the missing runs, in the folder and in a clone.
    fn assert_missing_runs_are_known(&mut self) {
        let rows = self.runs_in(FOLDER);
        let missing = self.ledger.runs.difference(&rows).count();

        let _ = fs::remove_dir_all(self.place.path(CLONE));
        fs::create_dir_all(self.place.path(CLONE)).unwrap();
        for name in ["sweep.toml", "sweep.csv", "all-runs.csv"] {
            let file = self.place.path(FOLDER).join(name);
            if file.exists() {
                fs::copy(file, self.place.path(CLONE).join(name)).unwrap();
            }
        }

        // Without a row, `plot` has nothing to judge.
        for folder in [FOLDER, CLONE].iter().filter(|_| !rows.is_empty()) {
            let gate = [
                "plot",
                folder,
                "--format",
                "markdown",
                "-o",
                "fit.svg",
                "--fail-if",
                "msgs_per_op>100",
            ];
            let output = self.place.bench(&gate).output().unwrap();
            let expected = if missing > 0 { UNDECIDED } else { 0 };
            assert_eq!(
                output.status.code(),
                Some(expected),
                "the gate on {folder}: {}",
                stderr(&output)
            );
        }

        let variables: String = (self.stored().unwrap().env.iter())
            .map(|variable| format!(" --node-env {variable}"))
            .collect();
        let in_clone = self
            .names()
            .replace("--name grid", &format!("--out {CLONE}"));
        let bare = self.run(
            &format!("{in_clone} --maelstrom ./maelstrom{variables}"),
            None,
        );
        assert_eq!(
            (bare.runs, bare.status),
            (missing, 0),
            "a bare command in a clone"
        );
        assert_eq!(self.runs_in(CLONE), self.ledger.runs);
    }

    /// Checks what holds after every command.
    fn check_after(&mut self, outcome: Outcome) {
        if outcome.command.contains(GATE) {
            for (_, command) in outcome.advice() {
                assert!(command.contains(GATE), "law 5: {command} has lost the gate");
            }
        }

        if outcome.status != INTERRUPTED {
            let again = self.run(&outcome.command, None);
            assert_eq!((again.runs, again.status), (0, outcome.status), "law 1");
            assert!(!again.screen.contains("Cancelled"), "law 1");
            let offers_drop = |outcome: &Outcome| outcome.screen.contains("To drop them");
            assert_eq!(offers_drop(&again), offers_drop(&outcome), "law 1");
        }

        self.assert_missing_runs_are_known();
        self.last = outcome;
    }

    fn resume(&mut self) {
        let resumed = self.run_and_enter(&self.last.command.clone(), None, false);
        assert!(
            resumed.is_accepted() && !resumed.screen.contains("Cancelled"),
            "law 1"
        );
        self.check_after(resumed);
    }

    fn paste(&mut self, index: usize) {
        let advice = self.last.advice();
        let Some((sentence, command)) = advice.get(index).or(advice.first()) else {
            return;
        };
        let words = shlex::split(command).unwrap();
        let name = value_of(&words, "--name").map(|name| format!("results/{name}"));
        let folder = name.or(value_of(&words, "--out")).unwrap();

        let restored = &self.ledger.runs | &self.cancelled;
        let flags = format!("{command} --skip-preflight");
        let mut outcome = if folder == FOLDER {
            self.run_and_enter(&flags, None, false)
        } else {
            self.run(&flags, None)
        };
        assert!(outcome.is_accepted(), "law 5: the advice was refused");

        let rows = self.rows_in(&folder);
        if sentence.contains("To drop them") {
            let dropped = value_of(&words, "--drop-timeout").unwrap();
            let is_dropped = |row: &RunRecord| {
                dropped
                    .split(',')
                    .any(|ms| ms.parse().ok() == row.batch_timeout_ms())
            };
            assert!(!rows.iter().any(is_dropped), "law 5");
        } else if sentence.contains("as a series") || sentence.contains("in a new folder") {
            let latencies = value_of(&words, "--latency").unwrap().replace("ms", "");
            let is_measured = |ms: &str| {
                rows.iter()
                    .any(|row| row.settings().latency.mean.as_millis().to_string() == ms)
            };
            let is_sampled =
                self.stored().unwrap().grid.sample.is_some() || command.contains("--sample");
            assert!(is_sampled || latencies.split(',').all(is_measured), "law 5");
            assert!(
                rows.iter().all(|row| row.settings().node_count == 3),
                "law 5"
            );
        } else if sentence.contains("after all") {
            // Runs that differ in their number or in their values may take several commands.
            let further = advice
                .iter()
                .skip_while(|(_, other)| other != command)
                .skip(1);
            for (_, command) in further.take_while(|(sentence, _)| sentence.is_empty()) {
                outcome = self.run_and_enter(&format!("{command} --skip-preflight"), None, false);
                assert!(outcome.is_accepted(), "law 5: the advice was refused");
            }
            assert_eq!(
                self.runs_in(FOLDER),
                restored,
                "law 5: the cancelled runs come back, and no others come or go"
            );
        }

        if folder == FOLDER {
            self.check_after(outcome);
        }
    }

    fn names(&self) -> String {
        let program = match self.node {
            Node::Bundled => "",
            Node::Program => "--bin ./node",
        };
        format!("--name grid {program} --skip-preflight --jobs 1")
    }

    fn flags_of_first_sweep(&self, change: Change) -> String {
        let node = match self.node {
            Node::Bundled => "--strategy tree,hub",
            Node::Program => "--node-env FANOUT=4 --node-env RETRY=on",
        };
        let (runs, sample) = match change {
            Change::MoreRuns => (FIRST_RUNS + 1, ""),
            Change::Sample => (FIRST_RUNS, "--sample 2"),
            _ => (FIRST_RUNS, ""),
        };
        let timeouts = list(FIRST_TIMEOUTS);
        let seed = self.seed;
        format!(
            "--maelstrom ./maelstrom --node-count 3 --seed {seed} {node} --batch-timeout {timeouts} --runs {runs} {sample}"
        )
    }

    fn flags_of(&mut self, change: Change, stored: &SweepSpec) -> String {
        self.new_values += 1;
        let new_timeout = format!("--batch-timeout {}", 1000 + 10 * self.new_values);
        let timeouts = values(stored, "batch_timeout");
        let latencies = values(stored, "latency");

        match change {
            Change::Nothing => String::new(),
            Change::AddTimeout => new_timeout,
            Change::AddTimeoutWithRuns(runs) => format!("{new_timeout} --runs {runs}"),
            Change::AddTimeoutToOneSeries => {
                let strategy = if self.node == Node::Bundled {
                    "--strategy hub"
                } else {
                    ""
                };
                format!("{new_timeout} {strategy} --latency {}", latencies[0])
            }
            Change::MoreRuns => format!("--runs {}", self.ledger.typed_runs + 1),
            Change::FewerRuns => "--runs 1".to_owned(),
            Change::ListSome(bits) => {
                let mut listed: Vec<u64> = (0..8)
                    .zip(&timeouts)
                    .filter(|(bit, _)| bits >> bit & 1 == 1)
                    .map(|(_, ms)| *ms)
                    .collect();
                if listed.is_empty() {
                    listed.push(timeouts[0]);
                }
                format!("--batch-timeout {}", list(listed))
            }
            Change::Sample => "--sample 3".to_owned(),
            Change::Drop(index) => format!("--drop-timeout {}", timeouts[index % timeouts.len()]),
            Change::AddSeries => format!("--latency {},{}", list(latencies), self.new_values),
            Change::ListStrategies if self.node == Node::Program => String::new(),
            Change::ListStrategies => "--strategy tree,hub".to_owned(),
            Change::OtherLatency => format!("--latency {}", self.new_values),
            Change::Edit if self.node == Node::Bundled => String::new(),
            Change::Edit => {
                program(
                    &self.place.path("node"),
                    &format!("#!/bin/sh\nexec true # {}\n", self.new_values),
                );
                format!("--node-env FANOUT={}", self.new_values)
            }
        }
    }

    /// The second half of law 2.
    fn assert_only_listed_timeouts(&self) {
        let timeouts: BTreeSet<u64> = self
            .rows_in(FOLDER)
            .iter()
            .filter_map(RunRecord::batch_timeout_ms)
            .collect();
        assert!(
            timeouts.is_subset(&FIRST_TIMEOUTS.into()),
            "law 2: {timeouts:?}"
        );
    }

    /// Law 4.
    fn assert_stored_values_are_named(&self, stored: &SweepSpec, outcome: &Outcome) {
        // A usage error ends the command before it reads the sweep's flags.
        if !outcome.is_accepted() && outcome.command.contains("--drop-timeout") {
            return;
        }
        let mut named = outcome.command.clone();
        named.extend(
            outcome
                .screen
                .lines()
                .filter(|line| line.starts_with("From ") || line.starts_with("Not kept")),
        );

        let mut expected = ["--node-count", "--batch-timeout", "--maelstrom"]
            .map(str::to_owned)
            .to_vec();
        expected.extend(
            stored
                .env
                .iter()
                .map(|variable| format!("{}=", variable.name())),
        );
        if self.node == Node::Bundled {
            expected.push("--strategy".to_owned());
        }
        if stored.grid.sample.is_some() {
            expected.push("--sample".to_owned());
        }
        if values(stored, "latency") != [100] {
            expected.push("--latency".to_owned());
        }
        if stored.grid.repetitions < 3 {
            expected.push("--runs".to_owned());
        }
        for flag in expected {
            assert!(named.contains(&flag), "law 4: nothing names {flag}");
        }
    }

    fn run(&mut self, flags: &str, stop_at: Option<usize>) -> Outcome {
        let count = self.place.path("count");
        fs::write(&count, "").unwrap();
        let words = shlex::split(&format!("sweep {flags}")).unwrap();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();

        let mut command = self.place.bench(&words);
        command
            .env("COUNT", &count)
            .env("STOP_AT", stop_at.unwrap_or(0).to_string());
        let output = command.output().unwrap();
        let outcome = Outcome {
            command: flags.to_owned(),
            status: output.status.code().unwrap(),
            screen: stderr(&output) + &stdout(&output),
            runs: fs::read(&count).unwrap().len(),
        };
        println!(
            "$ sweep {flags}\n{}[status {}, {} runs]",
            outcome.screen, outcome.status, outcome.runs
        );
        outcome
    }

    fn stored(&self) -> Option<SweepSpec> {
        Snapshot::read(&self.place.path(FOLDER))
            .unwrap()
            .spec()
            .map(Option::<&_>::cloned)
            .unwrap()
    }

    fn rows_in(&self, folder: &str) -> Vec<RunRecord> {
        let folder = self.place.path(folder);
        if has_rows(&folder) {
            records(&folder)
        } else {
            Vec::new()
        }
    }

    fn runs_in(&self, folder: &str) -> BTreeSet<Run> {
        let rows = self.rows_in(folder);
        rows.iter().map(|row| Run::new(&row.run)).collect()
    }
}
