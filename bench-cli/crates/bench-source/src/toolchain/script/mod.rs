//! A script runs from a copy of all modules that it can reach, of what they name, and of the rest of its folders.

mod imports;
mod installed;
mod start;

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_evidence::listing;
use bench_evidence::options::shell;

use self::imports::Modules;
use self::installed::Installed;
use super::{Build, Toolchain};
use crate::Trust;
use crate::cache::within;
use crate::copy::Times;
use crate::linux::Needs;
use crate::project::Project;
use crate::references;
use crate::snapshot::Snapshot;
use crate::tokens::{Language, searchable};
use crate::tree::{self, parent, read, stem, surroundings};
use crate::units::{self, is_among};

#[derive(Debug)]
pub(crate) struct Script {
    script: PathBuf,
    language: Language,
    interpreter: Vec<String>,
    /// The arguments that import the script, unless it is run by its path.
    as_module: Option<Vec<String>>,
    /// The folders in which modules are looked for.
    search_path: Vec<PathBuf>,
    /// Python's own search path, if it has packages that are installed for editing. These must lead into the copy.
    installed: Installed,
}

fn language(file: &Path) -> Option<Language> {
    let is_bare = || file.extension().is_none() && bench_runner::program::is_executable(file);
    Language::from_path(file).or_else(|| {
        Language::of(
            file,
            &is_bare().then(|| bench_runner::program::head(file))??,
        )
    })
}

/// Returns whether `file` is an executable script in another language, and mentions a message that nodes must answer.
fn is_other_script(file: &Path) -> bool {
    let head = bench_runner::program::is_executable(file)
        .then(|| bench_runner::program::head(file))
        .flatten()
        .unwrap_or_default();
    head.starts_with(b"#!")
        && Language::of(file, &head).is_some_and(|language| matches!(language, Language::Other(..)))
        && read(file).contains("_ok")
}

/// The entries by which the top folder of a project is known.
const ROOT_MARKERS: [&str; 3] = ["pyproject.toml", "package.json", ".git"];

/// Lists the modules at or below `path`.
fn modules(path: &Path, language: Language) -> Vec<PathBuf> {
    tree::files_below(path)
        .into_iter()
        .chain([path.to_owned()])
        .filter(|file| Language::from_path(file) == Some(language) && file.is_file())
        .collect()
}

fn path_variable(language: Language) -> &'static str {
    if language == Language::Python {
        "PYTHONPATH"
    } else {
        "NODE_PATH"
    }
}

/// Returns the folders in which the environment lets an interpreter look for modules.
fn search_path(language: Language) -> Vec<PathBuf> {
    let variable = std::env::var_os(path_variable(language)).unwrap_or_default();
    std::env::split_paths(&variable)
        .filter_map(|path| path.canonicalize().ok())
        .collect()
}

/// Returns the outermost folder of the project that has `folder`.
fn root_of(folder: &Path) -> &Path {
    tree::project_root(folder, &ROOT_MARKERS)
}

/// Lists `script` and the modules that it seems to import, also from `folders`. Unlike [`Script::open`], this starts no interpreter.
pub(crate) fn imported_modules(
    script: &Path,
    language: Language,
    folders: &[PathBuf],
) -> Vec<PathBuf> {
    let folder = parent(script);
    let this = Script {
        script: script.to_owned(),
        language,
        interpreter: Vec::new(),
        as_module: None,
        search_path: [&search_path(language), folders, &[folder.to_owned()]].concat(),
        installed: Installed::default(),
    };
    this.modules(root_of(folder)).0
}

