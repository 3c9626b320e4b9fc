//! The figures of one or two configurations, beside their limits.

use bench_analysis::conclusions::{Candidate, ChallengeResult, Decision};
use bench_data::record::{Metric, RunRecord};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::sheet::Sheet;

use super::{BlockPart, the_node};
use crate::sentences::answer::values;

/// Builds a column for each of `candidates`. Returns `None` if none of them has a figure.
pub(super) fn table<'c, 'a: 'c>(
    candidates: impl IntoIterator<Item = &'c Candidate<'a>>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<BlockPart> {
    let mut candidates = Vec::from_iter(candidates);
    candidates.dedup_by(|a, b| a.is(b));
    let columns = candidates
        .iter()
        .map(|candidate| (heading(candidate, answer), candidate.deciding_runs()));
    table_of_runs(columns.collect(), answer)
}

/// Like [`table`], for the heading and the runs of each column. A column names its engine if that is not the result's.
pub(super) fn table_of_runs(
    mut columns: Vec<(String, &[&RunRecord])>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<BlockPart> {
    let limits = &answer.limits;
    let mut metrics = vec![Metric::MsgsPerOp, Metric::P50, Metric::Max];
    if limits.bound(Metric::BytesPerOp).is_some() {
        metrics.push(Metric::BytesPerOp);
    }
    columns.retain(|(_, runs)| {
        metrics
            .iter()
            .any(|metric| metric.spread(runs.iter().copied()).is_some())
    });
    if columns.is_empty() {
        return None;
    }

    let mut sheet = Sheet::new(&[""]);
    for (heading, runs) in &columns {
        let remark = match answer.engine() {
            Some(engine) if engine != runs[0].run.engine => engine_remark(runs[0]),
            _ => "",
        };
        sheet.header.push(format!("{heading}{remark}"));
    }
    sheet.header.push("limit".to_owned());
    for metric in metrics {
        let measured = (columns.iter()).map(|(_, runs)| cell(metric, runs, limits.bound(metric)));
        let limit = limits
            .bound(metric)
            .map(|limit| format!("{limit} {}", metric.unit()).trim_end().to_owned());
        let cells = measured
            .chain([limit])
            .map(|cell| cell.unwrap_or_else(|| "–".to_owned()));
        sheet.rows.push(
            [metric.noun().to_owned()]
                .into_iter()
                .chain(cells)
                .collect(),
        );
    }
    Some(BlockPart::Figures(sheet))
}

/// Names the engine of `record` briefly enough for the heading of a column.
fn engine_remark(record: &RunRecord) -> &'static str {
    match record.run.engine {
        EngineKind::Maelstrom => " (Maelstrom)",
        _ if record.is_simulated() => " (simulated)",
        _ => " (real time)",
    }
}

/// Shows the median of `runs`, and the worst of them if that differs, since a limit holds for each run.
fn cell(metric: Metric, runs: &[&RunRecord], limit: Option<f64>) -> Option<String> {
    let spread = metric.spread(runs.iter().copied())?;
    let is_beyond = |figure: f64| limit.is_some_and(|limit| figure >= limit);
    let mark = |is_marked: bool| if is_marked { "✗ " } else { "" };

    let median = format!(
        "{}{}",
        mark(is_beyond(spread.median)),
        metric.show(spread.median)
    );
    if metric.show(spread.max) == metric.show(spread.median) {
        return Some(median);
    }
    Some(format!(
        "{median} (worst {}{})",
        mark(is_beyond(spread.max) && !is_beyond(spread.median)),
        metric.show(spread.max)
    ))
}

fn heading(candidate: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    let run = candidate.run();
    let sweep = answer.conclusions.runs();
    let has_idle_timer = sweep.notes().batches == Some(false) && sweep.has_source_values(run);

    match run.batch_timeout_ms() {
        Some(ms) if run.has_batcher() => format!("batched every {ms} ms"),
        Some(ms) if sweep.notes().batches == Some(false) && !has_idle_timer => {
            format!("timer at {ms} ms")
        }
        _ if has_idle_timer || answer.decision.and_then(Decision::as_it_is).is_some() => {
            the_node(answer).to_owned()
        }
        _ if sweep.has_source_values(run) => format!("your {}", values(run)),
        _ => name(candidate, answer),
    }
}

/// Names a configuration by its values, and also by its series if only that tells it from another.
pub(super) fn name(candidate: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    let run = candidate.run();
    let mut others = answer.decision.into_iter().flat_map(Decision::candidates);
    if others.any(|other| other.run().series() != run.series()) {
        candidate.assessed.configuration()
    } else {
        values(run)
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;

    use super::*;

    #[test]
    fn a_run_beyond_the_limit_shows_beside_a_median_within_it() {
        let shown = |maxima: &[u64]| {
            let runs = Vec::from_iter(maxima.iter().map(|ms| with_max(100, 1, *ms)));
            cell(Metric::Max, &Vec::from_iter(&runs), Some(2000.0)).unwrap()
        };
        assert_eq!(shown(&[990, 992, 4810]), "992 ms (worst ✗ 4810 ms)");
        assert_eq!(shown(&[990, 992, 1010]), "992 ms (worst 1010 ms)");
        assert_eq!(shown(&[2100, 2200, 2300]), "✗ 2200 ms (worst 2300 ms)");
        assert_eq!(shown(&[992]), "992 ms");
    }
}
