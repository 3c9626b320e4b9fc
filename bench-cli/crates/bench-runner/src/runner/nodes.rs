//! The processes of all nodes.

use std::io;
use std::time::Duration;

use bench_evidence::error::RunError;
use bench_evidence::output_tail::OutputTail;
use bench_evidence::wire::names::AddressBook;
use bench_harness::address::NodeId;
use node::Time;
use rustix::event::PollFd;
use rustix::process::Signal;

use super::clock::Clock;
use crate::failure::simulation_error;
use crate::process::NodeProcess;
use crate::process::traced::{InTransit, SimulatedProcess, Workers};
use crate::system;

/// The maximum timeout of one `poll` call. A signal that arrives just before the call goes unnoticed for at
/// most this long. This value also keeps Linux's timer slack (0.1 % of the timeout) at its minimum of 50 µs.
const MAX_WAIT: Duration = Duration::from_millis(50);

/// The processes of all nodes of a run.
pub(crate) struct Nodes {
    /// The process of each node, or `None` if the node has not started yet or has been killed.
    processes: Vec<Option<NodeProcess>>,
    /// [`SimulatedProcess::next_deadline`] of each node, or `None` if it may have changed. Most events concern one
    /// node, and visiting the others for each would take longer than handling it.
    deadlines: Vec<Option<Time>>,
    /// See [`Nodes::take_output_growth`].
    output_growth: usize,
    /// Declared after `processes`, which must be dropped first: dropping `workers` joins their threads.
    workers: Workers,
}

impl Nodes {
    /// Creates `count` nodes, none of which has a process yet.
    pub(crate) fn new(count: usize) -> Nodes {
        let processes = (0..count).map(|_| None).collect();
        Nodes {
            processes,
            deadlines: vec![None; count],
            output_growth: 0,
            workers: Workers::default(),
        }
    }

    /// Returns the threads that execute nodes in simulated time.
    pub(crate) fn workers(&mut self) -> &mut Workers {
        &mut self.workers
    }

    pub(crate) fn add(&mut self, node: NodeId, process: NodeProcess) {
        self.processes[node.index()] = Some(process);
        self.deadlines[node.index()] = None;
    }

    /// Returns whether the node currently has a process.
    pub(crate) fn has_started(&self, node: NodeId) -> bool {
        self.processes[node.index()].is_some()
    }

    /// Iterates over the nodes that currently have a process.
    pub(crate) fn started(&self) -> impl Iterator<Item = (NodeId, &NodeProcess)> {
        (0..)
            .map(NodeId)
            .zip(&self.processes)
            .filter_map(|(node, process)| Some((node, process.as_ref()?)))
    }

    /// Returns the node's process, unless it is dead or runs in real time.
    pub(crate) fn simulated(&mut self, node: NodeId) -> Option<&mut SimulatedProcess> {
        self.deadlines[node.index()] = None;
        self.processes[node.index()].as_mut()?.simulated()
    }

    /// Returns what is in transit for each node. In real time, pipes hold that, and so limit it.
    pub(crate) fn in_transit(&mut self) -> Vec<InTransit> {
        self.processes
            .iter_mut()
            .map(|process| process.as_mut().and_then(NodeProcess::simulated))
            .map(|process| {
                process
                    .map(|process| process.in_transit())
                    .unwrap_or_default()
            })
            .collect()
    }

    /// Returns by how many bytes the output in transit has grown since the last call.
    pub(crate) fn take_output_growth(&mut self) -> usize {
        std::mem::take(&mut self.output_growth)
    }

    /// Returns the next time at which a simulated node may wake or has output, or [`Time::NEVER`].
    pub(crate) fn next_deadline(&mut self) -> Time {
        let deadlines =
            self.deadlines
                .iter_mut()
                .zip(&mut self.processes)
                .map(|(deadline, process)| {
                    *deadline.get_or_insert_with(|| {
                        let process = process.as_mut().and_then(NodeProcess::simulated);
                        process.map_or(Time::NEVER, |process| process.next_deadline())
                    })
                });
        deadlines.fold(Time::NEVER, Time::min)
    }

