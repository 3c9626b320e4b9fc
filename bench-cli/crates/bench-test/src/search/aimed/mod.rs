//! Generates runs whose faults are aimed at events: rare messages, and the first outputs of a process.
//!
//! A consensus bug needs several faults in a row, each at the right message. So a run follows a few [`Rule`]s
//! throughout, such as "isolate every node that receives `vote_ok`", instead of drawing each fault on its
//! own. Different runs have different rules (swarm testing), since one kind of fault can mask another.

mod audit;
mod probes;
mod rule;
mod tactic;
#[cfg(test)]
mod tests;

use std::ops::Range;
use std::time::Duration;

use bench_harness::rng_streams::{Purpose, RngStream};
use bench_harness::schedule::{DataLoss, FaultAction, Plan, PlanOption, PlannedFault};
use bench_harness::settings::{
    Concurrency, Fault, FaultKind, MessageFaults, Nemesis, Settings, WorkloadKind,
};

pub(super) use self::probes::Probes;
use self::rule::Rule;
use self::tactic::{Aim, Effect, Tactic};
use super::candidate::Candidate;
use super::explorer::Explorer;
use super::knowledge::Knowledge;
use super::tactics::Tactics;
use super::trial::{choose, choose_weighted, has_keys};

const MIN_PACE: Duration = Duration::from_millis(100);
const MAX_PACE: Duration = Duration::from_secs(4);

/// The size of a run, in the units that its faults are measured in.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scale {
    nodes: usize,
    /// About how long the nodes take to recover from a fault, for example by an election.
    pace: Duration,
    round_trip: Duration,
    /// Faults begin from this time on, for `length`.
    start: Duration,
    length: Duration,
}

impl Scale {
    pub(super) fn new(settings: &Settings, pace: Duration, faults: Range<Duration>) -> Scale {
        let round_trip = 2 * (settings.latency.mean + Duration::from_millis(1));
        Scale {
            nodes: settings.node_count,
            pace,
            round_trip,
            start: faults.start,
            length: faults.end - faults.start,
        }
    }
}

pub(super) fn rule_names() -> impl Iterator<Item = &'static str> {
    Tactic::ALL.iter().map(|tactic| tactic.name)
}

