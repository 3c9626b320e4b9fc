//! Builds a sweep that reruns the recommended configurations of an earlier sweep.

use std::path::Path;

use anyhow::{Context as _, ensure};
use bench_analysis::advice::{AIMS, BestConfiguration};
use bench_analysis::runs::{NodeVariant, Purpose, StoredAttempt};
use bench_analysis::{Conclusions, SweepRuns};
use bench_data::record::{Metric, RunRecord, csv_file};
use bench_data::spec::{Limits, Node, RunSpec, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::shell;
use bench_evidence::options::usage::UsageError;
use bench_harness::plural::{are, count};

use super::sweep::StoredSweep;
use crate::campaign::sweep::{CSV_FILE, Mismatch, Options, Script};
use crate::engine::programs::Programs;
use crate::store::behaviour::Behaviour;
use crate::store::code::Code;
pub use crate::store::folder::CONFIRM_FOLDER;
use crate::store::folder::relocate_log;
use crate::store::{Snapshot, add_unless_known, attempts_table, folder, resume};

/// Returns, for each set of limits, the passing configurations with the fewest messages and the lowest latency, each with
/// its runs.
///
/// # Errors
/// If there are no limits, several combinations of settings, or nothing that reliably meets the limits.
pub fn recommended<'a>(
    sweep: &StoredSweep,
    conclusions: &Conclusions<'a>,
) -> anyhow::Result<Vec<(BestConfiguration, Vec<&'a RunRecord>)>> {
    let (limits, csv) = (conclusions.limits(), sweep.csv.display());
    ensure!(
        conclusions.scenarios().len() <= 1,
        "{csv} has several combinations of settings, each with its own recommendation; confirm a sweep of one combination"
    );
    ensure!(
        !limits.is_empty(),
        UsageError::new("set limits: --limit 3d, or your own, such as --max-latency 500ms")
    );
    let mut recommended = Vec::new();
    for (_, decision) in conclusions.decisions() {
        for (metric, aim) in AIMS {
            let answer = match decision.outcome().within_limits() {
                Some(recommendation) if metric == Metric::MsgsPerOp => Some(&recommendation.best),
                _ => None,
            };
            let listed = decision.advice().best(metric);
            let best = answer.or_else(|| {
                decision
                    .candidates()
                    .iter()
                    .find(|candidate| Some(&candidate.assessed) == listed)
            });
            if let Some(best) = best {
                let configuration = BestConfiguration {
                    limits: decision.limits().clone(),
                    aim,
                    assessed: best.assessed.clone(),
                };
                recommended.push((configuration, best.runs.to_vec()));
            }
        }
    }
    ensure!(
        !recommended.is_empty(),
        "nothing in {csv} reliably meets the limits; to see what to measure next:\n  {}",
        CommandLine::new("plot")
            .with_operand(&sweep.csv)
            .with_flags(Limits::words(limits))
            .render(Reader::User)
    );
    Ok(recommended)
}

/// Builds a sweep over every combination of the values of `runs`.
///
/// # Errors
/// If the sweep has no `sweep.toml`, and the node's arguments cannot be inferred from its records.
pub fn sweep_of(sweep: &StoredSweep, runs: &[&RunSpec]) -> anyhow::Result<SweepSpec> {
    SweepSpec::like(sweep.spec.as_ref(), runs).with_context(|| {
        format!(
            "{} has no sweep.toml next to it, and its records do not say what arguments the node has at other batch timeouts",
            sweep.csv.display()
        )
    })
}

/// Returns whether the `fresh` runs are known to use a different build of the user's node than
/// `sweep`.
///
/// # Errors
/// If an `origin.toml` cannot be read.
pub fn is_another_build(sweep: &StoredSweep, fresh: &Snapshot) -> anyhow::Result<bool> {
    sweep.folder.origin().and(fresh.origin())?;
    Ok(Code::read(&sweep.folder)
        .compare(&Code::read(fresh))
        .is_other())
}

