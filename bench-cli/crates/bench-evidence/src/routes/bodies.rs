//! Finds the broadcast values in the messages of an unknown protocol.
//!
//! A number in a body may as well be a counter. So numbers are grouped by their *field*: the message's type and the
//! path within the body. A field carries values if each of its numbers is a value that the sender had, and reads at
//! the receiver then show it: a digest only lists values. The routes that follow from those fields count only if the
//! clients' reads agree with them.

use std::ops::Range;

use bench_harness::address::{Address, NodeId};
use bench_harness::history::History;
use rustc_hash::{FxHashMap, FxHashSet};

use super::numbers::{Field, Scanned};
use super::reads::{MAX_OVERTAKING, MAX_STORING, Reads};
use super::{Routes, RoutesResult, Tracer};
use crate::store::journal::Journal;

/// Follows the values of a run of `broadcast`.
pub fn follow(history: &History, journal: &Journal) -> RoutesResult {
    if !journal.is_complete() {
        return Err("not all messages were recorded".to_owned());
    }
    let run = Deliveries::new(history, journal);
    let plausible = run.plausible_fields();
    // A counter that lags behind the values looks like a value that everyone has.
    let current: FxHashSet<Field> = run
        .fields_with_late_values()
        .intersection(&plausible)
        .copied()
        .collect();
    let reads = Reads::sample(history, &run.scanned.indices);
    let traced = |fields: &FxHashSet<Field>| {
        Some(run.trace(fields)).filter(|tracer| reads.follow_arrivals(tracer))
    };
    let lags = run.lags(&reads);
    let prompt = |(fields, max_lag): (&FxHashSet<Field>, u64)| {
        traced(
            &fields
                .iter()
                .copied()
                .filter(|field| lags[field] <= max_lag)
                .collect(),
        )
    };
    let delayed = |fields| {
        traced(fields).filter(|tracer| reads.need_one_delivery(tracer, &run.redeliveries(fields)))
    };
    let tracer = [
        (&current, MAX_OVERTAKING),
        (&current, MAX_STORING),
        (&plausible, MAX_STORING),
    ]
    .into_iter()
    .find_map(prompt)
    .or_else(|| [&current, &plausible].into_iter().find_map(delayed))
    .ok_or("the numbers in the messages between nodes do not explain the reads")?;
    let last_wait_ms = reads.last_wait_ms(&tracer);
    let routes = tracer
        .finish(history.nodes(), |value| run.numbers[value])
        .ok_or("no value was broadcast")?;
    Ok(Routes {
        last_wait_ms,
        ..routes
    })
}

enum Event {
    Request {
        value: usize,
    },
    Message {
        src: NodeId,
        sent: u64,
        kind: String,
        fields: Range<usize>,
    },
}

/// The deliveries to nodes, with their bodies reduced to numbers.
struct Deliveries<'a> {
    history: &'a History,
    /// The values, in the order of their broadcasts.
    numbers: Vec<i64>,
    /// Sorted by time.
    events: Vec<(u64, NodeId, Event)>,
    scanned: Scanned,
}

