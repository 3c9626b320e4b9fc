//! `--source`: a signal during a build ends the command at once, and no copy stays.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::process::Stdio;
use std::time::{Duration, Instant};

use crate::common::{Place, seeded, stderr, stdout};

/// The arguments of `kill` for Ctrl-C, which reaches a whole process group.
const GROUP: &str = "-s INT -- -";

/// Interrupts `command` during a build that hangs.
fn assert_interrupted(command: &str, kill: &str, status: i32) {
    let place = Place::new();
    fs::create_dir(place.path("app")).unwrap();
    fs::write(
        place.path("app/node.c"),
        "int BATCH_MS = 100;\nint RETRY_MS = 900;\n",
    )
    .unwrap();
    let build = format!("touch '{}'; sleep 100", place.path("began").display());
    let mut words: Vec<&str> = command.split(' ').collect();
    words.extend(["--source", ".", "--bin", "node", "--build", &build]);
    assert_interrupted_in(&place, &words, kill, status);
}

/// Runs bench-cli in the folder `app`. Once the file `began` exists, calls `kill` with these arguments and its ID.
fn assert_interrupted_in(place: &Place, words: &[&str], kill: &str, status: i32) {
    let command = words.join(" ");
    let mut bench = place.bench(words);
    bench
        .current_dir(place.path("app"))
        .env("XDG_CACHE_HOME", place.path("cache"))
        .process_group(0);
    let mut child = bench
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    while !place.path("began").exists() && child.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(10));
    }
    let signalled = Instant::now();
    seeded("sh")
        .args(["-c", &format!("kill {kill}{}", child.id())])
        .status()
        .unwrap();
    let output = child.wait_with_output().unwrap();
    let said = stdout(&output) + &stderr(&output);
    assert!(
        output.status.code() == Some(status) && said.contains("interrupted"),
        "{command}: {output:?}"
    );
    assert!(
        signalled.elapsed() < Duration::from_secs(60),
        "{command} has waited for its build"
    );
    let left = fs::read_dir(place.path("cache/bench-cli"))
        .unwrap()
        .flatten()
        .filter(|entry| entry.path().is_dir());
    assert_eq!(left.count(), 0, "{command}");
}

#[test]
fn ctrl_c_during_a_build_leaves_no_copy() {
    for command in [
        "sweep --vary BATCH_MS --out ../out",
        "sweep --vary BATCH_MS --real-time --out ../out",
        // Without --vary, the trials of the constants build first.
        "sweep --out ../out",
        "tune --vary BATCH_MS --max-latency 1s --out ../out",
        "tune --vary BATCH_MS --max-latency 1s --real-time --out ../out",
        "test -w broadcast",
        "test -w broadcast --batch-timeout 50",
        "soak -w broadcast",
        "doctor",
    ] {
        assert_interrupted(command, GROUP, 130);
    }
}

#[test]
fn a_signal_that_misses_the_build_ends_it_too() {
    assert_interrupted("sweep --vary BATCH_MS --out ../out", "-s INT ", 130);
    assert_interrupted("test -w broadcast", "-s TERM ", 143);
}

#[test]
fn ctrl_c_while_the_node_starts_leaves_no_copy() {
    let place = Place::new();
    fs::create_dir(place.path("app")).unwrap();
    let node = format!(
        "#!/bin/sh\nBATCH_MS=100\ntouch '{}'\nexec cat >/dev/null\n",
        place.path("began").display()
    );
    fs::write(place.path("app/node.sh"), node).unwrap();
    for command in [
        "doctor --vary BATCH_MS",
        "sweep --vary BATCH_MS --out ../out",
        "sweep --out ../out",
    ] {
        assert_interrupted_in(
            &place,
            &Vec::from_iter(command.split(' ').chain(["--source", "node.sh"])),
            GROUP,
            130,
        );
        fs::remove_file(place.path("began")).unwrap();
    }
}
