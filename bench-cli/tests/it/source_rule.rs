//! The rule of `--source`: a build in the copy equals a build in the user's folder after the patch.
//!
//! Each node here prints its constant and what else it is made of, and exits.

use crate::common::tool::{Tool, has};
use crate::common::{Place, seeded, stderr, stdout};

/// Runs a script in the home folder of a user who keeps that in git, beside a private file.
fn shell(place: &Place, script: &str) -> String {
    let mut shell = seeded("sh");
    let output = shell
        .args(["-ec", script])
        .current_dir(place.path("home"))
        .env_remove("CARGO_TARGET_DIR")
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}\n{}", stderr(&output));
    stdout(&output) + &stderr(&output)
}

/// Lists every file with its checksum, and again if it was written after `stamp`.
const LISTING: &str =
    "find . | sort; find . -type f -exec cksum {} + | sort; find . -newer ../stamp";

fn lay_out(layout: &str) -> Place {
    let place = Place::on_disk();
    std::fs::create_dir_all(place.path("home/code/app")).unwrap();
    shell(
        &place,
        &format!(
            "git init -q; echo private-letter >.netrc; cp .netrc letter.py; cd code; {layout}"
        ),
    );
    place
}

/// Sweeps `home/code/app` at one timeout, and returns what was printed.
fn sweep(place: &Place, flags: &str) -> String {
    let line = format!(
        "sweep --vary WAIT:ms --batch-timeout 250 --runs 1 --node-count 1 --real-time --skip-preflight --force --out ../../../out {flags}"
    );
    let mut command = place.bench(
        &shlex::split(&line)
            .unwrap()
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>(),
    );
    for (name, default) in [
        ("CARGO_HOME", ".cargo"),
        ("RUSTUP_HOME", ".rustup"),
        ("PYENV_ROOT", ".pyenv"),
        ("GOCACHE", ".cache/go-build"),
    ] {
        command.env(
            name,
            std::env::var_os(name)
                .unwrap_or_else(|| std::env::home_dir().unwrap().join(default).into()),
        );
    }
    command
        .env("HOME", place.path("home"))
        .envs(["XDG_CACHE_HOME", "XDG_CONFIG_HOME"].map(|name| (name, place.path("cache"))));
    let output = command
        .current_dir(place.path("home/code/app"))
        .output()
        .unwrap();
    stdout(&output) + &stderr(&output)
}

/// Checks the rule in a clean tree, and again after the user has built there and then edited the word `old`.
fn assert_rule(layout: &str, flags: &str, own_build: &str) {
    let place = lay_out(layout);
    for word in ["old", "new"] {
        let before = shell(&place, &format!("touch ../stamp; {LISTING}"));
        let said = sweep(&place, flags);
        let expected = format!("waits 250 {word}");
        assert!(said.contains(&expected), "{layout}\n{said}");
        assert_eq!(shell(&place, LISTING), before, "{layout}");
        assert_eq!(
            shell(&place, "find ../cache -name .netrc -o -name letter.py"),
            ""
        );

        let base = "cd ../out; patch=$PWD/answer/patches/batch_timeout-250ms.patch; cd $(cut -d'\"' -f2 answer/answer.toml | head -1)";
        let own = shell(
            &place,
            &format!("({base}; git apply $patch); cd code/app; {own_build}"),
        );
        assert!(own.contains(&expected), "{layout}\n{own}");
        shell(
            &place,
            &format!(
                "({base}; git apply -R $patch); cd code; (cd app; {own_build}); for file in $(find . -name 'word.*' -type f ! -name '*.o' ! -name '*.pyc'); do text=$(sed s/old/new/ $file); echo \"$text\" >$file; done"
            ),
        );
    }
}

const C: &str = r#"mkdir lib; echo 'const char *word = "old";' >lib/word.c
    printf '#include <stdio.h>\nextern const char *word;\nint WAIT = 100;\nint main() { fprintf(stderr, "waits %%d %%s\\n", WAIT, word); }\n' >app/main.c"#;

