use bench_analysis::{SweepRuns, View, conclude};
use bench_data::examples::with_latencies;
use bench_data::record::RunRecord;
use node::StrategyKind::{self, Direct, Hub, Tree};

use super::*;
use crate::plot::Choices;

const STRAIGHT: [(u64, u64); 3] = [(500, 2000), (1000, 4000), (2000, 8000)];
const BENDS_EARLY: [(u64, u64); 5] = [
    (10, 900),
    (100, 900),
    (500, 2000),
    (1000, 4000),
    (2000, 8000),
];

/// A stub whose commands only echo their arguments.
struct Echo;

impl SweepFolders for Echo {
    fn have_same_node(&self, _: usize, _: usize) -> bool {
        true
    }

    fn extending(&self, _: usize, longer: &LongerTimeouts) -> Option<String> {
        Some(format!("add {:?} {}", longer.missing_ms, longer.range))
    }

    fn repeating(&self, _: usize, runs: LongerRuns<'_>) -> Option<String> {
        Some(format!("{:?} {}", runs.time_limit, runs.range))
    }

    fn fitting(&self, range: FitRange) -> Option<String> {
        Some(format!("fit {range}"))
    }
}

/// Returns three runs of `seconds` at each timeout, which have about the given median, and a p95 a quarter above it.
fn runs(strategy: StrategyKind, points: &[(u64, u64)], seconds: u64) -> Vec<RunRecord> {
    let mut records = Vec::new();
    for &(timeout, median) in points {
        for noise in 0..3 {
            let run = with_latencies(timeout, median * 5 / 4 - noise, seconds);
            records.push(run.with(|record| record.run.strategy = Some(strategy)));
        }
    }
    records
}

fn remark_with(records: &[RunRecord], choices: Choices<'_>) -> Option<SlopeRemark> {
    let runs = SweepRuns::from_rows(records);
    let conclusions = conclude(&runs, View::new(&[]));
    let selection = Selection::new(&conclusions, choices).unwrap();
    SlopeRemark::new(&selection, FitRange::ALL, &Echo)
}

/// Returns the finding and the command.
fn said(records: &[RunRecord]) -> (String, String) {
    let remark = remark_with(records, Choices::ALL).unwrap();
    (remark.finding, remark.command.unwrap_or_default())
}

#[test]
fn short_runs_get_no_slope_and_one_command_which_has_the_straight_range() {
    let finding = "The runs are too short at timeouts from 1000 ms on, so the median's slope is probably too low.";
    assert_eq!(
        said(&runs(Tree, &STRAIGHT, 20)),
        (finding.into(), "100s ..".into())
    );
    assert_eq!(
        said(&runs(Tree, &BENDS_EARLY, 20)),
        (finding.into(), "100s 500..".into())
    );
    assert_eq!(remark_with(&runs(Tree, &STRAIGHT, 100), Choices::ALL), None);
}

#[test]
fn the_remark_is_left_out_with_the_median() {
    let mut choices = Choices::ALL;
    choices.page = choices.page.with_metrics("max".parse().unwrap());
    assert_eq!(remark_with(&runs(Tree, &BENDS_EARLY, 20), choices), None);
}

#[test]
fn rows_without_a_folder_get_the_flag_instead_of_a_command() {
    let advice = |seconds| {
        let runs = SweepRuns::from_rows(&runs(Tree, &BENDS_EARLY, seconds));
        let remark = SlopeRemark::in_report(&conclude(&runs, View::new(&[]))).unwrap();
        assert_eq!(remark.command, None);
        remark.advice.unwrap()
    };
    assert!(advice(20).ends_with("repeat the runs with --time-limit 100."));
    assert!(advice(200).contains("add --fit-range 500.. to"));
}

#[test]
fn several_series_get_runs_that_suit_the_slowest() {
    let records = [
        runs(Tree, &STRAIGHT, 20),
        runs(Direct, &[(500, 1200), (1000, 2400), (2000, 4800)], 20),
        runs(Hub, &[(500, 400), (1000, 800), (2000, 1600)], 20),
    ];
    let (finding, command) = said(&records.concat());
    assert!(
        finding.contains("from 1000 ms on for tree and at a timeout of 2000 ms for direct, so"),
        "{finding}"
    );
    assert_eq!(command, "100s ..");
}

#[test]
fn longer_runs_that_are_shown_need_no_command() {
    let (finding, command) =
        said(&[runs(Tree, &STRAIGHT, 20), runs(Tree, &STRAIGHT, 200)].concat());
    assert!(
        finding.ends_with("too low. Quote the slope of the longer runs instead."),
        "{finding}"
    );
    assert_eq!(command, "");
}

