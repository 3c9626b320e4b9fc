//! `bench-cli test`: runs a node as `maelstrom test` does, with its flags, files and exit statuses.
//!
//! This file is the whole way from the arguments to a verdict, from top to bottom: [`main`] finds out which
//! runs there are, [`show`] executes them until one fails, and [`show_run`] hands one to the [`runner`] and
//! explains its outcome.

mod flags;
mod formats;
mod library;
mod outcome;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Once;
use std::time::Duration;

use bench_harness::checker::{Validity, missing_values};
use bench_harness::nemesis::timeline;
use bench_harness::network::latency;
use bench_harness::results::Plots;
use bench_harness::settings::{Fault, Settings, WorkloadKind};
use bench_report::plot;
use bench_test::options::engine::ClockKind;
use bench_test::options::usage::differing_flags;
use bench_test::page::{FILE, Traffic};
use bench_test::process::orphans;
use bench_test::runner::{ExecutedRun, FAILED_STATUS, Repetition, RunError, TestConfig, TestResult, probe};
use bench_test::{errln, out, outln, runner};
use clap::Parser as _;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

pub(super) use self::flags::TestArgs;
use self::formats::TestFormat;
pub use self::library::{NodeFailure, test_node};
use self::outcome::repeat_advice;
pub(super) use self::outcome::{command, explained, write_page};
use super::check::CheckArgs;
use super::flags::challenges;
use super::output::invocation;
use super::{check, usage};

/// The exit status for arguments that cannot be used.
const BAD_ARGUMENTS: u8 = 254;
/// The exit status of a run that broke.
const CRASHED: u8 = 255;

/// Runs the command with what follows its name on the command line.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.collect();
    ExitCode::from(match tests(&arguments) {
        Ok(tests) if tests.iter().all(|test| test.format == TestFormat::Text) => show(&tests),
        Ok(tests) => formats::print(&tests),
        Err(EarlyExit { text, status }) => {
            // Maelstrom prints errors on stdout, too.
            out!("{text}");
            status
        }
    })
}

/// A run, or several that differ only in their seeds.
struct PlannedTest {
    /// The challenge that it belongs to: its name, and its official flags for this run.
    challenge: Option<(&'static str, &'static str)>,
    /// All flags. Later ones override earlier ones.
    arguments: Vec<OsString>,
    spec: TestConfig,
    count: u64,
    format: TestFormat,
}

/// Why nothing is run: a text with the exit status. It can be help that was asked for.
struct EarlyExit {
    text: String,
    status: u8,
}

impl From<String> for EarlyExit {
    fn from(problem: String) -> EarlyExit {
        EarlyExit { text: format!("error: {problem}\n"), status: BAD_ARGUMENTS }
    }
}

/// The tests that these arguments ask for: one, or those of a challenge.
fn tests(arguments: &[OsString]) -> Result<Vec<PlannedTest>, EarlyExit> {
    let Some((name, own)) = challenges::named_in(arguments) else {
        return Ok(vec![PlannedTest::new(None, arguments.to_vec())?]);
    };
    if name.eq_ignore_ascii_case("list") {
        return Err(EarlyExit { text: challenges::LIST.to_owned(), status: 0 });
    }
    let (name, runs) = challenges::by_name(&name)?;
    let test = |flags: &'static str| {
        let words = flags.split_whitespace().map(OsString::from).chain(own.iter().cloned());
        PlannedTest::new(Some((name, flags)), words.collect())
    };
    runs.into_iter().map(test).collect()
}

impl PlannedTest {
    fn new(
        challenge: Option<(&'static str, &'static str)>,
        arguments: Vec<OsString>,
    ) -> Result<PlannedTest, EarlyExit> {
        let words = std::iter::once("test".into()).chain(arguments.iter().cloned());
        let args = TestArgs::try_parse_from(words).map_err(|error| EarlyExit {
            text: error.render().to_string(),
            status: if error.use_stderr() { BAD_ARGUMENTS } else { 0 },
        })?;
        let (format, count) = (args.format, args.test_count);
        let spec = args.spec().map_err(|error| format!("{error:#}"))?;
        if !latency::is_supported_by_maelstrom(spec.settings.latency) {
            let text = format!(
                "The run broke: there is no {} distribution with a mean of 0; give --latency, or --latency-dist constant\n",
                spec.settings.latency.distribution
            );
            return Err(EarlyExit { text, status: CRASHED });
        }
        Ok(PlannedTest { challenge, arguments, spec, count, format })
    }

    /// Its runs. Each has another seed, as in Maelstrom.
    fn runs(&self) -> impl Iterator<Item = TestConfig> {
        (0..self.count)
            .map(|number| TestConfig { seed: self.spec.seed.wrapping_add(number), ..self.spec.clone() })
    }

    /// Whether a valid run passes the challenge, in words. `None` if there is no challenge.
    fn verdict(&self, run: &TestResult) -> Option<(bool, String)> {
        let (name, flags) = self.challenge?;
        Some(challenges::verdict(name, run, &official(flags, &self.spec)))
    }

