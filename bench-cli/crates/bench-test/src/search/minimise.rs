//! Shrinks a failing run: first its settings, and then its plan, by deleting and simplifying entries.

use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bench_evidence::shrink::reduce;
use bench_harness::schedule::{Plan, PlanOption};
use bench_harness::settings::{
    Latency, LatencyDistribution, MessageFaults, Noise, Settings, Topology,
};

use super::candidate::Candidate;
use super::explorer::Session;
use super::focus::disturbances;
use super::{FailedTrial, SearchStage, Trial, simplify};

/// The number of seeds to try for each simplified trial, in each pass. The first pass uses few seeds, to
/// quickly remove settings that have no effect on the failure.
const SEEDS_PER_PASS: [u64; 2] = [3, 16];
/// The number of seeds to try when replaying a recorded run. A replay has different message latencies than
/// the original, so one attempt may not reproduce the failure.
const SEEDS_PER_RECORDING: u64 = 6;
/// A failing run with more operations or faults than these becomes a plan at once, which shrinks faster than a seed.
const MAX_SEEDED_OPERATIONS: usize = 20;
const MAX_SEEDED_FAULTS: usize = 3;
/// A plan that keeps more faults and stalls than this, for each seed that its excerpts get, depends on its exact timing.
/// Deleting its entries one by one would cost more than those runs.
const DISTURBANCES_PER_SEED: usize = 6;
const MAX_EXCERPT_SEEDS: usize = 8;

