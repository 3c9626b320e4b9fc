//! A proxy for other people's nodes. The bundled node does not use it, and batches in `strategy::hub` instead.
//!
//! `glomers-node --batcher` batches the messages of a node that does not batch:
//!
//! ```text
//!            ┌─ what goes to clients and services: at once ─┐
//! Maelstrom ◄┴─ one batch for each peer and tick ◄─ held ◄──┴─ stdout ◄─┐
//!            ── batches, unpacked; all else as it is ────────► stdin ─► node
//! ```
//!
//! [`Batcher`] is a state machine without I/O and without a clock. `relay` runs it between the pipes of a child process,
//! and [`mod@format`] is the JSON of a batch.

pub mod format;
#[cfg(unix)]
pub(crate) mod relay;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use rustc_hash::FxHashMap;

use self::format::Envelope;

/// Once this much is held, it is sent before the tick. So a node that floods cannot fill the batcher's memory.
const MAX_HELD_BYTES: usize = 1 << 20;
/// A longer line of the node is passed on in pieces, and not batched.
const MAX_LINE_BYTES: usize = 1 << 20;
/// The `id` of the first unpacked message. It is above Maelstrom's own, and fits a signed 32-bit integer.
const FIRST_ID: u64 = 1 << 30;

/// The sender and the receiver, as indices into the names from `init`.
type Link = (usize, usize);

/// Holds what a node sends to its peers until the next tick. Times count from the start of the process.
#[derive(Debug)]
pub(crate) struct Batcher {
    timeout: Duration,
    names: Vec<String>,
    indices: FxHashMap<String, usize>,
    /// The bodies for each link, in order and with commas between them.
    held: BTreeMap<Link, String>,
    held_bytes: usize,
    /// `None` while nothing is held, so that an idle batcher never wakes.
    next_tick: Option<Duration>,
    next_id: u64,
    unfinished_input: Vec<u8>,
    unfinished_output: Vec<u8>,
    /// Whether the start of the node's current line has been passed on already.
    is_within_line: bool,
    /// What the driver must write to the node's stdin.
    pub(crate) to_node: Vec<u8>,
    /// What the driver must write to its own stdout.
    pub(crate) to_network: Vec<u8>,
}

impl Batcher {
    /// Creates a batcher that holds each message for at most `timeout`.
    pub(crate) fn new(timeout: Duration) -> Batcher {
        Batcher {
            timeout,
            names: Vec::new(),
            indices: FxHashMap::default(),
            held: BTreeMap::new(),
            held_bytes: 0,
            next_tick: None,
            next_id: FIRST_ID,
            unfinished_input: Vec::new(),
            unfinished_output: Vec::new(),
            is_within_line: false,
            to_node: Vec::new(),
            to_network: Vec::new(),
        }
    }

    /// Returns when [`Batcher::handle_time`] has something to send.
    pub(crate) fn deadline(&self) -> Option<Duration> {
        self.next_tick
    }

    /// Releases the batches that are due at `now`.
    pub(crate) fn handle_time(&mut self, now: Duration) {
        if self.next_tick.is_some_and(|tick| tick <= now) {
            self.send_held();
        }
    }

    /// Takes bytes from the network. They may end in the middle of a line.
    pub(crate) fn handle_input(&mut self, bytes: &[u8]) {
        for piece in pieces(bytes) {
            self.unfinished_input.extend_from_slice(piece);
            if piece.ends_with(b"\n") {
                self.finish_input();
            }
        }
    }

    /// Delivers the current line from the network, whether or not it has ended.
    pub(crate) fn finish_input(&mut self) {
        let line = std::mem::take(&mut self.unfinished_input);
        if self.names.is_empty() {
            self.names = format::names_in_init(&line).unwrap_or_default();
            self.indices = self.names.iter().cloned().zip(0..).collect();
        }

        if self.unpack(&line).is_none() {
            self.to_node.extend_from_slice(&line);
        }
    }

