//! Finds the few runs whose latency is far above what the other runs suggest.
//!
//! A run is compared with its repetitions, or else with its neighbours. Its distance from a fitted line would not do:
//! an outlier pulls least squares towards itself, and a bend is far from any line. `results/statistics.md` has the
//! error rates.

use super::groups::{Group, Groups};
use super::theil_sen::TheilSen;

/// An outlier is more than this multiple of the expected latency.
const MIN_FACTOR: f64 = 2.5;
/// On a logarithmic scale, an outlier is also this many standard deviations of the other runs too high.
const MIN_DEVIATIONS: f64 = 6.0;
/// Latencies of a few milliseconds multiply by rounding and scheduling alone.
const MIN_EXCESS_MS: f64 = 20.0;
/// Among fewer runs, any one could be the exception.
const MIN_RUNS: usize = 4;
/// If more than one in this many runs is slow, slow runs are normal for the node.
const MIN_RUNS_PER_OUTLIER: usize = 5;

/// Returns the outliers among `(x, latency in milliseconds)` pairs, the highest first. `robust` is their line.
pub fn find(points: &[(f64, f64)], robust: TheilSen) -> Vec<(f64, f64)> {
    if points.len() < MIN_RUNS {
        return Vec::new();
    }

    let groups = Groups::of(points);
    let suspects = above_expectation(groups.as_slice(), robust, MIN_FACTOR);
    let max_outliers = (points.len() / MIN_RUNS_PER_OUTLIER).max(1);
    if suspects.is_empty() || suspects.len() > max_outliers {
        return Vec::new();
    }

    let mut others = points.to_vec();
    others.retain(|point| !suspects.contains(point));
    let noise = Groups::of(&others).relative_noise().unwrap_or(0.0);
    let factor = (MIN_DEVIATIONS * noise).exp().max(MIN_FACTOR);

    let mut outliers = above_expectation(groups.as_slice(), robust, factor);
    outliers.sort_by(|a, b| b.1.total_cmp(&a.1));
    outliers
}

/// Returns the points that have more than `factor` times the expected latency.
fn above_expectation(groups: &[Group], robust: TheilSen, factor: f64) -> Vec<(f64, f64)> {
    let mut points = Vec::new();
    for (index, group) in groups.iter().enumerate() {
        let Some(expected) = expected_latency(groups, index, robust) else {
            continue;
        };
        let threshold = (factor * expected).max(expected + MIN_EXCESS_MS);
        let slow = group.ys.iter().filter(|&&y| y > threshold);
        points.extend(slow.map(|&y| (group.x, y)));
    }
    points
}

/// Estimates the latency of the group at `index`, erring on the high side. Returns `None` without enough evidence.
fn expected_latency(groups: &[Group], index: usize, robust: TheilSen) -> Option<f64> {
    let group = &groups[index];
    if group.ys.len() > 1 {
        // The line keeps a lucky run from making its ordinary repetition an outlier.
        return Some(lower_median(group).max(robust.intercept + robust.slope * group.x));
    }

    match (&groups[..index], &groups[index + 1..]) {
        ([.., before], [after, ..]) => Some(lower_median(before).max(lower_median(after))),
        ([], [near, far, ..]) | ([.., far, near], []) => extrapolate(group.x, near, far),
        _ => None,
    }
}

/// Estimates the latency at an end of the grid. If it rises towards that end, it may be proportional to x or to 1/x.
fn extrapolate(x: f64, near: &Group, far: &Group) -> Option<f64> {
    let latency = lower_median(near);
    if latency <= lower_median(far) {
        return Some(latency);
    }

    let ratio = x / near.x;
    (ratio > 0.0).then(|| latency * ratio.max(ratio.recip()))
}

