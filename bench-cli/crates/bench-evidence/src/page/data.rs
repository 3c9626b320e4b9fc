//! Encodes a run for the scripts of `run.html`: JSON with columns of integers, and one line per message body.
//!
//! Times are in microseconds. A message body often shares a long prefix with an earlier body from the same
//! sender. To save space, the shared prefix is omitted.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::ops::Range;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::checker::set_full;
use bench_harness::history::{Element, History, Op, OpType, OpValue, Process};
use bench_harness::nemesis::timeline;
use bench_harness::nemesis::timeline::FaultPeriod;
use bench_harness::network::Loss;
use bench_harness::settings::Fault;
use bench_harness::{history, json};
use flate2::Compression;
use flate2::write::GzEncoder;
use maud::{Html, html};
use memchr::memchr2;
use rustc_hash::FxHashMap;
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::{HeldThread, Highlights, SentMessages};
use crate::explain::{Focus, Subject};
use crate::store::journal::{Journal, LogLine, Message, plain};

/// The maximum number of messages on a page. A browser opens a page of this size in a second.
const MAX_MESSAGES: usize = 150_000;
/// The maximum total size of the message bodies. Together with the next two limits and 4 MB of integer
/// columns, it keeps the data below 15 MB. Data over a limit is trimmed to the part around the time at which
/// the diagram opens.
const MAX_TEXT_BYTES: usize = 6 << 20;
const MAX_OPERATIONS: usize = 50_000;
const MAX_LOG_BYTES: usize = 2 << 20;
/// The length to which message bodies are truncated. A read reply with 4,000 values still fits.
const MAX_BODY_BYTES: usize = 20 << 10;
/// Smaller data is not compressed, so that `grep` finds it.
const MIN_COMPRESSED_BYTES: usize = 64 << 10;

#[derive(Debug, Default, Serialize)]
struct Data {
    /// The vertical lanes of the diagram. Messages, operations and marks refer to them by index.
    lanes: Vec<Lane>,
    /// When the run ended.
    end: u64,
    messages: Messages,
    /// The client operations: lane, invocation time, duration, and [`OpType`] as a number.
    operations: Vec<[u64; 4]>,
    /// The operations of the counterexamples: lane, invocation time and label.
    marks: Vec<(usize, u64, String)>,
    /// The periods in which the nemesis injected a fault or a thread was stalled; see [`area`].
    areas: Vec<Json>,
    /// The initial terms of the search box. Messages that contain them are highlighted.
    follow: Vec<String>,
    /// The indices of the messages that the first counterexample names. They are highlighted too.
    named: Vec<usize>,
    /// The index of the reply to each request of a counterexample, by the index of that request.
    replies: BTreeMap<usize, usize>,
    /// The time that the diagram shows when the page is opened.
    at: u64,
    /// The index of the message that is selected when the page is opened.
    decisive: Option<usize>,
    /// Lines of stderr: lane, time and text.
    logs: Vec<(usize, u64, String)>,
    /// The fields of the nodes' messages whose numbers the search ignores.
    counters: BTreeSet<String>,
    /// How many messages before the first one are omitted. The rows of a proof count them.
    skipped: usize,
    /// The number of messages omitted to keep the page small.
    left_out: usize,
    /// Whether the page has every message of the run, with no body truncated and no value hidden.
    is_complete: bool,
}

#[derive(Clone, Debug, Serialize)]
struct Lane {
    name: String,
    kind: &'static str,
    /// For a client, the lane of the node that it sends requests to.
    of: usize,
}

/// The messages as parallel arrays, sorted by send time.
#[derive(Debug, Default, Serialize)]
struct Messages {
    /// The time since the previous message was sent.
    after: Vec<u64>,
    /// The time from sending to delivery or loss.
    took: Vec<u64>,
    from: Vec<usize>,
    to: Vec<usize>,
    /// 0 if the message was delivered. Otherwise, the discriminant of its [`Loss`] plus 1.
    lost: Vec<u8>,
    /// How many messages earlier the body is with which this body shares a prefix.
    back: Vec<usize>,
    /// The length of the shared prefix, in UTF-16 code units as JavaScript counts them.
    same: Vec<usize>,
}