impl<'a> Deliveries<'a> {
    fn new(history: &'a History, journal: &Journal) -> Deliveries<'a> {
        #[derive(serde::Deserialize)]
        struct Request {
            message: i64,
        }
        let (mut scanned, mut numbers, mut events) = (Scanned::default(), Vec::new(), Vec::new());
        for message in journal.others() {
            if let (Address::Client(_), Address::Node(dest), Some(at)) =
                (message.src, message.dest, message.delivered)
                && let Ok(Request { message: number }) = serde_json::from_str(&message.body)
            {
                let value = *scanned.indices.entry(number).or_insert_with(|| {
                    numbers.push(number);
                    numbers.len() as u32 - 1
                });
                events.push((
                    at,
                    dest,
                    Event::Request {
                        value: value as usize,
                    },
                ));
            }
        }
        for message in journal.messages() {
            let (Address::Node(dest), Some(at)) = (message.dest, message.delivered) else {
                continue;
            };
            let (kind, fields) = scanned.add(&message.body);
            match events.last_mut() {
                // The network has carried the messages of a batch as one.
                Some((
                    last_at,
                    last_dest,
                    Event::Message {
                        src,
                        sent,
                        fields: earlier,
                        ..
                    },
                )) if journal.has_batches()
                    && (*last_at, *last_dest, *src, *sent)
                        == (at, dest, message.src, message.sent) =>
                {
                    earlier.end = fields.end;
                }
                _ => events.push((
                    at,
                    dest,
                    Event::Message {
                        src: message.src,
                        sent: message.sent,
                        kind,
                        fields,
                    },
                )),
            }
        }
        events.sort_by_key(|(at, ..)| *at);
        Deliveries {
            history,
            numbers,
            events,
            scanned,
        }
    }

    fn fields(&self, range: Range<usize>) -> impl Iterator<Item = (Field, &[u32])> {
        self.scanned.fields[range]
            .iter()
            .map(|(field, values)| (*field, &self.scanned.values[values.clone()]))
    }

    /// Returns the fields in which no node ever sent a number that it had not received as a value.
    fn plausible_fields(&self) -> FxHashSet<Field> {
        let mut tracer = Tracer::new(self.history.nodes().len());
        let mut is_plausible: FxHashMap<Field, bool> = FxHashMap::default();
        for &(at, dest, ref event) in &self.events {
            match *event {
                Event::Request { value } => tracer.inject(value, dest, at),
                Event::Message {
                    src,
                    sent,
                    ref fields,
                    ..
                } => {
                    for (field, values) in self.fields(fields.clone()) {
                        let is_plausible = is_plausible.entry(field).or_insert(true);
                        let had = |&value: &u32| {
                            tracer
                                .arrival(value as usize, src)
                                .is_some_and(|since| since <= sent)
                        };
                        *is_plausible = *is_plausible && values.iter().all(had);
                        if *is_plausible {
                            tracer.deliver(
                                (src, dest),
                                (sent, at),
                                "",
                                values.iter().map(|&value| value as usize),
                            );
                        }
                    }
                }
            }
        }
        is_plausible
            .into_iter()
            .filter_map(|(field, is_plausible)| is_plausible.then_some(field))
            .collect()
    }

    /// Returns the fields that had a value from the second half of the run.
    fn fields_with_late_values(&self) -> FxHashSet<Field> {
        let is_late = |&value: &u32| value as usize >= self.numbers.len() / 2;
        let all = self.fields(0..self.scanned.fields.len());
        all.filter_map(|(field, values)| values.iter().any(is_late).then_some(field))
            .collect()
    }

    /// Returns, for each field, the longest time after a delivery at which a read still lacked one of its values.
    fn lags(&self, reads: &Reads) -> FxHashMap<Field, u64> {
        let last_misses = reads.last_misses(self.history.nodes().len());
        let mut lags: FxHashMap<Field, u64> = FxHashMap::default();
        for &(at, dest, ref event) in &self.events {
            let Event::Message { fields, .. } = event else {
                continue;
            };
            for (field, values) in self.fields(fields.clone()) {
                let misses = values
                    .iter()
                    .filter_map(|&value| last_misses[dest.index()].get(value as usize));
                let lag = lags.entry(field).or_default();
                *lag = misses
                    .map(|missed| missed.saturating_sub(at))
                    .fold(*lag, u64::max);
            }
        }
        lags
    }

    fn trace(&self, carriers: &FxHashSet<Field>) -> Tracer {
        let mut tracer = Tracer::new(self.history.nodes().len());
        for &(at, dest, ref event) in &self.events {
            match *event {
                Event::Request { value } => tracer.inject(value, dest, at),
                Event::Message {
                    src,
                    sent,
                    ref kind,
                    ref fields,
                } => {
                    let carried = self
                        .fields(fields.clone())
                        .filter(|(field, _)| carriers.contains(field));
                    let values = carried
                        .flat_map(|(_, values)| values)
                        .map(|&value| value as usize);
                    tracer.deliver((src, dest), (sent, at), kind, values);
                }
            }
        }
        tracer
    }

    /// Returns when each value was delivered to each node for the second time, if it was.
    fn redeliveries(&self, carriers: &FxHashSet<Field>) -> FxHashMap<(usize, NodeId), u64> {
        let (mut first, mut second) = (FxHashMap::default(), FxHashMap::default());
        for (index, &(at, dest, ref event)) in self.events.iter().enumerate() {
            let Event::Message { fields, .. } = event else {
                continue;
            };
            let carried = self
                .fields(fields.clone())
                .filter(|(field, _)| carriers.contains(field));
            for key in carried
                .flat_map(|(_, values)| values)
                .map(|&value| (value as usize, dest))
            {
                if *first.entry(key).or_insert(index) != index {
                    second.entry(key).or_insert(at);
                }
            }
        }
        second
    }
}
