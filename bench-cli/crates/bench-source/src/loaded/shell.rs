//! Finds the code that a shell script starts. A variable is not expanded, but guessed to be a folder near the script,
//! or any part of a file's name.

use std::path::{Path, PathBuf};

use bench_runner::options::template::BATCH_TIMEOUT;
use bench_runner::{listing, program};

use super::{has_extension, is_built, is_code};
use crate::tokens::Language;
use crate::tree::{files_below, read, surroundings};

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
/// The programs that take a script or a folder to run, without their version numbers.
const INTERPRETERS: [&str; 10] = [
    "python", "pypy", "node", "bun", "deno", "tsx", "ruby", "perl", "php", "lua",
];
const PACKAGE_MANAGERS: [&str; 3] = ["npm", "yarn", "pnpm"];
const CLASS_PATH_FLAGS: [&str; 3] = ["-cp", "-classpath", "--class-path"];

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
    /// Whether the script sets `PATH`, so that a bare word may be a program in one of `folders`.
    sets_path: bool,
}

impl Named {
    /// Reads `text`, the commands of a script in the folder `home`.
    pub fn in_commands(home: &Path, text: &str) -> Named {
        let mut named = Named::default();
        let (mut builds, mut has_class_path) = (false, false);

        let text = with_package_scripts(text, home);
        for line in text.lines() {
            let line = &without_redirections(without_comment(line));
            let words = words(line);
            named.sets_path |= words.contains(&"PATH");
            builds |= BUILD_COMMANDS.iter().any(|command| runs(line, command));
            has_class_path |= words.iter().any(|word| CLASS_PATH_FLAGS.contains(word));

            for (previous, word) in std::iter::once(&"").chain(&words).zip(&words) {
                named.add(home, previous, word);
            }
            // A path with blanks has backslashes or quotes.
            for word in shlex::split(line)
                .into_iter()
                .flatten()
                .filter(|word| word.contains(' '))
            {
                named.add(home, "", &word);
            }
            for quoted in line.split(['"', '\'']).filter(|part| part.contains('/')) {
                named.add(home, "", quoted);
            }
            for command in line.split([';', '&', '|']) {
                for word in command.split_whitespace() {
                    named.add_matching(home, word);
                }
                named.add_script(home, &self::words(command));
                named.add_sourced(home, command);
            }
        }

        if builds {
            named.code.retain(|file| !is_built(file));
            named.add_below(home, |file| {
                Language::from_path(file).is_some_and(is_compiled)
            });
        } else if has_class_path {
            named.add_class_path(home);
        } else if named.code.is_empty() {
            named
                .code
                .extend(text.lines().filter_map(executed_from_path));
        }
        named
    }

