//! Pairs two designs. The line of change, `plot`, `compare` and its gate all take their pair from here.
//!
//! Two answers to the same question are a pair. Failing that, the runs of one timeout are. Anything else would credit an
//! edit with the effect of another timeout, engine or challenge.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};

use super::step::MedianChange;
use crate::Proof;
pub use crate::conclusions::no_answer::NoAnswer;
use crate::conclusions::no_answer::{Scope, lack_of_answer, scope};
use crate::conclusions::{Candidate, Decision, RowVerdict};
use crate::runs::PartitionKind;
use crate::runs::SkipReason;
use crate::series::has_idle_timer;
use crate::{Conclusions, SweepRuns, View, conclude};

/// A design at one configuration.
#[derive(Clone, Debug)]
pub struct Side<'a> {
    pub runs: Vec<&'a RunRecord>,
    pub verdict: RowVerdict,
}

/// A design at the configuration that stands for it.
#[derive(Clone, Debug)]
pub struct DesignAtBest<'a> {
    pub(crate) side: Side<'a>,
    /// Its recommended timeout, or else that of its forecast.
    pub timeout_ms: Option<u64>,
}

/// Why two sweeps cannot be compared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Unpaired {
    Engines,
    Settings,
    /// One is the node itself, the other a forecast for it behind the batcher.
    Forecast,
    /// The two share no timeout, and one has no answer.
    Before(NoAnswer),
    After(NoAnswer),
    /// They have chosen among different timeouts, and share none.
    Timeouts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComparisonBasis {
    Answers,
    EqualTimeouts,
}

/// Which answers are a pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pairing {
    /// Those that were chosen among the same timeouts, so that only the code can make them differ.
    LikeScopes,
    /// Any two that have passed.
    Passes,
}

/// How a design has changed within one set of limits.
#[derive(Clone, Debug)]
pub struct Change<'a> {
    pub limits: Limits,
    pub basis: ComparisonBasis,
    pub before: Side<'a>,
    pub after: Side<'a>,
    /// Both designs at a timeout that they share. It tells whether the code or the timeouts make two answers differ.
    pub(super) control: Option<[Side<'a>; 2]>,
    /// Whether the later design fails only with partitions that the earlier has not met.
    pub has_harder_check: bool,
}

impl<'a> Side<'a> {
    fn new(candidate: &Candidate<'a>, decision: &Decision<'a>) -> Side<'a> {
        Side {
            runs: candidate.runs.clone(),
            verdict: RowVerdict::new(candidate, decision),
        }
    }

    pub fn run(&self) -> &'a RunSpec {
        &self.runs[0].run
    }

    /// Returns `None` if the node has no timer, or one that holds no value back.
    pub fn batch_timeout_ms(&self) -> Option<u64> {
        if has_idle_timer(&self.runs) {
            None
        } else {
            self.run().batch_timeout_ms()
        }
    }

    /// Returns whether a run was not correct, with or without partitions.
    pub fn has_failed(&self) -> bool {
        self.verdict.has_unfit_design || self.runs.iter().any(|run| run.has_failed())
    }
}

impl<'a> DesignAtBest<'a> {
    pub fn new(sweep: &'a SweepRuns, limits: &Limits) -> Result<DesignAtBest<'a>, NoAnswer> {
        DesignAtBest::from_conclusions(
            &conclude(sweep, View::new(std::slice::from_ref(limits))),
            limits,
        )
    }

    fn from_conclusions(
        conclusions: &Conclusions<'a>,
        limits: &Limits,
    ) -> Result<DesignAtBest<'a>, NoAnswer> {
        let sweep = conclusions.runs();
        let storm = sweep.storm().and_then(RunRecord::min_msgs_per_op);
        let decision = match (conclusions.scenarios(), storm) {
            ([_, _, ..], _) => return Err(NoAnswer::SeveralScenarios),
            (_, Some(at_least)) if !sweep.grid().iter().any(RunRecord::is_result) => {
                return Err(NoAnswer::Storm(at_least));
            }
            ([], _) => return Err(NoAnswer::Unfinished),
            ([scenario], _) => &scenario.decisions()[0],
        };
        lack_of_answer(decision, sweep, limits).map_or(Ok(()), Err)?;
        let candidate = decision.subject(sweep).ok_or(NoAnswer::Unfinished)?;
        let mut decisions = [conclusions]
            .into_iter()
            .chain(conclusions.with_batcher())
            .flat_map(Conclusions::decisions);
        Ok(DesignAtBest {
            side: Side {
                runs: candidate.runs.clone(),
                verdict: RowVerdict::of_subject(
                    candidate,
                    decision,
                    &conclusions.result_of(decision),
                ),
            },
            timeout_ms: decisions
                .find_map(|(_, decision)| decision.recommendation()?.run().batch_timeout_ms()),
        })
    }
}

