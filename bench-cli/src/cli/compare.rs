//! `bench-cli compare`: tests sweeps for significant differences.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::bail;
use bench_report::comparison::{Comparison, Shown};
use bench_report::overview::{Overview, Unfinished, sections_markdown, sections_text};
use bench_report::plot::page::Page;
use bench_report::plot::rename::{self, Rename};
use bench_report::{comparison, failures, markdown, plot, slopes, summary};
use bench_sweep::analysis::compare::{CompareOptions, NEGLIGIBLE, compare, new_failures, standings};
use bench_sweep::analysis::{Series, Warning, names};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::campaign::sweep::folder::csv_of;
use bench_sweep::campaign::sweep::origin::have_same_node;
use bench_sweep::gate::{Gate, GatedSweep, regression};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Limits, Names, Parameter};
use bench_test::output::wrap::wrapped;
use bench_test::{errln, out, outln};
use clap::{Args, ValueEnum};

use super::flags::no_effect;
use super::gate::{self, SubsetArgs};
use super::output;
use super::sweep::read;

/// Show significant differences between sweeps
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli compare results/before results/after
  bench-cli compare results/main results/branch --fail-on-regression
  bench-cli compare results/go results/rust results/zig -o nodes.svg

If the sweeps have limits, compare begins with each sweep's best passing configuration and the verdicts that changed.

Only metrics that the first sweep limits decide, averaged over the timeouts. Without limits, these are msgs/op, median \
and max. Simulated sweeps with the same --seed are compared run by run, which shows much smaller changes.

Exit status: 1 if the sweeps cannot be read or compared; 2 if the flags are wrong; else 0. With --fail-on-regression: 3 \
if such a metric is worse, or a configuration newly fails, has doubled or no longer meets its limits; 4 if \
runs or metrics are missing, or the runs are so noisy that a doubling could go unnoticed.")]
pub struct CompareArgs {
    /// The folders of the sweeps, or their CSVs; the others are compared with the first
    #[arg(value_name = "SWEEP", num_args = 2.., required = true)]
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
    /// Show every difference, not only the significant ones
    #[arg(long)]
    pub(super) all: bool,
    /// Ignore differences up to this, such as 5% [default: 2%]
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(super) threshold: Option<f64>,
}

/// Parses a percentage such as `5%` into a fraction.
fn percent(text: &str) -> Result<f64, String> {
    // Only zero means the same as a percentage and as a fraction.
    let zero = || text.trim().parse().ok().filter(|number: &f64| *number == 0.0);
    let number = text.trim().strip_suffix('%').and_then(|number| number.trim().parse().ok()).or_else(zero);
    let fraction =
        number.map(|percent: f64| percent / 100.0).filter(|fraction| (0.0..1e3).contains(fraction));
    fraction.ok_or_else(|| "write a percentage with %, from 0% to below 100000%, such as 5%".to_owned())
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
    args.output.as_deref().map_or(Ok(()), plot::check_output)?;
    run_with(args, &Figure { files: args.output.as_slice(), page: Page::SCREEN, renames: &[] })
}

/// How to draw the compared sweeps.
pub(super) struct Figure<'a> {
    /// The files to write, which may be none.
    pub files: &'a [PathBuf],
    pub page: Page,
    pub renames: &'a [Rename],
}

