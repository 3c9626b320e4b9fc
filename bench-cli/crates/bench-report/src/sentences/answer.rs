//! The answer of a sweep in words. `sweep`, `tune`, `confirm`, `plot`, `report.html` and `summary.md` all print these.

use std::path::Path;

use bench_harness::plural::count;
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;
use bench_sweep::analysis::conclusions::{
    Answer, Basis, Candidate, Decision, Doubt, Miss, OPERATIONS_ON_A_MAC, Outcome, Recommendation,
};
use bench_sweep::analysis::passing::Judgement;
use bench_sweep::analysis::plan::Abridged;
use bench_sweep::analysis::runs::{Cuts, Searcher};
use bench_sweep::analysis::{Conclusions, Goal, MetricDef};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::names::first_names;
use bench_sweep::spec::{Parameter, RunSpec};

use super::no_answer::{no_answer, obstacle, timeouts_tried, trouble};
use super::rejections::{broken_by_patch, failures_of_search, rejection, too_tight};
use super::{cause, forecast, storm, unfinished};

/// The most recommendations, over all limits and scenarios.
const MAX_DECISIONS: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    Prose(String),
    /// A command of bench-cli.
    Command(String),
    /// The name of a patch in the sweep's folder. How to apply it depends on where the reader stands.
    Patch(String),
    /// The command that resumes the sweep with these flags. It also depends on where the reader stands.
    Resume(Vec<String>),
    /// The command that resumes `confirm`.
    Confirm,
    /// The command that repeats the sweep in a new folder, with these flags.
    Repeat(Vec<String>),
}

impl Line {
    /// Replaces a command that would be refused, or would run other code than the sweep has measured.
    pub fn for_current_node(&self, conclusions: &Conclusions<'_>) -> Line {
        match self {
            Line::Prose(_) => self.clone(),
            _ if conclusions.runs().changed_files.is_empty() => self.clone(),
            Line::Patch(name) => Line::Prose(format!("    {name} is for the earlier source")),
            _ => Line::Prose("    first restore the earlier source".to_owned()),
        }
    }
    /// Returns the line for a reader in the node's folder.
    pub(crate) fn text(&self, conclusions: &Conclusions<'_>) -> String {
        let runs = conclusions.runs();
        let folder = runs
            .patch_base
            .as_ref()
            .map_or(&runs.folder, |base| &base.sweep);
        match &self.for_current_node(conclusions) {
            Line::Prose(text) | Line::Command(text) => text.clone(),
            Line::Patch(name) => format!("git apply {}", shell::path(&folder.join(name))),
            Line::Resume(flags) => resume_command(conclusions, folder, flags),
            Line::Confirm => unfinished::confirm_command(folder),
            Line::Repeat(flags) => forecast::repeat_command(folder, flags),
        }
    }
}

/// Returns the command that resumes the sweep in `folder`.
pub fn resume_command(conclusions: &Conclusions<'_>, folder: &Path, flags: &[String]) -> String {
    let runs = conclusions.runs();
    let command = if runs.tuned.is_some() || runs.gaps.search == Some(Searcher::Tune) {
        "tune"
    } else {
        "sweep"
    };
    let mut flags = flags.to_vec();
    if runs.freedom.is_some_and(|freedom| freedom.skips_rest) {
        flags.push("--answer-only".to_owned());
    }
    let folder = shell::path(folder);
    format!(
        "{PROGRAM} {command} --spec {folder} --out {folder} {}",
        shell::join(&flags)
    )
    .trim_end()
    .to_owned()
}

/// Returns the answer for each set of limits and each scenario. If there are too many, those that name no
/// configuration are kept first.
pub fn all(conclusions: &Conclusions<'_>) -> Vec<Line> {
    // The last lines are the next step, and a measured tree is only an outlook.
    let mut lines = match conclusions.on_tree() {
        Some(_) => [
            forecast::on_tree(conclusions),
            decided(conclusions),
            forecast::way_on(conclusions),
        ]
        .concat(),
        None => [decided(conclusions), outlook_lines(conclusions)].concat(),
    };

    let answers = conclusions.answers();
    if !answers
        .iter()
        .any(|answer| matches!(answer.basis, Basis::OnlySimulated))
    {
        lines.extend(unfinished::lines(conclusions));
    }
    lines.extend(disclaimers(conclusions).map(Line::Prose));
    lines.extend(changed_files(conclusions));
    lines
}

