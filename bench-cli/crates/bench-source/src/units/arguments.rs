//! The numbers in a statement that reads the program's arguments, such as `parseInt(process.argv[2] ?? "200")`.

use super::{Code, Program, Unit, is_among};
use crate::tokens::Kind;

/// The names under which languages and programs keep the arguments, or their count.
const ARGUMENTS: &str = "argv ARGV args Args Arg args_os arguments argc NArg GetCommandLineArgs";
/// Functions that take the index of an argument.
const SELECTORS: &str =
    "nth skip get at slice drop fetch getOrNull getOrElse ElementAtOrDefault Arg args";
const LENGTHS: &str = "len length Length size count argc NArg";
/// Functions that take a radix after the text.
const PARSERS: &str = "parseInt parseLong ParseInt ParseUint strtol strtoul from_str_radix";

/// The length of `len(sys.argv) >`.
const COMPARISON_TOKENS: usize = 7;
/// Keeps the time linear in the size of a source with long lines.
const MAX_STATEMENT_TOKENS: usize = 60;

impl Code<'_> {
    /// Returns whether the number at `index` is an index, a count of arguments or a radix. Another value in its place
    /// would change what the program reads, and not how long it waits.
    pub(crate) fn is_structural(&self, index: usize) -> bool {
        if self.before(index) == "[" {
            return self.is_subscript(index - 1) && is_among("] : ..", self.text(index + 1));
        }
        if self.arguments_before(index).is_none() {
            return false;
        }

        let callee = self
            .enclosing(index)
            .map_or("", |(open, _)| self.before(open));
        match self.before(index) {
            "(" => is_among(SELECTORS, callee),
            "," if is_among(PARSERS, callee) => true,
            // Elixir's `Enum.at(args, 0)`.
            "," => is_among(SELECTORS, callee) && is_among(ARGUMENTS, self.before(index - 1)),
            "<" | ">" | "<=" | ">=" | "==" | "!=" => (index.saturating_sub(COMPARISON_TOKENS)
                ..index)
                .any(|at| is_among(LENGTHS, self.text(at))),
            _ => false,
        }
    }

    /// Returns whether the bracket at `open` follows a value, and so begins no list.
    fn is_subscript(&self, open: usize) -> bool {
        let before = self.before(open);
        let is_name =
            self.kind(open.wrapping_sub(1)) == Kind::Name && !is_among("in or else return", before);
        !self.begins_line(open) && (is_name || is_among(") ]", before))
    }

    /// Returns the first token that names the arguments in the statement, up to `index`.
    fn arguments_before(&self, index: usize) -> Option<usize> {
        (index.saturating_sub(MAX_STATEMENT_TOKENS)..index)
            .rev()
            .take_while(|&at| self.continues_statement(at + 1))
            .filter(|&at| is_among(ARGUMENTS, self.text(at)))
            .last()
    }

    fn continues_statement(&self, index: usize) -> bool {
        self.before(index) != ";"
            && (!self.begins_line(index)
                || is_among(". ? : ?? ||", self.text(index))
                || is_among("= ( ?? ||", self.before(index)))
    }
}

impl Program<'_> {
    /// Returns the token that reads an argument, if the literal at `index` is the default of that argument.
    pub(crate) fn argument_with_default(&self, file: usize, index: usize) -> Option<usize> {
        let code = &self.files[file];
        let is_quoted = code.kind(index) == Kind::Text;
        let before = code.before(index);

        if is_quoted && is_among("= :=", before) {
            // As in Go, where a later statement replaces the default.
            let name = code.text(code.owner(index)?);
            return self
                .uses_near(name, (file, index))
                .iter()
                .any(|&(other, at)| other == file && is_assigned_argument(code, at))
                .then_some(index);
        }

        let argument = code.arguments_before(index)?;
        let is_default = match before {
            "??" | "||" | "or" | "else" => true,
            // Without a condition, the colon follows the name of a field.
            ":" => (argument..index).any(|at| code.text(at) == "?"),
            "==" | "!=" => false,
            _ => is_quoted,
        };
        is_default.then_some(argument)
    }

    /// Returns the unit of the argument that the token `index` reads: by a call around it, or by the name that it gets.
    pub(crate) fn unit_of_input(&self, file: usize, index: usize) -> Option<Unit> {
        let code = &self.files[file];
        let mut start = code.path_start(index);
        while let Some((open, _)) = code.enclosing(start)
            && code.text(open) == "("
        {
            let end = code.operand_end(start);
            if let Some(unit) = self.unit(file, start..end, &mut Vec::new()) {
                return Some(unit);
            }
            start = code.path_start(open.checked_sub(1)?);
        }

        // A factor such as `/ 1000` may follow the outermost call.
        self.unit(file, start..code.operand_end(start), &mut Vec::new())
            .or_else(|| self.of_name(file, code.owner(index)?, &mut Vec::new()))
    }
}

/// Returns whether the name at `index` is assigned an argument, as in `wait = os.Args[1]`.
fn is_assigned_argument(code: &Code<'_>, index: usize) -> bool {
    code.text(index + 1) == "="
        && (index + 2..code.operand_end(index + 2)).any(|at| is_among(ARGUMENTS, code.text(at)))
}
