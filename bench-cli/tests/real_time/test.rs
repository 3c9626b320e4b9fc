//! `bench-cli test --real-time`: exit statuses, files, timing, and cleanup of processes.
//!
//! The runs of one test execute in parallel. Most nodes are copies of `node.py`, whose file name selects its
//! misbehaviour.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Output, Stdio};
use std::time::{Duration, Instant};

use bench_harness::edn::Value;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::common::scripts::copy_misbehaving_node;
use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, built_node, fixture_node, fixtures, is_gone_soon, program, seeded};

/// A running test and its temporary working directory.
struct Started {
    directory: TempDir,
    child: Child,
}

fn start(manner: &str, flags: &[&str]) -> Started {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let bin = directory.path().join(format!("{manner}.py"));
    copy_misbehaving_node(&bin);
    start_bin(directory, &bin, 3, flags)
}

fn start_bin(directory: TempDir, bin: &Path, nodes: usize, flags: &[&str]) -> Started {
    let child = bench_cli()
        .args([
            "test",
            "--real-time",
            "-w",
            "broadcast",
            "--node-count",
            &nodes.to_string(),
            "--bin",
        ])
        .arg(bin)
        .args(flags)
        .current_dir(directory.path())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("a started run");
    Started { directory, child }
}

impl Started {
    fn finish(self) -> (Output, TempDir) {
        (
            self.child.wait_with_output().expect("a finished run"),
            self.directory,
        )
    }
}

fn store(directory: &TempDir, name: &str) -> PathBuf {
    directory.path().join("store/latest").join(name)
}

/// The node's behaviour, more flags, the exit status, a text on stdout, and a text in `results.edn`.
const MANNERS: &[(&str, &[&str], i32, &str, &str)] = &[
    ("good", &[], 0, "Everything looks good!", ":msgs-per-op"),
    (
        "dup",
        &[],
        0,
        "Everything looks good!",
        ":duplicated-count 0",
    ),
    (
        "badjson",
        &[],
        0,
        "not well-formed JSON: this is not json",
        ":valid? true}",
    ),
    (
        "baddest",
        &[],
        0,
        "to \"n99\", which is not on the network",
        ":valid? true}",
    ),
    ("service", &[], 0, "Everything looks good!", ":fail-count 0"),
    ("error", &[], 0, "Everything looks good!", ":fail-count"),
    (
        "error",
        &["--availability", "0.9"],
        1,
        "Analysis invalid!",
        ":availability {:valid? false",
    ),
    ("lost", &[], 1, "Analysis invalid!", ":lost-latencies"),
    ("nil", &[], 1, "Analysis invalid!", ":lost-latencies"),
    ("empty", &[], 1, "Analysis invalid!", ":lost-count"),
    (
        "wrongshape",
        &[],
        1,
        "Analysis invalid!",
        "messages is missing",
    ),
    (
        "good",
        &["--rate", "0"],
        2,
        "Errors occurred during analysis",
        ":attempt-count 0",
    ),
];

#[test]
fn slow_nodes_end_as_they_do_under_maelstrom() {
    if !has(Tool::Python) {
        return;
    }
    let common = [
        "--time-limit",
        "2",
        "--recovery",
        "1",
        "--rate",
        "20",
        "--seed",
        "1",
    ];
    let runs: Vec<Started> = MANNERS
        .iter()
        .map(|(manner, flags, ..)| start(manner, &[&common[..], flags].concat()))
        .collect();
    for (run, (manner, _, status, said, result)) in runs.into_iter().zip(MANNERS) {
        let (output, directory) = run.finish();
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(*status), "{manner}: {stdout}");
        assert!(
            stdout.contains(said),
            "{manner} should say {said:?}: {stdout}"
        );
        let results = fs::read_to_string(store(&directory, "results.edn")).expect("results");
        assert!(
            results.contains(result),
            "{manner} should result in {result:?}: {results}"
        );
        clojure_reader::edn::read_string(&results).expect("results that Clojure would read");
        bench_harness::edn::parse(&results).expect("results that this tool reads");
        for file in [
            "history.edn",
            "history.txt",
            "jepsen.log",
            "embedded.edn",
            "messages.svg",
            "run.html",
            "node-logs/n2.log",
            "timeline.html",
            "latency-raw.png",
            "latency-quantiles.png",
            "rate.png",
        ] {
            let length = fs::metadata(store(&directory, file)).expect("a file").len();
            assert!(length > 0, "{manner}: {file} is empty");
        }
        assert_eq!(
            fs::read_to_string(store(&directory, "node-logs/n2.log")).expect("a log"),
            "init n2\n"
        );
    }
}

