//! Turns a tactic into the faults of a plan.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{DataLoss, FaultAction, FaultTarget, PlannedFault, Trigger};
use bench_harness::settings::{Fault, FaultKind};

use super::scale::Scale;
use super::tactic::{Aim, Effect, Tactic};
use crate::search::knowledge::Knowledge;
use crate::search::message_types::Event;
use crate::search::tactics::Tactics;
use crate::search::trial::choose;

/// The maximum number of windows per rule.
const MAX_WINDOWS: u32 = 200;
/// A long outage lasts up to twice this, as one of Maelstrom's may.
const LONG_OUTAGE: Duration = Duration::from_secs(10);
/// How long a node takes to react to a message.
pub(super) const REACTION: Duration = Duration::from_millis(1);
/// Common timeouts for a request to a service, in milliseconds.
const TIMEOUTS: [u64; 6] = [100, 250, 500, 1_000, 2_000, 5_000];

/// A tactic, and the events that it is aimed at throughout a run.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    tactic: Tactic,
    /// Each window gets one of these. Empty for faults at fixed times.
    events: Vec<Event>,
    /// The only node whose events count.
    subject: Option<NodeId>,
    /// The number of faults in the time that the nodes take to recover.
    frequency: f64,
    /// The longest time from an event to its fault, in round trips. It lets the protocol take a few more steps.
    lag: u32,
}

impl Rule {
    pub(super) fn draw(tactic: Tactic, known: &Knowledge, rng: &mut RngStream) -> Rule {
        // Reordering within a protocol takes delays of several types of message.
        let count = if tactic.effect == Effect::Delay {
            choose(rng, &[1, 8])
        } else {
            1
        };
        let events = match tactic.aim {
            Aim::At(wanted) => (0..count)
                .filter_map(|_| known.messages.draw_event(wanted, rng))
                .collect(),
            Aim::Window | Aim::Outputs => Vec::new(),
        };
        Rule::at(tactic, events, rng)
    }

    pub(super) fn at(tactic: Tactic, events: Vec<Event>, rng: &mut RngStream) -> Rule {
        let lag = if tactic.lags.is_empty() {
            0
        } else {
            choose(rng, tactic.lags)
        };
        Rule {
            tactic,
            events,
            subject: None,
            frequency: choose(rng, &tactic.frequencies),
            lag,
        }
    }

    /// Returns the faults of a whole run.
    pub(super) fn faults(
        &self,
        scale: Scale,
        known: &Knowledge,
        rng: &mut RngStream,
    ) -> Vec<PlannedFault> {
        let mut faults = match self.tactic.aim {
            Aim::Outputs => crash_points(scale, rng),
            Aim::Window if self.tactic == Tactic::RIVALS => self.rivals(scale, known, rng),
            Aim::Window | Aim::At(_) => self.in_windows(scale, rng),
        };
        lose_power(&mut faults, scale, rng);
        faults
    }

    /// Divides the run into windows, and returns the start of each and their width.
    fn windows(&self, scale: Scale) -> (impl Iterator<Item = Duration> + use<>, Duration) {
        let max = match self.tactic.effect {
            Effect::Restart => scale.max_restarts,
            Effect::Bridge => scale.max_restarts / scale.nodes as u32,
            _ => MAX_WINDOWS,
        };
        let count = ((scale.length.div_duration_f64(scale.pace) * self.frequency) as u32)
            .min(max)
            .max(1);
        let width = Duration::from_millis((scale.length / count).as_millis().max(1) as u64);
        (
            (0..count).map(move |window| scale.start + width * window),
            width,
        )
    }

