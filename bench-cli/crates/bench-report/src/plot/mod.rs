//! Plots of a sweep, drawn by plotters from the recorded runs.
//!
//! [`trade_off`], [`latency`], [`breakdown`], [`messages`], [`frontier`], [`distribution`], [`effects`], [`heat_map`] and [`slopes`] plot one sweep
//! or several, [`versions`] shows what each edit gave, and [`store`] plots a single run. They are built from these parts:
//!
//! | module | part |
//! |---|---|
//! | [`selection`], [`metrics`] | the series, names, metrics and limits that the user has chosen |
//! | [`figures`] | which plots apply to that selection, and what each shows |
//! | [`layout`] | title, subtitle and footer, and the labels that have no room in their charts |
//! | [`legend`] | the legend |
//! | [`fitted`] | the chart of latencies with fitted lines, and its equations |
//! | [`key`] | the symbols in the legend of that chart |
//! | [`chart`] | one chart: lines, bands, markers, tooltips and labels in data coordinates |
//! | [`axes`] | plotters coordinates, grid, tick labels and axis titles |
//! | [`clipping`], [`ranges`] | the ranges that the user has chosen for the axes, and the plots that take them |
//! | [`shapes`] | lines, areas and markers as plotters elements |
//! | [`labels`] | label placement without overlaps |
//! | [`overlaps`] | asserts in tests that no label covers another, a run or a curve |
//! | [`side_by_side`] | replaces [`latency`] and [`messages`] if the horizontal axis has words |
//! | [`multiples`] | splits many series into panels |
//! | [`runs`] | runs as points with tooltips |
//! | [`recommended`] | recommended configurations as stars |
//! | [`limits`] | limits as labelled lines |
//! | [`levels`] | designs without a timeout as labelled lines |
//! | [`rename`] | the user's names for series |
//! | [`short_names`] | names for the series of several sweeps |
//! | [`palette`] | keeps the look of a series while others are hidden |
//! | [`style`] | colours, markers and fonts |
//! | [`canvas`] | the SVG document, in pixels |
//! | [`backend`] | the plotters backend that writes SVG elements |
//! | [`page`], `height` | the output size: a screen, or a column of a paper |
//! | [`mod@file`] | writes an SVG, PNG or PDF |
//!
//! To add a plot, call `Layout::draw_runs`, create a [`chart::Chart`] for each panel, and list the plot in
//! [`PLOTS`]. [`chart::Chart::draw`] accepts any plotters element. [`breakdown`] is a short example.
//!
//! The font is bundled, so the same runs give the same bytes on every machine.

pub(crate) mod axes;
mod backend;
mod breakdown;
pub(crate) mod canvas;
mod chart;
pub mod clipping;
pub(crate) mod distribution;
pub(crate) mod effects;
mod figures;
mod file;
mod fitted;
mod frontier;
#[cfg(test)]
mod further_tests;
mod heat_map;
pub mod height;
mod key;
mod labels;
pub(crate) mod latency;
pub(crate) mod layout;
pub(crate) mod legend;
mod levels;
mod limits;
mod messages;
pub(crate) mod metrics;
mod multiples;
mod overlaps;
pub mod page;
mod palette;
mod ranges;
mod recommended;
pub mod rename;
mod runs;
pub(crate) mod selection;
mod shapes;
mod short_names;
mod side_by_side;
mod slopes;
pub mod store;
pub(crate) mod style;
pub(crate) mod trade_off;
pub mod versions;

use bench_analysis::{Conclusions, Series};
use bench_data::spec::{FitRange, Limits};

pub use self::figures::SelectionPlots;
pub use self::file::{check_output, font_warning, is_written, write};
pub use self::metrics::MetricSelection;
use self::page::Page;
use self::palette::Palette;
pub(crate) use self::recommended::Recommended;
use self::selection::has_named_limits;
pub use self::selection::{Choices, Selection};
use crate::Picture;
use crate::further::FurtherParameters;
pub use crate::further::SlopeAxis;
use crate::sentences::fitted_lines::{has_many_lines, has_skipped_lines};

/// The input of a plot.
#[derive(Clone, Copy, Debug)]
pub struct PlotInput<'a> {
    /// The runs, grouped into series.
    pub(crate) series: &'a [Series<'a>],
    /// The limits on messages and latency to show.
    pub(crate) limits: &'a [Limits],
    /// The configurations to mark.
    pub(crate) recommended: &'a [Recommended],
    /// The output size.
    pub(crate) page: Page,
    /// The looks that the series have in their whole sweep.
    palette: &'a Palette,
    /// What tells the series apart.
    further: &'a FurtherParameters,
    /// Says that the node is not correct, which the runs that are drawn may not show.
    failure: Option<&'a str>,
}

