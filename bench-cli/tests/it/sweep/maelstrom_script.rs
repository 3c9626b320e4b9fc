//! A script of the user's that starts Maelstrom, and passes on the node's variables or loses them, as a container does.

use std::fs;
use std::process::Output;

use crate::common::scripts::write_shell_node;
use crate::common::{Place, bench, built_node, program, records, stderr, stdout};

const SWEEP: &str = "sweep --maelstrom ./script --bin ./n --node-count 3 --time-limit 3 --rate 30 --jobs 1 --runs 1 \
                     --out out";
const CAUSE: &str = "script does not pass the batch timeout on to the node";

/// Creates a node with this `timeout`, and a script that starts `inner`. That starts a stand-in for Maelstrom after
/// `prefix`, whose figures follow from the timeout that it sees.
fn set_up(timeout: &str, prefix: &str) -> Place {
    let place = Place::new();
    let arguments = format!("--batch-timeout {timeout}ms");
    write_shell_node(&place.path("n"), "", &built_node(), &arguments);

    let stand_in = format!(
        r#"#!/bin/sh
case "$*" in *--help*) exit 0 ;; esac
wait={timeout}
mkdir -p store/latest
echo "{{:net {{:servers {{:msgs-per-op $((3000 / wait + 1)).5}}}} :valid? true :workload {{:valid? true :lost-count 0
 :stable-latencies {{0 0, 0.5 $((wait / 2 + 100)), 0.95 $((wait + 90)), 0.99 $((wait + 95)), 1 $((wait + 100))}}}}}}" \
 >store/latest/results.edn
"#
    );
    program(&place.path("stand-in"), &stand_in);
    write_script(&place, "script", "", "inner");
    write_script(&place, "inner", prefix, "stand-in");
    place
}

fn write_script(place: &Place, name: &str, prefix: &str, next: &str) {
    let text = format!("#!/bin/sh\nexec {prefix} {:?} \"$@\"\n", place.path(next));
    program(&place.path(name), &text);
}

fn lossy_place() -> Place {
    set_up("${BATCH_TIMEOUT_MS:-50}", "env -u BATCH_TIMEOUT_MS")
}

fn sweep(place: &Place, flags: &str) -> Output {
    bench(place.0.path(), &format!("{SWEEP} {flags}"))
}

fn assert_stops(place: &Place, flags: &str) {
    let messages = stderr(&sweep(place, flags));
    assert!(
        messages.contains(CAUSE) && messages.contains("--env BATCH_TIMEOUT_MS"),
        "{messages}"
    );
}

fn assert_finishes(place: &Place, flags: &str, rows: usize) {
    let output = sweep(place, flags);
    let messages = stderr(&output);
    assert!(
        output.status.success() && !messages.contains("does not pass"),
        "{messages}"
    );
    assert_eq!(place.records().len(), rows, "{messages}");
}

#[test]
fn slow_rows_without_their_timeout_cannot_pass_and_become_a_version() {
    let place = lossy_place();
    assert_stops(&place, "--batch-timeout 200,1500");
    let useless = place.records();
    let description = fs::read_to_string(place.path("out/sweep.toml")).unwrap();
    assert!(description.contains("script = true"), "{description}");

    for flags in ["", "--batch-timeout 200,700,1500"] {
        assert_stops(&place, flags);
        assert_eq!(place.records(), useless);
    }
    let gate = bench(place.0.path(), "plot out --max-latency 600 --fail-if unmet");
    let shown = stdout(&gate) + &stderr(&gate);
    assert_eq!(gate.status.code(), Some(4), "{shown}");
    assert!(
        shown.contains("has not passed on the batch timeout"),
        "{shown}"
    );

    let forced = sweep(
        &place,
        "--skip-preflight --max-latency 600 --fail-if max>5000",
    );
    let shown = stdout(&forced) + &stderr(&forced);
    assert_eq!(forced.status.code(), Some(4), "{shown}");
    assert!(
        shown.contains("repair the script") && !shown.contains('★'),
        "{shown}"
    );
    assert!(
        !shown.lines().any(|line| line.ends_with("passed")),
        "{shown}"
    );
    let useless = place.records();

    // The first repair fails, and the second is in a file that the script uses.
    write_script(&place, "script", "env", "inner");
    assert_stops(&place, "--batch-timeout 200,700,1500");
    write_script(&place, "inner", "", "stand-in");
    assert_finishes(&place, "--batch-timeout 200,700,1500", 3);

    assert_eq!(records(&place.path("out.v1")), useless);
    assert!(place.path("out.v2").exists());
    let summary = fs::read_to_string(place.path("out/summary.md")).unwrap();
    assert!(!summary.contains("has not passed on"), "{summary}");
}

#[test]
fn slow_noise_in_a_median_near_zero_does_not_hide_the_loss() {
    let place = lossy_place();
    let path = place.path("stand-in");
    let noisy = fs::read_to_string(&path).unwrap().replace(
        "$((wait / 2 + 100))",
        "$(case $PWD in *1500*) echo 30 ;; *) echo 0 ;; esac)",
    );
    program(&path, &noisy);
    assert_stops(&place, "--batch-timeout 200,1500");
}

#[test]
fn slow_a_lost_variable_of_the_user_is_named() {
    let place = set_up("${WAIT:-50}", "env -u WAIT");
    let flags = "--batch-timeout none --param wait=200,1500 --node-env WAIT={wait}";
    let messages = stderr(&sweep(&place, flags));
    assert!(messages.contains("these variables: WAIT\n"), "{messages}");
}

#[test]
fn slow_a_correct_script_goes_on_with_any_grid() {
    for grid in ["800,900", "800,1200", "200,1500"] {
        let place = set_up("${BATCH_TIMEOUT_MS:-50}", "");
        assert_finishes(&place, &format!("--batch-timeout {grid}"), 2);
    }
}

#[test]
fn slow_a_node_that_ignores_its_timeout_is_not_excused_by_the_script() {
    let place = set_up("50", "env -u BATCH_TIMEOUT_MS");
    let messages = stderr(&sweep(&place, "--batch-timeout 200,1500"));
    assert!(
        messages.contains("the node ignores the batch timeout") && !messages.contains(CAUSE),
        "{messages}"
    );
}

#[test]
fn slow_tune_does_not_build_on_rows_without_their_timeout() {
    let place = lossy_place();
    let tune = "tune --maelstrom ./script --bin ./n --node-count 3 --time-limit 3 --rate 30 --max-latency 900 --out out";
    let messages = stderr(&bench(place.0.path(), tune));
    assert!(messages.contains(CAUSE), "{messages}");
    let useless = place.records();

    write_script(&place, "inner", "", "stand-in");
    let messages = stderr(&bench(place.0.path(), tune));
    assert!(messages.contains("give another --name"), "{messages}");
    assert_eq!(place.records(), useless);
}
