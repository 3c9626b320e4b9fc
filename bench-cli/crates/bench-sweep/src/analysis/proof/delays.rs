//! Finds the delays that no longer timeout can cure.
//!
//! A node that now and then delivers a value seconds late does so at every timeout, and a few runs at a longer one meet
//! the limit only by luck. But a short timeout can also overload a node. Then every run is slow, and a longer timeout helps.

use std::collections::HashMap;

use bench_runner::judge::has_healthy_network;

use crate::analysis::passing::CLEAR_MISS;
use crate::analysis::runs::{Attempt, NodeVariant};
use crate::analysis::{MetricDef, SweepRuns};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec};

/// A run of full length on a healthy network that has missed the limit on the max latency by far.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Delay<'a> {
    pub record: &'a RunRecord,
    /// Whether another run has met that limit, at this timeout or a longer one.
    pub is_by_chance: bool,
}

impl Delay<'_> {
    /// Returns whether `run` differs from the delayed run only by a longer timeout.
    pub fn rules_out(&self, run: &RunSpec) -> bool {
        has_longer_timeout(run, &self.record.run)
    }
}

/// The usable runs of one configuration.
struct Group<'a> {
    /// Any of them.
    run: &'a RunSpec,
    full: Vec<&'a RunRecord>,
    full_and_short: Vec<&'a RunRecord>,
}

impl SweepRuns {
    /// Lists the worst delay of each configuration of `variant`, by ascending timeout, unless a longer timeout cures it.
    pub(crate) fn incurable_delays(&self, variant: NodeVariant, limits: &Limits) -> Vec<Delay<'_>> {
        let bounds = limits.goal().bounds;
        let Some(&(_, limit_ms)) = bounds.iter().find(|(metric, _)| *metric == MetricDef::MAX)
        else {
            return Vec::new();
        };

        let mut attempts = self.attempts();
        attempts.retain(|attempt| attempt.variant == variant && is_usable(attempt.record, limits));
        let groups = by_configuration(&attempts);
        let delays = groups
            .iter()
            .filter_map(|group| incurable_delay(group, &groups, limit_ms));
        let mut delays: Vec<Delay<'_>> = delays.collect();
        delays.sort_by_key(|delay| delay.record.batch_timeout_ms());
        delays
    }
}

fn is_usable(record: &RunRecord, limits: &Limits) -> bool {
    record.is_ok()
        && !record.is_late()
        && !limits.ignores(record)
        && has_healthy_network(record.settings())
        && record.run.batch_timeout.is_some()
        && MetricDef::MAX.of(record).is_some()
}

fn by_configuration<'a>(attempts: &[Attempt<'a>]) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    let mut indices = HashMap::new();
    for attempt in attempts {
        let run = &attempt.record.run;
        let index = *indices.entry(run.configuration()).or_insert(groups.len());
        if index == groups.len() {
            groups.push(Group {
                run,
                full: Vec::new(),
                full_and_short: Vec::new(),
            });
        }

        groups[index].full_and_short.push(attempt.record);
        if attempt.length.is_none() {
            groups[index].full.push(attempt.record);
        }
    }
    groups
}

fn incurable_delay<'a>(group: &Group<'a>, all: &[Group<'a>], limit_ms: f64) -> Option<Delay<'a>> {
    let full = group.full.iter().copied();
    let worst = full.max_by(|a, b| max_ms(a).total_cmp(&max_ms(b)))?;
    if max_ms(worst) < CLEAR_MISS * limit_ms {
        return None;
    }

    let longer: Vec<&Group<'a>> = all
        .iter()
        .filter(|other| has_longer_timeout(other.run, group.run))
        .collect();
    let is_systematic = group.full.iter().all(|run| max_ms(run) >= limit_ms);
    if is_systematic && longer.iter().any(|other| is_faster(other, group)) {
        return None;
    }

    let mut at_longer_timeouts = longer.iter().flat_map(|other| &other.full);
    Some(Delay {
        record: worst,
        is_by_chance: !is_systematic || at_longer_timeouts.any(|run| max_ms(run) < limit_ms),
    })
}

/// Returns whether every run of `longer` is faster than the `slow` ones. A single slow run may be chance, unless its
/// short run was slow too, or its median is higher, which a rare delay does not explain.
fn is_faster(longer: &Group<'_>, slow: &Group<'_>) -> bool {
    let is_lower = |metric: &MetricDef, slow: &[&RunRecord]| {
        let fast = metric.spread(longer.full_and_short.iter().copied());
        let both = fast.zip(metric.spread(slow.iter().copied()));
        both.is_some_and(|(fast, slow)| fast.max < slow.min)
    };
    let is_repeated = |slow: &[&RunRecord]| slow.len() > 1 && is_lower(MetricDef::MAX, slow);

    is_repeated(&slow.full)
        || is_repeated(&slow.full_and_short)
        || is_lower(MetricDef::MAX, &slow.full) && is_lower(MetricDef::MEDIAN, &slow.full)
}

fn has_longer_timeout(run: &RunSpec, other: &RunSpec) -> bool {
    run.batch_timeout > other.batch_timeout && run.differs_only_in_timeout(other)
}

fn max_ms(record: &RunRecord) -> f64 {
    MetricDef::MAX.of(record).unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::examples::example;

    /// Lists the timeouts with an incurable delay among `rows` of timeout, median and max, within the limits of 3e.
    fn delayed_ms(rows: &[(u64, u64, u64)]) -> Vec<u64> {
        let record = |(repetition, &(ms, median, max)): (u32, &(u64, u64, u64))| {
            example(ms, repetition).with(|record| {
                record.stable_mut().p50 = Duration::from_millis(median);
                record.stable_mut().max = Duration::from_millis(max);
            })
        };
        let sweep = SweepRuns::from_rows(&Vec::from_iter((1..).zip(rows).map(record)));
        let delays = sweep.incurable_delays(sweep.variant, &Limits::CHALLENGES[1]);
        delays
            .iter()
            .filter_map(|delay| delay.record.batch_timeout_ms())
            .collect()
    }

    #[test]
    fn a_far_miss_by_chance_rules_out_longer_timeouts() {
        let longer = (900, 450, 1000);
        assert_eq!(
            delayed_ms(&[(300, 150, 3000), (300, 150, 400), longer]),
            [300]
        );
        assert_eq!(delayed_ms(&[(300, 150, 3000), longer]), [300]);
    }

    #[test]
    fn a_near_miss_and_an_overload_rule_out_nothing() {
        let longer = (340, 700, 1876);
        assert!(delayed_ms(&[(260, 600, 2399), (260, 600, 1900), longer]).is_empty());
        assert!(delayed_ms(&[(10, 300, 5000), (10, 300, 4000), longer]).is_empty());
        assert!(delayed_ms(&[(10, 2500, 5000), longer]).is_empty());
    }
}
