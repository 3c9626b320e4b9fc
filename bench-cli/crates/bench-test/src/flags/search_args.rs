//! The flags of `bench-cli soak --bin`.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bench_evidence::challenge::{self, Challenge, workload_settings};
use bench_evidence::config::{DATA_VARIABLE, ensure_valid_settings};
use bench_evidence::options::durations::DefaultUnit;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::size_limits::ensure_size_can_run;
use bench_evidence::options::size_limits::{MAX_JOBS, MAX_RUNS, MAX_SOAK_RUNS, count};
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_evidence::parallel::cores;
use bench_harness::settings::{FaultKind, Faults, Settings};
use bench_source::WantedNode;
use clap::{Arg, Args};

use super::no_effect;
use super::node_args::NodeArgs;
use super::settings_args::{SettingsArgs, positive};
use super::shared::{BuildArgs, ClockArgs, VerbosityArgs};
use crate::search::{Explorer, Search, tactic_named};

/// How long a search runs if neither `--for` nor `--runs` is given.
const DEFAULT_TIME: Duration = Duration::from_secs(300);

/// The settings that permit a fault instead of forcing it. Each run injects some of the permitted faults, or
/// none.
const FAULT_SETTINGS: [&str; 3] = ["nemesis", "loss", "duplication"];

#[derive(Clone, Debug, Args)]
#[command(mut_args(without_default))]
pub struct SearchArgs {
    /// Your node, a program [default: the bundled node]
    #[arg(long, value_name = "FILE")]
    pub bin: Option<PathBuf>,
    /// Challenge of Gossip Glomers that the node solves, such as 5b
    #[arg(long, value_name = "NAME", requires = "program")]
    pub(crate) challenge: Vec<String>,
    /// How long to search [default for your node: 5m]
    #[arg(long = "for", value_name = "TIME", value_parser = |text: &str| positive(text, DefaultUnit::Seconds))]
    pub time: Option<Duration>,
    /// Number of runs [default for the bundled node: 10000, unless --for is given]
    #[arg(short, long, alias = "test-count", value_name = "N")]
    #[arg(value_parser = count::<u64, MAX_SOAK_RUNS>)]
    pub runs: Option<u64>,
    /// Maximum number of runs for shrinking a failure; 0 turns shrinking off [default: 3600, or 1000 for a script]
    #[arg(long, value_name = "N", requires = "program", value_parser = clap::value_parser!(u64).range(..=MAX_RUNS))]
    shrink_runs: Option<u64>,
    /// Seed of the first run; each further run has the next one
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub seed: u64,
    /// Add stalls and coverage in a dependency, such as go.etcd.io/raft or a crate's name; repeatable
    #[arg(long, value_name = "DEPENDENCY", requires = "program", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    include: Vec<String>,
    /// Name the tactics of the run that fails, and do not use these
    #[arg(long, value_name = "TACTICS", requires = "program", hide = true, num_args = 0.., value_delimiter = ',', value_parser = tactic_named)]
    pub without: Option<Vec<&'static str>>,
    /// Number of parallel runs [default: one per core]
    #[arg(short, long, value_name = "N", value_parser = count::<NonZeroUsize, MAX_JOBS>)]
    jobs: Option<NonZeroUsize>,
    /// Arguments of your node, after --
    #[arg(value_name = "NODE_ARGUMENTS", last = true, requires = "program")]
    trailing_args: Vec<String>,
    #[command(flatten)]
    node_flags: NodeArgs,
    #[command(flatten)]
    build: BuildArgs,
    #[command(flatten)]
    clock: ClockArgs,
    #[command(flatten)]
    pub verbosity: VerbosityArgs,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// Removes the default value from a setting's help, because the search picks a random value for a setting
/// whose flag is not given.
fn without_default(arg: Arg) -> Arg {
    match SettingDef::named(arg.get_id().as_str()) {
        Some(setting) if setting.name == "nemesis" => {
            let parser = |text: &str| {
                Faults::parse_among(text, FaultKind::ALL).map(|_| ValueList(text.to_owned()))
            };
            let help = "Faults that the node must tolerate: partition, kill, power, pause, clock; separate several by commas";
            arg.value_parser(parser)
                .help(help)
                .long_help(None)
                .requires("program")
        }
        Some(setting) => arg.help(setting.help).long_help(None).requires("program"),
        // soak has one clock and prints all details anyway, so these flags only let a line of `test` through.
        None if ["engine", "real_time", "verbose"].contains(&arg.get_id().as_str()) => {
            arg.hide(true)
        }
        None => arg,
    }
}

impl SearchArgs {
    /// Refuses a clock that a search cannot use, and runs `--build`.
    pub fn prepare(&self) -> anyhow::Result<()> {
        if self
            .clock
            .engine()
            .flatten()
            .is_some_and(|engine| engine != EngineKind::Simulated)
        {
            let problem = "soak needs simulated time to repeat and shrink a failure, and takes real time only for a node \
                           that cannot run in it; leave out --real-time and --engine, or use test --real-time --runs 10";
            return Err(UsageError::new(problem).into());
        }
        if self.has_source() {
            Ok(())
        } else {
            self.build.run(self.verbosity.quiet)
        }
    }

