//! `tsc` writes a script for each source file into the `outDir` of `tsconfig.json`.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::Suggestion;
use super::manifest::BuildScript;
use crate::relative;
use crate::tokens::Language;
use crate::tree::{self, parent};

const MANIFEST: &str = "tsconfig.json";

/// A TypeScript project that is compiled into a folder of its own.
pub(crate) struct TsConfig {
    pub(super) folder: PathBuf,
    out_dir: PathBuf,
    root_dir: Option<PathBuf>,
}

impl TsConfig {
    /// Finds the project of a file in JavaScript or TypeScript.
    pub(crate) fn above(file: &Path) -> Option<TsConfig> {
        if Language::from_path(file) != Some(Language::JavaScript) {
            return None;
        }
        let folder = file
            .ancestors()
            .find(|folder| folder.join(MANIFEST).is_file())?;
        // The file may have comments and trailing commas, so it is not JSON.
        let options = BuildScript::read(&folder.join(MANIFEST), "//");
        if options.after(&["noEmit", ":"]) == Some("true") {
            return None;
        }
        let path = |key| {
            Some(
                folder
                    .join(options.after(&[key, ":"])?)
                    .components()
                    .collect::<PathBuf>(),
            )
        };
        Some(TsConfig {
            folder: folder.to_owned(),
            out_dir: path("outDir")?,
            root_dir: path("rootDir"),
        })
    }

    pub(crate) fn generates(&self, file: &Path) -> bool {
        self.out_dir != self.folder && file.starts_with(&self.out_dir)
    }

    /// Returns whether `file` is TypeScript that nothing here can start as it is.
    pub(crate) fn must_compile(&self, file: &Path) -> bool {
        let text = tree::read(file);
        let first_line = text.lines().next().unwrap_or_default().trim_end();
        let names_runner =
            first_line.starts_with("#!") && first_line.rsplit([' ', '/']).next() != Some("node");
        let has_runner = self.folder.ancestors().any(|folder| {
            ["tsx", "ts-node"]
                .iter()
                .any(|name| folder.join("node_modules/.bin").join(name).exists())
        });
        is_typescript(file) && !names_runner && !has_runner && !node_strips_types()
    }

    pub(super) fn suggest(&self, main: &Path) -> Suggestion {
        let root_dir = self
            .root_dir
            .clone()
            .unwrap_or_else(|| self.common_folder(main));
        let extension = if main.extension().is_some_and(|extension| extension == "mts") {
            "mjs"
        } else {
            "js"
        };
        let install = if self.folder.join("node_modules").exists() {
            ""
        } else {
            "npm install && "
        };
        Suggestion {
            manifest: self.folder.join(MANIFEST),
            directory: self.folder.clone(),
            command: format!("{install}npx tsc"),
            program: self
                .out_dir
                .join(relative(main, &root_dir))
                .with_extension(extension),
            missing: None,
        }
    }

    /// Returns the default of `rootDir`: the deepest folder that has all source files.
    fn common_folder(&self, main: &Path) -> PathBuf {
        let options = BuildScript::read(&self.folder.join(MANIFEST), "//");
        let included = options
            .after(&["include", ":", "["])
            .and_then(|pattern| pattern.split('*').next());
        let included = self.folder.join(included.unwrap_or_default());

        let mut sources = tree::walk(&self.folder).unwrap_or_default();
        sources.retain(|file| {
            is_typescript(file) && file.starts_with(&included) && !self.generates(file)
        });
        let common = parent(main)
            .ancestors()
            .find(|folder| sources.iter().all(|file| file.starts_with(folder)));
        common.unwrap_or(&self.folder).to_owned()
    }
}

pub(super) fn is_typescript(file: &Path) -> bool {
    file.extension()
        .is_some_and(|extension| extension == "ts" || extension == "mts")
}

fn node_strips_types() -> bool {
    let output = Command::new("node")
        .args(["-p", "Boolean(process.features.typescript)"])
        .output();
    output.is_ok_and(|output| output.stdout.starts_with(b"true"))
}
