//! A command of bench-cli that a message suggests. It stays a value until [`CommandLine::render`] makes it text.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::usage::PROGRAM;
use super::{secrets, shell};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct CommandLine {
    /// Where the command must run, unless that is the current directory.
    directory: Option<PathBuf>,
    variables: Vec<(String, String)>,
    subcommand: String,
    arguments: Vec<Argument>,
    node_args: Vec<String>,
}

/// An operand, a switch, or a flag with its value. The words keep the user's spelling: `--rate 5` or `--rate=5`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Argument(Vec<String>);

/// Who reads a rendered command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// Has started this process, and pastes the command into the same shell.
    User,
    /// Reads a stored file, perhaps on another machine.
    Anyone,
}

/// How the user has started this process.
pub struct User {
    /// The path of the program, which need not be on `PATH`.
    pub program: PathBuf,
    /// Adds the flags that follow from the user's own command, such as its gates.
    pub complete: fn(CommandLine) -> CommandLine,
}

/// Stays empty in a program that uses the library, whose commands are then those for anyone.
static USER: OnceLock<User> = OnceLock::new();

pub fn set_user(user: User) {
    USER.get_or_init(|| user);
}

impl CommandLine {
    pub fn new(subcommand: &str) -> CommandLine {
        CommandLine {
            subcommand: subcommand.to_owned(),
            ..CommandLine::default()
        }
    }

    /// Reads the `words` that the user has typed after `subcommand`. `is_switch` tells which flags take no value.
    pub fn from_typed(
        subcommand: &str,
        words: impl IntoIterator<Item = String>,
        is_switch: impl Fn(&str) -> bool,
    ) -> CommandLine {
        let mut command = CommandLine::new(subcommand);
        command.append(words, is_switch);
        command
    }

    fn append(
        &mut self,
        words: impl IntoIterator<Item = String>,
        is_switch: impl Fn(&str) -> bool,
    ) {
        let mut words = words.into_iter().peekable();
        while let Some(word) = words.next() {
            if word == "--" {
                return self.node_args.extend(words);
            }

            let takes_value = word.starts_with('-') && !word.contains('=') && !is_switch(&word);
            // The value of `--node-args` may look like a flag.
            let value = words
                .next_if(|next| takes_value && (word == "--node-args" || !next.starts_with('-')));
            self.arguments
                .push(Argument([word].into_iter().chain(value).collect()));
        }
    }

    pub fn with(mut self, flag: &str, value: impl ToString) -> CommandLine {
        self.arguments
            .push(Argument(vec![flag.to_owned(), value.to_string()]));
        self
    }

    pub fn with_path(self, flag: &str, path: impl AsRef<Path>) -> CommandLine {
        self.with(flag, shell::path_argument(path))
    }

    pub fn with_switch(mut self, flag: &str) -> CommandLine {
        self.arguments.push(Argument(vec![flag.to_owned()]));
        self
    }

    pub fn with_operand(self, path: impl AsRef<Path>) -> CommandLine {
        self.with_switch(&shell::path_argument(path))
    }

    /// Adds `words`, which are flags and their values.
    pub fn with_flags(mut self, words: impl IntoIterator<Item = String>) -> CommandLine {
        self.append(words, |_| false);
        self
    }

    /// Adds a `--node-env` for each of `variables`, and the node's arguments.
    pub fn with_node_inputs(mut self, variables: &[(String, String)], args: &[String]) -> Self {
        self.node_args.extend_from_slice(args);
        variables.iter().fold(self, |command, (name, value)| {
            command.with("--node-env", format!("{name}={value}"))
        })
    }

    /// Sets `variables` in the environment of the command itself.
    pub fn in_environment(mut self, variables: impl IntoIterator<Item = (String, String)>) -> Self {
        self.variables.extend(variables);
        self
    }

    /// Makes the command run in `directory`, or in the current one for `None`.
    pub fn in_directory(mut self, directory: Option<&Path>) -> CommandLine {
        self.directory = directory.map(Path::to_owned);
        self
    }

    /// Removes `flags`, with their values.
    pub fn without(mut self, flags: &[&str]) -> CommandLine {
        self.arguments
            .retain(|argument| !flags.contains(&argument.flag()));
        self
    }

    /// Removes each `--param` that has this `name`.
    pub fn without_parameter(mut self, name: &str) -> CommandLine {
        let start = format!("--param={name}=");
        self.arguments
            .retain(|Argument(words)| !words.join("=").starts_with(&start));
        self
    }

    /// Replaces the value of the last `flag`, which is the one that counts. Returns `None` if there is none.
    pub fn replacing(mut self, flag: &str, value: &str) -> Option<CommandLine> {
        let mut arguments = self.arguments.iter_mut();
        let Argument(words) = arguments.rfind(|argument| argument.flag() == flag)?;
        match &mut words[..] {
            [_, old] => value.clone_into(old),
            _ => words[0] = format!("{flag}={value}"),
        }
        Some(self)
    }

