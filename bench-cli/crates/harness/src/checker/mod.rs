//! The checks of a history, as in Maelstrom's checkers.

pub mod counterexample;
mod missing;
mod set_counterexample;
pub mod set_full;
mod validity;

use rustc_hash::{FxHashMap, FxHashSet};

use self::counterexample::Counterexample;
pub use self::counterexample::never_successful;
pub use self::missing::missing_values;
use self::set_full::{Quantiles, SetFull};
pub use self::validity::Validity;
use crate::edn::Value;
use crate::function::Function;
use crate::history::{Element, History, LogId, OpType, OpValue, Process, ReadValue};
use crate::network::counts::MessageCounts;
use crate::settings::Availability;

/// The report of all checkers.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    /// The outcomes of operations.
    pub stats: Stats,
    /// The share of successful operations.
    pub availability: AvailabilityReport,
    /// The operations that crashed their client.
    pub exceptions: Exceptions,
    /// The workload's own verdict.
    pub workload: WorkloadResult,
}

impl Report {
    /// The worst verdict of all checkers.
    pub fn validity(&self) -> Validity {
        self.stats.validity().max(self.availability.validity).max(self.workload.validity)
    }
}

/// The result of a workload's checker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkloadResult {
    /// Whether the nodes kept the workload's promise.
    pub validity: Validity,
    /// The fate of a set's elements, in workloads that have a set.
    pub set: Option<SetFull>,
    /// What else `:workload` of `results.edn` has.
    pub details: Vec<(&'static str, Value)>,
    /// What proves that the nodes broke the promise: one fault of each type, the cause of others first.
    pub stories: Vec<Counterexample>,
    /// What the author of a node should know besides, in sentences without a full stop.
    pub notes: Vec<String>,
    /// A warning of a broken promise that Maelstrom's checker lets pass, so that the verdict does, too.
    pub overlooked: Option<String>,
}

impl WorkloadResult {
    /// A result with these details.
    pub fn new(
        validity: Validity,
        details: impl IntoIterator<Item = (&'static str, Value)>,
    ) -> WorkloadResult {
        WorkloadResult { validity, details: details.into_iter().collect(), ..WorkloadResult::default() }
    }

    /// The result for a history that cannot be checked, for this reason.
    pub fn unknown(reason: &str) -> WorkloadResult {
        let error = ("error", Value::Str(reason.to_owned()));
        WorkloadResult::new(Validity::Unknown, [error]).with(None, [reason.to_owned()])
    }

    /// The same result with these stories and notes.
    #[must_use]
    pub fn with(
        self,
        stories: impl IntoIterator<Item = Counterexample>,
        notes: impl IntoIterator<Item = String>,
    ) -> WorkloadResult {
        WorkloadResult { stories: stories.into_iter().collect(), notes: notes.into_iter().collect(), ..self }
    }

    /// The result for a history in which clients add elements to a set.
    pub fn of_set(history: &History) -> WorkloadResult {
        let set = set_full::check(history);
        let story = set_counterexample::of(history, &set);
        let is_unread = set.validity == Validity::Unknown && set.attempts > 0 && story.is_none();
        let unread = is_unread.then(|| "nobody read the values after they had been added".to_owned());
        let verdict = WorkloadResult::new(set.validity, []).with(story, unread);
        WorkloadResult { set: Some(set), ..verdict }
    }
}

/// The number of operations with each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that did not happen.
    pub fail: u64,
    /// Operations whose outcome is unknown.
    pub info: u64,
}

impl Outcomes {
    /// The number of all operations.
    pub const fn count(&self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Valid if at least one succeeded.
    pub const fn validity(&self) -> Validity {
        Validity::of(self.ok > 0)
    }
}

/// The outcomes of clients' operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// The outcomes by function, for functions that were invoked.
    pub by_function: Vec<(Function, Outcomes)>,
    /// Operations that began, with or without an outcome.
    pub invocations: u64,
}

impl Stats {
    /// The outcomes of a history's operations.
    pub fn of(history: &History) -> Stats {
        let mut counts = [[0; OpType::ALL.len()]; Function::ALL.len()];
        for event in history.events().iter().filter(|event| event.process != Process::Nemesis) {
            counts[event.function as usize][event.kind as usize] += 1;
        }
        let mut stats = Stats::default();
        for (&function, counts) in Function::ALL.iter().zip(counts) {
            let [invocations, ok, fail, info] = counts;
            stats.invocations += invocations;
            if ok + fail + info > 0 {
                stats.by_function.push((function, Outcomes { ok, fail, info }));
            }
        }
        stats
    }

