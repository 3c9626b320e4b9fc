//! Measures how much each parameter, and each pair of parameters, affects a metric.
//!
//! This is an analysis of variance, with parameters as factors and their values as levels. It uses
//! logarithms, since the noise of a metric is proportional to its size. An F test compares a term's sum of
//! squares given all other parameters (type II) with the variance between repetitions. In a grid with gaps these sums
//! overlap, so the shares are sequential sums of squares (type I), strongest term first, which add up. In a balanced
//! grid both are the textbook sums of squares: D. C. Montgomery, *Design and Analysis of Experiments*, 8th
//! edition, sections 5.3 and 15.2 (unbalanced data). The significance level is divided by the number of tests
//! per metric (Bonferroni, section 3.5).

use std::collections::BTreeMap;
use std::ops::Range;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Parameter, RunSpec};
use bench_data::stats::distribution::f_tail;
use bench_data::stats::groups::Group;
use bench_data::stats::median::Spread;
use bench_data::stats::regression::{Explained, NormalEquations};
use bench_evidence::options::value::ParameterValue;

use crate::series::Series;

/// The family-wise false positive rate: the probability of reporting any effect if there is only noise.
pub(crate) const SIGNIFICANCE: f64 = 0.05;

/// The approximate limit on columns in the design matrix, since solving takes cubic time. To stay within the
/// limit, adjacent values of a parameter are merged into one level.
const MAX_COLUMNS: usize = 250;

/// The effects of all parameters on one metric.
#[derive(Clone, Debug)]
pub struct Effects {
    pub figure: Metric,
    /// A main effect for each parameter that varies, in the order of [`Parameter::varying`].
    pub parameters: Vec<Main>,
    /// The main effects, followed by the two-way interactions.
    pub terms: Vec<Term>,
    /// The share of the variance that is due to noise between repetitions; `None` without repetitions.
    pub noise: Option<f64>,
    /// The share of the variance that is due to interactions of three or more parameters. `None` with fewer
    /// than three parameters.
    pub others: Option<f64>,
}

/// The main effect of a parameter.
#[derive(Clone, Debug)]
pub struct Main {
    pub parameter: Parameter,
    /// The axis title: the parameter's name and unit.
    pub title: String,
    /// The parameter's values, in ascending order.
    pub levels: Vec<Level>,
}

/// One value of a parameter.
#[derive(Clone, Debug)]
pub struct Level {
    /// The value, formatted for display.
    pub label: String,
    /// The value in the unit of [`Main::title`]; `None` if it is not numeric.
    pub x: Option<f64>,
    /// The mean of the medians of the configurations with this value, averaged over all other parameters. If
    /// the grid has gaps, it is estimated by least squares.
    pub mean: f64,
    /// The medians of the configurations with this value.
    pub medians: Vec<f64>,
}

/// A main effect or a two-way interaction in the analysis of variance.
#[derive(Clone, Debug, PartialEq)]
pub struct Term {
    /// The one or two parameters of the term, as indices into [`Effects::parameters`].
    pub(crate) of: Vec<usize>,
    /// The share of the variance, from 0 to 1.
    pub share: f64,
    /// The result of the term's F test.
    pub verdict: FTest,
}

impl Term {
    /// Annotates `share`, the formatted share of the variance, with the result of the F test.
    pub fn explained(&self, share: &str) -> String {
        match self.verdict {
            FTest::Effect => share.to_owned(),
            FTest::Noise => format!("noise ({share})"),
            FTest::Untested => format!("{share}, not tested"),
            FTest::Confounded => "not separable".to_owned(),
        }
    }
}

/// The result of a term's F test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FTest {
    /// The effect is significant.
    Effect,
    /// The effect is not significant.
    Noise,
    /// There are no degrees of freedom left to estimate the noise.
    Untested,
    /// The term varies only together with other parameters, so its effect cannot be separated from theirs.
    Confounded,
}

