//! The short summary of a sweep. [`full`](super::full) has the full tables.

use std::collections::BTreeSet;
use std::path::Path;

use bench_runner::output::wrap::wrapped;
use bench_runner::spacing::evenly_spaced;
use bench_sweep::analysis::conclusions::Basis;
use bench_sweep::analysis::conclusions::{ChallengeOutcome, Curve, Doubt, Row, RowVerdict};
use bench_sweep::analysis::warning::Subject;
use bench_sweep::analysis::{Conclusions, Warning};
use bench_sweep::spec::SweepSpec;
use bench_sweep::stats::median::Spread;

use super::failures::{self, Detail};
use super::{WIDEST, columns};
use crate::sentences::fitted_lines::{self, Lines};
use crate::tables::{cells, medians};

const MAX_ROWS: usize = 12;

/// Formats the short summary for a terminal of `width` columns. It has the medians of up to twelve
/// configurations, the fits with their cause, warnings, failures, and last the recommendations. Log paths are prefixed
/// with `directory`.
pub fn render(conclusions: &Conclusions<'_>, directory: &Path, width: usize) -> String {
    measurements(conclusions, directory, width) + &super::block::for_report(conclusions, width)
}

/// Like [`render`], without the result.
pub fn measurements(conclusions: &Conclusions<'_>, directory: &Path, width: usize) -> String {
    let mut text = String::new();

    // Beside a forecast, the result has the figures of the node itself.
    let shown = conclusions.with_lines();
    if needs_table(conclusions) {
        if shown.runs().design.batcher {
            text += &wrapped("Forecast, if your node batched:", width);
        }
        text += &table(shown, width.min(WIDEST));
        text.extend(fits(shown).iter().map(|line| wrapped(line, width)));
    }

    text.extend(
        warnings(conclusions)
            .iter()
            .map(|line| wrapped(line, width)),
    );
    text + &failures::render(conclusions, directory, width, Detail::Short)
}

/// Returns false if a search has measured no line, so that the table would only repeat the figures of the result.
fn needs_table(conclusions: &Conclusions<'_>) -> bool {
    let rows = conclusions
        .with_lines()
        .curves()
        .iter()
        .flat_map(Curve::rows);
    match rows.filter(|row| row.is_listed).count() {
        0 => false,
        1 => {
            conclusions.limits().is_empty()
                || !conclusions
                    .runs()
                    .freedom
                    .is_some_and(|freedom| freedom.of_timeouts)
        }
        _ => true,
    }
}

fn has_source(conclusions: &Conclusions<'_>) -> bool {
    conclusions
        .runs()
        .spec
        .as_ref()
        .is_some_and(SweepSpec::has_source)
}

/// Formats the table of medians, cut to [`MAX_ROWS`], with its caption.
fn table(conclusions: &Conclusions<'_>, width: usize) -> String {
    let mut sheet = medians::medians(conclusions, cells::median);
    sheet.remove(medians::ABOVE_MODEL);
    columns::split_parameters(&mut sheet, conclusions);
    let (all, shown) = (sheet.rows.len(), shown_rows(conclusions));
    sheet.rows = shown
        .iter()
        .map(|&index| std::mem::take(&mut sheet.rows[index]))
        .collect();
    if has_source(conclusions) {
        columns::keep_essential(&mut sheet, conclusions.runs().design.batcher);
    }
    columns::narrow(&mut sheet, width);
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
    if let Some(marks) = medians::explain_marks(conclusions) {
        caption = format!("{caption} {marks}");
    }
    if shown.len() < all {
        caption = format!(
            "{} of {all} configurations; all are in summary.md, or with -v\n{caption}",
            shown.len()
        );
    }
    format!("{}\n{caption}\n", sheet.text(0, width))
}

