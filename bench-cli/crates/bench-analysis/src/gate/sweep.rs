//! A sweep as a gate sees it: its records, how they compare with its plan, and the commands that add to them.

use std::path::{Path, PathBuf};

use bench_data::record::RunRecord;
use bench_data::spec::backend::Backend;
use bench_data::spec::description::Build;
use bench_data::spec::names::first_names;
use bench_data::spec::shard::{SHARDS_FOLDER, Shard};
use bench_data::spec::{Parameter, RunSpec, SweepSpec, command};
use bench_evidence::listing::free_folder_beside;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::start_date::StartDate;
use bench_harness::plural::{are, count};

use super::{Checks, Command, MAX_NAMED};
use crate::Proof;
use crate::SweepRuns;
use crate::Today;
use crate::check::FRESH_RUNS;
use crate::grid_plan::GridPlan;
use crate::passing::PROOF;
use crate::runs::SkipReason;
use crate::runs::{RunCount, Searcher};
use crate::series::{Point, Series};

/// The input of a gate.
#[derive(Clone, Debug)]
pub struct GatedSweep<'a> {
    pub(super) name: String,
    pub(super) runs: &'a SweepRuns,
    pub(super) today: &'a Today,
    /// The rows of the grid.
    pub(super) records: &'a [RunRecord],
    spec: Option<&'a SweepSpec>,
    /// The sweep's folder, as commands name it.
    pub(super) folder: PathBuf,
    /// The directory in which the node's relative path resolves, unless that is the current one.
    start: Option<PathBuf>,
    pub(super) progress: Progress,
    pub(super) build: Build,
    start_date: Option<StartDate>,
    maelstrom: Option<PathBuf>,
    /// The command that the sweep's undecided result has printed.
    settling: Option<CommandLine>,
}

/// What the folder of a sweep says about its plan.
#[derive(Debug)]
pub struct Planned<'a> {
    pub spec: &'a SweepSpec,
    /// The folder, as commands name it.
    pub folder: PathBuf,
    /// The directory in which the node's relative path resolves, unless that is the current one.
    pub start: Option<PathBuf>,
    pub build: Build,
    pub start_date: Option<StartDate>,
    /// The path of Maelstrom, if the user has typed one on this machine.
    pub maelstrom: Option<PathBuf>,
    pub shard: Option<Shard>,
    /// Whether `tune` has chosen the runs.
    pub is_search: bool,
    /// `None` if it cannot be read.
    pub plan: Option<GridPlan>,
}

/// How the records of a sweep compare with its plan.
#[derive(Clone, Debug)]
pub(super) enum Progress {
    Finished,
    Unfinished(GridProgress),
    /// The folder has only this shard's part of the plan.
    Shard(Shard),
    /// A CSV without a `sweep.toml` does not say what was planned.
    Unknown {
        is_torn: bool,
    },
}

/// How far a sweep got that lacks some of its planned runs.
#[derive(Clone, Debug)]
pub struct GridProgress {
    pub done: usize,
    pub planned: usize,
    /// The command that executes the missing runs.
    pub command: Command,
}

