//! Builds commands that the user can paste into a shell, for example to resume a sweep.
//!
//! Advice that restates a command edits the typed words, so that no flag is lost. No command is rebuilt from its spec.
//! The steps that reports show too only name a stored sweep and what to add, and get the typed gates in [`as_typed`].

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bench_data::spec::{FitRange, Parameter, SweepSpec, command};
use bench_runner::listing::free_folder_beside;
use bench_runner::options::command_line::{end_of_flags, values_of, with_flags, without_options};
use bench_runner::options::secrets;
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;
use bench_sweep::store::read_defaults;

/// The flags that name the output folder.
pub(super) const FOLDER_FLAGS: [&str; 3] = ["--out", "-o", "--name"];

const GATE_FLAG: &str = "--fail-if";

/// Returns the shell-quoted path by which the user started this program, which need not be on `PATH`.
///
/// This is for terminal output only. Stored files say `bench-cli`, since they may be read on other machines.
pub(crate) fn program() -> String {
    let first = std::env::args_os().next();
    let given = first.map_or_else(
        || PROGRAM.to_owned(),
        |program| program.to_string_lossy().into_owned(),
    );
    shell::quote(&given).into_owned()
}

/// Replaces the leading `bench-cli` of a command with the path by which the user started the program. If
/// `start` is given, the returned command first changes to that directory.
pub(crate) fn as_typed(text: &str, start: Option<&Path>) -> String {
    let command = with_untyped_code(text, start).unwrap_or_else(|| text.to_owned());
    from_directory(&with_kept_flags(&command), start)
}

/// Spells out what the `--spec` of a suggested command would run, if that has not been typed on this machine. A user who
/// has not chosen that flag must see what a shared folder makes it run.
fn with_untyped_code(command: &str, start: Option<&Path>) -> Option<String> {
    if !values_of(&command_line(), "--spec").is_empty() {
        return None;
    }
    let words = shlex::split(command)?;
    let spec = start
        .unwrap_or(Path::new("."))
        .join(values_of(&words, "--spec").pop()?);
    let folder = if spec.is_file() {
        spec.parent()?
    } else {
        &spec
    };

    let mut flags = read_defaults(folder).ok()??.unseen_flags();
    flags.retain(|flag| !is_replaced_in(&words, flag));
    (!flags.is_empty()).then(|| format!("{command} {}", shell::join(&flags.concat())))
}

/// Returns whether the command line `words` has its own values for the `--param` in `flag`.
fn is_replaced_in(words: &[String], flag: &[String]) -> bool {
    let [name, stored] = flag else { return false };
    let parameter = stored.split('=').next();
    name == "--param"
        && values_of(words, name)
            .iter()
            .any(|own| own.split('=').next() == parameter)
}

/// Returns the typed command with `flags` added.
pub(crate) fn with_added(flags: &[String]) -> String {
    from_directory(
        &shell::join(&with_flags(command_line(), flags.to_vec())),
        None,
    )
}

pub(crate) fn has_gate() -> bool {
    !values_of(&command_line(), GATE_FLAG).is_empty()
}

/// Returns the typed command with `range` as its `--fit-range`, if that command is `plot`.
pub(crate) fn plot_with_range(range: FitRange) -> Option<String> {
    const FLAG: &str = "--fit-range";
    let words = command_line();
    if words.get(1)? != "plot" {
        return None;
    }

    let words = with_flags(
        without_options(words, &[FLAG]),
        [FLAG.to_owned(), range.to_string()],
    );
    Some(from_directory(&shell::join(&words), None))
}

fn from_directory(text: &str, start: Option<&Path>) -> String {
    let Some(start) = start else {
        return with_program(text, &program());
    };
    // A relative path would break after the `cd`. A bare name is still found on `PATH`.
    let program = std::env::args_os()
        .next()
        .map_or_else(|| PROGRAM.into(), PathBuf::from);
    let is_path = program.components().count() > 1;
    let whole = std::path::absolute(&program)
        .ok()
        .filter(|_| is_path)
        .unwrap_or(program);
    command::from(start, &with_program(text, &shell::path(&whole)))
}

