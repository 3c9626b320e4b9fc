//! `bench-cli sweep`: builds a spec from the flags, executes it, and writes the tables and plots. To follow a sweep,
//! begin with `measure_fit_and_plot`.

pub(super) mod derived;
mod dry_run;
mod ending;
mod grid_plan;
mod help;
mod local;
mod narration;
mod report;
mod shard;
mod shrink;
mod slurm;
mod versions;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{anyhow, bail};
use bench_data::spec::defaults::TypedCommand;
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::ClockKind;
use bench_sweep::campaign::sweep::{CannotResume, Existing, Options, StoredSweep};
use bench_sweep::campaign::waves::LastWave;
use bench_sweep::engine::Backend;
use bench_sweep::store::OtherSettings;
use bench_sweep::store::Snapshot;
use bench_sweep::store::shrink::TimeoutSelection;
use bench_sweep::store::versions::{Lock, VersionHistory};
use bench_test::flags::settings_args;
use bench_test::flags::settings_args::SettingsArgs;
use bench_test::flags::shared::BuildArgs;
use clap::Args;

use self::local::LocalSweep;
use self::report::SweepReport;
use self::shard::ShardChoice;
use self::slurm::ClusterArgs;
use super::flags::description::DescriptionArgs;
use super::flags::display::{FormatArgs, PlotsArgs, ProgressDetail};
use super::flags::limits::LimitArgs;
use super::flags::resolve::Resolver;
use super::flags::resumed::Resumed;
use super::flags::runs::{OutputDirArgs, RunArgs};
use super::gate::FailIfArgs;
use super::output::invocation::Commands;
use super::output::progress::Screen;
use super::output::{Reports, artifacts, status_area};

/// Measure a grid of batch timeouts, write a CSV, and fit a line
#[derive(Clone, Debug, Args)]
#[command(
    mut_args(settings_args::with_lists),
    mut_args(help::arrange),
    after_help = "Examples:
  bench-cli sweep --batch-timeout 400,600,800 --name grid
  bench-cli sweep --source . --challenge 3e    # find your node's best timeout",
    after_long_help = "Examples:
  bench-cli sweep --batch-timeout 400,600,800 --name grid
  bench-cli sweep --source . --challenge 3e
  bench-cli sweep --strategy tree,hub --batch-timeout 400..=1000:200
  bench-cli sweep --bin ./my-node --node-args '--wait {batch_timeout_ms}'
  bench-cli sweep --bin ./my-node -- '-batch={batch_timeout}'
  bench-cli sweep --bin ./gossip --param k=1..=5 --node-args '{k}' --name mine
  bench-cli sweep --challenge 3e --bin ./gossip --param k=1..=24 \\
      --node-args '{k}' --sample 10 --x k
  bench-cli sweep --bin ./my-node --build 'go build -o my-node .'
  bench-cli sweep --engine simulated --latency 10ms,100ms --node-count 5,25
  bench-cli sweep --engine maelstrom --maelstrom ~/maelstrom --batch-timeout 200
  bench-cli sweep --fail-if 'msgs_per_op>2' --fail-if 'every:stable_max_ms>600'
  bench-cli sweep --spec results/mine --engine maelstrom --name mine-real
  bench-cli sweep --strategy tree,hub --name mine --shard 3/16
  bench-cli sweep --name mine --on slurm --shards 16 --sbatch '--time=2:00:00'

With --source, the sweep varies a constant in your code. It first finds the best batch timeout and writes a patch, and \
then measures the values of --batch-timeout for the plots. Without --source, the node receives its batch timeout in \
the environment variable BATCH_TIMEOUT_MS. With --nemesis kill, DATA_DIR names a directory for the node's log. If all \
configurations fail in the same way, or runs show that the node ignores a parameter, the sweep stops and recommends \
nothing; --skip-preflight measures anyway.

The output folder contains sweep.toml, which describes the sweep. Pass it to --spec to repeat the runs. summary.md and \
-v list the Pareto front: the configurations that no other beats in messages and latency beyond noise. If two \
parameters vary, effects.png shows the effect of each one, and a table says how much of the variance it explains.

A run that fails is recorded with its reason, and the sweep continues. To resume a stopped sweep, repeat the command. \
To extend a sweep, name it again with more runs or other values; the first line of the output shows the flags that it takes from \
the stored sweep. A lower --runs or a shorter list cancels runs that were not made yet. If the node or the engine has changed, the \
earlier sweep moves to NAME.v1, NAME.v2 and so on, and the new one says what has changed. If you return to code that \
was measured before, its results are reused.

