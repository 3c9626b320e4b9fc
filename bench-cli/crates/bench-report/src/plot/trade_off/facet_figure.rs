//! One metric in a grid of charts, which share their axes and their key. Each chart names its slopes.

use bench_analysis::Series;
use bench_analysis::slope_doubt::SlopeDoubt;
use bench_data::record::Metric;
use plotters::style::FontTransform;

use super::facet_layout::{FacetLayout, HEADING_LINE, ROW_HEADING};
use super::facets::Facets;
use super::group::Group;
use super::notes::SharedNotes;
use super::scale::MetricScale;
use crate::plot::axes::Axes;
use crate::plot::canvas::{Canvas, Font, bold, shortened};
use crate::plot::chart::Chart;
use crate::plot::fitted::LatencyPanel;
use crate::plot::fitted::{Caption, Frame, Inset, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout::MARGIN;
use crate::plot::recommended::Recommended;
use crate::plot::style::{self, INK, MUTED};
use crate::sentences::equation;

const HEADING_FONT: Font = bold(15);
/// Pixels above a chart for its stars.
const STAR_ROW: i32 = 14;
/// Pixels between a chart and the text above it.
const HEADING_GAP: i32 = 4;
/// Follows a slope that should not be quoted.
const DOUBT: &str = " ?";

/// Draws the figure as SVG.
pub(super) fn draw(
    facets: &Facets<'_, '_>,
    scale: &MetricScale,
    notes: SharedNotes<'_>,
    frame: &Frame,
    screen_width: i32,
) -> String {
    let mut figure = FacetFigure {
        facets,
        scale,
        scales: notes.scales,
        layout: FacetLayout::new(facets, notes.scales.page, screen_width),
    };
    let slopes = figure.place_slopes();
    let has_stars = facets.charts.iter().any(|group| !group.guides().is_empty());
    let below_slopes = if has_stars { STAR_ROW } else { HEADING_GAP };
    figure.layout.above = below_slopes + slopes.height_above();

    let key = figure.key(notes);
    let charts_height = figure.layout.height();
    let latency_name = Series::latency_name(std::slice::from_ref(notes.panels[0].series));
    frame.draw(
        (figure.layout.width, charts_height + key.height()),
        |canvas, top| {
            for (place, group) in figure.groups().enumerate() {
                let mut chart = Chart::new(canvas, figure.axes(place, top));
                group.draw(&mut chart, scale, figure.scales.max_points);
                for guide in group.guides() {
                    guide.draw_star(&mut chart);
                }
                slopes.draw(place, &mut chart, below_slopes);
                figure.draw_headings(place, &mut chart);
            }
            figure.draw_axis_titles(canvas, top, latency_name);
            key.draw(canvas, (MARGIN, top + charts_height));
        },
    )
}

/// The slopes of each chart. They have the same place in all, so that the charts stay aligned.
enum Slopes {
    Inside(Vec<Inset>),
    Above(Vec<Caption>),
}

impl Slopes {
    fn height_above(&self) -> i32 {
        match self {
            Slopes::Inside(_) => 0,
            Slopes::Above(captions) => captions.iter().map(Caption::height).max().unwrap_or(0),
        }
    }

    fn draw(&self, place: usize, chart: &mut Chart<'_>, gap: i32) {
        match self {
            Slopes::Inside(insets) => insets[place].draw(chart),
            Slopes::Above(captions) => {
                let top = chart.axes.top - gap - captions[place].height();
                captions[place].draw(chart.canvas, (chart.axes.left, top));
            }
        }
    }
}

struct FacetFigure<'f, 'p, 'a> {
    facets: &'f Facets<'p, 'a>,
    scale: &'f MetricScale,
    scales: &'f Scales,
    layout: FacetLayout,
}

