//! A recursive-descent parser for the subset of EDN that Maelstrom writes. Any other input is an error, which
//! is reported with its line and column.

use rustc_hash::FxHashSet;

use super::Value;

/// The maximum nesting depth. It exceeds 1,000 because a history includes the nodes' replies, whose JSON may
/// be nested 1,000 levels deep.
const MAX_DEPTH: usize = 1_020;

/// A syntax error and its position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {problem}")]
pub struct ReadError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1.
    pub column: usize,
    /// A description of the error.
    pub problem: String,
}

/// Reads the one EDN value that `text` holds. Drops tags: `#jepsen.history.Op{…}` reads as its map.
///
/// # Errors
/// If `text` is empty, holds more than one value, is cut off, or uses forms that Maelstrom never writes
/// (characters, `#_`, metadata, a map with a key twice).
pub fn parse(text: &str) -> Result<Value, ReadError> {
    let mut reader = Reader { text, position: 0 };
    let value = reader.value(0)?;
    match reader.peek() {
        None => Ok(value),
        Some(_) => Err(reader.error(reader.position, "a second value where the text should end")),
    }
}

struct Reader<'a> {
    text: &'a str,
    /// The byte offset of the next unread character.
    position: usize,
}

/// A collection whose closing bracket has not been reached.
#[derive(Clone, Copy)]
struct Collection {
    /// The byte offset of the opening bracket.
    at: usize,
    close: u8,
    depth: usize,
}