#[test]
fn a_crash_ends_the_run_and_shows_the_last_output_of_the_node() {
    if !has(Tool::Python) {
        return;
    }
    let (output, directory) = start("crash", &["--time-limit", "60", "--rate", "100"]).finish();
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(255), "{stdout}");
    assert!(stdout.contains("crashed with exit status 3"), "{stdout}");
    assert!(
        stdout.contains("\"type\": \"init_ok\""),
        "the last lines of stdout: {stdout}"
    );
    assert!(
        stdout.contains("dying"),
        "the last lines of stderr: {stdout}"
    );
    assert!(store(&directory, "history.edn").exists());
    assert!(!store(&directory, "results.edn").exists());
}

#[test]
fn programs_that_cannot_be_run_are_named() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let directory = directory
        .path()
        .canonicalize()
        .expect("a path without links");
    let text = directory.join("node.txt");
    fs::write(&text, "not a program").expect("a written file");
    fs::set_permissions(&text, fs::Permissions::from_mode(0o644))
        .expect("a file that is not executable");
    for (bin, problem) in [
        (directory.join("nowhere"), "No such file"),
        (text, "Permission denied"),
    ] {
        let (output, run) =
            start_bin(tempfile::tempdir().expect("a directory"), &bin, 3, &[]).finish();
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(255), "{stdout}");
        let named = format!("cannot run {}", bin.display());
        assert!(
            stdout.contains(&named) && stdout.contains(problem),
            "{stdout}"
        );
        assert!(!store(&run, "results.edn").exists());
    }
}

/// 25 nodes need more than a hundred file descriptors.
#[test]
fn the_runner_raises_its_soft_limit_on_open_files() {
    let run = |limit: &str, status: i32| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let bin = directory.path().join("node.sh");
        // The node crashes at `topology`, which is sent once all nodes are launched.
        let reply = r#"s/.*"src":\("[^"]*"\).*"dest":\("[^"]*"\).*/{"src":\2,"dest":\1,"body":{"type":"init_ok","in_reply_to":1}}/"#;
        program(
            &bin,
            &format!(
                "#!/bin/sh\nread -r init\necho \"$init\" | sed '{reply}'\nread -r topology\nexit 3\n"
            ),
        );
        let output = seeded("sh")
            .args(["-c", &format!("ulimit {limit} 64; exec \"$0\" \"$@\"")])
            .arg(env!("CARGO_BIN_EXE_bench-cli"))
            .args([
                "test",
                "--real-time",
                "-w",
                "broadcast",
                "--node-count",
                "25",
                "--bin",
            ])
            .arg(&bin)
            .current_dir(directory.path())
            .stdin(Stdio::null())
            .output()
            .expect("a run");
        assert_eq!(output.status.code(), Some(status));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let raised = run("-Sn", 255);
    assert!(raised.contains("crashed with exit status 3"), "{raised}");
    // A hard limit that is too low is the machine's fault, not the node's.
    let refused = run("-n", 253);
    assert!(refused.contains("Too many open files"), "{refused}");
    assert!(
        refused.contains("allow more files") && !refused.contains("--bin must name"),
        "{refused}"
    );
}

/// The times of a run of the bundled node with 1 s of operations and 10 s of recovery.
#[derive(Debug)]
struct Timing {
    took: Duration,
    set_up: Duration,
    /// The mean and the longest wait of a request, each behind at most one message with a latency of 100 ms.
    request_delay: [Duration; 2],
    max_lateness: Duration,
}

fn time_a_run() -> Timing {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let node = built_node();
    assert!(node.exists(), "{} is missing: cargo build", node.display());
    let began = Instant::now();
    let flags = [
        "--rate",
        "100",
        "--time-limit",
        "1",
        "--latency",
        "100",
        "--seed",
        "1",
    ];
    let (output, directory) = start_bin(directory, &node, 25, &flags).finish();
    let took = began.elapsed();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stdout)
    );
    let measured =
        fs::read_to_string(store(&directory, "embedded.edn")).expect("what the runner measured");
    let measured = bench_harness::edn::parse(&measured).expect("EDN");
    let micros = |path: &[&str]| {
        let micros = measured.at(path).and_then(Value::as_int).expect("a number");
        Duration::from_micros(u64::try_from(micros).expect("at least 0"))
    };
    Timing {
        took,
        set_up: micros(&[":set-up-us"]),
        request_delay: [":mean", ":max"].map(|key| micros(&[":request-delay-us", key])),
        max_lateness: micros(&[":timer-lateness-us", ":max"]),
    }
}

