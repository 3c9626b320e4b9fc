//! A configuration that a decision can recommend, with all its runs.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::ops::Range;

use bench_data::record::{Metric, RunId, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::options::engine::EngineKind;

use super::Evidence;
use super::Grade;
use crate::advice::{Assessed, assess, next_after_single_run};
use crate::check::predicts_next_run;
use crate::passing::{ConfigurationVerdict, Judge, NextRun};
use crate::proof::{Blame, CleanRuns, LateValues, ProofResult, Prover};
use crate::runs::Confirmation;
use crate::service::ServiceChange;
use crate::{Series, SweepRuns};

/// A configuration with its verdict.
#[derive(Clone, Debug)]
pub struct Candidate<'a> {
    pub assessed: Assessed,
    pub judgement: ConfigurationVerdict,
    /// Its runs in the grid and after it. The judgement rests on all of them.
    pub runs: Vec<&'a RunRecord>,
    /// Its runs in the grid.
    pub(crate) listed: Vec<&'a RunRecord>,
    /// The first of its attempts in which the node failed, wherever that was.
    pub failure: Option<&'a RunRecord>,
    pub(crate) proof: ProofResult<'a>,
    /// Whether its own runs were correct, and its `failure` is that of a nearby timeout which breaks the node.
    pub(crate) is_near_failure: bool,
    /// Whether it is within the limits so far, but a delay at another timeout asks for more runs.
    pub lacks_clean_runs: bool,
    /// Whether it is the code as it is written, and has met the limits in runs that do not predict the next.
    pub lacks_prediction: bool,
    /// The metric that a reader would call close to its limit. This changes no verdict.
    pub near_limit: Option<Metric>,
    /// The runs on another engine that have confirmed it, in a check or by `confirm`.
    pub(crate) confirmed_elsewhere: Vec<&'a RunRecord>,
    /// The runs of `confirm` on another engine, if they speak against it. They are never pooled with its `runs`.
    pub refutation: Vec<&'a RunRecord>,
    /// The latest check that has confirmed it within these limits.
    pub confirmation: Option<&'a Confirmation>,
    /// How it serves clients, beside the code as it is written.
    pub service: Option<ServiceChange>,
}

