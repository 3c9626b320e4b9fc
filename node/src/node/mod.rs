//! The state machine: a node's identity, its values, and the strategy that spreads them.
//!
//! See [`log`] for how values are logged before they are acknowledged.

mod log;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::time::Duration;

use self::log::{LogEvent, PendingLog};
use crate::config::{Config, MAX_BATCH_TIMEOUT};
use crate::message::{
    ErrorCode, Incarnation, PeerId, PeerMessage, Reply, ReplyTo, Request, Transmit,
};
use crate::rng::Rng;
use crate::strategy::{self, Context, Strategy};
use crate::time::Time;
use crate::values::{Value, Values};

/// How long a node waits for `topology`, if it cannot tell whether it was restarted. Maelstrom sends it right
/// after the first start of all nodes, and not after a restart.
const TOPOLOGY_WAIT: Duration = Duration::from_secs(3);

/// The shortest pause of the process, for example by SIGSTOP, that the driver must report with
/// [`Node::on_stall`].
pub const STALL: Duration = Duration::from_secs(2);

/// What a node knows at the start of its process.
#[derive(Clone, Debug)]
pub struct Recovery {
    /// The incarnation of the new process.
    pub incarnation: Incarnation,
    /// Whether the node has run before.
    pub start: Start,
    /// The values in the node's log, in their order. `None` if the node keeps no log.
    pub log: Option<Values>,
}

/// Whether the node ran before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// The node starts for the first time.
    First,
    /// The node was restarted.
    Restarted,
    /// It is unknown whether the node ran before, since it has no log to tell. The node assumes a restart
    /// unless `topology`, which Maelstrom sends only after the first start, arrives soon.
    Unknown,
}

/// A node of the cluster.
///
/// Its methods are of three kinds. `on_*` report an event: a client's request, another node's message, a
/// deadline that has come. After any of them, write [`Node::unlogged`] to the log, call
/// [`Node::poll_transmit`] until there is nothing left to send, and ask [`Node::next_deadline`] when to call
/// [`Node::on_timeout`]. All other methods are getters.
///
/// ```
/// use node::{Config, Node, PeerId, ReplyTo, Request, Time, Transmit};
///
/// let mut node = Node::new(Config::default(), Time::ZERO, 1);
/// let client = |msg_id| ReplyTo { client: "c1".into(), msg_id };
/// node.on_request(Time::ZERO, client(1), Request::Init { me: PeerId(0), nodes: 2 });
/// node.on_request(Time::ZERO, client(2), Request::Broadcast(7.into()));
/// while let Some(Transmit::ToClient { to, reply }) = node.poll_transmit() {
///     println!("{to:?}: {reply:?}");
/// }
/// let deadline = node.next_deadline().expect("the value waits for the hub's flush");
/// node.on_timeout(deadline);
/// assert!(matches!(node.poll_transmit(), Some(Transmit::ToPeer { to: PeerId(1), .. })));
/// ```
#[derive(Debug)]
pub struct Node {
    config: Config,
    started: Time,
    rng: Rng,
    incarnation: Incarnation,
    start: Start,
    values: Values,
    /// Events waiting for a log write. `None` if the node keeps no log.
    log: Option<PendingLog>,
    /// When to assume a restart and contact the peers, unless `topology` arrives first.
    introduce_at: Option<Time>,
    member: Option<Member>,
    out: VecDeque<Transmit>,
    /// The number of broadcasts and reads handled so far.
    operations: u64,
    notices: Vec<String>,
}

/// The state that exists only after `init`.
#[derive(Debug)]
struct Member {
    me: PeerId,
    nodes: u32,
    strategy: Box<dyn Strategy>,
}

impl Node {
    /// Creates a node that waits for `init`. `now` is the start of its process, from which the `tree`
    /// strategy counts its send intervals. `seed` determines the random delays of retransmissions.
    pub fn new(config: Config, now: Time, seed: u64) -> Node {
        let config = Config {
            batch_timeout: config.batch_timeout.min(MAX_BATCH_TIMEOUT),
            ..config
        };
        let rng = Rng::new(seed);
        Node {
            config,
            started: now,
            rng,
            incarnation: Incarnation::default(),
            start: Start::First,
            values: Values::default(),
            log: None,
            introduce_at: None,
            member: None,
            out: VecDeque::new(),
            operations: 0,
            notices: Vec::new(),
        }
    }

    /// Restores what the node logged before it was restarted. To be called before `init`, or not at all.
    pub fn recover(&mut self, recovery: Recovery) {
        let Recovery {
            incarnation,
            start,
            log,
        } = recovery;
        self.incarnation = incarnation;
        self.start = start;
        self.log = log.is_some().then(PendingLog::default);
        self.values = log.unwrap_or_default();
    }

    /// Handles a client's request. The reply is ready at once, or when the log is written: batching never
    /// delays a client.
    pub fn on_request(&mut self, now: Time, from: ReplyTo, request: Request) {
        self.on_event(now, LogEvent::Request(Some(from), request));
    }

    /// Handles a request whose client has already timed out: accepts its value but sends no reply. Maelstrom
    /// stops reading from a node that replies to such a client.
    pub fn on_late_request(&mut self, now: Time, request: Request) {
        self.on_event(now, LogEvent::Request(None, request));
    }

