//! Finds the program that `--source` means.

use std::path::{Path, PathBuf};

use anyhow::bail;
use bench_harness::settings::WorkloadKind;
use bench_runner::listing;
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;
use bench_runner::options::usage::UsageError;

use super::snapshot::Snapshot;
use super::tokens::Language;
use super::toolchain::{Cargo, Go, Script, Toolchain, UserCommand};
use super::tree::{self, parent};
use super::{Recipe, relative, shown};

#[derive(Debug)]
pub(crate) struct Project {
    /// The folder of `--source`. All paths here are canonical.
    pub folder: PathBuf,
    /// The program's name.
    pub name: String,
    pub toolchain: Box<dyn Toolchain>,
    /// The source files in which constants are looked for.
    pub code: Vec<PathBuf>,
    pub snapshot: Snapshot,
}

/// What the node is to do, which tells it from the other programs of a repository.
#[derive(Clone, Copy, Debug, Default)]
pub struct Purpose<'a> {
    pub challenge: Option<&'a str>,
    pub workload: Option<WorkloadKind>,
}

/// The program that was found in a folder.
pub(crate) struct Choice {
    /// The value of `--source` that names it.
    pub path: PathBuf,
    pub has_rivals: bool,
}

impl Project {
    /// Opens the program of `recipe`. Also returns which that is, if `recipe` names only a folder above it.
    pub fn open(
        Recipe { path, command, bin }: Recipe<'_>,
        purpose: Purpose<'_>,
    ) -> anyhow::Result<(Project, Option<Choice>)> {
        let unknown = |error| {
            UsageError::new(format!(
                "--source {}: {error}; name the node's folder or main file",
                path.display()
            ))
        };
        let mut found = path.canonicalize().map_err(unknown)?;
        match (command, bin) {
            (_, Some(bin)) => return Ok((UserCommand::open(&found, command, bin)?, None)),
            (Some(_), None) => {
                bail!(UsageError::new(
                    "with --source, --build needs --bin, the program that it writes"
                ))
            }
            _ if found.ends_with("Cargo.toml") || found.ends_with("go.mod") => {
                found = parent(&found).to_owned()
            }
            _ if found.is_file() => return Ok((Project::from_main(&found)?, None)),
            _ => {}
        }
        let all = programs(&found)?;
        let folder = shown(&found).display().to_string();
        let mut left = purpose.narrowed(&all, &found);
        // The folder's own program wins if no other has a better name.
        let is_of_folder =
            |program: &&PathBuf| **program == found || **program == found.join("src/main.rs");
        if left.iter().any(is_of_folder)
            && !left
                .iter()
                .any(|program| program.starts_with(found.join("src/bin")))
        {
            left.retain(is_of_folder);
        }
        match left[..] {
            [only] if is_of_folder(&only) && !found.join("src/bin").exists() => {
                Ok((Project::from_main(only)?, None))
            }
            [only] => {
                let typed =
                    if path.is_dir() { path } else { parent(path) }.join(relative(only, &found));
                let path = typed.strip_prefix(".").unwrap_or(&typed).to_owned();
                Ok((
                    Project::from_main(only)?,
                    Some(Choice {
                        path,
                        has_rivals: all.len() > 1,
                    }),
                ))
            }
            [] => bail!(UsageError::new(format!(
                "{folder} has no script, and no program in Go or Rust. Build the node yourself, and to see what batching \
                 would give it, run:\n  {PROGRAM} sweep --bin PROGRAM --batcher --challenge {}\nIf it has a batch timeout, \
                 keep --source, and add --build COMMAND and --bin PROGRAM",
                purpose.challenge.unwrap_or("3e")
            ))),
            ref several => {
                let name = |program: &PathBuf| {
                    let is_package = |package: &&Path| {
                        program.ends_with("src/main.rs")
                            && *package != found
                            && !package.join("src/bin").exists()
                    };
                    shell::path(&shown(
                        program
                            .ancestors()
                            .nth(2)
                            .filter(is_package)
                            .unwrap_or(program),
                    ))
                };
                let flags: String = several
                    .iter()
                    .map(|program| format!("\n  --source {}", name(program)))
                    .collect();
                // A name is only a hint: the latest node may be `cmd/node`, beside an archive of `broadcast` folders.
                let others: Vec<String> = all
                    .iter()
                    .filter(|program| !several.contains(program))
                    .map(name)
                    .collect();
                let others = match others.is_empty() {
                    true => String::new(),
                    false => format!("\nOthers, whose names fit less: {}", others.join(", ")),
                };
                bail!(UsageError::new(format!(
                    "{folder} has several programs; choose one:{flags}{others}"
                )))
            }
        }
    }

