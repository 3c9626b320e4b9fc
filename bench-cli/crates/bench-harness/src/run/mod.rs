//! The whole run as one state machine: set-up, operations and faults, recovery, final reads.
//!
//! The driver reports events with `handle_*`, fetches deliveries and process actions with `poll_*`, and calls
//! [`Run::handle_timeout`] no later than [`Run::next_deadline`]. Time must not run backwards. Calls with the
//! same time may come in any order.

mod clients;
mod faults;
mod follow;
mod liveness;
mod lookahead;
mod operations;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use node::Time;

use self::clients::{Client, Owner, Timeout};
use self::faults::FaultState;
pub use self::faults::ProcessAction;
use self::follow::Progress;
use self::liveness::Liveness;
pub use self::liveness::Unanswered;
use self::operations::Thread;
use crate::address::{Address, ClientId, NodeId};
use crate::generator::Generator;
use crate::history::History;
use crate::network::counts::MessageCounts;
use crate::network::delays::DeliveryTiming;
use crate::network::traffic::{Traffic, TrafficMeter};
use crate::network::{Delivery, Lost, Network};
use crate::payload::Payload;
use crate::services::{Served, Services};
use crate::settings::Settings;
use crate::workload::Workload;

/// How long a node has to answer `init`.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The phase of a run.
#[derive(Clone, Debug, PartialEq)]
pub enum RunPhase {
    /// Nodes start and receive `init`. Holds the number of nodes that have not replied.
    Init(usize),
    /// Nodes receive the workload's set-up request, such as `topology`. Holds the number that have not
    /// replied.
    SetUp(usize),
    /// Clients perform operations and the nemesis injects faults.
    Main,
    /// The time limit is over, but some operations have not completed.
    Draining,
    /// Faults are healed, and the nodes have until this time to converge before the final operations.
    Recovery(Time),
    /// Every thread performs its final operations, which are reads in most workloads.
    Final {
        /// The time at which the recovery ended.
        since: Time,
    },
    /// The run is over.
    Done,
    /// A node could not be set up.
    Failed(SetupError),
}

/// The reason why a node could not be set up.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SetupError {
    /// The node did not reply in time.
    #[error("expected node {node} to respond to {rpc}, but it did not within {}", node::durations::format(*.timeout))]
    Silent {
        node: String,
        /// The request's `type`.
        rpc: &'static str,
        timeout: Duration,
    },
    /// No reply can arrive, because the driver has stopped reading the node's output.
    #[error("expected node {node} to respond to {rpc}")]
    Unread {
        node: String,
        /// The request's `type`.
        rpc: &'static str,
    },
    /// The node replied with an error or a malformed message.
    #[error("node {node} answered {rpc} with {answer}")]
    Refused {
        node: String,
        /// The request's `type`.
        rpc: &'static str,
        /// A description of the reply.
        answer: String,
    },
}

/// The reason why a client could not accept a node's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Undeliverable {
    /// The client does not exist or is closed. Real Maelstrom warns and stops reading from the sender.
    #[error("client c{} is not (or no longer) on the network", .0.0)]
    NoClient(ClientId),
    /// The message answers a request that timed out, and the client has since been closed.
    #[error("the client waited {} for the answer to {request}, and left", node::durations::format(*.timeout))]
    Late {
        /// The request's `type`.
        request: &'static str,
        timeout: Duration,
    },
    /// The client is waiting for a reply, but `in_reply_to` matches none of its requests. Real Maelstrom
    /// ignores such a message.
    #[error(
        "a right answer to this {request} has \"in_reply_to\": {msg_id}, the msg_id of the request"
    )]
    NoAnswer {
        /// The request's `type`.
        request: &'static str,
        /// The `msg_id` of the outstanding request.
        msg_id: u64,
    },
}

/// One run, as a state machine without I/O. `P` is the driver's representation of a message body.
#[derive(Debug)]
pub struct Run<P> {
    settings: Settings,
    names: Vec<String>,
    network: Network<P>,
    services: Services<P>,
    traffic: TrafficMeter,
    clients: Vec<Client>,
    threads: Vec<Thread>,
    free_threads: usize,
    /// The threads that may have a final operation to start. Asking all of them after each reply would take quadratic time.
    awaiting_final: Vec<usize>,
    /// The thread whose turn is next. The value `threads.len()` stands for the nemesis.
    next_thread: usize,
    generator: Generator,
    workload: Box<dyn Workload>,
    faults: FaultState,
    history: History,
    timeouts: VecDeque<Timeout>,
    phase: RunPhase,
    /// The time at which the current phase next has work to do, or [`Time::NEVER`].
    wake: Time,
    /// Time zero of the history: when the last node answered `init`.
    origin: Time,
    seed: u64,
    /// Empty without a plan.
    progress: Progress,
    /// For each node, the earliest time of its next request. Empty if it must be computed again.
    forecast: Vec<Time>,
    liveness: Liveness,
    init_timeout: Duration,
}

