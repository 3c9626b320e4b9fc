//! The pages of the manual that are generated from definitions. `UPDATE_DOCS=1` rewrites them.

use std::collections::HashSet;
use std::fmt::Write as _;
use std::{env, fs};

use bench_data::record::columns;

use crate::common::repository;

fn assert_is_current(name: &str, source: &str, text: &str) {
    let path = repository().join("bench-cli/docs").join(name);
    let page = format!("<!-- Generated from {source}; see CONTRIBUTING.md. -->\n\n{text}");
    if env::var_os("UPDATE_DOCS").is_some() {
        fs::write(&path, &page).unwrap();
    }
    assert!(
        fs::read_to_string(&path).is_ok_and(|stored| stored == page),
        "{name} is out of date; run `UPDATE_DOCS=1 make test ONLY=docs::generated`"
    );
}

#[test]
fn the_page_of_columns_is_current() {
    let mut text = "# Columns of sweep.csv\n\n\
        In the order of the file. [Files and columns](files.md#columns-of-sweepcsv) describes the format.\n\n\
        | column | unit | meaning |\n|---|---|---|\n"
        .to_owned();
    for column in columns::all() {
        writeln!(
            text,
            "| `{}` | {} | {} |",
            column.name,
            column.unit,
            column.meaning()
        )
        .unwrap();
    }
    assert_is_current("columns.md", "bench-data/src/record/columns", &text);
}

#[test]
fn the_page_of_anomalies_is_current() {
    let mut text = "# Names of anomalies\n\n\
        Each name stands with one of its explanations, in which a run fills in the words in italics. The last column has\n\
        the key in Maelstrom's `results.edn`. Where it is empty, [Maelstrom may let the run pass](testing.md#what-maelstrom-overlooks).\n\n\
        | name | what happened | where to look | `results.edn` |\n|---|---|---|---|\n"
        .to_owned();
    let templates = include_str!("../../../crates/bench-harness/data/anomaly-texts.txt");
    let mut listed = HashSet::new();
    for template in templates.replace(['{', '}'], "*").split("\n\n") {
        let lines = Vec::from_iter(template.lines());
        let (name, happened) = lines[1].split_once(": ").unwrap();
        let advice = lines[2];
        let key = lines.get(3).unwrap_or(&"");
        if listed.insert(name.to_owned()) {
            writeln!(text, "| {name} | {happened} | {advice} | {key} |").unwrap();
        }
    }
    assert_is_current(
        "anomalies.md",
        "bench-harness/data/anomaly-texts.txt",
        &text,
    );
}
