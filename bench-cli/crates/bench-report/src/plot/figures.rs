//! The plots of one sweep or of several: which ones apply, and what each shows.

use anyhow::{Context as _, ensure};
use bench_analysis::breakdown::Breakdown;
use bench_analysis::conclusions::Curve;
use bench_analysis::{Conclusions, Series};
use bench_data::record::{Metric, Quantile};
use bench_data::spec::Parameter;
use bench_data::spec::names::plain_name;
use bench_evidence::options::usage::UsageError;
use bench_evidence::parallel::{cores, in_parallel};

use super::canvas::without_notes;
use super::fitted::Lines;
use super::levels::Levels;
use super::page::Page;
use super::palette::Palette;
use super::selection::{Selection, figure_series};
use super::trade_off::{Charts, several};
use super::{
    BREAKDOWN, BYTES, DISTRIBUTION, EFFECTS, FRONTIER, HEAT_MAP, LATENCY_FIT, MESSAGES, PLOTS,
    PlotInput, SLOPES, STACKED, TRADE_OFF, axes, heat_map, height, is_about_slopes, latency,
    limits, messages, ranges, slopes, trade_off,
};
use crate::Picture;
use crate::sentences::fitted_lines::has_many_lines;

/// The maximum number of series that get their own plots. If a sweep has more, no such plots are drawn.
const MAX_SEPARATE_PLOTS: usize = 24;

/// How many times as tall as wide a figure may be, unless the user names it.
const MAX_ASPECT: i32 = 3;

/// The plots of a [`Selection`].
#[derive(Clone, Debug)]
pub struct SelectionPlots<'s, 'a> {
    selection: &'s Selection<'a>,
    curves: Vec<Curve<'a>>,
    /// The series of the curves, under the user's names.
    series: Vec<Series<'a>>,
    /// `series` with the runs that followed the grid.
    extended: Vec<Series<'a>>,
}

impl<'s, 'a> SelectionPlots<'s, 'a> {
    pub fn new(selection: &'s Selection<'a>) -> SelectionPlots<'s, 'a> {
        let extended = figure_series(&selection.shown);
        let mut series = Vec::new();
        for (shown, in_figure) in selection.shown.iter().zip(&extended) {
            series.push(Series {
                name: in_figure.name.clone(),
                ..shown.series.clone()
            });
        }
        SelectionPlots {
            selection,
            curves: (selection.shown.iter())
                .map(|shown| shown.curve.clone())
                .collect(),
            series,
            extended,
        }
    }

    /// Draws the overview of several sweeps: their series on the same axes. If they share none, draws the frontier,
    /// which needs none.
    pub fn draw_comparison(&self) -> anyhow::Result<String> {
        let (series, curves, levels) = self.split_levels();
        if !Series::share_axis(&series) || series.iter().all(Series::is_unbatched) {
            return match self.selection.metrics().chosen() {
                Some(_) => self.draw_main(),
                None => self.draw(FRONTIER),
            };
        }

        self.ensure_ranges_suit(TRADE_OFF)?;
        height::fitted(self.selection.page, |page| {
            let content = PlotInput {
                series: &series,
                ..self.content_of_trade_off(page)
            };
            several::render(
                content,
                self.lines(&curves, &levels),
                Charts::All,
                trade_off::WIDE,
            )
        })
    }

    /// Draws what `-o` writes by default: the latencies, unless the user has chosen messages or a table has only those.
    pub fn draw_main(&self) -> anyhow::Result<String> {
        let metrics = self.selection.metrics();
        let wants_cost = metrics.chosen().is_some() && !metrics.costs().is_empty();
        let name = match wants_cost {
            true if self.applies(TRADE_OFF) => TRADE_OFF,
            _ if self.applies(LATENCY_FIT) => LATENCY_FIT,
            _ => MESSAGES,
        };
        self.ensure_ranges_suit(name)?;
        height::fitted(self.selection.page, |page| {
            self.draw_content(name, self.content_of_fits(page))
        })
    }

    /// Draws the plot with this name as SVG.
    pub fn draw(&self, name: &str) -> anyhow::Result<String> {
        ensure!(
            self.has_chosen_metrics(name),
            UsageError::new(format!(
                "the plot {name} cannot show the metrics of --y; leave out --y or --plot"
            ))
        );
        self.ensure_ranges_suit(name)?;
        height::fitted(self.selection.page, |page| match name {
            LATENCY_FIT => self.draw_content(name, self.content_of_fits(page)),
            TRADE_OFF => self.draw_content(name, self.content_of_trade_off(page)),
            _ => self.draw_content(name, self.content(page)),
        })
    }

    fn ensure_ranges_suit(&self, name: &str) -> Result<(), UsageError> {
        ranges::ensure_suitable(name, self.selection.page, &self.extended)
    }

