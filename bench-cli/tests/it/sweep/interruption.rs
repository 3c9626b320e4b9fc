//! Sweeps that are cut short by signals, deadlines or a killed supervisor. No process may survive, and no
//! finished row may be lost.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bench_data::record::Status;

use crate::common::{
    self, Place, is_gone_soon, is_running, kill, seeded, start_stuck_sweep, stderr,
};

/// Starts a sweep whose second run hangs. Returns it with the process id of that run's node.
fn hanging(place: &Place, args: &[&str]) -> (Child, String) {
    start_stuck_sweep(place, "hang", args)
}

#[test]
fn slow_a_late_run_keeps_its_files_until_its_repetition_has_finished() {
    let place = Place::new();
    let resume = || {
        let flags = ["--batch-timeout", "50,100,200", "--runs", "1"];
        let output = place.sweep(&flags).output().unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
    };
    let row = || {
        let mut rows = place.records().into_iter();
        rows.find(|row| row.batch_timeout_ms() == Some(100))
            .unwrap()
    };
    let log = || place.path("out").join(row().measured.log);
    resume();
    let mut rows = place.records();
    for row in rows
        .iter_mut()
        .filter(|row| row.batch_timeout_ms() == Some(100))
    {
        (row.measured.late, row.measured.timer_p99) = (Some(true), Some(Duration::from_millis(60)));
    }
    common::write_csv(&place.path("out/sweep.csv"), &rows);

    let (mut sweep, _) = hanging(&place, &[]);
    kill("INT", &sweep.id().to_string());
    sweep.wait().unwrap();
    let kept = log();
    assert!(row().is_ok() && kept.is_file());
    assert!(kept.with_file_name("store/latest/results.edn").is_file());

    resume();
    assert!(!row().is_late() && log().is_file());
    assert!(!kept.with_file_name("").exists());
}

#[test]
fn slow_an_interrupted_sweep_keeps_its_rows_and_leaves_no_process() {
    for signal in ["INT", "TERM", "HUP"] {
        let place = Place::new();
        let (mut sweep, node) = hanging(&place, &[]);
        let pid = sweep.id().to_string();
        assert!(
            Command::new("kill")
                .args([&format!("-{signal}"), &pid])
                .status()
                .unwrap()
                .success()
        );
        assert_eq!(sweep.wait().unwrap().code(), Some(130), "{signal}");
        assert!(!is_running(&node), "{signal}");
        let ended: Vec<u64> = place
            .records()
            .iter()
            .map(|row| row.batch_timeout_ms().unwrap())
            .collect();
        assert_eq!(ended, [50], "{signal}");
        let said: Vec<String> = BufReader::new(sweep.stderr.take().unwrap())
            .lines()
            .map(Result::unwrap)
            .collect();
        let [.., kept, command] = &said[..] else {
            panic!("{said:?}")
        };
        assert!(kept.contains("1 of 3 runs is in out/sweep.csv"), "{said:?}");
        // The printed command resumes the sweep.
        let mut again = seeded("sh");
        again
            .args(["-c", command])
            .current_dir(place.0.path())
            .env("PATH", common::tools());
        let again = again.output().unwrap();
        assert!(again.status.success(), "{}", stderr(&again));
        let ended: Vec<u64> = place
            .records()
            .iter()
            .map(|row| row.batch_timeout_ms().unwrap())
            .collect();
        assert_eq!(ended, [50, 100, 200], "{signal}");
    }
}

