//! Reports and plots of a sweep.
//!
//! This crate is internal to bench-cli; depend on `bench-cli` or `bench-test` instead. Its present public items
//! keep working. New items are private or `#[doc(hidden)]`, and may change in any release.
//!
//! A sweep's [`Conclusions`] go in and text comes out. This crate only formats: clippy forbids it to group runs,
//! assess limits or fit lines. Only [`plot`] reads or writes files.
//!
//! | module | output |
//! |---|---|
//! | [`summary`] | the tables of a sweep, shared by the terminal, HTML and Markdown |
//! | [`brief`] | the short summary that fits one terminal screen |
//! | [`headlines`] | its fitted lines, with which `report.html` begins too |
//! | [`answer`] | the value to use, or what must change |
//! | [`advice`] | which configurations meet the limits, and what to measure next |
//! | [`failures`] | failed runs grouped by reason, and how many are ok |
//! | [`plot`] | plots as SVG, PNG and PDF |
//! | [`page`] | `report.html`, with its [`first_screen`], plots from [`figure`], the table from [`runs`] and paths from [`location`] |
//! | [`markdown`] | `summary.md` |
//! | [`data`] | `sweep.json`, `summary.csv` and `fits.csv` |
//! | [`benchmark`] | `benchmark.json`, for trends over commits |
//! | [`equation`] | a fitted line in words |
//! | [`index`] | the index pages of `bench-cli serve` |
//! | [`comparison`] | the differences between sweeps |
//! | [`ranking`] | the best configuration of each of several sweeps |
//! | [`confirm`] | recommended configurations next to fresh runs of them |
//! | [`parity`] | an engine's metrics next to those of recorded runs |

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod advice;
#[doc(hidden)]
pub mod answer;
#[doc(hidden)]
pub mod benchmark;
pub mod brief;
#[doc(hidden)]
pub mod bytes;
mod columns;
pub mod comparison;
mod compat;
pub mod confirm;
pub mod data;
mod equation;
#[doc(hidden)]
pub mod failures;
mod figure;
mod first_screen;
mod headlines;
pub mod index;
mod location;
pub mod markdown;
pub mod overview;
pub mod page;
pub mod parity;
pub mod plot;
#[doc(hidden)]
pub mod ranking;
mod runs;
#[doc(hidden)]
pub mod slopes;
pub mod summary;

use bench_sweep::analysis::{Conclusions, FitRange, View, conclude};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Limits, Parameter, SweepSpec};

/// The runs of a sweep, and the options for reporting on them.
#[derive(Clone, Copy, Debug)]
pub struct Sweep<'a> {
    pub records: &'a [RunRecord],
    /// The contents of `sweep.toml`, or `None` if the sweep's folder has no such file.
    pub spec: Option<&'a SweepSpec>,
    /// The parameter on the x axis of tables and plots. `None` selects the default.
    pub axis: Option<&'a Parameter>,
    /// The limits, such as those of challenge 3d, for which to recommend configurations.
    pub limits: &'a [Limits],
}

impl<'a> Sweep<'a> {
    /// Draws the conclusions, with lines through the runs within `fit_range`.
    #[doc(hidden)]
    pub fn conclude(self, fit_range: FitRange) -> Conclusions<'a> {
        conclude(self.records, View { axis: self.axis, fit_range, limits: self.limits })
    }
}

/// Everything that `report.html` shows.
#[derive(Clone, Copy, Debug)]
pub struct SweepReport<'a> {
    /// The name of the sweep's folder, for the page title.
    pub title: &'a str,
    /// The absolute path of the sweep's folder. The page shows only relative paths, since it may be shared.
    pub folder: &'a str,
    /// The file name of the sweep's CSV, which is next to the page.
    pub csv: &'a str,
    pub sweep: Sweep<'a>,
    /// The plots, in the order in which they are shown.
    pub pictures: &'a [Picture],
    /// The progress of a running sweep, or `None` if it has ended.
    pub progress: Option<RunsDone>,
}

/// The progress of a running sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunsDone {
    /// The number of finished runs.
    pub done: usize,
    /// The total number of runs, finished or not.
    pub planned: usize,
}

/// A rendered plot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    /// The name of the plot's SVG and PNG files, without the extension.
    pub name: String,
    /// A short description, also used as the text alternative for screen readers.
    pub caption: String,
    /// The `<svg>` element. Pages embed it without escaping.
    pub svg: String,
}
