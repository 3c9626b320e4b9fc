//! Parses the lines of `sweep.csv` or of a side table, and accounts for each one that is not a row.
//!
//! A last line that is cut off gets a warning, and resuming repeats its run. Any other unreadable line is an error in
//! `sweep.csv`, and a warning in a side table. Resuming then saves a copy, such as `routes.csv.1.bak`.

use super::layout::{self, ColumnLayout};
use super::table::{Row, Table};
use super::{RunRecord, parameter_columns};

/// The lines of a table of runs. `T` holds the columns that `sweep.csv` does not have.
#[derive(Clone, Debug)]
pub(super) struct Lines<T> {
    pub(super) rows: Vec<(RunRecord, T)>,
    /// The number of a partly written last line.
    pub(super) torn: Option<usize>,
    /// What is wrong with each other line that is not a row, beginning with the line's number.
    pub(super) unread: Vec<String>,
    /// The names of the columns of user parameters, and of unknown columns.
    pub(super) more: Vec<String>,
}

impl<T> Default for Lines<T> {
    fn default() -> Lines<T> {
        Lines {
            rows: Vec::new(),
            torn: None,
            unread: Vec::new(),
            more: Vec::new(),
        }
    }
}

impl<T> Lines<T> {
    /// Parses `table`. `parse_own` gets the fields of the columns `own`, in that order. If `may_be_truncated`, a
    /// last line without a newline is torn even if it can be parsed.
    pub(super) fn parse(
        table: &Table<'_>,
        own: &[String],
        parse_own: impl Fn(&[&str]) -> Result<T, String>,
        may_be_truncated: bool,
    ) -> Lines<T> {
        let (mut read, mut is_recased) = (Lines::default(), false);
        let mut header: Option<Result<ColumnLayout, String>> = None;
        let mut lines = table.rows().peekable();
        while let Some(Row { line, fields }) = lines.next() {
            if header.is_some() && layout::is_header(&fields) {
                header = None;
            }
            let Some(columns) = &header else {
                // This line is a header. There can be several if the user has concatenated files.
                let columns = ColumnLayout::from_header(fields.iter(), own);
                read.more.extend(
                    columns
                        .iter()
                        .flat_map(ColumnLayout::extra_names)
                        .map(str::to_owned),
                );
                header = Some(columns.map_err(|problem| format!("line {line}: {problem}")));
                continue;
            };
            let columns = match columns {
                Ok(columns) => columns,
                Err(problem) => {
                    read.unread.push(problem.clone());
                    continue;
                }
            };
            is_recased |= columns.is_recased(&fields);
            let row = columns.read(&fields, table).and_then(|record| {
                Ok((
                    record,
                    parse_own(&columns.own(&fields)).map_err(|problem| format!(", {problem}"))?,
                ))
            });
            let is_last = lines.peek().is_none() && !table.ends_with_newline();
            match row {
                // A spreadsheet writes whole files, often without the last newline.
                Ok(row) if !(is_last && may_be_truncated) || is_recased => read.rows.push(row),
                Err(problem) if !is_last => read.unread.push(format!("line {line}{problem}")),
                _ => read.torn = Some(line),
            }
        }
        if is_recased {
            read.rows
                .iter_mut()
                .for_each(|(record, _)| parameter_columns::restore_flags(record));
        }
        read
    }
}

/// Returns whether `text` is a part of a header, as left by a sweep that was killed while writing it.
pub(super) fn is_torn_header(text: &str) -> bool {
    const START: &str = "engine,strategy,batch_timeout_ms,repetition,";
    !text.contains('\n') && (START.starts_with(text) || text.starts_with(START))
}
