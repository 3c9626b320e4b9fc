//! The log of a run: everything goes to `jepsen.log`, the important lines also to the terminal.

use std::fs::File;
use std::io;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use bench_harness::history;
use bench_harness::history::{History, Op};
use jiff::ZonedDateTime;
use node::Time;

use crate::config::Verbosity;
use crate::wire::protocol_error::ProtocolError;
use crate::{errln, outln};

/// The log line that starts the main phase. Sweeps watch for it.
pub const OPERATIONS_BEGIN: &str = "All nodes are set up; operations begin";
/// The log line that starts the recovery. Sweeps watch for it, and Maelstrom prints it too.
pub const RECOVERY_BEGINS: &str = "Waiting for recovery...";

/// How many warnings of one run the terminal shows; the log has them all.
const WARNINGS_SHOWN: usize = 20;

/// The maximum number of values logged for one read; `history.txt` has them all. Logging them all would
/// dominate the output and slow down the runner while it measures.
const VALUES_SHOWN: usize = 100;

/// The log of one run.
pub struct Log {
    file: BufWriter<File>,
    pub verbosity: Verbosity,
    warnings: usize,
    first_warning: Option<String>,
    last_warning: Option<String>,
    refused: Vec<(String, ProtocolError)>,
    /// Terminal output that is buffered until [`Log::release`].
    held: Option<Vec<String>>,
    /// Whether the run is over, so that the terminal shows nothing more and warnings no longer count.
    is_muted: bool,
    refused_while_muted: Option<(String, ProtocolError)>,
    /// The real and the simulated time of the last [`Log::heartbeat`].
    heartbeat: (Instant, Time),
}

impl Log {
    pub fn create(path: &Path, verbosity: Verbosity) -> io::Result<Log> {
        Ok(Log {
            file: BufWriter::new(File::create(path)?),
            verbosity,
            warnings: 0,
            first_warning: None,
            last_warning: None,
            refused: Vec::new(),
            refused_while_muted: None,
            held: None,
            is_muted: false,
            heartbeat: (Instant::now(), Time::ZERO),
        })
    }

    /// Touches the file once per real second while simulated time advances. A sweep tells a slow run from a hung one
    /// by the file's modification time.
    pub fn heartbeat(&mut self, now: Time) {
        let (real, simulated) = self.heartbeat;
        if now > simulated && real.elapsed() >= Duration::from_secs(1) {
            self.heartbeat = (Instant::now(), now);
            // The run does not depend on it.
            if let Err(error) = self.file.get_ref().set_modified(SystemTime::now()) {
                log::debug!("the modification time of the run's log is not set: {error}");
            }
        }
    }

    /// Buffers terminal output until [`Log::release`]. Does nothing if the terminal shows the nodes' messages
    /// or stderr, because the buffer could then grow without limit.
    pub fn hold(&mut self) {
        self.held = (!self.verbosity.shows_traffic()).then(Vec::new);
    }

    /// Prints the buffered lines, and stops buffering.
    pub fn release(&mut self) {
        self.held
            .take()
            .into_iter()
            .flatten()
            .for_each(|line| self.show(&line));
    }

    pub fn mute(&mut self) {
        self.is_muted = true;
    }

    /// Returns the first protocol error since [`Log::mute`], with its node.
    pub fn unmute(&mut self) -> Option<(String, ProtocolError)> {
        self.is_muted = false;
        self.refused_while_muted.take()
    }

    fn show(&mut self, line: &str) {
        match &mut self.held {
            _ if self.verbosity.silent && self.verbosity.shows_traffic() => errln!("{line}"),
            _ if self.verbosity.silent => {}
            Some(held) => held.push(line.to_owned()),
            None => outln!("{line}"),
        }
    }

    pub fn first_warning(&self) -> Option<&str> {
        self.first_warning.as_deref()
    }

    pub fn last_warning(&self) -> Option<&str> {
        self.last_warning.as_deref()
    }

    /// Returns the nodes whose stdout is no longer read, each with its protocol error.
    pub fn refused(&self) -> &[(String, ProtocolError)] {
        &self.refused
    }

    /// Records a node's protocol error, and warns that its stdout is no longer read.
    pub fn refuse(&mut self, node: &str, line: &ProtocolError) -> io::Result<()> {
        self.warn(&format!(
            "Node {node} {}\n{}\nAs under Maelstrom, nothing more is read from this node's STDOUT.",
            line.what(),
            line.advice()
        ))?;
        let refused = (node.to_owned(), line.clone());
        if self.is_muted {
            self.refused_while_muted.get_or_insert(refused);
        } else {
            self.refused.push(refused);
        }
        Ok(())
    }

    /// Writes a line to the log and the terminal.
    pub fn line(&mut self, text: &str) -> io::Result<()> {
        self.write("INFO", text, true)
    }

    /// Writes a line to the log only.
    pub fn quiet_line(&mut self, text: &str) -> io::Result<()> {
        self.write("INFO", text, false)
    }

    /// Writes an event of the history to the log only.
    pub fn event(&mut self, history: &History, event: &Op) -> io::Result<()> {
        write!(self.file, "INFO [{}] ", now())?;
        history::file::write_event(history, event, VALUES_SHOWN, &mut self.file)?;
        writeln!(self.file)
    }

    /// Writes a warning to the log. The terminal shows the first [`WARNINGS_SHOWN`].
    pub fn warn(&mut self, text: &str) -> io::Result<()> {
        if self.is_muted {
            return Ok(());
        }
        self.warnings += 1;
        self.first_warning.get_or_insert_with(|| text.to_owned());
        self.last_warning = Some(text.to_owned());
        if self.warnings == WARNINGS_SHOWN + 1 {
            self.show("WARN further warnings are only in jepsen.log");
        }
        self.write("WARN", text, self.warnings <= WARNINGS_SHOWN)
    }

    fn write(&mut self, level: &str, text: &str, is_shown: bool) -> io::Result<()> {
        let line = format!("{level} [{}] {text}", now());
        if is_shown && !self.is_muted {
            self.show(&line);
        }
        writeln!(self.file, "{line}")
    }
}

/// Formats the local date and time for a log line.
fn now() -> impl std::fmt::Display {
    ZonedDateTime::now()
        .strftime("%Y-%m-%d %H:%M:%S,%3f")
        .to_string()
}
