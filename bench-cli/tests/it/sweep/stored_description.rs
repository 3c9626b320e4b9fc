//! What an extension, `--spec`, a shard and `tune` keep of a stored sweep.

use std::collections::BTreeMap;
use std::fs;

use crate::common::{Place, bench, cat, small_sweep, stderr};

fn stored(place: &Place, folder: &str) -> String {
    fs::read_to_string(place.path(folder).join("sweep.toml")).unwrap()
}

#[test]
fn slow_an_extension_and_a_shard_keep_the_limits_and_the_label() {
    let place = Place::new();
    let first = ["--max-latency", "10ms", "--label", "mine"];
    let shard = ["--shard", "1/1"];
    for (out, how) in [("whole", &[][..]), ("parts", &shard[..])] {
        for flags in [&first[..], &["--batch-timeout", "50,400,800"]] {
            let output = small_sweep(&place, out, &[how, flags].concat());
            assert!(output.status.success(), "{}", stderr(&output));
        }
    }
    assert!(bench(place.0.path(), "merge parts").status.success());
    for out in ["whole", "parts"] {
        let text = stored(&place, out);
        assert!(
            ["800ms", "\"mine\"", "max_ms = 10"]
                .iter()
                .all(|part| text.contains(part)),
            "{text}"
        );
    }
}

#[test]
fn slow_a_resumed_search_keeps_its_limits() {
    let place = Place::new();
    let tune = "tune --engine simulated --seed 1 --node-count 3 --time-limit 2 --strategy hub --batch-timeout 50 --out out";
    for limits in ["--max-latency 900ms", ""] {
        let output = bench(place.0.path(), &format!("{tune} {limits}"));
        assert!(
            stored(&place, "out").contains("max_ms = 900"),
            "{}",
            stderr(&output)
        );
    }
}

#[test]
fn slow_a_repeated_sweep_builds_again_and_a_resumed_one_does_not() {
    let place = Place::new();
    let sweep = |flags: &[&str]| {
        let output = place
            .sweep(&["--batch-timeout", "50", "--runs", "1"])
            .args(flags)
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        (
            fs::read_to_string(place.path("builds")).unwrap().len(),
            stderr(&output),
        )
    };
    assert_eq!(sweep(&["--build", "echo >>builds"]).0, 1);
    assert_eq!(sweep(&["--runs", "2"]).0, 1);
    assert_eq!(sweep(&["--spec", "out", "--runs", "3"]).0, 1);
    assert_eq!(sweep(&["--spec", "out", "--out", "again"]).0, 2);
    assert_eq!(
        sweep(&["--spec", "again", "--out", "unbuilt", "--build", ""]).0,
        2
    );
    let other = place.path("other");
    std::os::unix::fs::symlink(cat(), &other).unwrap();
    for flags in [
        ["--out", "parts", "--shard", "1/1"],
        ["--out", "new", "--bin", other.to_str().unwrap()],
    ] {
        let (builds, said) = sweep(&[&["--spec", "again"][..], &flags].concat());
        assert!(
            builds == 2 && said.contains("add --build 'echo >>builds'"),
            "{said}"
        );
    }
    assert!(bench(place.0.path(), "merge parts").status.success());
    let has_build =
        ["parts", "unbuilt", "new"].map(|folder| stored(&place, folder).contains("[build]"));
    assert_eq!(has_build, [true, false, false]);
    let said = stderr(&bench(place.0.path(), "compare out again"));
    assert!(
        said.contains("out and again measured the same build"),
        "{said}"
    );
}

/// Counts the runs of each timeout in the folder `out`.
fn runs_by_timeout(place: &Place) -> Vec<(u64, usize)> {
    let mut counts = BTreeMap::new();
    for record in place.records() {
        *counts
            .entry(record.batch_timeout_ms().unwrap())
            .or_default() += 1;
    }
    counts.into_iter().collect()
}

#[test]
fn slow_a_resumed_sweep_makes_only_the_runs_that_were_asked_for() {
    let place = Place::new();
    let first = "--engine simulated --node-count 3 --time-limit 1 --strategy tree --batch-timeout 40,90 --runs 1";
    for (flags, expected) in [
        (first, &[(40, 1), (90, 1)][..]),
        ("", &[(40, 1), (90, 1)]),
        ("--runs 2", &[(40, 2), (90, 2)]),
        ("--batch-timeout 70", &[(40, 2), (70, 2), (90, 2)]),
        ("--batch-timeout 70 --runs 4", &[(40, 2), (70, 4), (90, 2)]),
        ("", &[(40, 2), (70, 4), (90, 2)]),
        ("--batch-timeout 40,90", &[(40, 2), (70, 4), (90, 2)]),
        ("", &[(40, 2), (70, 4), (90, 2)]),
        ("--runs 4", &[(40, 4), (70, 4), (90, 4)]),
    ] {
        let output = bench(
            place.0.path(),
            &format!("sweep --out out --no-plots {flags}"),
        );
        assert!(output.status.success(), "{flags}: {}", stderr(&output));
        assert_eq!(runs_by_timeout(&place), expected, "{flags}");
    }
}

#[test]
fn slow_the_arguments_of_a_program_are_remembered_only_where_they_were_typed() {
    let place = Place::new();
    let run = |flags: &[&str]| place.sweep(flags).output().unwrap();
    let variable = ["--node-env", "WAIT={batch_timeout_ms}"];
    let first = ["--batch-timeout", "50", "--runs", "1", "--keep", "failed"];
    assert!(run(&[&first[..], &variable].concat()).status.success());
    assert!(run(&["--runs", "2"]).status.success());
    assert_eq!(runs_by_timeout(&place), [(50, 2)]);

    let unnamed = bench(place.0.path(), "sweep --out out --runs 3");
    assert_eq!(unnamed.status.code(), Some(1));
    assert!(
        stderr(&unnamed).contains("add --bin "),
        "{}",
        stderr(&unnamed)
    );

    let mut elsewhere = place.sweep(&["--runs", "3"]);
    let said = stderr(
        &elsewhere
            .env("XDG_CACHE_HOME", place.path("cache"))
            .output()
            .unwrap(),
    );
    assert!(
        said.contains("add --node-env 'WAIT={batch_timeout_ms}'"),
        "{said}"
    );
    assert!(
        run(&[&["--runs", "3"][..], &variable].concat())
            .status
            .success()
    );
    assert_eq!(runs_by_timeout(&place), [(50, 3)]);
}
