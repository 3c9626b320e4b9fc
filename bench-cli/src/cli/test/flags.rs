//! The flags of `bench-cli test`, which are those of `maelstrom test`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_harness::results::Plots;
use bench_harness::settings::{Latency, NodeCommand, Settings, node_names};
use bench_test::options::engine::ClockKind;
use bench_test::options::setting_table::SettingDef;
use bench_test::options::settings_args;
use bench_test::options::settings_args::SettingsArgs;
use bench_test::options::usage::random_seed;
use bench_test::runner::{CrashPoint, TestConfig};
use bench_test::store::log::Verbosity;
use bench_test::text;
use clap::builder::Resettable;
use clap::{Arg, ArgAction, Parser};

use super::formats::TestFormat;
use crate::cli::HELP_WIDTH;
use crate::cli::flags::challenges;

/// Test a node as `maelstrom test` does, and explain what went wrong
///
/// Nodes may use Maelstrom's services lin-kv, seq-kv, lww-kv and lin-tso.
#[derive(Debug, Parser)]
#[command(mut_args(as_maelstroms), args(ignored()))]
#[command(name = "bench-cli test", bin_name = "bench-cli test", max_term_width = HELP_WIDTH, args_override_self = true)]
#[command(after_help = "Examples:
  bench-cli test --challenge 3b --bin ./my-node
  bench-cli test -w broadcast --node-count 3 --bin ./my-node -- --fanout 2")]
#[command(after_long_help = "Exit status:
  0    All tests passed
  1    A test failed
  2    A test had an :unknown validity
  130  Interrupted
  253  bench-cli could not continue, and no node caused it (not in Maelstrom)
  254  Invalid arguments
  255  A node crashed or could not be started")]
pub struct TestArgs {
    /// Run a challenge, such as 3d; `list` shows all
    ///
    /// The challenges are those of Gossip Glomers, with their official flags. Flags next to it override them.
    // Read before all other flags.
    #[arg(long, value_name = "NAME")]
    _challenge: Option<String>,
    /// Your node, a program
    #[arg(long, value_name = "FILE")]
    bin: PathBuf,
    /// Name of a node; repeatable [default: n1 to n5]
    #[arg(short = 'n', long, value_name = "NAME", hide_short_help = true)]
    node: Vec<String>,
    /// Names of nodes with commas between
    #[arg(long, value_name = "NAMES", value_delimiter = ',', hide_short_help = true)]
    nodes: Vec<String>,
    /// File with a node's name on each line
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    nodes_file: Option<PathBuf>,
    /// Number of runs, until one fails
    #[arg(long, value_name = "NUMBER", default_value = "1", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) test_count: u64,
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
    #[arg(long, value_name = "NUMBER")]
    seed: Option<u64>,
    /// What to print: text for people, a JSON object for each run, or a report for CI servers
    #[arg(long, value_enum, default_value = "text", hide_short_help = true)]
    pub(super) format: TestFormat,
    /// Most operations before the last ones, whatever the time limit is
    #[arg(long, value_name = "N", hide_short_help = true)]
    max_operations: Option<u64>,
    /// Kill a node after so many outputs since the first operation, such as n1:57, and start it again
    #[arg(long, value_name = "NODE:N", conflicts_with = "real_time", hide_short_help = true)]
    kill_after_output: Option<CrashPoint>,
    /// Run the nodes in real time, not in simulated time
    #[arg(long)]
    real_time: bool,
    /// Draw no plots of the run
    #[arg(long, hide_short_help = true)]
    no_plots: bool,
    #[command(flatten)]
    settings: SettingsArgs,
    /// Arguments of the node, after --
    #[arg(value_name = "NODE_ARGUMENTS")]
    node_args: Vec<String>,
}

/// What Maelstrom runs without any flags, but for its workload `lin-kv`.
fn defaults() -> Settings {
    Settings {
        node_count: 5,
        rate: 5.0,
        time_limit: Duration::from_secs(60),
        latency: Latency { mean: Duration::ZERO, ..Settings::default().latency },
        ..Settings::default()
    }
}

/// The flag of a setting as Maelstrom has it: with its default, and without other names.
fn as_maelstroms(arg: Arg) -> Arg {
    let Some(setting) = SettingDef::named(arg.get_id().as_str()) else { return arg };
    let arg = arg.alias(Resettable::Reset);
    match setting.name {
        "workload" => {
            arg.help("Workload, such as kafka or echo [needed without --challenge]").long_help(None)
        }
        "node_count" => arg.help("Number of nodes, named n0, n1 and so on").long_help(None),
        _ => settings_args::described(arg, setting, &defaults()),
    }
}

/// Maelstrom's flags that mean nothing here.
fn ignored() -> impl Iterator<Item = Arg> {
    let flags = ["no-ssh", "strict-host-key-checking", "logging-json", "leave-db-running"];
    let flags = flags.map(|name| Arg::new(name).long(name).hide(true).action(ArgAction::SetTrue));
    let options = ["username", "password", "ssh-private-key"];
    flags.into_iter().chain(options.map(|name| Arg::new(name).long(name).hide(true)))
}

impl TestArgs {
    /// The settings of a run, but for the number of nodes.
    pub(in crate::cli) fn settings(&self) -> anyhow::Result<Settings> {
        self.settings.applied_to(defaults())
    }

    /// What the runner needs.
    pub(in crate::cli) fn spec(self) -> anyhow::Result<TestConfig> {
        let given = &self.settings.given;
        ensure!(given.contains_key("workload"), challenges::nothing_to_test());
        let settings = self.settings()?;
        let names = match given.contains_key("node_count") {
            true => node_names(settings.node_count),
            false => self.names()?,
        };
        let settings = Settings { node_count: names.len(), ..settings };
        settings.workload.validate(&settings)?;
        if let Some(CrashPoint { node, .. }) = &self.kill_after_output {
            ensure!(
                names.contains(node),
                "--kill-after-output: there is no node {node:?}; nodes: {}",
                names.join(", ")
            );
        }
        Ok(TestConfig {
            settings,
            names,
            node: NodeCommand { bin: self.bin, args: self.node_args, env: Vec::new() },
            seed: self.seed.unwrap_or_else(random_seed),
            max_operations: self.max_operations,
            output_kill: self.kill_after_output,
            clock: if self.real_time { ClockKind::Real } else { ClockKind::Simulated },
            directory: PathBuf::from("."),
            verbosity: Verbosity {
                silent: false,
                stderr: self.log_stderr,
                sends: self.log_net_send,
                receives: self.log_net_recv,
            },
            plots: if self.no_plots { Plots::Skipped } else { Plots::Drawn },
        })
    }

    /// The nodes' names, if no count is given.
    fn names(&self) -> anyhow::Result<Vec<String>> {
        let mut names: Vec<String> = Vec::new();
        if let Some(path) = &self.nodes_file {
            let text = text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
            names.extend(text.lines().map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()));
        }
        names.extend(self.nodes.iter().chain(&self.node).map(|name| name.trim().to_owned()));
        if names.is_empty() {
            names = (1..=5).map(|i| format!("n{i}")).collect();
        }
        let mut known = BTreeSet::new();
        for name in &names {
            let is_usable = !name.is_empty() && !name.starts_with('c') && !name.contains(['/', '\0']);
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
pub(super) mod tests;
