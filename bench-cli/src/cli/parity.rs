//! `bench-cli parity`: compares an engine's results with those of real Maelstrom or of another engine.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::ensure;
use bench_analysis::SweepRuns;
use bench_analysis::gate::{Gate, GatedSweep};
use bench_analysis::parity::Parity;
use bench_data::record::RunRecord;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::size_limits::{MAX_RUNS, count};
use bench_evidence::out;
use bench_report::formats::{data, terminal};
use bench_sweep::campaign::parity::{RecordedNodes, Reference};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::Extras;
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::csv_of;
use bench_sweep::store::gated_sweep;
use clap::Args;

use super::flags::cargo_workspace::ensure_no_member;
use super::flags::description::seed_in;
use super::flags::engine::{EngineArgs, engine_help};
use super::flags::no_effect;
use super::flags::runs::RunArgs;
use super::gate::{self, SubsetArgs};
use super::output;
use super::output::artifacts;
use super::output::artifacts::{PARITY_CSV, PARITY_TEXT};
use super::signals::INTERRUPTED;
use super::sweep::derived::{ensure_separate_folder, measure_derived};
use super::sweep::read;
use super::usage::one_of;

/// Compare an engine's results with recorded runs of real Maelstrom
#[derive(Clone, Debug, Args)]
#[command(mut_arg("engine", |arg| arg.long_help(engine_help("embedded"))))]
#[command(after_help = "Examples:
  # Sweep the tree in real time, and compare
  bench-cli parity
  bench-cli parity --engine simulated --runs 25 --reference tree
  # The same program under both runners
  bench-cli parity --bin ./article --reference article
  # Compare a sweep that was done before
  bench-cli parity --from results/mine/sweep.csv
  # Two engines, the same seeds
  bench-cli parity --recorded results/mine/sweep.csv --engine simulated
  bench-cli parity --recorded a --from b

Medians of repetitions must lie within 10 % of each other (latencies) and 3 % (msgs/op); those of \
the simulated engine, within 5 % and 2 %. Next to each ratio of medians is its 95 % \
confidence interval (Mann and Whitney).

Exit status: 0 if all medians are within these limits; 1 if one is not, a configuration newly fails or nothing could \
be compared; 2 if the flags are wrong; 4 if runs or values are missing; 130 if it was interrupted.")]
pub struct ParityArgs {
    /// The folder of a sweep to compare, or its CSV, instead of a new sweep
    #[arg(long, value_name = "SWEEP", conflicts_with_all =
        ["engine", "real_time", "maelstrom", "bin", "repetitions", "jobs", "run_timeout", "keep", "seed", "force"])]
    from: Option<PathBuf>,
    /// Another node with the protocol of the bundled node's tree, such as the tutorial's own
    ///
    /// It takes its batch timeout from BATCH_TIMEOUT_MS.
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,
    #[command(flatten)]
    engine: EngineArgs,
    /// The recorded runs to compare with: those of the tutorial's own node, in Go, of this repository's node
    /// with the same protocol (--strategy tree), or of both
    #[arg(long, value_parser = one_of(&NODES), default_value = "both")]
    reference: RecordedNodes,
    /// The folder or CSV of another sweep to compare with, instead of the recorded runs
    #[arg(long, value_name = "SWEEP", conflicts_with = "reference")]
    recorded: Option<PathBuf>,
    /// Number of runs of each configuration [default: 7; with --recorded, the same as in that sweep]
    #[arg(long = "runs", value_name = "N")]
    #[arg(value_parser = count::<u32, MAX_RUNS>)]
    repetitions: Option<u32>,
    #[command(flatten)]
    runs: RunArgs,
    /// Seed from which each run's seed is derived [default: 1; with --recorded, that sweep's seed, so that
    /// both have the same launches and operations]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Output folder for parity.txt, parity.csv and the sweep; an earlier sweep there is resumed [default:
    /// nothing is saved]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Replace an earlier sweep in the same folder instead of resuming it
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    subset: SubsetArgs,
}

/// The values of `--reference`.
const NODES: [(&str, RecordedNodes); 3] = [
    ("article", RecordedNodes::Article),
    ("tree", RecordedNodes::Tree),
    ("both", RecordedNodes::Both),
];

