//! The names of a stored sweep's series. They come from `sweep.toml`, and the column `series` only repeats them.

use std::collections::HashMap;
use std::path::Path;

use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::options::shell;

/// A name in the column `series` that the sweep does not use.
#[derive(Debug)]
pub(crate) struct ReplacedName {
    in_table: String,
    in_spec: String,
}

impl ReplacedName {
    /// Says how to get the name that the table at `csv` has.
    pub(crate) fn warning(&self, csv: &Path) -> String {
        let ReplacedName { in_table, in_spec } = self;
        format!(
            "{} calls a series {in_table:?}, but its name comes from {SPEC_FILE}, and stays {in_spec:?}. To rename it, repeat \
             the sweep's command with --label {}, or for one figure, plot with --rename {}",
            csv.display(),
            shell::quote(in_table),
            shell::quote(&format!("{in_spec}={in_table}"))
        )
    }
}

/// Names the series of `records` as `spec` does, and returns the first name that this has replaced.
pub(crate) fn apply(records: &mut [RunRecord], spec: &SweepSpec) -> Option<ReplacedName> {
    if are_of_several_sweeps(records) {
        return None;
    }

    let mut replaced = None;
    for RunRecord { run, .. } in records {
        let in_table = run.series();
        run.label = spec.label_of(run.strategy);

        // A spreadsheet may have changed the case.
        let in_spec = run.series();
        if !in_table.eq_ignore_ascii_case(&in_spec) {
            replaced.get_or_insert(ReplacedName { in_table, in_spec });
        }
    }
    replaced
}

/// Returns whether a row repeats a run under another name. The user has then joined tables, and needs their names.
fn are_of_several_sweeps(records: &[RunRecord]) -> bool {
    let mut labels = HashMap::new();
    records.iter().any(|RunRecord { run, .. }| {
        *labels.entry(run.identity()).or_insert(&run.label) != &run.label
    })
}
