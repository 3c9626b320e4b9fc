//! The measurements of runs, and the files that store them.
//!
//! A [`RunRecord`] pairs a run's specification with what it [`Measured`]. [`results`] extracts metrics from a
//! `results.edn`. [`csv_file`] stores records in `sweep.csv`, whose format is defined by [`columns`] and
//! [`parameter_columns`]. [`details`] stores the rest in side tables, such as
//! `latencies.csv`. All these files are parsed by [`lines`] and written by [`table_file`].

pub mod all_runs;
pub mod attempts;
mod causes;
mod cell;
pub mod columns;
pub mod csv_file;
pub mod details;
mod distribution;
mod id;
pub mod lateness;
mod layout;
mod limits_label;
mod lines;
mod load;
mod localized;
mod message_counts;
mod metric;
pub mod parameter_columns;
pub mod results;
pub mod results_edn;
mod revision;
mod routes;
pub mod saved_output;
mod side_table;
pub(crate) mod stored_variables;
pub mod table;
mod table_file;
pub mod typed;

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

pub use all_runs::ALL_RUNS_FILE;
use bench_evidence::causes::{Causes, Defect};
use bench_evidence::judge::{
    Cause, Circumstance, Class, Evidence, Finding, Findings, Policy, has_healthy_network, judge,
};
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_evidence::options::jit::DEFAULT_JIT;
use bench_evidence::routes::{Routes, RoutesResult};
use bench_evidence::store::abort::on_one_line;
pub use bench_harness::checker::Validity;
use bench_harness::checker::operation_latencies;
use bench_harness::checker::set_full::Quantiles;
use bench_harness::history::History;
use bench_harness::named;
use bench_harness::plural::{count, were};
use bench_harness::settings::{Settings, WorkloadKind};
pub use causes::CAUSES_FILE;
pub use details::Details;
pub use distribution::{Distribution, LATENCIES_FILE};
use jiff::Timestamp;
pub(crate) use message_counts::min_operations;
pub use message_counts::{TALLIES_FILE, deviation_of_operations, max_operations};
use node::StrategyKind;
pub use results::Metrics;
pub use routes::ROUTES_FILE;

pub use self::id::{IdSlot, RunId};
pub use self::limits_label::stored_label;
pub use self::load::Load;
pub use self::metric::{Metric, Shape};
pub use self::revision::with_node_revision;
use crate::spec::backend::Backend;
use crate::spec::{Node, RunSpec};

/// A run and what it measured: one line of `sweep.csv`.
#[derive(Clone, Debug, PartialEq)]
pub struct RunRecord {
    /// The settings of the run.
    pub run: RunSpec,
    /// The measurements and the status.
    pub measured: Measured,
}

/// A run's status and metrics, and when and where it was executed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measured {
    /// How the run ended.
    pub status: Status,
    /// Why the run failed, in one sentence; empty if it is ok, unless it is a typed row or an excerpt with an unknown verdict.
    pub reason: String,
    /// The metrics, if the run produced results.
    pub figures: Option<Metrics>,
    /// The load on the network.
    pub load: Load,
    /// What the side tables store.
    pub details: Details,
    /// Whether the design of the run batches, if its sweep has stored that.
    pub batches: Option<bool>,
    /// The 99th percentile of how late timers fired, if the engine reports it.
    pub timer_p99: Option<Duration>,
    /// Whether timers fired late enough to inflate the latencies. `None` if `timer_p99` is unknown.
    pub late: Option<bool>,
    /// The clock that the run actually used, since a simulated run may fall back to real time. `None` in
    /// files that predate the `clock` column.
    pub clock: Option<ClockKind>,
    /// The version of the engine; empty if it is not known. For the bundled node, it ends with the node's revision.
    pub engine_version: String,
    /// The version of bench-cli that executed the run.
    pub bench_version: String,
    /// The host name of the machine; empty if unknown.
    pub host: String,
    /// When the run began.
    pub started_at: Option<Timestamp>,
    /// The wall-clock duration, including startup and checking; `None` if the table lacks it.
    pub duration: Option<Duration>,
    /// The number of attempts: more than 1 after a transient failure, or if the user retried failed runs.
    pub attempts: u32,
    /// The run's log, relative to the folder of the CSV; empty if none was kept.
    pub log: String,
    /// See [`RunRecord::id`].
    pub id: IdSlot,
}

