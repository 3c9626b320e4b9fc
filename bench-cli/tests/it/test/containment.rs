//! A node can neither exhaust the machine's memory nor set its clock.
#![cfg(linux)]

use std::fs;

use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, called, fixture_node, program, seeded, stderr, stdout, tools};

/// Returns the script of a node that answers `init`. At its first request, n1 executes `flood`, and the other
/// nodes stop reading.
fn flooding_node(flood: &str) -> String {
    format!(
        r#"#!/bin/sh
read -r line
field() {{ printf '%s' "$line" | sed "s/.*\"$1\":\"\([^\"]*\)\".*/\1/"; }}
me=$(field dest)
echo "{{\"src\":\"$me\",\"dest\":\"$(field src)\",\"body\":{{\"type\":\"init_ok\",\"in_reply_to\":1}}}}"
read -r line
[ "$me" = n1 ] || exec sleep 100
text=$(printf '%0100000d' 0)
to() {{ exec yes "{{\"src\":\"n1\",\"dest\":\"$1\",\"body\":{{\"type\":\"read\",\"key\":\"$text\"}}}}"; }}
{flood}
"#
    )
}

#[test]
fn slow_a_flood_ends_the_run_with_the_name_of_its_node() {
    for (flood, flags, said) in [
        ("to n1", "", "n1 floods its STDOUT"),
        ("to n0", "--real-time", "n1 floods its STDOUT"),
        (
            "to lin-kv",
            "--real-time --latency 60000",
            "n1 floods its STDOUT",
        ),
        ("exec yes $text >&2", "--real-time", "n1 floods its STDERR"),
    ] {
        let place = Place::new();
        program(&place.path("node"), &flooding_node(flood));
        // Limits the address space, in kB.
        let mut shell = seeded("sh");
        shell
            .args(["-c", "ulimit -v 1000000; exec \"$0\" \"$@\"", &called()])
            .current_dir(&place.0);
        shell.args("test -w echo --node-count 2 --rate 100 --time-limit 60 --bin node".split(' '));
        let output = shell.args(flags.split_whitespace()).output().unwrap();
        let printed = stdout(&output);
        assert!(
            output.status.code() == Some(253) && printed.contains(said),
            "{flood}: {printed}"
        );
    }
}

/// Tests two copies of `bursts.py` in 2 GB of address space. Returns the exit status and the output.
fn test_bursts(arguments: &str) -> (Option<i32>, String) {
    let place = Place::new();
    let output = seeded("sh")
        .args(["-c", "ulimit -v 2000000; exec \"$0\" \"$@\"", &called()])
        .args(
            "test -w echo --node-count 2 --rate 5 --time-limit 1 --seed 1 --no-plots -q --bin"
                .split(' '),
        )
        .arg(fixture_node("workloads/bursts.py"))
        .args(arguments.split(' '))
        .current_dir(&place.0)
        .output()
        .unwrap();
    (output.status.code(), stdout(&output) + &stderr(&output))
}

#[test]
fn slow_bursts_that_multiply_without_latency_are_stopped_and_single_ones_are_not() {
    if !has(Tool::Python) {
        return;
    }
    for (arguments, expected) in [
        ("30000 0 endless", 253),
        ("80 100000 endless", 253),
        ("80 100000 once", 0),
    ] {
        let (status, printed) = test_bursts(arguments);
        assert_eq!(status, Some(expected), "{arguments}: {printed}");
    }
}

#[test]
fn a_node_that_copies_its_input_fails_to_start() {
    let place = Place::new();
    let output = bench(place.0.path(), "test --challenge 3c --bin /bin/cat -q");
    let printed = stdout(&output);
    assert_eq!(output.status.code(), Some(255), "{printed}");
    assert!(
        printed.contains("keeps sending a client's request on"),
        "{printed}"
    );
}

/// Reads the capabilities instead of trying to set the clock, which would harm the machine if it worked.
#[test]
fn neither_nodes_nor_maelstrom_have_the_capability_to_set_the_clock() {
    const CAP_SYS_TIME: u64 = 1 << 25;
    if !has(Tool::Root) {
        return;
    }
    let place = Place::new();
    let seen = place.path("capabilities");
    program(
        &place.path("spy"),
        &format!(
            "#!/bin/sh\ngrep ^Cap /proc/self/status > '{}'\n",
            seen.display()
        ),
    );
    for line in [
        "test -w echo --node-count 1 --bin spy",
        "test -w echo --node-count 1 --bin spy --real-time",
        "sweep --maelstrom spy --skip-preflight --batch-timeout 1 --runs 1 --out out",
    ] {
        let output = place
            .bench(&line.split(' ').collect::<Vec<_>>())
            .env("PATH", tools())
            .output()
            .unwrap();
        let sets =
            fs::read_to_string(&seen).unwrap_or_else(|_| panic!("{line}: {}", stderr(&output)));
        let has_it = |set: &str| {
            u64::from_str_radix(&set[set.len() - 16..], 16).unwrap() & CAP_SYS_TIME != 0
        };
        assert!(
            sets.contains("CapBnd") && !sets.lines().any(has_it),
            "{line}: {sets}"
        );
        fs::remove_file(&seen).unwrap();
    }
}
