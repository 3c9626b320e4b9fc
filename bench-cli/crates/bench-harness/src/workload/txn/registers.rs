//! Elle's rules for read-write registers that `adya` lacks.

use std::collections::{BTreeMap, BTreeSet};

use adya::history::{Id, Mop, Op, OpType, ReadValue, Scalar};
use serde_json::json;

/// The interned ID of `nil`, which is the first value interned for each history.
pub(super) const NIL: Id = 0;

/// Returns a transaction's external reads as `(key, value)`: those that are its first access to their key.
fn reads(op: &Op) -> impl Iterator<Item = (Id, Id)> {
    op.value
        .iter()
        .enumerate()
        .filter_map(|(position, mop)| match mop {
            _ if op.value[..position]
                .iter()
                .any(|earlier| earlier.key() == mop.key()) =>
            {
                None
            }
            Mop::Read {
                key,
                value: ReadValue::Scalar(value),
            } => Some((*key, *value)),
            Mop::Read { key, .. } => Some((*key, NIL)),
            _ => None,
        })
}

/// Returns a transaction's external writes as `(key, value)`: its last write to each key.
fn writes(op: &Op) -> impl Iterator<Item = (Id, Id)> {
    op.value.iter().enumerate().filter_map(|(position, mop)| {
        let Mop::Write { key, value } = mop else {
            return None;
        };
        let is_later = |mop: &Mop| matches!(mop, Mop::Write { key: other, .. } if other == key);
        (!op.value[position + 1..].iter().any(is_later)).then_some((*key, *value))
    })
}

fn is_done(op: &&Op) -> bool {
    op.kind == OpType::Ok
}

/// Returns each `(key, value)` that several transactions wrote, with their indices in `history.ops`. Clients
/// never request a write twice, so this means that a reply differs from its request.
fn repeated_writes(history: &adya::History) -> BTreeMap<(Id, Id), Vec<usize>> {
    let mut writers: BTreeMap<(Id, Id), Vec<usize>> = BTreeMap::new();
    for (number, op) in history.ops.iter().enumerate().filter(|(_, op)| is_done(op)) {
        writes(op).for_each(|write| writers.entry(write).or_default().push(number));
    }
    writers.retain(|_, writers| writers.len() > 1);
    writers
}

/// Finds the first read of a value that several transactions wrote, as `(history index, key, value)`. Elle
/// gives up at such a read, since it may depend on any of the writers.
pub(super) fn ambiguous_read(history: &adya::History) -> Option<(u32, Id, Id)> {
    let repeated = repeated_writes(history);
    history.ops.iter().filter(is_done).find_map(|op| {
        let (key, value) = reads(op).find(|read| repeated.contains_key(read))?;
        Some((op.index as u32, key, value))
    })
}

/// Renames values that several transactions wrote but none read, so that every write is unique. Elle accepts
/// a history with such duplicates, but `adya` would refuse it.
///
/// As in Elle, each of the writes is ordered after every value that any of the writers read from the
/// register.
pub(super) fn disambiguate_writes(history: &mut adya::History) {
    for ((key, value), writers) in repeated_writes(history) {
        let read = |number: &usize| reads(&history.ops[*number]).find(|(other, _)| *other == key);
        let read: Vec<Option<(Id, Id)>> = writers.iter().map(read).collect();
        let earlier: BTreeSet<(Id, Id)> = read.iter().flatten().copied().collect();
        for (writer, own) in writers.into_iter().zip(read) {
            rename(history, writer, (key, value));
            let others = earlier
                .iter()
                .filter(|other| other.1 != NIL && Some(**other) != own);
            others.for_each(|other| put_after(history, writer, *other));
        }
    }
}

/// Replaces the value of a transaction's last write to a key with a unique string. The transaction's later
/// reads of that value are updated to match.
fn rename(history: &mut adya::History, writer: usize, write: (Id, Id)) {
    let name = format!(
        "{} of T{}",
        history.show(write.1),
        history.ops[writer].index
    );
    let new = history.interner.intern(Scalar::Str(name));
    let mops = &mut history.ops[writer].value;
    let last = mops
        .iter()
        .rposition(|mop| matches!(mop, Mop::Write { key, .. } if *key == write.0));
    for mop in &mut mops[last.unwrap_or_default()..] {
        match mop {
            Mop::Write { key, value }
            | Mop::Read {
                key,
                value: ReadValue::Scalar(value),
            } if (*key, *value) == write => {
                *value = new;
            }
            _ => {}
        }
    }
}

/// Orders `writer` after the transactions that read or wrote the `(key, value)` in `earlier`, by adding a
/// synthetic register that only they access.
fn put_after(history: &mut adya::History, writer: usize, earlier: (Id, Id)) {
    let [register, value] = [earlier.0, earlier.1].map(|id| history.show(id));
    let name = format!("{register} of T{} after {value}", history.ops[writer].index);
    let key = history.interner.intern(Scalar::Str(name));
    let read = Mop::Read {
        key,
        value: ReadValue::Scalar(earlier.1),
    };
    let write = |value| Mop::Write { key, value };
    for op in history.ops.iter_mut().filter(|op| is_done(&&**op)) {
        let (is_read, is_written) = (
            reads(op).any(|read| read == earlier),
            writes(op).any(|write| write == earlier),
        );
        op.value.extend(is_read.then(|| read.clone()));
        op.value.extend(is_written.then(|| write(earlier.1)));
    }
    history.ops[writer].value.extend([read, write(key)]);
}

/// Finds transactions that read a value before writing it themselves. These are cycles of length one, which
/// `adya` does not look for.
pub(super) fn reads_of_later_writes(history: &adya::History) -> Vec<adya::Anomaly> {
    let mut found = Vec::new();
    for op in history.ops.iter().filter(is_done) {
        let own = |read: &(Id, Id)| writes(op).any(|write| write == *read);
        for (key, value) in reads(op).filter(|read| read.1 != NIL && own(read)) {
            let (index, key, value) = (op.index, history.show(key), history.show(value));
            let why = format!("T{index} read key {key} = {value}, which it wrote later itself");
            let detail = json!({"steps": [{"from": index, "to": index, "rel": "wr", "why": why}]});
            found.push(adya::Anomaly::new("G1c", vec![index], why, detail));
        }
    }
    found
}
