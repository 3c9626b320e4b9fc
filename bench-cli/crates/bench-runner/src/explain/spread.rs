//! Explains why a value that was added to a set never reached a node, or why the node later lost it.

use std::collections::HashMap;

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::Claim;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::{History, Op, OpType, OpValue};
use bench_harness::json;
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::settings::Fault;
use serde_json::Value as Json;

use super::seconds;
use crate::config::DATA_VARIABLE;

use crate::store::journal::{Journal, Message};

/// The last message that could have brought a missing value to a node.
pub(crate) struct LastMessage<'a> {
    pub(crate) message: &'a Message,
    /// The node that lacks the value.
    node: &'a str,
    has_value: bool,
    /// Whether the message arrived before the node's last read.
    has_arrived: bool,
    /// The time at which the message's sender first had the value.
    since: u64,
}

/// Returns, for each node that lacks the value, the last message to that node that contained the value. If
/// there is no such message, picks one that shows where a sender dropped the value. Messages that contain the
/// value come first.
pub(crate) fn last_messages<'a>(
    history: &'a History,
    counterexample: &'a Counterexample,
    journal: &'a Journal,
) -> Vec<LastMessage<'a>> {
    if !journal.is_complete() || counterexample.lacking.is_empty() {
        return Vec::new();
    }
    let lacking: Vec<(NodeId, u64)> = counterexample.lacking_nodes(history).collect();
    let add = counterexample.moments[0].operation;
    let added = history.began(add);
    // A node's last successful read may be long before the run ends, so search all messages that were sent
    // after the value was added, not only those before that read.
    let carriers: Vec<&Message> = journal
        .about(&counterexample.subjects)
        .filter(|it| it.sent >= added)
        .collect();
    let lacks = |node: NodeId| lacking.iter().any(|(other, _)| *other == node);
    let has_arrived = |message: &Message, read: u64| message.delivered.is_some_and(|at| at < read);
    let last = |&(node, read): &(NodeId, u64)| {
        let is_to_node = |message: &&Message| message.dest == Address::Node(node);
        let with = carriers.iter().copied().filter(is_to_node);
        let with = with.max_by_key(|it| (has_arrived(it, read), it.delivered.is_some(), it.sent));
        let is_other =
            |message: &&Message| !message.is_answer() && !lacks(message.src) && message.sent < read;
        let others = || {
            journal
                .messages()
                .iter()
                .filter(is_to_node)
                .filter(is_other)
        };
        let src = with.or_else(|| others().next_back())?.src;
        let received = carriers
            .iter()
            .filter(|it| it.dest == Address::Node(src))
            .filter_map(|it| it.delivered);
        let is_origin = history.node_named(&history.node_at(add)) == Some(src);
        let since = received.min().filter(|_| !is_origin).unwrap_or(added);
        // If no message contained the value, show where the sender probably dropped it: a request that was
        // still awaiting its reply when the sender got the value, or else the sender's next message.
        let before = others().rfind(|it| it.src == src && it.sent <= since);
        let message = with
            .or_else(|| before.filter(|before| is_answered_after(journal, before, since)))
            .or_else(|| others().find(|it| it.src == src && it.sent > since))
            .or(before)?;
        let (has_value, has_arrived) = (with.is_some(), has_arrived(message, read));
        Some(LastMessage {
            message,
            node: &history.nodes()[node.index()],
            has_value,
            has_arrived,
            since,
        })
    };
    let mut all: Vec<LastMessage<'_>> = lacking.iter().filter_map(last).collect();
    all.sort_by_key(|last| !last.has_value);
    all
}

/// Returns whether the reply to `request` arrived at or after `time`.
fn is_answered_after(journal: &Journal, request: &Message, time: u64) -> bool {
    let field = |message: &Message, name: &str| {
        serde_json::from_str::<serde_json::Value>(&message.body)
            .ok()?
            .get(name)
            .cloned()
    };
    let id = field(request, "msg_id");
    let answer = journal.messages().iter().find(|answer| {
        (answer.dest, Address::Node(answer.src)) == (Address::Node(request.src), request.dest)
            && answer.is_answer()
            && request.delivered.is_some_and(|at| at <= answer.sent)
            && (id.is_none() || id == field(answer, "in_reply_to"))
    });
    answer.is_some_and(|answer| answer.delivered.is_some_and(|at| at >= time))
}

