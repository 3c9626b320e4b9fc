//! Every attempt that failed, grouped by what it means and by its reason, and how many runs are ok.

use std::collections::BTreeMap;
use std::path::Path;

use bench_analysis::Proof;
use bench_analysis::proof::{Chooser, Failure};
use bench_analysis::runs::{NodeVariant, Purpose};
use bench_analysis::series::Point;
use bench_analysis::warning::{LateRows, has_overlong_timeout};
use bench_analysis::{Conclusions, Series, SweepRuns};
use bench_data::record::{RunRecord, Status};
use bench_data::spec::Names;
use bench_data::spec::names::first_names;
use bench_harness::plural::{are, count, were};

use crate::block::explained_on_screen;

/// Failed attempts that mean the same for the sweep.
pub(crate) struct Section<'a> {
    /// Without final punctuation.
    pub(crate) heading: String,
    pub(crate) groups: Vec<FailureGroup<'a>>,
}

/// Attempts that failed with the same status and reason.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FailureGroup<'a> {
    pub(crate) status: Status,
    pub(crate) reason: &'a str,
    /// The name and the record of each attempt, in the order in which they ended.
    pub(crate) runs: Vec<(String, &'a RunRecord)>,
}

/// The sections, in the order in which they are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Row,
    AsWritten,
    Flaky,
    Search,
    Partitions,
    Confirm,
    Inherited,
    Forecast,
    Replaced,
}

impl Topic {
    fn new(failure: &Failure<'_>) -> Topic {
        let attempt = failure.attempt;
        match (attempt.purpose, attempt.retried) {
            _ if failure.is_flaky() => Topic::Flaky,
            (_, Some(_)) => Topic::Replaced,
            _ if attempt.variant != NodeVariant::ORIGINAL => Topic::Forecast,
            (Purpose::Confirm, None) => Topic::Confirm,
            (Purpose::Inherited, None) => Topic::Inherited,
            (Purpose::Grid, None) => Topic::Row,
            _ if failure.is_requested() && failure.chooser == Chooser::Source => Topic::AsWritten,
            (Purpose::AsWritten, None) => Topic::AsWritten,
            (Purpose::Probe | Purpose::Search | Purpose::Check | Purpose::Control, None) => {
                Topic::Search
            }
            (Purpose::Partitions, None) => Topic::Partitions,
        }
    }

    fn heading(self, failed: usize, rows: &[RunRecord]) -> String {
        let runs = count(failed, "run");
        match self {
            Topic::Row => headline(rows),
            Topic::AsWritten => format!("{runs} of your unmodified code did not pass"),
            Topic::Flaky => {
                format!("{runs} failed, but not when repeated, which may be a rare bug")
            }
            Topic::Search => format!("{runs} of the search did not pass"),
            Topic::Partitions => format!("{runs} with partitions did not pass"),
            Topic::Confirm => format!("{runs} of confirm did not pass"),
            Topic::Inherited => format!("{runs} of this node in another folder did not pass"),
            Topic::Forecast => format!("{runs} of a forecast did not pass"),
            Topic::Replaced => {
                format!(
                    "{} did not pass, and {} repeated",
                    count(failed, "earlier attempt"),
                    were(failed)
                )
            }
        }
    }
}

/// Returns every failed attempt of a sweep.
pub(crate) fn sections<'a>(conclusions: &Conclusions<'a>) -> Vec<Section<'a>> {
    let mut by_topic: BTreeMap<Topic, Vec<&'a RunRecord>> = BTreeMap::new();
    for failure in conclusions.failures() {
        by_topic
            .entry(Topic::new(failure))
            .or_default()
            .push(failure.attempt.record);
    }
    let rows = conclusions.records();
    let mut sections = Vec::new();
    for (topic, failed) in by_topic {
        // A forecast has other values or another topology than the rows.
        let of_forecast = if topic == Topic::Forecast {
            &failed[..]
        } else {
            &[]
        };
        let names = Names::among(
            rows.iter()
                .chain(of_forecast.iter().copied())
                .map(|record| &record.run),
        );
        sections.push(Section {
            heading: topic.heading(failed.len(), rows),
            groups: by_reason(&failed, &names),
        });
    }
    sections
}

