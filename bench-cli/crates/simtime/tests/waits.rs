//! Programs that wait in all the ways that there are.
#![cfg(simulated)]

use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use simtime::{LaunchOptions, Machine, Output, Program, SimulationError, Stream};

const MS: u64 = 1_000_000;

/// The program of `waits.c`.
static WAITS: LazyLock<PathBuf> = LazyLock::new(|| {
    test_helpers::once::built_once(
        env!("CARGO_TARGET_TMPDIR"),
        "waits",
        include_str!("waits.c"),
        |program| {
            let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/waits.c");
            let built = Command::new("cc")
                .args(["-O2", "-pthread", source, "-o"])
                .arg(program)
                .status();
            assert!(built.expect("a C compiler").success());
        },
    )
});

fn start(way: &str, seed: u64) -> Program {
    let mut command = Command::new(&*WAITS);
    command.arg(way).env_clear();
    Program::start(command, 0, seed, false).expect("a simulated program")
}

/// Runs a program until this time. It gets a line every 250 ms.
fn run(program: &mut Program, until: u64) -> Result<Vec<Output>, SimulationError> {
    let mut output = program.run(0)?;
    let mut inputs = (0..).map(|line| (line * 250 + 50) * MS).peekable();
    loop {
        let input = *inputs.peek().expect("there is no last line");
        let now = program.next_deadline().unwrap_or(u64::MAX).min(input);
        if now > until {
            return Ok(output);
        }
        if now == input {
            inputs.next();
            program.write(b"hello\n");
        }
        output.extend(program.run(now)?);
    }
}

/// The lines of a program's output, with their times in milliseconds.
fn lines(output: &[Output]) -> Vec<(u64, String)> {
    let text = |output: &Output| String::from_utf8_lossy(&output.bytes).into_owned();
    let stdout = output
        .iter()
        .filter(|output| output.stream == Stream::Stdout);
    stdout
        .flat_map(|output| {
            text(output)
                .lines()
                .map(|line| (output.at / MS, line.to_owned()))
                .collect::<Vec<_>>()
        })
        .collect()
}

#[test]
fn every_way_to_wait_takes_simulated_time() {
    for way in ["select", "poll", "timerfd", "alarm", "sleep", "condition"] {
        let began = std::time::Instant::now();
        let output = run(&mut start(way, 1), 1_000 * MS).expect(way);
        let lines = lines(&output);
        let times = |text: &str| -> Vec<u64> {
            lines
                .iter()
                .filter(|(_, line)| line == text)
                .map(|(at, _)| *at)
                .collect()
        };
        assert_eq!(times("hello").len(), 4, "{way}: {lines:?}");
        assert!(
            times("hello")
                .iter()
                .zip([50, 300, 550, 800])
                .all(|(at, sent)| (sent..sent + 2).contains(at)),
            "{way}"
        );
        let ticks = times("tick");
        assert!((9..=10).contains(&ticks.len()), "{way}: {ticks:?}");
        assert!(
            ticks
                .iter()
                .zip(1..)
                .all(|(at, tick)| (tick * 100..tick * 100 + 3).contains(at)),
            "{way}: {ticks:?}"
        );
        println!("{way}: {:?}", began.elapsed());
    }
}

#[test]
fn a_bounded_busy_wait_takes_the_time_that_it_waits_for() {
    let output = run(&mut start("busy-wait", 1), 200 * MS).expect("a simulated program");
    let lines = lines(&output);
    std::assert_matches!(&*lines, [(50, _), (54..=56, tick)] if tick == "tick",
        "{lines:?}"
    );
}

#[test]
fn slow_a_program_that_spins_without_a_system_call_is_not_simulated() {
    let error = run(&mut start("flag", 1), 2_000 * MS).expect_err("a spinning thread");
    std::assert_matches!(&error, SimulationError::NotSimulated(text) if text.contains("without waiting"),
        "{error}"
    );
}

#[test]
fn a_program_that_polls_gets_its_input_at_once_and_its_ticks_within_a_step() {
    let lines = lines(&run(&mut start("clock", 1), 2_010 * MS).expect("a simulated program"));
    let times = |text: &str| -> Vec<u64> {
        lines
            .iter()
            .filter(|(_, line)| line == text)
            .map(|(at, _)| *at)
            .collect()
    };
    assert_eq!(
        times("hello"),
        [50, 300, 550, 800, 1_050, 1_300, 1_550, 1_800]
    );
    assert_eq!(times("tick").len(), 20, "{lines:?}");
    assert!(
        times("tick")
            .iter()
            .zip(1..)
            .all(|(at, tick)| (tick * 100..=tick * 100 + 1).contains(at)),
        "{lines:?}"
    );
    let output = run(&mut start("input", 1), 2_000 * MS).expect("a simulated program");
    assert_eq!(output.len(), 8);
}

#[test]
fn a_cancelled_machine_stops_a_thread_that_computes() {
    let machine = Machine::default();
    let mut command = Command::new(&*WAITS);
    command.arg("flag");
    let options = LaunchOptions {
        machine: machine.clone(),
        ..LaunchOptions::default()
    };
    let mut program = Program::with_options(command, options).expect("a simulated program");
    std::thread::spawn(move || machine.cancel());
    let error = program.run(0).expect_err("a cancelled program");
    assert!(error.to_string().contains("cancelled"), "{error}");
}

#[test]
fn slow_time_passes_for_a_program_that_is_never_idle() {
    let lines = lines(&run(&mut start("ping-pong", 1), 20 * MS).expect("a simulated program"));
    std::assert_matches!(&*lines, [(5..=7, tick)] if tick == "tick",
        "{lines:?}"
    );
}

