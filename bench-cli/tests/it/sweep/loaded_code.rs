//! Stored rows count only for the code that has made them, also if a script loads that code.

use std::fs;

use crate::common::scripts::write_shell_node;
use crate::common::{Place, bench, built_node, records, stderr};

const SWEEP: &str = "sweep --engine simulated --seed 1 --no-plots --node-count 3 --rate 20 --time-limit 4 --runs 1 \
                     --bin ./run.sh --batch-timeout 400 --name mine --fail-if stable_max_ms>900";

/// Writes a node whose wrapper reads a factor for its timeout from another file, and writes a log beside itself.
fn wrapped_node() -> Place {
    let place = Place::new();
    let folder = place.path("");
    let prelude = format!(". {0}/factor.sh; echo $$ >>{0}/node.log", folder.display());
    write_shell_node(
        &place.path("run.sh"),
        &prelude,
        &built_node(),
        "--batch-timeout $((FACTOR * BATCH_TIMEOUT_MS))ms",
    );
    fs::write(place.path("factor.sh"), "FACTOR=1\n").unwrap();
    place
}

fn status(place: &Place, command: &str) -> Option<i32> {
    let output = bench(&place.path(""), command);
    println!("{}", stderr(&output));
    output.status.code()
}

#[test]
fn slow_an_edit_of_a_loaded_file_starts_a_version_and_other_files_do_not() {
    let place = wrapped_node();
    let rows = || records(&place.path("results/mine"));
    assert_eq!(status(&place, SWEEP), Some(0));
    let first = rows();

    fs::write(place.path("other.sh"), "FACTOR=9\n").unwrap();
    assert_eq!(status(&place, SWEEP), Some(0));
    assert_eq!(rows(), first);

    fs::write(place.path("factor.sh"), "FACTOR=4\n").unwrap();
    assert_eq!(status(&place, SWEEP), Some(3));
    assert_eq!(records(&place.path("results/mine.v1")), first);
}

#[test]
fn slow_shards_of_different_code_are_not_merged() {
    let place = wrapped_node();
    let shard = |number: u32| {
        format!(
            "{} --runs 2 --out part{number} --shard {number}/2",
            SWEEP.split(" --name").next().unwrap()
        )
    };
    let merge = |out: &str| format!("merge {out} part1/shards/1-of-2 part2/shards/2-of-2");
    assert_eq!(status(&place, &shard(1)), Some(0));
    assert_eq!(status(&place, &shard(2)), Some(0));
    assert_eq!(status(&place, &merge("same")), Some(0));

    fs::write(place.path("factor.sh"), "FACTOR=2\n").unwrap();
    assert_eq!(status(&place, &format!("{} --force", shard(2))), Some(0));
    let refusal = bench(&place.path(""), &merge("mixed"));
    assert!(
        stderr(&refusal).contains("runs of two builds are not one sweep"),
        "{}",
        stderr(&refusal)
    );
}
