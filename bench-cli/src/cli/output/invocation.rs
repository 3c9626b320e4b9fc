//! The user's own command, and what suggested commands take from it.
//!
//! Advice that restates the command edits [`typed`], so that no flag is lost. No command is rebuilt from its spec.
//! The steps that reports show too only name a stored sweep and what to add, and get the rest in [`complete`].

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bench_data::spec::{FitRange, Parameter, SweepSpec, command};
use bench_evidence::listing::free_folder_beside;
use bench_evidence::options::command_line::{self, CommandLine, User};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::usage::PROGRAM;
use bench_sweep::store::Snapshot;
use bench_sweep::store::read_defaults;

use crate::cli::usage;

/// The flags that name the output folder.
pub(crate) const FOLDER_FLAGS: [&str; 3] = ["--out", "-o", "--name"];

const GATE_FLAG: &str = "--fail-if";

/// Makes suggested commands fit the way in which this process was started.
pub(crate) fn register() {
    let program = std::env::args_os().next();
    command_line::set_user(User {
        program: program.map_or_else(|| PROGRAM.into(), PathBuf::from),
        complete,
    });
}

/// Returns the command of this process.
pub(crate) fn typed() -> CommandLine {
    static TYPED: OnceLock<CommandLine> = OnceLock::new();
    TYPED.get_or_init(|| parse(&usage::arguments())).clone()
}

/// Reads the arguments of a process, which begin with its program.
pub(crate) fn parse(arguments: &[OsString]) -> CommandLine {
    let mut words = (arguments.iter().skip(1)).map(|word| word.to_string_lossy().into_owned());
    let subcommand = words.next().unwrap_or_default();
    let switches = usage::switches(&subcommand);
    CommandLine::from_typed(&subcommand, words, |flag| {
        switches.iter().any(|switch| switch == flag)
    })
}

pub(crate) fn has_gate() -> bool {
    typed().has(GATE_FLAG)
}

/// Returns the typed command with `range` as its `--fit-range`, if that command is `plot`.
pub(crate) fn plot_with_range(range: FitRange) -> Option<CommandLine> {
    const FLAG: &str = "--fit-range";
    let typed = typed();
    (typed.subcommand() == "plot").then(|| typed.without(&[FLAG]).with(FLAG, range))
}

/// The flags of this command, with their values, that no sweep stores but that its further runs need too.
static KEPT_FLAGS: OnceLock<Vec<[String; 2]>> = OnceLock::new();

/// Makes every suggested command that executes runs repeat `words`, which are flags and their values.
pub(crate) fn keep_flags(words: &[String]) {
    KEPT_FLAGS.get_or_init(|| words.as_chunks().0.to_vec());
}

/// Adds to a command that executes runs of a sweep: the code that it would run, the kept flags, and the typed gates.
fn complete(mut command: CommandLine) -> CommandLine {
    if !["sweep", "tune", "confirm"].contains(&command.subcommand()) {
        return command;
    }
    let typed = typed();

    // A user who has not chosen `--spec` must see what a shared folder makes that flag run.
    if !typed.has("--spec") {
        let code = untyped_code(&command).unwrap_or_default();
        command = command.with_flags(code);
    }

    let engine = command.values_of("--engine").last();
    let has_other_engine = engine.is_some_and(|name| name != EngineKind::Maelstrom.name());
    for [flag, value] in KEPT_FLAGS.get().into_iter().flatten() {
        let has_no_effect = flag == "--maelstrom" && has_other_engine;
        if !command.has(flag) && !has_no_effect {
            command = command.with(flag, value);
        }
    }

    if command.subcommand() == "sweep" && !command.has(GATE_FLAG) {
        for condition in typed.values_of(GATE_FLAG) {
            command = command.with(GATE_FLAG, condition);
        }
    }
    command
}

