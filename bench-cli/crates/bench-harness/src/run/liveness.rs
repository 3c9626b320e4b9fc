//! The liveness check: once a run is over and its faults are healed, clients repeat the requests that never got an
//! answer. As in TigerBeetle's VOPR, only a request that gets no answer then counts against a node: an earlier
//! timeout may have been a slow answer, or a message that a fault lost.

use std::collections::BTreeMap;
use std::time::Duration;

use node::Time;

use super::Run;
use super::clients::Owner;
use crate::address::{Address, ClientId, NodeId};
use crate::history::{OpValue, Process};
use crate::payload::{Call, Payload};
use crate::settings::MessageFaults;

/// The time between the first two rounds of requests. It doubles with each round.
const FIRST_INTERVAL: Duration = Duration::from_secs(2);
/// The most requests that are repeated. The latest ones are kept, since a deadlock lasts.
const MAX_SUSPECTS: usize = 256;
/// Added to a value of a set to get one that no client has sent.
const FRESH_VALUES: i64 = 1 << 30;

/// A request that timed out, and has not been answered since.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Unanswered {
    pub node: NodeId,
    pub request: Call,
    /// The history index of the operation's completion.
    pub operation: u32,
}

#[derive(Debug, Default)]
pub(super) struct Liveness {
    /// By the history index of the operation's completion.
    suspects: BTreeMap<u32, Unanswered>,
    /// The suspect that a reply clears, by the reply's client and `in_reply_to`.
    awaited: BTreeMap<(u32, u64), u32>,
    check: Option<Check>,
}

#[derive(Clone, Copy, Debug)]
struct Check {
    rounds: u32,
    next_round: Time,
    /// When a request was last answered, or else when the check began.
    last_answer: Time,
    had_faults: bool,
}

impl<P: Payload> Run<P> {
    /// Starts the liveness check of a run that is done. The driver continues as before, and ends the check when
    /// [`Run::unanswered`] is empty or its patience is over. The history and the message counts change from here
    /// on, so copy them first.
    #[doc(hidden)]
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
            let Unanswered { node, request, .. } = &suspect;
            let key = (node.index(), request.kind, format!("{:?}", request.fields));
            if distinct.len() < MAX_SUSPECTS || distinct.contains_key(&key) {
                distinct.insert(key, suspect);
            }
        }
        self.liveness.suspects = distinct
            .into_values()
            .map(|suspect| (suspect.operation, suspect))
            .collect();
        self.liveness.check = Some(Check {
            rounds: 0,
            next_round: now,
            last_answer: now,
            had_faults,
        });
        self.network.faults = MessageFaults::default();
        self.advance(now);
    }

    /// Iterates over the requests that timed out and have not been answered since, in the order of the history.
    #[doc(hidden)]
    pub fn unanswered(&self) -> impl Iterator<Item = &Unanswered> {
        self.liveness.suspects.values()
    }

    /// Returns for how long the liveness check has seen no answer.
    #[doc(hidden)]
    pub fn silence(&self, now: Time) -> Duration {
        self.liveness.check.map_or(Duration::ZERO, |check| {
            now.saturating_since(check.last_answer)
        })
    }

    /// Remembers a request whose timeout is the last event of the history.
    pub(super) fn suspect(&mut self, node: NodeId, request: Call, client: ClientId, msg_id: u64) {
        let operation = self.history.events().len() as u32 - 1;
        self.liveness.suspects.insert(
            operation,
            Unanswered {
                node,
                request,
                operation,
            },
        );
        self.liveness.awaited.insert((client.0, msg_id), operation);
    }

    /// Clears the suspect that `reply` answers, if any. Returns whether the liveness check is under way.
    pub(super) fn clear_suspect(&mut self, now: Time, client: ClientId, reply: &P) -> bool {
        let Liveness {
            suspects,
            awaited,
            check,
        } = &mut self.liveness;
        if !awaited.is_empty()
            && let Some(operation) = reply
                .in_reply_to()
                .and_then(|msg_id| awaited.remove(&(client.0, msg_id)))
        {
            suspects.remove(&operation);
            if let Some(check) = check {
                check.last_answer = now;
            }
        }
        check.is_some()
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
            for Unanswered {
                node,
                mut request,
                operation,
            } in self.liveness.suspects.clone().into_values()
            {
                // No client repeats a value, so a node that has it from before a fault need not answer again.
                if let OpValue::Element(_) = self.history.event(operation).value
                    && check.had_faults
                    && check.rounds % 2 == 1
                {
                    let fresh = FRESH_VALUES + self.clients.len() as i64;
                    request
                        .fields
                        .values_mut()
                        .for_each(|value| *value = fresh.into());
                }
                let client = self.open_client(Owner::Liveness);
                self.network
                    .send(now, Address::Client(client), node, P::request(&request, 1));
                self.liveness.awaited.insert((client.0, 1), operation);
            }
            check.next_round =
                now + FIRST_INTERVAL.saturating_mul(2_u32.saturating_pow(check.rounds));
            check.rounds += 1;
        }
        (self.wake, self.liveness.check) = (check.next_round, Some(check));
    }
}
