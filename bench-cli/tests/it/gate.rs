//! Gates, from their flags to their exit statuses. The unit tests of `bench_analysis::gate` have the rules.

use std::collections::BTreeSet;
use std::fs;
use std::process::Output;

use crate::common::built::go_program;
use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{
    Place, called, example_node, records, repository, seeded, small_sweep, stderr, stdout,
    write_csv,
};

#[track_caller]
fn assert_ends(output: &Output, status: i32, said: &str) {
    let text = stdout(output) + &stderr(output);
    assert!(
        output.status.code() == Some(status) && text.contains(said),
        "{}: {text}",
        output.status
    );
}

/// Runs the commands that an undecided gate printed.
fn follow_advice(place: &Place, output: &Output) {
    let said = stdout(output);
    let commands = said
        .split_once("to decide, run:\n")
        .unwrap()
        .1
        .lines()
        .take_while(|line| line.starts_with("  "));
    for command in commands {
        let mut shell = seeded("sh");
        let output = shell
            .args(["-c", &format!("{command} --no-plots")])
            .current_dir(place.0.path())
            .output();
        assert_ends(&output.unwrap(), 0, "");
    }
}

#[test]
fn a_sweep_with_other_settings_is_repeated_with_those_of_the_baseline() {
    let place = Place::new();
    let run = |line: &str| crate::common::bench(place.0.path(), line);
    let sweep =
        "sweep --engine simulated --seed 1 --time-limit 5s --batch-timeout 200,400 --no-plots";
    assert_ends(&run(&format!("{sweep} --node-count 5 --out old")), 0, "");
    let other = "--node-count 4 --latency 50 --nemesis partition";
    assert_ends(&run(&format!("{sweep} {other} --out new")), 0, "");

    let undecided = run("compare old new --fail-on-regression");
    assert_ends(&undecided, 4, "undecided: new has --node-count 4");
    follow_advice(&place, &undecided);
    let repeated = run("compare old new-2 --fail-on-regression");
    assert_ends(&repeated, 0, "passed: ");
}

#[test]
fn an_undecided_search_and_its_gate_print_one_command_which_decides() {
    let place = Place::new();
    let run = |line: &str| crate::common::bench(place.0.path(), line);
    // Four hops of 100 ms stay just below this limit.
    let search = "sweep --engine simulated --strategy gossip --topology line --node-count 5 --rate 30 \
                  --max-latency 400 --answer-only --seed 1 --out line -q";
    let undecided = run(&format!("{search} --fail-if unmet"));
    assert_ends(&undecided, 4, "too close to the limit on the max latency");

    let said = stdout(&undecided);
    let commands = said.lines().filter_map(|line| line.split_once(" sweep --"));
    let commands: BTreeSet<&str> = commands.map(|(_, flags)| flags).collect();
    assert_eq!(commands.len(), 1, "{said}");
    for condition in ["unmet", "unmet-anywhere"] {
        let checked = run(&format!("plot line --fail-if {condition}"));
        assert_ends(&checked, 4, "--runs 19");
    }
    follow_advice(&place, &undecided);
}

#[test]
fn a_gate_on_a_listed_grid_passes_on_one_run_and_says_so() {
    let place = Place::new();
    let sweep = "sweep --engine simulated --node-count 5 --challenge 3e --batch-timeout 200 --runs 1 --fail-if unmet";
    let output = crate::common::bench(place.0.path(), sweep);
    assert_ends(&output, 0, "meets the limits in every run (1 run)");
}

#[cfg(simulated)]
#[test]
fn slow_a_failing_gate_announces_no_pass() {
    let place = Place::new();
    let arguments = "--batch-timeout ${BATCH_MS}ms";
    let node = crate::common::built_node();
    write_shell_node(&place.path("node.sh"), "BATCH_MS=3000", &node, arguments);
    let sweep = "sweep --source node.sh --vary BATCH_MS:ms --engine simulated --node-count 3 --rate 30 --challenge 3e \
                 --answer-only --fail-if unmet-without-patch";

    let output = crate::common::bench(place.0.path(), sweep);
    assert_ends(&output, 3, "would pass");
    let said = stdout(&output) + &stderr(&output);
    assert!(!said.contains(": passed"), "{said}");
}

