//! One node of the cluster, as a state machine.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bench_evidence::causes::Defect;
use bench_harness::address::{Address, NodeId};
use bench_harness::settings::Settings;
use bench_harness::workload::topology::neighbours;
use node::Time;
use serde::{Deserialize, Serialize};

use crate::design::{BatchContent, Bug, Design, Peers, Repair, Replies, Sends};

const FULL_BATCH: usize = 4;
const CAP: usize = 16;
const MAX_TRIES: u32 = 10;
const START_DELAY: Duration = Duration::from_secs(1);
/// A node that forwards known values does so this often, since the cluster has no guard against storms.
const MAX_FORWARDINGS: u32 = 6;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Message {
    r#type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    msg_id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    in_reply_to: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<Vec<u64>>,
}

/// What a node owes to one peer.
#[derive(Default)]
struct Link {
    unsent: Vec<u64>,
    unconfirmed: BTreeSet<u64>,
    /// The values of each request that has no reply yet.
    open: BTreeMap<u64, Vec<u64>>,
}

pub(crate) struct Member {
    design: Design,
    id: NodeId,
    timer: Option<Duration>,
    /// The first value of the last third of a whole run.
    first_late_value: u64,
    /// How often each value has arrived.
    arrivals: BTreeMap<u64, u32>,
    links: BTreeMap<NodeId, Link>,
    turn: usize,
    last_msg_id: u64,
    next_flush: Time,
    /// By the time at which each is due, with the number of its tries so far.
    retries: VecDeque<(Time, NodeId, Message, u32)>,
    unanswered_peers: Vec<(NodeId, Message)>,
    unanswered_clients: Vec<(Address, Message)>,
    pub(crate) outbox: Vec<(Address, Message)>,
}

impl Member {
    pub(crate) fn new(
        design: Design,
        id: NodeId,
        timer: Option<Duration>,
        whole: &Settings,
    ) -> Member {
        let mut peers: Vec<usize> = match design.peers {
            _ if design.has(Defect::SendsNothing) => Vec::new(),
            Peers::Suggested => {
                neighbours(whole.topology, whole.node_count).swap_remove(id.index())
            }
            Peers::Star if id.index() > 0 => vec![0],
            _ => (0..whole.node_count)
                .filter(|peer| *peer != id.index())
                .collect(),
        };
        peers.retain(|peer| *peer > id.index() || !design.has(Defect::SendsOneWay));
        peers.extend(design.has(Defect::SendsToItself).then_some(id.index()));
        Member {
            design,
            id,
            timer,
            // Half of the operations are broadcasts.
            first_late_value: (whole.rate * whole.time_limit.as_secs_f64() / 3.0) as u64,
            arrivals: BTreeMap::new(),
            links: peers
                .into_iter()
                .map(|peer| (NodeId(peer as u32), Link::default()))
                .collect(),
            turn: 0,
            last_msg_id: 0,
            next_flush: Time::NEVER,
            retries: VecDeque::new(),
            unanswered_peers: Vec::new(),
            unanswered_clients: Vec::new(),
            outbox: Vec::new(),
        }
    }

    pub(crate) fn next_deadline(&self) -> Time {
        self.retries
            .front()
            .map_or(Time::NEVER, |(due, ..)| *due)
            .min(self.next_flush)
    }

    pub(crate) fn handle_timeout(&mut self, now: Time) {
        if self.next_flush <= now {
            self.start_timer(now);
            self.flush(now);
        }
        for _ in 0..self.retries.partition_point(|(due, ..)| *due <= now) {
            let (_, peer, request, tries) = self.retries.pop_front().expect("a retry is due");
            if request
                .msg_id
                .is_some_and(|msg_id| self.links[&peer].open.contains_key(&msg_id))
            {
                self.transmit(now, peer, request, tries + 1);
            }
        }
    }

    pub(crate) fn handle_message(&mut self, now: Time, src: Address, message: Message) {
        match (src, message.r#type.as_str()) {
            (Address::Node(peer), _) => self.handle_peer(now, peer, message),
            (_, "broadcast") => {
                self.learn(now, message.message.as_slice(), None);
                self.unanswered_clients.push((src, message));
            }
            (_, "read") => self.reply(src, &message, Some(self.values())),
            (_, "init") => {
                self.start_timer(if self.design.sends == Sends::AfterDelay {
                    now + START_DELAY
                } else {
                    now
                });
                self.reply(src, &message, None);
            }
            _ => self.reply(src, &message, None),
        }
        self.answer_clients();
    }

    fn handle_peer(&mut self, now: Time, peer: NodeId, message: Message) {
        self.learn(
            now,
            message.messages.as_deref().unwrap_or_default(),
            Some(peer),
        );
        match (message.in_reply_to, self.design.replies) {
            (Some(msg_id), _) => {
                let link = self
                    .links
                    .get_mut(&peer)
                    .expect("a reply follows a request");
                for value in link.open.remove(&msg_id).unwrap_or_default() {
                    link.unconfirmed.remove(&value);
                }
                if self.design.repairs(Repair::AcksPastGap) {
                    link.open.retain(|open, _| *open > msg_id);
                }
                if self.design.has(Defect::WaitsForReplies) {
                    self.send_to(now, peer);
                }
            }
            (None, Replies::AtOnce) => self.answer_peer(peer, &message),
            (None, Replies::WithNextBatch) => self.unanswered_peers.push((peer, message)),
            (None, Replies::None) => {}
        }
    }

    fn values(&self) -> Vec<u64> {
        self.arrivals.keys().copied().collect()
    }

    fn start_timer(&mut self, now: Time) {
        self.next_flush = self.timer.map_or(Time::NEVER, |timer| now + timer);
    }

