//! The page's table of runs: the columns of `sweep.csv`.

use bench_harness::plural::count;
use bench_sweep::record::columns::Cell;
use bench_sweep::record::parameter_columns::ParameterColumns;
use bench_sweep::record::{RunRecord, columns};
use bench_sweep::spec::Names;
use bench_test::explain::EXPLANATION_FILE;
use bench_test::options::engine::EngineKind;
use bench_test::output::html;
use bench_test::page::FILE;
use bench_test::spacing::evenly_spaced;
use maud::{Markup, html};

/// From this many runs on, the table of runs is folded up until it is asked for.
const MANY_RUNS: usize = 100;

/// The first columns, which are shown even if all runs have the same value.
const FIRST: [&str; 9] = [
    "series",
    "batch_timeout_ms",
    "repetition",
    "status",
    "msgs_per_op",
    "stable_p50_ms",
    "stable_p95_ms",
    "stable_p99_ms",
    "stable_max_ms",
];

/// Columns that other parts of the page show.
const ELSEWHERE: [&str; 8] =
    ["strategy", "valid", "reason", "log", "started_at", "node_bin", "node_args", "node_env"];

/// The table, with the names that the plots' points have. `csv` is the name of the file with all columns.
pub(super) fn table(records: &[RunRecord], csv: &str) -> Markup {
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let names: Vec<String> = columns::names(&parameters).collect();
    let cells = |record| columns::cells(record, &parameters).collect::<Vec<Cell>>();
    let first = records.first().map(cells).unwrap_or_default();
    let mut differs = vec![false; names.len()];
    for record in records {
        let cells = columns::cells(record, &parameters).zip(&first);
        differs.iter_mut().zip(cells).for_each(|(differs, (cell, first))| *differs |= cell != *first);
    }
    let others = (0..names.len()).filter(|&place| {
        let name = names[place].as_str();
        differs[place] && !FIRST.contains(&name) && !ELSEWHERE.contains(&name)
    });
    let shown = FIRST.iter().filter_map(|name| names.iter().position(|own| own == name));
    let shown: Vec<usize> = shown.chain(others).collect();
    let titles: Vec<String> = shown.iter().map(|&place| names[place].replace('_', " ")).collect();
    let is_text = |place: usize| matches!(first.get(place), Some(Cell::Text(_) | Cell::Flag(_)));
    let mut header: Vec<(&str, bool)> =
        titles.iter().zip(&shown).map(|(title, &place)| (title.as_str(), is_text(place))).collect();
    header.push(("files", true));

    let run_names = Names::among(records.iter().map(|record| &record.run));
    let rows = html! {
        @for row in evenly_spaced(records.len(), html::MAX_ROWS) {
            @let record = &records[row];
            @let cells = cells(record);
            tr data-run=(run_names.run(&record.run)) {
                @for (&place, &(title, is_text)) in shown.iter().zip(&header) {
                    @let class = if title == "status" && !record.is_ok() { "text bad" } else { "text" };
                    td class=[is_text.then_some(class)] { (cells[place].text()) }
                }
                td class="text" { (files(record)) }
            }
        }
    };
    let note = html::truncation_note(records.len(), csv);
    let caption = format!("Columns without differences are left out; {csv} has all{note}");
    html! {
        details open[records.len() < MANY_RUNS] {
            summary { (count(records.len(), "run")) ", in the order in which they ended" }
            (html::table(&caption, Some("sortable"), &header, rows))
        }
    }
}

/// Links to what a run left: its log, its messages, and its history. A run without figures may have only the
/// first.
fn files(record: &RunRecord) -> Markup {
    let path = record.measured.log.as_str();
    if path.is_empty() {
        return Markup::default();
    }
    let mut links = vec![html::file_link(path, "log")];
    if let Some(store) = store(record) {
        let stored = |name: &str, label| html::file_link(&format!("{store}/{name}"), label);
        links.extend([stored(page_or(record, "messages.svg"), "messages"), stored("history.edn", "history")]);
    }
    html::join(links, " · ")
}

/// The folder with the files of a run that got as far as its results, if they were kept.
fn store(record: &RunRecord) -> Option<String> {
    let (folder, _) = record.measured.log.rsplit_once('/').filter(|_| record.figures().is_some())?;
    Some(format!("{folder}/store/latest"))
}

/// The page that explains a failed run. Where there is none, the log has the reason, if it was kept.
pub(super) fn explanation(record: &RunRecord) -> Option<String> {
    let log = Some(record.measured.log.clone()).filter(|log| !log.is_empty());
    store(record).map(|store| format!("{store}/{}", page_or(record, EXPLANATION_FILE))).or(log)
}

/// The page of a run, or else the `other` file: Maelstrom writes no page, nor did the first release.
fn page_or(record: &RunRecord, other: &'static str) -> &'static str {
    let has_page = record.run.engine != EngineKind::Maelstrom && record.measured.bench_version != "0.1.0";
    if has_page { FILE } else { other }
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::example;

    use super::*;

    #[test]
    fn links_lead_to_the_files_that_a_run_has() {
        let ours = example(50, 1);
        let released = ours.clone().with(|record| record.measured.bench_version = "0.1.0".to_owned());
        let maelstroms = ours.clone().with(|record| record.run.engine = EngineKind::Maelstrom);
        for (record, messages, explained) in [
            (ours, "run.html", "run.html"),
            (released, "messages.svg", "explanation.html"),
            (maelstroms, "messages.svg", "explanation.html"),
        ] {
            let links = files(&record).into_string();
            assert!(links.contains(&format!("latest/{messages}\">messages<")), "{links}");
            assert_eq!(explanation(&record), Some(format!("runs/hub-50ms-r1/store/latest/{explained}")));
        }
    }
}
