//! Tests each later sweep against the first, or each version against the one before it.
//! `screen` and `documents` format the resulting [`Report`].

use std::process::ExitCode;

use anyhow::bail;
use bench_analysis::Series;
use bench_analysis::compare::answers::{ComparisonBasis, have_comparable_rows, side_by_side};
use bench_analysis::compare::{
    BytesChange, CompareOptions, ComparedResults, Difference, NEGLIGIBLE, NewFailure, compare,
    compare_bytes, new_failures, standings,
};
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::gate::{Gate, regression};
use bench_data::record::Metric;
use bench_data::spec::Names;
use bench_evidence::{errln, out};
use bench_report::plot::Selection;
use bench_report::sentences::standings::{Overview, UnfinishedSweep};
use bench_report::sentences::{bytes, change};
use bench_report::tables::cells;
use bench_report::tables::comparison::Comparison;
use bench_sweep::store::gated_sweep;

use super::caveats::{
    describe_failures, note_origins, nothing_to_compare, unfinished, warn_of_runs,
};
use super::{CompareArgs, DifferencesFormat, documents, screen};
use crate::cli::flags::no_effect;
use crate::cli::gate;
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
    sweeps: &Sweeps,
    combined: &Combined<'_>,
    draws: bool,
) -> anyhow::Result<ComparisonEnding> {
    if args.subset.subset && !args.fail_on_regression {
        no_effect::warn("--subset", "without --fail-on-regression");
    }
    warn_of_runs(combined);
    let report = Report::new(args, sweeps, combined, draws);
    report.ensure_pairs()?;

    let mut closing = None;
    match args.format {
        DifferencesFormat::Text => closing = screen::print(&report),
        DifferencesFormat::Json => out!("{}", documents::json(&report)?),
        DifferencesFormat::Markdown => out!("{}", documents::markdown(&report)),
    }
    if args.format != DifferencesFormat::Text && args.fail_on_regression {
        // The document usually goes into a file, and the job's log should say why it failed.
        errln!("{}", report.gate_answers(gate::text).trim_end());
    }

    Ok(ComparisonEnding {
        status: gate::exit_status(&report.gates),
        closing,
    })
}

/// Everything that a comparison has found.
pub(super) struct Report<'r, 'a> {
    pub args: &'r CompareArgs,
    pub sweeps: &'r Sweeps,
    pub combined: &'r Combined<'a>,
    /// All series of `combined`, under the names that `plot` gives them.
    pub selection: Selection<'a>,
    /// Whether the command draws a figure.
    pub draws: bool,
    pub later: Vec<LaterSweep<'r>>,
    /// With `--fail-on-regression`, the answer for each later sweep.
    pub gates: Vec<Gate>,
    pub unfinished: Vec<UnfinishedSweep>,
    /// The sentences on failed and missing runs.
    pub failed: Vec<String>,
    pub has_limit_on_bytes: bool,
    question: CompareOptions,
    axis: String,
}

/// How a later sweep differs from its baseline.
pub(super) struct LaterSweep<'r> {
    /// Its index in [`Sweeps`].
    pub index: usize,
    baseline: usize,
    pub label: &'r str,
    /// Whether its rows can stand beside those of the first sweep.
    pub has_comparable_rows: bool,
    pub sizes: Vec<BytesChange>,
    /// The sentence that compares the two sweeps at their answers.
    change_at_answers: Option<String>,
    /// Whether each of the two sweeps has an answer to stand beside that of the other.
    has_answers: bool,
    differences: Vec<Difference>,
    failures: Vec<NewFailure>,
    standings: Vec<ComparedResults>,
}

impl LaterSweep<'_> {
    /// Returns the indices of its baseline and of itself.
    pub fn pair(&self) -> [usize; 2] {
        [self.baseline, self.index]
    }
}

/// Divides the indices of `count` sweeps into families of tests. The first of each is the baseline of the others.
fn families(count: usize, are_versions: bool) -> Vec<std::ops::Range<usize>> {
    if are_versions {
        (1..count).map(|index| index - 1..index + 1).collect()
    } else {
        std::iter::once(0..count).collect()
    }
}

