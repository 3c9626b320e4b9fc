//! The configurations that a sweep recommends, each marked by a star.

use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::{Conclusions, Series};
use bench_data::spec::Limits;
use bench_data::spec::names::distinct;

use super::chart::Chart;
use super::key::{KeyEntry, KeySymbol};
use super::legend::{Entry, Symbol};
use super::runs::{self, RunPoint};
use super::shapes::Point;
use super::style::{Colour, INK, Look, MUTED, PALE};

pub(super) const LABEL_SIZE: i32 = 15;
const MAX_NAME_CHARS: usize = 32;
/// The radius of a star whose inner corners clear the marker of a run, in pixels.
const OPEN_STAR_RADIUS: f64 = 13.0;

/// The configuration with the fewest messages among those that meet the limits, or a cheaper one that may meet them.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Recommended {
    /// The name of the configuration's series.
    pub(super) series: String,
    /// The configuration's x value.
    pub(super) x: f64,
    /// The x value and the challenges that it is recommended for, such as `300 ms for 3d`.
    pub(super) label: String,
    pub(super) is_unclear: bool,
    /// What makes it the best, such as `fewest messages`.
    pub(super) aim: String,
    /// Each set of limits that the star stands for, with the label that names no other.
    limit_sets: Vec<(Limits, String)>,
}

impl Recommended {
    /// Marks what the decisions recommend. `series` are those of the conclusions, perhaps under other names.
    pub(crate) fn from_conclusions(
        conclusions: &Conclusions<'_>,
        series: &[Series<'_>],
    ) -> Vec<Recommended> {
        let mut all: Vec<Recommended> = Vec::new();
        for (_, decision) in conclusions.decisions() {
            let ChallengeOutcome::Passed(pass) = decision.outcome() else {
                continue;
            };
            let best = &pass.recommendation().best;
            for (one, is_unclear) in [(best, false)]
                .into_iter()
                .chain(decision.contender().map(|one| (one, true)))
            {
                let run = one.runs[0];
                let Some(own) = series
                    .iter()
                    .find(|own| own.records.iter().any(|other| other.is(run)))
                else {
                    continue;
                };
                let Some(x) = own.x(run) else { continue };

                let limits = decision.limits().to_owned();
                let name = limits.label();
                let doubt = if is_unclear { ": undecided" } else { "" };
                // Custom limits have no name.
                let preposition = if name.is_empty() { "" } else { " for " };
                let label = format!("{}{doubt}{preposition}{name}", own.label(run));
                let star = Recommended {
                    series: own.name.clone(),
                    x,
                    limit_sets: vec![(limits, label.clone())],
                    label,
                    is_unclear,
                    aim: decision.aim(conclusions.runs()),
                };

                match all
                    .iter_mut()
                    .find(|other| other.series == own.name && other.x == x)
                {
                    Some(same) => same.merge(star, &name),
                    None => all.push(star),
                }
            }
        }
        all
    }

    /// Adds a star at the same place, for the limits called `name`. A pass replaces an undecided star.
    fn merge(&mut self, other: Recommended, name: &str) {
        if self.is_unclear == other.is_unclear {
            self.limit_sets.extend(other.limit_sets);
            if !name.is_empty() {
                self.label += &format!(", {name}");
            }
        } else if self.is_unclear {
            *self = other;
        }
    }

    /// Returns the stars that belong to `limits`, labelled for those alone.
    pub(super) fn within(stars: &[Recommended], limits: &Limits) -> Vec<Recommended> {
        let mut kept = Vec::new();
        for star in stars {
            // The names cannot be compared, since they mention the settings of the star's series.
            let found = star
                .limit_sets
                .iter()
                .find(|(marked, _)| marked.bounds == limits.bounds);
            if let Some((_, label)) = found {
                kept.push(Recommended {
                    label: label.clone(),
                    ..star.clone()
                });
            }
        }
        kept
    }

    /// Returns the legend entry, if any of `series` has a recommended configuration.
    pub(crate) fn entry<'a>(
        all: &[Recommended],
        series: impl IntoIterator<Item = &'a Series<'a>>,
    ) -> Option<Entry> {
        let mut starred = series
            .into_iter()
            .filter(|series| all.iter().any(|one| one.series == series.name))
            .peekable();
        let has_any = starred.peek().is_some();
        let text = if starred.all(Series::is_forecast) {
            "forecast: would pass".to_owned()
        } else if all.iter().any(|star| star.is_unclear) {
            format!("{}; grey: undecided", meaning(all))
        } else {
            meaning(all)
        };
        has_any.then(|| Entry::new(Symbol::Recommended, &text))
    }

    fn colour(&self) -> Colour {
        if self.is_unclear { PALE } else { INK }
    }

