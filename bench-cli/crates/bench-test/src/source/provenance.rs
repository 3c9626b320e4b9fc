//! What a sweep stores about the source that it has measured, to tell whether it may be resumed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::cache::digest;
use super::constant::Constant;
use super::references::is_build_file;
use super::tokens::Language;
use super::tree::parent;
use super::{Edit, Source, relative};
use crate::options::value::Value;

/// A digest of each file that the node is made of, by its path from the source's folder. The varied constants are left
/// out, so that a sweep resumes after its patch is applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// False in folders of releases that stored only the files which their scan had found.
    #[serde(default)]
    is_whole: bool,
    files: BTreeMap<String, String>,
}

impl Provenance {
    pub fn digest(&self) -> String {
        digest(self.files.values())
    }

    /// Lists the files that are new, gone or changed `now`.
    pub fn differences(&self, now: &Provenance) -> Vec<String> {
        // Only Go compiles a new file that no other mentions.
        let new = now.files.keys().filter(|file| self.is_whole || file.ends_with(".go"));
        let files: BTreeSet<&String> = self.files.keys().chain(new).collect();
        files.into_iter().filter(|file| self.files.get(*file) != now.files.get(*file)).cloned().collect()
    }
}

fn blank(constant: &Constant) -> Edit {
    Edit { file: constant.file, span: constant.span.clone(), text: "{}".to_owned() }
}

impl Source {
    /// Covers all code in the snapshot, the files that the node names, its build files and the build command.
    pub fn provenance(&self) -> Provenance {
        // A patch may change the unit too, as from `from_secs` to `from_millis`.
        let neutral = |constant: &Constant| {
            let edits =
                constant.ms().and_then(|_| constant.set(&Value::Duration(Duration::from_millis(1))).ok());
            edits.unwrap_or_else(|| vec![blank(constant)])
        };
        let edits: Vec<Edit> = self.varied.iter().flat_map(|varied| neutral(&varied.constant)).collect();
        let code: BTreeSet<&PathBuf> = self.project.code.iter().collect();
        let snapshot = &self.project.snapshot;
        let named: BTreeSet<PathBuf> = code
            .iter()
            .filter(|file| !is_build_file(file))
            .flat_map(|file| snapshot.named_by(file))
            .collect();
        let is_input = |file: &Path| {
            // The node, or the user's own build, writes these.
            let is_output = file
                .extension()
                .is_some_and(|end| ["log", "out", "lock", "sum", "pid"].iter().any(|own| end == *own));
            let is_manifest = is_build_file(file) && code.iter().any(|own| own.starts_with(parent(file)));
            let is_code = Language::from_path(file).is_some() && !self.project.toolchain.is_output(file);
            is_code
                || self.project.toolchain.is_exact()
                || !is_output && (is_manifest || named.contains(file))
        };
        let others = snapshot
            .entries
            .keys()
            .filter(|file| is_input(file))
            .filter(|file| !file.canonicalize().is_ok_and(|own| code.contains(&own)));
        let others = others.filter_map(|file| Some((file, digest([snapshot.bytes(file)?]))));
        let all = others.chain(self.contents(&edits).map(|(file, bytes)| (&file.path, digest([bytes]))));
        let files =
            all.map(|(file, digest)| (relative(file, &self.project.folder).display().to_string(), digest));
        Provenance {
            is_whole: true,
            files: files
                .chain(self.command.iter().map(|command| ("--build".to_owned(), digest([command]))))
                .collect(),
        }
    }

    /// Returns whether this is the source of a sweep that has `stored` this digest, in whichever release.
    pub fn has_digest(&self, stored: &str) -> bool {
        self.provenance().digest() == stored || self.released_digest().is_ok_and(|digest| digest == stored)
    }

    /// Returns the digest of sweeps without a provenance, which covers all source files near the node.
    fn released_digest(&self) -> anyhow::Result<String> {
        let [code, mut others] = self.project.toolchain.released_inputs(&self.project)?;
        others.retain(|path| {
            let is_manifest =
                ["go.mod", "Cargo.toml", "package.json", "Makefile"].iter().any(|name| path.ends_with(name));
            (is_manifest || Language::from_path(path).is_some()) && !code.contains(path)
        });
        let others =
            others.iter().map(fs::read).chain(self.command.clone().map(|command| Ok(command.into())));
        let others = digest(others.collect::<Result<Vec<_>, _>>()?);
        let edits: Vec<Edit> = self.varied.iter().map(|varied| blank(&varied.constant)).collect();
        let blanked: BTreeMap<_, _> =
            self.contents(&edits).map(|(file, bytes)| (&file.path, bytes)).collect();
        let code = code
            .iter()
            .map(|path| blanked.get(&path.canonicalize()?).cloned().map_or_else(|| fs::read(path), Ok));
        Ok(digest(code.chain([Ok(others.into())]).collect::<Result<Vec<_>, _>>()?))
    }
}