impl<'a> PlotInput<'a> {
    /// Creates content for a screen, without limits or recommendations.
    #[cfg(test)]
    pub(crate) fn of(series: &'a [Series<'a>]) -> PlotInput<'a> {
        use std::sync::LazyLock;

        static NO_PALETTE: LazyLock<Palette> = LazyLock::new(Palette::default);
        static NO_PARAMETERS: LazyLock<FurtherParameters> =
            LazyLock::new(FurtherParameters::default);
        PlotInput {
            series,
            limits: &[],
            recommended: &[],
            page: Page::SCREEN,
            palette: &NO_PALETTE,
            further: &NO_PARAMETERS,
            failure: None,
        }
    }

    /// Concludes from the series alone, for callers that have no sweep.
    fn conclusions(self) -> Conclusions<'a> {
        Conclusions::from_series(self.series.to_vec(), FitRange::ALL, self.limits)
    }
}

/// A plot's file name without the extension, its caption, and the function that draws it.
pub type PlotKind = (
    &'static str,
    &'static str,
    fn(PlotInput<'_>) -> anyhow::Result<String>,
);

/// The file name of the plot with the fitted lines. A plot of only one series has `-SERIES` appended.
pub const LATENCY_FIT: &str = "latency-fit";

/// The file name of the plot with latency and messages side by side.
pub(crate) const TRADE_OFF: &str = "trade-off";

/// The file name of the plot of slopes and intercepts against a further parameter.
pub const SLOPES: &str = "slopes";

/// The name of [`TRADE_OFF`] or [`SLOPES`] with its charts stacked. Only the report has it, for narrow screens.
pub(crate) const STACKED: &str = "stacked";

/// The file name of the plot of messages.
pub(crate) const MESSAGES: &str = "msgs-per-op";

const BYTES: &str = "bytes-per-op";

pub(crate) const FRONTIER: &str = "frontier";

/// The file name of the plot of waiting and network time, which needs the routes in `routes.csv`.
pub(crate) const BREAKDOWN: &str = "latency-breakdown";

/// The file name of the effects plot, which needs two varying parameters.
pub(crate) const EFFECTS: &str = "effects";

/// The file name of the distribution plot, which needs the stable latencies in `latencies.csv`.
pub(crate) const DISTRIBUTION: &str = "latency-distribution";

/// The file name of the heat map.
pub(crate) const HEAT_MAP: &str = "heat-map";

/// Every plot of a sweep. New plots are added at the end.
pub const PLOTS: &[PlotKind] = &[
    (LATENCY_FIT, "Latency with fitted lines", latency::draw),
    (MESSAGES, "Messages per operation", messages::draw),
    (
        FRONTIER,
        "Messages per operation against latency",
        frontier::draw,
    ),
    (
        DISTRIBUTION,
        "The distribution of stable latencies",
        distribution::draw,
    ),
    (
        EFFECTS,
        "Effects of each parameter on messages and latency",
        effects::draw,
    ),
    (
        HEAT_MAP,
        "Messages and latency of each configuration, and where the limits are met",
        heat_map::draw,
    ),
    (
        BREAKDOWN,
        "Where the median value spends its time",
        breakdown::draw,
    ),
    (
        BYTES,
        "Bytes between nodes per operation",
        messages::draw_bytes,
    ),
    (
        TRADE_OFF,
        "Latency with fitted lines, beside the messages",
        trade_off::draw,
    ),
    (
        SLOPES,
        "Slopes and intercepts of the fitted lines",
        slopes::draw,
    ),
];

/// Chooses the plot that says most about a sweep. The names of `pictures` may be prefixed with that of the CSV.
pub fn main_picture<'p>(
    pictures: &'p [Picture],
    conclusions: &Conclusions<'_>,
) -> Option<&'p Picture> {
    let names: &[&str] = if has_skipped_lines(conclusions) {
        &[FRONTIER]
    } else if is_about_slopes(conclusions) {
        &[SLOPES, TRADE_OFF]
    } else {
        &[TRADE_OFF, LATENCY_FIT, MESSAGES]
    };
    names
        .iter()
        .find_map(|name| pictures.iter().find(|picture| picture.name.ends_with(name)))
}

/// Returns whether a sweep has so many lines that their slopes say more than its rows, and nobody has asked for limits.
pub fn is_about_slopes(conclusions: &Conclusions<'_>) -> bool {
    has_many_lines(conclusions.with_lines().curves()) && !has_named_limits(conclusions)
}
