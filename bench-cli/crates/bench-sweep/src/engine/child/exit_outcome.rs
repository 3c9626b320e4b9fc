//! Derives a run's outcome from the child's exit status, its result files and the end of its log.

use std::cell::OnceCell;
use std::fs::File;
use std::io;
use std::io::Write as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use bench_data::record::{
    Distribution, Metrics, RunOutcome, Status, Validity, results, results_edn,
};
use bench_data::spec::RunSpec;
use bench_evidence::explain::failures::unanswered;
use bench_evidence::judge::{Cause, Circumstance, Evidence, Finding, Findings, Policy, judge};
use bench_evidence::routes;
use bench_evidence::store::abort::{AbortReason, on_one_line};
use bench_evidence::store::maelstrom_log::{
    LaunchFailure, SilentExit, crash_in, exception_in, launch_failure,
};
use bench_evidence::store::{METRICS_FILE, maelstrom_log, termination};
use bench_harness::checker::{Outcomes, Stats, set_full};
use bench_harness::history::History;
use bench_harness::network::traffic::Traffic;
use bench_harness::settings::{Settings, WorkloadKind};
use bench_harness::{checker, edn, history, verdict};
use bench_runner::runner::{FAILED_STATUS, FALLBACK_FILE};

use super::messages::{MessageFigures, Recording};
use super::without_results;
use crate::store::folder::read_optional_text;

/// The exit status of an engine whose test has crashed.
const CRASHED_STATUS: i32 = 255;

/// The messages that a JVM prints when it runs out of memory or cannot allocate any.
const OUT_OF_MEMORY_MESSAGES: [&str; 3] = [
    "java.lang.OutOfMemoryError",
    "There is insufficient memory for the Java Runtime",
    "Could not allocate",
];

/// The files in a run's results folder (its store). The history is large, so it is parsed lazily, and once.
pub(super) struct RunFiles {
    store: PathBuf,
    history: OnceCell<Option<History>>,
    recording: OnceCell<Option<Recording>>,
}

impl RunFiles {
    pub(super) fn new(store: PathBuf) -> RunFiles {
        RunFiles {
            store,
            history: OnceCell::new(),
            recording: OnceCell::new(),
        }
    }

    pub(super) fn results_path(&self) -> PathBuf {
        self.store.join("results.edn")
    }

    pub(super) fn has_store(&self) -> bool {
        self.store.exists()
    }

    /// Returns the end of the log that Maelstrom keeps in the store, even if a script has swallowed its output.
    fn stored_log(&self) -> Option<String> {
        [self.store.with_file_name("current"), self.store.clone()]
            .iter()
            .find_map(|folder| maelstrom_log::tail(&folder.join("jepsen.log")).ok())
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        read_optional_text(&self.store.join(name))
    }

    /// Parses the file `name`. Logs a failure without its error, which may quote the file.
    fn parse<T, E>(&self, name: &str, parse: impl FnOnce(&str) -> Result<T, E>) -> Option<T> {
        let parsed = parse(&self.text(name)?);
        if parsed.is_err() {
            log::debug!("{} cannot be parsed", self.store.join(name).display());
        }
        parsed.ok()
    }

    /// Returns the parsed history, or `None` if `history.edn` is missing or malformed.
    pub(super) fn history(&self) -> Option<&History> {
        self.history
            .get_or_init(|| self.parse("history.edn", history::file::read_edn))
            .as_ref()
    }

    pub(super) fn results(&self) -> Option<edn::Value> {
        self.parse("results.edn", results_edn::parse)
    }

    /// Parses the metrics file of `bench-cli test`. Maelstrom writes none.
    fn metrics(&self) -> Option<edn::Value> {
        self.parse(METRICS_FILE, edn::parse)
    }

    /// Returns why the runner fell back to real time, if it did.
    pub(super) fn fallback(&self) -> Option<String> {
        self.text(FALLBACK_FILE).map(|reason| on_one_line(&reason))
    }

    /// Returns why the runner aborted the run, if it did.
    fn abort_reason(&self) -> Option<AbortReason> {
        AbortReason::read(&self.metrics()?)
    }

    /// Returns why the run has no results: the runner's abort reason, or else the error in `log`.
    fn reason(&self, log: &str) -> String {
        self.abort_reason()
            .map_or_else(|| failure_reason(log, &self.store), |abort| abort.reason)
    }

