//! The event loop of an in-process run.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bench_evidence::routes::{Routes, Tracer};
use bench_evidence::store::journal::Journal;
use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::history::{History, LogId};
use bench_harness::network::Delivery;
use bench_harness::network::counts::MessageCounts;
use bench_harness::network::delays::HostDelays;
use bench_harness::network::traffic::Traffic;
use bench_harness::run::{ProcessAction, Run, RunPhase, SetupError};
use bench_harness::settings::{Fault, Settings, node_names};
use bench_harness::workload::topology::neighbours;
use bench_harness::{checker, launch};
use node::{Incarnation, Node, Recovery, Reply, ReplyTo, Start, Time, Transmit, Values};

use super::payload;
use super::payload::TypedBody;
use super::pipes::{Outbound, Pipes};
use super::processes::{Inbound, Processes};

/// The Unix time at which a run begins. A real node takes its incarnation from the wall clock, and sends it in every
/// message, so the number of its digits counts towards the bytes.
const EPOCH_MS: u64 = 1_700_000_000_000;

/// A run in simulated time.
#[derive(Debug)]
pub struct Simulation {
    run: Run<TypedBody>,
    processes: Processes,
    pipes: Pipes,
    config: node::Config,
    /// The neighbours of each node, if its strategy follows the topology.
    neighbours: Option<Vec<Vec<usize>>>,
    seed: u64,
    now: Time,
    /// The clients that await a reply from the node being woken, in request order.
    unanswered: VecDeque<ClientId>,
    /// A buffer for the messages that the currently running node writes. It is kept to reuse its allocation.
    written: Vec<(Address, TypedBody)>,
    /// The name given to every client. `unanswered` routes the replies, so names need not differ.
    client_name: Arc<str>,
    /// For each node, the history's list of its values. A read is recorded as a prefix of that list.
    values: Vec<Option<LogId>>,
    /// Each node's write-ahead log, which survives a kill. `None` if nodes keep no logs.
    logs: Option<Vec<Values>>,
    /// All messages, if [`Simulation::with_journal`] was used.
    journal: Option<Journal>,
    tracer: Option<Tracer>,
}

impl Simulation {
    /// Creates a simulation at time zero, with no node launched yet.
    pub fn new(settings: &Settings, config: node::Config, seed: u64) -> Simulation {
        let names = node_names(settings.node_count);
        let nodes = names.len();
        let launches = launch::schedule(nodes, seed);
        let launches = launches
            .into_iter()
            .map(|(after, node)| (Time::ZERO + after, node));
        let delays = HostDelays::of(settings.noise);
        Simulation {
            run: Run::new(settings.clone(), names, seed),
            processes: Processes::new(nodes, launches, delays, seed),
            pipes: Pipes::new(nodes, seed),
            config,
            neighbours: (config.strategy.follows_topology())
                .then(|| neighbours(settings.topology, nodes)),
            seed,
            now: Time::ZERO,
            unanswered: VecDeque::new(),
            written: Vec::new(),
            client_name: Arc::from("c"),
            values: vec![None; nodes],
            logs: settings
                .nemesis
                .faults
                .contains(Fault::Kill)
                .then(|| vec![Values::default(); nodes]),
            journal: None,
            tracer: None,
        }
    }

    /// Records every message in a journal.
    #[must_use]
    pub fn with_journal(self) -> Simulation {
        Simulation {
            journal: Some(Journal::default()),
            ..self
        }
    }

    /// Follows the routes of values, if there are several nodes.
    pub fn with_routes(self) -> Simulation {
        let nodes = self.values.len();
        Simulation {
            tracer: (nodes > 1).then(|| Tracer::new(nodes)),
            ..self
        }
    }

    pub fn take_routes(&mut self) -> Option<Routes> {
        self.tracer
            .take()?
            .finish(&node_names(self.values.len()), |value| value as i64)
    }

    /// Makes a killed node forget its values.
    #[must_use]
    pub fn without_logs(self) -> Simulation {
        Simulation { logs: None, ..self }
    }

