//! What a sweep says of a correct timeout that is near one which breaks the node.

use super::truth::{answer, status_and_screen};
use crate::common::Place;
use crate::common::scripts::write_node_with_timeout;

const EXPLANATION: &str = "500 ms meets the limits, but is not recommended, because it is within a factor of 2 of 800 ms, \
                           where your node crashes.";

/// Sweeps a node that crashes above 700 ms. Returns its folder, and the screen on one line.
fn sweep(timeouts: &str) -> (Place, String) {
    let place = Place::new();
    write_node_with_timeout(
        &place.path("node"),
        "[ $BATCH_TIMEOUT_MS -le 700 ] || exit 3",
    );

    let command = format!(
        "sweep --bin ./node --challenge 3e --engine simulated --node-count 3 --rate 30 --time-limit 6 --seed 1 \
         --batch-timeout {timeouts} --no-plots --out out"
    );
    let (status, screen) = status_and_screen(&place, &command);
    assert_eq!(status, 1, "a listed timeout has failed");
    (place, Vec::from_iter(screen.split_whitespace()).join(" "))
}

#[test]
fn slow_its_row_is_rejected_and_a_safe_timeout_is_recommended() {
    let (place, screen) = sweep("300,500,800");

    assert_eq!(answer(&place, "out")["batch_timeout_ms"], 300);
    assert!(screen.contains("3/3 rejected"), "{screen}");
    assert!(screen.contains(EXPLANATION), "{screen}");
}

#[test]
fn slow_without_a_safe_timeout_the_node_misses_but_is_not_called_incorrect() {
    let (place, screen) = sweep("500,800");

    assert_eq!(answer(&place, "out")["result"], "missed");
    assert!(screen.contains(EXPLANATION), "{screen}");
    assert!(!screen.contains("At 500 ms"), "{screen}");
}
