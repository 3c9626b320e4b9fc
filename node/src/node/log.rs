//! Holds events back until their values are in the write-ahead log, if the node keeps one.
//!
//! A node with a log loses nothing that it acknowledged, to a client or a peer, when its process is killed.
//! The state machine does no I/O and only enforces the order: neither an event with a new value nor any later
//! event takes effect before that value is logged.
//!
//! ```text
//! an event with a new value ──► waits ─► unlogged ─► the driver writes all of them at once
//! the events after it       ──► wait                     │ on_logged, or on_log_failed
//!                                 └─► values, strategy ◄─┘
//! ```
//!
//! If the write fails, the new values are discarded. Clients get an error. Peers get no acknowledgement, so
//! they retransmit later.

use std::borrow::Cow;

use super::Node;
use crate::message::{ErrorCode, PeerId, PeerMessage, Reply, ReplyTo, Request, Transmit};
use crate::time::Time;
use crate::values::Value;

/// Events that are waiting for a write to the log.
#[derive(Debug, Default)]
pub(super) struct PendingLog {
    /// The events not yet applied, in order of arrival.
    events: Vec<LogEvent>,
    /// The new values in `events`, which must be logged first.
    values: Vec<Value>,
}

#[derive(Debug)]
pub(super) enum LogEvent {
    /// A client's request, with its reply address unless the client has timed out.
    Request(Option<ReplyTo>, Request),
    Message(PeerId, PeerMessage),
}

impl LogEvent {
    /// Returns the values that the event carries.
    fn values(&self) -> &[Value] {
        match self {
            LogEvent::Request(_, Request::Broadcast(value)) => std::slice::from_ref(value),
            LogEvent::Message(_, PeerMessage::TreeBatch { values, .. }) => values,
            LogEvent::Message(_, PeerMessage::Link(message)) => &message.values,
            LogEvent::Request(..) | LogEvent::Message(_, PeerMessage::TreeAck { .. }) => &[],
        }
    }
}

impl Node {
    /// Returns the values that must be written to the log. If there are any, write them and call
    /// [`Node::on_logged`] or [`Node::on_log_failed`] before the next [`Node::on_timeout`]. Always empty for
    /// a node without a log.
    pub fn unlogged(&self) -> &[Value] {
        self.log.as_ref().map_or(&[], |log| &log.values)
    }

    /// Reports that [`Node::unlogged`] has been written, and applies the waiting events.
    pub fn on_logged(&mut self, now: Time) {
        for event in self.take_waiting() {
            self.apply(now, event);
        }
    }

    /// Reports that [`Node::unlogged`] could not be written. Applies only the waiting events without new
    /// values. Clients that sent new values get an error with the reason `why`.
    pub(crate) fn on_log_failed(&mut self, now: Time, why: &str) {
        for event in self.take_waiting() {
            match event {
                event if self.knows_all(event.values()) => self.apply(now, event),
                LogEvent::Request(Some(to), _) => {
                    let text = Cow::Owned(format!("the value was not accepted, because {why}"));
                    let reply = Reply::Error {
                        code: ErrorCode::TemporarilyUnavailable,
                        text,
                    };
                    self.out.push_back(Transmit::ToClient { to, reply });
                }
                LogEvent::Request(None, _) | LogEvent::Message(..) => {}
            }
        }
    }

    fn take_waiting(&mut self) -> Vec<LogEvent> {
        self.log
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
            .events
    }

    fn knows_all(&self, values: &[Value]) -> bool {
        values.iter().all(|value| self.values.contains(value))
    }

    /// Applies an event now, or after the log is written.
    pub(super) fn on_event(&mut self, now: Time, event: LogEvent) {
        let has_effect =
            self.member.is_none() || self.unlogged().is_empty() && self.knows_all(event.values());
        let Some(log) = self.log.as_mut().filter(|_| !has_effect) else {
            return self.apply(now, event);
        };
        log.values.extend(
            event
                .values()
                .iter()
                .filter(|value| !self.values.contains(value))
                .cloned(),
        );
        log.events.push(event);
    }
}
