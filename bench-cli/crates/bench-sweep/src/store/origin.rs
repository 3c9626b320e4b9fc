//! The file `origin.toml`, which records the build and shard that produced a folder's runs. It is written for
//! shards, merged sweeps, and sweeps of a user's node.

use std::fs;
use std::hash::Hasher as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, bail};
use bench_data::record::csv_file;
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::names::first_names;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Node, SweepSpec};
use bench_source::{FileChange, NodeFiles, NodeFolder, Provenance, Source, loaded_files};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use super::SweepFolder;
use super::code::{Code, Program, Sameness};
use super::folder::{
    CSV_FILE, ORIGIN_FILE, SHARDS_FOLDER, SOURCE_FILE, StoredSweep, build_in, files_in, read_toml,
    replace_file,
};
use super::integrity::has_files_of_other_sweep;
use super::versions::Version;
use super::{node_files, todays_code};

/// The build and shard that produced a folder's runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Origin {
    /// A hash of the programs that produced the runs. It covers bench-cli and the node, or only the node if
    /// `is_whole` is set.
    pub(crate) build: String,
    /// A hash of only the user's node, so it does not change when bench-cli is upgraded. `None` in files from
    /// earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) node: Option<String>,
    /// A digest of the node's script, if the node's program is an interpreter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) script: Option<String>,
    /// A digest of the user's files that the node is read to import or start, for comparison with an origin without
    /// `files`. `None` if it has none, and in files from earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) loaded: Option<String>,
    /// A digest of the project's files that the first probe of a program has shown. Unlike `files`, it never changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) used: Option<String>,
    /// The shard that the folder holds; `None` for an unsharded or merged sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) shard: Option<Shard>,
    /// Whether the sweep was never divided into shards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_whole: bool,
    /// The files of the node. [`node_files`] says where they are stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) files: Option<NodeFiles>,
}

/// Hashes the contents of `programs`. Digests are stored, so the hash must be stable across Rust versions.
pub(crate) fn digest(programs: &[&Path]) -> anyhow::Result<String> {
    let mut digest = SipHasher13::new();
    for program in programs {
        let bytes =
            fs::read(program).with_context(|| format!("cannot read {}", program.display()))?;
        digest.write(&bytes);
    }
    Ok(format!("{:016x}", digest.finish()))
}

/// Like [`digest`], but much faster, and so for files that may be large.
fn checksum(program: &Path) -> anyhow::Result<String> {
    let checksum = bench_source::checksum(program)
        .with_context(|| format!("cannot read {}", program.display()))?;
    Ok(format!("{checksum:08x}"))
}

/// Identifies the contents of `files` in one word.
fn joint_checksum(files: &[PathBuf]) -> anyhow::Result<String> {
    let mut digest = SipHasher13::new();
    for file in files {
        digest.write(checksum(file)?.as_bytes());
    }
    Ok(format!("{:016x}", digest.finish()))
}

/// Returns the variables and the arguments of `spec` for [`loaded_files`]. Placeholders stay, so that more values change nothing.
pub(crate) fn launch_text(spec: &SweepSpec) -> String {
    let mut lines: Vec<String> = spec
        .env
        .iter()
        .map(|variable| format!("{variable}'").replacen('=', "='", 1))
        .collect();
    lines.push(spec.args.to_string());
    lines.join("\n")
}

fn digest_of_loaded(program: &Path, launch: &str) -> anyhow::Result<Option<String>> {
    let files = loaded_files(program, launch, &[]).files;
    (!files.is_empty())
        .then(|| joint_checksum(&files))
        .transpose()
}

impl Origin {
    /// Creates the origin of an unsharded sweep of the user's node, by hashing the node, its script, and what these load.
    pub(crate) fn of_program(program: &Program) -> anyhow::Result<Origin> {
        let script = program.script.as_deref();
        Ok(Origin {
            script: script.map(|script| digest(&[script])).transpose()?,
            loaded: digest_of_loaded(program.file(), &program.launch)?,
            ..Origin::of_digest(digest(&[&program.executable])?)
        })
    }

    pub(crate) fn of_digest(build: String) -> Origin {
        Origin {
            node: Some(build.clone()),
            build,
            is_whole: true,
            ..Origin::default()
        }
    }

    /// Returns the origin of an unsharded sweep of the same node.
    pub(crate) fn of_node_alone(self) -> Origin {
        Origin {
            script: self.script,
            loaded: self.loaded,
            used: self.used,
            ..Origin::of_digest(self.node.unwrap_or(self.build))
        }
    }

