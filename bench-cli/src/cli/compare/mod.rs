//! `bench-cli compare`: tests sweeps for significant differences.

mod caveats;
mod documents;
mod report;
mod screen;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bench_analysis::{View, conclude};
use bench_evidence::output::wrap::wrapped;
use bench_evidence::{errln, out, outln};
use bench_report::block::Ending;
use bench_report::plot;
use bench_report::plot::{Choices, Selection, SelectionPlots};
use bench_report::tables::comparison::Shown;
use clap::{Args, ValueEnum};

pub(super) use self::caveats::{caveats, warn_of_runs};
pub(super) use self::report::{ComparisonEnding, report};
use super::gate::SubsetArgs;
use super::output::files::write_picture;
use super::output::fit_notes;
use super::sweeps::Sweeps;
use super::{latest, output};

/// Show significant differences between sweeps
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli compare
  bench-cli compare results/before results/after
  bench-cli compare results/main results/branch --fail-on-regression
  bench-cli compare results/go results/rust results/zig -o nodes.svg

compare begins with the medians at the timeouts that the sweeps share. If they have limits, it also names each \
sweep's best passing configuration and the results that changed.

The result depends only on the metrics that have a limit in the first sweep, averaged over the timeouts. Without \
limits, these are msgs/op, median and max. Simulated sweeps with the same --seed are compared run by run, which shows \
much smaller changes.

Exit status: 1 if the sweeps cannot be read or compared; 2 if the flags are wrong; else 0. With --fail-on-regression: 3 \
if such a metric is worse, or a configuration newly fails, has doubled or no longer meets its limits; 4 if \
the sweeps have different settings, runs or metrics are missing, or the runs are so noisy that a doubling could go unnoticed.")]
pub struct CompareArgs {
    /// The folders of the sweeps, or their CSVs; the others are compared with the first [default: the two latest in
    /// results or this folder]
    #[arg(value_name = "SWEEP", num_args = 2..)]
    pub(super) csvs: Vec<PathBuf>,
    /// Format of the differences
    #[arg(long, value_enum, default_value_t = DifferencesFormat::Text)]
    pub(super) format: DifferencesFormat,
    /// Draw all sweeps into this file, .svg, .png or .pdf
    #[arg(short, long, value_name = "FILE")]
    pub(super) output: Option<PathBuf>,
    /// Exit with status 3 if a later sweep is significantly worse than the first, and with 4 if the runs cannot tell
    #[arg(long)]
    pub(super) fail_on_regression: bool,
    #[command(flatten)]
    pub(super) subset: SubsetArgs,
    /// Show the test of every difference, with its confidence interval
    #[arg(long)]
    pub(super) all: bool,
    /// Ignore differences up to this, such as 5% [default: 2%]
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(super) threshold: Option<f64>,
    /// Whether the table of designs comes before the verdict, as in `plot`.
    #[arg(skip)]
    pub(super) begins_with_designs: bool,

    /// Whether the sweeps are versions of one node, whose table says which have failed.
    #[arg(skip)]
    pub(super) are_versions: bool,
}

/// Parses a percentage such as `5%` into a fraction.
fn percent(text: &str) -> Result<f64, String> {
    let text = text.trim();
    let number: Option<f64> = match text.strip_suffix('%') {
        Some(number) => number.trim().parse().ok(),
        // Only zero means the same as a percentage and as a fraction.
        None => text.parse().ok().filter(|number: &f64| *number == 0.0),
    };
    let fraction = number
        .map(|percent: f64| percent / 100.0)
        .filter(|fraction| (0.0..1e3).contains(fraction));
    fraction
        .ok_or_else(|| "write a percentage with %, from 0% to below 100000%, such as 5%".to_owned())
}

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum DifferencesFormat {
    /// Tables for the terminal
    Text,
    /// For other programs
    Json,
    /// Tables for a README or a pull request
    Markdown,
}

/// Compares each later sweep with the first one, and prints the differences.
pub fn run(args: &CompareArgs) -> anyhow::Result<ExitCode> {
    let print_error = |error: &anyhow::Error| args.print_as_json(error);
    let sweeps = read_sweeps(args).inspect_err(print_error)?;
    let combined = sweeps.combine(View::new(&sweeps.limits()));
    fit_notes::note_stored_ranges(&sweeps.in_folders(&combined));
    let outcome =
        report(args, &sweeps, &combined, args.output.is_some()).inspect_err(print_error)?;
    if let Some(file) = &args.output {
        let selection = Selection::from_combined(&combined, Choices::ALL)?;
        write_picture(&SelectionPlots::new(&selection).draw_comparison()?, file)?;
        args.format.note(&format!("drew {}\n", file.display()));
    }
    print_latest_result(args, &sweeps);
    Ok(outcome.finish())
}

fn read_sweeps(args: &CompareArgs) -> anyhow::Result<Sweeps> {
    args.output.as_deref().map_or(Ok(()), plot::check_output)?;
    let mut paths: Vec<PathBuf> = args.csvs.iter().map(|path| latest::by_name(path)).collect();
    if paths.is_empty() {
        paths = latest::two_sweeps(Path::new("."))?.into();
        let note = format!(
            "comparing the two latest sweeps: {} → {}",
            paths[0].display(),
            paths[1].display()
        );
        args.format.note(&wrapped(&note, output::prose_width()));
    }
    Sweeps::read(&paths, Vec::new())
}

/// Prints the result of the last sweep, if that was made for a challenge or other limits.
fn print_latest_result(args: &CompareArgs, sweeps: &Sweeps) {
    let last = sweeps.runs.len() - 1;
    let runs = &sweeps.runs[last];
    let Some(spec) = runs.spec() else { return };
    if args.format != DifferencesFormat::Text || spec.limits.is_empty() {
        return;
    }

    let conclusions = conclude(
        runs,
        View::new(&spec.limits).with_today(&sweeps.today[last]),
    );
    let ending = Ending {
        closing: Vec::new(),
        ..Ending::new(&conclusions)
    };
    outln!("\nThe result of {}:", sweeps.labels[last]);
    output::answer::print(
        ending,
        &conclusions,
        &sweeps.stored[last].csv.with_file_name(""),
    );
}

impl CompareArgs {
    /// Gives a program that reads stdout its JSON, although the command has failed.
    fn print_as_json(&self, error: &anyhow::Error) {
        if self.format == DifferencesFormat::Json {
            outln!("{}", serde_json::json!({ "error": format!("{error:#}") }));
        }
    }

    fn shown(&self) -> Shown {
        if self.all {
            Shown::All
        } else {
            Shown::Relevant
        }
    }

    /// Returns what precedes and what follows the differences, of which one is the table of `designs`.
    fn place_designs(&self, designs: String) -> [String; 2] {
        if self.begins_with_designs {
            [designs, String::new()]
        } else {
            [String::new(), designs]
        }
    }
}

impl DifferencesFormat {
    /// Prints lines that are no part of the result, so that stdout stays a valid JSON or Markdown document.
    pub(super) fn note(self, lines: &str) {
        match self {
            DifferencesFormat::Text => out!("{lines}"),
            DifferencesFormat::Json | DifferencesFormat::Markdown => errln!("{}", lines.trim_end()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_threshold_is_a_percentage() {
        assert_eq!(
            (percent("5%"), percent("0.5 %"), percent("0")),
            (Ok(0.05), Ok(0.005), Ok(0.0))
        );
        for wrong in ["5", "0.05", "-1%", "x%"] {
            assert!(
                percent(wrong).unwrap_err().contains("such as 5%"),
                "{wrong}"
            );
        }
    }
}
