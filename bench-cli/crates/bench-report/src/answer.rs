//! The answer of a sweep in words. `sweep`, `tune`, `confirm`, `plot`, `report.html` and `summary.md` all print these.

use bench_harness::plural::count;
use bench_sweep::analysis::conclusions::{
    Candidate, Choice, Decision, OPERATIONS_ON_A_MAC, Obstacle, Partitioned, Recommendation, Remedy,
    Shortfall,
};
use bench_sweep::analysis::{Conclusions, Goal, MetricDef};
use bench_sweep::record::Status;
use bench_sweep::spec::{Parameter, RunSpec};
use bench_test::options::shell;

/// The text shown instead of a recommendation if the node ignores its batch timeout.
pub(crate) const NO_RECOMMENDATION: &str = "no batch timeout is recommended, since it has no effect";

/// The most recommendations, over all limits and scenarios.
const MAX_DECISIONS: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    Prose(String),
    /// A command of bench-cli.
    Command(String),
    /// The name of a patch in the sweep's folder. How to apply it depends on where the reader stands.
    Patch(String),
}

impl Line {
    /// Returns the line for a reader in the node's folder.
    pub(crate) fn text(&self, conclusions: &Conclusions<'_>) -> String {
        match self {
            Line::Prose(text) | Line::Command(text) => text.clone(),
            Line::Patch(name) => {
                let folder = conclusions.follow_up().folder_from_source.clone().unwrap_or_default();
                format!("git apply {}", shell::path(&folder.join(name)))
            }
        }
    }
}

/// Returns the answer for each set of limits and each scenario. If there are too many, those that name no
/// configuration are kept first.
pub fn all(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let mut decisions: Vec<_> = conclusions.decisions().map(|(_, decision)| decision).enumerate().collect();
    let is_confirmed =
        |decision: &Decision<'_>| decision.recommendation().is_some_and(|best| best.confirmation.is_some());
    if conclusions.follow_up().tuned.is_some() && decisions.iter().any(|(_, one)| is_confirmed(one)) {
        // `tune` has chosen among the topologies, each of which is a scenario.
        decisions.retain(|(_, one)| one.recommendation().is_some() || !one.is_met());
    }
    let omitted = decisions.len().saturating_sub(MAX_DECISIONS);
    decisions.sort_by_key(|(_, decision)| (!is_confirmed(decision), decision.is_met()));
    decisions.truncate(MAX_DECISIONS);
    decisions.sort_by_key(|(index, _)| *index);
    let more = (omitted > 0).then(|| format!("{omitted} more answers in summary.md"));
    let answers = decisions.into_iter().flat_map(|(_, decision)| lines(decision, conclusions));
    answers.chain(more.into_iter().chain(disclaimers(conclusions)).map(Line::Prose)).collect()
}

/// Says of each challenge that no scenario has its settings, if so.
fn disclaimers<'a>(conclusions: &'a Conclusions<'_>) -> impl Iterator<Item = String> + 'a {
    conclusions.limits().iter().filter_map(|limits| {
        let each = conclusions
            .scenarios()
            .iter()
            .map(|one| limits.disclaimer([one.series()[0].records[0].settings()]));
        Some(format!(
            "this is {}",
            each.collect::<Option<Vec<String>>>()?.into_iter().min_by_key(String::len)?
        ))
    })
}

/// Returns the answer to one decision, with its patch and what partitions did to it.
pub fn lines(decision: &Decision<'_>, conclusions: &Conclusions<'_>) -> Vec<Line> {
    let title = decision.title();
    let Some(best) = decision.recommendation() else {
        return vec![Line::Prose(format!("{title}: {}", no_answer(decision)))];
    };
    let clauses: Vec<String> =
        [choice(decision, best, conclusions)].into_iter().chain(reservations(decision)).collect();
    let mut text = format!("{title}: {}", clauses.join("; "));
    let evidence = evidence(best, &decision.limits().goal());
    if !evidence.is_empty() {
        text = format!("{text}. {}.", evidence.join(". "));
    }
    let mut lines = vec![Line::Prose(text)];
    lines.extend(best.patch.clone().map(Line::Patch));
    lines.extend(best.is_own.then(|| Line::Prose("    the source needs no change".to_owned())));
    if let Some(Partitioned { record, command }) = best.partitioned.filter(|one| !one.record.is_ok()) {
        let has_lost = record.measured.status == Status::LostValues
            || record.metrics().is_some_and(|metrics| metrics.lost_count > 0);
        let (status, reason) = (record.measured.status, record.measured.reason.trim_end_matches('.'));
        let what = match record.is_result() {
            true if has_lost => {
                "But with partitions it loses values, which 3c and the later challenges forbid".to_owned()
            }
            true => format!("But with partitions it fails ({status}: {reason})"),
            false => format!("The run with partitions has no result ({reason})"),
        };
        lines.extend([Line::Prose(format!("{what}. To see it:")), Line::Command(command.clone())]);
    }
    lines
}

