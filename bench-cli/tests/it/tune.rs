//! `bench-cli tune` in simulated time. Searches in real time are in `real_time::tune`.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Output, Stdio};
use std::time::Duration;

use bench_data::record::Quantile;
use node::StrategyKind;

use crate::common::{self, bench, bench_cli, stderr, stdout};

fn tune(directory: &Path, args: &[&str]) -> Output {
    bench_cli()
        .current_dir(directory)
        .args([
            "tune",
            "--no-plots",
            "--engine",
            "simulated",
            "--strategy",
            "hub",
            "--out",
            "out",
        ])
        .args([
            "--node-count",
            "5",
            "--rate",
            "50",
            "--time-limit",
            "5s",
            "--latency",
            "20ms",
        ])
        .args(args)
        .output()
        .unwrap()
}

fn recommended_ms(said: &str) -> u64 {
    said.split("--batch-timeout ")
        .nth(1)
        .unwrap()
        .split("ms")
        .next()
        .unwrap()
        .parse()
        .unwrap()
}

#[test]
fn slow_tune_recommends_a_configuration_whose_runs_met_the_limits() {
    let place = tempfile::tempdir().unwrap();
    let output = tune(place.path(), &["--max-latency", "500ms", "--quiet"]);
    assert_eq!(stderr(&output), "");
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    assert!(
        said.contains("recommended: --strategy hub --batch-timeout "),
        "{said}"
    );
    assert!(
        said.contains(&format!(
            "to repeat it: {} sweep --engine simulated --strategy hub --batch-timeout ",
            common::called()
        )),
        "{said}"
    );
    // The search refines the coarse grid of batch timeouts.
    let rows = common::records(&place.path().join("out"));
    let timeout = recommended_ms(&said);
    assert!((200..500).contains(&timeout), "{said}");
    let recommended = rows
        .iter()
        .filter(|row| row.batch_timeout_ms().unwrap() == timeout);
    assert!(recommended.clone().count() >= 5);
    assert!(
        recommended
            .clone()
            .all(|row| row.latency(Quantile::Max).unwrap() < Duration::from_millis(500))
    );
}

#[test]
fn slow_the_latency_limit_sets_the_range_of_batch_timeouts() {
    let place = tempfile::tempdir().unwrap();
    let output = tune(place.path(), &["--max-latency", "2s"]);
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    assert!(recommended_ms(&said) > 1600, "{said}");
}

/// The search bisects the gap between passing and failing batch timeouts, mostly with the best strategy.
/// Fresh runs then check the result.
#[test]
fn slow_the_search_ends_when_no_run_could_improve_the_result() {
    let place = tempfile::tempdir().unwrap();
    let output = common::bench_with_plots(
        place.path(),
        "tune --engine simulated --limit 3d --strategy hub,direct --time-limit 5s --seed 1 --out out",
    );
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    assert!((430..=500).contains(&recommended_ms(&said)), "{said}");
    assert!(said.contains("ended: further runs are unlikely"), "{said}");
    let rows = common::records(&place.path().join("out"));
    let fine = rows
        .iter()
        .filter(|row| (401..580).contains(&row.batch_timeout_ms().unwrap()));
    // The other strategy is tried only at the leading batch timeouts, once each.
    let others = fine
        .clone()
        .filter(|row| row.strategy() != Some(StrategyKind::Hub))
        .count();
    assert!(4 * others < fine.clone().count(), "{others}");
    let timeouts: BTreeSet<_> = fine.map(|row| row.batch_timeout_ms()).collect();
    assert!(timeouts.len() >= 3, "{timeouts:?}");
    // A check stops at the first run that misses a limit, and the next check tries a shorter batch timeout.
    let checks = (1..).map(|number| place.path().join(format!("out/check-{number}")));
    let checks: Vec<_> = checks
        .take_while(|check| check.is_dir())
        .map(|check| common::records(&check))
        .collect();
    assert_eq!(checks.last().map(Vec::len), Some(19));
    assert!(
        checks
            .iter()
            .flatten()
            .all(|check| rows.iter().all(|row| row.run.seed != check.run.seed))
    );
    for product in ["report.html", "frontier.png", "latency-fit.svg"] {
        assert!(
            place.path().join("out").join(product).is_file(),
            "{product}"
        );
    }
    assert!(
        std::fs::read_to_string(place.path().join("out/sweep.toml"))
            .unwrap()
            .contains("tune or confirm chose")
    );
}

