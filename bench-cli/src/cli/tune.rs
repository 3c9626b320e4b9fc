//! `bench-cli tune`: searches for the best configuration that meets the limits, and confirms it with fresh
//! runs.

use bench_report::answer;
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::conclusions::Candidate;
use bench_sweep::campaign::answer::Question;
use bench_sweep::campaign::sweep::Watch;
use bench_sweep::supervise::stop::Stop;
use bench_test::options::shell;
use std::io::IsTerminal as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use bench_harness::plural::count;
use bench_report::advice;
use bench_report::advice::Described;
use bench_sweep::analysis::advice::{Assessed, PROOF};

use bench_sweep::analysis::{Advice, Metric, Series, Warning};
use bench_sweep::campaign::sweep::{CSV_FILE, Existing, KeptNode, Options, StoredSweep};
use bench_sweep::campaign::tune;
use bench_sweep::campaign::tune::{
    Budget, Edge, Ending, Recommendation, Scenario, Searches, TuneResult, TuneSpec,
};
use bench_sweep::engine::Backend;
use bench_sweep::record::RunRecord;
use bench_sweep::spec::file::SpecFile;
use bench_sweep::spec::parameter::{BATCH_TIMEOUT, STRATEGY};
use bench_sweep::spec::{Limits, Node, Parameter, RunSpec, SweepSpec};
use bench_test::flags::settings_args;
use bench_test::flags::settings_args::SettingsArgs;
use bench_test::flags::shared::BuildArgs;
use bench_test::options::durations::DefaultUnit;
use bench_test::options::engine::{ClockKind, EngineKind};
use bench_test::options::list::Choice;
use bench_test::options::usage;
use bench_test::options::usage::UsageError;
use bench_test::options::value_list::ValueList;
use bench_test::output::wrap;
use bench_test::{errln, out, outln};
use clap::Args;

use super::flags::description::{DescriptionArgs, Request, Resumed, strategies_help, timeouts_help};
use super::flags::display::{Extent, FormatArgs, PlotsArgs};
use super::flags::limits::LimitArgs;
use super::flags::runs::{OutputDirArgs, RunArgs};
use super::flags::{description, limits};
use super::output;
use super::output::Reports;
use super::output::invocation::Commands;
use super::output::progress::{Screen, rounded};
use super::output::{artifacts, invocation};
use super::signals::{INTERRUPTED, STOPPING};
use super::usage::one_of;

/// Find the best configuration within limits, and confirm it
#[derive(Clone, Debug, Args)]
#[command(mut_args(settings_args::with_lists))]
#[command(mut_arg("limit", |arg| arg.long_help(limit_help())))]
#[command(mut_arg("batch_timeout", |arg| arg.long_help(timeouts_help("up to the longest that the limits allow"))))]
#[command(mut_arg("strategy", |arg| arg.long_help(strategies_help(STRATEGIES))))]
#[command(mut_arg("spec", |arg| arg.help(SPEC_HELP).long_help(SPEC_HELP).hide_short_help(false)))]
#[command(mut_arg("sample", |arg| arg.hide(true)))]
#[command(mut_arg("jobs", |arg| arg.hide_short_help(true)))]
#[command(mut_arg("repetitions", |arg| arg.help(repetitions_help()).hide_short_help(true)))]
#[command(mut_arg("seed", |arg| arg.help(description::SEED_HELP)))]
#[command(after_help = "Examples:
  bench-cli tune --source . --challenge 3e
  bench-cli tune --bin ./gossip --param fanout=1..=5 --node-args '{fanout}'")]
#[command(after_long_help = "Examples:
  bench-cli tune --source . --challenge 3e
  bench-cli tune
  bench-cli tune --limit 3d --strategy tree,hub --topology grid,line,tree4
  bench-cli tune --max-msgs-per-op 2 --max-latency 500ms --minimize max
  bench-cli tune --spec results/mine --name best
  bench-cli tune --limit 3e --engine maelstrom --node-count 9
  bench-cli tune --bin ./my-node --node-args '--wait {batch_timeout_ms}'
  bench-cli tune --for 10m --bin ./gossip --param k=1..=5 \\
      --param period=50ms,500ms --node-args '{k} {period_ms}'

A configuration has one value for each parameter. tune chooses among the listed values. Of numbers and durations, it \
also tries values between them. Settings other than the topology are not chosen: each combination of them gets its own \
search and answer.

