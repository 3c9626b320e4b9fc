//! Finds the environment variables from which a node may read its batch timeout.
//!
//! The default of such a variable is usually a string, which is no constant that can be varied. The user can set the
//! variable instead.

use bench_evidence::options::usage::BATCH_TIMEOUT_VARIABLE;

use crate::Source;
use crate::tokens::{Kind, Language, Token, tokens};

/// Parts of a name that suggest a duration.
const WORDS_OF_TIME: [&str; 16] = [
    "MS",
    "MILLIS",
    "MILLISECONDS",
    "S",
    "SEC",
    "SECS",
    "SECONDS",
    "DELAY",
    "INTERVAL",
    "TIMEOUT",
    "PERIOD",
    "TICK",
    "DURATION",
    "TIME",
    "WAIT",
    "WINDOW",
];
const WORDS_OF_SECONDS: [&str; 4] = ["S", "SEC", "SECS", "SECONDS"];

/// How many tokens may lie between a name such as `environ` and the variable, as in `environ.get("A")`.
const TOKENS_BEFORE: usize = 4;
/// How many tokens after the variable are searched for its default.
const TOKENS_AFTER: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimerVariable {
    pub name: String,
    /// The value for `--node-env`, in the unit that the name or the default suggests.
    pub placeholder: &'static str,
}

impl Source {
    /// Lists the environment variables that the code reads, and whose names suggest a duration.
    pub fn timer_variables(&self) -> Vec<TimerVariable> {
        let mut variables: Vec<TimerVariable> = Vec::new();
        for file in &self.files {
            for variable in variables_in(&file.searchable(), file.language) {
                if variables.iter().all(|known| known.name != variable.name) {
                    variables.push(variable);
                }
            }
        }
        variables
    }
}

fn variables_in(code: &str, language: Language) -> Vec<TimerVariable> {
    let tokens = tokens(code, language);
    let mut variables = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        let name = unquoted(token);
        let before = &tokens[index.saturating_sub(TOKENS_BEFORE)..index];
        if is_name_of_duration(name) && reads_environment(before, token) {
            let after = tokens.iter().skip(index + 1).take(TOKENS_AFTER);
            let default = after
                .filter(|token| token.kind == Kind::Text)
                .map(unquoted)
                .find(|text| text.starts_with(|letter: char| letter.is_ascii_digit()));
            variables.push(TimerVariable {
                name: name.to_owned(),
                placeholder: placeholder(name, default.unwrap_or_default()),
            });
        }
    }
    variables
}

fn unquoted<'a>(token: &Token<'a>) -> &'a str {
    token.text.trim_matches(['"', '\'', '`'])
}

fn is_name_of_duration(name: &str) -> bool {
    let is_variable = name
        .chars()
        .all(|letter| matches!(letter, 'A'..='Z' | '0'..='9' | '_'));
    is_variable
        && name != BATCH_TIMEOUT_VARIABLE
        && name.split('_').any(|word| WORDS_OF_TIME.contains(&word))
}

/// Returns whether `variable` is a string that a function such as `getenv` gets, or a field of `env`.
fn reads_environment(before: &[Token<'_>], variable: &Token<'_>) -> bool {
    if variable.kind == Kind::Text {
        return before
            .iter()
            .any(|token| token.kind == Kind::Name && token.text.to_lowercase().contains("env"));
    }
    matches!(before, [.., object, dot] if object.text == "env" && dot.text == ".")
}

fn placeholder(name: &str, default: &str) -> &'static str {
    if default.ends_with('s') {
        "{batch_timeout}"
    } else if name.split('_').any(|word| WORDS_OF_SECONDS.contains(&word)) || default.contains('.')
    {
        "{batch_timeout_s}"
    } else {
        "{batch_timeout_ms}"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flags(code: &str, language: Language) -> Vec<String> {
        variables_in(code, language)
            .iter()
            .map(|variable| format!("{}={}", variable.name, variable.placeholder))
            .collect()
    }

    #[test]
    fn a_variable_is_found_in_each_language_with_its_unit() {
        for (code, language, flag) in [
            (
                r#"int(os.environ.get("GOSSIP_MS", "200"))"#,
                Language::Python,
                "GOSSIP_MS={batch_timeout_ms}",
            ),
            (
                "float(os.getenv('FLUSH_INTERVAL', '0.2'))",
                Language::Python,
                "FLUSH_INTERVAL={batch_timeout_s}",
            ),
            (
                r#"env::var("SEND_DELAY_MS").unwrap_or("0".to_owned())"#,
                Language::Rust,
                "SEND_DELAY_MS={batch_timeout_ms}",
            ),
            (
                r#"parseInt(process.env.GOSSIP_MS || "200")"#,
                Language::JavaScript,
                "GOSSIP_MS={batch_timeout_ms}",
            ),
            (
                r#"time.ParseDuration(envOr("TICK", "200ms"))"#,
                Language::Go,
                "TICK={batch_timeout}",
            ),
        ] {
            assert_eq!(flags(code, language), [flag], "{code}");
        }
    }

    #[test]
    fn other_variables_and_other_strings_are_not_named() {
        for code in [
            r#"os.environ.get("BATCH_SIZE", "20")"#,
            r#"os.environ.get("LOG_LEVEL")"#,
            r#"reply(text="TIMEOUT")"#,
            r#"# os.environ.get("GOSSIP_MS", "200")"#,
        ] {
            assert!(flags(code, Language::Python).is_empty(), "{code}");
        }
    }
}
