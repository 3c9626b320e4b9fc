//! What a run measured, and whether it may be used.
//!
//! [`RunRecord`] is a run's description with what it [`Measured`]. [`results`] reads figures from a
//! `results.edn`, [`csv_file`] keeps records in `sweep.csv`, whose columns only [`columns`] and
//! [`parameter_columns`] know.

mod cell;
pub mod columns;
pub mod csv_file;
pub mod distribution;
mod layout;
mod localized;
pub mod parameter_columns;
pub mod results;
pub(crate) mod results_edn;
mod table;

use std::time::Duration;

use bench_harness::checker::operation_latencies;
use bench_harness::checker::set_full::Quantiles;
use bench_harness::history::History;
use bench_harness::named;
use bench_harness::plural::{count, were};
use bench_harness::settings::Settings;
use bench_test::options::engine::ClockKind;
use jiff::Timestamp;
use node::StrategyKind;

use crate::spec::RunSpec;
pub use bench_harness::checker::Validity;
pub use distribution::Distribution;
pub use results::Metrics;

/// A run and what it measured: one line of `sweep.csv`.
#[derive(Clone, Debug, PartialEq)]
pub struct RunRecord {
    /// The settings of the run.
    pub run: RunSpec,
    /// The measurements and the status.
    pub measured: Measured,
}

/// What a run measured, and how it was made.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measured {
    /// How the run ended.
    pub status: Status,
    /// Why it is not ok, in one sentence; empty if it is.
    pub reason: String,
    /// What it measured, if it got that far.
    pub figures: Option<Metrics>,
    /// The distribution of its stable latencies, if it is known. `sweep.csv` does not have it.
    pub distribution: Option<Distribution>,
    /// How late the engine's timers fired (99th percentile), if it says.
    pub timer_p99: Option<Duration>,
    /// Whether that is so late that latencies read too high, if the engine says.
    pub late: Option<bool>,
    /// The clock that the run really had; `None` in rows from before it was recorded.
    pub clock: Option<ClockKind>,
    /// The version of the engine; empty if it is not known.
    pub engine_version: String,
    /// The version of this program.
    pub bench_version: String,
    /// The name of the machine that it was made on; empty if it is not known.
    pub host: String,
    /// When the run began.
    pub started_at: Option<Timestamp>,
    /// How long it took by the wall clock, start and checks included.
    pub duration: Duration,
    /// How often the run was tried: more than once if something other than the node broke it, or the user
    /// asked for failed runs again.
    pub attempts: u32,
    /// The run's log, relative to the folder of the CSV; empty if none was kept.
    pub log: String,
}

impl RunRecord {
    /// Whether the run's figures may be used.
    pub fn is_ok(&self) -> bool {
        self.measured.status == Status::Ok
    }

    /// Whether it says something of the node, good or bad. Other runs are repeated when a sweep is resumed.
    pub fn is_result(&self) -> bool {
        self.measured.status != Status::RunnerFailed
    }

    /// Network, workload and faults.
    pub fn settings(&self) -> &Settings {
        &self.run.settings
    }

    /// The strategy of this repository's node, if that ran.
    pub fn strategy(&self) -> Option<StrategyKind> {
        self.run.strategy
    }

    /// The batch timeout in milliseconds, if the node has one.
    pub fn batch_timeout_ms(&self) -> Option<u64> {
        self.run.batch_timeout_ms()
    }

    /// What this run is a sample of: a label, a strategy, or another node's program name.
    pub fn series(&self) -> String {
        self.run.series()
    }

    /// The engine with its version, where that is known, and with the clock if the run fell back.
    pub fn engine(&self) -> String {
        let engine = format!("{} {}", self.run.engine, self.measured.engine_version);
        format!("{}{}", engine.trim_end(), self.fallback_suffix())
    }

    /// Whether the run was to be simulated, and ran in real time.
    pub fn fell_back(&self) -> bool {
        self.measured.clock.is_some_and(|clock| clock != self.run.backend().clock())
    }

    /// What follows the name of the engine if the run fell back; empty otherwise.
    pub fn fallback_suffix(&self) -> &'static str {
        if self.fell_back() { " (fell back to real time)" } else { "" }
    }

    /// The figures, whether they may be used or not.
    pub fn figures(&self) -> Option<&Metrics> {
        self.measured.figures.as_ref()
    }

    /// Messages between nodes for each operation, whether the run is ok or not.
    pub fn msgs_per_op(&self) -> Option<f64> {
        self.figures()?.msgs_per_op
    }

    /// The latencies by which a run of its workload is measured: stable latencies of a broadcast, and those
    /// of operations for any other workload.
    pub fn latencies(&self) -> Option<&StableLatencies> {
        let figures = self.figures()?;
        let has_stable_latencies = self.settings().workload.has_stable_latencies();
        if has_stable_latencies { figures.stable.as_ref() } else { figures.operation_latencies.as_ref() }
    }

    /// A quantile of [`RunRecord::latencies`], if the run is ok and has one.
    pub fn latency(&self, quantile: Quantile) -> Option<Duration> {
        let latencies = self.latencies()?;
        self.is_ok().then(|| quantile.of(latencies))
    }
}