/// Pairs two sweeps within `limits`.
pub fn pair<'a>(
    before: &'a SweepRuns,
    after: &'a SweepRuns,
    limits: &Limits,
) -> Result<Change<'a>, Unpaired> {
    pair_by(Pairing::LikeScopes, before, after, limits)
}

fn pair_by<'a>(
    pairing: Pairing,
    before: &'a SweepRuns,
    after: &'a SweepRuns,
    limits: &Limits,
) -> Result<Change<'a>, Unpaired> {
    if let Some((old, new)) = before.grid().first().zip(after.grid().first()) {
        if old.run.engine != new.run.engine {
            return Err(Unpaired::Engines);
        }
        if old.settings() != new.settings() {
            return Err(Unpaired::Settings);
        }
        if old.run.has_batcher() != new.run.has_batcher() {
            return Err(Unpaired::Forecast);
        }
    }
    let [old, new] =
        [before, after].map(|sweep| conclude(sweep, View::new(std::slice::from_ref(limits))));
    let have_like_scopes = match [before, after].map(scope) {
        [Scope::None, _] | [_, Scope::None] => true,
        [old, new] => old == new,
    };
    let control = at_equal_timeouts(&old, &new);
    let failed = Vec::from_iter(
        Proof::new(after)
            .failed_with_partitions()
            .map(|failed| PartitionKind::of(&failed.record.run)),
    );
    let has_harder_check = !failed.is_empty()
        && !failed
            .iter()
            .any(|partition_kind| before.has_tried(*partition_kind));
    let unpaired =
        match [&old, &new].map(|conclusions| DesignAtBest::from_conclusions(conclusions, limits)) {
            [Ok(old), Ok(new)]
                if match pairing {
                    Pairing::LikeScopes => have_like_scopes,
                    Pairing::Passes => {
                        old.side.verdict.is_recommended && new.side.verdict.is_recommended
                    }
                } =>
            {
                return Ok(Change {
                    limits: limits.clone(),
                    basis: ComparisonBasis::Answers,
                    before: old.side,
                    after: new.side,
                    control,
                    has_harder_check,
                });
            }
            [Err(lack), _] => Unpaired::Before(lack),
            [_, Err(lack)] => Unpaired::After(lack),
            [Ok(_), Ok(_)] => Unpaired::Timeouts,
        };
    let [before, after] = control.ok_or(unpaired)?;
    Ok(Change {
        limits: limits.clone(),
        basis: ComparisonBasis::EqualTimeouts,
        before,
        after,
        control: None,
        has_harder_check,
    })
}

/// Pairs two sweeps within each of `limits`, and keeps the pairs on the best basis. Fails if there is none.
pub fn changes<'a>(
    before: &'a SweepRuns,
    after: &'a SweepRuns,
    limits: &[Limits],
) -> Result<Vec<Change<'a>>, Unpaired> {
    let no_limits = [Limits::default()];
    let limits = if limits.is_empty() {
        &no_limits
    } else {
        limits
    };
    let mut changes = Vec::new();
    let mut unpaired = Unpaired::Timeouts;
    for limits in limits {
        match pair(before, after, limits) {
            Ok(change) => changes.push(change),
            Err(reason) => unpaired = reason,
        }
    }
    if changes
        .iter()
        .any(|change| change.basis == ComparisonBasis::Answers)
    {
        changes.retain(|change| change.basis == ComparisonBasis::Answers);
    }
    if changes.is_empty() {
        Err(unpaired)
    } else {
        Ok(changes)
    }
}

