//! Compares traced routes with what clients have read.

use bench_harness::address::NodeId;
use bench_harness::history::{Element, History, OpType, OpValue};
use rustc_hash::{FxHashMap, FxHashSet};

use super::Tracer;
use crate::spacing::evenly_spaced;

/// By how many nanoseconds a read can overtake a value in real time.
pub(super) const MAX_OVERTAKING: u64 = 5_000_000;
/// How many nanoseconds a node may take to store a value.
pub(super) const MAX_STORING: u64 = 50_000_000;

/// The final reads of a run, and a sample of the others. Times are in nanoseconds.
pub(super) struct Reads(Vec<Read>);

struct Read {
    node: NodeId,
    began: u64,
    ended: u64,
    is_final: bool,
    /// Whether the read has each value.
    shows: Vec<bool>,
}

impl Reads {
    /// `indices` maps the numbers that clients have broadcast to the tracer's values.
    pub(super) fn sample(history: &History, indices: &FxHashMap<i64, u32>) -> Reads {
        const MAX_READS: usize = 200;
        let index =
            |element: Element| Some(*indices.get(&history.edn(element).as_int()?)? as usize);
        let reads = history
            .events()
            .iter()
            .filter_map(|event| match event.value {
                OpValue::Read(read) if event.kind == OpType::Ok => Some((event, read)),
                _ => None,
            });
        let (last, earlier): (Vec<_>, Vec<_>) = reads.partition(|(event, _)| event.is_final);
        let sample = evenly_spaced(earlier.len(), MAX_READS)
            .into_iter()
            .map(|index| earlier[index]);
        let reads = sample.chain(last).filter_map(|(event, read)| {
            let node = history.node_named(&history.node_of(event.process))?;
            let mut shows = vec![false; indices.len()];
            history
                .values(read)
                .iter()
                .filter_map(|&element| index(element))
                .for_each(|value| shows[value] = true);
            let began = history.event(event.invocation).time;
            Some(Read {
                node,
                began,
                ended: event.time,
                is_final: event.is_final,
                shows,
            })
        });
        Reads(reads.collect())
    }

    /// Yields each read with each value, and whether it shows that value.
    fn pairs(&self) -> impl Iterator<Item = (&Read, usize, bool)> {
        self.0.iter().flat_map(|read| {
            read.shows
                .iter()
                .enumerate()
                .map(move |(value, &shown)| (read, value, shown))
        })
    }

    /// Returns whether reads show only values that had arrived.
    pub(super) fn follow_arrivals(&self, tracer: &Tracer) -> bool {
        self.pairs().all(|(read, value, shown)| {
            !shown
                || tracer
                    .arrival(value, read.node)
                    .is_some_and(|at| at <= read.ended)
        })
    }

    /// Returns, by node and value, when the last read without the value began; 0 if there was none.
    pub(super) fn last_misses(&self, nodes: usize) -> Vec<Vec<u64>> {
        let mut misses = vec![vec![0; self.0.first().map_or(0, |read| read.shows.len())]; nodes];
        for (read, value, _) in self.pairs().filter(|(_, _, shown)| !shown) {
            let last = &mut misses[read.node.index()][value];
            *last = read.began.max(*last);
        }
        misses
    }

    /// Returns whether many of the values that reads lacked after their arrival were read before a second message had
    /// brought them. If not, the first message may only announce a value, and the time until reads show it is no
    /// wait in the node.
    pub(super) fn need_one_delivery(
        &self,
        tracer: &Tracer,
        second: &FxHashMap<(usize, NodeId), u64>,
    ) -> bool {
        const MIN_SHARE: f64 = 0.1;
        // The reads are in the order of time, so the first that shows a value decides.
        let mut was_enough: FxHashMap<(usize, NodeId), bool> = FxHashMap::default();
        let mut delayed = FxHashSet::default();
        for (read, value, shown) in self.pairs() {
            let key = (value, read.node);
            if !shown
                && tracer
                    .arrival(value, read.node)
                    .is_some_and(|at| at + MAX_STORING <= read.began)
            {
                delayed.insert(key);
            } else if shown
                && delayed.contains(&key)
                && tracer.hops(value).nth(read.node.index()) > Some(0)
            {
                was_enough
                    .entry(key)
                    .or_insert_with(|| second.get(&key).is_none_or(|&at| at > read.ended));
            }
        }
        was_enough.values().filter(|&&enough| enough).count() as f64
            > MIN_SHARE * was_enough.len() as f64
    }

    /// Estimates the mean time from a value's arrival at the end of its longest routes until reads there show it.
    ///
    /// Reads are too rare to time a single value, but they meet values at all ages alike. So if `n` of these meetings
    /// lack the value, the mean wait is the age of the `n`th youngest.
    pub(super) fn last_wait_ms(&self, tracer: &Tracer) -> u64 {
        let values = self.0.first().map_or(0, |read| read.shows.len());
        let longest: Vec<Option<u16>> = (0..values).map(|value| tracer.hops(value).max()).collect();
        let meetings = || {
            self.pairs().filter_map(|(read, value, shown)| {
                let age = read.ended.checked_sub(tracer.arrival(value, read.node)?)?;
                let is_last = tracer.hops(value).nth(read.node.index()) == longest[value];
                (is_last && !read.is_final).then_some((age / 1_000_000, shown))
            })
        };
        let Some(nth) = meetings()
            .filter(|(_, shown)| !shown)
            .count()
            .checked_sub(1)
        else {
            return 0;
        };
        let mut ages: Vec<u64> = meetings().map(|(age, _)| age).collect();
        Some(*ages.select_nth_unstable(nth).1)
            .filter(|&ms| ms >= MAX_OVERTAKING / 1_000_000)
            .unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;
    const VALUES: u64 = 100;

    /// Value `i` reaches n1 at `10 i + 100` ms, and reads show it `wait` ms later.
    fn run(wait: u64) -> (Tracer, Reads) {
        let mut tracer = Tracer::new(2);
        for value in 0..VALUES {
            tracer.inject(value as usize, NodeId(0), 10 * value * MS);
            let times = (10 * value * MS, (10 * value + 100) * MS);
            tracer.deliver((NodeId(0), NodeId(1)), times, "batch", [value as usize]);
        }
        let read = |at: u64| {
            let shows = (0..VALUES)
                .map(|value| 10 * value + 100 + wait <= at)
                .collect();
            Read {
                node: NodeId(1),
                began: at * MS,
                ended: at * MS,
                is_final: false,
                shows,
            }
        };
        (tracer, Reads([505, 705, 905].map(read).into()))
    }

    #[test]
    fn a_wait_in_the_last_node_is_measured_by_few_reads() {
        for (wait, estimate) in [(0, 0), (30, 25), (200, 195)] {
            let (tracer, reads) = run(wait);
            assert!(reads.follow_arrivals(&tracer));
            assert_eq!(reads.last_wait_ms(&tracer), estimate);
        }
    }

    #[test]
    fn an_announcement_is_no_delivery() {
        let (tracer, reads) = run(200);
        assert!(reads.need_one_delivery(&tracer, &FxHashMap::default()));
        let fetched =
            (0..VALUES).map(|value| ((value as usize, NodeId(1)), (10 * value + 300) * MS));
        assert!(!reads.need_one_delivery(&tracer, &fetched.collect()));
    }
}