/// A message between two lanes. Times are in nanoseconds.
#[derive(PartialEq)]
pub(super) struct ShownMessage<'a> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) sent: u64,
    end: Option<u64>,
    pub(super) lost: Option<Loss>,
    pub(super) body: std::borrow::Cow<'a, str>,
}

/// The contents of a run's message diagram: its lanes, its messages, and the part to show first.
pub(super) struct Scene<'a> {
    lanes: Lanes,
    /// Sorted by send time.
    pub(super) messages: Vec<ShownMessage<'a>>,
    /// The values whose messages are highlighted.
    pub(super) follow: Vec<String>,
    /// The indices of the messages that the first counterexample names.
    pub(super) named: BTreeSet<usize>,
    /// The fields of the nodes' messages that carry no values.
    pub(super) counters: BTreeSet<String>,
    has_hidden_values: bool,
    /// The time that a diagram shows first, in nanoseconds.
    pub(super) at: u64,
    /// The index of the message that the first counterexample is about.
    decisive: Option<usize>,
    stalls: &'a [HeldThread],
}

impl<'a> Scene<'a> {
    pub(super) fn new(
        history: &History,
        counterexamples: &[Counterexample],
        sent: Option<&'a SentMessages<'a>>,
        Highlights {
            stalls,
            slowest,
            error_at,
        }: Highlights<'a>,
    ) -> Scene<'a> {
        let journal = sent.map(|sent| sent.journal);
        let lanes = Lanes::new(history, journal);
        let mut messages = journal.map_or_else(
            || history_messages(history, &lanes),
            |journal| journal_messages(journal, &lanes),
        );
        messages.sort_by_key(|message| message.sent);

        let focus = match (counterexamples.first(), error_at) {
            (Some(counterexample), _) => Focus::new(history, counterexample, journal),
            (None, Some(at)) => Focus {
                at,
                ..Focus::default()
            },
            (None, None) => {
                let (value, at) = slowest_value(history, slowest).unzip();
                Focus {
                    at: at.unwrap_or_default(),
                    followed: Vec::from_iter(value),
                    ..Focus::default()
                }
            }
        };
        let mut scene = Scene {
            lanes,
            messages,
            follow: focus.followed,
            named: BTreeSet::new(),
            counters: sent.map(|sent| sent.counters.clone()).unwrap_or_default(),
            has_hidden_values: sent.is_some_and(|sent| sent.has_hidden_values),
            at: focus.at,
            decisive: None,
            stalls,
        };
        scene.decisive = focus
            .selected
            .and_then(|subject| scene.locate(history, &subject));
        for subject in &focus.named {
            let index = scene.locate(history, subject);
            let reply = index.and_then(|index| scene.reply_to(index));
            scene.named.extend(index.into_iter().chain(reply));
        }
        scene
    }

    /// Returns the index of a message, or of an operation's request. Time and link are not enough to find a message, since a
    /// node may send several at once.
    pub(super) fn locate(&self, history: &History, subject: &Subject) -> Option<usize> {
        match subject {
            Subject::Operation(operation) => {
                let client = self.lanes.process_lane(history.event(*operation).process)?;
                self.first_since(history.began(*operation), |message| message.from == client)
            }
            Subject::Message(wanted) => {
                let wanted = shown(wanted, Address::Node(wanted.src), &self.lanes)?;
                self.first_since(wanted.sent, |message| *message == wanted)
            }
        }
    }

    fn first_since(
        &self,
        time: u64,
        is_wanted: impl Fn(&ShownMessage<'_>) -> bool,
    ) -> Option<usize> {
        let start = self.messages.partition_point(|message| message.sent < time);
        Some(start + self.messages[start..].iter().position(is_wanted)?)
    }

    /// Returns the index of the reply to the request of a client, or to a request that a service has got.
    fn reply_to(&self, index: usize) -> Option<usize> {
        let request = &self.messages[index];
        let is_of_client = self.lanes.all[request.from].kind == "client";
        if !is_of_client && self.lanes.all[request.to].kind != "service" {
            return None;
        }
        // A client waits for one reply at a time, and a service replies at once.
        let may_follow = |other: usize, message: &ShownMessage<'_>| {
            if is_of_client {
                other <= index || message.from != request.from
            } else {
                Some(message.sent) <= request.end
            }
        };
        let field = |message: &ShownMessage<'_>, name: &str| {
            serde_json::from_str::<Json>(&message.body).unwrap_or_default()[name].take()
        };
        let id = field(request, "msg_id");

        // At the same instant, a node's reply may be listed before the request.
        let start = self
            .messages
            .partition_point(|message| message.sent < request.sent);
        let later = self.messages.iter().enumerate().skip(start);
        later
            .take_while(|(other, message)| may_follow(*other, message))
            .find(|(other, message)| {
                (message.from, message.to) == (request.to, request.from)
                    && field(message, "in_reply_to") == id
                    && (*other > index || !id.is_null())
            })
            .map(|(other, _)| other)
    }

    /// Returns the indices of the request and the reply of each answered operation of `counterexamples`.
    fn replies(
        &self,
        history: &History,
        counterexamples: &[Counterexample],
    ) -> Vec<(usize, usize)> {
        let witnesses = counterexamples
            .iter()
            .flat_map(|counterexample| &counterexample.moments);
        let requests = witnesses
            .filter_map(|witness| self.locate(history, &Subject::Operation(witness.operation)));
        requests
            .filter_map(|request| Some((request, self.reply_to(request)?)))
            .collect()
    }

    pub(super) fn lane_name(&self, lane: usize) -> &str {
        &self.lanes.all[lane].name
    }

    /// Returns the indices of up to `max` messages around `self.at`, the time that the diagram shows first.
    pub(super) fn window(&self, max: usize) -> Range<usize> {
        around(&self.messages, max, |message| message.sent < self.at)
    }
}

