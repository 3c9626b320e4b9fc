//! `bench-cli compare`: output formats and exit statuses. `statistical::compare` tests its error rates.

use std::fs;
use std::path::Path;

use bench_data::record::Status;
use predicates::prelude::*;

use crate::common::{Place, assert_cli, bench, records, small_sweep, stderr, stdout, write_csv};

#[test]
fn each_sweep_is_compared_with_the_first() {
    let place = tempfile::tempdir().unwrap();
    let args =
        "--engine simulated --node-count 5 --time-limit 3s --batch-timeout 50,100 --runs 2 -q";
    for (seed, (name, strategy)) in (1..).zip([("a", "hub"), ("b", "hub"), ("c", "direct")]) {
        let flags = format!("--strategy {strategy} --seed {seed} --out {name}");
        let output = bench(place.path(), &format!("sweep {args} {flags}"));
        assert!(output.status.success(), "{}", stderr(&output));
    }
    let output = bench(place.path(), "compare a/sweep.csv b c -o all.png");
    let said = stdout(&output);
    assert!(output.status.success(), "{said}");
    for words in [
        "hub (a) → hub (b) (medians; times in ms):\n",
        "hub (a) → direct (c) (medians; times in ms):\n",
        "  hub → direct: ",
        "drew all.png",
    ] {
        assert!(said.contains(words), "{words}: {said}");
    }
    let lines: Vec<&str> = said.split("\n\n").nth(2).unwrap().lines().collect();
    assert!(
        lines[0].starts_with("b does not differ significantly from a in msgs/op, median, max"),
        "{said}"
    );
    assert!(
        lines[1].starts_with("c ") && !said.contains("Holm"),
        "{said}"
    );
    assert!(place.path().join("all.png").is_file());
    let other = bench(
        place.path(),
        &format!("sweep {args} --strategy hub --latency 50ms --batch-timeout 200 --out d")
            .replacen("--batch-timeout 50,100 ", "", 1),
    );
    assert!(other.status.success(), "{}", stderr(&other));
    let apart = bench(place.path(), "compare a d");
    let said = stderr(&apart);
    assert_eq!(apart.status.code(), Some(1), "{said}");
    assert!(
        said.contains("\n  a: latency 100 ms; d: latency 50 ms\n  a: 50 ms, 100 ms; d: 200 ms"),
        "{said}"
    );
    let lonely = bench(place.path(), "compare a/sweep.csv");
    assert_eq!(lonely.status.code(), Some(2));
}

fn swept(folder: &Path, name: &str, seed: u64, latency: &str) -> std::path::PathBuf {
    let out = folder.join(name);
    assert_cli()
        .args([
            "sweep",
            "--no-plots",
            "--engine",
            "simulated",
            "--strategy",
            "direct",
            "--batch-timeout",
            "100,200,400",
        ])
        .args(["--runs", "5", "--time-limit", "5s", "--latency", latency])
        .args(["--seed", &seed.to_string(), "--out"])
        .arg(&out)
        .assert()
        .success();
    out.join("sweep.csv")
}

#[test]
fn slow_a_slower_node_is_a_regression_and_another_seed_or_network_is_not() {
    let folder = tempfile::tempdir().unwrap();
    let before = swept(folder.path(), "before", 1, "300ms");
    let again = swept(folder.path(), "again", 1_000, "300ms");
    let slower = swept(folder.path(), "slower", 2_000, "360ms");
    let compare = |second: &Path| {
        let mut command = assert_cli();
        command
            .arg("compare")
            .arg(&before)
            .arg(second)
            .arg("--fail-on-regression");
        command
    };
    let slopes = "median slope";
    compare(&again)
        .assert()
        .success()
        .stdout(predicate::str::contains(slopes));
    compare(&slower)
        .assert()
        .code(4)
        .stdout(predicate::str::contains("--latency 360ms"));

    // With the label of the other network, the runs are those of a slower node.
    let mut rows = crate::common::records(&folder.path().join("slower"));
    for row in &mut rows {
        row.run.settings.latency.mean = std::time::Duration::from_millis(300);
    }
    let slower = folder.path().join("slower.csv");
    crate::common::write_csv(&slower, &rows);
    let picture = folder.path().join("both.svg");
    compare(&slower)
        .arg("-o")
        .arg(&picture)
        .assert()
        .code(3)
        .stdout(predicate::str::contains("worse"));
    assert!(fs::read_to_string(picture).unwrap().contains("direct"));
}

