//! The command line: flags in, exit status out.
//!
//! Each command has the module of its name; `help`, `man` and `completions` are in `manual`. They share:
//!
//! | module | what it is |
//! |---|---|
//! | `flags` | flags of several commands, and the specs and options that they make |
//! | `gate` | `--fail-if`, and how a pass, a failure or a doubt is printed and exits |
//! | `output` | progress, tables, files, and commands to paste |
//! | `container` | the command that gives simulated time to a Mac |
//! | `usage`, `signals` | errors in a command line; Ctrl-C |

mod check;
mod compare;
mod confirm;
mod container;
mod doctor;
mod flags;
mod gate;
mod import;
mod input_files;
mod latest;
mod manual;
mod merge;
mod output;
mod parity;
mod plot;
mod serve;
mod signals;
mod simulate;
mod soak;
mod sweep;
mod sweeps;
mod test;
mod tune;
mod usage;

use std::io;
use std::process::ExitCode;

use bench_evidence::errln;
use bench_evidence::output::terminal;
use bench_runner::process::guard::Guard;
use bench_runner::process::{guard, init, traced};
use bench_sweep::engine::programs;
use bench_sweep::engine::programs::NODE_COMMAND;
use bench_test::flags::test_args::{BAD_ARGUMENTS_STATUS, HELP_WIDTH};
use bench_test::suite::CRASHED_STATUS;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use self::output::invocation;

/// The folder in which tests store their runs.
const STORE: &str = "store";

/// Sweep the batch timeout of a Maelstrom node, write a CSV, and plot a linear fit of its latency
#[derive(Debug, Parser)]
#[command(version, max_term_width = HELP_WIDTH, args_override_self = true, disable_help_subcommand = true)]
#[command(after_help = "Examples:
  bench-cli sweep --batch-timeout 400,600,800 --name grid
  bench-cli plot results/grid -o fit.png
  bench-cli sweep --source . --challenge 3e
  bench-cli test --challenge 3b --bin ./my-node
  bench-cli soak --bin ./my-node -w kafka    # search for the run that breaks it

Also: confirm, merge, parity, simulate, node, completions, man. \
`bench-cli help` describes all commands.")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Sweep(Box<sweep::SweepArgs>),
    Plot(Box<plot::PlotArgs>),
    /// Test a node as Maelstrom does, and explain what went wrong
    #[command(disable_help_flag = true)]
    Test,
    Soak(Box<soak::SoakArgs>),
    Check(check::CheckCommand),
    Doctor(Box<doctor::DoctorArgs>),
    Tune(Box<tune::TuneArgs>),
    Compare(compare::CompareArgs),
    Import(import::ImportArgs),
    Serve(serve::ServeArgs),
    #[command(hide = true)]
    Confirm(confirm::ConfirmArgs),
    #[command(hide = true)]
    Merge(merge::MergeArgs),
    #[command(hide = true)]
    Parity(parity::ParityArgs),
    #[command(hide = true)]
    Simulate(Box<simulate::SimulateArgs>),
    /// Run the bundled broadcast node
    #[command(hide = true, disable_help_flag = true)]
    Node,
    #[command(hide = true)]
    Completions(manual::CompletionsArgs),
    #[command(hide = true)]
    Man(manual::ManArgs),
    /// Describe all commands, or one
    #[command(hide = true)]
    Help {
        /// A command [default: a list of all]
        command: Option<String>,
    },
}

