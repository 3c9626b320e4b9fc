//! Whether two nodes are the same: those of two folders, or that of a folder and the one that is there now.
//!
//! A node is the user's files that it uses, so its list of files decides. Folders of earlier releases have no list, and
//! neither has a source that is compiled, whose build says what it consists of. Their digests decide.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_source::{FileChange, NodeFiles, NodeFolder, Provenance, Source};

use super::folder::{SOURCE_FILE, build_in, read_toml, spec_in};
use super::node_files;
use super::origin::{Origin, stored_provenance};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sameness {
    Same,
    Other,
    Unknown,
}

impl From<Option<bool>> for Sameness {
    fn from(is_same: Option<bool>) -> Sameness {
        match is_same {
            Some(true) => Sameness::Same,
            Some(false) => Sameness::Other,
            None => Sameness::Unknown,
        }
    }
}

/// What a folder says about the node that it has measured.
pub(crate) struct Code {
    folder: PathBuf,
    provenance: Option<Provenance>,
    /// `None` also if the folder has a file that [`Code::damage_in`] reports.
    origin: Option<Origin>,
}

/// The user's node as it is now.
pub(crate) struct TodaysCode<'a> {
    pub(crate) entry: Entry<'a>,
    /// Empty in a command that starts nothing.
    pub(crate) probes: Vec<Probe>,
    /// The digests with which this command has begun.
    pub(crate) files: NodeFiles,
}

/// What the user has named as the node.
#[derive(Clone, Debug)]
pub(crate) enum Entry<'a> {
    Source(&'a Source),
    Program(Program),
}

#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) executable: PathBuf,
    /// What the executable runs, if that is an interpreter.
    pub(crate) script: Option<PathBuf>,
    /// Its variables and arguments, as [`launch_text`](super::origin::launch_text) gives them.
    pub(crate) launch: String,
}

/// The names of the files that a node has used in a short run, and not written.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    pub(crate) run: RunSpec,
    pub(crate) files: BTreeSet<PathBuf>,
}

impl Program {
    /// Returns the user's file: the script, or else the executable.
    pub(crate) fn file(&self) -> &Path {
        self.script.as_deref().unwrap_or(&self.executable)
    }
}

impl Probe {
    /// Returns whether the sweep of `spec` has given the node the same `--param` values. Others may choose other files.
    fn repeats(&self, spec: &SweepSpec) -> bool {
        self.run.parameters.iter().all(|(name, value)| {
            let values = spec.grid.values(&Parameter::User(name.clone()));
            values.iter().any(|choice| choice.value == *value)
        })
    }
}

impl<'a> TodaysCode<'a> {
    /// Describes a `source` that has not been started.
    pub(crate) fn of_source(source: &'a Source) -> TodaysCode<'a> {
        TodaysCode {
            entry: Entry::Source(source),
            probes: Vec::new(),
            files: NodeFiles::default(),
        }
    }
}

impl Code {
    pub(crate) fn read(folder: &Path) -> Code {
        let origin = Origin::claimed(folder);
        Code {
            folder: folder.to_owned(),
            provenance: origin.as_ref().ok().and_then(|_| stored_provenance(folder)),
            origin: origin.unwrap_or_default(),
        }
    }

    /// Says which of the files that identify the code in `folder` cannot be read.
    pub(crate) fn damage_in(folder: &Path) -> Option<anyhow::Error> {
        Origin::read(folder)
            .and(read_toml::<Provenance>(&folder.join(SOURCE_FILE)))
            .err()
    }

    /// Compares the code of two folders.
    pub(crate) fn compare(&self, later: &Code) -> Sameness {
        let origins = self.origin.as_ref().zip(later.origin.as_ref());
        let is_same = origins.and_then(|(before, after)| before.has_same_code(after));
        let has_lists =
            origins.is_some_and(|(before, after)| before.files.is_some() && after.files.is_some());

        match (&self.provenance, &later.provenance) {
            _ if has_lists => is_same.into(),
            (Some(before), Some(after)) => Some(before.is_same_as(after)).into(),
            (None, None) => is_same.into(),
            // Releases without `source.toml` computed the digest of a source in another way.
            _ => is_same.filter(|is_same| *is_same).into(),
        }
    }

    pub(crate) fn compare_with_today(&self, today: &TodaysCode<'_>) -> Sameness {
        self.changes(today).map(|changes| changes.is_empty()).into()
    }

    /// Names the files in which the node of `today` differs from the measured one. Returns `None` if that is unknown.
    pub(crate) fn changes(&self, today: &TodaysCode<'_>) -> Option<Vec<String>> {
        let origin = self.origin.as_ref()?;
        let (folder, known) = match (&today.entry, &origin.files) {
            (Entry::Program(program), Some(_)) => {
                (NodeFolder::of_program(program.file()), &today.files)
            }
            // Today's digests may leave out other constants.
            (Entry::Source(source), Some(_)) if source.is_script() => {
                let varied = build_in(&self.folder).source.map(|table| table.vary);
                let varied = varied.unwrap_or_else(|| source.anchors(&[]));
                (
                    NodeFolder::of_source(source, &varied),
                    &NodeFiles::default(),
                )
            }
            (Entry::Program(program), None) => return origin.changes_in_program(program),
            (Entry::Source(source), _) => return Some(self.changes_in_source(origin, source)),
        };

        let listed = origin.files.as_ref()?;
        let mut changes = listed.changes(&folder, known);
        if origin.is_whole {
            changes.extend(
                self.unlisted(listed, &folder, today)
                    .into_iter()
                    .map(FileChange::New),
            );
        } else {
            // Shards run on several machines, each with its own virtual environment.
            changes.retain(|change| matches!(change, FileChange::Edited(_)));
        }
        changes.sort();
        Some(
            changes
                .iter()
                .map(|change| change.for_screen(&folder))
                .collect(),
        )
    }

    /// Returns the files that today's node uses and the measured one did not, such as a module that hides another.
    fn unlisted(
        &self,
        listed: &NodeFiles,
        folder: &NodeFolder<'_>,
        today: &TodaysCode<'_>,
    ) -> BTreeSet<PathBuf> {
        let holder = node_files::holder(&self.folder);
        let spec = spec_in(&holder).unwrap_or_default();
        let probes = (today.probes.iter())
            .filter(|probe| spec.as_ref().is_none_or(|spec| probe.repeats(spec)));
        let mut used: BTreeSet<PathBuf> = probes.flat_map(|probe| probe.files.clone()).collect();
        if let Entry::Source(source) = today.entry {
            used.extend(source.code_files().filter_map(|file| folder.name_of(file)));
        }

        let has_outside_files = node_files::outside_project(&holder).is_some();
        let known: BTreeSet<PathBuf> = listed.names().map(|name| folder.path_of(name)).collect();
        used.retain(|name| {
            (name.is_relative() || has_outside_files) && !known.contains(&folder.path_of(name))
        });
        used
    }

    fn changes_in_source(&self, origin: &Origin, source: &Source) -> Vec<String> {
        match &self.provenance {
            _ if origin.is_of(source, &self.folder) => Vec::new(),
            Some(stored) => stored.differences(&source.provenance()),
            None => vec!["its source".to_owned()],
        }
    }
}
