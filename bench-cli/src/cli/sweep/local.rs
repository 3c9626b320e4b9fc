//! A sweep, or one of its shards, that this process executes.

use std::path::PathBuf;

use bench_analysis::grid_plan::PlanChange;
use bench_analysis::plan::{NextSteps, SkipReason, SweepRequest};
use bench_data::spec::defaults::{Inheritance, includes_default_timeouts};
use bench_data::spec::description::Description;
use bench_data::spec::names::distinct;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Node, Parameter, SweepSpec};
use bench_harness::plural::enumeration;
use bench_runner::errln;
use bench_runner::options::engine::EngineKind;
use bench_runner::options::shell;
use bench_runner::options::usage::random_seed;
use bench_runner::output::terminal;
use bench_sweep::campaign::answer;
use bench_sweep::campaign::sweep::succession::ignored_parameter;
use bench_sweep::campaign::sweep::{self, Ended, Existing, Options, SweepResult};
use bench_sweep::store::shrink::{DroppedTimeouts, note_addition};
use bench_sweep::store::versions::{History, Lock, Version};
use bench_sweep::store::{SweepFolder, folder};
use bench_sweep::supervise::stop::Stop;

use super::narration::Narration;
use super::shard::ShardChoice;
use super::{SweepArgs, grid_plan, measure, shrink, versions};
use crate::cli::flags::engine::EngineReason;
use crate::cli::flags::resolve::{ResolvedFlags, Resolver};
use crate::cli::flags::resumed::Resumed;
use crate::cli::flags::source::Mode;
use crate::cli::flags::{description, no_effect};
use crate::cli::output::earlier::Earlier;
use crate::cli::output::invocation::Commands;
use crate::cli::output::live::LiveReport;
use crate::cli::output::progress::Screen;
use crate::cli::{container, output, signals};

/// The default seed of a sharded sweep. All shards need the same seed, but cannot communicate.
const SHARD_SEED: u64 = 1;

/// What the flags of `sweep` ask for.
pub(super) struct LocalSweep {
    pub spec: SweepSpec,
    /// See [`SweepRequest::plan_change`].
    pub plan_change: Option<PlanChange>,
    /// The sweep as it was typed, if this is a new version that also gets the timeouts of the last one.
    added_timeouts: Option<SweepSpec>,
    pub options: Options,
    pub commands: Commands,
    /// The folder of the whole sweep, of which a shard has a subfolder.
    pub whole: PathBuf,
    /// Why the engine was chosen.
    pub engine_reason: EngineReason,
    is_resumed: bool,
    /// Describes this version of the user's node. `None` for a shard and for the bundled node.
    pub version: Option<Version>,
    pub earlier: Option<Earlier>,
    _lock: Option<Lock>,
}

/// Where a command writes its runs.
struct OutputFolder {
    shard: Option<Shard>,
    /// The folder of the whole sweep.
    whole: PathBuf,
    /// The same folder, or the subfolder of the shard.
    directory: PathBuf,
    lock: Option<Lock>,
}

impl OutputFolder {
    /// Finds the output folder and locks it. A dry run takes no lock, and neither does a shard, because all shards
    /// share the folder.
    fn lock(args: &SweepArgs) -> anyhow::Result<OutputFolder> {
        let shard = args.shard.map(ShardChoice::resolve).transpose()?;
        let whole = args.directory()?;
        let directory = match shard {
            Some(shard) => folder::shard_folder(&whole, shard),
            None => whole.clone(),
        };

        let needs_lock = shard.is_none() && !args.dry_run;
        let lock = needs_lock.then(|| SweepFolder::lock(&whole)).transpose()?;
        Ok(OutputFolder {
            shard,
            whole,
            directory,
            lock,
        })
    }

    /// Reads the stored versions of the sweep (`NAME`, `NAME.v1` and so on). Returns `None` unless this command may
    /// archive the current version or restore an earlier one.
    fn movable_versions(&self, args: &SweepArgs) -> Option<History> {
        let existing = args.existing();
        let resumes = existing == Existing::Resume && !args.description.has_spec();
        // If the stored sweep found that the node ignores a parameter, the user is probably correcting the command.
        // That sweep may then be archived even with `--spec` or `--retry-failed`, and so may one that has no list of its
        // node's files.
        if self.shard.is_some() || existing == Existing::Replace {
            return None;
        }
        let history = History::read(&self.whole, args.place.given(), None);
        (resumes || ignored_parameter(&self.whole).is_some() || history.lacks_list())
            .then_some(history)
    }

