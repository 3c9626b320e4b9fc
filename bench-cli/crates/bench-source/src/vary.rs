//! How a constant is named: by `--vary`, and by what a sweep stores to find it again after edits.

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{bail, ensure};
use bench_evidence::options::shell;
use bench_evidence::options::source_flags::{Anchor, Recipe, SourceFlags};
use bench_evidence::options::template::BATCH_TIMEOUT;
use bench_evidence::options::usage::UsageError;

use super::constant::{Constant, Form};
use super::{File, ParameterValues, Source};

const UNITS: [(&str, f64); 4] = [("ns", 1e-6), ("us", 1e-3), ("ms", 1.0), ("s", 1e3)];

/// A value of `--vary`: `[PARAMETER=]NAME[:UNIT]` or `[PARAMETER=]FILE:LINE[:COLUMN][:UNIT]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vary {
    pub parameter: String,
    place: Place,
    unit: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Place {
    Name(String),
    Line {
        file: PathBuf,
        line: usize,
        column: Option<usize>,
    },
}

impl FromStr for Vary {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Vary, &'static str> {
        let is_name = |word: &str| {
            !word.is_empty()
                && word
                    .chars()
                    .all(|letter| letter.is_alphanumeric() || letter == '_')
        };
        let (parameter, rest) = text
            .split_once('=')
            .filter(|(name, _)| is_name(&name.replace('-', "_")))
            .unwrap_or((BATCH_TIMEOUT, text));
        let mut parts: Vec<&str> = rest.split(':').collect();
        let unit = parts
            .pop_if(|last| *last != rest && UNITS.iter().any(|(name, _)| name == last))
            .map(str::to_owned);
        let mut number = || {
            parts
                .pop_if(|last| last.parse::<usize>().is_ok())
                .and_then(|last| last.parse().ok())
        };
        let place = match (number(), number(), parts.join(":")) {
            (None, _, name) if is_name(&name) => Place::Name(name),
            (Some(line), None, file) if !file.is_empty() => Place::Line {
                file: file.into(),
                line,
                column: None,
            },
            (column @ Some(_), Some(line), file) => Place::Line {
                file: file.into(),
                line,
                column,
            },
            _ => {
                return Err(
                    "write FILE:LINE or NAME, as in main.go:41 or batchInterval; for a --param, fanout=FANOUT",
                );
            }
        };
        Ok(Vary {
            parameter: parameter.replace("batch-timeout", BATCH_TIMEOUT),
            place,
            unit,
        })
    }
}

impl Vary {
    /// Returns the flags that build the node of `recipe`, with a placeholder for the value of each parameter.
    pub fn flags(recipe: Recipe<'_>, varied: &[Vary]) -> SourceFlags {
        let mut values = Vec::new();
        for Vary { parameter, .. } in varied {
            let value = (parameter.clone(), format!("{{{parameter}}}"));
            if !values.contains(&value) {
                values.push(value);
            }
        }

        SourceFlags {
            path: recipe.path.to_owned(),
            command: recipe.command.map(str::to_owned),
            bin: recipe.bin.map(Path::to_owned),
            vary: varied.iter().map(Vary::to_string).collect(),
            values,
        }
    }

    /// Says that the parameter has no values.
    pub fn without_values(&self) -> String {
        let flag = if self.parameter == BATCH_TIMEOUT {
            "--batch-timeout".to_owned()
        } else {
            format!("--param {}=…", self.parameter)
        };
        format!("--vary {self} has no value to put there; add {flag}")
    }
}

impl fmt::Display for Vary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.parameter != BATCH_TIMEOUT {
            write!(f, "{}=", self.parameter)?;
        }
        match &self.place {
            Place::Name(name) => f.write_str(name)?,
            Place::Line { file, line, column } => {
                write!(f, "{}:{line}", file.display())?;
                column
                    .iter()
                    .try_for_each(|column| write!(f, ":{column}"))?;
            }
        }
        self.unit.iter().try_for_each(|unit| write!(f, ":{unit}"))
    }
}

