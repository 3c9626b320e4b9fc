//! Splits source code of any language into tokens. This is no parser: the experiment checks what is guessed from them.

use std::ops::Range;
use std::path::Path;

use bench_runner::program;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    Go,
    Rust,
    Python,
    JavaScript,
    /// Another language, whose `sleep` takes seconds if the flag is set, and its line comment.
    Other(bool, &'static str),
}

impl Language {
    pub(crate) fn from_path(path: &Path) -> Option<Language> {
        Some(match path.extension()?.to_str()? {
            "go" => Language::Go,
            "rs" => Language::Rust,
            "py" => Language::Python,
            "js" | "mjs" | "cjs" | "ts" | "mts" => Language::JavaScript,
            "c" | "h" | "cc" | "cpp" | "cxx" | "hpp" | "swift" => Language::Other(true, "//"),
            "java" | "kt" | "scala" | "cs" | "fs" | "zig" | "dart" | "gleam" | "ml" => {
                Language::Other(false, "//")
            }
            "rb" | "cr" | "jl" | "pl" | "sh" => Language::Other(true, "#"),
            "ex" | "exs" | "nim" => Language::Other(false, "#"),
            "erl" | "hrl" => Language::Other(false, "%"),
            "clj" => Language::Other(false, ";"),
            "hs" | "lua" => Language::Other(false, "--"),
            _ => return None,
        })
    }

    /// Returns the language of a file that begins with `head`: by its extension, or else by its `#!` line.
    pub(crate) fn of(path: &Path, head: &[u8]) -> Option<Language> {
        Language::from_path(path).or_else(|| {
            let line = program::shebang(head)?;
            let has = |names: &[&str]| names.iter().any(|name| line.contains(name));
            Some(match () {
                () if has(&["python", "pypy", "uv run"]) => Language::Python,
                () if has(&["node", "deno", "bun", "tsx"]) => Language::JavaScript,
                () => Language::Other(true, "#"),
            })
        })
    }

    fn line_comment(self) -> &'static str {
        match self {
            Language::Python => "#",
            Language::Other(_, comment) => comment,
            _ => "//",
        }
    }

    pub(crate) fn is_script(self) -> bool {
        matches!(self, Language::Python | Language::JavaScript)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    Name,
    Number(f64),
    /// A unit of Go's package `time`, in milliseconds.
    Unit(f64),
    Text,
    Symbol,
}

#[derive(Clone, Debug)]
pub(crate) struct Token<'a> {
    pub(crate) kind: Kind,
    pub(crate) text: &'a str,
    pub(crate) span: Range<usize>,
    /// Starts at 1.
    pub(crate) line: usize,
}

const GO_UNITS: [(&str, f64); 5] = [
    ("time.Nanosecond", 1e-6),
    ("time.Microsecond", 1e-3),
    ("time.Millisecond", 1.0),
    ("time.Second", 1e3),
    ("time.Minute", 6e4),
];
const SYMBOLS: [&str; 16] = [
    ":=", "==", "!=", "<=", ">=", "=>", "->", "::", "||", "??", "+=", "-=", "*=", "/=", "**", "..",
];

/// Returns the tokens of `code`, without comments and without Rust's test module.
pub(crate) fn tokens(code: &str, language: Language) -> Vec<Token<'_>> {
    let (mut tokens, mut at, mut line) = (Vec::new(), 0, 1);
    while at < code.len() {
        let rest = &code[at..];
        let after_attribute = rest.strip_prefix("#[cfg(test)]").map(str::trim_start);
        if after_attribute
            .and_then(|item| item.lines().next())
            .is_some_and(|item| item.starts_with("mod ") && item.contains('{'))
        {
            break;
        }
        let (kind, length) = next(rest, language);
        let text = &rest[..length];
        tokens.extend(kind.map(|kind| Token {
            kind,
            text,
            span: at..at + length,
            line,
        }));
        line += text.matches('\n').count();
        at += length;
    }
    tokens
}

fn is_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_' || letter == '$'
}

