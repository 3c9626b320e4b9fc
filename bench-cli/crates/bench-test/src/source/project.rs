//! Finds the program in a folder or a file, and the files that it is made of.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};

use super::tokens::Language;
use super::toolchain::{Toolchain, cargo, go};
use super::{shown, tree};
use crate::options::shell;
use crate::options::usage::UsageError;

#[derive(Debug)]
pub(super) struct Project {
    /// The folder of `--source`. All paths here are canonical.
    pub folder: PathBuf,
    /// The program's name.
    pub name: String,
    pub toolchain: Toolchain,
    /// The source files in which constants are looked for.
    pub code: Vec<PathBuf>,
    /// All files that a build may read.
    pub inputs: Vec<PathBuf>,
}

impl Project {
    /// Finds the only program at `path`.
    pub fn find(path: &Path) -> anyhow::Result<Project> {
        if path.is_file() {
            let folder = path.with_file_name("").components().collect::<PathBuf>();
            return match Language::from_path(path) {
                Some(Language::Go) => go::project(&folder, Some(path)),
                Some(Language::Rust) => cargo::project(path),
                None if path.ends_with("Cargo.toml") || path.ends_with("go.mod") => Project::find(&folder),
                _ => Project::from_script(path),
            };
        }
        let files = tree::walk(path)?;
        let mut programs = go::programs(&files);
        programs.extend(cargo::programs(path, &files));
        programs.extend(scripts(&files));
        // A program in the folder itself hides helper scripts, and programs in subfolders.
        let is_compiled = |program: &PathBuf| program == path || *program == path.join("src/main.rs");
        let has_siblings = programs.iter().any(|program| program.starts_with(path.join("src/bin")));
        if programs.iter().any(is_compiled) && !has_siblings {
            programs.retain(is_compiled);
        }
        match &programs[..] {
            [only] if only.is_dir() => go::project(only, None),
            [only] => Project::find(only),
            [] => bail!(UsageError::new(format!(
                "{} has no program in Go, Rust, Python or JavaScript; for another language, add --build COMMAND and --bin FILE",
                shown(path).display()
            ))),
            _ => {
                let short = |program: &Path| {
                    shown(
                        program
                            .ancestors()
                            .nth(2)
                            .filter(|folder| {
                                program.ends_with("src/main.rs")
                                    && *folder != path
                                    && !folder.join("src/bin").exists()
                            })
                            .unwrap_or(program),
                    )
                };
                let flags: String = programs
                    .iter()
                    .map(|program| format!("\n  --source {}", shell::path(&short(program))))
                    .collect();
                bail!(UsageError::new(format!(
                    "{} has several programs; choose one:{flags}",
                    shown(path).display()
                )))
            }
        }
    }

    /// Describes a project that the user's own `command` builds, in `path` or its folder.
    pub fn from_command(path: &Path, command: Option<&str>, bin: &Path) -> anyhow::Result<Project> {
        let folder = if path.is_file() { path.parent().unwrap_or(path) } else { path }.to_owned();
        // As without --source, the command runs in the current folder, if that contains the source.
        let here = std::env::current_dir()?.canonicalize()?;
        let root = if folder.starts_with(&here) { here } else { folder.clone() };
        let bin: PathBuf = root.join(bin).components().collect();
        ensure!(
            bin.starts_with(&root) && !bin.components().any(|part| part.as_os_str() == ".."),
            UsageError::new(format!(
                "with --source, the build runs in a copy of {}, so --bin must be inside that folder",
                root.display()
            ))
        );
        let mut inputs = tree::walk(&root)?;
        inputs.retain(|file| command.is_none() || *file != bin);
        let code = inputs
            .iter()
            .filter(|file| file.starts_with(&folder) && Language::from_path(file).is_some())
            .cloned()
            .collect();
        let toolchain = Toolchain::Command { root, command: command.map(str::to_owned), bin: bin.clone() };
        Ok(Project { name: stem(&bin), folder, toolchain, code, inputs })
    }

