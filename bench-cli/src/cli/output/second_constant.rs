//! Offers the command that varies one of the node's constants together with its batch timeout.

use std::collections::BTreeSet;
use std::path::Path;

use bench_analysis::Conclusions;
use bench_analysis::conclusions::TuningHint;
use bench_data::spec::{Parameter, command};
use bench_harness::plural::enumeration;
use bench_report::block::{Part, Step};
use bench_runner::options::command_line::Reader;
use bench_source::Source;

use super::invocation;

const MAX_CANDIDATES: usize = 5;

/// Returns nothing unless the runs have shown a [`TuningHint`].
pub(crate) fn advice(conclusions: &Conclusions<'_>, source: &Source) -> Vec<Part> {
    let answers = conclusions.answers();
    let Some((tuning_hint, answer)) = answers
        .iter()
        .rev()
        .find_map(|answer| Some((answer.tuning_hint()?, answer)))
    else {
        return Vec::new();
    };

    let mut candidates = source.named_counts();
    candidates.retain(|(name, _)| matches!(Parameter::named(name), Ok(Parameter::User(_))));
    candidates.sort_by_key(|(name, _)| rank(name, tuning_hint));
    candidates.truncate(MAX_CANDIDATES);

    let (what, example) = match tuning_hint {
        TuningHint::ManyHops(_) => ("fan-out", ("fanout", 2)),
        TuningHint::EarlyBatches => ("batch size", ("batch_size", 10)),
    };
    let (name, own) = candidates.first().copied().unwrap_or(example);
    let text = if candidates.is_empty() {
        format!(
            "If a number in your code sets the {what}, make it a constant named {name}, and tune it with the timeout."
        )
    } else {
        let listed: Vec<String> = candidates
            .iter()
            .map(|(name, value)| format!("{name} = {value}"))
            .collect();
        format!(
            "If a constant sets the {what}, you can tune it with the timeout. Your code has {}.",
            enumeration(&listed)
        )
    };

    let nodes = answer.scenario.settings.node_count as u64;
    let values = BTreeSet::from(match tuning_hint {
        TuningHint::ManyHops(_) => [own, nodes.isqrt(), nodes - 1],
        TuningHint::EarlyBatches => [own, own.saturating_mul(4), own.saturating_mul(40)],
    });
    vec![
        Part::Text(text),
        Part::Step(Step::Literal("Try", command(name, &values, conclusions))),
    ]
}

/// Returns the command that adds the runs for the plots after `--param … --answer-only`.
pub(crate) fn runs_for_plots(conclusions: &Conclusions<'_>, folder: &Path) -> Option<Part> {
    let sweep = conclusions.runs();
    let has_pass = conclusions
        .answers()
        .iter()
        .any(|answer| answer.outcome.passed().is_some());
    if !has_pass || !sweep.is_only_answer() || sweep.spec.as_ref()?.grid.users().next().is_none() {
        return None;
    }

    let command = command::resume(sweep.spec.as_ref(), folder);
    Some(Part::Step(Step::Literal(
        "Plots",
        command.render(Reader::User),
    )))
}

/// Orders the candidates by their names. That is a guess, so it excludes none of them.
fn rank(name: &str, tuning_hint: TuningHint) -> usize {
    let words: &[&str] = match tuning_hint {
        TuningHint::ManyHops(_) => &[
            "fan", "branch", "child", "degree", "arity", "neighb", "peer", "tree", "group",
        ],
        TuningHint::EarlyBatches => &[
            "batch",
            "flush",
            "threshold",
            "pending",
            "size",
            "max",
            "limit",
        ],
    };
    let name = name.to_lowercase();
    words
        .iter()
        .position(|word| name.contains(word))
        .unwrap_or(words.len())
}

/// Adds the parameter to the user's command. The result becomes the next version of the sweep, if that can have versions.
fn command(name: &str, values: &BTreeSet<u64>, conclusions: &Conclusions<'_>) -> String {
    let mut command = invocation::typed().without(&[
        "--batch-timeout",
        "--answer-only",
        "--force",
        "--retry-failed",
    ]);
    let has_own_folder = conclusions
        .runs()
        .patch_base
        .as_ref()
        .is_some_and(|base| base.sweep.file_name().is_some());
    if !has_own_folder || command.has("--spec") {
        command = command.without(&invocation::FOLDER_FLAGS);
    }

    let values: Vec<String> = values.iter().map(u64::to_string).collect();
    command
        .with("--param", format!("{name}={}", values.join(",")))
        .with_switch("--answer-only")
        .render(Reader::User)
}
