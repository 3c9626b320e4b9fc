//! Reads and writes `history.edn` and `history.txt`, which have one line per event.

use std::io;
use std::io::Write;
use std::str::FromStr;

use rustc_hash::FxHashMap;

use super::{Element, History, Invocation, Op, OpType, OpValue, OperationError, Process};
use crate::edn;
use crate::edn::Value;
use crate::function::Function;
use crate::settings::{InvalidSetting, WorkloadKind};

/// Converts the event at `index` to Maelstrom's EDN map, with `function` as its `:f`.
pub(crate) fn event(history: &History, index: u32, function: &'static str) -> Value {
    let event = history.event(index);
    let process = match event.process {
        Process::Client(number) => Value::Int(i64::from(number)),
        Process::Nemesis => Value::keyword("nemesis"),
    };
    let entries = [
        ("index", Value::Int(i64::from(index))),
        ("time", Value::Int(event.time as i64)),
        ("type", Value::keyword(event.kind.name())),
        ("process", process),
        ("f", Value::keyword(function)),
        ("value", value(history, &event.value, usize::MAX)),
    ];
    let is_final = event
        .is_final
        .then(|| (&final_flag(event.function)[1..], Value::Bool(true)));
    let failure = event.failure.as_deref();
    let exception = failure.and_then(|failure| Some(("exception", failure.exception.clone()?)));
    let error = failure.map(|failure| ("error", failure.error.clone()));
    Value::record(
        entries
            .into_iter()
            .chain(is_final)
            .chain(exception)
            .chain(error),
    )
}

/// Converts the event at `index` to a tagged `jepsen.history.Op`, as it appears in `results.edn`.
pub(crate) fn operation(history: &History, index: u32) -> Value {
    let function = history.event(index).function.name();
    Value::Tagged(
        "jepsen.history.Op",
        Box::new(event(history, index, function)),
    )
}

/// Returns the EDN key that marks an operation as final, meaning that it runs after the recovery period.
/// Kafka's final `assign` uses a different key, which makes later polls restart at the first message.
fn final_flag(function: Function) -> &'static str {
    if function == Function::Assign {
        ":seek-to-beginning?"
    } else {
        ":final?"
    }
}

/// Converts an operation's value to EDN. A read of a set is truncated to `shown` elements.
pub fn value(history: &History, value: &OpValue, shown: usize) -> Value {
    match value {
        OpValue::Nil => Value::Nil,
        OpValue::Element(element) => history.edn(*element),
        OpValue::Read(read) => {
            let values = history.values(*read);
            let more =
                (values.len() > shown).then(|| Value::Symbol(format!("… {} values", values.len())));
            Value::Vector(
                values
                    .iter()
                    .take(shown)
                    .map(|value| history.edn(*value))
                    .chain(more)
                    .collect(),
            )
        }
        OpValue::Edn(value) => (**value).clone(),
    }
}

/// Writes `history.edn`: one EDN map per event.
pub fn write_edn(history: &History, out: &mut impl Write) -> io::Result<()> {
    for (index, line) in (0..).zip(history.events()) {
        writeln!(out, "{}", event(history, index, line.function.name()))?;
    }
    Ok(())
}

/// Writes `history.txt`: process, type, function and value, separated by tabs.
pub fn write_text(history: &History, out: &mut impl Write) -> io::Result<()> {
    for event in history.events() {
        write_event(history, event, usize::MAX, out)?;
        writeln!(out)?;
    }
    Ok(())
}

/// Writes one event as in Maelstrom's log, without a newline. A read of a set is truncated to `shown`
/// elements.
pub fn write_event(
    history: &History,
    event: &Op,
    shown: usize,
    out: &mut impl Write,
) -> io::Result<()> {
    let Op {
        process,
        kind,
        function,
        ..
    } = event;
    let colon = if *process == Process::Nemesis {
        ":"
    } else {
        ""
    };
    let value = value(history, &event.value, shown);
    write!(
        out,
        "{colon}{process}\t:{}\t:{}\t{value}",
        kind.name(),
        function.name()
    )?;
    match event.failure.as_deref() {
        Some(OperationError {
            error: Value::Str(text),
            ..
        }) => write!(out, "\t{text}"),
        Some(OperationError { error, .. }) => write!(out, "\t{error}"),
        None => Ok(()),
    }
}

