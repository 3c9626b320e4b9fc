//! The data of the page: columns of whole numbers, and a line for the text of each message.
//!
//! Times are in microseconds. A message's text is often that of an earlier one of its sender with another
//! end, so only what follows the common beginning is written.

use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::checker::set_full;
use bench_harness::history::{History, Op, OpType, OpValue, Process};
use bench_harness::nemesis::timeline;
use bench_harness::nemesis::timeline::FaultPeriod;
use bench_harness::network::Loss;
use bench_harness::settings::Fault;
use bench_harness::{history, json};
use maud::{Markup, PreEscaped, html};
use memchr::memchr2;
use rustc_hash::FxHashMap;
use serde::Serialize;
use serde_json::{Value as Json, json};

use crate::explain;
use crate::store::journal::{COUNTERS, Journal, Message, plain};

/// How many messages a page has at most. A browser opens it in a second.
const MOST: usize = 150_000;
/// How much text of messages a page has, in bytes. After that, texts are cut.
const MOST_TEXT: usize = 48 << 20;
/// The length of a cut text, in bytes.
const CUT: usize = 200;
/// Longer texts are always cut. A read of 4,000 values fits.
const LONGEST: usize = 20 << 10;

#[derive(Debug, Default, Serialize)]
struct Data {
    /// The columns of the page. The messages and operations have their places.
    lanes: Vec<Lane>,
    /// When the run ended.
    end: u64,
    messages: Messages,
    /// The clients' operations: place, begin, duration and outcome.
    operations: Vec<[u64; 4]>,
    /// The operations of the explanation: place, begin and words.
    marks: Vec<(usize, u64, String)>,
    /// The faults that were injected.
    areas: Vec<Json>,
    /// The values to follow first, and where the page opens.
    follow: String,
    at: u64,
    /// Fields whose numbers are no values.
    counters: [&'static str; COUNTERS.len()],
    /// How many messages the page does not have.
    left_out: usize,
    /// Whether it has the whole texts of all messages.
    is_complete: bool,
}

#[derive(Debug, Serialize)]
struct Lane {
    name: String,
    kind: &'static str,
    /// The place of the node that a client asks.
    of: usize,
}

/// Columns, in the order in which messages were sent.
#[derive(Debug, Default, Serialize)]
struct Messages {
    /// Since the last one was sent.
    after: Vec<u64>,
    /// From being sent to being delivered or lost.
    took: Vec<u64>,
    from: Vec<usize>,
    to: Vec<usize>,
    /// 0 if it was delivered, otherwise why not.
    lost: Vec<u8>,
    /// How many messages before it is the one that its text begins like, and for how many UTF-16 units.
    back: Vec<usize>,
    same: Vec<usize>,
}

/// A message as the page needs it.
struct ShownMessage<'a> {
    from: usize,
    to: usize,
    sent: u64,
    end: Option<u64>,
    lost: Option<Loss>,
    body: std::borrow::Cow<'a, str>,
}

/// Renders the two `<script>` elements that `draw.js` reads: `#data` with JSON, and `#texts` with the bodies.
pub(super) fn scripts(history: &History, stories: &[Counterexample], journal: Option<&Journal>) -> Markup {
    let lanes = Lanes::of(history, journal);
    let mut messages = journal.map_or_else(|| asked(history, &lanes), |journal| sent(journal, &lanes));
    messages.sort_by_key(|message| message.sent);
    let last_event = history.events().last().map_or(0, |event| event.time);
    let end = messages.iter().filter_map(|message| message.end).fold(last_event, u64::max);
    let (follow, at) = first_view(history, stories, journal);
    let mut data = Data {
        end: end / 1000,
        operations: operations(history, &lanes, end),
        marks: marks(history, stories, &lanes),
        areas: timeline::periods(history).iter().map(|period| area(history, period, end)).collect(),
        follow,
        at: at / 1000,
        counters: COUNTERS,
        left_out: messages.len().saturating_sub(MOST),
        ..Data::default()
    };
    data.is_complete = journal.is_some_and(Journal::is_complete) && data.left_out == 0;
    let first = messages.partition_point(|message| message.sent < at).min(data.left_out);
    let mut text = String::new();
    // The sender's last text of a similar length is mostly one of the same type.
    let mut similar: Vec<(usize, &str)> = vec![(0, ""); lanes.all.len() * usize::BITS as usize];
    let mut last_sent = 0;
    for (place, message) in messages.iter().skip(first).take(MOST).enumerate() {
        let whole = &*message.body;
        let most = if text.len() < MOST_TEXT { LONGEST } else { CUT };
        let body = &whole[..whole.floor_char_boundary(most)];
        data.is_complete &= body.len() == whole.len();
        let length = body.len().max(1).ilog2() as usize;
        let similar = &mut similar[message.from * usize::BITS as usize + length];
        let (earlier, last) = std::mem::replace(similar, (place, body));
        let (same, rest) = body.split_at(body.floor_char_boundary(common(body.as_bytes(), last.as_bytes())));
        // A line break between values is a space.
        match memchr2(b'\r', b'\n', rest.as_bytes()) {
            None => text.push_str(rest),
            Some(_) => text.push_str(&rest.replace(['\r', '\n'], " ")),
        }
        text.push('\n');
        let sent = message.sent / 1000;
        let columns = &mut data.messages;
        columns.after.push(sent - last_sent);
        columns.took.push((message.end.unwrap_or(end) / 1000).saturating_sub(sent));
        columns.from.push(message.from);
        columns.to.push(message.to);
        columns.lost.push(message.lost.map_or(0, |why| why as u8 + 1));
        columns.back.push(place - earlier);
        columns.same.push(if same.is_ascii() { same.len() } else { same.encode_utf16().count() });
        last_sent = sent;
    }
    data.lanes = lanes.all;
    let json = serde_json::to_string(&data).unwrap_or_default().replace('<', "\\u003c");
    // In a script element only this character can mean something else than itself. JSON has no control
    // characters, so one of them can stand for it.
    let text = text.replace('<', "\u{1}");
    html! {
        script type="application/json" id="data" { (PreEscaped(json)) }
        script type="text/plain" id="texts" { (PreEscaped(text)) }
    }
}

