//! Helpers for the test binaries `it` and `real_time`.

pub mod browser;
pub mod built;
pub mod disk;

pub mod printed;
pub mod scripts;

pub mod tool;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};

use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{RunRecord, columns, csv_file};
use bench_harness::results::Plots;
use signal_hook::consts::{SIGHUP, SIGINT};
use tempfile::TempDir;

pub fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

pub fn fixture_node(name: &str) -> PathBuf {
    fixtures().join("nodes").join(name)
}

pub fn example_node(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("examples/nodes")
        .join(name)
}

/// Returns the root of the workspace.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Returns the folder with the recorded runs of real Maelstrom.
pub fn recorded() -> PathBuf {
    fixtures().join("maelstrom")
}

/// Returns the path of a fake Maelstrom, which copies recorded results into its store.
pub fn fake() -> PathBuf {
    fixtures().join("fake-maelstrom")
}

/// Returns the path of a node that answers only `init`, which is enough for the fake Maelstrom.
pub fn cat() -> PathBuf {
    fixtures().join("nodes/cat")
}

/// Returns a `PATH` that begins with fakes of Maelstrom's dependencies: java, git, dot and gnuplot.
pub fn tools() -> OsString {
    let tools = fixtures().join("tools");
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::join_paths(std::iter::once(tools).chain(std::env::split_paths(&path))).unwrap()
}

/// Returns the path of bench-cli as it appears in the commands that it prints.
pub fn called() -> String {
    assert_cmd::cargo::cargo_bin!("bench-cli")
        .display()
        .to_string()
}

/// Makes child processes start with the default dispositions of SIGHUP and SIGINT, which `nohup` and a background job
/// ignore. `exec` keeps an ignored signal ignored, but resets a caught one, so this process catches and drops them.
fn reset_signals_of_children() {
    static RESET: Once = Once::new();
    RESET.call_once(|| {
        for signal in [SIGHUP, SIGINT] {
            let is_ignored = Command::new("sh")
                .args(["-c", &format!("kill -{signal} $$")])
                .status()
                .unwrap()
                .success();
            if is_ignored {
                signal_hook::flag::register(signal, Arc::default()).unwrap();
            }
        }
    });
}

/// Holds the seed of each command that has no `--seed`. Set it to try another seed than 20.
const TEST_SEED_VARIABLE: &str = "BENCH_CLI_TEST_SEED";

/// Creates a command for bench-cli, or for a program that starts it, whose result does not depend on luck.
pub fn seeded(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    if std::env::var_os(TEST_SEED_VARIABLE).is_none() {
        command.env(TEST_SEED_VARIABLE, "20");
    }
    // A figure in which a label covers another then fails the command.
    command.env("BENCH_CLI_STRICT_PLOTS", "1");
    command
}

pub fn bench_cli() -> Command {
    reset_signals_of_children();
    let mut command = seeded(called());
    // Ask pyenv once, and not in each test.
    command.envs(
        bench_runner::program::PATH_WITHOUT_PYENV
            .iter()
            .map(|path| ("PATH", path)),
    );
    command
}

/// Like [`bench_cli`] with `args`, but draws no plots, which would take longer than all else in a small run.
pub fn without_plots<'a>(args: impl IntoIterator<Item = &'a str>) -> Command {
    let mut args = args.into_iter().peekable();
    let draws = args
        .peek()
        .is_some_and(|name| ["sweep", "tune", "merge", "test"].contains(name));
    let mut command = bench_cli();
    command
        .args(args.next())
        .args(draws.then_some("--no-plots"))
        .args(args);
    command
}

/// Like [`bench_cli`], with the assertions of `assert_cmd`.
pub fn assert_cli() -> assert_cmd::Command {
    bench_cli().into()
}

/// Reads `sweep.csv` in `folder`.
pub fn records(folder: &Path) -> Vec<RunRecord> {
    csv_file::read(&folder.join("sweep.csv")).unwrap().records
}

/// Like [`records`], but sorted by seed and without start times and durations, so that sweeps can be
/// compared.
pub fn timeless(folder: &Path) -> Vec<RunRecord> {
    let mut records = records(folder);
    for record in &mut records {
        (record.measured.started_at, record.measured.duration) = (None, Some(Duration::ZERO));
        // Only shards name their machine.
        record.measured.host.clear();
    }
    records.sort_by_key(|record| record.run.seed);
    records
}