/// Returns a range of up to `max` indices into `items`, centred on the first item for which `is_before`
/// returns false.
fn around<T>(items: &[T], max: usize, is_before: impl Fn(&T) -> bool) -> Range<usize> {
    let first = items
        .partition_point(is_before)
        .saturating_sub(max / 2)
        .min(items.len().saturating_sub(max));
    first..items.len().min(first + max)
}

/// Renders the two `<script>` elements that `axis.js` reads: `#data` with JSON, and `#texts` with the bodies.
pub(super) fn scripts(
    scene: &Scene<'_>,
    history: &History,
    counterexamples: &[Counterexample],
    journal: Option<&Journal>,
) -> Html {
    let Scene {
        lanes,
        messages,
        at,
        ..
    } = scene;
    let last_event = history.events().last().map_or(0, |event| event.time);
    let end = messages
        .iter()
        .filter_map(|message| message.end)
        .fold(last_event, u64::max);
    let mut window = scene.window(MAX_MESSAGES);
    let (columns, text) = loop {
        match encode(&messages[window.clone()], lanes, end) {
            Ok(encoded) => break encoded,
            Err(fitting) => window = scene.window(fitting.min(window.len() * 3 / 4)),
        }
    };
    let operations = operations(history, lanes, end);
    let is_whole = |message: &ShownMessage<'_>| message.body.len() <= MAX_BODY_BYTES;
    let left_out = messages.len() - window.len();
    let on_page = |index: usize| window.contains(&index).then(|| index - window.start);
    let data = Data {
        lanes: lanes.all.clone(),
        end: end / 1000,
        messages: columns,
        operations: operations[around(&operations, MAX_OPERATIONS, |op| op[1] < at / 1000)]
            .to_vec(),
        marks: marks(history, counterexamples, lanes),
        areas: timeline::periods(history)
            .iter()
            .map(|period| area(history, period, end))
            .chain(scene.stalls.iter().map(stall_area))
            .collect(),
        follow: scene.follow.clone(),
        named: scene.named.iter().copied().filter_map(on_page).collect(),
        replies: (scene.replies(history, counterexamples).into_iter())
            .filter_map(|(request, reply)| on_page(request).zip(on_page(reply)))
            .collect(),
        at: at / 1000,
        decisive: scene.decisive.and_then(on_page),
        logs: journal
            .map(|journal| logs(journal, *at))
            .unwrap_or_default(),
        counters: scene.counters.clone(),
        skipped: window.start,
        left_out,
        is_complete: journal.is_some_and(Journal::is_complete)
            && !scene.has_hidden_values
            && left_out == 0
            && messages.iter().all(is_whole),
    };
    let json = serde_json::to_string(&data)
        .unwrap_or_default()
        .replace('<', "\\u003c");
    // Only `<` can end a script element or start a comment in it, so replace it with U+0001, which never
    // occurs unescaped in JSON. `axis.js` reverses the replacement.
    let text = text.replace('<', "\u{1}");
    html! { (script("data", "application/json", &json)) (script("texts", "text/plain", &text)) }
}

