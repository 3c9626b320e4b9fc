//! `bench-cli compare`: tests sweeps for significant differences.

mod screen;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::bail;
use bench_analysis::compare::answers::{changes, has_searched, have_comparable_rows};
use bench_analysis::compare::{
    CompareOptions, NEGLIGIBLE, compare, compare_bytes, new_failures, standings_of_sweeps,
};
use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::gate::{Gate, GatedSweep, regression};
use bench_analysis::{Series, SweepRuns, View, Warning, conclude, names};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, Names, Parameter};
use bench_report::block::{Ending, MAX_BLOCKS};
use bench_report::formats::{data, markdown};
use bench_report::plot;
use bench_report::plot::{Choices, Figures, Selection};
use bench_report::sentences::standings::{Overview, Unfinished};
use bench_report::sentences::{bytes, change, failures, slopes, unfinished};
use bench_report::tables::cells;
use bench_report::tables::comparison::{Comparison, Shown};
use bench_runner::output::wrap::wrapped;
use bench_runner::{errln, out, outln};
use bench_sweep::store::gated_sweep;
use bench_sweep::store::origin::have_same_code_and_launch;
use clap::{Args, ValueEnum};

use self::screen::Screen;
use super::flags::no_effect;
use super::gate::{self, SubsetArgs};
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
    // Only zero means the same as a percentage and as a fraction.
    let zero = || {
        text.trim()
            .parse()
            .ok()
            .filter(|number: &f64| *number == 0.0)
    };
    let number = text
        .trim()
        .strip_suffix('%')
        .and_then(|number| number.trim().parse().ok())
        .or_else(zero);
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
        write_picture(&Figures::new(&selection).draw_comparison()?, file)?;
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
    let Some(spec) = &runs.spec else { return };
    if args.format != DifferencesFormat::Text || spec.limits.is_empty() {
        return;
    }

    let conclusions = conclude(runs, View::new(&spec.limits));
    let ending = Ending {
        closing: Vec::new(),
        ..Ending::new(&conclusions, MAX_BLOCKS)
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

/// What remains of a comparison after its report.
pub(super) struct ComparisonEnding {
    status: ExitCode,
    /// The verdicts, if they would have scrolled out of sight at the top.
    closing: Option<String>,
}

impl ComparisonEnding {
    /// Ends the output with the verdicts, and returns the exit status.
    pub(super) fn finish(self) -> ExitCode {
        self.closing
            .iter()
            .for_each(|verdicts| out!("\n{verdicts}"));
        self.status
    }
}

/// Returns whether the table of versions says that this one has failed.
fn is_shown_as_failed(runs: &SweepRuns, limits: &[Limits]) -> bool {
    conclude(runs, View::new(limits))
        .answers()
        .iter()
        .any(|answer| matches!(answer.outcome, ChallengeOutcome::Incorrect { .. }))
}

/// Describes the failed attempts that are not rows of their sweeps.
fn failed_attempts(all: &Sweeps, limits: &[Limits], are_versions: bool) -> Vec<String> {
    let mut sentences = Vec::new();
    for ((label, runs), sweep) in all.labels.iter().zip(&all.runs).zip(&all.stored) {
        if !(are_versions && is_shown_as_failed(runs, limits)) {
            sentences.extend(failures::in_short(
                label,
                &sweep.csv.with_file_name(""),
                runs,
            ));
        }
    }
    sentences
}

/// Says what each chosen sweep lacks.
fn describe_missing_data(
    all: &Sweeps,
    limits: &[Limits],
    is_chosen: fn(&SweepRuns) -> bool,
) -> Vec<String> {
    let mut sentences = Vec::new();
    for (label, runs) in all
        .labels
        .iter()
        .zip(&all.runs)
        .filter(|(_, runs)| is_chosen(runs))
    {
        // A sweep owes no answer within the limits of another.
        let own = runs
            .spec
            .as_ref()
            .map(|spec| &spec.limits[..])
            .filter(|own| !own.is_empty());
        sentences.extend(unfinished::sentence(
            label,
            &conclude(runs, View::new(own.unwrap_or(limits))),
        ));
    }
    sentences
}

/// Lists what a table of the sweeps' answers does not show.
pub(super) fn caveats(all: &Sweeps, limits: &[Limits], are_versions: bool) -> Vec<String> {
    let mut caveats = [
        failed_attempts(all, limits, are_versions),
        describe_missing_data(all, limits, |_| true),
    ]
    .concat();
    caveats.extend(Warning::mixed_engines(all.records()).map(|warning| warning.to_string()));
    caveats
}

/// Warns of the late runs and the outliers in the series of each labelled sweep.
pub(super) fn warn_of_runs(combined: &Combined<'_>) {
    for (label, sweep) in combined.conclusions() {
        let series = sweep.series();
        for warning in [
            Warning::timing(series),
            Vec::from_iter(Warning::mixed_revisions(series)),
            Warning::outliers(sweep.curves()),
        ]
        .iter()
        .flatten()
        {
            errln!("warning: {label}: {warning}");
        }
    }
}

/// Prints the differences, and the fitted lines. If the command `draws` the sweeps, they need no pairs, and
/// each gets its answer.
pub(super) fn report(
    args: &CompareArgs,
    all: &Sweeps,
    combined: &Combined<'_>,
    draws: bool,
) -> anyhow::Result<ComparisonEnding> {
    if args.subset.subset && !args.fail_on_regression {
        no_effect::warn("--subset", "without --fail-on-regression");
    }
    let Sweeps {
        stored,
        labels,
        runs,
        ..
    } = all;
    let question =
        CompareOptions::of_limits(all.deciding_limits(), args.threshold.unwrap_or(NEGLIGIBLE));
    let gated: Vec<_> = stored
        .iter()
        .zip(labels)
        .zip(runs)
        .map(|((sweep, label), runs)| gated_sweep(label, sweep, runs))
        .collect();
    let sweeps: Vec<&[RunRecord]> = stored
        .iter()
        .map(|sweep| sweep.records.as_slice())
        .collect();
    let names = Names::among_sweeps(all.records().map(|record| &record.run));
    let mut groups: Vec<Vec<Series<'_>>> = sweeps
        .iter()
        .map(|rows| Series::group_named(&names, rows))
        .collect();
    let named: Vec<(String, Vec<Series<'_>>)> =
        labels.iter().cloned().zip(groups.clone()).collect();
    warn_of_runs(combined);
    for (other, label) in stored.iter().zip(labels).skip(1) {
        if have_same_code_and_launch(&stored[0], other) {
            errln!(
                "note: {} and {label} measured the same build of the node",
                labels[0]
            );
        }
    }
    for later in &gated[1..] {
        gated[0]
            .rewritten_in(later)
            // `plot` mostly draws different designs.
            .filter(|_| !draws || args.fail_on_regression)
            .into_iter()
            .chain(gated[0].other_date_in(later))
            .for_each(|note| errln!("note: {note}"));
    }
    Warning::mixed_engines(all.records())
        .iter()
        .for_each(|warning| errln!("warning: {warning}"));
    let others = groups.split_off(1);
    let mut compared = compare(&question, &groups[0], &others);
    let limits = all.limits();
    let at_answers: Vec<Option<String>> = (1..runs.len())
        .map(|index| change_at_answers(all, index, &limits))
        .collect();
    if args.format != DifferencesFormat::Json {
        for (index, differences) in compared.iter_mut().enumerate() {
            if at_answers[index].is_some() && !have_comparable_rows(&runs[0], &runs[index + 1]) {
                differences.clear();
            }
        }
    }
    let gates = match args.fail_on_regression {
        true => regression(
            &gated[0],
            &gated[1..],
            (&question, &limits),
            args.subset.required(),
        ),
        false => Vec::new(),
    };
    let answers = |format: fn(&Gate) -> String| -> String {
        let heading = |label: &String| {
            if gates.len() > 1 {
                format!("{label}: ")
            } else {
                String::new()
            }
        };
        gates
            .iter()
            .zip(&labels[1..])
            .map(|(gate, label)| heading(label) + &format(gate))
            .collect()
    };
    for index in (0..others.len()).filter(|&index| compared[index].is_empty()) {
        let why = nothing_to_compare([
            (&labels[0], sweeps[0]),
            (&labels[index + 1], sweeps[index + 1]),
        ]);
        match (gates.is_empty(), draws) {
            _ if at_answers[index].is_some() && args.format != DifferencesFormat::Json => {}
            (true, false) => {
                bail!(
                    "{why}\nbench-cli plot draws any sweeps together, without a test of significance"
                )
            }
            (true, true) if args.all => errln!("note: no test of significance; {why}"),
            (true, true) => {}
            (false, _) => errln!("warning: {why}"),
        }
    }
    // A gate, and a program that reads JSON, get an answer for every sweep.
    let is_reported = |index: &usize| {
        let is_gated_by_rows = !gates.is_empty() && at_answers[*index].is_none();
        !compared[*index].is_empty() || is_gated_by_rows || args.format == DifferencesFormat::Json
    };
    let reported = || (0..others.len()).filter(is_reported);
    let new_failures: Vec<_> = others
        .iter()
        .map(|other| new_failures(&groups[0], other))
        .collect();
    let axis = cells::axis_title(&groups[0]);
    let comparison = |index: usize| Comparison {
        first: &labels[0],
        other: &labels[index + 1],
        question: &question,
        differences: &compared[index],
        failures: &new_failures[index],
        axis: &axis,
    };
    let comparisons: Vec<Comparison<'_>> = reported().map(comparison).collect();
    let standings: Vec<_> = reported()
        .map(|index| {
            standings_of_sweeps(
                &limits,
                [&groups[0], &others[index]],
                [&runs[0], &runs[index + 1]],
            )
        })
        .collect();
    let unfinished: Vec<_> = gated
        .iter()
        .zip(labels)
        .filter_map(|(sweep, label)| unfinished(sweep, label))
        .collect();
    let overview = Overview {
        comparisons: &comparisons,
        standings: &standings,
        unfinished: &unfinished,
    };
    // An undecided gate has already said which sweep is unfinished.
    let is_undecided = matches!(gates.as_slice(), [Gate::Undecided(_)]);
    // The sentence on the answers has their figures, and a sweep owes none within the limits of another.
    let listed: Vec<_> = reported()
        .zip(&standings)
        .map(|(index, standings)| {
            if at_answers[index].is_some() {
                Vec::new()
            } else {
                standings.clone()
            }
        })
        .collect();
    let prose = Overview {
        unfinished: if is_undecided { &[] } else { &unfinished },
        standings: &listed,
        ..overview
    };
    let mut failed: Vec<String> = named
        .iter()
        .zip(&all.runs)
        .filter(|(_, runs)| !(args.are_versions && is_shown_as_failed(runs, &limits)))
        .filter_map(|((label, series), _)| failures::by_configuration(label, series))
        .collect();
    failed.extend(failed_attempts(all, &limits, args.are_versions));
    // The overview names a sweep that lacks listed runs.
    failed.extend(describe_missing_data(all, &limits, |runs| {
        runs.missing_data.unfinished_grid.is_none()
            || !runs.changed_files.is_empty()
            || runs.ignored_parameter().is_some()
    }));
    let can_repeat = all.records().all(|record| record.run.has_settings());
    // A gate's answer is the verdict.
    let mut verdicts: Vec<String> = at_answers.iter().flatten().cloned().collect();
    if gates.is_empty() {
        for (index, verdict) in reported().zip(overview.verdicts(can_repeat)) {
            verdicts.push(if all.has_other_length(index + 1) {
                format!(
                    "{} and {} have measured the same node in runs of different lengths, so neither is better.",
                    labels[0],
                    labels[index + 1]
                )
            } else {
                verdict
            });
        }
    }
    let beside_first = |index: usize| {
        let [before, after] = [0, index + 1].map(|index| &combined.conclusions()[index].1);
        slopes::section([(&labels[0], before), (&labels[index + 1], after)])
    };
    let limits_bytes = limits
        .iter()
        .any(|limits| limits.bound(Metric::BytesPerOp).is_some());
    let sizes: Vec<_> = others
        .iter()
        .map(|other| compare_bytes(question.threshold, &groups[0], other))
        .collect();
    let ranked = reported().filter(|index| !all.has_other_length(index + 1));
    let size_sections = ranked.filter_map(|index| {
        bytes::section(
            [&labels[0], &labels[index + 1]],
            &sizes[index],
            question.threshold,
            limits_bytes,
        )
    });
    // `plot` leaves bytes to `compare`, unless they have a limit.
    let shows_sizes = !args.begins_with_designs || args.all || limits_bytes;
    let size_sections: Vec<_> = size_sections.take_while(|_| shows_sizes).collect();
    let shown = if args.all {
        Shown::All
    } else {
        Shown::Relevant
    };
    let mut closing = None;
    match args.format {
        DifferencesFormat::Text => {
            let tabled = (1..runs.len()).filter(|&index| {
                !args.are_versions
                    && (at_answers[index - 1].is_none()
                        || have_comparable_rows(&runs[0], &runs[index]))
            });
            let screen = Screen {
                args,
                sweeps: all,
                combined,
                draws,
                tabled: tabled.collect(),
                verdicts: answers(gate::text) + &screen::lines(&verdicts),
                overview: prose,
                shown,
                sizes: &size_sections,
                failed: &failed,
            };
            closing = screen.print();
        }
        DifferencesFormat::Json => {
            let sizes: Vec<_> = reported()
                .map(|index| data::comparison::bytes_json(&sizes[index], limits_bytes))
                .collect();
            out!(
                "{}",
                overview.json(&gates.iter().map(gate::json).collect::<Vec<_>>(), &sizes)?
            )
        }
        DifferencesFormat::Markdown => {
            let failed: String = failed
                .iter()
                .map(|line| format!("\n{}\n", markdown::escape(line)))
                .collect();
            let tables = markdown::comparison::markdown(&comparisons, shown);
            let verdicts: String = verdicts
                .iter()
                .map(|line| format!("**{}**\n\n", markdown::escape(line)))
                .collect();
            let mut sections = size_sections;
            sections.extend(reported().filter_map(beside_first));
            let mut slopes = markdown::comparison::sections_markdown(&sections);
            let remark = fit_notes::slope_remark_as_markdown(
                &Selection::from_combined(combined, Choices::ALL)?,
                &all.in_folders(combined),
            );
            if !remark.is_empty() {
                slopes = format!("{slopes}{}\n", remark.trim_start());
            }
            let best = if draws {
                markdown::comparison::rankings(combined)
            } else {
                String::new()
            };
            let [first, last] = args.place_designs(best);
            let gap = if last.is_empty() { "" } else { "\n" };
            out!(
                "{first}{}{verdicts}{}{slopes}{tables}{gap}{last}{failed}",
                answers(gate::markdown),
                prose.markdown()
            );
        }
    }
    if args.format != DifferencesFormat::Text && !gates.is_empty() {
        // The document usually goes into a file, and the job's log should say why it failed.
        errln!("{}", answers(gate::text).trim_end());
    }
    Ok(ComparisonEnding {
        status: gate::exit_status(&gates),
        closing,
    })
}

/// Compares the sweep at `index` with the first, if either has searched for its answer, or does not batch.
fn change_at_answers(
    Sweeps { labels, runs, .. }: &Sweeps,
    index: usize,
    limits: &[Limits],
) -> Option<String> {
    let [before, after] = [&runs[0], &runs[index]];
    if !has_searched(before) && !has_searched(after) && have_comparable_rows(before, after) {
        return None;
    }
    change::sentence(
        [&labels[0], &labels[index]],
        &changes(before, after, limits).ok()?,
    )
}

fn unfinished(sweep: &GatedSweep<'_>, label: &str) -> Option<Unfinished> {
    // `describe_missing_data` names a sweep that nobody can finish, or should.
    if sweep.has_ignored_parameter() {
        return None;
    }
    let unfinished = sweep
        .unfinished()
        .filter(|unfinished| unfinished.command.obstacle.is_none())?;
    let command = gate::as_typed(&unfinished.command);
    Some(Unfinished {
        sweep: label.to_owned(),
        done: unfinished.done,
        planned: unfinished.planned,
        command,
    })
}

/// Explains why two labelled sweeps have no configuration in common.
fn nothing_to_compare([(first, before), (other, after)]: [(&str, &[RunRecord]); 2]) -> String {
    let parameters = |rows: &[RunRecord]| Parameter::all(rows.iter().map(|record| &record.run));
    for (name, own, others) in [(first, before, after), (other, after, before)] {
        let others = parameters(others);
        let is_extra = |parameter: &Parameter| {
            matches!(parameter, Parameter::User(_)) && !others.contains(parameter)
        };
        if let Some(extra) = parameters(own).into_iter().find(is_extra) {
            return format!(
                "cannot pair the runs: only {name} has the parameter {}",
                extra.name()
            );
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

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_data::record::Status;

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

    #[test]
    fn the_difference_between_sweeps_is_named() {
        let run = |node_count, timeout| {
            example(timeout, 1).with(|record| record.run.settings.node_count = node_count)
        };
        let (one, other) = ([run(25, 50)], [run(5, 100)]);
        let said = nothing_to_compare([("a", &one), ("b", &other)]);
        assert!(
            said.ends_with("\n  a: 25 nodes; b: 5 nodes\n  a: 50 ms; b: 100 ms"),
            "{said}"
        );
        let failed = [run(25, 50).with(|record| record.measured.status = Status::Crashed)];
        assert!(
            nothing_to_compare([("a", &one), ("b", &failed)]).ends_with("; no run of b passed")
        );
        let size = (
            "max_batch".to_owned(),
            bench_runner::options::value::Value::Duration(Default::default()),
        );
        let delta = [run(25, 50).with(|record| record.run.parameters.push(size))];
        let said = nothing_to_compare([("a", &one), ("b", &delta)]);
        assert_eq!(
            said,
            "cannot pair the runs: only b has the parameter max_batch"
        );
    }
}
