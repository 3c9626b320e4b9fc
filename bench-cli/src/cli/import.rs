//! `bench-cli import`: turns stored runs into a sweep.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{bail, ensure};
use bench_analysis::{SweepRuns, conclude, names};
use bench_data::record::{RunRecord, Status, Validity};
use bench_data::spec::parameter::NO_BATCH_TIMEOUT;
use bench_data::spec::{Limits, Parameter};
use bench_evidence::challenge::Challenge;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::usage::UsageError;
use bench_evidence::{errln, outln};
use bench_harness::plural::count;
use bench_harness::results::Plots;
use bench_harness::settings::WorkloadKind;
use bench_report::Sweep;
use bench_report::plot::Selection;
use bench_sweep::campaign::import::named_order;
use bench_sweep::campaign::import::{self, StoredRun};
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::store::folder::files_in;
use bench_sweep::store::versions::{Lock, Relocation};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::flags::cargo_workspace;
use super::flags::challenges;
use super::flags::display::{Extent, FormatArgs};
use super::flags::limits::LimitArgs;
use super::flags::runs::named_folder;
use super::output::files::{Outputs, write_all};
use super::output::summary::Summary;
use super::{check, output};
use crate::cli::output::invocation;

const DEFAULT_OUT: &str = "results/imported";

/// Turn Maelstrom's stored runs or saved output into a sweep
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli import 400.log 600.log 800.log --batch-timeout 400,600,800
  bench-cli import store --challenge 3e --batch-timeout 400,600,800
  bench-cli import a.edn b.edn c.edn --batch-timeout 0.3s,0.5s,1s --out abc

Runs with another program or other arguments are another series. A run that Maelstrom did not finish checking is left out. An excerpt without a verdict is drawn, but never passes.

Exit status: 0 if the runs are imported, even failed ones; 1 if none can be; 2 if the flags are wrong.")]
pub(super) struct ImportArgs {
    /// Maelstrom's saved output or an excerpt of it, a results.edn, the folder of a run, or a store, which stands for its runs in order of time
    #[arg(value_name = "RUN", required = true)]
    runs: Vec<PathBuf>,
    /// The batch timeout of each run, in the order of the runs; without a unit, in ms; or `none` [default: from the logged
    /// arguments of the node]
    #[arg(long, value_name = "LIST")]
    batch_timeout: Vec<String>,
    /// Take only the runs with the settings of a challenge, such as 3e, and hold them to its limits
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = challenges::named)]
    challenge: Vec<&'static Challenge>,
    /// Make all runs one series with this name, whatever their programs and arguments
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = NonEmptyStringValueParser::new())]
    label: Option<String>,
    /// Save the sweep in results/NAME
    #[arg(long, value_name = "NAME", conflicts_with = "out")]
    name: Option<String>,
    /// The folder for the sweep. An earlier import in it is kept as a version [default: results/imported]
    #[arg(short, long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    limits: LimitArgs,
}

impl ImportArgs {
    fn folder(&self) -> Result<PathBuf, UsageError> {
        match &self.name {
            Some(name) => named_folder(name, None),
            None => {
                let out = self.out.clone().unwrap_or_else(|| DEFAULT_OUT.into());
                cargo_workspace::ensure_no_member(&out)?;
                Ok(out)
            }
        }
    }

    fn names_folder(&self) -> bool {
        self.name.is_some() || self.out.is_some()
    }
}

