//! Divides the runs of a planned wave among the folders that store them.

use std::collections::HashSet;
use std::path::PathBuf;

use bench_analysis::SweepRuns;
use bench_analysis::plan::{RunBatch, SweepRequest, Wave};
use bench_analysis::runs::{NodeVariant, PartitionKind, Purpose};
use bench_data::spec::RunSpec;

use crate::campaign::sweep::wave_folders::{FolderRuns, Preflight, Role, WaveFolders};
use crate::campaign::sweep::{Ended, Event, Existing, Keep, Observer, Options, Runs};
use crate::store::resume::runs_to_repeat;
use crate::store::{Snapshot, SweepFolder};

/// A wave of `sweep` or `tune`. Every wave opens the sweep's top folder, even if it has no runs there, because opening that
/// folder locks it and checks that the node has not changed.
pub(super) struct SweepWave<'a> {
    request: &'a SweepRequest,
    options: &'a Options,
    /// The rows of `sweep.csv`.
    grid: RunBatch,
    in_subfolders: Vec<RunBatch>,
}

impl<'a> SweepWave<'a> {
    pub(crate) fn new(
        wave: &Wave,
        request: &'a SweepRequest,
        options: &'a Options,
    ) -> SweepWave<'a> {
        let purpose = if request.wants_whole_grid {
            Purpose::Grid
        } else {
            Purpose::Search
        };
        let mut sweep_wave = SweepWave {
            request,
            options,
            grid: RunBatch {
                folder: PathBuf::new(),
                ..RunBatch::new(
                    NodeVariant::ORIGINAL,
                    purpose,
                    request.spec.clone(),
                    Vec::new(),
                )
            },
            in_subfolders: Vec::new(),
        };
        for batch in &wave.batches {
            if batch.folder == sweep_wave.grid.folder {
                sweep_wave.grid.runs.extend_from_slice(&batch.runs);
                sweep_wave.grid.is_for_answer = batch.is_for_answer;
            } else {
                sweep_wave.in_subfolders.push(batch.clone());
            }
        }
        sweep_wave
    }

    /// Adds the stored runs that must be retried when the sweep is resumed, such as those without a result. Only the
    /// first wave of a command calls this. Of the grid's rows, it takes those that the command asks for.
    pub(crate) fn add_retries(
        &mut self,
        stored: &Snapshot,
        attempts: &SweepRuns,
    ) -> anyhow::Result<()> {
        let existing = &self.options.existing;
        if *existing == Existing::Replace {
            return Ok(());
        }
        let retries_failed = *existing == Existing::RetryFailed;
        let to_repeat = runs_to_repeat(attempts.grid(), retries_failed);
        if !to_repeat.is_empty() && self.request.wants_whole_grid {
            let slots: HashSet<_> = to_repeat.iter().map(RunSpec::slot).collect();
            let mut listed = self.request.listed_runs()?;
            listed.retain(|run| slots.contains(&run.slot()));
            self.grid.runs.extend(listed);
        }

        for part in stored.working_material().parts_of_answer() {
            // The simulated part is a sweep of its own, which repeats its runs itself.
            if part.subfolder().starts_with(NodeVariant::SIMULATED_FOLDER) {
                continue;
            }
            let Some(batch) = retries_in(&part, retries_failed)? else {
                continue;
            };
            match self
                .in_subfolders
                .iter_mut()
                .find(|planned| planned.folder == batch.folder)
            {
                Some(planned) => planned.runs.extend(batch.runs),
                None => self.in_subfolders.push(batch),
            }
        }
        Ok(())
    }

    pub(crate) fn has_runs(&self) -> bool {
        self.in_subfolders
            .iter()
            .chain([&self.grid])
            .any(|batch| !batch.runs.is_empty())
    }

    /// Executes the runs, one engine after the other, and returns the sweep's rows.
    pub(crate) fn execute(
        mut self,
        mut stored: Snapshot,
        preflight: Preflight,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<(Ended, Snapshot)> {
        // Runs that only our own runner can make come first, since they take seconds where Maelstrom takes minutes.
        if let Some(simulated) = self.split_off_other_engine() {
            let ended;
            (ended, stored) =
                simulated
                    .wave_folders()?
                    .execute(stored, Preflight::Skip, observer)?;
            if ended.sweep.stopped || preflight == Preflight::Skip && !self.has_runs() {
                return Ok((ended, stored));
            }
        }
        self.wave_folders()?.execute(stored, preflight, observer)
    }

    fn split_off_other_engine(&mut self) -> Option<SweepWave<'a>> {
        let spec = &self.grid.spec;
        let mut other = SweepWave::new(&Wave::default(), self.request, self.options);
        other.in_subfolders.extend(
            self.in_subfolders
                .extract_if(.., |batch| batch.spec.engine != spec.engine),
        );
        (!other.in_subfolders.is_empty()).then_some(other)
    }

    fn wave_folders(&self) -> anyhow::Result<WaveFolders> {
        let main = FolderRuns {
            plan_change: self.request.plan_change.clone(),
            ..folder_runs(&self.grid, self.options)?
        };
        let others = (self.in_subfolders.iter())
            .map(|batch| folder_runs(batch, self.options))
            .collect::<anyhow::Result<_>>()?;
        Ok(WaveFolders { main, others })
    }
}

