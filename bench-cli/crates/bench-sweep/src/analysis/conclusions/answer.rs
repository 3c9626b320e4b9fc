//! The one result of a sweep for each challenge and scenario: an [`Outcome`], the engine that it rests on, and its patch.

use bench_runner::options::engine::EngineKind;

use super::{Candidate, Conclusions, Decision, Doubt, Miss, Outcome, Recommendation};
use crate::analysis::SweepRuns;
use crate::analysis::lateness::Trouble;
use crate::analysis::passing::Judgement;
use crate::analysis::plan::has_objection;
use crate::analysis::runs::Design;
use crate::spec::names::plain_name;
use crate::spec::{Limits, RunSpec};

const MAIN_PATCH: &str = "best.patch";

#[derive(Clone, Debug)]
pub struct Answer<'c, 'a> {
    pub limits: Limits,
    /// Any run of the scenario, for its settings and its engine.
    pub scenario: RunSpec,
    pub outcome: Outcome<'a>,
    pub basis: Basis<'a>,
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
pub enum Basis<'a> {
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
    pub fn answers(&self) -> Vec<Answer<'_, 'a>> {
        let mut answers = self.measured_answers();

        if let Some(simulated) = self.simulated() {
            for proposed in simulated.measured_answers() {
                if let Some(answer) = answers
                    .iter_mut()
                    .find(|answer| answer.has_question_of(&proposed))
                {
                    answer.weigh(proposed);
                }
            }
        }

        if self.runs().patch_base.is_some() {
            name_patches(&mut answers);
        }
        answers
    }

    /// Lists the configurations that were checked, and so may have had a patch, but that no answer recommends.
    pub fn withdrawn(&self) -> Vec<&'a RunSpec> {
        let sweeps = [self.runs()]
            .into_iter()
            .chain(self.runs().simulated.as_deref());
        let checks = sweeps.flat_map(|sweep| &sweep.checks);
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

    fn measured_answers(&self) -> Vec<Answer<'_, 'a>> {
        let mut answers = Vec::new();
        for (index, limits) in self.limits().iter().enumerate() {
            for (scenario, decision) in self.decisions_on(index) {
                let mut forecasts = self
                    .with_batcher()
                    .into_iter()
                    .flat_map(|forecast| forecast.decisions_on(index));
                let forecast =
                    forecasts.find(|(other, _)| other.run().settings == scenario.run().settings);
                answers.push(Answer::new(
                    self,
                    scenario.run(),
                    decision,
                    forecast.map(|(_, decision)| decision),
                ));
            }
            if self.scenarios().is_empty() {
                answers.extend(Answer::without_rows(self, limits));
            }
        }
        answers
    }
}

impl<'c, 'a> Answer<'c, 'a> {
    fn new(
        conclusions: &'c Conclusions<'a>,
        scenario: &RunSpec,
        decision: &'c Decision<'a>,
        forecast: Option<&'c Decision<'a>>,
    ) -> Answer<'c, 'a> {
        let mut answer = Answer {
            limits: *decision.limits(),
            scenario: scenario.clone(),
            outcome: decision.outcome().clone(),
            basis: Basis::Measured,
            conclusions,
            decision: Some(decision),
            forecast,
            patches: Vec::new(),
        };

        if scenario.has_batcher() && !matches!(answer.outcome, Outcome::Incorrect { .. }) {
            answer.outcome = Outcome::Undecided(Doubt::OnlyForecast);
            answer.forecast = answer.decision.take();
        }
        answer
    }

    fn without_rows(conclusions: &'c Conclusions<'a>, limits: &Limits) -> Option<Answer<'c, 'a>> {
        let sweep = conclusions.runs();
        let scenario = sweep.spec.as_ref()?.first_run().ok()?;
        Some(Answer {
            limits: limits.at([&scenario.settings]),
            scenario,
            outcome: Outcome::without_rows(sweep, limits),
            basis: Basis::Measured,
            conclusions,
            decision: None,
            forecast: None,
            patches: Vec::new(),
        })
    }