    /// Handles a message from another node. Drops it before `init`, or if the sender is not a peer; peers
    /// retransmit what was dropped.
    pub fn on_message(&mut self, now: Time, from: PeerId, message: PeerMessage) {
        if self
            .member
            .as_ref()
            .is_some_and(|member| from.0 < member.nodes && from != member.me)
        {
            self.on_event(now, LogEvent::Message(from, message));
        }
    }

    /// Reports that the process was paused for [`STALL`] or longer. Call this first on resuming, then pass in
    /// all queued input, and only then call [`Node::on_timeout`].
    pub fn on_stall(&mut self, now: Time) {
        self.with_strategy(now, |strategy, cx| strategy.on_stall(cx.now));
    }

    fn apply(&mut self, now: Time, event: LogEvent) {
        match event {
            LogEvent::Request(to, request) => {
                let reply = self.reply(now, request);
                self.out
                    .extend(to.map(|to| Transmit::ToClient { to, reply }));
            }
            LogEvent::Message(from, message) => {
                self.with_strategy(now, |strategy, cx| strategy.on_message(cx, from, message));
            }
        }
    }

    fn reply(&mut self, now: Time, request: Request) -> Reply {
        match request {
            Request::Init { me, nodes } => self.init(now, me, nodes),
            _ if self.member.is_none() => error(
                ErrorCode::TemporarilyUnavailable,
                "this node has not been initialised: send init first",
            ),
            Request::Neighbours(neighbours) => {
                self.with_strategy(now, |strategy, _| strategy.on_neighbours(&neighbours));
                self.reply(now, Request::Topology)
            }
            Request::Topology => {
                self.introduce_at = None;
                self.with_strategy(now, |strategy, cx| strategy.on_topology(cx.now));
                Reply::TopologyOk
            }
            Request::Broadcast(value) => {
                self.operations += 1;
                self.accept(now, &value);
                Reply::BroadcastOk
            }
            Request::Read => {
                self.operations += 1;
                Reply::ReadOk {
                    len: self.values.len(),
                }
            }
        }
    }

    /// Does the work that is due at [`Node::next_deadline`]. Calling it earlier does nothing.
    pub fn on_timeout(&mut self, now: Time) {
        debug_assert!(self.unlogged().is_empty(), "the log comes first");
        if self.introduce_at.take_if(|at| *at <= now).is_some() {
            self.with_strategy(now, |strategy, cx| strategy.on_restart(cx));
        }
        self.with_strategy(now, |strategy, cx| strategy.on_timeout(cx));
    }

    /// Returns the next message to send, oldest first.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        self.out.pop_front()
    }

    /// Takes the pending diagnostics, such as the plan that `auto` chose, oldest first. Print them on stderr.
    pub(crate) fn take_notices(&mut self) -> Vec<String> {
        std::mem::take(&mut self.notices)
    }

    /// Returns when to call [`Node::on_timeout`] next, or `None` if no timer is set. Any `on_*` call may
    /// change it.
    pub fn next_deadline(&self) -> Option<Time> {
        Time::earliest([self.member.as_ref()?.strategy.deadline(), self.introduce_at])
    }

    /// Returns all values that the node knows.
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// Returns whether nothing is left to send or acknowledge. An idle node stays silent until a message
    /// arrives.
    pub fn is_idle(&self) -> bool {
        self.out.is_empty()
            && self
                .member
                .as_ref()
                .is_none_or(|member| member.strategy.is_idle())
    }

    /// Handles `init`. A repeated `init` succeeds only if it is identical to the first.
    fn init(&mut self, now: Time, me: PeerId, nodes: u32) -> Reply {
        if me.0 >= nodes {
            return error(
                ErrorCode::MalformedRequest,
                "node_id is not one of node_ids",
            );
        }
        match &self.member {
            Some(member) if (member.me, member.nodes) == (me, nodes) => Reply::InitOk,
            Some(_) => error(
                ErrorCode::PreconditionFailed,
                "this node has another identity already",
            ),
            None => {
                let strategy =
                    strategy::build(&self.config, me, nodes, self.started, self.incarnation);
                self.member = Some(Member {
                    me,
                    nodes,
                    strategy,
                });
                match self.start {
                    Start::First => {}
                    Start::Restarted => {
                        self.with_strategy(now, |strategy, cx| strategy.on_restart(cx))
                    }
                    Start::Unknown => self.introduce_at = Some(now + TOPOLOGY_WAIT),
                }
                Reply::InitOk
            }
        }
    }

    fn accept(&mut self, now: Time, value: &Value) {
        if let Some(index) = self.values.insert(value) {
            self.with_strategy(now, |strategy, cx| strategy.on_value(cx, index));
        }
    }

    fn with_strategy(
        &mut self,
        now: Time,
        event: impl FnOnce(&mut dyn Strategy, &mut Context<'_>),
    ) {
        if let Some(member) = &mut self.member {
            let mut cx = Context {
                now,
                values: &mut self.values,
                out: &mut self.out,
                rng: &mut self.rng,
                operations: self.operations,
                plan: None,
                notices: &mut self.notices,
            };
            event(member.strategy.as_mut(), &mut cx);
        }
    }
}

fn error(code: ErrorCode, text: &'static str) -> Reply {
    Reply::Error {
        code,
        text: Cow::Borrowed(text),
    }
}

#[cfg(test)]
mod tests;
