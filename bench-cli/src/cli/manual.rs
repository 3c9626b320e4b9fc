//! `bench-cli help`, `completions` and `man`, all generated from the clap definitions.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::usage::{PROGRAM, UsageError};
use bench_evidence::output::terminal;
use clap::{Args, CommandFactory as _};
use clap_complete::Shell;

use super::Cli;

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

/// Prints the completion script for a shell.
pub fn completions(args: &CompletionsArgs) -> anyhow::Result<ExitCode> {
    let mut text = Vec::new();
    clap_complete::generate(args.shell, &mut program(), PROGRAM, &mut text);
    // clap_complete's bash script names subcommands inconsistently if the program's name has a hyphen
    // (clap-rs/clap#6421).
    print(&String::from_utf8(text)?.replace("bench__subcmd__cli", "bench__cli"))
}

/// Print a manual page, or write all of them
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli man sweep > sweep.1 && man ./sweep.1
  bench-cli man --out ~/.local/share/man/man1")]
pub struct ManArgs {
    /// A command [default: all of bench-cli]
    command: Option<String>,
    /// Write the pages of bench-cli and of each command into this folder
    #[arg(long, value_name = "DIR", conflicts_with = "command")]
    out: Option<PathBuf>,
}

/// Prints one manual page, or writes all of them.
pub fn man(args: &ManArgs) -> anyhow::Result<ExitCode> {
    let Some(folder) = &args.out else {
        return print(&page(described(args.command.as_deref())?)?);
    };
    write_pages(folder).with_context(|| format!("cannot write to --out {}", folder.display()))?;
    Ok(ExitCode::SUCCESS)
}

fn write_pages(folder: &Path) -> anyhow::Result<()> {
    let program = described(None)?;
    fs::create_dir_all(folder)?;
    for command in program.get_subcommands() {
        fs::write(
            folder.join(format!("{PROGRAM}-{}.1", command.get_name())),
            page(command.clone())?,
        )?;
    }
    Ok(fs::write(
        folder.join(format!("{PROGRAM}.1")),
        page(program)?,
    )?)
}

fn page(command: clap::Command) -> anyhow::Result<String> {
    let mut text = Vec::new();
    clap_mangen::Man::new(command)
        .render(&mut text)
        .context("cannot write the page")?;
    Ok(String::from_utf8(text)?
        .lines()
        .map(|line| with_man_command(line) + "\n")
        .collect())
}

/// Refers to `bench-cli man NAME` instead of `bench-cli-NAME(1)`, which may not be installed.
fn with_man_command(line: &str) -> String {
    match line.strip_circumfix("bench\\-cli\\-", "(1)") {
        Some(name) => format!("bench\\-cli man {name}"),
        None => line.to_owned(),
    }
}

/// Prints the list of all subcommands, or the long help of the subcommand `name`.
pub fn help(name: Option<&str>) -> anyhow::Result<ExitCode> {
    print(&described(name)?.render_long_help().to_string())
}

/// Returns the definition of the subcommand `name`, or of the whole program for `None`.
fn described(name: Option<&str>) -> anyhow::Result<clap::Command> {
    let mut program = program();
    program.build();
    let Some(name) = name else { return Ok(program) };
    let command = program.find_subcommand(name).cloned();
    command.ok_or_else(|| {
        let help = CommandLine::new("help").render(Reader::User);
        UsageError::new(format!("there is no command {name:?}; {help} lists them")).into()
    })
}

/// Returns the full command-line definition. It includes the hidden subcommands, and the flags of `test` and
/// `node`, which have separate parsers.
pub(super) fn program() -> clap::Command {
    Cli::command()
        .after_help("`bench-cli help COMMAND` shows the full help of a command.")
        .mut_subcommands(|command| {
            let Some(own) = own_parser(&command) else {
                return command.hide(false);
            };
            // The list of subcommands shows the short description; the subcommand's own page, the long one.
            let long = own
                .get_long_about()
                .or(own.get_about())
                .cloned()
                .unwrap_or_default();
            own.long_about(long)
                .about(command.get_about().cloned().unwrap_or_default())
                .display_order(command.get_display_order())
        })
}

/// Returns the parser of a subcommand that reads its arguments itself.
fn own_parser(command: &clap::Command) -> Option<clap::Command> {
    match command.get_name() {
        "test" => Some(bench_test::flags::test_args::TestArgs::command().name("test")),
        "node" => Some(node::command::command().name("node")),
        _ => None,
    }
}

/// Returns the clap definition of a subcommand. For `test`, the other subcommands are not built, which saves
/// time because a sweep starts `test` for every run.
pub(super) fn command(name: &str) -> Option<clap::Command> {
    match name {
        "test" => Some(bench_test::flags::test_args::TestArgs::command()),
        _ => Cli::command().find_subcommand(name).cloned(),
    }
}

/// Returns the long flags of a subcommand, without the leading dashes.
pub(super) fn flags(command: &str) -> Vec<String> {
    let program = program();
    let flags = program
        .find_subcommand(command)
        .into_iter()
        .flat_map(clap::Command::get_arguments);
    flags
        .filter_map(|flag| flag.get_long().map(str::to_owned))
        .collect()
}

fn print(text: &str) -> anyhow::Result<ExitCode> {
    terminal::write_to_stdout(text.as_bytes()).context("cannot print it")?;
    Ok(ExitCode::SUCCESS)
}
