//! Parses a `results.edn` with the crate `edn-rs`, after a preprocessing pass called the guard.
//!
//! On some input `edn-rs` 0.19 returns wrong data, panics or overflows the stack. The guard checks the text in
//! one pass and rewrites it into the subset of EDN that `edn-rs` parses correctly.
//!
//! | input | `edn-rs` alone | the guard |
//! |---|---|---|
//! | `#tag{…}` without a space | takes the first key for part of the tag | drops tags |
//! | `##NaN`, `##Inf`, `##-Inf` | swallows the next element | writes `#float "NaN"`; refuses other `##` forms |
//! | `1N`, `1.5M` | fails | drops the suffix |
//! | integers beyond 64 bits | rounds them | writes `#integer "…"` |
//! | maps and sets | sorts them, and turns keys into strings | writes `#map […]` and `#set […]` |
//! | `\b`, `\f`, `\u0041` in strings | fails | decodes them |
//! | long runs of blanks or comments | overflows the stack | writes one space |
//! | deep nesting | overflows the stack | refuses more than [`MAX_DEPTH`] levels |
//! | characters (`\a`) | takes quadratic time | refuses them |
//! | non-ASCII characters in numbers | panics | refuses them |
//! | unbalanced brackets, a duplicate key, a second value | names no line, or accepts them | refuses them |
//!
//! The values and errors are those of [`bench_harness::edn::parse`], the faster reader that histories use.

use std::thread;

use bench_harness::edn::{ReadError, Value};
use edn_rs::Edn;
use rustc_hash::FxHashSet;

/// The maximum nesting depth. It is this high because results can quote a node's reply, whose JSON may be
/// nested 1,000 levels deep.
const MAX_DEPTH: usize = 1_020;

/// Stack size for the recursion of `edn-rs`: enough for [`MAX_DEPTH`] levels in an unoptimized build.
const STACK_BYTES: usize = 32 << 20;

/// An error quotes at most this much of a token.
const MAX_SHOWN_CHARS: usize = 40;

/// The guard's replacement for the opening brace of a map.
const MAP: &str = "#map [";

/// Parses the single EDN value in `text`.
///
/// # Errors
/// If the guard refuses the text. The error is then a [`ReadError`], with line and column.
pub fn parse(text: &str) -> anyhow::Result<Value> {
    let guarded = Guard::new(text).rewrite()?;

    // A thread of its own has a stack of known size, and contains a panic.
    let parser = thread::Builder::new()
        .stack_size(STACK_BYTES)
        .spawn(move || to_value(guarded.parse::<Edn>().map_err(anyhow::Error::msg)?))?;
    parser
        .join()
        .unwrap_or_else(|_| anyhow::bail!("edn-rs panicked"))
}

/// Parses a `results.edn`. Under `:exceptions`, Maelstrom quotes a node's reply with each key as a keyword, which is no EDN
/// if a key has a blank or a bracket. No figure is in that entry, so it is then left out.
///
/// # Errors
/// As for [`parse`].
pub fn parse_results(text: &str) -> anyhow::Result<Value> {
    let without_exceptions = || {
        let (before, rest) = text.split_once("\n :exceptions ")?;
        parse(&format!("{before}{}", &rest[rest.find("\n :")?..])).ok()
    };
    parse(text).or_else(|error| without_exceptions().ok_or(error))
}

/// Parses the value with which `text` begins, and returns the text after it too.
pub(super) fn parse_first(text: &str) -> anyhow::Result<(Value, &str)> {
    let mut guard = Guard::new(text);
    guard.rewrite_value()?;
    let (first, rest) = text.split_at(guard.position);
    Ok((parse(first)?, rest))
}

/// Converts the output of `edn-rs`, and resolves the tags that the guard wrote.
fn to_value(edn: Edn) -> anyhow::Result<Value> {
    Ok(match edn {
        Edn::Nil => Value::Nil,
        Edn::Bool(value) => Value::Bool(value),
        Edn::Int(int) => Value::Int(int),
        Edn::UInt(int) => Value::Int(int.try_into()?),
        Edn::Double(_) => Value::Float(edn.to_float().unwrap_or(f64::NAN)),
        Edn::Rational(text) => Value::Number(text),
        Edn::Str(text) => Value::Str(text),
        Edn::Key(key) => Value::Keyword(key[1..].to_owned().into()),
        Edn::Symbol(name) => Value::Symbol(name),
        Edn::List(items) => Value::List(to_values(items.to_vec())?),
        Edn::Vector(items) => Value::Vector(to_values(items.to_vec())?),
        Edn::Tagged(tag, inner) => match (tag.as_str(), to_value(*inner)?) {
            ("float", Value::Str(name)) => Value::Float(name.parse()?),
            ("integer", Value::Str(digits)) => Value::Number(digits),
            ("set", Value::Vector(items)) => Value::Set(items),
            ("map", Value::Vector(items)) => {
                let mut items = items.into_iter();
                Value::Map(std::iter::from_fn(|| items.next().zip(items.next())).collect())
            }
            _ => anyhow::bail!("edn-rs returned the unexpected tag #{tag}"),
        },
        other => anyhow::bail!("edn-rs returned the unexpected value {other:?}"),
    })
}

