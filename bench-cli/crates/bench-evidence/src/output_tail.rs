//! The last lines of a node's output, for error messages.

use std::collections::VecDeque;

use crate::error_line::{self, LineKind};
use crate::options::jit;
use crate::quote::{MAX_QUOTED_CHARS, quote, without_colours};
use crate::stack_trace::{ErrorReport, ReportStart, is_fatal_in_go};
use crate::wire::breach::Breach;
use crate::wire::protocol_error::ProtocolError;

/// How many of the last lines of each stream are kept, as in Maelstrom.
const KEPT_LINES: usize = 32;
/// How many bytes of a line are kept.
pub const KEPT_BYTES: usize = 2_000;

/// A thread's state, and the `file:line` of its frames in the node's own code.
pub type Thread = (String, Vec<String>);

/// The last lines that a node has written.
#[derive(Clone, Debug, Default)]
pub struct OutputTail {
    /// The last lines on stdout.
    pub stdout: String,
    /// The beginning of an unterminated last line on stdout, or an empty string.
    pub unfinished: String,
    /// The last lines on stderr.
    pub stderr: String,
    /// The protocol error after which stdout was no longer read, if there was one.
    pub refused: Option<ProtocolError>,
    /// The breach of the protocol by which a reply during set-up was lost.
    pub breach: Option<Box<Breach>>,
    /// The thread dump that an unresponsive node printed when it was sent SIGQUIT.
    pub thread_dump: Vec<String>,
    /// Where the threads of an unresponsive native program wait.
    pub stacks: Vec<Thread>,
}

impl OutputTail {
    /// Returns the tail of a stored stderr log, cut as the runner cuts it.
    pub(crate) fn from_stderr(log: &[u8]) -> OutputTail {
        let mut last = LastLines::default();
        String::from_utf8_lossy(log)
            .lines()
            .for_each(|line| last.push(line));
        OutputTail {
            stderr: last.join(),
            ..OutputTail::default()
        }
    }

    /// Quotes the streams that are not empty. `intro` is a phrase such as "Before that".
    pub(crate) fn quoted(&self, intro: &str) -> String {
        match (self.stdout.as_str(), self.stderr.as_str()) {
            ("", "") => String::new(),
            (stdout, "") => format!(" {intro}, it wrote to STDOUT:\n\n{stdout}"),
            ("", stderr) => format!(" {intro}, it wrote to STDERR:\n\n{stderr}"),
            (stdout, stderr) => {
                format!(" {intro}, it wrote to STDOUT:\n\n{stdout}\n\nAnd to STDERR:\n\n{stderr}")
            }
        }
    }

    /// Explains why the node's messages may not have arrived, in a phrase such as "wrote nothing to STDOUT".
    /// Returns `None` if the output shows no reason.
    pub(crate) fn silence(&self) -> Option<String> {
        if let Some(line) = &self.refused {
            return Some(line.what());
        }
        if let Some(breach) = &self.breach {
            return Some(breach.what());
        }
        if !self.unfinished.is_empty() {
            let line: String = self.unfinished.chars().take(MAX_QUOTED_CHARS).collect();
            return Some(format!(
                "wrote a message without a newline at its end: {line}"
            ));
        }
        let is_silent = self.stdout.is_empty();
        is_silent.then(|| match self.stderr.is_empty() {
            true => "wrote nothing (was it still starting? If not, does it flush its output after each message?)",
            false => "wrote nothing to STDOUT (does it flush its output after each message?)",
        }.to_owned())
    }

