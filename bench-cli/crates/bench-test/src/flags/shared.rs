//! Flags that `test`, `soak`, `doctor`, `sweep` and `tune` flatten into their own, so that each is defined once.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use bench_evidence::challenge::RunLimits;
use bench_evidence::errln;
use bench_evidence::options::durations::DefaultUnit;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::secrets;
use bench_source::Vary;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use super::settings_args::positive;

/// The flags that give the node its arguments and its environment. Their placeholders are not yet checked.
#[derive(Clone, Debug, Args)]
pub struct LaunchArgs {
    /// Arguments of your node, such as '-k {fanout}'
    ///
    /// The name of a parameter from --batch-timeout or --param in braces becomes its value: {batch_timeout} becomes
    /// 50ms, {batch_timeout_ms} 50 and {batch_timeout_s} 0.05.
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, value_parser = words)]
    pub node_args: Option<String>,
    /// Environment variable of your node
    #[arg(long, value_name = "NAME=VALUE", value_parser = environment_variable, hide_short_help = true)]
    #[arg(long_help = format!(
        "Environment variable of your node\n\nThe value may have placeholders, as in --node-args: \
         'TIMEOUT={{batch_timeout_ms}}'. Repeatable. The value is neither stored nor printed if the name {}.",
        bench_evidence::options::secrets::RULE
    ))]
    pub node_env: Vec<(String, String)>,
}

/// The flag `--batcher`.
#[derive(Clone, Copy, Debug, Args)]
pub struct BatcherArgs {
    /// Batch the node's messages from outside
    ///
    /// A proxy in front of each node collects the node's outgoing messages, and sends each peer one batch per
    /// --batch-timeout. This shows what batching would gain. The node itself is unchanged, and is not given the
    /// timeout.
    #[arg(long, hide_short_help = true)]
    pub batcher: bool,
}

fn words(text: &str) -> Result<String, &'static str> {
    shlex::split(text)
        .map(|_| text.to_owned())
        .ok_or("a quote is not closed")
}

/// Parses a value of `--node-env`, and hides it if it is a secret.
pub fn environment_variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = variable(text)?;
    let value = secrets::keep_typed(&name, &value);
    Ok((name, value))
}

pub(super) fn variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text
        .split_once('=')
        .filter(|(name, _)| !name.is_empty())
        .ok_or("write NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// The flags `-q` and `-v`.
#[derive(Clone, Copy, Debug, Args)]
pub struct VerbosityArgs {
    /// Hide the progress and the notes
    #[arg(short, long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Print all details
    #[arg(short, long)]
    pub verbose: bool,
}

/// The flags that choose between real time and simulated time.
#[derive(Clone, Copy, Debug, Args)]
pub struct ClockArgs {
    /// maelstrom, simulated, embedded (real time), auto
    #[arg(long, value_parser = one_of(&ENGINES), ignore_case = true, hide_possible_values = true)]
    engine: Option<EngineChoice>,
    /// Run the nodes in real time, as --engine embedded does
    #[arg(long, conflicts_with = "engine", hide_short_help = true)]
    pub real_time: bool,
}

/// A value of `--engine`. `None` means `auto`.
pub type EngineChoice = Option<EngineKind>;

const ENGINES: [(&str, EngineChoice); 4] = [
    ("auto", None),
    ("maelstrom", Some(EngineKind::Maelstrom)),
    ("embedded", Some(EngineKind::Embedded)),
    ("simulated", Some(EngineKind::Simulated)),
];

impl ClockArgs {
    /// Returns the choice of either flag, or `None` if neither is given.
    pub fn engine(self) -> Option<EngineChoice> {
        if self.real_time {
            Some(Some(EngineKind::Embedded))
        } else {
            self.engine
        }
    }
}

/// The flags for limits of the user's own.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct OwnLimitArgs {
    /// Limit on messages between nodes per operation
    #[arg(long, value_name = "N", value_parser = messages)]
    max_msgs_per_op: Option<f64>,
    /// Limit on the median stable latency
    #[arg(long, value_name = "TIME", value_parser = latency, hide_short_help = true)]
    max_median: Option<Duration>,
    /// Limit on the max latency
    ///
    /// That is the longest time after a broadcast's acknowledgement at which a read lacked its value.
    #[arg(long, value_name = "TIME", value_parser = latency)]
    max_latency: Option<Duration>,
}

impl OwnLimitArgs {
    pub const fn limits(self) -> RunLimits {
        RunLimits {
            msgs_per_op: self.max_msgs_per_op,
            median: self.max_median,
            max: self.max_latency,
        }
    }
}

fn latency(text: &str) -> Result<Duration, String> {
    positive(text, DefaultUnit::Milliseconds)
}

fn messages(text: &str) -> Result<f64, String> {
    let number = text
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "give msgs/op as a number above 0, such as 20".to_owned())
}

/// The `--build` flag.
#[derive(Clone, Debug, Args)]
pub struct BuildArgs {
    /// A shell command to run first, such as 'go build -o my-node .'
    #[arg(
        id = "build",
        long = "build",
        value_name = "COMMAND",
        hide_short_help = true
    )]
    pub command: Option<String>,
}

impl BuildArgs {
    /// Runs the command, if there is one, with `sh`. Reports on stderr unless `is_quiet`.
    ///
    /// # Errors
    /// If the command fails. The error includes its output.
    pub fn run(&self, is_quiet: bool) -> anyhow::Result<()> {
        let Some(command) = self
            .command
            .as_ref()
            .filter(|command| !command.trim().is_empty())
        else {
            return Ok(());
        };
        if !is_quiet {
            errln!("building: {command}");
        }
        let started = Instant::now();
        // Redirect stderr to stdout to preserve the order of the lines.
        let mut shell = bench_runner::program::build_shell(&format!("{{ {command}\n}} 2>&1"));
        shell.stdin(Stdio::null());
        let output = shell.output().context("--build: cannot start sh")?;
        if !output.status.success() {
            bail!(
                "--build failed ({}), so nothing was measured: {command}\n{}",
                output.status,
                String::from_utf8_lossy(&output.stdout).trim_end()
            );
        }
        if !is_quiet {
            errln!("built in {:.1} s", started.elapsed().as_secs_f64());
        }
        Ok(())
    }
}

/// The flags that take the node from its source code.
#[derive(Clone, Debug, Default, Args)]
pub struct SourceArgs {
    /// Your node's source: a folder or its main file
    ///
    /// Go and Rust are built, and scripts are run as they are. For other compiled languages, add --build and --bin.
    /// Your files are never changed.
    #[arg(long, value_name = "PATH")]
    pub source: Option<PathBuf>,
    /// Constant with the timeout: FILE:LINE or NAME
    ///
    /// By default, bench-cli finds the constant by changing each duration in your code and measuring the effect. To
    /// name the constant of a --param, write fanout=FANOUT. Add :COLUMN if a line has several constants, and :ms or
    /// :s if the unit is
    /// unknown. Repeatable.
    #[arg(long, value_name = "CONSTANT")]
    pub vary: Vec<Vary>,
}

/// Returns a clap parser that maps each of the given names to its value.
pub fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [(&'static str, T)],
) -> impl TypedValueParser<Value = T> {
    // Ignore case here: clap has already rejected a wrong case unless the flag allows it.
    let named = |name: &str| all.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
    let value = move |name: String| named(&name).expect("clap refuses other names").1;
    PossibleValuesParser::new(all.iter().map(|(name, _)| *name)).map(value)
}
