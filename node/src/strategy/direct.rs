//! The `direct` strategy: the node that accepted a value sends it to every other node, in one hop.
//!
//! The first pending value opens a window, and at its end one message goes to each other node. Receivers
//! forward nothing: the origin's links deliver everything to every node.
//!
//! A restarted node no longer knows which values were its own. It and every other node send each other
//! everything that they know, once.

use std::time::Duration;

use super::{Context, Linked, Strategy, others};
use crate::links::Links;
use crate::message::{PeerId, PeerMessage};
use crate::time::Time;

#[derive(Debug)]
pub(super) struct Direct {
    me: PeerId,
    nodes: u32,
    window: Duration,
    links: Links,
    /// When to send the pending values: `window` after the first of them arrived.
    flush_at: Option<Time>,
}

impl Direct {
    pub(super) fn new(me: PeerId, nodes: u32, window: Duration, links: Links) -> Direct {
        Direct {
            me,
            nodes,
            window,
            links,
            flush_at: None,
        }
    }
}

impl Linked for Direct {
    fn links(&mut self) -> &mut Links {
        &mut self.links
    }
}

impl Strategy for Direct {
    fn on_restart(&mut self, cx: &mut Context<'_>) {
        for peer in others(self.me, self.nodes) {
            self.links.reopen(cx.now, peer, cx.values.len());
        }
    }

    fn on_stall(&mut self, now: Time) {
        self.links.on_stall(now);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        for peer in others(self.me, self.nodes) {
            self.links.push(peer, [index]);
            self.flush_at.get_or_insert(cx.now + self.window);
        }
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(message) = message else {
            return;
        };
        if self.links.on_message(cx.now, from, &message).restarted {
            self.links.resync(from, cx.values.len());
        }
        cx.values.insert_all(&message.values);
        while let Some(message) = self.links.poll(cx.now, from, cx.values, cx.rng) {
            cx.send_link(from, message);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        if self.flush_at.take_if(|at| *at <= cx.now).is_some() {
            for peer in others(self.me, self.nodes) {
                // A peer that is not responding is skipped, and gets its values once it answers.
                if let Some(message) = self.links.flush_unsent(cx.now, peer, cx.values) {
                    cx.send_link(peer, message);
                }
            }
        }
        while let Some((peer, message)) = self.links.poll_due(cx.now, cx.values, cx.rng) {
            cx.send_link(peer, message);
        }
    }

    fn deadline(&self) -> Option<Time> {
        Time::earliest([self.flush_at, self.links.deadline()])
    }

    fn is_idle(&self) -> bool {
        self.flush_at.is_none() && self.links.is_idle()
    }
}