/// Returns the flags that spell out what the `--spec` of `command` runs, where that has not been typed on this machine.
fn untyped_code(command: &CommandLine) -> Option<Vec<String>> {
    let spec = command
        .directory()
        .join(command.values_of("--spec").last()?);
    let folder = if spec.is_file() {
        spec.parent()?
    } else {
        &spec
    };

    let mut flags = Snapshot::read(folder)
        .and_then(|stored| read_defaults(&stored))
        .inspect_err(|error| {
            log::debug!("the sweep in {} is not read: {error:#}", folder.display())
        })
        .ok()??
        .unseen_flags();
    flags.retain(|flag| !is_replaced_in(command, flag));
    Some(flags.concat())
}

/// Returns whether `command` has its own values for the `--param` in `flag`.
fn is_replaced_in(command: &CommandLine, flag: &[String]) -> bool {
    let [name, stored] = flag else { return false };
    let parameter = stored.split('=').next();
    name == "--param" && (command.values_of(name)).any(|own| own.split('=').next() == parameter)
}

/// The commands to suggest when a sweep ends early.
pub(crate) struct Commands {
    /// Resumes the sweep.
    pub resume: CommandLine,
    /// Starts over in a new folder, and so deletes nothing.
    pub restart: CommandLine,
    /// The purpose and the command that add the typed values as further series, if they would replace stored ones.
    pub add_series: Option<(String, CommandLine)>,
}

impl Commands {
    /// Derives the commands from the typed one, whose output folder is `directory`. `inherited` holds the flags that
    /// were read from that folder; a command for a new folder must spell them out.
    pub fn new(directory: &Path, inherited: Vec<String>) -> Commands {
        Commands {
            resume: resume(typed(), directory),
            restart: restart(typed().with_flags(inherited), directory),
            add_series: None,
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

        let mut command = typed();
        for list in &lists {
            let [flag, values] = command::parameter_flag(&list.parameter, &list.all);
            command = command.without_parameter(list.parameter.name());
            if !matches!(list.parameter, Parameter::User(_)) {
                command = command.without(&[&flag]);
            }
            command = command.with(&flag, values);
        }

        let purpose = match &lists[..] {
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
        self.add_series = Some((purpose, resume(command, folder)));
        self
    }
}

/// Returns the command that resumes `command` in `directory`, and so deletes nothing.
pub(crate) fn resume(command: CommandLine, directory: &Path) -> CommandLine {
    let command = command.without(&["--force"]);
    if FOLDER_FLAGS.iter().any(|flag| command.has(flag)) {
        return command;
    }
    command.with_path("--out", directory)
}

fn restart(command: CommandLine, directory: &Path) -> CommandLine {
    command
        .without(&["--force", "--retry-failed"])
        .without(&FOLDER_FLAGS)
        .with_path("--out", free_folder_beside(directory))
}

#[cfg(test)]
mod tests {
    use bench_evidence::options::command_line::Reader;

    use super::*;

    fn parsed(line: &str) -> CommandLine {
        let words = shlex::split(line).unwrap().into_iter();
        parse(&words.map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn the_command_can_be_typed_as_it_is() {
        for (line, expected) in [
            ("b sweep --out x --force", "sweep --out x"),
            ("b sweep --name=x --rate 5", "sweep --name=x --rate 5"),
            ("b sweep --force", "sweep --out 'results/sweep 1'"),
            ("b confirm --force mine -o x", "confirm mine -o x"),
            (
                "b sweep --node-args --force --out x",
                "sweep --node-args --force --out x",
            ),
            (
                "b sweep --node-args '-x {a}' --out x",
                "sweep --node-args '-x {a}' --out x",
            ),
        ] {
            let command = resume(parsed(line), Path::new("results/sweep 1"));
            assert_eq!(
                command.render(Reader::Anyone),
                format!("bench-cli {expected}")
            );
        }
    }

    #[test]
    fn to_start_over_takes_a_new_folder() {
        for (line, expected) in [
            (
                "b sweep --retry-failed --rate 5",
                "b sweep --rate 5 --out x-2",
            ),
            (
                "b sweep -- --force --out y",
                "b sweep --out x-2 -- --force --out y",
            ),
            ("b sweep --force --out y", "b sweep --out x-2"),
        ] {
            assert_eq!(restart(parsed(line), Path::new("x")), parsed(expected));
        }
    }
}
