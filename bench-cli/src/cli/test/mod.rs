//! `bench-cli test`: runs a node as `maelstrom test` does, with its flags, files and exit statuses.
//!
//! [`TestPlan::run`](bench_test::plan::TestPlan::run) does the work. `text` and `formats` print its report.

mod formats;
pub(super) mod text;

use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Once;

use bench_test::options::test_args::{EarlyExit, Invocation, TestFormat};
use bench_test::out;
use bench_test::runner::probe;
#[doc(hidden)]
pub use bench_test::{NodeFailure, test_node};

/// Runs the command with the arguments that follow its name.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    ExitCode::from(match Invocation::parse(&arguments.collect::<Vec<_>>()) {
        Ok(Invocation { plan, format: TestFormat::Text }) => text::run(&plan),
        Ok(Invocation { plan, format: TestFormat::Json }) => formats::run(plan, formats::json_lines),
        Ok(Invocation { plan, format: TestFormat::Junit }) => formats::run(plan, formats::junit),
        Err(EarlyExit { text, status }) => {
            // Maelstrom prints errors on stdout, too.
            out!("{text}");
            status
        }
    })
}

/// Calls `show` if address randomisation keeps runs from repeating, at most once per process.
fn with_address_notice(show: impl FnOnce(&str)) {
    static SHOWN: Once = Once::new();
    SHOWN.call_once(|| probe::address_notice().map_or((), show));
}
