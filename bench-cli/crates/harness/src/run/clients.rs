//! Clients on the network: one request at a time, time-outs, and late replies.

use std::time::Duration;

use node::Time;

use super::{INIT_TIMEOUT, Run, RunPhase, SetupError, Undeliverable};
use crate::address::{Address, ClientId, NodeId};
use crate::json::Object;
use crate::payload::{Payload, Reply, fields, short};

/// A client on the network.
#[derive(Debug)]
pub(super) struct Client {
    owner: Owner,
    is_open: bool,
    next_msg_id: u64,
    waiting_for: Option<Waiting>,
    /// The last request that timed out.
    expired: Option<Waiting>,
    /// Messages that arrived while it waited for none.
    unread: u64,
}

/// A request without a reply so far.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    msg_id: u64,
    /// The request's `type`.
    kind: &'static str,
}

/// The purpose of a client's requests.
#[derive(Clone, Copy, Debug)]
pub(super) enum Owner {
    /// The set-up of one node.
    Init(NodeId),
    /// The set-up of the workload on one node.
    Setup(NodeId),
    /// The set-up of one node that was killed.
    Restart(NodeId),
    /// A thread of operations.
    Thread(usize),
}

/// The time-out of a request.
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
            expired: None,
            unread: 0,
        });
        ClientId(self.clients.len() as u32 - 1)
    }

    pub(super) fn close_client(&mut self, client: ClientId) {
        self.clients[client.0 as usize].is_open = false;
    }

    /// The thread of operations that a client on the network belongs to; `None` for clients of the set-up.
    pub fn thread_of(&self, client: ClientId) -> Option<usize> {
        match self.clients.get(client.0 as usize)?.owner {
            Owner::Thread(thread) => Some(thread),
            Owner::Init(_) | Owner::Setup(_) | Owner::Restart(_) => None,
        }
    }

    /// Sends a request of this type, made for its `msg_id`, and waits for its reply.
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
        caller.waiting_for = Some(Waiting { msg_id, kind });
        // While it waits, the client reads and drops earlier late replies.
        let unread = std::mem::take(&mut caller.unread);
        self.network.count_received_by_client(unread);
        self.network.send(now, Address::Client(client), node, request(msg_id));
        let at = now + self.timeout_of(kind);
        // Requests of the set-up have a longer one than those after it.
        let place = self.timeouts.partition_point(|other| other.at <= at);
        self.timeouts.insert(place, Timeout { at, client, msg_id });
    }

    /// The time-out of a request of this type.
    fn timeout_of(&self, kind: &str) -> Duration {
        if kind == "init" { INIT_TIMEOUT } else { self.workload.timeout() }
    }

    /// When the next request expires, or [`Time::NEVER`]. Forgets requests that have been answered.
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
            let Some(timeout) = self.timeouts.pop_front() else { return };
            let client = &mut self.clients[timeout.client.0 as usize];
            let owner = client.owner;
            let Some(call) = client.waiting_for.take() else { continue };
            client.expired = Some(call);
            match owner {
                Owner::Init(node) | Owner::Setup(node) => self.fail(SetupError::Silent {
                    node: self.names[node.index()].clone(),
                    rpc: call.kind,
                    timeout: self.timeout_of(call.kind),
                }),
                Owner::Restart(node) => self.handle_restart_answer(now, node, timeout.client, false),
                Owner::Thread(thread) => self.complete_timeout(now, thread),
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
        let client = self.clients.get_mut(dest.0 as usize).ok_or(Undeliverable::NoClient(dest))?;
        if !client.is_open {
            let late = client.expired.filter(|call| payload.in_reply_to() == Some(call.msg_id));
            let late = late.map(|call| Undeliverable::Late { request: call.kind, timeout });
            return Err(late.unwrap_or(Undeliverable::NoClient(dest)));
        }
        let owner = client.owner;
        let Some(call) = client.waiting_for else {
            client.unread += 1;
            self.network.count_sent(src, Address::Client(dest));
            return Ok(());
        };
        let field = self.settings.workload.elements_field().filter(|_| call.kind == "read");
        let elements = field.and_then(|field| payload.elements(call.msg_id, field));
        let is_answer = elements.is_some() || payload.in_reply_to() == Some(call.msg_id);
        if is_answer {
            client.waiting_for = None;
        }
        self.network.count_sent(src, Address::Client(dest));
        self.network.count_received_by_client(1);
        if !is_answer {
            let is_late = payload.in_reply_to().is_some_and(|msg_id| (1..call.msg_id).contains(&msg_id));
            let unheard = Undeliverable::NoAnswer { request: call.kind, msg_id: call.msg_id };
            return if is_late { Ok(()) } else { Err(unheard) };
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
                let is_ok = refusal(call.kind, reply).is_none();
                self.handle_restart_answer(now, node, dest, is_ok);
            }
            Owner::Thread(thread) => self.answer(now, thread, call.kind, reply),
        }
        Ok(())
    }

    /// Nothing more is read from a node. Fails at once if the set-up waits for its reply.
    pub fn handle_unread(&mut self, node: NodeId) {
        let sets_up =
            |client: &&Client| matches!(client.owner, Owner::Init(of) | Owner::Setup(of) if of == node);
        if let Some(call) = self.clients.iter().filter(sets_up).find_map(|client| client.waiting_for) {
            self.fail(SetupError::Unread { node: self.names[node.index()].clone(), rpc: call.kind });
        }
    }

    /// Handles a reply during set-up.
    fn set_up(&mut self, now: Time, node: NodeId, request: &'static str, reply: Reply) {
        if let Some(answer) = refusal(request, reply) {
            let node = self.names[node.index()].clone();
            return self.fail(SetupError::Refused { node, rpc: request, answer });
        }
        match &mut self.phase {
            RunPhase::Init(1) => self.begin_set_up(now),
            RunPhase::SetUp(1) => self.phase = RunPhase::Main,
            RunPhase::Init(left) | RunPhase::SetUp(left) => *left -= 1,
            _ => {}
        }
    }
}

/// The answer in words, if it does not say that the request was done.
fn refusal(request: &str, reply: Reply) -> Option<String> {
    match reply {
        Reply::Done(_) => None,
        Reply::Error { code, text } => {
            let code = code.map_or("no code".to_owned(), |code| format!("code {code}"));
            Some(format!("an error ({code}): {text}"))
        }
        Reply::Body(mut body) => {
            if request == "init" {
                // Real Maelstrom checks only the type here.
                body = Object::from_iter(body.remove_entry("type"));
            }
            let problems = fields(&body, request, []).err()?;
            Some(format!("{}, which is malformed: {problems}", short(&body)))
        }
    }
}