/// The flags of this command, with their values, that no sweep stores but that its further runs need too.
static KEPT_FLAGS: OnceLock<Vec<[String; 2]>> = OnceLock::new();

/// Makes every suggested command that executes runs repeat `words`, which are flags and their values.
pub(crate) fn keep_flags(words: &[String]) {
    KEPT_FLAGS.get_or_init(|| words.as_chunks().0.to_vec());
}

fn with_kept_flags(command: &str) -> String {
    let mut command = command.to_owned();
    if !["sweep", "tune", "confirm"]
        .iter()
        .any(|name| command.starts_with(&format!("{PROGRAM} {name} ")))
    {
        return command;
    }
    for pair in KEPT_FLAGS.get().into_iter().flatten() {
        if !command.contains(&format!(" {} ", pair[0])) {
            command = format!("{command} {}", shell::join(pair));
        }
    }
    if command.starts_with(&format!("{PROGRAM} sweep "))
        && !command.contains(&format!(" {GATE_FLAG}"))
    {
        for condition in values_of(&command_line(), GATE_FLAG) {
            command = format!("{command} {GATE_FLAG} {}", shell::quote(&condition));
        }
    }
    command
}

/// Replaces `bench-cli` in a message with the path by which the user started the program.
pub(crate) fn within(text: &str) -> String {
    ["", "("].iter().fold(text.to_owned(), |text, before| {
        text.replace(
            &format!(" {before}{PROGRAM} "),
            &format!(" {before}{} ", program()),
        )
    })
}

fn with_program(text: &str, program: &str) -> String {
    match text.strip_prefix(PROGRAM) {
        Some(rest) if rest.starts_with(' ') => format!("{program}{rest}"),
        _ => text.to_owned(),
    }
}

/// The commands to suggest when a sweep ends early.
pub(crate) struct Commands {
    /// Resumes the sweep.
    pub resume: String,
    /// Starts over in a new folder, and so deletes nothing.
    pub restart: String,
    /// The advice that adds the command's values as further series, if they would replace stored ones.
    pub add_series: Option<String>,
    words: Vec<String>,
}

impl Commands {
    /// Derives both commands from the command line `words`, whose output folder is `directory`.
    pub fn new(words: impl IntoIterator<Item = OsString>, directory: &Path) -> Commands {
        Commands::with_inherited(words, directory, Vec::new())
    }

    /// Like [`Commands::new`], for a command that has `inherited` flags from its folder, which a new folder lacks.
    pub fn with_inherited(
        words: impl IntoIterator<Item = OsString>,
        directory: &Path,
        inherited: Vec<String>,
    ) -> Commands {
        let words = words
            .into_iter()
            .map(|word| word.to_string_lossy().into_owned())
            .collect();
        let words = secrets::hidden_in(words);
        let restart = without_options(
            without_flags(&words, &["--force", "--retry-failed"]),
            &FOLDER_FLAGS,
        );
        let restart = with_flags(restart, inherited);
        Commands {
            resume: resume(&words, directory),
            restart: shell::join(&with_output_dir(restart, &free_folder_beside(directory))),
            add_series: None,
            words,
        }
    }

    /// Adds the advice to keep the values of the `stored` sweep in `folder` beside those of `wanted`, if that is all
    /// that the two differ in.
    pub fn with_series(
        mut self,
        wanted: &SweepSpec,
        stored: &SweepSpec,
        folder: &Path,
    ) -> Commands {
        let Some(lists) = wanted.lists_adding_series(stored) else {
            return self;
        };

        let mut words = self.words.clone();
        for list in &lists {
            let flag = command::parameter_flag(&list.parameter, &list.all);
            // Of several `--param` with one name, the last counts.
            if !matches!(list.parameter, Parameter::User(_)) {
                words = without_options(words, &[&flag[0]]);
            }
            words = with_flags(words, flag);
        }

        let introduction = match &lists[..] {
            [list] if list.parameter == Parameter::Strategy => {
                format!(
                    "{} has only {}. To add {}",
                    folder.display(),
                    list.stored,
                    list.added
                )
            }
            [list] => format!("To add {} as a series", list.added),
            _ => "To add these values as series".to_owned(),
        };
        self.add_series = Some(format!("{introduction}:\n  {}", resume(&words, folder)));
        self
    }
}

