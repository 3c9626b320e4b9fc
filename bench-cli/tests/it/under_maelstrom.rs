//! A search under Maelstrom, which starts at the answer of simulated time. Maelstrom is a stand-in here.

use std::assert_matches;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use bench_analysis::conclusions::best_timeouts::{BestTimeout, BestTimeouts, Support};
use bench_analysis::runs::{Attempt, Purpose};
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_evidence::options::engine::EngineKind;
use bench_sweep::store::Snapshot;

use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, called, fixtures, kill, program, stderr, stdout};
use crate::source_helpers::says;

const SWEEP: &str = "sweep --source . --challenge 3e --rate 50 --time-limit 6 --seed 1 --no-plots \
                     --answer-only --skip-preflight --out out";

/// Writes a node whose timer lasts `percent_under_maelstrom`, a shell expression, of its constant.
fn place_with_node(percent_under_maelstrom: &str) -> Place {
    let place = Place::new();
    write_node(&place, percent_under_maelstrom);
    place
}

fn write_node(place: &Place, percent_under_maelstrom: &str) {
    let lines = format!(
        "BATCH_MS=100\npercent=$(( ${{UNDER_STAND_IN:-0}} ? ({percent_under_maelstrom}) : 100 ))"
    );
    let flags = "--strategy direct --batch-timeout $((BATCH_MS * percent / 100))ms";
    write_shell_node(&place.path("node"), &lines, &built_node(), flags);
}

fn command(place: &Place, flags: &str) -> Command {
    let mut command = place.bench(
        &SWEEP
            .split_whitespace()
            .chain(flags.split_whitespace())
            .collect::<Vec<_>>(),
    );
    command
        .env("MAELSTROM", fixtures().join("simulating-maelstrom"))
        .env("BENCH_CLI", called());
    command
}

fn sweep(place: &Place, flags: &str) -> (Option<i32>, String) {
    let output = command(place, flags).output().unwrap();
    (
        output.status.code(),
        (stderr(&output) + &stdout(&output))
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" "),
    )
}

/// What a sweep has stored.
struct Stored {
    runs: SweepRuns,
    proposed_ms: u64,
    answer_ms: Option<u64>,
    patch: String,
}

impl Stored {
    fn read(place: &Place) -> Stored {
        let runs = Snapshot::read(&place.path("out"))
            .and_then(|stored| stored.runs())
            .unwrap();
        let limits = runs.notes().spec.clone().unwrap().limits;
        let conclusions = conclude(&runs, View::new(&limits));
        let proposed_ms = passing_timeout_ms(conclusions.simulated().unwrap()).unwrap();
        let answer_ms = passing_timeout_ms(&conclusions);
        let patch = fs::read_to_string(place.path("out/best.patch")).unwrap_or_default();
        Stored {
            runs: runs.clone(),
            proposed_ms,
            answer_ms,
            patch,
        }
    }

    fn runs_of_maelstrom(&self) -> Vec<Attempt<'_>> {
        let mut attempts = self.runs.attempts();
        attempts.retain(|attempt| attempt.record.run.engine == EngineKind::Maelstrom);
        attempts
    }

    fn has_patch_for(&self, ms: u64) -> bool {
        self.patch.contains(&format!("+BATCH_MS={ms}\n"))
    }
}

fn passing_timeout_ms(conclusions: &Conclusions<'_>) -> Option<u64> {
    conclusions.answers()[0]
        .outcome
        .passed()?
        .run()
        .batch_timeout_ms()
}