#[test]
fn differences_are_printed_as_json_markdown_and_text() {
    let place = Place::new();
    for (out, flags) in [
        ("one", &["--node-count", "5"][..]),
        ("two", &["--node-count", "5", "--seed", "2"]),
    ] {
        let args = [
            "sweep",
            "--engine",
            "simulated",
            "--time-limit",
            "2s",
            "--batch-timeout",
            "50,400",
            "-q",
        ];
        let output = place
            .bench(&[&args[..], &["--runs", "3", "--out", out], flags].concat())
            .output();
        assert!(output.unwrap().status.success());
    }
    let compare = |format: &str| {
        let output = place
            .bench(&[
                "compare", "one", "two", "--format", format, "-o", "both.svg",
            ])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        stdout(&output)
    };
    let json: serde_json::Value =
        serde_json::from_str(&compare("json")).expect("JSON and nothing else");
    assert_eq!(
        (&json[0]["first"], &json[0]["other"]),
        (&"one".into(), &"two".into())
    );
    let differences = json[0]["differences"].as_array().expect("differences");
    assert!(
        differences
            .iter()
            .any(|one| one["x"] == 400.0 && one["figure"] == "max"),
        "{json}"
    );
    let markdown = compare("markdown");
    assert!(
        markdown.starts_with("**two ") && markdown.contains("### one → two\n\n- hub: "),
        "{markdown}"
    );
    assert!(markdown.contains("\n\n| series | timeout |"), "{markdown}");
    let rows = |flags: &[&str]| {
        let output = place
            .bench(&[&["compare", "one", "two"], flags].concat())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        stdout(&output)
            .lines()
            .filter(|line| line.contains(" % (") && !line.contains(": "))
            .count()
    };
    // Four metrics, each at two batch timeouts and over both.
    assert_eq!(
        (
            rows(&["--threshold", "500%", "--fail-on-regression"]),
            rows(&["--all"])
        ),
        (3, 4 * 3)
    );
    let wrong = place
        .bench(&["compare", "one", "two", "--threshold", "5"])
        .output()
        .unwrap();
    assert_eq!(wrong.status.code(), Some(2));
    assert!(compare("text").contains("drew both.svg"));
}