impl Explorer {
    pub(super) fn draw_aimed_faults(
        &self,
        number: u64,
        known: &Knowledge,
        tactics: &mut Tactics,
    ) -> Candidate {
        let search = &self.search;
        let mut trial = search.draw(number);
        let rng = &mut RngStream::new(!trial.seed, Purpose::Soak);
        let pace = draw_pace(rng, known);
        let node_count = if search.has_all_nodes {
            trial.settings.node_count
        } else {
            if rng.chance(1.0 / 6.0) { 5 } else { 3 }
        };
        let time_limit = Duration::from_secs((pace * choose(rng, &[3, 8, 12, 20])).as_secs().clamp(1, 40));
        let mut settings = Settings {
            node_count: node_count.min(search.settings.node_count),
            concurrency: Concurrency::PerNode(choose(rng, &[2, 4, 4])),
            // Few requests leave the processor to the faults, and let replicas catch up between requests.
            rate: (choose(rng, &[3.0, 6.0, 6.0, 6.0, 12.0, 12.0, 30.0]) / pace.as_secs_f64()).ceil(),
            time_limit,
            nemesis: Nemesis { faults: search.settings.nemesis.faults, ..Nemesis::default() },
            message_faults: MessageFaults::default(),
            ..trial.settings
        };
        settings.latency.mean =
            settings.latency.mean.min(Duration::from_millis(choose(rng, &[2, 5, 10, 30])));
        if has_keys(&settings) {
            settings.key_count = choose(rng, &[1, 2]);
        }
        (trial.settings, trial.output_kill) = (settings, None);
        let mut trial = search.normalise(trial);
        let settings = &mut trial.settings;
        let scale = Scale::new(settings, pace, Duration::ZERO..settings.time_limit);

        let probes = tactics.draw("probes", 0.3).map(|mut rng| Probes::draw(known, &mut rng));
        let has_cuts =
            settings.nemesis.faults.contains(Fault::Partition) && known.messages.has_peer_traffic();
        let mut faults = match &probes {
            Some(probes) if has_cuts => probes.faults(known, scale, tactics),
            _ => Vec::new(),
        };
        let rules = choose(rng, &[1, 1, 2, 2, 3, 4]) - usize::from(!faults.is_empty());
        faults.extend((0..rules).flat_map(|_| self.draw_faults(known, scale, rng, tactics)));
        let is_on_messages = |fault: &PlannedFault| {
            fault.action.is_on_message() || matches!(fault.action, FaultAction::Slow { .. })
        };
        if faults.iter().any(is_on_messages) && !search.fixed.contains("availability") {
            settings.availability = None;
        }
        let mut operations = Plan::generate_operations(settings, trial.seed);
        // A replica that has missed a write cannot be elected, so pauses in the load make elections closer.
        let is_in_burst = |at: Duration| at.as_millis() / pace.as_millis() % 2 == 1;
        if operations.iter().any(|operation| is_in_burst(operation.at))
            && tactics.draw("bursts", 0.25).is_some()
        {
            operations.retain(|operation| is_in_burst(operation.at));
        }
        let mut plan = Plan { operations, faults, ..Plan::default() };
        plan.sort();
        if settings.workload == WorkloadKind::LinKv {
            if let Some(rng) = &mut tactics.draw("audit", 0.7) {
                audit::rewrite(&mut plan, settings, scale, rng);
            }
        } else if has_cuts && let Some(rng) = &mut tactics.draw("long-cut", 0.25) {
            rule::lengthen_last_cut(&mut plan.faults, rng);
        }
        plan.options.extend(plan.kills_nodes().then_some(PlanOption::StableRestarts));
        plan.sort();
        if let (Concurrency::PerNode(clients), Some(_)) = (&mut settings.concurrency, &probes)
            && !search.fixed.contains("concurrency")
        {
            *clients += probes::SPARE_CLIENTS;
        }
        Candidate { probes, ..Candidate::planned(trial, plan) }
    }

    /// Adds faults to a burst of requests with stalls. Some races are in retries, or only spoil what is on disk.
    pub(super) fn add_burst_faults(
        &self,
        plan: &mut Plan,
        settings: &Settings,
        known: &Knowledge,
        rng: &mut RngStream,
        tactics: &mut Tactics,
    ) {
        let (Some(first), Some(last)) = (plan.operations.first(), plan.operations.last()) else { return };
        let (burst, faults) = (first.at..last.at, self.search.settings.nemesis.faults);
        let probability = if faults.has_power_loss() { 0.3 } else { 0.1 };
        if faults.contains(Fault::Kill)
            && let Some(rng) = &mut tactics.draw(Tactic::RETRACT.name, probability)
        {
            let pace = Duration::from_millis((burst.end - burst.start).as_millis() as u64 / 3 + 1);
            let scale = Scale::new(settings, pace, burst);
            plan.faults =
                self.with_power_losses(Rule::draw(Tactic::RETRACT, known, rng).faults(scale, rng), rng);
            if settings.workload == WorkloadKind::LinKv {
                audit::rewrite(plan, settings, scale, rng);
            }
        } else if rng.chance(0.3) {
            plan.faults = self.draw_faults(known, Scale::new(settings, MIN_PACE, burst), rng, tactics);
        }
    }

