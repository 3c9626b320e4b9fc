//! The flags of `bench-cli test`, which are those of `maelstrom test`.

mod programs;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use bench_evidence::challenge::{self, Challenge, ChallengeStage, RunLimits, maelstrom_defaults};
use bench_evidence::config::{CrashPoint, TestConfig, Verbosity};
use bench_evidence::error::RunError;
use bench_evidence::options::command_line::CommandLine;
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::secrets;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::size_limits;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::usage::{UsageError, random_seed};
use bench_evidence::output::terminal;
use bench_evidence::text;
use bench_harness::results::Plots;
use bench_harness::settings::{Noise, Settings, node_names};
use bench_runner::signals::{self, SIGNAL_EXIT_BASE};
use bench_source::NeedsBuild;
use clap::parser::ValueSource;
use clap::{
    Arg, ArgAction, ArgMatches, CommandFactory as _, FromArgMatches as _, Parser, ValueEnum,
};

use self::programs::Programs;
use super::node_args::NodeArgs;
use super::settings_args::{self, SettingsArgs};
use super::shared::{BuildArgs, ClockArgs, OwnLimitArgs, VerbosityArgs};
use super::{no_effect, refusal};
use crate::suite::plan_file::PlanFile;
use crate::suite::roster::Roster;
use crate::suite::{CRASHED_STATUS, Keep, STALE_STATUS, TestCase, TestSuite, anchor};

/// The maximum width of help texts, in columns.
pub const HELP_WIDTH: usize = 100;

/// Maelstrom's exit status for invalid arguments.
pub const BAD_ARGUMENTS_STATUS: u8 = 254;

/// A parsed `test` command line: the tests to run, and how to report their results.
#[derive(Debug)]
pub struct TestInvocation {
    pub suite: TestSuite,
    pub format: TestFormat,
    /// Whether a passing test prints only its verdict and warnings.
    pub is_quiet: bool,
    /// Whether a terminal gets all of Maelstrom's output, as a pipe does.
    pub is_verbose: bool,
    /// One warning for each flag that was given but has no effect.
    pub warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TestFormat {
    /// For people
    Text,
    /// One JSON object for each run
    Json,
    /// The XML that CI servers read
    Junit,
}

/// The text and exit status for a command line that runs no test, because it is invalid or asks for help.
#[derive(Debug)]
pub struct EarlyExit {
    pub text: String,
    pub status: u8,
}

impl<E: Into<anyhow::Error>> From<E> for EarlyExit {
    fn from(error: E) -> EarlyExit {
        EarlyExit {
            text: format!("error: {:#}\n", error.into()),
            status: BAD_ARGUMENTS_STATUS,
        }
    }
}

impl TestFormat {
    /// Finds the format in a command line that may be invalid.
    pub fn typed(arguments: &[OsString]) -> Option<TestFormat> {
        TestFormat::from_str(&split_flag(arguments, "--format").0?, true).ok()
    }
}

impl TestInvocation {
    /// Runs `--build`, and then parses the arguments, which matches a plan against the node. Leaves out the challenges that
    /// have no program; the roster names them.
    ///
    /// Only a typed `--build` counts: a plan file cannot run commands.
    pub fn prepare(arguments: &[OsString]) -> Result<(TestInvocation, Roster), EarlyExit> {
        if split_flag(arguments, "--build").0.is_some() {
            let args = TestArgs::from_arg_matches(&matches(arguments)?)?;
            if args.node_flags.source.source.is_none() {
                signals::interruptible(|| args.build.run(args.verbosity.quiet))
                    .map_err(|error| failed_build(error, arguments))?;
            }
        }
        TestInvocation::parse(arguments)
    }

