//! The one rule for a late value: which runs are late by chance, and what follows for each timeout.
//!
//! A node that now and then delivers a value seconds late does so at every timeout, and a few runs at a longer one meet
//! the limit only by luck. But a short timeout can also overload a node, and a long one is slow for a good reason.
//!
//! | the worst run of a timeout misses the limit on the max | [`Cause`] | what follows |
//! |---|---|---|
//! | with values that queue, as [`Overload`] shows | `Overload` | No shorter timeout is proposed, and a longer one may pass. |
//! | far above what the other runs lead us to expect | `Chance` | No longer timeout passes, and a shorter one needs [clean runs](LateValues::clean_runs). |
//! | the same, but narrowly, in real time, and only once in the series | `Unconfirmed` | The run is repeated, since the machine may have stalled. |
//! | by a quarter or more, as expected | `Timeout` | No longer timeout passes. |
//!
//! A longer timeout cures a queue, so a delay by chance there refutes a partial overload, which frequent pauses resemble.

mod clean_runs;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_data::stats::distribution::t_quantile;
use bench_data::stats::groups::Groups;
use bench_evidence::judge::has_healthy_network;
use bench_evidence::options::durations::milliseconds;

pub use self::clean_runs::{CLEAN_RUNS, CleanRuns};
use super::CLEAR_MISS;
use super::controls::MIN_FURTHER_TICKS;
use super::{Overload, Proof};
use crate::runs::{Attempt, NodeVariant};

/// The phases of the timers, or the luck of random gossip, can double the max of a run.
const MAX_SCATTER: f64 = 2.0;
/// So many runs that are all late show that no luck will help.
const TELLING_RUNS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Overload(Overload),
    Chance,
    Unconfirmed,
    Timeout,
}

/// The worst run of a timeout, on a healthy network, if it says something about other timeouts.
#[derive(Clone, Copy, Debug)]
pub struct Delay<'a> {
    pub record: &'a RunRecord,
    pub(crate) cause: Cause,
    /// The number of the timeout's runs of full length, and of those that have missed the limit.
    runs: usize,
    misses: usize,
}

impl Delay<'_> {
    pub(crate) fn is_by_chance(&self) -> bool {
        self.cause == Cause::Chance
    }

    /// Returns the longest timeout that could not explain a delay of this length, not even by gossip to random peers.
    pub(crate) fn unexplaining_timeout_ms(&self) -> u64 {
        max_ms(self.record) as u64 / MIN_FURTHER_TICKS as u64
    }

    /// Returns whether only single values were late, and not all that have a long way.
    pub(crate) fn is_far_above_median(&self) -> bool {
        const MIN_FACTOR: f64 = 4.0;
        let usual_ms = Metric::P50
            .of(self.record)
            .map(|median| median.max(hop_ms(self.record)));
        usual_ms.is_some_and(|usual| max_ms(self.record) > MIN_FACTOR * usual)
    }

    fn is_floor_for(&self, run: &RunSpec) -> bool {
        self.cause != Cause::Timeout
            && self.runs >= TELLING_RUNS
            && self.misses == self.runs
            && self.record.run.differs_only_in_timeout(run)
    }
}

/// The late values of one variant, within one set of limits.
#[derive(Clone, Debug)]
pub struct LateValues<'a> {
    proof: Proof<'a>,
    variant: NodeVariant,
    limits: Limits,
    /// By ascending timeout within each series.
    delays: Vec<Delay<'a>>,
    /// The runs whose lost values did arrive, but far too late for their timeout.
    far_too_late: Vec<&'a RunRecord>,
}

impl<'a> LateValues<'a> {
    pub fn new(proof: Proof<'a>, variant: NodeVariant, limits: &Limits) -> LateValues<'a> {
        let mut delays = Vec::new();
        if let Some(limit_ms) = limits.bound(Metric::Max) {
            let mut attempts = proof.runs.attempts();
            attempts.retain(|attempt| attempt.variant == variant && is_usable(attempt.record));
            for series in by_series(attempts) {
                delays.extend(judge(proof, &series, limit_ms));
            }
            delays.sort_by_key(|delay| delay.record.batch_timeout_ms());
        }

        let far_too_late = proof.failures().into_iter().filter(|failure| {
            failure.attempt.variant == variant
                && clean_runs::has_far_too_late_values(proof, failure)
        });
        LateValues {
            proof,
            variant,
            limits: limits.clone(),
            delays,
            far_too_late: far_too_late.map(|failure| failure.attempt.record).collect(),
        }
    }

    /// Iterates over the delays that no longer timeout cures.
    pub(crate) fn incurable(&self) -> impl Iterator<Item = Delay<'a>> {
        (self.delays.iter().copied())
            .filter(|delay| matches!(delay.cause, Cause::Chance | Cause::Timeout))
    }

