//! Checks that an engine reproduces the results of a reference engine, such as real Maelstrom. Series are
//! paired as in [`compare`](super::compare), and their medians must agree within a tolerance.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Names;
use bench_data::stats::median::Spread;
use bench_data::stats::rank_interval::ratio_interval;
use bench_evidence::options::engine::ClockKind;
use node::StrategyKind;

use crate::compare::{Pair, pairs};
use crate::series::Series;

/// How far an engine's medians may differ from those of the recorded reference runs, as fractions of the
/// latter.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tolerance {
    /// The largest relative difference of latencies.
    pub latency: f64,
    /// The largest relative difference in messages per operation.
    pub messages: f64,
}

impl Tolerance {
    /// The tolerance for runs in real time. Repeated runs of real Maelstrom differ by about this much.
    pub const REAL_TIME: Tolerance = Tolerance {
        latency: 0.10,
        messages: 0.03,
    };
    /// The tolerance for runs in simulated time, which machine load cannot disturb.
    pub(crate) const SIMULATED_TIME: Tolerance = Tolerance {
        latency: 0.05,
        messages: 0.02,
    };
}

/// The recorded and measured medians of one metric in one configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct MedianRatio<'a> {
    /// The first recorded run of the configuration.
    pub configuration: &'a RunRecord,
    pub figure: Metric,
    /// The median and range of the recorded runs.
    pub recorded: Spread,
    /// The median and range of the engine's runs.
    pub measured: Spread,
    /// The number of recorded runs and of the engine's runs.
    pub runs: (usize, usize),
    /// The 95 % confidence interval of measured / recorded; `None` if there are too few runs.
    pub interval: Option<(f64, f64)>,
    /// The largest acceptable difference between the medians, as a fraction of the recorded one.
    pub limit: f64,
}

impl<'a> MedianRatio<'a> {
    fn new(
        configuration: &'a RunRecord,
        metric: Metric,
        Pair { before, after }: &Pair,
        limit: f64,
    ) -> Option<MedianRatio<'a>> {
        let positive = |ys: &[f64]| Vec::from_iter(ys.iter().map(|y| metric.above_zero(*y)));
        Some(MedianRatio {
            configuration,
            figure: metric,
            recorded: Spread::of(before.ys.iter().copied())?,
            measured: Spread::of(after.ys.iter().copied())?,
            runs: (before.ys.len(), after.ys.len()),
            interval: ratio_interval(&positive(&after.ys), &positive(&before.ys)),
            limit,
        })
    }

    /// Returns the measured median divided by the recorded median.
    pub fn ratio(&self) -> f64 {
        self.figure.above_zero(self.measured.median) / self.figure.above_zero(self.recorded.median)
    }

    /// Returns whether the medians differ by no more than the limit.
    pub fn is_within(&self) -> bool {
        (self.ratio() - 1.0).abs() <= self.limit
    }

    /// Returns whether the whole confidence interval is within the limit.
    pub fn is_reliably_within(&self) -> bool {
        self.interval
            .is_some_and(|(low, high)| 1.0 - low <= self.limit && high - 1.0 <= self.limit)
    }

    /// Returns whether the whole confidence interval is outside the limit.
    pub fn is_reliably_outside(&self) -> bool {
        self.interval
            .is_some_and(|(low, high)| 1.0 - high > self.limit || low - 1.0 > self.limit)
    }
}

/// How an engine's runs compare with recorded ones.
#[derive(Clone, Debug)]
pub struct Parity<'a> {
    /// One entry per metric for each configuration that has both recorded runs and runs of the engine.
    pub ratios: Vec<MedianRatio<'a>>,
    /// How far medians may differ.
    pub tolerance: Tolerance,
}

