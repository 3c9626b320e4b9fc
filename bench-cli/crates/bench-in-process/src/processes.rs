//! Simulated node processes: their stdin queues and wake-up times.
//!
//! A node sleeps until a message arrives or its deadline expires. On waking it reads every message that is
//! readable by then, so it answers and forwards messages that arrive close together in one batch.

use std::collections::VecDeque;

use bench_harness::address::{Address, NodeId};
use bench_harness::network::delays::{HostDelays, RecentDeliveries, StageDelays};
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use node::{Node, STALL, Time, TimerQueue};

use super::payload::TypedBody;

/// The simulated processes of all nodes, indexed by node.
#[derive(Debug)]
pub(super) struct Processes {
    processes: Vec<BundledProcess>,
    /// The time of each process's launch or next wake-up.
    timers: TimerQueue<Time>,
    delays: &'static HostDelays,
    recent: RecentDeliveries,
    rng: RngStream,
}

#[derive(Debug)]
struct BundledProcess {
    /// The node's state machine. `None` before the process is launched, and after it is killed.
    node: Option<Node>,
    stdin: Stdin,
    /// The node's deadline, and the slightly later time at which its timer fires.
    timer: Option<(Time, Time)>,
    /// When the nemesis paused the process; `None` unless it is paused.
    paused_at: Option<Time>,
}

/// The standard input of a process.
#[derive(Debug, Default)]
pub(super) struct Stdin {
    /// Delivered messages that the node has not read, in order.
    messages: VecDeque<Inbound>,
    /// The time at which the process last resumed from a long pause. Messages that were readable by then
    /// count as late, because the clients that sent them have timed out.
    late_until: Time,
}

impl Stdin {
    /// Pops the next message that is readable at `now`. The flag is true if a long pause of the process made
    /// the message late.
    pub(super) fn poll(&mut self, now: Time) -> Option<(Inbound, bool)> {
        let readable_at = self.messages.front()?.readable_at;
        if readable_at > now {
            return None;
        }
        self.messages
            .pop_front()
            .map(|inbound| (inbound, readable_at <= self.late_until))
    }
}

/// A message queued on a node's stdin.
#[derive(Debug)]
pub(super) struct Inbound {
    /// The earliest time at which the node can read the message.
    readable_at: Time,
    pub(super) src: Address,
    pub(super) body: TypedBody,
}

impl Processes {
    /// Creates `nodes` processes, each of which starts at its time in `launches`.
    pub(super) fn new(
        nodes: usize,
        launches: impl IntoIterator<Item = (Time, NodeId)>,
        delays: &'static HostDelays,
        seed: u64,
    ) -> Processes {
        let mut timers = TimerQueue::new(nodes);
        for (at, node) in launches {
            timers.set(node.index(), at);
        }
        let process = || BundledProcess {
            node: None,
            stdin: Stdin::default(),
            timer: None,
            paused_at: None,
        };
        let processes = (0..nodes).map(|_| process()).collect();
        Processes {
            processes,
            timers,
            delays,
            recent: RecentDeliveries::default(),
            rng: RngStream::new(seed, StreamPurpose::Stdin),
        }
    }

