//! Which configuration of one scenario is best within one set of limits.

use std::collections::HashSet;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, Parameter};
use bench_data::stats::median::Spread;
use bench_harness::settings::Settings;
use bench_runner::runner::message_storm;

use super::below_delay::BelowDelay;
use super::curve::Curve;
use super::{
    Candidate, ChallengeOutcome, Doubt, MIN_GAIN, Objection, Recommendation, Rejection, Remedy,
    Shortfall, remedy,
};
use crate::advice::{Assessed, Verdict, is_evidence, shorter_than};
use crate::compare::answers::has_searched;
use crate::crossing::Crossing;
use crate::passing::ConfigurationVerdict;
use crate::plan::SkipReason;
use crate::proof::{CLEAN_RUNS, Delay, Prover, RareDelays};
use crate::runs::Failure;
use crate::{Advice, Conditions, Series, SweepRuns};

/// The fewest operations among seven runs of the challenges that three authors published from Macs. The other engines
/// have about 1950.
pub const OPERATIONS_ON_A_MAC: u64 = 1654;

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
    /// It has fewer than two runs that count.
    TooFewRuns,
    /// Its prediction interval includes a limit.
    TooClose,
}

/// The runs of one scenario, and what is known about their sweep.
pub(super) struct Evidence<'e, 'a> {
    /// They include the runs that followed the grid.
    pub(crate) series: &'e [Series<'a>],
    /// The settings that tell the scenario from the others.
    pub(crate) labels: &'e [String],
    pub(crate) curves: &'e [Curve<'a>],
    pub(crate) sweep: &'a SweepRuns,
    pub(crate) failures: &'e [Failure<'a>],
    /// Whether the sweep has an [ignored parameter](SweepRuns::ignored_parameter).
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
    delays: Vec<Delay<'a>>,
    hopeless_delay: Option<Delay<'a>>,
    remedy: Option<Remedy<'a>>,
    is_as_it_is: bool,
    outcome: ChallengeOutcome<'a>,
}

