//! Defaults and usage errors in the first sweep of a user's own node.

use bench_data::record::Status;

use crate::common::{Place, built_node, cat, program, stderr, stdout};

/// Returns the commands that `sweep --dry-run --bin` prints with these flags.
fn planned(flags: &[&str]) -> String {
    let place = Place::new();
    let node = built_node();
    let sweep = [
        "sweep",
        "--dry-run",
        "--engine",
        "embedded",
        "--bin",
        node.to_str().unwrap(),
    ];
    let output = place.bench(&[&sweep[..], flags].concat()).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output)
}

#[test]
fn a_program_is_swept_over_the_default_timeouts() {
    let all = planned(&[]);
    assert_eq!(
        (
            all.lines().count(),
            all.matches("BATCH_TIMEOUT_MS=800 ").count()
        ),
        (21, 3),
        "{all}"
    );
    for flags in [
        &["--batch-timeout", "none"][..],
        &["--param", "k=5", "--node-args", "{k}"],
    ] {
        let without = planned(flags);
        assert_eq!(
            (
                without.lines().count(),
                without.contains("BATCH_TIMEOUT_MS")
            ),
            (3, false),
            "{without}"
        );
    }
}

#[test]
fn flags_with_another_dash_do_not_silently_reach_the_node() {
    let place = Place::new();
    for (line, flag) in [
        ("test -w broadcast –nemesis partition", "--nemesis"),
        ("test -w broadcast -nemesis partition", "--nemesis"),
        ("sweep -jobs 2", "--jobs"),
        ("tune —limit 3d", "--limit"),
        ("plot –format json x", "--format"),
    ] {
        let words: Vec<&str> = line.split(' ').collect();
        let output = place.bench(&words).output().unwrap();
        let said = format!("is not the flag {flag}, which begins with two hyphens");
        assert!(
            stderr(&output).contains(&said),
            "{line}: {}",
            stderr(&output)
        );
    }
}

#[test]
fn common_mistakes_get_a_hint() {
    let place = Place::new();
    let silent = cat().with_file_name("no_interpreter");
    std::fs::write(
        place.path("sweep.toml"),
        "[parameters]\nbatch_timeouts = 5\n",
    )
    .unwrap();
    for (args, answer) in [
        (
            &["sweep", "--spec", "sweep.toml"][..],
            "did you mean batch_timeout?",
        ),
        (
            &["sweep", "--engine", "embedded", "--bin", "sh ./x.sh"],
            "write #!/usr/bin/env sh in the first line",
        ),
        (
            &["sweep", "--bin", "x", "--node-args", "{timeout}"],
            "there are {batch_timeout_ms} (as in 50)",
        ),
        (
            &[
                "sweep",
                "--bin",
                "x",
                "--param",
                "p=\"1,2\",\"3\"",
                "--node-args",
                "{p}",
            ],
            "an unmatched quote",
        ),
        (&["tune", "--name", "a/b"], "is not a plain folder name"),
        (
            &[
                "sweep",
                "--engine",
                "embedded",
                "--bin",
                silent.to_str().unwrap(),
            ],
            "--skip-preflight starts the runs anyway",
        ),
    ] {
        let output = place.bench(args).output().unwrap();
        assert!(
            stderr(&output).contains(answer),
            "{args:?}: {}",
            stderr(&output)
        );
        std::assert_matches!(output.status.code(), Some(1 | 2), "{args:?}");
    }
}

#[test]
fn a_verbose_sweep_without_a_verdict_says_why() {
    let place = Place::new();
    let args = "sweep --engine simulated --seed 1 --time-limit 3s --batch-timeout 50,100 --runs 1 --out x -v";
    let args: Vec<&str> = args.split(' ').collect();
    let output = place.bench(&args).output().unwrap();
    assert!(
        stdout(&output).contains("The limits of 3d and 3e were not checked"),
        "{}",
        stdout(&output)
    );
    assert!(
        stdout(&output).contains("--time-limit 3s"),
        "{}",
        stdout(&output)
    );
    let output = place
        .bench(&[&args[..], &["--limit", "3D"]].concat())
        .output()
        .unwrap();
    assert!(
        output.status.success() && !stdout(&output).contains("were not checked"),
        "{}",
        stdout(&output)
    );
}

#[test]
fn skip_preflight_starts_runs_that_would_fail() {
    let place = Place::new();
    let bin = place.path("mute");
    program(&bin, "#!/bin/sh\nexit 0\n");
    let sweep = |flags: &[&str]| {
        let args = [
            "sweep",
            "--out",
            "out",
            "--engine",
            "embedded",
            "--batch-timeout",
            "50",
            "--runs",
            "1",
        ];
        let mut command = place.bench(&[&args[..], &["--node-count", "2", "--bin"]].concat());
        command.arg(&bin).args(flags).output().unwrap()
    };
    let looked = sweep(&[]);
    assert_eq!(looked.status.code(), Some(1));
    assert!(
        stderr(&looked).contains("your node does not start")
            && stderr(&looked).contains("--skip-preflight")
    );
    assert!(!place.path("out").exists());
    let started = sweep(&["--skip-preflight"]);
    assert_eq!(started.status.code(), Some(1));
    assert_eq!(
        place.records()[0].measured.status,
        Status::Crashed,
        "{}",
        stderr(&started)
    );
}

#[test]
fn guessed_flags_work_and_a_folder_named_like_a_file_is_pointed_out() {
    let place = Place::new();
    let args =
        "sweep --engine simulated --time-limit 1 --batch-timeout 50..500 --runs 2 -o res.csv";
    let output = crate::common::bench(place.0.path(), args);

    assert_eq!(stderr(&output).matches("--out takes a folder").count(), 1);
    assert_eq!(crate::common::records(&place.path("res.csv")).len(), 12);
}
