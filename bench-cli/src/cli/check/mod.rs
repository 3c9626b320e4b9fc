//! `bench-cli check`: checks a recorded history as Maelstrom does.

mod figures;

use std::fs;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use bench_data::record::typed;
use bench_evidence::challenge::Challenge;
use bench_evidence::explain::early_end;
use bench_evidence::judge::{
    Answer, Cause, Circumstance, Evidence, Finding, Findings, Policy, judge,
};
use bench_evidence::output::terminal;
use bench_evidence::page::{RunPage, SentMessages};
use bench_evidence::routes::{self, Routes};
use bench_evidence::store::net_journal;
use bench_evidence::store::recorded::RecordedRun;
use bench_evidence::{errln, explain, outln};
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::edn::Value;
use bench_harness::settings::{Availability, ConsistencyModels, Settings, WorkloadKind};
use bench_harness::{checker, results, verdict};
use bench_test::flags::test_args::BAD_ARGUMENTS_STATUS;
use clap::Args;

use self::figures::Stored;
pub(super) use self::figures::figures;
use super::flags::challenges;

/// Check a recorded history, and explain what went wrong
///
/// The results are those that follow from the history alone: :workload, :stats, :availability and an overall
/// :valid?. A terminal gets only the last. The message counts under :net are not in a history. If Maelstrom stored the run, explanations
/// and the page also show its messages, and a valid broadcast gets its routes.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Exit status:
  0    The history is valid
  1    It is not valid, its run broke, or it misses a limit of --challenge
  2    The history does not decide whether it is valid, or the flags are wrong
  254  The file is not a history, or not one of the workload")]
pub(super) struct CheckCommand {
    #[command(flatten)]
    args: CheckArgs,
    /// Hold a stored run to the settings and limits of a challenge, such as 3e
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = challenges::named)]
    challenge: Vec<&'static Challenge>,
}

/// The history, and how to check it.
#[derive(Args, Clone, Debug, Default)]
#[command(about = None, long_about = None)]
pub struct CheckArgs {
    /// The history: a history.edn, or a directory that holds one or a store
    pub history: PathBuf,
    /// The workload [default: that of the run or of the history's operations]
    #[arg(short = 'w', long, value_name = "NAME")]
    pub workload: Option<WorkloadKind>,
    /// The fraction of requests that must succeed: a number from 0 to 1, or `total` [default: that of the
    /// run]
    #[arg(long)]
    pub availability: Option<Availability>,
    /// Consistency models to check, such as serializable; separate several by commas [default: those of
    /// the run, else strict-serializable]
    #[arg(long, value_name = "MODELS")]
    pub consistency_models: Vec<ConsistencyModels>,
    /// Write a web page that explains the anomalies
    #[arg(long, value_name = "FILE")]
    pub page: Option<PathBuf>,
}

/// Runs the command. The exit status is the same as Maelstrom's would be for a run with this history.
///
/// # Errors
/// If the results cannot be printed.
pub fn run(args: &CheckArgs) -> anyhow::Result<ExitCode> {
    CheckCommand {
        args: args.clone(),
        challenge: Vec::new(),
    }
    .run()
}

impl CheckCommand {
    pub(super) fn run(&self) -> anyhow::Result<ExitCode> {
        let challenge = challenges::only(&self.challenge)?;
        let stored = Stored::read(&self.args.history);
        let status = match stored.as_ref().and_then(Stored::validity_without_history) {
            Some(validity) if challenge.is_some() => {
                errln!(
                    "Note: the run has no history.edn, so the verdict is that of its results.edn."
                );
                validity.exit_status()
            }
            _ => check(&self.args, challenge.is_some(), print_results)?,
        };
        Ok(ExitCode::from(figures::report(
            stored.as_ref(),
            challenge,
            status,
        )))
    }
}

/// Prints the results as EDN, or only the verdict on a terminal.
fn print_results(results: &Value) -> anyhow::Result<()> {
    if std::io::stdout().is_terminal() {
        let valid = results
            .get(":valid?")
            .map(Value::to_string)
            .unwrap_or_default();
        outln!(":valid? {valid} (redirect the output to get all results as EDN)");
        return Ok(());
    }
    let text = terminal::with_unicode_escapes(&results.pretty()) + "\n";
    terminal::write_to_stdout(text.as_bytes()).context("cannot print the results")
}