#[test]
fn if_maelstrom_agrees_it_makes_five_runs() {
    let place = place_with_node("100");
    let (status, said) = sweep(&place, "--vary BATCH_MS --node-count 3");
    let stored = Stored::read(&place);
    assert_eq!(
        (status, stored.answer_ms),
        (Some(0), Some(stored.proposed_ms)),
        "{said}"
    );
    assert!(
        stored.has_patch_for(stored.proposed_ms) && said.contains("Maelstrom confirms"),
        "{said}"
    );
    assert_eq!(stored.runs_of_maelstrom().len(), 5, "{said}");
    assert!(
        stored
            .runs
            .grid()
            .iter()
            .all(|row| row.run.engine == EngineKind::Maelstrom)
    );
    let mut others = stored.runs.attempts();
    others.retain(|attempt| attempt.record.run.engine != EngineKind::Maelstrom);
    assert!(
        others.len() >= 2
            && others
                .iter()
                .all(|attempt| attempt.purpose == Purpose::Partitions)
    );

    let (_, again) = sweep(&place, "--vary BATCH_MS --node-count 3");
    assert!(!again.contains("[1/"), "{again}");
}

#[test]
fn slow_if_maelstrom_is_slower_the_search_goes_on_without_short_runs() {
    let place = place_with_node("138");
    let (status, said) = sweep(&place, "--vary BATCH_MS --node-count 3");
    let stored = Stored::read(&place);
    let answer_ms = stored.answer_ms.expect(&said);
    assert!(
        status == Some(0) && answer_ms < stored.proposed_ms && stored.has_patch_for(answer_ms),
        "{said}"
    );
    let withdrawal = format!(
        "Maelstrom disagrees, and {} ms is withdrawn, since a later run missed a limit",
        stored.proposed_ms
    );
    assert!(said.contains(&withdrawal), "{said}");
    assert!(
        stored
            .runs_of_maelstrom()
            .iter()
            .all(|attempt| attempt.purpose != Purpose::Probe),
        "{said}"
    );
}

#[test]
fn slow_far_other_messages_behind_a_script_confirm_nothing_until_they_agree() {
    let place = place_with_node("${PERCENT:-15}");
    let flags = "--vary BATCH_MS --node-count 3";
    let (status, said) = sweep(&place, flags);
    let stored = Stored::read(&place);
    assert_eq!((status, stored.answer_ms), (Some(4), None), "{said}");
    assert!(
        stored.patch.is_empty() && !said.contains("Maelstrom confirms"),
        "{said}"
    );
    assert!(
        said.contains(" msgs/op, but simulated time ")
            && said.contains("simulating-maelstrom does not pass the batch timeout")
            && !said.contains("BENCH_CLI_SOURCE"),
        "{said}"
    );

    // The repair is outside the script's own file.
    let repaired = command(&place, flags)
        .env("PERCENT", "100")
        .output()
        .unwrap();
    assert!(repaired.status.success(), "{}", stderr(&repaired));
    assert!(Stored::read(&place).answer_ms.is_some() && place.path("out.v1").exists());
}

#[test]
fn slow_a_node_that_fails_only_under_maelstrom_keeps_no_patch() {
    // The second node fails only at long timeouts, where a longer recovery does not help it.
    for percent in ["10000000", "BATCH_MS > 1000 ? 100000 : 100"] {
        let place = place_with_node(percent);
        let (status, said) = sweep(&place, "--vary BATCH_MS --node-count 3");
        let stored = Stored::read(&place);
        assert_eq!(
            (status, stored.answer_ms, stored.patch.as_str()),
            (Some(1), None, ""),
            "{said}"
        );
    }
}

/// Stops the sweep once it has said that Maelstrom begins. Returns what it has printed until then.
fn stop_at_maelstrom(place: &Place) -> String {
    let mut child = command(place, "--vary BATCH_MS --node-count 3")
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = String::new();
    for line in BufReader::new(child.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap)
    {
        if line.starts_with("Maelstrom now checks") {
            kill("INT", &child.id().to_string());
        }
        said += &(line + "\n");
    }
    assert_eq!(child.wait().unwrap().code(), Some(130), "{said}");
    said
}

