//! Which of the suggested runs could still change a decision, once delays have ruled out some timeouts.

use bench_data::record::Metric;
use bench_data::spec::Limits;

use super::Candidate;
use crate::advice::{LimitVerdict, NextSweep, shorter_than};
use crate::passing::ConfigurationVerdict;
use crate::proof::{CLEAN_RUNS, Delay, LateValues};
use bench_evidence::spacing::round_down;

/// Keeps `next` from asking for runs of its `series` that cannot pass. If `has_no_answer` and the shortest timeout was too
/// slow in some runs, asks for shorter ones instead.
pub(super) fn drop_futile(
    next: &mut NextSweep,
    (series, below_delay): (&[Candidate<'_>], Option<BelowDelay<'_>>),
    (delays, limits): (&LateValues<'_>, &Limits),
    has_no_answer: bool,
) {
    let Some(shortest) = series.first() else {
        return;
    };
    for candidate in series {
        let ms = candidate.assessed.timeout_ms();
        if candidate.judgement.is_ruled_out() {
            next.timeouts_ms.retain(|other| *other != ms);
        }
        if delays.ruling_out(candidate.run()).is_some() {
            next.timeouts_ms.retain(|other| *other < ms);
        }
    }

    let lacking = series.iter().filter(|candidate| candidate.lacks_clean_runs);
    let lacking = Vec::from_iter(lacking.map(|candidate| candidate.assessed.timeout_ms()));

    if !lacking.is_empty()
        || below_delay.is_some() && series.iter().any(|one| delays.has_struck(one.run()))
    {
        next.repetitions = CLEAN_RUNS;
    }
    if !lacking.is_empty() {
        next.timeouts_ms = lacking;
        return;
    }

    let missed = shortest.missed(limits);
    let is_only_slow = !missed.is_empty() && missed.iter().all(|metric| metric.is_latency());
    match below_delay {
        Some(BelowDelay::Untried(ms)) => next.timeouts_ms = vec![ms],
        _ if next.timeouts_ms.is_empty() && has_no_answer && is_only_slow => {
            next.timeouts_ms = shorter_than(shortest.assessed.timeout_ms(), limits);
        }
        _ => {}
    }
    let floor_ms = delays.floor_ms(shortest.run());
    next.timeouts_ms.retain(|ms| Some(*ms) > floor_ms);
}

/// Returns the first hopeless delay, if each series either has one or fails at every timeout.
pub(super) fn hopeless_delay<'a>(
    by_series: &[Vec<Candidate<'a>>],
    below_delays: &[Option<BelowDelay<'a>>],
) -> Option<Delay<'a>> {
    let mut first = None;
    for (series, below_delay) in by_series.iter().zip(below_delays) {
        match *below_delay {
            Some(BelowDelay::Hopeless(delay)) => first = first.or(Some(delay)),
            None if series
                .iter()
                .all(|one| one.assessed.verdict == LimitVerdict::Fail) => {}
            _ => return None,
        }
    }
    first
}

/// What is left of a series below its shortest timeout with a [`Delay`].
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
        delays: &LateValues<'a>,
        limits: &Limits,
    ) -> Option<BelowDelay<'a>> {
        let run = series.first()?.run();
        let floor_ms = delays.floor_ms(run);
        let mut delays = delays
            .incurable()
            .filter(|delay| delay.record.run.differs_only_in_timeout(run));
        let first = delays
            .next()
            .filter(|delay| delay.is_by_chance() || delay.is_far_above_median())?;
        let is_repeated = delays.next().is_some();
        let delayed_ms = first.record.batch_timeout_ms()?;
        if series
            .iter()
            .any(|candidate| !candidate.judgement.is_ruled_out())
        {
            return Some(BelowDelay::Measured);
        }

        if let Some(floor_ms) = floor_ms {
            // The tail of random gossip is shorter at a shorter timeout, so one between the two may still pass.
            let between_ms = round_down(((floor_ms * delayed_ms) as f64).sqrt()) as u64;
            let is_tried = series
                .iter()
                .any(|one| one.assessed.timeout_ms() == between_ms);
            let may_help = !first.is_far_above_median() && between_ms > floor_ms && !is_tried;
            return Some(if may_help {
                BelowDelay::Untried(between_ms)
            } else {
                BelowDelay::Hopeless(first)
            });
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
