//! What a sweep notes of its witness, a short simulated run that it repeats to tell whether its node still behaves as it did.

use std::collections::BTreeMap;

use bench_runner::runner::figures::ShortRunTotals;
use serde::{Deserialize, Serialize};

use super::behaviour::{self, Behaviour, Sample};

/// A node with more outcomes is unlikely to repeat one.
const MAX_OUTCOMES: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WitnessNote {
    /// A digest of the build of bench-cli, the settings and the node's launch. Only equal set-ups have equal figures.
    pub(crate) set_up: String,
    pub(crate) start_date: String,
    /// The value of each parameter, by its name.
    pub(crate) values: BTreeMap<String, String>,
    pub(crate) outcomes: Vec<ShortRunTotals>,
}

impl From<ShortRunTotals> for Sample {
    fn from(figures: ShortRunTotals) -> Sample {
        Sample {
            figures: figures.totals().map(|total| total as f64).into(),
            has_failed: figures.has_failed,
        }
    }
}

impl WitnessNote {
    /// See [`behaviour::compare`].
    pub(crate) fn compare(&self, today: impl Iterator<Item = ShortRunTotals>) -> Behaviour {
        let noted: Vec<Sample> = self.outcomes.iter().copied().map(Sample::from).collect();
        behaviour::compare(&noted, today.map(Sample::from))
    }

    /// Notes further outcomes of the same node.
    pub(crate) fn add(&mut self, outcomes: impl IntoIterator<Item = ShortRunTotals>) {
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

    fn has(&self, figures: ShortRunTotals) -> bool {
        let sample = Sample::from(figures);
        self.outcomes
            .iter()
            .any(|noted| sample.is_close_to(&(*noted).into()))
    }
}
