//! Decodes text files saved by editors and spreadsheets: UTF-8, UTF-16 or Windows-1252, with or without a
//! byte order mark, and with any line endings.

use std::io::Read as _;
use std::path::Path;
use std::string::FromUtf8Error;
use std::{fs, io};

/// Reads a text file in UTF-8, UTF-16 or Windows-1252.
///
/// # Errors
/// If the file cannot be read, or is binary.
pub fn read(path: &Path) -> io::Result<String> {
    saved(fs::read(path)?)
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
    let mut text = decode(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
    if let Some(end) = text.rfind('\n') {
        text.truncate(end);
    }
    // A lossy decoding keeps the byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    Some(if text.contains('\0') { "" } else { text }.to_owned())
}

/// Returns the first line of `text` that is neither blank nor a comment after `#`.
pub fn first_entry(text: &str) -> Option<&str> {
    let mut lines = text.lines().map(str::trim);
    lines.find(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Decodes a file's bytes as [`decode`] does, but falls back to Windows-1252.
///
/// # Errors
/// If the bytes look binary: they are not Unicode and contain a NUL. The message names the line and the fix.
pub fn saved(bytes: Vec<u8>) -> io::Result<String> {
    decode(bytes).or_else(|error| match error.as_bytes() {
        bytes if bytes.contains(&0) => {
            Err(io::Error::new(io::ErrorKind::InvalidData, explain(&error)))
        }
        bytes => Ok(bytes.iter().copied().map(from_windows_1252).collect()),
    })
}

/// Decodes a byte of Windows-1252, which Excel uses in Western Europe and America.
fn from_windows_1252(byte: u8) -> char {
    const FROM_80: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
    FROM_80
        .chars()
        .nth(usize::from(byte).wrapping_sub(0x80))
        .unwrap_or(char::from(byte))
}

/// Decodes UTF-8 or UTF-16, and removes a byte order mark. Converts line endings to `\n` if all are a bare
/// `\r`. Fails for any other encoding.
pub fn decode(bytes: Vec<u8>) -> Result<String, FromUtf8Error> {
    let utf16 = |of: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes
            .chunks_exact(2)
            .map(|pair| of([pair[0], pair[1]]))
            .collect();
        String::from_utf16_lossy(&units)
    };
    // Without a byte order mark, a zero byte reveals UTF-16: all our formats begin with an ASCII character.
    let is_even = bytes.len().is_multiple_of(2);
    let mut text = match *bytes.as_slice() {
        [0xff, 0xfe, ..] if is_even => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] if is_even => utf16(u16::from_be_bytes),
        [first, 0, ..] if is_even && first != 0 => utf16(u16::from_le_bytes),
        [0, second, ..] if is_even && second != 0 => utf16(u16::from_be_bytes),
        _ => String::from_utf8(bytes)?,
    };
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    // Old spreadsheets on macOS end lines with a bare carriage return.
    Ok(if text.contains('\r') && !text.contains('\n') {
        text.replace('\r', "\n")
    } else {
        text
    })
}

/// Describes a decoding error, with its position and the fix.
pub fn explain(error: &FromUtf8Error) -> String {
    let at = error.utf8_error().valid_up_to();
    let line = error.as_bytes()[..at]
        .iter()
        .filter(|byte| **byte == b'\n')
        .count()
        + 1;
    format!("it is not text (byte {at}, in line {line}, is not UTF-8); save it again as UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        let text = "a,é\n1,€\n";
        let utf16 = |mark: &str, to: fn(u16) -> [u8; 2]| -> Vec<u8> {
            (mark.to_owned() + text)
                .encode_utf16()
                .flat_map(to)
                .collect()
        };
        for bytes in [
            text.as_bytes().to_vec(),
            format!("\u{feff}{text}").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            utf16("\u{feff}", u16::to_le_bytes),
            utf16("\u{feff}", u16::to_be_bytes),
            utf16("", u16::to_le_bytes),
            utf16("", u16::to_be_bytes),
        ] {
            assert_eq!(decode(bytes).as_deref(), Ok(text));
        }
    }

    #[test]
    fn files_of_excel_are_read_and_binary_ones_are_not() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, b"M\xfcller \x80\r\n").unwrap();
        assert_eq!(read(file.path()).unwrap(), "Müller €\r\n");
        fs::write(&file, b"PK\x03\x04\xfc\0").unwrap();
        assert!(
            read(file.path())
                .unwrap_err()
                .to_string()
                .contains("it is not text")
        );
    }

    #[test]
    fn another_encoding_is_refused_with_its_line() {
        let error = decode(b"a\nb\xe9\n".to_vec()).unwrap_err();
        assert_eq!(
            explain(&error),
            "it is not text (byte 3, in line 2, is not UTF-8); save it again as UTF-8"
        );
    }
}
