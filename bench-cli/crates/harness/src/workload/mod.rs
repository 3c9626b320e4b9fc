//! Workloads: what clients do to nodes, and what is right.
//!
//! Each workload is a file or folder here that implements [`Workload`] and checks a history. This module is
//! the only list of them. To add one, write its file, and extend [`WorkloadKind`] with its functions, and
//! [`Function`]. `data/anomaly-texts.txt` has the words for its faults.

mod counter;
mod echo;
mod kafka;
mod lin_kv;
mod prelude;
mod set;
mod topology;
mod turn;
mod txn;
mod unique_ids;

use std::fmt;
use std::time::Duration;

pub(crate) use self::turn::Threads;
pub use self::turn::Turn;
use crate::checker::WorkloadResult;
use crate::function::Function;
use crate::history::{History, Invocation, OpValue};
use crate::json::Object;
use crate::payload::{Call, Malformed};
use crate::rng_streams::RngStream;
use crate::settings::workload_kind::WorkloadKind;
use crate::settings::{InvalidSetting, Settings};

/// What clients do to nodes in one run.
pub trait Workload: fmt::Debug {
    /// The request that each node gets after `init`.
    fn set_up(&self, _names: &[String]) -> Option<Call> {
        None
    }

    /// The next operation of the main phase, and the free thread that performs it.
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation);

    /// A thread's next operation after faults have ended and the network has been quiet, and how long the
    /// thread waits before it. Asked when the thread is free, until there is none. A workload that has none
    /// for `FinalTurn::default()` ends with the main phase.
    fn last(&mut self, _turn: FinalTurn, _rng: &mut RngStream) -> Option<(Duration, Invocation)> {
        None
    }

    /// What an operation begins with.
    fn begin(&mut self, process: u32, operation: &Invocation) -> Step;

    /// What follows a reply that is not an error.
    ///
    /// # Errors
    /// If the reply is not what the protocol asks for.
    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed>;

    /// How a client handles errors.
    fn errors(&self) -> ErrorPolicy {
        ErrorPolicy::Recorded { idempotent: None }
    }

    /// How long a client waits for a reply.
    fn timeout(&self) -> Duration {
        Duration::from_secs(5)
    }

    /// Whether a thread keeps its client after an operation with an unknown outcome.
    fn keeps_clients(&self) -> bool {
        false
    }
}

/// A free thread after the recovery.
#[derive(Clone, Copy, Debug, Default)]
pub struct FinalTurn {
    /// The thread.
    pub thread: usize,
    /// How many operations it has completed since the recovery.
    pub done: usize,
    /// The time since the recovery.
    pub elapsed: Duration,
}

/// What a client does next.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// It sends this request.
    Ask(Call),
    /// The operation has succeeded. Without a value, it keeps that of its invocation.
    Done(Option<OpValue>),
    /// The client crashes, so that the operation's outcome is unknown.
    Crash,
}

/// The client whose request was answered.
#[derive(Debug)]
pub struct Caller<'a> {
    /// The client's process.
    pub process: u32,
    /// The `type` of its request.
    pub request: &'static str,
    /// Its operation.
    pub operation: &'a Invocation,
    /// The history so far, which holds the elements of reads.
    pub history: &'a mut History,
}

/// What a workload's clients make of an error, or of no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorPolicy {
    /// The history has the error. The operation fails if the error says so for certain, or if its function is
    /// idempotent. Otherwise its outcome is unknown.
    Recorded {
        /// The function that may be repeated without harm.
        idempotent: Option<Function>,
    },
    /// Each error crashes the client, as those of Maelstrom's counters and `g-set` do.
    Thrown,
}

impl WorkloadKind {
    /// The clients of a run. The first draws of the generator's random numbers are theirs.
    pub fn clients(self, settings: &Settings, rng: &mut RngStream) -> Box<dyn Workload> {
        match self {
            WorkloadKind::Broadcast => Box::new(set::Set::new(Some(settings.topology), rng)),
            WorkloadKind::Echo => Box::new(echo::Echo),
            WorkloadKind::UniqueIds => Box::new(unique_ids::UniqueIds),
            WorkloadKind::GSet => Box::new(set::Set::new(None, rng)),
            WorkloadKind::GCounter => Box::new(counter::Counter { shrinks: false }),
            WorkloadKind::PnCounter => Box::new(counter::Counter { shrinks: true }),
            WorkloadKind::TxnListAppend => Box::new(txn::Transactions::new(txn::KeyType::Lists, settings)),
            WorkloadKind::TxnRwRegister => {
                Box::new(txn::Transactions::new(txn::KeyType::Registers, settings))
            }
            WorkloadKind::Kafka => Box::new(kafka::Kafka::new(settings)),
            WorkloadKind::LinKv => Box::new(lin_kv::LinKv::new(settings)),
        }
    }

    /// An example of a reply to a request of this type.
    pub fn right_reply(self, request: &str) -> String {
        let fields = match (request, self) {
            ("echo", _) => r#", "echo": "the text of the request""#,
            ("generate", _) => r#", "id": "n1-17""#,
            ("read", WorkloadKind::Broadcast) => r#", "messages": [1, 8]"#,
            ("read", WorkloadKind::GSet) => r#", "value": [1, 8]"#,
            ("read", _) => r#", "value": 8"#,
            ("txn", WorkloadKind::TxnListAppend) => r#", "txn": [["r", 3, [1, 2]], ["append", 3, 4]]"#,
            ("txn", _) => r#", "txn": [["r", 3, 2], ["w", 3, 4]]"#,
            ("send", _) => r#", "offset": 12"#,
            ("poll", _) => r#", "msgs": {"1": [[4, 7], [5, 8]]}"#,
            ("list_committed_offsets", _) => r#", "offsets": {"1": 5}"#,
            _ => "",
        };
        format!(r#"{{"type": "{request}_ok"{fields}}}"#)
    }

    /// Refuses settings with which the workload cannot run.
    ///
    /// # Errors
    /// If there are such settings.
    pub fn validate(self, settings: &Settings) -> Result<(), InvalidSetting> {
        if self == WorkloadKind::LinKv { lin_kv::LinKv::validate(settings) } else { Ok(()) }
    }

    /// Checks the history of a run with these settings.
    pub fn check(self, history: &History, settings: &Settings) -> WorkloadResult {
        let models = &settings.consistency_models;
        match self {
            WorkloadKind::Broadcast | WorkloadKind::GSet => WorkloadResult::of_set(history),
            WorkloadKind::Echo => echo::check(history),
            WorkloadKind::UniqueIds => unique_ids::check(history),
            WorkloadKind::GCounter | WorkloadKind::PnCounter => counter::check(history),
            WorkloadKind::TxnListAppend => txn::check(txn::KeyType::Lists, history, models),
            WorkloadKind::TxnRwRegister => txn::check(txn::KeyType::Registers, history, models),
            WorkloadKind::Kafka => kafka::check(history),
            WorkloadKind::LinKv => lin_kv::check(history),
        }
    }
}