#[test]
fn the_best_passing_configurations_and_changed_verdicts_follow_the_verdict() {
    let place = Place::new();
    assert!(
        small_sweep(&place, "v2", &["--max-latency", "5s"])
            .status
            .success()
    );
    fs::create_dir(place.path("v1")).unwrap();
    fs::copy(place.path("v2/sweep.toml"), place.path("v1/sweep.toml")).unwrap();
    let mut rows = records(&place.path("v2"));
    rows.iter_mut()
        .find(|row| row.batch_timeout_ms() == Some(400))
        .unwrap()
        .measured
        .status = Status::Invalid;
    write_csv(&place.path("v1/sweep.csv"), &rows);
    let compare = |format: &str| {
        stdout(&bench(
            place.0.path(),
            &format!("compare v1 v2 --format {format}"),
        ))
    };
    let text = compare("text");
    assert!(
        text.split("\n\n")
            .nth(1)
            .unwrap()
            .ends_with("; 1 verdict on the limits changed."),
        "{text}"
    );
    let lines: Vec<&str> = text
        .lines()
        .skip_while(|line| !line.starts_with("Fewest"))
        .collect();
    assert!(
        lines[0].starts_with("Fewest messages within max < 5000 ms"),
        "{text}"
    );
    assert_eq!(lines[1..3], ["  v1: hub at 50 ms", "  v2: hub at 400 ms"]);
    assert_eq!(
        lines[3],
        "  result changed: hub at 400 ms: did not pass in v1, passed in v2"
    );
    assert!(compare("markdown").contains("**\n\n### Fewest messages within "));
    let json: serde_json::Value = serde_json::from_str(&compare("json")).unwrap();
    assert!(
        json[0]["best"][0]["first"]["x"] == 50.0 && json[0]["best"][0]["other"]["x"] == 400.0,
        "{json}"
    );
    assert!(
        json[0]["changed_verdicts"][0]["other"] == "pass" && json[0]["unfinished"][0].is_null(),
        "{json}"
    );
    let all = &json[0]["differences"][0];
    let [first, other, change] = ["first", "other", "change"].map(|key| all[key].as_f64().unwrap());
    assert!(
        all["x"].is_null() && (other / first - 1.0 - change).abs() < 1e-9,
        "{all}"
    );

    fs::remove_file(place.path("v1/sweep.csv")).unwrap();
    write_csv(&place.path("v1/sweep.csv"), &rows[..3]);
    for (format, after_verdict) in [("text", 2), ("markdown", 1)] {
        assert!(
            compare(format)
                .split("\n\n")
                .nth(after_verdict)
                .unwrap()
                .contains("v1 is unfinished: 3 of 4 runs are done.")
        );
    }
    let json: serde_json::Value = serde_json::from_str(&compare("json")).unwrap();
    assert_eq!(
        json[0]["unfinished"],
        serde_json::json!([{ "sweep": "v1", "done": 3, "planned": 4 }])
    );
}

/// The metrics of the remaining runs may be as good as before, so they do not show it.
#[test]
fn a_configuration_that_newly_fails_is_a_regression() {
    let place = Place::new();
    assert!(small_sweep(&place, "before", &[]).status.success());
    let mut rows = records(&place.path("before"));
    rows.iter_mut()
        .find(|row| row.batch_timeout_ms() == Some(400))
        .unwrap()
        .measured
        .status = Status::Invalid;
    write_csv(&place.path("after.csv"), &rows);
    let compare = |sweeps: &str| {
        bench(
            place.0.path(),
            &format!("compare {sweeps} --fail-on-regression"),
        )
    };
    let output = compare("before after.csv");
    let said = stdout(&output);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(
        said.contains("\n\nFAILED, since hub at 400 ms failed in 1 of 2 runs, and in 0 of 2"),
        "{said}"
    );
    assert!(
        said.contains("\nfailed runs in after.csv: 1 of 2 of hub at 400 ms\n"),
        "{said}"
    );
    assert!(
        said.ends_with("did not pass and is left out of medians and fits: invalid\n"),
        "{said}"
    );
    // With one ok run left, the baseline shows no noise.
    assert_eq!(compare("after.csv before").status.code(), Some(4));
}

#[test]
fn slow_several_sweeps_are_drawn_for_a_paper_under_other_names() {
    let place = Place::new();
    assert!(
        ["v1", "v2"]
            .iter()
            .all(|out| small_sweep(&place, out, &[]).status.success())
    );
    let plot = |flags: &str| bench(place.0.path(), &format!("plot v1 v2 {flags}"));
    let output = plot("--rename hub=star --rename v2=new --width 84mm");
    assert!(output.status.success(), "{}", stderr(&output));
    let svg = fs::read_to_string(place.path("v2/figures/comparison.svg")).unwrap();
    assert!(
        svg.contains(">star (v1)<") && svg.contains(">star (new)<") && svg.contains("mm\""),
        "{svg}"
    );
    let wrong = plot("--rename v3=new");
    assert_eq!(
        (wrong.status.code(), stdout(&wrong).as_str()),
        (Some(2), "")
    );
}

