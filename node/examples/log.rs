//! A replicated log in the manner of Kafka, for challenge 5c of Gossip Glomers.
//!
//! Every node has all logs, so clients can send messages to any node and poll them from any node. The nodes
//! agree on the order of messages in rounds:
//!
//! 1. A node collects the writes of its clients. After the batch timeout, it sends them to all other nodes,
//!    as its batch of this round.
//! 2. The first batch of a round makes the other nodes send theirs at once, even if it is empty.
//! 3. A node that has the batches of all nodes applies them in the order of the nodes' names. So each message
//!    has the same offset everywhere. Only now do the clients get their answers.
//!
//! In a round, each node sends one message to each other node, however much clients write. So a longer batch
//! timeout saves messages, and clients wait longer. Polls are answered at once.
//!
//! While any node is unreachable, no round can end, so clients' writes have to wait. Nodes keep their state
//! only in memory, so a killed node cannot rejoin.
//!
//! ```sh
//! cargo build --release --example log
//! BATCH_TIMEOUT_MS=5 bench-cli test --challenge 5c --bin target/release/examples/log
//! ```

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::time::Duration;
use std::{env, io, mem};

use node::runtime::{Caller, Context, Handler, serve};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// How long a node waits for a peer's batch before requesting it.
const BATCH_WAIT: Duration = Duration::from_secs(1);
/// The maximum number of messages in a poll reply. Clients poll again for the rest.
const MAX_POLL_MESSAGES: usize = 500;

type Offsets = HashMap<String, usize>;

#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Send { key: String, msg: Value },
    Poll { offsets: Offsets },
    CommitOffsets { offsets: Offsets },
    ListCommittedOffsets { keys: Vec<String> },
    Batch(Batch), // from another node
}

/// The client writes that one node sends to all others in one round of replication.
#[derive(Clone, Deserialize, Serialize)]
struct Batch {
    round: u64,
    writes: Vec<Write>,
}

#[derive(Clone, Deserialize, Serialize)]
enum Write {
    Message { key: String, msg: Value },
    Commit(Offsets),
}

#[derive(Default)]
struct Log {
    batch_timeout: Duration,
    /// The messages of each key. A message's offset is its position.
    messages: HashMap<String, Vec<Value>>,
    committed: Offsets,
    /// The round in progress.
    round: u64,
    /// Batches by round and node, for the previous, current and next round.
    batches: BTreeMap<u64, BTreeMap<String, Batch>>,
    /// The client writes collected so far, which this node will send in its next batch.
    collected: Vec<Write>,
    /// The last round whose batch timeout has expired on this node.
    due: Option<u64>,
    /// Clients waiting for a reply, in the order of their writes.
    waiting: VecDeque<Caller>,
}

impl Handler for Log {
    type Request = Request;

    fn on_request(&mut self, cx: &mut Context<Log>, from: Caller, request: Request) {
        match request {
            Request::Send { key, msg } => self.write(cx, from, Write::Message { key, msg }),
            Request::CommitOffsets { offsets } => self.write(cx, from, Write::Commit(offsets)),
            Request::Poll { offsets } => {
                let mut found: HashMap<String, Vec<(usize, &Value)>> = HashMap::new();
                let mut room = MAX_POLL_MESSAGES;
                for (key, start) in offsets {
                    let messages = self.messages.get(&key).into_iter().flatten().enumerate();
                    let messages: Vec<_> = messages.skip(start).take(room).collect();
                    room -= messages.len();
                    if !messages.is_empty() {
                        found.insert(key, messages);
                    }
                }
                cx.reply(from, json!({"msgs": found}));
            }
            Request::ListCommittedOffsets { keys } => {
                let offsets: HashMap<&String, &usize> = keys
                    .iter()
                    .filter_map(|key| self.committed.get_key_value(key))
                    .collect();
                cx.reply(from, json!({"offsets": offsets}));
            }
            Request::Batch(batch) => {
                let round = batch.round;
                self.receive(cx, from.id(), batch);
                // Answer with our own batch of that round. `reply` sends it only if the peer asked for it by
                // RPC.
                if let Some(batch) = self
                    .batches
                    .get(&round)
                    .and_then(|batches| batches.get(cx.id()))
                {
                    cx.reply(from, batch);
                }
            }
        }
    }
}