/// Renders a `<script>` element with `content`, which has no `<`. `load.js` decompresses large content.
fn script(id: &str, kind: &str, content: &str) -> Html {
    let gzip = (content.len() >= MIN_COMPRESSED_BYTES).then(|| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let bytes = encoder
            .write_all(content.as_bytes())
            .and_then(|()| encoder.finish());
        BASE64_STANDARD.encode(bytes.expect("writing to memory does not fail"))
    });
    html! { script type=(kind) id=(id) data-gzip[gzip.is_some()] { (Html::from_already_escaped(gzip.unwrap_or_else(|| content.to_owned()))) } }
}

/// Encodes as many lines of stderr as fit into [`MAX_LOG_BYTES`], choosing those around the time `at`.
fn logs(journal: &Journal, at: u64) -> Vec<(usize, u64, String)> {
    // The longest JSON escape takes six bytes.
    let escaped = |byte: u8| {
        if byte < b' ' || byte == b'<' {
            6
        } else {
            1 + usize::from(b"\"\\".contains(&byte))
        }
    };
    let size = |line: &LogLine| 20 + line.text.bytes().map(escaped).sum::<usize>();
    let mut lines = journal.logs();
    while lines.len() > MAX_LOG_BYTES / 20 || lines.iter().map(size).sum::<usize>() > MAX_LOG_BYTES
    {
        lines = &lines[around(lines, lines.len() * 3 / 4, |line| line.at < at)];
    }
    lines
        .iter()
        .map(|line| (line.node.index(), line.at / 1000, line.text.clone()))
        .collect()
}

