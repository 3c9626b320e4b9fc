//! The folder of a sweep before its first run: what is left to do there, and its files.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use bench_test::process::orphans;

use super::origin::Origin;
use super::resume::Remaining;
use super::{
    CSV_FILE, CannotResume, Existing, Options, RUNS_FOLDER, SHARDS_FOLDER, folder, kept_node, resume,
};
use crate::record::csv_file::{CsvFile, Rows};
use crate::record::distribution::{LATENCIES_FILE, LatencyFile};
use crate::record::parameter_columns::ParameterColumns;
use crate::record::{RunRecord, csv_file};
use crate::spec::{Node, RunSpec, SweepSpec};

/// A sweep whose folder is prepared, and locked against other writers.
pub(super) struct Prepared {
    pub work: Work,
    pub csv: CsvFile,
    pub latencies: Option<LatencyFile>,
    pub records: Vec<RunRecord>,
    /// What the user should know of the folder.
    pub warnings: Vec<String>,
}

/// What is left to do of a sweep.
pub(super) struct Work {
    /// Its description, with what was measured before.
    pub spec: SweepSpec,
    pub remaining: Remaining,
    /// How many runs were asked for.
    pub planned: usize,
    /// Where the runs come from, if the folder is to say so from now on.
    origin: Option<Origin>,
    /// A warning that earlier runs were made by another version.
    upgraded: Option<String>,
}

/// The runs that a sweep would execute in its folder, where nothing is written. `None` if the folder has no
/// sweep to resume, so that all runs are to be done.
///
/// # Errors
/// If it cannot be executed there: another sweep is there ([`CannotResume`]), or files that no sweep wrote.
pub fn left(spec: &SweepSpec, options: &Options) -> anyhow::Result<Option<Vec<RunSpec>>> {
    refuse_files(options)?;
    let path = options.directory.join(CSV_FILE);
    if options.existing == Existing::Replace
        || !path.exists() && folder::spec_in(&options.directory)?.is_none()
    {
        return Ok(None);
    }
    let rows = if path.exists() { csv_file::read_to_extend(&path)? } else { Rows::default() };
    Work::left(spec, None, &rows.records, options).map(|work| Some(work.remaining.runs))
}

/// Refuses a folder with files that the sweep could neither use nor replace.
fn refuse_files(options: &Options) -> anyhow::Result<()> {
    let Options { directory, existing, .. } = options;
    let whole = std::path::absolute(directory).context("--out")?;
    if let Some(file) = whole.ancestors().find(|place| place.exists()).filter(|place| !place.is_dir()) {
        bail!(
            "cannot make the folder {}; choose another --out: {} is a file",
            directory.display(),
            file.display()
        );
    }
    if *existing == Existing::Replace {
        return folder::ensure_owned_by_sweep(directory, &[]);
    }
    let runs = directory.join(RUNS_FOLDER);
    if directory.join(CSV_FILE).exists() {
        return Ok(());
    }
    if runs.exists() {
        bail!("{} holds runs of an earlier sweep; --force replaces them", runs.display());
    }
    if directory.join(SHARDS_FOLDER).exists() {
        bail!(
            "{0} holds shards of a sweep; bench-cli merge {0} puts them together, then this command executes the \
             missing runs",
            directory.display()
        );
    }
    Ok(())
}

impl Work {
    /// What is left after the runs with these records. If runs were `chosen`, they are all that is wanted.
    fn left(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        records: &[RunRecord],
        options: &Options,
    ) -> anyhow::Result<Work> {
        let Options { directory, existing, .. } = options;
        let there = folder::spec_in(directory).map(|there| there.filter(|_| *existing != Existing::Replace));
        let work = || {
            let before = there?;
            let mut spec = match &before {
                Some(before) => resume::extended(before, spec)?,
                None => {
                    resume::refuse_other_records(records, spec)?;
                    spec.clone()
                }
            };
            let mut plan = chosen.map_or_else(|| spec.runs_of(options.shard), Ok)?;
            // The grid of a shard decides which runs it has.
            if let Some(before) = before.filter(|_| options.shard.is_none()) {
                spec = resume::covering(&before, spec);
                plan.iter_mut().for_each(|run| run.label = spec.label_of(run.strategy));
            }
            let retry = *existing == Existing::RetryFailed;
            // Before the sweep was extended, some of these runs were another shard's.
            let of_siblings = recorded_by_siblings(&spec, options);
            let elsewhere = resume::ended_runs(&of_siblings, retry);
            plan.retain(|run| !elsewhere.contains_key(&run.identity()));
            let node = options.programs.node_command(&spec.first_run()?)?;
            // In a search that began with an earlier build.
            let program = options.kept_node.current(&node.bin, None)?.program;
            let script = kept_node::script(&node);
            let users = match spec.node {
                Node::Program(_) => Some(Origin::of_node(&program, script.as_deref())?),
                Node::Bundled => None,
            };
            let there = Origin::read(directory)?;
            let mut upgraded = None;
            match (&users, &there) {
                (Some(now), Some(there)) if there.has_same_node(now) == Some(true) => {}
                (Some(_), _) => {
                    resume::refuse_rebuilt(script.as_deref().unwrap_or(&program), records, retry)?;
                }
                (None, _) => upgraded = resume::upgraded(&program, records, retry)?,
            }
            let node = spec.backend().spawns_process().then_some(program.as_path());
            let origin = origin(options, (node, users), there, records.is_empty())?;
            let (planned, remaining) = (plan.len(), resume::remaining(plan, records, retry));
            anyhow::Ok(Work { spec, remaining, planned, origin, upgraded })
        };
        work().with_context(|| CannotResume(directory.join(CSV_FILE)))
    }
}

