//! The library as other Rust projects use it. Its doctests cover the documented examples.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bench_data::spec::SweepSpec;
use bench_evidence::options::engine::EngineKind;
use bench_sweep::campaign::sweep;
use bench_sweep::campaign::sweep::Options;
use node::StrategyKind;

use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, fixtures, program, stderr, stdout};

#[test]
fn a_project_that_only_tests_its_node_builds_few_crates_and_keeps_its_allocator() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let place = Place::new();
    let package = "[package]\nname = 'small'\nedition = '2024'\n[lib]\npath = 'lib.rs'";
    let dependency = format!(
        "bench-test = {{ path = {:?} }}",
        root.join("bench-cli/crates/bench-test")
    );
    fs::write(
        place.path("Cargo.toml"),
        format!("{package}\n[dependencies]\n{dependency}"),
    )
    .unwrap();
    fs::copy(root.join("Cargo.lock"), place.path("Cargo.lock")).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo
        .args(["tree", "--offline", "--prefix", "none"])
        .current_dir(&place.0)
        .output()
        .unwrap();
    let tree = stdout(&output);
    assert!(tree.contains("bench-test v"), "{tree}{}", stderr(&output));
    let third_party: std::collections::BTreeSet<&str> = tree
        .lines()
        .filter(|line| !line.contains(" (/"))
        .map(|line| line.trim_end_matches(" (*)"))
        .collect();
    assert!(
        third_party.len() <= 95 && !tree.contains("mimalloc"),
        "{}: {tree}",
        third_party.len()
    );
}

/// Without `run_as_child`, the program would start itself as a node recursively.
#[test]
fn a_program_without_run_as_child_is_not_started_as_a_node() {
    let place = Place::new();
    let spec = SweepSpec::bundled(
        EngineKind::Embedded,
        &[StrategyKind::Hub],
        &[Duration::ZERO],
    );
    let error = sweep::run(&spec, &Options::new(place.path("out")).unwrap(), &mut ()).unwrap_err();
    assert!(
        error
            .to_string()
            .contains("begin main with: if let Some(status)"),
        "{error}"
    );
}

/// `build.rs` must agree with simtime, or the tests of simulated time would be left out unnoticed.
#[test]
fn simulated_time_is_tested_where_it_works() {
    assert_eq!(simtime::check().is_ok(), cfg!(simulated));
}

#[cfg(simulated)]
#[test]
fn test_node_executes_every_run_of_test_count() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let (bin, mark) = (folder.path().join("once"), folder.path().join("started"));
    let echo = fixture_node("workloads/echo.py");
    // A wrapper starts once before the runs, so its third start is the second run.
    let second = mark.join("again");
    program(
        &bin,
        &format!("#!/bin/sh\nmkdir {mark:?} 2>/dev/null || mkdir {second:?} && exec {echo:?}\n"),
    );
    let flags = "-w echo --node-count 1 --time-limit 1 --seed 7 --test-count 2";
    let failure = bench_cli::test_node(&bin, flags)
        .expect_err("a second run, which fails")
        .to_string();
    let (failure, files) = failure
        .rsplit_once("\nThe files of the run: ")
        .expect("a folder");
    fs::remove_dir_all(files).expect("a removed folder");
    assert!(failure.ends_with("--seed 8"), "{failure}");
}

#[test]
fn test_node_passes_a_correct_node_and_explains_a_faulty_one() {
    if !has(Tool::Python) {
        return;
    }
    let node = fixtures().join("nodes/workloads/echo.py");
    bench_cli::test_node(&node, "--challenge 1 --time-limit 1 --seed 1").expect("a right node");
    let failure = bench_cli::test_node(
        &node,
        "-w echo --node-count 1 --time-limit 1 --rate 50 --seed 1 -- changed",
    );
    let failure = failure.expect_err("a node that changes texts").to_string();
    // Without simulated time, the first line says so.
    let first = failure
        .lines()
        .nth(usize::from(cfg!(not(simulated))))
        .expect("an explanation");
    assert!(
        first.starts_with("Changed text: n0 was sent \"Please echo"),
        "{failure}"
    );
    let (_, folder) = failure
        .rsplit_once("The files of the run: ")
        .expect("a folder");
    assert!(
        Path::new(folder).join("store/latest/history.edn").exists(),
        "{failure}"
    );
    fs::remove_dir_all(folder).expect("a removed folder");
    let unknown = bench_cli::test_node(&node, "--challenge 9").expect_err("no such challenge");
    assert!(
        unknown.to_string().contains("there is no challenge"),
        "{unknown}"
    );
}

#[cfg(simulated)]
#[test]
fn slow_search_node_gives_the_command_that_fails() {
    if !has(Tool::Python) {
        return;
    }
    let node = fixture_node("workloads/logs.py");
    bench_cli::search_node(
        &node,
        "-w kafka --node-count 2 --rate 20 --runs 3 --seed 1 -- cas",
    )
    .unwrap();
    let failure = bench_cli::search_node(
        &node,
        "-w kafka --node-count 2 --rate 20 --time-limit 1 --seed 6 --runs 200 --shrink-runs 0",
    )
    .unwrap_err()
    .to_string();
    assert!(
        failure.contains("To repeat it: bench-cli test --bin ")
            && failure.starts_with("Two messages at one offset"),
        "{failure}"
    );
    fs::remove_dir_all(failure.rsplit_once("The files of the run: ").unwrap().1).unwrap();
}
