//! `bench-cli doctor`: does this machine have everything a sweep needs?

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use bench_harness::settings::{NodeCommand, Settings, WorkloadKind};
use bench_sweep::campaign::sweep::ensure_runnable;
use bench_sweep::engine::locate::Places;
use bench_sweep::engine::programs::Programs;
use bench_sweep::preflight::{Finding, Severity, machine, maelstrom, node, tools};
use bench_sweep::spec::file::SpecFile;
use bench_sweep::spec::{Node, RunSpec, SweepSpec};
use bench_test::options::engine::EngineKind;
use bench_test::options::usage::UsageError;
use bench_test::options::value_list::ValueList;
use bench_test::runner::probe;
use bench_test::{out, outln};
use clap::Args;

use super::container;
use super::flags::description::{ParameterArgs, ProgramArgs};
use super::flags::engine::{EngineArgs, engine_help};

/// Check that this machine and your node are ready for a sweep
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli doctor
  bench-cli doctor --bin ./my-node --jobs 2
  bench-cli doctor --bin ./my-counter -w g-counter
  bench-cli doctor --bin ./my-node --node-args '--wait {batch_timeout_ms}'

doctor starts the node as the first run of a sweep with the same flags would. It also runs the workload briefly in \
simulated time, to predict whether runs fall back to real time.

Exit status: 0 if a sweep can run, even if there are notes; 1 if something must be fixed; 2 if the flags are wrong.")]
#[command(mut_arg("engine", |arg| arg.long_help(engine_help("auto"))))]
pub struct DoctorArgs {
    #[command(flatten)]
    program: ProgramArgs,
    #[command(flatten)]
    parameters: ParameterArgs,
    /// Workload whose requests the node must answer [default: none; doctor only starts the node]
    #[arg(short = 'w', long, value_name = "NAME")]
    workload: Option<WorkloadKind>,
    #[command(flatten)]
    engine: EngineArgs,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = NonZeroUsize::MIN)]
    jobs: NonZeroUsize,
    /// Output folder of a sweep
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
}

/// Prints the result of each check. Exits with 1 if something must be fixed.
pub fn run(args: &DoctorArgs) -> anyhow::Result<ExitCode> {
    /// The number of runs in a default sweep, for estimating disk space.
    const RUNS: usize = 18;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let engine = args.engine.engine.flatten();
    let spec = args.spec(engine.unwrap_or(EngineKind::Embedded))?;
    let mut findings = runtime.block_on(check_node(spec.first_run()?, args.workload));
    if let Some(started) = findings.first_mut() {
        runtime.block_on(node::suggest_format(started, &spec, &args.engine.programs()?));
    }
    findings.extend(check_maelstrom(&args.engine, engine)?);
    findings.extend([machine::disk(&args.out, RUNS), machine::cores(args.jobs)]);
    findings.extend([machine::timers(), machine::clock()]);
    for finding in &findings {
        outln!("{finding}");
    }
    if let Node::Program(bin) = &spec.first_run()?.node {
        container::advice(bin).iter().for_each(|advice| out!("\n{advice}\n"));
    }
    let faults = findings.iter().filter(|finding| finding.is_fault()).count();
    if faults > 0 {
        outln!("\n{faults} to fix");
        return Ok(ExitCode::FAILURE);
    }
    outln!("\nready to sweep");
    Ok(ExitCode::SUCCESS)
}

impl DoctorArgs {
    /// Returns the spec that `sweep` would execute with the same flags.
    fn spec(&self, engine: EngineKind) -> anyhow::Result<SweepSpec> {
        let workload = ("workload".to_owned(), ValueList(self.workload.unwrap_or_default().to_string()));
        let file = SpecFile {
            node: self.program.node(None)?,
            parameters: self.parameters.parameters.iter().cloned().chain([workload]).collect(),
            ..SpecFile::default()
        };
        let spec = file.resolve(engine, 0).map_err(|error| UsageError::caused_by(&error))?;
        ensure_runnable(&spec)?;
        Ok(spec)
    }
}

async fn check_node(run: RunSpec, workload: Option<WorkloadKind>) -> Vec<Finding> {
    // The checks need a process, even for the bundled node, which the simulated engine runs in-process.
    let run = RunSpec { engine: EngineKind::Embedded, ..run };
    let command = Programs::of_process().context("cannot find the program bench-cli");
    match command.and_then(|programs| programs.unchecked_node_command(&run)) {
        Ok(command) => {
            let started = node::check(&command, run.settings.node_count).await;
            let workload = workload.filter(|_| !started.is_fault());
            let simulates = (!started.is_fault()).then(|| simulated_time(&command, &run.settings));
            let mut findings = vec![started];
            findings.extend(simulates.into_iter().flatten());
            if let Some(workload) = workload {
                findings.extend(node::check_workload(&command, workload).await);
            }
            findings
        }
        Err(error) => vec![Finding::fault("node", format!("{error:#}"), "--bin PATH")],
    }
}

/// Checks whether the node can run in simulated time, and whether its runs are reproducible there.
fn simulated_time(node: &NodeCommand, settings: &Settings) -> Vec<Finding> {
    let note = |text: String| Finding { severity: Severity::Note, ..Finding::fine("clock", text) };
    let machine = probe::can_simulate().map_err(|reason| format!("it cannot be simulated: {reason}"));
    match machine.and_then(|()| probe::simulates_workload(node, settings)) {
        Ok(()) => {
            let text = "this node runs in simulated time; test --real-time uses the real one";
            let notice = probe::address_notice().map(|notice| note(notice.to_owned()));
            [Finding::fine("clock", text)].into_iter().chain(notice).collect()
        }
        Err(reason) => vec![note(format!("this node runs in real time, since {reason}"))],
    }
}

/// Checks Maelstrom and the tools that it needs, unless another engine is selected. If no engine is selected,
/// a missing Maelstrom is fine.
fn check_maelstrom(args: &EngineArgs, engine: Option<EngineKind>) -> anyhow::Result<Vec<Finding>> {
    if let Some(EngineKind::Embedded | EngineKind::Simulated) = engine {
        // Called only to reject a --maelstrom that would have no effect.
        return args.choose(None, |_| None).map(|_| Vec::new());
    }
    let found = Places::of_process(args.maelstrom.clone()).find();
    let tools = tools::check(found.as_ref().ok().and_then(Option::as_ref));
    Ok(match found {
        Ok(Some(launcher)) => [maelstrom::check(&launcher)].into_iter().chain(tools).collect(),
        Ok(None) => {
            const TEXT: &str = "not found in MAELSTROM, on PATH or in ./maelstrom";
            match engine {
                Some(_) => [Finding::fault("maelstrom", TEXT, maelstrom::download())]
                    .into_iter()
                    .chain(tools)
                    .collect(),
                None => vec![Finding::fine("maelstrom", "not installed; only --engine maelstrom needs it")],
            }
        }
        Err(error) => {
            let remedy = "--maelstrom PATH, or unset MAELSTROM";
            vec![Finding::fault("maelstrom", error.to_string(), remedy)]
        }
    })
}
