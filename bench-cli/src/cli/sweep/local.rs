//! A sweep, or one of its shards, that this process executes.

use std::path::PathBuf;

use bench_sweep::campaign::answer::Question;
use bench_sweep::campaign::sweep::{End, Ended, Options, folder};
use bench_sweep::spec::SweepSpec;
use bench_sweep::supervise::stop::Stop;
use bench_test::errln;
use bench_test::options::shell;
use bench_test::options::usage::random_seed;

use super::shard::ShardChoice;
use super::{SweepArgs, done};
use crate::cli::flags::description::{Request, Resumed};
use crate::cli::flags::limits::LimitArgs;
use crate::cli::flags::{description, no_effect};
use crate::cli::output::Reports;
use crate::cli::output::invocation::Commands;
use crate::cli::output::live::LiveReport;
use crate::cli::output::progress::Screen;
use crate::cli::signals;

/// The default seed of a sharded sweep. All shards need the same seed, but cannot communicate.
const SHARD_SEED: u64 = 1;

/// What the flags of `sweep` ask for.
pub(super) struct LocalSweep {
    pub spec: SweepSpec,
    pub options: Options,
    pub commands: Commands,
    /// The folder of the whole sweep, of which a shard has a subfolder.
    whole: PathBuf,
    /// Why the engine was chosen.
    engine_reason: String,
}

impl LocalSweep {
    /// Resolves the flags, and builds the node unless this is a dry run.
    pub fn new(args: &SweepArgs) -> anyhow::Result<LocalSweep> {
        let shard = args.shard.map(ShardChoice::resolve).transpose()?;
        let whole = args.directory()?;
        let directory = shard.map_or_else(|| whole.clone(), |shard| folder::shard_folder(&whole, shard));
        let existing = args.existing();
        description::build(
            &args.description.build_in_place(&args.build),
            args.dry_run,
            args.runs.verbosity.quiet,
        )?;
        let resumed = Resumed::read(&[&directory, &whole], existing)?;
        let Request { description, node, engine_reason, rebuild } = args
            .description
            .request(&args.settings, &args.limits, &args.build, resumed, args.runs.mode(args.dry_run))?
            .with_own_timeout();
        let default_seed = if shard.is_some() { SHARD_SEED } else { random_seed() };
        let mut spec = args.description.complete(&description, default_seed)?;
        match &rebuild.command {
            Some(command) if shard.is_some() => {
                no_effect::of_build(command, "shards may share their program")
            }
            _ => description::build(&rebuild, args.dry_run, false)?,
        }
        let engine = &args.description.engine;
        let engine_reason = engine.probe_node(&mut spec, &node, engine_reason, args.dry_run)?;
        let options = args.runs.options(&directory, existing, engine, node, signals::STOPPING)?;
        args.runs.warn_if_in_process(&spec);
        if shard.is_some() && args.formats.given() {
            no_effect::warn("--format", "on a shard; pass it to bench-cli merge");
        }
        let commands = Commands::new(std::env::args_os(), &whole);
        Ok(LocalSweep { spec, options: Options { shard, ..options }, commands, whole, engine_reason })
    }

    /// Prints the engine and the sample, and returns the screen for the sweep's progress.
    pub fn announce(&self, args: &SweepArgs) -> Screen {
        let screen = Screen::new(args.runs.detail());
        screen.note(&format!("engine: {} ({})", self.spec.engine, self.engine_reason));
        if self.options.shard.is_none() && folder::engine_in(&self.options.directory).is_none() {
            args.description
                .engine
                .faster_than_maelstrom(&self.spec)
                .iter()
                .for_each(|note| screen.note(note));
        }
        if let Some(sampled) = self.spec.sampled() {
            screen.note(&format!("sample: {sampled}"));
        }
        match self.options.shard {
            // Rewriting a live report after each run would load a shared file system.
            Some(_) => screen,
            None => screen.with_report(LiveReport::new(&self.options.directory, &args.limits)),
        }
    }

    /// Prints the tables, and writes the plots and reports, however the sweep has ended. Returns whether the user
    /// has interrupted the runs after the grid.
    pub fn report(
        &self,
        args: &SweepArgs,
        Ended { sweep, end }: &Ended,
        screen: &Screen,
    ) -> anyhow::Result<bool> {
        let directory = &self.options.directory;
        if let Some(shard) = self.options.shard {
            // A shard has too few runs for plots, and many shards would be drawing at once.
            screen.note(&format!(
                "shard {shard}: {} in {}; bench-cli merge {} puts the shards together",
                done(sweep),
                directory.display(),
                shell::path(&self.whole)
            ));
        } else if self.options.stop.current() != Stop::Now && !sweep.records.is_empty() {
            let limits = if let End::Futile(_) = end { &LimitArgs::none() } else { &args.limits };
            let reports = Reports { limits, ..args.reports(directory) };
            let question = Question {
                grid: sweep,
                limits: &limits.for_runs(&sweep.records, Some(&sweep.spec)),
                options: &self.options,
            };
            question.store_patches()?;
            if matches!(end, End::Interrupted) && question.needs_runs() {
                question.note_progress(false)?;
            }
            if matches!(end, End::Finished) && question.needs_runs() {
                return self.answer(args, question, reports);
            }
            reports.publish_with_size(sweep, Some(&self.options))?;
        }
        Ok(false)
    }

    /// Goes on from the grid to the answer, and publishes both. Returns whether that was interrupted.
    fn answer(&self, args: &SweepArgs, question: Question<'_>, reports: Reports<'_>) -> anyhow::Result<bool> {
        let grid = question.grid;
        // The runs that follow can take minutes, and the process may be killed meanwhile.
        reports.conclude(grid, |_, write| write().map(drop))?;
        let mut screen = Screen::new(args.runs.detail()).after_grid();
        let freedom = args.description.freedom(&self.spec, &self.options.kept_node, &args.settings);
        if let Err(error) = question.answer(freedom, &mut screen) {
            // The answer names the checks that it lacks.
            errln!("warning: the runs after the listed values have ended early: {error:#}");
        }
        drop(screen);
        signals::mark_runs_finished();
        question.store_patches()?;
        if self.options.stop.current() != Stop::Now {
            reports.publish_with_size(grid, Some(&self.options))?;
        }
        Ok(self.options.stop.current() != Stop::No)
    }
}
