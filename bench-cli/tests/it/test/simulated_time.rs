//! `bench-cli test` with unmodified programs in simulated time.
#![cfg(simulated)]

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, built_node, called, fixture_node, program, seeded, stdout};

fn test(folder: &Path, bin: &Path, flags: &str) -> Output {
    let mut command = bench_cli();
    command
        .args(["test", "--no-plots", "--bin"])
        .arg(bin)
        .args(flags.split_whitespace());
    command
        .env("BATCH_TIMEOUT_MS", "100")
        .current_dir(folder)
        .output()
        .expect("a finished test")
}

fn history(folder: &Path) -> String {
    fs::read_to_string(folder.join("store/latest/history.edn")).expect("a history")
}

/// The bundled node uses the clock to drop requests whose clients have timed out during a pause.
#[test]
fn slow_a_paused_node_resumes_with_its_queued_messages_and_an_advanced_clock() {
    let folder = tempfile::tempdir().expect("a folder");
    let flags = "-w broadcast --node-count 5 --rate 100 --latency 100 --time-limit 20 --nemesis pause --nemesis-interval 7 \
                 --seed 3 -- node --strategy hub --batch-timeout 200ms";
    let output = test(folder.path(), Path::new(&called()), flags);
    let said = stdout(&output);
    assert!(
        output.status.success() && !said.contains("resumed after --nemesis, and answered"),
        "{said}"
    );
}

/// The histories must be identical, with threads, timers, services, random numbers and all faults.
#[test]
fn slow_a_seed_repeats_a_run() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    for (name, flags) in [
        (
            "batching.py",
            "-w broadcast --node-count 5 --rate 100 --latency 100 --loss 0.05",
        ),
        (
            "gossip.py",
            "-w broadcast --node-count 3 --rate 50 --latency 10 --latency-dist exponential",
        ),
        (
            "kv_store.py",
            "-w broadcast --node-count 3 --rate 20 --latency 5",
        ),
        (
            "workloads/counter.py",
            "-w pn-counter --node-count 3 --rate 50 --nemesis partition,kill,pause",
        ),
    ] {
        let run = |seed: &str| {
            let flags =
                format!("{flags} --time-limit 5 --recovery 2 --nemesis-interval 1 --seed {seed}");
            let output = test(folder.path(), &fixture_node(name), &flags);
            assert!(
                stdout(&output).starts_with("Nodes run in simulated time"),
                "{}",
                stdout(&output)
            );
            history(folder.path())
        };
        let first = run("7");
        assert!(first.lines().count() > 50, "{name}: {first}");
        assert!(first == run("7"), "{name} does not repeat its run");
        // Another seed changes the clients' requests for any node, so checking one node is enough.
        assert!(
            name != "kv_store.py" || first != run("8"),
            "every seed gives the same run"
        );
    }
}

/// Nodes that write to one file run one at a time, and never ahead of the clock.
#[test]
fn slow_running_ahead_does_not_change_a_run() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name);
    std::os::unix::fs::symlink("/dev/null", path("device")).expect("a link");
    let example = include_str!("../../../examples/nodes/broadcast.go");
    let opens = "func init() { os.OpenFile(os.Getenv(\"FILE\"), os.O_CREATE|os.O_WRONLY, 0o666) }";
    fs::write(path("node.go"), format!("{example}{opens}")).expect("a file");
    assert!(
        Command::new("go")
            .args(["build", "node.go"])
            .current_dir(&folder)
            .status()
            .expect("go")
            .success()
    );
    program(
        &path("wrapper"),
        &format!(
            "#!/bin/sh\n: >>\"$FILE\"\nexec '{}'\n",
            built_node().display()
        ),
    );
    let flags =
        "-w broadcast --node-count 9 --rate 50 --latency 100 --time-limit 3 --recovery 3 --seed 1";
    for node in ["node", "wrapper"] {
        for faults in [
            "",
            "--nemesis partition --nemesis-interval 1 --duplication 0.1",
        ] {
            let [ahead, in_lockstep] = ["device", "shared"].map(|file| {
                test(
                    folder.path(),
                    &path(node),
                    &format!("{flags} {faults} --node-env FILE={}", path(file).display()),
                );
                history(folder.path())
            });
            assert!(
                ahead.lines().count() > 100 && ahead == in_lockstep,
                "{node} {faults}"
            );
        }
    }
}

