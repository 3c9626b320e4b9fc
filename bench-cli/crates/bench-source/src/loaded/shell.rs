//! Finds the code that a shell script starts. Variables are not expanded, but guessed to be folders near the script.

use std::path::{Path, PathBuf};

use bench_runner::listing;

use super::{has_extension, is_built, is_code};
use crate::tokens::Language;
use crate::tree::{self, parent, surroundings};

/// Commands that compile. What they write changes while the node runs, so their sources count instead.
const BUILD_COMMANDS: [&[&str]; 12] = [
    &["go", "run"],
    &["go", "build"],
    &["cargo", "run"],
    &["cargo", "build"],
    &["dotnet", "run"],
    &["dotnet", "build"],
    &["mix", "run"],
    &["javac"],
    &["mvn"],
    &["gradle"],
    &["./gradlew"],
    &["make"],
];
const CLASS_PATH_FLAGS: [&str; 3] = ["-cp", "-classpath", "--class-path"];

pub(super) fn is_shell_script(file: &Path, head: &[u8]) -> bool {
    let first_line = head.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let is_shell = |word: &str| word.ends_with("sh");
    has_extension(file, &["sh", "bash", "env"])
        || first_line.starts_with(b"#!")
            && String::from_utf8_lossy(first_line)
                .split_whitespace()
                .any(is_shell)
}

/// What the commands of a script name.
#[derive(Default)]
pub(super) struct Named {
    pub code: Vec<PathBuf>,
    pub folders: Vec<PathBuf>,
}

impl Named {
    pub fn in_script(script: &Path, text: &str) -> Named {
        let home = parent(script);
        let mut named = Named::default();
        let (mut builds, mut has_class_path) = (false, false);

        for line in text.lines().map(without_comment) {
            let words = words(line);
            builds |= BUILD_COMMANDS.iter().any(|command| runs(line, command));
            has_class_path |= words.iter().any(|word| CLASS_PATH_FLAGS.contains(word));

            for (previous, word) in std::iter::once(&"").chain(&words).zip(&words) {
                named.add(home, previous, word);
            }
            // A path with blanks is in quotes.
            for quoted in line.split(['"', '\'']).filter(|part| part.contains('/')) {
                named.add(home, "", quoted);
            }
        }

        if builds {
            named.code.retain(|file| !is_built(file));
            named.add_below(home, |file| {
                Language::from_path(file).is_some_and(is_compiled)
            });
        } else if has_class_path {
            named.add_class_path(home);
        }
        named
    }

    /// Notes what `word` names, which follows `previous` in a script in the folder `home`.
    fn add(&mut self, home: &Path, previous: &str, word: &str) {
        if previous == "-m" {
            let module = word.replace('.', "/");
            for file in [format!("{module}.py"), format!("{module}/__main__.py")] {
                self.code.extend(self.find(home, &file));
            }
            return;
        }

        let Some(path) = self.find(home, word) else {
            return;
        };
        // A bare word is a command on `PATH`, or an argument.
        let is_path = word.contains(['/', '.']);
        if path.is_dir() {
            if ["node", "bun"].contains(&previous) {
                self.code.push(path.join("index.js"));
            }
            self.folders.push(path);
        } else if [".", "source"].contains(&previous) || is_path && is_code(&path) {
            self.code.push(path);
        }
    }

    fn find(&self, home: &Path, word: &str) -> Option<PathBuf> {
        let (prefix, rest) = word.split_once('/').unwrap_or((word, ""));
        let begins_with_variable =
            !rest.is_empty() && (prefix.is_empty() || prefix.starts_with('$') || prefix == "~");
        // An earlier `cd` or variable may have named the folder.
        let earlier = self.folders.iter().rev().map(PathBuf::as_path);
        let bases = std::iter::once(home).chain(earlier);

        let candidates: Vec<PathBuf> = if begins_with_variable {
            let users_home = std::env::home_dir();
            let near = bases.chain(surroundings(home)).chain(users_home.as_deref());
            let absolute = prefix.is_empty().then(|| PathBuf::from(word));
            absolute
                .into_iter()
                .chain(near.map(|base| base.join(rest)))
                .collect()
        } else {
            bases.map(|base| base.join(word)).collect()
        };
        candidates
            .into_iter()
            .find(|path| path.exists() && path.parent().is_some())
    }

    /// Adds what the JVM loads from the named folders, or else from the script's own.
    fn add_class_path(&mut self, home: &Path) {
        let is_loaded = |file: &Path| has_extension(file, &["class", "jar"]);
        for folder in self.folders.clone() {
            self.code.extend(
                files_below(&folder)
                    .into_iter()
                    .filter(|file| is_loaded(file)),
            );
        }
        if !self.code.iter().any(|file| is_loaded(file)) {
            self.add_below(home, is_loaded);
        }
    }

    fn add_below(&mut self, home: &Path, is_wanted: impl Fn(&Path) -> bool) {
        let folders = std::iter::once(home).chain(self.folders.iter().map(PathBuf::as_path));
        let files: Vec<PathBuf> = folders
            .flat_map(files_below)
            .filter(|file| is_wanted(file))
            .collect();
        self.code.extend(files);
    }
}

fn is_compiled(language: Language) -> bool {
    !language.is_script() && language != Language::Other(true, "#")
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let all = (!tree::is_shared(folder)).then(|| tree::walk(folder).ok());
    all.flatten().unwrap_or_else(|| listing::paths(folder))
}

fn without_comment(line: &str) -> &str {
    let line = line.trim_start();
    if line.starts_with('#') {
        ""
    } else {
        line.split(" #").next().unwrap_or(line)
    }
}

fn words(line: &str) -> Vec<&str> {
    let words =
        line.split(|letter: char| letter.is_whitespace() || "\"'`(){};:=|&*,<>".contains(letter));
    words.filter(|word| !word.is_empty()).collect()
}

/// Returns whether one of the commands in `line` begins with the words of `command`.
fn runs(line: &str, command: &[&str]) -> bool {
    line.split([';', '&', '|', '(']).any(|part| {
        let words = part
            .split_whitespace()
            .skip_while(|word| ["exec", "env", "then"].contains(word) || word.contains('='));
        words.take(command.len()).eq(command.iter().copied())
    })
}
