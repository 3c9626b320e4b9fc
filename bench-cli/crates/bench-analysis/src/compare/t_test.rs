//! Student's t test on the logarithm of a ratio of means, averaged over timeouts.
//!
//! Latencies and messages vary in proportion to their size, and the variance of a mean's logarithm is that of the mean
//! relative to its square. Equal sweeps have equal noise, so the runs of both estimate it together. Welch's test, which
//! keeps them apart, can have as little as one degree of freedom, and then misses even a threefold change.
//!
//! With faults, most of the noise comes from the seed. The paired test of [twins](Pair::of_twins) removes that part.

use bench_data::record::Metric;
use bench_data::stats::distribution::{t_quantile, t_two_sided};
use bench_data::stats::groups::Group;
use bench_data::stats::least_squares::CONFIDENCE;

use super::{Pair, SIGNIFICANCE};

/// The probability with which a regression of the size [`TTest::detectable`] is found.
const POWER: f64 = 0.95;

/// A test of whether a ratio differs from 1.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TTest {
    /// The logarithm of the ratio.
    pub(super) change: f64,
    /// The standard error of `change`.
    pub(super) error: f64,
    pub(super) degrees_of_freedom: f64,
    /// The standard error that one run at each timeout would give.
    pub(super) error_of_one_run: f64,
    /// The degrees of freedom that one more run at each timeout adds.
    pub(super) degrees_per_run: f64,
    /// The p-value below which the change is significant, given the other tests of its family.
    pub(super) level: f64,
    /// The step to which the values were rounded.
    pub(crate) resolution: f64,
}

/// Relative values whose variance is pooled with that of other samples.
struct Sample {
    size: usize,
    /// The sum of squared deviations from the mean.
    squares: f64,
    /// The variance of rounding, so that the noise does not vanish if all repetitions are equal.
    min_variance: f64,
}

impl Sample {
    /// Takes the difference between each run and its twin, both relative to their side's mean.
    fn from_twins(Pair { before, after }: &Pair, scale: Scale) -> Sample {
        let (size_before, size_after) = (scale.of(before), scale.of(after));
        let twins = before.ys.iter().zip(&after.ys);
        let differences = Group {
            x: before.x,
            ys: twins
                .map(|(one, twin)| twin / size_after - one / size_before)
                .collect(),
        };
        Sample {
            size: before.ys.len(),
            squares: differences.squares(),
            min_variance: scale.rounding(before) + scale.rounding(after),
        }
    }
}

/// Makes the values of a metric relative.
#[derive(Clone, Copy)]
struct Scale {
    metric: Metric,
    resolution: f64,
}

impl Scale {
    fn new(pairs: &[Pair], metric: Metric) -> Scale {
        // Latencies of operations have fractions, unlike stable latencies.
        let mut values = pairs
            .iter()
            .flat_map(|pair| pair.before.ys.iter().chain(&pair.after.ys));
        Scale {
            metric,
            resolution: if values.all(|y| y.fract() == 0.0) {
                metric.resolution()
            } else {
                0.0
            },
        }
    }

    /// Returns the divisor for the values of `group`.
    fn of(self, group: &Group) -> f64 {
        self.metric.above_zero(group.mean()).max(self.resolution)
    }

    fn rounding(self, group: &Group) -> f64 {
        (self.resolution / self.of(group)).powi(2) / 12.0
    }
}

impl TTest {
    /// Tests the change over `pairs`, whose runs are independent. Returns `None` without repetitions.
    pub(super) fn new(pairs: &[Pair], metric: Metric) -> Option<TTest> {
        let scale = Scale::new(pairs, metric);
        let samples = pairs
            .iter()
            .flat_map(|pair| [&pair.before, &pair.after])
            .map(|group| Sample {
                size: group.ys.len(),
                squares: group.squares() / scale.of(group).powi(2),
                min_variance: scale.rounding(group),
            });
        TTest::from_samples(&samples.collect::<Vec<_>>(), pairs, scale)
    }