    pub(crate) fn with_cause(&self, cause: Cause) -> impl Iterator<Item = &'a RunRecord> {
        self.delays
            .iter()
            .filter(move |delay| delay.cause == cause)
            .map(|delay| delay.record)
    }

    /// Returns the delay for which `run` could meet the limit only by luck. It has the same timeout, or a shorter one.
    pub(crate) fn ruling_out(&self, run: &RunSpec) -> Option<Delay<'a>> {
        self.incurable().find(|delay| {
            let delayed = &delay.record.run;
            run.batch_timeout >= delayed.batch_timeout && run.differs_only_in_timeout(delayed)
        })
    }

    /// Returns whether a value was late by chance in the configuration of `run`.
    pub(crate) fn has_struck(&self, run: &RunSpec) -> bool {
        let mut struck = self.with_cause(Cause::Chance);
        struck.any(|late| {
            late.run.batch_timeout == run.batch_timeout && late.run.differs_only_in_timeout(run)
        })
    }

    /// Returns the longest timeout in the series of `run` below which none need be tried: each of several runs there was
    /// late, and not because that timeout is too long.
    pub(crate) fn floor_ms(&self, run: &RunSpec) -> Option<u64> {
        self.delays
            .iter()
            .rfind(|delay| delay.is_floor_for(run))?
            .record
            .batch_timeout_ms()
    }

    /// Iterates over the delays whose cause rests on a single run.
    pub(crate) fn in_one_run(&self) -> impl Iterator<Item = Delay<'a>> {
        let is_doubtful =
            |delay: &Delay<'_>| matches!(delay.cause, Cause::Overload(_) | Cause::Unconfirmed);
        (self.delays.iter().copied()).filter(move |delay| delay.runs == 1 && is_doubtful(delay))
    }

    /// Returns whether these delays show an overload in the configuration of `run`.
    pub(crate) fn show_overload(&self, run: &RunSpec) -> bool {
        (self.delays.iter()).any(|delay| {
            matches!(delay.cause, Cause::Overload(_))
                && delay.record.run.configuration() == run.configuration()
        })
    }
}

/// Finds the delays of one `series`, whose timeouts ascend.
fn judge<'a>(proof: Proof<'_>, series: &[Attempt<'a>], limit_ms: f64) -> Vec<Delay<'a>> {
    let mut delays: Vec<Delay<'a>> = Vec::new();
    for here in by_timeout(series).rev() {
        let full = full_runs(here);
        let misses = full.iter().filter(|run| max_ms(run) >= limit_ms).count();
        let has_longer_delay = delays.iter().any(Delay::is_by_chance);

        // The short runs count only if the full ones show no delay.
        for is_full in [true, false] {
            let Some(worst) = worst_attempt(here, is_full) else {
                continue;
            };
            let is_by_chance =
                max_ms(worst.record) >= limit_ms && is_unexpected(&worst, series, limit_ms);
            if !(is_by_chance || is_full && is_far_miss(worst.record, limit_ms)) {
                continue;
            }

            let may_be_always_late = !is_full || misses == full.len();
            let overload = proof
                .overloads(worst.variant, &worst.record.run)
                .into_iter()
                .find(|&overload| stands_as_cause(overload, may_be_always_late, has_longer_delay));
            let cause = match overload {
                Some(overload) if is_full => Cause::Overload(overload),
                // A short run ends before a queue shows its size.
                Some(_) => continue,
                None if is_by_chance => Cause::Chance,
                None => Cause::Timeout,
            };
            delays.push(Delay {
                record: worst.record,
                cause,
                runs: full.len(),
                misses,
            });
            break;
        }
    }

    if let [only] = &mut Vec::from_iter(delays.iter_mut().filter(|delay| delay.is_by_chance()))[..]
        && only.misses <= 1
        && !only.record.is_simulated()
        && !is_far_miss(only.record, limit_ms)
    {
        only.cause = Cause::Unconfirmed;
    }
    delays
}

/// Returns the attempt with the highest max, among either the full or the short ones.
fn worst_attempt<'a>(attempts: &[Attempt<'a>], is_full: bool) -> Option<Attempt<'a>> {
    attempts
        .iter()
        .filter(|attempt| attempt.length.is_none() == is_full)
        .max_by(|a, b| max_ms(a.record).total_cmp(&max_ms(b.record)))
        .copied()
}

