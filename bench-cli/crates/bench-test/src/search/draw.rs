//! Draws the runs of a search: chooses the strategy of each, and generates those without a plan.

use std::ops::Range;
use std::time::Duration;

use bench_evidence::challenge::{Challenge, ChallengeStage};
use bench_harness::schedule::Plan;
use bench_harness::settings::{
    Faults, Latency, MessageFaults, Nemesis, Noise, Settings, WorkloadKind,
};

use super::Trial;
use super::candidate::Candidate;
use super::explorer::{CHEAP_RUNS, Explorer};
use super::knowledge::Knowledge;
use super::strategy::{Spending, Strategy};
use super::tactics::Tactics;

const REAL_TIME_LIMIT: Duration = Duration::from_secs(5);

impl Explorer {
    /// Generates the runs with these indices.
    pub(super) fn draw(
        &self,
        numbers: Range<u64>,
        known: &Knowledge,
        is_real_time: bool,
    ) -> impl Iterator<Item = Candidate> + Send {
        let (shares, mut spending) = (self.shares(known, is_real_time), known.spending.clone());
        let has_plans = shares.iter().any(|(strategy, share)| {
            matches!(strategy, Strategy::Stalls | Strategy::AimedFaults) && *share > 0
        });
        numbers.map(move |number| {
            let owes_test = self.owes_test(&spending);
            let strategy = match spending.neediest(&shares) {
                _ if number == 0 && self.cheap_runs() > 0 => Strategy::Random,
                // Nodes that elect a leader show in a long run how long that takes.
                _ if spending.runs(Strategy::FullTest) == 0
                    && !known.is_prompt()
                    && !is_real_time =>
                {
                    Strategy::FullTest
                }
                _ if owes_test && number >= self.cheap_runs() => Strategy::FullTest,
                Strategy::FullTest if owes_test => spending.neediest(&shares[1..]),
                strategy => strategy,
            };
            let mut tactics = Tactics::new(self.search.seed.wrapping_add(number), &self.without);
            tactics.used.extend(strategy.tactic());
            let mut candidate = match strategy {
                Strategy::FullTest => self.full_test(number, spending.runs(strategy)),
                Strategy::Stalls => {
                    self.draw_stalls(number, spending.runs(strategy), known, &mut tactics)
                }
                Strategy::AimedFaults => self.draw_aimed_faults(number, known, &mut tactics),
                Strategy::Random if is_real_time => {
                    Candidate::seeded(self.short(self.search.draw(number)))
                }
                Strategy::Random if !has_plans && number % 4 == 3 => {
                    without_zero(self.search.draw(number))
                }
                Strategy::Random => Candidate::seeded(self.search.draw(number)),
            };
            spending.add(strategy, 1, spending.expected_cost(strategy));
            if self.challenge.is_some() && candidate.challenge.is_none() && number < CHEAP_RUNS {
                let (latency, official) = (
                    &mut candidate.trial.settings.latency,
                    self.search.settings.latency,
                );
                *latency = Latency {
                    mean: latency.mean.min(official.mean),
                    ..official
                };
            }
            Candidate {
                strategy,
                tactics: tactics.used,
                ..candidate
            }
        })
    }

    fn cheap_runs(&self) -> u64 {
        self.search
            .runs
            .map_or(CHEAP_RUNS, |runs| CHEAP_RUNS.min(runs / 2))
    }

    /// Returns whether the calm run, or a stage of the challenge, has yet to be run.
    pub(super) fn owes_test(&self, spending: &Spending) -> bool {
        spending.runs(Strategy::FullTest)
            <= self
                .challenge
                .map_or(0, |challenge| challenge.stages.len() as u64)
    }

    /// Returns each strategy's share of the processor time.
    fn shares(&self, known: &Knowledge, is_real_time: bool) -> [(Strategy, u64); 4] {
        let has_faults = self.search.allows_faults() || self.has_clock_faults;
        let (stalls, aimed) = match () {
            () if is_real_time => (0, 0),
            // All that is left to aim is delays.
            () if !has_faults => (7, 3),
            () if self.is_consensus(known) => (2, 12),
            () => (5, 5),
        };
        let shares = [
            // In real time, no cost is known when the runs are drawn.
            (
                Strategy::FullTest,
                u64::from(self.challenge.is_some() && !is_real_time),
            ),
            (Strategy::Stalls, if known.has_sites() { stalls } else { 0 }),
            (
                Strategy::AimedFaults,
                if self.can_aim(known) { aimed } else { 0 },
            ),
            (Strategy::Random, 2),
        ];
        let is_on = |strategy: Strategy| {
            strategy
                .tactic()
                .is_none_or(|name| !self.without.contains(&name))
        };
        shares.map(|(strategy, share)| (strategy, if is_on(strategy) { share } else { 0 }))
    }

