//! Shell quoting for the commands that bench-cli prints.

use std::borrow::Cow;
use std::path::Path;

/// Quotes `word` if a shell would otherwise split or expand it.
pub fn quote(word: &str) -> Cow<'_, str> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./,:=@%+".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        return Cow::Borrowed(word);
    }
    // Quoting fails only on NUL, which a command-line argument cannot contain.
    shlex::try_quote(word).unwrap_or(Cow::Borrowed(word))
}

/// Turns a path into an unquoted argument. A leading dash gets `./` before it, so that the path is not taken for a flag.
pub fn path_argument(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().to_string_lossy();
    if text.starts_with('-') {
        format!("./{text}")
    } else {
        text.into_owned()
    }
}

/// Turns a path into an argument, and quotes it for a shell if necessary.
pub fn path(path: &Path) -> String {
    quote(&path_argument(path)).into_owned()
}

/// Joins `words` into a command line, quoting as necessary.
pub fn join<S: AsRef<str>>(words: &[S]) -> String {
    words
        .iter()
        .map(|word| quote(word.as_ref()))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Formats environment variables as the prefix of a shell command. Uses `env` if a name is not a valid shell
/// identifier.
pub fn assignments(variables: &[(String, String)]) -> String {
    let mut text = String::new();
    if !variables.iter().all(|(name, _)| is_identifier(name)) {
        text += "env ";
    }
    for (name, value) in variables {
        text += &format!("{}={} ", quote(name), quote(value));
    }
    text
}

fn is_identifier(name: &str) -> bool {
    !name.starts_with(|first: char| first.is_ascii_digit())
        && (name.chars()).all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_with_a_leading_dash_is_not_a_flag() {
        assert_eq!(path(Path::new("-new")), "./-new");
        assert_eq!(path(Path::new("-a b")), "'./-a b'");
        assert_eq!(path(Path::new("results/-new")), "results/-new");
    }

    #[test]
    fn words_are_quoted_only_where_a_shell_needs_it() {
        assert_eq!(
            join(&["--rate=5", "a b", "", "$x", "50..=100:10"]),
            "--rate=5 'a b' '' '$x' 50..=100:10"
        );
    }
}