First, it runs a coarse grid once. It drops configurations that miss a limit or are significantly worse than the best, \
repeats the others, and tries values around the best. The search ends with one configuration that meets the limits with \
room to spare. Then fresh runs on the engine of --engine check it. Their folders are check-1, check-2 \
and so on.

The search itself runs the bundled node in simulated time, unless it has --node-args or --node-env. It runs your own \
node on the engine of --engine, too. Such runs are slow, so it then repeats only the best configuration, and needs about \
15 runs for one parameter. With --source, the values in your code are measured too, and stay unless others are better.

Exit status: 0 if fresh runs confirm a configuration for all settings; 1 if not, or if a run cannot be executed; 2 if the flags \
are wrong; 4 if none is confirmed and a simulated run was killed; 130 if it was interrupted.")]
pub struct TuneArgs {
    /// Minimize msgs, median or max
    ///
    /// These are msgs/op, the median latency and the max latency.
    #[arg(long, alias = "prefer", value_name = "WHAT", value_parser = one_of(&MINIMIZE), default_value = "msgs")]
    #[arg(hide_possible_values = true)]
    minimize: Metric,
    /// How long to search, such as 30m
    ///
    /// It includes the runs that check the answer. [default: no limit]
    #[arg(long = "for", value_name = "TIME", conflicts_with = "budget")]
    #[arg(value_parser = |text: &str| settings_args::positive(text, DefaultUnit::Seconds))]
    time: Option<Duration>,
    /// Most runs of the search and its checks together [default: no limit]
    // This also takes a time, as it did before there was `--for`.
    #[arg(long, value_name = "N", hide_short_help = true)]
    budget: Option<Budget>,
    /// Print what would run, and run nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    description: DescriptionArgs,
    #[command(flatten)]
    runs: RunArgs,
    #[command(flatten)]
    build: BuildArgs,
    #[command(flatten)]
    place: OutputDirArgs,
    /// Replace an earlier search in the same folder
    ///
    /// Without it, the search is resumed.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    formats: FormatArgs,
    #[command(flatten)]
    plots: PlotsArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// The challenge whose limits apply by default.
const DEFAULT_LIMIT: &str = "3e";
/// The help of `--limit`.
fn limit_help() -> String {
    format!("{} [default: that of --challenge or --spec, else {DEFAULT_LIMIT}]", limits::challenges())
}

/// The help of `--spec`.
const SPEC_HELP: &str = "A sweep to start from, with its runs: its folder or sweep.toml";

/// The strategies that are searched by default.
const STRATEGIES: &str = "hub,direct";

/// The help of `--runs`.
fn repetitions_help() -> String {
    let [simulated, real] = [EngineKind::Simulated, EngineKind::Embedded].map(tune::check_runs);
    format!(
        "Number of fresh runs that check the answer [default: that of --spec, else {simulated} of the bundled node in \
         simulated time, else {real}]"
    )
}

/// The values of `--minimize`.
const MINIMIZE: [(&str, Metric); 6] = [
    ("msgs/op", Metric::MsgsPerOp),
    ("msgs", Metric::MsgsPerOp),
    ("median", Metric::P50),
    ("max", Metric::Max),
    ("messages", Metric::MsgsPerOp),
    ("latency", Metric::Max),
];

/// These keep the output on a terminal within 30 rows.
const MAX_WARNING_ROWS: usize = 2;
const MAX_ADVICE_ROWS: usize = 6;

/// Searches for the best configuration, and prints it. Exits with 1 if none is confirmed.
pub fn run(args: &TuneArgs) -> anyhow::Result<ExitCode> {
    let directory = args.place.directory("tune")?;
    description::build(
        &args.description.build_in_place(&args.build),
        args.dry_run,
        args.runs.verbosity.quiet,
    )?;
    let existing = if args.force { Existing::Replace } else { Existing::Resume };
    let (spec, node) = args.spec(&directory, existing)?;
    let commands = Commands::new(std::env::args_os(), &directory);
    artifacts::ensure_no_foreign_files(&directory)?;
    let options = args.runs.options(&directory, existing, &args.description.engine, node, STOPPING)?;
    let given = args.given_sweep(&directory)?;
    if args.dry_run {
        if let Some(given) = &given {
            outln!(
                "reuse: the runs of {} that have these settings and this build of the node",
                given.csv.display()
            );
        }
        for scenario in spec.scenarios() {
            print_heading(&scenario);
            print_outlook(&scenario.spec, &options)?;
        }
        outln!("nothing was done");
        return Ok(ExitCode::SUCCESS);
    }
    if !args.force && directory.join(CSV_FILE).exists() && !directory.join("check-1").exists() {
        let folder = bench_test::options::shell::path(&directory);
        errln!(
            "warning: tune adds its runs to those in {folder}; to keep a baseline as it is, use --spec {folder} and another --name"
        );
    }
    let mut screen = Screen::new(args.runs.detail()).in_rounds();
    if has_unknown_speed(&spec.sweep) {
        screen.await_measurement();
    }
    let searches =
        tune::run_each(&spec, given.as_ref(), &options, &mut Watch::new(&spec.sweep, &options, &mut screen))?;
    let Searches { found, searched } = &searches;
    if !searched.stopped {
        let question = Question { grid: searched, limits: &[spec.limits], options: &options };
        question.store_patches()?;
        question.adopt(&searches, &mut screen)?;
    }
    drop(screen);
    if args.force && given.is_some() {
        // `screen` was not notified that `--force` replaced the earlier search, so remove the stale reports
        // here.
        artifacts::remove(&directory)?;
    }
    if options.stop.current() != Stop::No {
        errln!("interrupted; finished runs are saved; to resume:\n  {}", commands.resume);
        return Ok(ExitCode::from(INTERRUPTED));
    }
    super::signals::mark_runs_finished();
    let reports = Reports {
        directory: &directory,
        extent: Extent::Files,
        limits: &args.limits,
        formats: &args.formats,
        plots: args.plots.plots(),
    };
    reports.conclude(searched, |conclusions, write| {
        write()?.print(Extent::Files);
        output::print_size(&searched.records, &options);
        for (scenario, found) in found {
            print_heading(scenario);
            if scenario.flags.is_empty() {
                outln!();
            }
            print_tally(found, given.as_ref());
            print_answer(found, &scenario.spec, conclusions, &directory, args.runs.extent());
        }
        Ok(())
    })?;
    if found.iter().all(|(_, found)| found.recommended.is_some()) {
        return Ok(ExitCode::SUCCESS);
    }
    let undecided = searched.records.iter().filter(|record| record.is_undecided()).count();
    Ok(if undecided > 0 { super::sweep::undecided_status(undecided) } else { ExitCode::FAILURE })
}

/// Returns whether the duration of a run depends on the speed of the node program, as in simulated time.
fn has_unknown_speed(sweep: &SweepSpec) -> bool {
    sweep.backend() == Backend::Runner(ClockKind::Simulated)
}

impl TuneArgs {
    /// Reads the sweep of `--spec`, unless it has no runs or is the search's own folder.
    fn given_sweep(&self, directory: &Path) -> anyhow::Result<Option<StoredSweep>> {
        let is_other = |folder: &Path| folder.canonicalize().ok() != directory.canonicalize().ok();
        let folder = self
            .description
            .spec_folder()
            .filter(|folder| folder.join(CSV_FILE).exists() && is_other(folder));
        folder.map(|folder| StoredSweep::read(&folder)).transpose()
    }

