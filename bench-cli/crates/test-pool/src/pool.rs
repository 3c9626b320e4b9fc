//! Keeps a number of tests running until all have ended, and ends those that hang.

use std::collections::HashMap;
use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::os::unix::process::CommandExt as _;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use rustix::process::{Pid, Signal, WaitOptions, kill_process_group, wait};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::list::Test;
use crate::verdict::TestVerdict;

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A test that has ended.
#[derive(Default)]
pub struct EndedTest {
    pub name: String,
    pub verdict: TestVerdict,
    /// Its stdout and stderr.
    pub output: String,
    pub elapsed: Duration,
    /// With that of its child processes.
    pub processor_time: Duration,
}

/// A test that leads a process group, so that it can be ended with all that it has started.
struct Running {
    name: String,
    /// Unlike a pipe, a file needs no reader, and a leftover child cannot keep the pool waiting.
    output: File,
    began: Instant,
    has_timed_out: bool,
}

/// Runs `tests` in their order, `width` at a time and each for at most `timeout`, and prints a line for each.
///
/// The slowest tests come first. So that there is progress to show meanwhile, one of several slots takes its tests from
/// the end of the list.
pub fn run(tests: Vec<Test>, width: usize, timeout: Duration) -> anyhow::Result<Vec<EndedTest>> {
    // A terminal sends these only to the pool's own group.
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP])?;
    let total = tests.len();
    let mut waiting = tests.into_iter();
    let mut running = HashMap::new();
    let mut taken_from_end = None;
    let mut outcomes = Vec::new();
    while outcomes.len() < total {
        if signals.pending().next().is_some() {
            bail!("interrupted during:{}", terminate_all(&running));
        }

        let end_slot_is_free = taken_from_end.is_none_or(|pid| !running.contains_key(&pid));
        if width > 1
            && end_slot_is_free
            && let Some(test) = waiting.next_back()
        {
            let (pid, started) = start(test)?;
            running.insert(pid, started);
            taken_from_end = Some(pid);
        }
        for test in waiting.by_ref().take(width - running.len()) {
            let (pid, started) = start(test)?;
            running.insert(pid, started);
        }

        kill_overdue(&mut running, timeout);
        match collect_one(&mut running)? {
            Some(outcome) => {
                print_outcome(&outcome, outcomes.len() + 1, total);
                outcomes.push(outcome);
            }
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
    Ok(outcomes)
}

fn start(Test { name, mut command }: Test) -> anyhow::Result<(Pid, Running)> {
    let output = tempfile::tempfile()?;
    command
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output.try_clone()?)
        .process_group(0);
    let child = command
        .spawn()
        .with_context(|| format!("cannot start {name}"))?;
    Ok((
        Pid::from_child(&child),
        Running {
            name,
            output,
            began: Instant::now(),
            has_timed_out: false,
        },
    ))
}

/// Returns the names of the tests, each on a new line.
fn terminate_all(running: &HashMap<Pid, Running>) -> String {
    let mut names = String::new();
    for (group, test) in running {
        // It may have just ended.
        let _ = kill_process_group(*group, Signal::TERM);
        names += &format!("\n  {}", test.name);
    }
    names
}

fn kill_overdue(running: &mut HashMap<Pid, Running>, timeout: Duration) {
    for (group, test) in running {
        if !test.has_timed_out && test.began.elapsed() > timeout {
            test.has_timed_out = kill_process_group(*group, Signal::KILL).is_ok();
        }
    }
}

/// Returns the outcome of a test that has ended, without waiting for one.
fn collect_one(running: &mut HashMap<Pid, Running>) -> anyhow::Result<Option<EndedTest>> {
    let before = processor_time_of_ended_children()?;
    let Some((pid, status)) = wait(WaitOptions::NOHANG)? else {
        return Ok(None);
    };
    let Some(mut test) = running.remove(&pid) else {
        return Ok(None);
    };
    let mut bytes = Vec::new();
    test.output.rewind()?;
    test.output.read_to_end(&mut bytes)?;
    let output = String::from_utf8_lossy(&bytes).into_owned();
    let verdict = if test.has_timed_out {
        TestVerdict::TimedOut
    } else {
        TestVerdict::from_exit(status.exit_status() == Some(0), &output)
    };
    Ok(Some(EndedTest {
        name: test.name,
        verdict,
        output,
        elapsed: test.began.elapsed(),
        processor_time: processor_time_of_ended_children()? - before,
    }))
}

fn print_outcome(outcome: &EndedTest, number: usize, total: usize) {
    let seconds = outcome.processor_time.as_secs_f64();
    println!(
        "{number:4}/{total} {:7} {seconds:5.1} s  {}",
        outcome.verdict.word(),
        outcome.name
    );
    if outcome.verdict.is_failure() {
        println!("{}", outcome.output);
    }
}

fn processor_time_of_ended_children() -> anyhow::Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros(
        (usage.user_time() + usage.system_time())
            .num_microseconds()
            .unsigned_abs(),
    ))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn shell(script: &str) -> Test {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Test {
            name: script.to_owned(),
            command,
        }
    }

    /// One test for all cases, since a pool collects every child of its process.
    #[test]
    fn only_exit_status_zero_passes_and_neither_a_failure_nor_a_hang_stops_another_test() {
        let tests = ["echo wrong >&2; exit 1", "kill -KILL $$", "echo right"].map(shell);
        let outcomes = run(tests.into(), 1, Duration::MAX).unwrap();
        let seen: Vec<_> = outcomes
            .iter()
            .map(|outcome| (outcome.verdict.word(), outcome.output.trim()))
            .collect();
        assert_eq!(seen, [("FAILED", "wrong"), ("FAILED", ""), ("ok", "right")]);

        // The pipe closes only when the child of each test has ended too.
        let (mut reader, writer) = std::io::pipe().unwrap();
        rustix::io::fcntl_setfd(&writer, rustix::io::FdFlags::empty()).unwrap();
        let tests = ["sleep 3600 & wait", "trap '' TERM; sleep 3600"].map(shell);
        let outcomes = run(tests.into(), 1, Duration::from_millis(100)).unwrap();
        drop(writer);
        assert_eq!(reader.read(&mut [0]).unwrap(), 0);
        assert_eq!(
            Vec::from_iter(outcomes.iter().map(|outcome| outcome.verdict.word())),
            ["TIMEOUT"; 2]
        );
    }
}