impl<'r, 'a> Report<'r, 'a> {
    fn new(
        args: &'r CompareArgs,
        sweeps: &'r Sweeps,
        combined: &'r Combined<'a>,
        draws: bool,
    ) -> Report<'r, 'a> {
        let limits = sweeps.limits();
        let threshold = args.threshold.unwrap_or(NEGLIGIBLE);
        let question = CompareOptions::of_limits(sweeps.deciding_limits(), threshold);

        let names = Names::among_sweeps(sweeps.records().map(|record| &record.run));
        let mut series = Vec::new();
        let mut gated = Vec::new();
        let mut unfinished_sweeps = Vec::new();
        for (index, (stored, label)) in sweeps.stored.iter().zip(&sweeps.labels).enumerate() {
            let sweep =
                gated_sweep(label, stored, &sweeps.runs[index]).with_today(&sweeps.today[index]);
            series.push(Series::group_named(&names, &stored.records));
            unfinished_sweeps.extend(unfinished(&sweep, label));
            gated.push(sweep);
        }
        // `plot` mostly draws different designs.
        note_origins(sweeps, &gated, !draws || args.fail_on_regression);

        let (mut gates, mut later) = (Vec::new(), Vec::new());
        for family in families(series.len(), args.are_versions) {
            if args.fail_on_regression {
                let (baseline, others) =
                    (&gated[family.start], &gated[family.start + 1..family.end]);
                gates.extend(regression(
                    baseline,
                    others,
                    (&question, &limits),
                    args.subset.required(),
                ));
            }
            later.extend(test_later_sweeps(
                sweeps,
                &series,
                family,
                &question,
                args.format,
            ));
        }

        Report {
            args,
            sweeps,
            combined,
            selection: Selection::whole_of(combined),
            draws,
            later,
            gates,
            unfinished: unfinished_sweeps,
            failed: describe_failures(sweeps, &series, args.are_versions),
            has_limit_on_bytes: limits
                .iter()
                .any(|limits| limits.bound(Metric::BytesPerOp).is_some()),
            axis: cells::axis_title(&series[0]),
            question,
        }
    }

    /// Fails if a sweep has nothing in common with the first, unless a gate or a figure still gives a result.
    fn ensure_pairs(&self) -> anyhow::Result<()> {
        let Sweeps { labels, stored, .. } = self.sweeps;
        for later in &self.later {
            if !later.differences.is_empty()
                || later.has_answers
                || later.change_at_answers.is_some()
            {
                continue;
            }

            let why = nothing_to_compare([
                (&labels[later.baseline], &stored[later.baseline].records),
                (later.label, &stored[later.index].records),
            ]);
            if self.args.fail_on_regression {
                errln!("warning: {why}");
            } else if !self.draws {
                bail!(
                    "{why}\nbench-cli plot draws any sweeps together, without a test of significance"
                );
            } else if self.args.all {
                errln!("note: no test of significance; {why}");
            }
        }
        Ok(())
    }

