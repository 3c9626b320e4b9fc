//! A scenario is what the user cannot choose: engine, cluster, network, workload and faults. Only a scenario makes
//! decisions, so an easy one never answers for a hard one.

use std::collections::HashMap;

use super::FollowUp;
use super::curve::Curve;
use super::decision::Decision;
use crate::analysis::Series;
use crate::analysis::advice::Verdict;
use crate::record::RunRecord;
use crate::spec::{Limits, Names};

/// The runs that share one combination of settings.
#[derive(Clone, Debug)]
pub struct Scenario<'a> {
    labels: Vec<String>,
    series: Vec<Series<'a>>,
    pub(super) decisions: Vec<Decision<'a>>,
}

impl<'a> Scenario<'a> {
    /// Divides the runs of `curves` into scenarios, and decides each on `limits`.
    pub(super) fn all(
        curves: &[Curve<'a>],
        limits: &[Limits],
        group: impl Fn(&Names, Vec<&'a RunRecord>) -> Vec<Series<'a>>,
    ) -> Vec<Scenario<'a>> {
        let records = || curves.iter().flat_map(|curve| curve.series().records.iter().copied());
        // Decisions are made along the default axis, so that they do not depend on the view.
        let names = Names::among(records().map(|record| &record.run));
        let (mut indices, mut groups) = (HashMap::new(), Vec::<Vec<&'a RunRecord>>::new());
        for record in records() {
            let index = *indices.entry((record.run.engine, record.settings())).or_insert(groups.len());
            groups.resize_with(groups.len().max(index + 1), Vec::new);
            groups[index].push(record);
        }
        let scenario = |runs: Vec<&'a RunRecord>| {
            let labels = names.setting_labels(&runs[0].run);
            let series = group(&names, runs);
            let decisions =
                limits.iter().map(|limits| Decision::new(*limits, &series, &labels, curves)).collect();
            Scenario { labels, series, decisions }
        };
        groups.into_iter().map(scenario).collect()
    }

    /// Makes the recommendation of each decision.
    pub(super) fn recommend(&mut self, follow_up: &'a FollowUp) {
        let settings = self.series[0].records[0].settings();
        let mut runs: Vec<&RunRecord> =
            follow_up.further.iter().filter(|run| run.settings() == settings).collect();
        let extended = (!runs.is_empty()).then(|| {
            runs.extend(self.series.iter().flat_map(|one| &one.records));
            by_subject(&Names::among(runs.iter().map(|record| &record.run)), runs)
        });
        self.decisions.iter_mut().for_each(|decision| decision.recommend(extended.as_deref(), follow_up));
    }

    /// Lists the settings that tell this scenario from the others; empty if it is the only one.
    pub fn name(&self) -> String {
        self.labels.join(", ")
    }

    /// Returns the series, whose names leave out the settings.
    pub fn series(&self) -> &[Series<'a>] {
        &self.series
    }

    /// Returns a decision for each of the limits.
    pub fn decisions(&self) -> &[Decision<'a>] {
        &self.decisions
    }
}

/// Groups the runs of one scenario into series whose names leave out the settings.
pub(super) fn by_subject<'a>(names: &Names, runs: Vec<&'a RunRecord>) -> Vec<Series<'a>> {
    let mut series = Series::group_runs(names, runs);
    series.iter_mut().for_each(|one| one.name.clone_from(&one.subject));
    series
}

/// Maps each run to the verdicts on its configuration. The key is an address, since two sweeps can have equal runs.
pub(super) fn verdicts(scenarios: &[Scenario<'_>]) -> HashMap<*const RunRecord, Vec<Verdict>> {
    let mut verdicts = HashMap::new();
    for Scenario { decisions, .. } in scenarios {
        let Some(first) = decisions.first() else { continue };
        for (index, candidate) in first.candidates().iter().enumerate() {
            let own: Vec<Verdict> =
                decisions.iter().map(|one| one.candidates()[index].assessed.verdict).collect();
            verdicts.extend(candidate.runs.iter().map(|record| (std::ptr::from_ref(*record), own.clone())));
        }
    }
    verdicts
}
