//! Suggests `--build` and `--bin` for a project that bench-cli cannot build by itself.
//!
//! Build files are programs, so what is read from them is a guess. The user therefore sees the command before it runs.

mod dotnet;
mod gradle;
mod manifest;
mod maven;
mod mix;
#[cfg(test)]
mod tests;
mod typescript;

use std::fmt;
use std::path::{Path, PathBuf};

use bench_evidence::listing;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;

pub(crate) use self::typescript::TsConfig;
use crate::toolchain::{Script, Toolchain as _, UserCommand};
use crate::tree::{self, parent};
use crate::{WantedNode, kinds, relative, shown};

/// The context of the usage error for a folder without a script, and without a program in Go or Rust.
#[derive(Debug)]
pub struct NeedsBuild {
    folder: PathBuf,
    /// The folder in which `--build` runs.
    root: PathBuf,
    suggestions: Vec<Suggestion>,
}

/// How to build one program.
#[derive(Debug)]
struct Suggestion {
    manifest: PathBuf,
    /// The folder in which `command` must run.
    directory: PathBuf,
    command: String,
    program: PathBuf,
    /// What the manifest needs before the command works.
    missing: Option<&'static str>,
}

impl NeedsBuild {
    pub(crate) fn new(folder: &Path, purpose: WantedNode<'_>) -> anyhow::Result<NeedsBuild> {
        let root = UserCommand::working_directory(folder)?;
        let files = if tree::is_shared(folder) {
            listing::paths(folder)
        } else {
            tree::walk(folder)?
        };

        let mut suggestions: Vec<Suggestion> = files
            .iter()
            .filter_map(|file| suggest(file, &root))
            .collect();
        let mut scripts = Script::programs(folder, &files);
        scripts.retain(|script| typescript::is_typescript(script));
        for main in purpose.narrowed(&scripts, folder) {
            suggestions.extend(TsConfig::above(main).map(|project| project.suggest(main)));
        }
        suggestions.retain(|suggestion| !is_dependency(&suggestion.manifest, folder));
        // Beside a project that builds a program, the others are its libraries and tests.
        if suggestions
            .iter()
            .any(|suggestion| suggestion.missing.is_none())
        {
            suggestions.retain(|suggestion| suggestion.missing.is_none());
        }

        let manifests: Vec<PathBuf> = suggestions
            .iter()
            .map(|suggestion| suggestion.manifest.clone())
            .collect();
        let best = purpose.narrowed(&manifests, folder);
        suggestions.retain(|suggestion| best.contains(&&suggestion.manifest));
        Ok(NeedsBuild {
            folder: folder.to_owned(),
            root,
            suggestions,
        })
    }

    pub(crate) fn for_typescript(project: &TsConfig, main: &Path) -> anyhow::Result<NeedsBuild> {
        Ok(NeedsBuild {
            folder: main.to_owned(),
            root: UserCommand::working_directory(&project.folder)?,
            suggestions: vec![project.suggest(main)],
        })
    }

    /// Returns a [`UsageError`] that suggests a plain sweep, since the user's command line is not known here.
    pub(crate) fn into_error(self) -> anyhow::Error {
        let sweep = CommandLine::new("sweep").with_path("--source", shown(&self.folder));
        anyhow::Error::new(UsageError::new(self.advice(&sweep))).context(self)
    }

    /// If `error` has this context, rewrites its suggestion to complete the `typed` command.
    pub fn explain(error: anyhow::Error, typed: &CommandLine) -> anyhow::Error {
        match error.downcast_ref::<NeedsBuild>() {
            Some(needs_build) => UsageError::new(needs_build.advice(typed)).into(),
            None => error,
        }
    }

    fn advice(&self, typed: &CommandLine) -> String {
        let mut text = "this project needs --build, the command that builds it, and --bin, the program that the command writes.".to_owned();
        for suggestion in &self.suggestions {
            let manifest = shown(&suggestion.manifest);
            let step = match suggestion.missing {
                Some(missing) => format!("Add {missing} to {}, and then run", manifest.display()),
                None => format!("For {}, run", manifest.display()),
            };
            text += &format!(
                "\n{step}:\n  {}",
                self.command(suggestion, typed).render(Reader::User)
            );
        }

        if self.suggestions.is_empty() {
            let command = typed
                .clone()
                .with("--build", "COMMAND")
                .with("--bin", "PROGRAM");
            text += &format!(
                "\nThere is no script, and no program in Go or Rust, in {}. If the node is in another language, complete this command:\n  {}",
                self.folder.display(),
                command.render(Reader::User)
            );
        }
        text
    }

    fn command(&self, suggestion: &Suggestion, typed: &CommandLine) -> CommandLine {
        let mut build = suggestion.command.clone();
        if suggestion.directory != self.root {
            build = format!(
                "cd {} && {build}",
                shell::path(&relative(&suggestion.directory, &self.root))
            );
        }

        // With a narrower source, the timers of the repository's other programs are not tried. Outside the current
        // folder, it would also narrow the copy in which the build runs.
        let mut command = typed.clone();
        let project = parent(&suggestion.manifest);
        if project != self.folder && shown(&self.root).is_relative() {
            let source = shell::path_argument(shown(project));
            command = typed
                .clone()
                .replacing("--source", &source)
                .unwrap_or(command);
        }
        command
            .with("--build", build)
            .with_path("--bin", relative(&suggestion.program, &self.root))
    }
}

impl fmt::Display for NeedsBuild {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot build {}", shown(&self.folder).display())
    }
}

/// Returns `None` if `file` is not the manifest of a known build tool.
fn suggest(file: &Path, root: &Path) -> Option<Suggestion> {
    match file.file_name()?.to_str()? {
        "build.gradle" | "build.gradle.kts" => Some(gradle::suggest(file, root)),
        "pom.xml" => Some(maven::suggest(file, root)),
        "mix.exs" => Some(mix::suggest(file)),
        name if name.ends_with(".csproj") || name.ends_with(".fsproj") => {
            Some(dotnet::suggest(file, root))
        }
        _ => None,
    }
}

fn is_dependency(manifest: &Path, folder: &Path) -> bool {
    let mut above = parent(manifest)
        .ancestors()
        .take_while(|above| *above != folder);
    tree::is_foreign(parent(manifest), folder)
        || above.any(|above| above.ends_with("deps") || kinds::is_compiled(above))
}

/// Returns the command for the project's wrapper script if that can run, and otherwise the installed `tool`.
fn wrapper_or(tool: &str, directory: &Path, wrapper: &str, wrapper_needs: &str) -> String {
    if bench_runner::program::is_executable(&directory.join(wrapper))
        && directory.join(wrapper_needs).exists()
    {
        format!("./{wrapper}")
    } else {
        tool.to_owned()
    }
}