/// `sweep.toml` then has all timeouts with the larger number of repetitions, which no command asked for.
#[test]
fn slow_a_sweep_that_its_next_command_extended_is_finished() {
    let place = Place::new();
    let said = stdout(&small_sweep(&place, "v1", &["--max-latency", "160ms"]));
    let (_, next) = said
        .lines()
        .find(|line| line.starts_with("  Next: "))
        .unwrap()
        .split_once(" sweep ")
        .unwrap();
    assert!(
        bench(place.0.path(), &format!("sweep {next}"))
            .status
            .success()
    );
    let compare = || stdout(&bench(place.0.path(), "compare v1 v1"));
    assert!(!compare().contains("unfinished"), "{}", compare());

    let rows = records(&place.path("v1"));
    fs::remove_file(place.path("v1/sweep.csv")).unwrap();
    write_csv(&place.path("v1/sweep.csv"), &rows[..rows.len() - 1]);
    let said = compare();
    assert!(
        said.contains(&format!(
            "{} of {} runs are done",
            rows.len() - 1,
            rows.len()
        )),
        "{said}"
    );
    let (_, finish) = said
        .lines()
        .find_map(|line| line.split_once(" sweep "))
        .unwrap();
    assert!(
        bench(place.0.path(), &format!("sweep {finish}"))
            .status
            .success()
    );
    assert_eq!(records(&place.path("v1")).len(), rows.len());
    assert!(!compare().contains("unfinished"), "{}", compare());
}

#[test]
fn without_arguments_the_two_latest_sweeps_are_compared() {
    let place = Place::new();
    assert_eq!(bench(place.0.path(), "compare").status.code(), Some(2));
    assert!(
        ["results/old", "results/new"]
            .iter()
            .all(|out| small_sweep(&place, out, &[]).status.success())
    );
    let said = stdout(&bench(place.0.path(), "compare"));
    assert!(
        said.starts_with(
            "comparing the two latest sweeps: results/old → results/new\nhub (old) → hub (new) (medians"
        ),
        "{said}"
    );
    serde_json::from_slice::<serde_json::Value>(
        &bench(place.0.path(), "compare --format json").stdout,
    )
    .unwrap();
}

#[test]
fn slow_sweeps_without_pairs_share_every_plot_but_pass_no_gate() {
    let place = Place::new();
    let run = |args: &str| bench(place.0.path(), args);
    for flags in [
        "hub --batch-timeout 50,100 --out a",
        "tree --batch-timeout 200,400 --out b",
    ] {
        let args = "sweep --engine simulated --node-count 5,7 --x node_count --time-limit 2s --runs 2 --no-plots -q";
        assert!(run(&format!("{args} --strategy {flags}")).status.success());
    }
    let read = |name: &str| fs::read_to_string(place.path(name)).unwrap();
    let report = read("b/report.html");
    let output = run("plot a b --max-latency 15s");
    let said = stdout(&output);
    assert!(
        output.status.success() && !said.contains("too few runs"),
        "{said}{}",
        stderr(&output)
    );
    assert!(
        said.contains("5 nodes")
            && said.contains("100 ms, 0.69 msgs/op †   400 ms, 0.52 msgs/op †"),
        "{said}"
    );
    for name in [
        "comparison",
        "comparison/frontier",
        "comparison/latency-fit",
        "comparison/msgs-per-op",
    ] {
        let svg = read(&format!("b/{name}.svg"));
        assert!(
            ["hub, 50 ms", "tree, 400 ms", "node count"]
                .iter()
                .all(|word| svg.contains(word)),
            "{name}"
        );
    }
    assert!(read("b/report.html") == report && !place.path("b/frontier.svg").exists());
    assert!(
        run("plot a b --x batch_timeout --plot msgs-per-op --rename b=new -o one.svg")
            .status
            .success()
    );
    assert!(read("one.svg").contains("tree, 5 nodes (new)"));
    assert!(
        run("compare a b -o two.svg").status.success() && read("two.svg").contains("node count")
    );
    for command in ["plot a b -o one.svg", "compare a b"] {
        assert_eq!(
            run(&format!("{command} --fail-on-regression"))
                .status
                .code(),
            Some(4),
            "{command}"
        );
    }
}
