//! Explains why a value that was added to a set never reached a node, or why the node later lost it.

use std::collections::{BTreeSet, HashMap};

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::Claim;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::{History, Op, OpType, OpValue};
use bench_harness::json;
use bench_harness::nemesis::timeline;
use bench_harness::network::Loss;
use bench_harness::settings::Fault;

use super::fields::{HasValue, ValueFields};
use super::seconds;
use crate::config::DATA_VARIABLE;
use crate::store::journal::{Journal, Message, plain};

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
    /// The times at which that sender has sent the value to the node, in their order.
    tries: Vec<u64>,
    /// The time of the node's last successful read.
    last_read: u64,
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

    let fields = ValueFields::of(history, journal);
    if fields.has_hidden_values {
        return Vec::new();
    }

    let trail = Trail::new(history, counterexample, journal, &fields);
    let mut all: Vec<LastMessage<'_>> = (trail.lacking.iter())
        .filter(|(node, _)| {
            !trail
                .doubtful
                .iter()
                .any(|message| message.dest == Address::Node(*node))
        })
        .filter_map(|&(node, last_read)| trail.last_message(node, last_read))
        .collect();
    all.sort_by_key(|last| !last.has_value);
    all
}

/// Where a missing value has been sent.
struct Trail<'a, 'f> {
    history: &'a History,
    journal: &'a Journal,
    fields: &'f ValueFields<'f>,
    /// The operation that has added the value.
    add: u32,
    /// The nodes that lack the value, each with the time of its last successful read.
    lacking: Vec<(NodeId, u64)>,
    /// The messages that contain the value.
    carriers: Vec<&'a Message>,
    /// The messages that have its number in a field that may be a counter.
    doubtful: Vec<&'a Message>,
    /// The node that got the value from a client.
    origin: Option<NodeId>,
}

impl<'a, 'f> Trail<'a, 'f> {
    fn new(
        history: &'a History,
        counterexample: &'a Counterexample,
        journal: &'a Journal,
        fields: &'f ValueFields<'f>,
    ) -> Trail<'a, 'f> {
        let add = counterexample.moments[0].operation;
        // A node's last successful read may be long before the run ends, so search all messages that were sent
        // after the value was added, not only those before that read.
        let value = plain(&counterexample.subjects[0]);
        let (mut carriers, mut doubtful) = (Vec::new(), Vec::new());
        for message in journal
            .messages()
            .iter()
            .filter(|message| message.sent >= history.began(add))
        {
            match fields.has(message, &value) {
                HasValue::Yes => carriers.push(message),
                HasValue::Perhaps => doubtful.push(message),
                HasValue::No => {}
            }
        }

        Trail {
            history,
            journal,
            fields,
            add,
            lacking: counterexample.lacking_nodes(history).collect(),
            carriers,
            doubtful,
            origin: history.node_named(&history.node_at(add)),
        }
    }

    fn last_message(&self, node: NodeId, last_read: u64) -> Option<LastMessage<'a>> {
        let has_arrived = |message: &Message| message.delivered.is_some_and(|at| at < last_read);
        // A message that has arrived says more than a later one that has not.
        let carrier = self.carriers_to(node).max_by_key(|message| {
            (
                has_arrived(message),
                message.delivered.is_some(),
                message.sent,
            )
        });