impl<'a> Reader<'a> {
    /// Skips blanks and comments. Returns the first byte after them.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.position)? {
                ..=b' ' | b',' => self.position += 1,
                b';' => {
                    let rest = &self.text[self.position..];
                    self.position += rest.find('\n').unwrap_or(rest.len());
                }
                byte => return Some(byte),
            }
        }
    }

    fn error(&self, at: usize, problem: impl Into<String>) -> ReadError {
        let before = &self.text[..at];
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        ReadError {
            line: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
            problem: problem.into(),
        }
    }

    /// Reads the next value. `depth` counts the enclosing collections and tags.
    fn value(&mut self, depth: usize) -> Result<Value, ReadError> {
        let byte = self.peek();
        match byte {
            None => Err(self.error(self.position, "no value at all; the text is empty")),
            Some(b'(') => self.items(b')', depth).map(Value::List),
            Some(b'[') => self.items(b']', depth).map(Value::Vector),
            Some(b'{') => self.map(depth),
            Some(b'#') => self.dispatch(depth),
            Some(b'"') => self.string(),
            Some(b'\\') => {
                Err(self.error(self.position, "a character, which Maelstrom does not write"))
            }
            Some(byte @ (b')' | b']' | b'}')) => Err(self.error(
                self.position,
                format!("'{}' closes nothing", char::from(byte)),
            )),
            Some(_) => self.token(),
        }
    }

    fn open(&mut self, close: u8, depth: usize) -> Result<Collection, ReadError> {
        let at = self.position;
        if depth >= MAX_DEPTH {
            return Err(self.error(at, format!("nested more than {MAX_DEPTH} deep")));
        }
        self.position += 1;
        Ok(Collection { at, close, depth })
    }

    /// Reads the next element of a collection, or consumes the closing bracket and returns `None`.
    fn next(&mut self, open: Collection) -> Result<Option<Value>, ReadError> {
        let close = char::from(open.close);
        match self.peek() {
            None => {
                let problem =
                    format!("opened here and never closed by '{close}'; the text is cut off");
                Err(self.error(open.at, problem))
            }
            Some(byte) if byte == open.close => {
                self.position += 1;
                Ok(None)
            }
            Some(byte @ (b')' | b']' | b'}')) => {
                let problem = format!("'{}' where '{close}' should close", char::from(byte));
                Err(self.error(self.position, problem))
            }
            Some(_) => self.value(open.depth + 1).map(Some),
        }
    }

    fn items(&mut self, close: u8, depth: usize) -> Result<Vec<Value>, ReadError> {
        let (open, mut items) = (self.open(close, depth)?, Vec::new());
        while let Some(item) = self.next(open)? {
            items.push(item);
            items.extend(std::iter::from_fn(|| self.small_number()));
        }
        Ok(items)
    }

    /// Reads a space and a number of up to nine digits that another space follows. Most of a history is such numbers.
    fn small_number(&mut self) -> Option<Value> {
        let rest = self
            .text
            .as_bytes()
            .get(self.position..)?
            .strip_prefix(b" ")?;
        let length = rest
            .iter()
            .take(10)
            .position(|byte| !byte.is_ascii_digit())?;
        let (digits @ [b'1'..=b'9', ..], [b' ', ..]) = rest.split_at(length) else {
            return None;
        };
        self.position += 1 + length;
        Some(Value::Int(digits.iter().fold(0, |number, digit| {
            10 * number + i64::from(digit - b'0')
        })))
    }

    fn map(&mut self, depth: usize) -> Result<Value, ReadError> {
        let open = self.open(b'}', depth)?;
        let (mut entries, mut keys) = (Vec::new(), FxHashSet::default());
        loop {
            self.peek();
            let at = self.position;
            let Some(key) = self.next(open)? else {
                return Ok(Value::Map(entries));
            };
            let text = &self.text[at..self.position];
            if !keys.insert(text) {
                return Err(
                    self.error(at, format!("the key {text} for the second time in one map"))
                );
            }
            let value = self.next(open)?;
            let lacks_value =
                || self.error(self.position - 1, "a map with a key that has no value");
            entries.push((key, value.ok_or_else(lacks_value)?));
        }
    }

    /// Reads the form after a `#`: a set, a symbolic float such as `##Inf`, or a tagged value.
    fn dispatch(&mut self, depth: usize) -> Result<Value, ReadError> {
        // Tags count towards the depth limit, so that a long chain of tags cannot overflow the stack.
        let at = self.open(b'}', depth)?.at;
        let rest = &self.text[self.position..];
        if rest.starts_with('{') {
            return self.items(b'}', depth).map(Value::Set);
        }
        if rest.starts_with('#') {
            self.position = at;
            return self.atom(at + 1 + token_length(rest), |name| {
                Some(Value::Float(match name {
                    "##Inf" => f64::INFINITY,
                    "##-Inf" => f64::NEG_INFINITY,
                    "##NaN" => f64::NAN,
                    _ => return None,
                }))
            });
        }
        if !rest.starts_with(char::is_alphabetic) {
            return Err(self.error(at, "a '#' form that Maelstrom does not write"));
        }
        self.position += token_length(rest);
        match self.peek() {
            None => Err(self.error(at, "a tag without a value; the text is cut off")),
            Some(b')' | b']' | b'}') => Err(self.error(self.position, "a tag without a value")),
            Some(_) => self.value(depth + 1),
        }
    }

    fn string(&mut self) -> Result<Value, ReadError> {
        let at = self.position;
        let (mut text, mut from) = (String::new(), at + 1);
        while let Some(length) = memchr::memchr2(b'"', b'\\', &self.text.as_bytes()[from..]) {
            let end = from + length;
            text.push_str(&self.text[from..end]);
            if self.text.as_bytes()[end] == b'"' {
                self.position = end + 1;
                return Ok(Value::Str(text));
            }
            let Some(escape) = self.text[end + 1..].chars().next() else {
                break;
            };
            let (character, length) = unescape(&self.text[end + 1..]).ok_or_else(|| {
                self.error(end, format!("\"\\{escape}\" is not an escape in a string"))
            })?;
            text.push(character);
            from = end + 1 + length;
        }
        Err(self.error(at, "a string that never ends; the text is cut off"))
    }

    fn token(&mut self) -> Result<Value, ReadError> {
        self.atom(
            self.position + token_length(&self.text[self.position..]),
            parse_token,
        )
    }

    /// Consumes the text up to the byte offset `end`, and converts it with `value`.
    fn atom(
        &mut self,
        end: usize,
        value: impl Fn(&str) -> Option<Value>,
    ) -> Result<Value, ReadError> {
        let text = &self.text[self.position..end];
        let Some(value) = value(text) else {
            let shown: String = text.chars().take(40).collect();
            return Err(self.error(self.position, format!("{shown:?} is not an EDN value")));
        };
        self.position = end;
        Ok(value)
    }
}