    /// Finds the recommendation for a series at an x value.
    pub(crate) fn at<'a>(
        all: &'a [Recommended],
        series: &Series<'_>,
        x: Option<f64>,
    ) -> Option<&'a Recommended> {
        all.iter()
            .find(|one| one.series == series.name && Some(one.x) == x)
    }

    /// Labels the star at a point, or else in the legend. `names` are those of all series in the chart.
    fn write_label(&self, chart: &mut Chart<'_>, at: Point, names: &[&str]) {
        // A narrow chart may have no room for the series' name.
        for label in [&self.label_among(names), &self.label] {
            if chart.label(at, f64::INFINITY, label, LABEL_SIZE, INK) {
                return;
            }
        }

        // The legend serves all charts of the figure, so it needs the whole name.
        let text = format!("{}: {}", self.series, self.label);
        let entry = KeyEntry::new(KeySymbol::OpenStar(self.colour()), text);
        chart.canvas.move_to_legend(entry);
    }

    /// Returns the label, preceded by the parts of the series' name that tell it from the `others` in a chart.
    fn label_among(&self, others: &[&str]) -> String {
        let is_shared = |part: &str| {
            others
                .iter()
                .all(|name| name.split(", ").any(|other| other == part))
        };
        let own: Vec<&str> = self
            .series
            .split(", ")
            .filter(|part| !is_shared(part))
            .collect();
        // A longer name would cross the chart. The star lies on its series' line anyway.
        let own =
            Some(own.join(", ")).filter(|own| (1..=MAX_NAME_CHARS).contains(&own.chars().count()));
        own.map_or_else(
            || self.label.clone(),
            |own| format!("{own}: {}", self.label),
        )
    }
}

/// Says what `stars` stand for, and names their challenge if all have the same.
fn meaning(stars: &[Recommended]) -> String {
    let aim = distinct(stars.iter().map(|star| star.aim.clone())).join(" or ");
    let limit_sets = stars.iter().flat_map(|star| &star.limit_sets);
    match distinct(limit_sets.map(|(limits, _)| limits.challenge.unwrap_or_default()))[..] {
        [challenge] if !challenge.is_empty() => {
            format!("{aim} within the limits of {challenge}")
        }
        _ => format!("{aim} within the limits"),
    }
}

/// A recommended value on the horizontal axis, in the colour of its series.
#[derive(Clone, Copy)]
pub(super) struct Guide {
    x: f64,
    colour: Colour,
}

impl Guide {
    /// Returns a guide for each value of the `stars`. A value that is recommended for several series is black.
    pub(crate) fn all<'r>(stars: impl Iterator<Item = (&'r Recommended, Colour)>) -> Vec<Guide> {
        let mut guides: Vec<Guide> = Vec::new();
        for (star, colour) in stars {
            match guides.iter_mut().find(|guide| guide.x == star.x) {
                Some(shared) if shared.colour != colour => shared.colour = INK,
                Some(_) => {}
                None => guides.push(Guide { x: star.x, colour }),
            }
        }
        guides
    }

    /// Draws the vertical line, below all runs that are drawn later.
    pub(crate) fn draw_line(self, chart: &mut Chart<'_>) {
        let colour = if self.colour == INK {
            MUTED
        } else {
            self.colour
        };
        let look = Look {
            dash: Some((2, 3)),
            ..Look::solid(colour)
        };
        let ends = [(self.x, chart.axes.y.start), (self.x, chart.axes.y.end)];
        chart.line(&ends, look, 0.8);
        chart.avoid_line(&ends);
    }

    /// Draws the star above the chart. There, it hides no run, and lies on no limit.
    pub(crate) fn draw_star(self, chart: &mut Chart<'_>) {
        /// Pixels between the top of the chart and the centre of a star.
        const RISE: f64 = 7.0;
        let at = (self.x, chart.axes.y.end);
        if chart.axes.shows(at) {
            let (x, top) = chart.position(at);
            chart.canvas.coloured_star((x, top - RISE), self.colour);
        }
    }
}

/// Draws labelled stars around data points. `names` are those of all series in the chart.
pub(super) fn draw_stars(chart: &mut Chart<'_>, stars: &[(&Recommended, Point)], names: &[&str]) {
    let mut stars = stars.to_vec();
    stars.retain(|&(_, at)| chart.axes.shows(at));
    let stars = &stars;

    // Reserve the places of all stars first, so that no star is drawn over the label of another.
    reserve(chart, stars);
    for &(star, at) in stars {
        star.write_label(chart, at, names);
    }
    for &(star, at) in stars {
        let at = chart.position(at);
        chart
            .canvas
            .star_around(at, star.colour(), OPEN_STAR_RADIUS);
    }
}

/// Keeps later labels off the `stars`.
pub(super) fn reserve(chart: &mut Chart<'_>, stars: &[(&Recommended, Point)]) {
    for &(_, at) in stars {
        chart.labels.reserve_star(chart.position(at));
    }
}

/// Draws a star for each recommended configuration, at the median of its runs. If a series occurs in `groups`
/// more than once, uses its first entry.
pub(crate) fn mark(
    chart: &mut Chart<'_>,
    all: &[Recommended],
    groups: &[(&Series<'_>, &[RunPoint<'_>])],
) {
    let names: Vec<&str> = groups
        .iter()
        .map(|(series, _)| series.name.as_str())
        .collect();
    draw_stars(chart, &locate(all, groups), &names);
}

