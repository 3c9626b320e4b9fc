//! A lenient CSV reader for files saved by spreadsheets, pandas and R. It accepts commas, semicolons or tabs
//! as delimiters, decimal commas, a title above the header, and empty rows.

use csv::{ReaderBuilder, StringRecord, Trim};

use super::{cell, columns};

/// The number of leading lines that are searched for the header.
const MAX_HEADER_LINE: usize = 20;

/// A table within a file's text, with its detected delimiter and decimal separator.
pub struct Table<'a> {
    /// The text from the header line onwards.
    text: &'a str,
    lines_above: usize,
    delimiter: char,
    has_decimal_commas: bool,
}

pub(super) struct Row {
    /// The line number in the file, starting at 1.
    pub(super) line: usize,
    pub(super) fields: StringRecord,
}

impl<'a> Table<'a> {
    /// Finds the header line and delimiter with which the table has all `required` columns.
    ///
    /// # Errors
    /// If there is no such header, returns the first required column that the best candidate lacks.
    pub fn find(text: &'a str, required: &[&'static str]) -> Result<Table<'a>, &'static str> {
        let starts = std::iter::once(0).chain(text.match_indices('\n').map(|(end, _)| end + 1));
        let tables: Vec<Table<'_>> = starts
            .take(MAX_HEADER_LINE)
            .enumerate()
            .flat_map(|(lines_above, start)| {
                let text = &text[start..];
                [',', ';', '\t'].map(|delimiter| Table {
                    text,
                    lines_above,
                    delimiter,
                    has_decimal_commas: false,
                })
            })
            .collect();
        let missing = |table: &Table<'_>| -> Vec<&'static str> {
            let names = table
                .text
                .lines()
                .next()
                .unwrap_or_default()
                .split(table.delimiter);
            let names: Vec<String> = names
                .map(|name| column_name(name.trim().trim_matches('"')))
                .collect();
            let is_missing = |name: &&str| names.iter().all(|other| other != name);
            required.iter().copied().filter(is_missing).collect()
        };
        let complete = tables.iter().find(|table| missing(table).is_empty());
        let best = complete
            .or_else(|| tables.iter().min_by_key(|table| missing(table).len()))
            .expect("every text has a first line");
        match missing(best).first() {
            Some(name) => Err(name),
            None => Ok(Table {
                has_decimal_commas: best.uses_decimal_commas(),
                ..*best
            }),
        }
    }

    /// Like [`Table::rows`], but leaves apostrophes and decimal commas as they are.
    pub(super) fn verbatim_rows(&self) -> impl Iterator<Item = StringRecord> {
        let mut reader = ReaderBuilder::new();
        reader
            .delimiter(self.delimiter as u8)
            .has_headers(false)
            .flexible(true)
            .trim(Trim::All);
        reader
            .from_reader(self.text.as_bytes())
            .into_records()
            .map_while(Result::ok)
            .filter(|fields| fields.iter().any(|field| !field.is_empty()))
    }

    /// Returns the non-empty rows, starting with the header.
    pub(super) fn rows(&self) -> impl Iterator<Item = Row> {
        let (mut counted, mut line) = (0, self.lines_above + 1);
        let header = self.verbatim_rows().next().unwrap_or_default();
        let arguments = header
            .iter()
            .position(|name| column_name(name) == "node_args");
        let unescaped = move |(index, field): (usize, &str)| {
            if Some(index) == arguments {
                cell::unescaped_arguments(field)
            } else {
                cell::unescaped(field)
            }
            .to_owned()
        };

        self.verbatim_rows().map(move |fields| {
            // The reader's position includes blank lines before the record, so skip them.
            let rest = &self.text[fields.position().map_or(0, |start| start.byte() as usize)..];
            let start = self.text.len() - rest.trim_start_matches(['\r', '\n']).len();
            line += self.text[counted..start].matches('\n').count();
            counted = start;
            let has_apostrophe = fields.iter().any(|field| field.starts_with('\''));
            let fields = if has_apostrophe {
                fields.iter().enumerate().map(unescaped).collect()
            } else {
                fields
            };
            Row {
                line,
                fields: if self.has_decimal_commas {
                    with_points(&fields)
                } else {
                    fields
                },
            }
        })
    }

    pub(super) fn ends_with_newline(&self) -> bool {
        self.text.ends_with('\n')
    }

    /// Returns whether the last line looks truncated: it lacks a newline, and its last field is a proper
    /// prefix of another row's last field.
    pub(super) fn may_be_truncated(&self) -> bool {
        let last_field = |line: &'a str| line.rsplit(self.delimiter).next().unwrap_or_default();
        let last = self.text.lines().last().map_or("", last_field);
        let mut others = self.text.lines().skip(1).map(last_field);
        !self.text.ends_with('\n') && others.any(|other| other != last && other.starts_with(last))
    }

    /// Returns whether numbers use decimal commas. In a comma-delimited file, a field such as `1,935` does
    /// not count, because its comma may be a thousands separator.
    fn uses_decimal_commas(&self) -> bool {
        if self.delimiter == ',' && !self.text.contains('"') {
            return false;
        }
        let is_decimal = |field: &str| {
            let is_clear = |(whole, part): (&str, &str)| {
                self.delimiter != ',' || part.len() != 3 || whole == "0"
            };
            field.split_once(',').is_some_and(is_clear) && with_point(field).is_some()
        };
        let mut rows = self.rows();
        let names = rows.next().map(|header| header.fields).unwrap_or_default();
        let numbers: Vec<bool> = names.iter().map(columns::is_number).collect();
        rows.any(|row| {
            row.fields
                .iter()
                .zip(&numbers)
                .any(|(field, number)| *number && is_decimal(field))
        })
    }
}

/// Replaces a decimal comma with a point, or returns `None` if `field` is not such a number.
fn with_point(field: &str) -> Option<String> {
    let number = field.replacen(',', ".", 1);
    (field.contains(',') && number.parse::<f64>().is_ok()).then_some(number)
}

fn with_points(fields: &StringRecord) -> StringRecord {
    fields
        .iter()
        .map(|field| with_point(field).unwrap_or_else(|| field.to_owned()))
        .collect()
}

/// Returns the name of the column that has this `heading`, which a spreadsheet may have turned into `Batch Timeout Ms`.
pub(super) fn column_name(heading: &str) -> String {
    heading.to_ascii_lowercase().replace(' ', "_")
}
