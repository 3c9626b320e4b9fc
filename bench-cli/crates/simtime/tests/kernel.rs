//! The kernel is the specification: each case in `kernel/*.c` prints the same natively and simulated.
//!
//! `kernel/cases.h` says how to write a case.
#![cfg(simulated)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use simtime::{Program, Stream};

/// Simulated nanoseconds after which a case counts as hanging. Longer than any time-out in the cases.
const MAX_TIME: u64 = 120_000_000_000;

/// Returns what a case prints under the kernel's clock, and how it ends.
fn native(mut command: Command) -> String {
    let output = command
        .stdin(Stdio::piped())
        .output()
        .expect("a program that runs");
    let (stdout, stderr) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(
        output.status.success(),
        "{command:?} fails natively, {}:\n{stdout}{stderr}",
        output.status
    );
    format!("{stdout}{stderr}{}\n", output.status)
}

/// Returns what a case prints under the simulated clock, and how it ends.
fn simulated(command: Command) -> String {
    let mut now = 0;
    let mut program = Program::start(command, now, 1, false).expect("a simulated program");
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let end = loop {
        let outputs = match program.run(now) {
            Ok(outputs) => outputs,
            Err(error) => break format!("not simulated: {error}"),
        };
        for output in outputs {
            match output.stream {
                Stream::Stdout => stdout.extend(output.bytes),
                Stream::Stderr => stderr.extend(output.bytes),
            }
        }
        match (program.status(), program.next_deadline()) {
            (Some(status), _) => break status.to_string(),
            (None, None) => break "stuck".to_owned(),
            (None, Some(deadline)) if deadline > MAX_TIME => break "hanging".to_owned(),
            (None, Some(deadline)) => now = deadline,
        }
    };
    format!(
        "{}{}{end}\n",
        String::from_utf8_lossy(&stdout),
        String::from_utf8_lossy(&stderr)
    )
}

/// Lists the lines that differ, in pairs. Stops where the labels differ, as the lines no longer pair up.
fn differences(native: &str, simulated: &str) -> String {
    let mut text = String::new();
    for (native, simulated) in native
        .lines()
        .zip(simulated.lines())
        .filter(|(left, right)| left != right)
    {
        match (native.rsplit_once(" => "), simulated.rsplit_once(" => ")) {
            (Some((label, native)), Some((other, simulated))) if label == other => {
                text +=
                    &format!("  {label}\n    native:    {native}\n    simulated: {simulated}\n");
            }
            _ => return format!("{text}  native:    {native}\n  simulated: {simulated}\n"),
        }
    }
    text
}

/// Makes the tests take turns. A process that one of them starts briefly has the tracer's descriptors, and so
/// would keep the pipes of another's case open.
fn take_turn() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Compiles a program into a new folder, and returns both.
fn build(family: &str) -> (PathBuf, PathBuf) {
    let folder =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{family}-{}", std::process::id()));
    fs::create_dir_all(&folder).expect("a folder");
    let program = folder.join(family);
    let built = Command::new("cc")
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kernel"))
        .args([
            "-Wall",
            "-Wextra",
            "-pthread",
            &format!("{family}.c"),
            "-lrt",
            "-o",
        ])
        .arg(&program)
        .status();
    assert!(built.expect("a C compiler").success());
    (folder, program)
}

/// Runs each case in a process of its own, so that one that is stuck or refused hides no other.
fn compare(family: &str) {
    let _turn = take_turn();
    let (folder, program) = build(family);
    let cases = Command::new(&program)
        .output()
        .expect("a list of cases")
        .stdout;
    assert!(!cases.is_empty(), "{family}.c lists no cases");
    let cases: Vec<&str> = str::from_utf8(&cases)
        .expect("names in UTF-8")
        .lines()
        .collect();
    let command = |case: &str| {
        let own_folder = folder.join(format!("{case}.d"));
        fs::create_dir_all(&own_folder).expect("a folder");
        let mut command = Command::new(&program);
        command.arg(case).env_clear().current_dir(own_folder);
        command
    };
    // Natively, the cases mostly sleep, so they all run at once. They have ended before the first simulation starts.
    let expected: Vec<String> = thread::scope(|scope| {
        let runs: Vec<_> = cases
            .iter()
            .map(|case| scope.spawn(|| native(command(case))))
            .collect();
        runs.into_iter()
            .map(|run| run.join().expect("a case that passes natively"))
            .collect()
    });
    let mut report = String::new();
    for (case, native) in cases.iter().zip(expected) {
        let simulated = simulated(command(case));
        if native != simulated {
            report += &format!("{case}\n{}", differences(&native, &simulated));
        }
    }
    assert!(
        report.is_empty(),
        "cases of {} differ from the kernel:\n{report}",
        program.display()
    );
    fs::remove_dir_all(folder).expect("a folder");
}

#[test]
fn time() {
    compare("time");
}

#[test]
fn timer() {
    compare("timer");
}

#[test]
fn poll() {
    compare("poll");
}

#[test]
fn futex() {
    compare("futex");
}

#[test]
fn signal() {
    compare("signal");
}

#[test]
fn process() {
    compare("process");
}

#[test]
fn random() {
    compare("random");
}

#[test]
fn io() {
    compare("io");
}

#[test]
fn slow_descriptors_work_under_the_seccomp_profile_of_a_container() {
    let _turn = take_turn();
    let (folder, container) = build("container");
    let mut command = Command::new(container);
    command
        .arg(std::env::current_exe().expect("this test"))
        .args(["--exact", "io", "poll", "timer"]);
    let output = command.output().expect("a test that runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("ok. 3 passed"), "{text}");
    fs::remove_dir_all(folder).expect("a folder");
}