    /// The command that repeats one of its runs, with the challenge and so with its limits.
    fn command(&self, spec: &TestConfig, program: &str) -> String {
        outcome::command_of(self.challenge, spec, program)
    }
}

/// The settings of a test with these flags, none of which has a list.
pub(super) fn settings_of(flags: &str) -> Settings {
    let words = ["test", "--bin", "any"].into_iter().chain(flags.split_whitespace());
    TestArgs::parse_from(words).settings().expect("flags without lists")
}

/// How the challenge with these flags differs from a run, which may have another time limit.
fn official(flags: &str, spec: &TestConfig) -> String {
    let own = settings_of(flags);
    let mut words = differing_flags(&own, &Settings { time_limit: own.time_limit, ..spec.settings.clone() });
    words.extend(spec.max_operations.map(|_| "no --max-operations".to_owned()));
    words.join(" ")
}

/// Executes tests until a run fails, and shows each run on the terminal. Returns the exit status.
fn show(tests: &[PlannedTest]) -> u8 {
    let directory = Path::new(".");
    // Within a sweep that has been done already.
    if !orphans::is_marked()
        && let Some(message) = orphans::end(directory)
    {
        errln!("{message}");
    }
    let mut verdict = None;
    for (number, test) in (1..).zip(tests) {
        if let Some((_, flags)) = test.challenge.filter(|_| tests.len() > 1) {
            outln!("Run {number} of {}: {flags}", tests.len());
        }
        for spec in test.runs() {
            let run = execute(&spec);
            match show_run(&run) {
                Ok(finished) => match test.verdict(finished) {
                    Some((false, words)) => {
                        let interrupted = show_repeat(&run, &test.command(&run.spec, &invocation::program()));
                        outln!("\n{words}");
                        return interrupted.unwrap_or(Validity::Invalid.exit_status());
                    }
                    passed => verdict = passed,
                },
                Err(status) => {
                    // Other statuses say nothing about the node.
                    let is_nodes =
                        [Validity::Invalid.exit_status(), Validity::Unknown.exit_status(), CRASHED];
                    if let Some((name, _)) = test.challenge.filter(|_| is_nodes.contains(&status)) {
                        outln!("\nChallenge {name} is not passed.");
                    }
                    return status;
                }
            }
        }
    }
    if let Some((_, words)) = verdict {
        outln!("\n{words}");
    }
    0
}

/// Runs once. The first line of a run that was to be simulated says which clock it really has.
fn execute(spec: &TestConfig) -> ExecutedRun {
    let TestConfig { clock, seed, verbosity, .. } = spec;
    let is_held = *clock == ClockKind::Simulated && !verbosity.shows_traffic();
    let spinner = if is_held { spinner("Running") } else { ProgressBar::hidden() };
    runner::execute(spec, &mut |fallback| {
        spinner.finish_and_clear();
        if let Some(reason) = fallback {
            return outln!("Nodes run in real time, since {reason}");
        }
        outln!("Nodes run in simulated time, seed {seed}. With --real-time, they run in real time.");
        with_address_notice(|notice| outln!("WARN {notice}"));
    })
}

/// Calls `show` if addresses are random on this machine, once for all runs.
fn with_address_notice(show: impl FnOnce(&str)) {
    static SHOWN: Once = Once::new();
    SHOWN.call_once(|| probe::address_notice().map_or((), show));
}

/// Shows on a terminal that silent work is in progress, until it is dropped.
fn spinner(message: &'static str) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg}, {elapsed}").expect("the template is well-formed");
    let spinner = ProgressBar::no_length().with_style(style).with_finish(ProgressFinish::AndClear);
    if !spinner.is_hidden() {
        spinner.set_message(message);
        spinner.enable_steady_tick(Duration::from_millis(500));
    }
    spinner
}

/// Checks whether `command` repeats the run, and prints it. Returns the exit status if a signal ended the
/// check.
pub(super) fn show_repeat(run: &ExecutedRun, command: &str) -> Option<u8> {
    let spinner = spinner("Checking that the seed repeats this run");
    let repetition = run.check_repetition();
    spinner.finish_and_clear();
    outln!("\n{}", repeat_advice(repetition, command));
    interrupted_status(repetition)
}

/// The exit status if a signal ended the check, as shells report it.
fn interrupted_status(repetition: Repetition) -> Option<u8> {
    let Repetition::Interrupted(signal) = repetition else { return None };
    Some(128 + signal.as_raw() as u8)
}

