//! How many cores the runs of a sweep take, and so how many of them fit into a launch group.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bench_data::spec::RunSpec;
use bench_harness::settings::Settings;

use super::known_cost::CostAtTimeout;

/// The minimum cost of a run. Without it, lowering the budget might never make the launch groups smaller.
const MIN_CORES: f64 = 0.01;

/// The cores that runs with the same settings have used, by their batch timeout.
#[derive(Clone, Debug, Default)]
struct CoresByTimeout(BTreeMap<Option<Duration>, Vec<f64>>);

impl CoresByTimeout {
    /// Estimates the cores of a run. The cost falls with the timeout, so that of the next shorter one is a bound.
    fn estimate(&self, timeout: Option<Duration>) -> Option<f64> {
        let next_shorter = self.0.range(..=timeout).next_back();
        let (_, runs) = next_shorter.or(self.0.first_key_value())?;
        Some(runs.iter().sum::<f64>() / runs.len() as f64)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Usage {
    measured: HashMap<Settings, CoresByTimeout>,
    /// The cores that a group may use.
    budget: f64,
    /// The budgets from before each reduction, with the most recent one last.
    earlier: Vec<f64>,
    /// The number of undisturbed groups since the budget last changed.
    undisturbed: u32,
    /// The number of undisturbed groups after which the budget rises again.
    needed: u32,
    /// Whether the last change has raised the budget.
    was_raised: bool,
}

impl Usage {
    /// Starts without measurements. A launch group may use `budget` cores.
    pub(crate) fn new(budget: f64) -> Usage {
        Usage {
            measured: HashMap::new(),
            budget,
            earlier: Vec::new(),
            undisturbed: 0,
            needed: 1,
            was_raised: false,
        }
    }

    pub(crate) fn count(&mut self, run: &RunSpec, cores: f64) {
        let by_timeout = self.measured.entry(run.settings.clone()).or_default();
        let runs = by_timeout.0.entry(run.batch_timeout).or_default();
        runs.push(cores.max(MIN_CORES));
    }

    /// Lists the mean cost at each timeout that was measured with `settings`.
    pub(crate) fn at_timeouts(&self, settings: &Settings) -> Option<Vec<CostAtTimeout>> {
        let measured = self.measured.get(settings)?;
        let costs = measured.0.keys().map(|&timeout| {
            Some(CostAtTimeout {
                timeout,
                cores: measured.estimate(timeout)?,
            })
        });
        costs.collect()
    }

    /// Returns whether a run with the same settings and timeout has been measured.
    pub(crate) fn has_measured(&self, run: &RunSpec) -> bool {
        self.measured
            .get(&run.settings)
            .is_some_and(|by_timeout| by_timeout.0.contains_key(&run.batch_timeout))
    }

    /// Estimates the cores of a run from those with its settings. Until there is one, the most expensive settings of
    /// at least its size stand in, so that a grid of latencies need not measure each of them alone.
    pub(crate) fn cores_of(&self, run: &RunSpec) -> Option<f64> {
        if let Some(by_timeout) = self.measured.get(&run.settings) {
            return by_timeout.estimate(run.batch_timeout);
        }
        self.measured
            .iter()
            .filter(|(settings, _)| is_at_least_as_large(settings, &run.settings))
            .filter_map(|(_, by_timeout)| by_timeout.estimate(run.batch_timeout))
            .reduce(f64::max)
    }

    pub(crate) fn budget(&self) -> f64 {
        self.budget
    }

    /// Fills a group with those of the `next` runs that fit, and returns their positions. The first is always among
    /// them, or an expensive run would wait for ever. A run of unknown cost shares a group with no other.
    pub(crate) fn pack<'a>(&self, next: impl Iterator<Item = &'a RunSpec>) -> Vec<usize> {
        let mut left = self.budget;
        let mut chosen = Vec::new();
        for (position, run) in next.enumerate() {
            let cores = self.cores_of(run).unwrap_or(f64::INFINITY);
            if cores <= left || position == 0 {
                left -= cores;
                chosen.push(position);
            }
        }
        chosen
    }

    /// Lowers the budget after `group` was disturbed, so that only `fewer` runs of that cost fit into a group.
    pub(crate) fn lower_budget(&mut self, group: &[&RunSpec], fewer: usize) {
        let cores: f64 = group.iter().filter_map(|run| self.cores_of(run)).sum();
        // Half a run is to spare, or the noise in the estimates would cost a second run.
        let share = (fewer as f64 + 0.5) / group.len() as f64;
        self.earlier.push(self.budget);
        self.budget = cores.min(self.budget) * share;
        self.undisturbed = 0;
        if std::mem::take(&mut self.was_raised) {
            self.needed *= 4;
        }
    }

    /// Undoes the last reduction of the budget after enough undisturbed groups, since the load from other programs may
    /// have ended. Whenever the restored budget causes another disturbance, the next attempt waits four times as long.
    pub(crate) fn count_undisturbed_group(&mut self) {
        self.undisturbed += 1;
        if self.undisturbed >= self.needed
            && let Some(budget) = self.earlier.pop()
        {
            self.budget = budget;
            self.undisturbed = 0;
            self.was_raised = true;
        }
    }
}

/// Returns whether `measured` has the workload and topology of `other`, and at least its nodes, clients and rate.
fn is_at_least_as_large(measured: &Settings, other: &Settings) -> bool {
    measured.workload == other.workload
        && measured.topology == other.topology
        && measured.node_count >= other.node_count
        && measured.client_count() >= other.client_count()
        && measured.rate >= other.rate
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use super::super::tests::run_at;
    use super::*;

    fn run_with(change: fn(&mut Settings)) -> RunSpec {
        let mut run = run_at(50);
        change(&mut run.settings);
        run
    }

    #[test]
    fn a_group_is_sized_by_its_own_runs_and_steps_back_by_one() {
        let mut usage = Usage::new(1.5);
        let fitting = |usage: &Usage, ms| usage.pack(repeat_n(&run_at(ms), 8)).len();
        assert_eq!(fitting(&usage, 50), 1);
        usage.count(&run_at(50), 0.6);
        assert_eq!(fitting(&usage, 300), 2);
        usage.count(&run_at(200), 0.25);
        assert_eq!([10, 300].map(|ms| fitting(&usage, ms)), [2, 6]);
        assert_eq!(
            usage.pack([50, 50, 50, 300, 300].map(run_at).iter()),
            [0, 1, 3]
        );

        usage.lower_budget(&[&run_at(300); 6], 5);
        assert_eq!(fitting(&usage, 300), 5);
        for (undisturbed_groups, size) in [(1, 6), (3, 5)] {
            (0..undisturbed_groups).for_each(|_| usage.count_undisturbed_group());
            assert_eq!(fitting(&usage, 300), size);
            usage.lower_budget(&[&run_at(300); 6], 5);
        }
    }

    #[test]
    fn a_small_run_says_nothing_about_a_large_one() {
        let small = run_with(|settings| settings.node_count = 5);
        let large = run_at(50);
        let mut usage = Usage::new(2.0);

        usage.count(&small, 0.25);
        assert!(!usage.has_measured(&large));
        assert_eq!(usage.pack([&large, &small, &large].into_iter()), [0]);
        assert_eq!(usage.pack([&small, &large, &small].into_iter()), [0, 2]);

        usage.count(&large, 1.0);
        assert_eq!(usage.cores_of(&small), Some(0.25));
        assert_eq!(usage.cores_of(&large), Some(1.0));
    }

    #[test]
    fn new_settings_take_the_highest_cost_of_those_that_are_no_smaller() {
        let mut usage = Usage::new(2.0);
        usage.count(&run_at(50), 0.5);
        usage.count(&run_with(|settings| settings.node_count = 10), 0.25);

        let cores = |change| usage.cores_of(&run_with(change));
        assert_eq!(cores(|settings| settings.node_count = 5), Some(0.5));
        assert_eq!(cores(|settings| settings.latency.mean *= 2), Some(0.5));
        assert_eq!(cores(|settings| settings.node_count = 50), None);
        assert_eq!(cores(|settings| settings.rate *= 2.0), None);
    }
}