pub(super) fn run(args: &ImportArgs) -> anyhow::Result<ExitCode> {
    let challenge = challenges::only(&args.challenge)?;
    let out = args.folder()?;
    let given = (!args.batch_timeout.is_empty())
        .then(|| parse_timeouts(&args.batch_timeout.join(",")))
        .transpose()?;
    let stored = of_one_workload(import::find(&args.runs)?)?;
    ensure_outside_store(&out, &stored)?;
    let _lock = Lock::take(&out)?;
    let replaces_import = ensure_free_or_import(&out, args.names_folder())?;
    let mut found = Found::read(stored, given)?;
    if let Some(challenge) = challenge {
        found.keep_challenge(challenge)?;
    }
    found.keep_verdicts()?;
    let timeouts = found.timeouts(args)?;
    let Found {
        runs, mut records, ..
    } = found;
    if !args.batch_timeout.is_empty() {
        ensure_named_order(&runs, &timeouts)?;
    }
    import::set_timeouts(&runs, &mut records, &timeouts, args.label.as_deref())?;
    outln!("{}\n", listing(&runs, &records));
    if records
        .iter()
        .any(|record| record.series() != records[0].series())
    {
        errln!(
            "note: the programs or their arguments differ, so each is a series; --label NAME makes them one"
        );
    }
    for warning in runs.iter().filter_map(StoredRun::warning) {
        errln!("warning: {warning}");
    }
    let unchecked = records
        .iter()
        .filter(|record| record.has_unknown_verdict())
        .count();
    if unchecked > 0 {
        errln!(
            "note: {} without a verdict cannot pass; include Maelstrom's last line",
            count(unchecked, "excerpt")
        );
    }
    let without_operations = runs.iter().filter(|run| run.lacks_operations()).count();
    if without_operations > 0 {
        errln!(
            "note: {} without all operations can have only Maelstrom's verdict, which may overlook lost values",
            count(without_operations, "excerpt")
        );
    }
    if replaces_import {
        let version = import::keep_as_version(&out, output::artifacts::is_own)?;
        outln!("The earlier import is now {}.\n", version.display());
    }
    import::write(&out, &mut records)?;
    let own = args.challenge.first().and_then(|it| {
        Limits::challenges()
            .iter()
            .find(|&limits| limits.challenge == Some(it.name))
            .cloned()
    });
    let limits = args.limits.over(own.as_slice(), &records);
    let sweep = Sweep {
        records: &records,
        spec: None,
        axis: None,
        limits: &limits,
    };
    let runs = SweepRuns::from_rows(&records);
    let conclusions = conclude(&runs, sweep.view(None));
    let asks_for_result = own.is_some() || !args.limits.given().is_empty();
    let summary = Summary::new(&conclusions, &out, Extent::Brief, asks_for_result);
    summary.print_tables(&Selection::whole(&conclusions), None);
    let outputs = Outputs::next_to(&out.join(CSV_FILE));
    output::answer_files::update(&conclusions, &outputs)?;
    let written = write_all(
        sweep,
        &conclusions,
        &outputs,
        &FormatArgs::default(),
        Plots::Drawn,
    )?;
    summary.print_ending(
        &Selection::whole(&conclusions),
        summary.ending(),
        Some(&written),
    );
    if let Some(offer) = offer_challenge(args, &records) {
        errln!("note: {offer}");
    }
    Ok(ExitCode::SUCCESS)
}

/// The batch timeout of each run, if it has one.
type Timeouts = Vec<Option<Duration>>;

/// The runs that are left to import.
struct Found {
    runs: Vec<StoredRun>,
    records: Vec<RunRecord>,
    /// The list of `--batch-timeout`.
    given: Option<Timeouts>,
}

impl Found {
    fn read(runs: Vec<StoredRun>, given: Option<Timeouts>) -> anyhow::Result<Found> {
        Ok(Found {
            records: runs
                .iter()
                .map(StoredRun::record)
                .collect::<Result<_, _>>()?,
            runs,
            given,
        })
    }

    /// Drops the other runs, and their timeouts if the list has one for each run.
    fn retain(&mut self, keeps: impl Fn(&RunRecord) -> bool) {
        fn filter<T>(items: &mut Vec<T>, kept: &[bool]) {
            let mut kept = kept.iter();
            items.retain(|_| kept.next() == Some(&true));
        }
        let kept: Vec<bool> = self.records.iter().map(keeps).collect();
        filter(&mut self.runs, &kept);
        filter(&mut self.records, &kept);
        self.given
            .iter_mut()
            .filter(|given| given.len() == kept.len())
            .for_each(|given| filter(given, &kept));
    }

