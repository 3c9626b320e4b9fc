//! Terminal output: escape sequences and floods from nodes, narrow terminals, and progress bars.

use std::fs;
use std::process::{Command, Stdio};

use crate::common::tool::{Tool, has};
use crate::common::{Place, called, program, seeded, stderr, stdout};

/// Control sequences for `printf`: set the title, clear the screen, red text by a C1 character, and DEL.
const COMMANDS: &str = r"\033]0;owned\007\033[2J\302\23331m\177";
/// [`COMMANDS`] as bench-cli escapes them.
const SHOWN: &str = r"\x1b]0;owned\x07\x1b[2J\u{9b}31m\x7f";

/// Checks that a text has no control characters but newlines and tabs.
fn is_plain(text: &str) -> bool {
    text.chars()
        .all(|character| character == '\n' || character == '\t' || !character.is_control())
}

#[test]
fn slow_nothing_that_a_node_writes_reaches_the_terminal_raw() {
    let place = Place::new();
    program(
        &place.path("mute"),
        &format!("#!/bin/sh\nprintf '{COMMANDS}\\n' >&2\nexit 2\n"),
    );
    program(
        &place.path("liar"),
        &format!("#!/bin/sh\nread -r line\nprintf '{COMMANDS}\\n'\n"),
    );
    program(
        &place.path("dies"),
        &format!(
            "#!/bin/sh\nread -r line\nprintf '{COMMANDS}\\n' >&2\n\
             echo '{{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{{\"type\":\"init_ok\",\"in_reply_to\":1}}}}'\n\
             read -r line\nprintf '{COMMANDS}\\n'\nexit 3\n"
        ),
    );
    let test = [
        "test",
        "-w",
        "broadcast",
        "--node-count",
        "1",
        "--time-limit",
        "1",
        "--seed",
        "1",
        "--log-stderr",
        "--bin",
    ];
    let sweep = ["sweep", "--runs", "1", "--batch-timeout", "50"];
    let embedded = [
        "--engine",
        "embedded",
        "--out",
        "out",
        "--node-count",
        "1",
        "--bin",
        "dies",
    ];
    for args in [
        &["doctor", "--bin", "mute"][..],
        &["doctor", "--bin", "liar"],
        &[&test[..], &["mute"]].concat(),
        &[&test[..], &["liar"]].concat(),
        &[&test[..], &["dies"]].concat(),
        &[&sweep[..], &embedded].concat(),
    ] {
        let output = place.bench(args).env("RUST_LOG", "debug").output().unwrap();
        let (out, err) = (stdout(&output), stderr(&output));
        assert!(
            is_plain(&out) && is_plain(&err),
            "{args:?}: {out:?} {err:?}"
        );
        // Messages that quote with `{:?}` have Rust's escapes.
        let said = format!("{out}{err}");
        let is_told =
            said.contains(SHOWN) || said.contains(r"\u{1b}]0;owned\u{7}\u{1b}[2J\u{9b}31m\u{7f}");
        assert!(is_told, "{args:?}: {said}");
    }
    // The node's log file keeps the raw bytes.
    let log = fs::read(place.path("store/latest/node-logs/n0.log")).unwrap();
    assert!(
        log.starts_with(b"\x1b]0;owned\x07\x1b[2J\xc2\x9b31m\x7f\n"),
        "{}",
        String::from_utf8_lossy(&log)
    );
    // Maelstrom's output is escaped, too.
    let output = place
        .sweep(&["--batch-timeout", "50", "--runs", "1", "--force", "-v"])
        .env("FAKE_50", "escapes")
        .env("RUST_LOG", "info")
        .output()
        .unwrap();
    let (out, err) = (stdout(&output), stderr(&output));
    assert!(is_plain(&out) && is_plain(&err), "{out:?} {err:?}");
    assert_eq!(
        err.matches("Node n1 crashed. It says \\x1b]0;owned")
            .count(),
        2,
        "{err}"
    );
    let csv = fs::read_to_string(place.path("out/sweep.csv")).unwrap();
    assert!(is_plain(&csv), "{csv:?}");
    let report = fs::read_to_string(place.path("out/report.html")).unwrap();
    assert!(is_plain(&report));
}