    /// Reads what the stored sweep supplies to the command, apart from the `dropped` timeouts.
    fn read_resumed(
        &self,
        args: &SweepArgs,
        dropped: Option<&DroppedTimeouts>,
    ) -> anyhow::Result<Resumed> {
        let folders = [self.directory.as_path(), &self.whole];
        let mut resumed = args.read_resumed(&folders, self.movable_versions(args))?;
        if let (Some(dropped), Some(defaults)) = (dropped, &mut resumed.defaults) {
            dropped.remove_from_defaults(defaults);
        }
        resumed.withholds_runs =
            resumed.defaults.is_some() && grid_plan::withholds_runs(args, &self.directory)?;
        Ok(resumed)
    }

    /// Returns the commands to suggest if the sweep of `spec` ends early, or is refused.
    fn commands(&self, args: &SweepArgs, spec: &SweepSpec, inheritance: &Inheritance) -> Commands {
        let mut inherited = inheritance.taken_words();
        if let Some(path) = args
            .description
            .engine
            .recalled()
            .filter(|_| spec.engine == EngineKind::Maelstrom)
        {
            inherited.extend(["--maelstrom".to_owned(), shell::path_argument(path)]);
        }

        let commands = Commands::new(&self.whole, inherited);
        match folder::spec_in(&self.whole) {
            Ok(Some(stored)) if self.shard.is_none() => {
                commands.with_series(spec, &stored, &self.whole)
            }
            _ => commands,
        }
    }

    fn default_seed(&self) -> u64 {
        match self.shard {
            Some(_) => SHARD_SEED,
            None => random_seed(),
        }
    }
}

/// Says which strategies of the bundled node make no use of `--topology`, if any.
fn ignored_topology(spec: &SweepSpec) -> Option<String> {
    let runs = spec.runs().ok()?;
    let strategies = runs.iter().filter_map(|run| run.strategy);
    let ignoring = strategies.filter(|strategy| !strategy.follows_topology());
    let names = distinct(ignoring.map(|strategy| strategy.name().to_owned()));
    let verb = match names.len() {
        0 => return None,
        1 => "ignores",
        _ => "ignore",
    };
    Some(format!(
        "note: {} {verb} the topology; --strategy gossip follows it",
        enumeration(&names)
    ))
}

impl LocalSweep {
    /// Resolves the flags, and builds the node unless this is a dry run.
    pub fn new(args: &SweepArgs) -> anyhow::Result<LocalSweep> {
        // The lock comes first, so that no other command moves or changes the stored sweep after it has been read.
        let output = OutputFolder::lock(args)?;
        let mut dropped = shrink::find_dropped(args, &output.whole)?;
        let resumed = output.read_resumed(args, dropped.as_ref())?;

        let flags = resolve_flags(args, &resumed)?;
        let inheritance = flags.inheritance.clone();
        let mut spec = complete_spec(args, &flags, dropped.as_ref(), &output)?;
        if resumed.description().is_none() {
            // The first runs of a search are short, and would fit.
            sweep::ensure_room(&spec, &output.directory)?;
        }
        let (mut options, engine_reason) = prepare_node(args, flags, &mut spec, &output)?;

        if !args.dry_run {
            options.observe_node(&spec)?;
        }
        let addition = grid_plan::Addition::find(args, &spec, &output.directory)?;

        // Folders change last, so that a command that fails before this point leaves the stored sweep as it is.
        if let Some(history) = &resumed.history
            && versions::make_way(history, args, &mut spec, &mut options)?
        {
            dropped = shrink::find_dropped_in_restored(args, &options.directory)?;
        }
        let mut added_timeouts = None;
        if let Some(addition) = addition {
            added_timeouts = addition.apply(&mut spec, &options, resumed.is_announced);
        }
        let commands = output.commands(args, &spec, &inheritance);
        options.shard = output.shard;
        let plan_change = grid_plan::update(args, dropped.as_ref(), &spec, &options)?;
        if plan_change.is_none() {
            resumed.announce_withheld_runs(inheritance);
        }

        let (version, earlier) = read_versions(args, &spec, &options, &output).unzip();
        Ok(LocalSweep {
            commands,
            spec,
            plan_change,
            added_timeouts,
            options,
            whole: output.whole,
            engine_reason,
            is_resumed: resumed.description().is_some(),
            version,
            earlier,
            _lock: output.lock,
        })
    }

