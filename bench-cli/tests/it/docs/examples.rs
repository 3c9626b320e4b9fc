//! The nodes in `examples/nodes`. The tests of `soak` cover `log.py`, and `readme` runs `echo.py`.

use crate::common::built::go_program;
use crate::common::tool::{Tool, has};
use crate::common::{Place, copy_program, example_node, stdout};

#[test]
fn slow_the_go_node_passes_3b_to_3e_and_takes_its_batch_timeout_from_the_flag_or_the_environment() {
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    copy_program(
        &go_program(&example_node("broadcast.go")),
        &place.path("node"),
    );

    // A batch timeout of 900 ms exceeds the latency limits of 3d.
    for (flags, variable, status) in [
        ("--challenge 3b", None, 0),
        ("--challenge 3c", None, 0),
        ("--challenge 3d --time-limit 3", None, 0),
        ("--challenge 3e --time-limit 3", None, 0),
        (
            "--challenge 3d --time-limit 3 --node-count 3",
            Some("900"),
            1,
        ),
        (
            "--challenge 3d --time-limit 3 --node-count 3 -- -batch-timeout 200ms",
            Some("900"),
            0,
        ),
    ] {
        // In real time, a busy machine would miss the latency limits.
        if cfg!(not(simulated)) && flags.contains("--time-limit") {
            continue;
        }
        let mut test = place.bench(&["test", "--bin", "./node", "--seed", "1"]);
        test.args(flags.split(' ')).env_remove("BATCH_TIMEOUT_MS");
        let output = test
            .envs(variable.map(|ms| ("BATCH_TIMEOUT_MS", ms)))
            .output()
            .unwrap();
        let printed = stdout(&output);
        assert_eq!(
            output.status.code(),
            Some(status),
            "{flags}, {variable:?}: {printed}"
        );
        assert!(
            status == 0 || printed.contains(" ms (limit "),
            "{flags}, {variable:?}: {printed}"
        );
        assert_eq!(
            printed.contains("Everything looks good!"),
            status == 0,
            "{flags}, {variable:?}: {printed}"
        );
    }
}
