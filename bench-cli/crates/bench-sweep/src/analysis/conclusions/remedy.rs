//! What must change in a node that meets its limits at no measured batch timeout.

use bench_harness::settings::Topology;
use bench_harness::workload::topology::neighbours;
use bench_test::routes::{Cost, Routes};

use super::Candidate;
use crate::analysis::{Goal, MetricDef};
use crate::record::RunRecord;

/// Why a series misses its limits. The first two leave room for another batch timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortfall {
    /// Every timeout that is fast enough costs too much.
    Cost,
    /// Even the shortest timeout is too slow.
    Latency,
    /// One timeout is both too slow and too costly. Shorter ones cost more, and longer ones are slower.
    Both,
    /// The runs would be too slow even if no value had waited in a node.
    Network,
}

#[derive(Clone, Debug)]
pub struct Remedy<'a> {
    pub shortfall: Shortfall,
    /// The configuration that shows it.
    pub witness: Candidate<'a>,
    /// The route behind the latency that it misses, if values could be followed.
    pub route: Option<Cost>,
    /// Whether values travel along the suggested topology, and `tree4` or `total` would give them fewer hops.
    pub needs_other_topology: bool,
}

impl<'a> Remedy<'a> {
    /// Examines one series, by ascending timeout. Returns `None` unless limits are its only problem.
    pub(super) fn new(series: &[Candidate<'a>], goal: &Goal) -> Option<Remedy<'a>> {
        let series: Vec<&Candidate<'a>> =
            series.iter().filter(|one| one.runs.iter().all(|run| run.is_ok())).collect();
        let shortest = *series.first()?;
        if series.iter().any(|one| goal.missed_by(&one.runs).is_empty())
            || shortest.runs.iter().any(|run| run.is_late())
        {
            return None;
        }
        let is_slow = |run: &&RunRecord| goal.missed_by(&[run]).iter().any(|metric| metric.is_latency());
        let is_costly = |run: &&RunRecord| goal.missed_by(&[run]).iter().any(|metric| !metric.is_latency());
        let follows = series.iter().flat_map(|one| &one.runs).all(|run| follows_topology(run));
        // Gossip to random peers takes fewer hops at shorter timeouts.
        let hops = |one: &Candidate<'_>| {
            routes(one.runs[0]).map(|routes| (routes.median.hops, routes.slowest.cost.hops))
        };
        let has_fixed_routes =
            follows || series.len() > 1 && series.iter().all(|one| hops(one) == hops(shortest));
        let too_long = goal
            .bounds
            .iter()
            .find(|bound| has_fixed_routes && shortest.runs.iter().all(|run| is_too_far(run, **bound)));
        let squeezed = (0..series.len()).find(|&index| {
            series.len() > 1
                && series[..=index].iter().all(|one| one.runs.iter().all(is_costly))
                && series[index..].iter().all(|one| one.runs.iter().all(is_slow))
        });
        let (shortfall, witness) =
            match (too_long, squeezed, series.iter().rfind(|one| !one.runs.iter().any(is_slow))) {
                (Some(_), _, None) => (Shortfall::Network, shortest),
                (_, Some(index), _) => (Shortfall::Both, series[index]),
                (_, _, Some(fast)) => (Shortfall::Cost, *fast),
                (_, _, None) => (Shortfall::Latency, shortest),
            };
        let missed = too_long
            .map(|bound| bound.0)
            .or_else(|| goal.missed_by(&witness.runs).into_iter().find(|metric| metric.is_latency()));
        let route = missed.and_then(|metric| route(witness.runs[0], metric));
        let is_deep = ![Topology::Tree4, Topology::Total].contains(&witness.runs[0].settings().topology);
        let needs_other_topology =
            follows && is_deep && routes(witness.runs[0]).is_some_and(|routes| routes.slowest.cost.hops > 2);
        Some(Remedy { shortfall, witness: witness.clone(), route, needs_other_topology })
    }

    pub fn rules_out_all_timeouts(&self) -> bool {
        self.shortfall >= Shortfall::Both
    }
}

/// Returns the routes of a run, unless faults may have caused detours.
fn routes(run: &RunRecord) -> Option<&Routes> {
    let is_calm = run.settings().nemesis.faults.is_empty() && run.settings().message_faults.loss == 0.0;
    run.measured.distribution.as_ref()?.routes()?.as_ref().ok().filter(|_| is_calm)
}

fn route(run: &RunRecord, latency: &MetricDef) -> Option<Cost> {
    routes(run)
        .filter(|_| latency.is_latency())
        .map(|routes| if latency == MetricDef::MAX { routes.slowest.cost } else { routes.median })
}

/// Returns whether a latency misses its limit without any of its waiting. The time on the network does not show that,
/// since stable latency can be less.
fn is_too_far(run: &RunRecord, (metric, limit): (&MetricDef, f64)) -> bool {
    let floor = || {
        let route = route(run, metric)?;
        Some(
            (metric.of(run)? - (route.waited_ms + routes(run)?.last_wait_ms) as f64)
                .min(route.network_ms as f64),
        )
    };
    floor().is_some_and(|floor| floor >= limit)
}

/// Returns whether the slowest value of `run` went only from neighbour to neighbour.
fn follows_topology(run: &RunRecord) -> bool {
    let Some(routes) = routes(run).filter(|_| run.settings().topology != Topology::Total) else {
        return false;
    };
    let neighbours = neighbours(run.settings().topology, run.settings().node_count);
    let index = |name: &str| name.strip_prefix('n')?.parse::<usize>().ok();
    let is_link = |hop: &[String]| Some(neighbours.get(index(&hop[0])?)?.contains(&index(&hop[1])?));
    routes.slowest.nodes.windows(2).all(|hop| is_link(hop) == Some(true))
}