    /// Returns the simulated nodes that may wake or have output by `time`.
    pub(crate) fn due(&self, time: Time) -> Vec<NodeId> {
        let nodes = (0..).map(NodeId).zip(&self.deadlines);
        nodes
            .filter(|(_, deadline)| deadline.is_none_or(|deadline| deadline <= time))
            .map(|(node, _)| node)
            .collect()
    }

    /// Advances the clock until `next`, or until a node has output or can accept pending input. Returns the
    /// ready nodes. In real time, may return early with no nodes, and does so after [`MAX_WAIT`] or a signal.
    pub(crate) fn advance(
        &mut self,
        clock: &mut Clock,
        next: Time,
        names: &AddressBook,
    ) -> Result<Vec<NodeId>, RunError> {
        match clock {
            Clock::Real(begin) => {
                let timeout = next.saturating_since(Time::ZERO + begin.elapsed());
                Ok(self.wait(timeout.min(MAX_WAIT))?)
            }
            Clock::Simulated(now) => {
                *now = next.min(self.next_deadline()).max(*now);
                let mut ready = Vec::new();
                for node in self.due(*now) {
                    let Some(process) = self.simulated(node) else {
                        continue;
                    };
                    let held_before = process.in_transit().output;
                    if process
                        .run(*now)
                        .map_err(|error| simulation_error(names.of(node), error))?
                    {
                        ready.push(node);
                    }
                    self.output_growth += process.in_transit().output.saturating_sub(held_before);
                }
                Ok(ready)
            }
        }
    }

    /// Polls the nodes' pipes, and returns the nodes that have output or can accept pending input. Returns no
    /// nodes after `timeout` or a signal.
    fn wait(&self, timeout: Duration) -> io::Result<Vec<NodeId>> {
        let pipes = self
            .started()
            .flat_map(|(node, process)| process.pipes().map(move |pipe| (node, pipe)));
        let (nodes, mut pipes): (Vec<NodeId>, Vec<PollFd<'_>>) = pipes.unzip();
        system::poll(&mut pipes, timeout)?;
        let ready = nodes
            .into_iter()
            .zip(&pipes)
            .filter(|(_, pipe)| !pipe.revents().is_empty());
        let mut ready: Vec<NodeId> = ready.map(|(node, _)| node).collect();
        ready.dedup();
        Ok(ready)
    }

    /// Kills nodes, and waits for them to exit. As under Maelstrom, unread output is lost and exit hooks do
    /// not run.
    pub(crate) fn kill(&mut self, nodes: impl Iterator<Item = NodeId> + Clone) {
        // Kill all nodes before waiting for any of them, because each takes a millisecond or more to exit.
        for node in nodes.clone() {
            if let Some(process) = &mut self.processes[node.index()] {
                let _ = process.signal(Time::ZERO, Signal::KILL);
            }
        }
        nodes.for_each(|node| {
            (self.processes[node.index()], self.deadlines[node.index()]) = (None, None)
        });
    }

    /// Returns the node's process. Panics if it has none.
    pub(crate) fn process(&mut self, node: NodeId) -> &mut NodeProcess {
        self.deadlines[node.index()] = None;
        self.processes[node.index()]
            .as_mut()
            .expect("only a node that runs is sent messages, or has pipes")
    }

    /// Returns the nodes whose stdout is closed or ignored. [`Nodes::wait`] does not notice when they exit.
    pub(crate) fn unread(&self) -> Vec<NodeId> {
        self.started()
            .filter(|(_, process)| !process.is_read())
            .map(|(node, _)| node)
            .collect()
    }

    /// Returns the node's last output, which is empty if the node has no process.
    pub(crate) fn output_tail(&self, node: NodeId) -> OutputTail {
        self.processes[node.index()]
            .as_ref()
            .map(NodeProcess::output_tail)
            .unwrap_or_default()
    }
}
