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
//! Where runs cost seconds, `frugal` chooses the rounds instead.

mod frugal;

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use bench_test::options::list::Choice;

use super::space::{Configuration, Space};
use crate::analysis::advice::{Assessed, Verdict, is_evidence};
use crate::analysis::{Advice, Metric, Series};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec};
use crate::stats::distribution::t_quantile;
use crate::stats::groups::Groups;
use crate::stats::least_squares::CONFIDENCE;

/// The smallest relative difference, in a parameter or a metric, that is worth searching for.
const MIN_DIFFERENCE: f64 = 0.01;
/// The maximum number of gaps to bisect in one round.
const MAX_GAPS: usize = 4;
/// The minimum number of candidates to repeat in one round, if that many are still undecided.
const MIN_REPEATED: usize = 4;
/// While no candidate reliably meets the limits, a candidate is not repeated if its mean exceeds that of the
/// best undecided candidate by more than this factor.
const PLAINLY_WORSE: f64 = 1.5;
/// When a candidate fails its check, candidates with nearly the same parameter values are eliminated too.
/// These are the lower and upper bounds on the relative distance that counts as nearly the same.
const REFUTE_RADIUS: (f64, f64) = (0.003, 0.04);

/// A configuration with its runs.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub point: Configuration,
    pub records: Vec<RunRecord>,
    /// The verdict and predictions, based on the runs of this candidate and its neighbours.
    pub assessed: Option<Assessed>,
    /// Whether this candidate, or one very close to it, failed a check.
    pub is_refuted: bool,
}

impl Candidate {
    /// Returns the runs that a busy machine did not disturb.
    fn evidence(&self) -> impl Iterator<Item = &RunRecord> {
        self.records.iter().filter(|record| is_evidence(record))
    }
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
    pub space: Space,
    limits: Limits,
    figure: Metric,
    /// The maximum number of runs per candidate. A candidate that has no verdict after that many runs is too
    /// close to a limit to be recommended.
    most: u32,
    pub candidates: Vec<Candidate>,
    indices: HashMap<RunSpec, usize>,
    noise: Option<RunScatter>,
    cost: Cost,
    /// How many of the candidates' runs come from an earlier sweep.
    pub reused: usize,
    /// The number of runs spent on checks.
    pub checked: usize,
}

/// The relative standard deviation of the minimised metric, pooled over all candidates.
#[derive(Clone, Copy, Debug)]
struct RunScatter {
    relative: f64,
    degrees_of_freedom: f64,
}

