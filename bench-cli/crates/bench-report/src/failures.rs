//! Failed runs grouped by reason, and how many runs are ok.

use std::fmt::Write as _;
use std::path::Path;

use bench_harness::plural::{are, count};
use bench_sweep::analysis::Series;
use bench_sweep::analysis::series::Point;
use bench_sweep::record::{RunRecord, Status};
use bench_sweep::spec::Names;
use bench_sweep::spec::names::first_names;
use bench_test::output::wrap::wrapped;

/// Runs that failed with the same status and reason.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FailureGroup<'a> {
    pub status: Status,
    pub reason: &'a str,
    /// The name and the record of each run, in the order in which the runs ended.
    pub runs: Vec<(String, &'a RunRecord)>,
}

/// Groups the failed runs by status and reason, in order of first appearance.
pub(crate) fn by_reason(records: &[RunRecord]) -> Vec<FailureGroup<'_>> {
    let names = Names::among(records.iter().map(|record| &record.run));
    let mut failures: Vec<FailureGroup<'_>> = Vec::new();
    for record in records.iter().filter(|record| !record.is_ok()) {
        let (status, reason) = (record.measured.status, record.measured.reason.as_str());
        let run = (names.run(&record.run), record);
        match failures.iter_mut().find(|one| (one.status, one.reason) == (status, reason)) {
            Some(known) => known.runs.push(run),
            None => failures.push(FailureGroup { status, reason, runs: vec![run] }),
        }
    }
    failures
}

/// Appends up to `max_reasons` failure reasons, wrapped to `width` columns. Each reason comes with the path
/// of one run's log, prefixed with `directory`.
pub(crate) fn write(
    text: &mut String,
    records: &[RunRecord],
    directory: &Path,
    width: usize,
    max_reasons: usize,
) {
    let failures = by_reason(records);
    if failures.is_empty() {
        return;
    }
    let _ = writeln!(text, "{}:", headline(records));
    for failure in failures.iter().take(max_reasons) {
        text.push_str(&wrapped(&format!("  {}", failure.text()), width));
        let mut logs = failure.runs.iter().map(|(_, record)| &record.measured.log);
        if let Some(log) = logs.find(|log| !log.is_empty()) {
            let _ = writeln!(text, "    log: {}", directory.join(log).display());
        }
    }
    if failures.len() > max_reasons {
        let _ = writeln!(text, "  and {}, with -v", count(failures.len() - max_reasons, "other reason"));
    }
}

/// Names the configurations of a sweep that have failed runs. Returns `None` if all runs are ok.
pub fn by_configuration(sweep: &str, series: &[Series<'_>]) -> Option<String> {
    const MAX_NAMED: usize = 6;
    let mut failed = Vec::new();
    for one in series {
        let points = one.by_x().into_iter().filter(|point| point.ok < point.runs);
        failed.extend(points.map(|Point { label, runs, ok, .. }| {
            format!("{} of {runs} of {} at {label}", runs - ok, one.name)
        }));
    }
    (!failed.is_empty()).then(|| format!("failed runs in {sweep}: {}", first_names(&failed, MAX_NAMED)))
}

/// Says how many runs failed, without final punctuation. Returns "" if none did.
pub(crate) fn headline(records: &[RunRecord]) -> String {
    match records.iter().filter(|record| !record.is_ok()).count() {
        0 => String::new(),
        failed => {
            let (runs, are) = (count(records.len(), "run"), are(failed));
            format!("{failed} of {runs} did not pass and {are} left out of medians and fits")
        }
    }
}

impl FailureGroup<'_> {
    /// Formats the group as `<runs>: <status>: <reason>`.
    pub(crate) fn text(&self) -> String {
        format!("{}: {}: {}", self.names(|name, _| name.to_owned()), self.status, self.reason)
    }

    /// Lists the first three runs, formatted by `format_name`, and the number of remaining ones.
    pub(crate) fn names(&self, format_name: impl Fn(&str, &RunRecord) -> String) -> String {
        let names: Vec<String> = self.runs.iter().map(|(name, record)| format_name(name, record)).collect();
        first_names(&names, 3)
    }
}

/// Says how many runs are ok: of all, and then of each configuration with a failed or retried run.
pub(crate) fn ok_rates(series: &[Series<'_>]) -> Vec<String> {
    let all: Vec<&RunRecord> = series.iter().flat_map(|series| series.records.iter().copied()).collect();
    if !all.iter().all(|record| record.has_verdict()) {
        return Vec::new();
    }
    let mut sentences = vec![rate(&all)];
    for series in series {
        for Point { x, label, .. } in series.by_x() {
            let records: Vec<&RunRecord> = series.at(x).collect();
            if !records.iter().all(|record| record.is_ok() && record.measured.attempts <= 1) {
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
    let again = ok.iter().filter(|record| record.measured.attempts > 1).count();
    if again > 0 {
        text.push_str(&format!(", {again} of them after a retry"));
    }
    text
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{example, failed};
    use bench_sweep::record::Status;

    use super::*;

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
        let found = by_reason(&records);
        let shown: Vec<(Status, String)> =
            found.iter().map(|one| (one.status, one.names(|name, _| name.to_owned()))).collect();
        assert_eq!(
            shown,
            [
                (Status::Crashed, "hub 50 ms #1, hub 50 ms #2, hub 50 ms #3 and 1 more".to_owned()),
                (Status::TimedOut, "hub 100 ms #2".to_owned())
            ]
        );
        assert_eq!(headline(&records), "5 of 6 runs did not pass and are left out of medians and fits");
        assert_eq!(headline(&records[..2]), "1 of 2 runs did not pass and is left out of medians and fits");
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
        assert_eq!(ok_rates(&Series::group(&records[..2])), ["2 of 2 runs correct"]);
    }
}
