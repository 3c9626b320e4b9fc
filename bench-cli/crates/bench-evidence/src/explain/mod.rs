//! Explains why a run failed, in a few lines for the terminal and in sections of the run's page.
//!
//! - [`text`] shows a checker's counterexample as a timeline. `messages`, `spread`, `performer` and
//!   `stale_read` add what the journal reveals, and `page` and `picture` render HTML.
//! - `focus` names what the run's page shows first.
//! - `fields` finds out which fields of the messages carry values, and `search` finds a value in them.
//! - [`diagnosis`] and [`failures`] describe failed operations and the nodes' own errors.
//! - `silence` finds nodes that stopped answering, and where their threads wait.
//! - [`early_end`] and [`retries`] recognise runs that were too short, and premature retransmissions.

pub mod diagnosis;
pub mod early_end;
pub mod failures;
pub(crate) mod fields;
mod focus;
pub(crate) mod goroutines;
mod messages;
mod page;
pub mod performer;
mod picture;
pub(crate) mod retries;
pub(crate) mod search;
pub mod silence;
pub(crate) mod spread;
mod stale_read;

use std::fmt::Write as _;

use bench_harness::checker::counterexample::{Counterexample, Diagram, WitnessOp, list, seconds};
use bench_harness::history::{History, OpType};
use bench_harness::nemesis::timeline;
use bench_harness::nemesis::timeline::FaultChange;
use bench_harness::network::Loss;
use bench_harness::settings::{Fault, WorkloadKind};

pub(crate) use self::focus::Focus;
pub(crate) use self::messages::advice;
pub(crate) use self::page::section;
use crate::output::{terminal, wrap};
use crate::store::journal::{Journal, Message};

/// The file in a run's directory that explains its anomalies.
pub const EXPLANATION_FILE: &str = "explanation.html";

/// Returns the width of an explanation: the terminal's, clamped to 40–80 columns, or 80 without a terminal.
pub fn width() -> usize {
    const WIDTH: usize = 80;
    terminal::columns().map_or(WIDTH, |columns| columns.clamp(WIDTH / 2, WIDTH))
}

/// The maximum number of lines that an explanation takes up on the terminal.
const MAX_LINES: usize = 15;

/// What a row of a proof stands for in a diagram of messages.
#[derive(Clone, Debug)]
pub(crate) enum Subject {
    /// The operation with this index in the history.
    Operation(u32),
    Message(Message),
}

/// A row in a counterexample's timeline: an operation, a message or a nemesis event.
#[derive(Default)]
struct TimelineRow {
    /// The start time, in nanoseconds since the run's operations began.
    began: u64,
    /// The end time. `None` for an operation that never completed, an undelivered message, or a nemesis
    /// event.
    ended: Option<u64>,
    who: String,
    what: String,
    answer: String,
    remark: String,
    /// `None` for a nemesis event.
    subject: Option<Subject>,
    /// Whether it is the fault that explains the anomaly.
    is_cause: bool,
}

impl TimelineRow {
    fn from_operation(history: &History, witness: &WitnessOp) -> TimelineRow {
        let event = history.event(witness.operation);
        let node = history
            .nodes()
            .first()
            .map(|_| format!(" → {}", history.node_of(event.process)));
        TimelineRow {
            is_cause: false,
            began: history.began(witness.operation),
            ended: (event.kind != OpType::Invoke).then_some(event.time),
            who: format!(
                "client {}{}",
                history.client_of(event.process),
                node.unwrap_or_default()
            ),
            what: witness.request.clone(),
            answer: witness.answer.clone(),
            remark: witness.remark.clone(),
            subject: Some(Subject::Operation(witness.operation)),
        }
    }

    fn from_fault(change: &FaultChange) -> TimelineRow {
        /// The nodes on one side of a partition are listed by name only if there are at most this many.
        const MAX_NAMED_NODES: usize = 4;
        let nodes = list(change.nodes.iter());
        let what = match (change.fault, change.begins, change.nodes.len()) {
            (Fault::Kill, true, _) => format!("{nodes} killed"),
            (Fault::Kill, false, _) => format!("{nodes} started again"),
            (Fault::Pause, true, _) => format!("{nodes} stopped"),
            (Fault::Pause, false, _) => "all nodes continue".to_owned(),
            (Fault::Partition, true, 0) => "the network is cut".to_owned(),
            (Fault::Partition, true, ..=MAX_NAMED_NODES) => {
                format!("the network is cut: {nodes} from the others")
            }
            (Fault::Partition, true, many) => {
                format!("the network is cut: {many} nodes from the others")
            }
            (Fault::Partition, false, _) => "the network is whole again".to_owned(),
        };
        TimelineRow {
            began: change.time,
            who: "fault".to_owned(),
            what,
            ..TimelineRow::default()
        }
    }