    /// Opens a main file, or the folder of a Go package.
    fn from_main(main: &Path) -> anyhow::Result<Project> {
        match Language::from_path(main) {
            _ if main.is_dir() => Go::open(main, None),
            Some(Language::Go) => Go::open(parent(main), Some(main)),
            Some(Language::Rust) => Cargo::open(main),
            _ => Script::open(&main.canonicalize()?),
        }
    }
}

fn programs(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let among = |files: &[PathBuf]| {
        [Go::programs, Cargo::programs, Script::programs]
            .map(|list| list(folder, files))
            .concat()
    };
    let mut programs = if tree::is_shared(folder) {
        among(&listing::paths(folder))
    } else {
        Vec::new()
    };
    if programs.is_empty() {
        let (foreign, own): (Vec<_>, Vec<_>) = tree::walk(folder)?
            .into_iter()
            .partition(|file| tree::is_foreign(parent(file), folder));
        programs = Some(among(&own))
            .filter(|programs| !programs.is_empty())
            .unwrap_or_else(|| among(&foreign));
    }
    Ok(programs)
}

impl Purpose<'_> {
    /// Keeps the programs whose paths below `folder` name the challenge, or else its workload.
    fn narrowed<'p>(self, programs: &'p [PathBuf], folder: &Path) -> Vec<&'p PathBuf> {
        let workload = self.workload.map_or("", |workload| workload.name());
        let mut left: Vec<&PathBuf> = programs.iter().collect();
        let is_efficient = self
            .challenge
            .is_some_and(|challenge| ["3d", "3e"].contains(&challenge));
        // Challenge 5c is "efficient" too.
        let is_of_kafka = |program: &&PathBuf| {
            spaced(&relative(program, folder).to_string_lossy()).contains(" kafka ")
        };
        if is_efficient && !left.iter().all(is_of_kafka) {
            left.retain(|program| !is_of_kafka(program));
        }
        let mut narrow = |any: &[&str]| {
            let has = |program: &&PathBuf| {
                let path = spaced(&relative(program, folder).to_string_lossy());
                any.iter()
                    .any(|words| !words.trim().is_empty() && path.contains(words))
            };
            let is_named = left.iter().any(has);
            left.retain(|program| !is_named || has(program));
            is_named
        };
        let challenge = self.challenge.unwrap_or_default();
        let letter = challenge.trim_start_matches(|digit: char| digit.is_ascii_digit());
        let noun = ["counter", "txn", "unique"]
            .into_iter()
            .find(|noun| workload.contains(noun))
            .unwrap_or(workload);
        // A number alone, as in `broadcast2`, may count anything.

        let noun = spaced(noun);
        let nouns = if is_efficient {
            vec![noun.trim(), "effic", " 3 d ", " 3 e "]
        } else {
            vec![noun.trim()]
        };
        let is_named = (!letter.is_empty() && narrow(&[&spaced(challenge)])) | narrow(&nouns);
        if letter.is_empty() || !is_named {
            let number = spaced(challenge.strip_suffix(letter).unwrap_or_default());
            if !narrow(&[&number]) && !is_named {
                return without_other_workloads(left, folder, workload);
            }
        }
        narrow(&[&spaced(letter)]);
        if is_efficient {
            // These two have the titles "Efficient Broadcast, Part I" and "Part II", and one node often solves both.
            if narrow(&["effic"]) {
                narrow(if letter == "d" {
                    &[" 1 ", " i "]
                } else {
                    &[" 2 ", " ii "]
                });
            }
            narrow(&[" 3 d ", " 3 e "]);
            // Beside copies of the first three parts, the program without a number is the latest.
            let has = |program: &PathBuf, part: &str| {
                spaced(&relative(program, folder).to_string_lossy()).contains(part)
            };
            let parts = [" 3 a ", " 3 b ", " 3 c "];
            let is_later = |program: &&PathBuf| !parts.iter().any(|part| has(program, part));
            if parts
                .iter()
                .all(|part| left.iter().any(|program| has(program, part)))
                && left.iter().any(is_later)
            {
                left.retain(is_later);
            }
        }
        left
    }
}