    /// Returns a run that has no faults and is long enough for the nodes to elect a leader. After `earlier` ones,
    /// returns a stage of the challenge, the hardest first.
    fn full_test(&self, number: u64, earlier: u64) -> Candidate {
        let search = &self.search;
        let challenge = self.challenge.and_then(|challenge: &'static Challenge| {
            if earlier == 0 {
                return None;
            }
            let mut stages = challenge.stages.iter().rev().cycle();
            Some((challenge, stages.nth(earlier as usize - 1)?))
        });
        // The first trial is the mildest.
        let mut trial = Trial {
            seed: search.seed.wrapping_add(number),
            ..search.draw(0)
        };
        let node_count = if search.has_all_nodes {
            trial.settings.node_count
        } else {
            3
        };
        trial.settings = match challenge {
            Some((_, stage)) => self.with_allowed_faults(stage),
            None => Settings {
                time_limit: Duration::from_secs(10),
                node_count: search.settings.node_count.min(node_count),
                message_faults: MessageFaults::default(),
                ..trial.settings
            },
        };
        Candidate {
            is_full_test: true,
            challenge,
            ..Candidate::seeded(search.normalise(trial))
        }
    }

    fn with_allowed_faults(&self, stage: &ChallengeStage) -> Settings {
        let (official, allowed) = (stage.settings(), self.search.settings.nemesis.faults);
        let faults = Faults::of(
            official
                .nemesis
                .faults
                .kinds()
                .filter(|kind| allowed.contains(*kind)),
        );
        Settings {
            nemesis: Nemesis {
                faults,
                ..official.nemesis
            },
            ..official
        }
    }

    /// Returns a run without operations, which shows the lines of the set-up and of timers.
    pub(super) fn idle_run(&self) -> Candidate {
        let trial = self.full_test(0, 0).trial;
        let settings = Settings {
            time_limit: Duration::from_secs(1),
            recovery: Duration::ZERO,
            ..trial.settings
        };
        Candidate::seeded(Trial {
            settings,
            operations: Some(0),
            ..trial
        })
    }

    /// Adapts a trial to real time, which has neither crash points nor modelled noise.
    fn short(&self, mut trial: Trial) -> Trial {
        if trial.output_kill.take().is_some() {
            trial.settings.nemesis.faults = self.search.settings.nemesis.faults;
        }
        trial.settings.time_limit = trial.settings.time_limit.min(REAL_TIME_LIMIT);
        trial.settings.noise = Noise::Idle;
        self.search.normalise(trial)
    }
}

/// Returns a plan in place of a trial of a set, since only plans leave out the element 0. A trial with a nemesis stays.
fn without_zero(trial: Trial) -> Candidate {
    let is_set = matches!(
        trial.settings.workload,
        WorkloadKind::Broadcast | WorkloadKind::GSet
    );
    if !is_set || !trial.settings.nemesis.faults.is_empty() || trial.output_kill.is_some() {
        return Candidate::seeded(trial);
    }
    let operations = Plan::generate_nonzero_operations(&trial.settings, trial.seed);
    Candidate::planned(
        trial,
        Plan {
            operations,
            ..Plan::default()
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::Search;
    use crate::search::trial::tests::search;

    #[test]
    fn a_search_of_a_set_has_runs_without_zero_even_if_it_has_nothing_to_stall_or_aim_at() {
        for workload in [WorkloadKind::Broadcast, WorkloadKind::GSet] {
            let mut search = search(workload, &[]);
            search.settings.node_count = 1;
            let (explorer, known) = (Explorer::new(search), Knowledge::default());
            let plans = explorer
                .draw(0..8, &known, false)
                .filter_map(|run| run.plan);
            let text: String = plans.map(|plan| plan.to_text(&[])).collect();
            assert!(text.contains(" 1\n") && !text.contains(" 0\n"), "{text}");
        }
    }

    #[test]
    fn each_stage_of_a_challenge_runs_after_the_cheap_runs_even_in_a_short_search() {
        let challenge = Challenge::find("6b");
        for (runs, expected) in [(None, [32, 33]), (Some(10), [5, 6])] {
            let search = Search {
                runs,
                ..search(WorkloadKind::TxnRwRegister, &[])
            };
            let (explorer, known) = (
                Explorer {
                    challenge,
                    ..Explorer::new(search)
                },
                Knowledge::default(),
            );
            let drawn = (0..).zip(explorer.draw(0..runs.unwrap_or(40), &known, false));
            let (numbers, stages): (Vec<u64>, Vec<&ChallengeStage>) = drawn
                .filter_map(|(number, run)| Some((number, run.challenge?.1)))
                .take(2)
                .unzip();
            assert!(numbers == expected && stages[0] != stages[1], "{numbers:?}");
        }
    }
}
