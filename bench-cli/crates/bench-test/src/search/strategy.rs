//! The kinds of run that a search draws, and how they share the processor.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Strategy {
    /// A calm run, or a challenge's own.
    FullTest,
    Stalls,
    AimedFaults,
    Random,
}

impl Strategy {
    /// Returns the name that switches the whole strategy off. Aimed faults have one for each rule.
    pub(super) fn tactic(self) -> Option<&'static str> {
        match self {
            Strategy::Stalls => Some("stalls"),
            Strategy::Random => Some("random"),
            Strategy::FullTest | Strategy::AimedFaults => None,
        }
    }
}

/// The number of runs that each [`Strategy`] has drawn, and their cost.
#[derive(Clone, Debug, Default)]
pub(super) struct Spending([(u64, u64); 4]);

impl Spending {
    pub(super) fn add(&mut self, strategy: Strategy, runs: u64, cost: u64) {
        let spent = &mut self.0[strategy as usize];
        *spent = (spent.0 + runs, spent.1 + cost);
    }

    pub(super) fn runs(&self, strategy: Strategy) -> u64 {
        self.0[strategy as usize].0
    }

    /// Returns the mean cost of a strategy's runs. Falls back to the mean of all runs if it has none yet.
    pub(super) fn expected_cost(&self, strategy: Strategy) -> u64 {
        let mean = |(runs, cost): (u64, u64)| cost.checked_div(runs);
        let all = self
            .0
            .iter()
            .fold((0, 0), |sum, spent| (sum.0 + spent.0, sum.1 + spent.1));
        mean(self.0[strategy as usize])
            .or(mean(all))
            .unwrap_or_default()
            .max(1)
    }

    /// Returns the strategy that is furthest behind its share of the cost.
    pub(super) fn neediest(&self, shares: &[(Strategy, u64)]) -> Strategy {
        let due = |(strategy, share): &&(Strategy, u64)| {
            (self.0[*strategy as usize].1 + self.expected_cost(*strategy) / 2) * 1_000 / share
        };
        let shares = shares.iter().filter(|(_, share)| *share > 0);
        shares
            .min_by_key(due)
            .map_or(Strategy::Random, |(strategy, _)| *strategy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strategies_share_the_cost_and_not_the_runs() {
        let shares = [
            (Strategy::Stalls, 3),
            (Strategy::AimedFaults, 0),
            (Strategy::Random, 1),
        ];
        let mut spending = Spending::default();
        for _ in 0..310 {
            let strategy = spending.neediest(&shares);
            spending.add(
                strategy,
                1,
                if strategy == Strategy::Random {
                    1_000
                } else {
                    100
                },
            );
        }
        assert_eq!(
            shares.map(|(strategy, _)| spending.runs(strategy)),
            [300, 0, 10]
        );
    }
}
