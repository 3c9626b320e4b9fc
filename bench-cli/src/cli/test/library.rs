//! Tests of nodes in the tests of a Rust project.

use std::ffi::OsString;
use std::fmt;
use std::path::Path;

use bench_harness::checker::Validity;
use bench_test::options::usage::PROGRAM;
use bench_test::runner;
use bench_test::runner::{ExecutedRun, Repetition};
use tempfile::TempDir;

use super::{EarlyExit, PlannedTest, command, explained, repeat_advice, write_page};

/// Tests a node as `bench-cli test` does with these flags, for use in a Rust project's own tests.
///
/// ```no_run
/// // In tests/node.rs of a project with a program `my-node`, give env!("CARGO_BIN_EXE_my-node").
/// bench_cli::test_node("target/debug/my-node", "-w echo --node-count 1 --time-limit 2").unwrap();
/// bench_cli::test_node("target/debug/my-node", "--challenge 3b --time-limit 5").unwrap();
/// ```
///
/// # Errors
/// If a test is not valid, cannot be executed, or the flags are wrong. The error explains the fault and names
/// the folder with the files of the run.
pub fn test_node(bin: impl AsRef<Path>, flags: &str) -> Result<(), NodeFailure> {
    // Without optimization, replies that nest deep need more stack than a test has.
    let (bin, large) = (bin.as_ref(), std::thread::Builder::new().stack_size(16 << 20));
    std::thread::scope(|scope| {
        let test = large.spawn_scoped(scope, || test_program(bin, flags));
        let test = test.map_err(|error| NodeFailure(error.to_string()))?;
        test.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn test_program(bin: &Path, flags: &str) -> Result<(), NodeFailure> {
    let own = flags.split_whitespace().map(OsString::from);
    let arguments: Vec<OsString> = ["--bin".into(), bin.into()].into_iter().chain(own).collect();
    let refused = |refusal: EarlyExit| NodeFailure(refusal.text);
    for mut spec in super::tests(&arguments).map_err(refused)?.iter().flat_map(PlannedTest::runs) {
        let folder = tempfile::tempdir().map_err(|error| NodeFailure(error.to_string()))?;
        spec.directory = folder.path().to_owned();
        spec.verbosity.silent = true;
        let run = runner::execute(&spec, &mut |_| ());
        let problem = match &run.result {
            Ok(finished) if finished.validity == Validity::Valid => continue,
            Ok(finished) => {
                let page = match write_page(&run.spec, finished) {
                    Ok(path) => format!("Message by message: {}", path.display()),
                    Err(error) => error.to_string(),
                };
                format!("{}\n\n{page}", explained(&run.spec, finished))
            }
            Err(error) => error.to_string(),
        };
        return Err(NodeFailure::of_run(&problem, &run, folder));
    }
    Ok(())
}

/// Why a node does not pass a test, in words.
#[derive(thiserror::Error)]
#[error("{0}")]
pub struct NodeFailure(pub(in crate::cli) String);

impl NodeFailure {
    /// The problem of a run, with the command that repeats it. Keeps the folder with its files.
    pub(in crate::cli) fn of_run(problem: &str, run: &ExecutedRun, folder: TempDir) -> NodeFailure {
        let fallback =
            run.fallback.as_ref().map(|reason| format!("Nodes ran in real time, since {reason}\n"));
        let command = command(&run.spec, PROGRAM);
        let advice = match run.check_repetition() {
            Repetition::Exact => format!("To repeat it: {command}"),
            other => repeat_advice(other, &command),
        };
        let (fallback, problem, folder) = (fallback.unwrap_or_default(), problem.trim(), folder.keep());
        NodeFailure(format!("{fallback}{problem}\n{advice}\nThe files of the run: {}", folder.display()))
    }
}

/// As its text, so that a failed test shows whole lines.
impl fmt::Debug for NodeFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{self}")
    }
}
