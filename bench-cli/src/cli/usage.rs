//! Errors in the command line. They exit with status 2, as clap does for an unknown flag.

mod overridden;

use std::borrow::Cow;
use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use bench_data::spec::file::SPEC_FILE;
use bench_evidence::challenge::Challenge;
use bench_evidence::errln;
use bench_evidence::error::RunError;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;
use bench_runner::program::{build_instead, is_executable, on_path};
use bench_source::NeedsBuild;
use bench_test::flags::refusal;
pub(super) use bench_test::flags::shared::one_of;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::output::invocation;

pub(super) const WRONG_USAGE: u8 = 2;

/// Returns the command line, on which `sweep PATH` and `test PATH` stand for `--source PATH`.
pub(super) fn arguments() -> Vec<OsString> {
    with_source_flag(std::env::args_os().collect())
}

pub(super) fn with_source_flag(mut words: Vec<OsString>) -> Vec<OsString> {
    if let Some(index) = bare_source(&words) {
        words.insert(index, "--source".into());
    }
    words
}

/// Replaces the `error` of `sweep FOLDER` if that folder is no source to build, but a stored sweep.
pub(super) fn explain_stored_sweep(error: anyhow::Error) -> anyhow::Error {
    let mut typed: Vec<OsString> = std::env::args_os().collect();
    let Some(index) = bare_source(&typed) else {
        return error;
    };
    let folder = Path::new(&typed[index]).to_owned();
    if !folder.join(SPEC_FILE).exists() || !error.is::<NeedsBuild>() {
        return error;
    }

    typed.insert(index, "--out".into());
    let advice = format!(
        "{} is a sweep, and not a node's source. To extend it:\n  {}",
        folder.display(),
        invocation::parse(&typed).render(Reader::User)
    );
    UsageError::new(advice).into()
}

/// Finds the path that is the value of no flag, if no flag names the node.
fn bare_source(words: &[OsString]) -> Option<usize> {
    let words: Vec<_> = words
        .iter()
        .map(|word| word.to_string_lossy())
        .take_while(|word| word != "--")
        .collect();
    // Under Maelstrom, `test` gives such a word to the program of --bin.
    if !["sweep", "test"].contains(&words.get(1)?.as_ref())
        || has_flag(&words, "--source")
        || has_flag(&words, "--bin") && !has_flag(&words, "--build")
    {
        return None;
    }
    let is_path = |word: &str| !word.starts_with('-') && Path::new(word).exists();
    (2..words.len())
        .find(|&index| is_path(&words[index]) && !may_take_value(&words[1], &words[index - 1]))
}

fn has_flag(words: &[Cow<'_, str>], flag: &str) -> bool {
    words
        .iter()
        .any(|word| word.split('=').next() == Some(flag))
}

fn may_take_value(command: &str, word: &str) -> bool {
    word.starts_with('-')
        && !word.contains('=')
        && !switches(command).iter().any(|switch| switch == word)
}

/// Lists the flags of `command` that take no value, with their dashes.
pub(super) fn switches(command: &str) -> Vec<String> {
    let command = super::manual::command(command);
    let mut names = Vec::new();
    for flag in command.iter().flat_map(clap::Command::get_arguments) {
        if !flag.get_action().takes_values() {
            names.extend(flag.get_long().map(|long| format!("--{long}")));
            names.extend(flag.get_short().map(|short| format!("-{short}")));
        }
    }
    names
}

/// Explains an unknown flag, or an unexpected argument that may be the rest of an unquoted value with a space.
pub(super) fn with_tip(mut error: clap::Error) -> clap::Error {
    let words: Vec<String> = std::env::args_os()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let name = words.get(1).map_or("", String::as_str);
    if error.kind() == ErrorKind::InvalidSubcommand && super::manual::command(name).is_none() {
        return refusal::of_command(name, error);
    }
    let stray = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(argument)) if !argument.starts_with('-') => argument.clone(),
        _ if error.kind() != ErrorKind::UnknownArgument => return error,
        _ => {
            // Before a command, clap's tip is about the flag's position.
            let Some(command) = super::manual::command(name) else {
                return error;
            };
            let error = refusal::explained(&command, error);
            return refusal::with_other_flags(&command, &words, error);
        }
    };
    if error.kind() == ErrorKind::UnknownArgument {
        let bin = words
            .windows(3)
            .find(|three| three[0] == "--bin" && three[2] == stray)
            .map(|three| &three[1]);
        let build = bin.and_then(|bin| build_instead(&format!("{bin} {stray}")));
        let tip = if Challenge::from_names(&stray).is_ok() {
            format!("to name a challenge, write --challenge {stray}")
        } else if is_list_of_timeouts(&stray, &words) {
            format!("to list timeouts, write --batch-timeout {stray}")
        } else if let Some(build) = build {
            format!("--bin takes a program, not a command that builds it: {build}")
        } else if let Some((bin, rest)) = bin.and_then(|bin| node_command(bin, &[stray])) {
            format!(
                "--bin takes one file; write --bin {bin} --node-args {}",
                shell::quote(&rest)
            )
        } else {
            "lists and durations have no spaces, such as 50,100 or 5min; quote other values that contain spaces"
                .to_owned()
        };
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    error
}

