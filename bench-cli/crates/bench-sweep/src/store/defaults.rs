//! Reads what the sweep in a folder supplies to the next command.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use bench_data::spec::defaults::{CodeChange, StoredDefaults};
use bench_data::spec::file::SPEC_FILE;
use bench_source::Source;

use super::node_files::StoredList;
use super::versions::VersionHistory;
use super::versions::history::has_measured_source;
use super::{Snapshot, todays_code, typed_here};

/// Returns `None` if the folder has no `sweep.toml`.
///
/// # Errors
/// If one of the files that describe the sweep is damaged.
pub fn read_defaults(stored: &Snapshot) -> anyhow::Result<Option<StoredDefaults>> {
    let Some(mut description) = stored.description()?.cloned() else {
        return Ok(None);
    };
    ensure_spec_is_not_empty(stored)?;
    // `sweep.toml` covers the runs of all commands, which may be more than any of them has asked for.
    if let Some(whole) = stored.spec()?
        && let Some(plan) = stored.folder().partial_plan(whole)?
    {
        description.file.repetitions = Some(plan.default_runs());
        description.file.sample = plan.sample;
    }

    let attempts_table = stored.attempts_table()?.cloned().unwrap_or_default();
    let mut defaults = StoredDefaults {
        description,
        untyped_flags: Vec::new(),
        former_timeouts_ms: attempts_table.former_timeouts_ms,
    };
    defaults.untyped_flags = defaults.launch_flags();
    defaults
        .untyped_flags
        .retain(|flag| !typed_here::has_note(stored.path(), flag));
    Ok(Some(defaults))
}

/// Compares today's `source` with the one that the `stored` sweep has measured.
pub fn compare_source(
    defaults: &StoredDefaults,
    stored: &Snapshot,
    history: &VersionHistory,
    source: &mut Source,
) -> CodeChange {
    let table = defaults.description.build.source.as_ref();
    let anchors = table.map_or(&[][..], |table| &table.vary);

    let mut constants = defaults.constants();
    let version_without_constants = if constants.is_empty() {
        None
    } else {
        history.version_without_constants(source)
    };
    constants.retain(|name| !source.has_constant(name, anchors));

    CodeChange {
        is_edited: has_measured_source(stored, source) == Some(false),
        removed_constants: constants.into_iter().collect(),
        version_without_constants,
    }
}

/// Compares today's program with the one that the `stored` sweep has measured.
///
/// # Errors
/// If `sweep.toml` is damaged.
pub fn compare_program(stored: &Snapshot) -> anyhow::Result<CodeChange> {
    let is_edited = stored.spec()?.is_some_and(|spec| {
        !spec.has_source() && !todays_code::changed_files(stored, spec).is_empty()
    });
    Ok(CodeChange {
        is_edited,
        ..CodeChange::default()
    })
}

/// Lists the canonical paths of the code that the `stored` sweep has measured, whose `--source` is `source`.
pub fn measured_code(stored: &Snapshot, source: &Path) -> Vec<PathBuf> {
    let files = stored.node_files().map(StoredList::all).unwrap_or_default();
    let source = files.source_folder.as_deref().unwrap_or(source);
    files
        .used_names()
        .filter_map(|name| source.join(name).canonicalize().ok())
        .collect()
}

/// An empty file is valid TOML, and would describe the default sweep in place of the measured one.
fn ensure_spec_is_not_empty(stored: &Snapshot) -> anyhow::Result<()> {
    let path = stored.path().join(SPEC_FILE);
    let is_empty = path.metadata().is_ok_and(|file| file.len() == 0);
    ensure!(
        !is_empty || !stored.has_rows(),
        "{} is empty; restore it, or delete it and repeat all flags of the sweep",
        path.display()
    );
    Ok(())
}
