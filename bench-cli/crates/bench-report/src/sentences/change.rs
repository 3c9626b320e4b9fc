//! How a design has changed.

use bench_analysis::advice::LimitVerdict;
use bench_analysis::compare::answers::{Change, ComparisonBasis, Side};
use bench_analysis::compare::step::{ChangeSignificance, MedianChange};
use bench_analysis::compare::{Difference, NEGLIGIBLE};
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::Metric;

use bench_analysis::Conclusions;
use bench_analysis::compare::versions::GridChange;

use super::equation;
use crate::tables::comparison::Comparison;
use crate::tables::medians;

const METRICS: [Metric; 2] = [Metric::MsgsPerOp, Metric::P50];

/// Words each verdict that has changed, and the figures within the last of the limits:
/// `3d: missed → passed; timeout 200 → 640 ms, 4.65 → 0.84 msgs/op, median 878 → 861 ms (median within the noise)`.
pub fn line(changes: &[Change<'_>]) -> Option<String> {
    let figures = figures(changes);
    let mut clauses = verdicts(changes, figures.is_some());
    clauses.extend(figures);
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

fn figures(changes: &[Change<'_>]) -> Option<String> {
    let last = changes.last()?;
    let steps = last.steps(&METRICS, NEGLIGIBLE);
    if steps.is_empty() {
        return None;
    }

    let figures: Vec<String> = timeouts(last)
        .into_iter()
        .chain(steps.iter().map(figure))
        .collect();
    Some(subject(last, changes) + &figures.join(", ") + &reservation(last, &steps))
}

/// Words each verdict on limits that `changes` have, the verdict of `compare` on two grids, its figures, and the slopes:
/// `this version is worse than before in msgs/op: +12.0 % msgs/op, …; slope of the median 0.50 ± 0.02 → 0.44 ± 0.02`.
pub fn of_grids(
    tests: &GridChange,
    (before, after): (&Conclusions<'_>, &Conclusions<'_>),
    changes: &[Change<'_>],
) -> String {
    let comparison = Comparison {
        first: "before",
        other: "this version",
        question: &tests.question,
        differences: &tests.differences,
        failures: &tests.failures,
        axis: "",
    };
    let mut clauses = verdicts(changes, true);

    // After a changed result, "too few runs to tell whether this version differs" would contradict it.
    let mut finding = Vec::new();
    let has_finding =
        !tests.failures.is_empty() || tests.differences.iter().any(Difference::is_significant);
    if clauses.is_empty() || has_finding {
        finding.push(comparison.verdict(true));
    }

    // The figures of several series are too many for a line.
    let curves = (before.curves(), after.curves());
    if let ([_], [_]) = curves
        && let Some(line) = comparison.ratios().first()
        && let Some((_, ratios)) = line.rsplit_once(": ")
    {
        finding.push(ratios.to_owned());
    }
    if !finding.is_empty() {
        clauses.push(finding.join(": "));
    }

    if let ([before], [after]) = curves {
        let has_steady_slope = before
            .shown_steady_fit()
            .or(after.shown_steady_fit())
            .is_some();
        let slopes = |latency: Metric| Some((latency, before.line(latency)?, after.line(latency)?));
        let steady = has_steady_slope
            .then(|| slopes(Metric::SteadyP50))
            .flatten();
        if let Some((latency, before, after)) = steady.or_else(|| slopes(Metric::P50)) {
            let [before, after] = [before, after].map(equation::slope);
            clauses.push(format!(
                "slope of the {} {before} → {after}",
                latency.label()
            ));
        }
    }
    clauses.join("; ")
}

/// Words each verdict on limits that has changed. Unless the line `has_figures`, it also has those that stay.
fn verdicts(changes: &[Change<'_>], has_figures: bool) -> Vec<String> {
    let mut clauses = Vec::new();
    for change in changes.iter().filter(|change| !change.limits.is_empty()) {
        let [before, after] = [&change.before, &change.after].map(verdict);
        let name = change.limits.challenge.unwrap_or("limits");
        // At one timeout, the number of runs can make the difference between undecided and passed.
        let has_begun_to_fail = change.after.has_failed() && !change.before.has_failed();
        let is_mended = change.before.has_failed() && change.after.verdict.is_recommended;
        let is_decided = change.basis == ComparisonBasis::Answers || has_begun_to_fail || is_mended;
        if change.has_harder_check
            && change.after.verdict.has_unfit_design
            && !change.before.has_failed()
        {
            clauses.push(format!(
                "{name}: {after}, under network partitions that the earlier code was not tested with"
            ));
        } else if before != after && is_decided {
            clauses.push(format!("{name}: {before} → {after}"));
        } else if before == after && !has_figures {
            clauses.push(format!("{name}: still {after}"));
        }
    }
    clauses
}

/// Like [`line()`], as the verdict on two sweeps with these labels.
pub fn sentence([first, other]: [&str; 2], changes: &[Change<'_>]) -> Option<String> {
    let last = changes.last()?;
    let messages = last
        .steps(&METRICS, NEGLIGIBLE)
        .into_iter()
        .find(|step| step.metric == Metric::MsgsPerOp);
    let finding = match messages.filter(|step| step.significance == ChangeSignificance::BeyondNoise)
    {
        Some(step) if step.after > step.before => {
            format!("{other} needs more messages than {first}")
        }
        Some(_) => format!("{other} needs fewer messages than {first}"),
        None => format!("from {first} to {other}"),
    };
    let basis = match last.basis {
        ComparisonBasis::Answers => "With each at its best timeout",
        ComparisonBasis::EqualTimeouts => "At the same timeout",
    };
    let Some(figures) = figures(changes) else {
        return Some(format!("{basis}, {finding}: {}.", line(changes)?));
    };
    let comparison = format!("{basis}, {finding}: {figures}.");
    match verdicts(changes, true).join("; ") {
        results if results.is_empty() => Some(comparison),
        results => Some(format!("Result for {results}. {comparison}")),
    }
}

/// Names the limits of the figures that are `shown`, unless all `changes` have the same figures.
fn subject(shown: &Change<'_>, changes: &[Change<'_>]) -> String {
    let are_shared = changes.iter().all(|change| {
        change.before.run().configuration() == shown.before.run().configuration()
            && change.after.run().configuration() == shown.after.run().configuration()
    });
    match shown.limits.challenge {
        _ if are_shared => String::new(),
        Some(challenge) => format!("for {challenge}, "),
        None => format!("for {}, ", shown.limits.title()),
    }
}

/// Names the timeouts of both sides, unless neither has one.
fn timeouts(change: &Change<'_>) -> Option<String> {
    Some(
        match (
            change.before.batch_timeout_ms(),
            change.after.batch_timeout_ms(),
        ) {
            (None, None) => return None,
            (Some(before), Some(after)) if before == after => format!("at {after} ms"),
            (Some(before), Some(after)) => format!("timeout {before} → {after} ms"),
            (None, Some(after)) => format!(
                "{} → timeout {after} ms",
                in_place_of_timeout(&change.before.runs)
            ),
            (Some(before), None) => format!(
                "timeout {before} ms → {}",
                in_place_of_timeout(&change.after.runs)
            ),
        },
    )
}

fn figure(
    &MedianChange {
        metric,
        before,
        after,
        ..
    }: &MedianChange,
) -> String {
    match metric {
        Metric::MsgsPerOp => format!("{before:.2} → {after:.2} msgs/op"),
        _ => format!("{} {before:.0} → {after:.0} ms", metric.label()),
    }
}

/// Says in brackets which of the figures prove no change.
fn reservation(change: &Change<'_>, steps: &[MedianChange]) -> String {
    /// A reader would not believe that a change by this share is noise. It only chooses the words.
    const LARGE_CHANGE: f64 = 0.25;

    if steps
        .iter()
        .any(|step| step.significance == ChangeSignificance::Unknown)
    {
        return " (single runs)".to_owned();
    }
    // Beside one or two runs, even a large difference can fail the test. That does not make it noise.
    let largest_noise = match change.before.runs.len().min(change.after.runs.len()) {
        1 => NEGLIGIBLE,
        2 => LARGE_CHANGE,
        _ => f64::INFINITY,
    };
    let is_unproven = |step: &MedianChange| {
        step.significance == ChangeSignificance::WithinNoise
            && (step.after - step.before).abs() > largest_noise * step.before
    };
    if steps.iter().any(is_unproven) {
        return " (too few runs to tell)".to_owned();
    }
    let mut remarks = Vec::new();
    for (significance, remark) in [
        (ChangeSignificance::WithinNoise, "within the noise"),
        (ChangeSignificance::OfTimeouts, "explained by the timeouts"),
    ] {
        match Vec::from_iter(
            steps
                .iter()
                .filter(|step| step.significance == significance),
        )[..]
        {
            [] => {}
            [only] => remarks.push(format!("{} {remark}", only.metric.label())),
            _ => remarks.push(format!("both {remark}")),
        }
    }
    if remarks.is_empty() {
        String::new()
    } else {
        format!(" ({})", remarks.join(", "))
    }
}

/// A failure matters more than a missed limit.
fn verdict(side: &Side<'_>) -> &'static str {
    if side.has_failed() {
        return LimitVerdict::Fail.label();
    }
    medians::verdict_in_a_word(&side.verdict, side.run().has_batcher())
}

#[cfg(test)]
mod tests {
    use bench_analysis::compare::answers::changes;
    use bench_analysis::{SweepRuns, View, conclude};
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;
    use bench_data::spec::Limits;

    use super::*;

    fn with_messages(messages: &[f64]) -> SweepRuns {
        let run = |(repetition, messages): (u32, &f64)| {
            example(200, repetition).with(|run| run.metrics_mut().msgs_per_op = Some(*messages))
        };
        SweepRuns::from_rows(&Vec::from_iter((1..).zip(messages).map(run)))
    }

    #[test]
    fn figures_name_their_challenge_if_another_has_different_ones() {
        let sweeps = [200, 800].map(|ms| SweepRuns::from_rows(&[example(ms, 1)]));
        let mut both = Vec::new();
        for (sweep, limits) in sweeps.iter().zip(Limits::challenges()) {
            both.extend(changes(sweep, sweep, std::slice::from_ref(limits)).unwrap());
        }

        assert!(line(&both).unwrap().starts_with("for 3e, at 800 ms"));
        assert!(line(&both[1..]).unwrap().starts_with("at 800 ms"));
    }

    #[test]
    fn a_changed_result_comes_first() {
        let [before, after] = [25.0, 5.0].map(|messages| with_messages(&[messages]));
        let failed = SweepRuns::from_rows(&[example(200, 1), failed(200, 2, Status::LostValues)]);
        let limits = [Limits::of_3e()];

        let improved = changes(&before, &after, &limits).unwrap();
        assert!(line(&improved).unwrap().starts_with("3e: missed → "));
        let said = sentence(["a", "b"], &improved).unwrap();
        assert!(said.starts_with("Result for 3e: missed → "), "{said}");

        let [old, new] = [&failed, &before].map(|runs| conclude(runs, View::new(&limits)));
        let said = of_grids(
            &GridChange::new(&failed, &before).unwrap(),
            (&old, &new),
            &changes(&failed, &before, &limits).unwrap(),
        );
        assert!(
            said.starts_with("3e: failed → missed; +") && !said.contains("undecided"),
            "{said}"
        );
    }

    #[test]
    fn a_single_run_does_not_make_a_large_difference_noise() {
        let before = with_messages(&[23.0, 23.7, 24.6]);
        for (after, remark) in [
            (29.2, "(too few runs to tell)"),
            (23.8, "(both within the noise)"),
        ] {
            let after = with_messages(&[after]);
            let line = line(&changes(&before, &after, &[]).unwrap()).unwrap();
            assert!(line.ends_with(remark), "{line}");
        }
    }

    #[test]
    fn two_runs_do_not_make_a_large_difference_noise() {
        let before = with_messages(&[0.33, 0.43]);
        let after = with_messages(&[0.6, 0.82]);
        let line = line(&changes(&before, &after, &[]).unwrap()).unwrap();
        assert!(line.ends_with("(too few runs to tell)"), "{line}");
    }
}