/// Returns the median, or the lower of the two middle values, so that one slow run of two has no effect.
fn lower_median(group: &Group) -> f64 {
    let mut ys = group.ys.clone();
    ys.sort_by(f64::total_cmp);
    ys[(ys.len() - 1) / 2]
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use chacha20::ChaCha8Rng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const TIMEOUTS: [f64; 6] = [50.0, 100.0, 150.0, 300.0, 500.0, 800.0];
    /// A line, a constant, a bend and a hyperbola.
    const SHAPES: [fn(f64) -> f64; 4] = [
        |x| 3.0 * x + 480.0,
        |_| 400.0,
        |x| 4.0 * x.max(150.0),
        |x| 100.0 + 100_000.0 / x,
    ];
    const SWEEPS: usize = 1000;

    fn outliers(points: &[(f64, f64)]) -> Vec<(f64, f64)> {
        find(points, TheilSen::fit(points).unwrap())
    }

    #[test]
    fn a_single_run_is_found_at_every_timeout() {
        for count in 4..=TIMEOUTS.len() {
            for index in 0..count {
                let mut points = TIMEOUTS.map(|x| (x, SHAPES[0](x)));
                points[index].1 = 18_460.0;
                assert_eq!(outliers(&points[..count]), [points[index]]);
            }
        }
    }

    #[test]
    fn curves_steps_and_tiny_latencies_have_none() {
        for points in [
            [(1.0, 3753.0), (2.0, 1213.0), (4.0, 722.0), (16.0, 416.0)],
            [(1.0, 11.0), (10.0, 20.0), (100.0, 110.0), (5e3, 5010.0)],
            [(50.0, 100.0), (60.0, 100.0), (70.0, 900.0), (800.0, 900.0)],
            [(50.0, 100.0), (60.0, 110.0), (70.0, 9e3), (70.0, 9100.0)],
            [(50.0, 0.0), (60.0, 9.0), (70.0, 0.0), (80.0, 1.0)],
        ] {
            assert_eq!(outliers(&points), [], "{points:?}");
        }
    }

    /// Draws a sweep with log-normal noise, by the Box–Muller transform.
    fn draw_sweep(seed: usize, runs: usize, noise: f64) -> Vec<(f64, f64)> {
        let mut draws = ChaCha8Rng::seed_from_u64(seed as u64);
        let shape = SHAPES[seed % SHAPES.len()];

        let mut points = Vec::new();
        for x in TIMEOUTS.repeat(runs) {
            let radius = (-2.0 * (1.0 - draws.random::<f64>()).ln()).sqrt();
            let normal = radius * (TAU * draws.random::<f64>()).cos();
            points.push((x, shape(x) * (noise * normal).exp()));
        }
        points
    }

    /// Counts the sweeps in which a run that is `factor` times too slow goes unnoticed.
    fn count_misses(runs: usize, noise: f64, factor: f64) -> usize {
        let mut misses = 0;
        for seed in 0..SWEEPS {
            let mut points = draw_sweep(seed, runs, noise);
            let index = seed / SHAPES.len() % points.len();
            points[index].1 *= factor;
            misses += usize::from(!outliers(&points).contains(&points[index]));
        }
        misses
    }

    #[test]
    #[ignore = "measures error rates; run it with make statistical"]
    fn statistical_outliers_are_rarely_missed_or_invented() {
        for runs in [1, 2, 3, 10] {
            for (noise, max_false_alarms, max_misses) in
                [(0.05, 0, 0), (0.15, 10, 10), (0.3, 80, 250)]
            {
                let false_alarms = (0..SWEEPS)
                    .filter(|&seed| !outliers(&draw_sweep(seed, runs, noise)).is_empty())
                    .count();
                let misses = [3.0, 5.0, 10.0].map(|factor| count_misses(runs, noise, factor));

                println!(
                    "{runs} runs, noise {noise}: {false_alarms} false alarms, {misses:?} misses"
                );
                assert!(false_alarms <= max_false_alarms && misses[2] <= max_misses);
            }
        }
    }
}