/// Like [`all`], for a sweep that was interrupted and names its own command to resume.
pub fn so_far(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let mut lines = [decided(conclusions), outlook_lines(conclusions)].concat();

    lines.extend(unfinished::sentence("This answer", conclusions).map(Line::Prose));
    lines.extend(changed_files(conclusions));
    lines
}

fn changed_files(conclusions: &Conclusions<'_>) -> Option<Line> {
    let files = first_names(&conclusions.runs().changed_files, 3);
    (!files.is_empty()).then(|| {
        Line::Prose(format!(
            "The node has changed since this sweep began ({files}). These results are of the earlier code."
        ))
    })
}

/// Returns what follows the verdicts on the node itself: the forecasts, or how to get them.
pub(crate) fn outlook_lines(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let mut lines = forecast::way_on(conclusions);

    lines.extend(forecast::on_tree(
        conclusions.with_batcher().unwrap_or(conclusions),
    ));
    lines
}

fn decided(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let mut answers = conclusions.answers();
    let for_all_limits = value_for_all_limits(&answers, conclusions);
    if answers.iter().any(is_confirmed) {
        // `tune` has chosen among the topologies, each of which is a scenario.
        answers.retain(|answer| !matches!(answer.outcome, Outcome::Undecided(Doubt::Unconfirmed)));
    }

    let omitted = answers.len().saturating_sub(MAX_DECISIONS);
    let mut shown: Vec<_> = answers.iter().enumerate().collect();
    shown.sort_by_key(|(_, answer)| (!is_confirmed(answer), answer.outcome.passed().is_some()));
    shown.truncate(MAX_DECISIONS);
    // A source that no timeout can save needs an edit, which comes last.
    let has_source = conclusions.runs().patch_base.is_some();
    shown.sort_by_key(|(index, answer)| {
        (
            has_source && matches!(answer.outcome, Outcome::Missed(_)),
            *index,
        )
    });

    let mut text: Vec<Line> = shown.iter().flat_map(|(_, answer)| lines(answer)).collect();
    text.extend(for_all_limits.map(Line::Prose));
    if omitted > 0 {
        text.push(Line::Prose(format!("{omitted} more answers in summary.md")));
    }
    text
}

/// Says which of the different answers to two challenges passes both.
fn value_for_all_limits(
    answers: &[Answer<'_, '_>],
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let ([first, last], [_]) = (answers, conclusions.scenarios()) else {
        return None;
    };
    let best = [&first.outcome.passed()?.best, &last.outcome.passed()?.best];
    let both = format!(
        "both {} and {}",
        first.limits.goal().challenge?,
        last.limits.goal().challenge?
    );
    if best[0].run().configuration() == best[1].run().configuration() {
        return None;
    }

    let passing = best.into_iter().filter(|candidate| {
        answers
            .iter()
            .all(|answer| answer.passes_with(candidate.run()))
    });
    Some(
        match passing.min_by(|a, b| a.messages().total_cmp(&b.messages())) {
            Some(candidate) => format!("{} passes {both}.", values(candidate.run())),
            None => format!("Neither value has passed {both}."),
        },
    )
}

fn is_confirmed(answer: &Answer<'_, '_>) -> bool {
    answer
        .value()
        .is_some_and(|(_, best)| best.confirmation.is_some())
}

/// Says of each challenge that no scenario has its settings, if so.
fn disclaimers<'a>(conclusions: &'a Conclusions<'_>) -> impl Iterator<Item = String> + 'a {
    conclusions.limits().iter().filter_map(|limits| {
        let each = conclusions
            .scenarios()
            .iter()
            .map(|one| limits.disclaimer([&one.run().settings]));
        Some(format!(
            "this is {}",
            each.collect::<Option<Vec<String>>>()?
                .into_iter()
                .min_by_key(String::len)?
        ))
    })
}

