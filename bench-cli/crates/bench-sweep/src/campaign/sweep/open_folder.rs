//! Prepares a sweep's folder before the first run: opens its files, and determines the pending runs.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use bench_runner::process::orphans;
use bench_source::Source;

use super::{CSV_FILE, CannotResume, Existing, Options, RUNS_FOLDER, SHARDS_FOLDER, kept_node};
use crate::record::csv_file::{CsvFile, Rows};
use crate::record::distribution::LatencyFile;
use crate::record::parameter_columns::ParameterColumns;
use crate::record::{RunRecord, csv_file};
use crate::spec::description::Build;
use crate::spec::names::first_names;
use crate::spec::{Node, RunSpec, SweepSpec};
use crate::store::attempts_table::AttemptsTable;
use crate::store::folder::{self, has_runs_of_answer};
use crate::store::integrity::Flaw;
use crate::store::origin::{Origin, store_provenance, stored_provenance};
use crate::store::resume::{self, Remaining};
use crate::store::{extension, hide_from_git, receipts, removal, replaced, series_names};

/// A sweep whose folder is prepared, and locked against other writers.
pub(super) struct OpenFolder {
    pub pending: PendingRuns,
    pub csv: CsvFile,
    pub latencies: Option<LatencyFile>,
    pub records: Vec<RunRecord>,
    /// Warnings about the state of the folder, to show before the first run.
    pub warnings: Vec<String>,
}

/// The part of a sweep that remains to be executed.
pub(super) struct PendingRuns {
    /// The spec, extended to cover the runs already in the folder.
    pub spec: SweepSpec,
    /// The part of `spec` that was asked for, unless all of it was.
    extension: Option<SweepSpec>,
    pub remaining: Remaining,
    /// How many runs were asked for.
    pub planned: usize,
    /// The origin to write to `origin.toml`, if the file needs writing.
    origin: Option<Origin>,
    /// A warning that earlier runs were made by another version.
    upgraded: Option<String>,
}

/// Returns the runs that resuming the sweep would execute, without writing anything. Returns `None` if there
/// is no sweep to resume, in which case all runs are pending.
///
/// # Errors
/// If the folder holds an incompatible sweep ([`CannotResume`]), or files that no sweep wrote.
pub fn pending_runs(spec: &SweepSpec, options: &Options) -> anyhow::Result<Option<Vec<RunSpec>>> {
    ensure_usable_folder(options)?;
    let path = options.directory.join(CSV_FILE);
    if options.existing == Existing::Replace
        || !path.exists() && folder::spec_in(&options.directory)?.is_none()
    {
        return Ok(None);
    }
    let rows = if path.exists() {
        csv_file::read_to_extend(&path)?
    } else {
        Rows::default()
    };
    PendingRuns::new(spec, None, &rows.records, options).map(|pending| Some(pending.remaining.runs))
}

