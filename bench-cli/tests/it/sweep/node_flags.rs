//! Sweeps of a node that takes its parameter as a flag, or ignores it.

use std::path::Path;
use std::process::Output;

use crate::common::scripts::write_deaf_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, example_node, program, stderr, stdout};

/// Runs a short sweep of `batching.py`.
fn sweep(place: &Place, flags: &str) -> Output {
    sweep_of(&example_node("batching.py"), place, flags)
}

fn sweep_of(node: &Path, place: &Place, flags: &str) -> Output {
    let short = "sweep --engine simulated --seed 1 --node-count 2 --time-limit 3 --recovery 2 --rate 100 --jobs 1 \
                 --runs 1 --out out --bin";
    bench(
        place.0.path(),
        &format!("{short} {} {flags}", node.display()),
    )
}

#[test]
fn slow_a_node_that_ignores_the_timeout_stops_the_sweep() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    write_deaf_node(&place.path("deaf"), 200);
    let output = sweep_of(&place.path("deaf"), &place, "--batch-timeout 50,100,800");
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(4), "{said}");
    assert!(
        said.contains("ignores the batch timeout") && said.contains("--skip-preflight"),
        "{said}"
    );
    assert!(!stdout(&output).contains("passes"));
    assert_eq!(place.records().len(), 2);
}

#[test]
fn slow_noisy_medians_near_0_do_not_hide_that_the_timeout_is_ignored() {
    if !has(Tool::Python) {
        return;
    }
    for seed in 1..=3 {
        let sweep = format!(
            "sweep --engine simulated --seed {seed} --node-count 3 --rate 20 --time-limit 4 --batch-timeout 400,600,800 \
             --out out --bin ./deaf"
        );
        let place = Place::new();
        write_deaf_node(&place.path("deaf"), 100);
        let output = bench(place.0.path(), &sweep);
        assert_eq!(output.status.code(), Some(4), "{seed}: {}", stderr(&output));
    }
}

#[test]
fn slow_a_small_effect_is_no_reason_to_stop() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let output = sweep(&place, "--batch-timeout 200,201,203");
    assert!(
        output.status.success() && place.records().len() == 3,
        "{}",
        stderr(&output)
    );
    let run = "out/runs/batching-200ms-r1";
    assert!(place.path(run).join("store/latest/run.html").exists());
    assert!(
        bench(place.0.path(), &format!("check {run}"))
            .status
            .success()
    );
}

#[test]
fn another_program_keeps_the_arguments_of_a_spec() {
    let place = Place::new();
    std::fs::write(
        place.path("s.toml"),
        "[node]\nbin = 'a'\nargs = '-b={batch_timeout}'",
    )
    .unwrap();
    program(&place.path("b"), "#!/bin/sh\n");
    for flags in ["--spec s.toml", "-- -b={batch_timeout}"] {
        let output = bench(
            place.0.path(),
            &format!("sweep --engine embedded --dry-run --bin ./b {flags}"),
        );
        assert!(
            stdout(&output).contains(" -- -b=50ms\n"),
            "{}",
            stderr(&output)
        );
    }
}

#[test]
fn a_node_that_wants_a_unit_gets_the_right_placeholder() {
    let place = Place::new();
    let answer = r#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;
    let refuse = "case $1 in *ms) ;; *) printf 'bad value\\nUsage:\\n' >&2; exit 2;; esac";
    program(
        &place.path("a"),
        &format!("#!/bin/sh\n{refuse}\nread line\necho '{answer}'\ncat >/dev/null"),
    );
    let said = stderr(&bench(
        place.0.path(),
        "sweep --engine embedded --bin ./a -- -b={batch_timeout_ms}",
    ));
    assert!(
        said.contains("bad value Usage:") && said.contains("-b={batch_timeout}"),
        "{said}"
    );
}

#[test]
#[cfg(simulated)]
fn slow_a_parameter_that_matters_in_one_configuration_is_read() {
    let place = Place::new();
    let node = crate::common::built_node();
    let timeout = r#"[ "$*" = "3 2 2" ] && t=400 || t=50"#;
    program(
        &place.path("n"),
        &format!(
            "#!/bin/sh\n{timeout}\nexec '{}' --batch-timeout ${{t}}ms",
            node.display()
        ),
    );
    let flags = "sweep --engine simulated --seed 1 --node-count 2 --time-limit 1 --recovery 1 --rate 20 --jobs 1 --runs 1 \
                 --param a=3,4 --param b=1,2 --param c=0..=3 --out out --bin ./n -- {a} {b} {c}";
    let output = bench(place.0.path(), flags);
    assert!(
        !stderr(&output).contains("ignores") && place.records().len() == 16,
        "{}",
        stderr(&output)
    );
}