#[test]
fn slow_a_crash_right_after_the_last_reply_is_reported() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let script = r#"#!/usr/bin/env python3
import json, sys
for message in map(json.loads, sys.stdin):
    kind = message["body"]["type"]
    body = {"type": kind + "_ok", "in_reply_to": message["body"]["msg_id"]}
    body.update({"messages": []} if kind == "read" else {})
    print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
    assert kind != "read", "last words"
"#;
    program(&folder.path().join("node"), script);
    for seed in 1..=5 {
        let flags = format!("-w broadcast --node-count 1 --rate 0 --time-limit 1 --seed {seed}");
        let said = stdout(&test(folder.path(), &folder.path().join("node"), &flags));
        assert!(
            said.contains("crashed with exit status 1") && said.contains("last words"),
            "{said}"
        );
    }
}

#[test]
fn a_duplicate_right_after_its_original_arrives() {
    let folder = tempfile::tempdir().expect("a folder");
    let wrapper = folder.path().join("wrapper");
    let script = "#!/bin/sh\nwhile read -r line; do printf '%s\\n' \"$line\" >&2; printf '%s\\n' \"$line\"; done | \"$1\"\n";
    program(&wrapper, script);
    let flags = "-w broadcast --node-count 2 --rate 20 --latency 100 --time-limit 2 --duplication 0.5 --seed 1";
    let output = test(
        folder.path(),
        &wrapper,
        &format!("{flags} -- {}", built_node().display()),
    );
    assert!(
        stdout(&output).starts_with("Nodes run in simulated time"),
        "{}",
        stdout(&output)
    );
    let log =
        fs::read_to_string(folder.path().join("store/latest/node-logs/n0.log")).expect("a log");
    let received: Vec<&str> = log
        .lines()
        .filter(|line| line.contains(r#""src":"n1""#))
        .collect();
    assert!(received.windows(2).any(|pair| pair[0] == pair[1]), "{log}");
}

#[test]
fn slow_a_failed_test_prints_the_command_that_repeats_it() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let flags = "-w g-set --node-count 2 --rate 30 --time-limit 2 --recovery 1 -- lost";
    let output = test(folder.path(), &fixture_node("workloads/gset.py"), flags);
    assert_eq!(output.status.code(), Some(1));
    let first = history(folder.path());
    let printed = stdout(&output);
    let again = printed
        .lines()
        .find_map(|line| line.strip_prefix("  Replay:  "))
        .expect("a command");
    let output = seeded("sh")
        .args(["-c", again])
        .current_dir(&folder)
        .output();
    assert_eq!(output.expect("a finished test").status.code(), Some(1));
    assert!(history(folder.path()) == first);
}

/// A node that polls its input never blocks, but the clock must still advance.
#[test]
fn slow_a_node_that_polls_runs_in_simulated_time() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let bin = folder.path().join("spinning.py");
    program(
        &bin,
        "#!/usr/bin/env python3
import json, os, sys
os.set_blocking(0, False)
text = b''
while True:
    try:
        text += os.read(0, 65536) or sys.exit()
    except BlockingIOError:
        continue
    *lines, text = text.split(b'\\n')
    for line in map(json.loads, lines):
        body = {**line['body'], 'type': line['body']['type'] + '_ok', 'in_reply_to': line['body']['msg_id']}
        print(json.dumps({'src': line['dest'], 'dest': line['src'], 'body': body}), flush=True)
",
    );
    let output = test(
        folder.path(),
        &bin,
        "-w echo --node-count 1 --rate 10 --time-limit 1",
    );
    let printed = stdout(&output);
    assert!(output.status.success(), "{printed}");
    assert!(
        printed.starts_with("Nodes run in simulated time"),
        "{printed}"
    );
}

#[test]
fn the_format_does_not_change_the_exit_status() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    for format in ["text", "json", "junit"] {
        let flags = format!("-w echo --time-limit 1 --build false --format {format}");
        let output = test(folder.path(), &fixture_node("workloads/echo.py"), &flags);
        assert_eq!(output.status.code(), Some(255), "{format}");
    }
}

/// pyenv's shims are slow shell scripts, so nodes get the real interpreter on their `PATH`.
#[test]
fn nodes_find_the_python_that_pyenv_would_run() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path().join(".pyenv");
    let version = root.join("versions/3/bin");
    fs::create_dir_all(root.join("shims")).expect("a folder");
    program(
        &root.join("shims/pyenv"),
        &format!("#!/bin/sh\necho {}/versions/3\n", root.display()),
    );
    let bin = folder.path().join("node.sh");
    program(&bin, "#!/bin/sh\necho $PATH >&2\n");
    let path = format!(
        "{}:{}",
        root.join("shims").display(),
        std::env::var("PATH").expect("a PATH")
    );
    let mut command = bench_cli();
    command
        .args("test -w echo --node-count 1 --time-limit 1 --no-plots --bin".split(' '))
        .arg(&bin);
    command
        .env("PATH", path)
        .current_dir(&folder)
        .output()
        .expect("a finished test");
    let log =
        fs::read_to_string(folder.path().join("store/latest/node-logs/n0.log")).expect("a log");
    assert!(log.starts_with(&*version.to_string_lossy()), "{log}");
}

