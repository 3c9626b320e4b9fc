//! What a sweep stores about the source that it has measured, to tell whether it may be resumed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use bench_runner::errln;
use bench_runner::options::value::Value;
use serde::{Deserialize, Serialize};

use super::cache::digest;
use super::constant::{self, Constant};
use super::other_files::{OtherFiles, Survey, modified};
use super::references::is_build_file;
use super::snapshot::MAX_FILE_BYTES;
use super::tokens::Language;
use super::tree::parent;
use super::{Anchor, Edit, File, Source, Values, relative};

/// Stands among the names of files for the build command.
const BUILD_COMMAND: &str = "--build";

/// A digest of each file that the node is made of, by its path from the source's folder. The varied constants are left
/// out, so that a sweep resumes after its patch is applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// False in folders of releases that stored only the files which their scan had found.
    #[serde(default)]
    is_whole: bool,
    /// The source's folder, from the directory of the sweep's command. `None` in folders of earlier releases.
    folder: Option<PathBuf>,
    /// The code, the files that it names, its build files and the build command.
    files: BTreeMap<String, String>,
    /// The rest of the node's copy. `None` in folders of releases that did not store it.
    others: Option<OtherFiles>,
    /// The other digests that the edited files can have. A release that could not set a constant to 1 ms has blanked it.
    #[serde(skip)]
    blanked: BTreeSet<String>,
}

impl Provenance {
    pub fn digest(&self) -> String {
        let others = self
            .others
            .iter()
            .flat_map(|others| others.inputs.iter().chain(&others.derived));
        digest(
            self.files
                .values()
                .chain(others.flat_map(|(name, digest)| [name, digest])),
        )
    }

    /// Returns whether every file of the node's copy is covered.
    pub fn is_complete(&self) -> bool {
        self.others.is_some()
    }

    /// Goes on ignoring what an `earlier` command has ignored, such as the file that took its output.
    pub fn keep_ignoring(&mut self, earlier: &Provenance) {
        if let (Some(others), Some(earlier)) = (&mut self.others, &earlier.others) {
            others.ignored.extend(earlier.ignored.iter().cloned());
        }
    }

    /// Lists the files that are changed `now`, and then says which are new or gone.
    pub fn differences(&self, now: &Provenance) -> Vec<String> {
        let names: BTreeSet<&String> = self.names().chain(now.names()).collect();
        let mut changed = Vec::new();
        let mut new_or_gone = Vec::new();
        for name in names
            .into_iter()
            .filter(|name| !self.ignores(name) && !now.ignores(name))
        {
            match (self.digest_of(name), now.digest_of(name)) {
                (Some(before), Some(after)) if before != after && !now.blanked.contains(before) => {
                    changed.push(name.clone())
                }
                _ if self.is_derived(name) || now.is_derived(name) => {}
                (Some(_), None) => new_or_gone.push(format!("{name} is gone")),
                (None, Some(_)) if self.would_have(name, now) => {
                    new_or_gone.push(format!("{name} is new"))
                }
                _ => {}
            }
        }
        [changed, new_or_gone].concat()
    }

    /// Returns whether there are no [differences](Provenance::differences). It stops at the first edited file.
    pub fn is_same_as(&self, now: &Provenance) -> bool {
        let is_edited = self.files.iter().any(|(name, before)| {
            now.files.get(name).is_some_and(|after| before != after)
                && !now.blanked.contains(before)
        });
        !is_edited && self.differences(now).is_empty()
    }

