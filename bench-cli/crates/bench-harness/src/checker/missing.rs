//! Describes which nodes lack which broadcast values at the end of a run.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use crate::function::Function;
use crate::history::{Element, History, Op, OpType, OpValue, Process};
use crate::plural::count;
use crate::settings::WorkloadKind;

/// The maximum numbers of values and of nodes to list.
const SHOWN_VALUES: usize = 5;
const SHOWN_NODES: usize = 2;

/// Describes which values the nodes lacked in their final reads, and when those values were broadcast.
/// Returns `None` if no node lacked a value, or if there were no final reads.
///
/// A value is considered only if it was acknowledged or appears in some final read. `clients` and `nodes` are
/// the numbers of clients and nodes; process `p` talks to node `p % clients % nodes`.
pub fn missing_values(history: &History, clients: usize, nodes: usize) -> Option<String> {
    let mut seen: BTreeMap<usize, (Process, FxHashSet<Element>)> = BTreeMap::new();
    for event in final_reads(history, clients) {
        let Process::Client(process) = event.process else {
            continue;
        };
        let (_, values) = seen
            .entry(process as usize % clients.max(1) % nodes.max(1))
            .or_insert_with(|| (event.process, FxHashSet::default()));
        if let OpValue::Read(read) = event.value {
            values.extend(history.values(read));
        }
    }
    let known: FxHashSet<Element> = super::acknowledged(history)
        .chain(seen.values().flat_map(|(_, own)| own).copied())
        .collect();
    let broadcasts: Vec<(u64, Element)> = history
        .events()
        .iter()
        .filter_map(|event| match event.value {
            OpValue::Element(value) if event.kind == OpType::Invoke => Some((event.time, value)),
            _ => None,
        })
        .filter(|(_, value)| known.contains(value))
        .collect();
    // For each node, the indices in `broadcasts` of the values that it lacks.
    let lacked = |own: &FxHashSet<Element>| -> Vec<usize> {
        (0..broadcasts.len())
            .filter(|&position| !own.contains(&broadcasts[position].1))
            .collect()
    };
    let mut gaps: Vec<(_, Vec<usize>)> = seen
        .values()
        .map(|(client, own)| (history.node_of(*client), lacked(own)))
        .collect();
    gaps.retain(|(_, lacked)| !lacked.is_empty());
    gaps.sort_by_key(|(_, lacked)| Reverse(lacked.len()));
    let shown = gaps.iter().take(SHOWN_NODES).map(|(node, lacked)| {
        let seconds = |position: usize| format!("{:.1}", broadcasts[position].0 as f64 / 1e9);
        let (first, last) = (lacked[0], lacked[lacked.len() - 1]);
        let when = match (seconds(first), seconds(last)) {
            (first, last) if first == last => format!("at {first} s"),
            (first, _) if last + 1 == broadcasts.len() => format!("from {first} s on"),
            (first, last) => format!("from {first} to {last} s"),
        };
        let values = lacked
            .iter()
            .take(SHOWN_VALUES)
            .map(|&position| history.edn(broadcasts[position].1).to_string());
        let more = (lacked.len() > SHOWN_VALUES).then(|| "…".to_owned());
        let values = values.chain(more).collect::<Vec<_>>().join(", ");
        let all = count(broadcasts.len(), "value");
        let noun = if lacked.len() == 1 { "value" } else { "values" };
        format!(
            "{node} lacks {} of {all}, broadcast {when} ({noun} {values})",
            lacked.len()
        )
    });
    let others = match gaps.len().saturating_sub(SHOWN_NODES) {
        0 => None,
        1 => Some("1 other node lacks values, too".to_owned()),
        others => Some(format!("{others} other nodes lack values, too")),
    };
    let sentences: Vec<String> = shown.chain(others).collect();
    (!sentences.is_empty()).then(|| sentences.join("; "))
}

/// Returns the values that were acknowledged or read, but that some node lacked in its final reads.
///
/// Maelstrom's checker calls such a value lost only if the very last read of the run lacks it, and otherwise stable.
pub fn missed_by_final_reads(history: &History) -> FxHashSet<Element> {
    let mut by_node: FxHashMap<_, FxHashSet<Element>> = FxHashMap::default();
    for event in final_reads(history, history.clients()) {
        let values = by_node.entry(history.node_of(event.process)).or_default();
        if let OpValue::Read(read) = event.value {
            values.extend(history.values(read));
        }
    }

    // A read may also return a value that no client has added, and no node needs to have that one.
    let known = super::known_to_clients(history);
    let added = history
        .events()
        .iter()
        .filter_map(|event| match event.value {
            OpValue::Element(value) if known.contains(&value) => Some(value),
            _ => None,
        });
    added
        .filter(|value| by_node.values().any(|values| !values.contains(value)))
        .collect()
}

