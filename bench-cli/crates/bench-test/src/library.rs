//! Testing a node from a Rust project's own tests.

use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};

use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_runner::runner::Reproducibility;
use clap::Parser;

use crate::flags::refusal;
use crate::flags::search_args::SearchArgs;
use crate::flags::test_args::{TestInvocation, ensure_complete};
use crate::search::{Exploration, SearchAnswer};
use crate::suite::{Keep, RunReport, TestSuite};

/// The stack size in bytes. In a debug build, deeply nested replies would overflow a test thread's stack.
const STACK_BYTES: usize = 16 << 20;

/// Tests a node as `bench-cli test` does with these flags, with the same verdict.
///
/// ```no_run
/// // In tests/node.rs of a project with a binary `my-node`, pass env!("CARGO_BIN_EXE_my-node").
/// bench_test::test_node("target/debug/my-node", "-w echo --node-count 1 --time-limit 2").unwrap();
/// bench_test::test_node("target/debug/my-node", "--challenge 3b --time-limit 5").unwrap();
/// ```
///
/// # Errors
/// If the command would exit with a status other than 0. The error explains the failure, and names the folder
/// with the files of the run.
pub fn test_node(bin: impl AsRef<Path>, flags: &str) -> Result<(), NodeFailure> {
    let invocation =
        TestInvocation::prepare(&arguments(bin.as_ref(), flags)).and_then(ensure_complete);
    let TestInvocation {
        suite, warnings, ..
    } = invocation.map_err(|exit| NodeFailure(exit.text))?;
    warnings
        .iter()
        .for_each(|warning| errln!("warning: {warning}"));
    run_suite(suite)
}

/// Searches for a run that breaks a node, as `bench-cli soak` does with these flags. `--seed` selects the
/// runs, and `--runs` sets their number.
///
/// ```no_run
/// bench_test::search_node("target/debug/my-node", "-w kafka --runs 50").unwrap();
/// ```
///
/// # Errors
/// If a run fails, the search is undecided, the flags are wrong, or a signal ends the search. The error explains the
/// failure, and has the command that repeats the smallest failing run.
pub fn search_node(bin: impl AsRef<Path>, flags: &str) -> Result<(), NodeFailure> {
    #[derive(Parser)]
    #[command(args_override_self = true, no_binary_name = true, name = "soak")]
    struct Flags {
        #[command(flatten)]
        args: SearchArgs,
    }
    let bin = bin.as_ref();
    let flags = Flags::try_parse_from(arguments(bin, flags)).map_err(|error| {
        NodeFailure::new(refusal::explained(
            &<Flags as clap::CommandFactory>::command(),
            error,
        ))
    })?;
    flags.args.prepare().map_err(NodeFailure::new)?;
    let explorer = flags.args.explorer(bin).map_err(NodeFailure::new)?;
    let search = &explorer.search;
    flags
        .args
        .warnings(search)
        .iter()
        .for_each(|warning| errln!("warning: {warning}"));
    let folder = tempfile::tempdir().map_err(NodeFailure::new)?;
    let Exploration {
        ledger,
        first,
        found,
        signal,
        ..
    } = explorer
        .run(folder.path(), &mut |_| ())
        .map_err(NodeFailure::new)?;
    if let Some((first, found)) = first.zip(found) {
        if first.has_recurred == Some(true) {
            run_suite(search.suite(&found.smallest, Path::new(".")))?;
        }
        return Err(NodeFailure::from_run(&first.report, folder.keep()));
    }
    match ledger.answer() {
        _ if signal.is_some() => Err(NodeFailure("The search was interrupted.".to_owned())),
        SearchAnswer::Pass => Ok(()),
        SearchAnswer::NothingJudged(why) => {
            Err(NodeFailure(format!("No run could be judged: {why}")))
        }
        SearchAnswer::Undecided(why) => {
            let report = ledger
                .unresolved
                .report
                .as_ref()
                .or(ledger.doubted.report.as_ref());
            let again = report.map(|report| {
                format!(
                    "\nTo repeat such a run: {}",
                    report.command().render(Reader::Anyone)
                )
            });
            let _kept = folder.keep();
            Err(NodeFailure(format!(
                "The search is undecided: {why}.{}",
                again.unwrap_or_default()
            )))
        }
        SearchAnswer::Fail => unreachable!("a failed search has a first failure"),
    }
}

/// Builds the command line by splitting `flags` at white space. Shell quoting applies only if `flags`
/// contains `--node-args` or `--node-env`. Otherwise quotes are kept, so that a node's arguments after `--`
/// can contain JSON.
fn arguments(bin: &Path, flags: &str) -> Vec<OsString> {
    let plain = |text: &str| {
        text.split_whitespace()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let may_quote = flags.contains("--node-args") || flags.contains("--node-env");
    let words = if may_quote && let Some(words) = shlex::split(flags) {
        words
    } else {
        plain(flags)
    };
    ["--bin".into(), bin.into()]
        .into_iter()
        .chain(words.into_iter().map(OsString::from))
        .collect()
}

/// Runs a suite silently in a temporary folder, which is kept only after a failure.
fn run_suite(mut suite: TestSuite) -> Result<(), NodeFailure> {
    let folder = tempfile::tempdir().map_err(NodeFailure::new)?;
    if suite.keep == Keep::All {
        suite.keep = Keep::Failed;
    }
    for case in &mut suite.cases {
        case.config.directory = folder.path().to_owned();
        case.config.verbosity.silent = true;
    }
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    let running = thread
        .spawn(move || suite.run(&mut ()))
        .map_err(NodeFailure::new)?;
    let report = running
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    report
        .failure()
        .map_or(Ok(()), |run| Err(NodeFailure::from_run(run, folder.keep())))
}

/// A human-readable explanation of why a node failed a test.
#[derive(thiserror::Error)]
#[error("{0}")]
pub struct NodeFailure(String);

impl NodeFailure {
    fn new(error: impl fmt::Display) -> NodeFailure {
        NodeFailure(format!("{error:#}"))
    }

    fn from_run(run: &RunReport, folder: PathBuf) -> NodeFailure {
        // Only a challenge needs a verdict line. Otherwise the explanation already begins with what went
        // wrong.
        let verdict = run
            .case
            .challenge
            .map(|_| run.sentence())
            .unwrap_or_default();
        let mut paragraphs = vec![verdict, run.explanation.trim().to_owned()];
        paragraphs.extend(run.page.iter().map(|page| match page {
            Ok(path) => format!("Message by message: {}", path.display()),
            Err(error) => error.clone(),
        }));
        paragraphs.retain(|paragraph| !paragraph.is_empty());
        let fallback = run
            .fallback
            .as_ref()
            .map(|reason| format!("Nodes ran in real time, since {reason}\n"));
        let advice = match run.repetition {
            Some(Reproducibility::Exact) => {
                format!("To repeat it: {}", run.command().render(Reader::Anyone))
            }
            _ => run.repeat_advice(),
        };
        NodeFailure(format!(
            "{}{}\n{advice}\nThe files of the run: {}",
            fallback.unwrap_or_default(),
            paragraphs.join("\n\n"),
            folder.display()
        ))
    }
}

/// Prints the text unescaped, so that `unwrap` in a test shows whole lines.
impl fmt::Debug for NodeFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{self}")
    }
}
