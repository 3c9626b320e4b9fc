//! The history of a run: every invocation and completion of clients and the nemesis, in order.
//!
//! In set workloads, every read returns the whole set. To save memory, the history stores each element as a
//! number. When a read returns the previous read's elements plus some more, both reads are stored as prefixes
//! of one shared list, called a log. Other workloads' values are stored as EDN.

pub mod file;
mod malformed;

use std::borrow::Cow;
use std::fmt;

use rustc_hash::FxHashMap;
use serde_json::Value as Json;

pub use self::malformed::MalformedReply;
use crate::address::NodeId;
use crate::edn::Value;
pub use crate::function::Function;
use crate::settings::WorkloadKind;
use crate::{json, named};

/// An element of a set. An integer in `0..2³¹` is stored directly; any other value is interned in the
/// [`History`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Element(u32);

impl Element {
    /// The first number used for interned values. Subtracting it from such an element's number gives an index
    /// into `History::others`.
    const FIRST_OTHER: u32 = 1 << 31;

    /// Creates the element for a number that a workload generated, which must be below 2³¹.
    pub const fn generated(number: u32) -> Element {
        assert!(number < Self::FIRST_OTHER);
        Element(number)
    }

    /// Creates the element for an integer, or returns `None` if it is outside `0..2³¹`.
    pub fn from_int(value: i64) -> Option<Element> {
        let is_small = (0..i64::from(Self::FIRST_OTHER)).contains(&value);
        is_small.then_some(Element(value as u32))
    }

    /// Returns the raw representation: the integer itself, or at least 2³¹ for an interned value.
    pub(super) fn number(self) -> usize {
        self.0 as usize
    }
}

/// The result of reading a set, stored as the first `len` entries of a log. Successive reads share a log
/// where possible, so an element is not stored again for every read that returns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadValue {
    /// The log that holds the elements.
    pub log: LogId,
    /// The number of elements that the read returned.
    pub len: u32,
}

/// Identifies a log in a [`History`]: an append-only list of elements that several reads share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId(u32);

/// The process that performs an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A client process. A client that crashes continues under a new number.
    Client(u32),
    /// The process that injects faults.
    Nemesis,
}

/// The type of an event: Jepsen's `:type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpType {
    /// The start of an operation.
    Invoke,
    /// A successful completion.
    Ok,
    /// A definite failure: the operation did not take effect.
    Fail,
    /// A completion whose outcome is unknown. The nemesis uses this type for both its invocations and its
    /// completions.
    Info,
}

named!(OpType, "type of event", Invoke => "invoke", Ok => "ok", Fail => "fail", Info => "info");

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Client(number) => write!(f, "{number}"),
            Process::Nemesis => f.write_str("nemesis"),
        }
    }
}

/// The value of an operation.
#[derive(Clone, Debug, PartialEq)]
pub enum OpValue {
    /// No value. In a successful read of a set, this means that the reply had `null` instead of a list, which
    /// counts as an empty set.
    Nil,
    /// An element that is added to a set.
    Element(Element),
    /// The elements in a read.
    Read(ReadValue),
    /// Any other value.
    Edn(Box<Value>),
}

impl OpValue {
    /// Returns the EDN value, or nil for the `Element` and `Read` variants.
    pub fn edn(&self) -> &Value {
        if let OpValue::Edn(value) = self {
            value
        } else {
            &Value::Nil
        }
    }
}

impl From<Value> for OpValue {
    fn from(value: Value) -> OpValue {
        OpValue::Edn(Box::new(value))
    }
}

/// An operation that a client or the nemesis invokes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Invocation {
    pub(crate) function: Function,
    /// The argument, such as the value to broadcast.
    pub(crate) value: OpValue,
    /// Whether the history marks the operation as final, such as a read after the recovery.
    pub(crate) is_final: bool,
}

impl Invocation {
    /// Creates an invocation that is not marked as final.
    pub(crate) const fn new(function: Function, value: OpValue) -> Invocation {
        Invocation {
            function,
            value,
            is_final: false,
        }
    }
}

/// The reason why an operation did not succeed.
#[derive(Clone, Debug, PartialEq)]
pub struct OperationError {
    /// The event's `:exception` in Maelstrom's format, if the client crashed.
    pub(crate) exception: Option<Value>,
    /// The event's `:error` in Maelstrom's format.
    pub error: Value,
}

/// The error keyword that Maelstrom records when a request times out.
pub(crate) const TIMED_OUT: &str = "net-timeout";

