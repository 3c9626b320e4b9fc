//! Recognises runs that ended while a value was still propagating, so that it only appears to be lost.

use std::collections::BTreeMap;

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::{Counterexample, list};
use bench_harness::history::{History, OpType};
use bench_harness::network::Loss;
use bench_harness::settings::Settings;

use super::fields::{HasValue, ValueFields};
use crate::store::journal::Journal;
use crate::store::journal::{Message, plain};

/// The kind of counterexample for a run that ended while a value was still propagating.
pub(crate) const TOO_SHORT: &str = "run-too-short";

/// The same after the whole recovery of a challenge, which is the node's fault.
const TOO_SLOW: &str = "spreads-too-slowly";

/// Relabels a counterexample if its value was still propagating when the run ended: as [`TOO_SHORT`], unless the run had
/// the whole recovery. Returns any other counterexample unchanged.
pub fn explain(
    history: &History,
    journal: &Journal,
    counterexample: Counterexample,
) -> Counterexample {
    if !is_propagating(history, journal, &counterexample) {
        return counterexample;
    }
    let name = |event: u32| history.node_at(event);
    let lacking = list(counterexample.lacking.iter().map(|&read| name(read)));
    let (node, value) = (
        name(counterexample.moments[0].operation),
        &counterexample.subjects[0],
    );
    let words = Counterexample::new(
        if has_whole_recovery(history) {
            TOO_SLOW
        } else {
            TOO_SHORT
        },
        &[("node", &node), ("value", value), ("lacking", &lacking)],
        Vec::new(),
    );
    Counterexample {
        kind: words.kind,
        headline: words.headline,
        advice: words.advice,
        ..counterexample
    }
}

fn has_whole_recovery(history: &History) -> bool {
    let events = history.events();
    let Some(first_final) = events.iter().position(|event| event.is_final) else {
        return false;
    };
    let last_before = events[..first_final]
        .iter()
        .rfind(|event| event.kind == OpType::Invoke);
    let recovery = Settings::default().recovery.as_nanos() as u64;
    last_before.is_some_and(|last| events[first_final].time.saturating_sub(last.time) >= recovery)
}

