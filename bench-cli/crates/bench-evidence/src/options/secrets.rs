//! Keeps the values of secret variables out of every file and every printed command.
//!
//! A value is replaced by [`HIDDEN`] as soon as it is read, and comes back only in the environment of a child process. So
//! no code in between can leak it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Context as _;

/// Stands for the value of a secret. A command that has it takes the value from its own environment.
pub const HIDDEN: &str = "***";

/// Which names are those of secrets, in the words of `--help` and the manual.
pub const RULE: &str = "has the word SECRET or PASSWORD, or ends in TOKEN, SECRET, PASSWORD, API_KEY, APIKEY, ACCESS_KEY or PRIVATE_KEY";
const WORDS: [&str; 2] = ["SECRET", "PASSWORD"];
const ENDINGS: [&str; 7] = [
    "TOKEN",
    "SECRET",
    "PASSWORD",
    "API_KEY",
    "APIKEY",
    "ACCESS_KEY",
    "PRIVATE_KEY",
];
/// Shorter values occur in messages by chance.
const MIN_LENGTH_TO_HIDE_IN_TEXT: usize = 6;

static VALUES: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

fn values() -> MutexGuard<'static, BTreeMap<String, String>> {
    VALUES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns whether `value` must be hidden. A placeholder alone, as in `FIRST_TOKEN={k}`, tells nothing, and
/// a number of under four digits is a setting.
fn is_secret(name: &str, value: &str) -> bool {
    let is_placeholder = value.strip_circumfix('{', '}').is_some_and(|name| {
        name.chars()
            .all(|letter| letter.is_alphanumeric() || letter == '_')
    });
    let is_small_number = value.len() < 4 && value.bytes().all(|byte| byte.is_ascii_digit());
    is_name_of_secret(name) && !is_small_number && !is_placeholder
}

