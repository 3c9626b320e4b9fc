//! What the system around bench-cli may lack or do: file systems without locks, containers.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use bench_cli::record::csv_file::CsvFile;
use bench_cli::record::parameter_columns::ParameterColumns;

use crate::common::{bench, bench_cli, called, program, records, stderr, stdout};

/// A library that makes the system say that no file can be locked, as some shared file systems do.
fn no_locks(folder: &Path) -> PathBuf {
    const SOURCE: &str = "#include <errno.h>\nint flock(int file, int how) { errno = ENOSYS; return -1; }\n";
    let (source, library) = (folder.join("no_locks.c"), folder.join("no_locks.so"));
    fs::write(&source, SOURCE).unwrap();
    // Whoever builds Rust programs has a C compiler, which links them.
    let built =
        Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]).output().unwrap();
    assert!(built.status.success(), "{}", stderr(&built));
    library
}

#[test]
fn a_node_without_locks_starts_with_its_log() {
    let place = tempfile::tempdir().unwrap();
    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    fs::write(place.path().join("init"), format!("{init}\n")).unwrap();
    let mut node = bench_cli();
    node.arg("node").env("LD_PRELOAD", no_locks(place.path())).env("DATA_DIR", place.path());
    let output = node.stdin(fs::File::open(place.path().join("init")).unwrap()).output().unwrap();
    assert!(stdout(&output).contains("init_ok"), "{}{}", stdout(&output), stderr(&output));
    assert!(place.path().join("n0.log").is_file());
}

/// Without locks, a shard that is started again cannot know whether the first process still runs. It takes
/// the rows over, and the first one can write no others.
#[test]
fn a_shard_without_locks_keeps_its_rows_when_it_is_started_twice() {
    const SHARD: &str = "sweep --engine simulated --strategy hub --batch-timeouts 100,200 --repetitions 2 --node-count 3 \
                         --time-limit 1s --seed 7 --out out --shard 1/1 -q";
    let place = tempfile::tempdir().unwrap();
    assert!(bench(place.path(), SHARD).status.success());
    let folder = place.path().join("out/shards/1-of-1");
    let csv = folder.join("sweep.csv");
    let complete = fs::read_to_string(&csv).unwrap();
    fs::write(&csv, complete.split_inclusive('\n').take(3).collect::<String>()).unwrap();
    // This test is the first process.
    let (mut first, there) = CsvFile::open(&csv, ParameterColumns::default(), false, true).unwrap();
    let mut second = bench_cli();
    second.args(SHARD.split_whitespace()).env("LD_PRELOAD", no_locks(place.path()));
    let second = second.current_dir(place.path()).output().unwrap();
    assert!(second.status.success(), "{}", stderr(&second));
    let error = first.append(&there.records[0]).unwrap_err().to_string();
    assert!(error.contains("was replaced or removed"), "{error}");
    let rows = records(&folder);
    assert_eq!((rows.len(), &rows[..2]), (4, &there.records[..]));
}

/// Runs a command as the first process of a container that has nothing but process numbers of its own.
/// `None` if that is not allowed here.
fn contained(folder: &Path, command: &[&str]) -> Option<Output> {
    let unshare = |command: &[&str]| {
        let mut unshare = Command::new("unshare");
        unshare.args(["--pid", "--fork", "--mount-proc", "--"]).args(command).current_dir(folder);
        unshare.stdin(Stdio::null()).output()
    };
    if !unshare(&["true"]).is_ok_and(|output| output.status.success()) {
        eprintln!("skipped: unshare cannot make a namespace for processes");
        return None;
    }
    unshare(command).ok()
}

#[test]
fn as_process_1_it_waits_for_children_that_others_left() {
    let place = tempfile::tempdir().unwrap();
    let states = place.path().join("states");
    // The parent of `true` ends at once, so that it becomes a child of process 1. It ends, too.
    let script = format!("(true & )\nsleep 0.3\ncat /proc/[0-9]*/stat >{}\nexit 3", states.display());
    program(&place.path().join("node"), &format!("#!/bin/sh\n{script}\n"));
    let bench_cli = called();
    let Some(output) =
        contained(place.path(), &[&bench_cli, "doctor", "--engine", "embedded", "--bin", "./node"])
    else {
        return;
    };
    let states = fs::read_to_string(states).unwrap();
    assert_eq!(output.status.code(), Some(1), "{}{}", stdout(&output), stderr(&output));
    assert!(stdout(&output).contains("exit status 3"), "{}", stdout(&output));
    assert!(states.contains("1 (bench-cli) S ") && !states.contains(") Z "), "{states}");
}
