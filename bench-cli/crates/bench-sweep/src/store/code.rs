//! Whether two nodes are the same: those of two folders, or that of a folder and the one that is there now.
//!
//! Files show that a node has changed, and only a run shows that it has not. So the list of files decides first, and then
//! the [witness](super::witness_note), in a command that starts the node. A folder without a list cannot tell.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bench_data::spec::{Node, Parameter, RunSpec, SweepSpec};
use bench_runner::program::on_path;
use bench_source::{FileChange, NodeFiles, NodeFolder, Source, SourceToml};

use super::behaviour::Behaviour;
use super::node_files::{self, StoredList};
use super::origin::Origin;
use super::sameness::{ChangedFile, Sameness};
use super::witness_note::WitnessNote;
use super::{Snapshot, StoredSweep};

/// Prefixes of the file names of known interpreters.
const INTERPRETERS: [&str; 14] = [
    "python", "pypy", "java", "node", "ruby", "perl", "php", "sh", "bash", "dotnet", "deno", "bun",
    "lua", "elixir",
];

/// What a folder says about the node that it has measured.
pub(crate) struct Code {
    stored: Arc<Snapshot>,
    /// The default also if `origin.toml` is damaged.
    origin: Origin,
    list: Option<StoredList>,
}

/// The user's node as it is now.
pub(crate) struct TodaysCode<'a> {
    pub(crate) entry: Entry<'a>,
    /// Empty in a command that starts nothing.
    pub(crate) probes: Vec<Probe>,
    /// The digests with which this command has begun.
    pub(crate) files: NodeFiles,
    /// `None` in a command that starts nothing.
    pub(crate) repeat: Option<Repeat<'a>>,
}

/// Repeats a run of the sweep in a folder, which may have the note of a witness, and compares the figures.
pub(crate) type Repeat<'a> = Box<dyn Fn(&Snapshot, Option<&WitnessNote>) -> Behaviour + 'a>;

/// What the user has named as the node.
#[derive(Clone, Debug)]
pub(crate) enum Entry<'a> {
    Source(&'a Source),
    /// The folder of a source that has not been opened.
    SourceFolder(PathBuf),
    Program(Program),
}

#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) executable: PathBuf,
    /// What the executable runs, if that is an interpreter.
    pub(crate) script: Option<PathBuf>,
}

/// The names of the files that a node has used in a short run, and not written.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    pub(crate) run: RunSpec,
    pub(crate) files: BTreeSet<PathBuf>,
    /// The files that the scripts of a program name, whether or not the run has used them.
    pub(crate) named: BTreeSet<PathBuf>,
}

impl Program {
    /// Finds the script among `arguments`, if `executable` is an interpreter on `PATH`. Only absolute paths are
    /// considered, since nodes run in another directory.
    pub(crate) fn new(executable: PathBuf, arguments: &[String]) -> Program {
        let name = executable.file_name().unwrap_or_default().to_string_lossy();
        let is_interpreter =
            has_name_of_interpreter(&executable) && on_path(&name).as_ref() == Some(&executable);
        let mut files = arguments.iter().map(PathBuf::from);
        Program {
            script: files.find(|path| is_interpreter && path.is_absolute() && path.is_file()),
            executable,
        }
    }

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
    /// Describes a node that has not been started.
    pub(crate) fn unstarted(entry: Entry<'a>) -> TodaysCode<'a> {
        TodaysCode {
            entry,
            probes: Vec::new(),
            files: NodeFiles::default(),
            repeat: None,
        }
    }
}

impl Code {
    pub(crate) fn read(stored: &Snapshot) -> Code {
        Code {
            stored: stored.share(),
            origin: stored.claimed_origin().ok().flatten().unwrap_or_default(),
            list: stored.node_files().cloned(),
        }
    }

    pub(crate) fn key(&self) -> Option<&str> {
        self.origin.key.as_deref()
    }

    /// Returns whether the folder holds a sweep, which may have been merged, and not a shard or a submission to Slurm.
    pub(crate) fn is_sweep(&self) -> bool {
        self.origin.is_whole || self.origin.shard.is_none() && self.stored.has_runs()
    }

    pub(crate) fn list(&self) -> Option<&StoredList> {
        self.list.as_ref()
    }