impl Race {
    pub(super) fn new(space: Space, limits: Limits, figure: Metric, cost: Cost) -> Race {
        let most = match cost {
            Cost::Milliseconds => 20,
            Cost::Seconds => 6,
        };
        let (candidates, indices) = (Vec::new(), HashMap::new());
        Race { space, limits, figure, most, candidates, indices, noise: None, cost, reused: 0, checked: 0 }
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
            if let Entry::Vacant(entry) = self.indices.entry(run.identity()) {
                entry.insert(self.candidates.len());
                entered.push(self.candidates.len());
                self.candidates.push(Candidate {
                    point,
                    records: Vec::new(),
                    assessed: None,
                    is_refuted: false,
                });
            }
        }
        Ok(entered)
    }

    /// Adds records to their candidates, and updates the verdicts and the noise estimate.
    pub(super) fn take(&mut self, records: impl IntoIterator<Item = RunRecord>) {
        for record in records {
            if let Some(&index) = self.indices.get(&configuration_key(&record.run)) {
                self.candidates[index].records.push(record);
            }
        }
        for (index, assessed) in self.assess() {
            self.candidates[index].assessed = Some(assessed);
        }
        let value = |(index, one): (usize, &Candidate)| {
            let figures = one.evidence().filter_map(|record| self.figure.of(record));
            figures.map(|figure| (index as f64, figure)).collect::<Vec<_>>()
        };
        let groups = Groups::of(&self.candidates.iter().enumerate().flat_map(value).collect::<Vec<_>>());
        let degrees_of_freedom = groups.degrees_of_freedom() as f64;
        self.noise = groups.relative_noise().map(|relative| RunScatter { relative, degrees_of_freedom });
    }

    /// Assesses every candidate that has runs. Returns each assessment with its candidate's index.
    fn assess(&self) -> Vec<(usize, Assessed)> {
        let records: Vec<RunRecord> = self.records().cloned().collect();
        let mut all = Vec::new();
        for series in Series::group(&records) {
            for assessed in Advice::on(std::slice::from_ref(&series), self.limits).assessed {
                let index = series
                    .at(assessed.x)
                    .next()
                    .and_then(|one| self.indices.get(&configuration_key(&one.run)));
                all.extend(index.map(|&index| (index, assessed)));
            }
        }
        all
    }

    /// Returns the runs of all candidates.
    pub(super) fn records(&self) -> impl Iterator<Item = &RunRecord> {
        self.candidates.iter().flat_map(|one| &one.records)
    }

    /// Returns a candidate's mean value of the metric that the search minimises.
    fn mean(&self, index: usize) -> Option<f64> {
        Some(self.candidates[index].assessed.as_ref()?.figure(self.figure)?.mean)
    }

    /// Returns a candidate's mean value of the metric to minimise, or infinity if there is no measurement.
    fn score(&self, index: usize) -> f64 {
        self.mean(index).unwrap_or(f64::INFINITY)
    }

    /// Returns whether a candidate can no longer meet the limits reliably.
    fn is_out(&self, index: usize) -> bool {
        let one = &self.candidates[index];
        one.is_refuted
            || one.assessed.as_ref().is_some_and(|assessed| assessed.verdict == Verdict::Fail)
            || one.evidence().any(|record| !self.limits.are_met_by(record))
    }

    /// Returns whether a candidate reliably meets the limits. This takes at least two runs of its own.
    fn meets(&self, index: usize) -> bool {
        let one = &self.candidates[index];
        let meets = one.assessed.as_ref().is_some_and(|assessed| assessed.verdict == Verdict::Pass);
        meets && one.records.len() > 1 && !self.is_out(index)
    }

    /// Returns the indices of the candidates that match `wanted`, best mean first.
    fn ranked(&self, wanted: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut ranked: Vec<usize> = (0..self.candidates.len()).filter(|&index| wanted(index)).collect();
        ranked.sort_by(|&a, &b| self.score(a).total_cmp(&self.score(b)));
        ranked
    }

    /// Returns the index of the best candidate that reliably meets the limits.
    pub(super) fn leader(&self) -> Option<usize> {
        self.ranked(|index| self.meets(index)).first().copied()
    }

    /// Returns the best candidate whose runs have all met the limits, however few they are.
    pub(super) fn best_so_far(&self) -> Option<&Assessed> {
        let is_open =
            |index: usize| self.meets(index) || (self.candidates[index].records.len() as u32) < self.most;
        let ranked = self.ranked(|index| !self.is_out(index) && is_open(index) && self.mean(index).is_some());
        self.candidates[*ranked.first()?].assessed.as_ref()
    }

    /// Returns whether the candidate at `index` is significantly worse than `leader`.
    fn is_worse(&self, index: usize, leader: usize) -> bool {
        let (Some(noise), Some(own), Some(best)) = (self.noise, self.mean(index), self.mean(leader)) else {
            return false;
        };
        let runs = |index: usize| self.candidates[index].records.len() as f64;
        let [own, best] = [own, best].map(|mean| self.figure.above_zero(mean));
        // The noise is at least the rounding error, even if all repetitions are equal.
        let resolution = self.figure.resolution() / best / 12_f64.sqrt();
        let error = noise.relative.max(resolution) * (1.0 / runs(index) + 1.0 / runs(leader)).sqrt();
        let tail = (1.0 - CONFIDENCE) / self.candidates.len() as f64;
        (own - best) / best > t_quantile(1.0 - tail, noise.degrees_of_freedom) * error
    }

    /// Eliminates a candidate that failed its check, along with nearby candidates. `missed` is the fraction
    /// by which the check exceeded the limits, and sets the relative distance that counts as nearby.
    pub(super) fn refute(&mut self, index: usize, missed: f64) {
        let point = self.candidates[index].point.clone();
        let step = missed.clamp(REFUTE_RADIUS.0, REFUTE_RADIUS.1);
        for one in &mut self.candidates {
            let near = |(a, b): (&Choice, &Choice)| match (a.value.size(), b.value.size()) {
                (Some(a), Some(b)) => a == b || (a - b).abs() < step * b.abs(),
                _ => a == b,
            };
            one.is_refuted |= one.point == point || one.point.iter().zip(&point).all(near);
        }
    }

    /// Chooses the next round, given that the budget allows `left` more runs.
    pub(super) fn next(&self, left: usize) -> Next {
        match self.cost {
            Cost::Milliseconds => self.next_thorough(),
            Cost::Seconds => self.next_frugal(left),
        }
    }

    /// Chooses the next round when runs are cheap. Candidates get only a few repetitions as long as there are
    /// promising new ones to try.
    fn next_thorough(&self) -> Next {
        let early = self.repeats(self.most.div_ceil(4), 2);
        if !early.is_empty() {
            return Next::Repeat(early);
        }
        let mut points = self.midpoints();
        if points.is_empty()
            && let Some(leader) = self.leader()
        {
            let tried = self.candidates.iter().map(|one| &one.point);
            points = self.new_points(self.space.around(&self.candidates[leader].point, tried));
        }
        if !points.is_empty() {
            return Next::Try(points);
        }
        // Among many similar candidates, the apparent best is usually just lucky, so confirm it with more
        // runs.
        let late = self.repeats(self.most, self.most);
        if late.is_empty() { Next::Settled } else { Next::Repeat(late) }
    }

    /// Chooses the candidates to repeat, and returns the index of each with the total number of runs it
    /// should have. The total is at most `leading` for a candidate that reliably meets the limits, and at
    /// most `unclear` for one that has no verdict yet.
    fn repeats(&self, unclear: u32, leading: u32) -> Vec<(usize, u32)> {
        let leader = self.leader();
        let runs = |index: usize| self.candidates[index].records.len() as u32;
        let most = |index: usize| if self.meets(index) { leading } else { unclear };
        let may_win = |index: usize| {
            leader.is_none_or(|leader| {
                let is_better = self.score(index) < self.score(leader) * (1.0 - MIN_DIFFERENCE);
                index == leader || is_better && !self.is_worse(index, leader)
            })
        };
        let mut open =
            self.ranked(|index| !self.is_out(index) && runs(index) < most(index) && may_win(index));
        if let (None, Some(&best)) = (leader, open.first()) {
            open.retain(|&index| self.score(index) <= self.score(best) * PLAINLY_WORSE);
        }
        let field = open.len().div_ceil(2).max(MIN_REPEATED.min(open.len()));
        let more = |index: usize| (2 * runs(index)).clamp(1, most(index));
        open[..field].iter().map(|&index| (index, more(index))).collect()
    }

    /// Returns the midpoints of the most promising gaps between adjacent candidates, best first.
    fn midpoints(&self) -> Vec<Configuration> {
        let leader = self.leader();
        let mut gaps: Vec<(f64, Configuration)> = Vec::new();
        for axis in self.space.numeric() {
            for line in self.lines(axis) {
                for pair in line.windows(2) {
                    let (low, high) = (pair[0], pair[1]);
                    let promise = self.promise((low, high), &line, leader);
                    let wide = self.gap(axis, low, high) > self.min_gap();
                    if let Some(promise) = promise.filter(|_| wide)
                        && let Some(point) = self.space.between(
                            axis,
                            &self.candidates[low].point,
                            &self.candidates[high].point,
                        )
                    {
                        gaps.push((promise, point));
                    }
                }
            }
        }
        gaps.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut points = self.new_points(gaps.into_iter().map(|(_, point)| point).collect());
        points.truncate(MAX_GAPS);
        points
    }

    /// Returns the smallest relative gap worth bisecting. Metrics are roughly proportional to parameters, so
    /// a smaller gap would be lost in noise even with the maximum number of runs.
    fn min_gap(&self) -> f64 {
        /// The one-sided 95 % quantile of the normal distribution.
        const Z_95: f64 = 1.645;
        let error = self.noise.map_or(0.0, |noise| noise.relative * (2.0 / f64::from(self.most)).sqrt());
        MIN_DIFFERENCE.max(Z_95 * error)
    }

    /// Returns the distance between two candidates along `axis`, as a fraction of the larger value.
    fn gap(&self, axis: usize, low: usize, high: usize) -> f64 {
        let value = |index: usize| self.candidates[index].point[axis].value.size().unwrap_or_default();
        (value(high) - value(low)) / value(low).abs().max(value(high).abs())
    }

    /// Groups the candidates that differ only along `axis`, and sorts each group by that axis.
    fn lines(&self, axis: usize) -> Vec<Vec<usize>> {
        let same = |a: &Configuration, b: &Configuration| {
            a.iter().zip(b).enumerate().all(|(at, (a, b))| at == axis || a == b)
        };
        let mut lines: Vec<Vec<usize>> = Vec::new();
        for index in 0..self.candidates.len() {
            let point = &self.candidates[index].point;
            match lines.iter_mut().find(|line| same(&self.candidates[line[0]].point, point)) {
                Some(line) => line.push(index),
                None => lines.push(vec![index]),
            }
        }
        let value = |index: &usize| self.candidates[*index].point[axis].value.size().unwrap_or_default();
        lines.iter_mut().for_each(|line| line.sort_by(|a, b| value(a).total_cmp(&value(b))));
        lines
    }

    /// Scores the gap between two adjacent candidates (lower is better), or returns `None` if it is not worth
    /// bisecting. The score is the best mean that a passing configuration in the gap could have, assuming
    /// that metrics lie between those at the two ends.
    fn promise(&self, (low, high): (usize, usize), line: &[usize], leader: Option<usize>) -> Option<f64> {
        let Some(leader) = leader else {
            // Nothing meets the limits yet, so search next to the candidate that comes closest.
            let least = |index: usize| self.excess(index);
            let nearest = line.iter().copied().min_by(|&a, &b| least(a).total_cmp(&least(b)))?;
            let excess = least(nearest);
            return ([low, high].contains(&nearest) && excess.is_finite()).then_some(excess);
        };
        let (of_low, of_high) = (self.score(low), self.score(high));
        let better = of_low.min(of_high);
        let bar = self.score(leader) * (1.0 - MIN_DIFFERENCE);
        // The gap contains the boundary between passing and failing.
        let differ = |is: fn(&Race, usize) -> bool| is(self, low) != is(self, high);
        if (differ(Race::is_out) || differ(Race::meets)) && better < bar {
            return Some(better);
        }
        // If both neighbours of the leader are worse, the optimum is in one of the two adjacent gaps.
        let index = line.iter().position(|&index| index == leader)?;
        let is_inside = index > 0 && index + 1 < line.len();
        let worse = |index: usize| self.score(index) > self.score(leader) * (1.0 + 3.0 * MIN_DIFFERENCE);
        let is_local_minimum = is_inside && worse(line[index - 1]) && worse(line[index + 1]);
        (is_local_minimum && [low, high].contains(&leader)).then_some(self.score(leader))
    }

    /// Returns how close a candidate is to meeting the limits, as the largest ratio of a metric's mean to
    /// that metric's limit. Returns infinity if a metric is missing.
    fn excess(&self, index: usize) -> f64 {
        let Some(assessed) = &self.candidates[index].assessed else { return f64::INFINITY };
        let ratio = |(figure, limit): (Metric, f64)| {
            assessed.figure(figure).map_or(f64::INFINITY, |predicted| predicted.mean / limit)
        };
        self.limits.figures().into_iter().map(ratio).fold(0.0, f64::max)
    }

    fn new_points(&self, points: Vec<Configuration>) -> Vec<Configuration> {
        let mut new: Vec<Configuration> = Vec::new();
        for point in points {
            if !new.contains(&point) && self.candidates.iter().all(|one| one.point != point) {
                new.push(point);
            }
        }
        new
    }
}

