//! Finds nodes that stopped answering, and summarises the thread dumps that show where they wait.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::fmt::Write as _;

use bench_harness::address::NodeId;
use bench_harness::checker::counterexample::{Counterexample, WitnessOp, list};
use bench_harness::edn::Value;
use bench_harness::history::Function;
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::nemesis::timeline;
use bench_harness::plural::count;
use bench_harness::run::Unanswered;
use bench_harness::{history, json};

use super::failures::fault_during;
use super::goroutines;
use crate::output_tail::{OutputTail, Thread};
use crate::stack_trace;

/// A node that does not answer. Each operation is identified by the index of its completion in the history.
#[derive(Clone, Debug, PartialEq)]
pub struct Silence {
    pub node: NodeId,
    /// The types of the unanswered requests. Empty if the node answers nothing.
    requests: BTreeSet<&'static str>,
    /// The node's last reply, or its last one to such a request if it answers others.
    last_reply: Option<u32>,
    first_timeout: u32,
}

impl Silence {
    pub(crate) fn has_answered(&self) -> bool {
        self.last_reply.is_some()
    }

    /// Returns the first unanswered request, and the next ones that were pending with it. Requests that block each
    /// other are among them.
    fn blocked(&self, history: &History) -> Vec<u32> {
        const MAX_REQUESTS: usize = 3;
        let pending = history.event(self.first_timeout).invocation..self.first_timeout;
        let mut all = completions(history, self.node);
        all.retain(|(_, op)| op.is_time_out() && pending.contains(&op.invocation));
        all.sort_by_key(|(_, op)| op.invocation);
        all.into_iter()
            .take(MAX_REQUESTS)
            .map(|(index, _)| index)
            .collect()
    }