/// Runs the command line and prints any error. The exit status is 0 on success, 1 on failure, 2 for a usage
/// error and 130 after an interrupt. `test` and `check` use Maelstrom's exit statuses instead.
pub fn run() -> ExitCode {
    bench_test::flags::refusal::know_commands(manual::command);
    // This dispatches `test` and `node`, which parse their own flags.
    if let Some(status) = run_as_child() {
        return status;
    }
    invocation::register();
    usage::warn_of_dashes(manual::flags);
    let cli = match parse_arguments() {
        Ok(cli) => cli,
        Err(error) if error.use_stderr() => usage::with_tip(error).exit(),
        Err(help) => {
            let printed = help.print().or_else(|error| {
                (error.kind() == io::ErrorKind::BrokenPipe)
                    .then_some(())
                    .ok_or(error)
            });
            return with_output(printed, ExitCode::SUCCESS, ExitCode::FAILURE);
        }
    };
    usage::warn_of_overridden(manual::command);
    let result = match cli.command {
        Command::Test | Command::Node => unreachable!("run_as_child has executed it"),
        Command::Check(args) => args.run(),
        Command::Doctor(args) => guarded(|| doctor::run(&args)),
        Command::Sweep(args) => guarded(|| sweep::run(&args)).map_err(usage::explain_stored_sweep),
        Command::Tune(args) => guarded(|| tune::run(&args)),
        Command::Compare(args) => compare::run(&args),
        Command::Plot(args) => plot::run(&args),
        Command::Import(args) => import::run(&args),
        Command::Soak(args) => with_builds(|| soak::run(&args)),
        Command::Serve(args) => serve::run(&args),
        Command::Confirm(args) => guarded(|| confirm::run(&args)),
        Command::Merge(args) => merge::run(&args),
        Command::Parity(args) => guarded(|| parity::run(&args)),
        Command::Simulate(args) => simulate::run(&args),
        Command::Completions(args) => manual::completions(&args),
        Command::Man(args) => manual::man(&args),
        Command::Help { command } => manual::help(command.as_deref()),
    };
    match result {
        Ok(status) => with_output(terminal::finish_stdout(), status, ExitCode::FAILURE),
        Err(error) if usage::is_interruption(&error) => {
            errln!("interrupted");
            usage::exit_status(&error)
        }
        Err(error) => {
            let error = bench_source::NeedsBuild::explain(error, &invocation::typed());
            errln!("error: {error:#}");
            usage::exit_status(&error)
        }
    }
}

/// Parses the command line, and tells the terminal whether it has `--quiet`.
fn parse_arguments() -> Result<Cli, clap::Error> {
    let matches = Cli::command().try_get_matches_from(usage::arguments())?;
    if let Some((_, flags)) = matches.subcommand() {
        terminal::set_quiet(matches!(flags.try_get_one("quiet"), Ok(Some(true))));
    }
    Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut Cli::command()))
}

/// Parses a command line, which begins with the program, and runs nothing.
#[doc(hidden)]
pub fn try_parse(words: &[String]) -> Result<(), clap::Error> {
    let words = usage::with_source_flag(words.iter().map(Into::into).collect());
    manual::program().try_get_matches_from(words).map(drop)
}

/// Reports output that could not be `written`, and then returns `failure` in place of a successful `status`.
fn with_output(written: io::Result<()>, status: ExitCode, failure: ExitCode) -> ExitCode {
    let Err(error) = written else { return status };
    errln!("error: cannot write to stdout: {error}");
    if status == ExitCode::SUCCESS {
        failure
    } else {
        status
    }
}

