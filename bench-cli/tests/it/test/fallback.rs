//! Runs that fall back to real time or do not repeat, and how each command reports them.
#![cfg(simulated)]

use std::fs;
use std::net::TcpListener;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use bench_evidence::options::engine::ClockKind;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value as Json;

use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, called, program, stderr, stdout};

/// Writes an echo node to `node.py`. The last node of the cluster executes the Python code `on_echo` before
/// each reply. Returns `None` without Python.
fn place_with_node(on_echo: &str) -> Option<Place> {
    let place = has(Tool::Python).then(Place::new)?;
    let text = format!(
        "import os, select
here = os.path.dirname(sys.argv[0])
def compute():
    # Only in simulated time, which keeps the run in real time cheap.
    if 'TracerPid:\\t0' not in open('/proc/self/status').read():
        open(here + '/computing', 'w').close()
        while True:
            pass
def poll():
    # In real time on a busy machine, as many calls of sched_yield would outlast the client's timeout.
    for _ in range(4200):
        select.select([], [], [], 0)
for line in map(json.loads, sys.stdin):
    body = line['body']
    if body['type'] == 'init':
        last = body['node_ids'][-1]
    elif line['dest'] == last:
        {on_echo}
    body = {{'type': body['type'] + '_ok', 'in_reply_to': body['msg_id'], 'echo': body.get('echo')}}
    print(json.dumps({{'src': line['dest'], 'dest': line['src'], 'body': body}}), flush=True)
"
    );
    write_python_node(&place.path("node.py"), &text);
    Some(place)
}

const TEST: &str =
    "test -w echo --node-count 2 --rate 20 --time-limit 1 --seed 1 --no-plots --bin node.py";
const COMPUTES_AND_FAILS: &str = "compute(); body['echo'] = 'wrong'";

/// Returns a server, and Python code that connects to it. That ends simulated time sooner than `compute()` does.
fn server_and_client() -> (TcpListener, String) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = server.local_addr().unwrap().port();
    (
        server,
        format!("__import__('socket').create_connection(('127.0.0.1', {port})).close()"),
    )
}

fn command(place: &Place, line: &str) -> Command {
    place.bench(&line.split_whitespace().collect::<Vec<_>>())
}

fn run(place: &Place, line: &str) -> Output {
    command(place, line).output().unwrap()
}

/// Counts the runs in the store, without the link `latest`.
fn stored_runs(place: &Place) -> usize {
    fs::read_dir(place.path("store/echo")).unwrap().count() - 1
}

#[test]
fn slow_a_test_that_falls_back_says_so_first_and_promises_no_repetition() {
    let Some(place) = place_with_node(COMPUTES_AND_FAILS) else {
        return;
    };
    let output = run(&place, TEST);
    let said = stdout(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.starts_with("Nodes run in real time, since node n1 cannot run in "),
        "{said}"
    );
    assert_eq!(said.matches("simulated time").count(), 1, "{said}");
    assert_eq!(said.matches("Running in").count(), 1, "{said}");
    let again = said
        .lines()
        .find_map(|line| line.strip_prefix("  Rerun:   "));
    assert!(
        again.unwrap().ends_with("--real-time") && !said.contains("Replay:"),
        "{said}"
    );
    assert!(
        fs::read_to_string(place.path("store/latest/run.html"))
            .unwrap()
            .contains("--real-time")
    );
    assert_eq!(stored_runs(&place), 1);
}

#[test]
fn json_has_the_clock_of_a_test_that_fell_back() {
    let (_server, connects) = server_and_client();
    let Some(place) = place_with_node(&format!("{connects}; body['echo'] = 'wrong'")) else {
        return;
    };
    let json: Json =
        serde_json::from_slice(&run(&place, &format!("{TEST} --format json")).stdout).unwrap();
    assert!(
        json["clock"] == "real" && json["repeats"] == false,
        "{json}"
    );
    assert!(
        json["fallback"]
            .as_str()
            .unwrap()
            .contains("cannot run in simulated time"),
        "{json}"
    );
    assert!(
        json["repeat"].as_str().unwrap().ends_with("--real-time"),
        "{json}"
    );
}

#[test]
fn a_node_that_connects_to_a_server_falls_back_and_the_simulated_engine_refuses_it() {
    let (server, connects) = server_and_client();
    let port = server.local_addr().unwrap().port();
    let Some(place) = place_with_node(&connects) else {
        return;
    };
    let output = run(&place, TEST);
    let (said, reason) = (
        stdout(&output),
        format!("it calls connect to reach 127.0.0.1:{port}"),
    );
    assert!(
        output.status.success() && said.lines().next().unwrap().contains(&reason),
        "{said}"
    );
    program(
        &place.path("node.py"),
        &format!("#!/usr/bin/env python3\n{connects}\n"),
    );
    let refused = run(&place, "sweep -w echo --engine simulated --bin node.py");
    assert!(
        !refused.status.success() && stderr(&refused).contains(&reason),
        "{}",
        stderr(&refused)
    );
}