impl RunRecord {
    pub fn id(&self) -> RunId {
        self.measured.id.0
    }

    /// Returns whether both records are of the same run, and not merely equal.
    pub fn is(&self, other: &RunRecord) -> bool {
        self.id() == other.id()
    }

    /// Makes this record a run of its own, whichever record it was copied from.
    #[must_use]
    pub fn with_new_id(mut self) -> RunRecord {
        self.measured.id = IdSlot::default();
        self
    }

    /// Returns whether the run passed, so that its metrics may be used.
    pub fn is_ok(&self) -> bool {
        self.measured.status == Status::Ok
    }

    /// Returns whether anything says that the run was correct or not. A typed table has only figures.
    pub fn has_verdict(&self) -> bool {
        !self.is_ok()
            || self
                .metrics()
                .is_none_or(|metrics| metrics.validity != Validity::Unknown)
            || self.run.has_settings()
    }

    /// Returns whether this is an excerpt without a verdict, or a typed row whose verdict, such as `done`, says nothing.
    pub fn has_unknown_verdict(&self) -> bool {
        !self.has_verdict() && !self.measured.reason.is_empty()
    }

    /// Returns whether the row was imported or typed, and not measured by bench-cli.
    pub fn is_from_elsewhere(&self) -> bool {
        self.measured.bench_version.is_empty()
    }

    /// Returns whether the run had a simulated clock to its end.
    pub fn is_simulated(&self) -> bool {
        self.run.engine == EngineKind::Simulated && !self.fell_back()
    }

    /// Returns what the node did wrong in a run that is ok all the same.
    pub fn warning(&self) -> Option<&str> {
        if !self.is_ok() {
            return None;
        }
        self.metrics()?.complaints.first().map(String::as_str)
    }

    /// Returns whether the run says something about the node, that is, whether the runner itself did not
    /// fail. When a sweep is resumed, it repeats the runs for which this is false.
    pub fn is_result(&self) -> bool {
        self.measured.status != Status::RunnerFailed && !self.is_undecided()
    }

    /// Returns whether the run shows a fault of the node.
    pub fn has_failed(&self) -> bool {
        self.is_result() && !self.is_ok()
    }

    /// Returns whether the run was killed in simulated time, or was late before it had launched a node. Either depends
    /// on the machine, and says nothing about the node's results.
    pub fn is_undecided(&self) -> bool {
        let is_simulated =
            self.run.backend() == Backend::Runner(ClockKind::Simulated) && !self.fell_back();
        self.measured.status == Status::TimedOut
            && (is_simulated || self.measured.late == Some(true))
    }

    pub fn settings(&self) -> &Settings {
        &self.run.settings
    }

    /// Returns the strategy if the node is the bundled one.
    pub fn strategy(&self) -> Option<StrategyKind> {
        self.run.strategy
    }

    pub fn batch_timeout_ms(&self) -> Option<u64> {
        self.run.batch_timeout_ms()
    }

    /// Returns the name of the run's series: a label, a strategy or a program name.
    pub fn series(&self) -> String {
        self.run.series()
    }

    /// Describes the engine: its name, its version if known, and any fallback to real time. Empty if it is unknown.
    pub fn engine(&self) -> String {
        if !self.run.has_engine() {
            return String::new();
        }
        let engine = format!("{} {}", self.run.engine, self.measured.version_of_engine());
        format!("{}{}", engine.trim_end(), self.fallback_suffix())
    }

    /// Returns whether the run fell back from simulated to real time.
    pub fn fell_back(&self) -> bool {
        self.measured
            .clock
            .is_some_and(|clock| clock != self.run.backend().clock())
    }

