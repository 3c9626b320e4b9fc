//! A sweep, or one of its shards, that this process executes.

use std::path::PathBuf;

use bench_analysis::grid_plan::PlanChange;
use bench_analysis::plan::{SkipReason, SweepRequest};
use bench_data::spec::defaults::{Inheritance, includes_default_timeouts};
use bench_data::spec::description::Description;
use bench_data::spec::names::distinct;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Node, Parameter, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::shell;
use bench_evidence::options::usage::random_seed;
use bench_evidence::output::terminal;
use bench_harness::plural::enumeration;
use bench_sweep::campaign::sweep::version_switch::ignored_parameter;
use bench_sweep::campaign::sweep::{self, Existing, Options, SweepResult};
use bench_sweep::campaign::waves::{self, LastWave};
use bench_sweep::store::shrink::{DroppedTimeouts, note_addition};
use bench_sweep::store::versions::{Lock, Version, VersionHistory};
use bench_sweep::store::{Snapshot, folder};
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
    /// What `whole` holds, if that is another folder than `directory`.
    around_shard: Option<Snapshot>,
    lock: Option<Lock>,
}

impl OutputFolder {
    /// Finds the output folder, locks it and reads it. A dry run takes no lock, and neither does a shard, because all shards
    /// share the folder.
    fn open(args: &SweepArgs) -> anyhow::Result<(OutputFolder, Snapshot)> {
        let shard = args.shard.map(ShardChoice::resolve).transpose()?;
        let whole = args.directory()?;
        let directory = match shard {
            Some(shard) => folder::shard_folder(&whole, shard),
            None => whole.clone(),
        };

        let needs_lock = shard.is_none() && !args.dry_run;
        let around_shard = shard.map(|_| Snapshot::read(&whole)).transpose()?;
        let (lock, stored) = super::open_folder(&directory, needs_lock)?;
        let output = OutputFolder {
            shard,
            whole,
            directory,
            around_shard,
            lock,
        };
        Ok((output, stored))
    }

    /// Reads the stored versions of the sweep (`NAME`, `NAME.v1` and so on). Returns `None` unless this command may
    /// archive the current version or restore an earlier one.
    fn movable_versions(&self, stored: &Snapshot, args: &SweepArgs) -> Option<VersionHistory> {
        let existing = args.existing();
        let resumes = existing == Existing::Resume && !args.description.has_spec();
        // If the stored sweep found that the node ignores a parameter, the user is probably correcting the command.
        // That sweep may then be archived even with `--spec` or `--retry-failed`, and so may one that cannot go on.
        if self.shard.is_some() || existing == Existing::Replace {
            return None;
        }
        let history = VersionHistory::read(stored, args.place.given(), None);
        (resumes || ignored_parameter(stored).is_some() || history.needs_new_version())
            .then_some(history)
    }

    /// Reads what the stored sweep supplies to the command, apart from the `dropped` timeouts.
    fn read_resumed(
        &self,
        stored: &Snapshot,
        args: &SweepArgs,
        dropped: Option<&DroppedTimeouts>,
    ) -> anyhow::Result<Resumed> {
        let folders = Vec::from_iter([stored].into_iter().chain(&self.around_shard));
        let mut resumed = args.read_resumed(&folders, self.movable_versions(stored, args))?;
        if let (Some(dropped), Some(defaults)) = (dropped, &mut resumed.defaults) {
            dropped.remove_from_defaults(defaults);
        }
        resumed.withholds_runs =
            resumed.defaults.is_some() && grid_plan::withholds_runs(args, stored)?;
        Ok(resumed)
    }

