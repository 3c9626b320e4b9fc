//! Soak-tests the bundled node: runs simulations with random settings and faults, and shrinks a failing case
//! to a smaller one that fails in the same way.
//!
//! `bench_test::search` does this for any program. This module can inspect the bundled node's state, so it
//! also detects endless traffic and exceeded message budgets. A [`Case`] is generated from one number and
//! checked by [`Case::check`].

mod case;
mod verdict;

use std::ops::Range;

use bench_evidence::parallel::in_parallel;
use bench_evidence::shrink;
pub use case::Case;
use node::StrategyKind;
pub use verdict::{CaseFailure, Passed};

/// The maximum number of candidates to try while shrinking a failing case.
const MAX_SHRINK_ATTEMPTS: usize = 300;

/// Checks the cases with the given numbers on `jobs` threads, and passes the results to `take` in order.
/// Stops early if `take` returns false.
pub fn run(
    numbers: Range<u64>,
    jobs: usize,
    strategies: &[StrategyKind],
    mut take: impl FnMut(Case, Result<Passed, CaseFailure>) -> bool,
) {
    in_parallel(
        jobs,
        numbers,
        |number| check_case(number, strategies),
        |(case, verdict)| take(case, verdict),
    );
}

fn check_case(number: u64, strategies: &[StrategyKind]) -> (Case, Result<Passed, CaseFailure>) {
    let case = Case::draw(number, strategies);
    let verdict = case.check();
    (case, verdict)
}

/// Shrinks a failing case to a smaller one with the same kind of failure. Returns the original case if no
/// smaller one fails in that way.
pub fn reduce(case: &Case, failure: &CaseFailure) -> (Case, CaseFailure) {
    let mut left = MAX_SHRINK_ATTEMPTS;
    shrink::reduce(
        (case.clone(), failure.clone()),
        |(case, _)| case.shrink_candidates(),
        |candidate, (_, failure)| {
            left = left.checked_sub(1)?;
            let other = candidate.check().err()?;
            is_same_kind(&other, failure).then_some((candidate, other))
        },
    )
}