/// A fault as the script draws it, in a run that ended after so many nanoseconds.
fn area(history: &History, period: &FaultPeriod, end: u64) -> Json {
    let kind = match period.fault {
        Fault::Partition => "cut off",
        Fault::Kill => "killed",
        Fault::Pause => "stopped",
    };
    let lanes: Vec<u32> = period.nodes.iter().filter_map(|name| Some(history.node_named(name)?.0)).collect();
    json!({"kind": kind, "lanes": lanes, "from": period.began / 1000, "to": period.ended.min(end) / 1000})
}

/// The length of the common beginning.
fn common(one: &[u8], other: &[u8]) -> usize {
    // Most of a long list is compared in steps of this size.
    const STEP: usize = 64;
    let steps = std::iter::zip(one.chunks_exact(STEP), other.chunks_exact(STEP));
    let begin = STEP * steps.take_while(|(one, other)| one == other).count();
    let rest = std::iter::zip(&one[begin..], &other[begin..]);
    begin + rest.take_while(|(one, other)| one == other).count()
}

/// Who has which place.
struct Lanes {
    all: Vec<Lane>,
    nodes: usize,
    /// The place of each thread or, if their number is not known, of each process.
    clients: FxHashMap<u32, usize>,
    threads: u32,
}

impl Lanes {
    /// The nodes, then the services that were asked, then the clients.
    fn of(history: &History, journal: Option<&Journal>) -> Lanes {
        let threads = u32::try_from(history.clients()).unwrap_or(u32::MAX).max(1);
        let lane = |name: String, kind| Lane { name, kind, of: 0 };
        let mut all: Vec<Lane> = history.nodes().iter().map(|name| lane(name.clone(), "node")).collect();
        let mut clients: Vec<(u32, String)> = Vec::new();
        let mut known = rustc_hash::FxHashSet::default();
        for event in history.events() {
            if let Process::Client(process) = event.process
                && known.insert(process % threads)
            {
                clients.push((process % threads, history.node_of(event.process).into_owned()));
            }
        }
        clients.sort_unstable();
        if all.is_empty() {
            all = clients.iter().map(|(_, node)| lane(node.clone(), "node")).collect();
        }
        let nodes = all.len();
        for message in journal.into_iter().flat_map(Journal::messages) {
            if let Address::Service(service) = message.dest
                && all[nodes..].iter().all(|lane| lane.name != service.name())
            {
                all.push(lane(service.name().to_owned(), "service"));
            }
        }
        let mut places = FxHashMap::default();
        for (client, node) in clients {
            places.insert(client, all.len());
            let of = all[..nodes].iter().position(|lane| lane.name == node).unwrap_or_default();
            all.push(Lane { name: format!("client {client}"), kind: "client", of });
        }
        Lanes { all, nodes, clients: places, threads }
    }

    fn of_process(&self, process: Process) -> Option<usize> {
        let Process::Client(process) = process else { return None };
        self.clients.get(&(process % self.threads)).copied()
    }

