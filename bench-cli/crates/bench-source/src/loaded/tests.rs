use std::fs;

use super::*;

const BINARY: &str = "\x7fELF";

/// Writes `files`, and lists those that the first one loads. `ROOT` in a text stands for their folder.
fn loaded(files: &[(&str, &str)]) -> String {
    let place = tempfile::tempdir().unwrap();
    let root = place.path().canonicalize().unwrap().join("my node");
    for (name, text) in files {
        let file = root.join(name);
        fs::create_dir_all(parent(&file)).unwrap();
        fs::write(file, text.replace("ROOT", root.to_str().unwrap())).unwrap();
    }

    let found = loaded_files(&root.join(files[0].0));
    let names: Vec<&str> = (found.iter())
        .map(|file| file.strip_prefix(&root).unwrap().to_str().unwrap())
        .collect();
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
        ("app/__main__.py", ""),
        ("target/x.jar", ""),
        ("out/Main.class", ""),
        ("bin/server", BINARY),
        ("vars", ""),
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
            "DIR=${0%/*}\nexec $DIR/.venv/bin/python ${DIR}/node.py # not bin/server",
            "node.py settings.py",
        ),
        ("exec '/bin/sh' -c \"ROOT/bin/server\"", "bin/server"),
        ("cd bin && exec ./server", "bin/server"),
        (". ./vars; exec python3 -m app", "app/__main__.py vars"),
        (
            "exec java -cp \"$DIR/out:$DIR/target/*\" Main",
            "out/Main.class target/x.jar",
        ),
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
fn a_wrapper_that_builds_counts_with_the_sources_and_not_with_their_output() {
    let files = [
        ("run.sh", "go build -o bin/node . && exec bin/node"),
        ("main.go", ""),
        ("bin/node", BINARY),
        ("plot.py", ""),
    ];
    assert_eq!(loaded(&files), "main.go");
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
    assert_eq!(loaded(&gradle), "lib/app.jar lib/json.jar");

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
