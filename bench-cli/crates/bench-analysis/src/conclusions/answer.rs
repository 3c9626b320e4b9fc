//! The one result of a sweep for each challenge and scenario: an [`ChallengeOutcome`], the engine that it rests on, and its patch.

use std::path::Path;

use bench_data::record::RunRecord;
use bench_data::spec::names::plain_name;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::options::engine::EngineKind;

use super::{
    Candidate, ChallengeOutcome, Conclusions, Decision, Doubt, Grade, Miss, Recommendation,
};
use crate::Proof;
use crate::SweepRuns;
use crate::lateness::Trouble;
use crate::passing::ConfigurationVerdict;
use crate::plan::has_objection;
use crate::runs::{NodeVariant, patch_file};

const MAIN_PATCH: &str = "best.patch";

#[derive(Clone, Debug)]
pub struct ChallengeResult<'c, 'a> {
    pub limits: Limits,
    /// Any run of the scenario, for its settings and its engine.
    pub scenario: RunSpec,
    pub outcome: ChallengeOutcome<'a>,
    pub basis: SupportingRuns<'a>,
    /// Those of the sweep, or of its part in simulated time if the answer rests on that.
    pub conclusions: &'c Conclusions<'a>,
    /// `None` if the node itself has no row.
    pub decision: Option<&'c Decision<'a>>,
    /// The same decision for the node behind a batcher. A forecast is never a pass.
    pub forecast: Option<&'c Decision<'a>>,
    /// The names of its patch in the sweep's folder. Commands name the first.
    pub patches: Vec<String>,
}

/// Which runs an answer rests on.
#[derive(Clone, Copy, Debug)]
pub enum SupportingRuns<'a> {
    /// The runs of the sweep's engine.
    Measured,
    /// Maelstrom's runs, which agree with the value that simulated time has found.
    Confirmed,
    /// Simulated runs, which Maelstrom has yet to check.
    AwaitsMaelstrom,
    /// Simulated runs, since those of Maelstrom say nothing about the node.
    Unchecked(Trouble<'a>),
    /// Simulated runs that show a storm, which Maelstrom would take minutes to repeat.
    OnlySimulated,
}

impl<'a> Conclusions<'a> {
    /// Returns the results of the sweep, by limits and then by scenario.
    pub fn answers(&self) -> Vec<ChallengeResult<'_, 'a>> {
        let mut answers = self.answers_with(self.simulated());
        match self.runs().notes().patch_base {
            Some(_) if self.has_foreign_limits() => answers.iter_mut().for_each(name_stored_patch),
            Some(_) => name_patches(&mut answers),
            None => {}
        }
        answers
    }

    /// Weighs each measured answer against that of the `simulated` part.
    pub(super) fn answers_with<'c>(
        &'c self,
        simulated: Option<&'c Conclusions<'a>>,
    ) -> Vec<ChallengeResult<'c, 'a>> {
        let mut answers = self.measured_answers();
        for proposed in simulated
            .into_iter()
            .flat_map(Conclusions::measured_answers)
        {
            if let Some(answer) = answers
                .iter_mut()
                .find(|answer| answer.has_question_of(&proposed))
            {
                answer.weigh(proposed);
            }
        }
        answers
    }

    /// Returns the outcome of `decision`, unless the sweep's result is worse because of what simulated time has found.
    pub(crate) fn result_of(&self, decision: &Decision<'a>) -> ChallengeOutcome<'a> {
        let own = decision.outcome();
        let Some(run) = decision.candidates().first().map(Candidate::run) else {
            return own.clone();
        };
        if self.runs().simulated().is_none() || run.has_batcher() {
            return own.clone();
        }

        let answer = self.answers().into_iter().find(|answer| {
            answer.limits.bounds == decision.limits().bounds
                && answer.scenario.settings == run.settings
        });
        match answer {
            Some(answer) if answer.outcome.grade() > own.grade() => answer.outcome,
            _ => own.clone(),
        }
    }

    /// Lists the configurations that were checked, and so may have had a patch, but that no answer recommends.
    pub fn withdrawn(&self) -> Vec<&'a RunSpec> {
        let sweeps = [self.runs()].into_iter().chain(self.runs().simulated());
        let checks = sweeps.flat_map(|sweep| sweep.checks());
        let mut checked: Vec<&RunSpec> = checks
            .filter_map(|check| Some(&check.runs.first()?.run))
            .collect();

        for answer in self.answers() {
            if let Some(best) = answer.outcome.within_limits() {
                checked.retain(|run| run.configuration() != best.run().configuration());
            }
        }
        checked
    }

    pub(super) fn measured_answers(&self) -> Vec<ChallengeResult<'_, 'a>> {
        let mut answers = Vec::new();
        for (index, limits) in self.limits().iter().enumerate() {
            for (scenario, decision) in self.decisions_on(index) {
                let mut forecasts = self
                    .with_batcher()
                    .into_iter()
                    .flat_map(|forecast| forecast.decisions_on(index));
                let forecast =
                    forecasts.find(|(other, _)| other.run().settings == scenario.run().settings);
                answers.push(ChallengeResult::new(
                    self,
                    scenario.run(),
                    decision,
                    forecast.map(|(_, decision)| decision),
                ));
            }
            if self.scenarios().is_empty() {
                answers.extend(ChallengeResult::without_rows(self, limits));
            }
        }
        answers
    }
}

