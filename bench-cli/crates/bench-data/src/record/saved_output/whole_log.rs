//! Restores the files of a run's store from its whole log, so that the judge of stored runs can decide.
//!
//! Maelstrom logs each invocation and each completion, with one exception: if a client throws, Jepsen's interpreter logs
//! only `Process N crashed`, and records an `:info`. A log lacks the messages and the nodes' own output, and its times
//! have only milliseconds.

use std::collections::HashMap;
use std::fmt::Write as _;

use bench_harness::edn::{self, Value};
use bench_harness::history;
use jiff::civil::DateTime;

/// The contents of three files of a store.
#[derive(Clone, Debug, PartialEq)]
pub struct StoreFiles {
    pub results: String,
    pub history: String,
    /// The log without its operations, in the layout of `jepsen.log`.
    pub log: String,
}

impl StoreFiles {
    /// Restores a broadcast run from its `log`, up to its `results`. Returns `None` unless the log has all its
    /// `operations`, since a part of a history would show losses that never happened.
    pub(super) fn restore(log: &str, results: &str, operations: u64) -> Option<StoreFiles> {
        let mut events = Events::default();
        let mut other_lines = String::new();
        let mut lines = log.lines();
        while let Some(line) = lines.next() {
            match Entry::parse(line) {
                Some(entry) if entry.logger == "jepsen.util" && is_operation(entry.message) => {
                    events.add(&entry)?
                }
                Some(entry) => {
                    events.note_phase(&entry);
                    if let Some(process) = entry.crashed_process() {
                        events.add_crash(&entry, process, &exception_message(lines.clone()))?;
                    }
                    let _ = writeln!(other_lines, "{}", entry.as_in_file());
                }
                None => other_lines.extend([line, "\n"]),
            }
        }

        let is_whole = operations > 0
            && events.is_recovering
            && [events.invocations, events.completions] == [operations; 2];
        (is_whole && history::file::read_edn(&events.history).is_ok()).then(|| StoreFiles {
            results: results.to_owned(),
            history: events.history,
            log: other_lines,
        })
    }
}

/// The first line of an entry of Jepsen's log.
struct Entry<'a> {
    level: &'a str,
    time: &'a str,
    thread: &'a str,
    logger: &'a str,
    message: &'a str,
}

impl<'a> Entry<'a> {
    fn parse(line: &'a str) -> Option<Entry<'a>> {
        let line = line.trim_start();
        if line.starts_with(|c: char| c.is_ascii_digit()) {
            Entry::from_file(line)
        } else {
            Entry::from_terminal(line)
        }
    }

    /// Parses `INFO [2026-11-22 10:56:18,638] jepsen worker 3 - jepsen.util MESSAGE`.
    fn from_terminal(line: &'a str) -> Option<Entry<'a>> {
        let (level, rest) = line.split_once(" [")?;
        let (time, rest) = rest.split_once("] ")?;
        let (thread, rest) = rest.split_once(" - ")?;
        let (logger, message) = rest.split_once(' ')?;
        Entry {
            level,
            time,
            thread,
            logger,
            message,
        }
        .validated()
    }

    /// Parses `2026-11-22 10:56:18,638{GMT} INFO [jepsen worker 3] jepsen.util: MESSAGE`.
    fn from_file(line: &'a str) -> Option<Entry<'a>> {
        let (time, rest) = line.split_once("{GMT}")?;
        let (level, rest) = rest.split_once('[')?;
        let (thread, rest) = rest.split_once("] ")?;
        let (logger, message) = rest.split_once(": ")?;
        Entry {
            level: level.trim(),
            time,
            thread,
            logger,
            message,
        }
        .validated()
    }

    fn validated(self) -> Option<Entry<'a>> {
        self.date_time().is_some().then_some(self)
    }

    fn date_time(&self) -> Option<DateTime> {
        self.time.parse().ok()
    }

    /// Returns N if this is the warning `Process N crashed`.
    fn crashed_process(&self) -> Option<&'a str> {
        let process = self
            .message
            .trim_end()
            .strip_prefix("Process ")?
            .strip_suffix(" crashed")?;
        (self.logger == "jepsen.generator.interpreter").then_some(process)
    }

    fn as_in_file(&self) -> String {
        let Entry {
            level,
            time,
            thread,
            logger,
            message,
        } = self;
        format!("{time}{{GMT}}\t{level}\t[{thread}] {logger}: {message}")
    }
}

/// Returns the message of the exception with which `lines` begin, without its class and its stack trace.
fn exception_message(lines: std::str::Lines<'_>) -> String {
    let is_message =
        |line: &&str| !line.trim_start().starts_with("at ") && Entry::parse(line).is_none();
    let report = lines.take_while(is_message).collect::<Vec<_>>().join("\n");
    report
        .split_once(": ")
        .map_or(report.as_str(), |(_, message)| message)
        .to_owned()
}

fn is_operation(message: &str) -> bool {
    let kind = message.split_whitespace().nth(1);
    matches!(kind, Some(":invoke" | ":ok" | ":fail" | ":info"))
}

/// The text of `history.edn`, as far as the log has been read.
#[derive(Default)]
struct Events {
    history: String,
    count: u64,
    /// Those of clients, which leaves out the nemesis.
    invocations: u64,
    completions: u64,
    /// The function and the value of the operation that each process has open.
    open: HashMap<String, String>,
    start: Option<DateTime>,
    latest_ns: i128,
    /// Whether the time limit is over, so that each further read is a final one.
    is_recovering: bool,
}

impl Events {
    fn note_phase(&mut self, entry: &Entry<'_>) {
        if entry.message.starts_with("Relative time begins now") {
            self.start = entry.date_time();
        }
        self.is_recovering |= entry.message.starts_with("Waiting for recovery");
    }

