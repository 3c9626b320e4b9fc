//! Maelstrom's clients: each has one outstanding request at a time, and handles timeouts and late replies.

use std::time::Duration;

use node::Time;

use super::{Run, RunPhase, SetupError, Undeliverable};
use crate::address::{Address, ClientId, NodeId};
use crate::json::Object;
use crate::payload::{Payload, WorkloadReply, fields, short};

/// The RPC state of one client, such as `c7`.
#[derive(Debug)]
pub(super) struct Client {
    owner: Owner,
    is_open: bool,
    next_msg_id: u64,
    waiting_for: Option<PendingRequest>,
    /// The requests that timed out. A paused node may answer all of them, in any order.
    expired: Vec<PendingRequest>,
    /// The number of messages that arrived while no request was outstanding. The next request discards them.
    unread: u64,
}

/// An outstanding request.
#[derive(Clone, Copy, Debug)]
struct PendingRequest {
    msg_id: u64,
    /// The request's `type`.
    kind: &'static str,
}

/// The purpose for which a client was opened, which determines how its replies are handled.
#[derive(Clone, Copy, Debug)]
pub(super) enum Owner {
    /// Sends `init` to a node at the start of the run.
    Init(NodeId),
    /// Sends the workload's set-up request, such as `topology`, to a node.
    Setup(NodeId),
    /// Sends `init` to a restarted node.
    Restart(NodeId),
    /// Performs the operations of the client thread with this index.
    Thread(usize),
    /// Repeats an unanswered request after the run.
    Liveness,
}

/// The deadline of a request.
#[derive(Debug)]
pub(super) struct Timeout {
    at: Time,
    client: ClientId,
    msg_id: u64,
}

impl<P: Payload> Run<P> {
    pub(super) fn open_client(&mut self, owner: Owner) -> ClientId {
        self.clients.push(Client {
            owner,
            is_open: true,
            next_msg_id: 1,
            waiting_for: None,
            expired: Vec::new(),
            unread: 0,
        });
        ClientId(self.clients.len() as u32 - 1)
    }

    pub(super) fn close_client(&mut self, client: ClientId) {
        self.clients[client.0 as usize].is_open = false;
    }

    /// Stops waiting for the reply to a client's outstanding request, if it has one.
    pub(super) fn abandon_request(&mut self, client: ClientId) {
        let client = &mut self.clients[client.0 as usize];
        client.expired.extend(client.waiting_for.take());
    }

    /// Returns the index of the thread that owns `client`. Returns `None` if the client is unknown, or is
    /// only used to initialize or set up a node.
    pub fn thread_of(&self, client: ClientId) -> Option<usize> {
        match self.clients.get(client.0 as usize)?.owner {
            Owner::Thread(thread) => Some(thread),
            Owner::Init(_) | Owner::Setup(_) | Owner::Restart(_) | Owner::Liveness => None,
        }
    }

    /// Sends a request of type `kind` and starts its timeout. `request` builds the body from the `msg_id`.
    pub(super) fn call(
        &mut self,
        now: Time,
        client: ClientId,
        node: NodeId,
        kind: &'static str,
        request: impl FnOnce(u64) -> P,
    ) {
        let caller = &mut self.clients[client.0 as usize];
        let msg_id = caller.next_msg_id;
        caller.next_msg_id += 1;
        caller.waiting_for = Some(PendingRequest { msg_id, kind });
        // Count the late replies to earlier requests as received, because Maelstrom's client reads and
        // discards them while it waits for this reply.
        let unread = std::mem::take(&mut caller.unread);
        self.network.count_received_by_client(unread);
        self.network
            .send(now, Address::Client(client), node, request(msg_id));
        let at = now + self.timeout_of(kind);
        // Keep the queue sorted by deadline. Appending is not enough, because `init` has a different timeout
        // from the other requests.
        let position = self.timeouts.partition_point(|other| other.at <= at);
        self.timeouts
            .insert(position, Timeout { at, client, msg_id });
    }

    /// Returns the timeout for a request of type `kind`.
    fn timeout_of(&self, kind: &str) -> Duration {
        if kind == "init" {
            self.init_timeout
        } else {
            self.workload.timeout()
        }
    }

    /// Returns the earliest deadline of an outstanding request, or [`Time::NEVER`]. Discards the deadlines of
    /// answered requests on the way.
    pub(super) fn next_expiry(&mut self) -> Time {
        while let Some(timeout) = self.timeouts.front() {
            let call = self.clients[timeout.client.0 as usize].waiting_for;
            if call.is_some_and(|call| call.msg_id == timeout.msg_id) {
                return timeout.at;
            }
            self.timeouts.pop_front();
        }
        Time::NEVER
    }

