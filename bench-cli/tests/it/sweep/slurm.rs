//! `sweep --on slurm`, on a private two-node Slurm cluster on the loopback address, and with fake Slurm
//! commands.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use bench_data::record::{Quantile, RunRecord};
use tempfile::TempDir;

use crate::common::scripts::write_node_with_timeout;
use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, fixtures, kill, program, records, seeded, stderr, stdout};

/// Returns the arguments of a sweep of four runs. It uses `echo`, which has no 10 s recovery period.
fn sweep(flags: &str) -> Vec<String> {
    let node = fixtures()
        .join("nodes/workloads/relay.py")
        .display()
        .to_string();
    let line = "sweep --no-plots --engine embedded -w echo --batch-timeout 50,100 --runs 2 --node-count 3 \
                --time-limit 4s --latency 20 --jobs 1 --out out --on slurm --shards 2 --bin";
    let line = line.split_whitespace().map(str::to_owned);
    line.chain([node])
        .chain(flags.split_whitespace().map(str::to_owned))
        .collect()
}

const NODES: [&str; 2] = ["sim1", "sim2"];

/// A private Slurm cluster: a controller, two nodes and munge. They are killed on drop.
struct Cluster {
    place: TempDir,
    guard: Child,
    munged: Child,
    controller: Child,
    nodes: Vec<Child>,
}

/// A script that waits for the end of its stdin, which comes even if the test is killed. It then kills every
/// process that has the folder `$1` in its environment, and removes the folder.
const GUARD: &str = r#"
cat >/dev/null
while pids=$(grep -lsF "$1" /proc/[0-9]*/environ | cut -d / -f 3 | grep .); do kill -KILL $pids; done
rm -rf "$1"
"#;

/// Returns a port below those that the kernel hands out. Any connection could take one of those before Slurm binds it.
fn free_port() -> u16 {
    const FIRST: u32 = 10_000;
    const COUNT: u32 = 20_000;
    static TRIED: AtomicU32 = AtomicU32::new(0);

    // Tests run in several processes, each of which begins at another port.
    let offset = std::process::id() % COUNT * 16;
    (0..COUNT)
        .map(|_| (FIRST + (offset + TRIED.fetch_add(1, Ordering::Relaxed)) % COUNT) as u16)
        .find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok())
        .unwrap()
}

/// Starts a daemon of the cluster. [`GUARD`] finds it by the path in `SLURM_CONF`.
fn daemon(name: &str, args: &[&str], conf: &str) -> Child {
    let mut daemon = Command::new(name);
    daemon.args(args).env("SLURM_CONF", conf);
    daemon
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    daemon.spawn().unwrap()
}

fn guard(place: &Path) -> Child {
    let mut guard = seeded("sh");
    guard
        .args(["-c", GUARD, "guard"])
        .arg(place)
        .process_group(0)
        .stdin(Stdio::piped());
    guard.spawn().unwrap()
}

