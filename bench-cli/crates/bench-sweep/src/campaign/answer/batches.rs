//! Turns a planned wave into the parts that the scheduler executes: one for each folder.

use std::path::{Path, PathBuf};

use crate::analysis::SweepRuns;
use crate::analysis::plan::{Batch, Wave};
use crate::analysis::runs::{Design, Purpose};
use crate::campaign::sweep::Event;
use crate::campaign::sweep::parts::{self, Part};
use crate::campaign::sweep::store::SweepFolder;
use crate::campaign::sweep::{
    Ended, Existing, Keep, Observer, Options, Runs, folder, runs_to_repeat,
};
use crate::spec::{RunSpec, SweepSpec};

/// Executes the first wave of a command, with the preflight checks. It also has the stored runs that are repeated.
pub(super) fn execute_first(
    wave: &Wave,
    spec: &SweepSpec,
    attempts: &SweepRuns,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    let mut wave = wave.clone();
    let retries_failed = options.existing == Existing::RetryFailed;
    add(
        &mut wave,
        Batch::new(
            Design::OWN,
            Purpose::Grid,
            spec.clone(),
            runs_to_repeat(attempts.grid(), retries_failed),
        ),
    );
    if options.existing != Existing::Replace {
        let parts = SweepFolder::on_disk(&options.directory).parts_of_answer();
        for subfolder in parts
            .iter()
            .map(|part| part.subfolder().to_owned())
            .filter(|folder| !folder.starts_with(Design::SIMULATED_FOLDER))
        {
            if let Some(batch) = repetitions_in(&options.directory, subfolder, retries_failed)? {
                add(&mut wave, batch);
            }
        }
    }
    execute_with_grid(&wave, spec, options, options.preflight, observer)
}

/// Makes the folder that of a sweep of `spec`, without any run. With `checks`, the preflight checks come first.
pub(super) fn open(
    spec: &SweepSpec,
    options: &Options,
    checks: bool,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    let without_runs = Batch::new(Design::OWN, Purpose::Grid, spec.clone(), Vec::new());
    execute_on_one_engine(
        &[without_runs],
        spec,
        options,
        checks,
        &mut OnlyWarnings(observer),
    )
}

struct OnlyWarnings<'a>(&'a mut dyn Observer);

impl Observer for OnlyWarnings<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        match event {
            Event::Warned(_) => self.0.on(event),
            _ => Ok(()),
        }
    }
}

/// Executes a later wave. The sweep's own folder takes part in each, which keeps it locked and checks the node's build.
pub(super) fn execute(
    wave: &Wave,
    spec: &SweepSpec,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    let mut wave = wave.clone();
    add(
        &mut wave,
        Batch::new(Design::OWN, Purpose::Grid, spec.clone(), Vec::new()),
    );
    execute_with_grid(&wave, spec, options, false, observer)
}

fn execute_with_grid(
    wave: &Wave,
    spec: &SweepSpec,
    options: &Options,
    checks: bool,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    let (own, others): (Vec<Batch>, Vec<Batch>) = wave
        .batches
        .iter()
        .cloned()
        .partition(|batch| batch.spec.engine == spec.engine);
    // The runs with partitions come first, since they take seconds where Maelstrom takes minutes.
    if !others.is_empty() {
        let without_runs = Batch::new(Design::OWN, Purpose::Grid, spec.clone(), Vec::new());
        let ended = execute_on_one_engine(
            &[vec![without_runs], others].concat(),
            spec,
            options,
            false,
            observer,
        )?;
        if ended.sweep.stopped || !checks && own.iter().all(|batch| batch.runs.is_empty()) {
            return Ok(ended);
        }
    }
    execute_on_one_engine(&own, spec, options, checks, observer)
}

fn execute_on_one_engine(
    batches: &[Batch],
    spec: &SweepSpec,
    options: &Options,
    checks: bool,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    let mut parts = parts(batches, options)?;
    parts.sort_by_key(|part| part.options.directory != options.directory);
    parts[0].spec.clone_from(spec);
    Ok(parts::execute(parts, &options.directory, checks, observer)?.swap_remove(0))
}

