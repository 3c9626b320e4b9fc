//! Chooses the configurations to measure next, by racing candidates and searching around the leader.
//!
//! Each candidate is measured once. The better half of those that are still unclear is measured again, and so
//! on (successive halving: Jamieson and Talwalkar, "Non-stochastic best arm identification", AISTATS 2016).
//! A candidate drops out as soon as it cannot win (racing: Maron and Moore, "Hoeffding races", NIPS 1993;
//! Birattari et al., "A racing algorithm for configuring metaheuristics", GECCO 2002):
//!
//! - a run was at or above a limit, so that the configuration never reliably meets the limits;
//! - its mean is significantly worse than that of the leader, the best configuration that reliably meets
//!   them. The test is a one-sided t with the noise pooled over all candidates, at 5 % divided by their
//!   number (Bonferroni). It replaces Hoeffding's bound, which needs a known range of values.
//!
//! After a few repetitions, the search bisects the gaps along numeric parameters in which configurations
//! start to miss the limits, as long as a gap may contain a better configuration. It then tries the leader's
//! neighbours along every parameter (pattern search: Audet and Dennis, "Mesh adaptive direct search", SIAM J.
//! Optim. 2006). Finally, it confirms the leader with more repetitions. The search ends when no neighbour is
//! better.
//!
//! Existing optimisation crates support neither repetitions nor constraints that must hold with a given
//! confidence.
//!
//! This file holds the candidates and their standing. `thorough` chooses the rounds as described above, and
//! `frugal` does where runs cost seconds. `headroom` tells it how close a candidate is to the limits.
//! `gaps` finds the values to try between candidates.

mod frugal;
mod gaps;
mod headroom;
#[cfg(test)]
mod tests;
mod thorough;

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::run::ConfigurationId;
use bench_data::spec::{Limits, RunSpec};
use bench_data::stats::distribution::t_quantile;
use bench_data::stats::groups::Groups;
use bench_data::stats::least_squares::CONFIDENCE;
use bench_evidence::options::list::Choice;

use super::space::{Configuration, Space};
use crate::advice::Assessed;
use crate::passing::{ConfigurationVerdict, Judge, NextRun};
use crate::{Advice, Series, lateness};

/// The smallest relative difference, in a parameter or a metric, that is worth searching for.
const MIN_DIFFERENCE: f64 = 0.01;
/// When a candidate fails its check, candidates with nearly the same parameter values are eliminated too.
/// These are the lower and upper bounds on the relative distance that counts as nearly the same.
const REFUTE_RADIUS: (f64, f64) = (0.003, 0.04);

/// A configuration with its runs.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(crate) point: Configuration,
    pub(crate) records: Vec<RunRecord>,
    /// The verdict and predictions, based on the runs of this candidate and its neighbours.
    pub(crate) assessed: Option<Assessed>,
    /// Whether this candidate, or one very close to it, failed a check.
    pub(crate) is_refuted: bool,
    /// The runs of its checks, if they can be compared with those of the race.
    fresh: Vec<RunRecord>,
    /// For each limit, the ratio to it that a further run should stay below.
    loads: Vec<f64>,
}

/// The next round of a race.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Repeat existing candidates. Each pair is a candidate's index and the total number of runs it should
    /// have.
    Repeat(Vec<(usize, u32)>),
    /// Run each of these new candidates once.
    Try(Vec<Configuration>),
    /// Stop, since no further run would find a better configuration.
    Settled,
}

/// The order of magnitude of the time that one run takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cost {
    /// The node runs in process.
    Milliseconds,
    /// Each run starts processes.
    Seconds,
}

/// The state of a race: the candidates and their runs so far.
pub(super) struct Race {
    pub(crate) space: Space,
    limits: Limits,
    pub(crate) judge: Judge,
    metric: Metric,
    /// The maximum number of runs per candidate. A candidate that has no verdict after that many runs is too
    /// close to a limit to be recommended.
    most: u32,
    pub(crate) candidates: Vec<Candidate>,
    indices: HashMap<ConfigurationId, usize>,
    noise: Option<RunScatter>,
    cost: Cost,
    /// How many of the candidates' runs come from an earlier sweep.
    pub(crate) reused: usize,
    /// The number of runs spent on checks.
    pub(crate) checked: usize,
    /// The runs that refuted checks have added to the usual number of runs.
    extra_runs: usize,
}

/// The relative standard deviation of the minimised metric, pooled over all candidates.
#[derive(Clone, Copy, Debug)]
struct RunScatter {
    relative: f64,
    degrees_of_freedom: f64,
}