    /// Returns whether the engine got as far as launching a node. It creates the folder of node logs just before that.
    fn has_reached_nodes(&self, log: &str) -> bool {
        self.store.join("node-logs").exists()
            || self
                .store
                .with_file_name("current")
                .join("node-logs")
                .exists()
            || self.abort_reason().is_some()
            || maelstrom_log::blames_node(log)
    }

    /// Returns whether a node timed out on a setup request (`init` or `topology`).
    pub(super) fn is_slow_start(&self, log: &str) -> bool {
        self.abort_reason().map_or_else(
            || maelstrom_log::is_slow_start(log),
            |abort| abort.is_slow_start,
        )
    }

    /// Returns whether a signal from outside the run has ended a node.
    pub(super) fn was_terminated(&self, log: &str) -> bool {
        termination::has_happened(&self.store, log)
    }

    /// Returns the findings that the runner stored, or else judges what Maelstrom left.
    pub(super) fn findings(&self, settings: &Settings) -> Findings {
        let stored = Findings::read(&self.store)
            .or_else(|| self.findings_from_recording(settings))
            .unwrap_or_default();

        let mut findings = Findings::default();
        findings.extend(
            stored
                .iter()
                .map(|finding| as_in_whole_run(finding, settings)),
        );
        findings
    }

    /// Judges what Maelstrom left, if the run is complete.
    fn findings_from_recording(&self, settings: &Settings) -> Option<Findings> {
        let is_complete = self.results_path().exists();
        let recording = self.recording(settings)?;
        is_complete.then(|| recording.findings(&self.store, settings))
    }

    /// Returns whether the history or the messages fail the node, even though Maelstrom has given no verdict.
    pub(super) fn show_fault(&self, settings: &Settings) -> bool {
        self.recording(settings).is_some_and(|recording| {
            let evidence = Evidence {
                findings: recording.findings(&self.store, settings),
                ..Evidence::default()
            };
            !judge(&evidence, Policy::SEARCH).failures().is_empty()
        })
    }

    /// Returns the routes, the lateness and the traffic that the runner stored.
    pub(super) fn stored_figures(&self) -> MessageFigures {
        MessageFigures {
            routes: routes::read(&self.store),
            causes: bench_evidence::causes::Causes::read(&self.store),
            timer_p99: self.timer_p99(),
            traffic: self.traffic(),
        }
    }

    /// Computes the routes, the lateness and the traffic from Maelstrom's journal.
    pub(super) fn journal_figures(&self, settings: &Settings, is_ok: bool) -> MessageFigures {
        self.recording(settings)
            .map(|it| it.figures(settings, is_ok))
            .unwrap_or_default()
    }

    fn recording(&self, settings: &Settings) -> Option<&Recording> {
        let recording = self.recording.get_or_init(|| {
            let history = self.history()?.clone();
            Some(Recording::read(&self.store, history, settings))
        });
        recording.as_ref()
    }

    fn traffic(&self) -> Option<Traffic> {
        let metrics = self.metrics()?;
        let count = |key| u64::try_from(metrics.at(&[":traffic", key])?.as_int()?).ok();
        Some(Traffic {
            messages: count(":messages")?,
            bytes: count(":bytes")?,
            busiest: count(":busiest")?,
        })
    }

    /// Returns the 99th percentile of how late the runner's timers fired.
    fn timer_p99(&self) -> Option<Duration> {
        let p99 = self
            .metrics()?
            .at(&[":timer-lateness-us", ":p99"])?
            .as_int()?;
        u64::try_from(p99).ok().map(Duration::from_micros)
    }
}

/// The runner takes every replay for a shrunk run, which may be too small to owe its final reads. A sweep's run with a
/// long partition is a replay too, but of full size.
fn as_in_whole_run(finding: &Finding, settings: &Settings) -> Finding {
    let is_excused_by_size = settings.workload == WorkloadKind::Broadcast
        && finding.cause == Cause::NoFinalRead
        && finding.doubt == Some(Circumstance::SmallRun);
    if is_excused_by_size {
        Finding::new(Cause::NoFinalRead, finding.sentence.clone())
    } else {
        finding.clone()
    }
}

