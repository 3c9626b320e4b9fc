//! Latency against the x parameter (usually the batch timeout), with fitted lines. One series has all its latencies in
//! [one chart](super::fitted), and [several series](super::trade_off::several) share a chart for each latency.

use bench_data::record::Metric;

use super::fitted::Lines;
use super::levels::Levels;
use super::palette::Palette;
use super::trade_off::{self, Charts};
use super::{PlotInput, side_by_side};

/// Draws the plot as SVG.
///
/// # Errors
/// If no run is ok.
pub(crate) fn render(content: PlotInput<'_>, lines: Lines<'_>) -> anyhow::Result<String> {
    let PlotInput { series, page, .. } = content;
    if side_by_side::applies(series) {
        let usual = vec![Metric::P50, Metric::P95, Metric::Max];
        let mut metrics = page.metrics.chosen().unwrap_or(usual);
        metrics.retain(|metric| metric.is_latency());
        return side_by_side::draw(content, "Latency", &metrics);
    }
    trade_off::render_charts(content, lines, Charts::Latencies, trade_off::WIDE)
}

/// Draws latency with lines through all runs as SVG, with all series on the same axes.
///
/// # Errors
/// If no run is ok.
pub(crate) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    let conclusions = content.conclusions();
    let lines = Lines {
        curves: conclusions.curves(),
        levels: &Levels::default(),
        palette: &Palette::default(),
    };
    render(content, lines)
}

#[cfg(test)]
mod tests {
    use bench_analysis::{Conclusions, Series};
    use bench_data::examples::{example, failed, of_strategy, with_max};
    use bench_data::record::{Quantile, RunRecord, Status};
    use bench_data::spec::Limits;
    use node::StrategyKind;

    use super::*;
    use crate::plot::page::Page;
    use crate::plot::{Recommended, style};

    #[test]
    fn the_same_rows_give_the_same_picture() {
        let records: Vec<RunRecord> = (1..8).map(|step| example(step * 50, 1)).collect();
        let series = Series::group(&records);
        let svg = draw(PlotInput::of(&series)).unwrap();
        assert_eq!(svg, draw(PlotInput::of(&series)).unwrap());
        assert!(svg.starts_with("<svg width=\"840\""), "{}", &svg[..80]);
        for word in [
            "median = 0.500 · timeout + 200 ms",
            "batch timeout (ms)",
            "stable latency (ms)",
            "hub (7 runs)",
            "25 nodes",
        ] {
            assert!(svg.contains(word), "{word}");
        }
    }

    /// Two runs per timeout, with a maximum latency of about `latency(timeout)`.
    fn swept(latency: impl Fn(u64) -> u64) -> Vec<RunRecord> {
        let run = |timeout, repetition| {
            with_max(
                timeout,
                repetition,
                latency(timeout) + u64::from(repetition),
            )
        };
        [200, 400, 600, 800, 1000]
            .into_iter()
            .flat_map(|timeout| [1, 2].map(|n| run(timeout, n)))
            .collect()
    }

    #[test]
    fn the_equation_and_its_range_are_shown_at_every_width() {
        let bent = swept(|timeout| {
            if timeout < 800 {
                timeout + 100
            } else {
                3 * timeout
            }
        });
        let series = Series::group(&bent);
        let paper = |mm| Page::paper(mm, None, false).unwrap();
        for page in [Page::SCREEN, paper(140.0), paper(84.0)] {
            let conclusions =
                Conclusions::from_series(series.clone(), "200..600".parse().unwrap(), &[]);
            let svg = render(
                PlotInput {
                    page,
                    ..PlotInput::of(&series)
                },
                Lines {
                    curves: conclusions.curves(),
                    levels: &Levels::default(),
                    palette: &Palette::default(),
                },
            )
            .unwrap();
            for text in ["max = (1.0", "(6 runs at 200–600 ms)", ">not fitted<"] {
                assert!(svg.contains(text), "{page:?}: {text}");
            }
        }
    }

    #[test]
    fn an_uncertain_line_has_no_band() {
        let bands = |middle_ms| {
            let records = [
                (100, 900),
                (100, 901),
                (200, middle_ms),
                (400, 2100),
                (400, 2101),
            ]
            .map(|(timeout, ms)| with_max(timeout, 1, ms));
            draw(PlotInput::of(&Series::group(&records)))
                .unwrap()
                .matches("<polygon")
                .count()
        };
        assert!(bands(600) < bands(1330));
    }

    #[test]
    fn only_a_band_that_can_be_seen_has_a_key_and_in_its_colour() {
        let drawn = |noise_ms: u64| {
            let records = [(100, 900), (200, 1300), (400, 2100)].map(|(timeout, ms)| {
                [
                    with_max(timeout, 1, ms),
                    with_max(timeout, 2, ms + noise_ms),
                ]
            });
            draw(PlotInput::of(&Series::group(records.as_flattened()))).unwrap()
        };
        let shade = format!(
            "fill=\"{}\" fill-opacity=\"0.14\"",
            style::of(Metric::Max).colour
        );

        let noisy = drawn(40);
        assert_eq!(noisy.matches("confidence band").count(), 1);
        assert!(noisy.contains(">95 % confidence band<"));
        assert_eq!(noisy.matches(&shade).count(), 2, "the band and its key");

        let exact = drawn(1);
        assert!(!exact.contains("confidence band") && !exact.contains(&shade));
    }

