//! Chooses the best configuration by its figures. Whether the node passes with it is up to [`super::ChallengeOutcome`].

use super::{Candidate, Choice, Decision};

use crate::analysis::SweepRuns;
use crate::analysis::passing::ConfigurationVerdict;
use crate::analysis::runs::{Confirmation, Cuts};
use crate::record::RunRecord;
use crate::spec::{Node, RunSpec, SweepSpec};

/// The smallest relative improvement that is worth a change.
pub(crate) const MIN_GAIN: f64 = 0.03;

/// The configuration to use.
#[derive(Clone, Debug)]
pub struct Recommendation<'a> {
    pub best: Candidate<'a>,
    /// Whether the source has these values already.
    pub is_as_written: bool,

    /// The source as it is written, if that is another configuration and was measured.
    pub instead_of: Option<Candidate<'a>>,
    pub confirmation: Option<&'a Confirmation>,
    /// Its runs with partitions. One that has not passed comes first.
    pub partitioned: Vec<&'a RunRecord>,
}

impl<'a> Recommendation<'a> {
    /// Chooses among the candidates of `decision`, which are configurations of `sweep`.
    pub(super) fn new(decision: &Decision<'a>, sweep: &'a SweepRuns) -> Option<Recommendation<'a>> {
        let goal = decision.limits().goal();
        let is_tuned = sweep
            .tuned
            .as_ref()
            .is_some_and(|tuned| tuned.bounds == goal.bounds);
        let as_written = as_written(decision, sweep);
        let best = match (latest_confirmed(decision, sweep), decision.choice()) {
            // `tune` has compared its result with the source, perhaps by another metric than messages.
            (Some(confirmed), _) if is_tuned => confirmed,
            (None, _) if is_tuned => return None,
            // The search has made this comparison too, but the source may have been edited since.
            (Some(confirmed), _) => unless_as_good(confirmed, as_written, 0.0),
            (None, Choice::Best(cheapest)) => unless_as_good(cheapest, as_written, MIN_GAIN),
            (None, Choice::Indifferent | Choice::Undecided(_) | Choice::None) => return None,
        };
        let is_as_written = sweep.is_as_written(best.run());
        let mut partitioned: Vec<&RunRecord> = Cuts::ALL
            .iter()
            .filter_map(|cuts| sweep.partitioned(&cuts.apply(best.run())?))
            .collect();
        partitioned.sort_by_key(|record| record.is_ok());
        Some(Recommendation {
            best: best.clone(),

            is_as_written,
            instead_of: if is_as_written {
                None
            } else {
                as_written.cloned()
            },
            confirmation: best.confirmation,
            partitioned,
        })
    }

    /// Returns one run of the configuration.
    pub fn run(&self) -> &'a RunSpec {
        self.best.run()
    }
}

/// Finds the configuration that the source has. If other parameters make several, finds the best of them.
fn as_written<'d, 'a>(decision: &'d Decision<'a>, sweep: &SweepRuns) -> Option<&'d Candidate<'a>> {
    let written = decision
        .candidates()
        .iter()
        .filter(|candidate| sweep.is_as_written(candidate.run()));
    written.min_by(|a, b| a.cmp_cost_within_limits(b))
}

/// Finds the configuration that fresh runs have confirmed last, among those that no run has contradicted since.
fn latest_confirmed<'d, 'a>(
    decision: &'d Decision<'a>,
    sweep: &SweepRuns,
) -> Option<&'d Candidate<'a>> {
    sweep.confirmations.iter().rev().find_map(|confirmation| {
        decision.candidates().iter().find(|candidate| {
            candidate.judgement.is_within_limits()
                && candidate
                    .confirmation
                    .is_some_and(|latest| std::ptr::eq(latest, confirmation))
        })
    })
}

/// Returns `winner`, unless the source's own value passes too, and `winner` saves less than the fraction `gain` of its messages.
fn unless_as_good<'d, 'a>(
    winner: &'d Candidate<'a>,
    as_written: Option<&'d Candidate<'a>>,
    gain: f64,
) -> &'d Candidate<'a> {
    match as_written {
        Some(written)
            if written.judgement == ConfigurationVerdict::Passed
                && written.messages() * (1.0 - gain) <= winner.messages() =>
        {
            written
        }
        _ => winner,
    }
}

/// Returns whether the answers of `spec` to 3d and 3e get a run with partitions, since both challenges build on 3c.
pub(crate) fn is_tried_with_partitions(spec: &SweepSpec) -> bool {
    let names_challenge = spec
        .limits
        .iter()
        .any(|limits| !limits.challenge().is_empty());
    spec.node != Node::Bundled && (names_challenge || spec.has_source())
}
