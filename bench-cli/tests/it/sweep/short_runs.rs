//! Every start of a node has the settings of a run of its command. The projects are written as in [`super::layouts`].

use std::fs;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use super::layouts::Project;
use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{called, kill, records, seeded};

const SWEEP: &str = "sweep --seed 1 --no-plots --rate 20 --time-limit 3 --runs 1 --batch-timeout 300 --name mine --bin ./run";

/// Returns the status of a simulated sweep after the assignments in `before`, and its messages on one line.
fn sweep(project: &Project, before: &str, flags: &str) -> (i32, String) {
    let (status, messages) = project.shell(&format!(
        "{before} {} {SWEEP} --engine simulated {flags}",
        called()
    ));
    (
        status,
        messages.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

/// Makes the note of the witness look like that of another build of bench-cli.
fn upgrade(project: &Project) {
    let change = r#"sed -i 's/^set_up = .*/set_up = "0"/' $(grep -rl '^set_up' results/mine)"#;
    assert_eq!(project.shell(change).0, 0);
}

/// Sends each value to its one peer, which complains if that has taken longer than `PATIENCE` seconds.
const IMPATIENT_NODE: &str = r#"import os, time
seen = []
def send(m, dest, body):
    print(json.dumps({"src": m["dest"], "dest": dest, "body": body}), flush=True)
for line in sys.stdin:
    m = json.loads(line); b = m["body"]
    seen += [b["message"]] if "message" in b else []
    if b["type"] == "broadcast":
        send(m, "n1" if m["dest"] == "n0" else "n0", {"type": "value", "message": b["message"], "at": time.time()})
    if "msg_id" in b:
        more = {"messages": seen} if b["type"] == "read" else {}
        send(m, m["src"], {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], **more})
    elif "at" in b and time.time() - b["at"] > float(os.environ.get("PATIENCE", 5)):
        send(m, m["src"], {"type": "too_late"})
"#;

#[test]
fn slow_the_witness_has_the_latency_of_its_sweep() {
    if !has(Tool::Python) {
        return;
    }
    let project = Project::new("true");
    write_python_node(&project.path("run"), IMPATIENT_NODE);
    let flags = "--node-count 2 --latency 400";
    assert_eq!(sweep(&project, "", flags).0, 0);
    assert!(
        sweep(&project, "PATIENCE=1", flags)
            .1
            .contains("nothing to measure")
    );
    assert!(
        sweep(&project, "PATIENCE=0.3", flags)
            .1
            .contains("behaves differently")
    );
}

#[test]
fn slow_each_start_gets_a_data_folder_but_never_the_users() {
    let project = Project::new(
        r#"mkdir ../data; script run 'echo start >>"${DATA_DIR:?}/starts"' 'FACTOR=${FACTOR:-1}' "$START""#,
    );
    let with_kills = "--node-count 2 --nemesis kill --nemesis-interval 100";
    let messages = sweep(&project, "", with_kills).1;
    assert!(
        !messages.contains("does not start") && records(&project.path("results/mine")).len() == 1
    );
    assert!(
        sweep(&project, "FACTOR=4", with_kills)
            .1
            .contains("behaves differently")
    );

    // A finished sweep makes nothing but short starts.
    let own = project.0.path("data").display().to_string();
    for (variable, flag) in [
        (String::new(), format!("--node-env DATA_DIR={own}")),
        (format!("DATA_DIR={own}"), String::new()),
    ] {
        let flags = format!("--node-count 2 {flag}");
        sweep(&project, &format!("rm -r results; {variable}"), &flags);
        let messages = sweep(&project, &format!("rm ../data/*; {variable}"), &flags).1;
        assert!(messages.contains("nothing to measure"));
        assert_eq!(fs::read_dir(&own).unwrap().count(), 0);
    }
}

#[test]
fn slow_after_an_upgrade_a_stored_run_shows_a_change() {
    let project = Project::new(r#"script run 'FACTOR=${FACTOR:-1}' "$START""#);
    assert_eq!(sweep(&project, "", "--node-count 2").0, 0);

    upgrade(&project);
    let messages = sweep(&project, "RUST_LOG=info", "--node-count 2").1;
    assert!(messages.contains("repeating a stored run"), "{messages}");
    assert!(messages.contains("nothing to measure") && !messages.contains("only the files"));

    upgrade(&project);
    assert!(
        sweep(&project, "FACTOR=4", "--node-count 2")
            .1
            .contains("behaves differently")
    );
}

#[test]
fn slow_a_command_says_if_it_can_compare_only_the_files() {
    let project = Project::new(r#"script run FACTOR=1 "$START""#);
    let fake = crate::common::fake();
    let count_notes = || {
        let messages = project
            .bench(&format!("sweep --bin ./run --batch-timeout 100 --runs 1 --no-plots --name mine --node-count 2 --maelstrom {fake:?}"))
            .1;
        messages.matches("only the files of your node").count()
    };
    assert_eq!([count_notes(), count_notes()], [0, 0]);
    upgrade(&project);
    assert_eq!([count_notes(), count_notes()], [1, 0]);
}

#[test]
fn slow_random_numbers_from_the_clock_are_no_change_but_a_longer_timeout_is() {
    // Each command that a variable causes moves the clock, and with it the timeout.
    let project = Project::new(
        r#"script run '[ -z "$VERBOSE" ] || sleep 0.013' 'ms=$((300 * ${FACTOR:-1} + 1$(date +%3N) % 97))' "exec $NODE --batch-timeout \${ms}ms""#,
    );
    assert_eq!(sweep(&project, "", "--node-count 3").0, 0);
    assert!(
        sweep(&project, "VERBOSE=1", "--node-count 3")
            .1
            .contains("nothing to measure")
    );
    assert!(
        sweep(&project, "FACTOR=4", "--node-count 3")
            .1
            .contains("behaves differently")
    );
}

#[test]
fn slow_each_value_of_a_parameter_is_first_started_in_real_time() {
    let project = Project::new(r#"script run "date +%F >>$PWD/../\$DESIGN.log" FACTOR=1 "$START""#);
    for values in ["a,b", "1,2"] {
        sweep(
            &project,
            "rm -rf results;",
            &format!("--node-count 2 --param design={values} --node-env 'DESIGN={{design}}'"),
        );
        for value in values.split(',') {
            let dates = fs::read_to_string(project.0.path(&format!("{value}.log"))).unwrap();
            assert!(
                !dates.starts_with("2026-01-01") && dates.ends_with("2026-01-01\n"),
                "{dates}"
            );
        }
    }
}

#[test]
fn slow_a_wrapper_may_wait_for_a_lock_and_a_line_says_so() {
    let project = Project::new(r#"script run "flock $PWD/../lock true" FACTOR=1 "$START""#);
    let lock = "flock ../lock sh -c 'touch ../locked; sleep 5' & until [ -e ../locked ]; do sleep 0.1; done;";
    let (status, messages) = sweep(&project, lock, "--node-count 2 2>&1");
    assert!(status == 0 && messages.contains("waiting for the first start of"));
    assert!(records(&project.path("results/mine"))[0].is_simulated());
}

#[test]
fn slow_a_crash_because_of_the_date_names_the_flag_that_helps() {
    let epoch = jiff::Timestamp::now().as_second();
    let project = Project::new(&format!(
        r#"script run '[ $(date +%s) -ge {epoch} ] || exit 1' FACTOR=1 "$START""#
    ));
    let tested = project
        .bench("test -w broadcast --node-count 2 --time-limit 1 --bin ./run")
        .1;
    assert!(tested.contains("--start-date"));

    let (status, messages) = sweep(&project, "", "--node-count 2");
    assert!(status == 2 && messages.contains("the simulated date 2026-01-01"));
    let date = &messages.split_once("add --start-date ").unwrap().1[..10];
    assert_eq!(
        sweep(&project, "", &format!("--node-count 2 --start-date {date}")).0,
        0
    );

    // The sweep keeps that date, and another one starts a version.
    assert!(
        sweep(&project, "", "--node-count 2")
            .1
            .contains("nothing to measure")
    );
    assert_eq!(
        sweep(&project, "", "--node-count 2 --start-date 2098-01-01").0,
        0
    );
    assert!(project.path("results/mine.v1").exists());
}

#[test]
fn slow_a_crash_on_any_date_is_the_nodes_own() {
    let project = Project::new("script run 'exit 1'");
    let (status, messages) = sweep(&project, "", "--node-count 2");
    assert!(
        status == 1 && messages.contains("does not start") && !messages.contains("--start-date")
    );
}

#[test]
fn slow_the_witness_ends_for_nodes_that_answer_each_other_for_ever() {
    if !has(Tool::Python) {
        return;
    }
    let project = Project::new(
        r#"python run 'for line in sys.stdin:' '    m = json.loads(line); b = m["body"]' \
        '    reply = {"type": b["type"] + "_ok" if m["src"][0] == "c" else "ping", "in_reply_to": b.get("msg_id", 1)}' \
        '    reply.update({"messages": []} if b["type"] == "read" else {})' \
        '    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": reply}), flush=True)' \
        '    if b["type"] == "topology" and m["dest"] == "n0":' \
        '        print(json.dumps({"src": "n0", "dest": "n1", "body": {"type": "ping"}}), flush=True)'"#,
    );
    let (status, messages) = sweep(&project, "", "--node-count 2 --latency 0");
    assert!(status != 0 && messages.contains("messages to each other"));
}

/// Signals the `command` during the start of its node that has this `number`. Returns false if it has fewer starts.
fn is_interrupted_in_start(project: &Project, command: &str, number: usize) -> bool {
    project.shell("rm -f ../starts ../hangs");
    let mut child = seeded(called())
        .args(command.split_whitespace())
        .env("HANG_AT", number.to_string())
        .current_dir(project.path(""))
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    while !project.0.path("hangs").exists() {
        if child.try_wait().unwrap().is_some() {
            return false;
        }
        std::thread::sleep(Duration::from_millis(10));
    }

    let sent = Instant::now();
    kill("TERM", &child.id().to_string());
    let status = child.wait().unwrap();
    // A start that ignored the signal would last for 10 s at least.
    assert!(
        sent.elapsed() < Duration::from_secs(8),
        "{command}, start {number}"
    );
    std::assert_matches!(
        status.code(),
        Some(130 | 143),
        "{command}, start {number}: {status}"
    );
    let left = Command::new("pgrep")
        .arg("-f")
        .arg(project.path("run"))
        .output()
        .unwrap();
    assert!(left.stdout.is_empty(), "{command}, start {number}");
    true
}

#[test]
fn slow_a_signal_ends_each_kind_of_start() {
    let project = Project::new(
        r#"script run "cd $PWD/.." 'echo >>starts' '[ $(wc -l <starts) != "$HANG_AT" ] || { : >hangs; (while :; do :; done); }' FACTOR=1 "$START""#,
    );
    let simulated = format!("{SWEEP} --node-count 1 --engine simulated");
    for (command, starts) in [
        // The wrapper's first start, the witness, the run, and the variation of the witness.
        (format!("{simulated} --force"), 4),
        // Real time adds the check of `init` and the long probe, and makes that variation before the run.
        (
            format!("{SWEEP} --node-count 1 --recovery 1 --real-time --force"),
            6,
        ),
        // The check of `init`, the wrapper's first start, the simulated probe, and the requests.
        (
            "doctor -w broadcast --node-count 1 --engine simulated --bin ./run".to_owned(),
            4,
        ),
        (
            "test -w broadcast --node-count 1 --time-limit 1 --bin ./run".to_owned(),
            2,
        ),
    ] {
        for number in 1..=starts {
            assert!(
                is_interrupted_in_start(&project, &command, number),
                "{command}, start {number}"
            );
        }
    }

    // After an upgrade, the third start repeats a stored run. Its interruption must not renew the note.
    project.shell("rm -r results");
    assert!(!is_interrupted_in_start(&project, &simulated, 0));
    upgrade(&project);
    assert!(is_interrupted_in_start(&project, &simulated, 3));
    assert_eq!(
        project.shell(r#"grep -rq '^set_up = "0"' results/mine"#).0,
        0
    );
}
