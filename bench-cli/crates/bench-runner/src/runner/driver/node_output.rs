//! Reads what nodes write: messages on stdout, and logs on stderr.

use std::time::Duration;

use bench_evidence::error::RunError;
use bench_evidence::explain::failures::was_stopped;
use bench_evidence::measure::message_storm;
use bench_evidence::wire::breach::Breach;
use bench_evidence::wire::message;
use bench_evidence::wire::protocol_error::{ProtocolError, shortened};
use bench_harness::address::{Address, NodeId};
use bench_harness::payload::Payload as _;
use bench_harness::run::{RunPhase, Undeliverable};
use node::Time;

use super::Driver;
use crate::process::MAX_LINE_BYTES;
use crate::process::node_log::{LogWrite, MAX_LOG_BYTES};
use crate::runner::clock::Clock;

/// Under Maelstrom, a second `init_ok` races with the closing of its client. One that follows within this time is
/// taken to win.
const INIT_CLIENT_LINGERS: Duration = Duration::from_millis(20);

/// How many messages each node may send in a client's name before all nodes have started.
const MAX_COPIES_OF_INIT: u64 = 100;

impl Driver<'_> {
    /// Logs all that `nodes` have written to stderr by now, including what is still in their pipes. Call this before
    /// they are killed. Their output is of no further consequence, so errors are ignored.
    pub(super) fn drain_stderr(&mut self, nodes: impl Iterator<Item = NodeId>) {
        let now = self.now();
        for node in nodes {
            if self.nodes.has_started(node) {
                self.nodes
                    .simulated(node)
                    .into_iter()
                    .for_each(|process| process.reveal_stderr(now));
                if let Err(error) = self.read_stderr(node) {
                    log::debug!("the stderr of node {} is not read: {error}", node.index());
                }
            }
        }
    }

    pub(super) fn read_stdout(&mut self, node: NodeId) -> Result<(), RunError> {
        let now = self.now();
        for line in self.nodes.process(node).read_stdout() {
            if let Some(refused) = self.handle_line(now, node, &line)? {
                self.log.refuse(self.names.of(node), &refused)?;
                self.journal.stop_reading();
                self.nodes.process(node).stop_reading(refused);
                self.run.handle_unread(node);
                break;
            }
            self.check_memory()?;
            self.check_signals()?;
        }
        if self.nodes.process(node).has_endless_line() {
            let (node, limit) = (self.names.of(node), MAX_LINE_BYTES >> 20);
            let what = format!("node {node} wrote a line of more than {limit} MiB");
            return Err(RunError::Limit { what });
        }
        Ok(())
    }

    pub(super) fn read_stderr(&mut self, node: NodeId) -> Result<(), RunError> {
        let (write, lines) = self.nodes.process(node).read_stderr()?;
        self.flood.count_stderr(&self.names, node, &lines)?;
        self.journal.log(node, self.clock.now(), &lines);
        if self.log.verbosity.stderr && write == LogWrite::Complete {
            for line in lines {
                self.log
                    .line(&format!("{} stderr: {line}", self.names.of(node)))?;
            }
        }
        if write == LogWrite::Truncated {
            let (node, limit) = (self.names.of(node), MAX_LOG_BYTES >> 20);
            self.log.warn(&format!(
                "Node {node} has written more than {limit} MiB to STDERR; the rest is not logged"
            ))?;
        }
        Ok(())
    }

    /// Returns the first breach of each kind by each node so far.
    pub(super) fn breaches(&self) -> Vec<(NodeId, Breach)> {
        let has_timeout = self.run.unanswered().next().is_some()
            || matches!(self.run.phase(), RunPhase::Failed(_));
        let unmatched = if has_timeout {
            self.journal.unmatched_replies()
        } else {
            Vec::new()
        };
        [self.shared_lines.clone(), unmatched].concat()
    }

    /// Counts a message that a node has sent in a client's name. Such messages have no latency, so a node that copies its
    /// input to its output would almost stop the simulated clock.
    fn count_copied_request(
        &mut self,
        node: NodeId,
        line: &str,
    ) -> Result<Option<ProtocolError>, RunError> {
        const FAULT: &str = "keeps sending a client's request on, instead of answering it";

        self.copied_requests += 1;
        let nodes = self.spec.names.len();

        // A node that does this with `init` fails to start, as it does under Maelstrom.
        if let RunPhase::Init(_) = self.run.phase()
            && self.copied_requests > MAX_COPIES_OF_INIT * nodes as u64
        {
            return Ok(Some(ProtocolError::Malformed(
                format!("it {FAULT}"),
                shortened(line),
            )));
        }
        let events = self.run.history().events().len();
        if self.copied_requests < message_storm::max_copied_requests(nodes, events) {
            return Ok(None);
        }
        Err(RunError::Limit {
            what: format!("node {} {FAULT}", self.names.of(node)),
        })
    }

    /// Parses a line of a node's stdout, and sends the message over the network.
    ///
    /// Returns a [`ProtocolError`] if the line is invalid or undeliverable. The caller then stops reading the
    /// node's stdout, as Maelstrom does.
    fn handle_line(
        &mut self,
        now: Time,
        id: NodeId,
        line: &str,
    ) -> Result<Option<ProtocolError>, RunError> {
        let message = match message::parse_line(line) {
            Ok(message) => message,
            Err(problem) => return Ok(Some(ProtocolError::because(line, &problem))),
        };
        if let Some(breach) = Breach::in_line(line)
            && self.shared_lines.iter().all(|(node, _)| *node != id)
        {
            self.shared_lines.push((id, breach));
        }
        if self.log.verbosity.sends {
            self.log.line(&format!(":send {}", shortened(line)))?;
        }
        let Some(src) = self.names.address(&message.src) else {
            return Ok(Some(ProtocolError::Sender(message.src.into_owned())));
        };
        let Some(dest) = self.names.address(&message.dest) else {
            return Ok(Some(ProtocolError::Receiver(
                message.dest.into_owned(),
                shortened(line),
            )));
        };
        if let (Address::Client(_), Clock::Simulated(_)) = (src, &self.clock)
            && let Some(refusal) = self.count_copied_request(id, line)?
        {
            return Ok(Some(refusal));
        }
        self.flood.count_batched(id, &message.body);
        self.flood.count_sent(&self.names, id, dest, line.len())?;
        if let Address::Client(_) = dest {
            self.journal.deliver(
                (Address::Node(id), dest),
                (now, now),
                message.body.0.clone(),
                None,
            );
        }
        let node = self.names.of(id);
        let is_init_ok = matches!(dest, Address::Client(_))
            && message.body.0.contains("init_ok")
            && message.body.kind().as_deref() == Some("init_ok");
        Ok(
            match self.run.handle_message(now, src, dest, message.body) {
                Ok(()) => {
                    if is_init_ok {
                        self.initialised[id.index()] = Some(now);
                    }
                    None
                }
                Err(Undeliverable::NoClient(_)) if is_init_ok => match self.initialised[id.index()]
                {
                    Some(first) if now <= first + INIT_CLIENT_LINGERS => {
                        self.repeated_inits.insert(id);
                        None
                    }
                    Some(_) => Some(ProtocolError::SecondInit),
                    None => Some(ProtocolError::Unwanted(shortened(line))),
                },
                Err(error @ Undeliverable::NoAnswer { .. }) => {
                    self.log.warn(&format!(
                        "Node {node} sent a reply that matches no pending request; {error}:\n{}",
                        shortened(line)
                    ))?;
                    None
                }
                Err(Undeliverable::Late { request, timeout }) => {
                    let sent = self
                        .run
                        .relative(now)
                        .saturating_sub(timeout.as_nanos() as u64);
                    Some(match was_stopped(self.run.history(), node, sent) {
                        true => ProtocolError::Resumed(request, timeout),
                        false => ProtocolError::Late(request, timeout),
                    })
                }
                Err(Undeliverable::NoClient(_)) => Some(ProtocolError::Unwanted(shortened(line))),
            },
        )
    }
}
