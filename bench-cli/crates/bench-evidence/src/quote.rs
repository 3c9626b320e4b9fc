//! Prepares a line of a node's output for an error message.

use std::borrow::Cow;

/// The maximum number of characters of a line that an error message quotes.
pub(crate) const MAX_QUOTED_CHARS: usize = 200;

/// Prepares a line of a node's output for a message. A long line loses its middle, since the cause of an error may
/// stand at either end.
pub fn quote(line: &str) -> String {
    let line: Vec<char> = without_colours(line).chars().collect();
    if line.len() <= MAX_QUOTED_CHARS {
        return String::from_iter(line);
    }
    let half = MAX_QUOTED_CHARS / 2;
    format!(
        "{} … {}",
        String::from_iter(&line[..half]),
        String::from_iter(&line[line.len() - half..])
    )
}

/// Removes the escape sequences that set colours and styles. Others stay, and are made visible when they are printed.
pub fn without_colours(line: &str) -> Cow<'_, str> {
    if !line.contains('\x1b') {
        return Cow::Borrowed(line);
    }
    let mut parts = line.split('\x1b');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_parameter = |c: char| c.is_ascii_digit() || c == ';' || c == ':';
        // Compilers follow a colour with `ESC [K`, and `tput sgr0` begins with `ESC (B`.
        let rest = part.strip_prefix('[').and_then(|rest| {
            rest.trim_start_matches(is_parameter)
                .strip_prefix(['m', 'K'])
        });
        match rest.or_else(|| part.strip_prefix("(B")) {
            Some(rest) => plain.push_str(rest),
            None => plain.extend(["\x1b", part]),
        }
    }
    Cow::Owned(plain)
}
