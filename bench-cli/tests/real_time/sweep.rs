//! `sweep --engine embedded`: verdicts on unusual nodes, the choice of parallelism, and a forced stop.
//!
//! `test`, `sweep` and `doctor` must agree on each node among the fixtures. The runs of one test execute in
//! parallel.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::common::tool::{Tool, has};
use crate::common::{
    Place, Started, fixture_node, fixtures, is_gone_soon, kill, program, start, start_stuck_sweep,
    start_test, stderr, stdout,
};

/// Each node among the fixtures, the exit status of `test`, and the error if the node cannot be initialised.
const NODES: [(&str, i32, Option<&str>); 16] = [
    ("batching.py", 0, None),
    ("carriage_return", 255, Some("carriage return")),
    // Answers `init`, and nothing after that.
    ("cat", 1, None),
    ("gossip.py", 0, None),
    ("hello_first.py", 0, None),
    ("kv_in_init.py", 0, None),
    ("kv_store.py", 0, None),
    ("loose_json.py", 0, None),
    (
        "no_interpreter",
        255,
        Some("the interpreter /no/such/python3"),
    ),
    ("no_shebang", 0, None),
    ("node.py", 0, None),
    ("null_id.py", 255, Some("id is null")),
    ("polls_service.py", 0, None),
    ("relative_path", 255, Some("can't open file")),
    ("silent", 255, Some("within 10")),
    ("stubborn.py", 255, Some("error (code 10)")),
];

fn start_sweep(bin: &Path) -> Started {
    start_sweep_for(bin, "1s")
}

fn start_sweep_for(bin: &Path, time_limit: &str) -> Started {
    let bin = bin.display().to_string();
    // The seed is fixed because one run in a thousand has no broadcast among its ten operations.
    let flags = "--engine embedded --batch-timeout 50 --runs 1 --node-count 1 --rate 10 \
                 --latency 5ms --recovery 1s --seed 1 --out out";
    start(
        &[
            &["sweep", "--bin", &bin, "--time-limit", time_limit][..],
            &flags.split_whitespace().collect::<Vec<_>>(),
        ]
        .concat(),
    )
}

/// Reads the sweep's only row, as a map from column to cell.
fn row(folder: &TempDir) -> BTreeMap<String, String> {
    let mut reader = csv::Reader::from_path(folder.path().join("out/sweep.csv")).expect("a sweep");
    let mut rows = reader.deserialize();
    let row = rows.next().expect("a row").expect("a readable row");
    assert!(rows.next().is_none());
    row
}

