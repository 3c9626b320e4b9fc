//! The short summary of a sweep. [`full`](super::full) has the full tables.

use std::collections::BTreeSet;
use std::path::Path;

use bench_analysis::cause::cause_of_miss;
use bench_analysis::conclusions::best_timeouts::BestTimeouts;
use bench_analysis::conclusions::{ChallengeOutcome, Curve, Row, SupportingRuns};
use bench_analysis::warning::Subject;
use bench_analysis::{Conclusions, Warning};
use bench_data::spec::SweepSpec;
use bench_data::stats::median::Spread;
use bench_evidence::output::wrap::wrapped;

use super::failures::{self, FailureDetail};
use super::fits;
use super::{WIDEST, columns};
use crate::plot::Selection;
use crate::sentences::fitted_lines;
use crate::sentences::slope_remark::SlopeRemark;
use crate::tables::{cells, medians};

/// The number of rows beyond which the table leaves out whole series.
const MAX_ROWS: usize = 120;

/// The most series whose latency the screen explains. The report explains all.
const MAX_EXPLAINED_SERIES: usize = 3;

/// What a short summary shows before its warnings and failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SummaryContent {
    Fits,
    /// The fits, after those rows of the table in which a run has failed.
    FailedRowsAndFits,
    TableAndFits,
    /// The table, the fits, and what causes the latency.
    Explained,
}

/// Formats the short summary for a terminal of `width` columns. It has the medians of the
/// configurations, the fits with their cause, warnings, failures, and last the recommendations. Log paths are prefixed
/// with `directory`.
pub fn render(conclusions: &Conclusions<'_>, directory: &Path, width: usize) -> String {
    let selection = Selection::whole(conclusions);
    let mut text = measurements(
        conclusions,
        &selection,
        directory,
        width,
        SummaryContent::Explained,
    );
    text.extend(
        SlopeRemark::in_report(conclusions).map(|remark| fits::slope_remark(&remark, width)),
    );
    text + &super::block::for_report(conclusions, width)
}

/// Like [`render`], without the result, and with the table and the fits of `selection`.
pub fn measurements(
    conclusions: &Conclusions<'_>,
    selection: &Selection<'_>,
    directory: &Path,
    width: usize,
    content: SummaryContent,
) -> String {
    let mut text = String::new();
    if needs_table(conclusions) {
        // Beside a forecast, the result has the figures of the node itself.
        text += &table_and_fits(conclusions.with_lines(), selection, width, content);
    }

    text.extend(
        warnings(conclusions)
            .iter()
            .map(|line| wrapped(line, width)),
    );
    text + &failures::render(conclusions, directory, width, FailureDetail::Short)
}

fn table_and_fits(
    conclusions: &Conclusions<'_>,
    selection: &Selection<'_>,
    width: usize,
    content: SummaryContent,
) -> String {
    let total = selection.shown.len();
    let selection = &within_row_limit(selection, content);
    let shown = selection.shown.len();

    let mut paragraphs = Vec::new();
    if content != SummaryContent::Fits {
        paragraphs.push(table(conclusions, selection, width.min(WIDEST), content));
    }
    paragraphs.push(fits::render(selection, width));
    paragraphs.retain(|paragraph| !paragraph.is_empty());

    let mut text = paragraphs.join("\n");
    if conclusions.runs().variant().batcher {
        text.insert_str(0, &wrapped("Forecast, if your node batched:", width));
    }
    // The equations of a single series come with their cause.
    let has_cause = shown == 1 && selection.has_lines() && selection.metrics().has_latency();
    if content == SummaryContent::Explained && shown <= MAX_EXPLAINED_SERIES && !has_cause {
        text.extend(causes(selection).iter().map(|cause| wrapped(cause, width)));
    }
    if shown < total {
        let omitted =
            format!("These are {shown} of {total} series. -v and summary.md show all of them.");
        text += &wrapped(&omitted, width);
    }
    text
}

/// Returns false if a search has measured no line, so that the table would only repeat the figures of the result.
fn needs_table(conclusions: &Conclusions<'_>) -> bool {
    let rows = conclusions
        .with_lines()
        .curves()
        .iter()
        .flat_map(Curve::rows);
    let has_best_timeouts = conclusions.runs().is_only_answer()
        && BestTimeouts::from_sweep(conclusions)
            .iter()
            .any(BestTimeouts::has_several_cells);
    match rows.filter(|row| row.is_listed).count() {
        0 => false,
        _ if has_best_timeouts && !fitted_lines::has_lines(conclusions) => false,
        1 => {
            conclusions.limits().is_empty()
                || !conclusions
                    .runs()
                    .notes()
                    .planning
                    .is_some_and(|planning| planning.may_choose_timeouts)
        }
        _ => true,
    }
}

fn has_source(conclusions: &Conclusions<'_>) -> bool {
    conclusions.runs().spec().is_some_and(SweepSpec::has_source)
}

