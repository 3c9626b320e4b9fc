//! `bench-cli import`: turns stored runs into a sweep.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{bail, ensure};
use bench_harness::plural::count;
use bench_harness::results::Plots;
use bench_harness::settings::WorkloadKind;
use bench_report::Sweep;
use bench_sweep::analysis::FitRange;
use bench_sweep::campaign::import::{self, StoredRun};
use bench_sweep::campaign::sweep::folder::{csv_of, files_in};
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep};
use bench_sweep::record::{RunRecord, typed};
use bench_sweep::spec::Parameter;
use bench_test::options::shell;
use bench_test::options::usage::UsageError;
use bench_test::output::wrap::wrapped;
use bench_test::{errln, outln};
use clap::Args;

use super::flags::display::{Extent, FormatArgs};
use super::flags::limits::LimitArgs;
use super::output::files::{Outputs, write_all};
use super::{check, output};

const DEFAULT_OUT: &str = "results/imported";

/// Turn runs that Maelstrom has stored into a sweep
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli import store --batch-timeout 50,100,200 --out results/by-hand
  bench-cli import a.edn b.edn c.edn --batch-timeout 0.1s,0.2s,1s --out abc

Exit status: 0 if the runs are imported, even failed ones; 1 if they cannot be read; 2 if the flags are wrong.")]
pub(super) struct ImportArgs {
    /// The folder of a run, a results.edn, or a store, which stands for its runs in order of time
    #[arg(value_name = "RUN", required = true)]
    runs: Vec<PathBuf>,
    /// The batch timeout of each run, in the order of the runs; without a unit, in ms [default: from the logged
    /// arguments of the node]
    #[arg(long, alias = "batch-timeouts", value_name = "LIST")]
    batch_timeout: Option<String>,
    /// The folder for the sweep, which must be new or empty
    #[arg(long, value_name = "DIR", default_value = DEFAULT_OUT)]
    out: PathBuf,
    #[command(flatten)]
    limits: LimitArgs,
}

pub(super) fn run(args: &ImportArgs) -> anyhow::Result<ExitCode> {
    let given = args.batch_timeout.as_deref().map(parse_timeouts).transpose()?;
    let runs = of_one_workload(import::find(&args.runs)?)?;
    ensure_free(&args.out, &runs)?;
    let mut records = runs.iter().map(StoredRun::record).collect::<anyhow::Result<Vec<_>>>()?;
    let specs: Vec<_> = records.iter().map(|record| &record.run).collect();
    let timeouts = match (given, import::logged_timeouts(&specs)) {
        (Some(timeouts), _) if timeouts.len() == runs.len() => timeouts,
        (None, Some((name, timeouts))) => {
            outln!("batch timeouts: from the logged {name}");
            timeouts
        }
        (given, _) => {
            let problem = given.map_or_else(
                || "the logs do not show the batch timeouts".to_owned(),
                |given| format!("--batch-timeout has {}", count(given.len(), "value")),
            );
            bail!(UsageError::new(format!(
                "{problem}; give one for each of {}, in this order:\n{}\n{} --batch-timeout {}",
                count(runs.len(), "run"),
                listing(&runs, &records),
                command(&args.runs, &args.out),
                (1..=runs.len()).map(|number| format!("T{number}")).collect::<Vec<_>>().join(",")
            )));
        }
    };
    import::set_timeouts(&mut records, &timeouts);
    outln!("{}\n", listing(&runs, &records));
    warn_of_order(&runs, &timeouts);
    import::write(&args.out, &records)?;
    let limits = args.limits.for_runs(&records, None);
    let sweep = Sweep { records: &records, spec: None, axis: None, limits: &limits };
    let conclusions = sweep.conclude(FitRange::ALL);
    output::print(&conclusions, None, &args.out, Extent::Brief);
    let outputs = Outputs::next_to(&args.out.join(CSV_FILE));
    write_all(sweep, &conclusions, &outputs, &FormatArgs::default(), Plots::Drawn)?.print(Extent::Brief);
    Ok(ExitCode::SUCCESS)
}

/// Parses a list whose order and repetitions matter, unlike those of a sweep.
fn parse_timeouts(list: &str) -> Result<Vec<Duration>, UsageError> {
    let parts = list.split(',').map(|part| Parameter::BatchTimeout.read(part));
    let parts = parts.collect::<anyhow::Result<Vec<_>>>();
    let parts = parts.map_err(|error| UsageError::new(format!("invalid --batch-timeout: {error}")))?;
    Ok(parts.iter().flatten().filter_map(|choice| choice.value.as_duration()).collect())
}

