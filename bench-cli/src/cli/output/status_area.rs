//! The rows above a sweep's progress bars, with the results so far and the latest note. They are drawn in place, and
//! disappear when the runs end.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bench_evidence::output::{terminal, wrap};
use console::Term;
use indicatif::{ProgressBar, ProgressStyle};

/// The rows that the progress bars need below the area.
const ROWS_OF_BARS: usize = 6;

/// There is one terminal, and both the search for the timer and the sweep write to it.
static AREA: Mutex<Option<Area>> = Mutex::new(None);

struct Area {
    bar: ProgressBar,
    provisional: String,
    results: BTreeMap<String, EarlyResult>,
    /// What the sweep is doing for minutes, whatever notes come meanwhile.
    activity: String,
    note: String,
}

pub(crate) struct EarlyResult {
    pub block: String,
    /// The headline and the steps, for a terminal that has no room for all blocks.
    pub summary: String,
}

/// Closes the area when it is dropped.
pub(crate) struct Guard;

impl Drop for Guard {
    fn drop(&mut self) {
        close();
    }
}

/// Opens the area, unless stderr is not a terminal.
pub(crate) fn open() -> Guard {
    if !terminal::bars().is_hidden() {
        let style = ProgressStyle::with_template("{msg}").expect("the template is well-formed");
        *area() = Some(Area {
            bar: terminal::bars().add(ProgressBar::hidden().with_style(style)),
            provisional: String::new(),
            results: BTreeMap::new(),
            activity: String::new(),
            note: String::new(),
        });
        update(|_| ());
    }
    Guard
}

pub(crate) fn close() {
    if let Some(Area { bar, .. }) = area().take() {
        bar.finish_and_clear();
        terminal::bars().remove(&bar);
    }
}

pub(crate) fn is_open() -> bool {
    area().is_some()
}

/// Shows a note until the next one.
pub(crate) fn note(text: &str) {
    update(|area| area.note = wrapped(text));
}

/// Says what the sweep is doing, until it does something else.
pub(crate) fn activity(text: &str) {
    update(|area| area.activity = wrapped(text));
}

/// Shows a verdict until there is a result.
pub(crate) fn provisional(text: &str) {
    update(|area| area.provisional = wrapped(text));
}

pub(crate) fn pin(question: String, result: EarlyResult) {
    update(|area| {
        area.provisional.clear();
        area.results.insert(question, result);
    });
}

pub(crate) fn unpin(question: &str) {
    update(|area| drop(area.results.remove(question)));
}

fn area() -> MutexGuard<'static, Option<Area>> {
    AREA.lock().unwrap_or_else(PoisonError::into_inner)
}

fn wrapped(text: &str) -> String {
    let (_, columns) = Term::stderr().size();
    wrap::message(&terminal::plain(text), columns.into())
}

fn update(change: impl FnOnce(&mut Area)) {
    let Some(area) = &mut *area() else { return };
    change(area);

    let (rows, _) = Term::stderr().size();
    let mut text = area.text(|result| &result.block);
    if text.lines().count() + ROWS_OF_BARS > usize::from(rows) {
        text = area.text(|result| &result.summary);
    }
    area.bar.set_message(text);
}

impl Area {
    fn text(&self, form: fn(&EarlyResult) -> &String) -> String {
        let parts = [&self.provisional]
            .into_iter()
            .chain(self.results.values().map(form))
            .chain([&self.activity, &self.note]);
        let parts: Vec<&str> = parts
            .map(|part| part.trim_matches('\n'))
            .filter(|part| !part.is_empty())
            .collect();
        // The echo of Ctrl-C moves the cursor down, after which the first row is not erased. So that row is blank.
        format!(" \n{}", parts.join("\n\n"))
    }
}
