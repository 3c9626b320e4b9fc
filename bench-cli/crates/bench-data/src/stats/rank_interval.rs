//! A distribution-free confidence interval for the ratio between two samples.
//!
//! The interval spans all pairwise ratios between the samples, except for a few of the smallest and largest.
//! The Mann–Whitney test determines how many to drop: the interval contains exactly the factors that this
//! test would not reject. (E. L. Lehmann, *Nonparametrics: Statistical Methods Based on Ranks* (1975),
//! section 2.6, applied to logarithms.)

use super::distribution::normal_quantile;

/// The probability that the interval holds the true factor.
pub(crate) const CONFIDENCE: f64 = 0.95;
/// The largest number of pairs for which the exact distribution is computed, which takes quadratic time.
/// Larger samples use the normal approximation, whose error of half a rank is negligible at that size.
const MAX_EXACT_PAIRS: usize = 2_500;

/// Returns the confidence interval for the ratio of `numerators` to `denominators`, which must all be
/// positive. Returns `None` if the samples are too small to reach [`CONFIDENCE`].
pub fn ratio_interval(numerators: &[f64], denominators: &[f64]) -> Option<(f64, f64)> {
    let pairs = numerators
        .iter()
        .flat_map(|n| denominators.iter().map(move |d| n / d));
    let mut ratios: Vec<f64> = pairs.collect();
    ratios.sort_by(f64::total_cmp);
    let rank = rank(numerators.len(), denominators.len())?;
    Some((ratios[rank - 1], ratios[ratios.len() - rank]))
}

/// Returns the 1-based rank of the pairwise ratio at the interval's lower end, for samples of sizes `n` and
/// `m`.
fn rank(n: usize, m: usize) -> Option<usize> {
    let tail = (1.0 - CONFIDENCE) / 2.0;
    let rejected = if n * m > MAX_EXACT_PAIRS {
        let (pairs, all) = ((n * m) as f64, (n + m + 1) as f64);
        (pairs / 2.0 + normal_quantile(tail) * (pairs * all / 12.0).sqrt()) as usize
    } else {
        let mut probability = 0.0;
        let below = rank_sums(n, m).into_iter().take_while(|p| {
            probability += p;
            probability <= tail
        });
        below.count()
    };
    (rejected > 0).then_some(rejected)
}

/// Returns the null distribution of the Mann–Whitney U for samples of sizes `n` and `m`, indexed by U from 0
/// to `n · m`. U counts the pairs in which the first sample's value is larger.
///
/// The recurrence: the largest value is in the first sample with probability n/(n + m), and then wins `m`
/// pairs.
fn rank_sums(n: usize, m: usize) -> Vec<f64> {
    // `of[j]` is the distribution for samples of sizes i and j.
    let mut of: Vec<Vec<f64>> = vec![vec![1.0]; m + 1];
    for i in 1..=n {
        for j in 1..=m {
            let share = i as f64 / (i + j) as f64;
            let mut sums = vec![0.0; i * j + 1];
            for (u, p) in of[j].iter().enumerate() {
                sums[u + j] += share * p;
            }
            for (u, p) in of[j - 1].iter().enumerate() {
                sums[u] += (1.0 - share) * p;
            }
            of[j] = sums;
        }
    }
    of.swap_remove(m)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hollander and Wolfe, *Nonparametric Statistical Methods* (1973), p. 69; the interval is that of R's
    /// `exp(wilcox.test(log(x), log(y), conf.int = TRUE)$conf.int)`.
    #[test]
    fn the_interval_matches_r() {
        let x = [0.80, 0.83, 1.89, 1.04, 1.45, 1.38, 1.91, 1.64, 0.73, 1.46];
        let y = [1.15, 0.88, 0.90, 0.74, 1.21];
        let interval = |x, y| ratio_interval(x, y).unwrap();
        let (low, high) = interval(&x, &y);
        assert!(
            (low - 0.8595041).abs() < 1e-7 && (high - 1.9594595).abs() < 1e-7,
            "{low} {high}"
        );
        let (low, high) = interval(&x[..7], &y[..3]);
        assert!(
            (low - 0.7217391).abs() < 1e-7 && (high - 2.1477273).abs() < 1e-7,
            "{low} {high}"
        );
    }

    /// The rank is one more than the critical U in printed tables (two-sided, 5 %). For large samples, the
    /// reference is R's `qwilcox(0.025, n, m)`, which the approximation may miss by one.
    #[test]
    fn ranks_are_the_tables_critical_values() {
        for ((n, m), critical) in [
            ((3, 5), 0),
            ((3, 7), 1),
            ((4, 4), 0),
            ((5, 10), 8),
            ((7, 7), 8),
            ((10, 10), 23),
            ((20, 20), 127),
        ] {
            assert_eq!(rank(n, m), Some(critical + 1), "{n}, {m}");
            assert_eq!(rank(m, n), Some(critical + 1), "{m}, {n}");
        }
        assert!(rank(60, 70).unwrap().abs_diff(1_681) <= 1);
    }

    #[test]
    fn too_few_runs_have_no_interval() {
        assert_eq!(ratio_interval(&[1.0, 2.0, 3.0], &[1.0, 2.0, 3.0]), None);
        assert_eq!(ratio_interval(&[], &[1.0]), None);
    }

    #[test]
    fn a_factor_is_found() {
        let before: Vec<f64> = (0..15).map(|i| 100.0 + f64::from(i % 5)).collect();
        let after: Vec<f64> = before.iter().map(|value| 1.2 * value).collect();
        let (low, high) = ratio_interval(&after, &before).unwrap();
        assert!(
            1.15 < low && low < 1.2 && 1.2 < high && high < 1.25,
            "{low} {high}"
        );
    }
}