/// The resumed search includes every run of a search without a budget.
#[test]
fn slow_a_budget_ends_the_search_and_a_larger_one_resumes_it() {
    let place = tempfile::tempdir().unwrap();
    let within = |args: &str, out: &str| {
        let settings = "--engine simulated --strategy hub --node-count 5 --rate 50 --time-limit 5s --latency 20ms";
        let command =
            format!("tune {settings} --max-latency 500ms --seed 7 --runs 4 --out {out} {args}");
        let output = bench(place.path(), &command);
        assert!(
            output.status.code().is_some_and(|code| code < 2),
            "{}",
            common::stderr(&output)
        );
        (stdout(&output), common::timeless(&place.path().join(out)))
    };
    let (said, first) = within("--budget 12", "one");
    assert!(said.contains("ended: the budget is used up"), "{said}");
    assert!(first.len() <= 12 - 4, "{}", first.len());
    let (_, resumed) = within("--for 1h", "one");
    assert!(first.iter().all(|record| resumed.contains(record)));
    let (said, whole) = within("", "two");
    assert!(said.contains("ended: further runs are unlikely"), "{said}");
    assert!(whole.len() > first.len() && whole.iter().all(|record| resumed.contains(record)));
}

#[test]
fn slow_a_killed_search_is_unfinished() {
    let place = common::Place::new();
    let settings =
        "--engine simulated --strategy hub --node-count 5 --rate 50 --time-limit 5s --latency 20ms";
    let command = format!("tune {settings} --max-latency 500ms --runs 10000 --out out");
    let mut search = place
        .bench(&Vec::from_iter(command.split(' ')))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    while !place.path("out/check-1").exists() {
        assert_eq!(search.try_wait().unwrap(), None);
        std::thread::sleep(Duration::from_millis(10));
    }
    search.kill().unwrap();
    search.wait().unwrap();

    let said = stdout(&bench(place.0.path(), "plot out"));
    assert!(
        said.contains("has not finished") && said.contains(" tune "),
        "{said}"
    );
}

/// After --force, no run or check of the earlier search remains.
#[test]
fn slow_an_earlier_search_is_replaced_only_by_force() {
    let place = tempfile::tempdir().unwrap();
    let within = |limit: &str, args: &[&str]| {
        let output = tune(
            place.path(),
            &[&["--max-latency", limit, "--runs", "4"], args].concat(),
        );
        assert!(
            output.status.success(),
            "{}{}",
            stdout(&output),
            common::stderr(&output)
        );
        let out = place.path().join("out");
        (
            common::timeless(&out),
            common::timeless(&out.join("check-1")),
        )
    };
    let (searched, checked) = within("500ms", &["--seed", "1"]);
    assert_eq!(
        within("500ms", &["--seed", "1"]),
        (searched.clone(), checked.clone())
    );
    let notes = place.path().join("out/check-1/notes.txt");
    std::fs::write(&notes, "mine").unwrap();
    let refused = tune(place.path(), &["--max-latency", "200ms", "--force"]);
    assert!(
        common::stderr(&refused).contains("check-1/notes.txt"),
        "{}",
        common::stderr(&refused)
    );
    std::fs::remove_file(notes).unwrap();
    let (afresh, checked_afresh) = within("200ms", &["--force", "--seed", "3"]);
    assert!(afresh.iter().all(|record| !searched.contains(record)));
    assert!(
        afresh
            .iter()
            .all(|record| record.batch_timeout_ms().unwrap() < 400),
        "{afresh:?}"
    );
    assert!(
        checked_afresh
            .iter()
            .all(|record| !checked.contains(record))
    );
    assert!(!place.path().join("out/check-2").exists());
}

#[test]
fn slow_the_runs_of_a_given_sweep_are_reused_once() {
    let place = common::Place::new();
    assert!(
        common::small_sweep(&place, "v1", &["--max-latency", "500ms"])
            .status
            .success()
    );
    let tune = |flags: &str| {
        bench(
            place.0.path(),
            &format!("tune --spec v1 --strategy hub --out best {flags}"),
        )
    };
    let output = tune("");
    let (said, progress) = (stdout(&output), common::stderr(&output));
    assert!(said.contains(" and 4 reused runs, "), "{said}{progress}");
    assert!(
        progress.contains("progress: 0 runs done, ") && progress.contains("best so far: hub at "),
        "{progress}"
    );
    let rows = common::records(&place.path("best"));
    assert!(
        common::records(&place.path("v1"))
            .iter()
            .all(|record| rows[..4].contains(record)),
        "{rows:#?}"
    );
    assert_eq!(
        (stdout(&tune("")), common::records(&place.path("best"))),
        (said, rows)
    );
    assert!(!stdout(&bench(place.0.path(), "compare v1 best")).contains("unfinished"));
    let other = tune("--force --latency 20ms");
    assert!(
        common::stderr(&other).contains("no run of v1/sweep.csv is reused"),
        "{}",
        common::stderr(&other)
    );
}

