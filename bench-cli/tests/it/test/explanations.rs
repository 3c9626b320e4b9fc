//! What `test` says about nodes that fail.

use std::fs;
use std::process::Command;

use crate::common::tool::{Tool, has};
use crate::common::{Place, stderr, stdout};

/// A counter that logs its second read, and then waits for a lock that it holds.
const DEADLOCK: &str = r#"package main
import ("encoding/json"; "os"; "sync"; "time")
func main() {
	go func() { for { time.Sleep(time.Second) } }()
	var lock sync.Mutex
	for in := json.NewDecoder(os.Stdin); ; {
		var m struct { Src, Dest string; Body map[string]any }
		in.Decode(&m)
		reply := map[string]any{"type": m.Body["type"].(string) + "_ok", "in_reply_to": m.Body["msg_id"]}
		if m.Body["type"] == "read" { println("locking"); lock.Lock(); reply["value"] = 0 }
		json.NewEncoder(os.Stdout).Encode(map[string]any{"src": m.Dest, "dest": m.Src, "body": reply})
	}
}
"#;

#[test]
fn a_deadlocked_node_is_named_with_its_stack() {
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    fs::write(place.path("main.go"), DEADLOCK).unwrap();
    let built = Command::new("go")
        .args(["build", "-o", "node", "main.go"])
        .current_dir(place.path("."))
        .status();
    assert!(built.unwrap().success());
    let line = "test --bin ./node -w g-counter --node-count 1 --time-limit 20 --seed 1";
    let output = place
        .bench(&line.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    let text = stdout(&output) + &stderr(&output);
    assert!(
        text.contains("Node stuck: n0 stopped answering") && text.contains("] at main.go:10"),
        "{text}"
    );
    assert!(
        fs::read_to_string(place.path("store/latest/run.html"))
            .unwrap()
            .contains(",\"locking\"]")
    );
}

/// An echo node whose threads take two locks, in an order that depends on the request.
#[cfg(simulated)]
const LOCK_ORDER: &str = r##"static LOCKS: [std::sync::Mutex<()>; 2] = [const { std::sync::Mutex::new(()) }; 2];
fn main() {
    for line in std::io::stdin().lines().map(Result::unwrap) {
        std::thread::spawn(move || {
            let field = |name: &str| line.split(&format!("\"{name}\":")).nth(1).map_or("0", |rest| rest.split([',', '}']).next().unwrap());
            let first = usize::from(field("echo") == "\"a\"");
            let _one = LOCKS[first].lock().unwrap();
            let _two = LOCKS[1 - first].lock().unwrap();
            let [src, dest, kind, id, echo] = ["src", "dest", "type", "msg_id", "echo"].map(field);
            let echo = if echo == "0" { String::new() } else { format!(",\"echo\":{echo}") };
            println!(r#"{{"src":{dest},"dest":{src},"body":{{"type":"{}_ok","in_reply_to":{id}{echo}}}}}"#, kind.trim_matches('"'));
        });
    }
}
"##;

/// The plan names the symbol into which the closure was inlined, as earlier releases did, and there is no source.
#[test]
#[cfg(simulated)]
fn slow_a_deadlock_in_optimised_rust_is_shown_with_its_requests_and_lines() {
    let place = Place::new();
    fs::write(place.path("node.rs"), LOCK_ORDER).unwrap();
    let built = Command::new("rustc")
        .args(["--edition=2021", "-g", "-O", "node.rs"])
        .current_dir(place.path("."))
        .status();
    assert!(built.unwrap().success());
    fs::remove_file(place.path("node.rs")).unwrap();
    let plan = r#"test -w echo --node-count 1 --concurrency 3n --seed 1
        0ms client 0 echo "b"
        20ms stall n0 at node.rs:8 for 20ms
        20ms client 1 echo "a"
        25ms client 2 echo "b"
        source node.rs:8 in "std::sys::backtrace::__rust_begin_short_backtrace""#;
    fs::write(place.path("plan"), plan).unwrap();
    let output = place
        .bench(&["test", "-q", "--replay", "plan", "--bin", "./node"])
        .output()
        .unwrap();
    let text = (stdout(&output) + &stderr(&output))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    for words in [
        "client 1 → n0",
        "client 2 → n0",
        "2 threads [futex] at node.rs:8",
        "in node::main::{closure",
    ] {
        assert!(text.contains(words), "{words}: {text}");
    }
}