    /// Iterates over the names and digests of the files that a user would commit.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = (&String, &String)> {
        let others = self.others.iter().flat_map(|others| &others.inputs);
        self.files
            .iter()
            .chain(others)
            .filter(|(name, _)| *name != BUILD_COMMAND && !self.ignores(name))
    }

    /// Iterates over the names of the code, the files that it names, and its build files.
    pub(crate) fn code_names(&self) -> impl Iterator<Item = &String> {
        self.files.keys()
    }

    /// Iterates over the paths of the code, from the directory of the sweep's command.
    pub fn code_paths(&self) -> impl Iterator<Item = PathBuf> {
        let folder = self.folder.clone().unwrap_or_default();
        self.files.keys().map(move |name| folder.join(name))
    }

    pub fn folder(&self) -> Option<&Path> {
        self.folder.as_deref()
    }

    /// Returns whether `folder` has any of the code.
    pub fn has_code_in(&self, folder: &Path) -> bool {
        self.files.keys().any(|name| folder.join(name).is_file())
    }

    /// Like [`Provenance::differences`], for the files that are in `folder` now. It starts no toolchain, and so misses a
    /// new file that no other names.
    pub fn differences_in(&self, folder: &Path, varied: &[Anchor]) -> Vec<String> {
        let code = self.code_in(folder, varied);
        let contents = without_values(&code, varied);
        let blanked = with_edits(&code, varied, |constant| vec![blank(constant)]);
        let inputs = self.others.iter().flat_map(|others| &others.inputs);
        let mut differences = Vec::new();
        for (name, stored) in self
            .files
            .iter()
            .chain(inputs)
            .filter(|(name, _)| *name != BUILD_COMMAND)
        {
            let path = folder.join(name);
            let bytes = match (
                code.iter().position(|file| file.path == Path::new(name)),
                path.symlink_metadata(),
            ) {
                (Some(index), _) if digest([&blanked[index]]) == *stored => continue,
                (Some(index), _) => contents[index].clone(),
                (None, Ok(file)) if file.is_file() && file.len() <= MAX_FILE_BYTES => {
                    fs::read(path).unwrap_or_default()
                }
                // Links and large files are hashed differently.
                (None, Ok(_)) => continue,
                (None, Err(_)) => {
                    differences.push(format!("{name} is gone"));
                    continue;
                }
            };
            if digest([bytes]) != *stored {
                differences.push(name.clone());
            }
        }
        differences
    }

    /// Reads the files in which the `varied` constants are looked for. Scanning vendored libraries would take far longer
    /// than the rest of a command.
    fn code_in(&self, folder: &Path, varied: &[Anchor]) -> Vec<File> {
        self.files
            .keys()
            .filter(|name| {
                let path = Path::new(name);
                !path.starts_with("vendor") || varied.iter().any(|anchor| anchor.file == path)
            })
            .filter_map(|name| File::new(name.into(), fs::read(folder.join(name)).ok()?))
            .collect()
    }

    /// Reads the values that the `varied` constants have in `folder` now, with the types of the `stored` ones.
    /// Returns `None` if the value of any constant cannot be read.
    pub fn values_in(
        &self,
        folder: &Path,
        varied: &[Anchor],
        stored: &Values,
    ) -> Option<Vec<(String, Value)>> {
        let code = self.code_in(folder, varied);
        let constants = constant::scan(&code);

        let mut values = Vec::new();
        for (name, like) in stored {
            for anchor in varied.iter().filter(|anchor| anchor.parameter == *name) {
                values.push((
                    name.clone(),
                    anchor.find_in(&code, &constants)?.constant.get(like)?,
                ));
            }
        }
        values.dedup();
        Some(values)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        let others = self
            .others
            .iter()
            .flat_map(|others| others.inputs.keys().chain(others.derived.keys()));
        self.files.keys().chain(others)
    }

    fn digest_of(&self, name: &str) -> Option<&String> {
        let others = self.others.as_ref();
        self.files
            .get(name)
            .or_else(|| others?.inputs.get(name))
            .or_else(|| others?.derived.get(name))
    }

    fn ignores(&self, name: &str) -> bool {
        self.others
            .as_ref()
            .is_some_and(|others| others.ignored.contains(name))
    }

    fn is_derived(&self, name: &str) -> bool {
        self.others
            .as_ref()
            .is_some_and(|others| others.derived.contains_key(name))
    }

    /// Returns whether the release that stored this would have covered a file that is there `now`.
    fn would_have(&self, name: &str, now: &Provenance) -> bool {
        // Only Go compiles a new file that no other mentions.
        self.is_complete()
            || now.files.contains_key(name) && (self.is_whole || name.ends_with(".go"))
    }
}

/// Returns the content of each file of `code` as it is hashed: the same for any values of the `varied` constants.
pub(crate) fn without_values(code: &[File], varied: &[Anchor]) -> Vec<Vec<u8>> {
    with_edits(code, varied, neutral)
}

