//! Runs the tests of this workspace in one pool, for `make test`, `make test-all` and `make check`.
//!
//! `cargo test` runs one test binary at a time, and each waits for its slowest test. cargo-nextest does not, but a
//! newcomer would have to install it first. As under nextest, each test gets a process of its own.

mod environment;
mod list;
mod memory;
mod pool;
mod summary;
mod tier;
mod verdict;

use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::Parser;

use self::environment::Environment;
use self::list::Suite;
use self::tier::Tier;

/// Many tests sleep, so each core gets several.
const TESTS_PER_CORE: usize = 4;

/// The names of the tests that start first, one on each line.
const SLOWEST_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/slowest.txt");

#[derive(Parser)]
struct Flags {
    /// Run only the tests whose names contain one of these words
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Run only the tests of this tier
    #[arg(long)]
    tier: Option<Tier>,
    /// Also run the examples in the documentation
    #[arg(long)]
    doc: bool,
    /// A program that starts each test of simulated time, for example as another user
    #[arg(long)]
    tracer_runner: Option<PathBuf>,
    /// Store which tests were slowest, so that they start first from now on
    #[arg(long, conflicts_with_all = ["only", "tier"])]
    record: bool,
    /// End a test that has run for this many seconds
    // The slowest tests share their core from the pool's start almost to its end.
    #[arg(long, default_value_t = 1800)]
    timeout: u64,
    /// The `cargo test` command that selects the packages and targets
    #[arg(last = true, required = true)]
    cargo_test: Vec<String>,
}

fn main() -> anyhow::Result<ExitCode> {
    let flags = Flags::parse();
    let mut suite = Suite::build(&flags.cargo_test, flags.tracer_runner.as_deref())?;
    if flags.doc {
        suite.add_documentation(&flags.cargo_test);
    }

    if !flags.only.is_empty() {
        suite
            .tests
            .retain(|test| flags.only.iter().any(|word| test.name.contains(word)));
    }
    ensure!(
        !suite.tests.is_empty(),
        "no test has {} in its name",
        flags.only.join(" or ")
    );

    let selected = suite.tests.len();
    if let Some(tier) = flags.tier {
        suite
            .tests
            .retain(|test| Tier::from_name(&test.name) == tier);
    }
    let in_other_tier = selected - suite.tests.len();

    let slowest =
        fs::read_to_string(SLOWEST_FILE).with_context(|| format!("cannot read {SLOWEST_FILE}"))?;
    suite.tests.sort_by_cached_key(|test| {
        slowest
            .lines()
            .position(|name| name == test.name)
            .unwrap_or(usize::MAX)
    });

    let environment = Environment::new()?;
    let in_memory = memory::folder();
    for test in &mut suite.tests {
        environment.apply(&mut test.command);
        test.command
            .envs(in_memory.as_ref().map(|folder| ("TMPDIR", folder.path())));
    }

    let began = Instant::now();
    let width = TESTS_PER_CORE * std::thread::available_parallelism()?.get();
    let outcomes = pool::run(suite.tests, width, Duration::from_secs(flags.timeout))?;
    print!(
        "{}",
        summary::render(&outcomes, suite.ignored, began.elapsed())
    );
    if flags.tier == Some(Tier::Quick) {
        println!("{in_other_tier} slow tests were left for `make test-all`.");
    }

    if flags.record {
        fs::write(SLOWEST_FILE, summary::slowest_names(&outcomes))?;
    }
    let has_failed = outcomes.iter().any(|outcome| outcome.verdict.is_failure());
    Ok(if has_failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}