#[test]
fn a_dry_run_prints_its_plan_and_does_nothing() {
    let place = tempfile::tempdir().unwrap();
    let output = tune(
        place.path(),
        &["--dry-run", "--for", "30m", "--topology", "grid,line"],
    );
    let said = stdout(&output);
    assert!(output.status.success(), "{said}");
    assert!(
        said.contains("search: 10 of 18 configurations once"),
        "{said}"
    );
    assert!(
        said.contains("up to 30m with search and check") && said.contains("check: 19 further runs"),
        "{said}"
    );
    assert!(!place.path().join("out").exists());
    // The limits of --challenge set the range of batch timeouts, as those of --limit do.
    let grid = |args: &[&str]| stdout(&tune(place.path(), &[&["--dry-run"], args].concat()));
    assert_eq!(grid(&["--challenge", "3d"]), grid(&["--limit", "3d"]));
    assert_ne!(grid(&["--challenge", "3d"]), grid(&["--challenge", "3e"]));
    let refused = tune(place.path(), &["--budget", "0"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(stderr(&refused).contains("at least 1 and"));
    let time = tune(place.path(), &["--budget", "30m"]);
    assert_eq!(time.status.code(), Some(2));
    assert!(common::stderr(&time).contains("for a time, use --for"));
}

#[test]
fn invalid_flags_and_a_missing_maelstrom_fail_before_the_search() {
    let place = tempfile::tempdir().unwrap();
    let refused = |args: &str, code: i32, why: &str| {
        let output = bench(place.path(), args);
        let said = stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{said}");
        assert!(
            said.contains(why) && !said.contains("error: error"),
            "{said}"
        );
        assert!(!place.path().join("out").exists());
    };
    refused(
        "tune --out out --engine embeded",
        2,
        "invalid value 'embeded'",
    );
    refused(
        "tune --out out --strategy star",
        2,
        "choose from tree, hub, direct",
    );
    refused("tune --out out --jobs none", 2, "invalid value 'none'");
    refused(
        "tune --out out --engine maelstrom --maelstrom /nope",
        1,
        "/nope",
    );
    refused(
        "confirm x.csv --engine embeded --out out",
        2,
        "invalid value 'embeded'",
    );
}

#[test]
fn limits_that_cannot_be_met_are_reported() {
    let place = tempfile::tempdir().unwrap();
    let output = tune(place.path(), &["--max-latency", "1ms"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(
        stdout(&output).contains("no configuration reliably meets max < 1 ms"),
        "{}",
        stdout(&output)
    );
    let two = tune(place.path(), &["--limit", "3d,3e"]);
    assert!(stderr(&two).contains("the limits of one challenge"));
}

/// The grid has 10¹² configurations.
#[test]
fn slow_a_grid_too_large_for_memory_is_searched_and_sampled() {
    const GRID: &str = "--engine simulated --strategy hub --batch-timeout 1..=100:1 --node-count 3..=102 --rate 1..=100 \
                        --latency 1..=100:1 --loss 0..=0.099:0.001 --duplication 0..=0.099:0.001 --time-limit 1s --seed 1";
    let place = tempfile::tempdir().unwrap();
    let sampled = bench(
        place.path(),
        &format!("sweep {GRID} --sample 5 --runs 1 --out sample -q"),
    );
    assert!(sampled.status.success(), "{}", common::stderr(&sampled));
    assert_eq!(common::records(&place.path().join("sample")).len(), 5);
    let dry = bench(
        place.path(),
        &format!("tune {GRID} --limit 3e --budget 100 --dry-run"),
    );
    let said = stdout(&dry);
    assert!(
        said.contains("of 1000000000000 configurations"),
        "{said}{}",
        common::stderr(&dry)
    );
    let tuned = bench(
        place.path(),
        &format!("tune {GRID} --limit 3e --budget 60 --runs 4 --out tuned -q"),
    );
    std::assert_matches!(
        tuned.status.code(),
        Some(0 | 1),
        "{}",
        common::stderr(&tuned)
    );
    let both = bench(
        place.path(),
        &format!("tune {GRID} --limit 3e --sample 5 --out tuned"),
    );
    assert_eq!(both.status.code(), Some(2));
    assert!(
        common::stderr(&both).contains("leave --sample out"),
        "{}",
        common::stderr(&both)
    );
    assert!(common::records(&place.path().join("tuned")).len() <= 60);
    let whole = bench(place.path(), &format!("sweep {GRID} --out whole"));
    let said = common::stderr(&whole);
    assert!(
        said.contains("the sweep has more than 1000000 runs; give fewer values, or --sample"),
        "{said}"
    );
    assert!(!place.path().join("whole").exists());
}

#[test]
fn slow_a_budget_too_small_for_the_check_is_refused_and_replaces_nothing() {
    let place = tempfile::tempdir().unwrap();
    let first = tune(place.path(), &["--max-latency", "500ms", "--quiet"]);
    assert!(first.status.success(), "{}", common::stderr(&first));
    let csv = place.path().join("out/sweep.csv");
    let before = std::fs::read(&csv).unwrap();
    let small = tune(
        place.path(),
        &["--max-latency", "500ms", "--force", "--budget", "37"],
    );
    let said = common::stderr(&small);
    assert_eq!(small.status.code(), Some(2), "{said}");
    assert!(
        said.contains("half of it is for checks of 19 runs each; allow at least 38 runs"),
        "{said}"
    );
    assert_eq!(std::fs::read(&csv).unwrap(), before);
}

#[test]
fn a_refused_budget_says_that_each_combination_of_settings_needs_its_share() {
    let place = tempfile::tempdir().unwrap();
    let with_budget = |runs| {
        let command = format!("tune --engine simulated --node-count 3,5 --dry-run --budget {runs}");
        bench(place.path(), &command)
    };

    let said = stderr(&with_budget(38));
    assert!(
        said.contains("at least 38 runs for each combination of settings"),
        "{said}"
    );
    assert!(with_budget(76).status.success());
}

#[test]
fn slow_the_reports_lead_with_the_metrics_of_the_terminal() {
    let place = tempfile::tempdir().unwrap();
    let said = stdout(&tune(
        place.path(),
        &["--max-latency", "500ms", "--seed", "1", "--runs", "4"],
    ));
    let (_, block) = said.split_once("(max < 500 ms): passed").unwrap();
    let answer = block.lines().next().unwrap();
    let messages = block
        .split_once("msgs/op")
        .unwrap()
        .1
        .split_whitespace()
        .next()
        .unwrap();
    let read = |name: &str| std::fs::read_to_string(place.path().join("out").join(name)).unwrap();
    let summary = read("summary.md");
    let first = summary.lines().nth(2).unwrap();
    assert!(
        answer.starts_with(" with hub at ")
            && first.ends_with(answer)
            && summary.contains(&format!("| msgs/op | {messages} (worst ")),
        "{answer}\n{summary}"
    );
    assert!(read("report.html").replace('\u{a0}', " ").contains(answer));
    assert!(bench(place.path(), "plot out").status.success());
    assert_eq!(read("summary.md"), summary);
}

#[test]
#[cfg(simulated)]
fn slow_a_node_that_ignores_the_timeout_gets_no_recommendation() {
    if !common::tool::has(common::tool::Tool::Python) {
        return;
    }
    let place = common::Place::new();
    let tune = "tune --engine simulated --seed 1 --node-count 2 --time-limit 3 --recovery 2 --jobs 1 --out out \
                --batch-timeout 50,100,800 --bin ./deaf";
    common::scripts::write_deaf_node(&place.path("deaf"), 200);
    let output = bench(place.0.path(), tune);
    let said = common::stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("ignores the batch timeout") && said.contains("--node-args"),
        "{said}"
    );
    assert!(!stdout(&output).contains("recommended"));
    assert_eq!(place.records().len(), 2);
    // No time is estimated before a run has measured the node's speed.
    assert!(
        said.contains("3 runs, 1 at a time; saving to out"),
        "{said}"
    );
}

#[test]
fn slow_each_combination_of_settings_gets_its_own_answer() {
    let place = tempfile::tempdir().unwrap();
    let tune = "tune --engine simulated --strategy direct --node-count 3 --time-limit 3s --latency 900,20 --max-latency 500ms \
                --batch-timeout 50,100 --runs 4 --no-plots --seed 1 --out out -q";
    // The second search resumes the first.
    let outputs = [tune, tune, &format!("{tune} --force")].map(|tune| {
        (
            bench(place.path(), tune),
            common::records(&place.path().join("out")).len(),
        )
    });
    for (output, runs) in &outputs {
        let said = stdout(output);
        let (fast, slow) = said.split_once("\nwith --latency 900").expect(&said);
        assert!(
            slow.contains("no configuration reliably meets") && !slow.contains("recommended:"),
            "{said}"
        );
        assert!(
            fast.contains("recommended: --strategy direct --batch-timeout "),
            "{said}"
        );
        assert_eq!((output.status.code(), *runs), (Some(1), outputs[0].1));
    }
}
