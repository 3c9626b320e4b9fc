//! Keeps the escaped characters of a Markdown table from being read as bars or emphasis.

/// The characters that the reports escape with a backslash.
const ESCAPED: [char; 9] = ['\\', '`', '*', '_', '[', ']', '|', '<', '#'];

/// Pairs each with one of Unicode's noncharacters, which are reserved for such a use.
fn stand_ins() -> impl Iterator<Item = (char, char)> {
    ESCAPED.into_iter().zip('\u{fdd0}'..)
}

pub(super) fn protect(line: &str) -> String {
    stand_ins().fold(line.to_owned(), |line, (escaped, stand_in)| {
        line.replace(&format!("\\{escaped}"), &stand_in.to_string())
    })
}

pub(super) fn restore(cell: &str) -> String {
    stand_ins().fold(cell.replace("&amp;", "&"), |cell, (escaped, stand_in)| {
        cell.replace(stand_in, &escaped.to_string())
    })
}

#[cfg(test)]
mod tests {
    use super::super::grid::Delimiter;

    #[test]
    fn escaped_names_are_read_as_they_were_given() {
        let rows = Delimiter::Bar.rows(r"| \_old | **tree\<4** | a\|b\* | R&amp;D\\| C:\new |");
        assert_eq!(
            rows[0].texts().collect::<Vec<_>>(),
            ["_old", "tree<4", "a|b*", r"R&D\", r"C:\new"]
        );
    }
}
