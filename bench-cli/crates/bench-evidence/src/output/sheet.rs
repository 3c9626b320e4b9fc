//! Tables of text, independent of whether they are rendered for a terminal, as HTML or as Markdown.

use std::collections::HashSet;
use std::ops::Range;

use comfy_table::{
    CellAlignment, ColumnConstraint, ContentArrangement, ContentLineStyle, LineStyle, Table,
    TableStyle, Width,
};

/// A table style whose only rule is the one below the header.
const PLAIN: TableStyle = TableStyle::new()
    .content_lines(ContentLineStyle::none())
    .header_separator(LineStyle::none().fill('─').junction('─'));

/// A table of text cells with a header row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sheet {
    /// The columns' names.
    pub header: Vec<String>,
    /// The rows of the table. Each row has one cell per column.
    pub rows: Vec<Vec<String>>,
    /// The indices of the numeric columns, which are right-aligned. By default, all but the first.
    pub numbers: Range<usize>,
    /// Whether a row is identified by its first two cells, and not by the first alone.
    pub has_two_keys: bool,
    /// The titles of the columns that stay with the column before them when the table is split.
    pub attached: &'static [&'static str],
}

impl Sheet {
    /// Creates a table without rows.
    pub fn new(header: &[&str]) -> Sheet {
        let header = header.iter().copied().map(String::from).collect();
        Sheet {
            header,
            rows: Vec::new(),
            numbers: 1..usize::MAX,
            has_two_keys: false,
            attached: &[],
        }
    }

    /// Removes the column of this name, if there is one.
    pub fn remove(&mut self, name: &str) {
        if let Some(index) = self.header.iter().position(|title| title == name) {
            self.has_two_keys &= index > 1;
            self.header.remove(index);
            self.rows.iter_mut().for_each(|row| drop(row.remove(index)));
        }
    }

    /// Renders the table for a terminal that is `width` characters wide.
    ///
    /// If the table is too wide, wraps the column titles and the cells of the column at index `words`. If
    /// that is not enough, splits the table into several. If even that fails, returns the table at its full
    /// width.
    pub fn text(&self, words: usize, width: usize) -> String {
        let all: Vec<usize> = (0..self.header.len()).collect();
        self.within(&all, words, width)
            .or_else(|| self.divided(words, width))
            .unwrap_or_else(|| self.table(&all).trim_fmt())
    }

    /// Renders `columns`, or returns `None` if they do not fit into `width`.
    fn within(&self, columns: &[usize], words: usize, width: usize) -> Option<String> {
        let fits = |text: &String| text.lines().all(|line| line.chars().count() <= width);
        let whole = Some(self.table(columns).trim_fmt()).filter(fits);
        whole.or_else(|| Some(self.narrow(columns, words, width)).filter(fits))
    }

    /// Builds a table of the columns with these indices.
    fn table(&self, columns: &[usize]) -> Table {
        let chosen = |cells: &[String]| {
            columns
                .iter()
                .map(|&column| cells[column].clone())
                .collect::<Vec<_>>()
        };
        let mut table = Table::new();
        table.load_style(PLAIN).set_header(chosen(&self.header));
        table.add_rows(self.rows.iter().map(|row| chosen(row)));
        for column in table
            .column_iter_mut()
            .filter(|column| self.numbers.contains(&columns[column.index]))
        {
            column.set_cell_alignment(CellAlignment::Right);
        }
        table
    }

