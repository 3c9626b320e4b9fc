//! Progress notes that replace each other on a terminal, so that a long search does not scroll its answer away.

use std::collections::BTreeSet;

use bench_evidence::errln;
use bench_evidence::output::terminal;
use indicatif::{ProgressBar, ProgressStyle};

/// How many rows of progress may stay on the terminal.
const MAX_KEPT_ROWS: usize = 5;

pub(super) struct Ticker {
    /// Shows the last two notes: the best result so far, and what the current round is for.
    bar: ProgressBar,
    last: String,
    kept_rows: usize,
    warnings: BTreeSet<String>,
}

impl Ticker {
    pub(super) fn new() -> Ticker {
        let style = ProgressStyle::with_template("{msg}").expect("the template is well-formed");
        let bar = terminal::bars().add(ProgressBar::hidden().with_style(style));
        Ticker {
            bar,
            last: String::new(),
            kept_rows: 0,
            warnings: BTreeSet::new(),
        }
    }

    /// Shows a note until later ones replace it.
    pub(super) fn show(&mut self, text: &str) {
        let text = terminal::plain(text.lines().next().unwrap_or_default());
        let line: String = text.chars().take(columns() - 1).collect();
        self.bar
            .set_message(format!("{}\n{line}", self.last).trim_start().to_owned());
        self.last = line;
    }

    /// Prints a note that stays, unless earlier ones have taken the room.
    pub(super) fn keep(&mut self, text: &str) {
        if self.kept_rows >= MAX_KEPT_ROWS {
            return self.show(text);
        }
        self.kept_rows += text
            .lines()
            .map(|line| line.chars().count().div_ceil(columns()))
            .sum::<usize>();
        errln!("{text}");
    }

    /// Prints a warning, unless an earlier round has given the same.
    pub(super) fn warn(&mut self, text: &str) {
        if self.warnings.insert(text.to_owned()) {
            errln!("{text}");
        }
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
        terminal::bars().remove(&self.bar);
    }
}

fn columns() -> usize {
    terminal::columns().unwrap_or(80).max(1)
}
