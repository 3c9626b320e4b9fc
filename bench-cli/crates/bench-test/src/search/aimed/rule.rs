//! Turns a tactic into the faults of a plan.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::plan::{Direction, FaultAction, PlannedFault, Target, Trigger};
use bench_harness::rng_streams::RngStream;

use super::Scale;
use super::tactic::Tactic;
use crate::search::knowledge::Knowledge;
use crate::search::message_types::{Event, Wanted};
use crate::search::trial::choose;

/// The maximum number of windows per rule. It is lower for kills, since restarts are expensive.
const MAX_KILLS: u32 = 40;
const MAX_FAULTS: u32 = 80;

/// A tactic, and the event that it is aimed at throughout a run.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    tactic: Tactic,
    /// `None` for faults at random times.
    event: Option<Event>,
    target: Target,
    /// The number of chances for a fault in the time that the nodes take to recover.
    frequency: f64,
}

impl Rule {
    pub(super) fn draw(tactic: Tactic, known: &Knowledge, rng: &mut RngStream) -> Rule {
        let wanted = match tactic {
            Tactic::CrashPoints
            | Tactic::Bridge
            | Tactic::Rivals
            | Tactic::Partition
            | Tactic::Slow
            | Tactic::Latecomer => None,
            Tactic::Straggler => Some(Wanted::Request),
            Tactic::Depose => Some(Wanted::Promise(Direction::Receives)),
            Tactic::Amnesia => Some(Wanted::Promise(Direction::Sends)),
            Tactic::Cut | Tactic::Drop | Tactic::Duplicate => Some(Wanted::BetweenNodes),
            Tactic::Delay => Some(Wanted::BetweenServers),
            Tactic::Crash | Tactic::Blackout | Tactic::Pause | Tactic::Clock => {
                rng.chance(0.75).then_some(Wanted::Any)
            }
        };
        let event = wanted.and_then(|wanted| known.messages.draw_event(wanted, rng));
        let is_on_peer = event.as_ref().is_some_and(|event| event.has_peer)
            && tactic != Tactic::Straggler
            && rng.chance(0.15);
        let frequencies: &[f64] = match tactic {
            Tactic::Depose | Tactic::Amnesia => &[1.0, 3.0, 3.0],
            Tactic::Delay | Tactic::Drop | Tactic::Duplicate => &[1.0, 4.0, 16.0],
            Tactic::Cut | Tactic::Partition | Tactic::Clock => &[0.3, 0.6, 2.0],
            Tactic::Rivals | Tactic::Latecomer | Tactic::Slow | Tactic::Straggler => &[0.3, 0.5],
            Tactic::Crash | Tactic::Pause => &[0.3, 0.6, 1.0],
            Tactic::CrashPoints | Tactic::Blackout | Tactic::Bridge => &[0.1, 0.3],
        };
        let target = if is_on_peer { Target::Peer } else { Target::Subject };
        Rule { tactic, event, target, frequency: choose(rng, frequencies) }
    }

    /// Divides the run into windows, and plans a fault for the first event in most of them. Deleting one
    /// fault thus does not move another.
    pub(super) fn faults(&self, scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
        if self.tactic == Tactic::CrashPoints {
            return crash_points(scale, rng);
        }
        let max = if matches!(self.tactic, Tactic::Amnesia | Tactic::Crash) { MAX_KILLS } else { MAX_FAULTS };
        let windows =
            ((scale.length.div_duration_f64(scale.pace) * self.frequency).ceil() as u32).clamp(1, max);
        let width = Duration::from_millis((scale.length / windows).as_millis().max(1) as u64);
        let probability = choose(rng, &[0.6, 1.0, 1.0]);
        let mut faults = Vec::new();
        for from in (0..windows).map(|window| scale.start + width * window) {
            if rng.chance(probability) {
                faults.extend(self.faults_in(from, width, scale, rng));
            }
        }
        faults
    }