/// Returns each recommended configuration that has runs in `groups`, with their median.
fn locate<'r>(
    all: &'r [Recommended],
    groups: &[(&Series<'_>, &[RunPoint<'_>])],
) -> Vec<(&'r Recommended, Point)> {
    let mut stars = Vec::new();
    for star in all {
        let Some((_, runs)) = groups.iter().find(|(series, _)| series.name == star.series) else {
            continue;
        };
        let runs: Vec<RunPoint<'_>> = runs
            .iter()
            .filter(|run| run.at.0 == star.x)
            .copied()
            .collect();
        stars.extend(runs::medians(&runs).first().map(|median| (star, *median)));
    }
    stars
}

impl Recommended {
    pub(super) fn draw_unlabelled(&self, chart: &mut Chart<'_>, at: Point) {
        if chart.axes.shows(at) {
            let at = chart.position(at);
            chart
                .canvas
                .star_around(at, self.colour(), OPEN_STAR_RADIUS);
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{with_max, with_nodes};
    use bench_data::record::{Distribution, RunRecord};
    use bench_evidence::challenge::RunLimits;

    use super::*;
    use crate::plot::{
        BREAKDOWN, BYTES, EFFECTS, HEAT_MAP, LATENCY_FIT, PLOTS, PlotInput, SLOPES, TRADE_OFF,
    };

    /// Two runs per timeout; longer timeouts cost fewer messages.
    fn swept(timeouts: &[u64]) -> Vec<RunRecord> {
        let run = |timeout, repetition| {
            with_max(timeout, repetition, timeout + 100).with(|record| {
                record.metrics_mut().msgs_per_op = Some(600.0 / timeout as f64);
                record.measured.details.distribution = Distribution::of(&[timeout]);
            })
        };
        timeouts
            .iter()
            .flat_map(|&timeout| [1, 2].map(|repetition| run(timeout, repetition)))
            .collect()
    }

    #[test]
    fn every_plot_of_settings_marks_the_recommended_ones() {
        let records = swept(&[100, 200, 300, 1000]);
        let series = Series::group(&records);
        let draw = |limits: &[Limits]| {
            let pictures = PLOTS
                .iter()
                .filter(|(name, ..)| ![BREAKDOWN, BYTES, EFFECTS, HEAT_MAP, SLOPES].contains(name));
            let recommended = Recommended::all(&series, limits);
            let content = PlotInput {
                limits,
                recommended: &recommended,
                ..PlotInput::of(&series)
            };
            pictures
                .map(|(name, _, draw)| (name, draw(content).unwrap()))
                .collect::<Vec<_>>()
        };
        for (name, svg) in draw(Limits::challenges()) {
            for text in [
                ">300 ms for 3d</text>",
                ">fewest messages within the limits",
            ] {
                assert!(svg.contains(text), "{name}: {text}");
            }
            // The plots with fitted lines show only the limits of 3d here.
            let has_both = ![LATENCY_FIT, TRADE_OFF].contains(name);
            assert_eq!(svg.contains(">1000 ms for 3e</text>"), has_both, "{name}");
        }
        assert!(
            draw(&[])
                .iter()
                .all(|(_, svg)| !svg.contains("recommended"))
        );
    }

    #[test]
    fn a_setting_is_marked_once_and_each_combination_has_its_own() {
        let labels = |records: &[RunRecord], limits: &[Limits]| {
            let all = Recommended::all(&Series::group(records), limits);
            all.into_iter()
                .map(|one| (one.series, one.label))
                .collect::<Vec<_>>()
        };
        let of = |series: &str, label: &str| (series.to_owned(), label.to_owned());
        let own = Limits::from(RunLimits {
            max: Some(std::time::Duration::from_millis(250)),
            ..RunLimits::default()
        });
        let records = swept(&[100, 200]);
        assert_eq!(
            labels(&records, Limits::challenges()),
            [of("hub", "200 ms for 3d, 3e")]
        );
        assert_eq!(labels(&records, &[own]), [of("hub", "100 ms")]);
        let grid =
            [(5, 1), (5, 2), (25, 1), (25, 2)].map(|(nodes, run)| with_nodes(nodes, 100, run));
        let expected = [
            of("hub, 5 nodes", "100 ms for 3e with 5 nodes"),
            of("hub, 25 nodes", "100 ms for 3e"),
        ];
        assert_eq!(labels(&grid, &[Limits::of_3e()]), expected);
    }

    #[test]
    fn among_several_series_a_star_names_its_own() {
        let grid =
            [(5, 1), (5, 2), (25, 1), (25, 2)].map(|(nodes, run)| with_nodes(nodes, 100, run));
        let series = Series::group(&grid);
        let recommended = Recommended::all(&series, &[Limits::of_3e()]);
        for (name, _, draw) in PLOTS
            .iter()
            .filter(|(name, ..)| ["msgs-per-op", "frontier"].contains(name))
        {
            let svg = draw(PlotInput {
                recommended: &recommended,
                ..PlotInput::of(&series)
            })
            .unwrap();
            for label in [
                ">5 nodes: 100 ms for 3e with 5 nodes<",
                ">25 nodes: 100 ms for 3e<",
            ] {
                assert!(svg.contains(label), "{name}: {label}");
            }
        }
    }
}