    pub fn subcommand(&self) -> &str {
        &self.subcommand
    }

    pub fn directory(&self) -> &Path {
        self.directory.as_deref().unwrap_or(Path::new("."))
    }

    pub fn has(&self, flag: &str) -> bool {
        (self.arguments.iter()).any(|argument| argument.flag() == flag)
    }

    pub fn values_of(&self, flag: &str) -> impl Iterator<Item = &str> {
        (self.arguments.iter())
            .filter(move |argument| argument.flag() == flag)
            .filter_map(Argument::value)
    }

    /// Returns the text that `reader` can paste into a shell. It never has the value of a secret.
    pub fn render(&self, reader: Reader) -> String {
        let (command, mut program) = match (reader, USER.get()) {
            (Reader::User, Some(user)) => ((user.complete)(self.clone()), user.program.clone()),
            _ => (self.clone(), PathBuf::from(PROGRAM)),
        };

        let mut text = String::new();
        if let Some(directory) = &command.directory {
            text = format!("cd {} && ", shell::path(directory));
            // A relative path would break after the `cd`. A bare name is still found on `PATH`.
            if program.components().count() > 1 {
                program = std::path::absolute(&program).unwrap_or(program);
            }
        }

        let mut words = vec![shell::path_argument(program), command.subcommand];
        words.extend(command.arguments.into_iter().flat_map(|Argument(own)| own));
        if !command.node_args.is_empty() {
            words.push("--".to_owned());
            words.extend(command.node_args);
        }
        text + &shell::assignments(&command.variables) + &shell::join(&secrets::hidden_in(words))
    }
}

impl Argument {
    fn flag(&self) -> &str {
        self.0[0].split('=').next().unwrap_or_default()
    }

    fn value(&self) -> Option<&str> {
        match self.0.get(1) {
            Some(value) => Some(value),
            None => self.0[0].split_once('=').map(|(_, value)| value),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(line: &str) -> CommandLine {
        CommandLine::from_typed("sweep", shlex::split(line).unwrap(), |flag| {
            flag == "--force"
        })
    }

    #[test]
    fn each_value_of_a_flag_is_found_but_none_among_the_nodes_arguments() {
        let command = typed("--if a=1 --node-args --if=x --if=b>=2 -- --if y");
        assert!(command.values_of("--if").eq(["a=1", "b>=2"]));
    }

    #[test]
    fn only_the_flag_that_counts_is_replaced() {
        for (line, expected) in [
            ("--bin=a", Some("--bin=new")),
            (
                "--bin a --bin a --node-args --bin=x",
                Some("--bin a --bin new --node-args --bin=x"),
            ),
            ("-- --bin a", None),
        ] {
            assert_eq!(typed(line).replacing("--bin", "new"), expected.map(typed));
        }
    }

    #[test]
    fn edits_touch_neither_operands_nor_the_nodes_arguments() {
        let command = typed("--force mine --out=a --out b --node-args --force -- --out c")
            .without(&["--force", "--out"])
            .with_path("--out", "-d");
        assert_eq!(
            command.render(Reader::Anyone),
            "bench-cli sweep mine --node-args --force --out ./-d -- --out c"
        );
    }

    #[test]
    fn only_the_user_gets_the_path_of_the_program_and_the_completion() {
        set_user(User {
            program: "target/bench-cli".into(),
            complete: |command| command.with("--fail-if", "unmet"),
        });
        let command =
            typed("--bin bench-cli -- x").in_environment([("A".to_owned(), "1".to_owned())]);
        assert_eq!(
            command.render(Reader::User),
            "A=1 target/bench-cli sweep --bin bench-cli --fail-if unmet -- x"
        );
        assert_eq!(
            command.render(Reader::Anyone),
            "A=1 bench-cli sweep --bin bench-cli -- x"
        );

        let elsewhere = typed("").in_directory(Some(Path::new("/app")));
        let program = shell::path(&std::path::absolute("target/bench-cli").unwrap());
        assert_eq!(
            elsewhere.render(Reader::User),
            format!("cd /app && {program} sweep --fail-if unmet")
        );
    }

    #[test]
    fn the_text_has_the_directory_and_the_variables_but_no_secret() {
        let command = typed("--node-env A_TOKEN=x")
            .in_environment([("WAIT".to_owned(), "1 s".to_owned())])
            .in_directory(Some(Path::new("/my work")));
        assert_eq!(
            command.render(Reader::Anyone),
            "cd '/my work' && WAIT='1 s' bench-cli sweep --node-env 'A_TOKEN=***'"
        );
    }
}