#[test]
fn unsupported_calls_are_named() {
    for (way, reason) in [
        ("message-queue", "it calls msgget, which is not simulated"),
        ("tcp", "it calls connect to reach 127.0.0.1:"),
        ("io-uring", "it ends after calling io_uring_setup"),
    ] {
        let error = run(&mut start(way, 1), 100 * MS).expect_err(way);
        std::assert_matches!(&error, SimulationError::NotSimulated(text) if text.starts_with(reason),
            "{error}"
        );
    }
}

#[test]
fn a_calibration_loop_ends_and_the_process_id_follows_from_the_seed() {
    let pid = |seed| lines(&run(&mut start("calibration", seed), MS).expect("a simulated program"));
    assert_eq!(pid(1).len(), 1);
    assert_eq!(pid(1), pid(1));
    assert_ne!(pid(1), pid(2));
}

#[test]
fn output_may_be_longer_than_a_pipe() {
    let output = run(&mut start("long-lines", 1), 300 * MS).expect("a simulated program");
    let bytes: usize = output.iter().map(|output| output.bytes.len()).sum();
    assert_eq!(bytes, 2 * (300_000 + 6));
}

#[test]
fn processes_wait_for_their_children() {
    let output = run(&mut start("children", 1), 400 * MS).expect("a simulated program");
    let lines = lines(&output);
    std::assert_matches!(&*lines, [(50, _), (150, tick), (300, _), (400, _)] if tick == "tick",
        "{lines:?}"
    );
}

#[test]
fn the_seed_decides_the_order_of_threads() {
    let order =
        |seed| lines(&run(&mut start("threads", seed), 100 * MS).expect("a simulated program"));
    assert_eq!(order(1).len(), 1 + 12 + 1);
    assert_eq!(order(1), order(1));
    assert!((2..6).any(|seed| order(seed) != order(1)));
}

/// What a program wrote to its standard output and to a file before it was killed.
fn killed_after(outputs: u64) -> (String, String) {
    let folder = std::env::temp_dir().join(format!("outputs-{}-{outputs}", std::process::id()));
    std::fs::create_dir_all(&folder).expect("a folder");
    let mut command = Command::new("/bin/sh");
    command
        .args([
            "-c",
            "read x; echo 1; echo 2 >>log; echo 3; echo 4 >>log; read x",
        ])
        .current_dir(&folder);
    let mut program = Program::start(command, 0, 1, true).expect("a simulated program");
    program.run(0).expect("a running program");
    program.kill_after(Some(outputs));
    program.write(b"\n");
    let output = program.run(MS).expect("a program that ends");
    assert_eq!(
        program.status().and_then(|status| status.signal()),
        (outputs < 4).then_some(9),
        "{outputs}"
    );
    let log = std::fs::read_to_string(folder.join("log")).unwrap_or_default();
    std::fs::remove_dir_all(folder).expect("a folder");
    (
        lines(&output).into_iter().map(|(_, line)| line).collect(),
        log.replace('\n', ""),
    )
}

#[test]
fn a_program_can_be_killed_between_any_two_outputs() {
    let expected = [("", ""), ("1", ""), ("1", "2"), ("13", "2"), ("13", "24")];
    for (outputs, (stdout, log)) in (0..).zip(expected) {
        assert_eq!(
            killed_after(outputs),
            (stdout.to_owned(), log.to_owned()),
            "after {outputs}"
        );
    }
}

#[test]
fn a_program_that_cannot_run_is_an_error_of_its_own() {
    let error = Program::start(Command::new("/nowhere/node"), 0, 1, false).expect_err("no program");
    std::assert_matches!(&error, SimulationError::Start(error) if error.kind() == std::io::ErrorKind::NotFound,
        "{error}"
    );
}

#[test]
fn opening_a_named_pipe_waits_for_its_other_end() {
    // A compiler that starts meanwhile would briefly keep the pipe open.
    LazyLock::force(&WAITS);
    let fifo =
        PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("fifo-{}", std::process::id()));
    let script = "mkfifo $0; (sleep .1; echo a >$0) & cat $0; wait; (sleep .1; cat $0) & echo b >$0; wait; rm $0";
    let mut command = Command::new("/bin/sh");
    command.args(["-c", script]).arg(fifo);
    let mut program = Program::start(command, 0, 1, false).expect("a simulated program");
    let output = run(&mut program, 300 * MS).expect("a simulated program");
    assert_eq!(
        lines(&output),
        [(100, "a".to_owned()), (200, "b".to_owned())]
    );
}

#[test]
fn the_end_of_a_program_is_known() {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", "cat | (read x; echo $x; exit 3); exit 4"]);
    let mut program = Program::start(command, 0, 1, false).expect("a simulated program");
    program.run(0).expect("a running program");
    assert_eq!(program.status(), None);
    program.write(b"hello\n");
    let output = program.run(5 * MS).expect("a running program");
    assert_eq!(lines(&output), [(5, "hello".to_owned())]);
    program.write(b"\n");
    program.run(6 * MS).expect("a program that ends");
    assert_eq!(program.status().and_then(|status| status.code()), Some(4));
}

#[test]
fn input_that_does_not_fit_into_the_pipe_wakes_nobody() {
    let mut program = start("unread-input", 1);
    program.write(&[b'\n'; 100_000]);

    let output = run(&mut program, 1_000 * MS).expect("a simulated run");
    assert_eq!(lines(&output).len(), 1);
}