impl<P: Payload> Run<P> {
    /// Creates a run for the nodes in `names`, which the driver must then start. `names.len()` overrides the
    /// node count in `settings`.
    pub fn new(settings: Settings, names: Vec<String>, seed: u64) -> Run<P> {
        let settings = Settings {
            node_count: names.len(),
            ..settings
        };
        let nodes = names.len();
        let clients = settings.client_count();
        let timing = DeliveryTiming::maelstrom(settings.noise);
        let mut network = Network::new(nodes, settings.latency, timing, seed);
        network.faults = settings.message_faults;
        // The nodes have not been launched yet, so hold messages in their queues until they start.
        (0..nodes as u32).for_each(|node| network.pause(NodeId(node)));
        let mut generator = Generator::new(&settings, seed);
        let mut history = History::new(settings.workload);
        history.set_nodes(&names, clients);
        Run {
            network,
            services: Services::new(settings.latency, timing, seed),
            traffic: TrafficMeter::new(&names),
            clients: Vec::new(),
            threads: (0..clients)
                .map(|client| Thread::new(client, nodes))
                .collect(),
            free_threads: clients,
            awaiting_final: Vec::new(),
            next_thread: 0,
            workload: settings.workload.clients(&settings, &mut generator.rng),
            generator,
            faults: FaultState::new(nodes),
            history,
            timeouts: VecDeque::new(),
            phase: RunPhase::Init(nodes),
            wake: Time::NEVER,
            origin: Time::ZERO,
            seed,
            progress: Progress::default(),
            forecast: Vec::new(),
            liveness: Liveness::default(),
            init_timeout: INIT_TIMEOUT,
            settings,
            names,
        }
    }

    /// Replaces Maelstrom's time limit for an answer to `init`. Call this before any node starts.
    pub fn set_init_timeout(&mut self, timeout: Duration) {
        self.init_timeout = timeout;
    }

    /// Limits the main phase to `max` client operations. The final operations still follow.
    pub fn limit_operations(&mut self, max: u64) {
        self.generator.limit_operations(max);
    }

    pub fn phase(&self) -> &RunPhase {
        &self.phase
    }

    /// Returns whether the run has finished or failed.
    pub fn is_over(&self) -> bool {
        matches!(self.phase, RunPhase::Done | RunPhase::Failed(_))
    }

    pub fn history(&self) -> &History {
        &self.history
    }

    /// Returns the history mutably, so that a driver can append the set elements that a node learns to that
    /// node's log.
    pub fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    /// Consumes the run and returns its history.
    pub fn into_history(self) -> History {
        self.history
    }

    pub fn message_counts(&self) -> MessageCounts {
        self.network.counts().with_services(self.services.counts())
    }

    pub fn traffic(&self) -> Traffic {
        self.traffic.total()
    }

    /// Returns the messages that were dropped or are still in flight.
    pub fn lost(&self, now: Time) -> Vec<Lost<P>> {
        self.network
            .clone()
            .take_lost(now)
            .into_iter()
            .chain(self.services.lost(now))
            .collect()
    }

    /// Removes and returns the messages dropped so far.
    pub fn drain_lost(&mut self) -> Vec<Lost<P>> {
        self.network.drain_lost()
    }

    /// Returns the sender, receiver and payload of each message in flight to a node or a service.
    pub fn undelivered(&self) -> impl Iterator<Item = (Address, Address, &P)> {
        let to_nodes = self
            .network
            .undelivered()
            .map(|(src, dest, body)| (src, Address::Node(dest), body));
        to_nodes.chain(self.services.undelivered())
    }

    /// Estimates the memory of the services' keys and values, in bytes.
    pub fn stored_bytes(&self) -> usize {
        self.services.stored_bytes()
    }

    /// Handles the start or restart of a node's process, and sends it `init`. On its first start, the node
    /// also receives the messages already queued for it.
    pub fn handle_started(&mut self, now: Time, node: NodeId) {
        if self.is_dead(node) {
            // A fault has killed the node again before the driver could start it.
            return;
        }
        let owner = if matches!(self.phase, RunPhase::Init(_)) {
            self.network.resume(now, node);
            Owner::Init(node)
        } else {
            self.network.restart(now, node);
            Owner::Restart(node)
        };
        let client = self.open_client(owner);
        let names = std::mem::take(&mut self.names);
        self.call(now, client, node, "init", |msg_id| {
            P::init(node, &names, msg_id)
        });
        self.names = names;
        if let Owner::Restart(_) = owner {
            self.handle_restart(now, node, client);
        }
    }

