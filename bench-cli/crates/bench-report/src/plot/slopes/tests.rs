use std::collections::HashMap;

use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use node::StrategyKind::{Direct, Hub, Tree};

use super::*;
use crate::formats::data;
use crate::further::FurtherParameters;
use crate::plot::{MetricSelection, SLOPES, SelectionPlots};
use crate::testing::{grid, with_selection};

fn draw_slopes(records: &[RunRecord], page: Page) -> String {
    with_selection(records, page, |selection| {
        SelectionPlots::new(selection).draw(SLOPES).unwrap()
    })
}

#[test]
fn every_number_is_that_of_fits_csv() {
    let runs = SweepRuns::from_rows(&grid(&[Tree, Hub], &[5, 25], &[10, 50, 100]));
    let conclusions = conclude(&runs, View::new(&[]));
    let csv = data::fitted_lines(&conclusions).unwrap().unwrap();
    let rows: Vec<HashMap<String, String>> = csv::Reader::from_reader(csv.as_bytes())
        .deserialize()
        .map(Result::unwrap)
        .collect();

    let content = PlotInput {
        further: &FurtherParameters::of_sweep(conclusions.series()),
        ..PlotInput::of(conclusions.series())
    };
    let estimates = Estimates::new(content, conclusions.curves(), &[Metric::P50, Metric::Max]);
    let mut compared = 0;
    for (latency, quantile) in [(Metric::P50, "p50"), (Metric::Max, "max")] {
        for line in estimates.in_chart(latency) {
            let quantile = if line.is_beside_median {
                "steady_p50"
            } else {
                quantile
            };
            for point in &line.points {
                let series = point.description.lines().next().unwrap();
                let row = rows
                    .iter()
                    .find(|row| row["series"] == series && row["quantile"] == quantile)
                    .unwrap();
                let stored = [
                    "latency_ms",
                    "slope",
                    "slope_margin",
                    "intercept_ms",
                    "intercept_margin_ms",
                ]
                .map(|column| row[column].parse().ok());
                let (slope, intercept) = (point.slope, point.intercept);
                assert_eq!(
                    [
                        Some(point.x),
                        Some(slope.value),
                        slope.margin,
                        Some(intercept.value),
                        intercept.margin
                    ],
                    stored
                );
                compared += 1;
            }
        }
    }
    // Two lines for each of twelve series, and the steady state of the three large trees.
    assert_eq!(compared, 27);
}

#[test]
fn the_parameter_with_the_most_values_is_the_axis_and_the_others_name_the_lines() {
    let svg = draw_slopes(&grid(&[Tree, Hub], &[5, 25], &[10, 50, 100]), Page::SCREEN);
    for text in [
        ">network latency (ms)<",
        ">tree, 25 nodes<",
        ">hub, 5 nodes<",
        ">Slope and intercept of the steady-state median<",
    ] {
        assert!(svg.contains(text), "{text}");
    }

    let svg = draw_slopes(&grid(&[Hub], &[5, 9, 25], &[10, 100]), Page::SCREEN);
    assert!(svg.contains(">node count<") && svg.contains(">hub, latency 10 ms<"));
}

#[test]
fn without_a_numeric_parameter_the_series_stand_side_by_side() {
    let svg = draw_slopes(&grid(&[Tree, Hub, Direct], &[5], &[100]), Page::SCREEN);
    for name in [">tree<", ">hub<", ">direct<"] {
        assert_eq!(svg.matches(name).count(), 2, "{name}");
    }
}

#[test]
fn each_chosen_latency_gets_its_charts() {
    let page = Page::SCREEN.with_metrics(MetricSelection::new(&[Metric::SteadyP50, Metric::Max]));
    let svg = draw_slopes(&grid(&[Tree], &[5, 25], &[100]), page);
    assert!(
        svg.contains("\nsteady-state median = ")
            && svg.contains("\nmax = ")
            && !svg.contains("\nmedian = ")
    );
}
