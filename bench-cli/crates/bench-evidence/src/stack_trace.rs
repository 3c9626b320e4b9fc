//! Extracts the error message and source location from stack traces of common language runtimes.

use std::fmt;

use crate::quote::quote;

/// Substrings that identify stack frames in runtimes and libraries, as opposed to the node's own code.
const LIBRARIES: &[&str] = &[
    // Go's dependencies
    "/pkg/mod/",
    "@v",
    "/vendor/",
    "/usr/share/gocode/",
    // C and C++
    "/usr/include/",
    "/include/c++/",
    "/libsanitizer/",
    "/compiler-rt/",
    "/sysdeps/",
    // Python
    "/lib/python",
    "/site-packages/",
    "<frozen ",
    // Languages of the JVM
    "at clojure.",
    "at java.",
    "at jdk.",
    "at kotlin",
    "at scala.",
    "at sun.",
    "at com.sun.",
    // Node.js
    "node:",
    "/node_modules/",
    // Rust
    "/rustc/",
    "/.cargo/",
    "/cargo/registry/",
    "/rustlib/",
    "/library/std/",
];

/// The top-level packages of Go's standard library.
const GO_PACKAGES: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding \
    errors expvar flag fmt go hash html image index internal io iter log maps math mime net os path plugin reflect regexp \
    runtime slices sort strconv strings sync syscall testing text time unicode unique unsafe weak";

/// What the reports of Go's race detector and of ThreadSanitizer begin with.
const RACES: [&str; 2] = ["WARNING: DATA RACE", "WARNING: ThreadSanitizer: data race"];
/// The first line of most Python error reports.
const TRACEBACK: &str = "Traceback (most recent call last)";

/// An error that a node's language runtime reported. It is displayed like `panic: no peers (main.go:7)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorReport {
    /// The line with the error message.
    what: String,
    /// Source locations as `file:line`. A data race has up to two.
    locations: Vec<String>,
}

impl fmt::Display for ErrorReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.what)?;
        if self.locations.is_empty() {
            Ok(())
        } else {
            write!(f, " ({})", self.locations.join(" and "))
        }
    }
}

impl ErrorReport {
    /// Returns the first error report in `stderr`.
    pub(crate) fn first(stderr: &str) -> Option<ErrorReport> {
        reports(stderr).into_iter().next()
    }

    /// Returns the last error report in `stderr`, which is likely the one that ended the node.
    pub fn last(stderr: &str) -> Option<ErrorReport> {
        // In Rust, a panic poisons the locks that its thread held. Other threads then panic because of that.
        reports(stderr)
            .into_iter()
            .rfind(|report| !report.what.contains("PoisonError"))
    }

    /// Returns the first report of a race detector in a whole log.
    pub fn first_race(log: &[u8]) -> Option<ErrorReport> {
        /// Enough for the stacks of both accesses.
        const MAX_BYTES: usize = 64 << 10;
        let starts = memchr::memmem::find_iter(log, "WARNING: ")
            .filter(|&at| at == 0 || log[at - 1] == b'\n');
        let start = starts.into_iter().find(|&at| {
            RACES
                .iter()
                .any(|race| log[at..].starts_with(race.as_bytes()))
        })?;
        let text = String::from_utf8_lossy(&log[start..log.len().min(start + MAX_BYTES)]);
        Some(ErrorReport::parse(&text.lines().collect::<Vec<_>>()))
    }

    /// Returns whether a line can be the last of this report.
    pub(crate) fn may_end_with(&self, line: &str) -> bool {
        /// What runtimes print after a stack trace. Go ends some with the registers.
        const TRAILERS: [&str; 8] = [
            "exit status ",
            "note: ",
            "Node.js v",
            "}",
            "Caused by: ",
            "gs ",
            "fault ",
            "==",
        ];
        line.starts_with([' ', '\t'])
            || quote(line).contains(&self.what)
            || line.contains("PoisonError")
            || TRAILERS.iter().any(|trailer| line.starts_with(trailer))
    }

    pub(crate) fn is_race(&self) -> bool {
        is_race(&self.what)
    }