    fn from_script(script: &Path) -> anyhow::Result<Project> {
        let text = read(script);
        let language =
            Language::from_path(script).filter(|language| language.is_script()).with_context(|| {
                UsageError::new(format!(
                    "{} is not Go, Rust, Python or JavaScript; add --build COMMAND and --bin FILE",
                    shown(script).display()
                ))
            })?;
        let folder = script.parent().unwrap_or(script).to_owned();
        let is_root = |above: &&Path| {
            ["pyproject.toml", "package.json", ".git"].iter().any(|name| above.join(name).exists())
        };
        let root = folder.ancestors().take(4).find(is_root).unwrap_or(&folder).to_owned();
        let mut inputs = tree::walk(&root)?;
        inputs.retain(|file| file.metadata().is_ok_and(|file| file.len() < 1 << 20));
        let modules: Vec<&PathBuf> =
            inputs.iter().filter(|file| Language::from_path(file) == Some(language)).collect();
        let (mut code, mut next) = (vec![script.to_owned()], 0);
        while let Some(file) = code.get(next).cloned() {
            let new = imported(&file, &modules).into_iter().filter(|module| !code.contains(module));
            code.extend(new.collect::<Vec<_>>());
            next += 1;
        }
        let own = folder
            .ancestors()
            .take(4)
            .flat_map(|above| [".venv", "venv"].map(|name| above.join(name).join("bin/python")))
            .find(|python| python.exists());
        let shebang = text
            .lines()
            .next()
            .and_then(|line| shlex::split(line.trim_start_matches('\u{feff}').strip_prefix("#!")?.trim()));
        let interpreter = match language {
            Language::Python => vec![own.map_or("python3".to_owned(), |python| python.display().to_string())],
            _ => shebang
                .filter(|words| !words.join(" ").ends_with("node"))
                .unwrap_or_else(|| vec!["node".to_owned()]),
        };
        let name = if ["main", "__main__", "index"].contains(&&*stem(script)) {
            stem(&folder)
        } else {
            stem(script)
        };
        Ok(Project {
            name,
            folder,
            toolchain: Toolchain::Script { root, interpreter, script: script.to_owned() },
            code,
            inputs,
        })
    }
}

pub(super) fn stem(path: &Path) -> String {
    let name = if path.is_dir() { path.file_name() } else { path.file_stem() };
    name.map_or("node".into(), |name| name.to_string_lossy().into_owned())
}

pub(super) fn read(path: &Path) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

/// Returns those of `modules` that the import lines of `file` name. Of modules with the same name, the nearest counts.
fn imported(file: &Path, modules: &[&PathBuf]) -> Vec<PathBuf> {
    let text = read(file);
    let lines =
        text.lines().filter(|line| ["import", "require", "from "].iter().any(|word| line.contains(word)));
    let words: BTreeSet<&str> = lines
        .flat_map(|line| line.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter)))
        .collect();
    let name = |module: &Path| match &*stem(module) {
        "__init__" | "index" => stem(module.parent().unwrap_or(module)),
        name => name.to_owned(),
    };
    let nearness =
        |module: &Path| module.components().zip(file.components()).take_while(|(a, b)| a == b).count();
    let nearest = |word: &str| {
        modules
            .iter()
            .filter(|module| **module != file && name(module) == word)
            .max_by_key(|module| nearness(module))
    };
    words.into_iter().filter_map(nearest).map(|module| (*module).clone()).collect()
}

/// Lists the scripts that no other imports, and that handle Maelstrom's messages, themselves or by a module.
fn scripts(files: &[PathBuf]) -> Vec<PathBuf> {
    let is_script = |file: &&PathBuf| {
        Language::from_path(file).is_some_and(Language::is_script) && !stem(file).contains("test")
    };
    let all: Vec<&PathBuf> = files.iter().filter(is_script).collect();
    let imports: Vec<Vec<PathBuf>> = all.iter().map(|file| imported(file, &all)).collect();
    let is_node = |file: &PathBuf| {
        ["init_ok", "msg_id", "import maelstrom", "from maelstrom"]
            .iter()
            .any(|word| read(file).contains(word))
    };
    let entries =
        all.iter().zip(&imports).filter(|(file, _)| !imports.iter().flatten().any(|module| module == **file));
    entries
        .filter(|(file, modules)| is_node(file) || modules.iter().any(is_node))
        .map(|(file, _)| (*file).clone())
        .collect()
}
