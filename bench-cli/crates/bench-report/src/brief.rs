//! The short summary of a sweep, sized for a terminal of 24 lines. [`summary`] has the full tables.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use bench_harness::plural::count;
use bench_sweep::analysis::warning::Subject;
use bench_sweep::analysis::{Advice, Analysis, Metric, Series, Warning};
use bench_sweep::record::{Quantile, RunRecord};
use bench_sweep::spec::Limits;
use bench_test::output::sheet::Sheet;
use bench_test::output::wrap::wrapped;
use bench_test::spacing::evenly_spaced;

pub use crate::compat::brief_text as text;
use crate::headlines::{self, Lines};
use crate::{Sweep, columns, failures, summary};

const MAX_ROWS: usize = 12;
const MAX_FAILURE_REASONS: usize = 2;
/// The maximum line width in columns, even on a wider terminal.
pub const WIDEST: usize = 100;

/// Formats the short summary for a terminal of `width` columns. It has the medians of up to twelve
/// configurations, the latency fits, a recommendation for each set of limits, and the failures. Log paths are
/// prefixed with `directory`.
#[doc(hidden)]
pub fn render(
    Sweep { records, limits, .. }: Sweep<'_>,
    analysis: &Analysis<'_>,
    directory: &Path,
    width: usize,
) -> String {
    let series = analysis.series();
    let by_timeout = Series::group(records);
    let (mut sheet, all) = points(series, limits, &recommended(&by_timeout, limits));
    columns::narrow(&mut sheet, width.min(WIDEST));
    let shown = sheet.rows.len();
    let mut text = sheet.text(0, width.min(WIDEST)) + "\n";
    if shown < all {
        let _ = writeln!(text, "{shown} of {all} configurations; all are in summary.md, or with -v");
    }
    let _ = writeln!(text, "medians, latencies in ms");
    fits(&mut text, analysis, width);
    let mut verdicts = String::new();
    for limits in limits {
        verdicts.extend(
            headlines::recommendation(&by_timeout, analysis, limits).iter().map(|line| wrapped(line, width)),
        );
        if let Some(disclaimer) = limits.disclaimer(records.iter().map(RunRecord::settings)) {
            verdicts += &wrapped(&format!("  this is {disclaimer}"), width);
        }
    }
    // If the limits are missed, print the verdict last. Output that ends with the number of ok runs would look like a
    // success.
    let is_missed = !limits.is_empty() && limits.iter().all(|limits| is_missed(records, limits));
    if !is_missed {
        text += &std::mem::take(&mut verdicts);
    }
    warnings(&mut text, analysis, width);
    if is_missed {
        let valid = records.iter().filter(|record| record.is_ok()).count();
        let _ = writeln!(text, "{valid} of {} passed", count(records.len(), "run"));
    } else if let Some(all) = failures::ok_rates(series).first() {
        let _ = writeln!(text, "{all}");
    }
    failures::write(&mut text, records, directory, width, MAX_FAILURE_REASONS);
    text + &verdicts
}

/// Returns whether `limits` are missed: no configuration passes, and at least one run reached a limit. The
/// second condition excludes sweeps that merely have too few repetitions to pass.
fn is_missed(records: &[RunRecord], limits: &Limits) -> bool {
    records.iter().any(|record| limits.are_exceeded_by(record))
        && Advice::on(&Series::group(records), *limits).meeting().next().is_none()
}

/// Returns a run of each configuration that a recommendation names.
fn recommended<'a>(series: &[Series<'a>], limits: &[Limits]) -> Vec<&'a RunRecord> {
    let named = |limits: &Limits| {
        let advice = Advice::on(series, *limits);
        let both = [advice.best(Metric::MsgsPerOp), advice.contender(series, Metric::MsgsPerOp)];
        both.map(|one| one?.runs(series).first().copied())
    };
    limits.iter().flat_map(named).flatten().collect()
}

