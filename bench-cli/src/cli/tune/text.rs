//! What `tune` prints: its plan, its numbers of runs and its answer.

use std::io::IsTerminal as _;
use std::path::Path;

use bench_analysis::advice::{Assessed, PROOF};
use bench_analysis::conclusions::near_limit;
use bench_analysis::{Advice, Conclusions, Series, SweepRuns, View, Warning, conclude};
use bench_data::record::{ALL_RUNS_FILE, Metric, RunRecord};
use bench_data::spec::{Limits, Node, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::output::wrap;
use bench_evidence::{out, outln};
use bench_harness::plural::count;
use bench_report::block;
use bench_report::sentences::next_steps::Described;
use bench_report::sentences::{answer, findings};
use bench_sweep::campaign::sweep::{Options, StoredSweep};
use bench_sweep::campaign::tune::{
    Budget, Edge, ScenarioSearch, SearchEnd, TuneResult, TuneSpec, TunedConfiguration,
};

use super::{MINIMIZE, has_unknown_speed};
use crate::cli::flags::display::Extent;
use crate::cli::output::progress::rounded;
use crate::cli::output::{self};

/// These keep the output on a terminal within 30 rows.
const MAX_WARNING_ROWS: usize = 2;
const MAX_ADVICE_ROWS: usize = 6;

const BUDGET_USED_UP: &str =
    "the budget is used up; with a larger one, the same command may find a better configuration";

/// Prints the plan of the search, for `--dry-run`.
pub(super) fn print_outlook(spec: &TuneSpec, options: &Options) -> anyhow::Result<()> {
    let outlook = spec.outlook(options)?;
    let duration = match has_unknown_speed(&spec.sweep) {
        true => "the time depends on the node's speed".to_owned(),
        false => format!("about {}", rounded(outlook.duration)),
    };
    outln!(
        "search: {} of {} configurations once, {} at a time {}, {duration}",
        outlook.first,
        // The values of the source may lie beside the listed ones.
        outlook.grid.max(outlook.first),
        outlook.jobs,
        with_engine(outlook.engine)
    );
    let end = match spec.budget {
        Some(Budget::Runs(runs)) => format!("up to {} with search and check", count(runs, "run")),
        Some(Budget::Time(time)) => format!("up to {} with search and check", rounded(time)),
        None => "until further runs are unlikely to confirm a better one".to_owned(),
    };
    outln!("search: repeat those that may be best, {end}");
    let fresh = count(spec.sweep.grid.repetitions as usize, "further run");
    outln!(
        "check: {fresh} of the best one {}",
        with_engine(spec.sweep.engine)
    );
    Ok(())
}

fn with_engine(engine: EngineKind) -> &'static str {
    match engine {
        EngineKind::Maelstrom => "under Maelstrom",
        EngineKind::Embedded => "in real time",
        EngineKind::Simulated => "in simulated time",
    }
}

pub(super) fn print_heading(ScenarioSearch { flags, .. }: &ScenarioSearch) {
    if !flags.is_empty() {
        outln!("\nwith {flags}:");
    }
}

/// Prints a sentence, wrapped to the terminal's width.
fn print_sentence(sentence: &str) {
    out!("{}", wrap::wrapped(sentence, output::prose_width()));
}

fn sentences(warnings: &[Warning]) -> String {
    warnings
        .iter()
        .map(|warning| wrap::wrapped(&format!("warning: {warning}"), output::prose_width()))
        .collect()
}

/// Prints `text`, whose length grows with the number of series. A terminal gets about `rows` rows of it.
fn print_details(text: &str, rows: usize, extent: Extent) {
    let is_cut = extent == Extent::Brief && std::io::stdout().is_terminal();
    let shown = if is_cut { first_rows(text, rows) } else { text };
    out!("{shown}");
    if shown.len() < text.len() {
        outln!("… the rest is in report.html, or with -v");
    }
}

/// Returns the first `rows` lines of `text`, and the indented lines that finish the last one.
fn first_rows(text: &str, rows: usize) -> &str {
    let lines = text.split_inclusive('\n').enumerate();
    let kept = lines.take_while(|(row, line)| *row < rows || line.starts_with("    "));
    &text[..kept.map(|(_, line)| line.len()).sum()]
}

/// Prints how many configurations were tried, and why the search ended.
pub(super) fn print_run_counts(found: &TuneResult, given: Option<&StoredSweep>) {
    let earlier = given.map_or(&[][..], |given| &given.records);
    let reused = found
        .searched
        .records
        .iter()
        .filter(|record| is_reused(record, earlier))
        .count();
    let with = if reused == 0 {
        String::new()
    } else {
        format!(" and {}", count(reused, "reused run"))
    };
    print_sentence(&format!(
        "tried {} in {}{with}, and checked the best in {}",
        count(found.tried, "configuration"),
        count(found.searched.records.len() - reused, "run"),
        count(found.checks, "run")
    ));
    let why = match found.ending {
        SearchEnd::Settled if std::io::stdout().is_terminal() => return,
        SearchEnd::Settled => "further runs are unlikely to confirm a clearly better configuration",
        SearchEnd::Budget => BUDGET_USED_UP,
        SearchEnd::Interrupted => "it was interrupted",
    };
    outln!("ended: {why}");
}

