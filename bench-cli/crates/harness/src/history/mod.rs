//! The history of a run: every invocation and completion of clients and the nemesis, in order.
//!
//! Workloads that collect a set list it again in every read. So the history stores elements as numbers, and
//! reads that extend each other as one log. Values of other workloads are EDN.

pub mod file;

use std::borrow::Cow;
use std::fmt;

use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use crate::address::NodeId;
use crate::edn::Value;
pub use crate::function::Function;
use crate::settings::WorkloadKind;
use crate::{json, named};

/// An element of a set: a small whole number as itself, any other value as an index into the history's table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Element(u32);

impl Element {
    /// Element numbers from here on refer to entries of the history's table.
    const FIRST_OTHER: u32 = 1 << 31;

    /// The element for a number that a workload generates.
    pub const fn generated(number: u32) -> Element {
        debug_assert!(number < Self::FIRST_OTHER);
        Element(number)
    }

    /// The element for this whole number, if it is small enough.
    pub fn from_int(value: i64) -> Option<Element> {
        let is_small = (0..i64::from(Self::FIRST_OTHER)).contains(&value);
        is_small.then_some(Element(value as u32))
    }

    /// Its number: its own if it is a small whole number, otherwise one of the largest.
    pub(super) fn number(self) -> usize {
        self.0 as usize
    }
}

/// The values in a read: the first `len` entries of a log. Reads that extend each other share a log. So a
/// history's memory grows with the values delivered, not with the values read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadValue {
    /// The log of this node.
    pub log: LogId,
    /// The number of its entries in the read.
    pub len: u32,
}

/// A log of the history.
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

/// The kind of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpType {
    /// The start of an operation.
    Invoke,
    /// A successful completion.
    Ok,
    /// A failure: the operation did not happen.
    Fail,
    /// An unknown outcome; also both events of a nemesis operation.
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
    /// None: a read without a reply, or whose reply had `null` for a list, which counts as an empty one.
    Nil,
    /// An element that is added to a set.
    Element(Element),
    /// The elements in a read.
    Read(ReadValue),
    /// Any other value.
    Edn(Box<Value>),
}

impl OpValue {
    /// The value as EDN; nil if it is of a set.
    pub fn edn(&self) -> &Value {
        if let OpValue::Edn(value) = self { value } else { &Value::Nil }
    }
}

impl From<Value> for OpValue {
    fn from(value: Value) -> OpValue {
        OpValue::Edn(Box::new(value))
    }
}

/// What a client does.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The function.
    pub function: Function,
    /// Its value.
    pub value: OpValue,
    /// Whether the history marks it as final.
    pub is_final: bool,
}

impl Invocation {
    /// An operation of the main phase.
    pub const fn new(function: Function, value: OpValue) -> Invocation {
        Invocation { function, value, is_final: false }
    }
}

/// The reason why an operation did not succeed.
#[derive(Clone, Debug, PartialEq)]
pub struct OperationError {
    /// Maelstrom's exception, if the client crashed.
    pub exception: Option<Value>,
    /// Maelstrom's error.
    pub error: Value,
}

/// Maelstrom's error of an operation that got no reply in time.
pub const TIMED_OUT: &str = "net-timeout";

impl OperationError {
    /// An exception that crashed a client, as Maelstrom records it, without the JVM's stack trace. The
    /// `message` is for people, and `data` for programs.
    pub(super) fn thrown(message: &str, data: Value) -> Box<OperationError> {
        let text = || Value::Str(message.to_owned());
        let class = Value::Symbol("clojure.lang.ExceptionInfo".to_owned());
        let via = Value::record([("type", class), ("message", text()), ("data", data.clone())]);
        let exception = Value::record([("via", Value::Vector(vec![via])), ("cause", text()), ("data", data)]);
        let error = Value::Str(format!("indeterminate: {message}"));
        Box::new(OperationError { exception: Some(exception), error })
    }

    fn data(&self, key: &str) -> Option<&Value> {
        self.exception.as_ref()?.at(&[":data", key])
    }

