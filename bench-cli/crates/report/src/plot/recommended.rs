//! The configurations that a sweep recommends, each marked by a star.

use super::canvas::{Canvas, Position};
use super::chart::Chart;
use super::labels::Labels;
use super::legend::{Entry, Symbol};
use super::runs::{self, RunPoint};
use super::shapes::Point;
use super::style::INK;
use bench_sweep::analysis::warning::ignores_timeout;
use bench_sweep::analysis::{Advice, Metric, Series};
use bench_sweep::spec::Limits;

/// The configuration with the fewest messages among those that meet the limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Recommended {
    /// The name of the configuration's series.
    series: String,
    /// The configuration's x value.
    x: f64,
    /// The x value and the challenges that it is recommended for, such as `300 ms for 3d`.
    label: String,
}

impl Recommended {
    /// Returns the same recommendations as the report: one per set of limits and combination of settings.
    pub fn all(series: &[Series<'_>], limits: &[Limits]) -> Vec<Recommended> {
        let mut all: Vec<Recommended> = Vec::new();
        for series in Series::by_settings(series) {
            for limits in limits {
                let advice = Advice::on(&series, *limits);
                let Some(best) = advice.best(Metric::MsgsPerOp) else { continue };
                if ignores_timeout(&series, &best.series) {
                    continue;
                }
                let same = all.iter_mut().find(|one| one.series == best.series && one.x == best.x);
                match (same, limits.name) {
                    (Some(_), "") => {}
                    (Some(same), name) => same.label += &format!(", {name}"),
                    (None, name) => {
                        // Custom limits have no name.
                        let name = if name.is_empty() { String::new() } else { format!(" for {name}") };
                        let label = format!("{}{name}", best.label);
                        all.push(Recommended { series: best.series.clone(), x: best.x, label });
                    }
                }
            }
        }
        all
    }

    /// Returns the legend entry, if any of `series` has a recommended configuration.
    pub fn entry<'a>(all: &[Recommended], series: impl IntoIterator<Item = &'a Series<'a>>) -> Option<Entry> {
        let has_any = series.into_iter().any(|series| all.iter().any(|one| one.series == series.name));
        has_any.then(|| Entry::new(Symbol::Recommended, "recommended: passes with fewest messages"))
    }

    /// Finds the recommendation for a series at an x value.
    pub fn at<'a>(all: &'a [Recommended], series: &Series<'_>, x: Option<f64>) -> Option<&'a Recommended> {
        all.iter().find(|one| one.series == series.name && Some(one.x) == x)
    }

    /// Draws a star at a position, and a label if there is free space.
    pub fn draw(&self, canvas: &mut Canvas, labels: &mut Labels, at: Position) {
        labels.avoid(at, 9.0);
        labels.write(canvas, (at, f64::INFINITY), &self.label, 13, INK);
        canvas.star(at);
    }

    /// Like [`Recommended::draw`], at a data point of a chart.
    pub(super) fn mark(&self, chart: &mut Chart<'_>, at: Point) {
        let at = chart.position(at);
        self.draw(chart.canvas, &mut chart.labels, at);
    }
}

/// Draws a star for each recommended configuration, at the median of its runs. If a series occurs in `groups`
/// more than once, uses its first entry. The stars' labels are placed so as not to cover any run.
pub fn mark(chart: &mut Chart<'_>, all: &[Recommended], groups: &[(&Series<'_>, &[RunPoint<'_>])]) {
    /// The maximum number of runs that labels must avoid. A sample of this size covers the same area as all
    /// runs, and keeps label placement fast.
    const MAX_OBSTACLES: usize = 500;
    let points: Vec<Point> = groups.iter().flat_map(|(_, runs)| *runs).map(|run| run.at).collect();
    for at in chart.thin(&points, MAX_OBSTACLES) {
        chart.avoid(at, 4.0);
    }
    for one in all {
        let Some((_, runs)) = groups.iter().find(|(series, _)| series.name == one.series) else { continue };
        let own: Vec<RunPoint<'_>> = runs.iter().filter(|run| run.at.0 == one.x).copied().collect();
        if let Some(&at) = runs::medians(&own).first() {
            one.mark(chart, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plot::{Content, EFFECTS, HEAT_MAP, PLOTS};
    use bench_sweep::examples::{with_max, with_nodes};
    use bench_sweep::record::{Distribution, RunRecord};

    /// Two runs per timeout; longer timeouts cost fewer messages.
    fn swept(timeouts: &[u64]) -> Vec<RunRecord> {
        let run = |timeout, repetition| {
            with_max(timeout, repetition, timeout + 100).with(|record| {
                record.figures_mut().msgs_per_op = Some(600.0 / timeout as f64);
                record.measured.distribution = Distribution::of(&[timeout]);
            })
        };
        timeouts.iter().flat_map(|&timeout| [1, 2].map(|repetition| run(timeout, repetition))).collect()
    }

    #[test]
    fn every_plot_of_settings_marks_the_recommended_ones() {
        let records = swept(&[100, 200, 300, 1000]);
        let series = Series::group(&records);
        let draw = |limits: &[Limits]| {
            let pictures = PLOTS.iter().filter(|(name, ..)| ![EFFECTS, HEAT_MAP].contains(name));
            let recommended = Recommended::all(&series, limits);
            let content = Content { limits, recommended: &recommended, ..Content::of(&series) };
            pictures.map(|(name, _, draw)| (name, draw(content).unwrap())).collect::<Vec<_>>()
        };
        for (name, svg) in draw(&Limits::CHALLENGES) {
            for text in [">300 ms for 3d</text>", ">1000 ms for 3e</text>", ">recommended: "] {
                assert!(svg.contains(text), "{name}: {text}");
            }
        }
        assert!(draw(&[]).iter().all(|(_, svg)| !svg.contains("recommended")));
    }

    #[test]
    fn a_setting_is_marked_once_and_each_combination_has_its_own() {
        let labels = |records: &[RunRecord], limits: &[Limits]| {
            let all = Recommended::all(&Series::group(records), limits);
            all.into_iter().map(|one| (one.series, one.label)).collect::<Vec<_>>()
        };
        let of = |series: &str, label: &str| (series.to_owned(), label.to_owned());
        let own = Limits { max: Some(std::time::Duration::from_millis(250)), ..Limits::default() };
        let records = swept(&[100, 200]);
        assert_eq!(labels(&records, &Limits::CHALLENGES), [of("hub", "200 ms for 3d, 3e")]);
        assert_eq!(labels(&records, &[own]), [of("hub", "100 ms")]);
        let grid = [(5, 1), (5, 2), (25, 1), (25, 2)].map(|(nodes, run)| with_nodes(nodes, 100, run));
        let expected = ["hub, 5 nodes", "hub, 25 nodes"].map(|series| of(series, "100 ms for 3e"));
        assert_eq!(labels(&grid, &Limits::CHALLENGES[1..]), expected);
    }
}
