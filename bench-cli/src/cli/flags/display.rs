//! The flags that say what is shown and written: formats, the axis, and how much is printed.

use bench_sweep::spec::{Parameter, RunSpec};
use bench_test::options::usage::UsageError;
use clap::{ArgAction, Args, ValueEnum};

/// The formats in which a sweep's results are written.
#[derive(Clone, Debug, Default, Args)]
pub struct FormatArgs {
    /// Formats of the results: json adds sweep.json
    ///
    /// csv and markdown are always written, to sweep.csv and summary.md. From then on, sweep.json is kept up
    /// to date.
    #[arg(long, value_name = "LIST", value_enum, value_delimiter = ',', action = ArgAction::Set, hide_short_help = true)]
    format: Vec<ResultFormat>,
}

impl FormatArgs {
    /// Whether the user typed any.
    pub(crate) fn given(&self) -> bool {
        !self.format.is_empty()
    }

    /// Whether `sweep.json` is asked for.
    pub(crate) fn has_json(&self) -> bool {
        self.format.contains(&ResultFormat::Json)
    }

    /// The flags for another process.
    pub(crate) fn words(&self) -> Vec<String> {
        // The others are written anyway.
        let json = self.has_json().then_some(["--format", "json"]);
        json.into_iter().flatten().map(str::to_owned).collect()
    }
}

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ResultFormat {
    Csv,
    Json,
    Markdown,
}

/// The flag of the horizontal axis.
#[derive(Clone, Debug, Args)]
pub struct AxisArgs {
    /// Parameter on the horizontal axis of plots and fits
    ///
    /// It has numbers or durations. The other parameters make series. [default: that of sweep.toml, else the
    /// batch timeout, else the first numeric parameter that varies]
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    pub(crate) x: Option<String>,
}

impl AxisArgs {
    /// The parameter of these runs that the user asked for.
    ///
    /// # Errors
    /// If they have no such numeric parameter.
    pub(crate) fn of<'a>(
        &self,
        runs: impl IntoIterator<Item = &'a RunSpec>,
    ) -> anyhow::Result<Option<Parameter>> {
        let axis = self.x.as_deref().map(|name| Parameter::axis(name, runs)).transpose();
        axis.map_err(|error| UsageError::new(error.to_string()).into())
    }
}

/// How much of the results is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Nothing but the names of the files.
    Files,
    /// As much as fits a screen.
    Brief,
    /// All tables, warnings and recommendations.
    Full,
}

impl Extent {
    /// The value of `--verbose`.
    pub(crate) const fn of(verbose: bool) -> Extent {
        if verbose { Extent::Full } else { Extent::Brief }
    }
}

/// How much progress to show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// No progress.
    Quiet,
    /// Each run's end.
    #[default]
    Runs,
    /// Also each run's phases, unless bars show them.
    Phases,
}
