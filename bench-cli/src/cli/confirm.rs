//! `bench-cli confirm`: reruns the configurations that a sweep recommends, and checks its predictions.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bench_analysis::SweepRuns;
use bench_analysis::advice::BestConfiguration;
use bench_analysis::conclusions::Grade;
use bench_analysis::conclusions::rerun::{Rerun, RerunOutcome};
use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{Conclusions, Series, View, Warning, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::command;
use bench_data::spec::description::Build;
use bench_data::spec::{Limits, RunSpec, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::size_limits::{MAX_RUNS, count};
use bench_evidence::options::usage::{UsageError, random_seed};
use bench_evidence::output::wrap;
use bench_evidence::{errln, out, outln};
use bench_report::block::{Block, BlockPart, Ending, Step};
use bench_report::formats::markdown;
use bench_report::sentences;
use bench_report::tables::confirmation::{self, LEGEND};
use bench_sweep::campaign::confirm;
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::typed_here;
use bench_sweep::store::{Session, Snapshot};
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
use super::sweep::derived::{derived_options, ensure_separate_folder, execute_derived};
use super::sweep::read;

/// Repeat the configurations that a sweep recommends, and check its predictions
#[derive(Clone, Debug, Args)]
#[command(mut_arg("engine", |arg| arg.long_help(engine_help("the engine of the sweep"))))]
#[command(after_help = "Examples:
  bench-cli confirm results/mine --limit 3d,3e
  bench-cli confirm results/mine --limit 3d --real-time
  bench-cli confirm results/mine --max-latency 1s --runs 10

For each set of limits, confirm runs the configuration with the fewest messages and the one with the lowest latency.

Exit status: 0 if every run of the recommended configurations stays below its limits; 1 if one does not, the node has failed, or nothing is \
recommended; 2 if the flags are wrong; 4 if a run was killed undecided, or failed but not when repeated; 130 if it was interrupted.")]
pub struct ConfirmArgs {
    /// The folder of the sweep that recommends, or its CSV
    #[arg(value_name = "SWEEP")]
    csv: PathBuf,
    /// Number of runs of each configuration
    #[arg(short = 'r', long = "runs", value_name = "N", default_value_t = 5)]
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
        let name = if runs.notes().tuned.is_some() {
            "tune"
        } else {
            "sweep"
        };
        let command = CommandLine::new(name)
            .with_flags(command::folder_flag(&folder))
            .with_flags(flags);
        format!(
            "{} && {}",
            command.render(Reader::User),
            invocation::typed().render(Reader::User)
        )
    } else {
        spec.command(None).render(Reader::User)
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
    let (runs, today) = recorded.runs();
    args.engine.recall(&recorded.csv.with_file_name(""))?;

    let conclusions = conclude(&runs, View::new(&limits).with_today(&today));
    let job = Job {
        args,
        recorded: &recorded,
        limits: &limits,
        recommended: confirm::recommended(&recorded, &conclusions)?,
        directory: output_directory(args, &recorded)?,
    };

    let root = recorded.csv.with_file_name(".");
    let (_lock, stored) = Snapshot::lock(&root)?;
    // An error waits until the end, since a sweep that cannot be written can still be confirmed into another folder.
    let session = Session::begin(stored).map(|(session, _)| session);

    let spec = job.prepare(&runs)?;
    match job.measure(&spec, session)? {
        Some(measured) => job.report(&spec, &measured).map(ExitCode::from),
        None => Ok(ExitCode::from(INTERRUPTED)),
    }
}

fn output_directory(args: &ConfirmArgs, recorded: &StoredSweep) -> anyhow::Result<PathBuf> {
    let directory = match &args.out {
        Some(out) => out.clone(),
        None => recorded.csv.with_file_name(confirm::CONFIRM_FOLDER),
    };

    let itself = "the sweep that recommends, which cannot confirm itself";
    ensure_separate_folder(&recorded.csv, &directory, itself)?;
    ensure_no_member(&directory)?;
    Ok(directory)
}

/// What one `confirm` command works on.
struct Job<'a> {
    args: &'a ConfirmArgs,
    /// The sweep that recommends.
    recorded: &'a StoredSweep,
    limits: &'a [Limits],
    /// Each configuration to repeat, with the runs on which its recommendation rests.
    recommended: Vec<(BestConfiguration, Vec<&'a RunRecord>)>,
    /// The folder for the new runs.
    directory: PathBuf,
}

/// The runs that a `confirm` command has made.
struct Measured {
    /// The folder of the new runs.
    output: Snapshot,
    records: Vec<RunRecord>,
    /// Whether the node is another than that of the sweep, whose runs then say nothing about it.
    has_node_changed: bool,
}

impl Job<'_> {
    fn sweep_folder(&self) -> PathBuf {
        self.recorded.csv.with_file_name("")
    }

    /// Returns one run of each recommended configuration.
    fn configurations(&self) -> Vec<&RunSpec> {
        self.recommended
            .iter()
            .map(|(_, runs)| &runs[0].run)
            .collect()
    }

    /// Returns a sweep with the values of all recommended configurations. Fails if that sweep must not run here.
    fn prepare(&self, runs: &SweepRuns) -> anyhow::Result<SweepSpec> {
        let Job {
            args,
            recorded,
            directory,
            ..
        } = self;
        if !args.force {
            confirm::ensure_no_older_runs(recorded, directory)?;
        }

        let mut spec = confirm::sweep_of(recorded, &self.configurations())?;
        ensure_same_working_directory(&spec, &recorded.csv)?;
        ensure_typed_here(&spec, recorded.folder.build(), recorded, runs)?;

        (spec.engine, _) = args.engine.choose(Some(spec.engine), |engine| {
            Some(SweepSpec {
                engine,
                ..spec.clone()
            })
        })?;

        spec.grid.repetitions = args.repetitions;
        anyhow::ensure!(
            spec.run_count() as u64 <= MAX_RUNS,
            UsageError::new(format!(
                "the confirmation would have more than {MAX_RUNS} runs; lower --runs"
            ))
        );

        // It differs from the sweep's seed even if `random_seed` repeats itself.
        spec.seed = seed_in(&Snapshot::read(directory)?, !args.force, || {
            spec.seed ^ random_seed()
        })?;
        Ok(spec)
    }

    /// Makes the runs, and stores their failures in the sweep. Returns `None` if the user has interrupted them.
    fn measure(
        &self,
        spec: &SweepSpec,
        session: anyhow::Result<Session>,
    ) -> anyhow::Result<Option<Measured>> {
        // The grid of `spec` also has combinations of values that are not recommended.
        let configurations = self.configurations();
        let mut chosen = spec.runs()?;
        chosen.retain(|run| {
            configurations
                .iter()
                .any(|recommended| recommended.configuration() == run.configuration())
        });
        let is_part_of_grid = chosen.len() < spec.run_count();

        let output = Snapshot::read(&self.directory)?;
        let options = derived_options(
            spec,
            self.recorded.folder.intact_description().into(),
            &self.directory,
            self.args.force || confirm::is_abandoned(&output, spec),
            &self.args.runs,
            &self.args.engine,
        )?;
        let behaves_differently =
            confirm::behaves_differently(self.recorded, &output, spec, &options)?;
        let chosen = is_part_of_grid.then_some(chosen);
        let records = execute_derived(spec, chosen, &options, true, &self.args.runs)?;

        let output = output.read_again()?;
        let has_node_changed =
            behaves_differently || confirm::is_another_build(self.recorded, &output)?;
        if let Err(error) = self.save(&output, has_node_changed, session) {
            errln!(
                "warning: {} will not know of these runs: {error:#}",
                self.recorded.csv.display()
            );
        }

        let Some(records) = records else {
            return Ok(None);
        };
        Ok(Some(Measured {
            records,
            has_node_changed,
            output,
        }))
    }

    /// Adds the runs in `output` to the sweep, unless they are those of another node.
    fn save(
        &self,
        output: &Snapshot,
        has_node_changed: bool,
        session: anyhow::Result<Session>,
    ) -> anyhow::Result<()> {
        let mut stored = Snapshot::read(&self.sweep_folder())?;
        if self.recorded.spec.is_some() && !has_node_changed {
            stored = confirm::keep_failures(stored, output)?;
        }
        session?.save(stored).map(drop)
    }

    /// Prints and writes what the new runs show, and returns the exit status.
    fn report(&self, spec: &SweepSpec, measured: &Measured) -> anyhow::Result<u8> {
        let records = &measured.records;
        let reruns: Vec<Rerun<'_>> = self
            .recommended
            .iter()
            .map(|(best, earlier)| Rerun::new(best, earlier, records))
            .collect();
        let warnings = self.warnings(measured);
        print_table(&reruns, &warnings);

        // The new runs may have refuted the sweep's patch.
        let fresh = measured.output.runs_with_grid(Some(spec), records);
        let sweep = StoredSweep {
            folder: Snapshot::read(self.recorded.folder.path())?.into(),
            ..self.recorded.clone()
        };
        let (mut runs, today) = sweep.runs();
        if let Err(error) = files::rewrite_all(&sweep, &runs, &today) {
            errln!("warning: {error:#}");
        }

        let mut suspicion = None;
        let conclusions = if measured.has_node_changed {
            conclude(&fresh, View::new(self.limits)).with_foreign_limits(true)
        } else {
            let programs = self.args.engine.programs()?;
            suspicion = confirm::suspicion_of_script(&runs, spec, records, &programs);
            let folder = self.recorded.csv.with_file_name(".");
            confirm::add_fresh_runs(&mut runs, &folder, &fresh, &self.directory);
            conclude(&runs, View::new(self.limits).with_today(&today))
                .with_foreign_limits(answer_files::are_foreign(self.limits, &runs))
        };

        let failure = headline_of_failure(&conclusions);
        let mut problems = sentences::failures::in_short("these runs", Path::new(""), &fresh);
        problems.extend(failure.clone());
        problems.extend(suspicion.clone());
        self.write_markdown(&reruns, &warnings, &problems)?;

        let outcome = RerunOutcome::worst_of(&reruns);
        let doubt = match (failure, suspicion, outcome) {
            (None, Some(suspicion), _) => format!("undecided: {suspicion}"),
            (None, None, RerunOutcome::Spoiled | RerunOutcome::TooShort) => {
                confirmation::verdict(outcome).to_owned()
            }
            _ => return Ok(self.print_verdict(outcome, measured, &fresh, &conclusions)),
        };
        outln!();
        print_wrapped(&doubt);
        Ok(UNDECIDED)
    }

    fn warnings(&self, measured: &Measured) -> Vec<Warning> {
        let mut warnings = Warning::timing(&Series::group(&measured.records));
        if measured.has_node_changed {
            warnings.push(Warning::another_build());
        }
        warnings.extend(Warning::several_revisions(
            self.recorded.records.iter().chain(&measured.records),
        ));
        warnings
    }

    fn write_markdown(
        &self,
        reruns: &[Rerun<'_>],
        warnings: &[Warning],
        problems: &[String],
    ) -> anyhow::Result<()> {
        let command =
            invocation::resume(invocation::typed(), &self.directory).render(Reader::Anyone);
        let text = markdown::confirmation::markdown(reruns, warnings, problems, &command);
        artifacts::write(&self.directory, [(CONFIRMATION, text)])?;

        outln!(
            "wrote {CSV_FILE} and {CONFIRMATION} into {}",
            self.directory.display()
        );
        Ok(())
    }

    /// Prints the failures of the `fresh` runs, the result for the node that has made them, and the verdict. Returns the
    /// exit status.
    fn print_verdict(
        &self,
        outcome: RerunOutcome,
        measured: &Measured,
        fresh: &SweepRuns,
        conclusions: &Conclusions<'_>,
    ) -> u8 {
        let are_within_limits = outcome == RerunOutcome::Confirmed;
        let task = Task::Confirm {
            fresh,
            are_within_limits,
        };
        let status = exit_status(task, conclusions);
        if status == UNDECIDED && fresh.grid().iter().any(RunRecord::is_undecided) {
            print_killed(fresh.grid());
            return status;
        }

        output::print_failures(
            &conclude(fresh, View::new(self.limits)),
            &self.directory,
            self.args.runs.extent(),
        );
        let ending = Ending::from_answers(&conclusions.answers());
        if measured.has_node_changed {
            answer::print(without_advice(ending), conclusions, &self.directory);
        } else {
            answer::print(ending, conclusions, &self.sweep_folder());
        }

        let verdict = if status == UNDECIDED {
            "undecided: a run failed, but not when repeated"
        } else if are_within_limits && headline_of_failure(conclusions).is_some() {
            "not confirmed: the node has failed, whatever its figures"
        } else {
            confirmation::verdict(outcome)
        };
        outln!("\n{verdict}");
        status
    }
}

fn print_table(reruns: &[Rerun<'_>], warnings: &[Warning]) {
    let table = confirmation::sheet(reruns).text(0, output::width());
    outln!("{table}\n");

    print_wrapped(LEGEND);
    for warning in warnings {
        print_wrapped(&format!("warning: {warning}"));
    }
}

fn print_wrapped(text: &str) {
    out!("{}", wrap::wrapped(text, output::width()));
}

/// Returns the headline of the first challenge that the node has failed.
fn headline_of_failure(conclusions: &Conclusions<'_>) -> Option<String> {
    conclusions
        .answers()
        .iter()
        .find(|result| result.outcome.grade() == Grade::Failed)
        .map(|result| Block::new(result).headline())
}

/// Keeps the figures and the causes. Advice would treat the confirmation's folder as a sweep to extend.
fn without_advice(mut ending: Ending) -> Ending {
    for block in &mut ending.blocks {
        block.parts.retain(|part| {
            matches!(
                part,
                BlockPart::Figures(_) | BlockPart::Cause(_) | BlockPart::Step(Step::Replay(_))
            )
        });
    }
    ending
}