#[test]
fn slow_every_node_gets_the_same_verdict_from_test_sweep_and_doctor() {
    if !has(Tool::Python) {
        return;
    }
    let mut there: Vec<String> = bench_evidence::listing::paths(&fixtures().join("nodes"))
        .iter()
        .filter(|path| path.is_file())
        .map(|path| {
            path.file_name()
                .expect("a name")
                .to_string_lossy()
                .into_owned()
        })
        .collect();
    there.sort();
    assert_eq!(there, NODES.map(|(name, ..)| name));

    let started = NODES.map(|(name, ..)| {
        let bin = fixture_node(name);
        let doctor = start(&["doctor", "--bin", &bin.display().to_string()]);
        (
            start_test(&bin, &["--node-count", "1", "--time-limit", "1"]),
            start_sweep(&bin),
            doctor,
        )
    });
    let mut different = Vec::new();
    for ((name, status, refusal), (test, sweep, doctor)) in NODES.into_iter().zip(started) {
        let (test, _store) = test.finish();
        let (sweep, out) = sweep.finish();
        let (doctor, _) = doctor.finish();
        let (test_says, sweep_says, doctor_says) = (stdout(&test), stderr(&sweep), stdout(&doctor));
        let finding = doctor_says
            .lines()
            .find(|line| line.contains(" node: "))
            .unwrap_or_default()
            .to_owned();
        let agree = match refusal {
            Some(refusal) => {
                sweep.status.code() == Some(1)
                    && ["error: your node does not", "every run would fail"]
                        .iter()
                        .any(|text| sweep_says.contains(text))
                    && finding.starts_with("FAULT")
                    && [&test_says, &sweep_says, &finding]
                        .iter()
                        .all(|said| said.contains(refusal))
            }
            None => {
                let expected = if status == 0 { "ok" } else { "invalid" };
                sweep.status.code() == Some(i32::from(status != 0))
                    && row(&out)
                        .get("status")
                        .is_some_and(|status| status == expected)
                    && finding.starts_with("ok")
            }
        };
        if test.status.code() != Some(status) || !agree {
            different.push(format!(
                "{name}: test ends with {:?}:\n{test_says}\nsweep ends with {:?}:\n{sweep_says}\ndoctor: {finding}",
                test.status.code(),
                sweep.status.code()
            ));
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n\n"));
}

#[test]
fn files_that_are_not_programs_are_explained_with_the_fix() {
    let folder = tempfile::tempdir().expect("a folder");
    let directory = folder.path().display().to_string();
    let (doctor, _) = start(&["doctor", "--bin", &directory]).finish();
    let finding = stdout(&doctor);
    assert!(
        finding.contains("is a directory") && !finding.contains("chmod"),
        "{finding}"
    );
    let (sweep, _) = start_sweep(folder.path()).finish();
    assert!(
        stderr(&sweep).contains("is a directory"),
        "{}",
        stderr(&sweep)
    );
}

/// Exceeding a limit of the runner counts neither as the node's failure nor as ok.
#[test]
fn slow_a_run_that_the_runner_cuts_short_has_its_own_status() {
    let folder = tempfile::tempdir().expect("a folder");
    let bin = folder.path().join("endless");
    let mut text = fs::read_to_string(fixture_node("cat"))
        .expect("a node")
        .replace("exec cat >/dev/null", "");
    // One line of 140 MB; the limit is 128 MiB. It ends the run, however long it takes to write.
    text.push_str("head -c 140000000 /dev/zero | tr '\\0' x\nexec cat >/dev/null\n");
    program(&bin, &text);
    let (output, _) = start_test(&bin, &["--node-count", "1", "--time-limit", "600"]).finish();
    assert_eq!(output.status.code(), Some(253), "{}", stdout(&output));
    assert!(
        stdout(&output)
            .contains("though real Maelstrom may: node n0 wrote a line of more than 128 MiB")
    );
    let (output, folder) = start_sweep_for(&bin, "600s").finish();
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let row = row(&folder);
    assert_eq!(row["status"], "runner-failed");
    assert!(row["reason"].contains("128 MiB"), "{row:?}");
}

/// Sweeps a cheap node and one that keeps a core busy. Returns for each the cores of a run, and the size of a launch group.
fn paces(size: &str) -> [(f64, usize); 2] {
    let batching = fixtures().join("nodes/batching.py");
    let busy = format!(
        "#!/usr/bin/env python3\nimport threading\n\
         threading.Thread(target=lambda: [None for _ in iter(int, 1)], daemon=True).start()\n\
         exec(open({batching:?}).read())\n"
    );
    [format!("#!/bin/sh\nexec {batching:?}\n"), busy].map(|text| {
        let place = Place::new();
        program(&place.path("node"), &text);
        let flags = "sweep --engine embedded --out out --batch-timeout 50,100 --runs 1 --rate 5 --recovery 1s --bin node";
        let mut sweep = place.bench(&flags.split_whitespace().collect::<Vec<_>>());
        let shown = stderr(&sweep.args(size.split(' ')).output().unwrap());
        assert!(shown.contains("2 runs, the first one alone, to see how many"), "{shown}");
        let line = shown.lines().find_map(|line| line.strip_prefix("a run takes ")).expect(&shown);
        let pace = line.strip_suffix(" at a time for now; --jobs sets another number").expect(line);
        let (cores, jobs) = pace.split_once(" cores: ").unwrap();
        (cores.parse().unwrap(), jobs.parse().unwrap())
    })
}

/// CPU-bound nodes would inflate each other's latencies, so fewer of them run at a time.
#[test]
fn slow_the_cost_of_a_run_decides_how_many_run_in_parallel() {
    if has(Tool::Python) {
        let [cheap, busy] = paces("--node-count 1 --time-limit 1s --skip-preflight");
        assert!(cheap.0 < busy.0 && cheap.1 >= busy.1, "{cheap:?} {busy:?}");
    }
}

#[test]
#[ignore = "needs an idle machine: make timing"]
fn timing_busy_nodes_get_the_cores_that_they_use() {
    let [cheap, busy] = paces("--node-count 4 --time-limit 3s");
    assert!(
        cheap.1 > 1 && busy.1 <= (bench_evidence::parallel::cores().get() / 4).max(1),
        "{cheap:?} {busy:?}"
    );
}

/// Sends two signals to a sweep whose node ignores SIGTERM. Returns how long the sweep took after the second.
fn signal_twice(first: &str, second: &str) -> Duration {
    let place = Place::new();
    let (mut sweep, node) = start_stuck_sweep(&place, "stubborn", &[]);
    let pid = sweep.id().to_string();
    kill(first, &pid);
    let mut said = BufReader::new(sweep.stderr.take().unwrap());
    let mut line = String::new();
    while !line.contains("press Ctrl-C again to quit now") {
        line.clear();
        assert_ne!(
            said.read_line(&mut line).unwrap(),
            0,
            "it says nothing of a second signal"
        );
    }
    let begin = Instant::now();
    kill(second, &pid);
    assert_eq!(sweep.wait().unwrap().code(), Some(130), "{first} {second}");
    let took = begin.elapsed();
    assert!(is_gone_soon(&node), "{first} {second}");
    assert_eq!(place.records().len(), 1);
    // After one signal alone, the sweep would wait for the node, and then write its summary.
    assert!(!place.path("out/summary.md").exists(), "{first} {second}");
    took
}

#[test]
fn a_second_signal_stops_nodes_that_do_not_end_at_the_first() {
    signal_twice("INT", "INT");
    signal_twice("TERM", "HUP");
}

#[test]
#[ignore = "needs an idle machine: make timing"]
fn timing_a_second_signal_does_not_wait_for_the_node() {
    assert!(signal_twice("INT", "INT") < Duration::from_secs(4));
}