    /// Parses the arguments that follow `test`.
    pub(crate) fn parse(arguments: &[OsString]) -> Result<(TestInvocation, Roster), EarlyExit> {
        let typed = arguments;
        let (replay, _) = split_flag(arguments, "--replay");
        let replay = replay
            .map(|path| PlanFile::read(path.as_ref()))
            .transpose()?;
        let mut stored = replay.as_ref().map_or(Ok(Vec::new()), PlanFile::flags)?;
        let builds =
            |words: &[OsString]| ["--source", "--build"].map(|flag| split_flag(words, flag).0);
        if let ([Some(_), _], _) | ([_, Some(_)], [Some(_), _]) =
            (builds(&stored), builds(arguments))
        {
            return Err(anyhow::anyhow!(
                "a plan cannot build a node; remove --source and --build from its file"
            )
            .into());
        }
        // A typed list replaces that of the plan, as any other typed flag does.
        for flag in ["--challenge", "--nemesis", "--consistency-models"] {
            if split_flag(arguments, flag).0.is_some() {
                stored = split_list(&stored, flag).1;
            }
        }
        let (name, arguments) = split_list(&[&stored, arguments].concat(), "--challenge");
        let challenges = match name.as_deref() {
            None => Vec::new(),
            Some(name) if name.eq_ignore_ascii_case("list") => {
                return Err(EarlyExit {
                    text: Challenge::list(),
                    status: 0,
                });
            }
            Some(name) => Challenge::from_names(name)?,
        };
        let matches = matches(&arguments)?;
        let args = TestArgs::from_arg_matches(&matches)?;
        terminal::set_quiet(args.verbosity.quiet);
        let mut notes = Vec::new();

        // Wrong flags are refused before a build, which may take minutes.
        for challenge in &challenges {
            args.config(challenge.stages.first())?;
        }
        if challenges.is_empty() {
            args.config(None)?;
        }
        let Programs { nodes, roster } =
            Programs::build(&args, &challenges).map_err(|error| failed_build(error, typed))?;

        let mut case = |node: &NodeCommand,
                        challenge: Option<(&'static Challenge, &'static ChallengeStage)>|
         -> Result<TestCase, EarlyExit> {
            let stage = challenge.map(|(_, stage)| stage);
            let config = TestConfig {
                node: node.clone(),
                ..args.config(stage)?
            };
            let name = stage
                .map(ChallengeStage::flags)
                .into_iter()
                .chain(shown(&arguments))
                .collect::<Vec<_>>()
                .join(" ");
            let plan = replay
                .as_ref()
                .map(|file| file.plan(&config))
                .transpose()?
                .map(Arc::new);
            let mut case = TestCase {
                name,
                challenge,
                limits: args.limits(challenge.map(|(challenge, _)| challenge), &config.settings)?,
                count: args.runs,
                strict: args.strict,
                plan,
                ..TestCase::new(config)
            };
            if let Some(file) = &replay {
                notes =
                    anchor::follow_edits(&mut case, &file.anchors()?).map_err(|why| EarlyExit {
                        text: format!("The plan is stale: {why}.\n{}\n", case.search_advice()),
                        status: STALE_STATUS,
                    })?;
            }
            Ok(case)
        };

        let implied_date = replay.as_ref().map(|_| StartDate::DEFAULT);
        let start_date = args.start_date.or(implied_date);
        let mut cases = Vec::new();
        for (challenge, mut node) in nodes {
            node.start_date = start_date;
            match challenge {
                Some(challenge) => {
                    for stage in challenge.stages {
                        cases.push(case(&node, Some((challenge, stage)))?);
                    }
                }
                None => cases.push(case(&node, None)?),
            }
        }

        let warnings = [args.warnings(&matches, &cases), notes].concat();
        let suite = TestSuite {
            cases,
            pages_for_passing_runs: true,
            keep: args.keep,
        };
        let VerbosityArgs {
            quiet: is_quiet,
            verbose: is_verbose,
        } = args.verbosity;
        let invocation = TestInvocation {
            suite,
            format: args.format,
            is_quiet,
            is_verbose,
            warnings,
        };
        Ok((invocation, roster))
    }
}

/// Fails if a challenge has no program, since a caller without the roster would take it for passed.
pub(crate) fn ensure_complete(
    (invocation, roster): (TestInvocation, Roster),
) -> Result<TestInvocation, EarlyExit> {
    if roster.obstacles().next().is_some() {
        return Err(UsageError::new(roster.describe_obstacles()).into());
    }
    Ok(invocation)
}

/// Returns `arguments` as reports and messages may show them.
fn shown(arguments: &[OsString]) -> Vec<String> {
    let words = arguments
        .iter()
        .map(|word| word.to_string_lossy().into_owned());
    secrets::hidden_in(words.collect())
}

fn failed_build(error: anyhow::Error, arguments: &[OsString]) -> EarlyExit {
    let typed = CommandLine::new("test").with_flags(shown(arguments));
    let error = NeedsBuild::explain(error, &typed);

    let status = match error.downcast_ref() {
        Some(RunError::Interrupted(signal)) => (SIGNAL_EXIT_BASE + signal.as_raw()) as u8,
        _ if error.is::<UsageError>() => BAD_ARGUMENTS_STATUS,
        _ => CRASHED_STATUS,
    };
    EarlyExit {
        status,
        ..EarlyExit::from(error)
    }
}

fn matches(arguments: &[OsString]) -> Result<ArgMatches, EarlyExit> {
    let words = std::iter::once("test".into()).chain(arguments.iter().cloned());
    TestArgs::command()
        .try_get_matches_from(words)
        .map_err(|error| EarlyExit {
            status: if error.use_stderr() {
                BAD_ARGUMENTS_STATUS
            } else {
                0
            },
            text: refusal::explained(&TestArgs::command(), error)
                .render()
                .to_string(),
        })
}

/// Removes the last occurrence of `flag` from the arguments, and returns its value and the remaining
/// arguments. This is for flags that determine how the remaining arguments are parsed.
fn split_flag(arguments: &[OsString], flag: &str) -> (Option<String>, Vec<OsString>) {
    let mut rest = arguments.to_vec();
    let own = arguments
        .split(|word| word == "--")
        .next()
        .unwrap_or_default();
    let is_flag = |word: &OsString| word.to_string_lossy().split('=').next() == Some(flag);
    let Some(index) = own.iter().rposition(is_flag) else {
        return (None, rest);
    };
    let flag = rest.remove(index).to_string_lossy().into_owned();
    let name = match flag.split_once('=') {
        Some((_, name)) => name.to_owned(),
        None if index < rest.len() => rest.remove(index).to_string_lossy().into_owned(),
        None => String::new(),
    };
    (Some(name), rest)
}

/// Like [`split_flag`], for all occurrences of a flag whose lists add up.
fn split_list(arguments: &[OsString], flag: &str) -> (Option<String>, Vec<OsString>) {
    let (Some(last), rest) = split_flag(arguments, flag) else {
        return (None, arguments.to_vec());
    };
    match split_list(&rest, flag) {
        (Some(earlier), rest) => (Some(format!("{earlier},{last}")), rest),
        (None, rest) => (Some(last), rest),
    }
}

/// Test a node as `maelstrom test` does, and explain what went wrong
///
/// Nodes may use Maelstrom's services lin-kv, seq-kv, lww-kv and lin-tso.
#[derive(Debug, Parser)]
#[command(mut_args(adapted), args(ignored()))]
#[command(name = "bench-cli test", bin_name = "bench-cli test", max_term_width = HELP_WIDTH, args_override_self = true)]
#[command(after_help = "Examples:
  bench-cli test --challenge 3b --bin ./my-node
  bench-cli test -w broadcast --node-count 3 --bin ./my-node -- --fanout 2")]
#[command(after_long_help = "Exit status:
  0    All tests passed
  1    A test failed
  2    Undecided: Maelstrom's :unknown, a finding in doubt with --strict, a replay that checked
       nothing, or a challenge without a program
  3    The plan of --replay is stale (not in Maelstrom)
  130  Interrupted
  253  bench-cli could not continue, or a node flooded its output (not in Maelstrom)
  254  Invalid arguments
  255  A node crashed or could not be started")]
pub struct TestArgs {
    /// Run a challenge, such as 3d, or several: 3b,3c; `list` shows all
    ///
    /// The challenges are those of Gossip Glomers, with their official flags. Flags next to it override them. With
    /// --source and several challenges, each challenge is tested with its own program.
    // This field exists only to appear in the help. `split_list` removes the flag before clap parses the
    // rest.
    #[arg(long, value_name = "NAME")]
    _challenge: Vec<String>,
    /// Your node, a program
    #[arg(long, value_name = "FILE", required_unless_present = "source")]
    bin: Option<PathBuf>,
    /// Name of a node; repeatable [default: n1 to n5]
    #[arg(short = 'n', long, value_name = "NAME", hide_short_help = true)]
    node: Vec<String>,
    /// Names of nodes with commas between
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        hide_short_help = true
    )]
    nodes: Vec<String>,
    /// File with a node's name on each line
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    nodes_file: Option<PathBuf>,
    /// Number of runs, until one fails
    #[arg(
        short,
        long,
        alias = "test-count",
        value_name = "N",
        default_value = "1"
    )]
    #[arg(value_parser = size_limits::count::<u64, { size_limits::MAX_SOAK_RUNS }>)]
    runs: u64,
    /// The runs whose files stay in store/
    #[arg(
        long,
        value_enum,
        value_name = "RUNS",
        default_value = "all",
        ignore_case = true,
        hide_short_help = true
    )]
    keep: Keep,
    #[command(flatten)]
    verbosity: VerbosityArgs,
    /// Show what nodes write on stderr
    #[arg(long)]
    log_stderr: bool,
    /// Show messages as they are sent
    #[arg(long)]
    log_net_send: bool,
    /// Show messages as they are received
    #[arg(long, hide_short_help = true)]
    log_net_recv: bool,
    /// Seed of all random choices [default: random]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// What to print: text for people, a JSON object for each run, or a report for CI servers
    #[arg(long, value_enum, default_value = "text", hide_short_help = true)]
    format: TestFormat,
    /// Stop after this many operations, not counting the final reads
    #[arg(long, value_name = "N", hide_short_help = true)]
    max_operations: Option<u64>,
    /// Kill and restart a node after its Nth output since the first operation, such as n1:57
    #[arg(
        long,
        value_name = "NODE:N",
        conflicts_with = "real_time",
        hide_short_help = true
    )]
    kill_after_output: Option<CrashPoint>,
    #[command(flatten)]
    clock: ClockArgs,
    /// Date on which simulated clocks start [default: 2026-01-01; for unique-ids, the next midnight in UTC]
    #[arg(long, value_name = "DATE", hide_short_help = true)]
    start_date: Option<StartDate>,
    /// Follow the plan in this file, which soak wrote: its flags, operations, faults and stalls
    #[arg(long = "replay", value_name = "FILE", conflicts_with_all = ["max_operations", "kill_after_output"])]
    _replay: Option<PathBuf>,
    /// Also fail on deadlocks, storms and breaches of the protocol, and pass no run that is in doubt
    #[arg(long, hide_short_help = true)]
    strict: bool,
    /// Draw no plots of the run
    #[arg(long, hide_short_help = true)]
    no_plots: bool,
    #[command(flatten)]
    node_flags: NodeArgs,
    #[command(flatten)]
    build: BuildArgs,
    /// Limits of a challenge without its settings: 3d or 3e
    ///
    /// A run must also meet the limits of --challenge. A --max- flag replaces the limit on its own metric.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = limits_of)]
    #[arg(help_heading = "Limits", hide_short_help = true)]
    limit: Vec<RunLimits>,
    #[command(flatten, next_help_heading = "Limits")]
    own_limits: OwnLimitArgs,
    #[command(flatten)]
    settings: SettingsArgs,
    /// Arguments of your node, after --
    #[arg(value_name = "NODE_ARGUMENTS")]
    trailing_args: Vec<String>,
}