/// Decodes the string escape that follows a backslash. Returns the character and the bytes consumed.
fn unescape(text: &str) -> Option<(char, usize)> {
    let simple = match text.chars().next()? {
        literal @ ('"' | '\\') => literal,
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'f' => '\u{c}',
        'b' => '\u{8}',
        'u' => {
            let digits = text
                .get(1..5)
                .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
            return Some((char::from_u32(u32::from_str_radix(digits, 16).ok()?)?, 5));
        }
        _ => return None,
    };
    Some((simple, 1))
}

/// Returns the length in bytes of the token at the start of `text`.
fn token_length(text: &str) -> usize {
    let ends = |&byte: &u8| {
        matches!(byte, 0..=b' ' | b',' | b'"' | b';' | b'\\') || b"()[]{}".contains(&byte)
    };
    text.as_bytes().iter().position(ends).unwrap_or(text.len())
}

/// Parses a number, a keyword, a symbol, `nil` or a boolean.
fn parse_token(token: &str) -> Option<Value> {
    let unsigned = token.trim_prefix(['+', '-']);
    if unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        return parse_number(token);
    }
    let keyword = token.strip_prefix(':');
    let name = keyword.unwrap_or(token);
    let is_symbolic = |c: char| {
        // Maelstrom turns any JSON key into a keyword, so keywords need not be ASCII.
        let is_letter =
            c.is_ascii_alphanumeric() || !c.is_ascii() && !c.is_whitespace() && keyword.is_some();
        is_letter || "-?_!.*+$%&=<>/:#'|".contains(c) || keyword.is_some() && "@^~`".contains(c)
    };
    if name.is_empty() || name.starts_with(['#', ':']) || !name.chars().all(is_symbolic) {
        return None;
    }
    Some(match token {
        _ if keyword.is_some() => Value::Keyword(name.to_owned().into()),
        "nil" => Value::Nil,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        _ => Value::Symbol(name.to_owned()),
    })
}

