//! Finds the node of a stored sweep on this machine, for the commands that do not start it.

use std::path::{Path, PathBuf};

use bench_analysis::SweepRuns;
use bench_analysis::Today;
use bench_data::spec::description::{Build, SourceTable};
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::options::source_flags::Recipe;
use bench_source::{BuildProfile, NodeFiles, NodeFolder, Source, Trust, WantedNode};

use super::Snapshot;
use super::code::{Code, Entry, Program, TodaysCode};
use super::integrity::has_files_of_other_sweep;
use super::sameness::Sameness;
use super::versions::Version;

/// Finds the files of the node that have changed since it made the `stored` `runs`.
pub fn read_today(runs: &SweepRuns, stored: &Snapshot) -> Today {
    Today {
        changed_files: runs
            .spec()
            .map(|spec| changed_files(stored, spec))
            .unwrap_or_default(),
        ..Today::default()
    }
}

/// Lists the files of the node that are no longer those which the `stored` sweep of `spec` has measured. It lists none
/// if the node is not on this machine.
pub(crate) fn changed_files(stored: &Snapshot, spec: &SweepSpec) -> Vec<String> {
    // The digests of another branch say nothing about this record.
    if spec.node == Node::Bundled
        || has_files_of_other_sweep(stored) && stored.folder().is_self_contained()
    {
        return Vec::new();
    }
    let code = Code::read(stored);
    let entry = code
        .list()
        .and_then(|list| locate(stored, spec, &list.all()));
    entry.map_or_else(Vec::new, |entry| {
        code.compare_with_today(&TodaysCode::unstarted(entry))
            .files_for_report()
    })
}

fn locate(stored: &Snapshot, spec: &SweepSpec, files: &NodeFiles) -> Option<Entry<'static>> {
    let folder = stored.path();
    let Node::Program(program) = &spec.node else {
        return None;
    };
    if stored.build().source.is_some() {
        // An earlier version is known to be of a node on this machine, whose files may since have been renamed.
        let is_here = Version::read(folder).is_some_and(|version| version.number.is_some());
        return locate_source(folder, program, files, is_here).map(Entry::SourceFolder);
    }

    let executable = spec.start(folder).unwrap_or_default().join(program);
    let program = Program::new(executable, &spec.first_run().ok()?.args);
    // Without its script, the program is only an interpreter.
    let is_listed = files.contains(Path::new(program.file().file_name()?));
    (is_listed && program.file().is_file()).then_some(Entry::Program(program))
}

/// Finds the folder of the source whose `files` the sweep in `folder` has listed. If the source `is_here` although no
/// place has its code, returns the most likely place.
pub(super) fn locate_source(
    folder: &Path,
    program: &Path,
    files: &NodeFiles,
    is_here: bool,
) -> Option<PathBuf> {
    let absolute = std::path::absolute(folder).unwrap_or_default();
    let paths = match &files.source_folder {
        Some(path) => vec![path.as_path()],
        None => vec![program, program.parent().unwrap_or(program)],
    };
    let starts = std::iter::once(Path::new(".")).chain(absolute.ancestors());
    let mut places = starts
        .flat_map(|start| paths.iter().map(|path| start.join(path)))
        .peekable();

    let most_likely = if is_here {
        places.peek().cloned()
    } else {
        None
    };
    places
        .find(|place| files.has_code_in(place))
        .or(most_likely)
}

/// Adds to `today` what a gate that judges today's code needs to know of the node of the `stored` sweep. Unlike a
/// report, this opens a source, and so finds its new files. It builds nothing.
pub fn read_today_for_gate(runs: &SweepRuns, stored: &Snapshot, mut today: Today) -> Today {
    let folder = &Path::new(".").join(stored.path());
    let Some(spec) = runs.spec() else {
        return today;
    };
    let Node::Program(program) = &spec.node else {
        return today;
    };
    if !today.changed_files.is_empty() {
        return today;
    }

    let (code, build) = (Code::read(stored), stored.build());
    let mut files = code.list().map(|list| list.all());
    let mut place = files
        .as_ref()
        .and_then(|files| locate_source(folder, program, files, false));
    let varied = build.source.clone().unwrap_or_default().vary;
    if let Some(mut source) = open_source(runs, folder, spec, build) {
        if source.select(&[], &varied).is_err() {
            today.changed_files = vec!["its source".to_owned()];
            return today;
        }
        match code.compare_with_today(&TodaysCode::unstarted(Entry::Source(&source))) {
            Sameness::Same => (files, place) = (Some(source.files()), source.folder_from_here()),
            changed => today.changed_files = changed.files_for_report(),
        }
    }

    let Some(files) = files else {
        today.unchecked_source =
            Some("it has no list of its node's files; repeat the sweep".to_owned());
        return today;
    };
    if build.source.is_some()
        && let Some(place) = place
    {
        // No run has an empty list of values.
        let values = NodeFolder::new(&place, &varied)
            .values(&files, &runs.notes().source_values)
            .unwrap_or_default();
        if values != runs.notes().source_values {
            today.edited_values = Some(values);
        }
    }
    today
}

/// Returns `None` if the sweep has no source, or if it cannot be opened here, as without its toolchain.
fn open_source(runs: &SweepRuns, folder: &Path, spec: &SweepSpec, build: &Build) -> Option<Source> {
    let (Node::Program(program), Some(table)) = (&spec.node, &build.source) else {
        return None;
    };
    let patch_base = runs
        .notes()
        .patch_base
        .as_ref()
        .map(|base| base.source.clone());
    let with_constants = patch_base
        .into_iter()
        .chain(spec.start(folder))
        .find(|start| has_constants(&start.join(program), table));
    let start = with_constants
        .or_else(|| spec.start(folder))
        .unwrap_or_default();

    let bin = table.bin.as_ref().map(|bin| start.join(bin));
    let recipe = Recipe {
        path: &start.join(program),
        command: build.command(),
        bin: bin.as_deref(),
    };
    let purpose = WantedNode {
        challenge: spec.limits.last().and_then(|limits| limits.challenge),
        workload: runs.grid().first().map(|row| row.settings().workload),
        ..WantedNode::default()
    };
    Source::open(
        recipe,
        purpose,
        BuildProfile::Release,
        Trust::default(),
        true,
    )
    .inspect_err(|error| {
        // The rest may be a build tool's whole stderr.
        let text = format!("{error:#}");
        let first_line = text.lines().next().unwrap_or_default();
        log::debug!("{} is not opened: {first_line}", program.display());
    })
    .ok()
}

/// Returns whether `source` is a single file, or a folder with the file of a constant that `table` varies.
fn has_constants(source: &Path, table: &SourceTable) -> bool {
    source.is_file() || table.vary.iter().any(|anchor| anchor.has_file_in(source))
}
