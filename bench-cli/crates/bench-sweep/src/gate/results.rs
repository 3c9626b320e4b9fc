//! What the result of each challenge does to a gate.

use super::{Checks, GatedSweep};
use crate::analysis::conclusions::{ChallengeOutcome, ChallengeResult, Doubt, Grade, Miss};
use crate::analysis::{View, conclude};
use crate::record::RunRecord;
use crate::spec::Limits;

pub(super) const UNMET_WITHOUT_PATCH: &str = "unmet-without-patch";

impl GatedSweep<'_> {
    /// Fails for a challenge that has failed, unless the gate has named a failure already.
    pub(super) fn check_results(&self, results: &[ChallengeResult<'_, '_>], checks: &mut Checks) {
        for result in results {
            match &result.outcome {
                ChallengeOutcome::Incorrect { failure, cuts, .. } if checks.failures.is_empty() => {
                    let circumstance = if cuts.is_some() {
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
                        [self.with_flags("")],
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
        if !self.runs.changed_files.is_empty() {
            checks.doubt(
                format!("the node has changed since {}; repeat the sweep", self.name),
                [],
            );
        }

        for result in results {
            let title = result.title();
            match result.current_grade() {
                Grade::Passed => checks.passed += 1,
                Grade::Missed => checks
                    .failures
                    .push(format!("your unmodified code misses the limits of {title}")),
                Grade::Failed => checks
                    .failures
                    .push(format!("your unmodified code fails {title}")),
                Grade::Undecided if result.current().is_none() && self.runs.written.is_empty() => {
                    checks.doubt("it is unknown which of these configurations your code has; vary its constants with --source, or measure only one".to_owned(), []);
                }
                Grade::Undecided => {
                    let command = self.with_flags(&format!(" --fail-if {UNMET_WITHOUT_PATCH}"));
                    checks.doubt(
                        format!("your unmodified code lacks runs that {title} requires"),
                        [command],
                    );
                }
            }
        }
        "your unmodified code meets the limits in every run".to_owned()
    }

    /// Fails if the node has a bug on a healthy network, or floods it, unless it does so in `baseline` too.
    pub(super) fn check_new_faults(
        &self,
        baseline: &GatedSweep<'_>,
        limits: &[Limits],
        checks: &mut Checks,
    ) {
        if let Some(fault) = self.runs.faults().first()
            && baseline.runs.faults().is_empty()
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

    fn floods(&self, limits: &[Limits]) -> bool {
        self.runs.storm().is_some()
            && conclude(self.runs, View::new(limits))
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
            [self.with_flags("")],
        );
    }
}

pub(super) fn is_flood(result: &ChallengeResult<'_, '_>) -> bool {
    matches!(result.outcome, ChallengeOutcome::Missed(Miss::Storm(_)))
}
