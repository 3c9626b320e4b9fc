//! `sweep --fail-if`: thresholds that decide the exit status.

use crate::common::{Place, small_sweep, stderr, stdout};

#[test]
fn slow_thresholds_decide_the_exit_status() {
    let place = Place::new();
    for (flags, status, said) in [
        (
            &["--fail-if", "msgs_per_op > 1000"][..],
            0,
            "passed: msgs_per_op > 1000 holds nowhere",
        ),
        (
            &["--fail-if", "msgs_per_op > 0.001"],
            3,
            "FAILED, since msgs_per_op > 0.001 is true:",
        ),
        (
            &["--fail-if", "stable_max_ms>1"],
            3,
            " in hub at 400 ms (median of 2 runs)",
        ),
        (
            &["--fail-if", "every:stable_max_ms > 1"],
            3,
            " in run 2 of hub at 50 ms",
        ),
        (
            &[
                "--fail-if",
                "msgs_per_op > 1000",
                "--fail-if",
                "every:status == ok",
            ],
            3,
            "FAILED, since every:status == ok is true:",
        ),
        (
            &["--max-latency", "1ms"],
            0,
            "\nYour limits (max < 1 ms): missed, because the node is too slow",
        ),
        (
            &["--max-latency", "1ms", "--fail-if", "unmet"],
            3,
            "no configuration meets max < 1 ms",
        ),
        (
            &["--max-latency", "9s", "--fail-if", "unmet"],
            0,
            "passed: a configuration meets the limits",
        ),
        (
            &["--fail-if", "timer_p99_us > 1"],
            3,
            "no run has a value of timer_p99_us",
        ),
    ] {
        let output = small_sweep(&place, "out", flags);
        assert_eq!(
            output.status.code(),
            Some(status),
            "{flags:?}: {}",
            stderr(&output)
        );
        assert!(
            stdout(&output).contains(said),
            "{flags:?}: {}",
            stdout(&output)
        );
    }
    for (condition, problem) in [
        ("traffic > 2", "is not a column of sweep.csv"),
        ("msgs_per_op", "no comparison"),
        ("status > 1", "every run"),
        ("every:clock == simulate", "choose one of real, simulated"),
    ] {
        let output = small_sweep(&place, "out", &["--fail-if", condition]);
        assert_eq!(output.status.code(), Some(2), "{condition}");
        assert!(
            stderr(&output).contains(problem),
            "{condition}: {}",
            stderr(&output)
        );
    }
}

#[test]
fn a_failed_run_takes_precedence_over_a_threshold() {
    let place = Place::new();
    let args = [
        "--batch-timeout",
        "50,200",
        "--runs",
        "1",
        "--fail-if",
        "msgs_per_op > 0.001",
    ];
    let output = place.sweep(&args).env("FAKE_50", "crash").output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    assert!(
        stdout(&output).contains("FAILED, since msgs_per_op"),
        "{}",
        stdout(&output)
    );
}
