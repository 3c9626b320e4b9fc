//! The speed of `sweep`, `test` and `soak` with node processes in simulated time, next to real time.
//!
//! With `BASELINE=path/to/bench-cli`, the two builds alternate, and each row has their ratio. Rows are medians.
//! `NODE=path` replaces the example node in Go; it must read `BATCH_TIMEOUT_MS`.

use std::error::Error;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const SOAK_RUNS: u32 = 40;

struct Sample {
    seconds: f64,
    /// bench-cli's own part of the processor time that it and its nodes used. Needs `/proc`.
    own_share: f64,
}

fn main() -> Result<()> {
    let baseline = std::env::var_os("BASELINE").filter(|path| !path.is_empty());
    let current = OsStr::new(env!("CARGO_BIN_EXE_bench-cli"));
    let programs: Vec<&OsStr> = [current].into_iter().chain(baseline.as_deref()).collect();
    let rounds = std::env::var("ROUNDS").map_or(Ok(3), |text| text.parse())?;
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/nodes");
    let folder = tempfile::tempdir()?;
    let go = go_node(&examples, folder.path())?;
    let python = examples.join("batching.py");

    println!(
        "{:44} {:>10} {:>10} {:>6}",
        "", "this build", "baseline", "ratio"
    );
    let tests = measure(&programs, rounds, "test --challenge 3e --seed 1", &go)?;
    print_row("test of 3e, Go: s", &tests, |sample| sample.seconds);
    print_row("  our share of the processor time: %", &tests, |sample| {
        100.0 * sample.own_share
    });
    let real = measure(
        &programs[..1],
        1,
        "test --challenge 3e --seed 1 --real-time",
        &go,
    )?;
    print_row("  the same in real time: s", &real, |sample| sample.seconds);
    let sweeps = measure(
        &programs,
        rounds,
        "sweep --challenge 3e --seed 1 --out sweep",
        &go,
    )?;
    print_row("default sweep of 3e, Go: s", &sweeps, |sample| {
        sample.seconds
    });
    for (language, node) in [("Go", &go), ("Python", &python)] {
        let soaks = measure(
            &programs,
            rounds,
            &format!("soak -w broadcast --nemesis none --runs {SOAK_RUNS}"),
            node,
        )?;
        print_row(
            &format!("soak, {language}: runs per second"),
            &soaks,
            |sample| f64::from(SOAK_RUNS) / sample.seconds,
        );
    }
    Ok(())
}

fn go_node(examples: &Path, folder: &Path) -> Result<PathBuf> {
    if let Some(node) = std::env::var_os("NODE").filter(|path| !path.is_empty()) {
        return Ok(std::fs::canonicalize(node)?);
    }
    let node = folder.join("node");
    let mut build = Command::new("go");
    let status = build
        .arg("build")
        .arg("-o")
        .arg(&node)
        .arg(examples.join("broadcast.go"))
        .status();
    match status {
        Ok(status) if status.success() => Ok(node),
        _ => Err("cannot build the example node; install Go, or name a node with NODE=path".into()),
    }
}

/// Returns the samples of each program, which take turns because a machine's speed drifts.
fn measure(
    programs: &[&OsStr],
    rounds: usize,
    arguments: &str,
    node: &Path,
) -> Result<Vec<Vec<Sample>>> {
    let mut samples: Vec<Vec<Sample>> = programs.iter().map(|_| Vec::new()).collect();
    for _ in 0..rounds {
        for (program, samples) in programs.iter().zip(&mut samples) {
            samples.push(sample(
                Command::new(program)
                    .args(arguments.split(' '))
                    .arg("--bin")
                    .arg(node),
            )?);
        }
    }
    Ok(samples)
}

fn sample(command: &mut Command) -> Result<Sample> {
    let folder = tempfile::tempdir()?;
    let started = Instant::now();
    let mut child = command
        .current_dir(&folder)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    // Leave the zombie, whose times /proc still shows.
    waitid(
        WaitId::Pid(Pid::from_child(&child)),
        WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
    )?;
    let seconds = started.elapsed().as_secs_f64();
    let own_share = own_share(child.id()).unwrap_or(f64::NAN);
    let status = child.wait()?;
    if status.success() {
        Ok(Sample { seconds, own_share })
    } else {
        Err(format!("{command:?}: {status}").into())
    }
}

/// Reads `utime`, `stime`, `cutime` and `cstime`; see proc_pid_stat(5).
fn own_share(pid: u32) -> Option<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(4);
    let ticks: Vec<f64> = fields
        .map(|field| field.parse().ok())
        .collect::<Option<_>>()?;
    Some((ticks[0] + ticks[1]) / ticks.iter().sum::<f64>())
}

fn print_row(name: &str, samples: &[Vec<Sample>], value: impl Fn(&Sample) -> f64) {
    let median = |samples: &Vec<Sample>| {
        let mut values: Vec<f64> = samples.iter().map(&value).collect();
        values.sort_by(f64::total_cmp);
        values[values.len() / 2]
    };
    match samples.iter().map(median).collect::<Vec<_>>()[..] {
        [current, baseline] => {
            println!(
                "{name:44} {current:10.2} {baseline:10.2} {:6.2}",
                current / baseline
            )
        }
        ref others => println!("{name:44} {:10.2}", others[0]),
    }
}
