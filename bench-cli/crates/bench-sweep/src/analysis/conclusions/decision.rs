//! Which configuration of one scenario is best within one set of limits.

use bench_harness::settings::Settings;

use super::curve::Curve;
use super::{FollowUp, Recommendation, Remedy};
use crate::analysis::advice::{Assessed, Verdict, is_evidence};
use crate::analysis::crossing::Crossing;
use crate::analysis::warning::ignores_timeout;
use crate::analysis::{Advice, Conditions, Metric, MetricDef, Series};
use crate::record::{MaybeMissing as _, RunRecord};
use crate::spec::{Limits, Parameter, RunSpec};
use crate::stats::median::Spread;

/// The fewest operations among seven runs of the challenges that three authors published from Macs. The other engines
/// have about 1950.
pub const OPERATIONS_ON_A_MAC: u64 = 1654;

/// A configuration with its verdict.
#[derive(Clone, Debug)]
pub struct Candidate<'a> {
    pub assessed: Assessed,
    pub runs: Vec<&'a RunRecord>,
}

impl Candidate<'_> {
    /// Returns the median of `metric`, as tables show it.
    pub fn median(&self, metric: &MetricDef) -> Option<f64> {
        Some(metric.spread(self.runs.iter().copied())?.median)
    }
}

/// The answer to "which configuration should I use?".
#[derive(Clone, Copy, Debug)]
pub enum Choice<'d, 'a> {
    /// It passes with the fewest messages.
    Best(&'d Candidate<'a>),
    /// Configurations pass, but the batch timeout has no effect, so they differ only by chance.
    Indifferent,
    /// None passes. This one is the most promising of those that are undecided.
    Undecided(&'d Candidate<'a>),
    /// All fail.
    None,
}

/// Why a configuration is undecided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// A limited metric was not measured.
    Missing(&'static MetricDef),
    /// It has fewer than two runs that count.
    TooFewRuns,
    /// Its prediction interval includes a limit.
    TooClose,
}

#[derive(Clone, Debug)]
pub struct Decision<'a> {
    title: String,
    others: String,
    advice: Advice,
    /// In the order of the advice's `assessed`. The next two fields are indices.
    candidates: Vec<Candidate<'a>>,
    best: Option<usize>,
    contender: Option<usize>,
    is_indifferent: bool,
    crossing: Option<(String, Crossing)>,
    pub(super) recommendation: Option<Recommendation<'a>>,
    remedy: Option<Remedy<'a>>,
}

impl<'a> Decision<'a> {
    /// Decides among `series`, whose settings have `labels`. Takes their fitted lines from `curves`.
    pub(super) fn new(
        limits: Limits,
        series: &[Series<'a>],
        labels: &[String],
        curves: &[Curve<'a>],
    ) -> Decision<'a> {
        let settings = || series.iter().flat_map(|one| &one.records).map(|record| record.settings());
        let (differences, limits) = (limits.differences(settings()), limits.at(settings()));
        let others: Vec<&str> =
            labels.iter().filter(|label| !differences.contains(label)).map(String::as_str).collect();
        let others = others.join(", ");
        let title = match (others.is_empty(), differences.is_empty()) {
            (true, _) => limits.short(),
            (false, true) => format!("{} with {others}", limits.short()),
            (false, false) => format!("{}, {others}", limits.short()),
        };
        let advice = Advice::on(series, limits);
        let mut assessed = advice.assessed.iter().cloned();
        let of_series = |one: &Series<'a>| -> Vec<Candidate<'a>> {
            let own = assessed.by_ref().take(one.by_x().len());
            own.map(|assessed| Candidate { runs: one.at(assessed.x).collect(), assessed }).collect()
        };
        let candidates: Vec<_> = series.iter().map(of_series).collect();
        let remedies: Option<Vec<_>> =
            candidates.iter().map(|own| Remedy::new(own, &limits.goal())).collect();
        let remedies = remedies.filter(|_| series.iter().all(|one| one.axis == Parameter::BatchTimeout));
        let index = |one: &Assessed| advice.assessed.iter().position(|other| std::ptr::eq(one, other));
        let best = advice.best(Metric::MsgsPerOp);
        let fitted = series.iter().filter_map(|one| {
            let is_own = |curve: &&Curve<'_>| {
                curve.series().axis == one.axis && std::ptr::eq(curve.series().records[0], one.records[0])
            };
            Some((one, curves.iter().find(is_own)?.fits()))
        });
        Decision {
            title,
            others,
            candidates: candidates.concat(),
            recommendation: None,
            remedy: remedies.into_iter().flatten().min_by_key(|remedy| remedy.shortfall),
            best: best.and_then(index),
            contender: advice.contender(series, Metric::MsgsPerOp).and_then(index),
            is_indifferent: best.is_some_and(|best| ignores_timeout(series, &best.series)),
            crossing: Crossing::of(fitted, &advice).map(|(name, crossing)| (name.to_owned(), crossing)),
            advice,
        }
    }

    /// Makes the recommendation. `extended` are the scenario's series with its further runs, if it has any.
    pub(super) fn recommend(&mut self, extended: Option<&[Series<'a>]>, follow_up: &'a FollowUp) {
        let all = extended.map(|series| Decision::new(*self.limits(), series, &[], &[]));
        self.recommendation = Recommendation::new(self, all.as_ref().unwrap_or(self), follow_up);
        if let Some(all) = all {
            (self.remedy, self.advice.next) = (all.remedy, all.advice.next);
        }
        if self.is_settled() {
            self.advice.next.clear();
        }
    }

    /// Returns the configuration to use. Unlike [`Decision::choice`], it considers the runs that followed the grid.
    pub fn recommendation(&self) -> Option<&Recommendation<'a>> {
        self.recommendation.as_ref()
    }

