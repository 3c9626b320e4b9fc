//! Recommendations as text: which configurations meet the limits, which are best, and what to measure next.

use std::fmt;
use std::time::Duration;

use bench_sweep::analysis::advice::describe::describe;
use bench_sweep::analysis::advice::{Assessed, NextSweep, PROOF, Verdict};
use bench_sweep::analysis::conclusions::Recommendation;
use bench_sweep::analysis::conclusions::{Candidate, Choice, Decision, Scenario};
use bench_sweep::analysis::{Advice, Conclusions, Series};
use bench_sweep::campaign::tune::StoredCheck;
use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Limits, Parameter, RunSpec, SweepSpec};
use bench_test::options::shell;
use bench_test::options::usage::PROGRAM;

use crate::answer::{NO_RECOMMENDATION, medians, reservations};
pub use crate::compat::answers;

/// The recommendation for one set of limits and one combination of settings, as text. The terminal,
/// `report.html` and `summary.md` share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The heading, such as `What meets 3d (…)`.
    pub question: String,
    /// The best configurations, then one line per series with the x values that pass, fail or are unclear.
    pub findings: Vec<String>,
    /// Whether any measured configuration passes.
    pub is_met: bool,
    /// Suggested follow-up sweeps, each as a pair of its purpose and its command.
    pub next: Vec<(String, String)>,
}

/// The spec and the folder of a sweep, from which follow-up commands are built.
#[derive(Clone, Copy, Debug)]
pub struct Described<'a> {
    pub spec: &'a SweepSpec,
    /// The sweep's folder as the user would type it, or `None` if a follow-up sweep cannot add runs to it.
    pub folder: Option<&'a str>,
}

/// Returns an answer for each decision. `sweep` is the measured sweep, if its spec is known.
#[doc(hidden)]
pub fn all(conclusions: &Conclusions<'_>, sweep: Option<Described<'_>>) -> Vec<Answer> {
    // Follow-up commands need `--limit`, unless the limits are those of the challenges, which apply by
    // default to runs with the challenge settings.
    let is_implied = sweep.is_none_or(|sweep| sweep.spec.limits.is_empty())
        && conclusions.limits() == Series::challenges(conclusions.series());
    let asked = if is_implied { &[][..] } else { conclusions.limits() };
    let answer = |(scenario, decision): (&Scenario<'_>, &Decision<'_>)| {
        let mut answer = Answer::new(scenario.series(), decision, sweep, asked);
        if decision.remedy().is_some() || decision.recommendation().is_some_and(has_follow_up) {
            answer.findings.splice(
                ..0,
                crate::answer::lines(decision, conclusions)
                    .iter()
                    .map(|line| line.text(conclusions).trim().to_owned()),
            );
        }
        let topology = sweep.and_then(|sweep| topology_command(decision, sweep));
        answer
            .next
            .splice(..0, topology.map(|command| ("To see what a tree would give".to_owned(), command)));
        // The settings are not for `tune` to choose.
        let tune = sweep
            .filter(|_| conclusions.scenarios().len() == 1)
            .and_then(|sweep| tune_command(decision, sweep));
        answer.next.extend(tune.map(|command| ("To search up to the limit".to_owned(), command)));
        answer
    };
    conclusions.decisions().map(answer).collect()
}

fn has_follow_up(best: &Recommendation<'_>) -> bool {
    best.is_own || best.patch.is_some() || best.confirmation.is_some() || best.partitioned.is_some()
}

/// Returns the one command that a brief summary suggests: to meet any limits at all, to find the best value, or to
/// decide a cheaper configuration.
#[doc(hidden)]
pub fn next_command(conclusions: &Conclusions<'_>, sweep: Option<Described<'_>>) -> Option<String> {
    let is_any_met =
        conclusions.decisions().any(|(_, decision)| decision.is_met() || decision.recommendation().is_some());
    let mut answers = conclusions.decisions().zip(all(conclusions, sweep));
    let deciding = answers.find_map(|((_, decision), answer)| {
        let is_open = decision.contender().is_some() || matches!(decision.choice(), Choice::Undecided(_));
        answer.next.into_iter().next().filter(|_| is_open || !is_any_met).map(|(_, command)| command)
    });
    let tune = conclusions.decisions().filter_map(|(_, decision)| tune_command(decision, sweep?)).last();
    deciding.or(tune.filter(|_| conclusions.scenarios().len() == 1))
}

