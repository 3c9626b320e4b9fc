//! Ranks several sweeps, each at its own answer.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, Names, RunSpec};
use bench_harness::settings::Settings;

use super::no_answer::{NoAnswer, lack_of_answer};
use super::{Conclusions, RowVerdict, Scenario};
use crate::advice::LimitVerdict;
use crate::decision;
use crate::passing::Judge;
use crate::proof::ProofResult;
use crate::runs::PartitionKind;
use crate::series::{has_idle_timer, in_place_of_timeout};
use crate::{Series, SweepRuns};

/// The metrics by which a configuration is cheapest.
pub const COSTS: &[Metric] = &[Metric::MsgsPerOp, Metric::BytesPerOp];

/// The answers of all sweeps, in one scenario and for one set of limits.
#[derive(Clone, Debug)]
pub struct Ranking<'a> {
    /// The limits and the scenario. Without limits only the scenario, which is empty if there is no other.
    pub title: String,
    /// For each sweep, its answer. Without limits, its cheapest configuration by each of [`COSTS`].
    pub entries: Vec<RankedConfiguration<'a>>,
}

/// A configuration of one sweep.
#[derive(Clone, Debug)]
pub struct RankedConfiguration<'a> {
    pub sweep: &'a str,
    /// A name such as `hub at 100 ms`.
    pub name: String,
    pub runs: Vec<&'a RunRecord>,
    /// `None` if there are no limits.
    pub verdict: Option<RowVerdict>,
    /// A run with partitions in which its design failed, or else its own, if it had one.
    pub partitioned: Option<&'a RunRecord>,
    /// Whether it cannot win although its runs are correct: another attempt failed, or its design does with the
    /// partitions that the challenges require.
    pub has_failed_elsewhere: bool,
    /// Why this configuration is not the sweep's answer, if the sweep has none.
    pub lack: Option<NoAnswer>,
}

/// A scenario of one sweep.
struct Competitor<'c, 'a> {
    sweep: &'a str,
    conclusions: &'c Conclusions<'a>,
    scenario: &'c Scenario<'a>,
}

pub(super) fn all<'a>(
    sweeps: &[(&'a str, Conclusions<'a>)],
    limits: &[Limits],
) -> Vec<Ranking<'a>> {
    let fields = group_by_scenario(sweeps);
    let conditions: Vec<RunSpec> = fields
        .iter()
        .map(|field| conditions(field[0].scenario))
        .collect();
    let names = Names::among(&conditions);
    let mut rankings = Vec::new();
    if limits.is_empty() {
        for (field, run) in fields.iter().zip(&conditions) {
            let entries = field
                .iter()
                .flat_map(|competitor| cheapest_entries(competitor, field))
                .collect();
            rankings.push(Ranking {
                title: names.setting_labels(run).join(", "),
                entries,
            });
        }
    }
    for (index, limits) in limits.iter().enumerate() {
        for (field, run) in fields.iter().zip(&conditions) {
            let settings = if mixes_topologies(field) {
                &run.settings
            } else {
                &field[0].scenario.run().settings
            };
            let (title, _) = decision::title(limits, vec![settings], &names.setting_labels(run));
            let mut entries: Vec<RankedConfiguration<'a>> = field
                .iter()
                .filter_map(|competitor| answer_entry(competitor, (index, limits), field))
                .collect();
            // If nobody has searched within these limits, all compete with the timeouts that they happen to have.
            if entries
                .iter()
                .all(|entry| entry.lack == Some(NoAnswer::NotSearched))
            {
                entries.iter_mut().for_each(|entry| entry.lack = None);
            }
            entries.retain(|entry| entry.lack != Some(NoAnswer::NotSearched));
            rankings.push(Ranking { title, entries });
        }
    }
    rankings
}

/// Groups the scenarios of all sweeps whose designs compete.
fn group_by_scenario<'c, 'a>(
    sweeps: &'c [(&'a str, Conclusions<'a>)],
) -> Vec<Vec<Competitor<'c, 'a>>> {
    let mut fields: Vec<Vec<Competitor<'c, 'a>>> = Vec::new();
    for (sweep, conclusions) in sweeps {
        for scenario in conclusions.scenarios() {
            let competitor = Competitor {
                sweep,
                conclusions,
                scenario,
            };
            match fields
                .iter_mut()
                .find(|field| conditions(field[0].scenario) == conditions(scenario))
            {
                Some(field) => field.push(competitor),
                None => fields.push(vec![competitor]),
            }
        }
    }
    fields
}

/// Returns a run with only what designs must share to compete. A node may choose its topology, so that is left out.
fn conditions(scenario: &Scenario<'_>) -> RunSpec {
    let run = scenario.run();
    let settings = Settings {
        topology: Settings::default().topology,
        ..run.settings.clone()
    };
    RunSpec {
        settings,
        ..RunSpec::of(run.engine, bench_data::spec::Node::Bundled)
    }
}

fn mixes_topologies(field: &[Competitor<'_, '_>]) -> bool {
    let first = field[0].scenario.run().settings.topology;
    field
        .iter()
        .any(|competitor| competitor.scenario.run().settings.topology != first)
}

impl Competitor<'_, '_> {
    /// Names one of its configurations, with the topology if others in the `field` have another.
    fn name(&self, configuration: String, field: &[Competitor<'_, '_>]) -> String {
        if mixes_topologies(field) {
            format!("{configuration}, {}", self.scenario.run().settings.topology)
        } else {
            configuration
        }
    }
}