    /// Compares the code of two folders.
    pub(crate) fn compare(&self, later: &Code) -> Sameness {
        let has_same_key = self.key().zip(later.key()).map(|(own, other)| own == other);
        let (before, after) = match (&self.list, &later.list, has_same_key) {
            (Some(before), Some(after), _) => (before, after),
            (_, _, Some(true)) => return Sameness::Same,
            (None, None, Some(false)) => return Sameness::OtherFiles(Vec::new()),
            _ => return Sameness::Unknown,
        };

        let mut changes = if before.local.is_some() && after.local.is_some() {
            before.all().changes(&after.all())
        } else {
            before.committed.changes(&after.committed)
        };
        // A traced list grows with the runs of its folder, whereas its key stands for the first list.
        let are_whole = self.origin.is_whole && later.origin.is_whole;
        let are_built = before.committed.is_of_build() && after.committed.is_of_build();
        if !are_built && (!are_whole || has_same_key == Some(true)) {
            changes.retain(FileChange::is_edit);
        }

        if !changes.is_empty() {
            let changed = changes.iter().map(|change| {
                let is_committed = [before, after]
                    .iter()
                    .any(|list| list.committed.contains(change.name()));
                ChangedFile {
                    for_screen: change.for_report(false),
                    for_report: change.for_report(!is_committed),
                }
            });
            return Sameness::OtherFiles(changed.collect());
        }
        // A subfolder gets a key of its own only if its command has found another node than that of the sweep.
        let is_set_apart = has_same_key == Some(false)
            && node_files::enclosing_sweep(later.stored.path()) == Some(self.stored.path());
        match (&before.witness, &after.witness) {
            (_, Some(_)) if is_set_apart => Sameness::OtherBehaviour,
            (Some(before), Some(after)) if before.contradicts(after) => Sameness::OtherBehaviour,
            _ => Sameness::Same,
        }
    }

    /// Returns whether this list cannot show an edit of a named file that the `later` one has.
    pub(crate) fn lacks_named_files_of(&self, later: &Code) -> bool {
        let (Some(before), Some(after)) = (&self.list, &later.list) else {
            return false;
        };
        let (before, after) = (before.all(), after.all());
        !before.has_named_files
            && after
                .names()
                .any(|name| after.is_only_named(name) && !before.contains(name))
    }

    /// Compares the measured node with that of `today`.
    pub(crate) fn compare_with_today(&self, today: &TodaysCode<'_>) -> Sameness {
        let Some(list) = &self.list else {
            return self.compare_without_list(today);
        };
        let changes = self.changed_files(list, today);
        if !changes.is_empty() {
            Sameness::OtherFiles(changes)
        } else if self.behaviour(today) == Behaviour::Changed {
            Sameness::OtherBehaviour
        } else {
            Sameness::Same
        }
    }

    pub(crate) fn behaviour(&self, today: &TodaysCode<'_>) -> Behaviour {
        let note = self.list.as_ref().and_then(|list| list.witness.as_ref());
        match &today.repeat {
            // Shards run on several machines, and have no witness. Once they are merged, a stored run stands in for it.
            Some(repeat) if self.is_sweep() => repeat(self.stored.holder_of_list(), note),
            _ => Behaviour::Unknown,
        }
    }

    /// A sweep may have been committed without its `source.toml`, whose key then tells that the list is today's.
    fn compare_without_list(&self, today: &TodaysCode<'_>) -> Sameness {
        match &today.entry {
            Entry::Source(source)
                if self.key() == Some(&SourceToml::from_list(&source.files()).key()) =>
            {
                Sameness::Same
            }
            _ => Sameness::Unknown,
        }
    }

    fn changed_files(&self, list: &StoredList, today: &TodaysCode<'_>) -> Vec<ChangedFile> {
        let varied = || Some(self.stored.build().source.as_ref()?.vary.clone());
        let (folder, known) = match &today.entry {
            Entry::Program(program) => (NodeFolder::of_program(program.file()), &today.files),
            Entry::SourceFolder(path) => (
                NodeFolder::new(path, &varied().unwrap_or_default()),
                &today.files,
            ),
            // Today's digests may leave out other constants.
            Entry::Source(source) => {
                let varied = varied().unwrap_or_else(|| source.anchors(&[]));
                (
                    NodeFolder::of_source(source, &varied),
                    &NodeFiles::default(),
                )
            }
        };

        let listed = list.all();
        let mut now = listed.hashed_again(&folder, known);
        if !listed.is_of_build() {
            self.unlisted(&listed, &folder, today)
                .iter()
                .for_each(|name| now.insert(name, ""));
        }
        let mut changes = listed.changes(&now);
        if !self.origin.is_whole && !listed.is_of_build() {
            // Each shard lists the files of its own runs and machine.
            changes.retain(FileChange::is_edit);
        }

        // git decides anew which files are local, since a list may be older than a line of `.gitignore`, or than the rule.
        let local = folder.local_names(changes.iter().map(FileChange::name), &listed);
        let is_local = |change: &FileChange| local.contains(change.name());
        changes.retain(|change| list.local.is_some() || !local.is_certain(change.name()));
        changes
            .iter()
            .map(|change| {
                let is_listed_as_local = list
                    .local
                    .as_ref()
                    .is_some_and(|files| files.contains(change.name()));
                ChangedFile {
                    for_screen: change.for_screen(&folder),
                    for_report: change.for_report(is_listed_as_local || is_local(change)),
                }
            })
            .collect()
    }