    /// Fails the requests that have timed out.
    pub(super) fn expire(&mut self, now: Time) {
        while self.next_expiry() <= now {
            let Some(timeout) = self.timeouts.pop_front() else {
                return;
            };
            let client = &mut self.clients[timeout.client.0 as usize];
            let owner = client.owner;
            let Some(call) = client.waiting_for.take() else {
                continue;
            };
            client.expired.push(call);
            match owner {
                Owner::Init(node) | Owner::Setup(node) => self.fail(SetupError::Silent {
                    node: self.names[node.index()].clone(),
                    rpc: call.kind,
                    timeout: self.timeout_of(call.kind),
                }),
                Owner::Restart(node) => {
                    self.handle_restart_answer(now, node, timeout.client, false)
                }
                Owner::Thread(thread) => {
                    self.expire_request(now, thread, timeout.client, call.msg_id)
                }
                Owner::Liveness => {}
            }
        }
    }

    pub(super) fn deliver_to_client(
        &mut self,
        now: Time,
        src: Address,
        dest: ClientId,
        payload: P,
    ) -> Result<(), Undeliverable> {
        let timeout = self.workload.timeout();
        let is_checking = self.clear_suspect(now, dest, &payload);
        let client = self
            .clients
            .get_mut(dest.0 as usize)
            .ok_or(Undeliverable::NoClient(dest))?;
        if is_checking && !(client.is_open && matches!(client.owner, Owner::Restart(_))) {
            return Ok(());
        }
        if !client.is_open {
            let late = client
                .expired
                .iter()
                .find(|call| payload.in_reply_to() == Some(call.msg_id));
            let late = late.map(|call| Undeliverable::Late {
                request: call.kind,
                timeout,
            });
            return Err(late.unwrap_or(Undeliverable::NoClient(dest)));
        }
        let owner = client.owner;
        let Some(call) = client.waiting_for else {
            client.unread += 1;
            self.network.count_sent(src, Address::Client(dest));
            return Ok(());
        };
        let elements = match self.settings.workload.elements_field() {
            Some(field) if call.kind == "read" => payload.elements(call.msg_id, field),
            _ => None,
        };
        let is_answer = elements.is_some() || payload.in_reply_to() == Some(call.msg_id);
        if is_answer {
            client.waiting_for = None;
        }
        self.network.count_sent(src, Address::Client(dest));
        self.network.count_received_by_client(1);
        if !is_answer {
            let is_late = payload
                .in_reply_to()
                .is_some_and(|msg_id| (1..call.msg_id).contains(&msg_id));
            let error = Undeliverable::NoAnswer {
                request: call.kind,
                msg_id: call.msg_id,
            };
            return if is_late { Ok(()) } else { Err(error) };
        }
        if let (Owner::Thread(thread), Some(elements)) = (owner, elements) {
            self.complete_read(now, thread, &elements);
            return Ok(());
        }
        let reply = payload.reply();
        match owner {
            Owner::Init(node) => {
                self.close_client(dest);
                self.set_up(now, node, call.kind, reply);
            }
            Owner::Setup(node) => self.set_up(now, node, call.kind, reply),
            Owner::Restart(node) => {
                let is_ok = setup_failure(call.kind, reply).is_none();
                self.handle_restart_answer(now, node, dest, is_ok);
            }
            Owner::Thread(thread) => self.answer(now, thread, call.kind, reply),
            Owner::Liveness => {}
        }
        Ok(())
    }

    /// Notes that the driver has stopped reading a node's output. Fails the run at once if the set-up is
    /// waiting for that node.
    pub fn handle_unread(&mut self, node: NodeId) {
        let sets_up = |client: &&Client| matches!(client.owner, Owner::Init(of) | Owner::Setup(of) if of == node);
        if let Some(call) = self
            .clients
            .iter()
            .filter(sets_up)
            .find_map(|client| client.waiting_for)
        {
            self.fail(SetupError::Unread {
                node: self.names[node.index()].clone(),
                rpc: call.kind,
            });
        }
    }

    /// Handles a reply during set-up.
    fn set_up(&mut self, now: Time, node: NodeId, request: &'static str, reply: WorkloadReply) {
        if let Some(answer) = setup_failure(request, reply) {
            let node = self.names[node.index()].clone();
            return self.fail(SetupError::Refused {
                node,
                rpc: request,
                answer,
            });
        }
        match &mut self.phase {
            RunPhase::Init(1) => self.begin_set_up(now),
            RunPhase::SetUp(1) => self.phase = RunPhase::Main,
            RunPhase::Init(left) | RunPhase::SetUp(left) => *left -= 1,
            _ => {}
        }
    }
}

/// Describes a set-up reply that is an error or malformed. Returns `None` if the request succeeded.
fn setup_failure(request: &str, reply: WorkloadReply) -> Option<String> {
    match reply {
        WorkloadReply::Done(_) => None,
        WorkloadReply::Error { code, text } => {
            let code = code.map_or("no code".to_owned(), |code| format!("code {code}"));
            Some(format!("an error ({code}): {text}"))
        }
        WorkloadReply::Body(mut body) => {
            if request == "init" {
                // Real Maelstrom checks only the type here.
                body = Object::from_iter(body.remove_entry("type"));
            }
            let problems = fields(&body, request, []).err()?;
            Some(format!("{}, which is malformed: {problems}", short(&body)))
        }
    }
}
