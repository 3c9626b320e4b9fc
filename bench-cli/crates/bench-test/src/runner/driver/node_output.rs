//! Reads what nodes write: messages on stdout, and logs on stderr.

use bench_harness::address::{Address, NodeId};
use bench_harness::run::Undeliverable;
use node::Time;

use super::Driver;
use crate::error::RunError;
use crate::explain::failures::was_stopped;
use crate::process::MAX_LINE_BYTES;
use crate::process::node_log::{LogWrite, MAX_LOG_BYTES};
use crate::wire::message;
use crate::wire::protocol_error::{ProtocolError, shortened};

impl Driver<'_> {
    pub(super) fn read_stdout(&mut self, node: NodeId) -> Result<(), RunError> {
        let now = self.now();
        for line in self.nodes.process(node).read_stdout() {
            if let Some(refused) = self.handle_line(now, node, &line)? {
                self.log.refuse(self.names.of(node), &refused)?;
                match refused {
                    ProtocolError::Resumed(..) => self.journal.stop_reading_after_pause(),
                    _ => self.journal.stop_reading(),
                }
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
                self.log.line(&format!("{} stderr: {line}", self.names.of(node)))?;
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

    /// Parses a line of a node's stdout, and sends the message over the network.
    ///
    /// Returns a [`ProtocolError`] if the line is invalid or undeliverable. The caller then stops reading the
    /// node's stdout, as Maelstrom does.
    fn handle_line(&mut self, now: Time, id: NodeId, line: &str) -> Result<Option<ProtocolError>, RunError> {
        let message = match message::parse_line(line) {
            Ok(message) => message,
            Err(problem) => return Ok(Some(ProtocolError::because(line, &problem))),
        };
        if self.log.verbosity.sends {
            self.log.line(&format!(":send {}", shortened(line)))?;
        }
        let Some(src) = self.names.address(&message.src) else {
            return Ok(Some(ProtocolError::Sender(message.src.into_owned())));
        };
        let Some(dest) = self.names.address(&message.dest) else {
            return Ok(Some(ProtocolError::Receiver(message.dest.into_owned(), shortened(line))));
        };
        self.flood.count_sent(&self.names, id, dest, line.len())?;
        if let Address::Client(_) = dest {
            self.journal.deliver((Address::Node(id), dest), (now, now), message.body.0.clone(), None);
        }
        let node = self.names.of(id);
        Ok(match self.run.handle_message(now, src, dest, message.body) {
            Ok(()) => None,
            Err(error @ Undeliverable::NoAnswer { .. }) => {
                self.log.warn(&format!(
                    "Node {node} sent a reply that matches no pending request; {error}:\n{}",
                    shortened(line)
                ))?;
                None
            }
            Err(Undeliverable::Late { request, timeout }) => {
                let sent = self.run.relative(now).saturating_sub(timeout.as_nanos() as u64);
                Some(match was_stopped(self.run.history(), node, sent) {
                    true => ProtocolError::Resumed(request, timeout),
                    false => ProtocolError::Late(request, timeout),
                })
            }
            Err(Undeliverable::NoClient(_)) => Some(ProtocolError::Unwanted(shortened(line))),
        })
    }
}
