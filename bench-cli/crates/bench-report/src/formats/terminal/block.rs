//! The blocks of a result for a terminal.

use super::WIDEST;
use bench_analysis::Conclusions;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::terminal::plain;
use bench_evidence::output::wrap;

use crate::block::{BlockPart, Ending, Step};

const INDENT: &str = "  ";
const COLUMN_GAP: &str = "   ";
/// The width of the longest label of a step, with its colon.
const LABEL_WIDTH: usize = 8;

/// What depends on the terminal, and on where its user stands.
pub struct Style<'a> {
    pub width: usize,
    pub command: &'a dyn Fn(&Step) -> String,
    /// Colours the verdict of a headline.
    pub highlight: &'a dyn Fn(&str) -> String,
}

/// Renders the result without colours, for a reader in the node's folder.
pub fn for_report(conclusions: &Conclusions<'_>, width: usize) -> String {
    let style = Style {
        width,
        command: &|step| step.in_report(conclusions),
        highlight: &str::to_owned,
    };
    render(&Ending::new(conclusions), &style)
}

/// Returns text whose only control characters, apart from line breaks, are those of [`Style::highlight`].
pub fn render(ending: &Ending, style: &Style<'_>) -> String {
    let mut text = String::new();
    let mut follows_step = false;

    for block in &ending.blocks {
        let headline = wrap::to_width(&plain(&block.headline()), style.width).join("\n");
        text += &format!(
            "\n{}\n",
            headline.replacen(block.verdict, &(style.highlight)(block.verdict), 1)
        );
        follows_step = false;
        add_parts(&mut text, &block.parts, &mut follows_step, style);
    }
    add_parts(&mut text, &ending.closing, &mut follows_step, style);
    text
}

/// Puts an empty line before each part, except between two steps.
fn add_parts(text: &mut String, parts: &[BlockPart], follows_step: &mut bool, style: &Style<'_>) {
    for part in parts {
        let is_step = matches!(part, BlockPart::Step(_));
        if !(is_step && *follows_step) {
            text.push('\n');
        }
        *follows_step = is_step;

        let lines = match part {
            BlockPart::Text(prose) | BlockPart::Cause(prose) => {
                wrap::to_width(prose, style.width.saturating_sub(INDENT.len()))
            }
            BlockPart::Figures(sheet) => aligned(sheet),
            BlockPart::Table(sheet) => {
                let table = sheet.text(0, style.width.min(WIDEST).saturating_sub(INDENT.len()));
                table.lines().map(str::to_owned).collect()
            }
            // A command stays on one line, so that it can be pasted.
            BlockPart::Step(step) => vec![labelled(step.label(), &(style.command)(step))],
        };
        text.extend(
            lines
                .iter()
                .map(|line| format!("{INDENT}{}\n", plain(line))),
        );
    }
}

/// Formats a step as it stands below a headline, for a command that prints no whole block.
pub fn step_line(label: &str, text: &str) -> String {
    format!("{INDENT}{}", labelled(label, text))
}

fn labelled(label: &str, text: &str) -> String {
    format!("{:LABEL_WIDTH$} {text}", format!("{label}:"))
}

/// Aligns the first column to the left, and the others to the right.
fn aligned(sheet: &Sheet) -> Vec<String> {
    let rows: Vec<&Vec<String>> = [&sheet.header].into_iter().chain(&sheet.rows).collect();
    let mut lines = vec![String::new(); rows.len()];

    for column in 0..sheet.header.len() {
        let width = rows
            .iter()
            .map(|row| row[column].chars().count())
            .max()
            .unwrap_or(0);
        for (line, row) in lines.iter_mut().zip(&rows) {
            let cell = &row[column];
            *line += &if column == 0 {
                format!("{cell:width$}")
            } else {
                format!("{COLUMN_GAP}{cell:>width$}")
            };
        }
    }
    lines
}
