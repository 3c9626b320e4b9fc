//! The flags that describe a sweep. They override the `sweep.toml` given with `--spec`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::str::FromStr as _;

use bench_analysis::plan::PlanningOptions;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::defaults::{TypedCommand, includes_default_timeouts};
use bench_data::spec::description::{Build, Description, SourceTable};
use bench_data::spec::file::{
    DEFAULT_BATCH_TIMEOUTS, DEFAULT_REPETITIONS, NodeTable, SPEC_FILE, SpecFile,
};
use bench_data::spec::names::distinct;
use bench_data::spec::parameter::{BATCH_TIMEOUT, STRATEGY, strategy};
use bench_data::spec::template::{ArgsTemplate, EnvTemplate};
use bench_data::spec::{Node, Parameter, SweepSpec};
use bench_evidence::challenge::Challenge;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::size_limits::{MAX_RUNS, count};
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_evidence::outln;
use bench_harness::settings::Settings;
use bench_sweep::campaign::sweep::KeptNode;
use bench_sweep::store::{Snapshot, read_description};
use bench_test::flags::settings_args::SettingsArgs;
use bench_test::flags::shared::environment_variable;
use bench_test::flags::shared::{BatcherArgs, BuildArgs, LaunchArgs, SourceArgs};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use node::StrategyKind;

use super::display::AxisArgs;
use super::engine::EngineArgs;
use super::limits::LimitArgs;
use super::resumed::Resumed;
use super::{challenges, no_effect, source};

/// The flags that describe a sweep.
#[derive(Clone, Debug, Args)]
pub struct DescriptionArgs {
    /// A sweep to repeat: its folder, or its sweep.toml
    ///
    /// Other flags override its settings. Its build command runs again; --build '' leaves it out.
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    spec: Option<PathBuf>,
    /// Settings and limits of a challenge, such as 3e
    ///
    /// A challenge sets the number of nodes, the workload and the faults. These settings override --spec, and other
    /// flags override them. `sweep` also accepts 3d,3e, and then reports a result for each challenge.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = challenges::named)]
    challenge: Vec<&'static Challenge>,
    /// Batch timeouts, such as 400,600,800 or 100..500
    #[arg(long, value_name = "LIST", value_parser = timeouts)]
    #[arg(long_help = timeouts_help(DEFAULT_BATCH_TIMEOUTS))]
    batch_timeout: Vec<ValueList>,
    /// Another parameter, such as fanout=1..=5
    ///
    /// Its values are numbers, words, durations or ranges, as in period=50ms,1s. Repeatable.
    #[arg(long = "param", value_name = "NAME=LIST", value_parser = parameter)]
    parameters: Vec<(String, ValueList)>,
    /// Number of runs of each configuration [default: 3]
    #[arg(short = 'r', long = "runs", alias = "test-count", value_name = "N")]
    #[arg(value_parser = count::<u32, MAX_RUNS>)]
    pub(crate) repetitions: Option<u32>,
    /// Number of configurations to measure, spread evenly over all combinations (Sobol sequence) [default:
    /// all]
    #[arg(long, value_name = "N", value_parser = count::<u32, MAX_RUNS>, hide_short_help = true)]
    sample: Option<u32>,
    #[command(flatten)]
    axis: AxisArgs,
    #[command(flatten)]
    node: NodeArgs,
    #[command(flatten)]
    pub(crate) engine: EngineArgs,
    /// Seed from which each run's seed is derived [default: chosen at random; 1 with --shard]
    #[arg(long, value_name = "N", hide_short_help = true)]
    seed: Option<u64>,
    /// Date on which the simulated clocks of your node start [default: 2026-01-01; for unique-ids, the next midnight in UTC]
    #[arg(long, value_name = "DATE", hide_short_help = true)]
    pub(super) start_date: Option<StartDate>,
}

/// The flags that select and label the node.
#[derive(Clone, Debug, Args)]
pub struct NodeArgs {
    /// Bundled strategy: hub, direct, gossip or tree
    #[arg(long, value_name = "LIST", conflicts_with_all = ["bin", "source"], value_delimiter = ',')]
    #[arg(value_parser = strategy, long_help = strategies_help("hub"))]
    strategy: Vec<StrategyKind>,
    #[command(flatten)]
    program: ProgramArgs,
    /// Name of the node in tables and plots [default: the strategy, or the program's name]
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = NonEmptyStringValueParser::new(), hide_short_help = true)]
    label: Option<String>,
}

/// The flags that say how to start the user's node.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("node_env", |flag| flag.value_parser(variable_or_nothing)))]
struct ProgramArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Your node, a program [default: the bundled node]
    ///
    /// It speaks Maelstrom's protocol on its standard input and output.
    #[arg(long, value_name = "FILE")]
    bin: Option<PathBuf>,
    #[command(flatten)]
    launch: LaunchArgs,
    #[command(flatten)]
    batcher: BatcherArgs,
    /// Arguments of your node, as in --node-args
    #[arg(last = true, value_name = "ARGS", hide_short_help = true)]
    trailing_args: Vec<String>,
}

