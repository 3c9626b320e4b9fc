//! Compares sweeps with a baseline, and tests the differences for significance.
//!
//! [`pairing`] finds the counterpart of each series. A [t test](t_test) compares each metric at each shared timeout, and
//! over all shared timeouts at once, which is more sensitive to a slowdown that affects every timeout. Simulated runs of
//! equal seeds are compared in pairs, unless the change has made them so unlike that pairs give the wider interval.
//!
//! P-values are corrected for multiple testing by Holm's method (Holm, *Scandinavian Journal of Statistics* 6
//! (1979), 65–70). There is one primary test per series for each metric in [`CompareOptions`], over all
//! shared timeouts. All other tests are exploratory. The two families are corrected separately, each across
//! all sweeps, so exploratory tests do not weaken primary ones. A difference is significant if its corrected
//! p-value is below [`SIGNIFICANCE`] and its size exceeds the threshold: even identical sweeps on one machine
//! differ by about [`NEGLIGIBLE`].
//!
//! The tests compare means, whereas the tables and plots of a single sweep show medians.

pub mod answers;
mod bytes;
mod pairing;
mod standing;
pub mod step;
mod t_test;
pub mod versions;

use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_data::stats::groups::Group;

pub use self::bytes::{BytesChange, compare_bytes};
pub use self::pairing::{Configuration, name, pairs};
pub(crate) use self::pairing::{Pair, by_settings, configurations};
pub use self::standing::{ComparedResults, VerdictChange, standings};
use self::t_test::TTest;
pub use crate::advice::NEGLIGIBLE;
use crate::lateness::lowest_if_punctual;
use crate::series::Series;

/// The significance level: the accepted probability of any false positive in a family of tests. It is low
/// because comparisons may run every night.
pub const SIGNIFICANCE: f64 = 0.01;

/// Which metrics to test, and how large a difference must be to count.
#[derive(Clone, Debug, PartialEq)]
pub struct CompareOptions {
    /// The metrics that get a primary test, which is the kind of test that can count as a regression.
    pub figures: Vec<Metric>,
    /// Relative differences up to this size are never significant.
    pub threshold: f64,
}

impl Default for CompareOptions {
    /// Selects every metric that can have a limit.
    fn default() -> CompareOptions {
        CompareOptions {
            figures: Metric::LIMITED.to_vec(),
            threshold: NEGLIGIBLE,
        }
    }
}

impl CompareOptions {
    /// Creates options that test the metrics which `limits` constrain, or the default metrics if there are
    /// none.
    pub fn of_limits(limits: &[Limits], threshold: f64) -> CompareOptions {
        let asked: Vec<Metric> = Metric::PREDICTED
            .into_iter()
            .filter(|metric| limits.iter().any(|limits| limits.bound(*metric).is_some()))
            .collect();
        let metrics = if asked.is_empty() {
            CompareOptions::default().figures
        } else {
            asked
        };
        CompareOptions {
            figures: metrics,
            threshold,
        }
    }
}

/// The family of tests that a difference belongs to. Each family is corrected for multiple testing
/// separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A test of a metric in [`CompareOptions::figures`], over all shared timeouts.
    Primary,
    /// Any other test, reported for information.
    Exploratory,
}

impl Role {
    pub const fn name(self) -> &'static str {
        match self {
            Role::Primary => "primary",
            Role::Exploratory => "exploratory",
        }
    }
}

/// The result of a significance test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// Significantly lower than the baseline. Lower is better for every metric.
    Better,
    /// Significantly higher than the baseline.
    Worse,
    /// The difference could be noise, or does not exceed the threshold.
    NotSignificant,
    /// There are too few repetitions for a test.
    SingleRuns,
}

/// The change of one metric between the baseline and another sweep.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// The series' name; both names if they differ.
    pub series: String,
    /// The value on the horizontal axis, such as a timeout in milliseconds; `None` for the test over all
    /// shared values.
    pub x: Option<f64>,
    pub figure: Metric,
    /// Whether the test is primary or exploratory.
    pub role: Role,
    /// The number of runs in the baseline and in the other sweep.
    pub runs: (usize, usize),
    /// The means of the baseline and of the other sweep. If `x` is `None`, these are the geometric means of
    /// the means at all shared x values. Their ratio gives the relative change.
    pub means: Option<(f64, f64)>,
    /// The change as a fraction of the baseline's value.
    pub relative: f64,
    /// The distance from `relative` down to the lower end of its confidence interval; `None` without repetitions.
    pub margin: Option<f64>,
    /// The p-value after Holm's correction; `None` without repetitions.
    pub p: Option<f64>,
    pub conclusion: Conclusion,
}

