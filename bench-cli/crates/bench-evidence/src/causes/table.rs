//! The defects that messages can prove. A row is a count, a threshold and a sentence.

use std::collections::{BTreeMap, BTreeSet};

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::{Function, History, OpType};
use rustc_hash::{FxHashMap, FxHashSet};

use super::exchange::{Exchanges, MS, REACTION, Request};
use super::gap::Gap;
use super::{Defect, Explanation};
use crate::explain::spread;
use crate::routes::Routes;
use crate::store::journal::Journal;

/// Fewer requests show no defect.
const MIN_REQUESTS: usize = 10;

/// A single event is proof.
const ALL: f64 = 100.0;
/// A share that leaves room only for the first and last messages of a run.
const NEARLY_ALL: f64 = 99.0;
/// A share that coincidences in a busy cluster do not reach.
const MOST: f64 = 50.0;
/// A share of the messages that occasional losses and slow replies do not reach.
const MANY: f64 = 20.0;
/// Any share that is worth a sentence.
const SOME: f64 = 1.0;

pub(super) struct Row {
    defect: Defect,
    count: fn(&Run<'_>) -> Option<Count>,
    min_percent: f64,
    /// Whether the count is of messages that fixing the defect would save.
    costs_messages: bool,
}

/// A failure takes the first row that explains it.
pub(super) const TABLE: [Row; 12] = [
    Row {
        defect: Defect::ClientWaits,
        count: client_waits,
        min_percent: MOST,
        costs_messages: false,
    },
    Row {
        defect: Defect::SendsNothing,
        count: sends_nothing,
        min_percent: ALL,
        costs_messages: false,
    },
    Row {
        defect: Defect::SendsOneWay,
        count: sends_one_way,
        min_percent: ALL,
        costs_messages: false,
    },
    Row {
        defect: Defect::WaitsForReplies,
        count: waits_for_replies,
        min_percent: MOST,
        costs_messages: false,
    },
    Row {
        defect: Defect::OmitsValue,
        count: omits_value,
        min_percent: ALL,
        costs_messages: false,
    },
    Row {
        defect: Defect::ForwardsKnown,
        count: forwards_known,
        min_percent: MANY,
        costs_messages: true,
    },
    Row {
        defect: Defect::NeverAnswers,
        count: never_answers,
        min_percent: MANY,
        costs_messages: true,
    },
    Row {
        defect: Defect::RepeatsEarly,
        count: repeats_early,
        min_percent: MANY,
        costs_messages: true,
    },
    Row {
        defect: Defect::RepeatsBehindBatcher,
        count: repeats_behind_batcher,
        min_percent: MANY,
        costs_messages: false,
    },
    Row {
        defect: Defect::SendsOneByOne,
        count: sends_one_by_one,
        min_percent: MANY,
        costs_messages: true,
    },
    Row {
        defect: Defect::SendsToItself,
        count: sends_to_itself,
        min_percent: SOME,
        costs_messages: true,
    },
    Row {
        defect: Defect::SkipsValue,
        count: skips_value,
        min_percent: ALL,
        costs_messages: false,
    },
];

pub(super) struct Run<'a> {
    pub(crate) history: &'a History,
    pub(crate) journal: &'a Journal,
    pub(crate) exchanges: Exchanges<'a>,
    pub(crate) routes: Option<&'a Routes>,
    /// The first lost value, if all messages were recorded.
    pub(crate) loss: Option<&'a Counterexample>,
    /// The same by the final reads.
    pub(crate) gap: Option<Gap>,
}

struct Count {
    percent: f64,
    text: String,
}

impl Row {
    pub(super) fn explain(&self, run: &Run<'_>) -> Option<Explanation> {
        let Count { percent, text } =
            (self.count)(run).filter(|count| count.percent >= self.min_percent)?;
        let percent = if self.costs_messages {
            percent.round() as u8
        } else {
            0
        };
        Some(Explanation {
            defect: self.defect,
            percent,
            text,
        })
    }
}

fn percent(part: usize, whole: usize) -> f64 {
    if whole < MIN_REQUESTS {
        0.0
    } else {
        100.0 * part as f64 / whole as f64
    }
}