fn is_reused(record: &RunRecord, earlier: &[RunRecord]) -> bool {
    earlier.iter().any(|stored| {
        stored.measured.started_at == record.measured.started_at && stored.run == record.run
    })
}

/// Prints what the table of best timeouts lacks: the line for scripts, and that a search was cut short.
pub(super) fn print_beside_table(scenario: &ScenarioSearch, found: &TuneResult) {
    let mut lines = Vec::new();
    if !std::io::stdout().is_terminal() {
        lines.push(match &found.recommended {
            Some(best) => format!(
                "recommended: {}",
                describe_configuration(&best.sweep, &found.searched.spec)
            ),
            None if found.checks > 0 => "no candidate was confirmed".to_owned(),
            None => format!("no configuration reliably meets {}", scenario.spec.limits),
        });
    }
    if matches!(found.ending, SearchEnd::Budget) {
        lines.push(format!("ended: {BUDGET_USED_UP}"));
    }
    if !lines.is_empty() {
        print_heading(scenario);
        outln!("{}", lines.join("\n"));
    }
}

/// Prints the best configuration, or that none meets the limits.
pub(super) fn print_answer(
    found: &TuneResult,
    spec: &TuneSpec,
    conclusions: &Conclusions<'_>,
    directory: &Path,
    extent: Extent,
) {
    let series = Series::group(&found.searched.records);
    let mut warnings = [Warning::fallbacks(&series), Warning::of_nodes(&series)].concat();
    warnings.extend(Warning::several_revisions(&found.searched.records));
    print_details(&sentences(&warnings), MAX_WARNING_ROWS, extent);
    let limits = spec
        .limits
        .at(found.searched.records.iter().map(RunRecord::settings));
    if let Some(recommendation) = &found.recommended {
        print_recommendation(
            recommendation,
            &series,
            &found.searched.spec,
            &spec.limits,
            extent,
        );
        outln!(
            "  all runs, including any with partitions: {}",
            directory.join(ALL_RUNS_FILE).display()
        );
        print_edge(recommendation, &found.searched.spec, spec, directory);
        // The user's node is kept away from the limits on purpose.
        if spec.sweep.node == Node::Bundled {
            print_near_miss(recommendation, &series, &found.searched.spec, spec);
        }
        let run = recommendation.sweep.first_run().ok();
        let id = run.as_ref().map(RunSpec::configuration);
        for result in conclusions.answers() {
            if result.value().map(|(_, best)| best.run().configuration()) == id {
                output::answer::print(
                    block::Ending::from_answers(&[result]).with_designs(conclusions),
                    conclusions,
                    directory,
                );
            }
        }
        let disclaimer = spec.limits.disclaimer(run.iter().map(|run| &run.settings));
        disclaimer
            .iter()
            .for_each(|text| print_sentence(&format!("this is {text}")));
        return;
    }
    if found.checks > 0 {
        outln!(
            "no candidate was confirmed; all runs are in {}",
            directory.display()
        );
        print_results(found, conclusions, directory);
        return;
    }
    outln!("no configuration reliably meets {limits}");
    if let Some(failed) = found.searched.records.iter().find(|record| !record.is_ok()) {
        let failures = found
            .searched
            .records
            .iter()
            .filter(|record| !record.is_ok())
            .count();
        print_sentence(&format!(
            "{} failed; the first: {}",
            count(failures, "run"),
            failed.measured.reason
        ));
    }
    let searched = SweepRuns::from_rows(&found.searched.records);
    let described = Described {
        spec: &found.searched.spec,
        folder: None,
    };
    let answers = findings::all(
        &conclude(&searched, View::new(std::slice::from_ref(&limits))),
        Some(described),
    );
    let answers: String = answers
        .into_iter()
        .map(|answer| answer.to_text(output::prose_width(), None, Reader::User))
        .collect();
    print_details(
        &(sentences(&Warning::lateness(&series)) + &answers),
        MAX_ADVICE_ROWS,
        extent,
    );

    print_results(found, conclusions, directory);
}

/// Prints the blocks of the scenario that `found` has searched.
fn print_results(found: &TuneResult, conclusions: &Conclusions<'_>, directory: &Path) {
    let mut results = conclusions.answers();
    results.retain(|result| {
        found
            .searched
            .records
            .iter()
            .any(|record| *record.settings() == result.scenario.settings)
    });
    output::answer::print(
        block::Ending::from_answers(&results),
        conclusions,
        directory,
    );
}