/// Creates or opens the output folder for `request`, without executing any run.
pub(crate) fn open(
    stored: Snapshot,
    request: &SweepRequest,
    options: &Options,
    preflight: Preflight,
    observer: &mut dyn Observer,
) -> anyhow::Result<(Ended, Snapshot)> {
    SweepWave::new(&Wave::default(), request, options).execute(
        stored,
        preflight,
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

/// Where a batch is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// The folder that the user has named.
    Top,
    /// The subfolder `answer` or a folder below it, which holds the intermediate runs of a search.
    Answer,
    /// Any other subfolder. It holds a complete sweep that the user may inspect, such as a check made by `tune`.
    OtherSubfolder,
}

impl Place {
    fn of(batch: &RunBatch) -> Place {
        if batch.folder.as_os_str().is_empty() {
            Place::Top
        } else if batch.folder.starts_with(super::manifest::FOLDER) {
            Place::Answer
        } else {
            Place::OtherSubfolder
        }
    }
}

fn folder_runs(batch: &RunBatch, of_sweep: &Options) -> anyhow::Result<FolderRuns> {
    let place = Place::of(batch);
    let options = options_for(batch, place, of_sweep);
    let is_whole_grid =
        batch.purpose == Purpose::Check || batch.purpose == Purpose::Grid && !batch.variant.tree4;

    // Several waves may add runs to the same subfolder. Its spec must cover all of them, so include the values that
    // earlier waves have stored.
    let mut spec = batch.spec.clone();
    if place != Place::Top
        && !is_whole_grid
        && of_sweep.existing != Existing::Replace
        && let Some(stored) = Snapshot::read(&options.directory)?.spec()?
    {
        spec.grid.include(&stored.grid);
    }

    let runs = batch.runs.clone();
    let is_for_answer = batch.is_for_answer || place == Place::Answer;
    Ok(FolderRuns {
        spec,
        runs: if is_whole_grid {
            Runs::Among(runs)
        } else {
            Runs::Chosen(runs)
        },
        plan_change: None,
        role: role(batch),
        options,
        keeps_node_logs: !is_for_answer || of_sweep.kept_node.keeps_all_logs,
    })
}

fn role(batch: &RunBatch) -> Role {
    match (batch.purpose, batch.partition_kind) {
        (_, Some(partition_kind)) => Role::Partitions(partition_kind),
        (Purpose::Probe, _) => Role::Short {
            max_messages: batch.max_messages,
        },
        (Purpose::Check, _) => Role::Check {
            ends_at_miss: batch.ends_at_miss.clone(),
        },
        (Purpose::Control, _) => Role::Control,
        _ if batch.variant.tree4 => Role::OnTree,
        _ => Role::Measurement,
    }
}

fn options_for(batch: &RunBatch, place: Place, of_sweep: &Options) -> Options {
    let mut options = of_sweep.clone();
    if place != Place::Top {
        options.directory.push(&batch.folder);
        options.preflight &= batch.purpose == Purpose::Check && place == Place::OtherSubfolder;
        // With `--force`, opening the top folder already removes the old subfolders, so they need no replacing.
        if options.existing == Existing::Replace {
            options.existing = Existing::Resume;
        }
    }

    // Do not stop early on the grounds that the node ignores a `--param`. A parameter such as a batch size may matter
    // only at longer timeouts, so one run of each value cannot show that it has no effect.
    if batch.is_for_answer && batch.spec.has_source() && batch.spec.grid.users().next().is_some() {
        options.preflight = false;
    }
    if batch.variant.batcher {
        options.kept_node = options.kept_node.behind_batcher();
    }
    if batch.purpose == Purpose::Probe && options.keep == Keep::All {
        options.keep = Keep::Failed;
    }
    options
}

/// Returns the runs in a subfolder of the answer that resuming repeats, if it has any.
fn retries_in(part: &SweepFolder<'_>, retries_failed: bool) -> anyhow::Result<Option<RunBatch>> {
    let subfolder = part.subfolder().to_owned();
    let is_probe = Purpose::of_folder(&subfolder) == Purpose::Probe;
    // A read error is ignored here, because the reports warn about a damaged folder.
    let mut rows = part.rows().unwrap_or_default();
    rows.retain(|row| !is_probe || !row.is_result() && row.storm().is_none());
    let runs: Vec<RunSpec> = runs_to_repeat(&rows, retries_failed);
    if runs.is_empty() {
        return Ok(None);
    }
    let variant = NodeVariant {
        batcher: subfolder.starts_with(NodeVariant::BATCHER_FOLDER),
        tree4: false,
    };
    let purpose = if is_probe {
        Purpose::Probe
    } else {
        Purpose::Search
    };
    Ok(part.spec()?.map(|spec| RunBatch {
        partition_kind: PartitionKind::of_folder(&subfolder),
        folder: subfolder,
        ..RunBatch::new(variant, purpose, spec, runs)
    }))
}