impl Script {
    pub(crate) fn open(script: &Path, trust: Trust) -> anyhow::Result<Project> {
        let language = Language::of(script, read(script).as_bytes())
            .with_context(|| start::unknown_language(script))?;
        let interpreter = start::interpreter(script, language)?;
        let (base, as_module) = if language == Language::Python {
            start::as_module(script)?.unzip()
        } else {
            (None, None)
        };
        let search_path = search_path(language).into_iter().chain(base).collect();
        let installed = Installed::ask(&interpreter[0], trust);
        let this = Script {
            script: script.to_owned(),
            language,
            interpreter,
            as_module,
            search_path,
            installed,
        };

        let folder = parent(script).to_owned();
        let root = root_of(&folder).to_owned();
        let (imported, reachable) = this.modules(&root);
        let mut snapshot = Snapshot::default();
        snapshot.add_manifests(&folder)?;
        imported
            .iter()
            .chain(reachable.files())
            .try_for_each(|module| snapshot.add(module))?;
        let mut code: Vec<PathBuf> = imported
            .iter()
            .filter_map(|module| module.canonicalize().ok())
            .collect();
        code.sort();
        code.dedup();
        let folders: BTreeSet<&Path> = code.iter().map(|file| parent(file)).collect();
        for beside in folders
            .iter()
            .flat_map(|folder| ["node_modules", "package.json"].map(|name| folder.join(name)))
        {
            snapshot.add(&beside)?;
        }
        snapshot.add_named(code.clone())?;
        snapshot
            .roots
            .extend(folders.into_iter().chain([&*root]).map(Path::to_owned));
        snapshot.add_rest(&folder);
        if tree::is_shared(&folder) {
            snapshot.add_namesakes(script);
        }
        // A wrapper may call an installer.
        if !language.is_script() {
            snapshot.add_active_environment();
        }
        let is_main = ["main", "__main__", "__init__", "index"].contains(&&*stem(script));
        let name = stem(if is_main { &folder } else { script });
        Ok(Project {
            name,
            folder,
            toolchain: Box::new(this),
            code,
            snapshot,
        })
    }

    /// Lists the script with the modules that it seems to import, and then all that it can reach: those below `root`,
    /// on its search path, and where its code points.
    fn modules(&self, root: &Path) -> (Vec<PathBuf>, Modules) {
        let mut reachable = Modules::new(modules(root, self.language));
        let mut searched = BTreeSet::new();
        let imported = imports::closure(&self.script, |file| {
            let text = read(file);
            let words = imports::words(file);
            let named = references::in_code(file, &searchable(text.as_bytes()), self.language);
            let bases = self
                .search_path
                .iter()
                .chain(&self.installed.editable)
                .cloned()
                .chain(added_paths(file, &text));
            let by_name = bases
                .flat_map(|base| listing::paths(&base))
                .filter(|path| words.contains(&stem(path)));
            let places = by_name
                .chain(named.clone())
                .chain([parent(file).to_owned()]);
            let workspace = workspace_modules(file, &words, self.language);
            for place in
                places.filter(|place| !is_installed(place) && searched.insert(place.clone()))
            {
                reachable.extend(
                    modules(&place, self.language)
                        .into_iter()
                        .filter(|module| !is_installed(module)),
                );
            }
            // A path says which of two modules with one name is meant.
            let exact: Vec<PathBuf> = named
                .into_iter()
                .filter(|path| {
                    Language::from_path(path) == Some(self.language) && !is_installed(path)
                })
                .collect();
            let mut imported = reachable.imported_by(file);
            imported.retain(|module| {
                exact
                    .iter()
                    .all(|path| path == module || path.file_name() != module.file_name())
            });
            [imported, exact, workspace].concat()
        });
        (imported, reachable)
    }
}

fn is_installed(path: &Path) -> bool {
    path.iter()
        .any(|part| part == "site-packages" || part == "node_modules")
}

/// Lists the folders that `file`, with this `text`, may add to Python's search path.
fn added_paths(file: &Path, text: &str) -> Vec<PathBuf> {
    if !text.contains("sys.path") {
        return Vec::new();
    }
    let pieces = text
        .lines()
        .filter(|line| line.contains("sys.path"))
        .flat_map(|line| line.split(['"', '\'']));
    let absolute = pieces
        .filter(|path| path.starts_with('/'))
        .map(PathBuf::from);
    surroundings(parent(file))
        .map(Path::to_owned)
        .chain(absolute)
        .collect()
}

/// Lists the modules of the imported packages that npm has linked from the user's workspace.
fn workspace_modules(file: &Path, words: &BTreeSet<String>, language: Language) -> Vec<PathBuf> {
    let installed =
        surroundings(parent(file)).flat_map(|above| listing::paths(&above.join("node_modules")));
    let packages = installed.flat_map(|path| {
        if stem(&path).starts_with('@') {
            listing::paths(&path)
        } else {
            vec![path]
        }
    });
    let own = packages
        .filter(|path| words.contains(&stem(path)))
        .filter_map(|path| path.canonicalize().ok());
    own.filter(|path| !path.iter().any(|part| part == "node_modules"))
        .flat_map(|path| modules(&path, language))
        .collect()
}