    /// Creates the origin of a shard or a merged sweep, by hashing `bench_cli` and `node`. `node` is `None`
    /// if runs start no process. For a user's node, `users` is the result of [`Origin::of_program`].
    pub(crate) fn of(
        bench_cli: &Path,
        node: Option<&Path>,
        users: Option<Origin>,
        shard: Option<Shard>,
    ) -> anyhow::Result<Origin> {
        let programs = std::iter::once(bench_cli).chain(node).map(checksum);
        let build = programs.collect::<anyhow::Result<String>>()?;
        Ok(Origin {
            build,
            shard,
            is_whole: false,
            ..users.unwrap_or_default()
        })
    }

    /// Reads the `origin.toml` in `folder`. Returns `None` if the file does not exist.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<Origin>> {
        read_toml(&folder.join(ORIGIN_FILE))
    }

    /// Like [`Origin::read`], but falls back on `sweep.toml`, which users commit without `origin.toml`.
    pub(crate) fn claimed(folder: &Path) -> anyhow::Result<Option<Origin>> {
        let in_spec = digest_in_spec(folder);
        let mut origin =
            Origin::read(folder)?.or_else(|| in_spec.clone().map(Origin::from_node_digest));
        if let Some(origin) = &mut origin
            && in_spec.is_some()
            && origin.node_digest() == in_spec
        {
            origin.files = node_files::read(folder);
        }
        Ok(origin)
    }

    /// Identifies the node in one word, as `NODE+SCRIPT/LOADED~USED`. Returns `None` for shards and merged sweeps.
    pub(crate) fn node_digest(&self) -> Option<String> {
        let mut word = self.node.as_ref().unwrap_or(&self.build).clone();
        for (separator, part) in [('+', &self.script), ('/', &self.loaded), ('~', &self.used)] {
            if let Some(part) = part {
                word = format!("{word}{separator}{part}");
            }
        }
        self.is_whole.then_some(word)
    }

    fn from_node_digest(mut word: String) -> Origin {
        let mut split_off = |separator: char| {
            let part = word.split_off(word.find(separator)?);
            Some(part[1..].to_owned())
        };
        let (used, loaded, script) = (split_off('~'), split_off('/'), split_off('+'));
        Origin {
            used,
            script,
            loaded,
            ..Origin::of_digest(word)
        }
    }

    /// Names what differs between `program` and the measured node, for an origin without `files`. Returns `None` if
    /// that is unknown.
    pub(crate) fn changes_in_program(&self, program: &Program) -> Option<Vec<String>> {
        let name = bench_source::shown(program.file()).display().to_string();
        // The first releases hashed only the interpreter.
        let is_comparable = self.script.is_some() == program.script.is_some();
        if is_comparable
            && let Some(edited) = self.edited_part(program.file(), &name, &program.launch)
        {
            return Some(vec![edited]);
        }
        let is_same = self.has_same_code(&Origin::of_program(program).ok()?)?;
        Some(Vec::from_iter(
            (!is_same).then(|| program.executable.display().to_string()),
        ))
    }

    /// Names what differs between the measured node and `file`, which is its script or else its program, and is called
    /// `name`. Returns `None` also if the file is not on this machine.
    pub(crate) fn edited_part(&self, file: &Path, name: &str, launch: &str) -> Option<String> {
        if *self.script.as_ref().or(self.node.as_ref())? != digest(&[file]).ok()? {
            return Some(name.to_owned());
        }
        let is_edited =
            self.loaded.is_some() && self.loaded != digest_of_loaded(file, launch).ok()?;
        is_edited.then(|| format!("a file that {name} loads"))
    }

    /// Writes `origin.toml` in `folder`, atomically.
    pub(crate) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        let files = if self.is_whole {
            None
        } else {
            self.files.as_ref().map(NodeFiles::in_project)
        };
        let stored = Origin {
            files,
            ..self.clone()
        };
        replace_file(&folder.join(ORIGIN_FILE), &toml::to_string(&stored)?)
    }

    /// Returns whether the runs in `folder`, whose origin this is, have measured `source`.
    pub(crate) fn is_of(&self, source: &Source, folder: &Path) -> bool {
        let is_same = match stored_provenance(folder) {
            Some(stored) => stored.differences(&source.provenance()).is_empty(),
            None => self
                .node
                .as_ref()
                .is_some_and(|digest| source.has_digest(digest)),
        };
        let unchecked = if is_same {
            self.unchecked_files(source, folder)
        } else {
            Vec::new()
        };
        if !unchecked.is_empty() {
            source.warn_of_newer_files(&format!(
                "the runs in {} are older than {}, and an earlier bench-cli stored no digest to compare with. If the \
                 node reads such a file, measure it again, with another --out or --name",
                folder.display(),
                first_names(&unchecked, 3)
            ));
        }
        is_same
    }

    /// Lists the files of `source` that are newer than the runs in `folder`, and have no digest there.
    fn unchecked_files(&self, source: &Source, folder: &Path) -> Vec<String> {
        let is_covered = match stored_provenance(folder) {
            Some(stored) => stored.is_complete(),
            None => self.node == Some(source.provenance().digest()),
        };
        if is_covered {
            return Vec::new();
        }
        began_by(folder).map_or_else(Vec::new, |time| source.other_files_newer_than(time))
    }

    /// Returns whether both origins have the same build of the user's node, or `None` if that is unknown.
    pub(crate) fn has_same_code(&self, other: &Origin) -> Option<bool> {
        if let (Some(own), Some(theirs)) = (&self.files, &other.files) {
            // Each shard lists the files of its own runs and machine.
            let may_differ = !self.is_whole || !other.is_whole;
            let has_same_names = may_differ || own.is_part_of(theirs) || theirs.is_part_of(own);
            let (own, theirs) = if may_differ {
                (&own.in_project(), theirs)
            } else {
                (own, theirs)
            };
            return Some(has_same_names && own.agrees_with(theirs));
        }

        // Earlier versions stored fewer digests, so each counts only if both origins have it.
        let is_same =
            |own: &Option<String>, other: &Option<String>| Some(own.as_ref()? == other.as_ref()?);
        if is_same(&self.script, &other.script) == Some(false)
            || is_same(&self.loaded, &other.loaded) == Some(false)
        {
            return Some(false);
        }
        is_same(&self.node, &other.node).or((self.build == other.build).then_some(true))
    }

    /// Checks that runs with the origin `now` may be added to this folder. Fails if they belong to a
    /// different shard or use a different build of the user's node.
    pub(crate) fn ensure_compatible(&self, now: &Origin) -> anyhow::Result<()> {
        let shown = |shard: Option<Shard>| match shard {
            Some(shard) => format!("shard {shard}"),
            None => "a whole sweep".to_owned(),
        };
        if self.shard != now.shard {
            bail!(
                "the folder holds {}, not {}; give another --out",
                shown(self.shard),
                shown(now.shard)
            );
        }
        if self.has_same_code(now) == Some(false) {
            bail!(
                "the node was built again since its first run; runs of two builds are not one sweep\nGive another \
                 --out or --name"
            );
        }
        Ok(())
    }
}

