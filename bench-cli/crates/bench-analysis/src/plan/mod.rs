//! Chooses the runs of a sweep: one pure function from the request and the attempts so far to the next wave.
//!
//! ```text
//! initial run ─► probes ─► checks and runs with partitions ─► the answer ─► the grid ─► the rest of the forecasts
//!   └─► if every timeout needs too many messages: the same steps with a batcher in front of the node
//! ```
//!
//! A *wave* is a set of runs that do not depend on each other's results. The *listed* runs are those of the grid, and
//! become the rows of `sweep.csv`. A *series* is a set of runs that differ only in their batch timeout. A *probe* is a
//! short run at a candidate timeout, and a *check* confirms a timeout with fresh runs of full length. A *forecast*
//! measures what the node would achieve behind a batcher, or on the topology `tree4`.
//!
//! [`plan`] walks through these steps from the start each time. A step whose runs exist returns their result, and the
//! first step that lacks runs returns the missing runs as a [`Halt`]. So a sweep resumes wherever it was stopped, and
//! `plot` can tell what is missing. If the user has listed the timeouts, or has asked for several series without
//! `--answer-only`, the grid is measured first and replaces the initial run and the probes.
//!
//! | module | what it decides |
//! |---|---|
//! | `steps` | the order of the steps, and which of them a node needs |
//! | `initial_run` | which later runs can be skipped, given the first run of the unmodified node |
//! | `provisional` | what that first run says about the limits |
//! | `each_series` | with `--answer-only` and several series, which series get the runs that prove their results |
//! | `listed` | the rows of `sweep.csv` |
//! | `partitions` | when to make the runs that prove a configuration correct, such as those with partitions |
//! | `proposal` | where a search under Maelstrom starts, in place of its probes |
//! | `search` | the probes and the checks within one series |
//! | `tune` | the race of `tune`, which proposes a configuration in place of that search |
//! | `checker` | how many fresh runs a proposed configuration gets, and what they show |
//! | `check` | whether the figures of those runs confirm it |
//! | `line` | which timeout the runs so far point to |
//! | `cut` | how much lower the line aims if the user has shortened the runs |
//! | `loss` | whether a shorter timeout may stop the node from losing values |
//! | `short_runs` | how long the initial run and a probe last |
//! | `forecast` | the runs with a batcher and on `tree4` |
//! | `outlook` | what is expected after the next wave |

mod checker;
mod cut;
mod each_series;
#[cfg(any(test, feature = "test-support"))]
pub mod examples;
mod forecast;
mod initial_run;
mod line;
mod listed;
mod loss;
mod outlook;
mod partitions;
pub mod proof_runs;
mod proposal;
pub mod provisional;
mod search;
mod short_runs;
mod steps;
mod tally;
#[cfg(test)]
mod tests;
pub mod tune;
mod wave;

use std::borrow::Cow;
use std::time::Duration;

