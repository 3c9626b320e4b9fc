//! Which program and which files `--source` takes, and what it leaves in its cache.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use crate::common::tool::{Tool, has};
use crate::common::{Place, stderr, stdout};
use crate::source_helpers::says;

const PYTHON: &str = "import time  # init_ok\ntime.sleep(0.2)\n";
const GO: &str =
    "package main\nimport \"time\"\nfunc main() { time.Sleep(200 * time.Millisecond) }\n";

pub fn with_files(files: &[(&str, &str)]) -> Place {
    let place = Place::new();
    for (name, text) in files {
        let file = place.path(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, text).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
    }
    place
}

/// Runs a command whose cache lies in the project, and returns what it printed.
fn said(place: &Place, command: &str) -> String {
    let mut command = place.bench(&command.split(' ').collect::<Vec<_>>());
    let output = command
        .env("XDG_CACHE_HOME", place.path(".cache"))
        .output()
        .unwrap();
    stdout(&output) + &stderr(&output)
}

#[track_caller]
fn assert_choice(files: &[(&str, &str)], expected: &str) {
    let said = said(
        &with_files(files),
        "sweep --source . --challenge 3e --runs 1 --dry-run",
    );
    assert!(said.contains(expected), "{files:?}\n{said}");
}

#[test]
fn the_users_own_script_is_taken_and_named() {
    assert_choice(
        &[
            ("broadcast_3b.py", PYTHON),
            ("broadcast_3e_latest.py", PYTHON),
            ("test_3e.py", PYTHON),
        ],
        "node: broadcast_3e_latest.py",
    );
    for mark in ["other/.git", "other/src/maelstrom/core.clj"] {
        assert_choice(
            &[
                ("gossip/main.py", PYTHON),
                ("other/broadcast.py", PYTHON),
                (mark, ""),
            ],
            "node: gossip/main.py",
        );
    }
    let ruby = "#!/bin/sh\n# broadcast_ok\n";
    assert_choice(
        &[
            ("nodes/broadcast.rb", ruby),
            ("test-broadcast.sh", "#!/bin/sh\n"),
        ],
        "node: nodes/broadcast.rb",
    );
    assert_choice(
        &[
            ("old/broadcast_3b.py", PYTHON),
            ("old/broadcast_3c.py", PYTHON),
            ("node.py", PYTHON),
        ],
        "--source old/broadcast_3c.py\nOthers, whose names fit less: node.py",
    );
    assert_choice(
        &[("Main.kt", "")],
        "--source . --challenge 3e --runs 1 --dry-run --build COMMAND --bin PROGRAM",
    );
    let jitter = "import random, time  # init_ok\ntime.sleep(random.uniform(0.1, 0.3))\n";
    assert_choice(&[("node.py", jitter)], "--vary node.py:2:27  time.sleep(");
}

#[test]
fn slow_go_says_which_files_are_programs() {
    if !has(Tool::Go) {
        return;
    }
    let module = ("go.mod", "module node\ngo 1.19\n");
    let ignored = format!("//go:build ignore\n\n{GO}");
    assert_choice(
        &[
            module,
            ("main.go", GO),
            ("broadcast.go", &ignored),
            ("_3e.go", GO),
        ],
        "--vary main.go",
    );
    assert_choice(
        &[module, ("main.go", GO), ("broadcast/main.go", GO)],
        "--vary broadcast/main.go",
    );
    assert_choice(
        &[module, ("main.go", GO), ("tools/main.go", GO)],
        "--vary main.go",
    );
}

#[test]
fn a_project_of_another_language_gets_the_users_command_with_its_build() {
    let mix = "[app: :gossip, escript: [main_module: G]]";
    let place = with_files(&[("echo/mix.exs", mix), ("broadcast/mix.exs", mix)]);
    for (command, status) in [("sweep", 2), ("test", 254)] {
        let expected = " --source broadcast --challenge 3e --build 'cd broadcast && mix escript.build' --bin broadcast/gossip -- -v\n";
        says(
            &place,
            &format!("{command} --source . --challenge 3e -- -v"),
            status,
            expected,
        );
    }
}

#[test]
fn a_sweep_of_two_challenges_is_refused_if_each_has_its_own_program() {
    let sweep = "sweep --source . --challenge 3e,3d --dry-run";
    let two = with_files(&[("3d.py", PYTHON), ("3e.py", PYTHON)]);
    let printed = says(&two, sweep, 2, "a sweep measures only one");
    assert!(
        printed.contains("--source 3d.py --challenge 3d\n"),
        "{printed}"
    );

    let of_limits = sweep.replace("--challenge", "--limit");
    says(&two, &of_limits, 2, "--source 3d.py --limit 3d\n");

    let one = with_files(&[("echo.py", PYTHON), ("3e.py", PYTHON)]);
    assert!(!says(&one, sweep, 0, "node: 3e.py").contains("warning"));
}

#[test]
fn vendored_code_and_the_links_of_tools_have_no_constants() {
    let code = "int main() { usleep(200000); }\n";
    let store = with_files(&[("node.c", code)]);
    let place = with_files(&[
        ("node.c", code),
        ("vendor/library.c", code),
        (".direnv/note", ""),
    ]);
    for link in [".direnv/source", "result", "bazel-node"] {
        symlink(store.path(""), place.path(link)).unwrap();
    }
    let said = said(
        &place,
        "sweep --source . --build make --bin node --runs 1 --dry-run",
    );
    assert!(said.contains("--vary node.c:1"), "{said}");
}

#[test]
fn slow_an_edit_to_any_reachable_module_ends_a_sweep_and_no_copy_stays() {
    if !has(Tool::Python) {
        return;
    }
    let node =
        "import importlib  # init_ok\nWAIT_MS = 100\nimportlib.import_module('app.' + 'peers')\n";
    let place = with_files(&[("node.py", node), ("app/peers.py", "")]);
    let sweep = "sweep --source . --vary WAIT_MS --batch-timeout 100 --runs 1 --node-count 1 --skip-preflight --out out";
    said(&place, sweep);
    assert!(said(&place, sweep).contains("done already"));
    fs::write(place.path("app/peers.py"), "broken = True\n").unwrap();
    assert!(said(&place, sweep).contains("its earlier sweep is now out.v1"));
    let cached = fs::read_dir(place.path(".cache/bench-cli")).unwrap();
    assert!(
        cached
            .flatten()
            .all(|entry| entry.path().is_file() || entry.file_name() == "typed")
    );
}