    /// Iterates over the sweeps whose tests are shown. A gate, and a program that reads JSON, get an answer for every sweep.
    pub fn tested(&self) -> impl Iterator<Item = &LaterSweep<'r>> {
        self.later.iter().filter(|later| {
            !later.differences.is_empty()
                || self.args.fail_on_regression && later.change_at_answers.is_none()
                || self.args.format == DifferencesFormat::Json
        })
    }

    /// Returns whether there is a table of each sweep at its best configuration.
    pub fn shows_designs(&self) -> bool {
        self.draws || self.later.iter().any(|later| later.has_answers)
    }

    pub fn comparisons(&self) -> Vec<Comparison<'_>> {
        self.tested()
            .map(|later| Comparison {
                first: &self.sweeps.labels[later.baseline],
                other: later.label,
                question: &self.question,
                differences: &later.differences,
                failures: &later.failures,
                axis: &self.axis,
            })
            .collect()
    }

    pub fn standings(&self) -> Vec<Vec<ComparedResults>> {
        self.tested().map(|later| later.standings.clone()).collect()
    }

    /// Returns the standings that prose lists. The sentence on the answers has their figures, and a sweep owes none within
    /// the limits of another.
    pub fn listed_standings(&self) -> Vec<Vec<ComparedResults>> {
        self.tested()
            .map(|later| match later.change_at_answers {
                Some(_) => Vec::new(),
                None => later.standings.clone(),
            })
            .collect()
    }

    /// Returns the unfinished sweeps that prose lists. An undecided gate has already named them.
    pub fn listed_unfinished(&self) -> &[UnfinishedSweep] {
        match self.gates[..] {
            [Gate::Undecided(_)] => &[],
            _ => &self.unfinished,
        }
    }

    /// Formats the answers of the gates, each with the name of its sweep if there are several.
    pub fn gate_answers(&self, format: fn(&Gate) -> String) -> String {
        if let [only] = &self.gates[..] {
            return format(only);
        }
        let answers = self.later.iter().zip(&self.gates);
        answers
            .map(|(later, gate)| format!("{}: {}", later.label, format(gate)))
            .collect()
    }

    /// Returns the sentences that say which sweep is better.
    pub fn verdicts(&self) -> Vec<String> {
        let mut verdicts = Vec::new();
        for later in &self.later {
            verdicts.extend(later.change_at_answers.clone());
        }
        // A gate's answer is the verdict.
        if self.args.fail_on_regression {
            return verdicts;
        }

        let overview = Overview {
            comparisons: &self.comparisons(),
            standings: &self.standings(),
            unfinished: &[],
        };
        let can_repeat = self.sweeps.records().all(|row| row.run.has_settings());
        for (later, verdict) in self.tested().zip(overview.verdicts(can_repeat)) {
            verdicts.push(if self.sweeps.has_other_length(later.pair()) {
                format!(
                    "{} and {} have measured the same node in runs of different lengths, so neither is better.",
                    self.sweeps.labels[later.baseline], later.label
                )
            } else {
                verdict
            });
        }
        verdicts
    }

    /// Returns the headings and lines on the size of the messages.
    pub fn size_sections(&self) -> Vec<(String, Vec<String>)> {
        // `plot` leaves bytes to `compare`, unless they have a limit.
        if self.args.begins_with_designs && !self.args.all && !self.has_limit_on_bytes {
            return Vec::new();
        }
        self.tested()
            .filter(|later| !self.sweeps.has_other_length(later.pair()))
            .filter_map(|later| {
                let labels = [&self.sweeps.labels[later.baseline], later.label];
                bytes::section(
                    labels,
                    &later.sizes,
                    self.question.threshold,
                    self.has_limit_on_bytes,
                )
            })
            .collect()
    }
}

/// Tests all later sweeps of a `family` at once, given the `series` of each sweep.
fn test_later_sweeps<'r>(
    sweeps: &'r Sweeps,
    series: &[Vec<Series<'_>>],
    family: std::ops::Range<usize>,
    question: &CompareOptions,
    format: DifferencesFormat,
) -> Vec<LaterSweep<'r>> {
    let limits = sweeps.limits();
    let mut later = Vec::new();
    let (baseline, others) = (family.start, family.start + 1..family.end);
    for (index, mut differences) in
        others
            .clone()
            .zip(compare(question, &series[baseline], &series[others]))
    {
        let [first, other] = [&series[baseline][..], &series[index]];
        let runs = [&sweeps.runs[baseline], &sweeps.runs[index]];

        let changes = side_by_side(runs, &limits, !differences.is_empty());
        // JSON has no such sentence, and keeps the differences of the rows instead.
        let change_at_answers = match format {
            DifferencesFormat::Json => None,
            _ => change::sentence([&sweeps.labels[baseline], &sweeps.labels[index]], &changes),
        };
        let has_comparable_rows =
            change_at_answers.is_none() || have_comparable_rows(runs[0], runs[1]);
        if !has_comparable_rows {
            differences.clear();
        }

        later.push(LaterSweep {
            index,
            baseline,
            label: &sweeps.labels[index],
            has_comparable_rows,
            sizes: compare_bytes(question.threshold, first, other),
            change_at_answers,
            has_answers: changes
                .iter()
                .any(|change| change.basis == ComparisonBasis::Answers),
            differences,
            failures: new_failures(first, other),
            standings: standings(&limits, [first, other], runs),
        });
    }
    later
}