/// Encodes messages as integer columns and a text with their bodies. If the bodies exceed [`MAX_TEXT_BYTES`],
/// the error is the number of messages that were encoded until then.
fn encode(
    messages: &[ShownMessage<'_>],
    lanes: &Lanes,
    end: u64,
) -> Result<(Messages, String), usize> {
    let mut columns = Messages::default();
    let mut text = String::new();
    // Remember the latest body for each sender and size class (the base-2 logarithm of the length). The next
    // body in the same class usually has the same message type, and so shares a long prefix with it.
    let mut similar: Vec<(usize, &str)> = vec![(0, ""); lanes.all.len() * usize::BITS as usize];
    let mut last_sent = 0;
    for (index, message) in messages.iter().enumerate() {
        if text.len() > MAX_TEXT_BYTES {
            return Err(index);
        }
        let body = &message.body[..message.body.floor_char_boundary(MAX_BODY_BYTES)];
        let length = body.len().max(1).ilog2() as usize;
        let similar = &mut similar[message.from * usize::BITS as usize + length];
        let (earlier, last) = std::mem::replace(similar, (index, body));
        let (same, rest) = body.split_at(
            body.floor_char_boundary(common_prefix_len(body.as_bytes(), last.as_bytes())),
        );
        // Newlines separate the bodies. Inside JSON they are only whitespace, so a space can replace them.
        match memchr2(b'\r', b'\n', rest.as_bytes()) {
            None => text.push_str(rest),
            Some(_) => text.push_str(&rest.replace(['\r', '\n'], " ")),
        }
        text.push('\n');
        let sent = message.sent / 1000;
        columns.after.push(sent - last_sent);
        columns
            .took
            .push((message.end.unwrap_or(end) / 1000).saturating_sub(sent));
        columns.from.push(message.from);
        columns.to.push(message.to);
        columns
            .lost
            .push(message.lost.map_or(0, |why| why as u8 + 1));
        columns.back.push(index - earlier);
        columns.same.push(if same.is_ascii() {
            same.len()
        } else {
            same.encode_utf16().count()
        });
        last_sent = sent;
    }
    Ok((columns, text))
}

/// Encodes a fault period for `draw.js`. `end` is the end of the run, in nanoseconds.
fn area(history: &History, period: &FaultPeriod, end: u64) -> Json {
    let kind = match period.fault {
        Fault::Partition => "cut off",
        Fault::Kill => "killed",
        Fault::Pause => "stopped",
    };
    let lanes: Vec<u32> = period
        .nodes
        .iter()
        .filter_map(|name| Some(history.node_named(name)?.0))
        .collect();
    json!({"kind": kind, "lanes": lanes, "from": period.began / 1000, "to": period.ended.min(end) / 1000})
}

fn stall_area(stall: &HeldThread) -> Json {
    let (from, to) = (stall.period.start / 1000, stall.period.end / 1000);
    json!({"kind": "stopped", "label": format!("held at {}", stall.location), "lanes": [stall.node.0], "from": from, "to": to})
}

fn common_prefix_len(one: &[u8], other: &[u8]) -> usize {
    // Comparing whole chunks first is faster for long bodies.
    const STEP: usize = 64;
    let steps = std::iter::zip(one.as_chunks::<STEP>().0, other.as_chunks::<STEP>().0);
    let begin = STEP * steps.take_while(|(one, other)| one == other).count();
    let rest = std::iter::zip(&one[begin..], &other[begin..]);
    begin + rest.take_while(|(one, other)| one == other).count()
}

/// Maps nodes, services and clients to lane indices.
struct Lanes {
    all: Vec<Lane>,
    nodes: usize,
    /// The lane of each client thread, keyed by process number modulo `threads`.
    clients: FxHashMap<u32, usize>,
    threads: u32,
}

impl Lanes {
    /// Assigns lanes to the nodes, then to the services that received a message, then to the clients.
    fn new(history: &History, journal: Option<&Journal>) -> Lanes {
        let threads = u32::try_from(history.clients()).unwrap_or(u32::MAX).max(1);
        let lane = |name: String, kind| Lane { name, kind, of: 0 };
        let mut all: Vec<Lane> = history
            .nodes()
            .iter()
            .map(|name| lane(name.clone(), "node"))
            .collect();
        let mut clients: Vec<(u32, String)> = Vec::new();
        let mut known = rustc_hash::FxHashSet::default();
        for event in history.events() {
            if let Process::Client(process) = event.process
                && known.insert(process % threads)
            {
                clients.push((
                    process % threads,
                    history.node_of(event.process).into_owned(),
                ));
            }
        }
        clients.sort_unstable();
        if all.is_empty() {
            all = clients
                .iter()
                .map(|(_, node)| lane(node.clone(), "node"))
                .collect();
        }
        let nodes = all.len();
        for message in journal.into_iter().flat_map(Journal::messages) {
            if let Address::Service(service) = message.dest
                && all[nodes..].iter().all(|lane| lane.name != service.name())
            {
                all.push(lane(service.name().to_owned(), "service"));
            }
        }
        let mut client_lanes = FxHashMap::default();
        for (client, node) in clients {
            client_lanes.insert(client, all.len());
            let of = all[..nodes]
                .iter()
                .position(|lane| lane.name == node)
                .unwrap_or_default();
            all.push(Lane {
                name: format!("client {client}"),
                kind: "client",
                of,
            });
        }
        Lanes {
            all,
            nodes,
            clients: client_lanes,
            threads,
        }
    }

    fn process_lane(&self, process: Process) -> Option<usize> {
        let Process::Client(process) = process else {
            return None;
        };
        self.clients.get(&(process % self.threads)).copied()
    }

    fn address_lane(&self, address: Address) -> Option<usize> {
        match address {
            Address::Node(NodeId(node)) => Some(node as usize),
            Address::Client(ClientId(thread)) => self.clients.get(&thread).copied(),
            Address::Service(service) => {
                let services = self.all[self.nodes..]
                    .iter()
                    .position(|lane| lane.name == service.name());
                services.map(|index| self.nodes + index)
            }
        }
    }
}

/// Returns the messages of the journal, except those of the setup phase.
fn journal_messages<'a>(journal: &'a Journal, lanes: &Lanes) -> Vec<ShownMessage<'a>> {
    let from_nodes = journal
        .messages()
        .iter()
        .map(|message| shown(message, Address::Node(message.src), lanes));
    let others = journal
        .others()
        .iter()
        .map(|message| shown(message, message.src, lanes));
    from_nodes.chain(others).flatten().collect()
}

