//! Finds the files and folders that a source file or a build file names, such as `config.json` or `../lib`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bench_evidence::listing;

use super::tokens::{self, Kind, Language};
use super::tree;
use super::tree::{parent, surroundings};

/// The files that tools look for in a project's folder and above it.
pub(crate) const MANIFESTS: [&str; 16] = [
    "Cargo.toml",
    "Cargo.lock",
    "rust-toolchain.toml",
    "go.mod",
    "go.sum",
    "go.work",
    "go.work.sum",
    "package.json",
    "tsconfig.json",
    "deno.json",
    "pyproject.toml",
    "Makefile",
    "makefile",
    "CMakeLists.txt",
    "pom.xml",
    "build.gradle",
];

/// Words of a line that handles paths. In any other, `"src"` or `"broadcast"` is a part of a message.
const PATH_WORDS: [&str; 8] = [
    "path", "dir", "file", "open", "require", "import", "from", "include",
];

/// What an import can leave out.
const EXTENSIONS: [&str; 5] = ["", ".js", ".cjs", ".ts", ".json"];

pub(crate) fn is_build_file(path: &Path) -> bool {
    MANIFESTS.iter().any(|name| path.ends_with(name))
        || path.extension().is_some_and(|extension| {
            ["mk", "sh", "cmake", "csproj"]
                .iter()
                .any(|own| extension == *own)
        })
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && !"/._-@+".contains(letter))
        .filter(|word| !word.is_empty())
}

/// Returns the entry at `name` in `folder`. Its last component may be a link.
fn resolve(folder: &Path, name: &str) -> Option<PathBuf> {
    let path = folder.join(name.trim_start_matches('/'));
    path.exists()
        .then(|| tree::listed(&parent(&path).canonicalize().ok()?, path.file_name()?))?
}

/// Returns what a shell command or a build file in `folder` names.
pub(crate) fn in_command(text: &str, folder: &Path) -> BTreeSet<PathBuf> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let names = lines
        .flat_map(words)
        .map(|word| word.trim_start_matches("-I").trim_start_matches("-L"));
    // `../lib/log.o` needs its source too, or it would be linked stale.
    let with_neighbours = |name: &str| {
        let path = folder.join(name.trim_start_matches('/'));
        let neighbours = match parent(&path).canonicalize() {
            Ok(above) if folder.starts_with(&above) && above != folder => listing::paths(&above)
                .into_iter()
                .filter(|other| other.file_stem() == path.file_stem())
                .collect(),
            Ok(beside) if !beside.starts_with(folder) => vec![beside],
            _ => Vec::new(),
        };
        neighbours.into_iter().chain(resolve(folder, name))
    };
    names
        .filter(|name| !name.trim_matches(['.', '/']).is_empty())
        .flat_map(with_neighbours)
        .filter(|path| !folder.starts_with(path))
        .collect()
}

/// Returns what the strings of a source file name.
pub(crate) fn in_code(file: &Path, text: &str, language: Language) -> BTreeSet<PathBuf> {
    let (folder, lines) = (parent(file), text.lines().collect::<Vec<_>>());
    // As `Path(__file__).parent.parent` does. Go's imports begin with the name of their module.
    let climbs = [
        "__file__",
        "__dirname",
        "import.meta",
        "CARGO_MANIFEST_DIR",
        "build.rs",
    ]
    .iter()
    .any(|word| text.contains(word));
    let bases: Vec<&Path> = surroundings(folder)
        .take(if climbs || language == Language::Go {
            usize::MAX
        } else {
            1
        })
        .collect();
    let mut strings = tokens::tokens(text, language);
    strings.retain(|token| token.kind == Kind::Text && !token.text.contains('\n'));
    let mut named = BTreeSet::new();
    for line in strings.chunk_by(|a, b| a.line == b.line) {
        let code = lines.get(line[0].line - 1).unwrap_or(&"").to_lowercase();
        let is_on_paths = code
            .split(|letter: char| !letter.is_alphabetic())
            .any(|word| PATH_WORDS.iter().any(|own| word.starts_with(own)));
        let parts: Vec<&str> = line
            .iter()
            .map(|token| token.text.trim_matches(['"', '\'', '`']))
            .collect();
        let joined = parts.join("/");
        let single = parts
            .iter()
            .filter(|part| !part.contains(' '))
            .flat_map(|part| words(part));
        let mut packages = Vec::new();
        if language == Language::Go {
            packages.extend(joined.match_indices('/').map(|(at, _)| &joined[at..]));
        }
        let find = |name: &str| {
            bases.iter().find_map(|base| {
                EXTENSIONS
                    .iter()
                    .find_map(|end| resolve(base, &format!("{name}{end}")))
            })
        };
        let is_path = |name: &&str| {
            name.contains(['.', '/']) || is_on_paths && !["src", "dest", "body"].contains(name)
        };
        match Some(&*joined).filter(is_path).and_then(find) {
            Some(whole) => named.extend([whole]),
            None => named.extend(single.chain(packages).filter(is_path).filter_map(find)),
        }
    }
    named.retain(|path| !folder.starts_with(path));
    named
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn paths_are_found_but_the_words_of_messages_are_not() {
        let place = tempfile::tempdir().unwrap();
        let root = place.path().canonicalize().unwrap();
        for file in [
            "lib/log.js",
            "src/a",
            "echo/a",
            "app/config.json",
            "app/data/peers",
        ] {
            fs::create_dir_all(parent(&root.join(file))).unwrap();
            fs::write(root.join(file), "").unwrap();
        }
        for (code, expected) in [
            ("require('../lib/log')", Some("lib/log.js")),
            ("require('./config')", Some("app/config.json")),
            ("read(`${__dirname}/config.json`)", Some("app/config.json")),
            (
                "path.join(__dirname, 'data', 'peers')",
                Some("app/data/peers"),
            ),
            (
                "sys.path.append(Path(__file__).parent.parent / 'lib')",
                Some("lib"),
            ),
            ("sys.path.append('..')", None),
            (
                "x = __dirname\nsend({'src': me, 'type': 'echo'}) // config.json",
                None,
            ),
        ] {
            let named = in_code(&root.join("app/node.js"), code, Language::JavaScript);
            assert_eq!(
                named,
                expected.map(|path| root.join(path)).into_iter().collect(),
                "{code}"
            );
        }
        assert_eq!(
            in_command("cc -I../lib main.c", &root.join("app")),
            [root.join("lib")].into()
        );
    }
}
