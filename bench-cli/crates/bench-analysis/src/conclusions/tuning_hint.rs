//! What the routes of a run show about constants other than the batch timeout.

use bench_data::record::{Metric, RunRecord};

use super::{ChallengeOutcome, ChallengeResult, Miss};
use crate::decision::remedy::follows_topology;

/// Through a hub, every value arrives within this many hops.
const HOPS_OF_A_STAR: u32 = 2;

/// A value waits half a period for a timer on average, already in the first node. This is half of that.
const MIN_WAIT_PER_PERIOD: f64 = 0.25;

/// A measured reason why a second constant may save messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TuningHint {
    /// A typical value makes this many hops, along links that the node has chosen itself.
    ManyHops(u32),
    /// Batches leave before their timer.
    EarlyBatches,
    /// The source has [other timers](crate::runs::Notes::other_timers).
    OtherTimer,
}

impl ChallengeResult<'_, '_> {
    /// Returns what all runs of the best configuration show, if only the timer of a source was varied.
    pub fn tuning_hint(&self) -> Option<TuningHint> {
        let sweep = self.conclusions.runs();
        let is_correct = matches!(
            self.outcome,
            ChallengeOutcome::Passed(_) | ChallengeOutcome::Missed(Miss::Limits)
        );
        // Another timeout may yet pass, or no constant can help.
        let is_premature = self.decision?.has_open_gap() || self.hopeless_delay().is_some();
        if !is_correct || is_premature || sweep.notes().source_values.len() != 1 {
            return None;
        }
        if !sweep.notes().other_timers.is_empty() {
            return Some(TuningHint::OtherTimer);
        }

        let runs = &self.subject()?.runs;
        if runs
            .iter()
            .any(|record| !record.run.parameters.is_empty() || record.run.has_batcher())
        {
            return None;
        }
        if runs
            .iter()
            .all(|record| has_early_batches(record) == Some(true))
        {
            return Some(TuningHint::EarlyBatches);
        }

        let hops = runs
            .iter()
            .map(|record| record.undisturbed_routes().map(|routes| routes.median.hops))
            .min()??;
        let has_own_links = !runs.iter().all(|record| follows_topology(record));
        (hops > HOPS_OF_A_STAR && has_own_links).then_some(TuningHint::ManyHops(hops))
    }
}

/// Returns `None` if the node does not batch at all, or the run cannot tell.
fn has_early_batches(record: &RunRecord) -> Option<bool> {
    let routes = record.undisturbed_routes()?;
    routes.wait_in_each_node_ms()?;
    let period_ms = record.batch_timeout_ms()? as f64;
    if (routes.median.waited_ms as f64) < MIN_WAIT_PER_PERIOD * period_ms {
        return Some(true);
    }

    // Often only a hub fills its batches. It then has more messages with new values than its links have ticks.
    let without_news = (routes.messages.known + routes.messages.empty) as f64;
    let all = routes.messages.new as f64 + without_news;
    let news_at_busiest = Metric::BusiestShare.of(record)? * all - without_news;
    let settings = record.settings();
    let ticks =
        (settings.time_limit.as_millis() as f64 + Metric::Max.of(record)?) / period_ms + 1.0;
    // Both ends of a link send on each tick, and their replies may carry values too.
    let per_tick = 4 * settings.node_count.saturating_sub(1);
    Some(news_at_busiest > per_tick as f64 * ticks)
}