/// Fails if the output folder has files that the sweep can neither resume from nor safely replace.
fn ensure_usable_folder(options: &Options) -> anyhow::Result<()> {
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

impl PendingRuns {
    /// Determines which runs are still pending, given the existing `records`. The planned runs are `chosen`
    /// if it is given, and otherwise all runs of the spec.
    fn new(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<PendingRuns> {
        let Options {
            directory,
            existing,
            ..
        } = options;
        let stored = folder::spec_in(directory)
            .map(|stored| stored.filter(|_| *existing != Existing::Replace));
        let pending = || {
            let before = stored?;
            if *existing != Existing::Replace
                && let Some(flaw) = Flaw::find_replaced(directory)
            {
                bail!(
                    "{flaw}, so its runs may be those of other code\nGive another --out or --name"
                );
            }
            let source = options
                .kept_node
                .source()
                .map(|source| origin_of_source(source, options, records))
                .transpose()?;
            let mut spec = match &before {
                Some(before) => resume::extended(before, spec)?,
                None => {
                    resume::ensure_records_match(records, spec)?;
                    spec.clone()
                }
            };
            let (is_whole, mut extension) = (chosen.is_none(), None);
            let mut grid = chosen.map_or_else(|| spec.runs_of(options.shard), Ok)?;
            // Add the stored spec's values to the grid, but only for an unsharded sweep. Changing a shard's
            // grid would change which runs belong to that shard.
            if let Some(before) = before.filter(|_| options.shard.is_none()) {
                let wanted = spec.clone();
                spec = resume::covering(&before, spec);
                if is_whole {
                    extension = extension::after(directory, (wanted, &spec), records)?;
                }
                grid.iter_mut()
                    .for_each(|run| run.label = spec.label_of(run.strategy));
            }
            let retry = *existing == Existing::RetryFailed;
            // Extending a sweep reassigns runs to shards, so another shard may already have executed some.
            let of_siblings = recorded_by_siblings(&spec, options);
            let elsewhere = resume::ended_runs(&of_siblings, retry);
            grid.retain(|run| !elsewhere.contains_key(&run.identity()));
            let node = options.node_command(&spec.first_run()?)?;
            // If the node was rebuilt during a `tune` search, use the saved copy of the original build.
            let program = options.kept_node.current(&node.bin, None)?.program;
            let script = kept_node::script(&node);
            let users = match spec.node {
                _ if source.is_some() => source.clone(),
                Node::Program(_) => Some(Origin::of_node(&program, script.as_deref())?),
                Node::Bundled => None,
            };
            let stored = Origin::claimed(directory)?;
            let mut upgraded = None;
            match (&users, &stored) {
                _ if source.is_some() => {}
                (Some(now), Some(stored)) if stored.has_same_node(now) == Some(true) => {}
                (Some(_), _) => {
                    resume::ensure_not_rebuilt(
                        script.as_deref().unwrap_or(&program),
                        records,
                        retry,
                    )?;
                }
                (None, _) => upgraded = resume::upgraded(&program, records, retry)?,
            }
            let node = spec
                .backend()
                .spawns_process()
                .then_some(program.as_path())
                .filter(|_| source.is_none());
            let origin = origin(
                options,
                (node, users),
                stored,
                !has_measured(directory, records),
            )?;
            let (planned, remaining) = (grid.len(), resume::remaining(grid, records, retry));
            anyhow::Ok(PendingRuns {
                spec,
                extension,
                remaining,
                planned,
                origin,
                upgraded,
            })
        };
        pending().with_context(|| CannotResume(directory.join(CSV_FILE)))
    }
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

        let node_digest = match &pending.origin {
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
        if let Some(origin) = &pending.origin {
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
                .upgraded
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

/// Returns whether the folder, whose grid has these `rows`, has any run.
fn has_measured(directory: &Path, rows: &[RunRecord]) -> bool {
    !rows.is_empty() || has_runs_of_answer(directory)
}

/// Returns the origin of runs of `source`, in the digest that the folder or its sibling shards have.
///
/// # Errors
/// If the folder's `records` have measured another source.
fn origin_of_source(
    source: &Source,
    options: &Options,
    records: &[RunRecord],
) -> anyhow::Result<Origin> {
    let now = source.provenance();
    let own = Origin::claimed(&options.directory)
        .ok()
        .flatten()
        .filter(|_| has_measured(&options.directory, records));
    let changed = stored_provenance(&options.directory).map(|stored| stored.differences(&now));
    if let Some(own) = own {
        let names = changed
            .as_ref()
            .map(|files| format!(" ({})", first_names(files, 3)))
            .unwrap_or_default();
        ensure!(
            own.is_of(source, &options.directory),
            "the node's source has changed since its first run{names}; runs of two builds are not one sweep\nUndo the \
             change to resume, or give another --out or --name"
        );
        return Ok(Origin::of_digest(own.node.unwrap_or(own.build)));
    }
    let sibling = siblings(options).find_map(|other| {
        Origin::read(&other)
            .ok()?
            .filter(|origin| origin.is_of(source, &other))
    });
    Ok(Origin::of_digest(
        sibling
            .and_then(|other| other.node)
            .unwrap_or_else(|| now.digest()),
    ))
}

/// Returns the origin to write to `origin.toml`, or `None` to leave the file alone. The file is written for
/// shards, merged sweeps and new sweeps of a user's node. `stored` is the folder's current origin.
///
/// # Errors
/// If the folder is not `empty`, and its runs belong to another shard or another build of the user's node.
fn origin(
    options: &Options,
    (node, users): (Option<&Path>, Option<Origin>),
    stored: Option<Origin>,
    empty: bool,
) -> anyhow::Result<Option<Origin>> {
    if options.shard.is_none() && stored.as_ref().is_none_or(|stored| stored.is_whole) {
        return Ok(users.filter(|_| empty));
    }
    let now = Origin::of(&options.programs.bench_cli, node, users, options.shard)?;
    if options.existing != Existing::Replace {
        ensure_siblings_match(options, &now)?;
    }
    match stored {
        Some(stored) if !empty => stored.ensure_compatible(&now)?,
        None if !empty => bail!("the folder holds a sweep that is not a shard; give another --out"),
        _ => {}
    }
    Ok(Some(now))
}

/// Returns the folders of the other shards that are visible on this machine.
pub(super) fn siblings(
    Options {
        directory, shard, ..
    }: &Options,
) -> impl Iterator<Item = PathBuf> {
    let all = directory
        .parent()
        .filter(|_| shard.is_some())
        .map(folder::files_in)
        .unwrap_or_default();
    all.into_iter()
        .filter(|other| other.file_name() != directory.file_name())
}

/// Returns the records of this sweep's other shards. Skips unreadable shards, such as one that has just
/// started.
fn recorded_by_siblings(spec: &SweepSpec, options: &Options) -> Vec<RunRecord> {
    if options.existing == Existing::Replace {
        return Vec::new();
    }
    let records = siblings(options).filter_map(|folder| {
        let stored = folder::spec_in(&folder).ok()??;
        resume::extended(&stored, spec).ok()?;
        csv_file::read(&folder.join(CSV_FILE)).ok()
    });
    records.flat_map(|rows| rows.records).collect()
}

/// Fails if the other shards use a different build of the user's node. Otherwise only the merge would notice,
/// after all shards have run.
fn ensure_siblings_match(options: &Options, now: &Origin) -> anyhow::Result<()> {
    // The other shards have passed this check, so one of them is enough to compare with.
    let other = siblings(options)
        .filter_map(|other| Some((Origin::read(&other).ok()??, other)))
        .next();
    if let Some((_, other)) = other.filter(|(stored, _)| stored.has_same_node(now) == Some(false)) {
        bail!(
            "the node was built again since the shard in {} began; runs of two builds are not one sweep\nGive another \
             --out or --name",
            other.display()
        );
    }
    Ok(())
}
