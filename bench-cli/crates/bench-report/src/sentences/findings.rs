//! The section of a report for one decision: the verdict on each configuration, and what to measure next.

use std::path::Path;

use bench_analysis::advice::FEWEST_MESSAGES;
use bench_analysis::conclusions::{Candidate, ChallengeOutcome, Decision, Doubt, Scenario};
use bench_analysis::passing::ConfigurationVerdict;
use bench_analysis::{Conclusions, Series};
use bench_data::spec::Parameter;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::output::wrap::wrapped;

use super::answer;
use super::next_steps::{self, Described};
use crate::tables::cells;

/// The recommendation for one set of limits and one combination of settings, as text. The terminal,
/// `report.html` and `summary.md` share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecommendationText {
    /// The heading, such as `What meets 3d (…)`.
    pub(crate) question: String,
    /// The best configurations, then one line per series with the x values that pass, fail or are unclear.
    pub findings: Vec<String>,
    /// Whether any measured configuration passes.
    pub(crate) is_met: bool,
    /// Suggested follow-up sweeps, each as a pair of its purpose and its command.
    pub next: Vec<(String, CommandLine)>,
}

/// Returns the section of each decision. `sweep` is the measured sweep, if its spec is known.
pub fn all(conclusions: &Conclusions<'_>, sweep: Option<Described<'_>>) -> Vec<RecommendationText> {
    let mut sections = Vec::new();
    for (scenario, decision) in conclusions.decisions() {
        sections.push(RecommendationText {
            question: question(scenario, decision),
            findings: findings(scenario, decision, conclusions),
            is_met: decision.outcome().passed().is_some(),
            next: next_steps::all(scenario, decision, conclusions, sweep),
        });
    }

    sections
}

fn question(scenario: &Scenario<'_>, decision: &Decision<'_>) -> String {
    let limits = decision.limits();
    let settings = decision.other_settings();
    let at = if settings.is_empty() {
        String::new()
    } else {
        format!(" at {settings}")
    };
    let disclaimer = limits
        .disclaimer([&scenario.run().settings])
        .map(|text| format!(" (this is {text})"))
        .unwrap_or_default();
    if decision.as_it_is().is_some() && decision.outcome().passed().is_none() {
        return format!("How the node stands to {limits}{at}{disclaimer}");
    }
    format!("What meets {limits}{at}, and is likely to pass again{disclaimer}")
}

fn findings(
    scenario: &Scenario<'_>,
    decision: &Decision<'_>,
    conclusions: &Conclusions<'_>,
) -> Vec<String> {
    let mut findings = Vec::new();
    if decision.as_it_is().is_some()
        || matches!(
            decision.outcome(),
            ChallengeOutcome::Incorrect {
                partition_kind: Some(_),
                ..
            } | ChallengeOutcome::Undecided(Doubt::NoPartitions(_) | Doubt::NoForecast(_))
        )
        || conclusions.runs().notes().batches == Some(false)
            && decision.outcome().passed().is_none()
    {
        return findings;
    }
    if decision.outcome().passed().is_some() {
        for best in decision.advice().recommended() {
            let mut aim = best.aim.to_owned();
            let candidate = match decision.outcome().passed() {
                Some(recommended) if best.aim == FEWEST_MESSAGES => {
                    aim = decision.aim(conclusions.runs());
                    Some(&recommended.best)
                }
                _ => decision
                    .candidates()
                    .iter()
                    .find(|candidate| candidate.assessed == best.assessed),
            };
            findings.extend(candidate.map(|candidate| format!("{aim}: {}", medians(candidate))));
        }
    }
    if let Some(contender) = decision.contender() {
        findings.push(format!(
            "fewer messages, but undecided: {}",
            medians(contender)
        ));
    }
    findings.extend(
        decision
            .crossing()
            .map(|(name, crossing)| format!("{name}: {crossing}")),
    );
    findings.extend(
        scenario
            .series()
            .iter()
            .map(|series| verdict_ranges(decision, series)),
    );
    findings
}

fn medians(candidate: &Candidate<'_>) -> String {
    answer::medians(&candidate.assessed.configuration(), &candidate.runs)
}

impl RecommendationText {
    /// Wraps the prose to `width`, but not the commands, which run in the directory `start`.
    pub fn to_text(&self, width: usize, start: Option<&Path>, reader: Reader) -> String {
        let mut text = wrapped(&format!("{}:", self.question), width);
        for finding in &self.findings {
            text += &wrapped(&format!("  {finding}"), width);
        }
        for (aim, command) in &self.next {
            let command = command.clone().in_directory(start).render(reader);
            text += &wrapped(&format!("  {aim}:"), width);
            text += &format!("    {command}\n");
        }
        text
    }
}

#[cfg(test)]
impl std::fmt::Display for RecommendationText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.to_text(usize::MAX, None, Reader::Anyone))
    }
}

const PASSED: &str = "passed";
const UNDECIDED: &str = "undecided";
const MISSED: &str = "misses the limits";
const FAILED: &str = "failed";
const REJECTED: &str = "rejected";

/// The words for the judgements, in the order in which they are listed.
const VERDICTS: [&str; 5] = [PASSED, UNDECIDED, MISSED, FAILED, REJECTED];

