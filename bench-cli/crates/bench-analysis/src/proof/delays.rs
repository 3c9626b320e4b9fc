//! Finds the delays that a longer timeout cannot cure.
//!
//! A node that now and then delivers a value seconds late does so at every timeout, and a few runs at a longer one meet
//! the limit only by luck. But a short timeout can also overload a node. Then every run is slow, and a longer timeout
//! helps. [`Overload`] tells the two apart.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_runner::judge::has_healthy_network;

use super::Overload;
use super::controls::MIN_FURTHER_TICKS;
use crate::SweepRuns;
use crate::passing::CLEAR_MISS;
use crate::runs::{Attempt, NodeVariant};

/// A run on a healthy network that has missed the limit on the max latency by far.
#[derive(Clone, Copy, Debug)]
pub struct Delay<'a> {
    pub record: &'a RunRecord,
    /// Whether another run has met that limit, at this timeout or a longer one.
    pub(crate) is_by_chance: bool,
}

impl<'a> Delay<'a> {
    /// Keeps the delay at the shortest timeout of each series, which rules out all that the others do. `delays` ascend.
    pub(crate) fn first_of_each_series(delays: &[Delay<'a>]) -> Vec<Delay<'a>> {
        let mut first: Vec<Delay<'a>> = Vec::new();
        for delay in delays {
            if !first.iter().any(|other| other.rules_out(&delay.record.run)) {
                first.push(*delay);
            }
        }
        first
    }

    /// Returns whether `run` differs from the delayed run at most by a longer timeout.
    pub(crate) fn rules_out(&self, run: &RunSpec) -> bool {
        let delayed = &self.record.run;
        run.batch_timeout >= delayed.batch_timeout && run.differs_only_in_timeout(delayed)
    }

    /// Returns the longest timeout that could not explain a delay of this length, not even by gossip to random peers.
    pub(crate) fn unexplaining_timeout_ms(&self) -> u64 {
        max_ms(self.record) as u64 / MIN_FURTHER_TICKS as u64
    }

    /// Returns whether only single values were late, and not all that have a long way.
    pub(crate) fn is_of_single_values(&self) -> bool {
        const MIN_FACTOR: f64 = 4.0;
        let hop_ms = self.record.settings().latency.mean.as_millis() as f64;
        let usual_ms = Metric::P50.of(self.record).map(|median| median.max(hop_ms));
        self.is_by_chance || usual_ms.is_some_and(|usual| max_ms(self.record) > MIN_FACTOR * usual)
    }
}

/// The worst delay of a configuration.
struct FarMiss<'a> {
    delay: Delay<'a>,
    /// The number of the configuration's runs of full length.
    runs: usize,
    /// The overload that explains the delay, so that a longer timeout cures it.
    overload: Option<Overload>,
}

impl SweepRuns {
    /// Lists the worst delay of each configuration of `variant`, by ascending timeout, unless a longer timeout cures it.
    pub(crate) fn incurable_delays(&self, variant: NodeVariant, limits: &Limits) -> Vec<Delay<'_>> {
        let misses = self.far_misses(variant, limits).into_iter();
        let incurable = misses.filter(|miss| miss.overload.is_none());
        incurable.map(|miss| miss.delay).collect()
    }

    /// Lists the delayed runs that only a [partial overload](Overload::Partial) explains.
    pub(super) fn partial_overloads(
        &self,
        variant: NodeVariant,
        limits: &Limits,
    ) -> Vec<&RunRecord> {
        let misses = self.far_misses(variant, limits).into_iter();
        let partial = misses.filter(|miss| miss.overload == Some(Overload::Partial));
        partial.map(|miss| miss.delay.record).collect()
    }

    /// Lists the delayed runs that are the only evidence of their overload, here and in simulated time.
    pub(crate) fn overloads_in_one_run(
        &self,
        variant: NodeVariant,
        limits: &Limits,
    ) -> Vec<&RunRecord> {
        let in_simulated_time: Vec<FarMiss<'_>> = (self.simulated.iter())
            .flat_map(|simulated| simulated.far_misses(variant, limits))
            .collect();
        let is_repeated_there = |record: &RunRecord| {
            in_simulated_time.iter().any(|miss| {
                miss.overload.is_some()
                    && miss.delay.record.run.configuration() == record.run.configuration()
            })
        };

        let misses = self.far_misses(variant, limits).into_iter();
        misses
            .filter(|miss| miss.overload.is_some() && miss.runs == 1)
            .map(|miss| miss.delay.record)
            .filter(|record| !is_repeated_there(record))
            .collect()
    }

    fn far_misses(&self, variant: NodeVariant, limits: &Limits) -> Vec<FarMiss<'_>> {
        let Some(limit_ms) = limits.bound(Metric::Max) else {
            return Vec::new();
        };

        let mut attempts = self.attempts();
        attempts.retain(|attempt| attempt.variant == variant && is_usable(attempt.record));

