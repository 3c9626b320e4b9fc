//! Extracts a run's metrics from its `results.edn`.
//!
//! The verdict is required. A figure that is absent stays unknown, and never defaults to zero. One that has the wrong
//! type or is out of range is an error that names its key. Other keys are ignored.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use bench_evidence::text;
use bench_harness::checker::set_full::SetFull;
use bench_harness::edn::Value;
use bench_harness::history::{History, Process};
use bench_harness::plural::count;
use bench_harness::settings::Settings;
use bench_harness::settings::WorkloadKind;

use super::{StableLatencies, Validity, results_edn};

/// The limit on the file size. The results of a challenge run take about 30 kB.
const MAX_BYTES: u64 = 64 << 20;

/// The metrics of one run, as its checkers computed them. Value counts and stable latencies exist only for
/// `broadcast` and `g-set`. A count is `None` if it is unknown, as in an imported table that lacks it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Metrics {
    /// The verdict over all checkers.
    pub validity: Validity,
    /// One message for each checker that did not find the run valid. A failure that is explained by
    /// `lost_count` is left out. If the run is ok, this holds the run's warnings instead.
    pub complaints: Vec<String>,
    /// The number of operations that clients invoked, including reads and final reads.
    pub operations: Option<u64>,
    /// The number of operations that definitely failed (`:fail`).
    pub fail_count: Option<u64>,
    /// The number of operations with an indeterminate outcome (`:info`), such as a timeout.
    pub info_count: Option<u64>,
    /// The fraction of operations that succeeded.
    pub ok_fraction: Option<f64>,
    /// The number of messages between nodes per operation, for which the challenges set a limit. `None` if
    /// there were no operations.
    pub msgs_per_op: Option<f64>,
    /// Messages per operation, including client requests and replies.
    pub msgs_per_op_all: Option<f64>,
    /// The number of values that clients tried to broadcast.
    pub attempt_count: Option<u64>,
    /// The number of values that became stable, meaning that eventually every read returned them.
    pub stable_count: Option<u64>,
    /// The number of values that were acknowledged or read, but were eventually missing from every read.
    pub lost_count: Option<u64>,
    /// The number of values that no read returned.
    pub never_read_count: Option<u64>,
    /// Quantiles of the time that values took to become stable. `None` if no value did.
    pub stable: Option<StableLatencies>,
    /// The median stable latency without the last values, whose latencies the end of the run cuts off. `None` with faults,
    /// without a history, and if too few values remain.
    pub steady_p50: Option<Duration>,
    /// The latency quantiles of successful operations. `None` if no operation succeeded or there is no
    /// history.
    pub operation_latencies: Option<StableLatencies>,
}

impl Metrics {
    /// Adds the figures that `results.edn` lacks. `set` is the checker's result for `history`, if its workload has values.
    pub fn add_history(
        &mut self,
        history: &History,
        set: Option<&SetFull>,
        settings: &Settings,
        batch_timeout: Option<Duration>,
    ) {
        self.operation_latencies = StableLatencies::of_operations(history);

        // A fault delays values for as long as it lasts, so such a run has no steady state.
        let has_nemesis = (history.events().iter()).any(|event| event.process == Process::Nemesis);
        if !has_nemesis && !settings.has_faults() {
            self.steady_p50 = set.and_then(|set| set.steady_state.median(batch_timeout));
        }
    }

    /// Counts the operations that were refused, or got no valid answer in time.
    pub(crate) fn failed_operations(&self) -> Option<u64> {
        self.fail_count?.checked_add(self.info_count?)
    }

    pub(crate) fn failed_share(&self) -> Option<f64> {
        Some(self.failed_operations()? as f64 / self.operations?.max(1) as f64)
    }

    /// Returns whether the verdict is unknown only because the checker that draws the plots has failed.
    pub fn lacks_only_plots(&self) -> bool {
        self.validity == Validity::Unknown
            && matches!(&self.complaints[..], [complaint] if complaint.starts_with(":perf is unknown"))
    }

