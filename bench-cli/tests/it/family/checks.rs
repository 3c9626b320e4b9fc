//! What a sweep with shortcuts must have in common with a plain one, and with the truth about its node.

use bench_analysis::Proof;
use bench_analysis::gate::has_failed;
use bench_analysis::plan::PlanningOptions;
use bench_analysis::runs::NodeVariant as Variant;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_evidence::causes::Defect;
use bench_harness::settings::Faults;
use test_family::{Bug, Design};

use super::subject::{Size, Subject, Swept};

const DEFAULT: PlanningOptions = PlanningOptions {
    may_choose_timeouts: true,
    may_choose_runs: true,
    may_choose_topology: false,
    answer_only: false,
    wants_search: false,
};

/// A value has room to spare if all its runs stay below this share of each limit.
const ROOMY: f64 = 0.8;

/// What the sweeps of one node have shown.
pub struct Examination {
    pub design: Design,
    pub faults: Vec<String>,
    /// Whether a run has the cause that was planted.
    pub has_found_cause: bool,
    pub has_recommendation: bool,
    /// Whether a recommended value has missed a limit in a further run.
    pub misses_fresh_run: bool,
}

impl Examination {
    pub fn new(design: Design, size: &Size, seed: u64) -> Examination {
        let subject = Subject::new(design, size, seed);
        let plain = subject.plain_sweep();
        let default = subject.planned_sweep(DEFAULT);
        let answer_only = subject.planned_sweep(PlanningOptions {
            answer_only: true,
            ..DEFAULT
        });
        let mut examination = Examination {
            design,
            faults: Vec::new(),
            has_found_cause: false,
            has_recommendation: false,
            misses_fresh_run: false,
        };
        examination.compare_failures(&plain, &default, &answer_only);
        examination.compare_gates(&subject, &plain, &default, &answer_only);
        for (name, swept) in [("the default", &default), ("--answer-only", &answer_only)] {
            examination.check_figures(&subject, swept, name);
            examination.check_answer(&subject, &plain, swept, name);
        }
        examination.check_causes(&plain, &default);
        examination
    }

    fn expect(&mut self, holds: bool, fault: &str) {
        let fault = format!("{:?}: {fault}", self.design);
        if !holds && !self.faults.contains(&fault) {
            self.faults.push(fault);
        }
    }

    fn compare_failures(&mut self, plain: &Swept, default: &Swept, answer_only: &Swept) {
        let fails = has_failed(&plain.runs);
        let always_loses = matches!(
            self.design.bug,
            Some(
                Bug::LosesEarly
                    | Bug::LosesLate
                    | Bug::Has(Defect::SendsNothing | Defect::SendsOneWay)
            )
        );
        self.expect(fails || !always_loses, "the plain sweep misses its loss");
        self.expect(
            has_failed(&default.runs) == fails || fails && default.has_failed_challenge(),
            "the default disagrees on whether it fails",
        );
        let mut failed_rows = plain.runs.grid().iter().filter(|row| !row.is_ok());
        let fails_as_written = failed_rows
            .any(|row| row.run.batch_timeout.is_none() || plain.runs.has_source_values(&row.run));
        let agrees = if has_failed(&answer_only.runs) {
            fails
        } else {
            !fails_as_written
        };
        self.expect(agrees, "--answer-only disagrees on whether it fails");
    }

    fn compare_gates(
        &mut self,
        subject: &Subject,
        plain: &Swept,
        default: &Swept,
        answer_only: &Swept,
    ) {
        // This is what `--fail-if` does on the sweep's own command line.
        let unabridged = default.runs.missing_data().skip_reason.map(|_| {
            subject.planned_sweep(PlanningOptions {
                may_choose_runs: false,
                ..DEFAULT
            })
        });
        let gated = unabridged.as_ref().unwrap_or(default);
        // The plain sweep has no runs with partitions, so it cannot know of such a failure.
        if [gated, default, answer_only]
            .iter()
            .any(|swept| swept.has_failed_challenge())
        {
            self.expect(
                self.design.bug.is_some() || !self.design.resends(),
                "a correct node has failed",
            );
            for swept in [gated, default, answer_only] {
                self.expect(
                    swept.exit_status("msgs_per_op > 100000") == 1
                        && swept.exit_status("unmet") == 1,
                    "a failed node passes a gate",
                );
            }
            return;
        }

        let most = plain
            .runs
            .grid()
            .iter()
            .filter_map(RunRecord::msgs_per_op)
            .fold(0.0, f64::max);
        for factor in [0.7, 1.1] {
            let condition = format!("msgs_per_op > {}", factor * most);
            let status = plain.exit_status(&condition);
            // A grid cannot tell a timer that holds nothing back from one that is not set, but a planned sweep can.
            let knows_better = Proof::new(&plain.runs).ignored_parameter().is_some()
                && gated.runs.notes().batches == Some(false);
            let status = match gated.exit_status(&condition) {
                0 if status == 4 && knows_better => 0,
                of_gated => {
                    self.expect(
                        of_gated == status,
                        "sweep --fail-if disagrees on msgs_per_op",
                    );
                    status
                }
            };
            self.expect(
                [status, 4].contains(&default.exit_status(&condition)),
                "plot --fail-if contradicts on msgs_per_op",
            );
            // A storm has no row, and so passes no gate.
            let expected = if answer_only.runs.storm().is_some() {
                4
            } else {
                0
            };
            let of_answer = answer_only.exit_status(&condition);
            self.expect(
                status != 0 || of_answer == expected,
                &format!("--answer-only exits with {of_answer} on msgs_per_op"),
            );
        }
        // A search may meet the limits at a value that is not listed, and may refute a listed one that is close to them.
        if has_roomy_value(plain, subject) && !has_failed(&plain.runs) {
            for swept in [gated, default, answer_only] {
                self.expect(
                    swept.exit_status("unmet") == 0,
                    "--fail-if unmet does not pass",
                );
            }
        }
    }

