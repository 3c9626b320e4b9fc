//! Keeps the configuration that an earlier command has confirmed, until a better one is confirmed.
//!
//! A resumed search usually repeats its steps and ends as before. It need not if the release, the budget or the listed
//! values have changed.

use std::path::Path;

use bench_analysis::advice::Assessed;
use bench_analysis::passing::NextRun;
use bench_analysis::runs::Check;
use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;

use super::{Recommendation, Tuner};
use crate::store::checks::{assess, stored_checks};

impl Tuner<'_> {
    /// Finds the last stored check that has confirmed a configuration which this search could recommend.
    pub(super) fn recall(&self) -> Option<Check> {
        let stored = stored_checks(&self.options.directory, &[], &self.spec.limits);
        let confirmed = stored
            .iter()
            .filter(|stored| stored.is_confirmed)
            .filter_map(|stored| {
                self.attempts
                    .checks
                    .iter()
                    .find(|check| check.folder == Path::new(&stored.folder))
            });
        confirmed
            .rev()
            .find(|check| {
                check
                    .runs
                    .first()
                    .is_some_and(|run| self.could_recommend(run))
            })
            .cloned()
    }

    fn could_recommend(&self, checked: &RunRecord) -> bool {
        checked.run.engine == self.spec.sweep.engine
            && self.race.space.has_configuration_of(&checked.run)
    }

    /// Returns whether `leader` may be better than what is confirmed, or is that configuration itself.
    pub(super) fn is_worth_a_check(&self, leader: usize) -> bool {
        let Some(Recommendation { configuration, .. }) = self.still_confirmed() else {
            return true;
        };
        let confirmed = configuration
            .predicted(self.spec.minimize)
            .map_or(f64::INFINITY, |next| next.mean);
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
        let Check { spec, runs, .. } = self.confirmed_before.as_ref()?;
        let searched = self
            .confirmed_index()
            .map_or(&[][..], |index| &self.race.candidates[index].records);
        let results: Vec<&RunRecord> = runs
            .iter()
            .chain(searched)
            .filter(|run| run.is_result())
            .collect();
        let judgement = self
            .race
            .judge
            .judge(&self.spec.limits, &results, NextRun::Within);
        let assessed = assess(runs, self.race.records(), &self.spec.limits)?;
        let configuration = Assessed {
            verdict: judgement.verdict(),
            ..assessed
        };
        let sweep = SweepSpec {
            limits: vec![self.spec.limits.clone()],
            ..spec.clone()
        };
        judgement.is_within_limits().then_some(Recommendation {
            configuration,
            sweep,
        })
    }

    fn confirmed_index(&self) -> Option<usize> {
        self.race
            .index_of(&self.confirmed_before.as_ref()?.runs[0].run)
    }
}