#[test]
fn a_run_takes_its_time_and_requests_wait_behind_one_message() {
    let timing @ Timing {
        took,
        set_up,
        request_delay: [mean, max],
        max_lateness,
    } = time_a_run();
    assert!(took >= set_up + Duration::from_secs(11), "{timing:?}");
    assert!(mean > Duration::from_millis(1) && mean < max, "{timing:?}");
    // Both the message and the request may be late.
    let longest = Duration::from_millis(110) + 2 * max_lateness;
    assert!(
        (Duration::from_millis(50)..=longest).contains(&max),
        "{timing:?}"
    );
}

#[test]
#[ignore = "needs an idle machine: make timing"]
fn timing_a_run_starts_at_once_and_takes_no_longer_than_it_must() {
    let timing @ Timing {
        took,
        set_up,
        request_delay: [_, max],
        ..
    } = time_a_run();
    assert!(
        set_up < Duration::from_secs(2) && took - set_up < Duration::from_secs(12),
        "{timing:?}"
    );
    assert!(max <= Duration::from_millis(110), "{timing:?}");
}

/// A node that sends to all nodes as soon as it starts.
const EAGER_NODE: &str = r#"#!/bin/sh
for i in $(seq 0 24); do echo "{\"src\":\"n0\",\"dest\":\"n$i\",\"body\":{\"type\":\"hello\"}}"; done
exec python3 "$1"
"#;

#[test]
fn slow_nodes_get_messages_sent_before_their_launch() {
    if !has(Tool::Python) {
        return;
    }
    let directory = tempfile::tempdir().expect("a temporary directory");
    let bin = directory.path().join("node.sh");
    program(&bin, EAGER_NODE);
    let script = fixtures().join("nodes/node.py");
    let flags = [
        "--time-limit",
        "1",
        "--recovery",
        "1",
        "--seed",
        "1",
        "--",
        script.to_str().expect("a path in UTF-8"),
    ];
    let (output, directory) = start_bin(directory, &bin, 25, &flags).finish();
    assert_eq!(
        output.status.code(),
        Some(0),
        "{}",
        String::from_utf8_lossy(&output.stdout)
    );
    let results = fs::read_to_string(store(&directory, "results.edn")).expect("results");
    let results = bench_harness::edn::parse(&results).expect("EDN");
    let count = |key: &str| {
        results
            .at(&[":net", ":servers", key])
            .and_then(Value::as_int)
            .expect("a number")
    };
    assert!(count(":send-count") >= 25 * 25);
    assert_eq!(count(":recv-count"), count(":send-count"));
}

/// A node with a child process that outlives its input. It writes both process ids to stderr.
const NODE_WITH_CHILD: &str = "#!/bin/sh
sleep 1000 &
echo $$ $! >&2
exec python3 \"$1\"
";

#[test]
fn signals_end_a_run_and_leave_nothing_behind() {
    if !has(Tool::Python) {
        return;
    }
    for (signal, status) in [(Signal::INT, 130), (Signal::TERM, 143), (Signal::HUP, 129)] {
        let run = start_with_children();
        kill_process(Pid::from_child(&run.child), signal).expect("a sent signal");
        let (output, directory) = run.finish();
        assert_eq!(output.status.code(), Some(status));
        assert!(
            store(&directory, "history.edn").exists() && !store(&directory, "results.edn").exists()
        );
        let pids = said_pids(&directory);
        assert_eq!(pids.len(), 6);
        for pid in pids {
            assert!(is_gone(pid), "process {pid:?} is left");
        }
    }
}

fn is_gone(pid: Pid) -> bool {
    is_gone_soon(&pid.as_raw_nonzero().to_string())
}

/// Starts a run of [`NODE_WITH_CHILD`], and waits until operations begin.
fn start_with_children() -> Started {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let bin = directory.path().join("node.sh");
    program(&bin, NODE_WITH_CHILD);
    let script = fixtures().join("nodes/node.py");
    let script = script.to_str().expect("a path in UTF-8");
    let mut run = start_bin(directory, &bin, 3, &["--time-limit", "60", "--", script]);
    let mut lines = BufReader::new(run.child.stdout.as_mut().expect("its stdout")).lines();
    let begun = lines.any(|line| line.expect("a line").ends_with("operations begin"));
    assert!(begun, "operations do not begin");
    run
}

/// Reads the process ids that each [`NODE_WITH_CHILD`] wrote to its log.
fn said_pids(directory: &TempDir) -> Vec<Pid> {
    let log = |node| {
        fs::read_to_string(store(directory, &format!("node-logs/{node}.log"))).expect("a log")
    };
    let first_line = |log: String| {
        log.lines()
            .next()
            .expect("a line with process ids")
            .to_owned()
    };
    let pid =
        |text: &str| Pid::from_raw(text.parse().expect("a process id")).expect("a positive number");
    let pids = |node| {
        first_line(log(node))
            .split_whitespace()
            .map(pid)
            .collect::<Vec<_>>()
    };
    ["n0", "n1", "n2"].into_iter().flat_map(pids).collect()
}

