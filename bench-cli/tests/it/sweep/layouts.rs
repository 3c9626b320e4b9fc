//! Stored rows count only for the files that have made them, in the many ways in which people lay out a node.
//!
//! Each layout is a shell script that creates a project. `$NODE` is the bundled node, which the project's own code
//! starts once it has found its factor for the timeout. The edit raises that factor, which fails the gate.

use std::fs;
use std::path::PathBuf;

use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, called, fake, records, seeded, stderr};

pub(super) const SWEEP: &str = "sweep --seed 1 --no-plots --node-count 2 --rate 20 --time-limit 3 --runs 1 --batch-timeout 300 \
                     --name mine --fail-if 'stable_max_ms > 800'";

/// Shell functions for the layouts. `script FILE LINE…` writes a shell script, and `python FILE LINE…` one in Python.
/// `$START` and `$START_PY` start the node with the `FACTOR`.
const PRELUDE: &str = r##"
write() { file=$1 && shift && mkdir -p "$(dirname "$file")" && printf '%s\n' "$@" >"$file"; }
script() { name=$1 && shift && write "$name" '#!/bin/sh' "$@" && chmod +x "$name"; }
python() { name=$1 && shift && write "$name" "#!$PYTHON" 'import json, os, sys' 'HERE = os.path.dirname(os.path.realpath(__file__))' "$@" && chmod +x "$name"; }
venv() { "$PYTHON" -m venv --without-pip .venv && SITE=$(echo "$PWD"/.venv/lib/python*/site-packages); }
PYTHON=$(python3 -c 'import sys; print(sys.executable)')
START="exec $NODE --batch-timeout \$((FACTOR * BATCH_TIMEOUT_MS))ms"
START_PY="os.execv('$NODE', ['node', '--batch-timeout', str(FACTOR * int(os.environ['BATCH_TIMEOUT_MS'])) + 'ms'])"
START_JS="process.execve('$NODE', ['node', '--batch-timeout', FACTOR * process.env.BATCH_TIMEOUT_MS + 'ms'])"
"##;

const HARMLESS_CHANGES: &str = "echo hello >README.md; echo 'print(1)' >figure.py; find . -type f -name '*.py' -exec touch {} +
                                git add -A; git -c user.name=a -c user.email=a@example.com commit -qm results";

struct Layout {
    /// Creates the project in the current folder. `../bin` is on `PATH`.
    files: &'static str,
    node: &'static str,
    edit: &'static str,
}

macro_rules! layouts {
    ($($name:ident: $node:literal, $files:literal, $edit:literal;)*) => {
        $(#[test]
        fn $name() {
            assert_identity(&Layout { files: $files, node: $node, edit: $edit });
        })*
    };
}

