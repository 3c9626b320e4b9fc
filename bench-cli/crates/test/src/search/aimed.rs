//! Generates runs whose faults are triggered by specific events: rare messages, and the first outputs of a
//! process.

use std::time::Duration;

use bench_harness::address::NodeId;
use bench_harness::rng_streams::{Purpose, RngStream};
use bench_harness::scenario::{Direction, FaultAction, PlannedFault, Scenario, Target, Trigger};
use bench_harness::settings::{Concurrency, Fault, MessageFaults, Nemesis, Settings};

use super::explorer::{Candidate, Explorer};
use super::knowledge::Knowledge;
use super::trial::{choose, has_keys};

/// The kinds of fault that a run can draw from.
#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Isolate,
    Partition,
    Cut,
    Delay,
    Drop,
    Duplicate,
    Kill,
    Pause,
    Clock,
}

impl Explorer {
    pub(super) fn draw_aimed_faults(&self, number: u64, known: &Knowledge) -> Candidate {
        let search = &self.search;
        let mut trial = search.draw(number);
        let rng = &mut RngStream::new(!trial.seed, Purpose::Soak);
        let node_count =
            if search.has_all_nodes { trial.settings.node_count } else { choose(rng, &[3, 3, 3, 3, 5]) };
        let mut settings = Settings {
            node_count: node_count.min(search.settings.node_count),
            concurrency: Concurrency::PerNode(choose(rng, &[2, 4])),
            rate: choose(rng, &[10.0, 30.0, 60.0]),
            time_limit: Duration::from_secs(choose(rng, &[5, 10, 10])),
            nemesis: Nemesis { faults: search.settings.nemesis.faults, ..Nemesis::default() },
            message_faults: MessageFaults::default(),
            ..trial.settings
        };
        settings.latency.mean = settings.latency.mean.min(Duration::from_millis(choose(rng, &[5, 10, 50])));
        if has_keys(&settings) {
            settings.key_count = choose(rng, &[1, 2]);
        }
        (trial.settings, trial.output_kill) = (settings, None);
        let mut trial = search.normalise(trial);

        // Each run uses a random subset of the fault kinds (swarm testing), since one kind can mask another.
        let mut kinds = self.allowed_kinds();
        rng.shuffle(&mut kinds);
        kinds.truncate(1 + rng.index(kinds.len()));
        let mut drawing = Drawing { rng, known, kinds: &kinds, settings: &trial.settings };
        let chains = choose(drawing.rng, &[2, 4, 8, 12]);
        let mut faults: Vec<PlannedFault> = (0..chains).flat_map(|_| drawing.chain()).collect();
        if kinds.contains(&Kind::Kill) {
            faults.extend(drawing.early_crashes());
        }
        if kinds.iter().any(|kind| matches!(kind, Kind::Drop | Kind::Delay))
            && !search.fixed.contains("availability")
        {
            trial.settings.availability = None;
        }
        let operations = Scenario::generate_operations(&trial.settings, trial.seed);
        let mut scenario = Scenario { operations, faults, stalls: Vec::new() };
        scenario.sort();
        Candidate::planned(trial, scenario)
    }

    /// Lists the kinds of fault that the user or the challenge allows. A kind is listed more than once to
    /// make it more likely to be drawn.
    fn allowed_kinds(&self) -> Vec<Kind> {
        let Settings { nemesis, message_faults, .. } = &self.search.settings;
        let allows = |fault| nemesis.faults.contains(fault);
        let table: [(bool, &[Kind]); 6] = [
            // A node that tolerates partitions must also tolerate a single dropped or delayed message.
            (
                allows(Fault::Partition),
                &[Kind::Isolate, Kind::Isolate, Kind::Partition, Kind::Cut, Kind::Delay, Kind::Drop],
            ),
            (allows(Fault::Kill), &[Kind::Kill, Kind::Kill, Kind::Kill]),
            (allows(Fault::Pause), &[Kind::Pause, Kind::Pause]),
            (message_faults.loss > 0.0, &[Kind::Drop]),
            (message_faults.duplication > 0.0, &[Kind::Duplicate]),
            (self.has_clock_faults, &[Kind::Clock, Kind::Clock]),
        ];
        table
            .into_iter()
            .filter(|(is_allowed, _)| *is_allowed)
            .flat_map(|(_, kinds)| kinds)
            .copied()
            .collect()
    }
}

