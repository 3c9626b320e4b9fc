//! Plots of a sweep, drawn from its runs alone.
//!
//! [`latency`], [`messages`], [`frontier`], [`distribution`] and [`effects`] are the plots of a sweep,
//! [`overlay`] is that of several. All of them have the same parts:
//!
//! | module | part |
//! |---|---|
//! | [`layout`] | title, subtitle and footer |
//! | [`legend`] | which symbol means what |
//! | [`axes`] | axes, their grid, labels and titles |
//! | [`labels`] | finds room for labels next to points |
//! | [`multiples`] | many series in several panels |
//! | [`runs`] | runs as points, with a note on each |
//! | [`recommended`] | the configurations that a sweep recommends, as stars |
//! | [`style`] | colours and markers |
//! | [`canvas`] | the SVG: text, markers, lines and areas |
//! | [`page`] | a screen, or a column of a paper |
//! | [`mod@file`] | writes an SVG, PNG or PDF |
//!
//! [`store`] draws the plots of a run.
//!
//! Nothing here depends on the machine: the font is part of the program, so the same runs give the same bytes
//! everywhere.

pub mod axes;
mod backend;
pub mod canvas;
mod chart;
pub mod distribution;
pub mod effects;
mod file;
mod frontier;
mod labels;
pub mod latency;
pub mod layout;
pub mod legend;
mod messages;
mod multiples;
pub mod overlay;
pub mod page;
mod recommended;
mod runs;
mod shapes;
pub mod store;
pub mod style;

pub use self::file::{check_output, write};
use self::page::Page;
pub use self::recommended::Recommended;
use crate::analysis::Series;
use crate::spec::Limits;

/// What a plot is drawn of.
#[derive(Clone, Copy, Debug)]
pub struct Content<'a> {
    /// The runs.
    pub series: &'a [Series<'a>],
    /// What they should stay below.
    pub limits: &'a [Limits],
    /// The configurations to mark.
    pub recommended: &'a [Recommended],
    /// What the plot is drawn for.
    pub page: Page,
}

impl<'a> Content<'a> {
    /// Runs on a screen, with nothing to stay below and nothing recommended.
    pub const fn of(series: &'a [Series<'a>]) -> Content<'a> {
        Content { series, limits: &[], recommended: &[], page: Page::SCREEN }
    }
}

/// A plot: its file name without the extension, what it shows, and the function that draws it.
pub type PlotKind = (&'static str, &'static str, fn(Content<'_>) -> anyhow::Result<String>);

/// The name of the plot of effects, which needs two parameters.
pub const EFFECTS: &str = "effects";

/// The name of the plot that needs stable latencies.
pub const DISTRIBUTION: &str = "latency-distribution";

/// Every plot of a sweep.
pub const PICTURES: [PlotKind; 5] = [
    ("latency-fit", "Latency with fitted lines", latency::draw),
    ("msgs-per-op", "Messages per operation", messages::draw),
    ("frontier", "Messages per operation against latency", frontier::draw),
    (DISTRIBUTION, "The distribution of stable latencies", distribution::draw),
    (EFFECTS, "Effects of each parameter on messages and latency", effects::draw),
];
