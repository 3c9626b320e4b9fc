//! A patch must not save messages at the expense of the clients.

use std::fs;

use super::truth::{answer, status_and_screen};
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node};

#[test]
fn slow_a_timeout_that_refuses_more_is_named_and_not_recommended() {
    if !has(Tool::Python) {
        return;
    }
    let place = &Place::new();
    fs::copy(
        fixture_node("source/refuses_until_tick.py"),
        place.path("node.py"),
    )
    .unwrap();

    let (status, screen) = status_and_screen(
        place,
        "sweep --source . --vary FLUSH_MS --challenge 3e --engine simulated --node-count 3 --rate 30 --time-limit 6 --seed 1 --answer-only --out out",
    );
    let screen = Vec::from_iter(screen.split_whitespace()).join(" ");
    assert_eq!(status, 0, "{screen}");
    assert!(
        screen.contains("meets the limits, but is not recommended"),
        "{screen}"
    );
    assert!(screen.contains("With the patch, "), "{screen}");

    // The node refuses for one timeout of the 6 s, so five points more are 300 ms more.
    let timeout_ms = answer(place, "out")["batch_timeout_ms"].as_u64().unwrap();
    assert!((250..=550).contains(&timeout_ms), "{screen}");
}
