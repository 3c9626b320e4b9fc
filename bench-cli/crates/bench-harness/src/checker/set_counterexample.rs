//! Builds the counterexample for a value that a set workload lost.

use std::fmt::Display;

use rustc_hash::FxHashSet;

use super::counterexample::{Counterexample, Diagram, ValueRow, WitnessOp, list};
use super::set_full::SetFull;
use super::validity::Validity;
use crate::function::Function;
use crate::history::{Element, History, Op, OpType, OpValue};
use crate::json;
use crate::plural::count;

/// A node's last successful read.
struct LastRead {
    node: String,
    index: u32,
    values: Vec<Element>,
}

/// Explains the first lost value, if there is one.
pub(super) fn first_lost(history: &History, set: &SetFull) -> Option<Counterexample> {
    if set.validity == Validity::Valid {
        return None;
    }
    // A node may drop a value that was neither acknowledged nor returned by a read.
    let known = super::known_to_clients(history);
    let missing = set.lost.iter().chain(&set.never_read).copied();
    let missing: Vec<Element> = missing.filter(|value| known.contains(value)).collect();
    explain(history, &missing, !set.lost.is_empty())
}

/// Explains the first acknowledged value that a node's last read lacks, although Maelstrom's checker may accept that.
/// Passes over a value unless it `counts`.
pub fn missing_at_the_end(
    history: &History,
    counts: impl Fn(Element) -> bool,
) -> Option<Counterexample> {
    let reads: Vec<FxHashSet<Element>> = last_reads(history)
        .into_iter()
        .map(|read| read.values.into_iter().collect())
        .collect();
    let missing: Vec<Element> = super::acknowledged(history)
        .filter(|value| reads.iter().any(|read| !read.contains(value)) && counts(*value))
        .collect();
    explain(history, &missing, false)
}

/// Explains the first of the `missing` values. Unless the checker has found it `is_lost`, a read must prove that.
fn explain(history: &History, missing: &[Element], is_lost: bool) -> Option<Counterexample> {
    let &value = missing.first()?;
    let named = history.edn(value).to_string();
    let reads = last_reads(history);
    let (having, mut lacking): (Vec<&LastRead>, Vec<&LastRead>) =
        reads.iter().partition(|read| read.values.contains(&value));
    if lacking.is_empty() {
        // Every node's last read contains the value, or no read succeeded at all. `never_successful` reports
        // the second case.
        return None;
    }
    let names = |reads: &[&LastRead]| list(reads.iter().map(|read| &read.node));
    let events = || (0..).zip(history.events());
    let adds = || events().filter(|(_, event)| event.value == OpValue::Element(value));
    let (index, added) = adds().max_by_key(|(_, event)| event.kind == OpType::Ok)?;
    if !is_lost
        && lacking
            .iter()
            .all(|read| history.event(read.index).invocation < index)
    {
        // Every read that lacks the value began before the value was added, so none of them proves a loss.
        return None;
    }
    // A node whose last successful read ended before the value was sent may well have it.
    let is_evidence = |read: &&LastRead| history.event(read.index).time >= history.began(index);
    if lacking.iter().any(is_evidence) {
        lacking.retain(is_evidence);
    }
    let origin = history.node_of(added.process);
    let add = WitnessOp::new(
        history,
        index,
        format!("{} {named}", added.function.name()),
        "ok",
    );
    let read = |read: &&LastRead, what: &str| {
        WitnessOp::new(
            history,
            read.index,
            "read",
            format!("{}, {what} {named}", count(read.values.len(), "value")),
        )
    };
    let name = match () {
        () if added.kind != OpType::Ok => "lost-after-a-read",
        () if having.is_empty() && lacking.iter().any(|read| read.node == origin) => {
            "lost-at-its-origin"
        }
        () if having.iter().all(|read| read.node == origin) => "lost-elsewhere",
        () => "lost-by-some",
    };
    let details: [(&str, &dyn Display); 4] = [
        ("node", &origin),
        ("value", &named),
        ("lacking", &names(&lacking)),
        ("having", &names(&having)),
    ];
    let lacked = lacking
        .iter()
        .take(2)
        .map(|lacking| read(lacking, "without"));
    let had = having.iter().take(1).map(|having| read(having, "with"));
    let witnesses = std::iter::once(add).chain(lacked).chain(had).collect();
    // The chart of stable latencies marks the same values.
    let lost_count = match super::missed_by_final_reads(history).len() {
        0 => missing.len(),
        missed => missed,
    };
    Some(Counterexample {
        others: lost_count - 1,
        failing: Some(lacking[0].index),
        picture: picture(history, missing, &reads),
        subjects: vec![json::from_edn(&history.edn(value))],
        lacking: lacking.iter().map(|read| read.index).collect(),
        ..Counterexample::new(name, &details, witnesses)
    })
}

/// Returns the successful read that each node began last, in node order.
fn last_reads(history: &History) -> Vec<LastRead> {
    let mut reads: Vec<LastRead> = Vec::new();
    let is_read =
        |(_, event): &(u32, &Op)| event.kind == OpType::Ok && event.function == Function::Read;
    let mut all: Vec<(u32, &Op)> = (0..).zip(history.events()).filter(is_read).collect();
    all.sort_by_key(|(_, event)| event.invocation);
    for (index, event) in all.into_iter().rev() {
        let node = history.node_of(event.process);
        if reads.iter().all(|read| read.node != node) {
            let values = if let OpValue::Read(read) = event.value {
                history.values(read)
            } else {
                &[]
            };
            reads.push(LastRead {
                node: node.into_owned(),
                index,
                values: values.to_vec(),
            });
        }
    }
    let position = |read: &LastRead| history.node_named(&read.node);
    reads.sort_by(|one, other| (position(one), &one.node).cmp(&(position(other), &other.node)));
    reads
}

/// Builds a table of which node lacks which of the first few missing values.
fn picture(history: &History, missing: &[Element], reads: &[LastRead]) -> Diagram {
    const SHOWN: usize = 8;
    let missing = &missing[..missing.len().min(SHOWN)];
    let row = |read: &LastRead| {
        let cell = |value| {
            if read.values.contains(value) {
                ("✓", false)
            } else {
                ("missing", true)
            }
        };
        let values = missing
            .iter()
            .map(cell)
            .map(|(text, is_missing)| (text.to_owned(), is_missing));
        ValueRow {
            name: read.node.clone(),
            values: values.collect(),
        }
    };
    let values = missing
        .iter()
        .map(|&value| (history.edn(value).to_string(), false))
        .collect();
    let header = ValueRow {
        name: "value".to_owned(),
        values,
    };
    Diagram::Rows(
        std::iter::once(header)
            .chain(reads.iter().map(row))
            .collect(),
    )
}