    fn check_figures(&mut self, subject: &Subject, swept: &Swept, name: &str) {
        let conclusions = swept.conclusions();
        let curves = [&conclusions]
            .into_iter()
            .chain(conclusions.with_batcher())
            .flat_map(|design| design.curves());
        for shown in curves
            .flat_map(|curve| curve.rows())
            .flat_map(|row| &row.runs)
        {
            let whole = subject.whole_run(shown.run.clone());
            let is_same = [Metric::MsgsPerOp, Metric::P50, Metric::Max]
                .iter()
                .all(|metric| {
                    metric.of(shown).map(|value| metric.show(value))
                        == metric.of(&whole).map(|value| metric.show(value))
                });
            self.expect(
                is_same,
                &format!("{name} shows figures that are not those of a whole run"),
            );
        }
    }

    fn check_answer(&mut self, subject: &Subject, plain: &Swept, swept: &Swept, name: &str) {
        let conclusions = swept.conclusions();
        let answer = conclusions.decisions().find_map(|(_, decision)| {
            decision
                .outcome()
                .within_limits()
                .map(|answer| &answer.best)
        });
        let Some(answer) = answer else {
            return self.expect(
                !has_roomy_value(plain, subject)
                    || self.design.bug.is_some() && !Proof::new(&swept.runs).faults().is_empty(),
                &format!(
                    "{name} finds no value, though one has room:\n{}",
                    swept.last_screen()
                ),
            );
        };
        let mut fresh = RunSpec {
            seed: Some(4711),
            ..answer.run().clone()
        };
        self.has_recommendation = true;
        self.misses_fresh_run |= !subject.limits.are_met_by(&subject.whole_run(fresh.clone()));
        if subject.limits.challenge.is_none() {
            return;
        }
        fresh.settings.nemesis.faults = Faults::partition();
        fresh.settings.nemesis.interval = fresh.settings.time_limit / 5;
        if !answer.has_unfit_design() {
            let record = subject.whole_run(fresh);
            let timeout = record.run.batch_timeout;
            self.expect(
                record.is_ok(),
                &format!(
                    "{name} passes {timeout:?}, which is {} with partitions",
                    record.measured.status
                ),
            );
        } else {
            let never_loses = self.design.resends() && self.design.bug.is_none();
            self.expect(!never_loses, &format!("{name} says that it loses values"));
        }
    }

    fn check_causes(&mut self, plain: &Swept, default: &Swept) {
        for attempt in [plain, default]
            .iter()
            .flat_map(|swept| swept.runs.attempts())
        {
            for cause in &attempt.record.causes().0 {
                let is_planted = self.design.has(cause.defect);
                let is_true = match cause.defect {
                    // These only follow a value that is lost.
                    Defect::OmitsValue | Defect::SkipsValue => !attempt.record.is_ok(),
                    Defect::RepeatsBehindBatcher => {
                        attempt.variant == Variant::BATCHER && self.design.retry_ms().is_some()
                    }
                    _ => false,
                };
                self.has_found_cause |= is_planted;
                self.expect(
                    is_planted || is_true,
                    &format!("it is accused of {:?}", cause.defect),
                );
            }
        }
    }
}

fn has_roomy_value(plain: &Swept, subject: &Subject) -> bool {
    let conclusions = plain.conclusions();
    let mut candidates = conclusions
        .decisions()
        .flat_map(|(_, decision)| decision.candidates());
    candidates.any(|candidate| {
        candidate.failure.is_none()
            && subject
                .limits
                .loads(&candidate.runs)
                .iter()
                .all(|(_, load)| *load < ROOMY)
    })
}