    /// Returns the commands to suggest if the sweep of `spec` ends early, or is refused.
    fn commands(
        &self,
        stored: &Snapshot,
        args: &SweepArgs,
        spec: &SweepSpec,
        inheritance: &Inheritance,
    ) -> Commands {
        let mut inherited = inheritance.taken_words();
        if let Some(path) = args.description.engine.recalled()
            && spec.engine == EngineKind::Maelstrom
        {
            inherited.extend(["--maelstrom".to_owned(), shell::path_argument(path)]);
        }

        let commands = Commands::new(&self.whole, inherited);
        match stored.intact_spec() {
            Some(stored) if self.shard.is_none() => commands.with_series(spec, stored, &self.whole),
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
    /// Takes the steps before the first run. Returns the sweep, and the folder that is ready for its runs.
    pub fn new(args: &SweepArgs) -> anyhow::Result<(LocalSweep, Snapshot)> {
        let (output, stored) = OutputFolder::open(args)?;

        // Resolve the flags.
        let whole_sweep = output.around_shard.as_ref().unwrap_or(&stored);
        let dropped = shrink::find_dropped(args, whole_sweep)?;
        let resumed = output.read_resumed(&stored, args, dropped.as_ref())?;
        let flags = resolve_flags(args, &resumed)?;
        let inheritance = flags.inheritance.clone();
        let mut spec = complete_spec(args, &flags, dropped.as_ref(), &output)?;
        if resumed.description().is_none() {
            // The first runs of a search are short, and would fit.
            sweep::ensure_room(&spec, &output.directory)?;
        }

        let (mut options, engine_reason) = prepare_node(&stored, args, flags, &mut spec, &output)?;
        let addition = grid_plan::Addition::find(args, &spec, &stored)?;

        // Folders move last, so that a command that fails before this point leaves the stored sweep as it is.
        let (stored, dropped) = make_way(stored, args, &resumed, dropped, &mut spec, &mut options)?;

        // Store which runs this command adds or cancels.
        let added_timeouts =
            addition.and_then(|addition| addition.apply(&mut spec, &options, resumed.is_announced));
        let commands = output.commands(&stored, args, &spec, &inheritance);
        options.shard = output.shard;
        let (plan_change, stored) =
            grid_plan::update(stored, args, dropped.as_ref(), &spec, &options)?;
        if plan_change.is_none() {
            resumed.announce_withheld_runs(inheritance);
        }

        // A dry run only pretends that an earlier version has come back.
        let latest = match resumed.history.as_ref() {
            Some(history) if args.dry_run => &history.stored,
            _ => &stored,
        };
        let (version, earlier) = read_versions(latest, args, &spec, &options, &output).unzip();
        let sweep = LocalSweep {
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
        };
        Ok((sweep, stored))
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

    pub fn request(&self, stored: &Snapshot, args: &SweepArgs) -> anyhow::Result<SweepRequest> {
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

        let mut request =
            waves::request(stored, spec, args.limits.for_spec(spec)?, planning, options)?;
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

    /// Makes the runs, and adds them to the `stored` sweep.
    pub fn measure_grid(
        &self,
        stored: Snapshot,
        args: &SweepArgs,
        screen: &mut Screen,
    ) -> anyhow::Result<(LastWave, Snapshot)> {
        let (last_wave, stored) = measure(
            &self.spec,
            &self.options,
            screen,
            &self.commands,
            |screen| self.execute(stored, args, screen),
        )?;
        if last_wave.next_steps.skip_reason == Some(SkipReason::Fails) {
            screen.note("The sweep has stopped, because your node fails. To make all runs anyway, add --skip-preflight.");
        }
        Ok((last_wave, stored))
    }

    fn execute(
        &self,
        stored: Snapshot,
        args: &SweepArgs,
        screen: &mut Screen,
    ) -> anyhow::Result<(LastWave, Snapshot)> {
        let LocalSweep { spec, options, .. } = self;
        sweep::validate_without_engine(spec, options)?;
        let request = self.request(&stored, args)?;
        if args.answer_only && !request.supports_answer_only() {
            no_effect::warn(
                "--answer-only",
                "here: it needs a batch timeout, a latency limit, and no --nemesis",
            );
        }

        let mut narration = Narration::new(screen, &request, self, args);
        let result = waves::run(stored, &request, options, &mut narration);
        if !narration.finish() {
            return result;
        }

        let (last_wave, mut stored) = match result {
            Ok((last_wave, stored)) => (Ok(last_wave), stored),
            Err(error) => (Err(error), Snapshot::read(&options.directory)?),
        };
        if let Some(typed) = &self.added_timeouts {
            stored = note_addition(stored, typed)?;
        }

        // If the sweep ends without a full report, still publish the answer as far as it is known.
        let has_report = (last_wave.as_ref()).is_ok_and(|last| self.gets_report(&last.ended.sweep));
        if !has_report
            && request.has_runs_beyond_grid()
            && let Err(error) = output::publish_answer(&stored, &args.limits)
        {
            errln!("warning: {error:#}");
        }
        Ok((last_wave?, stored))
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
    stored: &Snapshot,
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
        Some(stored),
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
    if !args.dry_run {
        options.observe_node(stored, spec)?;
    }
    Ok((options, engine_reason))
}

/// Gives the folder to the node as it is now, which may move the `stored` sweep aside and bring back an earlier one.
/// Returns what the folder then holds, and those of its timeouts that are to be `dropped`.
fn make_way(
    stored: Snapshot,
    args: &SweepArgs,
    resumed: &Resumed,
    dropped: Option<DroppedTimeouts>,
    spec: &mut SweepSpec,
    options: &mut Options,
) -> anyhow::Result<(Snapshot, Option<DroppedTimeouts>)> {
    match &resumed.history {
        Some(history) if versions::make_way(history, args, spec, options)? => {
            let stored = Snapshot::read(&options.directory)?;
            let dropped = shrink::find_dropped_in_restored(args, &stored)?;
            Ok((stored, dropped))
        }
        _ => Ok((stored, dropped)),
    }
}

/// Describes this version of the user's node, and reads the earlier ones. Shards and the bundled node have no versions.
fn read_versions(
    stored: &Snapshot,
    args: &SweepArgs,
    spec: &SweepSpec,
    options: &Options,
    output: &OutputFolder,
) -> Option<(Version, Earlier)> {
    if spec.node == Node::Bundled || output.shard.is_some() {
        return None;
    }

    let history = VersionHistory::read(stored, args.place.given(), Some(spec));
    let version = versions::version(&history, args, options);
    let wanted = versions::wanted_runs(args, spec, options);
    let earlier = Earlier::read(&history, wanted, args.existing() == Existing::Replace);
    Some((version, earlier))
}

/// Returns whether the `stored` sweep has the default timeouts, and lists the source's value of each varied constant.
/// An earlier command with `--param … --answer-only` leaves such a sweep, so resuming must add those values again.
fn lists_source_values(stored: &Description) -> bool {
    let timeouts = stored.file.parameters.get(BATCH_TIMEOUT);
    timeouts.is_some_and(includes_default_timeouts)
        && stored
            .build
            .constants()
            .iter()
            .all(|(name, own)| lists_values(stored, name, own))
}

/// Returns whether the list of the parameter `name` has all of the values in `own`.
fn lists_values(stored: &Description, name: &str, own: &str) -> bool {
    let read = |list: &str| Parameter::named(name).ok()?.read(list).ok();
    let listed = stored.file.parameters.get(name);
    let both = listed.and_then(|list| read(&list.0)).zip(read(own));
    both.is_some_and(|(listed, own)| own.iter().all(|value| listed.contains(value)))
}