    /// Parses the report that starts at `lines[0]`.
    fn parse(lines: &[&str]) -> ErrorReport {
        let first = lines[0];
        let (what, locations) = if is_race(first) {
            // A race report begins with the stacks of the two conflicting accesses. Take a location from
            // each.
            let stacks = lines.split(|line| line.is_empty()).take(2);
            let mut locations: Vec<String> = stacks
                .filter_map(|stack| top_location(frames(stack)))
                .collect();
            locations.dedup();
            // ThreadSanitizer appends the process ID.
            (first.split(" (pid=").next().unwrap_or(first), locations)
        } else if first.starts_with(TRACEBACK) || is_python_frame(first) {
            // A Python traceback lists the innermost call last, followed by the error message.
            let stack = 1 + lines[1..]
                .iter()
                .take_while(|line| line.starts_with(' '))
                .count();
            let what = lines.get(stack).copied().unwrap_or(first);
            (
                what,
                top_location(frames(&lines[..stack]).rev())
                    .into_iter()
                    .collect(),
            )
        } else {
            let message = if is_rust_panic(first) && first.ends_with(':') {
                lines.get(1)
            } else {
                None
            };
            let cause = lines
                .iter()
                .rev()
                .find_map(|line| line.strip_prefix("Caused by: "));
            (
                message.copied().or(cause).unwrap_or(first),
                top_location(frames(lines)).into_iter().collect(),
            )
        };
        ErrorReport {
            what: quote(what),
            locations,
        }
    }
}

/// Parses all error reports in `stderr`.
fn reports(stderr: &str) -> Vec<ErrorReport> {
    let lines: Vec<&str> = stderr.lines().map(without_margin).collect();
    let start = |number: usize| {
        let before = if number == 0 { "" } else { lines[number - 1] };
        ReportStart::of(before, lines[number])
            .map(|start| number - usize::from(start == ReportStart::Before))
    };
    let mut starts: Vec<usize> = (0..lines.len()).filter_map(start).collect();
    // A Go error that a stack frame follows is found by both of its lines.
    starts.dedup();
    starts.push(lines.len());
    starts
        .windows(2)
        .map(|pair| ErrorReport::parse(&lines[pair[0]..pair[1]]))
        .collect()
}

/// Removes the margin that Python draws beside the tracebacks of an exception group.
fn without_margin(line: &str) -> &str {
    line.strip_prefix("  ")
        .and_then(|rest| rest.trim_start().strip_prefix("| "))
        .unwrap_or(line)
}

/// Where an error report begins, relative to the line being examined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReportStart {
    /// The report begins on this line.
    Here,
    /// The line is the first stack frame, and the previous line is the error message.
    Before,
}

impl ReportStart {
    /// Detects the start of an error report at `line` or at the line `before` it.
    pub(crate) fn of(before: &str, line: &str) -> Option<ReportStart> {
        let is_within = before.starts_with([' ', '\t']);
        let is_first = is_fatal_in_go(line)
            || is_race(line)
            || line.starts_with(TRACEBACK)
            || is_rust_panic(line)
            // Python's syntax errors have no "Traceback" heading.
            || is_python_frame(line) && !is_within && !before.starts_with(TRACEBACK);
        if is_first {
            return Some(ReportStart::Here);
        }
        // .NET divides the trace of an asynchronous call with `--- End of stack trace … ---`.
        let continues = before.starts_with("Caused by: ") || before.starts_with("--- End of ");
        let has_heading = !before.is_empty() && !is_within && !continues;
        (has_heading && is_frame(line)).then_some(ReportStart::Before)
    }
}

/// Returns whether `line` starts a Go panic or fatal error. The stacks of all goroutines may follow.
pub(crate) fn is_fatal_in_go(line: &str) -> bool {
    line.starts_with("panic: ") || line.starts_with("fatal error: ")
}

fn is_race(line: &str) -> bool {
    RACES.iter().any(|start| line.starts_with(start))
}

fn is_rust_panic(line: &str) -> bool {
    line.starts_with("thread '") && line.contains(" panicked at ")
}