#[test]
fn slow_the_command_of_an_undecided_gate_decides_it() {
    let place = Place::new();
    let run = |line: &str| {
        place
            .bench(&line.split(' ').collect::<Vec<_>>())
            .output()
            .unwrap()
    };
    let sweep = "sweep --engine simulated --seed 1 --time-limit 5s --node-count 5 -q";
    assert_ends(
        &run(&format!("{sweep} --batch-timeout 200,400 --out old")),
        0,
        "",
    );
    assert_ends(
        &run(&format!("{sweep} --batch-timeout 200 --runs 1 --out new")),
        0,
        "",
    );
    let compare = || run("compare old new --fail-on-regression");
    for missing in ["new lacks hub at 400 ms of old", "single runs"] {
        assert_ends(&compare(), 4, &format!("undecided: {missing}"));
        follow_advice(&place, &compare());
    }
    assert_ends(&compare(), 0, "passed: ");

    let rows = records(&place.path("new"));
    write_csv(&place.path("new/sweep.csv"), &rows[..0]);
    assert_ends(
        &compare(),
        4,
        "undecided: new is unfinished: 0 of 6 runs are done",
    );
    write_csv(&place.path("new/sweep.csv"), &rows[..5]);
    assert_ends(&run("compare old new"), 0, "new is unfinished");
    assert_ends(
        &run("plot old new --fail-on-regression"),
        4,
        "undecided: new is unfinished",
    );
    let json = run("compare old new --fail-on-regression --format json");
    assert_eq!(
        serde_json::from_slice::<serde_json::Value>(&json.stdout).unwrap()[0]["gate"]["answer"],
        "undecided"
    );
    let plot = || run("plot new -o one.svg --fail-if msgs_per_op>100");
    assert_ends(
        &plot(),
        4,
        "undecided: new is unfinished: 5 of 6 runs are done",
    );
    follow_advice(&place, &plot());
    assert_ends(&plot(), 0, "passed: msgs_per_op > 100 holds nowhere");

    assert_ends(
        &run(&format!("{sweep} --batch-timeout 200 --out part")),
        0,
        "",
    );
    assert_ends(
        &run("parity --recorded old --from part"),
        4,
        "undecided: part lacks hub at 400 ms of old",
    );
    assert_ends(
        &run("compare old part --fail-on-regression --subset"),
        0,
        "1 configuration)",
    );
    assert_ends(
        &run("parity --recorded old --from part --subset"),
        0,
        "passed: ",
    );
}

#[test]
fn slow_shards_are_gated_when_they_are_merged() {
    let place = Place::new();
    let shard =
        |shard, condition| small_sweep(&place, "out", &["--shard", shard, "--fail-if", condition]);
    let merge = |condition| {
        place
            .bench(&[
                "merge",
                "out",
                "--max-latency",
                "1ms",
                "--fail-if",
                condition,
            ])
            .output()
            .unwrap()
    };
    assert_ends(&shard("1/2", "every:msgs_per_op > 100"), 0, "passed: ");
    assert_ends(
        &merge("msgs_per_op > 100"),
        4,
        "undecided: out is unfinished: 2 of 4 runs are done",
    );
    assert_ends(
        &shard("2/2", "msgs_per_op > 100"),
        4,
        "bench-cli merge out\n",
    );
    assert_ends(&merge("msgs_per_op > 100"), 0, "passed: ");
    assert_ends(&merge("unmet"), 3, "no configuration meets max < 1 ms");
}