/// Prints the recommendation, its evidence, and the command that repeats it.
fn print_recommendation(
    recommendation: &TunedConfiguration,
    series: &[Series<'_>],
    searched: &SweepSpec,
    limits: &Limits,
    extent: Extent,
) {
    let TunedConfiguration {
        configuration,
        sweep,
        ..
    } = recommendation;
    // Scripts look for this line. A reader gets the answer once, at the end.
    if extent == Extent::Full || !std::io::stdout().is_terminal() {
        outln!("\nrecommended: {}", describe_configuration(sweep, searched));
    }
    if extent == Extent::Full {
        let run = sweep.first_run().ok();
        print_sentence(&format!(
            "  meets {}",
            limits.at(run.iter().map(|run| &run.settings))
        ));
        let id = run.as_ref().map(RunSpec::configuration);
        let records = series
            .iter()
            .flat_map(|series| series.records.iter().copied());
        let runs: Vec<&RunRecord> = records
            .filter(|record| Some(record.run.configuration()) == id)
            .collect();
        print_sentence(&format!(
            "  {}: {}",
            searched.engine,
            answer::medians(&configuration.configuration(), &runs)
        ));
    }
    outln!(
        "  to repeat it: {}",
        sweep.command(None).render(Reader::User)
    );
    if let Some(command) = sweep.test_command(limits) {
        outln!("  to test it: {}", command.render(Reader::User));
    }
}

/// Says if a recommended value is the highest or the lowest that was tried, with the command that searches beyond.
fn print_edge(
    recommendation: &TunedConfiguration,
    searched: &SweepSpec,
    spec: &TuneSpec,
    directory: &Path,
) {
    for (parameter, chosen) in recommendation.sweep.grid.own_first() {
        let Some(Edge { side, beyond }) =
            Edge::find(parameter, &chosen[0], searched.grid.values(parameter), spec)
        else {
            continue;
        };
        print_sentence(&format!(
            "the best value of {} is the {side} that was tried",
            parameter.words()
        ));
        let values = match parameter {
            Parameter::User(name) => ["--param".to_owned(), format!("{name}={beyond}")],
            _ => ["--batch-timeout".to_owned(), beyond],
        };
        let folder = directory.components().as_path().display().to_string();
        let mut command = CommandLine::new("tune")
            .with_path("--spec", &folder)
            .with_path("--out", format!("{folder}-more"))
            .with_flags(values);
        if let Some((name, _)) = MINIMIZE[1..]
            .iter()
            .find(|(_, metric)| *metric == spec.minimize && *metric != Metric::MsgsPerOp)
        {
            command = command.with("--minimize", name);
        }

        outln!("  to go on: {}", command.render(Reader::User));
    }
}

/// Prints the best near miss: a configuration that beats the recommended one and met the limits in several
/// runs, but by too small a margin to be confirmed.
fn print_near_miss(
    recommendation: &TunedConfiguration,
    series: &[Series<'_>],
    searched: &SweepSpec,
    spec: &TuneSpec,
) {
    let advice = Advice::on(series, &spec.limits);
    let contender = advice.contender(series, spec.minimize);
    let Some(best) = contender.filter(|assessed| is_near_miss(assessed, recommendation)) else {
        return;
    };
    let runs: Vec<&RunSpec> = best
        .runs(series)
        .into_iter()
        .map(|record| &record.run)
        .collect();
    let Some(mut sweep) = SweepSpec::like(Some(searched), &runs) else {
        return;
    };
    sweep.grid.repetitions = PROOF as u32;
    let doubt = near_limit(&best.runs(series), &spec.limits)
        .map_or_else(|| "with too few runs".to_owned(), answer::too_close_to);
    print_sentence(&format!(
        "better, but {doubt} to tell: {}",
        answer::medians(&best.configuration(), &best.runs(series))
    ));
    outln!(
        "  to decide it with {PROOF} runs: {}",
        sweep.command(None).render(Reader::User)
    );
}

fn is_near_miss(contender: &Assessed, recommendation: &TunedConfiguration) -> bool {
    contender.runs > 1 && contender.configuration() != recommendation.configuration.configuration()
}

/// Formats the single configuration of `sweep`, omitting settings that did not vary in `searched`.
fn describe_configuration(sweep: &SweepSpec, searched: &SweepSpec) -> String {
    let words: Vec<String> = sweep
        .grid
        .own_first()
        .filter(|(parameter, _)| !is_fixed_setting(parameter, searched))
        .map(|(parameter, values)| describe_choice(sweep, parameter, values))
        .collect();
    match &sweep.node {
        Node::Bundled => words.join(" "),
        Node::Program(_) => {
            format!(
                "{} with {}",
                sweep.label.clone().unwrap_or_else(|| sweep.node.shown()),
                words.join(", ")
            )
        }
    }
}

fn is_fixed_setting(parameter: &Parameter, searched: &SweepSpec) -> bool {
    matches!(parameter, Parameter::Setting(_)) && searched.grid.values(parameter).len() <= 1
}

fn describe_choice(sweep: &SweepSpec, parameter: &Parameter, values: &[Choice]) -> String {
    match parameter {
        Parameter::User(name) => format!("{name}={}", values[0].text),
        Parameter::BatchTimeout if sweep.node != Node::Bundled => {
            format!("a batch timeout of {}", values[0].text.replace("ms", " ms"))
        }
        _ => format!(
            "--{} {}",
            parameter.name().replace('_', "-"),
            values[0].text
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_are_cut_between_sentences() {
        let text = "one\n  two,\n    continued\n  three\n";
        assert_eq!(
            (first_rows(text, 2), first_rows(text, 4)),
            ("one\n  two,\n    continued\n", text)
        );
    }
}