/// Returns the sweep that gives fewer hops to a node that follows the suggested topology.
fn topology_command(decision: &Decision<'_>, sweep: Described<'_>) -> Option<String> {
    decision.remedy().filter(|remedy| remedy.needs_other_topology)?;
    let mut words =
        [PROGRAM, "sweep", "--spec", sweep.folder?, "--topology", "tree4,total"].map(str::to_owned).to_vec();
    words.extend(limit_flags(decision));
    Some(shell::join(&words))
}

fn limit_flags(decision: &Decision<'_>) -> impl Iterator<Item = String> {
    Limits::flags(&[*decision.limits()]).into_iter().flat_map(|(name, value)| [format!("--{name}"), value])
}

/// Returns the `tune` command that searches between the recommendation and the limit that its line meets. Returns
/// `None` if little is to be gained.
fn tune_command(decision: &Decision<'_>, sweep: Described<'_>) -> Option<String> {
    const MIN_GAIN: f64 = 1.1;
    let Choice::Best(Candidate { assessed: best, .. }) = decision.choice() else { return None };
    let beyond_reach = || Some((decision.limits().timeout_bound_ms()? as f64, false));
    let has_timeouts = sweep.spec.grid.values(&Parameter::BatchTimeout).len() > 1;
    let crossing = decision.crossing().map(|(_, crossing)| (crossing.timeout_ms, crossing.is_inside));
    let (reach_ms, is_inside) =
        crossing.or_else(|| beyond_reach().filter(|_| has_timeouts && decision.is_at_edge()))?;
    // If messages have stopped falling, a longer timeout is of no use.
    let is_last = decision.advice().meeting().all(|one| one.series != best.series || one.x <= best.x);
    let mut words = [PROGRAM, "tune", "--spec", sweep.folder?].map(str::to_owned).to_vec();
    if !is_inside {
        let beyond = (MIN_GAIN * reach_ms).round();
        words.extend(["--batch-timeout".to_owned(), format!("{},{beyond}", best.x)]);
    }
    words.extend(limit_flags(decision));
    (is_last && !decision.is_settled() && reach_ms > MIN_GAIN * best.x).then(|| shell::join(&words))
}

impl Answer {
    /// Describes the checks of a `tune` search, the latest first. Returns `None` if there are none.
    pub fn from_checks(checks: &[StoredCheck], limits: &Limits) -> Option<Answer> {
        let finding = |StoredCheck { folder, configuration, is_confirmed }: &StoredCheck| {
            let verdict = if *is_confirmed { "confirmed" } else { "not confirmed" };
            format!("{verdict} by {folder}: {}", describe(configuration))
        };
        let others = "all other figures in this report are those of the search, without these fresh runs";
        (!checks.is_empty()).then(|| Answer {
            question: format!("What tune checked with fresh runs, for {limits}"),
            findings: checks.iter().rev().map(finding).chain([others.to_owned()]).collect(),
            is_met: checks.iter().any(|check| check.is_confirmed),
            next: Vec::new(),
        })
    }

