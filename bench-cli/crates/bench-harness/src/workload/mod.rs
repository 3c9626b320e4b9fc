//! The workloads: the operations that clients perform, and the checker for the resulting history.
//!
//! Each workload is a submodule that implements [`Workload`] and has a checker. To add one, write the
//! submodule, add a [`WorkloadKind`] variant and any new [`Function`]s, extend the matches in this file, and
//! put the messages for its anomalies into `data/anomaly-texts.txt`.

mod counter;
mod echo;
mod kafka;
mod lin_kv;
mod prelude;
mod set;
#[cfg(test)]
mod tests;
pub mod topology;
mod turn;
mod txn;
mod unique_ids;

use std::fmt;
use std::time::Duration;

pub(crate) use self::turn::{Threads, Turn};
use crate::checker::WorkloadResult;
use crate::checker::counterexample::Counterexample;
use crate::function::Function;
use crate::history::{History, Invocation, OpValue};
use crate::json::Object;
use crate::payload::{Call, Malformed};
use crate::rng_streams::RngStream;
use crate::settings::workload_kind::WorkloadKind;
use crate::settings::{InvalidSetting, Settings};

/// The client side of a workload: generates operations, turns them into requests, and interprets the replies.
pub(crate) trait Workload: fmt::Debug {
    /// Returns the request, such as `topology`, that each node receives after `init`, if the workload has
    /// one.
    fn set_up(&self, _names: &[String]) -> Option<Call> {
        None
    }

    /// Generates the next operation of the main phase. Returns it with the index of a free thread to perform
    /// it.
    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation);

    /// Draws the random numbers that [`Workload::next`] would, so that later operations can be forecast.
    ///
    /// Returns false if they depend on the run so far, if an operation can take several requests, or if it does
    /// not go to [`Turn::first`].
    fn skip(&self, _rng: &mut RngStream) -> bool {
        false
    }

    /// Generates a thread's next final operation, with the delay before its invocation.
    ///
    /// The run calls this method after the recovery period, whenever the thread is free, until it returns
    /// `None`. If it returns `None` for `FinalTurn::default()`, the workload has no final operations and the
    /// run ends after the main phase.
    fn last(&mut self, _turn: FinalTurn, _rng: &mut RngStream) -> Option<(Duration, Invocation)> {
        None
    }

    /// Returns the first step of an operation, usually a request.
    fn begin(&mut self, process: u32, operation: &Invocation) -> Step;

    /// Returns the step that follows a reply other than an error.
    ///
    /// # Errors
    /// If the reply is not what the protocol asks for.
    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed>;

    /// Returns how clients record errors and timeouts.
    fn errors(&self) -> ErrorPolicy {
        ErrorPolicy::Recorded { idempotent: None }
    }

    /// Returns how long a client waits for a reply.
    fn timeout(&self) -> Duration {
        Duration::from_secs(5)
    }

    /// Returns whether a thread reuses its client after an operation with an unknown outcome.
    fn keeps_clients(&self) -> bool {
        false
    }
}

/// The context in which [`Workload::last`] generates a thread's next final operation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FinalTurn {
    /// The thread's index.
    pub(crate) thread: usize,
    /// The number of final operations that the thread has completed.
    pub(crate) done: usize,
    /// The time since the end of the recovery period, which follows the main phase.
    pub(crate) elapsed: Duration,
}

/// The next step of a client's operation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// Send this request and wait for the reply.
    Ask(Call),
    /// Complete the operation successfully. With `None`, the completion repeats the invocation's value.
    Done(Option<OpValue>),
    /// Crash the client, which leaves the operation's outcome unknown.
    Crash,
}

/// The context in which [`Workload::answered`] interprets a reply.
#[derive(Debug)]
pub(crate) struct Caller<'a> {
    /// The client's process number.
    pub(crate) process: u32,
    /// The `type` of the request that was answered.
    pub(crate) request: &'static str,
    /// The pending operation.
    pub(crate) operation: &'a Invocation,
    /// The history recorded so far. It also stores the lists that reads return.
    pub(crate) history: &'a mut History,
}

