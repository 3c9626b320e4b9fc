//! What a sweep notes of its witness, a short simulated run that it repeats to tell whether its node still behaves as it did.
//!
//! | the witness | then |
//! |---|---|
//! | is within [`NEGLIGIBLE`] of a noted one | The rows count. |
//! | differs, and [`CONFIRMATIONS`] more differ in exactly one way | The node has changed. |
//! | differs in any other way | The node's runs do not repeat. The list decides alone, and these figures are noted too. |
//! | cannot be simulated, or has no note of this build of bench-cli | The list decides alone. |

use std::collections::BTreeMap;

use bench_analysis::compare::NEGLIGIBLE;
use bench_runner::runner::figures::Figures;
use serde::{Deserialize, Serialize};

/// A node that chooses between two behaviours by chance gets a needless version with a probability of 1 in 32 in its whole
/// life, if its first two witnesses have agreed. Only a changed node pays for all of these runs.
const CONFIRMATIONS: usize = 5;
/// A node with more outcomes is unlikely to repeat one.
const MAX_OUTCOMES: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WitnessNote {
    /// A digest of the build of bench-cli, the settings and the node's launch. Only equal set-ups have equal figures.
    pub(crate) set_up: String,
    pub(crate) start_date: String,
    /// The value of each parameter, by its name.
    pub(crate) values: BTreeMap<String, String>,
    pub(crate) outcomes: Vec<Figures>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Testimony {
    Unchanged,
    Changed,
    Inconclusive,
}

impl WitnessNote {
    /// Judges today's witnesses, and takes no more of them than it needs.
    pub(crate) fn judge(&self, mut today: impl Iterator<Item = Figures>) -> Testimony {
        match today.next() {
            Some(first) if self.has(first) => return Testimony::Unchanged,
            // The first may have met a cold cache, so the others need not equal it.
            Some(_) => {}
            None => return Testimony::Inconclusive,
        }

        let mut confirmations = Vec::new();
        for figures in today.take(CONFIRMATIONS) {
            if self.has(figures) {
                return Testimony::Unchanged;
            }
            confirmations.push(figures);
            if figures != confirmations[0] {
                return Testimony::Inconclusive;
            }
        }
        if confirmations.len() == CONFIRMATIONS {
            Testimony::Changed
        } else {
            Testimony::Inconclusive
        }
    }

    /// Notes further outcomes of the same node.
    pub(crate) fn add(&mut self, outcomes: impl IntoIterator<Item = Figures>) {
        for figures in outcomes {
            if self.outcomes.len() < MAX_OUTCOMES && !self.has(figures) {
                self.outcomes.push(figures);
            }
        }
    }

    /// Returns whether two sweeps are known to have measured nodes that behave differently.
    pub(crate) fn contradicts(&self, other: &WitnessNote) -> bool {
        match (&self.outcomes[..], &other.outcomes[..]) {
            ([_], [theirs]) => self.set_up == other.set_up && !self.has(*theirs),
            _ => false,
        }
    }

    fn has(&self, figures: Figures) -> bool {
        self.outcomes
            .iter()
            .any(|noted| figures.is_close_to(*noted, NEGLIGIBLE))
    }
}

#[cfg(test)]
mod tests {
    use std::hash::{DefaultHasher, Hash as _, Hasher as _};

    use super::*;

    fn figures(messages: u64) -> Figures {
        Figures {
            messages,
            ..Figures::default()
        }
    }

    fn note(messages: impl IntoIterator<Item = u64>) -> WitnessNote {
        let mut note = WitnessNote {
            set_up: String::new(),
            start_date: String::new(),
            values: BTreeMap::new(),
            outcomes: Vec::new(),
        };
        note.add(messages.into_iter().map(figures));
        note
    }

    #[test]
    fn only_a_clear_difference_that_repeats_is_a_change() {
        for (today, testimony, runs) in [
            (&[1000; 9][..], Testimony::Unchanged, 1),
            (&[1020; 9], Testimony::Unchanged, 1),
            (&[1021; 9], Testimony::Changed, 6),
            (&[3000, 1000, 1000], Testimony::Unchanged, 2),
            (&[3000, 2000, 2000, 2000, 2000, 2000], Testimony::Changed, 6),
            (&[2000, 2000, 2001, 2000], Testimony::Inconclusive, 3),
            (&[2000, 2000], Testimony::Inconclusive, 2),
        ] {
            let mut made = 0;
            let witnesses = today
                .iter()
                .map(|messages| figures(*messages))
                .inspect(|_| made += 1);
            assert_eq!(note([1000]).judge(witnesses), testimony, "{today:?}");
            assert_eq!(made, runs, "{today:?}");
        }
    }

    /// Counts the nodes, of 2,000 with this many `outcomes`, that get a version within ten repeated commands.
    fn false_alarms(outcomes: u64) -> usize {
        let gets_version = |node: &u64| {
            let mut draws = (0_u64..).map(|run| {
                let mut hasher = DefaultHasher::new();
                (node, run).hash(&mut hasher);
                1000 + 100 * (hasher.finish() % outcomes)
            });
            let mut note = note(draws.by_ref().take(2));
            (0..10).any(|_| {
                let mut seen = Vec::new();
                let testimony = note.judge(
                    draws
                        .by_ref()
                        .map(figures)
                        .inspect(|outcome| seen.push(*outcome)),
                );
                note.add(seen);
                testimony == Testimony::Changed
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