fn median_ms(mut nanos: Vec<u64>) -> Option<u64> {
    nanos.sort_unstable();
    Some((nanos.get(nanos.len() / 2)? + MS / 2) / MS)
}

/// Counts the broadcasts that are acknowledged after a round trip or more, just as a peer's reply arrives.
fn client_waits(
    Run {
        journal, exchanges, ..
    }: &Run<'_>,
) -> Option<Count> {
    let mut asked = FxHashMap::default();
    let mut broadcasts = 0;
    let mut waits = Vec::new();
    // The exchanges may end before the journal.
    let end = exchanges.requests.last()?.sent;
    for message in journal
        .others()
        .iter()
        .take_while(|message| message.sent <= end)
    {
        match (message.src, message.dest) {
            (Address::Client(client), _) => drop(asked.insert(client, message.delivered)),
            (Address::Node(node), Address::Client(client))
                if message.body.contains("broadcast_ok") =>
            {
                let Some(since) = asked.remove(&client).flatten() else {
                    continue;
                };
                let waited = message.sent.saturating_sub(since);
                broadcasts += 1;
                if waited >= exchanges.round_trip.max(REACTION)
                    && exchanges.follows_reply(node, message.sent, MS)
                {
                    waits.push(waited);
                }
            }
            _ => {}
        }
    }
    let percent = percent(waits.len(), broadcasts);
    let text = format!(
        "The node answers its client only after its peers have answered, so a broadcast takes {} ms. Answer the client first.",
        median_ms(waits)?
    );
    Some(Count { percent, text })
}

fn sends_nothing(run: &Run<'_>) -> Option<Count> {
    let text = "The nodes sent each other nothing in the whole run. Send each new value to the other nodes."
        .to_owned();
    (run.gap.is_some() && run.journal.messages().is_empty()).then_some(Count { percent: ALL, text })
}

/// Finds a node that has none of another's values, and to which no chain of links leads from there.
fn sends_one_way(
    Run {
        history,
        journal,
        exchanges,
        gap,
        ..
    }: &Run<'_>,
) -> Option<Count> {
    let Gap {
        origin, unreached, ..
    } = gap.as_ref()?;
    if exchanges.message_count != journal.messages().len() {
        return None;
    }
    let links: BTreeSet<(NodeId, NodeId)> = exchanges
        .requests
        .iter()
        .map(|request| request.link)
        .collect();
    if links.is_empty()
        || links
            .iter()
            .any(|&(src, dest)| src != dest && links.contains(&(dest, src)))
    {
        return None;
    }
    let mut reached = BTreeSet::from([*origin]);
    while let Some(&(_, dest)) = links
        .iter()
        .find(|(src, dest)| reached.contains(src) && !reached.contains(dest))
    {
        reached.insert(dest);
    }
    let unreached = unreached.iter().find(|node| !reached.contains(node))?;
    let text = format!(
        "On each link, the nodes send only one way, so nothing leads from {} to {}. Send values in both directions.",
        history.nodes()[origin.index()],
        history.nodes()[unreached.index()]
    );
    Some(Count { percent: ALL, text })
}

/// Counts the new requests that leave just as the reply to the one before arrives. A ticker of one round trip does so
/// too, so the node must send at once while it is idle, and its values must queue.
fn waits_for_replies(
    Run {
        journal,
        exchanges,
        routes,
        gap,
        ..
    }: &Run<'_>,
) -> Option<Count> {
    if !exchanges.sends_at_once {
        return None;
    }
    let requests = &exchanges.requests;
    let follows = |request: &Request<'_>, earlier: Option<usize>| {
        let answered = earlier.and_then(|index| requests[index].answered);
        answered.is_some_and(|at| (at..=at + REACTION).contains(&request.sent))
    };
    let is_chained = |request: &&Request<'_>| {
        follows(request, request.last_of_node) || follows(request, request.last_on_link)
    };
    let chained: Vec<&Request<'_>> = requests.iter().filter(is_chained).collect();
    let round_trip_ms =
        Some(exchanges.round_trip / MS).filter(|ms| *ms > 0 && !journal.has_batches())?;
    let effect = match routes {
        Some(Routes { median, .. })
            if median.waited_ms > round_trip_ms * u64::from(median.hops) =>
        {
            format!("a value waits {} ms in nodes", median.waited_ms)
        }
        _ if gap.is_some() && is_sending_at_end(&chained, journal, exchanges.round_trip) => {
            "values were still waiting at the end".to_owned()
        }
        _ => return None,
    };
    let percent = percent(chained.len(), requests.len());
    let text = format!(
        "{percent:.0} % of the requests wait for the reply to the one before, so {effect}. Let the calls overlap."
    );
    Some(Count { percent, text })
}