/// Returns whether the requests on the link of `message` had only older values after `since`, when their sender got the
/// value of `add`. The value may then have waited in a queue to the end, and nothing shows that the sender omitted it.
fn is_working_off_backlog(
    history: &History,
    journal: &Journal,
    (add, since): (u32, u64),
    message: &Message,
) -> bool {
    let mut added_at = HashMap::new();
    for invocation in history
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Invoke)
    {
        if let OpValue::Element(element) = invocation.value
            && invocation.function == history.event(add).function
        {
            added_at.insert(
                json::from_edn(&history.edn(element)).to_string(),
                invocation.time,
            );
        }
    }
    let mut numbers = Vec::new();
    for later in journal
        .messages()
        .iter()
        .filter(|later| later.sent > since && !later.is_answer())
    {
        if (later.src, later.dest) == (message.src, message.dest)
            && let Ok(body) = serde_json::from_str(&later.body)
        {
            collect_numbers(&body, &mut numbers);
        }
    }
    let newest = numbers
        .iter()
        .filter_map(|number| added_at.get(number))
        .max();
    newest.is_some_and(|added| *added <= since)
}

/// Returns whether messages have brought other nodes values, but `node` none that it did not get from a client.
pub(crate) fn is_skipped(history: &History, journal: &Journal, node: NodeId) -> bool {
    let mut origins = HashMap::new();
    for invocation in history
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Invoke)
    {
        if let OpValue::Element(element) = invocation.value {
            let origin = history.node_named(&history.node_of(invocation.process));
            origins.insert(
                json::from_edn(&history.edn(element)).to_string(),
                origin.map(Address::Node),
            );
        }
    }
    let brings_value = |message: &Message| {
        let mut numbers = Vec::new();
        serde_json::from_str(&message.body)
            .iter()
            .for_each(|body| collect_numbers(body, &mut numbers));
        numbers
            .iter()
            .filter_map(|number| origins.get(number))
            .any(|origin| *origin != Some(message.dest))
    };
    let mut to_node = journal
        .messages()
        .iter()
        .filter(|message| message.dest == Address::Node(node));
    !to_node.any(brings_value) && journal.messages().iter().any(brings_value)
}

fn collect_numbers(json: &Json, numbers: &mut Vec<String>) {
    match json {
        Json::Number(number) => numbers.push(number.to_string()),
        Json::Array(items) => items.iter().for_each(|item| collect_numbers(item, numbers)),
        Json::Object(fields) => {
            let own = fields
                .iter()
                .filter(|(name, _)| *name != "msg_id" && *name != "in_reply_to");
            own.for_each(|(_, field)| collect_numbers(field, numbers));
        }
        Json::Null | Json::Bool(_) | Json::String(_) => {}
    }
}

impl LastMessage<'_> {
    /// Returns the note shown beside the message in the timeline.
    pub(crate) fn remark(&self, counterexample: &Counterexample) -> String {
        let (LastMessage { node, message, .. }, value) = (self, &counterexample.subjects[0]);
        match message.delivered {
            _ if !self.has_value && message.sent > self.since => {
                format!("next message to {node}, without {value}")
            }
            _ if !self.has_value => format!("last message to {node} before {value}"),
            Some(_) if self.has_arrived => format!("arrived, so {node} lost it"),
            Some(_) => "arrived after the last read".to_owned(),
            None if counterexample.claim() == Claim::Propagating => {
                "still on its way at the end".to_owned()
            }
            None => "not delivered, and not sent again".to_owned(),
        }
    }
}