/// Reads the [`Origin::node_digest`] in the `sweep.toml` of `folder`. Earlier releases stored none.
pub(crate) fn digest_in_spec(folder: &Path) -> Option<String> {
    #[derive(Clone, Deserialize)]
    struct Keys {
        node_digest: Option<String>,
    }

    super::folder::read_toml_cached::<Keys>(&folder.join(SPEC_FILE))
        .ok()??
        .node_digest
}

/// Reads the `source.toml` of `folder`. A merged sweep has that of its shards.
pub(crate) fn stored_provenance(folder: &Path) -> Option<Provenance> {
    let read = |folder: &Path| read_toml(&folder.join(SOURCE_FILE)).ok().flatten();
    read(folder).or_else(|| {
        let node = Origin::read(folder).ok()??.node;
        let mut shards = files_in(&folder.join(SHARDS_FOLDER));
        shards.retain(|shard| {
            Origin::read(shard)
                .ok()
                .flatten()
                .is_some_and(|origin| origin.node == node)
        });
        shards.iter().find_map(|shard| read(shard))
    })
}

/// Returns whether `source` has files that the runs in `folder`, of an earlier release, may never have seen.
pub(crate) fn has_unchecked_files(source: &Source, folder: &Path) -> anyhow::Result<bool> {
    Ok(Origin::read(folder)?
        .is_some_and(|origin| !origin.unchecked_files(source, folder).is_empty()))
}

/// Writes the `source.toml` of `folder`.
pub(crate) fn store_provenance(
    source: &Source,
    folder: &Path,
    has_runs: bool,
) -> anyhow::Result<()> {
    let mut now = source.provenance();
    if has_runs {
        now.keep_ignoring(&stored_provenance(folder).unwrap_or_default());
    }
    super::receipts::add(folder, std::iter::once(now.digest()))?;
    replace_file(&folder.join(SOURCE_FILE), &toml::to_string(&now)?)
}

/// Lists the places where the source of the sweep in `folder` may be, the most likely first.
pub(crate) fn source_places(folder: &Path, program: &Path, stored: &Provenance) -> Vec<PathBuf> {
    let absolute = std::path::absolute(folder).unwrap_or_default();
    let paths = match stored.folder() {
        Some(path) => vec![path],
        None => vec![program, program.parent().unwrap_or(program)],
    };

    let starts = std::iter::once(Path::new(".")).chain(absolute.ancestors());
    starts
        .flat_map(|start| paths.iter().map(|path| start.join(path)))
        .collect()
}

