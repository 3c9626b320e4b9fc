//! Explains an anomaly by tracing the messages that carried the values involved in it.

use std::collections::BTreeMap;
use std::sync::Arc;

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::{Claim, Counterexample, FAILED_OPERATIONS, list};
use bench_harness::history::{Function, History, Op, OpType};
use bench_harness::plural::{count, were};
use bench_harness::settings::WorkloadKind;
use serde_json::Value as Json;

use super::search::Search;
use super::stale_read::StaleRead;
use super::{Subject, TimelineRow, performer, spread};
use crate::store::journal::{Journal, Message, plain};

/// The maximum length of a message excerpt, in characters.
const MAX_EXCERPT_CHARS: usize = 100;

/// Returns advice on a counterexample, including what the journal reveals about its cause.
pub(crate) fn advice(
    history: &History,
    counterexample: &Counterexample,
    journal: Option<&Journal>,
) -> String {
    // The messages between nodes say nothing about why a node has not served its client.
    let is_unserved =
        counterexample.claim() == Claim::Stuck || counterexample.kind == FAILED_OPERATIONS;
    let journal = match journal {
        Some(journal) if !is_unserved => journal,
        _ => return counterexample.advice.clone(),
    };
    let cause = match history.workload() {
        _ if !journal.is_complete() => None,
        WorkloadKind::Broadcast | WorkloadKind::GSet => {
            spread::in_words(history, counterexample, journal)
        }
        WorkloadKind::LinKv => performer::in_words(history, counterexample, journal),
        WorkloadKind::GCounter | WorkloadKind::PnCounter => {
            StaleRead::behind(history, counterexample, journal).map(|stale| stale.advice(history))
        }
        _ => performer::of_duplicate(history, counterexample, journal),
    };
    cause.unwrap_or_else(|| {
        let sent = in_words(history, counterexample, journal).unwrap_or_default();
        format!("{sent} {}", counterexample.advice)
            .trim()
            .to_owned()
    })
}