#[test]
fn slow_make_sees_times_folders_and_links_as_they_are() {
    if !has(Tool::Make) || !has(Tool::CCompiler) {
        return;
    }
    for (layout, objects) in [
        ("mkdir app/bin", "main.o ../lib/word.o"),
        (
            "mkdir products; ln -s ../products app/bin; ln -s $PWD/lib app/shared",
            "main.o shared/word.o",
        ),
        (
            "mkdir app/bin; mv lib app/.lib",
            "$(pwd -P)/app/main.o .lib/word.o",
        ),
    ] {
        let layout = format!(
            "{C}; {layout}; printf 'bin/node: %s\\n\\t$(CC) -o $@ $^\\n' \"{objects}\" >app/Makefile"
        );
        assert_rule(
            &layout,
            "--source . --build make --bin bin/node",
            "make -s; bin/node",
        );
    }
}

#[test]
fn an_edit_that_make_does_not_compile_is_reported() {
    if !has(Tool::Make) || !has(Tool::CCompiler) {
        return;
    }
    let header = r#"cd app; echo 'int WAIT = 100;' >wait.h; printf '#include "wait.h"\nint main() {}\n' >node.c; echo 'node: node.o' >Makefile; make -s"#;
    let said = sweep(&lay_out(header), "--source . --build make --bin node");
    assert!(said.contains("does not reach the node"), "{said}");
}

#[test]
fn slow_cargo_builds_a_workspace_or_an_absolute_dependency() {
    let crates = r#"mkdir -p app/src lib/src; echo old >word.txt; echo 'pub const WAIT: u64 = 100;' >wait.rs; ln -s ../../wait.rs lib/src/lib.rs
        echo 'fn main() { eprintln!("waits {} {}", lib::WAIT, include_str!("../../word.txt")) }' >app/src/main.rs
        for name in app lib; do printf '[package]\nname = "%s"\nedition = "2021"\n[dependencies]\n' $name >$name/Cargo.toml; done"#;
    for layout in [
        r#"echo 'lib.path = "../lib"' >>app/Cargo.toml; printf '[workspace]\nmembers = ["*p", "lib"]\n' >Cargo.toml"#,
        r#"echo "lib.path = '$(pwd -P)/lib'" >>app/Cargo.toml"#,
    ] {
        assert_rule(&format!("{crates}; {layout}"), "--source .", "cargo run -q");
    }
}

