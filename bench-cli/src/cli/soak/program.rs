//! `bench-cli soak --bin`: searches for the run that breaks a program.

use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use bench_harness::plural::count;
use bench_harness::settings::{Faults, Latency, NodeCommand, Settings, WorkloadKind};
use bench_test::options::setting_table::SettingDef;
use bench_test::options::usage::UsageError;
use bench_test::runner::{DATA_VARIABLE, RunError, TestConfig, TestResult};
use bench_test::search::{Search, SearchResult, SearchStage, ShrunkFailure};
use bench_test::{outln, runner};
use clap::Parser;
use indicatif::{ProgressBar, ProgressStyle};

use super::SoakArgs;
use crate::cli::flags::challenges;
use crate::cli::output::invocation;
use crate::cli::signals;
use crate::cli::test::{NodeFailure, command, explained, settings_of, show_repeat, write_page};

/// How long a search takes if nothing is said.
const TIME: Duration = Duration::from_secs(300);

/// Searches, and prints the smallest run that fails.
pub(super) fn run(args: &SoakArgs, bin: &Path) -> anyhow::Result<ExitCode> {
    let search = search(args, bin)?;
    outln!("Searching runs of {} with {}.", search.settings.workload, faults(&search.settings));
    let style = ProgressStyle::with_template("runs: {pos}, {elapsed}{wide_msg}");
    let bar = ProgressBar::no_length().with_style(style.expect("the template is well-formed"));
    let started = Instant::now();
    let ended = search.run(&mut |step| match step {
        SearchStage::Search => bar.inc(1),
        SearchStage::Reduce(failing) => {
            bar.set_message(format!("; one fails, making it smaller: {}", size(failing.failure.operations)));
        }
    });
    bar.finish_and_clear();
    let SearchResult { passed, unsteady, found, signal } = ended.map_err(|error| match error {
        RunError::NotSimulated(_) => anyhow!(
            "{error}\nA search needs many runs. To try some in real time: bench-cli test --test-count 20"
        ),
        _ => error.into(),
    })?;
    if unsteady > 0 {
        outln!(
            "WARN {} failed, and passed when repeated: the node depends on more than the seed.",
            count(unsteady as usize, "run")
        );
    }
    let took = humantime::format_duration(Duration::from_secs(started.elapsed().as_secs()));
    let Some(found) = found else {
        outln!("{} passed in {took}: {}.", count(passed as usize, "run"), tried(&search));
        return Ok(signal.map_or(ExitCode::SUCCESS, |_| ExitCode::from(signals::INTERRUPTED)));
    };
    outln!(
        "Run {} failed. The smallest run found that fails in the same way, after {took}:",
        passed + unsteady + 1
    );
    outln!("{}\n", sizes(&found));
    let spec = search.spec(&found.smallest.trial, Path::new("."));
    let run = runner::execute(&spec, &mut |fallback| {
        fallback.inspect(|reason| outln!("Nodes run in real time, since {reason}\n"));
    });
    outln!("{}", problem(&run.spec, &run.result));
    if let Ok(finished) = &run.result
        && !finished.stories.is_empty()
    {
        outln!("\nMessage by message: {}", write_page(&run.spec, finished)?.display());
    }
    if let Some(name) = &args.challenge
        && let Some(latency) = slower(&found.smallest.trial.settings, &search.settings)
    {
        outln!(
            "\nChallenge {name} has {latency}, unlike this run; test --challenge {name} shows whether it fails, too."
        );
    }
    if !found.is_like_run(&run.result) {
        outln!("\nWARN This run failed twice, and then passed: the node depends on more than the seed.");
    }
    let interrupted = show_repeat(&run, &command(&run.spec, &invocation::program()));
    Ok(interrupted.map_or(ExitCode::FAILURE, |_| ExitCode::from(signals::INTERRUPTED)))
}