    /// Describes a node from some of its `timeouts`, the earliest first, each with the type of its request.
    fn new(history: &History, node: NodeId, timeouts: &[(u32, &'static str)]) -> Option<Silence> {
        let &(first_timeout, _) = timeouts.first()?;
        let own = completions(history, node);
        let replies = || own.iter().filter(|(_, op)| !op.is_time_out());
        let is_alike = |op: &Op| {
            timeouts
                .iter()
                .any(|(index, _)| history.event(*index).function == op.function)
        };
        let answers_others =
            replies().any(|(index, _)| history.began(*index) > history.began(first_timeout));
        let last_reply = replies()
            .rfind(|(index, op)| !answers_others || is_alike(op) && *index < first_timeout);
        // A node that answers none of these requests may simply lack their handler.
        let last_reply = match last_reply {
            Some((index, _)) if replies().any(|(_, op)| is_alike(op)) => Some(*index),
            _ => None,
        };
        let requests = if answers_others || last_reply.is_none() {
            timeouts.iter().map(|(_, request)| *request).collect()
        } else {
            BTreeSet::new()
        };
        Some(Silence {
            node,
            requests,
            last_reply,
            first_timeout,
        })
    }
}

/// Returns the completions of the operations that asked `node`, with their indices.
fn completions(history: &History, node: NodeId) -> Vec<(u32, &Op)> {
    let is_own = |(_, op): &(u32, &Op)| {
        op.kind != OpType::Invoke
            && op.process != Process::Nemesis
            // Kafka's clients do these by themselves.
            && op.function != Function::Crash
            && !(op.function == Function::Assign && op.is_final)
            && history.node_of(op.process) == *history.nodes()[node.index()]
    };
    (0..).zip(history.events()).filter(is_own).collect()
}

/// Groups by node the requests that the liveness check got no answer to.
pub fn confirmed(history: &History, unanswered: &[Unanswered]) -> Vec<Silence> {
    let silence = |node: NodeId| {
        let own = unanswered.iter().filter(|one| one.node == node);
        Silence::new(
            history,
            node,
            &own.map(|one| (one.operation, one.request.kind))
                .collect::<Vec<_>>(),
        )
    };
    (0..history.nodes().len() as u32)
        .map(NodeId)
        .filter_map(silence)
        .collect()
}

/// Returns the nodes whose last operations of some type timed out although no injected fault was affecting them.
/// This is the best guess for a run that had no liveness check.
pub fn silenced(history: &History) -> Vec<Silence> {
    if !history.events().iter().any(Op::is_time_out) {
        return Vec::new();
    }
    let faults = timeline::periods(history);
    let silence = |node: NodeId| {
        let own = completions(history, node);
        let last_reply = |function: &Function| {
            own.iter()
                .rfind(|(_, op)| op.function == *function && !op.is_time_out())
        };
        let last_replies: Vec<&(u32, &Op)> = Function::ALL.iter().filter_map(last_reply).collect();
        let is_telling = |(index, op): &&(u32, &Op)| {
            last_replies
                .iter()
                .any(|(reply, other)| other.function == op.function && reply < index)
                && fault_during(&faults, history, op).is_none()
        };
        let timeouts: Vec<_> = own
            .iter()
            .filter(is_telling)
            .map(|(index, op)| (*index, op.function.name()))
            .collect();
        // A single timeout may be just a lost reply, so require two. One is enough for a final operation,
        // because those run after the network has recovered.
        let is_silent = timeouts.len() > 1
            || timeouts
                .iter()
                .any(|(index, _)| history.event(*index).is_final);
        if !is_silent {
            return None;
        }
        Silence::new(history, node, &timeouts)
    };
    (0..history.nodes().len() as u32)
        .map(NodeId)
        .filter_map(silence)
        .collect()
}

/// Returns a counterexample that names the silent nodes, if there are any.
pub fn counterexample(history: &History, silences: &[Silence]) -> Option<Counterexample> {
    /// The maximum number of silent nodes whose operations the counterexample shows.
    const SHOWN: usize = 2;
    let nodes = list(
        silences
            .iter()
            .map(|one| &history.nodes()[one.node.index()]),
    );
    let requests: BTreeSet<&str> = silences
        .iter()
        .flat_map(|one| &one.requests)
        .copied()
        .collect();
    let first_timeout = silences
        .iter()
        .map(|one| history.began(one.first_timeout))
        .min()?;
    let (name, since) = match silences
        .iter()
        .filter_map(|one| Some(history.event(one.last_reply?).time))
        .max()
    {
        Some(last_reply) if requests.is_empty() => ("stopped-answering", last_reply),
        Some(_) => ("stopped-answering-some", first_timeout),
        None => ("never-answered", first_timeout),
    };
    let mut shown: Vec<&Silence> = silences.iter().collect();
    shown.sort_by_key(|silence| silence.last_reply.unwrap_or(u32::MAX));
    let witness = |index: u32| {
        let event = history.event(index);
        let value = history::file::value(history, &history.event(event.invocation).value, SHOWN);
        let arguments = match (event.function, value.items()) {
            // Kafka's operations are lists of one micro-operation, which repeats the function.
            (Function::Send | Function::Poll, Some([only])) => only
                .items()
                .and_then(|all| all.get(1..))
                .unwrap_or_default(),
            _ if value == Value::Nil => &[],
            _ => std::slice::from_ref(&value),
        };
        let value: String = arguments
            .iter()
            .map(|argument| format!(" {}", json::from_edn(argument)))
            .collect();
        WitnessOp::new(history, index, format!("{}{value}", event.function), "ok")
    };
    let failing = shown[0].blocked(history).first().copied();
    let witnesses = shown.into_iter().take(SHOWN).flat_map(|one| {
        let remark = if one.requests.is_empty() {
            "its last reply"
        } else {
            "still answered"
        };
        one.last_reply
            .map(|reply| witness(reply).remark(remark))
            .into_iter()
            .chain(one.blocked(history).into_iter().map(witness))
    });
    let (requests, since) = (list(requests.iter()), super::seconds(since));
    let details: [(&str, &dyn std::fmt::Display); 3] = [
        ("nodes", &nodes),
        ("requests", &requests),
        ("since", &since),
    ];
    Some(Counterexample {
        failing,
        ..Counterexample::new(name, &details, witnesses.collect())
    })
}

/// Replaces the advice to look for a lock, if the thread dumps of the `nodes` support other advice.
pub fn advise_from_dumps(counterexample: &mut Counterexample, nodes: &[(String, OutputTail)]) {
    let dumps: Vec<String> = nodes
        .iter()
        .map(|(_, tail)| tail.thread_dump.join("\n"))
        .collect();
    if let Some(advice) = goroutines::advice(&dumps) {
        counterexample.advice = format!("The process did not exit. {advice}");
    }
}

/// Describes where the threads of a node are blocked, for the nodes whose stacks are known. Returns an empty string if
/// there are none.
pub fn stacks(nodes: &[(String, OutputTail)]) -> String {
    const MAX_STACKS: usize = 4;
    let mut text = String::new();
    for (name, tail) in nodes {
        let (stacks, log) = match distinct_stacks(dumped_threads(&tail.thread_dump)) {
            dumped if dumped.is_empty() => {
                (distinct_stacks(tail.stacks.iter().cloned()), String::new())
            }
            dumped => (dumped, format!(" (all frames: node-logs/{name}.log)")),
        };
        if !stacks.is_empty() {
            let _ = writeln!(text, "The threads of {name} at the end{log}:");
        }
        for (stack, threads) in stacks.into_iter().take(MAX_STACKS) {
            let _ = writeln!(text, "  {} {stack}", count(threads, "thread"));
        }
    }
    text.trim_end().to_owned()
}

/// Parses a thread dump of Go or the JVM.
fn dumped_threads(dump: &[String]) -> impl Iterator<Item = Thread> {
    dump.split(|line| line.is_empty()).filter_map(|thread| {
        let state = thread.iter().find_map(|line| thread_state(line))?;
        // The frame after "created by" is where a goroutine was started, not where it waits.
        let lines: Vec<&str> = thread
            .iter()
            .map(String::as_str)
            .take_while(|line| !line.starts_with("created by "))
            .collect();
        let own = stack_trace::frames(&lines).filter(|(_, is_own)| *is_own);
        Some((
            state.to_owned(),
            own.map(|(location, _)| location).collect(),
        ))
    })
}

/// Groups threads by their state and their innermost frames. Threads that wait for a lock come first.
fn distinct_stacks(threads: impl Iterator<Item = Thread>) -> Vec<(String, usize)> {
    const MAX_FRAMES: usize = 2;
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for (state, frames) in threads.filter(|(_, frames)| !frames.is_empty()) {
        let own: Vec<&str> = frames
            .iter()
            .take(MAX_FRAMES)
            .filter_map(|path| path.rsplit('/').next())
            .collect();
        *counts
            .entry(format!("[{state}] at {}", own.join(", called from ")))
            .or_default() += 1;
    }
    let mut stacks: Vec<(String, usize)> = counts.into_iter().collect();
    stacks.sort_by_key(|(stack, threads)| Reverse((is_locked(stack), *threads)));
    stacks
}

fn is_locked(stack: &str) -> bool {
    ["[sync.", "[semacquire", "[BLOCKED", "[futex"]
        .iter()
        .any(|state| stack.starts_with(state))
}

/// Says where the threads of the node `name` wait, if its `log` has a thread dump of Go or the JVM.
pub(crate) fn waiting_places(name: &str, log: &str) -> Option<String> {
    const MAX_PLACES: usize = 3;
    let lines: Vec<String> = log.lines().map(str::to_owned).collect();
    let mut stacks = distinct_stacks(dumped_threads(&lines));
    if is_locked(&stacks.first()?.0) {
        stacks.retain(|(stack, _)| is_locked(stack));
    }

    let places: Vec<String> = stacks
        .iter()
        .take(MAX_PLACES)
        .map(|(stack, _)| format!("in {stack}"))
        .collect();
    Some(format!(
        "The threads of {name} wait {}.",
        places.join(", and ")
    ))
}

/// Extracts a thread's state from a line such as `goroutine 7 [select, 2 minutes]:` or
/// `java.lang.Thread.State: BLOCKED (on object monitor)`.
fn thread_state(line: &str) -> Option<&str> {
    match line.strip_prefix("goroutine ") {
        Some(rest) => rest.split_once('[')?.1.split([',', ']']).next(),
        None => line
            .trim_start()
            .strip_prefix("java.lang.Thread.State: ")?
            .split(' ')
            .next(),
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
        let stacks = distinct_stacks(dumped_threads(
            &dump.lines().map(str::to_owned).collect::<Vec<_>>(),
        ));
        assert_eq!(
            stacks.iter().map(|(stack, _)| stack).collect::<Vec<_>>(),
            [
                "[sync.Mutex.Lock] at main.go:39",
                "[WAITING] at Node.java:12",
                "[select] at main.go:3"
            ]
        );
    }
}