    /// Returns the nodes that have been launched and not killed.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.processes.nodes()
    }

    /// Runs until the last final read has been answered.
    ///
    /// # Errors
    /// If a node does not answer during set-up.
    pub fn run_to_end(&mut self) -> Result<(), SetupError> {
        while !self.run.is_over() && self.step(None) {}
        match self.run.phase() {
            RunPhase::Failed(error) => Err(error.clone()),
            _ => Ok(()),
        }
    }

    /// Keeps the nodes running for up to `timeout` after the end of the run. Returns whether all became idle.
    pub fn settle(&mut self, timeout: Duration) -> bool {
        let limit = self.now + timeout;
        while self.step(Some(limit)) {}
        self.nodes().all(Node::is_idle)
    }

    /// Returns the values whose broadcast was acknowledged or that appeared in a read.
    pub fn known_to_clients(&self) -> impl Iterator<Item = node::Value> + '_ {
        let history = self.run.history();
        let values = checker::known_to_clients(history).into_iter();
        values.filter_map(|element| history.edn(element).as_int().map(node::Value::Int))
    }

    pub fn now(&self) -> Time {
        self.now
    }

    /// Ends the simulation. There is a journal if [`Simulation::with_journal`] was used.
    pub fn finish(mut self) -> (History, Option<Journal>) {
        if let Some(journal) = &mut self.journal {
            // The encoder can be given an empty history: only replies to clients need the real one, and those
            // are never still in flight.
            journal.complete(&mut self.run, self.now, |body| {
                body.to_json(&History::default()).into()
            });
        }
        (self.run.into_history(), self.journal)
    }

    /// Returns the number of messages sent so far.
    pub fn message_counts(&self) -> MessageCounts {
        self.run.message_counts()
    }

    pub fn traffic(&self) -> Traffic {
        self.run.traffic()
    }

    /// Advances to the next deadline and handles all events that are due. Returns `false` if there is no
    /// deadline up to `limit`.
    fn step(&mut self, limit: Option<Time>) -> bool {
        let next = self
            .run
            .next_deadline()
            .min(self.processes.next_deadline())
            .min(self.pipes.next_deadline());
        if next == Time::NEVER || limit.is_some_and(|limit| next > limit) {
            return false;
        }
        self.now = self.now.max(next);
        self.run.handle_timeout(self.now);
        while let Some(Delivery {
            src,
            dest,
            payload,
            sent,
            ..
        }) = self.run.poll_delivery(self.now)
        {
            self.record_delivery((src, Address::Node(dest)), sent, &payload);
            if let Some(tracer) = &mut self.tracer {
                payload.trace(tracer, (src, dest), (sent, self.now));
            }
            self.processes.deliver(self.now, dest, src, payload);
        }
        self.apply_process_actions();
        while let Some(node) = self.processes.waking(self.now) {
            self.wake(node);
        }
        while let Some(node) = self.pipes.readable(self.now) {
            while let Some(Outbound { dest, body, .. }) = self.pipes.read(self.now, node) {
                if let Address::Client(_) = dest {
                    self.record_delivery((Address::Node(node), dest), self.now, &body);
                }
                // A reply can arrive after its client has timed out and closed. Like Maelstrom, stop reading
                // from the node in that case.
                if self
                    .run
                    .handle_message(self.now, Address::Node(node), dest, body)
                    .is_err()
                {
                    self.pipes.close(node);
                }
            }
        }
        self.apply_process_actions();
        true
    }

    /// Records a delivery at the current time, if there is a journal.
    fn record_delivery(&mut self, route: (Address, Address), sent: Time, body: &TypedBody) {
        if let Some(journal) = &mut self.journal {
            let text = body.to_json(self.run.history());
            journal.deliver(route, (sent, self.now), text.into(), None);
        }
    }

    /// Applies the nemesis's pending kills, restarts, pauses and resumes.
    fn apply_process_actions(&mut self) {
        while let Some((node, action)) = self.run.poll_process_action() {
            match action {
                ProcessAction::Kill => {
                    self.processes.kill(node);
                    self.pipes.reset(node);
                }
                ProcessAction::Start => self.processes.restart(self.now, node),
                ProcessAction::Pause => self.processes.pause(self.now, node),
                ProcessAction::Resume => self.processes.resume(self.now, node),
            }
        }
    }

    /// Launches a node, or lets it read its messages and handle its deadline.
    fn wake(&mut self, id: NodeId) {
        let now = self.now;
        let stages = self.processes.stages(now);
        let Some((node, stdin)) = self.processes.awake(id) else {
            return self.launch(id);
        };
        let values = &mut self.values[id.index()];
        while let Some((Inbound { src, mut body, .. }, is_late)) = stdin.poll(now) {
            // A typed request leaves the topology out, since it would grow with the square of the cluster.
            if let TypedBody::Request {
                request: request @ node::Request::Topology,
                ..
            } = &mut body
                && let Some(neighbours) = &self.neighbours
            {
                let own = neighbours[id.index()]
                    .iter()
                    .map(|&peer| node::PeerId(peer as u32));
                *request = node::Request::Neighbours(own.collect());
            }
            match (body, src) {
                (TypedBody::Request { request, .. }, Address::Client(_))
                    if is_late && !matches!(request, node::Request::Init { .. }) =>
                {
                    node.on_late_request(now, request);
                }
                (TypedBody::Request { request, msg_id }, Address::Client(client)) => {
                    self.unanswered.push_back(client);
                    node.on_request(
                        now,
                        ReplyTo {
                            client: self.client_name.clone(),
                            msg_id,
                        },
                        request,
                    );
                }
                (TypedBody::Peer(message), Address::Node(from)) => {
                    node.on_message(now, from, message);
                }
                _ => {}
            }
        }
        if let Some(logs) = &mut self.logs {
            logs[id.index()].insert_all(node.unlogged());
            node.on_logged(now);
        }
        let mut deadline = node.next_deadline();
        if deadline.is_some_and(|at| at <= now) {
            node.on_timeout(now);
            deadline = node.next_deadline();
        }
        while let Some(transmit) = node.poll_transmit() {
            self.written.extend(match transmit {
                Transmit::ToPeer { to, message } => {
                    Some((Address::Node(to), TypedBody::Peer(message)))
                }
                Transmit::ToClient { to, reply } => {
                    if let Reply::ReadOk { len } = reply {
                        let history = self.run.history_mut();
                        let log = *values.get_or_insert_with(|| history.add_log(len));
                        let recorded = history.log(log).len();
                        let new = &node.values().as_slice()[recorded.min(len)..len];
                        history.extend_log(log, new.iter().map(payload::element));
                    }
                    // A node answers requests in the order in which it has read them.
                    let client = self.unanswered.pop_front().map(Address::Client);
                    client.map(|client| (client, TypedBody::reply_to(to.msg_id, reply, *values)))
                }
            });
        }
        self.pipes.write(now, id, stages, &mut self.written);
        self.processes.sleep(now, id, deadline);
    }

    fn launch(&mut self, id: NodeId) {
        // Start a new list of values in the history, since a restarted node may report them in another order.
        self.values[id.index()] = None;
        let seed = self
            .seed
            .wrapping_mul(0x9E37_79B9_7F4A_7C15)
            .wrapping_add(u64::from(id.0));
        let mut node = Node::new(self.config, self.now, seed);
        let is_first = matches!(self.run.phase(), RunPhase::Init(_));
        let log = self.logs.as_ref().map(|logs| logs[id.index()].clone());
        node.recover(Recovery {
            incarnation: Incarnation(
                EPOCH_MS + u64::from(!is_first) + self.now.as_nanos() / 1_000_000,
            ),
            start: if is_first {
                Start::First
            } else {
                Start::Restarted
            },
            log,
        });
        self.processes.start(id, node);
        self.run.handle_started(self.now, id);
        self.processes.sleep(self.now, id, None);
    }
}