        let message = carrier.or_else(|| self.message_without_value(node, last_read))?;
        let tries = self
            .carriers_to(node)
            .filter(|other| other.src == message.src);
        Some(LastMessage {
            message,
            node: &self.history.nodes()[node.index()],
            has_value: carrier.is_some(),
            has_arrived: has_arrived(message),
            since: self.has_value_since(message.src),
            tries: tries.map(|other| other.sent).collect(),
            last_read,
        })
    }

    fn carriers_to(&self, node: NodeId) -> impl Iterator<Item = &'a Message> {
        let carriers = self.carriers.iter().copied();
        carriers.filter(move |message| message.dest == Address::Node(node))
    }

    /// Returns the time at which `node` first had the value.
    fn has_value_since(&self, node: NodeId) -> u64 {
        let received = self
            .carriers_to(node)
            .filter_map(|message| message.delivered)
            .min();
        match received {
            Some(at) if self.origin != Some(node) => at,
            _ => self.history.began(self.add),
        }
    }

    /// Finds the message that shows where the sender to `node` probably dropped the value: a request that was still
    /// awaiting its reply when the sender got the value, or else the sender's next message, or else its last.
    fn message_without_value(&self, node: NodeId, last_read: u64) -> Option<&'a Message> {
        let mut requests: Vec<&Message> = (self.journal.messages().iter())
            .filter(|message| message.dest == Address::Node(node) && !message.is_answer())
            .filter(|message| message.sent < last_read && !self.lacks_value(message.src))
            .collect();
        let sender = self.responsible_sender(&requests)?;
        requests.retain(|request| request.src == sender);

        let since = self.has_value_since(sender);
        let before = requests
            .iter()
            .copied()
            .rfind(|request| request.sent <= since);
        let after = requests
            .iter()
            .copied()
            .find(|request| request.sent > since);
        let awaited = before.filter(|before| is_answered_after(self.journal, before, since));
        awaited.or(after).or(before)
    }

    /// Returns which sender of these `requests` to one node should have passed the value on: one that does so with other
    /// values of its origin, or else the origin itself, or else the only one.
    fn responsible_sender(&self, requests: &[&Message]) -> Option<NodeId> {
        /// The first requests show the routes, and parsing all would take long.
        const MAX_PARSED: usize = 1000;

        let (mut all, mut usual) = (BTreeSet::new(), BTreeSet::new());
        for request in requests.iter().take(MAX_PARSED) {
            all.insert(request.src);
            let mut values = self.fields.values(request, HasValue::Yes);
            if values.any(|value| self.fields.origin(&value) == Some(self.origin)) {
                usual.insert(request.src);
            }
        }

        let senders = if usual.is_empty() { &all } else { &usual };
        match self.origin {
            Some(origin) if senders.contains(&origin) => Some(origin),
            _ if usual.is_empty() && all.len() > 1 => None,
            _ => senders.first().copied(),
        }
    }

    fn lacks_value(&self, node: NodeId) -> bool {
        self.lacking.iter().any(|(other, _)| *other == node)
    }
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
    let fields = ValueFields::of(history, journal);
    let mut numbers = Vec::new();
    for later in journal
        .messages()
        .iter()
        .filter(|later| later.sent > since && !later.is_answer())
    {
        if (later.src, later.dest) == (message.src, message.dest) {
            numbers.extend(fields.values(later, HasValue::Yes));
        }
    }
    let newest = numbers
        .iter()
        .filter_map(|number| added_at.get(number))
        .max();
    newest.is_some_and(|added| *added <= since)
}

/// Finds one of `nodes` to which no message has brought a value that it did not get from a client, unlike to other nodes.
pub(crate) fn skipped_node(
    history: &History,
    journal: &Journal,
    nodes: &[NodeId],
) -> Option<NodeId> {
    let fields = ValueFields::of(history, journal);
    let brings_value = |message: &Message, surely: HasValue| {
        fields
            .values(message, surely)
            .filter_map(|number| fields.origin(&number))
            .any(|origin| origin.map(Address::Node) != Some(message.dest))
    };

    let messages = journal.messages();
    if fields.has_hidden_values
        || !messages
            .iter()
            .any(|message| brings_value(message, HasValue::Yes))
    {
        return None;
    }
    nodes.iter().copied().find(|&node| {
        let mut to_node = messages
            .iter()
            .filter(|message| message.dest == Address::Node(node));
        !to_node.any(|message| brings_value(message, HasValue::Perhaps))
    })
}