/// Keeps the runs of `broadcast` if there are others too, since a store collects those of every challenge.
fn of_one_workload(runs: Vec<StoredRun>) -> anyhow::Result<Vec<StoredRun>> {
    let workloads = runs.iter().map(|run| Ok(run.spec()?.settings.workload));
    let workloads = workloads.collect::<anyhow::Result<Vec<_>>>()?;
    let Some(other) = workloads.iter().find(|other| **other != workloads[0]) else { return Ok(runs) };
    ensure!(
        workloads.contains(&WorkloadKind::Broadcast),
        UsageError::new(format!(
            "there are runs of {} and of {other}; name those of one workload, as in store/{other}",
            workloads[0]
        ))
    );
    let kept = runs.into_iter().zip(&workloads).filter(|(_, workload)| **workload == WorkloadKind::Broadcast);
    let kept: Vec<StoredRun> = kept.map(|(run, _)| run).collect();
    errln!("left out: {} of other workloads than broadcast", count(workloads.len() - kept.len(), "run"));
    Ok(kept)
}

/// Checks that writing to `out` changes neither earlier results nor a store.
fn ensure_free(out: &Path, runs: &[StoredRun]) -> anyhow::Result<()> {
    let refusal = |why: &str| UsageError::new(format!("{} {why}; give another --out", out.display()));
    ensure!(!out.is_file() && files_in(out).is_empty(), refusal("exists already"));
    let existing = std::path::absolute(out)?.ancestors().find_map(|folder| folder.canonicalize().ok());
    let is_inside = |store: PathBuf| existing.as_ref().is_some_and(|folder| folder.starts_with(store));
    ensure!(
        !runs.iter().filter_map(StoredRun::store).any(is_inside),
        refusal("is in the store, which is only read")
    );
    Ok(())
}

/// Formats a line for each run: its path, its batch timeout if it has one, and its figures.
fn listing(runs: &[StoredRun], records: &[RunRecord]) -> String {
    let width = runs.iter().map(|run| run.path.display().to_string().chars().count()).max().unwrap_or(0);
    let line = |(run, record): (&StoredRun, &RunRecord)| {
        let timeout = record.batch_timeout_ms().map(|ms| format!("{ms:>5} ms:  ")).unwrap_or_default();
        let figures = record.metrics().filter(|_| record.is_ok()).map(check::figures);
        let figures = figures.unwrap_or_else(|| record.measured.status.to_string());
        format!("  {:width$}  {timeout}{figures}", run.path.display().to_string())
    };
    runs.iter().zip(records).map(line).collect::<Vec<_>>().join("\n")
}

/// Warns if the runs are named after the timeouts, but in another order. A shell sorts `T100` before `T25`.
fn warn_of_order(runs: &[StoredRun], timeouts: &[Duration]) {
    let given: Vec<u128> = timeouts.iter().map(Duration::as_millis).collect();
    let named = |run: &StoredRun| {
        let name = run.path.file_name()?.to_str()?;
        name.split(|c: char| !c.is_ascii_digit())
            .filter_map(|part| part.parse().ok())
            .find(|ms| given.contains(ms))
    };
    let Some(named) = runs.iter().map(named).collect::<Option<Vec<u128>>>() else { return };
    if named != given && given.iter().all(|ms| named.contains(ms)) {
        let list = named.iter().map(u128::to_string).collect::<Vec<_>>().join(",");
        errln!("warning: the names of the runs suggest another order: --batch-timeout {list}");
    }
}

fn command(runs: &[PathBuf], out: &Path) -> String {
    let runs: Vec<String> = runs.iter().map(|run| run.display().to_string()).collect();
    format!("bench-cli import {} --out {}", shell::join(&runs), shell::path(out))
}

/// Reads `path` if it is a typed table, and says how. Returns `None` if it may be a sweep.
///
/// # Errors
/// If it holds stored runs, with the command that imports them; or if the table is incomplete.
pub(super) fn read_table(path: &Path) -> anyhow::Result<Option<StoredSweep>> {
    let csv = csv_of(path);
    let may_be_runs = path.is_dir() && !csv.exists() || path.extension().is_some_and(|it| it == "edn");
    ensure!(
        !may_be_runs || StoredRun::all_in(path).is_empty(),
        "{} has no {CSV_FILE}, but stored runs; to make a sweep of them: {}",
        path.display(),
        command(&[path.to_owned()], Path::new(DEFAULT_OUT))
    );
    let Some(typed::TypedTable { records, notes }) = typed::read(&csv)? else { return Ok(None) };
    for note in notes {
        errln!("{}", wrapped(&format!("{}: {note}", csv.display()), output::prose_width()).trim_end());
    }
    Ok(Some(StoredSweep { csv, records, spec: None, torn_line: None, unread_latencies: 0 }))
}