    /// The node's error or the time-out, whether the client recorded it or crashed with it.
    pub fn cause(&self) -> &Value {
        self.data(":body").unwrap_or(&self.error)
    }

    /// If the reply had a wrong form: the type of its request, and the problems in words.
    pub fn malformed_reply(&self) -> Option<(&str, &str)> {
        match (self.data(":request")?, self.data(":problems")?) {
            (Value::Str(request), Value::Str(problems)) => Some((request, problems)),
            _ => None,
        }
    }
}

/// One line of the history, which jepsen calls an op: the beginning of an operation, or its end.
#[derive(Clone, Debug, PartialEq)]
pub struct Op {
    /// Nanoseconds since operations may begin.
    pub time: u64,
    /// The process.
    pub process: Process,
    /// The kind of event.
    pub kind: OpType,
    /// The operation's function.
    pub function: Function,
    /// The operation's value.
    pub value: OpValue,
    /// Whether it belongs to a read after the recovery.
    pub is_final: bool,
    /// The reason for a failure or an unknown outcome.
    pub failure: Option<Box<OperationError>>,
    /// The index of the operation's invocation. For an invocation, its own index.
    pub invocation: u32,
}

impl Op {
    /// Whether its client got no reply in time.
    pub fn is_time_out(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| *failure.cause() == Value::keyword(TIMED_OUT))
    }

    /// Whether it is a poll that succeeded, and what it returned is not known.
    pub fn lacks_messages(&self) -> bool {
        let poll = self.value.edn().items().and_then(|items| items.first()?.items());
        (self.function, self.kind) == (Function::Poll, OpType::Ok) && poll.is_some_and(|poll| poll.len() == 1)
    }
}

/// The events of a run, and the logs that its reads refer to.
#[derive(Clone, Debug, Default)]
pub struct History {
    workload: WorkloadKind,
    /// The nodes' names, if they are known, and the number of clients.
    cluster: (Vec<String>, usize),
    events: Vec<Op>,
    logs: Vec<Vec<Element>>,
    /// The log that a process's next read may extend.
    last_read: FxHashMap<Process, LogId>,
    /// Values other than small whole numbers, as EDN text.
    others: Vec<Box<str>>,
    other_numbers: FxHashMap<Box<str>, u32>,
}

impl History {
    /// An empty history of a workload.
    pub fn new(workload: WorkloadKind) -> History {
        History { workload, ..History::default() }
    }

    /// The workload.
    pub fn workload(&self) -> WorkloadKind {
        self.workload
    }

    /// Names the nodes that so many clients ask in turn: any number if it is not known, since it is mostly a
    /// multiple of the nodes' number.
    pub fn set_nodes(&mut self, names: &[String], clients: usize) {
        self.cluster = (names.to_vec(), clients);
    }

    /// The nodes' names, if they are known.
    pub fn nodes(&self) -> &[String] {
        &self.cluster.0
    }

    /// The number of clients; any large number if it is not known.
    pub fn clients(&self) -> usize {
        self.cluster.1
    }