/// An error in a history file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct HistoryError {
    /// The line, counted from 1.
    pub(crate) line: usize,
    /// A description of the error.
    pub(crate) problem: String,
}

/// Parses `history.edn`, inferring the workload from its operations.
///
/// # Errors
/// If a line is not a valid event.
pub fn read_edn(text: &str) -> Result<History, HistoryError> {
    read_edn_of(text, workload_of(text, None).unwrap_or_default())
}

/// Parses `history.edn` as a history of `workload`.
///
/// # Errors
/// If a line is not a valid event.
pub fn read_edn_of(text: &str, workload: WorkloadKind) -> Result<History, HistoryError> {
    let (mut history, mut open) = (History::new(workload), FxHashMap::default());
    for (line, text) in (1..)
        .zip(text.lines())
        .filter(|(_, text)| !text.trim().is_empty())
    {
        read_event(&mut history, &mut open, text)
            .map_err(|problem| HistoryError { line, problem })?;
    }
    Ok(history)
}

/// Infers the workload from the text of `history.edn`.
///
/// Several workloads use `add` and `read`. If the values read do not identify the workload, the caller's hint
/// `named` is used. Without a usable hint, the result is then `None`. A history without operations gets the
/// default workload.
pub fn workload_of(text: &str, named: Option<WorkloadKind>) -> Option<WorkloadKind> {
    use WorkloadKind::{Broadcast, GCounter, GSet, PnCounter};
    let of_line = |line: &str| {
        let event = edn::parse(line).ok()?;
        let Value::Keyword(function) = event.get(":f")? else {
            return None;
        };
        WorkloadKind::of_operation(
            function.parse().ok()?,
            event.get(":value").unwrap_or(&Value::Nil),
        )
    };
    // Look at operations other than reads first. Most lines are reads, but several workloads have reads, so
    // they are weaker evidence.
    let is_read = |line: &&str| line.contains(":f :read");
    if let Some(workload) = text.lines().filter(|line| !is_read(line)).find_map(of_line) {
        return Some(workload);
    }
    let found = text.lines().filter(is_read).find_map(of_line);
    let possible: &[WorkloadKind] = match found {
        None => &[Broadcast, GSet, GCounter, PnCounter],
        Some(PnCounter) => &[GCounter],
        Some(_) => &[],
    };
    let named = named.filter(|named| possible.contains(named)).or(found);
    named.or_else(|| (!text.contains(":f :add")).then(WorkloadKind::default))
}

/// Returns whether any successful poll lacks its messages. Maelstrom 0.2.3 omits them from `history.edn` at
/// the end of a run.
pub fn lacks_messages(history: &History) -> bool {
    history.events().iter().any(Op::lacks_messages)
}

/// Fills in the poll results that are missing from `history.edn`. They are taken from `text`, the contents of
/// the same run's `history.txt`.
pub fn add_messages(history: &mut History, text: &str) {
    let lines: Vec<&str> = text.lines().collect();
    if lines.len() != history.events().len() {
        return;
    }
    for (index, line) in (0..).zip(lines) {
        let event = history.event(index);
        // A `history.edn` that lacks poll results also lists assigned keys as numbers instead of names, so
        // restore `assign` events too.
        let is_incomplete = event.lacks_messages() || event.function == Function::Assign;
        let columns: Vec<&str> = line.splitn(4, '\t').collect();
        if let [_, kind, function, value] = columns[..]
            && is_incomplete
            && kind.strip_prefix(':') == Some(event.kind.name())
            && function.strip_prefix(':') == Some(event.function.name())
            && let Ok(value) = edn::parse(value)
        {
            history.set_value(index, value.into());
        }
    }
}

