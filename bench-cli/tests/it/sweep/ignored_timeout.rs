//! The first sweep of a node that does not read `BATCH_TIMEOUT_MS`, and the commands that follow it.

use std::fs;

use crate::common::scripts::write_shell_node;
use crate::common::{Place, bench, built_node, program, records, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --node-count 2 --time-limit 2 --recovery 2 --rate 50 --jobs 1 \
                     --runs 2 --batch-timeout 100,300,500 --out out --bin ./n";
const CAUSE: &str = "warning: the node ignores the batch timeout";

/// Writes a node whose timeout is its argument, or else the value of `variable`, or else 200 ms.
fn write_node(place: &Place, name: &str, variable: &str) {
    let arguments = format!("--batch-timeout ${{1:-${{{variable}:-200}}}}ms");
    write_shell_node(&place.path(name), "", &built_node(), &arguments);
}

/// Returns the standard output and the standard error of a command that succeeds, or is undecided for want of the timeout.
fn run(place: &Place, command: &str) -> (String, String) {
    let output = bench(place.0.path(), command);
    let is_ignored = command.starts_with("sweep")
        && (stdout(&output) + &stderr(&output))
            .to_lowercase()
            .contains("the node ignores the batch timeout");
    assert_eq!(
        output.status.code(),
        Some(if is_ignored { 4 } else { 0 }),
        "{command}: {}",
        stderr(&output)
    );
    (stdout(&output), stderr(&output))
}

fn assert_shows_only_the_cause(place: &Place, flags: &str) {
    let (tables, messages) = run(place, &format!("{SWEEP} {flags}"));
    assert_eq!(tables, "", "{flags}");
    assert!(
        messages.contains(CAUSE) && messages.contains("--node-env"),
        "{flags}: {messages}"
    );
    assert!(!messages.contains("Resume:"), "{messages}");
}

fn stopped_sweep() -> Place {
    let place = Place::new();
    write_node(&place, "n", "FLUSH_MS");
    assert_shows_only_the_cause(&place, "");
    place
}

fn assert_is_corrected(place: &Place, command: &str, rows: usize) {
    let useless = place.records();
    let (tables, messages) = run(place, command);

    assert!(!messages.contains(CAUSE), "{command}: {messages}");
    assert!(
        !tables.contains("ignores") && !tables.contains("last version"),
        "{tables}"
    );
    assert_eq!(place.records().len(), rows, "{command}");
    assert_eq!(records(&place.path("out.v1")), useless, "{command}");
}

#[test]
fn slow_the_uncorrected_command_gives_the_cause_again_and_adds_no_row() {
    let place = stopped_sweep();
    let rows = place.records();

    for flags in ["", "--runs 5", "--batch-timeout 100,300,500,700"] {
        assert_shows_only_the_cause(&place, flags);
        assert_eq!(place.records(), rows, "{flags}");
    }
    assert!(!place.path("out.v1").exists());

    let (plotted, _) = run(&place, "plot out");
    let summary = fs::read_to_string(place.path("out/summary.md")).unwrap();
    for text in [plotted, summary] {
        assert!(
            text.contains("The node ignores the batch timeout") && !text.contains("Resume"),
            "{text}"
        );
    }
}

#[test]
fn slow_a_sweep_that_is_measured_anyway_still_names_the_cause() {
    let place = stopped_sweep();
    let (tables, _) = run(&place, &format!("{SWEEP} --skip-preflight"));

    assert_eq!(place.records().len(), 6);
    assert!(
        tables.contains("The node ignores the batch timeout"),
        "{tables}"
    );
}

#[test]
fn slow_a_corrected_command_keeps_its_name() {
    for flags in [
        "--node-env FLUSH_MS={batch_timeout_ms}",
        "--node-args {batch_timeout_ms}",
    ] {
        assert_is_corrected(&stopped_sweep(), &format!("{SWEEP} {flags}"), 6);
    }

    // The grid and the settings come from the sweep that moves aside.
    let short = "sweep --out out --bin ./n --node-args {batch_timeout_ms}";
    assert_is_corrected(&stopped_sweep(), short, 6);

    let as_it_is = SWEEP.replace("100,300,500", "none");
    assert_is_corrected(&stopped_sweep(), &as_it_is, 2);
}

#[test]
fn slow_a_corrected_node_keeps_its_name() {
    let place = stopped_sweep();
    write_node(&place, "n", "BATCH_TIMEOUT_MS");
    assert_is_corrected(&place, SWEEP, 6);

    let (tables, messages) = run(&place, "compare out.v1 out");
    let compared = tables + &messages;
    assert!(
        compared.contains("a node that ignores") && !compared.contains("To finish"),
        "{compared}"
    );
}

#[test]
fn slow_a_correction_behind_a_script_is_noticed() {
    let place = Place::new();
    write_node(&place, "inner", "FLUSH_MS");
    program(
        &place.path("n"),
        &format!("#!/bin/sh\nexec {:?}\n", place.path("inner")),
    );
    assert_shows_only_the_cause(&place, "");

    write_node(&place, "inner", "BATCH_TIMEOUT_MS");
    assert_is_corrected(&place, SWEEP, 6);
}

#[test]
fn slow_a_further_timeout_with_an_effect_extends_the_sweep() {
    let place = Place::new();
    let at_least_600 = "--batch-timeout $((BATCH_TIMEOUT_MS < 600 ? 600 : BATCH_TIMEOUT_MS))ms";
    write_shell_node(&place.path("n"), "", &built_node(), at_least_600);
    assert_shows_only_the_cause(&place, "");

    let (tables, messages) = run(&place, &SWEEP.replace(",500", ",500,900"));
    assert!(
        !(tables + &messages).contains("the node ignores"),
        "{messages}"
    );
    assert_eq!(place.records().len(), 8);

    let spec = fs::read_to_string(place.path("out/sweep.toml")).unwrap();
    assert!(!spec.contains("ignored"), "{spec}");
}