    /// Renders `columns` within `width` if possible, by wrapping the titles and the column `words`.
    fn narrow(&self, columns: &[usize], words: usize, width: usize) -> String {
        /// The minimum width, in characters, to which a column title is wrapped.
        const MIN_TITLE_CHARS: usize = 8;
        /// A word with more characters than this may be broken across lines.
        const MAX_WORD_CHARS: usize = 16;
        let length = |text: &str| text.chars().count();
        let mut table = self.table(columns);
        let mut titles = Vec::new();
        for column in table.column_iter_mut() {
            let index = columns[column.index];
            let cells = self.rows.iter().map(|row| row[index].as_str());
            let min_width = if index == words {
                cells
                    .flat_map(str::split_whitespace)
                    .map(length)
                    .max()
                    .map(|longest| longest.min(MAX_WORD_CHARS))
            } else {
                cells.flat_map(str::lines).map(length).max()
            };
            let title = wrap_title(
                &self.header[index],
                min_width.unwrap_or_default().max(MIN_TITLE_CHARS),
            );
            let min_width = title
                .lines()
                .map(length)
                .chain(min_width)
                .max()
                .unwrap_or_default();
            titles.push(title);
            let min_width = u16::try_from(min_width)
                .unwrap_or(u16::MAX)
                .saturating_add(column.padding_width());
            column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(min_width)));
        }
        let width = u16::try_from(width).unwrap_or(u16::MAX);
        table
            .set_header(titles)
            .set_content_arrangement(ContentArrangement::Dynamic)
            .set_width(width);
        table.trim_fmt()
    }

    /// Splits a table that is too wide into several narrower ones. Each repeats the leading columns that identify a row,
    /// and leaves out the rows that are empty in it.
    fn divided(&self, words: usize, width: usize) -> Option<String> {
        let all = self.header.len();
        let is_distinct = |first: &usize| {
            let mut seen = HashSet::new();
            self.rows.iter().all(|row| seen.insert(&row[..*first]))
        };
        let first = (1..all).find(is_distinct)?;
        let (mut parts, mut next) = (Vec::new(), first);
        while next < all {
            let with = |end: usize| {
                let mut part = self.clone();
                part.rows
                    .retain(|row| row[next..end].iter().any(|cell| !cell.is_empty()));
                let columns: Vec<usize> = (0..first).chain(next..end).collect();
                Some((end, part.within(&columns, words, width)?))
            };
            let may_end = |end: &usize| {
                (self.header.get(*end)).is_none_or(|title| !self.attached.contains(&&**title))
            };
            let (end, part) = (next + 1..=all).rev().filter(may_end).find_map(with)?;
            parts.push(part);
            next = end;
        }
        Some(parts.join("\n\n"))
    }
}

/// Wraps a title to about `width` characters. Breaks at spaces, and after `/`, `-`, `_` and `.`.
fn wrap_title(title: &str, width: usize) -> String {
    let mut lines = vec![String::new()];
    for piece in title.split_inclusive([' ', '/', '-', '_', '.']) {
        let last = lines.last_mut().expect("there is a first line");
        if last.is_empty() || last.chars().count() + piece.trim_end().chars().count() <= width {
            last.push_str(piece);
        } else {
            lines.push(piece.to_owned());
        }
    }
    lines
        .iter()
        .map(|line| line.trim_end())
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sheet(names: &[&str]) -> Sheet {
        let mut sheet = Sheet::new(&["series", "timeout", "before-the-change", "after the change"]);
        let row = |name: &&str| {
            [name, "50", "12345 (12340–12350)", "1"]
                .map(str::to_owned)
                .to_vec()
        };
        sheet.rows = names.iter().map(row).collect();
        sheet
    }

    #[test]
    fn titles_break_between_words_and_wide_tables_are_divided() {
        let sheet = sheet(&["hub", "tree"]);
        assert!(
            sheet
                .text(0, 80)
                .contains("before-the-change   after the change\n")
        );
        let lines = |width| {
            sheet
                .text(0, width)
                .lines()
                .map(str::trim_end)
                .collect::<Vec<_>>()
                .join("\n")
        };
        assert_eq!(
            lines(50),
            " series   timeout     before-the-change    after
                                             the
                                          change
─────────────────────────────────────────────────
 hub           50   12345 (12340–12350)        1
 tree          50   12345 (12340–12350)        1"
        );
        assert_eq!(
            lines(40),
            " series   timeout     before-the-change
────────────────────────────────────────
 hub           50   12345 (12340–12350)
 tree          50   12345 (12340–12350)

 series   after the change
───────────────────────────
 hub                     1
 tree                    1"
        );
    }

    #[test]
    fn a_table_stays_whole_if_nothing_tells_its_rows_apart_or_a_number_has_no_room() {
        let [same, long] = [sheet(&["hub", "hub"]), sheet(&["hub", "tree"])];
        assert_eq!(same.text(0, 40), same.text(0, 80));
        assert_eq!(long.text(0, 20), long.text(0, 80));
    }
}
