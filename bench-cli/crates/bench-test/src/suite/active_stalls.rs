//! Selects the stalls that were active when a run failed.

use std::cmp::Reverse;
use std::ops::RangeInclusive;

use bench_evidence::error::RunError;
use bench_harness::address::NodeId;
use bench_harness::history::OpType;
use bench_runner::runner::ExecutedRun;
use simtime::StallEvent;

type NodeStall = (NodeId, StallEvent);

/// Where and when a run failed, as far as that is known.
#[derive(Default)]
struct Failure<'a> {
    /// The node that crashed.
    node: Option<NodeId>,
    /// That node's stderr.
    stderr: &'a str,
    /// The moment of the crash, or the operations that show the anomaly.
    times: Vec<RangeInclusive<u64>>,
}

/// Returns up to `most` of a run's stalls, in time order.
pub(super) fn select(run: &ExecutedRun, most: usize) -> Vec<&NodeStall> {
    Failure::of(run).select(&run.injections.stalls, most)
}

impl Failure<'_> {
    fn of(run: &ExecutedRun) -> Failure<'_> {
        match &run.result {
            Ok(result) => {
                let (history, witnesses) = (&result.history, result.stories.iter().take(1));
                let operations = witnesses
                    .flat_map(|story| &story.moments)
                    .map(|op| op.operation);
                let times = operations
                    .map(|op| history.began(op)..=history.event(op).time)
                    .collect();
                Failure {
                    times,
                    ..Failure::default()
                }
            }
            Err(RunError::Node {
                node: name, tail, ..
            }) => {
                let node = (0..)
                    .zip(&run.spec.names)
                    .find(|(_, own)| *own == name)
                    .map(|(id, _)| NodeId(id));
                // The run may outlast the node, so its last sign of life stands for the crash.
                let answers = run.history().into_iter().flat_map(|history| {
                    let events = (0..)
                        .zip(history.events())
                        .filter(|(_, event)| event.kind == OpType::Ok);
                    events
                        .filter(move |(index, _)| history.node_at(*index) == *name)
                        .map(|(_, event)| event.time)
                });
                let stalls = run
                    .injections
                    .stalls
                    .iter()
                    .filter(|(own, _)| Some(*own) == node);
                let last = answers.chain(stalls.map(|(_, stall)| stall.at)).max();
                Failure {
                    node,
                    stderr: &tail.stderr,
                    times: last.into_iter().map(|at| at..=at).collect(),
                }
            }
            Err(_) => Failure::default(),
        }
    }

    /// Returns all stalls if they fit, as after shrinking, when the failure needs each. Otherwise returns those that
    /// were active, or the nearest ones if none was.
    fn select<'s>(&self, stalls: &'s [NodeStall], most: usize) -> Vec<&'s NodeStall> {
        let mut chosen: Vec<&NodeStall> = stalls.iter().collect();
        if stalls.len() > most && stalls.iter().any(|stall| self.distance(stall) == 0) {
            chosen.retain(|stall| self.distance(stall) == 0);
        }
        chosen.sort_by_key(|stall| (self.distance(stall), Reverse(self.is_in_trace(&stall.1))));
        chosen.truncate(most);
        chosen.sort_by_key(|(_, stall)| stall.at);
        chosen
    }

    /// Returns the nanoseconds between a stall and the failure.
    fn distance(&self, (node, stall): &NodeStall) -> u64 {
        if self.node.is_some_and(|crashed| crashed != *node) {
            return u64::MAX;
        }

        let gap = |time: &RangeInclusive<u64>| {
            stall
                .at
                .saturating_sub(*time.end())
                .max(time.start().saturating_sub(stall.at + stall.duration))
        };
        self.times.iter().map(gap).min().unwrap_or(u64::MAX)
    }

    /// Returns whether the crash's stack trace has the line of a stall.
    fn is_in_trace(&self, stall: &StallEvent) -> bool {
        stall.location.line().is_some_and(|(file, line)| {
            let place = format!("{file}:{line}");
            self.stderr
                .split_whitespace()
                .any(|word| word.ends_with(&place))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stalls_that_were_active_are_preferred() {
        let stall = |(index, (node, at, duration))| {
            let location = format!("a.go:{}", index + 1).parse().unwrap();
            (
                NodeId(node),
                StallEvent {
                    location,
                    source: None,
                    function: String::new(),
                    at,
                    duration,
                    index,
                },
            )
        };
        let stalls = [(0, 0, 5), (0, 10, 90), (1, 40, 20), (0, 45, 10), (0, 70, 5)];
        let stalls: Vec<NodeStall> = stalls.into_iter().enumerate().map(stall).collect();
        let chosen = |failure: &Failure<'_>, most| -> Vec<usize> {
            failure
                .select(&stalls, most)
                .iter()
                .map(|(_, stall)| stall.index)
                .collect()
        };
        let crash = Failure {
            node: Some(NodeId(0)),
            stderr: "\t/x/a.go:4 +0x1",
            times: std::iter::once(50..=50).collect(),
        };
        assert_eq!(chosen(&crash, 4), [1, 3]);
        assert_eq!(chosen(&crash, 1), [3]);
        assert_eq!(chosen(&crash, 5), [0, 1, 2, 3, 4]);
        assert_eq!(
            chosen(
                &Failure {
                    times: vec![200..=300, 400..=400],
                    ..Failure::default()
                },
                2
            ),
            [1, 4]
        );
        assert_eq!(chosen(&Failure::default(), 2), [0, 1]);
    }
}
