//! The last lines of `sweep --source`: a measured value, its evidence and its patch.
#![cfg(simulated)]

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use bench_data::record::Status;

use crate::common::built::edited_go_program;
use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, kill, records};
use crate::source_helpers::says;

const NODE: &str = "--source . --vary FLUSH_MS --engine simulated --seed 1 --rate 50 --time-limit 4 --recovery 4 --out out";

/// The edit after which `flood.go` loses what a partition drops.
const NO_RESENDING: (&str, &str) = ("resends = true", "resends = false");

/// The edit after which `flood.go` sends a batch only if it has values.
const NO_EMPTY_BATCHES: (&str, &str) = (
    "range peers {",
    "range peers { if sent == len(all) { break }",
);

/// Returns a place with the source of `flood.go`.
fn flood_in_go() -> Place {
    let place = Place::new();
    fs::copy(fixture_node("source/flood.go"), place.path("main.go")).unwrap();
    place
}

/// Returns a place with a script that has the timeout of `flood.go`, which is built only once.
fn flood(edits: &[(&str, &str)]) -> Place {
    let from_argument = (
        "const flushEvery = 120 * time.Millisecond",
        "var flushEvery, _ = time.ParseDuration(os.Args[1])",
    );
    let node = edited_go_program(
        &fixture_node("source/flood.go"),
        &[&[from_argument], edits].concat(),
    );
    let place = Place::new();
    write_shell_node(
        &place.path("flood.sh"),
        "FLUSH_MS=120",
        &node,
        "${FLUSH_MS}ms",
    );
    place
}

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The checker overlooks a loss unless the node with the last read lacks the value.
#[test]
fn slow_a_long_cut_names_a_loss_whether_or_not_the_checker_sees_it() {
    if !has(Tool::Go) {
        return;
    }
    let statuses = ["n0", "n1"].map(|forgetful| {
        let place = flood(&[("if !resends {", &format!("if me == {forgetful:?} {{"))]);
        let sweep = format!("sweep {NODE} --node-count 2 --limit 3e --batch-timeout 120 --runs 3");
        let said = unwrapped(&says(&place, &sweep, 1, ""));
        assert!(
            said.contains("loses values under network partitions"),
            "{said}"
        );
        records(&place.path("out/answer/long-cut"))[0]
            .measured
            .status
    });
    assert!(
        statuses.contains(&Status::Invalid) && statuses.contains(&Status::LostValues),
        "{statuses:?}"
    );
}

#[test]
fn slow_a_default_sweep_ends_with_an_answer_that_resumes_and_that_every_command_repeats() {
    if !has(Tool::Go) {
        return;
    }
    let place = flood(&[]);
    let sweep = format!("sweep {NODE} --node-count 2 --limit 3e --runs 2");
    let read = |name: &str| fs::read_to_string(place.path("out").join(name)).unwrap();
    let (status, said) = interrupt_at(&place, &sweep, "The other runs are for the plots");
    assert_eq!(status, Some(130), "{said}");
    assert!(read("summary.md").contains("runs for the table and the plots"));
    let first_patch = read("best.patch");

    let said = unwrapped(&says(
        &place,
        &sweep,
        0,
        "\n  Apply:   git apply out/best.patch\n",
    ));
    let block = &said[said.find(": passed with ").expect(&said)..said.find(" Apply:").unwrap()];
    let (answer, figures) = block.split_once(" (simulated)").unwrap();
    for part in [
        " ms your 120 ms limit ",
        " 1000 ms max latency ",
        " 2000 ms It met the limits in 4 of 4 runs in simulated time. No value was lost under network partitions.",
    ] {
        assert!(figures.contains(part), "{said}");
    }
    let ms: u64 = answer.rsplit(' ').nth(1).unwrap().parse().unwrap();
    assert!(
        (1200..2000).contains(&ms) && ms.is_multiple_of(50),
        "{said}"
    );
    assert!(
        read("summary.md")
            .lines()
            .any(|row| row.contains(&format!("| {ms} |")) && row.ends_with("passed ★ |"))
    );
    assert!(read("best.patch").contains(&format!("+FLUSH_MS={ms}\n")));
    assert_eq!(read("best.patch"), first_patch);
    assert_eq!(records(&place.path("out")).len(), 16);
    assert!(
        read("summary.md").contains(answer)
            && read("report.html").contains("git apply out/best.patch")
    );

    let fresh = records(&place.path("out/answer/search/check-1"));
    // The runs of `confirm` count towards the figures.
    for (command, answer) in [
        (sweep.as_str(), block),
        ("plot out -v -o fit.svg", block),
        ("confirm out --runs 2", answer),
    ] {
        assert!(
            unwrapped(&says(&place, command, 0, "best.patch")).contains(answer),
            "{command}"
        );
    }
    assert_eq!(records(&place.path("out/answer/search/check-1")), fresh);
    assert!(
        fs::read_to_string(place.path("fit.svg"))
            .unwrap()
            .contains(">fewest messages within the limits")
    );

    // The other limits of the challenge stay, and so does its demand for runs with partitions.
    says(
        &place,
        "plot out --max-latency 750ms -o fit.svg",
        0,
        "undecided, because 500 ms",
    );
    says(
        &place,
        "plot out --max-latency 750ms",
        0,
        "undecided, because 500 ms",
    );
    assert!(!read("best.patch").contains("+FLUSH_MS=500\n"));

    for own_file in ["best-old.patch", "answer/notes.md"] {
        fs::write(place.path("out").join(own_file), "mine").unwrap();
    }
    says(&place, "plot out", 0, "git apply out/best.patch");
    says(&place, &format!("{sweep} --force"), 1, "answer/notes.md");
    assert_eq!(
        [read("best-old.patch"), read("answer/notes.md")],
        ["mine"; 2]
    );
}

