//! The plots of one sweep or of several: which ones apply, and what each shows.

use anyhow::Context as _;
use bench_runner::options::usage::UsageError;
use bench_runner::parallel::{cores, in_parallel};
use bench_sweep::analysis::breakdown::Breakdown;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::conclusions::combined::Combined;
use bench_sweep::analysis::{Conclusions, Series};
use bench_sweep::record::Quantile;
use bench_sweep::spec::names::plain_name;
use bench_sweep::spec::{Limits, Parameter};

use super::canvas::without_notes;
use super::levels::Levels;
use super::page::Page;
use super::rename::{self, Rename};
use super::{
    BREAKDOWN, BYTES, Content, DISTRIBUTION, EFFECTS, FRONTIER, HEAT_MAP, LATENCY_FIT, MESSAGES,
    PLOTS, Recommended, STACKED_TRADE_OFF, TRADE_OFF, axes, heat_map, latency, messages, trade_off,
};
use crate::Picture;

/// The maximum number of series that get their own plots. If a sweep has more, no such plots are drawn.
const MAX_SEPARATE_PLOTS: usize = 24;

/// A sweep's conclusions, prepared for a page.
#[derive(Clone, Debug)]
pub struct Figures<'c, 'a> {
    limits: &'c [Limits],
    curves: Vec<Curve<'a>>,
    /// The series of the curves, under the user's names.
    series: Vec<Series<'a>>,
    on_words: Option<Vec<Series<'a>>>,
    /// `series` with the runs that followed the grid.
    extended: Vec<Series<'a>>,
    /// The node as it is written, if `series` are its forecast.
    as_written: Vec<Series<'a>>,
    recommended: Vec<Recommended>,
    page: Page,
}

impl<'c, 'a> Figures<'c, 'a> {
    /// Prepares a sweep, or its forecast if only that has lines.
    ///
    /// # Errors
    /// If a rename has no effect, or two series would get the same name.
    pub fn new(
        sweep: &'c Conclusions<'a>,
        page: Page,
        renames: &[Rename],
    ) -> Result<Figures<'c, 'a>, UsageError> {
        let conclusions = sweep.with_lines();
        let mut series = conclusions.series().to_vec();
        let mut on_words = conclusions.on_words().map(<[_]>::to_vec);
        if !std::ptr::eq(conclusions, sweep) {
            series.extend_from_slice(sweep.series());
        }
        rename::apply(renames, &mut series)?;
        let as_written = series.split_off(conclusions.series().len());
        if let Some(series) = on_words.as_mut() {
            // A rename of one of the words has no effect here, and is valid all the same.
            renames
                .chunks(1)
                .for_each(|rename| drop(rename::apply(rename, series)));
        }
        mark_forecasts(&mut series);
        let curves = conclusions.curves().to_vec();
        let extended = extend(&series, &curves);
        let recommended = Recommended::from_conclusions(conclusions, &extended);
        Ok(Figures {
            limits: conclusions.limits(),
            curves,
            series,
            extended,
            as_written,
            on_words,
            recommended,
            page,
        })
    }