    fn has_question_of(&self, other: &Answer<'_, '_>) -> bool {
        self.limits.goal().bounds == other.limits.goal().bounds
            && self.scenario.settings == other.scenario.settings
    }

    /// Replaces this answer of Maelstrom with the `simulated` one, until Maelstrom has confirmed or contradicted that.
    fn weigh(&mut self, simulated: Answer<'c, 'a>) {
        let sweep = self.conclusions.runs();

        if let Some((_, confirmed)) = self.value().filter(|(_, best)| best.confirmation.is_some()) {
            let proposed = simulated
                .value()
                .map(|(_, best)| best.run().configuration());
            if self.outcome.passed().is_some() && proposed == Some(confirmed.run().configuration())
            {
                self.basis = Basis::Confirmed;
            }
            return;
        }
        if self.has_last_word(&simulated, sweep) {
            return;
        }

        let basis = match (&simulated.outcome, sweep.trouble(&self.limits)) {
            (Outcome::Missed(Miss::Storm(_)) | Outcome::Undecided(Doubt::Storm(_)), _) => {
                Basis::OnlySimulated
            }
            (_, Some(trouble)) => Basis::Unchecked(trouble),
            (_, None) => Basis::AwaitsMaelstrom,
        };
        *self = Answer { basis, ..simulated };
    }

    fn has_last_word(&self, simulated: &Answer<'_, '_>, sweep: &SweepRuns) -> bool {
        let is_open = matches!(
            self.outcome,
            Outcome::Undecided(Doubt::Unfinished | Doubt::Machine(_))
        );
        let has_ended = sweep.gaps.search.is_none() && !is_open;

        match (&self.outcome, simulated.value()) {
            (Outcome::Incorrect { cuts: None, .. }, _) => true,
            (_, Some((design, best))) => {
                has_ended || has_objection(sweep, design, best.run(), &self.limits)
            }
            (_, None) => !is_open && self.decision.or(self.forecast).is_some(),
        }
    }

    /// Returns the configuration that meets the limits, for the node itself or else in its forecast.
    pub fn value(&self) -> Option<(Design, &Recommendation<'a>)> {
        if let Some(best) = self.outcome.within_limits() {
            return Some((Design::OWN, best));
        }
        let design = if self.decision.is_some() {
            Design::BATCHER
        } else {
            Design::OWN
        };
        Some((design, self.forecast?.outcome().within_limits()?))
    }

    /// Returns whether the configuration of `run` has passed within these limits, although another may be better.
    pub fn passes_with(&self, run: &RunSpec) -> bool {
        let mut candidates = self.decision.into_iter().flat_map(Decision::candidates);
        self.outcome.passed().is_some()
            && candidates.any(|candidate| {
                candidate.judgement == Judgement::Passed
                    && candidate.run().configuration() == run.configuration()
            })
    }

    /// Names the limits and the scenario, as in `3d with 5 nodes`.
    pub fn title(&self) -> String {
        match self.decision.or(self.forecast) {
            Some(decision) => decision.title().to_owned(),
            None => self.limits.short(),
        }
    }

    /// Returns the engine that has measured the figures. A typed table has none.
    pub fn engine(&self) -> Option<EngineKind> {
        self.scenario.has_engine().then_some(self.scenario.engine)
    }

    /// Returns the configuration whose figures stand for the node.
    pub fn subject(&self) -> Option<&'c Candidate<'a>> {
        self.decision?.subject(self.conclusions.runs())
    }
}

/// Names the patch of each pass. The last one, which is that of 3e by default, is also `best.patch`.
fn name_patches(answers: &mut [Answer<'_, '_>]) {
    let passes = answers.iter().filter_map(|answer| answer.outcome.passed());
    let has_several = passes.filter(|best| !best.is_as_written).count() > 1;

    let mut is_last = true;
    for answer in answers.iter_mut().rev() {
        let Some(best) = answer.outcome.passed() else {
            continue;
        };
        let search_of_tune = best
            .confirmation
            .map_or("", |confirmation| &confirmation.scenario);

        if !best.is_as_written {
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
