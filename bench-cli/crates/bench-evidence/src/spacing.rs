//! Round step sizes and evenly spaced samples.

/// Returns the largest of …, 0.5, 1, 2, 5, 10, 20, … that is at most `step`.
pub fn round_down(step: f64) -> f64 {
    let power = 10_f64.powf(step.log10().floor());
    [5.0, 2.0]
        .into_iter()
        .find(|digit| digit * power <= step)
        .unwrap_or(1.0)
        * power
}

/// Returns up to `max` evenly spaced indices in `0..count`, including both ends. `max` must be at least 2.
pub fn evenly_spaced(count: usize, max: usize) -> Vec<usize> {
    if count <= max {
        return (0..count).collect();
    }
    let gaps = max - 1;
    (0..max)
        .map(|index| (index * (count - 1) + gaps / 2) / gaps)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ends_are_there_and_gaps_are_nearly_equal() {
        assert_eq!(evenly_spaced(0, 5), Vec::<usize>::new());
        assert_eq!(evenly_spaced(4, 5), [0, 1, 2, 3]);
        assert_eq!(evenly_spaced(6, 5), [0, 1, 3, 4, 5]);
        assert_eq!(evenly_spaced(12, 5), [0, 3, 6, 8, 11]);
        assert_eq!(evenly_spaced(12, 2), [0, 11]);
    }
}