    /// Keeps the runs with the settings of `challenge`, unless no run shows its settings.
    fn keep_challenge(&mut self, challenge: &Challenge) -> anyhow::Result<()> {
        let (all, name) = (self.records.len(), challenge.name);
        if self.records.iter().all(|record| !record.run.has_settings()) {
            return Ok(());
        }
        ensure!(
            self.records.iter().any(|record| is_of(challenge, record)),
            "no run has the settings of {name}, which are {}:\n{}",
            challenge.last_stage().flags(),
            listing(&self.runs, &self.records)
        );
        self.retain(|record| is_of(challenge, record));
        if self.records.len() < all {
            errln!(
                "left out: {} without the settings of {name}",
                count(all - self.records.len(), "run")
            );
        }
        Ok(())
    }

    /// Names and drops the runs that say nothing about their node.
    fn keep_verdicts(&mut self) -> anyhow::Result<()> {
        for (run, record) in self
            .runs
            .iter()
            .zip(&self.records)
            .filter(|(_, record)| !has_verdict(record))
        {
            let reason = || format!("{}: {}", run.path.display(), record.measured.reason);
            errln!(
                "left out, without a verdict: {}",
                run.warning().unwrap_or_else(reason)
            );
        }
        self.retain(has_verdict);
        ensure!(
            !self.runs.is_empty(),
            "no run has a verdict, so there is nothing to import"
        );
        Ok(())
    }

    /// Returns the batch timeout of each run, or else asks for them.
    fn timeouts(&self, args: &ImportArgs) -> anyhow::Result<Timeouts> {
        let Found {
            runs,
            records,
            given,
        } = self;
        let specs: Vec<_> = records.iter().map(|record| &record.run).collect();
        let of_batchers: Timeouts = specs.iter().map(|run| run.batcher).collect();
        let problem = match (given, import::logged_timeouts(&specs)) {
            (Some(timeouts), _) if timeouts.len() == runs.len() => return Ok(timeouts.clone()),
            (None, _) if of_batchers.iter().all(Option::is_some) => return Ok(of_batchers),
            (None, Some((name, timeouts))) => {
                outln!("batch timeouts: from the logged {name}");
                return Ok(timeouts.into_iter().map(Some).collect());
            }
            (Some(given), _) => format!("--batch-timeout has {}", count(given.len(), "value")),
            (None, None) => "the logs do not show the batch timeouts".to_owned(),
        };
        let problem = match runs
            .chunk_by(|a, b| a.path == b.path)
            .find(|of_file| of_file.len() > 1)
        {
            Some(of_file) => format!(
                "{} has {}, and {problem}",
                of_file[0].path.display(),
                count(of_file.len(), "result")
            ),
            None => problem,
        };
        bail!(UsageError::new(format!(
            "{problem}; give one for each of {}, in this order:\n{}\n{}{} --batch-timeout {}\nA run without a batch timeout takes `none`.{}",
            count(runs.len(), "run"),
            listing(runs, records),
            command(&args.runs, &args.folder()?),
            args.challenge
                .first()
                .map(|challenge| format!(" --challenge {}", challenge.name))
                .unwrap_or_default(),
            (1..=runs.len())
                .map(|number| format!("T{number}"))
                .collect::<Vec<_>>()
                .join(","),
            offer_challenge(args, records)
                .map(|offer| format!("\n{offer}"))
                .unwrap_or_default()
        )))
    }
}

fn has_verdict(record: &RunRecord) -> bool {
    // If Maelstrom has accepted the run, its status is unknown because a node withheld answers. That is a failure.
    record
        .metrics()
        .is_some_and(|metrics| metrics.validity == Validity::Valid)
        || !matches!(record.measured.status, Status::Unreadable | Status::Unknown)
}

