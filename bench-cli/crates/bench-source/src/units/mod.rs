//! Finds the unit of a number by following it to where it becomes a duration: through casts, names and parameters.

mod arguments;
mod library;

use std::collections::HashMap;
use std::ops::Range;

use super::Edit;
use super::tokens::{Kind, Language, Token};

/// How a number is used as a duration.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Unit {
    /// What the number 1 stands for.
    pub(crate) ms: f64,
    /// The edits after which the number counts milliseconds, if they change nothing else.
    pub(crate) rescale: Option<Vec<Edit>>,
}

impl Unit {
    pub(crate) const fn fixed(ms: f64) -> Unit {
        Unit { ms, rescale: None }
    }
}

/// The tokens of one file.
pub(crate) struct Code<'a> {
    pub(crate) language: Language,
    pub(crate) tokens: Vec<Token<'a>>,
}

/// The tokens of a program's files.
pub(crate) struct Program<'a> {
    pub(crate) files: Vec<Code<'a>>,
    /// The file and the index of each occurrence of a name.
    uses: HashMap<&'a str, Vec<(usize, usize)>>,
}

/// How many names and calls a number is followed through.
const MAX_DEPTH: usize = 4;
/// How many tokens after its declaration count as the body of a function.
const BODY_TOKENS: usize = 300;
/// These two keep the time linear in the size of the source. A commoner name is followed only near its definition.
const MAX_CALL_TOKENS: usize = 1000;
const MAX_USES: usize = 40;
const CASTS: &str =
    "Duration int int32 int64 uint uint32 uint64 float float32 float64 Number parseInt Some from";
/// Functions whose last argument is a default for their result.
const DEFAULTS: &str = "unwrap_or get getenv Int Int64";

pub(crate) fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|own| own == word)
}