/// Handles the invocations by which a sweep starts its own executable: as a node, as the runner (`test`), or as
/// the guard that kills leftover nodes. Returns `None` for any other command line.
///
/// A sweep re-executes the current program only if the program has called this function. A program that uses
/// this library should call it first in `main`, and exit with the returned status if there is one:
///
/// ```standalone_crate
/// use std::process::ExitCode;
/// use std::time::Duration;
///
/// use bench_cli::sweep::{self, EngineKind, Options, StrategyKind, SweepSpec};
///
/// fn main() -> anyhow::Result<ExitCode> {
///     if let Some(status) = bench_cli::cli::run_as_child() {
///         return Ok(status);
///     }
///     let timeout = Duration::from_millis(50);
///     let mut spec = SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &[timeout]);
///     spec.grid.repetitions = 1;
///     for (setting, value) in [("node_count", "2"), ("time_limit", "1s"), ("recovery", "2s")] {
///         spec.grid.give(setting, value)?;
///     }
///     let folder = tempfile::tempdir()?;
///     let result = sweep::run(&spec, &Options::new(folder.path())?, &mut ())?;
///     assert!(result.records[0].is_ok());
///     Ok(ExitCode::SUCCESS)
/// }
/// ```
pub fn run_as_child() -> Option<ExitCode> {
    programs::declare_startable();
    let mut arguments = usage::arguments().into_iter().skip(1);
    let command = arguments.next()?;
    if command == NODE_COMMAND {
        // Start the node before any other setup, such as logging, because each run starts many nodes.
        return Some(node::command::main(
            std::iter::once(command).chain(arguments),
        ));
    }
    crate::logging::start();
    if let Some(status) = init::run() {
        return Some(status);
    }
    if let Err(error) = traced::ensure_valid_environment() {
        errln!("error: {error}");
        return Some(ExitCode::from(if command == "test" {
            BAD_ARGUMENTS_STATUS
        } else {
            usage::WRONG_USAGE
        }));
    }
    // `test` parses its own arguments as Maelstrom does, including `--`, so they must bypass clap.
    if command == "test" {
        invocation::register();
        usage::warn_of_dashes(manual::flags);
        usage::warn_of_overridden(manual::command);
        let status = guarded(|| test::main(arguments));
        // Status 1 would say that the node is invalid.
        return Some(with_output(
            terminal::finish_stdout(),
            status,
            ExitCode::from(CRASHED_STATUS),
        ));
    }
    (command == guard::COMMAND).then(|| {
        guard::main();
        ExitCode::SUCCESS
    })
}

/// Runs `work` with a guard process, which kills the nodes if this process gets SIGKILL.
fn guarded<T>(work: impl FnOnce() -> T) -> T {
    let guard = std::env::current_exe().and_then(|program| Guard::start(&program));
    if let Err(error) = &guard {
        errln!(
            "warning: cannot start a guard ({error}); if bench-cli is killed, nodes may be left running"
        );
    }
    with_builds(work)
}

