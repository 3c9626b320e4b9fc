//! Opens the folder of a sweep before its first run: locks it, reads its rows, and writes its description.

use std::fs;
use std::io::ErrorKind;

use anyhow::{Context as _, bail, ensure};
use bench_analysis::grid_plan::PlanChange;
use bench_analysis::runs::IgnoredFinding;
use bench_data::record::RunRecord;
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::Build;
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_runner::process::orphans;

use super::pending_runs::PendingRuns;
use super::same_node::has_measured;
use super::{CSV_FILE, Existing, Options, RUNS_FOLDER, Runs, SHARDS_FOLDER};
use crate::store::attempts_table::{self, AttemptsTable};
use crate::store::spec_file::{Extras, SpecToStore};
use crate::store::{
    Snapshot, folder, hide_from_git, removal, replaced, row_digests, series_names, typed_here,
    upgrade,
};

/// The folder of a sweep, locked against other writers and ready to take new rows.
pub(super) struct OpenFolder {
    pub(crate) pending: PendingRuns,
    pub(crate) csv: CsvFile,
    pub(crate) latencies: Option<SideTables>,
    pub(crate) records: Vec<RunRecord>,
    /// When the simulated clocks of its new runs start.
    pub(crate) dates: ClockDates,
    /// What an earlier command has found out about a parameter.
    pub(crate) ignored: Option<IgnoredFinding>,
    /// What the row digests of its rows name.
    pub(crate) node_digest: Option<String>,
    /// Warnings about the state of the folder, to show before the first run.
    pub(crate) warnings: Vec<String>,
}

impl OpenFolder {
    /// Creates the sweep's directory and files, or opens the existing ones to resume.
    pub(crate) fn open(
        spec: &SweepSpec,
        runs: &Runs,
        plan_change: Option<&PlanChange>,
        options: &Options,
    ) -> anyhow::Result<OpenFolder> {
        create_directory(options)?;
        let directory = &options.directory;
        let csv_path = directory.join(CSV_FILE);
        let is_new = !csv_path.exists();
        let parameters = ParameterColumns::of(&spec.outline()?);

        // Opening `sweep.csv` takes the lock, so it must precede any removal. With `--force` it also empties that
        // file, so that a crash in a later step cannot leave old rows under the new description. The rows go
        // only once the node is readable, and the folders of the new runs are free.
        let replaces = options.existing == Existing::Replace;
        let is_durable = spec.backend().spawns_process();
        let mut warnings = Vec::new();
        let (csv, rows) =
            CsvFile::open_after(&csv_path, parameters.clone(), replaces, is_durable, || {
                // This process holds the folder's lock, so any nodes still running in it are orphans.
                warnings.extend(orphans::end(directory));
                if replaces {
                    keep_node(&Snapshot::read(directory)?, spec, options)?;
                    removal::remove_entry(&directory.join(RUNS_FOLDER))?;
                    removal::remove(directory)?;
                }
                Ok(())
            })?;
        if replaces {
            replaced::remove(directory)?;
        }
        if let Some(line) = rows.torn_line {
            warnings.push(format!(
                "line {line} of {} was cut off; that run is repeated",
                csv_path.display()
            ));
        }

        // A shard has no lock but that of its CSV, and `--force` has just removed files.
        let stored = Snapshot::read(directory)?;

        // Check that the spec and the node match the stored rows before `write_description` overwrites any file.
        let is_whole_grid = !matches!(runs, Runs::Chosen(_));
        let pending = keep_node(&stored, spec, options)
            .and_then(|()| {
                PendingRuns::new(&stored, spec, runs, plan_change, &rows.records, options)
            })
            .inspect_err(|_| {
                if is_new {
                    // Remove the CSV that was just created.
                    removal::try_remove_file(&csv_path);
                }
            })?;

        let latencies = open_latencies(parameters, options, &mut warnings)?;
        let mut open = OpenFolder {
            dates: options.dates(&pending.spec, &stored),
            node_digest: None,
            ignored: None,
            pending,
            csv,
            latencies,
            records: rows.records,
            warnings,
        };
        upgrade::store(&stored, &mut open.csv, &mut open.records)?;
        open.update_series_names(&stored)?;
        folder::add_details(&mut open.records, &stored);
        open.write_description(stored, is_whole_grid, options)?;
        Ok(open)
    }

