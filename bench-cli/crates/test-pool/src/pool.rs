//! Keeps a number of tests running until all have ended.

use std::collections::HashMap;
use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use rustix::process::{Pid, WaitOptions, wait};

use crate::list::Test;

/// A test that has ended.
#[derive(Default)]
pub struct Outcome {
    pub name: String,
    pub has_passed: bool,
    /// Its stdout and stderr.
    pub output: String,
    pub elapsed: Duration,
    /// With that of its child processes.
    pub processor_time: Duration,
}

struct Running {
    name: String,
    /// Unlike a pipe, a file needs no reader, and a leftover child cannot keep the pool waiting.
    output: File,
    began: Instant,
}

/// Runs `tests` in their order, `width` at a time, and prints a line for each.
pub fn run(tests: Vec<Test>, width: usize) -> anyhow::Result<Vec<Outcome>> {
    let total = tests.len();
    let mut waiting = tests.into_iter();
    let mut running = HashMap::new();
    let mut outcomes = Vec::new();
    while outcomes.len() < total {
        for test in waiting.by_ref().take(width - running.len()) {
            let (pid, started) = start(test)?;
            running.insert(pid, started);
        }
        let Some(outcome) = await_any(&mut running)? else { continue };
        let verdict = if outcome.has_passed { "ok" } else { "FAILED" };
        let seconds = outcome.processor_time.as_secs_f64();
        println!("{:4}/{total} {verdict:6} {seconds:5.1} s  {}", outcomes.len() + 1, outcome.name);
        if !outcome.has_passed {
            println!("{}", outcome.output);
        }
        outcomes.push(outcome);
    }
    Ok(outcomes)
}

fn start(Test { name, mut command }: Test) -> anyhow::Result<(Pid, Running)> {
    let output = tempfile::tempfile()?;
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output.try_clone()?);
    let child = command.spawn().with_context(|| format!("cannot start {name}"))?;
    Ok((Pid::from_child(&child), Running { name, output, began: Instant::now() }))
}

/// Waits for a child to end. Returns `None` if that was no test.
fn await_any(running: &mut HashMap<Pid, Running>) -> anyhow::Result<Option<Outcome>> {
    let before = processor_time_of_ended_children()?;
    let (pid, status) = wait(WaitOptions::empty())?.context("no test is running")?;
    let Some(mut test) = running.remove(&pid) else { return Ok(None) };
    let mut output = Vec::new();
    test.output.rewind()?;
    test.output.read_to_end(&mut output)?;
    Ok(Some(Outcome {
        name: test.name,
        has_passed: status.exit_status() == Some(0),
        output: String::from_utf8_lossy(&output).into_owned(),
        elapsed: test.began.elapsed(),
        processor_time: processor_time_of_ended_children()? - before,
    }))
}

fn processor_time_of_ended_children() -> anyhow::Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros((usage.user_time() + usage.system_time()).num_microseconds().unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn only_exit_status_zero_passes_and_a_failure_stops_no_other_test() {
        let tests = ["echo wrong >&2; exit 1", "kill -KILL $$", "echo right"].map(|script| {
            let mut command = Command::new("sh");
            command.args(["-c", script]);
            Test { name: script.to_owned(), command }
        });
        let outcomes = run(tests.into(), 1).unwrap();
        let seen: Vec<_> =
            outcomes.iter().map(|outcome| (outcome.has_passed, outcome.output.trim())).collect();
        assert_eq!(seen, [(false, "wrong"), (false, ""), (true, "right")]);
    }
}
