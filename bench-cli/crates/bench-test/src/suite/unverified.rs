//! Stalls whose line cannot be verified, since the node's source or the plan's `source` line is missing. Each is tried
//! at every line of its function: then a bug that has moved still fails, and a fixed node still passes.

use std::collections::BTreeMap;
use std::sync::Arc;

use bench_evidence::config::{TestConfig, Verbosity};
use bench_evidence::judge::{Cause, Finding, judge};
use bench_evidence::parallel::{cores, in_parallel};
use bench_harness::schedule::{Plan, PlannedStall};
use bench_runner::program::folder::temporary_folder;
use bench_runner::runner::{self, RunControl};
use simtime::Location;

use super::TestCase;

/// The most runs that are tried. Several stalls can have far more combinations of lines.
const MAX_RUNS: usize = 400;

/// The places at which each unverified stall may be now.
pub(super) type Guesses = BTreeMap<Location, Vec<Location>>;
/// One place for each unverified stall.
type Placement = BTreeMap<Location, Location>;

/// Replaces the plan of `case` with a placement of its stalls that does not pass, if there is one. Returns why a pass
/// would prove nothing, if not all placements could be tried.
pub(super) fn try_all(case: &mut TestCase, guesses: &Guesses) -> Option<Finding> {
    let plan = case.plan.clone()?;
    let placed = |placement: &Placement| {
        Arc::new(moved(
            &plan,
            &placement
                .iter()
                .map(|(from, to)| (from.clone(), vec![to.clone()]))
                .collect(),
        ))
    };
    let (placements, is_whole) = placements(guesses);
    let mut failing = None;
    in_parallel(
        cores().get(),
        placements.iter().map(placed),
        |plan| fails(case, &plan).then_some(plan),
        |plan| {
            failing = plan;
            failing.is_none()
        },
    );
    if failing.is_some() {
        case.plan = failing;
        return None;
    }
    let unplaced = guesses
        .iter()
        .find(|(_, places)| places.is_empty() || !is_whole)?
        .0;
    let finding = Finding::new(
        Cause::UnverifiedStall,
        format!("the line of the stall at {unplaced} cannot be verified"),
    );
    Some(finding.with_evidence(
        "Replay the plan where the node's source is at the path from which it was built, and with its `source` lines.",
    ))
}

/// Returns the placements to try, the smallest moves first, and whether these are all. If there are too many, returns
/// those that move all stalls by the same number of lines, as an edit above them does.
fn placements(guesses: &Guesses) -> (Vec<Placement>, bool) {
    let guesses = || guesses.iter().filter(|(_, places)| !places.is_empty());
    let line = |location: &Location| location.line().map_or(0, |(_, line)| i64::from(line));
    let is_whole = guesses().fold(1, |count: usize, (_, places)| {
        count.saturating_mul(places.len())
    }) <= MAX_RUNS;
    let mut all = vec![Placement::new()];
    for (from, places) in guesses() {
        let extended = |placement: &Placement| {
            let shift = match placement.first_key_value() {
                Some((from, to)) if !is_whole => Some(line(to) - line(from)),
                _ => None,
            };
            let fitting = places
                .iter()
                .filter(|to| shift.is_none_or(|shift| line(to) - line(from) == shift));
            let with = |to: &Location| {
                placement
                    .clone()
                    .into_iter()
                    .chain([(from.clone(), to.clone())])
                    .collect()
            };
            fitting.map(with).collect::<Vec<Placement>>()
        };
        all = all.iter().flat_map(extended).take(MAX_RUNS).collect();
    }
    all.retain(|placement| !placement.is_empty());
    all.sort_by_key(|placement| {
        placement
            .iter()
            .map(|(from, to)| line(to).abs_diff(line(from)))
            .sum::<u64>()
    });
    (all, is_whole)
}

fn fails(case: &TestCase, plan: &Arc<Plan>) -> bool {
    let Ok(folder) = temporary_folder() else {
        return false;
    };
    let verbosity = Verbosity {
        silent: true,
        ..Verbosity::default()
    };
    let config = TestConfig {
        directory: folder.path().to_owned(),
        verbosity,
        ..case.config.clone()
    };
    let control = RunControl {
        plan: Some(Arc::clone(plan)),
        is_strict: true,
        is_disposable: true,
        ..RunControl::default()
    };
    let run = runner::execute(&config, &control, &mut |_| ());
    !judge(&case.evidence(&run), case.policy())
        .failures()
        .is_empty()
}

/// Returns `plan` with each stall at the locations that `targets` has for it.
pub(super) fn moved(plan: &Plan, targets: &BTreeMap<Location, Vec<Location>>) -> Plan {
    let follow = |stall: &PlannedStall| match stall
        .location
        .parse()
        .ok()
        .and_then(|from| targets.get(&from))
    {
        Some(all) => all
            .iter()
            .map(|to| PlannedStall {
                location: to.to_string(),
                ..stall.clone()
            })
            .collect(),
        None => vec![stall.clone()],
    };
    Plan {
        stalls: plan.stalls.iter().flat_map(follow).collect(),
        ..plan.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_combinations_leave_only_equal_moves() {
        let at = |line: u32| format!("a.go:{line}").parse::<Location>().unwrap();
        let lines = |last: u32| {
            let guesses = [
                (at(2), (1..=last).map(at).collect()),
                (at(3), (1..=last).map(at).collect()),
            ]
            .into();
            let (all, is_whole) = placements(&guesses);
            assert_eq!(all[0], [(at(2), at(2)), (at(3), at(3))].into());
            (all.len(), is_whole)
        };
        assert_eq!([lines(5), lines(30)], [(25, true), (29, false)]);
    }
}