/// Formats the table of medians, and its caption.
fn table(
    conclusions: &Conclusions<'_>,
    selection: &Selection<'_>,
    width: usize,
    content: SummaryContent,
) -> String {
    let mut sheet = medians::of_selection(selection, cells::median);
    if content == SummaryContent::FailedRowsAndFits {
        let mut rows = (selection.shown.iter()).flat_map(|shown| shown.curve.table_rows());
        sheet
            .rows
            .retain(|_| rows.next().is_some_and(Row::has_failed_run));
        if sheet.rows.is_empty() {
            return String::new();
        }
    }
    sheet.remove(medians::ABOVE_MODEL);
    if has_source(conclusions) && selection.metrics().chosen().is_none() {
        columns::keep_essential(&mut sheet, conclusions.runs().variant().batcher);
    }
    columns::narrow(&mut sheet, selection.metrics(), width);

    let rows = conclusions.curves().iter().flat_map(Curve::table_rows);
    let mut caption = match Spread::of(rows.map(|row| row.point.ok as f64)) {
        Some(Spread { max: ..=1.0, .. }) => "Times are in ms.".to_owned(),
        _ if conclusions
            .records()
            .iter()
            .any(|record| !record.has_verdict()) =>
        {
            "Medians of the rows; times in ms.".to_owned()
        }
        _ => "Medians of the runs; times in ms.".to_owned(),
    };
    if let Some(marks) = medians::explain_marks(conclusions)
        && !selection.limits.is_empty()
    {
        caption = format!("{caption} {marks}");
    }
    if content == SummaryContent::FailedRowsAndFits {
        caption =
            "These rows have failed runs; times in ms. -v and the report show all rows.".to_owned();
    }
    format!("{}\n{caption}\n", sheet.text(0, width))
}

/// Keeps whole series: those with a recommended row, and then others up to [`MAX_ROWS`].
fn within_row_limit<'a>(selection: &Selection<'a>, content: SummaryContent) -> Selection<'a> {
    let table_rows = |index: usize| selection.shown[index].curve.table_rows();
    let mut by_importance: Vec<usize> = (0..selection.shown.len()).collect();
    by_importance.sort_by_key(|&index| !table_rows(index).any(Row::is_recommended));

    let mut kept = BTreeSet::new();
    let mut rows = 0;
    for index in by_importance {
        if rows >= MAX_ROWS {
            break;
        }
        rows += match content {
            SummaryContent::Fits | SummaryContent::FailedRowsAndFits => 1,
            SummaryContent::TableAndFits | SummaryContent::Explained => table_rows(index).count(),
        };
        kept.insert(index);
    }

    let mut limited = selection.clone();
    limited.shown = (kept.into_iter())
        .map(|index| selection.shown[index].clone())
        .collect();
    limited
}

/// Says what causes the latency of each series.
fn causes(selection: &Selection<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for shown in &selection.shown {
        let label = match selection.describe(&[&shown.series]) {
            Some(series) => format!("why, {series}"),
            None => "why".to_owned(),
        };
        lines.extend(shown.curve.cause().map(|cause| format!("{label}: {cause}")));
    }
    lines
}