/// Adapts the shared flags to `test`. A setting gets Maelstrom's default.
fn adapted(arg: Arg) -> Arg {
    let Some(setting) = SettingDef::named(arg.get_id().as_str()) else {
        return match arg.get_id().as_str() {
            "engine" => arg
                .help("simulated, or embedded for real time [default: simulated]")
                .hide_short_help(true),
            "real_time" => arg
                .help("Run the nodes in real time, not in simulated time")
                .hide_short_help(false),
            "verbose" => arg
                .help("Print all of Maelstrom's output, as in a pipe")
                .hide_short_help(true),
            "max_msgs_per_op" | "max_latency" => arg.hide_short_help(true),
            _ => arg,
        };
    };
    match setting.name {
        "workload" => arg
            .help("Workload, such as kafka or echo [needed without --challenge]")
            .long_help(None),
        "node_count" => arg
            .help("Number of nodes, named n0, n1 and so on")
            .long_help(None),
        _ => settings_args::described(arg, setting, &maelstrom_defaults()),
    }
}

fn limits_of(name: &str) -> Result<RunLimits, &'static str> {
    let limits = Challenge::find(name).and_then(|challenge| challenge.limits);
    limits.map(RunLimits::from).ok_or("use 3d or 3e")
}

/// Returns the flags of Maelstrom that are accepted and have no effect here.
fn ignored() -> impl Iterator<Item = Arg> {
    let flags = [
        "no-ssh",
        "strict-host-key-checking",
        "logging-json",
        "leave-db-running",
    ];
    let flags = flags.map(|name| {
        Arg::new(name)
            .long(name)
            .hide(true)
            .action(ArgAction::SetTrue)
    });
    let options = ["username", "password", "ssh-private-key"];
    flags
        .into_iter()
        .chain(options.map(|name| Arg::new(name).long(name).hide(true)))
}