    /// Returns advice on the node's protocol error or unfinished line, if there was one.
    pub fn remedy(&self) -> Option<&'static str> {
        let unfinished =
            (!self.unfinished.is_empty()).then_some("End each message with a newline.");
        self.refused
            .as_ref()
            .map(ProtocolError::advice)
            .or(self.breach.as_deref().map(Breach::advice))
            .or(unfinished)
    }

    /// Returns the message and source location of the last error that the node's runtime printed on stderr.
    pub(crate) fn last_error(&self) -> Option<String> {
        ErrorReport::last(&self.stderr).map(|report| report.to_string())
    }

    /// Returns the last line on stderr, unless it belongs to the stack trace of [`OutputTail::last_error`].
    pub(crate) fn last_line(&self) -> Option<String> {
        let line = self.stderr.lines().rfind(|line| !line.trim().is_empty())?;
        (!ErrorReport::last(&self.stderr).is_some_and(|report| report.may_end_with(line)))
            .then(|| quote(line.trim()))
    }

    /// Quotes the error of a crash in a format that [`ErrorReport`] does not know, unless it is the last line.
    pub(crate) fn error_line(&self) -> Option<String> {
        ErrorReport::last(&self.stderr)
            .is_none()
            .then(|| error_line::find(&self.stderr))?
    }

    /// Returns what stderr says about why the node has ended.
    pub(crate) fn cause(&self) -> String {
        self.last_error().unwrap_or_else(|| self.last_words())
    }

    /// Returns the end of stderr on one line: its error, or else as many last lines as a table has room for.
    pub(crate) fn last_words(&self) -> String {
        const MAX_CHARS: usize = 80;
        if let Some(error) = self.error_line() {
            return error;
        }
        let mut lines = self
            .stderr
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .rev();
        let mut words = lines.next().map_or("nothing".to_owned(), quote);
        for line in lines {
            if line.chars().count() + words.chars().count() >= MAX_CHARS {
                return format!("… {words}");
            }
            words = format!("{line} {words}");
        }
        words
    }
}

/// The last lines of one stream, plus the start of an error report that would otherwise scroll out. Reports
/// can be long: Go appends the stacks of all goroutines.
#[derive(Debug, Default)]
pub struct LastLines {
    lines: VecDeque<String>,
    /// The last line that was dropped, whose memory the next one reuses.
    spare: String,
    /// The last dropped line that is no stack frame. It has the error if a long trace in an unknown format follows.
    heading: String,
    report: Vec<String>,
    /// The number of lines since the error report began, including its first line.
    since: usize,
}

impl LastLines {
    /// Adds a line without its colours. One above [`KEPT_BYTES`] loses its middle.
    pub fn push(&mut self, line: &str) {
        if jit::is_note_on_our_options(line) {
            return;
        }
        let mut shown = std::mem::take(&mut self.spare);
        shown.clear();
        let line = without_colours(line);
        if line.len() <= KEPT_BYTES {
            shown.push_str(&line);
        } else {
            let end = line.floor_char_boundary(line.len() - KEPT_BYTES / 2);
            shown.extend([
                &line[..line.floor_char_boundary(KEPT_BYTES / 2)],
                " … ",
                &line[end..],
            ]);
        }
        let before = self.lines.back().map_or("", String::as_str);
        // Keep the first error, which may have caused the later ones, unless a fatal Go error follows. A JSON
        // message never starts a report.
        let may_start =
            (self.report.is_empty() || is_fatal_in_go(&shown)) && !shown.starts_with('{');
        let start = may_start.then(|| ReportStart::of(before, &shown)).flatten();
        if let Some(start) = start {
            self.report = if start == ReportStart::Before {
                vec![before.to_owned()]
            } else {
                Vec::new()
            };
            self.since = self.report.len();
        }
        if start.is_some() || !self.report.is_empty() {
            self.since += 1;
            if self.report.len() < KEPT_LINES {
                self.report.push(shown.clone());
            }
        }
        if self.lines.len() == KEPT_LINES {
            self.spare = self.lines.pop_front().unwrap_or_default();
            let is_frame = |line: &String| LineKind::of(line) == LineKind::Frame;
            if self.lines.front().is_some_and(is_frame) && !is_frame(&self.spare) {
                std::mem::swap(&mut self.heading, &mut self.spare);
            }
        }
        self.lines.push_back(shown);
    }