    /// Returns the note to append to the engine's name if the run fell back; empty otherwise.
    pub fn fallback_suffix(&self) -> &'static str {
        if self.fell_back() {
            " (fell back to real time)"
        } else {
            ""
        }
    }

    /// Returns the metrics, even if the run failed.
    pub fn metrics(&self) -> Option<&Metrics> {
        self.measured.figures.as_ref()
    }

    /// Returns the messages between nodes per operation, even if the run failed.
    pub fn msgs_per_op(&self) -> Option<f64> {
        self.metrics()?.msgs_per_op
    }

    /// Returns the stable latencies if the workload has them, and the operation latencies otherwise.
    pub fn latencies(&self) -> Option<&StableLatencies> {
        let metrics = self.metrics()?;
        let has_stable_latencies = self.settings().workload.has_stable_latencies();
        if has_stable_latencies {
            metrics.stable.as_ref()
        } else {
            metrics.operation_latencies.as_ref()
        }
    }

    /// Returns a quantile of [`RunRecord::latencies`], or `None` if the run failed or lacks it.
    pub fn latency(&self, quantile: Quantile) -> Option<Duration> {
        if !self.is_ok() {
            return None;
        }
        quantile.of(self.latencies()?)
    }

    /// Returns the [steady-state median](Metrics::steady_p50), even if the run failed.
    pub fn steady_median(&self) -> Option<Duration> {
        self.metrics()?.steady_p50
    }

    /// Returns the median latency of the values that have reached all nodes, even if others are lost.
    pub fn median_of_delivered(&self) -> Option<Duration> {
        Quantile::P50.of(self.latencies()?)
    }

    /// Returns the distribution of stable latencies, if it is known.
    pub fn stable_distribution(&self) -> Option<&Distribution> {
        self.measured.details.distribution.as_ref()
    }

    /// Returns the defects that the run's messages prove.
    pub fn causes(&self) -> &Causes {
        &self.measured.details.causes
    }

    /// Returns the routes of the run's values, or why they cannot be followed.
    pub fn routes(&self) -> Option<&RoutesResult> {
        self.measured.details.routes.as_deref()
    }

    /// Returns the routes of the values, unless faults may have caused detours.
    pub fn undisturbed_routes(&self) -> Option<&Routes> {
        let settings = self.settings();
        if !settings.nemesis.faults.is_empty() || settings.message_faults.loss > 0.0 {
            return None;
        }
        self.routes()?.as_ref().ok()
    }

    /// Returns whether the routes of the run show that values wait in the nodes.
    pub fn holds_values_back(&self) -> bool {
        let routes = self.routes().and_then(|routes| routes.as_ref().ok());
        routes.is_some_and(|routes| routes.wait_in_each_node_ms().is_some())
    }

    /// Returns whether a node was still working through its input when the run ended.
    pub fn has_fallen_behind(&self) -> bool {
        self.causes().fatal().is_none() && self.causes().of(Defect::FallsBehind).is_some()
    }

    /// Returns whether a node has printed a line that is not a message. Nothing is read from the node after such a line,
    /// which explains lost values and unanswered requests.
    pub fn has_invalid_output(&self) -> bool {
        self.causes().of(Defect::PrintsInvalidLine).is_some()
            || tells_of_invalid_output(&self.measured.reason)
    }

    /// Returns the share of the operations that did not succeed, if that is known.
    pub fn failed_share(&self) -> Option<f64> {
        self.metrics()?.failed_share()
    }

    /// Returns the variable that a repetition of this run needs, if its release left the JVM and .NET their defaults.
    pub fn former_jit(&self) -> Option<(String, String)> {
        let version = &self.measured.bench_version;
        let is_former = version.starts_with("0.1.") || version.starts_with("0.2.");
        let (name, value) = DEFAULT_JIT;
        let may_have_jit = self.is_simulated() && self.run.node != Node::Bundled;
        (is_former && may_have_jit).then(|| (name.to_owned(), value.to_owned()))
    }

    /// Returns whether values were missing at the end of the run.
    pub fn has_lost_values(&self) -> bool {
        self.measured.status == Status::LostValues
            || self
                .metrics()
                .is_some_and(|metrics| metrics.lost_count > Some(0))
    }

    /// Returns whether resuming skips this run. A run in which the node failed is repeated only if `retry_failed`
    /// is set. A run that failed for another reason is always repeated.
    pub fn is_final(&self, retry_failed: bool) -> bool {
        self.is_ok() || (self.is_result() || self.storm().is_some()) && !retry_failed
    }

    /// Says why the run failed, and where its log is if its sweep is in `folder`.
    pub fn reason_and_log(&self, folder: &Path) -> String {
        let reason = match self.measured.reason.trim_end_matches('.') {
            "" => self.measured.status.to_string(),
            reason => format!("{}: {reason}", self.measured.status),
        };
        match self.measured.log.as_str() {
            "" => reason,
            log => format!("{reason}; log: {}", folder.join(log).display()),
        }
    }

    /// Makes the path of the log relative to the folder that has this run's sweep in `subfolder`.
    pub fn prefix_log(&mut self, subfolder: &Path) {
        if !self.measured.log.is_empty() {
            self.measured.log = subfolder.join(&self.measured.log).display().to_string();
        }
    }

    /// Returns the wall-clock duration, if it is known.
    pub fn duration(&self) -> Option<Duration> {
        self.measured.duration
    }
}

