//! A scenario is what the user cannot choose: engine, cluster, network, workload and faults. Only a scenario makes
//! decisions, so an easy one never answers for a hard one.

use std::collections::HashMap;

use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits, Names, RunSpec};

use super::{Decision, Evidence};
use crate::curve::{Curve, RowVerdict, Verdicts};
use crate::proof::Failure;
use crate::{Proof, Series};

/// The decisions of a sweep, with what they rest on. The planner chooses its runs by them, and the conclusions show them.
pub(crate) struct Decisions<'a> {
    pub(crate) curves: Vec<Curve<'a>>,
    pub(crate) scenarios: Vec<Scenario<'a>>,
    pub(crate) failures: Vec<Failure<'a>>,
}

impl<'a> Decisions<'a> {
    /// Decides on all runs, along the default axis.
    pub(crate) fn new(proof: Proof<'a>, limits: &[Limits]) -> Decisions<'a> {
        let runs = proof.runs();
        let series = Series::group(runs.rows());
        Decisions::among(
            proof,
            &series,
            &runs.further(),
            runs.fit_range_for(&series),
            limits,
        )
    }

    /// Decides on the rows in `series`, and the `further` runs that followed them.
    pub(crate) fn among(
        proof: Proof<'a>,
        series: &[Series<'a>],
        further: &[&'a RunRecord],
        fit_range: Option<FitRange>,
        limits: &[Limits],
    ) -> Decisions<'a> {
        let failures = proof.failures();
        let ignored = proof.ignored_parameter();
        let curves: Vec<Curve<'a>> = series
            .iter()
            .map(|series| Curve::new(series.clone(), proof.runs(), fit_range, ignored.as_ref()))
            .collect();
        let scenarios = Scenario::all(
            &curves,
            further,
            proof,
            &failures,
            ignored.is_some(),
            limits,
        );
        Decisions {
            curves,
            scenarios,
            failures,
        }
    }

    /// Iterates over all decisions, by limits and then by scenario.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Decision<'a>> {
        let limits = self
            .scenarios
            .first()
            .map_or(0, |scenario| scenario.decisions.len());
        (0..limits).flat_map(|index| {
            self.scenarios
                .iter()
                .map(move |scenario| &scenario.decisions[index])
        })
    }
}

/// The runs that share one combination of settings.
#[derive(Clone, Debug)]
pub struct Scenario<'a> {
    series: Vec<Series<'a>>,
    pub(super) decisions: Vec<Decision<'a>>,
}

impl<'a> Scenario<'a> {
    /// Divides the runs of `curves`, and those that followed them, into scenarios. Decides each on `limits`.
    fn all(
        curves: &[Curve<'a>],
        further: &[&'a RunRecord],
        proof: Proof<'a>,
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
                proof,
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

    pub(crate) fn verdicts(scenarios: &[Scenario<'_>]) -> Verdicts {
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