/// Returns a key for the configuration of `run`: its first repetition, without a seed.
fn configuration_key(run: &RunSpec) -> RunSpec {
    RunSpec { repetition: 1, ..run.identity() }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_test::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;
    use crate::examples::example;
    use crate::spec::SweepSpec;

    /// Runs a race on synthetic `(messages, max latency)` metrics with 2 % noise. Returns the race and its
    /// run count.
    fn race(limits: Limits, figures: fn(StrategyKind, f64) -> (f64, f64)) -> (Race, usize) {
        let timeouts = [0, 100, 200, 400, 800, 1600].map(Duration::from_millis);
        let sweep = SweepSpec::bundled(EngineKind::Simulated, &StrategyKind::ALL, &timeouts);
        let mut race = Race::new(Space::new(&sweep), limits, Metric::MsgsPerOp, Cost::Milliseconds);
        let mut next = Next::Try(race.space.coarse(100));
        loop {
            let wanted: Vec<(usize, u32)> = match next {
                Next::Settled => {
                    let runs = race.records().count();
                    return (race, runs);
                }
                Next::Try(points) => race.enter(points).unwrap().into_iter().map(|one| (one, 1)).collect(),
                Next::Repeat(wanted) => wanted,
            };
            for (index, most) in wanted {
                let one = race.candidates[index].clone();
                let measure = |repetition| {
                    let run = race.space.run(&one.point, repetition).unwrap();
                    let timeout = run.batch_timeout_ms().unwrap() as f64;
                    let (messages, max) = figures(run.strategy.unwrap(), timeout);
                    let noise = 0.98 + (run.seed.unwrap() % 41) as f64 / 1000.0;
                    RunRecord { run, ..example(100, 1) }.with(|record| {
                        record.figures_mut().msgs_per_op = Some(messages * noise);
                        record.stable_mut().max = Duration::from_millis((max * noise) as u64);
                    })
                };
                let records: Vec<RunRecord> = (one.records.len() as u32 + 1..=most).map(measure).collect();
                race.take(records);
            }
            next = race.next(usize::MAX);
        }
    }

    fn leader(race: &Race) -> (StrategyKind, u64) {
        let run = &race.candidates[race.leader().unwrap()].records[0].run;
        (run.strategy.unwrap(), run.batch_timeout_ms().unwrap())
    }

    fn below(ms: u64) -> Limits {
        Limits { max: Some(Duration::from_millis(ms)), ..Limits::default() }
    }

    /// The hub sends fewer messages than the others and is slower.
    fn hub_and_others(strategy: StrategyKind, ms: f64) -> (f64, f64) {
        match strategy {
            StrategyKind::Hub => (300.0 / (ms + 10.0), ms + 100.0),
            _ => (900.0 / (ms + 10.0), ms + 50.0),
        }
    }

    #[test]
    fn the_longest_timeout_within_a_limit_is_found_in_few_runs() {
        let (race, runs) = race(below(600), hub_and_others);
        let (strategy, timeout) = leader(&race);
        assert_eq!(strategy, StrategyKind::Hub);
        // 488 ms is the longest timeout at which every run stays below 600 ms.
        assert!((460..=488).contains(&timeout), "{timeout}");
        assert!(runs < 100, "{runs}");
    }

    #[test]
    fn a_best_value_between_those_given_is_found() {
        let valley = |_: StrategyKind, ms: f64| (1.0 + ((ms - 560.0) / 560.0).powi(2), 100.0);
        let (_, timeout) = leader(&race(below(600), valley).0);
        assert!((450..=670).contains(&timeout), "{timeout}");
    }

    /// With 10 % noise, runs cannot distinguish timeouts such as 306 and 312 ms.
    #[test]
    fn no_steps_are_finer_than_the_noise() {
        let tried = |noise: f64| {
            let (mut race, _) = race(below(600), hub_and_others);
            race.most = 8;
            race.noise = Some(RunScatter { relative: noise, degrees_of_freedom: 20.0 });
            race.min_gap()
        };
        assert_eq!(tried(0.001), MIN_DIFFERENCE);
        assert!((0.08..0.09).contains(&tried(0.1)), "{}", tried(0.1));
    }

    #[test]
    fn refuted_settings_and_their_neighbours_are_out() {
        let (mut race, _) = race(below(600), |_, ms| (300.0 / (ms + 10.0), ms + 100.0));
        let (strategy, timeout) = leader(&race);
        race.refute(race.leader().unwrap(), f64::INFINITY);
        let (other, shorter) = leader(&race);
        assert!(other != strategy || (shorter as f64) <= 0.96 * timeout as f64, "{shorter} {timeout}");
    }

    #[test]
    fn a_check_that_misses_by_little_takes_little_out() {
        let (mut race, _) = race(below(600), hub_and_others);
        let (_, timeout) = leader(&race);
        race.refute(race.leader().unwrap(), 0.001);
        let (_, shorter) = leader(&race);
        assert!(shorter < timeout && shorter as f64 > 0.94 * timeout as f64, "{shorter} {timeout}");
    }
}
