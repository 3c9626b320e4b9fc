//! Offers the command that varies one of the node's constants together with its batch timeout.

use std::collections::BTreeSet;
use std::path::Path;

use bench_analysis::Conclusions;
use bench_analysis::conclusions::TuningHint;
use bench_data::spec::{Parameter, command};
use bench_evidence::options::command_line::Reader;
use bench_harness::plural::enumeration;
use bench_report::block::{BlockPart, Step};
use bench_source::Source;

use super::invocation;

const MAX_CANDIDATES: usize = 5;

/// A constant is offered only if a word of its name begins like one of these, since its command costs a whole sweep.
const FAN_OUT_WORDS: &[&str] = &[
    "fan", "branch", "child", "degree", "arity", "neighb", "peer", "tree", "group",
];
const BATCH_SIZE_WORDS: &[&str] = &["batch", "flush", "threshold", "pending"];

/// Returns nothing unless the runs have shown a [`TuningHint`].
pub(crate) fn advice(conclusions: &Conclusions<'_>, source: &Source) -> Vec<BlockPart> {
    let answers = conclusions.answers();
    let Some((tuning_hint, answer)) = answers
        .iter()
        .rev()
        .find_map(|answer| Some((answer.tuning_hint()?, answer)))
    else {
        return Vec::new();
    };

    let (what, example, words) = match tuning_hint {
        TuningHint::OtherTimer => return both_timers(conclusions, source),
        TuningHint::ManyHops(_) => ("fan-out", ("fanout", 2), FAN_OUT_WORDS),
        TuningHint::EarlyBatches => ("batch size", ("batch_size", 10), BATCH_SIZE_WORDS),
    };
    let mut candidates = source.counts_named_after(words);
    candidates.retain(|(name, _)| matches!(Parameter::named(name), Ok(Parameter::User(_))));
    candidates.truncate(MAX_CANDIDATES);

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
        _ => [own, own.saturating_mul(4), own.saturating_mul(40)],
    });
    let values: Vec<String> = values.iter().map(u64::to_string).collect();
    let flags = ["--param".to_owned(), format!("{name}={}", values.join(","))];
    // The result becomes the next version of the sweep, if that can have versions.
    let base = conclusions.runs().notes().patch_base.as_ref();
    let keeps_folder = base.is_some_and(|base| base.sweep.file_name().is_some());
    vec![BlockPart::Text(text), try_with(flags, keeps_folder)]
}

/// Offers to give the batch timeout's values to the other timer that matters most, too.
fn both_timers(conclusions: &Conclusions<'_>, source: &Source) -> Vec<BlockPart> {
    let other = conclusions.runs().notes().other_timers.iter().take(1);
    let places = source.varied().into_iter().map(|vary| vary.to_string());
    let places = places.chain(other.map(|timer| timer.place.clone()));
    let flags = places.flat_map(|place| ["--vary".to_owned(), place]);
    vec![
        BlockPart::Text(
            "To search for one value for both timers, which may or may not be better:".to_owned(),
        ),
        // Its batch timeout means something else, so it is no version of this sweep.
        try_with(flags, false),
    ]
}

/// Returns the command that adds the runs for the plots after `--param … --answer-only`.
pub(crate) fn runs_for_plots(conclusions: &Conclusions<'_>, folder: &Path) -> Option<BlockPart> {
    let sweep = conclusions.runs();
    let has_pass = conclusions
        .answers()
        .iter()
        .any(|answer| answer.outcome.passed().is_some());
    if !has_pass || !sweep.is_only_answer() || sweep.spec()?.grid.users().next().is_none() {
        return None;
    }

    let command = command::resume(sweep.spec(), folder);
    Some(BlockPart::Step(Step::Literal(
        "Plots",
        command.render(Reader::User),
    )))
}

/// Adds `flags` to the user's command.
fn try_with(flags: impl IntoIterator<Item = String>, keeps_folder: bool) -> BlockPart {
    let mut command = invocation::typed().without(&[
        "--batch-timeout",
        "--drop-timeout",
        "--answer-only",
        "--force",
        "--retry-failed",
    ]);
    if !keeps_folder || command.has("--spec") {
        command = command.without(&invocation::FOLDER_FLAGS);
    }

    let command = command.with_flags(flags).with_switch("--answer-only");
    BlockPart::Step(Step::Literal("Try", command.render(Reader::User)))
}