layouts! {
    one_script: "--bin ./run", r#"script run FACTOR=1 "$START""#, "sed -i s/=1/=4/ run";
    slow_a_sourced_file: "--bin ./run", r#"write vars FACTOR=1; script run '. "$(dirname "$0")/vars"' "$START""#, "write vars FACTOR=4";
    slow_a_build_output_above_the_wrapper: "--bin scripts/run",
        r#"script scripts/run 'cd $(dirname $0)/..' 'exec ./target/node'; script target/node FACTOR=1 "$START"; touch target/CACHEDIR.TAG"#,
        "sed -i s/=1/=4/ target/node";
    slow_a_program_on_the_path: "--bin ./run", r#"script run 'exec installed -v'; script ../bin/installed FACTOR=1 "$START""#,
        "sed -i s/=1/=4/ ../bin/installed";
    slow_a_class_in_the_working_directory: "--bin ./run",
        r#"script ../bin/java '. ./$1.class' "$START"; script run 'cd "$(dirname "$0")/out"' 'exec java Main'; write out/Main.class FACTOR=1"#,
        "write out/Main.class FACTOR=4";
    slow_another_language: "--bin ./run",
        r#"script ../bin/php '. "$1"' "$START"; script run 'exec php "$(dirname "$0")/node.php"'; write node.php FACTOR=1"#,
        "write node.php FACTOR=4";
    slow_a_wildcard: "--bin ./run", r#"script run 'exec "$(dirname "$0")"/dist/node-*'; script dist/node-1 FACTOR=1 "$START""#,
        r#"rm dist/node-1; script dist/node-2 FACTOR=4 "$START""#;
    slow_a_link_to_a_folder: "--bin ./run",
        r#"write a/vars FACTOR=1; write b/vars FACTOR=4; ln -s a now; script run '. "$(dirname "$0")/now/vars"' "$START""#,
        "ln -sfn b now";
    slow_a_file_outside_the_project: "--bin ./run", r#"write ../vars FACTOR=1; script run ". $PWD/../vars" "$START""#, "write ../vars FACTOR=4";
    slow_a_file_in_an_argument: r#"--bin ./run --node-args "$PWD/factor""#,
        r#"write factor 1; script run 'read FACTOR <"$1"' "$START""#, "write factor 4";
    slow_a_file_that_a_parameter_chooses: "--bin ./run --param kind=a,b --node-args '{kind}'",
        r#"write a.conf FACTOR=1; write b.conf FACTOR=1; script run '. "$(dirname "$0")/$1.conf"' "$START""#, "write b.conf FACTOR=4";
    slow_optional_settings_that_appear: "--bin ./run",
        r#"script run FACTOR=1 'own=$(dirname "$0")/.env' 'if [ -f $own ]; then . $own; fi' "$START""#, "write .env FACTOR=4";
    slow_optional_settings_that_go: "--bin ./run",
        r#"write .env FACTOR=1; script run FACTOR=4 'own=$(dirname "$0")/.env' 'if [ -f $own ]; then . $own; fi' "$START""#, "rm .env";
    slow_state_that_the_node_reads_and_writes: "--bin ./run",
        r#"write vars FACTOR=1; script run 'cd "$(dirname "$0")"' '. ./vars' '[ -f starts ] && read last <starts' 'echo $$ >>starts' "$START""#,
        "write vars FACTOR=4";
    slow_defaults_that_the_node_creates: "--bin ./run",
        r#"script run 'cd "$(dirname "$0")"' '[ -f vars ] || echo FACTOR=1 >vars' '. ./vars' "$START""#, "write vars FACTOR=4";
    a_module: "--bin ./node.py", r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' "$START_PY""#, "write conf.py 'FACTOR = 4'";
    slow_a_computed_import: "--bin ./node.py",
        r#"write conf.py FACTOR=1; python node.py 'FACTOR = __import__("fnoc"[::-1]).FACTOR' "$START_PY""#, "write conf.py 'FACTOR = 4'";
    slow_a_package_that_hides_a_module: "--bin ./node.py",
        r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' "$START_PY""#, "write conf/__init__.py FACTOR=4";
    slow_a_link_to_the_script: "--bin ./link",
        r#"write src/conf.py FACTOR=1; python src/node.py 'from conf import FACTOR' "$START_PY"; ln -s src/node.py link"#,
        "write src/conf.py 'FACTOR = 4'";
    slow_a_script_in_an_argument: r#"--bin "$PYTHON" --node-args "$PWD/node.py""#,
        r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' "$START_PY""#, "write conf.py 'FACTOR = 4'";
    slow_settings_beside_a_log: "--bin ./node.py",
        r#"write conf.json 1; python node.py 'print(os.urandom(4), file=open(HERE + "/trace", "a"), flush=True)' 'FACTOR = json.load(open(HERE + "/conf.json"))' "$START_PY""#,
        "write conf.json 4";
    slow_settings_that_are_opened_for_writing: "--bin ./node.py",
        r#"write conf.json 1; python node.py 'FACTOR = json.load(open(HERE + "/conf.json", "r+"))' "$START_PY""#, "write conf.json 4";
    slow_state_that_is_saved_by_renaming: "--bin ./node.py",
        r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' 'state, draft = HERE + "/state", HERE + "/" + os.urandom(8).hex()' 'old = open(state).read() if os.path.exists(state) else ""' 'with open(draft, "w") as file: file.write(old + "x")' 'os.rename(draft, state)' "$START_PY""#,
        "write conf.py 'FACTOR = 4'";
    slow_a_log_that_is_rotated: "--bin ./node.py",
        r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' 'import logging.handlers' 'logging.raiseExceptions = False' 'logging.basicConfig(handlers=[logging.handlers.RotatingFileHandler(HERE + "/node.log", maxBytes=90, backupCount=3)])' 'for _ in range(5): logging.error(os.environ["BATCH_TIMEOUT_MS"] * 9)' "$START_PY""#,
        "write conf.py 'FACTOR = 4'";
    slow_a_program_beside_a_draft: "--bin ./run",
        r#"cp /bin/echo factor; script run 'cd "$(dirname "$0")"' 'mv "$(mktemp state.XXXXXX)" state' 'FACTOR=$(./factor 1 4)' 'FACTOR=${FACTOR%% *}' 'FACTOR=${FACTOR:-4}' "$START""#,
        "rm factor; cp /bin/true factor";
    slow_code_beside_a_copied_table: "--bin ./run",
        r#"script run 'exec "$(dirname "$0")/3e/node"'; script 3e/node FACTOR=1 "$START"; write 3e/sweep.csv engine; write 3e/sweep.toml ''"#,
        "sed -i s/=1/=4/ 3e/node";
    slow_modules_that_are_cached_elsewhere: r#"--bin ./node.py --node-env PYTHONDONTWRITEBYTECODE= --node-env "PYTHONPYCACHEPREFIX=$PWD/../compiled""#,
        r#"write conf.py FACTOR=1; python node.py 'from conf import FACTOR' "$START_PY""#, "write conf.py 'FACTOR = 4'";
    slow_settings_that_git_ignores: "--bin ./run",
        r#"write .gitignore .env; write .env FACTOR=1; script run '. "$(dirname "$0")/.env"' "$START""#, "write .env FACTOR=4";
    slow_settings_in_a_database: "--bin ./node.py",
        r#""$PYTHON" -c 'import sqlite3; sqlite3.connect("db").execute("pragma user_version = 1")'; python node.py 'import sqlite3' '[FACTOR] = sqlite3.connect(HERE + "/db").execute("pragma user_version").fetchone()' "$START_PY""#,
        r#""$PYTHON" -c 'import sqlite3; sqlite3.connect("db").execute("pragma user_version = 4")'"#;
    // A build may use any code of its copy, so the harmless script is there from the start.
    slow_a_source_that_is_built: "--source src --build 'cp src/node.sh src/node' --bin src/node --vary batch_timeout=WAIT_MS",
        r#"write figure.py 'print(1)'; write src/vars FACTOR=1; script src/node.sh WAIT_MS=100 'BATCH_TIMEOUT_MS=$WAIT_MS' '. "$(dirname "$0")/vars"' "$START""#, "write src/vars FACTOR=4";
    slow_a_search_path_in_the_wrapper: "--bin ./run",
        r#"write lib/conf.py 'print(1)'; script run 'export PYTHONPATH="$(dirname "$0")/lib"' "FACTOR=\$($PYTHON -m conf)" "$START""#,
        "write lib/conf.py 'print(2 + 2)'";
    slow_a_wrapper_of_a_virtual_environment: "--bin ./run",
        r#"venv; write "$SITE/app.pth" "$PWD/src"; write src/app/conf.py FACTOR=1; python src/app/__main__.py 'from .conf import FACTOR' "$START_PY"; script run 'exec "$(dirname "$0")/.venv/bin/python" -m app'"#,
        "write src/app/conf.py 'FACTOR = 4'";
    slow_an_installed_package: "--bin .venv/bin/app",
        r#"venv; write "$SITE/conf.py" FACTOR=1; PYTHON=$PWD/.venv/bin/python; python .venv/bin/app 'from conf import FACTOR' "$START_PY""#,
        "write .venv/lib/python*/site-packages/conf.py 'FACTOR = 4'";
    slow_a_package_in_node_modules: "--bin ./node.js",
        r#"write node_modules/conf/index.js 'exports.FACTOR = 1'; write node.js '#!/usr/bin/env node' 'const {FACTOR} = require("conf")' "$START_JS"; chmod +x node.js"#,
        "write node_modules/conf/index.js 'exports.FACTOR = 4'";
    slow_a_source_with_a_module: "--source . --vary batch_timeout=WAIT_MS",
        r#"write conf.py FACTOR=1; python node.py '# Answers with init_ok.' 'from conf import FACTOR' 'WAIT_MS = 100' 'os.environ["BATCH_TIMEOUT_MS"] = str(WAIT_MS)' "$START_PY""#,
        "write conf.py 'FACTOR = 4'";
    slow_a_source_with_settings_and_a_second_node: "--source . --vary batch_timeout=WAIT_MS",
        r#"write conf.json 1; python node.py '# Answers with init_ok.' 'FACTOR = json.load(open(HERE + "/" + "nosj.fnoc"[::-1]))' 'WAIT_MS = 100' 'os.environ["BATCH_TIMEOUT_MS"] = str(WAIT_MS)' "$START_PY""#,
        "cp node.py broadcast.py; write conf.json 4";
}

