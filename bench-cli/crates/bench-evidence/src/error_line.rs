//! Finds the error in a crash report whose format [`crate::stack_trace`] does not know.
//!
//! Such a report ends the output, and its error stands above its stack frames. So the search goes up from the last line,
//! and stops before it is far into the ordinary log.

use crate::quote::quote;

/// How many lines that are no frames may follow the error: the rest of its message, or a wrapper's remarks.
const MAX_OTHER_LINES: usize = 3;

/// What a line of stderr looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LineKind {
    /// It names an error.
    Error,
    /// A stack frame, or what stands between frames: source code, a subheading or nothing.
    Frame,
    Other,
}

impl LineKind {
    pub(crate) fn of(line: &str) -> LineKind {
        if line.is_empty() || line.starts_with([' ', '\t']) {
            // Frames and source code mention errors too, but not as `KeyError: …`.
            let first = line
                .split_whitespace()
                .find(|word| word.contains(char::is_alphabetic));
            let is_error = first.is_some_and(|word| word.ends_with(':') && is_error_type(word));
            return if is_error {
                LineKind::Error
            } else {
                LineKind::Frame
            };
        }
        let is_numbered = line
            .trim_start_matches('#')
            .split([' ', ':'])
            .next()
            .is_some_and(is_number);
        match () {
            // A logged message may carry an error of the protocol.
            () if line.contains("{\"") && line.contains("\"body\"") => LineKind::Other,
            () if names_error(line) => LineKind::Error,
            () if is_dated(line) => LineKind::Other,
            () if has_location(line) || line.ends_with(':') || line.starts_with("???") => {
                LineKind::Frame
            }
            () if is_numbered && line.contains(['#', ':']) => LineKind::Frame,
            () => LineKind::Other,
        }
    }
}

/// Quotes the first line of the last report in `stderr` that names an error, or else the line above its frames. Adds the
/// last line if that is no frame. Returns `None` if there is no more to quote than the last line.
pub(crate) fn find(stderr: &str) -> Option<String> {
    let lines: Vec<&str> = stderr
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();
    let (mut error, mut heading) = (None, None);
    // The end of the frames that follow the current line.
    let mut end = lines.len();
    let others = (0..lines.len())
        .rev()
        .filter(|&index| LineKind::of(lines[index]) != LineKind::Frame);
    for (below, index) in others.take(MAX_OTHER_LINES + 1).enumerate() {
        let frames = &lines[index + 1..end];
        end = index;
        // A node that went on logging has survived the error that it logged.
        if LineKind::of(lines[index]) == LineKind::Error && (below == 0 || !is_dated(lines[index]))
        {
            error = Some(index);
            if !frames.is_empty() {
                break;
            }
        } else if !is_dated(lines[index]) && frames.iter().any(|frame| has_location(frame)) {
            heading = heading.or(Some(index));
        }
    }
    let (first, rest) = lines[error.or(heading)?..].split_first()?;
    let (next, last) = (rest.first()?.trim(), *rest.last()?);
    // C++ gives the type of an exception and its message a line each.
    let continues = first.ends_with(':') || next.starts_with("what():");
    let error = if continues {
        format!("{} {next}", first.trim())
    } else {
        first.trim().to_owned()
    };
    let is_told = LineKind::of(last) == LineKind::Frame || continues && rest.len() == 1;
    Some(if is_told {
        quote(&error)
    } else {
        format!("{} … {}", quote(&error), quote(last))
    })
}

/// Returns whether a line announces an error, as `error: …`, `Fatal …` and `(KeyError)` do, and `0 errors` does not.
fn names_error(line: &str) -> bool {
    const LABELS: [&str; 5] = ["error:", "error]", "exception:", "panic:", "fault:"];
    const WORDS: [&str; 7] = [
        "fatal",
        "uncaught",
        "unhandled",
        "assertion",
        "segmentation",
        "terminate",
        "terminating",
    ];
    line.starts_with("** (")
        || line.split_whitespace().any(|word| {
            let (label, bare) = (
                word.trim_start_matches(|c: char| !c.is_alphabetic()),
                letters(word),
            );
            LABELS.iter().any(|known| label.eq_ignore_ascii_case(known))
                || WORDS.iter().any(|known| bare.eq_ignore_ascii_case(known))
                || bare == "ERROR"
                || is_error_type(word)
        })
}

/// Returns whether a word is like `KeyError` or `System.Exception`.
fn is_error_type(word: &str) -> bool {
    ["Error", "Exception"].iter().any(|end| {
        letters(word)
            .strip_suffix(end)
            .is_some_and(|start| !start.is_empty())
    })
}