/// Returns the warnings that the result does not give. Those about fitted lines are left to `-v`, unless they say why there is no line.
fn warnings(conclusions: &Conclusions<'_>) -> Vec<String> {
    let shown = conclusions.with_lines();
    let (mut others, fits): (Vec<&Warning>, Vec<&Warning>) = shown
        .warnings()
        .iter()
        .partition(|warning| warning.subject != Subject::Fit);

    for answer in conclusions.answers() {
        match (&answer.outcome, answer.basis) {
            (_, SupportingRuns::Unchecked(_)) => others.clear(),
            (ChallengeOutcome::Incorrect { failure, .. }, _)
                if cause_of_miss(&answer.limits, failure).is_some() =>
            {
                others.retain(|warning| warning.subject != Subject::Loss)
            }
            _ => {}
        }
    }

    let expects_lines = needs_table(conclusions)
        && shown.runs().missing_data().skip_reason.is_none()
        && !shown.runs().grid().is_empty();
    if expects_lines && !fitted_lines::has_lines(shown) {
        others.extend(fits.first());
    }
    others
        .iter()
        .map(|warning| format!("warning: {warning}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed as failed_run, late, of_strategy, with_nodes};
    use bench_data::record::{RunRecord, Status};
    use bench_data::spec::Limits;
    use bench_evidence::options::value::ParameterValue;
    use node::StrategyKind;

    use super::*;
    use crate::Sweep;
    use crate::testing::brief_text as text;

    fn shown(records: &[RunRecord]) -> String {
        shown_in(records, WIDEST)
    }

    fn shown_in(records: &[RunRecord], width: usize) -> String {
        let limits = Limits::challenges();
        let sweep = Sweep {
            records,
            spec: None,
            axis: None,
            limits,
        };
        let text = text(sweep, Path::new("results/x"), width);
        for line in text.lines() {
            assert!(line.chars().count() <= width, "{line}");
        }
        text
    }

    fn assert_fits_a_screen(text: &str) {
        // The measurements and the result each leave two of 24 lines for the report and the prompt.
        for screen in text.splitn(2, "\nChallenge") {
            assert!(screen.lines().count() <= 22, "{text}");
        }
    }

    #[test]
    fn the_default_sweep_fits_a_screen() {
        let timeouts = [50, 100, 200, 400, 600, 800];
        let mut records: Vec<RunRecord> = timeouts
            .iter()
            .flat_map(|&timeout| [1, 2, 3].map(|run| example(timeout, run)))
            .collect();
        records[0] = late(50, 1);
        let text = shown(&records);
        assert_fits_a_screen(&text);
        insta::assert_snapshot!(text);
        assert_fits_a_screen(&shown_in(&records, 80));
    }

    #[test]
    fn a_parameter_is_a_column() {
        let run = |fanout| {
            example(50, 1).with(|record| {
                record.run.parameters = vec![("fanout".into(), ParameterValue::count(fanout))]
            })
        };
        let longer = run(2).with(|record| {
            record.run.batch_timeout = record.run.batch_timeout.map(|timeout| timeout * 2)
        });
        let text = shown_in(&[run(2), run(5), longer], 100);
        assert!(
            text.split_whitespace().take(2).eq(["series", "fanout"]),
            "{text}"
        );
    }

    /// Returns three runs at each timeout and node count. The most nodes and the timeout of 300 ms need the fewest messages.
    fn grid(node_counts: &[usize], timeouts: &[u64]) -> Vec<RunRecord> {
        let run = |nodes, timeout: u64, run: u32| {
            with_nodes(nodes, timeout, run).with(|record| {
                let messages = 10.0 - nodes as f64 + timeout.abs_diff(300) as f64;
                record.metrics_mut().msgs_per_op =
                    Some(messages / 100.0 + [1.0, 1.0, 1.03][run as usize - 1]);
            })
        };
        let all = node_counts
            .iter()
            .flat_map(|&nodes| timeouts.iter().map(move |&timeout| (nodes, timeout)));
        all.flat_map(|(nodes, timeout)| [1, 2, 3].map(|repetition| run(nodes, timeout, repetition)))
            .collect()
    }

    #[test]
    fn the_recommended_row_is_shown_with_the_same_figure() {
        let text = shown(&grid(
            &[5],
            &(1..=38).map(|step| 10 * step).collect::<Vec<_>>(),
        ));
        assert!(
            text.contains("3d with 5 nodes: passed with hub at 300 ms")
                && text.contains("  msgs/op          1.05 (worst 1.08) "),
            "{text}"
        );
        assert!(
            text.lines()
                .any(|row| row.split_whitespace().take(3).eq(["hub", "300", "1.05"])),
            "{text}"
        );
    }

    #[test]
    fn no_line_is_left_out_silently() {
        let mut records = grid(&[3, 4, 5, 6, 7], &[100, 300]);
        records.iter_mut().for_each(|record| {
            record.stable_mut().p50 = Some(std::time::Duration::from_millis(
                200 + u64::from(record.run.repetition),
            ));
        });
        records.drain(..3);
        let text = shown(&records);
        assert!(text.contains("3 nodes: no line: "), "{text}");
        for nodes in 4..=7 {
            let row = text.lines().find(|line| {
                line.split_whitespace()
                    .take(3)
                    .eq(["hub", &nodes.to_string(), "0.000"])
            });
            assert!(row.unwrap().contains("0.000 ± 0.014"), "{text}");
        }
    }

    #[test]
    fn only_whole_series_are_left_out() {
        let timeouts = Vec::from_iter((1..=50).map(|step| 10 * step));
        let text = shown(&grid(&[3, 4, 5, 6], &timeouts));

        let rows = ["3", "4", "5", "6"].map(|nodes| {
            let rows = text.lines().filter(|line| line.contains("3/3"));
            rows.filter(|row| row.split_whitespace().nth(1) == Some(nodes))
                .count()
        });
        assert_eq!(rows, [50, 50, 50, 0], "{text}");
        assert!(text.contains("These are 3 of 4 series."), "{text}");
    }

    #[test]
    fn a_large_sweep_shows_where_limits_begin_to_be_missed() {
        let mut records: Vec<RunRecord> = Vec::new();
        for strategy in StrategyKind::ALL {
            for timeout in (0..40).map(|step| 25 * step) {
                let run =
                    |run| of_strategy(strategy, timeout).with(|record| record.run.repetition = run);
                records.extend([run(1), run(2), run(3)]);
            }
        }
        records.extend([1, 2, 3].map(|run| {
            failed_run(5000, run, Status::Crashed).with(|record| {
                record.measured.reason = format!(
                    "Node n{run} crashed with exit status 3. {}",
                    "It said so. ".repeat(9)
                );
            })
        }));
        let text = shown(&records);
        assert_eq!(text.matches(" 3/3 ").count(), 120, "{text}");
        // 3d is met below 400 ms.
        assert!(text.contains(" 375 ") && text.contains(" 400 "), "{text}");
        assert!(
            text.contains("hub 5000 ms #1, hub 5000 ms #2, hub 5000 ms #3: crashed"),
            "{text}"
        );
    }
}
