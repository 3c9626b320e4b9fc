//! Tables as spreadsheets, pandas and R save them: with commas, semicolons or tabs, decimal commas, a title
//! above the names of the columns, and rows without a value.

use csv::{ReaderBuilder, StringRecord, Trim};

use super::columns;

/// How far down the names of the columns are looked for.
const MOST_LINES_ABOVE: usize = 20;

/// The table in a text.
pub(super) struct Table<'a> {
    /// The text from the names of the columns on.
    text: &'a str,
    lines_above: usize,
    delimiter: char,
    has_decimal_commas: bool,
}

/// A line of a table.
pub(super) struct Row {
    /// Its number in the file, from 1.
    pub(super) line: usize,
    pub(super) fields: StringRecord,
}

impl<'a> Table<'a> {
    /// The table that has the `required` columns.
    ///
    /// # Errors
    /// If there is none: the first of the columns that are missing.
    pub(super) fn find(text: &'a str, required: &[&'static str]) -> Result<Table<'a>, &'static str> {
        let starts = std::iter::once(0).chain(text.match_indices('\n').map(|(end, _)| end + 1));
        let tables = starts.take(MOST_LINES_ABOVE).enumerate().flat_map(|(lines_above, start)| {
            let text = &text[start..];
            [',', ';', '\t'].map(|delimiter| Table {
                text,
                lines_above,
                delimiter,
                has_decimal_commas: false,
            })
        });
        let missing = |table: &Table<'_>| -> Vec<&'static str> {
            let names = table.text.lines().next().unwrap_or_default().split(table.delimiter);
            let names: Vec<&str> = names.map(|name| name.trim().trim_matches('"')).collect();
            let is_missing = |name: &&str| names.iter().all(|other| !other.eq_ignore_ascii_case(name));
            required.iter().copied().filter(is_missing).collect()
        };
        let best = tables.min_by_key(|table| missing(table).len()).expect("every text has a first line");
        match missing(&best).first() {
            Some(name) => Err(name),
            None => Ok(Table { has_decimal_commas: best.uses_decimal_commas(), ..best }),
        }
    }

    /// The lines that have a value, that of the columns' names first.
    pub(super) fn rows(&self) -> impl Iterator<Item = Row> {
        let mut reader = ReaderBuilder::new();
        reader.delimiter(self.delimiter as u8).has_headers(false).flexible(true).trim(Trim::All);
        let records = reader.from_reader(self.text.as_bytes()).into_records().map_while(Result::ok);
        let (mut counted, mut line) = (0, self.lines_above + 1);
        let rows = records.map(move |fields| {
            // A record's position is that of the empty lines before it.
            let rest = &self.text[fields.position().map_or(0, |start| start.byte() as usize)..];
            let start = self.text.len() - rest.trim_start_matches(['\r', '\n']).len();
            line += self.text[counted..start].matches('\n').count();
            counted = start;
            Row { line, fields: if self.has_decimal_commas { with_points(&fields) } else { fields } }
        });
        rows.filter(|row| row.fields.iter().any(|field| !field.is_empty()))
    }

    /// Whether the last line may have been cut off in the writing: it has no end, and its last field is the
    /// beginning of another line's.
    pub(super) fn may_be_cut(&self) -> bool {
        let last_field = |line: &'a str| line.rsplit(self.delimiter).next().unwrap_or_default();
        let last = self.text.lines().last().map_or("", last_field);
        let mut others = self.text.lines().skip(1).map(last_field);
        !self.text.ends_with('\n') && others.any(|other| other != last && other.starts_with(last))
    }

    /// Whether numbers have a comma where others have a point. Between commas, `1,935` may also be 1935.
    fn uses_decimal_commas(&self) -> bool {
        if self.delimiter == ',' && !self.text.contains('"') {
            return false;
        }
        let is_decimal = |field: &str| {
            let is_clear =
                |(whole, part): (&str, &str)| self.delimiter != ',' || part.len() != 3 || whole == "0";
            field.split_once(',').is_some_and(is_clear) && with_point(field).is_some()
        };
        let mut rows = self.rows();
        let names = rows.next().map(|header| header.fields).unwrap_or_default();
        let numbers: Vec<bool> = names.iter().map(columns::is_number).collect();
        rows.any(|row| row.fields.iter().zip(&numbers).any(|(field, number)| *number && is_decimal(field)))
    }
}

/// The number with a decimal point, if this is one with a decimal comma.
fn with_point(field: &str) -> Option<String> {
    let number = field.replacen(',', ".", 1);
    (field.contains(',') && number.parse::<f64>().is_ok()).then_some(number)
}

fn with_points(fields: &StringRecord) -> StringRecord {
    fields.iter().map(|field| with_point(field).unwrap_or_else(|| field.to_owned())).collect()
}
