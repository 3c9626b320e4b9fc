//! The nodes' standard output: messages that nodes have written and the network has not read yet.

use std::collections::VecDeque;

use bench_harness::address::{Address, NodeId};
use bench_harness::network::delays::StageDelays;
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use node::{Time, TimerQueue};

use super::payload::TypedBody;

/// One stdout pipe per node. Messages written at the same time are read together, after [a
/// delay](StageDelays::stdout) and in FIFO order.
#[derive(Debug)]
pub(super) struct Pipes {
    pipes: Vec<Pipe>,
    /// For each pipe, the time at which the network will read its first message.
    timers: TimerQueue<Time>,
    rng: RngStream,
}

#[derive(Debug)]
struct Pipe {
    messages: VecDeque<Outbound>,
    /// The time at which the network will have read every message written to this pipe so far.
    busy_until: Time,
    /// Whether the network has stopped reading from this pipe.
    is_closed: bool,
}

/// A message on its way from a node to the network.
#[derive(Debug)]
pub(super) struct Outbound {
    /// When the network reads the message.
    pub(super) at: Time,
    pub(super) dest: Address,
    pub(super) body: TypedBody,
}

impl Pipes {
    pub(super) fn new(nodes: usize, seed: u64) -> Pipes {
        let pipe = || Pipe {
            messages: VecDeque::new(),
            busy_until: Time::ZERO,
            is_closed: false,
        };
        Pipes {
            pipes: (0..nodes).map(|_| pipe()).collect(),
            timers: TimerQueue::new(nodes),
            rng: RngStream::new(seed, StreamPurpose::Stdout),
        }
    }

    /// Drains `messages` into the pipe of `node`. They are discarded if the pipe is closed.
    pub(super) fn write(
        &mut self,
        now: Time,
        node: NodeId,
        stages: &StageDelays,
        messages: &mut Vec<(Address, TypedBody)>,
    ) {
        let pipe = &mut self.pipes[node.index()];
        if pipe.is_closed || messages.is_empty() {
            return messages.clear();
        }
        let at = pipe.busy_until.max(stages.stdout.after(now, &mut self.rng));
        pipe.busy_until = at;
        pipe.messages.extend(
            messages
                .drain(..)
                .map(|(dest, body)| Outbound { at, dest, body }),
        );
        self.update_timer(node);
    }

    /// Returns when the network next reads a message, or [`Time::NEVER`].
    pub(super) fn next_deadline(&self) -> Time {
        self.timers.earliest()
    }

    /// Returns a node whose pipe is readable at `now`. If there are several, returns the one that was due
    /// first.
    pub(super) fn readable(&self, now: Time) -> Option<NodeId> {
        self.timers.due(now).map(|index| NodeId(index as u32))
    }

    /// Pops the next message of `node` that is due at `now`. Call this until it returns `None`, which rearms
    /// the pipe's timer.
    pub(super) fn read(&mut self, now: Time, node: NodeId) -> Option<Outbound> {
        let messages = &mut self.pipes[node.index()].messages;
        if messages.front().is_some_and(|outbound| outbound.at <= now) {
            return messages.pop_front();
        }
        self.update_timer(node);
        None
    }

    /// Stops reading from a node. Messages that it has already written are lost.
    pub(super) fn close(&mut self, node: NodeId) {
        let pipe = &mut self.pipes[node.index()];
        pipe.is_closed = true;
        pipe.messages.clear();
        self.update_timer(node);
    }

    /// Replaces the pipe of a killed node with a new one, discarding unread output.
    pub(super) fn reset(&mut self, node: NodeId) {
        self.close(node);
        self.pipes[node.index()].is_closed = false;
    }

    fn update_timer(&mut self, node: NodeId) {
        let first = self.pipes[node.index()]
            .messages
            .front()
            .map(|outbound| outbound.at);
        self.timers.set(node.index(), first.unwrap_or(Time::NEVER));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_harness::address::ClientId;
    use bench_harness::network::delays::{HostDelays, RecentDeliveries};
    use bench_harness::payload::{Call, Payload as _};
    use bench_harness::settings::Noise;

    use super::*;

    fn stages() -> &'static StageDelays {
        HostDelays::of(Noise::Idle).stages(Time::ZERO, &RecentDeliveries::default())
    }

    fn pipes(nodes: usize) -> Pipes {
        Pipes::new(nodes, 1)
    }

    fn write(pipes: &mut Pipes, now: Time, node: u32, clients: impl IntoIterator<Item = u32>) {
        let read = |client| {
            (
                Address::Client(ClientId(client)),
                TypedBody::request(&Call::plain("read"), 1),
            )
        };
        pipes.write(
            now,
            NodeId(node),
            stages(),
            &mut clients.into_iter().map(read).collect(),
        );
    }

    /// Advances to the next message on any pipe and reads it.
    fn next(pipes: &mut Pipes) -> Option<(NodeId, Outbound)> {
        loop {
            let now = pipes.next_deadline();
            let node = pipes.readable(now)?;
            if let Some(outbound) = pipes.read(now, node) {
                return Some((node, outbound));
            }
        }
    }

    #[test]
    fn a_pipe_keeps_its_order_and_messages_written_together_are_read_together() {
        let mut pipes = pipes(3);
        let times =
            (0..1_000_u32).map(|k| (Time::ZERO + Duration::from_micros(20 * u64::from(k)), k));
        for (now, k) in times {
            write(&mut pipes, now, k % 3, [2 * k, 2 * k + 1]);
        }
        assert!(pipes.next_deadline() > Time::ZERO && pipes.next_deadline() < Time::NEVER);
        let mut read: Vec<(NodeId, Time, u32)> = Vec::new();
        while let Some((
            node,
            Outbound {
                at,
                dest: Address::Client(client),
                ..
            },
        )) = next(&mut pipes)
        {
            read.push((node, at, client.0));
        }
        assert_eq!(read.len(), 2_000);
        assert!(read.is_sorted_by_key(|&(_, at, _)| at));
        for node in (0..3).map(NodeId) {
            let of_node: Vec<(Time, u32)> = read
                .iter()
                .filter(|(n, ..)| *n == node)
                .map(|&(_, at, client)| (at, client))
                .collect();
            assert!(of_node.is_sorted(), "{node:?}");
            assert!(
                of_node.chunks(2).all(|pair| pair[0].0 == pair[1].0),
                "{node:?}"
            );
        }
    }

    #[test]
    fn nothing_is_read_from_a_closed_pipe() {
        let mut pipes = pipes(2);
        for node in [0, 1, 0] {
            write(&mut pipes, Time::ZERO, node, [0]);
        }
        pipes.close(NodeId(0));
        write(&mut pipes, Time::ZERO, 0, [0]);
        assert_eq!(next(&mut pipes).map(|(node, _)| node), Some(NodeId(1)));
        assert!(next(&mut pipes).is_none() && pipes.next_deadline() == Time::NEVER);
    }

    #[test]
    fn nothing_is_read_before_its_time() {
        let mut pipes = pipes(1);
        write(&mut pipes, Time::ZERO, 0, []);
        assert_eq!(pipes.next_deadline(), Time::NEVER);
        write(&mut pipes, Time::ZERO, 0, [0]);
        assert!(
            pipes.readable(Time::ZERO).is_none() && pipes.read(Time::ZERO, NodeId(0)).is_none()
        );
        assert!(next(&mut pipes).is_some() && next(&mut pipes).is_none());
    }
}
