//! A scenario is what the user cannot choose: engine, cluster, network, workload and faults. Only a scenario makes
//! decisions, so an easy one never answers for a hard one.

use std::collections::HashMap;

use bench_data::record::{RunId, RunRecord};
use bench_data::spec::{Limits, Names, RunSpec};

use super::curve::{Curve, RowVerdict};
use super::decision::{Decision, Evidence};
use crate::runs::Failure;
use crate::{Series, SweepRuns};

/// The runs that share one combination of settings.
#[derive(Clone, Debug)]
pub struct Scenario<'a> {
    series: Vec<Series<'a>>,
    pub(super) decisions: Vec<Decision<'a>>,
}

/// The verdicts on the configuration of each run, one for each set of limits.
pub(super) type Verdicts = HashMap<RunId, Vec<RowVerdict>>;

impl<'a> Scenario<'a> {
    /// Divides the runs of `curves`, and those that followed them, into scenarios. Decides each on `limits`.
    pub(super) fn all(
        curves: &[Curve<'a>],
        further: &[&'a RunRecord],
        sweep: &'a SweepRuns,
        failures: &[Failure<'a>],
        ignores_parameter: bool,
        limits: &[Limits],
    ) -> Vec<Scenario<'a>> {
        let groups = group_by_settings(curves, further);
        // Decisions are made along the default axis, so that they do not depend on the view.
        let names = Names::among(
            groups
                .iter()
                .flatten()
                .map(|record| &record.run)
                .collect::<Vec<_>>(),
        );
        let mut scenarios = Vec::new();
        for runs in groups {
            let labels = names.setting_labels(&runs[0].run);
            let mut series = Series::group_runs(&names, runs);
            for series in &mut series {
                series.name.clone_from(&series.subject);
            }
            let evidence = Evidence {
                series: &series,
                labels: &labels,
                curves,
                sweep,
                failures,
                ignores_parameter,
            };
            let decisions = limits
                .iter()
                .map(|limits| Decision::new(limits, &evidence))
                .collect();
            scenarios.push(Scenario { series, decisions });
        }
        scenarios
    }

    /// Returns one of its runs, for the engine and the settings.
    pub fn run(&self) -> &'a RunSpec {
        &self.series[0].records[0].run
    }

    /// Returns the series, with the runs that followed the grid. Their names leave out the settings.
    pub fn series(&self) -> &[Series<'a>] {
        &self.series
    }

    /// Returns a decision for each of the limits.
    pub(crate) fn decisions(&self) -> &[Decision<'a>] {
        &self.decisions
    }
}

/// Groups runs by engine and settings. A check on another engine than the grid's joins no group.
fn group_by_settings<'a>(
    curves: &[Curve<'a>],
    further: &[&'a RunRecord],
) -> Vec<Vec<&'a RunRecord>> {
    let mut indices = HashMap::new();
    let mut groups: Vec<Vec<&RunRecord>> = Vec::new();
    for &record in curves.iter().flat_map(|curve| &curve.series().records) {
        let index = *indices
            .entry((record.run.engine, record.settings()))
            .or_insert(groups.len());
        if index == groups.len() {
            groups.push(Vec::new());
        }
        groups[index].push(record);
    }
    for &record in further {
        if let Some(&index) = indices.get(&(record.run.engine, record.settings())) {
            groups[index].push(record);
        }
    }
    groups
}

pub(super) fn verdicts(scenarios: &[Scenario<'_>]) -> Verdicts {
    let mut verdicts = Verdicts::new();
    for decision in scenarios.iter().flat_map(Scenario::decisions) {
        for candidate in decision.candidates() {
            let verdict = RowVerdict::new(candidate, decision);
            for &record in &candidate.runs {
                verdicts
                    .entry(record.id())
                    .or_default()
                    .push(verdict.clone());
            }
        }
    }
    verdicts
}
