//! Warns of runs that several revisions of the bundled node have made.

use std::collections::BTreeMap;

use bench_data::record::RunRecord;
use bench_data::spec::Node;
use bench_data::spec::names::first_names;
use bench_harness::plural::count;

use super::{Subject, Warning};
use crate::Series;

impl Warning {
    /// Gives one warning for all series that mix revisions. Series may differ from each other in their revision.
    pub fn mixed_revisions(series: &[Series<'_>]) -> Option<Warning> {
        let mixed: Vec<&Series<'_>> = series
            .iter()
            .filter(|series| runs_by_revision(series.records.iter().copied()).len() > 1)
            .collect();
        let names: Vec<String> = mixed.iter().map(|series| series.name.clone()).collect();
        let records = mixed
            .iter()
            .flat_map(|series| series.records.iter().copied());

        let warning = Warning::several_revisions(records)?;
        Some(Warning {
            text: format!("{}: {warning}", first_names(&names, 3)),
            ..warning
        })
    }

    /// Warns if `records`, which are judged together, have more than one revision.
    pub fn several_revisions<'a>(
        records: impl IntoIterator<Item = &'a RunRecord>,
    ) -> Option<Warning> {
        let revisions: Vec<String> = runs_by_revision(records)
            .into_iter()
            .map(|(revision, runs)| {
                let revision = revision.unwrap_or("an unknown one");
                format!("{} of {revision}", count(runs, "run"))
            })
            .collect();
        if revisions.len() < 2 {
            return None;
        }

        let text = format!(
            "the runs mix revisions of the bundled node ({}), which may behave differently; the column \
             engine_version tells them apart",
            revisions.join(", ")
        );
        Some(Warning {
            subject: Subject::Latency,
            text,
        })
    }
}

/// Counts the runs of the bundled node. Those of an unknown revision count as one revision.
fn runs_by_revision<'a>(
    records: impl IntoIterator<Item = &'a RunRecord>,
) -> BTreeMap<Option<&'a str>, usize> {
    let mut runs = BTreeMap::new();
    for record in records {
        if record.run.node == Node::Bundled {
            *runs.entry(record.measured.node_revision()).or_default() += 1;
        }
    }
    runs
}
