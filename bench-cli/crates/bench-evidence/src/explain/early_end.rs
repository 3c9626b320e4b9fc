//! Recognises runs that ended while a value was still spreading, so that it only appears to be lost.
//!
//! A value is still spreading if a message is bringing it to a node that lacks it. It is also still spreading if it is not
//! yet twice as old as the slowest value was when it reached a node, unless later values of its origin have overtaken it.

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::{Counterexample, list};
use bench_harness::checker::{self, Report};
use bench_harness::history::{Element, History, OpType, OpValue};
use bench_harness::json;
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::settings::Settings;
use rustc_hash::{FxHashMap, FxHashSet};

use super::fields::{HasValue, ValueFields};
use crate::causes::gap;
use crate::store::journal::{Journal, plain};

/// The kind of counterexample for a run that ended while a value was still spreading.
pub(crate) const TOO_SHORT: &str = "run-too-short";

/// The same after the whole recovery of a challenge, which is the node's fault.
const TOO_SLOW: &str = "spreads-too-slowly";

/// Returns the checker's counterexamples, in which a value that was still spreading is not called lost.
pub fn anomalies(
    history: &History,
    report: &Report,
    journal: Option<&Journal>,
) -> Vec<Counterexample> {
    let stories = report.workload.stories.iter().cloned();
    stories
        .map(|story| late_or_lost(history, journal, story))
        .collect()
}

/// Explains a value that a final read lacks, in the same words, where the checker has not noticed it.
pub(crate) fn missing_at_the_end(
    history: &History,
    journal: Option<&Journal>,
) -> Option<Counterexample> {
    checker::missing_at_the_end(history, |_| true)
        .map(|first| late_or_lost(history, journal, first))
}

