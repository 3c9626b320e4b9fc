//! Compares sweeps with a baseline, and tests the differences for significance.
//!
//! A series is paired with the baseline series that has the same strategy (or node) and settings. Failing
//! that, it is paired with a series that differs only in strategy or node, or only in settings, provided that
//! the match is unique. This allows comparing two nodes, or one node on two networks.
//!
//! Welch's t test, which does not assume equal variances, compares each metric at each shared timeout. Each
//! metric is also tested over all shared timeouts at once, by comparing the mean difference of logarithms
//! with the variances at each timeout, again as Welch does. This test is more
//! sensitive to a slowdown that affects every timeout.
//!
//! P-values are corrected for multiple testing by Holm's method (Holm, *Scandinavian Journal of Statistics* 6
//! (1979), 65–70). There is one primary test per series for each metric in [`CompareOptions`], over all
//! shared timeouts. All other tests are exploratory. The two families are corrected separately, each across
//! all sweeps, so exploratory tests do not weaken primary ones. A difference is significant if its corrected
//! p-value is below [`SIGNIFICANCE`] and its size exceeds the threshold: even identical sweeps on one machine
//! differ by about [`NEGLIGIBLE`].
//!
//! Welch's test compares means, whereas the tables and plots of a single sweep show medians.

mod standing;

pub use self::standing::{Standing, VerdictChange, standings};
use super::metric::Metric;
use super::series::{Point, Series};
use crate::record::RunRecord;
use crate::spec::Limits;
use crate::stats::distribution::{satterthwaite, t_quantile, t_two_sided};
use crate::stats::groups::{Group, Groups};

/// The significance level: the accepted probability of any false positive in a family of tests. It is low
/// because comparisons may run every night.
pub const SIGNIFICANCE: f64 = 0.01;
/// The default threshold: relative differences up to this size are never significant.
pub const NEGLIGIBLE: f64 = 0.02;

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
        CompareOptions { figures: Metric::LIMITED.to_vec(), threshold: NEGLIGIBLE }
    }
}

impl CompareOptions {
    /// Creates options that test the metrics which `limits` constrain, or the default metrics if there are
    /// none.
    pub fn of_limits(limits: &[Limits], threshold: f64) -> CompareOptions {
        let limited: Vec<Metric> = limits.iter().flat_map(Limits::bounds).map(|(metric, _)| metric).collect();
        let asked: Vec<Metric> = Metric::ALL.into_iter().filter(|metric| limited.contains(metric)).collect();
        let metrics = if asked.is_empty() { CompareOptions::default().figures } else { asked };
        CompareOptions { figures: metrics, threshold }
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
    /// The means of the baseline and of the other sweep. If `x` is `None`, these are geometric means over all
    /// shared x values, and their ratio gives the relative change.
    pub means: Option<(f64, f64)>,
    /// The change as a fraction of the baseline's value.
    pub relative: f64,
    /// The half-width of the confidence interval of `relative`, at the corrected level of the test: it excludes 0 if
    /// and only if `p` is below [`SIGNIFICANCE`]. `None` without repetitions.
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

    fn conclude(&mut self, threshold: f64) {
        self.conclusion = match self.p {
            None => Conclusion::SingleRuns,
            Some(p) if p >= SIGNIFICANCE || self.relative.abs() <= threshold => Conclusion::NotSignificant,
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
    let against = |other: &Vec<Series<'_>>| {
        let pairs = pairs(baseline, other);
        let differences = pairs.into_iter().flat_map(|(before, after)| {
            Metric::ALL.into_iter().flat_map(move |metric| compare_metric(before, after, metric, options))
        });
        differences.collect()
    };
    let mut tested: Vec<Vec<Tested>> = others.iter().map(against).collect();
    for role in [Role::Primary, Role::Exploratory] {
        holm_correct(tested.iter_mut().flatten().filter(|(difference, _)| difference.role == role));
    }
    let concluded = |(mut difference, _): Tested| {
        difference.conclude(options.threshold);
        difference
    };
    tested.into_iter().map(|of_sweep| of_sweep.into_iter().map(concluded).collect()).collect()
}

/// A configuration in which the node never failed in the baseline, but did fail in another sweep. Comparing
/// metrics would miss this, since only ok runs have metrics.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct NewFailure {
    /// A display name such as `hub at 100 ms`.
    pub configuration: String,
    /// The number of runs in which the node failed.
    pub failed: usize,
    /// The total number of runs of the configuration.
    pub runs: usize,
}

/// Returns the configurations that fail in `other` but not in the baseline.
pub fn new_failures(baseline: &[Series<'_>], other: &[Series<'_>]) -> Vec<NewFailure> {
    let failed = |series: &Series<'_>, x| series.at(x).filter(|run| run.is_result() && !run.is_ok()).count();
    let mut failures = Vec::new();
    for (before, after) in pairs(baseline, other) {
        for Point { x, label, runs, .. } in after.by_x() {
            if before.at(x).any(RunRecord::is_ok) && failed(before, x) == 0 && failed(after, x) > 0 {
                let configuration = format!("{} at {label}", name(before, after));
                failures.push(NewFailure { configuration, failed: failed(after, x), runs });
            }
        }
    }
    failures
}

/// Pairs each baseline series with its counterpart, by the rules in the module documentation.
pub(super) fn pairs<'a, 'r>(
    before: &'a [Series<'r>],
    after: &'a [Series<'r>],
) -> Vec<(&'a Series<'r>, &'a Series<'r>)> {
    type Alike = fn(&Series<'_>, &Series<'_>) -> bool;
    const RULES: [Alike; 3] = [
        |one, other| one.name == other.name,
        |one, other| one.settings == other.settings,
        |one, other| one.subject == other.subject,
    ];
    let mut left: [Vec<&Series<'r>>; 2] = [before.iter().collect(), after.iter().collect()];
    let mut pairs = Vec::new();
    for alike in RULES {
        let only = |one: &Series<'r>, among: &[&'a Series<'r>]| {
            let mut like_it = among.iter().copied().filter(|other| alike(one, other));
            like_it.next().filter(|_| like_it.next().is_none())
        };
        let found: Vec<_> = left[0]
            .iter()
            .filter_map(|one| {
                let other = only(one, &left[1])?;
                only(other, &left[0]).map(|_| (*one, other))
            })
            .collect();
        for (one, other) in &found {
            left[0].retain(|series| series.name != one.name);
            left[1].retain(|series| series.name != other.name);
        }
        pairs.extend(found);
    }
    // Restore the baseline's order.
    pairs.sort_by_key(|(one, _)| before.iter().position(|series| series.name == one.name));
    pairs
}