    /// Plans a fault for the first event in each window. Deleting one fault thus does not move another.
    fn in_windows(&self, scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
        let (starts, width) = self.windows(scale);
        let mut faults = Vec::new();
        for from in starts {
            let nodes = scale.shuffled_nodes(rng);
            let (trigger, node, peer) = match self.events.as_slice() {
                [] if self.tactic.aim != Aim::Window => break,
                [] => (
                    Trigger::At(from),
                    FaultTarget::Node(nodes[0]),
                    FaultTarget::Node(nodes[1 % nodes.len()]),
                ),
                events => {
                    let Event {
                        kind,
                        flag,
                        direction,
                        ..
                    } = events[rng.index(events.len())].clone();
                    // A node sends to its peers in a fixed order, so the first message would always be the same one.
                    let is_of_one =
                        self.tactic.effect.is_on_message() && self.tactic.effect != Effect::Stale;
                    let node = self
                        .subject
                        .or((is_of_one && rng.chance(0.5)).then_some(nodes[0]));
                    let trigger = Trigger::Message {
                        from,
                        until: Some(from + width),
                        node,
                        direction,
                        kind,
                        flag,
                    };
                    (trigger, FaultTarget::Subject, FaultTarget::Peer)
                }
            };
            let actions = self.actions((node, peer), width, scale, rng).into_iter();
            faults.extend(actions.map(|(lag, action)| PlannedFault {
                trigger: trigger.clone(),
                lag,
                action,
            }));
        }
        faults
    }

    /// Returns the actions for one window, each with its time after the trigger.
    fn actions(
        &self,
        (node, peer): (FaultTarget, FaultTarget),
        width: Duration,
        scale: Scale,
        rng: &mut RngStream,
    ) -> Vec<(Duration, FaultAction)> {
        let Scale {
            pace, round_trip, ..
        } = scale;
        let outage = up_to(pace * choose(rng, &[1, 2, 4]), rng);
        let lag = if self.lag == 0 {
            Duration::ZERO
        } else {
            up_to(round_trip * self.lag, rng)
        };
        let actions = match self.tactic.effect {
            Effect::Isolate => vec![FaultAction::IsolateOnly {
                node,
                duration: 4 * pace,
            }],
            Effect::Bridge => cut_both(node, peer, width).into(),
            Effect::Linger => {
                let delay = 2 * round_trip + up_to(2 * round_trip, rng);
                let slow = |dest| FaultAction::Slow {
                    src: node,
                    dest,
                    delay,
                    duration: REACTION,
                };
                scale.targets().map(slow).collect()
            }
            Effect::Restart => vec![FaultAction::kill(node, quick_restart(rng))],
            Effect::Pause => vec![FaultAction::Pause {
                node,
                duration: outage,
            }],
            Effect::Clock => {
                let max = choose(rng, &[1_000, 10_000, 10_000, 30_000]);
                let size = 1 + rng.below(max) as i64;
                vec![FaultAction::Clock {
                    node,
                    offset_ms: choose(rng, &[-size, size]),
                }]
            }
            Effect::Delay => {
                let short = up_to(6 * round_trip, rng);
                vec![FaultAction::Delay(choose(rng, &[short, outage]))]
            }
            Effect::Straggle => {
                let delay = up_to(pace / choose(rng, &[2, 6]), rng);
                let isolation = FaultAction::IsolateOnly {
                    node: peer,
                    duration: 4 * pace,
                };
                return vec![
                    (delay + round_trip / 2, isolation),
                    (Duration::ZERO, FaultAction::Delay(delay)),
                ];
            }
            Effect::Stale => {
                let duration = pace + up_to(2 * pace, rng);
                vec![
                    FaultAction::Delay(duration + REACTION),
                    FaultAction::IsolateOnly { node, duration },
                ]
            }
            Effect::Timeout => {
                let timeout = Duration::from_millis(choose(rng, &TIMEOUTS));
                vec![FaultAction::Delay(timeout + up_to(timeout / 2, rng))]
            }
            Effect::Duplicate => vec![FaultAction::Duplicate],
        };
        actions.into_iter().map(|action| (lag, action)).collect()
    }