/// Returns the table of medians, cut to [`MAX_ROWS`], and the number of rows before the cut.
fn points(series: &[Series<'_>], limits: &[Limits], recommended: &[&RunRecord]) -> (Sheet, usize) {
    let mut sheet = summary::points(series, limits, summary::median);
    sheet.remove(summary::ABOVE_MODEL);
    let names: Vec<String> = sheet.rows.iter().map(|row| row[0].clone()).collect();
    columns::split_parameters(&mut sheet, series);
    let first_verdict = sheet.header.len() - limits.len();
    // Prefer adjacent rows of a series whose verdicts differ: they show where a limit is crossed.
    let differ = |index: usize, pair: &[Vec<String>]| {
        names[index] == names[index + 1] && pair[0][first_verdict..] != pair[1][first_verdict..]
    };
    let boundaries = (0..).zip(sheet.rows.windows(2)).filter(|(index, pair)| differ(*index, pair));
    let boundaries: BTreeSet<usize> = boundaries.flat_map(|(index, _)| [index, index + 1]).collect();
    let boundaries: Vec<usize> = boundaries.into_iter().collect();
    let rows = series.iter().flat_map(|one| one.by_x().into_iter().map(move |point| (one, point.x)));
    let is_recommended = |run: &RunRecord| recommended.iter().any(|other| std::ptr::eq(run, *other));
    let mut kept: BTreeSet<usize> = (0..)
        .zip(rows)
        .filter(|(_, (one, x))| one.at(*x).any(is_recommended))
        .map(|(index, _)| index)
        .collect();
    let chosen = evenly_spaced(boundaries.len(), MAX_ROWS).into_iter().map(|index| boundaries[index]);
    let all = sheet.rows.len();
    for index in chosen.chain(evenly_spaced(all, MAX_ROWS)) {
        if kept.len() < MAX_ROWS {
            kept.insert(index);
        }
    }
    sheet.rows = kept.into_iter().map(|index| std::mem::take(&mut sheet.rows[index])).collect();
    (sheet, all)
}

/// Appends the fitted lines and their explanations.
fn fits(text: &mut String, analysis: &Analysis<'_>, width: usize) {
    let series = analysis.series();
    let (lines, more) = headlines::lines(analysis);
    for Lines { series: name, equations, remarks } in lines {
        let fit = if series.len() > 1 { format!("fit, {name}") } else { "fit".to_owned() };
        text.extend(equations.iter().map(|equation| wrapped(&format!("{fit}: {equation}"), width)));
        let subject =
            if series.len() > 1 && equations.is_empty() { format!("{name}: ") } else { String::new() };
        text.extend(remarks.iter().map(|remark| wrapped(&format!("{subject}{remark}"), width)));
    }
    text.extend(more.map(|more| more + "\n"));
}

/// Appends the warnings. Those about fitted lines are left to `-v`, unless they say why there is no line.
fn warnings(text: &mut String, analysis: &Analysis<'_>, width: usize) {
    let has_line = analysis.lines().any(|(_, quantile, _)| quantile == Quantile::P50);
    let (others, fits): (Vec<Warning>, Vec<Warning>) =
        Warning::all(analysis).into_iter().partition(|warning| warning.subject != Subject::Fit);
    for warning in others.iter().chain(fits.first().filter(|_| !has_line)) {
        text.push_str(&wrapped(&format!("warning: {warning}"), width));
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{example, failed as failed_run, late, of_strategy, with_nodes};
    use bench_sweep::record::Status;
    use bench_test::options::value::Value;
    use node::StrategyKind;

    use super::*;

    fn shown(records: &[RunRecord]) -> String {
        shown_in(records, WIDEST)
    }

    fn shown_in(records: &[RunRecord], width: usize) -> String {
        let limits = Limits::CHALLENGES;
        let sweep = Sweep { records, spec: None, axis: None, limits: &limits };
        let text = text(sweep, Path::new("results/x"), width);
        for line in text.lines() {
            assert!(line.chars().count() <= width, "{line}");
        }
        text
    }

    fn assert_fits_a_screen(text: &str) {
        // Leave two of the 24 lines for the list of files and the prompt.
        assert!(text.lines().count() <= 22, "{} lines:\n{text}", text.lines().count());
    }

    #[test]
    fn the_default_sweep_fits_a_screen() {
        let timeouts = [50, 100, 200, 400, 600, 800];
        let mut records: Vec<RunRecord> =
            timeouts.iter().flat_map(|&timeout| [1, 2, 3].map(|run| example(timeout, run))).collect();
        records[0] = late(50, 1);
        let text = shown(&records);
        assert_fits_a_screen(&text);
        insta::assert_snapshot!(text);
        assert_fits_a_screen(&shown_in(&records, 80));
    }

    #[test]
    fn a_parameter_is_a_column() {
        let run = |fanout| {
            example(50, 1)
                .with(|record| record.run.parameters = vec![("fanout".into(), Value::count(fanout))])
        };
        let longer =
            run(2).with(|record| record.run.batch_timeout = record.run.batch_timeout.map(|one| one * 2));
        let text = shown_in(&[run(2), run(5), longer], 90);
        assert!(text.split_whitespace().take(2).eq(["series", "fanout"]), "{text}");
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
        let all = node_counts.iter().flat_map(|&nodes| timeouts.iter().map(move |&timeout| (nodes, timeout)));
        all.flat_map(|(nodes, timeout)| [1, 2, 3].map(|repetition| run(nodes, timeout, repetition))).collect()
    }

    #[test]
    fn the_recommended_row_is_shown_with_the_same_figure() {
        let text = shown(&grid(&[5], &(1..=38).map(|step| 10 * step).collect::<Vec<_>>()));
        assert!(text.contains("3d: hub at 300 ms passes with the fewest messages: 1.05 msgs/op"), "{text}");
        assert!(text.lines().any(|row| row.split_whitespace().take(3).eq(["hub", "300", "1.05"])), "{text}");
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
        for line in
            ["3 nodes: no line: ", "4 nodes: median = (0.000 ± 0.014) · timeout", "2 more series in fits.csv"]
        {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }

    #[test]
    fn a_large_sweep_shows_where_limits_begin_to_be_missed() {
        let mut records: Vec<RunRecord> = Vec::new();
        for strategy in StrategyKind::ALL {
            for timeout in (0..40).map(|step| 25 * step) {
                let run = |run| of_strategy(strategy, timeout).with(|record| record.run.repetition = run);
                records.extend([run(1), run(2), run(3)]);
            }
        }
        records.extend([1, 2, 3].map(|run| {
            failed_run(5000, run, Status::Crashed).with(|record| {
                record.measured.reason =
                    format!("Node n{run} crashed with exit status 3. {}", "It said so. ".repeat(9));
            })
        }));
        let text = shown(&records);
        assert!(text.contains("12 of 121 configurations; all are in summary.md, or with -v"), "{text}");
        // 3d is met below 400 ms.
        assert!(text.contains(" 375 ") && text.contains(" 400 "), "{text}");
        assert!(text.contains("  and 1 other reason, with -v"), "{text}");
    }
}
