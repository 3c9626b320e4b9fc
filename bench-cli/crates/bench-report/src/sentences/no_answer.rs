//! Why a sweep recommends nothing, and what must change in the node.

use bench_harness::plural::count;
use bench_sweep::analysis::conclusions::{Candidate, Choice, Decision, Obstacle, Remedy, Shortfall};
use bench_sweep::analysis::{Goal, MetricDef};

/// The text shown instead of a recommendation if the node ignores its batch timeout.
pub(crate) const NO_RECOMMENDATION: &str = "no batch timeout is recommended, since it has no effect";

/// Says why nothing is recommended.
pub(super) fn no_answer(decision: &Decision<'_>) -> String {
    let remedy = decision.remedy().map(|found| remedy(found, decision));
    let state = match (decision.choice(), decision.crossing()) {
        _ if decision.is_settled() && !decision.is_too_short() => "no timeout can pass".to_owned(),
        (Choice::Best(_), _) => "fresh runs have confirmed no configuration".to_owned(),
        (Choice::Indifferent, _) => format!("passes; {NO_RECOMMENDATION}"),
        (Choice::Undecided(one), _) => {
            format!(
                "no measured configuration passes for certain; {} {}",
                one.assessed.configuration(),
                obstacle(decision, one)
            )
        }
        (Choice::None, Some((name, crossing))) => {
            format!("no measured configuration passes; for {name}, {crossing}")
        }
        (Choice::None, None) => "no measured configuration passes".to_owned(),
    };
    [state].into_iter().chain(remedy).collect::<Vec<_>>().join("; ")
}

/// Says what the runs miss, and what must change.
fn remedy(remedy: &Remedy<'_>, decision: &Decision<'_>) -> String {
    let witness = &remedy.witness;
    let goal = &decision.limits().goal();
    let figure = |metric: &MetricDef| {
        let spread = metric.spread(witness.runs.iter().copied())?;
        Some(match spread.median < goal.bound(metric)? {
            true => format!("{} up to {}", metric.label, metric.show(spread.max)),
            false => format!("{} {}", metric.label, metric.show(spread.median)),
        })
    };
    let missed = goal.missed_by(&witness.runs);
    let figures = missed.iter().filter_map(|metric| figure(metric)).collect::<Vec<_>>().join(", ");
    let need = if decision.is_too_short() { String::new() } else { need(remedy, goal) };
    format!("{} has {figures}{need}", witness.assessed.configuration())
}

/// Says what must change, as the end of a sentence with the figures and as further sentences.
pub(super) fn need(
    Remedy { shortfall, witness, route, needs_other_topology }: &Remedy<'_>,
    goal: &Goal,
) -> String {
    let missed = goal.missed_by(&witness.runs);
    let network = route.map(|route| {
        format!(", with {} ms on the network for {}", route.network_ms, count(route.hops as usize, "hop"))
    });
    let less = if missed.contains(&MetricDef::MSGS_PER_OP) { "fewer messages" } else { "fewer bytes" };
    let hops = match route.map(|route| route.hops) {
        Some(..=1) => "a higher limit on latency",
        Some(3..) => "fewer hops (2 if all values go through one node)",
        _ => "fewer hops",
    };
    let need = match shortfall {
        Shortfall::Cost => less.to_owned(),
        Shortfall::Latency => format!("less waiting, or {hops}"),
        Shortfall::Both => format!("{less}, or {hops}"),
        Shortfall::Network => hops.to_owned(),
    };
    let topology = if *needs_other_topology {
        " It follows the suggested topology, but may choose its own."
    } else {
        ""
    };
    format!("{}. It needs {need}.{topology}", network.unwrap_or_default())
}

pub(super) fn obstacle(decision: &Decision<'_>, candidate: &Candidate<'_>) -> String {
    if let Some(row) = candidate.runs.iter().find(|row| row.has_unknown_verdict()) {
        return format!("is not known to be correct ({})", row.measured.reason);
    }
    match decision.obstacle(candidate) {
        Obstacle::Missing(metric) => format!("has no value of {}", metric.label),
        Obstacle::TooFewRuns if candidate.judgement.is_within_limits() => {
            "is within the limits, with too few runs to tell".to_owned()
        }
        Obstacle::TooFewRuns => "has too few usable runs to tell".to_owned(),
        Obstacle::Flaky => "failed in a run that then passed when it was repeated".to_owned(),
        Obstacle::TooClose => "is too close to a limit to tell".to_owned(),
    }
}