/// Says which configuration to use, and what it saves.
fn choice(
    decision: &Decision<'_>,
    recommended: &Recommendation<'_>,
    conclusions: &Conclusions<'_>,
) -> String {
    let Recommendation { best, is_own, instead_of, confirmation, patch, .. } = recommended;
    let Some(cost) = messages(best) else {
        return format!("{} passes; messages were not measured", best.assessed.configuration());
    };
    let saving = match instead_of {
        Some((own, true)) => format!(
            ", instead of {:.2} at your {}",
            own.median(MetricDef::MSGS_PER_OP).unwrap_or_default(),
            values(&own.runs[0].run)
        ),
        Some((own, false)) => format!("; your {} does not pass", values(&own.runs[0].run)),
        None if patch.is_some() => "; the source as it is written was not measured".to_owned(),
        None => String::new(),
    };
    let advice = format!(
        "{} {}: {cost}{saving}",
        if *is_own { "keep your" } else { "use" },
        values(recommended.run())
    );
    match decision.choice() {
        Choice::Best(listed) if confirmation.is_none() => {
            let name = listed.assessed.configuration();
            let outlook = outlook(decision, &conclusions.by_default_axis()[0].axis);
            match listed.runs[0].run.configuration() == recommended.run().configuration() {
                true => format!("{name} passes with the fewest messages: {cost}{saving}{outlook}"),
                false => format!(
                    "in the table, {name} passes with {}, but {advice}{outlook}",
                    messages(listed).unwrap_or_default()
                ),
            }
        }
        _ => advice,
    }
}

/// Names a configuration by what the user can set, as in `640 ms, fanout 4`.
fn values(run: &RunSpec) -> String {
    let own = Parameter::all([run])
        .into_iter()
        .filter(|one| matches!(one, Parameter::BatchTimeout | Parameter::User(_)));
    let values = own.map(|one| one.label(run)).collect::<Vec<_>>().join(", ");
    match run.strategy {
        Some(_) => format!("{} at {values}", run.series()),
        None if values.is_empty() => run.series(),
        None => values,
    }
}

/// Returns sentences on the runs that were made to check the recommendation.
fn evidence(best: &Recommendation<'_>, goal: &Goal) -> Vec<String> {
    /// The ratio to a limit from which another machine or engine can make the difference.
    const TIGHT: f64 = 0.98;
    let survived = best.partitioned.is_some_and(|one| one.record.is_ok());
    let Some(fresh) = best.confirmation else {
        return survived.then(|| "It passed a run with partitions".to_owned()).into_iter().collect();
    };
    let passed: Vec<_> = fresh.runs.iter().filter(|run| goal.is_met_by(run)).collect();
    let partitions = if survived { ", and one with partitions" } else { "" };
    let tight = goal.loads(&passed).into_iter().find(|(_, load)| *load > TIGHT).map(|(metric, load)| {
        format!("Its {} came within {:.0} % of the limit", metric.label, (100.0 * (1.0 - load)).ceil())
    });
    [format!("It passed {}{partitions}", count(passed.len(), "fresh run"))].into_iter().chain(tight).collect()
}