impl<'a> Code<'a> {
    /// Returns the text of a token, or `""` beyond either end.
    pub(crate) fn text(&self, index: usize) -> &'a str {
        self.tokens.get(index).map_or("", |token| token.text)
    }

    pub(crate) fn before(&self, index: usize) -> &'a str {
        self.text(index.wrapping_sub(1))
    }

    pub(crate) fn kind(&self, index: usize) -> Kind {
        self.tokens
            .get(index)
            .map_or(Kind::Symbol, |token| token.kind)
    }

    /// Returns the first token of the path, such as `self.interval`, that ends at `index`.
    fn path_start(&self, mut index: usize) -> usize {
        while is_among(". ::", self.before(index)) && self.kind(index.wrapping_sub(2)) == Kind::Name
        {
            index -= 2;
        }
        // Elixir reads a module attribute as `@interval`, and Ruby a field.
        index - usize::from(self.before(index) == "@")
    }

    /// Returns the open bracket around `index`, and how many commas lie between them.
    fn enclosing(&self, index: usize) -> Option<(usize, usize)> {
        let (mut depth, mut commas) = (0, 0);
        for at in (index.saturating_sub(MAX_CALL_TOKENS)..index).rev() {
            match self.text(at) {
                "(" | "[" | "{" if depth == 0 => return Some((at, commas)),
                "(" | "[" | "{" => depth -= 1,
                ")" | "]" | "}" => depth += 1,
                "," if depth == 0 => commas += 1,
                _ => {}
            }
        }
        None
    }

    /// Returns the index after the operand that begins at `at`, such as `time.Duration(i)`.
    fn operand_end(&self, mut at: usize) -> usize {
        let mut depth = 0_usize;
        while at < self.tokens.len() {
            depth = (depth + usize::from(self.text(at) == "("))
                .saturating_sub(usize::from(self.text(at) == ")"));
            at += 1;
            if depth == 0
                && !is_among(". :: (", self.text(at))
                && !is_among(". ::", self.before(at))
            {
                break;
            }
        }
        at
    }

    /// Returns the first token of the operand that ends at `last`.
    fn operand_start(&self, last: usize) -> usize {
        if self.text(last) != ")" {
            return self.path_start(last);
        }

        match self.enclosing(last) {
            Some((open, _)) if self.kind(open.wrapping_sub(1)) == Kind::Name => {
                self.path_start(open - 1)
            }
            Some((open, _)) => open,
            None => self.path_start(last),
        }
    }

    /// Widens `range` to the product around it. Returns the first token of each other operand, and whether it divides.
    pub(crate) fn product(&self, range: &mut Range<usize>) -> Vec<(usize, bool)> {
        let mut operands = Vec::new();
        while is_among("* /", self.text(range.end)) {
            operands.push((range.end + 1, self.text(range.end) == "/"));
            range.end = self.operand_end(range.end + 1);
        }
        while self.before(range.start) == "*" && range.start > 1 {
            range.start = self.operand_start(range.start - 2);
            operands.push((range.start, false));
        }
        operands
    }

    /// Returns the name that the assignment symbol at `index` defines.
    fn assigned(&self, index: usize) -> Option<usize> {
        let line = self.tokens.get(index)?.line;
        let is_left =
            |at: &usize| self.tokens[*at].line == line && !is_among("( , ; { }", self.text(*at));
        let left: Vec<usize> = (0..index).rev().take_while(is_left).collect();
        let is_name = |at: &usize| self.kind(*at) == Kind::Name;
        let typed = if self.text(index) == "=" {
            left.iter()
                .find(|at| self.text(**at) == ":")
                .map(|colon| colon.wrapping_sub(1))
        } else {
            None
        };
        // Go writes the type after the name, without a colon.
        let declared = left.iter().rev().copied().find(|at| {
            self.language == Language::Go
                && is_name(at)
                && is_name(&(at + 1))
                && !is_among("const var if for", self.text(*at))
        });
        typed.or(declared).or(left.first().copied()).filter(is_name)
    }

    /// Returns the name to which the line assigns the expression that contains `index`.
    pub(crate) fn owner(&self, index: usize) -> Option<usize> {
        if self.follows_definition(index) {
            return Some(index - 1);
        }
        if self
            .chrono_type(index)
            .is_some_and(|kind| kind + 3 == index)
        {
            return Some(index - 2);
        }

        // A chain of methods continues the line above.
        let continues = |at: &usize| {
            self.tokens[*at].line == self.tokens[at + 1].line || self.text(at + 1) == "."
        };
        let mut line = (0..index).rev().take_while(continues);
        self.assigned(line.find(|at| is_among("= := :", self.text(*at)))?)
    }

    /// Returns whether `index` is the value in C's `#define NAME VALUE`, or in Elixir's `@name VALUE`.
    fn follows_definition(&self, index: usize) -> bool {
        match self.text(index.wrapping_sub(2)) {
            "define" => true,
            "@" => !self.begins_line(index),
            _ => false,
        }
    }

    fn begins_line(&self, index: usize) -> bool {
        index == 0 || self.tokens[index - 1].line != self.tokens[index].line
    }

    /// Returns whether `index` is an argument in `@Name(…)`, `[Name(…)]` or `#[name(…)]`, or an Elixir attribute.
    pub(crate) fn is_in_annotation(&self, index: usize) -> bool {
        if self.text(index.wrapping_sub(2)) == "@" {
            return self.follows_definition(index);
        }
        let Some((open, _)) = self.enclosing(index) else {
            return false;
        };
        if self.text(open) != "(" || self.kind(open.wrapping_sub(1)) != Kind::Name {
            return false;
        }

        let start = self.path_start(open - 1);
        let is_attribute = self.enclosing(start).is_some_and(|(bracket, _)| {
            let is_of_dotnet = self.has_c_syntax() && self.begins_line(bracket);
            self.text(bracket) == "[" && (is_of_dotnet || self.before(bracket) == "#")
        });
        is_attribute || self.text(start) == "@"
    }

    /// Returns whether the language resembles C, Java or C#.
    fn has_c_syntax(&self) -> bool {
        matches!(self.language, Language::Other(_, "//"))
    }
}

