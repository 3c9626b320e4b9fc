//! What the user has asked for is measured and checked, or else the command is refused.

use std::fs;

use crate::common::{Place, bench, called, records, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --no-plots";
const SMALL: &str =
    "sweep --engine simulated --seed 1 --no-plots --node-count 3 --rate 20 --time-limit 4";

fn status(place: &Place, command: &str) -> i32 {
    let output = bench(&place.path(""), command);
    println!("{command}\n{}{}", stderr(&output), stdout(&output));
    output.status.code().unwrap()
}

#[test]
fn a_limit_of_the_user_keeps_the_others_of_the_challenge() {
    let place = Place::new();
    let tree = format!("{SWEEP} --strategy tree --challenge 3e --fail-if unmet");
    assert_eq!(
        status(
            &place,
            &format!("{tree} --batch-timeout 800 --max-msgs-per-op 10 --name slow")
        ),
        3
    );
    assert_eq!(
        status(
            &place,
            &format!("{tree} --batch-timeout 200 --max-msgs-per-op 10 --name good")
        ),
        0
    );

    // The stored sweep has all three limits.
    assert_eq!(
        status(&place, "plot results/slow -o a.svg --fail-if unmet"),
        3
    );
    assert_eq!(
        status(
            &place,
            "plot results/good -o a.svg --fail-if unmet --max-latency 500ms"
        ),
        3
    );
    assert_eq!(
        status(
            &place,
            "plot results/slow -o a.svg --fail-if unmet --max-latency 9s --max-median 9s"
        ),
        0
    );
}

#[test]
fn repeated_limits_add_up() {
    let place = Place::new();
    let sweep = format!("{SWEEP} --limit 3d --limit 3e --fail-if unmet");
    assert_eq!(
        status(&place, &format!("{sweep} --batch-timeout 800 --name long")),
        3
    );
    assert_eq!(
        status(&place, &format!("{sweep} --batch-timeout 300 --name short")),
        0
    );
}

#[test]
fn a_value_that_is_added_by_hand_is_measured() {
    let place = Place::new();
    assert_eq!(
        status(
            &place,
            &format!("{SMALL} --name mine --batch-timeout 300,500 --runs 2")
        ),
        0
    );
    assert_eq!(
        status(
            &place,
            "sweep --name mine --no-plots --batch-timeout 400 --runs 4"
        ),
        0
    );

    let file = place.path("results/mine/sweep.toml");
    let spec = fs::read_to_string(&file).unwrap();
    fs::write(
        &file,
        spec.replacen("\nbatch_timeout = [", "\nbatch_timeout = [\"900ms\", ", 1),
    )
    .unwrap();

    assert_eq!(
        status(
            &place,
            "plot results/mine -o a.svg --fail-if stable_max_ms>800"
        ),
        4
    );
    assert_eq!(
        status(
            &place,
            "sweep --name mine --no-plots --fail-if stable_max_ms>800"
        ),
        3
    );
    assert_eq!(records(&place.path("results/mine")).len(), 2 + 2 + 4 + 4);
}

#[test]
fn a_sample_with_further_values_and_runs_leaves_nothing_to_its_repetition() {
    let place = Place::new();
    let rows_after = |flags: &str| {
        assert_eq!(status(&place, &format!("{SMALL} --name mine {flags}")), 0);
        records(&place.path("results/mine")).len()
    };
    rows_after("--batch-timeout 100,200,300 --sample 2 --runs 1");

    let further = "--batch-timeout 100,200,300,400,500,600,700 --runs 2";
    assert_eq!(rows_after(further), rows_after(further));
}

#[test]
fn a_regression_is_undecided_between_settings_but_not_between_strategies() {
    let place = Place::new();
    for flags in [
        "--name base --strategy tree",
        "--name near --strategy tree --latency 10",
        "--name hub --strategy hub",
    ] {
        assert_eq!(
            status(&place, &format!("{SWEEP} --batch-timeout 400,600 {flags}")),
            0
        );
    }
    let gate = |a: &str, b: &str| {
        bench(
            &place.path(""),
            &format!("compare results/{a} results/{b} --fail-on-regression"),
        )
    };

    for output in [gate("base", "near"), gate("near", "base")] {
        assert_eq!(output.status.code(), Some(4));
        assert!(
            stdout(&output).contains("--latency 10ms"),
            "{}",
            stdout(&output)
        );
    }
    assert_eq!(gate("base", "hub").status.code(), Some(0));
}

#[test]
fn slow_an_import_in_another_order_than_its_names_is_refused_with_the_right_command() {
    for pattern in ["MS.log", "T-MS/output.txt"] {
        let place = Place::new();
        let names = [1000, 300, 500].map(|ms| {
            let name = pattern.replace("MS", &ms.to_string());
            let figures = format!(":servers {{:msgs-per-op 1.5}},\n:stable-latencies {{0 0, 0.5 {ms}, 1 {ms}}}\nEverything looks good!\n");
            fs::create_dir_all(place.path(&name).parent().unwrap()).unwrap();
            fs::write(place.path(&name), figures).unwrap();
            name
        });

        let import = format!(
            "import {} --name mine --batch-timeout 300,500,1000",
            names.join(" ")
        );
        let refusal = bench(&place.path(""), &import);
        assert_eq!(refusal.status.code(), Some(2));
        assert!(!place.path("results/mine/sweep.csv").exists());

        let said = stderr(&refusal);
        let corrected = said
            .lines()
            .find_map(|line| line.trim().strip_prefix(&called()));
        assert_eq!(status(&place, corrected.unwrap().trim()), 0);
        for row in records(&place.path("results/mine")) {
            assert_eq!(
                row.run.batch_timeout,
                row.metrics().unwrap().stable.unwrap().p50
            );
        }
    }
}