impl<'a> Parity<'a> {
    /// Compares an engine's runs with recorded ones.
    pub fn of(recorded: &'a [RunRecord], measured: &'a [RunRecord]) -> Parity<'a> {
        let is_simulated = measured
            .first()
            .is_some_and(|record| record.run.backend().clock() == ClockKind::Simulated);
        let tolerance = if is_simulated {
            Tolerance::SIMULATED_TIME
        } else {
            Tolerance::REAL_TIME
        };
        let names = Names::among_sweeps(recorded.iter().chain(measured).map(|record| &record.run));
        let [recorded, measured] =
            [recorded, measured].map(|records| Series::group_named(&names, records));
        let mut ratios = Vec::new();
        for (recorded, measured) in pairs(&recorded, &measured) {
            for metric in Metric::PREDICTED {
                let limit = if metric == Metric::MsgsPerOp {
                    tolerance.messages
                } else {
                    tolerance.latency
                };
                ratios.extend(
                    Pair::all(recorded, measured, metric)
                        .into_iter()
                        .filter_map(|pair| {
                            let configuration = recorded.at(pair.before.x).next()?;
                            MedianRatio::new(configuration, metric, &pair, limit)
                        }),
                );
            }
        }
        // Keep the metrics of each configuration together.
        ratios.sort_by_key(|ratio| {
            let record = ratio.configuration;
            let strategy = record.strategy().map_or("", StrategyKind::name);
            (strategy, record.run.batch_timeout)
        });
        Parity { ratios, tolerance }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, failed};
    use bench_data::record::{StableLatencies, Status};
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    fn sample(timeout_ms: u64, msgs_per_op: f64, ms: f64) -> RunRecord {
        example(timeout_ms, 1).with(|record| {
            record.run.strategy = Some(StrategyKind::Tree);
            record.metrics_mut().msgs_per_op = Some(msgs_per_op);
            let [p50, p95, max] =
                [0.0, 100.0, 200.0].map(|more| Duration::from_secs_f64((ms + more) / 1e3));
            *record.stable_mut() = StableLatencies {
                p50: Some(p50),
                p95: Some(p95),
                max: Some(max),
                ..*record.stable_mut()
            };
        })
    }

    #[test]
    fn medians_are_compared_where_both_sides_have_runs() {
        let recorded = [
            sample(200, 3.4, 700.0),
            sample(200, 3.5, 800.0),
            sample(200, 3.3, 710.0),
        ];
        let hub =
            sample(200, 1.0, 1.0).with(|record| record.run.strategy = Some(StrategyKind::Hub));
        let measured = [
            sample(200, 3.4, 600.0),
            sample(400, 2.0, 1_500.0),
            hub,
            failed(200, 1, Status::LostValues),
        ];
        let all = Parity::of(&recorded, &measured).ratios;
        assert_eq!(
            all.iter().map(|c| c.figure).collect::<Vec<_>>(),
            Metric::PREDICTED
        );
        let p50 = &all[1];
        assert_eq!((p50.recorded.median, p50.runs), (710.0, (3, 1)));
        assert!((p50.ratio() - 600.0 / 710.0).abs() < 1e-12);
        assert_eq!(p50.interval, None);
    }

    #[test]
    fn each_metric_and_each_kind_of_engine_has_its_own_limit() {
        let within = |measured: RunRecord, engine| {
            let (recorded, measured) = (
                [sample(200, 100.0, 1_000.0)],
                [measured.with(|record| record.run.engine = engine)],
            );
            let parity = Parity::of(&recorded, &measured);
            parity
                .ratios
                .iter()
                .map(MedianRatio::is_within)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            within(sample(200, 104.0, 1_040.0), EngineKind::Embedded),
            [false, true, true, true]
        );
        assert_eq!(
            within(sample(200, 97.5, 880.0), EngineKind::Embedded),
            [true, false, false, true]
        );
        assert_eq!(
            within(sample(200, 97.5, 943.0), EngineKind::Simulated),
            [false, false, false, true]
        );
    }

    #[test]
    fn an_interval_tells_a_bias_from_noise() {
        let runs = |centre: f64, width: f64| {
            (0..9)
                .map(|i| sample(200, centre + width * f64::from(i - 4), 500.0))
                .collect::<Vec<_>>()
        };
        let pairs = [(0.1, 1.0), (0.1, 1.05), (4.0, 1.05)]
            .map(|(width, factor)| (runs(100.0, width), runs(100.0 * factor, width)));
        let [equal, biased, unsure] = pairs
            .each_ref()
            .map(|(recorded, measured)| Parity::of(recorded, measured).ratios.swap_remove(0));
        assert!(equal.is_reliably_within() && !equal.is_reliably_outside());
        assert!(biased.is_reliably_outside() && !biased.is_within());
        assert!(
            !unsure.is_within() && !unsure.is_reliably_within() && !unsure.is_reliably_outside()
        );
    }

    #[test]
    fn medians_of_zero_are_equal() {
        let runs = vec![sample(0, 0.0, 0.0); 5];
        assert!(
            Parity::of(&runs, &runs)
                .ratios
                .iter()
                .all(|one| one.is_within() && one.is_reliably_within())
        );
        assert!(
            !Parity::of(&runs, &[sample(0, 0.0, 3.0)])
                .ratios
                .iter()
                .all(MedianRatio::is_within)
        );
    }
}
