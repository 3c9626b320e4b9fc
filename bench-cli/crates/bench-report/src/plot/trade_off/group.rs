//! A few series that share their charts, each with its own colour and marker.

use bench_analysis::Series;
use bench_analysis::conclusions::NoLine;

use bench_data::record::Metric;
use bench_data::spec::names::distinct;
use bench_data::spec::names::first_names;

use super::coincidence;
use super::scale::MetricScale;
use crate::plot::axes::Axes;
use crate::plot::chart::Chart;
use crate::plot::fitted::Equation;
use crate::plot::fitted::{Caption, LatencyPanel, Markers, OpenMarker, SeriesRow};
use crate::plot::key::KeySymbol;
use crate::plot::limits::LimitLine;
use crate::plot::multiples::rows_of_designs;
use crate::plot::palette::Palette;
use crate::plot::recommended::Guide;
use crate::plot::runs;
use crate::plot::style::Look;
use crate::sentences::equation::{self, range_with_unit};

const MARKER_RADIUS: f64 = 3.3;
const MAX_NAMED_FAILURES: usize = 6;

/// Which equations a legend has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Equations {
    All,
    /// For each series, that of the latency to quote.
    OneEach,
}

pub(super) struct Group<'p, 'a> {
    pub(super) members: Vec<(&'p LatencyPanel<'a>, Look)>,
}

impl<'p, 'a> Group<'p, 'a> {
    pub(crate) fn all(panels: &'p [LatencyPanel<'a>], palette: &Palette) -> Vec<Group<'p, 'a>> {
        let series: Vec<Series<'_>> = panels.iter().map(|panel| panel.series.clone()).collect();

        let mut groups = Vec::new();
        for indices in rows_of_designs(&series) {
            let in_row = Vec::from_iter(indices.iter().map(|&index| series[index].clone()));
            let members = indices.iter().map(|&index| &panels[index]);
            groups.push(Group {
                members: members.zip(palette.looks(&in_row)).collect(),
            });
        }
        groups
    }

    /// Draws one metric of all members.
    pub(crate) fn draw(&self, chart: &mut Chart<'_>, scale: &MetricScale, max_points: usize) {
        for limit in &scale.lines {
            limit.draw(chart);
        }

        for guide in self.guides() {
            guide.draw_line(chart);
        }
        let open = self.open_markers(scale, &chart.axes);
        let mut layers = Vec::new();
        for (&(panel, look), open) in self.members.iter().zip(&open) {
            for metric in scale.metrics_of(panel) {
                let markers = Markers {
                    look: panel.look(metric, look),
                    radius: MARKER_RADIUS,
                    open: if metric == scale.metric { open } else { &[] },
                    max_points,
                };
                layers.push((panel, metric, markers));
            }
        }

        for &(panel, metric, markers) in &layers {
            panel.draw_line(chart, metric, markers.look);
        }
        for &(panel, metric, markers) in &layers {
            panel.draw_rims(chart, metric, markers);
        }
        for &(panel, metric, markers) in &layers {
            panel.draw_runs(chart, metric, markers);
        }
        for (panel, _) in &self.members {
            panel.draw_failures(chart);
        }

        // Labels come last, since they must avoid all marks.
        for &(panel, metric, markers) in &layers {
            panel.label_outliers(chart, metric, markers.look);
        }
        LimitLine::label_all(&scale.lines, chart);
    }

    /// Returns the recommended values, each in the colour of its series.
    pub(crate) fn guides(&self) -> Vec<Guide> {
        let stars = self
            .members
            .iter()
            .flat_map(|(panel, look)| panel.recommended.iter().map(|star| (star, look.colour)));
        Guide::all(stars)
    }

    /// Returns for each member where its markers must surround those of others.
    pub(crate) fn open_markers(&self, scale: &MetricScale, axes: &Axes) -> Vec<Vec<OpenMarker>> {
        let mut medians = Vec::new();
        for (panel, _) in &self.members {
            medians.push(runs::medians(&panel.runs(scale.metric)));
        }
        coincidence::open_markers(&medians, axes)
    }

    /// Names the group by what the names of its members share. Empty if they share nothing.
    pub(crate) fn heading(&self) -> String {
        let names: Vec<&str> = (self.members.iter())
            .map(|(panel, _)| panel.series.name.as_str())
            .collect();
        let mut shared: Vec<&str> = names[0].split(", ").collect();
        shared.retain(|part| {
            names
                .iter()
                .all(|name| name.split(", ").any(|own| own == *part))
        });
        shared.join(", ")
    }

    /// Returns the members as their lines end in the chart of `scale`, from top to bottom.
    pub(crate) fn members_from_the_top(
        &self,
        scale: &MetricScale,
    ) -> Vec<(&'p LatencyPanel<'a>, Look)> {
        let mut members = self.members.clone();
        members.sort_by(|(a, _), (b, _)| {
            let [a, b] =
                [a, b].map(|panel| panel.end_of_line(scale.metric).unwrap_or(f64::NEG_INFINITY));
            b.total_cmp(&a)
        });
        members
    }

    /// Returns the name of each member, with the equations that it has in `charts`. Its steady state follows in a row without a name.
    pub(crate) fn rows(&self, charts: &[MetricScale], equations: Equations) -> Vec<SeriesRow> {
        // In a figure about one latency, the hops explain why the slopes differ.
        let has_hops = equations == Equations::OneEach
            || matches!(charts, [only] if only.metric.is_latency())
                && self
                    .members
                    .iter()
                    .all(|(panel, _)| panel.latencies.len() == 1);
        let fits = self
            .members
            .iter()
            .flat_map(|(panel, _)| panel.shown_fits());
        let has_several_ranges = distinct(fits.map(equation::range)).len() > 1;

        let mut rows = Vec::new();
        for (panel, look) in self.members_from_the_top(&charts[0]) {
            let mut shown: Vec<Metric> = charts
                .iter()
                .flat_map(|scale| scale.metrics_of(panel))
                .collect();
            shown.retain(|metric| panel.metrics().any(|own| own == *metric));
            let steady = match equations {
                Equations::All => shown
                    .extract_if(.., |latency| panel.is_beside_median(*latency))
                    .next(),
                Equations::OneEach => {
                    shown = Vec::from_iter(panel.latency_to_quote());
                    None
                }
            };
            // Such a series is only its best timeout, which a note names.
            shown.retain(|&metric| panel.curve.why_no_line(metric) != Some(NoLine::NoGrid));

            let mut equations = Vec::from_iter(
                shown
                    .iter()
                    .map(|&metric| equation(panel, metric, has_several_ranges)),
            );
            // The fits of all latencies usually fail for the same reason.
            equations.dedup();
            let name = &panel.series.name;
            rows.push(SeriesRow {
                look,
                name: match panel.curve.hops() {
                    Some(1.0) if has_hops => format!("{name} (1 hop)"),
                    Some(hops) if has_hops => format!("{name} ({hops} hops)"),
                    _ => name.clone(),
                },
                equations,
            });
            rows.extend(steady.map(|steady| SeriesRow {
                look: panel.look(steady, look),
                name: String::new(),
                equations: vec![equation(panel, steady, has_several_ranges)],
            }));
        }
        rows
    }

    /// Adds the notes that concern only one member.
    pub(crate) fn add_notes(&self, caption: &mut Caption) {
        for &(panel, look) in &self.members {
            add_notes(caption, panel, look);
        }
    }
}

