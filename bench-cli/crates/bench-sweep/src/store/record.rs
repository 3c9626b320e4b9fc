//! The record of a sweep: how it is read, and how it is made from the working material.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use anyhow::ensure;
use bench_analysis::SweepRuns;
use bench_analysis::runs::{NodeVariant, Purpose};
use bench_data::record::all_runs::{self, ALL_RUNS_FILE, AttemptRow};
use bench_data::record::attempts::is_same_attempt;
use bench_data::record::{LATENCIES_FILE, Load, RunRecord, csv_file};
use bench_data::spec::Node;
use bench_data::spec::file::SPEC_FILE;
use bench_harness::settings::Topology;

use super::document::Table;
use super::folder::{CONFIRM_FOLDER, CSV_FILE};
use super::index::spec_table;
use super::{
    Index, Snapshot, SweepFolder, attempts_table, checks, own_columns, row_digests, upgrade,
};

/// An `all-runs.csv` that belongs to the `sweep.toml` beside it. The default has no parts.
#[derive(Debug, Default)]
pub(super) struct Record {
    pub(crate) index: Index,
    /// The sweep's own spec, from which those of the parts differ.
    pub(crate) spec: Table,
    entries: Vec<AttemptRow>,
}

impl Record {
    /// Returns `None` if `all-runs.csv` is absent.
    pub(crate) fn read(sweep: &Snapshot, index: &Index) -> anyhow::Result<Option<Record>> {
        let root = sweep.path();
        let Some(mut entries) = all_runs::read(root)? else {
            return Ok(None);
        };
        let records = entries.iter_mut().map(|entry| &mut entry.record);
        upgrade::rows(sweep.format(), records);
        ensure!(
            checksum(&entries) == index.checksum,
            "{} does not have the runs that its {SPEC_FILE} expects",
            root.join(ALL_RUNS_FILE).display()
        );
        Ok(Some(Record {
            index: index.clone(),
            spec: spec_table(sweep.file())?,
            entries,
        }))
    }

    pub(crate) fn entries_of(&self, part: &Path) -> impl Iterator<Item = &AttemptRow> {
        self.entries
            .iter()
            .filter(move |entry| entry.stored_in.iter().any(|folder| folder == part))
    }

    /// Returns whether the `sweep.csv` of `sweep` has only rows of this record.
    pub(crate) fn has_all_rows(&self, sweep: &Snapshot) -> bool {
        let known: HashSet<String> = self
            .entries_of(Path::new(""))
            .map(|entry| fingerprint(&entry.record))
            .collect();
        let csv = sweep.path().join(CSV_FILE);
        csv.exists()
            && csv_file::read_to_extend(&csv).is_ok_and(|mut rows| {
                upgrade::rows(sweep.format(), &mut rows.records);
                rows.records
                    .iter()
                    .all(|row| known.contains(&fingerprint(row)))
            })
    }
}

/// Identifies a run by its status and its main figures, in a way that survives a spreadsheet.
pub(super) fn fingerprint(record: &RunRecord) -> String {
    format!(
        "{} {}",
        record.measured.status,
        row_digests::fingerprint(record)
    )
}

/// Hashes the entries, in whatever order they are.
fn checksum(entries: &[AttemptRow]) -> String {
    let mut lines = Vec::new();
    for AttemptRow {
        record,
        retried,
        stored_in,
        ..
    } in entries
    {
        lines.extend(stored_in.iter().map(|part| {
            format!(
                "{} {} {}",
                part.display(),
                retried.is_some(),
                fingerprint(record)
            )
        }));
    }
    lines.sort();
    format!("{:08x}", crc32fast::hash(lines.join("\n").as_bytes()))
}