use bench_data::spec::defaults::are_default_timeouts;
use bench_data::spec::file::DEFAULT_BATCH_TIMEOUTS;
use bench_data::spec::{Limits, Node, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::value::ParameterValue;

pub use self::forecast::TIMER;
pub use self::line::{AIMED_LOAD, leave_room, room_for_maelstrom, timeout_step};
pub use self::outlook::UnfinishedStep;
pub(crate) use self::proposal::has_objection;

use self::steps::Planner;
pub use self::tally::{RunsLeft, Tally};
pub use self::wave::{RunBatch, Wave};
use crate::grid_plan::PlanChange;
use crate::proof::Proof;
use crate::runs::{Length, NodeVariant, is_tried_with_partitions};
pub use crate::runs::{PlanningOptions, Revision, SkipReason};
use crate::{SweepRuns, Warning};

/// What the user asks of a sweep.
#[derive(Clone, Debug)]
pub struct SweepRequest {
    /// The node and its settings.
    pub spec: SweepSpec,
    /// Whether all runs of `spec` are wanted. They are not for `tune`, which chooses among them.
    pub wants_whole_grid: bool,
    /// How the command changes the plan of a stored sweep. `None` if it asks for the runs of `spec`.
    pub plan_change: Option<PlanChange>,
    pub limits: Vec<Limits>,
    pub planning: PlanningOptions,
    /// The values of the varied constants in the node's source.
    pub source_values: Vec<(String, ParameterValue)>,
    /// Whether the search may recommend a timeout that is not in the grid. That requires a source to patch, a
    /// batcher, or `--answer-only`.
    pub can_search: bool,
    /// The spec of the same node behind a batcher, or `None` if such a forecast is not possible.
    pub spec_with_batcher: Option<SweepSpec>,
    /// Whether the sweep stops if the unmodified node fails. `--skip-preflight` turns this off.
    pub ends_at_failure: bool,
    /// The timeout that was recommended for the previous version of the node, under the last entry of `limits`. The
    /// first probes are placed around this timeout.
    pub earlier_answer_ms: Option<u64>,
    /// The length and seed of a correct trial run of the unmodified code, which `--source` made while looking for the
    /// constant that sets the batch timeout. That trial may replace the initial run.
    pub trial: Option<(Length, u64)>,
}

/// The planner's decision: the next wave of runs, and what is expected after it.
#[derive(Clone, Debug, Default)]
pub struct NextSteps {
    /// `None` if the sweep is finished or blocked.
    pub wave: Option<Wave>,
    /// The unfinished steps of the sweep: that of `wave`, and those of the waves expected after it.
    pub(crate) missing: Vec<UnfinishedStep>,
    /// The number of runs of full length that are expected after `wave`.
    pub runs_after: usize,
    /// How many runs the sweep has ended on its engine.
    pub runs_done: usize,
    /// The changes to the stored confirmations that the attempts call for, in order.
    pub revisions: Vec<Revision>,
    /// Whether the sweep may have other runs than its listed ones.
    pub has_runs_beyond_grid: bool,
    /// Whether the answer is known. The remaining runs are for the fitted lines and the forecasts, and change the
    /// answer only if they contradict it.
    pub is_answered: bool,
    /// Whether the search cannot continue, because a problem of the machine, such as overload, has made some runs
    /// inconclusive. Resuming the sweep repeats those runs.
    pub is_blocked: bool,
    /// Why listed runs are left out, if some are.
    pub skip_reason: Option<SkipReason>,
    /// The variants whose search has ended.
    pub searched: Vec<NodeVariant>,
    /// What to tell the user before `wave`.
    pub notes: Vec<String>,
    pub warnings: Vec<Warning>,
    /// The time after which no further run of `wave` may start, because of a budget.
    pub starts_within: Option<Duration>,
}

impl NextSteps {
    /// Returns the number of runs that are expected from now on.
    pub fn runs_left(&self) -> usize {
        self.wave.iter().flat_map(Wave::runs).count() + self.runs_after
    }
}

/// Why a step cannot return its result yet.
#[derive(Debug)]
enum Halt {
    Run(Wave),
    Revise(Revision),
    /// A problem of the machine, such as overload, has made the step's runs inconclusive. More runs would probably be
    /// inconclusive too.
    Inconclusive,
    Invalid(anyhow::Error),
}

impl Halt {
    /// Asks for a wave of one batch. `note` tells the user what it is for.
    fn run<T>(note: impl Into<String>, batch: RunBatch) -> Result<T, Halt> {
        Err(Halt::Run(Wave::new(note, batch)))
    }
}

impl From<anyhow::Error> for Halt {
    fn from(error: anyhow::Error) -> Halt {
        Halt::Invalid(error)
    }
}

/// Returns the next wave for `request`, or that there is none.
///
/// # Errors
/// If the node's arguments cannot be built for a run.
pub fn plan<'a>(request: &SweepRequest, proof: impl Into<Proof<'a>>) -> anyhow::Result<NextSteps> {
    let given: Proof<'a> = proof.into();
    let mut attempts = Cow::Borrowed(given.runs());
    let mut revisions = Vec::new();
    loop {
        let proof = Proof::new(&attempts).with_unbuildable(given.unbuildable_ms());
        let mut planner = Planner::new(request, proof);
        let wave = match planner.walk_until_blocked() {
            Ok(()) | Err(Halt::Inconclusive) => None,
            Err(Halt::Run(mut wave)) => {
                planner.add_further_runs(&mut wave)?;
                Some(wave)
            }
            Err(Halt::Invalid(error)) => return Err(error),
            Err(Halt::Revise(revision)) => {
                attempts.to_mut().revise(&revision);
                revisions.push(revision);
                continue;
            }
        };
        match &wave {
            Some(wave) => log::debug!(
                "next wave {:?}: {:?}",
                wave.note,
                wave.runs()
                    .map(|(batch, run)| (batch.purpose, run.batch_timeout))
                    .collect::<Vec<_>>()
            ),
            None => log::debug!(
                "no further wave; reason for skipped runs: {:?}, blocked: {}",
                planner.skip_reason,
                planner.is_blocked
            ),
        }
        return Ok(NextSteps {
            revisions,
            ..planner.into_next_steps(wave)
        });
    }
}

