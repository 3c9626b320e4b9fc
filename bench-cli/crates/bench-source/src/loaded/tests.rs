use std::fs;

use super::*;

const BINARY: &str = "\x7fELF";

/// Writes `files`, and lists those that the first one loads. `ROOT` in a text stands for their folder.
fn loaded(files: &[(&str, &str)]) -> String {
    loaded_with("", files)
}

/// Like [`loaded`], for a program that gets the variables and arguments in `launch`.
fn loaded_with(launch: &str, files: &[(&str, &str)]) -> String {
    let place = tempfile::tempdir().unwrap();
    let root = place.path().canonicalize().unwrap().join("my node");
    for (name, text) in files {
        let file = root.join(name);
        fs::create_dir_all(parent(&file)).unwrap();
        fs::write(file, text.replace("ROOT", root.to_str().unwrap())).unwrap();
    }

    let found = loaded_files(
        &root.join(files[0].0),
        &launch.replace("ROOT", root.to_str().unwrap()),
        &[],
    );
    let mut names: Vec<&str> = (found.files.iter())
        .filter_map(|file| file.strip_prefix(&root).ok()?.to_str())
        .collect();
    if !found.is_complete {
        names.push("and the project");
    }
    names.join(" ")
}

#[test]
fn imports_count_transitively_and_neighbours_and_logs_do_not() {
    let python = [
        (
            "node.py",
            "import json, settings\nfrom net import (\n  peers)\nopen('state.json', 'w')\n# see plot.py",
        ),
        ("settings.py", "import limits"),
        ("limits.py", ""),
        ("net/__init__.py", ""),
        ("net/peers.py", ""),
        ("plot.py", ""),
        ("state.json", ""),
    ];
    assert_eq!(
        loaded(&python),
        "limits.py net/__init__.py net/peers.py settings.py"
    );

    let javascript = [
        (
            "node.js",
            "require('./lib/wire')\nrequire('./config.json')\nrequire('left')\nwrite('./state.json')",
        ),
        ("lib/wire.js", ""),
        ("config.json", ""),
        ("state.json", ""),
        ("node_modules/left/index.js", ""),
    ];
    assert_eq!(loaded(&javascript), "config.json lib/wire.js");
    assert_eq!(
        loaded(&[
            ("node.rb", "require_relative 'wire'"),
            ("wire.rb", ""),
            ("other.rb", "")
        ]),
        "wire.rb"
    );
}

