//! The node's command line, shared by its own binary and `bench-cli node`. Parses the flags and starts the
//! [`runtime`].

use std::env;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, ValueEnum};

#[cfg(unix)]
use crate::batcher::relay::run as run_batcher;
use crate::storage::Disk;
use crate::{Config, StrategyKind, Target, runtime};

const EXAMPLES: &str = include_str!("examples.txt");
const BATCH_TIMEOUT_VARIABLE: &str = "BATCH_TIMEOUT_MS";

/// A broadcast node for Maelstrom that sends values to other nodes in batches.
/// Reads messages from stdin and writes messages to stdout, one JSON object per line.
#[derive(Parser)]
#[command(version, after_help = EXAMPLES)]
struct Args {
    /// How long values are collected before they are sent to other nodes, for example 300ms or 1.5s; 0s sends
    /// at once [default: 300ms]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    batch_timeout: Option<Duration>,

    /// How values spread
    #[arg(long, value_enum, ignore_case = true, env = "STRATEGY", hide_env = true, default_value_t = Strategy::Hub)]
    strategy: Strategy,

    /// With --strategy auto: the most messages between nodes for each client operation; latency is minimised
    #[arg(long, value_name = "M", value_parser = parse_thousandths, conflicts_with = "target_latency")]
    #[arg(env = "TARGET_MSGS_PER_OP", hide_env = true)]
    target_msgs_per_op: Option<u32>,

    /// With --strategy auto: the longest time until every node has a value, for example 600ms; messages are
    /// minimised
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, env = "TARGET_LATENCY", hide_env = true)]
    target_latency: Option<Duration>,
    /// A directory for the node's log, so that a killed node loses nothing that it acknowledged. All nodes of
    /// a cluster may share it; two clusters must not
    #[arg(long, value_name = "DIR", env = "DATA_DIR", hide_env = true)]
    data_dir: Option<PathBuf>,
    /// Wait for the disk at each write to the log, so that nothing is lost in a power failure either
    #[arg(long, requires = "data_dir")]
    fsync: bool,

    /// Run another node, PROGRAM, and send what it writes to each peer as one message for each --batch-timeout
    #[arg(long, requires = "program")]
    batcher: bool,
    /// With --batcher: the node's program and its arguments
    #[arg(requires = "batcher", trailing_var_arg = true)]
    program: Vec<OsString>,
}

/// Returns the command-line definition, for help and shell completions.
pub fn command() -> clap::Command {
    Args::command()
}

/// Lists the environment variables that configure the node.
pub fn variables() -> Vec<String> {
    let command = Args::command();
    let of_flags = command.get_arguments().filter_map(clap::Arg::get_env);
    of_flags
        .map(|name| name.to_string_lossy().into_owned())
        .chain([BATCH_TIMEOUT_VARIABLE.to_owned()])
        .collect()
}

impl Args {
    /// Parses the flags, and the variables that stand for them. Behind a batcher, those belong to the other node.
    fn read(arguments: &[OsString]) -> Args {
        let mut command = Args::command();
        if arguments.iter().any(|argument| argument == "--batcher") {
            command = command.mut_args(|argument| argument.env(None));
        }
        Args::from_arg_matches(&command.get_matches_from(arguments))
            .unwrap_or_else(|error| error.exit())
    }

    fn strategy(&self) -> Result<StrategyKind, &'static str> {
        let most = self
            .target_msgs_per_op
            .map(|thousandths| Target::MsgsPerOp { thousandths });
        let target = most.or(self.target_latency.map(Target::Latency));
        match (self.strategy, target) {
            (Strategy::Auto, Some(target)) => Ok(StrategyKind::Auto(target)),
            (Strategy::Auto, None) => Err(
                "--strategy auto needs --target-msgs-per-op or --target-latency, such as --target-latency 600ms",
            ),
            (_, Some(_)) => Err("--target-msgs-per-op and --target-latency need --strategy auto"),
            (Strategy::Tree, None) => Ok(StrategyKind::Tree),
            (Strategy::Hub, None) => Ok(StrategyKind::Hub),
            (Strategy::Direct, None) => Ok(StrategyKind::Direct),
            (Strategy::Gossip, None) => Ok(StrategyKind::Gossip),
        }
    }
}

#[derive(Clone, Copy, ValueEnum)]
enum Strategy {
    /// The baseline, a tutorial's protocol: up to a leader and down a tree, every message acknowledged
    Tree,
    /// To one hub, and from there to all others: fewest messages
    Hub,
    /// From each node to all others: one hop, but many messages
    Direct,
    /// From neighbour to neighbour in Maelstrom's topology: a wait for each hop
    Gossip,
    /// Hub or direct, whichever meets a target best at the rate and the latency that the first node measures
    Auto,
}

/// Runs a node until stdin ends. `arguments` starts with the program's name. Invalid arguments exit the
/// process with status 2.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let args = Args::read(&arguments.into_iter().collect::<Vec<_>>());
    let batch_timeout = args
        .batch_timeout
        .or_else(|| match timeout_from_environment() {
            Ok(timeout) => timeout,
            Err(message) => Args::command()
                .error(ErrorKind::ValueValidation, message)
                .exit(),
        });
    let batch_timeout = batch_timeout.unwrap_or(Config::default().batch_timeout);
    if let [program, arguments @ ..] = &args.program[..] {
        return run_batcher(batch_timeout, program, arguments);
    }
    let config = Config {
        strategy: args.strategy().unwrap_or_else(|why| {
            Args::command()
                .error(ErrorKind::ArgumentConflict, why)
                .exit()
        }),
        batch_timeout,
    };
    let disk = args
        .data_dir
        .filter(|directory| !directory.as_os_str().is_empty())
        .map(|directory| Disk {
            directory,
            fsync: args.fsync,
        });
    match runtime::run(config, disk, io::stdin(), io::stdout().lock()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If stdout is closed, stderr may be closed too.
            let _ = writeln!(io::stderr(), "node: stdin or stdout failed: {error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(not(unix))]
fn run_batcher(_: Duration, _: &OsString, _: &[OsString]) -> ExitCode {
    Args::command()
        .error(ErrorKind::InvalidValue, "--batcher needs Linux or macOS")
        .exit()
}

/// Parses a duration with a unit. Zero needs none. Any other plain number is refused, because it could be
/// milliseconds or seconds.
fn parse_duration(text: &str) -> Result<Duration, String> {
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    if text.bytes().all(|byte| byte.is_ascii_digit()) && !text.is_empty() {
        return Err(format!("a unit is missing: write {text}ms or {text}s"));
    }
    crate::durations::parse(text)
        .ok_or_else(|| "not a duration; write for example 200ms or 1.5s".to_owned())
}

fn parse_thousandths(text: &str) -> Result<u32, String> {
    let thousandths = text.parse::<f64>().map_err(|error| error.to_string())? * 1000.0;
    if (1.0..=f64::from(u32::MAX)).contains(&thousandths) {
        Ok(thousandths.round() as u32)
    } else {
        Err("must be a number from 0.001 to 4000000".to_owned())
    }
}

fn timeout_from_environment() -> Result<Option<Duration>, String> {
    let Some(text) = env::var_os(BATCH_TIMEOUT_VARIABLE) else {
        return Ok(None);
    };
    let millis = text
        .to_str()
        .and_then(|text| text.trim().parse::<u32>().ok());
    millis.map(|millis| Some(Duration::from_millis(millis.into()))).ok_or_else(|| {
        format!(
            "the environment variable BATCH_TIMEOUT_MS is {text:?}, but must hold whole milliseconds, for \
             example 200"
        )
    })
}
