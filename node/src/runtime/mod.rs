//! Connects a node to stdin and stdout under the real clock.
//!
//! [`serve`] runs a node of your own: a [`Handler`], for any workload. [`run`] runs this crate's broadcast
//! node. Both are state machines that one loop drives.
//!
//! **Threads.** The loop uses plain threads, because timers matter here. A channel's `recv_timeout` wakes 0.1
//! to 0.2 ms late, and an async runtime's timer wheel more than 1 ms. That would bias every latency measured
//! with a node. For a single pipe, blocking reads also cost less than readiness polling. One thread reads
//! stdin and passes whole lines on in chunks. The main thread sleeps until lines or a deadline come, handles
//! everything that is there, and writes all messages of the node at once.
//!
//! **Stalls.** A process that was paused (SIGSTOP) wakes up to overdue deadlines, unread messages, and
//! requests whose clients have timed out. The loop detects this by the clock, since it never sleeps for more
//! than a second. It then reads all queued input before it handles deadlines, and does not reply to the stale
//! requests.

mod broadcast;
mod handler;

use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

pub use self::broadcast::run;
pub use self::handler::{Caller, Context, Error, Handler, serve, serve_on};
use crate::message::MAX_BATCH;
use crate::node::STALL;
use crate::time::Time;

/// The longest line in bytes. The node skips and reports longer ones, so that no input exhausts its memory.
pub const MAX_LINE: usize = 64 << 20;
// A full batch must fit into one input line, with half of the line left for the message's other fields.
const _: () = assert!(MAX_BATCH <= MAX_LINE / 2);
/// How many bytes to read at once.
const READ_SIZE: usize = 64 << 10;
/// The capacity of the channel from the reader thread. When it is full, the pipe exerts backpressure.
const MAX_CHUNKS: usize = 64;
/// Output is written after at most about this many bytes of input or output.
const BURST: usize = 1 << 20;
/// The loop never sleeps longer than this, so a longer gap reveals that the process was paused.
const MAX_SLEEP: Duration = Duration::from_secs(1);
/// After a process pause, all queued input counts as read once no more arrives for this long.
const QUIET: Duration = Duration::from_millis(20);
/// The maximum time spent reading queued input after a process pause, even if more keeps arriving.
const MAX_DRAIN_TIME: Duration = Duration::from_millis(200);

/// A state machine that the loop drives: it consumes lines, has deadlines, and produces lines.
trait Machine {
    /// Handles a non-blank input line. Returns a human-readable reason if the line is skipped.
    fn on_line(&mut self, line: &[u8]) -> Result<(), String>;

    /// Does the work that is due. Called after each burst of input, at each deadline, and at the end of
    /// input.
    fn work(&mut self);

    /// Returns when to call `work` even if no input arrives.
    fn next_deadline(&self) -> Option<Time>;

    /// Reports a pause of [`STALL`] or longer. Lines passed in before the next `work` may be that old.
    fn on_stall(&mut self);

    /// Returns the buffer of outgoing lines, which the loop writes and clears.
    fn output(&mut self) -> &mut Vec<u8>;
}

/// Measures the time since the node started.
#[derive(Clone, Copy, Debug)]
struct Clock(Instant);

impl Clock {
    fn start() -> Clock {
        Clock(Instant::now())
    }

    fn now(self) -> Time {
        Time::ZERO + Duration::from_nanos(self.0.elapsed().as_nanos() as u64)
    }
}

/// Drives `machine` until `input` ends. An `output` without a reader (a broken pipe) is a normal end.
fn drive(
    machine: impl Machine,
    clock: Clock,
    input: impl Read + Send + 'static,
    output: impl Write,
) -> io::Result<()> {
    let (sender, chunks) = sync_channel(MAX_CHUNKS);
    thread::Builder::new()
        .name("stdin".to_owned())
        .spawn(move || {
            if let Err(error) = read_lines(input, &sender) {
                // This fails only if the main thread has ended, which makes the error irrelevant.
                let _ = sender.send(Err(error));
            }
        })?;
    match (Loop { machine, output }).run(clock, &chunks) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Whole lines, or the error that ended the input.
type Chunk = io::Result<Vec<u8>>;

/// Reads `input` to its end, and sends all complete buffered lines as one chunk. A final line needs no
/// newline.
fn read_lines(input: impl Read, chunks: &SyncSender<Chunk>) -> io::Result<()> {
    let mut input = BufReader::with_capacity(READ_SIZE, input);
    loop {
        let mut lines = Vec::new();
        while lines.is_empty() || input.buffer().contains(&b'\n') {
            let start = lines.len();
            if input
                .by_ref()
                .take(MAX_LINE as u64)
                .read_until(b'\n', &mut lines)?
                == 0
            {
                return Ok(());
            }
            if lines.len() - start == MAX_LINE && !lines.ends_with(b"\n") {
                report(format_args!("skipped a line longer than {MAX_LINE} bytes"));
                lines.truncate(start);
                input.skip_until(b'\n')?;
            }
        }
        if chunks.send(Ok(lines)).is_err() {
            // The main thread has ended.
            return Ok(());
        }
    }
}

/// Prints a diagnostic on stderr. If stderr is closed, the node keeps serving.
fn report(what: fmt::Arguments<'_>) {
    let _ = writeln!(io::stderr(), "node: {what}");
}

struct Loop<M, W> {
    machine: M,
    output: W,
}

impl<M: Machine, W: Write> Loop<M, W> {
    fn run(mut self, clock: Clock, chunks: &Receiver<Chunk>) -> io::Result<()> {
        let mut awake_at = clock.now();
        loop {
            let left = self
                .machine
                .next_deadline()
                .map(|deadline| deadline.saturating_since(clock.now()));
            let first = chunks.recv_timeout(left.unwrap_or(MAX_SLEEP).min(MAX_SLEEP));
            let now = clock.now();
            let stalled = now.saturating_since(awake_at) > MAX_SLEEP + STALL;
            awake_at = now;
            if stalled {
                self.machine.on_stall();
            }
            let is_open = !matches!(first, Err(RecvTimeoutError::Disconnected));
            // Limit the burst, so that a flood of input cannot starve timers and replies.
            for chunk in first
                .into_iter()
                .chain(chunks.try_iter().take(BURST / READ_SIZE))
            {
                self.take_chunk(&chunk?)?;
            }
            if stalled {
                let until = Instant::now() + MAX_DRAIN_TIME;
                while Instant::now() < until
                    && let Ok(chunk) = chunks.recv_timeout(QUIET)
                {
                    self.take_chunk(&chunk?)?;
                }
            }
            // This also runs at the end of input, so that messages that are due still go out.
            self.machine.work();
            self.write()?;
            if !is_open {
                return Ok(());
            }
        }
    }

    fn take_chunk(&mut self, chunk: &[u8]) -> io::Result<()> {
        for line in chunk.split(|byte| *byte == b'\n') {
            if line.iter().all(u8::is_ascii_whitespace) {
                continue;
            }
            if let Err(why) = self.machine.on_line(line) {
                let shown = &line[..line.len().min(200)];
                report(format_args!(
                    "{why}; the line: {}",
                    String::from_utf8_lossy(shown).escape_debug()
                ));
            }
            if self.machine.output().len() >= BURST {
                self.write()?;
            }
        }
        Ok(())
    }

    fn write(&mut self) -> io::Result<()> {
        let lines = self.machine.output();
        if !lines.is_empty() {
            self.output.write_all(lines)?;
            self.output.flush()?;
            lines.clear();
        }
        Ok(())
    }
}