    /// Completes the open operation of `process`, whose client has thrown an exception with `message`.
    fn add_crash(&mut self, entry: &Entry<'_>, process: &str, message: &str) -> Option<()> {
        let Some(operation) = self.open.get(process) else {
            return Some(());
        };

        let error = Value::Str(format!("indeterminate: {message}"));
        let completion = format!("{process}\t:info\t{operation}\t{error}");
        self.add(&Entry {
            message: &completion,
            ..*entry
        })
    }

    /// Adds the event in `entry`, whose message is `PROCESS TYPE FUNCTION VALUE [ERROR]`. Returns `None` if it is cut off.
    fn add(&mut self, entry: &Entry<'_>) -> Option<()> {
        let (process, rest) = split_word(entry.message);
        let (kind, rest) = split_word(rest);
        let (function, rest) = split_word(rest);

        let is_nemesis = process == ":nemesis";
        let (value, error) = if is_nemesis {
            (rest.trim(), "")
        } else {
            split_value(rest)?
        };
        if !is_nemesis {
            self.invocations += u64::from(kind == ":invoke");
            self.completions += u64::from(kind != ":invoke");
            match kind {
                ":invoke" => self
                    .open
                    .insert(process.to_owned(), format!("{function}\t{value}")),
                _ => self.open.remove(process),
            };
        }

        // Two threads may log in another order than they have read the clock.
        let time = entry.date_time()?;
        let elapsed = time.duration_since(*self.start.get_or_insert(time));
        self.latest_ns = self.latest_ns.max(elapsed.as_nanos());

        let (index, time) = (self.count, self.latest_ns);
        let _ = write!(
            self.history,
            "{{:index {index}, :time {time}, :type {kind}, :process {process}, :f {function}, :value {value}"
        );
        if self.is_recovering && !is_nemesis {
            self.history.push_str(", :final? true");
        }
        if !error.is_empty() {
            let error = edn::parse(error).unwrap_or_else(|_| Value::Str(error.to_owned()));
            let _ = write!(self.history, ", :error {error}");
        }
        self.history.push_str("}\n");
        self.count += 1;
        Some(())
    }
}

fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

/// Splits the value of an operation from its error. A tab separates them, unless a terminal has turned it into spaces.
fn split_value(text: &str) -> Option<(&str, &str)> {
    let text = text.trim();
    let (value, error) = match text.split_once('\t') {
        Some(parts) => parts,
        None if text.starts_with(['[', '(']) => text.split_at(text.rfind([']', ')'])? + 1),
        None => split_word(text),
    };
    (!value.is_empty()).then(|| (value, error.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "\
INFO [2026-11-22 23:59:59,900] jepsen test runner - jepsen.core Relative time begins now
INFO [2026-11-22 23:59:59,950] jepsen worker 0 - jepsen.util 0\t:invoke\t:broadcast\t7
INFO [2026-11-23 00:00:00,010] jepsen worker 0 - jepsen.util 0\t:fail\t:broadcast\t7\t[:temporarily-unavailable \"busy\"]
INFO [2026-11-23 00:00:01,000] jepsen worker 0 - jepsen.generator.interpreter Waiting for recovery...
INFO [2026-11-23 00:00:11,000] jepsen worker 0 - jepsen.util 0\t:invoke\t:read\tnil
INFO [2026-11-23 00:00:11,002] jepsen worker 0 - jepsen.util 0\t:ok\t:read\t[1 2]
";

    const HISTORY: &str = "\
{:index 0, :time 50000000, :type :invoke, :process 0, :f :broadcast, :value 7}
{:index 1, :time 110000000, :type :fail, :process 0, :f :broadcast, :value 7, :error [:temporarily-unavailable \"busy\"]}
{:index 2, :time 11100000000, :type :invoke, :process 0, :f :read, :value nil, :final? true}
{:index 3, :time 11102000000, :type :ok, :process 0, :f :read, :value [1 2], :final? true}
";

    fn history(log: &str) -> Option<String> {
        StoreFiles::restore(log, "", 2).map(|files| files.history)
    }

    #[test]
    fn both_layouts_of_a_log_give_its_history() {
        let in_file: Vec<String> = (LOG.lines())
            .map(|line| Entry::parse(line).unwrap().as_in_file())
            .collect();

        for log in [
            LOG.to_owned(),
            LOG.replace('\t', "    "),
            in_file.join("\n"),
        ] {
            assert_eq!(history(&log).as_deref(), Some(HISTORY), "{log}");
        }
    }

    #[test]
    fn a_log_that_lacks_any_operation_gives_none() {
        for line in LOG.lines().skip(1) {
            assert_eq!(history(&LOG.replace(line, "...")), None, "{line}");
        }
        assert_eq!(history(&LOG.replace("[1 2]", "[1 …")), None);
    }
}