#[test]
fn slow_after_ctrl_c_the_table_of_designs_keeps_each_simulated_timeout() {
    let place = Place::new();
    let words = "sweep --strategy hub,tree --limit 3e --node-count 9 --rate 50 --answer-only --seed 1 --jobs 1 \
                 --no-plots --skip-preflight --out out";
    // The third run of Maelstrom interrupts the sweep.
    let stand_in = format!(
        "#!/bin/sh\necho >>{0}\n[ $(wc -l <{0}) -lt 3 ] || {{ kill -INT $PPID; sleep 5; }}\nexec {1} \"$@\"\n",
        place.path("count").display(),
        fixtures().join("simulating-maelstrom").display()
    );
    program(&place.path("maelstrom"), &stand_in);
    let output = place
        .bench(&Vec::from_iter(words.split_whitespace()))
        .env("MAELSTROM", place.path("maelstrom"))
        .env("BENCH_CLI", called())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(130), "{}", stderr(&output));

    let runs = Snapshot::read(&place.path("out")).unwrap().runs().unwrap();
    let conclusions = conclude(&runs, View::new(runs.own_limits()));
    let table = BestTimeouts::from_sweep(&conclusions).remove(0);
    assert_eq!(table.designs, ["tree", "hub"]);
    for cell in &table.rows[0].cells {
        assert_matches!(
            cell,
            Some(BestTimeout::Found {
                support: Support::Unconfirmed,
                ..
            }),
            "{table:?}"
        );
    }
}

#[test]
fn slow_ctrl_c_keeps_the_simulated_patch_and_the_next_version_is_compared_with_it() {
    let place = place_with_node("100");
    let said = stop_at_maelstrom(&place);
    let stored = Stored::read(&place);
    assert!(
        stored.has_patch_for(stored.proposed_ms) && said.contains("git apply out/best.patch"),
        "{said}"
    );

    write_node(&place, "100 + 0");
    let said = stop_at_maelstrom(&place);
    assert!(
        said.contains(&format!(
            "since the last version: at {} ms, ",
            stored.proposed_ms
        )),
        "{said}"
    );
    assert!(place.path("out.v1/answer/simulated/sweep.csv").exists());

    let table = says(
        &place,
        "plot out --versions --format markdown -o all.svg",
        0,
        "only simulated figures",
    );
    let figure = fs::read_to_string(place.path("all.svg")).unwrap();
    for version in ["out.v1", "out"] {
        assert!(
            table.contains(&format!("| {version} | {} ms |", stored.proposed_ms)),
            "{table}"
        );
        assert!(figure.contains(&format!(">{version}<")), "{figure}");
    }
    // A gate takes only Maelstrom's runs.
    says(
        &place,
        "plot out --versions --fail-if unmet -o all.svg",
        1,
        "error: ",
    );
}

#[test]
fn slow_listed_timeouts_are_only_measured_by_maelstrom() {
    let place = place_with_node("100");
    let flags = SWEEP.replace(
        "--answer-only",
        "--batch-timeout 300 --runs 2 --vary BATCH_MS --node-count 3",
    );
    let mut command = place.bench(&flags.split_whitespace().collect::<Vec<_>>());
    command
        .env("MAELSTROM", fixtures().join("simulating-maelstrom"))
        .env("BENCH_CLI", called());
    assert!(command.output().unwrap().status.success());
    let runs = Snapshot::read(&place.path("out"))
        .and_then(|stored| stored.runs())
        .unwrap();
    assert!(runs.simulated().is_none() && runs.grid().len() == 2);
}

#[test]
fn slow_a_storm_has_the_same_exit_status_under_each_engine() {
    if !has(Tool::Go) {
        return;
    }
    let code = fs::read_to_string(fixtures().join("nodes/source/forward.go")).unwrap();
    let [simulated, under_maelstrom] = ["--engine simulated", "--engine maelstrom"].map(|engine| {
        let place = Place::new();
        fs::write(
            place.path("main.go"),
            code.replace("if seen[value] {", "if false {"),
        )
        .unwrap();
        sweep(&place, &format!("{engine} --node-count 9"))
    });
    assert_eq!(
        (simulated.0, under_maelstrom.0),
        (Some(1), Some(1)),
        "{}",
        under_maelstrom.1
    );
    assert!(
        under_maelstrom
            .1
            .contains("Forward a value only when it is new"),
        "{}",
        under_maelstrom.1
    );
}