    /// Describes a decision among `series`. `asked` holds the limits that follow-up commands pass to `--limit`.
    fn new(
        series: &[Series<'_>],
        decision: &Decision<'_>,
        sweep: Option<Described<'_>>,
        asked: &[Limits],
    ) -> Answer {
        let (advice, limits, contender) = (decision.advice(), decision.limits(), decision.contender());
        let mut findings = match decision.choice() {
            Choice::Indifferent => vec![NO_RECOMMENDATION.to_owned()],
            _ if decision.remedy().is_some() => Vec::new(),
            _ => best(decision),
        };
        if !decision.recommendation().is_some_and(has_follow_up) {
            findings.extend(reservations(decision));
        }
        findings.extend(contender.map(|one| format!("fewer messages, but undecided: {}", medians(one))));
        findings.extend(decision.crossing().map(|(name, crossing)| format!("{name}: {crossing}")));
        findings.extend(series.iter().map(|series| verdict_ranges(advice, series)));
        let decide = contender.and_then(|one| {
            Some((
                format!("To decide {}", one.assessed.configuration()),
                deciding_command(one, sweep, asked)?,
            ))
        });
        let next = advice.next.iter().filter_map(|next| {
            let series = series.iter().find(|series| series.name == next.series)?;
            Some((
                format!("To narrow down the result for {}", next.series),
                command(next, series, sweep, asked)?,
            ))
        });
        // Nothing says how the node of imported runs takes its parameters.
        let is_imported =
            |record: &&RunRecord| !record.run.has_settings() || record.measured.bench_version.is_empty();
        let is_repeatable =
            sweep.is_some() || !series.iter().flat_map(|series| &series.records).any(is_imported);
        let settings = decision.other_settings();
        let at = if settings.is_empty() { String::new() } else { format!(" at {settings}") };
        let runs = series.iter().flat_map(|series| &series.records).map(|record| record.settings());
        let disclaimer = limits.disclaimer(runs).map(|text| format!(" (this is {text})")).unwrap_or_default();
        Answer {
            question: format!("What meets {limits}{at}, with 95 % confidence for one more run{disclaimer}"),
            findings,
            is_met: decision.is_met(),
            next: decide.into_iter().chain(next).filter(|_| is_repeatable).collect(),
        }
    }
}

/// Returns the command of a follow-up sweep, which adds to the same folder if the settings match. Returns
/// `None` if the node's arguments for other timeouts are unknown.
fn command(
    next: &NextSweep,
    series: &Series<'_>,
    sweep: Option<Described<'_>>,
    limits: &[Limits],
) -> Option<String> {
    let runs: Vec<&RunSpec> = series.records.iter().map(|record| &record.run).collect();
    let mut like = SweepSpec::like(sweep.map(|sweep| sweep.spec), &runs)?;
    // Ask for more runs than already exist, or the verdict would stay unclear.
    let existing =
        next.timeouts_ms.iter().map(|&timeout| series.at(timeout as f64).count()).max().unwrap_or(0);
    let repetitions =
        if existing < next.repetitions { next.repetitions } else { existing + next.repetitions };
    like.grid.set_timeouts(next.timeouts_ms.iter().copied().map(Duration::from_millis));
    like.grid.repetitions = u32::try_from(repetitions).unwrap_or(u32::MAX);
    Some(in_folder(like, sweep, limits))
}

/// Returns the command that repeats an unclear configuration often enough for a verdict.
fn deciding_command(
    unclear: &Candidate<'_>,
    sweep: Option<Described<'_>>,
    limits: &[Limits],
) -> Option<String> {
    let runs: Vec<&RunSpec> = unclear.runs.iter().map(|record| &record.run).collect();
    let mut like =
        SweepSpec::like(sweep.map(|sweep| sweep.spec), &runs).or_else(|| runs.first()?.as_fixed_sweep())?;
    like.grid.repetitions = PROOF as u32;
    Some(in_folder(like, sweep, limits))
}

/// Returns the command of the sweep `like`, which adds to the folder of `sweep` if their settings match.
fn in_folder(mut like: SweepSpec, sweep: Option<Described<'_>>, limits: &[Limits]) -> String {
    like.limits = limits.to_vec();
    match sweep {
        Some(Described { spec, folder: Some(folder) }) if spec.grid.has_same_settings(&like.grid) => {
            like.command(Some((spec, folder)))
        }
        _ => like.command(None),
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}:", self.question)?;
        for finding in &self.findings {
            writeln!(f, "  {finding}")?;
        }
        for (aim, command) in &self.next {
            writeln!(f, "  {aim}:\n    {command}")?;
        }
        Ok(())
    }
}

/// Lists the x values at which a series passes, fails or is unclear.
fn verdict_ranges(advice: &Advice, series: &Series<'_>) -> String {
    let assessed: Vec<&Assessed> =
        advice.assessed.iter().filter(|assessed| assessed.series == series.name).collect();
    let with = |verdict: Verdict| {
        // Merge adjacent x values with the same verdict into a range.
        let ranges =
            assessed.chunk_by(|a, b| a.verdict == b.verdict).filter(|range| range[0].verdict == verdict);
        let shown = ranges.map(|range| match range {
            [one] => one.x.to_string(),
            [first, .., last] => format!("{}–{}", first.x, last.x),
            [] => String::new(),
        });
        shown.collect::<Vec<_>>().join(", ")
    };
    let parts = Verdict::ALL.iter().map(|&verdict| (verdict, with(verdict)));
    let unit = series.axis_unit();
    // Name the parameter unless it is the batch timeout: "gossip: passed at fanout 2–3", but "hub: passed at
    // 50–100 ms".
    let axis = match series.axis {
        Parameter::BatchTimeout => String::new(),
        _ => format!("{} ", series.axis.words()),
    };
    let phrases: Vec<String> = parts
        .filter(|(_, timeouts)| !timeouts.is_empty())
        .map(|(verdict, values)| {
            format!("{} at {axis}{values} {unit}", verdict.label()).trim_end().to_owned()
        })
        .collect();
    format!("{}: {}", series.name, phrases.join("; "))
}