    fn draw_content(&self, name: &str, whole: PlotInput<'_>) -> anyhow::Result<String> {
        let on_words = &self.selection.on_words;
        let (_, _, draw) = PLOTS
            .iter()
            .find(|plot| plot.0 == name)
            .with_context(|| format!("there is no plot {name}"))?;
        let with_unmodified_code = [&self.extended[..], &self.selection.as_written].concat();
        let content = match on_words {
            // Alternatives are side by side anyway, with their stars.
            Some(series)
                if [LATENCY_FIT, MESSAGES, BYTES].contains(&name)
                    && !Series::are_alternatives(&self.series) =>
            {
                PlotInput {
                    series,
                    recommended: &[],
                    ..whole
                }
            }
            _ if [MESSAGES, FRONTIER].contains(&name) => PlotInput {
                series: &with_unmodified_code,
                ..whole
            },
            _ if [BYTES, DISTRIBUTION, HEAT_MAP].contains(&name) => PlotInput {
                series: &self.extended,
                ..whole
            },
            _ => whole,
        };
        match name {
            LATENCY_FIT if on_words.is_none() => {
                let (series, curves, levels) = self.split_levels();
                latency::render(
                    PlotInput {
                        series: &series,
                        ..content
                    },
                    self.lines(&curves, &levels),
                )
            }
            LATENCY_FIT => latency::render(content, self.lines(&self.curves, &Levels::default())),
            TRADE_OFF if on_words.is_none() => self.draw_trade_off(whole, trade_off::WIDE),
            HEAT_MAP => heat_map::render(content, &self.curves),
            SLOPES => self.draw_slopes(whole, trade_off::WIDE),
            _ => draw(content),
        }
    }

    /// Separates the series that have an axis, and their curves, from those that are drawn as levels.
    fn split_levels(&self) -> (Vec<Series<'a>>, Vec<Curve<'a>>, Levels<'a>) {
        let (levels, _) = Levels::split(&[&self.series[..], &self.selection.as_written].concat());
        let with_curves = self.series.iter().cloned().zip(self.curves.iter().cloned());
        let (series, curves) = with_curves
            .filter(|(series, _)| !levels.contains(series))
            .unzip();
        (series, curves, levels)
    }

    fn draw_trade_off(&self, whole: PlotInput<'_>, screen_width: i32) -> anyhow::Result<String> {
        let (series, curves, levels) = self.split_levels();
        let content = PlotInput {
            series: &series,
            ..whole
        };
        trade_off::render(content, self.lines(&curves, &levels), screen_width)
    }

    fn draw_slopes(&self, whole: PlotInput<'_>, screen_width: i32) -> anyhow::Result<String> {
        let (series, curves, _) = self.split_levels();
        let content = PlotInput {
            series: &series,
            ..whole
        };
        slopes::render(content, &curves, screen_width)
    }

    /// Draws the main plot of `sweep` as its report shows it on a phone, if that plot is a wide one.
    pub fn draw_for_phone(&self, sweep: &Conclusions<'_>) -> Option<Picture> {
        let page = self.selection.page;
        let svg = if is_about_slopes(sweep) {
            self.draw_slopes(self.content(page), trade_off::NARROW)
        } else {
            self.draw_trade_off(self.content_of_trade_off(page), trade_off::NARROW)
        };
        let svg = svg.ok().filter(|svg| !self.is_too_tall(svg))?;
        Some(Picture {
            name: STACKED.to_owned(),
            caption: String::new(),
            svg: without_notes(&svg).into_owned(),
        })
    }

    /// Returns whether a figure is of no use to someone who has not asked for it, nor for its size.
    fn is_too_tall(&self, svg: &str) -> bool {
        let page = self.selection.page;
        page.width().is_none()
            && page.height.is_none()
            && height::layout_size(svg).is_some_and(|(width, height)| height > MAX_ASPECT * width)
    }

    /// Draws each plot that applies, and is not too tall. One that fails is left out, and passed to `on_error`.
    pub fn draw_all(&self, mut on_error: impl FnMut(&str, anyhow::Error)) -> Vec<Picture> {
        let mut pictures = Vec::new();
        in_parallel(
            cores().get(),
            PLOTS.iter().filter(|(name, ..)| {
                self.applies(name) && ranges::are_about(name, self.selection.page)
            }),
            |&(name, caption, _)| (name, caption, self.draw(name)),
            |(name, caption, svg)| {
                match svg {
                    Ok(svg) if self.is_too_tall(&svg) => {}
                    Ok(svg) => pictures.push(Picture {
                        name: name.to_owned(),
                        caption: caption.to_owned(),
                        svg,
                    }),
                    Err(error) => on_error(name, error),
                }
                true
            },
        );
        pictures
    }

