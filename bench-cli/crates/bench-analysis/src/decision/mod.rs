//! Which configuration of one scenario is best within one set of limits.

mod candidate;
mod grade;
mod hints;
mod next_runs;
mod outcome;
mod recommendation;
mod rejection;
pub(crate) mod remedy;
mod row_verdict;
mod scenario;

use std::collections::HashSet;

use bench_data::record::Metric;
use bench_data::spec::{Limits, Parameter};
use bench_harness::settings::Settings;

pub use self::candidate::{Candidate, near_limit};
pub use self::grade::Grade;
pub use self::hints::OPERATIONS_ON_A_MAC;
pub use self::outcome::{ChallengeOutcome, Doubt, Miss, Pass};
pub(crate) use self::recommendation::CLEAR_GAIN;
pub use self::recommendation::{MIN_GAIN, Recommendation};
pub use self::rejection::{Objection, Rejection};
pub(crate) use self::remedy::could_use_tree;
pub use self::remedy::{Remedy, Shortfall};
pub(crate) use self::scenario::Decisions;
pub use self::scenario::Scenario;
use crate::advice::{Assessed, LimitVerdict, is_evidence};
use crate::check::FRESH_RUNS;
use crate::crossing::Crossing;
use crate::curve::Curve;
use crate::passing::ConfigurationVerdict;
use crate::proof::Failure;
use crate::proof::{Delay, LateValues, Proof, Prover};
use crate::runs::SkipReason;
use crate::{Advice, Series, SweepRuns};

/// The answer to "which configuration should I use?".
#[derive(Clone, Copy, Debug)]
pub(crate) enum Choice<'d, 'a> {
    /// It passes with the fewest messages.
    Best(&'d Candidate<'a>),
    /// None passes. This one is the most promising of those that are undecided.
    Undecided(&'d Candidate<'a>),
    /// All fail.
    None,
}

/// Why a configuration is undecided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// A limited metric was not measured.
    Missing(Metric),
    /// One of its runs failed, and passed when it was repeated.
    Flaky,
    /// It serves clients clearly less than the code as it is written.
    ServesLess,
    /// Its runs are shortened, and their cut may explain why they meet the limits.
    TooShort,
    /// It has fewer than two runs that count.
    TooFewRuns,
    /// Its prediction interval includes a limit.
    TooClose,
}

/// The runs of one scenario, and what is known about their sweep.
struct Evidence<'e, 'a> {
    /// They include the runs that followed the grid.
    pub(crate) series: &'e [Series<'a>],
    /// The settings that tell the scenario from the others.
    pub(crate) labels: &'e [String],
    pub(crate) curves: &'e [Curve<'a>],
    pub(crate) proof: Proof<'a>,
    pub(crate) failures: &'e [Failure<'a>],
    /// Whether the sweep has an [ignored parameter](Proof::ignored_parameter).
    pub(crate) ignores_parameter: bool,
}

#[derive(Clone, Debug)]
pub struct Decision<'a> {
    title: String,
    other_settings: String,
    advice: Advice,
    /// In the order of the advice's `assessed`. The next two fields are indices.
    candidates: Vec<Candidate<'a>>,
    best: Option<usize>,
    contender: Option<usize>,
    crossing: Option<(String, Crossing)>,
    recommendation: Option<Recommendation<'a>>,
    rejections: Vec<Rejection<'a>>,
    delays: LateValues<'a>,
    hopeless_delay: Option<Delay<'a>>,
    remedy: Option<Remedy<'a>>,
    is_as_it_is: bool,
    outcome: ChallengeOutcome<'a>,
}

impl<'a> Decision<'a> {
    fn new(limits: &Limits, evidence: &Evidence<'_, 'a>) -> Decision<'a> {
        let Evidence {
            series,
            labels,
            proof,
            ..
        } = *evidence;
        let sweep = proof.runs();
        let settings = series
            .iter()
            .flat_map(|series| &series.records)
            .map(|record| record.settings());
        let (title, other_settings) = title(limits, settings.clone().collect(), labels);
        let limits = limits.at(settings);
        let delays = LateValues::new(proof, sweep.variant(), &limits);
        let prover = Prover::new(proof);
        let by_series: Vec<Vec<Candidate<'a>>> = series
            .iter()
            .map(|series| Candidate::all(series, &limits, evidence, &prover, &delays))
            .collect();
        let below_delays = Vec::from_iter(
            by_series
                .iter()
                .map(|series| next_runs::BelowDelay::new(series, &delays, &limits)),
        );
        let candidates = by_series.concat();
        let assessed = candidates
            .iter()
            .map(|candidate| candidate.assessed.clone())
            .collect();
        let advice = Advice::from_assessed(series, &limits, assessed);
        let best = advice.best(Metric::MsgsPerOp);

