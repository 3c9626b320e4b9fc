//! `attempts.csv`: the attempts that a later one has replaced in `sweep.csv`. It has the same columns, and `retry_reason`.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use anyhow::{Context as _, anyhow, bail};
use bench_evidence::text;
use bench_harness::named;

use super::lines::Lines;
use super::parameter_columns::ParameterColumns;
use super::table::Table;
use super::{RunRecord, columns, layout};

pub const ATTEMPTS_FILE: &str = "attempts.csv";
const REASON_COLUMN: &str = "retry_reason";

/// Why a run was attempted again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetryReason {
    /// It failed beside concurrent runs, with which its nodes may have shared a file or a port.
    FailedBesideOthers,
    /// The user gave `--retry-failed`.
    Requested,
    /// Another shard has made the same run.
    Duplicate,
    /// A busy machine delivered its messages late.
    Late,
    /// Its nodes started slowly beside concurrent runs.
    SlowStart,
    /// The runner or the machine failed.
    NoResult,
    /// The node's program has changed since the attempt began.
    Rebuilt,
}

named!(RetryReason, "retry reason",
    FailedBesideOthers => "failed-beside-others", Requested => "requested", Duplicate => "duplicate", Late => "late",
    SlowStart => "slow-start", NoResult => "no-result", Rebuilt => "rebuilt");

/// An attempt that a later one has replaced.
#[derive(Clone, Debug, PartialEq)]
pub struct Replaced {
    pub record: RunRecord,
    pub reason: RetryReason,
}

/// Returns whether two records describe one attempt, as stored in two files.
pub fn is_same_attempt(first: &RunRecord, second: &RunRecord) -> bool {
    first.measured.attempts == second.measured.attempts
        && first.measured.status == second.measured.status
        && first.measured.started_at.map(|at| at.as_second())
            == second.measured.started_at.map(|at| at.as_second())
        && first.run.identity() == second.run.identity()
}

/// Reads the replaced attempts of the sweep in `folder`. Without the file, there are none.
pub fn read(folder: &Path) -> anyhow::Result<Vec<Replaced>> {
    let path = folder.join(ATTEMPTS_FILE);
    let attempts = match text::read_appended(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => Err(error.into()),
        Ok(text) => parse(&text),
    };
    attempts.with_context(|| {
        format!(
            "cannot read {}; restore it, or give another --out",
            path.display()
        )
    })
}

fn parse(text: &str) -> anyhow::Result<Vec<Replaced>> {
    let table = Table::find(text, &layout::REQUIRED)
        .map_err(|column| anyhow!("there is no column {column:?}"))?;
    let lines = Lines::parse(&table, &[REASON_COLUMN.to_owned()], parse_reason, false);
    if let Some(problem) = lines.unread.first() {
        bail!("{problem}");
    }
    if let Some(line) = lines.torn {
        bail!("line {line} is cut off");
    }
    Ok(lines
        .rows
        .into_iter()
        .map(|(record, reason)| Replaced { record, reason })
        .collect())
}

pub(super) fn parse_reason(fields: &[&str]) -> Result<RetryReason, String> {
    fields[0]
        .trim()
        .to_lowercase()
        .parse()
        .map_err(|error| format!("column {REASON_COLUMN}: {error}"))
}

/// Formats `attempts` as the contents of the file.
pub fn to_csv(attempts: &[Replaced]) -> String {
    let parameters = ParameterColumns::of(attempts.iter().map(|attempt| &attempt.record.run));
    let mut text = format!("{},{REASON_COLUMN}\n", columns::header(&parameters));
    for Replaced { record, reason } in attempts {
        let line = columns::line(record, &parameters);
        text += &format!(
            "{},{reason}\n",
            String::from_utf8_lossy(&line).trim_end_matches('\n')
        );
    }
    text
}

/// Counts the attempts that came before these `rows`.
pub fn replaced_count(rows: &[RunRecord]) -> usize {
    rows.iter()
        .map(|row| row.measured.attempts.saturating_sub(1) as usize)
        .sum()
}

/// Returns the fields of the row of `record` that are not empty, by the names of their columns.
pub fn to_fields(record: &RunRecord) -> BTreeMap<String, String> {
    let parameters = ParameterColumns::of([&record.run]);
    let fields = columns::cells(record, &parameters).map(|cell| cell.field());
    columns::names(&parameters)
        .zip(fields)
        .filter(|(_, field)| !field.is_empty())
        .collect()
}

/// Parses what [`to_fields`] has returned.
pub fn from_fields(fields: &BTreeMap<String, String>) -> anyhow::Result<RunRecord> {
    let empty = columns::all()
        .iter()
        .map(|column| column.name)
        .filter(|name| !fields.contains_key(*name));
    let names: Vec<String> = fields
        .keys()
        .cloned()
        .chain(empty.map(str::to_owned))
        .collect();
    let row = names
        .iter()
        .map(|name| fields.get(name).cloned().unwrap_or_default());
    let text =
        String::from_utf8([columns::encoded(names.clone()), columns::encoded(row)].concat())?;
    let table = Table::find(&text, &layout::REQUIRED)
        .map_err(|column| anyhow!("there is no column {column:?}"))?;
    let mut lines = Lines::parse(&table, &[], |_| Ok(()), false);
    lines
        .rows
        .pop()
        .map(|(record, ())| record)
        .with_context(|| lines.unread.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::failed;
    use crate::record::Status;

    #[test]
    fn every_reason_reads_back_with_its_attempt() {
        let record = failed(100, 1, Status::Crashed)
            .with(|record| record.measured.reason = "n1 said \"no\", twice".to_owned());
        for &reason in RetryReason::ALL {
            let read = parse(&to_csv(&[Replaced {
                record: record.clone(),
                reason,
            }]))
            .unwrap();
            assert!(is_same_attempt(&read[0].record, &record));
            assert_eq!(
                (read[0].reason, &read[0].record.measured.reason),
                (reason, &record.measured.reason)
            );
        }
    }

    #[test]
    fn an_unknown_reason_names_its_line() {
        let text = to_csv(&[Replaced {
            record: failed(100, 1, Status::Crashed),
            reason: RetryReason::Late,
        }]);
        let error = parse(&text.replace(",late\n", ",bored\n"))
            .unwrap_err()
            .to_string();
        assert!(
            error.starts_with("line 2, column retry_reason: "),
            "{error}"
        );
    }
}
