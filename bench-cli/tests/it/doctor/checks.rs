//! What `bench-cli doctor` reports about a node and about the tools of Maelstrom.

use std::fs;

use crate::common::tool::{Tool, has};
use crate::common::{bench_cli, cli_with, fixtures, program, stderr, stdout};

/// A node that answers `init` and nothing else.
const ANSWERS_INIT: &str = r#"#!/bin/sh
read line
echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'
"#;

#[test]
fn doctor_names_missing_tools_and_how_to_install_them() {
    let place = tempfile::tempdir().unwrap();
    let tools = place.path().join("tools");
    fs::create_dir(&tools).unwrap();
    program(&place.path().join("good node"), ANSWERS_INIT);
    program(
        &place.path().join("bad node"),
        "#!/bin/sh\necho flag missing >&2\nexit 2\n",
    );
    program(&tools.join("git"), "#!/bin/sh\n");
    program(
        &tools.join("java"),
        "#!/bin/sh\necho 'openjdk version \"1.8.0_292\"' >&2\n",
    );
    let old_java = "#!/bin/sh\necho 'a.B has been compiled by a more recent version of the Java Runtime (class file version \
                    55.0), this version of the Java Runtime only recognizes class file versions up to 52.0' >&2\nexit 1\n";
    let doctor = |args: &[&str]| {
        cli_with(&["doctor"])
            .args(args)
            .env("PATH", &tools)
            .current_dir(place.path())
            .output()
            .unwrap()
    };
    // Maelstrom's dependencies are checked only if Maelstrom is installed.
    let healthy = doctor(&["--bin", "good node"]);
    let said = stdout(&healthy);
    assert_eq!(healthy.status.code(), Some(0), "{said}");
    assert!(
        said.contains("ok    node: ") && !said.contains("gnuplot"),
        "{said}"
    );
    assert!(said.ends_with("ready to sweep\n"), "{said}");
    assert!(
        said.contains("ok    maelstrom: not installed") && !said.contains("curl"),
        "{said}"
    );
    assert!(
        said.contains("ok    timers: ") || said.contains("note  timers: "),
        "{said}"
    );
    assert!(
        said.contains("ok    clock: ") || said.contains("note  clock: "),
        "{said}"
    );
    program(&place.path().join("maelstrom"), old_java);
    let ill = doctor(&["--bin", "bad node", "--maelstrom", "maelstrom"]);
    let said = stdout(&ill);
    assert_eq!(ill.status.code(), Some(1), "{said}");
    assert!(
        said.contains("FAULT node: ") && said.contains("wrote to stderr: flag missing"),
        "{said}"
    );
    assert!(
        said.contains("Maelstrom needs Java 11 or newer, and this is Java 8"),
        "{said}"
    );
    assert!(said.contains("ok    git: "), "{said}");
    assert!(said.contains("so its version is not known"), "{said}");
    // Each problem comes with its fix.
    for line in said
        .lines()
        .filter(|line| line.starts_with("FAULT ") || line.starts_with("note "))
    {
        let next = said
            .lines()
            .skip_while(|other| *other != line)
            .nth(1)
            .unwrap();
        assert!(next.starts_with("      to fix it: "), "{line}: {next}");
    }
    let gnuplot = said
        .split("note  gnuplot")
        .nth(1)
        .unwrap()
        .lines()
        .nth(1)
        .unwrap();
    assert!(
        gnuplot.contains("to fix it: ") && gnuplot.contains("install gnuplot"),
        "{said}"
    );
    assert!(said.ends_with("2 to fix\n"), "{said}");
}

/// A node that needs arguments answers `init` as it would in the sweep, and flags that cannot be used
/// together are refused.
#[test]
fn doctor_starts_the_node_as_a_sweep_does() {
    let place = tempfile::tempdir().unwrap();
    let needs_arguments = "#!/bin/sh\ntest \"$1 $2 $MODE\" = '--flush 50 quick' || exit 2\n";
    program(
        &place.path().join("node"),
        &ANSWERS_INIT.replacen("#!/bin/sh\n", needs_arguments, 1),
    );
    let doctor = |args: &str| {
        let args = shlex::split(args).unwrap();
        let args: Vec<&str> = ["doctor"]
            .into_iter()
            .chain(args.iter().map(String::as_str))
            .collect();
        cli_with(&args)
            .env("PATH", "/nowhere:/bin:/usr/bin")
            .current_dir(place.path())
            .output()
            .unwrap()
    };
    let node = "--bin ./node --node-env MODE=quick --node-args '--flush {batch_timeout_ms}'";
    let healthy = doctor(&format!("{node} --engine embedded"));
    let said = stdout(&healthy);
    assert_eq!(healthy.status.code(), Some(0), "{said}{}", stderr(&healthy));
    assert!(
        said.contains("ok    node: ") && !said.contains("maelstrom"),
        "{said}"
    );
    let parameter =
        doctor("--bin ./node --node-env MODE={mode} --param mode=quick --node-args '--flush 50'");
    assert!(
        stdout(&parameter).contains("ok    node: "),
        "{}",
        stdout(&parameter)
    );
    assert!(stdout(&doctor("--bin ./node")).contains("FAULT node: "));
    let real = doctor(&format!("{node} --engine maelstrom"));
    assert_eq!(real.status.code(), Some(1), "{}", stdout(&real));
    assert!(
        stdout(&real).contains("FAULT maelstrom: not found"),
        "{}",
        stdout(&real)
    );
    for (args, reason) in [
        (
            "--engine embedded --maelstrom maelstrom",
            "--maelstrom has no effect",
        ),
        (
            "--bin ./node --node-args {fanout}",
            "--param NAME=LIST adds one",
        ),
    ] {
        let refused = doctor(args);
        assert_eq!(refused.status.code(), Some(2), "{args}");
        assert!(
            stderr(&refused).contains(reason),
            "{args}: {}",
            stderr(&refused)
        );
    }
}

#[test]
fn slow_doctor_names_the_request_that_a_node_does_not_answer() {
    if !has(Tool::Python) {
        return;
    }
    for (node, workload, text) in [
        ("counter", "g-counter", "answers the requests of g-counter"),
        ("echo", "unique-ids", "generate: it did not answer"),
    ] {
        let bin = fixtures()
            .join("nodes/workloads")
            .join(format!("{node}.py"));
        let output = bench_cli()
            .args(["doctor", "--engine", "embedded", "-w", workload, "--bin"])
            .arg(bin)
            .output();
        let printed = stdout(&output.expect("an ended command"));
        assert!(printed.contains(text), "{node} {workload}: {printed}");
    }
}
