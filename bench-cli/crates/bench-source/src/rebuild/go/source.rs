//! Reads from a Go file the names that it declares and uses. This needs only tokens, not a parser.

use std::collections::BTreeSet;

/// A file of package `main`.
#[derive(Debug, Default)]
pub(super) struct Source {
    /// The names declared at the top level. A method is `Type.name`.
    declared: BTreeSet<String>,
    /// Every identifier in the file.
    mentioned: BTreeSet<String>,
    has_init: bool,
}

impl Source {
    /// Returns `None` if `text` belongs to another package.
    pub(super) fn parse(text: &str) -> Option<Source> {
        let tokens = tokens(text);
        if !tokens
            .iter()
            .filter(|token| **token != "\n")
            .take(2)
            .eq(&["package", "main"])
        {
            return None;
        }
        let mut source = Source::default();
        let (mut depth, mut is_in_group) = (0_usize, false);
        for (index, &token) in tokens.iter().enumerate() {
            let rest = &tokens[index + 1..];
            let starts_line = index > 0 && ["\n", ";"].contains(&tokens[index - 1]);
            match token {
                "func" if depth == 0 && starts_line => source.declare_function(rest),
                "const" | "type" | "var" if depth == 0 => {
                    is_in_group = rest.first() == Some(&"(");
                    source.declare_list(if is_in_group { &rest[1..] } else { rest });
                }
                "\n" | ";" if depth == 1 && is_in_group => source.declare_list(rest),
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" => {
                    depth = depth.saturating_sub(1);
                    is_in_group &= depth > 0;
                }
                _ => {}
            }
        }
        // Both may be declared any number of times.
        source.has_init = source.declared.remove("init");
        source.declared.remove("_");
        source.mentioned = tokens
            .into_iter()
            .filter(|token| is_name(token))
            .map(str::to_owned)
            .collect();
        Some(source)
    }

    /// Records the names of `a, b = …`.
    fn declare_list(&mut self, mut tokens: &[&str]) {
        while let [name, next, rest @ ..] = tokens
            && is_name(name)
        {
            self.declared.insert((*name).to_owned());
            tokens = if *next == "," { rest } else { &[] };
        }
    }

    fn declare_function(&mut self, tokens: &[&str]) {
        let name = match tokens {
            ["(", rest @ ..] => {
                let receiver = rest
                    .iter()
                    .take_while(|token| !["[", ")"].contains(token))
                    .last();
                let method = rest.iter().skip_while(|token| **token != ")").nth(1);
                receiver
                    .zip(method)
                    .map(|(receiver, method)| format!("{receiver}.{method}"))
            }
            _ => tokens.first().map(|name| (*name).to_owned()),
        };
        self.declared.extend(name);
    }

    pub(super) fn has_main(&self) -> bool {
        self.declared.contains("main")
    }

    pub(super) fn has_init(&self) -> bool {
        self.has_init
    }

    /// Returns whether both files declare the same name, so that no program has both.
    pub(super) fn conflicts_with(&self, other: &Source) -> bool {
        !self.declared.is_disjoint(&other.declared)
    }

    /// Returns whether one of the names that this file declares occurs in `others`.
    pub(super) fn is_used_by<'a>(&self, others: impl Iterator<Item = &'a Source> + Clone) -> bool {
        let occurs = |name: &str| others.clone().any(|other| other.mentioned.contains(name));
        self.declared.iter().any(|name| name.split('.').all(occurs))
    }
}

fn is_name(token: &str) -> bool {
    token.starts_with(|first: char| first.is_alphabetic() || first == '_')
}

/// Splits `text` into words, literals and single characters. Keeps the line breaks that end a statement.
fn tokens(text: &str) -> Vec<&str> {
    let is_word = |next: char| next.is_alphanumeric() || next == '_';
    let (mut tokens, mut rest) = (Vec::<&str>::new(), text.trim_start_matches('\u{feff}'));
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '/' if rest.starts_with("//") => rest.find('\n'),
            '/' if rest.starts_with("/*") => rest[2..].find("*/").map(|end| end + 4),
            '`' => rest[1..].find('`').map(|end| end + 2),
            '"' | '\'' => {
                let mut is_escaped = false;
                let end = rest[1..].find(|next| {
                    let is_end = next == first && !is_escaped;
                    is_escaped = next == '\\' && !is_escaped;
                    is_end
                });
                end.map(|end| end + 2)
            }
            _ if is_word(first) => rest.find(|next| !is_word(next)),
            _ => Some(first.len_utf8()),
        };
        let token;
        (token, rest) = rest.split_at(length.unwrap_or(rest.len()));
        let is_kept = match first {
            // After an operator or a comma, the statement continues on the next line.
            '\n' => tokens
                .last()
                .is_some_and(|last| !last.ends_with(|end| "+-*/%&|^<>=!,.".contains(end))),
            '/' => token == "/",
            _ => !first.is_whitespace(),
        };
        if is_kept {
            tokens.push(token);
        }
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_top_level_names_count_as_declared() {
        let text = r#"/*
package other */ package main // func no()
import ( "fmt" )
const ( a = iota; b
    c, d = '"', "\" var no \\" +
        no
    _
)
var e, f = `
func no()`, func(no int) { var no int }
type ( g struct {
    no int }
    h[T any] int )
func (x *h[T]) i() {}
func (g) j() {}
func init() {}
func größe() { type no int }
"#;
        let source = Source::parse(text).unwrap();
        assert_eq!(
            Vec::from_iter(&source.declared),
            [
                "a", "b", "c", "d", "e", "f", "g", "g.j", "größe", "h", "h.i"
            ]
        );
        assert!(source.has_init() && !source.has_main());
        assert!(Source::parse("package maintenance\n").is_none());
    }

    #[test]
    fn a_truncated_file_is_read_to_its_end() {
        for end in ["var", "var (", "func", "func (", "\"a\\", "`", "/*", "}"] {
            assert!(
                Source::parse(&format!("package main\n{end}")).is_some(),
                "{end}"
            );
        }
    }
}