#[test]
fn a_failure_of_a_node_that_polls_is_decided_in_real_time() {
    let Some(place) = place_with_node("poll(); body['echo'] = 'wrong'") else {
        return;
    };
    let output = run(&place, &TEST.replace("--rate 20", "--rate 4"));
    let said = stdout(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.starts_with("Nodes run in real time") && said.contains("it polls without sleeping"),
        "{said}"
    );
}

#[test]
fn soak_repeats_in_real_time_the_very_run_in_which_a_polling_node_crashed() {
    let Some(place) = place_with_node("poll(); sys.exit(3)") else {
        return;
    };
    let output = run(
        &place,
        "soak -w echo --node-count 1 --runs 1 --jobs 1 --bin node.py",
    );
    let said = stdout(&output);
    assert!(
        output.status.code() == Some(1) && said.contains("--seed 0 --real-time"),
        "{said}"
    );
}

#[test]
fn slow_nodes_that_share_a_locked_file_stay_simulated_and_repeat() {
    let Some(place) = has(Tool::Python).then(Place::new) else {
        return;
    };
    let text = "#!/usr/bin/env python3
import fcntl, json, os, sys, time
for line in map(json.loads, sys.stdin):
    body = {'type': line['body']['type'] + '_ok', 'in_reply_to': line['body']['msg_id']}
    with open(os.path.dirname(sys.argv[0]) + '/counter', 'a') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        time.sleep(0.01)
        if body['type'] == 'generate_ok':
            file.write('x'), file.flush()
            body['id'] = file.tell()
    print(json.dumps({'src': line['dest'], 'dest': line['src'], 'body': body}), flush=True)
";
    program(&place.path("node.py"), text);
    let history = || {
        let flags =
            "-w unique-ids --node-count 3 --rate 80 --availability total --time-limit 1 --seed 1";
        let output = run(&place, &format!("test {flags} --no-plots --bin node.py"));
        let said = stdout(&output);
        assert!(
            output.status.success() && said.starts_with("Nodes run in simulated time"),
            "{said}"
        );
        fs::remove_file(place.path("counter")).unwrap();
        fs::read_to_string(place.path("store/latest/history.edn")).unwrap()
    };
    assert_eq!(history(), history());
}

#[test]
fn only_an_exclusive_lock_makes_the_nodes_take_turns() {
    let Some(place) = has(Tool::Python).then(Place::new) else {
        return;
    };
    for (kind, takes_turns) in [("LOCK_SH", false), ("LOCK_EX", true)] {
        let text = format!(
            "#!/usr/bin/env python3
import fcntl, json, sys
with open(sys.argv[0]) as file:
    fcntl.flock(file, fcntl.{kind})
for line in map(json.loads, sys.stdin):
    body = dict(line['body'], type=line['body']['type'] + '_ok', in_reply_to=line['body']['msg_id'])
    body.pop('node_id', None), body.pop('node_ids', None)
    print(json.dumps(dict(src=line['dest'], dest=line['src'], body=body)), flush=True)
"
        );
        program(&place.path("node.py"), &text);

        let output = run(
            &place,
            "test -w echo --node-count 2 --time-limit 1 --seed 1 --no-plots --bin node.py",
        );
        assert!(output.status.success(), "{}", stdout(&output));
        let log = fs::read_to_string(place.path("store/latest/jepsen.log")).unwrap();
        assert_eq!(
            log.contains("one node running at a time"),
            takes_turns,
            "{kind}"
        );
    }
}

#[test]
fn a_signal_prevents_the_fallback() {
    let Some(place) = place_with_node("compute()") else {
        return;
    };
    let child = command(&place, TEST)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let began = Instant::now();
    while !place.path("computing").exists() && began.elapsed() < Duration::from_secs(30) {
        std::thread::sleep(Duration::from_millis(10));
    }
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let output = child.wait_with_output().unwrap();
    let said = stdout(&output);
    assert!(
        output.status.code() == Some(130) && !said.contains("in real time, since"),
        "{said}"
    );
}