    /// Prints the engine and the sample, and returns the screen for the sweep's progress.
    pub fn announce(&self, args: &SweepArgs) -> Screen {
        let screen = Screen::new(args.runs.detail()).refitting(args.formats.fit_range().is_some());
        match &self.spec.node {
            Node::Bundled
                if self.is_resumed
                    || args.description.has_strategy()
                    || args.description.has_spec() => {}
            Node::Bundled => screen.note("node: the bundled one; for yours, add --source ."),
            // With `--source`, the node was already announced before its first build.
            Node::Program(_) if self.spec.has_source() => {}
            Node::Program(program) => screen.note(&format!("node: {}", program.display())),
        }
        if args.settings.given.contains_key("topology") {
            ignored_topology(&self.spec).inspect(|note| screen.note(note));
        }
        if let Some(earlier) = &self.earlier
            && !args.runs.verbosity.quiet
            && !folder::has_rows(&self.options.directory)
        {
            earlier.announce(&screen);
        }
        screen.progress(&self.engine_reason.line(self.spec.engine));

        if !args.runs.verbosity.quiet
            && !args.description.engine.clock.real_time
            && self.options.shard.is_none()
            && let Some(advice) = container::advice_for_sweep(&self.spec)
        {
            // `errln!` would wrap the command.
            terminal::to_stderr(format_args!(
                "In simulated time, this sweep would be much faster. {advice}\n"
            ));
        }

        let runs =
            (self.plan_change.as_ref()).map_or(self.spec.run_count(), |change| change.wanted.len());
        // A command that resumes several samples has more than the last one.
        if let Some(sampled) = self.spec.sampled()
            && runs == self.spec.run_count()
        {
            screen.note(&format!("sample: {sampled}"));
        }
        match self.options.shard {
            // Rewriting a live report after each run would load a shared file system.
            Some(_) => screen,
            None => screen.with_report(LiveReport::new(&self.options.directory, &args.limits)),
        }
    }

    pub fn request(&self, args: &SweepArgs) -> anyhow::Result<SweepRequest> {
        let LocalSweep { spec, options, .. } = self;
        let mut planning = args.description.planning_options(
            spec,
            &options.kept_node,
            &args.settings,
            self.is_resumed,
        );
        planning.answer_only = args.answer_only;
        // `--fail-if` is evaluated on the whole grid, so the planner must not skip any of its runs.
        if args.fail_if.given() {
            planning.may_choose_runs = false;
        }

        let mut request = answer::request(spec, args.limits.for_spec(spec)?, planning, options)?;
        request.plan_change.clone_from(&self.plan_change);
        if let Some(earlier) = &self.earlier
            && !folder::has_rows(&options.directory)
        {
            request.earlier_answer_ms = request
                .earlier_answer_ms
                .or_else(|| earlier.in_simulated_time().answer_ms(&request.limits))
                .or_else(|| earlier.answer_ms(&request.limits));
        }
        Ok(request)
    }

    /// Makes the runs. Also returns the planner's last decision.
    pub fn measure_grid(
        &self,
        args: &SweepArgs,
        screen: &mut Screen,
    ) -> anyhow::Result<(Ended, NextSteps)> {
        let (ended, next_steps) = measure(
            &self.spec,
            &self.options,
            screen,
            &self.commands,
            |screen| self.execute(args, screen),
        )?;
        if next_steps.skip_reason == Some(SkipReason::Fails) {
            screen.note("The sweep has stopped, because your node fails. To make all runs anyway, add --skip-preflight.");
        }
        Ok((ended, next_steps))
    }

    fn execute(&self, args: &SweepArgs, screen: &mut Screen) -> anyhow::Result<(Ended, NextSteps)> {
        let LocalSweep { spec, options, .. } = self;
        sweep::validate_without_engine(spec, options)?;
        let request = self.request(args)?;
        if args.answer_only && !request.supports_answer_only() {
            no_effect::warn(
                "--answer-only",
                "here: it needs --source or --batcher, a batch timeout, a latency limit, and no --nemesis",
            );
        }

        let mut narration = Narration::new(screen, &request, self, args);
        let result = answer::run(&request, options, &mut narration);
        let has_begun = narration.finish();
        if has_begun && let Some(typed) = &self.added_timeouts {
            note_addition(&options.directory, typed)?;
        }

        // If the sweep ends without a full report, still publish the answer as far as it is known.
        let has_report = result
            .as_ref()
            .is_ok_and(|(ended, _)| self.gets_report(&ended.sweep));
        if has_begun
            && !has_report
            && request.has_runs_beyond_grid()
            && let Err(error) = output::publish_answer(&options.directory, &args.limits)
        {
            errln!("warning: {error:#}");
        }
        result
    }