    /// Tests the change over `twins` by the differences within them, each run taken relative to its side's mean.
    pub(super) fn paired(twins: &[Pair], metric: Metric) -> Option<TTest> {
        let scale = Scale::new(twins, metric);
        let samples: Vec<Sample> = twins
            .iter()
            .map(|pair| Sample::from_twins(pair, scale))
            .collect();
        TTest::from_samples(&samples, twins, scale)
    }

    fn from_samples(samples: &[Sample], pairs: &[Pair], scale: Scale) -> Option<TTest> {
        let degrees = |sample: &Sample| sample.size as f64 - 1.0;
        let degrees_of_freedom: f64 = samples.iter().map(degrees).sum();
        let squares = samples
            .iter()
            .map(|sample| sample.squares.max(degrees(sample) * sample.min_variance));
        let variance = squares.sum::<f64>() / degrees_of_freedom;
        let error = |weight: f64| (variance * weight).sqrt() / pairs.len() as f64;
        (degrees_of_freedom > 0.0).then(|| TTest {
            change: Pair::change(pairs, scale.metric).ln_1p(),
            error: error(samples.iter().map(|sample| 1.0 / sample.size as f64).sum()),
            degrees_of_freedom,
            error_of_one_run: error(samples.len() as f64),
            degrees_per_run: samples.len() as f64,
            level: SIGNIFICANCE,
            resolution: scale.resolution,
        })
    }

    /// Returns whether this test has a narrower interval than `other`.
    pub(super) fn is_sharper_than(self, other: TTest) -> bool {
        self.margin(1.0 - SIGNIFICANCE / 2.0) < other.margin(1.0 - SIGNIFICANCE / 2.0)
    }

    /// Returns the number of runs per timeout with which any change is either significant or shown to be below
    /// `intolerable`, if the noise stays as it is.
    pub(crate) fn runs_to_decide(self, intolerable: f64) -> u32 {
        const MAX_RUNS: u32 = 1000;
        let all: Vec<u32> = (2..MAX_RUNS).collect();
        all.get(all.partition_point(|&runs| !self.decides_with(runs, intolerable)))
            .copied()
            .unwrap_or(MAX_RUNS)
    }

    /// Returns whether `runs` runs per timeout are enough for [`TTest::runs_to_decide`].
    fn decides_with(self, runs: u32, intolerable: f64) -> bool {
        let runs = f64::from(runs);
        let (error, degrees_of_freedom) = (
            self.error_of_one_run / runs.sqrt(),
            self.degrees_per_run * (runs - 1.0),
        );
        let then = TTest {
            error,
            degrees_of_freedom,
            ..self
        };
        then.margin(1.0 - self.level / 2.0) + then.margin(0.5 + CONFIDENCE / 2.0)
            < intolerable.ln_1p()
    }

    /// Returns the two-sided p-value, without correction.
    pub(super) fn p(self) -> f64 {
        match self.error {
            0.0 => f64::from(self.change == 0.0),
            error => t_two_sided(self.change / error, self.degrees_of_freedom),
        }
    }

    /// Returns the lower end of the relative change's two-sided interval at the test's level.
    pub(super) fn lower_end(self) -> f64 {
        (self.change - self.margin(1.0 - self.level / 2.0)).exp_m1()
    }

    /// Returns the upper end of the relative change's [`CONFIDENCE`] interval, without correction.
    pub(crate) fn upper_bound(self) -> f64 {
        (self.change + self.margin(0.5 + CONFIDENCE / 2.0)).exp_m1()
    }

    /// Returns the smallest relative change that runs like these would show to be significant and above `threshold`,
    /// and that they exclude.
    pub(crate) fn detectable(self, threshold: f64) -> f64 {
        let needed = self.margin(1.0 - self.level / 2.0).max(threshold.ln_1p());
        (needed + self.margin(POWER))
            .exp_m1()
            .max(self.upper_bound())
    }

    fn margin(self, probability: f64) -> f64 {
        t_quantile(probability, self.degrees_of_freedom) * self.error
    }
}