#[test]
fn slow_a_hundred_runs_leave_no_process_behind() {
    let folder = tempfile::tempdir().expect("a folder");
    let bin = folder.path().join("left-behind.sh");
    // A wrapper without exec: the node is a grandchild.
    program(
        &bin,
        &format!("#!/bin/sh\n'{}' | cat\n", built_node().display()),
    );
    let flags = "-w broadcast --node-count 2 --rate 10 --time-limit 1 --recovery 1 --seed 1 --test-count 100";
    let output = test(folder.path(), &bin, flags);
    assert!(output.status.success(), "{}", stdout(&output));
    for process in fs::read_dir("/proc").expect("processes").flatten() {
        let command = fs::read(process.path().join("cmdline")).unwrap_or_default();
        assert!(
            !String::from_utf8_lossy(&command).contains("left-behind.sh"),
            "{:?}",
            process.path()
        );
    }
}

#[test]
fn slow_every_run_of_a_challenge_must_meet_its_limits() {
    let folder = tempfile::tempdir().expect("a folder");
    let flags = "--challenge 3d --time-limit 2 --seed 4 --test-count 2";
    let slow = "-- node --strategy hub --batch-timeout 1500ms";
    let output = test(
        folder.path(),
        Path::new(&called()),
        &format!("{flags} {slow}"),
    );
    let said = stdout(&output);
    assert!(
        output.status.code() == Some(1) && !said.contains("looks good"),
        "{said}"
    );
    assert!(said.contains("\nChallenge 3d is not passed.\n"), "{said}");
    let verdicts: Vec<&str> = said
        .lines()
        .filter(|line| line.starts_with("Challenge 3d: missed"))
        .collect();
    assert_eq!(verdicts, [said.lines().last().unwrap()]);
    assert!(
        verdicts[0].starts_with("Challenge 3d: missed ") && said.lines().count() < 100,
        "{said}"
    );
    let again = said
        .lines()
        .find_map(|line| line.strip_prefix("  Replay:  "))
        .expect("a command");
    assert!(
        again.contains("--challenge 3d") && again.contains("--seed 4"),
        "{again}"
    );
    let output = seeded("sh")
        .args(["-c", again])
        .current_dir(&folder)
        .output();
    assert_eq!(output.expect("a finished test").status.code(), Some(1));
}

#[test]
fn an_aborted_run_has_its_folder_in_json_and_a_page() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let bin = folder.path().join("short-lived");
    program(
        &bin,
        &format!(
            "#!/bin/sh\nsed -u 5q | '{}'\nexit 1\n",
            fixture_node("workloads/echo.py").display()
        ),
    );
    let output = test(
        folder.path(),
        &bin,
        "-w echo --node-count 1 --rate 20 --time-limit 1 --format json",
    );
    assert_eq!(output.status.code(), Some(255), "{}", stdout(&output));
    let json: serde_json::Value = serde_json::from_str(&stdout(&output)).expect("JSON");
    let directory = json["directory"].as_str().expect("a folder");
    let mut check = bench_cli();
    let checked = check
        .args(["check", directory, "--page", "run.html"])
        .current_dir(&folder)
        .output();
    assert_eq!(checked.expect("a finished check").status.code(), Some(1));
    assert!(folder.path().join("run.html").is_file());
}

#[test]
fn slow_a_crash_point_that_was_never_reached_is_reported() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    for (outputs, is_reported) in [(1000, true), (3, false)] {
        let flags = format!(
            "-w echo --node-count 1 --rate 20 --time-limit 1 --kill-after-output n0:{outputs}"
        );
        let said = stdout(&test(
            folder.path(),
            &fixture_node("workloads/echo.py"),
            &flags,
        ));
        assert_eq!(
            said.contains("WARN n0 was not killed"),
            is_reported,
            "{said}"
        );
    }
}

