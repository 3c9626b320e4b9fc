//! Escaping for XML that is written without a template. HTML pages use [`super::html`].

/// Escapes `text` for element content or a quoted attribute. Control characters become U+FFFD.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            control if is_unprintable(control) => escaped.push('\u{fffd}'),
            plain => escaped.push(plain),
        }
    }
    escaped
}

/// Returns whether `character` is a control character other than newline and tab, U+FFFE or U+FFFF. XML cannot
/// represent most of these, not even as entities.
pub(super) fn is_unprintable(character: char) -> bool {
    character.is_control() && !matches!(character, '\n' | '\t')
        || matches!(character, '\u{fffe}' | '\u{ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_and_control_characters_are_replaced() {
        assert_eq!(
            escape("<a b=\"c\">'&'\u{1b}\n"),
            "&lt;a b=&quot;c&quot;&gt;&#39;&amp;&#39;\u{fffd}\n"
        );
        assert_eq!(escape("é ünchanged"), "é ünchanged");
    }
}