    fn spec(&self, directory: &Path, existing: Existing) -> anyhow::Result<(TuneSpec, KeptNode)> {
        let mut resumed = Resumed::read(&[directory], existing)?;
        // A search has one set of limits, so it cannot keep several of a sweep in its folder.
        if let Some(stored) = resumed.description.as_mut().filter(|stored| stored.file.limits.len() > 1) {
            stored.file.limits.clear();
        }
        let Request { mut description, node, engine_reason, rebuild } = self.description.request(
            &self.settings,
            &self.limits,
            &self.build,
            resumed,
            self.runs.mode(self.dry_run),
        )?;
        let file = &mut description.file;
        let limits: Limits = match file.limits.as_slice() {
            [] => DEFAULT_LIMIT.parse().map_err(anyhow::Error::msg)?,
            [only] => *only,
            _ => bail!(UsageError::new(
                "tune takes the limits of one challenge, or your own; tune once for each"
            )),
        };
        // Ignore a repetition count of 1 from the spec: one run per configuration is enough to start the
        // search, but not to confirm its result.
        file.repetitions = self.description.repetitions.or(file.repetitions.filter(|&runs| runs > 1));
        if let Some(engine) = file.engine {
            // A user's node runs as separate processes even in simulated time, which is slower. It therefore
            // gets the smaller number of confirmation runs that real time uses.
            let engine = if file.node.bin.is_some() { EngineKind::Embedded } else { engine };
            file.repetitions.get_or_insert(tune::check_runs(engine));
        }
        if file.sample.take().is_some() {
            bail!(UsageError::new("tune itself chooses which configurations to measure; leave --sample out"));
        }
        add_default_search_space(file, &limits);
        let mut sweep = self.description.complete(&description, usage::random_seed())?;
        description::build(&rebuild, self.dry_run, false)?;
        self.description.engine.probe_node(&mut sweep, &node, engine_reason, self.dry_run)?;
        if sweep.grid.repetitions < 2 {
            bail!(UsageError::new("--runs 1 is not enough for a check; give at least 2"));
        }
        let budget = self.time.map(Budget::Time).or(self.budget);
        Ok((TuneSpec { sweep, limits, minimize: self.minimize, budget }, node))
    }
}

/// Adds the default search space: the bundled node's strategies, and batch timeouts if the node has one.
fn add_default_search_space(file: &mut SpecFile, limits: &Limits) {
    let is_bundled = file.node.bin.is_none();
    if file.has_default_timeouts() {
        let timeouts = file.parameters.entry(BATCH_TIMEOUT.to_owned());
        timeouts.or_insert_with(|| ValueList(timeouts_within(limits, is_bundled)));
    }
    if is_bundled {
        file.parameters.entry(STRATEGY.to_owned()).or_insert_with(|| ValueList(STRATEGIES.to_owned()));
    }
}

/// Returns a comma-separated list of batch timeouts to try, in milliseconds. Each is double the previous one,
/// except the last, which is just below the longest timeout that can meet the limits.
///
/// Only the bundled node gets a timeout of 0, since another program might busy-loop.
fn timeouts_within(limits: &Limits, is_bundled: bool) -> String {
    const DOUBLING: [u64; 11] = [25, 50, 100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600];
    let longest = limits.timeout_bound_ms().map_or(1600, |bound| bound - bound.div_ceil(32));
    // It may end up in the user's source.
    let longest = if is_bundled || longest < 100 { longest } else { longest / 10 * 10 };
    let zero = is_bundled.then_some(0);
    let doubling = DOUBLING.into_iter().filter(|&ms| ms < longest);
    let all: Vec<String> =
        zero.into_iter().chain(doubling).chain([longest]).map(|ms| ms.to_string()).collect();
    all.join(",")
}

/// Prints the plan of the search, for `--dry-run`.
fn print_outlook(spec: &TuneSpec, options: &Options) -> anyhow::Result<()> {
    let outlook = spec.outlook(options)?;
    let duration = match has_unknown_speed(&spec.sweep) {
        true => "the time depends on the node's speed".to_owned(),
        false => format!("about {}", rounded(outlook.duration)),
    };
    outln!(
        "search: {} of {} configurations once, {} at a time on the {} engine, {duration}",
        outlook.first,
        outlook.grid,
        outlook.jobs,
        outlook.engine
    );
    let end = match spec.budget {
        Some(Budget::Runs(runs)) => format!("up to {} with search and check", count(runs, "run")),
        Some(Budget::Time(time)) => format!("up to {} with search and check", rounded(time)),
        None => "until further runs are unlikely to confirm a better one".to_owned(),
    };
    outln!("race: repeat those that may be best, {end}");
    let fresh = count(spec.sweep.grid.repetitions as usize, "fresh run");
    outln!("check: {fresh} of the best one on the {} engine", spec.sweep.engine);
    Ok(())
}

fn print_heading(Scenario { flags, .. }: &Scenario) {
    if !flags.is_empty() {
        outln!("\nwith {flags}:");
    }
}

/// Prints a sentence, wrapped to the terminal's width.
fn print_sentence(sentence: &str) {
    out!("{}", wrap::wrapped(sentence, output::prose_width()));
}

fn sentences(warnings: &[Warning]) -> String {
    warnings
        .iter()
        .map(|warning| wrap::wrapped(&format!("warning: {warning}"), output::prose_width()))
        .collect()
}

/// Prints `text`, whose length grows with the number of series. A terminal gets about `rows` rows of it.
fn print_details(text: &str, rows: usize, extent: Extent) {
    let is_cut = extent == Extent::Brief && std::io::stdout().is_terminal();
    let shown = if is_cut { first_rows(text, rows) } else { text };
    out!("{shown}");
    if shown.len() < text.len() {
        outln!("… the rest is in report.html, or with -v");
    }
}

/// Returns the first `rows` lines of `text`, and the indented lines that finish the last one.
fn first_rows(text: &str, rows: usize) -> &str {
    let lines = text.split_inclusive('\n').enumerate();
    let kept = lines.take_while(|(row, line)| *row < rows || line.starts_with("    "));
    &text[..kept.map(|(_, line)| line.len()).sum()]
}

/// Prints how many configurations were tried, and why the search ended.
fn print_tally(found: &TuneResult, given: Option<&StoredSweep>) {
    let earlier = given.map_or(&[][..], |given| &given.records);
    let is_reused = |record: &&RunRecord| {
        earlier
            .iter()
            .any(|one| one.measured.started_at == record.measured.started_at && one.run == record.run)
    };
    let reused = found.searched.records.iter().filter(is_reused).count();
    let with = if reused == 0 { String::new() } else { format!(" and {}", count(reused, "reused run")) };
    print_sentence(&format!(
        "tried {} in {}{with}, and checked the best in {}",
        count(found.tried, "configuration"),
        count(found.searched.records.len() - reused, "run"),
        count(found.checks, "run")
    ));
    let why = match found.ending {
        Ending::Settled => "further runs are unlikely to confirm a clearly better configuration",
        Ending::Budget => {
            "the budget is used up; with a larger one, the same command may find a better configuration"
        }
        Ending::Interrupted => "it was interrupted",
    };
    outln!("ended: {why}");
}

/// Prints the best configuration, or that none meets the limits.
fn print_answer(
    found: &TuneResult,
    spec: &TuneSpec,
    conclusions: &Conclusions<'_>,
    directory: &Path,
    extent: Extent,
) {
    let series = Series::group(&found.searched.records);
    let warnings = [Warning::fallbacks(&series), Warning::of_nodes(&series)].concat();
    print_details(&sentences(&warnings), MAX_WARNING_ROWS, extent);
    let limits = spec.limits.at(found.searched.records.iter().map(RunRecord::settings));
    if let Some(recommendation) = &found.recommended {
        print_recommendation(recommendation, &series, &found.searched.spec, &spec.limits);
        outln!("  all runs: {}", directory.join(CSV_FILE).display());
        print_edge(recommendation, &found.searched.spec, spec, directory);
        // The user's node is kept away from the limits on purpose.
        if spec.sweep.node == Node::Bundled {
            print_near_miss(recommendation, &series, &found.searched.spec, spec);
        }
        let id = recommendation.sweep.first_run().ok().map(|run| run.configuration());
        for (_, decision) in conclusions.decisions() {
            if decision.recommendation().map(|best| best.run().configuration()) == id {
                output::answer::print(&answer::lines(decision, conclusions), conclusions, directory);
            }
        }
        return;
    }
    if found.checks > 0 {
        outln!("no candidate was confirmed; all runs are in {}", directory.display());
        return;
    }
    outln!("no configuration reliably meets {limits}");
    if let Some(failed) = found.searched.records.iter().find(|record| !record.is_ok()) {
        let failures = found.searched.records.iter().filter(|record| !record.is_ok()).count();
        print_sentence(&format!("{} failed; the first: {}", count(failures, "run"), failed.measured.reason));
    }
    let answers =
        advice::answers(&series, &[limits], Some(Described { spec: &found.searched.spec, folder: None }));
    let answers: String =
        answers.into_iter().map(|answer| output::format_advice(answer, None) + "\n").collect();
    print_details(&(sentences(&Warning::lateness(&series)) + &answers), MAX_ADVICE_ROWS, extent);
}

/// Prints the recommendation, its evidence, and the command that repeats it.
fn print_recommendation(
    recommendation: &Recommendation,
    series: &[Series<'_>],
    searched: &SweepSpec,
    limits: &Limits,
) {
    let Recommendation { configuration, sweep } = recommendation;
    outln!("\nrecommended: {}", describe_configuration(sweep, searched));
    let run = sweep.first_run().ok();
    let settings = || run.iter().map(|run| &run.settings);
    print_sentence(&format!("  meets {}", limits.at(settings())));
    limits.disclaimer(settings()).iter().for_each(|text| print_sentence(&format!("  this is {text}")));
    let id = run.as_ref().map(RunSpec::configuration);
    let runs = series
        .iter()
        .flat_map(|one| one.records.iter().copied())
        .filter(|one| Some(one.run.configuration()) == id);
    print_sentence(&format!(
        "  {}: {}",
        searched.engine,
        answer::medians(&Candidate { assessed: configuration.clone(), runs: runs.collect() })
    ));
    outln!("  to repeat it: {}", invocation::as_typed(&sweep.command(None), None));
    if let Some(command) = sweep.test_command(&invocation::program(), limits) {
        outln!("  to test it: {command}");
    }
}

/// Says if a recommended value is the highest or the lowest that was tried, with the command that searches beyond.
fn print_edge(recommendation: &Recommendation, searched: &SweepSpec, spec: &TuneSpec, directory: &Path) {
    for (parameter, chosen) in recommendation.sweep.grid.own_first() {
        let Some(Edge { side, beyond }) =
            Edge::find(parameter, &chosen[0], searched.grid.values(parameter), spec)
        else {
            continue;
        };
        print_sentence(&format!("the best value of {} is the {side} that was tried", parameter.words()));
        let values = match parameter {
            Parameter::User(name) => ["--param".to_owned(), format!("{name}={beyond}")],
            _ => ["--batch-timeout".to_owned(), beyond],
        };
        let folder = directory.components().as_path().display().to_string();
        let mut words = vec![
            "tune".to_owned(),
            "--spec".to_owned(),
            folder.clone(),
            "--out".to_owned(),
            format!("{folder}-more"),
        ];
        words.extend(values);
        if let Some((name, _)) =
            MINIMIZE[1..].iter().find(|(_, metric)| *metric == spec.minimize && *metric != Metric::MsgsPerOp)
        {
            words.extend(["--minimize".to_owned(), (*name).to_owned()]);
        }
        outln!("  to go on: {} {}", invocation::program(), shell::join(&words));
    }
}

/// Prints the best near miss: a configuration that beats the recommended one and met the limits in several
/// runs, but by too small a margin to be confirmed.
fn print_near_miss(
    recommendation: &Recommendation,
    series: &[Series<'_>],
    searched: &SweepSpec,
    spec: &TuneSpec,
) {
    let advice = Advice::on(series, spec.limits);
    let is_near_miss =
        |one: &&Assessed| one.runs > 1 && one.configuration() != recommendation.configuration.configuration();
    let Some(best) = advice.contender(series, spec.minimize).filter(is_near_miss) else { return };
    let runs: Vec<&RunSpec> = best.runs(series).into_iter().map(|record| &record.run).collect();
    let Some(mut sweep) = SweepSpec::like(Some(searched), &runs) else { return };
    sweep.grid.repetitions = PROOF as u32;
    print_sentence(&format!(
        "better, but too close to a limit for a verdict: {}",
        answer::medians(&Candidate { assessed: best.clone(), runs: best.runs(series) })
    ));
    outln!("  to decide it with {PROOF} runs: {}", invocation::as_typed(&sweep.command(None), None));
}

/// Formats the single configuration of `sweep`, omitting settings that did not vary in `searched`.
fn describe_configuration(sweep: &SweepSpec, searched: &SweepSpec) -> String {
    let is_searched = |(parameter, _): &&(Parameter, Vec<Choice>)| {
        !matches!(parameter, Parameter::Setting(_)) || searched.grid.values(parameter).len() > 1
    };
    let word = |(parameter, values): &(Parameter, Vec<Choice>)| match parameter {
        Parameter::User(name) => format!("{name}={}", values[0].text),
        Parameter::BatchTimeout if sweep.node != Node::Bundled => {
            format!("a batch timeout of {}", values[0].text.replace("ms", " ms"))
        }
        _ => format!("--{} {}", parameter.name().replace('_', "-"), values[0].text),
    };
    let words: Vec<String> = sweep.grid.own_first().filter(is_searched).map(word).collect();
    match &sweep.node {
        Node::Bundled => words.join(" "),
        Node::Program(_) => {
            format!("{} with {}", sweep.label.clone().unwrap_or_else(|| sweep.node.shown()), words.join(", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_are_cut_between_sentences() {
        let text = "one\n  two,\n    continued\n  three\n";
        assert_eq!((first_rows(text, 2), first_rows(text, 4)), ("one\n  two,\n    continued\n", text));
    }
}