fn is_sending_at_end(requests: &[&Request<'_>], journal: &Journal, round_trip: u64) -> bool {
    let last_new = requests.iter().rfind(|request| request.last_copy.is_none());
    last_new
        .zip(journal.others().last())
        .is_some_and(|(request, last_read)| request.sent + 2 * round_trip >= last_read.sent)
}

/// Follows a lost value to the last message that should have brought it, such as one across a cut.
fn omits_value(run: &Run<'_>) -> Option<Count> {
    let text = skips_node(run).or_else(|| spread::in_words(run.history, run.loss?, run.journal))?;
    Some(Count { percent: ALL, text })
}

fn skips_value(run: &Run<'_>) -> Option<Count> {
    let node = &run.history.nodes()[run.gap.as_ref()?.skipping?.index()];
    let text =
        format!("{node} lacks a value, although later values from the same node have arrived.");
    Some(Count { percent: ALL, text })
}

fn skips_node(
    Run {
        history,
        journal,
        gap,
        ..
    }: &Run<'_>,
) -> Option<String> {
    let skipped = spread::skipped_node(history, journal, &gap.as_ref()?.unreached)?;
    let name = &history.nodes()[skipped.index()];
    Some(format!(
        "No node sent a value to {name} in the whole run. Check that {name} is among the peers of some node."
    ))
}

/// Counts the repeats that follow the arrival of a copy. Timers that are a multiple of the latency seem to do so too, so
/// the repeats must also multiply or never end.
fn forwards_known(
    Run {
        journal, exchanges, ..
    }: &Run<'_>,
) -> Option<Count> {
    if journal.has_batches() {
        return None;
    }
    let percent =
        exchanges.percent(multiplying_copies(exchanges).or_else(|| circulating_copies(exchanges))?);
    let text = format!(
        "{percent:.0} % of the messages forward a value that the node already had. Forward a value only when it is new."
    );
    Some(Count { percent, text })
}

/// Returns the repeats if each passes on a received copy, and many leave together, which no timer explains.
///
/// This counts the copies, and does not time them: in a storm, they queue in the node's pipe.
fn multiplying_copies<'e>(exchanges: &'e Exchanges<'_>) -> Option<Vec<&'e Request<'e>>> {
    let repeats: Vec<&Request<'_>> = exchanges.repeats().map(|(request, _)| request).collect();
    let together = exchanges
        .repeats()
        .filter(|(request, copy)| request.is_overtaken && request.sent - copy.sent <= REACTION);
    let passed_on = repeats
        .iter()
        .filter(|request| exchanges.has_copy_for_each_repeat(request));
    let is_proven = percent(together.count(), repeats.len()) >= MANY
        && percent(passed_on.count(), repeats.len()) >= NEARLY_ALL;
    is_proven.then_some(repeats)
}

/// Returns the endless repeats that wait for no reply, and so are no retries, if they are reactions to a copy.
fn circulating_copies<'e>(exchanges: &'e Exchanges<'_>) -> Option<Vec<&'e Request<'e>>> {
    let mut repeats = exchanges.endless_repeats();
    repeats.retain(|request| !request.has_msg_id || request.ignores_reply());
    let prompted = repeats
        .iter()
        .filter(|request| exchanges.follows_copy(request, exchanges.reaction))
        .count();
    (exchanges.sends_at_once && percent(prompted, repeats.len()) >= NEARLY_ALL).then_some(repeats)
}

