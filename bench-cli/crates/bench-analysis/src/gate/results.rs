//! What the result of each challenge does to a gate.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_data::stats::median::Spread;
use bench_evidence::challenge::WHOLE_RUN_SECONDS;
use bench_evidence::judge::has_healthy_network;
use bench_harness::plural::count;
use bench_harness::settings::WorkloadKind;

use super::{Checks, GatedSweep};
use crate::Proof;
use crate::conclusions::{ChallengeOutcome, ChallengeResult, Doubt, Grade, Miss};
use crate::passing::ConfigurationVerdict;
use crate::proof::Delay;
use crate::service::MAX_RISE_OF_FAILURES;
use crate::{View, conclude};

pub(super) const UNMET_WITHOUT_PATCH: &str = "unmet-without-patch";

impl GatedSweep<'_> {
    /// Fails for a challenge that has failed, unless the gate has named a failure already.
    pub(super) fn check_results(&self, results: &[ChallengeResult<'_, '_>], checks: &mut Checks) {
        for result in results {
            match &result.outcome {
                ChallengeOutcome::Incorrect {
                    failure,
                    partition_kind,
                    ..
                } if checks.failures.is_empty() => {
                    let circumstance = if partition_kind.is_some() {
                        " with partitions"
                    } else {
                        ""
                    };
                    checks.failures.push(format!(
                        "the node fails{circumstance} ({})",
                        self.describe_run(failure)
                    ));
                }
                ChallengeOutcome::Undecided(Doubt::FarTooSlow(_)) => {
                    checks.doubt(
                        "Maelstrom's runs were far too slow, because of the node or of the machine"
                            .to_owned(),
                        [self.resume()],
                    );
                }
                _ => {}
            }
        }
    }

    /// Checks that the code passes as it is. Returns what a pass would cover.
    pub(super) fn check_unpatched(
        &self,
        results: &[ChallengeResult<'_, '_>],
        checks: &mut Checks,
    ) -> String {
        if results.is_empty() {
            checks
                .failures
                .push("the sweep has no limits; add --challenge or --max-latency".to_owned());
        }
        if let Some(error) = &self.today.unchecked_source {
            checks.doubt(
                format!(
                    "cannot tell whether {} has measured today's code: {error}",
                    self.name
                ),
                [],
            );
        }
        if !self.today.changed_files.is_empty() {
            checks.doubt(
                format!("the node has changed since {}; repeat the sweep", self.name),
                [],
            );
            return String::new();
        }

        for result in results {
            let title = result.title();
            match result.unpatched_grade() {
                Grade::Passed => checks.passed += 1,
                Grade::Missed => checks
                    .failures
                    .push(format!("your unmodified code misses the limits of {title}")),
                Grade::Failed => checks
                    .failures
                    .push(format!("your unmodified code fails {title}")),
                Grade::Undecided if self.today.edited_values.is_some() => {
                    checks.doubt(
                        format!(
                            "{} has not proven the values that your code has now; repeat the sweep",
                            self.name
                        ),
                        [],
                    );
                }
                Grade::Undecided
                    if result.current().is_none() && self.runs.notes().source_values.is_empty() =>
                {
                    checks.doubt("it is unknown which of these configurations your code has; vary its constants with --source, or measure only one".to_owned(), []);
                }
                Grade::Undecided => self.doubt_unpatched(result, checks),
            }
        }
        "your unmodified code meets the limits in every run".to_owned()
    }

    /// Says why the code as it is written has not passed.
    fn doubt_unpatched(&self, result: &ChallengeResult<'_, '_>, checks: &mut Checks) {
        if let Some((decision, current)) = result.decision.zip(result.current())
            && let Some(delay) = decision.delay_below(current)
        {
            // No run at another timeout can clear this code.
            return checks.doubt(describe_delay(delay), []);
        }

        if result
            .current()
            .is_some_and(|current| current.judgement == ConfigurationVerdict::TooShort)
        {
            return self.doubt_length(checks);
        }

        if let Some(current) = result.current().filter(|one| one.lacks_prediction) {
            let deciding = self
                .settling()
                .or_else(|| self.with_deciding_runs(current.run(), current.runs.len()));
            return checks.doubt(
                format!(
                    "your unmodified code met the limits of {} in {}, but the next may miss them",
                    result.title(),
                    count(current.runs.len(), "run")
                ),
                deciding.map(|command| command.with("--fail-if", UNMET_WITHOUT_PATCH)),
            );
        }

        let command = self.resume().with("--fail-if", UNMET_WITHOUT_PATCH);
        checks.doubt(
            format!(
                "your unmodified code lacks runs that {} requires",
                result.title()
            ),
            [command],
        );
    }

    /// Says that the runs are too short for their latencies, and names the command that makes whole ones.
    pub(super) fn doubt_length(&self, checks: &mut Checks) {
        checks.doubt(
            format!(
                "the runs of {} are so short that their end may have cut off latencies above the limits",
                self.name
            ),
            self.repeated_with(vec!["--time-limit".to_owned(), WHOLE_RUN_SECONDS.to_string()]),
        );
    }

    /// Fails if the node has a bug on a healthy network, or floods it, unless it does so in `baseline` too.
    pub(super) fn check_new_faults(
        &self,
        baseline: &GatedSweep<'_>,
        limits: &[Limits],
        checks: &mut Checks,
    ) {
        if let Some(fault) = Proof::new(self.runs).faults().first()
            && Proof::new(baseline.runs).faults().is_empty()
            && checks.failures.is_empty()
        {
            checks.failures.push(format!(
                "{} fails ({}), which {} did not",
                self.name,
                self.describe_run(fault),
                baseline.name
            ));
        }
        if self.floods(limits) && baseline.runs.storm().is_none() {
            checks.failures.push(format!(
                "{} floods the network, which {} did not",
                self.name, baseline.name
            ));
        }
    }

    /// Fails if a larger share of the operations fails on a healthy network than in `baseline`. They cost neither messages
    /// nor latency, and would pass for a saving.
    pub(super) fn check_failed_operations(&self, baseline: &GatedSweep<'_>, checks: &mut Checks) {
        if let Some(before) = baseline.failed_share()
            && let Some(after) = self.failed_share()
            && after > before + MAX_RISE_OF_FAILURES
        {
            checks.failures.push(format!(
                "{:.1} % of the operations of {} failed, and only {:.1} % of those of {}",
                100.0 * after,
                self.name,
                100.0 * before,
                baseline.name
            ));
        }
    }

    /// Returns the median share of failed operations among the correct runs of `broadcast` without faults.
    fn failed_share(&self) -> Option<f64> {
        let healthy = self.records.iter().filter(|record| {
            record.is_ok()
                && record.settings().workload == WorkloadKind::Broadcast
                && has_healthy_network(record.settings())
        });
        Some(Spread::of(healthy.filter_map(RunRecord::failed_share))?.median)
    }

    fn floods(&self, limits: &[Limits]) -> bool {
        self.runs.storm().is_some()
            && conclude(self.runs, View::new(limits).with_today(self.today))
                .answers()
                .iter()
                .any(is_flood)
    }

    pub(super) fn doubt_unexplained(&self, failure: &RunRecord, checks: &mut Checks) {
        checks.doubt(
            format!(
                "a failure may be a bug of the node ({})",
                self.describe_run(failure)
            ),
            [self.resume()],
        );
    }
}

pub(super) fn describe_delay(Delay { record, .. }: Delay<'_>) -> String {
    format!(
        "a value was delayed by {} at a timeout of {} ms, so longer timeouts meet the limits only by luck",
        Metric::Max.show(Metric::Max.of(record).unwrap_or_default()),
        record.batch_timeout_ms().unwrap_or_default()
    )
}

pub(super) fn is_flood(result: &ChallengeResult<'_, '_>) -> bool {
    matches!(result.outcome, ChallengeOutcome::Missed(Miss::Storm(_)))
}
