//! Turns a tactic into the faults of a plan.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{DataLoss, FaultAction, PlannedFault, Target, Trigger};

use super::Scale;
use super::tactic::{Aim, Effect, Tactic};
use crate::search::knowledge::Knowledge;
use crate::search::message_types::{Event, Wanted};
use crate::search::trial::choose;

/// The maximum number of windows per rule. It is lower for kills, since restarts are expensive.
const MAX_KILLS: u32 = 40;
const MAX_FAULTS: u32 = 80;
/// A long cut lasts up to twice this, as one of Maelstrom's may.
const LONG_CUT: Duration = Duration::from_secs(10);
/// How long a node takes to react to a message.
pub(super) const REACTION: Duration = Duration::from_millis(1);
/// Common timeouts for a request to a service, in milliseconds.
const TIMEOUTS: [u64; 6] = [100, 250, 500, 1_000, 2_000, 5_000];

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
        let wanted = match tactic.aim {
            Aim::At(wanted) => Some(wanted),
            Aim::AnyMessage => rng.chance(0.75).then_some(Wanted::Any),
            Aim::AnyTime | Aim::Window | Aim::Outputs => None,
        };
        let event = wanted.and_then(|wanted| known.messages.draw_event(wanted, rng));
        let is_on_peer = event.as_ref().is_some_and(|event| event.has_peer)
            && tactic.effects != [Effect::Straggle]
            && rng.chance(0.15);
        let target = if is_on_peer { Target::Peer } else { Target::Subject };
        Rule { tactic, event, target, frequency: choose(rng, tactic.frequencies) }
    }

    pub(super) fn at(tactic: Tactic, event: Event, rng: &mut RngStream) -> Rule {
        Rule {
            tactic,
            event: Some(event),
            target: Target::Subject,
            frequency: choose(rng, tactic.frequencies),
        }
    }

    /// Divides the run into windows, and plans a fault for the first event in most of them. Deleting one
    /// fault thus does not move another.
    pub(super) fn faults(&self, scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
        if self.tactic.aim == Aim::Outputs {
            return crash_points(self.tactic.effects == [Effect::Tear], scale, rng);
        }
        let max = if self.tactic.has(Effect::kills) { MAX_KILLS } else { MAX_FAULTS };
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
        let (lag, mut faults) = (self.lag(scale, rng), Vec::new());
        for effect in self.tactic.effects {
            let actions = match effect {
                Effect::Isolate => {
                    vec![FaultAction::IsolateOnly { node, duration: scale.pace * choose(rng, &[2, 4]) }]
                }
                Effect::Bridge => [(node, peer), (peer, node)]
                    .map(|(src, dest)| FaultAction::Cut { src, dest, duration: width })
                    .into(),
                Effect::Cut => vec![FaultAction::Cut { src: node, dest: peer, duration: outage }],
                Effect::Partition => {
                    let side = nodes[..=rng.index((scale.nodes / 2).max(1))].to_vec();
                    vec![FaultAction::Partition { side, duration: outage }]
                }
                Effect::Slow => slow_links(&nodes, width, scale, rng),
                Effect::Linger => {
                    let delay = 2 * scale.round_trip + up_to(2 * scale.round_trip, rng);
                    let slow = |dest: &NodeId| FaultAction::Slow {
                        src: node,
                        dest: Target::Node(*dest),
                        delay,
                        duration: REACTION,
                    };
                    nodes.iter().map(slow).collect()
                }
                Effect::Crash => vec![FaultAction::kill(node, outage)],
                Effect::Restart | Effect::Tear => {
                    vec![FaultAction::kill(node, quick_restart(rng))]
                }
                // The nodes have only just started.
                Effect::Blackout if trigger == Trigger::At(Duration::ZERO) => Vec::new(),
                Effect::Blackout => blackout(&nodes, rng),
                Effect::Pause => vec![FaultAction::Pause { node, duration: outage }],
                Effect::Clock => {
                    let max = choose(rng, &[1_000, 10_000, 10_000, 30_000]);
                    let size = 1 + rng.below(max) as i64;
                    vec![FaultAction::Clock { node, offset_ms: choose(rng, &[-size, size]) }]
                }
                Effect::Delay => {
                    let short = up_to(4 * scale.round_trip, rng);
                    vec![FaultAction::Delay(choose(rng, &[short, outage, outage]))]
                }
                Effect::Straggle => {
                    let delay = up_to(scale.pace / choose(rng, &[2, 4]), rng);
                    let action = FaultAction::IsolateOnly { node: peer, duration: 4 * scale.pace };
                    faults.push(PlannedFault {
                        trigger: trigger.clone(),
                        lag: delay + scale.round_trip / 2,
                        action,
                    });
                    vec![FaultAction::Delay(delay)]
                }
                Effect::Timeout => {
                    let timeout = Duration::from_millis(choose(rng, &TIMEOUTS));
                    vec![FaultAction::Delay(timeout + up_to(timeout / 2, rng))]
                }
                Effect::Drop => vec![FaultAction::Drop],
                Effect::Duplicate => vec![FaultAction::Duplicate],
            };
            faults.extend(actions.into_iter().map(|action| PlannedFault {
                trigger: trigger.clone(),
                lag,
                action,
            }));
        }
        faults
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
                let node = (self.tactic.has(Effect::is_on_message) && rng.chance(0.5)).then_some(nodes[0]);
                let (until, direction, kind) = (Some(from + width), *direction, kind.clone());
                let other = if self.target == Target::Peer { Target::Subject } else { Target::Peer };
                (
                    Trigger::Message { from, until, node, direction, kind, flag: flag.clone() },
                    self.target,
                    other,
                )
            }
            None if self.tactic.has(Effect::is_on_message) => return None,
            None => {
                let at = if self.tactic.aim == Aim::Window { from } else { from + up_to(width, rng) };
                (Trigger::At(at), Target::Node(nodes[0]), Target::Node(nodes[1 % nodes.len()]))
            }
        })
    }

    /// Draws whether a fault comes at once, or lets the protocol take a few more steps.
    fn lag(&self, scale: Scale, rng: &mut RngStream) -> Duration {
        let is_immediate =
            if [Tactic::AMNESIA, Tactic::VANISH, Tactic::RETRACT, Tactic::LINGER].contains(&self.tactic) {
                0.85
            } else {
                0.45
            };
        if self.event.is_none() || self.tactic.has(Effect::is_on_message) || rng.chance(is_immediate) {
            return Duration::ZERO;
        }
        up_to(choose(rng, &[2 * scale.round_trip, 6 * scale.round_trip, scale.pace / 4]), rng)
    }
}

