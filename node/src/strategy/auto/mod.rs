//! `--strategy auto`: the cluster chooses `hub` or `direct`, and the batch timeout, for the user's target.
//!
//! All nodes start as `hub`. The first node measures the load for three seconds, and chooses the [`Plan`]
//! that is best by the [`cost_model`], once. All messages of a node that knows the plan carry it.
//!
//! A node that learns the plan replaces its strategy. The new one takes over the links, and spreads all
//! values that the node knows as if they were new. So it does not matter what the old strategy had done with
//! them, or that other nodes learn the plan later. Receivers drop duplicates.

pub mod cost_model;

use std::time::Duration;

use self::cost_model::Poisson;
use super::direct::Direct;
use super::{Context, Linked, Strategy, hub, others};
use crate::config::Target;
use crate::link::{ACK_DELAY, Link};
use crate::links::Links;
use crate::message::{PeerId, PeerMessage, Plan};
use crate::time::Time;

/// For how many seconds the first node measures the load.
const MEASUREMENT_SECS: f64 = 3.0;
/// The longest batch timeout that a plan may choose. A longer delay would look like a failure to users.
const MAX_TIMEOUT_MS: u64 = 3000;

#[derive(Debug)]
pub(super) struct Auto {
    me: PeerId,
    nodes: u32,
    target: Target,
    strategy: Box<dyn Linked>,
    plan: Option<Plan>,
    /// The number of values that this node's own clients have brought.
    accepted: u64,
    /// When the measurement began, and the counts at that time.
    began: Option<(Time, Counts)>,
}

/// What the first node has seen so far.
#[derive(Clone, Copy, Debug)]
struct Counts {
    /// The values of the whole cluster.
    values: usize,
    /// The operations of its own clients.
    operations: u64,
    /// Those of them that brought a value.
    accepted: u64,
}

impl Auto {
    pub(super) fn new(
        me: PeerId,
        nodes: u32,
        period: Duration,
        target: Target,
        links: Links,
    ) -> Auto {
        let strategy = hub::build(me, nodes, period, links);
        Auto {
            me,
            nodes,
            target,
            strategy,
            plan: None,
            accepted: 0,
            began: None,
        }
    }

    /// Chooses and adopts a plan once the load has been measured.
    fn choose(&mut self, cx: &mut Context<'_>) {
        let counts = Counts {
            values: cx.values.len(),
            operations: cx.operations,
            accepted: self.accepted,
        };
        let (began, before) = *self.began.get_or_insert((cx.now, counts));
        let seconds = cx.now.saturating_since(began).as_secs_f64();
        let round_trips = self
            .strategy
            .links()
            .peers()
            .filter_map(|(_, link)| Link::round_trip(link));
        let Some(slowest) = round_trips.max().filter(|_| seconds >= MEASUREMENT_SECS) else {
            return;
        };
        // If the cluster was idle, the averages say little about the load, so measure again.
        if counts.values == before.values || seconds > 2.0 * MEASUREMENT_SECS {
            self.began = None;
            return;
        }
        let values_per_second = (counts.values - before.values) as f64 / seconds;
        // The hub's clients wait less than the leaves', and so get more than their share of the operations. They only
        // show what share of all operations brings a value.
        let share = highest_likely_share(
            counts.accepted - before.accepted,
            counts.operations - before.operations,
        );
        let load = Load {
            arrivals: Poisson {
                nodes: self.nodes,
                values_per_second,
            },
            operations_per_second: values_per_second / share,
            latency: slowest / 2,
        };
        let (plan, why) = load.best_plan(self.target);
        cx.notices.push(why);
        self.follow(cx, plan);
    }

    fn follow(&mut self, cx: &mut Context<'_>, plan: Plan) {
        (self.plan, cx.plan) = (Some(plan), Some(plan));
        let mut links = std::mem::take(self.strategy.links());
        for peer in others(self.me, self.nodes) {
            // Flush the old strategy's queue, since its timers are about to be dropped.
            if let Some(message) = links.flush_unsent(cx.now, peer, cx.values) {
                cx.send_link(peer, message);
            }
            // Reset the expected acknowledgement delay. The new strategy lowers it for peers that answer
            // sooner.
            links.set_max_ack_delay(peer, ACK_DELAY);
        }
        self.strategy = match plan {
            Plan::Hub(period) => hub::build(self.me, self.nodes, period, links),
            Plan::Direct(window) => Box::new(Direct::new(self.me, self.nodes, window, links)),
        };
        (0..cx.values.len() as u32).for_each(|index| self.strategy.on_value(cx, index));
    }
}

/// Estimates the share of `hits` among few `trials`. It errs upwards by one standard error, as Wilson's interval does,
/// because a share that is too low would overrate the operations, and so exceed a target for the messages.
fn highest_likely_share(hits: u64, trials: u64) -> f64 {
    let trials = trials as f64;
    let hits = (hits as f64).min(trials);
    let variance = hits * (trials - hits) / trials.max(1.0);
    (hits + 0.5 + (variance + 0.25).sqrt()) / (trials + 1.0)
}

/// The load of a cluster.
#[derive(Clone, Copy, Debug)]
struct Load {
    arrivals: Poisson,
    operations_per_second: f64,
    /// The one-way latency between nodes.
    latency: Duration,
}

