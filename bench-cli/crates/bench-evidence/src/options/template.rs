//! Text with placeholders for a run's parameters: `--flush-every {batch_timeout_ms}`.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context as _, bail};

use super::durations::seconds;
use super::secrets;
use super::shell;
use super::value::ParameterValue;

/// The name of the batch timeout as a parameter.
pub const BATCH_TIMEOUT: &str = "batch_timeout";

/// A parameter's name, its value, and the value's original spelling.
pub type Binding<'a> = (&'a str, ParameterValue, String);

/// The placeholder values of one run.
pub type Bindings<'a> = [Binding<'a>];

/// A node's arguments with unfilled placeholders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArgsTemplate(String);

/// An environment variable whose value has unfilled placeholders: `NAME=TEMPLATE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnvTemplate {
    name: String,
    value: String,
}

/// Words are split as a shell splits them, but no shell is run: `$x` and `*` are plain text.
impl FromStr for ArgsTemplate {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<ArgsTemplate> {
        let words = shlex::split(text)
            .with_context(|| format!("{text:?} has a quote that is not closed"))?;
        words
            .iter()
            .try_for_each(|word| replace(word, |_| Ok(String::new())).map(drop))?;
        Ok(ArgsTemplate(text.to_owned()))
    }
}

impl ArgsTemplate {
    /// Splits the template into arguments and fills in their placeholders.
    ///
    /// # Errors
    /// If no parameter fills a placeholder.
    pub fn fill(&self, bindings: &Bindings<'_>) -> anyhow::Result<Vec<String>> {
        self.words()
            .iter()
            .map(|word| fill(word, bindings))
            .collect()
    }

    /// Appends the arguments in `more`, each of which is a single word.
    ///
    /// # Errors
    /// If a word has an unmatched brace.
    pub fn extended(&self, more: &[String]) -> anyhow::Result<ArgsTemplate> {
        // Do not quote a word just because it has braces. That way, the template is the same whether the
        // arguments were given as one string or as separate words.
        let quote = |word: &String| {
            let bare = word.replace(['{', '}'], "");
            if shell::quote(&bare) == bare {
                word.clone()
            } else {
                shell::quote(word).into_owned()
            }
        };
        let own = (!self.is_empty()).then(|| self.0.clone());
        own.into_iter()
            .chain(more.iter().map(quote))
            .collect::<Vec<_>>()
            .join(" ")
            .parse()
    }

    fn words(&self) -> Vec<String> {
        shlex::split(&self.0).expect("its quotes are closed")
    }

    /// Returns whether the template has a placeholder for `parameter`.
    pub fn uses(&self, parameter: &str) -> bool {
        self.words().iter().any(|word| uses(word, parameter))
    }

    /// Returns whether the template yields no arguments.
    pub fn is_empty(&self) -> bool {
        self.words().is_empty()
    }
}

impl EnvTemplate {
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn value(&self) -> &str {
        &self.value
    }

    pub fn is_secret(&self) -> bool {
        self.value == secrets::HIDDEN && secrets::shown(&self.name, "value") == secrets::HIDDEN
    }

    /// Returns the variable's name and its value with the placeholders filled in.
    ///
    /// # Errors
    /// If no parameter fills a placeholder.
    pub fn fill(&self, bindings: &Bindings<'_>) -> anyhow::Result<(String, String)> {
        Ok((self.name.clone(), fill(&self.value, bindings)?))
    }

    /// Returns whether the value has a placeholder for `parameter`.
    pub fn uses(&self, parameter: &str) -> bool {
        uses(&self.value, parameter)
    }
}

impl FromStr for EnvTemplate {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<EnvTemplate> {
        let Some((name, value)) = text
            .split_once('=')
            .filter(|(name, _)| !name.is_empty() && !name.contains('\0'))
        else {
            bail!("{text:?} does not set a variable; write NAME=VALUE");
        };
        let value = secrets::keep_read(name, value);
        replace(&value, |_| Ok(String::new()))?;
        Ok(EnvTemplate {
            name: name.to_owned(),
            value,
        })
    }
}

impl fmt::Display for EnvTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name, self.value)
    }
}

/// Replaces each `{name}` in `word` with `value(name)`. `{{` and `}}` are literal braces.
fn replace(
    word: &str,
    mut value: impl FnMut(&str) -> anyhow::Result<String>,
) -> anyhow::Result<String> {
    let mut text = String::new();
    let mut rest = word;
    while let Some(at) = rest.find(['{', '}']) {
        text.push_str(&rest[..at]);
        let tail = &rest[at..];
        if let Some(after) = tail.strip_prefix("{{").or_else(|| tail.strip_prefix("}}")) {
            text.push_str(&tail[..1]);
            rest = after;
            continue;
        }
        let brace = || format!("{word:?} has an unmatched brace; write {{{{ or }}}} for a brace");
        let (name, after) = tail
            .strip_prefix('{')
            .and_then(|tail| tail.split_once('}'))
            .with_context(brace)?;
        text.push_str(&value(name)?);
        rest = after;
    }
    Ok(text + rest)
}

pub fn fill(word: &str, bindings: &Bindings<'_>) -> anyhow::Result<String> {
    replace(word, |name| {
        filled(name, bindings).with_context(|| unknown(name, bindings))
    })
}

