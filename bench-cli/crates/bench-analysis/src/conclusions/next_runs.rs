//! What is left of a series below its shortest timeout with a [`Delay`].

use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_runner::spacing::round_down;

use super::Candidate;
use crate::passing::ConfigurationVerdict;
use crate::proof::{CLEAN_RUNS, Delay};

#[derive(Clone, Copy, Debug)]
pub(super) enum BelowDelay<'a> {
    /// Single values are late whatever the timeout. Holds the delay at the shortest one.
    Hopeless(Delay<'a>),
    /// Runs at this timeout would pass, or show that the delay does not depend on the timeout.
    Untried(u64),
    /// The measured timeouts, or those between them, will decide.
    Measured,
}

impl<'a> BelowDelay<'a> {
    /// Examines one `series`, by ascending timeout. Returns `None` unless single values were late in it.
    pub(super) fn new(
        series: &[Candidate<'a>],
        delays: &[Delay<'a>],
        limits: &Limits,
    ) -> Option<BelowDelay<'a>> {
        let run = series.first()?.run();
        let mut delays = delays
            .iter()
            .filter(|delay| delay.record.run.differs_only_in_timeout(run));
        let first = *delays.next().filter(|delay| delay.is_of_single_values())?;
        let is_repeated = delays.next().is_some();
        let delayed_ms = first.record.batch_timeout_ms()?;
        if series
            .iter()
            .any(|candidate| !candidate.judgement.is_ruled_out())
        {
            return Some(BelowDelay::Measured);
        }

        let below = series
            .iter()
            .filter(|candidate| candidate.assessed.timeout_ms() <= delayed_ms);
        let mut costly =
            below.filter(|candidate| candidate.missed(limits).contains(&Metric::MsgsPerOp));
        let costly_ms = costly
            .next_back()
            .map(|candidate| candidate.assessed.timeout_ms());
        let is_unexplained = delayed_ms <= first.unexplaining_timeout_ms();
        // Halving the timeout would at best halve the delay, and already costs too much.
        let has_no_room = costly_ms.is_some_and(|ms| 2 * ms >= delayed_ms);

        let slow_ms = delayed_ms.min(limits.timeout_bound_ms()?);
        let untried_ms = first.unexplaining_timeout_ms().min(slow_ms / 2).max(1);
        let untried_ms = round_down(untried_ms as f64) as u64;
        let shortest_ms = series[0].assessed.timeout_ms().min(delayed_ms);
        Some(if is_repeated && (is_unexplained || has_no_room) {
            BelowDelay::Hopeless(first)
        } else if has_no_room && let Some(lucky) = series.iter().find(|one| may_be_lucky(one)) {
            BelowDelay::Untried(lucky.assessed.timeout_ms())
        } else if costly_ms.is_none() && untried_ms < shortest_ms {
            BelowDelay::Untried(untried_ms)
        } else {
            BelowDelay::Measured
        })
    }
}

/// Returns whether `candidate` lies beyond a delay, and has too few runs to show that it is spared.
fn may_be_lucky(candidate: &Candidate<'_>) -> bool {
    candidate.judgement == ConfigurationVerdict::BeyondDelay && candidate.runs.len() < CLEAN_RUNS
}