    /// Returns the nodes that have been launched and not killed.
    pub(super) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.processes
            .iter()
            .filter_map(|process| process.node.as_ref())
    }

    /// Returns a node and its stdin, or `None` before its launch and after a kill.
    pub(super) fn awake(&mut self, id: NodeId) -> Option<(&mut Node, &mut Stdin)> {
        let BundledProcess { node, stdin, .. } = &mut self.processes[id.index()];
        node.as_mut().map(|node| (node, stdin))
    }

    /// Launches a node.
    pub(super) fn start(&mut self, id: NodeId, node: Node) {
        self.processes[id.index()].node = Some(node);
    }

    /// Kills a process, discarding its state and its unread input.
    pub(super) fn kill(&mut self, id: NodeId) {
        let process = &mut self.processes[id.index()];
        process.node = None;
        process.stdin.messages.clear();
        process.timer = None;
        process.paused_at = None;
        self.timers.set(id.index(), Time::NEVER);
    }

    /// Schedules a killed process to be launched at `now`.
    pub(super) fn restart(&mut self, now: Time, id: NodeId) {
        self.timers.set(id.index(), now);
    }

    /// Pauses a process, like `SIGSTOP`.
    pub(super) fn pause(&mut self, now: Time, id: NodeId) {
        self.processes[id.index()].paused_at = Some(now);
        self.timers.set(id.index(), Time::NEVER);
    }

    /// Resumes a paused process, like `SIGCONT`. Expired timers fire immediately.
    pub(super) fn resume(&mut self, now: Time, id: NodeId) {
        let process = &mut self.processes[id.index()];
        let Some(paused_at) = process.paused_at.take() else {
            return;
        };
        if now.saturating_since(paused_at) >= STALL
            && let Some(node) = &mut process.node
        {
            node.on_stall(now);
            process.stdin.late_until = now;
        }
        let deadline = process.node.as_ref().and_then(Node::next_deadline);
        self.sleep(now, id, deadline);
    }

    /// Returns the time of the next launch or wake-up, or [`Time::NEVER`].
    pub(super) fn next_deadline(&self) -> Time {
        self.timers.earliest()
    }

    /// Returns the earliest process that is due to launch or wake at `now`.
    pub(super) fn waking(&self, now: Time) -> Option<NodeId> {
        self.timers.due(now).map(|index| NodeId(index as u32))
    }

    /// Writes a message to a launched node's standard input.
    pub(super) fn deliver(&mut self, now: Time, id: NodeId, src: Address, body: TypedBody) {
        self.recent.on_delivery(now, id);
        let stages = self.stages(now);
        let process = &mut self.processes[id.index()];
        assert!(
            process.node.is_some(),
            "the network keeps a node's messages until its launch"
        );
        // If the node is about to wake up for an earlier message, it reads this one at the same time.
        let waiting = &mut process.stdin.messages;
        let readable_at = match waiting.back() {
            Some(before) if before.readable_at > now => before.readable_at,
            _ => stages.stdin.after(now, &mut self.rng),
        };
        waiting.push_back(Inbound {
            readable_at,
            src,
            body,
        });
        if waiting.len() == 1 && process.paused_at.is_none() {
            let wake = stages.wakeup.after(readable_at, &mut self.rng);
            self.timers
                .set(id.index(), wake.min(self.timers.get(id.index())));
        }
    }

    /// Returns the simulated host's I/O delays at `now`, which depend on recent deliveries.
    pub(super) fn stages(&self, now: Time) -> &'static StageDelays {
        self.delays.stages(now, &self.recent)
    }

    /// Puts the node to sleep until the next message or its deadline.
    pub(super) fn sleep(&mut self, now: Time, id: NodeId, deadline: Option<Time>) {
        let stages = self.stages(now);
        let BundledProcess { stdin, timer, .. } = &mut self.processes[id.index()];
        let message = match stdin.messages.front() {
            Some(inbound) => stages.wakeup.after(inbound.readable_at, &mut self.rng),
            None => Time::NEVER,
        };
        let wake = deadline.map_or(Time::NEVER, |deadline| match *timer {
            _ if deadline <= now => now,
            Some((before, wake)) if before == deadline => wake,
            _ => {
                let wake = self.delays.timer.after(deadline, &mut self.rng);
                *timer = Some((deadline, wake));
                wake
            }
        });
        self.timers.set(id.index(), message.min(wake));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_harness::address::ClientId;
    use bench_harness::payload::{Call, Payload as _};
    use bench_harness::settings::Noise;

    use super::*;

    const ID: NodeId = NodeId(0);

    fn ms(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    /// Launches a single idle node.
    fn one(seed: u64) -> Processes {
        let mut processes = Processes::new(1, [(ms(1), ID)], HostDelays::of(Noise::Idle), seed);
        assert_eq!(processes.waking(ms(1)), Some(ID));
        let config = node::Config {
            strategy: node::StrategyKind::Tree,
            batch_timeout: Duration::ZERO,
        };
        processes.start(ID, Node::new(config, ms(1), 1));
        processes.sleep(ms(1), ID, None);
        assert_eq!(processes.next_deadline(), Time::NEVER);
        processes
    }

    fn deliver_read(processes: &mut Processes, now: Time) {
        processes.deliver(
            now,
            ID,
            Address::Client(ClientId(0)),
            TypedBody::request(&Call::plain("read"), 1),
        );
    }

    fn read(processes: &mut Processes, now: Time) -> Option<(Inbound, bool)> {
        processes.awake(ID).and_then(|(_, stdin)| stdin.poll(now))
    }

    #[test]
    fn a_node_wakes_after_a_delivery_and_reads_it_then() {
        for seed in 0..100 {
            let mut processes = one(seed);
            deliver_read(&mut processes, ms(2));
            let wake = processes.next_deadline();
            assert!(wake > ms(2));
            assert!(read(&mut processes, ms(2)).is_none());
            assert!(read(&mut processes, wake).is_some());
            processes.sleep(wake, ID, None);
            assert_eq!(processes.next_deadline(), Time::NEVER);
        }
    }

    /// A node reads back-to-back messages in one wake-up, but not a message that arrives later.
    #[test]
    fn messages_that_arrive_together_are_read_together() {
        for seed in 0..100 {
            let mut processes = one(seed);
            deliver_read(&mut processes, ms(2));
            deliver_read(&mut processes, ms(2));
            let wake = processes.next_deadline();
            deliver_read(&mut processes, wake);
            assert!(read(&mut processes, wake).is_some() && read(&mut processes, wake).is_some());
            assert!(read(&mut processes, wake).is_none());
            processes.sleep(wake, ID, None);
            let again = processes.next_deadline();
            assert!(again > wake && read(&mut processes, again).is_some());
        }
    }
}
