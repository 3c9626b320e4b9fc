//! What no witness shows: the files that a script merely names, and the user's script for Maelstrom.

use std::fs;

use super::layouts::Project;
use crate::common::tool::{Tool, has};
use crate::common::{called, fake, fixtures, records, tools};

const SWEEP: &str = "sweep --node-count 2 --time-limit 2 --rate 20 --batch-timeout 100 --runs 1 --no-plots --name mine";
const OTHER_SCRIPT: &str = "the script for Maelstrom has changed";

/// A timer on processor time keeps a Python node out of simulated time, as any node is on a Mac.
const UNTRACEABLE: &str = "'import signal' 'signal.setitimer(signal.ITIMER_PROF, 100)' 'signal.setitimer(signal.ITIMER_PROF, 0)'";

/// Runs a command that must succeed, and returns its messages on one line.
fn messages_of(project: &Project, command: &str) -> String {
    let (status, messages) = project.shell(&format!("export BENCH_CLI={}; {command}", called()));
    assert_eq!(status, 0);
    messages.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the shell command that writes a script for Maelstrom, which gives the nodes this `value`.
fn write_script(value: u32) -> String {
    format!(
        r#"script start 'export HOLD={value}' 'exec {} "$@"'"#,
        fake().display()
    )
}

#[test]
fn slow_a_named_file_counts_unless_the_node_writes_it() {
    if !has(Tool::Python) {
        return;
    }
    // The witness of the second node does not reach its settings.
    for beginning in [UNTRACEABLE, ""] {
        let project = Project::new(&format!(
            r#"write .gitignore secret.json; write conf.json 1; write secret.json 1; write starts.txt 0
               python node.py {beginning} FACTOR=1 'if len(sys.argv) > 5: print(["conf.json", "secret.json", "optional.json"])' \
                   'for name in ["starts.txt", "created.txt"]: print(1, file=open(HERE + "/" + name, "a"), flush=True)' "$START_PY""#
        ));
        let command = format!(
            "$BENCH_CLI {SWEEP} --maelstrom {:?} --bin ./node.py",
            fake()
        );
        let sweep = || messages_of(&project, &command);
        sweep();
        project.shell("write unnamed.json 1");
        assert!(sweep().contains("nothing to measure"));

        for (file, change) in [
            ("conf.json", "conf.json"),
            ("secret.json", "secret.json"),
            ("optional.json", "optional.json is new"),
        ] {
            project.shell(&format!("write {file} 2"));
            assert!(sweep().contains(&format!("the node has changed ({change})")));
        }
        assert!(sweep().contains("nothing to measure"));
        messages_of(&project, "git add results; ! git grep --cached secret.json");
    }
}

#[test]
fn slow_a_named_file_that_no_simulated_run_reads_does_not_count() {
    let project = Project::new(
        r#"write unused.conf 1; script run FACTOR=1 '[ $# -lt 5 ] || cat "$(dirname "$0")/unused.conf"' "$START""#,
    );
    let command = format!("$BENCH_CLI {SWEEP} --engine simulated --bin ./run");
    messages_of(&project, &command);

    project.shell("write unused.conf 2");
    assert!(messages_of(&project, &command).contains("nothing to measure"));
}

#[test]
fn slow_an_edited_script_starts_a_version_and_its_undoing_brings_the_rows_back() {
    for node in ["--bin ./run", ""] {
        let project = Project::new(&format!(
            r#"script run FACTOR=1 "$START"; {}"#,
            write_script(0)
        ));
        let sweep = || {
            messages_of(
                &project,
                &format!("MAELSTROM=./start $BENCH_CLI {SWEEP} {node}"),
            )
        };
        sweep();
        let first = records(&project.path("results/mine"));

        project.shell(&write_script(0));
        assert!(sweep().contains("nothing to measure"));

        project.shell(&write_script(1));
        assert!(sweep().contains(OTHER_SCRIPT));
        assert_eq!(records(&project.path("results/mine.v1")), first);

        project.shell(&write_script(0));
        assert!(sweep().contains("measured before"));
        assert_eq!(records(&project.path("results/mine")), first);

        let find_digest = "digest=$(grep -Eo '[0-9a-f]{16}' results/mine/maelstrom.toml); git add results; ! git grep --cached $digest";
        messages_of(&project, find_digest);
    }
}

#[test]
fn slow_a_script_that_has_never_worked_is_repaired_without_a_version() {
    let project = Project::new("script start 'exit 0'");
    let sweep = format!("{SWEEP} --maelstrom ./start --skip-preflight");
    assert_ne!(project.bench(&sweep).0, 0);
    assert_eq!(records(&project.path("results/mine")).len(), 1);

    project.shell(&write_script(0));
    assert_eq!(project.bench(&sweep).0, 0);
    assert!(project.bench(&sweep).1.contains("nothing to measure"));
    assert!(!project.path("results/mine.v1").exists());
}

#[test]
fn slow_maelstroms_own_launcher_counts_only_once_it_is_edited() {
    let project = Project::new(&format!(
        r#"script ../bin/java 'while [ $# -gt 0 ] && [ "$1" != test ]; do shift; done' 'exec {} "$@"'
           write lib/maelstrom.jar ''
           script start SCRIPT_DIR=$PWD 'exec java -Djava.awt.headless=true -jar "${{SCRIPT_DIR}}/lib/maelstrom.jar" "$@"'"#,
        fake().display()
    ));
    let command = format!(
        "PATH=$PWD/../bin:{:?} $BENCH_CLI {SWEEP} --maelstrom ./start --skip-preflight",
        tools()
    );
    messages_of(&project, &command);

    project.shell("echo '# Another release.' >>start");
    assert!(messages_of(&project, &command).contains("nothing to measure"));

    project.shell("sed -i '2i export HOLD=1' start");
    assert!(messages_of(&project, &command).contains(OTHER_SCRIPT));
}

#[test]
fn slow_the_script_of_confirm_counts_only_for_the_confirmation() {
    let project = Project::new(&write_script(0));
    let sweep = format!("{SWEEP} --engine simulated --runs 3 --max-latency 9000");
    let confirm = "confirm results/mine --maelstrom ./start --runs 1";
    assert_eq!(project.bench(&sweep).0, 0);
    project.bench(confirm);

    project.shell(&write_script(1));
    let (status, messages) = project.bench(confirm);
    assert!(status != 0 && messages.contains(OTHER_SCRIPT));
    project.bench(&sweep);
    assert!(!project.path("results/mine.v1").exists());
    assert!(
        !project
            .bench(&format!("{confirm} --force"))
            .1
            .contains(OTHER_SCRIPT)
    );
}

/// Each sweep has the name of its engine. `node.sh` names `conf.json`, which no run reads, and `untraceable.py` reads that
/// file. `maelstrom.v1` is a copy of `maelstrom`. The sweeps of `node.sh` have a note of their witness.
#[test]
fn slow_sweeps_of_0167e019_resume_without_a_run_and_take_up_named_files_and_the_script() {
    if !has(Tool::Python) || !fs::exists("/usr/bin/python3").unwrap() {
        return;
    }
    let archive = fixtures().join("sweeps/witness-0167e019.tar.gz");
    for (name, node, edit, change) in [
        ("simulated", "node.sh", "echo >>node.sh", "(node.sh)"),
        ("embedded", "node.sh", "echo >>conf.json", "(conf.json)"),
        (
            "untraceable",
            "untraceable.py",
            "echo >>conf.json",
            "(conf.json)",
        ),
        ("maelstrom", "node.sh", "echo >>conf.json", "(conf.json)"),
        ("maelstrom", "node.sh", "echo >>start", OTHER_SCRIPT),
    ] {
        let project = Project::new(&format!("tar -xzf {archive:?}"));
        let command =
            format!("MAELSTROM=./start $BENCH_CLI sweep --bin ./{node} --name {name} --no-plots");
        let folder = project.path("results").join(name);
        let rows = records(&folder);

        assert!(messages_of(&project, &command).contains("nothing to measure"));
        assert_eq!(records(&folder), rows);

        // The new rows have another version of bench-cli.
        let more_runs = format!("{command} --runs {}", rows.len() + 1);
        let said = messages_of(&project, &more_runs);
        assert!(records(&folder).len() > rows.len(), "{said}");
        assert!(
            !said.contains("earlier sweep") && !said.contains("engines made"),
            "{said}"
        );

        project.shell(edit);
        let messages = messages_of(&project, &command);
        assert!(messages.contains(change) && !messages.contains("measured before"));
    }
}