    /// The node that a process asks, by its name if that is known.
    pub fn node_of(&self, process: Process) -> Cow<'_, str> {
        let (names, clients) = &self.cluster;
        match process {
            Process::Client(number) if !names.is_empty() => {
                (&*names[number as usize % (*clients).max(1) % names.len()]).into()
            }
            process => format!("client {process}'s node").into(),
        }
    }

    /// The events so far.
    pub fn events(&self) -> &[Op] {
        &self.events
    }

    /// The event of this index.
    pub fn event(&self, index: u32) -> &Op {
        &self.events[index as usize]
    }

    /// The node that an operation was for, by the index of one of its events.
    pub fn node_at(&self, index: u32) -> Cow<'_, str> {
        self.node_of(self.event(index).process)
    }

    /// The node of this name, if the nodes' names are known.
    pub fn node_named(&self, name: &str) -> Option<NodeId> {
        self.nodes().iter().position(|node| node == name).map(|place| NodeId(place as u32))
    }

    /// When an operation began, by the index of one of its events.
    pub fn began(&self, index: u32) -> u64 {
        self.event(self.event(index).invocation).time
    }

    /// Each operation of a client: its invocation, and its completion if the history has one.
    pub fn operations(&self) -> impl Iterator<Item = (&Op, Option<&Op>)> {
        let mut completions = vec![None; self.events.len()];
        for event in self.events.iter().filter(|event| event.kind != OpType::Invoke) {
            completions[event.invocation as usize] = Some(event);
        }
        self.events.iter().zip(completions).filter(|(event, _)| event.kind == OpType::Invoke)
    }

    /// Records an event.
    pub fn push(&mut self, event: Op) {
        self.events.push(event);
    }

    /// Records the beginning of an operation. Returns its index.
    pub fn invoke(&mut self, time: u64, process: Process, operation: Invocation) -> u32 {
        let invocation = self.next_index();
        let kind = if process == Process::Nemesis { OpType::Info } else { OpType::Invoke };
        let Invocation { function, value, is_final } = operation;
        self.push(Op { time, process, kind, function, value, is_final, failure: None, invocation });
        invocation
    }

    /// Records the end of the operation with this invocation. Without a value, it keeps its own.
    pub fn complete(
        &mut self,
        time: u64,
        invocation: u32,
        kind: OpType,
        value: Option<OpValue>,
        failure: Option<Box<OperationError>>,
    ) {
        let invoked = self.event(invocation).clone();
        self.push(Op { time, kind, value: value.unwrap_or(invoked.value), failure, ..invoked });
    }

    /// Replaces the value of an event.
    pub(super) fn set_value(&mut self, index: u32, value: OpValue) {
        self.events[index as usize].value = value;
    }

    /// The index that the next event gets.
    pub fn next_index(&self) -> u32 {
        self.events.len() as u32
    }

    /// The element for this value.
    pub fn element(&mut self, value: &Value) -> Element {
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

    /// The element as EDN.
    pub fn edn(&self, element: Element) -> Value {
        match element.0.checked_sub(Element::FIRST_OTHER) {
            None => Value::Int(i64::from(element.0)),
            Some(number) => Value::Symbol(self.others[number as usize].to_string()),
        }
    }

    /// Adds an empty log that will have about `room` elements. The driver extends it with a node's values in
    /// the order in which the node learns them.
    pub fn add_log(&mut self, room: usize) -> LogId {
        self.logs.push(Vec::with_capacity(room));
        LogId(self.logs.len() as u32 - 1)
    }

    /// The elements of a log, in their order.
    pub fn log(&self, log: LogId) -> &[Element] {
        &self.logs[log.0 as usize]
    }

    /// Adds to a log.
    pub fn extend_log(&mut self, log: LogId, elements: impl IntoIterator<Item = Element>) {
        self.logs[log.0 as usize].extend(elements);
    }

    /// Stores the values in a process's read. Extends the log of its previous read if possible.
    pub fn add_read(&mut self, process: Process, elements: &[Element]) -> ReadValue {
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

    /// The value of a process's read that has listed these elements of a set.
    pub fn set_read(&mut self, process: u32, elements: &Json) -> OpValue {
        let Json::Array(items) = elements else { return OpValue::Nil };
        let elements: Vec<Element> = items.iter().map(|item| self.element(&json::to_edn(item))).collect();
        OpValue::Read(self.add_read(Process::Client(process), &elements))
    }

    /// The values in a read.
    pub fn values(&self, read: ReadValue) -> &[Element] {
        &self.log(read.log)[..read.len as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const P: Process = Process::Client(0);

    fn ints(history: &mut History, values: &[i64]) -> Vec<Element> {
        values.iter().map(|&value| history.element(&Value::Int(value))).collect()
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
        assert_eq!((history.values(first), history.values(second)), (&all[..1], &all[..]));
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