/// The ok runs, grouped by their combination of parameter levels.
struct FactorialDesign {
    /// How many levels each parameter has.
    counts: Vec<usize>,
    /// The measured values, keyed by the level index of each parameter.
    cells: BTreeMap<Vec<usize>, Vec<f64>>,
}

impl Effects {
    /// Analyses each metric in [`Metric::LIMITED`], skipping those for which [`Effects::of`] returns `None`.
    pub fn all(series: &[Series<'_>]) -> Vec<Effects> {
        Metric::LIMITED
            .into_iter()
            .filter_map(|metric| Effects::of(series, metric))
            .collect()
    }

    /// Analyses the effects on `metric`. Returns `None` if fewer than two parameters vary among the ok runs,
    /// a value has no logarithm, or a non-numeric parameter has too many values.
    pub(crate) fn of(series: &[Series<'_>], metric: Metric) -> Option<Effects> {
        let records = series.iter().flat_map(|series| &series.records);
        let records: Vec<(&RunRecord, f64)> = records
            .filter_map(|&record| Some((record, metric.of(record)?)))
            .collect();
        if records
            .iter()
            .any(|(_, value)| metric.logarithm(*value).is_none())
        {
            return None;
        }
        let runs: Vec<&RunSpec> = records.iter().map(|(record, _)| &record.run).collect();
        let parameters = Parameter::varying(runs.iter().copied());
        if parameters.len() < 2 {
            return None;
        }
        let values: Vec<Levels<'_>> = parameters
            .iter()
            .map(|parameter| values(parameter, &runs))
            .collect();
        let max_count = max_levels(&values.iter().map(BTreeMap::len).collect::<Vec<_>>());
        // Non-numeric values have no meaningful order, so adjacent ones cannot be merged.
        if parameters
            .iter()
            .zip(&values)
            .any(|(parameter, values)| values.len() > max_count && !parameter.is_numeric(&runs))
        {
            return None;
        }
        let keys: Vec<Vec<&Option<ParameterValue>>> = values
            .iter()
            .map(|values| values.keys().collect())
            .collect();
        let levels: Vec<Vec<&RunSpec>> = values
            .iter()
            .map(|values| levels(values, max_count))
            .collect();
        let mut design = FactorialDesign {
            counts: levels.iter().map(Vec::len).collect(),
            cells: BTreeMap::new(),
        };
        for (record, value) in records {
            let key = parameters
                .iter()
                .zip(keys.iter().zip(&levels))
                .filter_map(|(parameter, (values, levels))| {
                    let index = values.binary_search(&&parameter.of(&record.run)).ok()?;
                    Some(index * levels.len() / values.len())
                })
                .collect();
            design.cells.entry(key).or_default().push(value);
        }
        let fitted = design
            .fits(&design.mains(), |cell| (1.0, median(cell)))
            .fit_all();
        let mut coefficients = fitted.coefficients.iter().copied();
        let average = coefficients.next().unwrap_or_default();
        let mut mains = Vec::new();
        for (index, (parameter, runs)) in parameters.into_iter().zip(levels).enumerate() {
            let mut deviations: Vec<f64> = coefficients.by_ref().take(runs.len() - 1).collect();
            deviations.push(-deviations.iter().sum::<f64>());

            let levels = runs
                .iter()
                .copied()
                .zip(deviations)
                .enumerate()
                .map(|(level, (run, deviation))| Level {
                    label: parameter.shown(run),
                    x: parameter.number(run),
                    mean: average + deviation,
                    medians: design.at(index, level).map(|cell| median(cell)).collect(),
                })
                .collect();
            mains.push(Main {
                title: parameter.axis_title(runs[0]),
                levels,
                parameter,
            });
        }
        Some(design.analysis_of_variance(metric, mains))
    }

    /// Returns the display name of a term, such as `a × b`.
    pub fn name(&self, term: &Term) -> String {
        term.of
            .iter()
            .map(|&index| self.parameters[index].parameter.words())
            .collect::<Vec<_>>()
            .join(" × ")
    }
}

/// The values of a parameter in ascending order, each with an example run.
type Levels<'a> = BTreeMap<Option<ParameterValue>, &'a RunSpec>;

fn values<'a>(parameter: &Parameter, runs: &[&'a RunSpec]) -> Levels<'a> {
    runs.iter().map(|run| (parameter.of(run), *run)).collect()
}