/// Groups the failed attempts for a last screen: alike ones are one entry, and those that a block explains are left out.
pub(crate) fn in_brief<'a>(conclusions: &Conclusions<'a>) -> Vec<Section<'a>> {
    let answers = conclusions.answers();
    let explained = explained_on_screen(conclusions);
    let has_pass = answers
        .iter()
        .any(|answer| answer.outcome.passed().is_some());

    let mut flaky = Vec::new();
    let mut others = Vec::new();
    for failure in conclusions.failures() {
        // Beside a pass, a failed row is the only reason for the exit status 1.
        let is_needed = has_pass && failure.fails_sweep();
        if failure.is_flaky() {
            flaky.push(failure);
        } else if is_needed
            || !explained
                .iter()
                .any(|told| are_alike(told, failure.attempt.record))
        {
            others.push(failure);
        }
    }
    [others, flaky]
        .iter()
        .filter_map(|failures| brief_section(failures, conclusions))
        .collect()
}

fn brief_section<'a>(
    failures: &[&Failure<'a>],
    conclusions: &Conclusions<'a>,
) -> Option<Section<'a>> {
    let rows = conclusions.records();
    let topic = Topic::new(failures.first()?);
    let heading = if failures.iter().all(|failure| Topic::new(failure) == topic) {
        topic.heading(failures.len(), rows)
    } else {
        format!("{} did not pass", count(failures.len(), "run"))
    };

    let failed = failures.iter().map(|failure| failure.attempt.record);
    let runs: Vec<_> = rows
        .iter()
        .map(|row| &row.run)
        .chain(failed.clone().map(|record| &record.run))
        .collect();
    let names = Names::among(runs);
    let late: Vec<&RunRecord> = (conclusions.curves().iter())
        .filter_map(LateRows::find)
        .flat_map(|late| late.runs)
        .collect();

    let mut groups: Vec<FailureGroup<'a>> = Vec::new();
    for record in failed {
        let run = (names.run(&record.run), record);
        match groups
            .iter_mut()
            .find(|group| are_alike(group.runs[0].1, record))
        {
            Some(group) => group.runs.push(run),
            None => groups.push(FailureGroup {
                status: record.measured.status,
                // A warning has the cause of such a loss, and which node lacks which value adds nothing.
                reason: if has_overlong_timeout(record) {
                    brief_reason(record)
                } else if late.contains(&record) {
                    "some values were missing from the final reads"
                } else {
                    &record.measured.reason
                },
                runs: vec![run],
            }),
        }
    }
    Some(Section { heading, groups })
}

/// Returns whether two runs have failed in the same way, whatever the nodes, values and times in their reasons.
fn are_alike(first: &RunRecord, second: &RunRecord) -> bool {
    match [first, second].map(|record| record.causes().fatal().map(|cause| cause.defect)) {
        [None, None] if first.has_lost_values() && second.has_lost_values() => true,
        [None, None] => {
            let [first_words, second_words] =
                [first, second].map(|record| record.measured.reason.replace(char::is_numeric, ""));
            first.measured.status == second.measured.status && first_words == second_words
        }
        [first_cause, second_cause] => first_cause == second_cause,
    }
}

/// Returns a warning for each file of attempts that could not be read, and one for those that are gone.
pub(crate) fn unreadable(conclusions: &Conclusions<'_>) -> Vec<String> {
    const MAX_NAMED: usize = 3;
    let missing_data = &conclusions.runs().missing_data();
    let mut problems = missing_data.unreadable.clone();
    let missing: Vec<String> = missing_data
        .deleted_files
        .iter()
        .map(|file| file.display().to_string())
        .collect();
    if !missing.is_empty() {
        problems.push(format!(
            "{} {} missing",
            first_names(&missing, MAX_NAMED),
            are(missing.len())
        ));
    }
    problems
        .iter()
        .map(|problem| format!("some runs are left out: {problem}"))
        .collect()
}

/// Groups `failed` attempts by status and reason, in order of first appearance.
fn by_reason<'a>(failed: &[&'a RunRecord], names: &Names) -> Vec<FailureGroup<'a>> {
    let mut groups: Vec<FailureGroup<'a>> = Vec::new();
    for &record in failed {
        let status = record.measured.status;
        let reason = record.measured.reason.as_str();
        let run = (names.run(&record.run), record);
        match groups
            .iter_mut()
            .find(|group| (group.status, group.reason) == (status, reason))
        {
            Some(group) => group.runs.push(run),
            None => groups.push(FailureGroup {
                status,
                reason,
                runs: vec![run],
            }),
        }
    }
    groups
}