/// A constant that takes the values of a parameter.
#[derive(Clone, Debug)]
pub(crate) struct Varied {
    pub(crate) parameter: String,
    pub(crate) constant: Constant,
    unit: Option<String>,
}

impl Varied {
    pub(crate) fn new(parameter: &str, constant: &Constant, unit: Option<&str>) -> Varied {
        let ms = UNITS.iter().find(|(name, _)| Some(*name) == unit);
        let constant = ms.map_or_else(
            || constant.clone(),
            |(_, ms)| constant.clone().with_unit(*ms),
        );
        Varied {
            parameter: parameter.to_owned(),
            constant,
            unit: unit.map(str::to_owned),
        }
    }
}

/// Reduces a line to what neither a formatter nor our own patch changes.
fn shape(code: &str) -> String {
    code.split_whitespace()
        .collect::<String>()
        .replace("from_secs(", "from_millis(")
        .replace("time.Second", "time.Millisecond")
        .replace("ofSeconds(", "ofMillis(")
        .replace("FromSeconds(", "FromMilliseconds(")
        .replace("java.util.concurrent.TimeUnit.", "")
        .replace("MILLISECONDS", "SECONDS")
}

impl Varied {
    /// Finds the constant of `anchor` in `files`, whose paths are relative to the source's folder.
    pub(crate) fn find_in(
        anchor: &Anchor,
        files: &[File],
        constants: &[Constant],
    ) -> Option<Varied> {
        let mut twins = constants.iter().filter(|constant| {
            let file = &files[constant.file];
            file.path == anchor.file
                && shape(&file.code(constant, Some("{}"))) == shape(&anchor.code)
        });
        let [number, _] = anchor.occurrence.unwrap_or([1, 1]);
        Some(Varied::new(
            &anchor.parameter,
            twins.nth(number.checked_sub(1)?)?,
            anchor.unit.as_deref(),
        ))
    }
}

impl File {
    fn column(&self, constant: &Constant) -> usize {
        self.bytes[..constant.span.start]
            .iter()
            .rev()
            .take_while(|byte| **byte != b'\n')
            .count()
            + 1
    }

    fn code(&self, constant: &Constant, instead: Option<&str>) -> String {
        let bytes = &self.bytes;
        let before = &bytes[constant.span.start + 1 - self.column(constant)..constant.span.start];
        let value = instead.map_or(&bytes[constant.span.clone()], str::as_bytes);
        let after = bytes[constant.span.end..]
            .split(|byte| *byte == b'\n')
            .next()
            .unwrap_or_default();
        let after = String::from_utf8_lossy(after);
        let after = [" //", " #"].iter().fold(&*after, |after, comment| {
            after.split(comment).next().unwrap_or_default()
        });
        format!(
            "{}{after}",
            String::from_utf8_lossy(&[before, value].concat())
        )
        .trim()
        .to_owned()
    }
}

impl Source {
    /// Finds the constant that `vary` names.
    pub(crate) fn find(&self, vary: &Vary) -> anyhow::Result<Varied> {
        let named = |name: &str| -> Vec<&Constant> {
            self.constants
                .iter()
                .filter(|one| one.name.as_deref() == Some(name))
                .collect()
        };
        let mut found = match &vary.place {
            Place::Name(name) => named(name),
            Place::Line { file, line, column } => {
                let file = self.file_named(file)?;
                let is_at = |one: &&Constant| {
                    column.is_none_or(|column| {
                        (0..one.span.len()).contains(&column.wrapping_sub(self.column(one)))
                    })
                };
                let own: Vec<_> = self
                    .constants
                    .iter()
                    .filter(|one| one.file == file && one.line == *line)
                    .filter(is_at)
                    .collect();
                // The line may use a constant that another line defines.
                let text = self.files[file].searchable();
                let words = text
                    .lines()
                    .nth(line.wrapping_sub(1))
                    .unwrap_or_default()
                    .split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                let used: Vec<_> = words
                    .flat_map(named)
                    .filter(|one| one.is_candidate())
                    .collect();
                let is_timeout =
                    vary.parameter == BATCH_TIMEOUT && vary.unit.is_none() && column.is_none();
                if !used.is_empty()
                    && (own.is_empty() || is_timeout && own.iter().all(|one| one.ms().is_none()))
                {
                    used
                } else {
                    own
                }
            }
        };
        found.dedup();
        if vary.parameter == BATCH_TIMEOUT || found.iter().any(|constant| !constant.is_structural) {
            found.retain(|constant| !constant.is_structural);
        }
        if vary.parameter == BATCH_TIMEOUT {
            found.retain(|one| !matches!(one.form, Form::Word(_)));
            if found.iter().any(|one| one.ms().is_some()) {
                found.retain(|one| one.ms().is_some());
            }
        }
        let list = |constants: &[&Constant]| self.list(&vary.parameter, constants);
        match found[..] {
            [one] => Ok(Varied::new(&vary.parameter, one, vary.unit.as_deref())),
            [] if self.candidates().is_empty() || vary.parameter != BATCH_TIMEOUT => {
                bail!("--vary {vary} names no constant in the node's source")
            }
            [] => bail!(
                "--vary {vary} names no constant in the node's source; its durations are:{}",
                list(&self.candidates())
            ),
            _ => bail!(
                "--vary {vary} is ambiguous; choose one or more:{}",
                list(&found)
            ),
        }
    }