        let mut misses = Vec::new();
        for series in by_series(attempts) {
            for here in by_timeout(&series) {
                let miss = self.far_miss(variant, &full_runs(here), &full_runs(&series), limit_ms);
                misses.extend(miss.or_else(|| self.far_miss_in_short_run(here, &series, limit_ms)));
            }
        }
        misses.sort_by_key(|miss| miss.delay.record.batch_timeout_ms());
        misses
    }

    /// Judges the runs `here`, which are those of one timeout in `series`.
    fn far_miss<'a>(
        &self,
        variant: NodeVariant,
        here: &[&'a RunRecord],
        series: &[&RunRecord],
        limit_ms: f64,
    ) -> Option<FarMiss<'a>> {
        let worst = *here.iter().max_by(|a, b| max_ms(a).total_cmp(&max_ms(b)))?;
        if max_ms(worst) < CLEAR_MISS * limit_ms {
            return None;
        }

        let is_by_chance = series.iter().any(|other| {
            other.run.batch_timeout >= worst.run.batch_timeout && max_ms(other) < limit_ms
        });
        let is_in_every_run = here.iter().all(|run| max_ms(run) >= limit_ms);
        let mut overloads = self.overloads(variant, &worst.run).into_iter();
        Some(FarMiss {
            delay: Delay {
                record: worst,
                is_by_chance,
            },
            runs: here.len(),
            overload: overloads.find(|overload| is_in_every_run || *overload != Overload::Mild),
        })
    }

    /// Finds a short run `here` whose delay neither its timeout nor an overload explains.
    fn far_miss_in_short_run<'a>(
        &self,
        here: &[Attempt<'a>],
        series: &[Attempt<'_>],
        limit_ms: f64,
    ) -> Option<FarMiss<'a>> {
        /// The phases of the timers can double the max of a short run.
        const PHASE_FACTOR: f64 = 2.0;

        let worst = here
            .iter()
            .max_by(|a, b| max_ms(a.record).total_cmp(&max_ms(b.record)))?;
        let timeout_ms = |record: &RunRecord| record.batch_timeout_ms().unwrap_or(0) as f64;
        let worst_ms = max_ms(worst.record);
        let is_far_faster = |others: &[Attempt<'_>]| {
            let other_ms = timeout_ms(others[0].record);
            let growth = timeout_ms(worst.record) / other_ms;
            let records = others.iter().map(|other| other.record);
            Metric::Max.spread(records).is_some_and(|max| {
                if growth <= 1.0 {
                    max.min < limit_ms
                } else {
                    // Latency grows at most in proportion to the timeout.
                    PHASE_FACTOR * growth * max.median.max(other_ms) < worst_ms
                }
            })
        };
        let is_delay = worst_ms >= CLEAR_MISS * limit_ms
            && by_timeout(series).any(is_far_faster)
            && self.overloads(worst.variant, &worst.record.run).is_empty();
        is_delay.then_some(FarMiss {
            delay: Delay {
                record: worst.record,
                is_by_chance: true,
            },
            runs: 0,
            overload: None,
        })
    }
}

fn is_usable(record: &RunRecord) -> bool {
    record.is_ok()
        && !record.is_late()
        && has_healthy_network(record.settings())
        && record.run.batch_timeout.is_some()
        && Metric::Max.of(record).is_some()
}

fn full_runs<'a>(attempts: &[Attempt<'a>]) -> Vec<&'a RunRecord> {
    let full = attempts.iter().filter(|attempt| attempt.length.is_none());
    full.map(|attempt| attempt.record).collect()
}

fn by_timeout<'s, 'a>(series: &'s [Attempt<'a>]) -> impl Iterator<Item = &'s [Attempt<'a>]> {
    series.chunk_by(|a, b| a.record.run.batch_timeout == b.record.run.batch_timeout)
}