    pub fn has_source(&self) -> bool {
        self.node_flags.source.source.is_some()
    }

    pub fn explorer(&self, bin: &Path) -> anyhow::Result<Explorer> {
        let (mut args, mut has_clock_faults) = (self.clone(), false);
        if let Some(ValueList(text)) = args.settings.given.get_mut("nemesis") {
            // The settings hold the faults of the random nemesis, which has no clock jumps.
            let faults = Faults::parse_among(text, FaultKind::ALL)?;
            (*text, has_clock_faults) = (
                faults.except(FaultKind::Clock).to_string(),
                faults.has(FaultKind::Clock),
            );
        }
        let mut search = args
            .search(bin)
            .map_err(|error| UsageError::caused_by(&error))?;
        let challenge = self.challenge()?;
        self.node_flags.build_source(
            &mut search.node,
            &self.build,
            (
                &search.settings,
                WantedNode {
                    challenge: challenge.map(|challenge| challenge.name),
                    workload: Some(search.settings.workload),
                    ..WantedNode::default()
                },
            ),
            &self.trailing_args,
            self.verbosity.quiet,
        )?;
        Ok(Explorer {
            challenge,
            has_clock_faults,
            shrink_runs: self.shrink_runs,
            included: self.include.clone(),
            without: self.without.clone().unwrap_or_default(),
            ..Explorer::new(search)
        })
    }

    pub fn jobs(&self) -> NonZeroUsize {
        self.jobs.unwrap_or_else(cores)
    }

    /// Builds the search that these flags describe.
    fn search(&self, bin: &Path) -> anyhow::Result<Search> {
        let node = self.node_flags.command(bin, &self.trailing_args)?;
        if std::env::var_os(DATA_VARIABLE).is_some()
            || node.env.iter().any(|(name, _)| name == DATA_VARIABLE)
        {
            let problem = format!(
                "each run gives its nodes an empty folder in {DATA_VARIABLE}; unset that variable"
            );
            return Err(UsageError::new(problem).into());
        }
        let given = &self.settings.given;
        let settings = self.settings.applied_to(self.base_settings()?)?;
        ensure_size_can_run(&settings, None)?;
        let has_clients = given.contains_key("concurrency");
        if has_clients {
            ensure_valid_settings(&settings)?;
        }
        // The given number of clients may suit only the whole cluster.
        let suits = |node_count| {
            ensure_valid_settings(&Settings {
                node_count,
                ..settings.clone()
            })
            .is_ok()
        };
        let needs_all_nodes = has_clients && !(1..settings.node_count).all(suits);
        let is_fixed = |name: &&str| {
            given.contains_key(*name) && !FAULT_SETTINGS.contains(name)
                || *name == "node_count" && needs_all_nodes
        };
        let fixed = SettingDef::ALL
            .iter()
            .map(|setting| setting.name)
            .filter(is_fixed)
            .collect();
        Ok(Search {
            node,
            settings,
            fixed,
            has_all_nodes: !self.challenge.is_empty(),
            seed: self.seed,
            runs: self.runs,
            time: self.time.or(self.runs.is_none().then_some(DEFAULT_TIME)),
            jobs: self.jobs(),
        })
    }