    /// Keeps two nodes apart, and makes both stand for election in each window. A third, whose promise decides between
    /// them, may restart whenever it gives one.
    fn rivals(&self, scale: Scale, known: &Knowledge, rng: &mut RngStream) -> Vec<PlannedFault> {
        let nodes = scale.shuffled_nodes(rng);
        let &[one, other, voter, ..] = nodes.as_slice() else {
            return self.in_windows(scale, rng);
        };
        let [one, other] = [one, other].map(FaultTarget::Node);
        let can_kill = scale.allowed.contains(Fault::Kill);
        let has_blackouts = can_kill && rng.chance(0.8);
        let timed = |at, action| PlannedFault::new(Trigger::At(at), action);
        let mut faults = Vec::new();
        let (starts, width) = self.windows(scale);
        for from in starts {
            // The rivals must catch up in between, or only one of them can be elected.
            let mut actions = Vec::from(cut_both(
                one,
                other,
                Duration::from_millis(width.as_millis() as u64 * 3 / 4 + 1),
            ));
            let delay = scale.pace / 2 + up_to(scale.pace / 2, rng);
            let mute = |dest| FaultAction::Slow {
                src: FaultTarget::Node(voter),
                dest,
                delay,
                duration: delay,
            };
            if from > scale.start && known.election_time().is_some() {
                actions.extend(if has_blackouts {
                    blackout(scale, rng)
                } else {
                    [one, other].map(mute).into()
                });
            }
            faults.extend(actions.into_iter().map(|action| timed(from, action)));
        }
        if can_kill && rng.chance(0.7) {
            let amnesia = Rule {
                subject: Some(voter),
                ..Rule::draw(Tactic::AMNESIA, known, rng)
            };
            faults.extend(amnesia.in_windows(scale, rng));
        }
        faults
    }
}

/// Turns the kills into power losses: always if plain kills are not allowed, and mostly if both kinds are.
pub(super) fn lose_power(
    faults: &mut [PlannedFault],
    Scale { allowed, .. }: Scale,
    rng: &mut RngStream,
) {
    let is_power_loss =
        allowed.has_power_loss() && (!allowed.has(FaultKind::Kill) || rng.chance(0.75));
    if !is_power_loss {
        return;
    }

    for fault in faults {
        if let FaultAction::Kill {
            loss: loss @ DataLoss::None,
            ..
        } = &mut fault.action
        {
            *loss = DataLoss::Unsynced;
        }
    }
}

/// Sometimes lengthens the last cut or pause, so that it outlasts the retries of many nodes. Returns its new length.
pub(super) fn lengthen_last_outage(
    faults: &mut [PlannedFault],
    tactics: &mut Tactics,
) -> Option<Duration> {
    let last = faults
        .iter_mut()
        .rev()
        .find_map(|fault| match &mut fault.action {
            FaultAction::IsolateOnly { duration, .. }
            | FaultAction::Cut { duration, .. }
            | FaultAction::Pause { duration, .. } => Some(duration),
            _ => None,
        })?;
    *last = LONG_OUTAGE + up_to(LONG_OUTAGE, &mut tactics.draw("long-outage", 0.3)?);
    Some(*last)
}

/// Draws crash points among the first outputs of each process. What a node makes of a torn write may show only after
/// its next restart, so at most every other crash tears one.
fn crash_points(scale: Scale, rng: &mut RngStream) -> Vec<PlannedFault> {
    let tears = scale.allowed.has_power_loss() && rng.chance(0.5);
    let limit = choose(rng, &[8, 20, 100]);
    let mut faults = Vec::new();
    for node in (0..scale.nodes as u32).map(NodeId) {
        for start in
            0..2 + rng.below(u64::from(scale.max_restarts) / 2 / scale.nodes as u64 + 1) as u32
        {
            let trigger = Trigger::Output {
                node,
                start,
                outputs: rng.below(limit),
            };
            let loss = if tears && start % 2 == 0 {
                DataLoss::TornWrite
            } else {
                DataLoss::None
            };
            let kill = FaultAction::Kill {
                node: FaultTarget::Node(node),
                downtime: quick_restart(rng),
                loss,
            };
            faults.push(PlannedFault::new(trigger, kill));
        }
    }
    faults
}

fn cut_both(one: FaultTarget, other: FaultTarget, duration: Duration) -> [FaultAction; 2] {
    [(one, other), (other, one)].map(|(src, dest)| FaultAction::Cut {
        src,
        dest,
        duration,
    })
}

/// Restarts all nodes at once, so that none can restore another.
fn blackout(scale: Scale, rng: &mut RngStream) -> Vec<FaultAction> {
    let downtime = quick_restart(rng);
    scale
        .targets()
        .map(|node| FaultAction::kill(node, downtime))
        .collect()
}

/// Draws a downtime that ends before the other nodes have reacted.
pub(super) fn quick_restart(rng: &mut RngStream) -> Duration {
    up_to(Duration::from_millis(5), rng)
}

/// Draws whole milliseconds, from 1 to `max`.
pub(super) fn up_to(max: Duration, rng: &mut RngStream) -> Duration {
    Duration::from_millis(1 + rng.below((max.as_millis() as u64).max(1)))
}