#[test]
fn nodes_inherit_only_the_standard_streams_under_both_clocks() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = folder.path().join("node");
    program(
        &node,
        &format!(
            "#!/bin/sh\n[ -e /dev/fd/7 ] && exit 7\nexec '{}'\n",
            built_node().display()
        ),
    );
    for clock in ["", "--real-time"] {
        let flags = "-w broadcast --node-count 1 --time-limit 1 --recovery 0 --rate 50 --no-plots";
        let script = format!("exec \"$0\" test {flags} {clock} --bin ./node 7</dev/null");
        let mut shell = seeded("/bin/sh");
        let output = shell
            .args(["-c", &script, &called()])
            .current_dir(&folder)
            .output()
            .expect("a test");
        assert!(output.status.success(), "{clock}: {}", stdout(&output));
    }
}

/// Runs a short test of `bin` with these variables, and returns its history.
fn history_with(folder: &Path, bin: &Path, variables: &[(&str, &str)]) -> String {
    let flags =
        "-w broadcast --node-count 3 --rate 20 --latency 100 --time-limit 2 --recovery 2 --seed 1";
    let mut command = bench_cli();
    command
        .args(["test", "--no-plots", "--bin"])
        .arg(bin)
        .args(flags.split(' '));
    let output = command
        .envs(variables.iter().copied())
        .current_dir(folder)
        .output()
        .expect("a test");
    let said = stdout(&output);
    assert!(
        output.status.success() && said.starts_with("Nodes run in simulated time"),
        "{said}"
    );
    history(folder)
}

#[test]
fn slow_nodes_that_start_ahead_of_the_clock_get_early_messages_on_time() {
    if !has(Tool::Python) {
        return;
    }
    // Each node starts after its own delay, ticks meanwhile, and greets its peers before it answers `init`.
    let script = "#!/usr/bin/env -S python3 -S
import json, os, select, sys, time
def send(dest, **body):
    print(json.dumps(dict(src=name, dest=dest, body=body)), flush=True)
while True:
    if not select.select([0], [], [], 0.03)[0]:
        continue
    for message in map(json.loads, os.read(0, 65536).splitlines()):
        name, body = message['dest'], message['body']
        print(time.monotonic(), body['type'], file=sys.stderr, flush=True)
        if body['type'] == 'init':
            time.sleep(0.07 * int(name[1:]))
            for peer in body['node_ids']:
                send(peer, type='hello')
        if body['type'] != 'hello':
            echo = dict(echo=body['echo']) if 'echo' in body else {}
            send(message['src'], type=body['type'] + '_ok', in_reply_to=body['msg_id'], **echo)
";
    assert_lookahead_is_unnoticed(script, 4);
}

#[test]
fn slow_a_node_that_answers_init_at_once_does_not_run_past_its_first_request() {
    let script = r#"#!/usr/bin/env bash
pattern='"src":"(c[0-9]+)".*"type":"([a-z]+)"(,"echo":"[^"]*")?.*"msg_id":([0-9]+)'
while true; do
    read -r -t 0.03 line && [[ $line =~ $pattern ]] || continue
    echo "$EPOCHREALTIME" >&2
    printf '{"src":"n0","dest":"%s","body":{"type":"%s_ok"%s,"in_reply_to":%s}}\n' "${BASH_REMATCH[@]:1}"
done
"#;
    assert_lookahead_is_unnoticed(script, 1);
}

/// Checks that echo nodes write the same logs with and without the lookahead.
fn assert_lookahead_is_unnoticed(script: &str, nodes: usize) {
    let flags = format!(
        "test -w echo --node-count {nodes} --rate 100 --latency 100 --time-limit 1 --seed 1"
    );
    let folder = tempfile::tempdir().expect("a folder");
    program(&folder.path().join("node"), script);

    let [ahead, in_step] = ["", "lookahead"].map(|disabled| {
        let output = bench_cli()
            .args(flags.split(' '))
            .args(["--no-plots", "--bin", "node"])
            .env("SIMTIME_DISABLE", disabled)
            .current_dir(folder.path())
            .output()
            .expect("a test");
        assert!(output.status.success(), "{}", stdout(&output));
        let logs = folder.path().join("store/latest/node-logs");
        (0..nodes)
            .map(|index| fs::read_to_string(logs.join(format!("n{index}.log"))).expect("a log"))
            .collect::<Vec<_>>()
    });
    assert_eq!(ahead, in_step);
}

