//! Removes the prefix that a CI service, a container, `grep` or a comment has put before each line.
//!
//! No tool is known by name. Where a line shows at which point Maelstrom's own text begins, whatever precedes that point
//! is the prefix, and the following lines lose it too. A file may so have a different prefix for each output.

/// The most bytes of a prefix, with the indentation after it.
const MAX_PREFIX: usize = 300;

/// The number of lines within which another line must repeat a prefix.
const LOOKAHEAD: usize = 3;

/// The keys that begin a line of the results.
const KEYS: [&str; 13] = [
    "{:perf",
    ":stats",
    ":net ",
    ":all ",
    ":servers",
    ":recv-count",
    ":msg-count",
    ":msgs-per-op",
    ":workload",
    ":valid?",
    ":lost-count",
    ":stable-",
    ":attempt-count",
];

/// Returns `text` without the prefixes of its lines. Each line keeps its number.
pub(super) fn strip(text: &str) -> String {
    let mut stripped = String::with_capacity(text.len());
    let mut current = Prefix::default();
    let mut lines = text.split_inclusive('\n');
    while let Some(line) = lines.next() {
        let head = &line[..line.floor_char_boundary(MAX_PREFIX)];
        if let Some(prefix) = Prefix::of_log_entry(head) {
            current = prefix;
        } else if let Some(prefix) = Prefix::of_results(head) {
            let mut following = lines.clone().take(LOOKAHEAD);
            if following.any(|next| prefix.strip_from(next).is_some()) {
                current = prefix;
            } else if current.strip_from(line).is_none() {
                current = Prefix::default();
            }
        }
        stripped.push_str(current.strip_from(line).unwrap_or(line));
    }
    stripped
}

#[derive(Default)]
struct Prefix<'a> {
    /// The prefix of one line, without the blanks around it.
    example: &'a str,
    /// The number of blanks after it that are not Maelstrom's.
    gap: usize,
}

impl<'a> Prefix<'a> {
    /// Returns what precedes `INFO [2026-…` or `2026-11-22 10:56:18,638{GMT}`, with which Jepsen begins an entry.
    fn of_log_entry(line: &'a str) -> Option<Prefix<'a>> {
        let in_terminal = || {
            line.match_indices('[').find_map(|(bracket, _)| {
                let before = line[..bracket].trim_end();
                let before = ["INFO", "WARN", "ERROR", "DEBUG"]
                    .iter()
                    .find_map(|level| before.strip_suffix(level))?;
                line[bracket + 1..].starts_with("20").then_some(before)
            })
        };
        let in_file = || {
            let zone = line.find("{GMT}")?;
            line.get(..zone.checked_sub("2026-11-22 10:56:18,638".len())?)
        };

        let before = in_terminal().or_else(in_file)?;
        Some(Prefix {
            example: before.trim(),
            gap: before.len() - before.trim_end().len(),
        })
    }

    /// Returns what precedes the first key in `line`, unless that is a part of the results itself.
    fn of_results(line: &'a str) -> Option<Prefix<'a>> {
        let start = KEYS.iter().filter_map(|key| line.find(key)).min()?;
        let example = line[..start].trim();
        let is_in_results =
            example.contains(['{', '}', '`']) || example.starts_with(':') || example.ends_with(',');
        (!is_in_results).then_some(Prefix { example, gap: 0 })
    }

    /// Returns the rest of `line` if it begins like the example. Times, line numbers and their padding may differ.
    fn strip_from<'l>(&self, line: &'l str) -> Option<&'l str> {
        let mut expected = self.example;
        let mut rest = line;
        while let Some(next) = expected.chars().next() {
            rest = rest.trim_start_matches(is_blank);
            if next.is_ascii_digit() {
                let (number, after) = split_number(expected);
                let (found, remainder) = split_number(rest);
                // `200.log` and `400.log` are different outputs.
                if found.is_empty() || is_extension(after) && found != number {
                    return None;
                }
                (expected, rest) = (after, remainder);
            } else {
                // `grep` ends a name or a number with a colon in a matching line, and with a dash in its context.
                let is_separator = ":-".contains(next) && expected.len() < self.example.len();
                let alternatives = if is_separator { [':', '-'] } else { [next; 2] };
                rest = rest.strip_prefix(alternatives)?;
                expected = &expected[next.len_utf8()..];
            }
            expected = expected.trim_start_matches(is_blank);
        }

        let splits_word = self.example.ends_with(char::is_alphanumeric)
            && rest.starts_with(|c: char| !c.is_whitespace());
        let blanks = rest.len() - rest.trim_start_matches(is_blank).len();
        (!splits_word).then(|| &rest[blanks.min(self.gap)..])
    }
}

fn is_blank(c: char) -> bool {
    c == ' ' || c == '\t'
}

fn split_number(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Returns whether `text` is the end of a file's name, such as `.log` or `ms.txt`.
fn is_extension(text: &str) -> bool {
    text.trim_start_matches(char::is_alphabetic)
        .strip_prefix('.')
        .is_some_and(|extension| extension.starts_with(char::is_alphabetic))
}
