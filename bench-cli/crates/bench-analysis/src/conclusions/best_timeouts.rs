//! The best timeout of each design at each setting, from one sweep or from several.
//!
//! A *design* is a user's node, or a strategy of the bundled one.

use std::collections::{HashMap, HashSet};

use bench_data::record::Metric;
use bench_data::record::RunRecord;
use bench_data::spec::limits::Limits;
use bench_data::spec::names::Names;
use bench_data::spec::names::distinct;
use bench_data::spec::parameter::Parameter;
use bench_data::spec::{Node, RunSpec};
use bench_evidence::options::engine::EngineKind;
use bench_harness::settings::Settings;

use super::no_answer::{NoAnswer, Scope, lack_of_answer, scope};
use super::{
    Candidate, ChallengeOutcome, ChallengeResult, Conclusions, Decision, Doubt, Miss, Remedy,
    SupportingRuns,
};
use crate::decision::Choice;
use crate::series::{has_idle_timer, in_place_of_timeout};

/// The results within one set of limits.
#[derive(Clone, Debug)]
pub struct BestTimeouts {
    /// They do not say how the settings differ from the challenge's, since each row does.
    pub limits: Limits,
    /// The names of the columns.
    pub designs: Vec<String>,
    pub rows: Vec<SettingRow>,
}

#[derive(Clone, Debug)]
pub struct SettingRow {
    /// Such as `50 nodes, latency 250 ms`.
    pub label: String,
    /// A cell for each design. `None` if the design was not measured at this setting.
    pub cells: Vec<Option<BestTimeout>>,
}

/// The result of one design at one setting.
#[derive(Clone, Debug, PartialEq)]
pub enum BestTimeout {
    Found {
        /// The timeout, and any other value that was chosen with it.
        values: Vec<String>,
        /// The metric in which the timeout is the best, with its median. That is msgs/op, unless `tune` has minimised another.
        score: Option<(Metric, f64)>,
        support: Support,
    },
    Undecided,
    /// The measured timeouts miss the limits, but no search has ruled out the others.
    NoneMeasured,
    NonePasses,
    /// The node is not correct.
    Fails,
}

/// What is known about a timeout that has met the limits, from the most to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Support {
    Confirmed,
    /// It passes, but only the listed timeouts were measured.
    BestOfGrid,
    Unconfirmed,
    /// It is the timeout of a batcher in front of the node.
    Forecast,
}

/// One cell, before the table is laid out.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    limits: Limits,
    /// Any run of the design at the setting.
    run: RunSpec,
    best: BestTimeout,
}

/// An entry with its row and its column.
struct PlacedEntry<'s> {
    settings: Settings,
    design: Design<'s>,
    best: &'s BestTimeout,
}

/// What tells one column from the others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Design<'s> {
    sweep: &'s str,
    name: String,
    /// A typed table has none.
    engine: Option<String>,
    /// The topology, if the design has the same one in all rows. A node may ignore it, so it sets no sweep apart.
    topology: Option<String>,
}

impl BestTimeouts {
    /// Returns a table for each of the limits of `sweep`.
    pub fn from_sweep(sweep: &Conclusions<'_>) -> Vec<BestTimeouts> {
        BestTimeouts::from_sweeps(&[("", sweep)], sweep.limits())
    }

