//! Limits and [levels](super::levels) as labelled horizontal lines.

use bench_data::record::Metric;
use bench_data::spec::Limits;

use super::chart::Chart;
use super::key::{KeyEntry, KeySymbol};
use super::recommended::Recommended;
use super::shapes::Point;
use super::style::{self, Colour, Look};

const FONT_SIZE: i32 = 15;
const DOTS: (i32, i32) = (2, 3);
/// The most pixels between a label and its line. Any farther, it would need a leader, which looks like a series.
const REACH: f64 = 7.0;

/// Chooses the limits for a chart that has room for one set. Among those with a star, if any has one, these are the
/// last whose `metrics` are all below `ceiling`, or else the first, which are the strictest.
pub(super) fn choose(
    limits: &[Limits],
    stars: &[Recommended],
    metrics: &[Metric],
    ceiling: f64,
) -> Option<Limits> {
    let mut candidates = limits.to_vec();
    candidates.retain(|limits| !Recommended::within(stars, limits).is_empty());
    if candidates.is_empty() {
        candidates = limits.to_vec();
    }

    let fitting = candidates.iter().rfind(|limits| {
        let mut bounds = metrics.iter().filter_map(|metric| limits.bound(*metric));
        bounds.all(|bound| bound <= ceiling)
    });
    fitting.or(candidates.first()).cloned()
}

/// Narrows the limits that apply by default to those of 3e, the challenge that is about batching. If only 3d has a star,
/// all are kept, so that [`choose`] shows that star.
pub(super) fn prefer_3e<'l>(limits: &'l [Limits], stars: &[Recommended]) -> &'l [Limits] {
    let Some(of_3e) = limits.iter().find(|limits| limits.challenge == Some("3e")) else {
        return limits;
    };
    let mut passes = stars.to_vec();
    passes.retain(|star| !star.is_unclear);

    if passes.is_empty() || !Recommended::within(&passes, of_3e).is_empty() {
        std::slice::from_ref(of_3e)
    } else {
        limits
    }
}

/// One limit on one metric, or the level of one design.
pub(super) struct LimitLine {
    pub(super) value: f64,
    /// The text next to the line, such as `3e: median < 1000 ms`.
    pub(super) label: String,
    /// The text for a crowded chart, such as `3e: < 1000`. The axis already shows the metric and its unit.
    short_label: Option<String>,
    look: Look,
    is_quiet: bool,
}

impl LimitLine {
    /// Returns a line for each of `limits` that constrains `metric`. Skips limits of 0, which a logarithmic
    /// axis cannot show.
    pub(super) fn all(limits: &[Limits], metric: Metric, colour: Colour) -> Vec<LimitLine> {
        let line = |limits: &Limits| {
            let value = limits.bound(metric).filter(|value| *value > 0.0)?;
            let name = if limits.challenge.is_some() && metric.is_maelstroms() {
                &limits.label()
            } else {
                "limit"
            };
            let label = format!("{name}: {} < {value} {}", metric.label(), metric.unit());
            Some(LimitLine {
                value,
                label: label.trim_end().to_owned(),
                short_label: Some(format!("{name}: < {value}")),
                is_quiet: false,
                look: Look {
                    dash: Some(DOTS),
                    ..Look::solid(colour)
                },
            })
        };
        limits.iter().filter_map(line).collect()
    }

    pub(super) fn level(value: f64, label: String, look: Look) -> LimitLine {
        LimitLine {
            value,
            label,
            short_label: None,
            look,
            is_quiet: false,
        }
    }

    /// Makes the line thin, and moves its label to the right, so that it does not compete with fitted lines.
    pub(super) fn quiet(self) -> LimitLine {
        LimitLine {
            is_quiet: true,
            ..self
        }
    }

    /// Draws the line, and marks it as an obstacle that labels must not cover.
    pub(super) fn draw(&self, chart: &mut Chart<'_>) {
        let ends = [chart.axes.x.start, chart.axes.x.end].map(|x| (x, self.value));
        chart.line(&ends, self.look, if self.is_quiet { 0.9 } else { 1.3 });
        chart.avoid_line(&ends);
    }

    /// Labels all `lines` of a chart. Those with room for their whole label come first, so that no other label takes it.
    /// A label without any room beside its line moves to the legend.
    pub(super) fn label_all(lines: &[LimitLine], chart: &mut Chart<'_>) {
        let mut crowded = Vec::new();
        for line in lines {
            if !line.write_label(chart, &line.label, REACH) {
                crowded.push(line);
            }
        }

        for line in crowded {
            let short_label = line.short_label.as_ref();
            let is_labelled = short_label.is_some_and(|text| line.write_label(chart, text, REACH))
                // A leader is better than refusing the height that the user has asked for.
                || chart.canvas.is_cramped && line.write_label(chart, &line.label, f64::INFINITY);
            if !is_labelled {
                let entry = KeyEntry::new(KeySymbol::Level(line.look), &line.label);
                chart.canvas.move_to_legend(entry);
            }
        }
    }

    /// Writes `text` at most `reach` pixels from the line. Returns `false` if there is no room.
    fn write_label(&self, chart: &mut Chart<'_>, text: &str, reach: f64) -> bool {
        const STEPS: u32 = 24;
        let mut places: Vec<Point> = chart.axes.x.steps(STEPS).map(|x| (x, self.value)).collect();
        if self.is_quiet {
            places.reverse();
        }

        let colour = style::darker(self.look.colour);
        places
            .into_iter()
            .any(|at| chart.label(at, reach, text, FONT_SIZE, colour))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plot::axes::{Axes, Axis};
    use crate::plot::canvas::Canvas;
    use crate::plot::overlaps::Rect;
    use crate::plot::page::Page;

    #[test]
    fn crowded_limits_are_labelled_beside_their_lines_and_off_all_runs() {
        let runs = [
            (50.0, 300.0),
            (100.0, 450.0),
            (200.0, 650.0),
            (300.0, 900.0),
            (1800.0, 8000.0),
        ];
        let lines = [400.0, 600.0, 1000.0, 2000.0].map(|value| {
            LimitLine::level(
                value,
                format!("3d: median < {value} ms"),
                Look::solid(style::INK),
            )
        });
        Canvas::draw(Page::SCREEN, (620, 500), |canvas| {
            let x = Axis::linear(1800.0);
            let y = Axis::linear(8000.0);
            let mut chart = Chart::new(
                canvas,
                Axes {
                    left: 90,
                    top: 10,
                    width: 490,
                    height: 420,
                    x,
                    y,
                },
            );
            lines.iter().for_each(|line| line.draw(&mut chart));
            runs.iter().for_each(|run| chart.avoid(*run, 4.0));
            LimitLine::label_all(&lines, &mut chart);
            assert_eq!(chart.labels.places().len(), lines.len() - 1);
            assert_eq!(chart.canvas.displaced_labels().len(), 1);
            for place in chart.labels.places() {
                assert!(
                    runs.iter()
                        .all(|run| !place.overlaps(&Rect::around(chart.position(*run), 4.0)))
                );
                let heights = lines.iter().map(|line| chart.position((0.0, line.value)).1);
                let middle = place.top + place.height / 2.0;
                let is_beside = |y: f64| (y - middle).abs() <= REACH + place.height / 2.0 + 0.01;
                assert!(heights.clone().any(is_beside), "{place:?}");
                assert!(
                    heights
                        .into_iter()
                        .all(|y| y < place.top || y > place.top + place.height),
                    "{place:?}"
                );
            }
        });
    }
}
