//! The figures of a sweep with further parameters. Drawing one asserts that none of its texts overlap.

use bench_data::record::{Metric, RunRecord};
use node::StrategyKind::{Direct, Hub, Tree};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::clipping::ViewRange;
use super::page::Page;
use super::{FRONTIER, LATENCY_FIT, MESSAGES, MetricSelection, SLOPES, SelectionPlots, TRADE_OFF};
use crate::testing::{grid, with_selection};

fn draw(records: &[RunRecord], plot: &str, page: Page) -> anyhow::Result<String> {
    with_selection(records, page, |selection| {
        SelectionPlots::new(selection).draw(plot)
    })
}

fn showing(metrics: &[Metric]) -> Page {
    Page::SCREEN.with_metrics(MetricSelection::new(metrics))
}

fn clipped(page: Page, x: &str, y: &str) -> Page {
    page.with_ranges(x.parse().unwrap(), y.parse().unwrap())
}

fn count_runs(svg: &str) -> usize {
    svg.matches("data-run=").count()
}

#[test]
fn two_parameters_make_the_columns_and_the_rows_of_a_wide_figure() {
    let svg = draw(
        &grid(&[Tree, Hub], &[5, 25], &[10, 50, 100]),
        LATENCY_FIT,
        showing(&[Metric::P50, Metric::SteadyP50]),
    )
    .unwrap();
    for once in [
        "latency 10 ms",
        "latency 100 ms",
        "5 nodes",
        "25 nodes",
        "tree",
        "hub",
        "steady-state median",
        "batch timeout (ms)",
    ] {
        assert_eq!(svg.matches(&format!(">{once}</text>")).count(), 1, "{once}");
    }
    assert_eq!(svg.matches(">slope ").count(), 2 * 12);
    assert!(!svg.contains("· timeout"));

    let (width, height) = super::height::layout_size(&svg).unwrap();
    assert!(width > height, "{width} by {height}");
}

#[test]
fn the_steady_state_has_points_of_its_own_and_can_stand_alone() {
    let records = grid(&[Tree], &[25], &[100]);
    let beside = draw(
        &records,
        LATENCY_FIT,
        showing(&[Metric::P50, Metric::SteadyP50]),
    )
    .unwrap();
    assert_eq!(count_runs(&beside), 2 * records.len());
    assert!(beside.contains(">median = ") && beside.contains(">steady-state median = "));

    let alone = draw(&records, LATENCY_FIT, showing(&[Metric::SteadyP50])).unwrap();
    assert_eq!(count_runs(&alone), records.len());
    assert!(!alone.contains(">median = ") && alone.contains(">steady-state median = "));

    let median = draw(&records, LATENCY_FIT, showing(&[Metric::P50])).unwrap();
    assert!(!median.contains("steady"));
}

#[test]
fn a_range_hides_the_runs_outside_it_and_changes_no_equation() {
    let records = grid(&[Hub], &[25], &[100]);
    let equation = |svg: &str| {
        svg.split(">median = ")
            .nth(1)
            .unwrap()
            .split('<')
            .next()
            .unwrap()
            .to_owned()
    };
    let whole = draw(&records, LATENCY_FIT, showing(&[Metric::P50])).unwrap();

    for (x, y, runs) in [
        ("..900", "..", 6),
        ("500..", "..600", 3),
        ("..", "0..5000", 9),
    ] {
        let svg = draw(
            &records,
            LATENCY_FIT,
            clipped(showing(&[Metric::P50]), x, y),
        )
        .unwrap();
        assert_eq!(
            (count_runs(&svg), equation(&svg)),
            (runs, equation(&whole)),
            "{x} {y}"
        );
    }
}

#[test]
fn a_line_outside_the_range_has_no_equation_and_no_band() {
    let page = clipped(showing(&[Metric::P50]), "0..300", "..");
    let mut records = grid(&[Hub], &[25], &[100]);
    records.push(
        records[0]
            .clone()
            .with(|record| record.run.batch_timeout = Some(std::time::Duration::from_millis(100))),
    );
    let svg = draw(&records, LATENCY_FIT, page).unwrap();
    assert!(!svg.contains("median = ") && !svg.contains("confidence band"));
}

#[test]
fn a_range_that_cannot_apply_is_refused() {
    let records = grid(&[Hub], &[5, 25], &[100]);
    let refusal = |plot, x, y| {
        draw(&records, plot, clipped(Page::SCREEN, x, y))
            .unwrap_err()
            .to_string()
    };
    assert!(refusal(TRADE_OFF, "..", "0..900").contains("one unit"));
    assert!(refusal(SLOPES, "..", "0..900").contains("one unit"));
    assert!(refusal(LATENCY_FIT, "5000..", "..").contains("no correct run lies within --x-range"));
    assert!(refusal("heat-map", "0..900", "..").contains("does not take --x-range"));
    assert!(
        draw(
            &records,
            TRADE_OFF,
            clipped(showing(&[Metric::P50, Metric::Max]), "..", "0..900")
        )
        .is_ok()
    );
}

fn pages() -> impl Strategy<Value = Page> {
    let paper = |mm| Page::paper(mm, None, true).unwrap();
    let screens = [360, 1200].map(|pixels| Page::SCREEN.with_pixel_width(pixels));
    let sizes = select([&screens[..], &[paper(84.0), paper(178.0)]].concat());
    let ranges = |texts: [&'static str; 3]| {
        select([&texts[..], &[".."; 3]].concat())
            .prop_map(|text| text.parse::<ViewRange>().unwrap())
    };
    (
        sizes,
        any::<[bool; 2]>(),
        ranges(["..900", "500..", "-100..5000"]),
        ranges(["..700", "1..", "0..20000"]),
    )
        .prop_map(|(page, [has_log_x, has_log_y], x, y)| {
            page.with_log_x(has_log_x)
                .with_log_y(has_log_y)
                .with_ranges(x, y)
        })
}

proptest! {
    #![proptest_config(test_helpers::props::config(24))]

    #[test]
    fn no_text_overlaps_for_any_parameters_page_and_ranges(
        strategies in subsequence(vec![Tree, Hub, Direct], 1..=3),
        node_counts in subsequence(vec![3, 5, 9, 25], 1..=3),
        latencies_ms in subsequence(vec![0, 5, 10, 20, 50, 80, 100, 150], 1..=8),
        metric in select(vec![Metric::P50, Metric::SteadyP50, Metric::Max, Metric::MsgsPerOp]),
        plot in select(vec![TRADE_OFF, TRADE_OFF, SLOPES, FRONTIER, MESSAGES]),
        page in pages(),
    ) {
        let page = page.with_metrics(MetricSelection::new(&[metric]));
        match draw(&grid(&strategies, &node_counts, &latencies_ms), plot, page) {
            Ok(svg) => prop_assert!(!svg.contains("NaN")),
            Err(error) => prop_assert!(error.to_string().contains("--y") || error.to_string().contains("--x"), "{error}"),
        }
    }
}