/// Runs `work`, and then removes what `--source` has built for it.
fn with_builds<T>(work: impl FnOnce() -> T) -> T {
    let result = work();
    bench_source::clean_up();
    result
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use bench_test::flags::refusal::{self, SIBLINGS};
    use clap::error::ErrorKind;

    use super::*;

    /// The flags that each of the five commands accepts, besides the settings.
    const SHARED: &str = "--bin --node-args --node-env --batch-timeout --param --build --challenge --runs --seed \
                          --engine --real-time -q -v --node-count --nemesis -w --time-limit";

    #[test]
    fn slow_a_flag_of_one_command_is_accepted_by_its_siblings_or_refused_with_a_reason() {
        refusal::know_commands(manual::command);
        let commands = SIBLINGS.map(|name| (name, manual::command(name).unwrap()));
        let mut flags: BTreeSet<String> = SHARED.split_whitespace().map(str::to_owned).collect();
        for arg in commands
            .iter()
            .flat_map(|(_, command)| command.get_arguments())
        {
            let names = arg
                .get_long()
                .into_iter()
                .chain(arg.get_all_aliases().unwrap_or_default());
            let names = names
                .map(|name| format!("--{name}"))
                .chain(arg.get_short().map(|c| format!("-{c}")));
            flags.extend(names.filter(|_| !arg.is_hide_set()));
        }
        assert!(flags.len() > 80, "{flags:?}");
        for (name, mut command) in commands {
            for flag in &flags {
                let Err(error) = command.try_get_matches_from_mut([name, flag]) else {
                    continue;
                };
                // Any other error is about the missing value or `--bin`.
                if error.kind() == ErrorKind::UnknownArgument {
                    assert!(
                        !SHARED.split_whitespace().any(|own| own == flag),
                        "{name} lacks {flag}"
                    );
                    let text = refusal::explained(&command, error).to_string();
                    let tips: Vec<&str> =
                        text.lines().filter(|line| line.contains("tip: ")).collect();
                    let is_reason = |tip: &str| {
                        tip.contains(&format!("tip: {name} calls it"))
                            || tip.contains(&format!("tip: {flag} is a flag of"))
                    };
                    std::assert_matches!(tips[..], [tip] if is_reason(tip),
                        "{name} {flag}: {text}"
                    );
                }
            }
        }
    }

    #[test]
    fn one_error_names_all_flags_that_a_command_refuses() {
        let words = [
            "soak",
            "--name",
            "a",
            "--seed",
            "1",
            "--max-latency=1s",
            "--",
            "--format",
        ]
        .map(str::to_owned);
        let command = manual::command("soak").unwrap();
        refusal::know_commands(manual::command);
        let error = refusal::explained(
            &command,
            command.clone().try_get_matches_from(&words).unwrap_err(),
        );
        let text = refusal::with_other_flags(&command, &words, error).to_string();
        assert!(
            text.contains("--max-latency is refused, too: --max-latency is a flag of test"),
            "{text}"
        );
        assert_eq!(text.matches("tip: ").count(), 2, "{text}");
    }

    #[test]
    fn no_error_advises_to_pass_a_flag_as_a_value() {
        for line in [
            "sweep --threshold",
            "tune --quite",
            "plot -q",
            "compare -v",
            "check --jobs",
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            let error = Cli::try_parse_from([&["bench-cli"], &words[..]].concat()).unwrap_err();
            let text = refusal::explained(&manual::command(words[0]).unwrap(), error).to_string();
            assert!(text.contains(words[1]) && !text.contains("'-- -"), "{text}");
        }
    }

    #[test]
    fn a_natural_guess_leads_to_the_right_word_and_spelling_only_to_a_near_one() {
        refusal::know_commands(manual::command);
        for (line, right, wrong) in [
            ("sweep --timeout", "--batch-timeout", "--drop-timeout"),
            ("sweep --repeat", "--runs", "--real-time"),
            ("sweep --duration", "--time-limit", "--duplication"),
            ("sweep --export-csv", "sweep.csv", "--x'"),
            ("sweep --nodes", "--node-count", "--noise"),
            ("sweep --y", "a flag of plot", "--dry-run"),
            ("sweep --sead", "--seed", "no such"),
            ("sweep --reason", "no such flag", "similar"),
            ("plot --xlim", "--x-range", "--limit"),
            ("plot --logx", "--log-x", "no such"),
            ("run", "bench-cli sweep", "tune"),
            ("swep", "'sweep'", "serve"),
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            let error = Cli::try_parse_from([&["bench-cli"], &words[..]].concat()).unwrap_err();
            let text = match manual::command(words[0]) {
                Some(command) => refusal::explained(&command, error),
                None => refusal::of_command(words[0], error),
            }
            .to_string();
            assert!(
                text.contains(right) && !text.contains(wrong),
                "{line}: {text}"
            );
        }
        assert!(Cli::try_parse_from(["bench-cli", "sweep", "-r", "5", "-j", "2"]).is_ok());
    }

    /// clap wraps longer lines, and a wrapped command cannot be pasted into a shell.
    #[test]
    fn examples_fit_a_terminal() {
        let mut examples = 0;
        for command in Cli::command().get_subcommands() {
            let texts = [command.get_after_help(), command.get_after_long_help()]
                .into_iter()
                .flatten();
            let text = texts.map(|text| format!("{text}\n")).collect::<String>();
            for example in text.lines().filter(|line| line.starts_with("  ")) {
                assert!(example.chars().count() <= 80, "{example}");
                examples += 1;
            }
        }
        assert!(examples > 25, "{examples}");
    }
}