impl Prepared {
    /// Makes the sweep's directory and its files, or resumes those that are there.
    pub fn open(
        spec: &SweepSpec,
        chosen: Option<Vec<RunSpec>>,
        options: &Options,
    ) -> anyhow::Result<Prepared> {
        let Options { directory, existing, .. } = options;
        let replace = *existing == Existing::Replace;
        refuse_files(options)?;
        fs::create_dir_all(directory).with_context(|| {
            format!("cannot make the folder {}; choose another --out", directory.display())
        })?;
        let (path, runs) = (directory.join(CSV_FILE), directory.join(RUNS_FOLDER));
        let parameters = ParameterColumns::of(&spec.outline()?);
        let is_new = !path.exists();
        let (csv, Rows { mut records, torn_line, .. }) =
            CsvFile::open(&path, parameters.clone(), replace, spec.backend().spawns_process())?;
        let torn = torn_line.map(|line| {
            format!("line {line} of {} was cut off in the writing; that run is repeated", path.display())
        });
        // This process has locked the folder, so nodes that still run here are left over.
        let left_over = orphans::end(directory);
        let mut warnings: Vec<String> = torn.into_iter().chain(left_over).collect();
        if replace && runs.exists() {
            fs::remove_dir_all(&runs).with_context(|| format!("cannot remove {}", runs.display()))?;
        }
        let kept = match &spec.node {
            Node::Program(_) => {
                let node = spec.first_run().and_then(|run| options.programs.unchecked_node_command(&run));
                node.and_then(|node| options.kept_node.keep(&node, directory))
            }
            Node::Bundled => Ok(()),
        };
        let is_whole = chosen.is_none();
        let work = kept.and_then(|()| Work::left(spec, chosen, &records, options));
        let work = work.inspect_err(|_| {
            if is_new {
                // The folder is left as it was.
                let _ = fs::remove_file(&path);
            }
        })?;
        let latencies = LatencyFile::open(directory, parameters, replace)
            .inspect_err(|error| log::warn!("cannot write {LATENCIES_FILE}: {error}"));
        folder::label(&mut records, &work.spec);
        folder::add_distributions(&mut records, directory);
        folder::write_spec(directory, &work.spec, is_whole)?;
        if let Some(origin) = &work.origin {
            origin.write(directory)?;
        }
        warnings.extend(work.upgraded.iter().map(|warning| format!("warning: {warning}")));
        Ok(Prepared { work, csv, latencies: latencies.ok(), records, warnings })
    }
}

/// Where the runs come from that are made now with the program `node`, if the folder is to say so: that of a
/// shard or of the user's node, and one that says so already.
///
/// # Errors
/// If the folder is not `empty`, and its runs are of another shard or another build of the user's node.
fn origin(
    options: &Options,
    (node, users): (Option<&Path>, Option<Origin>),
    there: Option<Origin>,
    empty: bool,
) -> anyhow::Result<Option<Origin>> {
    if options.shard.is_none() && there.as_ref().is_none_or(|there| there.is_whole) {
        return Ok(users.filter(|_| empty));
    }
    let now = Origin::of(&options.programs.bench_cli, node, users, options.shard)?;
    if options.existing != Existing::Replace {
        refuse_other_siblings(options, &now)?;
    }
    match there {
        Some(there) if !empty => there.refuse_other(&now)?,
        None if !empty => bail!("its runs are not those of a shard; give another --out"),
        _ => {}
    }
    Ok(Some(now))
}

/// The folders of the other shards, as far as they are on this machine.
fn siblings(Options { directory, shard, .. }: &Options) -> impl Iterator<Item = PathBuf> {
    let all = directory.parent().filter(|_| shard.is_some()).map(folder::files_in).unwrap_or_default();
    all.into_iter().filter(|other| other.file_name() != directory.file_name())
}

/// What other shards of this sweep have measured. One that cannot be read, such as one that has just begun,
/// has nothing.
fn recorded_by_siblings(spec: &SweepSpec, options: &Options) -> Vec<RunRecord> {
    if options.existing == Existing::Replace {
        return Vec::new();
    }
    let records = siblings(options).filter_map(|folder| {
        let there = folder::spec_in(&folder).ok()??;
        resume::extended(&there, spec).ok()?;
        csv_file::read(&folder.join(CSV_FILE)).ok()
    });
    records.flat_map(|rows| rows.records).collect()
}

/// Refuses a shard of another build of the user's node than its siblings. Else only the merge would, after
/// all of them have run.
fn refuse_other_siblings(options: &Options, now: &Origin) -> anyhow::Result<()> {
    // They agree with each other.
    let other = siblings(options).filter_map(|other| Some((Origin::read(&other).ok()??, other))).next();
    if let Some((_, other)) = other.filter(|(there, _)| there.has_same_node(now) == Some(false)) {
        bail!(
            "the node was built again since the shard in {} began; runs of two builds are not one sweep\nGive another \
             --out or --name, or --force for all shards",
            other.display()
        );
    }
    Ok(())
}