impl Cluster {
    /// Starts the cluster, and waits until both nodes are idle.
    fn start() -> Cluster {
        let place = tempfile::tempdir().unwrap();
        let guard = guard(place.path());
        let folder = place.path().display().to_string();
        let file = format!("{folder}/slurm.conf");
        fs::set_permissions(place.path(), fs::Permissions::from_mode(0o755)).unwrap();
        for name in ["state", "log", "spoolsim1", "spoolsim2", "munge"] {
            fs::create_dir(place.path().join(name)).unwrap();
        }
        let key = place.path().join("munge/key");
        fs::write(&key, [7; 128]).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        let files = ["socket", "key-file", "pid-file", "log-file", "seed-file"]
            .map(|name| format!("--{name}={folder}/munge/{}", name.trim_end_matches("-file")));
        let munged = daemon(
            "munged",
            &[
                &["--foreground", "--force"][..],
                &files.iter().map(String::as_str).collect::<Vec<_>>(),
            ]
            .concat(),
            &file,
        );
        let host = stdout(&Command::new("hostname").output().unwrap())
            .trim()
            .to_owned();
        let [controller, one, two] = [free_port(), free_port(), free_port()];
        let conf = format!(
            "ClusterName=test\nSlurmctldHost={host}(127.0.0.1)\nSlurmUser=root\nSlurmctldPort={controller}\n\
             AuthType=auth/munge\nAuthInfo=socket={folder}/munge/socket\nStateSaveLocation={folder}/state\n\
             SlurmdSpoolDir={folder}/spool%n\nSlurmctldPidFile={folder}/slurmctld.pid\n\
             SlurmdPidFile={folder}/slurmd.%n.pid\nSlurmctldLogFile={folder}/log/slurmctld.log\n\
             SlurmdLogFile={folder}/log/slurmd.%n.log\nProctrackType=proctrack/linuxproc\nTaskPlugin=task/none\n\
             SelectType=select/cons_tres\nSelectTypeParameters=CR_Core\nReturnToService=2\n\
             SchedulerType=sched/backfill\n\
             NodeName=sim1 NodeHostname={host} NodeAddr=127.0.0.1 Port={one} CPUs=1 RealMemory=500 State=UNKNOWN\n\
             NodeName=sim2 NodeHostname={host} NodeAddr=127.0.0.1 Port={two} CPUs=1 RealMemory=500 State=UNKNOWN\n\
             PartitionName=debug Nodes=ALL Default=YES MaxTime=INFINITE State=UP\n"
        );
        fs::write(&file, conf).unwrap();
        let controller = daemon("slurmctld", &["-D"], &file);
        let nodes = NODES
            .map(|node| daemon("slurmd", &["-D", "-N", node], &file))
            .into();
        let cluster = Cluster {
            place,
            guard,
            munged,
            controller,
            nodes,
        };
        cluster.wait_until("both nodes are idle", |cluster| {
            let said = cluster.run("sinfo", &["--noheader", "--format=%T %D"]);
            stdout(&said).trim() == "idle 2"
        });
        cluster
    }

    fn conf(&self) -> String {
        self.place.path().join("slurm.conf").display().to_string()
    }

    fn run(&self, program: &str, args: &[&str]) -> Output {
        Command::new(program)
            .args(args)
            .env("SLURM_CONF", self.conf())
            .output()
            .unwrap()
    }

    fn wait_until(&self, what: &str, is_so: impl Fn(&Cluster) -> bool) {
        let begin = Instant::now();
        while !is_so(self) {
            assert!(
                begin.elapsed() < Duration::from_secs(60),
                "waiting until {what}: {}",
                self.log()
            );
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.place.path().join("log/slurmctld.log")).unwrap_or_default()
    }