impl Race {
    pub(super) fn new(space: Space, limits: &Limits, metric: Metric, cost: Cost) -> Race {
        let most = match cost {
            Cost::Milliseconds => 20,
            Cost::Seconds => 6,
        };
        let (candidates, indices) = (Vec::new(), HashMap::new());
        Race {
            space,
            limits: limits.clone(),
            judge: Judge::default(),
            metric,
            most,
            candidates,
            indices,
            noise: None,
            cost,
            reused: 0,
            checked: 0,
            extra_runs: 0,
        }
    }

    /// Adds each configuration in `points` as a candidate, unless it already is one. Returns the indices of
    /// the new candidates.
    ///
    /// # Errors
    /// If the node's arguments cannot be built for a point.
    pub(super) fn enter(&mut self, points: Vec<Configuration>) -> anyhow::Result<Vec<usize>> {
        let mut entered = Vec::new();
        for point in points {
            let run = self.space.run(&point, 1)?;
            if let Entry::Vacant(entry) = self.indices.entry(run.configuration()) {
                entry.insert(self.candidates.len());
                entered.push(self.candidates.len());
                self.candidates.push(Candidate {
                    point,
                    records: Vec::new(),
                    assessed: None,
                    is_refuted: false,
                    fresh: Vec::new(),
                    loads: Vec::new(),
                });
            }
        }
        Ok(entered)
    }

    /// Adds records to their candidates, and updates the verdicts and the noise estimate.
    pub(super) fn take(&mut self, records: impl IntoIterator<Item = RunRecord>) {
        for record in records {
            if let Some(&index) = self.indices.get(&record.run.configuration()) {
                self.candidates[index].records.push(record);
            }
        }
        for (index, assessed) in self.assess() {
            self.candidates[index].assessed = Some(assessed);
        }
        let mut points = Vec::new();
        for index in 0..self.candidates.len() {
            let values = self
                .evidence(index)
                .into_iter()
                .filter_map(|record| self.metric.of(record));
            points.extend(values.map(|value| (index as f64, value)));
        }
        let groups = Groups::of(&points);
        let degrees_of_freedom = groups.degrees_of_freedom() as f64;
        self.noise = groups.relative_noise().map(|relative| RunScatter {
            relative,
            degrees_of_freedom,
        });
        self.update_loads();
    }

    /// Adds the runs of a candidate's check. In process, a check stands by itself, so its runs are only counted.
    pub(super) fn take_fresh(&mut self, index: usize, records: &[RunRecord]) {
        self.checked += records.len();
        if self.cost == Cost::Seconds {
            self.candidates[index].fresh = records.to_vec();
            self.update_loads();
        }
    }

    /// Finds the candidate with the configuration of `run`.
    pub(super) fn index_of(&self, run: &RunSpec) -> Option<usize> {
        self.indices.get(&run.configuration()).copied()
    }

    /// Assesses every candidate that has runs. Returns each assessment with its candidate's index.
    fn assess(&self) -> Vec<(usize, Assessed)> {
        // Further runs take the place of one that says nothing about the node.
        let records: Vec<RunRecord> = self
            .records()
            .filter(|record| record.is_result())
            .cloned()
            .collect();
        let mut all = Vec::new();
        for series in Series::group(&records) {
            for assessed in Advice::on(std::slice::from_ref(&series), &self.limits).assessed {
                let index = series
                    .at(assessed.x)
                    .next()
                    .and_then(|one| self.indices.get(&one.run.configuration()));
                all.extend(index.map(|&index| (index, assessed)));
            }
        }
        all
    }

    /// Returns the runs of all candidates.
    pub(super) fn records(&self) -> impl Iterator<Item = &RunRecord> {
        self.candidates.iter().flat_map(|one| &one.records)
    }

    /// Counts the runs of the race and its checks, without those of an earlier sweep.
    pub(super) fn spent(&self) -> usize {
        self.records().count() - self.reused + self.checked
    }

    /// Returns the runs by which a candidate is held to the limits.
    fn evidence(&self, index: usize) -> Vec<&RunRecord> {
        let Candidate { records, fresh, .. } = &self.candidates[index];
        lateness::evidence(&self.limits, records.iter().chain(fresh))
    }

    /// Returns a candidate's mean value of the metric that the search minimises.
    fn mean(&self, index: usize) -> Option<f64> {
        Some(
            self.candidates[index]
                .assessed
                .as_ref()?
                .predicted(self.metric)?
                .mean,
        )
    }

    /// Returns a candidate's mean value of the metric to minimise, or infinity if there is no measurement.
    pub(super) fn score(&self, index: usize) -> f64 {
        self.mean(index).unwrap_or(f64::INFINITY)
    }