/// Searches for a run that breaks a node, as `bench-cli soak` does with these flags, for use in a Rust
/// project's own tests. `--seed` decides which runs there are, and `--runs` how many.
///
/// ```no_run
/// bench_cli::search_node("target/debug/my-node", "-w kafka --runs 50").unwrap();
/// ```
///
/// # Errors
/// If a run fails, cannot be executed, or the flags are wrong. The error explains the fault, and has the
/// command that repeats the smallest run that fails.
pub fn search_node(bin: impl AsRef<Path>, flags: &str) -> Result<(), NodeFailure> {
    #[derive(Parser)]
    #[command(args_override_self = true)]
    struct SearchFlags {
        #[command(flatten)]
        args: SoakArgs,
    }
    let bin = bin.as_ref();
    let words = ["soak".into(), "--bin".into(), bin.as_os_str().to_owned()].into_iter();
    let flags = SearchFlags::try_parse_from(words.chain(flags.split_whitespace().map(Into::into)));
    let flags = flags.map_err(|error| NodeFailure(error.to_string()))?;
    let search = search(&flags.args, bin).map_err(|error| NodeFailure(format!("{error:#}")))?;
    let ended = search.run(&mut |_| ()).map_err(|error| NodeFailure(error.to_string()))?;
    let Some(found) = ended.found else { return Ok(()) };
    let folder = tempfile::tempdir().map_err(|error| NodeFailure(error.to_string()))?;
    let spec = search.spec(&found.smallest.trial, folder.path());
    let run = runner::execute(&spec, &mut |_| ());
    Err(NodeFailure::of_run(&problem(&run.spec, &run.result), &run, folder))
}

/// The search that these flags ask for.
fn search(args: &SoakArgs, bin: &Path) -> anyhow::Result<Search> {
    if std::env::var_os(DATA_VARIABLE).is_some() {
        let problem =
            format!("each run gives its nodes an empty folder in {DATA_VARIABLE}; unset that variable");
        return Err(UsageError::new(problem).into());
    }
    let settings = args.settings.applied_to(expected(args)?)?;
    // Of faults, runs have some or none.
    let is_fixed = |setting: &&SettingDef| {
        args.settings.given.contains_key(setting.name)
            && !["nemesis", "loss", "duplication"].contains(&setting.name)
    };
    let fixed = SettingDef::ALL.iter().filter(is_fixed).map(|setting| setting.name).collect();
    if args.settings.given.contains_key("concurrency") {
        settings.workload.validate(&settings)?;
    }
    Ok(Search {
        node: NodeCommand { bin: bin.to_owned(), args: args.node_args.clone(), env: Vec::new() },
        settings,
        fixed,
        has_all_nodes: args.challenge.is_some(),
        seed: args.seed,
        runs: args.runs,
        time: args.time.or(Some(TIME).filter(|_| args.runs.is_none())),
        jobs: args.jobs(),
    })
}

/// What the node must stand, if no flag says more.
fn expected(args: &SoakArgs) -> anyhow::Result<Settings> {
    if let Some(name) = &args.challenge {
        let (_, runs) = challenges::by_name(name).map_err(UsageError::new)?;
        return Ok(settings_of(runs.last().copied().unwrap_or_default()));
    }
    let given = args.settings.given.get("workload").ok_or_else(challenges::nothing_to_test)?;
    let alike = match given.0.parse()? {
        WorkloadKind::GSet => WorkloadKind::Broadcast,
        WorkloadKind::PnCounter => WorkloadKind::GCounter,
        workload => workload,
    };
    let mut settings = settings_of("");
    for (_, flags) in challenges::LIST.lines().filter_map(|line| line.split_once(' ')) {
        let challenge = settings_of(flags);
        if challenge.workload == alike {
            settings.nemesis.faults =
                Faults::of(settings.nemesis.faults.kinds().chain(challenge.nemesis.faults.kinds()));
            settings.consistency_models = challenge.consistency_models;
        }
    }
    Ok(settings)
}

/// The latency of a challenge, in words, if a run has a slower network, or one where messages can overtake
/// each other.
fn slower(run: &Settings, challenge: &Settings) -> Option<String> {
    let (own, Latency { mean, distribution }) = (run.latency, challenge.latency);
    let is_slower = own.mean > mean || own.distribution != distribution && !own.mean.is_zero();
    is_slower.then(|| format!("a {distribution} latency of {} ms", mean.as_millis()))
}

/// What went wrong, in words.
fn problem(spec: &TestConfig, result: &Result<TestResult, RunError>) -> String {
    match result {
        Ok(finished) => explained(spec, finished),
        Err(error) => error.to_string(),
    }
}