    pub fn gets_report(&self, sweep: &SweepResult) -> bool {
        self.options.stop.current() != Stop::Now && !sweep.records.is_empty()
    }
}

/// Combines the flags with the `resumed` sweep, and adds the values that the node's source has to the grid.
fn resolve_flags(args: &SweepArgs, resumed: &Resumed) -> anyhow::Result<ResolvedFlags> {
    let resolver = Resolver {
        mode: Mode {
            measures_crash: true,
            wants_timeout: args.answer_only,
            ..args.runs.mode(args.dry_run)
        },
        builds_in_place: true,
        ..args.resolver(resumed)
    };
    let command = args.typed_command(resumed)?;
    let mut flags = resolver.resolve(&command)?.with_source_timeout();

    let stored = resumed.description();
    if args.answer_only || stored.is_some_and(lists_source_values) {
        flags.add_source_values(stored);
    }
    Ok(flags)
}

/// Gives the `flags` their defaults, and leaves out the `dropped` timeouts.
fn complete_spec(
    args: &SweepArgs,
    flags: &ResolvedFlags,
    dropped: Option<&DroppedTimeouts>,
    output: &OutputFolder,
) -> anyhow::Result<SweepSpec> {
    let mut spec = args
        .description
        .complete(&flags.description, output.default_seed())?;
    if let Some(dropped) = dropped {
        shrink::leave_out(dropped, args, &mut spec)?;
    }
    Ok(spec)
}

/// Runs the build command of `--spec`, and checks whether the node can be simulated, which may change the engine of
/// `spec`. Returns the options of the runs, and the reason for the engine.
fn prepare_node(
    args: &SweepArgs,
    flags: ResolvedFlags,
    spec: &mut SweepSpec,
    output: &OutputFolder,
) -> anyhow::Result<(Options, EngineReason)> {
    let is_shard = output.shard.is_some();
    match &flags.rebuild.command {
        Some(command) if is_shard => no_effect::of_build(command, "shards may share their program"),
        _ => description::build(&flags.rebuild, args.dry_run, false)?,
    }

    let engine = &args.description.engine;
    let engine_reason = engine.probe_node(
        spec,
        &flags.node,
        Some(&output.directory),
        flags.engine_reason,
        args.dry_run,
    )?;
    let options = args.runs.options(
        &output.directory,
        args.existing(),
        engine,
        flags.node,
        signals::STOPPING,
    )?;

    args.runs.warn_if_in_process(spec);
    if is_shard && args.formats.given() {
        no_effect::warn("--format", "on a shard; pass it to bench-cli merge");
    }
    Ok((options, engine_reason))
}

/// Describes this version of the user's node, and reads the earlier ones. Shards and the bundled node have no versions.
fn read_versions(
    args: &SweepArgs,
    spec: &SweepSpec,
    options: &Options,
    output: &OutputFolder,
) -> Option<(Version, Earlier)> {
    if spec.node == Node::Bundled || output.shard.is_some() {
        return None;
    }

    let history = History::read(&output.whole, args.place.given(), Some(spec));
    let version = versions::version(&history, args, options);
    let wanted = versions::wanted_runs(args, spec, options);
    let earlier = Earlier::read(&history, wanted, args.existing() == Existing::Replace);
    Some((version, earlier))
}

/// Returns whether the `stored` sweep has the default timeouts, and lists the source's value of each varied constant.
/// An earlier command with `--param … --answer-only` leaves such a sweep, so resuming must add those values again.
fn lists_source_values(stored: &Description) -> bool {
    let timeouts = stored.file.parameters.get(BATCH_TIMEOUT);
    let is_listed = |(name, own): &(&str, &str)| {
        let read = |list: &str| Parameter::named(name).ok()?.read(list).ok();
        let listed = stored.file.parameters.get(*name);
        let both = listed.and_then(|list| read(&list.0)).zip(read(own));
        both.is_some_and(|(listed, own)| own.iter().all(|value| listed.contains(value)))
    };
    timeouts.is_some_and(includes_default_timeouts)
        && stored.build.constants().iter().all(is_listed)
}