    /// Draws the latency of each of several series by itself, because a slow series squashes the others on a shared
    /// axis.
    pub fn draw_separately(&self) -> anyhow::Result<Vec<Picture>> {
        let mut pictures: Vec<Picture> = Vec::new();
        if !(2..=MAX_SEPARATE_PLOTS).contains(&self.series.len()) {
            return Ok(pictures);
        }
        for (series, curve) in self.series.chunks(1).zip(self.curves.chunks(1)) {
            if curve[0]
                .rows()
                .iter()
                .filter(|row| row.is_listed && row.point.latencies.iter().any(Option::is_some))
                .count()
                < 2
            {
                continue;
            }
            // Shorten each part separately: truncating the whole name could make two names equal.
            let parts: Vec<String> = series[0]
                .name
                .split(", ")
                .map(|part| plain_name(&part.replace(' ', "")))
                .collect();
            let mut name = format!("{LATENCY_FIT}-{}", parts.join("-"));
            if pictures.iter().any(|other| other.name == name) {
                name += &format!("-{}", pictures.len());
            }
            let caption = format!(
                "Latency against {}: {} alone",
                axes::parameter_name(&series[0].axis),
                series[0].name
            );
            pictures.push(Picture {
                name,
                caption,
                svg: latency::render(
                    PlotInput {
                        series,
                        ..self.content_of_fits(self.selection.page)
                    },
                    Lines {
                        curves: curve,
                        levels: &Levels::default(),
                        palette: &Palette::default(),
                    },
                )?,
            });
        }
        Ok(pictures)
    }

    fn lines<'l>(&'l self, curves: &'l [Curve<'l>], levels: &'l Levels<'l>) -> Lines<'l> {
        Lines {
            curves,
            levels,
            palette: &self.selection.palette,
        }
    }

    fn content(&self, page: Page) -> PlotInput<'_> {
        PlotInput {
            series: &self.series,
            limits: &self.selection.limits,
            recommended: &self.selection.recommended,
            palette: &self.selection.palette,
            further: &self.selection.further,
            failure: self.selection.failure.as_deref(),
            page,
        }
    }

    /// Like [`SelectionPlots::content`], without the limits that apply by default. The fit is a figure in its own right.
    fn content_of_fits(&self, page: Page) -> PlotInput<'_> {
        if self.selection.are_limits_named {
            return self.content(page);
        }
        PlotInput {
            limits: &[],
            recommended: &[],
            ..self.content(page)
        }
    }

    /// The trade-off of one sweep illustrates its table, which has the default limits. That of several has no such table.
    fn content_of_trade_off(&self, page: Page) -> PlotInput<'_> {
        if self.selection.is_combined || self.selection.are_limits_named {
            return self.content_of_fits(page);
        }
        let content = self.content(page);
        PlotInput {
            limits: limits::prefer_3e(content.limits, content.recommended),
            ..content
        }
    }

    /// Returns whether the plot shows some of the metrics of `--y`, and no others.
    fn has_chosen_metrics(&self, name: &str) -> bool {
        let metrics = self.selection.metrics();
        match name {
            LATENCY_FIT | SLOPES => metrics.has_latency(),
            MESSAGES => metrics.has_messages(),
            BYTES => metrics.allows(Metric::BytesPerOp),
            TRADE_OFF => true,
            FRONTIER => metrics
                .costs()
                .iter()
                .all(|cost| *cost == Metric::MsgsPerOp),
            _ => metrics.chosen().is_none(),
        }
    }

    fn applies(&self, name: &str) -> bool {
        let runs = || {
            self.series
                .iter()
                .flat_map(|series| &series.records)
                .map(|record| &record.run)
        };
        let records = || self.series.iter().flat_map(|series| &series.records);
        let is_imported = runs().all(|run| !run.has_settings());
        let lacks = |quantile| self.series.iter().all(|series| series.lacks(quantile));
        let lacks_messages = is_imported && records().all(|record| record.msgs_per_op().is_none());
        // Of imported runs, only a stored history has every latency.
        let is_measured_here = records().any(|record| !record.measured.bench_version.is_empty());
        match name {
            _ if !self.has_chosen_metrics(name) => false,
            LATENCY_FIT => !Quantile::ALL.into_iter().all(lacks),
            MESSAGES => !lacks_messages,
            TRADE_OFF => {
                self.selection.on_words.is_none()
                    && trade_off::applies(&Levels::split(&self.series).1)
            }
            SLOPES => has_many_lines(&self.curves) && Series::share_axis(&self.series),
            BYTES => messages::has_bytes(&self.series),
            FRONTIER => !(lacks_messages || lacks(Quantile::P50) && lacks(Quantile::Max)),
            DISTRIBUTION if is_imported || !is_measured_here => {
                records().any(|record| record.stable_distribution().is_some())
            }
            EFFECTS => Parameter::varying(runs()).len() > 1,
            DISTRIBUTION => runs().any(|run| run.settings.workload.has_stable_latencies()),
            BREAKDOWN => self
                .series
                .iter()
                .any(|series| !Breakdown::all(series).is_empty()),
            HEAT_MAP => {
                heat_map::has_heat_map(&self.series) && heat_map::has_heat_map(&self.extended)
            }
            _ => true,
        }
    }
}