#[test]
fn slow_no_patch_is_worse_than_the_source_and_a_loss_in_partitions_is_shown() {
    if !has(Tool::Go) {
        return;
    }
    let place = flood(&[NO_RESENDING]);
    let sweep = format!("sweep {NODE} --node-count 2 --limit 3e --batch-timeout 50");
    let said = says(&place, &sweep, 1, "loses values under network partitions");
    assert!(
        unwrapped(&said).contains("figures: your 120 ms limit")
            && !place.path("out/best.patch").exists(),
        "{said}"
    );
    let flags = said
        .lines()
        .find_map(|line| line.split_once("bench-cli test "))
        .unwrap()
        .1;
    says(&place, &format!("test {flags}"), 1, "Lost value");
}

#[test]
fn slow_too_many_hops_lead_to_another_topology_that_passes() {
    if !has(Tool::Go) {
        return;
    }
    let place = flood(&[NO_RESENDING]);
    let sweep = format!(
        "sweep {NODE} --node-count 7 --topology line --batch-timeout 120 --max-latency 400ms"
    );
    let said = says(&place, &sweep, 0, "No batch timeout can pass");
    assert!(
        said.contains("missed: max")
            && unwrapped(&said).contains("over 6 hops, which takes too long"),
        "{said}"
    );
    let flags = said
        .lines()
        .find_map(|line| line.split_once("bench-cli sweep "))
        .unwrap()
        .1;
    says(
        &place,
        &format!("sweep {flags}"),
        0,
        "passed at each of 2 settings",
    );
    // The slowest route has 600 ms on the network, but reads see less.
    let said = says(
        &place,
        "plot out --max-latency 595ms -o fit.svg",
        0,
        "missed, because",
    );
    assert!(
        unwrapped(&said).contains("over 6 hops") && !said.contains("fewer hops"),
        "{said}"
    );
}

/// Starts `sweep`, and interrupts it once it has printed `sign`. Returns its exit status and what it printed after that.
pub(crate) fn interrupt_at(place: &Place, sweep: &str, sign: &str) -> (Option<i32>, String) {
    let mut command = place.bench(&sweep.split(' ').collect::<Vec<_>>());
    command
        .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"))
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap);
    assert!(
        lines.any(|line| line.contains(sign)),
        "the sweep never printed {sign}"
    );
    kill("INT", &child.id().to_string());
    let rest = lines.collect::<Vec<_>>().join("\n");
    (child.wait().unwrap().code(), rest)
}