fn shown<'a, S>(message: &'a Message<S>, src: Address, lanes: &Lanes) -> Option<ShownMessage<'a>> {
    let end = message.delivered.or(message.lost.map(|(at, _)| at));
    let (from, to) = (lanes.address_lane(src)?, lanes.address_lane(message.dest)?);
    let (lost, body) = (message.lost.map(|(_, why)| why), (&*message.body).into());
    // Skip the messages of the setup phase, whose end time is 0. Keep those to or from a client: clients take
    // no part in the setup, so their messages at time 0 belong to the first operations.
    let involves_client = matches!(
        (src, message.dest),
        (Address::Client(_), _) | (_, Address::Client(_))
    );
    (end != Some(0) || involves_client).then_some(ShownMessage {
        from,
        to,
        sent: message.sent,
        end,
        lost,
        body,
    })
}

/// Reconstructs the clients' requests and replies from the history, for a run without a journal.
fn history_messages<'a>(history: &History, lanes: &Lanes) -> Vec<ShownMessage<'a>> {
    let message = |event: &Op| {
        let client = lanes.process_lane(event.process)?;
        let node = lanes.all[client].of;
        let value = json::from_edn(&history::file::value(history, &event.value, usize::MAX));
        let name = event.function.name();
        let (from, to, body) = match event.kind {
            OpType::Invoke => (client, node, json!({"type": name, "value": value})),
            OpType::Ok => (
                node,
                client,
                json!({"type": format!("{name}_ok"), "value": value}),
            ),
            OpType::Fail => {
                let error = event
                    .failure
                    .as_ref()
                    .map(|failure| json::from_edn(&failure.error));
                (node, client, json!({"type": "error", "text": error}))
            }
            // The history does not say whether an operation with an unknown outcome got a reply.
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

/// Encodes each operation as lane, invocation time, duration and outcome.
fn operations(history: &History, lanes: &Lanes, end: u64) -> Vec<[u64; 4]> {
    let operation = |(event, completion): (&Op, Option<&Op>)| {
        let took = completion
            .map_or(end, |event| event.time)
            .saturating_sub(event.time);
        let kind = completion.map_or(OpType::Invoke, |event| event.kind);
        Some([
            lanes.process_lane(event.process)? as u64,
            event.time / 1000,
            took / 1000,
            kind as u64,
        ])
    };
    history.operations().filter_map(operation).collect()
}

/// Encodes each operation of the counterexamples as lane, invocation time and label.
fn marks(
    history: &History,
    counterexamples: &[Counterexample],
    lanes: &Lanes,
) -> Vec<(usize, u64, String)> {
    let witnesses = counterexamples
        .iter()
        .flat_map(|counterexample| &counterexample.moments);
    let mark = |witness: &bench_harness::checker::counterexample::WitnessOp| {
        let (event, begun) = (
            history.event(witness.operation),
            history.began(witness.operation),
        );
        let words = [&*witness.request, &witness.answer, &witness.remark];
        let words: Vec<&str> = words
            .into_iter()
            .filter(|words| !words.is_empty())
            .collect();
        Some((
            lanes.process_lane(event.process)?,
            begun / 1000,
            words.join(" → "),
        ))
    };
    witnesses.filter_map(mark).collect()
}

/// Returns the value that took longest to reach all nodes, and when it was added, in nanoseconds. Without the value
/// of the slowest route, it takes that with the highest stable latency.
fn slowest_value(history: &History, by_route: Option<i64>) -> Option<(String, u64)> {
    let by_reads = || Some(set_full::check(history).worst_stale.first()?.element);
    let element = history
        .workload()
        .has_stable_latencies()
        .then(|| by_route.and_then(Element::from_int).or_else(by_reads))??;
    let is_added = |event: &&Op| event.value == OpValue::Element(element);
    let at = history
        .events()
        .iter()
        .find(is_added)
        .map_or(0, |event| event.time);
    Some((plain(&json::from_edn(&history.edn(element))), at))
}
