//! Checks that the node's program starts, answers `init`, and handles the workload's requests.

use std::time::Duration;

use bench_data::spec::SweepSpec;
use bench_evidence::config::DATA_VARIABLE;
use bench_evidence::error::RunError;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::shell;
use bench_evidence::options::usage::node_flags;
use bench_evidence::store::abort::on_one_line;
use bench_harness::settings::{Concurrency, Fault, Settings, WorkloadKind, node_names};
use bench_runner::program::{self, Unrunnable};
use bench_runner::runner::probe;
use bench_runner::runner::probe::InitFailure;
use bench_runner::runner::short_run::ShortRunInterrupted;

use super::CheckResult;
use crate::engine::programs::Programs;

/// Starts the first node of a run with `settings`, and sends it `init`. The finding has
/// [`Severity::Fault`](super::Severity::Fault) only if no run could use the node.
pub fn check(node: &NodeCommand, settings: &Settings) -> Result<CheckResult, ShortRunInterrupted> {
    Ok(match probe::probe(node, settings)? {
        Ok(took) => {
            let text = format!(
                "{} answers init within {} ms",
                name_of(node),
                took.as_millis()
            );
            CheckResult::fine("node", text)
        }
        Err(refusal) => failed_probe(node, settings, &refusal),
    })
}

/// After a failed [`check`], tries the node with its durations in another format, such as `50ms` instead of
/// `50`. If the node then starts, changes the finding's advice to suggest that format.
pub fn suggest_format(
    finding: &mut CheckResult,
    spec: &SweepSpec,
    programs: &Programs,
) -> Result<(), ShortRunInterrupted> {
    if !finding.is_fault() {
        return Ok(());
    }
    let args = spec.args.to_string();
    for (parameter, _) in &spec.grid.axes {
        let placeholder = |unit: &str| format!("{{{}{unit}}}", parameter.name());
        for (from, to) in [("_ms", ""), ("_s", ""), ("", "_ms"), ("_s", "_ms")] {
            let changed = args.replace(&placeholder(from), &placeholder(to));
            if changed == args {
                continue;
            }
            let Ok(template) = changed.parse() else {
                continue;
            };
            let Ok(run) = (SweepSpec {
                args: template,
                ..spec.clone()
            })
            .first_run() else {
                continue;
            };
            let Ok(node) = programs.unchecked_node_command(&run) else {
                continue;
            };
            if !check(&node, &run.settings)?.is_fault() {
                let (accepted, changed) = (run.args_shown(), shell::quote(&changed));
                finding.remedy = Some(format!(
                    "the node accepts {accepted}, so replace its arguments by --node-args {changed}"
                ));
                return Ok(());
            }
        }
    }
    Ok(())
}

/// Says why a node failed, followed by both ends of its stderr if that does not fit the first line.
fn with_stderr(error: &RunError) -> String {
    const FIRST_LINES: usize = 3;
    const LAST_LINES: usize = 5;
    let brief = error.brief();
    let (RunError::Node { tail, .. } | RunError::SetUp { tail, .. }) = error else {
        return on_one_line(&brief);
    };
    let mut lines: Vec<String> = tail
        .stderr
        .lines()
        .map(on_one_line)
        .filter(|line| !line.is_empty())
        .collect();
    if lines.len() == 1 || lines.iter().all(|line| brief.contains(line)) {
        return brief;
    }
    if lines.len() > FIRST_LINES + LAST_LINES {
        lines.splice(FIRST_LINES..lines.len() - LAST_LINES, ["…".to_owned()]);
    }
    format!("{brief}\n        {}", lines.join("\n        "))
}

/// Returns the program's path, unless that leads into the cache.
fn name_of(node: &NodeCommand) -> String {
    if node.source.is_some() {
        "your node".to_owned()
    } else {
        node.bin.display().to_string()
    }
}

