//! Reports and plots of a sweep.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! A sweep's [`Conclusions`](bench_analysis::Conclusions) go in and text comes out. This crate only formats: clippy forbids it to group runs,
//! assess limits or fit lines. Only [`plot`] reads or writes files.
//!
//! ```text
//! Conclusions ─► block, sentences, tables ─► formats: terminal, html, markdown, data
//!            └─► plot
//! ```

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

#[cfg(test)]
mod agreement_tests;
pub mod block;
pub mod formats;
mod further;
pub mod plot;

pub mod sentences;
pub mod tables;
#[cfg(test)]
mod testing;

use bench_analysis::View;
use bench_analysis::plan::Tally;
use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits, Parameter, SweepSpec};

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
    /// Returns the options for the analysis, with the value of `--fit-range` if the command has one.
    pub fn view(self, fit_range: Option<FitRange>) -> View<'a> {
        View {
            axis: self.axis,
            fit_range,
            ..View::new(self.limits)
        }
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
    /// The file name of the table of fitted lines, if there is one.
    pub fits: Option<&'a str>,
    pub sweep: Sweep<'a>,
    /// The plots, in the order in which they are shown.
    pub pictures: &'a [Picture],
    /// What has changed since the last version of the node.
    pub change: Option<&'a str>,
    /// The progress of a running sweep, or `None` if it has ended.
    pub progress: Option<Tally>,
}

/// A rendered plot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    /// The name of the plot's SVG and PNG files, without the extension.
    pub name: String,
    /// A short description, also used as the text alternative for screen readers.
    pub(crate) caption: String,
    /// The `<svg>` element. Pages embed it without escaping.
    pub svg: String,
}