/// Returns whether some repeats follow no copy, as those of a value's first node do.
fn has_retry_timer(exchanges: &Exchanges<'_>) -> bool {
    let unprompted = exchanges
        .repeats()
        .filter(|(request, _)| !exchanges.follows_copy(request, REACTION + exchanges.reaction))
        .count();
    percent(unprompted, exchanges.repeats().count()) >= SOME
        && multiplying_copies(exchanges).is_none()
}

/// Counts the endless repeats of requests that never get a reply. Many nodes forget it only for a value that they know.
fn never_answers(
    Run {
        journal, exchanges, ..
    }: &Run<'_>,
) -> Option<Count> {
    if journal.has_batches() || !has_retry_timer(exchanges) {
        return None;
    }
    let answered = exchanges
        .requests
        .iter()
        .filter(|request| request.answered.is_some());
    let with_reply: FxHashSet<_> = answered
        .clone()
        .map(|request| (request.link, request.content))
        .collect();
    let mut by_kind: BTreeMap<&str, Vec<&Request<'_>>> = BTreeMap::new();
    for request in exchanges.endless_repeats() {
        if request.has_msg_id
            && request.arrived.is_some()
            && !with_reply.contains(&(request.link, request.content))
        {
            by_kind.entry(&request.kind).or_default().push(request);
        }
    }
    let (kind, repeats) = by_kind
        .into_iter()
        .max_by_key(|(_, repeats)| repeats.len())?;
    let is_ever_answered = answered.into_iter().any(|request| request.kind == kind);
    // Gossip of the whole state, in pages, expects no reply.
    if !is_ever_answered && repeats.iter().any(|request| request.has_list) {
        return None;
    }
    let kind: String = kind
        .chars()
        .filter(|c| c.is_alphanumeric() || "_-".contains(*c))
        .take(40)
        .collect();
    let (name, requests) = match kind.as_str() {
        "" => (
            "A request without a `type`".to_owned(),
            "requests".to_owned(),
        ),
        kind => (format!("`{kind}`"), format!("`{kind}` requests")),
    };
    let percent = exchanges.percent(repeats);
    let text = if is_ever_answered {
        format!(
            "Some {requests} are never answered, and their repeats are {percent:.0} % of the messages. Reply to each, even if its \
             value is known."
        )
    } else {
        format!(
            "{name} has a msg_id but is never answered, and its repeats are {percent:.0} % of the messages. Reply to it, with in_reply_to, \
             and stop repeating it then."
        )
    };
    Some(Count { percent, text })
}

/// Returns whether single values are repeated for ever, each before the reply to its last copy, as by a call that gives up
/// too soon.
fn never_waits_for_reply(exchanges: &Exchanges<'_>) -> bool {
    let repeats = exchanges.repeats().count();
    let ignoring = exchanges
        .repeats()
        .filter(|(request, _)| request.ignores_reply())
        .count();
    let waiting = exchanges.repeats().filter(|(request, copy)| {
        request.has_list || !copy.has_msg_id || copy.answered.is_some_and(|at| at < request.sent)
    });
    percent(ignoring, repeats) >= MOST && percent(repeats - waiting.count(), repeats) >= NEARLY_ALL
}

/// Lists the requests that are sent again while the reply to their last copy is on its way, each with its delay.
///
/// Only retries count: they wait for a reply, and go on beside newer requests.
fn early_repeats<'e>(exchanges: &'e Exchanges<'_>) -> (Vec<&'e Request<'e>>, Vec<u64>) {
    let early = exchanges.repeats().filter(|(request, copy)| {
        // Without a `msg_id`, nothing shows that the sender waits for an answer.
        copy.has_msg_id
            && copy
                .answered
                .or(copy.confirmed)
                .is_some_and(|at| request.sent <= at)
    });
    let (early, delays): (Vec<&Request<'_>>, Vec<u64>) = early
        .map(|(request, copy)| (request, request.sent - copy.sent))
        .unzip();
    let ignoring = exchanges
        .repeats()
        .filter(|(request, _)| request.ignores_reply())
        .count();
    let overtaken = early.iter().filter(|request| request.is_overtaken).count();
    let ends_with_reply = percent(ignoring, exchanges.repeats().count()) < MOST;
    let are_retries = (ends_with_reply || never_waits_for_reply(exchanges))
        && percent(overtaken, early.len()) >= MANY;
    if are_retries {
        (early, delays)
    } else {
        Default::default()
    }
}