    fn drops(&self, value: u64) -> bool {
        match self.design.bug {
            Some(Bug::LosesEarly) => self.id == NodeId(1) && value == 2,
            Some(Bug::LosesLate) => self.id == NodeId(1) && value >= self.first_late_value,
            _ => false,
        }
    }

    /// Stores `values`, and queues the new ones for the peers that may lack them.
    fn learn(&mut self, now: Time, values: &[u64], sender: Option<NodeId>) {
        let forwards_known = self.design.has(Defect::ForwardsKnown);
        let relays = sender.is_none()
            || forwards_known
            || matches!(self.design.peers, Peers::Suggested | Peers::Star);
        let mut has_news = false;
        for &value in values {
            if self.drops(value) {
                continue;
            }
            let arrivals = self.arrivals.entry(value).or_default();
            *arrivals += 1;
            if !relays || *arrivals > if forwards_known { MAX_FORWARDINGS } else { 1 } {
                continue;
            }
            for (_, link) in self
                .links
                .iter_mut()
                .filter(|(peer, _)| forwards_known || Some(**peer) != sender)
            {
                link.unsent.push(value);
                link.unconfirmed.insert(value);
                has_news = true;
            }
        }
        match self.design.sends {
            _ if !has_news => {}
            Sends::AtOnce => self.flush(now),
            Sends::AfterPause => self.start_timer(now),
            Sends::AtSizeOrTimeout
                if self
                    .links
                    .values()
                    .any(|link| link.unsent.len() >= FULL_BATCH) =>
            {
                self.start_timer(now);
                self.flush(now);
            }
            _ => {}
        }
    }

    fn flush(&mut self, now: Time) {
        for (peer, request) in std::mem::take(&mut self.unanswered_peers) {
            self.answer_peer(peer, &request);
        }
        let mut peers: Vec<NodeId> = self.links.keys().copied().collect();
        if self.design.peers == Peers::InTurn && !peers.is_empty() {
            self.turn += 1;
            peers = vec![peers[self.turn % peers.len()]];
        }
        peers.into_iter().for_each(|peer| self.send_to(now, peer));
    }

    fn send_to(&mut self, now: Time, peer: NodeId) {
        let design = self.design;
        let is_polling = design.peers == Peers::Star && design.content == BatchContent::InReplies;
        let waits = design.has(Defect::WaitsForReplies);
        let link = self.links.get_mut(&peer).expect("a peer");
        if is_polling && self.id == NodeId(0)
            || waits && !link.open.is_empty()
            || design.repairs(Repair::WithNextValue) && link.unsent.is_empty()
        {
            return;
        }
        let cap = match design.sends {
            _ if waits => 1,
            Sends::WithCap => CAP,
            _ => usize::MAX,
        };
        let unsent = link.unsent.drain(..cap.min(link.unsent.len())).collect();
        let values: Vec<u64> = match design.content {
            BatchContent::New | BatchContent::InReplies => unsent,
            BatchContent::Unconfirmed => link.unconfirmed.iter().copied().take(cap).collect(),
            BatchContent::WholeState => self.values(),
        };
        if values.is_empty() && is_polling {
            self.request(now, peer, &[]);
        }
        for page in values.chunks(if design.has(Defect::SendsOneByOne) {
            1
        } else {
            cap
        }) {
            self.request(now, peer, page);
        }
    }

    fn request(&mut self, now: Time, peer: NodeId, values: &[u64]) {
        self.last_msg_id += 1;
        self.links
            .get_mut(&peer)
            .expect("a peer")
            .open
            .insert(self.last_msg_id, values.to_vec());
        let request = Message {
            r#type: "gossip".to_owned(),
            msg_id: Some(self.last_msg_id),
            messages: Some(values.to_vec()),
            ..Message::default()
        };
        self.transmit(now, peer, request, 1);
    }

    fn transmit(&mut self, now: Time, peer: NodeId, request: Message, tries: u32) {
        let gives_up = self.design.repairs(Repair::GivesUp) && tries >= MAX_TRIES;
        if let Some(ms) = self.design.retry_ms()
            && !gives_up
        {
            let doublings = if self.design.repairs(Repair::DoublesWait) {
                tries - 1
            } else {
                0
            };
            let due = now + Duration::from_millis(ms << doublings);
            let index = self
                .retries
                .partition_point(|(earlier, ..)| *earlier <= due);
            self.retries
                .insert(index, (due, peer, request.clone(), tries));
        }
        self.outbox.push((Address::Node(peer), request));
    }

    fn answer_peer(&mut self, peer: NodeId, request: &Message) {
        let values = match self.links.get_mut(&peer) {
            Some(link) if self.design.content == BatchContent::InReplies => {
                Some(std::mem::take(&mut link.unsent))
            }
            _ => None,
        };
        self.reply(Address::Node(peer), request, values);
    }

    fn answer_clients(&mut self) {
        for (client, request) in std::mem::take(&mut self.unanswered_clients) {
            let value = request.message.expect("a broadcast has a value");
            if self.design.has(Defect::ClientWaits)
                && self
                    .links
                    .values()
                    .any(|link| link.unconfirmed.contains(&value))
            {
                self.unanswered_clients.push((client, request));
            } else {
                self.reply(client, &request, None);
            }
        }
    }

    fn reply(&mut self, dest: Address, request: &Message, messages: Option<Vec<u64>>) {
        let r#type = format!("{}_ok", request.r#type);
        self.outbox.push((
            dest,
            Message {
                r#type,
                in_reply_to: request.msg_id,
                messages,
                ..Message::default()
            },
        ));
    }
}