fn in_words(candidate: &Candidate<'_>, decision: &Decision<'_>) -> &'static str {
    match candidate.judgement {
        _ if decision.has_only_rejected(candidate) => REJECTED,
        ConfigurationVerdict::Passed => PASSED,
        ConfigurationVerdict::WithinSoFar
        | ConfigurationVerdict::TooShort
        | ConfigurationVerdict::NoEvidence
        | ConfigurationVerdict::NoEffect
        | ConfigurationVerdict::Mixed
        | ConfigurationVerdict::Flaky => UNDECIDED,
        ConfigurationVerdict::BeyondDelay | ConfigurationVerdict::ServesLess => REJECTED,
        ConfigurationVerdict::Missed => MISSED,
        ConfigurationVerdict::Failed => FAILED,
    }
}

/// Lists the x values of a series for each verdict. Adjacent ones form a range.
fn verdict_ranges(decision: &Decision<'_>, series: &Series<'_>) -> String {
    let candidates = decision
        .candidates()
        .iter()
        .filter(|candidate| candidate.assessed.series == series.name);
    let verdicts: Vec<(f64, &str)> = candidates
        .map(|candidate| (candidate.assessed.x, in_words(candidate, decision)))
        .collect();
    // "gossip: passed at fanout 2–3", but "hub: passed at 50–100 ms".
    let axis = match series.axis {
        Parameter::BatchTimeout => String::new(),
        _ => format!("{} ", series.axis.words()),
    };
    let mut phrases = Vec::new();
    for verdict in VERDICTS {
        let ranges = verdicts
            .chunk_by(|a, b| a.1 == b.1)
            .filter(|range| range[0].1 == verdict);
        let ranges: Vec<String> = ranges
            .map(|range| cells::between(range[0].0, range[range.len() - 1].0))
            .collect();
        if !ranges.is_empty() {
            let phrase = format!(
                "{verdict} at {axis}{} {}",
                ranges.join(", "),
                series.axis_unit()
            );
            phrases.push(phrase.trim_end().to_owned());
        }
    }
    format!("{}: {}", series.name, phrases.join("; "))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{with_max, with_nodes};
    use bench_data::record::RunRecord;
    use bench_data::spec::Limits;
    use bench_evidence::challenge::RunLimits;

    use super::*;
    use crate::testing::answers;

    /// Adds the arguments that the bundled node gets for the hub strategy and the record's timeout.
    fn with_args(record: RunRecord) -> RunRecord {
        record.with(|record| {
            let timeout = format!("{}ms", record.batch_timeout_ms().unwrap());
            record.run.args = ["--batch-timeout", &timeout, "--strategy", "hub"]
                .map(str::to_owned)
                .into();
        })
    }

    #[test]
    fn advice_names_timeouts_the_best_and_the_next_sweep() {
        let run = |timeout: u64, (repetition, percent): (u32, u64)| {
            with_args(with_max(
                timeout,
                repetition,
                (200 + timeout) * percent / 100,
            ))
            .with(|record| {
                record.metrics_mut().msgs_per_op =
                    Some(300.0 / timeout as f64 * percent as f64 / 100.0);
            })
        };
        let records: Vec<RunRecord> = [100, 200, 300, 380, 800]
            .into_iter()
            .flat_map(|timeout| [(1, 98), (2, 100), (3, 102)].map(|sample| run(timeout, sample)))
            .collect();
        let answers = answers(&Series::group(&records), &[Limits::of_3d()], None);
        insta::assert_snapshot!(answers[0]);
    }

    /// The runs pass at 100 ms, are unclear at 380 ms, and fail at 800 ms.
    #[test]
    fn tables_and_advice_have_the_same_verdict() {
        let runs = |timeout: u64| {
            [98, 100, 102].map(|percent| {
                with_max(timeout, percent, (200 + timeout) * u64::from(percent) / 100)
            })
        };
        let records: Vec<RunRecord> = [100, 380, 800].into_iter().flat_map(runs).collect();
        let series = Series::group(&records);
        let limits = [Limits::from(RunLimits {
            max: Some(Duration::from_millis(600)),
            ..RunLimits::default()
        })];
        let table = crate::testing::points(&series, &limits, crate::tables::cells::spread);
        assert_eq!(
            table.header.last().map(String::as_str),
            Some("max < 600 ms")
        );
        let last: Vec<&str> = table
            .rows
            .iter()
            .filter_map(|row| row.last())
            .map(String::as_str)
            .collect();
        assert_eq!(last, ["passed ★", "too close: max", "missed: max"]);
        let answer = &answers(&series, &limits, None)[0];
        assert_eq!(
            answer.findings.last().unwrap(),
            "hub: passed at 100 ms; undecided at 380 ms; misses the limits at 800 ms"
        );
    }

    #[test]
    fn each_combination_of_settings_has_an_answer_of_its_own() {
        let run = |node_count, repetition| with_args(with_nodes(node_count, 100, repetition));
        let records = [run(5, 1), run(5, 2), run(25, 1), run(25, 2)];
        let answers = answers(&Series::group(&records), &[Limits::of_3d()], None);
        assert_eq!(answers.len(), 2);
        assert!(
            answers[1].question.contains("at 25 nodes, and is likely"),
            "{}",
            answers[1]
        );
        assert!(
            answers[1].findings.last().unwrap().starts_with("hub: "),
            "{}",
            answers[1]
        );
        assert!(!answers[0].next.is_empty());
        assert!(
            answers[0]
                .next
                .iter()
                .all(|(_, command)| command.values_of("--node-count").eq(["5"])),
            "{}",
            answers[0]
        );
    }
}
