//! The checkers that all workloads share, and the types of their results. They follow Maelstrom's checkers.
//!
//! [`crate::verdict::check`] runs them together with the workload's own checker.

pub mod counterexample;
mod missing;
mod set_counterexample;
pub mod set_full;
mod validity;

use rustc_hash::{FxHashMap, FxHashSet};

pub use self::counterexample::never_successful;
use self::counterexample::{Claim, Counterexample};
pub use self::missing::{missed_by_final_reads, missing_values};
pub use self::set_counterexample::missing_at_the_end;
use self::set_full::{Quantiles, SetFull};
pub use self::validity::Validity;
use crate::edn::Value;
use crate::function::Function;
use crate::history::{Element, History, LogId, OpType, OpValue, Process, ReadValue};
use crate::network::counts::MessageCounts;
use crate::settings::Availability;

/// The results of all checkers for one history.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    /// The counts of successful, failed and indeterminate operations.
    pub stats: Stats,
    /// The share of successful operations.
    pub availability: AvailabilityReport,
    /// The operations that crashed their client.
    pub(crate) exceptions: Exceptions,
    /// The result of the workload's own checker.
    pub workload: WorkloadResult,
}

impl Report {
    /// Returns the worst verdict of all checkers.
    pub fn validity(&self) -> Validity {
        self.stats
            .validity()
            .max(self.availability.validity)
            .max(self.workload.validity)
    }
}

/// The result of a workload's checker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkloadResult {
    /// Whether the history satisfies the workload's safety properties.
    pub validity: Validity,
    /// The result of the `set-full` checker, for `broadcast` and `g-set`.
    pub set: Option<SetFull>,
    /// Further entries for the `:workload` map in `results.edn`.
    pub(crate) details: Vec<(&'static str, Value)>,
    /// One counterexample for each anomaly type found, causes before their effects.
    pub stories: Vec<Counterexample>,
    /// Further remarks for the node's author, as sentences without a full stop.
    pub notes: Vec<String>,
    /// A warning about an anomaly that Maelstrom's checker does not detect. It does not affect the verdict.
    pub overlooked: Option<String>,
}

impl WorkloadResult {
    /// Creates a result without counterexamples or notes.
    pub(crate) fn new(
        validity: Validity,
        details: impl IntoIterator<Item = (&'static str, Value)>,
    ) -> WorkloadResult {
        WorkloadResult {
            validity,
            details: details.into_iter().collect(),
            ..WorkloadResult::default()
        }
    }

    /// Creates the result for a history that cannot be checked. `reason` becomes its `:error` and its only
    /// note.
    pub(crate) fn unknown(reason: &str) -> WorkloadResult {
        let error = ("error", Value::Str(reason.to_owned()));
        WorkloadResult::new(Validity::Unknown, [error]).with(None, [reason.to_owned()])
    }

    /// Returns whether the history shows wrong behaviour. Unlike the verdict, this is false for a history that
    /// is merely too small to check, such as that of a shrunk plan.
    pub fn has_anomaly(&self) -> bool {
        match &self.stories[..] {
            [] => self.validity == Validity::Invalid && !self.has_only_empty_graph(),
            counterexamples => counterexamples
                .iter()
                .any(|counterexample| counterexample.claim() != Claim::Nothing),
        }
    }

    /// Returns whether the checker of transactions found nothing but the lack of dependencies between them.
    fn has_only_empty_graph(&self) -> bool {
        let types = Value::List(vec![Value::keyword("empty-transaction-graph")]);
        self.details.contains(&("anomaly-types", types))
    }

    /// Replaces the counterexamples and the notes.
    #[must_use]
    pub(crate) fn with(
        self,
        counterexamples: impl IntoIterator<Item = Counterexample>,
        notes: impl IntoIterator<Item = String>,
    ) -> WorkloadResult {
        WorkloadResult {
            stories: counterexamples.into_iter().collect(),
            notes: notes.into_iter().collect(),
            ..self
        }
    }

    /// Checks the history of a set workload (`broadcast` or `g-set`).
    pub(crate) fn of_set(history: &History) -> WorkloadResult {
        let set = set_full::check(history);
        let counterexample = set_counterexample::first_lost(history, &set);
        let is_unread =
            set.validity == Validity::Unknown && set.attempts > 0 && counterexample.is_none();
        let unread =
            is_unread.then(|| "nobody read the values after they had been added".to_owned());
        let verdict = WorkloadResult::new(set.validity, []).with(counterexample, unread);
        WorkloadResult {
            set: Some(set),
            ..verdict
        }
    }
}

/// The number of operations with each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that definitely did not take effect.
    pub fail: u64,
    /// Operations whose outcome is unknown.
    pub info: u64,
}

impl Outcomes {
    /// Returns the total number of completed operations.
    pub const fn count(&self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Returns `Valid` if at least one operation succeeded, otherwise `Invalid`.
    pub const fn validity(&self) -> Validity {
        Validity::of(self.ok > 0)
    }
}

/// The outcomes of the clients' operations: Maelstrom's `:stats`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// The outcomes for each type of operation, such as `read`, that completed at least once.
    pub by_function: Vec<(Function, Outcomes)>,
    /// The number of operations invoked, whether or not they completed.
    pub invocations: u64,
}