/// Returns the kind and the length of the token with which `rest` begins. Space and comments have no kind.
fn next(rest: &str, language: Language) -> (Option<Kind>, usize) {
    let first = rest.chars().next().expect("the rest is not empty");
    let until = |is_end: fn(char) -> bool| rest.find(is_end).unwrap_or(rest.len());
    let is_unit = |name: &str| {
        rest.strip_prefix(name)
            .is_some_and(|after| !after.starts_with(is_word))
    };
    if first.is_whitespace() {
        (None, until(|letter| !letter.is_whitespace()))
    } else if rest.starts_with(language.line_comment()) {
        (None, until(|letter| letter == '\n'))
    } else if language.line_comment() == "//" && rest.starts_with("/*") {
        (None, rest.find("*/").map_or(rest.len(), |end| end + 2))
    } else if let Some(length) = string(rest, language) {
        (Some(Kind::Text), length)
    } else if rest
        .strip_prefix('.')
        .unwrap_or(rest)
        .starts_with(|letter: char| letter.is_ascii_digit())
    {
        number(rest)
    } else if let Some((name, ms)) = GO_UNITS
        .iter()
        .find(|(name, _)| language == Language::Go && is_unit(name))
    {
        (Some(Kind::Unit(*ms)), name.len())
    } else if is_word(first) {
        (Some(Kind::Name), until(|letter| !is_word(letter)))
    } else {
        (
            Some(Kind::Symbol),
            SYMBOLS
                .iter()
                .find(|symbol| rest.starts_with(**symbol))
                .map_or(first.len_utf8(), |symbol| symbol.len()),
        )
    }
}

/// Returns the length of the string with which `rest` begins. A quote that its line does not close begins none.
fn string(rest: &str, language: Language) -> Option<usize> {
    let quote = ["\"\"\"", "'''", "\"", "'", "`"]
        .into_iter()
        .find(|quote| rest.starts_with(quote))?;
    let is_multiline =
        quote.len() == 3 || quote == "`" || quote == "\"" && language == Language::Rust;
    let mut letters = rest.char_indices().skip(quote.len());
    while let Some((at, letter)) = letters.next() {
        if rest[at..].starts_with(quote) {
            // In Rust, two lifetimes are no string.
            let is_lifetime =
                language == Language::Rust && quote == "'" && at > 2 && !rest.starts_with("'\\");
            return (!is_lifetime).then_some(at + quote.len());
        }
        match letter {
            '\\' if quote != "`" => drop(letters.next()),
            '\n' if !is_multiline => return None,
            _ => {}
        }
    }
    None
}

fn number(rest: &str) -> (Option<Kind>, usize) {
    let bytes = rest.as_bytes();
    let goes_on = |at: usize| match bytes[at] {
        // Neither a range nor a method.
        b'.' => bytes
            .get(at + 1)
            .is_none_or(|next| *next != b'.' && !next.is_ascii_alphabetic()),
        b'-' | b'+' => matches!(bytes[at - 1], b'e' | b'E'),
        byte => byte.is_ascii_alphanumeric() || byte == b'_',
    };
    let length = (1..bytes.len())
        .find(|&at| !goes_on(at))
        .unwrap_or(bytes.len());
    let value = split_suffix(&rest[..length]).0.replace('_', "").parse();
    (Some(value.map_or(Kind::Name, Kind::Number)), length)
}

/// Splits a literal such as `200_u64` into its number and its suffix.
pub(crate) fn split_suffix(literal: &str) -> (&str, &str) {
    let suffix =
        literal.find(|letter: char| letter.is_ascii_alphabetic() && !matches!(letter, 'e' | 'E'));
    literal.split_at(suffix.unwrap_or(literal.len()))
}

/// Returns text with the same offsets as `bytes`, whatever their encoding.
pub(crate) fn searchable(bytes: &[u8]) -> String {
    bytes
        .iter()
        .map(|byte| {
            if byte.is_ascii() {
                char::from(*byte)
            } else {
                '_'
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(code: &str, language: Language) -> Vec<&str> {
        tokens(code, language)
            .iter()
            .map(|token| token.text)
            .collect()
    }

    #[test]
    fn comments_and_strings_hide_their_numbers() {
        assert_eq!(
            texts("a = 1 # sleep(2)\n'''\n3'''", Language::Python),
            ["a", "=", "1", "'''\n3'''"]
        );
        assert_eq!(
            texts("x /* 1 */ := `\\` // 2", Language::Go),
            ["x", ":=", "`\\`"]
        );
        assert_eq!(
            texts("<'a, 5, 'b>", Language::Rust),
            ["<", "'", "a", ",", "5", ",", "'", "b", ">"]
        );
        assert_eq!(
            texts("0..5; 1.max(1e-1)", Language::Rust),
            ["0", "..", "5", ";", "1", ".", "max", "(", "1e-1", ")"]
        );
    }
}