/// How a workload's clients record an error reply or a timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorPolicy {
    /// The completion records the error. Its type is `:fail` if the error is definite or the function is
    /// idempotent, and `:info` otherwise.
    Recorded {
        /// The type of operation, such as `read`, that is recorded as failed even if its error leaves the
        /// outcome unknown.
        idempotent: Option<Function>,
    },
    /// Every error crashes the client, as in Maelstrom's counters and `g-set`.
    Thrown,
}

impl WorkloadKind {
    /// Creates the workload's clients. This may draw random numbers, so call it before the operation
    /// generator makes any other use of `rng`.
    pub(crate) fn clients(self, settings: &Settings, rng: &mut RngStream) -> Box<dyn Workload> {
        match self {
            WorkloadKind::Broadcast => Box::new(set::Set::new(Some(settings.topology), rng)),
            WorkloadKind::Echo => Box::new(echo::Echo),
            WorkloadKind::UniqueIds => Box::new(unique_ids::UniqueIds),
            WorkloadKind::GSet => Box::new(set::Set::new(None, rng)),
            WorkloadKind::GCounter => Box::new(counter::Counter { shrinks: false }),
            WorkloadKind::PnCounter => Box::new(counter::Counter { shrinks: true }),
            WorkloadKind::TxnListAppend => {
                Box::new(txn::Transactions::new(txn::KeyType::Lists, settings))
            }
            WorkloadKind::TxnRwRegister => {
                Box::new(txn::Transactions::new(txn::KeyType::Registers, settings))
            }
            WorkloadKind::Kafka => Box::new(kafka::Kafka::new(settings)),
            WorkloadKind::LinKv => Box::new(lin_kv::LinKv::new(settings)),
        }
    }

    /// Returns an example of a valid reply to a request of type `request`, for error messages.
    pub fn right_reply(self, request: &str) -> String {
        let fields = match (request, self) {
            ("echo", _) => r#", "echo": "the text of the request""#,
            ("generate", _) => r#", "id": "n1-17""#,
            ("read", WorkloadKind::Broadcast) => r#", "messages": [1, 8]"#,
            ("read", WorkloadKind::GSet) => r#", "value": [1, 8]"#,
            ("read", _) => r#", "value": 8"#,
            ("txn", WorkloadKind::TxnListAppend) => {
                r#", "txn": [["r", 3, [1, 2]], ["append", 3, 4]]"#
            }
            ("txn", _) => r#", "txn": [["r", 3, 2], ["w", 3, 4]]"#,
            ("send", _) => r#", "offset": 12"#,
            ("poll", _) => r#", "msgs": {"1": [[4, 7], [5, 8]]}"#,
            ("list_committed_offsets", _) => r#", "offsets": {"1": 5}"#,
            _ => "",
        };
        format!(r#"{{"type": "{request}_ok"{fields}}}"#)
    }

    /// Checks that the workload can run with these settings.
    ///
    /// # Errors
    /// If `lin-kv` gets a number of clients that is not a multiple of twice the node count.
    pub fn validate(self, settings: &Settings) -> Result<(), InvalidSetting> {
        if self == WorkloadKind::LinKv {
            lin_kv::LinKv::validate(settings)
        } else {
            Ok(())
        }
    }

    /// Runs the workload's checker on a history.
    pub(crate) fn check(self, history: &History, settings: &Settings) -> WorkloadResult {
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

    /// Finds the first reply that no correct node gives, but that Maelstrom's checker does not look for.
    pub fn overlooked(self, history: &History) -> Option<Counterexample> {
        match self {
            WorkloadKind::Broadcast | WorkloadKind::GSet => set::unsent_value(history),
            WorkloadKind::GCounter | WorkloadKind::PnCounter => counter::impossible_read(history),
            WorkloadKind::TxnListAppend | WorkloadKind::TxnRwRegister => {
                txn::overlooked::find(history)
            }
            WorkloadKind::LinKv => lin_kv::overlooked::find(history),
            // These checkers examine every reply in the history.
            WorkloadKind::Echo | WorkloadKind::UniqueIds | WorkloadKind::Kafka => None,
        }
    }
}
