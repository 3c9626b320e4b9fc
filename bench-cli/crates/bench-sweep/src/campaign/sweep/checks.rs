//! Preflight checks, which find problems that would make every run fail.

use anyhow::ensure;
use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::config::ensure_valid_settings;
use bench_evidence::options::durations::{DefaultUnit, parse_duration};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::usage::UsageError;
use bench_harness::settings::Faults;
use bench_runner::runner::probe::{self, FirstStart};

use super::{Existing, Keep, Options};
use crate::engine::environment::Environment;
use crate::engine::{Backend, Engine};
use crate::preflight;
use crate::preflight::start::StartCheck;
use crate::preflight::{CheckResult, Severity, machine, maelstrom, tools};
use crate::store::folder;
use crate::supervise::stop::Stop;

const OTHER_ENGINES: &str =
    "--engine simulated and --engine embedded need neither Maelstrom nor its dependencies; ";

/// Problems that would make every run fail.
#[derive(Debug, thiserror::Error)]
#[error("{}\n{others}--skip-preflight starts the runs anyway", shown(.faults))]
pub(crate) struct PreflightError {
    faults: Vec<CheckResult>,
    /// A hint about an engine that avoids the problems, or `""`.
    others: &'static str,
}

fn shown(faults: &[CheckResult]) -> String {
    match faults {
        [
            CheckResult {
                subject,
                text,
                remedy: Some(remedy),
                ..
            },
        ] if subject == "node" => {
            let lead = if text.starts_with("your node") {
                ""
            } else {
                "your node does not start: "
            };
            format!("{lead}{text}\n      to fix it: {remedy}")
        }
        _ => {
            let lines: Vec<String> = faults.iter().map(CheckResult::to_string).collect();
            format!("every run would fail:\n{}", lines.join("\n"))
        }
    }
}

/// Fails with a [`UsageError`] if a setting would have no effect, or the engine cannot run the node as
/// specified.
pub fn ensure_runnable(spec: &SweepSpec) -> anyhow::Result<()> {
    spec.refuse_idle_settings()
        .map_err(|error| UsageError::caused_by(&error))?;
    if spec.backend() != Backend::InProcess {
        return Ok(());
    }
    ensure!(
        spec.args.is_empty() && spec.env.is_empty(),
        UsageError::new(
            "--engine simulated runs this repository's node in this process, which cannot be given --node-args or \
             --node-env; use --engine embedded"
        )
    );
    Ok(())
}

/// Returns a note for the user if a `--param` list mixes durations with other text. All values in such a list
/// are treated as plain text.
fn mixed((parameter, values): &(Parameter, Vec<Choice>)) -> Option<CheckResult> {
    let duration = values.iter().find(|choice| {
        let is_duration = parse_duration(&choice.text, DefaultUnit::Milliseconds).is_ok();
        choice.value.as_word().is_some() && is_duration
    })?;
    let (name, text) = (parameter.name(), &duration.text);
    Some(CheckResult {
        subject: format!("--param {name}"),
        severity: Severity::Note,
        text: format!("its list has words, so {text} is a word, too, and {name} cannot be an axis"),
        remedy: Some(format!(
            "give only durations, if {{{name}_ms}} or an axis is needed"
        )),
    })
}

/// What the preflight checks leave to a sweep that has passed them.
#[derive(Default)]
pub(super) struct Passed {
    /// The findings that are only informational.
    pub(crate) notes: Vec<CheckResult>,
    /// The check that has not waited for Maelstrom to load. The first run completes it.
    pub(crate) unfinished: Option<StartCheck>,
}

