//! Asks nodes that stopped answering for the stacks of their threads, once the run is over.

use std::time::Duration;

use bench_evidence::explain::silence::Silence;
use bench_evidence::output_tail::{OutputTail, Thread};
use bench_harness::address::NodeId;
use rustix::process::Signal;

use super::Driver;

/// The maximum number of nodes to request a thread dump from. All nodes run the same program, so further
/// dumps would repeat the same stacks.
const MAX_NODES: usize = 2;
/// How long a runtime may take to begin its dump.
const TIMEOUT: Duration = Duration::from_secs(1);
/// A thread dump is considered complete once the node has written nothing for this long.
const QUIET: Duration = Duration::from_millis(100);
const MAX_LINES: usize = 200_000;

impl Driver<'_> {
    /// Adds stacks and thread dumps to the `tails` of silent nodes. A Go program exits after its dump.
    pub(super) fn dump_threads(&mut self, silences: &[Silence], tails: &mut [OutputTail]) {
        for silence in silences.iter().take(MAX_NODES) {
            let node = silence.node;
            if self.nodes.has_started(node) {
                let simulated = self.nodes.simulated(node);
                let stacks = simulated.map(|process| process.stacks());
                if let Some(Err(error)) = &stacks {
                    log::debug!("the stacks of node {} are not read: {error}", node.index());
                }
                let stacks = stacks.and_then(Result::ok).unwrap_or_default();
                tails[node.index()].stacks = stacks.into_iter().map(native_thread).collect();
                tails[node.index()].thread_dump = self.thread_dump(node);
            }
        }
    }

    /// Sends SIGQUIT, and returns what the node then writes. The run is over, so errors only end the dump.
    fn thread_dump(&mut self, node: NodeId) -> Vec<String> {
        let (mut now, mut lines) = (self.now(), Vec::new());
        let process = self.nodes.process(node);
        if process.signal(now, Signal::QUIT).is_err() {
            return lines;
        }
        let end = now + TIMEOUT;
        while now < end && lines.len() < MAX_LINES {
            now = now + QUIET;
            match process.simulated().map(|simulated| simulated.run(now)) {
                Some(Ok(_)) => {}
                Some(Err(_)) => break,
                None => std::thread::sleep(QUIET),
            }
            let before = lines.len();
            // Go writes its dump to stderr, and the JVM to stdout.
            lines.extend(
                process
                    .read_stderr()
                    .map(|(_, lines)| lines)
                    .unwrap_or_default(),
            );
            lines.extend(process.log_stdout());
            if before > 0 && lines.len() == before {
                break;
            }
        }
        lines
    }
}

fn native_thread(stack: simtime::Stack) -> Thread {
    let lines = stack.lines.iter();
    let locations = lines.map(|(path, line)| format!("{}:{line}", path.display()));
    (stack.call, locations.collect())
}
