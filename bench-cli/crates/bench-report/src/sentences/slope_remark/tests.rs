use std::time::Duration;

use bench_analysis::{SweepRuns, View, conclude};
use bench_data::examples::with_latencies;
use bench_data::record::{Metric, RunRecord};
use node::StrategyKind::{self, Direct, Hub, Tree};

use super::*;
use crate::plot::{Choices, MetricSelection};

const STRAIGHT: [(u64, u64); 3] = [(500, 2000), (1000, 4000), (2000, 8000)];
const BENDS_EARLY: [(u64, u64); 5] = [
    (10, 900),
    (100, 900),
    (500, 2000),
    (1000, 4000),
    (2000, 8000),
];

/// A stub whose commands only echo their arguments.
struct Echo {
    has_chosen_range: bool,
}

impl SweepFolders for Echo {
    fn has_chosen_range(&self, _: usize) -> bool {
        self.has_chosen_range
    }

    fn extending(&self, _: usize, timeouts_ms: &[u64]) -> Option<String> {
        Some(format!("add {timeouts_ms:?}"))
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

fn remark_with(
    records: &[RunRecord],
    range: Option<&str>,
    choices: Choices<'_>,
) -> Option<SlopeRemark> {
    let runs = SweepRuns::from_rows(records);
    let view = View {
        fit_range: range.map(|range| range.parse().unwrap()),
        ..View::new(&[])
    };
    let conclusions = conclude(&runs, view);
    let selection = Selection::new(&conclusions, choices).unwrap();
    SlopeRemark::new(
        &selection,
        &Echo {
            has_chosen_range: range.is_some(),
        },
    )
}

fn remark(records: &[RunRecord]) -> Option<SlopeRemark> {
    remark_with(records, None, Choices::ALL)
}

/// Returns the finding and the command.
fn said(records: &[RunRecord], range: Option<&str>) -> (String, String) {
    let remark = remark_with(records, range, Choices::ALL).unwrap();
    (remark.finding, remark.command.unwrap_or_default())
}

#[test]
fn a_bend_below_two_round_trips_needs_no_remark() {
    assert_eq!(remark(&runs(Tree, &BENDS_EARLY, 200)), None);
}

#[test]
fn short_runs_without_a_steady_state_are_advised_a_time_limit() {
    let short = remark(&runs(Tree, &STRAIGHT, 20)).unwrap();
    assert_eq!(
        short.text(),
        "The runs are too short at timeouts from 1000 ms on, so the median's slope is probably too low. \
         For the slope to quote, make longer runs, as with --time-limit 100."
    );
    assert_eq!(short.command, None);
    assert_eq!(remark(&runs(Tree, &STRAIGHT, 100)), None);
}

#[test]
fn short_runs_need_no_remark_if_every_fitted_run_has_a_steady_state() {
    let mut records = runs(Tree, &STRAIGHT, 20);
    for record in &mut records {
        let steady = Duration::from_millis(record.run.batch_timeout_ms().unwrap() * 9 / 2);
        record.metrics_mut().steady_p50 = Some(steady);
    }
    assert_eq!(remark(&records), None);

    records[8].metrics_mut().steady_p50 = None;
    assert!(said(&records, None).0.starts_with("The runs are too short"));
}

#[test]
fn the_remark_is_left_out_with_the_median() {
    let mut choices = Choices::ALL;
    choices.page = choices
        .page
        .with_metrics(MetricSelection::new(&[Metric::Max]));
    assert_eq!(remark_with(&runs(Tree, &STRAIGHT, 20), None, choices), None);
}

#[test]
fn rows_without_a_folder_get_words_instead_of_a_command() {
    let advice = |points: &[(u64, u64)]| {
        let runs = SweepRuns::from_rows(&runs(Tree, points, 200));
        let remark = SlopeRemark::in_report(&conclude(&runs, View::new(&[]))).unwrap();
        assert_eq!(remark.command, None);
        remark.advice.unwrap()
    };
    assert!(
        advice(&[(100, 400), (200, 800), (400, 1600)]).ends_with("measure 600 and 800 ms too.")
    );
    assert!(advice(&[&[(400, 4000)], &STRAIGHT[..]].concat()).contains("add --fit-range 500.. to"));
}

#[test]
fn several_series_get_runs_that_suit_the_slowest() {
    let records = [
        runs(Tree, &STRAIGHT, 20),
        runs(Direct, &[(500, 1200), (1000, 2400), (2000, 4800)], 20),
        runs(Hub, &[(500, 400), (1000, 800), (2000, 1600)], 20),
    ];
    let text = remark(&records.concat()).unwrap().text();
    assert!(
        text.starts_with("The runs for tree and direct are too short for their latencies, so"),
        "{text}"
    );
    assert!(text.ends_with("--time-limit 100."), "{text}");
}

#[test]
fn a_bend_gets_its_range_and_only_a_single_series_its_slope() {
    let tree = runs(Tree, &BENDS_EARLY, 200);
    let (finding, command) = said(&tree, Some(".."));
    assert!(
        finding.starts_with("The median bends. From 500 ms on, its slope is 4.00"),
        "{finding}"
    );
    assert_eq!(command, "fit 500..");

    let hub = runs(
        Hub,
        &[
            (10, 600),
            (100, 600),
            (500, 500),
            (1000, 1000),
            (2000, 2000),
        ],
        200,
    );
    assert_eq!(
        said(&[tree, hub].concat(), Some("..")),
        (
            "The median bends. From 500 ms on, it is straight.".into(),
            "fit 500..".into()
        )
    );
}

#[test]
fn no_range_leaves_out_long_timeouts() {
    let (finding, command) = said(
        &runs(Hub, &[(500, 400), (600, 500), (700, 600), (800, 3000)], 200),
        None,
    );
    assert!(
        finding.starts_with("At 700 ms, the measured median is ")
            && finding.ends_with(" ms below its line."),
        "{finding}"
    );
    assert_eq!(command, "");
}

#[test]
fn no_range_takes_the_line_of_another_series() {
    let tree = [
        (400, 3500),
        (500, 3500),
        (1000, 4000),
        (1500, 6000),
        (2000, 8000),
    ];
    let hub = [(400, 350), (600, 450), (800, 550)];
    let (finding, command) = said(
        &[runs(Tree, &tree, 200), runs(Hub, &hub, 200)].concat(),
        None,
    );
    assert!(
        finding.contains("the measured median for tree is"),
        "{finding}"
    );
    assert_eq!(command, "");
}

#[test]
fn a_short_grid_comes_before_short_runs_even_if_its_line_is_straight() {
    let finding = "Too few timeouts are at 400 ms or above, so the slope may be far off.";
    assert_eq!(
        said(
            &runs(Tree, &[(100, 400), (1000, 4000), (2000, 8000)], 20),
            None
        ),
        (finding.into(), "add [400, 600, 800]".into())
    );
}

#[test]
fn a_short_grid_names_its_series_only_if_another_is_long_enough() {
    let short = [(50, 200), (100, 400), (200, 800)];
    let (finding, command) = said(
        &[runs(Tree, &short, 200), runs(Hub, &short, 200)].concat(),
        None,
    );
    assert!(
        finding.ends_with("400 ms or above, so the slope may be far off."),
        "{finding}"
    );
    assert_eq!(command, "add [400, 600, 800]");

    let (finding, command) = said(
        &[runs(Tree, &short, 200), runs(Hub, &STRAIGHT, 200)].concat(),
        None,
    );
    assert!(
        finding.ends_with("400 ms or above for tree, so the slope may be far off."),
        "{finding}"
    );
    assert_eq!(command, "add [400, 600, 800]");
}

#[test]
fn a_range_of_the_user_gets_no_command_for_more_timeouts() {
    let (finding, command) = said(&runs(Tree, &BENDS_EARLY, 200), Some("..500"));
    assert!(finding.starts_with("Too few timeouts"), "{finding}");
    assert_eq!(command, "");
}

#[test]
fn no_advised_range_begins_within_two_round_trips() {
    let straight_from_100 = [&[(10, 3000), (100, 400), (200, 800)], &STRAIGHT[..]].concat();
    assert_eq!(
        said(&runs(Tree, &straight_from_100, 200), Some("..")).1,
        "fit 500.."
    );
}

#[test]
fn a_grid_that_only_ends_too_early_is_told_so() {
    let records = runs(Tree, &[(400, 1600), (500, 2000), (600, 2400)], 200);
    assert_eq!(
        said(&records, None),
        (
            "No timeout is at 800 ms or above, so the slope may be far off.".into(),
            "add [800]".into()
        )
    );
}

#[test]
fn the_uncertain_slopes_of_single_runs_get_one_remark() {
    let records = [(500, 2400), (1000, 5400), (2000, 9900)]
        .map(|(timeout, max)| with_latencies(timeout, max, 200));
    assert_eq!(
        remark(&records).unwrap().text(),
        "The slopes of the median and the max are uncertain; measure more runs."
    );
}