/// The help of `--seed` for a command without `--shard`.
pub(crate) const SEED_HELP: &str =
    "Seed from which each run's seed is derived [default: chosen at random]";

/// Returns the long help of `--batch-timeout`, with the given default.
pub(crate) fn timeouts_help(default: &str) -> String {
    format!(
        "Batch timeouts: how long a node collects values before it forwards them. A list of durations and ranges, such as \
         400,600,800, 100..=400:50, 1..=64:x2 or 0.5s. Numbers are milliseconds. `none` is for a node without a batch timeout.\n\n\
         [default: {default}; none for --bin with --param alone]"
    )
}

/// Returns the long help of `--strategy`, with the given default.
pub(crate) fn strategies_help(default: &str) -> String {
    format!(
        "Strategies of the bundled node: a list of hub, direct, gossip and the baseline tree [default: {default}]"
    )
}

/// Parses the value of `--node-env`. An empty one clears the stored variables, and gets an empty name.
fn variable_or_nothing(text: &str) -> Result<(String, String), &'static str> {
    if text.is_empty() {
        return Ok(Default::default());
    }
    environment_variable(text).or(Err(
        "write NAME=VALUE, or '' to clear the variables of a stored sweep",
    ))
}

impl ProgramArgs {
    fn clears_variables(&self) -> bool {
        self.launch.node_env.iter().any(|(name, _)| name.is_empty())
    }

    /// Converts these flags into the node table of a `sweep.toml`.
    fn node(&self, label: Option<String>) -> anyhow::Result<NodeTable> {
        let ProgramArgs {
            source,
            bin,
            launch: LaunchArgs {
                node_args,
                node_env,
            },
            batcher: BatcherArgs { batcher },
            trailing_args,
        } = self;

        let args = node_args.as_deref().map(ArgsTemplate::from_str).transpose();
        let mut args = args.map_err(|error| invalid_flag("--node-args", error))?;
        if !trailing_args.is_empty() {
            let extended = args.unwrap_or_default().extended(trailing_args);
            args = Some(extended.map_err(|error| UsageError::caused_by(&error))?);
        }

        let mut env = Vec::new();
        for (name, value) in node_env.iter().filter(|(name, _)| !name.is_empty()) {
            let template = EnvTemplate::from_str(&format!("{name}={value}"))
                .map_err(|error| invalid_flag("--node-env", error))?;
            env.push(template);
        }

        Ok(NodeTable {
            bin: source.source.clone().or(bin.clone()),
            label,
            args,
            env,
            // Known once the source has been read.
            source: None,
            has_batcher: *batcher,
        })
    }
}

fn invalid_flag(flag: &str, error: anyhow::Error) -> UsageError {
    UsageError::new(format!("invalid {flag}: {error:#}"))
}

fn timeouts(text: &str) -> Result<ValueList, String> {
    let read = Parameter::BatchTimeout.read(text);
    read.map(|_| ValueList(text.to_owned()))
        .map_err(|error| error.to_string())
}

fn parameter(text: &str) -> Result<(String, ValueList), String> {
    let (name, values) = text.split_once('=').ok_or_else(|| {
        format!("{text:?} does not give a parameter values; write NAME=LIST, as in fanout=2,3")
    })?;
    let name = name.trim();
    let parameter = Parameter::named(name).map_err(|error| error.to_string())?;
    if let Parameter::User(_) = parameter {
        parameter.read(values).map_err(|error| error.to_string())?;
    }
    Ok((name.to_owned(), ValueList(values.to_owned())))
}

impl DescriptionArgs {
    /// Collects what the user has typed.
    pub(crate) fn typed_command(
        &self,
        settings: &SettingsArgs,
        limits: &LimitArgs,
        build: &BuildArgs,
        resumed: &Resumed,
    ) -> anyhow::Result<TypedCommand> {
        let mut description = self.merged(settings, limits, build)?;
        description.file.engine = self.engine.named().or(description.file.engine);
        resumed.respell_paths(&mut description);
        Ok(TypedCommand {
            engine: description.file.engine,
            description,
            changes_challenge: resumed.has_other_challenge(self.challenge()),
            clears_variables: self.node.program.clears_variables(),
            wants_search: false,
            chooses_grid: false,
        })
    }