/// Writes records in the format of `sweep.csv`.
pub fn write_csv(path: &Path, records: &[RunRecord]) {
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let lines = records
        .iter()
        .flat_map(|record| columns::line(record, &parameters));
    let text: Vec<u8> = (columns::header(&parameters) + "\n")
        .into_bytes()
        .into_iter()
        .chain(lines)
        .collect();
    fs::write(path, text).unwrap();
}

/// Returns the path of `glomers-node`, which is built next to bench-cli.
pub fn built_node() -> PathBuf {
    assert_cmd::cargo::cargo_bin!("bench-cli").with_file_name("glomers-node")
}

/// Runs bench-cli in `folder` and waits for it. `args` is split at white space.
pub fn bench(folder: &Path, args: &str) -> Output {
    without_plots(args.split_whitespace())
        .current_dir(folder)
        .output()
        .unwrap()
}

/// Like [`bench`], but draws the plots.
pub fn bench_with_plots(folder: &Path, args: &str) -> Output {
    bench_cli()
        .args(args.split_whitespace())
        .current_dir(folder)
        .output()
        .unwrap()
}

/// Creates a temporary folder in memory, where there is such a place. A sweep syncs each row to its disk.
pub fn folder_in_memory() -> TempDir {
    tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .unwrap()
}

/// A temporary working directory for bench-cli.
pub struct Place(pub TempDir, Plots);

impl Place {
    /// Creates a place whose commands draw no plots.
    pub fn new() -> Place {
        Place(tempfile::tempdir().unwrap(), Plots::Skipped)
    }

    /// Like [`Place::new`], on a real disk.
    pub fn on_disk() -> Place {
        Place(disk::folder_on_disk(), Plots::Skipped)
    }

    pub fn with_plots() -> Place {
        Place(tempfile::tempdir().unwrap(), Plots::Drawn)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn bench(&self, args: &[&str]) -> Command {
        let mut command = if self.1 == Plots::Skipped {
            without_plots(args.iter().copied())
        } else {
            bench_cli()
        };
        if self.1 == Plots::Drawn {
            command.args(args);
        }
        command.current_dir(self.0.path()).env_remove("MAELSTROM");
        command
    }

    pub fn sweep(&self, args: &[&str]) -> Command {
        let mut command = self.bench(&["sweep", "--out", "out", "--maelstrom"]);
        command
            .arg(fake())
            .arg("--bin")
            .arg(cat())
            .args(args)
            .env("PATH", tools());
        command
    }

    pub fn records(&self) -> Vec<RunRecord> {
        let read = csv_file::read(&self.path("out/sweep.csv")).unwrap();
        assert_eq!(read.torn_line, None);
        read.records
    }
}

pub fn stdout(output: &Output) -> String {
    screen_text(&output.stdout)
}

/// Leaves out the line about a slow start of a node, which depends on the load of the machine.
pub fn stderr(output: &Output) -> String {
    let text = screen_text(&output.stderr);
    let lines = text.split_inclusive('\n');
    lines
        .filter(|line| !line.starts_with("waiting for "))
        .collect()
}

/// Decodes what a program has printed, and asserts that bench-cli accepts each of its commands in there.
fn screen_text(bytes: &[u8]) -> String {
    let text = String::from_utf8(bytes.to_vec()).unwrap();
    printed::assert_commands_parse(&text);
    text
}

/// Checks that a process exists and is not a zombie.
pub fn is_running(pid: &str) -> bool {
    let output = Command::new("ps")
        .args(["-o", "stat=", "-p", pid])
        .output()
        .unwrap();
    let state = stdout(&output);
    !state.trim().is_empty() && !state.trim().starts_with('Z')
}

/// Waits for a process to exit. The limit is far below the time for which the nodes of these tests sleep.
pub fn is_gone_soon(pid: &str) -> bool {
    let begin = Instant::now();
    while begin.elapsed() < Duration::from_secs(60) {
        if !is_running(pid) {
            return true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    false
}

/// Copies a folder recursively.
pub fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let copy = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy_folder(&path, &copy);
        } else {
            fs::copy(path, copy).unwrap();
        }
    }
}

/// Copies a program with `cp`. If this process wrote the copy, a child that another test forks meanwhile
/// could inherit the file descriptor, and executing the copy would fail with `ETXTBSY`.
pub fn copy_program(from: &Path, to: &Path) {
    assert!(
        Command::new("cp")
            .arg("-p")
            .args([from, to])
            .status()
            .unwrap()
            .success(),
        "{}",
        to.display()
    );
}