    /// Gives the stored rows the names that their series have now. With two names, one series would look like two.
    fn update_series_names(&mut self, folder: &Snapshot) -> anyhow::Result<()> {
        // A name that differs from the one in the old `sweep.toml` is the user's edit of the CSV. This command may then
        // rename series too, by another label or by adding a strategy.
        let spec = &self.pending.spec;
        let stored = folder.spec()?.filter(|stored| stored.label == spec.label);
        let edited = stored.and_then(|stored| series_names::apply(&mut self.records, stored));
        let renamed = series_names::apply(&mut self.records, spec);
        if edited.is_some() || renamed.is_some() {
            self.csv.rewrite(&self.records)?;
        }

        if let Some(edited) = edited {
            let warning = edited.warning(&folder.path().join(CSV_FILE));
            self.warnings.push(format!("warning: {warning}"));
        }
        Ok(())
    }

    /// Writes the files that say which runs belong to the sweep, and which code has made them.
    fn write_description(
        &mut self,
        stored: Snapshot,
        is_whole_grid: bool,
        options: &Options,
    ) -> anyhow::Result<()> {
        let directory = &options.directory;
        // The command has typed these values, or has found their notes. A crash must not leave a `sweep.toml` without any.
        typed_here::note_node(
            directory,
            &self.pending.spec,
            &options.kept_node.build.clone().unwrap_or_default(),
        );
        let has_runs = has_measured(&stored, &self.records);
        let keeps_list = has_runs && !self.pending.node.is_rebuilt;
        let own_list = if keeps_list {
            stored.node_files().cloned()
        } else {
            None
        };

        let mut stored = self.write_spec(stored, is_whole_grid, options)?;
        self.ignored = attempts_table::ignored_in(&stored).cloned();
        if let Some(origin) = &self.pending.node.origin {
            stored = origin.write(stored)?;
        }
        if self.pending.spec.backend().spawns_process() {
            hide_from_git(directory);
        }
        if self.pending.spec.node == Node::Bundled {
            return Ok(());
        }

        // A new subfolder shares the list of its sweep.
        let list = match stored.lender_of_list() {
            Some(sweep) => sweep.node_files().cloned(),
            None => own_list,
        };
        let stored = options.join_node_files(stored, &self.pending.spec, list, has_runs)?;

        // A row digest takes the node's key from the files above. Rows that were committed without theirs get them here.
        self.node_digest = stored.node_digest()?;
        row_digests::add_rows(directory, self.node_digest.as_deref(), &self.records)
    }

    /// Replaces `sweep.toml`, and carries over what the old file says about the build and about earlier attempts.
    fn write_spec(
        &self,
        folder: Snapshot,
        is_whole_grid: bool,
        options: &Options,
    ) -> anyhow::Result<Snapshot> {
        let replaces = options.existing == Existing::Replace;

        let stored = if replaces {
            Extras::default()
        } else {
            folder.intact_description().into()
        };
        let extras = Extras {
            build: options.kept_node.build.clone().unwrap_or(stored.build),
            dates: Some(self.dates),
            fit_range: options
                .kept_node
                .fit_range_to_store
                .unwrap_or(stored.fit_range),
        };

        let mut attempts_table = if replaces {
            None
        } else {
            folder.attempts_table()?.cloned()
        };
        if let Some(ms) = former_timeout_ms(&folder, &extras.build, &self.records) {
            let table = attempts_table.get_or_insert_default();
            table.former_timeouts_ms.insert(ms);
        }
        let attempts_table = AttemptsTable::with_plan(attempts_table, self.pending.plan.as_ref())?;

        let node_digest = match &self.pending.node.origin {
            Some(origin) => origin.node_digest(),
            None if self.pending.spec.node == Node::Bundled => None,
            None => folder.node_digest()?,
        };
        let content = SpecToStore {
            spec: &self.pending.spec,
            extras: &extras,
            is_whole_grid,
            attempts_table: attempts_table.as_ref(),
            node_digest: node_digest.as_deref(),
            has_converted_rows: true,
        };
        content.write(folder)
    }
}

