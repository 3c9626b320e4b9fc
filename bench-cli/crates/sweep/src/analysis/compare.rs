//! Compares sweeps with a first one, the baseline: which differences are significant?
//!
//! A series is compared with the one of the same strategy (or node) and settings. If there is none, it is
//! compared with the only one that differs in strategy or node alone, or in settings alone: two nodes, or one
//! node in two networks.
//!
//! Welch's t test compares each figure at each timeout that both series have. It does not assume that both
//! scatter alike. In addition each figure is compared over all common timeouts of a series at once: the mean
//! of the logarithms' differences against the scatter of repetitions pooled over all timeouts. A slowdown
//! that every timeout shares shows there first.
//!
//! Many tests find something by chance, so probabilities are corrected by Holm's method (Holm, *Scandinavian
//! Journal of Statistics* 6 (1979), 65–70). The tests that answer the [`CompareOptions`] are few: one for each
//! figure asked about, over all common timeouts. They are corrected among themselves, over all sweeps
//! together. All others are exploratory, and are corrected together with each other: looking around does not
//! weaken the answer. A difference is significant if its corrected probability is below [`SIGNIFICANCE`] and
//! it is larger than the question's threshold: two sweeps on one machine differ by about [`NEGLIGIBLE`]
//! without a reason.
//!
//! Means are compared, since that is what Welch's test is about; tables and plots of one sweep show medians.

use super::metric::Metric;
use super::series::{Point, Series};
use crate::record::RunRecord;
use crate::spec::Limits;
use crate::stats::distribution::{t_quantile, t_two_sided};
use crate::stats::groups::{Group, Groups};
use crate::stats::least_squares::CONFIDENCE;

/// How likely one false alarm among all differences may be; low, for comparisons that run every night.
pub const SIGNIFICANCE: f64 = 0.01;
/// Relative differences up to this one do not count, however unlikely they are by chance.
pub const NEGLIGIBLE: f64 = 0.02;

/// What a comparison is asked.
#[derive(Clone, Debug, PartialEq)]
pub struct CompareOptions {
    /// The figures that decide.
    pub figures: Vec<Metric>,
    /// Relative differences up to this one do not count.
    pub threshold: f64,
}

impl Default for CompareOptions {
    /// The figures that can be limited.
    fn default() -> CompareOptions {
        CompareOptions { figures: Metric::LIMITED.to_vec(), threshold: NEGLIGIBLE }
    }
}

impl CompareOptions {
    /// The question that a sweep's limits ask: the limited figures, or the default ones without limits.
    pub fn of_limits(limits: &[Limits], threshold: f64) -> CompareOptions {
        let limited: Vec<Metric> =
            limits.iter().flat_map(Limits::figures).map(|(figure, _)| figure).collect();
        let asked: Vec<Metric> = Metric::ALL.into_iter().filter(|figure| limited.contains(figure)).collect();
        let figures = if asked.is_empty() { CompareOptions::default().figures } else { asked };
        CompareOptions { figures, threshold }
    }
}

/// What a difference is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It answers the question.
    Primary,
    /// It was looked at, too.
    Exploratory,
}

impl Role {
    /// The word for it.
    pub const fn name(self) -> &'static str {
        match self {
            Role::Primary => "primary",
            Role::Exploratory => "exploratory",
        }
    }
}

/// The result of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// Less, by more than chance and the threshold. Of every figure less is better.
    Better,
    /// More, by more than chance and the threshold.
    Worse,
    /// Chance could be the reason, or it is no larger than the threshold.
    NotSignificant,
    /// Without repetitions on both sides there is no test.
    SingleRuns,
}