/// Returns the display name of a pair of series, such as `hub → direct`.
fn name(before: &Series<'_>, after: &Series<'_>) -> String {
    if before.name == after.name {
        before.name.clone()
    } else if before.settings == after.settings {
        format!("{} → {}", before.subject, after.name)
    } else {
        format!("{} → {}", before.name, after.settings)
    }
}

/// The samples of both sweeps at one timeout.
pub(super) struct Pair {
    pub(super) before: Group,
    pub(super) after: Group,
}

impl Pair {
    /// Pairs the samples of one metric at each timeout that both series have.
    pub(super) fn all(before: &Series<'_>, after: &Series<'_>, metric: Metric) -> Vec<Pair> {
        let [before, after] = [before, after].map(|series| Groups::of(&series.values(metric)));
        let pair = |before: &Group| {
            let after = after.as_slice().iter().find(|after| after.x == before.x)?;
            Some(Pair { before: before.clone(), after: after.clone() })
        };
        before.as_slice().iter().filter_map(pair).collect()
    }
}

fn compare_metric(
    before: &Series<'_>,
    after: &Series<'_>,
    metric: Metric,
    options: &CompareOptions,
) -> Vec<Tested> {
    let pairs = Pair::all(before, after, metric);
    let series = name(before, after);
    let difference = |x, role, of: &[Pair], means, (relative, test): Estimate| {
        (
            Difference {
                series: series.clone(),
                x,
                figure: metric,
                role,
                runs: (
                    of.iter().map(|pair| pair.before.ys.len()).sum(),
                    of.iter().map(|pair| pair.after.ys.len()).sum(),
                ),
                means,
                relative,
                margin: None,
                p: None,
                conclusion: Conclusion::SingleRuns,
            },
            test,
        )
    };
    let asked = if options.figures.contains(&metric) { Role::Primary } else { Role::Exploratory };
    // The primary test is the one over all timeouts or, if there is only one timeout, that timeout's test.
    let all = (pairs.len() > 1).then(|| overall(&pairs, metric));
    let of_each = if all.is_some() { Role::Exploratory } else { asked };
    let mut differences: Vec<Tested> = Vec::new();
    differences
        .extend(all.map(|test| difference(None, asked, &pairs, Some(geometric_means(&pairs, metric)), test)));
    differences.extend(pairs.iter().map(|pair| {
        let means = (pair.before.mean(), pair.after.mean());
        let test = welch(pair, metric);
        difference(Some(pair.before.x), of_each, std::slice::from_ref(pair), Some(means), test)
    }));
    differences
}

