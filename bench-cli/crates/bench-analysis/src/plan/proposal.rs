//! Where a search under Maelstrom starts: at what simulated time has found. Maelstrom has the last word.

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec};

use super::TIMER;
use super::each_series::are_rivals;
use crate::Proof;
use crate::SweepRuns;
use crate::check::is_inconclusive;
use crate::decision::Candidate;
use crate::decision::{Decision, Decisions};
use crate::passing::{Judge, NextRun};
use crate::runs::NodeVariant;

/// Returns whether `sweep` has rejected the `proposed` configuration, or has checked another timeout of its design.
pub(crate) fn has_objection(
    sweep: &SweepRuns,
    variant: NodeVariant,
    proposed: &RunSpec,
    limits: &Limits,
) -> bool {
    let Some(runs) = sweep.of_variant(variant) else {
        return false;
    };

    let mut measured: Vec<&RunRecord> = runs.rows().iter().chain(runs.further()).collect();
    measured.retain(|record| record.run.configuration() == proposed.configuration());
    if Judge::new(&Proof::new(sweep).failures())
        .with_baseline(runs)
        .judge(limits, &measured, NextRun::Unknown)
        .is_ruled_out()
    {
        return true;
    }

    let bounds = &limits.bounds;
    let mut checks = runs
        .checks()
        .iter()
        .filter(|check| check.limits.bounds == *bounds)
        .filter(|check| check.planned().is_ok_and(|run| are_rivals(&run, proposed)));
    checks.any(|check| {
        let is_open = !check.is_complete() || is_inconclusive(&check.runs, limits);
        Some(check.timeout_ms()) != proposed.batch_timeout_ms()
            || !is_open && !sweep.has_confirmed(variant, check)
    })
}

fn finished(sweep: &SweepRuns) -> Option<&SweepRuns> {
    sweep
        .simulated()
        .filter(|simulated| simulated.has_finished_search())
}

/// Returns the timeout that Maelstrom checks first: the simulated answer, or else the one that came closest.
pub(super) fn first_timeout_ms(
    sweep: &SweepRuns,
    variant: NodeVariant,
    limits: &Limits,
) -> Option<u64> {
    let runs = finished(sweep)?.of_variant(variant)?;
    let decisions = Decisions::new(Proof::new(runs), std::slice::from_ref(limits));
    let decision = decisions.iter().next()?;
    best_run(decision)?.batch_timeout_ms()
}

/// Returns the timeout of the simulated answer, if that lies in the series of `run`.
pub(super) fn timeout_in_series_ms(
    sweep: &SweepRuns,
    run: &RunSpec,
    limits: &Limits,
) -> Option<u64> {
    let simulated = finished(sweep)?;
    let decisions = Decisions::new(Proof::new(simulated), std::slice::from_ref(limits));
    let of_scenarios = decisions.iter().filter_map(best_run);
    let of_strategies = decisions
        .iter()
        .flat_map(|decision| decision.confirmed_of_each_strategy(simulated))
        .map(Candidate::run);

    let mut answers = of_scenarios.chain(of_strategies);
    let answer = answers.find(|answer| are_rivals(answer, run))?;
    if answer.differs_only_in_timeout(run) {
        answer.batch_timeout_ms()
    } else {
        None
    }
}

fn best_run<'a>(decision: &Decision<'a>) -> Option<&'a RunSpec> {
    match decision.recommendation() {
        Some(answer) => Some(answer.run()),
        None => Some(decision.remedy()?.witness.run()),
    }
}

/// Returns the value that the simulated forecast has given to the node's own timer.
pub(super) fn timer_behind_batcher(sweep: &SweepRuns) -> Option<String> {
    let attempts = finished(sweep)?
        .of_variant(NodeVariant::BATCHER)?
        .attempts();
    let (_, value) = attempts
        .first()?
        .record
        .run
        .parameters
        .iter()
        .find(|(name, _)| name == TIMER)?;
    Some(value.to_string())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::spec::SweepSpec;
    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;
    use crate::runs::{Check, Searcher};

    fn spec_of(strategy: StrategyKind, timeout_ms: u64) -> SweepSpec {
        let timeout = Duration::from_millis(timeout_ms);
        SweepSpec::bundled(EngineKind::Maelstrom, &[strategy], &[timeout])
    }

    #[test]
    fn a_check_of_another_timeout_speaks_only_against_its_own_design() {
        let limits = Limits::of_3d();
        let mut spec = spec_of(StrategyKind::Hub, 400);
        spec.limits = vec![limits.clone()];
        let mut sweep = SweepRuns::default();
        sweep.add_check(Check::new(
            Searcher::Sweep,
            "check-1".into(),
            spec,
            Vec::new(),
        ));

        for (strategy, timeout_ms, expected) in [
            (StrategyKind::Hub, 400, false),
            (StrategyKind::Hub, 450, true),
            (StrategyKind::Tree, 50, false),
        ] {
            let proposed = spec_of(strategy, timeout_ms).first_run().unwrap();
            assert_eq!(
                has_objection(&sweep, NodeVariant::ORIGINAL, &proposed, &limits),
                expected,
                "{strategy:?} at {timeout_ms} ms"
            );
        }
    }
}