    /// Routes a message that a node or a service has sent, and fires the faults that sending it triggers.
    ///
    /// # Errors
    /// If the receiver is a client that cannot accept the message. A rejected message is counted as sent only
    /// if the error is [`Undeliverable::NoAnswer`].
    pub fn handle_message(
        &mut self,
        now: Time,
        src: Address,
        dest: Address,
        payload: P,
    ) -> Result<(), Undeliverable> {
        self.traffic.add(src, dest, || payload.compact_len());
        match dest {
            Address::Node(node) => {
                let fate = self.fire_at_send(now, src, dest, &payload);
                self.network
                    .send_with(now, (src, node), P::kind, payload, fate);
            }
            Address::Service(service) => {
                let fate = self.fire_at_send(now, src, dest, &payload);
                self.services.send(now, (src, service), payload, fate);
            }
            Address::Client(client) => {
                let copy = self.awaits_triggers().then(|| payload.clone());
                match self.deliver_to_client(now, src, client, payload) {
                    Err(Undeliverable::Late { .. }) if self.may_be_delayed(src) => {}
                    result => result?,
                }
                if let Some(payload) = copy {
                    self.fire_at_send(now, src, dest, &payload);
                }
                self.advance(now);
            }
        }
        Ok(())
    }

    /// Performs the restarts, request timeouts, operations and faults that are due by `now`.
    pub fn handle_timeout(&mut self, now: Time) {
        if self.next_timeout() <= now {
            self.apply_effects(now);
            self.expire(now);
            self.advance(now);
        }
    }

    /// Removes and returns the next message that is due at a node by `now`, and fires the faults that receiving it
    /// triggers.
    pub fn poll_delivery(&mut self, now: Time) -> Option<Delivery<P>> {
        loop {
            let delivery = self.network.poll_delivery(now)?;
            let fate = self.fire_at_delivery(now, &delivery);
            if let Some(delivery) = self.network.intercept(now, delivery, fate) {
                return Some(delivery);
            }
        }
    }

    /// Lets a service handle the next request that is due, sends the reply, and returns both. If nodes use
    /// services, call this before [`Run::poll_delivery`].
    pub fn poll_service(&mut self, now: Time) -> Option<Served<P>> {
        let served = self.services.poll(now)?;
        if let Some(answer) = &served.answer {
            let src = Address::Service(served.service);
            // Delivery fails only if a node put the address of a closed or unknown client in its request. The
            // reply is then dropped.
            let _ = self.handle_message(now, src, served.src, answer.clone());
        }
        Some(served)
    }

    /// Returns the earliest time at which a message is due or [`Run::handle_timeout`] has work to do, or
    /// [`Time::NEVER`].
    pub fn next_deadline(&mut self) -> Time {
        self.network
            .next_deadline()
            .min(self.services.next_deadline())
            .min(self.next_timeout())
    }

    fn next_timeout(&mut self) -> Time {
        self.next_expiry().min(self.wake).min(self.next_effect())
    }

    /// Suspends delivery to a node that is not reading its input.
    pub fn pause(&mut self, node: NodeId) {
        self.network.pause(node);
    }

    /// Resumes delivery to a node. Ignores a node that the nemesis has killed, whose process may still appear
    /// to be reading.
    pub fn resume(&mut self, now: Time, node: NodeId) {
        if !self.is_dead(node) {
            self.network.resume(now, node);
        }
    }

    /// Converts `now` to the history's clock: nanoseconds since all nodes answered `init`.
    pub fn relative(&self, now: Time) -> u64 {
        now.as_nanos().saturating_sub(self.origin.as_nanos())
    }

    /// Starts the history's clock after `init`, and sends the workload's set-up request, if any, to all
    /// nodes.
    fn begin_set_up(&mut self, now: Time) {
        self.origin = now;
        let Some(call) = self.workload.set_up(&self.names) else {
            self.phase = RunPhase::Main;
            return;
        };
        self.phase = RunPhase::SetUp(self.names.len());
        for node in (0..self.names.len() as u32).map(NodeId) {
            let client = self.open_client(Owner::Setup(node));
            self.call(now, client, node, call.kind, |msg_id| {
                P::request(&call, msg_id)
            });
        }
    }

    fn fail(&mut self, error: SetupError) {
        self.phase = RunPhase::Failed(error);
        self.wake = Time::NEVER;
        self.timeouts.clear();
    }
}