#[test]
fn slow_doctor_and_auto_predict_a_fallback_at_the_first_operation() {
    let Some(place) = place_with_node("compute()") else {
        return;
    };
    let said = stdout(&run(
        &place,
        "doctor --engine simulated -w echo --bin node.py",
    ));
    assert!(
        said.contains("note  clock: this node runs in real time, since node n1 "),
        "{said}"
    );
    let (_server, connects) = server_and_client();
    let Some(place) = place_with_node(&connects) else {
        return;
    };
    let swept = run(
        &place,
        "sweep -w echo --bin node.py --node-count 2 --time-limit 1s --batch-timeout 1 --runs 1",
    );
    assert!(
        stderr(&swept).starts_with("node: node.py\nengine: real time ("),
        "{}",
        stderr(&swept)
    );
}

#[test]
fn slow_a_sweep_records_each_clock_and_warns_of_a_mixed_series() {
    let (_server, connects) = server_and_client();
    let on_echo = format!("os.environ['BATCH_TIMEOUT_MS'] == '2' and {connects}");
    let Some(place) = place_with_node(&on_echo) else {
        return;
    };
    let sweep = "sweep -w echo --bin node.py --out out --node-count 1 --time-limit 1s --rate 20 --latency 0 \
                 --batch-timeout 1,2 --runs 1 --seed 1 --jobs 1";
    let output = run(&place, &format!("{sweep} --engine simulated"));
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(
        stderr(&output).contains("ran in real time, since "),
        "{}",
        stderr(&output)
    );
    let mut clocks: Vec<_> = place
        .records()
        .iter()
        .map(|record| (record.batch_timeout_ms(), record.measured.clock))
        .collect();
    clocks.sort_by_key(|(timeout, _)| *timeout);
    assert_eq!(
        clocks,
        [
            (Some(1), Some(ClockKind::Simulated)),
            (Some(2), Some(ClockKind::Real))
        ]
    );
    let resumed = run(&place, &format!("{sweep} --engine auto"));
    assert!(resumed.status.success(), "{}", stderr(&resumed));
    let files = ["out/summary.md", "out/report.html"]
        .map(|name| fs::read_to_string(place.path(name)).unwrap());
    let printed = [
        stdout(&output),
        stdout(&resumed),
        stderr(&run(&place, "compare out out")),
    ];
    for text in files.iter().chain(&printed) {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            text.contains("1 of 2 runs fell back to real time, so the series mixes two clocks"),
            "{text}"
        );
    }
}

#[test]
fn slow_a_failed_test_promises_repetition_only_if_a_second_run_agrees() {
    let reads_a_file =
        "log = open(here + '/log', 'a'); body['echo'] = log.tell(); print(file=log, flush=True)";
    for (on_echo, repeats) in [
        ("body['echo'] = 'wrong'", true),
        ("sys.exit(3)", true),
        (reads_a_file, false),
    ] {
        let Some(place) = place_with_node(on_echo) else {
            return;
        };
        let said = stdout(&run(&place, TEST));
        assert_eq!(said.contains("  Replay:  "), repeats, "{said}");
        assert_eq!(
            said.contains("This run does not repeat"),
            !repeats,
            "{said}"
        );
        assert_eq!(stored_runs(&place), 1);
        let latest = place.path("store/latest").canonicalize().unwrap();
        assert!(
            said.contains(&format!("Running in {}", latest.display())),
            "{said}"
        );
    }
}

/// Docker's default seccomp profile refuses this argument of personality(2).
#[test]
fn address_randomisation_that_cannot_be_disabled_is_reported_once() {
    const REFUSE_PERSONALITY: &str = "import ctypes, os, struct, sys
personality = {'x86_64': 135, 'aarch64': 92}[os.uname().machine]
load_number, equals, result, eperm, allow = 0x20, 0x15, 0x06, 0x50001, 0x7fff0000
code = [(load_number, 0, 0, 0), (equals, 0, 1, personality), (result, 0, 0, eperm), (result, 0, 0, allow)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *one) for one in code))
prctl, no_new_privs, seccomp = ctypes.CDLL(None).prctl, 38, 22
assert prctl(no_new_privs, 1, 0, 0, 0) == 0
assert prctl(seccomp, 2, struct.pack('HP', 4, ctypes.addressof(code)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])";
    let Some(place) = place_with_node("pass") else {
        return;
    };
    for line in [
        &format!("{TEST} --test-count 2"),
        "doctor --engine simulated",
    ] {
        let mut python = Command::new("python3");
        python
            .args(["-c", REFUSE_PERSONALITY, &called()])
            .args(line.split(' '))
            .current_dir(&place.0);
        let said = stdout(&python.output().unwrap());
        assert_eq!(
            said.matches("address randomisation cannot be switched off")
                .count(),
            1,
            "{said}"
        );
        assert!(
            said.contains("add --security-opt seccomp=unconfined"),
            "{said}"
        );
    }
}
