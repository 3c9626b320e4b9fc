//! Metrics against words, which have neither an order nor a line: a column of runs for each word.

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::names::distinct;
use bench_data::spec::{Limits, Parameter};

use super::PlotInput;
use super::axes::{self, Axes, Axis};
use super::canvas::RADIUS;
use super::chart::Chart;
use super::heat_map::row_labels;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::limits::{self, LimitLine};
use super::recommended::{self, Recommended};
use super::runs::{self, RunPoint, note, nothing_to_draw};
use super::style::{self, INK, Look};

/// The size of each chart in pixels.
const CHART: (i32, i32) = (layout::COLUMN - axes::LEFT, 320);
/// The distance between the metrics of one word, where words are 1 apart.
const SPACING: f64 = 0.16;

/// Returns whether the axis of `series` has words or only one value, or the series have different axes.
pub(super) fn applies(series: &[Series<'_>]) -> bool {
    let is_word = |one: &Series<'_>| one.records.iter().any(|record| one.x(record).is_none());
    Series::are_alternatives(series)
        || !series.is_empty() && series.iter().all(Series::is_as_it_is)
        || !Series::share_axis(series)
        || series.iter().any(is_word) && series[0].axis != Parameter::BatchTimeout
}

/// A run with the index of its word, and its series.
type Run<'a> = (usize, &'a Series<'a>, &'a RunRecord);

/// The words of a plot, and the runs of each chart.
pub(super) struct Columns<'a> {
    pub(super) title: String,
    pub(super) words: Vec<String>,
    /// Each chart's title and runs.
    charts: Vec<(&'a str, Vec<Run<'a>>)>,
}

impl<'a> Columns<'a> {
    /// Gives each series a column in one chart.
    pub(super) fn of_alternatives(series: &'a [Series<'a>]) -> Columns<'a> {
        let runs = (0..)
            .zip(series)
            .flat_map(|(index, one)| one.records.iter().map(move |run| (index, one, *run)));
        let (title, words) =
            match &Parameter::varying(runs.clone().map(|(_, _, record)| &record.run))[..] {
                [only] => (
                    axes::parameter_name(only),
                    series
                        .iter()
                        .map(|one| only.shown(&one.records[0].run))
                        .collect(),
                ),
                _ => ("configuration".to_owned(), Vec::new()),
            };
        // A bare word would hide a new name, or a second difference such as the engine.
        let is_plain = distinct(words.iter()).len() == series.len()
            && series
                .iter()
                .zip(&words)
                .all(|(one, word): (_, &String)| one.name.ends_with(word));
        Columns {
            title,
            words: if is_plain { words } else { row_labels(series) },
            charts: vec![("", runs.collect())],
        }
    }

    /// Returns the columns of each horizontal axis.
    fn all(series: &'a [Series<'a>]) -> Vec<Columns<'a>> {
        let titled = |one: &'a [Series<'a>]| {
            let mut columns = Columns::of_words(one);
            columns.charts[0].0 = &one[0].name;
            columns
        };
        if Series::are_alternatives(series) || series.iter().all(Series::is_as_it_is) {
            vec![Columns::of_alternatives(series)]
        } else if Series::share_axis(series) {
            vec![Columns::of_words(series)]
        } else {
            series.chunks(1).map(titled).collect()
        }
    }

    /// Gives each series a chart, with a column for each word on its axis.
    fn of_words(series: &'a [Series<'a>]) -> Columns<'a> {
        let axis = &series[0].axis;
        let mut all: Vec<_> = series
            .iter()
            .flat_map(|one| &one.records)
            .map(|record| &record.run)
            .collect();
        // The words of a typed table keep their order.
        if all.iter().any(|run| run.has_settings()) {
            all.sort_by_cached_key(|run| axis.of(run));
        }
        let words = distinct(all.into_iter().map(|run| axis.shown(run)));
        let chart = |one: &'a Series<'a>| {
            let index = |record: &RunRecord| {
                words
                    .iter()
                    .position(|word| *word == axis.shown(&record.run))
            };
            let runs = one
                .records
                .iter()
                .filter_map(|record| Some((index(record)?, one, *record)));
            (
                if series.len() > 1 {
                    one.name.as_str()
                } else {
                    ""
                },
                runs.collect(),
            )
        };
        Columns {
            title: axis.words(),
            charts: series.iter().map(chart).collect(),
            words,
        }
    }
}