/// Says of each section how many attempts it has, and why the first has failed. The sweep is in `folder`.
pub fn in_short(sweep: &str, folder: &Path, runs: &SweepRuns) -> Vec<String> {
    let mut by_topic: BTreeMap<Topic, Vec<&RunRecord>> = BTreeMap::new();
    for failure in Proof::new(runs).failures() {
        by_topic
            .entry(Topic::new(&failure))
            .or_default()
            .push(failure.attempt.record);
    }
    let mut sentences = Vec::new();
    for (topic, failed) in by_topic {
        let heading = topic.heading(failed.len(), runs.grid());
        let mut first = failed[0].clone();
        first.measured.reason = brief_reason(failed[0]).to_owned();
        sentences.push(format!(
            "in {sweep}, {heading}: {}",
            first.reason_and_log(folder)
        ));
    }
    sentences
}

/// Names the configurations of a sweep that have failed runs. Returns `None` if all runs are ok.
pub fn by_configuration(sweep: &str, series: &[Series<'_>]) -> Option<String> {
    const MAX_NAMED: usize = 6;
    let mut failed = Vec::new();
    for series in series {
        let points = series
            .by_x()
            .into_iter()
            .filter(|point| point.ok < point.runs);
        failed.extend(points.map(
            |Point {
                 label, runs, ok, ..
             }| { format!("{} of {runs} of {} at {label}", runs - ok, series.name) },
        ));
    }
    (!failed.is_empty()).then(|| {
        format!(
            "failed runs in {sweep}: {}",
            first_names(&failed, MAX_NAMED)
        )
    })
}

/// Says how many runs failed, without final punctuation. Returns "" if none did.
fn headline(records: &[RunRecord]) -> String {
    match records.iter().filter(|record| !record.is_ok()).count() {
        0 => String::new(),
        failed => {
            let (runs, are) = (count(records.len(), "run"), are(failed));
            format!("{failed} of {runs} did not pass and {are} left out of medians and fits")
        }
    }
}

impl FailureGroup<'_> {
    /// Formats the group as `<runs>: <status>: <reason>`, with the names of the first three runs.
    pub(crate) fn text(&self) -> String {
        let names: Vec<String> = self.runs.iter().map(|(name, _)| name.clone()).collect();
        format!(
            "{}: {}: {}",
            first_names(&names, 3),
            self.status,
            self.reason
        )
    }
}

/// Leaves out which node lacks which values, if the reason also counts the lost ones.
pub(crate) fn brief_reason(record: &RunRecord) -> &str {
    let reason = record.measured.reason.as_str();
    let lost_count = record.metrics().and_then(|metrics| metrics.lost_count);
    let Some(lost_count @ 1..) = lost_count else {
        return reason;
    };

    let end = if record.has_invalid_output() {
        // The quoted line may have semicolons of its own.
        reason.rfind(&format!("; {lost_count} of "))
    } else {
        reason.find("; ")
    };
    end.map_or(reason, |end| &reason[..end])
}

/// Names invalid output or a loss, for a table or a legend. Invalid output comes first, since it also loses values.
pub(crate) fn brief_defect(record: &RunRecord) -> Option<&'static str> {
    if record.has_invalid_output() {
        Some("invalid output")
    } else if record.has_lost_values() {
        Some("loses values")
    } else {
        None
    }
}

/// Returns the series with all runs that their table shows: the listed ones, and others such as the answer's fresh runs.
pub(crate) fn shown_series<'a>(conclusions: &Conclusions<'a>) -> Vec<Series<'a>> {
    let mut shown = Vec::new();
    for curve in conclusions.curves() {
        let series = curve.series();
        let mut further = curve.further().to_vec();
        further.retain(|run| {
            curve
                .table_rows()
                .any(|row| Some(row.point.x) == series.x(run))
        });
        shown.push(series.with_runs(&further));
    }
    shown
}