/// Returns the command that resumes `words`: drops `--force`, and adds `--out DIRECTORY` unless the command
/// already names an output folder.
pub(crate) fn resume(words: &[String], directory: &Path) -> String {
    shell::join(&with_output_dir(
        without_flags(words, &["--force"]),
        directory,
    ))
}

/// Returns this process's command line, with `bench-cli` in place of the program's path.
pub(crate) fn command_line() -> Vec<String> {
    let words = crate::cli::usage::arguments()
        .into_iter()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned());
    secrets::hidden_in(std::iter::once(PROGRAM.to_owned()).chain(words).collect())
}

/// Removes `flags` from a command line.
fn without_flags(words: &[String], flags: &[&str]) -> Vec<String> {
    // The value of --node-args may look like one of the flags.
    let is_value = |index: usize| index > 0 && words[index - 1] == "--node-args";
    let end = end_of_flags(words);
    let indices = (0..words.len()).filter(|&index| {
        index >= end || is_value(index) || !flags.contains(&words[index].as_str())
    });
    indices.map(|index| words[index].clone()).collect()
}

/// Returns this process's command line, changed to resume the sweep in `directory` and with `flag` added.
pub(crate) fn resume_with(flag: &str, directory: &Path) -> String {
    let words = std::env::args_os()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    resume(
        &with_flags(secrets::hidden_in(words), [flag.to_owned()]),
        directory,
    )
}

fn with_output_dir(words: Vec<String>, directory: &Path) -> Vec<String> {
    let names_output_dir = |word: &String| {
        FOLDER_FLAGS
            .iter()
            .any(|flag| word == flag || word.starts_with(&format!("{flag}=")))
    };
    if words[..end_of_flags(&words)].iter().any(names_output_dir) {
        return words;
    }
    with_flags(words, ["--out".to_owned(), shell::path_argument(directory)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        shlex::split(line).unwrap()
    }

    #[test]
    fn a_command_begins_as_this_program_was_called() {
        let typed = |command| with_program(command, "target/release/bench-cli");
        assert_eq!(
            typed("bench-cli sweep --bin bench-cli"),
            "target/release/bench-cli sweep --bin bench-cli"
        );
        assert_eq!(typed("bench-client sweep"), "bench-client sweep");
    }

    #[test]
    fn the_command_can_be_typed_as_it_is() {
        let command = |line: &str| resume(&words(line), Path::new("results/sweep 1"));
        assert_eq!(command("b sweep --out x --force"), "b sweep --out x");
        assert_eq!(
            command("b sweep --name=x --rate 5"),
            "b sweep --name=x --rate 5"
        );
        assert_eq!(
            command("b sweep --force"),
            "b sweep --out 'results/sweep 1'"
        );
        assert_eq!(
            command("'my b' sweep --node-args --force --out x"),
            "'my b' sweep --node-args --force --out x"
        );
        assert_eq!(
            command("b sweep --node-args '-x {a}' --out x"),
            "b sweep --node-args '-x {a}' --out x"
        );
    }

    #[test]
    fn to_start_over_takes_a_new_folder() {
        let restart = |line: &str| {
            let words = words(line).into_iter().map(OsString::from);
            Commands::new(words, Path::new("x")).restart
        };
        assert_eq!(
            restart("b sweep --retry-failed --rate 5"),
            "b sweep --rate 5 --out x-2"
        );
        assert_eq!(
            restart("b sweep -- --force --out y"),
            "b sweep --out x-2 -- --force --out y"
        );
        assert_eq!(restart("b sweep --force --out y"), "b sweep --out x-2");
    }
}
