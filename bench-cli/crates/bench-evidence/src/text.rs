//! Reads text files: UTF-8, or the encoding that a byte order mark names, with any line endings.

use std::borrow::Cow;
use std::io::Read as _;
use std::path::Path;
use std::{fs, io};

use encoding_rs::UTF_8;

/// Reads a file in which every character matters, such as a table or a spec.
///
/// # Errors
/// If the file cannot be read, or is not valid text.
pub fn read(path: &Path) -> io::Result<String> {
    decode(&fs::read(path)?)
}

/// Reads a log or source code, and replaces what is not valid text.
pub fn read_lossy(path: &Path) -> io::Result<String> {
    Ok(decode_lossy(&fs::read(path)?))
}

/// Like [`read`], for a table to which a command appends rows.
pub fn read_appended(path: &Path) -> io::Result<String> {
    decode_appended(&fs::read(path)?)
}

/// Returns the first lines of a file that is too large to read without knowing its kind. They are empty if it is binary.
///
/// Returns `None` for a smaller file, for a pipe, and on an error, which reading the whole file then reports.
pub fn beginning_if_large(path: &Path) -> Option<String> {
    const LARGE_BYTES: u64 = 16 << 20;
    const BEGINNING_BYTES: u64 = 64 << 10;

    if fs::metadata(path).ok()?.len() <= LARGE_BYTES {
        return None;
    }

    let mut bytes = Vec::new();
    let file = fs::File::open(path).ok()?;
    file.take(BEGINNING_BYTES).read_to_end(&mut bytes).ok()?;
    let mut text = decode_lossy(&bytes);
    if let Some(end) = text.rfind('\n') {
        text.truncate(end);
    }
    Some(if text.contains('\0') {
        String::new()
    } else {
        text
    })
}

/// Returns the first line of `text` that is neither blank nor a comment after `#`.
pub fn first_entry(text: &str) -> Option<&str> {
    let mut lines = text.lines().map(str::trim);
    lines.find(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Decodes the bytes of a file.
///
/// # Errors
/// If they are not valid text. The message names the line and the fix.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    decode_or_advise(bytes, "save it again as UTF-8")
}

fn decode_or_advise(bytes: &[u8], advice: &str) -> io::Result<String> {
    let (text, _, has_errors) = UTF_8.decode(bytes);
    let text = with_line_feeds(text);

    let invalid = if has_errors {
        text.find(char::REPLACEMENT_CHARACTER)
    } else {
        // No header or key has a NUL. Later ones may be what a crash has left of a row.
        text.trim_end_matches('\0')
            .lines()
            .next()
            .and_then(|first| first.find('\0'))
    };
    let Some(position) = invalid else {
        return Ok(text);
    };

    let line = text[..position].matches('\n').count() + 1;
    let problem = format!("it is not text (line {line} is not UTF-8); {advice}");
    Err(io::Error::new(io::ErrorKind::InvalidData, problem))
}

/// Like [`decode`], but replaces what is not valid text.
pub fn decode_lossy(bytes: &[u8]) -> String {
    with_line_feeds(UTF_8.decode(bytes).0)
}

/// Like [`decode`], for a table, whose last row a full disk may have cut within a character.
pub fn decode_appended(bytes: &[u8]) -> io::Result<String> {
    let whole = match str::from_utf8(bytes) {
        Err(error) if error.error_len().is_none() => &bytes[..error.valid_up_to()],
        _ => bytes,
    };
    decode_or_advise(
        whole,
        "save it again as UTF-8, which in Excel is the format \"CSV UTF-8\"",
    )
}

/// Replaces the bare carriage returns with which old spreadsheets on macOS end their lines.
fn with_line_feeds(text: Cow<'_, str>) -> String {
    if text.contains('\n') {
        text.into_owned()
    } else {
        text.replace('\r', "\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_names_the_encoding() {
        let text = "a,é\n1,€\n";
        let marked = format!("\u{feff}{text}");
        let utf16 =
            |to_bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(to_bytes).collect();
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            text.replace('\n', "\r").into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes).unwrap(), text);
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_line() {
        for (bytes, line) in [
            (&b"a\nM\xfcller\n"[..], 2),
            (b"a\rb\r\x80\r", 3),
            (b"a\0,\0b\0\n\0", 1),
            (b"PK\x03\x04\xfc\0", 1),
        ] {
            assert_eq!(
                decode(bytes).unwrap_err().to_string(),
                format!("it is not text (line {line} is not UTF-8); save it again as UTF-8")
            );
        }
    }

    #[test]
    fn a_log_keeps_its_lines_around_a_stray_byte() {
        assert_eq!(
            decode_lossy(b"\xef\xbb\xbfa\n\xff\nb\n"),
            "a\n\u{fffd}\nb\n"
        );
    }

    #[test]
    fn only_an_appended_table_may_end_within_a_character() {
        let torn = &"a\n5 µ".as_bytes()[..5];
        assert_eq!(decode_appended(torn).unwrap(), "a\n5 ");
        assert!(decode(torn).is_err());
        assert!(decode_appended(b"\xb5s\n5").is_err());
    }
}