/// Numbers the runs of each configuration from 1, in the order of `records`.
pub fn number_repetitions(records: &mut [RunRecord]) {
    let mut counts = HashMap::new();
    for RunRecord { run, .. } in records {
        let configuration = (run.engine, run.series(), run.configuration());
        run.repetition = *counts
            .entry(configuration)
            .and_modify(|count| *count += 1)
            .or_insert(1);
    }
}

/// The five latency quantiles that Maelstrom reports for stable latencies. Also used for operation latencies.
///
/// A quantile is `None` if an excerpt or a typed table lacks it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StableLatencies {
    /// The minimum.
    pub p0: Option<Duration>,
    /// The median.
    pub p50: Option<Duration>,
    /// The 95th percentile.
    pub p95: Option<Duration>,
    /// The 99th percentile.
    pub p99: Option<Duration>,
    /// The maximum.
    pub max: Option<Duration>,
}

impl StableLatencies {
    /// Computes the latency quantiles of successful operations, truncated to microseconds. Returns `None` if
    /// none succeeded.
    pub fn of_operations(history: &History) -> Option<StableLatencies> {
        let Quantiles {
            min,
            median,
            p95,
            p99,
            max,
        } = operation_latencies(history)?;
        let us = |nanos| Some(Duration::from_micros(nanos / 1_000));
        Some(StableLatencies {
            p0: us(min),
            p50: us(median),
            p95: us(p95),
            p99: us(p99),
            max: us(max),
        })
    }
}

/// A latency quantile that is fitted and plotted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Quantile {
    /// The median.
    P50,
    /// The 95th percentile.
    P95,
    /// The 99th percentile.
    P99,
    /// The maximum.
    Max,
}

impl Quantile {
    /// Every quantile, lowest first.
    pub const ALL: [Quantile; 4] = [Quantile::P50, Quantile::P95, Quantile::P99, Quantile::Max];

    /// Returns the word used in tables, legends and sentences.
    pub const fn label(self) -> &'static str {
        if matches!(self, Quantile::P50) {
            "median"
        } else {
            self.name()
        }
    }

    /// Returns the name used in files for programs, such as `fits.csv`.
    pub const fn name(self) -> &'static str {
        match self {
            Quantile::P50 => "p50",
            Quantile::P95 => "p95",
            Quantile::P99 => "p99",
            Quantile::Max => "max",
        }
    }

    /// Selects this quantile from `latencies`.
    pub const fn of(self, latencies: &StableLatencies) -> Option<Duration> {
        match self {
            Quantile::P50 => latencies.p50,
            Quantile::P95 => latencies.p95,
            Quantile::P99 => latencies.p99,
            Quantile::Max => latencies.max,
        }
    }
}

/// How a run ended. Only runs with [`Status::Ok`] are used for curve fits and medians.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Status {
    /// The run is valid, and every value eventually appeared in all reads.
    Ok,
    /// The checker found the run invalid.
    Invalid,
    /// The checker could not decide whether the run is valid, or a node withheld answers that would tell.
    Unknown,
    /// The checker accepted the run, but a final read was missing a value.
    LostValues,
    /// The engine refused its arguments.
    BadArguments,
    /// The engine or a node died.
    Crashed,
    /// The run exceeded its deadline and was killed.
    TimedOut,
    /// The run left no readable results.
    #[default]
    Unreadable,
    /// Maelstrom, the embedded runner or the machine failed; the node is not to blame.
    RunnerFailed,
}