    /// Builds the sweep command, with `SQUEUE_*` and `SBATCH_*` variables that must not confuse bench-cli.
    fn command(&self, flags: &str) -> Command {
        let mut command = bench_cli();
        command.envs([
            ("SQUEUE_STATES", "COMPLETED"),
            ("SQUEUE_USERS", "nobody"),
            ("SQUEUE_SORT", "x"),
        ]);
        command.envs([
            ("SBATCH_ARRAY_INX", "7"),
            ("SBATCH_WAIT", "1"),
            ("SBATCH_PARTITION", "debug"),
        ]);
        command.args(sweep(flags)).env("SLURM_CONF", self.conf());
        command
            .env_remove("MAELSTROM")
            .current_dir(self.place.path());
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Starts a sweep, and returns it with its stderr once its shards run.
    fn sweeping(&self) -> (Child, BufReader<ChildStderr>) {
        let mut sweep = self.command("").spawn().unwrap();
        let mut said = BufReader::new(sweep.stderr.take().unwrap());
        let mut line = String::new();
        while !line.contains("submitted 2 shards as job ") {
            line.clear();
            assert_ne!(said.read_line(&mut line).unwrap(), 0, "it submits nothing");
        }
        self.wait_until("both tasks run", |cluster| {
            stdout(&cluster.run("squeue", &["--noheader", "--states=RUNNING"]))
                .lines()
                .count()
                == 2
        });
        self.wait_until("both shards have begun", |cluster| {
            let begun = |shard: &str| {
                cluster
                    .place
                    .path()
                    .join("out/shards")
                    .join(shard)
                    .join("sweep.csv")
                    .exists()
            };
            begun("1-of-2") && begun("2-of-2")
        });
        (sweep, said)
    }

    /// Asserts that every run was executed once, with two messages per operation and a latency above its
    /// batch timeout.
    fn check_rows(&self) -> Vec<RunRecord> {
        let rows = records(&self.place.path().join("out"));
        let runs: BTreeSet<(Option<u64>, u32)> = rows
            .iter()
            .map(|row| (row.batch_timeout_ms(), row.run.repetition))
            .collect();
        assert_eq!(
            runs,
            BTreeSet::from([(Some(50), 1), (Some(50), 2), (Some(100), 1), (Some(100), 2)])
        );
        assert_eq!((rows.len(), rows.iter().all(RunRecord::is_ok)), (4, true));
        for row in &rows {
            assert_eq!(row.msgs_per_op(), Some(2.0));
            assert!(
                row.latency(Quantile::P95) > row.run.batch_timeout,
                "{row:?}"
            );
        }
        rows
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        drop(self.guard.stdin.take());
        let daemons = [&mut self.guard, &mut self.controller, &mut self.munged];
        for process in daemons.into_iter().chain(&mut self.nodes) {
            let _ = process.wait();
        }
    }
}

/// Kills the tasks of one node of the cluster in `place`.
fn kill_tasks(place: &Path, node: &str) {
    let (place, node) = (
        place.display().to_string(),
        format!("SLURMD_NODENAME={node}"),
    );
    for process in fs::read_dir("/proc").unwrap().flatten() {
        let environment = fs::read(process.path().join("environ")).unwrap_or_default();
        let environment = String::from_utf8_lossy(&environment);
        if environment.contains(&node) && environment.contains(&place) {
            let pid = process.file_name().into_string().unwrap();
            let _ = Command::new("kill")
                .args(["-KILL", &pid])
                .stderr(Stdio::null())
                .status();
        }
    }
}

fn rest(mut said: BufReader<ChildStderr>) -> String {
    let mut text = String::new();
    std::io::Read::read_to_string(&mut said, &mut text).unwrap();
    text
}

#[test]
fn slow_two_nodes_execute_a_sweep_while_the_controller_restarts() {
    if !has(Tool::Slurm) {
        return;
    }
    let mut cluster = Cluster::start();
    let (sweep, said) = cluster.sweeping();
    // Slurm saves its state lazily. After SIGKILL, it may have forgotten that the tasks run, and then fails them.
    kill("TERM", &cluster.controller.id().to_string());
    cluster.controller.wait().unwrap();
    std::thread::sleep(Duration::from_secs(3));
    cluster.controller = daemon("slurmctld", &["-D"], &cluster.conf());
    let said = rest(said);
    let output = sweep.wait_with_output().unwrap();
    assert!(output.status.success(), "{said}{}", cluster.log());
    assert!(said.contains("[4/4] relay "), "{said}");
    assert!(
        stdout(&output).matches(" 2/2").count() == 2,
        "{}",
        stdout(&output)
    );
    let rows = cluster.check_rows();
    let hosts: BTreeSet<&str> = rows.iter().map(|row| row.measured.host.as_str()).collect();
    assert_eq!(hosts, BTreeSet::from(NODES));
    assert!(cluster.place.path().join("out/report.html").is_file());
    // The same command has nothing left to do.
    let again = cluster.command("").output().unwrap();
    assert!(again.status.success(), "{}", stderr(&again));
    assert!(!stderr(&again).contains("submitted"), "{}", stderr(&again));
    let dry = stderr(&cluster.command("--dry-run").output().unwrap());
    assert!(
        dry.contains("all runs are done already; nothing would be submitted"),
        "{dry}"
    );
}

#[test]
fn slow_a_dead_node_loses_no_run_and_duplicates_none() {
    if !has(Tool::Slurm) {
        return;
    }
    let mut cluster = Cluster::start();
    let (sweep, said) = cluster.sweeping();
    let mut dead = cluster.nodes.pop().unwrap();
    dead.kill().unwrap();
    dead.wait().unwrap();
    // Mark the node as down first. Otherwise the surviving slurmstepd would report the task as ended, and
    // Slurm would not requeue it.
    cluster.run(
        "scontrol",
        &["update", "nodename=sim2", "state=down", "reason=test"],
    );
    kill_tasks(cluster.place.path(), "sim2");
    // Slurm waits two minutes before it starts such a task again.
    cluster.wait_until("the task is requeued", |cluster| {
        let waiting = cluster.run(
            "squeue",
            &[
                "--noheader",
                "--states=PENDING",
                "--array",
                "--format=%i %r",
            ],
        );
        let waiting = stdout(&waiting);
        let Some(task) = waiting
            .lines()
            .find_map(|line| line.strip_suffix(" BeginTime"))
        else {
            return false;
        };
        let job = format!("jobid={}", task.trim());
        cluster
            .run("scontrol", &["update", &job, "starttime=now"])
            .status
            .success()
    });
    let said = rest(said);
    let output = sweep.wait_with_output().unwrap();
    assert!(output.status.success(), "{said}{}", cluster.log());
    assert!(said.contains("1 pending"), "{said}");
    cluster.check_rows();
}

#[test]
fn slow_ctrl_c_detaches_and_the_same_command_attaches_or_submits_the_rest() {
    if !has(Tool::Slurm) {
        return;
    }
    let cluster = Cluster::start();
    let (sweep, said) = cluster.sweeping();
    assert!(
        Command::new("kill")
            .args(["-INT", &sweep.id().to_string()])
            .status()
            .unwrap()
            .success()
    );
    let said = rest(said);
    assert_eq!(
        sweep.wait_with_output().unwrap().status.code(),
        Some(130),
        "{said}"
    );
    let jobs = said
        .lines()
        .find_map(|line| line.trim().strip_prefix("scancel "))
        .expect("how to cancel");
    assert!(
        said.contains("To attach again:") && said.contains("--on slurm --shards 2"),
        "{said}"
    );
    let dry = stderr(&cluster.command("--dry-run").output().unwrap());
    assert!(
        dry.contains(&format!("jobs {jobs} execute the sweep now")),
        "{dry}"
    );
    // Attach again and cancel one task, which the sweep must report.
    let array = jobs.split(' ').next().unwrap();
    let mut again = cluster.command("").spawn().unwrap();
    let mut attached = BufReader::new(again.stderr.take().unwrap());
    let mut line = String::new();
    while !line.contains("runs, ") {
        line.clear();
        assert_ne!(
            attached.read_line(&mut line).unwrap(),
            0,
            "it attaches to nothing"
        );
    }
    assert!(
        cluster
            .run("scancel", &[&format!("{array}_2")])
            .status
            .success()
    );
    let said = rest(attached);
    let output = again.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("1 cancelled"), "{said}");
    assert!(
        said.contains("missing: ") && said.contains(" of 4 runs; to submit again:"),
        "{said}"
    );
    let last = cluster.command("").output().unwrap();
    assert!(last.status.success(), "{}", stderr(&last));
    assert!(
        stderr(&last).contains("submitted 1 shard as job "),
        "{}",
        stderr(&last)
    );
    cluster.check_rows();
}

