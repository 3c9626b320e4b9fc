//! A slope that can be quoted: the remark on short runs, and the same range in every command.

use std::fs;

use super::advice::{advised, run};
use crate::common::{Place, bench, fake, program, stderr, stdout, tools};

const REMARK: &str = "The runs are too short at ";
const SMALL: &str = "sweep --engine simulated --seed 1 --node-count 3 --rate 20 --runs 2";

pub(super) fn slope_of_median(place: &Place, name: &str) -> f64 {
    let mut fits = csv::Reader::from_path(place.path(&format!("results/{name}/fits.csv"))).unwrap();
    let slope = fits
        .headers()
        .unwrap()
        .iter()
        .position(|column| column == "slope")
        .unwrap();
    fits.records().next().unwrap().unwrap()[slope]
        .parse()
        .unwrap()
}

#[test]
fn slow_the_advised_runs_give_the_true_slope_and_keep_the_verdicts() {
    let place = Place::new();
    let printed = run(
        &place,
        "sweep --engine simulated --seed 1 --runs 2 --strategy tree --batch-timeout 10,20,50,100,200,500,1000,2000 --name tree",
    );
    let read = |name: &str| fs::read_to_string(place.path("results/tree").join(name)).unwrap();
    let markdown = run(&place, "plot results/tree --format markdown -o fit.svg");
    for text in [
        &printed,
        &markdown,
        &read("summary.md"),
        &read("report.html"),
    ] {
        assert_eq!(text.matches(REMARK).count(), 1, "{text}");
        assert_eq!(text.matches("--fit-range").count(), 1, "{text}");
        assert!(
            text.contains(
                " sweep --spec results/tree --time-limit 100s --fit-range 500.. --name tree-100s"
            ),
            "{text}"
        );
    }
    assert!(read("trade-off.svg").contains("the end of the run cuts off long latencies"));

    let summary = read("summary.md");
    let longer = run(&place, &advised(&printed, "--time-limit"));
    assert!(
        !longer.contains(REMARK) && !longer.contains("bends"),
        "{longer}"
    );
    assert!(slope_of_median(&place, "tree") < 4.15 && slope_of_median(&place, "tree-100s") > 4.35);
    assert_eq!(read("summary.md"), summary);

    let both = run(
        &place,
        "plot results/tree results/tree-100s --fit-range 500..",
    );
    assert!(
        both.contains("Quote the slope of the longer runs"),
        "{both}"
    );
    assert!(
        both.contains("so neither is better") && !both.contains("--time-limit"),
        "{both}"
    );
}

#[test]
fn longer_runs_always_get_a_new_folder() {
    let place = Place::new();
    let sweep = format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 300,600,900 --name few");
    let command = advised(&run(&place, &sweep), "--time-limit");
    assert_eq!(
        command,
        "sweep --spec results/few --time-limit 10s --name few-10s"
    );

    let settled = run(&place, &format!("{command} --no-plots"));
    assert!(!settled.contains(REMARK), "{settled}");
    assert!(advised(&run(&place, &sweep), "--time-limit").ends_with(" --name few-10s-2"));
}

#[test]
fn markdown_leaves_the_command_to_stderr() {
    let place = Place::new();
    run(
        &place,
        &format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 300,600,900 --name few"),
    );

    let output = bench(
        &place.path(""),
        "plot results/few --format markdown -o fit.svg",
    );
    assert!(stdout(&output).contains(REMARK) && !stdout(&output).contains("--time-limit"));
    assert!(stderr(&output).contains(" sweep --spec results/few --time-limit "));
}

#[test]
fn a_bend_gets_the_typed_plot_with_its_range() {
    let place = Place::new();
    let printed = run(
        &place,
        "sweep --engine simulated --seed 1 --no-plots --name hub",
    );
    assert_eq!(
        advised(&printed, "--fit-range"),
        "sweep --name hub --fit-range 300.."
    );

    let printed = run(&place, "plot results/hub --fit-range 100.. -o fit.svg");
    let figure = || fs::read_to_string(place.path("fit.svg")).unwrap();
    assert!(figure().contains("the median bends"));
    let command = advised(&printed, "--fit-range");
    assert_eq!(command, "plot results/hub -o fit.svg --fit-range 300..");
    assert!(!run(&place, &command).contains("bends") && !figure().contains("bends"));
}