        let hopeless_delay = if let Some(delay) =
            next_runs::hopeless_delay(&by_series, &below_delays)
            && !lacks_listed_timeouts(sweep)
        {
            Some(delay)
        } else {
            None
        };
        let mut decision = Decision {
            title,
            other_settings,
            best: index_of(&advice, best),
            contender: index_of(&advice, advice.contender(series, Metric::MsgsPerOp)),
            crossing: None,
            remedy: None,
            is_as_it_is: matches!(series, [only] if only.is_as_it_is()),
            outcome: ChallengeOutcome::Undecided(Doubt::Unfinished),
            recommendation: None,
            rejections: Vec::new(),
            hopeless_delay,
            delays,
            candidates,
            advice,
        };
        let closest = decision
            .subject(sweep)
            .map(|subject| subject.assessed.series.clone());
        decision.remedy = remedy(series, &by_series, &limits, closest.as_deref())
            .filter(|remedy| remedy.rules_out_all_timeouts() || !lacks_listed_timeouts(sweep));
        decision.recommendation = Recommendation::new(&decision, sweep);
        let recommended = decision
            .recommendation()
            .map(|recommendation| &recommendation.best);
        if !decision.ignores_parameter() {
            decision.rejections = Rejection::all(sweep, &limits, &decision.candidates, recommended);
        }
        let has_bug = decision
            .candidates
            .iter()
            .all(|candidate| candidate.proof.shows_bug());
        // A search has already looked between the timeouts that send too much and those that are too slow.
        let has_searched_gap = decision.has_open_gap()
            && (sweep.has_searched() || sweep.notes().batches == Some(false));
        if decision.is_settled() || has_bug || has_searched_gap || decision.ignores_parameter() {
            decision.advice.next.clear();
        }
        let has_no_answer = decision.recommendation.is_none();
        decision.advice.next.retain_mut(|next| {
            let index = by_series.iter().position(|series| {
                series
                    .first()
                    .is_some_and(|one| one.assessed.series == next.series)
            });
            next_runs::drop_futile(
                next,
                index.map_or((&[], None), |index| {
                    (&by_series[index], below_delays[index])
                }),
                (&decision.delays, &limits),
                has_no_answer,
            );
            !next.timeouts_ms.is_empty()
        });
        let subject = decision
            .subject(sweep)
            .map(|subject| subject.assessed.series.clone());
        (decision.advice.next).sort_by_key(|next| Some(&next.series) != subject.as_ref());

