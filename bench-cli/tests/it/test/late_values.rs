//! What `test` says of a value that a final read lacks, and of limits that the user has loosened.

use std::collections::BTreeSet;

use crate::common::scripts::write_node_with_timeout;
use crate::common::{Place, bench, stdout};
use crate::source_helpers::says;

fn with_node() -> Place {
    let place = Place::new();
    write_node_with_timeout(&place.path("node"), "");
    place
}

#[test]
fn slow_a_value_that_still_spreads_has_one_name_whatever_the_checker_says() {
    const TEST: &str = "test -w broadcast --bin ./node --node-count 5 --latency 100 --no-plots";
    let place = with_node();
    for (flags, name, may_pass) in [
        (
            "--rate 20 --time-limit 3 --batch-timeout 1000 --recovery 500ms",
            "Run too short",
            true,
        ),
        (
            "--rate 2 --time-limit 12 --batch-timeout 11500",
            "Slow repair",
            false,
        ),
    ] {
        let mut accepted_and_passed = BTreeSet::new();
        for seed in 1..=8 {
            let output = bench(&place.path(""), &format!("{TEST} {flags} --seed {seed}"));
            let said = stdout(&output);
            assert!(!said.contains("Lost value"), "{said}");
            if said.contains(name) {
                accepted_and_passed
                    .insert((said.contains(":lost-count 0"), output.status.success()));
            } else {
                assert!(output.status.success(), "{said}");
            }
        }
        assert_eq!(
            accepted_and_passed,
            [(false, false), (true, may_pass)].into(),
            "{flags}"
        );
    }
}

#[test]
fn slow_a_max_flag_replaces_the_limit_of_the_challenge() {
    const TEST: &str =
        "test --challenge 3d --bin ./node --batch-timeout 1200 --seed 1 --no-plots -q";
    let place = &with_node();
    says(place, &format!("{TEST} --max-latency 2s"), 1, "median");
    let said = says(
        place,
        &format!("{TEST} --max-latency 2s --max-median 2s"),
        0,
        "",
    );
    let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        words.contains("not challenge 3d, which has --max-median 400ms --max-latency 600ms"),
        "{said}"
    );
}
