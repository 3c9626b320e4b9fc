//! The card, the report and the terminal agree on a search: on its runs, and on what an edit has changed.

use std::fs;
use std::path::Path;

use super::Server;
use crate::answer::interrupt_at;
use crate::common::browser::{chromium, opened};
use crate::common::scripts::write_shell_node;
use crate::common::{Place, built_node};
use crate::source_helpers::says;

const SEARCH: &str = "sweep --source node --vary BATCH_MS --challenge 3e --answer-only --engine simulated --node-count 5 \
                      --rate 30 --time-limit 6 --seed 1 --jobs 1 --name mine";

fn write_node(place: &Place, strategy: &str) {
    let arguments = format!("--strategy {strategy} --batch-timeout ${{BATCH_MS}}ms");
    write_shell_node(
        &place.path("node"),
        "BATCH_MS=100",
        &built_node(),
        &arguments,
    );
}

/// Returns the page as the browser has it, with ordinary spaces.
fn open(chromium: &Path, server: &Server, path: &str) -> String {
    let (page, console) = opened(
        chromium,
        &format!("http://127.0.0.1:{}/{path}", server.port),
    );
    assert_eq!(console, Vec::<String>::new(), "{path}");
    page.replace("&nbsp;", " ")
}

/// Returns the number of the last run that the terminal has counted.
fn last_counted(said: &str) -> usize {
    let last = said.lines().rfind(|line| line.starts_with('[')).unwrap();
    last[1..].split('/').next().unwrap().parse().unwrap()
}

fn assert_has(page: &str, texts: &[String]) {
    for text in texts {
        assert!(page.contains(text), "{text:?} is not in {page}");
    }
}

#[test]
fn slow_all_count_the_same_runs_of_a_search_that_is_stopped_and_resumed() {
    let Some(chromium) = chromium() else { return };
    let place = Place::new();
    write_node(&place, "hub");
    let server = Server::spawn(&mut place.bench(&["serve"]));

    let (_, said) = interrupt_at(&place, SEARCH, "#2: ok");
    let (_, rest) = said.split_once("interrupted after ").unwrap();
    let done = rest.split(' ').next().unwrap();
    for path in ["", "mine/report.html"] {
        let texts = [
            format!("{done} runs done, unfinished"),
            "node · simulated".to_owned(),
        ];
        assert_has(&open(&chromium, &server, path), &texts);
    }

    let all = last_counted(&says(&place, SEARCH, 0, &format!("{done} of ")));
    assert_has(
        &open(&chromium, &server, ""),
        &[format!("{all} runs: {all} correct")],
    );
    let report = open(&chromium, &server, "mine/report.html");
    let texts =
        [", all correct", ", in the order", "</dd>"].map(|after| format!("{all} runs{after}"));
    assert_has(&report, &texts);

    let (_, settings) = report.split_once("<dd>batch timeout: ").unwrap();
    let (timeouts, _) = settings.split_once('<').unwrap();
    assert!(timeouts.matches(" ms").count() > 2, "{timeouts}");
}

#[test]
fn slow_the_reports_say_what_an_edit_has_changed_as_the_terminal_does() {
    let Some(chromium) = chromium() else { return };
    let place = Place::new();
    let server = Server::spawn(&mut place.bench(&["serve"]));
    write_node(&place, "hub");
    says(&place, SEARCH, 0, "passed");
    assert!(!open(&chromium, &server, "mine/report.html").contains("The change since"));

    write_node(&place, "direct");
    let said = says(&place, SEARCH, 0, "The change since the last version: ");
    let change = said
        .lines()
        .find(|line| line.contains("The change since"))
        .unwrap()
        .trim();
    for _ in ["after the sweep", "after plot"] {
        let summary = fs::read_to_string(place.path("results/mine/summary.md")).unwrap();
        for text in [open(&chromium, &server, "mine/report.html"), summary] {
            assert!(text.contains(change), "{change:?} is not in {text}");
        }
        says(&place, "plot results/mine", 0, "");
    }
}