/// Repeats a run of `sweep` with the node that is about to make the runs of `spec`, and returns whether the figures differ.
/// The folders alone cannot tell, since each may have noted a witness at another timeout.
///
/// # Errors
/// If the node does not start, or after a signal.
pub fn behaves_differently(
    sweep: &StoredSweep,
    output: &Snapshot,
    spec: &SweepSpec,
    options: &Options,
) -> anyhow::Result<bool> {
    if spec.node == Node::Bundled || sweep.spec.is_none() {
        return Ok(false);
    }

    options.observe_node(output, spec)?;
    let measured = Code::read(&sweep.folder);
    Ok(measured.behaviour(&options.todays_code(spec)?) == Behaviour::Changed)
}

/// Fails if any run in `directory` is older than the newest run of `sweep`. Such a run is left over from
/// confirming an earlier sweep, and says nothing about this one.
pub fn ensure_no_older_runs(sweep: &StoredSweep, directory: &Path) -> anyhow::Result<()> {
    let csv = directory.join(CSV_FILE);
    if !csv.exists() {
        return Ok(());
    }

    // An interrupted command may have left the file empty, or its last line cut off.
    let confirming = csv_file::read_to_extend(&csv)?;
    let newest = sweep
        .records
        .iter()
        .filter_map(|record| record.measured.started_at)
        .max();
    let older = confirming
        .records
        .iter()
        .filter(|record| record.measured.started_at < newest)
        .count();
    ensure!(
        older == 0,
        "{} in {} {} older than the newest run in {}, and cannot confirm that sweep; give another folder with --out",
        count(older, "run"),
        csv.display(),
        are(older),
        sweep.csv.display()
    );
    Ok(())
}

/// Returns whether `output` has only the beginning of a confirmation with other settings than those of `spec`. The user
/// has stopped that before its first row, and has corrected the command.
pub fn is_abandoned(output: &Snapshot, spec: &SweepSpec) -> bool {
    let directory = output.path();
    let Some(stored) = output.intact_spec() else {
        return false;
    };
    directory.join(CSV_FILE).exists()
        && !directory.join(folder::SHARDS_FOLDER).exists()
        && !output.has_runs()
        && resume::extended(stored, spec).is_err()
}

/// Says why the `fresh` runs of `spec` confirm nothing, if a user's script has made them, and their messages are far from
/// the simulated ones of `sweep`.
pub fn suspicion_of_script(
    sweep: &SweepRuns,
    spec: &SweepSpec,
    fresh: &[RunRecord],
    programs: &Programs,
) -> Option<String> {
    let script = Script::find(spec, programs)?;
    let mismatch = Mismatch::among(
        sweep.grid().iter().chain(sweep.further()).chain(fresh),
        sweep.own_limits(),
    )?;
    Some(format!(
        "{mismatch}. The likely cause is that the script {} does not pass the batch timeout on to the node. Repair it, and add --force",
        shell::path(&script.path)
    ))
}

/// Stores the failures and the misses of the runs in `output` with the `stored` sweep, where later commands count them.
///
/// # Errors
/// If a file cannot be read or written.
pub fn keep_failures(stored: Snapshot, output: &Snapshot) -> anyhow::Result<Snapshot> {
    let fresh = output.runs()?;
    let stored = attempts_table::inherit(stored, &fresh, output.path())?;

    let mut runs = stored.runs()?;
    for attempt in as_attempts(&fresh, output.path(), runs.variant(), stored.path()) {
        if runs.is_refuted_by(attempt.borrowed()) {
            add_unless_known(&mut runs, attempt);
        }
    }
    attempts_table::write(stored, &runs)
}

/// Adds the `fresh` runs in `directory` to the `runs` of the sweep in `folder`, which by itself reads only its own `confirm`.
pub fn add_fresh_runs(runs: &mut SweepRuns, folder: &Path, fresh: &SweepRuns, directory: &Path) {
    for attempt in as_attempts(fresh, directory, runs.variant(), folder) {
        if attempt.record.is_result() {
            add_unless_known(runs, attempt);
        }
    }
}

/// Converts the rows in `directory` to attempts of the sweep in `folder`.
fn as_attempts(
    fresh: &SweepRuns,
    directory: &Path,
    variant: NodeVariant,
    folder: &Path,
) -> Vec<StoredAttempt> {
    let mut attempts = Vec::new();
    for row in fresh.grid() {
        let mut record = row.clone();
        relocate_log(&mut record, directory, folder);
        attempts.push(StoredAttempt {
            record,
            purpose: Purpose::Confirm,
            variant,
            retried: None,
            length: None,
        });
    }
    attempts
}
