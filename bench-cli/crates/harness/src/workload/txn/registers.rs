//! Registers, which show only their last value. Transactions are related by the values that others see.

use std::collections::{BTreeMap, BTreeSet};

use adya::history::{Id, Mop, Op, OpType, ReadValue, Scalar};
use serde_json::json;

/// The number of `nil`, which is the first value of each history.
pub(super) const NIL: Id = 0;

/// The registers that a transaction has read before it used them otherwise, and their values.
fn reads(op: &Op) -> impl Iterator<Item = (Id, Id)> {
    op.value.iter().enumerate().filter_map(|(place, mop)| match mop {
        _ if op.value[..place].iter().any(|earlier| earlier.key() == mop.key()) => None,
        Mop::Read { key, value: ReadValue::Scalar(value) } => Some((*key, *value)),
        Mop::Read { key, .. } => Some((*key, NIL)),
        _ => None,
    })
}

/// The registers that a transaction has written, and their last values.
fn writes(op: &Op) -> impl Iterator<Item = (Id, Id)> {
    op.value.iter().enumerate().filter_map(|(place, mop)| {
        let Mop::Write { key, value } = mop else { return None };
        let is_later = |mop: &Mop| matches!(mop, Mop::Write { key: other, .. } if other == key);
        (!op.value[place + 1..].iter().any(is_later)).then_some((*key, *value))
    })
}

fn is_done(op: &&Op) -> bool {
    op.kind == OpType::Ok
}

/// The values that several transactions have written to a register, with the numbers of these. Clients never
/// ask for that, so a reply differs from its request.
fn repeated_writes(history: &adya::History) -> BTreeMap<(Id, Id), Vec<usize>> {
    let mut writers: BTreeMap<(Id, Id), Vec<usize>> = BTreeMap::new();
    for (number, op) in history.ops.iter().enumerate().filter(|(_, op)| is_done(op)) {
        writes(op).for_each(|write| writers.entry(write).or_default().push(number));
    }
    writers.retain(|_, writers| writers.len() > 1);
    writers
}

/// The first read of a value that several transactions have written: its transaction, key and value. Elle
/// stops there, since the read may depend on any of them.
pub(super) fn ambiguous_read(history: &adya::History) -> Option<(u32, Id, Id)> {
    let repeated = repeated_writes(history);
    history.ops.iter().filter(is_done).find_map(|op| {
        let (key, value) = reads(op).find(|read| repeated.contains_key(read))?;
        Some((op.index as u32, key, value))
    })
}

/// Replaces values that several transactions have written, and that none has read, by different ones. `adya`
/// refuses a history with such values, and Elle checks it.
///
/// Elle takes each of the writes for later than what any of their transactions had read in the register.
pub(super) fn tell_writes_apart(history: &mut adya::History) {
    for ((key, value), writers) in repeated_writes(history) {
        let read = |number: &usize| reads(&history.ops[*number]).find(|(other, _)| *other == key);
        let read: Vec<Option<(Id, Id)>> = writers.iter().map(read).collect();
        let earlier: BTreeSet<(Id, Id)> = read.iter().flatten().copied().collect();
        for (writer, own) in writers.into_iter().zip(read) {
            rename(history, writer, (key, value));
            let others = earlier.iter().filter(|other| other.1 != NIL && Some(**other) != own);
            others.for_each(|other| put_after(history, writer, *other));
        }
    }
}

/// Gives the last value that a transaction has written to a register a name that no other value has.
fn rename(history: &mut adya::History, writer: usize, write: (Id, Id)) {
    let name = format!("{} of T{}", history.show(write.1), history.ops[writer].index);
    let new = history.interner.intern(Scalar::Str(name));
    let mops = &mut history.ops[writer].value;
    let last = mops.iter().rposition(|mop| matches!(mop, Mop::Write { key, .. } if *key == write.0));
    for mop in &mut mops[last.unwrap_or_default()..] {
        match mop {
            Mop::Write { key, value } | Mop::Read { key, value: ReadValue::Scalar(value) }
                if (*key, *value) == write =>
            {
                *value = new;
            }
            _ => {}
        }
    }
}

/// Puts a transaction after those that have read or written a value, by means of a register that only they
/// use.
fn put_after(history: &mut adya::History, writer: usize, earlier: (Id, Id)) {
    let [register, value] = [earlier.0, earlier.1].map(|id| history.show(id));
    let name = format!("{register} of T{} after {value}", history.ops[writer].index);
    let key = history.interner.intern(Scalar::Str(name));
    let read = Mop::Read { key, value: ReadValue::Scalar(earlier.1) };
    let write = |value| Mop::Write { key, value };
    for op in history.ops.iter_mut().filter(|op| is_done(&&**op)) {
        let (is_read, is_written) =
            (reads(op).any(|read| read == earlier), writes(op).any(|write| write == earlier));
        op.value.extend(is_read.then(|| read.clone()));
        op.value.extend(is_written.then(|| write(earlier.1)));
    }
    history.ops[writer].value.extend([read, write(key)]);
}

/// The transactions that read a value before they finally write it themselves: cycles of one, which `adya`
/// does not look for.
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