pub(super) struct Project(pub(super) Place);

impl Project {
    pub(super) fn new(files: &str) -> Project {
        let project = Project(Place::new());
        fs::create_dir(project.path("")).unwrap();
        assert_eq!(project.shell(&format!("git init -q; {files}")).0, 0);
        project
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path("project").join(name)
    }

    /// Returns the exit status and the messages.
    pub(super) fn shell(&self, script: &str) -> (i32, String) {
        let path = format!(
            "{}:{}",
            self.0.path("bin").display(),
            std::env::var("PATH").unwrap()
        );
        let mut shell = seeded("sh");
        shell
            .args(["-ec", &format!("{PRELUDE}{script}")])
            .current_dir(self.path(""));
        let output = shell
            .env("NODE", built_node())
            .env("PATH", path)
            .output()
            .unwrap();
        let messages = stderr(&output) + &crate::common::stdout(&output);
        println!("$ {script}\n{messages}");
        (output.status.code().unwrap(), messages)
    }

    pub(super) fn bench(&self, arguments: &str) -> (i32, String) {
        self.shell(&format!("{} {arguments}", called()))
    }
}

fn assert_identity(layout: &Layout) {
    if !has(Tool::Python) || layout.files.contains("START_JS") && !has(Tool::Node) {
        return;
    }
    let project = Project::new(layout.files);
    let sweep = || project.bench(&format!("{SWEEP} --engine simulated {}", layout.node));
    let rows = |name: &str| records(&project.path("results").join(name));
    let description = || fs::read_to_string(project.path("results/mine/sweep.toml")).unwrap();
    assert_eq!(sweep().0, 0);
    let first = (rows("mine"), description());

    for change in [":", HARMLESS_CHANGES] {
        assert_eq!(project.shell(change).0, 0);
        assert_eq!(sweep().0, 0);
        assert_eq!((rows("mine"), description()), first);
        assert!(!project.path("results/mine.v1").exists());
    }

    let gate = || {
        project.bench(
            "plot results/mine --max-latency 800 --fail-if unmet-without-patch -o ../fit.svg",
        )
    };
    assert!(!gate().1.contains("has changed"));

    assert_eq!(project.shell(layout.edit).0, 0);
    let is_noticed_by_gate = gate().1.contains("the node has changed");
    let (status, messages) = sweep();
    // Only a run shows which files are new.
    let named = messages.lines().collect::<Vec<_>>().join(" ");
    let has_only_new_files = named
        .split_once("the node has changed (")
        .is_some_and(|(_, files)| files.split([',', ')']).next().unwrap().ends_with("is new"));
    assert!(is_noticed_by_gate || has_only_new_files);
    assert_eq!(status, 3);
    assert!(messages.contains("the node has changed ("));
    assert_eq!(rows("mine.v1"), first.0);
}