/// Parses an integer, a ratio or a decimal number, with an optional `N` or `M` suffix.
fn parse_number(token: &str) -> Option<Value> {
    if let Ok(int) = token.parse() {
        return Some(Value::Int(int));
    }
    let number = token.trim_suffix(['N', 'M']).trim_prefix('+');
    let unsigned = number.trim_prefix('-');
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if digits(unsigned)
        || unsigned
            .split_once('/')
            .is_some_and(|(above, below)| digits(above) && digits(below))
    {
        return Some(
            number
                .parse()
                .map_or_else(|_| Value::Number(number.to_owned()), Value::Int),
        );
    }
    number.parse().ok().map(Value::Float)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(text: &str) -> String {
        parse(text).expect_err(text).to_string()
    }

    #[test]
    fn a_tag_without_a_space_swallows_nothing() {
        let text = "{:workload {:valid? false, :op #jepsen.history.Op{:index 1, :f :x}, :n 2}, :valid? false}";
        let edn = parse(text).unwrap();
        assert_eq!(edn.get(":valid?"), Some(&Value::Bool(false)));
        assert_eq!(edn.at(&[":workload", ":n"]), Some(&Value::Int(2)));
        assert_eq!(
            edn.at(&[":workload", ":op", ":index"]),
            Some(&Value::Int(1))
        );
    }

    #[test]
    fn numbers_keep_their_values() {
        use Value::{Float, Int};
        let expected = [
            Int(1),
            Float(1.5),
            Int(-2),
            Int(3),
            Float(4.25),
            Float(1000.0),
        ];
        assert_eq!(
            parse("[1N 1.5M -2 +3 4.25 1e3]").unwrap(),
            Value::Vector(expected.into())
        );
        let large = Value::Number(u64::MAX.to_string());
        assert_eq!(parse(&u64::MAX.to_string()).unwrap(), large);
        assert_eq!(parse("-1/3").unwrap(), Value::Number("-1/3".to_owned()));
    }

    #[test]
    fn brackets_in_strings_and_comments_do_not_count() {
        let edn = parse("{:a \"}] #x{ ; \\\" \" ; } \n, :b 1}").unwrap();
        assert_eq!(edn.get(":b"), Some(&Value::Int(1)));
    }

    #[test]
    fn broken_text_is_refused_with_its_place() {
        assert_eq!(
            problem(""),
            "line 1, column 1: no value at all; the text is empty"
        );
        assert_eq!(
            problem("{:a 1\n :b [2"),
            "line 2, column 5: opened here and never closed by ']'; the text is cut off"
        );
        assert_eq!(
            problem("{:a 1)"),
            "line 1, column 6: ')' where '}' should close"
        );
        assert_eq!(
            problem("{:a}"),
            "line 1, column 4: a map with a key that has no value"
        );
        assert_eq!(
            problem("{:a 1, :a 2}"),
            "line 1, column 8: the key :a for the second time in one map"
        );
        assert_eq!(
            problem("{} {}"),
            "line 1, column 4: a second value where the text should end"
        );
        assert_eq!(
            problem("[#_x 1]"),
            "line 1, column 2: a '#' form that Maelstrom does not write"
        );
        assert_eq!(
            problem("[##Nan]"),
            "line 1, column 2: \"##Nan\" is not an EDN value"
        );
        assert_eq!(
            problem(r#""a\q""#),
            r#"line 1, column 3: "\q" is not an escape in a string"#
        );
        assert_eq!(
            problem("[\\a]"),
            "line 1, column 2: a character, which Maelstrom does not write"
        );
        assert_eq!(
            problem("[1Kr5]"),
            "line 1, column 2: \"1Kr5\" is not an EDN value"
        );
        assert_eq!(
            problem("\"abc"),
            "line 1, column 1: a string that never ends; the text is cut off"
        );
        assert!(problem(&"[".repeat(2_000)).contains("nested more than"));
    }

    #[test]
    fn long_runs_of_blanks_and_comments_do_no_harm() {
        let text = format!(
            "{}{}{{:a{}1}}",
            " ".repeat(100_000),
            "; x\n".repeat(20_000),
            "\n".repeat(100_000)
        );
        assert_eq!(parse(&text).unwrap().get(":a"), Some(&Value::Int(1)));
    }

    #[test]
    fn values_print_as_they_were_written() {
        for text in [
            r#"{:b 1, "é\"\n" [nil true], 0.5 (x/y :k), #{2 1} 3, {} 4}"#,
            "[1.0 -1.0E-5 1.2345678E7 1/2]",
            r#"{:größe "\f\b", :@x ##Inf, :語 [##-Inf ##NaN]}"#,
        ] {
            assert_eq!(parse(text).unwrap().to_string(), text);
        }
        let deep = "{:a ".repeat(200) + "1" + &"}".repeat(200);
        assert_eq!(parse(&deep).unwrap().to_string(), deep);
    }

    #[test]
    fn a_key_is_found_by_its_text() {
        let map = parse("{:a 1, 0.5 2, \":a\" 3}").unwrap();
        assert_eq!(
            [":a", "0.5", "\":a\"", "a"].map(|key| map.get(key).and_then(Value::as_int)),
            [Some(1), Some(2), Some(3), None]
        );
    }
}
