//! Executes the sweeps that `confirm` and `parity` derive from an existing sweep.

use std::path::Path;

use anyhow::{Context as _, ensure};
use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::usage::UsageError;
use bench_source::Trust;
use bench_sweep::campaign::sweep::{self, CSV_FILE, Existing, KeptNode, Options};
use bench_sweep::store::Extras;

use super::measure;
use crate::cli::flags::engine::EngineArgs;
use crate::cli::flags::runs::RunArgs;
use crate::cli::output::invocation::Commands;
use crate::cli::output::progress::Screen;
use crate::cli::signals;

/// Executes a derived sweep, or only its `chosen` runs, and returns the records.
/// Without `out`, it uses a temporary folder.
///
/// If interrupted, prints how to resume and returns `None`.
pub(crate) fn measure_derived(
    spec: &SweepSpec,
    extras: Extras,
    chosen: Option<Vec<RunSpec>>,
    out: Option<&Path>,
    force: bool,
    runs: &RunArgs,
    engine: &EngineArgs,
) -> anyhow::Result<Option<Vec<RunRecord>>> {
    let temporary = tempfile::tempdir().context("cannot make a temporary folder")?;
    let options = derived_options(
        spec,
        extras,
        out.unwrap_or(temporary.path()),
        force,
        runs,
        engine,
    )?;
    execute_derived(spec, chosen, &options, out.is_some(), runs)
}

pub(crate) fn derived_options(
    spec: &SweepSpec,
    extras: Extras,
    directory: &Path,
    force: bool,
    runs: &RunArgs,
    engine: &EngineArgs,
) -> anyhow::Result<Options> {
    let existing = if force {
        Existing::Replace
    } else {
        Existing::Resume
    };
    runs.options(
        directory,
        existing,
        engine,
        KeptNode::from_stored(extras.build, &spec.node, Trust::Trusted)?.with_dates(extras.dates),
        signals::STOPPING,
    )
}

/// Like [`measure_derived`], with given `options`. Only a folder that `is_kept` can be resumed.
pub(crate) fn execute_derived(
    spec: &SweepSpec,
    chosen: Option<Vec<RunSpec>>,
    options: &Options,
    is_kept: bool,
    runs: &RunArgs,
) -> anyhow::Result<Option<Vec<RunRecord>>> {
    runs.warn_if_in_process(spec);
    let commands = Commands::new(&options.directory, Vec::new());
    let ended = measure(
        spec,
        options,
        &mut Screen::new(runs.detail()),
        &commands,
        |screen| sweep::run_chosen(spec, chosen, options, screen),
    )?;
    if ended.stopped {
        if is_kept {
            errln!(
                "interrupted; to resume:\n  {}",
                commands.resume.render(Reader::User)
            );
        } else {
            errln!("interrupted; with --out DIR finished runs are saved, and can be resumed");
        }
        return Ok(None);
    }
    Ok(Some(ended.records))
}

/// Fails if `directory` is the folder of `csv`, the sweep that the new runs are compared with. `sweep`
/// describes that sweep in the error message.
pub(crate) fn ensure_separate_folder(
    csv: &Path,
    directory: &Path,
    sweep: &str,
) -> anyhow::Result<()> {
    let same = directory.join(CSV_FILE).canonicalize().ok() == csv.canonicalize().ok();
    let out = directory.display();
    ensure!(
        !same,
        UsageError::new(format!(
            "--out {out} is the folder of {sweep}; give another folder"
        ))
    );
    Ok(())
}