/// Returns the largest number of levels per parameter that fits in [`MAX_COLUMNS`]. `values` holds the number
/// of distinct values of each parameter.
fn max_levels(values: &[usize]) -> usize {
    let largest = values.iter().copied().max().unwrap_or(2).min(MAX_COLUMNS);
    (2..=largest)
        .rev()
        .find(|&max_count| column_count(values, max_count) <= MAX_COLUMNS)
        .unwrap_or(2)
}

/// Counts the columns of all main effects and interactions, if no parameter has more than `max_count` levels.
fn column_count(values: &[usize], max_count: usize) -> usize {
    let of = |count: &usize| (*count).min(max_count) - 1;
    let mains: usize = values.iter().map(of).sum();
    let squares: usize = values.iter().map(|count| of(count).pow(2)).sum();
    // The sum of products over all pairs is ((Σ a)² − Σ a²) / 2.
    mains + (mains * mains - squares) / 2
}

/// Merges adjacent values into at most `max_count` levels, and returns a run from the middle of each level.
fn levels<'a>(values: &Levels<'a>, max_count: usize) -> Vec<&'a RunSpec> {
    let (runs, count) = (
        values.values().copied().collect::<Vec<_>>(),
        values.len().min(max_count),
    );
    let first = |level: usize| (level * runs.len()).div_ceil(count);
    (0..count)
        .map(|level| runs[usize::midpoint(first(level), first(level + 1) - 1)])
        .collect()
}

/// The normal equations of a design, from which any subset of its terms can be fitted.
struct Fits {
    /// The column range of each term. Column 0 is the intercept.
    columns: Vec<Range<usize>>,
    equations: NormalEquations,
}

impl Fits {
    /// Fits the intercept and the terms with the given indices.
    fn fit(&self, terms: impl IntoIterator<Item = usize>) -> Explained {
        let columns = terms
            .into_iter()
            .flat_map(|term| self.columns[term].clone());
        self.equations
            .explained(&[0].into_iter().chain(columns).collect::<Vec<usize>>())
    }

    /// Returns, for each term, the sum of squares that it adds to the terms before it in `order`.
    fn sequential_squares(&self, order: &[usize]) -> Vec<f64> {
        let (mut squares, mut explained) = (vec![0.0; order.len()], 0.0);
        for (index, &term) in order.iter().enumerate() {
            let more = self.fit(order[..=index].iter().copied()).squares;
            squares[term] = (more - explained).max(0.0);
            explained = more;
        }
        squares
    }

    /// Fits the intercept and all terms.
    fn fit_all(&self) -> Explained {
        self.fit(0..self.columns.len())
    }
}

fn median(cell: &[f64]) -> f64 {
    Spread::of(cell.iter().copied()).map_or(f64::NAN, |spread| spread.median)
}

fn logarithms(metric: Metric, cell: &[f64]) -> Group {
    Group {
        x: 0.0,
        ys: cell
            .iter()
            .filter_map(|value| metric.logarithm(*value))
            .collect(),
    }
}

impl FactorialDesign {
    /// Returns one term per parameter: the main effects.
    fn mains(&self) -> Vec<Vec<usize>> {
        (0..self.counts.len()).map(|index| vec![index]).collect()
    }

    /// Returns the cells in which `parameter` has the given level.
    fn at(&self, parameter: usize, level: usize) -> impl Iterator<Item = &Vec<f64>> {
        self.cells
            .iter()
            .filter(move |(key, _)| key[parameter] == level)
            .map(|(_, cell)| cell)
    }

