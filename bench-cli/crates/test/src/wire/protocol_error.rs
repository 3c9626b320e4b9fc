//! The line after which nothing more is read from a node's stdout, and what is wrong with it.
//!
//! As under Maelstrom: its thread that reads the node's stdout loses its place there.

use std::time::Duration;

use bench_harness::json::NotJson;

use super::message::BadLine;

/// What some systems write before the first character of a text.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why a line has no receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RefusedLine {
    /// It is empty.
    Empty,
    /// It begins with a byte order mark.
    ByteOrderMark,
    /// It ends before its message does.
    Unfinished(String),
    /// It is any other text.
    NotJson(String),
    /// It is JSON, but not a message, for this reason.
    Malformed(String, String),
    /// It is from a name that is not on the network.
    Sender(String),
    /// It is to a name that is not on the network.
    Receiver(String, String),
    /// It answers such a request after its time-out, and the client has left.
    Late(&'static str, Duration),
    /// The same, because the nemesis had stopped the node.
    Resumed(&'static str, Duration),
    /// It is to a client that has left.
    Unwanted(String),
}

impl RefusedLine {
    /// Why the line is not a message.
    pub fn because(line: &str, problem: &BadLine) -> RefusedLine {
        let shown = shortened(line);
        match problem {
            _ if line.trim().is_empty() => RefusedLine::Empty,
            _ if line.starts_with(BYTE_ORDER_MARK) => RefusedLine::ByteOrderMark,
            BadLine::NotJson(NotJson::Syntax(error)) if error.is_eof() => RefusedLine::Unfinished(shown),
            BadLine::NotJson(_) => RefusedLine::NotJson(shown),
            BadLine::Malformed(reason) => RefusedLine::Malformed(reason.clone(), shown),
        }
    }

    /// What the node did: a predicate.
    pub fn what(&self) -> String {
        match self {
            RefusedLine::Empty => "printed an empty line to STDOUT".to_owned(),
            RefusedLine::ByteOrderMark => {
                "printed a byte order mark to STDOUT: an invisible character before the message".to_owned()
            }
            RefusedLine::Unfinished(line) | RefusedLine::NotJson(line) => {
                format!("printed a line to STDOUT which was not well-formed JSON: {line}")
            }
            RefusedLine::Malformed(reason, line) => {
                format!("printed a malformed message to STDOUT ({reason}): {line}")
            }
            RefusedLine::Sender(name) => format!("sent a message as {name:?}, which is not on the network"),
            RefusedLine::Receiver(name, line) => {
                format!("sent a message to {name:?}, which is not on the network: {line}")
            }
            RefusedLine::Late(request, timeout) | RefusedLine::Resumed(request, timeout) => {
                let timeout = humantime::format_duration(*timeout);
                let stopped =
                    if let RefusedLine::Resumed(..) = self { "was stopped by --nemesis, and " } else { "" };
                format!("{stopped}answered {request} after more than {timeout}, when its client had left")
            }
            RefusedLine::Unwanted(line) => format!("sent a message to a client that had left: {line}"),
        }
    }

    /// What to do about it.
    pub fn advice(&self) -> &'static str {
        match self {
            RefusedLine::Empty | RefusedLine::NotJson(_) => {
                "Print only messages to STDOUT, and everything else to STDERR."
            }
            RefusedLine::ByteOrderMark => "Write UTF-8 without it. In C#, that is new UTF8Encoding(false).",
            RefusedLine::Unfinished(_) => {
                "The line ends before its message does. Write each message as one line, with a newline only at its end."
            }
            RefusedLine::Malformed(..) => {
                r#"A message has the form {"src": "n1", "dest": "c2", "body": {"type": …}}."#
            }
            RefusedLine::Sender(_) | RefusedLine::Receiver(..) => {
                "The names of all nodes are in node_ids of init."
            }
            RefusedLine::Late(..) => "Answer a client first, and wait for other nodes after that.",
            RefusedLine::Resumed(..) => "That is no fault of the node. Give a shorter --nemesis-interval.",
            RefusedLine::Unwanted(_) => "Answer each request once.",
        }
    }
}

/// A line for people, cut if it is long.
pub fn shortened(line: &str) -> String {
    const SHOWN: usize = 500;
    match line.char_indices().nth(SHOWN) {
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
            ("got 5 from c3", "not well-formed JSON: got 5 from c3", "everything else to STDERR"),
            (&MESSAGE[..20], "not well-formed JSON: {\"src\"", "a newline only at its end"),
            (&format!("\u{feff}{MESSAGE}"), "an invisible character before the message", "UTF-8 without it"),
            (
                "{\"src\":\"n0\"}",
                "a malformed message to STDOUT (the key \"dest\" is missing)",
                "has the form",
            ),
        ] {
            let refused = RefusedLine::because(line, &message::parse_line(line).expect_err("not a message"));
            assert!(refused.what().contains(what) && refused.advice().contains(advice), "{refused:?}");
        }
    }
}
