//! The gate of `--fail-on-regression`.
//!
//! That no difference is significant does not make a pass, since few or noisy runs show nothing. A pass needs an upper
//! confidence bound below a doubling, for each primary metric of each series.
//!
//! A sweep overwrites the batch timeout in the code, which would hide a change to that constant. If it has changed, the old
//! code at the old timeout is also compared with the new code at the new one. With limits on latency, the new timeout is no
//! regression if it passes all limits, and either saves messages or replaces one that missed them. If only the later
//! source batches, the results of the two sweeps are compared.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_harness::plural::count;

use super::baseline::Sweeps;
use super::{Checks, Gate, GatedSweep, Required, answers};
use crate::advice::{LimitVerdict, PROOF, assess};
use crate::compare::answers::have_comparable_rows;
use crate::compare::{
    CompareOptions, Conclusion, Difference, Tested, by_settings, compare_bytes, name, pairs, tests,
};
use crate::conclusions::{ChallengeResult, Grade};
use crate::{Series, SweepRuns, View, conclude};

/// A change of up to this many rounding steps is no doubling, however small the baseline is.
const ROUNDING_STEPS: f64 = 2.0;

/// Decides, for each of `others`, whether it is worse than `baseline`.
pub fn regression(
    baseline: &GatedSweep<'_>,
    others: &[GatedSweep<'_>],
    (options, limits): (&CompareOptions, &[Limits]),
    required: Required,
) -> Vec<Gate> {
    let sweeps = Sweeps::all(baseline, others);
    let Some(first) = sweeps.first() else {
        return Vec::new();
    };
    let later: Vec<_> = sweeps.iter().map(|sweep| sweep.series[1].clone()).collect();
    sweeps
        .iter()
        .zip(tests(options, &first.series[0], &later))
        .map(|(sweeps, tests)| gate(sweeps, &tests, (options, limits), required))
        .collect()
}

/// Decides whether the later of two `sweeps` is worse, given the `tests` of their differences.
fn gate(
    sweeps: &Sweeps<'_>,
    tests: &[Tested],
    (options, limits): (&CompareOptions, &[Limits]),
    required: Required,
) -> Gate {
    if let Some((difference, command)) = sweeps.difference_in_settings() {
        let mut checks = Checks::default();
        checks.doubt(difference, command);
        return checks.close(Vec::new());
    }

    let has_skipped_runs = [sweeps.before, sweeps.after]
        .iter()
        .any(|sweep| sweep.runs.missing_data().skip_reason.is_some());
    if adds_batching(sweeps)
        || has_skipped_runs && !have_comparable_rows(sweeps.before.runs, sweeps.after.runs)
    {
        return answers::regression(sweeps.before, sweeps.after, options, limits);
    }

    let mut checks = Checks::default();
    let shared = sweeps.check(required, &options.figures, &mut checks);
    sweeps.doubt_fewer_runs(&shared, &mut checks);
    sweeps.doubt_single_runs(&shared, &[1, 0], &mut checks);
    sweeps.after.check_partitions(sweeps.before, &mut checks);
    sweeps
        .after
        .check_new_faults(sweeps.before, limits, &mut checks);
    sweeps
        .after
        .check_failed_operations(sweeps.before, &mut checks);
    check_limits(sweeps, limits, &mut checks);
    check_as_written(sweeps, (options, limits), &mut checks);
    if limits
        .iter()
        .any(|limits| limits.bound(Metric::BytesPerOp).is_some())
    {
        check_bytes(sweeps, options.threshold, &mut checks);
    }
    let visible = check_values(sweeps, tests, options, &mut checks);
    let covered = format!(
        "{} no worse ({}). Changes below {:.0} % can go unnoticed.",
        subject(&options.figures),
        count(shared.len(), "configuration"),
        (100.0 * visible - 1e-9).ceil(),
    );
    checks.close(vec![covered + &ungated(tests, options)])
}

/// Returns whether only the later source has a batch timeout, so that equal timeouts are no counterparts.
fn adds_batching(Sweeps { before, after, .. }: &Sweeps<'_>) -> bool {
    let (Some(old), Some(new)) = (&before.build.source, &after.build.source) else {
        return false;
    };
    let lacks_timeout =
        old.batcher_timeouts.is_some() || before.runs.notes().batches == Some(false);
    lacks_timeout && old.vary.is_empty() && !new.vary.is_empty()
}

/// If the varied constants themselves have changed, gates each source at its own values. Both grids overwrite those.
fn check_as_written(
    Sweeps { before, after, .. }: &Sweeps<'_>,
    question: (&CompareOptions, &[Limits]),
    checks: &mut Checks,
) {
    if (varies(before), varies(after)) == (Some(false), Some(true)) {
        let (before, after) = (&before.name, &after.name);
        let missing = format!(
            "{before} reads its batch timeout, but {after} has a constant, which the sweep overwrote"
        );
        return checks.doubt(missing, []);
    }
    let Some(change) = before.rewritten_in(after) else {
        return;
    };
    let old: Vec<RunRecord> = before.runs.as_written().into_iter().cloned().collect();
    let mut new: Vec<RunRecord> = after.runs.as_written().into_iter().cloned().collect();
    if let Some((sweep, _)) = [(after, &new), (before, &old)]
        .into_iter()
        .find(|(_, runs)| runs.is_empty())
    {
        let resume = (!sweep.build.source_values().is_empty()).then(|| sweep.resume());
        return checks.doubt(
            format!(
                "{change}, and {} has not measured its own value",
                sweep.name
            ),
            resume,
        );
    }
    if is_within_budget([before, after], [&old, &new], question.1) {
        return;
    }
    // Runs are paired by their values.
    for RunRecord { run, .. } in &mut new {
        for (name, value) in before.build.source_values() {
            match run.parameters.iter_mut().find(|(own, _)| *own == name) {
                Some((_, own)) => *own = value,
                None => run.batch_timeout = old[0].run.batch_timeout,
            }
        }
    }
    let [old, new] = [old, new].map(|records| SweepRuns::from_rows(&records));
    let old = GatedSweep::without_plan(&before.name, &old).as_whole();
    let new = GatedSweep::without_plan(&after.name, &new).as_whole();
    match regression(&old, &[new], question, Required::All).pop() {
        Some(Gate::Fail(reasons)) => checks.failures.push(format!(
            "{change}, and what was {}",
            reasons.join("; what was ")
        )),
        Some(Gate::Undecided(doubt)) => checks.doubt(
            format!("{change}, and {}", doubt.missing),
            [after, before]
                .into_iter()
                .filter_map(|sweep| sweep.with_runs(PROOF as u32)),
        ),
        _ => {}
    }
}

/// Returns whether `sweep` overwrites a constant of its source, or `None` if it has no source.
fn varies(sweep: &GatedSweep<'_>) -> Option<bool> {
    let table = sweep.build.source.as_ref()?;
    Some(!table.vary.is_empty())
}

/// Returns whether the later values only spend latency that the `limits` allow, as a recommended patch does. They must pass,
/// and either save messages or replace values that have not passed.
fn is_within_budget(
    sweeps: [&GatedSweep<'_>; 2],
    as_written: [&[RunRecord]; 2],
    limits: &[Limits],
) -> bool {
    let [old, new] = sweeps.map(|sweep| {
        let conclusions = conclude(sweep.runs, View::new(limits));
        conclusions
            .answers()
            .iter()
            .map(ChallengeResult::current_grade)
            .max()
    });
    let [before, after] =
        as_written.map(|runs| Some(Metric::MsgsPerOp.spread(runs.iter())?.median));
    let saves_messages = after
        .zip(before)
        .is_some_and(|(after, before)| after < before);
    let limits_latency = limits
        .iter()
        .any(|limits| limits.timeout_bound_ms().is_some());
    limits_latency && new == Some(Grade::Passed) && (saves_messages || old >= Some(Grade::Missed))
}

/// Names the gated metrics, with the verb.
fn subject(metrics: &[Metric]) -> String {
    match metrics {
        _ if metrics == CompareOptions::default().figures => "messages and latency are".to_owned(),
        [only] => format!("{} is", only.noun()),
        _ => {
            metrics
                .iter()
                .map(|metric| metric.noun())
                .collect::<Vec<_>>()
                .join(" and ")
                + " are"
        }
    }
}

/// Names the usual metrics that are worse, but that the baseline's limits keep out of the gate.
fn ungated(tests: &[Tested], options: &CompareOptions) -> String {
    let worse: Vec<&str> = CompareOptions::default()
        .figures
        .into_iter()
        .filter(|metric| !options.figures.contains(metric) && is_worse_overall(tests, *metric))
        .map(Metric::label)
        .collect();
    if worse.is_empty() {
        return String::new();
    }
    format!(
        " Worse, but not gated, since the baseline has no limit on it: {}.",
        worse.join(", ")
    )
}

/// Returns whether `metric` is worse over all timeouts of some series.
fn is_worse_overall(tests: &[Tested], metric: Metric) -> bool {
    tests.iter().any(|Tested { difference, .. }| {
        difference.x.is_none()
            && difference.figure == metric
            && difference.conclusion == Conclusion::Worse
    })
}

/// Fails each configuration that went from `pass` to `fail`, whatever the others did.
fn check_limits(sweeps: &Sweeps<'_>, limits: &[Limits], checks: &mut Checks) {
    // Failed runs have been dealt with, and those of the runner must not be blamed on the node.
    let [before, after] = sweeps
        .series
        .each_ref()
        .map(|series| series.iter().map(only_ok).collect::<Vec<_>>());
    let groups = by_settings([&before, &after]);
    for limits in limits {
        for (before, after) in groups
            .iter()
            .flat_map(|(_, [before, after])| pairs(before, after))
        {
            let earlier = assess(before, limits);
            for row in assess(after, limits) {
                let has_passed = earlier
                    .iter()
                    .any(|old| old.x == row.x && old.verdict == LimitVerdict::Pass);
                if has_passed && row.verdict == LimitVerdict::Fail {
                    let series = name(before, after);
                    checks.failures.push(format!(
                        "{series} at {} no longer meets {limits}",
                        row.label
                    ));
                }
            }
        }
    }
}

/// Checks bytes per operation. They count only if they have a limit, so that a gate that predates them keeps its answer.
fn check_bytes(sweeps: &Sweeps<'_>, threshold: f64, checks: &mut Checks) {
    let [before, after] = &sweeps.series;
    let changes = compare_bytes(threshold, before, after);
    if changes.len() < pairs(before, after).len() {
        let has_bytes = after
            .iter()
            .flat_map(|series| &series.records)
            .any(|run| run.bytes_per_op().is_some());
        let lacking = if has_bytes {
            &sweeps.before
        } else {
            &sweeps.after
        };
        checks.doubt(
            "bytes/op has a limit, but was not measured in both sweeps".to_owned(),
            lacking.repeated(),
        );
    }
    for change in changes {
        let (series, percent) = (&change.series, 100.0 * change.relative);
        if change.conclusion == Conclusion::Worse {
            checks
                .failures
                .push(format!("{series} is worse: {percent:+.1} % bytes/op"));
        } else if change
            .interval
            .is_some_and(|(_, high)| high >= f64::max(1.0, 2.0 * threshold))
        {
            let noisy = format!(
                "the runs of {series} are so noisy that twice the bytes could go unnoticed"
            );
            checks.doubt(noisy, sweeps.with_runs(PROOF as u32));
        }
    }
}

fn only_ok<'a>(series: &Series<'a>) -> Series<'a> {
    Series {
        records: series
            .records
            .iter()
            .copied()
            .filter(|run| run.is_ok())
            .collect(),
        ..series.clone()
    }
}

