//! What a user may want to know beside a decision: a change of design that would help, or a configuration worth a look.

use bench_data::record::{Metric, RunRecord};
use bench_data::stats::median::Spread;
use bench_evidence::measure::message_storm;
use bench_harness::settings::Settings;

use super::{Candidate, Choice, Decision, MIN_GAIN, Remedy, remedy};
use crate::advice::{Assessed, FEWEST_MESSAGES, LimitVerdict};
use crate::{Conditions, SweepRuns};

/// The fewest operations among seven runs of the challenges that three authors published from Macs. The other engines
/// have about 1950.
pub const OPERATIONS_ON_A_MAC: u64 = 1654;

impl<'a> Decision<'a> {
    /// Says what makes the recommended configuration of `sweep` the best, as in `fewest messages`.
    pub fn aim(&self, sweep: &SweepRuns) -> String {
        match self.objective(sweep) {
            Some(metric) => format!("lowest {}", metric.noun()),
            None => FEWEST_MESSAGES.to_owned(),
        }
    }

    /// Returns what `tune` has minimised within these limits, unless that is the messages.
    pub fn objective(&self, sweep: &SweepRuns) -> Option<Metric> {
        let tuned = sweep.notes().tuned.as_ref()?;
        let objective = sweep.notes().objective?;
        (tuned.bounds == self.limits().bounds).then_some(objective)
    }

    /// Returns the configuration with the lowest `metric` among those that neither a run nor a check speaks against.
    pub(crate) fn lowest_within_limits(&self, metric: Metric) -> Option<&Candidate<'a>> {
        let open = self.candidates().iter().filter(|candidate| {
            candidate.judgement.is_within_limits() && !self.is_rejected_for_good(candidate)
        });
        let medians = open.filter_map(|candidate| Some((candidate, candidate.median(metric)?)));
        Some(medians.min_by(|a, b| a.1.total_cmp(&b.1))?.0)
    }

    /// Returns whether the node has no batch timeout, and misses no limit but that on messages.
    pub fn needs_batching(&self) -> bool {
        self.remedy()
            .is_some_and(|remedy| self.would_start_batching(remedy))
            && !self.is_storm()
    }

    fn would_start_batching(&self, remedy: &Remedy<'_>) -> bool {
        remedy.witness.run().batch_timeout.is_none() && remedy.is_batching(self.limits())
    }

    /// Returns whether a node without a timeout sends more than any sensible algorithm, so that `test` warns of it.
    pub(crate) fn is_storm(&self) -> bool {
        self.as_it_is().is_some_and(|node| {
            let most = message_storm::most_per_operation(node.run().settings.node_count);
            node.median(Metric::MsgsPerOp)
                .is_some_and(|messages| messages > most as f64)
        })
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

    /// Returns a listed configuration that passes with fewer messages than the confirmed one, and that no check has rejected.
    pub fn cheaper_than_confirmed(&self) -> Option<&Candidate<'a>> {
        let recommended = &self.recommendation()?.best;
        let cheapest = self.cheapest()?;
        let is_cheaper = cheapest.messages() < recommended.messages() * (1.0 - MIN_GAIN);
        // A search stays below a value that has failed.
        let is_explained = self
            .rejections()
            .iter()
            .any(|rejection| rejection.candidate.is(cheapest))
            || self
                .candidates()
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
            .candidates()
            .iter()
            .filter(|candidate| candidate.assessed.verdict == LimitVerdict::Pass);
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
            .advice()
            .assessed
            .iter()
            .filter(|assessed| assessed.series == best.series)
            .collect();
        series.len() > 1 && series.iter().all(|assessed| assessed.x <= best.x)
    }

    fn cheapest(&self) -> Option<&Candidate<'a>> {
        match self.choice() {
            Choice::Best(best) => Some(best),
            Choice::Undecided(_) | Choice::None => None,
        }
    }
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