impl<'a> Candidate<'a> {
    /// Judges each configuration of `series`, by ascending x.
    pub(super) fn all(
        series: &Series<'a>,
        limits: &Limits,
        evidence: &Evidence<'_, 'a>,
        prover: &Prover<'a>,
        delays: &LateValues<'a>,
    ) -> Vec<Candidate<'a>> {
        let (sweep, failures) = (evidence.proof.runs(), evidence.failures);
        let further: HashSet<RunId> = sweep.further().into_iter().map(RunRecord::id).collect();
        let judge = Judge::new(failures).with_baseline(sweep);
        let mut candidates = Vec::new();
        for mut assessed in assess(series, limits) {
            let runs: Vec<&RunRecord> = series.at(assessed.x).collect();
            let mut listed = runs.clone();
            listed.retain(|run| !further.contains(&run.id()));
            let proof = prover.prove(&runs[0].run, limits);
            let is_beyond_delay = delays.ruling_out(&runs[0].run).is_some();
            let clean_runs = delays.clean_runs(&runs[0].run);
            let mut confirmation =
                if proof.shows_bug() || is_beyond_delay || clean_runs != CleanRuns::Enough {
                    None
                } else {
                    find_confirmation(sweep, limits, &runs[0].run)
                };
            let next_run = if confirmation.is_some() {
                NextRun::Within
            } else {
                assessed.verdict.into()
            };
            let mut judgement = judge.judge(limits, &runs, next_run);
            let mut failure = runs.iter().copied().find(|run| run.has_failed());
            if failure.is_none() && judge.of_failures(&runs[0].run).is_some() {
                failure = failures
                    .iter()
                    .find(|other| {
                        other.blame != Blame::Machine
                            && other.run().configuration() == runs[0].run.configuration()
                    })
                    .map(|other| other.attempt.record);
            }
            let mut is_near_failure = false;
            if let ProofResult::Rejected(failed) = proof {
                is_near_failure = failure.is_none() && prover.is_too_near(&runs[0].run, failed);
                judgement = ConfigurationVerdict::Failed;
                failure.get_or_insert(failed);
            } else if proof.shows_bug() {
                judgement = judgement.max(ConfigurationVerdict::WithinSoFar);
            }

            let mut refutation = sweep.repeated_elsewhere(&runs[0].run);
            let mut confirmed_elsewhere =
                Vec::from_iter(confirmation.iter().flat_map(|check| &check.runs));
            confirmed_elsewhere.retain(|run| run.run.engine != runs[0].run.engine && run.is_ok());
            match judge.judge(limits, &refutation, NextRun::Unknown) {
                elsewhere if elsewhere.is_ruled_out() => {
                    // A pass on a third engine does not soften the verdict of the one that objects.
                    let objecting = objecting_engine(&refutation, limits);
                    refutation.retain(|run| Some(run.run.engine) == objecting);
                    let by_itself = judge.judge(limits, &refutation, NextRun::Unknown);
                    judgement = judgement.max(elsewhere).max(by_itself);
                }
                elsewhere
                    if elsewhere.is_within_limits()
                        && refutation
                            .iter()
                            .all(|run| !run.is_simulated() && limits.are_met_by(run)) =>
                {
                    confirmed_elsewhere.append(&mut refutation);
                }
                _ => refutation.clear(),
            }
            // The table of a result has one engine, and Maelstrom's is the one that counts.
            let last_word = (confirmed_elsewhere.iter().map(|run| run.run.engine))
                .max_by_key(|engine| *engine == EngineKind::Maelstrom);
            confirmed_elsewhere.retain(|run| {
                Some(run.run.engine) == last_word && runs[0].run.engine != EngineKind::Maelstrom
            });

            if is_beyond_delay && judgement.is_within_limits() {
                judgement = ConfigurationVerdict::BeyondDelay;
            }
            match clean_runs {
                CleanRuns::Enough => {}
                CleanRuns::TooFew => judgement = judgement.max(ConfigurationVerdict::WithinSoFar),
                CleanRuns::Refuted => judgement = judgement.max(ConfigurationVerdict::Mixed),
            }
            // Such figures are those of other values, so only a failure counts.
            if evidence.ignores_parameter && judgement != ConfigurationVerdict::Failed {
                judgement = ConfigurationVerdict::NoEffect;
                confirmation = None;
            }

            if !judgement.is_within_limits() {
                confirmed_elsewhere.clear();
            }

            let lacks_prediction = judgement == ConfigurationVerdict::WithinSoFar
                && sweep.is_as_written(&runs[0].run)
                && !proof.shows_bug()
                && clean_runs == CleanRuns::Enough
                && next_after_single_run(series, assessed.x, limits) != NextRun::Within;

            assessed.verdict = judgement.verdict();
            candidates.push(Candidate {
                service: judge.service(&runs),
                near_limit: near_limit(
                    if refutation.is_empty() {
                        &runs
                    } else {
                        &refutation
                    },
                    limits,
                ),
                confirmed_elsewhere,
                assessed,
                judgement,
                runs,
                listed,
                failure,
                proof,
                is_near_failure,
                lacks_clean_runs: clean_runs == CleanRuns::TooFew && judgement.is_within_limits(),
                lacks_prediction,
                refutation,
                confirmation,
            });
        }
        candidates
    }

    /// Returns whether its design fails with partitions, which no timeout mends.
    pub fn has_unfit_design(&self) -> bool {
        matches!(
            self.proof,
            ProofResult::Faulty {
                partition_kind: Some(_),
                ..
            }
        )
    }

    /// Lists the limits that any of its [deciding runs](Candidate::deciding_runs) has missed.
    pub fn missed(&self, limits: &Limits) -> Vec<Metric> {
        let mut missed = limits.missed_by(self.deciding_runs());
        if self.runs.iter().any(|run| run.is_storm_beyond(limits)) {
            missed.push(Metric::MsgsPerOp);
        }
        Metric::ALL
            .into_iter()
            .filter(|metric| missed.contains(metric))
            .collect()
    }

    /// Says how the node stands if it keeps this configuration. Unlike a recommendation, that may rest on one run.
    pub(crate) fn grade(&self) -> Grade {
        match (self.judgement, self.proof) {
            (ConfigurationVerdict::Failed, _) | (_, ProofResult::Faulty { .. }) => Grade::Failed,
            _ if self.lacks_clean_runs || self.lacks_prediction => Grade::Undecided,
            (
                ConfigurationVerdict::Passed | ConfigurationVerdict::WithinSoFar,
                ProofResult::Proven,
            ) => Grade::Passed,
            (ConfigurationVerdict::Missed | ConfigurationVerdict::Mixed, _) => Grade::Missed,
            _ => Grade::Undecided,
        }
    }

    /// Returns the runs that have had the last word, all of one engine. A result shows their figures, and names their engine.
    pub fn deciding_runs(&self) -> &[&'a RunRecord] {
        if !self.refutation.is_empty() {
            &self.refutation
        } else if !self.confirmed_elsewhere.is_empty() {
            &self.confirmed_elsewhere
        } else {
            &self.runs
        }
    }

    /// Returns one run of the configuration.
    pub fn run(&self) -> &'a RunSpec {
        &self.runs[0].run
    }

    /// Returns the median of `metric`, as tables show it.
    pub fn median(&self, metric: Metric) -> Option<f64> {
        Some(metric.spread(self.runs.iter().copied())?.median)
    }

    /// Returns the median of msgs/op, or infinity if that was not measured.
    pub fn messages(&self) -> f64 {
        self.median(Metric::MsgsPerOp).unwrap_or(f64::INFINITY)
    }

    /// Orders those whose runs are all within the limits first, then those that were so by luck, and each by messages.
    pub(crate) fn cmp_cost_within_limits(&self, other: &Candidate<'_>) -> Ordering {
        self.rank_within_limits()
            .cmp(&other.rank_within_limits())
            .then(self.messages().total_cmp(&other.messages()))
    }

    fn rank_within_limits(&self) -> u8 {
        match self.judgement {
            verdict if verdict.is_within_limits() => 0,
            verdict if verdict.has_figures_within_limits() => 1,
            _ => 2,
        }
    }

    /// Returns whether both are the same configuration of one decision.
    pub fn is(&self, other: &Candidate<'_>) -> bool {
        self.runs[0].is(other.runs[0])
    }
}