fn is_python_frame(line: &str) -> bool {
    line.starts_with("  File \"")
}

/// Returns whether `line` is an indented Java or Node.js stack frame, such as `at handle (/node.js:2:36)`.
fn is_frame(line: &str) -> bool {
    let is_indented = line.starts_with([' ', '\t']);
    is_indented
        && line.trim_start().starts_with("at ")
        && (line.ends_with(')') || location(line).is_some())
}

/// Returns the first source location in the node's own code. If all frames are in libraries, returns the
/// location of the first frame.
fn top_location(frames: impl Iterator<Item = (String, bool)>) -> Option<String> {
    frames
        .min_by_key(|(_, is_own)| !is_own)
        .map(|(location, _)| location)
}

/// Iterates over the `file:line` of each frame in a stack trace, and whether it is in the node's own code.
pub(crate) fn frames<'a>(
    lines: &'a [&'a str],
) -> impl DoubleEndedIterator<Item = (String, bool)> + 'a {
    lines.iter().enumerate().filter_map(|(index, line)| {
        let location = location(line)?;
        let is_library = LIBRARIES.iter().any(|part| line.contains(part))
            || is_in_go_library(lines[index.saturating_sub(1)], &location);
        Some((location, !is_library))
    })
}

/// Returns whether a frame is in Go's standard library. The path alone does not tell: a user's folder may be `src/log`,
/// and with `-trimpath` the library's paths have no root.
fn is_in_go_library(function: &str, path: &str) -> bool {
    let package = function
        .trim_start()
        .trim_start_matches("created by ")
        .split(['.', '/', '('])
        .next();
    let is_standard = |name: &str| GO_PACKAGES.split(' ').any(|package| package == name);
    let mut folders = path
        .split("/src/")
        .filter_map(|rest| rest.split('/').next());
    package.is_some_and(|name| name == "panic" || is_standard(name)) && folders.any(is_standard)
}