/// Parses one line and appends its event. `open` maps each process to the index of its pending invocation.
fn read_event(
    history: &mut History,
    open: &mut FxHashMap<Process, u32>,
    line: &str,
) -> Result<(), String> {
    let map = edn::parse(line).map_err(|error| error.to_string())?;
    let (index, written) = (history.next_index(), whole(&map, ":index")?);
    if written != i64::from(index) {
        return Err(format!(
            "the index is {written} where {index} is expected; is a line missing?"
        ));
    }
    let time =
        u64::try_from(whole(&map, ":time")?).map_err(|_| "the time is negative".to_owned())?;
    let kind: OpType = named(&map, ":type")?;
    let function: Function = named(&map, ":f")?;
    let process = match map.get(":process") {
        Some(Value::Keyword(name)) if name == "nemesis" => Process::Nemesis,
        _ => u32::try_from(whole(&map, ":process")?)
            .map(Process::Client)
            .map_err(|_| "the process is not a small whole number".to_owned())?,
    };
    let failure = map.get(":error").map(|error| {
        Box::new(OperationError {
            exception: map.get(":exception").cloned(),
            error: error.clone(),
        })
    });
    let is_final = map.get(final_flag(function)) == Some(&Value::Bool(true));
    let value = read_value(history, map, function, process)?;
    match open.remove(&process) {
        Some(invocation) if kind != OpType::Invoke => {
            history.complete(time, invocation, kind, Some(value), failure)
        }
        // A nemesis operation has type `info` for both its invocation and its completion. Nemesis operations
        // never overlap, so if none is pending, this event is an invocation.
        _ if kind == OpType::Invoke || process == Process::Nemesis => {
            open.insert(
                process,
                history.invoke(
                    time,
                    process,
                    Invocation {
                        function,
                        value,
                        is_final,
                    },
                ),
            );
        }
        _ => {
            return Err(format!(
                "process {process} completes an operation that it has not begun"
            ));
        }
    }
    Ok(())
}

fn read_value(
    history: &mut History,
    event: Value,
    function: Function,
    process: Process,
) -> Result<OpValue, String> {
    let Value::Map(entries) = event else {
        return Err("this is not a map".to_owned());
    };
    let value = entries
        .into_iter()
        .find(|(key, _)| *key == Value::keyword("value"));
    // Maelstrom 0.2.1 and older omit `:value` if it is nil.
    let value = value.map_or(Value::Nil, |(_, value)| value);
    let is_set = history.workload().is_set() && process != Process::Nemesis;
    Ok(match (function, value) {
        (_, value) if !is_set => value.into(),
        (Function::Read, Value::Nil) => OpValue::Nil,
        (Function::Read, Value::Vector(items) | Value::List(items)) => {
            let elements: Vec<Element> = items.iter().map(|item| history.element(item)).collect();
            OpValue::Read(history.add_read(process, &elements))
        }
        (Function::Read, other) => return Err(format!("a read's value is {other} and not a list")),
        (_, value) => OpValue::Element(history.element(&value)),
    })
}

fn whole(map: &Value, key: &str) -> Result<i64, String> {
    let value = map.get(key).ok_or_else(|| format!("{key} is missing"))?;
    value
        .as_int()
        .ok_or_else(|| format!("{key} is {value} and not a whole number"))
}

fn named<T: FromStr<Err = InvalidSetting>>(map: &Value, key: &str) -> Result<T, String> {
    let value = map.get(key).ok_or_else(|| format!("{key} is missing"))?;
    let Value::Keyword(name) = value else {
        return Err(format!("{key} is {value} and not a keyword"));
    };
    name.parse()
        .map_err(|error: InvalidSetting| format!("{key} is {value}: {error}"))
}