    /// Explains in one sentence why the run is not valid.
    pub(super) fn complaint(&self) -> String {
        let mut parts = Vec::new();
        if let Some(lost @ 1..) = self.lost_count {
            parts.push(match self.attempt_count {
                Some(attempts) => format!("{lost} of {} lost", count(attempts as usize, "value")),
                None => format!("{} lost", count(lost as usize, "value")),
            });
        }
        parts.extend(self.complaints.iter().cloned());

        if parts.is_empty() {
            "no checker says why".to_owned()
        } else {
            parts.join("; ")
        }
    }
}

/// Reads the metrics from the file at `path`.
///
/// # Errors
/// If the file cannot be read, is cut off, or lacks the verdict on a run of this workload.
pub fn read(path: &Path, workload: WorkloadKind) -> anyhow::Result<Metrics> {
    let shown = path.display();
    let text = text::decode(&read_bytes(path)?)
        .map_err(|error| anyhow!("{shown} is not a results.edn: {error}"))?;
    let results = results_edn::parse_results(&text)
        .map_err(|error| anyhow!("{shown} is not well-formed EDN: {error}"))?;
    metrics(&results, workload).map_err(|problem| {
        anyhow!("{shown} does not hold the results of a {workload} run: {problem}")
    })
}

/// Reads a file that may contain a run's results. Fails if the file is larger than [`MAX_BYTES`].
pub(super) fn read_bytes(path: &Path) -> anyhow::Result<Vec<u8>> {
    let shown = path.display();
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes));
    read.map_err(|error| anyhow!("cannot read {shown}: {error}"))?;

    ensure!(
        bytes.len() as u64 <= MAX_BYTES,
        "{shown} is larger than {} MiB; no results.edn is. If it is a log, import its store instead, such as \
         store/latest, since a part of a log can hide lost values",
        MAX_BYTES >> 20
    );
    Ok(bytes)
}

/// Detects whether `results` come from a `broadcast` or a `g-set` run. Returns `None` for the other workloads, which
/// have no stable latencies.
pub fn workload_of(results: &Value) -> Option<WorkloadKind> {
    if !has_figures_of_set(results) {
        return None;
    }
    match results.at(&[":stats", ":by-f", ":add"]) {
        Some(_) => Some(WorkloadKind::GSet),
        None => Some(WorkloadKind::Broadcast),
    }
}

fn has_figures_of_set(results: &Value) -> bool {
    [":stable-count", ":stable-latencies"]
        .iter()
        .any(|key| results.at(&[":workload", key]).is_some())
}

/// Returns whether the operations in `results` show that they are not those of the set `workload`.
fn is_of_other_workload(results: &Value, workload: WorkloadKind) -> bool {
    let adding = match workload {
        WorkloadKind::GSet => ":add",
        _ => ":broadcast",
    };
    let functions = results.at(&[":stats", ":by-f"]);
    !has_figures_of_set(results) && functions.is_some_and(|by_name| by_name.get(adding).is_none())
}

pub use self::metrics as figures;

/// Extracts the metrics from parsed results.
///
/// # Errors
/// If `results` lack the verdict, have a malformed figure, or are not those of a run of this workload.
pub fn metrics(results: &Value, workload: WorkloadKind) -> Result<Metrics, String> {
    let Value::Map(_) = results else {
        return Err("it is not a map".to_owned());
    };
    let validity = ResultField::new(results, &[":valid?"]).validity()?;

    if results.get(":workload").is_none()
        && let Some(error) = results.get(":error")
    {
        return Ok(aborted_check(error, validity));
    }

    let mut metrics = Metrics {
        validity,
        operations: count_at(results, &[":stats", ":count"])?,
        fail_count: count_at(results, &[":stats", ":fail-count"])?,
        info_count: count_at(results, &[":stats", ":info-count"])?,
        ok_fraction: ratio_at(results, &[":availability", ":ok-fraction"])?,
        msgs_per_op: ratio_at(results, &[":net", ":servers", ":msgs-per-op"])?,
        msgs_per_op_all: ratio_at(results, &[":net", ":all", ":msgs-per-op"])?,
        ..Metrics::default()
    };
    if workload.is_set() {
        if is_of_other_workload(results, workload) {
            return Err("its operations are those of another workload".to_owned());
        }
        add_figures_of_set(&mut metrics, results)?;
    }

    let has_lost_values = metrics.lost_count > Some(0);
    metrics.complaints = complaints(results, has_lost_values);
    if has_lost_values || has_invalid_checker(results) {
        // Maelstrom's own verdict says so too, but a script in its place may always write `true`.
        metrics.validity = Validity::Invalid;
    }

    let has_figures =
        metrics.msgs_per_op.is_some() || metrics.stable.is_some() || metrics.operations.is_some();
    if metrics.validity == Validity::Valid && !has_figures {
        return Err(
            "it has neither :net :servers :msgs-per-op nor :workload :stable-latencies".to_owned(),
        );
    }
    Ok(metrics)
}

