//! Tests each later sweep against the first, and prints the result as text, JSON or Markdown.

use std::process::ExitCode;

use anyhow::bail;
use bench_analysis::compare::answers::{changes, has_searched, have_comparable_rows};
use bench_analysis::compare::{
    CompareOptions, NEGLIGIBLE, compare, compare_bytes, new_failures, standings_of_sweeps,
};
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::gate::{Gate, regression};
use bench_analysis::{Series, Warning};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, Names};
use bench_report::formats::{data, markdown};
use bench_report::plot::{Choices, Selection};
use bench_report::sentences::standings::Overview;
use bench_report::sentences::{bytes, change, failures, slopes};
use bench_report::tables::cells;
use bench_report::tables::comparison::{Comparison, Shown};
use bench_runner::{errln, out};
use bench_sweep::store::gated_sweep;
use bench_sweep::store::origin::have_same_code_and_launch;

use super::caveats::{
    describe_missing_data, failed_attempts, is_shown_as_failed, nothing_to_compare, unfinished,
    warn_of_runs,
};
use super::screen::{self, Screen};
use super::{CompareArgs, DifferencesFormat};
use crate::cli::flags::no_effect;
use crate::cli::gate;
use crate::cli::output::fit_notes;
use crate::cli::sweeps::Sweeps;

/// What remains of a comparison after its report.
pub(crate) struct ComparisonEnding {
    status: ExitCode,
    /// The verdicts, if they would have scrolled out of sight at the top.
    closing: Option<String>,
}

impl ComparisonEnding {
    /// Ends the output with the verdicts, and returns the exit status.
    pub(crate) fn finish(self) -> ExitCode {
        self.closing
            .iter()
            .for_each(|verdicts| out!("\n{verdicts}"));
        self.status
    }
}

/// Prints the differences, and the fitted lines. If the command `draws` the sweeps, they need no pairs, and
/// each gets its answer.
pub(crate) fn report(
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