/// Shows the outcome of a run. Returns the run if it is valid.
///
/// # Errors
/// The exit status of any other run.
fn show_run(run: &ExecutedRun) -> Result<&TestResult, u8> {
    let spec = &run.spec;
    let mut interrupted = None;
    let mut repeat = || interrupted = show_repeat(run, &command(spec, &invocation::program()));
    let finished = match &run.result {
        Ok(finished) => finished,
        Err(RunError::Interrupted(signal)) => {
            outln!(
                "Interrupted; the nodes were killed. The operations until then are checked without last reads:"
            );
            // A sweep that is stopped does not ask.
            if !orphans::is_marked()
                && let Err(error) = check::run(&CheckArgs {
                    history: spec.directory.join("store/latest"),
                    ..CheckArgs::default()
                })
            {
                outln!("WARN {error:#}");
            }
            outln!("\nThe run was interrupted, so what seems lost may only have been on its way.");
            // As shells report it.
            return Err(128 + signal.as_raw() as u8);
        }
        Err(error) => {
            let advice = match error {
                RunError::Launch { bin, .. } => usage::advice(&bin.to_string_lossy(), &spec.node.args),
                _ if error.is_runners() => None,
                _ => {
                    repeat();
                    None
                }
            };
            outln!("The run broke: {}", advice.unwrap_or_else(|| error.to_string()));
            return Err(interrupted.unwrap_or(if error.is_runners() { FAILED_STATUS } else { CRASHED }));
        }
    };
    show_results(spec, finished);
    let verdict = match finished.validity {
        Validity::Valid => "Everything looks good! ヽ(‘ー`)ノ",
        Validity::Unknown => "Errors occurred during analysis, but no anomalies found. ಠ~ಠ",
        Validity::Invalid => "Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻",
    };
    if finished.validity != Validity::Valid {
        repeat();
    }
    outln!("\n\n{verdict}");
    match finished.validity {
        Validity::Valid => Ok(finished),
        other => Err(interrupted.unwrap_or(other.exit_status())),
    }
}

/// Prints the results of a run with its faults and warnings, and writes its plots and its page.
fn show_results(spec: &TestConfig, finished: &TestResult) {
    if spec.plots == Plots::Drawn
        && let Err(error) =
            plot::store::write(&finished.history, spec.settings.workload.name(), &finished.directory)
    {
        outln!("WARN There are no plots of this run: {error:#}");
    }
    outln!("{}", outcome::on_screen(&finished.results.pretty(), &finished.directory));
    let chatter = outcome::chatter(spec, finished).unwrap_or_default();
    for paragraph in outcome::problems(finished, &chatter) {
        outln!("\n{paragraph}");
    }
    match write_page(spec, finished) {
        Ok(path) => outln!("\nMessage by message: {}", path.display()),
        Err(error) => outln!("\nWARN {} cannot be written: {error}", FILE),
    }
    let sent = Traffic::of(&finished.history, &finished.journal).in_words();
    if spec.settings.workload == WorkloadKind::Broadcast && !sent.is_empty() {
        outln!("\n{}", sent.trim_end());
    }
    if finished.validity == Validity::Valid
        && spec.settings.workload == WorkloadKind::Broadcast
        && let Some(missing) =
            missing_values(&finished.history, spec.settings.client_count(), spec.settings.node_count)
    {
        outln!("\nWARN Values were lost, which Maelstrom's checker lets pass: {missing}.");
    } else if finished.validity == Validity::Valid
        && challenges::never_exchanged(spec.settings.workload, spec.names.len(), &finished.results)
    {
        outln!(
            "\nWARN No node sent a message to another one, so each knows only what its own clients wrote. The checker \
             lets that pass."
        );
    }
    if let Some(kill) = &spec.output_kill
        && timeline::periods(&finished.history).iter().all(|period| period.fault != Fault::Kill)
    {
        outln!("\nWARN {} was not killed: it made no more than {} outputs.", kill.node, kill.outputs);
    }
    // Nodes that send too much make the machine busy.
    if chatter.is_empty()
        && let Some(warning) = finished.lateness.warning(spec.settings.latency.mean)
    {
        outln!("\n{warning}");
    }
}

#[cfg(test)]
mod tests {
    use super::flags::tests::parsed;
    use super::*;

    #[test]
    fn a_run_with_other_flags_than_the_challenge_is_not_the_challenge() {
        let flags = challenges::by_name("3c").expect("a challenge").1[0];
        let missing =
            |line: &str| official(flags, &parsed(&format!("--bin x {flags} {line}")).expect("a run"));
        assert_eq!(missing("--time-limit 2"), "");
        assert_eq!(missing("--max-operations 20"), "no --max-operations");
        assert_eq!(missing("--nemesis none --rate 1"), "--rate 10 --nemesis partition");
        assert_eq!(missing("--recovery 1s"), "--recovery 10s");
    }

    #[test]
    fn the_last_challenge_before_the_arguments_of_the_node_counts() {
        let challenge = |line: &str| {
            let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            tests(&words).map(|tests| tests[0].challenge.expect("a challenge").0).map_err(|exit| exit.status)
        };
        assert_eq!(challenge("--challenge 1 --bin x --challenge=2 -- --challenge 4"), Ok("2"));
        assert_eq!(challenge("--challenges 1 --bin x"), Err(BAD_ARGUMENTS));
    }
}