/// Returns whether `word` has a placeholder for `parameter`, with or without a unit suffix.
pub fn uses(word: &str, parameter: &str) -> bool {
    let mut is_used = false;
    let found = replace(word, |name| {
        is_used |= name
            .strip_prefix(parameter)
            .is_some_and(|unit| ["", "_ms", "_s"].contains(&unit));
        Ok(String::new())
    });
    found.is_ok() && is_used
}

/// Returns the text that replaces a placeholder. `{name}` becomes the value as the user typed it. For a
/// duration, `{name_ms}` and `{name_s}` become its number of milliseconds or seconds, without a unit.
fn filled(name: &str, bindings: &Bindings<'_>) -> Option<String> {
    let of = |name: &str| bindings.iter().find(|(bound, ..)| *bound == name);
    let duration = |name: &str| of(name)?.1.as_duration();
    let in_unit = || {
        if let Some(name) = name.strip_suffix("_ms") {
            return Some(duration(name)?.as_millis().to_string());
        }
        Some(seconds(duration(name.strip_suffix("_s")?)?).to_string())
    };
    of(name).map(|(_, _, text)| text.clone()).or_else(in_unit)
}

fn unknown(name: &str, bindings: &Bindings<'_>) -> String {
    let known = bindings
        .iter()
        .flat_map(|(bound, value, text)| match value.as_duration() {
            Some(duration) => vec![
                format!("{{{bound}_ms}} (as in {})", duration.as_millis()),
                format!("{{{bound}_s}} (as in {})", seconds(duration)),
                format!("{{{bound}}} (as in {text})"),
            ],
            None => vec![format!("{{{bound}}} (as in {text})")],
        });
    let mut known: Vec<String> = known.collect();
    if !bindings.iter().any(|(bound, ..)| *bound == BATCH_TIMEOUT) {
        known.push(
            "with --batch-timeout {batch_timeout_ms}, {batch_timeout_s} and {batch_timeout}"
                .to_owned(),
        );
    }
    let known = known.join(", ");
    format!(
        "{{{name}}} is not a placeholder; there are {known}; --param NAME=LIST adds one; write {{{{ for a brace"
    )
}

impl fmt::Display for ArgsTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Implements `Serialize` and `Deserialize` through `Display` and `FromStr`.
#[macro_export]
macro_rules! as_text {
    ($type:ty) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(
                deserializer: D,
            ) -> Result<$type, D::Error> {
                String::deserialize(deserializer)?
                    .parse()
                    .map_err(serde::de::Error::custom)
            }
        }
    };
}

as_text!(ArgsTemplate);
as_text!(EnvTemplate);

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn fill(text: &str) -> anyhow::Result<Vec<String>> {
        let timeout = ParameterValue::Duration(Duration::from_millis(1500));
        text.parse::<ArgsTemplate>()?
            .fill(&[("batch_timeout", timeout, "1500ms".to_owned())])
    }

    fn filled(text: &str) -> Vec<String> {
        fill(text).unwrap()
    }

    #[test]
    fn placeholders_are_filled_and_words_split_without_a_shell() {
        assert_eq!(
            filled("--flush {batch_timeout_ms} -t={batch_timeout}"),
            ["--flush", "1500", "-t=1500ms"]
        );
        assert_eq!(filled("--seconds {batch_timeout_s}"), ["--seconds", "1.5"]);
        assert_eq!(filled("'two words' $HOME *"), ["two words", "$HOME", "*"]);
        assert_eq!(
            filled("'{{\"ms\": {batch_timeout_ms}}}'"),
            ["{\"ms\": 1500}"]
        );
        assert_eq!(filled(""), Vec::<String>::new());
        assert_eq!(filled("''"), [""]);
    }

    #[test]
    fn errors_name_the_mistake() {
        let error = |text| fill(text).unwrap_err().to_string();
        assert_eq!(error("'open"), "\"'open\" has a quote that is not closed");
        let brace = " has an unmatched brace; write {{ or }} for a brace";
        assert_eq!(
            [error("a}"), error("{a")],
            [format!("\"a}}\"{brace}"), format!("\"{{a\"{brace}")]
        );
        let unknown = error("{timeout}");
        assert!(
            unknown.starts_with("{timeout} is not a placeholder; there are "),
            "{unknown}"
        );
        assert!(
            unknown.contains("{batch_timeout_ms} (as in 1500)"),
            "{unknown}"
        );
    }

    #[test]
    fn a_variable_is_a_name_and_a_template() {
        let timeout = ParameterValue::Duration(Duration::from_millis(1500));
        let variable: EnvTemplate = "FLUSH=every {batch_timeout_s}=x".parse().unwrap();
        let filled = variable
            .fill(&[("batch_timeout", timeout, "1500ms".to_owned())])
            .unwrap();
        assert_eq!(filled, ("FLUSH".to_owned(), "every 1.5=x".to_owned()));
        assert_eq!(variable.to_string(), "FLUSH=every {batch_timeout_s}=x");
        assert!(
            "=5".parse::<EnvTemplate>()
                .unwrap_err()
                .to_string()
                .contains("write NAME=VALUE")
        );
        assert!("FLUSH".parse::<EnvTemplate>().is_err());
    }
}