impl<'c, 'a> ChallengeResult<'c, 'a> {
    fn new(
        conclusions: &'c Conclusions<'a>,
        scenario: &RunSpec,
        decision: &'c Decision<'a>,
        forecast: Option<&'c Decision<'a>>,
    ) -> ChallengeResult<'c, 'a> {
        let mut answer = ChallengeResult {
            limits: decision.limits().clone(),
            scenario: scenario.clone(),
            outcome: decision.outcome().clone(),
            basis: SupportingRuns::Measured,
            conclusions,
            decision: Some(decision),
            forecast,
            patches: Vec::new(),
        };

        if let Some(passed) = answer.outcome.passed()
            && let Some(confirming) = passed.best.confirmed_elsewhere.first()
            && confirming.run.engine == EngineKind::Maelstrom
        {
            answer.basis = SupportingRuns::Confirmed;
        }
        if scenario.has_batcher() && !matches!(answer.outcome, ChallengeOutcome::Incorrect { .. }) {
            answer.outcome = ChallengeOutcome::Undecided(Doubt::OnlyForecast);
            answer.forecast = answer.decision.take();
        }
        answer
    }

    fn without_rows(
        conclusions: &'c Conclusions<'a>,
        limits: &Limits,
    ) -> Option<ChallengeResult<'c, 'a>> {
        let sweep = conclusions.runs();
        let scenario = sweep
            .spec()?
            .first_run()
            .inspect_err(|error| log::debug!("a sweep without rows gets no result: {error:#}"))
            .ok()?;
        Some(ChallengeResult {
            limits: limits.at([&scenario.settings]),
            scenario,
            outcome: ChallengeOutcome::without_rows(Proof::new(sweep), limits),
            basis: SupportingRuns::Measured,
            conclusions,
            decision: None,
            forecast: None,
            patches: Vec::new(),
        })
    }

    fn has_question_of(&self, other: &ChallengeResult<'_, '_>) -> bool {
        self.limits.bounds == other.limits.bounds
            && self.scenario.settings == other.scenario.settings
    }

    /// Replaces this answer of Maelstrom with the `simulated` one, until Maelstrom has confirmed or contradicted that.
    fn weigh(&mut self, simulated: ChallengeResult<'c, 'a>) {
        let sweep = self.conclusions.runs();
        // That Maelstrom's runs did not meet a rare bug does not disprove it.
        if simulated.outcome.grade() == Grade::Failed
            && self.outcome.grade() != Grade::Failed
            && !simulated.conclusions.proof().node_failures().is_empty()
        {
            *self = simulated;
            return;
        }
        if let Some((_, confirmed)) = self.value().filter(|(_, best)| best.confirmation.is_some()) {
            let proposed = simulated
                .value()
                .map(|(_, best)| best.run().configuration());
            if self.outcome.passed().is_some() && proposed == Some(confirmed.run().configuration())
            {
                self.basis = SupportingRuns::Confirmed;
            }
            return;
        }
        if self.has_last_word(&simulated, sweep) {
            return;
        }

        if let Some(proposed) = simulated.outcome.passed()
            && let Some(runs) = crate::lateness::far_too_slow(sweep, proposed.run(), &self.limits)
        {
            self.outcome = ChallengeOutcome::Undecided(Doubt::FarTooSlow(runs));
            return;
        }

        let basis = match (&simulated.outcome, Trouble::find(sweep, &self.limits)) {
            (
                ChallengeOutcome::Missed(Miss::Storm(_))
                | ChallengeOutcome::Undecided(Doubt::Storm(_)),
                _,
            ) => SupportingRuns::OnlySimulated,
            (_, Some(trouble)) => SupportingRuns::Unchecked(trouble),
            (_, None) => SupportingRuns::AwaitsMaelstrom,
        };
        *self = ChallengeResult { basis, ..simulated };
    }

