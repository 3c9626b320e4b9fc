//! Estimates how high a metric gets, from a few runs that may fall into groups.
//!
//! If the timers of a tree line up, a run is a third faster. Such a run would inflate a standard deviation, although
//! it is no sign of slow ones. So only the slowest group of runs sets the level and the noise.

use std::f64::consts::SQRT_2;

use super::groups::{Group, Groups};

/// The smallest relative gap between two groups of runs.
const MIN_GAP: f64 = 0.08;

/// The relative standard deviation to assume until repetitions have measured it. It counts as one of them.
const PRIOR_NOISE: f64 = 0.02;

/// The number of standard deviations between the level and the ceiling.
const DEVIATIONS: f64 = 3.2;

/// Configurations whose levels differ by up to this factor are taken to have the same noise.
const MAX_POOLED_RATIO: f64 = 2.0;

/// A slow group at one batch timeout is expected at others within this factor too.
const MAX_GROUP_REACH: f64 = 2.0;

/// Returns, for each configuration, the value that a further run should stay below. It is infinite without `runs`.
///
/// `bias` is a relative error that is independent of the noise. For a latency, each of `lines` lists the indices of
/// configurations that differ only in their batch timeout, with those timeouts.
pub fn ceilings(runs: &[Vec<f64>], bias: f64, lines: &[Vec<(usize, f64)>]) -> Vec<f64> {
    let groups = SlowGroup::of_each(runs);
    let mut ceilings: Vec<f64> = groups
        .iter()
        .map(|group| {
            group.as_ref().map_or(f64::INFINITY, |group| {
                group.ceiling(groups.iter().flatten(), bias)
            })
        })
        .collect();
    for line in lines {
        allow_for_unseen_groups(line, &groups, &mut ceilings);
    }
    ceilings
}

/// Raises the ceiling of a latency whose few runs may all have been fast, to that of a neighbour with both groups.
/// Latency falls at most in proportion to the batch timeout. `line` has indices into the other two, with their timeouts.
fn allow_for_unseen_groups(
    line: &[(usize, f64)],
    groups: &[Option<SlowGroup>],
    ceilings: &mut [f64],
) {
    let (both, single): (Vec<_>, Vec<_>) = line.iter().copied().partition(|(index, _)| {
        groups[*index]
            .as_ref()
            .is_some_and(|group| group.has_faster)
    });
    for (index, timeout) in single {
        for &(neighbour, its_timeout) in &both {
            let ratio = timeout / its_timeout;
            if (MAX_GROUP_REACH.recip()..=MAX_GROUP_REACH).contains(&ratio) {
                ceilings[index] = ceilings[index].max(ceilings[neighbour] * ratio.min(1.0));
            }
        }
    }
}

/// The slowest group among the runs of one configuration.
#[derive(Clone, Debug)]
struct SlowGroup {
    /// Descending.
    group: Group,
    /// Whether faster runs were left out.
    pub(crate) has_faster: bool,
}

impl SlowGroup {
    /// Finds the slow group of each configuration that has runs. A gap must exceed the pooled noise.
    /// Otherwise the slower of two noisy runs would set the level, and the noise would count twice.
    pub(crate) fn of_each(runs: &[Vec<f64>]) -> Vec<Option<SlowGroup>> {
        let narrow: Vec<_> = runs
            .iter()
            .map(|values| SlowGroup::new(values.clone(), MIN_GAP))
            .collect();
        let recut = |(values, own): (&Vec<f64>, &Option<SlowGroup>)| {
            let explained = DEVIATIONS * SQRT_2 * own.as_ref()?.noise(narrow.iter().flatten());
            SlowGroup::new(values.clone(), explained.max(MIN_GAP))
        };
        runs.iter().zip(&narrow).map(recut).collect()
    }

    /// Cuts `values` at the first gap above `min_gap` that is twice as wide as the range above it.
    fn new(mut values: Vec<f64>, min_gap: f64) -> Option<SlowGroup> {
        values.sort_by(|a, b| b.total_cmp(a));
        let highest = *values.first()?;
        let cut = values.windows(2).position(|pair| {
            pair[0] - pair[1] > (min_gap * highest).max(2.0 * (highest - pair[0]))
        });
        values.truncate(cut.map_or(values.len(), |index| index + 1));
        Some(SlowGroup {
            group: Group { x: 0.0, ys: values },
            has_faster: cut.is_some(),
        })
    }

    pub(crate) fn level(&self) -> f64 {
        self.group.mean()
    }

    /// Returns the value that a further run should stay below. The noise is pooled over the similar ones of `all`,
    /// which includes this group. `bias` is a relative error that is independent of the noise.
    pub(crate) fn ceiling<'a>(&self, all: impl Iterator<Item = &'a SlowGroup>, bias: f64) -> f64 {
        let margin = (DEVIATIONS * self.noise(all)).hypot(bias);
        (self.level() * (1.0 + margin)).max(self.group.ys[0] * (1.0 + bias / 2.0))
    }

    fn noise<'a>(&self, all: impl Iterator<Item = &'a SlowGroup>) -> f64 {
        let level = self.level();
        let similar = all.filter(|other| {
            (level / MAX_POOLED_RATIO..=level * MAX_POOLED_RATIO).contains(&other.level())
        });
        let points = similar
            .zip(0..)
            .flat_map(|(other, index)| other.group.ys.iter().map(move |y| (f64::from(index), *y)));
        let groups = Groups::of(&points.collect::<Vec<_>>());
        let (weight, measured) = (
            groups.degrees_of_freedom() as f64,
            groups.relative_noise().unwrap_or_default(),
        );
        ((PRIOR_NOISE.powi(2) + weight * measured.powi(2)) / (1.0 + weight)).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ceiling(values: &[f64]) -> f64 {
        let group = SlowGroup::of_each(&[values.to_vec()]).remove(0).unwrap();
        group.ceiling([&group].into_iter(), 0.0)
    }

    #[test]
    fn a_gap_separates_groups_only_among_quiet_runs() {
        let has_faster = |others: [f64; 4]| {
            SlowGroup::of_each(&[vec![872.0, 977.0], others.to_vec()])[0]
                .as_ref()
                .unwrap()
                .has_faster
        };
        assert!(has_faster([700.0, 705.0, 710.0, 715.0]));
        assert!(!has_faster([660.0, 700.0, 730.0, 770.0]));
    }

    #[test]
    fn a_fast_run_does_not_raise_the_ceiling_but_a_slow_one_does() {
        assert_eq!(ceiling(&[652.0, 954.0, 947.0]), ceiling(&[954.0, 947.0]));
        assert!(ceiling(&[652.0, 954.0, 660.0]) > 1000.0);
        assert!(ceiling(&[850.0, 900.0, 950.0]) > 1000.0);
    }
}
