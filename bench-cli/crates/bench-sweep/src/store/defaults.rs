//! Reads what the sweep in a folder supplies to the next command.

use std::collections::HashMap;
use std::path::Path;

use anyhow::ensure;
use bench_source::Source;

use super::attempts_table::AttemptsTable;
use super::versions::History;
use super::versions::history::has_measured_source;
use super::{extension, folder, locality, todays_code};
use crate::spec::Node;
use crate::spec::backend::Backend;
use crate::spec::defaults::{CodeChange, StoredDefaults};
use crate::spec::file::SPEC_FILE;

impl StoredDefaults {
    /// Returns `None` if `folder` has no `sweep.toml`.
    ///
    /// # Errors
    /// If one of the files that describe the sweep is damaged.
    pub fn read(folder: &Path) -> anyhow::Result<Option<StoredDefaults>> {
        let Some(mut description) = folder::description_in(folder)? else {
            return Ok(None);
        };
        ensure_spec_is_not_empty(folder)?;
        if let Some(runs) = runs_of_every_configuration(folder)? {
            description.file.repetitions = Some(runs);
        }

        let file = &description.file;
        let is_in_process = file.node.bin.is_none()
            && file
                .engine
                .is_some_and(|engine| !Backend::new(engine, &Node::Bundled).spawns_process());
        let attempts_table = AttemptsTable::read(folder)?.unwrap_or_default();
        Ok(Some(StoredDefaults {
            is_cloned: !locality::has_run_here(folder, !is_in_process),
            description,
            former_timeouts_ms: attempts_table.former_timeouts_ms,
        }))
    }

    /// Compares today's `source` with the one that this sweep, in `folder`, has measured.
    pub fn compare_source(
        &self,
        folder: &Path,
        history: &History,
        source: &mut Source,
    ) -> CodeChange {
        let table = self.description.build.source.as_ref();
        let anchors = table.map_or(&[][..], |table| &table.vary);

        let mut constants = self.constants();
        let version_without_constants = if constants.is_empty() {
            None
        } else {
            history.version_without_constants(source)
        };
        constants.retain(|name| !source.has_constant(name, anchors));

        CodeChange {
            is_edited: has_measured_source(folder, source) == Some(false),
            removed_constants: constants.into_iter().collect(),
            version_without_constants,
        }
    }
}

impl CodeChange {
    /// Compares today's program with the one that the sweep in `folder` has measured.
    ///
    /// # Errors
    /// If `sweep.toml` is damaged.
    pub fn of_program(folder: &Path) -> anyhow::Result<CodeChange> {
        let is_edited = match folder::spec_in(folder)? {
            Some(spec) => match &spec.node {
                Node::Program(program) if !spec.has_source() => {
                    !todays_code::replaced_programs(folder, &spec, program).is_empty()
                }
                _ => false,
            },
            None => false,
        };
        Ok(CodeChange {
            is_edited,
            ..CodeChange::default()
        })
    }
}

/// An empty file is valid TOML, and would describe the default sweep in place of the measured one.
fn ensure_spec_is_not_empty(folder: &Path) -> anyhow::Result<()> {
    let path = folder.join(SPEC_FILE);
    let is_empty = path.metadata().is_ok_and(|file| file.len() == 0);
    ensure!(
        !is_empty || !folder::has_rows(folder),
        "{} is empty; restore it, or delete it and repeat all flags of the sweep",
        path.display()
    );
    Ok(())
}

/// Returns the number of runs that every measured configuration has, after a command has finished runs for only a part
/// of the grid. `sweep.toml` then has the largest number, which nobody has asked of the other configurations.
fn runs_of_every_configuration(folder: &Path) -> anyhow::Result<Option<u32>> {
    let Some(extension) = extension::read(folder)? else {
        return Ok(None);
    };
    let records = folder::records_in(folder)?;
    if extension::missing_runs(&extension, &records)? > 0 {
        return Ok(None);
    }

    let mut repetitions = HashMap::new();
    for record in &records {
        let highest = repetitions.entry(record.run.configuration()).or_insert(0);
        *highest = record.run.repetition.max(*highest);
    }
    let planned = folder::spec_in(folder)?.map(|whole| whole.grid.repetitions);
    Ok(repetitions.into_values().chain(planned).min())
}
