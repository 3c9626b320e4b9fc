//! The whole run as one state machine: set-up, operations and faults, recovery, final reads.
//!
//! Its methods are of four kinds. `handle_*` take events and their times. `poll_delivery` returns messages
//! that the driver must deliver to nodes. `next_deadline` is the latest time to call [`Run::handle_timeout`].
//! The rest are getters. Time must not run backwards. At one point in time, the driver may call these in any
//! order.

mod clients;
mod faults;
mod operations;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use node::Time;

use self::clients::{Client, Owner, Timeout};
use self::faults::NemesisState;
pub use self::faults::ProcessAction;
use self::operations::Thread;
use crate::address::{Address, ClientId, NodeId};
use crate::generator::Generator;
use crate::history::History;
use crate::network::counts::MessageCounts;
use crate::network::delays::DeliveryTiming;
use crate::network::{Delivery, Lost, Network};
use crate::payload::Payload;
use crate::services::{Served, Services};
use crate::settings::Settings;
use crate::workload::Workload;

/// The time-out of `init`.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The phase of a run.
#[derive(Clone, Debug, PartialEq)]
pub enum RunPhase {
    /// Nodes start and receive `init`. This many have not replied.
    Init(usize),
    /// Nodes receive the workload's own first request. This many have not replied.
    SetUp(usize),
    /// Operations and faults.
    Main,
    /// The time limit is over, but some operations have not completed.
    Draining,
    /// The quiet time before the last operations, until this time.
    Recovery(Time),
    /// The last operations of every thread: final reads, mostly.
    Final {
        /// When the recovery ended.
        since: Time,
        /// The threads, in the order in which they begin.
        order: Vec<usize>,
    },
    /// The run is over.
    Done,
    /// A node could not be set up.
    Failed(SetupError),
}

/// The reason why a node could not be set up.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SetupError {
    /// No reply in time.
    #[error("expected node {node} to respond to {rpc}, but it did not within {}", humantime::format_duration(*.timeout))]
    Silent {
        /// The node.
        node: String,
        /// The request.
        rpc: &'static str,
        /// The time-out.
        timeout: Duration,
    },
    /// No reply can come, since nothing more is read from the node.
    #[error("expected node {node} to respond to {rpc}")]
    Unread {
        /// The node.
        node: String,
        /// The request.
        rpc: &'static str,
    },
    /// An error message, or one that the protocol does not allow.
    #[error("node {node} answered {rpc} with {answer}")]
    Refused {
        /// The node.
        node: String,
        /// The request.
        rpc: &'static str,
        /// The reply.
        answer: String,
    },
}

/// A message to clients that none of them can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Undeliverable {
    /// It has no receiver. Real Maelstrom warns and reads nothing more from the sender.
    #[error("client c{} is not (or no longer) on the network", .0.0)]
    NoClient(ClientId),
    /// The same, and it answers a request after whose time-out the client has left.
    #[error("the client waited {} for the answer to {request}, and left", humantime::format_duration(*.timeout))]
    Late {
        /// The request's `type`.
        request: &'static str,
        /// Its time-out.
        timeout: Duration,
    },
    /// Its receiver waits for an answer, and this answers no request that it has sent. Real Maelstrom ignores
    /// it.
    #[error("a right answer to this {request} has \"in_reply_to\": {msg_id}, the msg_id of the request")]
    NoAnswer {
        /// The request's `type`.
        request: &'static str,
        /// The request's number.
        msg_id: u64,
    },
}

/// One run.
#[derive(Debug)]
pub struct Run<P> {
    settings: Settings,
    names: Vec<String>,
    network: Network<P>,
    services: Services<P>,
    clients: Vec<Client>,
    threads: Vec<Thread>,
    free_threads: usize,
    /// The thread whose turn is next. The turn after the last client is the nemesis's.
    next_thread: usize,
    generator: Generator,
    workload: Box<dyn Workload>,
    nemesis: NemesisState,
    history: History,
    timeouts: VecDeque<Timeout>,
    phase: RunPhase,
    /// When the phase itself must act, or [`Time::NEVER`].
    wake: Time,
    /// The origin of the history's times.
    origin: Time,
}

