//! The choice among causes. `tests/it/test/causes.rs` has a broken and an odd node for each row.

use super::*;

fn causes(habits: &[(Habit, u8)]) -> Causes {
    Causes(
        habits
            .iter()
            .map(|&(habit, percent)| Explanation {
                habit,
                percent,
                text: String::new(),
            })
            .collect(),
    )
}

fn lead(causes: &Causes, miss: Miss) -> Option<Habit> {
    causes.lead(miss).map(|explanation| explanation.habit)
}

#[test]
fn a_habit_leads_only_if_it_explains_half_of_the_excess_or_is_a_bug() {
    let at = |load_of_messages| Miss {
        load_of_messages,
        ..Miss::default()
    };
    let to_itself = causes(&[(Habit::SendsToItself, 20)]);
    assert_eq!(
        [0.9, 1.3, 3.0].map(|load| lead(&to_itself, at(load))),
        [None, Some(Habit::SendsToItself), None]
    );
    let both = causes(&[(Habit::RepeatsEarly, 30), (Habit::SendsOneByOne, 42)]);
    assert_eq!(
        [2.0, 10.0].map(|load| lead(&both, at(load))),
        [Some(Habit::SendsOneByOne), Some(Habit::RepeatsEarly)]
    );
}

#[test]
fn messages_explain_neither_a_failure_nor_a_latency() {
    let all = causes(&[(Habit::WaitsForReplies, 0), (Habit::RepeatsEarly, 50)]);
    for miss in [
        Miss {
            has_failed: true,
            ..Miss::default()
        },
        Miss {
            is_too_slow: true,
            ..Miss::default()
        },
    ] {
        assert_eq!(lead(&all, miss), Some(Habit::WaitsForReplies));
        assert_eq!(lead(&causes(&[(Habit::RepeatsEarly, 50)]), miss), None);
    }
}
