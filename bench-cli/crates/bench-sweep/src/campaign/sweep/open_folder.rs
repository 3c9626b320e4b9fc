//! Opens the folder of a sweep before its first run: locks it, reads its rows, and writes its description.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use bench_runner::process::orphans;

use super::pending_runs::PendingRuns;
use super::same_node::has_measured;
use super::{CSV_FILE, Existing, Options, RUNS_FOLDER, SHARDS_FOLDER};
use crate::record::RunRecord;
use crate::record::csv_file::{CsvFile, Rows};
use crate::record::distribution::LatencyFile;
use crate::record::parameter_columns::ParameterColumns;
use crate::spec::description::Build;
use crate::spec::{Node, RunSpec, SweepSpec};
use crate::store::attempts_table::AttemptsTable;
use crate::store::origin::{Origin, store_provenance, stored_provenance};
use crate::store::{extension, folder, hide_from_git, receipts, removal, replaced, series_names};

/// The folder of a sweep, locked against other writers and ready to take new rows.
pub(super) struct OpenFolder {
    pub pending: PendingRuns,
    pub csv: CsvFile,
    pub latencies: Option<LatencyFile>,
    pub records: Vec<RunRecord>,
    /// Warnings about the state of the folder, to show before the first run.
    pub warnings: Vec<String>,
}

impl OpenFolder {
    /// Creates the sweep's directory and files, or opens the existing ones to resume.
    pub fn open(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        options: &Options,
    ) -> anyhow::Result<OpenFolder> {
        let Options {
            directory,
            existing,
            ..
        } = options;
        let replace = *existing == Existing::Replace;
        ensure_usable_folder(options)?;
        fs::create_dir_all(directory).with_context(|| {
            format!(
                "cannot make the folder {}; choose another --out",
                directory.display()
            )
        })?;
        let (path, runs) = (directory.join(CSV_FILE), directory.join(RUNS_FOLDER));
        let parameters = ParameterColumns::of(&spec.outline()?);
        let is_new = !path.exists();
        let (
            mut csv,
            Rows {
                mut records,
                torn_line,
                ..
            },
        ) = CsvFile::open(
            &path,
            parameters.clone(),
            replace,
            spec.backend().spawns_process(),
        )?;
        let torn = torn_line.map(|line| {
            format!(
                "line {line} of {} was cut off; that run is repeated",
                path.display()
            )
        });
        // This process holds the folder's lock, so any nodes still running in it are orphans.
        let left_over = orphans::end(directory);
        let mut warnings: Vec<String> = torn.into_iter().chain(left_over).collect();
        if replace {
            removal::remove(directory)?;
            replaced::remove(directory)?;
        }
        if replace && runs.exists() {
            fs::remove_dir_all(&runs)
                .with_context(|| format!("cannot remove {}", runs.display()))?;
        }
        let kept = match &spec.node {
            Node::Program(_) if options.kept_node.source().is_none() => {
                let node = spec
                    .first_run()
                    .and_then(|run| options.programs.unchecked_node_command(&run));
                node.and_then(|node| options.kept_node.keep(&node, directory))
            }
            _ => Ok(()),
        };
        let is_whole = chosen.is_none();
        let pending = kept.and_then(|()| PendingRuns::new(spec, chosen, &records, options));
        let pending = pending.inspect_err(|_| {
            if is_new {
                // Remove the CSV that was just created.
                let _ = fs::remove_file(&path);
            }
        })?;
        let latencies = match LatencyFile::open(directory, parameters, replace) {
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::StorageFull | ErrorKind::QuotaExceeded
                ) =>
            {
                return Err(error.into());
            }
            // Only plots need the file, so the sweep does without one that is not ours.
            opened => opened,
        };
        let of_files = latencies.as_ref().map_or_else(
            |error| vec![error.to_string()],
            |file| file.warnings().into(),
        );
        warnings.extend(of_files.iter().map(|warning| format!("warning: {warning}")));
        if let Some(replaced) = series_names::apply(&mut records, &pending.spec) {
            // With two names in its column, one series would look like two.
            csv.rewrite(&records)?;
            let has_same_label = folder::spec_in(directory)?
                .is_some_and(|stored| stored.label == pending.spec.label);
            if has_same_label {
                warnings.push(format!("warning: {}", replaced.warning(&path)));
            }
        }
        folder::add_distributions(&mut records, directory);
        let build = options
            .kept_node
            .build
            .clone()
            .or_else(|| (!replace).then(|| folder::build_in(directory)));
        let build = Build {
            start_date: Some(options.start_date()),
            ..build.unwrap_or_default()
        };
        let mut attempts_table = if replace {
            None
        } else {
            AttemptsTable::read(directory)?
        };
        if let Some(ms) = former_timeout_ms(directory, &build, &records) {
            attempts_table
                .get_or_insert_default()
                .former_timeouts_ms
                .insert(ms);
        }

