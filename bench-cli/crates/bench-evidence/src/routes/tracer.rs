//! Records by which message each node first got each value.

use bench_harness::address::NodeId;

use super::{Cost, MessageUses, Routes, Slowest};

/// How a node first got a value. Small, since a run has one for each value and node.
#[derive(Clone, Copy, Debug, Default)]
struct Arrival {
    /// Microseconds since the value reached its first node.
    after: u32,
    /// The part of `after` that the value spent on the network.
    network: u32,
    from: u16,
    /// The number of nodes on the route so far; 0 if the node lacks the value.
    nodes: u16,
}

impl Arrival {
    /// Returns the microseconds that the value has spent in nodes.
    fn waited(self) -> u32 {
        self.after.saturating_sub(self.network)
    }

    fn cost(self) -> Cost {
        let ms = |micros: u32| (u64::from(micros) + 500) / 1000;

        Cost {
            hops: u32::from(self.nodes) - 1,
            waited_ms: ms(self.waited()),
            network_ms: ms(self.network),
        }
    }
}

/// Follows values through deliveries, which must be reported in the order of their times. Values are numbered from
/// 0 without large gaps, and times are in nanoseconds.
#[derive(Debug)]
pub struct Tracer {
    nodes: usize,
    /// When each value reached its first node, in microseconds.
    origins: Vec<u64>,
    /// Indexed by `value * nodes + node`.
    arrivals: Vec<Arrival>,
    uses: MessageUses,
    /// The number of messages without a value, for each type.
    empty_types: Vec<(String, u64)>,
}

impl Tracer {
    pub fn new(nodes: usize) -> Tracer {
        let uses = MessageUses::default();
        Tracer {
            nodes,
            origins: Vec::new(),
            arrivals: Vec::new(),
            uses,
            empty_types: Vec::new(),
        }
    }

    /// Records that a client's request has brought `value` to `node`.
    pub fn inject(&mut self, value: usize, node: NodeId, at: u64) {
        if value >= self.origins.len() {
            self.origins.resize(value + 1, 0);
            self.arrivals
                .resize((value + 1) * self.nodes, Arrival::default());
        }
        // A plan may broadcast a value twice.
        if self.row(value).iter().all(|arrival| arrival.nodes == 0) {
            self.origins[value] = at / 1000;
        }
        let after = (at / 1000 - self.origins[value]) as u32;
        let arrival = &mut self.arrivals[value * self.nodes + node.index()];
        if arrival.nodes == 0 {
            *arrival = Arrival {
                after,
                network: 0,
                from: node.0 as u16,
                nodes: 1,
            };
        }
    }

    /// Records a message of the type `kind` between two nodes. Ignores values that the sender does not have.
    pub fn deliver(
        &mut self,
        (src, dest): (NodeId, NodeId),
        (sent, delivered): (u64, u64),
        kind: &str,
        values: impl IntoIterator<Item = usize>,
    ) {
        /// A node that puts a counter into its type names must not make each message a search.
        const MAX_TYPES: usize = 32;
        let (delivered, took) = (delivered / 1000, ((delivered - sent) / 1000) as u32);
        let (mut has_value, mut has_new) = (false, false);
        for value in values {
            let Some(row) = self
                .arrivals
                .get_mut(value * self.nodes..(value + 1) * self.nodes)
            else {
                continue;
            };
            let before = row[src.index()];
            has_value |= before.nodes > 0;
            if before.nodes > 0 && row[dest.index()].nodes == 0 {
                has_new = true;
                row[dest.index()] = Arrival {
                    after: (delivered - self.origins[value]) as u32,
                    network: before.network.saturating_add(took),
                    from: src.0 as u16,
                    nodes: before.nodes + 1,
                };
            }
        }
        if has_new {
            self.uses.new += 1;
        } else if has_value {
            self.uses.known += 1;
        } else {
            self.uses.empty += 1;
            match self.empty_types.iter().position(|(known, _)| known == kind) {
                Some(index) => self.empty_types[index].1 += 1,
                None if self.empty_types.len() < MAX_TYPES => {
                    self.empty_types.push((kind.to_owned(), 1))
                }
                None => {}
            }
        }
    }

    /// Returns when `node` got `value`, rounded down to microseconds.
    pub(super) fn arrival(&self, value: usize, node: NodeId) -> Option<u64> {
        let arrival = self
            .arrivals
            .get(value * self.nodes + node.index())
            .filter(|arrival| arrival.nodes > 0)?;
        Some((self.origins[value] + u64::from(arrival.after)) * 1000)
    }

    /// Returns the number of messages on the route of `value` to each node; 0 for a node that lacks it.
    pub(super) fn hops(&self, value: usize) -> impl Iterator<Item = u16> {
        self.row(value)
            .iter()
            .map(|arrival| arrival.nodes.saturating_sub(1))
    }

    fn row(&self, value: usize) -> &[Arrival] {
        &self.arrivals[value * self.nodes..][..self.nodes]
    }

    /// Iterates over the nodes on the route of `value` to `node`, from the last to the first.
    fn route_backwards(&self, value: usize, node: usize) -> impl Iterator<Item = usize> {
        let row = self.row(value);
        let backwards = std::iter::successors(Some(node), move |&node| Some(row[node].from.into()));
        backwards.take(row[node].nodes.into())
    }

