//! The choice among causes. `tests/it/test/causes.rs` has a broken and an odd node for each row.

use super::*;

fn causes(defects: &[(Defect, u8)]) -> Causes {
    Causes(
        defects
            .iter()
            .map(|&(defect, percent)| Explanation {
                defect,
                percent,
                text: String::new(),
            })
            .collect(),
    )
}

fn lead(causes: &Causes, miss: RunProblems) -> Option<Defect> {
    causes.lead(miss).map(|explanation| explanation.defect)
}

#[test]
fn a_defect_leads_only_if_it_explains_half_of_the_excess_or_is_a_bug() {
    let at = |load_of_messages| RunProblems {
        load_of_messages,
        ..RunProblems::default()
    };
    let to_itself = causes(&[(Defect::SendsToItself, 20)]);
    assert_eq!(
        [0.9, 1.3, 3.0].map(|load| lead(&to_itself, at(load))),
        [None, Some(Defect::SendsToItself), None]
    );
    let both = causes(&[(Defect::RepeatsEarly, 30), (Defect::SendsOneByOne, 42)]);
    assert_eq!(
        [2.0, 10.0].map(|load| lead(&both, at(load))),
        [Some(Defect::SendsOneByOne), Some(Defect::RepeatsEarly)]
    );
}

#[test]
fn messages_explain_neither_a_failure_nor_a_latency() {
    let all = causes(&[(Defect::WaitsForReplies, 0), (Defect::RepeatsEarly, 50)]);
    for miss in [
        RunProblems {
            has_failed: true,
            ..RunProblems::default()
        },
        RunProblems {
            is_too_slow: true,
            ..RunProblems::default()
        },
    ] {
        assert_eq!(lead(&all, miss), Some(Defect::WaitsForReplies));
        assert_eq!(lead(&causes(&[(Defect::RepeatsEarly, 50)]), miss), None);
    }
}