impl OperationError {
    /// Creates the error for a client crash in the form of Maelstrom's exceptions, without the JVM stack
    /// trace. `message` and `data` correspond to the arguments of Clojure's `ex-info`.
    pub(super) fn thrown(message: &str, data: Value) -> Box<OperationError> {
        let text = || Value::Str(message.to_owned());
        let class = Value::Symbol("clojure.lang.ExceptionInfo".to_owned());
        let via = Value::record([("type", class), ("message", text()), ("data", data.clone())]);
        let exception = Value::record([
            ("via", Value::Vector(vec![via])),
            ("cause", text()),
            ("data", data),
        ]);
        let error = Value::Str(format!("indeterminate: {message}"));
        Box::new(OperationError {
            exception: Some(exception),
            error,
        })
    }

    fn data(&self, key: &str) -> Option<&Value> {
        self.exception.as_ref()?.at(&[":data", key])
    }

    /// Returns the node's error or the timeout keyword, unwrapping it from the exception if the client
    /// crashed.
    pub fn cause(&self) -> &Value {
        self.data(":body").unwrap_or(&self.error)
    }

    /// Returns whether the node replied with the error that Maelstrom calls `name`.
    pub fn is_error(&self, name: &'static str) -> bool {
        self.cause().items().and_then(<[Value]>::first) == Some(&Value::keyword(name))
    }

    /// Returns the request type and a description of the problems if the reply was malformed.
    pub(crate) fn malformed_reply(&self) -> Option<(&str, &str)> {
        match (self.data(":request")?, self.data(":problems")?) {
            (Value::Str(request), Value::Str(problems)) => Some((request, problems)),
            _ => None,
        }
    }

    /// Like [`OperationError::malformed_reply`], but also for a history that Maelstrom wrote.
    pub fn malformation(&self) -> Option<(String, String)> {
        let ours = self
            .malformed_reply()
            .map(|(request, problems)| (request.to_owned(), problems.to_owned()));
        ours.or_else(|| match &self.error {
            Value::Str(text) => {
                MalformedReply::parse(text).map(|reply| (reply.request, reply.problems))
            }
            _ => None,
        })
    }
}

/// One event of the history, which Jepsen calls an op: an invocation or a completion.
#[derive(Clone, Debug, PartialEq)]
pub struct Op {
    /// Nanoseconds since all nodes answered `init`.
    pub time: u64,
    pub process: Process,
    pub kind: OpType,
    pub function: Function,
    pub value: OpValue,
    /// Whether the operation is marked as final, such as a read after the recovery.
    pub is_final: bool,
    /// The reason for a failure or an unknown outcome.
    pub failure: Option<Box<OperationError>>,
    /// The index of the operation's invocation. For an invocation, its own index.
    pub invocation: u32,
}

impl Op {
    /// Returns whether this is the completion of an operation that timed out.
    pub fn is_time_out(&self) -> bool {
        self.failure
            .as_ref()
            .is_some_and(|failure| *failure.cause() == Value::keyword(TIMED_OUT))
    }

    /// Returns whether this is a successful Kafka poll whose result is missing, as in Maelstrom 0.2.3's
    /// histories.
    pub(crate) fn lacks_messages(&self) -> bool {
        let poll = self
            .value
            .edn()
            .items()
            .and_then(|items| items.first()?.items());
        (self.function, self.kind) == (Function::Poll, OpType::Ok)
            && poll.is_some_and(|poll| poll.len() == 1)
    }
}

/// The events of a run, and the logs that its reads refer to.
#[derive(Clone, Debug, Default)]
pub struct History {
    workload: WorkloadKind,
    /// The node names (empty if unknown) and the number of clients.
    cluster: (Vec<String>, usize),
    events: Vec<Op>,
    logs: Vec<Vec<Element>>,
    /// The log of each process's latest read, which its next read may extend.
    last_read: FxHashMap<Process, LogId>,
    /// The interned elements, as EDN text: all values that do not fit into an [`Element`] directly.
    others: Vec<Box<str>>,
    other_numbers: FxHashMap<Box<str>, u32>,
}

impl History {
    /// Creates an empty history.
    pub fn new(workload: WorkloadKind) -> History {
        History {
            workload,
            ..History::default()
        }
    }

    pub fn workload(&self) -> WorkloadKind {
        self.workload
    }