    /// Judges a candidate by its runs in the race and in its checks.
    fn judgement(&self, index: usize) -> ConfigurationVerdict {
        let Candidate {
            records,
            fresh,
            assessed,
            ..
        } = &self.candidates[index];
        let results: Vec<&RunRecord> = records
            .iter()
            .chain(fresh)
            .filter(|run| run.is_result())
            .collect();
        let next_run = assessed
            .as_ref()
            .map_or(NextRun::Unknown, |assessed| assessed.verdict.into());
        self.judge.judge(&self.limits, &results, next_run)
    }

    /// Returns whether a candidate can no longer pass.
    fn is_out(&self, index: usize) -> bool {
        self.candidates[index].is_refuted || self.judgement(index).is_ruled_out()
    }

    fn passes(&self, index: usize) -> bool {
        !self.candidates[index].is_refuted && self.judgement(index) == ConfigurationVerdict::Passed
    }

    /// Returns whether the candidate at `index` is significantly worse than `leader`.
    fn is_worse(&self, index: usize, leader: usize) -> bool {
        let (Some(noise), Some(own), Some(best)) =
            (self.noise, self.mean(index), self.mean(leader))
        else {
            return false;
        };
        let runs = |index: usize| self.candidates[index].records.len() as f64;
        let [own, best] = [own, best].map(|mean| self.metric.above_zero(mean));
        // The noise is at least the rounding error, even if all repetitions are equal.
        let resolution = self.metric.resolution() / best / 12_f64.sqrt();
        let error =
            noise.relative.max(resolution) * (1.0 / runs(index) + 1.0 / runs(leader)).sqrt();
        let tail = (1.0 - CONFIDENCE) / self.candidates.len() as f64;
        (own - best) / best > t_quantile(1.0 - tail, noise.degrees_of_freedom) * error
    }

    /// Returns the indices of the candidates that match `wanted`, best mean first.
    fn ranked(&self, wanted: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut ranked: Vec<usize> = (0..self.candidates.len())
            .filter(|&index| wanted(index))
            .collect();
        ranked.sort_by(|&a, &b| self.score(a).total_cmp(&self.score(b)));
        ranked
    }

    /// Returns the index of the candidate to check: the best one that reliably meets the limits.
    pub(super) fn leader(&self) -> Option<usize> {
        match self.cost {
            Cost::Milliseconds => self.ranked(|index| self.passes(index)).first().copied(),
            Cost::Seconds => self.incumbent().or_else(|| self.safest()),
        }
    }

    /// Returns the candidate that the search currently expects to recommend. Until there is one, returns the
    /// best candidate whose runs have all met the limits, however few they are.
    ///
    /// A better mean is not enough: a candidate that is too close to a limit is never repeated, and so never
    /// drops out.
    pub(super) fn best_so_far(&self) -> Option<usize> {
        self.leader().or_else(|| {
            self.ranked(|index| self.may_be_repeated(index))
                .first()
                .copied()
        })
    }

    /// Returns whether a measured candidate is still in the race, and may get more runs.
    fn may_be_repeated(&self, index: usize) -> bool {
        let is_repeatable = (self.candidates[index].records.len() as u32) < self.most;
        is_repeatable && !self.is_out(index) && self.mean(index).is_some()
    }

    /// Eliminates a candidate that failed its check, along with nearby candidates. `missed` is the fraction
    /// by which the check exceeded the limits, and sets the relative distance that counts as nearby. Only their
    /// own runs eliminate the values of the node's source.
    pub(super) fn refute(&mut self, index: usize, missed: f64) {
        let point = self.candidates[index].point.clone();
        let step = missed.clamp(REFUTE_RADIUS.0, REFUTE_RADIUS.1);
        for other in 0..self.candidates.len() {
            let mut values = self.candidates[other].point.iter().zip(&point);
            let is_nearby = values.all(|(a, b)| is_near(a, b, step)) && !self.is_own(other);
            self.candidates[other].is_refuted |= other == index || is_nearby;
        }
    }

    /// Chooses the next round, given that the budget allows `left` more runs.
    pub(super) fn next(&self, left: usize) -> Next {
        match self.cost {
            Cost::Milliseconds => self.next_thorough(),
            Cost::Seconds => self.next_frugal(left),
        }
    }
}

/// Returns whether `a` equals `b`, or differs from it by less than the fraction `step`.
fn is_near(a: &Choice, b: &Choice, step: f64) -> bool {
    match (a.value.size(), b.value.size()) {
        (Some(a), Some(b)) => a == b || (a - b).abs() < step * b.abs(),
        _ => a == b,
    }
}
