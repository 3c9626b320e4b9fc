//! `bench-cli help`, `completions` and `man`: all made from the flags themselves.

use std::process::ExitCode;

use anyhow::Context as _;
use bench_test::options::usage::{PROGRAM, UsageError};
use bench_test::output::terminal;
use clap::{Args, CommandFactory as _};
use clap_complete::Shell;

use super::Cli;
use super::output::invocation;

/// Print shell completions
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  source <(bench-cli completions bash)    # in ~/.bashrc
  bench-cli completions zsh > ~/.zfunc/_bench-cli
  bench-cli completions fish > ~/.config/fish/completions/bench-cli.fish")]
pub struct CompletionsArgs {
    /// The shell
    shell: Shell,
}

/// Prints the completions of a shell.
///
/// # Errors
/// If they cannot be printed.
pub fn completions(args: &CompletionsArgs) -> anyhow::Result<ExitCode> {
    let mut text = Vec::new();
    clap_complete::generate(args.shell, &mut program(), PROGRAM, &mut text);
    // For bash, clap_complete gives a command of a program with a hyphen two names (clap-rs/clap#6421).
    print(&String::from_utf8(text)?.replace("bench__subcmd__cli", "bench__cli"))
}

/// Prints the manual page of this program, or of its command `name`.
///
/// # Errors
/// If there is no such command or nothing can be printed.
pub fn man(name: Option<&str>) -> anyhow::Result<ExitCode> {
    let mut text = Vec::new();
    clap_mangen::Man::new(described(name)?).render(&mut text).context("cannot write the page")?;
    // How to print a page works where none is installed, too.
    let command = |line: &str| {
        let name = line.strip_prefix("bench\\-cli\\-").and_then(|line| line.strip_suffix("(1)"));
        name.map_or_else(|| line.to_owned(), |name| format!("bench\\-cli man {name}")) + "\n"
    };
    print(&String::from_utf8(text)?.lines().map(command).collect::<String>())
}

/// Prints the list of all commands, or all about the command `name`.
///
/// # Errors
/// If there is no such command or nothing can be printed.
pub fn help(name: Option<&str>) -> anyhow::Result<ExitCode> {
    print(&described(name)?.render_long_help().to_string())
}

/// This program with all its commands, or the command `name`.
fn described(name: Option<&str>) -> anyhow::Result<clap::Command> {
    let mut program = program();
    program.build();
    let Some(name) = name else { return Ok(program) };
    let command = program.find_subcommand(name).cloned();
    let unknown = || format!("there is no command {name:?}; {} help lists them", invocation::program());
    command.ok_or_else(|| UsageError::new(unknown()).into())
}

/// The command line with the commands that the overview leaves out, and with the flags of `test` and `node`,
/// which have parsers of their own.
fn program() -> clap::Command {
    let own_parser = |command: &clap::Command| match command.get_name() {
        "test" => Some(bench_test::options::test_args::TestArgs::command().name("test")),
        "node" => Some(node::command::command().name("node")),
        _ => None,
    };
    Cli::command().after_help("`bench-cli help COMMAND` says all about a command.").mut_subcommands(
        |command| {
            let Some(own) = own_parser(&command) else { return command.hide(false) };
            // Lists have the short description of the command, and its own page the long one.
            let long = own.get_long_about().or(own.get_about()).cloned().unwrap_or_default();
            own.long_about(long)
                .about(command.get_about().cloned().unwrap_or_default())
                .display_order(command.get_display_order())
        },
    )
}

/// The long flags of a command, without dashes.
pub(super) fn flags(command: &str) -> Vec<String> {
    let program = program();
    let flags = program.find_subcommand(command).into_iter().flat_map(clap::Command::get_arguments);
    flags.filter_map(|flag| flag.get_long().map(str::to_owned)).collect()
}

fn print(text: &str) -> anyhow::Result<ExitCode> {
    terminal::write_to_stdout(text.as_bytes()).context("cannot print it")?;
    Ok(ExitCode::SUCCESS)
}
