//! `bench-cli test`: runs a node as `maelstrom test` does, with its flags, files and exit statuses.
//!
//! [`TestSuite::run`](bench_test::suite::TestSuite::run) does the work. `brief` prints its report for a terminal,
//! `text` for a pipe, and `formats` for programs.

mod brief;
pub(super) mod ending;
mod formats;
mod table;
pub(super) mod text;

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Once;

use bench_evidence::options::node::NodeCommand;
use bench_evidence::{errln, out};
use bench_runner::process::orphans;
use bench_runner::runner::probe;
use bench_test::flags::test_args::{EarlyExit, TestFormat, TestInvocation};
use bench_test::suite::roster::Roster;

use super::flags::cargo_workspace;
use super::{STORE, container};

/// Runs the command with the arguments that follow its name.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.collect();
    ExitCode::from(match prepare(&arguments) {
        Ok((invocation, roster)) => run(invocation, &roster),
        Err(exit) => {
            let is_error = exit.status != 0;
            match TestFormat::typed(&arguments) {
                Some(TestFormat::Json) if is_error => {
                    formats::print_early_exit(&exit, formats::json_of_early_exit)
                }
                Some(TestFormat::Junit) if is_error => {
                    formats::print_early_exit(&exit, formats::junit_of_early_exit)
                }
                // Maelstrom prints errors on stdout, too.
                _ => out!("{}", exit.text),
            }
            exit.status
        }
    })
}

fn prepare(arguments: &[OsString]) -> Result<(TestInvocation, Roster), EarlyExit> {
    let prepared = TestInvocation::prepare(arguments)?;
    cargo_workspace::ensure_no_member(Path::new(STORE)).map_err(anyhow::Error::from)?;
    prepared.0.suite.ensure_room()?;
    Ok(prepared)
}

fn run(
    TestInvocation {
        suite,
        format,
        is_quiet,
        is_verbose,
        warnings,
    }: TestInvocation,
    roster: &Roster,
) -> u8 {
    // Skip this if a sweep started the test: the sweep has already checked the flags and killed any leftover
    // nodes.
    if !orphans::is_marked() {
        warnings
            .iter()
            .for_each(|warning| errln!("warning: {warning}"));
        orphans::end(Path::new("."))
            .iter()
            .for_each(|message| errln!("{message}"));
    }

    let report = match format {
        TestFormat::Text if is_quiet || !is_verbose && std::io::stdout().is_terminal() => {
            brief::run(suite, is_quiet)
        }
        TestFormat::Text => text::run(&suite, roster),
        TestFormat::Json => formats::run(suite, roster, formats::json_lines),
        TestFormat::Junit => formats::run(suite, roster, formats::junit),
    };
    if format == TestFormat::Text {
        table::print(roster, &report);
    }
    roster.exit_status(&report)
}

/// Calls `show` with a notice if address space randomisation makes runs irreproducible. The notice is shown
/// at most once per process.
fn with_address_notice(show: impl FnOnce(&str)) {
    static SHOWN: Once = Once::new();
    SHOWN.call_once(|| probe::address_notice().map_or((), show));
}

/// Returns the command that runs this test in a container, if that would help and it has not been shown yet.
fn container_advice(node: &NodeCommand) -> Option<String> {
    static SHOWN: Once = Once::new();
    let mut advice = None;
    SHOWN.call_once(|| advice = container::advice(&node.bin, node.source.as_ref()));
    advice
}
