//! Inputs that are odd but valid.

use std::fs;

use crate::common::{Place, bench, built_node, copy_folder, fixtures, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --runs 1 --node-count 3 --time-limit 3 --batch-timeout 100 --out out";

/// Returns the screen of a command that ends with `status`.
fn screen(place: &Place, command: &str, status: i32) -> String {
    let output = bench(&place.path(""), command);
    let screen = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(status), "{command}: {screen}");
    screen
}

#[test]
fn seconds_are_stored_as_typed_and_a_stored_rounding_error_opens() {
    let place = &Place::new();
    screen(place, &format!("{SWEEP} --recovery 2.28"), 0);
    for name in ["out/sweep.toml", "out/sweep.csv"] {
        let text = fs::read_to_string(place.path(name)).unwrap();
        assert!(text.contains("2.28") && !text.contains("2.2800"), "{text}");
        fs::write(place.path(name), text.replace("2.28", "2.2800000000000002")).unwrap();
    }
    assert!(screen(place, "sweep --out out", 0).contains("nothing to measure"));
}

#[test]
fn a_random_latency_with_a_mean_of_0_is_no_latency() {
    let place = &Place::new();
    let flags = format!(
        "--latency 0 --latency-dist exponential --bin {}",
        built_node().display()
    );
    screen(
        place,
        &format!("test -w broadcast --node-count 2 --time-limit 2 --recovery 2 {flags}"),
        0,
    );
    assert!(
        screen(place, &format!("{SWEEP} --dry-run {flags}"), 0)
            .contains("--latency 0 --latency-dist constant")
    );
}

#[test]
fn slow_a_run_without_values_is_not_said_to_lose_them() {
    let command = format!("{SWEEP} --rate 0 --bin {}", built_node().display());
    let output = bench(&Place::new().path(""), &command);
    let screen = stderr(&output) + &stdout(&output);
    assert!(
        screen.contains("nothing to decide on") && !screen.contains("were lost"),
        "{screen}"
    );
}

#[test]
fn a_run_without_values_is_not_blamed_on_the_node() {
    let command = format!(
        "{SWEEP} --rate 0 --max-latency 2s --bin {}",
        built_node().display()
    );
    let screen = screen(&Place::new(), &command, 1);
    assert!(
        screen.contains("no client has sent a value") && !screen.contains("work correctly"),
        "{screen}"
    );
}

#[test]
fn no_output_folder_breaks_a_cargo_workspace() {
    let place = &Place::new();
    screen(place, SWEEP, 0);
    fs::write(place.path("Cargo.toml"), "[workspace]\nmembers = ['*']").unwrap();
    for command in ["simulate --out new", "parity --out new", "merge new out"] {
        assert!(screen(place, command, 2).contains("would break `cargo build`"));
        assert!(!place.path("new").exists());
    }
}

#[test]
fn results_that_quote_a_field_with_a_blank_keep_their_figures() {
    let place = &Place::new();
    let results = fs::read_to_string(fixtures().join("maelstrom/pass/results.edn")).unwrap();
    let quoting = results.replace(":exceptions {", ":exceptions {:body {:took ms 1, :a[ 2}, ");
    assert_ne!(quoting, results);
    fs::write(place.path("results.edn"), quoting).unwrap();

    screen(place, "import results.edn --batch-timeout 100 --out out", 0);
    assert_eq!(place.records()[0].msgs_per_op(), Some(0.96));
}

#[test]
fn a_failed_build_leaves_a_report_in_the_format_that_was_asked_for() {
    let place = &Place::new();
    let test = |format: &str| {
        bench(
            &place.path(""),
            &format!("test --build false --bin node --format {format}"),
        )
    };

    let output = test("json");
    let line: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(
        line["passed"] == false && stderr(&output).contains("error"),
        "{output:?}"
    );
    let report = stdout(&test("junit"));
    assert!(
        report.starts_with("<?xml") && report.contains("<failure"),
        "{report}"
    );
}

#[test]
fn an_interrupted_build_and_a_failed_comparison_end_in_json() {
    let place = Place::new();
    let test = [
        "test", "-w", "echo", "--bin", "/bin/cat", "--format", "json",
    ];
    let interrupted = place
        .bench(&test)
        .args(["--build", "kill -INT $PPID; sleep 0.2"])
        .output()
        .unwrap();
    let line: serde_json::Value = serde_json::from_slice(&interrupted.stdout).unwrap();
    assert_eq!(line["exit_status"], 130);

    let failed = bench(&place.path(""), "compare none nothing --format json");
    let document: serde_json::Value = serde_json::from_slice(&failed.stdout).unwrap();
    assert!(document["error"].as_str().unwrap().contains("none"));
}

#[test]
fn an_import_does_not_overlook_a_damaged_history() {
    let place = &Place::new();
    copy_folder(&fixtures().join("maelstrom/fail-lost"), &place.path("run"));
    let file = place.path("run/history.edn");
    let history = fs::read(&file).unwrap();
    fs::write(&file, [&history[..], b"\xe9\n"].concat()).unwrap();

    let refusal = screen(place, "import run --batch-timeout 100 --out out", 1);
    assert!(
        refusal.contains("history.edn") && refusal.contains("line"),
        "{refusal}"
    );
}