#[test]
fn a_bend_gets_its_range_and_only_a_single_series_its_slope() {
    let tree = runs(Tree, &BENDS_EARLY, 200);
    let (finding, command) = said(&tree);
    assert!(
        finding.starts_with("The median bends. From 500 ms on, its slope is 4.00")
            && finding.contains(" ± "),
        "{finding}"
    );
    assert_eq!(command, "fit 500..");

    let hub = runs(
        Hub,
        &[
            (10, 600),
            (100, 100),
            (500, 500),
            (1000, 1000),
            (2000, 2000),
        ],
        200,
    );
    assert_eq!(
        said(&[tree, hub].concat()),
        (
            "The median bends for tree and hub. From 500 ms on, it is straight.".into(),
            "fit 500..".into()
        )
    );
}

#[test]
fn no_range_leaves_out_long_timeouts() {
    let (finding, command) = said(&runs(
        Hub,
        &[(300, 400), (400, 500), (500, 600), (600, 3000)],
        200,
    ));
    assert!(
        finding.starts_with("At 500 ms, the measured median is ")
            && finding.ends_with(" ms below its line."),
        "{finding}"
    );
    assert_eq!(command, "");
}

#[test]
fn no_range_has_only_rows_that_are_cut_off() {
    let levels_out = [(250, 900), (1000, 3600), (1500, 4200), (2000, 4800)];
    assert_eq!(said(&runs(Tree, &levels_out, 200)).1, "fit 1000..");
    assert_eq!(said(&runs(Tree, &levels_out, 10)).1, "60s ..");
}

#[test]
fn no_range_takes_the_line_of_another_series() {
    let tree = [
        (300, 3000),
        (400, 3000),
        (1000, 4000),
        (1500, 6000),
        (2000, 8000),
    ];
    let hub = [(250, 350), (300, 400), (350, 450)];
    let (finding, command) = said(&[runs(Tree, &tree, 200), runs(Hub, &hub, 200)].concat());
    assert!(
        finding.contains("the measured median for tree is"),
        "{finding}"
    );
    assert_eq!(command, "");
}

#[test]
fn a_short_grid_comes_before_short_runs_even_if_its_line_is_straight() {
    let finding = "Only two fitted timeouts are above one round trip of the network (200 ms), so the median's slope may be far off.";
    assert_eq!(
        said(&runs(Tree, &[(100, 400), (1000, 4000), (2000, 8000)], 20)),
        (finding.into(), "add [300] 300..".into())
    );
}

#[test]
fn a_short_grid_names_its_series_only_if_another_is_long_enough() {
    let short = [(50, 200), (100, 400), (200, 800)];
    let (finding, _) = said(&[runs(Tree, &short, 200), runs(Hub, &short, 200)].concat());
    assert!(
        finding.starts_with("No fitted timeout is") && !finding.contains("tree"),
        "{finding}"
    );

    let (finding, command) = said(&[runs(Tree, &short, 200), runs(Hub, &STRAIGHT, 200)].concat());
    assert!(finding.contains("(200 ms) for tree, so"), "{finding}");
    assert_eq!(command, "add [300, 450, 600] 300..");
}

#[test]
fn a_range_of_the_user_gets_no_command_for_more_timeouts() {
    let runs = SweepRuns::from_rows(&runs(Tree, &BENDS_EARLY, 200));
    let range = "..500".parse().unwrap();
    let view = View {
        fit_range: Some(range),
        ..View::new(&[])
    };
    let conclusions = conclude(&runs, view);

    let remark = SlopeRemark::new(&Selection::whole(&conclusions), range, &Echo).unwrap();
    assert!(remark.finding.starts_with("Only one fitted"), "{remark:?}");
    assert_eq!(remark.command, None);
}

#[test]
fn a_line_that_is_close_to_all_runs_bends_if_a_short_timeout_tilts_it() {
    let long = [(250, 1000), (300, 1200), (350, 1400)];
    let tilted = [&[(100, 560)], &long[..]].concat();
    let (finding, command) = said(&runs(Tree, &tilted, 200));
    assert!(
        finding.starts_with("The median bends. From 250 ms on"),
        "{finding}"
    );
    assert_eq!(command, "fit 250..");

    let straight = [&[(100, 420)], &long[..]].concat();
    assert_eq!(remark_with(&runs(Tree, &straight, 200), Choices::ALL), None);
}

#[test]
fn no_advised_range_begins_within_a_round_trip() {
    let straight_from_100 = [
        (10, 900),
        (100, 400),
        (200, 800),
        (500, 2000),
        (1000, 4000),
        (2000, 8000),
    ];
    assert_eq!(said(&runs(Tree, &straight_from_100, 200)).1, "fit 500..");
    assert_eq!(said(&runs(Tree, &straight_from_100, 20)).1, "100s 500..");
    assert_eq!(
        said(&runs(Tree, &straight_from_100[1..], 20)).1,
        "100s 500.."
    );
}
