//! The flags that control output: file formats, the horizontal axis, and verbosity.

use bench_data::spec::{FitRange, Parameter, RunSpec};
use bench_evidence::options::usage::UsageError;
use bench_harness::results::Plots;
use clap::{Args, ValueEnum};

/// How a sweep's results are written.
#[derive(Clone, Debug, Default, Args)]
pub struct FormatArgs {
    /// Formats of the results: json adds sweep.json, and benchmark adds benchmark.json
    ///
    /// csv and markdown are always written, to sweep.csv and summary.md. From then on, an added file is kept up
    /// to date. github-action-benchmark reads benchmark.json as customSmallerIsBetter. With markdown, `plot` prints
    /// one narrow table and the equations instead of its summary.
    #[arg(
        long,
        value_name = "LIST",
        value_enum,
        value_delimiter = ',',
        hide_short_help = true
    )]
    format: Vec<ResultFormat>,
    /// Fit lines only to these batch timeouts, such as 400..800
    ///
    /// With --x, these are values of that parameter. The range includes both ends, and you may omit either. A sweep
    /// stores its range, and --fit-range .. fits all timeouts. [default: that of the sweep, else from two round trips of
    /// the network on, if the grid has enough such timeouts]
    #[arg(
        long,
        value_name = "FROM..TO",
        allow_hyphen_values = true,
        hide_short_help = true
    )]
    fit_range: Option<FitRange>,
}

impl FormatArgs {
    /// Returns whether `--format` was given.
    pub(crate) fn given(&self) -> bool {
        !self.format.is_empty()
    }

    pub(crate) fn has_json(&self) -> bool {
        self.format.contains(&ResultFormat::Json)
    }

    pub(crate) fn has_benchmark(&self) -> bool {
        self.format.contains(&ResultFormat::Benchmark)
    }

    pub(crate) fn has_markdown(&self) -> bool {
        self.format.contains(&ResultFormat::Markdown)
    }

    pub(crate) fn fit_range(&self) -> Option<FitRange> {
        self.fit_range
    }

    /// Returns the arguments that pass these formats on to another `bench-cli` process.
    pub(crate) fn words(&self) -> Vec<String> {
        // CSV and Markdown are always written.
        let added = [
            self.has_json().then_some("json"),
            self.has_benchmark().then_some("benchmark"),
        ];
        let added = added.into_iter().flatten().collect::<Vec<_>>().join(",");
        (!added.is_empty())
            .then(|| ["--format".to_owned(), added])
            .into_iter()
            .flatten()
            .chain(self.fit_range.map(|range| format!("--fit-range={range}")))
            .collect()
    }
}

/// The `--no-plots` flag.
#[derive(Clone, Copy, Debug, Args)]
pub struct PlotsArgs {
    /// Draw no plots; `bench-cli plot` draws them later
    #[arg(long, hide_short_help = true)]
    no_plots: bool,
}

impl PlotsArgs {
    pub(crate) const fn plots(self) -> Plots {
        if self.no_plots {
            Plots::Skipped
        } else {
            Plots::Drawn
        }
    }

    /// Returns the arguments that pass this choice on to another `bench-cli` process.
    pub(crate) fn words(self) -> Option<String> {
        self.no_plots.then(|| "--no-plots".to_owned())
    }
}

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ResultFormat {
    Csv,
    Json,
    Markdown,
    Benchmark,
}

/// The `--x` flag.
#[derive(Clone, Debug, Args)]
pub struct AxisArgs {
    /// Parameter on the horizontal axis of plots and fits
    ///
    /// Values that are not numbers are drawn side by side, without a fitted line. The other parameters define the
    /// series. [default: that of
    /// sweep.toml, else the batch timeout, else the first numeric parameter that varies]
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    pub(crate) x: Option<String>,
}

impl AxisArgs {
    /// Returns the parameter that `--x` names, if any. Fails unless it can be the axis of `runs`.
    pub(crate) fn resolve<'a>(
        &self,
        runs: impl IntoIterator<Item = &'a RunSpec>,
    ) -> anyhow::Result<Option<Parameter>> {
        let axis = self
            .x
            .as_deref()
            .map(|name| Parameter::axis(name, runs))
            .transpose();
        axis.map_err(|error| UsageError::new(error.to_string()).into())
    }
}

/// How much of the results is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Little more than the names of the written files.
    Files,
    /// A summary that fits on one screen.
    Brief,
    /// All tables, warnings and recommendations.
    Full,
}

impl Extent {
    pub(crate) const fn from_verbose(verbose: bool) -> Extent {
        if verbose { Extent::Full } else { Extent::Brief }
    }
}

/// How much progress to show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ProgressDetail {
    /// No progress.
    Quiet,
    /// A bar on a terminal, with a line for each run that does not pass. Elsewhere, a line for each finished run.
    #[default]
    Runs,
    /// Also a line for each phase of a run, unless progress bars show the phases.
    Phases,
}