/// Iterates over the successful final reads. Maelstrom does not mark those of `g-set`: they are the last
/// invocation of each client.
fn final_reads(history: &History, clients: usize) -> impl Iterator<Item = &Op> {
    let invocations = (0..history.events().len() as u32).rev().filter(|&index| {
        let event = history.event(index);
        event.kind == OpType::Invoke && event.process != Process::Nemesis
    });
    let is_unmarked = history.workload() == WorkloadKind::GSet;
    let first = is_unmarked
        .then(|| invocations.take(clients).last())
        .flatten()
        .unwrap_or(u32::MAX);
    history.events().iter().filter(move |event| {
        event.kind == OpType::Ok
            && event.function == Function::Read
            && (event.is_final || event.invocation >= first)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history;

    /// Builds a history in which the values 0, 1, … are broadcast a second apart. `finals` lists the result
    /// of each process's final read.
    fn history(values: usize, finals: &[&[usize]]) -> History {
        let mut text = String::new();
        let mut index = 0;
        let mut line = |time: usize,
                        kind: &str,
                        process: usize,
                        function: &str,
                        value: &str,
                        more: &str| {
            text.push_str(&format!(
                "{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{function}, :value {value}{more}}}\n"
            ));
            index += 1;
        };
        for value in 0..values {
            let shown = value.to_string();
            line(value * 1_000_000_000, "invoke", 0, "broadcast", &shown, "");
            line(value * 1_000_000_000 + 1, "ok", 0, "broadcast", &shown, "");
        }
        for (process, values) in finals.iter().enumerate() {
            let values: Vec<String> = values.iter().map(usize::to_string).collect();
            line(
                100_000_000_000,
                "invoke",
                process,
                "read",
                "nil",
                ", :final? true",
            );
            line(
                100_000_000_001,
                "ok",
                process,
                "read",
                &format!("[{}]", values.join(" ")),
                ", :final? true",
            );
        }
        let mut history = history::file::read_edn(&text).unwrap();
        // Without `--node-count`, Maelstrom's names begin at n1.
        history.set_nodes(&["n1", "n2", "n3", "n4"].map(str::to_owned), 4);
        history
    }

    #[test]
    fn the_nodes_that_lack_values_are_named_with_the_times() {
        let all: Vec<usize> = (0..10).collect();
        let said =
            |finals: &[&[usize]]| missing_values(&history(10, finals), finals.len(), finals.len());
        assert_eq!(said(&[&all, &all]), None);
        assert_eq!(said(&[]), None);
        assert_eq!(
            said(&[&all, &all[..7]]).unwrap(),
            "n2 lacks 3 of 10 values, broadcast from 7.0 s on (values 7, 8, 9)"
        );
        assert_eq!(
            said(&[&all, &[0, 1, 4, 5, 6, 7, 8, 9]]).unwrap(),
            "n2 lacks 2 of 10 values, broadcast from 2.0 to 3.0 s (values 2, 3)"
        );
        let without = |missing: usize| {
            all.iter()
                .copied()
                .filter(|&value| value != missing)
                .collect::<Vec<_>>()
        };
        for (missing, when) in [(2, "2.0 s (value 2)"), (9, "9.0 s (value 9)")] {
            assert_eq!(
                said(&[&all, &without(missing)]).unwrap(),
                format!("n2 lacks 1 of 10 values, broadcast at {when}")
            );
        }
        assert_eq!(
            said(&[&all[..9], &[], &all[..1], &all[..9]]).unwrap(),
            "n2 lacks 10 of 10 values, broadcast from 0.0 s on (values 0, 1, 2, 3, 4, …); \
             n3 lacks 9 of 10 values, broadcast from 1.0 s on (values 1, 2, 3, 4, 5, …); 2 other nodes lack values, too"
        );
    }

    #[test]
    fn a_crashed_client_asks_the_same_node_under_another_number() {
        let all: Vec<usize> = (0..3).collect();
        let finals: [&[usize]; 4] = [&all, &all, &all, &all[..2]];
        // Processes 2 and 3 are clients 0 and 1 after a crash.
        let said = missing_values(&history(3, &finals), 2, 2);
        assert_eq!(said, None, "an earlier read had all");
        let finals: [&[usize]; 4] = [&all, &all[..2], &all, &all[..2]];
        assert!(
            missing_values(&history(3, &finals), 2, 2)
                .unwrap()
                .starts_with("n2 lacks 1 of 3 values")
        );
    }

    #[test]
    fn a_value_is_missed_whichever_node_lacks_it() {
        let all = [0, 1, 2];
        let missed = |finals: &[&[usize]]| missed_by_final_reads(&history(3, finals)).len();

        assert_eq!(missed(&[&[0], &all]), 2);
        assert_eq!(missed(&[&[0, 1], &[1, 2], &all]), 2);
        assert_eq!(missed(&[&all, &all]), 0);
        assert_eq!(missed(&[&all, &[0, 1, 2, 9]]), 0, "nobody has added 9");
        // Process 4 asks the same node as process 0.
        assert_eq!(missed(&[&[0], &all, &all, &all, &all]), 0);
    }

    #[test]
    fn a_counterexample_counts_the_losses_that_maelstrom_overlooks() {
        let history = history(4, &[&[0], &[0, 1, 2]]);
        let result = crate::checker::WorkloadResult::of_set(&history);

        assert_eq!(result.set.expect("a set").lost.len(), 1);
        assert_eq!(result.stories[0].more(), "2 more of this type.");
    }
}