/// Describes which nodes received the counterexample's value, and from whom. Claims that a message was never
/// sent only if the journal is complete.
fn in_words(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
) -> Option<String> {
    let names = history.nodes();
    let what = match (history.workload(), &*counterexample.subjects) {
        _ if names.len() < 2 || counterexample.claim() == Claim::Propagating => return None,
        // These workloads need no messages between nodes.
        (WorkloadKind::Echo | WorkloadKind::UniqueIds, _) => return None,
        (WorkloadKind::Kafka, [log, value, ..]) => format!("message {value} of log {log}"),
        (_, [key, value]) => format!("value {value} of key {key}"),
        (WorkloadKind::GCounter | WorkloadKind::PnCounter, _) | (_, [_]) => String::new(),
        _ => return None,
    };
    if let WorkloadKind::GCounter | WorkloadKind::PnCounter = history.workload()
        && let Some(words) = refused_changes(history, journal)
    {
        return Some(words);
    }
    let is_between_nodes = |message: &&Message| matches!(message.dest, Address::Node(_));
    let all: Vec<&Message> = journal.messages().iter().filter(is_between_nodes).collect();
    if journal.is_complete() && all.is_empty() {
        let words = "The nodes sent each other nothing in the whole run.";
        return journal.messages().is_empty().then(|| words.to_owned());
    }
    if what.is_empty() {
        let lost = all
            .iter()
            .filter(|message| message.delivered.is_none())
            .count();
        return (lost > 0).then(|| {
            format!(
                "{lost} of {} between nodes {} not delivered.",
                count(all.len(), "message"),
                were(lost)
            )
        });
    }
    // For each node, find the first message that delivered the value to it. If none did, keep a message that
    // contained the value but was not delivered.
    let mut first: BTreeMap<NodeId, &Message> = BTreeMap::new();
    let time = |message: &Message| message.delivered.unwrap_or(u64::MAX);
    let everywhere = Search::in_all_fields(journal);
    for message in Search::without_counters(history, journal)
        .of_counterexample(history, counterexample)
        .filter(is_between_nodes)
    {
        let Address::Node(dest) = message.dest else {
            continue;
        };
        let earliest = first.entry(dest).or_insert(message);
        *earliest = std::cmp::min_by_key(*earliest, message, |message| time(message));
    }
    if first.is_empty() {
        let is_known = journal.is_complete() && !everywhere.mentions(&counterexample.subjects);
        return is_known.then(|| format!("No message has {what} in it."));
    }
    let name = |node: NodeId| names[node.index()].as_str();
    let mut arrived: Vec<(u64, String)> = Vec::new();
    let mut lost = Vec::new();
    for (&dest, message) in &first {
        let (src, dest) = (name(message.src), name(dest));
        match message.delivered {
            Some(at) => {
                arrived.push((at, format!("{dest} at {:.3} s from {src}", at as f64 / 1e9)))
            }
            None if everywhere
                .about(&counterexample.subjects)
                .any(|it| it.dest == message.dest && it.delivered.is_some()) => {}
            None => lost.push(format!("from {src} to {dest}")),
        }
    }
    arrived.sort_unstable();
    let never = (0..names.len() as u32).map(NodeId);
    // To say that a node never saw the value, check the whole run, including the messages that were sent
    // after the counterexample.
    let all: Vec<&Message> = everywhere.about(&counterexample.subjects).collect();
    let is_involved = |node: NodeId| {
        all.iter()
            .any(|it| it.src == node || it.dest == Address::Node(node))
    };
    let never = never.filter(|node| !is_involved(*node));
    let never: Vec<&str> = if journal.is_complete() {
        never.map(name).collect()
    } else {
        Vec::new()
    };
    let mut sentences = Vec::new();
    if !arrived.is_empty() {
        sentences.push(format!(
            "Nodes that got {what}: {}.",
            list(arrived.iter().map(|(_, text)| text))
        ));
    }
    if !lost.is_empty() {
        sentences.push(format!(
            "Sent and not delivered: {what} {}.",
            list(lost.iter())
        ));
    }
    if !never.is_empty() {
        sentences.push(format!("Nobody sent {what} to {}.", list(never.iter())));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Advises the user to retry rejected `cas` requests. Applies only if fewer `cas` requests succeeded than the
/// nodes acknowledged additions, which suggests that rejected updates were dropped.
fn refused_changes(history: &History, journal: &Journal) -> Option<String> {
    let changes = journal
        .messages()
        .iter()
        .filter(|message| message.body.contains("\"cas\""));
    let (done, refused): (Vec<&Message>, Vec<&Message>) = changes
        .filter(|message| message.reply.is_some())
        .partition(|message| {
            message
                .reply
                .as_ref()
                .is_some_and(|reply| reply.contains("cas_ok"))
        });
    let is_addition = |event: &&Op| event.function == Function::Add && event.kind == OpType::Ok;
    let additions = history.events().iter().filter(is_addition).count();
    (!refused.is_empty() && done.len() < additions).then(|| {
        format!(
            "{} refused {} of {} cas requests. Check that a node retries each one with the current value.",
            address(history.nodes(), refused[0].dest),
            refused.len(),
            refused.len() + done.len()
        )
    })
}

/// Returns rows that show where a value was lost: the last message to each of up to two nodes that lack it,
/// and the service write that overwrote it, if any.
pub(crate) fn last_ones(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
) -> Vec<TimelineRow> {
    /// The maximum number of nodes to show. A counterexample has at most this many reads that lack the value.
    const MAX_NODES: usize = 2;
    let last = spread::last_messages(history, counterexample, journal)
        .into_iter()
        .take(MAX_NODES)
        .map(|last| TimelineRow {
            remark: last.remark(counterexample),
            ..row(history.nodes(), &counterexample.subjects, last.message)
        });
    let (subjects, overwritten) = match (history.workload(), &*counterexample.subjects) {
        _ if counterexample.claim() == Claim::Stuck => return Vec::new(),
        // These workloads only append, so a write that removes a value is a bug.
        (WorkloadKind::Broadcast | WorkloadKind::GSet, all @ [_])
        | (WorkloadKind::Kafka | WorkloadKind::TxnListAppend, all @ [_, _]) => (
            all,
            Search::without_counters(history, journal).overwritten(all),
        ),
        (WorkloadKind::GCounter | WorkloadKind::PnCounter, _) => {
            if let Some(StaleRead { change, read }) =
                StaleRead::behind(history, counterexample, journal)
            {
                let read = TimelineRow {
                    remark: "stale".to_owned(),
                    ..row(history.nodes(), &[], read)
                };
                return vec![
                    TimelineRow {
                        answer: String::new(),
                        ..row(history.nodes(), &[], change)
                    },
                    read,
                ];
            }
            (&[][..], journal.overwritten_unread())
        }
        _ => return last.collect(),
    };
    // The overwriting request does not contain the lost value, so centre its excerpt on the key instead.
    let key = &subjects[..subjects.len().saturating_sub(1)];
    let parts = [(subjects, ""), (key, "overwrote it: use cas instead")];
    let overwritten = overwritten.into_iter().flatten().zip(parts);
    let overwritten = overwritten.map(|(message, (values, remark))| TimelineRow {
        answer: String::new(),
        remark: remark.to_owned(),
        ..row(history.nodes(), values, message)
    });
    last.chain(overwritten).collect()
}

/// Returns an excerpt of `body` for display. Searches for each of `values` in turn, and cuts out the text
/// around the last one.
fn excerpt(body: &str, values: &[Json]) -> String {
    let mut at = 0;
    for value in values.iter().map(plain) {
        let mut offsets = body[at..]
            .match_indices(&value)
            .map(|(offset, _)| at + offset);
        let is_whole = |offset: &usize| {
            let (before, after) = (&body[..*offset], &body[offset + value.len()..]);
            !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
        };
        at = offsets
            .find(is_whole)
            .map_or(at, |offset| offset + value.len());
    }
    let start = body[..at]
        .chars()
        .count()
        .saturating_sub(MAX_EXCERPT_CHARS / 2);
    let shown: String = body.chars().skip(start).take(MAX_EXCERPT_CHARS).collect();
    let rest = if body.chars().nth(start + MAX_EXCERPT_CHARS).is_some() {
        "…"
    } else {
        ""
    };
    format!("{}{shown}{rest}", if start > 0 { "…" } else { "" })
}

fn row(names: &[String], values: &[Json], message: &Message) -> TimelineRow {
    let excerpt = |body: &Arc<str>| excerpt(body, values);
    TimelineRow {
        is_cause: false,
        began: message.sent,
        ended: message.delivered,
        subject: Some(Subject::Message(message.clone())),
        who: format!(
            "{} → {}",
            names[message.src.index()],
            address(names, message.dest)
        ),
        what: excerpt(&message.body),
        answer: message.reply.as_ref().map_or(String::new(), excerpt),
        remark: if message.delivered.is_none() {
            "not delivered".to_owned()
        } else {
            String::new()
        },
    }
}

fn address(names: &[String], address: Address) -> String {
    match address {
        Address::Node(node) => names[node.index()].clone(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn long_messages_are_shown_around_the_value() {
        let body = format!("{{\"19\": [7], \"9\": [{}17, 7, 8]}}", "1, ".repeat(100));
        let shown = excerpt(&body, &[json!("9"), json!(7)]);
        assert!(
            shown.starts_with('…') && shown.ends_with("17, 7, 8]}"),
            "{shown}"
        );
        assert_eq!(excerpt("{}", &[json!(7)]), "{}");
    }
}
