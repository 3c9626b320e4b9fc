//! `glomers-node --batcher` as a process, in front of shell scripts.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, Stdio};

const INIT: &str =
    r#"{"src":"c0","dest":"n0","body":{"type":"init","node_id":"n0","node_ids":["n0","n1"]}}"#;

fn batcher(script: &str) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_glomers-node"));
    command.args(["--batcher", "--batch-timeout", "1h", "sh", "-c", script]);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

#[test]
fn the_last_words_of_a_node_arrive_and_its_status_is_kept() {
    let mut child = batcher("cat; printf unfinished; echo trouble >&2; exit 7");
    let to_peer = r#"{"src":"n0","dest":"n1","body":{"b":1.0, "a":2}}"#;
    write!(child.stdin.take().unwrap(), "{INIT}\n{to_peer}\n").unwrap();
    let output = child.wait_with_output().unwrap();
    let batch =
        r#"{"src":"n0","dest":"n1","body":{"type":"batcher_batch","bodies":[{"b":1.0, "a":2}]}}"#;
    assert_eq!(
        String::from_utf8(output.stdout).unwrap(),
        format!("{INIT}\n{batch}\nunfinished")
    );
    assert_eq!(
        (output.status.code(), &output.stderr[..]),
        (Some(7), &b"trouble\n"[..])
    );
    assert_eq!(batcher("kill -SEGV $$").wait().unwrap().signal(), Some(11));
}

#[test]
fn a_node_that_ignores_its_stdin_ends_with_a_killed_batcher() {
    let mut child = batcher("echo started; exec sleep 600");
    let mut started = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut started)
        .unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    // The node shares this pipe, which therefore ends only when the node does.
    assert_eq!(child.stderr.take().unwrap().read(&mut [0]).unwrap(), 0);
}