fn look(metric: Metric) -> Look {
    match metric {
        Metric::SteadyP50 => style::of_steady_state(style::of(metric).colour),
        _ if metric.is_latency() => style::of(metric),
        _ => Look::solid(INK),
    }
}

/// Draws `metrics`, which have the same unit, as SVG. `what` begins the title.
///
/// # Errors
/// If no run is ok.
pub(super) fn draw(
    content: PlotInput<'_>,
    what: &str,
    metrics: &[Metric],
) -> anyhow::Result<String> {
    let PlotInput { series, page, .. } = content;
    let groups = Columns::all(series);
    let records = series.iter().flat_map(|one| &one.records);
    let mut metrics = metrics.to_vec();
    metrics.retain(|metric| records.clone().any(|record| metric.of(record).is_some()));
    let metrics = &metrics[..];
    let mut values: Vec<f64> = records
        .flat_map(|record| metrics.iter().filter_map(|metric| metric.of(record)))
        .collect();
    let highest = values.iter().copied().fold(f64::NAN, f64::max);
    ensure!(!highest.is_nan(), nothing_to_draw(series));
    let lowest = axes::lowest(values.iter().copied());
    let (limits, recommended) = limits_and_stars(content, metrics, 1.25 * highest);
    let (y_title, entries) = match metrics {
        [ratio] if ratio.unit().is_empty() => (ratio.axis_title().to_owned(), Vec::new()),
        _ => (
            format!("{} (ms)", Series::latency_name(series)),
            metrics
                .iter()
                .map(|&metric| Entry::new(Symbol::Points(look(metric)), metric.label()))
                .collect(),
        ),
    };
    values.extend(limits.iter().map(|line| line.value));
    let y = if page.has_log_y {
        Axis::logarithmic_from_zero(values)
    } else {
        Axis::linear(values.into_iter().fold(highest, f64::max))
    };
    let y = y.titled(y_title);
    let titles = distinct(groups.iter().map(|columns| columns.title.as_str()));
    let title = format!("{what} against {}", titles.join(" or "));
    let charts: Vec<_> = groups
        .iter()
        .flat_map(|columns| columns.charts.iter().map(move |chart| (columns, chart)))
        .collect();
    let layout = Layout {
        page,
        title: &title,
        subtitle: &[
            "Lower is better. Points are runs.",
            content.failure.unwrap_or_default(),
        ],
        footer: layout::settings(series),
    };
    let total_width = layout::width(page, axes::LEFT + CHART.0);
    let (left, width) = (MARGIN + axes::LEFT, total_width - axes::LEFT);
    let height = layout::height(page, width, CHART.1);
    let legend = Legend::row(
        entries
            .into_iter()
            .chain(Recommended::entry(&recommended, series)),
        total_width,
    );
    let above = if charts.len() > 1 { CHART_TITLE } else { 0 };
    let row_height = above + height + axes::BELOW;
    let total_height = legend.height() + row_height * charts.len() as i32;
    ensure!(
        total_height < 20_000,
        "{} series are too many for one plot",
        series.len()
    );
    let max_points = runs::points_per_group(
        charts
            .iter()
            .map(|(columns, _)| columns.words.len() * metrics.len())
            .sum(),
    );
    let names: Vec<&str> = series.iter().map(|one| one.name.as_str()).collect();
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (total_width, total_height),
        |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            for (row, (columns, (title, runs))) in (0..).zip(charts) {
                let x = Axis::words(columns.words.iter().cloned()).titled(columns.title.as_str());
                let top = top + legend.height() + above + row * row_height;
                layout::chart_title(canvas, (left, top), title);
                let axes = Axes {
                    left,
                    top,
                    width,
                    height,
                    x,
                    y: y.clone(),
                };
                let mut chart = Chart::new(canvas, axes.clear_of((0.0, lowest)));
                limits.iter().for_each(|limit| limit.draw(&mut chart));
                let mut stars = Vec::new();
                for (index, one, first) in (0..columns.words.len())
                    .filter_map(|index| runs.iter().find(|run| run.0 == index))
                {
                    // On the max, a star could seem to miss the limit of the median.
                    let mut lowest = None;
                    for (place, &metric) in (0..).zip(metrics) {
                        let x = *index as f64
                            + SPACING * (f64::from(place) - (metrics.len() - 1) as f64 / 2.0);
                        let point = |record| {
                            Some(RunPoint {
                                at: (x, metric.of(record)?),
                                record,
                            })
                        };
                        let points: Vec<_> = runs
                            .iter()
                            .filter(|run| run.0 == *index)
                            .filter_map(|run| point(run.2))
                            .collect();
                        let style = (look(metric), RADIUS, max_points);
                        runs::draw(&mut chart, style, &points, |record| note(one, record));
                        lowest = lowest.or(runs::medians(&points).pop());
                    }
                    stars.extend(Recommended::at(&recommended, one, one.x(first)).zip(lowest));
                }
                recommended::draw_stars(&mut chart, &stars, &names);
                LimitLine::label_all(&limits, &mut chart);
            }
        },
    ))
}