/// Removes the punctuation around a word.
fn letters(word: &str) -> &str {
    word.trim_matches(|c: char| !c.is_alphabetic())
}

/// Returns whether a line has a time of day near its start, as a logger writes it.
fn is_dated(line: &str) -> bool {
    let is_time = |text: &[u8]| {
        text.iter().enumerate().all(|(at, byte)| {
            if at % 3 == 2 {
                *byte == b':'
            } else {
                byte.is_ascii_digit()
            }
        })
    };
    line.as_bytes()
        .windows("00:00:00".len())
        .take(24)
        .any(is_time)
}

/// Returns whether a line has a place in the source, such as `main.zig:7` or `"main.ml", line 7`.
fn has_location(line: &str) -> bool {
    let is_place = |word: &str| {
        let Some((file, rest)) = word.split_once(':') else {
            return false;
        };
        file.rsplit_once('.')
            .is_some_and(|(_, extension)| extension.starts_with(char::is_alphabetic))
            && rest.starts_with(|c: char| c.is_ascii_digit())
    };
    line.contains("\", line") || line.split_whitespace().any(is_place)
}

fn is_number(text: &str) -> bool {
    text.parse::<u32>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reports, and what is quoted of them if that is not their first line.
    const REPORTS: [(&str, Option<&str>); 11] = [
        (
            "Fatal error: exception Not_found\nRaised at Stdlib.failwith in file \"stdlib.ml\", line 29\n\
             Called from Error.raise in file \"bin/main.ml\", line 3, characters 2-20",
            None,
        ),
        (
            "** (exit) no process\n    (elixir 1.15.7) lib/gen_server.ex:1074: GenServer.call/3",
            None,
        ),
        (
            "12:00:00.000 [error] GenServer Node terminating\n** (KeyError) key :id not found\n    \
             lib/node.ex:12: Node.handle/2\nLast message: :tick\nState: %{}",
            Some("** (KeyError) key :id not found … State: %{}"),
        ),
        (
            "node.rb:7:in `handle': undefined method `x' for nil (NoMethodError)\n\tfrom node.rb:12:in `each'",
            None,
        ),
        (
            "node: Prelude.head: empty list\nCallStack (from HasCallStack):\n  \
             error, called at libraries/base/GHC/List.hs:1644:3 in base:GHC.List",
            None,
        ),
        (
            "terminate called after throwing an instance of 'std::out_of_range'\n  what():  map::at",
            Some(
                "terminate called after throwing an instance of 'std::out_of_range' what():  map::at",
            ),
        ),
        (
            "node: a.c:7: main: Assertion `peers' failed.\nAborted",
            Some("node: a.c:7: main: Assertion `peers' failed. … Aborted"),
        ),
        (
            "error: NoPeer\n/src/main.zig:7:5: 0x103 in handle (node)\n    return error.NoPeer;\n    ^\n\
             ???:?:?: 0x0 in ??? (???)",
            None,
        ),
        (
            "thread 7 panic: integer overflow\n/src/main.zig:7:5: 0x103 in add (node)\n    a += b;\n      ^",
            None,
        ),
        (
            "Unhandled exception. System.AggregateException: One or more errors occurred.\n \
             ---> System.FormatException: no number\n   at Program.Main()",
            Some("---> System.FormatException: no number"),
        ),
        (
            "Fatal: no peers\n#0 send\n#1 main\nerror: the command exited with 1",
            Some("Fatal: no peers … error: the command exited with 1"),
        ),
    ];

    #[test]
    fn the_error_is_quoted_whatever_was_logged_before_it() {
        let old = format!("error: no reply from n2\n{}", "got a read\n".repeat(4));
        for log in [
            "",
            &old,
            "12:00:00 ERROR no reply from n2\n",
            "0 errors, last error was nil\n",
        ] {
            for (report, expected) in REPORTS {
                let stderr = format!("{log}{report}\n");
                assert_eq!(
                    find(&stderr).as_deref(),
                    expected.or(report.lines().next()),
                    "{stderr}"
                );
            }
        }
    }

    #[test]
    fn an_error_that_the_node_survived_is_not_quoted() {
        for stderr in [
            format!("error: no reply\n{}", "got a read\n".repeat(4)),
            format!(
                "error: no reply\n{}",
                "2024/01/01 12:00:00 main.go:7: got a read\n".repeat(4)
            ),
            "12:00:00 ERROR no reply\n12:00:01 the queue is full".to_owned(),
            "got {\"body\": {\"text\": \"fatal error: no\"}}\nthe queue is full".to_owned(),
            "state\n  peers 3".to_owned(),
            String::new(),
        ] {
            assert_eq!(find(&stderr), None, "{stderr}");
        }
    }
}