impl<'a> GatedSweep<'a> {
    /// Compares `runs` with what was planned. Messages call the sweep `name`.
    pub fn new(name: &str, runs: &'a SweepRuns, planned: Planned<'a>) -> GatedSweep<'a> {
        let Planned {
            spec,
            folder,
            start,
            build,
            start_date,
            maelstrom,
            shard,
            is_search,
            plan,
        } = planned;
        let mut gated = GatedSweep {
            spec: Some(spec),
            folder,
            start,
            build,
            start_date,
            maelstrom,
            ..GatedSweep::without_plan(name, runs)
        };
        gated.progress = match shard {
            Some(shard) if shard.count() > 1 => Progress::Shard(shard),
            // By design, `tune` runs only some of the grid.
            _ if is_search || runs.missing_data().unfinished_search == Some(Searcher::Tune) => {
                Progress::Finished
            }
            _ if runs.missing_data().skip_reason.is_some() => Progress::Finished,
            _ => gated
                .progress_of(spec, plan)
                .unwrap_or(Progress::Unknown { is_torn: false }),
        };
        gated
    }

    #[must_use]
    pub fn with_today(self, today: &'a Today) -> GatedSweep<'a> {
        GatedSweep { today, ..self }
    }

    /// Wraps the rows of a CSV file that has no `sweep.toml` beside it. It `is_torn` if its last row is cut off.
    pub fn from_bare_csv(name: &str, runs: &'a SweepRuns, is_torn: bool) -> GatedSweep<'a> {
        GatedSweep {
            progress: Progress::Unknown { is_torn },
            ..GatedSweep::without_plan(name, runs)
        }
    }

    /// Wraps runs whose plan is unknown.
    pub fn without_plan(name: &str, runs: &'a SweepRuns) -> GatedSweep<'a> {
        let progress = Progress::Unknown { is_torn: false };
        GatedSweep {
            name: name.to_owned(),
            runs,
            today: Today::UNCHANGED,
            records: runs.grid(),
            spec: None,
            folder: PathBuf::new(),
            build: Build::default(),
            start_date: None,
            maelstrom: None,
            settling: None,
            start: None,
            progress,
        }
    }

    /// Replaces the command that finishes the sweep, for a caller that knows a better one.
    pub fn finished_by(mut self, line: CommandLine) -> GatedSweep<'a> {
        if let Progress::Unfinished(unfinished) = &mut self.progress {
            unfinished.command = Command {
                line,
                obstacle: None,
            };
        }
        self
    }

    /// Names the command that settles an undecided result, so that the gate prints no other.
    #[must_use]
    pub fn settled_by(self, settling: Option<CommandLine>) -> GatedSweep<'a> {
        GatedSweep { settling, ..self }
    }

    pub(super) fn settling(&self) -> Option<Command> {
        self.settling.clone().map(|line| self.to_command(line))
    }

    /// Declares that the records are all that the gate is about, as for a shard that is gated run by run.
    pub fn as_whole(self) -> GatedSweep<'a> {
        GatedSweep {
            progress: Progress::Finished,
            ..self
        }
    }

    pub fn has_ignored_parameter(&self) -> bool {
        Proof::new(self.runs).ignored_parameter().is_some()
    }

    pub fn unfinished(&self) -> Option<&GridProgress> {
        if let Progress::Unfinished(unfinished) = &self.progress {
            Some(unfinished)
        } else {
            None
        }
    }

    /// Says how the varied constants of `later` are written differently, which no row of a grid shows.
    pub fn rewritten_in(&self, later: &GatedSweep<'_>) -> Option<String> {
        let [before, after] = [self, later].map(|sweep| sweep.build.constants());
        (!before.is_empty() && !after.is_empty() && before != after).then(|| {
            format!(
                "the source went from {} to {}",
                list_constants(&before),
                list_constants(&after)
            )
        })
    }

    /// Says that the simulated clocks of `later` start on another date, and how to avoid that.
    pub fn other_date_in(&self, later: &GatedSweep<'_>) -> Option<String> {
        let (before, after) = self
            .simulated_start_date()
            .zip(later.simulated_start_date())
            .filter(|(before, after)| before != after)?;
        Some(format!(
            "the start_date of {} is {before}, and that of {} is {after}, so equal seeds give other runs if the node reads the clock; \
             for the same date:\n  {}",
            self.name,
            later.name,
            CommandLine::new("sweep")
                .with_path("--spec", &self.folder)
                .render(Reader::User)
        ))
    }

    fn simulated_start_date(&self) -> Option<StartDate> {
        let is_simulated = self.spec?.backend() == Backend::Runner(ClockKind::Simulated);
        if is_simulated { self.start_date } else { None }
    }

    fn progress_of(&self, spec: &SweepSpec, plan: Option<GridPlan>) -> anyhow::Result<Progress> {
        // If the plan cannot be read, all runs of `sweep.toml` are required.
        let plan = plan.map_or_else(|| GridPlan::whole_grid(spec), Ok)?;
        let Some(RunCount { done, planned }) = plan.unfinished(self.records)? else {
            return Ok(Progress::Finished);
        };
        Ok(Progress::Unfinished(GridProgress {
            done,
            planned,
            command: self.resume(),
        }))
    }

    /// Returns whether the sweep has chosen to leave out some of its timeouts, without `--answer-only`.
    pub(super) fn has_skipped_timeouts(&self) -> bool {
        matches!(
            self.runs.missing_data().skip_reason,
            Some(SkipReason::ClearMiss | SkipReason::NoBatchTimeout)
        ) && !self
            .runs
            .notes()
            .planning
            .is_some_and(|planning| planning.answer_only)
            && self
                .spec
                .is_some_and(|spec| spec.grid.values(&Parameter::BatchTimeout).len() > 1)
    }

    /// Raises a doubt unless every planned run has a result.
    pub(super) fn check_progress(&self, checks: &mut Checks) {
        let name = &self.name;
        let unmeasured = self
            .records
            .iter()
            .filter(|record| !record.is_result())
            .count();
        match &self.progress {
            _ if self.runs.has_script_lost_parameter() => checks.doubt(
                format!(
                    "the script for Maelstrom has not passed on the values of {name}; repair the script, and repeat the sweep"
                ),
                [],
            ),
            _ if let Some(parameter) = Proof::new(self.runs).ignored_parameter() => checks.doubt(
                format!("the {} has no effect in {name}, so its rows are not those of their values", parameter.words()),
                [],
            ),
            _ if self.runs.missing_data().unfinished_search == Some(Searcher::Tune) => {
                checks.doubt(
                    format!("the search of {name} is unfinished; resume it with tune"),
                    [],
                );
            }
            Progress::Unfinished(GridProgress {
                done,
                planned,
                command,
            }) => checks.doubt(
                format!(
                    "{name} is unfinished: {done} of {} {} done",
                    count(*planned, "run"),
                    are(*done)
                ),
                [command.clone()],
            ),
            Progress::Shard(shard) => {
                let shards = self
                    .folder
                    .parent()
                    .filter(|parent| parent.ends_with(SHARDS_FOLDER));
                let whole = shards
                    .and_then(Path::parent)
                    .filter(|whole| *whole != Path::new(""));
                let line = CommandLine::new("merge").with_operand(whole.unwrap_or(Path::new(".")));
                let missing =
                    format!("{name} has only shard {shard} of the runs; gate the merged sweep");
                checks.doubt(
                    missing,
                    shards.map(|_| Command { line, obstacle: None }),
                );
            }
            Progress::Unknown { is_torn: true } => {
                checks.doubt(
                    format!("the last row of {name} is cut off"),
                    self.repeated(),
                );
            }
            Progress::Finished | Progress::Unknown { .. } if unmeasured > 0 => checks.doubt(
                format!(
                    "the runner failed in {} of {name}",
                    count(unmeasured, "run")
                ),
                // Resuming repeats such runs, unless they were storms.
                if self.spec.is_some()
                    && !self
                        .records
                        .iter()
                        .any(|run| run.storm().is_some())
                {
                    Some(self.resume())
                } else {
                    self.repeated()
                },
            ),
            Progress::Finished | Progress::Unknown { .. } => {}
        }
    }

    /// Raises a doubt if the plan is unknown and some configurations have fewer runs than others.
    pub(super) fn doubt_uneven_runs(&self, checks: &mut Checks) {
        let series = Series::group(self.records);
        let points = series.iter().flat_map(|series| {
            series
                .by_x()
                .into_iter()
                .map(move |point| (&series.name, point))
        });
        let points: Vec<_> = points.collect();
        let most = points
            .iter()
            .map(|(_, point)| point.runs)
            .max()
            .unwrap_or(0);
        let short = points.iter().find(|(_, point)| point.runs < most);
        if let (Progress::Unknown { .. }, Some((series, Point { label, runs, .. }))) =
            (&self.progress, short)
        {
            let name = &self.name;
            let missing = format!(
                "{name} has {runs} of {most} runs of {series} at {label}, and no sweep.toml says that it is complete"
            );
            checks.doubt(missing, self.repeated());
        }
    }

    /// Returns the command that measures all configurations again, in a new folder.
    pub(super) fn repeated(&self) -> Option<Command> {
        if self.spec.is_none() {
            return Some(self.command(&self.plan()?));
        }

        let folder = if self.folder.file_name().is_some() {
            self.folder.clone()
        } else {
            self.folder
                .canonicalize()
                .inspect_err(|error| {
                    log::debug!("{} is not resolved: {error}", self.folder.display())
                })
                .ok()?
        };
        let mut line = CommandLine::new("sweep")
            .with_path("--spec", &self.folder)
            .with_path("--out", free_folder_beside(&folder));
        // `--spec` never brings Maelstrom along.
        if let Some(path) = &self.maelstrom {
            line = line.with_path("--maelstrom", path);
        }
        Some(self.to_command(line))
    }

    /// Like [`Self::repeated`], with `flags` that replace settings of `sweep.toml`.
    pub(super) fn repeated_with(&self, flags: Vec<String>) -> Option<Command> {
        let command = self.spec.and_then(|_| self.repeated())?;
        Some(Command {
            line: command.line.with_flags(flags),
            ..command
        })
    }

    /// Returns the command that extends the sweep to `runs` repetitions, unless it has as many.
    pub(super) fn with_runs(&self, runs: u32) -> Option<Command> {
        let mut plan = self.plan().filter(|plan| plan.grid.repetitions < runs)?;
        plan.grid.repetitions = runs;
        Some(self.command(&plan))
    }

    /// Returns the command that gives the configuration of `run` enough runs for a verdict. It has `made` so far.
    pub(super) fn with_deciding_runs(&self, run: &RunSpec, made: usize) -> Option<Command> {
        let mut plan = SweepSpec::like(self.plan().as_ref(), &[run])?;
        plan.grid.repetitions = if made < 2 { FRESH_RUNS } else { PROOF as u32 };
        Some(self.command(&plan))
    }

    /// Returns the number of runs of the configuration that is planned to have most.
    pub(super) fn repetitions(&self) -> u32 {
        self.plan().map_or(0, |plan| plan.grid.repetitions)
    }

    /// Returns the command that adds the values which `runs` of another sweep have for `parameters`, with at least
    /// as many repetitions.
    pub(super) fn with_configurations(
        &self,
        runs: &[&RunSpec],
        parameters: &[Parameter],
    ) -> Option<Command> {
        let mut plan = self.plan()?;
        let mut wanted = plan.grid.clone().among(runs);
        for (parameter, values) in &mut wanted.axes {
            values.retain(|_| parameters.contains(parameter));
        }
        let before = plan.run_count();
        plan.grid.include(&wanted);
        if self.spec.is_none() {
            plan.grid.repetitions = runs
                .iter()
                .map(|run| run.repetition)
                .fold(plan.grid.repetitions, u32::max);
        }
        (self.spec.is_none() || plan.run_count() > before).then(|| self.command(&plan))
    }

    /// Returns `sweep.toml`, or else a sweep that would give these records.
    fn plan(&self) -> Option<SweepSpec> {
        if let Some(spec) = self.spec {
            return Some(spec.clone());
        }
        let runs: Vec<&RunSpec> = self.records.iter().map(|record| &record.run).collect();
        // A CSV need not have the column with the arguments of the bundled node.
        let first = runs.first()?;
        let bundled = first.strategy.map(|strategy| {
            SweepSpec::bundled(first.engine, &[strategy], first.batch_timeout.as_slice())
        });
        let mut like = SweepSpec::like(first.as_sweep().or(bundled).as_ref(), &runs)?;
        like.grid.repetitions = runs.iter().map(|run| run.repetition).max()?;
        Some(like)
    }

    /// Returns the command that extends this sweep to `plan`, or starts a new sweep if this one has no folder.
    fn command(&self, plan: &SweepSpec) -> Command {
        let folder = self.folder.display().to_string();
        self.to_command(plan.command(self.spec.map(|spec| (spec, folder.as_str()))))
    }

    pub(super) fn resume(&self) -> Command {
        self.to_command(command::resume(self.spec, &self.folder))
    }

    fn to_command(&self, line: CommandLine) -> Command {
        let changed = first_names(&self.today.changed_files, MAX_NAMED);
        let obstacle = (!changed.is_empty()).then(|| {
            format!(
                "to add runs to {}, first restore its earlier source, which has changed ({changed})",
                self.name
            )
        });
        Command {
            line: line.in_directory(self.start.as_deref()),
            obstacle,
        }
    }
}

fn list_constants(constants: &[(&str, &str)]) -> String {
    constants
        .iter()
        .map(|(name, value)| format!("{} {value}", name.replace('_', " ")))
        .collect::<Vec<_>>()
        .join(", ")
}
