//! Gives each scenario a search of its own. A user cannot choose the cluster, the network, the workload or the faults,
//! so the easiest of them must not answer for the others.

use bench_data::spec::{Parameter, RunSpec};
use bench_evidence::options::list::Choice;

use super::{Budget, SearchEnd, TuneResult, TuneSpec, search};
use crate::campaign::sweep::{Existing, Observer, Options, StoredSweep, SweepResult, in_session};
use crate::store::Snapshot;

/// Returns whether `parameter` is part of the scenario. The topology is only a suggestion to the node.
fn is_given(parameter: &Parameter) -> bool {
    matches!(parameter, Parameter::Setting(setting) if setting.name != "topology")
}

/// The search of one scenario.
#[derive(Clone, Debug)]
pub struct ScenarioSearch {
    /// The flags that tell it from the other scenarios; empty if there are none.
    pub flags: String,
    pub spec: TuneSpec,
}

impl ScenarioSearch {
    /// Narrows the scenario to one `value` of `parameter`.
    fn with_value(&self, parameter: &Parameter, value: &Choice) -> ScenarioSearch {
        let ScenarioSearch { flags, mut spec } = self.clone();
        spec.sweep.grid.set(parameter.clone(), vec![value.clone()]);
        let flags = format!(
            "{flags} --{} {}",
            parameter.name().replace('_', "-"),
            value.text
        );
        ScenarioSearch {
            flags: flags.trim_start().to_owned(),
            spec,
        }
    }
}

/// More combinations of settings than this are one search, which chooses among them.
const MAX_SCENARIOS: usize = 32;

/// The searches of all scenarios, which share a folder.
#[derive(Clone, Debug)]
pub struct Searches {
    /// Each result has only the runs of its scenario. The list ends early if a search was interrupted.
    pub found: Vec<(ScenarioSearch, TuneResult)>,
    /// All runs except checks.
    pub searched: SweepResult,
}

impl TuneSpec {
    /// Splits the search into one for each scenario, with equal shares of the budget.
    pub fn scenarios(&self) -> Vec<ScenarioSearch> {
        let mut scenarios = vec![ScenarioSearch {
            flags: String::new(),
            spec: self.clone(),
        }];
        let axes = self
            .sweep
            .grid
            .axes
            .iter()
            .filter(|(parameter, values)| is_given(parameter) && values.len() > 1);
        let combinations = axes
            .clone()
            .map(|(_, values)| values.len())
            .fold(1, usize::saturating_mul);
        if combinations > MAX_SCENARIOS {
            return scenarios;
        }

        for (parameter, values) in axes {
            let mut split = Vec::new();
            for scenario in &scenarios {
                split.extend(
                    values
                        .iter()
                        .map(|value| scenario.with_value(parameter, value)),
                );
            }
            scenarios = split;
        }

        let budget = self.budget.map(|budget| match budget {
            Budget::Runs(runs) => Budget::Runs(runs / scenarios.len()),
            Budget::Time(time) => Budget::Time(time.div_f64(scenarios.len() as f64)),
        });
        scenarios
            .iter_mut()
            .for_each(|scenario| scenario.spec.budget = budget);
        scenarios
    }

    /// Returns whether `run` has a scenario of this search.
    pub(super) fn has_scenario_of(&self, run: &RunSpec) -> bool {
        let mut given = self
            .sweep
            .grid
            .axes
            .iter()
            .filter(|(parameter, _)| is_given(parameter));
        given.all(|(parameter, values)| {
            parameter
                .of(run)
                .is_none_or(|own| values.iter().any(|one| one.value == own))
        })
    }
}

/// Searches each of the [scenarios](TuneSpec::scenarios) in turn. Replacing an earlier search also removes its checks.
///
/// # Errors
/// If a run cannot be executed, or the folder holds a different search.
pub fn run_each(
    mut stored: Snapshot,
    spec: &TuneSpec,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<(Searches, Snapshot)> {
    let mut options = options.clone();
    let mut searched = SweepResult {
        spec: spec.sweep.clone(),
        records: Vec::new(),
        planned: 0,
        stopped: false,
    };
    let mut found = Vec::new();
    for scenario in spec.scenarios() {
        let mut result;
        (result, stored) = in_session(stored, &options, |stored| {
            search(
                stored,
                &scenario.spec,
                &spec.sweep.grid,
                given,
                &options,
                observer,
            )
        })?;
        searched.clone_from(&result.searched);
        result
            .searched
            .records
            .retain(|record| scenario.spec.has_scenario_of(&record.run));
        let is_interrupted = result.ending == SearchEnd::Interrupted;
        found.push((scenario, result));
        if is_interrupted {
            break;
        }
        options.existing = Existing::Resume;
    }
    Ok((Searches { found, searched }, stored))
}