/// The faults that runs may have, in words.
fn faults(settings: &Settings) -> String {
    let mut kinds: Vec<String> = settings.nemesis.faults.kinds().map(|kind| kind.name().to_owned()).collect();
    let messages = settings.message_faults;
    for (part, name) in [(messages.loss, "lost"), (messages.duplication, "repeated")] {
        if part > 0.0 {
            kinds.push(format!("{} % of messages {name}", part * 100.0));
        }
    }
    match kinds.is_empty() {
        true => "no faults; --nemesis names those that the node must stand".to_owned(),
        false => format!("these faults: {}", kinds.join(", ")),
    }
}

fn tried(search: &Search) -> String {
    format!("up to {}, with {}", count(search.settings.node_count, "node"), faults(&search.settings))
}

fn size(operations: usize) -> String {
    count(operations, "operation")
}

/// How large the smallest run is, and how large the first was.
fn sizes(found: &ShrunkFailure) -> String {
    let words = |failing: &bench_test::search::FailedTrial| {
        let nodes = count(failing.trial.settings.node_count, "node");
        // A crash ends the run before they are counted.
        if failing.failure.is_crash() {
            return format!("{nodes}, a crash");
        }
        format!("{nodes}, {}, {}", size(failing.failure.operations), count(failing.failure.faults, "fault"))
    };
    format!("{} (at first {})", words(&found.smallest), words(&found.first))
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::LatencyDistribution;
    use bench_test::options::usage::PROGRAM;
    use bench_test::search::Trial;
    use clap::{Args as _, FromArgMatches as _};

    use super::*;
    use crate::cli::test::TestArgs;

    fn searched(flags: &str) -> Search {
        let command = SoakArgs::augment_args(clap::Command::new("soak"));
        let words = ["soak", "--bin", "./my node"].into_iter().chain(flags.split(' '));
        let args = SoakArgs::from_arg_matches(&command.try_get_matches_from(words).expect("flags"));
        search(&args.expect("flags"), Path::new("./my node")).expect("a search")
    }

    #[test]
    fn the_command_of_each_trial_repeats_it() {
        for flags in [
            "-w broadcast --nemesis kill,partition --loss 0.1 -- --fast -w",
            "-w lin-kv --nemesis pause",
            "--challenge 6c --rate 50",
        ] {
            let search = searched(flags);
            for number in 0..200 {
                let trial = Trial { operations: Some(number), ..search.draw(number) };
                let words =
                    shlex::split(&command(&search.spec(&trial, Path::new(".")), PROGRAM)).expect("a command");
                let spec = TestArgs::try_parse_from(&words[1..]).expect("flags").spec().expect("a test");
                let again = Trial {
                    settings: spec.settings,
                    operations: spec.max_operations,
                    output_kill: spec.output_kill,
                    seed: spec.seed,
                };
                assert_eq!((again, spec.node), (trial, search.node.clone()), "{words:?}");
            }
        }
    }

    #[test]
    fn a_network_that_the_challenge_does_not_have_is_named() {
        let with = |ms, distribution| {
            let latency = Latency { mean: Duration::from_millis(ms), distribution };
            Settings { latency, ..Settings::default() }
        };
        let [constant, uniform] = [LatencyDistribution::Constant, LatencyDistribution::Uniform];
        let none = "a constant latency of 0 ms";
        assert_eq!(slower(&with(10, uniform), &with(0, constant)).as_deref(), Some(none));
        assert_eq!(slower(&with(0, constant), &with(100, constant)), None);
        assert!(slower(&with(10, uniform), &with(100, constant)).is_some());
    }

    #[test]
    fn nodes_must_stand_what_their_challenge_has() {
        let of = |flags: &str| searched(flags).settings;
        assert_eq!(of("-w kafka").nemesis.faults, Faults::NONE);
        assert_eq!(of("-w pn-counter").nemesis.faults, Faults::partition());
        assert_eq!(of("-w txn-rw-register").consistency_models.to_string(), "read-committed");
        assert_eq!((of("--challenge 5b").node_count, of("--challenge 5b --node-count 3").node_count), (2, 3));
        assert_eq!(of("-w g-set --nemesis none").nemesis.faults, Faults::NONE);
    }
}
