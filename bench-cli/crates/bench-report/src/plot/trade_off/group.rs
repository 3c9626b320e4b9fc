//! A few series that share their charts, each with its own colour and marker.

use bench_sweep::analysis::Series;
use bench_sweep::analysis::caveat::Caveat;
use bench_sweep::record::Quantile;
use bench_sweep::spec::names::first_names;

use super::caption::{Caption, SeriesRow};
use super::coincidence;
use super::scale::MetricScale;
use crate::plot::axes::Axes;
use crate::plot::chart::Chart;
use crate::plot::fitted::{LatencyPanel, Markers, OpenMarker, line};
use crate::plot::key::KeySymbol;
use crate::plot::limits::LimitLine;
use crate::plot::multiples::{MAX_SERIES, multiples};
use crate::plot::recommended::{self, Recommended};
use crate::plot::runs;
use crate::plot::shapes::Point;
use crate::plot::style::{self, Look};
use crate::sentences::equation;

const MARKER_RADIUS: f64 = 3.3;
const MAX_NAMED_FAILURES: usize = 6;

pub(super) struct Group<'p, 'a> {
    members: Vec<(&'p LatencyPanel<'a>, Look)>,
}

impl<'p, 'a> Group<'p, 'a> {
    pub fn all(panels: &'p [LatencyPanel<'a>]) -> Vec<Group<'p, 'a>> {
        let series: Vec<Series<'_>> = panels.iter().map(|panel| panel.series.clone()).collect();

        let mut remaining = panels.iter();
        let mut groups = Vec::new();
        for series in divide(&series) {
            let looks = style::of_series(series)
                .into_iter()
                .map(|look| Look { dash: None, ..look });
            groups.push(Group {
                members: remaining.by_ref().take(series.len()).zip(looks).collect(),
            });
        }
        groups
    }

    /// Draws one metric of all members.
    pub fn draw(&self, chart: &mut Chart<'_>, scale: &MetricScale, max_points: usize) {
        for limit in &scale.lines {
            limit.draw(chart);
        }

        recommended::draw_guides(chart, self.stars());
        for &(panel, look) in &self.members {
            let corners = line_of(panel, scale, &chart.axes);
            chart.line(&corners, look, 2.0);
            chart.avoid_line(&corners);
        }

        // Open markers come last, since the white rims of the others would cut them.
        let open = self.open_markers(scale, &chart.axes);
        for (&(panel, look), open) in self.members.iter().zip(&open).rev() {
            let markers = Markers {
                look,
                radius: MARKER_RADIUS,
                open,
                max_points,
            };
            match scale.quantile {
                Some(quantile) => panel.draw_latencies(chart, quantile, markers),
                None => panel.draw_runs(chart, |record| scale.metric.of(record), markers),
            }
        }

        for (panel, _) in &self.members {
            panel.draw_failures(chart);
        }

        // Labels come last, since they must avoid all marks.
        if let Some(quantile) = scale.quantile {
            for &(panel, look) in &self.members {
                panel.label_outliers(chart, quantile, look);
            }
        }
        LimitLine::label_all(&scale.lines, chart);
    }

    pub fn stars(&self) -> impl Iterator<Item = &Recommended> {
        self.members
            .iter()
            .flat_map(|(panel, _)| &panel.recommended)
    }

    /// Returns for each member where its markers must surround those of others.
    pub fn open_markers(&self, scale: &MetricScale, axes: &Axes) -> Vec<Vec<OpenMarker>> {
        let mut medians = Vec::new();
        for (panel, _) in &self.members {
            medians.push(runs::medians(&panel.runs(|record| scale.metric.of(record))));
        }
        coincidence::open_markers(&medians, axes)
    }

    /// Names the group by what the names of its members share, or else by its first and its last member.
    pub fn heading(&self) -> String {
        let names: Vec<&str> = (self.members.iter())
            .map(|(panel, _)| panel.series.name.as_str())
            .collect();
        let (first, last) = (names[0], names[names.len() - 1]);

        let mut shared: Vec<&str> = first.split(", ").collect();
        shared.retain(|part| {
            names
                .iter()
                .all(|name| name.split(", ").any(|own| own == *part))
        });
        if shared.is_empty() {
            format!("{first} to {last}")
        } else {
            shared.join(", ")
        }
    }

    /// Lays out the equations of the members, and the notes that concern only one of them.
    pub fn caption(&self, width: i32) -> Caption {
        let rows: Vec<SeriesRow> = self
            .members
            .iter()
            .map(|&(panel, look)| SeriesRow {
                look,
                name: panel.series.name.clone(),
                equations: equations(panel),
            })
            .collect();

        let mut caption = Caption::new(width);
        caption.add_table(&rows);
        for (panel, _) in &self.members {
            add_notes(&mut caption, panel);
        }
        caption
    }
}

/// Divides many series among rows of charts. If possible, each row compares the designs under one set of settings, so
/// that a colour means the same in all rows.
fn divide<'s, 'a>(series: &'s [Series<'a>]) -> Vec<&'s [Series<'a>]> {
    let by_settings: Vec<_> = series.chunk_by(|a, b| a.settings == b.settings).collect();
    let fills_rows = by_settings
        .iter()
        .all(|row| (2..=MAX_SERIES).contains(&row.len()));
    if series.len() > MAX_SERIES && fills_rows {
        by_settings
    } else {
        multiples(series)
    }
}

/// Returns the corners of the fitted line, or else of a line through the medians.
fn line_of(panel: &LatencyPanel<'_>, scale: &MetricScale, axes: &Axes) -> Vec<Point> {
    match scale
        .quantile
        .and_then(|quantile| panel.curve.fit(quantile).ok())
    {
        Some(fit) => line::corners(fit, axes),
        None => runs::medians(&panel.runs(|record| scale.metric.of(record))),
    }
}

fn equations(panel: &LatencyPanel<'_>) -> Vec<String> {
    let mut equations = Vec::new();
    for &quantile in &panel.quantiles {
        let mut text = match panel.curve.fit(quantile) {
            Ok(fit) => {
                equation::with_few_runs(equation::equation(panel.series, quantile, fit), fit)
            }
            Err(error) => {
                equation::constant(panel.series, quantile).unwrap_or_else(|| error.to_string())
            }
        };
        if fits_poorly(panel, quantile) {
            text.push_str(" †");
        }
        equations.push(text);
    }
    // The fits of all quantiles usually fail for the same reason.
    equations.dedup();
    equations
}

/// Explains the dagger, if an equation of `panel` has one.
pub(super) fn footnote(panel: &LatencyPanel<'_>) -> Option<String> {
    let has_dagger = panel
        .quantiles
        .iter()
        .any(|&quantile| fits_poorly(panel, quantile));
    let axis = equation::axis(panel.series);
    let places = if axis == "timeout" {
        "timeouts"
    } else {
        "values"
    };
    has_dagger.then(|| format!("† poor fit: over 10 % off at some {places}"))
}

fn fits_poorly(panel: &LatencyPanel<'_>, quantile: Quantile) -> bool {
    let Ok(fit) = panel.curve.fit(quantile) else {
        return false;
    };
    matches!(
        Caveat::of(panel.series, quantile, fit),
        Some(Caveat::Off { .. })
    )
}

/// Names the series of each star, cross and outlier. The charts are too small for such labels.
fn add_notes(caption: &mut Caption, panel: &LatencyPanel<'_>) {
    let name = &panel.series.name;
    let verdict = if panel.series.is_forecast() {
        "would pass"
    } else {
        "fewest messages"
    };
    for star in &panel.recommended {
        caption.add_note(
            Some(KeySymbol::Star),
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