    /// Returns a warning for each flag that has no effect on `search`.
    pub fn warnings(&self, search: &Search) -> Vec<String> {
        let mut warnings = no_effect::settings(&self.settings, &[&search.settings]);
        warnings.extend(no_effect::node(&self.node_flags, &search.node));
        warnings
    }

    fn challenge(&self) -> Result<Option<&'static Challenge>, UsageError> {
        if self.challenge.is_empty() {
            return Ok(None);
        }
        let names = self.challenge.join(",");
        match Challenge::from_names(&names)?[..] {
            [challenge] => Ok(Some(challenge)),
            _ => Err(UsageError::new(format!(
                "soak searches one challenge at a time; run it once for each of {names}"
            ))),
        }
    }

    /// Returns the challenge's settings, or else those that the challenges for the workload have in common.
    fn base_settings(&self) -> anyhow::Result<Settings> {
        if let Some(challenge) = self.challenge()? {
            let mut settings = challenge.last_stage().settings();
            if challenge.demands_partitions() {
                settings.nemesis.faults = Faults::partition();
            }
            return Ok(settings);
        }
        let workload = self
            .settings
            .given
            .get("workload")
            .ok_or_else(challenge::nothing_to_test)?;
        Ok(workload_settings(workload.0.parse()?))
    }
}

#[cfg(test)]
mod tests {
    use bench_evidence::config::TestConfig;
    use bench_evidence::options::command_line::Reader;
    use clap::FromArgMatches as _;

    use super::*;
    use crate::flags::test_args::TestInvocation;
    use crate::search::Trial;
    use crate::suite::TestCase;

    fn searched(flags: &str) -> Search {
        let command = SearchArgs::augment_args(clap::Command::new("soak"));
        let words = ["soak", "--bin", "./my node"]
            .into_iter()
            .chain(flags.split(' '));
        let args =
            SearchArgs::from_arg_matches(&command.try_get_matches_from(words).expect("flags"));
        args.expect("flags")
            .search(Path::new("./my node"))
            .expect("a search")
    }

    #[test]
    fn slow_the_command_of_each_trial_repeats_it() {
        for flags in [
            "-w broadcast --nemesis kill,partition --loss 0.1 -- --fast -w",
            "-w lin-kv --nemesis pause --node-args -v --node-env A=b",
            "--challenge 6c --rate 50",
            "-w echo --latency-dist exponential",
            "-w lin-kv --concurrency 10",
        ] {
            let search = searched(flags);
            for number in 0..200 {
                let trial = Trial {
                    operations: Some(number),
                    ..search.draw(number)
                };
                let command = TestCase::new(search.spec(&trial, Path::new(".")))
                    .command()
                    .render(Reader::Anyone);
                let words = shlex::split(&command).expect("a command");
                let words: Vec<_> = words[2..].iter().map(Into::into).collect();
                let config = TestInvocation::parse(&words)
                    .expect("flags")
                    .0
                    .suite
                    .cases
                    .remove(0)
                    .config;
                let parts = |one: TestConfig| {
                    (
                        one.node,
                        one.settings,
                        one.max_operations,
                        one.output_kill,
                        one.seed,
                    )
                };
                assert_eq!(
                    parts(config),
                    parts(search.spec(&trial, Path::new("."))),
                    "{command}"
                );
            }
        }
    }

    #[test]
    fn nodes_must_tolerate_the_faults_of_their_challenge() {
        let of = |flags: &str| searched(flags).settings;
        assert_eq!(of("-w kafka").nemesis.faults, Faults::NONE);
        assert_eq!(of("-w pn-counter").nemesis.faults, Faults::partition());
        assert_eq!(
            of("-w txn-rw-register").consistency_models.to_string(),
            "read-committed"
        );
        assert_eq!(
            (
                of("--challenge 5b").node_count,
                of("--challenge 5b --node-count 3").node_count
            ),
            (2, 3)
        );
        assert_eq!(
            ["3b", "3d", "3e"]
                .map(|name| of(&format!("--challenge {name}")).nemesis.faults.is_empty()),
            [true, false, false]
        );
        assert_eq!(of("-w g-set --nemesis none").nemesis.faults, Faults::NONE);
    }
}