/// Writes an executable file.
pub fn program(path: &Path, text: &str) {
    let draft = tempfile::NamedTempFile::new().unwrap();
    fs::write(&draft, text).unwrap();
    fs::set_permissions(&draft, fs::Permissions::from_mode(0o755)).unwrap();
    copy_program(draft.path(), path);
}

pub fn cli_with(args: &[&str]) -> Command {
    let mut command = bench_cli();
    command
        .args(args)
        .env_remove("MAELSTROM")
        .stdin(Stdio::null());
    command
}

/// Runs a sweep of the bundled node in simulated time: two batch timeouts, two repetitions.
pub fn small_sweep(place: &Place, out: &str, flags: &[&str]) -> std::process::Output {
    let sweep = [
        "sweep",
        "--engine",
        "simulated",
        "--seed",
        "1",
        "--time-limit",
        "2s",
        "--node-count",
        "5",
    ];
    let points = [
        "--batch-timeout",
        "50,400",
        "--runs",
        "2",
        "-q",
        "--out",
        out,
    ];
    place
        .bench(&[&sweep[..], &points, flags].concat())
        .output()
        .unwrap()
}

/// Starts a sweep whose second run never ends; `kind` is a case of `fake-maelstrom`. Returns the sweep and
/// the process id of that run's node, once the node is running.
pub fn start_stuck_sweep(place: &Place, kind: &str, args: &[&str]) -> (Child, String) {
    let started = place.path("started");
    assert!(
        Command::new("mkfifo")
            .arg(&started)
            .status()
            .unwrap()
            .success()
    );
    let sweep = place
        .sweep(&["--batch-timeout", "50,100,200", "--runs", "1"])
        .args(args)
        .env("FAKE_100", kind)
        .env("FAKE_STARTED", &started)
        .stderr(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    // Reading the FIFO blocks until the fake Maelstrom writes the process id.
    let node = fs::read_to_string(&started).unwrap().trim().to_owned();
    assert!(is_running(&node), "{node}");
    (sweep, node)
}

pub fn kill(signal: &str, pid: &str) {
    assert!(
        Command::new("kill")
            .args([&format!("-{signal}"), pid])
            .status()
            .unwrap()
            .success()
    );
}

/// A running bench-cli and its temporary working directory.
pub struct Started {
    folder: TempDir,
    child: Child,
}

pub fn start(args: &[&str]) -> Started {
    spawn(without_plots(args.iter().copied()))
}

fn spawn(mut command: Command) -> Started {
    let folder = tempfile::tempdir().expect("a folder");
    let child = command
        .current_dir(folder.path())
        .env_remove("MAELSTROM")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("a started command");
    Started { folder, child }
}

impl Started {
    pub fn finish(self) -> (Output, TempDir) {
        (
            self.child.wait_with_output().expect("a finished command"),
            self.folder,
        )
    }
}

const SHORT_TEST: &str = "test -w broadcast --rate 10 --latency 5 --recovery 1 --seed 1 --bin";

pub fn start_test(bin: &Path, flags: &[&str]) -> Started {
    let mut command = without_plots(SHORT_TEST.split(' '));
    command.arg(bin).args(flags);
    spawn(command)
}

pub fn start_test_with_plots(bin: &Path, flags: &[&str]) -> Started {
    let mut command = bench_cli();
    command.args(SHORT_TEST.split(' ')).arg(bin).args(flags);
    spawn(command)
}

/// Builds a search over two parameters of `relay.py`, with short runs.
pub fn tune_relay(place: &Path, engine: &str, args: &[&str]) -> Command {
    let mut tune = bench_cli();
    tune.current_dir(place).args([
        "tune",
        "-w",
        "echo",
        "--no-plots",
        "--engine",
        engine,
        "--out",
        "out",
        "--bin",
    ]);
    tune.arg(fixtures().join("nodes/workloads/relay.py"));
    tune.args([
        "--param",
        "hops=1..=3",
        "--param",
        "pause=20ms,100ms,300ms",
        "--node-args",
        "{hops} {pause_ms}",
    ]);
    tune.args(
        "--node-count 2 --rate 10 --time-limit 1s --latency 10ms --seed 1".split_whitespace(),
    );
    tune.args(["--max-latency", "2s", "--runs", "2", "--keep", "failed"])
        .args(args);
    tune
}
