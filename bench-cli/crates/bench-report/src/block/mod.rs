//! The result of a sweep in words: a block for each challenge, which the terminal and both reports show.
//!
//! ```text
//! Challenge 3e: passed with a batch timeout of 245 ms (simulated)     the headline
//!
//!                     245 ms   your 100 ms   limit                    the figures
//!   msgs/op             4.16          9.70      20
//!
//!   It met the limits in 4 of 4 runs.                                 the evidence, or the cause
//!
//!   Apply:   git apply results/mine/best.patch                        what to do next
//! ```
//!
//! Each variant of [`ChallengeOutcome`] has a module. None of them decides anything.

mod cause;
mod designs;
mod failed;
mod figures;
mod forecast;
pub mod grid;
mod late;
mod missed;
mod passed;
pub mod provisional;
mod rejections;
mod service;
mod step;
#[cfg(test)]
mod tests;
mod undecided;
mod unpatched;

use bench_analysis::Conclusions;
use bench_analysis::conclusions::{
    ChallengeOutcome, ChallengeResult, Doubt, Grade, Miss, SupportingRuns, TuningHint,
};
use bench_analysis::runs::PartitionKind;
use bench_data::record::RunRecord;
use bench_data::spec::Node;
use bench_data::spec::limits::Limits;
use bench_data::spec::names::first_names;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::sheet::Sheet;
use bench_harness::plural::enumeration;

pub use self::designs::has_several_settings;
pub use self::rejections::withdrawal;
pub use self::step::Step;
use crate::sentences::answer::values;
use crate::sentences::unfinished;

/// The most blocks on a screen. `summary.md` has all of them.
pub const MAX_BLOCKS: usize = 6;

/// The blocks of a sweep, and what applies to all of them.
#[derive(Clone, Debug, Default)]
pub struct Ending {
    pub blocks: Vec<Block>,
    pub closing: Vec<BlockPart>,
}

/// The result for one challenge: a headline, and the parts below it.
#[derive(Clone, Debug)]
pub struct Block {
    /// The limits and the scenario, as in `3d with 5 nodes`.
    question: String,
    limits: Limits,
    pub(crate) title: String,
    pub verdict: &'static str,
    /// Begins with a space or a comma, unless it or the verdict is empty.
    pub(crate) reason: String,
    pub parts: Vec<BlockPart>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum BlockPart {
    Text(String),
    /// A paragraph about the node, which the block of another challenge does not repeat.
    Cause(String),
    Figures(Sheet),
    /// A table of words, which may be wider than a terminal.
    Table(Sheet),
    Step(Step),
}

impl Ending {
    /// If there are more than `max_blocks` answers, keeps those that are confirmed, and then those that have not passed.
    fn in_blocks(conclusions: &Conclusions<'_>, max_blocks: usize) -> Ending {
        let mut answers = conclusions.answers();
        let mut ending = Ending {
            blocks: Vec::new(),
            closing: closing(&answers, conclusions),
        };
        if answers.iter().any(is_confirmed) {
            // `tune` has chosen among the topologies, each of which is a scenario.
            answers.retain(|answer| {
                !matches!(
                    answer.outcome,
                    ChallengeOutcome::Undecided(Doubt::Unconfirmed)
                )
            });
        }

        let mut shown: Vec<usize> = (0..answers.len()).collect();
        shown.sort_by_key(|&index| {
            (
                !is_confirmed(&answers[index]),
                answers[index].outcome.passed().is_some(),
            )
        });
        shown.truncate(max_blocks);
        shown.sort_unstable();
        for &index in &shown {
            ending.add(&answers[index]);
        }

        if shown.len() < answers.len() {
            let omitted = format!(
                "These are {} of {} results. summary.md has all of them.",
                shown.len(),
                answers.len()
            );
            ending.closing.insert(0, BlockPart::Text(omitted));
        }
        ending
    }

    /// Builds the blocks of `answers` without the closing advice, for a command that is still running.
    pub fn from_answers(answers: &[ChallengeResult<'_, '_>]) -> Ending {
        let mut ending = Ending::default();
        answers.iter().for_each(|answer| ending.add(answer));
        ending
    }

    /// Adds advice below the block of `question`. That on the last block follows the closing remarks.
    pub fn advise(&mut self, question: &str, advice: impl IntoIterator<Item = BlockPart>) {
        let mut earlier = self.blocks.iter_mut().rev().skip(1);
        match earlier.find(|block| block.question == question) {
            Some(block) => block.parts.extend(advice),
            None => self.closing.extend(advice),
        }
    }