/// Lengthens the last cut of the network, so that it outlasts the retries of many nodes.
pub(super) fn lengthen_last_cut(faults: &mut [PlannedFault], rng: &mut RngStream) {
    let last = faults.iter_mut().rev().find_map(|fault| match &mut fault.action {
        FaultAction::IsolateOnly { duration, .. }
        | FaultAction::Cut { duration, .. }
        | FaultAction::Partition { duration, .. } => Some(duration),
        _ => None,
    });
    last.into_iter().for_each(|duration| *duration = LONG_CUT + up_to(LONG_CUT, rng));
}

/// Draws crash points among the first outputs of some processes. With `tears`, every other one waits for a write to tear.
fn crash_points(tears: bool, scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
    let mut faults = Vec::new();
    for node in (0..scale.nodes as u32).map(NodeId) {
        for start in 0..rng.below(6) as u32 + 2 * u32::from(tears) {
            let limit = choose(rng, &[4, 4, 8, 40, 100, 100]);
            let trigger = Trigger::Output { node, start, outputs: rng.below(limit) };
            let downtime = if rng.chance(0.6) { quick_restart(rng) } else { Duration::from_millis(100) };
            let loss = if tears && start % 2 == 0 { DataLoss::TornWrite } else { DataLoss::None };
            faults.push(PlannedFault::new(
                trigger,
                FaultAction::Kill { node: Target::Node(node), downtime, loss },
            ));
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
    nodes.iter().map(|node| FaultAction::kill(Target::Node(*node), duration)).collect()
}

/// Draws a downtime that ends before the other nodes have reacted.
fn quick_restart(rng: &mut RngStream) -> Duration {
    up_to(Duration::from_millis(5), rng)
}

/// Draws whole milliseconds, from 1 to `max`.
fn up_to(max: Duration, rng: &mut RngStream) -> Duration {
    Duration::from_millis(1 + rng.below((max.as_millis() as u64).max(1)))
}
