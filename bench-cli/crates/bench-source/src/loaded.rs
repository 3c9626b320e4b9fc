//! Reads which of the user's files the program of `--bin` imports, starts or names, where that cannot be observed.
//!
//! Code is kept apart from a file that a script merely names, which may be its settings, but also its state.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bench_evidence::listing;
use bench_runner::program;

use crate::references;
use crate::tokens::{self, Kind, Language};
use crate::toolchain::imported_modules;
use crate::tree::{self, parent, read};

mod python;
mod shell;
#[cfg(test)]
mod tests;

const BUILD_OUTPUTS: [&str; 8] = ["jar", "class", "dll", "so", "dylib", "beam", "wasm", "pyz"];
const SYSTEM_FOLDERS: [&str; 11] = [
    "usr", "bin", "sbin", "lib", "lib64", "etc", "opt", "nix", "snap", "System", "Library",
];

/// The code that a program imports or starts, directly or not.
#[derive(Debug)]
pub struct Loaded {
    /// In a stable order, and without the program itself.
    pub files: Vec<PathBuf>,
    /// Those of `files` and the program that are text in a known language, for [`named_files`].
    pub scripts: Vec<PathBuf>,
    /// False if a shell script may start code that it does not name.
    pub is_complete: bool,
}

/// Reads `program`, and the `scripts` that it is known to use. `launch` has its variables and arguments, as a shell
/// would get them. Nothing is executed.
pub fn loaded_files(program: &Path, launch: &str, scripts: &[PathBuf]) -> Loaded {
    let Ok(program) = program.canonicalize() else {
        return Loaded {
            files: Vec::new(),
            scripts: Vec::new(),
            is_complete: true,
        };
    };
    let home = parent(&program).to_owned();
    let named = shell::Named::in_commands(&home, launch);
    let mut search = Search {
        home,
        followed_imports: BTreeSet::new(),
        search_path: named.folders.into_iter().collect(),
        packages: python::Packages::default(),
        is_complete: true,
    };
    let mut started = Vec::from_iter(
        named
            .code
            .iter()
            .chain(scripts)
            .filter_map(|file| search.as_users_file(file)),
    );
    started.push(program.clone());

    // A module may extend the search path of the file that imports it.
    loop {
        let known_folders = search.search_path.len();
        let found = search.reachable_from(&started);
        if search.search_path.len() == known_folders {
            return Loaded {
                scripts: Vec::from_iter(found.iter().filter(|file| is_script(file)).cloned()),
                files: found.into_iter().filter(|file| *file != program).collect(),
                is_complete: search.is_complete,
            };
        }
    }
}

/// Returns the existing files that `script` names, apart from code, which [`loaded_files`] finds.
pub fn named_files(script: &Path) -> BTreeSet<PathBuf> {
    let head = program::head(script).unwrap_or_default();
    let text = read(script);

    let mut named = BTreeSet::new();
    if shell::is_shell_script(script, &head) {
        named.extend(references::in_command(&text, parent(script)));
        named.extend(shell::Named::in_commands(parent(script), &text).other_files);
    } else if let Some(language) = Language::of(script, &head) {
        named.extend(paths_in_strings(script, &text, language));
    }

    named.retain(|file| file.is_file() && !is_code(file));
    named
}

struct Search {
    /// The folder of the program.
    home: PathBuf,
    followed_imports: BTreeSet<PathBuf>,
    /// The folders that scripts name, in which an interpreter may look for modules.
    search_path: BTreeSet<PathBuf>,
    packages: python::Packages,
    is_complete: bool,
}

impl Search {
    fn reachable_from(&mut self, started: &[PathBuf]) -> BTreeSet<PathBuf> {
        self.followed_imports.clear();
        let mut found = BTreeSet::from_iter(started.iter().cloned());
        let mut pending = started.to_vec();
        while let Some(file) = pending.pop() {
            for loaded in self.loaded_by(&file) {
                if let Some(real) = self.as_users_file(&loaded)
                    && found.insert(real.clone())
                {
                    pending.push(real);
                }
            }
        }
        found
    }

    fn loaded_by(&mut self, file: &Path) -> Vec<PathBuf> {
        let head = program::head(file).unwrap_or_default();
        if shell::is_shell_script(file, &head) {
            let named = shell::Named::in_commands(parent(file), &read(file));
            let is_readable = |started: &PathBuf| self.as_users_file(started).is_some();
            self.is_complete &= !named.has_unknown_command && named.started.iter().all(is_readable);
            self.search_path.extend(named.folders);
            return named.code;
        }
        if is_perl(file, &head) {
            return perl_modules(file, &self.home);
        }
        let Some(language) = Language::of(file, &head) else {
            return assemblies_beside(file);
        };

        let mut loaded = named_code(file, language);
        if language == Language::Python {
            let is_started = !self.followed_imports.contains(file);
            let modules =
                python::imported(file, is_started, &mut self.search_path, &mut self.packages);
            self.followed_imports.extend(
                modules
                    .iter()
                    .filter_map(|module| module.canonicalize().ok()),
            );
            loaded.extend(modules);
        } else if !self.followed_imports.contains(file) {
            let modules = imported_modules(
                file,
                language,
                &Vec::from_iter(self.search_path.iter().cloned()),
            );
            self.followed_imports.extend(modules.iter().cloned());
            loaded.extend(modules);
        }
        loaded
    }

