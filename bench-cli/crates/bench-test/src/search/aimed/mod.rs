//! Generates runs whose faults are aimed at events: rare messages, and the first outputs of a process.
//!
//! A consensus bug needs several faults in a row, each at the right message. So a run follows a few [`Rule`]s
//! throughout, such as "isolate every node that receives `vote_ok`", instead of drawing each fault on its
//! own. Different runs have different rules (swarm testing), since one kind of fault can mask another.

mod audit;
mod design;
mod probes;
mod quorums;
mod rule;
mod scale;
mod tactic;
#[cfg(test)]
mod tests;

use std::time::Duration;

use bench_harness::rng_streams::{RngStream, StreamPurpose};
use bench_harness::schedule::{FaultAction, Plan, PlanOption, PlannedFault};
use bench_harness::settings::{Concurrency, Fault, MessageFaults, Nemesis, Settings, WorkloadKind};

use self::design::{Design, MIN_PACE, Shape};
pub(super) use self::probes::Probes;
use self::rule::Rule;
use self::scale::Scale;
use self::tactic::{Effect, Tactic};
use super::candidate::Candidate;
use super::explorer::Explorer;
use super::knowledge::Knowledge;
use super::tactics::Tactics;
use super::trial::{choose, choose_weighted, has_keys};

pub(super) fn rule_names() -> impl Iterator<Item = &'static str> {
    Tactic::ALL
        .iter()
        .chain([&Tactic::RETRACT, &Tactic::LINGER])
        .map(|tactic| tactic.name)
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
        let rng = &mut RngStream::new(!trial.seed, StreamPurpose::Soak);
        let (design, allowed) = (self.design(known), search.settings.nemesis.faults);
        let quorums = design == Design::Quorum && allowed.contains(Fault::Partition);
        let quorums = quorums.then(|| tactics.draw("quorums", 0.6)).flatten();
        let Shape {
            pace,
            latency,
            requests,
            rules,
        } = if quorums.is_some() {
            quorums::SHAPE
        } else {
            design.draw_shape(known, rng)
        };
        let node_count = match () {
            () if search.has_all_nodes => trial.settings.node_count,
            () if rng.chance(0.06) => 5,
            () => 3,
        };
        let mut settings = Settings {
            node_count: node_count.min(search.settings.node_count),
            concurrency: Concurrency::PerNode(choose(rng, &[2, 4])),
            rate: (requests / pace.as_secs_f64()).ceil(),
            time_limit: (pace * choose(rng, &[8, 12, 20])).max(Duration::from_secs(1)),
            latency,
            nemesis: Nemesis {
                faults: allowed,
                ..Nemesis::default()
            },
            message_faults: MessageFaults::default(),
            ..trial.settings
        };
        if has_keys(&settings) {
            settings.key_count = choose(rng, &[1, 2]);
        }
        (trial.settings, trial.output_kill) = (settings, None);
        let mut trial = search.normalise(trial);
        let settings = &mut trial.settings;
        let scale = Scale::new(
            settings,
            known,
            allowed,
            pace,
            Duration::ZERO..settings.time_limit,
        );

        let (mut plan, probes) = match quorums {
            Some(mut rng) => (
                quorums::plan(settings.client_count(), scale, &mut rng),
                None,
            ),
            None => self.follow_rules(rules, (settings, trial.seed), scale, known, rng, tactics),
        };
        plan.sort();
        plan.options
            .extend(plan.kills_nodes().then_some(PlanOption::StableRestarts));
        let is_on_messages = |fault: &PlannedFault| {
            fault.action.is_on_message() || matches!(fault.action, FaultAction::Slow { .. })
        };
        if plan.faults.iter().any(is_on_messages) && !search.fixed.contains("availability") {
            settings.availability = None;
        }
        if let (Concurrency::PerNode(clients), Some(_)) = (&mut settings.concurrency, &probes)
            && !search.fixed.contains("concurrency")
        {
            *clients += probes::SPARE_CLIENTS;
        }
        Candidate {
            probes,
            ..Candidate::planned(trial, plan)
        }
    }

    /// Draws a plan with `count` rules, and sometimes the probes for a follow-up run.
    fn follow_rules(
        &self,
        count: usize,
        (settings, seed): (&Settings, u64),
        scale: Scale,
        known: &Knowledge,
        rng: &mut RngStream,
        tactics: &mut Tactics,
    ) -> (Plan, Option<Probes>) {
        let has_cuts =
            scale.allowed.contains(Fault::Partition) && known.messages.has_peer_traffic();
        let probes = tactics
            .draw("probes", 0.12)
            .map(|mut rng| Probes::draw(known, &mut rng));
        let mut faults = match &probes {
            Some(probes) if has_cuts => probes.faults(known, scale, tactics),
            _ => Vec::new(),
        };
        let count = count - usize::from(!faults.is_empty());
        faults.extend((0..count).flat_map(|_| self.draw_faults(known, scale, rng, tactics)));
        let mut plan = Plan {
            operations: Plan::generate_nonzero_operations(settings, seed),
            faults,
            ..Plan::default()
        };
        plan.sort();
        // Nodes that elect a leader carry on without the isolated one, and their timers make the wait expensive.
        let outage = (self.design(known) != Design::Leader)
            .then(|| rule::lengthen_last_outage(&mut plan.faults, tactics));
        let scale = Scale {
            length: scale.length + outage.flatten().unwrap_or_default(),
            ..scale
        };
        add_audit(
            &mut plan,
            settings,
            choose(rng, &[2, 3, 6]),
            scale,
            known,
            tactics,
        );
        (plan, probes)
    }

    /// Returns whether the nodes seem to run a consensus protocol.
    pub(super) fn is_consensus(&self, known: &Knowledge) -> bool {
        self.design(known) != Design::Other
    }

    fn design(&self, known: &Knowledge) -> Design {
        Design::guess(self.search.settings.workload, known)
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
        let (Some(first), Some(last)) = (plan.operations.first(), plan.operations.last()) else {
            return;
        };
        let (burst, allowed) = (first.at..last.at, self.search.settings.nemesis.faults);
        let pace = Duration::from_millis((burst.end - burst.start).as_millis() as u64 / 3 + 1);
        let (scale, mut per_key) = (Scale::new(settings, known, allowed, pace, burst), 16);
        if allowed.contains(Fault::Kill)
            && let Some(rng) = &mut tactics.draw(Tactic::RETRACT.name, 0.35)
        {
            plan.faults = Rule::draw(Tactic::RETRACT, known, rng).faults(scale, known, rng);
            per_key = 1;
        } else if rng.chance(0.3) {
            plan.faults = self.draw_faults(
                known,
                Scale {
                    pace: pace.max(MIN_PACE),
                    ..scale
                },
                rng,
                tactics,
            );
        }
        add_audit(plan, settings, per_key, scale, known, tactics);
    }

    /// Draws the faults of one rule, or none if no fault is allowed.
    fn draw_faults(
        &self,
        known: &Knowledge,
        scale: Scale,
        rng: &mut RngStream,
        tactics: &mut Tactics,
    ) -> Vec<PlannedFault> {
        let faults = choose_weighted(rng, self.allowed_tactics(known)).and_then(|tactic| {
            let rng = &mut tactics.draw(tactic.name, 1.0)?;
            Some(Rule::draw(tactic, known, rng).faults(scale, known, rng))
        });
        faults.unwrap_or_default()
    }

    /// Returns whether any tactic is allowed.
    pub(super) fn can_aim(&self, known: &Knowledge) -> bool {
        !self.allowed_tactics(known).is_empty()
    }

    /// Lists the tactics that the user or the challenge allows and that can have an effect, with their weights.
    fn allowed_tactics(&self, known: &Knowledge) -> Vec<(Tactic, u64)> {
        let Settings {
            nemesis,
            message_faults,
            ..
        } = &self.search.settings;
        let (has_peers, has_services) = (
            known.messages.has_peer_traffic(),
            known.messages.has_services(),
        );
        let has_cuts = has_peers && nemesis.faults.contains(Fault::Partition);
        let is_allowed = |effect: Effect| match effect {
            Effect::Restart => nemesis.faults.contains(Fault::Kill),
            Effect::Pause => nemesis.faults.contains(Fault::Pause),
            Effect::Clock => self.has_clock_faults,
            // No network or service promises to deliver in time.
            Effect::Delay if !self.search.fixed.contains("latency") => has_peers || has_services,
            Effect::Timeout => has_services,
            Effect::Duplicate => has_peers && message_faults.duplication > 0.0,
            // A node that tolerates partitions must also tolerate delayed messages.
            _ => has_cuts,
        };
        let column = self.design(known) as usize;
        let allowed = Tactic::ALL
            .iter()
            .filter(|tactic| is_allowed(tactic.effect) && !self.without.contains(&tactic.name));
        allowed
            .map(|tactic| (*tactic, tactic.weights[column]))
            .filter(|(_, weight)| *weight > 0)
            .collect()
    }
}

/// Replaces the operations of a `lin-kv` plan with those of an [`audit`].
fn add_audit(
    plan: &mut Plan,
    settings: &Settings,
    per_key: usize,
    scale: Scale,
    known: &Knowledge,
    tactics: &mut Tactics,
) {
    if settings.workload == WorkloadKind::LinKv
        && let Some(rng) = &mut tactics.draw("audit", 1.0)
    {
        plan.operations = audit::operations(
            &plan.operations,
            (settings.client_count(), per_key),
            scale,
            known,
            rng,
        );
    }
}
