//! Wraps text: by display width for terminals, and by a caller's own measure for plots.

use std::borrow::Cow;

use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

/// The extra indentation of continuation lines.
const INDENT: &str = "    ";

/// The words that stay on the line of the number before them.
const UNITS: &[&str] = &[
    "ns", "µs", "ms", "s", "min", "h", "seconds", "minutes", "%", "msgs/op", "bytes/op", "op/s",
    "ops/s", "bytes", "B", "kB", "KB", "MB", "GB", "KiB", "MiB", "GiB",
];

/// Breaks `text` at spaces into lines for which `fits(line_index, line)` holds. An overlong word gets its own
/// line.
///
/// This function is for text in proportional fonts. It cannot use `textwrap`, which needs the width of each
/// word instead of a predicate.
pub fn lines(text: &str, fits: impl Fn(usize, &str) -> bool) -> Vec<String> {
    let mut words = unbreakable_parts(text).into_iter();
    let mut lines = vec![words.next().unwrap_or_default().to_owned()];
    for word in words {
        let last = lines.len() - 1;
        let longer = format!("{} {word}", lines[last]);
        if lines[last].trim().is_empty() || fits(last, &longer) {
            lines[last] = longer;
        } else {
            lines.push(word.to_owned());
        }
    }
    lines
}

/// Breaks `text` at spaces into lines of up to `width` terminal columns.
pub fn to_width(text: &str, width: usize) -> Vec<String> {
    wrap_line(text, options(width))
        .into_iter()
        .map(Cow::into_owned)
        .collect()
}

/// Wraps `text` to `width` terminal columns, indents continuation lines, and appends a newline.
pub fn wrapped(text: &str, width: usize) -> String {
    let wrap = |line| wrap_line(line, options(width).subsequent_indent(INDENT));
    text.split('\n')
        .flat_map(wrap)
        .collect::<Vec<_>>()
        .join("\n")
        + "\n"
}

/// Wraps each line of a message to `width` terminal columns, and indents continuation lines.
///
/// An indented line stays as it is. Put each command on such a line, since a broken one cannot be pasted.
pub fn message(text: &str, width: usize) -> String {
    let mut lines = Vec::new();
    for line in text.split('\n') {
        if line.starts_with(' ') {
            lines.push(Cow::Borrowed(line));
        } else {
            lines.extend(wrap_line(line, options(width).subsequent_indent(INDENT)));
        }
    }
    lines.join("\n")
}

/// Returns `textwrap` options that break lines only at spaces, so that paths and flags stay whole. Options
/// whose defaults depend on Cargo features are set explicitly, because another crate in the build may enable
/// those features.
fn options<'a>(width: usize) -> Options<'a> {
    Options::new(width)
        .break_words(false)
        .word_separator(WordSeparator::Custom(words_with_units))
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit)
}

/// Wraps a line without breaking between its indentation and an overlong first word.
fn wrap_line<'a>(line: &'a str, options: Options<'a>) -> Vec<Cow<'a, str>> {
    let indent = indentation(line);
    textwrap::wrap(&line[indent.len()..], options.initial_indent(indent))
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start_matches(' ').len()]
}

/// Returns whether `before` ends with a number and `after` begins with its unit, ignoring colours and punctuation.
fn is_inside_quantity(before: &str, after: &str) -> bool {
    let number = before.rsplit(' ').next().unwrap_or_default();
    let unit = after.split(' ').next().unwrap_or_default();
    let unit = unit.trim_end_matches(|c: char| !c.is_alphanumeric() && c != '%');

    number
        .trim_end_matches(')')
        .ends_with(|c: char| c.is_ascii_digit())
        && UNITS.contains(&unit)
}

/// Returns whether `before` ends with a flag, so that the next word may be its value.
fn ends_with_flag(before: &str) -> bool {
    let word = before.rsplit([' ', '(']).next().unwrap_or_default();
    word.starts_with("--") && word.ends_with(|c: char| c.is_ascii_alphabetic())
}