    /// Joins the kept lines, with `…` where lines between the error report and the tail were dropped.
    pub fn join(&self) -> String {
        let lost = self.since.saturating_sub(self.lines.len());
        let is_in_trace = self.report.is_empty()
            && self
                .lines
                .front()
                .is_some_and(|line| LineKind::of(line) == LineKind::Frame)
            && LineKind::of(&self.heading) == LineKind::Error;
        let report = match is_in_trace {
            true => std::slice::from_ref(&self.heading),
            false => &self.report[..lost.min(self.report.len())],
        };
        let gap = (is_in_trace || lost > report.len()).then_some("  …");
        let lines = report
            .iter()
            .map(String::as_str)
            .chain(gap)
            .chain(self.lines.iter().map(String::as_str));
        crate::copies::with_own_paths(&lines.collect::<Vec<_>>().join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_lines_are_kept_and_long_ones_cut() {
        let mut lines = LastLines::default();
        for number in 0..KEPT_LINES + 2 {
            lines.push(&number.to_string());
        }
        lines.push(&"é".repeat(KEPT_BYTES));
        let text = lines.join();
        assert!(
            text.starts_with("3\n4\n") && text.contains("é … é"),
            "{text}"
        );
        assert_eq!(text.lines().count(), KEPT_LINES);
    }

    #[test]
    fn only_colour_codes_are_removed() {
        let line = "\x1b[2m12:00\x1b[0m \x1b[1;38:5:9m\x1b[Kfull\x1b(B\x1b[m \x1b[2J\x1b";
        assert_eq!(
            OutputTail::from_stderr(line.as_bytes()).stderr,
            "12:00 full \x1b[2J\x1b"
        );
    }

    #[test]
    fn the_last_line_is_quoted_unless_a_stack_trace_ends_there() {
        let tail = |text: &str| OutputTail::from_stderr(text.as_bytes());
        let long = tail(&format!(
            "{}got {}: no handler\n\n",
            "log\n".repeat(50),
            "x".repeat(5_000)
        ));
        let line = long.last_line().unwrap();
        assert!(
            line.starts_with("got x") && line.ends_with("x: no handler") && line.len() < 210,
            "{line}"
        );
        assert_eq!(long.last_words(), format!("… {line}"));
        let trace = "Traceback (most recent call last):\n  File \"/n.py\", line 3\nKeyError: 6";
        assert_eq!(tail(trace).last_line(), None);
        assert_eq!(
            tail(&format!("{trace}\nthe queue is full"))
                .last_line()
                .unwrap(),
            "the queue is full"
        );
    }

    #[test]
    fn an_error_is_kept_before_a_long_trace_in_an_unknown_format() {
        let frames =
            "Called from Main.step in file \"main.ml\", line 3, characters 2-20\n".repeat(100);
        let log = format!("error: no reply\nFatal error: exception Not_found\n{frames}");
        assert_eq!(
            OutputTail::from_stderr(log.as_bytes()).last_words(),
            "Fatal error: exception Not_found"
        );
    }

    /// Go prints such output with `GOTRACEBACK=all`.
    #[test]
    fn a_panic_is_kept_before_the_stacks_of_all_goroutines() {
        let mut lines = LastLines::default();
        let mut write = |text: &str| text.lines().for_each(|line| lines.push(line));
        write("Traceback (most recent call last):\nan earlier error\n");
        write(
            "panic: assignment to entry in nil map\n\ngoroutine 7 [running]:\nmain.work()\n\t/node/main.go:156",
        );
        (0..500).for_each(|number| {
            write(&format!(
                "\ngoroutine {number} [select]:\nmain.rpc()\n\t/node/main.go:9"
            ))
        });
        let stderr = lines.join();
        assert!(
            stderr.starts_with("panic: ") && stderr.contains("\n  …\n"),
            "{stderr}"
        );
        assert!(stderr.lines().count() <= 2 * KEPT_LINES + 1, "{stderr}");
        let error = OutputTail {
            stderr,
            ..OutputTail::default()
        }
        .last_error();
        assert_eq!(
            error.as_deref(),
            Some("panic: assignment to entry in nil map (/node/main.go:156)")
        );
    }

    #[test]
    fn a_short_report_is_not_repeated() {
        let mut lines = LastLines::default();
        let text = "log\nError: no peers\n    at handle (/node.js:2:36)\nlog";
        text.lines().for_each(|line| lines.push(line));
        assert_eq!(lines.join(), text);
        (0..KEPT_LINES - 1).for_each(|_| lines.push("{}"));
        assert!(
            lines
                .join()
                .starts_with("Error: no peers\n    at handle (/node.js:2:36)\nlog\n{}"),
            "{lines:?}"
        );
    }
}
