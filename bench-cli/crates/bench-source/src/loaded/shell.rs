//! Finds the code that a shell script starts, if each of its commands plainly names that code.

use std::path::{Path, PathBuf};

use bench_runner::program;

use super::{has_extension, is_code};
use crate::node_folder::is_of_system;
use crate::tree::surroundings;

/// The ways in which a script names its own folder.
const OWN_FOLDER: [&str; 3] = [r#"$(dirname "$0")"#, "$(dirname $0)", "${0%/*}"];
/// The words that may precede a command.
const KEYWORDS: [&str; 11] = [
    "exec", "env", "if", "then", "elif", "else", "while", "until", "do", "!", "{",
];
/// Commands that start no code of the user's.
const PLAIN_COMMANDS: [&str; 18] = [
    "set", "export", "unset", "shift", "exit", "echo", "printf", "read", "test", "[", ":", "true",
    "fi", "done", "}", "cat", "sleep", "mkdir",
];
/// The programs whose first operand is code that [`super`] can read, or that is complete in itself.
const INTERPRETERS: [&str; 6] = ["python", "pypy", "node", "ruby", "perl", "java"];

pub(super) fn is_shell_script(file: &Path, head: &[u8]) -> bool {
    let shebang = program::shebang(head).unwrap_or_default();
    has_extension(file, &["sh", "bash", "env"])
        || shebang.split_whitespace().any(|word| word.ends_with("sh"))
}

/// What the commands of a script name.
#[derive(Default)]
pub(super) struct Named {
    pub code: Vec<PathBuf>,
    pub folders: Vec<PathBuf>,
    /// The files that are no code.
    pub other_files: Vec<PathBuf>,
    /// The programs that the commands start. They are also in `code`.
    pub started: Vec<PathBuf>,
    /// Whether a command may start code that it does not name, as `make`, `npm start` and `python -m app` do.
    pub has_unknown_command: bool,
}

impl Named {
    /// Reads `text`, the commands of a script in the folder `home`.
    pub fn in_commands(home: &Path, text: &str) -> Named {
        let mut named = Named::default();
        let text = OWN_FOLDER
            .iter()
            .fold(text.to_owned(), |text, idiom| text.replace(idiom, "$DIR"));

        for line in text.lines() {
            let line = without_redirections(without_comment(line));
            for command in line.split([';', '&', '|']) {
                let words = shlex::split(command);
                let has_substitution =
                    command.replace("$((", "").contains("$(") || command.contains('`');
                let is_known = words
                    .as_ref()
                    .is_some_and(|words| named.add_command(home, words));
                named.has_unknown_command |= !is_known || has_substitution;

                for word in words.iter().flatten().map(String::as_str).chain([command]) {
                    named.add_paths(home, word);
                }
            }
        }
        named
    }

    /// Notes the files and the folders whose paths are in `text`.
    fn add_paths(&mut self, home: &Path, text: &str) {
        let parts =
            text.split(|letter: char| letter.is_whitespace() || "\"'`():=*,".contains(letter));
        let value = text.split_once('=').map(|(_, value)| value);
        // A bare word is a command on `PATH`, or an argument.
        for word in parts
            .chain([text])
            .chain(value)
            .filter(|word| word.contains(['/', '.']))
        {
            match find(home, word) {
                Some(folder) if folder.is_dir() => self.folders.push(folder),
                Some(file) if is_code(&file) => self.code.push(file),
                Some(file) => self.other_files.push(file),
                None => {}
            }
        }
    }

    /// Notes what the command with these `words` starts. Returns whether that is known.
    fn add_command(&mut self, home: &Path, words: &[String]) -> bool {
        let mut words = words.iter().map(String::as_str);
        let sets_search_path = words.clone().any(|word| word.contains("PATH="));
        let Some(command) = words.find(|word| !KEYWORDS.contains(word) && !word.contains('='))
        else {
            return !sets_search_path;
        };
        let operand = words.find(|word| !word.starts_with('-'));

        let started = match command {
            _ if PLAIN_COMMANDS.contains(&command) => return !sets_search_path,
            "cd" => return operand == Some("$DIR"),
            "." | "source" => operand,
            _ if is_interpreter(command) => operand,
            _ if command.contains('/') => Some(command),
            _ => {
                self.code.extend(program::on_path(command));
                None
            }
        };
        let Some(file) = started
            .and_then(|word| find(home, word))
            .filter(|path| path.is_file())
        else {
            return false;
        };

        // An interpreter of the user's own has packages of its own.
        let is_own_interpreter = command.contains("/bin/")
            && has_name_of_interpreter(command)
            && !is_interpreter(command);
        self.code.push(file.clone());
        self.started.push(file);
        !sets_search_path && !is_own_interpreter
    }
}

/// Returns whether `command` is an interpreter on `PATH` or of the system.
fn is_interpreter(command: &str) -> bool {
    has_name_of_interpreter(command) && (!command.contains('/') || is_of_system(Path::new(command)))
}

fn has_name_of_interpreter(command: &str) -> bool {
    let name = command.rsplit('/').next().unwrap_or(command);
    INTERPRETERS
        .contains(&name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.'))
}

/// Returns what `word` names. A variable at its start, or an earlier `cd`, is taken for a folder near the script.
fn find(home: &Path, word: &str) -> Option<PathBuf> {
    let rest = match word.split_once('/') {
        Some((prefix, rest)) if prefix.starts_with('$') || prefix == "~" => rest,
        _ => word,
    };
    let users_home = if rest == word {
        None
    } else {
        std::env::home_dir()
    };
    let bases = surroundings(home).chain(users_home.as_deref());
    bases
        .map(|base| base.join(rest))
        .find(|path| path.exists() && path.parent().is_some())
}

fn without_comment(line: &str) -> &str {
    let line = line.trim_start();
    if line.starts_with('#') {
        ""
    } else {
        line.split(" #").next().unwrap_or(line)
    }
}

/// Removes each `>` with its target. A file that a command writes is no code, whatever its name.
fn without_redirections(line: &str) -> String {
    let mut quote = None;
    let mut is_in_target = false;
    let mut previous = ' ';
    let mut kept = line.to_owned();
    kept.retain(|letter| {
        match (quote, letter) {
            (Some(open), _) => quote = (letter != open).then_some(open),
            (None, '"' | '\'') => quote = Some(letter),
            (None, '>') => is_in_target = true,
            (None, ' ' | '\t' | '&') if previous == '>' => return false,
            (None, ' ' | '\t' | ';' | '&' | '|') => is_in_target = false,
            _ => {}
        }
        previous = letter;
        !is_in_target
    });
    kept
}
