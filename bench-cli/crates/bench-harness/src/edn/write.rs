//! Prints EDN as Maelstrom does: on one line for histories and wrapped for results.

use core::fmt::NumBuffer;

use std::fmt;

use super::Value;

/// The line width of [`Value::pretty`]: the default of fipp, Maelstrom's pretty-printer.
const MAX_WIDTH: usize = 70;

/// The collections that get one line per element if they do not fit on their line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wrapped {
    All,
    Maps,
}

impl Value {
    /// Pretty-prints the value. A collection that does not fit on its line gets one line per element.
    pub fn pretty(&self) -> String {
        self.wrapped(Wrapped::All)
    }

    /// Like [`Value::pretty`], but keeps each list, vector and set on one line.
    pub fn compact(&self) -> String {
        self.wrapped(Wrapped::Maps)
    }

    fn wrapped(&self, wrapped: Wrapped) -> String {
        let mut out = String::new();
        let _ = self.write(&mut out, Some(0), wrapped);
        out
    }

    /// Writes the value, wrapping it if it does not fit when it starts at `column`. `None` disables wrapping.
    fn write(
        &self,
        out: &mut impl fmt::Write,
        column: Option<usize>,
        wrapped: Wrapped,
    ) -> fmt::Result {
        let column = column.filter(|column| column + self.to_string().chars().count() > MAX_WIDTH);
        let items_column = if wrapped == Wrapped::All {
            column
        } else {
            None
        };
        match self {
            Value::Nil => out.write_str("nil"),
            Value::Bool(value) => write!(out, "{value}"),
            Value::Int(value) => out.write_str(value.format_into(&mut NumBuffer::new())),
            Value::Float(value) => write_float(out, *value),
            Value::Str(text) => write_string(out, text),
            Value::Keyword(name) => write!(out, ":{name}"),
            Value::Number(text) | Value::Symbol(text) => out.write_str(text),
            Value::List(items) => write_items(out, items_column, ["(", ")"], items),
            Value::Vector(items) => write_items(out, items_column, ["[", "]"], items),
            Value::Set(items) => write_items(out, items_column, ["#{", "}"], items),
            Value::Map(entries) => {
                out.write_str("{")?;
                for (i, (key, value)) in entries.iter().enumerate() {
                    if i > 0 {
                        out.write_str(",")?;
                        separate(out, column.map(|column| column + 1))?;
                    }
                    write!(out, "{key} ")?;
                    value.write(
                        out,
                        column.map(|column| column + 2 + key.to_string().chars().count()),
                        wrapped,
                    )?;
                }
                out.write_str("}")
            }
            Value::Tagged(tag, value) => {
                write!(out, "#{tag}")?;
                value.write(out, column.map(|column| column + 1 + tag.len()), wrapped)
            }
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A formatter that writes to a file is too slow to call for each element of a long read.
        let mut text = String::new();
        self.write(&mut text, None, Wrapped::All)?;
        f.write_str(&text)
    }
}

fn write_items(
    out: &mut impl fmt::Write,
    column: Option<usize>,
    [open, close]: [&str; 2],
    items: &[Value],
) -> fmt::Result {
    let column = column.map(|column| column + open.len());
    out.write_str(open)?;
    for (i, item) in items.iter().enumerate() {
        if i > 0 {
            separate(out, column)?;
        }
        item.write(out, column, Wrapped::All)?;
    }
    out.write_str(close)
}

/// Writes a newline and indents to `column`, or writes a space if wrapping is disabled.
fn separate(out: &mut impl fmt::Write, column: Option<usize>) -> fmt::Result {
    match column {
        Some(column) => write!(out, "\n{:column$}", ""),
        None => out.write_str(" "),
    }
}

fn write_string(out: &mut impl fmt::Write, text: &str) -> fmt::Result {
    out.write_char('"')?;
    let mut rest = text;
    while let Some(at) = rest.find(['"', '\\', '\n', '\r', '\t', '\u{c}', '\u{8}']) {
        out.write_str(&rest[..at])?;
        out.write_str(match rest.as_bytes()[at] {
            b'"' => "\\\"",
            b'\\' => "\\\\",
            b'\n' => "\\n",
            b'\r' => "\\r",
            b'\t' => "\\t",
            b'\x0c' => "\\f",
            _ => "\\b",
        })?;
        rest = &rest[at + 1..];
    }
    out.write_str(rest)?;
    out.write_char('"')
}

/// Prints a float as Java's `toString` does: plain from 10⁻³ up to 10⁷, otherwise with an exponent, and
/// always with a decimal point.
fn write_float(out: &mut impl fmt::Write, value: f64) -> fmt::Result {
    let magnitude = value.abs();
    if value.is_finite() && (magnitude == 0.0 || (1e-3..1e7).contains(&magnitude)) {
        return write!(out, "{value:?}");
    }
    if !value.is_finite() {
        return out.write_str(if value.is_nan() {
            "##NaN"
        } else if value > 0.0 {
            "##Inf"
        } else {
            "##-Inf"
        });
    }
    let scientific = format!("{value:e}");
    let (digits, exponent) = scientific.split_once('e').unwrap_or((&scientific, "0"));
    let point = if digits.contains('.') { "" } else { ".0" };
    write!(out, "{digits}{point}E{exponent}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edn::shortest;

    #[test]
    fn floats_look_like_javas() {
        let printed = |value: f32| Value::Float(shortest(value)).to_string();
        assert_eq!(printed(3.456_024_4), "3.4560244");
        assert_eq!(printed(6.0), "6.0");
        assert_eq!(printed(0.0), "0.0");
        assert_eq!(printed(0.001), "0.001");
        assert_eq!(printed(0.000_1), "1.0E-4");
        assert_eq!(printed(12_345_678.0), "1.2345678E7");
    }

    #[test]
    fn a_history_line_is_one_line() {
        let op = Value::record([
            ("index", Value::Int(0)),
            ("type", Value::keyword("ok")),
            ("value", Value::Vector(vec![Value::Int(0), Value::Int(1)])),
        ]);
        assert_eq!(op.to_string(), "{:index 0, :type :ok, :value [0 1]}");
    }

    #[test]
    fn wide_maps_break_and_align() {
        let count = |name, n| {
            (
                Value::keyword(name),
                Value::record([
                    ("send-count", Value::Int(n)),
                    ("recv-count", Value::Int(n)),
                    ("msgs-per-op", Value::Float(3.2)),
                ]),
            )
        };
        let net = Value::Map(vec![count("all", 160), count("servers", 48)]);
        let expected = "{:all {:send-count 160, :recv-count 160, :msgs-per-op 3.2},\n \
                        :servers {:send-count 48, :recv-count 48, :msgs-per-op 3.2}}";
        assert_eq!(net.pretty(), expected);
    }

    #[test]
    fn compact_output_wraps_maps_but_not_lists() {
        let numbers = || (0..100).map(Value::Int).collect();
        let value = Value::record([
            ("stale", Value::List(numbers())),
            ("lost", Value::Set(numbers())),
        ]);
        assert_eq!(
            (
                value.compact().lines().count(),
                value.pretty().lines().count()
            ),
            (2, 200)
        );
        assert_eq!(crate::edn::parse(&value.compact()), Ok(value));
    }

    #[test]
    fn strings_are_escaped() {
        assert_eq!(
            Value::Str("a \"b\"\n\\".into()).to_string(),
            r#""a \"b\"\n\\""#
        );
    }
}