const WITH_FILE_OUTSIDE: &str = r#"write ../private-vars FACTOR=1; write vars ''; script run ". $PWD/../private-vars" '. "$(dirname "$0")/vars"' 'echo >>"$(dirname "$0")/../starts"' "$START""#;

#[test]
fn slow_no_committed_file_names_a_file_outside_and_a_reader_starts_nothing() {
    let project = Project::new(WITH_FILE_OUTSIDE);
    let sweep = format!("{SWEEP} --engine simulated --bin ./run");
    assert_eq!(project.bench(&sweep).0, 0);
    let starts = || fs::read(project.0.path("starts")).unwrap().len();
    let before = starts();

    project.shell("write ../private-vars FACTOR=4");
    let (_, messages) = project.bench(&format!("{sweep} --dry-run"));
    assert!(messages.contains("would move to"));
    let gate = "plot results/mine --max-latency 800 --fail-if unmet-without-patch";
    assert_ne!(project.bench(gate).0, 0);
    assert_eq!(starts(), before);

    assert_eq!(
        project
            .shell("git add results; ! git grep --cached private-vars")
            .0,
        0
    );
    assert_eq!(
        project
            .shell("git grep -q --cached '^vars = ' results/mine/sweep.toml")
            .0,
        0
    );
}

#[test]
fn slow_confirming_an_edited_node_does_not_vouch_for_the_old_rows() {
    let project = Project::new(WITH_FILE_OUTSIDE);
    let sweep = || {
        project.bench(&format!(
            "{SWEEP} --engine simulated --bin ./run --runs 3 --max-latency 5000"
        ))
    };
    assert_eq!(sweep().0, 0);

    project.shell("write ../private-vars FACTOR=4");
    project.bench("confirm results/mine --engine simulated");
    assert_eq!(sweep().0, 3);
    assert!(project.path("results/mine.v1/confirm/sweep.csv").exists());
}

