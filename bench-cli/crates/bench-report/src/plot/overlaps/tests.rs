//! Every figure that a test draws is checked. These tests draw crowded ones, and show that the check can fail.

use std::time::Duration;

use bench_analysis::conclusions::combined::{Combined, CombinedSweep};
use bench_analysis::{SweepRuns, View};
use bench_data::examples::with_bytes;
use bench_data::record::{Metric, RunRecord, StableLatencies};
use bench_data::spec::{Limits, Node};
use bench_evidence::challenge::RunLimits;
use proptest::collection::vec;
use proptest::prelude::*;

use crate::plot::axes::{Axes, Axis};
use crate::plot::canvas::{Canvas, regular};
use crate::plot::chart::Chart;
use crate::plot::page::{Height, Page};
use crate::plot::style::{INK, Look};
use crate::plot::{Choices, MetricSelection, Selection, SelectionPlots};

fn write_at(places: &[(i32, i32)]) -> String {
    Canvas::draw(Page::SCREEN, (200, 60), |canvas| {
        places
            .iter()
            .for_each(|place| canvas.write(*place, "3d: max < 600 ms", regular(15), INK));
    })
}

#[test]
fn lines_of_text_may_follow_each_other_closely() {
    assert_eq!(write_at(&[(5, 10), (5, 25)]).matches("<text").count(), 2);
}

#[test]
#[should_panic(expected = "covers")]
fn a_label_on_another_fails() {
    write_at(&[(5, 10), (60, 16)]);
}

#[test]
#[should_panic(expected = "leaves the page")]
fn a_label_beyond_the_page_fails() {
    write_at(&[(5, 58)]);
}

#[test]
#[should_panic(expected = "\"a star\" covers")]
fn a_star_on_a_label_fails() {
    Canvas::draw(Page::SCREEN, (200, 60), |canvas| {
        canvas.write((5, 10), "3d: max < 600 ms", regular(15), INK);
        canvas.coloured_star((40.0, 12.0), crate::plot::style::INK);
    });
}

