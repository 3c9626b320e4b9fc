//! Chooses the runs of `tune`. A race proposes a configuration, which is then checked and proven as that of a sweep is.
//!
//! ```text
//! Round ─► Results ─► Blame ─► Round … ─► Check ─► Proof ─► Ended
//!   ▲                                       │        │
//!   └───────────────── refuted ─────────────┴────────┘
//! ```
//!
//! Unlike [`plan`](super::plan), a [`Tuner`] remembers its step from one wave to the next. A race has many rounds, and
//! each assesses all candidates, so replaying them for every wave would cost more than the runs of the bundled node do.
//! A resumed search asks for the same waves from the start, and the runs that are stored are not made again.
//!
//! | module | what it decides |
//! |---|---|
//! | `space` | the configurations to choose from |
//! | `race` | what to measure next, and which candidate leads |
//! | `proposal` | what the check and the proof of the leader mean for the race |
//! | `confirmed` | whether what an earlier command has confirmed still stands |
//! | `budget` | how many runs are left |

mod budget;
mod confirmed;
mod proposal;
mod race;
mod space;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use anyhow::bail;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Grid, Limits, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;
use bench_harness::plural::count;

pub use self::budget::{Budget, TimeBudget};
pub use self::proposal::assess_check;
use self::proposal::{Proposal, RuledOut};
use self::race::{Cost, Next, Race};
pub use self::space::Space;
use super::steps::Planner;
use super::{Halt, NextSteps, PlanningOptions, RunBatch, SweepRequest, varies_only_timeout};
use crate::Proof;
use crate::advice::Assessed;
use crate::advice::describe::describe;
use crate::passing::Judge;
use crate::runs::{Check, NodeVariant, Purpose};
use crate::{Series, SweepRuns, Warning};

/// The number of checks to reserve budget for, since the first may fail.
const RESERVED_CHECKS: usize = 2;

/// What the user asks of one search.
#[derive(Clone, Debug)]
pub struct Tuning {
    /// The values to choose from, and the engine of the race. Its repetitions are the fewest runs that confirm a result.
    pub spec: SweepSpec,
    /// The values of all searches that share the folder.
    pub whole: Grid,
    /// The values of the varied constants in the node's source.
    pub source_values: Vec<(String, ParameterValue)>,
    pub check_engine: EngineKind,
    pub limits: Limits,
    pub minimize: Metric,
    pub budget: Option<Budget>,
    /// The number of configurations that the first round aims for.
    pub first_round: usize,
}

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchEnd {
    /// Further runs are unlikely to confirm a better configuration.
    Settled,
    /// The budget is used up.
    Budget,
    /// The user stopped the search.
    Interrupted,
}

/// A configuration that meets the limits.
#[derive(Clone, Debug)]
pub struct TunedConfiguration {
    /// The configuration, with the predictions from the runs that confirmed it.
    pub configuration: Assessed,
    /// A sweep that runs only this configuration.
    pub sweep: SweepSpec,
    /// The folder of the runs that confirmed it.
    pub check: PathBuf,
}

/// What a search does next. A step that halts for runs is taken again, unless it has named its successor.
#[derive(Clone, Debug)]
enum Step {
    Round {
        is_first: bool,
    },
    /// Gives the race the rows of the runs with these identities.
    Results {
        runs: Vec<RunSpec>,
        is_first: bool,
    },
    Blame {
        is_first: bool,
    },
    Check(Proposal),
    Proof(Proposal),
    /// Nothing new is confirmed, so the search falls back on an earlier result.
    Fallback(SearchEnd),
    Ended(SearchEnd),
}

/// A search in progress.
pub struct Tuner {
    tuning: Tuning,
    /// Its spec has every value that was given or tried.
    request: SweepRequest,
    race: Race,
    step: Step,
    /// The runs of each finished check.
    checks: Vec<Vec<RunRecord>>,
    ruled_out: Vec<RuledOut>,
    confirmed_before: Option<Check>,
    pub recommended: Option<TunedConfiguration>,
    notes: Vec<String>,
    warnings: Vec<Warning>,
}

impl Tuner {
    /// Begins a search in a folder that has the attempts `stored`.
    pub fn new(tuning: Tuning, stored: &SweepRuns) -> Tuner {
        let cost = if tuning.spec.backend().spawns_process() {
            Cost::Seconds
        } else {
            Cost::Milliseconds
        };
        let space = Space::new(&tuning.spec, &tuning.source_values);
        let request = SweepRequest {
            spec: tuning.spec.clone(),
            wants_whole_grid: false,
            plan_change: None,
            limits: vec![tuning.limits.clone()],
            planning: PlanningOptions::default(),
            source_values: tuning.source_values.clone(),
            can_search: true,
            spec_with_batcher: None,
            ends_at_failure: false,
            earlier_answer_ms: None,
            trial: None,
        };

        let mut tuner = Tuner {
            race: Race::new(space, &tuning.limits, tuning.minimize, cost),
            tuning,
            request,
            step: Step::Round { is_first: true },
            checks: Vec::new(),
            ruled_out: Vec::new(),
            confirmed_before: None,
            recommended: None,
            notes: Vec::new(),
            warnings: Vec::new(),
        };
        tuner.confirmed_before = tuner.recall(stored);
        tuner.update_spec(Proof::new(stored));
        tuner
    }

