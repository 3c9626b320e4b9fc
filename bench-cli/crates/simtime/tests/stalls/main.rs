//! Stalls, coverage and jumps of the wall clock.
#![cfg(simulated)]

#[path = "../common/mod.rs"]
mod common;

use std::collections::HashSet;
use std::path::Path;
use std::process::Command;

use simtime::{Coverage, LaunchOptions, Location, Machine, Program, Stall, StallEvent};

use self::common::{Built, GO_PIE, has};

const MS: u64 = 1_000_000;
const REQUESTS: u64 = 40;
const FIRST_REQUEST: u64 = 100 * MS;
const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stalls");

/// Returns the line of a source file that ends with a comment.
fn line(source: &str, comment: &str) -> Location {
    let text = std::fs::read_to_string(Path::new(SOURCES).join(source)).expect("a source file");
    let index = text
        .lines()
        .position(|line| line.ends_with(comment))
        .expect("the comment");
    format!("{source}:{}", index + 1)
        .parse()
        .expect("a location")
}

fn stall(location: &Location, from: u64, duration: u64) -> Stall {
    Stall {
        location: location.clone(),
        from,
        duration,
    }
}

#[derive(Debug, Default, PartialEq)]
struct Run {
    lines: Vec<(u64, String)>,
    events: Vec<StallEvent>,
}

impl Run {
    fn advance(&mut self, program: &mut Program, until: u64) {
        loop {
            let now = program
                .next_deadline()
                .map_or(until, |deadline| deadline.min(until));
            for output in program.run(now).expect("a simulated program") {
                let text = String::from_utf8_lossy(&output.bytes);
                self.lines
                    .extend(text.lines().map(|line| (output.at, line.to_owned())));
            }
            self.events.extend(program.take_stall_events());
            if now == until {
                return;
            }
        }
    }

    fn has_race(&self) -> bool {
        assert_eq!(self.lines.len() as u64, REQUESTS, "{self:?}");
        self.lines
            .iter()
            .map(|(_, id)| id)
            .collect::<HashSet<_>>()
            .len()
            < self.lines.len()
    }