named!(Status, "status",
    Ok => "ok", Invalid => "invalid", Unknown => "unknown", LostValues => "lost-values", BadArguments => "bad-arguments",
    Crashed => "crashed", TimedOut => "timed-out", Unreadable => "unreadable",
    RunnerFailed => "runner-failed");

/// A run's status, with its metrics and the reason for a failure.
#[derive(Clone, Debug, PartialEq)]
pub struct RunOutcome {
    status: Status,
    reason: String,
    metrics: Option<Metrics>,
    transient: bool,
    /// Whether the engine failed before it had launched a node.
    is_before_start: bool,
    /// The cause with which the reason begins.
    cause: Option<Cause>,
}

impl RunOutcome {
    /// Classifies a run that produced metrics.
    ///
    /// Final reads happen `recovery` after the last operation, so a value that is missing from them has a
    /// stable latency of at least `recovery`. But a value that a partition merely delayed can have such a
    /// latency too. To tell the two apart, `missed` is called to count the values that are missing from final
    /// reads. If it returns `None`, values are assumed to be lost.
    pub fn of(
        metrics: Metrics,
        recovery: Duration,
        missed: impl FnOnce() -> Option<usize>,
    ) -> RunOutcome {
        let (status, reason) = match metrics.validity {
            Validity::Invalid => (Status::Invalid, metrics.complaint()),
            Validity::Unknown => (Status::Unknown, metrics.complaint()),
            Validity::Valid => match metrics.stable {
                Some(StableLatencies { max: Some(max), .. }) if max >= recovery => match missed() {
                    Some(0) => (Status::Ok, String::new()),
                    missed => (Status::LostValues, lost_values(max, missed)),
                },
                _ => (Status::Ok, String::new()),
            },
        };
        RunOutcome {
            status,
            reason,
            metrics: Some(metrics),
            transient: false,
            is_before_start: false,
            cause: None,
        }
    }

    /// Judges the findings of a run whose verdict under Maelstrom this outcome has. The findings of a run that is ok
    /// become the `complaints` of its metrics.
    pub fn judged(mut self, findings: Findings, settings: &Settings) -> RunOutcome {
        let validity = self.metrics.as_ref().map(|metrics| metrics.validity);
        let judgement = judge(
            &Evidence {
                findings,
                validity,
                ..Evidence::default()
            },
            Policy::SWEEP,
        );
        let findings = judgement.findings();
        if let Some(metrics) = self.metrics.as_mut()
            && self.status == Status::Ok
            && judgement.is_pass()
        {
            let failed_operations = describe_failed_operations(metrics, settings);
            let sentences: Vec<&str> = judgement
                .reservations()
                .map(|finding| finding.sentence.as_str())
                .chain(failed_operations.as_deref())
                .collect();
            metrics.complaints =
                Vec::from_iter((!sentences.is_empty()).then(|| on_one_line(&sentences.join("; "))));
            return self;
        }
        let Some(lead) = findings.first().and(judgement.lead()).or(findings.first()) else {
            return self;
        };
        self.cause = Some(
            findings
                .iter()
                .find(|finding| finding.cause.is_root())
                .unwrap_or(lead)
                .cause
                .clone(),
        );
        if self.metrics.is_none() && self.status != Status::Unknown {
            // The reason already says why the run was aborted.
            return self;
        }
        if self.status == Status::Ok {
            let mut failures = judgement.failures().iter();
            self.status = match failures.find(|failure| failure.class == Class::Safety) {
                Some(failure) if failure.cause != Cause::MissingValues => Status::Invalid,
                Some(_) => Status::LostValues,
                // A value that is only late has no latency either.
                None if lead.doubt == Some(Circumstance::ShortRecovery) => Status::LostValues,
                // Answers are missing, but none was wrong.
                None => Status::Unknown,
            };
        }
        // The node's own errors come first, since a table may cut the reason short.
        let roots = findings
            .iter()
            .filter(|finding| finding.cause.is_root())
            .map(Finding::headline);
        let is_new = |failure: &&Finding| {
            !failure.cause.is_root() && !self.reason.contains(&failure.sentence)
        };
        let failure = judgement
            .failures()
            .first()
            .or(judgement.lead())
            .filter(is_new)
            .map(Finding::headline);
        let parts = roots
            .chain([self.reason])
            .chain(failure)
            .filter(|part| !part.is_empty());
        let parts: Vec<String> = parts.map(|part| on_one_line(&part)).collect();
        RunOutcome {
            reason: parts.join("; ").replace(".; ", "; "),
            ..self
        }
    }