/// Pairs the sweeps of `compare`, which may have different nodes and timeouts: at their answers, or else wherever both
/// have a best timeout, or else at an equal timeout. Two plain grids that `have_paired_rows` need no such pair.
pub fn side_by_side<'a>(
    [before, after]: [&'a SweepRuns; 2],
    limits: &[Limits],
    have_paired_rows: bool,
) -> Vec<Change<'a>> {
    let mut paired = Vec::new();
    if !are_plain_grids(before, after) {
        paired = changes(before, after, limits).unwrap_or_default();
    } else if have_paired_rows {
        return paired;
    }
    if paired
        .iter()
        .any(|change| change.basis == ComparisonBasis::Answers)
    {
        return paired;
    }

    let at_best: Vec<Change<'a>> = limits
        .iter()
        .filter_map(|limits| pair_by(Pairing::Passes, before, after, limits).ok())
        .filter(|change| change.basis == ComparisonBasis::Answers)
        .collect();
    if at_best.is_empty() { paired } else { at_best }
}

/// Finds the shared configuration with the most runs. Among equals, the later sweep's answer or own value comes first.
fn at_equal_timeouts<'a>(
    before: &Conclusions<'a>,
    after: &Conclusions<'a>,
) -> Option<[Side<'a>; 2]> {
    let ([old], [new]) = (before.scenarios(), after.scenarios()) else {
        return None;
    };
    // Two different nodes share no configuration, but may share its values.
    let is_one_pair = old.series().len() == 1 && new.series().len() == 1;
    let [old, new] = [old, new].map(|scenario| &scenario.decisions()[0]);
    let mut pairs = Vec::new();
    for later in new.candidates() {
        let twin = old.candidates().iter().find(|earlier| {
            earlier.run().configuration() == later.run().configuration()
                || is_one_pair && earlier.run().values() == later.run().values()
        });
        pairs.extend(twin.map(|earlier| [Side::new(earlier, old), Side::new(later, new)]));
    }
    pairs.retain(|pair| {
        pair.iter()
            .all(|side| side.runs.iter().any(|run| run.is_result()))
    });
    pairs.into_iter().max_by_key(|[earlier, later]| {
        let has_repetitions = earlier.runs.len().min(later.runs.len()) > 1;
        (
            has_repetitions,
            later.verdict.is_recommended,
            after.runs().has_source_values(later.run()),
        )
    })
}

/// Returns whether two sweeps are compared by their rows, and not at their answers.
pub(crate) fn are_plain_grids(before: &SweepRuns, after: &SweepRuns) -> bool {
    !before.has_searched() && !after.has_searched() && have_comparable_rows(before, after)
}

/// Returns whether equal timeouts mean the same in both sweeps, and both have made their listed runs.
pub fn have_comparable_rows(before: &SweepRuns, after: &SweepRuns) -> bool {
    let [old, new] = [before, after].map(|sweep| sweep.missing_data().skip_reason);
    old == new
        && old != Some(SkipReason::OnRequest)
        && (scope(before) == Scope::None) == (scope(after) == Scope::None)
}

impl Unpaired {
    /// Words the reason, for two sweeps with these names.
    pub fn describe(self, [before, after]: [&str; 2]) -> String {
        let (name, lack) = match self {
            Unpaired::Engines => return format!("{before} and {after} have different engines"),
            Unpaired::Settings => return format!("{before} and {after} have different settings"),
            Unpaired::Forecast => return format!("one of {before} and {after} is only a forecast"),
            Unpaired::Timeouts => return format!("{before} and {after} have no timeout in common"),
            Unpaired::Before(lack) => (before, lack),
            Unpaired::After(lack) => (after, lack),
        };
        match lack {
            NoAnswer::NotSearched => format!("{name} has searched only within other limits"),
            NoAnswer::Unfinished => format!("{name} is unfinished"),
            NoAnswer::Storm(at_least) => {
                format!(
                    "{name} was stopped early, because it needs at least {} msgs/op",
                    at_least.floor()
                )
            }
            NoAnswer::SeveralScenarios => format!("{name} has several combinations of settings"),
        }
    }
}

impl Change<'_> {
    /// Tests each of the `metrics` that both sides have. A change up to `threshold` counts as noise.
    pub fn steps(&self, metrics: &[Metric], threshold: f64) -> Vec<MedianChange> {
        MedianChange::all(self, metrics, threshold)
    }
}
