//! A program that runs ahead through the system call buffer does exactly what it does with pipes.
#![cfg(simulated)]

#[path = "../common/mod.rs"]
mod common;

use std::process::Command;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng as _, SeedableRng as _};
use simtime::{
    Input, LaunchOptions, Lookahead, LookaheadProgress, Machine, Output, Program, Shortcut,
};

use self::common::{Built, GO_PIE, has};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/buffer");
const MS: u64 = 1_000_000;

/// Lines for `commands.go`, each with its time.
type Script = Vec<(u64, Vec<u8>)>;

/// Draws a script in which one command in four is from `rare`, and which ends the program.
fn script(seed: u64, rare: &[&str]) -> Script {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut below = |bound: usize| rng.next_u32() as usize % bound;
    let mut at = 10 * MS;
    let mut line = |is_last| {
        at += 1 + [below(20_000), below(2_000_000), below(20_000_000)][below(3)] as u64;
        let name = if below(4) == 0 {
            rare[below(rare.len())]
        } else {
            "echo"
        };
        let padding = " ".repeat(if name == "long" {
            [5_000, 30_000, 40_000, 100_000][below(4)]
        } else {
            0
        });
        let name = if is_last {
            "exit"
        } else {
            name.trim_start_matches("long")
        };
        (
            at,
            format!(
                "{} {}{padding}\n",
                if name.is_empty() { "echo" } else { name },
                below(80)
            )
            .into_bytes(),
        )
    };
    (0..=150).map(|index| line(index == 150)).collect()
}

/// Runs a script, either a wake-up at a time or up to `window` ahead. Returns the output and the number of calls.
fn run(
    built: &Built,
    script: &Script,
    window: Option<u64>,
    disabled: &[Shortcut],
) -> (Vec<Output>, usize) {
    let machine = Machine::default();
    machine.disable(disabled.iter().copied());
    let options = LaunchOptions {
        seed: 1,
        machine,
        ..LaunchOptions::default()
    };
    let mut command = Command::new(built.with("")[0]);
    command.env_clear();
    let mut program = Program::with_options(command, options).expect("a simulated program");
    let delays: Vec<u64> = (0..100_000).map(|index| index * 37_003 % 400_000).collect();
    let (mut script, mut delays, mut all, mut calls) = (&script[..], &delays[..], Vec::new(), 0);
    let mut now = 0;
    while program.status().is_none() {
        let deadline = program.next_deadline().unwrap_or(u64::MAX);
        now = script
            .first()
            .map_or(u64::MAX, |(at, _)| *at)
            .min(deadline.saturating_add(delays[0]))
            .max(now);
        delays = &delays[usize::from(deadline <= now)..];
        let mut inputs = script.iter().map(|(at, bytes)| Input { at: *at, bytes });
        let progress = match window {
            Some(window) => program.run_ahead(
                now,
                Lookahead {
                    inputs,
                    until: now + window,
                    timer_delays: delays,
                },
            ),
            None => {
                let due = inputs
                    .next()
                    .filter(|input| input.at <= now)
                    .inspect(|input| program.write(input.bytes));
                program.run(now).map(|outputs| LookaheadProgress {
                    now,
                    inputs: usize::from(due.is_some()),
                    timers: 0,
                    outputs,
                })
            }
        };
        let progress = progress.expect("a simulated program");
        (now, script, delays) = (
            progress.now,
            &script[progress.inputs..],
            &delays[progress.timers..],
        );
        all.extend(progress.outputs);
        calls += 1;
    }
    assert_eq!(
        (
            program.status().and_then(|status| status.code()),
            script.len()
        ),
        (Some(3), 0)
    );
    (all, calls)
}