    fn timeline(&self) -> String {
        self.lines
            .iter()
            .map(|(at, line)| format!("{line}@{}", at / MS))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

/// Sends a request every 2 ms, and waits for the answers.
fn run(words: &[&str], stalls: &[Stall], coverage: Option<&Coverage>) -> Run {
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).env_clear().current_dir(SOURCES);
    let (machine, coverage) = (Machine::default(), coverage.cloned());
    let options = LaunchOptions {
        seed: 1,
        has_stalls: true,
        coverage,
        machine: machine.clone(),
        ..LaunchOptions::default()
    };
    let mut program = Program::with_options(command, options).expect("a simulated program");
    stalls
        .iter()
        .enumerate()
        .for_each(|(index, stall)| program.add_stall(index, stall.clone()));
    let mut run = Run::default();
    for at in (0..REQUESTS).map(|request| FIRST_REQUEST + request * 2 * MS) {
        run.advance(&mut program, at);
        program.write(b"next\n");
        run.advance(&mut program, at);
    }
    run.advance(&mut program, 4_000 * MS);
    assert_eq!(machine.first_poller(), None);
    run
}

/// Measures coverage, and checks that doing so changes nothing.
fn cover(words: &[&str]) -> Coverage {
    let coverage = Coverage::default();
    let plain = run(words, &[], None);
    assert_eq!(run(words, &[], Some(&coverage)), plain);
    assert_eq!(run(words, &[], Some(&coverage)), plain);
    assert!(!plain.has_race());
    assert_eq!(
        coverage
            .sites()
            .iter()
            .filter(|(_, is_reached)| *is_reached)
            .count(),
        coverage.reached_count()
    );
    coverage
}

/// Returns a stall for each site that was reached.
fn everywhere(coverage: &Coverage) -> Vec<Stall> {
    let reached = coverage
        .sites()
        .into_iter()
        .filter(|(_, is_reached)| *is_reached);
    reached
        .map(|(site, _)| stall(&site.location, FIRST_REQUEST + 5 * MS, 5 * MS))
        .collect()
}

fn check_lines(built: &Built, source: &str, function: &str) {
    let coverage = cover(&built.with("racy"));
    let sites = coverage.sites();
    assert!(
        sites
            .iter()
            .all(|(site, _)| site.location.to_string().starts_with(source)),
        "{sites:?}"
    );
    let is_reached = |location| {
        sites
            .iter()
            .find(|(site, _)| site.location == location)
            .map(|(_, is)| *is)
    };
    assert_eq!(is_reached(line(source, "never reached")), Some(false));
    assert_eq!(is_reached(line(source, "between the locks")), Some(true));

    let stalls = [stall(
        &line(source, "between the locks"),
        FIRST_REQUEST + 5 * MS,
        5 * MS,
    )];
    let racy = run(&built.with("racy"), &stalls, None);
    assert!(racy.has_race(), "{racy:?}");
    let [event] = &*racy.events else {
        panic!("{racy:?}")
    };
    assert_eq!(
        (event.at / MS, event.duration, &*event.function),
        (106, 5 * MS, function)
    );
    assert_eq!(
        run(&built.with("racy"), &stalls, Some(&Coverage::default())),
        racy
    );

    let correct = run(&built.with("correct"), &everywhere(&coverage), None);
    assert!(
        !correct.has_race() && correct.events.len() > 3,
        "{correct:?}"
    );
}

#[test]
fn a_stall_at_a_line_shows_a_race_in_go() {
    if !has("go") {
        return;
    }
    check_lines(
        &Built::new("go", "go build -ldflags=-s", "race.go"),
        "race.go",
        "main.next",
    );
    check_lines(
        &Built::new("go-pie", GO_PIE, "race.go"),
        "race.go",
        "main.next",
    );
}

#[test]
fn go_collects_garbage_and_answers_despite_many_long_stalls() {
    if !has("go") {
        return;
    }
    let built = Built::new("go-collect", "go build", "race.go");
    let stalls = vec![stall(&line("race.go", "inside the lock"), 0, 200 * MS); 300];
    let stalled = run(&built.with("collect"), &stalls, None);
    assert!(!stalled.has_race());
    assert_eq!(
        stalled.events.len(),
        2,
        "a third stall would exceed half a second"
    );
    assert_eq!(
        run(&built.with("collect"), &stalls, Some(&Coverage::default())),
        stalled
    );
}

#[test]
fn a_stall_inside_a_write_to_a_go_map_crashes_only_a_program_without_a_lock() {
    if !has("go") {
        return;
    }
    let built = Built::new("go-maps", "go build", "maps.go");
    for comment in ["assigns to a string", "assigns to a struct", "deletes"] {
        let location = format!("{}+map", line("maps.go", comment))
            .parse()
            .expect("a location");
        // While the map is small, and after it has grown.
        for from in [FIRST_REQUEST + 5 * MS, FIRST_REQUEST + 45 * MS] {
            let stalls = [stall(&location, from, 5 * MS)];
            let unlocked = run(&built.with("unlocked"), &stalls, None);
            assert!(
                unlocked.timeline().contains("concurrent map writes"),
                "{comment}: {unlocked:?}"
            );
            let locked = run(&built.with("locked"), &stalls, None);
            assert!(
                !locked.has_race() && locked.events.len() == 1,
                "{comment}: {locked:?}"
            );
        }
    }
}

#[test]
fn slow_a_stall_at_a_line_shows_a_race_in_rust() {
    check_lines(
        &Built::new("rust", "rustc -g --crate-name race", "race.rs"),
        "race.rs",
        "race::next",
    );
    // The default mangling scheme is the legacy one before Rust 1.97.
    let v0 = Built::new(
        "rust-v0",
        "rustc -g -Csymbol-mangling-version=v0 --crate-name race",
        "race.rs",
    );
    check_lines(&v0, "race.rs", "race::next");
    let optimized = Built::new("optimized", "rustc -g -O --crate-name race", "race.rs");
    let stalls = [stall(
        &line("race.rs", "between the locks"),
        FIRST_REQUEST,
        5 * MS,
    )];
    let coverage = Coverage::default();
    let racy = run(&optimized.with("racy"), &stalls, Some(&coverage));
    assert!(racy.has_race());
    assert_eq!(racy.events[0].function, "race::next");
    let sites = coverage.sites();
    assert!(
        sites
            .iter()
            .all(|(site, _)| site.function.starts_with("race::")),
        "{sites:?}"
    );
}

#[test]
fn a_stall_at_an_atomic_instruction_shows_a_race_in_stripped_rust() {
    let built = Built::new("stripped", "rustc -O -Cstrip=symbols", "race.rs");
    let stalls = everywhere(&cover(&built.with("racy")));
    assert!(
        stalls
            .iter()
            .all(|stall| stall.location.to_string().contains("+0x"))
    );
    assert!(
        stalls
            .chunks(1)
            .any(|one| run(&built.with("racy"), one, None).has_race())
    );
    assert!(!run(&built.with("correct"), &stalls, None).has_race());
}

#[test]
fn slow_a_stall_at_the_unlock_function_shows_a_race_in_python_behind_a_script() {
    if !has("python3") {
        return;
    }
    // The first often has its interpreter in libpython, and the second in the executable.
    for python in ["python3", "/usr/bin/python3"] {
        let Ok(found) = Command::new(python)
            .args(["-c", "import sys; print(sys.executable)"])
            .output()
        else {
            continue;
        };
        let script = format!(
            "exec {} -S race.py $0",
            String::from_utf8_lossy(&found.stdout).trim()
        );
        let words = |argument| ["/bin/sh", "-c", &script, argument];
        let coverage = cover(&words("racy"));
        let [(site, true)] = &*coverage.sites() else {
            panic!("{python}: {:?}", coverage.sites())
        };
        assert_eq!(site.location.to_string(), "PyThread_release_lock");
        let stalls: Vec<Stall> = (0..64)
            .map(|step| {
                stall(
                    &site.location,
                    FIRST_REQUEST + step * MS / 2,
                    coverage.min_stall(),
                )
            })
            .collect();
        let one = stalls
            .chunks(1)
            .find(|one| run(&words("racy"), one, None).has_race())
            .expect(python);
        assert_eq!(
            run(&words("racy"), one, None),
            run(&words("racy"), one, None)
        );
        assert!(!run(&words("correct"), &stalls, None).has_race());
    }
}

#[test]
fn breakpoints_survive_fork_and_exec_and_leave_a_program_its_own_traps() {
    let built = Built::new("family", "cc -g", "cases.c");
    let coverage = Coverage::default();
    let plain = run(&built.with("family"), &[], Some(&coverage));
    assert_eq!(plain.timeline(), "trap@0 trap@0 child@0 exec@0 parent@0");
    let stalls = vec![stall(&line("cases.c", "in say"), 0, 10 * MS); 5];
    let stalled = run(&built.with("family"), &stalls, Some(&Coverage::default()));
    assert_eq!(
        stalled.timeline(),
        "trap@0 trap@0 child@10 exec@20 parent@30"
    );
    assert_eq!(
        stalled
            .events
            .iter()
            .map(|event| event.index)
            .collect::<Vec<_>>(),
        [0, 1, 2]
    );
}

#[test]
fn a_signal_waits_for_the_end_of_a_stall() {
    let built = Built::new("alarm", "cc -g -no-pie", "cases.c");
    let longer_suffix = format!("stalls/{}", line("cases.c", "in say"))
        .parse()
        .expect("a location");
    let missing = "other.c:12".parse().expect("a location");
    let stalls = [stall(&missing, 0, MS), stall(&longer_suffix, 0, 10 * MS)];
    assert_eq!(
        run(&built.with("alarm"), &stalls, None).timeline(),
        "alarm@10 done@10"
    );
}

#[test]
fn a_jump_of_the_wall_clock_moves_only_absolute_timers() {
    let built = Built::new("wall-clock", "cc", "cases.c");
    for (seconds, expected) in [
        (4, "relative@3000 10 10@6000 timer@16000"),
        (-4, "relative@3000 10 10@14000 timer@24000"),
        (100, "101 101@1000 timer@1000 relative@3000"),
    ] {
        let mut command = Command::new(built.with("")[0]);
        command.arg("wall-clock");
        let mut program = Program::start(command, 0, 1, false).expect("a simulated program");
        let mut run = Run::default();
        run.advance(&mut program, 1_000 * MS);
        program.set_wall_clock_offset(seconds * 1_000_000_000);
        assert!(program.next_deadline() >= Some(1_000 * MS));
        run.advance(&mut program, 30_000 * MS);
        assert_eq!(run.timeline(), expected);
    }
}