impl TestArgs {
    /// Builds the test configuration. Starts from the challenge's settings, or from Maelstrom's defaults if
    /// there is no challenge, and applies the flags on top.
    fn config(&self, stage: Option<&ChallengeStage>) -> anyhow::Result<TestConfig> {
        ensure!(
            stage.is_some() || self.settings.given.contains_key("workload"),
            challenge::nothing_to_test()
        );
        let settings = self
            .settings
            .applied_to(stage.map_or_else(maelstrom_defaults, ChallengeStage::settings))?;
        let is_counted =
            self.settings.given.contains_key("node_count") || stage.is_some() && !self.has_names();
        let names = if is_counted {
            node_names(settings.node_count)
        } else {
            self.names()?
        };
        let settings = Settings {
            node_count: names.len(),
            ..settings
        };
        let config = TestConfig {
            settings,
            names,
            node: self
                .node_flags
                .command(&self.bin.clone().unwrap_or_default(), &self.trailing_args)?,
            seed: self.seed.unwrap_or_else(random_seed),
            max_operations: self.max_operations,
            output_kill: self.kill_after_output.clone(),
            clock: self.clock()?,
            directory: PathBuf::from("."),
            verbosity: Verbosity {
                silent: false,
                stderr: self.log_stderr,
                sends: self.log_net_send,
                receives: self.log_net_recv,
            },
            plots: if self.no_plots {
                Plots::Skipped
            } else {
                Plots::Drawn
            },
        };
        config.ensure_valid()?;
        Ok(config)
    }