impl<'a> Program<'a> {
    pub(crate) fn new(files: Vec<Code<'a>>) -> Program<'a> {
        let mut uses: HashMap<&str, Vec<(usize, usize)>> = HashMap::new();
        for (file, code) in files.iter().enumerate() {
            for (index, token) in code
                .tokens
                .iter()
                .enumerate()
                .filter(|(_, token)| token.kind == Kind::Name)
            {
                uses.entry(token.text).or_default().push((file, index));
            }
        }
        Program { files, uses }
    }

    /// Returns the occurrences of `name` that are nearest to `place`.
    fn uses_near(&self, name: &str, place: (usize, usize)) -> &[(usize, usize)] {
        let uses = self.uses.get(name).map_or(&[][..], Vec::as_slice);
        if uses.len() <= MAX_USES {
            return uses;
        }
        let in_file = &uses[uses.partition_point(|used| used.0 < place.0)
            ..uses.partition_point(|used| used.0 <= place.0)];
        let start = in_file
            .partition_point(|used| *used < place)
            .saturating_sub(MAX_USES / 2);
        &in_file[start..in_file.len().min(start + MAX_USES)]
    }

    /// Returns the unit of the expression in `range`. `followed` has the names that led to it.
    pub(crate) fn unit(
        &self,
        file: usize,
        mut range: Range<usize>,
        followed: &mut Vec<&'a str>,
    ) -> Option<Unit> {
        let code = &self.files[file];

        let mut scale = 1.0;
        let scaled = |unit: Unit, scale: f64| {
            if scale == 1.0 {
                unit
            } else {
                Unit::fixed(unit.ms * scale)
            }
        };
        loop {
            while code.text(range.end) == "as" {
                range.end += 2;
            }
            let operands = code.product(&mut range);
            for &(at, divides) in &operands {
                // Any other factor is a multiple of the duration, and no change of its unit.
                if let Kind::Number(factor @ (1e3 | 1e6 | 1e-3)) = code.kind(at) {
                    scale *= if divides { factor.recip() } else { factor };
                }
            }
            for &(at, _) in operands.iter().filter(|(_, divides)| !divides) {
                if let Kind::Unit(ms) = code.kind(at) {
                    return Some(scaled(
                        Unit {
                            ms,
                            rescale: Some(vec![code.replacement(file, at, "time.Millisecond")]),
                        },
                        scale,
                    ));
                }
            }
            if code.before(range.start) != "(" || code.text(range.end) != ")" {
                break;
            }
            let callee = range.start.wrapping_sub(2);
            range = match code.kind(callee) {
                Kind::Name if is_among(CASTS, code.text(callee)) => {
                    code.path_start(callee)..range.end + 1
                }
                Kind::Name => break,
                _ => range.start - 1..range.end + 1,
            };
        }
        if let Some(unit) = code.chrono_unit(file, &range) {
            return Some(scaled(unit, scale));
        }

        let (before, after) = (code.before(range.start), code.text(range.end));
        let is_argument = is_among("( , +", before) && is_among(") , + -", after);
        let call = code.enclosing(range.start).filter(|(open, _)| {
            is_argument && code.text(*open) == "(" && code.kind(open.wrapping_sub(1)) == Kind::Name
        });
        let unit = match call.map(|(open, position)| (open - 1, code.text(open - 1), position)) {
            Some((_, function, 1..)) if is_among(DEFAULTS, function) => {
                self.of_name(file, code.owner(range.start)?, followed)
            }
            Some((_, "unwrap_or", _)) => self.of_name(file, code.owner(range.start)?, followed),
            Some((at, _, position)) => code
                .java_time_unit(file, at, &range)
                .or_else(|| self.of_parameter((file, at), position, followed))
                .or_else(|| code.unit_of_argument(file, at, &range)),
            // The timeout of `receive` in Erlang and Elixir.
            None if before == "after" && after == "->" => Some(Unit::fixed(1.0)),
            None if is_among("= := : || ?? or", before) || code.follows_definition(range.start) => {
                self.of_name(file, code.owner(range.start)?, followed)
            }
            None if is_among("< > <= >= + -", before) || is_among("< > <= >= -", after) => {
                code.clock(range.start).map(Unit::fixed)
            }
            None => None,
        };
        unit.map(|unit| scaled(unit, scale))
    }

    /// Returns the unit on which all uses of the name at `index` agree, or else the one that the name states.
    fn of_name(&self, file: usize, index: usize, followed: &mut Vec<&'a str>) -> Option<Unit> {
        let name = self.files[file].text(index);
        let others = self
            .uses_near(name, (file, index))
            .iter()
            .copied()
            .filter(|used| *used != (file, index));
        let is_timeout =
            || (name == "timeout" && self.files[file].language == Language::Python).then_some(1e3);
        self.of_uses(name, others, followed)
            .or_else(|| stated_unit(name).or_else(is_timeout).map(Unit::fixed))
    }

    fn of_uses(
        &self,
        name: &'a str,
        uses: impl Iterator<Item = (usize, usize)>,
        followed: &mut Vec<&'a str>,
    ) -> Option<Unit> {
        if followed.len() >= MAX_DEPTH || followed.contains(&name) {
            return None;
        }
        followed.push(name);
        let unit = |(file, index): (usize, usize)| {
            self.unit(
                file,
                self.files[file].path_start(index)..index + 1,
                followed,
            )
        };
        let units: Vec<Option<Unit>> = uses.map(unit).collect();
        followed.pop();
        let ms = units.iter().flatten().next()?.ms;
        let rescale: Option<Vec<Vec<Edit>>> = units
            .iter()
            .map(|unit| unit.as_ref()?.rescale.clone())
            .collect();
        units
            .iter()
            .flatten()
            .all(|unit| unit.ms == ms)
            .then(|| Unit {
                ms,
                rescale: rescale.map(|edits| edits.concat()),
            })
    }

    /// Returns the unit of a parameter of one of the program's own functions.
    fn of_parameter(
        &self,
        call: (usize, usize),
        position: usize,
        followed: &mut Vec<&'a str>,
    ) -> Option<Unit> {
        let function = self.files[call.0].text(call.1);
        let is_class = self
            .uses_near(function, call)
            .iter()
            .any(|&(file, index)| self.files[file].before(index) == "class");
        // C# leaves out this suffix where an attribute is used.
        let attribute = format!("{function}Attribute");
        let names = if self.files[call.0].has_c_syntax() {
            vec![function, &attribute]
        } else if is_class {
            vec!["__init__", "constructor"]
        } else {
            vec![function]
        };
        names
            .into_iter()
            .flat_map(|name| self.uses_near(name, call))
            .find_map(|&(file, index)| {
                let code = &self.files[file];
                let parameter = parameter(code, index, position)?;
                let name = code.text(parameter);
                let body = parameter + 1..parameter + BODY_TOKENS;
                // A field of the same name may be used anywhere.
                let is_own = |&(other, at): &(usize, usize)| {
                    other == file && body.contains(&at) || self.files[other].before(at) == "."
                };
                let unit = self.of_uses(
                    name,
                    self.uses_near(name, (file, parameter))
                        .iter()
                        .copied()
                        .filter(is_own),
                    followed,
                );
                // Other callers pass the old unit, so it cannot be rescaled.
                stated_unit(name)
                    .or(unit.map(|unit| unit.ms))
                    .map(Unit::fixed)
            })
    }
}

/// Returns the name of the parameter at `position`, if the name at `index` is that of a function being defined.
fn parameter(code: &Code<'_>, index: usize, position: usize) -> Option<usize> {
    let open = (index + 1..index + 12).take_while(|at| {
        code.tokens
            .get(*at)
            .is_some_and(|token| token.line == code.tokens[index].line)
    });
    let open = open.into_iter().find(|at| code.text(*at) == "(")?;
    let end = code.operand_end(open);
    let has_body = open == index + 1
        && code.text(end) == "{"
        && !is_among(". if for while", code.before(index))
        || code.text(end) == "=>";
    if !is_among("def fn func function", code.before(index))
        && !has_body
        && code.before(index) != ")"
    {
        return None;
    }
    let starts = (open + 1..end).filter(|at| {
        is_among("( ,", code.before(*at)) && code.enclosing(*at).is_some_and(|(own, _)| own == open)
    });
    let names = starts.filter_map(|start| {
        (start..end).find(|&at| {
            let is_type = code.has_c_syntax() && !is_among(", ) = :", code.text(at + 1));
            code.kind(at) == Kind::Name && code.text(at) != "mut" && !is_type
        })
    });
    names
        .filter(|at| !is_among("self cls", code.text(*at)))
        .nth(position)
}

/// Splits a name in any case style into its words, in lower case.
pub(crate) fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (previous, letter) in " ".chars().chain(name.chars()).zip(name.chars()) {
        spaced.extend((previous.is_lowercase() && letter.is_uppercase()).then_some('_'));
        spaced.push(letter.to_ascii_lowercase());
    }
    spaced
        .split('_')
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Returns the unit with which a name such as `SyncMs` ends.
fn stated_unit(name: &str) -> Option<f64> {
    let words = words(name);
    match words.last()?.as_str() {
        _ if words.iter().any(|word| word == "per") => None,
        "ms" | "msec" | "millis" | "milliseconds" => Some(1.0),
        "sec" | "secs" | "seconds" => Some(1e3),
        "s" if words.len() > 1 => Some(1e3),
        _ => None,
    }
}