impl<'p, 'a> FacetFigure<'_, 'p, 'a> {
    fn groups(&self) -> impl Iterator<Item = &Group<'p, 'a>> {
        self.layout
            .charts
            .iter()
            .map(|&index| &self.facets.charts[index])
    }

    fn axes(&self, place: usize, top: i32) -> Axes {
        let axes = self
            .layout
            .axes(place, top, &self.scales.x, &self.scale.axis);
        axes.clear_of(self.scale.lowest)
    }

    /// Puts the slopes into their charts if all of them have room there, and else above them.
    fn place_slopes(&self) -> Slopes {
        let inset = |(place, group): (usize, &Group<'_, '_>)| {
            let axes = self.axes(place, 0);
            let slopes = self.with_slopes(Inset::caption_for(&axes), group);
            Inset::place(slopes, &axes, |chart| {
                group.draw(chart, self.scale, self.scales.max_points)
            })
        };
        if self.scale.metric.is_latency()
            && let Some(insets) = self.groups().enumerate().map(inset).collect()
        {
            return Slopes::Inside(insets);
        }

        let width = self.axes(0, 0).width;
        Slopes::Above(
            self.groups()
                .map(|group| self.with_slopes(Caption::new(width), group))
                .collect(),
        )
    }

    /// Adds a line for each fitted line of `group`.
    fn with_slopes(&self, caption: Caption, group: &Group<'_, '_>) -> Caption {
        let mut caption = caption.compact();
        for (panel, look) in group.members_from_the_top(self.scale) {
            for metric in self.scale.metrics_of(panel) {
                if let Some(fit) = panel.line(metric) {
                    let mark = if is_in_doubt(panel, metric) {
                        DOUBT
                    } else {
                        ""
                    };
                    caption.add_value(
                        panel.look(metric, look),
                        "slope",
                        &(equation::slope(fit) + mark),
                    );
                }
            }
        }
        caption
    }

    fn draw_headings(&self, place: usize, chart: &mut Chart<'_>) {
        let Axes {
            left,
            top,
            width,
            height,
            ..
        } = chart.axes;
        let [of_row, of_column] = self.facets.headings_of(self.layout.charts[place]);

        let mut lines = vec![of_column];
        if self.layout.is_wrapped {
            lines.push(of_row);
        } else if self.layout.ends_row(place) {
            let at = (
                left + width + ROW_HEADING / 2 + HEADING_GAP,
                top + height / 2,
            );
            write_heading(chart.canvas, at, of_row, height, FontTransform::Rotate90);
        }

        if self.layout.has_heading(place) {
            let lowest = top - self.layout.above - HEADING_LINE / 2;
            for (line, heading) in (0..).zip(lines) {
                let at = (left + width / 2, lowest - line * HEADING_LINE);
                write_heading(chart.canvas, at, heading, width, FontTransform::None);
            }
        }
    }

    fn draw_axis_titles(&self, canvas: &mut Canvas, top: i32, latency_name: &str) {
        let mut whole = self.layout.whole(top, &self.scales.x, &self.scale.axis);
        whole.y = self.scale.titled_axis(latency_name, whole.height);
        whole.draw_titles(canvas);
    }

    fn key(&self, notes: SharedNotes<'_>) -> Caption {
        let panels = notes.panels;
        let mut key = Caption::new(self.layout.width);
        for (name, look) in &self.facets.key {
            key.add_series(*look, name);
        }
        if panels
            .iter()
            .any(|panel| self.scale.metrics_of(panel).len() > 1)
        {
            let symbol = KeySymbol::Curve(style::of_steady_state(MUTED));
            key.add_note(Some(symbol), Metric::SteadyP50.label());
        }

        if panels
            .iter()
            .any(|panel| is_in_doubt(panel, self.scale.metric))
        {
            key.add_note(None, &format!("{}: may be far off", DOUBT.trim()));
        }

        let stars: Vec<Recommended> = panels
            .iter()
            .flat_map(|panel| panel.recommended.clone())
            .collect();
        if let Some(star) = Recommended::entry(&stars, panels.iter().map(|panel| panel.series)) {
            key.add_note(Some(KeySymbol::Star(INK)), &star.name);
        }
        let with_failures = panels
            .iter()
            .filter(|panel| panel.failed_rows().next().is_some());
        // The longer meaning includes the other.
        if let Some(meaning) = with_failures.map(|panel| panel.meaning_of_cross()).max() {
            key.add_note(Some(KeySymbol::Failed), meaning);
        }

        let has_open_markers = self.groups().enumerate().any(|(place, group)| {
            let open = group.open_markers(self.scale, &self.axes(place, 0));
            open.iter().any(|markers| !markers.is_empty())
        });
        notes.add_to(&mut key, has_open_markers);
        key
    }
}

fn is_in_doubt(panel: &LatencyPanel<'_>, metric: Metric) -> bool {
    matches!(metric, Metric::P50 | Metric::SteadyP50)
        && panel.line(metric).is_some()
        && SlopeDoubt::find(panel.curve).is_some()
}

/// Centres a heading on a point, within `room` pixels.
fn write_heading(
    canvas: &mut Canvas,
    (x, y): (i32, i32),
    text: &str,
    room: i32,
    rotation: FontTransform,
) {
    let text = shortened(text, HEADING_FONT, room.into());
    canvas.write_centred((x.into(), y.into()), &text, HEADING_FONT, rotation);
}