    /// Ranks the row for an explanation that lacks room: a fault below the other rows, and an operation with a remark
    /// above them.
    fn importance(&self) -> u8 {
        match (
            matches!(self.subject, Some(Subject::Message(_))),
            self.answer.is_empty(),
            self.remark.is_empty(),
        ) {
            _ if self.is_cause => 4,
            (false, true, true) => 0,
            (true, _, true) => 1,
            (false, _, true) => 2,
            (true, _, false) => 3,
            (false, _, false) => 4,
        }
    }

    fn time(&self) -> String {
        seconds(self.began)
    }
}

/// Returns rows for a counterexample's operations, and for the messages that show where a value was lost.
fn proofs(
    history: &History,
    counterexample: &Counterexample,
    journal: Option<&Journal>,
) -> Vec<TimelineRow> {
    let operations = counterexample
        .moments
        .iter()
        .map(|witness| TimelineRow::from_operation(history, witness));
    let messages = journal
        .into_iter()
        .flat_map(|journal| messages::last_ones(history, counterexample, journal));
    operations.chain(messages).collect()
}

/// Returns a counterexample's operations and messages, interleaved with the relevant nemesis events.
fn rows(
    history: &History,
    counterexample: &Counterexample,
    journal: Option<&Journal>,
) -> Vec<TimelineRow> {
    let mut rows = proofs(history, counterexample, journal);
    if counterexample.picture != Diagram::Cycle {
        rows.sort_by_key(|row| row.began);
    }
    let times = || rows.iter().map(|row| row.began);
    let (Some(first), Some(last)) = (times().min(), times().max()) else {
        return rows;
    };
    // Show only the faults that happened before the last row. If there is just one row, any later fault may
    // be the cause, so show those too.
    let last = if rows.len() > 1 { last } else { u64::MAX };
    let mut changes = timeline::changes(history);
    let cut =
        journal.and_then(|journal| cut_behind_loss(history, counterexample, journal, &changes));
    changes.retain(|change| change.time < last || Some(change.time) == cut);
    // Cuts that heal at the same moment leave no state in between.
    changes.reverse();
    changes.dedup_by(|change, later| {
        change.time == later.time
            && !later.begins
            && [change.fault, later.fault] == [Fault::Partition; 2]
    });
    changes.reverse();
    // The final recovery heals every kind of fault, even one that has already ended. Drop these redundant
    // events.
    changes.dedup_by(|change, earlier| {
        let is_covered = change.nodes.iter().all(|node| earlier.nodes.contains(node));
        !change.begins && !earlier.begins && change.fault == earlier.fault && is_covered
    });
    let before = changes.partition_point(|change| change.time < first);
    // Of the faults that began before the first row, start with the latest one that can still matter. A fault
    // matters if it is still active, or if it is a kill, which loses unsaved state. In a counter workload
    // every fault matters, because the sum depends on the whole history.
    let is_sum = matches!(
        history.workload(),
        WorkloadKind::GCounter | WorkloadKind::PnCounter
    );
    let counts = |&index: &usize| {
        changes[index].begins
            && (changes[index].fault == Fault::Kill || is_sum || index + 1 == before)
    };
    let is_cut = |change: &FaultChange| {
        change.fault == Fault::Partition && change.begins && Some(change.time) == cut
    };
    let start = (0..before)
        .rfind(counts)
        .unwrap_or(before)
        .min(changes.iter().position(is_cut).unwrap_or(before));
    for change in &changes[start..] {
        let fault = TimelineRow {
            is_cause: is_cut(change),
            ..TimelineRow::from_fault(change)
        };
        let index = rows
            .iter()
            .position(|row| row.began > fault.began)
            .unwrap_or(rows.len());
        rows.insert(index, fault);
    }
    rows
}