Exit status: 0 if every run in sweep.csv passed, except at values that --answer-only has rejected; 1 if such a run, a run of your unmodified code or a requested \
challenge failed, or nothing \
could be measured; 2 if the flags are wrong; 3 if every run passed and a --fail-if holds; 4 if a --fail-if is \
undecided, the node ignores a parameter, a failed run passed when tried alone, or a run was stopped before it could be checked; 130 if it was \
interrupted."
)]
pub struct SweepArgs {
    #[command(flatten)]
    pub(super) description: DescriptionArgs,
    #[command(flatten)]
    pub(super) runs: RunArgs,
    #[command(flatten)]
    pub(super) build: BuildArgs,
    #[command(flatten)]
    place: OutputDirArgs,
    /// Execute only part I of N, for sweeps on several machines
    ///
    /// `bench-cli merge` joins the parts. `auto` takes I and N from a Slurm job array. `auto/N` takes I from
    /// a Slurm array or a Kubernetes indexed job.
    #[arg(long, value_name = "I/N", value_parser = clap::value_parser!(ShardChoice), hide_short_help = true)]
    shard: Option<ShardChoice>,
    /// Take measured timeouts out of a stored grid, such as 8000 or 2000..8000
    ///
    /// Their runs leave the table and the fitted lines. The sweep as it was before stays in NAME.v1, NAME.v2 and so on.
    #[arg(long, value_name = "LIST", hide_short_help = true, conflicts_with_all = ["force", "shard", "shards", "answer_only"])]
    drop_timeout: Vec<TimeoutSelection>,
    /// Replace an earlier sweep in the same folder
    ///
    /// Without this flag, the earlier sweep is resumed.
    #[arg(long, hide_short_help = true)]
    force: bool,
    /// Repeat the failed runs of an earlier sweep in the same folder
    #[arg(long, conflicts_with = "force", hide_short_help = true)]
    retry_failed: bool,
    /// Find the best timeout; skip the runs for plots
    ///
    /// The sweep searches the timeout of each strategy at each setting, and confirms it. With --param, it searches the
    /// timeout for each value, including the one in your code, and confirms the best combination. To add the runs for
    /// the plots later, repeat the command without this flag.
    #[arg(long, conflicts_with_all = ["batch_timeout", "shard", "shards"])]
    answer_only: bool,
    /// Print what would run, and run nothing
    ///
    /// A dry run prints the command of each remaining run whose values are known in advance. It also estimates how
    /// many runs the search needs and, if possible, how long the sweep would take.
    #[arg(long)]
    pub(super) dry_run: bool,
    #[command(flatten)]
    fail_if: FailIfArgs,
    #[command(flatten)]
    pub(super) formats: FormatArgs,
    #[command(flatten)]
    pub(super) plots: PlotsArgs,
    // Groups with a help heading come last, because a heading also applies to the flags after it.
    #[command(flatten)]
    pub(super) cluster: ClusterArgs,
    #[command(flatten)]
    pub(super) settings: SettingsArgs,
    #[command(flatten)]
    pub(super) limits: LimitArgs,
}

/// Executes the sweep. Exits with 1 if a run has failed, so that scripts notice missing results.
pub fn run(args: &SweepArgs) -> anyhow::Result<ExitCode> {
    if let Some(shards) = args.cluster.shards {
        return slurm::run(args, shards);
    }
    let _status_area = args.has_status_area().then(status_area::open);
    let (sweep, stored) =
        LocalSweep::new(args).inspect_err(|error| ending::before_runs(error, args))?;

    if args.dry_run {
        dry_run::run(&sweep, &stored, args)
    } else if let Some(shard) = sweep.options.shard {
        shard::run(&sweep, shard, args)
    } else {
        measure_fit_and_plot(&sweep, stored, args)
    }
}

/// The main job of bench-cli, which every sweep on this machine does.
fn measure_fit_and_plot(
    sweep: &LocalSweep,
    stored: Snapshot,
    args: &SweepArgs,
) -> anyhow::Result<ExitCode> {
    let mut screen = sweep.announce(args);
    // The runs are parallel. Each spawns Maelstrom (`spawn_maelstrom.rs`), and as soon as it ends, its `results.edn`
    // (`results::read`) becomes a row of `sweep.csv` (`Recorder::completed`), so that an interruption loses none.
    let (LastWave { ended, next_steps }, stored) = sweep.measure_grid(stored, args, &mut screen)?;

    let report = SweepReport::new(sweep, args, &ended, &stored);
    if let Some(rows) = report.read_rows() {
        let conclusions = rows.fit_and_judge();
        report.print_tables(&conclusions);
        let written = report.write_plots_and_files(&rows, &conclusions);
        // The result comes last, and even if a file could not be written.
        report.print_result(&conclusions, written.as_ref().ok());
        written?;
    }

    ending::exit_status(sweep, &stored, args, ended, &next_steps)
}

/// Reads the folder of a sweep. If the command `writes` it, the lock comes first, so that no other command moves or changes
/// the sweep after it has been read.
pub(super) fn open_folder(path: &Path, writes: bool) -> anyhow::Result<(Option<Lock>, Snapshot)> {
    if !writes {
        return Ok((None, Snapshot::read(path)?));
    }
    let (lock, stored) = Snapshot::lock(path)?;
    Ok((Some(lock), stored))
}