/// Starts a sweep in a Slurm job, and returns once a signal has ended its second run.
fn lose_a_node_in_a_job(place: &Place) -> Child {
    let started = place.path("started");
    assert!(
        Command::new("mkfifo")
            .arg(&started)
            .status()
            .unwrap()
            .success()
    );
    let sweep = place
        .sweep(&["--batch-timeout", "50,100", "--runs", "1"])
        .envs([("FAKE_100", "terminated"), ("SLURM_JOB_ID", "7")])
        .env("FAKE_STARTED", &started)
        .stderr(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    assert!(is_gone_soon(fs::read_to_string(&started).unwrap().trim()));
    sweep
}

fn statuses(place: &Place) -> Vec<Status> {
    place
        .records()
        .iter()
        .map(|row| row.measured.status)
        .collect()
}

#[test]
fn a_node_that_slurm_ends_just_before_its_sweep_has_not_crashed() {
    let place = Place::new();
    let mut sweep = lose_a_node_in_a_job(&place);
    std::thread::sleep(Duration::from_millis(500));
    kill("TERM", &sweep.id().to_string());
    assert_eq!(sweep.wait().unwrap().code(), Some(130));
    assert_eq!(statuses(&place), [Status::Ok]);
}

#[test]
fn a_node_that_dies_in_a_slurm_job_that_goes_on_has_crashed() {
    let place = Place::new();
    assert_eq!(lose_a_node_in_a_job(&place).wait().unwrap().code(), Some(1));
    assert_eq!(statuses(&place), [Status::Ok, Status::Crashed]);
}

/// `nohup` starts a program with SIGHUP ignored.
#[test]
fn an_inherited_ignore_of_sighup_is_respected() {
    let place = Place::new();
    let started = place.path("started");
    assert!(
        Command::new("mkfifo")
            .arg(&started)
            .status()
            .unwrap()
            .success()
    );
    let sweep = place.sweep(&["--batch-timeout", "50,100", "--runs", "1"]);
    let mut sweep = seeded("sh")
        .args(["-c", "trap '' HUP; exec \"$0\" \"$@\""])
        .arg(sweep.get_program())
        .args(sweep.get_args())
        .current_dir(place.0.path())
        .env("PATH", common::tools())
        .envs([("FAKE_100", "hang"), ("RUST_LOG", "info")])
        .env("FAKE_STARTED", &started)
        .stderr(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    fs::read_to_string(&started).unwrap();
    let pid = sweep.id().to_string();
    kill("HUP", &pid);
    kill("TERM", &pid);
    assert_eq!(sweep.wait().unwrap().code(), Some(130));
    let lines: Vec<String> = BufReader::new(sweep.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap)
        .collect();
    // Only SIGTERM may have been logged as a request to stop.
    assert_eq!(
        lines
            .iter()
            .filter(|line| line.contains("asked to stop"))
            .count(),
        1,
        "{lines:?}"
    );
}

#[test]
fn a_run_that_hangs_is_killed_at_its_deadline_and_recorded() {
    let place = Place::new();
    let (mut sweep, node) = hanging(&place, &["--run-timeout", "4s"]);
    assert_eq!(sweep.wait().unwrap().code(), Some(1));
    assert!(!is_running(&node));
    let rows = place.records();
    assert_eq!(
        rows.iter()
            .map(|row| row.measured.status)
            .collect::<Vec<_>>(),
        [Status::Ok, Status::TimedOut, Status::Ok]
    );
    assert!(
        rows[1].measured.reason.starts_with("killed after 4 s"),
        "{}",
        rows[1].measured.reason
    );
}

#[test]
fn a_sweep_that_is_killed_leaves_no_process() {
    let place = Place::new();
    let (mut sweep, node) = hanging(&place, &[]);
    sweep.kill().unwrap();
    sweep.wait().unwrap();
    assert!(
        is_gone_soon(&node),
        "the node {node} has outlived the sweep"
    );
    assert_eq!(place.records().len(), 1);
}

#[test]
fn nodes_that_do_not_end_at_the_first_signal_are_killed_later() {
    let place = Place::new();
    let (mut sweep, node) = start_stuck_sweep(&place, "stubborn", &[]);
    kill("INT", &sweep.id().to_string());
    assert_eq!(sweep.wait().unwrap().code(), Some(130));
    assert!(is_gone_soon(&node));
}

#[test]
fn a_second_signal_ends_a_simulated_run_of_the_bundled_node_and_keeps_the_rows() {
    let place = Place::new();
    // The second run would take minutes.
    let flags = "sweep --engine simulated --batch-timeout 100 --time-limit 1,20000 --runs 1 --jobs 1 --out out";
    let mut sweep = place.bench(&Vec::from_iter(flags.split(' ')));
    let mut sweep = sweep
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut screen = BufReader::new(sweep.stderr.take().unwrap()).lines();

    for awaited in ["[1/2]", "press Ctrl-C again"] {
        assert!(
            screen.any(|line| line.unwrap().contains(awaited)),
            "{awaited}"
        );
        // Only a run that has begun can ignore a signal.
        std::thread::sleep(Duration::from_millis(200));
        kill("INT", &sweep.id().to_string());
    }

    assert_eq!(sweep.wait().unwrap().code(), Some(130));
    assert_eq!(statuses(&place), [Status::Ok]);
}

/// Lists the ids of the child processes of `pid`.
#[cfg(linux)]
fn children(pid: u32) -> Vec<String> {
    let output = Command::new("ps")
        .args(["-o", "pid=", "--ppid", &pid.to_string()])
        .output()
        .unwrap();
    common::stdout(&output)
        .split_whitespace()
        .map(str::to_owned)
        .collect()
}

/// Kills a sweep and all its guard processes, so that nothing cleans up its nodes.
#[cfg(linux)]
fn kill_with_guards(sweep: &mut Child) {
    let guard = |pid: &String| {
        fs::read_to_string(format!("/proc/{pid}/comm"))
            .is_ok_and(|name| name.trim() == "bench-guard")
    };
    let of_sweep = children(sweep.id());
    let of_runs = of_sweep
        .iter()
        .flat_map(|run| children(run.parse().unwrap()));
    let guards: Vec<String> = of_sweep
        .iter()
        .cloned()
        .chain(of_runs)
        .filter(guard)
        .collect();
    assert!(!guards.is_empty());
    for guard in &guards {
        kill("KILL", guard);
    }
    sweep.kill().unwrap();
    sweep.wait().unwrap();
}

#[cfg(linux)]
#[test]
fn slow_nodes_that_outlive_a_sweep_and_its_guard_are_ended_by_the_next_start() {
    let place = Place::new();
    let (mut sweep, node) = hanging(&place, &[]);
    kill_with_guards(&mut sweep);
    assert!(is_running(&node), "somebody else has cleaned up");
    // A sweep into another folder leaves the node alone.
    let args = ["--batch-timeout", "50,100,200", "--runs", "1"];
    let elsewhere = [
        "sweep",
        "--engine",
        "simulated",
        "--batch-timeout",
        "50",
        "--out",
        "elsewhere",
    ];
    assert!(place.bench(&elsewhere).status().unwrap().success());
    assert!(is_running(&node));
    let again = place.sweep(&args).output().unwrap();
    assert!(again.status.success(), "{}", stderr(&again));
    let said = stderr(&again);
    assert!(said.contains(" that an earlier, killed run in "), "{said}");
    assert!(said.contains("1 of 3 runs is done already"), "{said}");
    assert!(!is_running(&node));
    assert_eq!(place.records().len(), 3);
}

#[cfg(linux)]
#[test]
fn slow_nodes_that_outlive_an_embedded_run_and_all_guards_are_ended_by_the_next_start() {
    let place = Place::new();
    let pids = place.path("pids");
    // The node answers nothing, never reads stdin, and ignores signals.
    let node = "#!/bin/sh\ntrap '' TERM HUP INT\necho $$ >>\"$PIDS\"\nexec sleep 1000\n";
    common::program(&place.path("node.sh"), node);
    let sweep = |timeout: &str| {
        let mut sweep = place.bench(&[
            "sweep",
            "--engine",
            "embedded",
            "--out",
            "out",
            "--node-count",
            "3",
        ]);
        sweep.args([
            "--bin",
            "node.sh",
            "--runs",
            "1",
            "--batch-timeout",
            "50",
            "--skip-preflight",
            "--run-timeout",
            timeout,
        ]);
        sweep.env("PIDS", &pids).stdout(Stdio::null());
        sweep
    };
    let mut killed = sweep("100s").spawn().unwrap();
    let running = || {
        let said = fs::read_to_string(&pids).unwrap_or_default();
        said.lines()
            .filter(|pid| is_running(pid))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let begin = Instant::now();
    while running().len() < 3 {
        assert!(
            begin.elapsed() < Duration::from_secs(60),
            "nodes do not start"
        );
        std::thread::sleep(Duration::from_millis(50));
    }
    let run = children(killed.id())
        .into_iter()
        .find(|pid| !children(pid.parse().unwrap()).is_empty())
        .unwrap();
    kill_with_guards(&mut killed);
    kill("KILL", &run);
    let nodes = running();
    assert_eq!(nodes.len(), 3);
    let again = sweep("1s").output().unwrap();
    assert!(
        stderr(&again).contains("ended 3 processes that an earlier, killed run"),
        "{}",
        stderr(&again)
    );
    for node in nodes {
        assert!(!is_running(&node));
    }
}

#[cfg(linux)]
#[test]
fn a_process_that_leaves_its_group_does_not_outlive_its_run() {
    let place = Place::new();
    let started = place.path("started");
    let output = place
        .sweep(&["--batch-timeout", "50", "--runs", "1"])
        .env("FAKE_50", "stray")
        .env("FAKE_STARTED", &started)
        .env("RUST_LOG", "warn")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    // The stray process is killed when its run ends, not only when the guard exits.
    assert!(
        stderr(&output).contains("left by the run in "),
        "{}",
        stderr(&output)
    );
    let stray = fs::read_to_string(&started).unwrap();
    assert!(is_gone_soon(stray.trim()), "{stray}");
}

#[test]
fn a_run_is_retried_if_maelstrom_lost_replies_but_not_if_nodes_were_silent() {
    for (case, ended, attempts) in [("unheard", Status::Ok, 2), ("silent", Status::Invalid, 1)] {
        let place = Place::new();
        let output = place
            .sweep(&[
                "--batch-timeout",
                "50",
                "--runs",
                "1",
                "--node-count",
                "3",
                "-v",
            ])
            .env("FAKE_50", case)
            .env("FAKE_STARTED", place.path("started"))
            .output()
            .unwrap();
        let row = &place.records()[0];
        assert_eq!(
            (row.measured.status, row.measured.attempts),
            (ended, attempts),
            "{case}: {}",
            stderr(&output)
        );
        let said = common::stdout(&output);
        let rate = match case {
            "unheard" => "1 of 1 run correct, 1 of them after a retry",
            _ => "0 of 1 run correct",
        };
        assert!(said.contains(rate), "{said}");
    }
}

#[test]
fn slow_rust_log_shows_runs_and_processes() {
    let run = |level: Option<&str>, args: &[&str]| {
        let place = Place::new();
        let mut sweep = place.sweep(&["--batch-timeout", "50,200", "--runs", "1"]);
        sweep
            .args(args)
            .env("FAKE_50", "hang")
            .env("FAKE_STARTED", "/dev/null");
        match level {
            Some(level) => sweep.env("RUST_LOG", level),
            None => sweep.env_remove("RUST_LOG"),
        };
        stderr(&sweep.args(["--run-timeout", "500ms"]).output().unwrap())
    };
    let silent = run(None, &["-q"]);
    assert!(!silent.contains("bench_sweep::"), "{silent}");
    let info = run(Some("info"), &["-q"]);
    for part in [
        "INFO  bench_sweep::campaign::sweep::scheduler: run cat 50 ms #1 starts\n",
        "has reached its deadline\n",
        "run cat 50 ms #1 has ended, attempts: 1, timed-out killed after 0 s",
        "run cat 200 ms #1 has ended, attempts: 1, ok",
    ] {
        assert!(info.contains(part), "{part}: {info}");
    }
    assert!(!info.contains("DEBUG"), "{info}");
    let debug = run(Some("bench_runner::process=debug"), &[]);
    assert!(
        debug.contains("DEBUG bench_runner::process::group: started process group "),
        "{debug}"
    );
    assert!(
        debug.contains("DEBUG bench_runner::process::group: ending process group "),
        "{debug}"
    );
    assert!(!debug.contains("scheduler"), "{debug}");
}
