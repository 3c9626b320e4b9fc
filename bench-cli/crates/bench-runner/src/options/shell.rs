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

/// Quotes a path for a shell, if necessary.
pub fn path(path: &Path) -> String {
    quote(&path.to_string_lossy()).into_owned()
}

/// Joins `words` into a command line, quoting as necessary.
pub fn join<S: AsRef<str>>(words: &[S]) -> String {
    words
        .iter()
        .map(|word| quote(word.as_ref()))
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_only_where_a_shell_needs_it() {
        assert_eq!(
            join(&["--rate=5", "a b", "", "$x", "50..=100:10"]),
            "--rate=5 'a b' '' '$x' 50..=100:10"
        );
    }
}
