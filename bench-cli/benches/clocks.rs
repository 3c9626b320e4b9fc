//! Compares runs in simulated time with runs in real time: verdict, messages and latencies.
//!
//! `make clocks` runs each node five times by each clock, with the same seeds, and prints a table in
//! Markdown. It fails if the clocks' verdicts differ. Latencies are stable latencies where values spread
//! between nodes, and those of operations elsewhere.
//!
//! | variable | meaning |
//! |---|---|
//! | `NODES` | a file with more nodes: on each line, a program's path and its flags for `bench-cli test` |
//! | `ONLY` | run only the nodes whose names contain one of these words, separated by commas |
//! | `RUNS` | runs per node and clock, at least 5 |
//! | `JOBS` | how many runs in real time overlap, 5 by default |

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fmt, fs, thread};

use anyhow::{Context as _, ensure};
use bench_data::record::StableLatencies;
use bench_harness::edn::Value;
use bench_harness::{edn, history};

/// With five runs per clock, the ranges of equal distributions are disjoint in 2 of 252 comparisons.
const MIN_RUNS: usize = 5;

/// The least time between the starts of two runs in real time. Runs mostly sleep, but those that start
/// together compete for the processors, which spreads the phases of their nodes' timers.
const MIN_STAGGER: Duration = Duration::from_millis(500);

/// The length of a run, unless the node's own flags set it.
const DURATIONS: [[&str; 2]; 2] = [["--time-limit", "5"], ["--recovery", "6"]];

const BROADCAST: &str = "-w broadcast --node-count 5 --rate 100 --latency 100";

/// The nodes in `tests/fixtures/nodes`, with their flags and arguments.
const FIXTURES: [(&str, &str); 21] = [
    ("batching.py", BROADCAST),
    ("gossip.py", BROADCAST),
    (
        "kv_store.py",
        "-w broadcast --node-count 3 --rate 10 --latency 10",
    ),
    (
        "polls_service.py",
        "-w broadcast --node-count 1 --rate 100 --latency 10",
    ),
    (
        "kv_in_init.py",
        "-w broadcast --node-count 3 --rate 10 --latency 10",
    ),
    ("hello_first.py", "-w broadcast --node-count 1 --rate 10"),
    ("loose_json.py", "-w broadcast --node-count 1 --rate 10"),
    ("null_id.py", "-w broadcast --node-count 1 --rate 10"),
    ("stubborn.py", "-w broadcast --node-count 1 --rate 10"),
    ("node.py", "-w broadcast --node-count 2 --rate 10"),
    ("cat", "-w echo --node-count 1 --rate 10"),
    ("silent", "-w echo --node-count 1 --rate 10"),
    ("no_shebang", "-w echo --node-count 1 --rate 10"),
    ("no_interpreter", "-w echo --node-count 1 --rate 10"),
    ("carriage_return", "-w echo --node-count 1 --rate 10"),
    ("relative_path", "-w echo --node-count 1 --rate 10"),
    ("workloads/echo.py", "-w echo --node-count 3 --rate 100"),
    (
        "workloads/ids.py",
        "-w unique-ids --node-count 3 --rate 100",
    ),
    (
        "workloads/gset.py",
        "-w g-set --node-count 3 --rate 100 --latency 10",
    ),
    (
        "workloads/counter.py",
        "-w pn-counter --node-count 3 --rate 100 --latency 10 --node-args asyncio",
    ),
    (
        "workloads/relay.py",
        "-w echo --node-count 3 --rate 10 --latency 10",
    ),
];

/// A correct broadcast node in `tests/fixtures/nodes/runtimes`. Its shell commands run in that folder.
struct Runtime {
    name: &'static str,
    /// Succeeds if the runtime is installed.
    probe: &'static str,
    /// Creates the program `$OUT/node`.
    build: &'static str,
    /// About how long five nodes keep two cores busy when they start, if that exceeds [`MIN_STAGGER`].
    startup: Duration,
}

impl Runtime {
    const fn new(name: &'static str, probe: &'static str, build: &'static str) -> Runtime {
        Runtime {
            name,
            probe,
            build,
            startup: Duration::ZERO,
        }
    }

    const fn starting_in(self, seconds: u64) -> Runtime {
        Runtime {
            startup: Duration::from_secs(seconds),
            ..self
        }
    }
}

