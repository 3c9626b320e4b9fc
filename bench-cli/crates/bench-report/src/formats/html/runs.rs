//! The table of all runs in `report.html`, with the columns of `sweep.csv`.

use bench_analysis::SweepRuns;
use bench_analysis::runs::{Attempt, Purpose};
use bench_data::record::columns::Cell;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{RunRecord, columns};
use bench_data::spec::Names;
use bench_evidence::explain::EXPLANATION_FILE;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::html;
use bench_evidence::page::FILE;
use bench_evidence::spacing::evenly_spaced;
use bench_harness::plural::count;
use maud::{Html, html};

/// The first columns, which are shown even if all runs have the same value.
const LEADING_COLUMNS: [&str; 9] = [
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

/// Columns that the table omits because other parts of the page show them.
const OMITTED_COLUMNS: [&str; 8] = [
    "strategy",
    "valid",
    "reason",
    "log",
    "started_at",
    "node_bin",
    "node_args",
    "node_env",
];

/// Renders the table. Each row has the same `data-run` as the run's points in the plots, so that `script.js`
/// can highlight both. `csv` is the name of the file that has all columns.
pub(super) fn table(sweep: &SweepRuns, csv: &str) -> Html {
    let mut attempts = sweep.ended();
    let has_purposes = !attempts.iter().all(|attempt| attempt.is_row());
    if has_purposes {
        attempts.sort_by_key(|attempt| attempt.record.measured.started_at);
    }
    let records: Vec<&RunRecord> = attempts.iter().map(|attempt| attempt.record).collect();

    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let names: Vec<String> = columns::names(&parameters).collect();
    let cells = |record| columns::cells(record, &parameters).collect::<Vec<Cell>>();
    let first = records.first().copied().map(cells).unwrap_or_default();
    let mut differs = vec![false; names.len()];
    for record in &records {
        let cells = columns::cells(record, &parameters).zip(&first);
        differs
            .iter_mut()
            .zip(cells)
            .for_each(|(differs, (cell, first))| *differs |= cell != *first);
    }
    let others = (0..names.len()).filter(|&index| {
        let name = names[index].as_str();
        differs[index] && !LEADING_COLUMNS.contains(&name) && !OMITTED_COLUMNS.contains(&name)
    });
    let shown = LEADING_COLUMNS
        .iter()
        .filter_map(|name| names.iter().position(|own| own == name));
    let shown: Vec<usize> = shown.chain(others).collect();
    let titles: Vec<String> = shown
        .iter()
        .map(|&index| names[index].replace('_', " "))
        .collect();
    let is_text = |index: usize| {
        matches!(
            first.get(index),
            Some(Cell::Text(_) | Cell::Arguments(_) | Cell::Flag(_))
        )
    };
    let mut header: Vec<(&str, bool)> = titles
        .iter()
        .zip(&shown)
        .map(|(title, &index)| (title.as_str(), is_text(index)))
        .collect();
    header.push(("files", true));
    let purpose_header = has_purposes.then_some(("purpose", true));
    let whole_header: Vec<_> = purpose_header
        .into_iter()
        .chain(header.iter().copied())
        .collect();

    let plotted = attempts.iter().filter(|attempt| may_be_plotted(**attempt));
    let run_names = Names::among(plotted.map(|attempt| &attempt.record.run));
    let rows = html! {
        @for row in evenly_spaced(records.len(), html::MAX_ROWS) {
            @let (attempt, record) = (attempts[row], records[row]);
            @let cells = cells(record);
            tr data-run=[may_be_plotted(attempt).then(|| run_names.run(&record.run))] {
                @if has_purposes { td class="text" { (attempt.purpose.name()) (attempt.variant.suffix()) } }
                @for (&index, &(title, is_text)) in shown.iter().zip(&header) {
                    @let class = if title == "status" && !record.is_ok() { "text bad" } else { "text" };
                    td class=[is_text.then_some(class)] { (cells[index].text()) }
                }
                td class="text" { (files(record)) }
            }
        }
    };
    let note = html::truncation_note(records.len(), csv);
    let caption =
        format!("Columns that are equal in all runs are omitted; {csv} has all columns{note}");
    html! {
        p { (count(records.len(), "run")) ", in the order in which they " (if has_purposes { "began" } else { "ended" }) "." }
        (html::table(&caption, Some("sortable"), &whole_header, rows))
    }
}

/// A run of another length, or with faults, may have the name of a plotted one.
fn may_be_plotted(attempt: Attempt<'_>) -> bool {
    !matches!(
        attempt.purpose,
        Purpose::Probe | Purpose::Control | Purpose::Partitions
    ) && !attempt.variant.tree4
}

/// Renders links to a run's log and, if the run produced metrics, to its messages and its history.
fn files(record: &RunRecord) -> Html {
    let path = record.measured.log.as_str();
    if path.is_empty() {
        return Html::default();
    }
    // An imported log lies outside the sweep, where `serve` cannot link to it, so show its path.
    let label = if path.contains("runs/") { "log" } else { path };
    let mut links = vec![html::file_link(path, label)];
    if let Some(store) = store(record) {
        let stored = |name: &str, label| html::file_link(&format!("{store}/{name}"), label);
        links.extend([
            stored(run_page_or(record, "messages.svg"), "messages"),
            stored("history.edn", "history"),
        ]);
    }
    html::join(links, " · ")
}

/// Returns the run's store directory, or `None` if the run has no metrics or its files were not kept.
fn store(record: &RunRecord) -> Option<String> {
    let (folder, name) = record.measured.log.rsplit_once('/')?;
    let has_metrics = record.metrics().is_some();
    // An imported run has another log, and none of these files need lie beside it.
    (has_metrics && name == "log.txt" && folder.contains("runs/"))
        .then(|| format!("{folder}/store/latest"))
}

/// Returns the path of the page that explains a failed run, or else of its log. `None` if neither was kept.
pub(crate) fn explanation(record: &RunRecord) -> Option<String> {
    let log = Some(record.measured.log.clone()).filter(|log| !log.is_empty());
    store(record)
        .map(|store| format!("{store}/{}", run_page_or(record, EXPLANATION_FILE)))
        .or(log)
}

/// Returns `run.html`, or `fallback` for runs of Maelstrom and of bench-cli 0.1.0, which have no such page.
fn run_page_or(record: &RunRecord, fallback: &'static str) -> &'static str {
    let has_page =
        record.run.engine != EngineKind::Maelstrom && record.measured.bench_version != "0.1.0";
    if has_page { FILE } else { fallback }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn an_imported_log_is_shown_by_its_path() {
        let imported = example(50, 1).with(|record| record.measured.log = "../50.log".to_owned());
        assert!(files(&imported).into_string().contains(">../50.log<"));
    }

    #[test]
    fn links_lead_to_the_files_that_a_run_has() {
        let ours = example(50, 1);
        let released = ours
            .clone()
            .with(|record| record.measured.bench_version = "0.1.0".to_owned());
        let maelstroms = ours
            .clone()
            .with(|record| record.run.engine = EngineKind::Maelstrom);
        for (record, messages, explained) in [
            (ours, "run.html", "run.html"),
            (released, "messages.svg", "explanation.html"),
            (maelstroms, "messages.svg", "explanation.html"),
        ] {
            let links = files(&record).into_string();
            assert!(
                links.contains(&format!("latest/{messages}\">messages<")),
                "{links}"
            );
            assert_eq!(
                explanation(&record),
                Some(format!("runs/hub-50ms-r1/store/latest/{explained}"))
            );
        }
    }
}