    /// Delivers the messages in `line`. Returns `None` if the line is not a batch from a peer.
    fn unpack(&mut self, line: &[u8]) -> Option<()> {
        if !format::may_be_batch(line) {
            return None;
        }
        let envelope = Envelope::parse(line)?;
        let (src, dest) = self.link_of(&envelope)?;

        for body in format::bodies(envelope.body.get())? {
            let route = (self.names[src].as_str(), self.names[dest].as_str());
            format::write_delivery(&mut self.to_node, self.next_id, route, body);
            self.next_id += 1;
        }
        Some(())
    }

    /// Takes bytes from the node's stdout. They may end in the middle of a line.
    pub(crate) fn handle_output(&mut self, now: Duration, bytes: &[u8]) {
        for piece in pieces(bytes) {
            let is_end_of_line = piece.ends_with(b"\n");
            if self.is_within_line {
                self.to_network.extend_from_slice(piece);
                self.is_within_line = !is_end_of_line;
                continue;
            }

            self.unfinished_output.extend_from_slice(piece);
            if is_end_of_line {
                let line = std::mem::take(&mut self.unfinished_output);
                self.handle_line(now, &line);
            } else if self.unfinished_output.len() > MAX_LINE_BYTES {
                self.release_output();
            }
        }
    }

    /// Returns whether the node has begun a line that is not yet passed on.
    pub(crate) fn has_unfinished_output(&self) -> bool {
        !self.unfinished_output.is_empty()
    }

    /// Passes on all that the node has written, even the start of a line. The rest of that line then follows as it is.
    pub(crate) fn release_output(&mut self) {
        self.send_held();
        self.is_within_line |= self.has_unfinished_output();
        self.to_network.append(&mut self.unfinished_output);
    }

    fn handle_line(&mut self, now: Duration, line: &[u8]) {
        let Some(envelope) = Envelope::parse(line) else {
            // Maelstrom may accept the line, or stop reading at it. Either way, earlier messages must come first.
            self.send_held();
            self.to_network.extend_from_slice(line);
            return;
        };

        match self.link_of(&envelope) {
            Some(link) => self.hold(now, link, envelope.body.get()),
            None => self.to_network.extend_from_slice(line),
        }
    }

    /// Returns the link of a message between two different nodes.
    fn link_of(&self, envelope: &Envelope<'_>) -> Option<Link> {
        let src = *self.indices.get(&*envelope.src)?;
        let dest = *self.indices.get(&*envelope.dest)?;
        if src == dest { None } else { Some((src, dest)) }
    }

    fn hold(&mut self, now: Duration, link: Link, body: &str) {
        let bodies = self.held.entry(link).or_default();
        if !bodies.is_empty() {
            bodies.push(',');
        }
        bodies.push_str(body);
        self.held_bytes += body.len();

        if self.next_tick.is_none() {
            self.next_tick = Some(self.tick_after(now));
        }
        if self.held_bytes > MAX_HELD_BYTES {
            self.send_held();
        }
    }

    /// Returns the next multiple of the timeout, which is when a ticker started with the node would fire.
    fn tick_after(&self, now: Duration) -> Duration {
        match now.as_nanos().checked_rem(self.timeout.as_nanos()) {
            Some(since_tick) => {
                (now - Duration::from_nanos(since_tick as u64)).saturating_add(self.timeout)
            }
            None => now,
        }
    }

    fn send_held(&mut self) {
        for ((src, dest), bodies) in std::mem::take(&mut self.held) {
            format::write_batch(
                &mut self.to_network,
                (&self.names[src], &self.names[dest]),
                &bodies,
            );
        }
        self.held_bytes = 0;
        self.next_tick = None;
    }
}

/// Splits `bytes` after each newline.
fn pieces(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let length = memchr::memchr(b'\n', bytes).map_or(bytes.len(), |end| end + 1);
        bytes.split_off(..length).filter(|piece| !piece.is_empty())
    })
}