impl Difference {
    pub fn is_significant(&self) -> bool {
        matches!(self.conclusion, Conclusion::Better | Conclusion::Worse)
    }

    /// Returns whether the metric is significantly worse than in the baseline.
    pub fn is_regression(&self) -> bool {
        self.conclusion == Conclusion::Worse
    }

    pub fn is_primary(&self) -> bool {
        self.role == Role::Primary
    }

    /// Returns the confidence interval of `relative`, at the corrected level of the test: it excludes 0 if and only if
    /// `p` is below [`SIGNIFICANCE`]. Its ends are the same factor away from the ratio of the means.
    pub fn interval(&self) -> Option<(f64, f64)> {
        let low = (self.relative - self.margin?).max(-1.0);
        Some((low, (1.0 + self.relative).powi(2) / (1.0 + low) - 1.0))
    }

    fn conclude(&mut self, threshold: f64) {
        self.conclusion = match self.p {
            None => Conclusion::SingleRuns,
            Some(p) if p >= SIGNIFICANCE || self.relative.abs() <= threshold => {
                Conclusion::NotSignificant
            }
            Some(_) if self.relative > 0.0 => Conclusion::Worse,
            Some(_) => Conclusion::Better,
        };
    }
}

/// Compares each sweep in `others` with the baseline. Returns one list of differences per sweep.
pub fn compare(
    options: &CompareOptions,
    baseline: &[Series<'_>],
    others: &[Vec<Series<'_>>],
) -> Vec<Vec<Difference>> {
    tests(options, baseline, others)
        .into_iter()
        .map(|tests| tests.into_iter().map(|tested| tested.difference).collect())
        .collect()
}

/// A difference with its test, which needs repetitions.
pub(crate) struct Tested {
    pub(crate) difference: Difference,
    /// The name of the series or configuration.
    pub(crate) place: String,
    pub(crate) test: Option<TTest>,
    /// The largest factor by which late runs can have raised the other sweep's mean; 1 without any.
    pub(crate) inflation: f64,
}

/// Like [`compare`], with the test of each difference.
pub(crate) fn tests(
    options: &CompareOptions,
    baseline: &[Series<'_>],
    others: &[Vec<Series<'_>>],
) -> Vec<Vec<Tested>> {
    let mut tested: Vec<Vec<Tested>> = others
        .iter()
        .map(|other| tests_against(options, baseline, other))
        .collect();
    for role in [Role::Primary, Role::Exploratory] {
        holm_correct(
            tested
                .iter_mut()
                .flatten()
                .filter(|tested| tested.difference.role == role),
        );
    }
    tested
        .iter_mut()
        .flatten()
        .for_each(|tested| tested.difference.conclude(options.threshold));
    tested
}

/// Tests each metric of each series that both sweeps have. The p-values are not corrected yet.
fn tests_against(
    options: &CompareOptions,
    baseline: &[Series<'_>],
    other: &[Series<'_>],
) -> Vec<Tested> {
    let pairs = pairs(baseline, other);
    let differences = pairs.into_iter().flat_map(|(before, after)| {
        Metric::PREDICTED
            .into_iter()
            .flat_map(move |metric| compare_metric(before, after, (metric, metric), options))
    });
    differences.collect()
}

/// A configuration that [fails anew](Configuration::fails_anew) in another sweep. Comparing metrics would miss this,
/// since only ok runs have metrics.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct NewFailure {
    /// A display name such as `hub at 100 ms`.
    pub configuration: String,
    /// The number of runs in which the node failed.
    pub failed: usize,
    /// The total number of runs of the configuration.
    pub runs: usize,
}

/// Returns the configurations that fail anew in `other`.
pub fn new_failures(baseline: &[Series<'_>], other: &[Series<'_>]) -> Vec<NewFailure> {
    configurations(baseline, other)
        .into_iter()
        .filter(Configuration::fails_anew)
        .map(|configuration| NewFailure {
            failed: configuration.counts()[1].failed,
            runs: configuration.runs[1].len(),
            configuration: configuration.name,
        })
        .collect()
}

/// Tests the values of `source`, on the scale and under the name of `metric`.
fn compare_metric(
    before: &Series<'_>,
    after: &Series<'_>,
    (source, metric): (Metric, Metric),
    options: &CompareOptions,
) -> Vec<Tested> {
    let pairs = Pair::all(before, after, source);
    let tested =
        |x, role, pairs: &[Pair]| test_pairs([before, after], (source, metric), x, role, pairs);
    let asked = if options.figures.contains(&metric) {
        Role::Primary
    } else {
        Role::Exploratory
    };
    // The primary test is the one over all timeouts or, if there is only one timeout, that timeout's test.
    let all = (pairs.len() > 1).then(|| tested(None, asked, &pairs));
    let of_each = if all.is_some() {
        Role::Exploratory
    } else {
        asked
    };
    let each = pairs
        .iter()
        .map(|pair| tested(Some(pair.before.x), of_each, std::slice::from_ref(pair)));
    all.into_iter().chain(each).collect()
}

/// Tests `pairs`, which are those at `x` or else all. Uses only their twins if that gives the sharper test.
fn test_pairs(
    [before, after]: [&Series<'_>; 2],
    (source, metric): (Metric, Metric),
    x: Option<f64>,
    role: Role,
    pairs: &[Pair],
) -> Tested {
    let twins: Option<Vec<Pair>> = pairs
        .iter()
        .map(|pair| Pair::of_twins(before, after, source, pair.before.x))
        .collect();
    let independent = TTest::new(pairs, metric);
    let paired = twins
        .as_deref()
        .and_then(|twins| Some((twins, TTest::paired(twins, metric)?)));
    let (pairs, test) = match paired {
        Some((twins, test)) if independent.is_none_or(|other| test.is_sharper_than(other)) => {
            (twins, Some(test))
        }
        _ => (pairs, independent),
    };
    let runs = |side: fn(&Pair) -> &Group| pairs.iter().map(|pair| side(pair).ys.len()).sum();

    let series = name(before, after);
    let label = x
        .and_then(|x| before.at(x).next())
        .map(|record| before.axis.label(&record.run));
    Tested {
        difference: Difference {
            series: series.clone(),
            x,
            figure: metric,
            role,
            runs: (runs(|pair| &pair.before), runs(|pair| &pair.after)),
            means: Some(Pair::means(pairs, metric).into()),
            relative: Pair::change(pairs, metric),
            margin: None,
            p: None,
            conclusion: Conclusion::SingleRuns,
        },
        place: label.map_or_else(|| series.clone(), |label| format!("{series} at {label}")),
        test,
        inflation: inflation(after, pairs, metric),
    }
}

/// Returns the largest factor by which lateness can have raised the mean of `series` over the timeouts of `pairs`.
fn inflation(series: &Series<'_>, pairs: &[Pair], metric: Metric) -> f64 {
    let pairs: Vec<Pair> = pairs
        .iter()
        .map(|pair| punctual_and_measured(series, pair.after.x, metric))
        .collect();
    1.0 + Pair::change(&pairs, metric)
}

/// Pairs the lowest values that the runs at `x` could have had without lateness with those that were measured.
fn punctual_and_measured(series: &Series<'_>, x: f64, metric: Metric) -> Pair {
    let values = series
        .at(x)
        .filter_map(|run| lowest_if_punctual(metric, run).zip(metric.of(run)));
    let (lowest, measured) = values.unzip();
    Pair {
        before: Group { x, ys: lowest },
        after: Group { x, ys: measured },
    }
}

/// Sets the p-values after Holm's correction, and the margins at the level to which Holm's method holds each test.
fn holm_correct<'a>(tested: impl Iterator<Item = &'a mut Tested>) {
    let mut tested: Vec<_> = tested
        .filter_map(|tested| {
            let test = tested.test.as_mut()?;
            Some((test.p(), test, &mut tested.difference))
        })
        .collect();
    tested.sort_by(|a, b| a.0.total_cmp(&b.0));
    let count = tested.len();
    let (mut floor, mut rejected) = (0.0_f64, 0);
    for (rank, (p, test, difference)) in tested.into_iter().enumerate() {
        floor = floor.max(((count - rank) as f64 * p).min(1.0));
        test.level = SIGNIFICANCE / (count - rejected) as f64;
        difference.p = Some(floor);
        difference.margin = Some(difference.relative - test.lower_end());
        rejected += usize::from(floor < SIGNIFICANCE);
    }
}

#[cfg(test)]
mod tests;
