//! Compares the code beside a stored sweep with what the sweep has measured, for a gate that judges that code.
//!
//! Other readers only compare the digests in `source.toml`, which leave out the varied constants, and which a clone may lack.

use std::path::{Path, PathBuf};

use bench_analysis::SweepRuns;
use bench_data::spec::description::Build;
use bench_data::spec::{Node, SweepSpec};
use bench_source::{NodeFolder, Profile, Provenance, Purpose, Recipe, Source, Trust};

use super::folder::build_in;
use super::integrity::has_files_of_other_sweep;
use super::node_files;
use super::origin::{
    Origin, changes_for_report, digest_in_spec, launch_text, source_places, stored_provenance,
};

/// The node's source, as it is on this machine.
enum Today {
    Absent,
    /// It is in this folder, and the provenance lists its files.
    Found(PathBuf, Box<Provenance>),
    Edited,
    Unreadable(anyhow::Error),
}

/// Notes how the node differs from the one that the sweep in `folder` has measured. This builds nothing.
pub fn compare_with_todays_code(runs: &mut SweepRuns, folder: &Path) {
    let Some(spec) = runs.spec.clone() else {
        return;
    };
    let Node::Program(program) = &spec.node else {
        return;
    };
    if !runs.changed_files.is_empty() {
        return;
    }

    let build = build_in(folder);
    let Some(table) = &build.source else {
        return runs.set_changed_files(&changes_in_program(folder, &spec, program));
    };
    match find_source(runs, folder, &spec, program, &build) {
        Today::Absent => {}
        Today::Edited => runs.set_changed_files(&["its source".to_owned()]),
        Today::Unreadable(error) => runs.missing_data.unchecked_source = Some(format!("{error:#}")),
        Today::Found(place, provenance) => {
            // No run has an empty list of values.
            let values = provenance
                .values_in(&place, &table.vary, &runs.source_values)
                .unwrap_or_default();
            if values != runs.source_values {
                if let Some(simulated) = &mut runs.simulated {
                    simulated.edited_values = Some(values.clone());
                }
                runs.edited_values = Some(values);
            }
        }
    }
}

fn find_source(
    runs: &SweepRuns,
    folder: &Path,
    spec: &SweepSpec,
    program: &Path,
    build: &Build,
) -> Today {
    if !has_files_of_other_sweep(folder)
        && let Some(stored) = stored_provenance(folder)
        && let Some(place) = source_places(folder, program, &stored)
            .into_iter()
            .find(|place| stored.has_code_in(place))
    {
        return Today::Found(place, Box::new(stored));
    }

    let Some((measured, table)) = digest_in_spec(folder).zip(build.source.as_ref()) else {
        return Today::Absent;
    };
    let patch_base = runs.patch_base.as_ref().map(|base| base.source.clone());
    let with_constants = patch_base
        .into_iter()
        .chain(spec.start(folder))
        .find(|start| {
            let path = start.join(program);
            path.is_file() || table.vary.iter().any(|anchor| anchor.has_file_in(&path))
        });
    let start = with_constants
        .clone()
        .or_else(|| spec.start(folder))
        .unwrap_or_default();

    let bin = table.bin.as_ref().map(|bin| start.join(bin));
    let recipe = Recipe {
        path: &start.join(program),
        command: build.command(),
        bin: bin.as_deref(),
    };
    let purpose = Purpose {
        challenge: spec.limits.last().and_then(|limits| limits.challenge),
        workload: runs.grid().first().map(|row| row.settings().workload),
        ..Purpose::default()
    };
    let mut source = match Source::open(recipe, purpose, Profile::Release, Trust::default(), true) {
        Ok(source) => source,
        Err(error) if with_constants.is_some() => return Today::Unreadable(error),
        Err(_) => return Today::Absent,
    };
    if source.select(&[], &table.vary).is_err() {
        return Today::Edited;
    }
    let is_same = match node_files::read(folder) {
        Some(files) => {
            changes_for_report(&files, &NodeFolder::of_source(&source, &table.vary)).is_empty()
        }
        None => source.has_digest(&measured),
    };
    if !is_same {
        return Today::Edited;
    }

    let provenance = source.provenance();
    Today::Found(
        provenance.folder().unwrap_or(&start).to_owned(),
        Box::new(provenance),
    )
}

/// Names the files of the node of `--bin` that have changed, if its program is here.
pub(super) fn changes_in_program(folder: &Path, spec: &SweepSpec, program: &Path) -> Vec<String> {
    let Ok(Some(origin)) = Origin::claimed(folder) else {
        return Vec::new();
    };
    let start = spec.start(folder).unwrap_or_default();
    let files = match spec.first_run() {
        Ok(run) if origin.script.is_some() => run.args,
        _ => vec![program.display().to_string()],
    };

    let Some(file) = files.into_iter().find(|file| start.join(file).is_file()) else {
        return Vec::new();
    };
    let path = start.join(&file);
    match &origin.files {
        Some(files) => changes_for_report(files, &NodeFolder::of_program(&path)),
        None => Vec::from_iter(origin.edited_part(&path, &file, &launch_text(spec))),
    }
}
