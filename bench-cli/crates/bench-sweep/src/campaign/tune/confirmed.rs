//! Keeps the configuration that an earlier command has confirmed, until a better one is confirmed.
//!
//! A resumed search usually repeats its steps and ends as before. It need not if the release, the budget or the listed
//! values have changed.

use std::path::PathBuf;

use super::check::{assess, named_as_searched};
use super::{Recommendation, Tuner};
use crate::analysis::advice::Assessed;
use crate::analysis::passing::NextRun;
use crate::campaign::sweep::folder;
use crate::record::RunRecord;
use crate::spec::SweepSpec;

/// The stored check that has confirmed a configuration.
pub(super) struct ConfirmedBefore {
    sweep: SweepSpec,
    /// Not empty.
    runs: Vec<RunRecord>,
}

impl Tuner<'_> {
    /// Remembers the last of the confirming `checks` whose configuration this search could recommend.
    pub(super) fn recall(&mut self, checks: &[PathBuf]) -> anyhow::Result<()> {
        for check in checks {
            let Some(mut sweep) = folder::spec_in(check)? else { continue };
            let runs = folder::records_in(check)?;
            if runs.first().is_some_and(|first| self.could_recommend(first)) {
                sweep.limits = vec![self.spec.limits];
                self.confirmed_before = Some(ConfirmedBefore { sweep, runs });
            }
        }
        Ok(())
    }

    fn could_recommend(&self, checked: &RunRecord) -> bool {
        checked.run.engine == self.spec.sweep.engine && self.race.space.has_configuration_of(&checked.run)
    }

    /// Returns whether `leader` may be better than what is confirmed, or is that configuration itself.
    pub(super) fn is_worth_a_check(&self, leader: usize) -> bool {
        let Some(Recommendation { configuration, .. }) = self.still_confirmed() else { return true };
        let confirmed = configuration.predicted(self.spec.minimize).map_or(f64::INFINITY, |next| next.mean);
        self.confirmed_index() == Some(leader) || self.race.score(leader) < confirmed
    }

    /// Draws the consequences of a check that has not confirmed `leader`.
    pub(super) fn after_refutation(&mut self, leader: usize) {
        if self.confirmed_index() == Some(leader) {
            self.confirmed_before = None;
        }
        // A search that has its answer already makes no runs beyond its usual number.
        if self.confirmed_before.is_none() {
            self.race.extend_after_refutation(leader);
        }
    }

    /// Returns what was confirmed before, unless a run of this search contradicts it.
    pub(super) fn still_confirmed(&self) -> Option<Recommendation> {
        let ConfirmedBefore { sweep, runs } = self.confirmed_before.as_ref()?;
        let searched = self.confirmed_index().map_or(&[][..], |index| &self.race.candidates[index].records);
        let results: Vec<&RunRecord> = runs.iter().chain(searched).filter(|run| run.is_result()).collect();
        let judgement = self.race.judge.judge(&self.spec.limits, &results, NextRun::Within);
        let assessed = named_as_searched(assess(runs, self.spec.limits)?, self.race.records(), &runs[0]);
        let configuration = Assessed { verdict: judgement.verdict(), ..assessed };
        judgement.is_within_limits().then(|| Recommendation { configuration, sweep: sweep.clone() })
    }

    fn confirmed_index(&self) -> Option<usize> {
        self.race.index_of(&self.confirmed_before.as_ref()?.runs[0].run)
    }
}