/// Returns whether a set's value was still propagating at the final reads of the nodes that lack it.
fn is_propagating(history: &History, journal: &Journal, counterexample: &Counterexample) -> bool {
    let last_reads: BTreeMap<NodeId, u64> = counterexample.lacking_nodes(history).collect();
    if counterexample
        .lacking
        .iter()
        .any(|&read| !history.event(read).is_final)
    {
        // One of these nodes answered no final read, so more time would not have helped.
        return false;
    }
    let (Some(&end), Some(added)) = (last_reads.values().min(), counterexample.moments.first())
    else {
        return false;
    };
    let added = history.began(added.operation);
    // The time at which the value first reached each node.
    let mut arrivals: BTreeMap<NodeId, u64> = BTreeMap::new();
    let fields = ValueFields::of(history, journal);
    let has_value = |message: &&Message| {
        counterexample
            .subjects
            .iter()
            .all(|value| fields.has(message, &plain(value)) == HasValue::Yes)
    };
    for message in journal.messages().iter().filter(has_value) {
        let in_flight = message
            .lost
            .filter(|(_, why)| *why == Loss::Ended)
            .map(|(at, _)| at);
        if let (Address::Node(dest), Some(at)) = (message.dest, message.delivered.or(in_flight)) {
            let first = arrivals.entry(dest).or_insert(at);
            *first = at.min(*first);
        }
    }
    if last_reads
        .iter()
        .any(|(node, read)| arrivals.get(node).is_some_and(|at| at < read))
    {
        // A node received the value before its final read and then lost it, so more time would not have
        // helped.
        return false;
    }
    let is_late = last_reads.keys().any(|node| arrivals.contains_key(node));
    // The value counts as still propagating if it reached a new node recently: in the last third of the time
    // between its addition and the first of these final reads.
    let progress = arrivals
        .values()
        .filter(|at| **at < end)
        .max()
        .copied()
        .unwrap_or(added);
    is_late || 3 * end.saturating_sub(progress) < end.saturating_sub(added)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bench_harness::{history, verdict};
    use node::Time;

    use super::*;

    fn anomaly(messages: &[(u32, u64, Option<u64>)], is_final: bool) -> String {
        anomaly_at(3000, messages, is_final)
    }

    /// Returns the anomaly's name for a history in which n0 gets 7 at 1 s and n2 lacks it at `end_ms`.
    ///
    /// `messages` carry the value: each is a receiver, a send time and a delivery time in milliseconds.
    /// `is_final` says whether the reads came after the recovery.
    fn anomaly_at(end_ms: u64, messages: &[(u32, u64, Option<u64>)], is_final: bool) -> String {
        const MS: u64 = 1_000_000;
        let line = |(index, (time, event)): (usize, &(u64, &str))| {
            format!("{{:index {index}, :time {}, {event}}}\n", time * MS)
        };
        let text: String = [
            (1000, ":type :invoke, :process 0, :f :broadcast, :value 7"),
            (1000, ":type :ok, :process 0, :f :broadcast, :value 7"),
            (
                end_ms,
                ":type :invoke, :process 0, :f :read, :value nil, :final? true",
            ),
            (
                end_ms,
                ":type :ok, :process 0, :f :read, :value [7], :final? true",
            ),
            (
                end_ms,
                ":type :invoke, :process 2, :f :read, :value nil, :final? true",
            ),
            (
                end_ms,
                ":type :ok, :process 2, :f :read, :value [], :final? true",
            ),
        ]
        .iter()
        .enumerate()
        .map(line)
        .collect();
        let text = if is_final {
            text
        } else {
            text.replace(", :final? true", "")
        };
        let mut history = history::file::read_edn(&text).expect("a history");
        history.set_nodes(&["n0", "n1", "n2"].map(str::to_owned), 3);
        let mut journal = Journal::default();
        let body = |number: usize| Arc::from(format!(r#"{{"msg_id":{number},"messages":[7]}}"#));
        for (number, &(dest, sent, delivered)) in messages.iter().enumerate() {
            if let Some(at) = delivered {
                let link = (Address::Node(NodeId(0)), Address::Node(NodeId(dest)));
                journal.deliver(
                    link,
                    [sent, at].map(|ms| Time::from_nanos(ms * MS)).into(),
                    body(number),
                    None,
                );
            }
        }
        let mut counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        explain(&history, &journal, counterexamples.remove(0))
            .name()
            .to_owned()
    }

    #[test]
    fn a_value_that_still_spread_was_not_lost() {
        for (messages, expected) in [
            // The value reached n1 shortly before the end, or n2 shortly after the end.
            (&[(1, 2700, Some(2800))][..], "Run too short"),
            (&[(2, 2950, Some(3050))], "Run too short"),
            // The value stopped propagating, was never sent, was lost in transit, or was lost by n2.
            (&[(1, 1000, Some(1100))], "Lost value"),
            (&[], "Lost value"),
            (&[(2, 1000, None)], "Lost value"),
            (
                &[(2, 1000, Some(1100)), (1, 2700, Some(2800))],
                "Lost value",
            ),
        ] {
            assert_eq!(anomaly(messages, true), expected, "{messages:?}");
        }
        assert_eq!(
            anomaly(&[(2, 2950, Some(3050))], false),
            "Lost value",
            "n2 answered no read after the recovery"
        );
    }

    #[test]
    fn after_the_whole_recovery_the_node_is_to_blame() {
        assert_eq!(
            anomaly_at(10_900, &[(1, 10_000, Some(10_100))], true),
            "Run too short"
        );
        assert_eq!(
            anomaly_at(11_000, &[(1, 10_000, Some(10_100))], true),
            "Slow repair"
        );
    }
}