    /// All operations together.
    pub fn all(&self) -> Outcomes {
        self.by_function.iter().fold(Outcomes::default(), |all, (_, one)| Outcomes {
            ok: all.ok + one.ok,
            fail: all.fail + one.fail,
            info: all.info + one.info,
        })
    }

    /// Valid if at least one operation of each function succeeded, other than those that crash a client.
    pub fn validity(&self) -> Validity {
        let able = self.by_function.iter().filter(|(function, _)| *function != Function::Crash);
        able.map(|(_, outcomes)| outcomes.validity()).max().unwrap_or(Validity::Valid)
    }
}

/// The share of operations that succeeded.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AvailabilityReport {
    /// Whether it meets the demanded availability.
    pub validity: Validity,
    /// The share, if there were operations.
    pub ok_fraction: Option<f32>,
}

impl AvailabilityReport {
    pub fn of(stats: &Stats, demanded: Option<Availability>) -> AvailabilityReport {
        let ok_fraction = ratio(stats.all().ok, stats.invocations);
        let reached = f64::from(ok_fraction.unwrap_or(1.0));
        let holds = match demanded {
            None => true,
            Some(Availability::Total) => reached == 1.0,
            Some(Availability::Fraction(fraction)) => fraction <= reached,
        };
        AvailabilityReport { validity: Validity::of(holds), ok_fraction }
    }
}

/// The operations that crashed their client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exceptions {
    /// The number of crashed operations.
    pub count: u64,
    /// The index of the first one's completion.
    pub example: Option<u32>,
}

impl Exceptions {
    /// Those of a history.
    pub fn of(history: &History) -> Exceptions {
        let mut exceptions = Exceptions::default();
        for (index, event) in history.events().iter().enumerate() {
            let failure = event.failure.as_ref().filter(|_| event.kind == OpType::Info);
            if failure.is_some_and(|failure| failure.exception.is_some()) {
                exceptions.count += 1;
                exceptions.example.get_or_insert(index as u32);
            }
        }
        exceptions
    }
}

/// The number of values that were acknowledged or in some final read, and that another final read missed.
/// They had not reached some node by then, whatever the checker's verdict on their stability. A value in no
/// final read whose broadcast was not acknowledged does not count.
pub fn missed_by_final_reads(history: &History) -> usize {
    let mut anywhere: FxHashSet<Element> = acknowledged(history).collect();
    let mut everywhere: Option<FxHashSet<Element>> = None;
    for event in history.events().iter().filter(|event| event.is_final && event.kind == OpType::Ok) {
        let listed: FxHashSet<Element> = match event.value {
            OpValue::Read(read) => history.values(read).iter().copied().collect(),
            OpValue::Nil => FxHashSet::default(),
            _ => continue,
        };
        anywhere.extend(&listed);
        match &mut everywhere {
            Some(everywhere) => everywhere.retain(|element| listed.contains(element)),
            None => everywhere = Some(listed),
        }
    }
    everywhere.map_or(0, |everywhere| anywhere.len() - everywhere.len())
}

/// The values whose broadcasts were acknowledged.
pub fn acknowledged(history: &History) -> impl Iterator<Item = Element> + '_ {
    history.events().iter().filter_map(|event| match event.value {
        OpValue::Element(element) if event.kind == OpType::Ok => Some(element),
        _ => None,
    })
}

/// The values that clients know of: those whose broadcasts were acknowledged, and those that a read showed.
pub fn known_to_clients(history: &History) -> FxHashSet<Element> {
    let mut longest: FxHashMap<LogId, ReadValue> = FxHashMap::default();
    for event in history.events() {
        if let OpValue::Read(read) = event.value {
            let known = longest.entry(read.log).or_insert(read);
            known.len = known.len.max(read.len);
        }
    }
    let shown = longest.into_values().flat_map(|read| history.values(read)).copied();
    acknowledged(history).chain(shown).collect()
}

/// How long successful operations took, in nanoseconds. `None` if there were none.
pub fn operation_latencies(history: &History) -> Option<Quantiles> {
    let events = history.events();
    let succeeded = events.iter().filter(|event| event.kind == OpType::Ok);
    let mut latencies: Vec<u64> =
        succeeded.map(|event| event.time - events[event.invocation as usize].time).collect();
    Quantiles::of(&mut latencies)
}

/// Messages per operation: (all messages, those between nodes). `None` without operations.
pub fn messages_per_operation(counts: MessageCounts, operations: u64) -> Option<(f32, f32)> {
    let all = ratio(counts.clients.sent + counts.servers.sent, operations)?;
    Some((all, ratio(counts.servers.sent, operations)?))
}

/// A ratio of counts as a 32-bit float, as in Maelstrom.
fn ratio(part: u64, whole: u64) -> Option<f32> {
    (whole > 0).then(|| (part as f64 / whole as f64) as f32)
}