/// Describes the best passing configurations: one line for the fewest messages, one for the lowest latency.
fn best(decision: &Decision<'_>) -> Vec<String> {
    let recommended = decision.advice().recommended();
    if recommended.is_empty() && decision.recommendation().is_none() {
        return vec!["no measured configuration passes".to_owned()];
    }
    // The answer has named the one with the fewest messages.
    let unnamed = recommended.iter().skip(usize::from(decision.recommendation().is_some_and(has_follow_up)));
    let candidate = |assessed: &Assessed| decision.candidates().iter().find(|one| one.assessed == *assessed);
    unnamed
        .filter_map(|best| Some(format!("{}: {}", best.aim, medians(candidate(&best.assessed)?))))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{with_max, with_nodes};
    use bench_sweep::record::RunRecord;

    use super::*;

    /// Adds the arguments that the bundled node gets for the hub strategy and the record's timeout.
    fn with_args(record: RunRecord) -> RunRecord {
        record.with(|record| {
            let timeout = format!("{}ms", record.batch_timeout_ms().unwrap());
            record.run.args = ["--batch-timeout", &timeout, "--strategy", "hub"].map(str::to_owned).into();
        })
    }

    #[test]
    fn advice_names_timeouts_the_best_and_the_next_sweep() {
        let run = |timeout: u64, (repetition, percent): (u32, u64)| {
            with_args(with_max(timeout, repetition, (200 + timeout) * percent / 100)).with(|record| {
                record.metrics_mut().msgs_per_op = Some(300.0 / timeout as f64 * percent as f64 / 100.0);
            })
        };
        let records: Vec<RunRecord> = [100, 200, 300, 380, 800]
            .into_iter()
            .flat_map(|timeout| [(1, 98), (2, 100), (3, 102)].map(|sample| run(timeout, sample)))
            .collect();
        let answers = answers(&Series::group(&records), &[Limits::CHALLENGES[0]], None);
        insta::assert_snapshot!(answers[0]);
    }

    /// The runs pass at 100 ms, are unclear at 380 ms, and fail at 800 ms.
    #[test]
    fn tables_and_advice_have_the_same_verdict() {
        let runs = |timeout: u64| {
            [98, 100, 102]
                .map(|percent| with_max(timeout, percent, (200 + timeout) * u64::from(percent) / 100))
        };
        let records: Vec<RunRecord> = [100, 380, 800].into_iter().flat_map(runs).collect();
        let series = Series::group(&records);
        let limits = [Limits { max: Some(Duration::from_millis(600)), ..Limits::default() }];
        let table = crate::summary::points(&series, &limits, crate::summary::spread);
        assert_eq!(table.header.last().map(String::as_str), Some("max < 600 ms"));
        let last: Vec<&str> = table.rows.iter().filter_map(|row| row.last()).map(String::as_str).collect();
        assert_eq!(last, ["passed", "undecided", "missed: max"]);
        let answer = &answers(&series, &limits, None)[0];
        assert_eq!(
            answer.findings.last().unwrap(),
            "hub: passed at 100 ms; undecided at 380 ms; failed at 800 ms"
        );
    }

    #[test]
    fn each_combination_of_settings_has_an_answer_of_its_own() {
        let run = |node_count, repetition| with_args(with_nodes(node_count, 100, repetition));
        let records = [run(5, 1), run(5, 2), run(25, 1), run(25, 2)];
        let answers = answers(&Series::group(&records), &[Limits::CHALLENGES[0]], None);
        assert_eq!(answers.len(), 2);
        assert!(answers[1].question.contains("at 25 nodes, with 95 %"), "{}", answers[1]);
        assert!(answers[1].findings.last().unwrap().starts_with("hub: "), "{}", answers[1]);
        assert!(!answers[0].next.is_empty());
        assert!(
            answers[0].next.iter().all(|(_, command)| command.contains(" --node-count 5 ")),
            "{}",
            answers[0]
        );
    }
}
