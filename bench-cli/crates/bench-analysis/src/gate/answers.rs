//! The gate of `--fail-on-regression` for two sweeps whose rows are no counterparts, as after `--answer-only`.

use bench_data::record::Metric;
use bench_data::spec::Limits;

use super::{Checks, Command, Gate, GatedSweep};
use crate::advice::PROOF;
use crate::compare::CompareOptions;
use crate::compare::answers::{Change, ComparisonBasis, Side, Unpaired, changes};
use crate::compare::step::{ChangeSignificance, MAX_SEARCH_SPREAD};
use crate::passing::ConfigurationVerdict;
use crate::runs::SkipReason;

struct Sweeps<'s, 'a> {
    before: &'s GatedSweep<'a>,
    after: &'s GatedSweep<'a>,
}

pub(super) fn regression<'a>(
    before: &GatedSweep<'a>,
    after: &GatedSweep<'a>,
    options: &CompareOptions,
    limits: &[Limits],
) -> Gate {
    let sweeps = Sweeps { before, after };
    let mut checks = Checks::default();
    after.check_progress(&mut checks);
    before.check_progress(&mut checks);
    after.check_failures(|_| false, &mut checks);
    after.check_partitions(before, &mut checks);
    after.check_new_faults(before, limits, &mut checks);
    let mut covered = Vec::new();
    match changes(before.runs, after.runs, limits) {
        Ok(changes) => covered.extend(
            changes
                .iter()
                .map(|change| sweeps.check(change, options, &mut checks)),
        ),
        Err(unpaired) => {
            let commands = if matches!(unpaired, Unpaired::Engines | Unpaired::Settings) {
                Vec::new()
            } else {
                sweeps.more_runs()
            };
            checks.doubt(unpaired.describe([&before.name, &after.name]), commands);
        }
    }
    checks.close(covered)
}

impl Sweeps<'_, '_> {
    /// Returns what a pass would cover.
    fn check(&self, change: &Change<'_>, options: &CompareOptions, checks: &mut Checks) -> String {
        let name = &self.after.name;
        let [before, after] = [&change.before, &change.after];
        let place = format!("from {} to {}", timeout(before), timeout(after));
        let has_passed =
            before.verdict.judgement.is_within_limits() && !before.verdict.has_unfit_design;
        if change.basis == ComparisonBasis::Answers
            && has_passed
            && after.verdict.judgement.is_ruled_out()
        {
            if after.verdict.judgement == ConfigurationVerdict::TooShort {
                self.after.doubt_length(checks);
            } else {
                checks
                    .failures
                    .push(format!("{name} no longer meets {}", change.limits));
            }
        }
        // A search spends all the latency that the limits allow, so only equal timeouts can compare it.
        let has_equal_timeouts = before.batch_timeout_ms() == after.batch_timeout_ms();
        let metrics = if has_equal_timeouts {
            &options.figures[..]
        } else {
            &[Metric::MsgsPerOp]
        };
        let intolerable = f64::max(1.0, 2.0 * options.threshold);
        for step in change.steps(metrics, options.threshold) {
            let percent = 100.0 * (step.after / step.metric.above_zero(step.before) - 1.0);
            let worse = format!(
                "{name} is worse, {place}: {percent:+.1} % {}",
                step.metric.noun()
            );
            let is_late =
                step.metric != Metric::MsgsPerOp && after.runs.iter().any(|run| run.is_late());
            match step.upper_bound {
                _ if step.is_regression() && is_late => {
                    checks.doubt(
                        format!("{worse}, which its late runs can explain"),
                        self.after.repeated(),
                    );
                }
                _ if step.is_regression() => checks.failures.push(worse),
                None => checks.doubt("single runs show no noise".to_owned(), self.more_runs()),
                Some(bound)
                    if bound >= intolerable
                        && step.significance == ChangeSignificance::WithinNoise =>
                {
                    let noisy = format!(
                        "the runs are so noisy that twice the {} could go unnoticed",
                        step.metric.noun()
                    );
                    checks.doubt(noisy, self.more_runs());
                }
                Some(_) => checks.passed += 1,
            }
        }
        let limits = change
            .limits
            .challenge
            .map(|name| format!(" for {name}"))
            .unwrap_or_default();
        if has_equal_timeouts {
            return format!("{name} is no worse{limits}, at {}.", timeout(after));
        }
        let spread = 100.0 * (MAX_SEARCH_SPREAD - 1.0);
        format!(
            "{name} needs no more messages{limits}, {place}. Changes below {spread:.0} % can go unnoticed."
        )
    }

    /// Returns the commands that give both sweeps repetitions of the same timeouts.
    fn more_runs(&self) -> Vec<Command> {
        let commands = [self.after, self.before].into_iter().filter_map(|sweep| {
            match sweep.runs.missing_data().skip_reason {
                Some(SkipReason::OnRequest) => Some(sweep.resume()),
                _ if sweep.runs.missing_data().unfinished_search.is_some() => Some(sweep.resume()),
                _ => sweep.with_runs(PROOF as u32),
            }
        });
        commands.collect()
    }
}

fn timeout(side: &Side<'_>) -> String {
    side.batch_timeout_ms()
        .map_or_else(|| "no batching".to_owned(), |ms| format!("{ms} ms"))
}
