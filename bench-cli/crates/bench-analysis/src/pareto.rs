//! The Pareto front: the configurations that no other configuration beats in messages and in latency.
//!
//! One configuration beats another if neither of its medians (messages, latency) is higher, and at least one
//! is significantly lower. The front therefore contains the plain Pareto front of the medians, plus any
//! configuration that may be behind only because of noise.
//!
//! Significance is a one-sided t test on logarithms, since the noise of both metrics is proportional to their
//! size. The variance is pooled over all configurations: D. C. Montgomery, *Design and Analysis of
//! Experiments*, 8th edition, section 3.5.7 (least significant difference). Each configuration is tested
//! against every other in two metrics, with a Bonferroni correction (*ibid.*). A configuration that is truly
//! on the front is thus dropped with a probability of at most 1 − [`CONFIDENCE`]. Without repetitions the
//! noise is unknown, and values are compared as measured.

use std::collections::HashMap;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_data::stats::distribution::t_quantile;
use bench_data::stats::groups::Groups;
use bench_data::stats::median::Spread;
use bench_evidence::options::engine::EngineKind;
use bench_harness::settings::Settings;

use crate::series::{Point, Series};

/// The minimum probability that a truly Pareto-optimal configuration is reported on the front.
pub(crate) const CONFIDENCE: f64 = 0.95;

/// The latency statistic that a Pareto front trades off against messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrontLatency {
    /// The median stable latency.
    Median,
    /// The maximum stable latency.
    Max,
}

impl FrontLatency {
    pub const ALL: [FrontLatency; 2] = [FrontLatency::Median, FrontLatency::Max];

    pub const fn metric(self) -> Metric {
        match self {
            FrontLatency::Median => Metric::P50,
            FrontLatency::Max => Metric::Max,
        }
    }
}

/// Which of the two Pareto fronts a configuration is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fronts {
    /// Whether the configuration is on the front of messages and median latency.
    pub median: bool,
    /// Whether the configuration is on the front of messages and maximum latency.
    pub max: bool,
}

impl Fronts {
    /// Returns whether the configuration is on the front of messages and `latency`.
    pub const fn of(self, latency: FrontLatency) -> bool {
        match latency {
            FrontLatency::Median => self.median,
            FrontLatency::Max => self.max,
        }
    }

    /// Returns the label shown in tables.
    pub const fn name(self) -> &'static str {
        match (self.median, self.max) {
            (true, true) => "both",
            (true, false) => "median",
            (false, true) => "max",
            (false, false) => "neither",
        }
    }
}

/// A configuration and its position relative to the Pareto fronts.
#[derive(Clone, Debug)]
pub struct ParetoStanding<'a> {
    /// The name of the configuration's series.
    pub series: String,
    /// The configuration's axis value and metrics.
    pub point: Point,
    /// The configuration's first run.
    pub run: &'a RunRecord,
    /// The fronts that the configuration is on. `None` if it is not ranked, because one of its runs failed or
    /// lacks a metric.
    pub fronts: Option<Fronts>,
    /// Whether the configuration is on a front only because the differences to better configurations are not
    /// significant. More repetitions may remove it from the front.
    pub is_kept_by_noise: bool,
}

/// Computes the standing of every configuration, in series order. Only configurations with the same engine,
/// network, workload and faults compete with each other.
pub fn standings<'a>(series: &[Series<'a>]) -> Vec<ParetoStanding<'a>> {
    let mut all = Vec::new();
    // Group the competing configurations, each with its index in `all`.
    let mut comparable: HashMap<_, Vec<(usize, Sample)>> = HashMap::new();
    for one in series {
        for point in one.by_x() {
            let runs: Vec<&'a RunRecord> = one.at(point.x).collect();
            if let Some(sample) = sample(&runs) {
                comparable
                    .entry(conditions(&runs[0].run))
                    .or_default()
                    .push((all.len(), sample));
            }
            let series = one.name.clone();
            all.push(ParetoStanding {
                series,
                point,
                run: runs[0],
                fronts: None,
                is_kept_by_noise: false,
            });
        }
    }
    for samples in comparable.into_values() {
        let (indices, samples): (Vec<usize>, Vec<Sample>) = samples.into_iter().unzip();
        let [messages, median, max] = [0, 1, 2].map(|metric| MetricStats::new(metric, &samples));
        let [median, max] = [median, max].map(|latency| {
            let behind = behind(&messages, &latency);
            (front([&messages, &latency], &behind), behind)
        });
        for (one, index) in indices.into_iter().enumerate() {
            let mut own = [&median, &max]
                .into_iter()
                .filter(|(front, _)| front[one])
                .peekable();
            all[index].is_kept_by_noise =
                own.peek().is_some() && own.all(|(_, behind)| behind[one]);
            all[index].fronts = Some(Fronts {
                median: median.0[one],
                max: max.0[one],
            });
        }
    }
    all
}

