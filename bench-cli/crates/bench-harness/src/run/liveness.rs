//! The liveness check: once a run is over and its faults are healed, clients repeat the requests that never got an
//! answer. As in TigerBeetle's VOPR, only a request that gets no answer then counts against a node: an earlier
//! timeout may have been a slow answer, or a message that a fault lost.
//!
//! A node may acknowledge a value that it already has without reaching the code that is stuck. So a node that has
//! ignored a value of a set must also answer a request with a new one.

use std::collections::BTreeMap;
use std::time::Duration;

use node::Time;

use super::Run;
use super::clients::Owner;
use crate::address::{Address, ClientId, NodeId};
use crate::history::{History, OpValue, Process};
use crate::payload::{Call, Payload};
use crate::settings::MessageFaults;

/// The time between the first two rounds of requests. It doubles with each round.
const FIRST_INTERVAL: Duration = Duration::from_secs(2);
/// The most requests that are repeated. The latest ones are kept, since a deadlock lasts.
const MAX_SUSPECTS: usize = 256;

/// A request that timed out, and has not been answered since.
#[derive(Clone, Debug)]
pub struct Unanswered {
    pub node: NodeId,
    pub request: Call,
    /// The history index of the operation's completion.
    pub operation: u32,
}

/// An unanswered request, and the answers that would clear its node.
#[derive(Debug)]
struct Suspect {
    unanswered: Unanswered,
    needs_repetition: bool,
    needs_new_value: bool,
}

/// A request whose reply counts for a suspect. Operations are given by the history index of their completion.
#[derive(Clone, Copy, Debug)]
enum Awaited {
    Original(u32),
    Repetition(u32),
    NewValue(NodeId),
}

#[derive(Debug, Default)]
pub(super) struct Liveness {
    /// By the history index of the operation's completion.
    suspects: BTreeMap<u32, Suspect>,
    /// By the reply's client and `in_reply_to`.
    awaited: BTreeMap<(u32, u64), Awaited>,
    check: Option<Check>,
}

impl Liveness {
    fn note_answer(&mut self, answered: Awaited) {
        self.suspects.retain(|&operation, suspect| {
            match answered {
                Awaited::Original(original) if original == operation => return false,
                Awaited::Repetition(repeated) if repeated == operation => {
                    suspect.needs_repetition = false;
                }
                Awaited::NewValue(node) if node == suspect.unanswered.node => {
                    suspect.needs_new_value = false;
                }
                _ => {}
            }
            suspect.needs_repetition || suspect.needs_new_value
        });
    }

    /// Lists the requests of a round: the repetitions, and one new value for each node that owes an answer to one.
    fn round(&self, check: &mut Check) -> Vec<(NodeId, Call, Awaited)> {
        let mut requests = Vec::new();
        let mut templates = BTreeMap::new();
        for (&operation, suspect) in &self.suspects {
            let Unanswered { node, request, .. } = &suspect.unanswered;
            if suspect.needs_repetition {
                requests.push((*node, request.clone(), Awaited::Repetition(operation)));
            }
            if suspect.needs_new_value {
                templates.insert(node.index(), (*node, request));
            }
        }

        for (node, template) in templates.into_values() {
            let mut request = template.clone();
            for value in request.fields.values_mut() {
                *value = check.new_value.into();
            }
            check.new_value += 1;
            requests.push((node, request, Awaited::NewValue(node)));
        }
        requests
    }
}

#[derive(Clone, Copy, Debug)]
struct Check {
    rounds: u32,
    next_round: Time,
    /// When a request was last answered, or else when the check began.
    last_answer: Time,
    /// The next value of a set that no client has sent.
    new_value: usize,
}