/// Returns the limits up to `ceiling`, and the stars. If only some limits fit, both are those of one challenge, so
/// that no star seems to miss its limit.
fn limits_and_stars(
    content: PlotInput<'_>,
    metrics: &[Metric],
    ceiling: f64,
) -> (Vec<LimitLine>, Vec<Recommended>) {
    let mut lines = limit_lines(content.limits, metrics);
    let mut stars = content.recommended.to_vec();

    let fitting = lines.iter().filter(|line| line.value <= ceiling).count();
    if (1..lines.len()).contains(&fitting)
        && let Some(chosen) = limits::choose(content.limits, &stars, metrics, ceiling)
    {
        lines = limit_lines(std::slice::from_ref(&chosen), metrics);
        stars = Recommended::within(&stars, &chosen);
    }

    lines.retain(|line| line.value <= ceiling);
    (lines, stars)
}

fn limit_lines(limits: &[Limits], metrics: &[Metric]) -> Vec<LimitLine> {
    metrics
        .iter()
        .flat_map(|&metric| LimitLine::all(limits, metric, look(metric).colour))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_evidence::options::value::ParameterValue;

    use super::super::{latency, messages};
    use super::*;

    #[test]
    fn words_are_on_the_horizontal_axis() {
        let run = |timeout, mode| {
            example(timeout, 1).with(|record| {
                record.run.parameters = vec![("mode".to_owned(), ParameterValue::word(mode))]
            })
        };
        let records = [
            run(50, "lazy"),
            run(50, "eager"),
            run(100, "lazy"),
            run(100, "eager"),
        ];
        let asked = Series::group_on_words(&Parameter::User("mode".to_owned()), &records).unwrap();
        for (series, charts) in [(Series::group(&records[..2]), 1), (asked, 2)] {
            for svg in
                [latency::draw, messages::draw].map(|draw| draw(PlotInput::of(&series)).unwrap())
            {
                assert!(
                    svg.contains(" against mode<") && !svg.contains("fit"),
                    "{svg}"
                );
                assert_eq!(
                    [">eager<", ">lazy<"].map(|word| svg.matches(word).count()),
                    [charts; 2]
                );
            }
        }
        assert!(!applies(&Series::group(&records)));
    }
}