    /// Prepares several sweeps, whose series are named as by [`rename::as_designs`].
    ///
    /// # Errors
    /// As [`Figures::new`].
    pub fn from_combined(
        combined: &'c Combined<'a>,
        page: Page,
        renames: &[Rename],
    ) -> Result<Figures<'c, 'a>, UsageError> {
        let named = |sweeps: &[(String, Vec<Series<'a>>)], renames: &[Rename]| {
            let names = rename::as_designs(renames, sweeps)?;
            let all = sweeps.iter().flat_map(|(_, series)| series).zip(names);
            Ok::<Vec<_>, UsageError>(
                all.map(|(one, name)| Series {
                    name,
                    ..one.clone()
                })
                .collect(),
            )
        };
        let mut series = named(combined.sweeps(), renames)?;
        mark_forecasts(&mut series);
        let on_words = combined.on_words().map(|sweeps| {
            // A rename of one of the words has no effect here, and is valid all the same.
            let applies = |one: &&Rename| named(sweeps, std::slice::from_ref(*one)).is_ok();
            named(
                sweeps,
                &renames.iter().filter(applies).cloned().collect::<Vec<_>>(),
            )
        });
        let sweeps = combined
            .conclusions()
            .iter()
            .map(|(_, conclusions)| conclusions);
        let curves: Vec<Curve<'a>> = sweeps
            .clone()
            .flat_map(Conclusions::curves)
            .cloned()
            .collect();
        let extended = extend(&series, &curves);
        let mut recommended: Vec<Recommended> = sweeps
            .flat_map(|conclusions| Recommended::from_conclusions(conclusions, &extended))
            .collect();
        // The stars are the rows of the table of designs.
        recommended.retain(|star| !star.is_unclear);
        Ok(Figures {
            limits: combined.limits(),
            curves,
            extended,
            series,
            as_written: Vec::new(),
            on_words: on_words.transpose()?,
            recommended,
            page,
        })
    }

    /// Draws the overview of the sweeps from which these figures were prepared: their series on the same axes. If
    /// they share none, draws the frontier, which needs none.
    pub fn draw_comparison(&self) -> anyhow::Result<String> {
        let (series, curves, levels) = self.split_levels();
        if !Series::share_axis(&series) || series.iter().all(Series::is_unbatched) {
            return self.draw(FRONTIER);
        }

        let content = Content {
            series: &series,
            ..self.content()
        };
        trade_off::several::render(content, &curves, &levels, trade_off::WIDE)
    }

    /// Draws the plot with this name as SVG.
    pub fn draw(&self, name: &str) -> anyhow::Result<String> {
        let (_, _, draw) = PLOTS
            .iter()
            .find(|plot| plot.0 == name)
            .with_context(|| format!("there is no plot {name}"))?;
        let with_written = [&self.extended[..], &self.as_written].concat();
        let content = match &self.on_words {
            // Alternatives are side by side anyway, with their stars.
            Some(series)
                if [LATENCY_FIT, MESSAGES, BYTES].contains(&name)
                    && !Series::are_alternatives(&self.series) =>
            {
                Content {
                    series,
                    recommended: &[],
                    ..self.content()
                }
            }
            _ if [MESSAGES, FRONTIER].contains(&name) => Content {
                series: &with_written,
                ..self.content()
            },
            _ if [BYTES, DISTRIBUTION, HEAT_MAP].contains(&name) => Content {
                series: &self.extended,
                ..self.content()
            },
            _ => self.content(),
        };
        match name {
            LATENCY_FIT if self.on_words.is_none() => {
                let (series, curves, levels) = self.split_levels();
                latency::render(
                    Content {
                        series: &series,
                        ..content
                    },
                    &curves,
                    &levels,
                )
            }
            LATENCY_FIT => latency::render(content, &self.curves, &Levels::default()),
            TRADE_OFF if self.on_words.is_none() => self.draw_trade_off(trade_off::WIDE),
            HEAT_MAP => heat_map::render(content, &self.curves),
            _ => draw(content),
        }
    }

    /// Separates the series that have an axis, and their curves, from those that are drawn as levels.
    fn split_levels(&self) -> (Vec<Series<'a>>, Vec<Curve<'a>>, Levels<'a>) {
        let (levels, _) = Levels::split(&[&self.series[..], &self.as_written].concat());
        let with_curves = self.series.iter().cloned().zip(self.curves.iter().cloned());
        let (series, curves) = with_curves
            .filter(|(series, _)| !levels.contains(series))
            .unzip();
        (series, curves, levels)
    }

    fn draw_trade_off(&self, screen_width: i32) -> anyhow::Result<String> {
        let (series, curves, levels) = self.split_levels();
        let content = Content {
            series: &series,
            ..self.content()
        };
        trade_off::render(content, &curves, &levels, screen_width)
    }

    /// Draws the trade-off as a report shows it on a phone, if that plot applies.
    pub fn draw_for_phone(&self) -> Option<Picture> {
        let svg = self.draw_trade_off(trade_off::NARROW).ok()?;
        Some(Picture {
            name: STACKED_TRADE_OFF.to_owned(),
            caption: String::new(),
            svg: without_notes(&svg).into_owned(),
        })
    }

    /// Returns the name of the plot that `-o` writes by default: that of the latencies, unless a table has none.
    pub fn main_plot(&self) -> &'static str {
        if self.applies(LATENCY_FIT) {
            LATENCY_FIT
        } else {
            MESSAGES
        }
    }

    /// Draws each plot that applies. One that fails is left out, and passed to `on_error`.
    pub fn draw_all(&self, mut on_error: impl FnMut(&str, anyhow::Error)) -> Vec<Picture> {
        let mut pictures = Vec::new();
        in_parallel(
            cores().get(),
            PLOTS.iter().filter(|(name, ..)| self.applies(name)),
            |&(name, caption, _)| (name, caption, self.draw(name)),
            |(name, caption, svg)| {
                match svg {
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
                    Content {
                        series,
                        ..self.content()
                    },
                    curve,
                    &Levels::default(),
                )?,
            });
        }
        Ok(pictures)
    }

    fn content(&self) -> Content<'_> {
        if !self.page.has_limits {
            return Content {
                page: self.page,
                ..Content::of(&self.series)
            };
        }
        Content {
            series: &self.series,
            limits: self.limits,
            recommended: &self.recommended,
            page: self.page,
        }
    }

    fn applies(&self, name: &str) -> bool {
        let runs = || {
            self.series
                .iter()
                .flat_map(|one| &one.records)
                .map(|record| &record.run)
        };
        let records = || self.series.iter().flat_map(|one| &one.records);
        let is_imported = runs().all(|run| !run.has_settings());
        let lacks = |quantile| self.series.iter().all(|one| one.lacks(quantile));
        let lacks_messages = is_imported && records().all(|record| record.msgs_per_op().is_none());
        match name {
            LATENCY_FIT => !Quantile::ALL.into_iter().all(lacks),
            MESSAGES => !lacks_messages,
            TRADE_OFF => {
                self.on_words.is_none() && trade_off::applies(&Levels::split(&self.series).1)
            }
            BYTES => messages::has_bytes(&self.series),
            FRONTIER => !(lacks_messages || lacks(Quantile::P50) && lacks(Quantile::Max)),
            DISTRIBUTION if is_imported => {
                records().any(|record| record.stable_distribution().is_some())
            }
            EFFECTS => Parameter::varying(runs()).len() > 1,
            DISTRIBUTION => runs().any(|run| run.settings.workload.has_stable_latencies()),
            BREAKDOWN => self
                .series
                .iter()
                .any(|one| !Breakdown::all(one).is_empty()),
            HEAT_MAP => {
                heat_map::has_heat_map(&self.series) && heat_map::has_heat_map(&self.extended)
            }
            _ => true,
        }
    }
}

/// In a post, the picture of a forecast must not say that the node itself batches.
fn mark_forecasts(series: &mut [Series<'_>]) {
    series
        .iter_mut()
        .filter(|one| one.is_forecast())
        .for_each(|one| one.name.push_str(" (forecast)"));
}

/// Adds to each of `series` the runs that followed the grid of its curve.
fn extend<'a>(series: &[Series<'a>], curves: &[Curve<'a>]) -> Vec<Series<'a>> {
    series
        .iter()
        .zip(curves)
        .map(|(series, curve)| series.with_runs(curve.further()))
        .collect()
}
