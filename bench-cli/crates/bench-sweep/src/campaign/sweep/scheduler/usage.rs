//! How many cores the runs of a sweep take, and so how many of them fit into a wave.

use std::collections::BTreeMap;
use std::time::Duration;

/// No run is free, so that a smaller budget always ends in smaller waves.
const MIN_CORES: f64 = 0.01;

/// The batch timeout of a run, if it has one.
pub(super) type Timeout = Option<Duration>;

#[derive(Clone, Debug)]
pub(super) struct Usage {
    /// The cores that each finished run has used.
    measured: BTreeMap<Timeout, Vec<f64>>,
    /// The cores that a wave may use.
    budget: f64,
    /// The budgets that late waves have given up, the latest last.
    earlier: Vec<f64>,
    /// The number of punctual waves since the budget last changed.
    punctual: u32,
    /// The number of punctual waves after which the budget rises again.
    needed: u32,
    /// Whether the last change has raised the budget.
    has_returned: bool,
}

impl Usage {
    /// Creates the account of waves that may use `budget` cores.
    pub fn new(budget: f64) -> Usage {
        Usage {
            measured: BTreeMap::new(),
            budget,
            earlier: Vec::new(),
            punctual: 0,
            needed: 1,
            has_returned: false,
        }
    }

    pub fn count(&mut self, timeout: Timeout, cores: f64) {
        self.measured
            .entry(timeout)
            .or_default()
            .push(cores.max(MIN_CORES));
    }

    pub fn has_measured(&self, timeout: Timeout) -> bool {
        self.measured.contains_key(&timeout)
    }

    /// Estimates the cores of a run. The cost falls with the timeout, so that of the next shorter one is a bound.
    pub fn cores_of(&self, timeout: Timeout) -> Option<f64> {
        let (_, runs) = self
            .measured
            .range(..=timeout)
            .next_back()
            .or(self.measured.first_key_value())?;
        Some(runs.iter().sum::<f64>() / runs.len() as f64)
    }

    /// Fills a wave with those of the `next` runs that fit, and returns their positions. Before any run has been
    /// measured, none does.
    pub fn pack(&self, next: impl Iterator<Item = Timeout>) -> Vec<usize> {
        let mut left = self.budget;
        let mut chosen = Vec::new();
        for (position, cores) in next.map_while(|timeout| self.cores_of(timeout)).enumerate() {
            // The first never waits, or an expensive run would wait for ever.
            if cores <= left || position == 0 {
                left -= cores;
                chosen.push(position);
            }
        }
        chosen
    }

    /// Lowers the budget to that of `fewer` runs of a `wave` that was too much.
    pub fn step_back(&mut self, wave: &[Timeout], fewer: usize) {
        let cores: f64 = wave
            .iter()
            .filter_map(|timeout| self.cores_of(*timeout))
            .sum();
        // Half a run is to spare, or the noise in the estimates would cost a second run.
        let share = (fewer as f64 + 0.5) / wave.len() as f64;
        self.earlier.push(self.budget);
        self.budget = cores.min(self.budget) * share;
        self.punctual = 0;
        if std::mem::take(&mut self.has_returned) {
            self.needed *= 4;
        }
    }

    /// Takes back the last step after enough punctual waves, since other programs come and go. Each return that ends in
    /// a late wave makes the next one rarer.
    pub fn count_punctual_wave(&mut self) {
        self.punctual += 1;
        if self.punctual >= self.needed
            && let Some(budget) = self.earlier.pop()
        {
            self.budget = budget;
            self.punctual = 0;
            self.has_returned = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeouts(list: &[u64]) -> Vec<Timeout> {
        list.iter()
            .map(|&ms| Some(Duration::from_millis(ms)))
            .collect()
    }

    #[test]
    fn a_wave_is_sized_by_its_own_runs_and_steps_back_by_one() {
        let mut usage = Usage::new(1.5);
        let fitting = |usage: &Usage, list: &[u64]| usage.pack(timeouts(list).into_iter()).len();
        assert_eq!(fitting(&usage, &[50; 8]), 0);
        usage.count(timeouts(&[50])[0], 0.6);
        assert_eq!(fitting(&usage, &[300; 8]), 2);
        usage.count(timeouts(&[200])[0], 0.25);
        assert_eq!(
            [&[10; 8], &[300; 8]].map(|next| fitting(&usage, next)),
            [2, 6]
        );
        assert_eq!(
            usage.pack(timeouts(&[50, 50, 50, 300, 300]).into_iter()),
            [0, 1, 3]
        );
        usage.step_back(&timeouts(&[300; 6]), 5);
        assert_eq!(fitting(&usage, &[300; 8]), 5);
        for (punctual_waves, size) in [(1, 6), (3, 5)] {
            (0..punctual_waves).for_each(|_| usage.count_punctual_wave());
            assert_eq!(fitting(&usage, &[300; 8]), size);
            usage.step_back(&timeouts(&[300; 6]), 5);
        }
    }
}