/// Writes a text across the middle of a chart, after `plot` has drawn there. Both axes run from 0 to about 100.
fn write_over(plot: impl FnOnce(&mut Chart<'_>)) {
    let axes = Axes {
        left: 70,
        top: 10,
        width: 210,
        height: 210,
        x: Axis::linear(100.0),
        y: Axis::linear(100.0),
    };
    Canvas::draw(Page::SCREEN, (300, 280), |canvas| {
        plot(&mut Chart::new(canvas, axes));
        canvas.write((120, 120), "3d: max < 600 ms", regular(15), INK);
    });
}

#[test]
#[should_panic(expected = "covers a line")]
fn a_label_on_a_curve_fails() {
    write_over(|chart| chart.curve(&[(0.0, 0.0), (100.0, 100.0)], Look::solid(INK), 2.0));
}

#[test]
fn a_curve_may_pass_a_label() {
    write_over(|chart| chart.curve(&[(0.0, 40.0), (60.0, 100.0)], Look::solid(INK), 2.0));
}

#[test]
#[should_panic(expected = "covers a run")]
fn a_label_on_a_run_fails() {
    write_over(|chart| chart.avoid_run((50.0, 50.0), 4.0));
}

/// A node whose latency rises with its timeout. Without timeouts, it is drawn as a level.
#[derive(Clone, Debug)]
struct Design {
    name: String,
    timeouts_ms: Vec<u64>,
    base_ms: u64,
    slope: u64,
    messages: f64,
}

impl Design {
    fn rows(&self) -> Vec<RunRecord> {
        let mut timeouts: Vec<Option<u64>> = self.timeouts_ms.iter().copied().map(Some).collect();
        if timeouts.is_empty() {
            timeouts.push(None);
        }
        timeouts
            .into_iter()
            .flat_map(|ms| (1..=3).map(move |repetition| self.row(ms, repetition)))
            .collect()
    }

    fn row(&self, timeout_ms: Option<u64>, repetition: u32) -> RunRecord {
        let ms = timeout_ms.unwrap_or(0);
        let messages = self.messages * 50.0 / (ms + 50) as f64;
        let median =
            Duration::from_millis(self.base_ms + self.slope * ms / 2 + u64::from(repetition));
        let max = median * 3 / 2;
        with_bytes(ms, repetition, 80.0 * messages).with(|record| {
            record.run.node = Node::Program("glomers".into());
            record.run.strategy = None;
            record.run.batch_timeout = timeout_ms.map(Duration::from_millis);
            record.metrics_mut().msgs_per_op = Some(messages);
            *record.stable_mut() = StableLatencies {
                p0: Some(Duration::ZERO),
                p50: Some(median),
                p95: Some(max),
                p99: Some(max),
                max: Some(max),
            };
        })
    }
}

fn designs() -> impl Strategy<Value = Design> {
    let timeouts =
        proptest::sample::subsequence(vec![10, 50, 100, 150, 300, 500, 800, 2000], 0..=6);
    let name = prop_oneof![4 => "[a-z]{3,10}", 1 => "([a-z]{3,10} ){8}x"];
    (
        name,
        prop_oneof![Just(Vec::new()), timeouts],
        50..700_u64,
        1..12_u64,
        1.0..90.0,
    )
        .prop_map(|(name, timeouts_ms, base_ms, slope, messages)| Design {
            name,
            timeouts_ms,
            base_ms,
            slope,
            messages,
        })
}

fn limits() -> impl Strategy<Value = Vec<Limits>> {
    let custom = (1.0..60.0_f64, 200..3000_u64).prop_map(|(messages, max_ms)| {
        let max = Some(Duration::from_millis(max_ms));
        vec![Limits::from(RunLimits {
            msgs_per_op: Some(messages.round()),
            max,
            ..RunLimits::default()
        })]
    });
    prop_oneof![3 => proptest::sample::subsequence(Limits::challenges().to_vec(), 0..=2), 1 => custom]
}

/// Draws every figure of `designs`, and returns that of their comparison.
fn draw(designs: &[Design], limits: &[Limits], page: Page) -> String {
    let sweeps: Vec<(String, SweepRuns)> = (1..)
        .zip(designs)
        .map(|(number, design)| {
            (
                format!("{}{number}", design.name),
                SweepRuns::from_rows(&design.rows()),
            )
        })
        .collect();
    let parts: Vec<CombinedSweep<'_>> = sweeps
        .iter()
        .map(|(label, runs)| CombinedSweep {
            today: bench_analysis::Today::UNCHANGED,
            label,
            runs,
            axis: None,
        })
        .collect();
    let combined = Combined::new(&parts, View::new(limits));
    let choices = Choices {
        page,
        names_limits: true,
        ..Choices::ALL
    };
    let selection = Selection::from_combined(&combined, choices).unwrap();
    let figures = SelectionPlots::new(&selection);
    assert!(!figures.draw_all(|_, _| {}).is_empty());
    figures.draw_comparison().unwrap()
}

#[test]
fn the_figure_of_designs_has_the_names_of_the_table_and_the_limits_of_its_stars() {
    let design = |name: &str, timeouts_ms: &[u64], slope| Design {
        name: name.to_owned(),
        timeouts_ms: timeouts_ms.to_vec(),
        base_ms: 430,
        slope,
        messages: 18.0,
    };
    let designs = [
        design("naive", &[], 1),
        design("grid", &[50, 800], 11),
        design("star", &[50, 800], 1),
    ];
    let svg = draw(&designs, Limits::challenges(), Page::SCREEN);
    for text in [
        ">naive1: no batching<",
        ">star3<",
        ">Latency and messages against batch timeout<",
        ">fewest messages: star3 at 800 ms for 3e<",
    ] {
        assert!(svg.contains(text), "{text}");
    }
    for label in [
        ">3e: median &lt; 1000 ms<",
        ">3e: max &lt; 2000 ms<",
        ">no batching: 432 ms<",
    ] {
        assert!(svg.contains(label), "{label}");
    }
}

#[test]
fn a_limit_without_room_for_its_label_gets_a_short_one_or_is_named_below_the_charts() {
    let design = |name: &str, base_ms, slope| Design {
        name: name.to_owned(),
        timeouts_ms: vec![10, 20, 50, 100, 200, 500, 1000, 2000],
        base_ms,
        slope,
        messages: 18.0,
    };
    let designs = [design("tree", 400, 8), design("hub", 180, 1)];
    let svg = draw(&designs, &[Limits::of_3e()], Page::SCREEN);

    assert_eq!(svg.matches(">3e: &lt; 1000<").count(), 1);

    let designs = [(400, 8), (180, 1), (500, 0), (1700, 0), (2400, 0)];
    let designs =
        designs.map(|(base_ms, slope)| design(&format!("from {base_ms}"), base_ms, slope));
    // Metrics that the user has named keep their linear axis.
    let mut page = Page::SCREEN;
    page.metrics = MetricSelection::new(&[Metric::P50, Metric::Max, Metric::MsgsPerOp]);
    let svg = draw(&designs, &[Limits::of_3e()], page);
    let label = ">3e: median &lt; 1000 ms<";
    assert_eq!(svg.matches(label).count(), 1);
    assert!(svg.find(label) > svg.rfind(">batch timeout (ms)<"), "{svg}");
}

#[test]
fn the_title_of_a_short_axis_stays_below_that_of_the_figure() {
    let design = Design {
        name: "hub".to_owned(),
        timeouts_ms: vec![2000],
        base_ms: 50,
        slope: 1,
        messages: 1.0,
    };
    let page = Page::SCREEN.with_metrics(MetricSelection::new(&[Metric::Max]));
    draw(&[design], &[], page.with_log_y(true).with_chart_height(80));
}

proptest! {
    #![proptest_config(test_helpers::props::config(24))]

    #[test]
    fn slow_no_label_covers_another_or_a_line_or_a_run_for_any_designs_limits_and_levels(
        designs in vec(designs(), 2..=8),
        limits in limits(),
        is_on_paper: bool,
    ) {
        let page = if is_on_paper { Page::paper(84.0, None, true).unwrap() } else { Page::SCREEN };
        draw(&designs, &limits, page);
    }

    #[test]
    fn slow_no_label_covers_another_or_a_line_or_a_run_for_any_metrics_axes_and_height(
        designs in vec(designs(), 1..=4),
        limits in limits(),
        metrics in proptest::sample::subsequence(vec![Metric::P50, Metric::P95, Metric::P99, Metric::Max, Metric::MsgsPerOp], 1..=3),
        (has_log_x, has_log_y, is_on_paper) in any::<(bool, bool, bool)>(),
        extra_height in proptest::option::of(0..200),
    ) {
        let page = if is_on_paper { Page::paper(84.0, None, true).unwrap() } else { Page::SCREEN };
        let page = page.with_metrics(MetricSelection::new(&metrics)).with_log_x(has_log_x).with_log_y(has_log_y);
        let height = extra_height.map(|extra| match is_on_paper {
            true => Height::Millimetres(f64::from(260 + extra)),
            false => Height::Pixels(800 + extra),
        });

        let svg = draw(&designs, &limits, page.with_height(height).unwrap());
        if let Some(height) = height {
            prop_assert!(svg.contains(&format!("height=\"{height}\" viewBox")), "{}", &svg[..100]);
        }
    }
}