/// Words one answer: the configuration, its evidence and its patch, and what speaks against it.
pub fn lines(answer: &Answer<'_, '_>) -> Vec<Line> {
    let conclusions = answer.conclusions;
    let title = &answer.title();
    let mut lines = match (&answer.outcome, answer.decision) {
        (Outcome::Missed(Miss::Storm(record)) | Outcome::Undecided(Doubt::Storm(record)), _) => {
            Vec::from_iter(
                storm::verdict(record, conclusions.runs(), &answer.limits).map(Line::Prose),
            )
        }
        (
            Outcome::Incorrect {
                failure,
                cuts: Some(_),
                ..
            },
            decision,
        ) => {
            let mut lines = failure_with_partitions(failure, conclusions, title);
            let title = format!("{title}, once that is mended");
            lines.extend(
                decision
                    .into_iter()
                    .flat_map(|decision| on_limits(decision, conclusions, &title, None)),
            );
            lines
        }
        (Outcome::Undecided(Doubt::OnlyForecast), _) => Vec::new(),
        (Outcome::Undecided(Doubt::NoPartitions(best)), _) => vec![Line::Prose(format!(
            "{title}: undecided, since {} meets the limits, but has no result with partitions",
            values(best.run())
        ))],
        (_, Some(decision)) => on_limits(decision, conclusions, title, answer.patches.first()),
        (Outcome::Incorrect { failure, .. }, None) => vec![Line::Prose(format!(
            "{title}: as it is written, the node fails: {}",
            failure.measured.reason
        ))],
        (_, None) => vec![Line::Prose(format!(
            "{title}: undecided, since no whole run has ended"
        ))],
    };

    if let Some(forecast) = answer.forecast {
        lines.extend(on_limits(
            forecast,
            conclusions.with_batcher().unwrap_or(conclusions),
            title,
            None,
        ));
    }
    match answer.basis {
        Basis::Measured | Basis::Confirmed => {}
        Basis::AwaitsMaelstrom => lines.push(Line::Prose(
            "This is simulated. Maelstrom has yet to confirm it.".to_owned(),
        )),
        Basis::Unchecked(runs) => lines.push(Line::Prose(format!(
            "This is simulated. Maelstrom could not check it: {}.",
            trouble(runs)
        ))),
        Basis::OnlySimulated => lines.push(Line::Prose(
            "Maelstrom makes no run, since it would take minutes to show the same storm."
                .to_owned(),
        )),
    }
    lines
}