impl<P: Payload> Run<P> {
    /// Starts the liveness check of a run that is done. The driver continues as before, and ends the check when
    /// [`Run::unanswered`] is empty or its patience is over. The history and the message counts change from here
    /// on, so copy them first.
    pub fn begin_liveness_check(&mut self, now: Time) {
        let had_faults = self.settings.message_faults.any()
            || !self.fired_faults().is_empty()
            || self
                .history
                .events()
                .iter()
                .any(|event| event.process == Process::Nemesis);
        let mut distinct = BTreeMap::new();
        for suspect in std::mem::take(&mut self.liveness.suspects)
            .into_values()
            .rev()
        {
            let Unanswered { node, request, .. } = &suspect.unanswered;
            let key = (node.index(), request.kind, format!("{:?}", request.fields));
            if distinct.len() < MAX_SUSPECTS || distinct.contains_key(&key) {
                distinct.insert(key, suspect);
            }
        }

        for mut suspect in distinct.into_values() {
            let operation = suspect.unanswered.operation;
            if let OpValue::Element(_) = self.history.event(operation).value {
                suspect.needs_new_value = true;
                // No client repeats a value, so a node that has it from before a fault need not answer again.
                suspect.needs_repetition = !had_faults;
            }
            self.liveness.suspects.insert(operation, suspect);
        }

        self.liveness.check = Some(Check {
            rounds: 0,
            next_round: now,
            last_answer: now,
            new_value: first_new_value(&self.history),
        });
        self.network.faults = MessageFaults::default();
        self.advance(now);
    }

    /// Iterates over the requests that timed out and have not been answered since, in the order of the history.
    pub fn unanswered(&self) -> impl Iterator<Item = &Unanswered> {
        self.liveness
            .suspects
            .values()
            .map(|suspect| &suspect.unanswered)
    }

    /// Returns for how long the liveness check has seen no answer.
    pub fn silence(&self, now: Time) -> Duration {
        self.liveness.check.map_or(Duration::ZERO, |check| {
            now.saturating_since(check.last_answer)
        })
    }

    /// Remembers a request whose timeout is the last event of the history.
    pub(super) fn suspect(&mut self, node: NodeId, request: Call, client: ClientId, msg_id: u64) {
        let operation = self.history.events().len() as u32 - 1;
        let suspect = Suspect {
            unanswered: Unanswered {
                node,
                request,
                operation,
            },
            needs_repetition: true,
            needs_new_value: false,
        };
        self.liveness.suspects.insert(operation, suspect);
        self.liveness
            .awaited
            .insert((client.0, msg_id), Awaited::Original(operation));
    }

    /// Credits `reply` to the suspects that wait for it, if any. Returns whether the liveness check is under way.
    pub(super) fn clear_suspect(&mut self, now: Time, client: ClientId, reply: &P) -> bool {
        let liveness = &mut self.liveness;
        if !liveness.awaited.is_empty()
            && let Some(msg_id) = reply.in_reply_to()
            && let Some(answered) = liveness.awaited.remove(&(client.0, msg_id))
        {
            liveness.note_answer(answered);
            if let Some(check) = &mut liveness.check {
                check.last_answer = now;
            }
        }
        liveness.check.is_some()
    }

    /// Heals the faults, and then sends the round of requests that is due.
    pub(super) fn repeat_unanswered(&mut self, now: Time) {
        let Some(mut check) = self.liveness.check else {
            return;
        };
        if !self.end_faults(now) {
            return;
        }
        if check.next_round <= now {
            for (node, request, awaited) in self.liveness.round(&mut check) {
                let client = self.open_client(Owner::Liveness);
                self.network
                    .send(now, Address::Client(client), node, P::request(&request, 1));
                self.liveness.awaited.insert((client.0, 1), awaited);
            }
            check.next_round =
                now + FIRST_INTERVAL.saturating_mul(2_u32.saturating_pow(check.rounds));
            check.rounds += 1;
        }
        (self.wake, self.liveness.check) = (check.next_round, Some(check));
    }
}

/// Returns the value that a client would have sent next. A far larger one could overflow a correct node's bit set.
fn first_new_value(history: &History) -> usize {
    let values = history
        .events()
        .iter()
        .filter_map(|event| match event.value {
            OpValue::Element(element) => Some(element.number()),
            _ => None,
        });
    values.max().map_or(0, |highest| highest + 1)
}