/// The quantiles of the stable latencies that Maelstrom reports, in milliseconds as it measures them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StableLatencies {
    /// The minimum.
    pub p0: Duration,
    /// The median.
    pub p50: Duration,
    /// The 95th percentile.
    pub p95: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The maximum.
    pub max: Duration,
}

impl StableLatencies {
    /// How long a history's successful operations took, in whole microseconds. `None` if there were none.
    pub fn of_operations(history: &History) -> Option<StableLatencies> {
        let Quantiles { min, median, p95, p99, max } = operation_latencies(history)?;
        let us = |nanos| Duration::from_micros(nanos / 1_000);
        Some(StableLatencies { p0: us(min), p50: us(median), p95: us(p95), p99: us(p99), max: us(max) })
    }
}

/// One of the quantiles of the latencies that are fitted and drawn.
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

    /// Its short name, as in tables and legends.
    pub const fn name(self) -> &'static str {
        match self {
            Quantile::P50 => "p50",
            Quantile::P95 => "p95",
            Quantile::P99 => "p99",
            Quantile::Max => "max",
        }
    }

    /// Its value in `latencies`.
    pub const fn of(self, latencies: &StableLatencies) -> Duration {
        match self {
            Quantile::P50 => latencies.p50,
            Quantile::P95 => latencies.p95,
            Quantile::P99 => latencies.p99,
            Quantile::Max => latencies.max,
        }
    }
}

/// How a run ended. Only [`Status::Ok`] runs enter fits and medians.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Status {
    /// Valid, and every value became stable.
    Ok,
    /// The checker found the run invalid.
    Invalid,
    /// The checker could not tell.
    Unknown,
    /// The checker passed it, yet some value never reached some node.
    LostValues,
    /// The engine refused its arguments.
    BadArguments,
    /// The engine or a node died.
    Crashed,
    /// It ran past its deadline and was killed.
    TimedOut,
    /// It left no results that can be read.
    #[default]
    Unreadable,
    /// Maelstrom, the embedded runner or the machine broke it, and not the node.
    RunnerFailed,
}

named!(Status, "status",
    Ok => "ok", Invalid => "invalid", Unknown => "unknown", LostValues => "lost-values", BadArguments => "bad-arguments",
    Crashed => "crashed", TimedOut => "timed-out", Unreadable => "unreadable",
    RunnerFailed => "runner-failed");

/// The outcome of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    status: Status,
    reason: String,
    figures: Option<Metrics>,
    transient: bool,
}

impl Outcome {
    /// The outcome of a run that ended by itself.
    ///
    /// Final reads come this time of `recovery` after the last operation, so a value that one misses seems to
    /// take at least that long to become stable. So does one that a partition held up: then `missed` says how
    /// many values final reads missed. Without an answer, they count as lost.
    pub fn of(figures: Metrics, recovery: Duration, missed: impl FnOnce() -> Option<usize>) -> Outcome {
        let (status, reason) = match figures.validity {
            Validity::Invalid => (Status::Invalid, figures.complaint()),
            Validity::Unknown => (Status::Unknown, figures.complaint()),
            Validity::Valid => match figures.stable {
                Some(stable) if stable.max >= recovery => match missed() {
                    Some(0) => (Status::Ok, String::new()),
                    missed => (Status::LostValues, lost_values(stable.max, missed)),
                },
                _ => (Status::Ok, String::new()),
            },
        };
        Outcome { status, reason, figures: Some(figures), transient: false }
    }

    /// A run that measured nothing, and why.
    pub fn failed(status: Status, reason: impl Into<String>) -> Outcome {
        debug_assert_ne!(status, Status::Ok, "a run without figures cannot be ok");
        Outcome { status, reason: reason.into(), figures: None, transient: false }
    }

    /// The same, caused by something that has nothing to do with the node and may not happen again.
    pub fn transient(self) -> Outcome {
        Outcome { transient: true, status: Status::RunnerFailed, ..self }
    }

    /// The same with what else explains the failure.
    pub fn explained(mut self, detail: &str) -> Outcome {
        if !self.reason.is_empty() {
            self.reason.push_str("; ");
        }
        self.reason.push_str(detail);
        self
    }

    /// The same, for a `reason` that has nothing to do with the node and may not happen again.
    pub fn excused(self, reason: String) -> Outcome {
        Outcome { reason, ..self.transient() }
    }

    /// Whether to retry the run: its failure was not caused by the node.
    pub fn is_transient(&self) -> bool {
        self.transient
    }

    /// How the run ended.
    pub fn status(&self) -> Status {
        self.status
    }

    /// Why it is not ok, in one sentence; empty if it is.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// What it measured, if it got that far. Not to be used for fits unless the status is [`Status::Ok`].
    pub fn figures(&self) -> Option<&Metrics> {
        self.figures.as_ref()
    }
}

fn lost_values(slowest: Duration, missed: Option<usize>) -> String {
    let values = match missed {
        Some(missed) => format!("{} {}", count(missed, "value"), were(missed)),
        None => "some value was".to_owned(),
    };
    format!("a stable latency of {} ms: {values} still missing from a final read", slowest.as_millis())
}

#[cfg(test)]
pub(crate) mod tests;