    #[test]
    fn a_line_that_fits_nowhere_has_its_r_squared_and_no_apology() {
        let zigzag = swept(|timeout| 500 + timeout / 200 % 2 * 1000);
        let svg = draw(PlotInput::of(&Series::group(&zigzag))).unwrap();
        assert!(svg.contains(">R² = 0.000<") && !svg.contains("poor"));
    }

    #[test]
    fn the_axis_is_linear_unless_the_user_wants_another() {
        let records = [10, 20, 50, 100, 200, 500, 1000, 2000].map(|timeout| example(timeout, 1));
        let series = Series::group(&records);
        for has_log_x in [false, true] {
            let page = Page::SCREEN.with_log_x(has_log_x);
            let svg = draw(PlotInput {
                page,
                ..PlotInput::of(&series)
            })
            .unwrap();
            assert_eq!(svg.contains("log scale"), has_log_x);
        }
    }

    #[test]
    fn the_percentiles_are_drawn_only_on_request() {
        let records = swept(|timeout| 3 * timeout);
        let series = Series::group(&records);
        for has_all in [false, true] {
            let page = Page::SCREEN.with_all_quantiles(has_all);
            let svg = draw(PlotInput {
                page,
                ..PlotInput::of(&series)
            })
            .unwrap();
            assert_eq!(
                [">p95", ">p99"].map(|text| svg.contains(text)),
                [has_all; 2]
            );
        }
    }

    #[test]
    fn a_failed_timeout_is_marked_even_beyond_the_correct_ones() {
        let records = [
            example(50, 1),
            example(100, 1),
            failed(600, 1, Status::Crashed),
        ];
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        assert!(svg.contains(">a run failed<"));
        assert!(svg.contains(">600<"));
    }

    #[test]
    fn a_constant_latency_is_named() {
        let records = [50, 100, 200].map(|timeout| with_max(timeout, 1, 99));
        assert!(
            draw(PlotInput::of(&Series::group(&records)))
                .unwrap()
                .contains(">max: 99 ms in every run<")
        );
    }

    #[test]
    fn the_remarks_of_the_legend_form_a_column() {
        let svg = draw(PlotInput::of(&Series::group(&swept(|timeout| {
            12 * timeout + 2000
        }))))
        .unwrap();
        let xs: Vec<_> = svg
            .lines()
            .filter(|line| line.contains(">R² = "))
            .map(|line| line.split('"').nth(1))
            .collect();
        assert_eq!(xs, [xs[0]; 2]);
    }

    #[test]
    fn limits_are_drawn_or_named() {
        let records = [50, 100, 200].map(|timeout| example(timeout, 1));
        let svg = draw(PlotInput {
            limits: Limits::challenges(),
            ..PlotInput::of(&Series::group(&records))
        })
        .unwrap();
        for text in [
            ">3d: median &lt; 400 ms<",
            "above the chart: 3d: max &lt; 600 ms<",
        ] {
            assert!(svg.contains(text), "{text}");
        }
    }

    #[test]
    fn the_recommended_timeout_is_labelled_once() {
        let records = swept(|timeout| 3 * timeout);
        let (series, limits) = (Series::group(&records), &[Limits::of_3e()]);
        let recommended = Recommended::all(&series, limits);
        let svg = draw(PlotInput {
            limits,
            recommended: &recommended,
            ..PlotInput::of(&series)
        })
        .unwrap();
        assert_eq!(svg.matches(">200 ms for 3e<").count(), 1);
    }

    #[test]
    fn the_maximum_is_drawn_over_all_else() {
        let svg = draw(PlotInput::of(&Series::group(&swept(|timeout| {
            timeout + 200
        }))))
        .unwrap();
        let colour = |quantile: Quantile| style::of(quantile.into()).colour.to_string();
        // The last marker of each colour is the one in the caption.
        let last = |quantile| {
            let fill = format!("fill=\"{}\"", colour(quantile));
            svg.rmatch_indices(&fill).nth(1).unwrap().0
        };
        assert!(last(Quantile::P50) < last(Quantile::Max));
    }

    #[test]
    fn several_series_share_their_axes() {
        let failed = failed(400, 1, Status::TimedOut);
        let records = [
            example(50, 1),
            example(100, 1),
            failed,
            of_strategy(StrategyKind::Tree, 50),
        ];
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        assert_eq!(svg.matches("stable latency (ms)<").count(), 2);
        assert!(svg.contains(">hub: a run failed at 400 ms<") && svg.contains(">tree<"));
        assert!(svg.contains("a fit needs at least 3 usable runs; there are 2"));
    }

    #[test]
    fn runs_that_failed_are_nothing_to_draw() {
        let error = draw(PlotInput::of(&Series::group(&[failed(
            50,
            1,
            Status::Crashed,
        )])))
        .unwrap_err()
        .to_string();
        assert_eq!(error, "there is nothing to draw: none of the 1 runs passed");
    }

    #[test]
    fn a_note_counts_late_runs() {
        let records = [
            example(50, 1),
            example(100, 1),
            bench_data::examples::late(200, 1),
        ];
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        assert!(svg.contains("1 of 3 runs was late"));
        assert!(svg.contains(">late run<"));

        let svg = draw(PlotInput::of(&Series::group(&records[..2]))).unwrap();
        assert!(!svg.contains(" late "));
    }
}