/// Submits a sweep with fake `sbatch` and `squeue` commands, which run the given shell code.
fn pretending(sbatch: &str, squeue: &str) -> (TempDir, Output) {
    let place = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("sbatch", sbatch),
        ("squeue", squeue),
        ("scancel", "echo $1 >>\"$CANCELLED\""),
    ] {
        program(&place.path().join(name), &format!("#!/bin/sh\n{text}\n"));
    }
    let mut submitting = bench_cli();
    submitting.args(sweep("")).current_dir(place.path());
    let path =
        std::env::join_paths([place.path(), Path::new("/usr/bin"), Path::new("/bin")]).unwrap();
    let output = submitting
        .env("PATH", path)
        .env("CANCELLED", place.path().join("cancelled"))
        .output()
        .unwrap();
    (place, output)
}

#[test]
fn slow_a_number_in_a_banner_is_not_taken_for_the_job() {
    let banner = r"printf 'Welcome\n\033[0m701\nRemaining core hours:\n5000\n'";
    let knows_701 = "case \"$*\" in *701*) echo '701|701|COMPLETED|None|';; esac";
    let said = stderr(&pretending(banner, knows_701).1);
    assert!(
        said.contains("as job 701") && !said.contains("5000"),
        "{said}"
    );

    let said = stderr(&pretending(banner, "exit 0").1);
    assert!(said.contains("may have submitted a job"), "{said}");
}