/// Classifies a run whose process exited before its deadline. `log` is the tail of its output.
pub(super) fn classify(
    status: ExitStatus,
    files: &RunFiles,
    log: &str,
    run: &RunSpec,
) -> RunOutcome {
    let settings = &run.settings;
    let lacks_memory = OUT_OF_MEMORY_MESSAGES.iter().any(|text| log.contains(text));
    let expected = status.code().and_then(Validity::of_exit_status);
    let expected = match (expected, status.code()) {
        (Some(expected), _) => expected,
        // These exit statuses mean that the run wrote no results, so take the reason from elsewhere.
        (None, Some(254)) => return RunOutcome::failed(Status::BadArguments, files.reason(log)),
        (None, Some(code)) if code == i32::from(FAILED_STATUS) => {
            return RunOutcome::failed(Status::RunnerFailed, files.reason(log));
        }
        (None, Some(code)) => {
            let crash = classify_abort(code, files, log);
            // Maelstrom's wrapper script exits with 128 + N if signal N killed the JVM.
            let signalled = (128 + 1..=128 + 31).contains(&code);
            return if signalled || lacks_memory {
                crash.transient()
            } else {
                crash
            };
        }
        // Killed by a signal that we did not send: the JVM crashed, or the machine ran out of memory.
        (None, None) => {
            let signal = status.signal().unwrap_or_default();
            return RunOutcome::failed(Status::Crashed, format!("killed by signal {signal}"))
                .transient();
        }
    };

    match results::read(&files.results_path(), settings.workload) {
        // Our own runner's status also reflects its findings, and more of them in a replay. The sweep judges these itself.
        Ok(metrics)
            if metrics.validity == Validity::Valid
                && expected != Validity::Valid
                && files.metrics().is_none() =>
        {
            RunOutcome::failed(
                Status::Unreadable,
                format!("exit status and results.edn contradict each other: {expected:?}, Valid"),
            )
        }
        // A failure counts whatever the exit status is, since a script that pipes into `tee` always exits with 0.
        Ok(metrics) => excusing_plots(metrics, |metrics| from_metrics(metrics, files, run)),
        // If a checker throws an exception, Maelstrom may write a results file that is not valid EDN.
        Err(error) if expected == Validity::Unknown && files.results_path().exists() => {
            let outcome = RunOutcome::failed(Status::Unknown, error.to_string());
            with_details(outcome, files, settings)
        }
        Err(error) => {
            let stored_log = files.stored_log().unwrap_or_default();
            let log_of_crash = [log, &stored_log]
                .into_iter()
                .find(|log| crash_in(log, &files.store).is_some())
                .or(files.abort_reason().map(|_| log));
            let outcome = match log_of_crash {
                Some(log) => classify_abort(CRASHED_STATUS, files, log),
                None => without_results::classify(expected, &error, files, log, settings),
            };
            if lacks_memory && outcome.status() == Status::RunnerFailed {
                outcome.transient()
            } else {
                outcome
            }
        }
    }
}

/// Judges `metrics` with `judge`. If Maelstrom could only not draw its plots, the node is blamed for nothing else than
/// what the rest of the results shows.
pub(super) fn excusing_plots(
    metrics: Metrics,
    judge: impl Fn(Metrics) -> RunOutcome,
) -> RunOutcome {
    if !metrics.lacks_only_plots() {
        return judge(metrics);
    }

    let outcome = judge(Metrics {
        validity: Validity::Valid,
        complaints: Vec::new(),
        ..metrics
    });
    match outcome.status() {
        Status::Ok => RunOutcome::failed(
            Status::RunnerFailed,
            "Maelstrom gave no verdict, because it could not draw its plots; install gnuplot where Maelstrom runs",
        ),
        _ => outcome,
    }
}

/// Tells the crash of a node from an engine that exited with `code` before it had launched one, or could not launch it.
fn classify_abort(code: i32, files: &RunFiles, log: &str) -> RunOutcome {
    if let Some(failure) = launch_failure(log, &files.store) {
        return RunOutcome::failed(Status::RunnerFailed, describe_launch(&failure));
    }

    let reason = format!("exit status {code}: {}", files.reason(log));

    // Maelstrom has the same exit status for a node's crash as for an exception of its own.
    let may_be_engine = code != CRASHED_STATUS || exception_in(log).is_some();
    if may_be_engine && !files.has_reached_nodes(log) {
        RunOutcome::failed(
            Status::RunnerFailed,
            format!("no node was launched: {reason}"),
        )
        .before_start()
    } else {
        RunOutcome::failed(Status::Crashed, reason)
    }
}

/// Finds a node of the finished run in `directory` that has exited before any message.
pub(crate) fn silent_exit_in(directory: &Path) -> Option<SilentExit> {
    let files = RunFiles::new(super::latest_store(directory));
    let logs = [
        maelstrom_log::tail(&directory.join(super::LOG_FILE)).ok(),
        files.stored_log(),
    ];
    (logs.iter().flatten()).find_map(|log| maelstrom_log::silent_exit(log, &files.store))
}

