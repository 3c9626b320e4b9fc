//! Groups samples by x, to estimate noise from repetitions.

/// Samples grouped by x, in ascending order of x.
#[derive(Clone, Debug, PartialEq)]
pub struct Groups(Vec<Group>);

/// The samples at one x.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// The value on the horizontal axis.
    pub x: f64,
    /// The values measured at `x`, in input order.
    pub ys: Vec<f64>,
}

impl Group {
    pub fn mean(&self) -> f64 {
        self.ys.iter().sum::<f64>() / self.ys.len() as f64
    }

    /// Returns the sum of squared deviations from the mean.
    pub fn squares(&self) -> f64 {
        let mean = self.mean();
        self.ys.iter().map(|y| (y - mean).powi(2)).sum()
    }

    /// Returns the sample standard deviation, or `None` with fewer than two values.
    pub fn deviation(&self) -> Option<f64> {
        (self.ys.len() > 1).then(|| (self.squares() / (self.ys.len() - 1) as f64).sqrt())
    }
}

impl Groups {
    /// Groups `(x, y)` pairs by x.
    pub fn of(points: &[(f64, f64)]) -> Groups {
        let mut sorted = points.to_vec();
        sorted.sort_by(|a, b| a.0.total_cmp(&b.0));
        let groups = sorted.chunk_by(|a, b| a.0 == b.0);
        Groups(
            groups
                .map(|group| Group {
                    x: group[0].0,
                    ys: group.iter().map(|p| p.1).collect(),
                })
                .collect(),
        )
    }

    /// Returns the groups in ascending order of x.
    pub fn as_slice(&self) -> &[Group] {
        &self.0
    }

    /// Returns the group at `x` and its neighbour on each side.
    pub fn around(&self, x: f64) -> Groups {
        let index = self.0.partition_point(|group| group.x < x);
        let end = (index + 2).min(self.0.len());
        Groups(self.0[index.saturating_sub(1).min(end)..end].to_vec())
    }

    /// Returns only the group at `index`.
    pub fn alone(&self, index: usize) -> Groups {
        Groups(vec![self.0[index].clone()])
    }

    /// Returns the within-group degrees of freedom: the number of samples minus the number of groups.
    pub fn degrees_of_freedom(&self) -> usize {
        self.0.iter().map(|group| group.ys.len() - 1).sum()
    }

    /// Returns the sum of squares within groups.
    pub fn pure_error(&self) -> f64 {
        self.0.iter().map(Group::squares).sum()
    }

    /// Returns the pooled coefficient of variation (standard deviation / mean), or `None` without
    /// repetitions. Ignores groups whose mean is 0.
    ///
    /// The noise is relative because latencies and message counts vary in proportion to their size.
    pub fn relative_noise(&self) -> Option<f64> {
        let sized = || self.0.iter().filter(|group| group.mean() != 0.0);
        let squares: f64 = sized()
            .map(|group| group.squares() / group.mean().powi(2))
            .sum();
        let repeated: usize = sized().map(|group| group.ys.len() - 1).sum();
        (self.degrees_of_freedom() > 0).then(|| (squares / repeated.max(1) as f64).sqrt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repetitions_are_gathered_and_their_noise_pooled() {
        let groups = Groups::of(&[
            (2.0, 20.0),
            (1.0, 9.0),
            (2.0, 20.0),
            (1.0, 11.0),
            (3.0, 5.0),
        ]);
        assert_eq!(
            groups.as_slice()[0],
            Group {
                x: 1.0,
                ys: vec![9.0, 11.0]
            }
        );
        assert_eq!((groups.degrees_of_freedom(), groups.pure_error()), (2, 2.0));
        // The squares are 0.1² + 0.1² and 0, over 2 degrees of freedom.
        assert!((groups.relative_noise().unwrap() - 0.1).abs() < 1e-12);
        let xs = |x| {
            groups
                .around(x)
                .as_slice()
                .iter()
                .map(|group| group.x)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            (xs(1.0), xs(2.0), xs(3.0)),
            (vec![1.0, 2.0], vec![1.0, 2.0, 3.0], vec![2.0, 3.0])
        );
        assert_eq!(Groups::of(&[(1.0, 2.0), (2.0, 3.0)]).relative_noise(), None);
    }
}
