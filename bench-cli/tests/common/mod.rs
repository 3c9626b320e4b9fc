//! What tests of the binaries share.

pub mod browser;
pub mod tool;

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use bench_cli::record::parameter_columns::ParameterColumns;
use bench_cli::record::{RunRecord, columns, csv_file};
use tempfile::TempDir;

pub fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

/// The path of a node in `tests/fixtures/nodes`.
pub fn fixture_node(name: &str) -> PathBuf {
    fixtures().join("nodes").join(name)
}

/// The path of a node in `examples/nodes`.
pub fn example_node(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/nodes").join(name)
}

/// The root of the workspace.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The folders of recorded runs of real Maelstrom.
pub fn recorded() -> PathBuf {
    fixtures().join("maelstrom")
}

/// A stand-in for Maelstrom that leaves recorded results.
pub fn fake() -> PathBuf {
    fixtures().join("fake-maelstrom")
}

/// A node that answers `init`, which is all that a stand-in for Maelstrom needs of it.
pub fn cat() -> PathBuf {
    fixtures().join("nodes/cat")
}

/// `PATH` with stand-ins for what Maelstrom calls before all else.
pub fn tools() -> OsString {
    let tools = fixtures().join("tools");
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::join_paths(std::iter::once(tools).chain(std::env::split_paths(&path))).unwrap()
}

/// The program as tests call it.
pub fn called() -> String {
    assert_cmd::cargo::cargo_bin!("bench-cli").display().to_string()
}

pub fn bench_cli() -> Command {
    Command::new(assert_cmd::cargo::cargo_bin!("bench-cli"))
}

/// Like [`bench_cli`], with the assertions of `assert_cmd`.
pub fn assert_cli() -> assert_cmd::Command {
    bench_cli().into()
}

/// The records of the sweep in `folder`.
pub fn records(folder: &Path) -> Vec<RunRecord> {
    csv_file::read(&folder.join("sweep.csv")).unwrap().records
}

/// The same without what the clock says, by seed.
pub fn timeless(folder: &Path) -> Vec<RunRecord> {
    let mut records = records(folder);
    for record in &mut records {
        (record.measured.started_at, record.measured.duration) = (None, Duration::ZERO);
    }
    records.sort_by_key(|record| record.run.seed);
    records
}

/// Writes records as a sweep does.
pub fn write_csv(path: &Path, records: &[RunRecord]) {
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let lines = records.iter().flat_map(|record| columns::line(record, &parameters));
    let text: Vec<u8> = (columns::header(&parameters) + "\n").into_bytes().into_iter().chain(lines).collect();
    fs::write(path, text).unwrap();
}

/// The node that was built along with bench-cli.
pub fn built_node() -> PathBuf {
    assert_cmd::cargo::cargo_bin!("bench-cli").with_file_name("glomers-node")
}

/// Runs the tool in `folder` to its end, with arguments that have no spaces in them.
pub fn bench(folder: &Path, args: &str) -> Output {
    bench_cli().args(args.split_whitespace()).current_dir(folder).output().unwrap()
}

/// A folder to work in, with a program that stands in for a node.
pub struct Place(pub TempDir);

impl Place {
    pub fn new() -> Place {
        Place(tempfile::tempdir().unwrap())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn bench(&self, args: &[&str]) -> Command {
        let mut command = bench_cli();
        command.current_dir(self.0.path()).env_remove("MAELSTROM").args(args);
        command
    }

    pub fn sweep(&self, args: &[&str]) -> Command {
        let mut command = self.bench(&["sweep", "--out", "out", "--maelstrom"]);
        command.arg(fake()).arg("--bin").arg(cat()).args(args).env("PATH", tools());
        command
    }

    pub fn records(&self) -> Vec<RunRecord> {
        let read = csv_file::read(&self.path("out/sweep.csv")).unwrap();
        assert_eq!(read.torn_line, None);
        read.records
    }
}

pub fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

pub fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

/// Whether a process is running (a dead one that nobody has waited for is not).
pub fn is_running(pid: &str) -> bool {
    let output = Command::new("ps").args(["-o", "stat=", "-p", pid]).output().unwrap();
    let state = stdout(&output);
    !state.trim().is_empty() && !state.trim().starts_with('Z')
}

/// Waits until a process has gone, for some seconds at most.
pub fn is_gone_soon(pid: &str) -> bool {
    let begin = Instant::now();
    while begin.elapsed() < Duration::from_secs(5) {
        if !is_running(pid) {
            return true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    false
}

/// Copies a program by a process of its own. What other tests start at that moment may inherit files that
/// this process writes, and nobody can execute a file that somebody may still write.
pub fn copy_program(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-p").args([from, to]).status().unwrap().success(), "{}", to.display());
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
    command.args(args).env_remove("MAELSTROM").stdin(Stdio::null());
    command
}

/// A sweep of this repository's node in simulated time, which is over at once.
pub fn small_sweep(place: &Place, out: &str, flags: &[&str]) -> std::process::Output {
    let sweep = ["sweep", "--engine", "simulated", "--seed", "1", "--time-limit", "2s", "--node-count", "5"];
    let points = ["--batch-timeouts", "50,400", "--repetitions", "2", "-q", "--out", out];
    place.bench(&[&sweep[..], &points, flags].concat()).output().unwrap()
}

/// The same, with a second run of another kind.
pub fn start_stuck_sweep(place: &Place, kind: &str, args: &[&str]) -> (Child, String) {
    let started = place.path("started");
    assert!(Command::new("mkfifo").arg(&started).status().unwrap().success());
    let sweep = place
        .sweep(&["--batch-timeouts", "50,100,200", "--repetitions", "1"])
        .args(args)
        .env("FAKE_100", kind)
        .env("FAKE_STARTED", &started)
        .stderr(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    // Opening the pipe waits for the stand-in to write to it.
    let node = fs::read_to_string(&started).unwrap().trim().to_owned();
    assert!(is_running(&node), "{node}");
    (sweep, node)
}

/// Sends a signal.
pub fn kill(signal: &str, pid: &str) {
    assert!(Command::new("kill").args([&format!("-{signal}"), pid]).status().unwrap().success());
}

/// A command that runs in a folder of its own.
pub struct Started {
    folder: TempDir,
    child: Child,
}

pub fn start(args: &[&str]) -> Started {
    let folder = tempfile::tempdir().expect("a folder");
    let child = bench_cli()
        .args(args)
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
        (self.child.wait_with_output().expect("a finished command"), self.folder)
    }
}

pub fn start_test(bin: &Path, flags: &[&str]) -> Started {
    let bin = bin.display().to_string();
    let common: Vec<&str> =
        "test -w broadcast --rate 10 --latency 5 --recovery 1 --seed 1 --bin".split(' ').collect();
    start(&[&common[..], &[&bin], flags].concat())
}