    /// Leaves out the command that resumes the sweep.
    #[must_use]
    pub fn without_resume(mut self) -> Ending {
        self.closing
            .retain(|part| !matches!(part, BlockPart::Step(Step::Resume(_))));
        self
    }

    /// Leaves out the commands that repeat the sweep for an undecided result, for a gate that prints its own.
    pub fn leave_repetitions_to_gate(&mut self) {
        for block in &mut self.blocks {
            if block.verdict == Grade::Undecided.name() {
                (block.parts).retain(|part| !matches!(part, BlockPart::Step(Step::Repeat(_))));
            }
        }
    }

    /// Says in the last block what an edit of the node has changed.
    #[must_use]
    pub fn with_change(mut self, change: Option<&str>) -> Ending {
        if let Some(change) = change {
            let last = self.blocks.last_mut();
            let parts = last.map_or(&mut self.closing, |block| &mut block.parts);
            let first_step = parts
                .iter()
                .position(|part| matches!(part, BlockPart::Step(_)));
            parts.insert(
                first_step.unwrap_or(parts.len()),
                BlockPart::Text(change.to_owned()),
            );
        }
        self
    }

    fn add(&mut self, answer: &ChallengeResult<'_, '_>) {
        let mut block = Block::new(answer);
        block.parts.retain(|part| {
            let is_about_node =
                matches!(part, BlockPart::Cause(_) | BlockPart::Step(Step::Replay(_)));
            !is_about_node
                || !self
                    .blocks
                    .iter()
                    .any(|earlier| earlier.parts.contains(part))
        });
        self.blocks.push(block);
    }
}

impl Block {
    pub fn new(answer: &ChallengeResult<'_, '_>) -> Block {
        let (reason, mut parts) = match &answer.outcome {
            ChallengeOutcome::Passed(pass) => passed::describe(pass.recommendation(), answer),
            ChallengeOutcome::Incorrect {
                failure,
                partition_kind,
                ..
            } => failed::describe(failure, *partition_kind, answer),
            ChallengeOutcome::Missed(Miss::Limits) => missed::describe(answer),
            ChallengeOutcome::Missed(Miss::Storm(storm)) => missed::describe_storm(storm, answer),
            ChallengeOutcome::Undecided(doubt) => undecided::describe(doubt, answer),
        };

        parts.extend(rejections::delay_by_chance(answer).map(BlockPart::Text));
        parts.extend(service::rejection(answer).map(BlockPart::Text));
        parts.extend(rejections::refutations(answer).map(BlockPart::Text));
        parts.extend(
            answer
                .tuning_hint()
                .map(|tuning_hint| BlockPart::Cause(describe_tuning_hint(tuning_hint, answer))),
        );
        parts.extend(note_on_maelstrom(answer).map(BlockPart::Text));
        parts.extend(
            answer
                .patches
                .first()
                .map(|name| BlockPart::Step(Step::Apply(name.clone()))),
        );

        Block {
            question: answer.title(),
            limits: answer.limits.clone(),
            title: title(&answer.limits, &answer.title()),
            verdict: answer.outcome.name(),
            reason: reason + engine(answer),
            parts,
        }
    }

    pub fn headline(&self) -> String {
        format!("{}: {}{}", self.title, self.verdict, self.reason)
    }
}

fn title(limits: &Limits, question: &str) -> String {
    match limits.challenge {
        Some(_) => format!("Challenge {question}"),
        None => format!("Your limits ({question})"),
    }
}

/// Lists the failed or stopped runs whose reasons the blocks on a screen give.
pub(crate) fn explained_on_screen<'a>(conclusions: &Conclusions<'a>) -> Vec<&'a RunRecord> {
    let mut answers = conclusions.answers();
    if has_several_settings(conclusions) {
        answers.retain(designs::needs_block);
    }
    answers
        .iter()
        .take(MAX_BLOCKS)
        .flat_map(explained_runs)
        .collect()
}