/// Returns the scripts of the steps in the manual's workflow.
fn workflow_steps() -> Vec<String> {
    let manual = fs::read_to_string(repository().join("bench-cli/docs/ci.md")).unwrap();
    let script = |rest: &str| {
        rest.lines()
            .take_while(|line| line.starts_with("          "))
            .collect::<Vec<_>>()
            .join("\n")
    };
    manual.split("run: |\n").skip(1).map(script).collect()
}

/// `WORKFLOW_SWEEP` replaces the flags of these small sweeps, for example with those of the manual.
#[cfg(simulated)]
#[test]
fn slow_the_workflow_of_the_manual_passes_a_harmless_commit_and_stops_bad_ones() {
    const SMALL: &str = "--engine simulated --seed 1 --node-count 2 --time-limit 4s --recovery 2s --rate 40 \
        --label my-node --batch-timeout 200,400 --runs 3 --jobs 1 --keep none --no-plots";
    if !has(Tool::Go) {
        return;
    }
    let node = go_program(&example_node("broadcast.go"));
    let flags = std::env::var("WORKFLOW_SWEEP").unwrap_or_else(|_| SMALL.to_owned());
    let steps = workflow_steps();
    assert_eq!(steps.len(), 4, "{steps:?}");
    let place = Place::new();
    let shell = |script: &str| {
        let git = "git() { command git -c user.name=n -c user.email=n@example.org \"$@\"; }";
        let script = format!("{git}\nbench-cli() {{ '{}' \"$@\"; }}\n{script}", called());
        let mut bash = seeded("bash");
        bash.args(["-ec", &script])
            .current_dir(place.path("repo"))
            .env("SWEEP", &flags);
        bash.env("GITHUB_STEP_SUMMARY", "summary.md")
            .output()
            .unwrap()
    };
    fs::create_dir(place.path("repo")).unwrap();
    let edit_node = |lines: &str| {
        let lines = format!("GIVEN=$BATCH_TIMEOUT_MS\n{lines}");
        write_shell_node(
            &place.path("repo/node.sh"),
            &lines,
            &node,
            "--batch-timeout ${WAIT_MS}ms",
        );
    };
    edit_node("WAIT_MS=$GIVEN");
    assert_ends(
        &shell("git init -q; git add .; git commit -qm base; git commit -qm change --allow-empty"),
        0,
        "",
    );
    assert_ends(&shell(&steps[0]), 0, "");
    for (lines, statuses, said) in [
        (
            "WAIT_MS=$((GIVEN))",
            [0, 0],
            "**passed: messages and latency are no worse ",
        ),
        (
            "WAIT_MS=$((2 * GIVEN))",
            [0, 3],
            "**FAILED, since my-node is worse: ",
        ),
        (
            "WAIT_MS=$GIVEN\n[ $WAIT_MS != 400 ] || exit 2",
            [1, 3],
            "**FAILED, since my-node at 400 ms failed in ",
        ),
        (
            "WAIT_MS=1500",
            [0, 4],
            "**undecided: base reads its batch timeout, but change has ",
        ),
        // The sweep ends early, since the node ignores the timeout, and has no constant in its place.
        (
            "WAIT_MS=$((0xc9))",
            [4, 4],
            "**undecided: the batch timeout has no effect in change, ",
        ),
    ] {
        edit_node(lines);
        assert_ends(&shell("rm -rf results/change summary.md"), 0, "");
        assert_ends(&shell(&steps[1]), statuses[0], "");
        assert_ends(&shell(&steps[2]), statuses[1], "");
        let summary = fs::read_to_string(place.path("repo/summary.md")).unwrap();
        assert!(
            summary.starts_with(said) && summary.contains("\n| series |"),
            "{summary}"
        );
        if statuses == [0, 0] {
            assert_ends(
                &shell(&format!(
                    "{}\ntest -s results/change/benchmark.json",
                    steps[3]
                )),
                0,
                "",
            );
        }
    }
    let stopped = shell(
        "bench-cli sweep $SWEEP --source . --out results/stopped --fail-if 'msgs_per_op > 100'",
    );
    assert_ends(&stopped, 4, "--skip-preflight\n");
}