    /// Draws the faults of one rule, or none if no fault is allowed.
    fn draw_faults(
        &self,
        known: &Knowledge,
        scale: Scale,
        rng: &mut RngStream,
        tactics: &mut Tactics,
    ) -> Vec<PlannedFault> {
        let allowed = self.allowed_tactics(known);
        let tactic = choose_weighted(rng, allowed.iter().copied());
        // A forgotten promise does harm only if another node asks for the same.
        let is_contested =
            rng.chance(0.7) && tactic == Some(Tactic::AMNESIA) && known.messages.has_peer_traffic();
        let contest = choose(rng, &[Tactic::RIVALS, Tactic::RIVALS, Tactic::SLOW]);
        let is_allowed = allowed.iter().any(|(tactic, _)| *tactic == contest);
        let faults =
            tactic.into_iter().chain((is_contested && is_allowed).then_some(contest)).filter_map(|tactic| {
                let rng = &mut tactics.draw(tactic.name, 1.0)?;
                Some(self.with_power_losses(Rule::draw(tactic, known, rng).faults(scale, rng), rng))
            });
        faults.flatten().collect()
    }

    /// Turns the kills of a rule into power losses, always or mostly, if these are allowed.
    fn with_power_losses(&self, mut faults: Vec<PlannedFault>, rng: &mut RngStream) -> Vec<PlannedFault> {
        let nemesis = self.search.settings.nemesis.faults;
        let is_power_loss = nemesis.has_power_loss() && (!nemesis.has(FaultKind::Kill) || rng.chance(0.75));
        for fault in &mut faults {
            if let FaultAction::Kill { loss: loss @ DataLoss::None, .. } = &mut fault.action
                && is_power_loss
            {
                *loss = DataLoss::Unsynced;
            }
        }
        faults
    }

    /// Returns whether any tactic is allowed.
    pub(super) fn can_aim(&self, known: &Knowledge) -> bool {
        !self.allowed_tactics(known).is_empty()
    }

    /// Lists the tactics that the user or the challenge allows, with their weights.
    fn allowed_tactics(&self, known: &Knowledge) -> Vec<(Tactic, u64)> {
        let Settings { nemesis, message_faults, .. } = &self.search.settings;
        let is_allowed = |effect: &Effect| match effect {
            Effect::Crash | Effect::Restart | Effect::Blackout => nemesis.faults.contains(Fault::Kill),
            Effect::Tear => nemesis.faults.has_power_loss(),
            Effect::Pause => nemesis.faults.contains(Fault::Pause),
            Effect::Clock => self.has_clock_faults,
            // No network or service promises to deliver in time.
            Effect::Delay if !self.search.fixed.contains("latency") => {
                known.messages.has_peer_traffic() || known.messages.has_services()
            }
            Effect::Timeout => known.messages.has_services(),
            Effect::Duplicate => message_faults.duplication > 0.0,
            Effect::Drop if message_faults.loss > 0.0 => true,
            // A node that tolerates partitions must also tolerate a single dropped or delayed message.
            _ => nemesis.faults.contains(Fault::Partition),
        };
        // Favour the tactics that can have an effect, and those that are cheap.
        let factor = |tactic: Tactic| match () {
            () if tactic.has(Effect::is_on_links) && !known.messages.has_peer_traffic() => 1,
            () if tactic.has(Effect::kills) && known.is_script => 4,
            // A lost write matters if it is torn, or if no replica has it.
            () if nemesis.faults.has_power_loss()
                && (tactic.aim == Aim::Outputs || tactic.effects == [Effect::Blackout]) =>
            {
                36
            }
            () => 12,
        };
        let allowed = Tactic::ALL
            .iter()
            .filter(|tactic| tactic.effects.iter().all(is_allowed) && !self.without.contains(&tactic.name));
        allowed.map(|tactic| (*tactic, factor(*tactic) * tactic.weight)).collect()
    }
}

/// Draws how long the nodes take to recover. The time to their first success is a good guess, since it
/// includes the first election. Nodes without one get mostly short runs, in which requests compete.
fn draw_pace(rng: &mut RngStream, known: &Knowledge) -> Duration {
    let millis = match known.election_time() {
        Some(time) => (time * 3 / 2).min(MAX_PACE).as_millis() as u64 / 100 * 100,
        None => choose(rng, &[100, 100, 300, 1_000]),
    };
    Duration::from_millis(millis)
}