#[test]
fn slow_a_flood_on_stderr_fills_neither_memory_nor_disk() {
    let place = Place::new();
    // The flood follows `init`, whose deadline a busy machine would miss.
    let node = "#!/bin/sh\nread -r line\n\
                echo '{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{\"type\":\"init_ok\",\"in_reply_to\":1}}'\n\
                head -c 70000000 /dev/zero >&2\nhead -c 1000000 /dev/zero | tr '\\0' '\\n' >&2\n\
                echo the end >&2\nexit 4\n";
    program(&place.path("floods"), node);
    let output = seeded("sh")
        // Limits the address space, in kB.
        .args(["-c", "ulimit -v 300000 2>/dev/null; exec \"$0\" \"$@\""])
        .arg(place.bench(&[]).get_program())
        .args([
            "test",
            "-w",
            "echo",
            "--node-count",
            "1",
            "--time-limit",
            "300",
            "--bin",
            "floods",
        ])
        .current_dir(place.0.path())
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let said = stdout(&output);
    assert_eq!(output.status.code(), Some(255), "{said}");
    assert!(
        said.contains("Node n0 has written more than 64 MiB to STDERR"),
        "{said}"
    );
    assert!(
        said.contains("crashed with exit status 4") && said.contains("\nthe end\n"),
        "{said}"
    );
    let log = fs::read(place.path("store/latest/node-logs/n0.log")).unwrap();
    let note =
        "\n[bench-cli keeps the first 64 MiB of a node's stderr; the rest is missing here]\n";
    assert_eq!(log.len(), (64 << 20) + note.len());
    assert!(log.ends_with(note.as_bytes()));
}

/// Runs bench-cli on a pseudo-terminal that is `columns` wide, and returns its output.
pub(crate) fn on_terminal(place: &Place, columns: u32, args: &[&str]) -> String {
    let output = terminal_command(place, columns, args).output().unwrap();
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    said
}

pub(crate) fn terminal_command(place: &Place, columns: u32, args: &[&str]) -> Command {
    let script =
        "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";
    let sized = format!("stty cols {columns} rows 24; exec \"$0\" \"$@\"");
    let mut command = seeded("python3");
    command
        .args(["-c", script, "sh", "-c", &sized])
        .arg(place.bench(&[]).get_program())
        .args(args)
        .env("TERM", "xterm")
        .env("RUST_LOG", "info")
        .env_remove("NO_COLOR")
        .current_dir(place.0.path())
        .stdin(Stdio::null());
    command
}

#[test]
fn slow_progress_bars_work_on_a_narrow_terminal_and_next_to_log_lines() {
    // Python creates the pseudo-terminal.
    if !has(Tool::Python) {
        return;
    }
    for columns in [10, 200] {
        let place = Place::new();
        let sweep = [
            "sweep",
            "--engine",
            "simulated",
            "--out",
            "out",
            "--time-limit",
            "1s",
            "--node-count",
            "3",
        ];
        let said = on_terminal(
            &place,
            columns,
            &[&sweep[..], &["--batch-timeout", "50,100,200"]].concat(),
        );
        assert!(!said.contains("panicked"), "{said}");
        assert!(said.matches(" 3/3").count() >= 3, "{said}");
        // Progress bars must not share a line with a log record.
        let starts: Vec<&str> = said
            .lines()
            .filter(|line| line.contains("scheduler: run "))
            .collect();
        assert_eq!(starts.len(), 18, "{said}");
        for line in starts {
            // The record follows the last escape sequence, which cleared the line.
            let record = match line.rsplit_once('\u{1b}') {
                Some((_, sequence)) => sequence.split_once(char::is_alphabetic).unwrap().1,
                None => line,
            };
            let record = record.trim_start_matches('\r');
            assert_eq!(record.get(4..5), Some("-"), "{line:?}");
            assert!(
                record.contains("INFO  bench_sweep::campaign::sweep::scheduler: run hub "),
                "{line:?}"
            );
        }
    }
}