/// Returns the metric of `runs` that a reader would call close to its limit. A run above any limit is more than close.
pub fn near_limit(runs: &[&RunRecord], limits: &Limits) -> Option<Metric> {
    /// The shares of a limit that count as close to it.
    const NEAR: Range<f64> = 0.8..1.0;
    let (metric, highest_load) = *limits.loads(runs).first()?;
    NEAR.contains(&highest_load).then_some(metric)
}

/// Finds the engine on which one of `runs` has failed, or else has missed a limit. Maelstrom comes before the others.
fn objecting_engine(runs: &[&RunRecord], limits: &Limits) -> Option<EngineKind> {
    let objection = runs
        .iter()
        .filter(|run| !limits.are_met_by(run))
        .max_by_key(|run| (run.has_failed(), run.run.engine == EngineKind::Maelstrom))?;
    Some(objection.run.engine)
}

fn find_confirmation<'a>(
    sweep: &'a SweepRuns,
    limits: &Limits,
    run: &RunSpec,
) -> Option<&'a Confirmation> {
    let latest = sweep.confirmations().iter().rev().find(|confirmation| {
        confirmation.limits.bounds == limits.bounds
            && confirmation
                .runs
                .iter()
                .any(|fresh| fresh.run.configuration() == run.configuration())
    });
    latest.filter(|latest| !sweep.is_as_written(run) || predicts_next_run(&latest.runs, limits))
}