    pub fn request(&self) -> &SweepRequest {
        &self.request
    }

    pub fn space(&self) -> &Space {
        &self.race.space
    }

    /// Returns `None` while the search goes on.
    pub fn ending(&self) -> Option<SearchEnd> {
        match self.step {
            Step::Ended(ending) => Some(ending),
            _ => None,
        }
    }

    pub fn configurations_tried(&self) -> usize {
        self.race.candidates.len()
    }

    pub fn runs_of_checks(&self) -> usize {
        self.race.checked
    }

    /// Starts the race from `records` of an earlier sweep. They do not count against the budget.
    ///
    /// # Errors
    /// If the node's arguments cannot be built for one of them.
    pub fn reuse(&mut self, records: Vec<RunRecord>) -> anyhow::Result<()> {
        let points = records
            .iter()
            .filter_map(|record| self.race.space.point_of(&record.run));
        self.race.enter(points.collect())?;

        self.race.reused = records.len();
        self.race.take(records);
        Ok(())
    }

    /// Returns the next wave, given the attempts after the last one.
    ///
    /// # Errors
    /// If the runs say nothing about the node, or its arguments cannot be built for a run.
    pub fn plan(&mut self, proof: Proof<'_>, clock: TimeBudget) -> anyhow::Result<NextSteps> {
        self.update_spec(proof);
        self.update_judge(proof);

        let wave = match self.walk(proof, clock) {
            Ok(()) => None,
            Err(Halt::Run(wave)) => Some(wave),
            Err(Halt::Invalid(error)) => return Err(error),
            Err(Halt::Inconclusive) => bail!(
                "the check is undecided, because the machine was too busy for its runs to count\n\
                 Repeat the command when it is idle; finished runs are saved."
            ),
            Err(Halt::Revise(_)) => unreachable!("only the search of a sweep revises its checks"),
        };

        // The budget does not limit the runs of a proof. Without them, the search would have no result.
        let reserved_checks = match self.step {
            Step::Results { .. } => Some(RESERVED_CHECKS),
            Step::Check(_) => Some(0),
            _ => None,
        };
        Ok(NextSteps {
            wave,
            notes: std::mem::take(&mut self.notes),
            warnings: std::mem::take(&mut self.warnings),
            starts_within: reserved_checks.and_then(|checks| self.time_to_start(checks, clock)),
            ..NextSteps::default()
        })
    }

    fn walk(&mut self, proof: Proof<'_>, clock: TimeBudget) -> Result<(), Halt> {
        loop {
            self.step = match self.step.clone() {
                Step::Round { is_first } => self.begin_round(is_first, proof, clock)?,
                Step::Results { runs, is_first } => {
                    self.take_results(&runs, proof)?;
                    Step::Blame { is_first }
                }
                Step::Blame { is_first } => self.blame(is_first, proof)?,
                Step::Check(proposal) => self.check(proposal, proof, clock)?,
                Step::Proof(proposal) => self.prove(&proposal, proof)?,
                Step::Fallback(ending) => self.fall_back(ending, proof)?,
                Step::Ended(_) => return Ok(()),
            };
        }
    }

    /// Halts for the runs that the race asks for. If there are none, or the budget allows none, proposes the leader.
    fn begin_round(
        &mut self,
        is_first: bool,
        proof: Proof<'_>,
        clock: TimeBudget,
    ) -> Result<Step, Halt> {
        let left = self.runs_left(RESERVED_CHECKS, clock);
        let next = if is_first {
            Next::Try(self.race.space.coarse(self.tuning.first_round))
        } else {
            self.race.next(left)
        };
        let (mut runs, note) = self.runs_of(next)?;
        self.update_spec(proof);

        if runs.is_empty() && is_first {
            // The runs of an earlier sweep cover the first round.
            return Ok(Step::Round { is_first: false });
        }
        if runs.is_empty() {
            return self.propose(self.race.leader(), SearchEnd::Settled, proof, clock);
        }
        if left == 0 {
            // A small budget may end the race before any candidate has a verdict. The check then gives one.
            return self.propose(self.race.best_so_far(), SearchEnd::Budget, proof, clock);
        }

        runs.truncate(left);
        self.report(runs.len(), self.race.best_so_far());
        self.step = Step::Results {
            runs: runs.iter().map(RunSpec::identity).collect(),
            is_first,
        };
        let spec = self.request.spec.clone();
        let batch = RunBatch {
            folder: PathBuf::new(),
            ..RunBatch::new(NodeVariant::ORIGINAL, Purpose::Search, spec, runs)
        };
        Halt::run(note, batch)
    }