        decision.outcome = ChallengeOutcome::new(&decision, sweep);
        decision.crossing = decision.find_crossing(evidence);
        log::debug!(
            "{}: {}, from {:?}",
            decision.title,
            decision.outcome.name(),
            decision
                .candidates
                .iter()
                .map(|candidate| (
                    candidate.assessed.configuration(),
                    candidate.judgement,
                    candidate.messages()
                ))
                .collect::<Vec<_>>()
        );
        decision
    }

    /// Finds the first limit of the series that the result is about.
    fn find_crossing(&self, evidence: &Evidence<'_, 'a>) -> Option<(String, Crossing)> {
        let sweep = evidence.proof.runs();
        let subject = match &self.outcome {
            ChallengeOutcome::Undecided(Doubt::Unproven(candidate, _)) => candidate.as_ref(),
            _ => self.subject(sweep)?,
        };
        let series = evidence
            .series
            .iter()
            .find(|series| series.name == subject.assessed.series)?;
        let curve = evidence
            .curves
            .iter()
            .find(|curve| curve.belongs_to(series))?;
        let crossing = Crossing::first(series, curve, self.limits())?;

        // A line through the first few timeouts can be far off beyond them.
        let has_whole_grid =
            sweep.missing_data().unfinished_grid.is_none() && !sweep.grid().is_empty();
        let denies_subject =
            subject.judgement.is_within_limits() && crossing.timeout_ms <= subject.assessed.x;
        if denies_subject || !(crossing.is_inside || has_whole_grid) {
            return None;
        }
        Some((series.name.clone(), crossing))
    }

    /// Returns the delay by chance at the shortest timeout. Any recommendation in its series lies below it.
    pub fn delay_by_chance(&self) -> Option<Delay<'a>> {
        self.delays
            .incurable()
            .filter(Delay::is_by_chance)
            .find(|delay| {
                self.recommendation()
                    .is_none_or(|best| best.run().differs_only_in_timeout(&delay.record.run))
                    || self.has_verdict(ConfigurationVerdict::BeyondDelay)
            })
    }

    /// Returns a delay of single values, if such delays have struck at several timeouts, and no other could pass.
    pub fn hopeless_delay(&self) -> Option<Delay<'a>> {
        self.hopeless_delay
    }

    /// Returns whether all timeouts that are fast enough cost too much, and longer ones have yet to be measured.
    pub fn has_open_gap(&self) -> bool {
        let is_costly = self
            .remedy()
            .is_some_and(|remedy| remedy.shortfall == Shortfall::Cost);
        is_costly && !self.advice.next.is_empty()
    }

    /// Returns the delay at a shorter timeout that keeps `candidate` from passing, if there is one.
    pub(crate) fn delay_below(&self, candidate: &Candidate<'_>) -> Option<Delay<'a>> {
        self.delays.ruling_out(candidate.run())
    }

    /// Returns whether a value was late by chance in a run of `candidate`.
    pub fn was_late_by_chance(&self, candidate: &Candidate<'_>) -> bool {
        self.delays.has_struck(candidate.run())
    }

    pub(crate) fn ignores_parameter(&self) -> bool {
        self.has_verdict(ConfigurationVerdict::NoEffect)
    }

    fn has_verdict(&self, verdict: ConfigurationVerdict) -> bool {
        (self.candidates.iter()).any(|candidate| candidate.judgement == verdict)
    }

    /// Returns the best configuration by its figures, which the planner then tries with partitions.
    pub(crate) fn recommendation(&self) -> Option<&Recommendation<'a>> {
        self.recommendation.as_ref()
    }

    pub fn outcome(&self) -> &ChallengeOutcome<'a> {
        &self.outcome
    }

    /// Returns the configuration whose figures stand for the node: the best, or else the user's own, or else the closest.
    pub fn subject(&self, sweep: &SweepRuns) -> Option<&Candidate<'a>> {
        if let Some(recommendation) = self.recommendation() {
            return Some(&recommendation.best);
        }
        if self.ignores_parameter() {
            return None;
        }

        let closest = self.candidates.iter().min_by(|a, b| {
            let by_miss = self.highest_load(a).total_cmp(&self.highest_load(b));
            a.judgement
                .cmp(&b.judgement)
                .then(by_miss)
                .then(a.messages().total_cmp(&b.messages()))
        })?;
        if closest.judgement.has_figures_within_limits() {
            return Some(closest);
        }
        self.candidates
            .iter()
            .find(|candidate| sweep.has_source_values(candidate.run()))
            .or(Some(closest))
    }

    /// Returns the [subject](Decision::subject), if all its runs were correct and within the limits.
    pub(crate) fn within_limits_so_far(&self, sweep: &SweepRuns) -> Option<&Candidate<'a>> {
        self.subject(sweep)
            .filter(|subject| subject.judgement.is_within_limits())
    }

    /// Returns the highest ratio of a metric to its limit, or 1 if all are below.
    fn highest_load(&self, candidate: &Candidate<'_>) -> f64 {
        let loads = self.limits().loads(&candidate.runs);
        loads.iter().map(|(_, load)| *load).fold(1.0, f64::max)
    }

    /// Returns the most promising configuration, if none passes and that one is too close to a limit to tell.
    pub fn too_close(&self) -> Option<&Candidate<'a>> {
        match self.choice() {
            Choice::Undecided(candidate)
                if self.obstacle(candidate) == Obstacle::TooClose
                    && candidate.judgement != ConfigurationVerdict::BeyondDelay
                    && !candidate.proof.shows_bug() =>
            {
                Some(candidate)
            }
            _ => None,
        }
    }

    /// Returns the configuration that is [too close to a limit](Decision::too_close), if more runs could still pass it.
    pub fn worth_repeating(&self) -> Option<&Candidate<'a>> {
        self.too_close()
            .filter(|candidate| candidate.judgement.is_within_limits())
    }

    /// Returns the code as it is written, if a whole check could not show whether it passes.
    pub fn unproven_as_written(&self) -> Option<&Candidate<'a>> {
        let mut candidates = self.candidates.iter();
        candidates.find(|one| one.lacks_prediction && one.runs.len() >= FRESH_RUNS as usize)
    }

    /// Returns whether no further runs can pass `candidate`, since the search has rejected it for a missed limit.
    pub(crate) fn is_rejected_for_good(&self, candidate: &Candidate<'_>) -> bool {
        self.rejections.iter().any(|rejection| {
            rejection.candidate.is(candidate)
                && matches!(rejection.objection, Objection::Missed { .. })
        })
    }

    /// Returns the limit whose nearness leaves the row of `candidate` undecided. A row far within the limits can be
    /// undecided too, since few runs give a wide prediction interval.
    pub(crate) fn too_close_to(&self, candidate: &Candidate<'_>) -> Option<Metric> {
        if candidate.judgement == ConfigurationVerdict::WithinSoFar
            && self.obstacle(candidate) == Obstacle::TooClose
        {
            candidate.near_limit
        } else {
            None
        }
    }

    /// Returns whether `candidate` is rejected by a check, a delay or a nearby failure, although its runs alone do not rule it out.
    pub fn has_only_rejected(&self, candidate: &Candidate<'_>) -> bool {
        let is_rejected_by_check = candidate.judgement.verdict() == LimitVerdict::Unclear
            && self
                .rejections()
                .iter()
                .any(|rejection| rejection.candidate.is(candidate));
        let is_lucky = candidate.judgement == ConfigurationVerdict::BeyondDelay;
        is_rejected_by_check || is_lucky || candidate.is_near_failure
    }

    /// Returns the cheapest configuration whose runs meet the limits, but which is too near to a timeout that breaks the node.
    pub fn best_unsafe(&self) -> Option<&Candidate<'a>> {
        let limits = self.limits();
        self.candidates
            .iter()
            .filter(|candidate| candidate.is_near_failure)
            .filter(|candidate| candidate.runs.iter().all(|run| limits.are_met_by(run)))
            .min_by(|a, b| a.messages().total_cmp(&b.messages()))
    }

    /// Returns the better configurations that fresh runs did not confirm.
    pub fn rejections(&self) -> &[Rejection<'a>] {
        &self.rejections
    }

    /// Returns the costliest of the configurations that would pass if they served clients as well as the code as it is written.
    pub fn serving_less(&self) -> Option<&Candidate<'a>> {
        self.candidates
            .iter()
            .filter(|candidate| candidate.judgement == ConfigurationVerdict::ServesLess)
            .max_by(|a, b| a.messages().total_cmp(&b.messages()))
    }

    /// Returns what must change, if every configuration misses a limit. It is that of the most promising series.
    pub fn remedy(&self) -> Option<&Remedy<'a>> {
        self.remedy.as_ref()
    }

    /// Returns the only configuration, if the node has neither a batch timeout nor a parameter.
    pub fn as_it_is(&self) -> Option<&Candidate<'a>> {
        if self.is_as_it_is {
            self.candidates.first()
        } else {
            None
        }
    }

    /// Returns whether the timeouts were chosen by a search of `sweep`, and not listed by the user.
    pub fn is_of_search(&self, sweep: &SweepRuns) -> bool {
        sweep.has_searched() && !self.is_as_it_is
    }

    /// Returns whether the runs are shorter than those of the challenge, so that they justify no change of design.
    pub fn is_too_short(&self) -> bool {
        self.candidates
            .iter()
            .any(|candidate| self.limits().is_too_short(&candidate.run().settings))
    }

    /// Returns whether other batch timeouts need no measuring: one is confirmed, or none can pass.
    pub fn is_settled(&self) -> bool {
        self.recommendation()
            .is_some_and(|best| best.confirmation.is_some())
            || self.remedy().is_some_and(Remedy::rules_out_all_timeouts)
            || self.hopeless_delay.is_some()
    }

    /// Names the limits and the scenario, as in `3d with 5 nodes`.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Returns the limits. A challenge's name says how the scenario differs from its settings.
    pub fn limits(&self) -> &Limits {
        &self.advice.limits
    }

    /// Lists the scenario's settings that the name of the limits leaves out.
    pub fn other_settings(&self) -> &str {
        &self.other_settings
    }

    pub fn advice(&self) -> &Advice {
        &self.advice
    }

    /// Returns every configuration of the scenario, by series and then by x.
    pub fn candidates(&self) -> &[Candidate<'a>] {
        &self.candidates
    }

    /// Returns what the verdicts alone suggest. [`Decision::recommendation`] also prefers what is confirmed or written.
    pub(crate) fn choice(&self) -> Choice<'_, 'a> {
        match self.best {
            Some(best) => Choice::Best(&self.candidates[best]),
            None => {
                let undecided = self
                    .candidates
                    .iter()
                    .filter(|candidate| candidate.assessed.verdict == LimitVerdict::Unclear);
                undecided
                    .min_by(|a, b| a.cmp_cost_within_limits(b))
                    .map_or(Choice::None, Choice::Undecided)
            }
        }
    }

    /// Returns an undecided configuration that needs fewer messages than the best.
    pub fn contender(&self) -> Option<&Candidate<'a>> {
        if self.is_settled() {
            return None;
        }
        let contender = &self.candidates[self.contender?];
        let is_recommended = self
            .recommendation()
            .is_some_and(|answer| answer.best.is(contender));
        (!is_recommended
            && !contender.judgement.is_ruled_out()
            && contender.failure.is_none()
            && !contender.proof.shows_bug()
            && !self.has_only_rejected(contender))
        .then_some(contender)
    }

    /// Returns the batch timeout at which a series reaches its first limit, and its name. That is the series that the
    /// result is about.
    pub fn crossing(&self) -> Option<(&str, Crossing)> {
        self.crossing
            .as_ref()
            .map(|(name, crossing)| (name.as_str(), *crossing))
    }

    /// Says why `candidate` is undecided.
    pub fn obstacle(&self, candidate: &Candidate<'_>) -> Obstacle {
        let runs = &candidate.runs;
        for &(metric, _) in &self.limits().bounds {
            if runs
                .iter()
                .any(|run| run.is_ok() && metric.of(run).is_none())
            {
                return Obstacle::Missing(metric);
            }
        }
        if candidate.judgement == ConfigurationVerdict::Flaky {
            Obstacle::Flaky
        } else if candidate.judgement == ConfigurationVerdict::ServesLess {
            Obstacle::ServesLess
        } else if candidate.judgement == ConfigurationVerdict::TooShort {
            Obstacle::TooShort
        } else if candidate.lacks_clean_runs
            || runs.len() < 2
            || !runs.iter().all(|run| is_evidence(run))
        {
            Obstacle::TooFewRuns
        } else {
            Obstacle::TooClose
        }
    }
}