/// Returns the metrics of a run in which one checker has thrown `error`, which aborts all checkers.
fn aborted_check(error: &Value, validity: Validity) -> Metrics {
    let reason = match error.get(":cause") {
        // Keep the message only; the second line is the failed Clojure expression.
        Some(Value::Str(cause)) => shortened(cause.lines().next().unwrap_or_default()),
        _ => first_message(error).unwrap_or_else(|| shortened(&error.to_string())),
    };
    let reason = reason.trim_start_matches("Assert failed: ");

    Metrics {
        validity,
        complaints: vec![format!("Maelstrom cannot check this run: {reason}")],
        operations: Some(0),
        fail_count: Some(0),
        info_count: Some(0),
        ..Metrics::default()
    }
}

/// Adds the counts of values and their stable latencies, which only `broadcast` and `g-set` have.
fn add_figures_of_set(metrics: &mut Metrics, results: &Value) -> Result<(), String> {
    metrics.attempt_count = count_at(results, &[":workload", ":attempt-count"])?;
    metrics.stable_count = count_at(results, &[":workload", ":stable-count"])?;
    metrics.lost_count = count_at(results, &[":workload", ":lost-count"])?;
    metrics.never_read_count = count_at(results, &[":workload", ":never-read-count"])?;
    metrics.stable = ResultField::new(results, &[":workload", ":stable-latencies"])
        .optional(ResultField::latencies)?;

    if metrics.stable.is_some() && metrics.stable_count == Some(0) {
        return Err(
            ":stable-latencies and :stable-count in :workload contradict each other".to_owned(),
        );
    }
    Ok(())
}

fn has_invalid_checker(results: &Value) -> bool {
    let mut checkers = results.entries().unwrap_or_default().iter();
    checkers.any(|(_, result)| result.get(":valid?") == Some(&Value::Bool(false)))
}

fn count_at(results: &Value, path: &[&str]) -> Result<Option<u64>, String> {
    ResultField::new(results, path).optional(ResultField::count)
}

fn ratio_at(results: &Value, path: &[&str]) -> Result<Option<f64>, String> {
    ResultField::new(results, path).optional(ResultField::ratio)
}

/// A possibly missing value, with its key path for error messages.
struct ResultField<'a> {
    path: String,
    value: Option<&'a Value>,
}