/// Returns the byte offsets of the spaces at which a line may break.
fn breaks(text: &str) -> Vec<usize> {
    text.match_indices(' ')
        .map(|(space, _)| space)
        .filter(|&space| !is_inside_quantity(&text[..space], &text[space + 1..]))
        .filter(|&space| !ends_with_flag(&text[..space]))
        .collect()
}

/// Splits `text` at each space at which a line may break.
fn unbreakable_parts(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for space in breaks(text) {
        parts.push(&text[start..space]);
        start = space + 1;
    }
    parts.push(&text[start..]);
    parts
}

/// Splits a line into words with their trailing spaces. A number and its unit count as one word, and so do a flag
/// and its value.
fn words_with_units(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let mut words = Vec::new();
    let mut start = 0;
    for space in breaks(line) {
        let end = space + 1;
        if !line[end..].starts_with(' ') {
            words.push(Word::from(&line[start..end]));
            start = end;
        }
    }
    if start < line.len() {
        words.push(Word::from(&line[start..]));
    }
    Box::new(words.into_iter())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_break_between_words_and_indented_lines_do_not() {
        let shown = |text| message(text, 30);
        assert_eq!(shown("short\n\nlines stay"), "short\n\nlines stay");
        assert_eq!(
            shown("this bench-cli cannot read what sudo made there"),
            "this bench-cli cannot read\n    what sudo made there"
        );
        let advice = "error: to resume:\n  A=1 x/renamed sweep --out results/mine --seed 5";
        assert_eq!(shown(advice), advice);
    }

    #[test]
    fn width_is_measured_in_terminal_columns() {
        assert_eq!(
            wrapped("日本語 日本語 abc", 10),
            "日本語\n    日本語\n    abc\n"
        );
        assert_eq!(
            to_width("e\u{301}e\u{301} ab cd", 5),
            ["e\u{301}e\u{301} ab", "cd"]
        );
        assert_eq!(
            message("\x1b[31merror:\x1b[0m two words", 16),
            "\x1b[31merror:\x1b[0m two words"
        );
    }

    #[test]
    fn flags_and_paths_are_not_broken() {
        assert_eq!(
            wrapped("  --consistency-models, a/b-c", 8),
            "  --consistency-models,\n    a/b-c\n"
        );
    }

    #[test]
    fn a_flag_stays_with_its_value() {
        let text = "it is 0.59 (--fit-range 300..800).";
        let expected = "it is 0.59\n    (--fit-range 300..800).";
        assert_eq!(message(text, 25), expected);
        assert_eq!(wrapped(text, 25), format!("{expected}\n"));
    }

    #[test]
    fn a_number_stays_with_its_unit() {
        for quantity in ["1212 ms", "0.482 s,", "(95 %)", "4.16 msgs/op.", "34 MB;"] {
            let text = format!("about {quantity} more");
            let indented = format!("about\n    {quantity}\n    more");

            assert_eq!(to_width(&text, 1), ["about", quantity, "more"]);
            assert_eq!(lines(&text, |_, _| false), ["about", quantity, "more"]);
            assert_eq!(message(&text, 5), indented);
            assert_eq!(wrapped(&text, 5), indented + "\n");
        }
        assert_eq!(to_width("5 sweeps  in ms", 1), ["5", "sweeps", "in", "ms"]);
    }

    fn of_eight(text: &str) -> Vec<String> {
        lines(text, |_, line| line.len() <= 8)
    }

    #[test]
    fn lines_break_at_spaces_and_long_words_do_not() {
        assert_eq!(of_eight("one two three four"), ["one two", "three", "four"]);
        assert_eq!(of_eight("  indented far"), ["  indented", "far"]);
        assert_eq!(
            of_eight("much-too-long to break"),
            ["much-too-long", "to break"]
        );
        assert_eq!(of_eight(""), [""]);
    }
}
