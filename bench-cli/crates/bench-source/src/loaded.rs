//! Lists the user's files that the program of `--bin` imports or starts, so that an edit of any of them is noticed.
//!
//! Only code counts. A file that a script merely names may be its log or its state, which every run changes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bench_runner::{listing, program};

use crate::references;
use crate::tokens::{self, Kind, Language};
use crate::toolchain::imported_modules;
use crate::tree::{self, parent, read};

mod shell;
#[cfg(test)]
mod tests;

const BUILD_OUTPUTS: [&str; 8] = ["jar", "class", "dll", "so", "dylib", "beam", "wasm", "pyz"];
const SYSTEM_FOLDERS: [&str; 11] = [
    "usr", "bin", "sbin", "lib", "lib64", "etc", "opt", "nix", "snap", "System", "Library",
];

/// Returns the code that `program` imports or starts, directly or not, in a stable order. Nothing is executed.
pub fn loaded_files(program: &Path) -> Vec<PathBuf> {
    let Ok(program) = program.canonicalize() else {
        return Vec::new();
    };
    let mut search = Search {
        home: parent(&program).to_owned(),
        found: BTreeSet::from([program.clone()]),
        followed_imports: BTreeSet::new(),
        search_path: Vec::new(),
    };

    let mut pending = vec![program.clone()];
    while let Some(file) = pending.pop() {
        for loaded in search.loaded_by(&file) {
            if let Some(real) = search.as_users_file(&loaded)
                && search.found.insert(real.clone())
            {
                pending.push(real);
            }
        }
    }

    search.found.remove(&program);
    search.found.into_iter().collect()
}

struct Search {
    /// The folder of the program.
    home: PathBuf,
    found: BTreeSet<PathBuf>,
    followed_imports: BTreeSet<PathBuf>,
    /// The folders that shell scripts name, in which an interpreter may look for modules.
    search_path: Vec<PathBuf>,
}

impl Search {
    fn loaded_by(&mut self, file: &Path) -> Vec<PathBuf> {
        let head = program::head(file).unwrap_or_default();
        if shell::is_shell_script(file, &head) {
            let named = shell::Named::in_script(file, &read(file));
            self.search_path.extend(named.folders);
            return named.code;
        }
        let Some(language) = Language::of(file, &head) else {
            return assemblies_beside(file);
        };

        let mut loaded = named_code(file, language);
        if !self.followed_imports.contains(file) {
            let modules = imported_modules(file, language, &self.search_path);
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

fn is_code(file: &Path) -> bool {
    file.is_file()
        && (is_built(file)
            || Language::of(file, &program::head(file).unwrap_or_default()).is_some())
}

/// Returns the code that the strings in `file` name.
fn named_code(file: &Path, language: Language) -> Vec<PathBuf> {
    let text = read(file);
    let strings = tokens::tokens(&text, language)
        .into_iter()
        .filter(|token| token.kind == Kind::Text);
    let absolute = strings
        .map(|token| PathBuf::from(token.text.trim_matches(['"', '\'', '`'])))
        .filter(|path| path.is_absolute());

    let is_imported_json = |path: &Path| {
        let imports_it = |line: &str| {
            (line.contains("require(") || line.starts_with("import "))
                && line.contains(&tree::stem(path))
        };
        language == Language::JavaScript
            && has_extension(path, &["json"])
            && text.lines().any(imports_it)
    };
    let named = references::in_code(file, &text, language)
        .into_iter()
        .chain(absolute);
    named
        .filter(|path| is_code(path) || is_imported_json(path))
        .collect()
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
