//! The names of the tactics that draw a run. Each has its own random stream and can be switched off, so that
//! `zoo/cost.py` can measure what it earns.

use bench_evidence::options::usage::UsageError;
use bench_harness::rng_streams::{RngStream, StreamPurpose};

use super::aimed;

/// The tactics other than the rules of aimed faults.
const OTHERS: [&str; 9] = [
    "random",
    "stalls",
    "early",
    "maps",
    "assign",
    "audit",
    "probes",
    "quorums",
    "long-outage",
];

/// Returns the tactic with this name.
pub(crate) fn tactic_named(name: &str) -> Result<&'static str, UsageError> {
    let all: Vec<_> = OTHERS.into_iter().chain(aimed::rule_names()).collect();
    let unknown = || {
        UsageError::new(format!(
            "there is no tactic {name:?}; use {}",
            all.join(", ")
        ))
    };
    all.iter()
        .copied()
        .find(|known| *known == name)
        .ok_or_else(unknown)
}

/// Decides which tactics one run uses.
pub(super) struct Tactics<'a> {
    seed: u64,
    disabled: &'a [&'static str],
    pub(super) used: Vec<&'static str>,
}

impl<'a> Tactics<'a> {
    pub(super) fn new(seed: u64, disabled: &'a [&'static str]) -> Tactics<'a> {
        Tactics {
            seed,
            disabled,
            used: Vec::new(),
        }
    }

    /// Uses a tactic with this probability, and returns its stream.
    pub(super) fn draw(&mut self, name: &'static str, probability: f64) -> Option<RngStream> {
        assert!(tactic_named(name).is_ok(), "{name}");
        let turn = self.used.iter().filter(|used| **used == name).count() as u8;
        let mix = |hash: u64, byte: u8| {
            (hash ^ u64::from(byte))
                .wrapping_mul(0x9E37_79B9_7F4A_7C15)
                .rotate_left(29)
        };
        let mut rng = RngStream::new(
            name.bytes().chain([turn]).fold(self.seed, mix),
            StreamPurpose::Soak,
        );
        let is_used = rng.chance(probability) && !self.disabled.contains(&name);
        self.used.extend(is_used.then_some(name));
        is_used.then_some(rng)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tactic_that_is_switched_off_leaves_the_draws_of_the_others() {
        let draws = |disabled| {
            let mut tactics = Tactics::new(7, disabled);
            ["maps", "audit", "audit"].map(|name| tactics.draw(name, 1.0).map(|mut rng| rng.bits()))
        };
        let [maps, first, second] = draws(&[]);
        assert!(maps.is_some() && maps != first && first != second);
        assert_eq!(draws(&["maps"]), [None, first, second]);
        assert!(
            tactic_named("luck")
                .unwrap_err()
                .to_string()
                .contains("depose")
        );
    }
}