fn is_same_kind(one: &CaseFailure, other: &CaseFailure) -> bool {
    std::mem::discriminant(one) == std::mem::discriminant(other)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_evidence::options::command_line::Reader;
    use bench_harness::history::{Function, History, Op, OpValue};
    use bench_harness::settings::{Fault, Faults, MessageFaults, Nemesis, Settings};

    use super::*;
    use crate::engine::in_process::Storage;

    #[test]
    fn a_hundred_random_cases_pass() {
        let mut passed = 0;
        run(0..100, 2, &StrategyKind::ALL, |case, verdict| {
            if let Err(failure) = verdict {
                panic!(
                    "{failure}; to see it again: {}",
                    case.command().render(Reader::Anyone)
                );
            }
            passed += 1;
            true
        });
        assert_eq!(passed, 100);
    }

    /// A value that only one node has must be reported as late, whichever node's final read comes last.
    #[test]
    fn values_that_come_after_the_final_reads_are_late() {
        let config = node::Config {
            strategy: StrategyKind::Direct,
            batch_timeout: Duration::from_secs(30),
        };
        let settings = Settings {
            node_count: 2,
            rate: 1.0,
            time_limit: Duration::from_secs(1),
            ..Settings::default()
        };
        let verdicts = (0..20).map(|seed| {
            Case {
                settings: settings.clone(),
                config,
                storage: Storage::Log,
                seed,
                budget: None,
            }
            .check()
        });
        for (seed, verdict) in verdicts.enumerate() {
            match verdict {
                Err(CaseFailure::Late { .. }) => {}
                Ok(passed) if passed.msgs_per_op == 0.0 => {}
                other => panic!("seed {seed}: {other:?}"),
            }
        }
    }

    /// Returns the first failure among random cases that kill nodes, using the given storage.
    fn first_failure(storage: Storage, strategies: &[StrategyKind]) -> Option<(Case, CaseFailure)> {
        let cases = (0..400).map(|number| Case {
            storage,
            ..Case::draw(number, strategies)
        });
        let mut killed = cases.filter(|case| case.settings.nemesis.faults.contains(Fault::Kill));
        killed.find_map(|case| case.check().err().map(|failure| (case, failure)))
    }

    /// Covers the hardest cases: the hub is killed or paused, or all nodes are killed at once.
    #[test]
    fn slow_a_dead_hub_and_a_dead_cluster_lose_nothing() {
        let counts = |history: &History, function: Function, value: &str| {
            let matches = |event: &&Op| match &event.value {
                OpValue::Edn(fault) => {
                    event.function == function && fault.to_string().contains(value)
                }
                _ => false,
            };
            history.events().iter().filter(matches).count()
        };
        for strategy in StrategyKind::ALL {
            let (mut all_killed, mut hub_killed, mut hub_paused) = (0, 0, 0);
            for seed in 0..12 {
                let faults = Faults::of([Fault::Kill, Fault::Pause]);
                let settings = Settings {
                    node_count: 10,
                    nemesis: Nemesis {
                        faults,
                        interval: Duration::from_secs(2),
                    },
                    ..Settings::default()
                };
                let config = node::Config {
                    strategy,
                    batch_timeout: Duration::from_millis(200),
                };
                let case = Case {
                    settings,
                    config,
                    storage: Storage::Log,
                    seed,
                    budget: None,
                };
                if let Err(failure) = case.check() {
                    panic!(
                        "{failure}; to see it again: {}",
                        case.command().render(Reader::Anyone)
                    );
                }
                let history = case.simulate(false).expect("nodes that start").history;
                all_killed += counts(&history, Function::Kill, ":all");
                hub_killed += counts(&history, Function::Kill, "\"n0\" :killed");
                hub_paused += counts(&history, Function::Pause, "\"n0\" :paused");
            }
            assert!(
                all_killed > 2 && hub_killed > 5 && hub_paused > 5,
                "{all_killed} {hub_killed} {hub_paused}"
            );
        }
    }

    /// In the direct plan of `auto`, a leaf may die after acknowledging a value whose message to another leaf
    /// was lost. The hub has the value, but would not normally forward it.
    #[test]
    fn slow_auto_loses_nothing_in_its_direct_plan() {
        let target = node::Target::Latency(Duration::from_millis(250));
        for seed in 0..100 {
            let faults = Faults::of([Fault::Kill]);
            let settings = Settings {
                node_count: 5,
                nemesis: Nemesis {
                    faults,
                    interval: Duration::from_secs(1),
                },
                message_faults: MessageFaults {
                    loss: 0.3,
                    duplication: 0.0,
                },
                ..Settings::default()
            };
            let strategy = StrategyKind::Auto(target);
            let config = node::Config {
                strategy,
                batch_timeout: Duration::from_millis(50),
            };
            let case = Case {
                settings,
                config,
                storage: Storage::Log,
                seed,
                budget: None,
            };
            if let Err(failure) = case.check() {
                panic!("seed {seed}: {failure}");
            }
        }
        for number in 0..100 {
            let case = Case::draw(number, &[StrategyKind::Auto(target)]);
            if let Err(failure) = case.check() {
                panic!("case {number}: {failure}");
            }
        }
    }

    /// Every published node loses values in this way, including the tutorial's.
    #[test]
    fn nodes_without_a_log_lose_what_they_acknowledged() {
        for strategy in StrategyKind::ALL {
            let (_, failure) = first_failure(Storage::Memory, &[strategy]).expect("lost values");
            std::assert_matches!(
                failure,
                CaseFailure::Lost { .. } | CaseFailure::Late { .. },
                "{strategy:?}: {failure}"
            );
        }
    }

    #[test]
    fn reductions_come_to_an_end() {
        for number in 0..200 {
            let mut case = Case::draw(number, &StrategyKind::ALL);
            for _ in 0..MAX_SHRINK_ATTEMPTS {
                let candidates = case.shrink_candidates();
                let is_smaller =
                    |other: &Case| other.settings.node_count <= case.settings.node_count;
                assert!(candidates.iter().all(is_smaller), "{case:?}");
                // Take the last candidate, so that the earlier ones are tried once nothing else can shrink.
                match candidates.into_iter().next_back() {
                    Some(smaller) => case = smaller,
                    None => break,
                }
            }
            assert_eq!(case.shrink_candidates(), [], "case {number}");
        }
    }

    #[test]
    fn a_failing_case_is_reduced_to_one_that_fails_alike() {
        // With a budget of 0 messages, the first broadcast exceeds the budget.
        let large =
            |case: &Case| case.settings.node_count > 8 && case.settings.message_faults.any();
        let case = (0..)
            .map(|number| Case::draw(number, &[StrategyKind::Hub]))
            .find(large);
        let case = Case {
            budget: Some(0),
            ..case.unwrap()
        };
        let failure = case.check().unwrap_err();
        std::assert_matches!(
            failure,
            CaseFailure::OverBudget { budget: 0, .. },
            "{failure}"
        );
        let (reduced, failure) = reduce(&case, &failure);
        std::assert_matches!(
            failure,
            CaseFailure::OverBudget { budget: 0, .. },
            "{failure}"
        );
        assert_eq!(reduced.settings.node_count, 2, "{reduced:?}");
        assert!(!reduced.settings.message_faults.any(), "{reduced:?}");
    }

    #[test]
    fn results_keep_their_order_if_the_first_item_takes_longest() {
        // Item 0 ends only when the other thread has finished item 1.
        let meeting = std::sync::Barrier::new(2);
        let work = |item: u64| {
            if item == 0 || item == 2 {
                meeting.wait();
            }
            item
        };
        let mut taken = Vec::new();
        in_parallel(2, 0.., work, |item| {
            taken.push(item);
            item < 3
        });
        assert_eq!(taken, [0, 1, 2, 3]);
    }
}