/// Checks the history, passes its results to `on_results`, and explains them on stderr. Returns the exit status.
/// A missed limit is left to the caller if that `judges_limits`.
pub(super) fn check(
    args: &CheckArgs,
    judges_limits: bool,
    on_results: impl FnOnce(&Value) -> anyhow::Result<()>,
) -> anyhow::Result<u8> {
    let mut run = match RecordedRun::read(&args.history, args.workload) {
        Ok(run) => run,
        Err(_) if is_saved_output(&args.history) => {
            errln!(
                "error: {} is Maelstrom's output, not a history; to get its verdict and figures:\n  {}",
                args.history.display(),
                super::import::suggested_command(std::slice::from_ref(&args.history))
            );
            return Ok(BAD_ARGUMENTS_STATUS);
        }
        Err(error) => {
            errln!("error: {error:#}");
            return Ok(BAD_ARGUMENTS_STATUS);
        }
    };
    let journal = net_journal::read(&run.folder, &mut run.history);
    let defaults = Settings::default();
    let settings = Settings {
        node_count: run.history.nodes().len().max(1),
        concurrency: run.flag("concurrency").unwrap_or(defaults.concurrency),
        availability: args.availability.or_else(|| run.flag("availability")),
        consistency_models: (args.consistency_models.iter().cloned())
            .reduce(ConsistencyModels::and)
            .or_else(|| run.flag("consistency-models"))
            .unwrap_or_default(),
        ..defaults
    };
    let history = &run.history;
    let report = verdict::check(history, &settings);
    let results = match &run.crash {
        None => results::from_history(history, &report),
        Some(crash) => results::of_broken_run(history, &report, crash),
    };
    on_results(&results)?;
    let journal = match &journal {
        Ok(journal) => Some(journal),
        Err(net_journal::JournalError::Missing) => None,
        Err(why) => {
            errln!("\nNote: the messages are left out, since {why}.");
            None
        }
    };
    let has_routes =
        run.crash.is_none() && report.validity() == Validity::Valid && routes::exist_in(history);
    let routes_result = match journal {
        Some(journal) if has_routes => Some(routes::follow(history, journal)),
        _ => None,
    };
    let write_page = |validity, counterexamples: &[Counterexample], problems: &str| {
        let Some(path) = &args.page else {
            return Ok(());
        };
        let title = format!("{} in {}", history.workload(), args.history.display());
        let traffic = journal.map(|journal| SentMessages::of(history, journal));
        let sent = traffic.as_ref();
        let page = RunPage {
            title: &title,
            validity,
            history,
            stories: counterexamples,
            sent,
            problems,
        };
        let slowest = routes_result
            .iter()
            .flatten()
            .map(|routes| routes.slowest.value)
            .next();
        fs::write(path, page.standalone_html(slowest))
            .with_context(|| format!("cannot write {}", path.display()))
    };
    if let Some(crash) = &run.crash {
        // The run crashed, so do not explain anomalies: values that look lost may still have been in flight.
        errln!("\nThe run broke: {crash}");
        write_page(Validity::Invalid, &[], crash)?;
        return Ok(Validity::Invalid.exit_status());
    }
    let anomalies = early_end::anomalies(history, &report, journal);
    let is_as_run = args.availability.is_none() && args.consistency_models.is_empty();
    let findings = match Findings::read(&run.folder) {
        Some(stored) if is_as_run => stored,
        _ => {
            let mut findings =
                Findings::from_history(history, &settings, &report, &anomalies, journal);
            findings.add_stored(&run.folder, history, journal);
            findings
        }
    };
    let is_breach = |finding: &&Finding| finding.cause == Cause::StrayLine;
    let breaches: Vec<String> = findings
        .iter()
        .filter(is_breach)
        .filter_map(paragraph)
        .collect();
    breaches.iter().for_each(|breach| errln!("\n{breach}"));
    let mut counterexamples: Vec<_> = anomalies
        .into_iter()
        .map(|anomaly| findings.advised(anomaly))
        .collect();
    if counterexamples.is_empty() {
        counterexamples = checker::never_successful(history, &report.stats);
    }
    let explained = explain::text(history, &counterexamples, journal);
    if !explained.is_empty() {
        errln!("\n{explained}");
    }
    for (index, note) in report.workload.notes.iter().enumerate() {
        let is_reason = index == 0 && report.workload.validity == Validity::Unknown;
        errln!(
            "\n{}: {note}.",
            if is_reason { "Cannot decide" } else { "Note" }
        );
    }
    if report.stats.invocations == 0 {
        errln!("\nNote: this history has no operations, so nothing was checked.");
    }
    // Without their logs, it is unknown how many nodes there were.
    let evidence = Evidence::completed(findings, report.validity(), history)
        .under(Circumstance::UnknownNodes, history.nodes().is_empty());
    let judgement = judge(&evidence, Policy::CHECK);
    let others = judgement
        .findings()
        .iter()
        .filter(|finding| !is_breach(finding));
    let others = others.filter(|finding| !(judges_limits && finding.cause == Cause::Limits));
    let others: Vec<String> = others.filter_map(paragraph).collect();
    others.iter().for_each(|problem| errln!("\n{problem}"));
    let counterexamples = judgement.counterexamples(history, &counterexamples, journal);
    if explained.is_empty() && judgement.findings().has(&Cause::MissingValues) {
        errln!("\n{}", explain::text(history, &counterexamples, journal));
    }
    let problems = [breaches, others].concat().join("\n\n");
    if let Some(followed) = &routes_result {
        errln!(
            "\n{}",
            followed
                .as_ref()
                .map_or_else(|why| routes::unknown(why), Routes::describe)
        );
    }
    write_page(report.validity(), &counterexamples, &problems)?;
    let validity = match judgement.answer() {
        Answer::Pass(_) => Validity::Valid,
        Answer::Fail(_) => Validity::Invalid,
        Answer::Undecided(_) => Validity::Unknown,
    };
    Ok(validity.exit_status())
}

/// Returns whether `path` has Maelstrom's output. The reader of histories says best what is wrong with a run's own files.
fn is_saved_output(path: &Path) -> bool {
    let is_of_run = path.ends_with("history.edn")
        || path.with_file_name("history.edn").exists() && path.ends_with("results.edn");
    !is_of_run && typed::has_saved_output(path)
}

/// Describes a finding, unless the explanation of the anomalies or the checker's notes do.
fn paragraph(finding: &Finding) -> Option<String> {
    match finding.cause {
        _ if finding.doubt == Some(Circumstance::UnknownNodes) => None,
        Cause::WrongValue(_) | Cause::Omission(_) | Cause::Undecided | Cause::NoFinalRead => None,
        Cause::Interrupted | Cause::LivenessUnknown => None,
        Cause::Stuck | Cause::NeverAnswered | Cause::Overlooked => Some(finding.evidence.clone()),
        Cause::NeverSucceeded | Cause::MissingValues => {
            Some(format!("Note: {}.", finding.sentence))
        }
        _ => Some(
            format!("Note: {}.\n{}", finding.sentence, finding.evidence)
                .trim_end()
                .to_owned(),
        ),
    }
}
