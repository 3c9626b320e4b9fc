//! bench-cli contains the bundled node, so it sweeps without `glomers-node` next to it.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::common::{called, copy_program, records, stderr, stdout};

/// Copies bench-cli into an empty folder.
fn alone() -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("bench-cli");
    // A hard link would fail across file systems.
    copy_program(called().as_ref(), &copy);
    (folder, copy)
}

/// Sweeps one short run with the copy.
fn sweeps(engine: &[&str]) {
    let (folder, copy) = alone();
    let mut command = Command::new(&copy);
    command.args([
        "sweep",
        "--no-plots",
        "--out",
        "out",
        "--batch-timeouts",
        "50",
        "--repetitions",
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
    let (folder, copy) = alone();
    let mut command = Command::new(&copy);
    command
        .args(["sweep", "--engine", "maelstrom", "--maelstrom"])
        .arg(crate::common::fake());
    let output = command
        .args(["--batch-timeouts", "50", "--dry-run"])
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
    let (_folder, copy) = alone();
    let help = |command: &mut Command| stdout(&command.arg("--help").output().unwrap());
    let own = help(&mut Command::new(crate::common::built_node()));
    assert_eq!(
        help(Command::new(&copy).arg("node")),
        own.replace("Usage: glomers-node", "Usage: node")
    );
    let wrong = Command::new(&copy)
        .args(["node", "--strategy", "none"])
        .output()
        .unwrap();
    assert_eq!(wrong.status.code(), Some(2));
}