impl<P: Payload> Run<P> {
    /// A run of nodes with these names, which the driver will start. Their number replaces the settings' node
    /// count.
    pub fn new(settings: Settings, names: Vec<String>, seed: u64) -> Run<P> {
        let settings = Settings { node_count: names.len(), ..settings };
        let nodes = names.len();
        let clients = settings.client_count();
        let timing = DeliveryTiming::maelstrom(settings.noise);
        let mut network = Network::new(nodes, settings.latency, timing, seed);
        network.faults = settings.message_faults;
        // A node's queue exists before its process: messages to it wait for the launch.
        (0..nodes as u32).for_each(|node| network.pause(NodeId(node)));
        let mut generator = Generator::new(&settings, seed);
        let mut history = History::new(settings.workload);
        history.set_nodes(&names, clients);
        Run {
            network,
            services: Services::new(settings.latency, timing, seed),
            clients: Vec::new(),
            threads: (0..clients).map(|client| Thread::new(client, nodes)).collect(),
            free_threads: clients,
            next_thread: 0,
            workload: settings.workload.clients(&settings, &mut generator.rng),
            generator,
            nemesis: NemesisState::new(nodes),
            history,
            timeouts: VecDeque::new(),
            phase: RunPhase::Init(nodes),
            wake: Time::NEVER,
            origin: Time::ZERO,
            settings,
            names,
        }
    }

    /// Ends the clients' operations after so many, if the time limit does not. The last ones follow.
    pub fn limit_operations(&mut self, most: u64) {
        self.generator.limit_operations(most);
    }

    /// The current phase.
    pub fn phase(&self) -> &RunPhase {
        &self.phase
    }

    /// Whether the run is done or has failed.
    pub fn is_over(&self) -> bool {
        matches!(self.phase, RunPhase::Done | RunPhase::Failed(_))
    }

    /// The history so far.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// The history, to which a driver may add the elements that a node has learnt.
    pub fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    /// The history, when the run is over.
    pub fn into_history(self) -> History {
        self.history
    }

    /// The messages so far.
    pub fn message_counts(&self) -> MessageCounts {
        self.network.counts().with_services(self.services.counts())
    }

    /// The messages that nobody received. To be called when the run is over.
    pub fn take_lost(&mut self, now: Time) -> Vec<Lost<P>> {
        self.network.take_lost(now).into_iter().chain(self.services.take_lost(now)).collect()
    }

    /// Removes and returns the messages that got lost so far.
    pub fn drain_lost(&mut self) -> Vec<Lost<P>> {
        self.network.drain_lost()
    }

    /// The sender, receiver and content of each message that is on its way to a node or a service.
    pub fn undelivered(&self) -> impl Iterator<Item = (Address, Address, &P)> {
        let to_nodes = self.network.undelivered().map(|(src, dest, body)| (src, Address::Node(dest), body));
        to_nodes.chain(self.services.undelivered())
    }

    /// Estimates the memory of the services' keys and values, in bytes.
    pub fn stored_bytes(&self) -> usize {
        self.services.stored_bytes()
    }

    /// A node has started. It receives the messages that others have already sent, and `init`.
    pub fn handle_started(&mut self, now: Time, node: NodeId) {
        let owner = if matches!(self.phase, RunPhase::Init(_)) {
            self.network.resume(now, node);
            Owner::Init(node)
        } else {
            self.network.restart(now, node);
            Owner::Restart(node)
        };
        let client = self.open_client(owner);
        let names = std::mem::take(&mut self.names);
        self.call(now, client, node, "init", |msg_id| P::init(node, &names, msg_id));
        self.names = names;
    }

