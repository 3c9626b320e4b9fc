//! Reports of a sweep: an HTML page, and tables for a README and for other programs.
//!
//! Records and plots go in, text comes out; nothing here reads or writes files.
//!
//! | module | what it makes |
//! |---|---|
//! | [`advice`] | which timeouts meet limits, and the next sweep |
//! | [`comparison`] | the differences between sweeps as text, JSON and Markdown |
//! | [`confirm`] | recommended configurations compared with further runs |
//! | [`page`] | `report.html`: settings, measurements, plots and every run in one self-contained file |
//! | [`index`] | all sweeps of a folder, as a page |
//! | [`parity`] | an engine compared with recorded runs, as a table and as CSV |
//! | [`run_page`] | `run.html`: one run, with its messages over time |
//! | [`runs`] | the page's table of runs |
//! | [`markdown`] | `summary.md`: the tables of medians and fits for a README |
//! | [`data`] | `sweep.json` and `summary.csv`, for programs |
//! | [`html`] | tables and links as HTML |
//! | [`summary`] | the tables of a sweep, for the terminal and all of the above |
//! | [`sheet`] | a table, and its form on a terminal |
//! | [`brief`] | what fits a screen |
//! | [`failures`] | the runs that are not ok, each reason once, and how many passed |

pub mod advice;
pub mod brief;
pub mod comparison;
pub mod confirm;
pub mod data;
mod failures;
pub mod figure;
pub mod index;
pub mod markdown;
pub mod page;
pub mod parity;
pub mod plot;
mod runs;
pub mod summary;

use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Limits, Parameter, SweepSpec};

/// A sweep to report on.
#[derive(Clone, Copy, Debug)]
pub struct Sweep<'a> {
    /// Every run.
    pub records: &'a [RunRecord],
    /// The description of the sweep; `None` if its folder has none.
    pub spec: Option<&'a SweepSpec>,
    /// The horizontal axis of tables and plots, if the user asked for one.
    pub axis: Option<&'a Parameter>,
    /// The limits to advise on.
    pub limits: &'a [Limits],
}

/// The contents of a report.
#[derive(Clone, Copy, Debug)]
pub struct SweepReport<'a> {
    /// The title of the page: the name of the sweep's folder.
    pub title: &'a str,
    /// The whole path of that folder, which the page's commands extend from wherever they are pasted.
    pub folder: &'a str,
    /// The name of the CSV with the runs, in the page's folder.
    pub csv: &'a str,
    /// The sweep.
    pub sweep: Sweep<'a>,
    /// The plots, in the order in which they are shown.
    pub pictures: &'a [Picture],
    /// How far the sweep has come; `None` if it has ended.
    pub progress: Option<RunsDone>,
}

/// How many runs of a sweep have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunsDone {
    /// The runs that have ended.
    pub done: usize,
    /// All runs of the sweep.
    pub planned: usize,
}

/// A plot of the records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    /// The name of its files, without the extension.
    pub name: String,
    /// What it shows, in a few words.
    pub caption: String,
    /// The plot: an `<svg>` element.
    pub svg: String,
}