#[test]
fn slow_an_error_of_sbatch_is_quoted_with_the_fix() {
    let array = "sbatch: error: Batch job submission failed: Invalid job array specification";
    let (_, output) = pretending(&format!("echo '{array}' >&2; exit 1"), "exit 0");
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("sbatch refuses: Batch job submission failed: Invalid job array"),
        "{said}"
    );
    assert!(said.contains("give fewer --shards"), "{said}");

    // If the merge job is refused, the array is cancelled.
    let second = "case \"$*\" in *merge.sh*) echo 'sbatch: error: no' >&2; exit 1;; esac; echo 7";
    let (place, output) = pretending(second, "exit 0");
    assert!(
        stderr(&output).contains("sbatch refuses: no"),
        "{}",
        stderr(&output)
    );
    assert_eq!(
        fs::read_to_string(place.path().join("cancelled")).unwrap(),
        "7\n"
    );
}

#[test]
fn slow_jobs_on_another_cluster_are_followed_there() {
    let far = "case \"$*\" in *--clusters=far*) echo '7|8|FAILED|';; esac";
    let (place, output) = pretending("echo '7;far'", far);
    assert!(
        stderr(&output).contains("tasks: 1 failed; their logs: "),
        "{}",
        stderr(&output)
    );
    let jobs = fs::read_to_string(place.path().join("out/slurm/job.toml")).unwrap();
    assert!(jobs.contains("cluster = \"far\""), "{jobs}");
}

#[test]
fn failed_tasks_are_counted_and_their_log_folder_is_named() {
    let failed = "printf '7|8|FAILED|\\n7|9|FAILED|\\n'";
    let (_, output) = pretending("echo 7", failed);
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("tasks: 2 failed; their logs: ") && said.contains("/out/slurm"),
        "{said}"
    );
    assert!(
        said.contains("missing: 4 of 4 runs; to submit again:"),
        "{said}"
    );
}

#[test]
fn slow_a_task_refuses_code_that_has_changed_in_the_queue() {
    let place = tempfile::tempdir().unwrap();
    let path = |name: &str| place.path().join(name);
    program(&path("sbatch"), "#!/bin/sh\necho 7\n");
    program(&path("squeue"), "#!/bin/sh\n");
    write_node_with_timeout(
        &path("node.sh"),
        &format!(". {}", path("settings.sh").display()),
    );
    fs::write(path("settings.sh"), "A=1\n").unwrap();

    let line = "sweep --no-plots --engine simulated --bin ./node.sh --batch-timeout 400 --runs 2 --node-count 3 --time-limit 2 \
                --out out --on slurm --shards 2";
    let programs =
        std::env::join_paths([place.path(), Path::new("/usr/bin"), Path::new("/bin")]).unwrap();
    bench_cli()
        .args(line.split(' '))
        .current_dir(&place)
        .env("PATH", programs)
        .output()
        .unwrap();
    let task = |number: &str| {
        let script = fs::read_dir(path("out/slurm"))
            .unwrap()
            .map(|entry| entry.unwrap().path());
        let mut scripts = script
            .filter(|file| fs::read_to_string(file).is_ok_and(|text| text.contains("--array")));
        let mut bash = seeded("bash");
        bash.arg(scripts.next().unwrap())
            .current_dir(&place)
            .env("SLURM_ARRAY_TASK_ID", number)
            .output()
            .unwrap()
    };

    let unchanged = task("1");
    assert!(unchanged.status.success(), "{}", stderr(&unchanged));

    fs::write(path("settings.sh"), "A=2\n").unwrap();
    let edited = task("2");
    assert!(
        stderr(&edited).contains("has changed since the sweep in"),
        "{}",
        stderr(&edited)
    );
    assert!(!edited.status.success() && records(&path("out/shards/1-of-2")).len() == 1);
}