    /// Builds the normal equations for the intercept and `terms`. `value` maps the measurements in a cell to
    /// the cell's weight and its response value y.
    fn fits(&self, terms: &[Vec<usize>], value: impl Fn(&[f64]) -> (f64, f64)) -> Fits {
        let equations = NormalEquations::of(self.cells.iter().map(|(key, cell)| {
            let mut row = vec![1.0];
            terms
                .iter()
                .for_each(|term| row.extend(self.columns(term, key)));
            let (weight, y) = value(cell);
            (row, weight, y)
        }));
        let mut end = 1;
        let columns = terms.iter().map(|term| {
            let start = end;
            end += term
                .iter()
                .map(|&index| self.counts[index] - 1)
                .product::<usize>();
            start..end
        });
        Fits {
            columns: columns.collect(),
            equations,
        }
    }

    /// Returns a term's entries in the design matrix row of cell `key`. Uses effect coding: each level has
    /// its own column, except the last, which is −1 in all columns so that the effects sum to 0.
    fn columns(&self, term: &[usize], key: &[usize]) -> Vec<f64> {
        term.iter().fold(vec![1.0], |columns, &index| {
            let last = self.counts[index] - 1;
            let own = key[index];
            columns
                .iter()
                .flat_map(|column| {
                    (0..last).map(move |level| column * effect_code(own, level, last))
                })
                .collect()
        })
    }

    fn analysis_of_variance(&self, metric: Metric, parameters: Vec<Main>) -> Effects {
        let logs: Vec<Group> = self
            .cells
            .values()
            .map(|cell| logarithms(metric, cell))
            .collect();
        let all = Group {
            x: 0.0,
            ys: logs
                .iter()
                .flat_map(|group| group.ys.iter().copied())
                .collect(),
        };
        let total = all.squares();
        let within: f64 = logs.iter().map(Group::squares).sum();
        let degrees_of_freedom = all.ys.len() - logs.len();
        let mean = all.mean();
        let mut terms = self.mains();
        let mains = terms.len();
        terms.extend((0..mains).flat_map(|a| (a + 1..mains).map(move |b| vec![a, b])));
        let fits = self.fits(&terms, |cell| {
            (cell.len() as f64, logarithms(metric, cell).mean() - mean)
        });
        let together = fits.fit(0..mains);
        let gains = terms.iter().enumerate().map(|(index, term)| {
            let (less, more) = if index < mains {
                (
                    fits.fit((0..mains).filter(|other| *other != index)),
                    together.clone(),
                )
            } else {
                (together.clone(), fits.fit((0..mains).chain([index])))
            };
            (
                term.clone(),
                (more.squares - less.squares).max(0.0),
                more.rank - less.rank,
            )
        });
        let gains: Vec<(Vec<usize>, f64, usize)> = gains.collect();
        let error = if degrees_of_freedom > 0 {
            Some((within, degrees_of_freedom))
        } else {
            // Without repetitions, use the residual of the two-way model as the noise.
            let model = fits.fit_all();
            let left = logs.len().saturating_sub(model.rank);
            (left > 0).then(|| ((total - model.squares).max(0.0), left))
        };
        let share = |squares: f64| if total > 0.0 { squares / total } else { 0.0 };
        let mut order: Vec<usize> = (0..terms.len()).collect();
        order.sort_by(|&a, &b| {
            (a >= mains)
                .cmp(&(b >= mains))
                .then(gains[b].1.total_cmp(&gains[a].1))
        });
        let sequential = fits.sequential_squares(&order);
        let unexplained = (total - within - sequential.iter().sum::<f64>()).max(0.0);
        let tests = gains.len();
        Effects {
            figure: metric,
            parameters,
            noise: (degrees_of_freedom > 0).then(|| share(within)),
            others: (mains > 2).then(|| share(unexplained)),
            terms: gains
                .into_iter()
                .zip(sequential)
                .map(|((of, squares, freedom), own)| Term {
                    of,
                    share: share(own),
                    verdict: verdict((squares, freedom), error, tests),
                })
                .collect(),
        }
    }
}

/// Returns the entry in the column of `level` for a cell whose level is `own`.
fn effect_code(own: usize, level: usize, last: usize) -> f64 {
    if own == last {
        -1.0
    } else {
        f64::from(u8::from(own == level))
    }
}

