//! `bench-cli doctor`: does this machine have everything a sweep needs?

use std::num::NonZeroUsize;
use std::process::ExitCode;

use anyhow::Context as _;
use bench_data::spec::description::Description;
use bench_data::spec::file::SpecFile;
use bench_data::spec::{Node, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::usage::UsageError;
use bench_evidence::{out, outln};
use bench_harness::settings::{Settings, WorkloadKind};
use bench_runner::runner::probe;
use bench_sweep::campaign::sweep::{KeptNode, ensure_runnable};
use bench_sweep::engine::locate::Places;
use bench_sweep::engine::programs::Programs;
use bench_sweep::preflight::{CheckResult, Severity, machine, maelstrom, node, tools};
use bench_test::flags::settings_args::{self, SettingsArgs};
use bench_test::flags::shared::BuildArgs;
use clap::{Arg, Args};

use super::container;
use super::flags::description::DescriptionArgs;
use super::flags::display::PlotsArgs;
use super::flags::engine::EngineArgs;
use super::flags::limits::LimitArgs;
use super::flags::runs::{OutputDirArgs, RunArgs};
use super::flags::source;

/// Check that this machine and your node are ready for a sweep
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli doctor --source .
  bench-cli doctor --bin ./my-node --jobs 2
  bench-cli doctor --bin ./my-counter --challenge 4
  bench-cli doctor --bin ./my-node --node-args '--wait {batch_timeout_ms}'

doctor starts the node as the first run of a sweep with the same flags would. It also runs the workload briefly in \
simulated time, to predict whether runs fall back to real time.

Exit status: 0 if a sweep can run, even if there are notes; 1 if something must be fixed; 2 if the flags are wrong.")]
#[command(mut_args(settings_args::with_lists), mut_args(adapted))]
pub struct DoctorArgs {
    #[command(flatten)]
    description: DescriptionArgs,
    #[command(flatten)]
    runs: RunArgs,
    #[command(flatten)]
    build: BuildArgs,
    #[command(flatten)]
    place: OutputDirArgs,
    #[command(flatten)]
    _plots: PlotsArgs,
    #[command(flatten)]
    settings: SettingsArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

/// Adapts the help of a sweep's flags. Those that no check depends on are accepted, but not listed.
fn adapted(arg: Arg) -> Arg {
    let help = match arg.get_id().as_str() {
        "workload" => {
            "Workload whose requests the node must answer [default: that of --challenge or --spec, else none]"
        }
        "jobs" => "Number of parallel runs of the sweep [default: 1]",
        "out" => "Output folder of the sweep [default: results]",
        "repetitions" | "sample" | "x" | "label" | "seed" | "start_date" | "run_timeout"
        | "keep" | "skip_preflight" | "verbose" | "name" | "no_plots" | "limit"
        | "max_msgs_per_op" | "max_bytes_per_op" | "max_median" | "max_latency" => {
            return arg.hide(true);
        }
        _ => return arg,
    };
    arg.help(help).long_help(None)
}

/// Prints the result of each check. Exits with 1 if something must be fixed.
pub fn run(args: &DoctorArgs) -> anyhow::Result<ExitCode> {
    let (flags, is_quiet) = (&args.description.engine, args.runs.verbosity.quiet);
    let mut description = args
        .description
        .merged(&args.settings, &args.limits, &args.build)?;
    let given = args.description.about_source(&args.build);
    let mode = args.runs.mode(false);
    let source = source::read(&description, &given, mode)?;
    let kept = source::prepare(&mut description, source, &given, mode)?;
    let Description { file, build, .. } = description;
    let engine = flags.clock.engine().unwrap_or(file.engine);
    let has_workload = file.parameters.contains_key("workload");
    let out = if args.place.given() {
        args.place.directory("sweep", args.description.source())?
    } else {
        "results".into()
    };
    let command = if build.source.is_none() {
        build.command
    } else {
        None
    };
    BuildArgs { command }.run(is_quiet && args.build.command.is_some())?;
    let spec = resolved(&file, engine)?;
    for run in spec.outline()? {
        run.ensure_size_can_run()?;
    }
    let run = spec.first_run()?;
    let workload = has_workload.then_some(run.settings.workload);
    kept.build(std::slice::from_ref(&run))?;
    let mut findings = check_node(run, &kept, workload)?;
    if let Some(started) = findings.first_mut() {
        node::suggest_format(started, &spec, &flags.programs()?)?;
    }
    findings.extend(check_maelstrom(flags, engine)?);
    findings.extend([
        machine::disk(&out, spec.run_count()),
        machine::cores(args.runs.jobs.unwrap_or(NonZeroUsize::MIN)),
    ]);
    findings.extend([machine::timers(), machine::clock()]);
    for finding in findings
        .iter()
        .filter(|finding| !is_quiet || finding.severity != Severity::Fine)
    {
        outln!("{finding}");
    }
    if let Node::Program(bin) = &spec.node {
        container::advice(bin, spec.source.as_ref())
            .iter()
            .for_each(|advice| out!("\n{advice}\n"));
    }
    let faults = findings.iter().filter(|finding| finding.is_fault()).count();
    if faults > 0 {
        outln!("\n{faults} to fix");
        return Ok(ExitCode::FAILURE);
    }
    outln!("\nready to sweep");
    Ok(ExitCode::SUCCESS)
}

/// Returns the spec that `sweep` would execute. Without an `engine`, any that has the sweep's settings will do.
fn resolved(file: &SpecFile, engine: Option<EngineKind>) -> anyhow::Result<SweepSpec> {
    match engine {
        Some(engine) => resolved_on(file, engine),
        None => resolved_on(file, EngineKind::Embedded)
            .or_else(|error| resolved_on(file, EngineKind::Simulated).map_err(|_| error)),
    }
}

fn resolved_on(file: &SpecFile, engine: EngineKind) -> anyhow::Result<SweepSpec> {
    let spec = SpecFile {
        engine: Some(engine),
        ..file.clone()
    }
    .resolve(engine, 0);
    let spec = spec.map_err(|error| UsageError::caused_by(&error))?;
    ensure_runnable(&spec)?;
    Ok(spec)
}

fn check_node(
    run: RunSpec,
    kept: &KeptNode,
    workload: Option<WorkloadKind>,
) -> anyhow::Result<Vec<CheckResult>> {
    // The checks need a process, even for the bundled node, which the simulated engine runs in-process.
    let run = RunSpec {
        engine: EngineKind::Embedded,
        ..run
    };
    let command = Programs::of_process().context("cannot find the program bench-cli");
    let command = match command.and_then(|programs| kept.command(&programs, &run)) {
        Ok(command) => command,
        Err(error) => {
            return Ok(vec![CheckResult::fault(
                "node",
                format!("{error:#}"),
                "--bin PATH",
            )]);
        }
    };

    let mut findings = vec![node::check(&command, &run.settings)?];
    if findings[0].is_fault() {
        return Ok(findings);
    }
    findings.extend(simulated_time(&command, &run.settings)?);
    if let Some(workload) = workload {
        findings.extend(node::check_workload(&command, &run.settings, workload)?);
    }
    Ok(findings)
}

/// Checks whether the node can run in simulated time, and whether its runs are reproducible there.
fn simulated_time(node: &NodeCommand, settings: &Settings) -> anyhow::Result<Vec<CheckResult>> {
    let simulated = match probe::can_simulate() {
        Ok(()) => probe::simulates_workload(node, settings)?.map(drop),
        Err(reason) => Err(format!("it cannot be simulated: {reason}")),
    };
    Ok(match simulated {
        Ok(()) => {
            let text = "this node runs in simulated time; test --real-time uses the real one";
            let notice = probe::address_notice().map(|notice| clock_note(notice.to_owned()));
            [CheckResult::fine("clock", text)]
                .into_iter()
                .chain(notice)
                .collect()
        }
        Err(reason) => vec![clock_note(format!(
            "this node runs in real time, since {reason}"
        ))],
    })
}

fn clock_note(text: String) -> CheckResult {
    CheckResult {
        severity: Severity::Note,
        ..CheckResult::fine("clock", text)
    }
}

/// Checks Maelstrom and the tools that it needs, unless another engine is selected. If no engine is selected,
/// a missing Maelstrom is fine.
fn check_maelstrom(
    args: &EngineArgs,
    engine: Option<EngineKind>,
) -> anyhow::Result<Vec<CheckResult>> {
    if let Some(EngineKind::Embedded | EngineKind::Simulated) = engine {
        // Called only to reject a --maelstrom that would have no effect.
        return args.choose(engine, |_| None).map(|_| Vec::new());
    }
    let places = Places::of_process(args.maelstrom.clone());
    let found = places.find();
    let tools = tools::check(found.as_ref().ok().and_then(Option::as_ref));
    let findings = match found {
        Ok(Some(launcher)) => [maelstrom::check(&launcher)]
            .into_iter()
            .chain(tools)
            .collect(),
        Ok(None) => {
            const TEXT: &str = "not found in MAELSTROM, on PATH or in ./maelstrom";
            match engine {
                Some(_) => [CheckResult::fault("maelstrom", TEXT, maelstrom::download())]
                    .into_iter()
                    .chain(tools)
                    .collect(),
                None => vec![CheckResult::fine(
                    "maelstrom",
                    "not installed; only --engine maelstrom needs it",
                )],
            }
        }
        Err(error) => {
            let remedy = "--maelstrom PATH, or unset MAELSTROM";
            vec![CheckResult::fault("maelstrom", error.to_string(), remedy)]
        }
    };

    let passed_over = places.passed_over().map(|note| CheckResult {
        severity: Severity::Note,
        ..CheckResult::fine("maelstrom", note)
    });
    Ok(passed_over.into_iter().chain(findings).collect())
}
