//! Which files are known not to change what a node does. Any file that is not listed here may.

use std::path::Path;

use bench_evidence::listing;
use bench_runner::program;
use bench_runner::program::is_native;

use super::tree::{self, parent};
use super::units::is_among;

/// The extensions of documents, pictures, patches, and the backups of editors.
const HARMLESS_EXTENSIONS: &str = "md markdown rst adoc org tex pdf html htm doc docx odt ods xlsx pptx ipynb \
                                   png jpg jpeg gif svg webp ico mp4 mov webm \
                                   patch diff orig rej bak swp swo tmp iml";
/// The extensions of what a program or a shell records.
const LOG_EXTENSIONS: &str = "log out err pid prof pprof";
/// The names of documents and logs in plain text. Any other `.txt` file may hold settings.
const TEXT_NAMES: &str = "readme license licence license-mit license-apache copying notice authors changelog \
                          contributing notes todo log out output results stdout stderr";
/// The files of version control and editors, and reports of tests and sweeps.
const HARMLESS_NAMES: &str = ".git .gitignore .gitattributes .gitmodules .gitkeep .mailmap .editorconfig .dockerignore \
                              .gitlab-ci.yml .coverage go.sum go.work.sum junit.xml results.edn sweep.toml";
const HARMLESS_FOLDERS: &str =
    ".github .gitlab .circleci .devcontainer .idea .vscode .vs .svn .direnv .cache";
/// What a sweep writes beside its `sweep.csv`, apart from other tables. This matters after `--out .`.
const SWEEP_NAMES: &str = "origin.toml source.toml extension.toml maelstrom.toml version.toml sweep.json benchmark.json parity.txt \
                           answer.json .measured .measuring .written .node-files";
const SWEEP_FOLDERS: &str = ".leftovers runs answer confirm node-copy shards slurm";

const OBJECT_EXTENSIONS: &str = "o obj class pyc beam hi cmi cmo cmx gch pdb exe tsbuildinfo";
const COMPILER_FOLDERS: &str = "target obj _build .build .gradle .cpcache .dart_tool .stack-work dist-newstyle \
                                nimcache zig-out zig-cache .zig-cache cmakefiles";
/// The extensions of lock files and libraries.
const DERIVED_EXTENSIONS: &str = "lock lockb a so dylib dll jar map";

fn lowercase_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase()
}

pub(crate) fn has_extension(file: &Path, list: &str) -> bool {
    file.extension()
        .is_some_and(|extension| is_among(list, &extension.to_string_lossy().to_lowercase()))
}

/// Returns whether a file or a folder is of a kind that no node reads, unless its code names it.
pub(crate) fn is_harmless(path: &Path) -> bool {
    if path.is_dir() {
        tree::is_generated(path) || has_harmless_content(path)
    } else {
        is_harmless_file(path)
    }
}

fn is_harmless_file(file: &Path) -> bool {
    let name = lowercase_name(file);
    let is_backup = name.ends_with('~') || name.starts_with('#') || name.starts_with(".#");
    let is_text =
        has_extension(file, LOG_EXTENSIONS) || is_among(TEXT_NAMES, name.trim_end_matches(".txt"));
    is_backup
        || has_extension(file, HARMLESS_EXTENSIONS)
        || is_among(HARMLESS_NAMES, &name)
        // `a.out` is a program.
        || is_text && !is_native(file) && !is_script(file)
        || is_of_sweep(file)
}

/// Returns whether `folder` belongs to an editor or a CI service, or holds the results of runs.
pub(crate) fn has_harmless_content(folder: &Path) -> bool {
    is_among(HARMLESS_FOLDERS, &lowercase_name(folder)) || has_results(folder)
}

/// Returns whether `folder` is a stored run, or a part of a sweep.
pub(crate) fn has_results(folder: &Path) -> bool {
    let is_stored_run = ["jepsen.log", "history.edn"]
        .iter()
        .any(|name| folder.join(name).exists());
    // Until its shards are merged, a sweep's folder has no table of its own.
    let has_shards = listing::paths(&folder.join("shards"))
        .iter()
        .any(|shard| tree::is_generated(shard));
    is_stored_run || has_shards || is_of_sweep(folder)
}

/// Returns whether a sweep has written the file or folder. Users copy `sweep.csv` to their code, so that file alone does
/// not make a folder a sweep's.
pub(crate) fn is_of_sweep(path: &Path) -> bool {
    const TABLES: &str = "sweep.csv all-runs.csv attempts.csv latencies.csv routes.csv causes.csv tallies.csv summary.csv fits.csv parity.csv";
    let name = lowercase_name(path);
    let is_beside = |sibling: &str| parent(path).join(sibling).exists();
    if is_among(SWEEP_FOLDERS, &name) {
        return is_beside("sweep.toml") && is_beside("sweep.csv");
    }
    (is_among(SWEEP_NAMES, &name) || is_among(TABLES, &name)) && is_beside("sweep.csv")
}

/// Returns whether a compiler has written this file or folder.
pub(crate) fn is_compiled(path: &Path) -> bool {
    if path.is_dir() {
        let is_of_dotnet = path.ends_with("bin/Debug") || path.ends_with("bin/Release");
        return is_of_dotnet || is_among(COMPILER_FOLDERS, &lowercase_name(path));
    }
    // A `.d` file lists the headers of an object, or is code in the language D.
    let lists_headers = has_extension(path, "d")
        && tree::read(path)
            .lines()
            .next()
            .is_some_and(|line| line.contains(".o:"));
    lists_headers || has_extension(path, OBJECT_EXTENSIONS) || is_native(path)
}

/// Returns whether `file` is a lock file or a library, which a build may either write or read.
pub(crate) fn is_derived(file: &Path) -> bool {
    has_extension(file, DERIVED_EXTENSIONS) || lowercase_name(file).contains("-lock.")
}

pub(crate) fn is_script(file: &Path) -> bool {
    file.is_file() && program::head(file).is_some_and(|head| head.starts_with(b"#!"))
}
