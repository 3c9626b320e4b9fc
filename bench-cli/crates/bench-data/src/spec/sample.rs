//! A space-filling subset of a grid that is too large to be measured whole.
//!
//! The points follow a Sobol sequence with Owen's scrambling: any number of its first points spreads evenly
//! over the values of each parameter, and of each pair of them. A larger sample with the same seed holds the
//! smaller one, so that a sweep can be extended. (I. M. Sobol, 1967; A. B. Owen, "Randomly permuted
//! (t,m,s)-nets and (t,s)-sequences", 1995; the sequence is that of the crate `sobol_burley`.)

use std::collections::BTreeSet;

/// The number of points that `sobol_burley` can generate.
const MAX_SOBOL_POINTS: u32 = 1 << 16;

/// Picks `count` points from a grid, or all points if the grid has no more than `count`. `lengths` is the
/// number of values on each axis. Returns the row-major indices of the points in ascending order.
pub fn sample(lengths: &[usize], count: usize, seed: u64) -> Vec<usize> {
    let all: usize = lengths.iter().product();
    if count >= all {
        return (0..all).collect();
    }
    let seed = (seed ^ (seed >> 32)) as u32;
    let sequence = (0..MAX_SOBOL_POINTS).map(|point| sobol_index(lengths, point, seed));
    let mut chosen = BTreeSet::new();
    // If the sample covers nearly all of a large grid, the Sobol sequence may yield too few distinct points.
    // Take the remaining ones in index order.
    for index in sequence.chain(0..all) {
        chosen.insert(index);
        if chosen.len() == count {
            break;
        }
    }
    chosen.into_iter().collect()
}

/// Converts a row-major grid index to one value index per axis.
pub fn coordinates(lengths: &[usize], index: usize) -> Vec<usize> {
    let (mut rest, mut point) = (index, vec![0; lengths.len()]);
    for (along, length) in point.iter_mut().zip(lengths).rev() {
        *along = rest % length;
        rest /= length;
    }
    point
}

/// Maps the Sobol sequence's `point` to a row-major grid index. Single-valued axes use no Sobol dimension.
fn sobol_index(lengths: &[usize], point: u32, seed: u32) -> usize {
    let mut dimensions = 0..sobol_burley::NUM_DIMENSIONS;
    lengths.iter().fold(0, |index, &length| {
        let share = match length {
            1 => 0.0,
            _ => dimensions.next().map_or(0.0, |dimension| {
                sobol_burley::sample(point, dimension, seed)
            }),
        };
        index * length + ((f64::from(share) * length as f64) as usize).min(length - 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_axis_changes_fastest() {
        let points: Vec<Vec<usize>> = (0..6).map(|index| coordinates(&[2, 1, 3], index)).collect();
        assert_eq!(
            points,
            [
                [0, 0, 0],
                [0, 0, 1],
                [0, 0, 2],
                [1, 0, 0],
                [1, 0, 1],
                [1, 0, 2]
            ]
        );
    }

    #[test]
    fn values_are_evenly_used_and_pairs_too() {
        let lengths = [8, 1, 8, 8];
        let indices = sample(&lengths, 64, 7);
        assert_eq!(indices, sample(&lengths, 64, 7));
        assert_ne!(indices, sample(&lengths, 64, 8));
        for axis in [1, 8, 64] {
            let of_value = |value| {
                indices
                    .iter()
                    .filter(|index| *index / axis % 8 == value)
                    .count()
            };
            assert!(
                (0..8).all(|value| (6..=10).contains(&of_value(value))),
                "{indices:?}"
            );
        }
        let pairs: BTreeSet<usize> = indices.iter().map(|index| index % 64).collect();
        assert!(
            pairs.len() > 40,
            "{} of 64 pairs; 40 are expected of chance",
            pairs.len()
        );
    }

    #[test]
    fn a_larger_sample_holds_the_smaller_one() {
        let of = |count| {
            sample(&[5, 4, 3], count, 3)
                .into_iter()
                .collect::<BTreeSet<_>>()
        };
        assert!(
            (1..60).all(|count| of(count).len() == count && of(count).is_subset(&of(count + 1)))
        );
        assert_eq!(of(60), (0..60).collect());
        assert_eq!(of(1000).len(), 60);
    }

    #[test]
    fn nearly_all_of_a_large_grid_are_as_many_as_asked_for() {
        assert_eq!(sample(&[300, 300], 89_999, 1).len(), 89_999);
    }
}
