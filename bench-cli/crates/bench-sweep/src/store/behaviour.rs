//! Decides whether a node still behaves as it did, by the figures of a run that is made again.
//!
//! The first repetition is exact. If its figures differ, *variations* of the run show how much the node differs by chance.
//! They have the same operations, but other random numbers for the node, and a clock that starts up to a second later.
//!
//! | today's figures | the node |
//! |---|---|
//! | those of any repetition are within [`NEGLIGIBLE`] of known ones | is unchanged |
//! | known ones lie among those of the variations | is unchanged |
//! | the variations repeat each other, or scatter far from all known figures | has changed |

use bench_analysis::compare::NEGLIGIBLE;

/// Fewer variations say too little about their scatter.
const MIN_VARIATIONS: usize = 3;
/// If this many variations are equal, the node makes no use of chance.
const EQUAL_VARIATIONS: usize = 5;
const MAX_VARIATIONS: usize = 8;

/// Within this many standard deviations, a figure needs no further variation.
const USUAL_DEVIATIONS: f64 = 2.0;
/// The 99.5 % prediction interval of eight values: Student's t of 4.03, times √(1 + 1/8).
const MAX_DEVIATIONS: f64 = 4.27;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Behaviour {
    Unchanged,
    Changed,
    /// No run could be repeated.
    Unknown,
}

/// The figures of one run. Runs that are compared have the same figures in the same order.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sample {
    pub(crate) figures: Vec<f64>,
    pub(crate) has_failed: bool,
}

impl Sample {
    pub(crate) fn is_close_to(&self, known: &Sample) -> bool {
        let mut pairs = self.figures.iter().zip(&known.figures);
        self.has_failed == known.has_failed && pairs.all(|(today, known)| is_close(*today, *known))
    }
}

fn is_close(today: f64, known: f64) -> bool {
    (today - known).abs() <= NEGLIGIBLE * known
}

/// Compares the `known` runs with those of `today`: the exact repetition, and then its variations. Takes no more of them
/// than it needs.
pub(crate) fn compare(known: &[Sample], mut today: impl Iterator<Item = Sample>) -> Behaviour {
    // The first may have met a cold cache, so it does not count for the scatter.
    match today.next() {
        Some(first) if known.iter().any(|known| first.is_close_to(known)) => {
            return Behaviour::Unchanged;
        }
        Some(_) => {}
        None => return Behaviour::Unknown,
    }

    let mut variations: Vec<Sample> = Vec::new();
    for variation in today.take(MAX_VARIATIONS) {
        if known.iter().any(|known| variation.is_close_to(known)) {
            return Behaviour::Unchanged;
        }
        variations.push(variation);

        let limit = match variations.len() {
            ..MIN_VARIATIONS => continue,
            MAX_VARIATIONS => MAX_DEVIATIONS,
            _ => USUAL_DEVIATIONS,
        };
        if known
            .iter()
            .any(|known| is_among(known, &variations, limit))
        {
            return Behaviour::Unchanged;
        }
        if variations.len() == EQUAL_VARIATIONS
            && variations.iter().all(|other| *other == variations[0])
        {
            break;
        }
    }
    // In doubt, a needless version is better than a missed change.
    Behaviour::Changed
}

/// Returns whether each figure of `known` is within `limit` standard deviations of the mean of the `variations`.
fn is_among(known: &Sample, variations: &[Sample], limit: f64) -> bool {
    // A failed run ends early, so its figures would only widen the scatter.
    let mut alike: Vec<&Sample> = variations.iter().collect();
    alike.retain(|variation| variation.has_failed == known.has_failed);
    if 2 * alike.len() <= variations.len() {
        return false;
    }

    let count = alike.len() as f64;
    known.figures.iter().enumerate().all(|(index, &known)| {
        let values = alike.iter().map(|variation| variation.figures[index]);
        let mean = values.clone().sum::<f64>() / count;
        let variance = values.map(|value| (value - mean).powi(2)).sum::<f64>() / (count - 1.0);
        is_close(mean, known) || (mean - known).abs() <= limit * variance.sqrt()
    })
}

#[cfg(test)]
mod tests {
    use std::hash::{DefaultHasher, Hasher as _};

    use super::*;

    fn sample(figure: f64) -> Sample {
        Sample {
            figures: vec![figure],
            has_failed: false,
        }
    }

