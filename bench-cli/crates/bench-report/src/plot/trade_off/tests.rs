use bench_analysis::{SweepRuns, View, conclude};
use bench_data::examples::{example, failed, with_max, with_nodes};
use bench_data::record::Status;
use bench_data::spec::Limits;
use node::StrategyKind;

use super::*;
use crate::plot::page::Page;
use crate::plot::style::{BLUE, MUTED};
use crate::plot::{Choices, Recommended, Selection, SelectionPlots, TRADE_OFF};

/// Returns `count` series, which differ in their number of nodes.
fn grid(count: usize) -> Vec<RunRecord> {
    (2..)
        .take(count)
        .flat_map(|nodes| [50, 200, 800].map(|timeout| with_nodes(nodes, timeout, 1)))
        .collect()
}

fn drawn(records: &[RunRecord], limits: &[Limits], page: Page) -> String {
    let series = Series::group(records);
    let recommended = Recommended::all(&series, limits);
    draw(PlotInput {
        series: &series,
        limits,
        recommended: &recommended,
        page,
        ..PlotInput::of(&series)
    })
    .unwrap()
}

#[test]
fn one_timeout_is_no_trade_off() {
    let records = [example(100, 1), example(100, 2), example(200, 1)];
    assert!(applies(&Series::group(&records)));
    assert!(draw(PlotInput::of(&Series::group(&records[..2]))).is_err());
}

#[test]
fn slow_up_to_eight_series_share_their_charts_and_from_three_on_each_has_one_equation() {
    let pages = [
        Page::SCREEN,
        Page::SCREEN.with_all_quantiles(true).with_log_x(true),
        Page::SCREEN.with_pixel_width(320),
        Page::paper(84.0, None, false).unwrap(),
        Page::paper(155.0, None, true).unwrap(),
    ];
    for page in pages {
        for (count, rows) in [(2, 1), (8, 1), (9, 2), (12, 2)] {
            let svg = drawn(&grid(count), Limits::challenges(), page);
            let labels =
                [">max stable latency (ms)<", ">max (ms)<"].map(|label| svg.matches(label).count());
            assert_eq!(labels[0] + labels[1], rows);
            assert_eq!(
                svg.matches(">median = 0.500 · timeout + 200 ms (3 runs)<")
                    .count(),
                count
            );
            assert_eq!(
                svg.matches(">max = ").count(),
                if count < 3 { count } else { 0 }
            );
        }
    }
}

#[test]
fn a_huge_sweep_says_how_many_series_are_left_out() {
    assert!(drawn(&grid(37), &[], Page::SCREEN).contains("These are 36 of 37 series."));
}

#[test]
fn a_failed_run_is_named_with_its_series() {
    let mut records = grid(1);
    records.push(failed(400, 1, Status::Crashed));
    assert!(drawn(&records, &[], Page::SCREEN).contains(">hub, 25 nodes: a run failed at 400 ms<"));
}

#[test]
fn stars_and_limits_belong_to_one_challenge() {
    for (base_ms, shown, hidden) in [(100, "3d", "3e"), (700, "3e", "3d")] {
        let records: Vec<RunRecord> = [100, 300, 800]
            .into_iter()
            .flat_map(|timeout| [1, 2].map(|run| with_max(timeout, run, timeout + base_ms)))
            .collect();
        let svg = drawn(&records, Limits::challenges(), Page::SCREEN);

        assert!(
            svg.contains(&format!(">{shown}: median")) && svg.contains(&format!("for {shown}<"))
        );
        assert!(!svg.contains(&format!(">{hidden}:")) && !svg.contains(&format!(" {hidden}<")));
    }
}

#[test]
fn an_outlier_is_labelled_and_does_not_stretch_the_axis() {
    for other_series in [0, 1] {
        let mut records = grid(other_series);
        records.extend([50, 200, 300, 500].map(|timeout| with_max(timeout, 1, 3 * timeout + 500)));
        records.push(with_max(100, 1, 18_460));
        let svg = drawn(&records, &[], Page::SCREEN);

        for text in [
            ">outlier: 18460 ms<",
            ">1500<",
            ">max = (-",
            "other runs is 3.00<",
        ] {
            assert!(svg.contains(text), "{text}");
        }
    }
}

/// Returns runs of `strategies` at the tutorial's timeouts, five of which share the corner of a chart.
fn tutorial_grid(strategies: &[StrategyKind]) -> Vec<RunRecord> {
    let timeouts = [10, 20, 50, 100, 200, 500, 1000, 2000];
    let mut records = Vec::new();
    for (slope, &strategy) in (1..).zip(strategies) {
        for timeout in timeouts {
            let record = with_max(timeout, 1, 5 * slope * timeout + 300);
            records.push(record.with(|record| record.run.strategy = Some(strategy)));
        }
    }
    records
}

/// Reads the number that follows `prefix` in `text`.
fn number_after(text: &str, prefix: &str) -> f64 {
    let (_, rest) = text.split_once(prefix).unwrap();
    rest.split([',', '"']).next().unwrap().parse().unwrap()
}

#[test]
fn runs_near_the_origin_are_cut_neither_by_an_axis_nor_by_other_runs() {
    for strategies in [
        &[StrategyKind::Hub][..],
        &[StrategyKind::Hub, StrategyKind::Tree],
    ] {
        let svg = drawn(&tutorial_grid(strategies), &[], Page::SCREEN);

        // The vertical axis of the first chart is the first grey line, and its leftmost run has the first tooltip.
        let grey = format!("stroke=\"{MUTED}\"");
        let axis = svg.lines().find(|line| line.contains(&grey)).unwrap();
        let distance = number_after(svg.split_once("class=\"note\"").unwrap().1, "cx=\"")
            - number_after(axis, "d=\"M");
        assert!(distance > 6.5, "{distance}");

        // The eight blue markers follow each other, without a white rim between them.
        let first_marker = format!("fill=\"{BLUE}\"");
        let markers = svg
            .lines()
            .skip_while(|line| !(line.starts_with("<circle") && line.contains(&first_marker)));
        let next_markers: Vec<&str> = markers.take(8).collect();
        assert_eq!(next_markers.len(), 8);
        assert!(
            next_markers.iter().all(|line| line.contains(&first_marker)),
            "{next_markers:?}"
        );
    }
}

#[test]
fn unasked_limits_are_those_of_3e_unless_only_3d_is_passed() {
    for (messages, names_limits, shown, hidden) in [
        (5.0, false, "3e", "3d"),
        (25.0, false, "3d", "3e"),
        (5.0, true, "3d", "3e"),
    ] {
        let mut records = Vec::new();
        for timeout in [100, 300, 800] {
            for run in [1, 2] {
                let record = with_max(timeout, run, timeout + 100);
                records
                    .push(record.with(|record| record.metrics_mut().msgs_per_op = Some(messages)));
            }
        }
        let runs = SweepRuns::from_rows(&records);
        let conclusions = conclude(&runs, View::new(Limits::challenges()));
        let choices = Choices {
            names_limits,
            ..Choices::ALL
        };
        let selection = Selection::new(&conclusions, choices).unwrap();
        let figures = SelectionPlots::new(&selection);

        for svg in [
            figures.draw(TRADE_OFF).unwrap(),
            figures.draw_for_phone(&conclusions).unwrap().svg,
        ] {
            assert!(svg.contains(&format!(">{shown}: median")), "{shown}");
            assert!(svg.contains(&format!("for {shown}<")), "{shown}");
            assert!(!svg.contains(&format!("{hidden}: ")), "{hidden}");
        }
    }
}