/// Says how many runs are ok: of all, and then of each configuration with a failed or retried run.
pub(crate) fn ok_rates(series: &[Series<'_>]) -> Vec<String> {
    let all: Vec<&RunRecord> = series
        .iter()
        .flat_map(|series| series.records.iter().copied())
        .collect();
    if !all.iter().all(|record| record.has_verdict()) {
        return Vec::new();
    }
    let mut sentences = vec![rate(&all)];
    for series in series {
        for Point { x, label, .. } in series.by_x() {
            let records: Vec<&RunRecord> = series.at(x).collect();
            if !records
                .iter()
                .all(|record| record.is_ok() && record.measured.attempts <= 1)
            {
                sentences.push(format!("{} {label}: {}", series.name, rate(&records)));
            }
        }
    }
    sentences
}

/// Formats a count such as `4 of 5 runs correct, 1 of them after a retry`.
fn rate(records: &[&RunRecord]) -> String {
    let ok: Vec<&&RunRecord> = records.iter().filter(|record| record.is_ok()).collect();
    let mut text = format!("{} of {} correct", ok.len(), count(records.len(), "run"));
    let again = ok
        .iter()
        .filter(|record| record.measured.attempts > 1)
        .count();
    if again > 0 {
        text.push_str(&format!(", {again} of them after a retry"));
    }
    text
}

#[cfg(test)]
mod tests {
    use bench_analysis::{View, conclude};
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;

    use super::*;

    fn with_three_lost(reason: &str) -> RunRecord {
        failed(100, 1, Status::Invalid).with(|record| {
            record.measured.reason = reason.to_owned();
            record.measured.figures.as_mut().unwrap().lost_count = Some(3);
        })
    }

    #[test]
    fn a_stray_line_is_quoted_whole() {
        let finding =
            "n0 and n1 printed a line to STDOUT which was not well-formed JSON: flush; 5 values";
        let record = with_three_lost(&format!("{finding}; 3 of 9 values lost; Lost value: 7."));
        assert!(record.has_invalid_output());
        assert_eq!(brief_reason(&record), finding);
    }

    #[test]
    fn other_losses_are_not_blamed_on_stdout() {
        for first in [
            "3 of 9 values lost",
            "n0 reported an error on STDERR: I printed nothing to STDOUT",
        ] {
            let record = with_three_lost(&format!("{first}; Lost value: 7."));
            assert!(!record.has_invalid_output());
            assert_eq!(brief_reason(&record), first);
        }
    }

    #[test]
    fn each_reason_is_shown_once_with_its_runs() {
        let crashed = |timeout, repetition| {
            failed(timeout, repetition, Status::Crashed)
                .with(|record| record.measured.reason = "Node n1 crashed.".to_owned())
        };
        let records = [
            crashed(50, 1),
            example(100, 1),
            failed(100, 2, Status::TimedOut),
            crashed(50, 2),
            crashed(50, 3),
            crashed(50, 4),
        ];
        let runs = SweepRuns::from_rows(&records);
        let sections = sections(&conclude(&runs, View::new(&[])));
        let shown: Vec<String> = sections[0].groups.iter().map(FailureGroup::text).collect();
        assert_eq!(
            shown[0],
            "hub 50 ms #1, hub 50 ms #2, hub 50 ms #3 and 1 more: crashed: Node n1 crashed."
        );
        assert!(
            shown[1].starts_with("hub 100 ms #2: timed-out") && shown.len() == 2,
            "{shown:?}"
        );
        assert_eq!(
            headline(&records),
            "5 of 6 runs did not pass and are left out of medians and fits"
        );
        assert_eq!(
            headline(&records[..2]),
            "1 of 2 runs did not pass and is left out of medians and fits"
        );
        assert_eq!(headline(&records[1..2]), "");
    }

    #[test]
    fn every_point_with_a_failure_or_a_further_attempt_is_shown() {
        let lost = failed(200, 2, Status::LostValues);
        let again = example(300, 1).with(|record| record.measured.attempts = 2);
        let records = [example(100, 1), example(200, 1), lost, again];
        assert_eq!(
            ok_rates(&Series::group(&records)),
            [
                "3 of 4 runs correct, 1 of them after a retry",
                "hub 200 ms: 1 of 2 runs correct",
                "hub 300 ms: 1 of 1 run correct, 1 of them after a retry",
            ]
        );
        assert_eq!(
            ok_rates(&Series::group(&records[..2])),
            ["2 of 2 runs correct"]
        );
    }

    #[test]
    fn runs_that_follow_the_listed_ones_are_counted() {
        let mut runs = SweepRuns::from_rows(&[example(100, 1)]);
        runs.add(Purpose::Search, [example(100, 2), example(100, 3)]);

        let conclusions = conclude(&runs, View::new(&[]));
        assert_eq!(
            ok_rates(&shown_series(&conclusions)),
            ["3 of 3 runs correct"]
        );
    }
}