#[cfg(simulated)]
#[test]
fn slow_after_answer_only_plot_gives_the_command_that_adds_the_line() {
    use crate::common::built_node;
    use crate::common::scripts::write_shell_node;

    let place = Place::new();
    fs::create_dir(place.path("node")).unwrap();
    write_shell_node(
        &place.path("node/node.sh"),
        "BATCH_MS=200",
        &built_node(),
        "--batch-timeout ${BATCH_MS}ms",
    );
    run(
        &place,
        "sweep --source node/node.sh --vary BATCH_MS --max-latency 600ms --answer-only --engine simulated --node-count 3 --rate 20 \
         --time-limit 4 --recovery 2 --seed 1 --no-plots --name mine",
    );
    let figure = || fs::read_to_string(place.path("fit.svg")).unwrap();

    let printed = run(&place, "plot results/mine -o fit.svg");
    assert!(
        printed.contains("results/mine has no grid yet"),
        "{printed}"
    );
    assert!(figure().contains("no grid yet") && !figure().contains("usable runs"));

    run(
        &place,
        &format!("{} --no-plots", advised(&printed, "--name mine")),
    );
    let printed = run(&place, "plot results/mine -o fit.svg");
    assert!(
        figure().contains("· timeout") && !printed.contains("no grid"),
        "{printed}"
    );
}

#[test]
fn the_advised_runs_keep_a_gate_and_the_limits_that_it_needs() {
    let sweep = "sweep --engine simulated --strategy tree --batch-timeout 500,800,1000 --runs 1 --fail-if unmet";
    let printed = stdout(&bench(&Place::new().path(""), sweep));
    let command = advised(&printed, "--time-limit");
    assert!(
        command.ends_with(" --limit 3d,3e --fail-if unmet"),
        "{command}"
    );
}

#[test]
fn the_advised_runs_can_move_from_maelstrom_to_simulated_time() {
    let place = Place::new();
    let sweep = [
        "--batch-timeout",
        "400,600,800",
        "--runs",
        "1",
        "--time-limit",
        "10",
    ];
    let printed = stdout(&place.sweep(&sweep).output().unwrap());
    assert!(printed.contains("(add --engine"), "{printed}");

    let command = advised(&printed, "--time-limit");
    assert!(command.contains(" --keep failed "), "{command}");
    run(&place, &format!("{command} --engine simulated --dry-run"));
}

#[test]
fn compare_uses_a_range_only_if_its_sweeps_share_it() {
    let place = Place::new();
    for (name, range) in [("a", "300.."), ("b", "300.."), ("c", "..")] {
        let flags = format!(
            "--time-limit 8 --batch-timeout 20,300,600,900 --fit-range {range} --name {name}"
        );
        assert!(
            bench(&place.path(""), &format!("{SMALL} {flags}"))
                .status
                .success()
        );
    }

    let shared = run(&place, "compare results/a results/b");
    assert!(
        shared.contains("From results/b: --fit-range 300..")
            && shared.contains("fitted on 300–900 ms"),
        "{shared}"
    );
    let mixed = run(&place, "compare results/a results/c");
    assert!(
        mixed.contains("Not kept: --fit-range 300.. of results/a") && !mixed.contains("fitted on"),
        "{mixed}"
    );
}

#[test]
fn a_range_that_leaves_too_few_runs_is_named_with_the_flag_that_clears_it() {
    let place = Place::new();
    let sweep =
        format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 50,100,200 --name short");
    let printed = run(&place, &format!("{sweep} --fit-range 310..770"));
    assert!(
        printed.contains("--fit-range 310..770 leaves 0 of 6 runs (--fit-range .. clears it)"),
        "{printed}"
    );

    run(&place, &format!("{sweep} --fit-range .."));
    assert!(place.path("results/short/fits.csv").exists());
}

