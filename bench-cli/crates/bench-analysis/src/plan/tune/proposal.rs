//! Hands the leader of the race to the check and the proof, and gives a rejection back to the race.

use std::ops::RangeInclusive;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, Names, RunSpec};

use super::{SearchEnd, Step, TimeBudget, TunedConfiguration, Tuner, ensure_results, is_spoiled};
use crate::Proof;
use crate::advice::describe::describe;
use crate::advice::{Assessed, LimitVerdict};
use crate::check::{MAX_CHECKS, Room};
use crate::passing::{ConfigurationVerdict, PROOF};
use crate::plan::checker::{Checker, Outcome, Size};
use crate::plan::steps::Planner;
use crate::plan::{Halt, varies_only_timeout};
use crate::proof::ProofResult;
use crate::runs::{Check, NodeVariant, Searcher};
use crate::{Advice, Series, SweepRuns, Warning};

/// The leader of the race, on its way through the check and the proof.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    leader: usize,
    /// Why the race has ended.
    ending: SearchEnd,
    /// Its check, with the runs that it had at the last step.
    check: Check,
    room: Room,
}

/// The timeouts that are ruled out on the line of `run`.
pub(super) struct RuledOut {
    run: RunSpec,
    timeouts_ms: RangeInclusive<f64>,
}

/// What a proof means for the race.
pub(super) enum Proven {
    Yes,
    No,
    /// The node is at fault, and the race has no other line.
    Never,
}

impl Tuner {
    /// Halts for the first runs of the check of `leader`, unless there is none or it is not worth one.
    pub(super) fn propose(
        &mut self,
        leader: Option<usize>,
        ending: SearchEnd,
        proof: Proof<'_>,
        clock: TimeBudget,
    ) -> Result<Step, Halt> {
        let Some(leader) = leader.filter(|leader| self.is_worth_a_check(*leader)) else {
            return Ok(Step::Fallback(ending));
        };
        if self.checks.len() >= MAX_CHECKS || self.is_incurable(proof) {
            return Ok(Step::Fallback(ending));
        }
        if self.runs_left(0, clock) == 0 {
            return Ok(Step::Fallback(SearchEnd::Budget));
        }

        self.report(0, Some(leader));
        let assessed = self.race.candidates[leader].assessed.as_ref();
        self.notes.push(format!(
            "check: {}",
            assessed.map(describe).unwrap_or_default()
        ));

        let point = &self.race.candidates[leader].point;
        let mut spec = self.race.space.sweep_of(std::iter::once(point), 1);
        spec.engine = self.tuning.check_engine;
        let number = self.checks.len() + 1;
        let size = self.check_size(clock);
        let check = Check::begin(Searcher::Tune, number, spec, size, proof.runs().checks());
        // The stored runs are asked for too, so that those without a result are repeated.
        let wave = check.missing_runs(NodeVariant::ORIGINAL)?;
        self.step = Step::Check(Proposal {
            leader,
            ending,
            check,
            room: if self.race.has_headroom(leader) {
                Room::Elsewhere
            } else {
                Room::Nowhere
            },
        });
        Err(Halt::Run(wave))
    }

    fn check_size(&self, clock: TimeBudget) -> Size {
        Size {
            min: self.tuning.spec.grid.repetitions,
            max: self.runs_left(0, clock).try_into().unwrap_or(u32::MAX),
        }
    }

    pub(super) fn checker<'a>(&'a self, proof: Proof<'a>, size: Size) -> Checker<'a> {
        Checker {
            proof,
            variant: NodeVariant::ORIGINAL,
            limits: &self.tuning.limits,
            judge: &self.race.judge,
            size,
            known: self
                .race
                .records()
                .chain(self.checks.iter().flatten())
                .collect(),
        }
    }

    /// Leaves out the rows and checks that come after the `current` check, so that a resumed search judges that check as it
    /// did before. The proof sees all runs.
    fn reached(&self, proof: Proof<'_>, current: &Check) -> SweepRuns {
        let mut reached = proof.runs().clone();
        reached.set_rows(self.race.records().cloned());
        let later = checks_of_tune(proof.runs())
            .skip_while(|check| check.folder != current.folder)
            .skip(1);
        for check in later {
            reached.remove_check(&check.folder);
        }
        reached
    }

