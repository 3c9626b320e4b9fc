//! Printing that survives a closed pipe, escapes control characters, and does not garble progress bars.
//!
//! The standard library's `println!` panics when the reader has gone (`bench-cli plot … | head -1`) or the
//! terminal was closed (SIGHUP), which must not end a long sweep. It also passes on escape sequences from a
//! node's output, which can hide lines, change the title or inject input. So all printing goes through
//! `out!`, `outln!` and `errln!`, and clippy denies the standard macros.

use std::borrow::Cow;
use std::io::Write;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::{fmt, io};

use indicatif::MultiProgress;

use crate::output::{markup, wrap};

/// Like `print!`, but escapes control characters, and keeps a write error for the end of the program.
#[macro_export]
macro_rules! out {
    ($($text:tt)*) => { $crate::output::terminal::to_stdout(::std::format_args!($($text)*)) };
}

/// Like [`out!`], but ends the line, and wraps to the terminal's width. An indented line is not wrapped.
#[macro_export]
macro_rules! outln {
    () => { $crate::output::terminal::to_stdout(::std::format_args!("\n")) };
    ($($text:tt)*) => {
        $crate::output::terminal::to_stdout(::std::format_args!(
            "{}\n",
            $crate::output::terminal::in_lines(&::std::format!($($text)*), ::std::io::stdout())
        ))
    };
}

/// Like [`outln!`], but prints to stderr, above any progress bars.
#[macro_export]
macro_rules! errln {
    ($($text:tt)*) => {
        $crate::output::terminal::to_stderr(::std::format_args!(
            "{}\n",
            $crate::output::terminal::in_lines(&::std::format!($($text)*), ::std::io::stderr())
        ))
    };
}

static IS_QUIET: AtomicBool = AtomicBool::new(false);

/// Records whether the command has `--quiet`, for the notes of code that does not see its flags.
pub fn set_quiet(is_quiet: bool) {
    IS_QUIET.store(is_quiet, Ordering::Relaxed);
}

pub fn is_quiet() -> bool {
    IS_QUIET.load(Ordering::Relaxed)
}

/// Returns the process-wide set of progress bars on stderr.
pub fn bars() -> &'static MultiProgress {
    static BARS: OnceLock<MultiProgress> = OnceLock::new();
    BARS.get_or_init(MultiProgress::new)
}

/// Returns the terminal's width in columns, or `None` if stdout is not a terminal.
pub fn columns() -> Option<usize> {
    columns_of(io::stdout())
}

fn columns_of(stream: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(stream).ok()?;
    Some(usize::from(size.ws_col)).filter(|&columns| columns > 0)
}

/// Prints to stdout. Implements `out!` and `outln!`.
pub fn to_stdout(text: fmt::Arguments<'_>) {
    styled_to_stdout(&plain(&text.to_string()));
}

/// Prints text that has colours. The caller must have passed everything else in it through [`plain`].
pub fn styled_to_stdout(text: &str) {
    if let Err(error) = io::stdout().lock().write_all(text.as_bytes()) {
        stdout_error().get_or_insert(error);
    }
}

/// Returns the first error of [`to_stdout`].
fn stdout_error() -> MutexGuard<'static, Option<io::Error>> {
    static ERROR: Mutex<Option<io::Error>> = Mutex::new(None);
    ERROR.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Flushes stdout. A program calls this before it exits.
///
/// # Errors
/// If any output of `out!` or `outln!` was lost, unless its reader had closed the pipe.
pub fn finish_stdout() -> io::Result<()> {
    let flushed = io::stdout().flush();
    unless_broken_pipe(stdout_error().take().map_or(flushed, Err))
}

/// Writes bytes to stdout unchanged. Ignores a broken pipe, but returns any other error.
pub fn write_to_stdout(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    unless_broken_pipe(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

fn unless_broken_pipe(written: io::Result<()>) -> io::Result<()> {
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Wraps `text` to the terminal's width, or returns it unchanged if `stream` is not a terminal.
pub fn in_lines(text: &str, stream: impl AsFd) -> Cow<'_, str> {
    columns_of(stream).map_or(Cow::Borrowed(text), |columns| {
        Cow::Owned(wrap::message(text, columns))
    })
}

/// Prints to stderr, above the progress bars. Implements `errln!` and the logger.
pub fn to_stderr(text: fmt::Arguments<'_>) {
    styled_to_stderr(&plain(&text.to_string()));
}

/// Like [`styled_to_stdout`], for stderr.
pub fn styled_to_stderr(text: &str) {
    bars().suspend(|| {
        let _ = io::stderr().lock().write_all(text.as_bytes());
    });
}

/// Replaces control characters, except newlines and tabs, and bidirectional overrides with visible escapes
/// such as `\x1b`.
pub fn plain(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len() + 16);
    for character in text.chars() {
        match character {
            command if needs_escape(command) && command.is_ascii() => {
                plain.push_str(&format!("\\x{:02x}", u32::from(command)));
            }
            command if needs_escape(command) => plain.extend(command.escape_unicode()),
            shown => plain.push(shown),
        }
    }
    Cow::Owned(plain)
}

/// Escapes the same characters as [`plain`], but in the form `\u001b`, which JSON and EDN parsers understand.
/// It is safe to apply to a whole serialized document, because such characters occur only inside its strings.
pub fn with_unicode_escapes(document: &str) -> String {
    let mut escaped = String::with_capacity(document.len());
    for character in document.chars() {
        if needs_escape(character) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Returns whether a terminal would interpret `character` instead of displaying it, or XML forbids it.
fn needs_escape(character: char) -> bool {
    let is_direction = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    is_direction || markup::is_unprintable(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_shown_and_not_obeyed() {
        for (written, shown) in [
            ("\u{1b}[2J\u{1b}]0;title\u{7}", r"\x1b[2J\x1b]0;title\x07"),
            ("100 %\rok", r"100 %\x0dok"),
            ("a\u{7f}b\u{9b}31m", r"a\x7fb\u{9b}31m"),
            ("\u{202e}ko\u{2069}", r"\u{202e}ko\u{2069}"),
            (
                "two\tlines\nê 测试 ヽ(‘ー`)ノ",
                "two\tlines\nê 测试 ヽ(‘ー`)ノ",
            ),
        ] {
            assert_eq!(plain(written), shown);
        }
    }
}
