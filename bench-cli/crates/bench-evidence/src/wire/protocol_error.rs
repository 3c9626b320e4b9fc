//! Protocol errors: lines after which the runner stops reading a node's stdout.
//!
//! This matches Maelstrom, whose reader thread for the node does not recover from such a line.

use std::time::Duration;

use bench_harness::json::NotJson;

use super::message::BadLine;
use crate::quote::without_colours;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why a line on a node's stdout cannot be delivered as a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProtocolError {
    /// The line is empty or blank.
    Empty,
    /// The line begins with a byte order mark.
    ByteOrderMark,
    /// The line ends in the middle of a JSON value.
    Unfinished(String),
    /// The line is not JSON.
    NotJson(String),
    /// The line is JSON, but not a message. Holds the reason and the line.
    Malformed(String, String),
    /// The line is not a message, and Maelstrom has not logged it. Holds what is known of it.
    NoMessage(String),
    /// The message's `src` is not a name on the network. Holds that name.
    Sender(String),
    /// The message's `dest` is not on the network. Holds that name and the line.
    Receiver(String, String),
    /// The reply came after the client had timed out and left. Holds the request's type and the timeout.
    Late(&'static str, Duration),
    /// Like `Late`, but the nemesis had paused the node.
    Resumed(&'static str, Duration),
    /// The line is addressed to a client that has left.
    Unwanted(String),
    /// The node answered `init` again, after its client had left.
    SecondInit,
}

impl ProtocolError {
    /// Classifies a line that failed to parse.
    pub fn because(line: &str, problem: &BadLine) -> ProtocolError {
        let shown = shortened(line);
        match problem {
            _ if line.trim().is_empty() => ProtocolError::Empty,
            _ if line.starts_with(BYTE_ORDER_MARK) => ProtocolError::ByteOrderMark,
            BadLine::NotJson(NotJson::Syntax(error)) if error.is_eof() => {
                ProtocolError::Unfinished(shown)
            }
            BadLine::NotJson(_) => ProtocolError::NotJson(shown),
            BadLine::Malformed(reason) => ProtocolError::Malformed(reason.clone(), shown),
        }
    }

    /// Returns whether the line is no message at all, as opposed to one that cannot be delivered.
    pub(crate) fn is_invalid_line(&self) -> bool {
        matches!(
            self,
            ProtocolError::Empty
                | ProtocolError::ByteOrderMark
                | ProtocolError::Unfinished(_)
                | ProtocolError::NotJson(_)
                | ProtocolError::Malformed(..)
                | ProtocolError::NoMessage(_)
        )
    }

    /// Describes what the node did, as a phrase to follow its name, such as "printed an empty line to
    /// STDOUT".
    pub fn what(&self) -> String {
        match self {
            ProtocolError::Empty => "printed an empty line to STDOUT".to_owned(),
            ProtocolError::ByteOrderMark => {
                "printed a byte order mark to STDOUT: an invisible character before the message"
                    .to_owned()
            }
            ProtocolError::Unfinished(line) | ProtocolError::NotJson(line) => {
                format!("printed a line to STDOUT which was not well-formed JSON: {line}")
            }
            ProtocolError::Malformed(reason, line) => {
                format!("printed a malformed message to STDOUT ({reason}): {line}")
            }
            ProtocolError::NoMessage(known) => {
                format!("printed a line to STDOUT that is not a message: {known}")
            }
            ProtocolError::Sender(name) => {
                format!("sent a message as {name:?}, which is not on the network")
            }
            ProtocolError::Receiver(name, line) => {
                format!("sent a message to {name:?}, which is not on the network: {line}")
            }
            ProtocolError::Late(request, timeout) | ProtocolError::Resumed(request, timeout) => {
                let timeout = node::durations::format(*timeout);
                let stopped = if let ProtocolError::Resumed(..) = self {
                    "resumed after --nemesis, and "
                } else {
                    ""
                };
                format!(
                    "{stopped}answered {request} after more than {timeout}, when its client had left"
                )
            }
            ProtocolError::SecondInit => "answered init twice".to_owned(),
            ProtocolError::Unwanted(line) => {
                format!("sent a message to a client that had left: {line}")
            }
        }
    }

    /// Returns advice on fixing the error.
    pub fn advice(&self) -> &'static str {
        match self {
            ProtocolError::Empty | ProtocolError::NotJson(_) | ProtocolError::NoMessage(_) => {
                "Print only messages to STDOUT, and everything else to STDERR."
            }
            ProtocolError::ByteOrderMark => {
                "Write UTF-8 without it. In C#, that is new UTF8Encoding(false)."
            }
            ProtocolError::Unfinished(_) => {
                "The line ends before its message does. Write each message as one line, with a newline only at its end."
            }
            ProtocolError::Malformed(..) => {
                r#"A message has the form {"src": "n1", "dest": "c2", "body": {"type": …}}."#
            }
            ProtocolError::Sender(_) | ProtocolError::Receiver(..) => {
                "The names of all nodes are in node_ids of init."
            }
            ProtocolError::Late(..) => {
                "Answer a client first, and wait for other nodes after that."
            }
            ProtocolError::Resumed(..) => {
                "The node is not to blame. Use a shorter --nemesis-interval."
            }
            ProtocolError::Unwanted(_) | ProtocolError::SecondInit => "Answer each request once.",
        }
    }
}

/// Truncates a line to 500 characters for display, and notes its full size.
pub fn shortened(line: &str) -> String {
    const MAX_CHARS: usize = 500;
    // If colour codes are all that spoils a message, they must be seen.
    let plain = without_colours(line);
    let line = if plain.starts_with('{') { line } else { &plain };
    match line.char_indices().nth(MAX_CHARS) {
        None => line.to_owned(),
        Some((end, _)) => format!("{} … ({} bytes)", &line[..end], line.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::message;

    #[test]
    fn each_line_that_is_no_message_is_named() {
        const MESSAGE: &str = r#"{"src":"n0","dest":"c1","body":{}}"#;
        for (line, what, advice) in [
            ("", "an empty line", "everything else to STDERR"),
            (
                "got 5 from c3",
                "not well-formed JSON: got 5 from c3",
                "everything else to STDERR",
            ),
            (
                &MESSAGE[..20],
                "not well-formed JSON: {\"src\"",
                "a newline only at its end",
            ),
            (
                &format!("\u{feff}{MESSAGE}"),
                "an invisible character before the message",
                "UTF-8 without it",
            ),
            (
                "{\"src\":\"n0\"}",
                "a malformed message to STDOUT (the key \"dest\" is missing)",
                "has the form",
            ),
        ] {
            let refused = ProtocolError::because(
                line,
                &message::parse_line(line).expect_err("not a message"),
            );
            assert!(
                refused.what().contains(what) && refused.advice().contains(advice),
                "{refused:?}"
            );
        }
    }
}