    /// Halts until the check of `proposal` has enough runs, and then gives them to the race.
    pub(super) fn check(
        &mut self,
        mut proposal: Proposal,
        proof: Proof<'_>,
        clock: TimeBudget,
    ) -> Result<Step, Halt> {
        let Proposal {
            leader,
            check,
            room,
            ..
        } = &mut proposal;
        if let Some(stored) = proof
            .runs()
            .checks()
            .iter()
            .find(|stored| stored.folder == check.folder)
        {
            check.spec.grid.repetitions = stored.spec.grid.repetitions;
            check.runs.clone_from(&stored.runs);
        }
        if check.runs.is_empty() {
            return Ok(Step::Fallback(SearchEnd::Budget));
        }

        let reached = self.reached(proof, check);
        let reached = Proof::new(&reached).with_unbuildable(proof.unbuildable_ms());
        let completed = self.complete(check, *room, reached, clock);
        if matches!(completed, Err(Halt::Inconclusive)) || check.runs.iter().all(is_spoiled) {
            ensure_results("the check", &check.runs)?;
        }
        completed?;

        self.warnings
            .extend(Warning::timing(&Series::group(&check.runs)));
        self.race.take_fresh(*leader, &check.runs);
        self.checks.push(check.runs.clone());
        if self.race.has_headroom(*leader) && check.is_complete() {
            *room = Room::Here;
        }

        if let Some(step) = self.objection(&proposal, reached)? {
            return Ok(step);
        }
        // The leader may owe its saving to luck in the race. A patch is then needed only if the code's own values miss.
        match self.race.as_written_if_as_good(proposal.leader) {
            Some(as_written) => self.propose(Some(as_written), proposal.ending, proof, clock),
            None => Ok(Step::Proof(proposal)),
        }
    }

    /// Halts to add runs to `check` while they can change its outcome.
    ///
    /// The code's own values are not given up merely for being close to a limit, since a safer patch would be costlier.
    /// Their check grows until a run misses, or until it has [`PROOF`] runs, which need no prediction.
    fn complete(
        &self,
        check: &Check,
        room: Room,
        proof: Proof<'_>,
        clock: TimeBudget,
    ) -> Result<(), Halt> {
        let size = self.check_size(clock);
        let outcome = self.checker(proof, size).complete(check, room)?;

        if matches!(outcome, Outcome::Rejected) && proof.runs().is_as_written(&check.planned()?) {
            let min = size.max.min(PROOF as u32);
            self.checker(proof, Size { min, ..size })
                .complete(check, room)?;
        }
        Ok(())
    }

    /// Halts for the runs that the proof of `proposal` lacks, and recommends it if they pass.
    pub(super) fn prove(&mut self, proposal: &Proposal, proof: Proof<'_>) -> Result<Step, Halt> {
        let check = &proposal.check;
        match self.prove_or_rule_out(check.planned()?, proof)? {
            Proven::Yes => {}
            Proven::No => return Ok(self.after_refutation(proposal.leader)),
            Proven::Never => return Ok(Step::Fallback(SearchEnd::Settled)),
        }
        // A run beside the race may speak against it, such as the first one of the code as it is written.
        if let Some(step) = self.objection(proposal, proof)? {
            return Ok(step);
        }

        self.recommended = self.recommend(check, LimitVerdict::Pass);
        Ok(Step::Ended(proposal.ending))
    }

    pub(super) fn recommend(
        &self,
        check: &Check,
        verdict: LimitVerdict,
    ) -> Option<TunedConfiguration> {
        let assessed = assess_check(&check.runs, self.race.records(), &self.tuning.limits)?;
        let mut sweep = check.spec.clone();
        sweep.limits = vec![self.tuning.limits.clone()];
        sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
        Some(TunedConfiguration {
            configuration: Assessed {
                verdict,
                ..assessed
            },
            sweep,
            check: check.folder.clone(),
        })
    }

    /// Returns the next step if the check of `proposal` does not confirm it.
    fn objection(&mut self, proposal: &Proposal, proof: Proof<'_>) -> anyhow::Result<Option<Step>> {
        let Proposal {
            leader,
            check,
            room,
            ..
        } = proposal;
        let checker = self.checker(proof, Size::LEAST);
        let outcome = checker.outcome(check, *room)?;
        let delayed = match outcome {
            Outcome::Confirmed => return Ok(None),
            Outcome::BeyondDelay(delay) => Some(delay.record.run.clone()),
            _ => None,
        };

        let missed = largest_miss(&self.tuning.limits, &check.runs);
        let why = match checker.verdict_so_far(check) {
            verdict
                if verdict.is_within_limits()
                    && (!check.is_complete() || matches!(outcome, Outcome::TooFewCleanRuns)) =>
            {
                return Ok(Some(Step::Fallback(SearchEnd::Budget)));
            }
            ConfigurationVerdict::Failed | ConfigurationVerdict::Flaky => "a run failed",
            ConfigurationVerdict::ServesLess => "it serves clients less than your code does",
            _ if missed > 0.0 => "a run missed a limit",
            _ if delayed.is_some() => "a value was far too late at a shorter timeout",
            _ if matches!(outcome, Outcome::Contradicted) => "a shorter timeout was too slow",
            _ => "its next run may miss a limit",
        };
        if let Some(assessed) = assess_check(&check.runs, self.race.records(), &self.tuning.limits)
        {
            let name = assessed.configuration();
            self.notes
                .push(format!("the check does not confirm {name}: {why}"));
        }

        if let Some(run) = delayed {
            let longer_ms = timeout_ms(&run).next_up()..=f64::INFINITY;
            self.rule_out(run, longer_ms);
        }
        self.race.refute(*leader, missed);
        Ok(Some(self.after_refutation(*leader)))
    }