    fn has_last_word(&self, simulated: &ChallengeResult<'_, '_>, sweep: &SweepRuns) -> bool {
        let is_open = matches!(
            self.outcome,
            ChallengeOutcome::Undecided(Doubt::Unfinished | Doubt::Machine(_))
        );
        let has_ended = sweep.has_finished_search() && !is_open;

        match (&self.outcome, simulated.value()) {
            (
                ChallengeOutcome::Incorrect {
                    partition_kind: None,
                    ..
                }
                | ChallengeOutcome::Undecided(Doubt::NoEffect),
                _,
            ) => true,
            (_, Some((variant, best))) => {
                has_ended || has_objection(sweep, variant, best.run(), &self.limits)
            }
            (_, None) => !is_open && self.decision.or(self.forecast).is_some(),
        }
    }

    /// Returns the configuration that meets the limits, for the node itself or else in its forecast.
    pub fn value(&self) -> Option<(NodeVariant, &Recommendation<'a>)> {
        if let Some(best) = self.outcome.within_limits() {
            return Some((NodeVariant::ORIGINAL, best));
        }
        let variant = if self.decision.is_some() {
            NodeVariant::BATCHER
        } else {
            NodeVariant::ORIGINAL
        };
        Some((variant, self.forecast?.outcome().within_limits()?))
    }

    /// Returns whether the configuration of `run` has passed within these limits, although another may be better.
    pub fn passes_with(&self, run: &RunSpec) -> bool {
        let mut candidates = self.decision.into_iter().flat_map(Decision::candidates);
        self.outcome.passed().is_some()
            && candidates.any(|candidate| {
                candidate.judgement == ConfigurationVerdict::Passed
                    && candidate.run().configuration() == run.configuration()
            })
    }

    /// Names the limits and the scenario, as in `3d with 5 nodes`.
    pub fn title(&self) -> String {
        match self.decision.or(self.forecast) {
            Some(decision) => decision.title().to_owned(),
            None => self.limits.title(),
        }
    }

    /// Returns one of the runs that show the outcome. An undecided result has none.
    pub fn deciding_run(&self) -> Option<&'a RunRecord> {
        if let Some(delay) = self.hopeless_delay() {
            return Some(delay.record);
        }
        match self.outcome {
            ChallengeOutcome::Incorrect { failure: run, .. }
            | ChallengeOutcome::Missed(Miss::Storm(run)) => Some(run),
            ChallengeOutcome::Passed(_) | ChallengeOutcome::Missed(Miss::Limits) => {
                Some(self.subject()?.deciding_runs()[0])
            }
            ChallengeOutcome::Undecided(_) => None,
        }
    }

    /// Returns the engine that has shown the outcome, or else that of the sweep. A typed table has none.
    pub fn engine(&self) -> Option<EngineKind> {
        let run = self
            .deciding_run()
            .map_or(&self.scenario, |record| &record.run);
        run.has_engine().then_some(run.engine)
    }

    /// Returns the configuration whose figures stand for the node.
    pub fn subject(&self) -> Option<&'c Candidate<'a>> {
        self.decision?.subject(self.conclusions.runs())
    }
}

/// Names the patch of each pass. The last one, which is that of 3e by default, is also `best.patch`.
fn name_patches(answers: &mut [ChallengeResult<'_, '_>]) {
    let passes = answers.iter().filter_map(|answer| answer.outcome.passed());
    let has_several = passes.filter(|best| !best.has_source_values).count() > 1;

    let mut is_last = true;
    for answer in answers.iter_mut().rev() {
        let Some(best) = answer.outcome.passed() else {
            continue;
        };
        let search_of_tune = best
            .confirmation
            .map_or("", |confirmation| &confirmation.scenario);

        if !best.has_source_values {
            if !search_of_tune.is_empty() {
                answer.patches.push(patch_name(search_of_tune));
            } else if has_several || !is_last {
                answer.patches.push(patch_name(&answer.title()));
            }
            if is_last && search_of_tune.is_empty() {
                answer.patches.push(MAIN_PATCH.to_owned());
            }
        }
        is_last = false;
    }
}

fn patch_name(qualifier: &str) -> String {
    format!("best-{}.patch", plain_name(qualifier).trim_matches('-'))
}

fn name_stored_patch(answer: &mut ChallengeResult<'_, '_>) {
    if let Some(best) = answer.outcome.passed()
        && !best.has_source_values
    {
        answer
            .patches
            .push(patch_file(Path::new(""), best.run()).display().to_string());
    }
}
