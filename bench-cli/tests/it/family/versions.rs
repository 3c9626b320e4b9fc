//! How often two answers are wrongly called different, or alike.

use bench_analysis::compare::NEGLIGIBLE;
use bench_analysis::compare::answers::pair;
use bench_analysis::compare::step::{ChangeSignificance, MAX_SEARCH_SPREAD};
use bench_analysis::plan::PlanningOptions;
use bench_data::record::Metric;
use test_family::{BatchContent, Design, Replies, Sends};

use super::SMALL;
use super::subject::{Subject, Swept};

const ANSWER_ONLY: PlanningOptions = PlanningOptions {
    may_choose_timeouts: true,
    may_choose_runs: true,
    may_choose_topology: false,
    answer_only: true,
    wants_search: false,
};
const SEEDS: u64 = 10;

fn sweep(design: Design, seed: u64) -> Swept {
    Subject::new(design, &SMALL, seed).planned_sweep(ANSWER_ONLY)
}

fn differ_in(metrics: &[Metric], before: &Swept, after: &Swept) -> bool {
    let steps = pair(&before.runs, &after.runs, &SMALL.limits)
        .unwrap()
        .steps(&[Metric::MsgsPerOp, Metric::P50], NEGLIGIBLE);
    steps.iter().any(|step| {
        metrics.contains(&step.metric) && step.significance == ChangeSignificance::BeyondNoise
    })
}

fn are_near(before: &Swept, after: &Swept) -> bool {
    let change = pair(&before.runs, &after.runs, &SMALL.limits).unwrap();
    let [before, after] =
        [change.before, change.after].map(|side| side.run().batch_timeout.unwrap());
    before.max(after).div_duration_f64(before.min(after)) <= MAX_SEARCH_SPREAD
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_equal_code_is_rarely_called_different_and_twice_the_messages_are_found() {
    let mut designs = Design::all();
    designs.retain(|design| design.bug.is_none() && design.sends != Sends::AtOnce);
    designs.retain(|design| {
        design.content == BatchContent::WholeState && design.replies == Replies::None
    });
    let [mut pairs, mut near, mut alarms, mut found] = [0_u32; 4];
    for design in designs {
        for seed in 1..=SEEDS {
            let before = sweep(design, 100 * seed);
            let again = sweep(design, 100 * seed + 50);
            let with_replies = sweep(
                Design {
                    replies: Replies::AtOnce,
                    ..design
                },
                100 * seed + 50,
            );
            pairs += 1;
            near += u32::from(are_near(&before, &again));
            alarms += u32::from(differ_in(
                &[Metric::MsgsPerOp, Metric::P50],
                &before,
                &again,
            ));
            found += u32::from(differ_in(&[Metric::MsgsPerOp], &before, &with_replies));
        }
    }
    println!(
        "{pairs} pairs: {near} have near answers, {alarms} false alarms; twice the messages are found in {found}"
    );
    assert!(100 * alarms <= 2 * pairs && 100 * found >= 90 * pairs);
}