    /// Returns what the command line says about the node's source.
    pub(crate) fn about_source<'a>(&'a self, build: &BuildArgs) -> source::Given<'a> {
        source::Given {
            vary: &self.node.program.source.vary,
            parameters: &self.parameters,
            challenges: self.challenges(),
            has_command: build.command.is_some(),
            is_resumed: false,
            has_timeouts: self.has_timeouts(),
            spec: self.spec.as_deref(),
            history: None,
            measured: None,
        }
    }

    /// Returns the build command to run in the user's own folder. There is none for a node that is built from source,
    /// because such a node is built in copies of that folder.
    pub(crate) fn in_place_build_args(&self, build: &BuildArgs) -> BuildArgs {
        if build.command.is_some() && self.has_source() {
            return BuildArgs { command: None };
        }
        BuildArgs {
            command: build.command.clone(),
        }
    }

    /// Returns the value of `--source`.
    pub(crate) fn source(&self) -> Option<&Path> {
        self.node.program.source.source.as_deref()
    }

    /// Returns whether the node is built from a source, which either `--source` or `--spec` names.
    fn has_source(&self) -> bool {
        let ProgramArgs { source, bin, .. } = &self.node.program;
        if source.source.is_some() {
            return true;
        }
        bin.is_none()
            && self
                .described()
                .is_ok_and(|described| described.build.source.is_some())
    }

    fn described(&self) -> anyhow::Result<Description> {
        match &self.spec {
            Some(path) if path.is_dir() => read_description(&path.join(SPEC_FILE)),
            Some(path) => read_description(path),
            None => Ok(Description::default()),
        }
    }

    /// Lays `--challenge` over `--spec`, and the other flags over both, except those for the engine.
    pub(crate) fn merged(
        &self,
        settings: &SettingsArgs,
        limits: &LimitArgs,
        build: &BuildArgs,
    ) -> anyhow::Result<Description> {
        let mut described = self.described()?;
        if self.node.program.clears_variables() {
            described.file.node.env.clear();
        }
        let challenge = challenges::description(&self.challenge)?.into();
        let flags = self.flags(settings, limits, build)?;
        let merged = described
            .clone()
            .overlaid(challenge)
            .overlaid(flags.clone());

        no_effect::of_respellings(&merged.file);
        no_effect::of_inherited(&described.file, &flags.file.node, &merged.file.node);
        if let Some(command) = described.build.command()
            && merged.build.command.is_none()
        {
            no_effect::of_build(command, "--bin names another program");
        }

        Ok(merged)
    }

    /// Fills in the defaults of `description`, and validates it.
    pub(crate) fn complete(
        &self,
        description: &Description,
        default_seed: u64,
    ) -> anyhow::Result<SweepSpec> {
        // `DescriptionArgs::resolve` has chosen the engine, so `Embedded` is not used.
        let spec = description.resolve(EngineKind::Embedded, default_seed);
        let spec = spec.map_err(|error| UsageError::caused_by(&error))?;

        let ProgramArgs { source, bin, .. } = &self.node.program;
        if let Some(spec_path) = &self.spec
            && bin.is_none()
            && source.source.is_none()
        {
            ensure_same_working_directory(&spec, spec_path)?;
        }
        Ok(spec)
    }

    /// Returns which choices are left to the planner. A new sweep from `--spec` repeats all its runs.
    pub(crate) fn planning_options(
        &self,
        spec: &SweepSpec,
        node: &KeptNode,
        settings: &SettingsArgs,
        is_resumed: bool,
    ) -> PlanningOptions {
        let of_batcher = node.batcher_timeouts();
        let has_defaults =
            spec.has_default_timeouts() || of_batcher.is_some_and(includes_default_timeouts);

        // When resuming, a stored value that is not the default counts as if the user had passed its flag again.
        let has_timeouts =
            of_batcher.is_some() || !spec.grid.values(&Parameter::BatchTimeout).is_empty();
        let has_listed_timeouts =
            self.has_timeouts() || is_resumed && has_timeouts && !has_defaults;
        let has_chosen_topology =
            settings.given.contains_key("topology") || is_resumed && !has_default_topology(spec);

        PlanningOptions {
            may_choose_timeouts: !has_listed_timeouts && has_defaults,
            may_choose_runs: self.repetitions.is_none()
                && !has_listed_timeouts
                && spec.grid.repetitions == DEFAULT_REPETITIONS
                && (self.spec.is_none() || is_resumed),
            may_choose_topology: !has_chosen_topology,
            answer_only: false,
            wants_search: false,
        }
    }

    /// Returns the value of `--challenge`, or the last of several.
    pub(crate) fn challenge(&self) -> Option<&str> {
        self.challenge.iter().map(|challenge| challenge.name).max()
    }

    /// Returns the challenges in the order of the series.
    fn challenges(&self) -> Vec<String> {
        let names: BTreeSet<&str> = self
            .challenge
            .iter()
            .map(|challenge| challenge.name)
            .collect();
        names.into_iter().map(str::to_owned).collect()
    }

    pub(crate) fn label(&self) -> Option<&str> {
        self.node.label.as_deref()
    }

    pub(crate) fn has_timeouts(&self) -> bool {
        !self.batch_timeout.is_empty()
    }

    pub(crate) fn has_strategy(&self) -> bool {
        !self.node.strategy.is_empty()
    }

    pub(crate) fn has_seed(&self) -> bool {
        self.seed.is_some()
    }

    pub(crate) fn has_spec(&self) -> bool {
        self.spec.is_some()
    }

    /// Returns the folder of the sweep that `--spec` names, or `None` if it names some other file.
    pub(crate) fn spec_folder(&self) -> Option<PathBuf> {
        let path = self.spec.as_ref()?;
        if path.is_dir() {
            Some(path.clone())
        } else if path.ends_with(SPEC_FILE) {
            Some(path.with_file_name("."))
        } else {
            None
        }
    }

    pub(super) fn warn_of_ignored_flags(&self, spec: &SweepSpec, settings: &SettingsArgs) {
        let runs: Vec<_> = spec
            .outline()
            .into_iter()
            .flatten()
            .map(|run| run.settings)
            .collect();
        no_effect::of_settings(settings, &runs);
        if self.start_date.is_some() && spec.node == Node::Bundled {
            no_effect::warn(
                "--start-date",
                "on the bundled node, which never reads the date",
            );
        }
        if self.seed.is_some() && !spec.engine.takes_seed() && spec.grid.sample.is_none() {
            no_effect::warn("--seed", "on Maelstrom's runs, which never repeat exactly");
        }
    }

    /// Converts the flags alone into a layer of the description.
    pub(crate) fn flags(
        &self,
        settings: &SettingsArgs,
        limits: &LimitArgs,
        build: &BuildArgs,
    ) -> anyhow::Result<Description> {
        let DescriptionArgs {
            batch_timeout,
            parameters: param_flags,
            repetitions,
            sample,
            axis,
            node,
            seed,
            start_date,
            spec: _,
            challenge: _,
            engine: _,
        } = self;
        let NodeArgs {
            strategy,
            program,
            label,
        } = node;

        let mut parameters = settings.given.clone();
        let timeouts = batch_timeout
            .iter()
            .map(|list| (BATCH_TIMEOUT.to_owned(), list.clone()));
        let strategies = strategy
            .iter()
            .map(|one| (STRATEGY.to_owned(), ValueList(one.name().to_owned())));
        for (name, list) in param_flags
            .iter()
            .cloned()
            .chain(timeouts)
            .chain(strategies)
        {
            let all = ValueList::joined(parameters.get(&name).into_iter().chain([&list]));
            parameters.insert(name, all.unwrap_or(list));
        }

        let file = SpecFile {
            seed: *seed,
            repetitions: *repetitions,
            sample: *sample,
            x: axis.x.clone(),
            node: program.node(label.clone())?,
            parameters,
            limits: limits.given(),
            dates: start_date.map(ClockDates::new),
            ..SpecFile::default()
        };
        let order = distinct(param_flags.iter().map(|(name, _)| name.clone()));
        let source = if program.source.source.is_some() {
            Some(SourceTable {
                bin: program.bin.clone(),
                ..SourceTable::default()
            })
        } else {
            None
        };

        Ok(Description {
            file,
            build: Build::new(build.command.clone(), source),
            order,
            fit_range: None,
        })
    }
}

