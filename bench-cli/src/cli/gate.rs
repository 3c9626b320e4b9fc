//! The flags, the output and the exit status of gates.

use std::fmt::Write as _;
use std::path::Path;
use std::process::ExitCode;

use bench_analysis::Today;
use bench_analysis::gate::{self, Condition, Gate, GateDoubt, GatedSweep, Required, Task};
use bench_analysis::{Conclusions, SweepRuns};
use bench_data::record::RunRecord;
use bench_evidence::options::command_line::Reader;
use bench_evidence::output::wrap;
use bench_evidence::{out, outln};
use bench_harness::plural::{count, were};
use bench_report::formats::markdown::escape;
use bench_report::sentences::next_steps::{self, Described};
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep, SweepResult};
use bench_sweep::store::Snapshot;
use bench_sweep::store::{gated_sweep, read_today_for_gate};
use clap::Args;
use serde_json::json;

use super::output::{self};

/// The exit status of a gate that fails, distinct from those for errors.
const FAILED: u8 = Gate::FAILED_STATUS;
/// The exit status of a gate, or a search, that can neither pass nor fail.
pub(super) const UNDECIDED: u8 = Gate::UNDECIDED_STATUS;

/// `--fail-if`.
#[derive(Clone, Debug, Args)]
pub(crate) struct FailIfArgs {
    /// Fail if this is true, such as 'msgs_per_op > 2'
    ///
    /// The exit status is then 3, or 4 if runs or values are missing. The condition is about the median of each
    /// configuration, or about each run: 'every:stable_max_ms > 600'. It may name any fixed column of sweep.csv.
    /// `unmet` is true if no configuration meets the limits in all of its runs, and `unmet-anywhere` if that is so for
    /// some combination of settings, such as one of several node counts. `unmet-without-patch` is true unless your
    /// code passes as it is, which suits CI. Repeatable.
    #[arg(long = "fail-if", id = "fail_if", value_name = "CONDITION")]
    conditions: Vec<Condition>,
}

impl FailIfArgs {
    pub fn given(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// Returns whether all conditions are about single runs.
    pub fn are_per_run(&self) -> bool {
        self.conditions.iter().all(Condition::is_per_run)
    }

    /// Returns whether a condition is about the code without its patch.
    pub fn judges_unpatched(&self) -> bool {
        self.conditions
            .iter()
            .any(|condition| matches!(condition, Condition::UnmetWithoutPatch))
    }

    /// Returns all runs of `sweep`, and what the conditions need to know about the code beside it.
    pub fn runs_to_judge(&self, sweep: &StoredSweep) -> (SweepRuns, Today) {
        let (runs, mut today) = sweep.runs();
        if self.judges_unpatched() {
            today = read_today_for_gate(&runs, &sweep.folder, today);
        }
        (runs, today)
    }

    /// Evaluates the conditions, if there are any. `adjust` tells the gate what only the caller knows of the sweep.
    pub fn evaluate(
        &self,
        sweep: &StoredSweep,
        conclusions: &Conclusions<'_>,
        adjust: impl FnOnce(GatedSweep<'_>) -> GatedSweep<'_>,
    ) -> Option<Gate> {
        if !self.given() {
            return None;
        }

        let spec = conclusions.runs().spec();
        let (folder, _) = output::as_argument(sweep.folder.path(), spec);
        let described = spec.map(|spec| Described {
            spec,
            folder: Some(&folder),
        });
        let settling = next_steps::settling(conclusions, described);
        let gated = gated_sweep(&name(sweep), sweep, conclusions.runs())
            .with_today(conclusions.today())
            .settled_by(settling.map(|step| step.command));
        Some(gate::conditions(
            &adjust(gated),
            &self.conditions,
            conclusions,
        ))
    }
}

/// `--subset`.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(super) struct SubsetArgs {
    /// Check for regressions only in the configurations that both sweeps have
    #[arg(long)]
    pub subset: bool,
}

impl SubsetArgs {
    pub fn required(self) -> Required {
        if self.subset {
            Required::Subset
        } else {
            Required::All
        }
    }
}

/// Names a sweep by its folder, or by its file if that is not the `sweep.csv` of a folder.
pub(super) fn name(sweep: &StoredSweep) -> String {
    let folder = sweep
        .csv
        .parent()
        .filter(|folder| sweep.csv.ends_with(CSV_FILE) && *folder != Path::new(""));
    folder.unwrap_or(&sweep.csv).display().to_string()
}

/// Returns a sweep that has just ended in `directory` as it would be read from there.
pub(super) fn stored(
    SweepResult { spec, records, .. }: SweepResult,
    folder: &Snapshot,
) -> StoredSweep {
    StoredSweep {
        folder: folder.share(),
        csv: folder.path().join(CSV_FILE),
        records,
        spec: Some(spec),
        torn_line: None,
        unread_latencies: 0,
    }
}

/// Returns the exit status for `gates`. A failure outweighs a doubt.
pub(super) fn exit_status<'a>(gates: impl IntoIterator<Item = &'a Gate>) -> ExitCode {
    let mut status = 0;
    for gate in gates {
        match gate {
            Gate::Pass(_) => {}
            Gate::Fail(_) => return ExitCode::from(FAILED),
            Gate::Undecided(_) => status = UNDECIDED,
        }
    }
    ExitCode::from(status)
}