    fn clock(&self) -> anyhow::Result<ClockKind> {
        match self
            .clock
            .engine()
            .flatten()
            .unwrap_or(EngineKind::Simulated)
        {
            EngineKind::Maelstrom => bail!(
                "test takes the place of Maelstrom; use --real-time, or sweep --engine maelstrom to run Maelstrom itself"
            ),
            engine => Ok(engine.clock()),
        }
    }

    /// Returns the limits that replace or add to those of `challenge`.
    fn limits(
        &self,
        challenge: Option<&Challenge>,
        Settings { workload, .. }: &Settings,
    ) -> anyhow::Result<RunLimits> {
        let of_challenge = challenge
            .and_then(|challenge| challenge.limits)
            .map(RunLimits::from);
        let named = self.limit.iter().copied().reduce(RunLimits::and);
        let named = named.map(|named| named.and(of_challenge.unwrap_or_default()));
        let limits = self.own_limits.limits().or(named.unwrap_or_default());
        ensure!(
            workload.has_stable_latencies() || limits.median.or(limits.max).is_none(),
            "{workload} has no median or max latency to limit; use only --max-msgs-per-op"
        );
        Ok(limits)
    }

    fn has_names(&self) -> bool {
        self.nodes_file.is_some() || !self.nodes.is_empty() || !self.node.is_empty()
    }