/// Says how the node stands to the limits, in a sentence that begins with `title`.
fn on_limits(
    decision: &Decision<'_>,
    conclusions: &Conclusions<'_>,
    title: &str,
    patch: Option<&String>,
) -> Vec<Line> {
    if let Outcome::Undecided(Doubt::NoForecast(cause)) = decision.outcome() {
        return vec![Line::Prose(format!(
            "{title}: there is no forecast, since the batcher holds up the clients. {}",
            cause.text
        ))];
    }
    let Some(recommended) = decision.outcome().within_limits() else {
        let has_batcher = decision
            .candidates()
            .iter()
            .any(|candidate| candidate.run().has_batcher());
        let why = match decision.as_it_is() {
            Some(node) => forecast::as_it_is(decision, node),
            None if has_batcher && conclusions.runs().grid().is_empty() && decision.rejections().len() > 1 => {
                "no forecast can be made, since whole runs behind a batcher did worse than short ones. A node whose \
                 requests wait for replies starves there"
                    .to_owned()
            }
            None if has_batcher => format!("with a batcher, {}", no_answer(decision)),
            None => match (conclusions.runs().gaps.abridged, forecast::as_written(decision, conclusions)) {
                (Some(Abridged::Fails), Some(node)) => forecast::as_it_is(decision, node),
                (Some(Abridged::NoBatchTimeout), Some(node)) => forecast::without_delay(decision, node),
                (Some(Abridged::ClearMiss), Some(node)) => forecast::clear_miss(decision, node),
                (Some(Abridged::OnRequest), _) => format!(
                    "{}. {}",
                    no_answer(decision).trim_end_matches('.'),
                    timeouts_tried(decision, conclusions)
                ),
                _ => no_answer(decision),
            },
        };
        let mut lines = vec![Line::Prose(format!("{title}: {why}"))];
        lines.extend(cause::of_miss(decision, conclusions).map(Line::Prose));
        lines.extend(decision.rejections().iter().map(rejection).map(Line::Prose));
        lines.extend(broken_by_patch(decision, conclusions).map(Line::Prose));
        return lines;
    };
    let mut clauses = vec![choice(decision, recommended, conclusions)];
    clauses.extend(reservations(decision));
    let mut text = format!("{title}: {}", clauses.join("; "));
    // After "your 630 ms misses the limits", a mere "it" would be that value.
    let has_other_subject =
        !fault_as_written(recommended, conclusions).is_empty() || clauses.len() > 1;
    let subject = if has_other_subject && decision.as_it_is().is_none() {
        &values(recommended.run())
    } else {
        "It"
    };
    let evidence = evidence(subject, recommended, &decision.limits().goal());
    if !evidence.is_empty() {
        text = format!("{text}. {}.", evidence.join(". "));
    }
    let mut lines = Vec::from_iter(cause::remaining_bug(recommended).map(Line::Prose));
    lines.push(Line::Prose(text));
    lines.extend(patch.cloned().map(Line::Patch));
    lines.extend(forecast::with_acknowledgements(decision, &recommended.best).map(Line::Prose));
    lines.extend(
        cause::of_written(recommended, &decision.limits().goal(), conclusions).map(Line::Prose),
    );
    let needs_no_change = conclusions.decisions().all(|(_, other)| {
        other
            .outcome()
            .passed()
            .is_some_and(|answer| answer.is_as_written)
    });
    if needs_no_change {
        lines.push(Line::Prose("    the source needs no change".to_owned()));
    }
    lines.extend(decision.rejections().iter().map(rejection).map(Line::Prose));
    lines.extend(broken_by_patch(decision, conclusions).map(Line::Prose));
    lines.extend(decision.too_tight().map(too_tight).map(Line::Prose));
    lines.extend(failures_of_search(decision, recommended, conclusions).map(Line::Prose));
    if let Outcome::Incorrect { failure, .. } = decision.outcome()
        && conclusions.runs().design.batcher
    {
        lines.extend(failure_with_partitions(failure, conclusions, title));
    }
    lines
}

fn failure_with_partitions(
    record: &RunRecord,
    conclusions: &Conclusions<'_>,
    title: &str,
) -> Vec<Line> {
    let node = if record.run.has_batcher() {
        "the node behind a batcher"
    } else {
        "the node"
    };
    let reason = record.measured.reason.trim_end_matches('.');
    let what = if !record.is_result() {
        format!("The run with partitions has no result ({reason})")
    } else if record.has_lost_values() {
        format!("{title}: {node} has not passed: with partitions it loses values, which 3c forbids")
    } else {
        format!(
            "{title}: {node} has not passed: with partitions it fails ({}: {reason})",
            record.measured.status
        )
    };
    let what = match Cuts::of(&record.run) {
        Cuts::Short => what,
        Cuts::Long => format!("{what}. The run had {}", Cuts::describe(&record.run)),
    };
    let cause = Goal::default()
        .cause_of_miss(record)
        .map(|cause| format!(". {}", cause.text.trim_end_matches('.')));
    let what = what + &cause.unwrap_or_default();
    match conclusions.runs().test_command(record) {
        Some(command) => vec![
            Line::Prose(format!("{what}. To see it:")),
            Line::Command(command.clone()),
        ],
        None => vec![Line::Prose(format!("{what}."))],
    }
}

