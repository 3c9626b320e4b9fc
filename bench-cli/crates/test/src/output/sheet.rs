//! Tables before they have a form. The terminal, the page and Markdown each show them in their own way.

use std::collections::HashSet;
use std::ops::Range;

use comfy_table::{
    CellAlignment, ColumnConstraint, ContentArrangement, ContentLineStyle, LineStyle, Table, TableStyle,
    Width,
};

/// No lines but one below the header.
const PLAIN: TableStyle = TableStyle::new()
    .content_lines(ContentLineStyle::none())
    .header_separator(LineStyle::none().fill('─').junction('─'));

/// A table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sheet {
    /// The columns' names.
    pub header: Vec<String>,
    /// The cells, as many in a row as there are columns.
    pub rows: Vec<Vec<String>>,
    /// The columns with numbers: all but the first, unless something else is said.
    pub numbers: Range<usize>,
}

impl Sheet {
    /// A table without rows.
    pub fn new(header: &[&str]) -> Sheet {
        let header = header.iter().copied().map(String::from).collect();
        Sheet { header, rows: Vec::new(), numbers: 1..usize::MAX }
    }

    /// Removes the column of this name, if there is one.
    pub fn remove(&mut self, name: &str) {
        if let Some(place) = self.header.iter().position(|title| title == name) {
            self.header.remove(place);
            self.rows.iter_mut().for_each(|row| drop(row.remove(place)));
        }
    }

    /// The table in lines of up to `width` columns. Where it is too wide, titles break into several lines,
    /// and so does the column `words`. What is still too wide is divided into tables below each other. A
    /// table whose numbers have no room stays as it is.
    pub fn text(&self, words: usize, width: usize) -> String {
        let fits = |text: &String| text.lines().all(|line| line.chars().count() <= width);
        let shown = |columns: &[usize]| {
            let whole = Some(self.table(columns).trim_fmt()).filter(fits);
            whole.or_else(|| Some(self.narrow(columns, words, width)).filter(fits))
        };
        let all: Vec<usize> = (0..self.header.len()).collect();
        shown(&all).or_else(|| self.divided(shown)).unwrap_or_else(|| self.table(&all).trim_fmt())
    }

    /// Some columns of the table.
    fn table(&self, columns: &[usize]) -> Table {
        let chosen =
            |cells: &[String]| columns.iter().map(|&column| cells[column].clone()).collect::<Vec<_>>();
        let mut table = Table::new();
        table.load_style(PLAIN).set_header(chosen(&self.header));
        table.add_rows(self.rows.iter().map(|row| chosen(row)));
        for column in table.column_iter_mut().filter(|column| self.numbers.contains(&columns[column.index])) {
            column.set_cell_alignment(CellAlignment::Right);
        }
        table
    }

    /// Some columns, with broken titles and `words`.
    fn narrow(&self, columns: &[usize], words: usize, width: usize) -> String {
        /// Titles and words may break after so many letters.
        const TITLE: usize = 8;
        const WORD: usize = 16;
        let length = |text: &str| text.chars().count();
        let mut table = self.table(columns);
        let mut titles = Vec::new();
        for column in table.column_iter_mut() {
            let index = columns[column.index];
            let cells = self.rows.iter().map(|row| row[index].as_str());
            let least = if index == words {
                cells.flat_map(str::split_whitespace).map(length).max().map(|longest| longest.min(WORD))
            } else {
                cells.map(length).max()
            };
            let title = broken(&self.header[index], least.unwrap_or_default().max(TITLE));
            let least = title.lines().map(length).chain(least).max().unwrap_or_default();
            titles.push(title);
            let least = u16::try_from(least).unwrap_or(u16::MAX).saturating_add(column.padding_width());
            column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(least)));
        }
        let width = u16::try_from(width).unwrap_or(u16::MAX);
        table.set_header(titles).set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
        table.trim_fmt()
    }

    /// Several tables, each with the first columns, which tell the rows apart, and as many others as fit.
    fn divided(&self, shown: impl Fn(&[usize]) -> Option<String>) -> Option<String> {
        let all = self.header.len();
        let is_distinct = |first: &usize| {
            let mut seen = HashSet::new();
            self.rows.iter().all(|row| seen.insert(&row[..*first]))
        };
        let first = (1..all).find(is_distinct)?;
        let (mut parts, mut next) = (Vec::new(), first);
        while next < all {
            let with = |end: usize| Some((end, shown(&(0..first).chain(next..end).collect::<Vec<_>>())?));
            let (end, part) = (next + 1..=all).rev().find_map(with)?;
            parts.push(part);
            next = end;
        }
        Some(parts.join("\n\n"))
    }
}

/// A title in lines of about `width` columns. It breaks at spaces, and after the signs that divide names and
/// paths.
fn broken(title: &str, width: usize) -> String {
    let mut lines = vec![String::new()];
    for piece in title.split_inclusive([' ', '/', '-', '_', '.']) {
        let last = lines.last_mut().expect("there is a first line");
        if last.is_empty() || last.chars().count() + piece.trim_end().chars().count() <= width {
            last.push_str(piece);
        } else {
            lines.push(piece.to_owned());
        }
    }
    lines.iter().map(|line| line.trim_end()).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sheet(names: &[&str]) -> Sheet {
        let mut sheet = Sheet::new(&["series", "timeout", "before-the-change", "after the change"]);
        let row = |name: &&str| [name, "50", "12345 (12340–12350)", "1"].map(str::to_owned).to_vec();
        sheet.rows = names.iter().map(row).collect();
        sheet
    }

    #[test]
    fn titles_break_between_words_and_wide_tables_are_divided() {
        let sheet = sheet(&["hub", "tree"]);
        assert!(sheet.text(0, 80).contains("before-the-change   after the change\n"));
        let lines = |width| sheet.text(0, width).lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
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