    fn faults_in(
        &self,
        from: Duration,
        width: Duration,
        scale: Scale,
        rng: &mut RngStream,
    ) -> Vec<PlannedFault> {
        let mut nodes: Vec<NodeId> = (0..scale.nodes as u32).map(NodeId).collect();
        rng.shuffle(&mut nodes);
        let Some((trigger, node, peer)) = self.trigger(from, width, &nodes, rng) else { return Vec::new() };
        let outage = up_to(scale.pace * choose(rng, &[1, 2, 4]), rng);
        let bridge =
            [(node, peer), (peer, node)].map(|(src, dest)| FaultAction::Cut { src, dest, duration: width });
        let actions = match self.tactic {
            Tactic::Depose => {
                vec![FaultAction::IsolateOnly { node, duration: scale.pace * choose(rng, &[2, 4]) }]
            }
            Tactic::Amnesia => vec![FaultAction::Kill { node, duration: quick_restart(rng) }],
            Tactic::Crash | Tactic::CrashPoints => vec![FaultAction::Kill { node, duration: outage }],
            Tactic::Blackout => blackout(&nodes, rng),
            Tactic::Pause => vec![FaultAction::Pause { node, duration: outage }],
            Tactic::Rivals if !from.is_zero() => [bridge.into(), blackout(&nodes, rng)].concat(),
            Tactic::Bridge | Tactic::Rivals => bridge.into(),
            Tactic::Cut => vec![FaultAction::Cut { src: node, dest: peer, duration: outage }],
            Tactic::Partition => {
                nodes.truncate(1 + rng.index((scale.nodes / 2).max(1)));
                vec![FaultAction::Partition { side: nodes, duration: outage }]
            }
            Tactic::Latecomer if !from.is_zero() => {
                [slow_links(&nodes, width, scale, rng), blackout(&nodes, rng)].concat()
            }
            Tactic::Slow | Tactic::Latecomer => slow_links(&nodes, width, scale, rng),
            Tactic::Straggler => {
                let lag = up_to(scale.pace / choose(rng, &[2, 4]), rng);
                let isolation = FaultAction::IsolateOnly { node: peer, duration: 4 * scale.pace };
                let delay = PlannedFault::new(trigger.clone(), FaultAction::Delay(lag));
                return vec![
                    delay,
                    PlannedFault { trigger, lag: lag + scale.round_trip / 2, action: isolation },
                ];
            }
            Tactic::Delay => {
                let short = up_to(4 * scale.round_trip, rng);
                vec![FaultAction::Delay(choose(rng, &[short, outage, outage]))]
            }
            Tactic::Drop => vec![FaultAction::Drop],
            Tactic::Duplicate => vec![FaultAction::Duplicate],
            Tactic::Clock => {
                let max = choose(rng, &[1_000, 10_000, 10_000, 30_000]);
                let size = 1 + rng.below(max) as i64;
                vec![FaultAction::Clock { node, offset_ms: choose(rng, &[-size, size]) }]
            }
        };
        let lag = self.lag(scale, rng);
        actions.into_iter().map(|action| PlannedFault { trigger: trigger.clone(), lag, action }).collect()
    }

    /// Returns the trigger for a window, the node that its fault hits, and that node's peer. `nodes` is shuffled.
    fn trigger(
        &self,
        from: Duration,
        width: Duration,
        nodes: &[NodeId],
        rng: &mut RngStream,
    ) -> Option<(Trigger, Target, Target)> {
        Some(match &self.event {
            Some(Event { kind, flag, direction, .. }) => {
                // A node sends to its peers in a fixed order, so the first message would always be the same one.
                let node = (self.tactic.is_on_message() && rng.chance(0.5)).then_some(nodes[0]);
                let (until, direction, kind) = (Some(from + width), *direction, kind.clone());
                let other = if self.target == Target::Peer { Target::Subject } else { Target::Peer };
                (
                    Trigger::Message { from, until, node, direction, kind, flag: flag.clone() },
                    self.target,
                    other,
                )
            }
            None if self.tactic.is_on_message() => return None,
            None => {
                // A fault that fills its window also shapes the first election.
                let fills_window =
                    matches!(self.tactic, Tactic::Bridge | Tactic::Rivals | Tactic::Slow | Tactic::Latecomer);
                let at = if fills_window { from } else { from + up_to(width, rng) };
                (Trigger::At(at), Target::Node(nodes[0]), Target::Node(nodes[1 % nodes.len()]))
            }
        })
    }

    /// Draws whether a fault comes at once, or lets the protocol take a few more steps.
    fn lag(&self, scale: Scale, rng: &mut RngStream) -> Duration {
        let is_immediate = if self.tactic == Tactic::Amnesia { 0.85 } else { 0.45 };
        if self.event.is_none() || self.tactic.is_on_message() || rng.chance(is_immediate) {
            return Duration::ZERO;
        }
        up_to(choose(rng, &[2 * scale.round_trip, 6 * scale.round_trip, scale.pace / 4]), rng)
    }
}

/// Draws crash points among the first outputs of some processes.
fn crash_points(scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
    let mut faults = Vec::new();
    for node in (0..scale.nodes as u32).map(NodeId) {
        for start in 0..rng.below(6) as u32 {
            let limit = choose(rng, &[4, 4, 8, 40, 100]);
            let trigger = Trigger::Output { node, start, outputs: rng.below(limit) };
            let duration = if rng.chance(0.6) { quick_restart(rng) } else { Duration::from_millis(100) };
            faults.push(PlannedFault::new(trigger, FaultAction::Kill { node: Target::Node(node), duration }));
        }
    }
    faults
}

/// Slows down the links to the first node, or those from it.
fn slow_links(nodes: &[NodeId], duration: Duration, scale: Scale, rng: &mut RngStream) -> Vec<FaultAction> {
    let (node, is_inbound) = (Target::Node(nodes[0]), rng.chance(0.6));
    // A delay of about the pace makes the node's timeouts expire.
    let delay = choose(rng, &[Duration::ZERO, scale.pace / 2]) + up_to(scale.pace, rng);
    let others = nodes[1..].iter().map(|other| Target::Node(*other));
    let links = others.map(|other| if is_inbound { (other, node) } else { (node, other) });
    links.map(|(src, dest)| FaultAction::Slow { src, dest, delay, duration }).collect()
}

fn blackout(nodes: &[NodeId], rng: &mut RngStream) -> Vec<FaultAction> {
    let duration = quick_restart(rng);
    nodes.iter().map(|node| FaultAction::Kill { node: Target::Node(*node), duration }).collect()
}

/// Draws a downtime that ends before the other nodes have reacted.
fn quick_restart(rng: &mut RngStream) -> Duration {
    up_to(Duration::from_millis(5), rng)
}

/// Draws whole milliseconds, from 1 to `max`.
fn up_to(max: Duration, rng: &mut RngStream) -> Duration {
    Duration::from_millis(1 + rng.below((max.as_millis() as u64).max(1)))
}