/// Says which configuration to use, what it saves, and how its latencies stand to their limits.
fn choice(
    decision: &Decision<'_>,
    recommended: &Recommendation<'_>,
    conclusions: &Conclusions<'_>,
) -> String {
    if let Some(node) = decision.as_it_is() {
        return forecast::as_it_is(decision, node);
    }
    let best = &recommended.best;
    let name = best.assessed.configuration();
    let latencies = latencies(best, &decision.limits().goal());
    let Some(cost) = messages(best) else {
        return format!("{name} passes{latencies}; messages were not measured");
    };
    let figures = format!(
        "{cost}{}{latencies}{}",
        saving(recommended),
        fault_as_written(recommended, conclusions)
    );
    let verb = if recommended.is_as_written {
        "keep your"
    } else {
        "use"
    };
    let values = values(recommended.run());
    let has_batcher = recommended.run().has_batcher();
    let advice = if has_batcher {
        forecast::batching(
            decision,
            recommended.run(),
            conclusions.runs().timer.as_deref(),
            &figures,
        )
    } else {
        format!("{verb} {values}: {figures}")
    };
    if recommended.confirmation.is_some() {
        return advice;
    }
    let outlook = outlook(decision, &conclusions.by_default_axis()[0].axis);
    match recommended.is_cheapest {
        _ if has_batcher => format!("{advice}{outlook}"),
        true if !best.listed.is_empty() => {
            format!("{name} passes with the fewest messages: {figures}{outlook}")
        }
        _ => format!("{advice}{outlook}"),
    }
}

/// Compares the messages with those of the source as it is written, if that is within the limits.
fn saving(recommended: &Recommendation<'_>) -> String {
    match &recommended.instead_of {
        Some(written) if written.judgement.is_within_limits() => {
            format!(
                ", instead of {:.2} at your {}",
                written.messages(),
                values(written.run())
            )
        }
        _ => String::new(),
    }
}

/// Says what is wrong with the source as it is written, as a clause that begins with a semicolon.
fn fault_as_written(recommended: &Recommendation<'_>, conclusions: &Conclusions<'_>) -> String {
    let Some(written) = &recommended.instead_of else {
        let is_unknown = !recommended.is_as_written
            && conclusions.runs().patch_base.is_some()
            && !conclusions.runs().lacks_as_written();
        return if is_unknown {
            "; the source as it is written was not measured"
        } else {
            ""
        }
        .to_owned();
    };
    let fault = match written.judgement {
        Judgement::Passed | Judgement::WithinSoFar => return String::new(),
        Judgement::NoEvidence => "has no usable run",
        Judgement::Mixed | Judgement::Missed => "misses the limits",
        Judgement::Failed | Judgement::Flaky
            if written.failure.is_some_and(RunRecord::has_lost_values) =>
        {
            "loses values"
        }
        Judgement::Failed | Judgement::Flaky => "fails",
    };
    format!("; your {} {fault}", values(written.run()))
}

/// Formats the median and the max beside their limits, as a clause that begins with a semicolon.
pub(crate) fn latencies(candidate: &Candidate<'_>, goal: &Goal) -> String {
    let mut figures = Vec::new();
    for metric in [MetricDef::MEDIAN, MetricDef::MAX] {
        let Some(value) = candidate.median(metric) else {
            continue;
        };
        let limit = goal
            .bound(metric)
            .map(|limit| format!(" (limit {limit})"))
            .unwrap_or_default();
        figures.push(format!("{} {}{limit}", metric.label, metric.show(value)));
    }
    if figures.is_empty() {
        String::new()
    } else {
        format!("; {}", figures.join(", "))
    }
}