impl<'a> ResultField<'a> {
    fn new(root: &'a Value, path: &[&str]) -> ResultField<'a> {
        ResultField {
            path: path.join(" "),
            value: root.at(path),
        }
    }

    fn mismatch(&self, expected: &str) -> String {
        const MAX_SHOWN_CHARS: usize = 40;

        match self.value {
            None => format!("{} is missing", self.path),
            Some(value) => {
                let shown: String = value.to_string().chars().take(MAX_SHOWN_CHARS).collect();
                format!("{} should be {expected}, not {shown}", self.path)
            }
        }
    }

    /// Applies `read` unless the field is missing or nil.
    fn optional<T>(
        self,
        read: impl FnOnce(Self) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        match self.value {
            None | Some(Value::Nil) => Ok(None),
            Some(_) => read(self).map(Some),
        }
    }

    fn validity(self) -> Result<Validity, String> {
        match self.value {
            Some(Value::Bool(true)) => Ok(Validity::Valid),
            Some(Value::Bool(false)) => Ok(Validity::Invalid),
            Some(Value::Keyword(key)) if key == "unknown" => Ok(Validity::Unknown),
            _ => Err(self.mismatch("true, false or :unknown")),
        }
    }

    fn count(self) -> Result<u64, String> {
        self.value
            .and_then(as_count)
            .ok_or_else(|| self.mismatch("a count"))
    }

    fn ratio(self) -> Result<f64, String> {
        // Maelstrom prints an `f32`. Parsing its digits as an `f64` keeps the number as the file shows it.
        self.value
            .and_then(Value::as_float)
            .filter(|r| r.is_finite() && *r >= 0.0)
            .ok_or_else(|| self.mismatch("a number of at least 0"))
    }

    /// Reads a latency from this map of quantiles. `keys` are the two spellings of the quantile.
    fn quantile(&self, keys: [&str; 2]) -> Result<Option<Duration>, String> {
        let value = self
            .value
            .and_then(|map| keys.iter().find_map(|&key| map.get(key)));
        let field = ResultField {
            path: format!("{} {}", self.path, keys[0]),
            value,
        };
        let ms = field.optional(ResultField::count)?;
        Ok(ms.map(Duration::from_millis))
    }

    fn latencies(self) -> Result<StableLatencies, String> {
        let latencies = StableLatencies {
            p0: self.quantile(["0", "0.0"])?,
            p50: self.quantile(["0.5", "1/2"])?,
            p95: self.quantile(["0.95", "19/20"])?,
            p99: self.quantile(["0.99", "99/100"])?,
            max: self.quantile(["1", "1.0"])?,
        };

        let StableLatencies {
            p0,
            p50,
            p95,
            p99,
            max,
        } = latencies;
        let known = [p0, p50, p95, p99, max];
        if known.iter().all(Option::is_none) {
            Err(self.mismatch("a map of quantiles, such as {0.5 412, 1 790}"))
        } else if known.iter().flatten().is_sorted() {
            Ok(latencies)
        } else {
            Err(self.mismatch("in rising order"))
        }
    }
}

fn as_count(value: &Value) -> Option<u64> {
    value.as_int().and_then(|number| u64::try_from(number).ok())
}

/// Describes each top-level checker whose `:valid?` is not `true`.
fn complaints(results: &Value, has_lost_values: bool) -> Vec<String> {
    let checkers = results.entries().unwrap_or_default().iter();
    let mut complaints: Vec<String> = checkers
        .filter_map(|(name, result)| {
            // `Metrics::complaint` already reports lost values, which make the workload invalid.
            let is_explained = has_lost_values && *name == Value::Keyword("workload".into());
            let verdict = match result.get(":valid?")? {
                Value::Bool(true) => return None,
                Value::Bool(false) if is_explained => return None,
                Value::Bool(false) => "invalid",
                _ => "unknown",
            };
            let detail = first_message(result)
                .map(|text| format!(" ({text})"))
                .unwrap_or_default();
            Some(format!("{name} is {verdict}{detail}"))
        })
        .collect();

    // Sort the messages, so that the result does not depend on the order of the checkers in the file.
    complaints.sort_unstable();
    complaints
}

/// Finds the first error message inside a checker's result, on one line and shortened.
fn first_message(value: &Value) -> Option<String> {
    if let Some(Value::Str(text)) = value.get(":message").or_else(|| value.get(":error")) {
        return Some(shortened(text));
    }
    match value {
        Value::Map(entries) => entries.iter().find_map(|(_, inner)| first_message(inner)),
        Value::List(items) | Value::Vector(items) => items.iter().find_map(first_message),
        _ => None,
    }
}

fn shortened(text: &str) -> String {
    const MAX_CHARS: usize = 160;
    text.split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .chars()
        .take(MAX_CHARS)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Metrics, String> {
        metrics(&results_edn::parse(text).unwrap(), WorkloadKind::Broadcast)
    }

    const COMPLETE: &str =
        "{:stats {:count 10 :fail-count 1 :info-count 0} :availability {:ok-fraction 0.9}
        :net {:all {:msgs-per-op 3.5} :servers {:msgs-per-op 1}}
        :workload {:valid? true :attempt-count 5 :stable-count 5 :lost-count 0 :never-read-count 0
                   :stable-latencies {0 0, 0.5 10, 0.95 20, 0.99 30, 1 40}}
        :valid? true}";

