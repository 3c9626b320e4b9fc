//! A batch timeout that has no effect, on each way to that conclusion.

use std::fs;

use crate::common::scripts::{write_node_with_timeout, write_shell_node};
use crate::common::{Place, built_node};
use crate::source_helpers::says;

const SWEEP: &str = "sweep --engine simulated --bin ./node --node-count 3 --rate 50 --time-limit 5 --runs 2 --seed 1 --no-plots \
                     --max-latency 3000 --batch-timeout 400,800,1200";

#[test]
fn slow_a_whole_grid_without_effect_passes_nothing_and_has_no_line() {
    let place = &Place::new();
    write_shell_node(
        &place.path("node"),
        "",
        &built_node(),
        "--batch-timeout 100ms",
    );
    for command in [
        &format!("{SWEEP} --skip-preflight --out out"),
        "plot out --fail-if unmet",
        "plot out --fail-if max>3000",
        "compare out out --fail-on-regression",
    ] {
        let said = says(place, command, 4, "has no effect");
        assert!(!said.lines().any(|line| line.ends_with("passed")), "{said}");
    }
    let fits = fs::read_to_string(place.path("out/fits.csv")).unwrap_or_default();
    assert!(fits.lines().count() <= 1, "{fits}");

    write_node_with_timeout(&place.path("node"), "");
    says(
        place,
        &format!("{SWEEP} --skip-preflight --out read --fail-if unmet"),
        0,
        "passed",
    );
}

#[test]
fn a_fixed_variable_is_refused_unless_the_timeout_takes_another_way() {
    const FIXED: &str = "--bin /bin/cat --node-env BATCH_TIMEOUT_MS=200";
    let place = &Place::new();
    let sweep = format!("sweep --engine simulated --dry-run {FIXED}");
    says(place, &sweep, 2, "would keep the batch timeout");
    let test = format!("test -w broadcast {FIXED} --batch-timeout 400");
    says(place, &test, 254, "would keep the batch timeout of 400 ms");

    for flags in [
        "--batch-timeout 200",
        "--batch-timeout none",
        "--batcher",
        "--node-args {batch_timeout}",
    ] {
        says(place, &format!("{sweep} {flags}"), 0, "");
    }
}