/// Blames the set-up, since bench-cli starts the same node itself before a sweep.
fn describe_launch(failure: &LaunchFailure) -> String {
    match failure {
        LaunchFailure::NotExecuted(complaint) => format!(
            "Maelstrom cannot execute the node: {complaint}. The node's files must have the same paths where Maelstrom runs"
        ),
        LaunchFailure::NotFound(SilentExit {
            node,
            status,
            stderr,
            ..
        }) => format!(
            "{node} exited with {status} before its first message, and printed: {stderr}. The node's interpreter and \
             libraries must exist where Maelstrom runs, and be on the PATH there"
        ),
    }
}

/// Classifies a run by its results, and completes them from its history.
pub(super) fn from_metrics(mut metrics: Metrics, files: &RunFiles, run: &RunSpec) -> RunOutcome {
    let settings = &run.settings;
    add_history(&mut metrics, files, run);
    let lacks_counts = matches!(metrics.operations, None | Some(0));
    if let Some(history) = files.history()
        && lacks_counts
    {
        // The results are short, or Maelstrom's checker aborted before it counted the operations.
        let stats = Stats::of(history);
        let Outcomes { ok, fail, info } = stats.all();
        (metrics.operations, metrics.fail_count, metrics.info_count) =
            (Some(stats.invocations), Some(fail), Some(info));
        metrics.ok_fraction = (stats.invocations > 0).then(|| ok as f64 / stats.invocations as f64);
    }
    // With a history, missing values are a finding.
    let missed = || files.history().map(|_| 0);
    with_details(
        RunOutcome::of(metrics, settings.recovery, missed),
        files,
        settings,
    )
}

/// Adds the figures of the run's history, if it has one.
pub(super) fn add_history(metrics: &mut Metrics, files: &RunFiles, run: &RunSpec) {
    if let Some(history) = files.history() {
        let set = history
            .workload()
            .is_set()
            .then(|| set_full::check(history));
        metrics.add_history(history, set.as_ref(), &run.settings, run.batch_timeout);
    }
}

/// Adds to a failed outcome which values are missing, why the checker cannot decide, or else how the nodes answered what never succeeded.
fn with_details(outcome: RunOutcome, files: &RunFiles, settings: &Settings) -> RunOutcome {
    if outcome.status() == Status::Ok {
        return outcome;
    }
    let Some(Recording { history, .. }) = files.recording(settings) else {
        return outcome;
    };
    let missing = checker::missing_values(history, settings.client_count(), settings.node_count);
    let detail = match missing {
        None if outcome.status() == Status::Unknown => first_checker_note(history, settings),
        missing => missing,
    };
    let detail = detail.unwrap_or_else(|| unanswered(history).join("; "));
    if detail.is_empty() {
        outcome
    } else {
        outcome.with_detail(&detail)
    }
}

fn first_checker_note(history: &History, settings: &Settings) -> Option<String> {
    let report = verdict::check(history, settings);
    report.workload.notes.into_iter().next()
}

/// Computes the distribution of stable latencies, for an ok run of a set workload that has a history.
pub(super) fn distribution(outcome: &RunOutcome, files: &RunFiles) -> Option<Distribution> {
    if outcome.status() != Status::Ok {
        return None;
    }
    let history = files
        .history()
        .filter(|history| history.workload().is_set())?;
    Distribution::of(&set_full::check(history).sorted_stable_latencies)
}

/// Prepends the reason for a failure to the run's log, where a reader looks first.
pub(super) fn prepend_reason(log: &Path, outcome: &RunOutcome) -> io::Result<()> {
    let temporary = log.with_extension("txt.new");
    let mut file = File::create(&temporary)?;
    writeln!(
        file,
        "This run is not ok ({}): {}\n",
        outcome.status(),
        outcome.reason()
    )?;
    io::copy(&mut File::open(log)?, &mut file)?;
    std::fs::rename(temporary, log)
}

/// Extracts the reason for a failure from a log: the last crash report, the last exception, or else the last non-empty line.
fn failure_reason(log: &str, store: &Path) -> String {
    crash_in(log, store)
        .or_else(|| exception_in(log))
        .unwrap_or_else(|| on_one_line(last_line(log)))
}