/// Chooses up to [`MAX_ROWS`] rows: the recommended ones, then neighbours whose verdicts differ, since they show where
/// a limit is crossed, and then any.
fn shown_rows(conclusions: &Conclusions<'_>) -> BTreeSet<usize> {
    let named = conclusions
        .decisions()
        .flat_map(|(_, decision)| match decision.outcome() {
            ChallengeOutcome::Undecided(Doubt::Unproven(candidate, _)) => Some(candidate.as_ref()),
            _ => decision.contender(),
        });
    let named: Vec<_> = named.map(|one| &one.runs[0].run).collect();
    let curves = conclusions.curves().iter().enumerate();
    let rows: Vec<(usize, &Row<'_>)> = curves
        .flat_map(|(index, curve)| curve.table_rows().map(move |row| (index, row)))
        .collect();
    let recommended = (0..rows.len()).filter(|&index| {
        rows[index].1.is_recommended()
            || rows[index]
                .1
                .runs
                .iter()
                .any(|record| named.contains(&&record.run))
    });
    let is_boundary = |&index: &usize| {
        rows[index - 1].0 == rows[index].0 && !have_same_verdicts(rows[index - 1].1, rows[index].1)
    };
    let boundaries: BTreeSet<usize> = (1..rows.len())
        .filter(is_boundary)
        .flat_map(|index| [index - 1, index])
        .collect();
    let boundaries = Vec::from_iter(boundaries);
    let boundaries = evenly_spaced(boundaries.len(), MAX_ROWS)
        .into_iter()
        .map(|index| boundaries[index]);
    let mut kept = BTreeSet::new();
    for index in recommended
        .chain(boundaries)
        .chain(evenly_spaced(rows.len(), MAX_ROWS))
    {
        if kept.len() < MAX_ROWS {
            kept.insert(index);
        }
    }
    kept
}

fn have_same_verdicts(first: &Row<'_>, second: &Row<'_>) -> bool {
    first
        .verdicts
        .iter()
        .map(RowVerdict::verdict)
        .eq(second.verdicts.iter().map(RowVerdict::verdict))
}

/// Returns the fitted lines, and a sentence on the cause of each series' latency.
fn fits(conclusions: &Conclusions<'_>) -> Vec<String> {
    let (lines, more) = fitted_lines::lines(conclusions);
    let mut text = Vec::new();
    for Lines {
        series,
        equations,
        cause,
    } in lines
    {
        let of = match shared_node(conclusions).and_then(|node| series.strip_prefix(&node)) {
            Some(rest) => rest.to_owned(),
            None => format!(", {series}"),
        };
        text.extend(
            equations
                .iter()
                .map(|equation| format!("fit{of}: {equation}")),
        );
        text.extend(cause.map(|cause| format!("why{of}: {cause}")));
    }
    text.extend(more);
    text
}

/// Returns the name of the node, if all series have the same.
fn shared_node(conclusions: &Conclusions<'_>) -> Option<String> {
    let mut nodes = conclusions
        .series()
        .iter()
        .map(|series| series.records[0].series());
    nodes
        .next()
        .filter(|first| nodes.all(|node| node == *first))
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
            (_, Basis::Unchecked(_)) => others.clear(),
            (ChallengeOutcome::Incorrect { failure, .. }, _)
                if answer.limits.goal().cause_of_miss(failure).is_some() =>
            {
                others.retain(|warning| warning.subject != Subject::Loss)
            }
            _ => {}
        }
    }

    let expects_lines = needs_table(conclusions)
        && shown.runs().gaps.abridged.is_none()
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
    use bench_runner::options::value::Value;
    use bench_sweep::examples::{example, failed as failed_run, late, of_strategy, with_nodes};
    use bench_sweep::record::{RunRecord, Status};
    use bench_sweep::spec::Limits;
    use node::StrategyKind;

    use super::*;
    use crate::Sweep;
    use crate::brief::text;

    fn shown(records: &[RunRecord]) -> String {
        shown_in(records, WIDEST)
    }

    fn shown_in(records: &[RunRecord], width: usize) -> String {
        let limits = Limits::CHALLENGES;
        let sweep = Sweep {
            records,
            spec: None,
            axis: None,
            limits: &limits,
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
                record.run.parameters = vec![("fanout".into(), Value::count(fanout))]
            })
        };
        let longer = run(2)
            .with(|record| record.run.batch_timeout = record.run.batch_timeout.map(|one| one * 2));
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
                && text.contains("  msgs/op                   1.05 "),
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
            record.stable_mut().p50 =
                std::time::Duration::from_millis(200 + u64::from(record.run.repetition));
        });
        records.drain(..3);
        let text = shown(&records);
        for line in [
            "3 nodes: no line: ",
            "4 nodes: median = (0.000 ± 0.014) · timeout",
            "2 more series in fits.csv",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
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
        assert!(
            text.contains("12 of 121 configurations; all are in summary.md, or with -v"),
            "{text}"
        );
        // 3d is met below 400 ms.
        assert!(text.contains(" 375 ") && text.contains(" 400 "), "{text}");
        assert!(
            text.contains("hub 5000 ms #1, hub 5000 ms #2, hub 5000 ms #3: crashed"),
            "{text}"
        );
    }
}