    /// Fails a run that the checker accepts although a node has stopped answering: such a node lacks no value in any read.
    pub fn with_silent_node(self) -> RunOutcome {
        let is_accepted = self
            .metrics()
            .is_some_and(|metrics| metrics.validity == Validity::Valid);
        if !is_accepted || !matches!(self.status, Status::Ok | Status::Unknown) {
            return self;
        }
        let complaints = self.metrics.iter().flat_map(|metrics| &metrics.complaints);
        let mut parts: Vec<&str> = complaints.map(String::as_str).collect();
        parts.extend((!self.reason.is_empty()).then_some(self.reason.as_str()));
        parts.push("Maelstrom's checker would accept this run");
        RunOutcome {
            status: Status::Invalid,
            reason: parts.join("; "),
            cause: Some(Cause::Stuck),
            ..self
        }
    }

    pub fn cause(&self) -> Option<&Cause> {
        self.cause.as_ref()
    }

    /// Creates the outcome of a run that failed without metrics.
    pub fn failed(status: Status, reason: impl Into<String>) -> RunOutcome {
        assert_ne!(status, Status::Ok, "a run without figures cannot be ok");
        RunOutcome {
            status,
            reason: reason.into(),
            metrics: None,
            transient: false,
            is_before_start: false,
            cause: None,
        }
    }

    /// Marks the failure as [`Status::RunnerFailed`] and worth retrying.
    pub fn transient(self) -> RunOutcome {
        RunOutcome {
            transient: true,
            status: Status::RunnerFailed,
            ..self
        }
    }

    /// Marks the failure as one of an engine that did not get as far as launching a node.
    pub fn before_start(self) -> RunOutcome {
        RunOutcome {
            is_before_start: true,
            ..self
        }
    }

    pub fn is_before_start(&self) -> bool {
        self.is_before_start
    }

    /// Appends `detail` to the reason.
    pub fn with_detail(mut self, detail: &str) -> RunOutcome {
        if !self.reason.is_empty() {
            if self.reason.ends_with('.') {
                self.reason.pop();
            }
            self.reason.push_str("; ");
        }
        self.reason.push_str(detail);
        self
    }

    /// Marks the failure as [transient](RunOutcome::transient) and replaces its reason.
    pub fn excused(self, reason: String) -> RunOutcome {
        RunOutcome {
            reason,
            ..self.transient()
        }
    }

    /// Returns whether the run should be retried, because the node did not cause the failure.
    pub fn is_transient(&self) -> bool {
        self.transient
    }

    pub fn status(&self) -> Status {
        self.status
    }

    /// Returns why the run failed, in one sentence; empty if it is ok.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// Returns the metrics, if the run produced any. Fits may use them only if the status is [`Status::Ok`].
    pub fn metrics(&self) -> Option<&Metrics> {
        self.metrics.as_ref()
    }
}

/// Gives the share of failed operations, where a correct node has none.
fn describe_failed_operations(metrics: &Metrics, settings: &Settings) -> Option<String> {
    let failed = metrics.failed_operations()?;
    if failed == 0 || settings.workload != WorkloadKind::Broadcast || !has_healthy_network(settings)
    {
        return None;
    }
    let percent = 100.0 * metrics.failed_share()?;
    Some(format!(
        "{failed} of {} operations ({percent:.1} %) failed",
        metrics.operations?
    ))
}

fn lost_values(slowest: Duration, missed: Option<usize>) -> String {
    let values = match missed {
        Some(missed) => format!("{} {}", count(missed, "value"), were(missed)),
        None => "some value was".to_owned(),
    };
    format!(
        "a stable latency of {} ms: {values} still missing from a final read",
        slowest.as_millis()
    )
}

#[cfg(test)]
pub mod tests;

/// Returns whether `reason` begins with the words for invalid output that rows without a stored cause have.
fn tells_of_invalid_output(reason: &str) -> bool {
    // What follows a colon may be the node's own words.
    let finding = reason.split([':', ';']).next().unwrap_or_default();
    finding.contains(" printed ") && finding.contains(" to STDOUT")
}
