//! The cost of simulated runs: instructions and wall time per run, and the wall time of whole sweeps.
//!
//! Every measurement runs bench-cli as a process. With `BASELINE=path/to/bench-cli`, each row also has the
//! value of that build and the ratio. The two builds alternate, because the speed of a machine drifts over
//! minutes. Rows show medians.
//!
//! **Instructions** and **first run** are the difference between a process that simulates the challenge and
//! one that simulates almost nothing, which cancels start-up and output. A first run has cold caches and gets
//! all its memory from the kernel. **Sweeps** are timed as whole processes, plots included.

use std::error::Error;
use std::ffi::OsStr;
use std::io;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use node::StrategyKind;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Flags of `simulate` for a run with hardly any work.
const ALMOST_NO_RUN: [&str; 4] = ["--node-count=1", "--time-limit=1s", "--rate=10", "--seed=1"];
/// The number of seeds for counting instructions, and for measuring wall time.
const COUNTED_SEEDS: u64 = 3;
const TIMED_SEEDS: u64 = 40;
const REPETITIONS: u64 = 3;

fn main() -> Result<()> {
    let baseline = std::env::var_os("BASELINE").filter(|path| !path.is_empty());
    let current = OsStr::new(env!("CARGO_BIN_EXE_bench-cli"));
    let programs: Vec<&OsStr> = [current].into_iter().chain(baseline.as_deref()).collect();
    println!(
        "{:45} {:>10} {:>10} {:>6}",
        "25 nodes, 100 op/s, 20 s", "this build", "baseline", "ratio"
    );
    for strategy in StrategyKind::ALL {
        let Some(counts) = instructions(&programs, strategy)? else {
            println!("valgrind is not installed: instructions are not counted");
            break;
        };
        print_row(
            &format!("{}, 200 ms: million instructions", strategy.name()),
            &counts,
        );
    }
    for strategy in StrategyKind::ALL {
        let name = format!("{}, 200 ms: ms, a first run", strategy.name());
        print_row(&name, &first_run_times(&programs, strategy)?);
    }
    for strategy in StrategyKind::ALL.map(StrategyKind::name) {
        let flags = [
            "--strategy",
            strategy,
            "--batch-timeout=200",
            "--runs=400",
            "--jobs=1",
        ];
        print_row(
            &format!("{strategy}, sweep of 400 runs, one job: s"),
            &sweep_times(&programs, &flags)?,
        );
    }
    let mixed = [
        "--strategy=hub,tree,direct",
        "--batch-timeout=0..=1800:200",
        "--runs=100",
    ];
    print_row(
        "sweep of 3,000 runs, all strategies: s",
        &sweep_times(&programs, &mixed)?,
    );
    Ok(())
}

/// Prints this build's value, followed by the baseline's value and the ratio if there is a baseline.
fn print_row(name: &str, figures: &[f64]) {
    print!("{name:45} {:10.2}", figures[0]);
    if let [current, baseline] = figures {
        print!(" {baseline:10.2} {:6.3}", current / baseline);
    }
    println!();
}

/// Measures each program `rounds` times, alternating between them, and returns the median of each.
fn medians(
    programs: &[&OsStr],
    rounds: impl IntoIterator<Item = u64>,
    mut measure: impl FnMut(&OsStr, u64) -> Result<f64>,
) -> Result<Vec<f64>> {
    let mut samples = vec![Vec::new(); programs.len()];
    for round in rounds {
        for (program, samples) in programs.iter().zip(&mut samples) {
            samples.push(measure(program, round)?);
        }
    }
    for samples in &mut samples {
        samples.sort_by(f64::total_cmp);
    }
    Ok(samples
        .iter()
        .map(|samples| samples[samples.len() / 2])
        .collect())
}

/// Returns the flags of `simulate` for a run with the settings of challenge 3d.
fn challenge(strategy: StrategyKind, seed: u64) -> [String; 3] {
    [
        format!("--strategy={}", strategy.name()),
        "--batch-timeout=200ms".to_owned(),
        format!("--seed={seed}"),
    ]
}

/// Measures millions of instructions per run. Returns `None` without valgrind.
fn instructions(programs: &[&OsStr], strategy: StrategyKind) -> Result<Option<Vec<f64>>> {
    if let Err(error) = Command::new("valgrind").arg("--version").output()
        && error.kind() == io::ErrorKind::NotFound
    {
        return Ok(None);
    }
    let figures = medians(programs, 0..COUNTED_SEEDS, |program, seed| {
        let run = count_instructions(program, &challenge(strategy, seed))?;
        Ok((run - count_instructions(program, &ALMOST_NO_RUN)?) / 1e6)
    })?;
    Ok(Some(figures))
}

/// Counts the instructions of one `simulate` process with valgrind.
fn count_instructions(program: &OsStr, flags: &[impl AsRef<OsStr>]) -> Result<f64> {
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
        .arg(program)
        .arg("simulate")
        .args(flags)
        .output()?;
    let report = String::from_utf8_lossy(&output.stderr);
    let collected = report
        .lines()
        .find_map(|line| line.split_once("Collected :"));
    let (_, number) = collected.ok_or_else(|| format!("valgrind counted nothing: {report}"))?;
    Ok(number.trim().parse()?)
}

/// Measures the first run of a process, in milliseconds.
fn first_run_times(programs: &[&OsStr], strategy: StrategyKind) -> Result<Vec<f64>> {
    let simulate = |program: &OsStr, flags: &[String]| {
        time(Command::new(program).arg("simulate").args(flags)).map(|time| time.as_secs_f64() * 1e3)
    };
    let almost_no_run = ALMOST_NO_RUN.map(str::to_owned);
    let starts = medians(programs, 0..TIMED_SEEDS, |program, _| {
        simulate(program, &almost_no_run)
    })?;
    let runs = medians(programs, 0..TIMED_SEEDS, |program, seed| {
        simulate(program, &challenge(strategy, seed))
    })?;
    Ok(runs
        .iter()
        .zip(&starts)
        .map(|(run, start)| run - start)
        .collect())
}

/// Measures whole sweeps, in seconds.
fn sweep_times(programs: &[&OsStr], flags: &[&str]) -> Result<Vec<f64>> {
    medians(programs, 0..REPETITIONS, |program, _| {
        let folder = tempfile::tempdir()?;
        let mut sweep = Command::new(program);
        sweep
            .args(["sweep", "--engine=simulated", "--seed=1", "--quiet"])
            .args(flags);
        Ok(time(sweep.arg("--out").arg(folder.path().join("sweep")))?.as_secs_f64())
    })
}

fn time(command: &mut Command) -> Result<Duration> {
    let began = Instant::now();
    let output = command.stdin(Stdio::null()).output()?;
    let took = began.elapsed();
    if !output.status.success() {
        return Err(format!(
            "{command:?} failed: {}",
            String::from_utf8_lossy(&output.stderr)
        )
        .into());
    }
    Ok(took)
}
