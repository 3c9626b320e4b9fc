//! Markdown, for a README, a blog post or a pull request.

pub mod best_timeouts;
mod block;
pub mod comparison;
pub mod confirmation;
pub mod grid;
pub mod summary;

use bench_evidence::output::sheet::Sheet;

use crate::sentences::slope_remark::SlopeRemark;

/// Formats `sheet` as a Markdown table, with numeric columns aligned right.
pub(crate) fn table(sheet: &Sheet) -> String {
    let line = |cells: &[String]| {
        let cells: Vec<String> = cells.iter().map(|cell| escape(cell)).collect();
        format!("| {} |\n", cells.join(" | "))
    };
    let rule = |column| {
        if sheet.numbers.contains(&column) {
            "---:|"
        } else {
            "---|"
        }
    };
    let rule = (0..sheet.header.len()).map(rule);
    let mut text = line(&sheet.header) + "|" + &rule.collect::<String>() + "\n";
    text.extend(sheet.rows.iter().map(|cells| line(cells)));
    text
}

/// Formats `remark` as a paragraph, with its command as code.
fn slope_remark(remark: &SlopeRemark) -> String {
    let mut text = format!("{}\n", escape(&remark.text()));
    if let Some(command) = &remark.command {
        text += &format!("\n    {}\n", command.replace('\n', "\n    "));
    }
    text
}

/// Formats `lines` as a bulleted list followed by a blank line, or returns "" if there are none.
fn list(lines: &[String]) -> String {
    let lines: String = lines
        .iter()
        .map(|line| format!("- {}\n", escape(line)))
        .collect();
    if lines.is_empty() {
        lines
    } else {
        lines + "\n"
    }
}

/// Escapes Markdown and HTML syntax in `text`, and replaces control characters with spaces.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '<' | '#' => {
                escaped.extend(['\\', character])
            }
            '&' => escaped.push_str("&amp;"),
            control if control.is_control() => escaped.push(' '),
            plain => escaped.push(plain),
        }
    }
    escaped
}