    /// Returns what must change, if every configuration misses a limit. It is that of the most promising series.
    pub fn remedy(&self) -> Option<&Remedy<'a>> {
        self.remedy.as_ref()
    }

    /// Returns whether other batch timeouts need no measuring: one is confirmed, or none can pass.
    pub fn is_settled(&self) -> bool {
        self.recommendation().is_some_and(|best| best.confirmation.is_some())
            || self.remedy().is_some_and(Remedy::rules_out_all_timeouts)
    }

    /// Finds the candidate with the configuration of `run`.
    pub fn candidate(&self, run: &RunSpec) -> Option<&Candidate<'a>> {
        let id = run.configuration();
        self.candidates.iter().find(|one| one.runs[0].run.configuration() == id)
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
        &self.others
    }

    pub fn advice(&self) -> &Advice {
        &self.advice
    }

    /// Returns every configuration of the scenario, by series and then by x.
    pub fn candidates(&self) -> &[Candidate<'a>] {
        &self.candidates
    }

    pub fn choice(&self) -> Choice<'_, 'a> {
        if let Some(best) = self.best {
            return if self.is_indifferent {
                Choice::Indifferent
            } else {
                Choice::Best(&self.candidates[best])
            };
        }
        let rank = |one: &Candidate<'_>| {
            let messages = MetricDef::MSGS_PER_OP.spread(one.runs.iter().copied());
            (!self.is_always_met_by(one), messages.map_or(f64::INFINITY, |messages| messages.median))
        };
        let open = self.candidates.iter().filter(|one| one.assessed.verdict == Verdict::Unclear);
        let first = open.min_by(|a, b| rank(a).partial_cmp(&rank(b)).unwrap_or(std::cmp::Ordering::Equal));
        first.map_or(Choice::None, Choice::Undecided)
    }

    /// Returns whether some configuration passes.
    pub fn is_met(&self) -> bool {
        self.best.is_some()
    }

    /// Returns an undecided configuration that needs fewer messages than the best.
    pub fn contender(&self) -> Option<&Candidate<'a>> {
        self.contender
            .filter(|_| !self.is_indifferent && !self.is_settled())
            .map(|index| &self.candidates[index])
    }

    /// Returns the passing configuration with the fewest bytes, if the best one sends at least twice as many.
    pub fn leaner(&self) -> Option<&Candidate<'a>> {
        const MIN_FACTOR: f64 = 2.0;
        let best = &self.recommendation()?.best;
        let passing = self.candidates.iter().filter(|one| one.assessed.verdict == Verdict::Pass);
        let with_bytes = passing.filter_map(|one| Some((one, one.median(MetricDef::BYTES_PER_OP)?)));
        let (leanest, bytes) = with_bytes.min_by(|a, b| a.1.total_cmp(&b.1))?;
        let most = best.median(MetricDef::BYTES_PER_OP)?;
        (most > bytes && most >= MIN_FACTOR * bytes).then_some(leanest)
    }

    /// Returns the msgs/op of the best configuration if it sent as many messages for only [`OPERATIONS_ON_A_MAC`], as
    /// a node that sends on a timer does. Returns `None` unless that misses the limit.
    pub fn miss_on_a_mac(&self) -> Option<f64> {
        let best = &self.recommendation()?.best;
        let on_a_mac = |run: &&RunRecord| {
            let is_as_published = Conditions::of(run.settings()) == Conditions::Challenge
                && run.settings().time_limit == Settings::default().time_limit;
            let operations = run.metrics()?.operations.known().filter(|_| is_as_published)?;
            Some(MetricDef::MSGS_PER_OP.of(run)? * operations as f64 / OPERATIONS_ON_A_MAC as f64)
        };
        let msgs_per_op = Spread::of(best.runs.iter().filter_map(on_a_mac))?.median;
        (msgs_per_op >= self.limits().msgs_per_op?).then_some(msgs_per_op)
    }

    /// Returns whether the best configuration has the highest of several x of its series.
    pub fn is_at_edge(&self) -> bool {
        let Choice::Best(Candidate { assessed: best, .. }) = self.choice() else { return false };
        let own = || self.advice.assessed.iter().filter(|one| one.series == best.series);
        own().count() > 1 && own().all(|one| one.x <= best.x)
    }

    /// Returns the batch timeout at which a series reaches its first limit, and its name. That is the series of the best
    /// configuration, if there is one.
    pub fn crossing(&self) -> Option<(&str, Crossing)> {
        self.crossing.as_ref().map(|(name, crossing)| (name.as_str(), *crossing))
    }

    /// Returns whether every run of `candidate` is within the limits. Unlike a verdict, this needs no repetitions.
    pub fn is_always_met_by(&self, candidate: &Candidate<'_>) -> bool {
        candidate.runs.iter().all(|run| self.limits().are_met_by(run))
    }

    /// Says why `candidate` is undecided.
    pub fn obstacle(&self, Candidate { runs, .. }: &Candidate<'_>) -> Obstacle {
        let is_missing = |metric: &&MetricDef| runs.iter().any(|run| run.is_ok() && metric.of(run).is_none());
        match self.limits().goal().bounds.into_iter().map(|(metric, _)| metric).find(is_missing) {
            Some(metric) => Obstacle::Missing(metric),
            None if runs.len() < 2 || !runs.iter().all(|run| run.is_result() && is_evidence(run)) => {
                Obstacle::TooFewRuns
            }
            None => Obstacle::TooClose,
        }
    }
}
