//! The block of a sweep that can say neither yes nor no.

use bench_analysis::conclusions::{Candidate, ChallengeResult, Decision, Doubt, Obstacle, Trouble};
use bench_analysis::passing::ConfigurationVerdict;
use bench_analysis::proof::CLEAN_RUNS;
use bench_data::spec::Parameter;
use bench_evidence::challenge::WHOLE_RUN_SECONDS;
use bench_harness::plural::count;

use super::figures::{name, table, table_of_runs};
use super::{BlockPart, Step, failed, forecast, missed, rejections, the_node};
use crate::sentences::answer::{too_close_to, values};

pub(super) fn describe<'a>(
    doubt: &Doubt<'a>,
    answer: &ChallengeResult<'_, 'a>,
) -> (String, Vec<BlockPart>) {
    let mut parts = Vec::from_iter(table(
        answer.subject().into_iter().chain(forecast::best(answer)),
        answer,
    ));

    let reason = match doubt {
        Doubt::Storm(storm) => return missed::describe_storm(storm, answer),
        Doubt::Unfinished => "the sweep has not finished".to_owned(),
        Doubt::NoPartitions(best) => {
            parts.push(BlockPart::Text("These figures meet the limits, but the challenge also requires that no value is lost under partitions.".to_owned()));
            let stopped = best.partitioned.iter().find(|run| !run.is_ok());
            parts.extend(stopped.map(|run| {
                BlockPart::Cause(failed::explain_with_controls(
                    run,
                    answer.conclusions.runs(),
                ))
            }));
            format!(
                "{} has no result under network partitions",
                subject(&best.best, answer)
            )
        }
        Doubt::Unexplained(run) => {
            parts.push(BlockPart::Cause(failed::explain_with_controls(
                run,
                answer.conclusions.runs(),
            )));
            parts.push(BlockPart::Text(
                "No run has shown that the timeout or the machine explains this.".to_owned(),
            ));
            format!(
                "{} {} in a run with {}",
                the_node(answer),
                failed::symptom(run),
                values(&run.run)
            )
        }
        Doubt::FarTooSlow(runs) => {
            let heading = format!("{} under Maelstrom", values(&runs[0].run));
            parts = Vec::from_iter(table_of_runs(vec![(heading, runs)], answer));
            parts.push(BlockPart::Text("These runs were late, so the machine may have been too busy. But the node may be the cause, since simulated time does not count its computation. Repeat the command when the machine is idle.".to_owned()));
            "every run of Maelstrom was far too slow".to_owned()
        }
        Doubt::Machine(runs) => {
            parts = vec![BlockPart::Text(format!(
                "That says nothing about {}. {}",
                the_node(answer),
                way_out(*runs)
            ))];
            trouble(*runs)
        }
        Doubt::Unproven(candidate, why) => {
            let columns = [candidate.as_ref()]
                .into_iter()
                .chain(answer.subject())
                .chain(forecast::best(answer));
            parts = Vec::from_iter(table(columns, answer));
            if *why == Obstacle::TooShort {
                let flags = vec!["--time-limit".to_owned(), WHOLE_RUN_SECONDS.to_string()];
                parts.push(BlockPart::Text("The end of a run cuts off the latencies of its last values, which may be above the limits.".to_owned()));
                parts.push(BlockPart::Step(Step::Repeat(flags)));
            } else {
                parts.extend(missed::remedies(answer));
            }
            format!(
                "{} {}",
                subject(candidate, answer),
                obstacle(candidate, *why)
            )
        }
        Doubt::Delay(delay) => {
            parts.extend(
                answer
                    .decision
                    .and_then(rejections::near_misses)
                    .map(BlockPart::Text),
            );
            parts.extend(missed::replay(delay.record, answer));
            format!(
                "a delay at {} rules out longer timeouts",
                values(&delay.record.run)
            )
        }
        Doubt::Unconfirmed => {
            parts.extend(
                answer
                    .decision
                    .and_then(rejections::near_misses)
                    .map(BlockPart::Text),
            );
            "further runs did not confirm any configuration".to_owned()
        }
        Doubt::NoEffect => {
            parts.clear();
            let parameter = answer.conclusions.proof().ignored_parameter();
            format!(
                "the {} has no effect",
                parameter.unwrap_or(Parameter::BatchTimeout).words()
            )
        }
        Doubt::OnlyForecast | Doubt::NoForecast(_) => {
            parts.extend(forecast::describe(answer));
            "runs with --batcher are only a forecast".to_owned()
        }
    };
    (format!(", because {reason}"), parts)
}

fn subject(candidate: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    match answer.decision.and_then(Decision::as_it_is) {
        Some(_) => the_node(answer).to_owned(),
        None => name(candidate, answer),
    }
}

/// Says what keeps `candidate` from passing, after its name.
pub(super) fn obstacle(candidate: &Candidate<'_>, obstacle: Obstacle) -> String {
    if let Some(row) = candidate.runs.iter().find(|row| row.has_unknown_verdict()) {
        return format!("is not known to be correct ({})", row.measured.reason);
    }

    match obstacle {
        Obstacle::Missing(metric) => format!("has no value of {}", metric.label()),
        Obstacle::TooFewRuns if candidate.lacks_clean_runs => {
            format!("needs {CLEAN_RUNS} runs within the limits, after a delay at another timeout")
        }
        Obstacle::TooFewRuns if candidate.judgement.is_within_limits() => {
            "is within the limits, with too few runs to tell".to_owned()
        }
        Obstacle::TooFewRuns => "has too few usable runs to tell".to_owned(),
        Obstacle::TooShort => "is within the limits, in runs that are too short to tell".to_owned(),
        Obstacle::Flaky => "failed in a run that then passed when it was repeated".to_owned(),
        Obstacle::ServesLess => "serves clients less than your current code".to_owned(),
        Obstacle::TooClose if let Some(metric) = candidate.near_limit => {
            format!("is {} to tell", too_close_to(metric))
        }
        Obstacle::TooClose if candidate.judgement == ConfigurationVerdict::Mixed => {
            "meets the limits in only some of its runs".to_owned()
        }
        Obstacle::TooClose => "varies too much between runs to tell".to_owned(),
    }
}

/// Says what has spoiled the runs, after the word "because".
pub(super) fn trouble(trouble: Trouble<'_>) -> String {
    let runs = format!("{} of {}", trouble.affected, count(trouble.total, "run"));
    if trouble.example.is_ok() {
        format!("the machine was too busy in {runs}")
    } else {
        format!("{runs} gave no result")
    }
}

pub(super) fn way_out(trouble: Trouble<'_>) -> String {
    if trouble.example.is_ok() {
        return "Repeat the command when the machine is idle.".to_owned();
    }
    let reason = trouble.example.measured.reason.trim_end_matches('.');
    format!("The error was: {reason}. Fix that, and repeat the command.")
}