/// Says why nothing is recommended.
fn no_answer(decision: &Decision<'_>) -> String {
    let remedy = decision.remedy().map(|one| remedy(one, &decision.limits().goal()));
    let state = match (decision.choice(), decision.crossing()) {
        _ if decision.is_settled() => "no timeout can pass".to_owned(),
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
fn remedy(Remedy { shortfall, witness, route, needs_other_topology }: &Remedy<'_>, goal: &Goal) -> String {
    let figure = |metric: &MetricDef| {
        let spread = metric.spread(witness.runs.iter().copied())?;
        Some(match spread.median < goal.bound(metric)? {
            true => format!("{} up to {}", metric.label, metric.show(spread.max)),
            false => format!("{} {}", metric.label, metric.show(spread.median)),
        })
    };
    let missed = goal.missed_by(&witness.runs);
    let figures = missed.iter().filter_map(|metric| figure(metric)).collect::<Vec<_>>().join(", ");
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
    format!(
        "{} has {figures}{}. It needs {need}.{topology}",
        witness.assessed.configuration(),
        network.unwrap_or_default()
    )
}

/// Returns what speaks against the best configuration, as clauses.
pub(crate) fn reservations(decision: &Decision<'_>) -> impl Iterator<Item = String> {
    let mac = decision.miss_on_a_mac().map(|msgs_per_op| {
        format!(
            "if the node sends on a timer, it can miss the limit under Maelstrom on a Mac: {msgs_per_op:.2} msgs/op \
             with only {OPERATIONS_ON_A_MAC} operations"
        )
    });
    mac.into_iter().chain(fewer_bytes(decision))
}

fn fewer_bytes(decision: &Decision<'_>) -> Option<String> {
    let (best, leaner) = (&decision.recommendation()?.best, decision.leaner()?);
    Some(format!(
        "{} passes with far fewer bytes: {:.0} bytes/op instead of {:.0}, at {}",
        leaner.assessed.configuration(),
        leaner.median(MetricDef::BYTES_PER_OP)?,
        best.median(MetricDef::BYTES_PER_OP)?,
        messages(leaner)?
    ))
}

/// Says what may save more messages than the best configuration, as a clause that begins with a semicolon.
fn outlook(decision: &Decision<'_>, axis: &Parameter) -> String {
    if let Some((one, messages)) = decision.contender().and_then(|one| Some((one, messages(one)?))) {
        return format!(
            "; {} needs {messages}, but {}",
            one.assessed.configuration(),
            obstacle(decision, one)
        );
    }
    match decision.crossing() {
        Some((_, crossing)) => format!("; {crossing}"),
        None if !decision.is_at_edge() => String::new(),
        None if *axis == Parameter::BatchTimeout => "; a longer timeout may save more".to_owned(),
        None => format!("; a higher {} may save more", axis.words()),
    }
}

fn obstacle(decision: &Decision<'_>, candidate: &Candidate<'_>) -> String {
    match decision.obstacle(candidate) {
        Obstacle::Missing(metric) => format!("has no value of {}", metric.label),
        Obstacle::TooFewRuns if decision.is_always_met_by(candidate) => {
            "is within the limits, with too few runs to tell".to_owned()
        }
        Obstacle::TooFewRuns => "has too few usable runs to tell".to_owned(),
        Obstacle::TooClose => "is too close to a limit to tell".to_owned(),
    }
}

/// Formats the median of the messages, as in the table next to these sentences.
fn messages(candidate: &Candidate<'_>) -> Option<String> {
    Some(format!("{:.2} msgs/op", candidate.median(MetricDef::MSGS_PER_OP)?))
}

/// Names a configuration, with its medians.
pub fn medians(candidate: &Candidate<'_>) -> String {
    let latency =
        |metric: &MetricDef| Some(format!("{} {}", metric.label, metric.show(candidate.median(metric)?)));
    let figures: Vec<String> = [messages(candidate), latency(MetricDef::MEDIAN), latency(MetricDef::MAX)]
        .into_iter()
        .flatten()
        .collect();
    format!(
        "{}: {} ({})",
        candidate.assessed.configuration(),
        figures.join(", "),
        count(candidate.runs.len(), "run")
    )
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{View, conclude};
    use bench_sweep::examples::with_bytes;
    use bench_sweep::spec::Limits;

    use super::*;

    /// Recommends for challenge 3e among configurations of a timeout, msgs/op and bytes/op, at 2000 operations.
    fn said(configurations: &[(u64, f64, f64)]) -> String {
        let runs = |&(timeout, messages, bytes): &(u64, f64, f64)| {
            [1, 2, 3].map(|run| {
                with_bytes(timeout, run, bytes)
                    .with(|record| record.metrics_mut().msgs_per_op = Some(messages))
            })
        };
        let records: Vec<_> = configurations.iter().flat_map(runs).collect();
        let conclusions = conclude(&records, View::new(&Limits::CHALLENGES[1..]));
        all(&conclusions).iter().map(|line| line.text(&conclusions)).collect()
    }

    #[test]
    fn a_passing_configuration_with_far_fewer_bytes_is_named() {
        let leaner =
            "; hub at 100 ms passes with far fewer bytes: 290 bytes/op instead of 4900, at 3.70 msgs/op";
        assert!(said(&[(100, 3.7, 290.0), (200, 1.9, 4900.0)]).ends_with(leaner));
        assert!(!said(&[(100, 3.7, 290.0), (200, 1.9, 500.0)]).contains("bytes"));
        assert!(!said(&[(100, 25.0, 290.0), (200, 1.9, 4900.0)]).contains("bytes"));
        assert!(!said(&[(100, 0.0, 0.0)]).contains("bytes"));
    }

    #[test]
    fn macs_are_mentioned_only_if_fewer_operations_would_miss_the_limit() {
        assert!(said(&[(500, 18.0, 1.0)]).ends_with("on a Mac: 21.77 msgs/op with only 1654 operations"));
        assert!(!said(&[(500, 16.0, 1.0)]).contains("Mac"));
    }
}
