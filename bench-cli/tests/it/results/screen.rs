//! What a sweep leaves on a terminal of 80 by 24, including the rows that have scrolled away.

use std::io::{Read as _, Write as _};
use std::process::Stdio;

use super::truth::CORRECT;
use crate::cli::terminal::terminal_command;
use crate::common::called;
use crate::common::tool::{Tool, has};

const COLUMNS: u16 = 80;

/// Sweeps the correct node, and types Ctrl-C as soon as the screen shows `cue`. Returns the status and the rows.
fn sweep(flags: &str, cue: Option<&str>) -> (Option<i32>, String) {
    let place = CORRECT.place();
    let line = format!(
        "sweep --source main.go --vary flushEvery --engine simulated --node-count 3 --rate 30 --recovery 4 --seed 1 --no-plots --out out {flags}"
    );
    let mut child = terminal_command(
        &place,
        COLUMNS.into(),
        &line.split_whitespace().collect::<Vec<_>>(),
    )
    .env_remove("RUST_LOG")
    .env_remove("MAELSTROM")
    .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"))
    .stdin(Stdio::piped())
    .stdout(Stdio::piped())
    .spawn()
    .unwrap();

    let mut terminal =
        vt100::Parser::new(24.try_into().unwrap(), COLUMNS.try_into().unwrap(), 1000);
    let mut cue = cue;
    let mut buffer = [0; 4096];
    while let length @ 1.. = child.stdout.as_mut().unwrap().read(&mut buffer).unwrap() {
        terminal.process(&buffer[..length]);
        if cue
            .take_if(|cue| terminal.screen().contents().contains(*cue))
            .is_some()
        {
            child.stdin.as_mut().unwrap().write_all(b"\x03").unwrap();
        }
    }
    let name = place.0.path().file_name().unwrap().to_str().unwrap();
    let text = all_rows(terminal.screen_mut())
        .replace(&called().to_string(), "bench-cli")
        .replace(name, "main");
    (child.wait().unwrap().code(), text)
}

fn all_rows(screen: &mut vt100::Screen) -> String {
    let mut text = String::new();
    screen.set_scrollback(usize::MAX);
    for offset in (1..=screen.scrollback()).rev() {
        screen.set_scrollback(offset);
        text += &screen.rows(0, COLUMNS).next().unwrap();
        if !screen.row_wrapped(0) {
            text += "\n";
        }
    }
    screen.set_scrollback(0);
    text + &screen.contents()
}

/// Replaces the figures, which depend on the version of Go, and the alignment and the remarks that follow from them.
fn without_figures(text: &str) -> String {
    let is_figure = |word: &str| {
        word.trim_start_matches('(')
            .split(',')
            .all(|part| part.parse::<f64>().is_ok())
    };
    let mut lines: Vec<String> = Vec::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let is_remark_on_line = ["At ", "The slope of ", "The median ", "The max "]
            .iter()
            .any(|start| line.starts_with(start));
        if let Some((quantile, _)) = line.split_once(" = (") {
            lines.push(format!("{quantile} = …"));
        } else if !is_remark_on_line {
            let line = without_worst_runs(line);
            let words: Vec<&str> = line
                .split_whitespace()
                .map(|word| if is_figure(word) { "#" } else { word })
                .collect();
            lines.push(words.join(" "));
        }
    }
    lines.join("\n")
}

/// Removes each "(worst 485 ms)", which a cell has only if its runs happen to differ.
fn without_worst_runs(line: &str) -> String {
    let mut parts = line.split("(worst ");
    let start = parts.next().unwrap().to_owned();
    parts.fold(start, |kept, part| kept + part.split_once(')').unwrap().1)
}

#[test]
fn slow_progress_disappears_and_each_block_stays_once() {
    if has(Tool::Go) && has(Tool::Python) {
        let (status, screen) = sweep(
            "--time-limit 6 --batch-timeout 200,300,1000 --challenge 3d,3e",
            None,
        );
        assert_eq!(status, Some(0), "{screen}");
        insta::assert_snapshot!("finished", without_figures(&screen));
    }
}

#[test]
fn slow_an_early_result_is_visible_and_stays_once_after_ctrl_c() {
    if has(Tool::Go) && has(Tool::Python) {
        let (status, screen) = sweep(
            "--time-limit 6 --challenge 3e --runs 50",
            Some("are for the plots"),
        );
        assert_eq!(status, Some(130), "{screen}");
        assert_eq!(screen.matches("git apply").count(), 1, "{screen}");

        // The table between these two parts depends on how many runs had ended.
        let (start, _) = screen.split_once("time.Millisecond").unwrap();
        let is_progress = |row: &str| {
            ["runs [", "for the plots", "#1"]
                .iter()
                .any(|sign| row.contains(sign))
        };
        assert!(!screen.lines().any(is_progress), "{screen}");
        let end = &screen[screen.find("Challenge 3e").unwrap()..];
        insta::assert_snapshot!(
            "interrupted",
            without_figures(&format!("{start}\n…\n{end}"))
        );
    }
}

#[test]
fn slow_a_provisional_verdict_stays_once_after_ctrl_c() {
    if has(Tool::Go) && has(Tool::Python) {
        // The first full run is so long that Ctrl-C arrives before its end.
        let (status, screen) = sweep("--time-limit 600 --challenge 3e", Some("Provisional"));
        assert_eq!(status, Some(130), "{screen}");
        assert_eq!(screen.matches("Provisional: ").count(), 1, "{screen}");
    }
}
