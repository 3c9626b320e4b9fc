//! Resolves the imports of a Python file as the interpreter does, but counts every folder that may be on its search path.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use bench_evidence::listing;

use super::has_extension;
use crate::references;
use crate::tokens::{self, Kind, Language, Token};
use crate::tree::{files_below, parent, project_root, read, surroundings};

const PACKAGE_FILE: &str = "__init__.py";
/// The functions that import a module whose name is a string.
const IMPORTERS: [&str; 3] = ["import_module", "__import__", "run_module"];

/// Returns the files that `file` imports. Adds to `search_path` what the file may add to Python's, and its own folder if it
/// `is_started` as a script.
pub(super) fn imported(
    file: &Path,
    is_started: bool,
    search_path: &mut BTreeSet<PathBuf>,
    packages: &mut Packages,
) -> Vec<PathBuf> {
    let text = read(file);
    let folder = parent(file);
    if is_started {
        let variable = std::env::var_os("PYTHONPATH").unwrap_or_default();
        search_path.extend(std::env::split_paths(&variable).filter(|path| path.is_absolute()));
        search_path.insert(folder.to_owned());
        search_path.extend(installed_for_editing(folder));
    }
    search_path.extend(
        folder
            .ancestors()
            .find(|above| !above.join(PACKAGE_FILE).exists())
            .map(Path::to_owned),
    );

    let tokens = tokens::tokens(&text, Language::Python);
    if text.contains("sys.path") || text.contains("addsitedir") {
        search_path.extend(surroundings(folder).map(Path::to_owned));
        search_path.extend(references::in_code(file, &text, Language::Python));
        let strings = tokens.iter().filter_map(string);
        search_path.extend(strings.map(PathBuf::from).filter(|path| path.is_absolute()));
    }

    let mut modules = in_statements(&tokens);
    modules.extend(in_strings(&tokens));
    let bases = Vec::from_iter(search_path.iter().cloned());
    modules
        .iter()
        .flat_map(|module| resolve(module, folder, &bases, packages))
        .collect()
}

/// Lists the folders that `pip install -e` has added to the virtual environment whose scripts are in `folder`.
fn installed_for_editing(folder: &Path) -> Vec<PathBuf> {
    let environment = parent(folder);
    if !environment.join("pyvenv.cfg").exists() {
        return Vec::new();
    }

    let mut folders = Vec::new();
    for version in listing::paths(&environment.join("lib")) {
        for file in listing::paths(&version.join("site-packages")) {
            if has_extension(&file, &["pth"]) {
                folders.extend(read(&file).lines().map(PathBuf::from));
            }
        }
    }
    folders.retain(|folder| folder.is_absolute());
    folders
}

/// The top-level packages of each project, by its root. Any of them may be installed for editing.
#[derive(Default)]
pub(super) struct Packages(BTreeMap<PathBuf, Vec<PathBuf>>);

impl Packages {
    /// Returns the folders of the project around `folder` from which `name` may be installed.
    fn folders_with(&mut self, name: &str, folder: &Path) -> Vec<PathBuf> {
        let root = project_root(folder, &["pyproject.toml", "setup.py", ".git"]);
        let packages = self
            .0
            .entry(root.to_owned())
            .or_insert_with(|| top_level_packages(root));

        let named = packages.iter().filter(|package| package.ends_with(name));
        named
            .map(|package| parent(package).to_owned())
            .chain([root.join("src")])
            .collect()
    }
}

fn top_level_packages(root: &Path) -> Vec<PathBuf> {
    let files = files_below(root)
        .into_iter()
        .filter(|file| file.ends_with(PACKAGE_FILE));
    let packages = files.map(|file| parent(&file).to_owned());
    packages
        .filter(|package| !package.with_file_name(PACKAGE_FILE).exists())
        .collect()
}

/// Returns the files that an import of `module` in `folder` executes. A last part `*` stands for all modules of a package.
fn resolve(
    module: &str,
    folder: &Path,
    search_path: &[PathBuf],
    packages: &mut Packages,
) -> Vec<PathBuf> {
    let name = module.trim_start_matches('.');
    let parts: Vec<&str> = name.split('.').filter(|part| !part.is_empty()).collect();
    let below = |bases: &[PathBuf]| {
        Vec::from_iter(bases.iter().flat_map(|base| files_on_the_way(base, &parts)))
    };

    if let Some(levels) = (module.len() - name.len()).checked_sub(1) {
        return below(&Vec::from_iter(
            folder.ancestors().nth(levels).map(Path::to_owned),
        ));
    }
    let found = below(search_path);
    match parts.first() {
        Some(package) if found.is_empty() => below(&packages.folders_with(package, folder)),
        _ => found,
    }
}