/// Compares a new or stored sweep with the reference. A failure has the exit status 1.
pub fn run(args: &ParityArgs) -> anyhow::Result<ExitCode> {
    if args.force && args.out.is_none() {
        no_effect::warn("--force", "without --out, since nothing is saved");
    }
    args.out.as_deref().map_or(Ok(()), ensure_no_member)?;
    let reference = match &args.recorded {
        Some(path) => Reference::of_sweep(path)?,
        None => Reference::built_in(args.reference)?,
    };
    let stored = args.from.as_deref().map(read).transpose()?;
    let records = match &stored {
        Some(stored) => Some(stored.records.clone()),
        None => args.sweep(&reference)?,
    };
    let Some(records) = records else {
        return Ok(ExitCode::from(INTERRUPTED));
    };
    let recorded = args
        .recorded
        .as_deref()
        .map(StoredSweep::rows)
        .transpose()?;
    // A new sweep is read back, so that commands can extend it.
    let measured = stored
        .map(Ok)
        .or_else(|| args.out.as_deref().map(StoredSweep::rows))
        .transpose()?;
    let recorded_runs = SweepRuns::from_rows(&reference.records);
    let measured_runs = measured
        .as_ref()
        .map_or_else(|| SweepRuns::from_rows(&records), |stored| stored.runs().0);
    let answer = bench_analysis::gate::parity(
        &gated(recorded.as_ref(), "the recorded runs", &recorded_runs),
        &gated(measured.as_ref(), "the new sweep", &measured_runs),
        args.subset.required(),
    );
    let parity = Parity::of(&reference.records, &records);
    if parity.ratios.is_empty() {
        gate::print(&answer);
    }
    ensure!(
        !parity.ratios.is_empty(),
        "there is nothing to compare: no run that passed has the strategy and the batch timeout of a run in {}",
        reference.name
    );
    let engine = records
        .first()
        .map_or("", |record| record.run.engine.name());
    let table = |width| terminal::parity::text(&parity, &reference.name, engine, &records, width);
    let verdict = gate::text(&answer);
    out!("{}", table(output::prose_width()) + &verdict);
    if let Some(out) = &args.out {
        artifacts::write(
            out,
            [
                (PARITY_TEXT, table(usize::MAX) + &verdict),
                (PARITY_CSV, data::parity::csv(&parity)?),
            ],
        )?;
    }
    Ok(if let Gate::Fail(_) = answer {
        ExitCode::FAILURE
    } else {
        gate::exit_status([&answer])
    })
}

/// Returns the sweep for the gate: `stored` if it has a folder, or else `runs` under `name`.
fn gated<'a>(stored: Option<&'a StoredSweep>, name: &str, runs: &'a SweepRuns) -> GatedSweep<'a> {
    stored.map_or_else(
        || GatedSweep::without_plan(name, runs),
        |sweep| gated_sweep(&gate::name(sweep), sweep, runs),
    )
}

impl ParityArgs {
    /// Runs the reference's configurations on the chosen engine. Returns `None` if interrupted.
    fn sweep(&self, reference: &Reference) -> anyhow::Result<Option<Vec<RunRecord>>> {
        let on_engine = |engine| reference.sweep(engine, self.bin.clone()).ok();
        let (engine, _) = self.engine.choose(Some(EngineKind::Embedded), on_engine)?;
        let mut spec = reference.sweep(engine, self.bin.clone())?;
        spec.grid.repetitions = self.repetitions.unwrap_or(spec.grid.repetitions);
        if let Some((csv, out)) = self.recorded.as_ref().zip(self.out.as_ref()) {
            let itself = "the sweep to compare with, which cannot be compared with itself";
            ensure_separate_folder(&csv_of(csv), out, itself)?;
        }
        if self.seed.is_some() && !engine.takes_seed() {
            no_effect::warn("--seed", "on Maelstrom's runs");
        }
        spec.seed = match (self.seed, &self.out) {
            (Some(seed), _) => seed,
            (None, Some(out)) => seed_in(&Snapshot::read(out)?, !self.force, || spec.seed)?,
            (None, None) => spec.seed,
        };
        measure_derived(
            &spec,
            Extras::default(),
            None,
            self.out.as_deref(),
            self.force,
            &self.runs,
            &self.engine,
        )
    }
}