/// Executes a wave of `tune`, and returns how its first batch has ended.
pub(crate) fn execute_batches(
    wave: &Wave,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<Ended> {
    Ok(parts::execute(
        parts(&wave.batches, options)?,
        &options.directory,
        options.preflight,
        observer,
    )?
    .swap_remove(0))
}

/// Adds `batch`, or its runs to the batch that has the same folder.
fn add(wave: &mut Wave, batch: Batch) {
    match wave
        .batches
        .iter_mut()
        .find(|other| other.folder == batch.folder)
    {
        Some(other) => other.runs.extend(batch.runs),
        None => wave.batches.push(batch),
    }
}

fn parts(batches: &[Batch], options: &Options) -> anyhow::Result<Vec<Part>> {
    batches.iter().map(|batch| part(batch, options)).collect()
}

fn part(batch: &Batch, of_sweep: &Options) -> anyhow::Result<Part> {
    let is_subfolder = batch.folder != Path::new("");
    let mut options = of_sweep.clone();
    let mut spec = batch.spec.clone();
    if is_subfolder {
        options.directory.push(&batch.folder);
        options.preflight &=
            batch.purpose == Purpose::Check && !batch.folder.starts_with(super::manifest::FOLDER);
    }
    // A batch size may matter only at longer timeouts, so one run of each value cannot show that it is ignored.
    if batch.is_for_answer && spec.has_source() && spec.grid.users().next().is_some() {
        options.preflight = false;
    }
    if batch.design.batcher {
        options.kept_node = options.kept_node.behind_batcher();
    }
    if batch.purpose == Purpose::Probe && options.keep == Keep::All {
        options.keep = Keep::Failed;
    }
    let is_whole =
        batch.purpose == Purpose::Check || batch.purpose == Purpose::Grid && !batch.design.tree4;
    // Opening the sweep's own folder removes the old answer.
    if is_subfolder && options.existing == Existing::Replace {
        options.existing = Existing::Resume;
    } else if is_subfolder
        && !is_whole
        && let Some(stored) = folder::spec_in(&options.directory)?
    {
        spec.grid.include(&stored.grid);
    }
    let runs = batch.runs.clone();
    Ok(Part {
        spec,
        runs: if is_whole {
            Runs::Among(runs)
        } else {
            Runs::Chosen(runs)
        },
        options,
        max_messages: batch.max_messages,
        has_long_cut: batch.has_long_cut(),
        ends_at_miss: batch.ends_at_miss,
        keeps_node_logs: !(batch.is_for_answer
            || batch.folder.starts_with(super::manifest::FOLDER))
            || of_sweep.kept_node.keeps_all_logs,
        needs_check: matches!(batch.purpose, Purpose::Check | Purpose::Partitions),
        remark: match batch.purpose {
            Purpose::Probe => Wave::SHORT_RUN_REMARK.to_owned(),
            Purpose::Control => ", control run".to_owned(),
            _ if batch.has_long_cut() => ", with one node cut off".to_owned(),
            Purpose::Partitions => ", with partitions".to_owned(),
            _ if batch.design.tree4 => ", on tree4".to_owned(),
            _ => String::new(),
        },
    })
}

/// Returns the runs in a subfolder of the answer that resuming repeats, if it has any.
fn repetitions_in(
    directory: &Path,
    subfolder: PathBuf,
    retries_failed: bool,
) -> anyhow::Result<Option<Batch>> {
    let is_probe = subfolder.ends_with(Design::PROBES_FOLDER);
    // Reports name a folder that is damaged.
    let mut rows = folder::records_in(&directory.join(&subfolder)).unwrap_or_default();
    rows.retain(|row| !is_probe || !row.is_result() && row.storm().is_none());
    let runs: Vec<RunSpec> = runs_to_repeat(&rows, retries_failed);
    if runs.is_empty() {
        return Ok(None);
    }
    let design = Design {
        batcher: subfolder.starts_with(Design::BATCHER_FOLDER),
        tree4: false,
    };
    let purpose = if is_probe {
        Purpose::Probe
    } else {
        Purpose::Search
    };
    Ok(
        folder::spec_in(&directory.join(&subfolder))?.map(|spec| Batch {
            folder: subfolder,
            ..Batch::new(design, purpose, spec, runs)
        }),
    )
}