#[test]
fn without_slurm_a_dry_run_prints_the_scripts_and_a_sweep_suggests_shards() {
    let place = tempfile::tempdir().unwrap();
    let run = |flags: &str| {
        bench_cli()
            .args(sweep(flags))
            .env("PATH", "")
            .current_dir(place.path())
            .output()
            .unwrap()
    };
    let scripts = stdout(&run("--sbatch=--time=10 --dry-run"));
    assert!(
        scripts.contains("#SBATCH --array=1-2\n") && scripts.contains("#SBATCH --time=10\n"),
        "{scripts}"
    );
    assert!(
        scripts.contains("/out --shard \"$SLURM_ARRAY_TASK_ID/2\"\n"),
        "{scripts}"
    );
    assert!(!place.path().join("out").exists());
    let said = stderr(&run(""));
    assert!(
        said.contains("sbatch is not on PATH") && said.contains("--shard I/N"),
        "{said}"
    );
    let many = stderr(&run("--shards 5"));
    assert!(
        many.contains("the sweep has 4 runs, too few for 5 shards"),
        "{many}"
    );
    let own = stderr(&run("--sbatch=--array=1-9"));
    assert!(own.contains("the sweep sets --array itself"), "{own}");
}

#[test]
fn force_removes_no_files_of_others() {
    let place = tempfile::tempdir().unwrap();
    let shard = "sweep --engine simulated --batch-timeout 50 --runs 1 --node-count 3 --time-limit 1s --out out \
                 --shard 1/1";
    let shard = bench_cli()
        .args(shard.split_whitespace())
        .current_dir(place.path())
        .output()
        .unwrap();
    assert!(shard.status.success(), "{}", stderr(&shard));
    let run = || {
        let mut submitting = bench_cli();
        submitting.args(sweep("--force")).current_dir(place.path());
        stderr(&submitting.env("PATH", "/nowhere").output().unwrap())
    };
    for name in [
        "out/shards/mine.txt",
        "out/shards/1-of-1/notes.txt",
        "out/shards/1-of-1/runs/thesis.txt",
    ] {
        let file = place.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, "mine").unwrap();
        let said = run();
        assert!(
            said.contains("a file is in the way that no sweep wrote") && said.contains(name),
            "{said}"
        );
        fs::remove_file(&file).unwrap();
    }
    assert!(run().contains("sbatch is not on PATH"), "{}", run());
}

#[test]
fn a_sweep_that_cannot_be_submitted_keeps_the_earlier_one() {
    let place = tempfile::tempdir().unwrap();
    let earlier = "sweep --engine simulated --batch-timeout 50 --runs 1 --node-count 3 --time-limit 1s --out out";
    let earlier = bench_cli()
        .args(earlier.split_whitespace())
        .current_dir(place.path())
        .output()
        .unwrap();
    assert!(earlier.status.success(), "{}", stderr(&earlier));
    program(
        &place.path().join("sbatch"),
        "#!/bin/sh\necho slurm 23.11\n",
    );
    let path =
        std::env::join_paths([place.path(), Path::new("/usr/bin"), Path::new("/bin")]).unwrap();
    for (path, flags, problem) in [
        (
            path.clone(),
            vec!["--shards", "5"],
            "the sweep has 4 runs, too few for 5 shards",
        ),
        (path, vec!["--build", "false"], "--build"),
        ("/nowhere".into(), vec![], "sbatch is not on PATH"),
    ] {
        let mut submitting = bench_cli();
        submitting
            .args(sweep("--force"))
            .args(flags)
            .current_dir(place.path());
        let output = submitting.env("PATH", path).output().unwrap();
        assert!(
            !output.status.success() && stderr(&output).contains(problem),
            "{}",
            stderr(&output)
        );
        assert_eq!(records(&place.path().join("out")).len(), 1, "{problem}");
    }
}