    /// Halts for the runs that the proof of `run` lacks. If it fails, takes all that it rules out from the race.
    pub(super) fn prove_or_rule_out(
        &mut self,
        run: RunSpec,
        proof: Proof<'_>,
    ) -> Result<Proven, Halt> {
        let ms = timeout_ms(&run);
        let timeouts_ms = match Planner::new(&self.request, proof)
            .prove(&run, &self.tuning.limits)?
        {
            ProofResult::Proven => return Ok(Proven::Yes),
            ProofResult::Rejected(_) if proof.fails_at_every_timeout(&run) => 0.0..=f64::INFINITY,
            ProofResult::Rejected(_) => match proof.runs().ceiling_below_ms(&run) {
                Some(ceiling) => ceiling..=f64::INFINITY,
                None => 0.0..=ms,
            },
            ProofResult::LacksPartitions => ms..=ms,
            _ if varies_only_timeout(&self.tuning.spec) => return Ok(Proven::Never),
            ProofResult::Faulty { .. } | ProofResult::Unexplained(_) => 0.0..=f64::INFINITY,
        };

        self.notes
            .push("this configuration is not proven correct, so the search goes on".to_owned());
        self.rule_out(run, timeouts_ms);
        Ok(Proven::No)
    }

    fn rule_out(&mut self, run: RunSpec, timeouts_ms: RangeInclusive<f64>) {
        self.ruled_out.push(RuledOut { run, timeouts_ms });
        self.drop_ruled_out();
    }

    pub(super) fn drop_ruled_out(&mut self) {
        for candidate in &mut self.race.candidates {
            let Some(RunRecord { run, .. }) = candidate.records.first() else {
                continue;
            };
            candidate.is_refuted |= self.ruled_out.iter().any(|ruled_out| {
                run.differs_only_in_timeout(&ruled_out.run)
                    && ruled_out.timeouts_ms.contains(&timeout_ms(run))
            });
        }
    }
}

fn timeout_ms(run: &RunSpec) -> f64 {
    run.batch_timeout_ms().unwrap_or(0) as f64
}

/// Leaves out the checks of a `sweep` in the same folder.
pub(super) fn checks_of_tune(sweep: &SweepRuns) -> impl DoubleEndedIterator<Item = &Check> {
    let checks = sweep.checks().iter();
    checks.filter(|check| check.owner == Searcher::Tune)
}

/// Assesses a configuration, and names it by the parameters that varied among the `searched` runs. Only the `fresh` runs
/// of its check count: those of the search made it the winner, and so are luckier than the next run.
pub fn assess_check<'a>(
    fresh: &'a [RunRecord],
    searched: impl Iterator<Item = &'a RunRecord>,
    limits: &Limits,
) -> Option<Assessed> {
    let assessed = Advice::on(&Series::group(fresh), limits)
        .assessed
        .into_iter()
        .next()?;

    let run = &fresh[0].run;
    let searched = searched
        .map(|record| &record.run)
        .filter(|other| other.engine == run.engine);
    let names = Names::among(searched.chain([run]).collect::<Vec<_>>());
    Some(Assessed {
        series: names.series(run),
        x: names.axis.number(run).unwrap_or(assessed.x),
        label: names.axis.label(run),
        ..assessed
    })
}

/// Returns the largest fraction by which a run exceeds a limit: 0 if none does, and infinite if a run failed or lacks
/// a limited metric.
fn largest_miss(limits: &Limits, records: &[RunRecord]) -> f64 {
    let mut largest = 0.0_f64;
    for record in records.iter().filter(|record| record.is_result()) {
        if !record.is_ok() {
            return f64::INFINITY;
        }
        for &(metric, limit) in &limits.bounds {
            let miss = metric.of(record).map(|value| value / limit - 1.0);
            largest = largest.max(miss.unwrap_or(f64::INFINITY));
        }
    }
    largest
}