#[test]
fn only_longer_runs_of_the_same_code_settle_a_slope_and_they_are_no_version() {
    let place = Place::new();
    let node = place.path("node");
    let sweep = |code: &str, flags: &[&str]| {
        program(&node, &format!("#!/bin/sh\nexec cat # {code}\n"));
        let grid = [
            "--bin",
            "./node",
            "--skip-preflight",
            "--batch-timeout",
            "400,600,800",
            "--runs",
            "1",
        ];
        let mut command = place.bench(&["sweep", "--maelstrom"]);
        command.arg(fake()).env("PATH", tools());
        stdout(&command.args(grid).args(flags).output().unwrap())
    };
    let is_settled = || {
        let printed = run(&place, "plot results/mine results/long -o both.svg");
        assert!(printed.contains(REMARK), "{printed}");
        !printed.contains("--time-limit")
    };

    sweep("first", &["--time-limit", "10", "--name", "mine"]);
    sweep("first", &["--time-limit", "100", "--name", "long"]);
    assert!(is_settled());
    sweep("edited", &["--time-limit", "10", "--name", "mine"]);
    assert!(!is_settled());

    sweep("edited", &["--time-limit", "10"]);
    let longer = sweep("edited", &["--time-limit", "100"]);
    assert!(
        !longer.contains("comparison") && !longer.contains("--versions"),
        "{longer}"
    );
}

#[test]
fn a_short_grid_gets_one_remark_on_the_screen_in_the_reports_and_in_the_figure() {
    const SHORT_GRID: &str = "No fitted timeout is above one round trip of the network";
    let place = Place::new();
    let sweep = format!("{SMALL} --time-limit 8 --batch-timeout 50,100,200 --name short");
    let read = |name: &str| fs::read_to_string(place.path("results/short").join(name)).unwrap();

    let printed = run(&place, &sweep);
    for text in [&printed, &read("summary.md"), &read("report.html")] {
        assert_eq!(text.matches(SHORT_GRID).count(), 1, "{text}");
        assert_eq!(
            text.matches("--batch-timeout 300,450,600 --fit-range 300..")
                .count(),
            1,
            "{text}"
        );
    }
    assert!(read("trade-off.svg").contains("round trip"));

    for flags in ["--fail-if msgs_per_op>100", "--fit-range 100.."] {
        let printed = run(&place, &format!("{sweep} --no-plots {flags}"));
        assert!(
            printed.contains(SHORT_GRID) && !printed.contains("300,450,600"),
            "{printed}"
        );
    }
}

#[test]
fn a_sample_gets_no_command_of_which_it_would_measure_only_a_part() {
    let place = Place::new();
    let sweep = format!("{SMALL} --time-limit 8 --name sample --no-plots");

    for flags in [
        "--batch-timeout 50,100,200 --sample 2",
        "--batch-timeout 150",
    ] {
        let printed = run(&place, &format!("{sweep} {flags}"));
        assert!(
            printed.contains("measure 300, 450 and 600 ms") && !printed.contains("300,450,600"),
            "{printed}"
        );
    }
}

#[test]
fn longer_runs_repeat_only_what_was_measured() {
    let place = Place::new();
    let sweep = format!("{SMALL} --no-plots --time-limit 3 --name uneven");
    run(
        &place,
        &format!("{sweep} --strategy tree,hub --batch-timeout 300,600,900"),
    );
    let narrowing = |addition: &str| {
        let printed = run(
            &place,
            &format!("sweep --no-plots --name uneven {addition}"),
        );
        let command = advised(&printed, "--time-limit");
        let flags = command.split(" --").skip(3);
        let flags =
            flags.filter(|flag| !flag.starts_with("name") && !flag.starts_with("fit-range"));
        flags.collect::<Vec<_>>().join("; ")
    };

    assert_eq!(narrowing("--batch-timeout 300 --runs 4"), "runs 2");
    assert_eq!(
        narrowing("--strategy hub --batch-timeout 400"),
        "batch-timeout 300,600,900; runs 2"
    );
    assert_eq!(
        narrowing("--strategy tree --batch-timeout 1500"),
        "strategy tree; batch-timeout 300,600,900,1500; runs 2"
    );
}