/// Returns the module with these `parts` below `base`, and the packages that lead to it.
fn files_on_the_way(base: &Path, parts: &[&str]) -> Vec<PathBuf> {
    let (mut path, mut files) = (base.to_owned(), Vec::new());
    for part in parts {
        if *part == "*" {
            files.extend(
                listing::paths(&path)
                    .into_iter()
                    .filter(|file| has_extension(file, &["py"])),
            );
        }
        path.push(part);
        files.extend([path.with_extension("py"), path.join(PACKAGE_FILE)]);
    }
    files.retain(|file| file.is_file());
    files
}

/// Lists the modules of `import` statements. Each name after `from a import` may be a module, too.
fn in_statements(tokens: &[Token<'_>]) -> Vec<String> {
    let mut modules = Vec::new();
    for statement in statements(tokens) {
        let Some(keyword) = statement.iter().position(|word| *word == "import") else {
            continue;
        };
        let package = match statement[..keyword]
            .iter()
            .rposition(|word| *word == "from")
        {
            Some(from) => statement[from + 1..keyword].concat(),
            None => String::new(),
        };

        for item in statement[keyword + 1..].split(|word| *word == ",") {
            let words = item.iter().take_while(|word| **word != "as");
            let name: String = words
                .filter(|word| !["(", ")", "*", "\\"].contains(word))
                .copied()
                .collect();
            let separator = if package.is_empty() || package.ends_with('.') {
                ""
            } else {
                "."
            };
            modules.push(format!("{package}{separator}{name}"));
        }
    }
    modules
}

/// Splits `tokens` at semicolons, and at the ends of lines that neither a parenthesis nor a backslash continues.
fn statements<'a>(tokens: &[Token<'a>]) -> Vec<Vec<&'a str>> {
    let mut all: Vec<Vec<&str>> = Vec::new();
    let mut depth = 0_usize;
    for (index, token) in tokens.iter().enumerate() {
        let continues = index
            .checked_sub(1)
            .map(|index| &tokens[index])
            .is_some_and(|previous| {
                previous.text != ";"
                    && (depth > 0 || previous.line == token.line || previous.text == "\\")
            });
        match all.last_mut() {
            _ if token.text == ";" => {}
            Some(statement) if continues => statement.push(token.text),
            _ => all.push(vec![token.text]),
        }
        match token.text {
            "(" => depth += 1,
            ")" => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    all
}

/// Lists the modules that strings name: after `"-m"` in a command, and in a call that imports.
fn in_strings(tokens: &[Token<'_>]) -> Vec<String> {
    let mut modules = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        let after = &tokens[index + 1..];
        if string(token) == Some("-m") {
            modules.extend(
                after
                    .get(1)
                    .and_then(string)
                    .map(|module| format!("{module}.__main__")),
            );
        } else if IMPORTERS.contains(&token.text)
            && after.first().is_some_and(|next| next.text == "(")
        {
            modules.push(module_in_call(&after[1..]));
        }
    }
    modules
}

/// Reads the first of a call's `arguments`. If the name is computed, it may be any module of the package that it begins with.
fn module_in_call(arguments: &[Token<'_>]) -> String {
    let length = arguments
        .iter()
        .position(|token| [")", ","].contains(&token.text));
    let first = &arguments[..length.unwrap_or_default()];
    let literal = first.iter().find_map(string).unwrap_or_default();
    if first.len() == 1 && !literal.is_empty() {
        return literal.to_owned();
    }

    let known = literal.split(['{', '%']).next().unwrap_or_default();
    let package = known.rfind('.').map_or("", |dot| &known[..=dot]);
    format!("{package}*")
}

fn string<'a>(token: &Token<'a>) -> Option<&'a str> {
    (token.kind == Kind::Text).then(|| token.text.trim_matches(['"', '\'']))
}