/// Explains how the value was lost, with advice. Returns `None` if the messages are inconclusive.
pub(crate) fn in_words(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
) -> Option<String> {
    if counterexample.claim() == Claim::Propagating || counterexample.lacking.is_empty() {
        return None;
    }
    let (add, value) = (
        counterexample.moments[0].operation,
        &counterexample.subjects[0],
    );
    let (origin, added) = (history.node_at(add), history.began(add));
    let faults = timeline::periods(history);
    let forgotten = |node: &str, since: u64| {
        let kill = faults
            .iter()
            .find(|one| one.fault == Fault::Kill && one.began >= since && one.hits(node))?;
        let proves_earlier_loss = |read: &Op| {
            let (OpValue::Read(values), OpValue::Element(value)) =
                (&read.value, &history.event(add).value)
            else {
                return false;
            };
            history.began(read.invocation) > since.max(history.event(add).time)
                && read.time < kill.began
                && history.node_of(read.process) == node
                && !history.values(*values).contains(value)
        };
        (!history.events().iter().any(proves_earlier_loss)).then(|| {
            format!(
                "{node} lost the value {value} when it was killed. It must write each value to a file before it answers, and \
                 sync it to survive a power loss. The folder that {DATA_VARIABLE} names is still there when it starts again."
            )
        })
    };
    if counterexample.kind == "lost-at-its-origin" {
        return forgotten(&origin, added);
    }
    let all = last_messages(history, counterexample, journal);
    let LastMessage {
        message,
        node,
        has_value,
        has_arrived,
        since,
    } = all.first()?;
    let src = &history.nodes()[message.src.index()];
    let sent = seconds(message.sent);
    Some(match message.lost {
        _ if *has_value && *has_arrived => forgotten(node, message.delivered.unwrap_or(message.sent)).unwrap_or_else(|| {
            format!(
                "{node} got the value {value} from {src}, and did not keep it. Look at how {node} stores what other nodes send."
            )
        }),
        Some((_, why)) if *has_value => {
            let why = match why {
                Loss::Partition => "the link was cut".to_owned(),
                Loss::Killed => format!("{node} was killed"),
                Loss::Chance => "the network dropped it at random".to_owned(),
                Loss::Ended => return None,
            };
            format!(
                "{src} last sent the value {value} to {node} at {sent}. That message did not arrive, because {why}. {src} must keep \
                 the value {value} for {node}, and send it again until {node} has answered."
            )
        }
        _ if *has_value || is_working_off_backlog(history, journal, (add, *since), message) => return None,
        _ if message.sent > *since => format!(
            "{src} never sent the value {value} to {node}, although it sent {node} other messages later. Check \
             when {src} omits a value that {node} needs."
        ),
        _ if is_answered_after(journal, message, *since) => format!(
            "{src} never sent the value {value} to {node}. {src} got it before {node} had answered its message of {sent}. Look at \
             what {src} forgets when that answer arrives."
        ),
        _ => format!(
            "{src} never sent the value {value} to {node}, and sent {node} nothing after receiving it. {src} must \
             send each new value to its neighbours."
        ),
    })
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Settings, WorkloadKind};
    use bench_harness::verdict;

    use crate::explain::tests::{history, journal};
    use crate::explain::text;

    /// n0 gets 7 at 10 ms, and n1 lacks it at 90 ms.
    #[test]
    fn the_last_message_to_a_node_tells_why_it_lacks_a_value() {
        let history = history(
            WorkloadKind::GSet,
            &[
                (10, 0, "invoke", "add", "7"),
                (10, 0, "ok", "add", "7"),
                (90, 0, "invoke", "read", "nil"),
                (90, 0, "ok", "read", "[6 7 8]"),
                (90, 1, "invoke", "read", "nil"),
                (90, 1, "ok", "read", "[6]"),
            ],
        );
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        for (sent, value, expected) in [
            (20, 7, "← arrived, so n1 lost it"),
            (20, 7, "n1 got the value 7 from n0, and did not keep it."),
            (5, 6, "← last message to n1 before 7"),
            (
                5,
                6,
                "n0 never sent the value 7 to n1, and sent n1 nothing after receiving it.",
            ),
            (
                8,
                6,
                "n0 got it before n1 had answered its message of 0.008 s.",
            ),
            (
                20,
                8,
                "n0 never sent the value 7 to n1, although it sent n1 other messages later.",
            ),
        ] {
            let message = format!(r#"{{"type":"merge","value":[{value}]}}"#);
            let answer = r#"{"type":"merge_ok","in_reply_to":1}"#.to_owned();
            let mut messages = vec![(0, 1, sent, message), (1, 0, sent + 1, answer)];
            // A much later message is no evidence.
            messages.extend(
                (sent > 5).then(|| (0, 1, 80, r#"{"type":"merge","value":[9]}"#.to_owned())),
            );
            let journal = journal(&messages);
            let told = text(&history, &counterexamples, Some(&journal)).replace('\n', " ");
            let told = told.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(told.contains(expected), "{expected}: {told}");
            assert!(!told.contains("0.080 s"), "{told}");
        }
    }

    /// n0 gets 6, 7 and 8 in turn, and n1 lacks 7.
    #[test]
    fn a_value_is_omitted_only_if_a_newer_one_has_overtaken_it() {
        let history = history(
            WorkloadKind::GSet,
            &[
                (5, 0, "invoke", "add", "6"),
                (5, 0, "ok", "add", "6"),
                (10, 0, "invoke", "add", "7"),
                (10, 0, "ok", "add", "7"),
                (15, 0, "invoke", "add", "8"),
                (15, 0, "ok", "add", "8"),
                (90, 0, "invoke", "read", "nil"),
                (90, 0, "ok", "read", "[6 7 8]"),
                (90, 1, "invoke", "read", "nil"),
                (90, 1, "ok", "read", "[6 8]"),
            ],
        );
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        for (value, is_omitted) in [(6, false), (8, true)] {
            let journal = journal(&[(
                0,
                1,
                20,
                format!(r#"{{"type":"merge","msg_id":8,"value":[{value}]}}"#),
            )]);
            let hint = super::in_words(&history, &counterexamples[0], &journal);
            assert_eq!(
                hint.is_some_and(|hint| hint.contains("omits a value")),
                is_omitted,
                "{value}"
            );
        }
    }
}
