//! bench-cli contains the bundled node, and its rows say which revision of that node made them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::common::{Place, bench, called, copy_program, program, records, seeded, stderr, stdout};

/// Copies bench-cli next to a `glomers-node` of another build, which fails every run.
fn beside_stale_node() -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("bench-cli");
    // A hard link would fail across file systems.
    copy_program(called().as_ref(), &copy);
    program(&folder.path().join("glomers-node"), "#!/bin/sh\nexit 1\n");
    (folder, copy)
}

/// Sweeps one short run with the copy.
fn sweeps(engine: &[&str]) {
    let (folder, copy) = beside_stale_node();
    let mut command = seeded(&copy);
    command.args([
        "sweep",
        "--no-plots",
        "--out",
        "out",
        "--batch-timeout",
        "50",
        "--runs",
        "1",
    ]);
    command
        .args("--node-count 3 --time-limit 1s --recovery 1s --strategy tree --engine".split(' '))
        .args(engine);
    let output = command.current_dir(folder.path()).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let records = records(&folder.path().join("out"));
    assert_eq!((records.len(), records[0].is_ok()), (1, true));
    assert_eq!(records[0].series(), "tree");
    assert_eq!(
        records[0].measured.engine_version,
        format!("{}+node.{}", env!("CARGO_PKG_VERSION"), node::REVISION)
    );
    // The recorded arguments do not include the subcommand `node`.
    assert_eq!(
        records[0].run.args,
        ["--batch-timeout", "50ms", "--strategy", "tree"]
    );
}

#[test]
fn a_copy_of_bench_cli_sweeps_in_simulated_time() {
    sweeps(&["simulated"]);
}

#[test]
fn a_copy_of_bench_cli_sweeps_with_the_embedded_runner() {
    sweeps(&["embedded"]);
}

#[test]
fn real_maelstrom_gets_bench_cli_as_the_node_s_program() {
    let (folder, copy) = beside_stale_node();
    let mut command = seeded(&copy);
    command
        .args(["sweep", "--engine", "maelstrom", "--maelstrom"])
        .arg(crate::common::fake());
    let output = command
        .args(["--batch-timeout", "50", "--dry-run"])
        .current_dir(folder.path())
        .output();
    let shown = stdout(&output.unwrap());
    // Linux resolves symbolic links in the path of the current executable, and macOS does not.
    let expected = |bin: &Path| {
        format!(
            "--bin {} -- node --batch-timeout 50ms --strategy hub",
            bin.display()
        )
    };
    assert!(
        [copy.canonicalize().unwrap(), copy]
            .iter()
            .any(|bin| shown.contains(&expected(bin))),
        "{shown}"
    );
}

#[test]
fn the_subcommand_node_has_the_flags_of_glomers_node() {
    let (_folder, copy) = beside_stale_node();
    let help = |command: &mut Command| stdout(&command.arg("--help").output().unwrap());
    let own = help(&mut Command::new(crate::common::built_node()));
    assert_eq!(
        help(seeded(&copy).arg("node")),
        own.replace("Usage: glomers-node", "Usage: node")
    );
    let wrong = seeded(&copy)
        .args(["node", "--strategy", "none"])
        .output()
        .unwrap();
    assert_eq!(wrong.status.code(), Some(2));
}

const SMALL: &str = "--engine simulated --node-count 3 --rate 30 --time-limit 3 --runs 2 --seed 1";

/// Runs a command that must succeed, and returns its screen.
fn screen(place: &Place, command: &str) -> String {
    let output = bench(place.0.path(), command);
    let screen = stderr(&output) + &stdout(&output);
    assert!(output.status.success(), "{command}\n{screen}");
    screen
}

/// Makes the rows in `folder` those of another revision of the node.
fn backdate(place: &Place, folder: &str) {
    for name in ["sweep.csv", "all-runs.csv"] {
        let path = place.path(folder).join(name);
        if let Ok(rows) = fs::read_to_string(&path) {
            fs::write(path, rows.replace(node::REVISION, "0000aaaa")).unwrap();
        }
    }
}

fn assert_notes(text: &str, expected: usize) {
    assert_eq!(text.matches("mix revisions").count(), expected, "{text}");
    assert!(!text.contains("engines made"), "{text}");
}

#[test]
fn slow_a_series_of_two_revisions_has_one_note_in_each_output() {
    let place = &Place::new();
    let first = format!("sweep {SMALL} --strategy hub,tree --batch-timeout 100,200");
    assert_notes(&screen(place, &format!("{first} --out out")), 0);
    screen(place, &format!("{first} --out new"));
    backdate(place, "out");
    assert_notes(&screen(place, "sweep --out out"), 0);
    assert_notes(&screen(place, "compare out new"), 0);

    assert_notes(&screen(place, "sweep --out out --batch-timeout 300"), 1);
    assert_eq!(place.records().len(), 12);
    assert!(!place.path("out.v1").exists());
    for command in ["sweep --out out", "plot out", "compare out new"] {
        assert_notes(&screen(place, command), 1);
    }
    for report in ["out/summary.md", "out/report.html"] {
        assert_notes(&fs::read_to_string(place.path(report)).unwrap(), 1);
    }
}

#[test]
fn merged_shards_of_two_revisions_have_one_note() {
    let place = &Place::new();
    for shard in ["1/2", "2/2"] {
        screen(
            place,
            &format!("sweep {SMALL} --batch-timeout 100,200 --out out --shard {shard}"),
        );
    }
    backdate(place, "out/shards/1-of-2");
    assert_notes(&screen(place, "merge out"), 1);
}

#[test]
fn slow_tune_and_confirm_use_the_runs_of_another_revision_with_one_note() {
    let place = &Place::new();
    let flags = "--engine simulated --node-count 5 --rate 30 --time-limit 5 --challenge 3e";
    screen(
        place,
        &format!("sweep {flags} --batch-timeout 200,400,800 --seed 1 --out out"),
    );
    backdate(place, "out");

    let tuned = screen(place, &format!("tune {flags} --spec out --out tuned"));
    assert!(tuned.contains("reusing 9 runs"), "{tuned}");
    assert_notes(&tuned, 1);
    assert_notes(&screen(place, "confirm out --engine simulated"), 1);
}

#[test]
fn the_bundled_node_takes_no_setting_from_the_shell() {
    let place = Place::new();
    fs::create_dir(place.path("other")).unwrap();
    fs::write(place.path("other/n0.log"), "a line\n").unwrap();

    let sweep = "sweep --real-time --node-count 2 --rate 20 --time-limit 1 --recovery 1s --runs 1 --batch-timeout 50 --out out";
    let mut command = place.bench(&sweep.split(' ').collect::<Vec<_>>());
    command.env("DATA_DIR", place.path("other"));
    command.envs([
        ("STRATEGY", "none"),
        ("TARGET_LATENCY", "soon"),
        ("TARGET_MSGS_PER_OP", "few"),
    ]);
    let output = command.output().unwrap();

    assert!(place.records()[0].is_ok(), "{}", stderr(&output));
    assert_eq!(fs::read_dir(place.path("other")).unwrap().count(), 1);
    assert_eq!(fs::read(place.path("other/n0.log")).unwrap(), b"a line\n");
}