/// One figure in two sweeps.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// The series' name; both names if they differ.
    pub series: String,
    /// The value on the horizontal axis, such as a timeout in milliseconds; `None` for all common ones
    /// together.
    pub x: Option<f64>,
    /// The figure.
    pub figure: Metric,
    /// Whether it answers the question.
    pub role: Role,
    /// How many runs there were before and after.
    pub runs: (usize, usize),
    /// Its means before and after, at one `x`.
    pub means: Option<(f64, f64)>,
    /// The change as a fraction of the value before.
    pub relative: f64,
    /// Half the width of the change's 95 % interval, if the repetitions allow a test.
    pub margin: Option<f64>,
    /// The probability of such a difference by chance, corrected for all tests made; `None` without a test.
    pub p: Option<f64>,
    /// The result of its test.
    pub conclusion: Conclusion,
}

impl Difference {
    /// Whether it is more than chance and the threshold.
    pub fn is_significant(&self) -> bool {
        matches!(self.conclusion, Conclusion::Better | Conclusion::Worse)
    }

    /// Whether it is significant and for the worse.
    pub fn is_regression(&self) -> bool {
        self.conclusion == Conclusion::Worse
    }

    /// Whether it answers the question.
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

/// Compares each of the `others` with the baseline; the differences of each by themselves.
pub fn compare(
    question: &CompareOptions,
    baseline: &[Series<'_>],
    others: &[Vec<Series<'_>>],
) -> Vec<Vec<Difference>> {
    let against = |other: &Vec<Series<'_>>| {
        let pairs = pairs(baseline, other);
        let differences = pairs.into_iter().flat_map(|(before, after)| {
            Metric::ALL.into_iter().flat_map(move |figure| compare_figure(before, after, figure, question))
        });
        differences.collect()
    };
    let mut differences: Vec<Vec<Difference>> = others.iter().map(against).collect();
    for role in [Role::Primary, Role::Exploratory] {
        correct(differences.iter_mut().flatten().filter(|difference| difference.role == role));
    }
    for difference in differences.iter_mut().flatten() {
        difference.conclude(question.threshold);
    }
    differences
}

/// A configuration whose node failed in no run of the baseline, and in some of another sweep. The figures of
/// its other runs do not show that.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct NewFailure {
    /// The series and the value on its horizontal axis, in words.
    pub configuration: String,
    /// How many runs the node failed.
    pub failed: usize,
    /// How many runs there are.
    pub runs: usize,
}

/// The configurations that fail in `other`, and did not in the baseline.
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

/// Which series are compared; see the module's documentation.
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
    // In the baseline's order.
    pairs.sort_by_key(|(one, _)| before.iter().position(|series| series.name == one.name));
    pairs
}

/// The name of two series that are compared.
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
    /// A figure of two series at each timeout that both have.
    pub(super) fn all(before: &Series<'_>, after: &Series<'_>, figure: Metric) -> Vec<Pair> {
        let [before, after] = [before, after].map(|series| Groups::of(&series.figures(figure)));
        let pair = |before: &Group| {
            let after = after.as_slice().iter().find(|after| after.x == before.x)?;
            Some(Pair { before: before.clone(), after: after.clone() })
        };
        before.as_slice().iter().filter_map(pair).collect()
    }
}

fn compare_figure(
    before: &Series<'_>,
    after: &Series<'_>,
    figure: Metric,
    question: &CompareOptions,
) -> Vec<Difference> {
    let pairs = Pair::all(before, after, figure);
    let series = name(before, after);
    let difference = |x, role, of: &[Pair], means, (relative, margin, p)| Difference {
        series: series.clone(),
        x,
        figure,
        role,
        runs: (
            of.iter().map(|pair| pair.before.ys.len()).sum(),
            of.iter().map(|pair| pair.after.ys.len()).sum(),
        ),
        means,
        relative,
        margin,
        p,
        conclusion: Conclusion::SingleRuns,
    };
    let asked = if question.figures.contains(&figure) { Role::Primary } else { Role::Exploratory };
    // All timeouts together answer the question, or the only one.
    let all = (pairs.len() > 1).then(|| overall(&pairs, figure));
    let of_each = if all.is_some() { Role::Exploratory } else { asked };
    let mut differences: Vec<Difference> = Vec::new();
    differences.extend(all.map(|test| difference(None, asked, &pairs, None, test)));
    differences.extend(pairs.iter().map(|pair| {
        let means = (pair.before.mean(), pair.after.mean());
        let test = welch(pair, figure);
        difference(Some(pair.before.x), of_each, std::slice::from_ref(pair), Some(means), test)
    }));
    differences
}