/// Returns what configurations must share in order to compete: engine, network, workload and faults.
fn conditions(run: &RunSpec) -> (EngineKind, &Settings) {
    (run.engine, &run.settings)
}

/// The values of each of [`Metric::LIMITED`] in the runs of one configuration: messages and both latencies.
type Sample = [Vec<f64>; 3];

/// Collects the metrics of `runs`. Returns `None` if a run is not ok, or a value has no logarithm.
fn sample(runs: &[&RunRecord]) -> Option<Sample> {
    let [messages, median, max] = Metric::LIMITED.map(|metric: Metric| -> Option<Vec<f64>> {
        runs.iter()
            .map(|run| {
                metric
                    .of(run)
                    .filter(|value| metric.logarithm(*value).is_some())
            })
            .collect()
    });
    Some([messages?, median?, max?])
}

/// Returns, for each sample, whether another sample dominates its medians, ignoring noise.
fn behind(messages: &MetricStats, latency: &MetricStats) -> Vec<bool> {
    let medians = messages.medians.iter().zip(&latency.medians).zip(0..);
    let mut medians: Vec<(f64, f64, usize)> =
        medians.map(|((a, b), index)| (*a, *b, index)).collect();
    medians.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
    let (mut behind, mut least) = (vec![false; medians.len()], f64::INFINITY);
    for equal in medians.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
        equal
            .iter()
            .for_each(|&(_, latency, index)| behind[index] = least <= latency);
        least = least.min(equal[0].1);
    }
    behind
}

/// Returns, for each sample, whether it is on the Pareto front. `behind` marks the samples whose medians are
/// dominated; only those need a significance test.
fn front(measures: [&MetricStats; 2], behind: &[bool]) -> Vec<bool> {
    let count = behind.len();
    (0..count)
        .map(|one| !behind[one] || !(0..count).any(|other| beats(measures, other, one)))
        .collect()
}

/// Returns whether sample `a` is no worse than `b` in both metrics, and significantly better in one.
fn beats(measures: [&MetricStats; 2], a: usize, b: usize) -> bool {
    measures
        .iter()
        .all(|measure| measure.medians[a] <= measure.medians[b])
        && measures.iter().any(|measure| measure.is_lower(a, b))
}

/// The statistics of one metric, with one entry per configuration.
struct MetricStats {
    medians: Vec<f64>,
    /// The mean of each sample's logarithms, and the sample's size.
    logs: Vec<(f64, f64)>,
    /// The critical t value times the pooled standard deviation of the logarithms; `None` without
    /// repetitions.
    least: Option<f64>,
}

impl MetricStats {
    /// Computes the statistics of the metric at index `metric` of [`Metric::LIMITED`].
    fn new(metric: usize, samples: &[Sample]) -> MetricStats {
        // Each configuration is tested against every other in two metrics.
        let tests = 2 * samples.len().saturating_sub(1).max(1);
        let error = (1.0 - CONFIDENCE) / tests as f64;
        let points = samples.iter().enumerate();
        let points =
            points.flat_map(|(index, of)| of[metric].iter().map(move |y| (index as f64, *y)));
        let points =
            points.filter_map(|(index, y)| Some((index, Metric::LIMITED[metric].logarithm(y)?)));
        let groups = Groups::of(&points.collect::<Vec<_>>());
        let degrees_of_freedom = groups.degrees_of_freedom() as f64;
        MetricStats {
            medians: samples
                .iter()
                .filter_map(|of| Some(Spread::of(of[metric].clone())?.median))
                .collect(),
            logs: groups
                .as_slice()
                .iter()
                .map(|group| (group.mean(), group.ys.len() as f64))
                .collect(),
            least: (degrees_of_freedom > 0.0).then(|| {
                (groups.pure_error() / degrees_of_freedom).sqrt()
                    * t_quantile(1.0 - error, degrees_of_freedom)
            }),
        }
    }