    #[test]
    fn only_a_difference_beyond_chance_is_a_change() {
        for (today, behaviour, runs) in [
            (&[1000; 9][..], Behaviour::Unchanged, 1),
            (&[1020; 9], Behaviour::Unchanged, 1),
            (&[1021; 9], Behaviour::Changed, 6),
            (&[3000, 1000, 1000], Behaviour::Unchanged, 2),
            (&[3000, 2000, 2000, 2000, 2000, 2000], Behaviour::Changed, 6),
            (&[1200, 900, 1100, 1300, 800], Behaviour::Unchanged, 4),
            (
                &[2000, 2100, 1900, 2050, 1950, 2000, 2100, 1900, 2000],
                Behaviour::Changed,
                9,
            ),
            (&[2000, 2000], Behaviour::Changed, 2),
            (&[], Behaviour::Unknown, 0),
        ] {
            let mut made = 0;
            let samples = today.iter().map(|figure| sample(f64::from(*figure)));
            let found = compare(&[sample(1000.0)], samples.inspect(|_| made += 1));
            assert_eq!((found, made), (behaviour, runs), "{today:?}");
        }
    }

    #[test]
    fn a_node_that_now_fails_in_most_runs_has_changed() {
        let today = (0..).map(|run| Sample {
            figures: vec![f64::from(300 * run)],
            has_failed: run % 4 != 3,
        });
        assert_eq!(compare(&[sample(1000.0)], today), Behaviour::Changed);
    }

    /// Draws a number from 0 to 1.
    fn uniform(key: impl std::hash::Hash) -> f64 {
        let mut hasher = DefaultHasher::new();
        key.hash(&mut hasher);
        hasher.finish() as f64 / u64::MAX as f64
    }

    /// Counts the versions among 2,000 nodes with three figures that scatter by a tenth, if the first has grown by `growth`.
    fn versions(known_runs: u32, growth: f64) -> usize {
        let gets_version = |node: &u32| {
            let draw = |run: u32| {
                let normal = |figure: u32| {
                    (0..12)
                        .map(|term| uniform((node, run, figure, term)))
                        .sum::<f64>()
                        - 6.0
                };
                let mut figures: Vec<f64> = (0..3)
                    .map(|figure| 1000.0 + 100.0 * normal(figure))
                    .collect();
                if run >= known_runs {
                    figures[0] += 1000.0 * growth;
                }
                Sample {
                    figures,
                    has_failed: false,
                }
            };
            let known: Vec<Sample> = (0..known_runs).map(draw).collect();
            compare(&known, (known_runs..).map(draw)) == Behaviour::Changed
        };
        (0..2_000).filter(gets_version).count()
    }

    #[test]
    fn slow_a_random_node_rarely_gets_a_needless_version_and_a_large_change_is_noticed() {
        let found =
            [1, 2].map(|known_runs| [0.0, 0.5, 1.0].map(|growth| versions(known_runs, growth)));
        println!(
            "versions among 2,000 nodes with 1 and 2 known runs, after 0, 50 and 100 % of growth: {found:?}"
        );
        for [false_alarms, _, doubled] in found {
            assert!(false_alarms < 40 && doubled > 1_960);
        }
    }

    /// Counts the nodes, of 2,000 with this many `outcomes`, that get a version within ten repeated commands.
    fn false_alarms(outcomes: u32) -> usize {
        let gets_version = |node: &u32| {
            let outcome = |run: u32| (uniform((node, run)) * f64::from(outcomes)).floor();
            let mut draws = (0..).map(|run| sample(1000.0 + 100.0 * outcome(run)));
            let mut known: Vec<Sample> = draws.by_ref().take(2).collect();
            (0..10).any(|_| {
                let first = draws.next().unwrap();
                let behaviour =
                    compare(&known, std::iter::once(first.clone()).chain(draws.by_ref()));
                known.push(first);
                behaviour == Behaviour::Changed
            })
        };
        (0..2_000).filter(gets_version).count()
    }

    #[test]
    fn a_node_whose_runs_do_not_repeat_rarely_gets_a_version() {
        let alarms = [1, 2, 4, 50].map(false_alarms);
        println!("false alarms among 2,000 nodes with 1, 2, 4 and 50 outcomes: {alarms:?}");
        assert!(alarms[0] == 0 && alarms[1] < 50 && alarms[2] < 20 && alarms[3] < 3);
    }
}
