//! `soak` without `--bin`: random runs of the bundled node, in process.

use predicates::prelude::*;

use crate::common::assert_cli;

#[test]
fn a_soak_of_no_runs_is_refused() {
    assert_cli()
        .args(["soak", "--runs", "0"])
        .assert()
        .code(2)
        .stderr(predicate::str::contains("--runs"));
}

#[test]
fn a_soak_says_how_many_runs_were_clean() {
    assert_cli()
        .args(["soak", "--runs", "30", "--strategy", "direct"])
        .assert()
        .success()
        .stdout(predicate::str::contains("30 runs passed"));
}