struct Drawing<'a> {
    rng: &'a mut RngStream,
    known: &'a Knowledge,
    kinds: &'a [Kind],
    settings: &'a Settings,
}

impl Drawing<'_> {
    /// Draws one to four faults of the same kind, triggered by successive messages of one random type.
    /// Sometimes draws a single fault at a random time instead.
    fn chain(&mut self) -> Vec<PlannedFault> {
        let kind = choose(self.rng, self.kinds);
        let mut from = Duration::from_millis(self.rng.below(self.settings.time_limit.as_millis() as u64));
        let needs_message = matches!(kind, Kind::Delay | Kind::Drop | Kind::Duplicate);
        let message =
            self.known.draw_message_type(self.rng).filter(|_| needs_message || self.rng.chance(0.75));
        let Some(message) = message else {
            let (subject, peer) = (Target::Node(self.node()), Target::Node(self.node()));
            let action = (!needs_message).then(|| self.action(kind, subject, peer));
            return action
                .map(|action| PlannedFault { trigger: Trigger::At(from), action })
                .into_iter()
                .collect();
        };
        let direction = if needs_message {
            Direction::Sends
        } else {
            choose(self.rng, &[Direction::Sends, Direction::Receives])
        };
        let (subject, peer) = if self.rng.chance(0.75) {
            (Target::Subject, Target::Peer)
        } else {
            (Target::Peer, Target::Subject)
        };
        let gap = choose(self.rng, &[20, 300, 1_500]);
        let repeats = choose(self.rng, &[1, 1, 2, 4]);
        let mut fault = || {
            let trigger = Trigger::Message { from, node: None, direction, kind: message.to_owned() };
            from += Duration::from_millis(1 + self.rng.below(gap));
            PlannedFault { trigger, action: self.action(kind, subject, peer) }
        };
        (0..repeats).map(|_| fault()).collect()
    }

    fn action(&mut self, kind: Kind, node: Target, peer: Target) -> FaultAction {
        let scale = choose(self.rng, &[100, 1_000, 1_000, 3_000]);
        let duration = Duration::from_millis(1 + self.rng.below(scale));
        match kind {
            Kind::Isolate => FaultAction::Isolate { node, duration },
            Kind::Partition => {
                let mut side: Vec<NodeId> = (0..self.settings.node_count as u32).map(NodeId).collect();
                self.rng.shuffle(&mut side);
                side.truncate((side.len() / 2).max(1));
                FaultAction::Partition { side, duration }
            }
            Kind::Cut => FaultAction::Cut { src: node, dest: peer, duration },
            Kind::Delay => FaultAction::Delay(duration),
            Kind::Drop => FaultAction::Drop,
            Kind::Duplicate => FaultAction::Duplicate,
            Kind::Kill => FaultAction::Kill { node, duration: self.downtime().unwrap_or(duration) },
            Kind::Pause => FaultAction::Pause { node, duration },
            Kind::Clock => {
                let size = 1 + self.rng.below(10 * scale) as i64;
                FaultAction::Clock { node, offset_ms: choose(self.rng, &[-size, size]) }
            }
        }
    }

    /// Draws a very short downtime for a killed node with probability 0.6, and otherwise returns `None`. A
    /// quick restart brings the node back before the rest of the cluster has reacted.
    fn downtime(&mut self) -> Option<Duration> {
        self.rng.chance(0.6).then(|| Duration::from_millis(1 + self.rng.below(5)))
    }

    /// Draws crash points among the first outputs of some processes.
    fn early_crashes(&mut self) -> Vec<PlannedFault> {
        let mut faults = Vec::new();
        for node in (0..self.settings.node_count as u32).map(NodeId) {
            for start in 0..3 {
                if self.rng.chance(0.4) {
                    let limit = choose(self.rng, &[4, 4, 8, 40]);
                    let trigger = Trigger::Output { node, start, outputs: self.rng.below(limit) };
                    let duration = self.downtime().unwrap_or(Duration::from_millis(100));
                    faults.push(PlannedFault {
                        trigger,
                        action: FaultAction::Kill { node: Target::Node(node), duration },
                    });
                }
            }
        }
        faults
    }

    fn node(&mut self) -> NodeId {
        NodeId(self.rng.index(self.settings.node_count) as u32)
    }
}