/// Extracts `file:line` from a stack frame.
fn location(line: &str) -> Option<String> {
    if !line.starts_with([' ', '\t']) && !is_rust_panic(line) {
        return None;
    }
    if let Some(file) = line.trim_start().strip_prefix("File \"") {
        let (file, rest) = file.split_once("\", line ")?;
        return Some(format!("{file}:{}", rest.split(',').next()?));
    }
    let number = |text: &str| text.parse::<u32>().is_ok();
    // C# writes `Program.cs:line 12`.
    let line = line.replace(":line ", ":");
    line.split([' ', '\t', '(', ')']).find_map(|word| {
        let mut parts = word.trim_end_matches(':').rsplitn(3, ':');
        let (last, before, file) = (parts.next()?, parts.next()?, parts.next());
        let (file, line) = match file {
            // In `file:line:column`, drop the column.
            Some(file) if number(before) => (file, before),
            Some(_) => return None,
            None => (before, last),
        };
        (number(line) && number(last) && file.contains('.')).then(|| format!("{file}:{line}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const GO: &str = "panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x4a11d5]

goroutine 1 [running]:
sync.(*Mutex).Lock(...)
\t/opt/go/src/sync/mutex.go:46
main.main()
\t/home/me/node/main.go:18 +0x115
exit status 2";

    const DEADLOCK: &str = "fatal error: all goroutines are asleep - deadlock!

goroutine 1 [sync.Mutex.Lock]:
internal/sync.(*Mutex).Lock(...)
\t/opt/go/src/internal/sync/mutex.go:70
main.main()
\t/home/me/node/main.go:21 +0x217";

    const RACING: &str = "==================
WARNING: DATA RACE
Write at 0x00c000088210 by goroutine 8:
  runtime.mapassign_fast64()
      /opt/go/src/internal/runtime/maps/runtime_fast64.go:196 +0x0
  main.handle()
      /home/me/node/main.go:6 +0x3c

Previous write at 0x00c000088210 by main goroutine:
  main.main()
      /home/me/node/main.go:11 +0xbd

Goroutine 8 (running) created at:
  main.main()
      /home/me/node/main.go:10 +0xbc
==================";

    const PYTHON: &str = "10:00:00 got a message
Traceback (most recent call last):
  File \"/home/me/node.py\", line 8, in main
    json.loads(line)
    ^^^^^^^^^^^^^^^^
  File \"/usr/lib/python3.11/json/decoder.py\", line 355, in raw_decode
    raise JSONDecodeError(\"Expecting value\", s, err.value) from None
json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0)
10:00:01 next:7";

    const SYNTAX: &str = "  File \"/home/me/node.py\", line 1
    def f(:
          ^
SyntaxError: invalid syntax";

    const JAVA: &str = "Exception in thread \"main\" java.lang.RuntimeException: cannot handle
\tat Node.main(Node.java:7)
Caused by: java.util.NoSuchElementException
\tat java.base/java.util.ArrayList$Itr.next(ArrayList.java:970)
\t... 1 more";

    const PRINTED: &str = "java.lang.NumberFormatException: For input string: \"x\"
\tat java.base/java.lang.Integer.parseInt(Integer.java:668)
\tat Node.main(Node.java:8) ~[node.jar:1.0]";

    const NODE_JS: &str = "/home/me/node.js:2
function handle(b) { return b.body.type; }
                                   ^

TypeError: Cannot read properties of undefined (reading 'type')
    at handle (/home/me/node.js:2:36)
    at Module._compile (node:internal/modules/cjs/loader:1521:14)

Node.js v20.20.2";

    const JSON_JS: &str = "handler failed: SyntaxError: Unexpected token 'x'
    at JSON.parse (<anonymous>)
    at /home/me/node.js:8:23";

    const C_SHARP: &str =
        "Unhandled exception. System.NullReferenceException: Object reference not set
   at Program.Main() in /home/me/Program.cs:line 12";

    const ASYNC_C_SHARP: &str = "Unhandled exception. System.InvalidOperationException: no peers
   at Node.Handle() in /home/me/Node.cs:line 7
--- End of stack trace from previous location ---
   at Program.Main() in /home/me/Program.cs:line 12";

    const TASK_GROUP: &str = "  + Exception Group Traceback (most recent call last):
  |   File \"/home/me/node.py\", line 9, in main
  |     async with asyncio.TaskGroup() as tasks:
  | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)
  +-+---------------- 1 ----------------
    | Traceback (most recent call last):
    |   File \"/home/me/node.py\", line 7, in work
    |     raise ValueError(\"too few peers\")
    | ValueError: too few peers
    +------------------------------------";

    const RUST: &str = "thread '<unnamed>' (14415) panicked at src/main.rs:4:154:
index out of bounds: the len is 1 but the index is 3
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace

thread 'main' (14414) panicked at src/main.rs:9:18:
called `Result::unwrap()` on an `Err` value: PoisonError { .. }";

    const OLD_RUST: &str = "thread 'main' panicked at 'no peers', src/main.rs:5:10
stack backtrace:
   0: std::panicking::begin_panic
             at /rustc/59807616e1fa/library/std/src/panicking.rs:689:5";

    #[test]
    fn the_decisive_line_and_its_place_are_found() {
        for (stderr, expected) in [
            (
                GO,
                "panic: runtime error: invalid memory address or nil pointer dereference (/home/me/node/main.go:18)",
            ),
            (
                DEADLOCK,
                "fatal error: all goroutines are asleep - deadlock! (/home/me/node/main.go:21)",
            ),
            (
                RACING,
                "WARNING: DATA RACE (/home/me/node/main.go:6 and /home/me/node/main.go:11)",
            ),
            (
                PYTHON,
                "json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0) (/home/me/node.py:8)",
            ),
            (SYNTAX, "SyntaxError: invalid syntax (/home/me/node.py:1)"),
            (JAVA, "java.util.NoSuchElementException (Node.java:7)"),
            (
                PRINTED,
                "java.lang.NumberFormatException: For input string: \"x\" (Node.java:8)",
            ),
            (
                NODE_JS,
                "TypeError: Cannot read properties of undefined (reading 'type') (/home/me/node.js:2)",
            ),
            (
                JSON_JS,
                "handler failed: SyntaxError: Unexpected token 'x' (/home/me/node.js:8)",
            ),
            (
                C_SHARP,
                "Unhandled exception. System.NullReferenceException: Object reference not set (/home/me/Program.cs:12)",
            ),
            (
                ASYNC_C_SHARP,
                "Unhandled exception. System.InvalidOperationException: no peers (/home/me/Node.cs:7)",
            ),
            (TASK_GROUP, "ValueError: too few peers (/home/me/node.py:7)"),
            (
                RUST,
                "index out of bounds: the len is 1 but the index is 3 (src/main.rs:4)",
            ),
            (
                OLD_RUST,
                "thread 'main' panicked at 'no peers', src/main.rs:5:10 (src/main.rs:5)",
            ),
        ] {
            let last = stderr.lines().next_back().unwrap();
            assert_eq!(
                ErrorReport::last(stderr).unwrap().may_end_with(last),
                stderr != PYTHON,
                "{stderr}"
            );
            for report in [ErrorReport::first(stderr), ErrorReport::last(stderr)] {
                assert_eq!(
                    report.map(|report| report.to_string()).as_deref(),
                    Some(expected),
                    "{stderr}"
                );
            }
        }
    }

    #[test]
    fn frames_in_the_standard_library_of_go_are_skipped_wherever_it_is() {
        for (function, file, is_own) in [
            (
                "math/rand.(*rngSource).Uint64",
                "/usr/lib/go-1.19/src/math/rand/rng.go",
                false,
            ),
            (
                "container/list.(*List).insert",
                "container/list/list.go",
                false,
            ),
            (
                "slices.SortFunc[...]",
                "/home/me/src/go/src/slices/sort.go",
                false,
            ),
            ("github.com/a/b.Run", "github.com/a/b@v1.0.0/b.go", false),
            ("main.next", "/home/me/src/log/main.go", true),
            ("example.com/hash.Owner", "/home/me/src/hash/ring.go", true),
        ] {
            let stderr = format!(
                "panic: no\n\n{function}()\n\t{file}:7 +0x1\nmain.main()\n\t/a/main.go:31 +0x2"
            );
            let expected = if is_own {
                format!("{file}:7")
            } else {
                "/a/main.go:31".to_owned()
            };
            assert_eq!(ErrorReport::last(&stderr).unwrap().locations, [expected]);
        }
    }

    #[test]
    fn usual_logs_are_no_errors() {
        let logs = "12:00:01 INFO got 5 from c3\n  at 5 s: 3 peers\nconnected to 127.0.0.1:80\n\n\tat rest";
        assert_eq!(ErrorReport::first(logs), None);
        assert_eq!(ErrorReport::first(""), None);
    }

    #[test]
    fn an_error_that_both_of_its_lines_announce_is_one_report() {
        for first in ["fatal error: caught", "panic: caught"] {
            let found = reports(&format!("{first}\n    at handle (/node.js:2:36)"));
            assert_eq!(
                found.iter().map(ToString::to_string).collect::<Vec<_>>(),
                [format!("{first} (/node.js:2)")]
            );
        }
    }

    #[test]
    fn a_race_is_found_anywhere_in_a_log_but_not_inside_a_line() {
        let report = "WARNING: ThreadSanitizer: data race (pid=7)\n  Write of size 4 by thread T1:\n    #0 add /src/a.c:9 (a+0x1)\n\n  Previous write:\n    #0 get /src/a.c:14:3 (a+0x2)\n";
        let log = format!(
            "panic: survived\n{}{report}{}",
            "line\n".repeat(100),
            "line\n".repeat(100)
        );
        let found = ErrorReport::first_race(log.as_bytes()).unwrap().to_string();
        assert_eq!(
            found,
            "WARNING: ThreadSanitizer: data race (/src/a.c:9 and /src/a.c:14)"
        );
        assert_eq!(
            ErrorReport::first_race(b"received WARNING: DATA RACE\n"),
            None
        );
    }
}