    fn place(&self, address: Address) -> Option<usize> {
        match address {
            Address::Node(NodeId(node)) => Some(node as usize),
            Address::Client(ClientId(thread)) => self.clients.get(&thread).copied(),
            Address::Service(service) => {
                let services = self.all[self.nodes..].iter().position(|lane| lane.name == service.name());
                services.map(|place| self.nodes + place)
            }
        }
    }
}

/// All messages that were sent while operations could run.
fn sent<'a>(journal: &'a Journal, lanes: &Lanes) -> Vec<ShownMessage<'a>> {
    let of_nodes = journal.messages().iter().map(|message| shown(message, Address::Node(message.src), lanes));
    let others = journal.others().iter().map(|message| shown(message, message.src, lanes));
    of_nodes.chain(others).flatten().collect()
}

fn shown<'a, S>(message: &'a Message<S>, src: Address, lanes: &Lanes) -> Option<ShownMessage<'a>> {
    let end = message.delivered.or(message.lost.map(|(at, _)| at));
    let (from, to) = (lanes.place(src)?, lanes.place(message.dest)?);
    let (lost, body) = (message.lost.map(|(_, why)| why), (&*message.body).into());
    // Clients do not take part in the set-up, so their messages at its end are those of the first operations.
    let is_of_client = matches!((src, message.dest), (Address::Client(_), _) | (_, Address::Client(_)));
    (end != Some(0) || is_of_client).then_some(ShownMessage { from, to, sent: message.sent, end, lost, body })
}

/// The requests and answers that a history is about, if nothing else is known.
fn asked<'a>(history: &History, lanes: &Lanes) -> Vec<ShownMessage<'a>> {
    let message = |event: &Op| {
        let client = lanes.of_process(event.process)?;
        let node = lanes.all[client].of;
        let value = json::from_edn(&history::file::value(history, &event.value, usize::MAX));
        let name = event.function.name();
        let (from, to, body) = match event.kind {
            OpType::Invoke => (client, node, json!({"type": name, "value": value})),
            OpType::Ok => (node, client, json!({"type": format!("{name}_ok"), "value": value})),
            OpType::Fail => {
                let error = event.failure.as_ref().map(|failure| json::from_edn(&failure.error));
                (node, client, json!({"type": "error", "text": error}))
            }
            // Nobody knows whether there was an answer.
            OpType::Info => return None,
        };
        let time = event.time;
        Some(ShownMessage {
            from,
            to,
            sent: time,
            end: Some(time),
            lost: None,
            body: body.to_string().into(),
        })
    };
    history.events().iter().filter_map(message).collect()
}

/// Each operation as its place, begin, duration and outcome.
fn operations(history: &History, lanes: &Lanes, end: u64) -> Vec<[u64; 4]> {
    let operation = |(event, completion): (&Op, Option<&Op>)| {
        let took = completion.map_or(end, |event| event.time).saturating_sub(event.time);
        let kind = completion.map_or(OpType::Invoke, |event| event.kind);
        Some([lanes.of_process(event.process)? as u64, event.time / 1000, took / 1000, kind as u64])
    };
    history.operations().filter_map(operation).collect()
}

/// The operations that prove a fault.
fn marks(history: &History, stories: &[Counterexample], lanes: &Lanes) -> Vec<(usize, u64, String)> {
    let moments = stories.iter().flat_map(|story| &story.moments);
    let mark = |moment: &bench_harness::checker::counterexample::WitnessOp| {
        let (event, begun) = (history.event(moment.operation), history.began(moment.operation));
        let words = [&*moment.request, &moment.answer, &moment.remark];
        let words: Vec<&str> = words.into_iter().filter(|words| !words.is_empty()).collect();
        Some((lanes.of_process(event.process)?, begun / 1000, words.join(" → ")))
    };
    moments.filter_map(mark).collect()
}

/// What is followed when the page opens, and from when on: the first fault or else the value that took
/// longest to reach all nodes.
fn first_view(history: &History, stories: &[Counterexample], journal: Option<&Journal>) -> (String, u64) {
    if let Some(story) = stories.first() {
        let followed: Vec<String> = story.subjects.iter().map(plain).collect();
        return (followed.join(" "), explain::begin(history, story, journal));
    }
    if history.workload().has_stable_latencies()
        && let Some(slowest) = set_full::check(history).worst_stale.first()
    {
        let is_added = |event: &&Op| event.value == OpValue::Element(slowest.element);
        let at = history.events().iter().find(is_added).map_or(0, |event| event.time);
        return (plain(&json::from_edn(&history.edn(slowest.element))), at);
    }
    (String::new(), 0)
}