#[test]
fn a_trace_shows_the_system_calls_of_each_node_and_does_not_change_the_run() {
    let folder = tempfile::tempdir().expect("a folder");
    let (node, traces) = (folder.path().join("node"), folder.path().join("traces"));
    let script = format!(
        "#!/bin/sh\nenv | grep ^SIMTIME_ && exit 1\nsleep 0.25\nexec '{}'\n",
        built_node().display()
    );
    program(&node, &script);
    let traced = history_with(
        folder.path(),
        &node,
        &[("SIMTIME_TRACE", traces.to_str().expect("UTF-8"))],
    );
    assert!(traced == history_with(folder.path(), &node, &[("SIMTIME_DISABLE", "lookahead")]));
    for name in ["n0", "n1", "n2"] {
        let trace =
            fs::read_to_string(traces.join(format!("run-1/{name}.trace"))).expect("a trace");
        assert!(
            trace.starts_with(&format!("# {name}, with the log /")),
            "{trace}"
        );
        let find = |parts: &[&str]| -> f64 {
            let line = trace
                .lines()
                .find(|line| parts.iter().all(|part| line.contains(part)));
            let line = line.unwrap_or_else(|| panic!("no {parts:?} in {trace}"));
            line.split(' ')
                .next()
                .and_then(|time| time.parse().ok())
                .expect("a time")
        };
        let slept = find(&["nanosleep(", ") = 0"]) - find(&["nanosleep(", "0.250000000", ") ..."]);
        assert!((0.25..0.26).contains(&slept), "{slept}");
        assert!(find(&[" read(0, '{", "\"init\""]) <= find(&[" write(1, '{", "\"init_ok\""]));
        find(&["--- ends with exit status: 1"]);
    }
}

#[test]
fn slow_the_shortcuts_for_go_do_not_change_a_run() {
    if !has(Tool::Go) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let node = folder.path().join("node");
    let source = crate::common::example_node("broadcast.go");
    assert!(
        Command::new("go")
            .args(["build", "-o"])
            .arg(&node)
            .arg(source)
            .status()
            .expect("go")
            .success()
    );
    let expected = history_with(folder.path(), &node, &[]);
    for (disabled, is_buffered) in [
        ("", cfg!(target_arch = "x86_64")),
        ("buffer", false),
        ("buffer,lookahead", false),
    ] {
        let traces = tempfile::tempdir().expect("a folder");
        let variables = [
            ("SIMTIME_DISABLE", disabled),
            ("SIMTIME_TRACE", traces.path().to_str().expect("UTF-8")),
        ];
        assert!(
            history_with(folder.path(), &node, &variables) == expected,
            "{disabled}"
        );
        let trace = fs::read_to_string(traces.path().join("run-1/n0.trace")).expect("a trace");
        assert_eq!(
            trace.contains("--- buffered write(1, '{"),
            is_buffered,
            "{disabled}"
        );
    }
    // Without `go-stdin`, the runtime has other threads, and so other times.
    history_with(folder.path(), &node, &[("SIMTIME_DISABLE", "all")]);
}

#[test]
fn slow_each_run_of_a_sweep_has_its_own_traces() {
    let folder = tempfile::tempdir().expect("a folder");
    let traces = folder.path().join("traces");
    let flags =
        "--node-count 1 --time-limit 1 --recovery 1 --batch-timeout 50ms --runs 2 --out out";
    let mut command = bench_cli();
    command
        .args(["sweep", "--bin"])
        .arg(built_node())
        .args(flags.split(' '))
        .env("SIMTIME_TRACE", &traces);
    let output = command.current_dir(&folder).output().expect("a sweep");
    assert!(output.status.success(), "{output:?}");
    let runs = fs::read_dir(&traces).expect("traces").flatten();
    let texts = runs.map(|run| fs::read_to_string(run.path().join("n0.trace")).expect("a trace"));
    assert_eq!(
        texts
            .filter(|text| text
                .lines()
                .next()
                .is_some_and(|line| line.contains("/out/")))
            .count(),
        2
    );
}

#[test]
fn an_invalid_debugging_variable_is_a_usage_error() {
    for (name, value, advice) in [
        (
            "SIMTIME_DISABLE",
            "buffer,look-ahead",
            "\"look-ahead\" in SIMTIME_DISABLE; use buffer, lookahead, ",
        ),
        (
            "SIMTIME_TRACE",
            "traces",
            "use SIMTIME_TRACE=\"$PWD/traces\"",
        ),
    ] {
        for (command, status) in [("test", 254), ("soak", 2), ("sweep", 2)] {
            let output = bench_cli()
                .args([command, "--bin", "missing"])
                .env(name, value)
                .output()
                .expect("a status");
            let said = crate::common::stderr(&output);
            assert!(
                output.status.code() == Some(status) && said.contains(advice),
                "{command}: {said}"
            );
        }
    }
}