#[test]
fn slow_a_sweep_leaves_a_workspace_of_all_folders_working() {
    let place = lay_out(
        r#"mkdir app/src; printf '[package]\nname = "app"\nedition = "2021"\n' >app/Cargo.toml
        printf 'const WAIT: u64 = 100;\nfn main() { eprintln!("waits {WAIT}") }\n' >app/src/main.rs
        printf '[workspace]\nmembers = ["*"]\nresolver = "2"\n' >Cargo.toml"#,
    );
    let said = |flags: &str| {
        let line = format!(
            "sweep --batch-timeout 250 --runs 1 --node-count 1 --real-time --skip-preflight {flags}"
        );
        let mut command = place.bench(&line.split(' ').collect::<Vec<_>>());
        let output = command
            .current_dir(place.path("home/code"))
            .output()
            .unwrap();
        stdout(&output) + &stderr(&output)
    };

    let of_source = said("--source app --vary WAIT:ms --name a");
    assert!(of_source.contains("waits 250"), "{of_source}");
    assert!(place.path("home/code/app/results/a/sweep.csv").exists());

    let of_bundled_node = said("--name b");
    assert!(
        of_bundled_node.contains(r#"add "results" to `exclude`"#),
        "{of_bundled_node}"
    );
    let test = place
        .bench(&["test", "-w", "echo", "--bin", "/bin/cat"])
        .current_dir(place.path("home/code"))
        .output()
        .unwrap();
    assert!(
        stdout(&test).contains(r#"add "store" to `exclude`"#),
        "{test:?}"
    );
    shell(
        &place,
        "cd code; cargo metadata --no-deps --format-version 1",
    );
}

#[test]
fn slow_a_build_command_shares_no_folder_of_cargo_with_the_user() {
    let layout = r#"cd app; mkdir src .cargo; echo old >word.txt; printf '[package]\nname = "app"\nedition = "2021"\n' >Cargo.toml
        printf 'const WAIT: u64 = 100;\nfn main() { eprintln!("waits {WAIT} {}", include_str!("../word.txt")) }\n' >src/main.rs
        printf '[build]\nbuild-dir = "%s/../builds"\n' $PWD >.cargo/config.toml"#;
    assert_rule(
        layout,
        "--source . --build 'cargo build' --bin target/debug/app",
        "cargo run -q",
    );
}

#[test]
fn slow_go_builds_a_workspace_with_links_and_embedded_files() {
    if !has(Tool::Go) {
        return;
    }
    let layout = r#"mkdir lib; printf 'package lib\nconst WAIT = 100\n' >wait.go; ln -s ../wait.go lib; echo old >app/word.txt
        printf 'package main\nimport _ "embed"\nimport "x/lib"\n//go:embed word.txt\nvar word string\nfunc main() { println("waits", lib.WAIT, word) }\n' >app/main.go
        for name in app lib; do printf 'module x/%s\ngo 1.19\n' $name >$name/go.mod; done; printf 'go 1.19\nuse ./app\nuse ./lib\n' >go.work"#;
    assert_rule(layout, "--source .", "go build -buildvcs=false; ./app");
}

#[test]
fn slow_python_starts_as_its_author_starts_it() {
    if !has(Tool::Python) {
        return;
    }
    let node = r#"mkdir lib; echo 'WAIT = 100' >lib/pace.py; echo old >app/word.txt
        node() { printf '%s\n' '#!/usr/bin/env python3' 'import os, sys  # init_ok' 'here = os.path.dirname(__file__)' "$1" \
            'def main(): print("waits", WAIT, open(here + "/wo" + "rd.txt").read(), file=sys.stderr)' "$2"; }"#;
    let package = "mv lib app/pack; cd app; mv word.txt pack; touch pack/__init__.py";
    let entry = r#"printf '[project.scripts]\nn = "pack.server:main"\n' >pyproject.toml"#;
    for (layout, arguments) in [
        (r#"node 'sys.path.append(os.path.join(here, "..", "lib")); from pace import WAIT' 'main()' >app/node.py"#.to_owned(), "./node.py"),
        ("ln -s ../lib app; node 'from lib.pace import WAIT' 'main()' >app/node; chmod +x app/node".to_owned(), "./node"),
        (format!("{package}; node 'from .pace import WAIT' 'main()' >pack/__main__.py"), "-m pack"),
        // The project's root is not on the path, and an import may span lines.
        (r#"mv lib app; echo 'exit(1)' >random.py; touch pyproject.toml; node "$(printf 'import random\nfrom lib import (\n pace,\n)\nWAIT_COPY = pace.WAIT')" 'main()' | sed 's/, WAIT,/, WAIT_COPY,/' >app/node.py"#.to_owned(), "./node.py"),
        (format!("{package}; {entry}; node 'from .pace import WAIT' >pack/server.py"), "-c 'from pack.server import *; main()'"),
    ] {
        assert_rule(&format!("{node}; {layout}"), "--source .", &format!("python3 -B {arguments}"));
    }
}

#[test]
fn slow_a_package_that_is_installed_for_editing_is_varied_too() {
    if !has(Tool::Python) {
        return;
    }
    let layout = r#"python3 -m venv --without-pip .venv; mkdir lib; echo 'WAIT = 100' >lib/pace.py; echo 'word = "old"' >app/word.py
        echo 'exit(1)' >lib/random.py; echo $PWD/lib >$(echo .venv/lib/*/site-packages)/lib.pth
        printf 'import random, sys, pace, word  # init_ok\nprint("waits", pace.WAIT, word.word, file=sys.stderr)\n' >app/node.py"#;
    assert_rule(layout, "--source .", "../.venv/bin/python -B node.py");
}

#[test]
fn slow_python_runs_in_the_virtual_environment_of_the_copy() {
    if !has(Tool::Python) {
        return;
    }
    let place = lay_out(
        r#"cd app; python3 -m venv --without-pip .venv
        printf 'import sys  # init_ok\nWAIT = 100\nopen(sys.prefix + "/new", "w")\nprint("waits", WAIT, file=sys.stderr)\n' >node.py"#,
    );
    assert!(sweep(&place, "--source node.py").contains("waits 250"));
    assert!(!place.path("home/code/app/.venv/new").exists());
}

#[test]
fn slow_javascript_finds_installed_packages_and_those_of_its_workspace() {
    if !has(Tool::Node) {
        return;
    }
    let layout = r#"mkdir -p lib node_modules/@my node_modules/other; echo '{}' | tee package.json >app/package.json
        printf 'const WAIT = 100;\nmodule.exports = WAIT;\n' >lib/index.js; ln -s ../../lib node_modules/@my/pace
        echo 'module.exports = "old";' >node_modules/other/word.js
        echo 'console.error("waits", require("@my/pace"), require("other/word"));' >app/node.js"#;
    assert_rule(layout, "--source node.js", "node node.js");
}
