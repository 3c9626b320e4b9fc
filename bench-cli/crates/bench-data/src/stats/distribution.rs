//! Quantiles and tails of the normal distribution, of Student's t, of F and of the hypergeometric distribution.

use std::cell::RefCell;

use rustc_hash::FxHashMap;
use statrs::distribution::{
    ContinuousCDF as _, DiscreteCDF as _, FisherSnedecor, Hypergeometric, Normal, StudentsT,
};

/// Returns the inverse CDF of the standard normal distribution.
pub(crate) fn normal_quantile(probability: f64) -> f64 {
    Normal::standard().inverse_cdf(probability)
}

/// Returns the inverse CDF of Student's t distribution. `degrees_of_freedom` must be positive.
pub fn t_quantile(probability: f64, degrees_of_freedom: f64) -> f64 {
    const MAX_KNOWN: usize = 1024;
    thread_local! {
        /// Finding a quantile takes many iterations, and each row of a table asks for the same few.
        static KNOWN: RefCell<FxHashMap<[u64; 2], f64>> = RefCell::default();
    }
    KNOWN.with_borrow_mut(|known| {
        if known.len() >= MAX_KNOWN {
            known.clear();
        }
        let entry = known.entry([probability, degrees_of_freedom].map(f64::to_bits));
        *entry.or_insert_with(|| students_t(degrees_of_freedom).inverse_cdf(probability))
    })
}

/// Returns the two-sided p-value of `t` under Student's t distribution. `degrees_of_freedom` must be
/// positive.
pub fn t_two_sided(t: f64, degrees_of_freedom: f64) -> f64 {
    2.0 * students_t(degrees_of_freedom).sf(t.abs())
}

/// Returns the upper tail probability of `f` under the F distribution. Both degrees of freedom must be
/// positive.
pub fn f_tail(f: f64, (between, within): (f64, f64)) -> f64 {
    FisherSnedecor::new(between, within)
        .expect("degrees of freedom are above 0")
        .sf(f)
}

/// Returns the one-sided p-value of Fisher's exact test that hits are more frequent in `after`. Each sample is its
/// numbers of hits and of misses.
pub fn fisher_exact(before: (usize, usize), after: (usize, usize)) -> f64 {
    let [hits, draws] = [before.0 + after.0, after.0 + after.1].map(|count| count as u64);
    let all = (before.0 + before.1) as u64 + draws;
    let distribution = Hypergeometric::new(all, hits, draws).expect("hits and draws are among all");
    after
        .0
        .checked_sub(1)
        .map_or(1.0, |fewer| distribution.sf(fewer as u64))
}

/// Sums independent estimates of variance, each with its degrees of freedom. Returns the sum, and its degrees of
/// freedom by the equation of Welch and Satterthwaite.
pub(crate) fn satterthwaite(terms: &[(f64, f64)]) -> (f64, f64) {
    let sum: f64 = terms.iter().map(|(variance, _)| variance).sum();
    let spread: f64 = terms
        .iter()
        .map(|(variance, degrees)| variance.powi(2) / degrees)
        .sum();
    (
        sum,
        if spread > 0.0 {
            (sum.powi(2) / spread).max(1.0)
        } else {
            1.0
        },
    )
}

fn students_t(degrees_of_freedom: f64) -> StudentsT {
    StudentsT::new(0.0, 1.0, degrees_of_freedom).expect("degrees of freedom are above 0")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_and_tails_match_r() {
        // qnorm(0.025)
        assert!((normal_quantile(0.025) + 1.95996398454005).abs() < 1e-9);
        // qt(0.975, 4); 2 * pt(-3, 5); pf(4, 3, 7, lower.tail = FALSE)
        assert!((t_quantile(0.975, 4.0) - 2.776445105198).abs() < 1e-9);
        assert!((t_two_sided(-3.0, 5.0) - 0.03009924789746).abs() < 1e-12);
        assert!((f_tail(4.0, (3.0, 7.0)) - 0.0596308221512).abs() < 1e-10);
        // The lady tasting tea, with three of four cups right: 17 of 70.
        assert!((fisher_exact((1, 3), (3, 1)) - 17.0 / 70.0).abs() < 1e-10);
    }
}
