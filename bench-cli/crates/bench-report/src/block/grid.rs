//! The results below a grid whose user has not asked for them. Each takes one line, and only a failure gets a block.

use std::collections::BTreeSet;

use bench_analysis::Conclusions;
use bench_analysis::conclusions::Curve;
use bench_analysis::conclusions::{Candidate, ChallengeOutcome, ChallengeResult, Doubt, Miss};
use bench_data::record::Metric;

use super::{
    BlockPart, Ending, MAX_BLOCKS, cause, caveats, figures, undecided, untested_partitions,
};

/// Returns a line for each result that has no block in the [`ending`], and one on what was not tested.
pub fn lines(conclusions: &Conclusions<'_>) -> Vec<String> {
    let answers = conclusions.answers();
    let mut lines: Vec<String> = answers
        .iter()
        .filter(|answer| !is_failure(answer))
        .map(line)
        .collect();
    // Only a pass could be taken to cover partitions.
    if answers
        .iter()
        .any(|answer| answer.outcome.passed().is_some())
    {
        lines.extend(untested_partitions(conclusions).map(str::to_owned));
    }
    lines
}

/// Returns what no screen may leave out: the blocks of failures, a bug that a passing run has shown, and what the sweep lacks.
pub fn ending(conclusions: &Conclusions<'_>) -> Ending {
    let answers = conclusions.answers();
    let mut ending = Ending::default();
    for answer in answers
        .iter()
        .filter(|answer| is_failure(answer))
        .take(MAX_BLOCKS)
    {
        ending.add(answer);
    }

    let bug = answers
        .iter()
        .find_map(|answer| cause::remaining_bug(answer.outcome.passed()?));
    ending.closing.extend(bug.map(BlockPart::Cause));
    ending.closing.extend(caveats(&answers, conclusions));
    ending
}

/// Returns whether the block of `answer` explains a run that has gone wrong.
pub(super) fn is_failure(answer: &ChallengeResult<'_, '_>) -> bool {
    match &answer.outcome {
        ChallengeOutcome::Incorrect { .. } | ChallengeOutcome::Missed(Miss::Storm(_)) => true,
        ChallengeOutcome::Passed(_) | ChallengeOutcome::Missed(Miss::Limits) => false,
        ChallengeOutcome::Undecided(doubt) => !matches!(
            doubt,
            Doubt::Unfinished
                | Doubt::Unproven(..)
                | Doubt::Delay(_)
                | Doubt::Unconfirmed
                | Doubt::NoEffect
        ),
    }
}

fn line(answer: &ChallengeResult<'_, '_>) -> String {
    let title = answer.title();
    match &answer.outcome {
        ChallengeOutcome::Passed(pass) => {
            let best = &pass.recommendation().best;
            let name = short_name(best, answer);
            let edge = if has_longest_timeout(best, answer) {
                "; longest timeout"
            } else {
                ""
            };
            let aim = answer
                .decision
                .map(|decision| decision.aim(answer.conclusions.runs()));
            let aim = crate::plot::layout::capitalized(&aim.unwrap_or_default());
            match best.median(Metric::MsgsPerOp) {
                Some(messages) => format!(
                    "{aim} within the limits of {title}: {name} ({messages:.2} msgs/op{edge})"
                ),
                None => {
                    format!("Within the limits of {title}: {name} (the messages were not measured)")
                }
            }
        }
        ChallengeOutcome::Undecided(Doubt::Unproven(candidate, obstacle)) => format!(
            "Undecided for {title}: {} {}",
            short_name(candidate, answer),
            undecided::obstacle(candidate, *obstacle)
        ),
        ChallengeOutcome::Undecided(doubt) => {
            let (reason, _) = undecided::describe(doubt, answer);
            format!("Undecided for {title}{reason}")
        }
        ChallengeOutcome::Missed(_) | ChallengeOutcome::Incorrect { .. } => {
            format!("No configuration is within the limits of {title}")
        }
    }
}

/// Returns whether the series of `candidate` has shorter timeouts but no longer one, so that a longer one may be better.
pub(super) fn has_longest_timeout(
    candidate: &Candidate<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> bool {
    let run = candidate.run();
    let rows = answer.conclusions.curves().iter().flat_map(Curve::rows);
    let timeouts: BTreeSet<_> = (rows.map(|row| &row.runs[0].run))
        .filter(|other| other.differs_only_in_timeout(run))
        .filter_map(|other| other.batch_timeout)
        .collect();
    timeouts.len() > 1 && timeouts.last() == run.batch_timeout.as_ref()
}

/// Names a configuration by its row alone, if the table has only one series.
fn short_name(candidate: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    match answer.conclusions.series() {
        [only] if !only.is_as_it_is() => only.label(candidate.runs[0]),
        _ => figures::name(candidate, answer),
    }
}

#[cfg(test)]
mod tests {
    use bench_analysis::{SweepRuns, View, conclude};
    use bench_data::examples::{failed, of_program, with_max};
    use bench_data::record::{RunRecord, Status};
    use bench_data::spec::Limits;

    use super::*;

    /// Returns the lines, and the number of blocks.
    fn shown(records: &[RunRecord]) -> (Vec<String>, usize) {
        let runs = SweepRuns::from_rows(records);
        let conclusions = conclude(&runs, View::new(Limits::challenges()));
        (lines(&conclusions), ending(&conclusions).blocks.len())
    }

    #[test]
    fn a_pass_and_a_miss_take_one_line_each() {
        let records = [1, 2, 3].map(|run| {
            with_max(500, run, 900).with(|record| record.metrics_mut().msgs_per_op = Some(1.5))
        });
        let (lines, blocks) = shown(&records);
        assert_eq!(
            lines,
            [
                "No configuration is within the limits of 3d",
                "Fewest messages within the limits of 3e: 500 ms (1.50 msgs/op)"
            ]
        );
        assert_eq!(blocks, 0);
    }

    #[test]
    fn a_failure_keeps_its_blocks() {
        assert_eq!(shown(&[failed(500, 1, Status::Crashed)]), (Vec::new(), 2));
    }

    #[test]
    fn partitions_are_called_untested_unless_a_run_had_them() {
        let mut records = [1, 2, 3].map(|repetition| {
            of_program("gossip", 100).with(|record| record.run.repetition = repetition)
        });
        let mentions_them =
            |records: &[RunRecord]| shown(records).0.concat().contains("were not tested");
        assert!(mentions_them(&records));
        // A single run does not pass.
        assert!(!mentions_them(&records[..1]));

        for record in &mut records {
            record.run.settings.nemesis.faults = bench_harness::settings::Faults::partition();
        }
        assert!(!mentions_them(&records));
    }
}