/// Checks the tests of the primary metrics. Returns the smallest regression that would have shown in all of them.
fn check_values(
    sweeps: &Sweeps<'_>,
    tests: &[Tested],
    options: &CompareOptions,
    checks: &mut Checks,
) -> f64 {
    // A user who tolerates large changes does not need runs that exclude a doubling.
    let intolerable = f64::max(1.0, 2.0 * options.threshold);
    let mut visible = options.threshold;
    let (mut noisy, mut runs) = (None, 0);
    for Tested {
        difference,
        place,
        test,
        inflation,
    } in tests
    {
        let Some(test) = *test else { continue };
        if !options.figures.contains(&difference.figure) {
            continue;
        }

        let step = difference.means.map_or(0.0, |(before, _)| {
            test.resolution / difference.figure.above_zero(before)
        });
        let is_rounding = test.upper_bound().max(intolerable) <= ROUNDING_STEPS * step;
        let may_have_doubled = test.upper_bound() >= intolerable && !is_rounding;
        let (metric, percent) = (difference.figure.noun(), 100.0 * difference.relative);
        // The mean of a series can hide one configuration. That counts if it is nearer to a doubling than to no change.
        let counts =
            difference.is_primary() || may_have_doubled && is_nearer_to(intolerable, difference);
        if !is_rounding {
            // More runs can bring up a configuration that does not count yet.
            runs = runs.max(test.runs_to_decide(intolerable));
        }
        if !counts {
            continue;
        }
        if difference.is_regression() {
            let worse = format!("{place} is worse: {percent:+.1} % {metric}");
            if (1.0 + difference.relative) / inflation - 1.0 > options.threshold {
                checks.failures.push(worse);
            } else {
                checks.doubt(
                    format!("{worse}, which its late runs can explain"),
                    sweeps.after.repeated(),
                );
            }
        } else if may_have_doubled {
            let bound = 100.0 * intolerable;
            noisy.get_or_insert(format!(
                "the runs of {place} are so noisy that {bound:+.0} % {metric} could go unnoticed (measured: {percent:+.0} %)"
            ));
        } else {
            checks.passed += 1;
            if !is_rounding {
                visible = visible.max(test.detectable(options.threshold).min(intolerable));
            }
        }
    }
    if let Some(missing) = noisy {
        checks.doubt(missing, sweeps.with_runs(runs));
    }
    visible
}

fn is_nearer_to(change: f64, difference: &Difference) -> bool {
    (1.0 + difference.relative).powi(2) >= 1.0 + change
}