/// Like [`run`], but draws `figure` in place of the file of `--output`.
pub(super) fn run_with(args: &CompareArgs, figure: &Figure<'_>) -> anyhow::Result<ExitCode> {
    if args.subset.subset && !args.fail_on_regression {
        no_effect::warn("--subset", "without --fail-on-regression");
    }
    let csvs: Vec<PathBuf> = args.csvs.iter().map(|path| csv_of(path)).collect();
    let stored: Vec<StoredSweep> = csvs.iter().map(|csv| read(csv)).collect::<Result<_, _>>()?;
    let limits = stored.first().and_then(|first| first.spec.as_ref()).map(|spec| spec.limits.as_slice());
    let question =
        CompareOptions::of_limits(limits.unwrap_or_default(), args.threshold.unwrap_or(NEGLIGIBLE));
    let labels = labels(&csvs);
    let gated: Vec<_> =
        stored.iter().zip(&labels).map(|(sweep, label)| GatedSweep::new(label, sweep)).collect();
    let mut stored_limits = stored.iter().filter_map(|sweep| Some(&sweep.spec.as_ref()?.limits));
    let limits: Option<Vec<Limits>> = stored_limits.find(|limits| !limits.is_empty()).cloned();
    let sweeps: Vec<&[RunRecord]> = stored.iter().map(|sweep| sweep.records.as_slice()).collect();
    let records = || sweeps.iter().copied().flatten();
    let settings = || records().map(RunRecord::settings);
    let limits = limits.map(|all| all.into_iter().map(|limits| limits.at(settings())).collect::<Vec<_>>());
    let names = Names::among_sweeps(records().map(|record| &record.run));
    let mut groups: Vec<Vec<Series<'_>>> =
        sweeps.iter().map(|rows| Series::group_named(&names, rows)).collect();
    for (label, series) in labels.iter().zip(&groups) {
        Warning::timing(series).iter().for_each(|warning| errln!("warning: {label}: {warning}"));
    }
    for (other, label) in stored.iter().zip(&labels).skip(1) {
        if have_same_node(&stored[0], other) {
            errln!("note: {} and {label} measured the same build of the node", labels[0]);
        }
    }
    Warning::mixed_engines(records()).iter().for_each(|warning| errln!("warning: {warning}"));
    let named: Vec<(String, Vec<Series<'_>>)> = labels.iter().cloned().zip(groups.clone()).collect();
    // Report a wrong --rename before anything is printed.
    rename::across_sweeps(figure.renames, &named)?;
    let others = groups.split_off(1);
    let compared = compare(&question, &groups[0], &others);
    let limits = limits.unwrap_or_else(|| Series::challenges(&groups[0]).to_vec());
    let gates = match args.fail_on_regression {
        true => regression(&gated[0], &gated[1..], (&question, &limits), args.subset.required()),
        false => Vec::new(),
    };
    let answers = |format: fn(&Gate) -> String| -> String {
        let heading = |label: &String| if gates.len() > 1 { format!("{label}: ") } else { String::new() };
        gates.iter().zip(&labels[1..]).map(|(gate, label)| heading(label) + &format(gate)).collect()
    };
    let apart = compared
        .iter()
        .position(Vec::is_empty)
        .map(|index| nothing_to_compare([(&labels[0], sweeps[0]), (&labels[index + 1], sweeps[index + 1])]));
    match apart {
        Some(why) if gates.is_empty() => bail!(why),
        Some(why) => errln!("warning: {why}"),
        None => {}
    }
    let new_failures: Vec<_> = others.iter().map(|other| new_failures(&groups[0], other)).collect();
    let axis = summary::axis_title(&groups[0]);
    let comparison = |index: usize| Comparison {
        first: &labels[0],
        other: &labels[index + 1],
        question: &question,
        differences: &compared[index],
        failures: &new_failures[index],
        axis: &axis,
    };
    let comparisons: Vec<Comparison<'_>> = (0..others.len()).map(comparison).collect();
    let standings: Vec<_> = others.iter().map(|other| standings(&limits, &groups[0], other)).collect();
    let unfinished: Vec<_> =
        gated.iter().zip(&labels).filter_map(|(sweep, label)| unfinished(sweep, label)).collect();
    let overview = Overview { comparisons: &comparisons, standings: &standings, unfinished: &unfinished };
    // An undecided gate has already said which sweep is unfinished.
    let is_undecided = matches!(gates.as_slice(), [Gate::Undecided(_)]);
    let prose = Overview { unfinished: if is_undecided { &[] } else { &unfinished }, ..overview };
    let failed: Vec<String> =
        named.iter().filter_map(|(label, series)| failures::by_configuration(label, series)).collect();
    // A gate's answer is the verdict.
    let verdicts = if gates.is_empty() { overview.verdicts() } else { Vec::new() };
    let beside_first = |(label, series): &(String, Vec<Series<'_>>)| {
        slopes::section([(&labels[0], &groups[0]), (label, series)])
    };
    let slopes: Vec<_> = named[1..].iter().filter_map(beside_first).collect();
    let width = output::prose_width();
    let shown = if args.all { Shown::All } else { Shown::Relevant };
    match args.format {
        DifferencesFormat::Text => {
            let verdicts: String = verdicts.iter().map(|line| wrapped(line, width)).collect();
            let failed: String = failed.iter().map(|line| wrapped(line, width)).collect();
            out!(
                "{}{verdicts}\n{}{}{}{failed}",
                answers(gate::text),
                prose.text(width),
                sections_text(&slopes, width),
                comparison::text(&comparisons, shown, width)
            );
        }
        DifferencesFormat::Json => {
            out!("{}", overview.json_with(&gates.iter().map(gate::json).collect::<Vec<_>>())?)
        }
        DifferencesFormat::Markdown => {
            let failed: String =
                failed.iter().map(|line| format!("\n{}\n", markdown::escape(line))).collect();
            let tables = comparison::markdown(&comparisons, shown);
            let verdicts: String =
                verdicts.iter().map(|line| format!("**{}**\n\n", markdown::escape(line))).collect();
            let slopes = sections_markdown(&slopes);
            out!("{}{verdicts}{}{slopes}{tables}{failed}", answers(gate::markdown), prose.markdown());
        }
    }
    if args.format != DifferencesFormat::Text && !gates.is_empty() {
        // The document usually goes into a file, and the job's log should say why it failed.
        errln!("{}", answers(gate::text).trim_end());
    }
    for file in figure.files {
        super::output::files::write_picture(
            &plot::overlay::draw_on(figure.page, figure.renames, &named)?,
            file,
        )?;
        let drew = format!("drew {}", file.display());
        match args.format {
            DifferencesFormat::Text => outln!("{drew}"),
            // Keep stdout a valid JSON or Markdown document.
            DifferencesFormat::Json | DifferencesFormat::Markdown => errln!("{drew}"),
        }
    }
    Ok(gate::exit_status(&gates))
}

fn unfinished(sweep: &GatedSweep<'_>, label: &str) -> Option<Unfinished> {
    let one = sweep.unfinished()?;
    let command = gate::as_typed(&one.command);
    Some(Unfinished { sweep: label.to_owned(), done: one.done, planned: one.planned, command })
}

/// Explains why two labelled sweeps have no configuration in common.
fn nothing_to_compare([(first, before), (other, after)]: [(&str, &[RunRecord]); 2]) -> String {
    let parameters = |rows: &[RunRecord]| Parameter::all(rows.iter().map(|record| &record.run));
    for (name, own, others) in [(first, before, after), (other, after, before)] {
        let others = parameters(others);
        let is_extra = |one: &Parameter| matches!(one, Parameter::User(_)) && !others.contains(one);
        if let Some(extra) = parameters(own).into_iter().find(is_extra) {
            return format!("cannot pair the runs: only {name} has the parameter {}", extra.name());
        }
    }
    let mut text = format!(
        "cannot pair the runs: {first} and {other} have no configuration with correct runs in common"
    );
    for (rows, name) in [(before, first), (after, other)] {
        if !rows.iter().any(RunRecord::is_ok) {
            let _ = write!(text, "; no run of {name} passed");
        }
    }
    for (before, after) in names::differences(before, after) {
        let _ = write!(text, "\n  {first}: {before}; {other}: {after}");
    }
    text
}

/// Labels each sweep with its folder's name, or with its full path if those names are not unique.
fn labels(csvs: &[PathBuf]) -> Vec<String> {
    let folder = |path: &PathBuf| Some(path.parent()?.file_name()?.to_string_lossy().into_owned());
    let folders: Option<Vec<String>> = csvs.iter().map(folder).collect();
    let distinct = |names: &Vec<String>| names.iter().collect::<BTreeSet<_>>().len() == csvs.len();
    let paths = || csvs.iter().map(|path| path.display().to_string()).collect();
    folders.filter(distinct).unwrap_or_else(paths)
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::example;
    use bench_sweep::record::Status;

    use super::*;

    #[test]
    fn sweeps_are_called_by_their_folders_where_that_tells_them_apart() {
        let labels = |paths: &[&str]| labels(&paths.iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(labels(&["a/x/sweep.csv", "y/sweep.csv"]), ["x", "y"]);
        assert_eq!(labels(&["a/x/sweep.csv", "b/x/sweep.csv"]), ["a/x/sweep.csv", "b/x/sweep.csv"]);
        assert_eq!(labels(&["one.csv", "two.csv"]), ["one.csv", "two.csv"]);
    }

    #[test]
    fn a_threshold_is_a_percentage() {
        assert_eq!((percent("5%"), percent("0.5 %"), percent("0")), (Ok(0.05), Ok(0.005), Ok(0.0)));
        for wrong in ["5", "0.05", "-1%", "x%"] {
            assert!(percent(wrong).unwrap_err().contains("such as 5%"), "{wrong}");
        }
    }

    #[test]
    fn the_difference_between_sweeps_is_named() {
        let run = |node_count, timeout| {
            example(timeout, 1).with(|record| record.run.settings.node_count = node_count)
        };
        let (one, other) = ([run(25, 50)], [run(5, 100)]);
        let said = nothing_to_compare([("a", &one), ("b", &other)]);
        assert!(said.ends_with("\n  a: 25 nodes; b: 5 nodes\n  a: 50 ms; b: 100 ms"), "{said}");
        let failed = [run(25, 50).with(|record| record.measured.status = Status::Crashed)];
        assert!(nothing_to_compare([("a", &one), ("b", &failed)]).ends_with("; no run of b passed"));
        let size = ("max_batch".to_owned(), bench_test::options::value::Value::Duration(Default::default()));
        let delta = [run(25, 50).with(|record| record.run.parameters.push(size))];
        let said = nothing_to_compare([("a", &one), ("b", &delta)]);
        assert_eq!(said, "cannot pair the runs: only b has the parameter max_batch");
    }
}
