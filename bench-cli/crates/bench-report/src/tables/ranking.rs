//! The table of several sweeps, each at its own answer.

use bench_analysis::advice::LimitVerdict;
use bench_analysis::conclusions::ranking::{COSTS, RankedConfiguration, Ranking};
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_evidence::output::sheet::Sheet;

use super::medians;
use crate::sentences::failures::brief_defect;

const CONFIGURATION: &str = "configuration";
const VERDICT: &str = "verdict";
const PARTITIONS: &str = "with partitions";

pub(crate) fn heading(ranking: &Ranking<'_>) -> String {
    let has_limits = ranking.entries.iter().any(|entry| entry.verdict.is_some());
    match ranking.title.as_str() {
        title if has_limits => format!("Best configuration of each sweep for {title}"),
        "" => "Cheapest configuration of each sweep, without limits".to_owned(),
        title => format!("Cheapest configuration of each sweep with {title}, without limits"),
    }
}

pub(crate) fn sheet(Ranking { entries, .. }: &Ranking<'_>) -> Sheet {
    let mut metrics = [COSTS, &[Metric::P50, Metric::Max]].concat();
    metrics.retain(|metric| {
        entries
            .iter()
            .any(|entry| entry.median(*metric).is_some() || figure(entry, *metric).is_some())
    });
    let labels: Vec<&str> = metrics.iter().map(|metric| metric.label()).collect();
    let mut sheet = Sheet::new(
        &[
            &["sweep", CONFIGURATION],
            labels.as_slice(),
            &[VERDICT, PARTITIONS],
        ]
        .concat(),
    );
    sheet.numbers = 2..2 + metrics.len();
    for entry in entries {
        let mut row = vec![entry.sweep.to_owned(), entry.name.clone()];
        for metric in &metrics {
            row.push(figure(entry, *metric).unwrap_or_else(|| "–".to_owned()));
        }
        row.push(verdict(entry).unwrap_or_default());
        row.push(entry.partitioned.map_or("–", outcome).to_owned());
        sheet.rows.push(row);
    }
    if entries.iter().all(|entry| entry.partitioned.is_none()) {
        sheet.remove(PARTITIONS);
    }
    if entries.iter().all(|entry| verdict(entry).is_none()) {
        sheet.remove(VERDICT);
    }
    sheet
}

fn figure(entry: &RankedConfiguration<'_>, metric: Metric) -> Option<String> {
    match entry.median(metric) {
        Some(_) if metric == Metric::BytesPerOp && is_forecast(entry) => None,
        Some(median) => Some(metric.show(median)),
        None if metric == Metric::MsgsPerOp => Some(format!(
            "≥ {}",
            entry
                .runs
                .iter()
                .find_map(|run| run.min_msgs_per_op())?
                .floor()
        )),
        None => None,
    }
}

/// Puts all `rankings` into one narrow table, which `plot` can read back. If they have titles, a column tells them apart.
pub(crate) fn joined(rankings: &[Ranking<'_>]) -> Sheet {
    let entries: Vec<RankedConfiguration<'_>> = rankings
        .iter()
        .flat_map(|ranking| ranking.entries.iter().cloned())
        .collect();
    let mut sheet = sheet(&Ranking {
        title: String::new(),
        entries: entries.clone(),
    });
    if rankings.iter().any(|ranking| !ranking.title.is_empty()) {
        let titles = rankings
            .iter()
            .flat_map(|ranking| ranking.entries.iter().map(|_| ranking.title.clone()));
        insert_column(&mut sheet, "limits", titles);
    }
    "design".clone_into(&mut sheet.header[0]);
    let mut figures = sheet.numbers.clone();
    if let Some(timeouts) = entries.iter().map(timeout).collect::<Option<Vec<String>>>() {
        sheet.numbers.end = figures.start;
        insert_column(&mut sheet, "timeout", timeouts);
        figures.end += 1;
        if !needs_configurations(&entries) {
            sheet.remove(CONFIGURATION);
            figures = figures.start - 1..figures.end - 1;
        }
    }
    // A pass implies correct runs with partitions. Any other verdict says nothing about them.
    if entries.iter().all(|entry| {
        entry
            .partitioned
            .is_none_or(|run| run.is_ok() && entry.is_eligible())
    }) {
        sheet.remove(PARTITIONS);
    }
    sheet.numbers = figures;
    sheet
}

/// Inserts a column after the numbers.
fn insert_column(sheet: &mut Sheet, title: &str, cells: impl IntoIterator<Item = String>) {
    let index = sheet.numbers.end;
    sheet.header.insert(index, title.to_owned());
    sheet
        .rows
        .iter_mut()
        .zip(cells)
        .for_each(|(row, cell)| row.insert(index, cell));
}

/// Returns `None` for a node that has other parameters in place of a timeout.
fn timeout(entry: &RankedConfiguration<'_>) -> Option<String> {
    let run = &entry.runs.first()?.run;
    let no_timeout = in_place_of_timeout(&entry.runs);
    match run.batch_timeout_ms() {
        Some(_) if entry.has_idle_timer() => Some(no_timeout.to_owned()),
        Some(ms) => Some(format!("{ms} ms")),
        None => run.parameters.is_empty().then(|| no_timeout.to_owned()),
    }
}

/// Returns whether the timeouts alone would hide a parameter, a batcher or a topology.
fn needs_configurations(entries: &[RankedConfiguration<'_>]) -> bool {
    let runs: Vec<&RunSpec> = entries
        .iter()
        .filter_map(|entry| Some(&entry.runs.first()?.run))
        .collect();
    runs.iter().any(|run| {
        !run.parameters.is_empty()
            || run.has_batcher()
            || run.settings.topology != runs[0].settings.topology
    })
}

fn is_forecast(entry: &RankedConfiguration<'_>) -> bool {
    entry.runs.iter().any(|record| record.run.has_batcher())
}

fn verdict(entry: &RankedConfiguration<'_>) -> Option<String> {
    match &entry.verdict {
        _ if entry.has_failed_elsewhere => Some(LimitVerdict::Fail.label().to_owned()),
        Some(_) if entry.lack.is_some() => Some("unfinished".to_owned()),
        Some(verdict) => Some(medians::verdict_or_forecast(verdict, is_forecast(entry))),
        None => (!entry.is_eligible()).then(|| LimitVerdict::Fail.label().to_owned()),
    }
}

fn outcome(record: &RunRecord) -> &'static str {
    if record.is_ok() {
        "correct"
    } else if !record.is_result() {
        "no result"
    } else if let Some(defect) = brief_defect(record) {
        defect
    } else {
        "failed"
    }
}

/// Names the cheapest configuration by each cost.
pub(crate) fn winners(ranking: &Ranking<'_>) -> Vec<String> {
    COSTS
        .iter()
        .filter_map(|cost| winner(ranking, *cost))
        .collect()
}

/// A cost that some sweep has not measured has no winner.
fn winner(ranking: &Ranking<'_>, cost: Metric) -> Option<String> {
    if ranking
        .entries
        .iter()
        .any(|entry| entry.is_eligible() && entry.median(cost).is_none())
    {
        return None;
    }
    let best = ranking.winner(cost)?;
    let is_undecided = best
        .verdict
        .as_ref()
        .is_some_and(|verdict| verdict.verdict() == LimitVerdict::Unclear);
    let doubt = if is_undecided { ", but undecided" } else { "" };
    Some(format!(
        "fewest {}: {} ({}){doubt}",
        cost.label(),
        best.sweep,
        best.name
    ))
}