/// Returns whether `stray` is a list of numbers that lacks its flag, and not the rest of a list with a space.
fn is_list_of_timeouts(stray: &str, words: &[String]) -> bool {
    let follows_list = words
        .array_windows()
        .any(|[before, word]| word == stray && before.ends_with(','));
    let is_list = stray.contains(',') && stray.split(',').all(|item| item.parse::<u64>().is_ok());
    is_list && !follows_list && matches!(words[1].as_str(), "sweep" | "tune")
}

/// Suggests the right flags if `--bin` of `test` got a command instead of a file.
pub(super) fn advice(bin: &str, args: &[String]) -> Option<String> {
    let command = std::iter::once(bin)
        .chain(args.iter().map(String::as_str))
        .collect::<Vec<_>>()
        .join(" ");
    if let Some(build) = build_instead(&command) {
        return Some(format!(
            "{command} builds a program, and --bin takes the program. To fix it: {build}"
        ));
    }
    let (program, rest) = node_command(bin, args)?;
    Some(format!(
        "cannot run {bin} as a node, since --bin takes one file. Put its arguments last, after --:\n  --bin {program} -- \
         {rest}"
    ))
}

/// Splits a node given as a command, such as `python3 node.py`, into its program and its arguments, both
/// shell-quoted. Paths are made absolute, since `PATH` is not searched and nodes run in another
/// folder. Returns `None` if `bin` is a file, or there is no such command.
pub(super) fn node_command(bin: &str, more: &[String]) -> Option<(String, String)> {
    let words = shlex::split(bin)?;
    if Path::new(bin).exists() {
        return None;
    }

    let (program, rest) = words.split_first()?;
    let program = if is_executable(Path::new(program)) {
        program.into()
    } else {
        on_path(program)?
    };
    let whole = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let rest = rest.iter().chain(more).map(|word| match Path::new(word) {
        path if path.exists() => whole(path).display().to_string(),
        _ => word.clone(),
    });
    let rest: Vec<String> = rest.collect();
    let program = shell::path(&whole(&program));
    (!rest.is_empty()).then(|| (program, shell::join(&rest)))
}

/// Warns about arguments that look like a long flag with the wrong dash, such as `-jobs`, or `–jobs` copied
/// from a web page. `test` would otherwise pass them on to the node without comment. `flags` returns the long
/// flags of a subcommand.
pub(super) fn warn_of_dashes(flags: impl Fn(&str) -> Vec<String>) {
    let words: Vec<String> = std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    for (word, flag) in with_wrong_dash(&words, flags) {
        errln!("warning: {word} is not the flag --{flag}, which begins with two hyphens");
    }
}

/// Warns about flags that a later flag overrides, and about placeholders that are not expanded. `definition`
/// returns the clap definition of a subcommand, given its name.
pub(super) fn warn_of_overridden(definition: impl Fn(&str) -> Option<clap::Command>) {
    let mut words = std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned());
    let Some(command) = words.next().and_then(|name| definition(&name)) else {
        return;
    };
    for warning in overridden::warnings(&command, &words.collect::<Vec<_>>()) {
        errln!("warning: {warning}");
    }
}