/// Names the limits with the scenario's `labels`. Also returns those labels that the name of the limits leaves out.
pub(crate) fn title(
    limits: &Limits,
    settings: Vec<&Settings>,
    labels: &[String],
) -> (String, String) {
    let differences = limits.differences(settings.iter().copied());
    let name = limits.at(settings).title();
    let others: Vec<&str> = labels
        .iter()
        .filter(|label| !differences.contains(label))
        .map(String::as_str)
        .collect();
    let others = others.join(", ");
    let title = if others.is_empty() {
        name
    } else if differences.is_empty() {
        format!("{name} with {others}")
    } else {
        format!("{name}, {others}")
    };
    (title, others)
}

fn index_of(advice: &Advice, wanted: Option<&Assessed>) -> Option<usize> {
    let wanted = wanted?;
    advice
        .assessed
        .iter()
        .position(|assessed| assessed.series == wanted.series && assessed.x == wanted.x)
}

/// Returns whether the sweep was stopped before each of its timeouts had a run. One of those may pass.
pub(crate) fn lacks_listed_timeouts(sweep: &SweepRuns) -> bool {
    if matches!(
        sweep.missing_data().skip_reason,
        Some(SkipReason::NoBatchTimeout | SkipReason::OnRequest)
    ) {
        return false;
    }
    let mut planned = sweep
        .notes()
        .spec
        .iter()
        .flat_map(|spec| spec.runs().unwrap_or_default());
    let measured: HashSet<_> = sweep
        .grid()
        .iter()
        .map(|record| record.run.batch_timeout)
        .collect();
    sweep.notes().tuned.is_none() && planned.any(|run| !measured.contains(&run.batch_timeout))
}

/// Returns the remedy of the series that is `closest` to the limits, if every series needs one. One that another timeout
/// may save comes first.
fn remedy<'a>(
    series: &[Series<'a>],
    candidates: &[Vec<Candidate<'a>>],
    limits: &Limits,
    closest: Option<&str>,
) -> Option<Remedy<'a>> {
    if series
        .iter()
        .any(|series| series.axis != Parameter::BatchTimeout && !series.is_as_it_is())
    {
        return None;
    }
    let remedies: Option<Vec<Remedy<'a>>> = candidates
        .iter()
        .map(|candidates| Remedy::new(candidates, limits))
        .collect();
    remedies?.into_iter().min_by_key(|remedy| {
        let is_other = closest != Some(&remedy.witness.assessed.series);
        (remedy.rules_out_all_timeouts(), is_other, remedy.shortfall)
    })
}