/// Relative change, its margin, and the uncorrected probability.
type Test = (f64, Option<f64>, Option<f64>);

/// Welch's t test. Figures that are written in steps scatter by at least their rounding, which repetitions
/// that happen to be equal hide.
fn welch(pair: &Pair, figure: Metric) -> Test {
    let (before, after) = (pair.before.mean(), pair.after.mean());
    let change = after - before;
    let before = figure.above_zero(before);
    let relative = change / before;
    let counts = [&pair.before, &pair.after].map(|group| group.ys.len() as f64);
    if counts.iter().any(|&count| count < 2.0) {
        return (relative, None, None);
    }
    let rounding = figure.resolution().powi(2) / 12.0;
    let variance = |group: &Group, count: f64| (group.squares() / (count - 1.0)).max(rounding) / count;
    let (a, b) = (variance(&pair.before, counts[0]), variance(&pair.after, counts[1]));
    let error = (a + b).sqrt();
    let degrees_of_freedom = (a + b).powi(2) / (a * a / (counts[0] - 1.0) + b * b / (counts[1] - 1.0));
    t_test(relative, (change, error, degrees_of_freedom), 1.0 / before)
}

/// The test of a change with this standard error. `scale` turns the error into one of the relative change.
fn t_test(relative: f64, (change, error, degrees_of_freedom): (f64, f64, f64), scale: f64) -> Test {
    if error == 0.0 {
        return (relative, Some(0.0), Some(if change == 0.0 { 1.0 } else { 0.0 }));
    }
    let margin = t_quantile(0.5 + CONFIDENCE / 2.0, degrees_of_freedom) * error * scale;
    (relative, Some(margin), Some(t_two_sided(change / error, degrees_of_freedom)))
}

/// The mean over all timeouts of ln(after) − ln(before), with the pooled scatter of the logarithms.
fn overall(pairs: &[Pair], figure: Metric) -> Test {
    let log = |y: &f64| figure.above_zero(*y).ln();
    let logs = |group: &Group| Group { x: group.x, ys: group.ys.iter().map(log).collect() };
    let pairs: Vec<(Group, Group)> =
        pairs.iter().map(|pair| (logs(&pair.before), logs(&pair.after))).collect();
    let groups = || pairs.iter().flat_map(|(before, after)| [before, after]);
    let degrees_of_freedom = groups().map(|group| group.ys.len() - 1).sum::<usize>() as f64;
    let count = pairs.len() as f64;
    let change = pairs.iter().map(|(before, after)| after.mean() - before.mean()).sum::<f64>() / count;
    let relative = change.exp_m1();
    if degrees_of_freedom == 0.0 {
        return (relative, None, None);
    }
    let variance = groups().map(Group::squares).sum::<f64>() / degrees_of_freedom;
    let error = (variance * groups().map(|group| 1.0 / group.ys.len() as f64).sum::<f64>()).sqrt() / count;
    t_test(relative, (change, error, degrees_of_freedom), change.exp())
}

/// Holm's correction, in place.
fn correct<'a>(differences: impl Iterator<Item = &'a mut Difference>) {
    let mut tested: Vec<&mut f64> = differences.filter_map(|one| one.p.as_mut()).collect();
    tested.sort_by(|a, b| a.total_cmp(b));
    let count = tested.len();
    let mut floor: f64 = 0.0;
    for (place, p) in tested.into_iter().enumerate() {
        floor = floor.max(((count - place) as f64 * *p).min(1.0));
        *p = floor;
    }
}

#[cfg(test)]
mod tests;
