//! Drives this crate's broadcast node. With a [log](crate::storage), all new values of an input burst are
//! written at once, before any message acknowledges or forwards them.

use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Read, Write};

use super::{Clock, Machine, drive, report};
use crate::config::Config;
use crate::message::{ErrorCode, Reply, ReplyTo, Request, Transmit};
use crate::node::{Node, Recovery, Start};
use crate::storage::{self, Disk, Log};
use crate::time::Time;
use crate::wire::{Incoming, Wire};

/// Serves as a broadcast node until `input` ends. By then every accepted request has its answer. Keeps a log
/// on `disk`, if there is one.
///
/// # Errors
/// If `input` cannot be read or `output` cannot be written. An `output` without a reader (a broken
/// pipe) is a normal end.
pub fn run(
    config: Config,
    disk: Option<Disk>,
    input: impl Read + Send + 'static,
    output: impl Write,
) -> io::Result<()> {
    let clock = Clock::start();
    let mut node = Node::new(config, Time::ZERO, seed());
    // Assume no log for now. With `disk`, `init` provides the node's name, and its log is recovered then.
    node.recover(Recovery {
        incarnation: storage::incarnation_by_clock(),
        start: Start::Unknown,
        log: None,
    });
    let server = Server {
        node,
        wire: Wire::default(),
        disk,
        log: None,
        log_failed: false,
        clock,
        stalled: false,
        output: Vec::new(),
    };
    drive(server, clock, input, output)
}

/// Returns a seed from the system's random source, which is reproducible in simulated time. Only jitter
/// depends on it.
fn seed() -> u64 {
    RandomState::new().hash_one(())
}

struct Server {
    node: Node,
    wire: Wire,
    disk: Option<Disk>,
    /// Opened at `init` if `disk` is set.
    log: Option<Log>,
    /// Whether the last write failed. Avoids repeating the error on stderr.
    log_failed: bool,
    clock: Clock,
    /// Whether the input that queued up during a pause is still being read.
    stalled: bool,
    output: Vec<u8>,
}

impl Machine for Server {
    fn on_line(&mut self, line: &[u8]) -> Result<(), String> {
        let now = self.clock.now();
        match self.wire.parse(line)? {
            Incoming::Request(from, request) => self.on_request(now, from, request),
            Incoming::Peer(from, message) => self.node.on_message(now, from, message),
            Incoming::Rejected(to, reply) => self.send_error(to, reply),
        }
        self.encode();
        Ok(())
    }

    fn work(&mut self) {
        self.stalled = false;
        self.write_log();
        let now = self.clock.now();
        if self
            .node
            .next_deadline()
            .is_some_and(|deadline| deadline <= now)
        {
            self.node.on_timeout(now);
            self.encode();
        }
    }

    fn next_deadline(&self) -> Option<Time> {
        self.node.next_deadline()
    }

    fn on_stall(&mut self) {
        self.stalled = true;
        self.node.on_stall(self.clock.now());
    }

    fn output(&mut self) -> &mut Vec<u8> {
        &mut self.output
    }
}

impl Server {
    /// Writes the new values to the log, and lets the node apply the events that were waiting for them.
    fn write_log(&mut self) {
        let now = self.clock.now();
        if self.node.unlogged().is_empty() {
            return;
        }
        let Some(log) = &mut self.log else { return };
        match log.append(self.node.unlogged()) {
            Ok(()) => {
                self.node.on_logged(now);
                self.log_failed = false;
            }
            Err(error) => {
                self.node.on_log_failed(now, &error.to_string());
                if !std::mem::replace(&mut self.log_failed, true) {
                    report(format_args!(
                        "{error}; no new value is accepted until that works"
                    ));
                }
            }
        }
        self.encode();
    }

    /// Opens the log and recovers from it if `request` is the first `init`. On failure, returns the error
    /// reply.
    fn open_log(&mut self, request: &Request) -> Result<(), Reply> {
        let (Request::Init { .. }, Some(disk), None) = (request, &self.disk, &self.log) else {
            return Ok(());
        };
        let Some(id) = self.wire.me() else {
            return Ok(());
        };
        let opened = Log::open(disk, id).map_err(|error| {
            report(format_args!("{error}"));
            Reply::Error {
                code: ErrorCode::TemporarilyUnavailable,
                text: error.to_string().into(),
            }
        })?;
        if let Some(notice) = opened.notice {
            report(format_args!("{notice}"));
        }
        self.node.recover(opened.recovery);
        self.log = Some(opened.log);
        Ok(())
    }

    fn on_request(&mut self, now: Time, from: ReplyTo, request: Request) {
        if let Err(reply) = self.open_log(&request) {
            self.send_error(from, reply);
        } else if self.stalled && matches!(request, Request::Broadcast(_) | Request::Read) {
            self.node.on_late_request(now, request);
        } else {
            self.node.on_request(now, from, request);
        }
    }

    fn send_error(&mut self, to: ReplyTo, reply: Reply) {
        self.wire.encode(
            &Transmit::ToClient { to, reply },
            self.node.values(),
            &mut self.output,
        );
    }

    fn encode(&mut self) {
        while let Some(transmit) = self.node.poll_transmit() {
            self.wire
                .encode(&transmit, self.node.values(), &mut self.output);
        }
        for notice in self.node.take_notices() {
            report(format_args!("{notice}"));
        }
    }
}