#[test]
fn a_run_that_is_killed_leaves_nothing_behind() {
    if !has(Tool::Python) {
        return;
    }
    let run = start_with_children();
    kill_process(Pid::from_child(&run.child), Signal::KILL).expect("a sent signal");
    // This would block if a surviving process held the run's stdout open.
    let (output, directory) = run.finish();
    assert_eq!(output.status.code(), None);
    let pids = said_pids(&directory);
    assert_eq!(pids.len(), 6);
    for pid in pids {
        assert!(is_gone(pid), "process {pid:?} is left");
    }
}

/// The script of a node, the exit status, and a text on stdout. `$1` is a correct node.
///
/// How long a flood takes depends on the machine, so none delays a reply. One that is harmless ends by creating `$2`.
const HOSTILE: &[(&str, i32, &str)] = &[
    (
        r#"(head -c 30000000 /dev/zero >&2; : >"$2") & exec python3 "$1""#,
        0,
        "Everything looks good!",
    ),
    (
        r#"(yes 'all work and no play' | head -c 5000000 >&2; : >"$2") & exec python3 "$1""#,
        0,
        "Everything looks good!",
    ),
    (
        r#"printf '\377\376{}\n'; exec python3 "$1""#,
        255,
        "which was not well-formed JSON",
    ),
    (
        r#"yes 'all work and no play' | head -c 5000000; exec python3 "$1""#,
        255,
        "which was not well-formed JSON",
    ),
    (
        "SET_UP; head -c 300000000 /dev/zero; sleep 1000",
        253,
        "wrote a line of more than 128 MiB",
    ),
    (
        "exec 0<&- 1>&-; sleep 1000",
        255,
        "expected node n0 to respond to init",
    ),
];

/// Runs a node of [`HOSTILE`] for `seconds`. Returns what was printed, and whether a harmless flood has ended.
fn run_hostile(script: &str, seconds: u32) -> (Output, bool) {
    let directory = tempfile::Builder::new()
        .prefix("où 测试 ")
        .tempdir()
        .expect("a directory");
    let (bin, flooded) = (
        directory.path().join("my node.sh"),
        directory.path().join("flooded"),
    );
    let cat = fs::read_to_string(fixture_node("cat")).expect("a node");
    let set_up = cat.replace("exec cat >/dev/null", ":");
    program(
        &bin,
        &format!(
            "#!/bin/sh\n{}\n",
            script.replace("SET_UP", set_up.trim_end())
        ),
    );
    // Limits the address space, in kB, on systems that support it.
    let output = seeded("sh")
        .args(["-c", "ulimit -v 700000 2>/dev/null; exec \"$0\" \"$@\""])
        .arg(env!("CARGO_BIN_EXE_bench-cli"))
        .args(
            "test --real-time -w broadcast --node-count 1 --recovery 1 --rate 20 --time-limit"
                .split(' '),
        )
        .arg(seconds.to_string())
        // This seed begins with a broadcast. A slow run that had only reads could not be judged.
        .args(["--seed", "2", "--bin"])
        .args([bin, "--".into(), fixture_node("node.py"), flooded.clone()])
        .current_dir(directory.path())
        .stdin(Stdio::null())
        .output()
        .expect("a finished run");
    (output, flooded.exists())
}

#[test]
fn slow_hostile_output_is_reported_within_bounded_memory() {
    if !has(Tool::Python) {
        return;
    }
    let check = |&(script, status, said): &(&str, i32, &str)| {
        // A run that must be aborted does not reach its time limit.
        for seconds in if status == 0 { &[1, 8, 64][..] } else { &[600] } {
            let (output, has_flooded) = run_hostile(script, *seconds);
            let stdout = String::from_utf8_lossy(&output.stdout);
            let shown: String = stdout.chars().take(3000).collect();
            assert_eq!(output.status.code(), Some(status), "{script}: {shown}");
            assert!(
                stdout.contains(said),
                "{script} should say {said:?}: {shown}"
            );
            assert!(
                stdout.len() < 100_000,
                "{script}: {} bytes on the terminal",
                stdout.len()
            );
            if status != 0 || has_flooded {
                return;
            }
        }
        panic!("{script}: the runner does not read the flood");
    };
    std::thread::scope(|scope| {
        HOSTILE
            .iter()
            .for_each(|case| drop(scope.spawn(|| check(case))))
    });
}