fn has_default_topology(spec: &SweepSpec) -> bool {
    let mut runs = spec.outline().into_iter().flatten();
    runs.all(|run| run.settings.topology == Settings::default().topology)
}

/// Runs a build command. A dry run only prints it.
pub(crate) fn build(build: &BuildArgs, is_dry_run: bool, is_quiet: bool) -> anyhow::Result<()> {
    match &build.command {
        Some(command) if is_dry_run => outln!("{command}"),
        _ => build.run(is_quiet)?,
    }
    Ok(())
}

/// Fails if the sweep stored at `stored_at` names its node by a path relative to another working directory.
pub(crate) fn ensure_same_working_directory(
    spec: &SweepSpec,
    stored_at: &Path,
) -> anyhow::Result<()> {
    let here = std::env::current_dir().ok();
    let Some(start) = spec
        .start(stored_at)
        .filter(|start| Some(start) != here.as_ref())
    else {
        no_effect::of_other_node(spec, stored_at);
        return Ok(());
    };

    let node = spec.node.shown();
    let start = start.display();
    anyhow::bail!("the sweep's node {node} is in {start}; run this command there")
}

/// Returns the seed of the `stored` sweep if one is being resumed, and `default()` otherwise.
pub(crate) fn seed_in(
    stored: &Snapshot,
    resumes: bool,
    default: impl FnOnce() -> u64,
) -> anyhow::Result<u64> {
    if resumes && let Some(spec) = stored.spec()? {
        return Ok(spec.seed);
    }
    Ok(default())
}