/// Returns a command that runs a workload as [`check_workload`] does, and keeps the node's log.
fn test_command(node: &NodeCommand, workload: WorkloadKind, node_count: usize) -> String {
    let mut env = node.env.clone();
    let node_flags = node_flags(&node.bin, node.source.as_ref(), node.batcher, &mut env);
    let command = CommandLine::new("test")
        .with("-w", workload)
        .with("--node-count", node_count)
        .with("--concurrency", "4n")
        .with("--rate", 100)
        .with("--time-limit", 1)
        .with_flags(node_flags)
        .with_node_inputs(&env, &node.args);
    format!(
        "for the whole log, in store/latest/node-logs, run: {}",
        command.render(Reader::User)
    )
}

/// Sends a workload's requests to a single node, and reports each kind that it never answers correctly.
pub fn check_workload(
    node: &NodeCommand,
    run: &Settings,
    workload: WorkloadKind,
) -> Result<Vec<CheckResult>, ShortRunInterrupted> {
    // This is the run of `test_command`. Every workload can use its clients.
    let settings = Settings {
        workload,
        node_count: 1,
        concurrency: Concurrency::PerNode(4),
        rate: 100.0,
        time_limit: Duration::from_secs(1),
        ..run.clone()
    };
    Ok(match probe::try_workload(node, &settings) {
        Ok(faults) if faults.is_empty() => {
            vec![CheckResult::fine(
                "requests",
                format!("{} answers the requests of {workload}", name_of(node)),
            )]
        }
        Ok(faults) => faults
            .iter()
            .map(|found| request_fault(node, workload, &found.what, found.remedy))
            .collect(),
        Err(RunError::Interrupted(signal)) => return Err(ShortRunInterrupted(signal)),
        Err(error) => {
            let remedy = if let RunError::SetUp { tail, .. } = &error {
                tail.remedy()
            } else {
                None
            };
            let remedy = remedy
                .map(str::to_owned)
                .or_else(|| error.missing_file_hint());
            vec![request_fault(
                node,
                workload,
                &with_stderr(&error),
                Some(&remedy.unwrap_or_else(|| test_command(node, workload, 1))),
            )]
        }
    })
}

/// Reports a `problem` with the requests of `workload`. Without a `remedy`, refers to Maelstrom's manual.
fn request_fault(
    node: &NodeCommand,
    workload: WorkloadKind,
    problem: &str,
    remedy: Option<&str>,
) -> CheckResult {
    let text = format!("{} under {workload}: {problem}", name_of(node));
    let remedy = match remedy {
        Some(remedy) => remedy.to_owned(),
        None => format!("see how {workload} works in Maelstrom's doc/workloads.md"),
    };
    CheckResult::fault("requests", text, remedy)
}

/// Builds the finding for a node that failed to start or to answer `init`.
fn failed_probe(node: &NodeCommand, settings: &Settings, refusal: &InitFailure) -> CheckResult {
    let InitFailure {
        error,
        warning,
        may_await_others,
    } = refusal;
    let bin = name_of(node);
    let launch_error = if let RunError::Launch { error, .. } = error {
        Some(error)
    } else {
        None
    };
    if let (RunError::Launch { .. } | RunError::Node { .. }, Some(problem)) =
        (error, Unrunnable::explain(&node.bin, launch_error))
    {
        return CheckResult::fault("node", format!("{bin} {problem}"), problem.remedy);
    }
    let mut text = format!("{bin} does not answer init: {}", with_stderr(error));
    let remedy = if let RunError::SetUp { tail, .. } = error {
        tail.remedy()
    } else {
        None
    };
    if let (None, Some(warning)) = (remedy, warning) {
        text += &format!("; {}", on_one_line(warning));
    }
    if *may_await_others {
        text += "; it may wait for other nodes, which were not started here";
    }
    let remedy = remedy
        .map(str::to_owned)
        .or_else(|| error.missing_file_hint());
    let finding = CheckResult::fault(
        "node",
        text,
        remedy.unwrap_or_else(|| manual_command(node, settings)),
    );
    if *may_await_others || error.is_runners() {
        finding.softened()
    } else {
        finding
    }
}