    /// Notes what `word` names, which follows `previous` in a script in the folder `home`.
    fn add(&mut self, home: &Path, previous: &str, word: &str) {
        if ["-m", "import", "from"].contains(&previous) {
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
        let is_path = word.contains(['/', '.']) || self.sets_path;
        if path.is_dir() {
            self.folders.push(path);
        } else if [".", "source"].contains(&previous) || is_path && is_code(&path) {
            self.code.push(path);
        }
    }

    /// Notes the file that `command` reads into the shell, even if `$(…)` precedes its name.
    fn add_sourced(&mut self, home: &Path, command: &str) {
        if !runs(command, &["."]) && !runs(command, &["source"]) {
            return;
        }
        let mut named = words(command)
            .into_iter()
            .filter_map(|word| self.find(home, word));
        let file = named.find(|path| path.is_file());
        self.code.extend(file);
    }

    /// Notes what `command` runs if it starts an interpreter, whose script needs no extension and may be a folder.
    fn add_script(&mut self, home: &Path, command: &[&str]) {
        let Some(index) = command.iter().position(|word| is_interpreter(word)) else {
            return;
        };
        let operands = command[index + 1..]
            .iter()
            .take_while(|word| **word != "-m");
        let Some(script) = operands
            .filter(|word| !word.starts_with('-'))
            .find(|word| !["$", "$0", "dirname"].contains(word))
        else {
            return;
        };

        match self
            .find(home, script)
            .or_else(|| self.find(home, &format!("{script}.js")))
        {
            Some(folder) if folder.is_dir() => {
                let main =
                    package_field(&folder, &["main"]).unwrap_or_else(|| "index.js".to_owned());
                let entries = [format!("{main}.js"), main, "__main__.py".to_owned()];
                self.code.extend(entries.map(|entry| folder.join(entry)));
            }
            Some(file) if is_code(&file) || file.extension().is_none() => self.code.push(file),
            _ => {}
        }
    }

    /// Notes the code that `word` may name, if its last part has a wildcard or a variable, as in `target/node-*.jar`.
    fn add_matching(&mut self, home: &Path, word: &str) {
        let word = word
            .rsplit('=')
            .next()
            .unwrap_or_default()
            .replace(['"', '\''], "");
        let (folder, name) = word.rsplit_once('/').unwrap_or(("", &word));
        let pattern = with_wildcards(name);
        let has_extension = pattern
            .rsplit_once('.')
            .is_some_and(|(_, extension)| !extension.contains('*'));
        // A `--param` may choose among the scripts of a folder.
        let is_chosen_script =
            name.starts_with('{') && !name.contains(BATCH_TIMEOUT) && !folder.is_empty();
        if !pattern.contains('*') || !(has_extension || is_chosen_script) {
            return;
        }

        // What `$(dirname "$0")` leaves of the word is the script's own folder.
        let folder = match folder.rsplit(')').next().unwrap_or_default() {
            "" => Some(home.to_owned()),
            named => self.find(home, &format!("{named}/.")),
        };
        let Some(folder) = folder else { return };
        let files = listing::paths(&folder).into_iter();
        self.code.extend(files.filter(|file| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            matches(&pattern, &name) && is_code(file)
        }));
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

/// A user's own program may be called `node`, so a path counts only if it leads into a folder `bin`.
fn is_interpreter(word: &str) -> bool {
    let name = word.rsplit_once("/bin/").map_or(word, |(_, name)| name);
    let is_users = name != word && name == "node" && !word.starts_with("/usr/");
    !is_users
        && INTERPRETERS.contains(
            &name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.'),
        )
}

/// Reads a text from the `package.json` in `folder`.
fn package_field(folder: &Path, path: &[&str]) -> Option<String> {
    let package: serde_json::Value =
        serde_json::from_str(&read(&folder.join("package.json"))).ok()?;
    let field = path.iter().fold(&package, |json, key| &json[key]);
    field.as_str().map(str::to_owned)
}

/// Appends the scripts of `package.json` that `text` runs.
fn with_package_scripts(text: &str, home: &Path) -> String {
    let mut all = text.to_owned();
    for line in text.lines().map(without_comment) {
        let words = words(line).into_iter();
        for name in words.skip_while(|word| !PACKAGE_MANAGERS.contains(word)) {
            if let Some(script) =
                surroundings(home).find_map(|folder| package_field(folder, &["scripts", name]))
            {
                all = format!("{all}\n{script}");
            }
        }
    }
    all
}

fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// Replaces each `$NAME`, `${NAME}` and `{placeholder}` with `*`.
fn with_wildcards(name: &str) -> String {
    let mut pattern = String::new();
    let mut rest = name;
    while let Some(start) = rest.find(['$', '{']) {
        pattern = format!("{pattern}{}*", &rest[..start]);
        rest = match rest[start..].trim_start_matches('$').strip_prefix('{') {
            Some(inside) => inside.split_once('}').map_or("", |(_, after)| after),
            None => rest[start + 1..].trim_start_matches(is_in_name),
        };
    }
    pattern + rest
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else {
        return pattern == name;
    };
    name.strip_prefix(first).is_some_and(|name| {
        let mut starts = name
            .char_indices()
            .map(|(start, _)| start)
            .chain([name.len()]);
        starts.any(|start| matches(rest, &name[start..]))
    })
}

fn is_compiled(language: Language) -> bool {
    !language.is_script() && language != Language::Other(true, "#")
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

/// Returns the program on `PATH` by which `line` replaces the shell, such as one that `go install` has put there.
pub(super) fn executed_from_path(line: &str) -> Option<PathBuf> {
    let mut command = without_comment(line)
        .split_whitespace()
        .skip_while(|word| *word != "exec");
    let name = command.find(|word| !["exec", "env"].contains(word) && !word.contains('='))?;
    // A launcher, such as `uv` or `java`, is told what to run.
    let is_launcher = is_interpreter(name)
        || command
            .next()
            .is_some_and(|word| !word.starts_with("--") && !word.contains('$'));
    (!name.contains('/') && !is_launcher).then(|| program::on_path(name))?
}

fn words(line: &str) -> Vec<&str> {
    let words =
        line.split(|letter: char| letter.is_whitespace() || "\"'`(){};:=|&*,<>".contains(letter));
    words.filter(|word| !word.is_empty()).collect()
}

/// Returns whether one of the commands in `line` begins with the words of `command`.
fn runs(line: &str, command: &[&str]) -> bool {
    line.split([';', '&', '|', '(']).any(|part| {
        let words = part.split_whitespace().skip_while(|word| {
            ["exec", "env", "if", "then", "else", "do", "{"].contains(word) || word.contains('=')
        });
        words.take(command.len()).eq(command.iter().copied())
    })
}