/// Returns the attempts of each series, by ascending timeout.
fn by_series(attempts: Vec<Attempt<'_>>) -> Vec<Vec<Attempt<'_>>> {
    let mut all: Vec<Vec<Attempt<'_>>> = Vec::new();
    for attempt in attempts {
        let mut known = all.iter_mut();
        match known.rfind(|series| {
            series[0]
                .record
                .run
                .differs_only_in_timeout(&attempt.record.run)
        }) {
            Some(series) => series.push(attempt),
            None => all.push(vec![attempt]),
        }
    }

    for series in &mut all {
        series.sort_by_key(|attempt| attempt.record.run.batch_timeout);
    }
    all
}

pub(super) fn has_longer_timeout(run: &RunSpec, other: &RunSpec) -> bool {
    run.batch_timeout > other.batch_timeout && run.differs_only_in_timeout(other)
}

fn max_ms(record: &RunRecord) -> f64 {
    Metric::Max.of(record).unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, with_latencies};

    use super::*;
    use crate::conclusions::Grade;
    use crate::{View, conclude};

    /// Lists the timeouts with an incurable delay among `rows` of timeout, median and max, within the limits of 3e.
    fn delayed_ms(rows: &[(u64, u64, u64)]) -> Vec<u64> {
        let record = |(repetition, &(ms, median, max)): (u32, &(u64, u64, u64))| {
            example(ms, repetition).with(|record| {
                record.stable_mut().p50 = Some(Duration::from_millis(median));
                record.stable_mut().max = Some(Duration::from_millis(max));
            })
        };
        let sweep = SweepRuns::from_rows(&Vec::from_iter((1..).zip(rows).map(record)));
        let delays = sweep.incurable_delays(sweep.variant, &Limits::of_3e());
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
    fn a_listed_timeout_above_a_delay_does_not_pass() {
        let rows = [300, 600].into_iter().flat_map(|ms| {
            (1..=3).map(move |repetition| {
                let max = if (ms, repetition) == (300, 2) {
                    3000
                } else {
                    ms + 100
                };
                example(ms, repetition).with(|record| {
                    record.stable_mut().p50 = Some(Duration::from_millis(ms / 2));
                    record.stable_mut().max = Some(Duration::from_millis(max));
                })
            })
        });
        let sweep = SweepRuns::from_rows(&Vec::from_iter(rows));

        let conclusions = conclude(&sweep, View::new(&[Limits::of_3e()]));
        let answer = &conclusions.answers()[0];
        assert!(answer.outcome.passed().is_none());
        assert!(answer.decision.unwrap().delay_by_chance().is_some());
    }

    #[test]
    fn a_near_miss_and_an_overload_rule_out_nothing() {
        let longer = (340, 700, 1876);
        assert!(delayed_ms(&[(260, 600, 2399), (260, 600, 1900), longer]).is_empty());
        assert!(delayed_ms(&[(10, 800, 5000), (10, 750, 4000), longer]).is_empty());
        assert!(delayed_ms(&[(10, 2500, 5000), longer]).is_empty());
    }

    #[test]
    fn a_miss_in_some_runs_is_an_overload_only_if_every_median_is_far_higher() {
        let missed = (30, 1421, 2994);
        assert!(delayed_ms(&[missed, (30, 801, 1765), (500, 242, 852)]).is_empty());
        assert_eq!(
            delayed_ms(&[missed, (30, 600, 1765), (500, 242, 852)]),
            [30]
        );
        // In a small cluster, a median near 0 differs by any factor.
        assert_eq!(
            delayed_ms(&[(30, 90, 2994), (30, 80, 200), (45, 0, 200)]),
            [30]
        );
    }

    #[test]
    fn a_high_p95_in_every_run_explains_a_miss_in_some_of_them() {
        let is_incurable = |p95_of_second_run| {
            let rows = [(100, 1, 2400), (100, 2, p95_of_second_run), (900, 1, 1000)];
            let sweep = SweepRuns::from_rows(&rows.map(|(ms, repetition, p95)| {
                with_latencies(ms, p95, 20).with(|record| {
                    record.run.repetition = repetition;
                    record.stable_mut().p50 = Some(Duration::from_millis(300));
                })
            }));
            !sweep
                .incurable_delays(sweep.variant, &Limits::of_3e())
                .is_empty()
        };
        assert!(!is_incurable(1500));
        assert!(is_incurable(400));
    }

    #[test]
    fn one_slow_value_in_every_run_is_no_overload() {
        let longer = (340, 700, 1876);
        assert_eq!(
            delayed_ms(&[(10, 300, 5000), (10, 300, 4000), longer]),
            [10]
        );
        assert_eq!(
            delayed_ms(&[(10, 2500, 5000), (10, 300, 4000), longer]),
            [10]
        );
    }

    #[test]
    fn delays_are_a_miss_only_if_no_shorter_timeout_can_help() {
        let grade = |delayed_ms: &[u64]| {
            let rows = delayed_ms.iter().flat_map(|&ms| {
                [(1, 3500), (2, 900)].map(|(repetition, max)| {
                    example(ms, repetition).with(|record| {
                        record.metrics_mut().msgs_per_op = Some(5.0);
                        record.stable_mut().p50 = Some(Duration::from_millis(300));
                        record.stable_mut().max = Some(Duration::from_millis(max));
                    })
                })
            });
            let sweep = SweepRuns::from_rows(&Vec::from_iter(rows));
            let limits = [Limits::of_3e()];
            conclude(&sweep, View::new(&limits)).answers()[0]
                .outcome
                .grade()
        };
        assert_eq!(grade(&[50, 400]), Grade::Missed);
        assert_eq!(grade(&[50]), Grade::Undecided);
        // Gossip to random peers can take that many ticks.
        assert_eq!(grade(&[400, 800]), Grade::Undecided);
    }
}