#[test]
fn slow_under_maelstrom_an_import_counts_although_no_probe_has_reached_it() {
    let project = Project::new(
        r#"write lazy.py ''; write conf.json 1; script run 'exec "$(dirname "$0")"/*.node'
           python a.node 'if len(sys.argv) > 5: import lazy' 'FACTOR = json.load(open(HERE + "/conf.json"))' "$START_PY"; mv a.node a.py; ln -s a.py a.node"#,
    );
    let sweep = format!(
        "sweep --maelstrom {:?} --bin ./run --batch-timeout 100 --runs 1 --no-plots --name mine",
        fake()
    );
    assert_eq!(project.bench(&sweep).0, 0);
    project.shell(HARMLESS_CHANGES);
    assert!(project.bench(&sweep).1.contains("nothing to measure"));

    for file in ["lazy.py", "conf.json"] {
        project.shell(&format!("write {file} 2"));
        assert!(
            project
                .bench(&sweep)
                .1
                .contains(&format!("the node has changed ({file})"))
        );
    }
}

#[test]
fn slow_a_folder_without_a_list_is_undecided_about_todays_code_and_becomes_a_version() {
    let project = Project::new(WITH_FILE_OUTSIDE);
    let sweep = || project.bench(&format!("{SWEEP} --engine simulated --bin ./run --runs 3"));
    let gate = |condition: &str| {
        project
            .bench(&format!(
                "plot results/mine --max-latency 800 --fail-if {condition} -o ../fit.svg"
            ))
            .0
    };
    assert_eq!(sweep().0, 0);
    let first = records(&project.path("results/mine"));

    project.shell(r"cd results/mine; rm -r .node-files; sed -i '/^\[node_files/,/^$/d' sweep.toml");
    assert_eq!([gate("unmet"), gate("unmet-without-patch")], [0, 4]);
    assert!(sweep().1.contains("no list of its files"));
    assert_eq!(records(&project.path("results/mine.v1")), first);
    assert!(sweep().1.contains("nothing to measure"));
}

#[test]
fn slow_a_file_that_only_a_later_run_uses_joins_the_list() {
    let project = Project::new(
        r#"write long.conf FACTOR=1; script run FACTOR=1 '[ $BATCH_TIMEOUT_MS = 300 ] || . "$(dirname "$0")/long.conf"' "$START""#,
    );
    let sweep = |flags: &str| project.bench(&format!("{SWEEP} --engine simulated {flags}"));
    assert_eq!(sweep("--bin ./run").0, 0);
    // The other spelling names the same node.
    let other_timeout = SWEEP.replace("--batch-timeout 300", "--batch-timeout 400");
    let (status, messages) =
        project.bench(&format!("{other_timeout} --engine simulated --bin run"));
    assert_eq!(
        (status, records(&project.path("results/mine")).len()),
        (0, 2)
    );
    assert!(messages.contains("the timeouts 300ms, to which this command adds 400ms"));

    // Each new version keeps the grid.
    for (factor, version) in [(4, "mine.v1"), (5, "mine.v2")] {
        project.shell(&format!("write long.conf FACTOR={factor}"));
        let (status, messages) = sweep("--bin ./run --batch-timeout 400");
        assert_eq!(
            (status, records(&project.path("results/mine")).len()),
            (3, 2)
        );
        assert!(
            messages.contains("the node has changed (long.conf)") && messages.contains(version)
        );
    }
}

#[test]
fn slow_a_commit_keeps_the_sweep_of_a_go_node_that_we_build() {
    if !has(Tool::Go) {
        return;
    }
    let project = Project::new(
        r#"write go.mod 'module star' 'go 1.19'; write .gitignore /star
           write main.go 'package main' 'import ("os"; "syscall")' "func main() { syscall.Exec(\"$NODE\", []string{\"node\", \"--batch-timeout\", \"300ms\"}, os.Environ()) }""#,
    );
    let sweep = |flags: &str| {
        project
            .bench(&format!("{SWEEP} --engine simulated --bin ./star {flags}"))
            .1
    };
    sweep("--build 'go build'");
    project.shell(HARMLESS_CHANGES);
    assert!(sweep("--build 'go build'").contains("nothing to measure"));

    project.shell("GOFLAGS= go build");
    let messages = sweep("");
    assert!(
        messages.contains("the node has changed (star)") && messages.contains("-buildvcs=false")
    );
}

#[test]
fn slow_a_clone_is_told_the_stored_build() {
    let project = Project::new(r#"script source FACTOR=1 "$START""#);
    let flags = "--engine simulated --build 'cp source node' --bin ./node";
    assert_eq!(project.bench(&format!("{SWEEP} {flags}")).0, 0);

    let in_clone = format!(
        "mkdir ../clone; cp -r source results ../clone; cd ../clone; {} sweep --name mine",
        called()
    );
    let (_, messages) = project.shell(&in_clone);
    assert!(messages.contains("sweep --name mine --bin ./node --build 'cp source node'"));
}