    /// Returns whether sample `a` is significantly lower than sample `b`.
    fn is_lower(&self, a: usize, b: usize) -> bool {
        let Some(least) = self.least else {
            return self.medians[a] < self.medians[b];
        };
        let ((mean_a, count_a), (mean_b, count_b)) = (self.logs[a], self.logs[b]);
        // Also compare the medians. Otherwise, of two configurations with equal medians, each could beat the
        // other.
        self.medians[a] < self.medians[b]
            && mean_b - mean_a > least * (1.0 / count_a + 1.0 / count_b).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, failed, of_strategy, with_nodes};
    use bench_data::record::Status;
    use bench_data::stats::distribution::t_two_sided;
    use node::StrategyKind;
    use proptest::prelude::*;

    use super::*;

    /// Returns a run with the given metrics. Its maximum latency is twice the median.
    fn run(timeout: u64, repetition: u32, msgs: f64, median: u64) -> RunRecord {
        example(timeout, repetition).with(|record| {
            record.metrics_mut().msgs_per_op = Some(msgs);
            record.stable_mut().p50 = Some(Duration::from_millis(median));
            record.stable_mut().max = Some(Duration::from_millis(2 * median));
        })
    }

    fn on_front(records: &[RunRecord]) -> Vec<Option<&'static str>> {
        let standings = standings(&Series::group(records));
        standings
            .into_iter()
            .map(|standing| standing.fronts.map(Fronts::name))
            .collect()
    }

    #[test]
    fn single_runs_are_compared_as_measured() {
        let records = [
            run(50, 1, 8.0, 100),
            run(100, 1, 4.0, 200),
            run(200, 1, 5.0, 250),
            run(300, 1, 4.0, 200),
        ];
        assert_eq!(
            on_front(&records),
            [Some("both"), Some("both"), Some("neither"), Some("both")]
        );
    }

    #[test]
    fn a_setting_is_left_out_only_beyond_noise() {
        let scattered = |second: u64| {
            let mut records = Vec::new();
            for (timeout, median) in [(50, 200), (100, second)] {
                for (repetition, noise) in [(1, 0), (2, 10), (3, 20)] {
                    records.push(run(timeout, repetition, 3.0, median + noise));
                }
            }
            on_front(&records)
        };
        assert_eq!(scattered(205), [Some("both"), Some("both")]);
        assert_eq!(scattered(300), [Some("both"), Some("neither")]);
    }

    #[test]
    fn other_conditions_and_failed_runs_are_not_compared() {
        let better =
            with_nodes(5, 50, 1).with(|record| record.metrics_mut().msgs_per_op = Some(0.1));
        assert_eq!(
            on_front(&[example(50, 1), better]),
            [Some("both"), Some("both")]
        );
        let broken = failed(100, 1, Status::LostValues);
        let worse = of_strategy(StrategyKind::Tree, 900);
        assert_eq!(
            on_front(&[worse, example(50, 1), broken]),
            [Some("neither"), Some("both"), None]
        );
        // Two configurations still compete if a failed one lies between them.
        let between = [
            run(50, 1, 1.0, 100),
            failed(100, 1, Status::LostValues),
            run(200, 1, 9.0, 900),
        ];
        assert_eq!(on_front(&between), [Some("both"), None, Some("neither")]);
    }

    /// Computes the front directly from its definition, with a two-sample t test for every pair.
    fn brute_force(settings: &[Vec<(f64, u64)>]) -> Vec<bool> {
        let mean = |values: &[f64]| values.iter().sum::<f64>() / values.len() as f64;
        let metric = |which: usize| -> Vec<Vec<f64>> {
            let pick = |&(msgs, ms): &(f64, u64)| [msgs, ms as f64][which];
            settings
                .iter()
                .map(|runs| runs.iter().map(pick).collect())
                .collect()
        };
        let median = |values: &[f64]| Spread::of(values.iter().copied()).unwrap().median;
        let lower = |step: f64, all: &[Vec<f64>], a: usize, b: usize| {
            let logs: Vec<Vec<f64>> = all
                .iter()
                .map(|values| values.iter().map(|value| (value + step).ln()).collect())
                .collect();
            let freedom: usize = logs.iter().map(|values| values.len() - 1).sum();
            if freedom == 0 || median(&all[a]) >= median(&all[b]) {
                return median(&all[a]) < median(&all[b]);
            }
            let squares = |values: &Vec<f64>| {
                let mean = mean(values);
                values
                    .iter()
                    .map(|value| (value - mean).powi(2))
                    .sum::<f64>()
            };
            let variance = logs.iter().map(squares).sum::<f64>() / freedom as f64;
            let (n, m) = (logs[a].len() as f64, logs[b].len() as f64);
            let difference = mean(&logs[b]) - mean(&logs[a]);
            if variance == 0.0 {
                return difference > 0.0;
            }
            let t = difference / (variance * (1.0 / n + 1.0 / m)).sqrt();
            let p = t_two_sided(t, freedom as f64) / 2.0;
            difference > 0.0 && p * 2.0 * (all.len() as f64 - 1.0) < 0.05
        };
        let metrics = [metric(0), metric(1)];
        let beats = |a: usize, b: usize| {
            metrics.iter().all(|all| median(&all[a]) <= median(&all[b]))
                && (lower(0.0, &metrics[0], a, b) || lower(1.0, &metrics[1], a, b))
        };
        (0..settings.len())
            .map(|one| !(0..settings.len()).any(|other| other != one && beats(other, one)))
            .collect()
    }

    fn medians(runs: &[(f64, u64)]) -> (f64, u64) {
        let median = |values: Vec<f64>| Spread::of(values).unwrap().median;
        let ms = runs.iter().map(|run| run.1 as f64).collect();
        (
            median(runs.iter().map(|run| run.0).collect()),
            median(ms) as u64,
        )
    }

    #[test]
    fn each_cluster_has_a_front_of_its_own() {
        let mut records = [with_nodes(5, 50, 1), with_nodes(25, 50, 1)];
        records[1].metrics_mut().msgs_per_op = Some(99.0);
        let fronts = standings(&Series::group(&records))
            .into_iter()
            .map(|standing| standing.fronts.unwrap().name());
        assert_eq!(Vec::from_iter(fronts), ["both", "both"]);
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(256))]

        #[test]
        fn the_front_is_that_of_comparing_every_pair(
            settings in (1_usize..4).prop_flat_map(|repetitions| {
                let run = (1_u32..9, 1_u64..9).prop_map(|(msgs, ms)| (f64::from(msgs) + 0.37, 40 * ms + 3));
                prop::collection::vec(prop::collection::vec(run, repetitions), 1..12)
            }),
        ) {
            let mut records = Vec::new();
            for (setting, runs) in (1..).zip(&settings) {
                for (repetition, &(msgs, ms)) in (1..).zip(runs) {
                    records.push(run(setting, repetition, msgs, ms));
                }
            }
            let expected = brute_force(&settings);
            let found = standings(&Series::group(&records));
            // Noise may keep a configuration on the front of the maximum alone.
            let is_on_front = |one: &&ParetoStanding<'_>| one.fronts.is_some_and(|fronts| fronts.median);
            let kept = found.iter().filter(is_on_front).filter(|one| one.is_kept_by_noise).count();
            let found = found.iter().map(|one| one.fronts.unwrap().median).collect::<Vec<_>>();
            prop_assert_eq!(&found, &expected);
            prop_assert!(found.contains(&true));
            let plain: Vec<Vec<(f64, u64)>> = settings.iter().map(|runs| vec![medians(runs)]).collect();
            let plain = brute_force(&plain);
            let noisy = found.iter().zip(&plain).filter(|(found, plain)| **found && !**plain).count();
            prop_assert_eq!(kept, noisy);
        }
    }
}