    /// Resolves the links in `path`. Returns `None` for a file of the system or of an installed package.
    fn as_users_file(&self, path: &Path) -> Option<PathBuf> {
        let is_installed = |path: &Path| {
            let mut folders =
                (path.ancestors().skip(1)).take_while(|above| !self.home.starts_with(above));
            folders.any(|folder| {
                SYSTEM_FOLDERS
                    .iter()
                    .any(|name| folder == Path::new("/").join(name))
                    || ["node_modules", "site-packages"]
                        .iter()
                        .any(|name| folder.ends_with(name))
                    || folder.join("pyvenv.cfg").exists()
            })
        };
        let real = path.canonicalize().ok()?;
        (real.is_file() && !is_installed(path) && !is_installed(&real)).then_some(real)
    }
}

fn has_extension(file: &Path, extensions: &[&str]) -> bool {
    file.extension()
        .is_some_and(|own| extensions.iter().any(|extension| own == *extension))
}

/// Returns whether a build has made `file`. The permission to execute says nothing, since some file systems give it to all.
fn is_built(file: &Path) -> bool {
    has_extension(file, &BUILD_OUTPUTS) || program::is_native(file)
}

fn is_script(file: &Path) -> bool {
    Language::of(file, &program::head(file).unwrap_or_default()).is_some()
}

fn is_code(file: &Path) -> bool {
    file.is_file() && (is_built(file) || is_script(file))
}

/// Returns what the strings in `text` name: from the folder of its `file`, or by an absolute path.
fn paths_in_strings(file: &Path, text: &str, language: Language) -> BTreeSet<PathBuf> {
    let mut paths = references::in_code(file, text, language);
    for token in tokens::tokens(text, language) {
        let path = Path::new(token.text.trim_matches(['"', '\'', '`']));
        if token.kind == Kind::Text && path.is_absolute() {
            paths.insert(path.to_owned());
        }
    }
    paths
}

/// Returns the code that the strings in `file` name.
fn named_code(file: &Path, language: Language) -> Vec<PathBuf> {
    let text = without_writes(&read(file));

    let is_imported_json = |path: &Path| {
        let imports_it = |line: &str| {
            (line.contains("require(") || line.starts_with("import "))
                && line.contains(&tree::stem(path))
        };
        language == Language::JavaScript
            && has_extension(path, &["json"])
            && text.lines().any(imports_it)
    };
    paths_in_strings(file, &text, language)
        .into_iter()
        .filter(|path| is_code(path) || is_imported_json(path))
        .collect()
}

/// Removes the arguments of the calls that write a file.
fn without_writes(text: &str) -> String {
    const WRITERS: [&str; 3] = ["writeFile", "writeFileSync", "File.write"];
    const MODES: [&str; 5] = ["w", "wb", "w+", "a", "ab"];

    let mut kept = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('(') {
        kept.push_str(before);
        kept.push('(');
        let is_open = before.ends_with("open") && !before.ends_with("Popen");
        let is_writer = WRITERS.iter().any(|name| before.ends_with(name));
        let arguments = if is_open || is_writer {
            arguments_on_line(after)
        } else {
            ""
        };
        let has_mode = arguments
            .split(['"', '\''])
            .any(|part| MODES.contains(&part));
        rest = if is_writer || has_mode {
            &after[arguments.len()..]
        } else {
            after
        };
    }
    kept + rest
}

/// Returns what precedes the parenthesis that closes a call, if that is on the first line of `text`.
fn arguments_on_line(text: &str) -> &str {
    let mut depth = 0;
    let end = text.lines().next().unwrap_or_default().find(|letter| {
        depth += i32::from(letter == '(') - i32::from(letter == ')');
        depth < 0
    });
    &text[..end.unwrap_or(0)]
}

/// Returns the libraries of a .NET program, whose launcher stays the same when its code changes.
fn assemblies_beside(file: &Path) -> Vec<PathBuf> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let settings = format!("{}.runtimeconfig.json", name.trim_end_matches(".dll"));
    if !file.with_file_name(settings).exists() {
        return Vec::new();
    }

    let mut assemblies = listing::paths(parent(file));
    assemblies.retain(|path| has_extension(path, &["dll"]));
    assemblies
}

fn is_perl(file: &Path, head: &[u8]) -> bool {
    has_extension(file, &["pl", "pm"])
        || program::shebang(head).is_some_and(|line| line.contains("perl"))
}

/// Returns the files that `file` names, and the modules below `home` that it uses.
fn perl_modules(file: &Path, home: &Path) -> Vec<PathBuf> {
    let text = read(file);
    let used: Vec<String> = text
        .split([';', '\n'])
        .filter_map(
            |statement| match statement.split_whitespace().collect::<Vec<_>>()[..] {
                ["use" | "require", module, ..] => {
                    Some(format!("{}.pm", module.replace("::", "/")))
                }
                _ => None,
            },
        )
        .collect();

    let mut modules = tree::files_below(home);
    modules.retain(|module| used.iter().any(|name| module.ends_with(name)));
    modules.extend(named_code(file, Language::Other(true, "#")));
    modules
}