fn with_edits(code: &[File], varied: &[Anchor], edit: fn(&Constant) -> Vec<Edit>) -> Vec<Vec<u8>> {
    let constants = constant::scan(code);
    let varied = varied
        .iter()
        .filter_map(|anchor| anchor.find_in(code, &constants));
    let edits: Vec<Edit> = varied.flat_map(|varied| edit(&varied.constant)).collect();

    let mut contents = Vec::new();
    for (index, file) in code.iter().enumerate() {
        contents.push(file.edited(&Vec::from_iter(
            edits.iter().filter(|edit| edit.file == index),
        )));
    }
    contents
}

fn blank(constant: &Constant) -> Edit {
    Edit {
        file: constant.file,
        span: constant.span.clone(),
        text: "{}".to_owned(),
    }
}

/// Returns the edits that make a constant the same whatever its value.
fn neutral(constant: &Constant) -> Vec<Edit> {
    // A patch may change the unit too, as from `from_secs` to `from_millis`.
    let edits = constant.ms().and_then(|_| {
        constant
            .set(&Value::Duration(Duration::from_millis(1)))
            .ok()
    });
    edits.unwrap_or_else(|| vec![blank(constant)])
}

impl Source {
    /// Leaves the `file` that describes the sweep out of the provenance, so that the sweep can be extended in it.
    pub fn set_description(&mut self, file: Option<&Path>) {
        self.description = file.map(Path::to_owned);
    }

    /// Covers every file of the node's copy, except those of a [harmless kind](super::kinds).
    pub fn provenance(&self) -> Provenance {
        let files = self.named_files();
        let survey = self
            .survey
            .get_or_init(|| Survey::new(&self.project, &files, self.description.as_deref()));
        let here = std::env::current_dir().and_then(|here| here.canonicalize());
        let folder = here.ok().map(|here| relative(&self.project.folder, &here));
        Provenance {
            is_whole: true,
            folder,
            files,
            others: Some(survey.files.clone()),
            blanked: self.blanked_digests(),
        }
    }

    /// Says which folders the provenance does not cover, but only once.
    pub fn warn_of_unread_folders(&self) {
        self.provenance();
        let survey = self.survey.get().expect("the provenance has made it");
        self.warning_of_unread_folders
            .call_once(|| survey.warn_of_unread_folders());
    }

    fn blanks(&self) -> Vec<Edit> {
        self.varied
            .iter()
            .map(|varied| blank(&varied.constant))
            .collect()
    }

    fn blanked_digests(&self) -> BTreeSet<String> {
        self.contents(&self.blanks())
            .filter(|(file, bytes)| file.bytes != *bytes)
            .map(|(_, bytes)| digest([bytes]))
            .collect()
    }

    /// Lists the files that were modified after `time`, among those that earlier releases did not cover.
    pub fn other_files_newer_than(&self, time: SystemTime) -> Vec<String> {
        let others = self.provenance().others.unwrap_or_default();
        let names = others.inputs.into_keys().chain(others.derived.into_keys());
        names
            .filter(|name| modified(&self.project.folder.join(name)) > Some(time))
            .collect()
    }

    /// Prints a warning about [such files](Source::other_files_newer_than), but only once.
    pub fn warn_of_newer_files(&self, warning: &str) {
        self.warning_of_newer_files
            .call_once(|| errln!("warning: {warning}"));
    }

