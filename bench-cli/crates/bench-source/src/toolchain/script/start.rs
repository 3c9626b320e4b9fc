//! How the author of a script starts it: by its `#!` line, as a module of a package, or through an entry point.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, bail, ensure};
use bench_evidence::options::usage::UsageError;
use bench_runner::program::{is_executable, on_path};

use crate::shown;
use crate::tokens::Language;
use crate::toolchain::output;
use crate::tree::{is_shared, parent, read, surroundings};

/// Returns the interpreter of `script`, with its options. A plain `python3` means that of the project's environment.
pub(super) fn interpreter(script: &Path, language: Language) -> anyhow::Result<Vec<String>> {
    let text = read(script);
    let line = text
        .trim_start_matches('\u{feff}')
        .lines()
        .next()
        .and_then(|line| shlex::split(line.strip_prefix("#!")?.trim()));
    let mut words = line.unwrap_or_default();
    if words.first().is_some_and(|first| first.ends_with("/env")) {
        let program = 1 + usize::from(words.get(1).is_some_and(|flag| flag == "-S"));
        // `env` stays if it has more to do than to search PATH.
        if words
            .get(program)
            .is_some_and(|name| !name.contains('=') && !name.starts_with('-'))
        {
            words.drain(..program);
        }
    }
    let installed = |names: &[&str]| {
        let mut paths = parent(script)
            .ancestors()
            .take_while(|above| *above == parent(script) || !is_shared(above))
            .flat_map(|above| names.iter().map(|name| above.join(name)));
        paths
            .find(|path| is_executable(path))
            .map(|path| path.display().to_string())
    };
    let exists = |program: &str| {
        if program.contains('/') {
            is_executable(Path::new(program))
        } else {
            on_path(program).is_some()
        }
    };
    let named = (!words.is_empty()).then(|| words.remove(0));
    // The author's own Python or Node.js may be missing on this machine.
    let named = named.filter(|program| {
        let name = program.rsplit('/').next().unwrap_or_default();
        let is_plain =
            ["python", "python3", "node"].contains(&program.trim_start_matches("/usr/bin/"));
        !is_plain && (exists(program) || !name.starts_with("python") && name != "node")
    });
    let is_typescript = script
        .extension()
        .is_some_and(|extension| extension == "ts" || extension == "mts");
    let program = match (named, language) {
        (Some(name), _) => Some(installed(&[&format!("node_modules/.bin/{name}")]).unwrap_or(name)),
        (None, Language::Python) => {
            installed(&[".venv/bin/python", "venv/bin/python"]).or(Some("python3".to_owned()))
        }
        (None, Language::JavaScript) => {
            match installed(&["node_modules/.bin/tsx", "node_modules/.bin/ts-node"]) {
                Some(runner) if is_typescript => Some(runner),
                _ => Some("node".to_owned()),
            }
        }
        (None, _) => None,
    };
    let program = program.with_context(|| unknown_language(script))?;
    ensure!(
        exists(&program),
        "{program}, which starts {}, is not on PATH; install it, or give --bin",
        shown(script).display()
    );
    Ok([vec![program], words].concat())
}

/// Replaces `uv run --script` with the Python of the script's environment. uv would install one for each copy, during
/// the first run.
pub(super) fn prepared(interpreter: &[String], script: &Path) -> anyhow::Result<Vec<String>> {
    if !interpreter[0].ends_with("uv") || !read(script).contains("# /// script") {
        return Ok(interpreter.to_vec());
    }
    let uv = |arguments: &[&str]| {
        output(
            Command::new(&interpreter[0])
                .args(arguments)
                .arg("--script")
                .arg(script),
            None,
        )
    };
    uv(&["sync"])?;
    Ok(vec![uv(&["python", "find"])?.trim().to_owned()])
}

pub(super) fn unknown_language(script: &Path) -> UsageError {
    let script = shown(script);
    UsageError::new(format!(
        "{} is not Go, Rust, Python or JavaScript, and has no #! line; add --build COMMAND and --bin FILE",
        script.display()
    ))
}

/// A function that `pyproject.toml` installs as a command.
pub(super) struct EntryPoint {
    pub(crate) file: PathBuf,
    /// The folder from which `module` is imported.
    base: PathBuf,
    module: String,
    function: String,
}

pub(super) fn entry_points(project: &Path) -> Vec<EntryPoint> {
    let path = project.join("pyproject.toml");
    let Ok(manifest) = toml::from_str::<toml::Value>(&read(&path)) else {
        log::debug!("{} is ignored: it is not valid TOML", path.display());
        return Vec::new();
    };
    let tables = [
        manifest.get("project"),
        manifest.get("tool").and_then(|tool| tool.get("poetry")),
    ];
    let entry = |target: &toml::Value| {
        let (module, function) = target.as_str()?.split_once(':')?;
        [project.to_owned(), project.join("src")]
            .into_iter()
            .find_map(|base| {
                let path = base.join(module.replace('.', "/"));
                let file = [path.with_extension("py"), path.join("__init__.py")]
                    .into_iter()
                    .find(|file| file.is_file())?;
                Some(EntryPoint {
                    file,
                    base,
                    module: module.to_owned(),
                    function: function.to_owned(),
                })
            })
    };
    tables
        .into_iter()
        .filter_map(|table| table?.get("scripts")?.as_table())
        .flat_map(toml::Table::values)
        .filter_map(entry)
        .collect()
}

/// If Python must import `script` rather than run it, returns the folder to import from, and Python's arguments.
pub(super) fn as_module(script: &Path) -> anyhow::Result<Option<(PathBuf, Vec<String>)>> {
    let (text, folder) = (read(script), parent(script));
    let mut entries: Vec<_> = surroundings(folder)
        .flat_map(entry_points)
        .filter(|entry| entry.file == script && !text.contains("__main__"))
        .collect();
    entries.dedup_by(|a, b| a.function == b.function);
    match &entries[..] {
        [] => {}
        [
            EntryPoint {
                base,
                module,
                function,
                ..
            },
        ] => {
            let call = format!(
                "import importlib, sys; sys.exit(importlib.import_module({module:?}).{function}())"
            );
            return Ok(Some((base.clone(), vec!["-c".to_owned(), call])));
        }
        _ => bail!(UsageError::new(format!(
            "{} has several entry points; name a script that calls one of them",
            shown(script).display()
        ))),
    }
    let dots = |line: &str| {
        Some(
            line.trim_start()
                .strip_prefix("from ")?
                .bytes()
                .take_while(|byte| *byte == b'.')
                .count(),
        )
    };
    let climbed = text.lines().filter_map(dots).max().unwrap_or_default();
    let depth = folder
        .ancestors()
        .take_while(|above| above.join("__init__.py").exists())
        .count()
        .max(climbed);
    if depth == 0 {
        return Ok(None);
    }
    let Some(base) = folder.ancestors().nth(depth) else {
        return Ok(None);
    };
    let module = script
        .strip_prefix(base)?
        .with_extension("")
        .to_string_lossy()
        .replace('/', ".");
    // A script can lie beside an `__init__.py`, and yet import its neighbours by their bare names.
    let package = module.split('.').next().unwrap_or_default();
    let is_of_package = climbed > 0
        || super::imports::words(script).contains(package)
            && !folder.join(format!("{package}.py")).exists();
    Ok(is_of_package.then(|| (base.to_owned(), vec!["-m".to_owned(), module])))
}