/// Returns whether a run has the settings of `challenge`, in which the topology is free.
fn is_of(challenge: &Challenge, record: &RunRecord) -> bool {
    record.run.has_settings()
        && challenge
            .last_stage()
            .differences(record.settings())
            .all(|setting| setting.name == "topology")
}

/// Offers `--challenge` if only some of the runs have the settings of 3d and 3e.
fn offer_challenge(args: &ImportArgs, records: &[RunRecord]) -> Option<String> {
    if !args.challenge.is_empty() {
        return None;
    }

    let challenge = Challenge::find("3e")?;
    let own = records
        .iter()
        .filter(|record| is_of(challenge, record))
        .count();
    let runs = count(own, "run");
    (1..records.len())
        .contains(&own)
        .then(|| format!("--challenge 3e takes only the {runs} with the settings of 3d and 3e"))
}

/// Parses a list whose order and repetitions matter, unlike those of a sweep.
fn parse_timeouts(list: &str) -> Result<Timeouts, UsageError> {
    let parts = list
        .split(',')
        .map(|part| Parameter::BatchTimeout.read(part));
    let parts = parts.collect::<anyhow::Result<Vec<_>>>();
    let parts =
        parts.map_err(|error| UsageError::new(format!("invalid --batch-timeout: {error}")))?;
    let mut timeouts = Timeouts::new();
    for (text, choices) in list.split(',').zip(parts) {
        timeouts.extend(text.trim().eq_ignore_ascii_case("none").then_some(None));
        timeouts.extend(
            choices
                .iter()
                .filter_map(|choice| choice.value.as_duration())
                .map(Some),
        );
    }
    Ok(timeouts)
}

/// Keeps the runs of `broadcast` if there are others too, since a store collects those of every challenge.
fn of_one_workload(runs: Vec<StoredRun>) -> anyhow::Result<Vec<StoredRun>> {
    let workloads = runs.iter().map(|run| Ok(run.spec()?.settings.workload));
    let workloads = workloads.collect::<anyhow::Result<Vec<_>>>()?;
    let Some(other) = workloads.iter().find(|other| **other != workloads[0]) else {
        return Ok(runs);
    };
    ensure!(
        workloads.contains(&WorkloadKind::Broadcast),
        UsageError::new(format!(
            "there are runs of {} and of {other}; name those of one workload, as in store/{other}",
            workloads[0]
        ))
    );
    let kept = runs
        .into_iter()
        .zip(&workloads)
        .filter(|(_, workload)| **workload == WorkloadKind::Broadcast);
    let kept: Vec<StoredRun> = kept.map(|(run, _)| run).collect();
    errln!(
        "left out: {} of other workloads than broadcast",
        count(workloads.len() - kept.len(), "run")
    );
    Ok(kept)
}

fn folder_error(out: &Path, why: &str) -> UsageError {
    UsageError::new(format!(
        "{} {why}; give another --out or --name",
        out.display()
    ))
}

/// Checks that `out` is free, or holds an import that the user has named. Returns whether it holds one.
fn ensure_free_or_import(out: &Path, is_named: bool) -> anyhow::Result<bool> {
    Relocation::complete(out)?;
    if !out.is_file() && files_in(out).is_empty() {
        return Ok(false);
    }

    ensure!(
        import::is_import(out),
        folder_error(out, "exists already, and is no import")
    );
    ensure!(
        is_named,
        UsageError::new(format!(
            "{0} exists already; --out {0} replaces that import and keeps it as a version, or give another --out or --name",
            out.display()
        ))
    );
    Ok(true)
}

fn ensure_outside_store(out: &Path, runs: &[StoredRun]) -> anyhow::Result<()> {
    let existing = std::path::absolute(out)?
        .ancestors()
        .find_map(|folder| folder.canonicalize().ok());
    ensure!(
        !existing.is_some_and(|folder| is_in_store_of(&folder, runs)),
        folder_error(out, "is in the store, which is only read")
    );
    Ok(())
}