/// Returns when the partition began that has dropped the last message with a lost value.
fn cut_behind_loss(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
    changes: &[FaultChange],
) -> Option<u64> {
    let last = spread::last_messages(history, counterexample, journal)
        .into_iter()
        .next()?;
    let (dropped, _) = last
        .message
        .lost
        .filter(|(_, why)| *why == Loss::Partition)?;
    let cut = changes.iter().rfind(|change| {
        change.fault == Fault::Partition && change.begins && change.time <= dropped
    })?;
    Some(cut.time)
}

/// Formats the first counterexample for the terminal in at most 15 lines, with advice and the names of the
/// other anomalies. Returns an empty string if there is no counterexample.
pub fn text(
    history: &History,
    counterexamples: &[Counterexample],
    journal: Option<&Journal>,
) -> String {
    let width = width();
    let Some((counterexample, others)) = counterexamples.split_first() else {
        return String::new();
    };
    let wrapped = |text: &str, indent: &str| -> Vec<String> {
        wrap::to_width(text, width.saturating_sub(indent.len()))
            .into_iter()
            .map(|line| format!("{indent}{line}"))
            .collect()
    };
    let mut lines = wrapped(&counterexample.headline, "");
    let mut end = wrapped(&messages::advice(history, counterexample, journal), "");
    let also = list(others.iter().map(|other| other.name().to_lowercase()));
    let also = if also.is_empty() {
        also
    } else {
        format!("Also found: {also}.")
    };
    let more = format!("{} {also}", counterexample.more());
    end.extend(
        wrapped(more.trim(), "")
            .into_iter()
            .filter(|line| !line.is_empty()),
    );
    let rows = rows(history, counterexample, journal);
    let widest = |text: fn(&TimelineRow) -> &str, most: usize| {
        // Rows without an answer, such as nemesis events, may overflow their columns.
        let operations = rows.iter().filter(|row| !row.answer.is_empty());
        operations
            .map(|row| text(row).chars().count())
            .filter(|width| *width <= most)
            .max()
            .unwrap_or(0)
    };
    let (who, what) = (widest(|row| &row.who, 40), widest(|row| &row.what, 40));
    let answer = widest(|row| &row.answer, 40);
    let lines_of = |row: &TimelineRow| {
        let mut lines = Vec::new();
        let mut line = format!("{:>10}  {:who$}", row.time(), row.who);
        for (text, room) in [
            (row.what.clone(), what),
            (row.answer.clone(), answer),
            (mark(&row.remark), 0),
        ] {
            if text.is_empty() {
                line = format!("{line:<0$}", line.chars().count() + 2 + room);
            } else if line.chars().count() + 2 + text.chars().count() <= width {
                let _ = write!(line, "  {text:room$}");
            } else {
                lines.push(line.trim_end().to_owned());
                let mut rest = wrapped(&text, &" ".repeat(12));
                line = rest.pop().unwrap_or_default();
                lines.extend(rest);
            }
        }
        lines.push(line.trim_end().to_owned());
        lines
    };
    let room = MAX_LINES.saturating_sub(lines.len() + end.len());
    let middle = abridged(
        rows.iter()
            .map(|row| (row.importance(), lines_of(row)))
            .collect(),
        room,
    );
    lines.extend(middle);
    lines.extend(end);
    lines.join("\n")
}

/// Fits rows, each with its importance and its lines, into `room` lines. Drops the least important rows first, and
/// of those the earliest. The last of the most important rows always stays.
fn abridged(mut rows: Vec<(u8, Vec<String>)>, room: usize) -> Vec<String> {
    let length =
        |rows: &[(u8, Vec<String>)]| rows.iter().map(|(_, lines)| lines.len()).sum::<usize>();
    let is_too_long = length(&rows) > room;
    while is_too_long && length(&rows) >= room && rows.len() > 1 {
        let least = (0..rows.len())
            .min_by_key(|&index| rows[index].0)
            .unwrap_or_default();
        rows.remove(least);
    }
    let mut lines: Vec<String> = rows.into_iter().flat_map(|(_, lines)| lines).collect();
    if is_too_long {
        lines.truncate(room.saturating_sub(1).max(2));
        lines.push("            …".to_owned());
    }
    lines
}

fn mark(remark: &str) -> String {
    if remark.is_empty() {
        String::new()
    } else {
        format!("← {remark}")
    }
}

#[cfg(test)]
pub(crate) mod tests;