    /// Returns the digests of the code, the files that it names, its build files and the build command. Stored
    /// sweeps rely on exactly this selection.
    fn named_files(&self) -> BTreeMap<String, String> {
        let edits: Vec<Edit> = self
            .varied
            .iter()
            .flat_map(|varied| neutral(&varied.constant))
            .collect();
        let code: BTreeSet<&PathBuf> = self.project.code.iter().collect();
        let snapshot = &self.project.snapshot;
        let named: BTreeSet<PathBuf> = code
            .iter()
            .filter(|file| !is_build_file(file))
            .flat_map(|file| snapshot.named_by(file))
            .collect();
        let is_input = |file: &Path| {
            // The node, or the user's own build, writes these.
            let is_output = file.extension().is_some_and(|end| {
                ["log", "out", "lock", "sum", "pid"]
                    .iter()
                    .any(|own| end == *own)
            });
            let is_manifest =
                is_build_file(file) && code.iter().any(|own| own.starts_with(parent(file)));
            let is_code =
                Language::from_path(file).is_some() && !self.project.toolchain.is_output(file);
            is_code
                || self.project.toolchain.is_exact()
                || !is_output && (is_manifest || named.contains(file))
        };
        let others = snapshot
            .entries
            .keys()
            .filter(|file| !snapshot.unnamed.contains(*file) && is_input(file))
            .filter(|file| !file.canonicalize().is_ok_and(|own| code.contains(&own)));
        let others = others.filter_map(|file| Some((file, digest([snapshot.bytes(file)?]))));
        let all = others.chain(
            self.contents(&edits)
                .map(|(file, bytes)| (&file.path, digest([bytes]))),
        );
        let files = all.map(|(file, digest)| {
            (
                relative(file, &self.project.folder).display().to_string(),
                digest,
            )
        });
        files
            .chain(
                self.command
                    .iter()
                    .map(|command| (BUILD_COMMAND.to_owned(), digest([command]))),
            )
            .collect()
    }

    /// Returns whether this is the source of a sweep that has `stored` this digest, in whichever release.
    pub fn has_digest(&self, stored: &str) -> bool {
        let now = self.provenance();
        now.digest() == stored
            || digest(now.files.values()) == stored
            || self.released_digest().is_ok_and(|digest| digest == stored)
    }

    /// Returns the digest of sweeps without a provenance, which covers all source files near the node.
    fn released_digest(&self) -> anyhow::Result<String> {
        let [code, mut others] = self.project.toolchain.released_inputs(&self.project)?;
        others.retain(|path| {
            let is_manifest = ["go.mod", "Cargo.toml", "package.json", "Makefile"]
                .iter()
                .any(|name| path.ends_with(name));
            (is_manifest || Language::from_path(path).is_some()) && !code.contains(path)
        });
        let others = others
            .iter()
            .map(fs::read)
            .chain(self.command.clone().map(|command| Ok(command.into())));
        let others = digest(others.collect::<Result<Vec<_>, _>>()?);
        let edits = self.blanks();
        let blanked: BTreeMap<_, _> = self
            .contents(&edits)
            .map(|(file, bytes)| (&file.path, bytes))
            .collect();
        let code = code.iter().map(|path| {
            blanked
                .get(&path.canonicalize()?)
                .cloned()
                .map_or_else(|| fs::read(path), Ok)
        });
        Ok(digest(
            code.chain([Ok(others.into())])
                .collect::<Result<Vec<_>, _>>()?,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vendored_file_is_compared_but_not_scanned() {
        let name = "vendor/log.go";
        let stored = Provenance {
            files: [(name.to_owned(), digest(["const size = 1"]))].into(),
            ..Provenance::default()
        };
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        fs::create_dir(folder.join("vendor")).unwrap();

        fs::write(folder.join(name), "const size = 1").unwrap();
        assert!(stored.code_in(folder, &[]).is_empty());
        assert!(stored.differences_in(folder, &[]).is_empty());

        fs::write(folder.join(name), "const size = 2").unwrap();
        assert_eq!(stored.differences_in(folder, &[]), [name]);
    }

    #[test]
    fn a_constant_whose_unit_an_earlier_release_did_not_know_is_no_edit() {
        let code = "poll({}, TimeUnit.MILLISECONDS);";
        let stored = Provenance {
            files: [("A.java".to_owned(), digest([code]))].into(),
            ..Provenance::default()
        };
        let anchors: [Anchor; 1] = [toml::from_str(&format!(
            "parameter = 'k'\nfile = 'A.java'\ncode = '{code}'"
        ))
        .unwrap()];

        let folder = tempfile::tempdir().unwrap();
        for (addition, is_same) in [("", true), ("\nflush();", false)] {
            fs::write(
                folder.path().join("A.java"),
                code.replace("{}", "300") + addition,
            )
            .unwrap();
            assert_eq!(
                stored.differences_in(folder.path(), &anchors).is_empty(),
                is_same
            );
        }
    }
}