    /// Sets the node names and the number of clients, which together determine the node that each process
    /// talks to. If the number of clients is unknown, pass a very large number. The mapping is then correct
    /// as long as the real number is a multiple of the node count, as it usually is.
    pub fn set_nodes(&mut self, names: &[String], clients: usize) {
        self.cluster = (names.to_vec(), clients);
    }

    /// Returns the node names, or an empty slice if they are unknown.
    pub fn nodes(&self) -> &[String] {
        &self.cluster.0
    }

    /// Returns the number of clients that was passed to [`History::set_nodes`], or 0 if there was no such
    /// call.
    pub fn clients(&self) -> usize {
        self.cluster.1
    }

    /// Returns the client that runs `process`. After a request with an unknown outcome, a client goes on as a new process.
    pub fn client_of(&self, process: Process) -> Process {
        match (process, u32::try_from(self.clients())) {
            (Process::Client(number), Ok(clients @ 1..)) => Process::Client(number % clients),
            _ => process,
        }
    }

    /// Returns the name of the node that `process` talks to, or `client 3's node` if the names are unknown.
    pub fn node_of(&self, process: Process) -> Cow<'_, str> {
        let (names, clients) = &self.cluster;
        match process {
            Process::Client(number) if !names.is_empty() => {
                (&*names[number as usize % (*clients).max(1) % names.len()]).into()
            }
            process => format!("client {process}'s node").into(),
        }
    }

    pub fn events(&self) -> &[Op] {
        &self.events
    }

    pub fn event(&self, index: u32) -> &Op {
        &self.events[index as usize]
    }

    /// Returns the name of the node that handled the operation whose event is at `index`.
    pub fn node_at(&self, index: u32) -> Cow<'_, str> {
        self.node_of(self.event(index).process)
    }

    /// Looks up a node by name.
    pub fn node_named(&self, name: &str) -> Option<NodeId> {
        self.nodes()
            .iter()
            .position(|node| node == name)
            .map(|index| NodeId(index as u32))
    }

    /// Returns the invocation time of the operation whose event is at `index`.
    pub fn began(&self, index: u32) -> u64 {
        self.event(self.event(index).invocation).time
    }

    /// Returns each client operation as its invocation and, if it completed, its completion.
    pub fn operations(&self) -> impl Iterator<Item = (&Op, Option<&Op>)> {
        let mut completions = vec![None; self.events.len()];
        for event in self
            .events
            .iter()
            .filter(|event| event.kind != OpType::Invoke)
        {
            completions[event.invocation as usize] = Some(event);
        }
        self.events
            .iter()
            .zip(completions)
            .filter(|(event, _)| event.kind == OpType::Invoke)
    }

    /// Appends an event.
    pub(crate) fn push(&mut self, event: Op) {
        self.events.push(event);
    }

    /// Records an invocation and returns its index.
    pub(crate) fn invoke(&mut self, time: u64, process: Process, operation: Invocation) -> u32 {
        let invocation = self.next_index();
        let kind = if process == Process::Nemesis {
            OpType::Info
        } else {
            OpType::Invoke
        };
        let Invocation {
            function,
            value,
            is_final,
        } = operation;
        self.push(Op {
            time,
            process,
            kind,
            function,
            value,
            is_final,
            failure: None,
            invocation,
        });
        invocation
    }

    /// Records the completion of the operation invoked at index `invocation`. If `value` is `None`, the
    /// completion repeats the invocation's value.
    pub(crate) fn complete(
        &mut self,
        time: u64,
        invocation: u32,
        kind: OpType,
        value: Option<OpValue>,
        failure: Option<Box<OperationError>>,
    ) {
        let invoked = self.event(invocation).clone();
        self.push(Op {
            time,
            kind,
            value: value.unwrap_or(invoked.value),
            failure,
            ..invoked
        });
    }

    /// Replaces the value of the event at `index`.
    pub(super) fn set_value(&mut self, index: u32, value: OpValue) {
        self.events[index as usize].value = value;
    }

    /// Returns the index that the next event will get.
    pub(crate) fn next_index(&self) -> u32 {
        self.events.len() as u32
    }

    /// Converts a value to an element, interning it unless it is a small integer.
    pub(crate) fn element(&mut self, value: &Value) -> Element {
        if let Some(small) = value.as_int().and_then(Element::from_int) {
            return small;
        }
        let text: Box<str> = value.to_string().into();
        let next = Element::FIRST_OTHER + self.others.len() as u32;
        let number = *self.other_numbers.entry(text.clone()).or_insert(next);
        if number == next {
            self.others.push(text);
        }
        Element(number)
    }

    /// Converts an element back to EDN. An interned value becomes a symbol that prints as the original.
    pub fn edn(&self, element: Element) -> Value {
        match element.0.checked_sub(Element::FIRST_OTHER) {
            None => Value::Int(i64::from(element.0)),
            Some(number) => Value::Symbol(self.others[number as usize].to_string()),
        }
    }

    /// Adds an empty log with capacity for `room` elements. A driver may extend it with a node's values, in
    /// the order in which the node learns them.
    pub fn add_log(&mut self, room: usize) -> LogId {
        self.logs.push(Vec::with_capacity(room));
        LogId(self.logs.len() as u32 - 1)
    }

    /// Returns the elements of a log.
    pub fn log(&self, log: LogId) -> &[Element] {
        &self.logs[log.0 as usize]
    }

    /// Appends elements to a log.
    pub fn extend_log(&mut self, log: LogId, elements: impl IntoIterator<Item = Element>) {
        self.logs[log.0 as usize].extend(elements);
    }

    /// Stores the result of a read. If `elements` starts with the log of the process's previous read, that
    /// log is extended and shared. Otherwise a new log is created.
    pub(crate) fn add_read(&mut self, process: Process, elements: &[Element]) -> ReadValue {
        let len = elements.len() as u32;
        if let Some(&log) = self.last_read.get(&process) {
            let known = &mut self.logs[log.0 as usize];
            if elements.starts_with(known) {
                known.extend_from_slice(&elements[known.len()..]);
                return ReadValue { log, len };
            }
        }
        let log = self.add_log(elements.len());
        self.extend_log(log, elements.iter().copied());
        self.last_read.insert(process, log);
        ReadValue { log, len }
    }

    /// Stores the JSON array that a read of a set returned. Anything but an array gives [`OpValue::Nil`].
    pub(crate) fn set_read(&mut self, process: u32, elements: &Json) -> OpValue {
        let Json::Array(items) = elements else {
            return OpValue::Nil;
        };
        let elements: Vec<Element> = items
            .iter()
            .map(|item| self.element(&json::to_edn(item)))
            .collect();
        OpValue::Read(self.add_read(Process::Client(process), &elements))
    }

    /// Returns the elements that a read returned.
    pub fn values(&self, read: ReadValue) -> &[Element] {
        &self.log(read.log)[..read.len as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const P: Process = Process::Client(0);

    fn ints(history: &mut History, values: &[i64]) -> Vec<Element> {
        values
            .iter()
            .map(|&value| history.element(&Value::Int(value)))
            .collect()
    }

    #[test]
    fn a_client_keeps_its_number_when_it_becomes_a_new_process() {
        let mut history = History::default();
        assert_eq!(history.client_of(Process::Client(5)), Process::Client(5));
        history.set_nodes(&["n0".to_owned(), "n1".to_owned()], 4);
        assert_eq!(history.client_of(Process::Client(5)), Process::Client(1));
    }

    #[test]
    fn reads_that_extend_each_other_share_a_log() {
        let mut history = History::default();
        let all = ints(&mut history, &[3, 1, 2]);
        let first = history.add_read(P, &all[..1]);
        let second = history.add_read(P, &all);
        let other_process = history.add_read(Process::Client(1), &all);
        assert_eq!(first.log, second.log);
        assert_ne!(first.log, other_process.log);
        assert_eq!(
            (history.values(first), history.values(second)),
            (&all[..1], &all[..])
        );
    }

    #[test]
    fn reads_that_do_not_extend_keep_their_own_list() {
        let mut history = History::default();
        let sorted = ints(&mut history, &[1, 2, 3]);
        let reversed = ints(&mut history, &[3, 2, 1]);
        let first = history.add_read(P, &sorted);
        let shorter = history.add_read(P, &sorted[..2]);
        let other = history.add_read(P, &reversed);
        assert_eq!(history.values(first), sorted);
        assert_eq!(history.values(shorter), &sorted[..2]);
        assert_eq!(history.values(other), reversed);
    }

    #[test]
    fn any_value_is_an_element() {
        let mut history = History::default();
        let seven = Value::Str("seven".to_owned());
        let text = history.element(&seven);
        let large = history.element(&Value::Int(1 << 40));
        assert_eq!(history.element(&seven), text);
        assert_eq!(history.edn(text).to_string(), "\"seven\"");
        assert_eq!(history.edn(large).to_string(), "1099511627776");
        let small = history.element(&Value::Int(7));
        assert_eq!(history.edn(small).to_string(), "7");
    }
}