fn is_name_of_secret(name: &str) -> bool {
    // A word also ends where a capital follows a small letter, as in `secretKey`.
    let mut words = name.as_bytes().chunk_by(|before, next| {
        before.is_ascii_alphabetic()
            && next.is_ascii_alphabetic()
            && !(before.is_ascii_lowercase() && next.is_ascii_uppercase())
    });
    let has_word = words.any(|word| {
        WORDS
            .iter()
            .any(|secret| word.eq_ignore_ascii_case(secret.as_bytes()))
    });

    let name = name.to_ascii_uppercase();
    has_word || ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Returns what to store and to print as the value of the variable `name`.
pub fn shown(name: &str, value: &str) -> String {
    if is_secret(name, value) {
        HIDDEN
    } else {
        value
    }
    .to_owned()
}

/// Like [`shown`], but keeps a secret for [`revealed`]. The last one that is typed counts.
pub fn keep_typed(name: &str, value: &str) -> String {
    if is_secret(name, value) && value != HIDDEN {
        values().insert(name.to_owned(), value.to_owned());
    }
    shown(name, value)
}

/// Like [`keep_typed`], for a value in a file, which replaces none that was typed.
pub(crate) fn keep_read(name: &str, value: &str) -> String {
    let is_known = values().contains_key(name);
    if is_known {
        shown(name, value)
    } else {
        keep_typed(name, value)
    }
}

/// Takes the secrets among `variables` that were not typed from the environment, so that messages hide them too.
///
/// # Errors
/// If the environment lacks one.
pub fn load_inherited(variables: &[(String, String)]) -> anyhow::Result<()> {
    for (name, value) in variables {
        if value == HIDDEN && is_secret(name, value) && !values().contains_key(name) {
            let inherited = std::env::var(name).ok().with_context(|| {
                format!("the value of {name} is a secret, and so is not stored; first run: export {name}=VALUE")
            })?;
            values().insert(name.clone(), inherited);
        }
    }
    Ok(())
}

/// Returns `variables` for the environment of a child. A secret that was not typed is left out, and so is inherited.
pub fn revealed(variables: &[(String, String)]) -> Vec<(String, String)> {
    let reveal = |(name, value): &(String, String)| {
        let value = if is_secret(name, value) && value == HIDDEN {
            values().get(name)?.clone()
        } else {
            value.clone()
        };
        Some((name.clone(), value))
    };
    variables.iter().filter_map(reveal).collect()
}

/// Lists all secrets, for a program that passes its environment on to later commands.
pub fn all() -> BTreeMap<String, String> {
    values().clone()
}

/// Hides the secrets that `--node-env` has among the `words` of a command line.
pub fn hidden_in(mut words: Vec<String>) -> Vec<String> {
    const FLAG: &str = "--node-env";
    let mut follows_flag = false;
    for word in &mut words {
        let variable = if follows_flag {
            Some(word.as_str())
        } else {
            word.strip_prefix("--node-env=")
        };
        if let Some((name, value)) = variable.and_then(|variable| variable.split_once('=')) {
            *word = format!(
                "{}{}",
                &word[..word.len() - value.len()],
                shown(name, value)
            );
        }
        follows_flag = word == FLAG;
    }
    words
}

/// Hides the secrets in a message, such as a line that a node has printed.
pub(crate) fn hidden_in_text(text: &str) -> String {
    let known = values();
    let long = known
        .values()
        .filter(|value| value.len() >= MIN_LENGTH_TO_HIDE_IN_TEXT);
    long.fold(text.to_owned(), |text, value| text.replace(value, HIDDEN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_anywhere_in_a_name_makes_a_secret() {
        for name in [
            "SECRET_KEY",
            "db.password.old",
            "MY_SECRET_2",
            "PASSWORD1",
            "secretKey",
        ] {
            assert_eq!(shown(name, "hunter2"), HIDDEN, "{name}");
        }
        for name in ["SECRETARY_NAME", "PASSWORDLESS_MODE", "TOKEN_RING_SIZE"] {
            assert_eq!(shown(name, "hunter2"), "hunter2", "{name}");
        }
    }

    #[test]
    fn the_help_and_the_manual_have_the_whole_rule() {
        let capitals = |word: &&str| word.starts_with(|letter: char| letter.is_ascii_uppercase());
        let named: Vec<&str> = RULE.split([' ', ',']).filter(capitals).collect();
        assert_eq!(named, [&WORDS[..], &ENDINGS].concat());

        let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/operations.md");
        assert!(
            std::fs::read_to_string(manual)
                .unwrap()
                .replace('`', "")
                .contains(RULE)
        );
    }

    #[test]
    fn only_the_ending_of_a_name_makes_a_secret() {
        for name in [
            "TOKEN",
            "GH_TOKEN",
            "db_password",
            "CLIENT_SECRET",
            "MY_API_KEY",
        ] {
            assert_eq!(shown(name, "4711"), HIDDEN);
        }
        for (name, value) in [
            ("KEY_COUNT", "4"),
            ("TOKENS", "4"),
            ("SORT_KEY", "id"),
            ("FIRST_TOKEN", "{k}"),
        ] {
            assert_eq!(shown(name, value), value);
        }
    }

    #[test]
    fn a_typed_secret_reaches_only_the_child() {
        let variables = [(
            "UNIT_TOKEN".to_owned(),
            keep_typed("UNIT_TOKEN", "a=b{c 4711"),
        )];
        assert_eq!(variables[0].1, HIDDEN);
        assert_eq!(revealed(&variables)[0].1, "a=b{c 4711");
        assert_eq!(hidden_in_text("bad token a=b{c 4711!"), "bad token ***!");
        assert!(load_inherited(&variables).is_ok());
        assert!(load_inherited(&[("UNTYPED_TOKEN".to_owned(), HIDDEN.to_owned())]).is_err());
    }

    #[test]
    fn a_command_line_loses_only_the_values_of_secrets() {
        let line =
            "sweep --node-env A_TOKEN=x --node-env=B_TOKEN=y=z --node-env K=1 --build C_TOKEN=v";
        assert_eq!(
            hidden_in(line.split(' ').map(str::to_owned).collect()).join(" "),
            "sweep --node-env A_TOKEN=*** --node-env=B_TOKEN=*** --node-env K=1 --build C_TOKEN=v"
        );
    }

    #[test]
    fn keys_are_secrets_and_small_numbers_are_not() {
        for name in [
            "AWS_SECRET_ACCESS_KEY",
            "ssh_private_key",
            "OPENAI_APIKEY",
            "PIN_TOKEN",
        ] {
            assert_eq!(
                [shown(name, "4711"), shown(name, "a1")],
                [HIDDEN; 2],
                "{name}"
            );
        }
        for (name, value) in [
            ("HOLD_TOKEN", "4"),
            ("HOLD_TOKEN", "999"),
            ("SORT_KEY", "arrival"),
        ] {
            assert_eq!(shown(name, value), value);
        }
    }
}