fn last_line(log: &str) -> &str {
    log.lines()
        .rev()
        .find(|line| !line.trim().is_empty())
        .unwrap_or("it printed nothing")
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn only_a_node_that_could_not_be_launched_is_the_fault_of_the_set_up() {
        let of_report = |report: &str| {
            let log = format!("WARN main - jepsen.core Test crashed!\n{report}\n\tat a.b\n");
            let outcome = classify_abort(CRASHED_STATUS, &RunFiles::new("/none".into()), &log);
            (outcome.status(), outcome.reason().to_owned())
        };
        let of_exit = |status: i32, stdout: &str| {
            of_report(&format!(
                "clojure.lang.ExceptionInfo: Node n1 crashed with exit status {status}. Before crashing, it wrote to \
                 STDOUT:\n\n{stdout}\n\nAnd to STDERR:\n\nenv: no python3\n\nFull STDERR logs are available in n1.log"
            ))
        };

        let (status, reason) = of_report("java.io.IOException: Cannot run program \"/x\": error=2");
        assert!(
            status == Status::RunnerFailed && reason.contains("\"/x\": error=2"),
            "{reason}"
        );
        for (code, stdout) in [(127, ""), (126, "starting")] {
            let (status, reason) = of_exit(code, stdout);
            assert!(
                status == Status::RunnerFailed && reason.contains("printed: env: no python3."),
                "{reason}"
            );
        }
        for (code, stdout) in [
            (127, r#"{"body": {"type": "init_ok"}}"#),
            (1, ""),
            (125, ""),
        ] {
            assert_eq!(of_exit(code, stdout).0, Status::Crashed, "{code} {stdout}");
        }
    }

    #[test]
    fn the_reason_of_a_crash_is_found_before_its_stack_trace() {
        let failure_reason = |log: &str| failure_reason(log, Path::new("/none"));
        let crash = "INFO x\nWARN main - jepsen.core Test crashed!\nclojure.lang.ExceptionInfo: ";
        let node = "Node n1 crashed with exit status 3. Before crashing, it wrote to STDOUT:\n\n{}\n\nAnd to \
                    STDERR:\n\nthread main panicked\nat x\n\nFull STDERR logs are available in n1.log\n\tat a.b\n";
        assert_eq!(
            failure_reason(&format!("{crash}{node}")),
            "Node n1 crashed with exit status 3. It wrote to stderr: thread main panicked at x"
        );
        let io = "Cannot run program \"/x\": error=13, Permission denied\n\tat a.b\n";
        assert_eq!(
            failure_reason(&format!("WARN Test crashed!\njava.io.IOException: {io}")),
            io.lines().next().unwrap()
        );
        assert_eq!(
            failure_reason("Unknown option: \"--no-such-flag\"\n\n"),
            "Unknown option: \"--no-such-flag\""
        );
        assert_eq!(failure_reason(""), "it printed nothing");
    }

    /// An exception in Maelstrom's transaction checker aborts all checkers, so the results have no counts.
    #[test]
    fn a_run_that_maelstrom_cannot_check_is_unknown_with_the_reason() {
        let directory = tempfile::tempdir().unwrap();
        let store = directory.path().join("store/latest");
        std::fs::create_dir_all(&store).unwrap();
        let results = "{:valid? :unknown, :error {:cause \"Assert failed: x\", :trace []}}";
        std::fs::write(store.join("results.edn"), results).unwrap();
        let history = "{:index 0, :time 0, :type :invoke, :process 0, :f :txn, :value [[:w 1 1]]}\n\
                       {:index 1, :time 1, :type :ok, :process 0, :f :txn, :value [[:w \"1\" 1]]}\n";
        std::fs::write(store.join("history.edn"), history).unwrap();
        let settings = Settings {
            workload: WorkloadKind::TxnRwRegister,
            ..Settings::default()
        };
        let outcome = classify(
            ExitStatus::from_raw(2 << 8),
            &RunFiles::new(store),
            "",
            &RunSpec {
                settings,
                ..example(100, 1).run
            },
        );
        assert_eq!(outcome.status(), Status::Unknown);
        assert!(
            outcome.reason().contains("the key \"1\" has another type"),
            "{}",
            outcome.reason()
        );
        assert_eq!(
            outcome.metrics().map(|metrics| metrics.operations),
            Some(Some(1))
        );
    }

    #[test]
    fn an_exit_status_decides_whether_results_are_read() {
        let directory = tempfile::tempdir().unwrap();
        let run = example(100, 1).run;
        let ended = |status: i32, log: &str| {
            let files = RunFiles::new(directory.path().join("store/latest"));
            classify(ExitStatus::from_raw(status), &files, log, &run)
        };
        let exit = |code: i32| ended(code << 8, "bad flag\n");
        assert_eq!(exit(0).status(), Status::RunnerFailed);
        let no_java = ended(
            1 << 8,
            "Unrecognized option: -Xfoo\nError: Could not create the Java Virtual Machine.",
        );
        assert_eq!(
            no_java.reason(),
            "Maelstrom did not start: Unrecognized option: -Xfoo"
        );
        assert_eq!(
            (no_java.status(), no_java.is_transient()),
            (Status::RunnerFailed, false)
        );
        assert!(ended(1 << 8, "Could not allocate compressed class space: 1 bytes").is_transient());
        let store = directory.path().join("store/latest");
        std::fs::create_dir_all(&store).unwrap();
        let recorded = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../tests/fixtures/maelstrom/article-T200/results.edn");
        std::fs::copy(recorded, store.join("results.edn")).unwrap();
        assert_eq!(exit(0).status(), Status::Ok);
        std::fs::copy(store.join("results.edn"), directory.path().join("kept")).unwrap();
        std::fs::write(
            store.join("results.edn"),
            "{:valid? :unknown, :error #object[x 0x1 }",
        )
        .unwrap();
        assert_eq!(
            [exit(2).status(), exit(1).status()],
            [Status::Unknown, Status::Unreadable]
        );
        std::fs::rename(directory.path().join("kept"), store.join("results.edn")).unwrap();
        assert_eq!(
            (exit(254).status(), exit(254).reason().to_owned()),
            (Status::BadArguments, "bad flag".to_owned())
        );
        assert_eq!(exit(255).status(), Status::Crashed);
        assert_eq!(
            (exit(253).status(), exit(253).is_transient()),
            (Status::RunnerFailed, false)
        );
        assert!(exit(1).reason().contains("contradict"));
        let killed = ended(9, "");
        assert_eq!(
            (killed.status(), killed.reason()),
            (Status::RunnerFailed, "killed by signal 9")
        );
        assert!(killed.is_transient() && exit(134).is_transient());
        assert!(!exit(255).is_transient() && !exit(1).is_transient() && !exit(254).is_transient());
        let full = ended(255 << 8, "java.lang.OutOfMemoryError: x");
        assert!(full.is_transient());
        assert_eq!(RunFiles::new(store.clone()).timer_p99(), None);
        std::fs::write(
            store.join("embedded.edn"),
            "{:timer-lateness-us {:p50 8, :p99 120}}",
        )
        .unwrap();
        assert_eq!(
            RunFiles::new(store).timer_p99(),
            Some(Duration::from_micros(120))
        );
    }

    #[test]
    fn a_run_counts_against_the_node_only_if_a_node_was_launched() {
        const DIVISION: &str =
            "ERROR jepsen.cli\njava.lang.ArithmeticException: Divide by zero\n\tat a.b\n\tat c.d\n";
        let directory = tempfile::tempdir().unwrap();
        let files = RunFiles::new(directory.path().join("latest"));
        let exit = |code: i32, log: &str| {
            classify(
                ExitStatus::from_raw(code << 8),
                &files,
                log,
                &example(100, 1).run,
            )
        };

        for (code, log, reason) in [
            (
                1,
                "Error: Invalid or corrupt jarfile m.jar",
                "jarfile m.jar",
            ),
            (127, "maelstrom: exec: java: not found", "java: not found"),
            (255, DIVISION, "Divide by zero"),
            (
                255,
                "a.Exception: x\n\tat a\nCaused by: b.Error: root\n\tat b\n\t... 3 more",
                "root",
            ),
            (
                255,
                "Test crashed!\njava.io.IOException: no journal\n\tat a",
                "no journal",
            ),
        ] {
            let outcome = exit(code, log);
            assert_eq!(outcome.status(), Status::RunnerFailed, "{log}");
            assert!(outcome.reason().ends_with(reason), "{outcome:?}");
        }

        let crash = "Test crashed!\na.ExceptionInfo: Node n1 crashed with exit status 3.\n\tat a";
        assert_eq!(exit(255, crash).status(), Status::Crashed);

        std::fs::create_dir_all(directory.path().join("current/node-logs")).unwrap();
        assert_eq!(exit(255, DIVISION).status(), Status::Crashed);
    }
}