/// Returns the competitor's answer within the limits with this index, or else the configuration that comes closest.
fn answer_entry<'a>(
    competitor: &Competitor<'_, 'a>,
    (index, limits): (usize, &Limits),
    field: &[Competitor<'_, 'a>],
) -> Option<RankedConfiguration<'a>> {
    let decision = &competitor.scenario.decisions()[index];
    let sweep = competitor.conclusions.runs();
    let candidate = decision.subject(sweep)?;
    let result = competitor.conclusions.result_of(decision);
    let failed = match candidate.proof {
        ProofResult::Faulty {
            failure,
            partition_kind: Some(_),
        } => Some(failure),
        _ => None,
    };
    let is_unbatched = decision.as_it_is().is_some() || has_idle_timer(&candidate.runs);
    let configuration = if is_unbatched {
        in_place_of_timeout(&candidate.runs).to_owned()
    } else {
        candidate.assessed.configuration()
    };
    Some(RankedConfiguration {
        sweep: competitor.sweep,
        name: competitor.name(configuration, field),
        runs: candidate.runs.clone(),
        verdict: Some(RowVerdict::of_subject(candidate, decision, &result)),
        partitioned: failed.or_else(|| run_with_partitions(sweep, candidate.run())),
        has_failed_elsewhere: candidate.has_unfit_design(),
        lack: lack_of_answer(decision, sweep, limits),
    })
}

/// Finds a run with partitions at the configuration of `run`, preferably one that has not passed.
fn run_with_partitions<'a>(sweep: &'a SweepRuns, run: &RunSpec) -> Option<&'a RunRecord> {
    PartitionKind::ALL
        .iter()
        .filter_map(|partition_kind| sweep.partitioned(&partition_kind.apply(run)?))
        .min_by_key(|record| record.is_ok())
}

/// Returns the competitor's cheapest configuration by each cost, without duplicates.
fn cheapest_entries<'a>(
    competitor: &Competitor<'_, 'a>,
    field: &[Competitor<'_, 'a>],
) -> Vec<RankedConfiguration<'a>> {
    let entries: Vec<RankedConfiguration<'a>> = competitor
        .scenario
        .series()
        .iter()
        .flat_map(|series| entries_of(series, competitor, field))
        .collect();
    let mut best: Vec<&RankedConfiguration<'a>> = COSTS
        .iter()
        .filter_map(|cost| cheapest(&entries, *cost))
        .collect();
    if best.is_empty() {
        // A sweep without any cost, such as a table of latencies, is listed all the same.
        best.extend(entries.iter().min_by_key(|entry| entry.tier()));
    }
    best.dedup_by(|a, b| a.runs[0].is(b.runs[0]));
    best.into_iter().cloned().collect()
}

fn entries_of<'a>(
    series: &Series<'a>,
    competitor: &Competitor<'_, 'a>,
    field: &[Competitor<'_, 'a>],
) -> Vec<RankedConfiguration<'a>> {
    let judge = Judge::new(competitor.conclusions.failures());
    let points = series.by_x().into_iter();
    points
        .map(|point| RankedConfiguration {
            sweep: competitor.sweep,
            name: competitor.name(configuration(series, &point.label), field),
            runs: series.at(point.x).collect(),
            verdict: None,
            partitioned: None,
            lack: None,
            has_failed_elsewhere: series
                .at(point.x)
                .any(|record| judge.of_failures(&record.run).is_some()),
        })
        .collect()
}

fn configuration(series: &Series<'_>, value: &str) -> String {
    if series.is_unbatched() {
        in_place_of_timeout(&series.records).to_owned()
    } else {
        format!("{} at {value}", series.subject)
    }
}

impl<'a> Ranking<'a> {
    /// Returns the configuration with the lowest `cost` among those that pass, or else among those that may.
    pub fn winner(&self, cost: Metric) -> Option<&RankedConfiguration<'a>> {
        cheapest(&self.entries, cost).filter(|entry| entry.is_eligible())
    }
}

impl RankedConfiguration<'_> {
    /// Returns whether its node has a timer that holds no value back.
    pub fn has_idle_timer(&self) -> bool {
        has_idle_timer(&self.runs)
    }

    /// Returns the median of `metric` over the runs.
    pub fn median(&self, metric: Metric) -> Option<f64> {
        metric
            .spread(self.runs.iter().copied())
            .map(|spread| spread.median)
    }

    /// Returns whether every run is correct, and within the limits if there are any.
    pub fn is_eligible(&self) -> bool {
        match &self.verdict {
            _ if self.has_failed_elsewhere || self.lack.is_some() => false,
            Some(verdict) => verdict.judgement.is_within_limits(),
            None => self.runs.iter().all(|run| run.is_ok()),
        }
    }

    /// Returns a key that is lower for configurations that are more certain to pass.
    fn tier(&self) -> (bool, bool) {
        let is_undecided = self.verdict.as_ref().is_some_and(|verdict| {
            !verdict.is_recommended && verdict.verdict() != LimitVerdict::Pass
        });
        (!self.is_eligible(), is_undecided)
    }
}

/// Finds the lowest `cost` within the best tier that has measured it.
fn cheapest<'e, 'a>(
    entries: &'e [RankedConfiguration<'a>],
    cost: Metric,
) -> Option<&'e RankedConfiguration<'a>> {
    let measured = entries
        .iter()
        .filter_map(|entry| Some((entry, entry.median(cost)?)));
    measured
        .min_by(|a, b| a.0.tier().cmp(&b.0.tier()).then(a.1.total_cmp(&b.1)))
        .map(|(entry, _)| entry)
}