/// Lists the failed or stopped runs whose reason the block of `answer` gives.
fn explained_runs<'a>(answer: &ChallengeResult<'_, 'a>) -> Vec<&'a RunRecord> {
    match (&answer.outcome, answer.basis) {
        (
            ChallengeOutcome::Incorrect { failure: run, .. }
            | ChallengeOutcome::Missed(Miss::Storm(run))
            | ChallengeOutcome::Undecided(Doubt::Storm(run)),
            _,
        ) => vec![run],
        (&ChallengeOutcome::Undecided(Doubt::Machine(trouble)), _)
        | (_, SupportingRuns::Unchecked(trouble)) => {
            vec![trouble.example]
        }
        (ChallengeOutcome::Passed(pass), _) => {
            rejections::failed_elsewhere(pass.recommendation(), answer)
                .into_iter()
                .take(1)
                .collect()
        }
        (ChallengeOutcome::Missed(Miss::Limits) | ChallengeOutcome::Undecided(_), _) => Vec::new(),
    }
}

/// Names the engine, as the end of a headline.
fn engine(answer: &ChallengeResult<'_, '_>) -> &'static str {
    let record = answer.deciding_run();
    let Some(record) = record.filter(|record| record.run.has_engine()) else {
        return "";
    };

    match (answer.basis, record.run.engine) {
        (SupportingRuns::Confirmed, _) => " (confirmed by Maelstrom)",
        (_, EngineKind::Maelstrom) => " (measured by Maelstrom)",
        _ if record.is_simulated() => " (simulated)",
        _ => " (measured in real time)",
    }
}

fn describe_tuning_hint(tuning_hint: TuningHint, answer: &ChallengeResult<'_, '_>) -> String {
    match tuning_hint {
        TuningHint::OtherTimer => {
            let timers = answer.conclusions.runs().notes().other_timers.iter();
            let timers: Vec<String> = timers
                .map(|timer| format!("`{}` ({})", timer.code, timer.place))
                .collect();
            format!(
                "The sweep has varied one timer, but messages or latency also depend on {}.",
                enumeration(&timers)
            )
        }
        TuningHint::ManyHops(hops) => format!(
            "A typical value makes {hops} hops. With fewer hops, a longer timeout would fit within the limits."
        ),
        TuningHint::EarlyBatches => {
            "Batches leave before their timer, so a longer timeout saves less than it could."
                .to_owned()
        }
    }
}

fn note_on_maelstrom(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    match answer.basis {
        SupportingRuns::Measured | SupportingRuns::Confirmed | SupportingRuns::AwaitsMaelstrom => {
            None
        }
        SupportingRuns::Unchecked(trouble) => Some(format!(
            "Maelstrom could not check this result, because {}. {}",
            undecided::trouble(trouble),
            undecided::way_out(trouble)
        )),
        SupportingRuns::OnlySimulated => Some(
            "Maelstrom was not started, because it would take minutes to show the same flood."
                .to_owned(),
        ),
    }
}

/// Returns the subject of sentences about the node.
fn the_node(answer: &ChallengeResult<'_, '_>) -> &'static str {
    if answer.scenario.node == Node::Bundled {
        "the node"
    } else {
        "your node"
    }
}