#[test]
fn slow_ctrl_c_in_any_phase_ends_with_the_command_that_resumes_even_without_vary() {
    if !has(Tool::Go) {
        return;
    }
    let place = flood(&[]);
    let sweep = format!("sweep {NODE} --node-count 2 --limit 3e --runs 2 --no-plots")
        .replace("--vary FLUSH_MS ", "");
    let in_go = flood_in_go();
    let later_phases =
        ["[1/", "Trying ", "Confirming 1", "The other runs"].map(|sign| (&place, sign));
    for (place, sign) in [(&in_go, "building: go build")]
        .into_iter()
        .chain(later_phases)
    {
        let (status, said) = interrupt_at(place, &sweep, sign);
        assert!(
            status == Some(130) && said.contains("interrupted"),
            "{sign}: {status:?}\n{said}"
        );
        assert!(
            said.contains("to resume") || !place.path("out/sweep.csv").exists(),
            "{sign}: {said}"
        );
    }
    // The interrupted build does not keep the next command from its runs.
    interrupt_at(&in_go, &sweep, "[1/");
    assert!(!says(&place, &sweep, 0, "git apply out/best.patch").contains("unfinished"));
}

#[test]
fn slow_answer_only_skips_the_listed_values_and_a_later_command_makes_them() {
    if !has(Tool::Go) {
        return;
    }
    let place = flood(&[]);
    let sweep = format!("sweep {NODE} --node-count 2 --limit 3e --no-plots");
    let said = says(
        &place,
        &format!("{sweep} --answer-only --fail-if unmet"),
        0,
        "git apply out/best.patch",
    );
    assert!(!said.contains("unfinished"), "{said}");
    assert_eq!(records(&place.path("out")).len(), 1);
    assert!(
        !says(
            &place,
            "plot out --fail-if unmet",
            0,
            "git apply out/best.patch"
        )
        .contains("unfinished")
    );
    says(&place, &sweep, 0, "git apply out/best.patch");
    assert_eq!(records(&place.path("out")).len(), 24);
}

#[test]
fn slow_a_fatal_bug_ends_the_sweep_with_its_line() {
    if !has(Tool::Go) {
        return;
    }

    for (bug, defect) in [("lock.Lock()", ",hangs"), ("panic(\"a | b\")", ",crashes")] {
        let broken = format!("if me == \"n1\" && len(all) > 10 {{ {bug} }}; if !resends {{");
        let place = flood(&[("if !resends {", &broken), NO_RESENDING, NO_EMPTY_BATCHES]);
        let sweep = format!("sweep {NODE} --node-count 4 --limit 3e --topology line");
        let said = says(&place, &sweep, 1, "");

        let causes = fs::read_to_string(place.path("out/causes.csv")).unwrap();
        assert!(
            causes.contains(defect) && causes.contains(".go:50"),
            "{causes}"
        );
        assert!(said.contains(".go:50"), "{said}");
        assert_eq!(place.records().len(), 1);
    }
}

/// Searches the bundled node in simulated time, and returns the recommended timeout.
fn recommended_ms(flags: &str) -> u64 {
    let place = Place::new();
    let sweep = format!("sweep --engine simulated --answer-only --no-plots --out out {flags}");
    let arguments: Vec<&str> = sweep.split(' ').collect();
    assert!(place.bench(&arguments).output().unwrap().status.success());
    let answers = fs::read(place.path("out/answer.json")).unwrap();
    let answers: serde_json::Value = serde_json::from_slice(&answers).unwrap();
    answers[0]["batch_timeout_ms"].as_u64().unwrap()
}

/// One run at 1050 ms has a max of 1899 ms, and the four at 1350 ms happen to have no late value.
#[test]
fn slow_a_near_miss_speaks_against_a_longer_timeout() {
    let flags = "--strategy hub --latency-dist uniform --challenge 3e --seed 4";
    assert!(recommended_ms(flags) < 1050);
}

/// The search confirms 12 ms, and finds 29 ms much cheaper, but too close to the limit on the median.
#[test]
fn slow_the_search_looks_between_a_safe_timeout_and_one_that_is_too_close() {
    let flags = "--strategy gossip --topology tree4 --challenge 3d --seed 3";
    assert!((13..29).contains(&recommended_ms(flags)));
}