/// Compares the outputs with and without running ahead. Returns the share of calls that remains with it.
fn compare(built: &Built, seed: u64, rare: &[&str]) -> f64 {
    let script = script(seed, rare);
    let (expected, all_calls) = run(built, &script, None, &[]);
    let calls = [0, 5 * MS, 1_000 * MS].map(|window| {
        let (outputs, calls) = run(built, &script, Some(window), &[]);
        let show = |output: &Output| {
            let start = String::from_utf8_lossy(&output.bytes[..output.bytes.len().min(200)]);
            format!(
                "{} {:?} {} {start}",
                output.at,
                output.stream,
                output.bytes.len()
            )
        };
        let difference = outputs
            .iter()
            .zip(&expected)
            .find(|(output, expected)| output != expected);
        assert_eq!(
            difference.map(|(output, expected)| [output, expected].map(show)),
            None,
            "{rare:?} {seed} {window}"
        );
        assert_eq!(outputs.len(), expected.len());
        calls
    });
    calls[2] as f64 / all_calls as f64
}

#[test]
fn slow_messages_and_timers_need_few_stops() {
    if !has("go") {
        return;
    }
    for (name, compiler) in [
        ("plain", "go build"),
        ("stripped", "go build -ldflags=-s"),
        ("pie", GO_PIE),
    ] {
        let share = compare(&Built::new(name, compiler, "commands.go"), 1, &["timer"]);
        assert!(
            share < 0.3 || cfg!(target_arch = "aarch64"),
            "{name}: {share}"
        );
    }
}

#[test]
fn slow_every_other_call_ends_the_buffering_without_a_trace() {
    if !has("go") {
        return;
    }
    let built = Built::new("calls", "go build", "commands.go");
    let all = [
        "println", "write", "long", "timer", "sleep", "cpu", "spin", "pipe", "collect", "child",
        "signal", "redirect",
    ];
    let rounds = std::env::var("ROUNDS").map_or(1, |rounds| rounds.parse().expect("a number"));
    for seed in 0..rounds {
        for command in all {
            compare(&built, seed, &[command]);
        }
        compare(&built, seed, &all[..all.len() - 1]);
    }
}

#[test]
fn shortcuts_are_off_on_request_and_for_an_unknown_version_of_go() {
    if !has("go") {
        return;
    }
    let built = Built::new("switches", "go build", "commands.go");
    let script = script(1, &["flags"]);
    // Returns whether the program runs ahead through the buffer, and whether its stdin is non-blocking.
    let observe = |disabled: &[Shortcut]| {
        let (outputs, calls) = run(&built, &script, Some(1_000 * MS), disabled);
        let says = |text| {
            outputs
                .iter()
                .any(|output| String::from_utf8_lossy(&output.bytes).contains(text))
        };
        assert_ne!(says("non-blocking true"), says("non-blocking false"));
        (
            calls < run(&built, &script, None, disabled).1,
            says("non-blocking true"),
        )
    };
    assert_eq!(observe(&[]), (cfg!(target_arch = "x86_64"), true));
    assert_eq!(observe(&[Shortcut::Buffer]), (false, true));
    assert_eq!(observe(&[Shortcut::GoStdin]), (false, false));
    assert_eq!(
        observe(&Shortcut::all().collect::<Vec<_>>()),
        (false, false)
    );

    let mut sed = Command::new("sed");
    sed.args(["-i", r"s/go1\.[0-9][0-9]/go1.99/g", built.with("")[0]])
        .env("LC_ALL", "C");
    assert!(sed.status().expect("sed").success());
    assert_eq!(observe(&[]), (false, false));
}

#[test]
fn slow_threads_that_wake_each_other_through_the_table_run_as_they_do_with_stops() {
    let built = Built::new("handover", "cc -O1 -fPIE -pie -pthread", "handover.c");
    let mut script = script(1, &["echo"]);
    script[140].1 = b"busy\n".to_vec();

    let (mut with_table, _) = run(&built, &script, None, &[]);
    let (with_stops, _) = run(&built, &script, None, &[Shortcut::Wake]);
    let is_hooked = with_table
        .pop_if(|output| output.bytes == b"hooked\n")
        .is_some();
    assert_eq!(
        is_hooked,
        cfg!(all(target_arch = "x86_64", target_env = "gnu"))
    );
    assert!(with_stops.len() > 100 && with_table == with_stops);
}