const RUNTIMES: [Runtime; 10] = [
    Runtime::new(
        "asio",
        "c++ -E -include asio.hpp -x c++ /dev/null",
        r#"c++ -O1 -pthread -o "$OUT/node" asio.cpp"#,
    ),
    Runtime::new(
        "csharp",
        "dotnet --list-sdks | grep -E '^([89]|[1-9][0-9])[.]'",
        r#"export DOTNET_CLI_TELEMETRY_OPTOUT=1
        dotnet build csharp -c Release --disable-build-servers --artifacts-path "$OUT/build" -o "$OUT"
        printf '#!/bin/sh\nexec dotnet "$(dirname "$0")/Node.dll"\n' > "$OUT/node"
        chmod +x "$OUT/node""#,
    ),
    Runtime::new("elixir", "command -v elixir", r#"cp node.exs "$OUT/node""#).starting_in(3),
    Runtime::new(
        "erlang",
        "command -v escript",
        r#"cp node.escript "$OUT/node""#,
    )
    .starting_in(2),
    Runtime::new("go", "go version", r#"go build -o "$OUT/node" node.go"#),
    Runtime::new(
        "java",
        "javac -version",
        r#"cp Node.java "$OUT"; cp java.sh "$OUT/node""#,
    )
    .starting_in(4),
    Runtime::new("nodejs", "node --version", r#"cp ring.js "$OUT/node""#),
    Runtime::new("ruby", "ruby --version", r#"cp node.rb "$OUT/node""#),
    Runtime::new(
        "smol",
        "cargo --version",
        r#"cargo build --locked --manifest-path rust/Cargo.toml --target-dir "$OUT/../rust" --bin smol
        cp "$OUT/../rust/debug/smol" "$OUT/node""#,
    ),
    Runtime::new(
        "tokio",
        "cargo --version",
        r#"cargo build --locked --manifest-path rust/Cargo.toml --target-dir "$OUT/../rust" --bin tokio
        cp "$OUT/../rust/debug/tokio" "$OUT/node""#,
    ),
];

/// A column of the table.
struct Metric {
    heading: &'static str,
    of: fn(&Measurement) -> Option<f64>,
    decimals: usize,
    /// Medians that are closer than this do not count as different.
    tolerance: f64,
}

/// Computing takes almost no simulated time, so latencies differ by a few milliseconds by design.
const METRICS: [Metric; 5] = [
    Metric {
        heading: "messages",
        of: |run| run.sent,
        decimals: 0,
        tolerance: 10.0,
    },
    Metric {
        heading: "operations",
        of: |run| run.operations,
        decimals: 0,
        tolerance: 10.0,
    },
    Metric {
        heading: "messages per operation",
        of: |run| run.messages,
        decimals: 2,
        tolerance: 0.02,
    },
    Metric {
        heading: "median latency (ms)",
        of: |run| run.median_ms,
        decimals: 1,
        tolerance: 3.0,
    },
    Metric {
        heading: "highest latency (ms)",
        of: |run| run.highest_ms,
        decimals: 0,
        tolerance: 10.0,
    },
];

struct Node {
    name: String,
    program: PathBuf,
    flags: String,
    stagger: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Clock {
    Simulated,
    Real,
}

/// The results of one run. A run that broke has no metrics.
struct Measurement {
    status: i32,
    /// Whether the run was to be simulated, but happened in real time.
    fell_back: bool,
    sent: Option<f64>,
    /// A client waits for each reply, so a node that computes in real time gets fewer operations.
    operations: Option<f64>,
    messages: Option<f64>,
    median_ms: Option<f64>,
    highest_ms: Option<f64>,
    seconds: f64,
}

/// The values of a metric in the runs by one clock.
#[derive(Clone, Copy)]
struct Distribution {
    min: f64,
    median: f64,
    max: f64,
}

impl Distribution {
    fn new(runs: &[Measurement], of: fn(&Measurement) -> Option<f64>) -> Option<Distribution> {
        let mut values: Vec<f64> = runs.iter().filter_map(of).collect();
        values.sort_by(f64::total_cmp);
        let (&min, &max) = (values.first()?, values.last()?);
        Some(Distribution {
            min,
            median: values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]),
            max,
        })
    }

    /// Checks that the ranges are disjoint, and that the medians differ by more than 5 % and `tolerance`.
    fn differs_from(self, other: Distribution, tolerance: f64) -> bool {
        let is_disjoint = self.max < other.min || other.max < self.min;
        is_disjoint
            && (self.median - other.median).abs()
                > tolerance.max(0.05 * self.median.max(other.median))
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let decimals = f.precision().unwrap_or(1);
        let [min, median, max] =
            [self.min, self.median, self.max].map(|value| format!("{value:.decimals$}"));
        if min == max {
            write!(f, "{median}")
        } else {
            write!(f, "{median} ({min}–{max})")
        }
    }
}

fn main() -> anyhow::Result<()> {
    let (runs, jobs) = (
        count_from_env("RUNS", MIN_RUNS)?,
        count_from_env("JOBS", 5)?,
    );
    ensure!(
        runs >= MIN_RUNS,
        "RUNS={runs} is too few to compare distributions; use at least {MIN_RUNS}"
    );
    let nodes = selected_nodes()?;

    let headings = METRICS.map(|metric| metric.heading).join(" | ");
    println!("| node | workload | exit status | {headings} | seconds |");
    println!("|{}", "---|".repeat(METRICS.len() + 4));
    let (mut other_verdict, mut other_metrics, mut fell_back) =
        (Vec::new(), Vec::new(), Vec::new());
    for node in &nodes {
        // One clock after the other: simulated runs use all processors, and would disturb those in real time.
        let simulated = run_all(node, Clock::Simulated, runs, 1)?;
        let real = run_all(node, Clock::Real, runs, jobs)?;
        let (row, has_other_metrics) = table_row(node, &simulated, &real);
        println!("{row}");
        other_verdict.extend((statuses(&simulated) != statuses(&real)).then_some(&*node.name));
        other_metrics.extend(has_other_metrics.then_some(&*node.name));
        fell_back.extend(
            simulated
                .iter()
                .any(|run| run.fell_back)
                .then_some(&*node.name),
        );
    }

    println!("\nEach cell: simulated / real time, as the median (range) of {runs} runs.");
    println!("Bold: the ranges are disjoint, and the medians clearly differ.\n");
    for (finding, names) in [
        ("Verdicts differ", &other_verdict),
        ("Metrics differ", &other_metrics),
        ("Fell back to real time", &fell_back),
    ] {
        let list = if names.is_empty() {
            String::new()
        } else {
            format!(" ({})", names.join(", "))
        };
        println!(
            "- {finding}: {} of {} nodes{list}.",
            names.len(),
            nodes.len()
        );
    }
    ensure!(
        other_verdict.is_empty(),
        "verdicts differ; repeat with: make clocks ONLY={}",
        other_verdict.join(",")
    );
    Ok(())
}

fn count_from_env(name: &str, default: usize) -> anyhow::Result<usize> {
    let Ok(text) = env::var(name) else {
        return Ok(default);
    };
    let count = text.parse().map(NonZeroUsize::get);
    count.with_context(|| format!("invalid {name}={text:?}; use a positive whole number"))
}

/// Lists the nodes that `ONLY` selects, and builds those that need it.
fn selected_nodes() -> anyhow::Result<Vec<Node>> {
    let only = env::var("ONLY").unwrap_or_default();
    let is_selected = |name: &str| only.split(',').any(|word| name.contains(word));
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/nodes");

    let mut nodes: Vec<Node> = FIXTURES
        .map(|(name, flags)| listed_node(fixtures.join(name), flags))
        .into();
    if let Some(list) = env::var_os("NODES").filter(|list| !list.is_empty()) {
        let text =
            fs::read_to_string(&list).with_context(|| format!("NODES={}", list.display()))?;
        let lines = text.lines().filter_map(|line| line.split_once(' '));
        nodes.extend(lines.map(|(program, flags)| listed_node(program.into(), flags)));
    }
    nodes.retain(|node| is_selected(&node.name));
    for runtime in RUNTIMES.iter().filter(|runtime| is_selected(runtime.name)) {
        match build(runtime, &fixtures.join("runtimes"))? {
            Some(node) => nodes.push(node),
            None => println!(
                "Skipped {}: it is not installed (`{}` failed).\n",
                runtime.name, runtime.probe
            ),
        }
    }
    ensure!(
        !nodes.is_empty(),
        "ONLY={only} selects no node that is installed; try ONLY=gossip.py"
    );
    Ok(nodes)
}

fn listed_node(program: PathBuf, flags: &str) -> Node {
    let name = program
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned();
    Node {
        name,
        program,
        flags: flags.to_owned(),
        stagger: MIN_STAGGER,
    }
}

/// Builds a runtime's node into the target directory. Returns `None` if the runtime is not installed.
fn build(runtime: &Runtime, sources: &Path) -> anyhow::Result<Option<Node>> {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("runtimes")
        .join(runtime.name);
    let shell = |script| {
        Command::new("sh")
            .args(["-ec", script])
            .env("OUT", &out)
            .current_dir(sources)
            .output()
    };
    if !shell(runtime.probe)?.status.success() {
        return Ok(None);
    }
    fs::create_dir_all(&out)?;
    let output = shell(runtime.build)?;
    let log = [output.stdout, output.stderr].concat();
    ensure!(
        output.status.success(),
        "cannot build {}:\n{}",
        runtime.name,
        String::from_utf8_lossy(&log)
    );
    Ok(Some(Node {
        name: runtime.name.to_owned(),
        program: out.join("node"),
        flags: BROADCAST.to_owned(),
        stagger: runtime.startup.max(MIN_STAGGER),
    }))
}

/// Runs a node with the seeds `1..=runs`, up to `jobs` at a time.
fn run_all(
    node: &Node,
    clock: Clock,
    runs: usize,
    jobs: usize,
) -> anyhow::Result<Vec<Measurement>> {
    let seeds: Vec<usize> = (1..=runs).collect();
    let run_batch = |seeds: &[usize]| {
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for &seed in seeds {
                if !threads.is_empty() {
                    thread::sleep(node.stagger);
                }
                threads.push(scope.spawn(move || run(node, clock, seed)));
            }
            threads
                .into_iter()
                .map(|thread| thread.join().expect("a run does not panic"))
                .collect::<Vec<_>>()
        })
    };
    seeds.chunks(jobs).flat_map(run_batch).collect()
}

fn run(node: &Node, clock: Clock, seed: usize) -> anyhow::Result<Measurement> {
    let (folder, began) = (tempfile::tempdir()?, Instant::now());
    let output = Command::new(env!("CARGO_BIN_EXE_bench-cli"))
        .args(["test", "--no-plots", "--seed", &seed.to_string(), "--bin"])
        .arg(&node.program)
        .args(
            DURATIONS
                .iter()
                .filter(|[flag, _]| !node.flags.contains(flag))
                .flatten(),
        )
        .args((clock == Clock::Real).then_some("--real-time"))
        .args(node.flags.split_whitespace())
        .env("BATCH_TIMEOUT_MS", "100")
        .current_dir(&folder)
        .stdin(Stdio::null())
        .output()?;
    let seconds = began.elapsed().as_secs_f64();

    let store = folder.path().join("store/latest");
    let read = |file: &str| fs::read_to_string(store.join(file)).ok();
    let results = read("results.edn").and_then(|text| edn::parse(&text).ok());
    let number = |keys: &[&str]| results.as_ref()?.at(keys).and_then(Value::as_float);
    let of_operations = read("history.edn")
        .filter(|_| results.is_some())
        .and_then(|text| {
            let history = history::file::read_edn(&text).ok()?;
            StableLatencies::of_operations(&history)
        });
    let latency_ms = |quantile, of: fn(&StableLatencies) -> Duration| {
        let stable = number(&[":workload", ":stable-latencies", quantile]);
        stable.or_else(|| Some(of(of_operations.as_ref()?).as_secs_f64() * 1e3))
    };
    Ok(Measurement {
        status: output.status.code().unwrap_or(-1),
        fell_back: store.join("fallback.txt").exists(),
        sent: number(&[":net", ":servers", ":send-count"]),
        operations: number(&[":stats", ":count"]),
        messages: number(&[":net", ":servers", ":msgs-per-op"]),
        median_ms: latency_ms("0.5", |latencies| latencies.p50.expect("a median")),
        highest_ms: latency_ms("1", |latencies| latencies.max.expect("a max")),
        seconds,
    })
}

/// Collects the verdicts that occurred. Seeds are not compared one by one, since real time does not repeat.
fn statuses(runs: &[Measurement]) -> BTreeSet<i32> {
    runs.iter().map(|run| run.status).collect()
}

/// Formats a node's row, and returns whether any of its metrics differs between the clocks.
fn table_row(node: &Node, simulated: &[Measurement], real: &[Measurement]) -> (String, bool) {
    let workload = node.flags.split_whitespace().nth(1).unwrap_or_default();
    let both =
        |cell: &dyn Fn(&[Measurement]) -> String| format!("{} / {}", cell(simulated), cell(real));
    let mut cells = vec![both(&|runs| {
        statuses(runs)
            .iter()
            .map(i32::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    })];
    let mut any_differs = false;
    for Metric {
        of,
        decimals,
        tolerance,
        ..
    } in METRICS
    {
        let pair = Distribution::new(simulated, of).zip(Distribution::new(real, of));
        let differs = pair.is_some_and(|(simulated, real)| simulated.differs_from(real, tolerance));
        let cell = both(&|runs| {
            Distribution::new(runs, of).map_or("–".into(), |all| format!("{all:.decimals$}"))
        });
        cells.push(if differs { format!("**{cell}**") } else { cell });
        any_differs |= differs;
    }
    let seconds = |runs: &[Measurement]| Distribution::new(runs, |run| Some(run.seconds));
    cells.push(both(&|runs| {
        format!("{:.1}", seconds(runs).map_or(0.0, |all| all.median))
    }));
    (
        format!("| `{}` | {workload} | {} |", node.name, cells.join(" | ")),
        any_differs,
    )
}