    fn file_named(&self, name: &Path) -> anyhow::Result<usize> {
        let exact =
            [name.to_owned(), self.project.folder.join(name)].map(|path| path.canonicalize().ok());
        let position = |path: &PathBuf| self.files.iter().position(|file| file.path == *path);
        let similar: Vec<usize> = (0..self.files.len())
            .filter(|index| self.files[*index].path.ends_with(name))
            .collect();
        match (exact.iter().flatten().find_map(position), &similar[..]) {
            (Some(index), _) | (None, &[index]) => Ok(index),
            _ => {
                let names: Vec<String> = self
                    .files
                    .iter()
                    .take(12)
                    .map(|file| shell::path(&super::shown(&file.path)))
                    .collect();
                bail!(
                    "--vary: {} is not one of the node's files, such as {}",
                    name.display(),
                    names.join(", ")
                )
            }
        }
    }

    /// Finds the constant that a sweep has stored.
    pub(crate) fn relocate(
        &self,
        Anchor {
            parameter,
            file,
            code,
            occurrence,
            unit,
            value: _,
        }: &Anchor,
    ) -> anyhow::Result<Varied> {
        let mut found: Vec<&Constant> = self
            .constants
            .iter()
            .filter(|one| shape(&self.code(one, Some("{}"))) == shape(code))
            .collect();
        if found.iter().any(|one| self.stored_path(one) == *file) {
            found.retain(|one| self.stored_path(one) == *file);
        }
        let [number, count] = occurrence.unwrap_or([1, 1]);
        let others = if found.is_empty() && parameter == BATCH_TIMEOUT {
            self.candidates()
        } else {
            found.clone()
        };
        ensure!(
            found.len() == count && (1..=count).contains(&number),
            "the sweep varies `{code}` in {}, which now has {} such lines; name the constant with --vary{}",
            file.display(),
            found.len(),
            self.list(parameter, &others)
        );
        Ok(Varied::new(parameter, found[number - 1], unit.as_deref()))
    }

    /// Lists the constants that are named like `parameter`, in any letter case.
    pub(crate) fn namesakes(&self, parameter: &str) -> Vec<&Constant> {
        let plain = |name: &str| name.replace('_', "").to_lowercase();
        self.constants
            .iter()
            .filter(|one| one.name.as_deref().map(plain) == Some(plain(parameter)))
            .collect()
    }

    /// Returns the name of the first constant that is named like `parameter`, and the `--vary` that selects it.
    pub fn namesake(&self, parameter: &str) -> Option<(String, Vary)> {
        let namesakes = self.namesakes(parameter);
        let name = namesakes.first()?.name.clone()?;
        let mut vary = self.vary(&Varied::new(parameter, namesakes[0], None));
        if namesakes.len() == 1 {
            vary.place = Place::Name(name.clone());
        }
        Some((name, vary))
    }