impl Log {
    /// Adds a client's write to the next batch.
    fn write(&mut self, cx: &mut Context<Log>, from: Caller, write: Write) {
        if self.collected.is_empty() {
            let is_sent = self
                .batches
                .get(&self.round)
                .is_some_and(|batches| batches.contains_key(cx.id()));
            let round = self.round + u64::from(is_sent);
            cx.after(self.batch_timeout, move |log, cx| {
                log.due = Some(round);
                log.advance(cx);
            });
        }
        self.collected.push(write);
        self.waiting.push_back(from);
    }

    fn receive(&mut self, cx: &mut Context<Log>, node: &str, batch: Batch) {
        if batch.round >= self.round {
            self.batches
                .entry(batch.round)
                .or_default()
                .insert(node.to_owned(), batch);
            self.advance(cx);
        }
    }

    /// Sends this node's batch once the round has begun, and ends the round once all batches have arrived.
    fn advance(&mut self, cx: &mut Context<Log>) {
        let round = self.round;
        let batches = self.batches.entry(round).or_default();
        let has_begun = self.due == Some(round) || !batches.is_empty();
        if has_begun && !batches.contains_key(cx.id()) {
            let batch = Batch {
                round,
                writes: mem::take(&mut self.collected),
            };
            batches.insert(cx.id().to_owned(), batch.clone());
            let message = Request::Batch(batch);
            cx.peers().for_each(|peer| cx.send(peer, &message));
            cx.after(BATCH_WAIT, move |log, cx| log.ask_for_missing(cx, round));
        }
        if batches.len() < cx.ids().len() {
            return;
        }
        for (node, batch) in batches.clone() {
            for write in batch.writes {
                let answer = self.apply(write);
                if node == cx.id() {
                    cx.reply(
                        self.waiting.pop_front().expect("a client for each write"),
                        answer,
                    );
                }
            }
        }
        self.round += 1;
        // Keep this round's batches: another node may still request ours.
        self.batches.retain(|kept, _| *kept >= round);
        self.advance(cx);
    }

    /// Applies a write, and returns the reply for its client.
    fn apply(&mut self, write: Write) -> Value {
        match write {
            Write::Message { key, msg } => {
                let messages = self.messages.entry(key).or_default();
                messages.push(msg);
                json!({"offset": messages.len() - 1})
            }
            Write::Commit(offsets) => {
                for (key, offset) in offsets {
                    let committed = self.committed.entry(key).or_default();
                    *committed = offset.max(*committed);
                }
                json!({})
            }
        }
    }

    /// Retransmits this node's batch to each peer whose batch is missing, and requests that batch.
    fn ask_for_missing(&mut self, cx: &mut Context<Log>, round: u64) {
        if self.round > round {
            return;
        }
        let batches = &self.batches[&round];
        for peer in cx.peers().filter(|peer| !batches.contains_key(*peer)) {
            let batch = Request::Batch(batches[cx.id()].clone());
            cx.rpc(peer, batch, BATCH_WAIT, move |log, cx, answer| {
                if let Ok(batch) = answer {
                    log.receive(cx, peer, batch);
                }
            });
        }
        cx.after(BATCH_WAIT, move |log, cx| log.ask_for_missing(cx, round));
    }
}

/// Creates a node that collects writes for `batch_timeout` before sending them to its peers.
pub fn replica(batch_timeout: Duration) -> impl Handler {
    Log {
        batch_timeout,
        ..Log::default()
    }
}

fn main() -> io::Result<()> {
    let millis =
        env::var("BATCH_TIMEOUT_MS").map_or(5, |text| text.parse().expect("whole milliseconds"));
    serve(replica(Duration::from_millis(millis)))
}
