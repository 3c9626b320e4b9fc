//! `bench-cli confirm`: reruns the configurations that a sweep recommends, and checks its predictions.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bench_analysis::SweepRuns;
use bench_analysis::conclusions::Grade;
use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{Series, View, Warning, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;
use bench_data::spec::command;
use bench_data::spec::description::Build;
use bench_report::block::{Block, Ending};
use bench_report::formats::markdown;
use bench_report::sentences;
use bench_report::tables::confirmation::{self, Confirmation, LEGEND};
use bench_runner::options::shell;
use bench_runner::options::size_limits::{MAX_RUNS, count};
use bench_runner::options::usage::PROGRAM;
use bench_runner::options::usage::{UsageError, random_seed};
use bench_runner::output::wrap;
use bench_runner::{errln, out, outln};
use bench_sweep::campaign::confirm;
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::typed_here;
use bench_sweep::store::{Session, SweepFolder, folder, read_runs, read_runs_with_grid};
use clap::Args;

use super::flags::cargo_workspace::ensure_no_member;
use super::flags::description::{ensure_same_working_directory, seed_in};
use super::flags::engine::{EngineArgs, engine_help};
use super::flags::limits::LimitArgs;
use super::flags::runs::RunArgs;
use super::gate::{UNDECIDED, print_killed};
use super::output;
use super::output::artifacts::CONFIRMATION;
use super::output::{answer, answer_files, artifacts, files, invocation};
use super::signals::INTERRUPTED;
use super::sweep::derived::{ensure_separate_folder, measure_derived};
use super::sweep::read;

/// Repeat the configurations that a sweep recommends, and check its predictions
#[derive(Clone, Debug, Args)]
#[command(mut_arg("engine", |arg| arg.long_help(engine_help("the engine of the sweep"))))]
#[command(after_help = "Examples:
  bench-cli confirm results/reference --limit 3d,3e
  bench-cli confirm results/reference-simulated --limit 3d --real-time
  bench-cli confirm results/mine --max-latency 1s --runs 10

For each set of limits, confirm runs the configuration with the fewest messages and the one with the lowest latency.

Exit status: 0 if every run of the recommended configurations stays below its limits; 1 if one does not, the node has failed, or nothing is \
recommended; 2 if the flags are wrong; 4 if a run was killed undecided, or failed but not when repeated; 130 if it was interrupted.")]
pub struct ConfirmArgs {
    /// The folder of the sweep that recommends, or its CSV
    #[arg(value_name = "SWEEP")]
    csv: PathBuf,
    /// Number of runs of each configuration
    #[arg(long = "runs", value_name = "N", default_value_t = 5)]
    #[arg(value_parser = count::<u32, MAX_RUNS>)]
    repetitions: u32,
    #[command(flatten)]
    engine: EngineArgs,
    #[command(flatten)]
    runs: RunArgs,
    /// Output folder; earlier runs there are resumed if they are newer than the sweep [default: confirm,
    /// next to the CSV]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Replace earlier runs in the same folder
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    limits: LimitArgs,
}

/// Fails unless the user has typed, for the `recorded` sweep, all that decides which code `spec` runs.
fn ensure_typed_here(
    spec: &SweepSpec,
    build: &Build,
    recorded: &StoredSweep,
    runs: &SweepRuns,
) -> anyhow::Result<()> {
    let folder = recorded.csv.with_file_name("");
    let Some(flags) = typed_here::flags_to_type(&folder, spec, build) else {
        return Ok(());
    };

    // Only a folder that can be resumed takes notes. Mere rows are measured again in a new one.
    let remedy = if recorded.spec.is_some() {
        let name = if runs.tuned.is_some() {
            "tune"
        } else {
            "sweep"
        };
        let words = [
            &[PROGRAM.to_owned(), name.to_owned()],
            &command::folder_flag(&folder),
            &flags[..],
        ]
        .concat();
        format!(
            "{} && {}",
            invocation::as_typed(&shell::join(&words), None),
            invocation::with_added(&[])
        )
    } else {
        invocation::as_typed(&spec.command(None), None)
    };
    anyhow::bail!(
        "{} names code that has not been typed on this machine. If that is what you want to run:\n  {remedy}{}",
        recorded.csv.display(),
        typed_here::advice_on_cache()
    )
}

/// Reruns the recommended configurations and writes `confirm.md`. Exits with 1 if a run exceeds a limit.
pub fn run(args: &ConfirmArgs) -> anyhow::Result<ExitCode> {
    let recorded = read(&super::latest::by_name(&args.csv))?;
    let limits = args
        .limits
        .for_runs(&recorded.records, recorded.spec.as_ref());
    let folder = recorded.csv.with_file_name("");
    let runs = read_runs(&recorded);
    args.engine.recall(&folder)?;
    let conclusions = conclude(&runs, View::new(&limits));
    let recommended = confirm::recommended(&recorded, &conclusions)?;
    let wanted: Vec<_> = recommended.iter().map(|(_, runs)| &runs[0].run).collect();
    let directory = args
        .out
        .clone()
        .unwrap_or_else(|| recorded.csv.with_file_name(confirm::CONFIRM_FOLDER));
    let itself = "the sweep that recommends, which cannot confirm itself";
    ensure_separate_folder(&recorded.csv, &directory, itself)?;
    ensure_no_member(&directory)?;
    // A sweep that cannot be written can still be confirmed into another folder.
    let root = recorded.csv.with_file_name(".");
    let _lock = SweepFolder::lock(&root)?;
    let session = Session::begin(&root);
    if !args.force && directory.join(CSV_FILE).exists() {
        confirm::ensure_no_older_runs(&recorded, &read(&directory)?)?;
    }
    let mut spec = confirm::sweep_of(&recorded, &wanted)?;
    ensure_same_working_directory(&spec, &recorded.csv)?;
    let extras = folder::Extras::read(&folder);
    ensure_typed_here(&spec, &extras.build, &recorded, &runs)?;
    let on_engine = |engine| {
        Some(SweepSpec {
            engine,
            ..spec.clone()
        })
    };
    (spec.engine, _) = args.engine.choose(Some(spec.engine), on_engine)?;
    spec.grid.repetitions = args.repetitions;
    anyhow::ensure!(
        spec.run_count() as u64 <= MAX_RUNS,
        UsageError::new(format!(
            "the confirmation would have more than {MAX_RUNS} runs; lower --runs"
        ))
    );
    // It differs from the sweep's seed even if `random_seed` repeats itself.
    spec.seed = seed_in(&directory, !args.force, || spec.seed ^ random_seed())?;
    let mut chosen = spec.runs()?;
    chosen.retain(|run| {
        wanted
            .iter()
            .any(|one| one.configuration() == run.configuration())
    });
    let chosen = Some(chosen).filter(|runs| runs.len() < spec.run_count());
    let records = measure_derived(
        &spec,
        extras,
        chosen,
        Some(&directory),
        args.force,
        &args.runs,
        &args.engine,
    )?;
    if let Err(error) = confirm::keep_failures(&recorded, &directory)
        .and(session)
        .and_then(Session::save)
    {
        errln!(
            "warning: {} will not know of these runs: {error:#}",
            recorded.csv.display()
        );
    }
    let Some(records) = records else {
        return Ok(ExitCode::from(INTERRUPTED));
    };

    let series = Series::group(&records);
    let confirmations: Vec<Confirmation<'_>> = recommended
        .iter()
        .map(|(best, earlier)| Confirmation::from_runs(best, earlier, &records))
        .collect();
    let mut warnings = Warning::timing(&series);
    if confirm::is_another_build(&recorded, &directory)? {
        warnings.push(Warning::another_build());
    }
    warnings.extend(Warning::several_revisions(
        recorded.records.iter().chain(&records),
    ));
    outln!(
        "{}\n",
        confirmation::sheet(&confirmations).text(0, output::width())
    );
    out!("{}", wrap::wrapped(LEGEND, output::width()));
    for warning in &warnings {
        out!(
            "{}",
            wrap::wrapped(&format!("warning: {warning}"), output::width())
        );
    }
    let fresh = read_runs_with_grid(&directory, Some(&spec), &records);

    // The new runs count for the sweep's result, and may have refuted its patch.
    let runs = read_runs(&recorded);
    if let Err(error) = files::rewrite_all(&recorded, &runs) {
        errln!("warning: {error:#}");
    }
    let updated = conclude(&runs, View::new(&limits))
        .with_foreign_limits(answer_files::are_foreign(&limits, &runs));
    let results = updated.answers();
    let failure = results
        .iter()
        .find(|result| result.outcome.grade() == Grade::Failed)
        .map(|result| Block::new(result).headline());

    let suspicion = confirm::suspicion_of_script(&runs, &spec, &records, &args.engine.programs()?);
    let mut failed = sentences::failures::in_short("these runs", Path::new(""), &fresh);
    failed.extend(failure.clone());
    failed.extend(suspicion.clone());
    let command = invocation::resume(&invocation::command_line(), &directory);
    artifacts::write(
        &directory,
        [(
            CONFIRMATION,
            markdown::confirmation::markdown(&confirmations, &warnings, &failed, &command),
        )],
    )?;
    outln!(
        "wrote {CSV_FILE} and {CONFIRMATION} into {}",
        directory.display()
    );

    let doubt = suspicion.or_else(|| doubt_of_busy_machine(&confirmations));
    if failure.is_none()
        && let Some(doubt) = doubt
    {
        out!(
            "\n{}",
            wrap::wrapped(&format!("undecided: {doubt}"), output::width())
        );
        return Ok(ExitCode::from(UNDECIDED));
    }

    let are_within_limits = confirmations.iter().all(Confirmation::is_confirmed);
    let status = exit_status(
        Task::Confirm {
            fresh: &fresh,
            are_within_limits,
        },
        &updated,
    );
    if status == UNDECIDED && records.iter().any(RunRecord::is_undecided) {
        print_killed(&records);
        return Ok(ExitCode::from(status));
    }

    output::print_failures(
        &conclude(&fresh, View::new(&limits)),
        &directory,
        args.runs.extent(),
    );
    answer::print(Ending::from_answers(&results), &updated, &folder);
    let verdict = if status == UNDECIDED {
        "undecided: a run failed, but not when repeated"
    } else if are_within_limits && failure.is_some() {
        "not confirmed: the node has failed, whatever its figures"
    } else {
        confirmation::verdict(&confirmations)
    };
    outln!("\n{verdict}");
    Ok(ExitCode::from(status))
}

/// Returns why the runs confirm nothing, if only a busy machine keeps them from doing so.
fn doubt_of_busy_machine(confirmations: &[Confirmation<'_>]) -> Option<String> {
    let mut open = confirmations
        .iter()
        .filter(|confirmation| !confirmation.is_confirmed())
        .peekable();
    (open.peek().is_some() && open.all(Confirmation::awaits_idle_machine)).then(|| {
        "the machine was too busy for these runs to count. Repeat the command when it is idle"
            .to_owned()
    })
}