    #[test]
    fn complete_results_give_every_metric() {
        let metrics = parse(COMPLETE).unwrap();
        assert_eq!(metrics.validity, Validity::Valid);
        assert_eq!(
            (metrics.operations, metrics.fail_count),
            (Some(10), Some(1))
        );
        assert_eq!(
            (metrics.msgs_per_op, metrics.msgs_per_op_all),
            (Some(1.0), Some(3.5))
        );
        assert_eq!(metrics.stable.unwrap().p95, Some(Duration::from_millis(20)));
    }

    const SHORT: &str = "{:net {:servers {:msgs-per-op 3.5}}
        :workload {:stable-latencies {0.5 100, 1 500}} :valid? true}";

    #[test]
    fn absent_figures_stay_unknown() {
        let metrics = parse(SHORT).unwrap();
        let stable = metrics.stable.unwrap();
        assert_eq!(metrics.validity, Validity::Valid);
        assert_eq!(metrics.msgs_per_op, Some(3.5));
        assert_eq!(stable.p50, Some(Duration::from_millis(100)));
        assert_eq!(stable.p95, None);
        assert_eq!(metrics.operations, None);
        assert_eq!(metrics.lost_count, None);
    }

    #[test]
    fn a_checker_that_objects_outweighs_the_verdict() {
        for objection in [":lost-count 2", ":valid? false"] {
            let results = SHORT.replace(":workload {", &format!(":workload {{{objection} "));
            assert_eq!(parse(&results).unwrap().validity, Validity::Invalid);
        }
    }

    #[test]
    fn the_results_of_another_workload_are_refused() {
        let echo =
            "{:stats {:count 3 :by-f {:echo {:count 3}}} :workload {:valid? true} :valid? true}";
        assert!(parse(echo).unwrap_err().contains("another workload"));
    }

    #[test]
    fn a_missing_verdict_or_a_wrong_metric_is_named() {
        for (from, to, problem) in [
            ("        :valid? true}", "}", ":valid? is missing"),
            (
                ":valid? true}",
                ":valid? :maybe}",
                ":valid? should be true, false or :unknown, not :maybe",
            ),
            (
                ":lost-count 0",
                ":lost-count \"0\"",
                ":workload :lost-count should be a count, not \"0\"",
            ),
            (
                ":count 10",
                ":count 9.6",
                ":stats :count should be a count, not 9.6",
            ),
            (
                ":count 10",
                ":count -1",
                ":stats :count should be a count, not -1",
            ),
            (
                "{:msgs-per-op 1}",
                "{:msgs-per-op -1.0}",
                ":net :servers :msgs-per-op should be a number of at least 0, not -1.0",
            ),
            (
                ":stable-count 5",
                ":stable-count 0",
                ":stable-latencies and :stable-count in :workload contradict each other",
            ),
        ] {
            assert!(COMPLETE.contains(from), "{from}");
            assert_eq!(parse(&COMPLETE.replace(from, to)).unwrap_err(), problem);
        }
        assert!(
            parse(&COMPLETE.replace("0.95 20", "0.95 50"))
                .unwrap_err()
                .contains("in rising order")
        );
        assert_eq!(parse("[1 2]").unwrap_err(), "it is not a map");
    }

    /// Maelstrom writes these results if transaction keys have mixed types.
    #[test]
    fn results_of_a_checker_that_stopped_are_unknown_with_its_reason() {
        let metrics = parse(
            "{:valid? :unknown, :error {:via [{:type java.util.concurrent.ExecutionException, :message \"x\"}], \
             :trace [[elle.txn$assert_type_sanity invokeStatic \"txn.clj\" 87]], \
             :cause \"Assert failed: History includes a mix of different types for transaction keys\n(<= 2 1)\"}}",
        );
        let metrics = metrics.unwrap();
        assert_eq!(metrics.validity, Validity::Unknown);
        let reason = "Maelstrom cannot check this run: History includes a mix of different types for transaction keys";
        assert_eq!(metrics.complaint(), reason);
    }
}