/// Executes a sweep into `options.directory`. Errors include the command that resumes or restarts it.
pub(super) fn measure<T>(
    spec: &SweepSpec,
    options: &Options,
    screen: &mut Screen,
    commands: &Commands,
    execute: impl FnOnce(&mut Screen) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    artifacts::ensure_no_foreign_files(&options.directory)?;
    if spec.backend() == Backend::Runner(ClockKind::Simulated) {
        screen.await_measurement();
    }

    execute(screen).map_err(|error| {
        if screen.has_begun() && !error.is::<CannotResume>() {
            anyhow!(
                "{error:#}\nthe sweep has ended early; to resume it:\n  {}",
                commands.resume.render(Reader::User)
            )
        } else {
            with_restart(error, commands)
        }
    })
}

/// Appends the commands that work to a [`CannotResume`] error. The library's message only names flags, which
/// does not help if `make` hides the command line.
fn with_restart(error: anyhow::Error, commands: &Commands) -> anyhow::Error {
    if !error.is::<CannotResume>() {
        return error;
    }

    let restart = commands.restart.render(Reader::User);
    match &commands.add_series {
        Some((purpose, command)) => {
            let add_series = format!("{purpose}:\n  {}", command.render(Reader::User));
            let problem = match error.downcast_ref::<OtherSettings>() {
                Some(settings) => format!("{error}: {}", settings.differences()),
                None => format!("{error:#}"),
            };
            anyhow!("{problem}\n{add_series}\nTo keep it, and start in a new folder:\n  {restart}")
        }
        None => anyhow!("{error:#}\nTo keep it, and start in a new folder:\n  {restart}"),
    }
}

/// Reads a sweep from its folder or CSV, and prints its warnings.
pub(super) fn read(path: &Path) -> anyhow::Result<StoredSweep> {
    read_with_axis(path).map(|(sweep, _)| sweep)
}

/// Like [`read`], but also returns the parameter for the x axis, if the sweep names one. `path` may also be a table
/// of results that the user has written by hand.
pub(super) fn read_with_axis(path: &Path) -> anyhow::Result<(StoredSweep, Option<Parameter>)> {
    if let Some(table) = super::input_files::read_table(path)? {
        return Ok(table);
    }
    let sweep = StoredSweep::read(path)?;
    for warning in sweep.warnings() {
        errln!("warning: {warning}");
    }
    let axis = sweep.spec.as_ref().and_then(|spec| spec.axis.clone());
    Ok((sweep, axis))
}

impl SweepArgs {
    fn read_resumed(
        &self,
        folders: &[&Snapshot],
        history: Option<VersionHistory>,
    ) -> anyhow::Result<Resumed> {
        let mut resumed = Resumed::read(folders, self.existing(), history)?;
        resumed.is_announced = !self.runs.verbosity.quiet;
        Ok(resumed)
    }

    pub(super) fn typed_command(&self, resumed: &Resumed) -> anyhow::Result<TypedCommand> {
        let mut command =
            self.description
                .typed_command(&self.settings, &self.limits, &self.build, resumed)?;
        command.wants_search = self.answer_only;
        if let Some(range) = self.formats.fit_range() {
            command.description.fit_range = Some(range);
        }
        Ok(command)
    }

    fn resolver<'a>(&'a self, resumed: &'a Resumed) -> Resolver<'a> {
        Resolver {
            flags: &self.description,
            settings: &self.settings,
            build: &self.build,
            resumed,
            mode: self.runs.mode(self.dry_run),
            builds_in_place: false,
        }
    }

    fn reports<'a>(&'a self, directory: &'a Path) -> Reports<'a> {
        Reports {
            directory,
            extent: self.runs.extent(),
            limits: &self.limits,
            formats: &self.formats,
            plots: self.plots.plots(),
            gate: Some(&self.fail_if),
            fallback: None,
        }
    }

    /// Returns whether the progress is drawn in place.
    fn has_status_area(&self) -> bool {
        self.runs.detail() == ProgressDetail::Runs && !self.dry_run && self.shard.is_none()
    }

    pub(super) fn existing(&self) -> Existing {
        match (self.force, self.retry_failed) {
            (true, _) => Existing::Replace,
            (false, true) => Existing::RetryFailed,
            (false, false) => Existing::Resume,
        }
    }

    /// Returns the output folder of the whole sweep. `--shard` requires `--out` or `--name`.
    pub(super) fn directory(&self) -> anyhow::Result<PathBuf> {
        if self.shard.is_some() && !self.place.given() {
            bail!("--shard needs --out or --name: all shards of a sweep go into the same folder");
        }
        self.place.directory("sweep", self.description.source())
    }
}