impl Stats {
    /// Counts the outcomes of the clients' operations in a history.
    pub fn of(history: &History) -> Stats {
        let mut counts = [[0; OpType::ALL.len()]; Function::ALL.len()];
        for event in history
            .events()
            .iter()
            .filter(|event| event.process != Process::Nemesis)
        {
            counts[event.function as usize][event.kind as usize] += 1;
        }
        let mut stats = Stats::default();
        for (&function, counts) in Function::ALL.iter().zip(counts) {
            let [invocations, ok, fail, info] = counts;
            stats.invocations += invocations;
            if ok + fail + info > 0 {
                stats
                    .by_function
                    .push((function, Outcomes { ok, fail, info }));
            }
        }
        stats
    }

    /// Sums the outcomes over all functions.
    pub fn all(&self) -> Outcomes {
        self.by_function
            .iter()
            .fold(Outcomes::default(), |all, (_, one)| Outcomes {
                ok: all.ok + one.ok,
                fail: all.fail + one.fail,
                info: all.info + one.info,
            })
    }

    /// Returns the types of operation that never succeeded. `crash` is exempt, since it cannot.
    pub fn never_successful(&self) -> impl Iterator<Item = &(Function, Outcomes)> {
        self.by_function
            .iter()
            .filter(|(function, outcomes)| *function != Function::Crash && outcomes.ok == 0)
    }

    /// Returns `Valid` if every type of operation succeeded at least once.
    pub(crate) fn validity(&self) -> Validity {
        Validity::of(self.never_successful().next().is_none())
    }
}

/// The share of operations that succeeded.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AvailabilityReport {
    /// Whether the fraction of successful operations is at least what `--availability` requires.
    pub validity: Validity,
    /// Successful operations divided by invocations. `None` if there were no invocations.
    pub ok_fraction: Option<f32>,
}

impl AvailabilityReport {
    pub(crate) fn new(stats: &Stats, demanded: Option<Availability>) -> AvailabilityReport {
        // Only an interrupted run has invocations without a completion, and those have not failed.
        let ok_fraction = ratio(stats.all().ok, stats.all().count());
        let reached = f64::from(ok_fraction.unwrap_or(1.0));
        let holds = match demanded {
            None => true,
            Some(Availability::Total) => reached == 1.0,
            Some(Availability::Fraction(fraction)) => fraction <= reached,
        };
        AvailabilityReport {
            validity: Validity::of(holds),
            ok_fraction,
        }
    }
}

/// The operations that crashed their client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Exceptions {
    /// The number of crashed operations.
    pub(crate) count: u64,
    /// The history index of the first crashed operation's completion.
    pub(crate) example: Option<u32>,
}

impl Exceptions {
    /// Counts the operations in a history that ended with an exception.
    pub(crate) fn of(history: &History) -> Exceptions {
        let mut exceptions = Exceptions::default();
        for (index, event) in history.events().iter().enumerate() {
            if event.kind == OpType::Info
                && let Some(failure) = &event.failure
                && failure.exception.is_some()
            {
                exceptions.count += 1;
                exceptions.example.get_or_insert(index as u32);
            }
        }
        exceptions
    }
}

/// Returns the values whose broadcasts were acknowledged.
pub(crate) fn acknowledged(history: &History) -> impl Iterator<Item = Element> + '_ {
    history
        .events()
        .iter()
        .filter_map(|event| match event.value {
            OpValue::Element(element) if event.kind == OpType::Ok => Some(element),
            _ => None,
        })
}

/// Returns the values that were acknowledged or that some read returned. Losing any of them is an anomaly.
pub fn known_to_clients(history: &History) -> FxHashSet<Element> {
    let mut longest: FxHashMap<LogId, ReadValue> = FxHashMap::default();
    for event in history.events() {
        if let OpValue::Read(read) = event.value {
            let known = longest.entry(read.log).or_insert(read);
            known.len = known.len.max(read.len);
        }
    }
    let shown = longest
        .into_values()
        .flat_map(|read| history.values(read))
        .copied();
    acknowledged(history).chain(shown).collect()
}

/// Returns the latency quantiles of successful operations, in nanoseconds, or `None` if none succeeded.
pub fn operation_latencies(history: &History) -> Option<Quantiles> {
    let events = history.events();
    let succeeded = events.iter().filter(|event| event.kind == OpType::Ok);
    let mut latencies: Vec<u64> = succeeded
        .map(|event| event.time - events[event.invocation as usize].time)
        .collect();
    Quantiles::of(&mut latencies)
}

/// Returns messages per operation as `(all messages, messages between servers)`, or `None` if there were no
/// operations.
pub(crate) fn messages_per_operation(counts: MessageCounts, operations: u64) -> Option<(f32, f32)> {
    let all = ratio(counts.clients.sent + counts.servers.sent, operations)?;
    Some((all, ratio(counts.servers.sent, operations)?))
}

/// Divides two counts with 32-bit precision, as Maelstrom does. Returns `None` if `whole` is zero.
fn ratio(part: u64, whole: u64) -> Option<f32> {
    (whole > 0).then(|| (part as f64 / whole as f64) as f32)
}
