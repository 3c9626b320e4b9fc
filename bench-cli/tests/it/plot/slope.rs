//! A slope that can be quoted: the remark on short runs, and the same range in every command.

use std::fs;

use super::advice::{advised, run};
use crate::common::{Place, bench, stdout};

const REMARK: &str = "The end of the run cuts off latencies from ";
const SMALL: &str = "sweep --engine simulated --seed 1 --node-count 3 --rate 20 --runs 2";

fn slope_of_median(place: &Place, name: &str) -> f64 {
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
        "sweep --engine simulated --seed 1 --runs 2 --strategy tree --batch-timeout 500,1000,1500,2000 --name tree",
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
        assert!(
            text.contains(" sweep --spec results/tree --time-limit 100s --name tree-100s"),
            "{text}"
        );
    }
    assert!(read("trade-off.svg").contains("the end of the run cuts off long latencies"));

    let summary = read("summary.md");
    let longer = run(&place, &advised(&printed, "--time-limit"));
    assert!(!longer.contains(REMARK), "{longer}");
    assert!(slope_of_median(&place, "tree") < 4.15 && slope_of_median(&place, "tree-100s") > 4.35);
    assert_eq!(read("summary.md"), summary);
}

#[test]
fn a_sweep_without_verdicts_gets_the_longer_runs_as_a_series() {
    let place = Place::new();
    let printed = run(
        &place,
        &format!("{SMALL} --no-plots --time-limit 3 --batch-timeout 300,600,900 --name few"),
    );
    let command = advised(&printed, "--time-limit");
    assert!(
        command.starts_with("sweep --name few --time-limit 3s,"),
        "{command}"
    );

    let settled = run(&place, &format!("{command} --no-plots"));
    assert!(
        settled.contains(REMARK) && settled.contains("The median's slope is"),
        "{settled}"
    );
    assert!(!settled.contains("Longer runs"), "{settled}");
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
        "200,400,800",
        "--runs",
        "1",
        "--time-limit",
        "10",
    ];
    let printed = stdout(&place.sweep(&sweep).output().unwrap());
    assert!(printed.contains("(add --engine simulated)"), "{printed}");

    let command = advised(&printed, "--time-limit");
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