/// Returns a shell command that reproduces the probe. Like a real run, it starts the node in another
/// directory, where relative paths resolve differently than in the user's shell.
fn manual_command(node: &NodeCommand, settings: &Settings) -> String {
    // The program that `--source` has built is deleted when this command ends.
    if node.source.is_some() {
        return test_command(node, WorkloadKind::default(), settings.node_count);
    }

    let bin = node.bin.display().to_string();
    let words: Vec<&String> = std::iter::once(&bin).chain(&node.args).collect();
    let (place, enter) = if program::runs_in_temporary_directory(node) {
        ("the folder for temporary files", r#"cd "${TMPDIR:-/tmp}""#)
    } else {
        (
            "an empty folder",
            r#"cd "$(mktemp -d)" && export TMPDIR="$PWD""#,
        )
    };
    let data_folder = if settings.nemesis.faults.contains(Fault::Kill) {
        format!(r#"{DATA_VARIABLE}="$(mktemp -d)" "#)
    } else {
        String::new()
    };
    format!(
        "run it by hand as a run does, in {place}: ({enter} && printf '%s\\n' {} | {data_folder}{}{})",
        shell::quote(&probe::init_line(&node_names(settings.node_count))),
        shell::assignments(&node.env),
        shell::join(&words)
    )
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::path::PathBuf;
    use std::process::Command;

    use super::*;
    use crate::preflight::Severity;

    /// Writes `text` as a node program. The returned folder must outlive the command.
    fn node(text: &[u8], mode: u32) -> (tempfile::TempDir, NodeCommand) {
        let folder = tempfile::tempdir().unwrap();
        let bin = folder.path().join("my node");
        std::fs::write(&bin, text).unwrap();
        std::fs::set_permissions(&bin, std::fs::Permissions::from_mode(mode)).unwrap();
        (
            folder,
            NodeCommand {
                bin,
                args: vec!["two words".to_owned()],
                ..NodeCommand::default()
            },
        )
    }

    fn check_among(node: &NodeCommand, node_count: usize) -> CheckResult {
        let settings = Settings {
            node_count,
            ..Settings::default()
        };
        check(node, &settings).unwrap()
    }

    /// Checks a node program whose file contains `text`.
    fn found(text: &[u8], mode: u32) -> CheckResult {
        let (_folder, node) = node(text, mode);
        check_among(&node, 3)
    }

    const INIT_OK: &str = r#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;

    #[test]
    fn nodes_that_answer_init_are_fine_whatever_else_they_write() {
        let hello = r#"{"src":"n0","dest":"n0","body":{"type":"hello"}}"#;
        for text in [
            format!("#!/bin/sh\nread line\necho '{INIT_OK}'\ncat >/dev/null"),
            format!("read line\necho '{INIT_OK}'\ncat >/dev/null"),
            format!("#!/bin/sh\nread line\necho '{hello}'\necho '{INIT_OK},'\ncat >/dev/null"),
            format!("#!/bin/sh\nread line\nsleep 1\necho '{INIT_OK}'\necho log\ncat >/dev/null"),
        ] {
            let finding = found(text.as_bytes(), 0o755);
            assert_eq!(finding.severity, Severity::Fine, "{text}: {finding}");
        }
    }

    #[test]
    fn a_node_may_ask_a_service_before_it_answers() {
        let ask = r#"{"src":"n0","dest":"lin-kv","body":{"type":"write","key":"k","value":1,"msg_id":1}}"#;
        let text = format!(
            "#!/bin/sh\nread line\necho '{ask}'\nread line\necho '{INIT_OK}'\ncat >/dev/null"
        );
        let finding = found(text.as_bytes(), 0o755);
        assert_eq!(finding.severity, Severity::Fine, "{finding}");
    }

    #[test]
    fn each_startup_failure_is_diagnosed() {
        let mut elsewhere = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x15\0".to_vec();
        elsewhere.resize(100, 0);
        let error = r#"{"src":"n0","dest":"c0","body":{"type":"error","in_reply_to":1,"code":10,"text":"no"}}"#;
        let error = format!("#!/bin/sh\nread line\necho '{error}'\ncat >/dev/null");
        for (text, mode, problem) in [
            (
                error.as_bytes(),
                0o755,
                "answered init with an error (code 10)",
            ),
            (
                b"#!/bin/sh\necho no such flag >&2; exit 2",
                0o755,
                "crashed with exit status 2. It wrote to stderr: no such flag",
            ),
            (b"#!/bin/sh\nexit 0", 0o755, "crashed with exit status 0"),
            (
                b"#!/bin/sh\necho hello; sleep 100",
                0o755,
                "does not answer init: expected node n0 to respond to init; it printed a line to STDOUT",
            ),
            (
                b"#!/no/such/interpreter",
                0o755,
                "names the interpreter /no/such/interpreter",
            ),
            (
                b"#!/usr/bin/env no-such-python\n",
                0o755,
                "names the interpreter no-such-python",
            ),
            (b"#!/bin/sh\r\nexit\r\n", 0o755, "carriage return"),
            (b"#!/usr/bin/env sh\r\nexit\r\n", 0o755, "carriage return"),
            (b"#!/bin/sh", 0o644, "not an executable file"),
            (&elsewhere, 0o755, "is built for another machine"),
        ] {
            let finding = found(text, mode);
            assert!(
                finding.is_fault() && finding.text.contains(problem),
                "{problem}: {finding}"
            );
        }
        let windows = found(b"#!/usr/bin/env sh\r\nexit\r\n", 0o755);
        assert!(
            windows.text.ends_with("as files from Windows have"),
            "{windows}"
        );
        assert!(windows.remedy.unwrap().starts_with("perl -pi"));
        let directory = NodeCommand {
            bin: PathBuf::from("/"),
            ..NodeCommand::default()
        };
        let finding = check_among(&directory, 1);
        assert!(
            finding.is_fault() && finding.text.contains("is a directory"),
            "{finding}"
        );
        assert!(!finding.remedy.unwrap().contains("chmod"));
    }

    #[test]
    fn a_missing_newline_is_named_with_its_remedy() {
        let text = format!("#!/bin/sh\nread line\nprintf %s '{INIT_OK}'\ncat >/dev/null");
        let finding = found(text.as_bytes(), 0o755);
        assert_eq!(
            finding.remedy.as_deref(),
            Some("End each message with a newline."),
            "{finding}"
        );
    }

    #[test]
    fn a_node_that_waits_for_others_is_only_noted() {
        let ask = r#"{"src":"n0","dest":"n1","body":{"type":"hello"}}"#;
        let text = format!("#!/bin/sh\nread line\necho '{ask}'\nsleep 0.2\nexit 1");
        let finding = found(text.as_bytes(), 0o755);
        assert!(
            finding.severity == Severity::Note && finding.text.contains("wait for other nodes"),
            "{finding}"
        );
    }

    /// Runs the command that a finding suggests. Returns its exit status and output.
    fn paste(finding: &CheckResult) -> (Option<i32>, String) {
        let remedy = finding.remedy.as_deref().unwrap();
        let command = remedy.split_once("empty folder: ").unwrap().1;
        let temporary = tempfile::tempdir().unwrap();
        std::fs::write(temporary.path().join("main.sh"), "echo main").unwrap();
        let output = Command::new("sh")
            .args(["-c", command])
            .env("TMPDIR", temporary.path())
            .output()
            .unwrap();
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8(text).unwrap())
    }

    #[test]
    fn the_remedy_can_be_pasted_and_repeats_the_run() {
        let (_folder, mut node) = node(
            b"#!/bin/sh\ncd \"$PWD\"\nread -r line; echo \"$1 $A $line\" >&2; ls -A . \"$TMPDIR\" | grep main >&2; exit 7",
            0o755,
        );
        node.env = vec![("A".to_owned(), "one value".to_owned())];
        let (status, text) = paste(&check_among(&node, 2));
        assert_eq!(status, Some(7), "{text}");
        let names = ["n0".to_owned(), "n1".to_owned()];
        assert_eq!(
            text,
            format!("two words one value {}\n", probe::init_line(&names))
        );
        // A path relative to the user's directory fails in the pasted command, just as in a run.
        std::fs::write(node.bin.with_file_name("main.sh"), "echo main").unwrap();
        std::fs::write(&node.bin, "#!/bin/sh\nexec sh main.sh\n").unwrap();
        let finding = check_among(&node, 2);
        let (status, text) = paste(&finding);
        assert!(
            finding.is_fault() && status != Some(0) && !text.contains("main\n"),
            "{text}"
        );
        assert!(finding.text.contains("main.sh"), "{finding}");
    }
}