        let node_digest = match &pending.node.origin {
            Some(origin) => origin.node_digest(),
            None if spec.node == Node::Bundled => None,
            None => Origin::claimed(directory)?.and_then(|origin| origin.node_digest()),
        };
        folder::write_spec(
            directory,
            &pending.spec,
            &build,
            is_whole,
            attempts_table.as_ref(),
            node_digest.as_deref(),
        )?;
        if let Some(origin) = &pending.node.origin {
            origin.write(directory)?;
        }
        // A folder of an earlier release gets its receipts here.
        let of_source = stored_provenance(directory).map(|stored| stored.digest());
        if has_measured(directory, &records) {
            receipts::add(
                directory,
                records.iter().map(receipts::fingerprint).chain(of_source),
            )?;
        }

        if let Some(source) = options.kept_node.source() {
            store_provenance(source, directory, has_measured(directory, &records))?;
        }
        if spec.backend().spawns_process() {
            hide_from_git(directory);
        }
        if let Some(asked) = &pending.extension {
            extension::write(directory, asked)?;
        }

        warnings.extend(
            pending
                .node
                .upgrade_warning
                .iter()
                .map(|warning| format!("warning: {warning}")),
        );
        Ok(OpenFolder {
            pending,
            csv,
            latencies: latencies.ok(),
            records,
            warnings,
        })
    }
}

/// Returns the timeout that the source had until now, if it has been patched since, and the `rows` have that timeout.
fn former_timeout_ms(directory: &Path, build: &Build, rows: &[RunRecord]) -> Option<u64> {
    let former = folder::build_in(directory).source_values();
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
    ensure_no_namesakes(options)?;
    if *existing == Existing::Replace {
        return folder::ensure_owned_by_sweep(directory, &[]);
    }
    let runs = directory.join(RUNS_FOLDER);
    if directory.join(CSV_FILE).exists() {
        return Ok(());
    }
    if runs.exists() {
        bail!(
            "{} holds runs of an earlier sweep; give another --out or --name",
            runs.display()
        );
    }
    if directory.join(SHARDS_FOLDER).exists() {
        bail!(
            "{0} holds shards of a sweep; bench-cli merge {0} puts them together, then this command executes the \
             missing runs",
            bench_runner::options::shell::path(directory)
        );
    }
    Ok(())
}

/// Fails if a new sweep would overwrite a file of the user's that is named like one of its own.
fn ensure_no_namesakes(options: &Options) -> anyhow::Result<()> {
    let directory = &options.directory;
    if folder::is_described(directory) || directory.join(CSV_FILE).exists() {
        return Ok(());
    }

    for (name, is_needed) in [
        (folder::EXTENSION_FILE, true),
        (folder::SOURCE_FILE, options.kept_node.source().is_some()),
        (folder::MAELSTROM_FILE, options.programs.maelstrom.is_some()),
    ] {
        let file = directory.join(name);
        ensure!(
            !(is_needed && file.exists()),
            "{} is in the way, and no sweep wrote it; move it, or give another --out or --name",
            file.display()
        );
    }
    Ok(())
}