/// Runs the preflight checks.
///
/// # Errors
/// Returns [`PreflightError`] if a problem would make every run fail.
pub(super) async fn check(
    spec: &SweepSpec,
    runs: &[RunSpec],
    engine: &Engine,
    options: &Options,
) -> anyhow::Result<Passed> {
    let refused = runs
        .iter()
        .find_map(|run| ensure_valid_settings(&run.settings).err());
    let refused = refused
        .map(|error| CheckResult::fault("--concurrency", error.to_string(), "--concurrency 2n"));
    let mut others = "";
    let mut unfinished = None;
    let mut findings: Vec<CheckResult> = refused
        .into_iter()
        .chain(spec.grid.users().filter_map(mixed))
        .collect();
    let is_traced = spec.backend() == Backend::Runner(ClockKind::Simulated);
    if !is_traced
        && runs
            .iter()
            .any(|run| run.settings.nemesis.faults.has_power_loss())
    {
        let problem = "power loss needs a program in simulated time".to_owned();
        findings.push(CheckResult::fault(
            "--nemesis power",
            problem,
            "on Linux, --engine simulated --bin YOUR_NODE",
        ));
    }
    if spec.backend() == Backend::Maelstrom {
        let launcher = options.programs.maelstrom()?;
        let own = findings.len();
        let run = runs.first().cloned().map_or_else(|| spec.first_run(), Ok)?;
        unfinished = check_installation(&run, options, &mut findings).await?;
        let kept = if options.keep == Keep::All {
            runs.len()
        } else {
            options.jobs_of(engine, &spec.node).most.get()
        };
        let faults = Faults::of(
            runs.iter()
                .flat_map(|run| run.settings.nemesis.faults.kinds()),
        );
        findings.extend(maelstrom::lacks(&launcher, faults));
        if findings[own..].iter().any(CheckResult::is_fault) {
            others = OTHER_ENGINES;
        }
        findings.push(machine::disk(&options.directory, kept));
    }
    if spec.backend().spawns_process()
        && let Some(run) = runs.first()
    {
        let node = options.node_command(run)?;
        // In real time, the check also measures what a start costs.
        if !(is_traced && probe::first_start_was(&node, FirstStart::Answered)) {
            findings.push(check_start(spec, run, options)?);
        }
    }
    let (faults, mut notes): (Vec<CheckResult>, Vec<CheckResult>) =
        findings.into_iter().partition(CheckResult::is_fault);
    ensure!(faults.is_empty(), PreflightError { faults, others });
    notes.retain(|finding| finding.severity == Severity::Note);
    Ok(Passed { notes, unfinished })
}

fn check_start(spec: &SweepSpec, run: &RunSpec, options: &Options) -> anyhow::Result<CheckResult> {
    let mut started = preflight::node::check(&options.node_command(run)?, &run.settings)?;
    preflight::node::suggest_format(&mut started, spec, &options.programs)?;
    Ok(started)
}

/// Makes the check of the node's start by itself, ahead of the others.
///
/// # Errors
/// Returns [`PreflightError`] if no run could start the node.
pub(super) fn ensure_node_starts(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    let run = spec.first_run()?;
    options.kept_node.build(std::slice::from_ref(&run))?;
    let started = check_start(spec, &run, options)?;
    ensure!(
        !started.is_fault(),
        PreflightError {
            faults: vec![started],
            others: ""
        }
    );
    Ok(())
}

/// Adds the `findings` on Maelstrom and its tools, as `run` would start them. Returns the check that is left unfinished.
async fn check_installation(
    run: &RunSpec,
    options: &Options,
    findings: &mut Vec<CheckResult>,
) -> anyhow::Result<Option<StartCheck>> {
    let environment = Environment::from_node(&options.node_command(run)?);
    let launcher = options.programs.maelstrom()?;
    let start = StartCheck::new(&launcher, &environment);
    let mut tools = tools::check_path(Some(&launcher), &environment).to_vec();
    tools.retain(CheckResult::is_fault);

    // A sweep that cannot start must not remove the one that it replaces.
    let removes_rows =
        options.existing == Existing::Replace && folder::has_rows(&options.directory);
    // Nor may it store a `--node-env` that the user has to correct, since the corrected sweep could not resume it.
    let must_wait = removes_rows
        || start.depends_on_node_env()
        || start.fails_at_once(options.stop.clone()).await;
    let unfinished = if must_wait {
        findings.push(start.run());
        start.is_users_script().then_some(start)
    } else {
        Some(start)
    };

    findings.extend(tools);
    Ok(unfinished)
}

/// Checks Maelstrom for a command whose first runs have another engine.
///
/// # Errors
/// Returns [`PreflightError`] if a problem would make every run of Maelstrom fail.
pub(crate) fn ensure_maelstrom_works(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let mut findings = Vec::new();
    runtime.block_on(check_installation(
        &spec.first_run()?,
        options,
        &mut findings,
    ))?;
    ensure_no_fault_of_maelstrom(findings, options)
}

/// Fails with a [`PreflightError`] if one of the `findings` on Maelstrom is a fault.
pub(super) fn ensure_no_fault_of_maelstrom(
    mut findings: Vec<CheckResult>,
    options: &Options,
) -> anyhow::Result<()> {
    findings.retain(CheckResult::is_fault);
    // Ctrl-C also kills the Java that is being checked.
    ensure!(
        findings.is_empty() || options.stop.current() != Stop::No,
        PreflightError {
            faults: findings,
            others: OTHER_ENGINES
        }
    );
    Ok(())
}
