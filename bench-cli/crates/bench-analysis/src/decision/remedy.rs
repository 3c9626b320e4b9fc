//! What must change in a node that meets its limits at no measured batch timeout.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_evidence::routes::Cost;
use bench_harness::settings::Topology;
use bench_harness::workload::topology::neighbours;

use super::Candidate;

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
    pub(super) fn new(series: &[Candidate<'a>], limits: &Limits) -> Option<Remedy<'a>> {
        let correct: Vec<&Candidate<'a>> = series
            .iter()
            .filter(|candidate| candidate.runs.iter().all(|run| run.is_ok()))
            .collect();
        let shortest = *correct.first()?;
        // Lateness can explain a latency, but never too many messages.
        let is_late = shortest.runs.iter().any(|run| run.is_late());
        if correct.iter().any(|candidate| {
            limits.missed_by(&candidate.runs).is_empty() || candidate.judgement.lacks_evidence()
        }) || is_late && !shortest.runs.iter().all(|run| is_costly(run, limits))
        {
            return None;
        }
        let follows_topology = correct
            .iter()
            .flat_map(|candidate| &candidate.runs)
            .all(|run| follows_topology(run));
        let has_no_timeout = shortest.run().batch_timeout.is_none();
        let missed_on_network =
            if !is_late && (follows_topology || has_no_timeout || has_fixed_routes(&correct)) {
                missed_without_waiting(shortest, limits)
            } else {
                None
            };
        let longest_in_time = correct
            .iter()
            .rfind(|candidate| !candidate.runs.iter().any(|run| is_slow(run, limits)));
        let (shortfall, witness) = match (
            missed_on_network,
            slow_and_costly(&correct, limits),
            longest_in_time,
        ) {
            (Some(_), _, None) => (Shortfall::Network, shortest),
            (_, Some(squeezed), _) => (Shortfall::Both, squeezed),
            (_, _, Some(fast)) => (Shortfall::Cost, *fast),
            (_, _, None) => (Shortfall::Latency, shortest),
        };
        let missed_latency = missed_on_network.or_else(|| {
            limits
                .missed_by(&witness.runs)
                .into_iter()
                .find(|metric| metric.is_latency())
        });
        Some(Remedy {
            shortfall,
            route: missed_latency.and_then(|metric| median_route(&witness.runs, metric)),
            needs_other_topology: follows_topology && has_deep_topology(witness.runs[0]),
            witness: witness.clone(),
        })
    }

    /// Returns whether batching could remove what the witness misses: it only ever adds latency.
    pub(super) fn is_batching(&self, limits: &Limits) -> bool {
        let is_too_slow = self.shortfall == Shortfall::Network
            || self.witness.runs.iter().all(|run| is_slow(run, limits));
        !is_too_slow
            && limits
                .missed_by(&self.witness.runs)
                .contains(&Metric::MsgsPerOp)
    }

    pub(crate) fn rules_out_all_timeouts(&self) -> bool {
        self.shortfall >= Shortfall::Both
    }
}

fn is_slow(run: &RunRecord, limits: &Limits) -> bool {
    !run.is_late()
        && limits
            .missed_by(&[run])
            .iter()
            .any(|metric| metric.is_latency())
}

fn is_costly(run: &RunRecord, limits: &Limits) -> bool {
    limits
        .missed_by(&[run])
        .iter()
        .any(|metric| !metric.is_latency())
}

/// Finds a timeout up to which all runs cost too much, and from which all are too slow.
fn slow_and_costly<'c, 'a>(
    series: &[&'c Candidate<'a>],
    limits: &Limits,
) -> Option<&'c Candidate<'a>> {
    if series.len() < 2 {
        return None;
    }
    let index = (0..series.len()).find(|&index| {
        let mut shorter = series[..=index]
            .iter()
            .flat_map(|candidate| &candidate.runs);
        let mut longer = series[index..].iter().flat_map(|candidate| &candidate.runs);
        shorter.all(|run| is_costly(run, limits)) && longer.all(|run| is_slow(run, limits))
    })?;
    Some(series[index])
}

/// Returns whether shorter timeouts are not seen to shorten the routes, as they do for gossip to random peers.
fn has_fixed_routes(series: &[&Candidate<'_>]) -> bool {
    let [shortest, .., longest] = series else {
        return false;
    };
    match (fewest_hops(shortest), fewest_hops(longest)) {
        (Some(at_shortest), Some(at_longest)) => at_shortest >= at_longest,
        _ => false,
    }
}

/// Returns the fewest hops that the slowest value of any run has taken.
fn fewest_hops(candidate: &Candidate<'_>) -> Option<u64> {
    candidate
        .runs
        .iter()
        .filter_map(|run| Some(run.undisturbed_routes()?.slowest.cost.hops.into()))
        .min()
}

/// Finds a latency that every run of `candidate` would miss even if no value had waited.
fn missed_without_waiting(candidate: &Candidate<'_>, limits: &Limits) -> Option<Metric> {
    let (metric, _) = limits.bounds.iter().find(|(metric, limit)| {
        candidate
            .runs
            .iter()
            .all(|run| is_too_far(run, *metric, *limit))
    })?;
    Some(*metric)
}

/// Returns whether values have travelled along the suggested topology in all `runs`, and `tree4` has fewer hops.
pub(crate) fn could_use_tree(runs: &[&RunRecord]) -> bool {
    !runs.is_empty()
        && runs
            .iter()
            .all(|run| follows_topology(run) && has_deep_topology(run))
}

/// Returns whether `tree4` or `total` would give fewer hops than the topology of `run`.
fn has_deep_topology(run: &RunRecord) -> bool {
    ![Topology::Tree4, Topology::Total].contains(&run.settings().topology)
        && run
            .undisturbed_routes()
            .is_some_and(|routes| routes.slowest.cost.hops > 2)
}

/// Returns the route of the run with the median number of hops, as the line "why" does.
fn median_route(runs: &[&RunRecord], latency: Metric) -> Option<Cost> {
    let mut routes: Vec<Cost> = runs.iter().filter_map(|run| route(run, latency)).collect();
    routes.sort_by_key(|route| route.hops);
    routes.get(routes.len() / 2).copied()
}

/// Returns the route behind a `latency` of `run`, if its values could be followed.
pub(crate) fn route(run: &RunRecord, latency: Metric) -> Option<Cost> {
    let routes = run.undisturbed_routes()?;
    if latency == Metric::Max {
        Some(routes.slowest.cost)
    } else {
        latency.is_latency().then_some(routes.median)
    }
}

fn is_too_far(run: &RunRecord, metric: Metric, limit: f64) -> bool {
    latency_without_waiting(run, metric).is_some_and(|latency| latency >= limit)
}

/// Estimates a latency without any of its waiting. The time on the network alone does not show that, since stable
/// latency can be less.
fn latency_without_waiting(run: &RunRecord, metric: Metric) -> Option<f64> {
    let route = route(run, metric)?;
    let waited = (route.waited_ms + run.undisturbed_routes()?.last_wait_ms) as f64;
    Some((metric.of(run)? - waited).min(route.network_ms as f64))
}

/// Returns whether the slowest value of `run` went only from neighbour to neighbour.
pub(crate) fn follows_topology(run: &RunRecord) -> bool {
    let settings = run.settings();
    let Some(routes) = run.undisturbed_routes() else {
        return false;
    };
    if settings.topology == Topology::Total {
        return false;
    }
    let neighbours = neighbours(settings.topology, settings.node_count);
    routes
        .slowest
        .nodes
        .windows(2)
        .all(|hop| is_link(&neighbours, &hop[0], &hop[1]) == Some(true))
}

fn is_link(neighbours: &[Vec<usize>], from: &str, to: &str) -> Option<bool> {
    let from: usize = from.strip_prefix('n')?.parse().ok()?;
    let to: usize = to.strip_prefix('n')?.parse().ok()?;
    Some(neighbours.get(from)?.contains(&to))
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_evidence::routes::{MessageUses, Routes, Slowest};

    use super::*;

    fn run_with_hops(hops: u32) -> RunRecord {
        let routes = Routes {
            median: Cost {
                hops,
                ..Cost::default()
            },
            first_wait_ms: None,
            last_wait_ms: 0,
            slowest: Slowest::default(),
            messages: MessageUses::default(),
        };
        example(100, 1).with(|record| record.measured.details.routes = Some(Box::new(Ok(routes))))
    }

    #[test]
    fn the_hops_are_those_of_the_median_run_and_not_of_the_first() {
        let runs = [7, 6, 6].map(run_with_hops);
        let route = median_route(&runs.each_ref(), Metric::P50).unwrap();
        assert_eq!(route.hops, 6);
    }
}
