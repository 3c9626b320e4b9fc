//! Removes what Markdown hides or strikes out.

/// The marks around a comment, which may span lines.
const COMMENT: [&str; 2] = ["<!--", "-->"];
const STRIKES: [[&str; 2]; 4] = [
    ["~~", "~~"],
    ["<del>", "</del>"],
    ["<s>", "</s>"],
    ["<strike>", "</strike>"],
];

/// Returns `text` without its withdrawn parts, and a description of each. All lines keep their numbers.
pub(super) fn remove(text: &str) -> (String, Vec<String>) {
    let mut notes = Vec::new();
    let mut visible = text.to_owned();
    while let Some(start) = visible.find(COMMENT[0]) {
        let end = visible[start..]
            .find(COMMENT[1])
            .map_or(visible.len(), |at| start + at + COMMENT[1].len());
        if visible[start..end].contains(|letter: char| letter.is_ascii_digit()) {
            notes.push(format!(
                "line {} (a comment)",
                visible[..start].matches('\n').count() + 1
            ));
        }
        let blank = "\n".repeat(visible[start..end].matches('\n').count());
        visible.replace_range(start..end, &blank);
    }
    let mut lines = Vec::new();
    for (number, line) in (1..).zip(visible.split('\n')) {
        let cells: Vec<(&str, String)> = line
            .split('|')
            .map(|cell| (cell, without_struck_text(cell)))
            .collect();
        // A correction, as in `~~30~~ 50`, leaves its row standing. A cell without one withdraws the row.
        let has_number = |text: &str| text.contains(|letter: char| letter.is_ascii_digit());
        let is_struck_whole = line.trim_start().starts_with("~~|");
        if is_struck_whole
            || cells
                .iter()
                .any(|(cell, kept)| has_number(cell) && !has_number(kept))
        {
            notes.push(format!("line {number} (struck out)"));
            lines.push(String::new());
        } else {
            lines.push(
                cells
                    .into_iter()
                    .map(|(_, kept)| kept)
                    .collect::<Vec<_>>()
                    .join("|"),
            );
        }
    }
    (lines.join("\n"), notes)
}

/// A mark that the cell does not close strikes out its rest. Three tildes fence code.
fn without_struck_text(cell: &str) -> String {
    if cell.contains("~~~") {
        return cell.to_owned();
    }

    let mut kept = cell.to_owned();
    for [open, close] in STRIKES {
        while let Some(start) = kept.find(open) {
            let inside = start + open.len();
            let end = kept[inside..]
                .find(close)
                .map_or(kept.len(), |at| inside + at + close.len());
            kept.replace_range(start..end, "");
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn withdrawn_rows_go_and_corrections_stay() {
        let text = "|a|b|\n|~~1~~|2|\n|3|<del>4</del> 5|\n<!-- old\n|6|7| -->\n|~~10|11~~|\n~~~\n";
        let (kept, notes) = remove(text);
        assert_eq!(kept, "|a|b|\n\n|3| 5|\n\n\n\n~~~\n");
        assert_eq!(
            notes,
            [
                "line 4 (a comment)",
                "line 2 (struck out)",
                "line 6 (struck out)"
            ]
        );
    }
}
