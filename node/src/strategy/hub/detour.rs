//! The detour: a leaf sends to all other leaves while it cannot reach the hub.

use std::time::Duration;

use super::HUB;
use crate::link::Link;
use crate::links::Links;
use crate::message::PeerId;
use crate::strategy::others;
use crate::time::Time;

/// How long a leaf counts as cut off from the hub after its last report. Each of its batches renews the
/// report.
const CUT_OFF_FOR: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Detour {
    me: PeerId,
    nodes: u32,
    period: Duration,
    /// Whether the hub is unreachable, so that values it has not acknowledged go directly to the other
    /// leaves.
    is_open: bool,
    /// Leaves that reported that they cannot reach the hub, and when each report expires.
    cut_off: Vec<(PeerId, Time)>,
    /// When to send the values queued for other leaves.
    flush_at: Option<Time>,
}

impl Detour {
    pub(super) fn new(me: PeerId, nodes: u32, period: Duration) -> Detour {
        Detour {
            me,
            nodes,
            period,
            is_open: false,
            cut_off: Vec::new(),
            flush_at: None,
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    fn other_leaves(&self) -> impl Iterator<Item = PeerId> + use<> {
        others(self.me, self.nodes).filter(|peer| *peer != HUB)
    }

    /// Queues a client's new value directly for the leaves that the hub cannot relay it to: all of them if
    /// this node cannot reach the hub, and otherwise those that reported that they cannot.
    pub(super) fn on_value(&mut self, now: Time, index: u32, links: &mut Links) {
        self.cut_off.retain(|(_, until)| *until > now);
        let cut_off = |leaf: &PeerId| self.cut_off.iter().any(|(peer, _)| peer == leaf);
        for leaf in self
            .other_leaves()
            .filter(|leaf| self.is_open || cut_off(leaf))
        {
            links.push(leaf, [index]);
            self.flush_at.get_or_insert(now + self.period);
        }
    }

    /// Records whether the leaf `from` can reach the hub.
    pub(super) fn on_leaf_message(&mut self, now: Time, from: PeerId, hub_unreachable: bool) {
        self.cut_off.retain(|(peer, _)| *peer != from);
        if hub_unreachable {
            self.cut_off.push((from, now + CUT_OFF_FOR));
        }
    }

    /// Starts sending directly to the other leaves when the hub becomes unreachable, and stops once the hub
    /// answers again.
    pub(super) fn update(&mut self, now: Time, links: &mut Links) {
        let hub = links.get(HUB);
        let is_unreachable = hub
            .and_then(Link::unreachable_from)
            .is_some_and(|from| from <= now);
        if std::mem::replace(&mut self.is_open, is_unreachable) == is_unreachable {
            return;
        }
        if !is_unreachable {
            // The network has probably healed for the other leaves too. Any that are still cut off will say
            // so again.
            return self.cut_off.clear();
        }
        let values: Vec<u32> = hub
            .map(|hub| hub.unacknowledged().iter().copied().collect())
            .unwrap_or_default();
        if !values.is_empty() {
            self.other_leaves()
                .for_each(|leaf| links.push(leaf, values.iter().copied()));
            self.flush_at = Some(now);
        }
    }

    /// Returns the leaves to flush now: all of them if the flush is due, and none otherwise.
    pub(super) fn due(&mut self, now: Time) -> impl Iterator<Item = PeerId> + use<> {
        let is_due = self.flush_at.take_if(|at| *at <= now).is_some();
        self.other_leaves().filter(move |_| is_due)
    }

    /// Returns when the hub will count as unreachable, or when values are next sent directly to other leaves.
    pub(super) fn deadline(&self, links: &Links) -> Option<Time> {
        let opens_at = links
            .get(HUB)
            .and_then(Link::unreachable_from)
            .filter(|_| !self.is_open);
        Time::earliest([opens_at, self.flush_at])
    }

    pub(super) fn is_idle(&self) -> bool {
        self.flush_at.is_none()
    }
}