impl Toolchain for Script {
    /// Lists the scripts that no other imports, and that handle Maelstrom's messages, themselves or by a module.
    fn programs(_: &Path, files: &[PathBuf]) -> Vec<PathBuf> {
        let is_test = |file: &Path| {
            units::words(&stem(file).replace(['-', '.'], "_"))
                .iter()
                .any(|word| is_among("test tests conftest", word))
        };
        let is_script =
            |file: &&PathBuf| language(file).is_some_and(Language::is_script) && !is_test(file);
        let scripts: Vec<&PathBuf> = files.iter().filter(is_script).collect();
        let modules = Modules::new(scripts.iter().copied().cloned());
        let imports: HashMap<&Path, Vec<PathBuf>> = scripts
            .iter()
            .map(|file| (file.as_path(), modules.imported_by(file)))
            .collect();
        let manifests = files.iter().filter(|file| file.ends_with("pyproject.toml"));
        let entries: Vec<PathBuf> = manifests
            .flat_map(|file| start::entry_points(parent(file)))
            .map(|entry| entry.file)
            .collect();
        let mains = || {
            scripts
                .iter()
                .copied()
                .filter(|file| !file.ends_with("__init__.py") || entries.contains(file))
        };
        let reached = |file: &Path| imports::closure(file, |file| imports[file].clone());
        let imported: BTreeSet<PathBuf> = mains()
            .flat_map(|file| reached(file).split_off(1))
            .collect();
        let speaks = |file: &&PathBuf| {
            let text = read(file);
            ["init_ok", "msg_id", "import maelstrom", "from maelstrom"]
                .iter()
                .any(|word| text.contains(word))
        };
        let speakers: BTreeSet<&PathBuf> = scripts.iter().copied().filter(speaks).collect();
        let nodes =
            || mains().filter(|file| reached(file).iter().any(|module| speakers.contains(module)));
        let mut programs: Vec<PathBuf> = nodes()
            .filter(|file| !imported.contains(*file))
            .cloned()
            .collect();
        if programs.is_empty() {
            // In a package, `__init__.py` may import them all.
            programs.extend(
                nodes()
                    .filter(|file| entries.contains(file) || read(file).contains("__main__"))
                    .cloned(),
            );
        }
        programs.extend(files.iter().filter(|file| is_other_script(file)).cloned());
        // A script without an extension is often an installed copy.
        let has_sources = programs.iter().any(|file| file.extension().is_some());
        programs.retain(|file| file.extension().is_some() || !has_sources);
        programs
    }

    fn build(&self, build: &Build<'_>) -> anyhow::Result<Option<u32>> {
        let (copy, name) = (
            if build.in_place {
                "/".into()
            } else {
                build.copy()
            },
            path_variable(self.language),
        );
        // Python would write bytecode beside the user's modules.
        let mut prelude = "export PYTHONDONTWRITEBYTECODE=1\n".to_owned();
        let mut search = |folder: &Path| prelude += &format!("own=$own{}:\n", shell::path(folder));
        for folder in &self.search_path {
            search(&within(&copy, folder));
        }
        let path_of_python = self.installed.search_path(&build.project.snapshot, &copy);
        if !build.in_place {
            build
                .project
                .snapshot
                .write(&copy, &build.edited, Times::Kept)?;
            // --node-env may set the variable too.
            prelude += &format!(
                "IFS=:; for folder in ${name}; do own=$own{}$folder:; done\n",
                shell::path(&copy)
            );
        }
        let prelude = format!(
            "own=\n{prelude}own=$own${{{name}:+${name}:}}{path_of_python}; export {name}=\"${{own%:}}\"\n"
        );
        let arguments = self
            .as_module
            .clone()
            .unwrap_or_else(|| vec![within(&copy, &self.script).display().to_string()]);
        let mut interpreter = start::prepared(&self.interpreter, &self.script)?;
        if let Some(program) = build
            .project
            .snapshot
            .in_environment(Path::new(&interpreter[0]), &copy)
        {
            interpreter[0] = program.display().to_string();
        }
        build
            .write_launcher(&prelude, &[interpreter, arguments].concat())
            .map(|()| None)
    }

    fn activity(&self) -> Option<String> {
        None
    }

    fn works_in_place(&self) -> bool {
        true
    }

    fn is_script(&self) -> bool {
        true
    }

    fn needs(&self) -> Needs {
        Needs {
            program: self.interpreter[0].rsplit('/').next().map(str::to_owned),
            ..Needs::default()
        }
    }
}