    /// Returns the files that today's node uses and the measured one did not, such as a module that hides another.
    fn unlisted(
        &self,
        listed: &NodeFiles,
        folder: &NodeFolder<'_>,
        today: &TodaysCode<'_>,
    ) -> BTreeSet<PathBuf> {
        let spec = self.stored.holder_of_list().intact_spec();
        let probes =
            (today.probes.iter()).filter(|probe| spec.is_none_or(|spec| probe.repeats(spec)));
        let mut used = BTreeSet::new();
        for probe in probes {
            used.extend(probe.files.iter().cloned());
            if listed.has_named_files {
                used.extend(probe.named.iter().cloned());
            }
        }
        if let Entry::Source(source) = today.entry {
            used.extend(source.code_files().filter_map(|file| folder.name_of(file)));
        }

        let known: BTreeSet<PathBuf> = listed.names().map(|name| folder.path_of(name)).collect();
        used.retain(|name| {
            let file = folder.path_of(name);
            let is_standard = name.is_absolute() && is_of_standard_library(&file, &known);
            !known.contains(&file) && !is_standard
        });
        used
    }
}

/// Returns whether `file` came with an interpreter among the `known` files. Which of its modules an interpreter loads
/// depends on the locale, for example.
fn is_of_standard_library(file: &Path, known: &BTreeSet<PathBuf>) -> bool {
    const PACKAGE_FOLDERS: [&str; 4] = ["site-packages", "dist-packages", "node_modules", "gems"];

    let interpreters = known
        .iter()
        .filter(|program| has_name_of_interpreter(program));
    let folders = interpreters
        .filter_map(|program| program.parent().filter(|folder| folder.ends_with("bin")));
    let mut modules =
        folders.filter_map(|folder| file.strip_prefix(folder.with_file_name("lib")).ok());
    modules.any(|module| {
        !module
            .iter()
            .any(|part| PACKAGE_FOLDERS.iter().any(|name| part == *name))
    })
}

fn has_name_of_interpreter(program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    INTERPRETERS.iter().any(|known| name.starts_with(known))
}

/// Returns whether two sweeps in different folders are known to have measured the same build of the user's node, with
/// the same arguments and variables.
pub fn have_same_code_and_launch(a: &StoredSweep, b: &StoredSweep) -> bool {
    let (Some(first), Some(second)) = (&a.spec, &b.spec) else {
        return false;
    };
    first.node != Node::Bundled
        && a.csv.canonicalize().ok() != b.csv.canonicalize().ok()
        && is_same_node((&a.folder, first), (&b.folder, second))
}

/// Like [`have_same_code_and_launch`], for the folders and specs of two sweeps. The bundled node counts as one node,
/// since its revision is in the rows.
pub fn is_same_node(
    (first_folder, first): (&Snapshot, &SweepSpec),
    (second_folder, second): (&Snapshot, &SweepSpec),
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
        && first_folder.build().source == second_folder.build().source
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interpreter_comes_with_its_modules_but_not_with_installed_packages() {
        let known =
            BTreeSet::from(["/opt/py/bin/python3.14", "/opt/tool/bin/other"].map(PathBuf::from));
        for (file, is_standard) in [
            ("/opt/py/lib/python3.14/encodings/ascii.py", true),
            ("/opt/py/lib/python3.14/site-packages/gossip.py", false),
            ("/opt/py/settings.json", false),
            ("/opt/tool/lib/settings.py", false),
        ] {
            assert_eq!(
                is_of_standard_library(Path::new(file), &known),
                is_standard,
                "{file}"
            );
        }
    }

    #[test]
    fn what_an_interpreter_runs_is_the_node() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let (shell, main) = (on_path("sh").unwrap(), file.path());
        let text = |path: &Path| path.display().to_string();

        assert_eq!(
            Program::new(shell.clone(), &["-x".to_owned(), text(main)]).file(),
            main
        );
        assert_eq!(Program::new(main.to_owned(), &[text(&shell)]).script, None);
    }
}