/// Names a configuration by what the user can set, as in `640 ms, fanout 4`.
pub fn values(run: &RunSpec) -> String {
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
fn evidence(subject: &str, best: &Recommendation<'_>, goal: &Goal) -> Vec<String> {
    /// The ratio to a limit from which another machine or engine can make the difference.
    const TIGHT: f64 = 0.98;
    let has_survived =
        !best.best.has_unfit_design && best.partitioned.iter().all(|run| run.is_ok());
    let survived = best
        .partitioned
        .iter()
        .filter(|_| has_survived)
        .map(|run| Cuts::describe(&run.run));
    let survived = survived.collect::<Vec<_>>().join(", and one with ");
    let Some(fresh) = best.confirmation else {
        return (!survived.is_empty())
            .then(|| format!("{subject} passed a run with {survived}"))
            .into_iter()
            .collect();
    };
    let passed: Vec<_> = fresh
        .runs
        .iter()
        .filter(|run| goal.is_met_by(run))
        .collect();
    let partitions = match best.partitioned.len() {
        _ if survived.is_empty() => String::new(),
        1 => format!(", and one with {survived}"),
        _ => format!(", one with {survived}"),
    };
    let tight = goal
        .loads(&passed)
        .into_iter()
        .find(|(_, load)| *load > TIGHT)
        .map(|(metric, load)| {
            format!(
                "Its {} came within {:.0} % of the limit",
                metric.label,
                (100.0 * (1.0 - load)).ceil()
            )
        });
    let verb = if best.best.has_unfit_design {
        "met the limits in"
    } else {
        "passed"
    };
    [format!(
        "{subject} {verb} {}{partitions}",
        count(passed.len(), "fresh run")
    )]
    .into_iter()
    .chain(tight)
    .collect()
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
    let (best, leaner) = (
        &decision.outcome().within_limits()?.best,
        decision.leaner()?,
    );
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
    if let Some((one, messages)) = decision
        .contender()
        .and_then(|one| Some((one, messages(one)?)))
    {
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

/// Formats the median of the messages, as in the table next to these sentences.
fn messages(candidate: &Candidate<'_>) -> Option<String> {
    Some(format!(
        "{:.2} msgs/op",
        candidate.median(MetricDef::MSGS_PER_OP)?
    ))
}

/// Names a configuration, with the medians of its `runs`.
pub fn medians(name: &str, runs: &[&RunRecord]) -> String {
    let mut figures = Vec::new();
    if let Some(messages) = MetricDef::MSGS_PER_OP.spread(runs.iter().copied()) {
        figures.push(format!("{:.2} msgs/op", messages.median));
    }
    for metric in [MetricDef::MEDIAN, MetricDef::MAX] {
        if let Some(latency) = metric.spread(runs.iter().copied()) {
            figures.push(format!("{} {}", metric.label, metric.show(latency.median)));
        }
    }
    format!(
        "{name}: {} ({})",
        figures.join(", "),
        count(runs.len(), "run")
    )
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{SweepRuns, View, conclude};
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
        let runs = SweepRuns::from_rows(&records);
        let conclusions = conclude(&runs, View::new(&Limits::CHALLENGES[1..]));
        all(&conclusions)
            .iter()
            .map(|line| line.text(&conclusions))
            .collect()
    }

    #[test]
    fn a_passing_configuration_with_far_fewer_bytes_is_named() {
        let leaner = "; hub at 100 ms passes with far fewer bytes: 290 bytes/op instead of 4900, at 3.70 msgs/op";
        assert!(said(&[(100, 3.7, 290.0), (200, 1.9, 4900.0)]).ends_with(leaner));
        assert!(!said(&[(100, 3.7, 290.0), (200, 1.9, 500.0)]).contains("bytes"));
        assert!(!said(&[(100, 25.0, 290.0), (200, 1.9, 4900.0)]).contains("bytes"));
        assert!(!said(&[(100, 0.0, 0.0)]).contains("bytes"));
    }

    #[test]
    fn macs_are_mentioned_only_if_fewer_operations_would_miss_the_limit() {
        assert!(
            said(&[(500, 18.0, 1.0)])
                .ends_with("on a Mac: 21.77 msgs/op with only 1654 operations")
        );
        assert!(!said(&[(500, 16.0, 1.0)]).contains("Mac"));
    }
}