impl Load {
    /// Returns the best plan for `target`, with a human-readable explanation: the one with the fewest
    /// messages within a latency limit, or the lowest latency within a message limit. If no plan meets the
    /// limit, returns the closest.
    fn best_plan(&self, target: Target) -> (Plan, String) {
        let &Load {
            arrivals,
            operations_per_second,
            latency,
        } = self;
        let two_hops = |timeout| {
            let on_first_values =
                cost_model::two_hops_on_first_values(&arrivals, Duration::ZERO, timeout);
            cost_model::two_hops_on_a_period(&arrivals, timeout).min(on_first_values)
        };
        let plans = (0..=MAX_TIMEOUT_MS)
            .map(Duration::from_millis)
            .flat_map(|timeout| {
                [
                    (
                        Plan::Direct(timeout),
                        cost_model::one_hop(&arrivals, timeout),
                        timeout + latency,
                    ),
                    (
                        Plan::Hub(timeout),
                        two_hops(timeout),
                        hub::longest_delay(timeout, latency),
                    ),
                ]
            });
        // Rank plans by how far they exceed the limit, then by messages or latency, whichever is not limited.
        let rank = |&(_, cost, longest): &(Plan, f64, Duration)| match target {
            Target::Latency(most) => (longest.saturating_sub(most).as_secs_f64(), cost),
            Target::MsgsPerOp { thousandths } => {
                let most = f64::from(thousandths) / 1e3 * operations_per_second;
                ((cost - most).max(0.0), longest.as_secs_f64())
            }
        };
        let best = plans.min_by(|a, b| rank(a).partial_cmp(&rank(b)).expect("no cost is NaN"));
        let (plan, cost, longest) = best.expect("there are plans");
        let why = format!(
            "auto: {plan:?}. With {} nodes, {:.1} values/s, {operations_per_second:.1} operations/s and \
             {latency:.0?} from node to node it should give {:.2} messages per operation and at most {longest:.0?}",
            arrivals.nodes,
            arrivals.values_per_second,
            cost / operations_per_second
        );
        (plan, why)
    }
}

impl Strategy for Auto {
    fn on_topology(&mut self, now: Time) {
        self.strategy.on_topology(now);
    }

    /// Reconnects to every peer after a restart: values may have been left unsent to any of them, and any of
    /// them may know the cluster's plan.
    fn on_restart(&mut self, cx: &mut Context<'_>) {
        for peer in others(self.me, self.nodes) {
            self.strategy.links().reopen(cx.now, peer, cx.values.len());
        }
    }

    fn on_stall(&mut self, now: Time) {
        self.strategy.on_stall(now);
    }

    fn on_value(&mut self, cx: &mut Context<'_>, index: u32) {
        cx.plan = self.plan;
        self.accepted += 1;
        self.strategy.on_value(cx, index);
    }

    fn on_message(&mut self, cx: &mut Context<'_>, from: PeerId, message: PeerMessage) {
        let PeerMessage::Link(link) = &message else {
            return;
        };
        // The first node's plan wins. A node without a plan, even a restarted first node, adopts any peer's.
        let plan = link
            .announcement()
            .plan
            .filter(|_| from == hub::HUB || self.plan.is_none());
        cx.plan = self.plan;
        self.strategy.on_message(cx, from, message);
        if let Some(plan) = plan.filter(|plan| self.plan != Some(*plan)) {
            self.follow(cx, plan);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_>) {
        cx.plan = self.plan;
        self.strategy.on_timeout(cx);
        if self.plan.is_none() && self.me == hub::HUB {
            self.choose(cx);
        }
    }

    fn deadline(&self) -> Option<Time> {
        self.strategy.deadline()
    }

    fn is_idle(&self) -> bool {
        self.strategy.is_idle()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const CHALLENGE: Load = Load {
        arrivals: Poisson {
            nodes: 25,
            values_per_second: 50.0,
        },
        operations_per_second: 100.0,
        latency: Duration::from_millis(100),
    };

    fn plan(target: Target) -> Plan {
        CHALLENGE.best_plan(target).0
    }

    #[test]
    fn a_latency_target_takes_the_hub_where_there_is_time_for_two_hops() {
        let (hub, why) = CHALLENGE.best_plan(Target::Latency(MS * 600));
        assert_eq!(hub, Plan::Hub(MS * 389));
        assert!(
            why.contains("50.0 values/s") && why.contains("100.0 operations/s"),
            "{why}"
        );
        assert!(
            why.contains("0.95 messages per operation and at most 600ms"),
            "{why}"
        );
        assert_eq!(plan(Target::Latency(MS * 150)), Plan::Direct(MS * 50));
        assert_eq!(
            plan(Target::Latency(MS * 50)),
            Plan::Direct(Duration::ZERO),
            "the nearest"
        );
    }

    #[test]
    fn a_message_target_takes_the_shortest_timeout_that_meets_it() {
        let most = |thousandths| plan(Target::MsgsPerOp { thousandths });
        assert_eq!(most(12_500), Plan::Direct(Duration::ZERO));
        assert!(matches!(most(930), Plan::Hub(period) if period >= MS * 398 && period <= MS * 402));
        assert!(matches!(most(300), Plan::Hub(period) if period > MS * 1500));
    }

    #[test]
    fn two_nodes_need_no_hub() {
        let pair = Load {
            arrivals: Poisson {
                nodes: 2,
                ..CHALLENGE.arrivals
            },
            ..CHALLENGE
        };
        assert_eq!(
            pair.best_plan(Target::Latency(MS * 600)).0,
            Plan::Direct(MS * 500)
        );
    }
}
