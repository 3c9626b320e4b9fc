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
    let built =
        Command::new("go").args(["build", "-o", "node", "main.go"]).current_dir(place.path(".")).status();
    assert!(built.unwrap().success());
    let line = "test --bin ./node -w g-counter --node-count 1 --time-limit 20 --seed 1";
    let output = place.bench(&line.split(' ').collect::<Vec<_>>()).output().unwrap();
    let text = stdout(&output) + &stderr(&output);
    assert!(text.contains("Node stuck: n0 stopped answering") && text.contains("] at main.go:10"), "{text}");
    assert!(fs::read_to_string(place.path("store/latest/run.html")).unwrap().contains(",\"locking\"]"));
}