    /// A node sends a message.
    ///
    /// # Errors
    /// If its receiver is a client that does not exist, or no longer does, or cannot use it. Only the last
    /// kind counts as sent.
    pub fn handle_message(
        &mut self,
        now: Time,
        src: Address,
        dest: Address,
        payload: P,
    ) -> Result<(), Undeliverable> {
        match dest {
            Address::Node(dest) => self.network.send(now, src, dest, payload),
            Address::Client(dest) => {
                self.deliver_to_client(now, src, dest, payload)?;
                self.advance(now);
            }
            Address::Service(service) => self.services.send(now, src, service, payload),
        }
        Ok(())
    }

    /// Handles everything that is due by `now`.
    pub fn handle_timeout(&mut self, now: Time) {
        if self.next_timeout() <= now {
            self.restart(now);
            self.expire(now);
            self.advance(now);
        }
    }

    /// The next message that is due at a node.
    pub fn poll_delivery(&mut self, now: Time) -> Option<Delivery<P>> {
        self.network.poll_delivery(now)
    }

    /// The message that a node gets next, whatever else happens to the network: see
    /// [`Network::next_delivery`].
    pub fn next_delivery(&self, node: NodeId) -> Option<(Time, u64, Address, &P)> {
        self.network.next_delivery(node)
    }

    /// Before this time, nodes get no messages but those that are on their way, whatever they do now.
    pub fn quiet_until(&mut self, now: Time) -> Time {
        let is_planned =
            matches!(self.phase, RunPhase::Main | RunPhase::Recovery(_)) && self.free_threads > 0;
        // Otherwise, a reply can make a client send its next request at once.
        if is_planned { self.next_timeout().min(now + self.settings.latency.shortest()) } else { now }
    }

    /// The next request to a service that is due, after its answer has been sent. To be called before
    /// [`Run::poll_delivery`] where nodes use services.
    pub fn poll_service(&mut self, now: Time) -> Option<Served<P>> {
        let served = self.services.poll(now)?;
        if let Some(answer) = &served.answer {
            let src = Address::Service(served.service);
            // The sender may be a client that has left, under whose name a node asked. Nobody receives the
            // answer then.
            let _ = self.handle_message(now, src, served.src, answer.clone());
        }
        Some(served)
    }

    /// When the next message is due or [`Run::handle_timeout`] must be called, whichever is earlier, or
    /// [`Time::NEVER`].
    pub fn next_deadline(&mut self) -> Time {
        self.network.next_deadline().min(self.services.next_deadline()).min(self.next_timeout())
    }

    fn next_timeout(&mut self) -> Time {
        self.next_expiry().min(self.wake).min(self.nemesis.next_restart())
    }

    /// Delivers nothing more to a node that does not read its input.
    pub fn pause(&mut self, node: NodeId) {
        self.network.pause(node);
    }

    /// Ends a pause. Does nothing to a node that the nemesis has killed. Its process may still seem to read.
    pub fn resume(&mut self, now: Time, node: NodeId) {
        if !self.is_dead(node) {
            self.network.resume(now, node);
        }
    }

    /// The time as the history has it: nanoseconds since operations may begin.
    pub fn relative(&self, now: Time) -> u64 {
        now.as_nanos().saturating_sub(self.origin.as_nanos())
    }

    /// After `init`: sends the workload's own first request to all nodes, if it has one.
    fn begin_set_up(&mut self, now: Time) {
        self.origin = now;
        let Some(call) = self.workload.set_up(&self.names) else {
            self.phase = RunPhase::Main;
            return;
        };
        self.phase = RunPhase::SetUp(self.names.len());
        for node in (0..self.names.len() as u32).map(NodeId) {
            let client = self.open_client(Owner::Setup(node));
            self.call(now, client, node, call.kind, |msg_id| P::request(&call, msg_id));
        }
    }

    fn fail(&mut self, error: SetupError) {
        self.phase = RunPhase::Failed(error);
        self.wake = Time::NEVER;
        self.timeouts.clear();
    }
}