/// Gives the `rows` of the sweep in `root` the figures that `all-runs.csv` has of them. The side tables may be missing,
/// be older than the record, or be those of another branch.
pub(crate) fn add_recorded_figures(rows: &mut [RunRecord], root: &Path) {
    // The bundled node has no branches, and its sweeps may be too large to read twice.
    let is_bundled = rows.first().is_none_or(|row| row.run.node == Node::Bundled);
    let has_all_latencies = rows
        .iter()
        .all(|row| !row.is_ok() || row.stable_distribution().is_some());
    if is_bundled && has_all_latencies && root.join(LATENCIES_FILE).exists() {
        return;
    }
    let entries = all_runs::read(root)
        .inspect_err(|error| log::debug!("the recorded figures are left out: {error:#}"));
    let Ok(Some(entries)) = entries else {
        return;
    };

    let of_grid = entries
        .into_iter()
        .filter(|entry| entry.retried.is_none() && entry.stored_in == [Path::new("")]);
    let mut recorded: HashMap<_, _> = of_grid
        .map(|entry| (entry.record.run.identity(), entry.record))
        .collect();
    for row in rows {
        if let Some(same) = recorded.remove(&row.run.identity())
            && fingerprint(&same) == fingerprint(row)
        {
            row.measured.details = same.measured.details;
            if row.measured.load == Load::default() {
                row.measured.load = same.measured.load;
            }
        }
    }
}

/// Writes the record of `sweep`, whose working material is `stored`. `sweep.toml` comes last, and makes it valid.
pub(super) fn write(stored: Snapshot, sweep: &SweepRuns) -> anyhow::Result<Snapshot> {
    let root = &stored.working_material();
    let mut parts = root.parts();
    parts.retain(|part| {
        part.part != Path::new(CONFIRM_FOLDER) || checks::belongs_to(part, sweep.grid(), root)
    });

    let mut entries = entries_of(root, sweep.grid().to_vec(), sweep)?;
    for part in &parts {
        for entry in entries_of(part, part.rows()?, sweep)? {
            // Maelstrom's part has copies of the simulated runs with partitions.
            let is_simulated_part = part.part.starts_with(NodeVariant::SIMULATED_FOLDER);
            match entries
                .iter_mut()
                .find(|known| is_simulated_part && known.record == entry.record)
            {
                Some(copy) => copy.stored_in.extend(entry.stored_in),
                None => entries.push(entry),
            }
        }
    }
    // `sweep.toml` has attempts that were made in other folders.
    for attempt in stored
        .attempts_table()?
        .cloned()
        .unwrap_or_default()
        .attempts()?
    {
        let is_known = entries.iter().any(|known| {
            known.record.run.seed == attempt.record.run.seed
                && is_same_attempt(&known.record, &attempt.record)
        });
        if !is_known && attempt.purpose != Purpose::Probe {
            entries.push(AttemptRow {
                record: attempt.record,
                purpose: attempt.purpose.name().to_owned(),
                forecast: attempt.variant.name().to_owned(),
                retried: attempt.retried,
                stored_in: Vec::new(),
                notes: Vec::new(),
            });
        }
    }

    let index = Index::new(root, &parts, checksum(&entries))?;
    own_columns::write_with_notes(root.root(), &mut entries, sweep.grid())?;
    let is_only_grid = entries.len() == sweep.grid().len() && index.paths().next().is_none();
    let is_needed = !is_only_grid || sweep.spec().is_some_and(|spec| spec.has_source());
    attempts_table::set_record(stored, is_needed.then_some(index))
}

fn entries_of(
    part: &SweepFolder<'_>,
    rows: Vec<RunRecord>,
    sweep: &SweepRuns,
) -> anyhow::Result<Vec<AttemptRow>> {
    let replaced = part
        .replaced()?
        .into_iter()
        .map(|attempt| (attempt.record, Some(attempt.reason)));
    let lists_tree = sweep.lists_tree();

    let mut entries = Vec::new();
    for (record, retried) in rows.into_iter().map(|row| (row, None)).chain(replaced) {
        let variant = NodeVariant {
            batcher: record.run.has_batcher(),
            tree4: !part.is_root() && record.settings().topology == Topology::Tree4 && !lists_tree,
        };
        let purpose = match Purpose::of_folder(&part.part) {
            Purpose::Search if sweep.has_source_values(&record.run) && !variant.batcher => {
                Purpose::AsWritten
            }
            purpose => purpose,
        };
        entries.push(AttemptRow {
            record,
            purpose: purpose.name().to_owned(),
            forecast: variant.name().to_owned(),
            retried,
            stored_in: vec![part.part.clone()],
            notes: Vec::new(),
        });
    }
    Ok(entries)
}