impl<'a> Decision<'a> {
    pub(super) fn new(limits: &Limits, evidence: &Evidence<'_, 'a>) -> Decision<'a> {
        let Evidence {
            series,
            labels,
            sweep,
            failures,
            ..
        } = *evidence;
        let settings = series
            .iter()
            .flat_map(|series| &series.records)
            .map(|record| record.settings());
        let (title, other_settings) = title(limits, settings.clone().collect(), labels);
        let limits = limits.at(settings);
        let delays = sweep.incurable_delays(sweep.variant, &limits);
        let rare_delays = RareDelays::new(sweep, sweep.variant, &limits, failures);
        let prover = Prover::new(sweep);
        let by_series: Vec<Vec<Candidate<'a>>> = series
            .iter()
            .map(|series| {
                Candidate::all(series, &limits, evidence, &prover, (&delays, &rare_delays))
            })
            .collect();
        let candidates = by_series.concat();
        let assessed = candidates
            .iter()
            .map(|candidate| candidate.assessed.clone())
            .collect();
        let advice = Advice::from_assessed(series, &limits, assessed);
        let best = advice.best(Metric::MsgsPerOp);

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
            hopeless_delay: hopeless_delay(&by_series, &delays, &limits)
                .filter(|_| !lacks_listed_timeouts(sweep)),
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
        let has_searched_gap =
            decision.has_open_gap() && (has_searched(sweep) || sweep.batches == Some(false));
        if decision.is_settled() || has_bug || has_searched_gap || decision.ignores_parameter() {
            decision.advice.next.clear();
        }
        decision.drop_futile_repetitions();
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
        let sweep = evidence.sweep;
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
            sweep.missing_data.unfinished_grid.is_none() && !sweep.grid().is_empty();
        let denies_subject =
            subject.judgement.is_within_limits() && crossing.timeout_ms <= subject.assessed.x;
        if denies_subject || !(crossing.is_inside || has_whole_grid) {
            return None;
        }
        Some((series.name.clone(), crossing))
    }

    /// Keeps the advice from asking for runs that cannot pass. If the shortest timeout of a series was too slow in some
    /// runs, asks for shorter ones instead.
    fn drop_futile_repetitions(&mut self) {
        let mut sweeps = std::mem::take(&mut self.advice.next);
        for next in &mut sweeps {
            let mut all = self
                .candidates
                .chunk_by(|a, b| a.assessed.series == b.assessed.series);
            let series = all
                .find(|series| series[0].assessed.series == next.series)
                .unwrap_or_default();
            for candidate in series {
                let ms = candidate.assessed.timeout_ms();
                if candidate.judgement.is_ruled_out() {
                    next.timeouts_ms.retain(|other| *other != ms);
                }
                if self.delay_below(candidate).is_some() {
                    next.timeouts_ms.retain(|other| *other < ms);
                }
            }
            let below_delay = BelowDelay::new(series, &self.delays, self.limits());
            if let Some(BelowDelay::Untried(ms)) = below_delay {
                next.timeouts_ms = vec![ms];
            }
            let lacking = series.iter().filter(|candidate| candidate.lacks_clean_runs);
            let lacking: Vec<u64> = lacking
                .map(|candidate| candidate.assessed.timeout_ms())
                .collect();
            if below_delay.is_some() && self.delay_by_chance().is_some() || !lacking.is_empty() {
                next.repetitions = CLEAN_RUNS;
            }
            if !lacking.is_empty() {
                next.timeouts_ms = lacking;
            }
            if let Some(shortest) = series.first()
                && next.timeouts_ms.is_empty()
                && self.recommendation.is_none()
                && self.has_missed_only_latencies(shortest)
            {
                next.timeouts_ms = shorter_than(shortest.assessed.timeout_ms(), self.limits());
            }
        }
        sweeps.retain(|next| !next.timeouts_ms.is_empty());
        self.advice.next = sweeps;
    }

    fn has_missed_only_latencies(&self, candidate: &Candidate<'_>) -> bool {
        let missed = candidate.missed(self.limits());
        !missed.is_empty() && missed.iter().all(|metric| metric.is_latency())
    }

    /// Returns the delay by chance at the shortest timeout. Any recommendation in its series lies below it.
    pub fn delay_by_chance(&self) -> Option<Delay<'a>> {
        let matters = |delay: &&Delay<'a>| {
            self.recommendation()
                .is_none_or(|best| best.run().differs_only_in_timeout(&delay.record.run))
                || self.has_verdict(ConfigurationVerdict::BeyondDelay)
        };
        self.delays
            .iter()
            .filter(|delay| delay.is_by_chance)
            .find(matters)
            .copied()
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
        let mut delays = self.delays.iter().copied();
        delays.find(|delay| delay.rules_out(candidate.run()))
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

    /// Returns whether no further runs can pass `candidate`, since the search has rejected it for a missed limit.
    pub(super) fn is_rejected_for_good(&self, candidate: &Candidate<'_>) -> bool {
        self.rejections.iter().any(|rejection| {
            rejection.candidate.is(candidate)
                && matches!(rejection.objection, Objection::Missed { .. })
        })
    }

    /// Returns whether the row of `candidate` is undecided because it is near a limit. A row far within the limits can be
    /// undecided too, since few runs give a wide prediction interval.
    pub(super) fn is_near_limit(&self, candidate: &Candidate<'_>) -> bool {
        /// The share of a limit from which a reader would call a figure close to it. This changes no verdict.
        const MIN_LOAD: f64 = 0.8;

        if self.obstacle(candidate) != Obstacle::TooClose {
            return false;
        }

        // A sentence below the table calls these too close, and their rows must agree with it.
        let mut named = self.too_close().into_iter().chain(self.contender());
        let is_named = named.any(|other| other.is(candidate));
        let loads = self.limits().loads(&candidate.runs);
        match candidate.judgement {
            ConfigurationVerdict::WithinSoFar => {
                is_named || loads.iter().any(|(_, load)| *load >= MIN_LOAD)
            }
            // Its runs lie on both sides of a limit.
            ConfigurationVerdict::Mixed => is_named,
            _ => false,
        }
    }

    /// Returns whether `candidate` is rejected by a check, a delay or a nearby failure, although its runs alone do not rule it out.
    pub fn has_only_rejected(&self, candidate: &Candidate<'_>) -> bool {
        let is_rejected_by_check = candidate.judgement.verdict() == Verdict::Unclear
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
        self.candidates.first().filter(|_| self.is_as_it_is)
    }

    /// Returns whether the node has no batch timeout, and misses no limit but that on messages.
    pub fn needs_batching(&self) -> bool {
        let limits = self.limits();
        let needs_fewer = |remedy: &Remedy<'_>| {
            remedy.witness.run().batch_timeout.is_none() && remedy.is_batching(limits)
        };
        self.remedy().is_some_and(needs_fewer) && !self.is_storm()
    }

    /// Returns whether a node without a timeout sends more than any sensible algorithm, so that `test` warns of it.
    pub(crate) fn is_storm(&self) -> bool {
        self.as_it_is().is_some_and(|node| {
            let most = message_storm::most_per_operation(node.run().settings.node_count);
            node.median(Metric::MsgsPerOp)
                .is_some_and(|messages| messages > most as f64)
        })
    }

    /// Returns whether the runs are shorter than those of the challenge, so that they justify no change of design.
    pub fn is_too_short(&self) -> bool {
        self.candidates
            .iter()
            .any(|candidate| self.limits().is_too_short(&candidate.run().settings))
    }

    /// Returns a run of the configuration from which to try `tree4`, if the node follows a deeper suggested topology.
    pub fn start_of_tree(&self) -> Option<&'a RunRecord> {
        let recommended = self
            .recommendation()
            .map(|recommendation| &recommendation.best);
        let start = recommended.or(self.remedy().map(|remedy| &remedy.witness))?;
        (remedy::could_use_tree(&start.runs) && !self.is_too_short() && !self.is_storm())
            .then_some(start.runs[0])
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
                    .filter(|candidate| candidate.assessed.verdict == Verdict::Unclear);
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

    /// Returns a listed configuration that passes with fewer messages than the confirmed one, which the search did not check
    /// because it leaves no room for another machine or engine.
    pub fn too_tight(&self) -> Option<&Candidate<'a>> {
        let recommended = &self.recommendation()?.best;
        let cheapest = &self.candidates[self.best?];
        let is_cheaper = cheapest.messages() < recommended.messages() * (1.0 - MIN_GAIN);
        // A search stays below a value that has failed.
        let is_explained = self
            .rejections
            .iter()
            .any(|rejection| rejection.candidate.is(cheapest))
            || self
                .candidates
                .iter()
                .any(|candidate| candidate.failure.is_some());
        (recommended.confirmation.is_some()
            && is_cheaper
            && !is_explained
            && !cheapest.listed.is_empty())
        .then_some(cheapest)
    }

    /// Returns the passing configuration with the fewest bytes, if the best one sends at least twice as many.
    pub fn leaner(&self) -> Option<&Candidate<'a>> {
        const MIN_FACTOR: f64 = 2.0;
        let recommended_bytes = self.recommendation()?.best.median(Metric::BytesPerOp)?;
        let passing = self
            .candidates
            .iter()
            .filter(|candidate| candidate.assessed.verdict == Verdict::Pass);
        let with_bytes = passing
            .filter_map(|candidate| Some((candidate, candidate.median(Metric::BytesPerOp)?)));
        let (leanest, bytes) = with_bytes.min_by(|a, b| a.1.total_cmp(&b.1))?;
        (recommended_bytes > bytes && recommended_bytes >= MIN_FACTOR * bytes).then_some(leanest)
    }

    /// Returns the msgs/op of the best configuration if it sent as many messages for only [`OPERATIONS_ON_A_MAC`], as
    /// a node that sends on a timer does. Returns `None` unless that misses the limit.
    pub fn miss_on_a_mac(&self) -> Option<f64> {
        let runs = &self.recommendation()?.best.runs;
        let msgs_per_op = Spread::of(runs.iter().copied().filter_map(msgs_per_op_on_a_mac))?.median;
        (msgs_per_op >= self.limits().msgs_per_op()?).then_some(msgs_per_op)
    }

    /// Returns whether the best configuration has the highest of several x of its series.
    pub fn is_at_edge(&self) -> bool {
        let Choice::Best(Candidate { assessed: best, .. }) = self.choice() else {
            return false;
        };
        let series: Vec<&Assessed> = self
            .advice
            .assessed
            .iter()
            .filter(|assessed| assessed.series == best.series)
            .collect();
        series.len() > 1 && series.iter().all(|assessed| assessed.x <= best.x)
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
pub(super) fn title(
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
        .position(|assessed| std::ptr::eq(assessed, wanted))
}

/// Returns whether the sweep was stopped before each of its timeouts had a run. One of those may pass.
pub(super) fn lacks_listed_timeouts(sweep: &SweepRuns) -> bool {
    if matches!(
        sweep.missing_data.skip_reason,
        Some(SkipReason::NoBatchTimeout | SkipReason::OnRequest)
    ) {
        return false;
    }
    let mut planned = sweep
        .spec
        .iter()
        .flat_map(|spec| spec.runs().unwrap_or_default());
    let measured: HashSet<_> = sweep
        .grid()
        .iter()
        .map(|record| record.run.batch_timeout)
        .collect();
    sweep.tuned.is_none() && planned.any(|run| !measured.contains(&run.batch_timeout))
}

/// Returns the first hopeless delay, if each series either has one or fails at every timeout.
fn hopeless_delay<'a>(
    by_series: &[Vec<Candidate<'a>>],
    delays: &[Delay<'a>],
    limits: &Limits,
) -> Option<Delay<'a>> {
    let mut first = None;
    for series in by_series {
        match BelowDelay::new(series, delays, limits) {
            Some(BelowDelay::Hopeless(delay)) => first = first.or(Some(delay)),
            None if series
                .iter()
                .all(|one| one.assessed.verdict == Verdict::Fail) => {}
            _ => return None,
        }
    }
    first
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

fn msgs_per_op_on_a_mac(run: &RunRecord) -> Option<f64> {
    let is_as_published = Conditions::of(run.settings()) == Conditions::Challenge
        && run.settings().time_limit == Settings::default().time_limit;
    if !is_as_published {
        return None;
    }
    let operations = run.metrics()?.operations?;
    Some(Metric::MsgsPerOp.of(run)? * operations as f64 / OPERATIONS_ON_A_MAC as f64)
}