#[test]
fn slow_the_default_sweep_ends_in_its_engine_table_and_lines_on_one_small_screen() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::with_plots();
    let mut sweep = terminal_command(&place, 80, &["sweep", "--seed", "1", "--name", "x"]);
    let output = sweep.env_remove("RUST_LOG").output().unwrap();
    let mut terminal = vt100::Parser::new(24.try_into().unwrap(), 80.try_into().unwrap(), 0);
    let printed = stdout(&output).replace(&called(), "bench-cli");
    terminal.process(printed.trim_end().as_bytes());

    insta::assert_snapshot!("default_sweep", terminal.screen().contents());
}

/// A terminal would wrap longer lines inside words. Commands are exempt, so that they can be pasted.
#[test]
fn slow_lines_fit_a_terminal_of_80_columns() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let sweep = |out, strategy| {
        let sweep = "sweep --no-plots --engine simulated --seed 1 --time-limit 5s --batch-timeout 50,200,400,800 --runs 3 --out";
        on_terminal(
            &place,
            80,
            &[
                &sweep.split(' ').collect::<Vec<_>>()[..],
                &[out, "--strategy", strategy],
            ]
            .concat(),
        )
    };
    let mut said = vec![
        sweep("the-strategy-of-the-last-version", "tree,hub"),
        sweep("hub", "hub,direct"),
    ];
    for args in [
        "plot the-strategy-of-the-last-version -v",
        "compare the-strategy-of-the-last-version hub --all",
        "confirm hub --limit 3d --runs 2 --out confirm",
        "tune --engine simulated --limit 3d --seed 2 --time-limit 5s --budget 60 --no-plots --out tune",
        "parity --from hub --recorded hub",
    ] {
        said.push(on_terminal(
            &place,
            80,
            &args.split(' ').collect::<Vec<_>>(),
        ));
    }
    let tune = said
        .iter()
        .find(|text| text.contains("to repeat it:"))
        .unwrap();
    assert!(
        !tune.contains("recommended: ") && tune.matches("Challenge 3d").count() == 1,
        "{tune}"
    );
    assert!(
        tune.lines().filter(|line| !line.contains(" INFO ")).count() <= 30,
        "{tune}"
    );
    for line in said.iter().flat_map(|text| text.lines()) {
        // Skip the progress bar, which the last escape sequence has cleared.
        let line = line.rsplit_once('\u{1b}').map_or(line, |(_, rest)| {
            rest.split_once(char::is_alphabetic).unwrap().1
        });
        let line = line.trim_matches('\r');
        let is_command = line.contains("bench-cli ") || line.contains("scheduler: run ");
        assert!(is_command || line.chars().count() <= 80, "{line}");
    }
}

#[test]
#[cfg(linux)]
fn output_that_cannot_be_written_is_an_error() {
    let place = Place::new();
    assert!(
        crate::common::small_sweep(&place, "s", &[])
            .status
            .success()
    );
    let node = crate::common::built_node();
    let test = format!(
        "test -w broadcast --node-count 1 --time-limit 1 --recovery 1 --seed 1 --format junit --bin {}",
        node.display()
    );
    for (command, status) in [
        ("compare s s --format json", 1),
        ("--help", 1),
        ("help", 1),
        (&test, 255),
    ] {
        let full = std::fs::File::options()
            .write(true)
            .open("/dev/full")
            .unwrap();
        let output = place
            .bench(&command.split(' ').collect::<Vec<_>>())
            .stdout(full)
            .output()
            .unwrap();
        let said = stderr(&output);
        assert!(
            output.status.code() == Some(status) && said.contains("No space left"),
            "{command}: {said}"
        );
    }
}