fn create_directory(options: &Options) -> anyhow::Result<()> {
    ensure_usable_folder(options)?;
    fs::create_dir_all(&options.directory).with_context(|| {
        format!(
            "cannot make the folder {}; choose another --out",
            options.directory.display()
        )
    })
}

/// Pins the user's node, so that all runs use one build even if the user rebuilds it meanwhile.
fn keep_node(stored: &Snapshot, spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    options.observe_node(stored, spec)?;
    options.kept_node.keep_copy(&options.directory);
    Ok(())
}

/// Opens `latencies.csv`. Only plots need that file, so the sweep goes on without it, unless the disk is full.
fn open_latencies(
    parameters: ParameterColumns,
    options: &Options,
    warnings: &mut Vec<String>,
) -> anyhow::Result<Option<SideTables>> {
    let replaces = options.existing == Existing::Replace;
    match SideTables::open(&options.directory, parameters, replaces) {
        Ok(file) => {
            for warning in file.warnings() {
                warnings.push(format!("warning: {warning}"));
            }
            Ok(Some(file))
        }
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::StorageFull | ErrorKind::QuotaExceeded
            ) =>
        {
            Err(error.into())
        }
        Err(error) => {
            warnings.push(format!("warning: {error}"));
            Ok(None)
        }
    }
}

/// Returns the batch timeout that the source had when the folder was last written. Returns `None` if the source's
/// values have not changed since, or if none of the `rows` has measured the old values.
fn former_timeout_ms(stored: &Snapshot, build: &Build, rows: &[RunRecord]) -> Option<u64> {
    let former = stored.build().source_values();
    let row = rows.iter().find(|row| row.run.has_values(&former))?;
    if former == build.source_values() {
        None
    } else {
        row.batch_timeout_ms()
    }
}

/// Fails if the output folder has files that the sweep can neither resume from nor safely replace.
pub(super) fn ensure_usable_folder(options: &Options) -> anyhow::Result<()> {
    let Options {
        directory,
        existing,
        ..
    } = options;
    let whole = std::path::absolute(directory).context("--out")?;
    if let Some(file) = whole
        .ancestors()
        .find(|place| place.exists())
        .filter(|place| !place.is_dir())
    {
        bail!(
            "cannot make the folder {}; choose another --out: {} is a file",
            directory.display(),
            file.display()
        );
    }
    ensure_no_name_collisions(options)?;
    if *existing == Existing::Replace {
        return folder::ensure_owned_by_sweep(directory, &[]);
    }
    let runs = directory.join(RUNS_FOLDER);
    if directory.join(CSV_FILE).exists() {
        return Ok(());
    }
    if runs.exists() {
        bail!(
            "{} holds runs of an earlier sweep; give another --out",
            runs.display()
        );
    }
    if directory.join(SHARDS_FOLDER).exists() {
        bail!(
            "{} holds shards of a sweep; {} puts them together, then this command executes the missing runs",
            directory.display(),
            CommandLine::new("merge")
                .with_operand(directory)
                .render(Reader::User)
        );
    }
    Ok(())
}

/// Fails if a new sweep would overwrite a file of the user's that is named like one of its own.
fn ensure_no_name_collisions(options: &Options) -> anyhow::Result<()> {
    let directory = &options.directory;
    if folder::is_described(directory) || directory.join(CSV_FILE).exists() {
        return Ok(());
    }

    for (name, is_needed) in [
        (upgrade::extension::EXTENSION_FILE, true),
        (folder::SOURCE_FILE, options.kept_node.source().is_some()),
        (folder::MAELSTROM_FILE, options.programs.maelstrom.is_some()),
    ] {
        let file = directory.join(name);
        ensure!(
            !(is_needed && file.exists()),
            "{} is in the way, and no sweep wrote it; move it, or give another --out",
            file.display()
        );
    }
    Ok(())
}