    /// Varies the constant that is named like `parameter`, in any letter case.
    pub fn vary_namesake(&mut self, parameter: &str) -> anyhow::Result<()> {
        let named = self.namesakes(parameter);
        let [only] = named[..] else {
            bail!(UsageError::new(format!(
                "nothing uses the parameter {parameter}; name its constant with --vary {parameter}=NAME, or write {{{parameter}}} in \
                 --node-args or --node-env{}",
                self.list(parameter, &named)
            )));
        };
        self.varied.push(Varied::new(parameter, only, None));
        Ok(())
    }

    /// Returns what finds the varied constants again. Their values get the types of `like`.
    pub fn anchors(&self, like: &ParameterValues) -> Vec<Anchor> {
        let anchor = |Varied {
                          parameter,
                          constant,
                          unit,
                      }: &Varied| {
            let code = self.code(constant, Some("{}"));
            let is_twin = |other: &&Constant| {
                other.file == constant.file && shape(&self.code(other, Some("{}"))) == shape(&code)
            };
            let twins: Vec<&Constant> = self.constants.iter().filter(is_twin).collect();
            let occurrence = match twins.iter().position(|twin| twin.span == constant.span) {
                Some(index) if twins.len() > 1 => Some([index + 1, twins.len()]),
                _ => None,
            };
            Anchor {
                parameter: parameter.clone(),
                file: self.stored_path(constant),
                value: like
                    .iter()
                    .find(|(name, _)| name == parameter)
                    .map(|(_, like)| match constant.get(like) {
                        Some(value) => value.to_string(),
                        None => format!("{}ms", constant.ms().unwrap_or_default()),
                    }),
                code,
                occurrence,
                unit: unit.clone(),
            }
        };
        self.varied.iter().map(anchor).collect()
    }

    fn stored_path(&self, constant: &Constant) -> PathBuf {
        super::relative(&self.files[constant.file].path, &self.project.folder)
    }

    /// Returns the shortest `--vary` that names a constant by its line.
    pub(crate) fn vary(
        &self,
        Varied {
            parameter,
            constant,
            unit,
        }: &Varied,
    ) -> Vary {
        let file = super::shown(&self.files[constant.file].path);
        let on_line = self
            .constants
            .iter()
            .filter(|one| one.file == constant.file && one.line == constant.line);
        let rivals = on_line.filter(|one| {
            parameter != BATCH_TIMEOUT
                || constant.ms().is_none()
                || unit.is_some()
                || one.ms().is_some()
        });
        let column = (rivals.count() > 1).then(|| self.column(constant));
        Vary {
            parameter: parameter.clone(),
            place: Place::Line {
                file,
                line: constant.line,
                column,
            },
            unit: unit.clone(),
        }
    }

    fn column(&self, constant: &Constant) -> usize {
        self.files[constant.file].column(constant)
    }

    /// Returns the line of a constant, optionally with other text in its place.
    pub(crate) fn code(&self, constant: &Constant, instead: Option<&str>) -> String {
        self.files[constant.file].code(constant, instead)
    }

    /// Formats constants as lines with the flag that selects each.
    pub(crate) fn list(&self, parameter: &str, constants: &[&Constant]) -> String {
        let flag = |constant: &Constant| {
            shell::quote(
                &self
                    .vary(&Varied::new(parameter, constant, None))
                    .to_string(),
            )
            .into_owned()
        };
        let width = constants
            .iter()
            .map(|one| flag(one).len())
            .max()
            .unwrap_or_default();
        constants
            .iter()
            .map(|one| format!("\n  --vary {:width$}  {}", flag(one), self.code(one, None)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_is_printed_as_it_is_typed() {
        for text in [
            "main.go:41",
            "src/a b.rs:7:12:ms",
            "SyncMs",
            "T:s",
            "s",
            "fanout=FANOUT",
            "k=main.py:3",
        ] {
            assert_eq!(text.parse::<Vary>().unwrap().to_string(), text);
        }
        for text in ["", "main.go", "41", "main.go:x", "k="] {
            assert!(text.parse::<Vary>().is_err(), "{text}");
        }
    }
}