type Watch<'a> = &'a mut dyn FnMut(SearchStage<'_>);

fn plan_of(failed: &FailedTrial) -> Plan {
    failed.failure.plan.as_deref().cloned().unwrap_or_default()
}

impl Session<'_> {
    /// Shrinks within the budget. Two steps must not be skipped, and get `reserve` runs each once it is spent.
    pub(super) fn shrink(
        &self,
        first: &FailedTrial,
        reserve: u64,
        watch: Watch<'_>,
    ) -> FailedTrial {
        let mut smallest = first.clone();
        self.convert_if_large(&mut smallest, watch);
        for seeds in SEEDS_PER_PASS {
            if smallest.failure.plan.is_none() {
                smallest = self.shrink_settings(smallest, seeds, watch);
                self.convert_if_large(&mut smallest, watch);
            }
        }
        // Only a plan is a regression test: a seed may lead to another run once the node has changed.
        self.budget.fetch_max(reserve, Ordering::Relaxed);
        self.convert_to_plan(&mut smallest, reserve.div_ceil(2), watch);
        while self.shrink_plan(&mut smallest, watch) || self.replace_stalls(&mut smallest, watch) {}
        // A needless stall blames an innocent line, so these get a last pass even if the budget is spent.
        if self.budget.load(Ordering::Relaxed) == 0 {
            self.budget.store(reserve, Ordering::Relaxed);
            self.delete_entries(&mut smallest, |plan| &mut plan.stalls, watch);
        }
        smallest
    }

    fn convert_if_large(&self, smallest: &mut FailedTrial, watch: Watch<'_>) {
        if smallest.failure.operations > MAX_SEEDED_OPERATIONS
            || smallest.failure.faults > MAX_SEEDED_FAULTS
        {
            self.convert_to_plan(smallest, SEEDS_PER_RECORDING, watch);
        }
    }

    /// Converts a randomly generated run into an explicit plan of its operations and faults, which can then be deleted
    /// one by one. Leaves `smallest` unchanged if the plan does not reproduce the failure.
    fn convert_to_plan(&self, smallest: &mut FailedTrial, seeds: u64, watch: Watch<'_>) {
        let failure = &smallest.failure;
        if let Some(recorded) = failure
            .recorded
            .clone()
            .filter(|plan| failure.plan.is_none() && !plan.operations.is_empty())
        {
            let trials = smallest.trial.clone().variants(seeds);
            let mut plain = trials.map(|trial| Candidate::planned(trial, Plan::clone(&recorded)));
            // Some failures need the very latencies that the seed has drawn.
            let mut instant = smallest.trial.clone();
            instant.settings.latency = Latency {
                mean: Duration::ZERO,
                distribution: LatencyDistribution::Constant,
            };
            instant.settings.message_faults.loss = 0.0;
            let exact = failure
                .exact
                .as_deref()
                .map(|plan| Candidate::planned(instant, plan.clone()));
            let first: Vec<_> = plain.by_ref().take(SEEDS_PER_RECORDING as usize).collect();
            self.improve(smallest, first.into_iter().chain(exact).chain(plain), watch);
        }
    }

    fn shrink_settings(&self, failed: FailedTrial, seeds: u64, watch: Watch<'_>) -> FailedTrial {
        reduce(
            failed,
            |failed| self.search.shrink_candidates(failed),
            |simpler: Trial, smallest| {
                let mut smallest = smallest.clone();
                self.improve(
                    &mut smallest,
                    simpler.variants(seeds).map(Candidate::seeded),
                    watch,
                )
                .then_some(smallest)
            },
        )
    }

    /// Replaces `smallest` with the first candidate that fails in the same way. Returns whether one was
    /// found.
    fn improve(
        &self,
        smallest: &mut FailedTrial,
        candidates: impl IntoIterator<Item = Candidate, IntoIter: Send>,
        watch: Watch<'_>,
    ) -> bool {
        self.improve_counting(smallest, candidates, watch).is_some()
    }

    /// Like [`Session::improve`], but returns the index of the candidate.
    fn improve_counting(
        &self,
        smallest: &mut FailedTrial,
        candidates: impl IntoIterator<Item = Candidate, IntoIter: Send>,
        watch: Watch<'_>,
    ) -> Option<usize> {
        // Runs are deterministic, so none is worth repeating. The candidates are drawn on other threads, and ahead of
        // their results, so only those that are checked count as tried.
        let mut tried = self.tried.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new = |(_, fingerprint, candidate): &(usize, u64, Candidate)| {
            // A plan without operations is stale once the node is fixed.
            !tried.contains(fingerprint)
                && candidate
                    .plan
                    .as_ref()
                    .is_none_or(|plan| !plan.operations.is_empty())
        };
        let (sender, drawn) = std::sync::mpsc::channel();
        let numbered = candidates
            .into_iter()
            .enumerate()
            .map(|(index, it)| (index, it.fingerprint(), it));
        let candidates = numbered
            .filter(is_new)
            .map(move |(index, fingerprint, candidate)| {
                let _ = sender.send((index, fingerprint));
                candidate
            });
        let mut checked = Vec::new();
        let found = self.first_failing(candidates, Some(&smallest.failure), &mut |_| {
            checked.extend(drawn.try_recv());
            watch(SearchStage::Reduce(smallest));
        });
        tried.extend(checked.iter().map(|(_, fingerprint)| *fingerprint));
        // A runner error counts as not reproducing the failure.
        *smallest = found
            .inspect_err(|error| log::debug!("a smaller run has no result: {}", error.headline()))
            .ok()??;
        checked.last().map(|(index, _)| *index)
    }

    /// Like [`Session::improve`], for variants of the plan alone.
    fn try_plans(&self, smallest: &mut FailedTrial, plans: Vec<Plan>, watch: Watch<'_>) -> bool {
        let trial = smallest.trial.clone();
        self.improve(
            smallest,
            plans
                .into_iter()
                .map(|plan| Candidate::planned(trial.clone(), plan)),
            watch,
        )
    }

    /// Cuts what the finding does not point to, for as long as the run still fails.
    fn cut(&self, smallest: &mut FailedTrial, watch: Watch<'_>) {
        let cuts = |failed: &FailedTrial| {
            let plan = plan_of(failed);
            failed
                .failure
                .focus
                .cuts()
                .into_iter()
                .take_while(|cut| *cut != plan)
                .collect()
        };
        while self.try_plans(smallest, cuts(smallest), watch) {}
    }

    /// Tries once to delete or simplify each entry of the failing run's plan. Returns whether the plan
    /// changed.
    fn shrink_plan(&self, smallest: &mut FailedTrial, watch: Watch<'_>) -> bool {
        let Some(before) = smallest.failure.plan.clone() else {
            return false;
        };
        self.cut(smallest, watch);
        let alone = |failed: &FailedTrial| {
            let plan = plan_of(failed);
            [
                simplify::lone_stalls(&plan, &failed.failure.focus.suspects()),
                simplify::early_crash_points(&plan),
            ]
            .concat()
        };
        while self.try_plans(smallest, alone(smallest), watch) {
            self.cut(smallest, watch);
        }
        while self.improve(smallest, excerpts(smallest), watch) {
            self.cut(smallest, watch);
        }
        // All later runs are cheaper with fewer nodes.
        while self.improve(smallest, self.smaller_clusters(smallest), watch) {}
        while self.try_plans(
            smallest,
            simplify::without_one_kind(&plan_of(smallest)),
            watch,
        ) {}
        self.delete_entries(smallest, |plan| &mut plan.stalls, watch);
        self.delete_entries(smallest, |plan| &mut plan.faults, watch);
        self.cut(smallest, watch);
        self.delete_entries(smallest, |plan| &mut plan.operations, watch);
        while self.improve(smallest, self.simplifications(smallest), watch) {}
        smallest.failure.plan != Some(before)
    }

    /// Tries to replace several stalls by one. That takes many runs, so it comes last.
    fn replace_stalls(&self, smallest: &mut FailedTrial, watch: Watch<'_>) -> bool {
        self.try_plans(
            smallest,
            simplify::single_stalls(&plan_of(smallest)).collect(),
            watch,
        )
    }

    /// Deletes the entries of one of the plan's lists that are not needed for the failure, in ever smaller
    /// chunks (delta debugging). Starts at the end, since entries after the failure cannot have caused it.
    fn delete_entries<T>(
        &self,
        smallest: &mut FailedTrial,
        list: fn(&mut Plan) -> &mut Vec<T>,
        watch: Watch<'_>,
    ) {
        let mut size = list(&mut plan_of(smallest)).len();
        while size > 0 && self.may_continue() {
            let mut end = list(&mut plan_of(smallest)).len();
            while end > 0 {
                let (plan, trial) = (plan_of(smallest), smallest.trial.clone());
                let candidates = (1..=end).rev().step_by(size).map(|end| {
                    let mut plan = plan.clone();
                    list(&mut plan).drain(end.saturating_sub(size)..end);
                    Candidate::planned(trial.clone(), plan)
                });
                let Some(index) = self.improve_counting(smallest, candidates, watch) else {
                    break;
                };
                end = end.saturating_sub((index + 1) * size);
            }
            size /= 2;
        }
    }

    /// Returns variants of the failing run, each with one simplification to its plan or settings.
    fn simplifications(&self, failed: &FailedTrial) -> Vec<Candidate> {
        let plan = plan_of(failed);
        let without_option = |option: &PlanOption| Plan {
            options: &plan.options - &[*option].into(),
            ..plan.clone()
        };
        let plans = (simplify::without_idle_start(&plan).into_iter())
            .chain(plan.options.iter().map(without_option))
            .chain(simplify::milder_kills(&plan))
            .chain(simplify::fewer_restarts(&plan))
            .chain(simplify::merged_stalls(&plan));
        let mut candidates: Vec<_> = plans
            .map(|plan| Candidate::planned(failed.trial.clone(), plan))
            .collect();
        let calmer: [fn(&mut Settings); 5] = [
            |settings| settings.message_faults = MessageFaults::default(),
            |settings| settings.topology = Topology::Grid,
            |settings| settings.latency.mean = Duration::ZERO,
            |settings| settings.latency.distribution = LatencyDistribution::Constant,
            |settings| settings.noise = Noise::Idle,
        ];
        candidates.extend(
            calmer
                .iter()
                .filter_map(|change| self.changed(failed, change, plan.clone())),
        );
        candidates
    }

    /// Returns variants of the failing run without one of its nodes, first those that lose the fewest entries.
    fn smaller_clusters(&self, failed: &FailedTrial) -> Vec<Candidate> {
        let (plan, nodes) = (plan_of(failed), failed.trial.settings.node_count);
        // A node that needs the full cluster may crash in a smaller one for an unrelated reason.
        if nodes == 1 || failed.failure.is_crash() {
            return Vec::new();
        }
        let mut plans: Vec<_> = (0..nodes)
            .rev()
            .map(|node| simplify::without_node(&plan, node, nodes))
            .collect();
        plans.sort_by_key(|plan| std::cmp::Reverse((disturbances(plan), plan.operations.len())));
        let smaller = |plan| self.changed(failed, &|settings| settings.node_count -= 1, plan);
        plans.into_iter().take(2).filter_map(smaller).collect()
    }

    /// Returns the run of `plan` with other settings, unless those are fixed or invalid.
    fn changed(
        &self,
        failed: &FailedTrial,
        change: &dyn Fn(&mut Settings),
        plan: Plan,
    ) -> Option<Candidate> {
        let mut trial = failed.trial.clone();
        change(&mut trial.settings);
        let new = Candidate::planned(self.search.normalise(trial), plan);
        (new.trial != failed.trial && new.trial.is_valid()).then_some(new)
    }
}

/// Returns the excerpts of a failing plan, with the more seeds the longer that plan is.
fn excerpts(failed: &FailedTrial) -> Vec<Candidate> {
    let seeds = (disturbances(&plan_of(failed)) / DISTURBANCES_PER_SEED).min(MAX_EXCERPT_SEEDS);
    let plans = failed.failure.focus.excerpts();
    let with_seed = |trial: Trial| {
        plans
            .iter()
            .map(move |plan| Candidate::planned(trial.clone(), plan.clone()))
    };
    failed
        .trial
        .clone()
        .variants(seeds as u64)
        .flat_map(with_seed)
        .collect()
}