pub fn varies_only_timeout(spec: &SweepSpec) -> bool {
    spec.grid
        .axes
        .iter()
        .all(|(parameter, values)| values.len() == 1 || *parameter == Parameter::BatchTimeout)
}

impl SweepRequest {
    /// Returns the rows of `sweep.csv` that the command asks for.
    pub fn listed_runs(&self) -> anyhow::Result<Vec<RunSpec>> {
        match &self.plan_change {
            Some(change) => Ok(change.wanted.clone()),
            None => self.spec.runs(),
        }
    }

    /// Returns whether the runs are of a user's node, and differ at most in their timeouts.
    pub fn is_one_series_of_users_node(&self) -> bool {
        self.spec.node != Node::Bundled && varies_only_timeout(&self.spec)
    }

    /// Returns whether the sweep may have other runs than its listed ones.
    pub fn has_runs_beyond_grid(&self) -> bool {
        let SweepRequest {
            spec,
            can_search,
            spec_with_batcher: batched,
            limits,
            ..
        } = self;
        !limits.is_empty() && (*can_search || batched.is_some() || is_tried_with_partitions(spec))
    }

    pub fn has_source_values(&self, run: &RunSpec) -> bool {
        run.has_values(&self.source_values)
    }

    /// Returns whether `run` measures the node as the user has it: without a batcher, and with its own timeout if it has one.
    pub fn is_unmodified(&self, run: &RunSpec) -> bool {
        !run.has_batcher() && (run.batch_timeout.is_none() || self.has_source_values(run))
    }

    /// Returns whether the user has asked for runs at a timeout of `ms`, explicitly or through the default list. The
    /// source's own timeout does not count if it was only added to the default list.
    pub fn lists_timeout(&self, ms: u64) -> bool {
        if self.planning.may_choose_timeouts {
            return !self.planning.answer_only
                && DEFAULT_BATCH_TIMEOUTS
                    .split(',')
                    .any(|listed| listed.parse() == Ok(ms));
        }
        let listed = self.spec.grid.values(&Parameter::BatchTimeout);
        listed
            .iter()
            .any(|choice| choice.value.size() == Some(ms as f64))
    }

    /// Returns whether `--answer-only` has an effect: whether the planner can find the answer without the whole grid.
    pub fn supports_answer_only(&self) -> bool {
        let attempts = SweepRuns::default();
        let planner = Planner::new(self, Proof::new(&attempts));
        planner.begins_with_answer()
            || planner.searches_each_series()
            || self.spec_with_batcher.is_some() && !planner.has_timeouts()
    }

    /// Reconstructs the request of a stored sweep, but with these `limits`. Returns `None` if no spec is stored.
    pub(crate) fn stored(attempts: &SweepRuns, limits: &[Limits]) -> Option<SweepRequest> {
        let spec = attempts.notes().spec.clone()?;
        let has_defaults = spec.has_default_timeouts()
            || attempts
                .notes()
                .batcher_timeouts
                .as_ref()
                .is_some_and(are_default_timeouts);
        let batched = match &attempts.notes().batcher_timeouts {
            Some(timeouts) => spec
                .behind_batcher(timeouts)
                .inspect_err(|error| {
                    log::debug!("the stored batcher timeouts are ignored: {error:#}")
                })
                .ok(),
            // Building the spec of this forecast needs the node's source, which is not available here. The spec is
            // therefore known only if the forecast has begun and has stored it.
            None => attempts
                .of_variant(NodeVariant::BATCHER)
                .and_then(|forecast| forecast.notes().spec.clone()),
        };
        Some(SweepRequest {
            wants_whole_grid: attempts.missing_data().unfinished_grid.is_some(),
            plan_change: None,
            limits: limits.to_vec(),
            source_values: attempts.notes().source_values.clone(),
            planning: attempts.notes().planning.unwrap_or(PlanningOptions {
                may_choose_timeouts: has_defaults,
                ..PlanningOptions::default()
            }),
            can_search: attempts.notes().tuned.is_none() && attempts.can_search(),
            spec_with_batcher: batched,
            ends_at_failure: attempts.missing_data().skip_reason == Some(SkipReason::Fails),
            earlier_answer_ms: attempts.notes().earlier_answer_ms,
            trial: None,
            spec,
        })
    }

    /// Like [`plan`], for callers that only describe `sweep`, and can do without its next steps.
    fn next_steps(&self, sweep: &SweepRuns) -> Option<NextSteps> {
        plan(self, sweep)
            .inspect_err(|error| log::debug!("the next steps are not planned: {error:#}"))
            .ok()
    }
}