/// Returns the exit status of a sweep that has ended. Prints the answer of its `gate`, or why it is undecided without one.
pub(super) fn finish(
    sweep: &StoredSweep,
    conclusions: &Conclusions<'_>,
    gate: Option<Gate>,
    lacks_runs: bool,
) -> ExitCode {
    let runs = conclusions.runs();
    let is_gated = gate.is_some();
    let gate = gate.or_else(|| {
        let gated = gated_sweep(&name(sweep), sweep, runs).with_today(conclusions.today());
        gate::unexplained_failure(&gated)
    });
    let status = gate::exit_status(
        Task::Measure {
            gate: gate.as_ref(),
            lacks_runs,
        },
        conclusions,
    );
    if is_gated || status == UNDECIDED && !sweep.records.iter().any(RunRecord::is_undecided) {
        gate.iter().for_each(print);
    } else if status == UNDECIDED {
        print_killed(&sweep.records);
    }
    ExitCode::from(status)
}

pub(super) fn print_killed(records: &[RunRecord]) {
    let runs = records
        .iter()
        .filter(|record| record.is_undecided())
        .count();
    let killed = format!("{} {} killed", count(runs, "run"), were(runs));
    outln!("undecided: {killed}; to decide, resume with a longer --run-timeout");
}

pub(super) fn print(gate: &Gate) {
    out!("{}", text(gate));
}

pub(super) fn text(gate: &Gate) -> String {
    let (sentences, commands) = (sentences(gate), commands(gate));
    let mut text: String = sentences
        .iter()
        .map(|one| wrap::wrapped(one, output::prose_width()))
        .collect();
    for command in commands {
        let _ = writeln!(text, "  {command}");
    }
    text
}

pub(super) fn markdown(gate: &Gate) -> String {
    let mut text: String = sentences(gate)
        .iter()
        .map(|one| format!("**{}**\n\n", escape(one)))
        .collect();
    for command in commands(gate) {
        let _ = writeln!(text, "    {command}\n");
    }
    text
}

pub(super) fn json(gate: &Gate) -> serde_json::Value {
    let (answer, reasons) = match gate {
        Gate::Pass(covered) => ("pass", covered.sentences()),
        Gate::Fail(reasons) => ("fail", reasons.as_slice()),
        Gate::Undecided(doubt) => ("undecided", std::slice::from_ref(&doubt.missing)),
    };
    json!({ "answer": answer, "reasons": reasons, "commands": commands(gate) })
}

fn sentences(gate: &Gate) -> Vec<String> {
    match gate {
        Gate::Pass(covered) => covered
            .sentences()
            .iter()
            .map(|one| format!("passed: {one}"))
            .collect(),
        Gate::Fail(reasons) => reasons
            .iter()
            .map(|one| format!("FAILED, since {one}"))
            .collect(),
        Gate::Undecided(GateDoubt { missing, commands }) if commands.is_empty() => {
            vec![format!("undecided: {missing}")]
        }
        Gate::Undecided(GateDoubt { missing, .. }) => {
            vec![format!("undecided: {missing}; to decide, run:")]
        }
    }
}

fn commands(gate: &Gate) -> Vec<String> {
    let Gate::Undecided(doubt) = gate else {
        return Vec::new();
    };
    let commands = doubt.commands.iter();
    commands
        .map(|command| command.line.render(Reader::User))
        .collect()
}