/// Returns the geometric means of both sweeps, in which each timeout has the same weight.
fn geometric_means(pairs: &[Pair], metric: Metric) -> (f64, f64) {
    let log_mean = |group: &Group| {
        group.ys.iter().map(|y| metric.above_zero(*y).ln()).sum::<f64>() / group.ys.len() as f64
    };
    let mean = |side: fn(&Pair) -> &Group| {
        (pairs.iter().map(side).map(log_mean).sum::<f64>() / pairs.len() as f64).exp()
    };
    (mean(|pair| &pair.before), mean(|pair| &pair.after))
}

/// A t test of whether a change differs from 0.
#[derive(Clone, Copy)]
struct TTest {
    /// The standard error of the relative change.
    error: f64,
    degrees_of_freedom: f64,
}

/// A relative change with its test, which needs repetitions.
type Estimate = (f64, Option<TTest>);
type Tested = (Difference, Option<TTest>);

impl TTest {
    /// `terms` are the variances of the means, with their degrees of freedom. `scale` converts their unit to that of
    /// the relative change.
    fn new(terms: &[(f64, f64)], scale: f64) -> TTest {
        let (variance, degrees_of_freedom) = satterthwaite(terms);
        TTest { error: variance.sqrt() * scale, degrees_of_freedom }
    }

    fn p(self, relative: f64) -> f64 {
        match self.error {
            0.0 => f64::from(relative == 0.0),
            error => t_two_sided(relative / error, self.degrees_of_freedom),
        }
    }
}

/// Returns the variance of a group's mean with its degrees of freedom, or `None` for a single run. The variance is at
/// least that of rounding to `resolution`, so that it does not vanish if all repetitions are equal.
fn variance_of_mean(group: &Group, resolution: f64) -> Option<(f64, f64)> {
    let runs = group.ys.len() as f64;
    Some((group.deviation()?.powi(2).max(resolution.powi(2) / 12.0) / runs, runs - 1.0))
}

/// Runs Welch's t test.
fn welch(pair: &Pair, metric: Metric) -> Estimate {
    let before = metric.above_zero(pair.before.mean());
    let terms: Option<Vec<_>> = [&pair.before, &pair.after]
        .into_iter()
        .map(|group| variance_of_mean(group, metric.resolution()))
        .collect();
    ((pair.after.mean() - pair.before.mean()) / before, terms.map(|terms| TTest::new(&terms, 1.0 / before)))
}

/// Runs Welch's t test on the mean of ln(after) − ln(before) over all timeouts. A single run is taken to be as noisy
/// as the noisiest repeated configuration.
fn overall(pairs: &[Pair], metric: Metric) -> Estimate {
    let logs = |group: &Group| Group {
        x: group.x,
        ys: group.ys.iter().map(|y| metric.above_zero(*y).ln()).collect(),
    };
    let count = pairs.len() as f64;
    let change =
        pairs.iter().map(|pair| logs(&pair.after).mean() - logs(&pair.before).mean()).sum::<f64>() / count;
    let relative = change.exp_m1();
    let groups = pairs.iter().flat_map(|pair| [&pair.before, &pair.after]);
    let resolution = |group: &Group| metric.resolution() / group.mean().max(1.0);
    let mut terms: Vec<_> =
        groups.filter_map(|group| variance_of_mean(&logs(group), resolution(group))).collect();
    let of_one_run = terms.iter().map(|&(variance, degrees)| (variance * (degrees + 1.0), degrees));
    let Some((noisiest, degrees)) = of_one_run.max_by(|a, b| a.0.total_cmp(&b.0)) else {
        return (relative, None);
    };
    terms.push((noisiest * (2 * pairs.len() - terms.len()) as f64, degrees));
    // With this scale, the relative change is as many errors from 0 as its logarithm is.
    let scale = if change == 0.0 { 1.0 } else { relative / change };
    (relative, Some(TTest::new(&terms, scale / count)))
}

/// Sets the p-values after Holm's correction, and the margins at the level to which Holm's method holds each test.
fn holm_correct<'a>(tested: impl Iterator<Item = &'a mut Tested>) {
    let with_p =
        |(difference, test): &'a mut Tested| test.map(|test| (test.p(difference.relative), test, difference));
    let mut tested: Vec<_> = tested.filter_map(with_p).collect();
    tested.sort_by(|a, b| a.0.total_cmp(&b.0));
    let count = tested.len();
    let (mut floor, mut rejected) = (0.0_f64, 0);
    for (rank, (p, test, difference)) in tested.into_iter().enumerate() {
        floor = floor.max(((count - rank) as f64 * p).min(1.0));
        let level = SIGNIFICANCE / (count - rejected) as f64;
        difference.p = Some(floor);
        difference.margin = Some(t_quantile(1.0 - level / 2.0, test.degrees_of_freedom) * test.error);
        rejected += usize::from(floor < SIGNIFICANCE);
    }
}

#[cfg(test)]
mod tests;