    /// Returns the share of their wait that typical values spend in their first node. `ends` has the last arrival of each.
    ///
    /// The medians of the two parts would not add up to the median wait. So this takes their sums over the middle half of
    /// the values.
    fn share_of_first_wait(&self, ends: &[(usize, usize, Arrival)]) -> f64 {
        let mut waits = Vec::new();
        for &(value, node, last) in ends {
            let mut arrivals = self
                .route_backwards(value, node)
                .map(|node| self.row(value)[node]);
            let after_first_hop = arrivals.find(|arrival| arrival.nodes == 2);
            waits.push((last.waited(), after_first_hop.map_or(0, Arrival::waited)));
        }
        waits.sort_unstable();

        let quarter = waits.len() / 4;
        let typical = &waits[quarter..waits.len() - quarter];
        let whole: f64 = typical.iter().map(|(whole, _)| f64::from(*whole)).sum();
        let first: f64 = typical.iter().map(|(_, first)| f64::from(*first)).sum();
        if whole > 0.0 {
            (first / whole).min(1.0)
        } else {
            0.0
        }
    }

    /// Summarises the routes, or returns `None` if there was no value. `number` maps a value's index to the number
    /// that the client sent.
    pub fn finish(self, names: &[String], number: impl Fn(usize) -> i64) -> Option<Routes> {
        let last = |value: usize| {
            let reached = self
                .row(value)
                .iter()
                .copied()
                .enumerate()
                .filter(|(_, arrival)| arrival.nodes > 0);
            reached
                .max_by_key(|(_, arrival)| (arrival.after, arrival.nodes))
                .map(|(node, arrival)| (value, node, arrival))
        };
        let ends: Vec<(usize, usize, Arrival)> = (0..self.origins.len()).filter_map(last).collect();
        let &(value, node, slowest) = ends.iter().max_by_key(|(_, _, arrival)| arrival.after)?;
        let median = |part: fn(Cost) -> u64| {
            let mut parts: Vec<u64> = ends
                .iter()
                .map(|(_, _, arrival)| part(arrival.cost()))
                .collect();
            *parts.select_nth_unstable(ends.len() / 2).1
        };
        let route = self.route_backwards(value, node);
        let mut nodes: Vec<String> = route.map(|node| names[node].clone()).collect();
        nodes.reverse();
        let commonest = self.empty_types.iter().max_by_key(|(_, count)| *count);
        let waited_ms = median(|cost| cost.waited_ms);
        let first_wait_ms = waited_ms as f64 * self.share_of_first_wait(&ends);
        Some(Routes {
            first_wait_ms: Some(first_wait_ms.round() as u64),
            median: Cost {
                hops: median(|cost| cost.hops.into()) as u32,
                waited_ms,
                network_ms: median(|cost| cost.network_ms),
            },
            last_wait_ms: 0,
            slowest: Slowest {
                value: number(value),
                nodes,
                cost: slowest.cost(),
            },
            messages: MessageUses {
                empty_type: commonest.map(|(kind, _)| kind.clone()).unwrap_or_default(),
                ..self.uses
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_is_made_of_first_arrivals() {
        const MS: u64 = 1_000_000;
        let mut tracer = Tracer::new(3);
        tracer.inject(0, NodeId(1), 5 * MS);
        for (src, dest, sent, values) in [
            (1, 0, 25, &[0][..]),
            (0, 1, 125, &[]),
            (0, 2, 155, &[0]),
            (1, 2, 160, &[0]),
        ] {
            let times = (sent * MS, (sent + 100) * MS);
            tracer.deliver(
                (NodeId(src), NodeId(dest)),
                times,
                "ack",
                values.iter().copied(),
            );
        }
        let routes = tracer
            .finish(&["a", "b", "c"].map(str::to_owned), |_| 7)
            .unwrap();
        assert_eq!(
            routes.median,
            Cost {
                hops: 2,
                waited_ms: 50,
                network_ms: 200
            }
        );
        assert_eq!(
            (routes.first_wait_ms, routes.forward_wait_ms()),
            (Some(20), Some(30))
        );
        assert_eq!(
            (routes.slowest.value, routes.slowest.nodes.concat()),
            (7, "bac".to_owned())
        );
        assert_eq!(
            routes.messages,
            MessageUses {
                new: 2,
                known: 1,
                empty: 1,
                empty_type: "ack".to_owned()
            }
        );
    }

    #[test]
    fn the_two_waits_add_up_although_their_medians_do_not() {
        const MS: u64 = 1_000_000;
        let mut tracer = Tracer::new(3);
        // The medians of the parts are both 0.
        for (value, (first, second)) in [(0, 0), (300, 0), (0, 100)].into_iter().enumerate() {
            tracer.inject(value, NodeId(0), 0);
            for (src, sent) in [(0, first), (1, first + 10 + second)] {
                let times = (sent * MS, (sent + 10) * MS);
                tracer.deliver((NodeId(src), NodeId(src + 1)), times, "gossip", [value]);
            }
        }

        let routes = tracer
            .finish(&["a", "b", "c"].map(str::to_owned), |_| 0)
            .unwrap();
        assert_eq!(routes.median.waited_ms, 100);
        assert_eq!(
            (routes.first_wait_ms, routes.forward_wait_ms()),
            (Some(75), Some(25))
        );
    }
}