/// Says that the user's node had no run with partitions, which the challenges require.
fn untested_partitions(conclusions: &Conclusions<'_>) -> Option<&'static str> {
    let sweep = conclusions.runs();
    let attempts = sweep.attempts();
    let mut runs = attempts.iter().map(|attempt| &attempt.record.run);
    let is_untested = runs.all(|run| {
        run.node != Node::Bundled && run.has_settings() && PartitionKind::Short.apply(run).is_some()
    });
    (is_untested && !attempts.is_empty() && sweep.simulated().is_none())
        .then_some("Network partitions were not tested; a sweep with --challenge 3e tests them.")
}

/// Makes a sentence of a clause.
fn sentence(clause: &str) -> String {
    let mut text = format!("{}.", clause.trim_end_matches('.'));
    // The name of a node or of a metric keeps its case.
    let first_word = text.split(' ').next().unwrap_or_default();
    if first_word.bytes().all(|byte| byte.is_ascii_lowercase()) {
        text[..1].make_ascii_uppercase();
    }
    text
}

fn is_confirmed(answer: &ChallengeResult<'_, '_>) -> bool {
    answer
        .value()
        .is_some_and(|(_, best)| best.confirmation.is_some())
}

fn closing(answers: &[ChallengeResult<'_, '_>], conclusions: &Conclusions<'_>) -> Vec<BlockPart> {
    let mut parts = Vec::from_iter(value_for_all_limits(answers, conclusions).map(BlockPart::Text));
    if let Some(last) = answers.last() {
        parts.extend(forecast::further_designs(last));
    }
    parts.extend(caveats(answers, conclusions));
    parts
}

/// Says what the results do not cover: the challenge's settings, today's code, or the runs that are still to be made.
fn caveats(answers: &[ChallengeResult<'_, '_>], conclusions: &Conclusions<'_>) -> Vec<BlockPart> {
    let mut parts = Vec::from_iter(disclaimers(conclusions).into_iter().map(BlockPart::Text));

    let changed = first_names(&conclusions.today().changed_files, 3);
    if !changed.is_empty() {
        parts.push(BlockPart::Text(format!("The node has changed since this sweep began ({changed}). These results are for the earlier code.")));
    }

    // More runs cannot help, whether the sweep is finished or not.
    if let Some(parameter) = conclusions.proof().ignored_parameter() {
        let words = parameter.words();
        parts.push(BlockPart::Text(if conclusions.runs().has_script_lost_parameter() {
            format!("The script for Maelstrom has not passed on the {words}, so no row can pass. Repair the script, and repeat the sweep's command.")
        } else if conclusions.runs().stopping_parameter().is_some() {
            format!("The node ignores the {words}, so the figures at its values differ only by chance. Repeat the sweep's command to see the remedies.")
        } else {
            format!("The node ignores the {words}, or does not get it, so no row can pass. To judge a node without one, give --batch-timeout none.")
        }));
        return parts;
    }

    let is_final = answers
        .iter()
        .any(|answer| matches!(answer.basis, SupportingRuns::OnlySimulated));
    if let Some(sentence) = unfinished::sentence("The sweep", conclusions)
        && !is_final
    {
        let awaits_maelstrom = answers.iter().any(|answer| {
            matches!(answer.basis, SupportingRuns::AwaitsMaelstrom)
                && !matches!(answer.outcome, ChallengeOutcome::Undecided(_))
        });
        if awaits_maelstrom {
            parts.push(BlockPart::Text(
                "The sweep is unfinished: Maelstrom has not checked the result yet.".to_owned(),
            ));
        } else if !answers
            .iter()
            .any(|answer| matches!(answer.basis, SupportingRuns::Unchecked(_)))
        {
            parts.push(BlockPart::Text(sentence));
        }
        parts.push(BlockPart::Step(Step::to_finish(conclusions)));
    }
    parts
}

/// Says which of the different answers to two challenges passes both.
fn value_for_all_limits(
    answers: &[ChallengeResult<'_, '_>],
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let ([first, last], [_]) = (answers, conclusions.scenarios()) else {
        return None;
    };
    let best = [&first.outcome.passed()?.best, &last.outcome.passed()?.best];
    let both = format!(
        "both {} and {}",
        first.limits.challenge?, last.limits.challenge?
    );
    if best[0].run().configuration() == best[1].run().configuration() {
        return None;
    }

    let passing = best.into_iter().zip(answers).filter(|(candidate, _)| {
        answers
            .iter()
            .all(|answer| answer.passes_with(candidate.run()))
    });
    let choice = match passing.min_by(|(a, _), (b, _)| a.messages().total_cmp(&b.messages())) {
        Some((candidate, answer)) => {
            let patch = answer
                .patches
                .first()
                .map(|name| format!(" ({name})"))
                .unwrap_or_default();
            format!("{}{patch} passes {both}.", values(candidate.run()))
        }
        None => format!("Neither value has passed {both}."),
    };
    if answers.iter().any(|answer| answer.patches.is_empty()) {
        return Some(choice);
    }
    Some(format!(
        "The two patches are alternatives, so apply only one. {choice}"
    ))
}

/// Says of each challenge that no scenario has its settings, if so.
fn disclaimers(conclusions: &Conclusions<'_>) -> Vec<String> {
    let mut sentences = Vec::new();
    for limits in conclusions.limits() {
        let scenarios = conclusions.scenarios().iter();
        let of_each: Option<Vec<String>> = scenarios
            .map(|scenario| limits.disclaimer([&scenario.run().settings]))
            .collect();
        let shortest = of_each.into_iter().flatten().min_by_key(String::len);
        sentences.extend(shortest.map(|text| format!("Note that this is {text}.")));
    }
    sentences
}