fn repeats_early(run: &Run<'_>) -> Option<Count> {
    let Run {
        journal, exchanges, ..
    } = run;
    // A longer wait would not end the repeats of a node that overlooks its confirmations.
    if never_answers(run).is_some_and(|count| count.percent >= MANY) {
        return None;
    }
    let (repeats, delays) = early_repeats(exchanges);
    // Like Maelstrom's, our network may deliver a fraction of a millisecond early.
    let round_trip_ms = 2 * exchanges.round_trip.div_ceil(2 * MS);
    // A later repeat has met a slow peer, and one at once is no timeout.
    let after_ms = median_ms(delays).filter(|ms| (1..=round_trip_ms).contains(ms))?;
    let percent = exchanges.percent(repeats);
    let and_stop = if never_waits_for_reply(exchanges) {
        ", and stop once an answer has arrived"
    } else {
        ""
    };
    let text = format!(
        "Requests are sent again after {after_ms} ms, before the answer could arrive: a round trip takes {round_trip_ms} ms. That causes \
         {percent:.0} % of the messages. Wait longer before sending again{and_stop}."
    );
    (!journal.has_batches() && has_retry_timer(exchanges)).then_some(Count { percent, text })
}

fn repeats_behind_batcher(
    Run {
        journal, exchanges, ..
    }: &Run<'_>,
) -> Option<Count> {
    // Gossip of the whole state, in pages, goes on after its reply.
    if exchanges
        .repeats()
        .any(|(request, _)| request.has_list && request.ignores_reply())
    {
        return None;
    }
    let (repeats, _) = early_repeats(exchanges);
    let percent = percent(repeats.len(), exchanges.requests.len());
    let text = format!(
        "{percent:.0} % of the requests are sent again while their answers wait in the batcher. Wait longer before sending again."
    );
    journal.has_batches().then_some(Count { percent, text })
}

/// Counts the requests that leave together with another on their link, if values wait in nodes and travel alone.
fn sends_one_by_one(
    Run {
        history,
        journal,
        exchanges,
        routes,
        ..
    }: &Run<'_>,
) -> Option<Count> {
    const MAX_VALUES_PER_MESSAGE: f64 = 1.1;
    let routes = (*routes)?;
    routes.wait_in_each_node_ms()?;
    let values = history
        .events()
        .iter()
        .filter(|op| op.function == Function::Broadcast && op.kind == OpType::Ok)
        .count();
    let values_per_message =
        (values * (history.nodes().len() - 1)) as f64 / routes.messages.new.max(1) as f64;
    if values_per_message > MAX_VALUES_PER_MESSAGE || journal.has_batches() {
        return None;
    }
    let requests = &exchanges.requests;
    let follows_another = |request: &&Request<'_>| {
        let before = request.last_on_link.map(|index| &requests[index]);
        before.is_some_and(|before| {
            before.kind == request.kind
                && !before.has_list
                && request.sent - before.sent <= REACTION
        })
    };
    // Batches would only hide the repeats, which have rows of their own.
    let new = requests
        .iter()
        .filter(|request| request.last_copy.is_none());
    let percent = exchanges.percent(new.filter(follows_another));
    let text = format!(
        "On each tick, the node sends one value in each message. Send each peer all its values in one message, which saves {percent:.0} %."
    );
    Some(Count { percent, text })
}

fn sends_to_itself(Run { exchanges, .. }: &Run<'_>) -> Option<Count> {
    let percent = percent(exchanges.to_self_count, exchanges.network_count);
    let text = format!(
        "{percent:.0} % of the messages are from nodes to themselves. Leave the node's own name out of its peers."
    );
    (exchanges.to_self_count > 0).then_some(Count { percent, text })
}