fn to_values(items: Vec<Edn>) -> anyhow::Result<Vec<Value>> {
    items.into_iter().map(to_value).collect()
}

/// The state of the lexical pass. All positions are byte offsets into `text`.
struct Guard<'a> {
    text: &'a str,
    position: usize,
    /// The collections that enclose `position`, outermost first.
    open: Vec<Collection<'a>>,
    output: String,
}

/// A collection whose closing bracket has not been reached.
struct Collection<'a> {
    /// The position of the opening bracket.
    bracket: usize,
    /// The position at which the collection begins, including its tags.
    start: usize,
    close: char,
    len: usize,
    /// The source text of the keys so far. `None` unless the collection is a map.
    keys: Option<FxHashSet<&'a str>>,
}

impl<'a> Guard<'a> {
    fn new(text: &'a str) -> Guard<'a> {
        Guard {
            text,
            position: 0,
            open: Vec::new(),
            output: String::with_capacity(text.len()),
        }
    }

    /// Rewrites the whole text into the form that is passed to `edn-rs`, with exactly one space after each
    /// value.
    fn rewrite(mut self) -> Result<String, ReadError> {
        self.rewrite_value()?;
        match self.peek() {
            None => Ok(self.output),
            Some(_) => Err(self.error(self.position, "a second value where the text should end")),
        }
    }

    fn rewrite_value(&mut self) -> Result<(), ReadError> {
        loop {
            let Some(start) = self.step()? else { continue };
            self.output.push(' ');
            let Some(parent) = self.open.last_mut() else {
                return Ok(());
            };

            let source = &self.text[start..self.position];
            parent.len += 1;
            // In a map, keys and values take turns.
            let is_key = parent.len % 2 == 1;
            if is_key
                && let Some(keys) = &mut parent.keys
                && !keys.insert(source)
            {
                return Err(self.error(
                    start,
                    format!("the key {source} for the second time in one map"),
                ));
            }
        }
    }

    /// Rewrites the next bracket or scalar. If that completes a value, returns the value's start position.
    fn step(&mut self) -> Result<Option<usize>, ReadError> {
        // The value starts after the blanks, and before its tags.
        self.peek();
        let start = self.position;
        self.skip_tags()?;

        match self.peek() {
            None => return Err(self.unexpected_end()),
            Some(b'(') => return self.open(start, "(", ')').map(|()| None),
            Some(b'[') => return self.open(start, "[", ']').map(|()| None),
            Some(b'{') => return self.open(start, MAP, '}').map(|()| None),
            Some(b'#') if self.rest().starts_with("#{") => {
                self.position += 1;
                return self.open(start, "#set [", '}').map(|()| None);
            }
            Some(byte @ (b')' | b']' | b'}')) => return self.close(char::from(byte)).map(Some),
            Some(b'#') if !self.rest().starts_with("##") => {
                return Err(self.error(self.position, "a '#' form that Maelstrom does not write"));
            }
            Some(b'\\') => {
                return Err(
                    self.error(self.position, "a character, which Maelstrom does not write")
                );
            }
            Some(b'"') => self.string()?,
            Some(_) => self.token()?,
        }
        Ok(Some(start))
    }

    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    /// Skips blanks and comments, and returns the next byte without consuming it.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.position)? {
                ..=b' ' | b',' => self.position += 1,
                b';' => self.position += self.rest().find('\n').unwrap_or(self.rest().len()),
                byte => return Some(byte),
            }
        }
    }

    fn take_token(&mut self) -> &'a str {
        let rest = self.rest();
        let token = &rest[..rest.bytes().position(is_delimiter).unwrap_or(rest.len())];
        self.position += token.len();
        token
    }

    fn skip_tags(&mut self) -> Result<(), ReadError> {
        while self.peek() == Some(b'#') && self.rest()[1..].starts_with(char::is_alphabetic) {
            let tag = self.position;
            self.take_token();

            match self.peek() {
                None => return Err(self.error(tag, "a tag without a value; the text is cut off")),
                Some(b')' | b']' | b'}') => {
                    return Err(self.error(self.position, "a tag without a value"));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    fn open(&mut self, start: usize, opening: &str, close: char) -> Result<(), ReadError> {
        if self.open.len() >= MAX_DEPTH {
            return Err(self.error(self.position, format!("nested more than {MAX_DEPTH} deep")));
        }

        let keys = if opening == MAP {
            Some(FxHashSet::default())
        } else {
            None
        };
        self.open.push(Collection {
            bracket: self.position,
            start,
            close,
            len: 0,
            keys,
        });
        self.output.push_str(opening);
        self.position += 1;
        Ok(())
    }

    /// Closes the innermost collection, and returns its start position.
    fn close(&mut self, bracket: char) -> Result<usize, ReadError> {
        let problem = match self.open.pop() {
            None => format!("'{bracket}' closes nothing"),
            Some(Collection { close, .. }) if close != bracket => {
                format!("'{bracket}' where '{close}' should close")
            }
            Some(Collection {
                keys: Some(_), len, ..
            }) if len % 2 == 1 => "a map with a key that has no value".to_owned(),
            Some(Collection { start, .. }) => {
                self.output.push(if bracket == ')' { ')' } else { ']' });
                self.position += 1;
                return Ok(start);
            }
        };
        Err(self.error(self.position, problem))
    }

    /// Copies a string, and decodes the escapes that `edn-rs` does not know.
    fn string(&mut self) -> Result<(), ReadError> {
        let quote = self.position;
        let mut chars = self.rest()[1..].chars();
        self.output.push('"');

        while let Some(next) = chars.next() {
            let end = self.text.len() - chars.as_str().len();
            if next != '\\' {
                self.output.push(next);
                if next == '"' {
                    self.position = end;
                    return Ok(());
                }
                continue;
            }

            let Some(escape) = chars.next() else { break };
            let decoded = match escape {
                't' | 'r' | 'n' | '\\' | '"' => {
                    self.output.extend(['\\', escape]);
                    continue;
                }
                'b' => Some('\u{8}'),
                'f' => Some('\u{c}'),
                'u' => unicode_escape(&mut chars),
                _ => None,
            };
            match decoded {
                Some(special @ ('\\' | '"')) => self.output.extend(['\\', special]),
                Some(plain) => self.output.push(plain),
                None => {
                    return Err(self.error(
                        end - 1,
                        format!("\"\\{escape}\" is not an escape in a string"),
                    ));
                }
            }
        }

        Err(self.error(quote, "a string that never ends; the text is cut off"))
    }

    /// Copies a number, a keyword or a symbol.
    fn token(&mut self) -> Result<(), ReadError> {
        let start = self.position;
        let token = self.take_token();
        let number = token.trim_suffix(['N', 'M']);
        let unsigned = number.trim_prefix(['+', '-']);
        let is_number = unsigned.starts_with(|c: char| c.is_ascii_digit());

        match token {
            "##NaN" | "##Inf" | "##-Inf" => self.output.extend(["#float \"", &token[2..], "\""]),
            _ if number.parse::<i64>().is_ok() => self.output.push_str(number),
            _ if is_digits(unsigned) => {
                self.output
                    .extend(["#integer \"", number.trim_start_matches('+'), "\""]);
            }
            _ if is_number && (is_ratio(unsigned) || number.parse::<f64>().is_ok()) => {
                self.output.push_str(number)
            }
            _ if !is_number && is_keyword_or_symbol(token) => self.output.push_str(token),
            _ => {
                let shown: String = token.chars().take(MAX_SHOWN_CHARS).collect();
                return Err(self.error(start, format!("{shown:?} is not an EDN value")));
            }
        }
        Ok(())
    }

    fn unexpected_end(&self) -> ReadError {
        match self.open.last() {
            None => self.error(self.position, "no value at all; the text is empty"),
            Some(Collection { bracket, close, .. }) => self.error(
                *bracket,
                format!("opened here and never closed by '{close}'; the text is cut off"),
            ),
        }
    }

    fn error(&self, position: usize, problem: impl Into<String>) -> ReadError {
        let before = &self.text[..position];
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        ReadError {
            line: before.matches('\n').count() + 1,
            column,
            problem: problem.into(),
        }
    }
}

/// Reads the four hexadecimal digits that follow `\u`.
fn unicode_escape(chars: &mut impl Iterator<Item = char>) -> Option<char> {
    const DIGITS: usize = 4;
    const RADIX: u32 = 16;

    let mut code = 0;
    for _ in 0..DIGITS {
        code = code * RADIX + chars.next()?.to_digit(RADIX)?;
    }
    char::from_u32(code)
}

fn is_delimiter(byte: u8) -> bool {
    byte <= b' ' || b",\";\\()[]{}".contains(&byte)
}

fn is_ratio(text: &str) -> bool {
    text.split_once('/')
        .is_some_and(|(numerator, denominator)| is_digits(numerator) && is_digits(denominator))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether `token` is a valid keyword or symbol. Symbols must be ASCII. Keywords need not be, because
/// Maelstrom turns any JSON key into a keyword.
fn is_keyword_or_symbol(token: &str) -> bool {
    let keyword = token.strip_prefix(':');
    let name = keyword.unwrap_or(token);
    let is_allowed = if keyword.is_some() {
        is_keyword_char
    } else {
        is_symbol_char
    };
    !name.is_empty() && !name.starts_with(['#', ':']) && name.chars().all(is_allowed)
}

fn is_symbol_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-?_!.*+$%&=<>/:#'|".contains(c)
}

fn is_keyword_char(c: char) -> bool {
    is_symbol_char(c) || "@^~`".contains(c) || (!c.is_ascii() && !c.is_whitespace())
}

#[cfg(test)]
mod tests;