impl LastMessage<'_> {
    /// Tells `src`, whose last message with `value` was lost for the reason `why`, to resend it, or to do so sooner.
    fn failed_tries(&self, src: &str, value: &str, why: &str) -> String {
        let node = self.node;
        let sent = seconds(self.message.sent);
        let mut tries = self.tries.clone();
        tries.dedup();
        let [.., last_but_one, last] = tries[..] else {
            return format!(
                "{src} last sent the value {value} to {node} at {sent}. That message did not arrive, because {why}. {src} must keep \
                 the value {value} for {node}, and send it again until {node} has answered."
            );
        };

        format!(
            "{src} sent the value {value} to {node} {} times, last at {sent} after a pause of {}. That message did not arrive, because \
             {why}. The next try came too late or never: there was none before the last read of {node} at {}. Limit the pause \
             between tries, and do not give up.",
            tries.len(),
            seconds(last - last_but_one),
            seconds(self.last_read)
        )
    }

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
    let last = all.first()?;
    let LastMessage {
        message,
        node,
        has_value,
        has_arrived,
        since,
        ..
    } = last;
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
            last.failed_tries(src, &value.to_string(), &why)
        }
        _ if *has_value || is_working_off_backlog(history, journal, (add, *since), message) => return None,
        _ if message.sent > *since => format!(
            "{src} never sent the value {value} to {node}, although it sent {node} other messages later. Check \
             when {src} omits a value that {node} needs."
        ),
        _ if is_answered_after(journal, message, *since) => format!(
            "{src} never sent the value {value} to {node}. {src} got it before {node} had answered its message of {sent}. Check \
             whether {src} forgets the value when that answer arrives."
        ),
        _ => format!(
            "{src} never sent the value {value} to {node}, and sent {node} nothing after receiving it. {src} must \
             send each new value to its neighbours."
        ),
    })
}

#[cfg(test)]
mod tests {
    use bench_harness::history::History;
    use bench_harness::settings::{Settings, WorkloadKind};
    use bench_harness::verdict;

    use crate::explain::tests::{history, journal, journal_across_cut};
    use crate::explain::text;

    /// n0 gets 7 at 10 ms, and n1 lacks it at 90 ms.
    fn history_without_7_at_n1() -> History {
        history(
            WorkloadKind::GSet,
            &[
                (10, 0, "invoke", "add", "7"),
                (10, 0, "ok", "add", "7"),
                (90, 0, "invoke", "read", "nil"),
                (90, 0, "ok", "read", "[6 7 8]"),
                (90, 1, "invoke", "read", "nil"),
                (90, 1, "ok", "read", "[6]"),
            ],
        )
    }

    #[test]
    fn the_last_message_to_a_node_tells_why_it_lacks_a_value() {
        let history = history_without_7_at_n1();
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

    #[test]
    fn only_a_node_that_has_not_resent_a_value_is_told_to_resend_it() {
        let history = history_without_7_at_n1();
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        let cause_after = |tries: &[u64]| {
            let body = r#"{"type":"merge","value":[7]}"#;
            let messages = tries.iter().map(|&sent| (0, 1, sent, body.to_owned()));
            let journal = journal_across_cut(&Vec::from_iter(messages));
            super::in_words(&history, &counterexamples[0], &journal).unwrap()
        };

        assert!(cause_after(&[20]).ends_with("send it again until n1 has answered."));
        assert_eq!(
            cause_after(&[20, 30, 50]),
            "n0 sent the value 7 to n1 3 times, last at 0.050 s after a pause of 0.020 s. That message did not arrive, because \
             the link was cut. The next try came too late or never: there was none before the last read of n1 at 0.090 s. Limit \
             the pause between tries, and do not give up."
        );
    }

    /// n0 gets 6, 7 and 8 in turn.
    fn history_in_which_n1_reads(values: &str) -> History {
        history(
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
                (90, 1, "ok", "read", values),
            ],
        )
    }

    #[test]
    fn a_value_is_omitted_only_if_a_newer_one_has_overtaken_it() {
        for (last, payload, is_omitted) in [
            ("[6]", "[6]", false),
            ("[6 8]", "[6,8]", true),
            // Nothing shows what these messages lack.
            ("[6 8]", r#""QAE=""#, false),
            ("[6 8]", "[320]", false),
        ] {
            let history = history_in_which_n1_reads(last);
            let counterexamples = verdict::check(&history, &Settings::default())
                .workload
                .stories;
            let body = format!(r#"{{"type":"merge","msg_id":8,"value":{payload}}}"#);
            let journal = journal(&[(0, 1, 20, body)]);
            let hint = super::in_words(&history, &counterexamples[0], &journal);
            assert_eq!(
                hint.is_some_and(|hint| hint.contains("omits a value")),
                is_omitted,
                "{payload}"
            );
        }
    }
}