/// Leaves out the programs that are named after another workload than `own`, unless all are.
fn without_other_workloads<'p>(
    programs: Vec<&'p PathBuf>,
    folder: &Path,
    own: &str,
) -> Vec<&'p PathBuf> {
    const NOUNS: [&str; 6] = ["echo", "unique", "broadcast", "counter", "kafka", "txn"];
    let may_fit = |program: &&PathBuf| {
        let path = spaced(&relative(program, folder).to_string_lossy());
        own.is_empty() || !NOUNS.iter().any(|noun| path.contains(&format!(" {noun} ")))
    };
    if programs.iter().any(may_fit) {
        programs.into_iter().filter(may_fit).collect()
    } else {
        programs
    }
}

/// Puts spaces around each word and number: `03e-Gossip` becomes ` 3 e gossip `.
fn spaced(text: &str) -> String {
    let letters: Vec<char> = text.to_lowercase().chars().collect();
    let words = letters.chunk_by(|a, b| {
        a.is_alphabetic() && b.is_alphabetic() || a.is_numeric() && b.is_numeric()
    });
    let words = words
        .filter(|word| word[0].is_alphanumeric())
        .map(|word| String::from_iter(word).trim_start_matches('0').to_owned());
    format!(" {} ", words.collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_challenge_chooses_and_else_the_workload() {
        for (all, expected) in [
            ("echo.py broadcast.py kafka.py", "broadcast.py"),
            ("03d-broadcast 03E 5a", "03E"),
            ("broadcast_d.go broadcast_e.go kafka_e.go", "broadcast_e.go"),
            ("3/d 3/e 13e", "3/e"),
            ("c1 c3 c4", "c3"),
            (
                "broadcast efficient-broadcast-1 efficient-broadcast-2",
                "efficient-broadcast-2",
            ),
            ("echo broadcast1 broadcast3", "broadcast1 broadcast3"),
            (
                "echo 3b-broadcast 3c-broadcast",
                "3b-broadcast 3c-broadcast",
            ),
            ("3b-broadcast 3c-broadcast 3d-broadcast", "3d-broadcast"),
            (
                "broadcast broadcast-3a broadcast-3b broadcast-3c",
                "broadcast",
            ),
            (
                "broadcast broadcast-3b broadcast-3c",
                "broadcast broadcast-3b broadcast-3c",
            ),
            (
                "3a-broadcast 3b-multi-node 3c-fault-tolerant 3d-efficient",
                "3d-efficient",
            ),
            ("3a-broadcast 3b-broadcast 3d 5c-efficient-kafka", "3d"),
            ("broadcast efficient-kafka", "broadcast"),
            ("d.py e.py", "d.py e.py"),
            ("go/cmd/echo rust", "rust"),
            ("echo.py unique-ids.py", "echo.py unique-ids.py"),
        ] {
            let root = Path::new("/broadcast-3e");
            let paths = |names: &str| {
                names
                    .split(' ')
                    .map(|name| root.join(name))
                    .collect::<Vec<_>>()
            };
            let purpose = Purpose {
                challenge: Some("3e"),
                workload: Some(WorkloadKind::Broadcast),
            };
            assert_eq!(
                purpose.narrowed(&paths(all), root),
                paths(expected).iter().collect::<Vec<_>>()
            );
        }
    }
}