/// Returns whether `overload` can explain a delay.
fn stands_as_cause(overload: Overload, may_be_always_late: bool, has_longer_delay: bool) -> bool {
    match overload {
        Overload::Severe => true,
        Overload::Mild => may_be_always_late,
        Overload::Partial => !has_longer_delay,
    }
}

fn is_far_miss(record: &RunRecord, limit_ms: f64) -> bool {
    max_ms(record) >= CLEAR_MISS * limit_ms
}

/// Returns whether the max of `late` is far above what the other runs at some timeout of its `series` lead us to expect.
fn is_unexpected(late: &Attempt<'_>, series: &[Attempt<'_>], limit_ms: f64) -> bool {
    let is_full = late.length.is_none();
    let mut others = series.to_vec();
    others.retain(|other| !other.record.is(late.record));
    let scatter = scatter(&others, limit_ms);

    if is_full && others.iter().any(|other| is_full_repetition(other, late)) {
        // Repetitions say more than a guess from shorter timeouts.
        others.retain(|other| other.record.run.batch_timeout >= late.record.run.batch_timeout);
    }

    by_timeout(&others).any(|there| {
        let full = full_runs(there);
        let is_comparable = is_full && !full.is_empty();
        let runs = if is_comparable {
            full
        } else {
            there.iter().map(|other| other.record).collect()
        };
        let Some(max) = Metric::Max.spread(runs.iter().copied()) else {
            return false;
        };
        // Latency grows at most in proportion to the timeout. In a small cluster, the reads can miss a whole wait and hop.
        let growth = timeout_ms(late.record) / timeout_ms(runs[0]);
        let expected_ms = growth.max(1.0) * max.median.max(timeout_ms(runs[0]) + hop_ms(runs[0]));
        let factor = match (is_comparable, is_full) {
            (true, _) if growth <= 1.0 => scatter,
            // A short run cuts off its slowest values.
            (false, true) => MAX_SCATTER * MAX_SCATTER,
            _ => MAX_SCATTER,
        };
        let is_avoidable = growth <= 1.0 && max.min < limit_ms && (is_comparable || !is_full);
        max_ms(late.record) > factor * expected_ms
            || is_avoidable && is_far_miss(late.record, limit_ms)
    })
}

fn is_full_repetition(other: &Attempt<'_>, late: &Attempt<'_>) -> bool {
    other.length.is_none() && other.record.run.batch_timeout == late.record.run.batch_timeout
}