/// Returns the equation of `metric`, with its range if the lines of a legend have several.
fn equation(panel: &LatencyPanel<'_>, metric: Metric, names_range: bool) -> Equation {
    let mut equation = panel.equation(metric);
    if names_range && let Some(fit) = panel.line(metric) {
        let range = range_with_unit(panel.series, fit);
        equation.quality = if equation.quality.is_empty() {
            range
        } else {
            format!("{}, {range}", equation.quality)
        };
    }
    equation
}

/// Names the series of each star, cross and outlier. The charts are too small for such labels.
fn add_notes(caption: &mut Caption, panel: &LatencyPanel<'_>, look: Look) {
    let name = &panel.series.name;
    for star in &panel.recommended {
        let verdict = if panel.series.is_forecast() {
            "would pass"
        } else {
            &star.aim
        };
        caption.add_note(
            Some(KeySymbol::Star(look.colour)),
            &format!("{verdict}: {name} at {}", star.label),
        );
    }

    let failed: Vec<String> = panel
        .failed_rows()
        .map(|row| row.point.label.clone())
        .collect();
    if !failed.is_empty() {
        let text = format!(
            "{name}: {} at {}",
            panel.meaning_of_cross(),
            first_names(&failed, MAX_NAMED_FAILURES)
        );
        caption.add_note(Some(KeySymbol::Failed), &text);
    }

    for remark in panel.outlier_remarks() {
        caption.add_note(None, &format!("{name}: {remark}"));
    }
}