/// Runs an F test of a sum of squares against `error`, with a Bonferroni correction for `tests` tests. Each
/// sum of squares comes with its degrees of freedom.
fn verdict((squares, freedom): (f64, usize), error: Option<(f64, usize)>, tests: usize) -> FTest {
    if freedom == 0 {
        return FTest::Confounded;
    }
    let Some((within, degrees_of_freedom)) = error else {
        return FTest::Untested;
    };
    let (freedom, degrees_of_freedom) = (freedom as f64, degrees_of_freedom as f64);
    let ratio = (squares / freedom) / (within / degrees_of_freedom);
    // Without noise the ratio is not finite. The `EPSILON` check below rejects mere rounding error.
    let p = if ratio.is_finite() {
        f_tail(ratio, (freedom, degrees_of_freedom))
    } else {
        0.0
    };
    if p * (tests as f64) < SIGNIFICANCE && squares > f64::EPSILON {
        FTest::Effect
    } else {
        FTest::Noise
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_evidence::options::value::ParameterValue;
    use chacha20::ChaCha8Rng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Returns a run with parameters `a`, `b` and `c`, and exp(`log`) messages per operation.
    fn run([a, b, c]: [usize; 3], repetition: u32, log: f64) -> RunRecord {
        example(100, repetition).with(|record| {
            let named = [("a", a), ("b", b), ("c", c)];
            record.run.parameters = named
                .map(|(name, value)| (name.to_owned(), ParameterValue::count(value)))
                .to_vec();
            record.metrics_mut().msgs_per_op = Some(log.exp());
        })
    }

    /// Returns a 3 × 2 × 2 grid whose logarithms follow `log`, plus noise with a standard deviation of 0.02.
    fn planted(seed: u64, log: impl Fn(f64, f64, f64) -> f64, repetitions: u32) -> Vec<RunRecord> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut noise = || 0.02 * ((0..12).map(|_| rng.random::<f64>()).sum::<f64>() - 6.0);
        let mut records = Vec::new();
        for (a, b, c) in (1..=3).flat_map(|a| [(a, 1, 1), (a, 1, 2), (a, 2, 1), (a, 2, 2)]) {
            for repetition in 1..=repetitions {
                let value = log(a as f64, b as f64, c as f64);
                records.push(run([a, b, c], repetition, 1.0 + value + noise()));
            }
        }
        records
    }

    /// Asserts that all of 100 seeds find `terms`, and that at most 10 find other terms as well.
    fn assert_found(terms: &[&str], log: impl Fn(f64, f64, f64) -> f64) {
        let seeds = 0..100;
        let found: Vec<Vec<String>> = seeds
            .map(|seed| found(&effects(&planted(seed, &log, 3))))
            .collect();
        let all = |found: &Vec<String>| {
            terms
                .iter()
                .all(|term| found.iter().any(|name| name == term))
        };
        assert!(found.iter().all(all), "{found:?}");
        let more = found
            .iter()
            .filter(|found| found.len() > terms.len())
            .count();
        assert!(
            more <= 10,
            "{more} of 100 have more effects, where 5 are expected"
        );
    }

    fn effects(records: &[RunRecord]) -> Effects {
        Effects::of(&Series::group(records), Metric::MsgsPerOp).unwrap()
    }

    /// Returns the names of the significant terms.
    fn found(effects: &Effects) -> Vec<String> {
        let terms = effects
            .terms
            .iter()
            .filter(|term| term.verdict == FTest::Effect);
        terms.map(|term| effects.name(term)).collect()
    }

    #[test]
    fn a_planted_main_effect_is_found_and_all_else_is_noise() {
        assert_found(&["a"], |a, _, _| 0.05 * a);
        let effects = effects(&planted(1, |a, _, _| 0.5 * a, 3));
        assert!(effects.terms[0].share > 0.98, "{:?}", effects.terms);
        let shares: f64 = effects.terms.iter().map(|term| term.share).sum();
        assert!((shares + effects.noise.unwrap() + effects.others.unwrap() - 1.0).abs() < 1e-9);
    }

    #[test]
    fn a_planted_interaction_is_found() {
        assert_found(&["b × c"], |_, b, c| 0.2 * (b - 1.5) * (c - 1.5));
        assert_found(&["a", "b", "a × b"], |a, b, _| {
            0.1 * a + 0.1 * b + 0.05 * a * b
        });
    }

    #[test]
    fn noise_alone_has_no_effects() {
        assert_found(&[], |_, _, _| 0.0);
    }

    #[test]
    fn values_are_averaged_over_the_other_parameters() {
        let effects = effects(&planted(1, |a, b, _| a.ln() + 0.2 * b, 1));
        let Level {
            label,
            x,
            mean,
            medians,
        } = &effects.parameters[0].levels[2];
        assert_eq!((label.as_str(), *x, medians.len()), ("3", Some(3.0), 4));
        let average = medians.iter().sum::<f64>() / 4.0;
        assert!((mean - average).abs() < 1e-9, "{mean} {average}");
    }

    #[test]
    fn a_grid_with_gaps_is_fitted() {
        let mut records = planted(1, |a, b, _| 0.5 * a + 0.4 * b, 2);
        records.retain(|record| {
            record.run.parameters[0].1 != ParameterValue::count(3)
                || record.run.parameters[1].1 == ParameterValue::count(2)
        });
        let effects = effects(&records);
        assert_eq!(found(&effects), ["a", "b"]);
        let means: Vec<f64> = effects.parameters[1]
            .levels
            .iter()
            .map(|level| level.mean)
            .collect();
        assert!(means[1] > 1.2 * means[0], "{means:?}");
    }

    #[test]
    fn shares_add_up_whichever_runs_are_missing() {
        for seed in 0..50 {
            let (mut records, mut rng) = (
                planted(seed, |_, b, c| b + b * c, 2),
                ChaCha8Rng::seed_from_u64(seed),
            );
            records.retain(|_| rng.random_bool(0.7));
            let effects = effects(&records);
            let shares = effects
                .terms
                .iter()
                .map(|term| term.share)
                .chain(effects.noise)
                .chain(effects.others);
            assert!((shares.sum::<f64>() - 1.0).abs() < 1e-9, "{effects:?}");
            assert!(
                effects.terms[0].share < 0.01,
                "`a` has no effect: {effects:?}"
            );
        }
    }

    #[test]
    fn without_repetitions_higher_combinations_are_the_noise_and_twins_are_confounded() {
        let single = effects(&planted(1, |a, _, _| 0.5 * a, 1));
        assert_eq!((found(&single), single.noise), (vec!["a".to_owned()], None));
        let twins: Vec<RunRecord> = (1..=3)
            .flat_map(|a| [1, 2].map(|repetition| run([a, a, 1], repetition, a as f64)))
            .collect();
        let verdicts: Vec<FTest> = effects(&twins)
            .terms
            .iter()
            .map(|term| term.verdict)
            .collect();
        assert_eq!(verdicts[..2], [FTest::Confounded; 2]);
    }

    #[test]
    fn many_values_are_gathered_in_levels() {
        let grid =
            (1..=600).flat_map(|a| [1, 2].map(|b| run([a, b, 1], 1, 1.0 + a as f64 / 200.0)));
        let effects = effects(&grid.collect::<Vec<_>>());
        let levels = &effects.parameters[0].levels;
        assert_eq!((levels.len(), effects.parameters[1].levels.len()), (125, 2));
        assert!(
            levels[0].x < Some(10.0) && levels[124].x > Some(590.0),
            "{levels:?}"
        );
        assert!(effects.terms[0].share > 0.99 && effects.terms[0].verdict == FTest::Effect);
        assert_eq!(max_levels(&[6, 3, 2]), 6);
    }

    #[test]
    fn one_parameter_is_not_analysed() {
        assert!(
            Effects::of(
                &Series::group(&[example(50, 1), example(100, 1)]),
                Metric::Max
            )
            .is_none()
        );
    }
}
