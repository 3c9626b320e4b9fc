//! Takes the steps in a real folder, and checks the laws after each command.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Parameter, SweepSpec};
use bench_sweep::store::extension;
use bench_sweep::store::folder::{has_rows, spec_in};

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
    last: Outcome,
    /// The last `--runs` that the user has typed.
    typed_runs: u32,
    /// The runs that were planned before the last command that has cancelled any.
    cancelled_plan: usize,
    /// Counts the new timeouts, latencies and edits, so that each differs from all before it.
    new_values: u64,
}

impl Folder {
    pub fn new(node: Node) -> Folder {
        let place = Place::new();
        program(&place.path("maelstrom"), MAELSTROM);
        program(&place.path("node"), "#!/bin/sh\nexec cat\n");
        Folder {
            place,
            node,
            last: Outcome::default(),
            typed_runs: FIRST_RUNS,
            cancelled_plan: 0,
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
        let was_finished = stored.is_some() && self.is_finished();
        let before = self.runs_by_configuration();

        let outcome = self.run(&format!("{} {flags} {gate}", self.names()), stop_at);
        if outcome.is_accepted() || outcome.status == INTERRUPTED {
            self.note_typed_runs(&outcome.command);
        } else {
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
        if stored.is_some() && outcome.is_accepted() {
            self.assert_new_configurations_have_typed_runs(&before);
        }
        if was_finished
            && outcome.is_accepted()
            && matches!(
                change,
                Change::MoreRuns | Change::FewerRuns | Change::Drop(_)
            )
        {
            let after = self.runs_by_configuration();
            let is_known = |configuration| before.contains_key(configuration);
            assert!(
                after.keys().all(is_known),
                "law 2: nobody has asked for these configurations"
            );
        }
        self.check_after(outcome);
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

            if self.is_finished() {
                let bare = self.run(&self.names(), None);
                assert_eq!((bare.runs, bare.status), (0, 0), "law 2");
            }
        }
        self.last = outcome;
    }

    fn resume(&mut self) {
        let resumed = self.run(&self.last.command.clone(), None);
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
        let flags = format!("{command} --skip-preflight");
        let outcome = self.run(&flags, None);
        assert!(outcome.is_accepted(), "law 5: the advice was refused");

        let words = shlex::split(command).unwrap();
        let name = value_of(&words, "--name").map(|name| format!("results/{name}"));
        let folder = name.or(value_of(&words, "--out")).unwrap();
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
            assert!(
                rows.len() >= self.cancelled_plan,
                "law 5: cancelled runs are missing"
            );
        }

        if folder == FOLDER {
            self.note_typed_runs(command);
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
        format!(
            "--maelstrom ./maelstrom --node-count 3 {node} --batch-timeout {timeouts} --runs {runs} {sample}"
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
            Change::MoreRuns => format!("--runs {}", self.typed_runs + 1),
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
            Change::OtherLatency => format!("--latency {}", self.new_values),
            Change::Edit if self.node == Node::Bundled => String::new(),
            Change::Edit => {
                program(
                    &self.place.path("node"),
                    &format!("#!/bin/sh\nexec cat # {}\n", self.new_values),
                );
                format!("--node-env FANOUT={}", self.new_values)
            }
        }
    }

    fn note_typed_runs(&mut self, command: &str) {
        if let Some(runs) = value_of(&shlex::split(command).unwrap(), "--runs") {
            self.typed_runs = runs.parse().unwrap();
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

    /// Law 3.
    fn assert_new_configurations_have_typed_runs(&self, before: &BTreeMap<String, u32>) {
        for (configuration, runs) in self.runs_by_configuration() {
            let has_enough = before.contains_key(&configuration) || runs >= self.typed_runs;
            assert!(
                has_enough,
                "law 3: {configuration} has {runs} of {} runs",
                self.typed_runs
            );
        }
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
        let rows_before = self.rows_in(FOLDER).len();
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

        if let Some((_, rest)) = outcome.screen.split_once("Cancelled ") {
            let cancelled: usize = rest.split(' ').next().unwrap().parse().unwrap();
            self.cancelled_plan = self.rows_in(FOLDER).len().min(rows_before) + cancelled;
        }
        outcome
    }

    fn stored(&self) -> Option<SweepSpec> {
        spec_in(&self.place.path(FOLDER)).unwrap()
    }

    fn is_finished(&self) -> bool {
        let folder = self.place.path(FOLDER);
        let plan = extension::read(&folder).unwrap().or(self.stored());
        plan.is_some_and(|plan| extension::missing_runs(&plan, &self.rows_in(FOLDER)).unwrap() == 0)
    }

    fn rows_in(&self, folder: &str) -> Vec<RunRecord> {
        let folder = self.place.path(folder);
        if has_rows(&folder) {
            records(&folder)
        } else {
            Vec::new()
        }
    }

    fn runs_by_configuration(&self) -> BTreeMap<String, u32> {
        let mut runs = BTreeMap::new();
        for row in self.rows_in(FOLDER) {
            let configuration = format!(
                "{} {:?} {:?}",
                row.series(),
                row.run.batch_timeout,
                row.settings().latency.mean
            );
            *runs.entry(configuration).or_default() += 1;
        }
        runs
    }
}

/// Returns the stored values of a duration, in milliseconds.
fn values(spec: &SweepSpec, parameter: &str) -> Vec<u64> {
    let choices = spec.grid.values(&Parameter::named(parameter).unwrap());
    choices
        .iter()
        .map(|choice| choice.value.size().unwrap() as u64)
        .collect()
}

fn list(values: impl IntoIterator<Item = u64>) -> String {
    let texts: Vec<String> = values.into_iter().map(|value| value.to_string()).collect();
    texts.join(",")
}

fn value_of(words: &[String], flag: &str) -> Option<String> {
    let index = words.iter().rposition(|word| word == flag)?;
    words.get(index + 1).cloned()
}