/// Pairs each word that has a wrong dash with the flag that was meant. `flags` lists a command's long flags.
fn with_wrong_dash(words: &[String], flags: impl Fn(&str) -> Vec<String>) -> Vec<(&str, &str)> {
    const DASHES: [char; 7] = ['-', '\u{2010}', '\u{2011}', '\u{2012}', '–', '—', '−'];
    // Arguments after `--` belong to the node.
    let own = words
        .iter()
        .take_while(|word| *word != "--")
        .zip(words.iter().skip(1));
    let own = own
        .filter(|(before, _)| *before != "--node-args")
        .map(|(_, word)| word.as_str());
    let dashed = own.filter_map(|word| {
        let bare = word.trim_start_matches(DASHES);
        let is_right = bare.len() == word.len() || word.strip_prefix("--") == Some(bare);
        (!is_right).then_some((word, bare.split('=').next()?))
    });
    let mut dashed: Vec<_> = dashed.collect();
    if !dashed.is_empty() {
        let flags = flags(&words[0]);
        dashed.retain(|(_, flag)| flags.iter().any(|own| own == flag));
    }
    dashed
}

/// Maps an error to an exit status: 2 for a usage error, 130 after a signal, else 1.
pub(super) fn exit_status(error: &anyhow::Error) -> ExitCode {
    if is_interruption(error) {
        return ExitCode::from(super::signals::INTERRUPTED);
    }
    if error.is::<UsageError>() {
        ExitCode::from(WRONG_USAGE)
    } else {
        ExitCode::FAILURE
    }
}

pub(super) fn is_interruption(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(RunError::Interrupted(_)))
}

#[cfg(test)]
mod tests {
    use anyhow::Context as _;

    use super::*;

    #[test]
    fn flags_with_a_wrong_dash_are_recognised() {
        let flags = |_: &str| ["workload", "nemesis", "rate"].map(str::to_owned).to_vec();
        let found = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let found = with_wrong_dash(&words, flags);
            found
                .into_iter()
                .map(|(word, flag)| format!("{word} {flag}"))
                .collect::<Vec<_>>()
                .join(", ")
        };
        assert_eq!(
            found("test -w broadcast –nemesis partition"),
            "–nemesis nemesis"
        );
        assert_eq!(
            found("test -nemesis=kill —rate 5"),
            "-nemesis=kill nemesis, —rate rate"
        );
        for right in [
            "test -w broadcast --rate -5",
            "test -- -rate 5",
            "sweep --node-args -rate",
            "-x",
            "a -q",
        ] {
            assert_eq!(found(right), "");
        }
    }

    #[test]
    fn a_command_as_a_node_is_typed_with_whole_paths() {
        let more = ["a b".to_owned()];
        let command =
            |bin: &str| node_command(bin, &more).map(|(bin, rest)| format!("{bin} {rest}"));
        let sh = on_path("sh").unwrap();
        let here = std::env::current_dir().unwrap();
        let expected = format!("{} {}/Cargo.toml -x 'a b'", sh.display(), here.display());
        assert_eq!(command("sh Cargo.toml -x"), Some(expected));
        assert_eq!(
            (
                command("no-such-program x"),
                command("Cargo.toml"),
                node_command("sh", &[])
            ),
            (None, None, None)
        );
    }

    #[test]
    fn a_command_that_builds_a_node_is_to_be_run_before() {
        let args = |args: &str| {
            args.split_whitespace()
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        for (bin, more) in [("go run .", ""), ("go", "run .")] {
            let advice = advice(bin, &args(more)).unwrap();
            assert!(advice.starts_with("go run . builds a program"), "{advice}");
            assert!(
                advice.ends_with("go build -o my-node .; then --bin ./my-node"),
                "{advice}"
            );
        }
        assert!(
            advice("sh", &args("node.sh"))
                .unwrap()
                .contains("Put its arguments last")
        );
        assert_eq!(advice("no-such-program", &[]), None);
    }

    #[test]
    fn a_usage_error_is_recognized_below_its_context() {
        let typed: anyhow::Result<()> = Err(UsageError::new("--x is not --y").into());
        let error = typed.context("while reading").unwrap_err();
        assert_eq!(
            format!("{:?}", exit_status(&error)),
            format!("{:?}", ExitCode::from(2))
        );
        assert_eq!(format!("{error:#}"), "while reading: --x is not --y");
    }
}
