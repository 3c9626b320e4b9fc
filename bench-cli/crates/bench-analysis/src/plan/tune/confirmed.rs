//! Keeps the configuration that an earlier command has confirmed, until a better one is confirmed.
//!
//! A resumed search usually repeats its steps and ends as before. It need not if the release, the budget or the listed
//! values have changed.

use bench_data::record::RunRecord;

use super::proposal::{Proven, assess_check, checks_of_tune};
use super::{SearchEnd, Step, TunedConfiguration, Tuner};
use crate::Proof;
use crate::SweepRuns;
use crate::advice::LimitVerdict;
use crate::check::Room;
use crate::passing::NextRun;
use crate::plan::Halt;
use crate::plan::checker::{Outcome, Size};
use crate::plan::steps::Planner;
use crate::runs::{Check, NodeVariant};

impl Tuner {
    /// Finds the last stored check that has confirmed a configuration which this search could recommend.
    pub(super) fn recall(&self, stored: &SweepRuns) -> Option<Check> {
        checks_of_tune(stored)
            .rfind(|check| self.could_recommend(check) && self.was_confirmed(check, stored))
            .cloned()
    }

    fn could_recommend(&self, check: &Check) -> bool {
        check.runs.first().is_some_and(|RunRecord { run, .. }| {
            run.engine == self.tuning.check_engine && self.race.space.has_configuration_of(run)
        })
    }

    /// Judges the figures of `check` anew if the stored result is for other limits.
    fn was_confirmed(&self, check: &Check, stored: &SweepRuns) -> bool {
        let outcome = self
            .checker(Proof::new(stored), Size::LEAST)
            .outcome(check, Room::Here);
        if !matches!(outcome, Ok(Outcome::Confirmed)) {
            return false;
        }

        let limits = &self.tuning.limits;
        if stored.notes().tuned.as_ref() == Some(limits) {
            return stored.has_confirmed(NodeVariant::ORIGINAL, check);
        }
        assess_check(&check.runs, std::iter::empty(), limits)
            .is_some_and(|assessed| assessed.verdict == LimitVerdict::Pass)
    }

    /// Returns whether `leader` may be better than what is confirmed, or is that configuration itself.
    pub(super) fn is_worth_a_check(&self, leader: usize) -> bool {
        let Some(TunedConfiguration { configuration, .. }) = self.still_confirmed() else {
            return true;
        };
        let confirmed = configuration
            .predicted(self.tuning.minimize)
            .map_or(f64::INFINITY, |next| next.mean);
        self.confirmed_index() == Some(leader) || self.race.score(leader) < confirmed
    }

    /// Goes back to the race, after the check or the proof has refuted `leader`.
    pub(super) fn after_refutation(&mut self, leader: usize) -> Step {
        if self.confirmed_index() == Some(leader) {
            self.confirmed_before = None;
        }
        // A search that has its answer already makes no runs beyond those that have led to it.
        if !self.has_reached_confirmed_check() {
            self.race.extend_after_refutation(leader);
        }
        Step::Round { is_first: false }
    }

    /// Returns whether this search has repeated its steps up to the check that an earlier command confirmed.
    fn has_reached_confirmed_check(&self) -> bool {
        let Some(confirmed) = &self.confirmed_before else {
            return false;
        };
        let mut finished = (1..=self.checks.len()).map(Check::folder_name);
        finished.any(|name| confirmed.folder.ends_with(name))
    }

    /// Recommends what was confirmed before, if it is still proven. Halts for the runs that explain the failures.
    pub(super) fn fall_back(&mut self, ending: SearchEnd, proof: Proof<'_>) -> Result<Step, Halt> {
        Planner::new(&self.request, proof).explain_failures(true)?;

        if let Some(earlier) = self.still_confirmed() {
            match self.prove_or_rule_out(earlier.sweep.first_run()?, proof)? {
                Proven::Yes => self.recommended = Some(earlier),
                Proven::No => {}
                Proven::Never => return Ok(Step::Ended(SearchEnd::Settled)),
            }
        }
        Ok(Step::Ended(ending))
    }

    /// Returns what was confirmed before, unless a run of this search contradicts it.
    fn still_confirmed(&self) -> Option<TunedConfiguration> {
        let check = self.confirmed_before.as_ref()?;
        let searched = self
            .confirmed_index()
            .map_or(&[][..], |index| &self.race.candidates[index].records);
        let results: Vec<&RunRecord> = (check.runs.iter())
            .chain(searched)
            .filter(|run| run.is_result())
            .collect();

        let judgement = (self.race.judge).judge(&self.tuning.limits, &results, NextRun::Within);
        if !judgement.is_within_limits() {
            return None;
        }
        self.recommend(check, judgement.verdict())
    }

    fn confirmed_index(&self) -> Option<usize> {
        self.race
            .index_of(&self.confirmed_before.as_ref()?.runs[0].run)
    }
}