/// Returns the factor by which the max of a run may exceed that of its repetitions, by the noise among `runs`.
fn scatter(runs: &[Attempt<'_>], limit_ms: f64) -> f64 {
    const CONFIDENCE: f64 = 0.995;
    let usual = full_runs(runs)
        .into_iter()
        .filter(|run| !is_far_miss(run, limit_ms));
    let groups = Groups::of(&Vec::from_iter(
        usual.map(|run| (timeout_ms(run), max_ms(run))),
    ));
    let Some(noise) = groups.relative_noise() else {
        return MAX_SCATTER;
    };
    let t = t_quantile(CONFIDENCE, groups.degrees_of_freedom() as f64);
    (t * noise * std::f64::consts::SQRT_2)
        .exp()
        .clamp(CLEAR_MISS, MAX_SCATTER)
}

fn timeout_ms(record: &RunRecord) -> f64 {
    record.batch_timeout_ms().unwrap_or(0) as f64
}

fn hop_ms(record: &RunRecord) -> f64 {
    milliseconds(record.settings().latency.mean)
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

fn by_timeout<'s, 'a>(
    series: &'s [Attempt<'a>],
) -> impl DoubleEndedIterator<Item = &'s [Attempt<'a>]> {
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

fn has_longer_timeout(run: &RunSpec, other: &RunSpec) -> bool {
    run.batch_timeout > other.batch_timeout && run.differs_only_in_timeout(other)
}

fn max_ms(record: &RunRecord) -> f64 {
    Metric::Max.of(record).unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, with_latencies};
    use bench_evidence::options::engine::EngineKind;

    use super::*;
    use crate::conclusions::Grade;
    use crate::{SweepRuns, View, conclude};

    /// Builds a simulated run from its timeout, median and max.
    fn row((repetition, &(ms, median, max)): (u32, &(u64, u64, u64))) -> RunRecord {
        example(ms, repetition).with(|record| {
            record.run.engine = EngineKind::Simulated;
            record.stable_mut().p50 = Some(Duration::from_millis(median));
            record.stable_mut().max = Some(Duration::from_millis(max));
        })
    }

    fn delays_in(sweep: &SweepRuns) -> LateValues<'_> {
        LateValues::new(Proof::new(sweep), sweep.variant(), &Limits::of_3e())
    }

    /// Lists the timeouts with an incurable delay among `rows`, within the limits of 3e.
    fn delayed_ms(rows: &[(u64, u64, u64)]) -> Vec<u64> {
        let sweep = SweepRuns::from_rows(&Vec::from_iter((1..).zip(rows).map(row)));
        let delays = delays_in(&sweep);
        delays
            .incurable()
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
    fn a_narrow_miss_is_a_delay_only_beyond_the_scatter_of_its_series() {
        assert_eq!(delayed_ms(&[(300, 150, 2221), (240, 120, 253)]), [300]);
        let steady = [1480, 1500, 1510, 1520].map(|max| (300, 700, max));
        assert_eq!(
            delayed_ms(&[&steady[..], &[(300, 700, 2423)]].concat()),
            [300]
        );
        let gossip = [1335, 1580, 1750, 1990].map(|max| (300, 700, max));
        assert!(delayed_ms(&[&gossip[..], &[(300, 700, 2423)]].concat()).is_empty());
    }

    #[test]
    fn in_real_time_a_narrow_miss_counts_once_it_has_been_repeated() {
        let cause = |maxima: &[u64]| {
            let rows = (1..).zip(maxima).map(|(repetition, &max)| {
                row((repetition, &(300, 150, max)))
                    .with(|record| record.run.engine = EngineKind::Embedded)
            });
            let sweep = SweepRuns::from_rows(&Vec::from_iter(rows));
            delays_in(&sweep).delays[0].cause
        };
        assert_eq!(cause(&[400, 400, 2100]), Cause::Unconfirmed);
        assert_eq!(cause(&[400, 400, 2100, 2200]), Cause::Chance);
        assert_eq!(cause(&[400, 400, 3000]), Cause::Chance);
    }

    #[test]
    fn a_delay_at_a_longer_timeout_refutes_only_a_partial_overload() {
        let at_short_timeout = |median, longest_max| {
            let mut rows = Vec::from_iter(
                (1..)
                    .zip(&[
                        (50, median, 3100),
                        (900, 450, 1000),
                        (1500, 750, longest_max),
                        (1500, 750, 1600),
                    ])
                    .map(row),
            );
            rows[0].stable_mut().p95 = Some(Duration::from_millis(2500));
            let sweep = SweepRuns::from_rows(&rows);
            delays_in(&sweep).delays[0].cause
        };
        assert_eq!(
            at_short_timeout(100, 1600),
            Cause::Overload(Overload::Partial)
        );
        assert_eq!(at_short_timeout(100, 4500), Cause::Chance);
        assert_eq!(
            at_short_timeout(1500, 4500),
            Cause::Overload(Overload::Severe)
        );
    }

    #[test]
    fn a_timeout_at_which_every_run_was_late_ends_the_way_down() {
        let grade = |rows: &[(u64, u64, u64)]| {
            let sweep = SweepRuns::from_rows(&Vec::from_iter((1..).zip(rows).map(row)));
            conclude(&sweep, View::new(&[Limits::of_3e()])).answers()[0]
                .outcome
                .grade()
        };
        let longer = [
            (150, 100, 4100),
            (150, 100, 250),
            (150, 100, 250),
            (800, 400, 900),
        ];
        for median in [200, 1500] {
            assert_eq!(
                grade(&[&[(20, median, 4100); 3][..], &longer].concat()),
                Grade::Missed
            );
        }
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
            delays_in(&sweep).incurable().count() > 0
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
