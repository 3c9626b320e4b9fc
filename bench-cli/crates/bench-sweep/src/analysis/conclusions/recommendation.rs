//! The answer of a sweep: one configuration, its evidence and its patch. Every command and report prints this value.

use std::path::PathBuf;

use bench_harness::settings::{Faults, WorkloadKind};
use bench_test::options::value::Value;

use super::{Candidate, Choice, Decision};
use crate::analysis::{Goal, MetricDef};
use crate::record::RunRecord;
use crate::spec::RunSpec;

/// The smallest relative improvement that is worth a change.
pub(crate) const MIN_GAIN: f64 = 0.03;

/// What is known beyond the rows of a sweep. It affects recommendations, but no table, fit or gate.
#[derive(Clone, Debug, Default)]
pub struct FollowUp {
    /// The runs of the search that followed the grid, and of its checks.
    pub further: Vec<RunRecord>,
    pub confirmations: Vec<Confirmation>,
    pub partitioned: Vec<Partitioned>,
    /// The values of the varied constants in the node's source.
    pub own: Vec<(String, Value)>,
    /// The goal of `tune`, if the rows are its search. Only what it has confirmed is recommended for that goal.
    pub tuned: Option<Goal>,
    /// The folder in which patches apply, if there are any, and the sweep's folder as seen from there.
    pub source: Option<PathBuf>,
    pub folder_from_source: Option<PathBuf>,
}

/// The fresh runs that have confirmed the winner of a search.
#[derive(Clone, Debug)]
pub struct Confirmation {
    pub goal: Goal,
    /// The flags that tell this search from the others of one `tune`.
    pub scenario: String,
    pub runs: Vec<RunRecord>,
}

/// A run with partitions, and the command that repeats it.
#[derive(Clone, Debug)]
pub struct Partitioned {
    pub record: RunRecord,
    pub command: String,
}

impl FollowUp {
    pub(super) fn is_tuned_for(&self, goal: &Goal) -> bool {
        self.tuned.as_ref().is_some_and(|tuned| tuned.bounds == goal.bounds)
    }
}

/// Returns the run that tries the configuration of `run` with partitions, unless it has faults already.
pub(crate) fn with_partitions(run: &RunSpec) -> Option<RunSpec> {
    let mut settings = run.settings.clone();
    let applies = settings.nemesis.faults.is_empty()
        && settings.workload == WorkloadKind::Broadcast
        && settings.node_count > 1;
    // At the default interval, a run may end before its first partition.
    let interval = std::time::Duration::from_millis(settings.time_limit.as_millis().div_ceil(5) as u64);
    (settings.nemesis.faults, settings.nemesis.interval) = (Faults::partition(), interval);
    applies.then(|| RunSpec { settings, repetition: 1, seed: None, ..run.clone() })
}

/// The configuration to use.
#[derive(Clone, Debug)]
pub struct Recommendation<'a> {
    /// If the table has the configuration, these are its runs there, so that both show the same medians.
    pub best: Candidate<'a>,
    pub is_in_table: bool,
    /// Whether the source has these values already.
    pub is_own: bool,
    /// The source as it is written, if that is another configuration and was measured, and whether it passes.
    pub instead_of: Option<(Candidate<'a>, bool)>,
    pub confirmation: Option<&'a Confirmation>,
    pub partitioned: Option<&'a Partitioned>,
    /// The name of its patch in the sweep's folder.
    pub patch: Option<String>,
}

impl<'a> Recommendation<'a> {
    /// Chooses among the configurations of `all`, which has the runs of the `table` and the further ones.
    pub(super) fn new(
        table: &Decision<'a>,
        all: &Decision<'a>,
        follow_up: &'a FollowUp,
    ) -> Option<Recommendation<'a>> {
        let goal = table.limits().goal();
        let passes = |one: &Candidate<'_>| {
            let evidence = table.limits().evidence(one.runs.iter().copied());
            !evidence.is_empty() && evidence.iter().all(|run| goal.is_met_by(run))
        };
        let messages = |one: &Candidate<'_>| one.median(MetricDef::MSGS_PER_OP).unwrap_or(f64::INFINITY);
        let is_own = |one: &Candidate<'_>| one.runs[0].run.has_values(&follow_up.own);
        let own = all.candidates().iter().filter(|one| is_own(one));
        let own = own.min_by(|a, b| passes(b).cmp(&passes(a)).then(messages(a).total_cmp(&messages(b))));
        let confirmed =
            follow_up.confirmations.iter().rev().filter(|one| one.goal.bounds == goal.bounds).find_map(
                |one| Some((all.candidate(&one.runs.first()?.run).filter(|best| passes(best))?, one)),
            );
        let is_tuned = follow_up.is_tuned_for(&goal);
        let winner = match (confirmed, all.choice()) {
            (Some((winner, _)), _) => winner,
            (None, _) if is_tuned => return None,
            (None, Choice::Best(winner)) => winner,
            (None, _) => return None,
        };
        // A search has made this comparison too, but the source may have been edited since.
        let gain = if confirmed.is_some() { 0.0 } else { MIN_GAIN };
        let as_good = own.filter(|own| {
            !is_tuned && !is_own(winner) && passes(own) && messages(own) * (1.0 - gain) <= messages(winner)
        });
        let best = as_good.unwrap_or(winner);
        let in_table = |one: &Candidate<'a>| match std::ptr::eq(table, all) {
            true => Some(one.clone()),
            false => table.candidate(&one.runs[0].run).cloned(),
        };
        let shown = |one: &Candidate<'a>| in_table(one).unwrap_or_else(|| one.clone());
        let partitioned = with_partitions(&best.runs[0].run).map(|run| run.configuration());
        Some(Recommendation {
            best: shown(best),
            is_in_table: in_table(best).is_some(),
            is_own: is_own(best),
            instead_of: own.filter(|_| !is_own(best)).map(|own| (shown(own), passes(own))),
            confirmation: confirmed.filter(|_| as_good.is_none()).map(|(_, confirmation)| confirmation),
            partitioned: follow_up
                .partitioned
                .iter()
                .find(|one| Some(one.record.run.configuration()) == partitioned),
            patch: None,
        })
    }

    /// Returns one run of the configuration.
    pub fn run(&self) -> &'a RunSpec {
        &self.best.runs[0].run
    }
}
