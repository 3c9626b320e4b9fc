//! Finds nodes that stopped answering, and summarises the thread dumps that show where they wait.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use bench_harness::address::NodeId;
use bench_harness::checker::counterexample::{Counterexample, WitnessOp, list};
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::plural::count;

use super::failures::fault_during;
use crate::output_tail::OutputTail;
use crate::stack_trace::own_location;

/// The kind of counterexample for nodes that stopped answering.
pub(crate) const STOPPED: &str = "stopped-answering";

/// A node that stopped answering and never resumed. Each operation is identified by the index of its
/// completion in the history.
#[derive(Debug, PartialEq)]
pub(crate) struct Silence {
    pub(crate) node: NodeId,
    last_reply: u32,
    first_timeout: u32,
}

/// Returns the nodes whose last operations timed out although no injected fault was affecting them.
pub(crate) fn silenced(history: &History) -> Vec<Silence> {
    if !history.events().iter().any(Op::is_time_out) {
        return Vec::new();
    }
    let faults = timeline::periods(history);
    let silence = |(node, name): (u32, &String)| {
        let is_own = |(_, op): &(u32, &Op)| {
            op.kind != OpType::Invoke
                && op.process != Process::Nemesis
                && history.node_of(op.process) == **name
        };
        let own: Vec<(u32, &Op)> = (0..).zip(history.events()).filter(is_own).collect();
        let (answered, timeouts) = own.split_at(own.iter().rposition(|(_, op)| !op.is_time_out())? + 1);
        // Count a timeout only if no fault explains it and the node has answered this type of request before.
        // Otherwise, the node may simply not implement the request.
        let is_telling = |op: &&Op| {
            fault_during(&faults, history, op).is_none()
                && answered.iter().any(|(_, other)| other.function == op.function && !other.is_time_out())
        };
        let telling: Vec<&Op> = timeouts.iter().map(|(_, op)| *op).filter(is_telling).collect();
        // A single timeout may be just a lost reply, so require two. One is enough for a final operation,
        // because those run after the network has recovered.
        let is_silent = telling.len() > 1 || telling.iter().any(|op| op.is_final);
        let (last_reply, first_timeout) = (answered.last()?.0, timeouts.first()?.0);
        is_silent.then_some(Silence { node: NodeId(node), last_reply, first_timeout })
    };
    (0..).zip(history.nodes()).filter_map(silence).collect()
}

/// Returns a counterexample that names the silent nodes, if there are any.
pub(crate) fn counterexample(history: &History) -> Option<Counterexample> {
    /// The maximum number of silent nodes whose operations the counterexample shows.
    const SHOWN: usize = 2;
    let mut silent = silenced(history);
    let nodes = list(silent.iter().map(|one| &history.nodes()[one.node.index()]));
    let since = super::seconds(silent.iter().map(|one| history.event(one.last_reply).time).max()?);
    silent.sort_by_key(|one| one.last_reply);
    let witness = |index| WitnessOp::new(history, index, history.event(index).function.name(), "ok");
    let witnesses = silent
        .iter()
        .take(SHOWN)
        .flat_map(|one| [witness(one.last_reply).remark("its last reply"), witness(one.first_timeout)]);
    Some(Counterexample::new(STOPPED, &[("nodes", &nodes), ("since", &since)], witnesses.collect()))
}

/// Describes where the threads of a node are blocked, for the first few nodes that printed a thread dump.
/// Returns an empty string if no node printed one.
pub(crate) fn stacks(nodes: &[(String, OutputTail)]) -> String {
    const MAX_STACKS: usize = 4;
    let mut text = String::new();
    for (name, tail) in nodes {
        let stacks = distinct_stacks(&tail.thread_dump);
        if !stacks.is_empty() {
            let _ = writeln!(text, "The threads of {name} at the end (all frames: node-logs/{name}.log):");
        }
        for (stack, threads) in stacks.into_iter().take(MAX_STACKS) {
            let _ = writeln!(text, "  {} {stack}", count(threads, "thread"));
        }
    }
    text.trim_end().to_owned()
}

/// Groups the threads of a Go or JVM thread dump by their state and by their stack frames in the node's own
/// code. Threads that wait for a lock come first.
fn distinct_stacks(dump: &[String]) -> Vec<(String, usize)> {
    const MAX_FRAMES: usize = 2;
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for thread in dump.split(|line| line.is_empty()) {
        let Some(state) = thread.iter().find_map(|line| thread_state(line)) else { continue };
        // The frame after "created by" is where a goroutine was started, not where it waits.
        let frames = thread.iter().take_while(|line| !line.starts_with("created by "));
        let own: Vec<String> = frames.filter_map(|line| own_location(line)).take(MAX_FRAMES).collect();
        let own: Vec<&str> = own.iter().filter_map(|path| path.rsplit('/').next()).collect();
        if !own.is_empty() {
            *counts.entry(format!("[{state}] at {}", own.join(", called from "))).or_default() += 1;
        }
    }
    let is_locked =
        |stack: &str| ["[sync.", "[semacquire", "[BLOCKED"].iter().any(|it| stack.starts_with(it));
    let mut stacks: Vec<(String, usize)> = counts.into_iter().collect();
    stacks.sort_by_key(|(stack, threads)| Reverse((is_locked(stack), *threads)));
    stacks
}

/// Extracts a thread's state from a line such as `goroutine 7 [select, 2 minutes]:` or
/// `java.lang.Thread.State: BLOCKED (on object monitor)`.
fn thread_state(line: &str) -> Option<&str> {
    match line.strip_prefix("goroutine ") {
        Some(rest) => rest.split_once('[')?.1.split([',', ']']).next(),
        None => line.trim_start().strip_prefix("java.lang.Thread.State: ")?.split(' ').next(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dumps_are_reduced_to_own_frames() {
        let dump = "goroutine 1 gp=0x1 m=nil [select]:\nmain.main()\n\t/a/main.go:3 +0x1\n\n\
            goroutine 2 [idle]:\nruntime.gopark()\n\t/go/src/runtime/proc.go:4 +0x1\n\n\
            goroutine 7 [sync.Mutex.Lock, 2 minutes]:\nsync.Lock()\n\t/go/src/sync/mutex.go:9\n\
            main.learn()\n\t/a/main.go:39 +0x1\ncreated by main.main\n\t/a/main.go:2 +0x1\n\n\
            \"main\" #1\n   java.lang.Thread.State: WAITING (parking)\n\
            \tat java.lang.Object.wait(java.base@17/Object.java:338)\n\tat Node.read(Node.java:12)";
        let stacks = distinct_stacks(&dump.lines().map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(
            stacks.iter().map(|(stack, _)| stack).collect::<Vec<_>>(),
            ["[sync.Mutex.Lock] at main.go:39", "[WAITING] at Node.java:12", "[select] at main.go:3"]
        );
    }
}