    /// Returns a warning for each flag that has no effect on these cases.
    fn warnings(&self, matches: &ArgMatches, cases: &[TestCase]) -> Vec<String> {
        let runs: Vec<&Settings> = cases.iter().map(|case| &case.config.settings).collect();
        let mut warnings = no_effect::settings(&self.settings, &runs);
        let config = &cases[0].config;
        warnings.extend(no_effect::node(&self.node_flags, &config.node));
        let conflicts = [
            (
                config.names.iter().all(|name| name.parse::<u64>().is_ok()),
                "test takes these numbers as names of nodes, as Maelstrom does; a number of nodes is --node-count",
            ),
            (
                self.has_names() && self.settings.given.contains_key("node_count"),
                "--node, --nodes and --nodes-file have no effect with --node-count, whose nodes are n0, n1 and so on",
            ),
            (
                config.clock == ClockKind::Real && runs.iter().any(|run| run.noise != Noise::Idle),
                "--noise does not slow down nodes in real time; remove --real-time",
            ),
            (
                config.clock == ClockKind::Real && self.start_date.is_some(),
                "--start-date has no effect in real time; remove --real-time",
            ),
            (
                self.verbosity.quiet && self.format != TestFormat::Text,
                "--quiet has no effect with --format json or junit",
            ),
        ];
        warnings.extend(
            conflicts
                .into_iter()
                .filter(|(holds, _)| *holds)
                .map(|(_, text)| text.to_owned()),
        );
        let is_given = |arg: &Arg| {
            matches.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine)
        };
        warnings.extend(ignored().filter(is_given).map(|arg| {
            format!(
                "--{} has no effect; it is accepted because Maelstrom has it",
                arg.get_id()
            )
        }));
        warnings
    }

    /// Returns the names from `--nodes-file`, `--nodes` and `--node`, or else Maelstrom's n1 to n5.
    fn names(&self) -> anyhow::Result<Vec<String>> {
        let mut names: Vec<String> = Vec::new();
        if let Some(path) = &self.nodes_file {
            let text =
                text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
            names.extend(
                text.lines()
                    .map(|line| line.trim().to_owned())
                    .filter(|line| !line.is_empty()),
            );
        }
        names.extend(
            self.nodes
                .iter()
                .chain(&self.node)
                .map(|name| name.trim().to_owned()),
        );
        if names.is_empty() {
            names = (1..=5).map(|i| format!("n{i}")).collect();
        }
        // The other commands take `--nodes 5` for five nodes, and a single node passes tests that a cluster fails.
        if let [name] = &names[..]
            && name
                .trim_start_matches('+')
                .starts_with(|first: char| first.is_ascii_digit())
            && (name.parse::<f64>().is_ok() || name.contains(".."))
        {
            let count = name
                .parse()
                .ok()
                .filter(|&count: &usize| count > 0)
                .map_or("N".to_owned(), |n| n.to_string());
            bail!(
                "test takes names of nodes, as Maelstrom does, so this would be one node named {name:?}; for a number \
                 of nodes, use --node-count {count}"
            );
        }
        let mut known = BTreeSet::new();
        for name in &names {
            let is_usable =
                !name.is_empty() && !name.starts_with('c') && !name.contains(['/', '\0']);
            ensure!(
                is_usable,
                "the node name {name:?} cannot be used: a name must not be empty, hold a slash, or start with c, as \
                 clients' do"
            );
            ensure!(known.insert(name), "the node name {name:?} is given twice");
        }
        Ok(names)
    }
}

#[cfg(test)]
mod tests;