fn is_in_store_of(folder: &Path, runs: &[StoredRun]) -> bool {
    let mut stores = runs.iter().filter_map(StoredRun::store);
    stores.any(|store| folder.starts_with(store))
}

/// Formats the settings that all runs share, and a line for each run: its path, its batch timeout if it has one, what
/// sets it apart, and its figures.
fn listing(runs: &[StoredRun], records: &[RunRecord]) -> String {
    let width = runs
        .iter()
        .map(|run| run.path.display().to_string().chars().count())
        .max()
        .unwrap_or(0);
    let settings: Vec<Vec<String>> = records
        .iter()
        .map(|record| names::settings([record]))
        .collect();
    let is_shared = |setting: &&String| settings.iter().all(|own| own.contains(setting));
    let has_series = records
        .iter()
        .any(|record| record.series() != records[0].series());
    let shared: Vec<&str> = settings[0]
        .iter()
        .filter(is_shared)
        .map(String::as_str)
        .collect();

    let mut lines = Vec::new();
    if !shared.is_empty() {
        lines.push(format!("  all: {}", shared.join(", ")));
    }
    for ((run, record), own) in runs.iter().zip(records).zip(&settings) {
        let series = has_series.then(|| record.series());
        let differing: Vec<&str> = series
            .iter()
            .chain(own.iter().filter(|setting| !is_shared(setting)))
            .map(String::as_str)
            .collect();
        let path = run.path.display().to_string();
        lines.push(format!(
            "  {path:width$}  {}",
            listed_result(record, &differing)
        ));
    }
    lines.join("\n")
}

/// Formats the batch timeout and the figures of a run, followed by what is `differing` from the other runs.
fn listed_result(record: &RunRecord, differing: &[&str]) -> String {
    let timeout = record
        .batch_timeout_ms()
        .map(|ms| format!("{ms:>5} ms:  "))
        .unwrap_or_default();
    let figures = match record.metrics() {
        Some(metrics) if record.is_ok() => check::figures(metrics),
        _ => record.measured.status.to_string(),
    };
    if differing.is_empty() {
        format!("{timeout}{figures}")
    } else {
        format!("{timeout}{figures} ({})", differing.join(", "))
    }
}

/// Fails if the runs or their folders are named after the timeouts, but in another order. A shell sorts `T100` before `T25`.
fn ensure_named_order(runs: &[StoredRun], timeouts: &[Option<Duration>]) -> anyhow::Result<()> {
    const FLAG: &str = "--batch-timeout";
    let paths: Vec<&Path> = runs.iter().map(|run| run.path.as_path()).collect();
    let Some(named) = named_order::other_than(timeouts, &paths) else {
        return Ok(());
    };

    let list: Vec<String> = named
        .iter()
        .map(|timeout| {
            timeout.map_or(NO_BATCH_TIMEOUT.to_owned(), |timeout| {
                timeout.as_millis().to_string()
            })
        })
        .collect();
    let command = invocation::typed()
        .without(&[FLAG])
        .with(FLAG, list.join(","));
    bail!(UsageError::new(format!(
        "the runs are named after the timeouts, but {FLAG} lists those in another order. If the names are wrong, rename the runs. Otherwise:
  {}",
        command.render(Reader::User)
    )))
}

fn command(runs: &[PathBuf], out: &Path) -> String {
    let import = (runs.iter()).fold(CommandLine::new("import"), CommandLine::with_operand);
    import.with_path("--out", out).render(Reader::User)
}

/// Returns the command that imports `runs` into a folder that does not exist yet.
pub(super) fn suggested_command(runs: &[PathBuf]) -> String {
    let mut out = PathBuf::from(DEFAULT_OUT);
    let mut number = 1;
    while out.exists() {
        number += 1;
        out = format!("{DEFAULT_OUT}-{number}").into();
    }
    command(runs, &out)
}