/// Lists the files of the node that are no longer those which the sweep of `spec` in `folder` has measured. It lists none
/// if the node is not on this machine.
pub(crate) fn changed_files(folder: &Path, spec: &SweepSpec) -> Vec<String> {
    let Node::Program(program) = &spec.node else {
        return Vec::new();
    };
    // The digests of another branch say nothing about this record.
    if has_files_of_other_sweep(folder) && SweepFolder::open(folder).is_self_contained() {
        return Vec::new();
    }
    let Some(source) = build_in(folder).source else {
        return todays_code::changes_in_program(folder, spec, program);
    };
    let Some(stored) = stored_provenance(folder) else {
        return Vec::new();
    };
    let places = source_places(folder, program, &stored);
    let differences_in = |place: &Path| match node_files::read(folder) {
        Some(files) => changes_for_report(&files, &NodeFolder::new(place, &source.vary)),
        None => stored.differences_in(place, &source.vary),
    };
    match places.iter().find(|place| stored.has_code_in(place)) {
        Some(place) => differences_in(place),
        // An earlier version is known to be of a node on this machine, whose files have since been renamed.
        None if Version::read(folder).is_some_and(|version| version.number.is_some()) => {
            differences_in(&places[0])
        }
        None => Vec::new(),
    }
}

/// Hashes the listed `files` again, and describes those that differ.
pub(super) fn changes_for_report(files: &NodeFiles, folder: &NodeFolder<'_>) -> Vec<String> {
    let changes = files.changes(folder, &NodeFiles::default());
    let mut described: Vec<String> = changes.iter().map(FileChange::for_report).collect();
    described.dedup();
    described
}

/// Returns a time by which the first run in `folder` had begun.
fn began_by(folder: &Path) -> Option<SystemTime> {
    let records = csv_file::read(&folder.join(CSV_FILE))
        .map(|rows| rows.records)
        .unwrap_or_default();
    // Start times are rounded down to seconds. The time of a file is exact, but a copy may not keep it.
    let started = records
        .iter()
        .filter_map(|record| record.measured.started_at)
        .min();
    let started = started
        .and_then(|time| SystemTime::try_from(time).ok())
        .map(|time| time + Duration::from_secs(1));
    let written = folder
        .join(ORIGIN_FILE)
        .metadata()
        .and_then(|file| file.modified())
        .ok();
    started.into_iter().chain(written).min()
}

/// Returns whether two sweeps in different folders are known to have measured the same build of the user's node, with
/// the same arguments and variables.
pub fn have_same_code_and_launch(a: &StoredSweep, b: &StoredSweep) -> bool {
    let (Some(first), Some(second)) = (&a.spec, &b.spec) else {
        return false;
    };
    first.node != Node::Bundled
        && a.csv.canonicalize().ok() != b.csv.canonicalize().ok()
        && is_same_node(
            (&a.csv.with_file_name(""), first),
            (&b.csv.with_file_name(""), second),
        )
}

/// Like [`have_same_code_and_launch`], for the folders and specs of two sweeps. The bundled node counts as one node,
/// since its revision is in the rows.
pub fn is_same_node(
    (first_folder, first): (&Path, &SweepSpec),
    (second_folder, second): (&Path, &SweepSpec),
) -> bool {
    let is_same_code = if first.node == Node::Bundled || second.node == Node::Bundled {
        first.node == second.node
    } else {
        Code::read(first_folder).compare(&Code::read(second_folder)) == Sameness::Same
    };
    is_same_code
        && first.args == second.args
        && first.env == second.env
        && first.source == second.source
        && first.has_batcher == second.has_batcher
        && build_in(first_folder).source == build_in(second_folder).source
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_word_in_a_spec_has_all_digests() {
        for word in ["a", "a+b", "a/c", "a+b/c", "a~d", "a+b/c~d"] {
            let origin = Origin::from_node_digest(word.to_owned());
            assert_eq!(origin.node.as_deref(), Some("a"));
            assert_eq!(origin.node_digest().unwrap(), word);
        }
    }

    #[test]
    fn a_digest_counts_only_if_both_origins_have_it() {
        let compare = |a: &str, b: &str| {
            Origin::from_node_digest(a.to_owned())
                .has_same_code(&Origin::from_node_digest(b.to_owned()))
        };
        assert_eq!(compare("a/c", "a/d"), Some(false));
        assert_eq!(compare("a", "a/d"), Some(true));
    }

    #[test]
    fn digests_are_those_of_the_first_release() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "a program").unwrap();
        assert_eq!(
            digest(&[file.path(), file.path()]).unwrap(),
            "9982fdc17bf57b9c"
        );
    }
}
