//! Printing. A closed pipe is not an error, quoted text cannot control the terminal, and progress bars stay
//! whole.
//!
//! The standard library's `println!` panics when the reader has gone (`bench-cli plot … | head -1`) or the
//! terminal was closed (SIGHUP): a long sweep should not end because its reader has gone. It also hands a
//! terminal whatever a node wrote, escape sequences and all, which may hide lines, change the title or type
//! answers. So all printing goes through `out!`, `outln!` and `errln!`, and clippy denies the standard macros.

use std::borrow::Cow;
use std::io::Write;
use std::os::fd::AsFd;
use std::sync::OnceLock;
use std::{fmt, io};

use indicatif::MultiProgress;

use crate::output::wrap;

/// As `std::print`, but control characters are shown as escapes, and what cannot be written is dropped.
#[macro_export]
macro_rules! out {
    ($($text:tt)*) => { $crate::output::terminal::to_stdout(::std::format_args!($($text)*)) };
}

/// As `std::println`, but control characters are shown as escapes, what cannot be written is dropped, and a
/// terminal gets lines that it need not break.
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

/// The same for `std::eprintln`.
#[macro_export]
macro_rules! errln {
    ($($text:tt)*) => {
        $crate::output::terminal::to_stderr(::std::format_args!(
            "{}\n",
            $crate::output::terminal::in_lines(&::std::format!($($text)*), ::std::io::stderr())
        ))
    };
}

/// The progress bars on stderr. There is one terminal, so there is one set of them.
pub fn bars() -> &'static MultiProgress {
    static BARS: OnceLock<MultiProgress> = OnceLock::new();
    BARS.get_or_init(MultiProgress::new)
}

/// The number of columns of the terminal that shows stdout. `None` if stdout is a file or a pipe.
pub fn columns() -> Option<usize> {
    columns_of(io::stdout())
}

fn columns_of(stream: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(stream).ok()?;
    Some(usize::from(size.ws_col)).filter(|&columns| columns > 0)
}

/// Prints on stdout. For the macros.
pub fn to_stdout(text: fmt::Arguments<'_>) {
    let _ = io::stdout().lock().write_all(plain(&text.to_string()).as_bytes());
}

/// Writes bytes to stdout unchanged. A reader that has gone has seen enough, so that is not an error.
///
/// # Errors
/// If they cannot be written for any other reason.
pub fn write_to_stdout(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// A message in lines that fit the terminal behind `stream`; as it is for a file or a pipe.
pub fn in_lines(text: &str, stream: impl AsFd) -> Cow<'_, str> {
    columns_of(stream).map_or(Cow::Borrowed(text), |columns| Cow::Owned(wrap::message(text, columns)))
}

/// Prints on stderr, above the bars. For the macros and the log.
pub fn to_stderr(text: fmt::Arguments<'_>) {
    let text = text.to_string();
    bars().suspend(|| {
        let _ = io::stderr().lock().write_all(plain(&text).as_bytes());
    });
}

/// The text with what a terminal would obey shown as an escape, such as `\x1b`: control characters but line
/// ends and tabs, and the characters that reverse the direction of text.
pub fn plain(text: &str) -> Cow<'_, str> {
    if !text.contains(commands) {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len() + 16);
    for character in text.chars() {
        match character {
            command if commands(command) && command.is_ascii() => {
                plain.push_str(&format!("\\x{:02x}", u32::from(command)));
            }
            command if commands(command) => plain.extend(command.escape_unicode()),
            shown => plain.push(shown),
        }
    }
    Cow::Owned(plain)
}

/// Whether a terminal does something else with a character than show it.
fn commands(character: char) -> bool {
    let is_direction = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    is_direction || (character.is_control() && character != '\n' && character != '\t')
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
            ("two\tlines\nê 测试 ヽ(‘ー`)ノ", "two\tlines\nê 测试 ヽ(‘ー`)ノ"),
        ] {
            assert_eq!(plain(written), shown);
        }
    }
}