    /// Returns a table for each of `limits`. Each of the `sweeps` has its label.
    pub(super) fn from_sweeps(
        sweeps: &[(&str, &Conclusions<'_>)],
        limits: &[Limits],
    ) -> Vec<BestTimeouts> {
        let tables = limits
            .iter()
            .map(|limits| BestTimeouts::new(sweeps, limits));
        tables.filter(|table| !table.rows.is_empty()).collect()
    }

    fn new(sweeps: &[(&str, &Conclusions<'_>)], limits: &Limits) -> BestTimeouts {
        let mut placed = Vec::new();
        for &(label, sweep) in sweeps {
            placed.extend(PlacedEntry::all(label, sweep, limits));
        }
        let designs = distinct(placed.iter().map(|entry| entry.design.clone()));

        let mut settings = Vec::new();
        let mut cells: HashMap<&Settings, Vec<Option<BestTimeout>>> = HashMap::new();
        for entry in &placed {
            let row = cells.entry(&entry.settings).or_insert_with(|| {
                settings.push(&entry.settings);
                vec![None; designs.len()]
            });
            let column = designs.iter().position(|design| *design == entry.design);
            // `tune` has an entry for each topology that it has tried.
            let cell = &mut row[column.expect("each design has a column")];
            if cell
                .as_ref()
                .is_none_or(|other| entry.best.rank() < other.rank())
            {
                *cell = Some(entry.best.clone());
            }
        }

        let labelled = setting_labels(&settings).into_iter().zip(settings);
        BestTimeouts {
            limits: limits.at([]),
            designs: designs
                .iter()
                .map(|design| design.title(&designs))
                .collect(),
            rows: labelled
                .map(|(label, settings)| SettingRow {
                    label,
                    cells: cells[settings].clone(),
                })
                .collect(),
        }
    }

    /// Counts the rows of a sweep's table in which one of its `answers` is a pass.
    pub fn rows_with_pass(answers: &[&ChallengeResult<'_, '_>]) -> usize {
        let rows: HashSet<Settings> = answers
            .iter()
            .filter(|answer| answer.outcome.passed().is_some())
            .map(|answer| row_of(&answer.scenario, answer.conclusions))
            .collect();
        rows.len()
    }

    /// Returns whether the table says more than a single result.
    pub fn has_several_cells(&self) -> bool {
        self.rows.len() * self.designs.len() > 1
    }
}

impl<'s> PlacedEntry<'s> {
    fn all(label: &'s str, sweep: &'s Conclusions<'_>, limits: &Limits) -> Vec<PlacedEntry<'s>> {
        // The sweeps of several versions or projects often have one program name.
        let takes_label = sweep.design_names().len() == 1 && !label.is_empty();
        let topologies = topologies(sweep);
        let only_topology = match &topologies[..] {
            [only] => Some(only),
            _ => None,
        };

        let mut placed = Vec::new();
        for Entry {
            limits: own,
            run,
            best,
        } in sweep.best_of_designs()
        {
            if own.bounds != limits.bounds {
                continue;
            }
            let design = Design {
                sweep: label,
                name: if takes_label && run.node != Node::Bundled {
                    label.to_owned()
                } else {
                    run.series()
                },
                engine: run.has_engine().then(|| run.engine.to_string()),
                topology: only_topology.cloned(),
            };
            placed.push(PlacedEntry {
                settings: row_of(run, sweep),
                design,
                best,
            });
        }
        placed
    }
}

impl Design<'_> {
    /// Returns the name, with whatever else sets the design apart from `all`.
    fn title(&self, all: &[Design<'_>]) -> String {
        let mut remarks = Vec::new();
        if all
            .iter()
            .any(|other| other.name == self.name && other.sweep != self.sweep)
        {
            remarks.push(self.sweep.to_owned());
        }
        if let Some(topology) = &self.topology
            && *topology != Settings::default().topology.to_string()
            && all.iter().any(|other| other.topology != self.topology)
        {
            remarks.push(topology.clone());
        }
        if all.iter().any(|other| other.engine != self.engine) {
            remarks.extend(self.engine.clone());
        }

        if remarks.is_empty() {
            self.name.clone()
        } else {
            format!("{} ({})", self.name, remarks.join(", "))
        }
    }
}

/// Names each of `all` by what varies among them. A single one is named by its cluster and its network.
fn setting_labels(all: &[&Settings]) -> Vec<String> {
    let runs = Vec::from_iter(all.iter().map(|&settings| RunSpec {
        settings: settings.clone(),
        ..RunSpec::of(EngineKind::Simulated, Node::Bundled)
    }));
    let names = Names::among(&runs);

    let mut labels = Vec::new();
    for run in &runs {
        let mut parts = names.setting_labels(run);
        if parts.is_empty() && run.has_settings() {
            let main = ["node_count", "latency"]
                .into_iter()
                .flat_map(Parameter::named);
            parts.extend(main.map(|setting| setting.label(run)));
        }
        labels.push(parts.join(", "));
    }
    labels
}

/// Returns the settings that identify the row of `run`. The topology is left out if `sweep` has only one, or if `tune`
/// chooses among them.
fn row_of(run: &RunSpec, sweep: &Conclusions<'_>) -> Settings {
    let mut settings = run.settings.clone();
    let mut scenarios = sweep.scenarios().iter();
    if is_tuned(sweep) || scenarios.all(|other| other.run().settings.topology == settings.topology)
    {
        settings.topology = Settings::default().topology;
    }
    settings
}

fn is_tuned(sweep: &Conclusions<'_>) -> bool {
    sweep.runs().notes().tuned.is_some()
}

fn topologies(sweep: &Conclusions<'_>) -> Vec<String> {
    distinct(
        sweep
            .scenarios()
            .iter()
            .map(|scenario| scenario.run().settings.topology.to_string()),
    )
}

impl<'a> Conclusions<'a> {
    fn design_names(&self) -> Vec<String> {
        distinct(
            self.by_default_axis
                .iter()
                .map(|series| series.records[0].series()),
        )
    }

    /// Judges each design as if the sweep had no other.
    fn best_of_designs(&self) -> &[Entry] {
        self.best_of_designs.get_or_init(|| {
            let names = self.design_names();
            let names_topology = is_tuned(self) && topologies(self).len() > 1;
            if names.len() == 1 {
                return Entry::all(&self.answers(), names_topology);
            }
            let mut entries = Vec::new();
            for name in &names {
                let simulated = self
                    .simulated()
                    .filter(|part| part.design_names().contains(name))
                    .map(|part| part.of_design(name));
                let design = self.of_design(name);
                entries.extend(Entry::all(
                    &design.answers_with(simulated.as_ref()),
                    names_topology,
                ));
            }
            entries
        })
    }

    fn of_design(&self, name: &str) -> Conclusions<'a> {
        let mut series = self.by_default_axis.clone();
        series.retain(|series| series.records[0].series() == name);
        let mut further: Vec<&RunRecord> = self.runs.further();
        further.retain(|record| record.series() == name);
        Conclusions::among(self.runs, series, &further, self.view())
    }
}

impl Entry {
    fn all(answers: &[ChallengeResult<'_, '_>], names_topology: bool) -> Vec<Entry> {
        let mut entries = Vec::new();
        for answer in answers {
            let mut best = BestTimeout::new(answer);
            if names_topology && let BestTimeout::Found { values, .. } = &mut best {
                values.push(answer.scenario.settings.topology.to_string());
            }
            entries.push(Entry {
                limits: answer.limits.clone(),
                run: answer.scenario.clone(),
                best,
            });
        }
        entries
    }
}

impl BestTimeout {
    fn new(answer: &ChallengeResult<'_, '_>) -> BestTimeout {
        match &answer.outcome {
            ChallengeOutcome::Passed(pass) => {
                let best = &pass.recommendation().best;
                BestTimeout::found(best, support_of_pass(best, answer), answer)
            }
            ChallengeOutcome::Incorrect { .. } => BestTimeout::Fails,
            ChallengeOutcome::Missed(miss) if has_ruled_out_all(*miss, answer) => {
                BestTimeout::NonePasses
            }
            ChallengeOutcome::Missed(_) => BestTimeout::NoneMeasured,
            ChallengeOutcome::Undecided(doubt) => BestTimeout::undecided(doubt, answer),
        }
    }

    fn undecided(doubt: &Doubt<'_>, answer: &ChallengeResult<'_, '_>) -> BestTimeout {
        let (best, support) = match (doubt, answer.decision.map(Decision::choice), answer.value()) {
            (Doubt::OnlyForecast, _, Some((_, forecast))) => (&forecast.best, Support::Forecast),
            (Doubt::NoPartitions(best), ..) => (&best.best, Support::Unconfirmed),
            (Doubt::Unconfirmed, Some(Choice::Best(cheapest)), _) => (
                best_for_objective(answer).unwrap_or(cheapest),
                Support::Unconfirmed,
            ),
            (Doubt::Unproven(cheapest, _), ..) if cheapest.judgement.is_within_limits() => (
                best_for_objective(answer).unwrap_or(cheapest),
                Support::Unconfirmed,
            ),
            _ => return BestTimeout::Undecided,
        };
        BestTimeout::found(best, support, answer)
    }

    fn found(
        best: &Candidate<'_>,
        support: Support,
        answer: &ChallengeResult<'_, '_>,
    ) -> BestTimeout {
        let run = best.run();
        let timeout = match run.batch_timeout_ms() {
            Some(ms) if !has_idle_timer(&best.runs) => Some(format!("{ms} ms")),
            None if !run.parameters.is_empty() => None,
            _ => Some(in_place_of_timeout(&best.runs).to_owned()),
        };
        let parameters = run
            .parameters
            .iter()
            .map(|(name, _)| Parameter::User(name.clone()).label(run));
        let metric = objective(answer).unwrap_or(Metric::MsgsPerOp);
        let spread = metric.spread(best.deciding_runs().iter().copied());

        BestTimeout::Found {
            values: timeout.into_iter().chain(parameters).collect(),
            score: spread.map(|spread| (metric, spread.median)),
            support,
        }
    }

    /// Returns a key that is lower for a result that is nearer to a pass, or better in what the search has minimised.
    fn rank(&self) -> (u8, Option<(Support, Option<f64>)>) {
        match self {
            BestTimeout::Found { support, score, .. } => {
                (0, Some((*support, score.map(|(_, median)| median))))
            }
            BestTimeout::Undecided => (1, None),
            BestTimeout::NoneMeasured => (2, None),
            BestTimeout::NonePasses => (3, None),
            BestTimeout::Fails => (4, None),
        }
    }
}

/// Returns what `tune` has minimised, unless that is the messages.
fn objective(answer: &ChallengeResult<'_, '_>) -> Option<Metric> {
    let decision = answer.decision.or(answer.forecast)?;
    decision.objective(answer.conclusions.runs())
}

fn best_for_objective<'c, 'a>(answer: &ChallengeResult<'c, 'a>) -> Option<&'c Candidate<'a>> {
    answer.decision?.lowest_within_limits(objective(answer)?)
}

fn support_of_pass(best: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> Support {
    if matches!(
        answer.basis,
        SupportingRuns::AwaitsMaelstrom | SupportingRuns::Unchecked(_)
    ) {
        return Support::Unconfirmed;
    }
    match scope(answer.conclusions.runs()) {
        Scope::None => Support::Confirmed,
        Scope::Any if best.confirmation.is_some() => Support::Confirmed,
        Scope::Any if lack(answer) != Some(NoAnswer::NotSearched) => Support::Unconfirmed,
        Scope::Any | Scope::Listed(_) => Support::BestOfGrid,
    }
}

/// Returns whether a finished search has found no timeout, or the node has none.
fn has_ruled_out_all(miss: Miss<'_>, answer: &ChallengeResult<'_, '_>) -> bool {
    match scope(answer.conclusions.runs()) {
        Scope::None => true,
        Scope::Listed(_) => false,
        Scope::Any if lack(answer).is_some() || matches!(miss, Miss::Storm(_)) => false,
        // The race drops a design as soon as another is better.
        Scope::Any if is_tuned(answer.conclusions) => answer
            .decision
            .and_then(Decision::remedy)
            .is_some_and(Remedy::rules_out_all_timeouts),
        Scope::Any => true,
    }
}

fn lack(answer: &ChallengeResult<'_, '_>) -> Option<NoAnswer> {
    lack_of_answer(answer.decision?, answer.conclusions.runs(), &answer.limits)
}