/// Keeps a counterexample unless its value was still spreading. Then turns to a value that was lost, if there is one.
fn late_or_lost(
    history: &History,
    journal: Option<&Journal>,
    counterexample: Counterexample,
) -> Counterexample {
    // More time would not have helped a node that answered no final read.
    let is_final = |&read: &u32| history.event(read).is_final;
    if counterexample.lacking.is_empty() || !counterexample.lacking.iter().all(is_final) {
        return counterexample;
    }
    let add = counterexample.moments[0].operation;
    let OpValue::Element(value) = history.event(add).value else {
        return counterexample;
    };
    let travels = Travels::of(history, journal.filter(|journal| journal.is_complete()));
    if !travels.is_spreading(value) {
        return counterexample;
    }
    if let Some(lost) = checker::missing_at_the_end(history, |other| !travels.is_spreading(other)) {
        return lost;
    }

    let lacking = counterexample.lacking.iter();
    let words = Counterexample::new(
        if has_whole_recovery(history) {
            TOO_SLOW
        } else {
            TOO_SHORT
        },
        &[
            ("node", &history.node_at(add)),
            ("value", &counterexample.subjects[0]),
            ("lacking", &list(lacking.map(|&read| history.node_at(read)))),
        ],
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

/// When a value reached a node. Reads give a range, and a message gives the moment.
#[derive(Clone, Copy)]
struct Arrival {
    earliest: u64,
    latest: u64,
}

/// How the values of a run have spread.
struct Travels {
    added: FxHashMap<Element, u64>,
    arrivals: FxHashMap<(Element, NodeId), Arrival>,
    final_reads: FxHashMap<NodeId, (u64, FxHashSet<Element>)>,
    overtaken: FxHashSet<Element>,
    /// The longest that a value took to reach a node while no fault held it up.
    longest: u64,
}

impl Travels {
    fn of(history: &History, journal: Option<&Journal>) -> Travels {
        let mut travels = Travels {
            added: FxHashMap::default(),
            arrivals: FxHashMap::default(),
            final_reads: FxHashMap::default(),
            overtaken: gap::overtaken(history).map(|(_, value)| value).collect(),
            longest: 0,
        };
        travels.add_operations(history);
        if let Some(journal) = journal {
            travels.add_messages(history, journal);
        }

        let faults = timeline::periods(history);
        let unhindered = travels.arrivals.iter().filter_map(|((value, _), at)| {
            let added = *travels.added.get(value)?;
            let mut faults = faults.iter();
            (!faults.any(|fault| fault.began < at.earliest && added < fault.ended))
                .then(|| at.earliest.saturating_sub(added))
        });
        travels.longest = unhindered.max().unwrap_or(0);
        travels
    }

    fn add_operations(&mut self, history: &History) {
        let mut last_reads: FxHashMap<NodeId, u64> = FxHashMap::default();
        for op in history.events() {
            let began = || history.began(op.invocation);
            let node = || history.node_named(&history.node_of(op.process));
            match (op.kind, &op.value) {
                (OpType::Invoke, &OpValue::Element(value)) => {
                    self.added.insert(value, op.time);
                }
                (OpType::Ok, &OpValue::Element(value)) => {
                    if let Some(node) = node() {
                        self.add_arrival(value, node, 0, op.time);
                    }
                }
                (OpType::Ok, &OpValue::Read(read)) => {
                    let Some(node) = node() else { continue };
                    let earliest = last_reads.insert(node, began()).unwrap_or(0);
                    for &value in history.values(read) {
                        self.add_arrival(value, node, earliest, op.time);
                    }
                    if op.is_final {
                        let values = history.values(read).iter().copied().collect();
                        self.final_reads.insert(node, (began(), values));
                    }
                }
                _ => {}
            }
        }
    }

    fn add_messages(&mut self, history: &History, journal: &Journal) {
        let text_of = |&value| (plain(&json::from_edn(&history.edn(value))), value);
        let values: FxHashMap<String, Element> = self.added.keys().map(text_of).collect();
        let fields = ValueFields::of(history, journal);
        for message in journal.messages() {
            let in_flight = message.lost.filter(|(_, why)| *why == Loss::Ended);
            let arrival = message.delivered.or(in_flight.map(|(at, _)| at));
            let (Address::Node(node), Some(at)) = (message.dest, arrival) else {
                continue;
            };
            for text in fields.values(message, HasValue::Yes) {
                if let Some(&value) = values.get(&text) {
                    self.add_arrival(value, node, at, at);
                }
            }
        }
    }

    /// Keeps the first sign that `node` has `value`.
    fn add_arrival(&mut self, value: Element, node: NodeId, earliest: u64, latest: u64) {
        let arrival = Arrival { earliest, latest };
        let known = self.arrivals.entry((value, node)).or_insert(arrival);
        if latest < known.latest {
            *known = arrival;
        }
    }

    fn is_spreading(&self, value: Element) -> bool {
        let arrival = |node: &NodeId| self.arrivals.get(&(value, *node));
        let lacking: Vec<(&NodeId, u64)> = (self.final_reads.iter())
            .filter(|(_, (_, values))| !values.contains(&value))
            .map(|(node, (began, _))| (node, *began))
            .collect();
        let end = lacking.iter().map(|(_, read)| *read).min();
        let (Some(end), Some(&added)) = (end, self.added.get(&value)) else {
            return false;
        };
        let has_dropped_it =
            |(node, read): &(&NodeId, u64)| arrival(node).is_some_and(|at| at.latest < *read);
        if lacking.iter().any(has_dropped_it) {
            return false;
        }
        if lacking.iter().any(|(node, _)| arrival(node).is_some()) {
            return true;
        }

        // Its own progress counts even if a fault has held it up.
        let own = self.final_reads.keys().filter_map(arrival);
        let own = own.map(|at| at.earliest.saturating_sub(added));
        let longest = own.fold(self.longest, u64::max);
        !self.overtaken.contains(&value) && end.saturating_sub(added) < 2 * longest
    }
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
        let report = verdict::check(&history, &Settings::default());
        anomalies(&history, &report, Some(&journal))[0]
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

    /// Names the anomaly of a history in which n0 gets 6 at 0.1 s, 7 at 1 s and 8 at 1.1 s, and n1 reads `values` at 2 s.
    /// Value 6 has reached n1 after `delay_ms`.
    fn anomaly_beside(delay_ms: u64, values: &str) -> String {
        let events = [
            (100, 0, "invoke", "broadcast", "6"),
            (100, 0, "ok", "broadcast", "6"),
            (100 + delay_ms, 1, "invoke", "read", "nil"),
            (100 + delay_ms, 1, "ok", "read", "[]"),
            (1000, 0, "invoke", "broadcast", "7"),
            (1000, 0, "ok", "broadcast", "7"),
            (1100, 0, "invoke", "broadcast", "8"),
            (1100, 0, "ok", "broadcast", "8"),
            (2000, 1, "invoke", "read", "nil, :final? true"),
            (2000, 1, "ok", "read", &format!("{values}, :final? true")),
            (2001, 0, "invoke", "read", "nil, :final? true"),
            (2001, 0, "ok", "read", "[6 7 8], :final? true"),
        ];
        let line = |(index, (ms, process, kind, function, value)): (
            usize,
            (u64, u32, &str, &str, &str),
        )| {
            let time = ms * 1_000_000;
            format!(
                "{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{function}, :value {value}}}\n"
            )
        };
        let text: String = events.into_iter().enumerate().map(line).collect();
        let mut history = history::file::read_edn(&text).expect("a history");
        history.set_nodes(&["n0", "n1"].map(str::to_owned), 2);
        let missing = missing_at_the_end(&history, None).expect("a missing value");
        format!("{} {}", missing.name(), missing.subjects[0])
    }

    #[test]
    fn a_value_is_late_if_another_one_took_about_as_long() {
        assert_eq!(anomaly_beside(800, "[6]"), "Run too short 7");
        assert_eq!(anomaly_beside(100, "[6]"), "Lost value 7");
    }

    #[test]
    fn an_overtaken_value_is_lost() {
        assert_eq!(anomaly_beside(800, "[6 8]"), "Lost value 7");
        assert_eq!(anomaly_beside(800, "[6 7]"), "Run too short 8");
    }
}