    /// Enters the new candidates of a round, and returns its runs with a note for the user.
    fn runs_of(&mut self, next: Next) -> anyhow::Result<(Vec<RunSpec>, String)> {
        let (wanted, note) = match next {
            Next::Settled => return Ok(Default::default()),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let note = format!("search: try {} once", count(entered.len(), "configuration"));
                (entered.into_iter().map(|index| (index, 1)).collect(), note)
            }
            Next::Repeat(wanted) => {
                let configurations = count(wanted.len(), "configuration");
                (
                    wanted,
                    format!("search: repeat {configurations} that may be best"),
                )
            }
        };

        let mut runs = Vec::new();
        for (index, most) in wanted {
            let candidate = &self.race.candidates[index];
            for repetition in candidate.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&candidate.point, repetition)?);
            }
        }
        Ok((runs, note))
    }

    /// Fails if the engine has failed in every run of the race. A run that was killed leaves the search undecided instead.
    fn take_results(&mut self, runs: &[RunSpec], proof: Proof<'_>) -> anyhow::Result<()> {
        let rows = proof.runs().grid().iter();
        self.race.take(
            rows.filter(|row| runs.contains(&row.run.identity()))
                .cloned(),
        );

        if (self.race.records()).all(|record| is_spoiled(record) && !record.is_undecided()) {
            let records: Vec<RunRecord> = self.race.records().cloned().collect();
            ensure_results("the search", &records)?;
        }
        Ok(())
    }

    /// Halts for the runs that explain the failures of a round.
    fn blame(&mut self, is_first: bool, proof: Proof<'_>) -> Result<Step, Halt> {
        Planner::new(&self.request, proof).explain_failures(true)?;
        if self.is_incurable(proof) {
            return Ok(Step::Fallback(SearchEnd::Settled));
        }

        self.drop_ruled_out();
        if is_first {
            // Warn now, while the user can still avoid wasting the rest of the search.
            let records: Vec<RunRecord> = self.race.records().cloned().collect();
            self.warnings
                .extend(Warning::unread_timeouts(&Series::group(&records)));
        }
        Ok(Step::Round { is_first: false })
    }

    /// Returns whether the race has only one line, with a bug that no timeout cures.
    fn is_incurable(&self, proof: Proof<'_>) -> bool {
        let first = self.race.records().next();
        varies_only_timeout(&self.tuning.spec)
            && first.is_some_and(|record| proof.fails_at_every_timeout(&record.run))
    }

    /// Gives the race the failures of `sweep`. It learns those of a check only when it reaches that check, so that a
    /// resumed search takes the same steps.
    fn update_judge(&mut self, proof: Proof<'_>) {
        let mut failures = proof.failures();
        failures.retain(|failure| {
            failure.attempt.retried.is_some() || failure.attempt.purpose != Purpose::Check
        });
        self.race.judge = Judge::new(&failures).with_baseline(proof.runs());
    }

    /// Gives the request every value that was given or tried, including those of earlier commands.
    fn update_spec(&mut self, proof: Proof<'_>) {
        let Tuning { spec, whole, .. } = &self.tuning;
        let candidates = &self.race.candidates;
        let points = candidates.iter().map(|candidate| &candidate.point);
        let mut tried = self.race.space.sweep_of(points, 1);
        if candidates.is_empty() {
            tried.grid.axes.clone_from(&spec.grid.axes);
        }

        // Keep the given order of the settings, whichever scenario this is.
        for (parameter, values) in &mut tried.grid.axes {
            if spec.grid.values(parameter) != whole.values(parameter) {
                *values = whole.values(parameter).to_vec();
            }
        }

        tried.grid.include(whole);
        if let Some(stored) = proof.runs().spec() {
            tried.grid.include(&stored.grid);
        }
        self.request.spec = tried;
    }

    /// Tells the user the number of runs so far, and the `best` candidate. `pending` runs are about to be made.
    fn report(&mut self, pending: usize, best: Option<usize>) {
        if self.race.records().next().is_none() {
            return;
        }

        let done = match self.tuning.budget {
            Some(Budget::Runs(most)) => format!("{} of at most {most} runs", self.race.spent()),
            _ => count(self.race.spent(), "run"),
        };
        let best = match best.and_then(|index| self.race.candidates[index].assessed.as_ref()) {
            Some(best) => {
                let left = pending + self.tuning.spec.grid.repetitions as usize;
                format!(", {left} or more to go; best so far: {}", describe(best))
            }
            None => "; nothing meets the limits so far".to_owned(),
        };
        self.notes.push(format!("progress: {done} done{best}"));
    }
}

/// Returns whether the engine or the machine has kept `record` from a result. A storm is the node's own doing.
fn is_spoiled(record: &RunRecord) -> bool {
    !record.is_result() && record.storm().is_none()
}

/// Fails if one of the `records` of `subject` is spoiled, so that it rules out no candidate.
fn ensure_results(subject: &str, records: &[RunRecord]) -> anyhow::Result<()> {
    let spoiled: Vec<&RunRecord> = records.iter().filter(|record| is_spoiled(record)).collect();
    let Some(first) = spoiled.first() else {
        return Ok(());
    };

    bail!(
        "{subject} is undecided, because {} of {} gave no result: {}\n\
         Fix that, and repeat the command; finished runs are saved.",
        spoiled.len(),
        count(records.len(), "run"),
        first.measured.reason
    )
}
