//! Why a sweep recommends nothing.

use std::collections::BTreeSet;

use bench_harness::plural::count;
use bench_sweep::analysis::MetricDef;
use bench_sweep::analysis::conclusions::{
    Candidate, Conclusions, Decision, Doubt, Obstacle, Outcome, Remedy, Shortfall, Trouble,
};

/// The text shown instead of a recommendation if the node ignores its batch timeout.
pub(crate) const NO_RECOMMENDATION: &str =
    "no batch timeout is recommended, since it has no effect";

/// Says why nothing is recommended.
pub(super) fn no_answer(decision: &Decision<'_>) -> String {
    let remedy = decision.remedy().map(|found| remedy(found, decision));
    let state = match (decision.outcome(), decision.crossing()) {
        _ if decision.is_settled() && !decision.is_too_short() => "no timeout can pass".to_owned(),
        (Outcome::Undecided(Doubt::Machine(runs)), _) => {
            format!("undecided, since {}", trouble(*runs))
        }
        (Outcome::Undecided(Doubt::Unfinished), _) => "undecided so far".to_owned(),
        (Outcome::Undecided(Doubt::Unconfirmed), _) => {
            "fresh runs have confirmed no configuration".to_owned()
        }
        (Outcome::Undecided(Doubt::NoEffect), _) => format!("passes; {NO_RECOMMENDATION}"),
        (Outcome::Undecided(Doubt::Unproven(one, _)), _) => {
            format!(
                "no measured configuration passes for certain; {} {}",
                one.assessed.configuration(),
                obstacle(decision, one)
            )
        }
        (_, Some((name, crossing))) => {
            format!("no measured configuration passes; for {name}, {crossing}")
        }
        (_, None) => "no measured configuration passes".to_owned(),
    };
    [state]
        .into_iter()
        .chain(remedy)
        .collect::<Vec<_>>()
        .join("; ")
}

/// Lists the timeouts that a search without an answer has tried, since no table has its short runs.
pub(super) fn timeouts_tried(decision: &Decision<'_>, conclusions: &Conclusions<'_>) -> String {
    let mut attempts = conclusions.runs().attempts();
    attempts.retain(|attempt| attempt.design == conclusions.runs().design);
    let timeouts: BTreeSet<u64> = attempts
        .iter()
        .filter_map(|attempt| attempt.record.batch_timeout_ms())
        .collect();
    let is_shortest_slow = decision.remedy().is_some_and(|remedy| {
        remedy.shortfall == Shortfall::Latency
            && remedy.witness.run().batch_timeout_ms().as_ref() == timeouts.first()
    });
    let remark = if is_shortest_slow {
        "; even the shortest is too slow"
    } else {
        ""
    };
    format!(
        "It tried {} ms{remark}.",
        timeouts
            .iter()
            .map(u64::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    )
}

/// Says what the runs miss.
fn remedy(remedy: &Remedy<'_>, decision: &Decision<'_>) -> String {
    let witness = &remedy.witness;
    let goal = &decision.limits().goal();
    let figure = |metric: &MetricDef| {
        let spread = metric.spread(witness.runs.iter().copied())?;
        Some(match spread.median < goal.bound(metric)? {
            true => format!("{} up to {}", metric.label, metric.show(spread.max)),
            false => {
                format!(
                    "{} {} (limit {})",
                    metric.label,
                    metric.show(spread.median),
                    goal.bound(metric)?
                )
            }
        })
    };
    let missed = goal.missed_by(&witness.runs);
    let figures = missed
        .iter()
        .filter_map(|metric| figure(metric))
        .collect::<Vec<_>>()
        .join(", ");
    let network = if decision.is_too_short() {
        String::new()
    } else {
        network(remedy)
    };
    format!(
        "{} has {figures}{network}",
        witness.assessed.configuration()
    )
}

/// Says how many hops a value with a missed latency takes, as the end of a sentence. If the runs would be too slow without any
/// waiting, further sentences say what must change.
pub(super) fn network(
    Remedy {
        shortfall,
        route,
        needs_other_topology,
        ..
    }: &Remedy<'_>,
) -> String {
    let Some(route) = route else {
        return String::new();
    };
    let figures = format!(", over {}", count(route.hops as usize, "hop"));
    let need = match route.hops {
        _ if *shortfall != Shortfall::Network => return figures,
        ..=1 => "a higher limit on latency",
        2 => "fewer hops",
        3.. => "fewer hops (2 if all values go through one node)",
    };
    let topology = if *needs_other_topology {
        " It follows the suggested topology, but may choose its own."
    } else {
        ""
    };
    format!("{figures}. It needs {need}.{topology}")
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

pub(super) fn trouble(
    Trouble {
        example,
        affected,
        total,
    }: Trouble<'_>,
) -> String {
    let runs = format!("{affected} of {}", count(total, "run"));
    if example.is_ok() {
        format!("the machine was too busy in {runs}")
    } else {
        format!(
            "{runs} gave no result ({})",
            example.measured.reason.trim_end_matches('.')
        )
    }
}