#[test]
fn a_wrapper_counts_with_what_it_starts() {
    let others = [
        ("node.py", "import settings"),
        ("settings.py", ""),
        ("target/x.jar", ""),
        ("bin/server", BINARY),
        ("vars", ""),
        ("stop.sh", ""),
        ("my app/n.py", ""),
        ("node.log", ""),
        (".venv/pyvenv.cfg", ""),
        (".venv/bin/python", BINARY),
    ];
    for (command, expected) in [
        (
            "exec java -jar \"$(dirname \"$0\")/target/x.jar\" 2>>node.log",
            "target/x.jar",
        ),
        (
            "DIR=${0%/*}\nexec python3 ${DIR}/node.py # not bin/server",
            "node.py settings.py",
        ),
        (
            "exec $DIR/.venv/bin/python $DIR/node.py",
            "node.py settings.py and the project",
        ),
        (
            "exec '/bin/sh' -c \"ROOT/bin/server\"",
            "bin/server and the project",
        ),
        ("cd $(dirname $0) && exec ./bin/server", "bin/server"),
        (". ./vars; exec python3 -m app", "vars and the project"),
        (r#". "$(dirname "$0")/vars""#, "vars"),
        ("if true; then source $DIR/vars node.log; fi", "vars"),
        (r"exec python3 my\ app/n.py", "my app/n.py"),
        (
            r#"echo "kill $$" >"$(dirname "$0")/stop.sh"; exec bin/server 2>&1"#,
            "bin/server",
        ),
        (r#"echo >&2 "==> starting"; exec bin/server"#, "bin/server"),
        (r#"exec bin/server 2>> "$LOGS/bin/server""#, "bin/server"),
        ("echo 'make sure that it runs' >&2; exec cat", ""),
    ] {
        let script = format!("#!/bin/sh\n{command}\n");
        assert_eq!(
            loaded(&[&[("run", &*script)], &others[..]].concat()),
            expected,
            "{command}"
        );
    }
}

#[test]
fn launchers_of_gradle_and_dotnet_count_with_their_libraries() {
    let gradle = [
        (
            "bin/app",
            "#!/bin/sh\nCLASSPATH=$APP_HOME/lib/app.jar:$APP_HOME/lib/json.jar",
        ),
        ("lib/app.jar", ""),
        ("lib/json.jar", ""),
    ];
    assert_eq!(loaded(&gradle), "lib/app.jar lib/json.jar and the project");

    assert_eq!(
        loaded(&[
            ("app", BINARY),
            ("app.dll", ""),
            ("app.runtimeconfig.json", "")
        ]),
        "app.dll"
    );
    assert_eq!(loaded(&[("app", BINARY), ("other.dll", "")]), "");
}

#[test]
fn a_script_counts_with_the_program_that_it_starts() {
    let files = [
        (
            "node.py",
            "os.execv(os.path.join(os.path.dirname(__file__), 'bin', 'server'), [])",
        ),
        ("bin/server", BINARY),
    ];
    assert_eq!(loaded(&files), "bin/server");
}

#[test]
fn python_modules_are_found_by_their_paths_and_not_by_their_names() {
    let others = [
        ("app/__init__.py", ""),
        ("app/config.py", ""),
        ("app/net/__init__.py", "from ..config import A"),
        ("config.py", ""),
        ("tests/config.py", ""),
        ("tests/queue.py", ""),
        ("lib/wire.py", ""),
        ("src/installed/__init__.py", ""),
        ("src/single.py", ""),
        ("paths.py", "sys.path.append(Path(__file__).parent / 'lib')"),
        ("plot.py", ""),
    ];
    let (config, whole) = (
        "app/__init__.py app/config.py",
        "app/__init__.py app/config.py app/net/__init__.py",
    );
    for (code, expected) in [
        ("from app.config import A", config),
        ("import json, app.config as c", config),
        (
            "from app import (  # noqa\n  nothing,\n  config,\n)",
            config,
        ),
        ("if True: import app.net; x = 1", whole),
        ("from app import \\\n net", whole),
        ("import config", "config.py"),
        ("import single", "src/single.py"),
        ("import paths, wire", "lib/wire.py paths.py"),
        ("import installed", "src/installed/__init__.py"),
        (
            "sys.path.append(Path(__file__).parent / 'lib')\nimport wire",
            "lib/wire.py",
        ),
        ("import_module('app.config')", config),
        ("import_module(f'app.{name}')", config),
        (
            "os.execvp('python3', ['python3', '-m', 'app.config'])",
            config,
        ),
        (
            "import queue  # it is important to plot\nprint('import plot')",
            "",
        ),
    ] {
        assert_eq!(
            loaded(&[&[("node.py", code)], &others[..]].concat()),
            expected,
            "{code}"
        );
    }
}

#[test]
fn a_wrapper_that_does_not_spell_out_what_it_starts_counts_with_the_project() {
    let others = [
        ("app/__main__.py", ""),
        ("impl.py", ""),
        ("target/node-1.0.jar", ""),
        ("tools/mynode", BINARY),
        ("node.php", ""),
    ];
    for command in [
        r#"java -jar "$(dirname "$0")"/target/node-*.jar"#,
        r#"python3 "$(dirname "$0")/$NAME.py" "$@""#,
        "exec node .",
        "exec npm start --silent",
        "exec python3 -m app",
        "exec python3 -c 'import impl'",
        "exec python3 $SCRIPT",
        "exec php node.php",
        "export PATH=$DIR/tools:$PATH; exec mynode",
        "exec $(find . -name mynode)",
        "go build -o bin/node . && exec bin/node",
        "cd out; exec java Main",
    ] {
        let script = format!("#!/bin/sh\n{command}\n");
        let found = loaded(&[&[("run", &*script)], &others[..]].concat());
        assert!(found.ends_with("and the project"), "{command}: {found}");
    }
}

#[test]
fn code_in_arguments_and_variables_counts_and_data_does_not() {
    let files = [
        ("interpreter", BINARY),
        ("n.py", "import wire"),
        ("lib/wire.py", ""),
        ("state.json", ""),
    ];
    assert_eq!(
        loaded_with("'ROOT/n.py' --state 'ROOT/state.json'", &files),
        "n.py"
    );
    assert_eq!(
        loaded_with("PYTHONPATH='ROOT/lib'\n'ROOT/n.py'", &files),
        "lib/wire.py n.py"
    );
    assert_eq!(loaded_with("IMPL=lib/wire.py", &files), "lib/wire.py");
    for launch in [
        "--timeout {batch_timeout_s}s",
        "LOG='/no/such/{k}'",
        "--log ./{batch_timeout_ms}",
    ] {
        assert_eq!(loaded_with(launch, &files), "", "{launch}");
    }
}

#[test]
fn perl_counts_with_its_modules() {
    let files = [
        ("node.pl", "use strict; use My::Conf qw(a);"),
        ("lib/My/Conf.pm", ""),
        ("lib/Other.pm", ""),
    ];
    assert_eq!(loaded(&files), "lib/My/Conf.pm");
}

#[test]
fn code_that_the_node_writes_does_not_count() {
    let loaded_by = |code| loaded(&[("node.py", code), ("state.py", "")]);
    assert_eq!(loaded_by("open('state.py', 'w').write(repr(seen))"), "");
    assert_eq!(loaded_by("exec(open('state.py').read())"), "state.py");
    assert_eq!(
        loaded_by("run(['python3', 'state.py'], stderr=open('log', 'w'))"),
        "state.py"
    );
}

#[test]
fn a_script_of_a_virtual_environment_counts_with_what_is_installed_for_editing() {
    let files = [
        (
            "env/bin/mynode",
            "#!/usr/bin/python3\nfrom p.main import run\nimport left",
        ),
        ("env/pyvenv.cfg", ""),
        (
            "env/lib/python3.11/site-packages/p.pth",
            "ROOT/project/src\nimport sys",
        ),
        ("env/lib/python3.11/site-packages/left.py", ""),
        ("project/src/p/main.py", ""),
    ];
    assert_eq!(loaded(&files), "project/src/p/main.py");
}

#[test]
fn a_script_names_its_settings_but_not_its_code_or_the_words_of_its_messages() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path().canonicalize().unwrap();
    for name in ["config.json", "peers", "broadcast", "helper.py"] {
        fs::write(root.join(name), "").unwrap();
    }

    for (name, text, expected) in [
        (
            "node.py",
            "open(HERE + '/config.json')",
            Some("config.json"),
        ),
        ("node.py", "load('ROOT/peers')", Some("peers")),
        (
            "node.py",
            "send('broadcast')\nrun('helper.py')\n# config.json",
            None,
        ),
        (
            "node.js",
            "read(path.join(__dirname, 'peers'))",
            Some("peers"),
        ),
        (
            "run",
            "#!/bin/sh\ncat $DIR/config.json",
            Some("config.json"),
        ),
        ("run", "#!/bin/sh\ncd $DIR\nread list <peers", Some("peers")),
    ] {
        let script = root.join(name);
        fs::write(&script, text.replace("ROOT", root.to_str().unwrap())).unwrap();
        let expected = BTreeSet::from_iter(expected.map(|name| root.join(name)));
        assert_eq!(named_files(&script), expected, "{text}");
    }
}
